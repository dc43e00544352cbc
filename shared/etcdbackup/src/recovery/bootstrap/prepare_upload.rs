//! Prepares the upload: a new store with a raised revision and the planned changes, or the snapshot as
//! it is.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;

use tokio::task::spawn_blocking;

use super::super::quiet_restore::QuietPlan;
use super::super::verify_database::copy_and_hash;
use super::request::BootstrapRequest;
use crate::backup::{cannot_read, panicked};
use crate::clock;
use crate::failure::{Exit, Failure};
use etcd_snapshot::store_writer::{Decision, StoreWriter, WriteStoreError};

/// Number of bytes at the start of an upload that distinguish it from other snapshots.
const START: usize = 4096;

/// Writes a whole upload.
type WriteUpload = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

/// An upload that is ready to start.
pub(crate) struct PreparedUpload {
    /// Size in bytes.
    pub(super) bytes: u64,
    /// The first bytes.
    pub(super) start: Vec<u8>,
    /// The raised revision, unless the snapshot keeps its own.
    pub(super) revision: Option<i64>,
    /// Writes everything.
    pub(crate) write: WriteUpload,
}

/// Prepares the snapshot for the upload. The whole file is read several times.
pub(super) async fn prepare_upload(
    request: &BootstrapRequest<'_>,
) -> Result<PreparedUpload, Failure> {
    let name = &request.facts.name;
    let unreadable = |error| cannot_read(name, &error);
    let file = request.file.try_clone().map_err(unreadable)?;
    let (quiet, sha256) = (request.facts.quiet.clone(), request.facts.sha256.clone());
    if request.keep_revision {
        return unchanged(file, request.facts.bytes, sha256).map_err(unreadable);
    }
    let prepared = spawn_blocking(move || new_store(file, quiet, sha256)).await;
    prepared.map_err(|_| panicked())?.map_err(|error| {
        let what = format!("{name} cannot get a higher revision: {error}");
        Failure::new(Exit::Data, what).hint(
            "restore the snapshot unchanged with `--keep-revision`, and restart the kubelets and all controllers afterwards",
        )
    })
}

/// A new store, with the changes of `quiet`. `sha256` is the digest of the checked snapshot.
pub(crate) fn new_store(
    file: File,
    mut quiet: Option<QuietPlan>,
    sha256: Option<String>,
) -> Result<PreparedUpload, WriteStoreError> {
    let store = StoreWriter::plan(file, clock::now(), |record| match &mut quiet {
        Some(quiet) => quiet.decide(record),
        None => Decision::Keep,
    })?;
    let mut start = store.first_page();
    start.truncate(START);
    Ok(PreparedUpload {
        bytes: store.bytes(),
        start,
        revision: Some(store.revision()),
        write: Box::new(move |out: &mut dyn Write| {
            let written = store.write_to(out).map_err(io::Error::other)?;
            require_same(sha256.as_deref(), &written)
        }),
    })
}

/// Since the check, somebody may have written another snapshot into the file.
fn require_same(checked: Option<&str>, written: &str) -> io::Result<()> {
    match checked == Some(written) {
        true => Ok(()),
        false => Err(io::Error::other("it is not the snapshot that was checked")),
    }
}

/// The file as it is. `sha256` is the digest of the checked file. Talos does not check that of a raw copy.
fn unchanged(file: File, bytes: u64, sha256: Option<String>) -> io::Result<PreparedUpload> {
    let mut start = vec![0; START.min(usize::try_from(bytes).unwrap_or(START))];
    file.read_exact_at(&mut start, 0)?;
    Ok(PreparedUpload {
        bytes,
        start,
        revision: None,
        write: Box::new(move |out: &mut dyn Write| {
            let written = copy_and_hash(&file, out)?;
            require_same(sha256.as_deref(), &written)
        }),
    })
}

#[cfg(test)]
mod tests {
    use super::super::super::snapshot_facts::SnapshotFacts;
    use super::*;

    #[test]
    fn only_the_snapshot_that_was_checked_is_uploaded() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../etcd-snapshot/tests/tiny.snapshot"
        );
        let checked = SnapshotFacts::read(&File::open(path).unwrap(), path).unwrap();
        for (sha256, is_uploaded) in [(checked.sha256, true), (Some("5a".to_owned()), false)] {
            let file = || File::open(path).unwrap();
            let store = new_store(file(), None, sha256.clone()).unwrap();
            for upload in [store, unchanged(file(), checked.bytes, sha256).unwrap()] {
                let written = (upload.write)(&mut io::sink());
                assert_eq!(written.is_ok(), is_uploaded, "{written:?}");
            }
        }
    }
}
