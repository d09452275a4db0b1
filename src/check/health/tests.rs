//! The ranks of the rules, on facts that are built by hand.

use std::sync::Arc;

use serde_json::json;

use super::controller::tests::{LEADER, sample};
use super::controller::{ControllerSample, FileTotal, MetadataLogSample, NoLeaderView, NodeKind};
use super::diagnosis::{Diagnosis, Harm};
use super::facts::{ClusterHealth, Membership};
use super::startup::{HazardStage, StartupCheck, StartupHazard, count_losses};
use super::{
    ClusterAnswer, DirHealthSample, HEALTH_SOURCES, Health, HealthCause, HealthFacts, OngoingStartup, ProcessPhase,
    WorstPartitions, WriteRefusals,
};
use crate::check::judge_health;
use crate::check::verdict::VerdictLabel;
use crate::log::{FindingCode, Severity};
use crate::observe::cluster::{BrokerVolume, InSyncEstimate};
use crate::observe::server_log::{LineTime, LoggedProblem, StartupEnd, StartupEvent, StartupPhase};
use crate::observe::{StartupAttempt, StartupHistory, StartupReport};
use crate::plan::preflight::{CheckSources, Problem, StartupEffect};
use crate::plan::volumes::{LogDirState, Pressure, SpaceFacts, VolumeLoad};
use crate::route::health_step;
use crate::route::next_step::StepKind;
use crate::terms::{Offset, Timestamp};

fn answered(answer: &ClusterHealth) -> HealthFacts<'_> {
    let sources = Some(CheckSources::read(HEALTH_SOURCES));
    HealthFacts { cluster: ClusterAnswer::Current(answer), sources, ..HealthFacts::default() }
}

fn log_dir(state: LogDirState, free: Option<u64>, pressure: Option<Pressure>) -> DirHealthSample {
    DirHealthSample { path: "/d".into(), name: "d".into(), state, free, pressure }
}

fn in_sync() -> ClusterHealth {
    ClusterHealth { node_id: Some(1), membership: Membership::Active, ..ClusterHealth::default() }
}

/// Four replicas of this broker are outside the ISR.
fn lagging() -> ClusterHealth {
    ClusterHealth { under_replicated: 4, out_of_sync_here: 4, lagging_broker: Some(1), ..in_sync() }
}

fn diagnosis(code: &'static str, harm: Harm) -> Diagnosis {
    Diagnosis::new(code, harm, "", "")
}

#[test]
fn a_dead_peer_outranks_the_lag() {
    let health = judge_health(&answered(&ClusterHealth { dead_peer: Some(2), ..lagging() }), None);
    let effect = WorstPartitions::UnderReplicated(4);
    assert_eq!((health.label, health.second_cause), (VerdictLabel::Degraded, None));
    assert_eq!(health.cause, HealthCause::PeerFault { peer: 2, dir: None, effect });
}

#[test]
fn refused_writes_have_their_own_label_and_the_released_name() {
    let mut leaderless = ClusterHealth { dead_peer: Some(2), ..lagging() };
    leaderless.totals.without_leader = 1;
    let in_log = &[diagnosis(Diagnosis::WRITES_REFUSED, Harm::Outage)];
    let without_answer = HealthFacts { diagnoses: in_log, ..HealthFacts::default() };
    for facts in [answered(&leaderless), without_answer] {
        let health = judge_health(&facts, None);
        assert_eq!((health.label, health.writes.name()), (VerdictLabel::WritesFail, "refused"));
        assert_eq!(health.label.json_name(), "degraded");
        assert!(health.needs_attention);
        let headline = crate::present::broker_verdict::health_headline(&health);
        assert_eq!(headline.split('.').next(), Some("DEGRADED: WRITES FAIL"));
    }
}

#[test]
fn writes_are_said_to_succeed_only_with_all_the_evidence() {
    let mut known = lagging();
    known.totals.partitions = 4;
    let writes = |facts: HealthFacts<'_>| judge_health(&facts, None).writes.name();
    assert_eq!(writes(answered(&known)), "accepted");
    assert_eq!(writes(answered(&ClusterHealth { lacks_min_isr: true, ..known })), "unknown");
    assert_eq!(writes(answered(&ClusterHealth { silent_peer: Some(2), ..known })), "unknown");
    assert_eq!(writes(answered(&ClusterHealth { membership: Membership::Fenced, ..known })), "unknown");
    assert_eq!(writes(HealthFacts { has_hidden_topics: true, ..answered(&known) }), "unknown");
    let diagnoses = &[diagnosis(Diagnosis::QUORUM_LOST, Harm::Outage)];
    assert_eq!(writes(HealthFacts { diagnoses, ..answered(&known) }), "unknown");
    assert_eq!(writes(HealthFacts::default()), "unknown");
}

