//! The Recovery pane over a stopped broker: results, the fold, findings, pages and the open partition.

use crate::dashboard::event::Event;
use crate::dashboard::state::work::WorkKind;
use crate::engine::{JobEvent, JobOutcome, LogState, Phase};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::StopState;
use crate::plan::preflight::{Problem, StartupEffect};
use crate::present::facts::{BrokerFacts, BrokerRunState, LogDirOverview, PartitionOverview};
use crate::terms::Timestamp;
use crossterm::event::KeyCode;

use super::fixtures::{
    HASH, NOW, begin_check, broker, bytes, dirs, listed, listing, plan, plan_like_kafka, progress, with_plan,
};
use super::screen_state::{line_with, selected};
use super::screens::keep;
use super::session::Session;
use super::sizes;

/// The cut of payments-1, from offset 1,201 to the log end offset 4,010.
const CUT: &str = "2,809 records";

/// Returns a listing as the engine makes it: the metadata log is there, but its segments are not counted.
pub(super) fn with_metadata_log() -> Vec<LogDirOverview> {
    let mut dirs = listing(StopState::Unclean);
    dirs[0].partitions.push(PartitionOverview {
        dir_name: "__cluster_metadata-0".to_owned(),
        startup_reads: Some(0),
        ..PartitionOverview::default()
    });
    dirs
}

fn scanned() -> Session {
    let mut session = with_plan(plan());
    session.type_keys("2");
    session
}

#[test]
fn the_smallest_pane_shows_the_loss_and_counts_no_option_itself() {
    let screen = scanned().screen(80, 24);
    line_with(&screen, &format!("Kafka would delete {CUT} (96.0 KiB)"));
    assert!(line_with(&screen, "Options").contains("Not compared yet"), "{screen}");
    let counts = "5 OK, 1 to trim, 1 needs a decision, 1 cannot load, 1 unreadable";
    line_with(&screen, counts);
}

#[test]
fn a_new_order_keeps_the_selection() {
    let mut session = scanned();
    session.type_keys(":sort size\n");
    assert_eq!(selected(&mut session), "payments-1");
    session.type_keys("g");
    assert_eq!(selected(&mut session), "notifications-0");
    session.type_keys("o");
    assert_eq!(selected(&mut session), "notifications-0");
    session.type_keys("g");
    assert_eq!(selected(&mut session), "users-0");
}

#[test]
fn the_metadata_log_has_no_made_up_size_and_is_not_selected_first() {
    let mut session = listed();
    session.event(Event::LogDirsListed(with_metadata_log()));
    for (keys, first) in [("2", "audit-0"), (":sort partition\ng", "__consumer_offsets-0")] {
        session.type_keys(keys);
        assert_eq!(selected(&mut session), first);
    }
    let screen = session.screen(200, 50);
    let row = line_with(&screen, "__cluster_metadata-0");
    assert!(row.contains("Metadata log") && !row.contains(" 0 "), "{row}");
    assert_eq!(screen.matches("Not scanned").count(), 9, "{screen}");
    assert!(line_with(&screen, "│ data1").contains("4 partitions"), "{screen}");
}

#[test]
fn a_preflight_finding_is_a_row_with_its_whole_text_and_remedy() {
    let text = "Kafka rejects the value of log.retention.hours in server.properties, because it is not a number, \
                and stops before it opens any log dir.";
    let remedy = "Correct the value in /etc/kafka/server.properties, then run krescue preflight again.";
    let mut dirs = listing(StopState::Unclean);
    let problem = Problem::new(FindingCode::ConfigInvalid, StartupEffect::Exits, text).next(remedy);
    dirs[0].findings.push(problem.finding.clone());
    let mut session = listed();
    begin_check(&mut session, vec![problem]);
    session.event(Event::LogDirsListed(dirs));
    session.type_keys("2");
    assert!(line_with(&session.screen(80, 24), "› Config").contains("Blocks startup"));
    session.assert_readable(remedy);
    keep("recovery-preflight", &mut session);
    session.type_keys("\n");
    session.assert_readable(text);
    session.assert_readable(remedy);
}

