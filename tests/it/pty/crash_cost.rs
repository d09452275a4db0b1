//! The Recovery pane and the metrics show what a crash of a running broker would cost.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Stdio;

use test_support::fixture::{BATCH, BatchSpec, SEGMENT};
use test_support::lock::hold_lock_as_broker;
use test_support::program::program;

use super::*;

/// Runs `prescan` until its first pass has ended.
fn one_pass(tree: &Tree, options: &[&str]) {
    let mut command = program(&tree.path("."));
    command.args(options).args(["prescan", "--json"]);
    let mut service = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut lines = BufReader::new(service.stdout.take().unwrap()).lines();
    let has_passed = lines.any(|line| line.unwrap().contains(r#""kind":"pass""#));
    service.kill().unwrap();
    service.wait().unwrap();
    assert!(has_passed);
}

/// Returns the unscanned bytes and the age.
fn metrics(tree: &Tree, options: &[&str]) -> [Option<usize>; 2] {
    run(&tree.path("."), &[options, &["status", "--prometheus", "krescue.prom"]].concat());
    let text = fs::read_to_string(tree.path("krescue.prom")).unwrap();
    ["krescue_prescan_unscanned_bytes{", "krescue_prescan_age_seconds{"].map(|name| {
        let line = text.lines().find(|line| line.starts_with(name))?;
        Some(line.split_once("d1\"} ").unwrap().1.parse().unwrap())
    })
}

#[test]
fn a_pass_leaves_only_the_later_batches_to_recover() {
    let tree = Tree::t4();
    let dir = tree.path("d1");
    let state = tree.path("state");
    let _lock = hold_lock_as_broker(&dir);
    let options =
        ["--log-dirs", dir.to_str().unwrap(), "--state-dir", state.to_str().unwrap(), "--kafka-version", "4.4.0"];
    assert_eq!(metrics(&tree, &options), [Some(SEGMENT), None]);
    let mut terminal = open_terminal(&options, &tree.path("."), (80, 24));
    terminal.see("RUNNING");
    terminal.type_keys("2");
    terminal.see("run krescue prescan or lower segment.bytes");
    terminal.see("112 KiB, 1 s  no saved scan");

    let begin = Instant::now();
    one_pass(&tree, &options);
    let mut segment = fs::File::options().append(true).open(tree.t0(3000, "log")).unwrap();
    segment.write_all(&BatchSpec::new(4000).encode()).unwrap();
    let [unscanned, age] = metrics(&tree, &[&options[..], &["--read-only"]].concat());
    assert_eq!(unscanned, Some(BATCH));
    assert!(age.unwrap() as u64 <= begin.elapsed().as_secs() + 1);
    terminal.wait_for("the saved scan without the remedies", |screen| {
        screen.contains("113 KiB, 1 s  1.12 KiB, 1 s") && !screen.contains("segment.bytes")
    });
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}
