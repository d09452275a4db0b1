//! The way from a key to an applied plan, and the guards on it.

use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::state::work::WorkKind;
use crate::engine::{JobEvent, JobOutcome};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{HandOver, OnLoss, RecoveryPlan, Verdict, parse_partition};
use crate::present::facts::BrokerRunState;
use crate::present::offline::request::Request;
use crate::terms::Offset;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use super::fixtures::*;
use super::screen_state::{is_confirming, requests};
use super::session::{Session, look, setup};

fn apply() -> Effect {
    Effect::Apply { plan_hash: HASH.to_owned() }
}

fn armed_with(plan: RecoveryPlan) -> Session {
    let mut session = with_plan(plan);
    session.type_keys(":write\n");
    session.take();
    session
}

#[test]
fn a_recovery_is_planned_confirmed_applied_and_checked_again() {
    let mut session = listed();
    session.take();
    session.type_keys("xa");
    assert_eq!(requests(&mut session), [Effect::Plan(Request::recovery(HandOver::Verify))]);
    session.event(Event::WorkStarted { kind: WorkKind::Scan, at: NOW });
    session.event(planned(plan_of_cuts()));
    assert!(matches!(session.state.view.top_overlay(), Some(Overlay::Plan(_))));
    session.type_keys("a");
    assert!(!is_confirming(&session), "a read-only session does not ask");
    session.assert_readable("This session is read-only. Press w to enable changes.");
    session.type_keys(":write\n");
    assert!(!session.screen(80, 24).contains("Press w"), "the refusal ends with its cause");
    session.type_keys("a");
    assert!(is_confirming(&session));
    session.later(600);
    session.take();
    session.type_keys("5\n");
    assert_eq!(requests(&mut session), [apply()]);
    assert!(!session.state.session.is_write_enabled(), "write mode ends with the apply");
    session.event(Event::WorkStarted {
        kind: WorkKind::Apply { job: "J".to_owned(), plan_hash: HASH.to_owned() },
        at: NOW,
    });
    session.event(Event::WorkReported(JobEvent::Ended { outcome: JobOutcome::Done }));
    assert!(requests(&mut session).contains(&Effect::ListLogDirs));
    assert!(session.state.world.plan.as_ref().unwrap().is_applied);
}

#[test]
fn a_trim_below_the_high_watermark_is_named_in_the_plan() {
    let mut plan = plan_of_cuts();
    let logs = plan.log_dirs.iter_mut().flat_map(|dir| &mut dir.partitions);
    let mut logs = logs.filter(|log| log.dir_name == "notifications-0");
    let log = logs.next().unwrap();
    log.log_end_offset = Some(Offset(3_990));
    log.findings.push(Finding::new(
        FindingCode::EndBelowHighWatermark,
        Severity::Loss,
        "10 acknowledged offsets are gone",
    ));
    let mut session = with_plan(plan);
    session.type_keys(":plan\n");
    session.assert_readable("At least 10 records of notifications-0 (from offset 3,990,");
}

#[test]
fn a_risky_plan_needs_its_phrase_or_that_of_the_command_line() {
    for (plan, wrong, right) in [
        (plan_of_cuts(), "y\n", "5\n"),
        (plan_of_cuts(), "4 partitions\n", "5 partitions\n"),
        (plan_like_kafka(), "payments-1\n", "kafka-07 96.0 KiB\n"),
        (plan_like_kafka(), "payments-1 2808 records\n", "payments-1 2809 records\n"),
    ] {
        let mut session = armed_with(plan);
        session.type_keys(":plan\na");
        session.later(600);
        session.type_keys(wrong);
        assert_eq!(requests(&mut session), []);
        assert!(is_confirming(&session));
        session.key(KeyEvent::new(KeyCode::Char('u'), KeyModifiers::CONTROL));
        session.type_keys(right);
        assert_eq!(requests(&mut session), [apply()]);
    }
}

#[test]
fn one_partition_is_confirmed_by_its_name() {
    let mut plan = plan_of_cuts();
    plan.log_dirs[1].partitions.clear();
    plan.log_dirs[0].partitions.retain(|log| log.dir_name == "notifications-0");
    let mut session = armed_with(plan);
    session.type_keys(":plan\na");
    session.later(600);
    session.type_keys("notifications-0\n");
    assert_eq!(requests(&mut session), [apply()]);
}

#[test]
fn a_plan_that_changed_during_the_confirmation_is_not_applied() {
    let mut session = armed_with(plan_of_indexes());
    session.type_keys(":plan\na");
    session.later(600);
    session.event(Event::Planned {
        plan: plan_like_kafka().into(),
        hash: "ff".repeat(32),
        request: Request::recovery(HandOver::Verify),
        why_not_stored: None,
        at: NOW,
    });
    session.type_keys("y");
    let is_apply = |effect: &Effect| matches!(effect, Effect::Apply { .. });
    assert!(!requests(&mut session).iter().any(is_apply));
}

#[test]
fn a_read_only_session_never_asks() {
    let mut setup = setup();
    setup.read_only_reason = Some("--read-only".to_owned());
    setup.starts_in_write_mode = true;
    let mut session = Session::with(setup, look(crate::dashboard::screen::root::Charset::Unicode, true));
    session.event(Event::BrokerOpened(Box::new(broker())));
    session.event(planned(plan_of_indexes()));
    session.type_keys(":write\n");
    assert!(!session.state.session.is_write_enabled());
    session.type_keys(":plan\naw");
    assert!(!is_confirming(&session) && !session.state.session.is_write_enabled());
    session.assert_readable("Changes cannot be enabled: --read-only.");
}

