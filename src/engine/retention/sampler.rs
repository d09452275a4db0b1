//! Samples a running broker's log dir, and reads again only what has changed.
//!
//! A sample costs two `stat` calls for each partition. That of its dir shows a roll or a deletion, and that of its
//! active segment shows growth. `notify` would cost more, because it subscribes to every write of the broker. Polling
//! also has no limit on watches and no queue that overflows, and works on network file systems.

use std::path::{Path, PathBuf};

use foldhash::HashMap;

use super::log_facts::{FileAccess, FilesOfSegment, LogFactsReader, MAX_WALK_BYTES, TimestampMethod, group_by_segment};
use crate::disk::{DiskError, FileStat, ListedEntry, ReadRateLimiter, Storage};
use crate::engine::read::dir_facts::read_whole;
use crate::engine::volumes::{add_file_usage, empty_usage, is_kafka_sub_dir};
use crate::format::file_name::{
    DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, PartitionFile, RECOVERY_POINT_CHECKPOINT,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::log::Usage;
use crate::plan::retention::{CheckpointTimes, SegmentFacts};
use crate::plan::sample::{LogDirSample, LogTail, PartitionSample};
use crate::plan::volumes::SegmentTimes;
use crate::terms::{Offset, Order, Timestamp, TopicPartition, limits};

/// A partition's *tail* is the batch headers after the last index entry of its active segment. A sample reads the tails
/// of at most this many partitions that have only grown, so they take turns.
const TAILS_PER_SAMPLE: usize = 8;

/// A segment with more bytes after its last index entry is dated by its modification time, to keep the sample fast.
const MAX_SAMPLED_BYTES: u64 = 2 << 20;

/// File times are coarse, so a dir can change again for this many ms without getting a new time.
const TIME_STEP_MS: u64 = 2_000;

/// Samples one log dir, and remembers what the last sample has found.
#[derive(Debug, Default)]
pub(crate) struct LogDirSampler {
    path: PathBuf,
    partitions: Vec<TrackedPartition>,
    recovery_points: CachedCheckpoint,
    high_watermarks: CachedCheckpoint,
    log_starts: CachedCheckpoint,
    samples: u64,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct SampleRequest<'a> {
    pub(crate) now: Timestamp,
    /// The partition dir whose segments are on screen. It does not wait for its turn.
    pub(crate) on_screen: Option<&'a str>,
    pub(crate) bytes_per_second: Option<u64>,
}

impl LogDirSampler {
    pub(crate) fn new(path: PathBuf) -> Self {
        Self { path, ..Self::default() }
    }

    /// Returns the current sizes. The first sample lists every partition, and reads no closed segment.
    pub(crate) fn sample(
        &mut self,
        storage: &dyn Storage,
        request: SampleRequest<'_>,
    ) -> Result<LogDirSample, DiskError> {
        let device = storage.stat(&self.path)?.device;
        let entries = storage.list(&self.path)?;
        self.recovery_points.refresh(storage, &self.path, &entries, RECOVERY_POINT_CHECKPOINT);
        self.high_watermarks.refresh(storage, &self.path, &entries, HIGH_WATERMARK_CHECKPOINT);
        self.log_starts.refresh(storage, &self.path, &entries, LOG_START_CHECKPOINT);
        let rate_limit = ReadRateLimiter::with_rate(request.bytes_per_second);
        let access = FileAccess { storage, pace: &rate_limit, is_live: true, is_wanted: &|| true };
        self.samples += 1;
        let pass = SamplePass { access: &access, log_dir: &self.path, device, now: request.now, number: self.samples };

        // The known partitions and the new listing are both sorted by name, so one pass merges them.
        let mut previous = std::mem::take(&mut self.partitions).into_iter().peekable();
        for entry in entries {
            while previous.next_if(|tracked| tracked.entry.name < entry.name).is_some() {}
            let is_same = |old: &ListedEntry| old.name == entry.name && old.stat.kind == entry.stat.kind;
            match previous.next_if(|tracked| is_same(&tracked.entry)) {
                Some(tracked) => self.partitions.push(tracked.update(&pass, entry)),
                None if is_kafka_sub_dir(&entry) => self.partitions.push(TrackedPartition::read(&pass, entry, None)),
                None => {}
            }
        }
        reread_in_turn(&mut self.partitions, &pass, request.on_screen);

        let with_offsets = |tracked: &TrackedPartition| {
            let sample = tracked.sample.clone();
            let offset = |checkpoint: &CachedCheckpoint| checkpoint.offsets.get(sample.partition.as_ref()?).copied();
            PartitionSample {
                recovery_point: offset(&self.recovery_points),
                high_watermark: offset(&self.high_watermarks),
                log_start: offset(&self.log_starts),
                ..sample
            }
        };
        Ok(LogDirSample {
            path: self.path.clone(),
            partitions: self.partitions.iter().map(with_offsets).collect(),
            checkpoints: CheckpointTimes {
                high_watermarks: self.high_watermarks.stat.as_ref().map(modified),
                log_starts: self.log_starts.stat.as_ref().map(modified),
            },
        })
    }
}

/// Rereads the partition on screen, and the grown ones that have waited longest. It also rereads the partition that has
/// waited longest of all, grown or not, because neither `stat` call shows a change in a closed segment.
fn reread_in_turn(partitions: &mut [TrackedPartition], pass: &SamplePass<'_>, on_screen: Option<&str>) {
    let mut waiting: Vec<_> = partitions.iter_mut().filter(|tracked| tracked.listed_in_sample < pass.number).collect();
    waiting.order_by_key(|tracked| tracked.listed_in_sample);
    let mut tails_read = 0;
    for (rank, tracked) in waiting.into_iter().enumerate() {
        let is_on_screen = on_screen == Some(&tracked.entry.name);
        let is_tail_due = tracked.has_unread_tail && tails_read < TAILS_PER_SAMPLE;
        if rank == 0 || is_tail_due || is_on_screen {
            tails_read += usize::from(tracked.has_unread_tail);
            // The screen needs the tail, and `read` skips an unchanged active segment unless this flag is set.
            tracked.has_unread_tail |= is_on_screen && tracked.sample.tail.is_none();
            *tracked = TrackedPartition::read(pass, tracked.entry.clone(), Some(tracked));
        }
    }
}

fn modified(stat: &FileStat) -> Timestamp {
    Timestamp::from_ns(stat.mtime_ns)
}

/// The last readable version of a checkpoint file.
#[derive(Debug, Default)]
struct CachedCheckpoint {
    stat: Option<FileStat>,
    offsets: HashMap<TopicPartition, Offset>,
}

impl CachedCheckpoint {
    fn refresh(&mut self, storage: &dyn Storage, log_dir: &Path, entries: &[ListedEntry], name: &str) {
        let stat = entries.iter().find(|file| file.name == name).map(|file| file.stat);
        if stat.is_none() {
            *self = Self::default();
        } else if stat != self.stat
            && let Ok(bytes) = read_whole(storage, &log_dir.join(name), limits::OFFSET_CHECKPOINT.bytes())
        {
            // Kafka also takes a malformed checkpoint as empty.
            *self =
                Self { stat, offsets: OffsetCheckpoint::parse(&bytes).unwrap_or_default().into_entries().collect() };
        }
    }
}

/// The inputs that all partitions of one sample share.
struct SamplePass<'a> {
    access: &'a FileAccess<'a>,
    log_dir: &'a Path,
    device: u64,
    now: Timestamp,
    number: u64,
}

