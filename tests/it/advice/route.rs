//! The steps that `preflight` and `status` list, and the limits that wait for a broker.

use serde_json::{Value, json};
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::inside;
use test_support::schema::assert_described;

use super::broker::Broker;

fn tasks(summary: &Value) -> Vec<&str> {
    summary["route"]["steps"].as_array().unwrap().iter().map(|step| step["task"].as_str().unwrap()).collect()
}

#[test]
fn a_full_disk_has_a_route_from_the_cleanup_to_the_start() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    // `status` reads no keys, so it has no route past a compaction.
    broker.disable_cleaner();
    broker.fill_volume(0);
    for summary in [broker.verdict(), broker.result("status")] {
        let tasks = tasks(&summary);
        let start = tasks.iter().position(|task| *task == "start");
        assert!(start > Some(0), "{summary}");
        assert_eq!(summary["route"]["steps"][0]["code"], summary["next_code"], "{summary}");
    }
}

#[test]
fn a_limit_waits_as_the_last_step_until_it_is_dropped() {
    let broker = Broker::sole();
    let kept = broker.run("retention plain --set retention.bytes=1MiB --after-start --json").exits(0);
    assert_described(&kept.lines());
    assert_eq!(kept.lines()[0]["limits"], json!([{"topic": "plain", "set": {"retention.bytes": "1048576"}}]));
    let status = broker.result("status");
    assert!(status["in_force"][0].as_str().unwrap().contains("plain retention.bytes=1048576"), "{status}");
    for summary in [status, broker.verdict()] {
        assert!(tasks(&summary).ends_with(&["start", "limit"]), "{summary}");
        assert_eq!(summary["route"]["class"], "C");
    }
    broker.run("retention plain --restore --after-start").exits(0);
    assert_eq!(broker.result("status")["in_force"], json!([]));
    assert!(!tasks(&broker.verdict()).contains(&"limit"));
    broker.run("retention plain --restore --after-start").exits(4);
}

#[test]
fn only_limits_of_known_topics_can_wait_and_only_where_changes_are_allowed() {
    let broker = Broker::sole();
    broker.run("retention plain --set cleanup.policy=compact --after-start").exits(2);
    broker.run("retention nowhere --set retention.ms=1h --after-start").exits(2);
    broker.run("retention plain --after-start").exits(2);
    broker.run("retention plain --set retention.ms=1h --after-start --read-only").exits(4);
    assert_eq!(broker.result("status")["in_force"], json!([]));
}

#[test]
fn the_first_format_of_a_waiting_limit_is_read_and_a_damaged_one_is_named() {
    let broker = Broker::sole();
    let cluster_id = &broker.result("status")["cluster_id"];
    std::fs::create_dir_all(broker.path("../kept/routes")).unwrap();
    let stored = format!(
        r#"[{{"cluster_id":{cluster_id},"topic":"plain","set":[["retention.ms","3600000"]],"is_proposed":true}},
            {{"cluster_id":"another","topic":"other","set":[["retention.ms","1"]],"is_proposed":false}}]"#
    );
    broker.write("../kept/routes/limits.json", stored);
    let status = broker.result("status --state-dir kept");
    let last = status["route"]["steps"].as_array().unwrap().last().unwrap();
    assert_eq!(last["set"], json!({"plain": {"retention.ms": "3600000"}}), "{status}");

    broker.write("../kept/routes/limits.json", "[{");
    let status = broker.result("status --state-dir kept");
    assert!(status["in_force"][0].as_str().unwrap().contains("limits.json"), "{status}");
}

#[test]
fn the_loss_includes_what_a_waiting_limit_deletes_at_once() {
    let broker = Broker::sole();
    let files = std::fs::read_dir(broker.partition("plain-0")).unwrap().map(|entry| entry.unwrap().file_name());
    let mut bases: Vec<i64> = files.filter_map(|name| name.to_str()?.strip_suffix(".log")?.parse().ok()).collect();
    bases.sort_unstable();
    // Kafka deletes a segment only if the rest still reaches the limit, so this one takes exactly the oldest.
    let kept: u64 = bases[1..].iter().map(|base| broker.file("plain-0", *base, "log").metadata().unwrap().len()).sum();
    broker.run(&format!("retention plain --set retention.bytes={kept} --after-start")).exits(0);
    for summary in [broker.verdict(), broker.result("status")] {
        let entries = summary["route"]["loss_account"]["entries"].as_array().unwrap().iter();
        let by_limit = entries.filter(|entry| entry["partition"] == "plain-0" && entry["cause"] == "plan");
        let ranges: Vec<Value> = by_limit.map(|entry| json!([entry["first_offset"], entry["last_offset"]])).collect();
        assert_eq!(ranges, [json!([bases[0], bases[1] - 1])], "{summary}");
    }
}

#[test]
fn a_limit_is_not_counted_while_the_topic_has_unknown_partitions() {
    let broker = Broker::sole();
    broker.run("retention plain --set retention.bytes=1 --after-start").exits(0);
    let account = |summary: Value| summary["route"]["loss_account"].clone();
    let counted = account(broker.result("status"));
    assert!(!counted["unchecked"].as_array().unwrap().contains(&json!("other_partitions")), "{counted}");

    std::fs::remove_dir_all(broker.partition("plain-0")).unwrap();
    let uncounted = account(broker.result("status"));
    assert!(uncounted["unchecked"].as_array().unwrap().contains(&json!("other_partitions")), "{uncounted}");
    let entries = uncounted["entries"].as_array().unwrap();
    assert!(entries.iter().any(|loss| loss["partition"] == "plain-*" && loss["count"] == "unknown"), "{uncounted}");
}

#[test]
fn strays_that_a_whole_metadata_log_never_created_forbid_the_start() {
    let broker = Broker::sole();
    let stray = broker.path("data1/older-0.0123456789abcdef0123456789abcdef-stray");
    std::fs::create_dir(&stray).unwrap();
    std::fs::write(stray.join("partition.metadata"), "version: 0\ntopic_id: J8aAPcfLQt2bqs1JT_rMgQ").unwrap();
    let segment = stray.join(format!("{:020}.log", 0));
    std::fs::write(&segment, "").unwrap();
    assert_ne!(broker.verdict()["verdict"], "do_not_start");
    std::fs::copy(broker.file("plain-0", 0, "log"), segment).unwrap();
    let summary = broker.verdict();
    assert_eq!([&summary["verdict"], &summary["next_code"]], ["do_not_start", "metadata_log"], "{summary}");

    let _locks = ["data1", "data2"].map(|dir| hold_lock_as_broker(&broker.path(dir)));
    let status = broker.result("status");
    assert_eq!([&status["health"], &status["next_code"]], ["degraded", "metadata_log"], "{status}");
}

#[test]
fn a_move_states_its_duration_and_the_usage_of_its_destination() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_a_volume();
    let to = if broker.partition("plain-0").starts_with(broker.path("data1")) { "data2" } else { "data1" };
    let plan = broker.run(&format!("move plain-0 --to {to}")).out;
    assert!(plan.contains("The copy takes under 10 s, and leaves ") && plan.contains("% full."), "{plan}");
}
