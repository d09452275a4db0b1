//! Finds the segments to export: those of a partition dir, or the backups in its folder of the quarantine, where
//! krescue keeps what a plan has removed. Each such file is a *piece*.
//!
//! A listed file stays readable after a running broker has renamed it. The indexes let a reader enter a partition at an
//! offset or a time, without reading what comes before.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::reader::{ExportPart, ExportReader};
use crate::disk::{
    DiskAction, DiskEntryKind, DiskError, DiskView, FileStat, LogDirListing, ReadAt, ReadRateLimiter, Storage,
};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::read::dir_facts::{find_stale_watermarks, read_whole};
use crate::engine::read::evidence::orphan_index_bases;
use crate::format::file_name::{
    CLEANER_CHECKPOINT, DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, PartitionFile,
    RECOVERY_POINT_CHECKPOINT, leading_offset, segment_file_name,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::offset_index::OffsetEntry;
use crate::format::time_index;
use crate::format::txn_index::{self, AbortedTxn};
use crate::log::{SegmentContext, SegmentSource, UsageKind, valid_header_at};
use crate::terms::{Offset, Timestamp, TopicPartition, limits};

/// A seek lands at least this many bytes before its offset, so that the records before it can be shown too.
const SEEK_LEAD_BYTES: i32 = 256 << 10;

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
pub(super) struct ExportPiece {
    pub(super) base_offset: Offset,
    pub(super) kind: PieceKind,
    pub(super) path: PathBuf,
    pub(super) len: u64,
    /// Why its inode cannot be read. Its length is then 0.
    pub(super) failure: Option<String>,
}

impl ExportPiece {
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
    stale_watermarks: BTreeSet<TopicPartition>,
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
        let stale_watermarks = LogDirListing::read(storage, log_dir)
            .map_or_default(|listing| find_stale_watermarks(storage, &listing, &recovery_point, &BTreeMap::new()));
        Self { log_start, high_watermark, recovery_point, cleaner, stale_watermarks }
    }
}

/// The files of one partition, with their lengths at the time of the listing.
#[derive(Debug)]
pub(crate) struct ExportSource {
    pub(crate) partition: TopicPartition,
    pub(crate) dir: PathBuf,
    /// Whether intact batches are exported although they may be another log's, or may have other offsets.
    pub(crate) keeps_ambiguous: bool,
    pub(super) pieces: Vec<ExportPiece>,
    pub(crate) log_start: Option<Offset>,
    pub(super) high_watermark: Option<Offset>,
    pub(super) recovery_point: Option<Offset>,
    /// The cleaner's checkpoint; `None` if nothing shows that the log is compacted.
    pub(super) dirty_from: Option<Offset>,
    /// The base offsets of lost segments, of which only an index is left.
    pub(super) leftovers: Arc<[Offset]>,
    /// The inode and the length of each file that is named after an offset.
    pub(super) files: BTreeMap<PathBuf, (u64, u64)>,
}

/// The name of a directory entry, and its metadata or why that cannot be read.
type ListedFile = (String, Result<FileStat, DiskError>);