#[test]
fn a_log_dir_that_only_the_broker_reports_as_offline_outranks_the_lag() {
    let offline = json!({"broker": 1, "dir": "/d2", "state": "offline", "replicas": 0, "moving_here": 0});
    let volumes: &[BrokerVolume] = &[serde_json::from_value(offline).unwrap()];
    let diagnoses = &[diagnosis(Diagnosis::FOLLOWER_STALLED, Harm::Risk)];
    let health = judge_health(&HealthFacts { volumes, diagnoses, ..answered(&lagging()) }, None);
    assert_eq!(health.cause, HealthCause::FailedDir { dir: "/d2".into(), state: LogDirState::Offline });
    assert_eq!(health.second_cause, None);
}

#[test]
fn a_lost_quorum_outranks_whatever_the_old_isr_shows() {
    let diagnoses = &[diagnosis("writes_refused", Harm::Outage), diagnosis(Diagnosis::QUORUM_LOST, Harm::Outage)];
    for answer in [in_sync(), ClusterHealth { dead_peer: Some(2), ..lagging() }] {
        let health = judge_health(&HealthFacts { diagnoses, ..answered(&answer) }, None);
        assert_eq!((health.cause.diagnosis(), &health.second_cause), (diagnoses.last(), &None));
    }
}

#[test]
fn an_isr_with_a_silent_broker_is_no_all_clear() {
    for (silent_peer, label) in [(None, VerdictLabel::Healthy), (Some(2), VerdictLabel::Unknown)] {
        assert_eq!(judge_health(&answered(&ClusterHealth { silent_peer, ..in_sync() }), None).label, label);
    }
}

#[test]
fn healthy_needs_every_source() {
    let answer = in_sync();
    let label = |sources| judge_health(&HealthFacts { sources, ..answered(&answer) }, None).label;
    assert_eq!(label(None), VerdictLabel::Checking);
    for left_out in 0..HEALTH_SOURCES.len() {
        let mut read = HEALTH_SOURCES.to_vec();
        read.remove(left_out);
        assert_eq!(label(Some(CheckSources::read(&read))), VerdictLabel::Unknown);
    }
}

#[test]
fn a_broker_that_cannot_create_files_is_not_healthy() {
    for (code, label) in [
        (FindingCode::NoInodes, VerdictLabel::Degraded),
        (FindingCode::WrongOwner, VerdictLabel::Degraded),
        // Kafka has deleted a file while it was read.
        (FindingCode::Unreadable, VerdictLabel::Healthy),
    ] {
        let problems = [Problem::new(code, StartupEffect::DirOffline, "")];
        assert_eq!(judge_health(&answered(&in_sync()), Some(&problems)).label, label);
    }
    let few_inodes = [Problem::new(FindingCode::NoInodes, StartupEffect::FailsLater, "")];
    assert_eq!(judge_health(&answered(&in_sync()), Some(&few_inodes)).label, VerdictLabel::Degraded);
}

#[test]
fn a_filling_volume_needs_attention_whatever_the_verdict_names() {
    for (free, is_filling) in [(3 << 30, true), (60 << 30, false)] {
        let space = SpaceFacts { total: 100 << 30, free, free_root: free, inodes: None, free_inodes: None };
        let pressure = Some(Pressure::assess(&VolumeLoad::new(vec!["/d".into()], space, Timestamp(0))));
        let dir = log_dir(LogDirState::Online, Some(free), pressure);
        for answer in [in_sync(), lagging(), ClusterHealth { dead_peer: Some(2), ..lagging() }] {
            let health = judge_health(&HealthFacts { dirs: vec![dir.clone()], ..answered(&answer) }, None);
            assert_eq!(health.needs_attention, is_filling, "{health:?}");
        }
    }
}

