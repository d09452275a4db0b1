//! The commands for a running cluster take a topic or a partition as a plain argument.

use super::groups::with_groups;
use super::leaders::{assign, leaderless, remote};
use super::next_step::follow;
use super::scripted::Scripted;

#[test]
fn replicas_and_groups_are_narrowed() {
    let cluster = with_groups(400);
    for (line, kind, rows) in [
        ("replicas t-0", "replica", 2),
        ("replicas t:0", "replica", 2),
        ("groups t", "commit", 2),
        ("groups t-0", "commit", 2),
        ("groups slow", "commit", 1),
    ] {
        assert_eq!(remote(&cluster, &format!("{line} --json")).kind(kind).len(), rows, "{line}");
    }
    remote(&cluster, "groups t-1").exits(1);
}

#[test]
fn a_topic_is_elected_unless_the_stopped_broker_is_better() {
    let cluster = leaderless([100, 300]);
    assign(&cluster, &[1]);
    cluster.run("elect t --apply --yes-to-all").exits(4);
    remote(&cluster, "elect nobody").exits(2);
    assert!(cluster.script().changes.is_empty());
    remote(&cluster, "elect t --apply --yes-to-all").exits(0);
    assert_eq!(cluster.script().leader, 3);
}

#[test]
fn a_narrowed_list_leads_to_the_reset_of_its_own_groups() {
    let cluster = with_groups(100);
    cluster.script().commits[1].1 = 150;
    remote(&cluster, "groups t-1 --group slow --reset --apply --yes-to-all").exits(1);
    assert!(cluster.script().changes.is_empty());
    let summary = remote(&cluster, "groups billing --json").exits(3).summary();
    follow(&cluster, &summary).exits(0);
    assert_eq!(cluster.script().commits, [("billing", 100), ("slow", 150)]);
}

#[test]
fn the_reset_after_the_list_of_a_topic_keeps_to_that_topic() {
    let cluster = with_groups(100);
    let summary = remote(&cluster, "groups t slow --json").exits(3).summary();
    let text = remote(&cluster, "groups t slow").out;
    assert!(text.contains(" groups t --group billing --reset\n"), "{text}");
    follow(&cluster, &summary).exits(0);
    assert_eq!(cluster.script().commits, [("billing", 100), ("slow", 50)]);
}

#[test]
fn the_retention_of_an_unknown_topic_says_how_to_list_the_topics() {
    let err = Scripted::start().run("retention typo").exits(1).err;
    assert!(err.contains("krescue segments"), "{err}");
}
