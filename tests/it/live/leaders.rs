//! Elections, and what `preflight` and `replicas` say about a partition without a leader.
//!
//! The stopped broker 1 has the offsets 0 to 3999 of `t-0` in epoch 0, and was its last in-sync replica.

use std::fs;
use std::process::Stdio;
use std::sync::mpsc;

use krescue::testing::terms::Uuid;
use serde_json::{Value, json};
use test_support::fixture::TOPIC_ID;
use test_support::program::{RunOutput, program, run};

use super::controller::Controller;
use super::next_step::follow;
use super::scripted::{Scripted, int, list, metadata_batch, text};

const APPLY: &str = "elect --apply --yes-to-all --json";

/// Returns a cluster in which brokers 2 and 3 end at `ends`.
pub(crate) fn leaderless(ends: [i64; 2]) -> Scripted {
    let cluster = Scripted::start();
    let mut script = cluster.script();
    (script.leader, script.isr, script.ends) = (-1, vec![1], ends);
    script.controller = Some(Controller { epochs: [vec![(0, 0)], vec![(0, 0)]], ..Controller::default() });
    drop(script);
    cluster
}

/// Like [`leaderless`], with a transaction that is open from offset 50.
pub(crate) fn with_open_transaction(ends: [i64; 2]) -> Scripted {
    let cluster = leaderless(ends);
    control(&cluster, |controller| controller.open_transaction = Some(50));
    cluster
}

pub(super) fn control(cluster: &Scripted, change: impl FnOnce(&mut Controller)) {
    change(cluster.script().controller.as_mut().unwrap());
}

/// Runs a command on the host of a broker that has no replica of `t-0`.
pub(super) fn remote(cluster: &Scripted, line: &str) -> RunOutput {
    let line = format!("--bootstrap {} --log-dirs other {line}", cluster.address());
    fs::create_dir_all(cluster.tree.path("other")).unwrap();
    let identity = format!("version=1\nnode.id=9\ncluster.id={}\n", cluster.script().cluster_id);
    cluster.tree.write("other/meta.properties", identity);
    run(&cluster.tree.path("."), &line.split(' ').collect::<Vec<_>>())
}

/// Adds `t-0` to the stopped broker's metadata log, with the ISR that the broker last knew.
pub(crate) fn assign(cluster: &Scripted, isr: &[i32]) {
    assign_partitions(cluster, isr, 1);
}

/// Works like [`assign`], for `count` partitions.
pub(crate) fn assign_partitions(cluster: &Scripted, isr: &[i32], count: i32) {
    assign_topics(cluster, isr, count, &[("t", Uuid::parse(TOPIC_ID).unwrap())]);
}

/// Does the same for each of `topics`.
pub(crate) fn assign_topics(cluster: &Scripted, isr: &[i32], count: i32, topics: &[(&str, Uuid)]) {
    let ids = |all: &[i32]| list(all.iter().copied().map(int));
    let replicas = ids(&cluster.script().replicas);
    let epochs = [0; 8];
    let mut records = vec![fields![[1, 12, 0], text("metadata.version"), [0, 21]]];
    for &(name, Uuid(id)) in topics {
        records.push(fields![[1, 2, 0], text(name), id]);
        records.extend(
            (0..count).map(|number| fields![[1, 3, 0], int(number), id, replicas, ids(isr), [1, 1], int(1), epochs]),
        );
    }
    let file = "d1/__cluster_metadata-0/00000000000000000000.log";
    cluster.tree.edit(&cluster.tree.path(file), |log| {
        for (offset, value) in (2..).zip(&records) {
            log.extend(metadata_batch(offset, value));
        }
    });
}

fn losses(summary: &Value) -> Value {
    let entries = summary["loss_account"]["entries"].as_array().unwrap().iter();
    entries
        .filter(|loss| loss["state"] != "expired")
        .map(|loss| json!([loss["cause"], loss["first_offset"], loss["last_offset"]]))
        .collect()
}

fn state(cluster: &Scripted) -> (i32, Vec<i32>) {
    let script = cluster.script();
    (script.leader, script.replicas.clone())
}

