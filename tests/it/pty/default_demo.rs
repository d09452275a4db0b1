//! The default demo, from its scan to a healthy broker, as a user without privileges.

use std::os::unix::fs::PermissionsExt as _;

use tempfile::TempDir;

use super::*;
use crate::support::test_host::unprivileged_program;

/// Starts the demo. Root runs it as `nobody`, from a copy that this user can reach.
fn demo(size: (u16, u16), flags: &[&str]) -> (TempDir, Terminal) {
    let temp = tempfile::tempdir().unwrap();
    std::fs::set_permissions(&temp, std::fs::Permissions::from_mode(0o1777)).unwrap();
    let mut command = unprivileged_program(temp.path());
    command.arg("demo").args(flags).env("TZ", "UTC").env("TMPDIR", temp.path());
    (temp, Terminal::open(for_terminal(&command), size))
}

fn folder(temp: &TempDir) -> Option<PathBuf> {
    let entries = std::fs::read_dir(temp).unwrap();
    entries.map(|it| it.unwrap().path()).find(|it| it.is_dir())
}

/// Returns every screen up to the first with the verdict `end`.
fn screens_until(terminal: &mut Terminal, end: &str) -> Vec<String> {
    let (mut screens, begin) = (vec![terminal.text()], Instant::now());
    while let Some(last) = screens.last().filter(|it| verdict(it) != Some(end)) {
        assert!(begin.elapsed() < 2 * TIMEOUT, "no {end}:\n{last}");
        screens.push(terminal.wait_for("another screen", |it| it != last));
    }
    screens
}

/// Returns the successive values that `read` finds on the screens.
fn values<'a>(screens: &'a [String], read: impl Fn(&'a str) -> Option<&'a str>) -> Vec<&'a str> {
    let mut values: Vec<_> = screens.iter().filter_map(|it| read(it)).collect();
    values.dedup();
    values
}

fn verdict(screen: &str) -> Option<&str> {
    screen.lines().nth(1)?.trim().split("  ").next()
}

/// Returns the text in the top border of a pane.
fn title<'a>(screen: &'a str, pane: &str) -> Option<&'a str> {
    let border = screen.split_once(&format!("┌ {pane}"))?.1.split('┐').next()?;
    Some(border.trim_matches([' ', '─']))
}

/// Recovers the broker with the option that `keys` select.
fn recover(terminal: &mut Terminal, keys: &str) {
    terminal.see("Next: press R");
    terminal.type_keys("R");
    terminal.see("(best)");
    terminal.type_keys(&format!("{keys}\r"));
    terminal.see("w Enable changes");
    confirm(terminal);
    terminal.see("STOPPED (recovered)");
}

#[test]
fn the_demo_leads_from_the_scan_to_a_healthy_broker() {
    let (temp, mut terminal) = demo((160, 45), &[]);
    let scan = screens_until(&mut terminal, "DO NOT START");
    let percents = values(&scan, |it| Some(it.lines().nth(1)?.split_once('%')?.0));
    assert!(percents.len() >= 3, "{percents:?}");
    terminal.see("simulated volumes. Brokers 1 and 2 are recorded.");
    recover(&mut terminal, "");
    let safe = terminal.see("Next: press B to start");
    assert_eq!(verdict(&safe), Some("SAFE TO START"), "{safe}");

    terminal.type_keys("B");
    terminal.see("Demo: a recording of real Kafka");
    terminal.see("STARTING");
    let startup = screens_until(&mut terminal, "HEALTHY");
    let mut verdicts = values(&startup, verdict);
    verdicts.retain(|it| *it != "CHECKING");
    assert_eq!(verdicts, ["STARTING", "CATCHING UP", "HEALTHY"]);
    for pane in ["2 Recovery", "3 Segments"] {
        let titles = values(&startup, |it| title(it, pane));
        assert!(titles.len() >= 2, "{pane}: {titles:?}");
    }
    let free = values(&startup, |it| it.split_once(" MiB free")?.0.rsplit(' ').next());
    assert!(free.len() >= 2, "{free:?}");
    assert!(!startup.iter().any(|it| it.contains("(0%, about 0 s left)")));
    let in_sync = values(&startup, |it| {
        let row = it.split_once("3 this")?.1;
        row.split_whitespace().find(|word| word.ends_with("/19"))
    });
    assert!(matches!(in_sync[..], ["0/19", _, .., "19/19"]), "{in_sync:?}");
    terminal.wait_for("the end of Kafka's retention check", |it| !it.contains("delete now"));
    // Without the salvage, Kafka deletes the three segments after segment 1531.
    assert!(folder(&temp).unwrap().join("data1/payments-1/00000000000000002425.log").exists());
    terminal.see("The recording ends here.");
    terminal.type_keys("q");
    assert!(terminal.end());
    assert_eq!(folder(&temp), None);
}

#[test]
#[ignore = "slow"]
fn a_late_start_is_replayed_on_the_clock_of_the_viewer() {
    let (_temp, mut terminal) = demo((120, 32), &["--now", "2026-12-26T10:30:00Z"]);
    recover(&mut terminal, "");
    terminal.see("press B to start");
    terminal.type_keys("B");
    let screen = screens_until(&mut terminal, "HEALTHY").pop().unwrap();
    assert!(screen.lines().next().unwrap().contains(" 10:3"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn the_startup_is_not_replayed_after_another_repair() {
    let (_temp, mut terminal) = demo((120, 32), &[]);
    recover(&mut terminal, "j");
    let screen = terminal.see("start the broker");
    assert!(!screen.contains("press B"), "{screen}");
    terminal.type_keys("B");
    terminal.see_wrapped("only a recording of the startup after the recommended recovery");
}

#[test]
#[ignore = "slow"]
fn commands_on_the_folder_see_the_same_volumes_and_version() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (120, 32));
    terminal.see("MiB free");
    let config = folder(&temp).unwrap().join("server.properties");
    let out = |command| run(temp.path(), &["--config", config.to_str().unwrap(), command]).out;
    let volumes = out("volumes");
    assert!(volumes.contains("12.0 MiB") && volumes.contains("16.0 MiB"), "{volumes}");
    let preflight = out("preflight");
    assert!(preflight.contains("DO NOT START") && !preflight.contains("--kafka-version"), "{preflight}");
}

#[test]
#[ignore = "slow"]
fn a_partition_moves_between_the_simulated_volumes() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (120, 32));
    terminal.see("Next: press R");
    let demo = folder(&temp).unwrap();
    let [config, to] = ["server.properties", "data2"].map(|it| demo.join(it).display().to_string());
    let words = ["--config", &config, "move", "clicks-1", "--to", &to, "--apply", "--yes-to-all"];
    let state = demo.join("state").display().to_string();
    run(temp.path(), &[&["--state-dir", &state][..], &words].concat()).exits(0);
    assert!(demo.join("data2/clicks-1").exists() && !demo.join("data1/clicks-1").exists());
}
