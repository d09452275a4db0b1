//! The loss account of a change to the running cluster: in the plan, the result and the audit log.

use serde_json::{Value, json};
use test_support::program::open_terminal;

use super::scripted::Scripted;

const DELETE: &str = "--state-dir kept delete-records t-0 --to-offset 100";
const SHORTEN: &str = "--state-dir kept retention t --set retention.ms=1h";

fn summary(cluster: &Scripted, line: &str, exit: i32) -> Value {
    cluster.run(&format!("{line} --json")).exits(exit).summary()
}

/// Returns the only entry of a summary's account.
#[track_caller]
pub(super) fn only_entry(summary: &Value) -> &Value {
    match summary["loss_account"]["entries"].as_array().map(Vec::as_slice) {
        Some([entry]) => entry,
        _ => panic!("{summary}"),
    }
}

fn audited_accounts(cluster: &Scripted) -> Vec<Value> {
    let entries = cluster.run("--state-dir kept audit --json").kind("audit");
    let accounts = entries.iter().map(|entry| entry["loss_account"].clone());
    accounts.collect()
}

#[test]
fn the_plan_the_result_and_the_audit_of_a_deletion_have_one_account() {
    let cluster = Scripted::start();
    cluster.script().log_start = 40;
    cluster.script().commits = vec![("slow", 99), ("done", 100)];
    let planned = summary(&cluster, DELETE, 3);
    let entry = json!({
        "partition": "t-0", "first_offset": 40, "last_offset": 99, "records": 60, "count": "at_most",
        "cause": "plan", "state": "valid", "valid_records": null, "bytes": 500_000 * 60 / 4960,
        "other_copies": "none", "on_all_replicas": true, "accepted": false,
        "groups": [{"group": "slow", "committed": 99, "effect": "unread"}], "groups_complete": true,
        "offline_replicas": [{"broker": 1, "broker_running": false, "log_dirs": []}],
    });
    let account = json!({"entries": [entry], "unchecked": []});
    assert_eq!(planned["loss_account"], account);
    let apply = format!("{DELETE} --apply --yes {}", planned["plan"].as_str().unwrap());
    assert_eq!(summary(&cluster, &apply, 0)["loss_account"], account);
    assert_eq!(cluster.script().log_start, 100);
    assert_eq!(audited_accounts(&cluster), [Value::Null, account]);
}

#[test]
fn a_change_that_the_brokers_reject_is_audited_without_a_loss() {
    const POLICY_VIOLATION: i16 = 44;
    let cluster = Scripted::start();
    cluster.script().on_change = Box::new(|| POLICY_VIOLATION);
    summary(&cluster, &format!("{SHORTEN} --apply --yes-to-all"), 1);
    assert_eq!(audited_accounts(&cluster), [Value::Null, Value::Null]);
}

#[test]
fn a_stored_retention_plan_keeps_its_offsets_and_without_them_its_total() {
    for (has_account, partition, last) in [(true, "t-0", json!(4999)), (false, "t-*", json!(null))] {
        let cluster = Scripted::start();
        let planned = summary(&cluster, SHORTEN, 3);
        if !has_account {
            std::fs::remove_dir_all(cluster.tree.path("kept/live/losses")).unwrap();
        }
        let apply = format!("{SHORTEN} --apply --yes {}", planned["plan"].as_str().unwrap());
        let applied = summary(&cluster, &apply, 0);
        let entry = only_entry(&applied);
        assert_eq!(entry["partition"], partition);
        assert_eq!(entry["last_offset"], last);
        assert_eq!((&entry["records"], &entry["bytes"]), (&json!(5000), &json!(500_000)));
    }
}

#[test]
fn an_unknown_loss_is_not_an_empty_account() {
    let unknown_key = "retention t --set segment.ms=1h";
    for (line, leader) in [(unknown_key, 3), (SHORTEN, -1)] {
        let cluster = Scripted::start();
        cluster.script().leader = leader;
        let planned = summary(&cluster, line, 3);
        let entry = only_entry(&planned);
        assert_eq!(entry["count"], "unknown", "{line}");
        assert_eq!(entry["groups_complete"], false, "{line}");
        assert_eq!(planned["loss_account"]["unchecked"], json!(["config"]));
    }
}

