//! Data that wiping EPHEMERAL would delete besides etcd, such as local and hostPath volumes.
//!
//! The disk shows what exists. The snapshot shows who needs it, and also knows the volumes in
//! directories that are not searched.

mod layout;
mod loss;
mod search;
mod snapshot_volumes;

pub use loss::LocalLoss;
pub use search::LocalData;
pub(super) use search::search_disk;
pub use snapshot_volumes::SnapshotVolumes;