impl ExportSource {
    /// Lists the entries whose names are UTF-8. One unreadable inode does not hide the others.
    pub(crate) fn entries(storage: &dyn Storage, dir: &Path) -> Result<Vec<ListedFile>, DiskError> {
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

    /// Lists the pieces in `dir` in the order in which they are read, and takes the partition's checkpoint entries.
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
            let Some((name, log_kind)) = parse_name(file) else { continue };
            let (base_offset, kind) = match name {
                PartitionFile::Segment { offset, kind: FileKind::Log } => (offset, log_kind),
                PartitionFile::Swap { offset, kind: Some(FileKind::Log) } => (offset, PieceKind::Swap),
                PartitionFile::Cleaned { offset, .. } => {
                    first_cleaned = first_cleaned.min(offset);
                    continue;
                }
                _ => continue,
            };
            if !stat.as_ref().is_ok_and(|stat| stat.kind == DiskEntryKind::Dir) {
                let failure = stat.as_ref().err().map(|error| error.source.to_string());
                pieces.push(ExportPiece { base_offset, kind, path: dir.join(file), len: len(stat), failure });
            }
        }
        // As in Kafka, a `.cleaned` file marks each `.swap` from its offset on as unfinished.
        pieces.retain(|piece| piece.kind != PieceKind::Swap || piece.base_offset < first_cleaned);
        pieces.sort();
        // Kafka's internal topics count as compacted even without an entry in the cleaner's checkpoint.
        let is_internal = UsageKind::of_dir(&DirName::Normal(partition.clone())) != UsageKind::Topics;
        let files = listed.iter().filter_map(|(file, stat)| {
            let stat = leading_offset(file).and(stat.as_ref().ok())?;
            Some((dir.join(file), (stat.inode, stat.len)))
        });
        let is_superseded = checkpoints.stale_watermarks.contains(&partition);
        Ok(Self {
            files: files.collect(),
            dir: dir.to_owned(),
            pieces,
            keeps_ambiguous: false,
            log_start: checkpoints.log_start.get(&partition),
            high_watermark: if is_superseded { None } else { checkpoints.high_watermark.get(&partition) },
            recovery_point: checkpoints.recovery_point.get(&partition),
            dirty_from: checkpoints.cleaner.get(&partition).or(is_internal.then_some(Offset::ZERO)),
            leftovers: orphan_index_bases(listed.iter().map(|(file, stat)| (file.as_str(), len(stat)))),
            partition,
        })
    }

    /// Lists the dir again. Returns `None` if that fails, or finds the same files.
    pub(super) fn list_again(&self, storage: &dyn Storage) -> Option<Self> {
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

    /// Returns the index of the segment that holds `offset`, or of the nearest one.
    pub(crate) fn segment_of(&self, offset: Offset) -> usize {
        let after = self.pieces.partition_point(|piece| piece.base_offset <= offset);
        after.saturating_sub(1)
    }

    /// Passes each part to `visit` with the base offset of its segment, until `visit` breaks. It enters the segment
    /// with the index `first` shortly before `offset`. [`ExportPart::Gap`] shows that it skipped bytes.
    pub(crate) fn browse(
        &self,
        storage: &dyn Storage,
        limiter: &ReadRateLimiter,
        first: usize,
        offset: Offset,
        visit: &mut dyn FnMut(Offset, ExportPart<'_>) -> ControlFlow<()>,
    ) {
        let mut reader = ExportReader::new(storage, limiter, self, first);
        reader.seek = Some(offset);
        loop {
            let piece = self.pieces.get(reader.next_piece).or(self.pieces.last());
            let segment = piece.map_or(Offset::ZERO, |piece| piece.base_offset);
            let flow = reader.read_next(&mut |part| Ok(visit(segment, part)));
            if !flow.is_ok_and(|flow| flow.is_continue()) {
                return;
            }
        }
    }

    fn read_index_file(&self, storage: &dyn Storage, piece: &ExportPiece, kind: FileKind) -> Vec<u8> {
        let path = self.dir.join(segment_file_name(piece.base_offset, kind));
        read_whole(storage, &path, limits::INDEX.bytes()).unwrap_or_default()
    }

    /// Returns an offset before which the time indexes show no record of `time` or later.
    pub(crate) fn offset_before(&self, storage: &dyn Storage, time: Timestamp) -> Offset {
        let mut offset = Offset::ZERO;
        for (index, piece) in self.pieces.iter().enumerate() {
            let bytes = self.read_index_file(storage, piece, FileKind::TimeIndex);
            let entries = time_index::decode(&bytes).take_while(|entry| entry.timestamp.0 > 0);
            let earlier = entries.clone().take_while(|entry| entry.timestamp < time).last();
            offset = piece.base_offset.plus(earlier.map_or(0, |entry| entry.relative_offset.into()));
            // After a crash, an index that was not flushed can lack its segment's largest timestamp.
            let next = self.next_base(index);
            let is_flushed = next.is_some() && next <= self.recovery_point;
            let is_wholly_earlier = is_flushed && earlier.is_some() && earlier == entries.last();
            if !is_wholly_earlier {
                break;
            }
        }
        offset
    }

    /// Returns the aborted transactions that overlap `offsets`, as far as the `.txnindex` files list them.
    pub(crate) fn aborted_transactions(&self, storage: &dyn Storage, offsets: Range<Offset>) -> Vec<AbortedTxn> {
        let mut found = Vec::new();
        for piece in self.pieces.iter().skip(self.segment_of(offsets.start)) {
            for entry in txn_index::decode(&self.read_index_file(storage, piece, FileKind::TxnIndex)) {
                if entry.last_offset >= offsets.start && entry.first_offset < offsets.end {
                    found.push(entry);
                }
                // Every transaction that began in `offsets` had ended by then, so no later entry overlaps them.
                if entry.last_stable_offset >= offsets.end {
                    return found;
                }
            }
        }
        found
    }
}

/// Returns what a file is or is a backup of, and its kind in case that is a segment; `None` for a malformed name.
///
/// A backup is named `FILE~INODE-MTIME`, with the suffix `~FROM-TO` if it has only the bytes from `FROM` to `TO`.
fn parse_name(file: &str) -> Option<(PartitionFile, PieceKind)> {
    let Some((original, suffix)) = file.split_once('~') else {
        return Some((PartitionFile::parse(file), PieceKind::Segment));
    };
    let is_numeric = !suffix.is_empty() && suffix.bytes().all(|byte| byte.is_ascii_digit() || b"-~".contains(&byte));
    let from = suffix.split('~').nth(1).and_then(|range| range.split_once('-')?.0.parse().ok());
    is_numeric.then(|| (PartitionFile::parse(original), PieceKind::Backup(from.unwrap_or(0))))
}

/// A view of the disk that reads the files of a listing, also after a running broker has renamed them.
pub(super) struct ListedView<'a> {
    storage: &'a dyn Storage,
    /// The inode and the length of each file.
    files: &'a BTreeMap<PathBuf, (u64, u64)>,
    is_outdated: AtomicBool,
}