/// One partition dir, which is followed from sample to sample.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct TrackedPartition {
    /// The dir's name and `stat`, taken before its files were listed, so that any later change makes the `stat` differ.
    entry: ListedEntry,
    listed_in_sample: u64,
    /// Whether the active segment has batches whose headers are still to be read.
    has_unread_tail: bool,
    /// Whether the `stat` calls on the dir and on the active segment would show Kafka's next change.
    stat_shows_changes: bool,
    active: Option<(PathBuf, FileStat)>,
    segment_times: Vec<SegmentTimes>,
    sample: PartitionSample,
}

impl TrackedPartition {
    /// Lists the dir, and reads the ends of the segments that differ from the `previous` sample.
    fn read(pass: &SamplePass<'_>, entry: ListedEntry, previous: Option<&Self>) -> Self {
        let dir = pass.log_dir.join(&entry.name);
        let mut usage = empty_usage(pass.log_dir, &entry, pass.device);
        let listed = pass.access.storage.list(&dir);
        usage.error = listed.as_ref().err().filter(|error| !error.is_not_found()).map(DiskError::to_file_error);
        let partition = match DirName::parse(&entry.name) {
            name if name.is_cluster_metadata() || listed.is_err() => None,
            DirName::Normal(partition) | DirName::Future(partition) => Some(partition),
            _ => None,
        };
        let mut stat_shows_changes = listed.is_ok() && pass.now.0.abs_diff(modified(&entry.stat).0) >= TIME_STEP_MS;
        let listed = listed.unwrap_or_default();
        // The cleaner's output and a metadata snapshot in progress grow too, which neither `stat` call would show.
        let is_growing = |file: &ListedEntry| {
            matches!(
                PartitionFile::parse(&file.name),
                PartitionFile::Cleaned { .. } | PartitionFile::MetadataSnapshotPart
            )
        };
        stat_shows_changes &= !listed.iter().any(is_growing);
        let (segment_files, stale_segments) = group_by_segment(&listed);
        add_file_usage(&mut usage, &dir, listed, pass.now);
        let mut reader = LogFactsReader::new(pass.access, &dir);
        let previous = previous.filter(|previous| previous.sample.partition.is_some());
        let (segments, tail) = match partition {
            Some(_) => read_segments(&mut reader, &segment_files, previous),
            None => (Vec::new(), None),
        };
        Self {
            entry,
            listed_in_sample: pass.number,
            has_unread_tail: false,
            stat_shows_changes,
            active: segment_files.last().map(|files| (reader.path(files.base_offset, FileKind::Log), files.log)),
            segment_times: segment_files.iter().map(|files| times_of(files.base_offset.0, &files.log)).collect(),
            sample: PartitionSample {
                usage,
                partition,
                segments,
                stale_segments,
                tail,
                recovery_point: None,
                high_watermark: None,
                log_start: None,
            },
        }
    }

