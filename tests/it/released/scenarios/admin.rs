//! Admin plans, saved settings and their audit, as written for running Kafka 4.4.0 brokers.

use krescue::testing::engine::AdminStore;
use serde_json::Value;
use test_support::namespace::inside_with;
use test_support::program::run;

use super::{archives, archives_since, assert_includes};

#[test]
fn every_kind_of_admin_plan_is_found_by_its_hash() {
    for archive in archives("live") {
        let (folder, _) = archive.with_files(&["planned/"], "--version");
        let store = AdminStore::new(&folder.path().join("planned/state"));
        for (name, action) in [
            ("abort-transaction", "abort_transaction"),
            ("balance", "balance"),
            ("cordon", "cordon"),
            ("default-quota", "producer_quota"),
            ("delete-records", "delete_records"),
            ("group-positions", "group_positions"),
            ("move-replica", "move_replica"),
            ("producer-quota", "producer_quota"),
            ("quota-restore", "producer_quota"),
            ("topic-configs", "topic_configs"),
        ] {
            let hash = archive.plan_hash(name);
            let (found, plan) = store.find_change(&hash[..8]).unwrap();
            assert_eq!(found, hash);
            let read = serde_json::to_value(&plan).unwrap();
            assert_eq!(read["act"]["act"], action);
            let stored = archive.text(&format!("planned/state/live/plans/{hash}.json"));
            assert_includes(&read, &serde_json::from_str(stored).unwrap());
        }
    }
}

fn assert_saved(host: &str, plans: &[&str]) {
    for archive in archives("live") {
        let (folder, _) = archive.with_files(&[host], "--version");
        let saved = AdminStore::new(&folder.path().join(host).join("state")).active_changes();
        assert_eq!(saved.len(), plans.len());
        for hash in plans.iter().map(|name| archive.plan_hash(name)) {
            let change = saved.iter().find(|change| change.hash == hash).unwrap();
            let stored = archive.text(&format!("{host}/state/live/in-force/{hash}.json"));
            let stored: Value = serde_json::from_str(stored).unwrap();
            assert_includes(&serde_json::to_value(change).unwrap(), &stored);
        }
    }
}

#[test]
fn a_saved_retention_and_a_saved_quota_are_read() {
    assert_saved("leader", &["topic-configs", "default-quota"]);
}

#[test]
fn saved_group_offsets_are_read() {
    assert_saved("target", &["group-positions"]);
}

#[test]
fn the_audit_of_every_admin_change_is_listed() {
    for archive in archives("live") {
        for host in ["leader", "target"] {
            let (_, ran) = archive.with_files(&[host], &format!("--state-dir {host}/state audit --json"));
            archive.assert_same_lines(&ran, "audit", &format!("{host}-audit"));
        }
    }
}

#[test]
fn the_last_running_broker_is_found_and_its_throttle_is_reported() {
    // Brokers of other tests would be found first.
    if inside_with(&["--net", "--pid", "--fork", "--mount-proc"]) {
        for archive in archives_since("753c681c", "live") {
            archive.restore("leader");
            let arguments = ["--state-dir", "/srv/leader/state", "status", "--json"];
            let ran = run(tempfile::tempdir().unwrap().path(), &arguments);
            assert_eq!(ran.lines()[0]["config"], "/srv/leader/server.properties", "{ran:?}");
            assert!(ran.out.contains("--remove-throttle"), "{ran:?}");
        }
    }
}

#[test]
fn the_audit_names_the_brokers_login() {
    for archive in archives_since("4f241081", "login") {
        let (_, ran) = archive.with_files(&["broker"], "--state-dir broker/state audit --json");
        archive.assert_same_lines(&ran, "audit", "audit");
        assert!(ran.kind("audit").iter().all(|entry| entry["broker_login"] == "broker"), "{ran:?}");
    }
}
