//! Whole screens, kept under `tests/snapshots`; read them as the operator does.

use crate::dashboard::event::Event;
use crate::dashboard::state::work::WorkKind;
use crate::engine::{JobEvent, JobOutcome, LogState, Phase};
use crate::plan::{StopState, Verdict};
use crate::present::facts::BrokerFacts;
use crate::terms::Timestamp;
use crossterm::event::KeyCode;

use super::fixtures::*;
use super::session::{SIZES, Session};

/// Compares the screen with the one kept, at each size.
pub(super) fn keep(name: &str, session: &mut Session) {
    for (width, height) in SIZES {
        keep_at(name, session, (width, height));
    }
}

pub(super) fn keep_at(name: &str, session: &mut Session, (width, height): (u16, u16)) {
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path("../../snapshots");
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.bind(|| {
        insta::assert_snapshot!(format!("{name}-{width}x{height}"), session.screen(width, height));
    });
}

fn job() -> WorkKind {
    WorkKind::Apply { job: "20261130T140231-7f3a91c2".to_owned(), plan_hash: HASH.to_owned() }
}

#[test]
fn overview_of_listed_dirs() {
    keep("overview-listed", &mut listed());
}

#[test]
fn the_facts_of_the_broker_include_the_quorum() {
    let mut session = listed();
    let metadata = [
        "as of offset 81,234 (2026-11-30T13:46:10Z) · metadata.version 26, group.version 1",
        "quorum: leader 2 in epoch 14 · voters 1, 2, 3 (controller.quorum.voters)",
        "formatted with metadata.version 26, group.version 1 (bootstrap.checkpoint)",
    ];
    session.event(Event::BrokerOpened(Box::new(BrokerFacts {
        metadata: metadata.map(str::to_owned).to_vec(),
        ..broker()
    })));
    session.event(Event::LogDirsListed(listing(StopState::Unclean)));
    session.type_keys("2b");
    keep("recovery-quorum", &mut session);
    assert!(session.screen(200, 50).contains("leader 2 in epoch 14"));
}

#[test]
fn overview_of_a_clean_broker() {
    let mut session = listed();
    session.event(Event::LogDirsListed(listing(StopState::Clean)));
    check(&mut session, plan_of_nothing());
    keep("overview-clean", &mut session);
}

#[test]
fn recovery_of_listed_dirs() {
    let mut session = listed();
    session.type_keys("2");
    keep("recovery-listed", &mut session);
}

#[test]
fn recovery_while_a_scan_runs() {
    let mut session = listed();
    session.event(Event::WorkStarted { kind: WorkKind::Scan, at: NOW });
    session.type_keys("2");
    for (second, done) in [[0, 0], [60_000, 40_000], [122_880, 81_920]].into_iter().enumerate() {
        let at = Timestamp(NOW.0 + i64::try_from(second).unwrap() * 1000);
        let progress = progress(Phase::Scanning, done, (0, 0));
        session.event(Event::Progress { progress, at });
        session.event(Event::Tick(at));
    }
    let [first, second] = dirs();
    let log = |log_dir: &std::path::PathBuf, name: &str, state, verdict| {
        Event::WorkReported(JobEvent::Log { log_dir: log_dir.clone(), dir_name: name.to_owned(), state, verdict })
    };
    session.event(log(&first, "payments-1", LogState::Scanning, None));
    session.event(log(&second, "clicks-0", LogState::Scanning, None));
    session.event(log(&first, "audit-0", LogState::Planned, Some(Verdict::Recover)));
    for base in [100, 1_100] {
        session.event(Event::WorkReported(JobEvent::Segment {
            log_dir: first.clone(),
            dir_name: "payments-1".to_owned(),
            base_offset: crate::terms::Offset(base),
            bytes: 64_000,
        }));
    }
    session.event(Event::WorkReported(JobEvent::Finding {
        log_dir: first.clone(),
        dir_name: Some("payments-1".to_owned()),
        finding: crc(),
    }));
    keep("recovery-scanning", &mut session);
}

#[test]
fn recovery_while_a_job_runs() {
    let mut session = with_plan(plan_of_cuts());
    session.event(Event::WorkStarted { kind: job(), at: NOW });
    session.type_keys("2");
    let [first, second] = dirs();
    for (log_dir, name, state) in [
        (&first, "notifications-0", LogState::Done),
        (&first, "audit-0", LogState::Done),
        (&second, "clicks-0", LogState::Applying),
    ] {
        session.event(Event::WorkReported(JobEvent::Log {
            log_dir: log_dir.clone(),
            dir_name: name.to_owned(),
            state,
            verdict: None,
        }));
    }
    session.event(Event::Progress { progress: progress(Phase::Applying, [503 * 1024, 206 * 1024], (6, 11)), at: NOW });
    keep("recovery-job", &mut session);
}

#[test]
fn recovery_that_is_done() {
    let mut session = with_plan(plan_of_cuts());
    session.event(Event::WorkStarted { kind: job(), at: NOW });
    session.event(Event::WorkReported(JobEvent::Ended { outcome: JobOutcome::Done }));
    session.event(Event::LogDirsListed(listing(StopState::Clean)));
    check(&mut session, plan_of_nothing());
    keep("overview-done", &mut session);
    session.type_keys("2");
    keep("recovery-done", &mut session);
}

#[test]
fn a_job_that_failed_is_told_of() {
    let mut session = with_plan(plan_of_cuts());
    session.event(Event::WorkStarted { kind: job(), at: NOW });
    session.event(Event::WorkReported(JobEvent::Ended {
        outcome: JobOutcome::Failed {
            cause: "cannot write /var/lib/kafka/data1/audit-0/00000000000000003100.index: no space left on device"
                .to_owned(),
        },
    }));
    keep_at("overview-failed", &mut session, (120, 32));
}

fn asked(plan: crate::plan::RecoveryPlan) -> Session {
    let mut session = with_plan(plan);
    session.type_keys(":write\n:plan\na");
    session.later(10_000);
    session
}

#[test]
fn the_plans_that_can_be_taken_back() {
    let mut session = with_plan(plan());
    session.type_keys("2:undo\n");
    session.event(Event::AppliedPlansListed(kept()));
    session.press(KeyCode::Down);
    session.press(KeyCode::Enter);
    keep("kept", &mut session);
}

#[test]
fn the_plan_that_takes_one_back() {
    let mut session = asked(plan_of_undo());
    session.press(KeyCode::Esc);
    keep("plan-undo", &mut session);
}

#[test]
fn the_question_before_the_end() {
    let mut session = with_plan(plan_of_cuts());
    session.event(Event::WorkStarted { kind: job(), at: NOW });
    session.type_keys("q");
    keep_at("quit-job", &mut session, (80, 24));
    let mut session = listed();
    session.event(Event::WorkStarted { kind: WorkKind::Scan, at: NOW });
    session.type_keys("q");
    keep_at("quit-scan", &mut session, (80, 24));
}

#[test]
fn the_chooser() {
    let mut session = Session::new();
    session.event(Event::BrokersFound(choices()));
    keep("chooser", &mut session);
}

#[test]
fn a_live_broker() {
    let mut session = Session::new();
    let mut broker = broker();
    broker.broker_state = crate::present::facts::BrokerRunState::Running { pid: Some(812) };
    broker.supervisor = None;
    session.event(Event::BrokerOpened(Box::new(broker)));
    session.event(Event::LogDirsListed(listing(StopState::Unclean)));
    keep_at("overview-live", &mut session, (80, 24));
    session.type_keys("x");
    keep_at("acts-live", &mut session, (80, 24));
}
