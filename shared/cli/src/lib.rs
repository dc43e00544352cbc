//! The command line that all programs share: start and end of the process, flags, settings and
//! output.

mod apply_variables;
mod bootstrap_progress;
pub mod changes;
pub mod completion;
mod context;
pub mod diagnosis;
mod entry;
pub mod env;
mod fetch;
mod findings;
pub mod flags;
pub mod format;
mod generated;
mod hidden_commands;
mod invocation;
mod log;
mod machine_config;
pub mod objects;
mod output_format;
mod panic;
mod progress;
mod quantity;
mod receipt;
mod recover_flags;
pub mod recovery_text;
mod salvage_text;
mod select_backup;
mod shared_stream;
mod signals;
mod snapshot_input;
mod store_flags;
mod survey;
pub mod table;
pub mod text;
mod trust;
mod try_nodes;
pub mod ui;
mod usage;

/// All programs, in the order of the runbook.
pub const PROGRAMS: [&str; 9] = [
    "kubectl-etcdbackup",
    "talosctl-snapshot-take",
    "talosctl-snapshot-push",
    "talosctl-snapshot-pull",
    "talosctl-snapshot-inspect",
    "talosctl-recover-check",
    "talosctl-recover-wipe",
    "talosctl-recover-bootstrap",
    "talosctl-recover-guide",
];

pub use bootstrap_progress::TerminalObserver;
pub use context::{Context, blocking};
pub use entry::{Program, run};
pub use fetch::fetch;
pub use findings::{Detail, findings};
pub use flags::{
    CommonFlags, DrillFlags, KubernetesFlags, MetricFlags, ReportFlags, StreamFlags, TalosFlags,
    TalosconfigFlags,
};
pub use invocation::Invocation;
pub use machine_config::{ConfigFile, KeyFlags};
pub use output_format::{DetailFormat, ListFormat};
pub use progress::Progress;
pub use quantity::{parse_age, parse_duration, parse_since, parse_size};
pub use receipt::{ReceiptFormat, print_receipt};
pub use recover_flags::{ClusterFlags, KubeFlags, RecoverFlags, RestoreFlags, WipeFlags};
pub use salvage_text::{recommended_database, saved_databases};
pub use select_backup::{BackupSelector, SelectedBackup, name_older, parse_time};
pub use signals::RUNS_COMMAND;
pub use snapshot_input::{SnapshotInput, open_snapshot, spool};
pub use store_flags::{
    IdentityFlags, LockFlags, PublishFlags, RecipientFlags, StoreFlags, StoredFlags,
};
pub use survey::{check_role, survey_cluster};
pub use trust::{AuthorFlags, Trust, keep_signature, open_backup, signer};
pub use try_nodes::try_nodes;
pub use ui::Ui;
