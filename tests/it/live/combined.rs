//! One plan for several topics, or for several levels of a quota.

use serde_json::{Value, json};
use test_support::program::RunOutput;

use super::scripted::Scripted;
use super::settings::Settings;

const POLICY_VIOLATION: i16 = 44;
pub(super) const SHORTEN: &str = "retention a b c --set retention.ms=6d b:retention.ms=60h";
pub(super) const RESTORE: &str = "retention a b c --restore";
const ENFORCED: &str = "now enforce";

pub(super) fn with_quotas(quotas: &[(&str, f64)]) -> Scripted {
    let cluster = Scripted::start();
    cluster.script().replicas = vec![2, 3];
    cluster.script().several = Some(Settings {
        topics: ["a", "b", "c"].map(|topic| (topic.to_owned(), "604800000".to_owned())).into(),
        quotas: quotas.iter().map(|quota| (quota.0.to_owned(), quota.1)).collect(),
    });
    cluster
}

pub(super) fn hours(cluster: &Scripted) -> Vec<u64> {
    cluster
        .script()
        .several
        .as_ref()
        .unwrap()
        .topics
        .values()
        .map(|millis| millis.parse::<u64>().unwrap() / 3_600_000)
        .collect()
}

pub(super) fn quotas(cluster: &Scripted) -> Value {
    json!(cluster.script().several.as_ref().unwrap().quotas)
}

fn hash(cluster: &Scripted, line: &str) -> String {
    cluster.run(&format!("{line} --json")).exits(3).summary()["plan"].as_str().unwrap().to_owned()
}

fn apply(cluster: &Scripted, line: &str) -> RunOutput {
    cluster.run(&format!("{line} --apply --yes {}", hash(cluster, line)))
}

fn refuse_second_change(cluster: &Scripted) {
    let mut codes = [0, POLICY_VIOLATION].into_iter();
    cluster.script().on_change = Box::new(move || codes.next().unwrap_or(0));
}

#[test]
fn several_topics_are_changed_restored_and_kept_together() {
    let cluster = with_quotas(&[]);
    let topics = &cluster.run(&format!("{SHORTEN} --json")).lines()[0]["topics"];
    assert_eq!([0, 1, 2].map(|index| topics[index]["lost_records"].as_u64().unwrap()), [24, 108, 24]);
    assert_eq!(topics[1]["retained"]["after"], json!({"by": "time_limit", "ms": 216_000_000}));
    assert!(topics[1]["retained"]["bytes"].as_u64().unwrap().abs_diff(60 << 20) < 1 << 20, "{topics}");
    let out = cluster.run(SHORTEN).out;
    assert!(out.contains("7 d → 2.5 d"), "{out}");
    let offered = &out[out.rfind("retention a b c").unwrap()..];
    assert!(cluster.run(offered.trim()).exits(0).out.contains(RESTORE));
    assert_eq!(hours(&cluster), [144, 60, 144]);
    assert_eq!(cluster.run("retention a b c --wait-freed 1s --json").exits(3).kind("freed").len(), 6);
    apply(&cluster, RESTORE).exits(0);
    assert_eq!(hours(&cluster), [168; 3]);
    apply(&cluster, SHORTEN).exits(0);
    apply(&cluster, "retention a b c --keep").exits(0);
    cluster.run(RESTORE).exits(4);
}

#[test]
fn a_size_limit_says_how_much_time_it_keeps() {
    let out = with_quotas(&[]).run("retention a --set retention.bytes=12MiB").exits(3).out;
    assert!(out.contains("7 d → about 12 h, in about 12.0 MiB"), "{out}");
}

#[test]
fn a_wrong_command_or_one_stale_topic_changes_none() {
    let cluster = with_quotas(&[]);
    let yes = format!("--apply --yes {}", hash(&cluster, SHORTEN));
    for other in ["retention a", "retention a b", "retention a b c --set retention.ms=6d", RESTORE] {
        cluster.run(&format!("{other} {yes}")).exits(2);
    }
    for wrong in ["a b --set a:retention.ms=1d", "a --set retention.ms=2d b:retention.ms=1d", "a retention.ms=1d"] {
        cluster.run(&format!("retention {wrong}")).exits(2);
    }
    cluster.script().several.as_mut().unwrap().topics.insert("c".to_owned(), "7200000".to_owned());
    cluster.run(&format!("{SHORTEN} {yes}")).exits(4);
    assert_eq!(hours(&cluster), [168, 168, 2]);
}

