//! Every fault of a store on every request of an upload. The result must be a complete object, or
//! no object and no open upload. Exit code and message must name the problem, the bucket, the key
//! and the next step.

mod cases;

use std::collections::VecDeque;
use std::process::Output;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use e2e::{BUCKET, World, text};
use s3_sim::{Effect, Fault, Operation, Policy, Repeat, Rules};

use self::cases::{At, Case, every_case};
use crate::support::{IN_PARTS, backed_up, check_pull, code, now, ok, refused, sample, serving};

/// Parallel runs. They spend most of their time waiting.
const WORKERS: usize = 8;
/// Three parts of at most 5 MiB.
const LARGE: usize = 12 << 20;
const SMALL: usize = 300_000;
/// Timeout for requests that are never answered, in seconds.
const PATIENCE: &str = "5";

/// Environment variables for a case.
fn environment(case: Case) -> Vec<(&'static str, &'static str)> {
    let mut variables = vec![
        ("AWS_MAX_ATTEMPTS", if case.always { "2" } else { "3" }),
        ("ETCDBACKUP_LOW_MEMORY", "true"),
        ("ETCDBACKUP_COMPRESS", "none"),
    ];
    if case.strike.needs_patience() {
        variables.push(("ETCDBACKUP_TEST_S3_TIMEOUT", PATIENCE));
    }
    variables
}

