//! The next step after a plan for the running cluster, after its refusal, and after `replicas`.

use serde_json::{Value, json};
use test_support::program::{RunOutput, run};

use super::loss::only_entry;
use super::scripted::Scripted;

const LIMIT: &str = "--state-dir kept quota --producer-rate 1MiB/s --apply --yes-to-all";
const REPLICAS: &str = "--state-dir kept replicas";

/// Runs the `next_command` of a summary as a script would.
#[track_caller]
pub(super) fn follow(cluster: &Scripted, summary: &Value) -> RunOutput {
    let words = summary["next_command"].as_array();
    let words = words.unwrap_or_else(|| panic!("{summary}")).iter();
    let words = words.map(|word| word.as_str().unwrap());
    let words: Vec<_> = words.chain(["--apply", "--yes-to-all", "--json"]).collect();
    run(&cluster.tree.path("."), &words)
}

#[track_caller]
fn assert_outside(summary: &Value, code: &str) {
    assert_eq!(summary["next_code"], code, "{summary}");
    assert_eq!(summary.get("next_command"), Some(&Value::Null), "{summary}");
    assert!(summary["next_text"].is_string(), "{summary}");
}

fn replicas(cluster: &Scripted, exit: i32) -> Value {
    let ran = cluster.run(&format!("{REPLICAS} --json"));
    ran.exits(exit).summary()
}

/// Returns a cluster without problems, whose volumes have `usable` of 1,000,000 bytes free.
fn healthy(usable: i64) -> Scripted {
    let cluster = Scripted::start();
    cluster.script().replicas = vec![2, 3];
    cluster.script().space = Some([1_000_000, usable]);
    cluster
}

#[test]
fn the_next_command_of_a_plan_applies_it_and_is_not_offered_again() {
    for line in
        ["delete-records t-0 --delete-before 100", "retention t --set retention.ms=1h", "quota --producer-rate 1MiB/s"]
    {
        let cluster = Scripted::start();
        let plan = || cluster.run(&format!("{line} --json")).exits(3).summary();
        let applied = follow(&cluster, &plan()).exits(0).summary();
        assert_eq!(cluster.script().changes.len(), 1, "{line}");
        assert_eq!(applied.get("next_command"), Some(&Value::Null), "{line}");
        assert_eq!(plan().get("next_command"), Some(&Value::Null), "{line}");
    }
}

#[test]
fn a_refusal_comes_before_the_confirmation_and_has_the_account() {
    let cluster = Scripted::start();
    // There is no terminal, so asking for the confirmation would be a usage error.
    for (apply, exit) in [("", 3), (" --apply", 4), (" --apply --yes-to-all", 4)] {
        let line = format!("--read-only delete-records t-0 --delete-before 100 --json{apply}");
        let ran = cluster.run(&line).exits(exit);
        assert_eq!(ran.kind("summary").len(), 1);
        assert_outside(&ran.summary(), "read_only");
        assert_eq!(only_entry(&ran.summary())["records"], 100);
    }
    assert!(cluster.script().changes.is_empty());
}

#[test]
fn a_request_that_cannot_be_planned_has_a_step_outside() {
    let ran = Scripted::start().run("delete-records t-0 --delete-before 9000 --json");
    assert_outside(&ran.exits(4).summary(), "precondition");
}

#[test]
fn a_stale_plan_leads_to_a_new_one() {
    let cluster = Scripted::start();
    let line = "retention t --set retention.ms=1h --json";
    let hash = cluster.run(line).summary()["plan"].clone();
    cluster.script().retention = Some("7200000");
    let apply = format!("{line} --apply --yes {}", hash.as_str().unwrap());
    let refused = cluster.run(&apply).exits(4).summary();
    assert_eq!(refused["next_code"], "plan_stale");
    follow(&cluster, &refused).exits(0);
    assert_eq!(cluster.script().retention, Some("3600000"));
}

