//! Reads and writes the real segment, index and epoch files of one replica in the cluster that `krescue demo`
//! simulates.
//!
//! A replica's `start` and `end` are its log start offset and its log end offset. A follower fetches by copying files.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use crate::disk::{RealStorage, files};
use crate::engine::read_epochs;
use crate::format::file_name::{
    FileKind, LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA, PartitionFile, segment_file_name,
};
use crate::format::leader_epoch_checkpoint::{self, EpochEntry};
use crate::format::offset_index::{self, OffsetEntry};
use crate::format::record::{NewRecord, Record, Records, plain_records};
use crate::format::record_batch::{Attributes, Batch, BatchHeader, MAGIC, UncheckedBatch, encode_batch};
use crate::format::time_index::{self, TimeEntry};
use crate::format::txn_index;
use crate::terms::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp, limits};

#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
pub(super) struct SimulatedReplica {
    pub(super) dir: PathBuf,
    pub(super) start: Offset,
    pub(super) end: Offset,
}

/// Returns the batches of a segment up to its first damage.
pub(super) fn batches(mut segment: &[u8]) -> impl Iterator<Item = Batch<'_>> {
    std::iter::from_fn(move || {
        let (batch, rest) = UncheckedBatch::split_first(segment).ok()?;
        segment = rest;
        batch.check_crc().ok()
    })
}

/// Visits the records of a batch, unless it is a transaction marker.
pub(super) fn for_each_record(batch: &Batch<'_>, visit: impl FnMut(Record<'_>)) {
    let header = batch.header();
    if !header.attributes.is_control()
        && let Ok(plain) = plain_records(header, batch.payload(), limits::METADATA_BATCH.len())
    {
        Records::new(header, &plain).flatten().for_each(visit);
    }
}

/// Appends to a file, and dates it by the demo's clock.
pub(super) fn append(path: &Path, bytes: &[u8], at: Timestamp) -> io::Result<()> {
    let mut file = files::open_append(path)?;
    file.write_all(bytes)?;
    set_mtime(&file, at)
}

pub(super) fn set_mtime(file: &File, at: Timestamp) -> io::Result<()> {
    file.set_modified(UNIX_EPOCH + Duration::from_millis(at.0.unsigned_abs()))
}

/// Overwrites `to` in place, so that a reader never finds a segment shorter than it was.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let mut file = files::open_read_write(to).or_else(|_| files::create_new(to, files::SHARED_MODE))?;
    let len = io::copy(&mut files::open(from)?, &mut file)?;
    file.set_len(len)?;
    file.set_modified(from.metadata()?.modified()?)
}

impl SimulatedReplica {
    /// Creates a replica of the same partition in `dir`, without a segment.
    pub(super) fn empty_copy(&self, dir: PathBuf) -> io::Result<Self> {
        files::create_dir_all(&dir, 0o777)?;
        copy(&self.dir.join(PARTITION_METADATA), &dir.join(PARTITION_METADATA))?;
        Ok(Self { dir, start: self.start, end: self.start })
    }

    pub(super) fn path(&self, base: Offset, kind: FileKind) -> PathBuf {
        self.dir.join(segment_file_name(base, kind))
    }

    fn files(&self) -> impl Iterator<Item = (Offset, FileKind)> + use<> {
        let entries = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        entries.filter_map(|entry| match PartitionFile::parse(entry.file_name().to_str()?) {
            PartitionFile::Segment { offset, kind } => Some((offset, kind)),
            _ => None,
        })
    }

    /// Returns the base offsets, oldest first.
    pub(super) fn segments(&self) -> Vec<Offset> {
        let mut bases: Vec<_> = self.files().filter(|(_, kind)| *kind == FileKind::Log).map(|(base, _)| base).collect();
        bases.sort_unstable();
        bases
    }

    pub(super) fn segment_of(&self, offset: Offset) -> Offset {
        self.segments().into_iter().rfind(|base| *base <= offset).unwrap_or(offset)
    }

    pub(super) fn read_segment(&self, base: Offset) -> Vec<u8> {
        fs::read(self.path(base, FileKind::Log)).unwrap_or_default()
    }

    fn segment_bytes(&self, base: Offset) -> u64 {
        self.path(base, FileKind::Log).metadata().map_or(0, |metadata| metadata.len())
    }

    pub(super) fn bytes(&self) -> u64 {
        self.segments().into_iter().map(|base| self.segment_bytes(base)).sum()
    }

