//! A result that is taller than the terminal ends with its verdict.

use test_support::demo::write_only_copy;

use super::*;

/// Runs a command on a crashed broker in a terminal of `rows`, and returns every line that it printed.
fn printed(command: &str, rows: u16) -> Vec<String> {
    let temp = tempfile::tempdir().unwrap();
    let dirs: Vec<_> = write_only_copy(temp.path()).log_dirs.iter().map(|dir| dir.display().to_string()).collect();
    let line = format!("--log-dirs {} --kafka-version 4.4.0 --color never {command}", dirs.join(","));
    let terminal = open_terminal(&line.split(' ').collect::<Vec<_>>(), temp.path(), (80, rows));
    let bytes: Vec<u8> = std::iter::from_fn(|| terminal.output.recv_timeout(TIMEOUT).ok()).flatten().collect();
    let mut screen = vt100::Parser::new(2000.try_into().unwrap(), 80.try_into().unwrap(), 0);
    screen.process(&bytes);
    screen.screen().contents().lines().map(str::to_owned).collect()
}

fn last_paragraph(lines: &[String]) -> &[String] {
    lines.rsplit(String::is_empty).next().unwrap()
}

#[test]
fn each_long_result_ends_with_its_verdict() {
    for command in ["preflight", "status", "scan", "verify", "recover", "volumes", "segments", "metadata check"] {
        let lines = printed(command, 4);
        let last = last_paragraph(&lines);
        assert!(last.len() < lines.len() && lines.starts_with(last), "{command}: {lines:#?}");
    }
}

#[test]
fn a_verdict_is_repeated_only_for_people_who_no_longer_see_it() {
    let count = |command, rows| printed(command, rows).iter().filter(|line| line.starts_with("DO NOT START")).count();
    assert_eq!([count("preflight", 10), count("preflight", 200), count("preflight --json", 10)], [2, 1, 1]);
}

#[test]
fn an_applied_plan_ends_with_its_result() {
    let lines = printed("recover --like-kafka --apply --yes-to-all", 4);
    assert!(last_paragraph(&lines)[0].starts_with("Recovered "), "{lines:#?}");
}
