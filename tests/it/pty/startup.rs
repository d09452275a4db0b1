//! A broker that starts.

use test_support::volumes::remount_tmpfs;

use super::*;
use crate::cli::startup_advice::{DISK_FULL, full_host, log_startups, start};

/// The release that wrote the log dirs. An older one could not start on them.
const VERSION: [&str; 2] = ["--kafka-version", "4.4.0"];

#[test]
fn a_dashboard_opened_after_loading_shows_the_catch_up() {
    let temp = tempfile::tempdir().unwrap();
    broker(temp.path(), "");
    let log = std::fs::File::create(temp.path().join("server.log")).unwrap();
    let config = temp.path().join("server.properties");
    let _broker = FakeBroker::writing(&config, log.try_clone().unwrap());
    let registers = "[BrokerLifecycleManager id=1] Incarnation yfNGtVMURdq3XsgDPNkbNA of broker 1 in cluster c is now STARTING. (x)";
    for line in [BEGUN[0], registers, STARTED] {
        say(&log, line);
    }
    let mut terminal = dashboard_of(temp.path(), &[]);
    terminal.see("CATCHING UP");
    terminal.type_keys("2");
    terminal.see("The broker is not registered yet");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

#[test]
fn a_crash_loop_is_shown_while_the_broker_is_down() {
    if !inside() {
        return;
    }
    let temp = tempfile::tempdir().unwrap();
    broker(temp.path(), "");
    install_unit(temp.path(), "Type=notify\nTimeoutStartSec=5min\n");
    std::fs::create_dir(temp.path().join("logs")).unwrap();
    let log = std::fs::File::create(temp.path().join("logs/server.log")).unwrap();
    for line in BEGUN.repeat(3) {
        say(&log, line);
    }
    let mut terminal = dashboard_of(temp.path(), &[]);
    // This broker is also damaged, and that decides the verdict.
    terminal.see("The broker is in a crash loop.");
    terminal.type_keys("2b");
    terminal.see("CRASH LOOP: 3 failed startups in a row, each killed");
    terminal.see("Kill risk");
    terminal.see("TimeoutStartSec=5 min");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

/// Checks that the banner, `status`, its metrics and `preflight` give `label` for a broker that has logged `lines`.
fn assert_one_verdict(lines: &[&str], label: &str, name: &str) {
    let temp = tempfile::tempdir().unwrap();
    broker(temp.path(), "");
    let log = std::fs::File::create(temp.path().join("server.log")).unwrap();
    let config = temp.path().join("server.properties");
    let _broker = FakeBroker::writing(&config, log.try_clone().unwrap());
    for line in lines {
        say(&log, line);
    }
    let mut terminal = dashboard_of(temp.path(), &VERSION);
    terminal.wait_for(label, |screen| screen.lines().nth(1).is_some_and(|line| line.contains(label)));
    let metrics = temp.path().join("krescue.prom");
    for command in [&["status", "--prometheus", metrics.to_str().unwrap()][..], &["preflight"], &["verify"]] {
        let words = [&["--config", config.to_str().unwrap()][..], &VERSION, command, &["--json"]].concat();
        let line = run(temp.path(), &words).lines().pop().unwrap();
        assert_eq!(line["health"], name, "{line}");
    }
    let metrics = std::fs::read_to_string(metrics).unwrap();
    assert!(metrics.contains(&format!("verdict=\"{name}\"}} 1")), "{metrics}");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

#[test]
fn the_banner_and_the_commands_agree_on_a_startup() {
    assert_one_verdict(&BEGUN, "STARTING", "starting");
}

#[test]
fn the_banner_and_the_commands_agree_on_a_crash_loop() {
    assert_one_verdict(&BEGUN.repeat(3), "CRASH LOOP", "crash_loop");
}

#[test]
#[ignore = "slow"]
fn the_banner_stops_restarts_on_a_full_volume_and_waits_once_there_is_space() {
    if !inside() {
        return;
    }
    let host = full_host();
    log_startups(host.home(), DISK_FULL, &[160, 90, 20]);
    install_systemctl();
    let mut terminal = dashboard_of(host.home(), &VERSION);
    terminal.see("press H to stop the broker now");
    let _broker = start(host.home(), &BEGUN);
    let screen = terminal.see("Load partitions");
    assert!(screen.contains("CRASH LOOP") && screen.contains("the broker now"), "{screen}");
    remount_tmpfs(&host.path("data1"), "size=64m");
    terminal.see_wrapped("before it is gone.");
    terminal.see("Next: wait");
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

#[test]
fn a_read_only_dashboard_remembers_what_forbade_the_start() {
    let temp = tempfile::tempdir().unwrap();
    broker(temp.path(), "");
    let mut terminal = dashboard_of(temp.path(), &["--read-only", "--kafka-version", "4.4.0"]);
    terminal.see("Next: press R");
    let process = start(temp.path(), &BEGUN);
    terminal.see("The last check found");
    terminal.see(&format!("kill -9 {}", process.id()));
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

/// The dashboard offers to stop a broker only if the host has the program for it.
fn install_systemctl() {
    std::fs::create_dir("/run/bin").unwrap();
    std::fs::copy("/bin/false", "/run/bin/systemctl").unwrap();
}
