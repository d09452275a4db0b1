//! A server log that lacks lines because of its level. The process and the files outrank it.

use std::fs;
use std::net::TcpListener;
use std::os::fd::OwnedFd;

use test_support::fake_broker::FakeBroker;
use test_support::program::run;

use super::last_stop::StoppedBroker;
use super::watch::BEGUN;
use crate::input::server_log::logs;

#[test]
fn a_real_log_has_the_same_outcome_without_the_info_lines_of_kafka_server() {
    let home = tempfile::tempdir().unwrap();
    let outcome = |log: &str| {
        let ran = crate::input::piped(home.path(), &["watch", "--log", "-", "--json"], log.as_bytes());
        ran.lines().pop().unwrap()["outcome"].clone()
    };
    for (name, expected) in [
        ("3.9.1-crash-boot-2-threads-then-clean-stop.log", "stopped_after_start"),
        ("4.4.0-crash-boot-1-thread.log", "up"),
        ("4.4.0-sigterm-during-recovery.log", "stopped"),
    ] {
        let whole = String::from_utf8_lossy(logs()[name].as_ref()).into_owned();
        let quiet =
            whole.split_inclusive('\n').filter(|line| !(line.contains("] INFO ") && line.contains("(kafka.server.")));
        assert_eq!([outcome(&whole), outcome(&quiet.collect::<String>())], [expected; 2], "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn an_open_port_ends_a_startup_whose_log_does_not() {
    let host = StoppedBroker::new();
    let port = OwnedFd::from(TcpListener::bind(("127.0.0.1", host.port)).unwrap());
    let _broker = FakeBroker::with_open_files(&host.path("server.properties"), port, &[&host.path("logs/server.log")]);
    host.log(&BEGUN[..1]);
    let ran = run(host.home(), &["--config", "server.properties", "watch", "--json"]);
    assert_eq!(ran.lines().pop().unwrap()["outcome"], "up");
}

#[test]
fn only_markers_from_the_last_run_show_a_shutdown_that_was_not_logged() {
    let host = StoppedBroker::new();
    host.log(&BEGUN[..1]);
    let logged_at = test_support::fixture::modified(&host.path("logs/server.log"));
    let seconds = std::time::Duration::from_secs(5);
    for (closed_at, outcome) in [(logged_at - seconds, "startup_killed"), (logged_at + seconds, "stopped")] {
        for marker in ["data1/.kafka_cleanshutdown", "data2/.kafka_cleanshutdown"].map(|name| host.path(name)) {
            fs::write(&marker, r#"{"version":0,"brokerEpoch":7}"#).unwrap();
            test_support::fixture::set_modified(&marker, closed_at);
        }
        let ran = run(host.home(), &["--config", "server.properties", "--kafka-version", "4.4.0", "status", "--json"]);
        assert_eq!(ran.lines().pop().unwrap()["last_stop"]["outcome"], outcome);
    }
}
