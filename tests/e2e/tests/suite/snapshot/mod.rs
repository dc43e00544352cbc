//! Snapshot files: what the programs report about them, compared with etcd.

mod contents;
mod hashkv;
mod inspect;
mod new_store;
mod official;
mod raw;
