//! The Segments pane: the host map, one partition, and when the facts are read.

mod advice;
mod compaction;
mod form;
pub(super) mod host;
mod rows;

use std::collections::BTreeSet;
use std::sync::Arc;

use crossterm::event::KeyCode;
use host::{MIB, assert_shows, facts, line_with, log, map_of, on_pane, set_presence, with_facts};

use super::fixtures::{NOW, broker, listed, listing};
use super::screens::keep;
use super::session::{SIZES, Session, look, setup};
use super::sizes;
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::Effect;
use crate::dashboard::event::Event;
use crate::dashboard::panes::segments::state::facts::{RetentionFacts, RetentionRow};
use crate::dashboard::panes::segments::state::map::{OpenPlan, SegmentMarks};
use crate::dashboard::panes::segments::text::explain_row;
use crate::dashboard::screen::root::Charset;
use crate::dashboard::state::world::FinishedJob;
use crate::dashboard::state::{ScreenSource, SessionSetup};
use crate::engine::JobOutcome;
use crate::metadata::LogConfig;
use crate::plan::StopState;
use crate::plan::loss::{LossAccount, LossCause, LossEntry, RecordState};
use crate::plan::retention::{
    BrokerRules, CleanerGaveUp, FactSources, HighWatermark, RetentionLimits, StaleSegment, StaleSegmentKind,
    TopicPlacement,
};
use crate::present::facts::BrokerRunState;
use crate::terms::{Offset, Timestamp};

/// Returns how many reads were asked for since the last call.
fn reads(session: &mut Session) -> usize {
    let effects = session.take().into_iter();
    effects.filter(|effect| *effect == Effect::ReadRetention).count()
}

fn answer(session: &mut Session, facts: RetentionFacts) {
    session.event(Event::RetentionRead(Ok(Arc::new(facts))));
}

fn list(session: &mut Session) {
    session.event(Event::LogDirsListed(listing(StopState::Unclean)));
}

#[test]
fn the_facts_are_read_once_at_launch_without_a_key() {
    let mut session = listed();
    list(&mut session);
    session.type_keys("313");
    assert_eq!(reads(&mut session), 1);
    session.assert_readable("Reading the sizes and timestamps of all segments");
    session.event(Event::RetentionRead(Err("no such dir".to_owned())));
    session.assert_readable("Cannot read the segments: no such dir. Press r to try again.");
    session.type_keys("r");
    assert_eq!(reads(&mut session), 1);
}

#[test]
fn the_facts_are_read_again_after_a_job_even_if_it_ends_during_a_read() {
    let end_job = |session: &mut Session| {
        session.later(1);
        session.state.world.finished_job = Some(FinishedJob {
            job: "job".to_owned(),
            outcome: JobOutcome::Done,
            summary: None,
            hand_over: None,
            quarantine: None,
            at: session.state.now,
        });
        list(session);
    };
    let mut session = with_facts(facts());
    end_job(&mut session);
    assert_eq!(reads(&mut session), 1);
    end_job(&mut session);
    assert_eq!(reads(&mut session), 0);
    answer(&mut session, facts());
    assert_eq!(reads(&mut session), 1);
    answer(&mut session, facts());
    assert_eq!(reads(&mut session), 0);
}

#[test]
fn an_idle_dashboard_reads_at_most_once_a_minute_and_less_often_if_that_is_slow() {
    let mut session = with_facts(facts());
    set_presence(&mut session, BrokerRunState::Running { pid: Some(7) });
    session.later(59_000);
    assert_eq!(reads(&mut session), 0);
    session.later(1_000);
    assert_eq!(reads(&mut session), 1);
    session.later(2_000);
    answer(&mut session, facts());
    session.later(399_000);
    assert_eq!(reads(&mut session), 0);
    session.later(1_000);
    assert_eq!(reads(&mut session), 1);
}

/// Returns a sample in which this host's broker 3 is alive, and `leader` leads `orders-2`.
fn cluster(leader: Option<i32>) -> Event {
    let mut facts = super::replicas::healthy(3);
    for row in &mut facts.rows {
        row.leader = leader;
    }
    Event::ClusterSampled(Box::new(facts))
}

