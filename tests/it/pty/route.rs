//! The whole route on one screen, and its run.

use test_support::namespace::needs_privileges;

use super::demos::demo;
use super::*;

/// Opens the route, and confirms it. Returns its first screen.
fn run_route(terminal: &mut Terminal, key: &str) -> String {
    terminal.see("Next: press R");
    terminal.type_keys("R");
    let screen = terminal.see(key);
    confirm(terminal);
    screen
}

/// Returns the titles of the steps that begin with `mark`.
fn steps(screen: &str, mark: char) -> Vec<String> {
    let rows = screen.lines().filter_map(|line| line.split_once(&format!("│ {mark} ")));
    let titles = rows.filter_map(|(_, row)| {
        row.strip_prefix(|character: char| character.is_ascii_digit())?.trim().split("  ").next()
    });
    titles.map(str::to_owned).collect()
}

#[test]
#[ignore = "slow"]
fn one_confirmation_takes_the_full_disk_to_healthy() {
    if !needs_privileges() {
        return;
    }
    let (_temp, mut terminal) = demo(&["full-disk"], (80, 24));
    let first = run_route(&mut terminal, "w Run all");
    for text in ["CRASH LOOP", "1  Stop the restart loop", "Limit clicks", "records of clicks", "levels off at"] {
        assert!(first.contains(text), "{text}\n{first}");
    }
    // The limit is enough for both volumes, so the moves are left to the capacity advice.
    assert!(!first.contains("Move") && !first.contains("is full again"), "{first}");
    terminal.wait_for("the start", |screen| steps(screen, '✓').len() >= 4);
    terminal.see_wrapped("Kafka checks retention within");
    // The run watches the volumes for a minute after the start.
    terminal.wait_for("the second half of the watch", |screen| {
        (1..=30).any(|seconds| screen.contains(&format!("for {seconds} s more")))
    });
    let last = terminal.see("The run has finished.");
    terminal.see("HEALTHY");
    let taken = steps(&last, '✓');
    let verbs: Vec<&str> = taken.iter().filter_map(|title| title.split(' ').next()).collect();
    assert!(verbs.starts_with(&["Stop", "Delete", "Recover", "Start"]) && verbs.contains(&"Limit"), "{last}");
    assert!(last.contains("READ-ONLY"), "{last}");
    terminal.press_escape();
    terminal.type_keys("U");
    terminal.see("Recover the broker");
}

#[test]
#[ignore = "slow"]
fn a_read_only_session_shows_the_route_and_cannot_run_it() {
    let (_temp, mut terminal) = demo(&["--read-only"], (80, 24));
    terminal.see("Next: press R");
    terminal.type_keys("R");
    let screen = terminal.see("Changes cannot be enabled");
    assert!(screen.contains("Start the broker") && !screen.contains("w Run all"), "{screen}");
    terminal.type_keys("w\r");
    let details = terminal.see("when its turn has come");
    assert!(details.contains("READ-ONLY"), "{details}");
}

#[test]
#[ignore = "slow"]
fn a_run_waits_at_a_start_that_it_cannot_make_and_the_next_dashboard_continues() {
    let home = tempfile::tempdir().unwrap();
    krescue::demo::write_crashed(home.path()).unwrap();
    let mut terminal = dashboard_of(home.path(), &[]);
    run_route(&mut terminal, "w Run all");
    let waiting = terminal.see("The run waits for you.");
    assert_eq!(steps(&waiting, '▶'), ["Start the broker"], "{waiting}");
    drop(terminal);

    let mut terminal = dashboard_of(home.path(), &[]);
    let found = terminal.see("w Continue");
    assert!(found.contains("An earlier dashboard has left this run unfinished."), "{found}");
    assert_eq!(steps(&waiting, '✓').len(), 1, "{waiting}");
    assert!(steps(&found, '✓').is_empty() && found.contains("1  Start the broker"), "{found}");
}

#[test]
#[ignore = "slow"]
fn a_saved_limit_that_deletes_more_than_its_cleanup_needs_another_confirmation() {
    let (_temp, mut terminal) = demo(&["retention"], (120, 32));
    terminal.see("SAFE TO START");
    terminal.see("› clicks ");
    terminal.type_keys("W");
    terminal.see("Retention time");
    terminal.type_keys("2d\r");
    // The other brokers answer, so the operator must ask for the setting.
    terminal.see("t Also set the limit");
    terminal.type_keys("t");
    terminal.see_wrapped("krescue will limit clicks to 2 days for good");
    confirm(&mut terminal);
    terminal.see_wrapped("krescue sends the limit once the broker answers");
    terminal.see("press B");
    terminal.type_keys("B");
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see_wrapped("it would delete more of clicks than you have confirmed");
    terminal.type_keys("R");
    terminal.see("Change the config of clicks");
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see_wrapped("Kafka checks retention within");
}
