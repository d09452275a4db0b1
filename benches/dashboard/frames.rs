//! Measures frames in this process, with the data of all four panes present.
//!
//! The listing, the scan and the volumes are read from disk. The retention facts describe the same segments, and the
//! cluster's answer has three replicas of each partition.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossterm::event::KeyCode;
use krescue::engine::{JobEvent, PlanSpec, start_plan};
use krescue::plan::{PartitionPlan, RecoveryPlan};
use krescue::terms::{KafkaVersion, Offset, Timestamp};
use krescue::testing::client::PartitionMetadata;
use krescue::testing::dashboard::{
    Appearance, Charset, Event, RetentionFacts, ScreenRoot, ScreenSource, SessionSetup, State, Theme, handle,
};
use krescue::testing::disk::RealStorage;
use krescue::testing::engine::{survey_all, volume_facts};
use krescue::testing::metadata::LogConfig;
use krescue::testing::observe::cluster::{ClusterSample, ReplicaMeter};
use krescue::testing::plan::retention::{
    BrokerRules, FactSources, HighWatermark, HostRetention, LogFacts, LogRole, RetainedLog, RetentionLimits,
    SegmentFacts, TimeSource,
};
use krescue::testing::plan::volumes::VolumeReport;
use krescue::testing::present::facts::{BrokerFacts, BrokerRunState, LogDirOverview, PartitionOverview};
use krescue::testing::present::replicas::facts::ClusterFacts;
use krescue::testing::present::volumes::VolumesFacts;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::{frame_times, host, percentile};

pub(crate) const NOW: Timestamp = Timestamp(1_796_047_351_000);
pub(crate) const SIZES: [(u16, u16); 2] = [(80, 24), (200, 50)];
pub(crate) const PANES: [(&str, &str); 5] =
    [("overview", "1"), ("recovery", "2"), ("segments", "3"), ("volumes", "4"), ("replicas", "5")];
const FRAMES: usize = 1000;
/// A scan is spread over this many frames.
const SCAN_FRAMES: usize = 200;
const DAY_MS: i64 = 86_400_000;

/// The state and the panes of a dashboard, without a terminal.
pub(crate) struct Screen {
    state: State,
    root: ScreenRoot,
}

impl Screen {
    pub(crate) fn new() -> Self {
        let setup = SessionSetup {
            host_name: "bench".to_owned(),
            zone: jiff::tz::TimeZone::UTC,
            read_only_reason: None,
            source: ScreenSource::Host,
            starts_in_write_mode: false,
            now: NOW,
        };
        let look = Appearance { theme: Theme::built_in(true), charset: Charset::Unicode, shows_event_times: true };
        Self { state: State::new(setup), root: ScreenRoot::new(look) }
    }

    pub(crate) fn event(&mut self, event: Event) {
        handle(&mut self.state, event);
    }

    pub(crate) fn type_keys(&mut self, keys: &str) {
        for key in keys.chars() {
            let code = if key == '\n' { KeyCode::Enter } else { KeyCode::Char(key) };
            let action = self.root.on_key(&self.state, code.into());
            self.event(Event::Action { action, at: NOW });
        }
    }

    /// Sorts what has changed and draws, as the event loop does for a frame.
    fn frame(&mut self, (width, height): (u16, u16)) -> Duration {
        let area = Rect::new(0, 0, width, height);
        let mut buffer = Buffer::empty(area);
        let begin = Instant::now();
        self.state.refresh_tables();
        self.root.render(&self.state, area, &mut buffer);
        begin.elapsed()
    }

    /// Returns the times of frames that each follow a key, including the time for the key.
    pub(crate) fn frames_after_keys(&mut self, size: (u16, u16)) -> Vec<Duration> {
        self.frame(size);
        let timed = |_| {
            let begin = Instant::now();
            self.type_keys("j");
            begin.elapsed() + self.frame(size)
        };
        (0..FRAMES).map(timed).collect()
    }
}

pub(crate) fn run(dirs: &[PathBuf]) {
    let planning = start_plan(PlanSpec::new(dirs.to_vec(), KafkaVersion::NEWEST_KNOWN, NOW)).unwrap();
    let events: Vec<JobEvent> = planning.events().iter().collect();
    let plan = Arc::new(planning.join().unwrap().plan);
    let mut screen = Screen::new();
    screen.event(Event::BrokerOpened(Box::new(broker())));
    let arrivals = [
        ("listing", Event::LogDirsListed(listing(&plan))),
        ("retention facts", Event::RetentionRead(Ok(Arc::new(retention(&plan))))),
        ("volumes", Event::VolumesMeasured(Ok(Arc::new(volumes(dirs))))),
        ("cluster sample", Event::ClusterSampled(Box::new(cluster()))),
    ];
    for (what, event) in arrivals {
        let begin = Instant::now();
        screen.event(event);
        screen.frame(SIZES[1]);
        println!("new {what} and the next frame: {:.1?}", begin.elapsed());
    }
    for (pane, key) in &PANES[..2] {
        screen.type_keys(key);
        scan(&mut screen, pane, &events, &plan);
    }
    for size in SIZES {
        for (pane, key) in PANES {
            screen.type_keys(key);
            let times = screen.frames_after_keys(size);
            println!("{pane} {}x{}: {}", size.0, size.1, frame_times(&times));
        }
    }
}

