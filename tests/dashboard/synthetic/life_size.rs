//! A running broker of production size: long names that share a prefix, 50 internal partitions, and producers.

use std::sync::Arc;

use crossterm::event::KeyCode;
use ratatui::style::Color;

use super::fixtures::{NOW, broker, dirs};
use super::screens::keep_at;
use super::segments::host::{facts, line_with, log};
use super::session::{Session, look, setup};
use super::{replicas, volumes};
use crate::check::health::HEALTH_SOURCES;
use crate::check::health::diagnosis::DiagnosisRun;
use crate::dashboard::action::PaneId;
use crate::dashboard::event::Event;
use crate::dashboard::kit::view::Theme;
use crate::dashboard::screen::root::{Appearance, Charset};
use crate::dashboard::state::sample::{HostSample, SampledDir};
use crate::log::{Finding, FindingCode, Severity, UsageKind};
use crate::metadata::LogConfig;
use crate::observe::cluster::{InSyncEstimate, ReplicaRow};
use crate::plan::StopState;
use crate::plan::preflight::CheckSources;
use crate::plan::retention::{CheckpointTimes, HighWatermark, RetainedLog, SegmentFacts};
use crate::plan::sample::{LogDirSample, PartitionSample};
use crate::plan::volumes::{LogUsage, VolumeReport};
use crate::present::facts::{BrokerFacts, BrokerRunState, LogDirOverview, PartitionOverview};
use crate::present::volumes::VolumesFacts;
use crate::terms::Offset;

const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;
const SIZES: [(u16, u16); 2] = [(80, 24), (160, 45)];
const TEAMS: [&str; 5] =
    ["web.clickstream", "payments.authorization", "orders.fulfilment", "inventory.warehouse", "platform.logging"];
const EVENTS: [&str; 3] = ["raw", "enriched", "dead-letter"];
const PARTITIONS: u64 = 8;
const FASTEST: &str = "prod.eu-west-1.orders.fulfilment.enriched.v2";

/// The broker's files, and the dashboard that watches them.
struct Broker {
    logs: Vec<RetainedLog>,
    session: Session,
}

impl Broker {
    /// The oldest segment of the first topic expires in 5 hours, and those of each later topic an hour later.
    fn new() -> Self {
        let names = EVENTS.iter().flat_map(|event| TEAMS.map(|team| format!("prod.eu-west-1.{team}.{event}.v2")));
        let mut logs = Vec::new();
        for ((topic, rank), later) in names.zip(1..).zip(0..) {
            for (number, dir) in (0..PARTITIONS).zip([0, 1].into_iter().cycle()) {
                let closed = (0..30 / (1 + later)).map(|index| (1024, 163 - later - 5 * index));
                let segments: Vec<_> = closed.chain([(900 / rank - number, 0)]).collect();
                logs.push(log(&format!("{topic}-{number}"), dir, &segments, &LogConfig::default()));
            }
        }
        let internal = |number: usize| {
            log(
                &format!("__consumer_offsets-{number}"),
                number % 2,
                &[(u64::from(number == 9), 0)],
                &LogConfig::default(),
            )
        };
        logs.extend((0..50).map(internal));
        for log in &mut logs {
            log.leads = Some(true);
        }
        logs.sort_by(|a, b| a.facts.dir_name.cmp(&b.facts.dir_name));
        let theme = Theme::named("default").unwrap();
        let mut host =
            Self { logs, session: Session::with(setup(), Appearance { theme, ..look(Charset::Unicode, true) }) };
        host.open();
        host
    }

