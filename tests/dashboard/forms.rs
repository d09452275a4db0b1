//! The forms and dialogs of the actions, answered by the event loop.

use std::path::Path;

use crossterm::event::KeyCode;
use ratatui::style::Color;
use test_support::screen_text::shows_whole;

use super::fixtures::{DrivenSession, Plan, crashed, hash, keep, with_plan};
use super::screen_state::is_confirming;
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::Effect;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::input::PROMPT_GUARD_MS;
use crate::plan::{TruncationTarget, Verdict};
use crate::present::offline::request::Request;
use crate::terms::Offset;

#[test]
fn the_key_of_the_verdict_opens_the_repairs_that_the_check_compared() {
    let mut session = crashed();
    session.type_keys("RR");
    assert_eq!(session.take_acts(), []);
    keep("repair-options-only-copy", &mut session);
}

#[test]
fn the_choices_lead_to_one_plan_for_the_host_and_one_confirmation() {
    let mut host = DrivenSession::crashed();
    host.press("RR");
    host.press("jj\n");
    assert!(host.line("Recover the broker").contains("DATA LOSS"));
    let session = &mut host.session;
    keep("recover-plan", session);
    session.assert_readable("207 records of payments-1 (offsets 333 to 539,");
    session.assert_readable("No other copy has these records.");
    session.type_keys("d");
    session.assert_readable("/state/quarantine, so the plan can be undone.");
    session.type_keys("c");
    session.assert_readable(&format!("--apply --yes {}", &hash(session)[..8]));
    session.press(KeyCode::Esc);
    session.take();
    session.type_keys("w");
    session.assert_readable("To confirm, type: 2 partitions 208 records");
    session.later(PROMPT_GUARD_MS);
    session.type_keys("2 partitions 208 records\n");
    let plan = hash(session);
    assert_eq!(session.take_acts(), [Effect::Apply { plan_hash: plan }]);
    assert!(!session.state.session.is_write_enabled());
    assert_eq!(session.state.view.pane, PaneId::Overview);
}

#[test]
fn the_whole_loss_is_visible_at_80x24_while_the_plan_is_confirmed() {
    let mut host = DrivenSession::crashed();
    for keys in ["RR", "jj\n", "w"] {
        host.press(keys);
    }
    let screen = host.session.screen(80, 24);
    for text in [
        "At least 1 record of orders-2 (from offset 247, corrupt, 6.66 KiB)",
        "207 records of payments-1 (offsets 333 to 539, 100 KiB)",
        "The incomplete last batch of notifications-0",
        "No other copy has these records.",
        "To confirm, type:",
    ] {
        assert!(shows_whole(&screen, text), "{text}\n{screen}");
    }
}

#[test]
fn escape_at_any_step_of_a_recovery_leaves_no_trace() {
    for steps in [&["R"][..], &["Rw"], &["RR"], &["RR", "j\n"], &["RR", "j\n", "w"], &["RR", "\n", "A"]] {
        let mut host = DrivenSession::crashed();
        let before = host.session.screen(120, 32);
        for keys in steps {
            host.press(keys);
        }
        while host.session.state.view.top_overlay().is_some() {
            host.session.press(KeyCode::Esc);
        }
        assert_eq!(host.session.screen(120, 32), before, "{steps:?}");
        assert!(!host.session.state.session.is_write_enabled());
        assert!(host.session.state.world.plan.is_none());
    }
}

#[test]
fn escape_in_a_plan_returns_to_the_choice() {
    let mut host = DrivenSession::crashed();
    host.press("RR");
    host.press("j\n");
    host.session.press(KeyCode::Esc);
    host.line("› Truncate only the damaged segment");
}

#[test]
fn another_startup_mode_keeps_the_choices() {
    let mut host = DrivenSession::crashed();
    host.press("RR");
    host.press("j\n");
    host.line("Kafka skips recovery");
    host.press("A");
    host.session.assert_readable("72 records of payments-1 (offsets 333 to 404,");
    host.line("Kafka repeats the whole recovery");
}

/// Corrupts the first batch of each segment of orders-1, if it is in `log_dir`.
fn corrupt_orders(log_dir: &Path) {
    let files = log_dir.join("orders-1").read_dir().into_iter().flatten();
    let files = files.map(|entry| entry.unwrap().path());
    for file in files.filter(|file| file.extension() == Some("log".as_ref())) {
        let mut bytes = std::fs::read(&file).unwrap();
        bytes[70] ^= 1;
        std::fs::write(file, bytes).unwrap();
    }
}

#[test]
fn each_damaged_partition_gets_its_own_choice_and_the_selected_one_comes_first() {
    let mut host = DrivenSession::new(corrupt_orders);
    host.session.type_keys(":payments-1\n");
    host.press("RR");
    assert!(host.line("Repair payments-1").contains("1 of 2"));
    host.press("j\n");
    assert!(host.line("Repair orders-1").contains("2 of 2"));
    host.session.press(KeyCode::Left);
    host.line("› Truncate only the damaged segment");
    host.press("a");
    host.session.assert_readable("72 records of payments-1 (offsets 333 to 404,");
    host.session.assert_readable("Salvages orders-1");
}

