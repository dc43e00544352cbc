# What a person runs: `.ci/run`, from nothing.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      with:
        persist-credentials: false
    # The interop tests build some programs written in Go, and fetch others with the runner's conda.
    - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
      with:
        go-version: "1.26"
        cache: false
    - name: packages of the tests
      run: sudo apt-get -qq update && sudo apt-get -qq install --yes g++
    # The tests of the image run in a user namespace.
    - name: allow user namespaces
      run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
    - name: .ci/run
      run: .ci/run
