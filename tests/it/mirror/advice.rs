//! The advice of the `mirror` commands for the golden clusters: losses, reasons, headroom and failback.

use std::fs;

use serde_json::{Value, json};

use super::live_lints::{lint, places};
use super::recorded_clusters::Mirror;

const FLOW: &str = "primary->secondary";
/// Shortly after the golden clusters were stopped.
const NOW: &str = "1796026300000";

fn line_with(lines: Vec<Value>, key: &str, value: &str) -> Value {
    lines.into_iter().find(|line| line[key] == value).unwrap()
}

#[test]
fn failback_keeps_the_active_filter_and_adds_the_written_topics() {
    let ran = Mirror::unpack("4.3.1").run(&["promote", FLOW, "--json"]);
    let step = ran.kind("promote_step").pop().unwrap();
    assert_eq!(step["facts"][0], "secondary->primary is already ACTIVE");
    assert_eq!(
        step["lines"][0],
        "secondary->primary.topics = local.*, sensor-.*, app-internal, compacted, delt, empty-topic, ledger, orders, other, race, recre"
    );
    // Offsets up to 285 were copied, and the group has committed 50.
    for words in ["progress on remote topics is not synced back", "g-251 replays 236 offsets on primary"] {
        assert!(step.to_string().contains(words), "{step}");
    }
}

#[test]
fn losses_and_headroom_have_times() {
    let mirror = Mirror::unpack("4.3.1");
    let ran = mirror.run(&["failover", FLOW, "--json"]);
    let lag = line_with(ran.kind("mirrored_partition"), "topic", "sensor-suhu");
    let time = |key: &str| {
        let at: jiff::Timestamp = lag[key].as_str().unwrap().parse().unwrap();
        at.as_millisecond()
    };
    assert!(time("newest_copied") < time("newest_written"), "{lag}");
    assert_eq!(time("overtaken_at") - time("newest_written"), 604_800_000);
    assert_eq!(lag["overtaken_assumed"], true);
    let later = (time("newest_copied") + 50_000).to_string();
    let output = mirror.run(&["failover", FLOW, "--now", &later]).out;
    let row = output.lines().find(|line| line.trim_start().starts_with("sensor-suhu-0")).unwrap();
    let words: Vec<&str> = row.split_whitespace().collect();
    assert_eq!(words[1..5], ["64", "50", "s", "ago"]);
    let output = mirror.run(&["failover", FLOW, "--now", NOW]).out;
    // Heartbeats continued for a minute after the last record, and do not count as copied records.
    let value = |label: &str| {
        let mut lines = output.lines().map(str::trim);
        lines.find_map(|line| line.strip_prefix(label)).unwrap().trim()
    };
    assert!(value("Newest copied record").starts_with("2 min "), "{output}");
    assert_eq!(value("Last heartbeat"), "1 min 39 s ago");
}

#[test]
fn each_translation_has_a_reason() {
    let mirror = Mirror::unpack("4.3.1");
    let lines = mirror.run(&["translate", "--all", "--json"]).kind("translation");
    let output = mirror.run(&["translate", "--all", "--verbose"]).out;
    for (group, why, words) in [
        ("g-0", "exact", "exactly"),
        ("late2", "behind_sync", "285 → 315"),
        ("g-101", "checkpoint_stays", "offset 101"),
        ("c-5", "too_old", "older"),
    ] {
        assert_eq!(line_with(lines.clone(), "group", group)["why"], why);
        let is_other = |line: &&str| line.split_whitespace().next() != Some(group);
        let reason = output.lines().skip_while(is_other).nth(1);
        assert!(reason.unwrap().contains(words), "{reason:?}");
    }
}

#[test]
fn a_failover_never_omits_a_group_silently() {
    let mirror = Mirror::unpack("4.3.1");
    let ran = mirror.run(&["failover", FLOW, "--group", "g-101", "--group", "typo"]).exits(2);
    assert!(ran.err.contains("group typo"), "{}", ran.err);
    let text = fs::read_to_string(mirror.path("mm2.properties")).unwrap();
    for key in ["groups", "topics"] {
        fs::write(mirror.path("bad"), format!("{text}\n{FLOW}.{key} = *\n")).unwrap();
        let ran = mirror.run(&["failover", FLOW, "--json", "--mm2", "bad"]).exits(3);
        ran.finding("filter_not_understood");
        let unsure = line_with(ran.kind("position"), "group", "c-5");
        assert_eq!(unsure["notes"], json!(["filter_unknown"]));
    }
}

#[test]
fn a_group_created_since_the_last_refresh_is_reported() {
    let mirror = Mirror::unpack("4.3.1");
    for (seconds, reported) in [(600, &["late2"][..]), (5, &[])] {
        let line = format!("{FLOW}.refresh.groups.interval.seconds = {seconds}\n");
        let ran = lint(&mirror, &line, |clusters| {
            clusters["primary"]["sources"][0]["read_at"] = NOW.parse().unwrap();
            let log = &mut clusters["secondary"]["logs"]["primary.checkpoints.internal"]["0"];
            let groups = log["content"]["folded"]["checkpoints"].as_object_mut();
            groups.unwrap().remove("late2");
        });
        assert_eq!(places(&ran, "I-GRP-REFRESH"), reported);
    }
}

#[test]
fn an_unread_partition_is_reported_with_its_host_and_dir() {
    let mirror = Mirror::unpack("4.3.1");
    let ran = lint(&mirror, "", |clusters| {
        clusters["primary"]["sources"][0]["node_id"] = json!(2);
        let logs = &mut clusters["primary"]["logs"]["__consumer_offsets"];
        logs.as_object_mut().unwrap().remove("1");
    });
    let meta = fs::read_to_string(mirror.path("primary/meta.properties")).unwrap();
    let id = meta.lines().find(|line| line.starts_with("directory.id=")).unwrap();
    let text = ran.finding("partition_missing")["text"].to_string();
    assert!(text.contains("broker 1 (127.0.0.1, ") && text.contains(id), "{text}");
}

#[test]
fn connectors_in_connect_have_their_states_too() {
    let ran = lint(&Mirror::unpack("4.3.1"), "", |clusters| {
        let logs = clusters["secondary"]["logs"].as_object_mut().unwrap();
        let mut topic = logs.remove("mm2-status.primary.internal").unwrap();
        let statuses = topic["1"]["content"]["folded"]["statuses"].as_array_mut().unwrap();
        statuses[0]["state"] = json!("FAILED");
        let mut other = statuses[0].clone();
        other["connector"] = json!("jdbc-sink");
        statuses.push(other);
        logs.insert("connect-status".to_owned(), topic);
    });
    let failed = places(&ran, "E-TASK-FAILED");
    assert!(matches!(&failed[..], [one] if one.starts_with("MirrorSourceConnector")), "{failed:?}");
}
