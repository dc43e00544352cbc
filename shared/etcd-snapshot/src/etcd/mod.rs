//! Reads the content of an etcd database: records, leases, members and hashes.
//!
//! [`DatabaseSummary::read`] checks a database and returns everything that `etcdutl snapshot
//! status` shows, and more. It keeps no values in memory, and takes about 35 bytes for each live key.
//! [`for_each_record`] returns all records.

mod age;
mod history;
mod incidents;
mod key_value;
mod live;
mod records;
mod revision;
pub mod rules;
mod summary;
mod system;

pub use age::renewed;
pub use key_value::KeyValue;
pub(crate) use records::live_records;
pub use records::{Record, for_each_record};
pub use revision::{FIRST_RAISED, RecordKey, Revision};
pub use summary::{DatabaseSummary, HashKv};
pub use system::{Alarm, Auth, BUCKETS, ConfState, Member, System};