#[test]
fn the_best_replica_leads_and_the_order_is_restored() {
    let cluster = leaderless([100, 300]);
    cluster.script().commits = vec![("billing", 350)];
    let plan = remote(&cluster, "elect --json").exits(3).summary();
    assert_eq!(losses(&plan), json!([["plan", 300, null]]));
    let groups = &plan["loss_account"]["entries"][0]["groups"];
    assert_eq!(groups[0]["effect"], "beyond_end");
    assert!(cluster.script().changes.is_empty());
    let by_hash = format!("elect --apply --yes {}", plan["plan"].as_str().unwrap());
    remote(&cluster, &by_hash).exits(0);
    assert_eq!(state(&cluster), (3, vec![1, 2, 3]));
    let audit = remote(&cluster, "audit --json").kind("audit");
    assert_eq!(audit.last().unwrap()["loss_account"], plan["loss_account"]);
    remote(&cluster, APPLY).exits(0);
    assert_eq!(cluster.script().changes.len(), 3);
}

#[test]
fn the_plan_reads_well() {
    let cluster = leaderless([600, 300]);
    control(&cluster, |controller| controller.epochs[1] = vec![(0, 0), (1, 100)]);
    cluster.script().commits = vec![("billing", 350)];
    insta::assert_snapshot!(cluster.redact(&remote(&cluster, "elect t-0").exits(3).out));
}

#[test]
fn a_newer_epoch_counts_only_if_it_has_records() {
    for (start, leader, truncates_to) in [(100, 3, json!(100)), (300, 2, Value::Null)] {
        let cluster = leaderless([600, 300]);
        control(&cluster, |controller| controller.epochs[1] = vec![(0, 0), (1, start)]);
        let ran = remote(&cluster, APPLY).exits(0);
        let ranking = &ran.kind("live_plan")[0]["elections"][0]["ranking"];
        assert_eq!(ranking[1]["truncates_to"], truncates_to);
        assert_eq!(state(&cluster), (leader, vec![1, 2, 3]));
    }
}

#[test]
fn on_the_stopped_brokers_host_the_plan_knows_what_waiting_keeps() {
    let cluster = leaderless([100, 300]);
    let unnamed = cluster.run(APPLY).exits(4);
    assert!(unnamed.err.contains("waiting loses less"), "{}", unnamed.err);
    let ran = cluster.run("elect t-0 --json").exits(3);
    assert_eq!(losses(&ran.summary()), json!([["plan", 300, 3999]]));
    let note = ran.kind("live_plan")[0]["notes"][0].to_string();
    assert!(note.contains("Waiting loses less"), "{note}");
}

#[test]
fn the_next_run_restores_the_order_after_a_kill() {
    let cluster = leaderless([100, 300]);
    let (reached, at_election) = mpsc::channel();
    let (killed, is_killed) = mpsc::channel::<()>();
    let mut changes = 0;
    cluster.script().on_change = Box::new(move || {
        changes += 1;
        if changes == 2 {
            reached.send(()).unwrap();
            is_killed.recv().unwrap();
        }
        0
    });
    let mut command = program(&cluster.tree.path("."));
    command.args(["--config", "server.properties"]).args(APPLY.split(' ')).arg("t-0");
    let mut child = command.stdout(Stdio::null()).spawn().unwrap();
    at_election.recv().unwrap();
    child.kill().unwrap();
    child.wait().unwrap();
    killed.send(()).unwrap();
    assert_eq!(state(&cluster), (3, vec![3, 2, 1]));
    let summary = cluster.run("replicas --json").summary();
    assert_eq!(summary["next_code"], "replica_order");
    follow(&cluster, &summary).exits(0);
    assert_eq!(state(&cluster), (3, vec![1, 2, 3]));
}

#[test]
fn a_refused_election_restores_the_order_and_is_not_finished() {
    let cluster = leaderless([100, 300]);
    let mut codes = [0, 83, 0].into_iter();
    cluster.script().on_change = Box::new(move || codes.next().unwrap());
    let summary = remote(&cluster, APPLY).exits(3).summary();
    assert_eq!(losses(&summary), json!([]));
    assert_eq!(state(&cluster), (-1, vec![1, 2, 3]));
}

#[test]
fn an_election_is_refused_without_a_sound_ranking_or_in_zookeeper_mode() {
    let obstacles: [fn(&mut Controller); 3] = [
        |controller| controller.fetch_error = 29,
        |controller| controller.adding = vec![3],
        |controller| controller.uses_zookeeper = true,
    ];
    for obstacle in obstacles {
        let cluster = leaderless([100, 300]);
        control(&cluster, obstacle);
        remote(&cluster, APPLY).exits(4);
        assert!(cluster.script().changes.is_empty());
    }
}