#[test]
fn a_read_that_no_broker_answered_is_repeated_once_when_the_broker_answers() {
    let mut unanswered = facts();
    unanswered.sources.silence = Some("Connection refused".to_owned());
    let mut session = listed();
    set_presence(&mut session, BrokerRunState::Running { pid: Some(7) });
    answer(&mut session, unanswered.clone());
    // The slow read would otherwise be followed by a pause of several minutes.
    session.later(2_000);
    answer(&mut session, unanswered.clone());
    session.take();
    session.later(1_000);
    assert_eq!(reads(&mut session), 0);
    session.event(cluster(Some(3)));
    session.later(1_000);
    assert_eq!(reads(&mut session), 1);
    answer(&mut session, unanswered);
    session.later(1_000);
    assert_eq!(reads(&mut session), 0);
}

#[test]
fn the_role_of_a_replica_follows_the_cluster() {
    let mut leaderless = facts();
    leaderless.host.logs.truncate(1);
    leaderless.host.logs[0].leads = Some(false);
    leaderless.host.logs[0].placement = Some(TopicPlacement { partitions: 12, replicas: 1 });
    let mut session = with_facts(leaderless);
    set_presence(&mut session, BrokerRunState::Running { pid: Some(7) });
    let explanation = |session: &mut Session| {
        session.state.refresh_tables();
        let state = &session.state;
        let facts = session.state.world.retention.as_ref().unwrap();
        explain_row(state, facts, state.view.segments.outlook(), &RetentionRow::Partition(0))
    };
    assert!(explanation(&mut session).starts_with("On data2."));
    for (leader, role) in [(Some(3), "Leader, on data2."), (Some(1), "Follower, on data2."), (None, "On data2.")] {
        session.event(cluster(leader));
        let text = explanation(&mut session);
        assert!(text.starts_with(role), "{text}");
    }
}

#[test]
fn a_refresh_logs_only_new_findings_and_a_failed_one_marks_the_map_as_outdated() {
    let mut noted = facts();
    noted.warnings = vec!["An index is damaged.".to_owned()];
    let mut session = with_facts(noted.clone());
    answer(&mut session, noted);
    assert_eq!(session.take(), []);
    session.event(Event::RetentionRead(Err("no such dir".to_owned())));
    assert_shows(&mut session, "outdated");
    session.type_keys("3");
    session.assert_readable("The last refresh failed: no such dir");
}

#[test]
fn a_recording_says_why_it_has_no_map() {
    let setup = SessionSetup { source: ScreenSource::Recording, ..setup() };
    let mut session = Session::with(setup, look(Charset::Unicode, true));
    session.event(Event::BrokerOpened(Box::new(broker())));
    list(&mut session);
    session.type_keys("3W");
    assert_eq!(reads(&mut session), 0);
    assert!(session.state.view.overlays.is_empty());
    session.assert_readable("A recording holds no segment data.");
}

#[test]
fn the_overview_shows_what_kafka_will_delete_at_every_size() {
    let mut session = with_facts(facts());
    for (width, height) in SIZES {
        let screen = session.screen(width, height);
        assert!(screen.contains("retention will delete 300 MiB"), "{screen}");
        assert_eq!(map_of(&screen, "760 MiB  ▇").get(..24), Some("▇▇▅▅▃▃▃▶"));
    }
}

#[test]
fn the_host_map_ranks_partitions_by_what_is_deleted() {
    let mut session = on_pane();
    keep("segments-host", &mut session);
    session.type_keys("/-\n");
    let screen = session.screen(200, 50);
    let names = ["orders-2 ", "clicks-0 ", "clicks-10 ", "users-0 ", "audit-0 "];
    assert!(names.map(|name| screen.find(name).unwrap()).is_sorted());
    assert_eq!(map_of(&screen, "orders-2 "), "▇▇▅▅▃▃▃▶");
    assert_eq!(map_of(&screen, "clicks-0 "), "▇▒▃▃▶");
    assert_eq!(map_of(&screen, "clicks-10 "), "▒▒▃▶");
    assert_eq!(map_of(&screen, "users-0 "), "▃▃≡≡▶");
    session.type_keys("jj");
    session.assert_readable("200 MiB is blocked by the high watermark.");
}

