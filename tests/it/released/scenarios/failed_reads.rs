//! Plans, status lines and recordings that report a failed file operation. They have the errno only in a sentence.

use test_support::program::open_terminal;

use super::{apply_as_shown, archives_since, assert_log_dirs, inside_offline};
use crate::released::archive::Archive;

/// In the hosts named `-dir`, a whole log dir could not be listed.
const HOSTS: [&str; 4] = ["eio", "eio-dir", "eacces", "eacces-dir"];

fn archives() -> impl Iterator<Item = Archive> {
    archives_since("4f241081", "failed-reads")
}

#[test]
#[ignore = "slow"]
fn a_plan_still_leaves_out_what_it_could_not_read() {
    if inside_offline() {
        for archive in archives() {
            for host in ["eio", "eio-dir", "eacces"] {
                archive.restore(host);
                let ran = apply_as_shown(&archive, host, "recover");
                assert_eq!(ran.finding("unreadable")["severity"], "fatal");
                let released = archive.expected_lines(&format!("{host}-apply")).pop().unwrap();
                for field in ["exit", "class", "unreadable", "loss_account", "next_code", "next_command"] {
                    assert_eq!(ran.summary()[field], released[field], "{field} of {host}");
                }
                assert_log_dirs(&archive, host, &format!("{host}-applied"));
            }
        }
    }
}

#[test]
fn a_status_line_is_merged_with_the_same_verdict() {
    for archive in archives() {
        for (host, verdict) in HOSTS.into_iter().zip(["DO NOT START", "DO NOT START", "unknown", "unknown"]) {
            let file = format!("{host}-status.json");
            let merge =
                |format: &str| archive.with_files(&[&file], &format!("status --merge {file}{format}")).1.exits(3);
            archive.assert_same_lines(&merge(" --json"), "status", &format!("{host}-merge"));
            // Only the table shows what krescue has read of the line. Denied access makes its counts unknown.
            let [released, today] = [archive.text(&format!("expected/{host}-merge.txt")), &merge("").out].map(cells);
            assert!(released.iter().any(|cell| cell == verdict), "{released:?}");
            assert_eq!(today, released);
        }
    }
}

fn split_columns(row: &str) -> impl Iterator<Item = String> {
    row.split("  ").map(str::trim).filter(|cell| !cell.is_empty()).map(str::to_owned)
}

/// Returns the host's cells in the table of `status --merge`, without the sentence in the last column.
fn cells(table: &str) -> Vec<String> {
    split_columns(table.lines().find(|line| line.starts_with("kafka-01")).unwrap()).take(8).collect()
}

/// Returns the verdict of a dashboard, and the state and the finding in each row about a log dir.
fn conclusions(screen: &str) -> Vec<Vec<String>> {
    let verdict = split_columns(screen.lines().nth(1).unwrap_or_default()).take(1).collect();
    let rows = screen.lines().filter_map(|line| Some(line.split_once(" Log dir data")?.1));
    std::iter::once(verdict).chain(rows.map(|row| split_columns(row).take(3).collect())).collect()
}

/// EIO forbids the start. EACCES does not, because the broker's user may have access.
#[test]
#[ignore = "slow"]
fn a_recording_gives_the_same_verdict_and_blames_the_same_cause() {
    for archive in archives() {
        for (host, cause) in HOSTS.into_iter().zip(["Failed disk", "Failed disk", "Unreadable", "Unreadable"]) {
            let released = conclusions(archive.text(&format!("expected/{host}-replay.txt")));
            assert!(released.iter().any(|row| *row == ["1", "Warning", cause]), "{released:?}");

            let file = format!("{host}-check.jsonl");
            archive.assert_replayed_whole(&file);
            let (folder, _) = archive.with_files(&[&file], "--version");
            let mut terminal = open_terminal(&["replay", &file, "--speed", "1000"], folder.path(), (120, 40));
            terminal.see("The recording ends here");
            terminal.type_keys("2");
            terminal.wait_for(&format!("{released:?}"), |screen| conclusions(screen) == released);
        }
    }
}
