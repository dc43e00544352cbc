//! Creating a key and the first backup and verifying it needs no other program.

use std::os::unix::fs::PermissionsExt;

use e2e::{World, text};

use crate::support::{ok, refused};

#[test]
fn a_new_key_encrypts_and_opens_the_first_backup() {
    let world = World::with_etcd();
    let first_backup = world.shell(
        "kubectl-etcdbackup keygen -o new.txt
         kubectl-etcdbackup keygen -y new.txt > new.pub
         kubectl-etcdbackup now --direct s3://backups/first -R new.pub
         kubectl-etcdbackup verify s3://backups/first --deep -i new.txt",
    );
    ok(&first_backup);
    let file = world.path("new.txt");
    let mode = std::fs::metadata(&file).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let same = world.shell("cmp <(age-keygen -y new.txt) new.pub");
    ok(&same);
    // An existing key is never overwritten, because older backups need it.
    let before = std::fs::read(&file).unwrap();
    let again = world.ours("kubectl-etcdbackup", &["keygen", "-o", "new.txt"]);
    refused(&again, 74, "keep the old key");
    assert_eq!(std::fs::read(&file).unwrap(), before);
    let none = world.ours("kubectl-etcdbackup", &["keygen", "-y", "new.pub"]);
    refused(&none, 78, "cannot read an age identity");
    assert!(text(&none.stdout).is_empty());
}