#[test]
fn a_replica_of_a_live_peer_is_catching_up() {
    let answer = ClusterHealth { under_replicated: 1, lagging_broker: Some(2), ..in_sync() };
    assert_eq!(judge_health(&answered(&answer), None).label, VerdictLabel::CatchingUp);
}

#[test]
fn only_a_shrinking_lag_is_waited_for() {
    for (estimate, label, waits) in [
        (InSyncEstimate::Seconds(30), VerdictLabel::CatchingUp, true),
        (InSyncEstimate::Unknown, VerdictLabel::CatchingUp, false),
        (InSyncEstimate::Never, VerdictLabel::Degraded, false),
    ] {
        let health = judge_health(&HealthFacts { in_sync_in: Some(estimate), ..answered(&lagging()) }, None);
        assert_eq!((health.label, health_step(&health).text().unwrap().starts_with("Wait")), (label, waits));
    }
    let diagnoses = &[diagnosis(Diagnosis::FOLLOWER_STALLED, Harm::Risk)];
    assert_eq!(judge_health(&HealthFacts { diagnoses, ..answered(&lagging()) }, None).label, VerdictLabel::Degraded);
}

#[test]
fn a_fenced_broker_outranks_the_under_replication_that_follows_from_it() {
    let health = judge_health(&answered(&ClusterHealth { membership: Membership::Fenced, ..lagging() }), None);
    assert_eq!((health.cause, health.second_cause), (HealthCause::FencedOrSilent(Membership::Fenced), None));
}

#[test]
fn the_preflight_rules_overrule_the_measured_space() {
    let dir = log_dir(LogDirState::Online, Some(0), None);
    let answer = in_sync();
    let facts = HealthFacts { dirs: vec![dir], ..answered(&answer) };
    assert_eq!(judge_health(&facts, None).label, VerdictLabel::DiskFull);
    assert_eq!(judge_health(&facts, Some(&[])).label, VerdictLabel::Healthy);
}

#[test]
fn a_full_volume_outranks_an_unchecked_or_failed_startup_a_fenced_broker_and_an_offline_dir() {
    let passed = StartupCheck { has_clean_shutdown: true, ..StartupCheck::default() };
    for (free, startup_check, label) in [
        (1 << 20, None, VerdictLabel::DiskFull),
        (1 << 20, Some(&passed), VerdictLabel::Starting),
        (1 << 30, None, VerdictLabel::Starting),
    ] {
        let space = SpaceFacts { total: 1 << 40, free, free_root: free, inodes: None, free_inodes: None };
        let pressure = Some(Pressure::assess(&VolumeLoad::new(vec!["/d".into()], space, Timestamp(0))));
        let dir = log_dir(LogDirState::Online, Some(free), pressure);
        let facts =
            HealthFacts { phase: ProcessPhase::Launching, startup_check, dirs: vec![dir], ..HealthFacts::default() };
        assert_eq!(judge_health(&facts, None).label, label);
        let during = |phase| {
            judge_health(
                &HealthFacts { phase, startup_check, dirs: facts.dirs.clone(), ..HealthFacts::default() },
                None,
            )
            .label
        };
        assert_eq!(
            during(ProcessPhase::Failing),
            if free == 1 << 20 { VerdictLabel::DiskFull } else { VerdictLabel::Stopping }
        );
        assert_eq!(during(ProcessPhase::Stopping), VerdictLabel::Stopping);
        let fenced = ClusterHealth { membership: Membership::Fenced, ..lagging() };
        for (answer, state) in [(fenced, LogDirState::Online), (lagging(), LogDirState::Offline)] {
            let dirs = vec![DirHealthSample { state, ..facts.dirs[0].clone() }];
            let health = judge_health(&HealthFacts { dirs, ..answered(&answer) }, Some(&[]));
            assert_eq!(health.label, if free == 1 << 20 { VerdictLabel::DiskFull } else { VerdictLabel::Degraded });
        }
    }
}

#[test]
fn a_restart_waits_for_a_dead_peer() {
    for (dead_peer, restarts) in [(None, true), (Some(3), false)] {
        let dir = log_dir(LogDirState::Offline, None, None);
        let answer = ClusterHealth { dead_peer, under_replicated: 1, ..in_sync() };
        let step = health_step(&judge_health(&HealthFacts { dirs: vec![dir], ..answered(&answer) }, None));
        assert_eq!(step.kind == StepKind::RepairDisk { is_offline: true }, restarts);
        let diagnoses = &[diagnosis(Diagnosis::FOLLOWER_FAILED, Harm::Risk)];
        let step = health_step(&judge_health(&HealthFacts { diagnoses, ..answered(&answer) }, None));
        assert_eq!(step.has_code(Diagnosis::FOLLOWER_FAILED), restarts);
    }
}

