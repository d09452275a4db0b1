//! The verdict and the next step.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::fixtures::{
    HASH, NOW, begin_check, broker, crc, dirs, end_check, end_running_check, listed, listing, plan, plan_like_kafka,
    plan_of_cuts, plan_of_indexes, plan_of_nothing, progress,
};
use super::screen_state::verdict;
use super::screens::keep;
use super::session::{Session, look, setup};
use crate::check::health::HEALTH_SOURCES;
use crate::check::health::diagnosis::DiagnosisRun;
use crate::client::PartitionMetadata;
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::screen::root::Charset;
use crate::dashboard::state::view::PendingAction;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::state::world::KilledJob;
use crate::dashboard::state::{ScreenSource, SessionSetup};
use crate::dashboard::verdict::HostVerdict;
use crate::engine::{JobEvent, JobOutcome, LogState, Phase};
use crate::log::{Finding, FindingCode, Severity};
use crate::observe::cluster::{ClusterSample, ReplicaMeter};
use crate::plan::preflight::{CheckSource, CheckSources, Problem, ProblemKind, StartupEffect};
use crate::plan::{PlanKind, RecoveryPlan, StopState, parse_partition};
use crate::present::broker_verdict::disk_damage_text;
use crate::present::facts::{BrokerFacts, BrokerRunState};
use crate::present::offline::request::{RecoverRequest, Request};
use crate::present::replicas::facts::ClusterFacts;
use crate::terms::TopicPartition;

