//! The saves of deleted records, the lasting settings and the status of a running Kafka 4.4.0 broker.

use krescue::testing::engine::AdminStore;
use serde_json::Value;
use test_support::program::run;

use super::{archives_since, assert_includes, folder, on_host};
use crate::released::archive::Archive;
use crate::released::inside_alone;

const HOST: &str = "broker";

fn with_each_release(check: fn(&Archive)) {
    if inside_alone() {
        for archive in archives_since("fc862af5", "running") {
            archive.restore(HOST);
            check(&archive);
        }
    }
}

/// Returns the folder of the complete save of `topic`.
fn saved_dir(archive: &Archive, topic: &str) -> String {
    archive.expected_lines(&format!("save-{topic}"))[0]["dir"].as_str().unwrap().to_owned()
}

#[test]
fn complete_and_killed_saves_are_listed_and_purged() {
    with_each_release(|archive| {
        archive.assert_same_lines(&on_host(HOST, "audit"), "audit", "broker-audit");
        archive.assert_same_lines(&on_host(HOST, "quarantine ls"), "kept", "broker-quarantine");
        for save in archive.expected_lines("broker-quarantine") {
            let id = save["plan"].as_str().unwrap();
            on_host(HOST, &format!("quarantine purge --plan {id} --yes-to-all")).exits(0);
        }
        for dir in ["state/saves", "state/quarantine"] {
            assert_eq!(folder(HOST).join(dir).read_dir().unwrap().count(), 0, "{dir}");
        }
    });
}

#[test]
fn saved_records_are_exported() {
    with_each_release(|archive| {
        for topic in ["deleted", "removed"] {
            let dir = saved_dir(archive, topic);
            let ran = run(&folder(HOST), &["--config", "server.properties", "export", "--from", &dir, topic]).exits(0);
            let released = archive.expected_lines(&format!("export-{topic}"));
            assert!(!released.is_empty());
            assert_includes(&ran.lines().into(), &released.into());
        }
    });
}

#[test]
fn preflight_names_the_save_of_a_removed_segment() {
    with_each_release(|archive| {
        let copy = format!("{}/removed-0", saved_dir(archive, "removed"));
        for lines in [archive.expected_lines("preflight"), on_host(HOST, "preflight").lines()] {
            let advice = lines.iter().find(|line| line["rule"] == "copy_back").unwrap();
            assert!(advice["next"].as_str().unwrap().contains(&copy), "{advice}");
        }
    });
}

#[test]
fn a_lasting_change_keeps_its_old_values_and_is_not_reported_as_temporary() {
    with_each_release(|archive| {
        let saved = AdminStore::new(&folder(HOST).join("state")).active_changes();
        assert_eq!(saved.len(), 2);
        for (change, lasting) in saved.iter().zip([Some(Value::Bool(true)), None]) {
            let stored = archive.text(&format!("{HOST}/state/live/in-force/{}.json", change.hash));
            let mut stored: Value = serde_json::from_str(stored).unwrap();
            // The library does not expose this field. It shows in the status.
            assert_eq!(stored.as_object_mut().unwrap().remove("lasting"), lasting);
            assert_includes(&serde_json::to_value(change).unwrap(), &stored);
        }
        for status in [archive.expected_lines("status"), on_host(HOST, "status").lines()] {
            let temporary = status[0]["in_force"].as_array().unwrap();
            assert_eq!(temporary.len(), 1, "{temporary:?}");
            assert!(temporary[0].as_str().unwrap().contains("retention removed"), "{temporary:?}");
        }
    });
}

#[test]
fn a_status_line_with_a_diagnosis_is_merged() {
    for archive in archives_since("fc862af5", "running") {
        let (_, ran) = archive.with_files(&["status.json"], "status --merge status.json --json");
        archive.assert_same_lines(&ran, "status", "status-merge");
    }
}

#[test]
fn a_recording_of_a_retention_change_is_replayed() {
    for archive in archives_since("fc862af5", "running") {
        archive.assert_replayed_whole("retention.jsonl");
    }
}
