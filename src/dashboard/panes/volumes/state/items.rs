//! The contents of a log dir by kind, topic, partition and segment, and the order of the log dirs and of their
//! contents.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use super::load::Loads;
use crate::dashboard::kit::{Sort, SortKey, natural};
use crate::log::{Usage, UsageKind};
use crate::plan::cleanup::is_outside_dir;
use crate::plan::volumes::{FileUsage, LogUsage, Pressure, VolumeFacts, VolumeRow};
use crate::terms::{Order, Timestamp};

/// One step on the path from a log dir to a segment.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum UsageKey {
    Kind(UsageKind),
    Topic(String),
    /// A partition dir.
    Log(String),
    /// A file or directory that is not Kafka's. One outside the log dir has an absolute path.
    Entry(String),
    /// A segment, by its base offset.
    Segment(i64),
    /// A file in a partition dir that belongs to no segment.
    File(String),
}

impl UsageKey {
    pub(crate) fn name(&self) -> String {
        match self {
            Self::Kind(kind) => kind_name(*kind).to_owned(),
            Self::Entry(path) => path.split_inclusive('/').next_back().unwrap_or_default().to_owned(),
            Self::Topic(name) | Self::Log(name) | Self::File(name) => name.clone(),
            Self::Segment(base) => format!("{base:020}"),
        }
    }

    /// Returns whether there is a level below it.
    pub(crate) fn can_open(&self) -> bool {
        match self {
            Self::Kind(kind) => *kind != UsageKind::Own,
            Self::Topic(_) | Self::Log(_) => true,
            Self::Entry(path) => is_outside_dir(path.as_ref()),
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
    pub logs: u64,
    /// The number of `.log` files in those dirs.
    pub segments: u64,
    /// The length of its `.log` files, which the other panes show as SIZE.
    pub(crate) log_bytes: u64,
    /// The bytes that the file system has reserved after the ends of those files.
    pub(crate) preallocated: u64,
    /// The bytes written in the last 24 hours.
    pub(crate) written: u64,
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
            logs: 0,
            segments: 0,
            log_bytes: 0,
            preallocated: 0,
            written: 0,
            written_at: None,
            note: None,
        }
    }

    fn of_log(facts: &VolumeFacts, log: &LogUsage, kind: UsageKind) -> Self {
        let note = log.error.as_ref().map(ToString::to_string);
        let mut item = Self { note, ..Self::new(UsageKey::Log(log.name.clone())) };
        item.add_log(facts, log, kind);
        item
    }

    /// Adds the files of one kind in a partition dir.
    fn add_log(&mut self, facts: &VolumeFacts, log: &LogUsage, kind: UsageKind) {
        self.usage.add(log.usage.of(kind));
        self.logs += 1;
        self.written_at = self.written_at.max(log.written_at);
        // Stale files in a partition dir are not its segments.
        if log.kind == kind {
            self.segments += log.segments;
            self.log_bytes = self.log_bytes.saturating_add(log.data.len);
            self.preallocated = self.preallocated.saturating_add(facts.preallocated_in(log));
            self.written = self.written.saturating_add(log.written.day);
        }
    }

    pub fn name(&self) -> String {
        self.key.name()
    }

    fn order(&self, other: &Self) -> std::cmp::Ordering {
        natural(&self.name(), &other.name()).then_with(|| self.key.cmp(&other.key))
    }
}

/// The files of a partition dir.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FilesOfLog {
    pub dir: PathBuf,
    pub name: String,
    /// The files, or why they could not be listed.
    pub files: Result<Arc<[FileUsage]>, String>,
}

/// Returns the topic of a partition dir, or the name of the dir if it has none.
pub(crate) fn topic_of(log: &LogUsage) -> String {
    log.topic().unwrap_or_else(|| log.name.clone())
}

/// Returns the contents at the end of `path` in a log dir, in any order.
pub(super) fn entries_of(row: &VolumeRow, path: &[UsageKey], files: Option<&FilesOfLog>) -> Vec<UsageItem> {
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
                UsageItem { usage: foreign.usage, note, ..UsageItem::new(UsageKey::Entry(foreign.name.clone())) }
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
        [UsageKey::Kind(kind), .., UsageKey::Log(name)] => {
            let is_open = |of: &&FilesOfLog| of.dir == row.facts.dir && of.name == *name;
            match files.filter(is_open).map(|of| &of.files) {
                Some(Ok(files)) => of_files(files, *kind),
                _ => Vec::new(),
            }
        }
        _ => Vec::new(),
    }
}