#[test]
fn a_running_broker_refuses_a_recovery_and_allows_a_scan() {
    let mut session = Session::new();
    let mut broker = broker();
    broker.broker_state = BrokerRunState::Running { pid: Some(812) };
    session.event(Event::BrokerOpened(Box::new(broker)));
    session.event(Event::LogDirsListed(listing(crate::plan::StopState::Unclean)));
    session.take();
    session.type_keys(":recover\n");
    assert_eq!(requests(&mut session), []);
    session.type_keys(":scan\n");
    assert_eq!(requests(&mut session), [Effect::Plan(Request::recovery(HandOver::Verify))]);
}

#[test]
fn refetching_comes_first_if_other_replicas_are_in_sync_and_is_refused_otherwise() {
    let mut session = with_plan(plan());
    session.type_keys(":payments-1\nxb");
    assert!(!matches!(requests(&mut session).last(), Some(Effect::Plan(_))));
    let mut elsewhere = plan();
    let logs = elsewhere.log_dirs.iter_mut().flat_map(|dir| &mut dir.partitions);
    for log in logs {
        if let Verdict::Ask(ask) = &mut log.verdict {
            ask.no_set_aside = None;
            ask.replicas = Some(Box::new(evidence()));
        }
    }
    for keys in ["xb", ":set-aside\n"] {
        let mut session = with_plan(elsewhere.clone());
        session.type_keys(":payments-1\nx");
        let screen = session.screen(120, 32);
        let place = |text: &str| screen.find(text).unwrap_or_else(|| panic!("{text}\n{screen}"));
        assert!(place("payments-1: Move it away") < place("payments-1: Truncate only"));
        session.press(KeyCode::Esc);
        session.type_keys(keys);
        let acts = requests(&mut session);
        let Some(Effect::Plan(Request::Recover(recovery))) = acts.last() else {
            panic!("{keys}: {acts:?}");
        };
        assert_eq!(recovery.decisions, [(parse_partition("payments-1").unwrap(), OnLoss::SetAside)], "{keys}");
    }
}

#[test]
fn a_plan_is_undone_from_the_list_or_by_its_hash() {
    let undone = |acts: &[Effect]| match acts.last() {
        Some(Effect::Plan(Request::Undo(hash))) => Some(hash.clone()),
        _ => None,
    };
    let mut session = with_plan(plan());
    session.type_keys("xu");
    assert!(requests(&mut session).contains(&Effect::ListAppliedPlans));
    session.event(Event::AppliedPlansListed(kept()));
    session.press(KeyCode::Down);
    session.press(KeyCode::Enter);
    assert_eq!(undone(&requests(&mut session)), None, "it was written to since");
    session.press(KeyCode::Up);
    session.press(KeyCode::Enter);
    assert_eq!(undone(&requests(&mut session)), Some("7f3a91c2".repeat(8)));

    let mut session = with_plan(plan());
    session.type_keys("2:undo 7F3A91C2\n");
    assert_eq!(undone(&requests(&mut session)), Some("7f3a91c2".to_owned()));
    session.type_keys(":undo xyz\n");
    assert_eq!(undone(&requests(&mut session)), None);
    // A late list does not replace a dialog that was opened in the meantime.
    let mut session = with_plan(plan());
    session.type_keys("2:undo\n?");
    session.event(Event::AppliedPlansListed(kept()));
    assert!(matches!(session.state.view.top_overlay(), Some(Overlay::Help { .. })));
}

#[test]
fn rows_that_move_keep_the_cursor_on_its_partition() {
    let mut session = listed();
    session.type_keys(":sessions-0\n");
    session.press(KeyCode::Esc);
    let before = session.state.selected_partition_row().unwrap().dir_name.clone();
    session.event(planned(plan()));
    session.type_keys(":sort bytes\n");
    assert_eq!(session.state.selected_partition_row().unwrap().dir_name, before);
    session.event(Event::LogDirsListed(listing(crate::plan::StopState::Unclean)));
    assert_eq!(session.state.selected_partition_row().unwrap().dir_name, before);
}

#[test]
fn a_preflight_without_problems_does_not_say_that_the_start_is_safe() {
    let mut session = listed();
    session.take();
    session.type_keys(":preflight\n");
    assert_eq!(requests(&mut session), [Effect::Preflight]);
    session.event(Event::PreflightEnded([0, 0, 0]));
    session.assert_readable("Preflight found no problems");
    assert!(!session.screen(80, 24).contains("SAFE TO START"));
}

#[test]
fn a_scan_can_be_stopped() {
    let mut session = listed();
    session.event(Event::WorkStarted { kind: WorkKind::Scan, at: NOW });
    session.take();
    session.type_keys(":stop\n");
    assert_eq!(requests(&mut session), [Effect::CancelPlan]);
    assert!(session.screen(80, 24).contains("Stopping…"));
    session.event(Event::PlanCancelled);
    let screen = session.screen(80, 24);
    assert!(screen.contains("Stopped. Nothing was changed."), "{screen}");
}
