//! What a route leaves for later: the limits that wait for the broker, and the mark of an unfinished run.

use serde_json::Value;
use test_support::program::open_terminal;

use super::remembered::replace_value;
use super::{archives_since, folder, inside_offline, on_host};
use crate::released::archive::Archive;

/// Returns the number of reminders in a status line, and the settings of the last step of its route.
fn waiting_limits(status: &Value) -> (usize, Value) {
    let last = status["route"]["steps"].as_array().unwrap().last().unwrap();
    assert_eq!(last["task"], "limit", "{status}");
    (status["in_force"].as_array().unwrap().len(), last["set"].clone())
}

#[test]
fn saved_limits_end_the_route_until_they_are_dropped() {
    if inside_offline() {
        for archive in archives_since("4f241081", "saved-limits") {
            archive.restore("host");
            let today = || waiting_limits(&on_host("host", "status").lines()[0]);
            let released = |name| waiting_limits(&archive.expected_lines(name)[0]);
            assert_eq!(today(), released("status"));
            on_host("host", "retention late --restore --after-start").exits(0);
            assert_eq!(today(), released("status-after-drop"));
        }
    }
}

/// Returns the rows of the steps that a screen shows as taken.
fn taken_steps(screen: &str) -> Vec<String> {
    let rows = screen.lines().filter_map(|line| line.split_once("│ ✓ ")?.1.split('│').next());
    let steps = rows.filter(|row| row.starts_with(|character: char| character.is_ascii_digit()));
    steps.map(|row| row.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

/// Restores `host`. The dashboard ignores a run after six hours, so the run gets the current time.
fn restore_run(archive: &Archive, host: &str) {
    archive.restore(host);
    let run = folder(host).join("state/routes").read_dir().unwrap().next().unwrap().unwrap().path();
    replace_value(&run, "/at", jiff::Timestamp::now().as_millisecond().into());
}

/// Opens the dashboard of `host`, and returns its screen once it shows `text`.
fn dashboard_with(host: &str, text: &str) -> String {
    let line = format!("--config /srv/{host}/server.properties --state-dir /srv/{host}/state --kafka-version 4.4.0");
    open_terminal(&line.split(' ').collect::<Vec<_>>(), &folder(host), (120, 40)).see(text)
}

#[test]
#[ignore = "slow"]
fn an_unfinished_run_can_be_continued_without_its_earlier_steps() {
    if inside_offline() {
        for archive in archives_since("4f241081", "route") {
            for host in ["waiting", "working"] {
                restore_run(&archive, host);
                assert_eq!(taken_steps(archive.text(&format!("expected/{host}.txt"))).len(), 1);
                let screen = dashboard_with(host, "w Continue");
                assert!(screen.contains("left this run unfinished") && taken_steps(&screen).is_empty(), "{screen}");
            }
        }
    }
}
