//! What one command leaves in the state dir for a later one.
//!
//! Two of these files hold only while other files keep their change times, which no archive can restore. Their tests
//! replace that one value.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use serde_json::Value;
use test_support::fake_broker::FakeBroker;
use test_support::namespace::inside_with;

use super::{archives_since, assert_done, assert_includes, assert_log_dirs, folder, on_host};
use crate::released::inside_alone;

/// Replaces the value at `pointer` in a JSON file, and returns the earlier content.
pub(super) fn replace_value(file: &Path, pointer: &str, value: Value) -> Value {
    let stored: Value = serde_json::from_slice(&fs::read(file).unwrap()).unwrap();
    let mut changed = stored.clone();
    *changed.pointer_mut(pointer).unwrap() = value;
    fs::write(file, changed.to_string()).unwrap();
    stored
}

/// Returns the released checksum of files. Each line has an inode number, a size and a change time.
fn stamp(lines: &str) -> u32 {
    lines.lines().fold(0, |sum, line| {
        let (head, nanoseconds) = line.split_once('.').unwrap();
        let text = format!("{head} {}", nanoseconds.parse::<u32>().unwrap());
        sum.wrapping_add(crc32c::crc32c(text.as_bytes()))
    })
}

#[test]
fn the_reason_against_a_start_is_reported_during_the_startup() {
    // The metadata log names other brokers, which krescue asks for a copy.
    if inside_with(&["--net", "--pid", "--fork", "--mount-proc"]) {
        for archive in archives_since("fc862af5", "remembered") {
            archive.restore("banned");
            let host = folder("banned");
            let files = host.join("data1/payments-1").read_dir().unwrap().map(|entry| entry.unwrap().path());
            let times: Vec<_> = files
                .filter(|path| path.extension().is_some_and(|extension| extension == "log"))
                .chain([host.join("data1/replication-offset-checkpoint")])
                .map(|path| path.metadata().unwrap())
                .map(|file| format!("{} {} {}.{}", file.ino(), file.len(), file.ctime(), file.ctime_nsec()))
                .collect();
            let file = host.join("state/do-not-start-b82b9f18.json");
            let stored = replace_value(&file, "/partitions/0/stamp", stamp(&times.join("\n")).into());
            let ban = &stored["partitions"][0];
            assert_eq!(ban["stamp"], stamp(archive.text("expected/change-times.txt")));

            let _broker = FakeBroker::start(&host.join("server.properties"));
            let ran = on_host("banned", "preflight");
            assert!(ran.out.contains(ban["reason"].as_str().unwrap()), "{ran:?}");
            assert_includes(&ran.finding("crc_mismatch"), &ban["cut"][0]);
            assert_includes(&ran.summary()["loss_account"]["entries"][0], &ban["cut"][1]);
        }
    }
}

#[test]
fn a_plan_is_refused_if_a_scanned_segment_has_another_change_time() {
    if inside_alone() {
        for archive in archives_since("fc862af5", "recover") {
            archive.restore("planned");
            let hash = archive.plan_hash("planned-plan");
            let plan = folder("planned").join("state/plans").join(&hash);
            let contents = plan.join("contents").metadata().unwrap();
            let changed_ns = contents.ctime() * 1_000_000_000 + contents.ctime_nsec();
            let stored = replace_value(&plan.join("scanned.json"), "/contents", changed_ns.into());
            let ran = on_host("planned", &format!("recover --apply --yes {hash}")).exits(4);
            let segment = stored["segments"][0][0].as_str().unwrap();
            assert!(ran.summary()["cause"].as_str().unwrap().contains(segment), "{ran:?}");
        }
    }
}

#[test]
fn a_list_of_partitions_is_found_by_its_name() {
    if inside_alone() {
        for archive in archives_since("fc862af5", "remembered") {
            archive.restore("listed");
            let list = archive.text("expected/list.txt").trim();
            assert_done("listed", &on_host("listed", &format!("verify {list} --fix --apply --yes-to-all")));
            assert_log_dirs(&archive, "listed", "listed-applied");
        }
    }
}

#[test]
fn a_metadata_backup_is_found_where_it_was_written() {
    if inside_alone() {
        for archive in archives_since("fc862af5", "remembered") {
            archive.restore("backed-up");
            assert!(archive.text("expected/metadata-check.jsonl").contains("--backup /srv/backed-up/backups/"));
            archive.assert_same_lines(&on_host("backed-up", "metadata check"), "metadata_log", "metadata-check");
        }
    }
}