#[test]
fn size_is_the_bytes_of_the_log_files() {
    let mut facts = facts();
    for segment in &mut facts.host.logs[0].facts.segments {
        segment.freed += 10 * MIB;
    }
    let mut session = with_facts(facts);
    session.type_keys("3");
    let row = line_with(&session.screen(120, 32), "› orders ");
    assert!(row.contains("orders 760 MiB") && row.contains("▶ 200 MiB"), "{row}");
    session.type_keys("\n");
    assert_shows(&mut session, "760 MiB in 8 segments");
}

#[test]
fn the_size_of_a_partition_includes_its_torn_tail_and_says_so() {
    let mut facts = facts();
    let orders = &mut facts.host.logs[0].facts;
    orders.recovered_from = Some(Offset(7_000));
    let mut dirs = listing(StopState::Unclean);
    let dir = dirs.iter_mut().find(|dir| dir.path == orders.log_dir);
    dir.unwrap().partitions = vec![crate::present::facts::PartitionOverview {
        dir_name: "orders-2".to_owned(),
        segments: 8,
        bytes: 765 * MIB,
        ..Default::default()
    }];
    let mut session = with_facts(facts);
    session.event(Event::LogDirsListed(dirs));
    session.type_keys("3");
    let row = line_with(&session.screen(120, 32), "› orders ");
    assert!(row.contains("orders 765 MiB"), "{row}");
    session.type_keys("\n");
    assert_shows(&mut session, "765 MiB in 8 segments (5.00 MiB torn)");
}

#[test]
fn the_counts_of_the_legend_add_up_to_the_segments() {
    let mut session = on_pane();
    assert_eq!(
        line_with(&session.screen(100, 24), "delete now"),
        "│ ▇ 3 delete now ▅ 2 within 24 h ▒ 3 blocked ≡ 2 compact ▃ 10 keep ▶ 5 active │"
    );
    session.type_keys("\n");
    assert_eq!(
        line_with(&session.screen(80, 24), "2 delete now"),
        "│ ▇ 2 delete now ▅ 2 within 24 h ▃ 3 keep ▶ 1 active │"
    );
}

#[test]
fn unknown_retention_is_never_shown_as_safe() {
    let mut facts = facts();
    facts.host.logs[4].limits.evidence.time_known = false;
    let mut session = with_facts(facts.clone());
    assert_shows(&mut session, "retention will delete at least 300 MiB");
    facts.host.logs.drain(..4);
    answer(&mut session, facts);
    assert_shows(&mut session, "retention settings are unknown");
    session.type_keys("3");
    let screen = session.screen(120, 32);
    assert_eq!(map_of(&screen, "› audit "), "··▶");
    assert!(line_with(&screen, "› audit ").contains("▶ unknown"), "{screen}");
    session.type_keys("\n");
    session.assert_readable(
        "so Kafka may delete this segment. Start krescue with --config FILE or --topic-config FILE to supply them.",
    );
}

#[test]
fn verdicts_stay_distinct_in_ascii() {
    let mut session = Session::with(setup(), look(Charset::Ascii, false));
    let mut facts = facts();
    facts.host.logs[4].limits.evidence.time_known = false;
    answer(&mut session, facts);
    session.type_keys("3");
    assert_eq!(
        line_with(&session.screen(120, 32), "delete now"),
        "| # 3 delete now = 2 within 24 h : 3 blocked . 2 unknown c 2 compact - 8 keep > 5 active |"
    );
}

#[test]
fn the_filter_applies_to_this_pane_and_esc_drops_it() {
    let mut session = on_pane();
    session.type_keys("/clicks\n");
    assert_eq!(session.state.view.pane, PaneId::Segments);
    let screen = session.screen(120, 32);
    assert!(screen.contains("› clicks-0") && !screen.contains("users-0"), "{screen}");
    session.press(KeyCode::Esc);
    assert_eq!(session.state.view.pane, PaneId::Segments);
    assert_shows(&mut session, "users ");
    session.type_keys("/nothing\n");
    session.assert_readable("No partition matches the filter. Press Esc to clear it.");
}

