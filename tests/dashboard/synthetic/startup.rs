//! A starting broker on the dashboard: its log dirs, its recovery threads, its losses and how the startup ends.

use super::fixtures::{NOW, begin_check, broker, dirs, listing};
use super::recovery::with_metadata_log;
use super::screen_state::{line_with, verdict};
use super::screens::{keep, keep_at};
use super::session::Session;
use super::sizes;
use crate::check::crash_loop::{OfflineReads, forecast_startup};
use crate::check::verdict::Urgency;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::verdict::HostVerdict;
use crate::log::FindingCode;
use crate::observe::server_log::{LineTime, LoggedProblem, StartupEnd, StartupEvent, StartupPhase};
use crate::observe::startup::report::SourceReport;
use crate::observe::supervisor::Supervision;
use crate::observe::supervisor::systemd::UnitLimits;
use crate::observe::{
    DirReport, IsrCatchUp, ProgressSource, RecoveryProgress, RecoveryThreadReport, StartupAttempt, StartupHistory,
    StartupReport, TimeEstimate,
};
use crate::plan::StopState;
use crate::plan::preflight::{Problem, StartupEffect};
use crate::present::facts::{BrokerFacts, BrokerRunState};
use crate::present::recording::{Fact, Recorded};
use crate::terms::{Offset, Timestamp};

const KIB: u64 = 1024;

fn running() -> BrokerFacts {
    BrokerFacts { broker_state: BrokerRunState::Running { pid: Some(812) }, ..broker() }
}

fn span(seconds: i64) -> TimeEstimate {
    TimeEstimate { least_ms: seconds * 800, likely_ms: seconds * 1000, most_ms: seconds * 1500 }
}

fn dir(index: usize, logs: (u64, u64), bytes: (u64, u64), seconds: i64) -> DirReport {
    DirReport {
        path: dirs()[index].display().to_string(),
        unclean: Some(true),
        offline: false,
        logs_done: logs.0,
        logs_total: Some(logs.1),
        logs_by: Some(ProgressSource::Log),
        failed: 0,
        progress: Some(RecoveryProgress {
            bytes_done: bytes.0 * KIB,
            bytes_total: bytes.1 * KIB,
            bytes_per_s: Some(12 * KIB),
            left: Some(span(seconds)),
            on_processor: false,
        }),
    }
}

fn source(source: ProgressSource, ago: i64) -> SourceReport {
    SourceReport { source, at: Some(Timestamp(NOW.0 - ago)), trouble: None, turned: 0 }
}

/// The middle of loading: three partitions are done and three are being recovered.
fn middle() -> StartupReport {
    let work = |dir: usize, thread: usize, name: &str, base: i64, segments: (u64, u64), kib: (u64, u64)| {
        RecoveryThreadReport {
            dir,
            thread,
            name: name.to_owned(),
            base_offset: Offset(base),
            segments_done: segments.0,
            segments: Some(segments.1),
            bytes_done: kib.0 * KIB,
            bytes_total: Some(kib.1 * KIB),
        }
    };
    StartupReport {
        at: NOW,
        phase: StartupPhase::Loading,
        dirs: vec![dir(0, (2, 4), (320, 503), 18), dir(1, (1, 5), (70, 206), 36)],
        works: vec![
            work(0, 0, "payments-1", 1020, (2, 4), (150, 251)),
            work(1, 0, "clicks-0", 3100, (0, 1), (20, 60)),
            work(1, 1, "orders-2", 4400, (0, 1), (10, 45)),
        ],
        finished: vec![(0, "__consumer_offsets-0".to_owned()), (0, "audit-0".to_owned()), (1, "sessions-0".to_owned())],
        segments_done: 6,
        progress: Some(RecoveryProgress {
            bytes_done: 390 * KIB,
            bytes_total: 709 * KIB,
            bytes_per_s: Some(24 * KIB),
            left: Some(span(36)),
            on_processor: false,
        }),
        began: Some(Timestamp(NOW.0 - 40_000)),
        history: None,
        troubles: Vec::new(),
        refused: 2,
        catch_up: None,
        first_pass: None,
        bytes_by: Some(ProgressSource::Threads),
        kernel_kill: None,
        sources: vec![source(ProgressSource::Threads, 0), source(ProgressSource::Log, 3_000)],
        end: None,
    }
}

