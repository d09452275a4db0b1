//! Work that takes over two seconds shows its progress on standard error.

use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::process::Stdio;

use test_support::fixture::Tree;
use test_support::lock::hold_lock_as_broker;
use test_support::program::{program, run};

/// The rate applies while a broker is running.
const SLOW_SCAN: [&str; 4] = ["--log-dirs=d1", "--kafka-version=4.4.0", "verify", "--rate=128KiB"];

#[test]
fn a_phase_without_counters_shows_that_it_is_working() {
    let tree = Tree::t4();
    let silent_broker = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent_broker.local_addr().unwrap().to_string();
    let mut command = program(&tree.path("."));
    command.args(["--log-dirs=d1", "--bootstrap", &address, "replicas"]);
    let mut child = command.stderr(Stdio::piped()).spawn().unwrap();
    let first = BufReader::new(child.stderr.take().unwrap()).lines().next();
    child.kill().unwrap();
    child.wait().unwrap();
    let first = first.unwrap().unwrap();
    assert!(first.starts_with("Working for "), "{first}");
}

#[test]
#[ignore = "slow"]
fn a_script_gets_progress_from_a_scan_of_a_few_seconds() {
    let tree = Tree::t4();
    let _broker = hold_lock_as_broker(&tree.path("d1"));
    let ran = run(&tree.path("."), &[&SLOW_SCAN[..], &["--json"]].concat());
    let length = |base| std::fs::metadata(tree.t0(base, "log")).unwrap().len();
    let total: u64 = [0, 1000, 2000, 3000].map(length).iter().sum();
    let mut lines = ran.kind("progress");
    lines.retain(|line| line["phase"] == "scanning");
    assert!(!lines.is_empty(), "{ran:?}");
    assert!(lines.iter().all(|line| line["bytes_total"] == total), "{lines:?}");
    assert!(lines.is_sorted_by_key(|line| line["bytes_done"].as_u64()));
}

#[test]
#[ignore = "slow"]
fn the_result_replaces_the_bar_on_a_narrow_terminal() {
    let tree = Tree::t4();
    let _broker = hold_lock_as_broker(&tree.path("d1"));
    let dirs = format!("--log-dirs={}", tree.path("d1").display());
    let words = [&[dirs.as_str()], &SLOW_SCAN[1..]].concat();
    let mut terminal = test_support::program::open_terminal(&words, &tree.path("."), (50, 60));
    terminal.see("% Reading");
    let screen = terminal.see("No problems found");
    assert!(!screen.contains("Reading") && !screen.contains("Working"), "{screen}");
}
