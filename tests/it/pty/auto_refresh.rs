//! An open dashboard follows the host without a key press.

use std::fs;

use test_support::ports::stop_listening;

use super::*;
use crate::cli::last_stop::{SIGTERM, StoppedBroker, WRONG_PASSWORD};

fn open(host: &StoppedBroker) -> Terminal {
    let state = host.path("state/krescue");
    dashboard_of(host.home(), &["--kafka-version", "4.4.0", "--state-dir", state.to_str().unwrap()])
}

#[test]
fn a_startup_that_fails_between_two_polls_withdraws_the_all_clear() {
    let host = StoppedBroker::new();
    // A broker that has run has written its high watermarks.
    for dir in ["data1", "data2"] {
        let checkpoint = fs::File::open(host.path(dir).join("replication-offset-checkpoint"));
        checkpoint.unwrap().set_modified(jiff::Timestamp::now().try_into().unwrap()).unwrap();
    }
    host.log(&[BEGUN[0], STARTED, SIGTERM]);
    let mut terminal = open(&host);
    terminal.see("SAFE TO START");
    terminal.see_in_verdict("SIGTERM stopped the broker at");
    host.fail(WRONG_PASSWORD);
    terminal.see("START WITH CARE");
    terminal.see_wrapped("keystore password was incorrect");
    terminal.see("ssl.keystore.password");
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn a_freed_port_is_noticed() {
    let host = StoppedBroker::new();
    let taken = host.fail_on_port();
    let mut terminal = open(&host);
    terminal.see("DO NOT START");
    stop_listening(taken);
    terminal.see("SAFE TO START");
    terminal.see_in_verdict("That cause is gone.");
    terminal.quit_with(":quit\r");
}

#[test]
fn log_dirs_that_come_back_are_noticed() {
    let host = StoppedBroker::new();
    let dirs = ["data1", "data2"].map(|dir| (host.path(dir), host.path(&format!("{dir}.away"))));
    for (dir, away) in &dirs {
        fs::rename(dir, away).unwrap();
    }
    let mut terminal = open(&host);
    terminal.see("krescue cannot list the log dirs");
    for (dir, away) in &dirs {
        fs::rename(away, dir).unwrap();
    }
    terminal.see("SAFE TO START");
    terminal.quit_with(":quit\r");
}

#[test]
#[ignore = "slow"]
fn a_broker_is_followed_from_its_launch_to_its_stop() {
    let host = StoppedBroker::new();
    let mut terminal = open(&host);
    terminal.see("SAFE TO START");
    let log = host.open("broker.txt");
    let config = host.path("server.properties");
    let broker = FakeBroker::with_open_files(&config, host.open("out"), &[&host.path("broker.txt")]);
    terminal.see("STARTING");
    say(&log, BEGUN[0]);
    say(&log, STARTED);
    terminal.wait_for("the end of the startup", |screen| !screen.contains("STARTING"));
    fs::create_dir(host.path("data1/brand-new-0")).unwrap();
    terminal.type_keys("2/brand\r");
    terminal.see("brand-new-0");
    fs::remove_dir(host.path("data1/brand-new-0")).unwrap();
    say(&log, SIGTERM);
    terminal.see("STOPPING");
    drop(broker);
    terminal.see("STOPPED");
    terminal.quit_with(":quit\r");
}

#[test]
fn a_guessed_version_is_marked_until_the_broker_shows_its_own() {
    let host = StoppedBroker::new();
    let mut terminal = dashboard_of(host.home(), &[]);
    terminal.see("(guess)");
    let _broker = FakeBroker::writing(&host.path("server.properties"), host.open("out"));
    let screen = terminal.see("Kafka 4.1.2");
    assert!(!screen.contains("(guess)"), "{screen}");
    terminal.quit_with(":quit\r");
}
