//! Files that commit `bc17f7b` stored still open. `tests/golden/released/README.md` describes them.

use std::path::Path;
use std::sync::LazyLock;

use krescue::testing::engine::AdminStore;
use serde_json::Value;
use test_support::program::{RunOutput, run};

use super::archive::{Archive, ROOT};
use crate::released::inside_alone;

static ARCHIVE: LazyLock<Archive> = LazyLock::new(|| Archive::open("format-1"));

/// Runs `command` with the options under which the files of `host` were written.
fn on_host(host: &str, command: &str) -> RunOutput {
    let line = format!(
        "--log-dirs {ROOT}/{host}/data --state-dir {ROOT}/{host}/state --kafka-version 4.4.0 --now 1796041076517 \
         {command} --json"
    );
    run(Path::new(ROOT), &line.split(' ').collect::<Vec<_>>())
}

fn assert_log_dir(host: &str, expected: &str) {
    ARCHIVE.assert_files(&Path::new(ROOT).join(host).join("data"), &["."], expected);
}

fn apply(host: &str) {
    let command = format!("recover --like-kafka --apply --yes {}", ARCHIVE.plan_hash(&format!("{host}-plan")));
    on_host(host, &command).exits(0);
}

#[test]
fn a_stored_plan_is_applied_by_its_hash() {
    if inside_alone() {
        ARCHIVE.restore("planned");
        apply("planned");
        assert_log_dir("planned", "planned-applied");
    }
}

#[test]
fn a_finished_job_is_listed() {
    if inside_alone() {
        ARCHIVE.restore("finished");
        ARCHIVE.assert_same_lines(&on_host("finished", "jobs"), "job", "finished-jobs");
    }
}

#[test]
fn a_killed_job_is_listed_and_resumed() {
    if inside_alone() {
        ARCHIVE.restore("killed");
        ARCHIVE.assert_same_lines(&on_host("killed", "jobs"), "job", "killed-jobs");
        apply("killed");
        assert_log_dir("killed", "killed-resumed");
    }
}

#[test]
fn a_quarantine_is_listed_and_undone() {
    if inside_alone() {
        ARCHIVE.restore("finished");
        let listed = on_host("finished", "quarantine ls");
        ARCHIVE.assert_same_lines(&listed, "kept", "finished-quarantine");
        let undo = format!("undo {} --apply --yes-to-all", ARCHIVE.plan_hash("finished-plan"));
        on_host("finished", &undo).exits(0);
        assert_log_dir("finished", "finished-undone");
    }
}

#[test]
fn the_audit_of_a_recovery_is_listed() {
    let (_, ran) = ARCHIVE.with_files(&["finished/state"], "--state-dir finished/state audit --json");
    ARCHIVE.assert_same_lines(&ran, "audit", "finished-audit");
}

#[test]
fn the_audit_of_a_live_change_is_listed() {
    let (_, ran) = ARCHIVE.with_files(&["live/state"], "--state-dir live/state audit --json");
    ARCHIVE.assert_same_lines(&ran, "audit", "live-audit");
}

#[test]
fn a_saved_retention_value_is_still_offered_for_restoring() {
    let command = "--state-dir live/state --log-dirs live/data status --json";
    let (folder, ran) = ARCHIVE.with_files(&["live/"], command);
    let reminders = &ran.lines()[0]["in_force"];
    assert!(reminders[0].as_str().unwrap().contains("retention t --restore"), "{ran:?}");
    let saved = AdminStore::new(&folder.path().join("live/state")).active_changes();
    let file = format!("live/state/live/in-force/{}.json", saved[0].hash);
    let stored: Value = serde_json::from_str(ARCHIVE.text(&file)).unwrap();
    assert!(stored["plan"].to_string().contains("86400000"), "{stored}");
    let read = serde_json::to_value(&saved[0].plan).unwrap();
    for (field, value) in stored["plan"].as_object().unwrap() {
        assert_eq!(read[field], *value, "{field}");
    }
}

#[test]
fn a_stored_live_plan_is_found_by_its_hash() {
    let (folder, _) = ARCHIVE.with_files(&["live/state"], "--version");
    let hash = ARCHIVE.plan_hash("live-plan");
    let store = AdminStore::new(&folder.path().join("live/state"));
    let (found, plan) = store.find_change(&hash).unwrap();
    assert_eq!(found, hash);
    assert!(serde_json::to_string(&plan).unwrap().contains("loud"));
}

#[test]
fn a_recording_of_a_startup_is_replayed() {
    ARCHIVE.assert_replayed_whole("startup.jsonl");
}

#[test]
fn a_recording_of_a_cluster_is_replayed() {
    ARCHIVE.assert_replayed_whole("cluster.jsonl");
}

#[test]
fn a_status_line_is_merged() {
    let (_, ran) = ARCHIVE.with_files(&["status.json"], "status --merge status.json --json");
    ARCHIVE.assert_same_lines(&ran, "status", "status-merge");
}

#[test]
fn mirror_facts_give_the_same_offsets() {
    let command = "--now 1796079275020 mirror translate --all --facts primary.json secondary.json --json";
    let (_, ran) = ARCHIVE.with_files(&["primary.json", "secondary.json"], command);
    ARCHIVE.assert_same_lines(&ran, "translation", "translate");
}
