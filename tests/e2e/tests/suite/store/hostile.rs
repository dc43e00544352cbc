//! S3 endpoints with endless responses, and special files in place of regular ones.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Stdio;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use e2e::{World, text};
use rustix::process::{Pid, Signal, kill_process};

use crate::support::{backed_up, code, ok, refused, serving};

const PLACE: &str = "s3://backups/prod";
/// Time for a program to start, or to end after SIGTERM, on a slow machine.
const PATIENCE: Duration = Duration::from_secs(60);

/// Starts a server that passes the number of each request to `answer`. It runs until the test
/// process ends.
fn endpoint(answer: fn(usize, &mut TcpStream) -> std::io::Result<()>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for (number, stream) in listener.incoming().enumerate() {
            let Ok(mut stream) = stream else { return };
            std::thread::spawn(move || {
                let request = BufReader::new(stream.try_clone()?);
                for line in request.lines() {
                    if line?.is_empty() {
                        break;
                    }
                }
                answer(number, &mut stream)
            });
        }
    });
    format!("http://{address}")
}

const HEAD: &str = "HTTP/1.1 200 OK\r\ncontent-type: application/xml\r\nconnection: close\r\n";

/// Writes one page of a listing, with one key and a token for the next page.
fn page(stream: &mut TcpStream, key: &str, next: &str) -> std::io::Result<()> {
    let body = format!(
        "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>{next}</NextContinuationToken><Contents><Key>prod/{key}</Key><LastModified>2026-01-01T00:00:00.000Z</LastModified><Size>1000</Size></Contents></ListBucketResult>"
    );
    write!(stream, "{HEAD}content-length: {}\r\n\r\n{body}", body.len())
}

fn list(world: &World, endpoint: &str) -> e2e::Run {
    let mut list = world.command(e2e::programs().join("kubectl-etcdbackup"));
    list.args(["list", PLACE])
        .env("AWS_ENDPOINT_URL_S3", endpoint)
        .env("AWS_MAX_ATTEMPTS", "1");
    list
}

#[test]
fn a_listing_that_repeats_its_pages_is_refused() {
    let endpoint = endpoint(|number, stream| {
        let (key, next) = [("a.snap", "b"), ("b.snap", "a")][number % 2];
        page(stream, key, next)
    });
    let listed = list(&serving(), &endpoint).output().unwrap();
    refused(&listed, 69, "repeats pages");
}

#[test]
fn endless_responses_are_cut_off() {
    let endpoint = endpoint(|_, stream| {
        write!(stream, "{HEAD}\r\n<ListBucketResult>")?;
        let blanks = vec![b' '; 1 << 20];
        // Far more than the limit, but finite, so that a program without a limit ends as well.
        (0..512).try_for_each(|_| stream.write_all(&blanks))
    });
    let listed = list(&serving(), &endpoint).output().unwrap();
    refused(&listed, 69, "longer than 16 MiB");
}

#[test]
fn sigterm_stops_an_endless_listing() {
    static PAGES: AtomicUsize = AtomicUsize::new(0);
    let endpoint = endpoint(|number, stream| {
        PAGES.store(number, Ordering::Relaxed);
        std::thread::sleep(Duration::from_millis(20));
        page(stream, &format!("{number:012}.snap"), &number.to_string())
    });
    let world = serving();
    let mut list = list(&world, &endpoint);
    let mut child = list
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let begun = Instant::now();
    while PAGES.load(Ordering::Relaxed) < 5 {
        assert!(begun.elapsed() < PATIENCE, "the program requested no pages");
        std::thread::sleep(Duration::from_millis(10));
    }
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    let told = Instant::now();
    while child.try_wait().unwrap().is_none() {
        if told.elapsed() > PATIENCE {
            child.kill().unwrap();
            panic!("the program did not end after SIGTERM");
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    assert_eq!(child.wait().unwrap().code(), Some(143));
}

/// Opening a FIFO blocks until another process opens the other end.
#[test]
fn a_fifo_in_place_of_a_file_is_refused() {
    let world = serving();
    ok(&backed_up(&world, &[PLACE], &[]));
    // Outside the world's directory, because [`e2e::Run`] reads all files there.
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let make_fifo = |path: &str| ok(&world.command("mkfifo").arg(path).output().unwrap());

    let output = path("x.snapshot");
    make_fifo(&format!("{output}.part"));
    let pull = [PLACE, "-i", "key.txt", "-o", &output];
    let pulled = world.ours("talosctl-snapshot-pull", &pull);
    refused(&pulled, 74, "not a regular file");

    let destination = format!("file://{}", path("nas"));
    ok(&backed_up(&world, &[&destination], &[]));
    let manifests = std::fs::read_dir(path("nas/.manifest")).unwrap();
    for manifest in manifests.map(Result::unwrap) {
        std::fs::remove_file(manifest.path()).unwrap();
        make_fifo(&manifest.path().display().to_string());
    }
    let verified = world.ours("kubectl-etcdbackup", &["verify", &destination]);
    refused(&verified, 74, "not a regular file");
}

#[test]
fn names_cannot_control_the_terminal_in_any_output_format() {
    let world = serving();
    let name = "prod\u{9b}31m\u{202e}-2026-01-01T00:00:00.000Z.snap";
    std::fs::create_dir(world.path("nas")).unwrap();
    std::fs::write(world.path("nas").join(name.replace(':', "-")), [7; 1000]).unwrap();
    let folder = format!("file://{}", world.path("nas").display());
    for format in ["table", "wide", "name", "json", "yaml"] {
        let listed = world.ours("kubectl-etcdbackup", &["list", &folder, "-o", format]);
        assert_eq!(code(&listed), 0);
        let shown = text(&listed.stdout);
        assert!(!shown.is_empty());
        assert!(
            !shown.contains(['\u{9b}', '\u{202e}']),
            "{format}: {shown:?}"
        );
        if format == "json" || format == "yaml" {
            assert!(shown.contains(r"\u009b31m\u202e"), "{format}: {shown}");
        }
    }
}
