//! State dirs that a released program wrote for these mock brokers. `tests/golden/released/README.md` describes them.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::{env, fs};

use krescue::testing::engine::AdminStore;
use serde_json::{Value, json};
use test_support::program::RunOutput;

use super::combined::{RESTORE, SHORTEN, hours, quotas, with_quotas};
use super::groups::with_groups;
use super::leaders::{control, leaderless, remote};
use super::scripted::Scripted;
use crate::released::scenarios::assert_includes;

const RELEASES: [&str; 4] = ["753c681c", "fc862af5", "b715774f", "4f241081"];
const STATE_DIR: &str = "state/krescue";

const RESET: &str = "groups --reset";
const CANCEL: &str = "replicas --cancel-reassignment t-0";
const DELETE: &str = "delete-records t-0 --to-offset 80";
const ELECT_BROKER: &str = "elect --broker 2";
const RESET_PARTITION: &str = "groups t-0 --group billing --reset";
const KEEP_CONFIGS: &str = "retention t --keep";
const KEEP_QUOTA: &str = "quota --keep";
const KEEP_TOPICS: &str = "retention a b c --keep";
const LOWER_LIMIT: &str = "retention t --set retention.bytes=1GiB";
const LOWER_QUOTAS: &str = "quota --producer-rate 100";

fn with_three_topics() -> Scripted {
    with_quotas(&[("user", 900.0)])
}

/// Returns the cluster of [`with_three_topics`] after [`SHORTEN`] and [`LOWER_QUOTAS`].
fn with_lower_limits() -> Scripted {
    let cluster = with_quotas(&[("user", 100.0), ("client-id", 100.0)]);
    let retention = [("a", "518400000"), ("b", "216000000"), ("c", "518400000")];
    cluster.script().several.as_mut().unwrap().topics =
        retention.map(|(topic, ms)| (topic.to_owned(), ms.to_owned())).into();
    cluster
}

/// Returns a cluster that still has the retention and the quota that the release has set.
fn with_temporary_limits() -> Scripted {
    let cluster = with_groups(100);
    cluster.script().retention = Some("3600000");
    cluster.script().quota = Some(1_048_576_f64.to_be_bytes());
    cluster
}

fn without_leader() -> Scripted {
    let cluster = leaderless([50, 100]);
    cluster.script().commits = vec![("billing", 250)];
    cluster
}

/// Returns the cluster of [`without_leader`] after its election and 300 more records.
fn after_election() -> Scripted {
    let cluster = without_leader();
    control(&cluster, |controller| controller.epochs[1].push((1, 100)));
    let mut script = cluster.script();
    (script.leader, script.isr, script.ends) = (3, vec![3], [400; 2]);
    drop(script);
    cluster
}

fn with_reassignment() -> Scripted {
    let cluster = with_groups(300);
    cluster.script().replicas = vec![1, 2, 3];
    control(&cluster, |controller| controller.adding = vec![1]);
    cluster
}

fn with_frozen_replica() -> Scripted {
    let cluster = without_leader();
    cluster.script().frozen = Some(3);
    cluster
}

fn with_hidden_transactions() -> Scripted {
    const TOPIC_DENIED: i16 = 29;
    let cluster = without_leader();
    control(&cluster, |controller| controller.producers_error = TOPIC_DENIED);
    cluster
}

/// Returns a cluster in which [`DELETE`] takes the first record of an open transaction.
fn with_open_transaction() -> Scripted {
    let cluster = with_groups(100);
    control(&cluster, |controller| controller.open_transaction = Some(79));
    cluster
}

/// Returns a cluster whose topic is far below [`LOWER_LIMIT`].
fn without_size_limit() -> Scripted {
    let cluster = with_groups(100);
    cluster.script().settings = vec![("cleanup.policy", "delete"), ("retention.bytes", "-1")];
    cluster
}

fn fixture(commit: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/released/{commit}/mock/{name}"))
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    assert!(Command::new("cp").arg("-rT").args([from, to]).status().unwrap().success());
}

/// Returns a cluster for each release, whose host has that release's state dir `name`.
fn restored(name: &str, start: fn() -> Scripted) -> impl Iterator<Item = Scripted> {
    restored_since(RELEASES[0], name, start)
}

/// Works like [`restored`], for the release `first` and each later one.
fn restored_since(first: &str, name: &str, start: fn() -> Scripted) -> impl Iterator<Item = Scripted> {
    let at = RELEASES.iter().position(|release| *release == first).unwrap();
    RELEASES[at..].iter().map(move |commit| {
        let cluster = start();
        copy(&fixture(commit, name), &cluster.tree.path(STATE_DIR));
        cluster
    })
}

/// Applies the only plan in the folder `plans` by its hash, and returns the summary.
fn apply(cluster: &Scripted, plans: &str, command: &str) -> Value {
    try_apply(cluster, plans, command).exits(0).summary()
}

