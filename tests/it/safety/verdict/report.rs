//! What `preflight` prints, and in which order.

use std::fs;

use super::{crashed_broker, first_line, recovered_broker};

#[test]
fn the_verdict_comes_first_and_names_the_largest_loss() {
    let ran = crashed_broker().run(&["preflight"]).exits(3);
    let expected = "DO NOT START: Kafka would delete at least 208 records of payments-1 and orders-2.";
    assert!(first_line(&ran).starts_with(expected), "{}", ran.out);
}

#[test]
fn findings_are_ordered_worst_first() {
    let broker = crashed_broker();
    fs::create_dir(broker.path("data2/backup")).unwrap();
    let ran = broker.run(&["preflight", "--verbose"]).exits(3);
    let order = [
        "Startup failures (1)",
        "Data loss (2)",
        "  payments-1 ",
        "2 later segments",
        "  orders-2 ",
        "Warnings (1)",
        "  notifications-0 ",
        "scheduled for deletion",
        "The way back",
    ];
    let places = order.map(|text| ran.out.find(text).expect(&ran.out));
    assert!(places.is_sorted(), "{}", ran.out);
}

#[test]
fn harmless_notes_are_hidden_by_default() {
    let ran = crashed_broker().run(&["preflight"]).exits(3);
    for note in [".lock", "scheduled for deletion"] {
        assert!(!ran.out.contains(note), "{}", ran.out);
    }
}

#[test]
fn verbose_shows_42_deleted_files_as_one_line() {
    let ran = crashed_broker().run(&["preflight", "--verbose"]).exits(3);
    let mut lines: Vec<&str> = ran.out.lines().collect();
    lines.retain(|line| line.contains("scheduled for deletion"));
    assert_eq!(lines.len(), 1, "{}", ran.out);
    assert!(lines[0].starts_with("  42 files "), "{}", ran.out);
}

#[test]
fn json_keeps_a_line_for_every_finding_and_adds_the_verdict() {
    let ran = crashed_broker().run(&["preflight", "--json"]).exits(3);
    assert_eq!(ran.lines()[0]["kind"], "run");
    let mut leftovers = ran.kind("finding");
    leftovers.retain(|line| line["code"] == "leftover" && line["rule"] == "log");
    assert_eq!(leftovers.len(), 42);
    assert_eq!(ran.summary()["verdict"], "do_not_start");
}

#[test]
fn a_fully_checked_host_without_problems_is_safe_to_start() {
    let broker = recovered_broker();
    let ran = broker.run(&["preflight"]).exits(0);
    // This cluster has transactions, and only `verify` reads the flushed segments.
    let all_clear = "SAFE TO START: no problems in what Kafka reads at startup.";
    assert!(first_line(&ran).starts_with(&format!("{all_clear} Not checked: the aborted transactions of ")), "{ran:?}");
    assert_eq!(first_line(&broker.run(&["verify"]).exits(0)), all_clear);
    let ran = broker.run(&["preflight", "--json"]).exits(0);
    assert_eq!(ran.summary()["verdict"], "safe_to_start");
}

#[test]
fn unread_batches_are_not_safe_to_start() {
    let ran = crashed_broker().run(&["preflight", "--structure"]).exits(0);
    assert!(first_line(&ran).starts_with("START WITH CARE: "), "{ran:?}");
    assert!(ran.out.contains("Batches were not read"), "{}", ran.out);
}

#[test]
fn fix_prints_the_verdict_before_the_plan() {
    let broker = recovered_broker();
    fs::create_dir(broker.path("data2/lost+found")).unwrap();
    let ran = broker.run(&["preflight", "--fix"]).exits(3);
    let verdict = first_line(&ran);
    assert!(verdict.starts_with("DO NOT START: "), "{}", ran.out);
    assert!(verdict.contains("lost+found"), "{}", ran.out);
    assert!(ran.out.contains("--apply --yes"), "{}", ran.out);
}

#[test]
fn stop_prints_its_verdict_first() {
    let ran = crashed_broker().run(&["preflight", "--stop"]).exits(3);
    assert!(first_line(&ran).starts_with("DO NOT STOP"), "{}", ran.out);
}

#[test]
fn a_name_with_control_characters_stays_text() {
    let broker = recovered_broker();
    fs::create_dir(broker.path("data1/x\x1b[2J\nSAFE TO START")).unwrap();
    let ran = broker.run(&["preflight"]).exits(3);
    assert!(!ran.out.contains('\x1b'), "{ran:?}");
    assert!(!ran.out.contains("\nSAFE TO START"), "{ran:?}");
}