#[test]
fn a_truncation_is_checked_and_previewed_as_it_is_typed() {
    let mut host = DrivenSession::crashed();
    host.press("Tnope");
    host.session.assert_readable("This broker has no partition named nope.");
    host.session.press(KeyCode::Esc);
    host.press("Trders-1\n");
    host.line("Offsets 0 to 264.");
    host.press("100");
    host.session.assert_readable("165 records of orders-1 (offsets 100 to 264,");
    keep("truncate-form", &mut host.session);
    host.session.type_keys("0\n");
    host.session.assert_readable("The offset must be below 265, the log end offset.");
    assert_eq!(host.session.take_acts(), [], "an invalid offset makes no plan");
    host.session.press(KeyCode::Backspace);
    host.session.type_keys("\n");
    let effects = host.session.take_acts();
    let Some(Effect::Plan(Request::Truncate { target, .. })) = effects.last() else {
        panic!("{effects:?}");
    };
    assert_eq!(*target, TruncationTarget::Offset(Offset(100)));
    assert_eq!(host.session.state.view.pane, PaneId::Overview);
}

#[test]
fn write_mode_that_was_enabled_in_a_plan_ends_with_it() {
    for keys in ["w", ":write\n"] {
        let mut session = with_plan(Plan::Trim);
        session.type_keys(&format!(":plan\n{keys}"));
        assert!(session.state.session.is_write_enabled(), "{keys}");
        assert_eq!(is_confirming(&session), keys == "w");
        session.press(KeyCode::Esc);
        assert!(!session.state.session.is_write_enabled(), "{keys}");
    }
    let mut session = with_plan(Plan::Trim);
    session.type_keys(":write\n:plan\nw");
    session.press(KeyCode::Esc);
    session.press(KeyCode::Esc);
    assert!(session.state.session.is_write_enabled());
}

#[test]
fn tab_completes_a_command_word_by_word() {
    let mut session = crashed();
    for part in [":trunc", "aud", "del"] {
        session.type_keys(part);
        session.press(KeyCode::Tab);
    }
    session.assert_readable(":truncate audit-0 delete-from ▏");
    session.type_keys("-5\n");
    session.assert_readable("-5 is not a whole number of 0 or more.");
    session.press(KeyCode::Esc);
    session.type_keys(":shor");
    session.assert_readable("Delete by the previewed limits while the broker is stopped");
}

#[test]
fn the_help_lists_the_forms_and_explains_the_terms() {
    let mut session = crashed();
    session.type_keys("?");
    session.assert_readable("Truncate a partition");
    session.press(KeyCode::Esc);
    session.type_keys("?/quarantine");
    session.assert_readable("The folder with the backups that make undo possible.");
    session.press(KeyCode::Esc);
    session.type_keys(":plan\n?");
    session.assert_readable("Go back. A form keeps its values");
    session.press(KeyCode::Esc);
    assert!(matches!(session.state.view.top_overlay(), Some(Overlay::Plan(_))));
}

#[test]
fn every_dialog_is_drawn_at_any_size_and_keeps_what_was_typed() {
    for steps in [&["R"][..], &["Rw"], &["R\n"], &["RR", "\n", "w"], &["Torders-1\n10"], &["x"], &[":rec"], &["/x("]] {
        let mut host = DrivenSession::crashed();
        for keys in steps {
            host.press(keys);
        }
        let before = host.session.screen(100, 30);
        for (width, height) in [(0, 0), (1, 1), (40, 10), (41, 11), (59, 14), (300, 90)] {
            host.session.screen(width, height);
        }
        assert_eq!(host.session.screen(100, 30), before, "{steps:?}");
    }
}

#[test]
fn a_stopped_broker_moves_a_partition_through_a_form() {
    let mut host = DrivenSession::crashed();
    host.press("2:orders-1\n");
    host.press("xm");
    assert!(host.line("│ › /").contains("/data2"));
    host.press("\n");
    let plan = &host.session.state.world.plan.as_ref().unwrap().plan;
    let moved = plan.partitions().filter_map(|log| match &log.verdict {
        Verdict::Move(relocation) => Some((log.dir_name.as_str(), relocation.to.ends_with("data2"))),
        _ => None,
    });
    assert_eq!(moved.collect::<Vec<_>>(), [("orders-1", true)]);
    host.session.press(KeyCode::Esc);
    host.session.assert_readable("TO LOG DIR");
}

#[test]
fn the_panes_stay_visible_and_dimmed_behind_a_dialog() {
    let mut session = crashed();
    session.type_keys("R");
    for (width, height) in [(80, 24), (160, 45)] {
        let row = session.screen(width, height).lines().position(|line| line.starts_with("┌ 2 Recovery")).unwrap();
        let buffer = session.buffer(width, height);
        assert_eq!(buffer[(4, u16::try_from(row).unwrap())].fg, Color::DarkGray);
    }
}