#[test]
fn a_fenced_or_silent_broker_is_in_danger_and_the_peer_of_a_dead_one_is_not() {
    for (membership, is_danger) in [(Membership::Fenced, true), (Membership::Silent, true), (Membership::Active, false)]
    {
        let answer = ClusterHealth { membership, dead_peer: Some(2), ..lagging() };
        assert_eq!(judge_health(&answered(&answer), None).needs_attention, is_danger);
    }
}

#[test]
fn an_offline_log_dir_is_no_data_loss() {
    let event = StartupEvent::DirOffline { dir: "/d".into() };
    assert_eq!(count_losses(&[LoggedProblem { time: LineTime(0), event, cause: None, cut_bytes: None }]), 0);
}

/// Judges a startup at second `now`, after `failures`. Its recovery threads last read at second 100.
fn startup(phase: StartupPhase, now: i64, failures: &[&str], hazards: Vec<StartupHazard>) -> Health {
    let report = json!({
        "at": 100_000, "began": 0, "phase": phase, "dirs": [], "works": [], "finished": [], "segments_done": 0,
        "troubles": [], "refused": 0, "sources": [{"source": "threads", "at": 100_000}],
    });
    let report: &StartupReport = &serde_json::from_value(report).unwrap();
    let failed = failures.iter().map(|cause| StartupAttempt {
        began: None,
        lasted_ms: None,
        logs: (1, 5),
        end: StartupEnd::Died { cause: (*cause).to_owned() },
        was_recovery: true,
    });
    let history = &StartupHistory { failed: failed.collect(), ..StartupHistory::default() };
    let check = StartupCheck { hazards, ..StartupCheck::default() };
    let startup =
        OngoingStartup { report, history, problems: &[], watched_since: Timestamp(0), now: Timestamp(now * 1000) };
    judge_health(&HealthFacts { startup: Some(startup), startup_check: Some(&check), ..HealthFacts::default() }, None)
}

#[test]
fn a_slow_recovery_is_stopped_only_if_that_beats_its_best_rate() {
    let judge_since = |since_ms: i64, least_s: i64, left_s: i64, offline_read_bytes| {
        let left = json!({"least_ms": least_s * 1000, "likely_ms": left_s * 1000, "most_ms": left_s * 2000});
        let progress = json!({"bytes_done": 0, "bytes_total": left_s * 50_000_000, "left": left});
        let report = json!({
            "at": 100_000, "began": 0, "phase": StartupPhase::Loading, "works": [], "finished": [], "segments_done": 0,
            "dirs": [{"path": "/d", "unclean": true, "offline": false, "logs_done": 0, "failed": 0, "progress": progress}],
            "progress": progress,
            "troubles": [], "refused": 0, "sources": [{"source": "threads", "at": 100_000}],
        });
        let report: &StartupReport = &serde_json::from_value(report).unwrap();
        let check = StartupCheck { offline_read_bytes, pid: Some(7), ..StartupCheck::default() };
        let history = &StartupHistory::default();
        let startup =
            OngoingStartup { report, history, problems: &[], watched_since: Timestamp(since_ms), now: report.at };
        judge_health(
            &HealthFacts { startup: Some(startup), startup_check: Some(&check), ..HealthFacts::default() },
            None,
        )
    };
    let judge = |least_s, left_s, bytes| judge_since(0, least_s, left_s, bytes);
    let stop = Some("kill -9 7".to_owned());
    assert_eq!(health_step(&judge_since(91_000, 900, 1200, Some(2_000_000_000))).kind, StepKind::FollowStartup);
    let slow = judge(900, 1200, Some(2_000_000_000));
    assert_eq!(slow.cause, HealthCause::SlowRecovery { kafka_seconds: 1200, offline_seconds: 100, stop: stop.clone() });
    let close = judge(101, 150, Some(2_000_000_000));
    assert_eq!(close.cause, HealthCause::SlowRecovery { kafka_seconds: 150, offline_seconds: 100, stop });
    for health in [judge(100, 150, Some(2_000_000_000)), judge(90, 1200, Some(2_000_000_000)), judge(900, 1200, None)] {
        assert_eq!(health_step(&health).kind, StepKind::FollowStartup);
    }
}