fn trouble(event: StartupEvent) -> LoggedProblem {
    LoggedProblem { time: LineTime(NOW.0), event, cause: None, cut_bytes: None }
}

fn cut(log: &str) -> LoggedProblem {
    trouble(StartupEvent::Cut {
        log: log.to_owned(),
        dir: dirs()[0].display().to_string(),
        base_offset: Offset(1020),
        offset: Offset(1201),
    })
}

fn emptied() -> LoggedProblem {
    trouble(StartupEvent::Emptied {
        log: "orders-2".to_owned(),
        dir: dirs()[1].display().to_string(),
        base_offset: Offset(4400),
    })
}

fn is_starting() -> Session {
    let mut session = Session::new();
    session.event(Event::BrokerOpened(Box::new(running())));
    session.event(Event::LogDirsListed(listing(StopState::Unclean)));
    session.event(Event::StartupSampled(Box::new(middle())));
    session.take();
    session
}

fn with(report: StartupReport) -> Session {
    let mut session = is_starting();
    session.event(Event::StartupSampled(Box::new(StartupReport { finished: Vec::new(), ..report })));
    session.later(9_000);
    session
}

#[test]
fn recovery_of_a_starting_broker() {
    let mut session = is_starting();
    session.type_keys("2");
    keep("recovery-boot", &mut session);
    keep_at("recovery-boot", &mut session, (60, 16));
}

#[test]
fn overview_of_a_starting_broker() {
    keep("overview-boot", &mut is_starting());
}

#[test]
fn recovery_of_a_startup_that_loses_records() {
    let mut session = with(StartupReport { troubles: vec![cut("payments-1"), emptied()], ..middle() });
    session.type_keys("2");
    keep("recovery-boot-loss", &mut session);
    assert_eq!(HostVerdict::from_state(&session.state).urgency, Urgency::Danger);
    session.assert_readable("Kafka reported 1 data loss in this startup.");
    session.assert_readable("Kafka is recovering 9 partitions (55%");
    // The partition that lost records is first, with what happened to it.
    session.assert_readable("Kafka emptied segment 4400.");
}

#[test]
fn recovery_of_a_startup_that_died() {
    let end = StartupEnd::Died {
        cause: "Shutdown broker because all log dirs in /var/lib/kafka/data1 have failed".to_owned(),
    };
    let mut session = with(StartupReport { phase: StartupPhase::Ended, end: Some(end), ..middle() });
    session.event(Event::BrokerOpened(Box::new(broker())));
    session.type_keys("2");
    assert!(verdict(&session).contains("all log dirs"), "{}", verdict(&session));

    let cause = Problem::new(FindingCode::LogDir, StartupEffect::Exits, "The volume is mounted read-only.");
    begin_check(&mut session, vec![cause.dir(&dirs()[0])]);
    keep("recovery-boot-died", &mut session);
    assert!(verdict(&session).starts_with("DO NOT START: The last startup failed."), "{}", verdict(&session));
    assert_eq!(HostVerdict::from_state(&session.state).urgency, Urgency::Danger);
}

/// The unit's timeout killed two earlier startups after 60 s.
fn killed_twice() -> StartupHistory {
    let attempt = |began: i64| StartupAttempt {
        began: Some(LineTime(NOW.0 - began)),
        lasted_ms: Some(60_000),
        logs: (5, 9),
        end: StartupEnd::Killed,
        was_recovery: true,
    };
    StartupHistory {
        failed: vec![attempt(200_000), attempt(120_000)],
        supervision: Supervision {
            unit: Some(UnitLimits {
                name: "kafka.service".to_owned(),
                kind: Some("notify".to_owned()),
                start_ms: Some(60_000),
                burst: Some(5),
                burst_ms: Some(600_000),
                ..UnitLimits::default()
            }),
            ..Supervision::default()
        },
    }
}

#[test]
fn a_crash_loop_comes_before_all_else() {
    let mut session = with(StartupReport { history: Some(killed_twice()), ..middle() });
    keep("overview-crash-loop", &mut session);
    assert_eq!(HostVerdict::from_state(&session.state).urgency, Urgency::Danger);
    assert!(session.screen(80, 24).contains("CRASH LOOP"));
    assert!(verdict(&session).contains("2 failed startups"), "{}", verdict(&session));
}

