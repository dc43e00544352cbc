//! Reading the CAs of the system takes longer than a small backup, so only TLS may cause it.

use e2e::prelude::*;

use crate::support::serving;

/// Opening the FIFO would block for ever, because nobody writes to it.
#[test]
fn the_cas_of_the_system_are_not_read_for_an_http_store() {
    let world = serving();

    // The search for secrets would wait for a FIFO that is left behind.
    world
        .run(
            "mkfifo cas.pem; trap 'rm cas.pem' EXIT
             SSL_CERT_FILE=$PWD/cas.pem timeout -s KILL 60 \
                 kubectl-etcdbackup now --direct s3://backups/prod -R recipients.txt",
        )
        .success();

    assert_eq!(world.s3.keys(BUCKET, "prod").len(), 1);
}