#[test]
fn a_failure_partway_is_restored_without_undoing_an_older_change() {
    let cluster = with_quotas(&[]);
    apply(&cluster, "retention c --set retention.ms=200h").exits(0);
    refuse_second_change(&cluster);
    let err = apply(&cluster, SHORTEN).exits(1).err;
    assert!(err.contains("retention a --restore"), "{err}");
    assert_eq!(hours(&cluster), [144, 168, 200]);
    apply(&cluster, RESTORE).exits(0);
    assert_eq!(hours(&cluster), [168, 168, 200]);

    apply(&cluster, SHORTEN).exits(0);
    refuse_second_change(&cluster);
    apply(&cluster, RESTORE).exits(1);
    apply(&cluster, RESTORE).exits(0);
    assert_eq!(hours(&cluster), [168, 168, 200]);
}

#[test]
fn the_default_that_wins_is_lowered_and_restored() {
    for (level, option, after) in [
        ("user", "", json!({"user": 100.0, "client-id": 100.0})),
        ("user,client-id", "", json!({"user,client-id": 100.0, "client-id": 100.0})),
        ("user", " --client-id x", json!({"user": 900.0, "user,client-id=x": 100.0, "client-id=x": 100.0})),
    ] {
        let cluster = with_quotas(&[(level, 900.0)]);
        assert!(apply(&cluster, &format!("quota --producer-rate 100{option}")).exits(0).out.contains(ENFORCED));
        assert_eq!(quotas(&cluster), after);
        apply(&cluster, &format!("quota --restore{option}")).exits(0);
        assert_eq!(quotas(&cluster), json!({level: 900.0}));
    }
}

#[test]
fn a_lowered_default_follows_later_quotas_up_to_its_own_value() {
    let cluster = with_quotas(&[("user", 900.0)]);
    for (rate, user) in [(100, 100.0), (200, 200.0), (1000, 900.0), (300, 300.0)] {
        apply(&cluster, &format!("quota --producer-rate {rate}")).exits(0);
        assert_eq!(quotas(&cluster)["user"], user);
    }
    apply(&cluster, "quota --none").exits(0);
    assert_eq!(quotas(&cluster), json!({"user": 900.0}));
}

#[test]
fn a_quota_that_still_wins_is_named_and_left_alone() {
    for (level, rate, name) in
        [("user=alice", 900.0, "alice"), ("client-id=loud", 900.0, "loud"), ("user", 50.0, "user")]
    {
        let cluster = with_quotas(&[(level, rate)]);
        let out = apply(&cluster, "quota --producer-rate 100").exits(0).out;
        let (plan, result) = out.split_once("Applied.").unwrap();
        assert!(plan.contains(name) && result.contains(name) && !result.contains(ENFORCED), "{out}");
        assert_eq!(quotas(&cluster)[level], rate);
    }
}

#[test]
fn a_quota_is_not_called_enforced_if_any_broker_has_a_quota_plugin() {
    const PLUGIN: &str = "com.example.StaticQuotas";
    for plugins in [[Some(PLUGIN), None], [None, Some(PLUGIN)]] {
        let cluster = with_quotas(&[]);
        cluster.script().quota_plugins = plugins;
        let out = apply(&cluster, "quota --producer-rate 100").exits(0).out;
        let (plan, result) = out.split_once("Applied.").unwrap();
        assert!(plan.contains(PLUGIN) && result.contains(PLUGIN) && !result.contains(ENFORCED), "{out}");
        assert_eq!(quotas(&cluster), json!({"client-id": 100.0}));
        assert!(!apply(&cluster, "quota --restore").exits(0).out.contains(PLUGIN));
    }
}

#[test]
fn a_quota_that_is_half_set_is_restored_and_cannot_be_kept() {
    let cluster = with_quotas(&[("user", 900.0)]);
    refuse_second_change(&cluster);
    assert!(apply(&cluster, "quota --producer-rate 100").exits(1).err.contains("quota --restore"));
    cluster.run("quota --keep").exits(4);
    apply(&cluster, "quota --restore").exits(0);
    assert_eq!(quotas(&cluster), json!({"user": 900.0}));
}

#[test]
fn one_lower_limit_among_several_topics_ends_the_all_clear() {
    let cluster = with_quotas(&[]);
    cluster.script().several.as_mut().unwrap().topics.insert("b".to_owned(), "-1".to_owned());
    let planned = cluster.run("retention a b c --set retention.ms=300d --json").exits(3).summary();
    assert_eq!(planned["class"], "B");
    assert_eq!(planned["loss_account"]["entries"], json!([]));
    let limits = planned["loss_account"]["lower_limits"].as_array().unwrap();
    assert_eq!(limits.iter().map(|limit| limit["topic"].clone()).collect::<Vec<_>>(), ["b"]);
}
