//! The demos with their simulated brokers, on and off the guided path, as a user without privileges.

use std::os::unix::fs::PermissionsExt as _;

use tempfile::TempDir;
use test_support::test_host::unprivileged_program;

use super::*;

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
    entries.map(|entry| entry.unwrap().path()).find(|path| path.is_dir())
}

/// Returns every screen up to the first with the verdict `end`.
fn screens_until(terminal: &mut Terminal, end: &str) -> Vec<String> {
    let mut screens = vec![terminal.text()];
    let begin = Instant::now();
    while let Some(last) = screens.last().filter(|screen| verdict(screen) != Some(end)) {
        assert!(begin.elapsed() < 2 * TIMEOUT, "no {end}:\n{last}");
        screens.push(terminal.wait_for("another screen", |screen| screen != last));
    }
    screens
}

/// Returns the successive values that `read` finds on the screens.
fn values<'a>(screens: &'a [String], read: impl Fn(&'a str) -> Option<&'a str>) -> Vec<&'a str> {
    let mut values: Vec<_> = screens.iter().filter_map(|screen| read(screen)).collect();
    values.dedup();
    values
}

fn verdict(screen: &str) -> Option<&str> {
    screen.lines().nth(1)?.trim().split("  ").next()
}

/// Opens a plan or the dialog of the service with `keys`, and confirms it.
fn apply(terminal: &mut Terminal, keys: &str) {
    if keys == "R" {
        terminal.open_step();
    } else {
        terminal.type_keys(keys);
    }
    terminal.see("w Enable changes");
    confirm(terminal);
}

fn see_verdict(terminal: &mut Terminal, wanted: &str) {
    terminal.wait_for(wanted, |screen| verdict(screen) == Some(wanted));
}

fn start(terminal: &mut Terminal) {
    terminal.see("press B");
    apply(terminal, "B");
    see_verdict(terminal, "HEALTHY");
}

fn stop(terminal: &mut Terminal) {
    apply(terminal, "H");
    terminal.see("STOPPED (clean)");
}

/// Returns the segments of a partition dir, joined.
fn log(dir: &Path) -> Vec<u8> {
    let mut paths: Vec<_> = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| path.extension().is_some_and(|suffix| suffix == "log"));
    paths.sort();
    paths.iter().flat_map(|path| std::fs::read(path).unwrap()).collect()
}

/// Runs a command on the demo's folder, as from another terminal.
fn command(temp: &TempDir, line: &str) -> test_support::program::RunOutput {
    let config = folder(temp).unwrap().join("server.properties");
    let home = tempfile::tempdir().unwrap();
    run(home.path(), &["--config", config.to_str().unwrap()].into_iter().chain(line.split(' ')).collect::<Vec<_>>())
}

/// Recovers the broker with the option that `keys` select.
fn recover(terminal: &mut Terminal, keys: &str) {
    terminal.see("Next: press R");
    terminal.open_step();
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
    let percents = values(&scan, |screen| Some(screen.lines().nth(1)?.split_once('%')?.0));
    assert!(percents.len() >= 3, "{percents:?}");
    terminal.see("The brokers and the volumes are simulated.");
    recover(&mut terminal, "");
    let safe = terminal.see("Next: press B to start");
    assert_eq!(verdict(&safe), Some("SAFE TO START"), "{safe}");

    apply(&mut terminal, "B");
    terminal.see("STARTING");
    let startup = screens_until(&mut terminal, "HEALTHY");
    let mut verdicts = values(&startup, verdict);
    verdicts.retain(|verdict| *verdict != "CHECKING");
    assert_eq!(verdicts, ["STARTING", "CATCHING UP", "HEALTHY"]);
    let in_sync = values(&startup, |screen| {
        let row = screen.split_once("3 this")?.1;
        row.split_whitespace().find(|word| word.ends_with("/19"))
    });
    assert!(matches!(in_sync[..], ["0/19", _, .., "19/19"]), "{in_sync:?}");
    terminal.wait_for("the end of Kafka's retention check", |screen| !screen.contains("delete now"));
    // Without the salvage, Kafka deletes the three segments after segment 1531.
    assert!(folder(&temp).unwrap().join("data1/payments-1/00000000000000002425.log").exists());
    assert!(!folder(&temp).unwrap().join("data1/metrics-0/00000000000000000000.log").exists());
    assert_eq!(command(&temp, "replicas --json").exits(0).summary()["out_of_sync"], 0);
    for report in ["status", "groups", "transactions"] {
        command(&temp, report).exits(0);
    }
    terminal.type_keys("q");
    assert!(terminal.end());
    assert_eq!(folder(&temp), None);
}

