//! Reads the facts that a plan needs: verification records, from the newest backup until one is good,
//! and the manifest of the newest backup.

use super::inventory::ClusterBackups;
use super::plan::NewestFindings;
use super::refusal::PruneRefusal;
use crate::signature::{CheckedBackup, TrustedCas};
use crate::verify::{VerifyVerdict, read_record};
use backup_store::{Store, StoreError};

/// Finds the newest backup that was verified and found good, and compares the size of the newest
/// backup with its manifest. If the credentials do not allow that, the error is in the result.
///
/// # Errors
/// A record or manifest may exist but cannot be read.
pub async fn check_newest(
    store: &dyn Store,
    all: &ClusterBackups,
    trusted: &TrustedCas,
) -> Result<(NewestFindings, Option<StoreError>), StoreError> {
    let mut findings = NewestFindings::default();
    let mut denied = None;
    match newest_verified(store, all, trusted).await {
        Ok(verified) => findings.verified = verified,
        Err(error) if error.is_denied() => denied = Some(error),
        Err(error) => return Err(error),
    }
    findings.doubt = match &all.doubt {
        Some(doubt) => Some(doubt.clone()),
        None => wrong_size(store, all).await?,
    };
    Ok((findings, denied))
}

async fn newest_verified(
    store: &dyn Store,
    all: &ClusterBackups,
    trusted: &TrustedCas,
) -> Result<Option<usize>, StoreError> {
    for (index, backup) in all.backups.iter().enumerate() {
        if !backup.has_record() {
            continue;
        }
        let place = (backup.key.as_str(), Some(backup.size));
        let record = read_record(store, place, backup.signed.as_ref(), trusted).await?;
        if record.is_some_and(|record| record.verdict == VerifyVerdict::Good) {
            return Ok(Some(index));
        }
    }
    Ok(None)
}

/// Checks whether the newest backup has the size that its manifest says.
async fn wrong_size(
    store: &dyn Store,
    all: &ClusterBackups,
) -> Result<Option<PruneRefusal>, StoreError> {
    let Some(newest) = all.backups.first().filter(|newest| newest.has_manifest()) else {
        return Ok(None);
    };
    let manifest = match CheckedBackup::read(store, &newest.key, &TrustedCas::default()).await {
        Err(error) if error.is_denied() => None,
        checked => checked?.manifest,
    };
    let expected = manifest.map(|manifest| manifest.stored.bytes);
    let expected = expected.filter(|expected| *expected != newest.size);
    Ok(expected.map(|expected| {
        PruneRefusal::wrong_size(&store.url_of(&newest.key), newest.size, expected)
    }))
}
