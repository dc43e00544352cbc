//! Reads the state of one destination: its listing, and the manifests and verifications of the
//! newest backups.

use futures::future::join_all;
use jiff::Timestamp;

use super::leftovers;
use super::model::{DestinationStatus, LastVerification, NewestBackup};
use super::query::StatusQuery;
use crate::catalogue::{self, CatalogueEntry, EntryKind};
use crate::signature::{Author, CheckedBackup};
use crate::verify::{
    DrillRecord, StoredRecord, VerifyVerdict, is_drill_record, read_drill, read_proofs_and_error,
};
use backup_store::{ConnectError, Destination, Store, StoreError};

/// How many of the newest backups are checked for a signature and a verification, and how many drills.
const CHECKED: usize = 20;
/// How many sizes are reported.
const SIZES: usize = 24;

/// Reads the state of a destination. Parts that cannot be read are in its result.
///
/// # Errors
/// Its backups cannot be listed.
pub async fn inspect_destination(
    destination: &Destination,
    query: &StatusQuery<'_>,
) -> Result<DestinationStatus, ConnectError> {
    let (cluster, now) = (query.cluster, query.now);
    let store = backup_store::open_store(destination, query.options).await?;
    let mut found = Found::default();
    let base = store.key_of("");
    let prefix = base.trim_end_matches('/');
    let mut drills = Vec::new();
    for object in backup_store::list_objects(store.as_ref()).await? {
        if let Some(entry) = catalogue::classify(&object, prefix, now) {
            found.add(entry, cluster);
        } else if is_drill_record(object.key.strip_prefix(&base).unwrap_or_default(), cluster) {
            drills.push(object.key);
        }
    }
    found.keep_newest();
    let snapshots = found.newest;
    let mut status = DestinationStatus {
        destination: destination.to_string(),
        snapshots: found.snapshots,
        others: found.others,
        bytes: found.bytes,
        sizes: sizes(&snapshots),
        previous: snapshots.get(1).map(|(_, entry)| store.url_of(&entry.key)),
        ..DestinationStatus::default()
    };
    let newest = snapshots.iter().take(CHECKED);
    let proofs = newest.map(|(_, entry)| {
        let place = (entry.key.as_str(), Some(entry.size));
        read_proofs_and_error(store.as_ref(), place, query.trusted)
    });
    let (proofs, errors): (Vec<_>, Vec<_>) = join_all(proofs).await.into_iter().unzip();
    status.unread_proof = errors.iter().flatten().next().map(ToString::to_string);
    add_verifications(&mut status, store.as_ref(), &snapshots, proofs);
    // They are sorted by time.
    let newest = drills.iter().rev().take(CHECKED);
    let drills = newest.map(|key| read_drill(store.as_ref(), key, query.trusted));
    add_drill(&mut status, join_all(drills).await);
    leftovers::add_uploads(&mut status, store.as_ref(), destination, now).await;
    leftovers::add_machine_configs(&mut status, destination, query).await;
    Ok(status)
}

/// Totals of a listing, and its newest backups.
#[derive(Default)]
struct Found {
    snapshots: usize,
    bytes: u64,
    others: usize,
    /// Sorted by [`Found::keep_newest`].
    newest: Vec<(Timestamp, CatalogueEntry)>,
}

impl Found {
    fn add(&mut self, entry: CatalogueEntry, cluster: Option<&str>) {
        match &entry.kind {
            EntryKind::Snapshot(name) if cluster.is_none_or(|own| own == name.cluster) => {
                self.snapshots += 1;
                self.bytes += entry.size;
                self.newest.push((name.taken_at, entry));
                if self.newest.len() >= 2 * SIZES {
                    self.keep_newest();
                }
            }
            EntryKind::Snapshot(_) | EntryKind::Manifest => {}
            _ => self.others += 1,
        }
    }

    /// Sorts them, newest first, and drops those that are not needed.
    fn keep_newest(&mut self) {
        self.newest
            .sort_by(|(left, a), (right, b)| (right, &b.key).cmp(&(left, &a.key)));
        self.newest.truncate(SIZES.max(CHECKED + 1));
    }
}

