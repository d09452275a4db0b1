//! Snapshots of the text that the commands for a running cluster print.

use super::scripted::Scripted;

const SHORTEN: &str = "retention t --set retention.ms=1h";

/// Runs each command, checks its exit code, and compares the whole session with a snapshot.
#[track_caller]
fn assert_session(name: &str, cluster: &Scripted, commands: &[(&str, i32)]) {
    let outputs = commands.iter().map(|(command, exit)| {
        let ran = cluster.run(command).exits(*exit);
        format!("$ krescue {command}\n{}{}", ran.out, ran.err)
    });
    let session = cluster.redact(&outputs.collect::<Vec<_>>().join("\n"));
    insta::with_settings!({ snapshot_path => "../../snapshots", prepend_module_to_snapshot => false }, {
        insta::assert_snapshot!(name, session);
    });
}

#[test]
fn replicas() {
    let commands = [("replicas", 3), ("replicas --broker 2", 0), ("replicas --broker 99", 1)];
    assert_session("cli-replicas", &Scripted::start(), &commands);
}

#[test]
fn a_lagging_replica() {
    let cluster = Scripted::start();
    cluster.script().isr = vec![3];
    cluster.script().ends = [4500, 5000];
    assert_session("cli-replicas-lagging", &cluster, &[("replicas", 3)]);
}

#[test]
fn retention() {
    let apply = format!("{SHORTEN} --apply --yes-to-all");
    let commands = [(SHORTEN, 3), (&apply, 0), ("retention t --restore", 3)];
    assert_session("cli-retention", &Scripted::start(), &commands);
}

#[test]
fn delete_records() {
    let commands = [
        ("delete-records t-0 --delete-before 9000", 4),
        ("delete-records t-0 --delete-before 100 --apply", 2),
        ("delete-records t-0 --delete-before 100 --apply --yes-to-all --wait-freed 1s", 0),
        ("delete-records t --consumed", 3),
        ("delete-records t --delete-before-time 2026-01-01T00:00:00Z --apply --yes-to-all", 0),
    ];
    assert_session("cli-delete-records", &Scripted::start(), &commands);
}

#[test]
fn quota() {
    let commands = [("quota --producer-rate 10MiB/s", 3), ("quota --restore", 4)];
    assert_session("cli-quota", &Scripted::start(), &commands);
}

#[test]
fn cordon() {
    let commands = [("cordon /d2 --broker 2", 3), ("cordon /d2 --broker 2 --lift", 4)];
    assert_session("cli-cordon", &Scripted::start(), &commands);
}

#[test]
fn move_on_a_running_broker() {
    let commands = [("move t-0 --to /d3 --broker 2", 4), ("move t-0 --to /d2 --broker 2 --apply --yes-to-all", 0)];
    assert_session("cli-move-running", &Scripted::start(), &commands);
}
