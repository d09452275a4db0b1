//! Changes to a running cluster whose brokers answer late, refuse, or leave the result unclear.

use std::sync::mpsc::channel;

use krescue::testing::engine::AdminStore;
use test_support::program::run;

use super::scripted::{NOT_LEADER, Scripted, TIMED_OUT};

const SHORTEN: &str = "retention t --set retention.ms=1h --apply --yes-to-all";
const DELETE: &str = "delete-records t-0 --delete-before 100 --apply --yes-to-all";
const UNKNOWN_SERVER_ERROR: i16 = -1;
const NOT_CONTROLLER: i16 = 41;
const POLICY_VIOLATION: i16 = 44;

/// Returns a cluster that answers changes with these error codes, and accepts them afterwards.
fn answering(codes: &'static [i16]) -> Scripted {
    let cluster = Scripted::start();
    let mut codes = codes.iter().copied();
    cluster.script().on_change = Box::new(move || codes.next().unwrap_or(0));
    cluster
}

#[test]
fn the_hash_of_another_command_changes_nothing() {
    let cluster = Scripted::start();
    let lines = [
        "delete-records t-0 --delete-before 100",
        "delete-records t-0 --free 1KiB",
        "retention t --set retention.ms=1h",
        "move t-0 --to /d2 --broker 2",
    ];
    let others = [
        "delete-records t-1 --delete-before 100",
        "delete-records t-0 --free 2KiB",
        "retention other",
        "retention t --restore",
        "retention t --set retention.ms=2h",
        "move t-0 --cancel --broker 2",
        "quota --none",
    ];
    let planned = lines.map(|line| {
        let summary = cluster.run(&format!("{line} --json")).exits(3).summary();
        (line, summary["plan"].as_str().unwrap().to_owned())
    });
    let apply = |line: &str, hash: &str| cluster.run(&format!("{line} --apply --yes {hash}"));
    for (line, hash) in &planned {
        for other in lines.iter().chain(&others).filter(|other| *other != line) {
            let err = apply(other, hash).exits(2).err;
            assert!(err.contains(&hash[..8]), "{other}: {err}");
        }
    }
    assert!(cluster.script().changes.is_empty());
    for (line, hash) in &planned {
        apply(line, hash).exits(0);
    }
}

/// Returns the arguments of the apply command that `out` offers, if it offers one.
fn offered_apply(out: &str) -> Option<Vec<&str>> {
    let line = out.lines().find(|line| line.contains("--apply --yes "))?;
    Some(line.split_whitespace().skip(1).collect())
}

#[test]
fn the_offered_apply_command_works_as_printed() {
    let cluster = Scripted::start();
    let plan = cluster.run("--state-dir kept delete-records t-0 --delete-before 100");
    run(&cluster.tree.path("."), &offered_apply(&plan.out).unwrap()).exits(0);
    assert_eq!(cluster.script().changes, [3]);
}

#[test]
fn no_apply_command_is_offered_that_would_be_refused() {
    let cluster = Scripted::start();
    let plan = cluster.run("--read-only delete-records t-0 --delete-before 100");
    assert_eq!(offered_apply(&plan.exits(3).out), None);

    std::fs::remove_file(cluster.tree.path("d1/meta.properties")).unwrap();
    let address = cluster.address();
    let plan = cluster.run(&format!("--bootstrap {address} delete-records t-0 --delete-before 100"));
    assert_eq!(offered_apply(&plan.exits(3).out), None);
}

#[test]
fn the_old_value_and_the_audit_are_on_disk_before_the_change_is_sent() {
    let cluster = Scripted::start();
    let state = cluster.tree.path("kept");
    let (sender, receiver) = channel();
    cluster.script().on_change = Box::new(move || {
        let audit = std::fs::read_to_string(state.join("audit.jsonl")).unwrap_or_default();
        let kept = AdminStore::new(&state).active_changes();
        sender.send((kept.len(), audit.contains("begun"))).unwrap();
        0
    });
    cluster.run(&format!("--state-dir kept {SHORTEN}")).exits(0);
    assert_eq!(receiver.try_recv(), Ok((1, true)));
}

#[test]
fn no_change_is_sent_if_the_old_value_cannot_be_saved() {
    let cluster = Scripted::start();
    cluster.run("--state-dir kept retention t --set retention.ms=1h").exits(3);
    cluster.tree.write("kept/live/in-force", "no dir");
    cluster.run(&format!("--state-dir kept {SHORTEN}")).exits(1);
    assert!(cluster.script().changes.is_empty());
}

#[test]
fn the_old_value_is_dropped_after_a_definite_refusal_only() {
    let cluster = answering(&[POLICY_VIOLATION, UNKNOWN_SERVER_ERROR]);
    cluster.run(SHORTEN).exits(1);
    cluster.run("retention t --restore").exits(4);
    let err = cluster.run(SHORTEN).exits(1).err;
    assert!(err.contains("The previous value is saved"), "{err}");
    cluster.run("retention t --restore").exits(3);
}

#[test]
fn a_change_is_retried_while_the_controller_moves() {
    let cluster = answering(&[NOT_CONTROLLER, TIMED_OUT]);
    cluster.run(SHORTEN).exits(0);
    assert_eq!(cluster.script().changes.len(), 3);
}

