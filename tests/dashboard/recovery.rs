//! The Recovery pane after the check.

use crossterm::event::KeyCode;

use super::fixtures::crashed;
use super::screen_state::{line_with, selected};
use super::session::Session;

fn scanned() -> Session {
    let mut session = crashed();
    session.type_keys("2");
    session
}

#[test]
fn the_smallest_overview_names_the_worst_partition_and_its_loss() {
    let screen = crashed().screen(80, 24);
    assert!(screen.lines().take(3).any(|line| line.contains("payments-1")), "{screen}");
    assert!(screen.contains(" 208 records at risk ┐"), "{screen}");
}

#[test]
fn healthy_partitions_are_folded_and_stay_reachable() {
    let has_row = |session: &mut Session| {
        let screen = session.screen(200, 50);
        let is_row = |line: &str| line.contains("audit-0") && line.contains(" data");
        screen.lines().filter(|line| line.starts_with('│')).any(is_row)
    };
    let mut session = scanned();
    assert!(!has_row(&mut session));
    line_with(&session.screen(120, 32), "▸ 16 partitions");
    for keys in ["Gk\n", "z", "/audit\n", ">", "o"] {
        let mut session = scanned();
        session.type_keys(keys);
        assert!(has_row(&mut session), "{keys:?}");
    }
    session.type_keys(":audit-0\n");
    session.press(KeyCode::Esc);
    assert_eq!(selected(&mut session), "audit-0");
    session.type_keys(" gzz");
    assert!(has_row(&mut session), "a marked partition is never folded");
}