fn try_apply(cluster: &Scripted, plans: &str, command: &str) -> RunOutput {
    let dir = cluster.tree.path(&format!("{STATE_DIR}/live/{plans}"));
    let file = fs::read_dir(dir).unwrap().next().unwrap().unwrap().path();
    let hash = file.file_stem().unwrap().display();
    remote(cluster, &format!("{command} --apply --yes {hash} --json"))
}

#[test]
fn an_election_is_applied() {
    for cluster in restored("elect", without_leader) {
        let summary = apply(&cluster, "cluster-plans", "elect");
        assert_eq!(summary["loss_account"]["entries"][0]["first_offset"], 100);
        assert_eq!(cluster.script().leader, 3);
        assert_eq!(cluster.script().replicas, [1, 2, 3]);
    }
}

#[test]
fn a_reset_is_applied() {
    for cluster in restored("reset", || with_groups(100)) {
        apply(&cluster, "cluster-plans", RESET);
        assert_eq!(cluster.script().commits, [("billing", 100), ("slow", 50)]);
    }
}

#[test]
fn a_reassignment_is_canceled() {
    for cluster in restored("cancel", with_reassignment) {
        apply(&cluster, "cluster-plans", CANCEL);
        assert_eq!(cluster.script().replicas, [2, 3]);
    }
}

#[test]
fn a_deletion_is_applied_with_its_stored_loss_account() {
    for cluster in restored("delete", || with_groups(100)) {
        let summary = apply(&cluster, "plans", DELETE);
        // The plan alone names no group.
        assert_eq!(summary["loss_account"]["entries"][0]["groups"][0]["group"], "slow");
        assert_eq!(cluster.script().changes, [2]);
    }
}

#[test]
fn the_order_that_a_killed_election_left_is_restored() {
    for cluster in restored("killed", after_election) {
        cluster.script().replicas = vec![3, 2, 1];
        remote(&cluster, "elect --apply --yes-to-all").exits(0);
        assert_eq!(cluster.script().replicas, [1, 2, 3]);
    }
}

#[test]
fn the_audit_shows_a_cut_until_a_reset_has_settled_it() {
    for (name, state) in [("elected", "beyond_cut"), ("settled", "ok")] {
        for cluster in restored(name, after_election) {
            assert_eq!(remote(&cluster, "groups --json").kind("commit")[0]["state"], state);
        }
    }
}

#[test]
fn the_election_of_a_named_broker_is_read_and_is_stale_once_every_replica_answers() {
    for cluster in restored_since("fc862af5", "elect-broker", || leaderless([50, 40])) {
        let ran = try_apply(&cluster, "cluster-plans", ELECT_BROKER).exits(4);
        assert_eq!(ran.kind("live_plan")[0]["elections"][0]["unanswered"], json!([3]));
        assert_eq!(ran.summary()["error_code"], "plan_stale");
    }
}

#[test]
fn the_audit_shows_that_transactions_were_unchecked() {
    for cluster in restored_since("fc862af5", "unchecked", after_election) {
        let entry = remote(&cluster, "audit --json").exits(0).kind("audit").pop().unwrap();
        assert_eq!(entry["loss_account"]["unchecked"], json!(["transactions"]));
    }
}

#[test]
fn the_reset_of_a_named_partition_is_applied() {
    for cluster in restored_since("fc862af5", "reset-partition", || with_groups(100)) {
        apply(&cluster, "cluster-plans", RESET_PARTITION);
        assert_eq!(cluster.script().commits, [("billing", 100), ("slow", 50)]);
    }
}

#[test]
fn a_temporary_change_is_kept() {
    for (name, command) in [("keep-configs", KEEP_CONFIGS), ("keep-quota", KEEP_QUOTA)] {
        for cluster in restored_since("fc862af5", name, with_temporary_limits) {
            let store = AdminStore::new(&cluster.tree.path(STATE_DIR));
            assert_eq!(store.active_changes().len(), 1);
            apply(&cluster, "cluster-plans", command);
            assert!(store.active_changes().is_empty());
            assert!(cluster.script().changes.is_empty());
        }
    }
}

#[test]
fn a_plan_for_several_topics_is_applied_with_its_loss_account_and_its_estimates() {
    for cluster in restored_since("b715774f", "topics", with_three_topics) {
        let dir = cluster.tree.path(&format!("{STATE_DIR}/live/combined-plans"));
        let file = fs::read_dir(dir).unwrap().next().unwrap().unwrap().path();
        // The hash covers the plan, but not the two values after it.
        let (_, loss, retained): (Value, Value, [Value; 3]) = serde_json::from_slice(&fs::read(file).unwrap()).unwrap();
        let ran = try_apply(&cluster, "combined-plans", SHORTEN).exits(0);
        assert_eq!(hours(&cluster), [144, 60, 144]);
        assert_includes(&ran.summary()["loss_account"], &loss);
        for (at, stored) in retained.iter().enumerate() {
            assert_includes(&ran.lines()[0]["topics"][at]["retained"], stored);
        }
    }
}