    /// Returns the partition as it is now. `entry` is its dir in the new listing of the log dir.
    fn update(mut self, pass: &SamplePass<'_>, entry: ListedEntry) -> Self {
        let is_current = self.stat_shows_changes && entry.stat == self.entry.stat && self.add_active_growth(pass);
        if is_current { self } else { Self::read(pass, entry, Some(&self)) }
    }

    /// Adds what was appended to the active segment. Returns `false` after any other change, such as a truncation or a
    /// write into a preallocated segment.
    fn add_active_growth(&mut self, pass: &SamplePass<'_>) -> bool {
        let Some((path, last_stat)) = &mut self.active else { return true };
        let Ok(new) = pass.access.storage.stat(path) else { return false };
        if new.len <= last_stat.len || new.allocated < last_stat.allocated {
            return new == *last_stat;
        }
        let old = std::mem::replace(last_stat, new);
        let added = Usage { files: 0, len: new.len - old.len, allocated: new.allocated - old.allocated };
        let usage = &mut self.sample.usage;
        usage.data.add(added);
        usage.usage.add(usage.kind, added);
        usage.holes = usage.holes.saturating_sub(hole_bytes(&old)).saturating_add(hole_bytes(&new));
        usage.written_at = usage.written_at.max(Some(modified(&new)));
        if let Some(last) = self.segment_times.last_mut() {
            *last = times_of(last.base_offset, &new);
        }
        if let Some(last) = self.sample.segments.last_mut() {
            let allocated = last.freed.saturating_add(added.allocated);
            let base_offset = last.base_offset;
            let files = FilesOfSegment { base_offset, log: new, index: None, time_index: None, allocated };
            *last = files.listed_facts(files.written_at());
        }
        self.sample.tail = None;
        self.has_unread_tail = true;
        true
    }

