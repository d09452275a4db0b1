//! What a confirmed route allows, and what its run decides.

use std::sync::Arc;

use crate::check::report::{BrokerState, HostReport, ReportStage};
use crate::check::verdict::START_SOURCES;
use crate::check::{CheckFacts, judge};
use crate::log::FindingCode;
use crate::plan::loss::{AffectedGroup, GroupEffect, LossAccount, LossCause, LossEntry, RecordState};
use crate::plan::preflight::{CheckSources, Problem, StartupEffect};
use crate::plan::{Class, OnLoss, PendingLimit};
use crate::present::confirm::Phrase;
use crate::present::route::{phrase, total_lines};
use crate::route::next_step::NextStep;
use crate::route::outline::{Outline, OutlineStep, OutlineTask, QuotaRange, StepCost};
use crate::route::run::{Consent, ConsentExcess, HaltReason, RouteRun, RunDecision};
use crate::terms::{Offset, Timestamp};

fn step(task: OutlineTask) -> OutlineStep {
    OutlineStep::new(task, String::new())
}

fn losing(task: OutlineTask, partition: &str, offsets: std::ops::Range<i64>, cause: LossCause) -> OutlineStep {
    let range = (Some(Offset(offsets.start)), Some(Offset(offsets.end)));
    let entry = LossEntry { groups_complete: true, ..LossEntry::new(partition, range, cause, RecordState::Valid) };
    let class = if cause == LossCause::Plan { Class::C } else { Class::A };
    let loss = LossAccount { entries: vec![entry], ..LossAccount::default() };
    OutlineStep { cost: StepCost { class, needs_phrase: class == Class::C, loss, ..StepCost::default() }, ..step(task) }
}

fn cleanup(partition: &str, offsets: std::ops::Range<i64>) -> OutlineStep {
    losing(OutlineTask::Cleanup, partition, offsets, LossCause::Plan)
}

fn limit(topic: &str, key: &str, value: i64) -> OutlineStep {
    let limit =
        PendingLimit { topic: topic.to_owned(), set: vec![(key.to_owned(), value.to_string())], is_proposed: true };
    OutlineStep { cost: StepCost::of_limits(vec![limit]), ..step(OutlineTask::Limit) }
}

/// Returns a size limit of `clicks` that deletes these offsets of its partitions 0, 1 and so on.
fn counted_limit(ends: &[i64]) -> OutlineStep {
    let mut step = limit("clicks", "retention.bytes", 1000);
    for (partition, end) in ends.iter().enumerate() {
        step.cost.loss.entries.extend(cleanup(&format!("clicks-{partition}"), 0..*end).cost.loss.entries);
    }
    step
}

fn uncounted_limit() -> OutlineStep {
    let mut step = counted_limit(&[]);
    step.cost.loss.entries.push(LossEntry::new("clicks-*", (None, None), LossCause::Plan, RecordState::Valid));
    step
}

fn quota(rate: u64, lowest: u64) -> OutlineStep {
    let cost = StepCost { quota: Some(QuotaRange { rate, lowest }), ..StepCost::default() };
    OutlineStep { cost, ..step(OutlineTask::Quota) }
}

fn outline(steps: &[OutlineStep]) -> Outline {
    Outline { steps: steps.to_vec(), ..Outline::default() }
}

fn consent(steps: &[OutlineStep]) -> Consent {
    Consent::new(Arc::new(outline(steps)))
}

fn excess(consent: &Consent, step: &OutlineStep) -> Option<ConsentExcess> {
    consent.excess_of_plan(step, &step.cost)
}

#[test]
fn cleanups_delete_no_more_of_a_topic_than_was_shown() {
    let mut consent = consent(&[cleanup("clicks-0", 0..100), step(OutlineTask::Start)]);
    let more = |topic: &str| Some(ConsentExcess::Records(topic.to_owned()));
    assert_eq!(excess(&consent, &cleanup("clicks-1", 0..100)), None);
    assert_eq!(excess(&consent, &cleanup("clicks-0", 0..101)), more("clicks"));
    assert_eq!(excess(&consent, &cleanup("orders-0", 0..1)), more("orders"));
    consent.note_applied(OutlineTask::Cleanup, &cleanup("clicks-0", 0..60).cost);
    assert_eq!(excess(&consent, &cleanup("clicks-0", 60..100)), None);
    assert_eq!(excess(&consent, &cleanup("clicks-0", 60..101)), more("clicks"));
}