    fn open(&mut self) {
        let running =
            BrokerFacts { node_id: Some(1), broker_state: BrokerRunState::Running { pid: Some(7) }, ..broker() };
        self.session.event(Event::BrokerOpened(Box::new(running)));
        self.session.event(Event::LogDirsListed(self.listing()));
        let mut retention = facts();
        retention.host.logs.clone_from(&self.logs);
        self.session.event(Event::RetentionRead(Ok(Arc::new(retention))));
        let dirs = [0, 1].map(|dir| volumes::volume(dir, 1_400_000, self.of_dir(dir).map(usage).collect()));
        let report = VolumeReport::of(dirs.into(), &[], NOW, 100);
        self.session.event(Event::VolumesMeasured(Ok(Arc::new(VolumesFacts {
            report,
            dirs_done: 2,
            dirs_total: 2,
            at: NOW,
        }))));
        let sources = CheckSources::read(HEALTH_SOURCES);
        self.session.event(Event::Diagnosed(DiagnosisRun { diagnoses: Vec::new(), sources }));
        super::fixtures::end_running_check(&mut self.session);
        self.sample();
        self.answer(|_| ());
    }

    fn of_dir(&self, dir: usize) -> impl Iterator<Item = &RetainedLog> {
        self.logs.iter().filter(move |log| log.facts.log_dir == dirs()[dir])
    }

    fn listing(&self) -> Vec<LogDirOverview> {
        let partition = |log: &RetainedLog| PartitionOverview {
            dir_name: log.facts.dir_name.clone(),
            segments: log.facts.segments.len() as u64,
            bytes: log.facts.bytes(),
            startup_reads: None,
            findings: Vec::new(),
        };
        let dir = |dir: usize| LogDirOverview {
            path: dirs()[dir].clone(),
            stop: Some(StopState::Unclean),
            why: String::new(),
            findings: Vec::new(),
            partitions: self.of_dir(dir).map(partition).collect(),
        };
        vec![dir(0), dir(1)]
    }

    fn sample(&mut self) {
        let now = self.session.state.now;
        let partition = |log: &RetainedLog| PartitionSample {
            usage: usage(log),
            partition: Some(log.facts.topic_partition.clone()),
            segments: log.facts.segments.clone(),
            stale_segments: Vec::new(),
            tail: None,
            recovery_point: log.facts.segments.last().map(|active| active.base_offset),
            high_watermark: None,
            log_start: None,
        };
        let dir = |dir: usize| {
            let partitions = self.of_dir(dir).map(partition).collect();
            let files = LogDirSample { path: dirs()[dir].clone(), partitions, checkpoints: CheckpointTimes::default() };
            let space = volumes::volume(dir, 1_400_000, Vec::new()).space;
            Arc::new(SampledDir { at: now, files, space, crash_cost: None, open_files: None })
        };
        let dirs = vec![dir(0), dir(1)];
        self.session.event(Event::HostSampled(HostSample { dirs, now }));
    }

    /// Gives the cluster's answer, in which `change` may alter each replica.
    fn answer(&mut self, change: impl Fn(&mut ReplicaRow)) {
        let row = |log: &RetainedLog| {
            let partition = &log.facts.topic_partition;
            let mut row = ReplicaRow {
                replicas: vec![1],
                isr: vec![1],
                min_isr: Some(1),
                bytes: Some(log.facts.bytes()),
                ..replicas::replica(&partition.topic, partition.partition, 1)
            };
            change(&mut row);
            row
        };
        let mut cluster = replicas::facts();
        cluster.rows = self.logs.iter().map(row).collect();
        cluster.at = self.session.state.now;
        cluster.node_id = Some(1);
        cluster.brokers.truncate(1);
        cluster.quorum = None;
        cluster.forecasts.clear();
        self.session.event(Event::ClusterSampled(Box::new(cluster)));
    }

    /// Lets two seconds pass, in which each partition of the fastest topic gets `kib` a second, and the others 1 KiB.
    fn write(&mut self, kib: u64) {
        for log in self.logs.iter_mut().filter(|log| log.facts.dir_name.starts_with("prod")) {
            let rate = if log.facts.topic_partition.topic == FASTEST { kib } else { 1 };
            log.facts.segments.last_mut().unwrap().bytes += 2 * rate * KIB;
        }
        self.wait();
    }