#[test]
fn a_large_host_is_listed_by_topic() {
    let mut facts = facts();
    let big = |number| log(&format!("big-{number}"), 0, &[(4, 200), (4, 1)], &LogConfig::default());
    facts.host.logs.extend((0..200).map(big));
    let mut session = with_facts(facts);
    session.type_keys("3");
    let screen = session.screen(120, 32);
    assert!(line_with(&screen, "› big").contains("800 MiB"), "{screen}");
    assert!(screen.contains("TOPIC") && !screen.contains("  big-"), "{screen}");
    session.type_keys("\nj\n");
    assert_shows(&mut session, "3 Segments › big-1 ");
    session.press(KeyCode::Esc);
    session.press(KeyCode::Esc);
    let screen = session.screen(120, 32);
    assert!(screen.contains("› big ") && !screen.contains("  big-"), "{screen}");
}

#[test]
fn a_partition_shows_its_segments_with_marks_and_a_time_axis() {
    let mut session = on_pane();
    session.type_keys("\n");
    keep("segments-log", &mut session);
    let screen = session.screen(80, 24);
    assert_eq!(map_of(&screen, "▇▇"), "▇▇▅▅▃▃▃▶");
    assert_eq!(line_with(&screen, "log start"), "│ ▼ log start 0 high watermark 8,000 (checkpointed) ▼ │");
    assert!(line_with(&screen, "┬").contains('▲'), "{screen}");
    assert!(line_with(&screen, " ago").contains("1 h"), "{screen}");
    session.assert_readable("Kafka deletes this segment at its next retention check.");
    session.type_keys("t");
    keep("segments-time", &mut session);
    let by_time = session.screen(80, 24);
    assert_ne!(line_with(&by_time, "▇▇"), line_with(&screen, "▇▇"));
    session.type_keys("b");
    assert_eq!(session.screen(80, 24), screen);
    session.press(KeyCode::Esc);
    assert_shows(&mut session, "OLDEST → NEWEST");
}

#[test]
fn the_reason_for_a_blocked_segment_is_shown_in_full() {
    let mut session = on_pane();
    session.type_keys(":clicks-10\n");
    session.assert_readable("high watermark 500 (checkpointed)");
    session.assert_readable(
        "Kafka keeps this segment until the high watermark (500) reaches the end of the segment (1,000). The high watermark \
         advances when all in-sync replicas have the records.",
    );
    session.type_keys(":clicks-0\nj");
    session.assert_readable(
        "This segment has a timestamp in the future (2031-01-01 00:00 UTC). Until then, retention.ms deletes neither it nor \
         any later segment. A size limit (retention.bytes) still does.",
    );
}

#[test]
fn the_marks_are_labeled_wherever_they_stand() {
    for start in [0, 1_500, 4_000, 7_999] {
        for end in [start, start + 1, (start + 2_000).min(8_000), 8_000] {
            let mut facts = facts();
            facts.host.logs[0].facts.log_start_offset = Offset(start);
            facts.host.logs[0].facts.high_watermark = HighWatermark::SoleInSync(Offset(end));
            let mut session = with_facts(facts);
            session.type_keys("3:orders-2\n");
            let marks = line_with(&session.screen(80, 24), "log start ");
            assert!(marks.contains("(expected)") && marks.contains('▼'), "{marks}");
        }
    }
}

