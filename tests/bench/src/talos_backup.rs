//! talos-backup, which people would use instead.

use std::path::Path;

use e2e::BUCKET;

use crate::measured::{self, How, Measured};
use crate::world::World;

/// Runs a backup that is compressed and encrypted, like ours.
pub(crate) fn run(program: &Path, world: &World) -> Measured {
    let program = program.canonicalize().expect("talos-backup");
    // An absolute path replaces the directory of our programs.
    let mut command = world.command(&program.to_string_lossy(), &[]);
    command
        .env("CUSTOM_S3_ENDPOINT", world.s3_endpoint())
        .env("BUCKET", BUCKET)
        .env("AWS_REGION", "us-east-1")
        .env("S3_PREFIX", "talos-backup")
        .env("ENABLE_COMPRESSION", "true")
        .env("AGE_X25519_PUBLIC_KEY", world.recipient());
    let measured = measured::run(&command, How::default());
    assert!(measured.success, "talos-backup failed");
    measured
}
