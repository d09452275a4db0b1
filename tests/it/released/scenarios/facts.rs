//! Recordings, status and facts files, and what a state dir holds besides plans.

use krescue::testing::engine::{VerifyStore, volume_samples};
use serde_json::Value;

use super::{archives, archives_since, assert_done, assert_history, assert_includes, folder, on_host};
use crate::released::archive::Archive;
use crate::released::inside_alone;

#[test]
fn a_recording_of_a_startup_is_replayed() {
    for archive in archives("live") {
        archive.assert_replayed_whole("startup.jsonl");
    }
}

#[test]
fn a_recording_of_a_cluster_with_a_hidden_topic_is_replayed() {
    for archive in archives("live") {
        archive.assert_replayed_whole("dashboard.jsonl");
    }
}

#[test]
fn a_recording_of_a_hidden_topic_on_another_broker_is_replayed() {
    for archive in archives_since("b715774f", "live") {
        archive.assert_replayed_whole("elsewhere.jsonl");
    }
}

#[test]
fn a_recording_of_a_stopped_broker_is_replayed() {
    for archive in archives("facts") {
        archive.assert_replayed_whole("check.jsonl");
    }
}

#[test]
fn a_status_line_is_merged() {
    for archive in archives("facts") {
        let (_, ran) = archive.with_files(&["status.json"], "status --merge status.json --json");
        archive.assert_same_lines(&ran, "status", "status-merge");
    }
}

#[test]
fn mirror_facts_give_the_same_offsets() {
    for archive in archives("facts") {
        let command = "--now 1796079275020 mirror translate --all --facts primary.json secondary.json --json";
        let (_, ran) = archive.with_files(&["primary.json", "secondary.json"], command);
        archive.assert_same_lines(&ran, "translation", "translate");
    }
}

/// Rebuilds the metadata log from the file in `option`, without the stored plan.
fn assert_rebuilds(archive: &Archive, option: &str) {
    archive.restore("planned");
    std::fs::remove_dir_all(folder("planned").join("state")).unwrap();
    let rebuild = format!("metadata rebuild {option} --apply --yes-to-all");
    assert_done("planned", &on_host("planned", &rebuild));
    let shown = on_host("planned", "metadata show");
    for kind in ["metadata_topic", "metadata_partition"] {
        archive.assert_same_lines(&shown, kind, "planned-metadata");
    }
}

#[test]
fn metadata_facts_give_the_same_assignment() {
    if inside_alone() {
        for archive in archives("metadata-rebuild") {
            assert_rebuilds(&archive, "--facts facts.json");
        }
    }
}

#[test]
fn a_metadata_backup_gives_the_same_topics() {
    if inside_alone() {
        for archive in archives_since("753c681c", "metadata-backup") {
            assert_rebuilds(&archive, "--backup metadata.backup");
        }
    }
}

#[test]
fn an_accepted_loss_stays_accepted() {
    if inside_alone() {
        for archive in archives_since("753c681c", "accept-loss") {
            archive.restore("applied");
            on_host("applied", "accept-loss").exits(0);
            std::fs::remove_file(folder("applied").join("data1/.krescue-accepted-losses")).unwrap();
            on_host("applied", "accept-loss").exits(3);
        }
    }
}

#[test]
fn the_gaps_of_an_evacuated_copy_are_still_reported() {
    if inside_alone() {
        for archive in archives_since("753c681c", "bad-sectors") {
            archive.restore("copied");
            let codes = |lines: Vec<Value>| -> Vec<Value> {
                let own = lines.iter().filter(|line| line["kind"] == "finding" && line["partition"] == "invoices-0");
                own.map(|finding| finding["code"].clone()).collect()
            };
            let today = || codes(on_host("copied", "preflight").lines());
            let released = codes(archive.expected_lines("preflight"));
            assert_eq!(today(), released);
            let map = "data1/invoices-0/00000000000000000000.log.krescue-unread";
            std::fs::remove_file(folder("copied").join(map)).unwrap();
            assert_ne!(today(), released);
        }
    }
}

#[test]
fn a_purge_and_a_refusal_are_listed() {
    if inside_alone() {
        for archive in archives("facts") {
            archive.restore("host");
            assert_history(&archive, "host");
        }
    }
}

#[test]
fn known_damage_is_still_reported() {
    if inside_alone() {
        for archive in archives("facts") {
            archive.restore("host");
            let mut released = archive.expected_lines("preflight").into_iter();
            let released = released.find(|line| line["code"] == "crc_mismatch").unwrap();
            let today = on_host("host", "preflight").finding("crc_mismatch");
            for field in ["partition", "file", "position", "offset", "lost_bytes"] {
                assert_eq!(today[field], released[field], "{field}");
            }
            // The batch is below the recovery point, so only the stored file can name it.
            std::fs::remove_dir_all(folder("host").join("state/damage")).unwrap();
            assert!(!on_host("host", "preflight").codes().contains(&"crc_mismatch".to_owned()));
        }
    }
}

fn json_lines(text: &str) -> Vec<Value> {
    let lines = text.lines().filter(|line| !line.is_empty());
    lines.map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn the_results_of_verify_can_be_resumed() {
    for archive in archives("facts") {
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
}

#[test]
fn volume_samples_are_read() {
    for archive in archives("facts") {
        let (copy, _) = archive.with_files(&["host/state/volumes.jsonl"], "--version");
        let stored = json_lines(archive.text("host/state/volumes.jsonl"));
        assert!(!stored.is_empty());
        let read = volume_samples(&copy.path().join("host/state"));
        assert_includes(&serde_json::to_value(read).unwrap(), &Value::Array(stored));
    }
}
