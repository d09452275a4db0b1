//! The verdict that the rows give where the events carry no report.

use std::sync::Arc;

use krescue::app::Event;
use krescue::app::event::{CheckEvent, RuleResults};
use krescue::app::situation::Situation;
use krescue::app::state::{KilledJob, WorkKind};
use krescue::engine::{JobEvent, JobOutcome};
use krescue::log::Finding;
use krescue::plan::preflight::Problem;
use krescue::plan::{PlanKind, RecoveryPlan, StopState};
use krescue::present::facts::{BrokerFacts, Presence};
use krescue::tui::Charset;

use super::facts::{
    HASH, NOW, broker, crc, dirs, listing, plan, plan_like_kafka, plan_of_cuts, plan_of_indexes, plan_of_nothing,
};
use super::fixtures::{listed, planned};
use super::session::{Session, look, setup};

/// The loss in the damaged segment alone, which is all that `crc()` reports.
const LOSS: &str = "Kafka would delete valid records from payments-1.";

fn verdict(session: &Session) -> String {
    Situation::of(&session.state).text
}

#[track_caller]
fn assert_label(session: &Session, label: &str) {
    let verdict = verdict(session);
    assert!(verdict.starts_with(&format!("{label}: ")), "{verdict}");
}

fn rules(problems: Vec<Problem>) -> Event {
    Event::Check(CheckEvent::Rules(Arc::new(RuleResults { problems, is_broker_user: false })))
}

fn begin_check(session: &mut Session, problems: Vec<Problem>) {
    session.event(Event::Check(CheckEvent::Started));
    session.event(rules(problems));
    session.event(Event::Check(CheckEvent::ScanStarted(session.state.now)));
}

fn end_check(session: &mut Session, plan: RecoveryPlan) {
    session.event(Event::Check(CheckEvent::Scanned(Arc::new(plan))));
}

fn scanning() -> Session {
    let mut session = listed();
    begin_check(&mut session, Vec::new());
    session
}

fn checked(plan: RecoveryPlan) -> Session {
    let mut session = scanning();
    end_check(&mut session, plan);
    session
}

fn find(session: &mut Session, partition: &str, finding: Finding) {
    let [log_dir, _] = dirs();
    session.event(Event::Work(JobEvent::Finding { log_dir, dir_name: Some(partition.to_owned()), finding }));
}

fn open(session: &mut Session, presence: Presence) {
    session.event(Event::Opened(Box::new(BrokerFacts { presence, ..broker() })));
}

fn apply(session: &mut Session, plan: RecoveryPlan, outcome: JobOutcome) {
    session.event(planned(plan));
    let kind = WorkKind::Apply { job: "job-1".to_owned(), plan: HASH.to_owned() };
    session.event(Event::WorkStarted { kind, at: NOW });
    assert_label(session, "DO NOT START");
    session.take();
    session.event(Event::Work(JobEvent::Ended { outcome }));
}

#[test]
fn a_loss_is_the_verdict_before_the_scan_ends() {
    let mut session = scanning();
    find(&mut session, "payments-1", crc());
    assert_label(&session, "DO NOT START");
    session.assert_readable(LOSS);
}

#[test]
fn a_loss_without_a_report_names_the_partition_and_leads_to_the_details() {
    assert_label(&checked(plan()), "DO NOT START");
    let mut only_loss = plan();
    for dir in &mut only_loss.log_dirs {
        dir.partitions.retain(|log| log.dir_name == "payments-1");
        for log in &mut dir.partitions {
            log.findings = vec![crc()];
        }
    }
    let mut session = checked(only_loss);
    session.assert_readable(LOSS);
    session.assert_readable("press 2 for details.");
}

#[test]
fn a_read_only_check_keeps_the_damage_that_a_verify_found() {
    let mut read_only = setup();
    read_only.forbidden = Some("--read-only".to_owned());
    let mut session = Session::with(read_only, look(Charset::Unicode, true));
    open(&mut session, Presence::Down);
    session.event(Event::Listed(listing(StopState::Clean)));
    let mut corrupt = crc();
    let damage = r#"{"first_offset":10,"last_offset":19,"resume_offset":20,"survives_startup":true}"#;
    corrupt.damage = Some(serde_json::from_str(damage).unwrap());
    find(&mut session, "audit-0", corrupt);
    begin_check(&mut session, Vec::new());
    end_check(&mut session, plan_of_nothing());
    assert!(verdict(&session).starts_with("START WITH CARE: audit-0 is damaged at offsets 10 to 19"));
}

#[test]
fn a_loss_that_a_plan_skipped_stays_during_the_next_check() {
    let mut session = checked(plan_of_cuts());
    find(&mut session, "payments-1", crc());
    apply(&mut session, plan_of_indexes(), JobOutcome::Done);
    begin_check(&mut session, Vec::new());
    assert!(verdict(&session).contains(LOSS), "{}", verdict(&session));
}

#[test]
fn safe_to_start_needs_the_rules_and_the_whole_scan() {
    let mut without_rules = listed();
    without_rules.event(planned(plan_of_nothing()));
    assert_label(&without_rules, "START WITH CARE");

    let mut stopped = scanning();
    assert_label(&stopped, "CHECKING");
    stopped.event(Event::Check(CheckEvent::Stopped));
    assert_label(&stopped, "START WITH CARE");
    stopped.assert_readable("press r to check again.");

    let mut failed = scanning();
    failed.event(Event::Check(CheckEvent::Failed("a worker died".to_owned())));
    assert_eq!(verdict(&failed), "START WITH CARE: The check failed. A worker died.");

    let mut complete = checked(plan_of_nothing());
    assert_label(&complete, "SAFE TO START");
    complete.assert_readable("start the broker: systemctl start kafka.service");
}

#[test]
fn a_failed_job_is_never_followed_by_the_all_clear() {
    let mut session = checked(plan_of_cuts());
    let cause = "the disk is read-only".to_owned();
    apply(&mut session, plan_like_kafka(), JobOutcome::Failed { cause });
    assert_label(&session, "DO NOT START");
    begin_check(&mut session, Vec::new());
    end_check(&mut session, plan_of_nothing());
    assert_label(&session, "START WITH CARE");
    session.assert_readable("The job failed. The disk is read-only.");
}

#[test]
fn a_killed_undo_outlasts_the_check() {
    let mut session = scanning();
    session.event(Event::JobKilled(KilledJob {
        job: "job-1".to_owned(),
        act: Some(PlanKind::Recover),
        plan: HASH.to_owned(),
        undoes: Some(HASH.to_owned()),
        at: NOW,
    }));
    assert_label(&session, "DO NOT START");
    end_check(&mut session, plan_of_indexes());
    assert!(verdict(&session).contains("An undo was killed"), "{}", verdict(&session));
    session.assert_readable("run krescue jobs for the command that finishes it.");
}
