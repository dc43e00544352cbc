//! `open` serves a backup as a read-only cluster for the real kubectl.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use e2e::golden::{compare, filtered, replaced};
use e2e::{World, repository, text, tool};

use crate::support::{backed_up, code, ok, refused, serving};

/// Creates a world with the snapshot of a real cluster.
fn world() -> World {
    let world = serving();
    let snapshot = e2e::kubernetes::fixture("after");
    std::fs::write(world.path("db.snapshot"), snapshot).unwrap();
    world
}

/// Runs a script against the opened snapshot.
fn open(world: &World, flags: &[&str], script: &str) -> Output {
    let source = ["open", "db.snapshot"];
    let command = ["--", "bash", "-c", script];
    let arguments = [&source[..], flags, &command].concat();
    world.ours("kubectl-etcdbackup", &arguments)
}

/// Output of kubectl commands, each after its command line.
fn screen(world: &World, flags: &[&str], commands: &[&str]) -> String {
    let lines = commands
        .iter()
        .map(|command| format!("echo '$ kubectl {command}'\nkubectl {command} 2>&1\n"));
    let run = open(world, flags, &lines.collect::<String>());
    let shown = filtered(world, &text(&run.stdout));
    let shown = replaced(&shown, r"\b\d+(s|m|h|d|y)(\d+(s|m|h|d))?\b", "$$AGE");
    // Column widths depend on the ages.
    replaced(&shown, r" {2,}", "  ")
}

#[test]
fn kubectl_reads_a_backup_like_a_cluster() {
    let world = world();
    let commands = [
        "get nodes -o wide",
        "get pods -A",
        "get deploy,sts,ds,svc -A",
        "get pods -A -l \"app in (postgres,coredns)\" -o name",
        "get pods -A --field-selector spec.nodeName=cp-1 --no-headers",
        "get pods -A --chunk-size=4 --sort-by=.metadata.name -o name",
        "get ns default -o yaml",
        "get crd",
        "get sealedsecrets -A",
        "get pod -n data nothing",
        "describe pvc -n data",
        "api-resources --api-group=apps",
        "get secrets -n data",
        "auth can-i list pods",
        "auth can-i delete pods",
        "logs -n data postgres-0",
    ];
    compare("open/reading.txt", &screen(&world, &[], &commands));
    let secrets = repository().join("tests/fixtures/secrets-bundle.yaml");
    let flags = ["--machine-config", secrets.to_str().unwrap()];
    let shown = screen(&world, &flags, &["get secrets -n data"]);
    assert!(shown.contains("secret-1  Opaque  1"), "{shown}");
}

#[test]
fn changes_are_refused_but_their_result_can_be_compared() {
    let world = world();
    let commands = [
        "delete pod -n data postgres-0",
        "scale deploy/coredns -n kube-system --replicas=3",
        "create namespace new",
        "label node cp-1 a=b",
    ];
    compare("open/writing.txt", &screen(&world, &[], &commands));
    let script = "kubectl get deploy coredns -n kube-system -o yaml | sed 's/replicas: 2/replicas: 5/' > d.yaml; kubectl diff -f d.yaml";
    let run = open(&world, &[], script);
    let shown = text(&run.stdout);
    assert_eq!(code(&run), 1, "{}", text(&run.stderr));
    assert!(
        shown.contains("\n-  replicas: 2\n+  replicas: 5\n"),
        "{shown}"
    );
}

#[test]
fn open_returns_the_exit_code_of_the_command_and_leaves_no_files() {
    let world = world();
    let script = r#"stat -c %a "$KUBECONFIG" "${KUBECONFIG%/*}"; echo "${KUBECONFIG%/*}"; exit 7"#;
    let run = open(&world, &[], script);
    assert_eq!(code(&run), 7, "{}", text(&run.stderr));
    let shown = text(&run.stdout);
    let [file, folder, path] = shown.lines().collect::<Vec<_>>()[..] else {
        panic!("{shown}");
    };
    assert_eq!((file, folder), ("600", "700"));
    assert!(!Path::new(path).exists(), "{path}");
    assert_eq!(code(&open(&world, &[], "kill -9 $$")), 137);
    // The program is looked up before anything is fetched.
    let missing = ["open", "s3://absent/prod", "--", "no-such-program"];
    let run = world.ours("kubectl-etcdbackup", &missing);
    refused(&run, 2, "cannot run `no-such-program`");
}

#[test]
fn without_a_command_open_serves_only_its_own_client_until_a_signal() {
    let world = world();
    let mut open = world.command(e2e::programs().join("kubectl-etcdbackup"));
    open.args(["open", "db.snapshot"]).stdout(Stdio::piped());
    let mut child = open.spawn().unwrap();
    let mut path = String::new();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    stdout.read_line(&mut path).unwrap();
    let path = path.trim();
    let kubectl = |kubeconfig: &str| {
        let mut kubectl = Command::new(tool("kubectl/kubectl"));
        let kubectl = kubectl.env("HOME", world.folder.path());
        let kubectl = kubectl.args(["--kubeconfig", kubeconfig, "get", "ns", "-o", "name"]);
        kubectl.output().unwrap()
    };
    let names = kubectl(path);
    assert!(text(&names.stdout).contains("namespace/kube-system\n"));
    // The same kubeconfig without its certificate.
    let config = std::fs::read_to_string(path).unwrap();
    let lines = config.lines().filter(|line| !line.contains("client-"));
    let stranger = world.path("stranger");
    std::fs::write(&stranger, lines.collect::<Vec<_>>().join("\n")).unwrap();
    let refused = kubectl(stranger.to_str().unwrap());
    // kubectl asks for a user name instead.
    assert!(!refused.status.success(), "{}", text(&refused.stdout));
    assert!(!text(&refused.stdout).contains("namespace/"));
    let kill = Command::new("kill").arg(child.id().to_string()).status();
    assert!(kill.unwrap().success());
    assert!(child.wait().unwrap().success());
    assert!(!Path::new(path).exists(), "{path}");
}

