//! The host that the tests of the Segments pane look at.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::super::fixtures::{NOW, broker, dirs, listed};
use super::super::session::Session;
use crate::dashboard::event::Event;
use crate::dashboard::panes::segments::state::facts::RetentionFacts;
use crate::metadata::{CleanupPolicy, ConfigLevels, ConfigSource, LogConfig, SettingsTable};
use crate::plan::retention::{
    BrokerRules, CheckpointTimes, FactSources, HighWatermark, HostRetention, LogFacts, LogRole, RetainedLog,
    RetentionLimits, SegmentFacts, TimeSource, TopicPlacement,
};
use crate::present::facts::BrokerRunState;
use crate::terms::{Offset, Timestamp, TopicPartition};

pub(super) const HOUR: i64 = 3_600_000;
pub(super) const MIB: u64 = 1 << 20;

/// Returns a partition whose segments have 1,000 offsets each. `segments` gives each one's size in MiB and age in hours.
pub(crate) fn log(name: &str, dir: usize, segments: &[(u64, i64)], config: &LogConfig) -> RetainedLog {
    let (topic, number) = name.rsplit_once('-').unwrap();
    let segments: Vec<SegmentFacts> = (0..)
        .zip(segments)
        .map(|(number, (mib, age))| SegmentFacts {
            base_offset: Offset(number * 1000),
            bytes: mib * MIB,
            allocated: mib * MIB,
            freed: mib * MIB + 8192,
            largest_timestamp: Timestamp(NOW.0 - age * HOUR),
            time_source: TimeSource::TimeIndex,
        })
        .collect();
    let end = Offset(i64::try_from(segments.len()).unwrap() * 1000);
    RetainedLog {
        limits: RetentionLimits::of(topic, config, BrokerRules::default()),
        facts: LogFacts {
            log_dir: dirs()[dir].clone(),
            dir_name: name.to_owned(),
            topic_partition: TopicPartition::new(topic, number.parse().unwrap()),
            role: LogRole::Current,
            active_since: segments.last().map(|active| active.largest_timestamp),
            segments,
            log_start_offset: Offset(0),
            log_end_offset: Some(end),
            high_watermark: HighWatermark::Checkpoint(end),
            cleaner_offset: Some(Offset(2000)),
            cleaner_written_at: None,
            open_transaction: None,
            recovered_from: None,
            leftovers: vec![],
            findings: vec![],
        },
        config: Arc::new(*config),
        leads: Some(dir == 1),
        placement: Some(TopicPlacement { partitions: 12, replicas: 3 }),
        gave_up: None,
    }
}

/// Returns a broker's settings and the overrides of its topics.
fn settings() -> SettingsTable {
    let pairs = |of: &[(&str, &str)]| -> BTreeMap<String, String> {
        let owned = of.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        owned.collect()
    };
    let properties = pairs(&[("log.retention.hours", "24"), ("log.roll.hours", "6")]);
    let levels = ConfigLevels { broker_id: Some(3), server_properties: &properties, ..ConfigLevels::default() };
    let own = pairs(&[("retention.bytes", "734003200"), ("retention.ms", "604800000")]);
    SettingsTable::new(&levels, BTreeMap::from([("orders".to_owned(), own)]), BTreeMap::new())
}

/// Returns five partitions. Under a limit of 168 hours, two segments of orders-2 and one of clicks-0 can be deleted.
pub(crate) fn facts() -> RetentionFacts {
    let mut seven_days = LogConfig::default();
    seven_days.retention_bytes.value = 700 << 20;
    seven_days.retention_bytes.source = ConfigSource::Topic;
    let mut compact = LogConfig::default();
    compact.cleanup_policy.value = CleanupPolicy::Compact;
    compact.cleanup_policy.source = ConfigSource::Topic;
    let aged = [(100, 200), (100, 180), (100, 166), (100, 150), (100, 140), (100, 90), (100, 40), (60, 1)];
    let mut future = log("clicks-0", 1, &aged[..5], &LogConfig::default());
    future.facts.segments[1].largest_timestamp = Timestamp(1_924_992_000_000);
    let mut lagging = log("clicks-10", 1, &aged[..4], &LogConfig::default());
    lagging.facts.high_watermark = HighWatermark::Checkpoint(Offset(500));
    RetentionFacts {
        host: HostRetention {
            logs: vec![
                log("orders-2", 1, &aged, &seven_days),
                future,
                lagging,
                log("users-0", 1, &aged[3..], &compact),
                log("audit-0", 0, &aged[5..], &LogConfig::default()),
            ],
            broker: BrokerRules::default(),
            now: NOW,
            is_served: true,
        },
        settings_source: "/var/lib/kafka/data1/__cluster_metadata-0 as of offset 81234".to_owned(),
        settings: Arc::new(settings()),
        sources: FactSources {
            checkpoints: dirs().iter().map(|dir| (dir.clone(), times())).collect(),
            metadata: Some(Timestamp(NOW.0 - 34_000)),
            ..FactSources::default()
        },
        warnings: vec![],
        read_at: NOW,
    }
}

/// Returns when the broker last wrote the checkpoints of a log dir.
fn times() -> CheckpointTimes {
    CheckpointTimes { high_watermarks: Some(Timestamp(NOW.0 - 4_000)), log_starts: Some(Timestamp(NOW.0 - 58_000)) }
}

/// Returns the overview of a stopped broker whose segments were read.
pub(super) fn with_facts(facts: RetentionFacts) -> Session {
    let mut session = listed();
    session.event(Event::RetentionRead(Ok(Arc::new(facts))));
    session.take();
    session
}

/// Returns the host map of [`facts`].
pub(super) fn on_pane() -> Session {
    let mut session = with_facts(facts());
    session.type_keys("3");
    session
}

pub(super) fn set_presence(session: &mut Session, broker_state: BrokerRunState) {
    let mut broker = broker();
    broker.broker_state = broker_state;
    session.event(Event::BrokerOpened(Box::new(broker)));
}

/// Returns the first line of `screen` that contains `text`, with single spaces between its words.
#[track_caller]
pub(crate) fn line_with(screen: &str, text: &str) -> String {
    let line = screen.lines().find(|line| line.contains(text));
    let line = line.unwrap_or_else(|| panic!("no line contains {text}:\n{screen}"));
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns one glyph for each segment on the map in the first line that contains `text`.
#[track_caller]
pub(super) fn map_of(screen: &str, text: &str) -> String {
    let line = line_with(screen, text);
    let last_glyphs = line.split(' ').filter_map(|word| word.chars().last());
    last_glyphs.filter(|&glyph| "▇▅▒·≡▃▶".contains(glyph)).collect()
}

#[track_caller]
pub(super) fn assert_shows(session: &mut Session, text: &str) {
    let screen = session.screen(120, 32);
    assert!(screen.contains(text), "{text}\n{screen}");
}