#[test]
fn a_startup_that_stands_still_is_not_waited_for() {
    for phase in [StartupPhase::Starting, StartupPhase::Loading, StartupPhase::CatchingUp] {
        for (now, waits) in [(110, true), (300, false)] {
            assert_eq!(health_step(&startup(phase, now, &[], vec![])).kind == StepKind::FollowStartup, waits);
        }
    }
}

#[test]
fn a_cause_is_gone_only_once_the_facts_show_it() {
    let denied = &["java.nio.file.AccessDeniedException: /d/t-0"; 3];
    assert_eq!(startup(StartupPhase::Loading, 101, denied, vec![]).label, VerdictLabel::CrashLoop);
    assert_eq!(startup(StartupPhase::CatchingUp, 101, denied, vec![]).label, VerdictLabel::Starting);
    let full = &["java.io.IOException: No space left on device"; 3];
    let still_full = vec![StartupHazard { reason: String::new(), stage: HazardStage::WholeStartup }];
    assert!(health_step(&startup(StartupPhase::CatchingUp, 101, full, still_full)).kind.is_stop());
}

#[test]
fn a_forbidden_startup_after_two_failed_ones_is_a_crash_loop() {
    for (failures, label) in [(1, VerdictLabel::Starting), (2, VerdictLabel::CrashLoop)] {
        let full = vec!["java.io.IOException: No space left on device"; failures];
        let still_full = vec![StartupHazard { reason: String::new(), stage: HazardStage::WholeStartup }];
        let health = startup(StartupPhase::Loading, 101, &full, still_full);
        assert_eq!((health.label, health_step(&health).kind.is_stop()), (label, true));
    }
}

/// Returns the verdict on a startup of `age` seconds. Two startups before it began 70 s apart, and lasted 60 s.
fn after_two(
    earlier: &StartupAttempt,
    oom_kills: usize,
    phase: StartupPhase,
    age: i64,
    has_clean_shutdown: bool,
) -> VerdictLabel {
    let report = json!({
        "at": age * 1000, "began": 0, "phase": phase, "dirs": [], "works": [], "finished": [], "segments_done": 0,
        "troubles": [], "refused": 0, "sources": [],
    });
    let report: &StartupReport = &serde_json::from_value(report).unwrap();
    let at = |began| StartupAttempt { began: Some(LineTime(began)), lasted_ms: Some(60_000), ..earlier.clone() };
    let mut history = StartupHistory { failed: vec![at(0), at(70_000)], ..StartupHistory::default() };
    history.supervision.kills =
        vec![serde_json::from_value(json!({"pid": 7, "at_s": 1, "by_cgroup": true})).unwrap(); oom_kills];
    let check = StartupCheck { has_clean_shutdown, ..StartupCheck::default() };
    let startup = OngoingStartup { report, history: &history, problems: &[], watched_since: report.at, now: report.at };
    judge_health(&HealthFacts { startup: Some(startup), startup_check: Some(&check), ..HealthFacts::default() }, None)
        .label
}