#[test]
fn no_other_config_hides_the_loss_of_a_shorter_retention() {
    let cluster = Scripted::start();
    cluster.script().commits = vec![("slow", 99)];
    let unlimited = format!("{SHORTEN} retention.bytes=-1");
    for (other, unchecked) in [
        ("segment.ms=1h", json!([])),
        ("segment.bytes=2MiB", json!([])),
        ("min.insync.replicas=1", json!([])),
        ("cleanup.policy=[compact,delete]", json!(["config"])),
        ("unclean.leader.election.enable=true", json!(["config"])),
    ] {
        let planned = summary(&cluster, &format!("{unlimited} {other}"), 3);
        let entry = only_entry(&planned);
        assert_eq!(entry["records"], 5000, "{other}");
        assert_eq!(entry["groups"][0]["group"], "slow", "{other}");
        assert_eq!(planned["loss_account"]["unchecked"], unchecked, "{other}");
    }
}

#[test]
fn the_oldest_unapplied_plans_are_pruned_and_saved_values_stay() {
    let cluster = Scripted::start();
    summary(&cluster, &format!("{SHORTEN} --apply --yes-to-all"), 0);
    for number in 0..2100 {
        cluster.tree.write(&format!("kept/live/plans/{number:064}.json"), "");
    }
    summary(&cluster, DELETE, 3);
    let plans = std::fs::read_dir(cluster.tree.path("kept/live/plans"));
    assert_eq!(plans.unwrap().count(), 2001);
    summary(&cluster, "--state-dir kept retention t --restore", 3);
}

#[test]
fn offsets_that_come_from_a_size_are_marked_as_estimated() {
    let line = "retention t --set retention.bytes=400000";
    let planned = summary(&Scripted::start(), line, 3);
    assert_eq!(only_entry(&planned)["last_offset"], 999);
    assert_eq!(planned["loss_account"]["unchecked"], json!(["record_sizes"]));
}

#[test]
fn groups_that_acls_may_hide_are_not_complete() {
    let cluster = Scripted::start();
    cluster.script().may_describe_cluster = false;
    let planned = summary(&cluster, DELETE, 3);
    assert_eq!(only_entry(&planned)["groups_complete"], false);
}

#[test]
fn a_change_that_deletes_nothing_has_an_empty_account() {
    let cluster = Scripted::start();
    cluster.script().retention = Some("1000000");
    for line in [
        SHORTEN,
        "delete-records t-0 --to-offset 0",
        "quota --producer-rate 1MiB/s",
        "cordon /d2 --broker 2",
        "move t-0 --to /d2 --broker 2",
    ] {
        let account = &summary(&cluster, line, 3)["loss_account"];
        assert_eq!(*account, json!({"entries": [], "unchecked": []}), "{line}");
    }
}

/// Returns a cluster in which broker 2 runs with the log dir of its replica offline.
pub(super) fn with_offline_dir() -> Scripted {
    let cluster = Scripted::start();
    let mut script = cluster.script();
    (script.replicas, script.isr, script.dir_offline) = (vec![2, 3], vec![3], Some(2));
    drop(script);
    cluster
}

#[test]
fn retention_frees_nothing_in_an_offline_log_dir() {
    let cluster = with_offline_dir();
    let apply = format!("{SHORTEN} --apply --yes-to-all");
    for summary in [summary(&cluster, SHORTEN, 3), summary(&cluster, &apply, 0)] {
        let entry = only_entry(&summary);
        let offline = json!([{"broker": 2, "broker_running": true, "log_dirs": ["/d1"]}]);
        assert_eq!(entry["offline_replicas"], offline);
        assert_eq!(entry["records"], 5000, "the other broker deletes them");
    }
    let shown = cluster.run("--state-dir kept retention t --json");
    let freed = shown.kind("freed");
    let brokers = freed.iter();
    let brokers = brokers.map(|broker| json!([broker["broker"], broker["freed_bytes"], broker["reason"]]));
    let expected = [json!([2, 0, "dir_offline"]), json!([3, 0, "check_pending"])];
    assert_eq!(brokers.collect::<Vec<_>>(), expected);
}

#[test]
fn the_dashboard_shows_the_account_and_the_refusal_before_any_confirmation() {
    let cluster = with_offline_dir();
    let path = |name| cluster.tree.path(name).display().to_string();
    let config = path("server.properties");
    let address = cluster.address();
    // Without its cluster id, the host cannot confirm which cluster it would change.
    std::fs::remove_file(cluster.tree.path("d1/meta.properties")).unwrap();
    let words = ["--config", &config, "--bootstrap", &address];
    let mut terminal = open_terminal(&words, &cluster.tree.path("."), (200, 40));
    terminal.see("t-0");
    terminal.type_keys(":retention t set retention.ms=1h\r");
    terminal.see("offsets 0 to 4,999");
    terminal.see("Log dir /d1 of broker 2 is offline");
    terminal.type_keys("w");
    let screen = terminal.see("This plan cannot be applied: cannot confirm");
    assert!(!screen.contains("To confirm"), "{screen}");
    assert!(cluster.script().changes.is_empty());
}