#[test]
fn each_fact_is_shown_with_its_source_and_age() {
    let mut asked = facts();
    asked.sources.asked = Some(Timestamp(NOW.0 - 3_000));
    for log in &mut asked.host.logs[..3] {
        log.facts.high_watermark = HighWatermark::Reported(Offset(7_500));
        let partition = log.facts.topic_partition.clone();
        asked.sources.log_starts.insert(partition);
    }
    asked.sources.settings = BTreeSet::from(["orders".to_owned()]);
    let mut session = with_facts(asked.clone());
    session.type_keys("3:orders-2\n");
    keep("segments-told", &mut session);
    let screen = session.screen(200, 50);
    let live = "7,500 (from the leader, 3 s ago). Log start offset 0 (from the broker, 3 s ago). Settings from the broker, 3 s ago.";
    assert!(screen.contains(live), "{screen}");
    session.type_keys(":users-0\n");
    let screen = session.screen(200, 50);
    let files = "(checkpointed, 4 s ago). Log start offset 0 (checkpointed, 58 s ago). Settings from the metadata log, 34 s ago.";
    assert!(screen.contains(files), "{screen}");
    asked.sources = FactSources { silence: Some("no broker answers".to_owned()), ..facts().sources };
    answer(&mut session, asked);
    session.press(KeyCode::Esc);
    session.assert_readable("Could not ask the brokers: no broker answers");
}

#[test]
fn stale_files_and_a_failed_cleaner_are_explained() {
    let stale = |base, kind, seconds: i64| StaleSegment {
        base_offset: Some(Offset(base)),
        kind,
        bytes: 90 * MIB,
        allocated: 90 * MIB,
        changed_at: Timestamp(NOW.0 - seconds * 1000),
    };
    let mut facts = facts();
    let users = &mut facts.host.logs[3];
    users.facts.leftovers = vec![
        stale(0, StaleSegmentKind::Deleted, 20),
        stale(500, StaleSegmentKind::Deleted, 200),
        stale(1000, StaleSegmentKind::Swap, 7_500),
    ];
    let mut config = *users.config;
    config.segment_jitter_ms.value = 3 * 86_400_000;
    users.limits = RetentionLimits::of("users", &config, BrokerRules::default());
    users.limits.cleaner_gave_up = true;
    users.gave_up = Some(CleanerGaveUp {
        at: "2026-11-30 09:12:44".to_owned(),
        cause: Some("java.lang.IllegalStateException: too large".to_owned()),
    });
    let mut session = with_facts(facts.clone());
    session.type_keys("3:users-0\n");
    session.assert_readable("The compaction backlog is");
    session.assert_readable(
        "uncleanable at 2026-11-30 09:12:44 (java.lang.IllegalStateException: too large). It tries again after a restart of \
         the broker.",
    );
    session.type_keys("G");
    keep("segments-leftovers", &mut session);
    session.assert_readable("This .swap file is 2 h 5 min old. At the next startup, it replaces the segments");
    session.type_keys("k");
    session.assert_readable("is 3 min 20 s old. Its removal is overdue");
    session.type_keys("k");
    session.assert_readable("Kafka removes it in 40 s (file.delete.delay.ms).");
    facts.host.is_served = false;
    answer(&mut session, facts);
    session.assert_readable("The broker stopped before removing it. Kafka removes it at the next startup.");
}

#[test]
fn every_setting_of_a_topic_is_shown_with_the_level_that_set_it() {
    let mut session = on_pane();
    session.type_keys("e");
    keep("segments-settings", &mut session);
    for text in [
        "Settings of orders",
        "topic, overrides 86400000 (server.properties log.retention.hours) and 604800000 (default)",
        "21600000 server.properties log.roll.hours, overrides 604800000 (default)",
        "file.delete.delay.ms 60000 default",
    ] {
        let screen = session.screen(200, 60);
        assert!(test_support::screen_text::shows_whole(&screen, text), "{text}\n{screen}");
    }
    session.press(KeyCode::Esc);
    assert!(!session.screen(200, 50).contains("Settings of orders"));
}

