//! Replicas without a directory, and losses that the other replicas make up for.
//!
//! The stopped broker 1 had the acknowledged offsets 0 to 3999 of `t-0`, in four segments.

use std::fs;

use serde_json::{Value, json};

use super::leaders::assign;
use super::logged_losses::{ask, write_log};
use super::missing::{follower, sole_replica};
use super::scripted::Scripted;

const CREATED: &str = "INFO Created log for partition t-0 in DIR/t-0 with properties {}";
const DELETED: &str = "INFO Log for partition t-0 is renamed to DIR/t-0.1-delete and is scheduled for deletion";

fn remove_dir(cluster: &Scripted) {
    fs::remove_dir_all(cluster.tree.path("d1/t-0")).unwrap();
}

/// Returns a broker that was in sync with two others, none of which answers.
fn among_stopped_peers() -> Scripted {
    let cluster = Scripted::start();
    assign(&cluster, &[1, 2, 3]);
    cluster.script().cluster_id = "AAAAAAAAAAAAAAAAAAA77A";
    cluster
}

/// Returns the first offset and the other copies of each loss that has happened.
fn lost(summary: &Value) -> Value {
    let entries = summary["loss_account"]["entries"].as_array().unwrap().iter();
    let happened = entries.filter(|entry| entry["cause"] == "already_lost");
    happened.map(|entry| json!([entry["first_offset"], entry["other_copies"]])).collect()
}

fn tasks(summary: &Value) -> Vec<&Value> {
    summary["route"]["steps"].as_array().into_iter().flatten().map(|step| &step["task"]).collect()
}

#[test]
fn a_missing_dir_waits_for_the_other_replicas_until_it_is_accepted() {
    let cluster = among_stopped_peers();
    remove_dir(&cluster);
    assert_eq!(cluster.run("status --json").exits(3).lines().pop().unwrap()["verdict"], "do_not_start");
    let summary = cluster.run("preflight --json").exits(3).summary();
    assert_eq!(json!([summary["verdict"], summary["next_code"]]), json!(["do_not_start", "other_replicas"]));
    assert_eq!(lost(&summary), json!([[0, "unknown"]]));
    cluster.run("accept-loss --apply --yes-to-all").exits(0);
    assert_eq!(cluster.run("preflight --json").summary()["verdict"], "start_with_care");
}

#[test]
fn a_missing_dir_is_no_loss_while_another_in_sync_replica_runs() {
    let cluster = Scripted::start();
    assign(&cluster, &[1, 2, 3]);
    remove_dir(&cluster);
    assert_ne!(cluster.run("status --json").lines().pop().unwrap()["verdict"], "do_not_start");
    let summary = cluster.run("preflight --json").summary();
    assert_ne!(summary["verdict"], "do_not_start");
    assert_eq!(lost(&summary), json!([]));
}

#[test]
fn a_partition_that_is_newer_than_the_checkpoints_is_lost_only_if_kafka_had_created_it() {
    let other_broker = CREATED.replace("DIR", "DIR2");
    for (lines, is_lost) in [
        (&[CREATED][..], true),
        (&[CREATED, DELETED, CREATED], true),
        (&[], false),
        (&[CREATED, DELETED], false),
        (&[&other_broker], false),
    ] {
        let cluster = sole_replica();
        remove_dir(&cluster);
        for name in ["recovery-point", "replication"] {
            cluster.tree.write(&format!("d1/{name}-offset-checkpoint"), "0\n0\n");
        }
        write_log(&cluster, lines);
        let ran = ask(&cluster, "preflight");
        let summary = ran.summary();
        assert_eq!(summary["verdict"], if is_lost { "do_not_start" } else { "start_with_care" }, "{lines:?}");
        assert_eq!(lost(&summary), if is_lost { json!([[0, "none"]]) } else { json!([]) }, "{lines:?}");
        let mut findings = ran.kind("finding").into_iter();
        let is_unchecked =
            findings.any(|finding| finding["code"] == "not_looked_at" && finding["text"].to_string().contains("t-0"));
        assert_eq!(is_unchecked, !is_lost, "{lines:?}");
    }
}

#[test]
fn an_emptied_segment_is_refetched_from_a_leader_and_not_accepted() {
    let cluster = follower();
    fs::write(cluster.tree.t0(1000, "log"), []).unwrap();
    cluster.script().isr = vec![1, 2, 3];
    assert_eq!(cluster.run("preflight --json").summary()["next_code"], "other_replicas");
    cluster.script().isr = vec![2, 3];
    let summary = cluster.run("preflight --json").summary();
    assert!(summary["next_command"].to_string().contains("t-0=set-aside"), "{summary}");
    assert!(!tasks(&summary).contains(&&json!("accept_loss")), "{summary}");
    super::next_step::follow(&cluster, &summary).exits(0);
    assert_ne!(cluster.run("preflight --json").summary()["verdict"], "do_not_start");
}

#[test]
fn no_recovery_hides_an_emptied_segment_before_it_can_be_refetched() {
    let cluster = follower();
    fs::write(cluster.tree.t0(1000, "log"), []).unwrap();
    cluster.tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 0\n");
    cluster.tree.tear_tail(10);
    cluster.script().isr = vec![1, 2, 3];
    // The stopped broker stays leader until the controller fences it.
    for leader in [3, 1] {
        cluster.script().leader = leader;
        let summary = cluster.run("preflight --json").summary();
        assert_eq!(json!([summary["next_code"], summary["next_command"]]), json!(["other_replicas", null]));
    }
}

#[test]
fn a_follower_that_has_lost_its_tail_and_its_epochs_needs_no_acceptance() {
    let cluster = follower();
    cluster.tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 4500\n");
    fs::remove_file(cluster.tree.path("d1/t-0/leader-epoch-checkpoint")).unwrap();
    let summary = cluster.run("preflight --json").summary();
    assert_eq!(summary["verdict"], "start_with_care", "{summary}");
    assert!(!tasks(&summary).contains(&&json!("accept_loss")), "{summary}");
}

#[test]
fn a_damaged_metadata_log_still_names_the_brokers_that_may_have_a_lost_tail() {
    let cluster = among_stopped_peers();
    cluster.tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 4500\n");
    let metadata = cluster.tree.path("d1/__cluster_metadata-0/00000000000000000000.log");
    cluster.tree.edit(&metadata, |log| {
        let mut batch = super::scripted::metadata_batch(5, &[1, 20, 0, 0]);
        *batch.last_mut().unwrap() ^= 1;
        log.extend(batch);
    });
    let summary = cluster.run("preflight --json").summary();
    assert_eq!(summary["next_code"], "other_replicas", "{summary}");
}
