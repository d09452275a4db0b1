//! The demo scenarios.

use tempfile::TempDir;
use test_support::namespace::{mount_tmpfs, needs_privileges};
use test_support::volumes::remount_tmpfs;

use super::*;

const PANES: [&str; 4] = ["┌ 2 Recovery", "┌ 3 Segments", "┌ 4 Volumes", "┌ 5 Replicas"];

/// Starts a demo in the time zone UTC.
pub(super) fn demo(words: &[&str], size: (u16, u16)) -> (TempDir, Terminal) {
    demo_with(words, size, &[])
}

fn demo_with(words: &[&str], size: (u16, u16), env: &[(&str, &Path)]) -> (TempDir, Terminal) {
    let temp = tempfile::tempdir().unwrap();
    let mut command = for_terminal(&program(temp.path()));
    command.arg("demo");
    command.args(words);
    command.env("TZ", "UTC");
    for (name, value) in [("TMPDIR", temp.path())].iter().chain(env) {
        command.env(name, value);
    }
    (temp, Terminal::open(command, size))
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
    terminal.quit_with(":quit\r");
}

#[test]
fn the_demo_opens_on_the_overview() {
    assert_opens_on(&[], &PANES, "the volumes are simulated.");
}

#[test]
fn the_retention_demo_opens_on_segments() {
    assert_opens_on(&["retention"], &["┌ 3 Segments"], "waits for the simulated broker.");
}

#[test]
#[ignore = "slow"]
fn a_plan_beside_a_loss_is_not_called_free_of_loss() {
    let (_temp, mut terminal) = demo(&[], (160, 45));
    terminal.see("Next: press R");
    terminal.type_keys(":cleanup --stale-files\r");
    let screen = terminal.see("Adds no loss");
    assert!(screen.contains("and a loss in "), "{screen}");
    terminal.type_keys("d");
    terminal.see("37 records of telemetry-0");
}

#[test]
fn the_full_disk_demo_opens_on_volumes() {
    assert_opens_on(&["full-disk"], &["┌ 4 Volumes"], "for the whole way back.");
}

#[test]
fn the_large_demo_opens_on_recovery() {
    let words = ["large", "--size", "24MiB"];
    assert_opens_on(&words, &["┌ 2 Recovery"], "then press R to recover.");
}

#[test]
#[ignore = "slow"]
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
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn the_log_pane_uses_the_clock_of_the_demo() {
    let (_temp, mut terminal) = demo(&["--now", "2026-12-26T15:30:00Z"], (120, 32));
    terminal.see("DO NOT START");
    terminal.type_keys("7");
    let screen = terminal
        .wait_for("a log line", |screen| screen.contains("┌ 7 Log") && screen.contains("checked 19 partitions"));
    let line = screen.lines().find(|line| line.contains("checked 19"));
    assert!(line.unwrap().contains(" 15:3"), "{screen}");
    terminal.quit_with(":quit\r");
}

#[test]
fn the_cluster_demo_opens_on_replicas() {
    assert_opens_on(&["cluster"], &["┌ 5 Replicas"], "is back in 2 minutes.");
}

#[test]
fn the_mirror_demo_opens_on_mirror() {
    assert_opens_on(&["mirror"], &[], "to the secondary, press f.");
}

#[test]
fn the_boot_demo_opens_on_the_overview() {
    assert_opens_on(&["boot"], &PANES, "slowly enough to watch.");
}

