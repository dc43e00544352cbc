#![doc = include_str!("../README.md")]

mod header;
mod identities;
mod keygen;
mod keys;
mod opening;
mod read_limit;
mod recipients;
mod sealing;

pub use header::{HEADER_LIMIT, RecipientStanza, read_stanzas};
pub use identities::{Identities, IdentityError};
pub use keygen::{NewIdentity, recipients_of};
pub use opening::{OpenBackupError, is_encrypted, open_backup, refuse_unencrypted};
pub use recipients::{RecipientError, Recipients};
pub use sealing::{BackupEncoder, Compression, UnknownCompression};