    /// Returns the facts of a segment, unless its `.log` has changed since the dir was listed.
    fn unchanged_segment(&self, base_offset: Offset, log: &FileStat) -> Option<&SegmentFacts> {
        let index = self.segment_times.binary_search_by_key(&base_offset.0, |times| times.base_offset).ok()?;
        let facts = SegmentFacts::find(&self.sample.segments, base_offset)?;
        let is_same = if index + 1 == self.segment_times.len() {
            !self.has_unread_tail && self.active.as_ref()?.1 == *log
        } else {
            facts.bytes == log.len && self.segment_times.get(index)?.written_at == modified(log)
        };
        is_same.then_some(facts)
    }
}

/// Returns the facts of each segment, and the end of the active one. An unchanged segment is not opened. The first
/// sample opens only an active segment that may be preallocated, and dates the others by their modification times.
fn read_segments(
    reader: &mut LogFactsReader<'_>,
    segment_files: &[FilesOfSegment],
    previous: Option<&TrackedPartition>,
) -> (Vec<SegmentFacts>, Option<LogTail>) {
    let mut segments = Vec::with_capacity(segment_files.len());
    let mut tail = None;
    let previous_active = previous.and_then(|previous| previous.sample.segments.last());
    for (index, files) in segment_files.iter().enumerate() {
        let log = &files.log;
        let base = files.base_offset;
        let is_active = index + 1 == segment_files.len();
        let may_be_preallocated = is_active && hole_bytes(log) > 0;
        let unchanged = previous.and_then(|previous| previous.unchanged_segment(base, log));
        if let Some(unchanged) = unchanged
            && (!is_active || previous_active.is_some_and(|segment| segment.base_offset == base))
        {
            tail = if is_active { previous.and_then(|previous| previous.sample.tail) } else { None };
            segments.push(SegmentFacts { allocated: log.allocated, freed: files.allocated, ..*unchanged });
            continue;
        }
        // The indexes of a segment that was just closed may not be trimmed yet. A recovery point of 0 makes `choose`
        // treat every segment as unflushed, so that its last batch headers are read too.
        let method = TimestampMethod::choose(files, None, Some(Offset::ZERO));
        // Only the headers show where the data of a preallocated segment ends, so it gets the higher limit.
        let max_bytes = if may_be_preallocated { MAX_WALK_BYTES } else { MAX_SAMPLED_BYTES };
        let should_open = may_be_preallocated || previous.is_some();
        if should_open && let Ok(headers) = reader.walk_tail_within(files, method, max_bytes) {
            if is_active && let Some(headers) = headers {
                let log_end = headers.next_offset.unwrap_or(base);
                tail = Some(LogTail { log_end, active_since: reader.first_timestamp(files) });
            }
            let bytes = match headers {
                Some(headers) if may_be_preallocated => headers.end.0.min(log.len),
                _ => log.len,
            };
            segments.push(SegmentFacts { bytes, ..reader.segment_facts(files, method, headers) });
        } else {
            segments.push(files.listed_facts(files.written_at()));
        }
    }
    (segments, tail)
}

fn hole_bytes(log: &FileStat) -> u64 {
    log.len.saturating_sub(log.allocated)
}

fn times_of(base_offset: i64, log: &FileStat) -> SegmentTimes {
    SegmentTimes { base_offset, bytes: log.len - hole_bytes(log), written_at: modified(log) }
}