    fn wait(&mut self) {
        self.session.later(2_000);
        self.sample();
        self.answer(|_| ());
    }

    /// Returns a broker that has been written for 40 seconds, in the last 10 at 64 KiB/s for each fastest partition.
    fn busy() -> Self {
        let mut host = Self::new();
        for kib in (1..=15).map(|step| step * 8).chain([64; 5]) {
            host.write(kib);
        }
        host
    }

    fn keep(&mut self, name: &str) {
        for size in SIZES {
            keep_at(&format!("life-size-{name}"), &mut self.session, size);
        }
    }

    fn partition(&mut self, name: &str) -> &mut RetainedLog {
        self.logs.iter_mut().find(|log| log.facts.dir_name == name).unwrap()
    }

    fn rate_of(&self, topic: &str) -> Option<u64> {
        let writes = self.session.state.world.logs.write_rates()?;
        Some(writes.topic_rates().iter().find(|(name, _)| name == topic).map_or(0, |(_, rate)| *rate))
    }
}

fn usage(log: &RetainedLog) -> LogUsage {
    let name = &log.facts.dir_name;
    let kind = if name.starts_with("__") { UsageKind::Internal } else { UsageKind::Topics };
    LogUsage { segments: log.facts.segments.len() as u64, ..volumes::used(kind, name, log.facts.bytes() / MIB) }
}

#[test]
fn each_pane_spells_out_the_prefix_once_and_gives_no_internal_partition_a_row() {
    let mut host = Broker::busy();
    for (keys, name) in [("1", "overview"), ("2", "recovery"), ("3", "segments"), ("4", "volumes"), ("5\n", "replicas")]
    {
        host.session.type_keys(keys);
        host.keep(name);
        for (width, height) in SIZES {
            let screen = host.session.screen(width, height);
            assert_eq!(screen.matches(" * = prod.eu-west-1 ").count(), 1, "{screen}");
            assert!(!screen.contains("__consumer_offsets-"), "{screen}");
        }
    }
}

#[test]
fn the_overview_names_the_fastest_topic_the_next_deletion_and_the_cost_of_a_crash() {
    let mut host = Broker::busy();
    for (width, height) in SIZES {
        let screen = host.session.screen(width, height);
        assert!(line_with(&screen, " Writes ").contains("624 KiB/s, this broker accepts writes"), "{screen}");
        assert!(line_with(&screen, "*.orders.fulfilment.enriched.v2 ").contains("512 KiB/s"), "{screen}");
        assert!(screen.contains("0 to 1.04 MiB/s"), "{screen}");
        assert!(screen.contains("Next to expire: 1.00 GiB of *.web.clickstream.raw.v2-0, in 5 h."), "{screen}");
        assert!(line_with(&screen, "│ *.web.clickstream.raw.v2-0 ").contains(" 900 MiB"), "{screen}");
    }
}

#[test]
fn the_overview_says_that_writes_succeed_only_while_the_cluster_shows_it() {
    let mut host = Broker::busy();
    let title = |host: &mut Broker| line_with(&host.session.screen(80, 24), "┌ Writes ");
    host.answer(|row| row.min_isr = Some(2));
    assert!(title(&mut host).contains("624 KiB/s, some writes are refused"));
    host.answer(|row| row.min_isr = None);
    assert!(title(&mut host).ends_with(" 624 KiB/s ┐"));
}

#[test]
fn a_size_limit_expires_a_segment_at_the_measured_rate() {
    let mut host = Broker::new();
    // The oldest segment is deleted once the rest reaches the limit: after 60 MiB, less what `write` adds.
    let partition = host.partition(&format!("{FASTEST}-3"));
    let mut config = LogConfig::default();
    config.retention_bytes.value = i64::try_from(partition.facts.bytes() - 1024 * MIB + 62 * MIB).unwrap();
    partition.limits = log("t-0", 0, &[], &config).limits;
    host.open();
    host.write(1024);
    let screen = host.session.screen(160, 45);
    assert!(line_with(&screen, "Next to expire").contains("enriched.v2-3, in 1 min at this rate."), "{screen}");
}