#[test]
fn several_topics_are_restored_or_kept_together() {
    for (name, command, expected) in
        [("restore-topics", RESTORE, [168; 3]), ("keep-topics", KEEP_TOPICS, [144, 60, 144])]
    {
        for cluster in restored_since("b715774f", name, with_lower_limits) {
            let store = AdminStore::new(&cluster.tree.path(STATE_DIR));
            assert_eq!(store.active_changes().len(), 3);
            apply(&cluster, if command == RESTORE { "combined-plans" } else { "cluster-plans" }, command);
            assert_eq!(hours(&cluster), expected);
            assert!(store.active_changes().is_empty());
        }
    }
}

#[test]
fn a_plan_for_several_quota_levels_is_applied() {
    for cluster in restored_since("b715774f", "quotas", with_three_topics) {
        apply(&cluster, "combined-plans", LOWER_QUOTAS);
        assert_eq!(quotas(&cluster), json!({"user": 100.0, "client-id": 100.0}));
    }
}

#[test]
fn every_saved_quota_level_is_restored() {
    for cluster in restored_since("b715774f", "lowered-quotas", with_lower_limits) {
        remote(&cluster, "quota --restore --apply --yes-to-all").exits(0);
        assert_eq!(quotas(&cluster), json!({"user": 900.0}));
    }
}

#[test]
fn a_split_transaction_and_a_lower_limit_are_read_from_the_stored_loss_account() {
    for (name, command, pointer) in
        [("delete-split", DELETE, "/entries/0/split_transaction"), ("lower-limit", LOWER_LIMIT, "/lower_limits/0")]
    {
        // This cluster has no open transaction, and no group that is behind.
        for cluster in restored_since("4f241081", name, without_size_limit) {
            cluster.script().commits.clear();
            let dir = cluster.tree.path(&format!("{STATE_DIR}/live/losses"));
            let file = fs::read_dir(dir).unwrap().next().unwrap().unwrap().path();
            let stored: Value = serde_json::from_slice(&fs::read(file).unwrap()).unwrap();
            assert!(stored.pointer(pointer).is_some(), "{stored}");
            assert_includes(&apply(&cluster, "plans", command)["loss_account"], &stored);
        }
    }
}

#[test]
#[ignore = "writes the fixtures of the commit KRESCUE_COMMIT with its program KRESCUE_PROGRAM"]
fn writes_the_state_dirs_of_a_release() {
    let [commit, program] = ["KRESCUE_COMMIT", "KRESCUE_PROGRAM"].map(|variable| env::var(variable).unwrap());
    let start = |cluster: &Scripted, name: &str, line: &str| {
        let mut command = Command::new(&program);
        let state_dir = fixture(&commit, name);
        command.env_clear().env("KRESCUE_STATE_DIR", state_dir).args(["--bootstrap", &cluster.address()]);
        command.args(line.split(' ')).stdout(Stdio::null()).spawn().unwrap()
    };
    let [elect, reset, shorten, lower] =
        ["elect", RESET, SHORTEN, LOWER_QUOTAS].map(|command| format!("{command} --apply --yes-to-all"));
    for (cluster, name, line, exit) in [
        (without_leader(), "elect", "elect", 3),
        (with_groups(100), "reset", RESET, 3),
        (with_reassignment(), "cancel", CANCEL, 3),
        (with_groups(100), "delete", DELETE, 3),
        (without_leader(), "elected", &elect, 0),
        (without_leader(), "settled", &elect, 0),
        (after_election(), "settled", &reset, 0),
        (with_frozen_replica(), "elect-broker", ELECT_BROKER, 3),
        (with_hidden_transactions(), "unchecked", &elect, 0),
        (with_groups(100), "reset-partition", RESET_PARTITION, 3),
        (with_groups(100), "keep-configs", "retention t --set retention.ms=1h --apply --yes-to-all", 0),
        (with_temporary_limits(), "keep-configs", KEEP_CONFIGS, 3),
        (with_groups(100), "keep-quota", "quota --producer-rate 1MiB/s --apply --yes-to-all", 0),
        (with_temporary_limits(), "keep-quota", KEEP_QUOTA, 3),
        (with_three_topics(), "topics", SHORTEN, 3),
        (with_three_topics(), "restore-topics", &shorten, 0),
        (with_lower_limits(), "restore-topics", RESTORE, 3),
        (with_three_topics(), "keep-topics", &shorten, 0),
        (with_lower_limits(), "keep-topics", KEEP_TOPICS, 3),
        (with_three_topics(), "quotas", LOWER_QUOTAS, 3),
        (with_three_topics(), "lowered-quotas", &lower, 0),
        (with_open_transaction(), "delete-split", DELETE, 3),
        (without_size_limit(), "lower-limit", LOWER_LIMIT, 3),
    ] {
        assert_eq!(start(&cluster, name, line).wait().unwrap().code(), Some(exit), "{line}");
    }
    let cluster = without_leader();
    let (change, changes) = mpsc::sync_channel(0);
    // After the first change, the broker waits for a receiver that never comes.
    cluster.script().on_change = Box::new(move || i16::from(change.send(()).is_err()));
    let mut child = start(&cluster, "killed", &elect);
    changes.recv().unwrap();
    child.kill().unwrap();
    child.wait().unwrap();
}