#[test]
#[ignore = "slow"]
fn a_late_start_runs_on_the_clock_of_the_viewer() {
    let (_temp, mut terminal) = demo((120, 32), &["--now", "2026-12-26T10:30:00Z"]);
    recover(&mut terminal, "");
    terminal.see("press B to start");
    apply(&mut terminal, "B");
    let screen = screens_until(&mut terminal, "HEALTHY").pop().unwrap();
    assert!(screen.lines().next().unwrap().contains(" 10:3"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn a_start_against_the_verdict_loses_what_real_kafka_deletes() {
    let (temp, mut terminal) = demo((160, 45), &[]);
    terminal.see("Next: press R");
    apply(&mut terminal, "B");
    terminal.see("19/19");
    assert_ne!(verdict(&terminal.text()), Some("HEALTHY"));
    stop(&mut terminal);
    // `demo-data/README.md` has the result of Kafka 4.4.0.
    let checkpoint = std::fs::read_to_string(folder(&temp).unwrap().join("data1/replication-offset-checkpoint"));
    assert!(checkpoint.unwrap().contains("payments 1 1660\n"));
}

#[test]
#[ignore = "slow"]
fn a_truncation_is_refetched_and_a_new_retention_outlasts_a_restart() {
    let (temp, mut terminal) = demo((160, 45), &[]);
    terminal.see("Next: press R");
    let orders = folder(&temp).unwrap().join("data1/orders-1");
    let whole = log(&orders);
    apply(&mut terminal, ":truncate orders-1 to-offset 100\r");
    terminal.see_wrapped("The log end offset of orders-1 is now");
    assert!(log(&orders).len() < whole.len() / 10);
    recover(&mut terminal, "");
    start(&mut terminal);
    assert!(log(&orders).starts_with(&whole));

    terminal.type_keys("1");
    let free = |screen: &str| screen.split_once(" MiB free")?.0.rsplit(' ').next()?.parse::<f64>().ok();
    terminal.wait_for("no expired segment", |screen| free(screen).is_some() && !screen.contains("delete now"));
    // The pane may still show the free space from before the refetch.
    let before = command(&temp, "volumes --json").kind("volume")[0]["free"].as_f64().unwrap() / f64::from(1 << 20);
    terminal.type_keys("3/orders\r");
    terminal.see("› orders");
    terminal.type_keys("W");
    terminal.see("Retention time");
    apply(&mut terminal, "1d\r");
    terminal.see("broker 3: 660 KiB");
    assert!(log(&orders).len() < whole.len() / 4);
    terminal.press_escape();
    terminal.wait_for("the rest of orders", |screen| {
        screen.lines().any(|row| row.contains(" 55.8 KiB") && row.contains("1 day"))
    });
    terminal.type_keys("1");
    terminal.wait_for("more free space", |screen| free(screen) > Some(before + 0.4));

    stop(&mut terminal);
    command(&temp, "verify").exits(0);
    start(&mut terminal);
    assert!(command(&temp, "retention orders").exits(0).out.contains("86400000"));
    let kept = log(&orders);
    let refused = command(&temp, "delete-records orders-1 --delete-before 2000 --apply --yes-to-all");
    assert!(refused.exit != 0 && refused.err.contains("this is a demo") && log(&orders) == kept, "{refused:?}");
}

#[test]
#[ignore = "slow"]
fn the_full_disk_is_full_and_then_projected_to_fill_again() {
    let (_temp, mut terminal) = demo((160, 45), &["full-disk"]);
    demos::stop_the_loop(&mut terminal);
    terminal.wait_for("a full volume", |screen| screen.lines().any(|row| row.contains(" 0 B") && row.contains("100%")));
    terminal.type_keys("F");
    terminal.see("Press Space if this is no longer needed");
    apply(&mut terminal, " \r");
    terminal.wait_for("a step after the cleanup", |screen| {
        screen.contains("START WITH CARE") && screen.contains("Next: press")
    });
    // Without the limit, the flood continues.
    apply(&mut terminal, "B");
    screens_until(&mut terminal, "DISK FILLING");
    terminal.see("will be full in");
}

#[test]
#[ignore = "slow"]
fn a_cordon_is_read_back_from_the_settings_of_the_broker() {
    let (_temp, mut terminal) = demo((160, 45), &["retention"]);
    start(&mut terminal);
    terminal.type_keys("4v");
    terminal.see("/var/lib/kafka/data");
    apply(&mut terminal, "xC");
    terminal.see("in effect, read back from broker 3");
}

#[test]
#[ignore = "slow"]
fn the_boot_demo_fills_all_four_panes_until_the_broker_is_healthy() {
    let (_temp, mut terminal) = demo((160, 45), &["boot"]);
    let facts = ["STARTING", "KiB/s", "281 KiB", "MiB free", "0/19"];
    terminal.wait_for("a fact of each pane", |screen| facts.iter().all(|fact| screen.contains(fact)));
    let screens = screens_until(&mut terminal, "HEALTHY");
    assert!(!values(&screens, verdict).contains(&"DEGRADED"));
}

#[test]
#[ignore = "slow"]
fn the_broker_starts_after_an_election_and_after_a_rebuild_of_its_metadata() {
    for scenario in ["no-leader", "metadata"] {
        let (_temp, mut terminal) = demo((160, 45), &[scenario]);
        terminal.see("Next: press R");
        apply(&mut terminal, "R");
        start(&mut terminal);
        stop(&mut terminal);
        start(&mut terminal);
    }
}

#[test]
fn the_simulated_broker_does_not_start_on_a_log_dir_outside_its_folder() {
    let temp = tempfile::tempdir().unwrap();
    let outside = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo", "retention"], temp.path(), (160, 45));
    terminal.see("Next: press B");
    let dir = folder(&temp).unwrap().join("data2");
    let moved = outside.path().join("data2");
    std::fs::rename(&dir, &moved).unwrap();
    std::os::unix::fs::symlink(&moved, &dir).unwrap();
    let before = contents(&moved);
    apply(&mut terminal, "B");
    terminal.see_wrapped("is outside the demo's folder");
    assert!(contents(&moved) == before);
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
    let [config, to] = ["server.properties", "data2"].map(|name| demo.join(name).display().to_string());
    let words = ["--config", &config, "move", "clicks-1", "--to", &to, "--apply", "--yes-to-all"];
    let state = demo.join("state").display().to_string();
    run(temp.path(), &[&["--state-dir", &state][..], &words].concat()).exits(0);
    assert!(demo.join("data2/clicks-1").exists() && !demo.join("data1/clicks-1").exists());
}
