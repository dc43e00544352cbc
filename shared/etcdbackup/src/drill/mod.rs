//! The drill: restores a snapshot on this machine, and compares the result with the file.
//!
//! It is the restore of a cluster: the new store that a node would get, in a temporary etcd. With a
//! kube-apiserver, the drill also reads every object.
//!
//! The temporary etcd has all Secrets of the cluster and no authentication. So its data and its
//! sockets are in a directory that only this user can enter, and both are always removed
//! afterwards. The snapshot itself is only read.

mod api_server;
mod assertions;
mod client;
mod folder;
mod objects;
mod process;
mod server;
mod tools;

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::time::{Duration, Instant};

use serde::Serialize;
use tokio::task::spawn_blocking;

use crate::backup::panicked;
use crate::failure::{Exit, Failure};
use crate::recovery::bootstrap::new_store;
use crate::recovery::parse_minor_version;
use crate::recovery::quiet_restore::{QuietChoice, QuietPlan};
use etcd_snapshot::{CheckedSnapshot, check_snapshot};
use folder::DrillFolder;

pub use api_server::KubeApiserver;
pub use assertions::{Assertion, AssertionOutcome};
pub use objects::ReadObjects;
pub use tools::EtcdTools;

/// Time limit for the whole drill.
const LIMIT: Duration = Duration::from_secs(3600);
/// The file that is restored, in the directory of the drill.
const UPLOAD: &str = "db.snapshot";
/// Size of the buffer for that file.
const CHUNK: usize = 1024 * 1024;

/// The programs of a drill.
#[derive(Debug)]
pub struct DrillPlan {
    /// etcd, and the program that restores snapshots.
    pub tools: EtcdTools,
    /// The kube-apiserver that reads all objects, if there is one.
    pub api_server: Option<KubeApiserver>,
}

/// The result of a drill.
#[derive(Debug, Serialize)]
pub struct DrillReport {
    /// Version of the etcd that ran.
    pub etcd: String,
    /// The objects that a kube-apiserver read, if one ran.
    pub kubernetes: Option<ReadObjects>,
    /// Seconds until the restored servers answered.
    pub restore_seconds: f64,
    /// All assertions, in order.
    pub assertions: Vec<Assertion>,
}

impl DrillReport {
    /// Assertions that failed.
    pub fn failures(&self) -> impl Iterator<Item = &Assertion> {
        self.assertions
            .iter()
            .filter(|assertion| assertion.outcome == AssertionOutcome::Failed)
    }

    /// How many checks passed, the servers that ran, and what kube-apiserver read.
    pub fn summary(&self) -> String {
        let passed = self.assertions.iter();
        let passed = passed.filter(|one| one.outcome == AssertionOutcome::Ok);
        let (passed, all, etcd) = (passed.count(), self.assertions.len(), &self.etcd);
        let mut text = format!("{passed} of {all} checks passed with etcd {etcd}");
        if let Some(read) = &self.kubernetes {
            let (version, objects, encrypted) = (&read.version, read.objects, read.encrypted);
            text += &format!(
                " and kube-apiserver {version}, which read {objects} objects ({encrypted} encrypted)"
            );
        }
        text
    }
}

/// Restores `snapshot` into a temporary etcd and compares that etcd with the result of the check.
///
/// # Errors
/// The snapshot cannot be restored, or a server cannot be run. Failed assertions are in the report.
pub async fn run_drill(
    snapshot: &File,
    checked: &CheckedSnapshot,
    plan: &DrillPlan,
) -> Result<DrillReport, Failure> {
    let oldest = parse_minor_version(&checked.summary.system.fingerprint());
    plan.tools.can_open(oldest.unwrap_or((3, 4)))?;
    let work = run(snapshot, checked, plan);
    tokio::time::timeout(LIMIT, work)
        .await
        .unwrap_or_else(|_| Err(too_slow()))
}

fn too_slow() -> Failure {
    let what = format!("the drill took longer than {} s", LIMIT.as_secs());
    Failure::new(Exit::Temporary, what).hint("set TMPDIR to a directory on a faster disk")
}

/// The directory of the drill cannot be created or used.
fn unusable_directory(error: &std::io::Error) -> Failure {
    let what = "cannot use a temporary directory for the drill";
    Failure::caused_by(Exit::Io, what, error).hint("set TMPDIR to a writable directory")
}

async fn run(
    snapshot: &File,
    checked: &CheckedSnapshot,
    plan: &DrillPlan,
) -> Result<DrillReport, Failure> {
    let begun = Instant::now();
    let unusable = |error: io::Error| unusable_directory(&error);
    let folder = DrillFolder::create().map_err(unusable)?;
    let folder = folder.path();
    let mut options = File::options();
    let upload = options.read(true).write(true).create_new(true);
    let upload = upload.open(folder.join(UPLOAD)).map_err(unusable)?;
    let snapshot = snapshot.try_clone().map_err(unusable)?;
    let sha256 = checked.digest.sha256().map(str::to_owned);
    let writing = spawn_blocking(move || write_upload(snapshot, sha256, upload));
    let (upload, expected) = writing.await.map_err(|_| panicked())??;
    server::restore(UPLOAD, &plan.tools, folder).await?;
    let server = server::start(&plan.tools, folder).await?;
    let mut restored = begun.elapsed();
    let mut assertions = assertions::check_all(&server.client, &expected.summary).await;
    let mut kubernetes = None;
    if let Some(program) = &plan.api_server {
        let begun = Instant::now();
        let running = program.start(folder).await?;
        restored += begun.elapsed();
        let has_keys = program.keys.is_some();
        let (read, unread) = running.read_objects(upload, has_keys).await?;
        assertions.extend(unread);
        kubernetes = Some(read);
    }
    Ok(DrillReport {
        etcd: tools::name_version(plan.tools.version),
        kubernetes,
        restore_seconds: restored.as_secs_f64(),
        assertions,
    })
}

/// Writes the same file as a restore uploads, and checks it. `sha256` is the digest of the checked snapshot.
fn write_upload(
    snapshot: File,
    sha256: Option<String>,
    upload: File,
) -> Result<(File, CheckedSnapshot), Failure> {
    let quiet = QuietPlan::read(&snapshot, "the snapshot", QuietChoice::default())?;
    let prepared = new_store(snapshot, Some(quiet), sha256).map_err(|error| unprepared(&error))?;
    let mut out = BufWriter::with_capacity(CHUNK, &upload);
    let written = (prepared.write)(&mut out).and_then(|()| out.flush());
    written.map_err(|error| unprepared(&error))?;
    drop(out);
    let checked = check_snapshot(&upload).map_err(|error| unprepared(&error))?;
    Ok((upload, checked))
}

fn unprepared(error: &dyn std::error::Error) -> Failure {
    let what = format!("the snapshot cannot be prepared for a restore: {error}");
    Failure::new(Exit::Data, what)
        .hint("`talosctl-snapshot-inspect check` shows what is wrong with the snapshot")
}
