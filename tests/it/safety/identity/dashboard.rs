//! The dashboard passes the same checks as the commands.

use test_support::program::open_terminal;
use test_support::terminal::Terminal;

use super::{OTHER_ID, OUR_ID};
use crate::live::scripted::Scripted;

/// Opens the replicas pane on the host of `cluster` and records the session.
fn replicas_pane(cluster: &Scripted) -> Terminal {
    let path = |name| cluster.tree.path(name).display().to_string();
    let config = path("server.properties");
    let recording = path("recording");
    let address = cluster.address();
    let words = ["--config", &config, "--bootstrap", &address, "--record", &recording];
    let mut terminal = open_terminal(&words, &cluster.tree.path("."), (200, 40));
    terminal.see("t-0");
    terminal.type_keys("5");
    terminal
}

#[test]
fn the_dashboard_does_not_read_another_cluster() {
    let cluster = Scripted::start();
    cluster.script().cluster_id = OTHER_ID;
    let mut terminal = replicas_pane(&cluster);
    terminal.wait_for("both ids", |screen| screen.contains(OTHER_ID) && screen.contains(OUR_ID));
    terminal.quit_with("q");
    assert_eq!(cluster.script().reads, 0);
}

#[test]
fn the_dashboard_and_its_recording_report_hidden_topics() {
    let cluster = Scripted::start();
    cluster.script().may_describe_topics = false;
    let mut terminal = replicas_pane(&cluster);
    let screen = terminal.see("UNKNOWN: ACLs hide at least 1 partition (t)");
    assert!(!screen.contains("all in sync"), "{screen}");
    terminal.quit_with("q");
    let out = cluster.run("replay recording").out;
    assert!(out.contains("ACLs hide at least 1 partition (t)"), "{out}");
    assert!(!out.contains("all in sync"), "{out}");
}