#[track_caller]
fn assert_label(session: &Session, label: &str) {
    let verdict = verdict(session);
    assert!(verdict.starts_with(&format!("{label}: ")), "{verdict}");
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

/// Returns a scan that finds nothing else.
fn scan_with(partition: &str, finding: Finding) -> RecoveryPlan {
    let mut scan = plan_of_nothing();
    let mut partitions = scan.log_dirs[0].partitions.iter_mut();
    partitions.find(|candidate| candidate.dir_name == partition).unwrap().findings.push(finding);
    scan
}

fn find(session: &mut Session, partition: &str, finding: Finding) {
    let [log_dir, _] = dirs();
    session.event(Event::WorkReported(JobEvent::Finding { log_dir, dir_name: Some(partition.to_owned()), finding }));
}

fn open(session: &mut Session, broker_state: BrokerRunState) {
    session.event(Event::BrokerOpened(Box::new(BrokerFacts { broker_state, ..broker() })));
}

pub(super) fn running() -> Session {
    let mut session = listed();
    open(&mut session, BrokerRunState::Running { pid: Some(812) });
    session
}

/// Reports two partitions with replicas on brokers 1 to 3. This host has broker 3.
fn sample(session: &mut Session, alive: &[i32], isr: &[i32]) {
    sample_with_min_isr(session, alive, isr, Some(1));
}

fn sample_with_min_isr(session: &mut Session, alive: &[i32], isr: &[i32], min_isr: Option<i32>) {
    let mut sample = ClusterSample::new(NOW);
    sample.configs.min_isr.extend(min_isr.map(|least| ("orders".to_owned(), least)));
    for number in 0..2 {
        let partition = PartitionMetadata {
            leader: Some(1),
            replicas: vec![1, 2, 3],
            isr: isr.to_vec(),
            ..PartitionMetadata::default()
        };
        let name = TopicPartition::new("orders", number);
        sample.metadata.partitions.insert(name, partition);
    }
    session.event(Event::ClusterSampled(Box::new(ClusterFacts {
        at: NOW,
        took_ms: 1,
        requests: 1,
        found_by: "--bootstrap".to_owned(),
        is_from_demo: false,
        is_partial: false,
        node_id: Some(3),
        brokers: alive.iter().map(|id| (*id, None)).collect(),
        rows: ReplicaMeter::default().add_sample(&sample),
        forecasts: BTreeMap::new(),
        quorum: None,
        features: BTreeMap::new(),
        volumes: Vec::new(),
    })));
}

fn apply(session: &mut Session, plan: RecoveryPlan, outcome: JobOutcome) {
    session.event(super::fixtures::planned(plan));
    let kind = WorkKind::Apply { job: "job-1".to_owned(), plan_hash: HASH.to_owned() };
    session.event(Event::WorkStarted { kind, at: NOW });
    assert_label(session, "DO NOT START");
    session.take();
    session.event(Event::WorkReported(JobEvent::Ended { outcome }));
}

fn log_lines(session: &mut Session) -> Vec<String> {
    let lines = session.take().into_iter().filter_map(|effect| match effect {
        Effect::Log { text, .. } => Some(text),
        _ => None,
    });
    lines.collect()
}

#[test]
fn an_automatic_recheck_keeps_the_verdict_and_says_so() {
    for (scan, label) in [(plan(), "DO NOT START"), (plan_of_nothing(), "SAFE TO START")] {
        let mut session = checked(scan);
        session.event(Event::RecheckDue);
        begin_check(&mut session, Vec::new());
        assert_label(&session, label);
        assert!(HostVerdict::from_state(&session.state).full_reason().contains("Still checking"));
        end_check(&mut session, plan_of_nothing());
        assert_label(&session, "SAFE TO START");
    }
}

#[test]
fn a_kept_ban_ends_when_its_rule_passes() {
    let full = Problem::new(FindingCode::NoSpace, StartupEffect::FailsLater, "The volume is full.");
    let full = full.severity(Severity::Fatal).next("Enlarge the volume.");
    for (remaining, is_kept) in [(vec![full.clone()], true), (vec![], false)] {
        let mut session = listed();
        begin_check(&mut session, vec![full.clone()]);
        end_check(&mut session, plan_of_nothing());
        session.event(Event::RecheckDue);
        begin_check(&mut session, remaining);
        assert_label(&session, if is_kept { "DO NOT START" } else { "CHECKING" });
        assert_eq!(HostVerdict::from_state(&session.state).step_text == "Enlarge the volume.", is_kept);
    }
}

#[test]
fn the_check_shows_percent_and_time_left() {
    let mut session = scanning();
    // The log dirs have 709 KiB to read, and each second reads 100 KiB.
    for second in 0..3 {
        let progress = progress(Phase::Scanning, [(second * 50) << 10; 2], (0, 0));
        let at = session.state.now;
        session.event(Event::Progress { progress, at });
        session.later(1000);
    }
    assert_label(&session, "CHECKING");
    session.assert_readable("(28%, about 9 s left)");
    keep("verdict-checking", &mut session);
}

#[test]
fn a_loss_without_a_corrupt_batch_forbids_the_start() {
    let gap = Finding::new(FindingCode::EndBelowHighWatermark, Severity::Loss, "The log ends early.");
    let session = checked(scan_with("audit-0", gap));
    assert_label(&session, "DO NOT START");
}

#[test]
fn safe_to_start_needs_the_rules_and_the_whole_scan() {
    let mut without_rules = listed();
    without_rules.event(super::fixtures::planned(plan_of_nothing()));
    assert_label(&without_rules, "START WITH CARE");

    let mut stopped = scanning();
    assert_label(&stopped, "CHECKING");
    stopped.event(Event::CheckStopped);
    assert_label(&stopped, "START WITH CARE");
    stopped.assert_readable("press r to check again.");

    let mut failed = scanning();
    failed.event(Event::CheckFailed("a worker died".to_owned()));
    assert_eq!(verdict(&failed), "START WITH CARE: The check failed. A worker died.");

    let mut complete = checked(plan_of_nothing());
    assert_label(&complete, "SAFE TO START");
    complete.assert_readable("start the broker: systemctl start kafka.service");
    keep("verdict-safe", &mut complete);
}

#[test]
fn a_fatal_rule_is_shown_whole_with_its_cause() {
    let text = "log.retention.ms must be a whole number, but line 12 has 7d.";
    let file = format!("/etc/{}/server.properties", "kafka".repeat(12));
    let problem = Problem::new(FindingCode::ConfigInvalid, StartupEffect::Exits, text).file(file);
    let mut session = listed();
    begin_check(&mut session, vec![problem]);
    end_check(&mut session, plan_of_nothing());
    assert_label(&session, "DO NOT START");
    session.type_keys("d");
    session.assert_readable(text);
}

#[test]
fn the_header_has_short_names_and_its_details_have_the_whole_ones() {
    let [dir, _] = dirs();
    let name = format!("{}v1-3", "payments.eu.".repeat(20));
    let text = format!("Kafka cannot load {name}, because {}it is so.", "of a reason and ".repeat(20));
    let problem = Problem::new(FindingCode::LogDir, StartupEffect::Exits, &text).dir(&dir);
    for (pane, key) in [("1", "d"), ("4", "D")] {
        let mut session = listed();
        begin_check(&mut session, vec![problem.clone()]);
        end_check(&mut session, plan_of_nothing());
        session.type_keys(pane);
        let screen = session.screen(80, 24);
        for part in ["because of data1.", "v1-3,", "Next: press 2", "D More"] {
            assert!(screen.contains(part), "{part}\n{screen}");
        }
        session.type_keys(key);
        session.assert_readable(&text);
        session.assert_readable(dir.to_str().unwrap());
    }
}

#[test]
fn a_permission_error_of_another_user_is_unknown_and_not_fatal() {
    let text = "cannot open /data/audit-0/0.log: Permission denied (os error 13)";
    let error = crate::terms::FileError::of_stored(text).unwrap();
    let session = checked(scan_with("audit-0", Finding::of_error(FindingCode::Unreadable, Severity::Fatal, &error)));
    assert!(verdict(&session).starts_with("START WITH CARE: The outcome is unknown"));
}

#[test]
fn a_problem_that_the_rules_and_the_scan_both_find_is_listed_once() {
    let finding = |text| Finding::new(FindingCode::LogDir, Severity::Fatal, text).file("lost+found");
    let mut dirs = listing(StopState::Unclean);
    dirs[0].findings.push(finding("As the rules word it."));
    let mut session = scanning();
    session.event(Event::LogDirsListed(dirs));
    let mut plan = plan_of_nothing();
    plan.log_dirs[0].findings = vec![finding("As the scan words it.")];
    end_check(&mut session, plan);
    assert_eq!(session.state.world.logs.dirs[0].findings, [finding("As the rules word it.")]);
}

#[test]
fn a_plan_beside_the_check_does_not_end_it() {
    let mut session = scanning();
    let partitions = vec![parse_partition("audit-0").unwrap()];
    session.event(Event::Planned {
        plan: Arc::new(plan_of_indexes()),
        hash: HASH.to_owned(),
        request: Request::Recover(RecoverRequest { partitions, ..RecoverRequest::default() }),
        why_not_stored: None,
        at: NOW,
    });
    session.event(Event::PlanCancelled);
    assert_label(&session, "CHECKING");
    let rows = session.state.world.logs.rows();
    let waiting = rows.filter(|row| row.state == Some(LogState::Waiting));
    assert_eq!(waiting.count(), 8);
    // The plan for one partition is no scan of the host.
    session.event(Event::CheckStopped);
    assert_label(&session, "START WITH CARE");
}

#[test]
fn the_check_leaves_the_pane_and_the_dialog_alone() {
    let mut session = listed();
    session.type_keys("4?");
    begin_check(&mut session, Vec::new());
    end_check(&mut session, plan());
    assert_eq!(session.state.view.pane, PaneId::Volumes);
    assert_eq!(session.state.view.overlays.len(), 1);
    assert!(session.state.world.plan.is_none());
}

#[test]
fn quitting_during_the_check_asks_nothing() {
    let mut session = scanning();
    session.take();
    session.type_keys("q");
    assert!(session.take_acts().contains(&Effect::Quit));
}

#[test]
fn an_applied_plan_is_checked_again_before_the_all_clear() {
    let mut session = checked(plan_of_cuts());
    apply(&mut session, plan_of_cuts(), JobOutcome::Done);
    assert!(session.take_acts().contains(&Effect::ListLogDirs));
    assert_label(&session, "CHECKING");
    let notice = session.state.view.notice.clone().unwrap().text;
    assert!(notice.starts_with("Recovered "), "{notice}");
    assert!(notice.ends_with("Press U to undo."), "{notice}");
    session.event(Event::LogDirsListed(listing(StopState::Clean)));
    begin_check(&mut session, Vec::new());
    assert_label(&session, "CHECKING");
    end_check(&mut session, plan_of_nothing());
    assert_label(&session, "SAFE TO START");
}

#[test]
fn a_failed_recovery_forbids_the_start_until_a_check_decides_and_stays_named() {
    let mut session = checked(plan_of_cuts());
    let cause = "the disk is read-only".to_owned();
    apply(&mut session, plan_like_kafka(), JobOutcome::Failed { cause });
    assert_label(&session, "DO NOT START");
    begin_check(&mut session, Vec::new());
    assert_label(&session, "DO NOT START");
    end_check(&mut session, plan_of_nothing());
    assert_label(&session, "SAFE TO START");
    session.assert_readable("The job failed. The disk is read-only.");
}

#[test]
fn a_killed_undo_outlasts_the_check() {
    let step = "Finish the job: krescue undo 7f3a91c2";
    let unfinished = Problem::new(FindingCode::NotLookedAt, StartupEffect::Nothing, "The last job did not finish.");
    let mut session = listed();
    begin_check(&mut session, vec![Problem { kind: ProblemKind::UnfinishedJob, ..unfinished.next(step) }]);
    session.event(Event::JobKilled(KilledJob {
        job: "job-1".to_owned(),
        plan_kind: Some(PlanKind::Recover),
        undoes: Some(HASH.to_owned()),
        noticed_at: NOW,
    }));
    assert_label(&session, "DO NOT START");
    end_check(&mut session, plan_of_indexes());
    assert!(verdict(&session).contains("An undo was killed"), "{}", verdict(&session));
    assert_label(&session, "START WITH CARE");
    session.assert_readable(step);
}

#[test]
fn the_all_clear_does_not_outlive_a_run_of_the_broker() {
    let mut session = checked(plan_of_nothing());
    open(&mut session, BrokerRunState::Running { pid: Some(812) });
    open(&mut session, BrokerRunState::Down);
    assert_label(&session, "CHECKING");
}

#[test]
fn an_unknown_presence_is_no_all_clear() {
    let mut session = checked(plan_of_nothing());
    let why = "cannot open .lock".to_owned();
    open(&mut session, BrokerRunState::Unknown { why });
    assert!(verdict(&session).starts_with("START WITH CARE: It is unknown whether the broker is running."));
}

/// Ends a diagnosis that has read these sources, and the check of the files. Neither has found anything.
fn diagnose(session: &mut Session, read: &[CheckSource]) {
    session.event(Event::Diagnosed(DiagnosisRun { diagnoses: Vec::new(), sources: CheckSources::read(read) }));
    end_running_check(session);
}

#[test]
fn healthy_needs_a_finished_check_of_the_files() {
    let mut session = running();
    sample(&mut session, &[1, 2, 3], &[1, 2, 3]);
    let sources = CheckSources::read(HEALTH_SOURCES);
    session.event(Event::Diagnosed(DiagnosisRun { diagnoses: Vec::new(), sources }));
    assert_label(&session, "CHECKING");
    session.event(Event::CheckFailed("a worker died".to_owned()));
    assert!(verdict(&session).starts_with("UNKNOWN: ") && verdict(&session).contains("worker died"));
    end_running_check(&mut session);
    assert_label(&session, "HEALTHY");
}

#[test]
fn healthy_needs_a_diagnosis_that_has_read_the_logs() {
    let mut session = running();
    sample(&mut session, &[1, 2, 3], &[1, 2, 3]);
    assert_label(&session, "CHECKING");
    diagnose(&mut session, &[CheckSource::Metadata]);
    assert_label(&session, "UNKNOWN");
    diagnose(&mut session, HEALTH_SOURCES);
    assert_label(&session, "HEALTHY");
}

#[test]
fn healthy_needs_a_current_answer_from_the_cluster() {
    let mut session = running();
    diagnose(&mut session, HEALTH_SOURCES);
    assert_label(&session, "CHECKING");
    sample(&mut session, &[1, 2, 3], &[1, 2, 3]);
    assert_eq!(verdict(&session), "HEALTHY: All replicas of 2 partitions are in sync.");
    let cause = "connection refused".to_owned();
    session.event(Event::ClusterLost { cause, at: NOW });
    assert_label(&session, "UNKNOWN");
}

#[test]
fn a_lagging_replica_here_is_catching_up_and_a_dead_peer_is_degraded() {
    let mut session = running();
    sample(&mut session, &[1, 2, 3], &[1, 2]);
    assert!(verdict(&session).starts_with("CATCHING UP: 2 replicas here"));
    sample(&mut session, &[1, 3], &[1, 3]);
    assert_eq!(
        verdict(&session),
        "DEGRADED: Broker 2 is down. 2 partitions are under-replicated. Writes still succeed on this broker."
    );
}

#[test]
fn the_banner_tells_refused_writes_from_a_missing_replica() {
    for (min_isr, label, writes) in [
        (Some(2), "DEGRADED", "Writes still succeed on this broker."),
        (Some(3), "WRITES FAIL", "so writes with acks=all fail."),
        (None, "DEGRADED", "It is unknown whether writes succeed."),
    ] {
        let mut session = running();
        sample_with_min_isr(&mut session, &[1, 3], &[1, 3], min_isr);
        assert_label(&session, label);
        let header = session.screen(80, 24).lines().skip(1).take(2).map(str::trim).collect::<Vec<_>>().join(" ");
        assert!(header.contains("Broker 2 is down.") && header.contains(writes), "{header}");
    }
}

#[test]
fn the_worst_problem_comes_first_and_a_second_one_is_mentioned() {
    for (full_in, start, second) in [
        (
            3 * 3600,
            "DEGRADED: Broker 2 is down. 2 partitions are under-replicated. Writes still succeed on this broker. Also: ",
            "will be full in 3 h",
        ),
        (600, "DISK FILLING: ", "Also: Broker 2 is down."),
    ] {
        let mut session = running();
        super::volumes::fill_in(&mut session, full_in);
        sample(&mut session, &[1, 3], &[1, 3]);
        let verdict = verdict(&session);
        assert!(verdict.starts_with(start) && verdict.contains(second), "{verdict}");
    }
}

#[test]
fn a_verdict_on_old_facts_gives_their_age() {
    let mut live = running();
    sample(&mut live, &[1, 2, 3], &[1, 2, 3]);
    let mut stopped = checked(plan_of_nothing());
    for (session, age) in
        [(&mut live, "The cluster last answered 20 min ago."), (&mut stopped, "The partitions were read 20 min ago.")]
    {
        assert!(!verdict(session).contains("ago"));
        session.event(Event::Tick(crate::terms::Timestamp(NOW.0 + 1_200_000)));
        assert!(verdict(session).ends_with(age), "{}", verdict(session));
    }
}

#[test]
fn the_header_does_not_call_a_fenced_broker_running() {
    let mut session = running();
    sample(&mut session, &[1, 2], &[1, 2]);
    let screen = session.screen(80, 24);
    let header = screen.lines().next().unwrap();
    assert!(header.contains("PROCESS UP, FENCED"), "{screen}");
    assert_label(&session, "DEGRADED");
}

#[test]
fn the_verdict_watches_the_cluster_in_every_pane() {
    let mut session = listed();
    assert!(session.take_acts().contains(&Effect::WatchCluster(true)));
    session.type_keys("2");
    open(&mut session, BrokerRunState::Running { pid: None });
    assert!(!session.take_acts().contains(&Effect::WatchCluster(false)));
}

#[test]
fn a_finding_is_logged_once_in_one_short_line() {
    let mut session = scanning();
    session.take();
    let text = "Corrupt batch at offset 333. Kafka would truncate here.";
    let corrupt = Finding::new(FindingCode::CrcMismatch, Severity::Loss, text);
    let routine = Finding::new(FindingCode::TornTail, Severity::Routine, "Harmless.");
    let consequence = Finding::new(FindingCode::EndBelowHighWatermark, Severity::Loss, "Short.");
    for finding in [corrupt.clone(), routine, consequence, corrupt] {
        find(&mut session, "payments-1", finding);
    }
    assert_eq!(log_lines(&mut session), ["payments-1: Corrupt batch at offset 333."]);
}

#[test]
fn the_cluster_is_logged_only_when_it_changes() {
    let mut session = running();
    session.take();
    for isr in [&[1, 2][..], &[1, 2], &[1, 2, 3], &[1, 2, 3]] {
        sample(&mut session, &[1, 2, 3], isr);
    }
    let expected = [
        "The cluster answers: 3 brokers are up, 2 partitions are under-replicated.",
        "The cluster changed: 3 brokers are up, no partition is under-replicated.",
    ];
    assert_eq!(log_lines(&mut session), expected);
}

#[test]
fn a_broker_is_not_healthy_before_its_volumes_are_projected() {
    let mut session = running();
    diagnose(&mut session, HEALTH_SOURCES);
    session.event(Event::WalkBegun);
    sample(&mut session, &[1, 2, 3], &[1, 2, 3]);
    assert!(verdict(&session).starts_with("CHECKING"));
    session.event(Event::WalkEnded(Vec::new()));
    assert!(verdict(&session).starts_with("HEALTHY"));
}

fn listed_with(setup: SessionSetup, stop: StopState) -> Session {
    let mut session = Session::with(setup, look(Charset::Unicode, true));
    open(&mut session, BrokerRunState::Down);
    session.event(Event::LogDirsListed(listing(stop)));
    session
}

#[test]
fn a_recording_is_judged_by_its_findings_and_is_never_safe_to_start() {
    let mut session = listed_with(SessionSetup { source: ScreenSource::Recording, ..setup() }, StopState::Unclean);
    assert_eq!(verdict(&session), "START WITH CARE: A recording holds no complete check of the host.");
    find(&mut session, "payments-1", crc());
    assert_label(&session, "DO NOT START");
    session.assert_readable("Kafka would delete valid records from payments-1.");
    session.assert_readable("press 2 for details.");
}

#[test]
fn a_read_only_check_keeps_the_damage_that_a_verify_found() {
    let mut session =
        listed_with(SessionSetup { read_only_reason: Some("--read-only".to_owned()), ..setup() }, StopState::Clean);
    let mut corrupt = crc();
    let damage = r#"{"first_offset":10,"last_offset":19,"resume_offset":20,"survives_startup":true}"#;
    corrupt.damage = Some(serde_json::from_str(damage).unwrap());
    find(&mut session, "audit-0", corrupt);
    begin_check(&mut session, Vec::new());
    end_check(&mut session, plan_of_nothing());
    let text = disk_damage_text(session.state.world.logs.damage_in_rows().unwrap());
    assert!(text.starts_with("audit-0 is damaged at offsets 10 to 19"), "{text}");
}

#[test]
fn a_loss_that_a_plan_skipped_stays_in_its_row_during_the_next_check() {
    let mut session = checked(plan_of_cuts());
    find(&mut session, "payments-1", crc());
    apply(&mut session, plan_of_indexes(), JobOutcome::Done);
    begin_check(&mut session, Vec::new());
    let problems = session.state.world.logs.row_problems(&[]);
    let loss = problems.iter().find(|problem| problem.finding.code == FindingCode::CrcMismatch);
    assert_eq!(loss.unwrap().partition.as_deref(), Some("payments-1"));
}

#[test]
fn a_full_volume_without_a_cleanup_shows_its_step_and_plans_no_recovery() {
    let full = Problem::new(FindingCode::NoSpace, StartupEffect::FailsLater, "The volume is full.");
    let full = full.severity(Severity::Fatal).next("Enlarge the volume.");
    for (during_check, after_check) in [("R", ""), ("", "R")] {
        let mut session = listed();
        begin_check(&mut session, vec![full.clone()]);
        session.type_keys(during_check);
        end_check(&mut session, plan_of_nothing());
        session.type_keys(after_check);
        assert_eq!(session.state.view.pending, PendingAction::Nothing, "{during_check:?}");
        let shown = &session.state.view.overlays[..];
        assert!(
            matches!(shown, [Overlay::Text { lines, .. }] if lines.concat().contains("Enlarge the volume.")),
            "{shown:?}"
        );
    }
}