#[test]
fn during_a_reassignment_an_election_works_if_it_needs_no_other_order() {
    let cluster = leaderless([300, 100]);
    control(&cluster, |controller| controller.adding = vec![3]);
    remote(&cluster, APPLY).exits(0);
    assert_eq!(state(&cluster), (2, vec![1, 2, 3]));
    assert_eq!(cluster.script().changes.len(), 1);
}

#[test]
fn a_commit_on_a_diverged_replica_is_reset_to_where_the_logs_differ() {
    let cluster = leaderless([400, 150]);
    control(&cluster, |controller| {
        controller.epochs = [vec![(0, 0)], vec![(0, 0), (1, 100)]];
    });
    cluster.script().commits = vec![("billing", 400)];
    let plan = remote(&cluster, "elect").exits(3).out;
    assert!(plan.contains("export t-0 --from-offset 100"), "{plan}");
    remote(&cluster, APPLY).exits(0);
    let commits = remote(&cluster, "groups --json").exits(3).kind("commit");
    assert_eq!(commits[0]["cut_offset"], 100);
}

#[test]
fn a_running_replica_that_kafka_waits_for_is_elected_only_if_none_is_better() {
    for (ends, isr, exit, leader) in [([0, 300], 2, 4, -1), ([300, 300], 3, 0, 3)] {
        let cluster = leaderless(ends);
        cluster.script().isr = vec![isr];
        remote(&cluster, APPLY).exits(exit);
        assert_eq!(state(&cluster), (leader, vec![1, 2, 3]));
    }
}

#[test]
fn a_plan_is_stale_once_a_replica_differs_and_a_read_only_session_applies_none() {
    let cluster = leaderless([100, 300]);
    let plan = remote(&cluster, "elect --json").summary();
    remote(&cluster, &format!("--read-only {APPLY}")).exits(4);
    cluster.script().ends[0] = 400;
    let by_hash = format!("elect --json --apply --yes {}", plan["plan"].as_str().unwrap());
    let refused = remote(&cluster, &by_hash).exits(4).summary();
    assert_eq!(refused["error_code"], "plan_stale");
    assert!(cluster.script().changes.is_empty());
}

#[test]
fn preflight_forbids_the_start_of_a_worse_leader_until_the_election() {
    for (is_missing, loss) in
        [(false, json!(["startup_truncation", 4000, 4999])), (true, json!(["already_lost", 0, null]))]
    {
        let cluster = leaderless([100, 5000]);
        assign(&cluster, &[1]);
        if is_missing {
            fs::remove_dir_all(cluster.tree.path("d1/t-0")).unwrap();
        }
        let summary = cluster.run("preflight --json").exits(3).summary();
        assert_eq!(summary["verdict"], "do_not_start");
        assert_eq!(losses(&summary), json!([loss]));
        follow(&cluster, &summary).exits(0);
        assert_eq!(state(&cluster), (3, vec![1, 2, 3]));
        cluster.script().epoch_end = Some(5000);
        let after = cluster.run("preflight --json").summary();
        assert_ne!(after["verdict"], "do_not_start", "{after}");
    }
}

#[test]
fn a_replica_that_is_not_in_sync_is_compared_only_if_the_topic_allows_an_unclean_election() {
    for (value, is_outranked) in [("false", false), ("true", true)] {
        let cluster = leaderless([100, 5000]);
        (cluster.script().replicas, cluster.script().isr) = (vec![1, 2, 3, 4], vec![4]);
        assign(&cluster, &[4]);
        let key = text("unclean.leader.election.enable");
        let config = fields![[1, 4, 0], [2], text("t"), key, text(value)];
        let log = cluster.tree.path("d1/__cluster_metadata-0/00000000000000000000.log");
        cluster.tree.edit(&log, |bytes| bytes.extend(metadata_batch(5, &config)));
        let findings = cluster.run("preflight --json").kind("finding");
        let mut rules = findings.iter().map(|finding| &finding["rule"]);
        assert_eq!(rules.any(|rule| rule == "better_replica"), is_outranked);
    }
}

