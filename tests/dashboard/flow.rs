//! The way from a key to a confirmed plan, and the guards on it.

use crossterm::event::KeyCode;

use super::facts::NOW;
use super::fixtures::{Plan, crashed, hash, with_plan};
use super::screen_state::{is_confirming, requests};
use super::session::Session;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::state::work::WorkKind;
use crate::engine::{JobEvent, JobOutcome};
use crate::plan::{HandOver, OnLoss, TruncationTarget, parse_partition};
use crate::present::offline::request::Request;
use crate::terms::{LeaderEpoch, Offset};

fn apply(session: &Session) -> Effect {
    Effect::Apply { plan_hash: hash(session) }
}

fn armed_with(plan: Plan) -> Session {
    let mut session = with_plan(plan);
    session.type_keys(":write\n");
    session.take();
    session
}

#[test]
fn typed_ahead_keys_confirm_nothing() {
    let mut session = armed_with(Plan::Indexes);
    session.type_keys(":plan\nayyyy");
    assert!(is_confirming(&session));
    assert_eq!(requests(&mut session), []);
    session.later(499);
    session.type_keys("y");
    assert_eq!(requests(&mut session), []);
    session.later(1);
    session.type_keys("y");
    assert_eq!(requests(&mut session), [apply(&session)]);
}

#[test]
fn no_is_the_default() {
    for key in [KeyCode::Enter, KeyCode::Esc, KeyCode::Char('n'), KeyCode::Char('a')] {
        let mut session = armed_with(Plan::Indexes);
        session.type_keys(":plan\na");
        session.later(600);
        session.press(key);
        assert!(!is_confirming(&session));
        assert_eq!(requests(&mut session), [], "{key:?}");
    }
}

#[test]
fn a_plan_is_applied_only_once() {
    let mut session = armed_with(Plan::Indexes);
    session.type_keys(":plan\na");
    session.later(600);
    session.type_keys("y");
    assert_eq!(requests(&mut session), [apply(&session)]);
    session.type_keys(":write\n:plan\na");
    assert!(!is_confirming(&session));
}

#[test]
fn the_menu_decides_on_the_open_partition() {
    let mut session = crashed();
    session.type_keys(":payments-1\nxK");
    let [Effect::ReadBytes { .. }, Effect::Plan(Request::Recover(recovery))] = &requests(&mut session)[..] else {
        panic!("not a plan");
    };
    let partition = parse_partition("payments-1").unwrap();
    assert_eq!(recovery.decisions, [(partition.clone(), OnLoss::LikeKafka)]);
    assert_eq!(recovery.partitions, [partition]);
    let mut session = crashed();
    session.type_keys(":payments-1\n:leave\n");
    assert!(session.state.selected_partition_row().unwrap().is_postponed);
    assert!(session.screen(120, 32).contains("DO NOT START"));
}

#[test]
fn each_repair_has_its_letter_and_its_command() {
    for (letter, command, way) in [
        ('s', "salvage", OnLoss::Salvage),
        ('u', "cut-here", OnLoss::CutHere),
        ('e', "keep", OnLoss::Leave),
        ('K', "like-kafka", OnLoss::LikeKafka),
    ] {
        for keys in [format!("x{letter}"), format!(":{command}\n")] {
            let mut session = crashed();
            session.type_keys(&format!(":payments-1\n{keys}"));
            let acts = requests(&mut session);
            let Some(Effect::Plan(Request::Recover(recovery))) = acts.last() else {
                panic!("{keys}: {acts:?}");
            };
            assert_eq!(recovery.decisions, [(parse_partition("payments-1").unwrap(), way)], "{keys}");
        }
    }
}

#[test]
fn a_decision_that_is_not_applied_does_not_lift_the_verdict() {
    let mut session = with_plan(Plan::LikeKafka);
    let screen = session.screen(120, 32);
    let verdict = screen.lines().nth(1).unwrap();
    assert!(verdict.contains("DO NOT START"), "{screen}");
    assert!(verdict.contains("payments-1"), "{screen}");
}

