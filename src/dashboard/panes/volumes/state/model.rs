//! The sums that the Volumes pane draws, one set for each file system.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::history::{History, Measure, Samples, Sources};
use super::items::topic_of;
use crate::log::{Finding, UsageKind};
use crate::plan::volumes::{Past, SpaceFacts, VolumeReport, VolumeRow};
use crate::present::volumes::NEARLY_FULL;
use crate::terms::Order;

/// The number of largest topics that are kept for each volume.
const MAX_LARGEST: usize = 40;
/// If Kafka has less than one part in this many of the used bytes, the history shows Kafka's bytes alone.
const MIN_KAFKA_SHARE: u64 = 20;

/// One of the largest topics of a volume.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TopicUsage {
    pub(crate) name: String,
    pub(crate) allocated: u64,
    /// The bytes written in the last 24 hours.
    pub(crate) written: u64,
}

/// A file system with all log dirs on it.
#[derive(Debug, Clone)]
pub(crate) struct Volume {
    /// The indexes of its log dirs in the report.
    pub(crate) rows: Vec<usize>,
    pub(crate) space: Option<SpaceFacts>,
    /// The allocated bytes of Kafka's files, without the stale ones.
    pub(crate) topics: u64,
    /// The part of `topics` in internal topics, the metadata log and checkpoints.
    pub(crate) system: u64,
    /// The part of `topics` that the file system has reserved after the ends of segments. `system` does not include it.
    pub(crate) preallocated: u64,
    pub(crate) stale: u64,
    /// The bytes that are not Kafka's; `None` until all of Kafka's files are counted.
    pub(crate) other: Option<u64>,
    /// Whether much was deleted since the files were counted. Only the next walk tells from which part.
    pub(crate) has_shrunk: bool,
    pub(crate) largest: Vec<TopicUsage>,
    pub(crate) history: Option<History>,
}

/// What needs a pass over the partitions of one log dir.
#[derive(Debug, Clone, Default)]
pub(crate) struct DirNotes {
    /// Its findings, worst first.
    pub(crate) findings: Vec<Finding>,
    pub(crate) has_unreadable_parts: bool,
}

impl DirNotes {
    pub(super) fn of(report: &VolumeReport, row: &VolumeRow) -> Self {
        let mut findings = report.findings(row);
        findings.order_by_key(|finding| Reverse(finding.severity));
        Self { findings, has_unreadable_parts: row.has_unreadable_parts() }
    }
}

impl Volume {
    /// Groups the log dirs by file system, in the order of the configuration.
    pub(super) fn all(report: &VolumeReport) -> Vec<Self> {
        let firsts = report.rows.iter().enumerate();
        let firsts = firsts.filter(|(_, row)| row.shares_with.is_none());
        let group = |(first, head): (usize, &VolumeRow)| {
            let is_member = |(index, row): &(usize, &VolumeRow)| {
                *index == first || row.shares_with.as_ref() == Some(&head.facts.dir)
            };
            let members = report.rows.iter().enumerate().filter(is_member);
            let (rows, dirs): (Vec<usize>, Vec<&VolumeRow>) = members.unzip();
            let kafka: u64 = dirs.iter().map(|row| row.kafka()).sum();
            let stale: u64 = dirs.iter().map(|row| row.leftovers().allocated).sum();
            let of_users = dirs.iter().map(|row| row.kinds.of(UsageKind::Topics));
            let of_users: u64 = of_users.map(|usage| usage.allocated).sum();
            let preallocated: u64 = dirs.iter().map(|row| row.facts.preallocated(|_| true)).sum();
            let for_system: u64 = dirs.iter().map(|row| row.facts.preallocated(|kind| kind != UsageKind::Topics)).sum();
            Self {
                rows,
                system: kafka.saturating_sub(stale).saturating_sub(of_users).saturating_sub(for_system),
                preallocated,
                space: head.facts.space,
                topics: kafka.saturating_sub(stale),
                stale,
                other: head.foreign,
                has_shrunk: false,
                largest: largest(&dirs),
                history: None,
            }
        };
        firsts.map(group).collect()
    }

    /// Returns the rows of its log dirs.
    pub(crate) fn dirs<'a>(&self, report: &'a VolumeReport) -> impl Iterator<Item = &'a VolumeRow> {
        self.rows.iter().filter_map(|&index| report.rows.get(index))
    }

    pub(crate) fn kafka(&self) -> u64 {
        self.topics.saturating_add(self.stale)
    }

    /// Updates what changes between two walks: the space and the history.
    pub(super) fn update(&mut self, report: &VolumeReport, samples: &Samples, past: &[Past]) {
        let Some(head) = self.dirs(report).next() else {
            return;
        };
        self.space = head.facts.space;
        let Some(space) = self.space else {
            self.history = None;
            return;
        };
        let past = past.iter().find(|past| past.holds(&head.facts.dir) && past.known_since().is_some());
        let is_minor =
            self.other.is_some() && self.kafka() < space.used() / MIN_KAFKA_SHARE && space.used_percent() < NEARLY_FULL;
        let (measure, current, samples) = match &head.facts.volume {
            _ if is_minor && past.is_some() => (Measure::Kafka, self.topics, &[][..]),
            Some(volume) => (Measure::Volume, space.used(), samples.of(volume)),
            None => (Measure::Volume, space.used(), &[][..]),
        };
        let sources = Sources { past, samples, now: report.at, current };
        self.history = History::of(measure, sources);
    }
}

fn largest(dirs: &[&VolumeRow]) -> Vec<TopicUsage> {
    let mut topics: BTreeMap<String, (u64, u64)> = BTreeMap::new();
    let logs = dirs.iter().flat_map(|row| &row.facts.usage.logs);
    for log in logs.filter(|log| !log.elsewhere) {
        if let UsageKind::Topics | UsageKind::Internal | UsageKind::Metadata = log.kind {
            let sums = topics.entry(topic_of(log)).or_default();
            sums.0 = sums.0.saturating_add(log.usage.of(log.kind).allocated);
            sums.1 = sums.1.saturating_add(log.written.day);
        }
    }
    let usage = |(name, (allocated, written))| TopicUsage { name, allocated, written };
    let mut topics: Vec<TopicUsage> = topics.into_iter().map(usage).collect();
    topics.order_by_key(|topic| Reverse(topic.allocated));
    topics.truncate(MAX_LARGEST);
    topics
}