#[test]
fn a_group_a_file_a_decision_and_a_lost_backup_must_have_been_shown() {
    let consent = consent(&[cleanup("clicks-0", 0..100), step(OutlineTask::Start)]);
    let mut unread = cleanup("clicks-0", 0..100);
    let group = AffectedGroup { group: "billing".to_owned(), committed: Offset(5), effect: GroupEffect::Unread };
    unread.cost.loss.entries[0].groups.push(group);
    assert_eq!(excess(&consent, &unread), Some(ConsentExcess::Group("billing".to_owned())));

    let mut with_file = step(OutlineTask::Cleanup);
    with_file.cost.deleted_files.insert("/data/java_pid1.hprof".into());
    assert_eq!(excess(&consent, &with_file), Some(ConsentExcess::File("/data/java_pid1.hprof".into())));

    let mut decided = step(OutlineTask::Recover);
    assert_eq!(excess(&consent, &decided), None);
    decided.cost.decisions.push(("orders-1".to_owned(), OnLoss::Salvage));
    assert_eq!(excess(&consent, &decided), Some(ConsentExcess::Decision("orders-1".to_owned())));

    let mut for_good = cleanup("clicks-0", 0..100);
    for_good.cost.lacks_backup = true;
    assert_eq!(excess(&consent, &for_good), Some(ConsentExcess::Backup));
}

#[test]
fn a_limit_may_only_be_higher_than_the_shown_one() {
    let consent = consent(&[limit("clicks", "retention.bytes", 1000)]);
    assert_eq!(excess(&consent, &limit("clicks", "retention.bytes", 1001)), None);
    for other in [
        limit("clicks", "retention.bytes", 999),
        limit("clicks", "retention.ms", 5000),
        limit("orders", "retention.bytes", 1000),
    ] {
        assert_eq!(excess(&consent, &other), Some(ConsentExcess::Limit(other.cost.limits[0].topic.clone())));
    }
}

#[test]
fn a_limit_deletes_no_more_than_was_shown_and_written_since() {
    let mut consent = consent(&[cleanup("clicks-0", 0..100), step(OutlineTask::Start), counted_limit(&[150, 50])]);
    consent.note_applied(OutlineTask::Cleanup, &cleanup("clicks-0", 0..100).cost);
    let more = Some(ConsentExcess::Records("clicks".to_owned()));
    // Another leader still has the records that the cleanup has deleted here.
    assert_eq!(excess(&consent, &counted_limit(&[150, 50])), None);
    assert_eq!(excess(&consent, &counted_limit(&[150, 50, 1])), more);
    // What only the cleanup has deleted counts too.
    assert_eq!(excess(&consent, &counted_limit(&[0, 101])), more);
    for (topic, written, expected) in [("clicks", 30, None), ("clicks", 29, more.clone()), ("orders", 30, more)] {
        let mut grown = counted_limit(&[160, 70]);
        grown.cost.written_since_count.insert(topic.to_owned(), written);
        assert_eq!(excess(&consent, &grown), expected, "{written} of {topic}");
    }
}

#[test]
fn deleted_records_and_cleanups_share_the_number_of_their_topic() {
    let deletion = |offsets| losing(OutlineTask::Limit, "clicks-1", offsets, LossCause::Plan);
    let mut consent = consent(&[cleanup("clicks-0", 0..100), deletion(0..50)]);
    consent.note_applied(OutlineTask::Cleanup, &cleanup("clicks-0", 0..110).cost);
    assert_eq!(excess(&consent, &deletion(0..40)), None);
    assert_eq!(excess(&consent, &deletion(0..41)), Some(ConsentExcess::Records("clicks".to_owned())));
}

#[test]
fn a_limit_that_was_not_counted_is_not_confirmed() {
    let shown = [cleanup("clicks-0", 0..100), step(OutlineTask::Start), uncounted_limit()];
    assert_eq!(phrase(&outline(&shown)), Phrase::Exactly("clicks 100 records".to_owned()));
    let not_counted = ConsentExcess::NotCounted("clicks".to_owned());
    let run = RouteRun::new(consent(&shown));
    let decision = run.decide(&running(), &NextStep::NOTHING, &outline(&[counted_limit(&[1])]), Timestamp(0));
    assert_eq!(decision, RunDecision::Ask(HaltReason::BeyondConsent(not_counted.clone())));
    // A leader has failed since the confirmation.
    let counted = counted_limit(&[100]);
    let consent = consent(std::slice::from_ref(&counted));
    assert_eq!(consent.excess_of_plan(&counted, &uncounted_limit().cost), Some(not_counted));
}