    pub(super) fn find_in_batches<T>(
        &self,
        offset: Offset,
        mut find: impl FnMut(&Batch<'_>) -> Option<T>,
    ) -> Option<T> {
        let first = self.segment_of(offset);
        self.segments().into_iter().filter(|base| *base >= first).find_map(|base| {
            batches(&self.read_segment(base))
                .filter(|batch| batch.header().next_offset() > offset)
                .find_map(|batch| find(&batch))
        })
    }

    pub(super) fn epochs(&self) -> Vec<EpochEntry> {
        read_epochs(&RealStorage, &self.dir).to_vec()
    }

    /// Stores those of `epochs` that cover the offsets of this replica.
    pub(super) fn write_epochs(&self, mut epochs: Vec<EpochEntry>) -> io::Result<()> {
        epochs.retain(|entry| entry.start_offset <= self.end);
        epochs.drain(..epochs.iter().rposition(|entry| entry.start_offset <= self.start).unwrap_or(0));
        if let Some(first) = epochs.first_mut() {
            first.start_offset = first.start_offset.max(self.start);
        }
        if epochs == self.epochs() {
            return Ok(());
        }
        files::write(&self.dir.join(LEADER_EPOCH_CHECKPOINT), leader_epoch_checkpoint::encode(&epochs))
    }

    pub(super) fn begin_epoch(&self, epoch: LeaderEpoch) -> io::Result<()> {
        let mut epochs = self.epochs();
        if epochs.last().is_none_or(|last| last.epoch < epoch) {
            epochs.retain(|entry| entry.start_offset < self.end);
            epochs.push(EpochEntry { epoch, start_offset: self.end });
        }
        self.write_epochs(epochs)
    }

    /// Begins a segment at the log end, unless one begins there.
    pub(super) fn roll(&self, at: Timestamp) -> io::Result<()> {
        let paths = [FileKind::Index, FileKind::TimeIndex, FileKind::Log].map(|kind| self.path(self.end, kind));
        paths
            .iter()
            .filter(|path| !path.exists())
            .try_for_each(|path| set_mtime(&files::create(path, files::SHARED_MODE)?, at))
    }

    pub(super) fn roll_if_over(&self, bytes: u64, at: Timestamp) -> io::Result<()> {
        if self.segment_bytes(self.segment_of(self.end)) >= bytes { self.roll(at) } else { Ok(()) }
    }

    /// Appends one batch, without index entries.
    pub(super) fn append<'a>(
        &mut self,
        records: impl Iterator<Item = NewRecord<'a>>,
        epoch: LeaderEpoch,
        at: Timestamp,
    ) -> io::Result<()> {
        let mut payload = Vec::new();
        let mut count = 0;
        for record in records {
            NewRecord { offset_delta: count, ..record }.encode_into(&mut payload);
            count += 1;
        }
        let header = BatchHeader {
            base_offset: self.end,
            batch_length: 0,
            partition_leader_epoch: epoch,
            magic: MAGIC,
            crc: 0,
            attributes: Attributes::default(),
            last_offset_delta: count - 1,
            base_timestamp: at,
            max_timestamp: at,
            producer_id: ProducerId(-1),
            producer_epoch: ProducerEpoch(-1),
            base_sequence: -1,
            records_count: count,
        };
        self.begin_epoch(epoch)?;
        append(&self.path(self.segment_of(self.end), FileKind::Log), &encode_batch(&header, &payload), at)?;
        self.end = header.next_offset();
        Ok(())
    }

    /// Writes the indexes of the active segment, with an entry for each batch.
    pub(super) fn write_indexes(&self) -> io::Result<()> {
        let base = self.segment_of(self.end);
        let mut offsets = Vec::new();
        let mut times = Vec::<TimeEntry>::new();
        let mut position = 0;
        for batch in batches(&self.read_segment(base)) {
            let header = batch.header();
            let relative_offset = i32::try_from(header.last_offset().0 - base.0).map_err(io::Error::other)?;
            offsets.extend((position > 0).then_some(OffsetEntry { relative_offset, position }));
            if times.last().is_none_or(|last| last.timestamp < header.max_timestamp) {
                times.push(TimeEntry { timestamp: header.max_timestamp, relative_offset });
            }
            position += i32::try_from(header.size()).map_err(io::Error::other)?;
        }
        files::write(&self.path(base, FileKind::Index), offset_index::encode(&offsets))?;
        files::write(&self.path(base, FileKind::TimeIndex), time_index::encode(&times))
    }