#[test]
fn the_menu_opens_the_truncation_form_which_takes_every_kind_of_target() {
    for (words, target) in [
        ("to-offset 100", TruncationTarget::Offset(Offset(100))),
        ("to-epoch 4", TruncationTarget::Epoch(LeaderEpoch(4))),
        ("to-high-watermark", TruncationTarget::HighWatermark),
        ("to-last-stable", TruncationTarget::LastStable),
    ] {
        let mut session = crashed();
        session.type_keys(&format!(":orders-1\nxt{words}\n"));
        let acts = requests(&mut session);
        let Some(Effect::Plan(Request::Truncate { partition, target: requested, .. })) = acts.last() else {
            panic!("{words}: {acts:?}");
        };
        assert_eq!(*requested, target);
        assert_eq!(partition.to_string(), "orders-1");
    }
    let mut session = crashed();
    session.type_keys(":truncate orders-1 to-offset x\n");
    assert!(session.screen(80, 24).contains("x is not a whole number"));
    assert!(!session.take_acts().iter().any(|act| matches!(act, Effect::Plan(_))));
}

#[test]
fn write_mode_ends_after_ten_idle_minutes() {
    let mut session = armed_with(Plan::Indexes);
    session.later(9 * 60_000);
    session.type_keys("j");
    session.later(9 * 60_000);
    assert!(session.state.session.is_write_enabled());
    session.later(60_000);
    assert!(!session.state.session.is_write_enabled());
}

#[test]
fn quitting_asks_while_something_runs() {
    let mut session = with_plan(Plan::Trim);
    session.type_keys("q");
    assert_eq!(requests(&mut session), [Effect::Quit]);
    session.event(Event::WorkStarted {
        kind: WorkKind::Apply { job: "J".to_owned(), plan_hash: hash(&session) },
        at: NOW,
    });
    session.type_keys("q");
    assert_eq!(requests(&mut session), []);
    session.press(KeyCode::Esc);
    session.type_keys("qt");
    assert_eq!(requests(&mut session), [Effect::StopJob { job: "J".to_owned() }]);
    session.event(Event::WorkReported(JobEvent::Ended { outcome: JobOutcome::Stopped }));
    assert_eq!(requests(&mut session), [Effect::Quit]);
}

#[test]
fn escape_never_ends_the_program() {
    let mut session = crashed();
    for _ in 0..10 {
        session.press(KeyCode::Esc);
    }
    assert_eq!(requests(&mut session), []);
}

#[test]
fn letters_typed_into_a_line_are_not_commands() {
    let mut session = crashed();
    session.type_keys("/qxq");
    assert_eq!(requests(&mut session), []);
    assert_eq!(session.state.view.recovery_table.filter.text(), "qxq");
    session.press(KeyCode::Esc);
    session.type_keys(":qq");
    assert_eq!(requests(&mut session), []);
}

#[test]
fn the_marked_partitions_are_recovered_together() {
    let mut session = crashed();
    session.type_keys("2/orders\n /click\n ");
    session.press(KeyCode::Esc);
    session.type_keys("gxa");
    let [Effect::Plan(Request::Recover(recovery))] = &requests(&mut session)[..] else {
        panic!("not a plan");
    };
    assert_eq!(recovery.partitions.len(), 2);
}

#[test]
fn a_frozen_screen_thaws_before_a_plan_is_shown() {
    let mut session = crashed();
    session.type_keys("p");
    assert!(session.state.frozen.is_some());
    session.type_keys(":plan\n");
    assert!(session.state.frozen.is_none());
}

#[test]
fn a_hand_over_is_chosen_in_the_plan() {
    let mut session = crashed();
    session.type_keys(":plan\nA");
    let [Effect::Plan(Request::Recover(recovery))] = &requests(&mut session)[..] else {
        panic!("not a plan");
    };
    assert_eq!(recovery.effective_hand_over(), HandOver::Clean);
}

#[test]
fn the_result_of_a_job_outlasts_a_slow_check() {
    let mut session = armed_with(Plan::Indexes);
    let kind = WorkKind::Apply { job: "1".to_owned(), plan_hash: hash(&session) };
    session.event(Event::WorkStarted { kind, at: NOW });
    session.event(Event::WorkReported(JobEvent::Ended { outcome: JobOutcome::Done }));
    session.later(60_000);
    assert!(session.state.view.notice.is_some());
    session.type_keys("2");
    assert!(session.state.view.notice.is_none());
}