#[test]
fn replicas_offers_to_restore_a_temporary_change_once_the_emergency_is_over() {
    let cluster = healthy(500_000);
    assert_eq!(replicas(&cluster, 0).get("next_text"), Some(&Value::Null));
    cluster.run(LIMIT).exits(0);
    let summary = replicas(&cluster, 0);
    assert_eq!(summary["next_code"], "temporary_change");
    let command = "--config server.properties --state-dir kept --kafka-version 4.4.0 quota --restore";
    let words: Vec<_> = command.split(' ').collect();
    assert_eq!(summary["next_command"], json!(words));
    let text = cluster.run(REPLICAS).out;
    assert!(text.ends_with(&format!(" krescue {command}\n")), "{text}");
    follow(&cluster, &summary).exits(0);
    let audit = cluster.run("--state-dir kept audit --json").out;
    assert!(audit.contains("the quota is removed"), "{audit}");
    assert_eq!(cluster.script().changes.len(), 2);
    assert_eq!(replicas(&cluster, 0).get("next_text"), Some(&Value::Null));
}

#[test]
fn a_temporary_change_stays_while_it_may_be_needed() {
    let cluster = healthy(50_000);
    cluster.run(LIMIT).exits(0);
    assert_outside(&replicas(&cluster, 0), "temporary_change");
    cluster.script().space = None;
    assert_outside(&replicas(&cluster, 0), "temporary_change");
    cluster.script().space = Some([1_000_000, 500_000]);
    cluster.script().replicas = vec![1, 2, 3];
    assert_outside(&replicas(&cluster, 3), "broker_gone");

    let cluster = healthy(500_000);
    let shorten = "--state-dir kept retention t --set retention.ms=1h --apply --yes-to-all";
    cluster.run(shorten).exits(0);
    assert_outside(&replicas(&cluster, 0), "temporary_change");
}

#[test]
fn a_quota_is_not_lifted_while_producers_write() {
    let cluster = healthy(500_000);
    cluster.run(LIMIT).exits(0);
    cluster.script().first_since = Some(100);
    assert_outside(&replicas(&cluster, 0), "temporary_change");
}

#[test]
fn a_kept_change_stays_in_effect_and_is_no_unfinished_work() {
    let cluster = healthy(500_000);
    let run = |line: &str| cluster.run(&format!("--state-dir kept {line}"));
    let unfinished = || run("status --json").lines()[0]["in_force"].as_array().unwrap().len();
    cluster.run(LIMIT).exits(0);
    run("retention t --set retention.ms=1h --apply --yes-to-all").exits(0);
    run("retention other --keep --apply --yes-to-all").exits(0);
    run("quota --client-id other --keep --apply --yes-to-all").exits(0);
    for (command, before) in [("quota", 2), ("retention t", 1)] {
        run(&format!("{command} --keep --restore")).exits(2);
        run(&format!("--read-only {command} --keep --apply --yes-to-all")).exits(4);
        let plan = run(&format!("{command} --keep --json")).exits(3).summary();
        assert_eq!(unfinished(), before);
        follow(&cluster, &plan).exits(0);
        assert_eq!(unfinished(), before - 1);
        run(&format!("{command} --restore")).exits(4);
    }
    assert_eq!(cluster.script().changes.len(), 2);
    assert_eq!(replicas(&cluster, 0).get("next_text"), Some(&Value::Null));
    assert!(run("audit --json").out.contains("keep the quota"));
}

#[test]
fn a_sole_replica_is_not_sent_to_another_broker() {
    let cluster = Scripted::start();
    let mut script = cluster.script();
    (script.replicas, script.isr, script.leader) = (vec![1], vec![1], -1);
    drop(script);
    let summary = replicas(&cluster, 3);
    assert_outside(&summary, "broker_gone");
    let text = cluster.run(REPLICAS).out;
    assert!(text.contains(summary["next_text"].as_str().unwrap()), "{text}");
    assert!(!text.contains("last ISR"), "{text}");

    cluster.script().replicas = vec![1, 2];
    assert_outside(&replicas(&cluster, 3), "no_leader");
}

#[test]
fn a_lag_without_a_cause_leads_to_a_longer_sample() {
    let cluster = healthy(500_000);
    cluster.script().isr = vec![3];
    cluster.script().ends = [4500, 5000];
    let summary = replicas(&cluster, 3);
    assert_outside(&summary, "cause_unknown");
    let text = summary["next_text"].as_str().unwrap();
    assert!(text.ends_with(" --broker 2 --wait-in-sync 30s"), "{text}");
}
