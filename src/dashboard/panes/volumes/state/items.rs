//! Builds and sorts the rows of the Volumes pane: what a log dir holds, by kind, topic, partition and segment.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use super::load::VolumeProjections;
use crate::dashboard::kit::{Sort, SortKey, natural_cmp};
use crate::log::{Usage, UsageKind};
use crate::plan::cleanup::is_outside_dir;
use crate::plan::volumes::{FileUsage, LogUsage, Pressure, VolumeFacts, VolumeRow};
use crate::terms::{Order, Timestamp};

/// One step on the path from a log dir to a segment.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum UsageKey {
    Kind(UsageKind),
    Topic(String),
    /// A partition dir, by its name.
    PartitionDir(String),
    /// A file or directory that is not Kafka's. One outside the log dir has an absolute path.
    ForeignEntry(String),
    /// A segment, by its base offset.
    Segment(i64),
    /// A file in a partition dir that belongs to no segment.
    File(String),
}

impl UsageKey {
    pub(crate) fn name(&self) -> String {
        match self {
            Self::Kind(kind) => kind_name(*kind).to_owned(),
            Self::ForeignEntry(path) => path.split_inclusive('/').next_back().unwrap_or_default().to_owned(),
            Self::Topic(name) | Self::PartitionDir(name) | Self::File(name) => name.clone(),
            Self::Segment(base) => format!("{base:020}"),
        }
    }

    /// Returns whether there is a level below it.
    pub(crate) fn can_open(&self) -> bool {
        match self {
            Self::Kind(kind) => *kind != UsageKind::Own,
            Self::Topic(_) | Self::PartitionDir(_) => true,
            Self::ForeignEntry(path) => is_outside_dir(path.as_ref()),
            Self::Segment(_) | Self::File(_) => false,
        }
    }
}

fn kind_name(kind: UsageKind) -> &'static str {
    match kind {
        UsageKind::Topics => "topics",
        UsageKind::Internal => "internal topics",
        UsageKind::Metadata => "cluster metadata",
        UsageKind::DeleteDirs => "deleted partitions (-delete)",
        UsageKind::StrayDirs => "stray partitions (-stray)",
        UsageKind::FutureDirs => "partitions being moved (-future)",
        UsageKind::DeletedFiles => "deleted segments (.deleted)",
        UsageKind::CleanedFiles => "compaction files (.cleaned)",
        UsageKind::SwapFiles => "compaction files (.swap)",
        UsageKind::OrphanIndexes => "orphan indexes",
        UsageKind::IndexCache => "remote index cache",
        UsageKind::Own => "checkpoints",
        UsageKind::Foreign => "other files",
    }
}

/// The usage of a part of a log dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UsageItem {
    pub key: UsageKey,
    /// The number and size of its files.
    pub usage: Usage,
    /// The number of partition dirs that it has files in.
    pub partition_dirs: u64,
    /// The number of `.log` files in those dirs.
    pub segments: u64,
    /// The length of its `.log` files, which the other panes show as SIZE.
    pub(crate) log_bytes: u64,
    /// The bytes that the file system has reserved after the ends of those files.
    pub(crate) preallocated: u64,
    pub(crate) written_last_day: u64,
    /// When a broker last wrote to it.
    pub written_at: Option<Timestamp>,
    /// Why it could not be read, or another problem with it.
    pub note: Option<String>,
}

impl UsageItem {
    pub(super) fn new(key: UsageKey) -> Self {
        Self {
            key,
            usage: Usage::default(),
            partition_dirs: 0,
            segments: 0,
            log_bytes: 0,
            preallocated: 0,
            written_last_day: 0,
            written_at: None,
            note: None,
        }
    }

    fn of_log(facts: &VolumeFacts, log: &LogUsage, kind: UsageKind) -> Self {
        let note = log.error.as_ref().map(ToString::to_string);
        let mut item = Self { note, ..Self::new(UsageKey::PartitionDir(log.name.clone())) };
        item.add_log(facts, log, kind);
        item
    }

    /// Adds the files of one kind in a partition dir.
    fn add_log(&mut self, facts: &VolumeFacts, log: &LogUsage, kind: UsageKind) {
        self.usage.add(log.usage.of(kind));
        self.partition_dirs += 1;
        self.written_at = self.written_at.max(log.written_at);
        // Stale files in a partition dir are not its segments.
        if log.kind == kind {
            self.segments += log.segments;
            self.log_bytes = self.log_bytes.saturating_add(log.data.len);
            self.preallocated = self.preallocated.saturating_add(facts.preallocated_in(log));
            self.written_last_day = self.written_last_day.saturating_add(log.written.day);
        }
    }

    pub fn name(&self) -> String {
        self.key.name()
    }