/// Runs all cases in parallel and fails with one line for each unexpected result.
fn run(cases: Vec<Case>, check: impl Fn(usize, Case) -> Result<(), String> + Sync) {
    let queue: Mutex<VecDeque<(usize, Case)>> = Mutex::new(cases.into_iter().enumerate().collect());
    let failures = Mutex::new(Vec::new());
    // A separate closure, so that the lock is released before the case runs.
    let next = || lock(&queue).pop_front();
    let work = || {
        while let Some((number, case)) = next() {
            if let Err(failure) = check(number, case) {
                lock(&failures).push(format!("{case:?}: {failure}"));
            }
        }
    };
    std::thread::scope(|scope| {
        (0..WORKERS).for_each(|_| drop(scope.spawn(work)));
    });
    let failures = lock(&failures);
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Compares the content of the store and the output of the program with the expected result.
fn judge(world: &World, prefix: &str, case: Case, output: &Output) -> Result<(), String> {
    let wanted = case.wanted();
    let stderr = text(&output.stderr);
    let require = |holds: bool, what: &str| match holds {
        true => Ok(()),
        false => Err(format!("{what}; wanted {wanted:?}; said: {stderr}")),
    };
    let exit = code(output);
    require(exit == wanted.exit, &format!("exit {exit}"))?;
    let keys = world.s3.keys(BUCKET, prefix);
    require(
        keys.len() == usize::from(wanted.object),
        &format!("objects {keys:?}"),
    )?;
    let manifests = world.s3.keys(BUCKET, &format!("{prefix}/.manifest"));
    // The manifest and its signature.
    require(
        manifests.len() == 2 * usize::from(exit == 0),
        "the manifest",
    )?;
    let open = open_uploads(world, prefix);
    require(
        wanted.open != open.is_empty(),
        &format!("open uploads {open:?}"),
    )?;
    let named = stderr.contains(&format!("s3://{BUCKET}/{prefix}/{prefix}-"));
    require(exit == 0 || named, "no bucket and key in the message")?;
    let lines = |start: &str| {
        stderr
            .lines()
            .filter(|line| line.starts_with(start))
            .count()
    };
    let told = (lines("error: "), lines("hint: ").min(1));
    require(
        told == if exit == 0 { (0, 0) } else { (1, 1) },
        "expected one error and a hint only on failure",
    )?;
    if wanted.open && case.at == At::Abort {
        require(stderr.contains(&open[0]), "the upload id is not named")?;
        require(
            stderr.contains("abort-multipart-upload"),
            "no command to remove it",
        )?;
    }
    Ok(())
}

/// IDs of the open uploads below a prefix.
fn open_uploads(world: &World, prefix: &str) -> Vec<String> {
    let start = format!("{prefix}/");
    let uploads = world.s3.uploads(BUCKET).into_iter();
    uploads
        .filter(|upload| upload.key.starts_with(&start))
        .map(|upload| upload.id)
        .collect()
}

#[test]
fn push_handles_every_fault_of_a_store() {
    let world = World::serving(sample(SMALL));
    let large = sample(LARGE);
    let small = sample(SMALL);
    std::fs::write(world.path("large"), large).unwrap();
    std::fs::write(world.path("small"), small).unwrap();
    run(every_case(), |number, case| {
        let prefix = format!("case{number}");
        case.inject(&world, &prefix);
        let (file, bytes) = match case.at {
            At::Put => ("small", small),
            _ => ("large", large),
        };
        let destination = format!("s3://{BUCKET}/{prefix}");
        let output = world
            .command(e2e::programs().join("talosctl-snapshot-push"))
            .args(["-f", file, &destination, "--no-encrypt"])
            .args(["--cluster-name", &prefix])
            .envs(environment(case))
            .output()
            .unwrap();
        judge(&world, &prefix, case, &output)?;
        // Without compression and encryption, the object is identical to the snapshot.
        match world.s3.keys(BUCKET, &prefix).first() {
            Some(key) if world.s3.object(BUCKET, key).as_deref() != Some(bytes) => {
                Err("another object was stored".to_owned())
            }
            _ => Ok(()),
        }
    });
}

#[test]
fn now_handles_permanent_faults_of_a_store() {
    let sizes = [SMALL, LARGE].map(|size| World::serving(sample(size)));
    let cases = every_case().into_iter().filter(|case| case.always);
    run(cases.collect(), |number, case| {
        let world = &sizes[usize::from(case.at != At::Put)];
        let prefix = format!("case{number}");
        case.inject(world, &prefix);
        let destination = format!("s3://{BUCKET}/{prefix}");
        let output = now(world, &[&destination], &["--cluster-name", &prefix])
            .envs(environment(case))
            .output()
            .unwrap();
        judge(world, &prefix, case, &output)?;
        match world.s3.keys(BUCKET, &prefix).first() {
            Some(key) => check_pull(world, key, if case.at == At::Put { SMALL } else { LARGE }),
            None => Ok(()),
        }
    });
}

#[test]
fn slow_responses_and_slow_reading_are_tolerated() {
    let world = World::serving(sample(LARGE));
    for operation in [
        Operation::CreateMultipartUpload,
        Operation::UploadPart,
        Operation::CompleteMultipartUpload,
    ] {
        let pause = Duration::from_millis(2);
        world
            .s3
            .inject(Fault::new(operation, Effect::Drip(pause)).times(2));
        world
            .s3
            .inject(Fault::new(operation, Effect::SlowReceive(pause)));
    }
    ok(&backed_up(&world, &["s3://backups/prod"], &IN_PARTS));
    let key = &world.s3.keys(BUCKET, "prod")[0];
    check_pull(&world, key, LARGE).unwrap();
}

fn push_small(world: &World, more: &[&str]) -> Output {
    let mut arguments = vec!["-f", "small", "s3://backups/prod", "--no-encrypt"];
    arguments.extend(more);
    let small = sample(SMALL);
    std::fs::write(world.path("small"), small).unwrap();
    world.ours("talosctl-snapshot-push", &arguments)
}

#[test]
fn temporary_errors_are_retried() {
    for (status, name) in [
        (429, ""),
        (408, ""),
        (400, "RequestTimeout"),
        (409, "OperationAborted"),
    ] {
        let world = serving();
        let effect = Effect::Status(status, name.to_owned());
        world
            .s3
            .inject(Fault::new(Operation::PutObject, effect).times(1));
        ok(&push_small(&world, &[]));
        let requests = world.s3.requests();
        assert_eq!(
            requests.len(),
            4,
            "{status} {name}: the object twice, the manifest, its signature"
        );
    }
}

#[test]
fn an_existing_object_is_never_overwritten() {
    let exists = || Effect::Status(412, "PreconditionFailed".to_owned());
    let world = serving();
    world.s3.inject(Fault::new(Operation::PutObject, exists()));
    let output = push_small(&world, &[]);
    refused(&output, 75, "exists");
    assert!(text(&output.stderr).contains("s3://backups/prod/prod-"));
    let requests = world.s3.requests();
    let mut names: Vec<&str> = requests.iter().map(|one| one.key.as_str()).collect();
    names.dedup();
    assert_eq!((requests.len(), names.len()), (4, 4), "each name once");
    for request in &requests {
        let condition = request.header("if-none-match") == Some("*");
        assert!(condition, "the request has no If-None-Match header");
    }
    let world = serving();
    world
        .s3
        .inject(Fault::new(Operation::PutObject, exists()).times(1));
    ok(&push_small(&world, &[]));
    let [object] = &world.s3.keys(BUCKET, "prod")[..] else {
        panic!("{:?}", world.s3.all_keys(BUCKET));
    };
    assert_ne!(object, &world.s3.requests()[0].key);
    let manifest = object.replace("prod/", "prod/.manifest/") + ".json";
    let manifest = text(&world.s3.object(BUCKET, &manifest).unwrap());
    assert!(
        manifest.contains(object.strip_prefix("prod/").unwrap()),
        "{manifest}"
    );
    check_pull(&world, object, crate::support::SIZE).unwrap();
    // A multipart upload cannot be completed under another name.
    let world = World::serving(sample(LARGE));
    world
        .s3
        .inject(Fault::new(Operation::CompleteMultipartUpload, exists()).times(1));
    let now = backed_up(&world, &["s3://backups/prod"], &IN_PARTS);
    refused(&now, 75, "already exists and is not replaced");
    assert!(world.s3.uploads(BUCKET).is_empty());
}

#[test]
fn a_repeated_complete_request_is_interpreted_correctly() {
    for (repeat, policy, exit) in [
        (Repeat::Condition, Policy::write_only(), 0),
        (Repeat::Success, Policy::write_only(), 0),
        (Repeat::NoSuchUpload, Policy::full(), 0),
        (Repeat::NoSuchUpload, Policy::write_only(), 75),
    ] {
        let world = World::serving(sample(LARGE));
        world.s3.set_rules(Rules {
            repeated_complete: repeat,
            ..Rules::aws()
        });
        world.s3.allow(e2e::ACCESS_KEY, e2e::SECRET_KEY, policy);
        world
            .s3
            .inject(Fault::new(Operation::CompleteMultipartUpload, Effect::LostAnswer).times(1));
        let now = backed_up(&world, &["s3://backups/prod"], &IN_PARTS);
        assert_eq!(code(&now), exit, "{repeat:?}: {}", text(&now.stderr));
        if exit == 75 {
            let upload = world.s3.requests();
            let upload = upload.iter().find_map(|request| request.upload_id.clone());
            refused(&now, 75, &upload.unwrap());
        }
        assert!(world.s3.uploads(BUCKET).is_empty());
        let reading = Policy::full();
        world.s3.allow(e2e::ACCESS_KEY, e2e::SECRET_KEY, reading);
        check_pull(&world, &world.s3.keys(BUCKET, "prod")[0], LARGE).unwrap();
    }
}

#[test]
fn a_refused_snapshot_with_an_open_upload_reports_both() {
    let world = World::serving(sample(LARGE));
    let policy = Policy::write_only().without(Operation::AbortMultipartUpload);
    world.s3.allow(e2e::ACCESS_KEY, e2e::SECRET_KEY, policy);
    let mut broken = sample(LARGE).to_vec();
    broken[LARGE / 2] ^= 1;
    std::fs::write(world.path("broken"), broken).unwrap();
    let push = world.ours(
        "talosctl-snapshot-push",
        &[
            "-f",
            "broken",
            "s3://backups/prod",
            "--no-encrypt",
            "--compress",
            "none",
            "--low-memory",
        ],
    );
    let open = world.s3.uploads(BUCKET);
    assert_eq!(open.len(), 1);
    refused(&push, 75, &open[0].id);
    refused(&push, 75, "SHA-256");
    assert!(world.s3.all_keys(BUCKET).is_empty());
}

#[test]
fn an_interrupted_download_is_resumed() {
    let world = World::serving(sample(LARGE));
    ok(&backed_up(
        &world,
        &["s3://backups/prod"],
        &["--compress", "none"],
    ));
    let key = world.s3.keys(BUCKET, "prod").remove(0);
    for bytes in [100, 500_000, 7_000_000] {
        let cut = Fault::new(Operation::GetObject, Effect::CutAnswer(bytes));
        world.s3.inject(cut.times(1));
    }
    check_pull(&world, &key, LARGE).unwrap();
    let ranges = world.s3.requests();
    let ranges: Vec<_> = ranges
        .iter()
        .filter_map(|request| request.header("range"))
        .collect();
    assert!(!ranges.is_empty(), "the download was never resumed");
}