#[test]
fn the_next_deletion_is_still_named_once_it_is_due() {
    let mut host = Broker::new();
    let partition = host.partition(&format!("{FASTEST}-3"));
    partition.facts.segments[0].largest_timestamp.0 -= 24 * 3_600_000;
    host.open();
    for (width, height) in SIZES {
        let screen = host.session.screen(width, height);
        assert!(screen.contains("Due for deletion: 1.00 GiB of *.orders.fulfilment.enriched.v2-3."), "{screen}");
    }
}

#[test]
fn a_name_can_begin_with_a_letter_that_is_also_a_key() {
    let mut host = Broker::new();
    host.session.event(Event::BrokerOpened(Box::new(broker())));
    host.session.type_keys("Tdead");
    assert!(line_with(&host.session.screen(80, 24), "› Partition").contains(" dead▏"));
}

#[test]
fn a_rate_counts_appends_across_a_roll_and_no_deletion_or_truncation() {
    let mut host = Broker::new();
    assert_eq!(host.rate_of(FASTEST), None);
    let name = format!("{FASTEST}-0");
    let segments = &mut host.partition(&name).facts.segments;
    let active = segments.last_mut().unwrap();
    active.bytes += 6 * KIB;
    let next = SegmentFacts { base_offset: Offset(active.base_offset.0 + 1000), bytes: 14 * KIB, ..*active };
    segments.push(next);
    segments.remove(0);
    host.wait();
    assert_eq!(host.rate_of(FASTEST), Some(10 * KIB));
    host.partition(&name).facts.segments.last_mut().unwrap().bytes = 0;
    host.wait();
    assert_eq!(host.rate_of(FASTEST), Some(5 * KIB));
    (0..4).for_each(|_| host.wait());
    assert_eq!(host.rate_of(FASTEST), Some(0));
    host.session.assert_readable("Nothing was written in the last 10 s.");
}

#[test]
fn a_restart_forgets_the_rates() {
    let mut host = Broker::busy();
    host.session.event(Event::BrokerOpened(Box::new(broker())));
    assert!(!host.session.screen(160, 45).contains("Writes"));
    host.session.later(60_000);
    host.open();
    assert_eq!(host.rate_of(FASTEST), None);
}

#[test]
fn z_lists_the_folded_partitions() {
    for (keys, row) in [("2", "__consumer_offsets-"), ("3", "__consumer_offsets "), ("5\n", "__consumer_offsets-")] {
        let mut host = Broker::new();
        host.session.type_keys(keys);
        let screen = host.session.screen(160, 200);
        assert!(screen.contains("▸ 50 empty or internal") && !screen.contains(row), "{screen}");
        host.session.type_keys("z");
        assert!(host.session.screen(160, 200).contains(row), "{keys}");
    }
}

#[test]
fn an_internal_partition_with_a_problem_or_an_unusual_size_has_its_own_row() {
    let mut host = Broker::new();
    host.partition("__consumer_offsets-7").facts.segments[0].bytes = 40_000 * MIB;
    let blocked = &mut host.partition("__consumer_offsets-8").facts;
    *blocked = log("__consumer_offsets-8", 0, &[(1, 400), (1, 0)], &LogConfig::default()).facts;
    blocked.high_watermark = HighWatermark::Checkpoint(Offset(5));
    host.open();
    let mut listing = host.listing();
    let damaged =
        listing[0].partitions.iter_mut().find(|partition| partition.dir_name == "__consumer_offsets-2").unwrap();
    damaged.findings.push(Finding::new(FindingCode::CrcMismatch, Severity::Loss, "The checksum is wrong."));
    host.session.event(Event::LogDirsListed(listing));
    host.answer(|row| {
        if row.partition.to_string() == "__consumer_offsets-4" {
            (row.isr, row.leader, row.in_sync_in) = (Vec::new(), None, InSyncEstimate::Unknown);
        }
    });
    for (keys, rows) in [
        ("2", &["offsets-2 ", "offsets-7 "][..]),
        ("3", &["__consumer_offsets "]),
        ("5\n", &["offsets-4 ", "offsets-7 "]),
    ] {
        host.session.type_keys(keys);
        let screen = host.session.screen(160, 200);
        assert!(rows.iter().all(|row| screen.contains(row)), "{screen}");
    }
}