    fn remove_segments(&self, is_removed: impl Fn(Offset) -> bool) -> io::Result<()> {
        let removed: Vec<_> = self.files().filter(|(base, _)| is_removed(*base)).collect();
        removed.into_iter().try_for_each(|(base, kind)| files::remove_file(&self.path(base, kind)))
    }

    /// Raises the log start offset, and deletes the segments before it.
    pub(super) fn delete_before(&mut self, offset: Offset, now: Timestamp) -> io::Result<()> {
        self.start = self.start.max(offset);
        self.end = self.end.max(offset);
        if self.start == self.end {
            self.roll(now)?;
        }
        let first = self.segment_of(self.start);
        self.remove_segments(|base| base < first)?;
        self.write_epochs(self.epochs())
    }

    fn copy_files(&self, source: &Self, base: Offset, kinds: &[FileKind]) -> io::Result<()> {
        let mut kinds = kinds.iter().filter(|kind| source.path(base, **kind).exists());
        kinds.try_for_each(|kind| copy(&source.path(base, *kind), &self.path(base, *kind)))
    }

    /// Copies the batches of `source` that are before `limit` and before its first damage.
    ///
    /// Whole closed segments keep their indexes. The last segment is truncated, and its indexes are rebuilt.
    pub(super) fn copy_valid(&mut self, source: &Self, limit: Offset) -> io::Result<()> {
        let mut bases = source.segments().into_iter().filter(|base| *base <= limit).peekable();
        while let Some(base) = bases.next() {
            let bytes = source.read_segment(base);
            let valid = batches(&bytes).map(|batch| *batch.header()).take_while(|header| header.next_offset() <= limit);
            let (end, len) = valid.fold((base, 0), |(_, len), header| (header.next_offset(), len + header.size()));
            self.end = end;
            if len == bytes.len() as u64 && bases.peek().is_some() {
                self.copy_files(source, base, &FileKind::ALL)?;
                continue;
            }
            self.copy_files(source, base, &[FileKind::Log, FileKind::Snapshot])?;
            let file = files::open_read_write(&self.path(base, FileKind::Log))?;
            let written = file.metadata()?.modified()?;
            file.set_len(len)?;
            file.set_modified(written)?;
            if let Ok(aborts) = fs::read(source.path(base, FileKind::TxnIndex)) {
                let aborts: Vec<_> = txn_index::decode(&aborts).filter(|abort| abort.last_offset < end).collect();
                files::write(&self.path(base, FileKind::TxnIndex), txn_index::encode(&aborts))?;
            }
            break;
        }
        self.write_epochs(source.epochs())?;
        self.write_indexes()
    }

    /// Deletes the newest segments until the rest agrees with `leader`. Both roll their segments at the same offsets.
    pub(super) fn drop_divergent(&mut self, leader: &Self) -> io::Result<()> {
        for base in self.segments().into_iter().rev().take_while(|base| *base >= leader.segment_of(leader.start)) {
            if leader.segment_of(base) == base && leader.read_segment(base).starts_with(&self.read_segment(base)) {
                break;
            }
            self.remove_segments(|segment| segment >= base)?;
            self.start = self.start.min(leader.end);
            self.end = base.min(leader.end);
        }
        Ok(())
    }

    /// Fetches the rest of one segment from `leader`.
    pub(super) fn fetch(&mut self, leader: &Self, now: Timestamp) -> io::Result<()> {
        let base = leader.segment_of(self.end.max(leader.start));
        self.remove_segments(|segment| segment > base)?;
        self.copy_files(leader, base, &FileKind::ALL)?;
        self.end = leader.segments().into_iter().find(|segment| *segment > base).unwrap_or(leader.end);
        self.write_epochs(leader.epochs())?;
        self.delete_before(leader.start, now)
    }

    /// Moves the replica to `dir`, which may be on another volume. A failed copy is removed.
    pub(super) fn move_to(&mut self, dir: PathBuf) -> io::Result<()> {
        if files::rename(&self.dir, &dir).is_err() {
            files::create_dir(&dir, 0o777)?;
            let mut entries = fs::read_dir(&self.dir)?.flatten();
            let copied = entries.try_for_each(|file| copy(&file.path(), &dir.join(file.file_name())));
            files::remove_dir_all(if copied.is_ok() { &self.dir } else { &dir })?;
            copied?;
        }
        self.dir = dir;
        Ok(())
    }
}