/// Sums files by segment. A file that belongs to no segment gets its own entry.
fn of_files(files: &[FileUsage], kind: UsageKind) -> Vec<UsageItem> {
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
    /// The free bytes of the volume.
    Free,
    /// The used share of the volume.
    Used,
    /// The allocated bytes of Kafka's files.
    Kafka,
    /// The bytes of other files.
    Foreign,
    /// Kafka's bytes compared with the mean of all log dirs.
    Imbalance,
    /// The time until the volume is full.
    FullIn,
    /// The allocated bytes, with indexes.
    Bytes,
    /// The length of the `.log` files.
    Length,
    Files,
    /// The time of the last write.
    Written,
}

impl SortKey for VolumeColumn {
    fn title(self) -> &'static str {
        match self {
            Self::Name => "NAME",
            Self::State => "STATE",
            Self::Size => "SIZE",
            Self::Free => "FREE",
            Self::Used => "USED",
            Self::Kafka => "KAFKA",
            Self::Foreign => "FOREIGN",
            Self::Imbalance => "IMBALANCE",
            Self::FullIn => "FULL IN",
            Self::Bytes => "BYTES",
            Self::Length => "LENGTH",
            Self::Files => "FILES",
            Self::Written => "WRITTEN",
        }
    }

    fn descends(self) -> bool {
        !matches!(self, Self::Name | Self::Free | Self::FullIn)
    }
}

impl VolumeColumn {
    /// The columns of the table of log dirs.
    pub(crate) const OF_DIRS: [Self; 9] = [
        Self::Name,
        Self::State,
        Self::Size,
        Self::Free,
        Self::Used,
        Self::Kafka,
        Self::Foreign,
        Self::Imbalance,
        Self::FullIn,
    ];
    /// The columns of the contents of a log dir.
    pub(crate) const OF_ITEMS: [Self; 5] = [Self::Name, Self::Bytes, Self::Length, Self::Files, Self::Written];
}

/// The order of the log dirs, and that of the contents of a log dir.
#[derive(Debug, Clone, Copy)]
pub(crate) struct VolumeSorts {
    pub(crate) of_dirs: Sort<VolumeColumn>,
    pub(crate) of_items: Sort<VolumeColumn>,
}

impl Default for VolumeSorts {
    fn default() -> Self {
        Self { of_dirs: Sort::by(VolumeColumn::Name), of_items: Sort::by(VolumeColumn::Bytes) }
    }
}

impl Sort<VolumeColumn> {
    /// Sorts log dirs, each with its index in the configuration. Unknown values come last.
    pub(super) fn sort_dirs(self, rows: &mut [(usize, &VolumeRow)], loads: &Loads) {
        let size = |row: &VolumeRow| row.facts.space.map(|space| space.total);
        let free = |row: &VolumeRow| row.facts.space.map_or(u64::MAX, |space| space.free);
        let used = |row: &VolumeRow| row.facts.space.map(|space| space.used_percent());
        let full_in = |row: &VolumeRow| {
            let seconds = loads.of(row).filter(|pressure| pressure.is_served).and_then(Pressure::full_in);
            (!row.is_exhausted(), seconds.unwrap_or(u64::MAX))
        };
        rows.order_by(|(first, a), (second, b)| {
            let order = match self.column {
                VolumeColumn::State => b.state.cmp(&a.state),
                VolumeColumn::Size => size(b).cmp(&size(a)),
                VolumeColumn::Free => free(a).cmp(&free(b)),
                VolumeColumn::Used => used(b).cmp(&used(a)),
                VolumeColumn::Kafka => b.kafka().cmp(&a.kafka()),
                VolumeColumn::Foreign => b.foreign.cmp(&a.foreign),
                VolumeColumn::Imbalance => b.imbalance.cmp(&a.imbalance),
                VolumeColumn::FullIn => full_in(a).cmp(&full_in(b)),
                _ => first.cmp(second),
            };
            self.direction.apply(order).then(first.cmp(second))
        });
    }

    pub(super) fn sort_entries(self, entries: &mut [UsageItem]) {
        entries.order_by(|a, b| {
            let order = match self.column {
                VolumeColumn::Name => a.order(b),
                VolumeColumn::Length => b.log_bytes.cmp(&a.log_bytes),
                VolumeColumn::Files => b.usage.files.cmp(&a.usage.files),
                VolumeColumn::Written => b.written_at.cmp(&a.written_at),
                _ => b.usage.allocated.cmp(&a.usage.allocated),
            };
            self.direction.apply(order).then_with(|| a.order(b))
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
        let items = of_files(&files, UsageKind::Topics);
        assert_eq!(items[0].log_bytes, 10);
        let sums: Vec<(String, u64, u64)> =
            items.iter().map(|item| (item.name(), item.usage.allocated, item.usage.files)).collect();
        assert_eq!(sums, [("00000000000000000007".to_owned(), 13, 2), ("partition.metadata".to_owned(), 1, 1)]);
        assert!(of_files(&files, UsageKind::DeletedFiles).is_empty());
    }
}
