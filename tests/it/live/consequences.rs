//! What a change to the running cluster causes later, and that knowing less never makes it "No data loss".

use serde_json::{Value, json};
use test_support::random::Random;
use test_support::sweep::seeds;

use super::controller::Controller;
use super::loss::only_entry;
use super::scripted::{Script, Scripted};

type ScriptChange = fn(&mut Script);

const POLICY_VIOLATION: i16 = 44;
const HOUR_MS: i64 = 3_600_000;
const ALL_CLEAR: &str = "No data loss";

/// Returns a topic with a limit of 7 days, whose 5,000 records take 500,000 bytes and are an hour old.
fn young_topic(policy: &'static str) -> Scripted {
    let cluster = Scripted::start();
    let mut script = cluster.script();
    script.retention = Some("604800000");
    script.settings = vec![("cleanup.policy", policy), ("retention.bytes", "-1")];
    script.first_since = Some(0);
    script.timestamp = jiff::Timestamp::now().as_millisecond() - HOUR_MS;
    script.commits = vec![("near", 4990), ("done", 5000), ("slow", 1000)];
    drop(script);
    cluster
}

fn plan(cluster: &Scripted, line: &str) -> Value {
    cluster.run(&format!("--state-dir kept {line} --json")).exits(3).summary()
}

#[test]
fn every_lower_limit_says_when_kafka_deletes_and_who_is_behind() {
    for (policy, change, begins, hours, bytes) in [
        ("delete", "retention.ms=3h", "later", Some(2), None),
        ("delete", "retention.bytes=2000000", "later", None, Some(1_500_000)),
        ("delete", "retention.ms=5h retention.bytes=3000000", "later", Some(4), Some(2_500_000)),
        ("delete", "retention.bytes=400000", "next_check", None, None),
        ("compact", "cleanup.policy=delete", "later", Some(167), None),
        ("delete", "cleanup.policy=compact", "next_compaction", None, None),
    ] {
        let planned = plan(&young_topic(policy), &format!("retention t --set {change}"));
        let limit = &planned["loss_account"]["lower_limits"][0];
        assert_ne!(planned["class"], "A", "{change}");
        assert_eq!(limit["begins"], begins, "{change}");
        assert_eq!(limit["after_ms"].as_i64().map(|ms| (ms + HOUR_MS / 2) / HOUR_MS), hours, "{change}");
        assert_eq!(limit["after_bytes"].as_i64(), bytes, "{change}");
        assert_eq!(limit["groups_behind"], json!([{"group": "slow", "lag": 4000}, {"group": "near", "lag": 10}]));
    }
}

#[test]
fn a_setting_that_only_hastens_the_cleaner_loses_no_valid_record() {
    for change in ["max.compaction.lag.ms=300000", "segment.ms=300000", "min.cleanable.dirty.ratio=0.1"] {
        let planned = plan(&young_topic("compact"), &format!("retention t --set {change}"));
        let account = &planned["loss_account"];
        assert_eq!(planned["class"], "B", "{change}");
        assert_eq!((&account["entries"], &account["unchecked"]), (&json!([]), &json!([])), "{change}");
        assert_eq!(account["lower_limits"][0]["begins"], "next_compaction", "{change}");
        assert_eq!(account["lower_limits"][0]["groups_behind"][0]["group"], "slow", "{change}");
    }
    let planned = plan(&young_topic("compact"), "retention t --set min.compaction.lag.ms=0");
    assert_eq!(only_entry(&planned)["count"], "unknown");
}

#[test]
fn a_lower_compaction_lag_waits_for_the_cleaner_and_not_for_the_retention_check() {
    let line = "--state-dir kept retention t --set max.compaction.lag.ms=300000 --apply --yes-to-all";
    let applied = young_topic("compact").run(line).exits(0);
    assert!(!applied.out.contains("next retention check"), "{}", applied.out);
}

#[test]
fn a_restore_to_a_lower_limit_keeps_its_risk_when_it_is_stored() {
    let cluster = young_topic("delete");
    cluster.script().retention = Some("1800000");
    cluster.run("--state-dir kept retention t --set retention.ms=1h --apply --yes-to-all").exits(0);
    let planned = plan(&cluster, "retention t --restore");
    assert_eq!(planned["loss_account"]["lower_limits"][0]["topic"], "t");
    std::fs::remove_dir_all(cluster.tree.path("kept/live/losses")).unwrap();
    let apply =
        format!("--state-dir kept retention t --restore --apply --yes {} --json", planned["plan"].as_str().unwrap());
    cluster.script().on_change = Box::new(|| POLICY_VIOLATION);
    assert_eq!(cluster.run(&apply).summary()["class"], "B");
}

#[test]
fn a_deletion_names_the_open_transaction_that_it_splits() {
    for line in ["delete-records t-0 --to-offset 100", "retention t --set retention.ms=10m"] {
        for (open, is_split) in [(Some(99), true), (Some(100), false), (None, false)] {
            for producer in [Some(7), None] {
                let cluster = young_topic("delete");
                cluster.script().first_since = Some(100);
                cluster.script().stable_offset = open;
                // Without a controller, the mock does not list its producers.
                cluster.script().controller =
                    producer.map(|_| Controller { open_transaction: open, ..Controller::default() });
                let expected = is_split.then(|| json!({"first_offset": 99, "producer_id": producer}));
                assert_eq!(only_entry(&plan(&cluster, line))["split_transaction"], json!(expected), "{line}");
            }
        }
    }
}

