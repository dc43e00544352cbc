//! During a drill, other users of the machine must not reach the restored etcd. It contains every
//! Secret of the cluster.

use std::fs::Permissions;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use e2e::{World, text, tool};
use rustix::process::{Pid, Signal, kill_process};

use crate::support::ok;

/// Limit for each wait, far above what a slow machine needs.
const PATIENCE: Duration = Duration::from_secs(60);

/// Access to the etcd of a drill.
struct Seen {
    /// Lines of `/proc/net/tcp` and `/proc/net/unix`, one for each listener.
    listeners: Vec<String>,
    /// Permissions of the drill's directory.
    mode: u32,
}

/// Creates a directory with etcd's tools. Its `etcd` pauses the drill that starts it.
fn pausing_etcd(etcd: &Path, folder: &Path) -> PathBuf {
    std::fs::create_dir(folder).unwrap();
    for tool in std::fs::read_dir(etcd.parent().unwrap()).unwrap() {
        let tool = tool.unwrap();
        symlink(tool.path(), folder.join(tool.file_name())).unwrap();
    }
    let paused = folder.join("etcd");
    std::fs::remove_file(&paused).unwrap();
    let script = format!(
        "#!/bin/sh\n[ \"$1\" = --version ] || kill -STOP $PPID\nexec {} \"$@\"\n",
        etcd.display()
    );
    std::fs::write(&paused, script).unwrap();
    std::fs::set_permissions(&paused, Permissions::from_mode(0o755)).unwrap();
    paused
}

/// Runs a drill in `spool`, and looks at its etcd while the drill is paused.
fn watch_drill(world: &World, etcd: &Path, spool: &Path) -> Seen {
    std::fs::create_dir_all(spool).unwrap();
    // The drill must protect its directory even if the umask does not.
    let script = "umask 0; TMPDIR=$1 exec talosctl-snapshot-inspect drill db.snapshot --etcd $0";
    let mut drill = world
        .command("bash")
        .args(["-c", script])
        .args([etcd, spool])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let seen = look_at_etcd(&mut drill, spool);
    kill_process(Pid::from_child(&drill), Signal::CONT).unwrap();
    let drilled = drill.wait_with_output().unwrap();
    ok(&drilled);
    assert_eq!(text(&drilled.stdout).matches("was restored").count(), 1);
    seen.expect("etcd did not listen in time")
}

fn look_at_etcd(drill: &mut Child, spool: &Path) -> Option<Seen> {
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE && drill.try_wait().unwrap().is_none() {
        if let Some((process, folder)) = process_below(spool) {
            let listeners = listeners(&process);
            // One listener for clients and one for peers.
            if listeners.len() >= 2 {
                let mode = folder.metadata().unwrap().permissions().mode();
                return Some(Seen { listeners, mode });
            }
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    None
}

/// The process whose working directory is in `spool`, and that directory.
fn process_below(spool: &Path) -> Option<(PathBuf, PathBuf)> {
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    processes.map(|process| process.path()).find_map(|process| {
        let folder = std::fs::read_link(process.join("cwd")).ok()?;
        (folder.starts_with(spool) && folder != spool).then_some((process, folder))
    })
}

fn listeners(process: &Path) -> Vec<String> {
    let open = std::fs::read_dir(process.join("fd"));
    let sockets: Vec<String> = open
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|one| std::fs::read_link(one.path()).ok())
        .filter_map(|link| {
            let inode = link.to_str()?.strip_prefix("socket:[")?;
            Some(inode.strip_suffix(']')?.to_owned())
        })
        .collect();
    // Each table marks listeners differently in its fourth column and has the inode in another
    // column.
    let tables = [("tcp", "0A", 9), ("tcp6", "0A", 9), ("unix", "00010000", 6)];
    let mut found = Vec::new();
    for (table, listening, inode) in tables {
        let rows = std::fs::read_to_string(process.join("net").join(table)).unwrap_or_default();
        found.extend(rows.lines().filter_map(|row| {
            let columns: Vec<&str> = row.split_whitespace().collect();
            let listens = *columns.get(3)? == listening
                && sockets.iter().any(|socket| socket == columns[inode]);
            listens.then(|| format!("{table} {row}"))
        }));
    }
    found
}

fn assert_private(seen: &Seen) {
    let listeners = &seen.listeners;
    assert!(
        listeners.iter().all(|one| one.starts_with("unix ")),
        "other users can connect: {listeners:#?}"
    );
    assert_eq!(seen.mode & 0o777, 0o700);
}

#[test]
fn etcd_of_a_drill_is_reachable_only_through_a_private_directory() {
    let world = World::with_etcd();
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    let etcd = pausing_etcd(&tool("etcd-3.5/etcd"), &world.path("tools"));
    assert_private(&watch_drill(&world, &etcd, &world.path("spool")));
    // Longer than the path of a Unix socket may be.
    let deep = world.path(&format!("{0}/{0}", "d".repeat(100)));
    assert_private(&watch_drill(&world, &etcd, &deep));
}