#[test]
fn the_command_line_goes_to_a_topic_by_any_part_of_its_name() {
    for typed in [FASTEST, "fulfilment.enr", "*.orders.fulfilment.enriched.v2", "FULFILMENT.ENR"] {
        let mut host = Broker::new();
        host.session.type_keys(&format!(":{typed}\n"));
        let screen = host.session.screen(160, 45);
        assert!(screen.contains(&format!("3 Segments › {FASTEST} ")), "{screen}");
    }
    let mut host = Broker::new();
    host.session.type_keys(":fulfilment\n");
    host.session.assert_readable("3 names contain fulfilment. Press Tab to choose one.");
    host.session.press(KeyCode::Tab);
    host.session.type_keys("\n");
    assert_eq!(host.session.state.view.pane, PaneId::Segments);
    host.write(64);
    host.keep("topic");
}

#[test]
fn both_forms_list_the_names_that_contain_the_typed_text_and_tab_takes_the_chosen_one() {
    let mut host = Broker::new();
    host.session.event(Event::BrokerOpened(Box::new(broker())));
    let cases =
        [("W", "fulfilment", "orders.fulfilment.enriched.v2 "), ("T", "fulfilment.raw", "orders.fulfilment.raw.v2-1 ")];
    for (key, typed, second) in cases {
        host.session.type_keys(key);
        if key == "W" {
            host.session.press(KeyCode::Up);
        }
        host.session.type_keys(typed);
        assert!(host.session.screen(80, 24).contains("↑↓ Choose  Tab Complete  Esc Cancel"));
        host.session.press(KeyCode::Down);
        host.session.press(KeyCode::Tab);
        let screen = host.session.screen(80, 24);
        let field = line_with(&screen, if key == "W" { "  Scope " } else { "  Partition " });
        assert!(field.contains(second) && !screen.contains("Tab Complete"), "{screen}");
        host.session.press(KeyCode::Esc);
    }
}

#[test]
fn the_panes_keep_their_place_whatever_the_verdict_says() {
    let mut host = Broker::busy();
    let tabs = |host: &mut Broker| {
        [(80, 24), (80, 50), (160, 45)].map(|(width, height)| {
            host.session.screen(width, height).lines().position(|line| line.starts_with(" 1 Overview"))
        })
    };
    assert_eq!(tabs(&mut host), [Some(4); 3]);
    host.answer(|row| (row.isr, row.leader, row.in_sync_in) = (Vec::new(), None, InSyncEstimate::Unknown));
    assert_eq!(tabs(&mut host), [Some(4); 3]);
    host.session.type_keys("?");
    host.session.press(KeyCode::Esc);
    host.session.type_keys("W");
    assert_eq!(tabs(&mut host), [Some(4); 3]);
}

#[test]
fn the_whole_selected_row_is_highlighted_and_its_map_keeps_its_colors() {
    let mut host = Broker::busy();
    host.session.type_keys("3");
    let y = host.session.screen(160, 45).lines().position(|line| line.starts_with("│ ›")).unwrap();
    let buffer = host.session.buffer(160, 45);
    let y = u16::try_from(y).unwrap();
    assert!((4..158).all(|x| buffer[(x, y)].bg != Color::Reset && buffer[(x, y + 1)].bg == Color::Reset));
    let kept = (4..158).rfind(|x| buffer[(*x, y)].symbol() == "▃").unwrap();
    assert_eq!(buffer[(kept, y)].fg, buffer[(kept, y + 1)].fg);
}