impl<'a> ListedView<'a> {
    pub(super) fn new(storage: &'a dyn Storage, files: &'a BTreeMap<PathBuf, (u64, u64)>) -> Self {
        Self { storage, files, is_outdated: AtomicBool::new(false) }
    }

    /// Checks whether a file could not be opened because the broker has deleted or replaced it.
    pub(super) fn is_outdated(&self) -> bool {
        self.is_outdated.load(Ordering::Relaxed)
    }
}

impl DiskView for ListedView<'_> {
    fn base(&self) -> &dyn Storage {
        self.storage
    }

    fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        let opened = self.storage.open(path);
        let Some(&(inode, len)) = self.files.get(path) else {
            return opened;
        };
        let now = self.storage.stat(path).ok();
        if now.is_some_and(|stat| stat.inode == inode) {
            return opened;
        }
        // Kafka adds `.deleted` to a name, and removes `.swap` from one.
        for renamed in [with_suffix(path, ".deleted"), path.with_extension("")] {
            if self.storage.stat(&renamed).is_ok_and(|stat| stat.inode == inode) {
                return self.storage.open(&renamed);
            }
        }
        // Some file systems have no stable inode numbers, so only another length proves a replacement.
        let is_replaced = now.is_some_and(|stat| stat.len != len);
        if is_replaced || opened.as_ref().is_err_and(DiskError::is_not_found) {
            self.is_outdated.store(true, Ordering::Relaxed);
        }
        if is_replaced {
            let cause = io::Error::other("the broker replaced this file during the export");
            return Err(DiskError::new(DiskAction::Read, path, cause));
        }
        opened
    }
}

/// Returns the position and the base offset of an intact batch shortly before `offset`, if the index names one.
pub(super) fn indexed_batch_before(
    segment: &SegmentContext,
    file: &mut impl SegmentSource,
    offset: Offset,
) -> Option<(u64, Offset)> {
    let offset_of = |entry: &OffsetEntry| segment.base_offset.plus(entry.relative_offset.into());
    let count = segment.index.partition_point(|entry| offset_of(entry) < offset);
    let entries = segment.index.get(..count)?;
    let limit = entries.last()?.position.saturating_sub(SEEK_LEAD_BYTES);
    let mut earlier = entries.iter().rev().skip_while(|entry| entry.position > limit);
    earlier.find_map(|entry| {
        let position = u64::try_from(entry.position).ok()?;
        let header = valid_header_at(file, position, segment.len)?;
        // No checksum covers the base offset, so the index must agree with it.
        let is_confirmed = (segment.base_offset..=offset_of(entry)).contains(&header.base_offset);
        is_confirmed.then_some((position, header.base_offset))
    })
}