#[test]
fn refusals_are_shown_in_full() {
    let mut session = scanned();
    session.type_keys("j");
    session.assert_readable("Kafka cannot load this partition. Offset 2147483653 does not fit segment 0.");
    session.type_keys("j");
    session.assert_readable("00000000000000000100.log at byte 4096: read: Input/output error.");
}

#[test]
fn an_open_partition_labels_its_numbers_and_scrolls_to_its_bytes() {
    let mut session = scanned();
    session.type_keys("i");
    let log = session.state.selected_partition_row().unwrap().id;
    session.event(Event::BytesRead { log, view: bytes() });
    session.assert_readable("checkpointed high watermark 4,000");
    let mut seen = String::new();
    for _ in 0..80 {
        seen += &session.screen(80, 24);
        session.type_keys("J");
    }
    for text in ["Not available.", "00 00 04 b1", "≠ 1f0c22aa", "Delete 0000"] {
        assert!(seen.contains(text), "{text}");
    }
    let end = session.screen(80, 24);
    session.type_keys("K");
    assert_ne!(session.screen(80, 24), end, "scrolling stops at the end");
}

#[test]
fn the_broker_page_has_the_facts_of_the_host() {
    let mut session = scanned();
    session.type_keys("b");
    for fact in [
        "MkU3OEVBNTcwNTJENDM2Qg",
        "/etc/kafka/server.properties",
        "4.1.1 (jar beside kafka.service)",
        "systemctl mask --runtime kafka.service",
    ] {
        session.assert_readable(fact);
    }
    session.press(KeyCode::Esc);
    line_with(&session.screen(80, 24), "PARTITION");
}

#[test]
fn a_running_broker_that_was_not_scanned_names_the_key_that_scans() {
    let mut session = Session::new();
    session.event(Event::BrokerOpened(Box::new(BrokerFacts {
        broker_state: BrokerRunState::Running { pid: Some(812) },
        ..broker()
    })));
    session.event(Event::LogDirsListed(listing(StopState::Unclean)));
    session.assert_readable("Press S to scan for damage.");
    session.type_keys("2");
    line_with(&session.screen(120, 32), "After a crash, Kafka would recover 709 KiB");
}

#[test]
fn a_scan_shows_a_bar_for_each_log_dir_and_each_partition_in_progress() {
    let mut session = listed();
    let kind = WorkKind::Scan;
    session.event(Event::WorkStarted { kind, at: NOW });
    let log_dir = dirs()[0].clone();
    let dir_name = "payments-1".to_owned();
    session.event(Event::WorkReported(JobEvent::Log {
        log_dir: log_dir.clone(),
        dir_name: dir_name.clone(),
        state: LogState::Scanning,
        verdict: None,
    }));
    for second in 0..=3_u8 {
        let done = u64::from(second) * 50 * 1024;
        session.event(Event::Progress {
            progress: progress(Phase::Scanning, [done, done / 5], (0, 0)),
            at: Timestamp(NOW.0 + i64::from(second) * 1000),
        });
    }
    session.event(Event::WorkReported(JobEvent::Segment {
        log_dir,
        dir_name,
        base_offset: crate::terms::Offset(100),
        bytes: 126 * 1024,
    }));
    session.type_keys("2");
    let screen = session.screen(80, 24);
    let dir = line_with(&screen, "data1");
    for fact in ["▇·", "29%", "50.0 KiB/s", "8 s left"] {
        assert!(dir.contains(fact), "{fact}: {dir}");
    }
    assert!(line_with(&screen, "Scanning").contains("50%"), "{screen}");
    assert!(screen.contains("scanning, about 18 s left"), "{screen}");
    line_with(&screen, "█ 60.0 KiB/s  Slowest: data2, 18 s left");
}

