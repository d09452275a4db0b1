//! Lasting and temporary changes of a topic's retention, against mock brokers.

use krescue::testing::demo::write_broker;
use test_support::apply::copy_tree;
use test_support::fixture::Tree;
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{open_terminal, run};
use test_support::terminal::{Terminal, confirm};

use crate::live::scripted::Scripted;

/// Opens the plan for a time `limit`, while the other brokers have `usable` of 1,000,000 bytes free.
fn plan(usable: i64, limit: &str) -> (Scripted, Terminal, impl Sized + use<>) {
    let cluster = Scripted::start();
    cluster.script().space = Some([1_000_000, usable]);
    // Other writers to this host's disk must not make the log dir look short of space.
    let [dir, files] = ["d1", "files"].map(|name| cluster.tree.path(name));
    std::fs::rename(&dir, &files).unwrap();
    mount_tmpfs(&dir, "size=1g");
    let copied = std::process::Command::new("cp").arg("-aT").args([&files, &dir]).status();
    assert!(copied.unwrap().success());
    let lock = hold_lock_as_broker(&dir);
    let [config, state] = ["server.properties", "kept"].map(|name| cluster.tree.path(name));
    let address = cluster.address();
    let words = [
        "--config",
        config.to_str().unwrap(),
        "--state-dir",
        state.to_str().unwrap(),
        "--bootstrap",
        &address,
        "--kafka-version",
        "4.4.0",
    ];
    let mut terminal = open_terminal(&words, &cluster.tree.path("."), (80, 24));
    terminal.see("FENCED");
    terminal.type_keys("5");
    terminal.see("live, ");
    terminal.type_keys("W");
    terminal.see("Type a limit");
    terminal.type_keys(&format!("{limit}\r"));
    terminal.see("w Enable changes");
    (cluster, terminal, lock)
}

fn reminders(cluster: &Scripted) -> usize {
    let status = cluster.run("--state-dir kept status --json").lines();
    status[0]["in_force"].as_array().unwrap().len()
}

#[test]
fn a_deliberate_change_leaves_no_reminder_and_can_be_undone() {
    if !inside() {
        return;
    }
    let (cluster, mut terminal, _lock) = plan(500_000, "1h");
    terminal.see("Lasting.");
    confirm(&mut terminal);
    let result = terminal.see("read back");
    assert!(!result.contains("EMERGENCY") && !result.contains("K Keep"), "{result}");
    assert_eq!(cluster.script().retention, Some("3600000"));
    assert_eq!(reminders(&cluster), 0);
    cluster.run("--state-dir kept retention t").exits(0);
    let waited = cluster.run("--state-dir kept retention t --wait-freed 1s");
    let text = &waited.exits(0).out;
    assert!(text.contains("FREED"), "{text}");
    assert!(!text.contains("Temporary") && !text.contains("--restore"), "{text}");
    cluster.run("--state-dir kept retention t --restore").exits(3);
}

#[test]
fn a_change_that_is_made_temporary_is_tracked_until_it_is_kept() {
    if !inside() {
        return;
    }
    let (cluster, mut terminal, _lock) = plan(500_000, "1h");
    terminal.type_keys("t");
    terminal.see("Temporary: DEGRADED");
    confirm(&mut terminal);
    terminal.see("K Keep");
    terminal.see("EMERGENCY");
    assert_eq!(reminders(&cluster), 1);
    terminal.type_keys("K");
    let keep = terminal.see("w Enable changes");
    assert!(keep.contains("→ 1 h") && !keep.contains("3600000"), "{keep}");
}

#[test]
fn a_full_volume_or_a_purge_proposes_a_temporary_change() {
    if !inside() {
        return;
    }
    for (usable, limit) in [(50_000, "1h"), (500_000, "1min")] {
        let (_cluster, mut terminal, _lock) = plan(usable, limit);
        terminal.see("Temporary: DEGRADED");
        terminal.type_keys("t");
        terminal.see("Lasting.");
    }
}

#[test]
fn a_cleanup_keeps_a_backup_unless_it_would_be_on_a_volume_that_is_freed() {
    if !inside() {
        return;
    }
    // The state dir is on the volume of the other log dir, on a volume without a log dir, or beside the segments.
    for (state, has_backup) in [("second/state", true), ("third/state", true), ("first/state", false)] {
        let tree = Tree::empty_in(tempfile::tempdir().unwrap());
        for volume in ["first", "second", "third"] {
            std::fs::create_dir(tree.path(volume)).unwrap();
            mount_tmpfs(&tree.path(volume), "size=256m");
        }
        let broker = write_broker(&tree.path("first")).unwrap();
        std::fs::remove_file(tree.path("first/.krescue-demo")).unwrap();
        copy_tree(&tree.path("first/data2"), &tree.path("second/data2"));
        std::fs::remove_dir_all(tree.path("first/data2")).unwrap();
        let text = std::fs::read_to_string(&broker.config).unwrap();
        std::fs::write(&broker.config, text.replace("first/data2", "second/data2")).unwrap();
        let [config, state] = [broker.config, tree.path(state)].map(|path| path.display().to_string());
        let global = ["--config", &config, "--state-dir", &state, "--kafka-version", "4.4.0"];
        let files = || std::fs::read_dir(tree.path("first/data1/metrics-0")).unwrap().count();
        let before = files();
        let mut terminal = open_terminal(&global, &tree.path("."), (120, 40));
        terminal.see("START");
        terminal.type_keys("3/metrics\r");
        terminal.wait_for("one topic", |screen| screen.contains("metrics") && !screen.contains("clicks"));
        terminal.type_keys("W1s");
        terminal.see_wrapped(if has_backup { "Copying takes" } else { "cannot be undone" });
        terminal.type_keys("\r");
        terminal.see("w Enable changes");
        confirm(&mut terminal);
        terminal.see("Freed");
        assert!(files() < before);
        let backups = run(&tree.path("."), &[&global[..], &["quarantine", "ls", "--json"]].concat()).lines();
        assert_eq!(backups.iter().any(|backup| backup["can_undo"] == true), has_backup, "{state}");
    }
}
