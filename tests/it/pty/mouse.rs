//! The mouse, the order of tables, and the copy of a command.

use base64::Engine as _;
use test_support::terminal::confirmation_phrase;
use vt100::MouseProtocolMode;

use super::*;

const WHEEL_DOWN: &str = "\x1b[<65;10;10M";

fn demo(temp: &Path) -> Terminal {
    let mut terminal = open_terminal(&["demo"], temp, (120, 32));
    terminal.see("Next: press R");
    terminal
}

#[test]
#[ignore = "slow"]
fn the_demo_is_recovered_by_clicks_but_no_click_confirms() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = demo(temp.path());
    terminal.click("Next: press R");
    terminal.click("R Next step only");
    terminal.click("Salvage the damaged batches");
    terminal.click("file operations");
    terminal.click("d Hide");
    terminal.see("d Details");
    terminal.click("w Enable changes");
    assert_eq!(confirmation_phrase(&mut terminal), None);
    terminal.click("y Apply");
    terminal.see("A click never confirms a plan");
    terminal.click("Esc Cancel");
    terminal.click("w Enable changes");
    confirmation_phrase(&mut terminal);
    // The phrase of earlier releases still works.
    terminal.type_keys("19 partitions\r");
    terminal.see("SAFE TO START");
    terminal.click("Recovered 19 partitions");
    terminal.see("Enter Review the undo");
    terminal.quit_with("\x03");
}

#[test]
fn a_click_on_a_hint_presses_its_key() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo", "retention"], temp.path(), (120, 32));
    terminal.see("SAFE TO START");
    terminal.click("Demo: press W");
    terminal.see("Retention time");
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn a_click_on_a_key_in_a_sentence_presses_it() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = demo(temp.path());
    terminal.see("Next: press R");
    terminal.click("press R");
    terminal.see("┌ Bring broker 3 back ");
    terminal.quit_with("\x03");
}

#[test]
fn clicks_select_and_sort_and_the_selection_stays_on_its_row() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = demo(temp.path());
    terminal.click("3 Segments  4");
    terminal.see("RETENTION");
    terminal.type_keys("/-\r");
    terminal.wait_for("all partitions", |screen| screen.contains("PARTITION") && screen.contains("Clear filter"));
    terminal.click("clicks-0 ");
    terminal.see("› clicks-0");
    terminal.click("PARTITION");
    let screen = terminal.see("PARTITION▲");
    let place = |name| screen.find(name).unwrap();
    assert!(place("audit-0") < place("› clicks-0") && place("› clicks-0") < place("metrics-0"), "{screen}");
    terminal.type_keys(WHEEL_DOWN);
    terminal.see("› clicks-1");
    terminal.type_keys("o");
    terminal.see("PARTITION▼");
    terminal.type_keys("jx");
    let menu = terminal.see("Actions for clicks-0");
    assert!(menu.contains("Salvage") && !menu.contains("Truncate payments-1"), "{menu}");
    terminal.click("Esc Close");
    terminal.see("? Help");
    terminal.click("2 Recovery  3");
    terminal.see("STATE▲");
    terminal.click("SIZE");
    assert!(terminal.see("SIZE▼").contains("› payments-1"));
    terminal.click("? Help");
    terminal.see("Search:");
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn a_key_and_a_setting_leave_the_mouse_to_the_terminal() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = demo(temp.path());
    let mode = |terminal: &Terminal| terminal.screen.screen().mouse_protocol_mode();
    assert_eq!(mode(&terminal), MouseProtocolMode::PressRelease);
    terminal.type_keys("M");
    terminal.see("The mouse is off");
    assert_eq!(mode(&terminal), MouseProtocolMode::None);
    terminal.quit_with("\x03");
    let mut command = for_terminal(&program(temp.path()));
    command.arg("demo");
    command.env("TMPDIR", temp.path());
    command.env("KRESCUE_MOUSE", "false");
    let mut terminal = Terminal::open(command, (80, 24));
    terminal.see("Next: press R");
    assert_eq!(mode(&terminal), MouseProtocolMode::None);
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn the_command_of_a_plan_is_shown_without_borders_and_copied() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = demo(temp.path());
    terminal.type_keys(":truncate orders-1 --delete-from 1000\r");
    terminal.see("c Show command");
    terminal.type_keys("c");
    let copy = regex::bytes::Regex::new(r"\x1b\]52;c;(.*)\x07").unwrap();
    let mut output = Vec::new();
    while !copy.is_match(&output) {
        output.extend(terminal.output.recv_timeout(TIMEOUT).unwrap());
    }
    terminal.screen.process(&output);
    let copied = base64::engine::general_purpose::STANDARD.decode(&copy.captures(&output).unwrap()[1]);
    let copied = String::from_utf8(copied.unwrap()).unwrap();
    assert!(copied.contains("truncate orders-1 --delete-from 1000"), "{copied}");
    assert!(!terminal.see_wrapped(&copied).contains('│'));
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn a_click_on_the_listed_repairs_opens_their_dialog() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = demo(temp.path());
    terminal.type_keys("2");
    terminal.click("Move it away and refetch it");
    terminal.see("┌ Repair payments-1");
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn a_click_on_a_scroll_hint_scrolls() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = demo(temp.path());
    terminal.type_keys("2");
    terminal.click("d More");
    terminal.see("Corrupt batch at offsets 1660");
    terminal.click("J/K Scroll");
    terminal.wait_for("later lines", |screen| !screen.contains("Corrupt batch at offsets 1660"));
    terminal.quit_with("\x03");
}

#[test]
#[ignore = "slow"]
fn a_click_on_a_row_of_the_overview_selects_that_row_in_its_pane() {
    let temp = tempfile::tempdir().unwrap();
    let mut terminal = open_terminal(&["demo"], temp.path(), (160, 45));
    terminal.see("Next: press R");
    terminal.see("retention will delete");
    for (row, selected) in [
        ("Trim 299 B", "› notifications-0"),
        ("314 KiB", "› clicks-0"),
        ("372 KiB", "› payments "),
        ("data2 █", "› data2"),
        ("truncates 37", "› telemetry-0"),
    ] {
        terminal.see("Tab Next pane");
        terminal.click(row);
        terminal.see(selected);
        terminal.type_keys("1");
    }
    terminal.quit_with("\x03");
}
