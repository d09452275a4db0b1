//! The panes follow a running broker's files without a key press, and agree with each other.

use std::fs;
use std::io::Write as _;

use test_support::fixture::segment;
use test_support::lock::hold_lock_as_broker;

use super::*;

fn open(tree: &Tree, dirs: &[&str]) -> Terminal {
    let dirs: Vec<_> = dirs.iter().map(|dir| tree.path(dir).display().to_string()).collect();
    let state = tree.path("state").display().to_string();
    let options = ["--log-dirs", &dirs.join(","), "--state-dir", &state, "--kafka-version", "4.4.0"];
    open_terminal(&options, &tree.path("."), (200, 50))
}

fn append_segment(tree: &Tree, file: i64, base: i64) {
    let mut file = fs::File::options().create(true).append(true).open(tree.t0(file, "log")).unwrap();
    file.write_all(&segment(base)).unwrap();
}

/// Waits until Recovery and Segments give `t-0` this size. No frame may give it two.
fn see_size(terminal: &mut Terminal, size: &str) -> String {
    let pattern = regex::Regex::new(r"t-0 +([\d.]+ KiB)").unwrap();
    terminal.wait_for(size, |screen| {
        let sizes: Vec<_> = pattern.captures_iter(screen).map(|captures| captures[1].to_owned()).collect();
        assert!(sizes.iter().all(|shown| *shown == sizes[0]), "{screen}");
        sizes == [size, size]
    })
}

#[test]
fn growth_a_roll_and_a_deletion_show_in_all_panes_at_once() {
    let tree = Tree::t4();
    let _lock = hold_lock_as_broker(&tree.path("d1"));
    let mut terminal = open(&tree, &["d1"]);
    see_size(&mut terminal, "449 KiB");
    append_segment(&tree, 3000, 4000);
    let screen = see_size(&mut terminal, "562 KiB");
    assert!(screen.contains("recover 224 KiB of 562 KiB"), "{screen}");
    append_segment(&tree, 5000, 5000);
    tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 5000\n");
    see_size(&mut terminal, "674 KiB");
    terminal.see("recover 112 KiB of 674 KiB");
    fs::remove_file(tree.t0(0, "log")).unwrap();
    see_size(&mut terminal, "562 KiB");
    // The Volumes pane follows too, down to the segments of the open partition.
    terminal.type_keys("4\r/topics\r\r");
    terminal.see("562 KiB");
    terminal.type_keys("\r");
    terminal.see("224 KiB");
    append_segment(&tree, 5000, 6000);
    append_segment(&tree, 5000, 7000);
    terminal.see("337 KiB");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

#[test]
fn a_stopped_brokers_panes_follow_a_deletion_and_events_lists_each_verdict() {
    let tree = Tree::t4();
    let mut terminal = open(&tree, &["d1"]);
    terminal.see("Verdict: start with care.");
    terminal.see("449 KiB");
    fs::remove_file(tree.t0(0, "log")).unwrap();
    terminal.wait_for("only the new size", |screen| screen.contains("337 KiB") && !screen.contains("449 KiB"));
    let _lock = hold_lock_as_broker(&tree.path("d1"));
    terminal.see("Verdict: unknown.");
    terminal.type_keys("7");
    terminal.wait_for("the earlier verdict", |screen| {
        screen.contains("┌ 7 Log") && screen.contains("Verdict: start with care.")
    });
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

#[test]
fn the_verdict_on_a_running_broker_follows_an_emptied_segment() {
    let tree = Tree::t4();
    let segment = tree.t0(1000, "log");
    let records = fs::read(&segment).unwrap();
    fs::write(&segment, "").unwrap();
    let _lock = hold_lock_as_broker(&tree.path("d1"));
    let mut terminal = open(&tree, &["d1"]);
    terminal.see("DEGRADED  A segment of t-0 has lost its records");
    terminal.type_keys("?");
    let is_alarm = |screen: &str| screen.contains("DEGRADED  A segment of t-0");
    terminal.wait_for("the alarm above the help", |screen| screen.contains("Esc Close") && is_alarm(screen));
    fs::write(&segment, records).unwrap();
    terminal.wait_for("the restored segment", |screen| screen.contains("Esc Close") && !is_alarm(screen));
    terminal.type_keys("\x1b");
    terminal.wait_for("the end of the help", |screen| !screen.contains("Esc Close"));
    // A new partition starts an inspection, and a check follows it.
    fs::write(&segment, "").unwrap();
    tree.add_partition("d1", "t-1", 1);
    terminal.see("DEGRADED  A segment of t-0 has lost its records");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

#[test]
fn the_verdict_follows_a_log_dir_that_vanishes_returns_and_goes_offline() {
    let tree = Tree::t4();
    tree.add_log_dir("d2", 2);
    let [_first, second] = ["d1", "d2"].map(|dir| hold_lock_as_broker(&tree.path(dir)));
    let mut terminal = open(&tree, &["d1", "d2"]);
    terminal.see("LARGEST");
    fs::rename(tree.path("d2"), tree.path("away")).unwrap();
    terminal.see("DEGRADED");
    fs::rename(tree.path("away"), tree.path("d2")).unwrap();
    terminal.wait_for("the returned dir", |screen| !screen.contains("DEGRADED"));
    drop(second);
    terminal.see("DEGRADED");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}