/// Replays the events of a scan, with frames between them.
fn scan(screen: &mut Screen, pane: &str, events: &[JobEvent], plan: &Arc<RecoveryPlan>) {
    screen.event(Event::CheckStarted);
    screen.event(Event::CheckScanStarted(NOW));
    let mut updates = Vec::new();
    let mut frames = Vec::new();
    for burst in events.chunks(events.len().div_ceil(SCAN_FRAMES)) {
        let begin = Instant::now();
        for event in burst {
            screen.event(Event::WorkReported(event.clone()));
        }
        updates.push(begin.elapsed());
        frames.push(screen.frame(SIZES[1]));
    }
    screen.event(Event::CheckScanned(Arc::clone(plan)));
    println!(
        "{pane} 200x50 during a scan of {} events: {}; the events between two frames take {:.1?}",
        events.len(),
        frame_times(&frames),
        percentile(&updates, 50)
    );
}

fn broker() -> BrokerFacts {
    BrokerFacts {
        node_id: Some(3),
        cluster_id: None,
        version: KafkaVersion::NEWEST_KNOWN,
        version_source: "--kafka-version".to_owned(),
        is_version_guessed: false,
        config: None,
        broker_state: BrokerRunState::Down,
        supervisor: None,
        flags: Vec::new(),
        metadata: Vec::new(),
        act_refused: None,
        at: NOW,
    }
}

fn listing(plan: &RecoveryPlan) -> Vec<LogDirOverview> {
    let partition = |log: &PartitionPlan| PartitionOverview {
        dir_name: log.dir_name.clone(),
        segments: log.segments.len() as u64,
        bytes: log.segments.iter().map(|segment| segment.bytes).sum(),
        startup_reads: Some(log.scan_bytes),
        findings: Vec::new(),
    };
    let dirs = plan.log_dirs.iter().map(|dir| LogDirOverview {
        path: dir.path.clone(),
        stop: Some(dir.stop),
        why: String::new(),
        findings: Vec::new(),
        partitions: dir.partitions.iter().map(partition).collect(),
    });
    dirs.collect()
}

/// Gives each partition one segment a day, so that the oldest ones are past the default retention of seven days.
fn retention(plan: &RecoveryPlan) -> RetentionFacts {
    let config = Arc::new(LogConfig::default());
    let retained = |log_dir: &PathBuf, log: &PartitionPlan| {
        let segments = log.segments.iter().zip((0..i64::from(host::SEGMENTS)).rev());
        let segments = segments.map(|(segment, days)| SegmentFacts {
            base_offset: segment.base_offset,
            bytes: segment.bytes,
            allocated: segment.bytes,
            freed: segment.bytes,
            largest_timestamp: Timestamp(NOW.0 - days * DAY_MS),
            time_source: TimeSource::TimeIndex,
        });
        let topic = log.dir_name.rsplit_once('-').unwrap().0;
        RetainedLog {
            limits: RetentionLimits::of(topic, &config, BrokerRules::default()),
            facts: LogFacts {
                log_dir: log_dir.clone(),
                dir_name: log.dir_name.clone(),
                topic_partition: log.topic_partition.clone().unwrap(),
                role: LogRole::Current,
                segments: segments.collect(),
                log_start_offset: Offset(0),
                log_end_offset: log.log_end_offset,
                high_watermark: HighWatermark::SoleInSync(log.log_end_offset.unwrap()),
                active_since: None,
                cleaner_offset: None,
                cleaner_written_at: None,
                open_transaction: None,
                recovered_from: None,
                leftovers: Vec::new(),
                findings: Vec::new(),
            },
            config: Arc::clone(&config),
            leads: Some(true),
            placement: None,
            gave_up: None,
        }
    };
    let dirs = plan.log_dirs.iter();
    let logs = dirs.flat_map(|dir| dir.partitions.iter().map(|log| retained(&dir.path, log)));
    RetentionFacts {
        host: HostRetention { logs: logs.collect(), broker: BrokerRules::default(), now: NOW, is_served: false },
        settings_source: "bench".to_owned(),
        settings: Arc::default(),
        sources: FactSources::default(),
        warnings: Vec::new(),
        read_at: NOW,
    }
}

fn volumes(dirs: &[PathBuf]) -> VolumesFacts {
    let mut facts = volume_facts(dirs);
    for (facts, usage) in facts.iter_mut().zip(survey_all(&RealStorage, dirs, NOW)) {
        facts.usage = usage.unwrap();
    }
    VolumesFacts { report: VolumeReport::of(facts, &[], NOW, 100), dirs_done: 0, dirs_total: 0, at: NOW }
}

/// Returns a cluster of three brokers in which this one is down.
fn cluster() -> ClusterFacts {
    let mut sample = ClusterSample::new(NOW);
    for number in 0..host::PARTITIONS {
        let partition = PartitionMetadata {
            leader: Some(1),
            replicas: vec![1, 2, 3],
            isr: (1..=number % 2 + 1).collect(),
            ..PartitionMetadata::default()
        };
        sample.metadata.partitions.insert(host::partition(number), partition);
    }
    ClusterFacts {
        at: NOW,
        took_ms: 80,
        requests: 24,
        found_by: "--bootstrap".to_owned(),
        is_from_demo: false,
        is_partial: false,
        node_id: Some(3),
        brokers: vec![(1, None), (2, None)],
        rows: ReplicaMeter::default().add_sample(&sample),
        forecasts: BTreeMap::new(),
        quorum: None,
        features: BTreeMap::new(),
        volumes: Vec::new(),
    }
}
