//! Commits beyond a cut, and their reset.

use serde_json::{Value, json};

use super::leaders::{control, leaderless, remote};
use super::next_step::follow;
use super::scripted::Scripted;

const RESET: &str = "groups --reset --apply --yes-to-all";

/// Returns a cluster whose log ends at `end`, with a group at 250 and one at 50.
pub(crate) fn with_groups(end: i64) -> Scripted {
    let cluster = leaderless([end; 2]);
    let mut script = cluster.script();
    (script.leader, script.replicas, script.isr) = (2, vec![2, 3], vec![2, 3]);
    script.commits = vec![("billing", 250), ("slow", 50)];
    drop(script);
    cluster
}

/// Like [`with_groups`], with commits in an epoch that ends at offset 100. The last epoch begins at `last_start`.
fn with_old_epoch(end: i64, last_start: i64) -> Scripted {
    let cluster = with_groups(end);
    cluster.script().commit_epoch = 0;
    cluster.script().epoch_end = Some(100);
    control(&cluster, |controller| controller.epochs[0].push((1, last_start)));
    cluster
}

fn cuts(cluster: &Scripted) -> Value {
    let commits = remote(cluster, "groups --json").kind("commit").into_iter();
    commits.map(|commit| json!([commit["state"], commit["cut_offset"], commit["cut_source"]])).collect()
}

#[test]
fn replicas_leads_to_the_reset_of_a_commit_after_the_log_end() {
    let cluster = with_groups(100);
    insta::assert_snapshot!(cluster.redact(&remote(&cluster, "groups").exits(3).out));
    let summary = remote(&cluster, "replicas --json").exits(0).summary();
    follow(&cluster, &summary).exits(0);
    assert_eq!(cluster.script().commits, [("billing", 100), ("slow", 50)]);
    assert_eq!(cluster.script().commit_epoch, -1);
    remote(&cluster, "groups").exits(0);
}

#[test]
fn an_epoch_alone_moves_no_group() {
    let cluster = with_old_epoch(400, 100);
    let expected = json!([["unknown", null, null], ["ok", null, null]]);
    assert_eq!(cuts(&cluster), expected);
    remote(&cluster, RESET).exits(3);
    assert!(remote(&cluster, "replicas --json").summary()["next_code"].is_null());
    assert!(cluster.script().changes.is_empty());
}

#[test]
fn an_epoch_locates_a_proved_cut_unless_another_place_fits_too() {
    let unknown = json!(["unknown", null, null]);
    assert_eq!(cuts(&with_old_epoch(200, 150))[0], unknown);
    let cluster = with_old_epoch(200, 100);
    assert_eq!(cuts(&cluster)[0], json!(["beyond_cut", 100, "leader_epoch"]));
    remote(&cluster, RESET).exits(0);
    assert_eq!(cluster.script().commits[0], ("billing", 100));
    assert_eq!(cluster.script().commit_epoch, 0);
    // The client repeats the epoch of the reset, and the log is cut again.
    cluster.script().commits[0].1 = 1100;
    cluster.script().ends = [1000; 2];
    assert_eq!(cuts(&cluster)[0], unknown);
}

#[test]
fn an_old_epoch_does_not_lower_the_cut_of_a_plan() {
    let cluster = leaderless([50, 100]);
    cluster.script().commits = vec![("billing", 250)];
    cluster.script().commit_epoch = 0;
    cluster.script().epoch_end = Some(10);
    remote(&cluster, "elect --apply --yes-to-all").exits(0);
    assert_eq!(cuts(&cluster), json!([["beyond_cut", 100, "plan"]]));
}

#[test]
fn groups_are_unknown_if_acls_may_hide_a_topic() {
    let cluster = with_groups(400);
    cluster.script().commits.clear();
    remote(&cluster, "groups").exits(0);
    cluster.script().may_describe_topics = false;
    for line in ["groups --json", "groups --group billing --json"] {
        assert_eq!(remote(&cluster, line).exits(3).codes(), ["cluster_not_asked"]);
    }
    remote(&cluster, RESET).exits(3);
}

#[test]
fn the_plan_of_an_election_shows_the_cut_in_a_log_that_has_grown_but_only_once() {
    let cluster = leaderless([50, 100]);
    cluster.script().commits = vec![("billing", 250)];
    remote(&cluster, "elect --apply --yes-to-all").exits(0);
    cluster.script().ends = [400; 2];
    // Without a new epoch at the cut, the old leader has come back with its records.
    assert_eq!(cuts(&cluster), json!([["ok", null, null]]));
    control(&cluster, |controller| controller.epochs[1].push((1, 100)));
    assert_eq!(cuts(&cluster), json!([["beyond_cut", 100, "plan"]]));
    remote(&cluster, RESET).exits(0);
    assert_eq!(cluster.script().commits, [("billing", 100)]);
    cluster.script().commits = vec![("billing", 250)];
    assert_eq!(cuts(&cluster), json!([["ok", null, null]]));
}

#[test]
fn a_commit_that_an_election_could_not_read_is_unknown_once_the_log_has_grown() {
    let cluster = leaderless([50, 100]);
    cluster.script().commits = vec![("billing", 250)];
    cluster.script().group_kind = ("share", "Empty");
    remote(&cluster, "elect --apply --yes-to-all").exits(0);
    cluster.script().group_kind = ("consumer", "Empty");
    cluster.script().commits = vec![("shipping", 250)];
    cluster.script().ends = [400; 2];
    control(&cluster, |controller| controller.epochs[1].push((1, 100)));
    assert_eq!(cuts(&cluster), json!([["unknown", null, null]]));
}

#[test]
fn a_group_with_members_or_with_a_newer_commit_is_not_reset() {
    let cluster = with_groups(100);
    let plan = remote(&cluster, "groups --reset --json").exits(3).summary();
    cluster.script().group_kind = ("consumer", "Stable");
    remote(&cluster, RESET).exits(4);
    cluster.script().group_kind = ("consumer", "Empty");
    cluster.script().commits[0].1 = 260;
    let by_hash = format!("groups --reset --apply --yes {}", plan["plan"].as_str().unwrap());
    remote(&cluster, &by_hash).exits(4);
    assert!(cluster.script().changes.is_empty());
}

#[test]
fn a_share_group_makes_the_affected_groups_unknown() {
    let cluster = with_groups(400);
    cluster.script().group_kind = ("share", "Empty");
    let listed = remote(&cluster, "groups --json").exits(0);
    assert_eq!(listed.finding("cluster_not_asked")["severity"], "routine");
    let plan = remote(&cluster, "delete-records t-0 --to-offset 10 --json").summary();
    assert_eq!(plan["loss_account"]["entries"][0]["groups_complete"], false);
}

#[test]
fn a_group_without_commits_is_an_error() {
    remote(&with_groups(400), "groups --group biling").exits(1);
}