#[test]
fn a_limit_that_ended_the_startups_is_gone_only_after_a_change() {
    use StartupPhase::{CatchingUp, Starting};
    let attempt = |end, logs, was_recovery| StartupAttempt { began: None, lasted_ms: None, logs, end, was_recovery };
    let probe = || StartupEnd::Stopped { signal: "SIGTERM".to_owned() };
    let heap = StartupEnd::Died { cause: "java.lang.OutOfMemoryError: Java heap space".to_owned() };
    for (earlier, oom_kills, phase, age, is_clean, label) in [
        // Nothing has changed, although this startup is clean, or has got further.
        (attempt(probe(), (0, 0), false), 0, Starting, 5, true, VerdictLabel::CrashLoop),
        (attempt(probe(), (3, 9), false), 0, Starting, 5, true, VerdictLabel::CrashLoop),
        (attempt(probe(), (8, 9), true), 0, CatchingUp, 55, false, VerdictLabel::CrashLoop),
        (attempt(StartupEnd::Killed, (8, 9), true), 2, CatchingUp, 55, false, VerdictLabel::CrashLoop),
        (attempt(heap.clone(), (8, 9), true), 0, CatchingUp, 55, false, VerdictLabel::CrashLoop),
        // An offline recovery shortens the startup, but gives it no memory.
        (attempt(StartupEnd::Killed, (3, 9), true), 0, Starting, 5, true, VerdictLabel::Starting),
        (attempt(StartupEnd::Killed, (3, 9), true), 2, Starting, 5, true, VerdictLabel::CrashLoop),
        // The limit was raised.
        (attempt(probe(), (8, 9), true), 0, CatchingUp, 120, false, VerdictLabel::Starting),
        (attempt(StartupEnd::Killed, (8, 9), true), 2, CatchingUp, 120, false, VerdictLabel::Starting),
        (attempt(heap, (8, 9), true), 0, CatchingUp, 120, false, VerdictLabel::Starting),
    ] {
        assert_eq!(after_two(&earlier, oom_kills, phase, age, is_clean), label, "{earlier:?} {oom_kills} {age}");
    }
}

#[test]
fn a_controller_reports_refused_writes_unless_its_metadata_is_old() {
    let in_sync = sample(2, &[LEADER, (2, 500, 0, 0), (3, 500, 0, 0)], &[]);
    let without_login = ControllerSample { leader_view: Err(NoLeaderView::NeedsLogin), ..in_sync.clone() };
    for (sample, age_ms, leaderless, below_min_isr, label) in [
        (&in_sync, 0, 0, 0, VerdictLabel::Healthy),
        (&in_sync, 0, 1, 0, VerdictLabel::WritesFail),
        (&in_sync, 0, 0, 1, VerdictLabel::WritesFail),
        (&without_login, 500, 1, 0, VerdictLabel::WritesFail),
        (&without_login, 60_000, 1, 0, VerdictLabel::Unknown),
    ] {
        let log = MetadataLogSample {
            dir: "/m".into(),
            log_end_offset: Offset(500),
            last_record_at: Some(Timestamp(sample.at.0 - age_ms)),
            segments: FileTotal::default(),
            snapshots: FileTotal::default(),
            snapshot_offset: None,
            brokers: 3,
            fenced_brokers: vec![4],
            topics: 1,
            partitions: 3,
            refusals: WriteRefusals { leaderless, below_min_isr },
        };
        let node_kind = NodeKind::Controller(Some(Arc::new(ControllerSample { log: Some(log), ..sample.clone() })));
        let sources = Some(CheckSources::read(HEALTH_SOURCES));
        assert_eq!(judge_health(&HealthFacts { node_kind, sources, ..HealthFacts::default() }, None).label, label);
    }
}

#[test]
fn a_dedicated_controller_is_healthy_only_with_its_leaders_answer_and_its_own_files() {
    let in_sync = sample(2, &[LEADER, (2, 500, 0, 0), (3, 500, 0, 0)], &[]);
    let without_login = ControllerSample { leader_view: Err(NoLeaderView::NeedsLogin), ..in_sync.clone() };
    let read = || Some(CheckSources::read(HEALTH_SOURCES));
    for (sample, sources, label) in [
        (Some(&in_sync), read(), VerdictLabel::Healthy),
        (Some(&in_sync), Some(CheckSources::default()), VerdictLabel::Unknown),
        (Some(&in_sync), None, VerdictLabel::Checking),
        (Some(&without_login), read(), VerdictLabel::Unknown),
        (None, read(), VerdictLabel::Checking),
    ] {
        let node_kind = NodeKind::Controller(sample.cloned().map(Arc::new));
        assert_eq!(judge_health(&HealthFacts { node_kind, sources, ..HealthFacts::default() }, None).label, label);
    }
}

#[test]
fn an_emptied_segment_is_not_healthy_until_its_loss_is_settled() {
    let emptied = Problem::new(FindingCode::SegmentEmptied, StartupEffect::Nothing, "").partition("orders-0");
    let label = |severity| judge_health(&answered(&in_sync()), Some(&[emptied.clone().severity(severity)])).label;
    assert_eq!([Severity::Loss, Severity::Routine].map(label), [VerdictLabel::Degraded, VerdictLabel::Healthy]);
}