    fn cmp_by_name(&self, other: &Self) -> std::cmp::Ordering {
        natural_cmp(&self.name(), &other.name()).then_with(|| self.key.cmp(&other.key))
    }
}

/// The files of a partition dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionFileList {
    pub log_dir: PathBuf,
    pub dir_name: String,
    /// The files, or why they could not be listed.
    pub files: Result<Arc<[FileUsage]>, String>,
}

/// Returns the topic of a partition dir, or the name of the dir if it has none.
pub(crate) fn topic_of(log: &LogUsage) -> String {
    log.topic().unwrap_or_else(|| log.name.clone())
}

/// Returns the rows that the drill-down `path` leads to, in any order. `files` is the listing of an open partition.
pub(super) fn items_at_path(row: &VolumeRow, path: &[UsageKey], files: Option<&PartitionFileList>) -> Vec<UsageItem> {
    let usage = &row.facts.usage;
    // A partition dir on another file system uses no space on this one.
    let logs_with = |kind: UsageKind| {
        let logs = usage.logs.iter().filter(|log| !log.elsewhere);
        logs.filter(move |log| log.usage.of(kind) != Usage::default())
    };
    match path {
        [] => {
            let of_kind = |(kind, total)| {
                let mut entry = UsageItem::new(UsageKey::Kind(kind));
                logs_with(kind).for_each(|log| entry.add_log(&row.facts, log, kind));
                UsageItem { usage: total, ..entry }
            };
            row.kinds.kinds().map(of_kind).collect()
        }
        &[UsageKey::Kind(kind @ UsageKind::Foreign)] => {
            let entries = usage.foreign.iter().map(|foreign| {
                let note = "Kafka does not start with this directory in a log dir. Move it out.";
                let note = foreign.stops_startup.then(|| note.to_owned());
                UsageItem { usage: foreign.usage, note, ..UsageItem::new(UsageKey::ForeignEntry(foreign.name.clone())) }
            });
            let logs = logs_with(kind).map(|log| UsageItem::of_log(&row.facts, log, kind));
            entries.chain(logs).collect()
        }
        &[UsageKey::Kind(kind)] => {
            let mut topics: BTreeMap<String, UsageItem> = BTreeMap::new();
            for log in logs_with(kind) {
                topics
                    .entry(topic_of(log))
                    .or_insert_with_key(|topic| UsageItem::new(UsageKey::Topic(topic.clone())))
                    .add_log(&row.facts, log, kind);
            }
            topics.into_values().collect()
        }
        [UsageKey::Kind(kind), UsageKey::Topic(topic)] => logs_with(*kind)
            .filter(|log| topic_of(log) == *topic)
            .map(|log| UsageItem::of_log(&row.facts, log, *kind))
            .collect(),
        [UsageKey::Kind(kind), .., UsageKey::PartitionDir(name)] => {
            let is_open = |listing: &&PartitionFileList| listing.log_dir == row.facts.dir && listing.dir_name == *name;
            match files.filter(is_open).map(|listing| &listing.files) {
                Some(Ok(files)) => sum_by_segment(files, *kind),
                _ => Vec::new(),
            }
        }
        _ => Vec::new(),
    }
}

/// Sums the files of one kind. A file that belongs to no segment gets its own entry.
fn sum_by_segment(files: &[FileUsage], kind: UsageKind) -> Vec<UsageItem> {
    let mut entries: BTreeMap<UsageKey, UsageItem> = BTreeMap::new();
    for file in files.iter().filter(|file| file.kind == kind) {
        let key = file.base_offset.map_or_else(|| UsageKey::File(file.name.clone()), UsageKey::Segment);
        let item = entries.entry(key).or_insert_with_key(|key| UsageItem::new(key.clone()));
        item.usage.add(file.usage);
        item.written_at = item.written_at.max(Some(file.written_at));
        if file.is_log {
            item.segments += 1;
            item.log_bytes = item.log_bytes.saturating_add(file.usage.len);
        }
    }
    entries.into_values().collect()
}

/// A column that the Volumes pane can be sorted by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VolumeColumn {
    /// The name. Log dirs are in the order of the configuration.
    Name,
    State,
    Size,
    FreeBytes,
    UsedPercent,
    /// The allocated bytes of Kafka's files.
    Kafka,
    OtherFiles,
    /// Kafka's bytes compared with the mean of all log dirs.
    Imbalance,
    TimeUntilFull,
    /// The allocated bytes, with indexes.
    Allocated,
    /// The length of the `.log` files.
    LogBytes,
    Files,
    LastWrite,
}

