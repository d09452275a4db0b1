//! A skipped test is visible, and fails with `CI=true`.

use std::process::{Command, Output};

use test_support::skip::skip;

#[test]
#[ignore = "started by the other tests of this module"]
fn child_that_skips() {
    skip("a second moon");
}

fn run_child(ci: &str) -> Output {
    Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "harness::skips::child_that_skips", "--ignored"])
        .env("CI", ci)
        .output()
        .unwrap()
}

#[test]
fn a_skip_is_printed_although_output_is_captured() {
    let output = run_child("false");
    assert!(output.status.success(), "{output:?}");
    assert_eq!(
        String::from_utf8_lossy(&output.stderr),
        "SKIPPED harness::skips::child_that_skips: needs a second moon\n"
    );
}

#[test]
fn a_skip_fails_in_ci() {
    let output = run_child("true");
    assert!(!output.status.success(), "{output:?}");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("needs a second moon"), "{text}");
}