/// Applies `plan` in 2.5 seconds and opens the Broker page.
fn applied(plan: crate::plan::RecoveryPlan) -> Session {
    let mut session = with_plan(plan);
    let kind = WorkKind::Apply { job: "job-1".to_owned(), plan_hash: HASH.to_owned() };
    session.event(Event::WorkStarted { kind, at: NOW });
    session.event(Event::Progress { progress: progress(Phase::Applying, [0, 0], (2, 2)), at: Timestamp(NOW.0 + 2500) });
    let outcome = JobOutcome::Done;
    session.event(Event::WorkReported(JobEvent::Ended { outcome }));
    session.state.view.overlays.clear();
    session.type_keys("2b");
    session
}

#[test]
fn a_finished_apply_keeps_its_duration_and_its_loss() {
    let mut session = applied(plan_like_kafka());
    session.assert_readable(&format!("Changed 1 partition in 2.5 s, just now. Deleted {CUT}."));
    session.assert_readable("Saved in /var/lib/krescue/quarantine");
}

#[test]
fn every_view_fits_every_size_with_long_names() {
    let mut dirs = with_metadata_log();
    for name in ["x".repeat(249), "日本語".repeat(20)] {
        let dir_name = format!("{name}-0");
        dirs[1].partitions.push(PartitionOverview { dir_name, ..PartitionOverview::default() });
    }
    for keys in ["", "2", "2i", "2b", "2zG", "2/none\n"] {
        let mut session = with_plan(plan());
        session.event(Event::LogDirsListed(dirs.clone()));
        session.type_keys(keys);
        for (width, height) in sizes(&[0, 1, 40, 41, 59, 80, 116, 156, 500], [0, 1, 10, 11, 13, 18, 24, 40, 120]) {
            let lines = session.screen(width, height).lines().count();
            assert!(width == 0 || lines == usize::from(height));
        }
    }
}

#[test]
fn many_findings_do_not_hide_the_partitions_in_progress() {
    let mut listing = listing(StopState::Unclean);
    listing[0].findings.extend((0..30).map(|number| {
        Finding::new(FindingCode::StrayPartition, Severity::Loss, "It is stray.").file(format!("old-{number}"))
    }));
    let mut session = listed();
    session.event(Event::LogDirsListed(listing));
    let kind = WorkKind::Scan;
    session.event(Event::WorkStarted { kind, at: NOW });
    session.event(Event::WorkReported(JobEvent::Log {
        log_dir: dirs()[0].clone(),
        dir_name: "audit-0".to_owned(),
        state: LogState::Scanning,
        verdict: None,
    }));
    session.type_keys("2");
    let screen = session.screen(80, 24);
    assert!(line_with(&screen, "› old-0").contains("Data loss"));
    assert!(line_with(&screen, "Scanning").contains("audit-0"));
}

#[test]
fn a_trimmed_corrupt_batch_shows_its_records() {
    let mut plan = plan();
    let mut partitions = plan.log_dirs[0].partitions.iter_mut();
    let trimmed = partitions.find(|partition| partition.dir_name == "notifications-0").unwrap();
    let damage = r#"{"first_offset":4010,"last_offset":4014,"resume_offset":null,"survives_startup":false}"#;
    trimmed.findings[0].damage = Some(serde_json::from_str(damage).unwrap());
    let mut session = with_plan(plan);
    session.type_keys("2jjj");
    line_with(&session.screen(120, 32), "5+ records");
    session.assert_readable("At least 5 corrupt records in 1.10 KiB, and no valid ones.");
}

#[test]
fn a_refetched_partition_is_not_reported_as_lost() {
    let mut plan = plan();
    for partition in &mut plan.log_dirs[0].partitions {
        if let crate::plan::Verdict::Ask(ask) = &mut partition.verdict {
            (ask.accepted, ask.decided) = (true, crate::plan::OnLoss::SetAside);
            // The steps of the fixture remove this many bytes.
            (ask.lost_bytes, ask.lost_records) = (65_536 + 32_256, None);
        }
    }
    let mut session = applied(plan);
    session.assert_readable("Moved payments-1 (95.5 KiB) to the quarantine; Kafka refetches it. Trimmed 1.10 KiB.");
}