#[test]
fn a_quota_must_have_been_shown_and_stays_within_its_bound() {
    let without = consent(&[cleanup("clicks-0", 0..100), step(OutlineTask::Start), counted_limit(&[100])]);
    assert_eq!(excess(&without, &quota(4096, 0)), Some(ConsentExcess::Step));
    assert_eq!(excess(&without, &step(OutlineTask::LiftQuota)), None);
    let shown = [quota(4096, 2048)];
    assert_eq!(excess(&consent(&shown), &quota(2048, 0)), None);
    assert_eq!(excess(&consent(&shown), &quota(2047, 0)), Some(ConsentExcess::Quota));
    let slows = total_lines(&outline(&shown)).remove(1).text;
    assert!(slows.contains("4.00 KiB/s") && slows.contains("2.00 KiB/s"), "{slows}");
}

#[test]
fn a_plain_recovery_allows_no_quota_no_limit_and_no_other_repair() {
    let consent = consent(&[step(OutlineTask::Recover), step(OutlineTask::Start)]);
    for other in [
        step(OutlineTask::Quota),
        step(OutlineTask::Repair),
        step(OutlineTask::DeleteFiles),
        limit("clicks", "retention.ms", 1),
    ] {
        assert_eq!(excess(&consent, &other), Some(ConsentExcess::Step), "{:?}", other.task);
    }
}

fn stopped(problems: Vec<Problem>) -> HostReport {
    let sources = CheckSources::read(START_SOURCES);
    let facts = CheckFacts { rule_problems: problems, sources, ..CheckFacts::default() };
    judge(&CheckFacts { stage: ReportStage::Complete, broker: BrokerState::Stopped, ..facts }, None)
}

fn running() -> HostReport {
    HostReport { broker: BrokerState::Running, ..stopped(Vec::new()) }
}

#[test]
fn the_start_needs_a_verdict_that_allows_it_and_no_new_loss() {
    let shown = losing(OutlineTask::Start, "orders-0", 10..20, LossCause::StartupTruncation);
    let run = RouteRun::new(consent(&[step(OutlineTask::Recover), shown.clone()]));
    let decide = |report: &HostReport, first: OutlineStep| {
        run.decide(report, &NextStep::NOTHING, &outline(&[first]), Timestamp(0))
    };
    let allowed = stopped(Vec::new());
    let port = Problem::new(FindingCode::PortInUse, StartupEffect::Exits, "");
    assert_eq!(decide(&allowed, shown.clone()), RunDecision::TakeStep);
    let larger = losing(OutlineTask::Start, "orders-0", 9..20, LossCause::StartupTruncation);
    assert_eq!(
        decide(&allowed, larger),
        RunDecision::Ask(HaltReason::BeyondConsent(ConsentExcess::Range("orders-0".to_owned())))
    );
    let forbidden = stopped(vec![port]);
    assert_eq!(decide(&forbidden, shown), RunDecision::Ask(HaltReason::StartForbidden));
    assert_eq!(decide(&forbidden, step(OutlineTask::Outside)), RunDecision::Ask(HaltReason::StartForbidden));
}

#[test]
fn a_run_waits_at_a_shown_step_outside_and_starts_the_broker_only_once() {
    let mut run = RouteRun::new(consent(&[step(OutlineTask::Outside), step(OutlineTask::Start)]));
    let report = stopped(Vec::new());
    assert_eq!(
        run.decide(&report, &NextStep::NOTHING, &outline(&[step(OutlineTask::Outside)]), Timestamp(0)),
        RunDecision::Wait
    );
    let again = outline(&[step(OutlineTask::Start)]);
    run.on_step_taken(&step(OutlineTask::Start), Timestamp(0));
    assert_eq!(run.decide(&report, &NextStep::NOTHING, &again, Timestamp(5_000)), RunDecision::Wait);
    assert_eq!(
        run.decide(&report, &NextStep::NOTHING, &again, Timestamp(61_000)),
        RunDecision::Ask(HaltReason::FailedStart)
    );
    run.on_process_seen(Timestamp(6_000), false);
    assert_eq!(
        run.decide(&report, &NextStep::NOTHING, &again, Timestamp(7_000)),
        RunDecision::Ask(HaltReason::FailedStart)
    );
}

#[test]
fn a_restart_loop_is_stopped_again_only_if_that_was_shown_and_before_the_start() {
    assert_eq!(
        RouteRun::new(consent(&[step(OutlineTask::Start)])).confirmed_stop_step(),
        Err(HaltReason::BeyondConsent(ConsentExcess::Step))
    );
    let mut run = RouteRun::new(consent(&[step(OutlineTask::Stop), step(OutlineTask::Start)]));
    let mut started = run.clone();
    started.on_step_taken(&step(OutlineTask::Start), Timestamp(0));
    assert_eq!(started.confirmed_stop_step(), Err(HaltReason::FailedStart));
    for _ in 0..4 {
        assert_eq!(run.confirmed_stop_step(), Ok(step(OutlineTask::Stop)));
        run.on_step_taken(&step(OutlineTask::Stop), Timestamp(0));
    }
    assert_eq!(run.confirmed_stop_step(), Err(HaltReason::TooManyRepeats));
}

