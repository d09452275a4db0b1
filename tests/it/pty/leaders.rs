//! The election and the reset of groups in the dashboard, against mock brokers.

use test_support::program::open_terminal;
use test_support::terminal::{Terminal, confirm};

use crate::live::groups::with_groups;
use crate::live::leaders::{assign, leaderless, with_open_transaction};
use crate::live::scripted::Scripted;

fn open(cluster: &Scripted) -> Terminal {
    assign(cluster, &[1]);
    let config = cluster.tree.path("server.properties");
    let words = ["--config", config.to_str().unwrap(), "--kafka-version", "4.4.0"];
    open_terminal(&words, &cluster.tree.path("."), (80, 24))
}

fn elect(terminal: &mut Terminal, cluster: &Scripted) {
    let screen = terminal.see("w Enable changes");
    assert!(screen.contains("Elect the best running replica of t-0"));
    assert!(cluster.script().changes.is_empty());
    confirm(terminal);
    terminal.see("Applied: ");
    let script = cluster.script();
    assert_eq!((script.leader, &script.replicas[..]), (3, &[1, 2, 3][..]));
}

#[test]
fn the_next_step_of_a_worse_leader_is_the_election() {
    let cluster = leaderless([100, 5000]);
    let mut terminal = open(&cluster);
    terminal.see("Next: press R to elect");
    terminal.open_step();
    elect(&mut terminal, &cluster);
}

#[test]
fn the_replicas_pane_elects_the_selected_partition() {
    let cluster = leaderless([100, 300]);
    let mut terminal = open(&cluster);
    terminal.see("Next: ");
    terminal.type_keys("5");
    terminal.see("no leader");
    terminal.type_keys("\rx");
    terminal.see("Elect the best replica of t-0");
    terminal.type_keys("E");
    elect(&mut terminal, &cluster);
}

#[test]
fn a_quota_is_kept_without_another_change() {
    let cluster = Scripted::start();
    let mut terminal = open(&cluster);
    terminal.see("Next: ");
    terminal.type_keys(":quota 1MiB\r");
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see("enforce the quota");
    terminal.type_keys(":quota --keep --apply\r");
    terminal.see("Keep the quota");
    confirm(&mut terminal);
    terminal.see("change is kept");
    assert_eq!(cluster.script().changes.len(), 1);
}

#[test]
fn only_the_named_group_is_reset() {
    let cluster = with_groups(100);
    cluster.script().commits.push(("audit", 300));
    let mut terminal = open(&cluster);
    terminal.see("Next: ");
    terminal.type_keys(":groups --group billing --reset --apply\r");
    terminal.see("w Enable changes");
    assert!(cluster.script().changes.is_empty());
    confirm(&mut terminal);
    terminal.see("Applied: ");
    let expected = [("billing", 100), ("slow", 50), ("audit", 300)];
    assert_eq!(cluster.script().commits, expected);
}

#[test]
fn a_broker_whose_partition_has_no_leader_is_not_catching_up() {
    let cluster = leaderless([100, 300]);
    let mut terminal = open(&cluster);
    terminal.see("Next: ");
    terminal.type_keys("5");
    let screen = terminal.see("needs leader");
    assert!(!screen.contains("catching up"), "{screen}");
}

#[test]
fn a_refusal_names_the_broker_to_elect_and_the_plan_names_the_open_transaction() {
    let cluster = with_open_transaction([100, 300]);
    let mut terminal = open(&cluster);
    terminal.see("Next: ");
    terminal.type_keys(":elect t-0 --broker 2\r");
    terminal.see("ranks");
    terminal.type_keys(":elect t-0 --broker 3\r");
    terminal.see("A transaction may hang in t-0");
    confirm(&mut terminal);
    terminal.see("check :transactions");
    assert_eq!(cluster.script().leader, 3);
}