/// A second signal ends the program at once, also if the command still runs.
#[test]
fn the_kubeconfig_is_removed_at_the_first_signal() {
    let world = world();
    let mut open = world.command(e2e::programs().join("kubectl-etcdbackup"));
    let script = r#"trap "" TERM; echo "$KUBECONFIG"; sleep 8"#;
    open.args(["open", "db.snapshot", "--", "bash", "-c", script]);
    let mut child = open.stdout(Stdio::piped()).spawn().unwrap();
    let mut path = String::new();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    stdout.read_line(&mut path).unwrap();
    let terminate = |id: u32| {
        let kill = Command::new("kill").arg(id.to_string()).status();
        assert!(kill.unwrap().success());
    };
    terminate(child.id());
    let end = Instant::now() + Duration::from_secs(4);
    while Path::new(path.trim()).exists() {
        assert!(Instant::now() < end, "{path}");
        std::thread::sleep(Duration::from_millis(20));
    }
    terminate(child.id());
    assert_eq!(child.wait().unwrap().code(), Some(143));
}

#[test]
fn a_stored_backup_is_fetched_and_decrypted() {
    let world = World::serving(e2e::kubernetes::fixture("after"));
    ok(&backed_up(&world, &["s3://backups/prod"], &[]));
    let source = ["open", "s3://backups/prod", "-i", "key.txt"];
    let command = ["--", "kubectl", "get", "node", "cp-1", "-o", "name"];
    let run = world.ours("kubectl-etcdbackup", &[&source[..], &command].concat());
    ok(&run);
    assert_eq!(text(&run.stdout), "node/cp-1\n");
}

#[test]
fn documented_commands_open_a_backup() {
    let world = World::serving(e2e::kubernetes::fixture("after"));
    ok(&backed_up(&world, &["s3://backups/prod"], &[]));
    let page = e2e::documents::blocks("docs/restore-objects.md").into_iter();
    let readme = e2e::documents::fenced("README.md", "").into_iter();
    let opens = page.chain(readme).filter(|block| block.contains(" open "));
    let opens: Vec<String> = opens.collect();
    assert_eq!(opens.len(), 2, "{opens:?}");
    for block in opens {
        // The tests do not install k9s.
        let block = block.replace("-- k9s", "-- kubectl get namespaces");
        ok(&world.shell(&block.replace("./etcdbackup ", "kubectl etcdbackup ")));
    }
    let saved = std::fs::read_to_string(world.path("default.yaml")).unwrap();
    assert!(saved.contains("kind: Namespace\n"), "{saved}");
}

/// Objects that no API server would have stored.
#[test]
fn hostile_objects_neither_stop_open_nor_reach_the_terminal() {
    let world = World::with_etcd();
    let endpoint = &world.talos.etcd_endpoints()[0];
    let definition = r#"{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"x"},"spec":{"group":"example.org","names":{"plural":"x","kind":"A\u001b[2J"},"versions":[{"name":"v1","served":true}]}}"#;
    let huge = "\u{7f}".repeat(1_000_000);
    let objects = [
        ("pods/web/evil\u{1b}[2J", "x"),
        ("pods/web/broken", "k8s\u{1}\n\u{7f}"),
        (
            "pods/web/json",
            r#"{"metadata":[1],"spec":{"containers":3}}"#,
        ),
        (
            "pods/web/null",
            r#"{"metadata":{"name":"\u001b[2J"},"status":"\u001b[2J"}"#,
        ),
        (
            "apiextensions.k8s.io/customresourcedefinitions/x",
            definition,
        ),
        ("configmaps/web/huge", &huge),
    ];
    for (key, value) in objects {
        let mut put = world.command(tool("etcd-3.5/etcdctl"));
        put.args(["--endpoints", endpoint, "put", &format!("/registry/{key}")]);
        let mut child = put
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        std::io::Write::write_all(&mut child.stdin.take().unwrap(), value.as_bytes()).unwrap();
        assert!(child.wait().unwrap().success(), "{key}");
    }
    ok(&world.shell("talosctl-snapshot-take > db.snapshot"));
    let script = "kubectl get pods,cm -A; kubectl get pods -n web -o yaml; kubectl api-resources; kubectl get pods -n web -o name";
    let run = open(&world, &[], script);
    ok(&run);
    let shown = text(&run.stdout);
    assert!(
        shown.contains("pod/broken") && shown.contains("configmap/huge"),
        "{shown}"
    );
    assert!(
        !shown.contains('\u{1b}') && !shown.contains("evil"),
        "{shown}"
    );
}
