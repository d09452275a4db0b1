//! The part of a stopped broker's loss account that comes from the running cluster.
//!
//! The broker's `t-0` has the offsets 0 to 3999, all in epoch 0.

use serde_json::{Value, json};

use super::scripted::Scripted;

/// Returns the truncations to the leader in the account of a command, and whether they are all known.
fn truncations(cluster: &Scripted, line: &str) -> (Vec<Value>, bool) {
    let summary = cluster.run(&format!("{line} --json")).summary();
    let list = |name: &str| summary["loss_account"][name].as_array().unwrap().clone();
    let mut entries = list("entries");
    entries.retain(|loss| loss["cause"] == "startup_truncation");
    (entries, !list("unchecked").contains(&json!("leader")))
}

fn offsets(entries: &[Value]) -> Value {
    let each = entries.iter();
    each.map(|loss| json!([loss["first_offset"], loss["last_offset"]])).collect()
}

#[test]
fn preflight_names_what_a_follower_truncates_and_the_groups_of_other_brokers() {
    let cluster = Scripted::start();
    cluster.script().epoch_end = Some(3963);
    cluster.script().commits = vec![("slow", 10), ("on-leader", 4500), ("past-leader", 5001)];
    let entry = json!({
        "partition": "t-0", "first_offset": 3963, "last_offset": 3999, "records": 37, "count": "exact",
        "cause": "startup_truncation", "state": "valid", "valid_records": null, "bytes": 0,
        "other_copies": "none", "accepted": false, "groups_complete": true,
        "groups": [
            {"group": "past-leader", "committed": 5001, "effect": "beyond_end"},
            {"group": "slow", "committed": 10, "effect": "unread"},
        ],
    });
    assert_eq!(truncations(&cluster, "preflight"), (vec![entry], true));
    let text = cluster.run("preflight").out;
    let verdict = text.lines().next().unwrap();
    assert!(verdict.contains("37 records of t-0"), "{text}");
}

#[test]
fn preflight_names_the_export_of_acknowledged_records_that_the_leader_lacks() {
    // Producers may have sent the unacknowledged records to the leader again.
    for (high_watermark, code, copies) in [(3963, Value::Null, "unknown"), (3964, json!("last_copy"), "none")] {
        let cluster = Scripted::start();
        super::leaders::assign(&cluster, &[2, 3]);
        cluster.script().epoch_end = Some(3963);
        let checkpoint = format!("0\n1\nt 0 {high_watermark}\n");
        cluster.tree.write("d1/replication-offset-checkpoint", checkpoint);
        let summary = cluster.run("preflight --json").summary();
        assert_eq!(summary["next_code"], code, "{summary}");
        assert_eq!(truncations(&cluster, "preflight").0[0]["other_copies"], copies);
        let has_export = summary["next_text"].to_string().contains("export t-0 --from-offset 3963");
        assert_eq!(has_export, !code.is_null());
    }
}

#[test]
fn the_forecast_begins_at_the_log_end_offset_of_the_plan() {
    let cluster = Scripted::start();
    cluster.script().epoch_end = Some(2500);
    let (entries, is_known) = truncations(&cluster, "truncate t-0 --to-offset 3000");
    assert_eq!((offsets(&entries), is_known), (json!([[2500, 2999]]), true));
    let after_deeper_cut = truncations(&cluster, "truncate t-0 --to-offset 2000");
    assert_eq!(after_deeper_cut, (vec![], true));
}

#[test]
fn a_follower_that_only_lags_truncates_nothing() {
    let cluster = Scripted::start();
    cluster.script().epoch_end = Some(4000);
    assert_eq!(truncations(&cluster, "preflight"), (vec![], true));
    assert_eq!(cluster.script().epoch_requests, 1);
}

#[test]
fn records_that_the_leader_has_expired_are_no_data_loss() {
    let cluster = Scripted::start();
    cluster.script().log_start = 4500;
    let (entries, _) = truncations(&cluster, "preflight");
    assert_eq!(offsets(&entries), json!([[0, 3999]]));
    assert_eq!(entries[0]["state"], "expired");
}

#[test]
fn a_truncation_stays_unchecked_without_the_answer_of_the_leader() {
    let scripts: [fn(&Scripted); 3] = [
        |cluster| cluster.script().epoch_end = None,
        |cluster| cluster.script().leader = -1,
        |cluster| cluster.script().frozen = Some(3),
    ];
    for script in scripts {
        let cluster = Scripted::start();
        cluster.tree.write("client", "request.timeout.ms=1000\nsocket.connection.setup.timeout.ms=1000\n");
        script(&cluster);
        let line = "--command-config client preflight";
        assert_eq!(truncations(&cluster, line), (vec![], false));
    }
}

#[test]
fn the_brokers_of_another_cluster_are_not_asked() {
    let cluster = Scripted::start();
    cluster.script().cluster_id = "AAAAAAAAAAAAAAAAAAA77A";
    assert_eq!(truncations(&cluster, "preflight"), (vec![], false));
    assert_eq!(cluster.script().reads, 0);
}

#[test]
fn a_group_that_keeps_up_with_a_growing_leader_is_not_beyond_its_end() {
    let cluster = Scripted::start();
    cluster.script().commits = vec![("busy", 5050)];
    cluster.script().later_ends = Some([5100; 2]);
    assert_eq!(truncations(&cluster, "preflight").0[0]["groups"], json!([]));
}
