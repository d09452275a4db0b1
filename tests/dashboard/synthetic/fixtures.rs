//! Sessions over the made-up facts, with the reports that a check of those facts gives.

use std::sync::Arc;

use super::session::Session;
use crate::check::report::{BrokerState, ReportStage};
use crate::check::verdict::START_SOURCES;
use crate::check::{CheckFacts, judge};
use crate::dashboard::event::Event;
use crate::dashboard::state::advice::{BrokerAdvice, PlanFacts};
use crate::plan::loss::{LossAccount, LossOutlook, ReplicaHolders};
use crate::plan::preflight::{CheckSources, Problem};
use crate::plan::{BackupFit, BackupHeadroom, HandOver, PlanKind, RecoveryPlan, SpaceLimit, StopState};
use crate::present::offline::repair_options::{PartitionRepairs, damaged_partitions};
use crate::present::offline::request::Request;
use crate::route::StepPurpose;
use crate::route::next_step::{NextStep, StepKind};

pub(super) use super::facts::*;

pub(super) fn planned(plan: RecoveryPlan) -> Event {
    Event::Planned {
        plan: Arc::new(plan),
        hash: HASH.to_owned(),
        request: Request::recovery(HandOver::Verify),
        why_not_stored: None,
        at: NOW,
    }
}

/// A session whose broker is open and whose dirs are listed.
pub(super) fn listed() -> Session {
    let mut session = Session::new();
    session.event(Event::BrokerOpened(Box::new(broker())));
    session.event(Event::LogDirsListed(listing(StopState::Unclean)));
    session
}

/// Begins a check whose preflight rules find `problems`.
pub(super) fn begin_check(session: &mut Session, problems: Vec<Problem>) {
    session.event(Event::CheckStarted);
    session.event(Event::CheckScanStarted(session.state.now));
    let facts = CheckFacts { broker: BrokerState::Stopped, rule_problems: problems, ..CheckFacts::default() };
    session.event(Event::CheckReported(Arc::new(judge(&facts, None)), None));
}

/// Ends the check with this scan, in the order of the event loop.
pub(super) fn end_check(session: &mut Session, scan: RecoveryPlan) {
    end_check_with_repairs(session, scan, Vec::new());
}

/// The trials that choose a step need files, so the step is given here: the remedy of a rule, a recovery if a partition
/// is damaged, or else the start.
pub(super) fn end_check_with_repairs(session: &mut Session, scan: RecoveryPlan, repairs: Vec<PartitionRepairs>) {
    let scan = Arc::new(scan);
    let mut facts = CheckFacts {
        stage: ReportStage::Scanned,
        broker: BrokerState::Stopped,
        rule_problems: session.state.world.logs.report().unwrap().problems.clone(),
        sources: CheckSources::read(START_SOURCES),
        scan: Some(Arc::clone(&scan)),
        loss: LossAccount::of_plan(&scan, LossOutlook::StartNow, &|_| ReplicaHolders::default()),
        ..CheckFacts::default()
    };
    session.event(Event::CheckReported(Arc::new(judge(&facts, None)), None));
    session.event(Event::CheckScanned(Arc::clone(&scan)));

    let remedy = facts.rule_problems.iter().find(|problem| !problem.finding.next.is_empty());
    let is_recovery = remedy.is_none() && !damaged_partitions(&scan).is_empty();
    let step = NextStep::from(match remedy {
        Some(remedy) => NextStep::fix_problem(remedy).kind,
        None if is_recovery => NextStep::plan("recover the broker".to_owned(), vec!["recover".to_owned()]).kind,
        None => StepKind::Start(None),
    });
    facts.stage = ReportStage::Complete;
    let report = judge(&facts, None);
    let advice = BrokerAdvice {
        step,
        outline: None,
        first_step_purpose: StepPurpose::NothingPlanned,
        can_open: is_recovery,
        repairs,
        is_recovery,
        at: session.state.now,
    };
    session.event(Event::CheckReported(Arc::new(report), Some(Arc::new(advice))));
}

/// Ends a check of a running broker's files that finds nothing.
pub(super) fn end_running_check(session: &mut Session) {
    let facts = CheckFacts { stage: ReportStage::Complete, broker: BrokerState::Running, ..CheckFacts::default() };
    let step = NextStep::NOTHING;
    let at = session.state.now;
    let report = judge(&facts, None);
    let advice = BrokerAdvice {
        step,
        outline: None,
        first_step_purpose: StepPurpose::NothingPlanned,
        can_open: false,
        repairs: Vec::new(),
        is_recovery: false,
        at,
    };
    session.event(Event::CheckReported(Arc::new(report), Some(Arc::new(advice))));
}

/// Runs a check whose preflight rules find nothing.
pub(super) fn check(session: &mut Session, scan: RecoveryPlan) {
    begin_check(session, Vec::new());
    end_check(session, scan);
}

/// A session with a plan. The check before it has found the same, unless the plan is no recovery.
pub(super) fn with_plan(plan: RecoveryPlan) -> Session {
    let mut session = listed();
    let is_recovery = plan.act == PlanKind::Recover && plan.undoes.is_none();
    check(&mut session, if is_recovery { plan.clone() } else { plan_of_nothing() });
    let headroom = BackupHeadroom { limit: SpaceLimit::Volume, bytes: 1 << 40, is_measured: true };
    let facts =
        PlanFacts { backup_fits: vec![BackupFit { needed: 1 << 20, headroom }], ..PlanFacts::of_plan(HASH, &plan) };
    session.event(Event::PlanFacts(Arc::new(facts)));
    session.event(planned(plan));
    session.take();
    session
}