#[test]
fn a_startup_that_will_be_killed_shows_the_limit_to_raise() {
    let mut history = killed_twice();
    history.failed.clear();
    let mut session = with(StartupReport { history: Some(history), ..middle() });
    assert_eq!(HostVerdict::from_state(&session.state).urgency, Urgency::Danger);
    session.assert_readable("will be killed at 14:02:51 by TimeoutStartSec=1 min of kafka.service");
    session.type_keys("2b");
    session.assert_readable("systemctl edit kafka.service: [Service] TimeoutStartSec=3min");
    session.assert_readable("systemd stops restarting kafka.service after 5 starts in 10 min.");
}

#[test]
fn a_recording_that_begins_in_the_middle_says_the_same() {
    let lost = StartupReport { troubles: vec![emptied()], history: Some(killed_twice()), ..middle() };
    let mut watched = with(lost);
    watched.take();
    watched.type_keys(":record /r/x.jsonl\n");
    let effects = watched.take_acts();
    let [Effect::ToggleRecording { file: Some(_), initial_facts }] = effects.as_slice() else { panic!("{effects:?}") };
    let mut again = Session::new();
    for fact in initial_facts.clone() {
        let line = serde_json::to_string(&fact).unwrap();
        let fact: Fact = serde_json::from_str(&line).unwrap();
        let at = watched.state.now;
        again.event(Recorded { at, fact }.into_event());
    }
    again.event(Event::Tick(watched.state.now));
    again.later(9_000);
    watched.later(9_000);
    watched.type_keys("2");
    again.type_keys("2");
    assert_eq!(again.screen(120, 32), watched.screen(120, 32));
}

#[test]
fn the_end_of_a_startup_lists_the_log_dirs_again() {
    let mut session = with(StartupReport { phase: StartupPhase::Ended, end: Some(StartupEnd::Up), ..middle() });
    assert!(session.take_acts().contains(&Effect::ListLogDirs));
    assert_eq!(HostVerdict::from_state(&session.state).label, "CHECKING");
}

#[test]
fn a_report_moves_no_row_under_the_cursor() {
    let mut session = is_starting();
    session.type_keys("2jj");
    session.screen(120, 32);
    let name = |session: &Session| session.state.selected_partition_row().unwrap().dir_name.clone();
    let before = name(&session);
    let mut next = middle();
    next.finished = vec![(0, "payments-1".to_owned()), (1, "clicks-0".to_owned())];
    next.works.clear();
    session.event(Event::StartupSampled(Box::new(next)));
    session.screen(120, 32);
    assert_eq!(name(&session), before);
}

#[test]
fn a_startup_fits_every_size() {
    for keys in ["", "2", "2:payments-1\n"] {
        let mut session = with(StartupReport { troubles: vec![cut("payments-1"), emptied()], ..middle() });
        session.type_keys(keys);
        for (width, height) in sizes(&[0, 1, 2, 39, 40, 59, 80, 104, 120, 200, 500], [0, 1, 9, 10, 16, 24, 32, 50, 120])
        {
            session.screen(width, height);
        }
    }
}

#[test]
fn offline_is_advised_where_the_broker_waits_for_processors_and_not_for_its_disk() {
    let advice = |on_processor| {
        // 240 GB at 50 MB/s.
        let progress = Some(RecoveryProgress {
            bytes_done: 60_000_000_000,
            bytes_total: 240_000_000_000,
            bytes_per_s: Some(50_000_000),
            left: Some(span(3600)),
            on_processor,
        });
        let mut report = StartupReport { progress, ..middle() };
        report.dirs[0].progress = progress;
        forecast_startup(&report, &StartupHistory::default(), OfflineReads::default()).advice.unwrap()
    };
    let text = advice(true);
    assert!(text.contains("is faster: it takes about 11 min"), "{text}");
    assert!(text.contains("(assumed: 400 MB/s per log dir"), "{text}");
    let text = advice(false);
    assert!(text.starts_with("wait:"), "{text}");
    assert!(text.contains("(assumed: the broker's own read rate"), "{text}");
}

