//! Inspects the cluster from a host whose broker is down.

use serde_json::json;

use super::scripted::Scripted;

const ANOTHER_ID: &str = "AAAAAAAAAAAAAAAAAAA77A";

#[test]
fn a_truncation_is_predicted_unless_the_topic_was_recreated() {
    let cluster = Scripted::start();
    let own = || cluster.run("replicas --json").exits(3).kind("replica").remove(0);
    assert_eq!(own()["will_cut_records"], 100);
    cluster.script().topic_id = ANOTHER_ID;
    assert_eq!(own()["will_cut_records"], json!(null));
}

#[test]
fn another_cluster_at_an_old_address_is_neither_shown_nor_changed() {
    let cluster = Scripted::start();
    cluster.script().cluster_id = ANOTHER_ID;
    for line in ["replicas", "retention t", "delete-records t-0 --to-offset 9 --apply --yes-to-all"] {
        let err = cluster.run(line).exits(1).err;
        assert!(err.contains("belongs to cluster"), "{err}");
    }
}

#[test]
#[ignore = "slow"]
fn a_frozen_broker_does_not_hide_the_offsets_of_a_running_one() {
    let cluster = Scripted::start();
    cluster.script().frozen = Some(2);
    let ran = cluster.run("truncate t-0 --to-offset 100");
    let text = ran.out + &ran.err;
    assert!(text.contains("3 (log end offset 5000)"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_frozen_broker_is_tried_only_once_if_any_broker_can_answer() {
    let cluster = Scripted::start();
    cluster.script().frozen = Some(2);
    cluster.run("move t-0 --to /d2 --broker 3").exits(3);
    assert_eq!(cluster.script().unanswered, 1);
}

#[test]
fn a_wait_succeeds_only_for_existing_replicas_in_sync() {
    let cluster = Scripted::start();
    let wait = |words| cluster.run(&format!("replicas {words} --wait-in-sync 1s"));
    wait("--broker 2").exits(0);
    wait("--broker 1").exits(3);
    let err = wait("--broker 99").exits(1).err;
    assert!(err.contains("broker 99"), "{err}");
    let err = wait("typo").exits(1).err;
    assert!(err.contains("topic typo: UNKNOWN_TOPIC"), "{err}");
}

#[test]
fn an_eligible_replica_is_reported() {
    let cluster = Scripted::start();
    let lines = cluster.run("replicas --json").kind("replica");
    assert_eq!(lines[0]["elr"], json!([1]));
}

#[test]
fn a_follower_without_a_cause_says_which_fact_is_missing() {
    let cluster = Scripted::start();
    cluster.script().isr = vec![3];
    cluster.script().ends = [4500, 5000];
    let lines = cluster.run("replicas --json").exits(3).kind("replica");
    let unexplained = lines.iter().filter(|line| !line["missing_fact"].is_null());
    let brokers: Vec<_> = unexplained.map(|line| line["broker"].clone()).collect();
    assert_eq!(brokers, [2]);
}

#[test]
fn a_follower_with_more_than_its_leader_is_ahead() {
    let cluster = Scripted::start();
    cluster.script().isr = vec![3];
    cluster.script().ends = [5200, 5000];
    let out = cluster.run("replicas --broker 2 --wait-in-sync 1s").out;
    assert!(out.contains("200 records ahead of its leader"), "{out}");
}

#[test]
#[ignore = "slow"]
fn volumes_names_a_broker_that_does_not_answer() {
    let cluster = Scripted::start();
    cluster.script().frozen = Some(3);
    let line = format!("--bootstrap {} volumes --json", cluster.address());
    let finding = cluster.run(&line).exits(3).finding("cluster_not_asked");
    assert!(finding["text"].as_str().unwrap().contains("broker 3"), "{finding}");
}
