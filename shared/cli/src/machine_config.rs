//! Machine configs with the keys for encrypted Secrets in a snapshot.

use std::path::{Path, PathBuf};

use clap::Args;

use etcd_snapshot::encryption::{Keyring, parse_encryption_keys};
use etcdbackup::failure::{Exit, Failure};
use etcdbackup::recovery::configured_etcd_image;

/// Keys for values that are encrypted at rest.
#[derive(Debug, Default, Args)]
pub struct KeyFlags {
    /// Machine config or secrets bundle with the encryption keys
    ///
    /// The machine config of a control plane node, or the file from `talosctl gen secrets`. Both contain the
    /// keys for encryption at rest.
    #[arg(long, value_name = "FILE", help_heading = "Encryption at rest")]
    pub machine_config: Option<PathBuf>,
}

impl KeyFlags {
    /// Reads the keys from the specified file, if there is one.
    ///
    /// # Errors
    /// The file cannot be read, or contains no supported keys.
    pub fn keyring(&self) -> Result<Option<Keyring>, Failure> {
        let config = read_specified(self.machine_config.as_deref())?;
        Ok(config.map(|config| config.keys))
    }
}

/// A machine config or secrets bundle.
#[derive(Debug)]
pub struct ConfigFile {
    /// The name for messages.
    pub(super) name: String,
    /// The encryption keys.
    pub keys: Keyring,
    /// The etcd image, if the machine config specifies one.
    pub etcd_image: Option<String>,
}

/// Reads the specified machine config, if there is one.
pub(super) fn read_specified(path: Option<&Path>) -> Result<Option<ConfigFile>, Failure> {
    let Some(path) = path else {
        return Ok(None);
    };
    let name = format!("file `{}`", path.display());
    let text = user_input::read_text(path).map_err(|error| {
        Failure::caused_by(Exit::Config, format!("cannot read {name}"), &error)
            .hint("check the path of the machine config or secrets bundle")
    })?;
    Ok(Some(ConfigFile {
        keys: parse_encryption_keys(&text, &name)?,
        etcd_image: configured_etcd_image(&text),
        name,
    }))
}