#[test]
fn preflight_does_not_wait_for_a_replica_that_a_reassignment_has_just_removed() {
    for (replicas, awaited) in [(vec![1, 2], None), (vec![1, 2, 4], Some("Start broker 4"))] {
        let cluster = leaderless([0, 0]);
        (cluster.script().replicas, cluster.script().leaving) = (replicas, Some(2));
        assign(&cluster, &[1]);
        let findings = cluster.run("preflight --json").kind("finding");
        let finding = findings.iter().find(|finding| finding["rule"] == "first_leader");
        let step = finding.and_then(|finding| finding["next"].as_str()?.split(" first").next());
        assert_eq!(step, awaited);
    }
}

#[test]
fn preflight_says_what_is_unknown_if_no_broker_answers() {
    let cluster = leaderless([100, 5000]);
    assign(&cluster, &[1]);
    cluster.script().cluster_id = "AAAAAAAAAAAAAAAAAAA77A";
    let ran = cluster.run("preflight --json");
    assert!(ran.kind("finding").iter().any(|finding| finding["rule"] == "leader_unknown"), "{}", ran.out);
    assert_eq!(ran.summary()["verdict"], "start_with_care");
}

#[test]
fn a_clean_hand_over_does_not_vouch_for_the_last_in_sync_replica() {
    let cluster = leaderless([100, 5000]);
    assign(&cluster, &[1]);
    cluster.script().cluster_id = "AAAAAAAAAAAAAAAAAAA77A";
    cluster.run("recover --hand-over clean --apply --yes-to-all").exits(0);
    let findings = cluster.run("preflight --json").kind("finding");
    assert!(findings.iter().any(|finding| finding["rule"] == "leader_unknown"));
}

#[test]
fn replicas_notices_a_broker_with_a_new_id() {
    let cluster = leaderless([0, 0]);
    cluster.script().replicas = vec![1];
    cluster.script().listed = 1;
    let summary = remote(&cluster, "replicas --json").exits(3).summary();
    assert_eq!(summary["next_code"], "broker_id_changed");
}

#[test]
fn preflight_lets_the_best_replica_lead() {
    let cluster = leaderless([100, 4000]);
    assign(&cluster, &[1]);
    let ran = cluster.run("preflight --json");
    assert!(!ran.codes().contains(&"other_replicas".to_owned()));
    assert_ne!(ran.summary()["verdict"], "do_not_start", "{}", ran.out);
}

#[test]
fn preflight_holds_back_a_leader_while_another_replica_is_down() {
    for (is_missing, verdict) in [(false, "start_with_care"), (true, "do_not_start")] {
        let cluster = leaderless([0, 0]);
        cluster.script().replicas = vec![1, 2, 4];
        assign(&cluster, &[1, 2, 4]);
        if is_missing {
            fs::remove_dir_all(cluster.tree.path("d1/t-0")).unwrap();
        }
        let summary = cluster.run("preflight --json").summary();
        assert_eq!(summary["verdict"], verdict);
        assert_eq!(summary["next_code"], "other_replicas");
        assert!(summary["next_text"].to_string().contains("broker 4"));
    }
}

#[test]
fn replicas_shows_the_ends_and_prefers_waiting_to_an_election() {
    let cluster = leaderless([100, 300]);
    let summary = remote(&cluster, "replicas --json").exits(3).summary();
    assert_eq!(summary["next_code"], "no_leader");
    assert!(summary["next_command"].is_null());
    insta::assert_snapshot!(cluster.redact(&cluster.run("replicas").out));
}

#[test]
fn a_reassignment_to_a_dead_broker_is_canceled_unless_only_its_new_replica_is_in_sync() {
    let cluster = leaderless([300, 300]);
    control(&cluster, |controller| controller.adding = vec![1]);
    remote(&cluster, "replicas --cancel-reassignment t-0 --apply --yes-to-all").exits(4);
    cluster.script().leader = 2;
    cluster.script().isr = vec![2, 3];
    let ran = remote(&cluster, "replicas --json").exits(3);
    assert_eq!(ran.kind("reassignment")[0]["down"], json!([1]));
    follow(&cluster, &ran.summary()).exits(0);
    assert_eq!(state(&cluster), (2, vec![2, 3]));
}