#[test]
fn records_that_a_cleanup_and_a_limit_both_delete_count_once() {
    let by_limit = |end| losing(OutlineTask::Limit, "clicks-0", 0..end, LossCause::Plan);
    let gone = losing(OutlineTask::AcceptLoss, "orders-0", 0..7, LossCause::AlreadyLost);
    for (end, words) in [(60, "clicks 100 records"), (250, "clicks 250 records")] {
        for steps in [[cleanup("clicks-0", 0..100), by_limit(end)], [by_limit(end), cleanup("clicks-0", 0..100)]] {
            let mut outline = outline(&steps);
            outline.steps.push(gone.clone());
            assert_eq!(phrase(&outline), Phrase::Exactly(words.to_owned()));
        }
    }
}

#[test]
fn a_run_ends_at_an_empty_outline_once_its_limit_has_acted() {
    let shown = OutlineStep { seconds: 360, ..counted_limit(&[100]) };
    let mut run = RouteRun::new(consent(std::slice::from_ref(&shown)));
    let decide = |run: &RouteRun, at| run.decide(&running(), &NextStep::NOTHING, &outline(&[]), Timestamp(at));
    assert_eq!(decide(&run, 0), RunDecision::Finish);
    run.on_step_taken(&shown, Timestamp(0));
    assert_eq!(decide(&run, 1), RunDecision::Watch(Timestamp(360_000)));
    assert_eq!(decide(&run, 360_000), RunDecision::Finish);
    // The route gets the time to lift a quota.
    run.on_step_taken(&quota(4096, 0), Timestamp(1));
    assert_eq!(decide(&run, 360_000), RunDecision::Watch(Timestamp(420_000)));
    assert_eq!(
        run.decide(&running(), &NextStep::NOTHING, &outline(&[step(OutlineTask::LiftQuota)]), Timestamp(361_000)),
        RunDecision::TakeStep
    );
}

#[test]
fn a_released_pod_gets_the_longest_back_off_to_start() {
    let mut run = RouteRun::new(consent(&[step(OutlineTask::Start), counted_limit(&[100])]));
    run.on_supervisor_released(Timestamp(0));
    let report = stopped(Vec::new());
    for first in [OutlineTask::Outside, OutlineTask::Stop] {
        let decide = |at| run.decide(&report, &NextStep::NOTHING, &outline(&[step(first)]), Timestamp(at));
        assert_eq!(decide(310_000), RunDecision::Wait);
        assert_eq!(decide(360_000), RunDecision::Ask(HaltReason::FailedStart));
    }
    run.on_process_seen(Timestamp(20_000), false);
    assert_eq!(
        run.decide(&running(), &NextStep::NOTHING, &outline(&[counted_limit(&[100])]), Timestamp(30_000)),
        RunDecision::TakeStep
    );
    assert_eq!(
        run.decide(&report, &NextStep::NOTHING, &outline(&[step(OutlineTask::Stop)]), Timestamp(30_000)),
        RunDecision::Ask(HaltReason::FailedStart)
    );
}

#[test]
fn the_topic_that_loses_most_is_named_first() {
    let steps = [("a-0", 1), ("b-0", 2), ("c-0", 3), ("web-0", 900)].map(|(name, end)| cleanup(name, 0..end));
    let loses = total_lines(&outline(&steps)).remove(0).text;
    assert!(loses.starts_with("Up to 900 records of web, "), "{loses}");
}

#[test]
fn a_run_asks_for_no_new_limit_in_the_first_minute_after_the_startup() {
    let mut run = RouteRun::new(consent(&[step(OutlineTask::Start)]));
    run.on_step_taken(&step(OutlineTask::Start), Timestamp(0));
    run.on_process_seen(Timestamp(1_000), false);
    run.on_startup(Timestamp(30_000));
    let report = running();
    let further = outline(&[limit("audit", "retention.ms", 1)]);
    assert_eq!(
        run.decide(&report, &NextStep::NOTHING, &further, Timestamp(89_000)),
        RunDecision::Watch(Timestamp(90_000))
    );
    assert_eq!(
        run.decide(&report, &NextStep::NOTHING, &further, Timestamp(90_000)),
        RunDecision::Ask(HaltReason::BeyondConsent(ConsentExcess::Step))
    );
}
