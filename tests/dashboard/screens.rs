//! Whole screens, kept under `tests/snapshots`; read them as the operator does.

use crossterm::event::KeyCode;
use ratatui::style::{Color, Style};

use super::fixtures::{DrivenSession, Plan, crashed, keep, keep_at, with_plan};
use super::session::{Session, look};
use super::synthetic::sizes;
use crate::dashboard::screen::root::{Charset, ScreenRoot};

fn asked(plan: Plan) -> Session {
    let mut session = with_plan(plan);
    session.type_keys(":write\n:plan\na");
    session.later(10_000);
    session
}

#[test]
fn overview_with_a_plan() {
    keep("overview-plan", &mut crashed());
}

#[test]
fn recovery_with_a_plan_and_an_ask() {
    let mut session = crashed();
    session.type_keys("2");
    keep("recovery-ask", &mut session);
}

#[test]
fn the_plan() {
    let mut session = crashed();
    session.type_keys(":plan\n");
    keep("plan", &mut session);
}

#[test]
fn the_plan_of_a_looking_session_is_not_carried_out() {
    let mut session = with_plan(Plan::Trim);
    session.type_keys(":plan\na");
    keep_at("plan-looking", &mut session, (80, 24));
}

#[test]
fn the_question_of_class_a() {
    keep("confirm-a", &mut asked(Plan::Indexes));
}

#[test]
fn the_question_of_class_b() {
    let mut session = asked(Plan::Trim);
    session.type_keys("nine\n");
    keep("confirm-b", &mut session);
}

#[test]
fn the_question_of_class_c() {
    let mut session = asked(Plan::LikeKafka);
    session.type_keys("payments-1 20");
    keep("confirm-c", &mut session);
}

#[test]
fn the_acts() {
    let mut session = crashed();
    session.type_keys("2x");
    keep("acts", &mut session);
}

#[test]
fn the_help() {
    let mut session = crashed();
    session.type_keys("2?");
    keep("help", &mut session);
    session.type_keys("sort");
    keep_at("help-searched", &mut session, (80, 24));
}

#[test]
fn the_command_line() {
    let mut session = crashed();
    session.type_keys("2:re");
    session.press(KeyCode::Tab);
    keep("command", &mut session);
    session.type_keys("x\n");
    keep_at("command-wrong", &mut session, (80, 24));
}

#[test]
fn the_filter() {
    let mut session = crashed();
    session.type_keys("/click");
    keep_at("filter-typed", &mut session, (80, 24));
    session.type_keys("\n ");
    keep("filter", &mut session);
}

#[test]
fn the_command_lines() {
    let mut session = crashed();
    session.type_keys(":payments-1\ny");
    keep("lines", &mut session);
}

#[test]
fn an_armed_session_has_another_frame() {
    let mut session = crashed();
    session.type_keys("2:write\n");
    session.later(9_000);
    keep_at("armed", &mut session, (80, 24));
    let buffer = session.buffer(80, 24);
    for y in [0, 23] {
        let cell = buffer.cell((40, y)).unwrap();
        assert_eq!((cell.fg, cell.bg), (Color::White, Color::Red), "line {y}");
    }
    assert!(session.screen(80, 24).contains("WRITE ENABLED"));
}

#[test]
fn a_frozen_screen_says_so() {
    let mut session = crashed();
    session.type_keys("2p");
    session.later(60_000);
    keep_at("frozen", &mut session, (80, 24));
}

#[test]
fn the_log_pane() {
    let mut session = crashed();
    session.type_keys("7");
    keep("log-pane", &mut session);
}

#[test]
fn screens_in_ascii_say_the_same() {
    let mut session = crashed();
    session.root = ScreenRoot::new(look(Charset::Ascii, false));
    session.type_keys("2");
    keep_at("recovery-ascii", &mut session, (80, 24));
    assert!(session.screen(200, 50).is_ascii());
    session.type_keys(":plan\n");
    assert!(session.screen(120, 32).is_ascii());
}

#[test]
fn no_colour_means_no_colour() {
    let mut session = crashed();
    session.root = ScreenRoot::new(look(Charset::Unicode, false));
    session.type_keys(":write\n2");
    for keys in ["", ":plan\n", "a"] {
        session.type_keys(keys);
        let buffer = session.buffer(120, 32);
        let plain = Style::new().fg(Color::Reset).bg(Color::Reset);
        for cell in buffer.content {
            assert_eq!((Some(cell.fg), Some(cell.bg)), (plain.fg, plain.bg));
        }
    }
}

#[test]
fn a_small_screen_says_what_must_not_be_done() {
    let mut session = crashed();
    keep_at("too-small", &mut session, (39, 9));
    keep_at("narrow", &mut session, (40, 10));
    session.type_keys("2");
    keep_at("recovery-narrow", &mut session, (60, 16));
}

#[test]
fn every_screen_fits_every_size() {
    let openers = ["", "2", "7", "2x", "2?", "2:re", "/a", ":plan\n", ":write\n:plan\na", "y", ":payments-1\n"];
    for keys in openers {
        let mut session = crashed();
        session.later(10_000);
        session.type_keys(keys);
        for (width, height) in sizes(
            &[0, 1, 2, 3, 10, 39, 40, 41, 59, 79, 80, 103, 118, 120, 200, 500],
            [0, 1, 2, 3, 9, 10, 11, 23, 24, 26, 31, 50, 120],
        ) {
            session.screen(width, height);
        }
    }
}

#[test]
fn an_open_log() {
    let mut host = DrivenSession::crashed();
    host.press(":payments-1\n");
    keep("detail-ask", &mut host.session);
}

#[test]
fn an_open_log_that_is_cut() {
    let mut host = DrivenSession::crashed();
    host.press(":notifications-0\n");
    keep("detail-torn", &mut host.session);
}