#[test]
fn the_map_fills_any_width_and_ends_with_the_active_segment() {
    use crate::dashboard::panes::segments::state::facts::MapScale;
    use crate::dashboard::panes::segments::state::map::{MapBlock, SegmentMap};
    use crate::plan::retention::RetentionVerdict::{Delete, Keep};
    use crate::present::retention::fate::SegmentFate;
    for count in [2, 3, 40, 1_000] {
        let mut segments = vec![(5, 200); count];
        segments[count - 1] = (0, 0);
        let mut facts = facts();
        facts.host.logs = vec![log("long-0", 0, &segments, &LogConfig::default())];
        let mut session = with_facts(facts.clone());
        session.state.refresh_tables();
        let judged = &session.state.view.segments.verdicts().logs[0];
        let verdict =
            |block: &MapBlock| (block.fate != SegmentFate::Soon).then(|| judged.segments[block.segments.start].verdict);
        for scale in [MapScale::Bytes, MapScale::Time] {
            for width in 2..100 {
                let blocks = SegmentMap::new(&facts.host.logs[0].facts, judged, scale, facts.host.now, width).blocks;
                let at = |column| blocks.iter().find(|block| block.columns.contains(&column)).and_then(verdict);
                assert_eq!((at(0), at(width - 1)), (Some(Delete), Some(Keep)), "{count} in {width}");
            }
        }
    }
}

#[test]
fn any_size_and_any_name_can_be_drawn() {
    let mut facts = facts();
    let name = format!("{}-0", "日本".repeat(60));
    facts.host.logs.push(log(&name, 0, &[(900, 300), (0, 0)], &LogConfig::default()));
    facts.host.logs.push(log("empty-0", 0, &[], &LogConfig::default()));
    for keys in ["", "3", "3\n", "3G\n", "3W1d", "3\nW1d"] {
        let mut session = with_facts(facts.clone());
        session.type_keys(keys);
        for (width, height) in sizes(&[0, 1, 39, 40, 41, 57, 80], 0..20) {
            let lines = session.screen(width, height).lines().count();
            assert_eq!(lines, usize::from(height));
        }
    }
}

#[test]
fn the_title_is_the_sum_of_the_expired_column() {
    let mut facts = facts();
    // The first segment of audit-0 has not expired, but is before the log start offset.
    facts.host.logs[4].facts.log_start_offset = Offset(1000);
    let mut session = with_facts(facts);
    for (keys, mib) in [("3", 300), ("/clicks|audit\n", 100)] {
        session.type_keys(keys);
        let screen = session.screen(200, 50);
        let cells = screen.lines().filter(|line| !line.contains("active")).filter_map(|line| line.split_once('▶'));
        let sizes = cells.filter_map(|(_, rest)| rest.split_whitespace().next()?.parse::<u64>().ok());
        assert_eq!(sizes.sum::<u64>(), mib, "{screen}");
        assert!(screen.contains(&format!("retention will delete {mib} MiB")), "{screen}");
    }
}

#[test]
fn a_growing_topic_comes_first_on_the_overview() {
    let mut session = with_facts(facts());
    session.state.view.volumes.projections.growing_topics.insert("audit".to_owned());
    let screen = session.screen(200, 50);
    let first = screen.lines().skip_while(|line| !line.contains("OLDEST")).nth(1).unwrap();
    assert!(first.contains("audit-0") && first.contains("growing"), "{screen}");
}

#[test]
fn the_help_and_the_menu_show_one_key_for_retention() {
    let mut session = on_pane();
    session.type_keys("x");
    assert!(line_with(&session.screen(120, 32), "Change the retention").contains(" W "));
    session.type_keys("?/try\n");
    let screen = session.screen(120, 32);
    assert!(screen.contains("│   W ") && !screen.contains("│   w "), "{screen}");
}

#[test]
fn a_new_retention_marks_only_the_segments_that_expire_whole() {
    let log = &facts().host.logs[0].facts;
    let entry = LossEntry::new("orders-2", (Some(Offset(0)), Some(Offset(2500))), LossCause::Plan, RecordState::Valid);
    for (changes_retention, count) in [(true, 2), (false, 3)] {
        let loss = LossAccount { entries: vec![entry.clone()], ..LossAccount::default() };
        let plan = OpenPlan { loss, changes_retention, ..OpenPlan::default() };
        let marks = SegmentMarks::new(&listed().state.world.logs, None, &plan);
        assert_eq!((0..8).flat_map(|index| marks.of_segment(log, index)).count(), count);
    }
}
