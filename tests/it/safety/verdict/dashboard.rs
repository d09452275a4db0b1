//! In the dashboard, only a scan or an applied plan changes the host's verdict and the partitions' numbers.

use super::Crashed;
use crate::support::terminal::{Terminal, confirm};

/// Part of the last line of a plan's dialog.
const DIALOG: &str = "a carry out";

fn open(broker: &Crashed) -> Terminal {
    let home = broker.0.path();
    let path = |name: &str| home.join(name).display().to_string();
    let (config, state) = (path("server.properties"), path("state/krescue"));
    let arguments = [
        ["--config", &config],
        ["--state-dir", &state],
        ["--kafka-version", "4.4.0"],
        ["--now", "1796041076517"],
    ];
    let mut terminal = Terminal::krescue(arguments.as_flattened(), home, (200, 50));
    terminal.see("payments-1");
    terminal
}

/// Opens a plan, closes it without applying it, and returns the recovery pane.
fn preview(terminal: &mut Terminal, command: &str) -> String {
    terminal.type_keys(&format!(":{command}\r"));
    terminal.see(DIALOG);
    terminal.type_keys("\x1b");
    terminal.wait_for("closed dialog", |screen| !screen.contains(DIALOG));
    terminal.type_keys("2");
    terminal.wait_for("recovery pane", |screen| {
        // The last line is drawn last, and only this pane names the selected partition there.
        screen
            .lines()
            .last()
            .is_some_and(|line| line.contains(" › "))
    })
}

/// Returns the verdict and the rows of some partitions. The measured read rate is left out, because it varies.
fn host(screen: &str) -> Vec<String> {
    let verdict = screen.lines().nth(1).unwrap();
    let rows = ["payments-1 ", "orders-1 ", "notifications-0 "].map(|name| {
        let mut lines = screen.lines().skip(3);
        let row = lines.find(|line| line.trim_start_matches([' ', '›']).starts_with(name));
        row.unwrap_or_else(|| panic!("{screen}"))
            .replace('›', " ")
            .trim()
            .to_owned()
    });
    let verdict = verdict
        .split(" (~")
        .next()
        .unwrap()
        .split("; it reads")
        .next();
    [verdict.unwrap().to_owned()]
        .into_iter()
        .chain(rows)
        .collect()
}

fn assert_changes_nothing(broker: &Crashed, command: &str) {
    let mut terminal = open(broker);
    let before = host(&preview(&mut terminal, "recover"));
    assert!(before[0].contains("DO NOT START"), "{before:#?}");
    assert_eq!(host(&preview(&mut terminal, command)), before);
}

#[test]
fn a_plan_for_one_partition_changes_nothing() {
    assert_changes_nothing(&Crashed::new(), "recover orders-0");
}

#[test]
fn a_decision_that_is_not_applied_changes_nothing() {
    assert_changes_nothing(&Crashed::new(), "keep payments-1");
}

#[test]
fn a_truncation_preview_changes_nothing() {
    assert_changes_nothing(&Crashed::new(), "truncate orders-1 to-offset 100");
}

#[test]
fn a_cleanup_preview_changes_nothing() {
    assert_changes_nothing(&Crashed::new(), "cleanup leftovers");
}

#[test]
fn an_undo_preview_changes_nothing() {
    let broker = Crashed::new();
    let apply = [
        "recover",
        "--partition",
        "orders-1",
        "--apply",
        "--yes-to-all",
        "--json",
    ];
    let summary = broker.run(&apply).summary();
    let hash = summary["plan"].as_str().unwrap();
    assert_changes_nothing(&broker, &format!("undo {}", &hash[..8]));
}

#[test]
fn verifying_one_partition_changes_nothing() {
    let broker = Crashed::new();
    let mut terminal = open(&broker);
    let before = host(&preview(&mut terminal, "recover"));
    terminal.type_keys(":verify orders-0\r");
    terminal.see("verified 1 log");
    terminal.wait_for("unchanged rows", |screen| host(screen) == before);
}

#[test]
fn an_applied_cleanup_keeps_the_verdict() {
    let broker = Crashed::new();
    let mut terminal = open(&broker);
    let before = host(&preview(&mut terminal, "recover"));
    terminal.type_keys(":cleanup leftovers\r");
    terminal.see(DIALOG);
    confirm(&mut terminal);
    let screen = terminal.see("done: ");
    assert!(
        screen.lines().nth(1).unwrap().starts_with(&before[0]),
        "{screen}"
    );
}

#[test]
fn a_plan_for_one_partition_is_no_scan_of_the_host() {
    let broker = Crashed::new();
    let screen = preview(&mut open(&broker), "recover orders-0");
    assert!(
        host(&screen)[0].contains("batches were not read"),
        "{screen}"
    );
}

#[test]
fn a_scan_keeps_what_the_preflight_rules_found() {
    let broker = Crashed::recovered();
    // Only a preflight rule reads this file.
    let quorum = broker
        .0
        .path()
        .join("data1/__cluster_metadata-0/quorum-state");
    std::fs::write(quorum, "{").unwrap();
    let mut terminal = open(&broker);
    terminal.see("will fail");
    let screen = preview(&mut terminal, "recover");
    assert!(host(&screen)[0].contains("will fail"), "{screen}");
}

#[test]
fn a_batch_that_was_left_is_the_verdict_before_and_after_a_scan() {
    let broker = Crashed::new();
    broker.apply(&["--decide", "payments-1=leave"]);
    let verdict = "START WITH CARE: payments-1 is damaged at offsets 333 to 334";
    let mut terminal = open(&broker);
    terminal.see(verdict);
    let after = host(&preview(&mut terminal, "recover"));
    assert!(after[0].contains(verdict), "{after:#?}");
    assert!(after[1].contains("offsets 333 to 334"), "{after:#?}");
}
