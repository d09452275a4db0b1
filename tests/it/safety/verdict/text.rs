//! Snapshots of the text of `status`, `preflight`, `scan` and `verify`.

use test_support::host::Host;

use super::{crashed_broker, recovered_broker};

const HOME: &str = "/kafka";

/// Runs a command and compares its text with a snapshot, without what depends on this machine.
fn assert_text(name: &str, broker: &Host, arguments: &[&str], exit: i32) {
    let home = broker.home().display().to_string();
    let out = broker.run(arguments).exits(exit).out;
    let extra_width = " ".repeat(home.len() - HOME.len());
    let lines: Vec<String> = out
        .lines()
        .map(|line| match line.split_once(" harmless note") {
            // Some notes are about the limits of the host.
            Some((_, rest)) => format!("N harmless note{rest}"),
            None if line.starts_with("LOG DIR") => line.replacen(&extra_width, "", 1),
            None => line.replace(&home, HOME),
        })
        .collect();
    insta::with_settings!({ snapshot_path => "../../../snapshots", prepend_module_to_snapshot => false }, {
        insta::assert_snapshot!(name, lines.join("\n"));
    });
}

#[test]
#[ignore = "slow"]
fn a_crashed_broker() {
    let broker = crashed_broker();
    assert_text("cli-status", &broker, &["status"], 0);
    assert_text("cli-preflight", &broker, &["preflight"], 3);
    assert_text("cli-scan", &broker, &["scan"], 3);
    assert_text("cli-verify", &broker, &["verify"], 3);
    broker.run(&["recover"]).exits(3);
    assert_text("cli-status-undecided", &broker, &["status"], 3);
}

#[test]
fn a_recovered_broker() {
    let broker = recovered_broker();
    assert_text("cli-scan-recovered", &broker, &["scan"], 0);
    assert_text("cli-verify-recovered", &broker, &["verify"], 0);
}
