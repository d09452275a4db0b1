//! Recordings, status and facts files, and what a state dir holds besides plans.

use krescue::engine::{VerifyStore, volume_samples};
use serde_json::Value;

use super::{assert_done, assert_history, assert_includes, folder, on_host, open};
use crate::support::namespace::inside;

#[test]
fn a_recording_of_a_startup_is_replayed() {
    open("live").assert_replayed_whole("startup.jsonl");
}

#[test]
fn a_recording_of_a_cluster_with_a_hidden_topic_is_replayed() {
    open("live").assert_replayed_whole("dashboard.jsonl");
}

#[test]
fn a_recording_of_a_stopped_broker_is_replayed() {
    open("facts").assert_replayed_whole("check.jsonl");
}

#[test]
fn a_status_line_is_merged() {
    let archive = open("facts");
    let (_, ran) = archive.with_files(&["status.json"], "status --merge status.json --json");
    archive.assert_same_lines(&ran, "status", "status-merge");
}

#[test]
fn mirror_facts_give_the_same_offsets() {
    let archive = open("facts");
    let command =
        "--now 1796079275020 mirror translate --all --facts primary.json secondary.json --json";
    let (_, ran) = archive.with_files(&["primary.json", "secondary.json"], command);
    archive.assert_same_lines(&ran, "translation", "translate");
}

#[test]
fn metadata_facts_give_the_same_assignment() {
    if inside() {
        let archive = open("metadata-rebuild");
        archive.restore("planned");
        std::fs::remove_dir_all(folder("planned").join("state")).unwrap();
        let rebuild = "metadata rebuild --facts facts.json --apply --yes-to-all";
        assert_done("planned", &on_host("planned", rebuild));
        let shown = on_host("planned", "metadata show");
        for kind in ["metadata_topic", "metadata_partition"] {
            archive.assert_same_lines(&shown, kind, "planned-metadata");
        }
    }
}

#[test]
fn a_purge_and_a_refusal_are_listed() {
    if inside() {
        let archive = open("facts");
        archive.restore("host");
        assert_history(&archive, "host");
    }
}

#[test]
fn known_damage_is_still_reported() {
    if inside() {
        let archive = open("facts");
        archive.restore("host");
        let mut released = archive.expected_lines("preflight").into_iter();
        let released = released
            .find(|line| line["code"] == "crc_mismatch")
            .unwrap();
        let today = on_host("host", "preflight").finding("crc_mismatch");
        for field in ["partition", "file", "position", "offset", "lost_bytes"] {
            assert_eq!(today[field], released[field], "{field}");
        }
        // The batch is below the recovery point, so only the stored file can name it.
        std::fs::remove_dir_all(folder("host").join("state/damage")).unwrap();
        assert!(
            !on_host("host", "preflight")
                .codes()
                .contains(&"crc_mismatch".to_owned())
        );
    }
}

fn json_lines(text: &str) -> Vec<Value> {
    let lines = text.lines().filter(|line| !line.is_empty());
    lines
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

#[test]
fn the_results_of_verify_can_be_resumed() {
    let archive = open("facts");
    let (copy, _) = archive.with_files(&["host/state/verify"], "--version");
    let log_dirs = ["data1", "data2"].map(|dir| folder("host").join(dir));
    let store = VerifyStore::open(&copy.path().join("host/state"), &log_dirs, true).unwrap();
    let results = json_lines(archive.text("host/state/verify/f7211a3e54d1b336.jsonl"));
    assert!(!results.is_empty());
    for stored in &results {
        let [name, stamp] = ["dir_name", "stamp"].map(|field| stored[field].as_str().unwrap());
        let read = store.known(&log_dirs[0], name, stamp).unwrap();
        assert_includes(&serde_json::to_value(read).unwrap(), stored);
    }
}

#[test]
fn volume_samples_are_read() {
    let archive = open("facts");
    let (copy, _) = archive.with_files(&["host/state/volumes.jsonl"], "--version");
    let stored = json_lines(archive.text("host/state/volumes.jsonl"));
    assert!(!stored.is_empty());
    let read = volume_samples(&copy.path().join("host/state"));
    assert_includes(&serde_json::to_value(read).unwrap(), &Value::Array(stored));
}
