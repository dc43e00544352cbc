//! Taking a backup, directly and in the cluster.

mod certificates;
pub(crate) mod configs;
mod destinations;
pub(crate) mod in_cluster;
mod interruptions;
mod keygen;
pub(crate) mod other_etcd;
mod pipes;
mod round_trip;
mod routing;
mod talos_faults;
