//! In the dashboard, only a scan or an applied plan changes the host's verdict and the partitions' numbers.

use test_support::fake_broker::unreachable_cluster;
use test_support::host::Host;
use test_support::program::open_terminal;
use test_support::terminal::{Terminal, confirm};

use super::{crashed_broker, recover, recovered_broker};

const LOSS: &str = "DO NOT START  Kafka would delete at least 208 records of payments-1 and orders-2";
const PARTITIONS: [&str; 2] = ["payments-1 ", "notifications-0 "];

/// Opens the dashboard and waits for the end of the automatic check.
fn open(broker: &Host) -> Terminal {
    let home = broker.home();
    let path = |name: &str| home.join(name).display().to_string();
    let config = path("server.properties");
    let state = path("state/krescue");
    let client = unreachable_cluster(home);
    let arguments = [
        ["--config", &config],
        ["--command-config", &client],
        ["--state-dir", &state],
        ["--kafka-version", "4.4.0"],
        ["--now", "1796041076517"],
    ];
    let mut terminal = open_terminal(arguments.as_flattened(), home, (200, 50));
    terminal.wait_for("verdict", |screen| {
        let verdict: String = screen.lines().skip(1).take(3).collect();
        verdict.contains("START") && verdict.contains("Next") && !verdict.contains("Next: wait")
    });
    terminal
}

/// Opens a plan and closes it without applying it.
fn preview(terminal: &mut Terminal, command: &str) {
    terminal.type_keys(&format!(":{command}\r"));
    terminal.see_dialog();
    terminal.cancel_dialog();
}

/// Opens the Recovery pane and returns the screen.
fn recovery_pane(terminal: &mut Terminal) -> String {
    // The overview comes first, so that what follows is a new frame. Its footer is drawn last.
    terminal.type_keys("1");
    let is_overview = |screen: &str| screen.lines().last().is_some_and(|line| line.contains("Next pane"));
    terminal.wait_for("overview", is_overview);
    terminal.type_keys("2");
    terminal.wait_for("recovery pane", |screen| !is_overview(screen) && screen.contains("q Quit"))
}

/// Returns the verdict and the rows of the damaged partitions.
fn host(screen: &str) -> Vec<String> {
    let rows = PARTITIONS.map(|name| {
        let mut lines = screen.lines().skip(4).map(|line| line.trim_start_matches(['│', '┃', ' ', '›']));
        lines.find(|line| line.starts_with(name)).unwrap_or_else(|| panic!("{screen}"))
    });
    let verdict = screen.lines().nth(1).unwrap().trim();
    [verdict].into_iter().chain(rows).map(str::to_owned).collect()
}

fn assert_changes_nothing(broker: &Host, command: &str) {
    let mut terminal = open(broker);
    let before = host(&recovery_pane(&mut terminal));
    assert!(before[0].starts_with(LOSS), "{before:#?}");
    preview(&mut terminal, command);
    assert_eq!(host(&recovery_pane(&mut terminal)), before);
}

#[test]
fn a_plan_for_one_partition_changes_nothing() {
    assert_changes_nothing(&crashed_broker(), "recover orders-0");
}

#[test]
fn a_decision_that_is_not_applied_changes_nothing() {
    assert_changes_nothing(&crashed_broker(), "keep payments-1");
}

#[test]
fn a_truncation_preview_changes_nothing() {
    assert_changes_nothing(&crashed_broker(), "truncate orders-1 to-offset 100");
}

#[test]
fn a_cleanup_preview_changes_nothing() {
    assert_changes_nothing(&crashed_broker(), "cleanup stale-files");
}

#[test]
fn an_undo_preview_changes_nothing() {
    let broker = crashed_broker();
    let apply = ["recover", "--partition", "orders-1", "--apply", "--yes-to-all", "--json"];
    let summary = broker.run(&apply).summary();
    let hash = summary["plan"].as_str().unwrap();
    assert_changes_nothing(&broker, &format!("undo {}", &hash[..8]));
}

#[test]
fn verifying_one_partition_changes_nothing() {
    let broker = crashed_broker();
    let mut terminal = open(&broker);
    let before = host(&recovery_pane(&mut terminal));
    terminal.type_keys(":verify orders-0\r");
    terminal.see("Verified 1 partition");
    assert_eq!(host(&recovery_pane(&mut terminal)), before);
}

#[test]
#[ignore = "slow"]
fn an_applied_cleanup_keeps_the_verdict() {
    let broker = crashed_broker();
    let mut terminal = open(&broker);
    terminal.type_keys(":cleanup stale-files\r");
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see("Freed ");
    terminal.type_keys("7");
    let screen = terminal.wait_for("second check", |screen| screen.matches("Checked 19 partitions").count() == 2);
    assert!(screen.contains(LOSS), "{screen}");
}

#[test]
#[ignore = "slow"]
fn a_scan_keeps_what_the_preflight_rules_found() {
    let broker = recovered_broker();
    // Only a preflight rule reads this file.
    let quorum = broker.path("data1/__cluster_metadata-0/quorum-state");
    std::fs::write(quorum, "{").unwrap();
    let verdict = "DO NOT START  Kafka would fail to start";
    let mut terminal = open(&broker);
    terminal.see(verdict);
    terminal.type_keys(":scan\r");
    terminal.type_keys("7");
    let screen = terminal.see("is ready.");
    assert!(screen.contains(verdict), "{screen}");
}

#[test]
fn a_batch_that_was_left_is_the_verdict_before_and_after_a_scan() {
    let broker = crashed_broker();
    recover(&broker, &["--decide", "payments-1=leave"]);
    let verdict = "START WITH CARE  payments-1 is damaged at offsets 333 to 334";
    let mut terminal = open(&broker);
    terminal.see(verdict);
    terminal.type_keys(":scan\r");
    terminal.type_keys("7");
    terminal.see("is ready.");
    let screen = recovery_pane(&mut terminal);
    assert!(screen.contains(verdict), "{screen}");
    let mut below_verdict = screen.lines().skip(4);
    assert!(below_verdict.any(|line| line.contains("333 to 334")), "{screen}");
}
