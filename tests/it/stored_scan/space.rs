//! The stored scans take little space, and none that a plan needs.

use std::fs;

use test_support::namespace::{inside, mount_tmpfs};
use test_support::volumes::remount_tmpfs;

use super::{APPLY, MIB, TracedSegment, len_of};

fn with_state_volume(size: &str) -> Option<TracedSegment> {
    let host = inside().then(TracedSegment::new)??;
    mount_tmpfs(&host.tree.path("state"), size);
    Some(host)
}

#[test]
fn a_small_state_volume_costs_a_scan_and_a_full_one_gives_up_its_records() {
    let Some(host) = with_state_volume("size=100m") else {
        return;
    };
    assert_eq!([host.passes("preflight"), host.passes("preflight")], [1, 1]);
    assert!(!host.folder().exists());
    remount_tmpfs(&host.tree.path("state"), "size=200m");
    host.assert_scanned_once();
    assert!(len_of(&host.records()[0]) < len_of(&host.segment) / 200);
    remount_tmpfs(&host.tree.path("state"), "size=1100k");
    host.run(APPLY).1.exits(0);
    assert_eq!(host.records().len(), 0);
}

#[test]
fn the_limit_stops_a_record_and_outdated_ones_make_room() {
    // A tenth of what exceeds 128 MiB is one page, which holds one checkpoint.
    let Some(host) = with_state_volume("size=131132k") else {
        return;
    };
    assert_eq!(host.passes("preflight"), 1);
    let (rest, _) = host.run("preflight");
    assert_eq!((len_of(&host.segment) - rest) / MIB, 4);
    let copy = host.tree.path("copy");
    fs::copy(&host.segment, &copy).unwrap();
    fs::rename(&copy, &host.segment).unwrap();
    assert_eq!(host.passes("preflight"), 1);
    assert_eq!((host.run("preflight").0, host.records().len()), (rest, 1));
}

#[test]
#[ignore = "slow"]
fn a_backup_gets_the_space_of_the_records() {
    let Some(host) = with_state_volume("size=160m") else {
        return;
    };
    host.assert_scanned_once();
    fs::write(host.folder().join("1-1.scan"), vec![1; 5 << 20]).unwrap();
    // The recovery deletes this stale file, so the quarantine needs a copy.
    let stale = host.tree.t0(0, "log.cleaned");
    fs::write(&stale, vec![1; 157 << 20]).unwrap();
    host.run(APPLY).1.exits(0);
    assert_eq!((stale.exists(), host.records().len()), (false, 0));
}