#[test]
fn no_failed_request_hides_a_split_transaction_or_widens_a_deletion() {
    let line = "delete-records t-0 --delete-before-time 2026-01-01T00:00:00Z --json";
    let cluster = young_topic("delete");
    cluster.script().first_since = Some(100);
    cluster.script().stable_offset = Some(40);
    cluster.run(line).exits(3);
    let requests = cluster.script().offset_requests;
    let mut unchecked = 0;
    for failing in 0..requests {
        cluster.script().offset_requests = 0;
        cluster.script().failing_offsets = failing..failing + 1;
        for planned in cluster.run(line).lines().iter().filter(|line| line["loss_account"].is_object()) {
            assert_eq!(only_entry(planned)["last_offset"], 99);
            if only_entry(planned)["split_transaction"].is_null() {
                assert_eq!(planned["loss_account"]["unchecked"], json!(["split_transactions"]));
                unchecked += 1;
            }
        }
    }
    assert!(unchecked > 0);
}

fn silence(script: &mut Script, source: usize, random: &mut Random) {
    match source {
        0 => script.leader = -1,
        1 => script.may_describe_cluster = false,
        2 => script.may_describe_topics = false,
        3 => script.retention = None,
        4 => script.settings.retain(|(key, _)| *key != "cleanup.policy"),
        5 => script.timestamp = -1,
        6 => script.replica_bytes = 0,
        7 => script.dir_offline = Some(3),
        _ => {
            let first = random.below(8);
            script.failing_offsets = first..first + 1 + random.below(3);
        }
    }
}

#[test]
fn a_silent_source_never_makes_a_loss_harmless() {
    let lossy = [
        ("delete", "retention t --set retention.ms=3h"),
        ("delete", "retention t --set retention.bytes=2000000"),
        ("delete", "retention t --set cleanup.policy=compact"),
        ("compact", "retention t --set cleanup.policy=delete"),
        ("compact", "retention t --set delete.retention.ms=1h"),
        ("delete", "delete-records t-0 --to-offset 100"),
    ];
    for seed in seeds(0..30, 10) {
        let mut random = Random::new(seed);
        for source in 0..9 {
            let (policy, line) = lossy[random.below(lossy.len())];
            let cluster = young_topic(policy);
            cluster.script().first_since = Some([0, 700][random.below(2)]);
            silence(&mut cluster.script(), source, &mut random);
            let ran = cluster.run(line);
            let has_risk = ran.out.contains("(class B)") || ran.out.contains("(class C)");
            let is_refused = ran.out.is_empty() && !ran.err.is_empty();
            assert!(has_risk || is_refused, "seed {seed}, source {source}: {}", ran.out);
            assert!(!ran.out.contains(ALL_CLEAR), "seed {seed}, source {source}: {}", ran.out);
        }
    }
}

#[test]
fn a_change_that_keeps_as_much_is_no_data_loss() {
    for (policy, change) in [
        ("delete", "retention.ms=8d"),
        ("delete", "retention.ms=-1"),
        ("delete", "segment.ms=1h"),
        ("compact", "retention.ms=1h"),
    ] {
        let text = young_topic(policy).run(&format!("retention t --set {change}")).out;
        assert!(text.contains(ALL_CLEAR), "{text}");
    }
}

#[test]
fn the_dashboard_shows_a_later_loss_on_a_small_screen() {
    let cluster = young_topic("delete");
    let config = cluster.tree.path("server.properties").display().to_string();
    let words = ["--config", &config, "--bootstrap", &cluster.address()];
    let mut terminal = test_support::program::open_terminal(&words, &cluster.tree.path("."), (80, 24));
    terminal.see("t-0");
    terminal.type_keys(":retention t set retention.ms=3h\r");
    terminal.see("Kafka can delete in ");
    assert!(!terminal.see("slow (4,000 records)").contains(ALL_CLEAR));
}

#[test]
fn an_empty_search_by_time_deletes_only_if_the_newest_record_is_older() {
    let now = jiff::Timestamp::now().as_millisecond();
    for (newest, lost) in [(now - 3 * HOUR_MS, 5000), (now - HOUR_MS, 0), (-1, 0)] {
        let cluster = young_topic("delete");
        cluster.script().first_since = Some(-1);
        cluster.script().timestamp = newest;
        let ran = cluster.run(&format!("delete-records t-0 --delete-before-time {} --json", now - 2 * HOUR_MS));
        assert_eq!(ran.lines()[0]["lost_records"], lost, "{}", ran.out);
    }
}

#[test]
fn only_what_every_group_is_known_to_have_read_counts_as_consumed() {
    let causes: [(ScriptChange, i64); 5] = [
        (|_| {}, 1000),
        (|script| script.commits.clear(), 0),
        (|script| script.commits.push(("stale", 5001)), 0),
        (|script| script.may_describe_cluster = false, 0),
        (|script| script.group_kind = ("share", "Empty"), 0),
    ];
    for (number, (cause, before)) in causes.into_iter().enumerate() {
        let cluster = young_topic("delete");
        cause(&mut cluster.script());
        let ran = cluster.run("delete-records t --consumed --json").exits(3);
        assert_eq!(ran.lines()[0]["topics"][0]["before"], before, "{number}: {}", ran.out);
    }
}

#[test]
fn a_deletion_of_consumed_records_is_refused_after_a_group_has_gone_back() {
    let cluster = young_topic("delete");
    let hash = plan(&cluster, "delete-records t --consumed")["plan"].as_str().unwrap().to_owned();
    let apply = format!("--state-dir kept delete-records t --consumed --apply --yes {hash} --json");
    cluster.script().commits.push(("new", 999));
    assert_eq!(cluster.run(&apply).exits(4).summary()["error_code"], "plan_stale");
    assert_eq!(cluster.script().log_start, 0);
    cluster.script().commits.pop();
    cluster.run(&apply).exits(0);
    assert_eq!(cluster.script().log_start, 1000);
}
