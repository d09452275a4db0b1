//! Lists the segments to export: those of a partition dir, or the backups in its folder of the quarantine.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::{DiskAction, DiskError, EntryKind, FileStat, LogDirListing, Storage};
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::evidence::leftovers;
use crate::engine::read::recreated::superseded_watermarks;
use crate::format::file_name::{
    CLEANER_CHECKPOINT, DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, PartitionFile,
    RECOVERY_POINT_CHECKPOINT, leading_offset,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::log::UsageKind;
use crate::terms::{Offset, TopicPartition, limits};

/// The kinds of files that hold batches. At the same base offset, they are read in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PieceKind {
    /// A finished `.log.swap`. The segments that it replaces may already be deleted.
    Swap,
    Segment,
    /// A backup in the quarantine of the bytes from this position of a segment.
    Backup(u64),
}

/// A segment, or a part of one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Piece {
    pub(super) base_offset: Offset,
    pub(super) kind: PieceKind,
    pub(super) path: PathBuf,
    pub(super) len: u64,
    /// Why its inode cannot be read. Its length is then 0.
    pub(super) failure: Option<String>,
}

impl Piece {
    /// Returns whether the file starts at the segment's base offset.
    pub(super) fn has_start(&self) -> bool {
        !matches!(self.kind, PieceKind::Backup(1..))
    }
}

/// The offset checkpoints of one log dir.
#[derive(Debug, Default)]
pub(crate) struct ExportCheckpoints {
    log_start: OffsetCheckpoint,
    high_watermark: OffsetCheckpoint,
    recovery_point: OffsetCheckpoint,
    cleaner: OffsetCheckpoint,
    /// The partitions whose high watermark belongs to a deleted directory.
    superseded: BTreeSet<TopicPartition>,
}

impl ExportCheckpoints {
    /// Reads the checkpoints. A file that exists but cannot be used has no entries, and adds a sentence to `warnings`.
    pub(crate) fn read(storage: &dyn Storage, log_dir: &Path, warnings: &mut Vec<String>) -> Self {
        let read = |name: &str| {
            let path = log_dir.join(name);
            let parsed = match read_whole(storage, &path, limits::OFFSET_CHECKPOINT.bytes()) {
                Ok(bytes) => OffsetCheckpoint::parse(&bytes).map_err(|error| error.to_string()),
                Err(error) if error.is_not_found() => Ok(OffsetCheckpoint::default()),
                Err(error) => Err(error.source.to_string()),
            };
            parsed.unwrap_or_else(|cause| {
                warnings.push(format!("{} is ignored: {cause}.", path.display()));
                OffsetCheckpoint::default()
            })
        };
        let [log_start, high_watermark, recovery_point, cleaner] =
            [LOG_START_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, RECOVERY_POINT_CHECKPOINT, CLEANER_CHECKPOINT].map(read);
        let superseded = LogDirListing::read(storage, log_dir)
            .map_or_default(|listing| superseded_watermarks(storage, &listing, &recovery_point, &BTreeMap::new()));
        Self { log_start, high_watermark, recovery_point, cleaner, superseded }
    }
}

/// The files of one partition, with their lengths at the time of the listing.
#[derive(Debug)]
pub(crate) struct ExportSource {
    pub(crate) partition: TopicPartition,
    pub(crate) dir: PathBuf,
    /// Whether intact batches are exported although they may be another log's, or may have other offsets.
    pub(crate) keeps_ambiguous: bool,
    pub(super) pieces: Vec<Piece>,
    pub(super) log_start: Option<Offset>,
    pub(super) high_watermark: Option<Offset>,
    pub(super) recovery_point: Option<Offset>,
    /// The cleaner's checkpoint; `None` if nothing shows that the log is compacted.
    pub(super) dirty_from: Option<Offset>,
    pub(super) leftovers: Arc<[Offset]>,
    /// The inode and the length of each file that is named after an offset.
    pub(super) files: BTreeMap<PathBuf, (u64, u64)>,
}

/// The name of a directory entry, and its metadata or why that cannot be read.
type Entry = (String, Result<FileStat, DiskError>);

impl ExportSource {
    /// Lists the entries whose names are UTF-8. One unreadable inode does not hide the others.
    pub(crate) fn entries(storage: &dyn Storage, dir: &Path) -> Result<Vec<Entry>, DiskError> {
        match storage.list(dir) {
            Ok(listed) => {
                let named = listed.into_iter().filter(|file| file.is_utf8);
                Ok(named.map(|file| (file.name, Ok(file.stat))).collect())
            }
            Err(error) if error.action == DiskAction::Stat => {
                let found: Vec<_> = dir.read_dir().and_then(Iterator::collect).map_err(|_| error)?;
                let entry =
                    |file: &std::fs::DirEntry| Some((file.file_name().into_string().ok()?, storage.stat(&file.path())));
                Ok(found.iter().filter_map(entry).collect())
            }
            Err(error) => Err(error),
        }
    }