impl SortKey for VolumeColumn {
    fn title(self) -> &'static str {
        match self {
            Self::Name => "NAME",
            Self::State => "STATE",
            Self::Size => "SIZE",
            Self::FreeBytes => "FREE",
            Self::UsedPercent => "USED",
            Self::Kafka => "KAFKA",
            Self::OtherFiles => "FOREIGN",
            Self::Imbalance => "IMBALANCE",
            Self::TimeUntilFull => "FULL IN",
            Self::Allocated => "BYTES",
            Self::LogBytes => "LENGTH",
            Self::Files => "FILES",
            Self::LastWrite => "WRITTEN",
        }
    }

    fn descends(self) -> bool {
        !matches!(self, Self::Name | Self::FreeBytes | Self::TimeUntilFull)
    }
}

impl VolumeColumn {
    pub(crate) const LOG_DIR_COLUMNS: [Self; 9] = [
        Self::Name,
        Self::State,
        Self::Size,
        Self::FreeBytes,
        Self::UsedPercent,
        Self::Kafka,
        Self::OtherFiles,
        Self::Imbalance,
        Self::TimeUntilFull,
    ];
    pub(crate) const ITEM_COLUMNS: [Self; 5] =
        [Self::Name, Self::Allocated, Self::LogBytes, Self::Files, Self::LastWrite];
}

/// The order of the log dirs, and that of the contents of a log dir.
#[derive(Debug, Clone, Copy)]
pub(crate) struct VolumeSorts {
    pub(crate) log_dirs: Sort<VolumeColumn>,
    pub(crate) items: Sort<VolumeColumn>,
}

impl Default for VolumeSorts {
    fn default() -> Self {
        Self { log_dirs: Sort::by(VolumeColumn::Name), items: Sort::by(VolumeColumn::Allocated) }
    }
}

impl Sort<VolumeColumn> {
    /// Sorts log dirs, each with its index in the configuration. Unknown values come last.
    pub(super) fn sort_dirs(self, rows: &mut [(usize, &VolumeRow)], loads: &VolumeProjections) {
        let size = |row: &VolumeRow| row.facts.space.map(|space| space.total);
        let free = |row: &VolumeRow| row.facts.space.map_or(u64::MAX, |space| space.free);
        let used = |row: &VolumeRow| row.facts.space.map(|space| space.used_percent());
        let full_in = |row: &VolumeRow| {
            let seconds = loads.pressure_of(row).filter(|pressure| pressure.is_served).and_then(Pressure::full_in);
            (!row.is_exhausted(), seconds.unwrap_or(u64::MAX))
        };
        rows.order_by(|(index_a, a), (index_b, b)| {
            let order = match self.column {
                VolumeColumn::State => b.state.cmp(&a.state),
                VolumeColumn::Size => size(b).cmp(&size(a)),
                VolumeColumn::FreeBytes => free(a).cmp(&free(b)),
                VolumeColumn::UsedPercent => used(b).cmp(&used(a)),
                VolumeColumn::Kafka => b.kafka().cmp(&a.kafka()),
                VolumeColumn::OtherFiles => b.foreign.cmp(&a.foreign),
                VolumeColumn::Imbalance => b.imbalance.cmp(&a.imbalance),
                VolumeColumn::TimeUntilFull => full_in(a).cmp(&full_in(b)),
                _ => index_a.cmp(index_b),
            };
            self.direction.apply(order).then(index_a.cmp(index_b))
        });
    }

    pub(super) fn sort_items(self, entries: &mut [UsageItem]) {
        entries.order_by(|a, b| {
            let order = match self.column {
                VolumeColumn::Name => a.cmp_by_name(b),
                VolumeColumn::LogBytes => b.log_bytes.cmp(&a.log_bytes),
                VolumeColumn::Files => b.usage.files.cmp(&a.usage.files),
                VolumeColumn::LastWrite => b.written_at.cmp(&a.written_at),
                _ => b.usage.allocated.cmp(&a.usage.allocated),
            };
            self.direction.apply(order).then_with(|| a.cmp_by_name(b))
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_summed_by_segment() {
        let file = |name: &str, base_offset, is_log, allocated| FileUsage {
            name: name.to_owned(),
            kind: UsageKind::Topics,
            base_offset,
            is_log,
            usage: Usage { files: 1, len: allocated, allocated },
            written_at: Timestamp(5),
        };
        let files = [
            file("00000000000000000007.log", Some(7), true, 10),
            file("00000000000000000007.index", Some(7), false, 3),
            file("partition.metadata", None, false, 1),
        ];
        let items = sum_by_segment(&files, UsageKind::Topics);
        assert_eq!(items[0].log_bytes, 10);
        let sums: Vec<(String, u64, u64)> =
            items.iter().map(|item| (item.name(), item.usage.allocated, item.usage.files)).collect();
        assert_eq!(sums, [("00000000000000000007".to_owned(), 13, 2), ("partition.metadata".to_owned(), 1, 1)]);
        assert!(sum_by_segment(&files, UsageKind::DeletedFiles).is_empty());
    }
}