#[test]
fn the_read_only_boot_demo_starts_right_before_the_progress() {
    let (_temp, mut terminal) = demo(&["boot", "--read-only"], (120, 32));
    // The recording begins at 23:23:45. Its first progress is at 23:24:21, so any first frame from here on moves in time.
    let first = terminal.wait_for("clock", |screen| {
        screen.contains("REPLAY") && header_clock(screen).matches(':').count() == 2 && header_clock(screen).len() == 8
    });
    assert!(header_clock(&first) >= "23:24:20", "{first}");
    terminal.wait_for("progress", |screen| {
        let verdict = screen.lines().nth(1).unwrap_or_default();
        let percent = verdict.split_once('%').map(|(before, _)| before.trim_end());
        let digits = percent.and_then(|text| text.rsplit(|c: char| !c.is_ascii_digit()).next());
        verdict.contains("STARTING") && digits.is_some_and(|digits| !matches!(digits, "" | "0"))
    });
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn the_demo_fills_all_four_panes_without_a_key_press() {
    let (_temp, mut terminal) = demo(&[], (200, 50));
    for text in
        ["broker 3 on kafka-03", "DO NOT START", "781 records of payments-1", "clicks-0", "data2", "truncates 37"]
    {
        terminal.see(text);
    }
    terminal.quit_with(":quit\r");
}

#[test]
fn the_clock_starts_at_the_time_of_the_data_and_runs() {
    let (_temp, mut terminal) = demo(&[], (120, 32));
    let is_soon_after_the_crash = |screen: &str| ("10:03:09".."10:05:00").contains(&header_clock(screen));
    let first = terminal.wait_for("the demo's clock", is_soon_after_the_crash);
    terminal.wait_for("a later time", |screen| {
        is_soon_after_the_crash(screen) && header_clock(screen) > header_clock(&first)
    });
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn the_demo_ignores_the_log_dirs_that_the_environment_names() {
    let real = tempfile::tempdir().unwrap();
    let tree = krescue::demo::write_crashed(real.path()).unwrap();
    let env = [("KRESCUE_LOG_DIRS", tree.log_dirs[0].as_path())];
    let (_temp, mut terminal) = demo_with(&[], (120, 32), &env);
    terminal.see("broker 3 on kafka-03");
    terminal.see("781 records of payments-1");
    terminal.quit_with(":quit\r");
}

#[test]
fn the_help_describes_each_scenario() {
    let temp = tempfile::tempdir().unwrap();
    let help = run(temp.path(), &["demo", "--help"]).exits(0).out;
    for name in ["crashed", "retention", "full-disk", "dying-disk", "no-leader", "mirror", "large", "boot", "cluster"] {
        let line = help.lines().find_map(|line| line.trim().strip_prefix(&format!("- {name}:")));
        assert!(line.is_some_and(|text| text.len() > 40), "{name}: {help}");
    }
}

#[test]
fn the_lost_metadata_log_of_the_demo_is_rebuilt() {
    let (_temp, mut terminal) = demo(&["metadata"], (120, 32));
    terminal.see("DO NOT START");
    terminal.open_step();
    terminal.see_wrapped("ACLs");
    confirm(&mut terminal);
    terminal.see("START WITH CARE  Kafka will start, with 1 warning. Retention");
    terminal.quit_with(":quit\r");
}

/// Returns the line of the next step.
fn next_line(screen: &str) -> &str {
    let mut lines = screen.lines();
    lines.find(|line| line.contains("Next: ")).unwrap_or_default()
}

/// Returns the folder of a running demo, with the volumes that only its process sees.
fn folder_of(temp: &TempDir, terminal: &Terminal) -> PathBuf {
    let entries = std::fs::read_dir(temp.path()).unwrap();
    let mut folders = entries.map(|entry| entry.unwrap().path());
    let folder = folders.find(|folder| folder.join("data1").exists()).unwrap();
    let pid = terminal.child.process_id().unwrap();
    PathBuf::from(format!("/proc/{pid}/root{}", folder.display()))
}

fn apply_next_step(terminal: &mut Terminal, step: &str) {
    terminal.see(&format!("Next: press R to {step}"));
    terminal.open_step();
    terminal.see("w Enable changes");
    confirm(terminal);
}

#[test]
#[ignore = "slow"]
fn the_dying_disk_is_evacuated_and_the_broker_may_start() {
    if !needs_privileges() {
        return;
    }
    let (temp, mut terminal) = demo(&["dying-disk"], (80, 24));
    terminal.see("DO NOT START");
    let folder = folder_of(&temp, &terminal);
    assert!(std::fs::write(folder.join("data2/probe"), "").is_err());
    terminal.see("─ data2 is read-only");
    terminal.type_keys("4");
    terminal.see("› data2");
    terminal.type_keys("1");
    apply_next_step(&mut terminal, "copy the partitions off");
    terminal.see("Demo: log.dirs is edited for you");
    terminal
        .wait_for("a safe start without data2", |screen| screen.contains("SAFE TO START") && !screen.contains("data2"));
    let entries = std::fs::read_dir(folder.join("data2")).unwrap();
    let dirs = entries.map(|entry| entry.unwrap().path());
    let partitions: Vec<_> = dirs.filter(|path| path.is_dir()).collect();
    assert_eq!(partitions.len(), 7);
    for old in partitions {
        let new = folder.join("data1").join(old.file_name().unwrap());
        assert!(contents(&old) == contents(&new), "{}", new.display());
    }
    let config = std::fs::read_to_string(folder.join("server.properties")).unwrap();
    assert!(!config.contains("data2"), "{config}");
    terminal.quit_with(":quit\r");
}

#[test]
fn the_partition_without_a_leader_gets_the_best_one_and_the_broker_may_start() {
    let (_temp, mut terminal) = demo(&["no-leader"], (80, 24));
    terminal.see("DO NOT START");
    apply_next_step(&mut terminal, "elect");
    terminal.see("Applied: the best replica now leads");
    terminal.see("SAFE TO START");
    terminal.quit_with(":quit\r");
}

/// Returns the number after `words`.
fn number_after(text: &str, words: &str) -> Option<u64> {
    let word = text.split_once(words)?.1.split_whitespace().next()?;
    word.replace(',', "").parse().ok()
}

#[test]
#[ignore = "slow"]
fn the_headline_of_the_large_demo_counts_all_partitions() {
    let (temp, mut terminal) = demo(&["large", "--size", "24MiB"], (160, 45));
    let screen = terminal.see("Next: press R to salvage 5 partitions");
    let rows = screen.lines().filter(|line| line.contains("Needs decision"));
    let losses: Vec<_> = rows.filter_map(|row| number_after(row, "iB ")).collect();
    assert_eq!(losses.len(), 5, "{screen}");
    // The corrupt last batch of orders-2 has one more record.
    let total = losses.iter().sum::<u64>() + 1;
    assert_eq!(number_after(&screen, "would delete at least "), Some(total), "{screen}");
    let config = folder_of(&temp, &terminal).join("server.properties");
    let words = ["--config", config.to_str().unwrap(), "preflight"];
    let printed = run(temp.path(), &words).out;
    assert_eq!(number_after(&printed, "would delete at least "), Some(total), "{printed}");
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn the_recovery_pane_shows_the_losses_of_the_repair_dialog() {
    let (_temp, mut terminal) = demo(&[], (160, 45));
    terminal.see("Next: press R");
    terminal.type_keys("2");
    let pane = terminal.see("Truncate only the damaged segment  loses");
    assert!(pane.contains("Do what Kafka would do             loses 781"), "{pane}");
    let option = "Truncate only the damaged segment";
    let in_pane = number_after(&pane, &format!("{option}  loses"));
    terminal.open_step();
    let dialog = terminal.see("(best)");
    assert_eq!((in_pane, number_after(&dialog, option)), (Some(123), Some(123)), "{dialog}");
    terminal.type_keys("\x03");
    assert!(terminal.end());
}

#[test]
#[ignore = "slow"]
fn the_recovery_pane_says_that_an_undo_restored_the_files() {
    let (_temp, mut terminal) = demo(&["metadata"], (160, 45));
    apply_next_step(&mut terminal, "repair");
    terminal.see("START WITH CARE");
    terminal.type_keys("2U");
    terminal.see("Enter Review the undo");
    terminal.type_keys("\r");
    terminal.see("Undo: ");
    confirm(&mut terminal);
    terminal.see("Restored the files from the backup.");
    terminal.see("Next: press R to repair");
    terminal.quit_with(":quit\r");
}

/// Watches a recorded demo in `pane` until it shows `end`. Returns every screen before that.
fn watch(name: &str, pane: char, end: &str) -> Vec<String> {
    let (_temp, mut terminal) = demo(&[name, "--read-only"], (160, 45));
    let mut screens = vec![terminal.see(&format!("┌ {pane} "))];
    while let Some(last) = screens.last().filter(|screen| !screen.contains(end)) {
        assert!(!next_line(last).contains(&format!("press {pane} ")), "{last}");
        assert!(screens.len() < 5000, "{last}");
        screens.push(terminal.wait_for("another screen", |screen| screen != last));
    }
    terminal.quit_with(":quit\r");
    screens
}

#[test]
#[ignore = "slow"]
fn the_boot_demo_shows_one_time_left_until_kafka_has_started() {
    let screens = watch("boot", '2', "STARTED  Kafka has started");
    let timed: Vec<_> = screens.iter().filter(|screen| screen.contains("%, about ")).collect();
    assert!(timed.iter().any(|screen| screen.contains("Slowest: ")));
    for screen in timed {
        assert_eq!(screen.matches(" left").count(), 1, "{screen}");
        assert!(!screen.to_lowercase().contains("not scanned"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn the_cluster_demo_ends_with_a_broker_that_has_caught_up() {
    let screens = watch("cluster", '5', "CATCHING UP");
    assert!(screens.iter().any(|screen| screen.contains("DEGRADED")));
}

#[test]
#[ignore = "slow"]
fn the_plan_and_the_segment_map_count_the_same_expired_bytes() {
    let (_temp, mut terminal) = demo(&[], (160, 45));
    terminal.see("Next: press R");
    terminal.type_keys("3");
    // The oldest segment of telemetry-0 is before its log start offset.
    let screen = terminal.see("Kafka also deletes 23.4 KiB");
    assert!(screen.contains("─ retention will delete 281 KiB"), "{screen}");
    terminal.open_step();
    terminal.see("(best)");
    terminal.type_keys("\r");
    terminal.see("w Enable changes");
    terminal.type_keys("d");
    terminal.see_wrapped("281 KiB), soon after the next startup");
    terminal.type_keys("\x03");
    assert!(terminal.end());
}

#[test]
#[ignore = "slow"]
fn records_that_kafka_refetches_are_not_called_a_loss() {
    let (_temp, mut terminal) = demo(&[], (160, 45));
    terminal.see("Next: press R");
    terminal.type_keys("2");
    terminal.wait_for("the two partitions with a leader", |screen| screen.matches("none: refetch").count() == 2);
    terminal.type_keys("j");
    terminal.see("› orders-2");
    terminal.type_keys("d");
    let screen = terminal.see("KIND");
    assert!(!screen.contains("Data loss"), "{screen}");
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn the_truncation_form_does_not_take_damage_for_the_log_end() {
    let (_temp, mut terminal) = demo(&[], (80, 24));
    terminal.see("Next: press R");
    terminal.type_keys("2");
    terminal.see("› payments-1");
    terminal.type_keys("T2000");
    terminal.see("payments-1 is damaged at offset 1,660");
    terminal.type_keys("\x03");
    assert!(terminal.end());
}

#[test]
fn the_records_of_an_election_show_the_loss_that_the_verdict_names() {
    let (_temp, mut terminal) = demo(&["no-leader"], (160, 45));
    terminal.see("Next: press R");
    terminal.open_step();
    terminal.see("w Enable changes");
    terminal.type_keys("V");
    terminal.see("The loss from offset 857 on is not shown");
    terminal.type_keys("kG");
    let screen = terminal.see("The broker has lost offsets");
    assert!(screen.contains("Missing records at offsets 751 to 856"), "{screen}");
    terminal.quit_with(":quit\r");
}

/// Stops the restart loop in which `demo full-disk` begins.
pub(super) fn stop_the_loop(terminal: &mut Terminal) {
    terminal.see("CRASH LOOP");
    terminal.type_keys("H");
    terminal.see("w Enable changes");
    confirm(terminal);
    terminal.see("Next: press F");
}

/// Opens the broker of the default demo, on a volume that deleted partitions have filled. It needs a mount namespace.
pub(super) fn damaged_and_full(size: (u16, u16)) -> (TempDir, Terminal) {
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    let dir = temp.path().join("data1");
    mount_tmpfs(&dir, "size=64m");
    let tree = krescue::testing::demo::write_broker(home).unwrap();
    krescue::testing::disk::unpack(include_bytes!("../../../demo-data/only-copy.tar.zst"), home).unwrap();
    for number in 0..3 {
        let deleted = dir.join(format!("old-clicks-{number}.{number:032x}-delete"));
        let copied = std::process::Command::new("cp").arg("-a").arg(home.join("data2/clicks-0")).arg(deleted).status();
        assert!(copied.unwrap().success());
    }
    let stat = nix::sys::statvfs::statvfs(&dir).unwrap();
    remount_tmpfs(&dir, &format!("size={}", (stat.blocks() - stat.blocks_free()) * stat.block_size()));
    let words = ["--config", tree.config.to_str().unwrap(), "--kafka-version", "4.4.0"];
    let terminal = open_terminal(&words, home, size);
    (temp, terminal)
}