    pub(crate) fn list(
        storage: &dyn Storage,
        dir: &Path,
        partition: TopicPartition,
        checkpoints: &ExportCheckpoints,
    ) -> Result<Self, DiskError> {
        let mut pieces = Vec::new();
        let mut first_cleaned = Offset(i64::MAX);
        let listed = Self::entries(storage, dir)?;
        let len = |stat: &Result<FileStat, _>| stat.as_ref().map_or(0, |stat| stat.len);
        for (file, stat) in &listed {
            // A backup is named `FILE~STATE`, or `FILE~STATE~FROM-TO` if it is a part of the file.
            let mut parts = file.split('~');
            let name = PartitionFile::parse(parts.next().unwrap_or_default());
            let state = parts.next();
            let from = parts.next().and_then(|range| range.split_once('-')?.0.parse().ok());
            let is_state = |text: &str| {
                !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || b"-~".contains(&byte))
            };
            if state.is_some() && !file.split_once('~').is_some_and(|(_, rest)| is_state(rest)) {
                continue;
            }
            let (base_offset, kind) = match name {
                PartitionFile::Segment { offset, kind: FileKind::Log } if state.is_some() => {
                    (offset, PieceKind::Backup(from.unwrap_or(0)))
                }
                PartitionFile::Segment { offset, kind: FileKind::Log } => (offset, PieceKind::Segment),
                PartitionFile::Swap { offset, kind: Some(FileKind::Log) } => (offset, PieceKind::Swap),
                PartitionFile::Cleaned { offset, .. } => {
                    first_cleaned = first_cleaned.min(offset);
                    continue;
                }
                _ => continue,
            };
            if !stat.as_ref().is_ok_and(|stat| stat.kind == EntryKind::Dir) {
                pieces.push(Piece {
                    base_offset,
                    kind,
                    path: dir.join(file),
                    len: len(stat),
                    failure: stat.as_ref().err().map(|error| error.source.to_string()),
                });
            }
        }
        // As in Kafka, a `.cleaned` file marks each `.swap` from its offset on as unfinished.
        pieces.retain(|piece| piece.kind != PieceKind::Swap || piece.base_offset < first_cleaned);
        pieces.sort();
        let is_internal = UsageKind::of_dir(&DirName::Normal(partition.clone())) != UsageKind::Topics;
        let files = listed.iter().filter_map(|(file, stat)| {
            let stat = leading_offset(file).and(stat.as_ref().ok())?;
            Some((dir.join(file), (stat.inode, stat.len)))
        });
        let is_superseded = checkpoints.superseded.contains(&partition);
        Ok(Self {
            files: files.collect(),
            dir: dir.to_owned(),
            pieces,
            keeps_ambiguous: false,
            log_start: checkpoints.log_start.get(&partition),
            high_watermark: if is_superseded { None } else { checkpoints.high_watermark.get(&partition) },
            recovery_point: checkpoints.recovery_point.get(&partition),
            dirty_from: checkpoints.cleaner.get(&partition).or(is_internal.then_some(Offset::ZERO)),
            leftovers: leftovers(listed.iter().map(|(file, stat)| (file.as_str(), len(stat)))),
            partition,
        })
    }

    /// Lists the dir again. Returns `None` if that fails, or finds the same files.
    pub(super) fn listed_again(&self, storage: &dyn Storage) -> Option<Self> {
        let listed = Self::list(storage, &self.dir, self.partition.clone(), &ExportCheckpoints::default()).ok()?;
        let Self { keeps_ambiguous, log_start, high_watermark, recovery_point, dirty_from, .. } = *self;
        let again = Self { keeps_ambiguous, log_start, high_watermark, recovery_point, dirty_from, ..listed };
        (again.files != self.files).then_some(again)
    }

    /// Notes that the topic is compacted. The cleaner's checkpoint shows that only after its first complete run.
    pub(crate) fn set_compacted(&mut self) {
        self.dirty_from.get_or_insert(Offset::ZERO);
    }

    pub(crate) fn has_segments(&self) -> bool {
        !self.pieces.is_empty()
    }

    /// Returns the base offset of the segment after a piece. It is unknown for a `.swap`, which spans several.
    pub(super) fn next_base(&self, index: usize) -> Option<Offset> {
        let piece = self.pieces.get(index).filter(|piece| piece.kind != PieceKind::Swap)?;
        let mut later = self.pieces.iter().skip(index + 1);
        let next = later.find(|other| other.base_offset > piece.base_offset && other.kind != PieceKind::Swap);
        next.map(|piece| piece.base_offset)
    }
}