#[test]
fn a_broker_that_is_up_is_catching_up_until_it_is_in_sync() {
    let up = |not_in_sync| StartupReport {
        phase: StartupPhase::Ended,
        end: Some(StartupEnd::Up),
        works: Vec::new(),
        catch_up: Some(IsrCatchUp {
            fenced: Some(false),
            partitions: 9,
            not_in_sync,
            first: Some("orders-2".to_owned()),
            as_of: Some(NOW),
        }),
        ..middle()
    };
    let mut session = with(up(4));
    keep_at("overview-catch-up", &mut session, (80, 24));
    assert!(session.screen(80, 24).contains("CATCHING UP"));
    session.type_keys("2");
    session.assert_readable("4 of 9 partitions not in sync yet");
    session.event(Event::StartupSampled(Box::new(up(0))));
    assert_eq!(HostVerdict::from_state(&session.state).label, "CHECKING");
}

#[test]
fn a_truncated_metadata_log_shows_what_to_do_at_once() {
    let deleted = trouble(StartupEvent::SegmentsDeleted {
        log: "__cluster_metadata-0".to_owned(),
        dir: dirs()[0].display().to_string(),
        segments: Vec::new(),
    });
    let mut session = with(StartupReport { troubles: vec![deleted], ..middle() });
    session.type_keys("2");
    let screen = session.screen(200, 50);
    assert!(screen.contains("METADATA LOG DAMAGED"), "{screen}");
    assert!(screen.contains("Kill the node now"), "{screen}");
}

#[test]
fn each_partition_in_progress_has_a_rate_and_the_slowest_is_named() {
    let mut session = is_starting();
    for second in 1..=4_u8 {
        let mut report = middle();
        report.at = Timestamp(NOW.0 + i64::from(second) * 1000);
        report.finished.clear();
        for (work, kib) in report.works.iter_mut().zip([10, 5, 1]) {
            work.bytes_done += u64::from(second) * kib * KIB;
        }
        session.event(Event::StartupSampled(Box::new(report)));
    }
    session.type_keys("2");
    for (width, height) in [(80, 24), (120, 32), (200, 50)] {
        let screen = session.screen(width, height);
        // Three partitions wait, so the end depends on more than those in progress.
        assert!(screen.contains("Slowest: data2 "), "{screen}");
        let row = line_with(&screen, "clicks-0 ");
        assert!(row.contains("66%") && row.contains("5.00 KiB/s"), "{row}");
        assert!(screen.contains("3 OK, 6 to go"), "{screen}");
    }
    assert!(session.screen(120, 32).contains("████████ 24.0 KiB/s"));
    assert!(session.screen(200, 50).contains("24.0 KiB/s ┤"));

    let mut report = session.state.world.startup.as_ref().unwrap().report.clone();
    report.progress = None;
    session.event(Event::StartupSampled(Box::new(report)));
    // payments-1 has the most bytes left, but orders-2 reads its last 31 KiB at 1 KiB/s.
    let screen = session.screen(120, 32);
    assert!(screen.contains("Slowest: orders-2, 31 s left"), "{screen}");
}

#[test]
fn a_finished_startup_keeps_its_summary_and_nothing_waits() {
    let mut session = Session::new();
    session.event(Event::BrokerOpened(Box::new(running())));
    session.event(Event::LogDirsListed(with_metadata_log()));
    session.event(Event::StartupSampled(Box::new(middle())));
    session.event(Event::StartupSampled(Box::new(StartupReport {
        at: Timestamp(NOW.0 + 50_000),
        phase: StartupPhase::Ended,
        end: Some(StartupEnd::Up),
        works: Vec::new(),
        troubles: vec![emptied()],
        ..middle()
    })));
    session.type_keys("2");
    let screen = session.screen(120, 32);
    let summary = "Kafka started in 1 min 30 s and recovered 709 KiB. It reported 1 data loss.";
    assert!(screen.contains(summary), "{screen}");
    assert!(screen.contains("8 OK, 1 with data loss"), "{screen}");
    assert!(line_with(&screen, "__cluster_metadata-0").contains("Metadata log"));
    assert!(!screen.to_lowercase().contains("waiting"), "{screen}");
}

#[test]
fn the_time_left_is_on_the_screen_once() {
    let mut session = with(middle());
    for pane in ["1", "2"] {
        session.type_keys(pane);
        for (width, height) in [(80, 24), (160, 45), (200, 50)] {
            let screen = session.screen(width, height);
            assert_eq!(screen.matches("36 s").count(), 1, "{screen}");
        }
    }
}
