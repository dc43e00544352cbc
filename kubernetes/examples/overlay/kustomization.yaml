# Scheduled backups with your settings. Copy this file into your repository. To upgrade, change every `ref`; Renovate
# does it for you.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: etcdbackup
resources:
- https://github.com/etcdbackup/etcdbackup//kubernetes/backups/talos?ref=v0.1.0
- s3-secret.yaml # docs/install.md shows how to create it
components:
# Remove this line if you have no Prometheus Operator.
- https://github.com/etcdbackup/etcdbackup//kubernetes/backups/talos/components/monitoring?ref=v0.1.0
configMapGenerator:
- name: etcdbackup
  behavior: merge
  literals:
  - ETCDBACKUP_S3_ENDPOINT=https://CHANGE-ME
  - ETCDBACKUP_DESTINATION=s3://CHANGE-ME/CHANGE-ME
  - ETCDBACKUP_S3_REGION=
  - ETCDBACKUP_RECIPIENTS=CHANGE-ME
  - ETCDBACKUP_CLUSTER_NAME=CHANGE-ME
patches:
- target:
    kind: CronJob
  patch: |
    - op: replace
      path: /spec/schedule
      value: "17 */6 * * *"