fn sizes(snapshots: &[(Timestamp, CatalogueEntry)]) -> Vec<u64> {
    let last = snapshots.iter().take(SIZES).rev();
    last.map(|(_, entry)| entry.size).collect()
}

/// Selects the newest backup that did not fail a verification, and adds the last verifications.
fn add_verifications(
    status: &mut DestinationStatus,
    store: &dyn Store,
    snapshots: &[(Timestamp, CatalogueEntry)],
    proofs: Vec<(CheckedBackup, Option<StoredRecord>)>,
) {
    let mut proofs = proofs.into_iter();
    for (taken_at, entry) in snapshots {
        let (backup, kept) = proofs.next().unwrap_or_default();
        let kept = kept.as_ref();
        if kept.is_some_and(|kept| kept.verdict == VerifyVerdict::Failed) && status.newest.is_none()
        {
            status.bad.push(store.url_of(&entry.key));
        } else if status.newest.is_none() {
            status.newest = Some(NewestBackup {
                url: store.url_of(&entry.key),
                taken_at: *taken_at,
                content_at: kept.and_then(|kept| kept.content_at),
                bytes: entry.size,
                encrypted: backup.manifest.as_ref().map(|manifest| manifest.encrypted),
                recipients: backup
                    .manifest
                    .map_or_else(Vec::new, |manifest| manifest.recipients),
                signed_by: match backup.author {
                    Author::Signed(by) => Some(Ok(by.role())),
                    Author::Unproven(error) => Some(Err(error)),
                    Author::NotChecked => None,
                },
            });
        }
        if let Some(kept) = kept.filter(|kept| matches!(kept.depth.as_str(), "deep" | "drill")) {
            keep_later(&mut status.verified, last_verification(kept));
        }
    }
}

/// Adds the last good drill, the newest of `drills` first. Its backup may be older than those that are checked,
/// or deleted.
fn add_drill(status: &mut DestinationStatus, drills: Vec<Result<Option<DrillRecord>, StoreError>>) {
    let mut drills = drills.into_iter().flatten().flatten();
    let good = drills.find(|drill| {
        let is_accepted = !matches!(drill.author, Author::Unproven(_));
        is_accepted && drill.record.verdict == VerifyVerdict::Good
    });
    status.drilled = good.and_then(|drill| last_verification(&drill.record));
    keep_later(&mut status.verified, status.drilled.clone());
}

fn last_verification(record: &StoredRecord) -> Option<LastVerification> {
    Some(LastVerification {
        object: record.object.clone(),
        at: record.verified_at?,
        depth: record.depth.clone(),
        verdict: record.verdict,
    })
}

fn keep_later(last: &mut Option<LastVerification>, new: Option<LastVerification>) {
    let at = |one: &Option<LastVerification>| one.as_ref().map(|one| one.at);
    if at(last) < at(&new) {
        *last = new;
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Map, json};

    use super::*;
    use crate::signature::SignatureError;

    #[test]
    fn neither_a_failed_drill_nor_an_unsigned_record_replaces_the_last_good_drill() {
        let drill = |day: &str, verdict: &str, author| {
            let at = format!("2026-01-{day}T00:00:00Z");
            let record = json!({"depth": "drill", "verdict": verdict, "verified_at": at});
            Ok(Some(DrillRecord {
                record: serde_json::from_value(record).unwrap(),
                fields: Map::new(),
                author,
            }))
        };
        let mut status = DestinationStatus::default();
        let drills = vec![
            drill("05", "good", Author::Unproven(SignatureError::Missing)),
            drill("04", "failed", Author::NotChecked),
            Ok(None),
            drill("03", "good", Author::NotChecked),
            drill("02", "good", Author::NotChecked),
        ];
        add_drill(&mut status, drills);
        let last = status.drilled.as_ref().unwrap().at.to_string();
        assert_eq!(last, "2026-01-03T00:00:00Z");
        assert!(status.verified.is_some());
        add_drill(&mut status, vec![drill("06", "failed", Author::NotChecked)]);
        assert!(status.drilled.is_none());
    }
}