#[test]
fn a_retention_plan_prints_a_command_that_previews_it() {
    let cluster = Scripted::start();
    let plan = cluster.run("retention t --set retention.ms=1h file.delete.delay.ms=0");
    let line = "segments t-0 --what-if retention.ms=3600000";
    assert!(plan.out.contains(&format!(" {line}\n")), "{plan:?}");
    let verdicts = cluster.run(&format!("{line} --json"));
    assert_eq!(verdicts.kind("segment").len(), 4, "{verdicts:?}");
}

#[test]
fn an_empty_topic_or_a_broker_config_is_a_usage_error() {
    let cluster = Scripted::start();
    for (topic, key) in [("", "retention.ms"), ("t", "log.retention.ms")] {
        cluster.run(&format!("retention {topic} --set {key}=1h")).exits(2);
    }
}

#[test]
fn records_are_deleted_at_the_new_leader() {
    let cluster = answering(&[NOT_LEADER]);
    cluster.run(DELETE).exits(0);
    assert_eq!(cluster.script().changes, [3, 2]);
}

#[test]
#[ignore = "slow"]
fn late_followers_do_not_make_a_deletion_a_failure() {
    let cluster = answering(&[TIMED_OUT; 100]);
    cluster.tree.write("client", "request.timeout.ms=2000\n");
    let ran = cluster.run(&format!("--command-config client {DELETE}"));
    let out = ran.exits(3).out;
    assert!(out.contains("offset 100 on its leader"), "{out}");
    assert!(out.contains("followers have not confirmed"), "{out}");
}

#[test]
fn a_move_reports_its_progress() {
    let cluster = Scripted::start();
    cluster.script().moving = vec![4000, 3000];
    let ran = cluster.run("move t-0 --to /d2 --broker 2 --apply --yes-to-all --json");
    let progress = ran.exits(0).kind("progress");
    assert_eq!(progress[0]["text"], "4,000 records left");
    assert_eq!(progress[1]["moving_left"], 3000);
    assert!(progress[1]["moved_in_s"].as_u64() >= Some(3), "{progress:?}");
}

/// Returns a cluster with a shortened retention whose saved values are damaged, and the name of that file.
fn with_damaged_saved_values() -> (Scripted, String) {
    let cluster = Scripted::start();
    cluster.run(&format!("--state-dir kept {SHORTEN}")).exits(0);
    let hash = AdminStore::new(&cluster.tree.path("kept")).active_changes().remove(0).hash;
    let file = format!("{hash}.json");
    cluster.tree.write(&format!("kept/live/in-force/{file}"), "{");
    (cluster, file)
}

#[test]
fn retention_reports_saved_values_that_cannot_be_read() {
    let (cluster, file) = with_damaged_saved_values();
    let ran = cluster.run("--state-dir kept retention t --json").exits(3);
    assert!(ran.finding("state_unreadable")["text"].to_string().contains(&file));
}

#[test]
fn a_restore_names_saved_values_that_cannot_be_read() {
    let (cluster, file) = with_damaged_saved_values();
    let ran = cluster.run("--state-dir kept retention t --restore").exits(4);
    assert!(ran.err.contains(&file), "{}", ran.err);
}

#[test]
fn a_restore_of_an_inherited_retention_is_a_loss_only_if_a_broker_may_keep_less() {
    for (hours, class) in [
        ([Some("168"); 2], "A"),
        ([Some("-1"); 2], "A"),
        ([Some("1"); 2], "A"),
        ([Some("168"), Some("0")], "B"),
        ([Some("168"), None], "B"),
    ] {
        let cluster = Scripted::start();
        cluster.script().retention_hours = hours;
        cluster.run(SHORTEN).exits(0);
        let plan = cluster.run("retention t --restore --json").exits(3);
        assert_eq!(plan.summary()["class"], class, "{hours:?}: {}", plan.out);
        assert_eq!(plan.out.contains("the topic inherits retention.ms="), hours[1].is_some(), "{}", plan.out);
    }
}

#[test]
fn a_change_that_was_reverted_or_replaced_is_not_kept() {
    const LIMIT: &str = "quota --producer-rate 1MiB/s --apply --yes-to-all";
    for (change, keep) in [(SHORTEN, "retention t --keep"), (LIMIT, "quota --keep")] {
        for (retention, quota) in [(None, None), (Some("7200000"), Some(5000_f64.to_be_bytes()))] {
            let cluster = Scripted::start();
            cluster.run(change).exits(0);
            let summary = cluster.run(&format!("{keep} --json")).exits(3).summary();
            let mut script = cluster.script();
            (script.retention, script.quota) = (retention, quota);
            drop(script);
            for confirmation in ["--yes-to-all".to_owned(), format!("--yes {}", summary["plan"].as_str().unwrap())] {
                let err = cluster.run(&format!("{keep} --apply {confirmation}")).exits(4).err;
                assert!(err.contains("has reverted or replaced") && err.contains("--restore"), "{err}");
            }
            assert_eq!(cluster.run("status --json").lines()[0]["in_force"].as_array().unwrap().len(), 1);
        }
    }
}