#[test]
fn a_transaction_hangs_only_if_no_acl_can_hide_its_id() {
    for (may_list_acls, acl, state) in [
        (true, None, "hanging"),
        (true, Some(("billing", false)), "hanging"),
        (true, Some(("billing", true)), "unknown"),
        (false, None, "unknown"),
    ] {
        let cluster = with_open_transaction([300, 300]);
        cluster.script().leader = 2;
        cluster.script().may_describe_cluster = may_list_acls;
        control(&cluster, |controller| controller.acl = acl);
        let ran = remote(&cluster, "transactions --json").exits(3);
        assert_eq!(ran.kind("transaction")[0]["state"], state);
        let abort = remote(&cluster, "transactions --abort t-0 --start-offset 50");
        abort.exits(if state == "hanging" { 3 } else { 4 });
    }
}

#[test]
fn a_transaction_hangs_only_if_every_coordinator_has_loaded_its_state() {
    let loading = 14;
    let not_available = 15;
    let not_coordinator = 16;
    let not_found = 105;
    for (error, state, exit) in [
        (not_found, "hanging", 3),
        (loading, "unknown", 4),
        (not_available, "unknown", 4),
        (not_coordinator, "unknown", 4),
    ] {
        let cluster = with_open_transaction([300, 300]);
        cluster.script().leader = 2;
        control(&cluster, |controller| controller.coordinator_error = Some(error));
        let ran = remote(&cluster, "transactions --json").exits(3);
        assert_eq!(ran.kind("transaction")[0]["state"], state, "{error}");
        remote(&cluster, "transactions --abort t-0 --start-offset 50").exits(exit);
    }
}

#[test]
fn a_named_broker_wins_a_tie_but_does_not_beat_a_better_replica() {
    for (ends, broker, exit, leader) in [([300, 300], 3, 0, 3), ([100, 300], 2, 4, -1), ([100, 300], 1, 4, -1)] {
        let cluster = leaderless(ends);
        remote(&cluster, &format!("{APPLY} --broker {broker}")).exits(exit);
        assert_eq!(state(&cluster), (leader, vec![1, 2, 3]));
    }
}

#[test]
fn a_transaction_that_the_cut_leaves_open_is_announced_and_leads_to_its_abort() {
    let cluster = with_open_transaction([100, 300]);
    let plan = remote(&cluster, "elect --json").exits(3).summary();
    assert_eq!(plan["loss_account"]["entries"][0]["open_transaction"], 50);
    let applied = remote(&cluster, APPLY).exits(0).summary();
    assert_eq!(applied["next_code"], "hanging_transaction");
    let summary = remote(&cluster, "replicas --json").summary();
    let command = summary["next_command"].as_array().unwrap();
    let abort = ["transactions", "--abort", "t-0", "--start-offset", "50"];
    assert!(command.ends_with(&abort.map(Value::from)), "{summary}");
    control(&cluster, |controller| controller.acl = Some(("billing", true)));
    assert!(remote(&cluster, "replicas --json").summary()["next_command"].is_null());
}

#[test]
fn a_cut_transaction_that_seems_committed_is_exported_before_its_abort() {
    let cluster = with_open_transaction([100, 300]);
    control(&cluster, |controller| controller.transaction_state = Some("CompleteCommit"));
    remote(&cluster, APPLY).exits(0);
    let summary = remote(&cluster, "replicas --json").summary();
    assert!(summary["next_command"].is_null(), "{summary}");
    let listed = remote(&cluster, "transactions").exits(3).out;
    for text in [summary["next_text"].as_str().unwrap(), &listed] {
        let (first, _) = text.split_once("--abort t-0").expect(text);
        assert!(first.contains("export t-0 --from-offset 50"), "{text}");
    }
}

#[test]
fn transactions_are_unchecked_if_the_new_leader_does_not_report_them() {
    for (code, unchecked, next) in
        [(0, json!([]), Value::Null), (29, json!(["transactions"]), json!("hanging_transaction"))]
    {
        let cluster = leaderless([100, 300]);
        control(&cluster, |controller| controller.producers_error = code);
        let summary = remote(&cluster, APPLY).exits(0).summary();
        assert_eq!(summary["loss_account"]["unchecked"], unchecked);
        assert_eq!(summary["next_code"], next);
    }
}

#[test]
#[ignore = "slow"]
fn replicas_offers_no_election_while_a_running_replica_is_frozen() {
    let cluster = leaderless([100, 300]);
    cluster.script().frozen = Some(3);
    let summary = remote(&cluster, "replicas --json").exits(3).summary();
    assert_eq!(summary["next_code"], "no_leader");
    let text = summary["next_text"].as_str().unwrap();
    assert!(text.starts_with("Do not elect"), "{text}");
}
