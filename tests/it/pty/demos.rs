//! The demo scenarios.

use tempfile::TempDir;

use super::*;

const PANES: [&str; 4] = [
    "┌ 2 Recovery",
    "┌ 3 Segments",
    "┌ 4 Volumes",
    "┌ 5 Replicas",
];

/// Starts a demo in the time zone UTC.
fn demo(words: &[&str], size: (u16, u16)) -> (TempDir, Terminal) {
    demo_with(words, size, &[])
}

fn demo_with(words: &[&str], size: (u16, u16), env: &[(&str, &Path)]) -> (TempDir, Terminal) {
    let temp = tempfile::tempdir().unwrap();
    let mut command = CommandBuilder::new(env!("CARGO_BIN_EXE_krescue"));
    command.arg("demo");
    command.args(words);
    command.env("TZ", "UTC");
    for (name, value) in [("TMPDIR", temp.path()), ("HOME", temp.path())]
        .iter()
        .chain(env)
    {
        command.env(name, value);
    }
    (temp, Terminal::open(command, size))
}

fn quit(mut terminal: Terminal) {
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

/// Returns the time in the header, such as `10:03:09`.
fn header_clock(screen: &str) -> &str {
    let header = screen.lines().next().unwrap_or_default();
    header.split_whitespace().last().unwrap_or_default()
}

/// Fails unless the scenario shows exactly `panes` of the overview's four, and its whole hint, at 80x24.
fn assert_opens_on(words: &[&str], panes: &[&str], hint: &str) {
    let (_temp, mut terminal) = demo(words, (80, 24));
    terminal.wait_for(&format!("{panes:?} and {hint}"), |screen| {
        let shown = PANES.iter().filter(|pane| screen.contains(**pane));
        screen.contains(hint) && shown.eq(panes)
    });
    quit(terminal);
}

#[test]
fn the_demo_opens_on_the_overview() {
    assert_opens_on(&[], &PANES, "To recover it, press R.");
}

#[test]
fn the_retention_demo_opens_on_segments() {
    assert_opens_on(&["retention"], &["┌ 3 Segments"], "one day would free.");
}

#[test]
fn the_full_disk_demo_opens_on_volumes() {
    assert_opens_on(&["full-disk"], &["┌ 4 Volumes"], "or F to choose yourself.");
}

#[test]
fn the_large_demo_opens_on_recovery() {
    let words = ["large", "--size", "24MiB"];
    assert_opens_on(&words, &["┌ 2 Recovery"], "then press R to recover.");
}

#[test]
fn the_added_partitions_of_the_large_demo_are_no_strays() {
    let (temp, mut terminal) = demo(&["large", "--size", "24MiB"], (120, 32));
    terminal.see("Demo: ");
    let entries = std::fs::read_dir(temp.path()).unwrap();
    let mut configs = entries.map(|entry| entry.unwrap().path().join("server.properties"));
    let config = configs.find(|config| config.exists()).unwrap();
    let words = ["--config", config.to_str().unwrap(), "preflight", "--json"];
    let codes = run(temp.path(), &words).codes();
    assert!(codes.contains(&"crc_mismatch".to_owned()), "{codes:?}");
    let is_about_metadata = |code: &String| code.contains("stray") || code.contains("metadata");
    assert!(!codes.iter().any(is_about_metadata), "{codes:?}");
    quit(terminal);
}

#[test]
fn the_log_pane_uses_the_clock_of_the_demo() {
    let (_temp, mut terminal) = demo(&["--now", "2026-12-26T15:30:00Z"], (120, 32));
    terminal.see("DO NOT START");
    terminal.type_keys("7");
    let screen = terminal.wait_for("a log line", |it| {
        it.contains("┌ 7 Log") && it.contains("checked 19 partitions")
    });
    let line = screen.lines().find(|it| it.contains("checked 19"));
    assert!(line.unwrap().contains(" 15:3"), "{screen}");
    quit(terminal);
}

#[test]
fn the_cluster_demo_opens_on_replicas() {
    assert_opens_on(&["cluster"], &["┌ 5 Replicas"], "partitions, press Enter.");
}

#[test]
fn the_mirror_demo_opens_on_mirror() {
    assert_opens_on(&["mirror"], &[], "to the secondary, press f.");
}

#[test]
fn the_boot_demo_opens_on_recovery() {
    assert_opens_on(&["boot"], &["┌ 2 Recovery"], "or press 1.");
}

#[test]
fn the_boot_demo_starts_right_before_the_progress() {
    let (_temp, mut terminal) = demo(&["boot"], (120, 32));
    // The recording begins at 23:23:45. Its first progress is at 23:24:21, so any first frame from here on moves in time.
    let first = terminal.wait_for("clock", |screen| {
        screen.contains("REPLAY")
            && header_clock(screen).matches(':').count() == 2
            && header_clock(screen).len() == 8
    });
    assert!(header_clock(&first) >= "23:24:20", "{first}");
    terminal.wait_for("progress", |screen| {
        let verdict = screen.lines().nth(1).unwrap_or_default();
        let percent = verdict.split_once('%').map(|(before, _)| before.trim_end());
        let digits = percent.and_then(|it| it.rsplit(|c: char| !c.is_ascii_digit()).next());
        verdict.contains("STARTING") && digits.is_some_and(|it| !matches!(it, "" | "0"))
    });
    quit(terminal);
}

#[test]
fn the_demo_fills_all_four_panes_without_a_key_press() {
    let (_temp, mut terminal) = demo(&[], (200, 50));
    for text in [
        "broker 3 on kafka-03",
        "DO NOT START",
        "(773 valid) of payments-1",
        "clicks-0",
        "data2",
        "37 records",
    ] {
        terminal.see(text);
    }
    quit(terminal);
}

#[test]
fn the_clock_starts_at_the_time_of_the_data_and_runs() {
    let (_temp, mut terminal) = demo(&[], (120, 32));
    let is_soon_after_the_crash =
        |screen: &str| ("10:03:09".."10:05:00").contains(&header_clock(screen));
    let first = terminal.wait_for("the demo's clock", is_soon_after_the_crash);
    terminal.wait_for("a later time", |screen| {
        is_soon_after_the_crash(screen) && header_clock(screen) > header_clock(&first)
    });
    quit(terminal);
}

#[test]
fn the_demo_ignores_the_log_dirs_that_the_environment_names() {
    let real = tempfile::tempdir().unwrap();
    let tree = krescue::demo::write_crashed(real.path()).unwrap();
    let env = [("KRESCUE_LOG_DIRS", tree.log_dirs[0].as_path())];
    let (_temp, mut terminal) = demo_with(&[], (120, 32), &env);
    terminal.see("broker 3 on kafka-03");
    terminal.see("(773 valid) of payments-1");
    quit(terminal);
}

#[test]
fn the_help_describes_each_scenario() {
    let temp = tempfile::tempdir().unwrap();
    let help = run(temp.path(), &["demo", "--help"]).exits(0).out;
    for name in [
        "crashed",
        "retention",
        "full-disk",
        "mirror",
        "large",
        "boot",
        "cluster",
    ] {
        let line = help
            .lines()
            .find_map(|line| line.trim().strip_prefix(&format!("- {name}:")));
        assert!(line.is_some_and(|text| text.len() > 40), "{name}: {help}");
    }
}

#[test]
fn the_lost_metadata_log_of_the_demo_is_rebuilt() {
    let (_temp, mut terminal) = demo(&["metadata"], (120, 32));
    terminal.see("DO NOT START");
    terminal.type_keys("R");
    terminal.see_wrapped("ACLs");
    confirm(&mut terminal);
    terminal.see("START WITH CARE  Kafka will start, with 1 warning. Retention");
    quit(terminal);
}
