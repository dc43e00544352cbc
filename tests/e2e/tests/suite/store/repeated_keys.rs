//! Stores that repeat keys in their listings, or do not say how a long listing continues. Each backup
//! counts once, for every command.

use std::collections::BTreeSet;

use e2e::{BUCKET, World, text};
use jiff::{SignedDuration, Timestamp};
use s3_sim::{Listing, Rules};

use crate::catalogue::prune::at;
use crate::support::{ok, serving};

const PLACE: &str = "s3://backups/prod";
const NEWEST: &str = "2026-03-01T00:00:00Z";

/// Lists in this way, with a few objects on each page.
fn list_like_this(world: &World, listing: Listing) {
    world.s3.set_rules(Rules {
        listing,
        page: 7,
        ..Rules::aws()
    });
}

const LISTINGS: [Listing; 3] = [
    Listing::RepeatedKeys,
    Listing::OverlappingPages,
    Listing::WithoutTokens,
];

#[test]
fn prune_keeps_what_it_says() {
    for listing in LISTINGS {
        let world = serving();
        let newest: Timestamp = NEWEST.parse().unwrap();
        let day = |days: i64| newest - SignedDuration::from_hours(24 * days);
        let key = |days: i64| format!("prod/prod-{:.3}.snap.zst.age", day(days));
        for days in 0..22 {
            world
                .s3
                .put_dated(BUCKET, &key(days), &[7; 1000], day(days).into());
        }
        list_like_this(&world, listing);
        let prune = |count: &str| {
            let policy = [
                "--keep-within",
                "1d",
                "--min-keep",
                "1",
                "--keep-daily",
                count,
                "-o",
                "name",
            ];
            let arguments = [&["prune", PLACE, "--delete"], &policy[..]].concat();
            let mut prune = at(&world, NEWEST, &arguments);
            let output = prune.env("TALOSCONFIG", "").output().unwrap();
            ok(&output);
            text(&output.stdout).lines().count()
        };
        assert_eq!(prune("30"), 0, "{listing:?}");
        assert_eq!(world.s3.keys(BUCKET, "prod").len(), 22, "{listing:?}");
        assert_eq!(prune("9"), 13, "{listing:?}");
        let kept: BTreeSet<String> = (0..9).map(key).collect();
        let left: BTreeSet<String> = world.s3.keys(BUCKET, "prod").into_iter().collect();
        assert_eq!(left, kept, "{listing:?}");
    }
}

#[test]
fn other_commands_see_each_backup_once() {
    let world = serving();
    for hour in 10..20 {
        let time = format!("2026-02-28T{hour}:00:00Z");
        let now = [
            "now",
            "--direct",
            PLACE,
            "-R",
            "recipients.txt",
            "--cluster-name",
            "prod",
        ];
        ok(&at(&world, &time, &now).output().unwrap());
    }
    let run = |arguments: &[&str]| {
        let output = at(&world, NEWEST, arguments).output().unwrap();
        ok(&output);
        text(&output.stdout)
    };
    let urls = |place: &str| {
        let listed = run(&["list", place, "-o", "name"]);
        listed.lines().map(str::to_owned).collect::<Vec<_>>()
    };
    for (listing, copies) in LISTINGS.into_iter().zip(["one", "two", "three"]) {
        list_like_this(&world, listing);
        assert_eq!(urls(PLACE).len(), 10, "{listing:?}");
        let copies = format!("s3://backups/{copies}");
        for _ in 0..2 {
            run(&["copy", PLACE, &copies, "--all"]);
        }
        assert_eq!(urls(&copies).len(), 10, "{listing:?}");
        let verified = run(&["verify", PLACE, "--all", "-o", "json"]);
        let verified: Vec<serde_json::Value> = serde_json::from_str(&verified).unwrap();
        assert_eq!(verified.len(), 10, "{listing:?}");
        let status = ["status", PLACE, "-o", "json"];
        let status = at(&world, NEWEST, &status).output().unwrap();
        let status: serde_json::Value = serde_json::from_slice(&status.stdout).unwrap();
        assert_eq!(status["destinations"][0]["snapshots"], 10, "{listing:?}");
    }
}
