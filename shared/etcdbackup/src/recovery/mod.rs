//! Recovers the control plane of a cluster.
//!
//! The *census* lists the control plane nodes from all sources, because a missing node could be the
//! one that still has the data. The *survey* reads the state of each node without changing it. The
//! *verdict* is a pure function of surveys. A fact that could not be read is [`Observed::Unknown`]
//! with its reason, and never counts as good.

mod admin_role;
mod assess_cluster;
mod boot_deadline;
pub mod bootstrap;
mod census;
mod cluster_name;
mod collect_survey;
mod condition;
mod control_plane;
mod data_directory;
mod database_proof;
mod etcd_state;
mod etcd_upgrade;
mod etcd_version;
mod exit_code;
pub mod kubernetes;
mod local_data;
pub mod machine_config;
mod new_cluster;
mod new_store;
mod next_command;
mod observed;
mod own_address;
mod privileges;
mod probe_node;
mod problems;
pub mod quiet_restore;
mod restore_claim;
mod restored_member;
mod salvage;
mod salvage_result;
#[cfg(test)]
pub(crate) mod samples;
mod snapshot_facts;
mod snapshot_objects;
mod survey;
#[cfg(test)]
mod tests {
    mod talosconfig_forms;
}
mod verdict;
mod verify_database;
mod way_back;
mod ways_in;
pub mod wipe;

pub use admin_role::{missing_admin, require_admin};
pub use assess_cluster::{Confirm, assess_cluster};
pub use boot_deadline::{BOOT_MINUTES, minutes_left};
pub use collect_survey::{SurveyHints, collect_survey};
pub use condition::Condition;
pub use condition::{bootstrap_was_requested, gave_up_joining, restore_was_refused};
pub use data_directory::{DATA_DIRECTORY, DATABASE, DataDirectory, DataState, UPLOADED_SNAPSHOT};
pub use database_proof::DatabaseProof;
pub use etcd_state::etcd_state;
pub use etcd_upgrade::{EtcdStep, EtcdTarget, configured_etcd_image, talos_versions_with};
pub use etcd_version::parse_minor_version;
pub use exit_code::exit_of_unknown;
pub use local_data::{LocalData, LocalLoss, SnapshotVolumes};
pub use new_store::prepare_store;
pub(crate) use new_store::{StoreSource, store_failure};
pub use next_command::{bootstrap_command, guide_command, wipe_command};
pub use observed::{Observed, Unknown, UnknownCause};
pub use privileges::{PreviousPrivileges, Privileges};
pub use problems::{MemberProblem, NoVoteReason, find_problems};
pub use salvage::{new_salvage_directory, salvage_members};
pub use salvage_result::{RecommendedMember, Salvage, SalvagedMember, UnsavedMember};
pub use snapshot_facts::{EtcdFit, KeyFacts, MisplacedKey, SnapshotAuthor, SnapshotFacts};
pub(crate) use snapshot_objects::each_object;
pub use survey::{
    EndpointSurvey, NameSource, NodeClock, NodeStorage, NodeSurvey, ReachedNode, SnapshotMark,
    Survey,
};
pub use verdict::{Judgement, Verdict, confirm_verdict, reach_verdict};
pub use verify_database::DatabaseVerifier;
pub(crate) use way_back::refused_certificate;
pub use way_back::{apply_config, create_admin_talosconfig, free_up_space, way_back};
