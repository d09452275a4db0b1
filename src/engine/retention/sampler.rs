//! Samples a running broker's log dir, and reads again only what has changed.
//!
//! A sample costs two `stat` calls for each partition. That of its dir shows a roll or a deletion, and that of its
//! active segment shows growth. `notify` would cost more, because it subscribes to every write of the broker. Polling
//! also has no limit on watches and no queue that overflows, and works on network file systems.

use std::path::{Path, PathBuf};

use foldhash::HashMap;

use super::log_facts::PartitionFiles;
use crate::disk::{DiskError, FileStat, ListedEntry, ReadRateLimiter, Storage};
use crate::engine::read::dir_facts::read_whole;
use crate::engine::retention::log_facts::{FilesOfSegment, LogFactsReader, MAX_WALK_BYTES, TimestampMethod, group};
use crate::engine::volumes::{add_files, empty_usage, is_kafka_dir};
use crate::format::file_name::{
    DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, PartitionFile, RECOVERY_POINT_CHECKPOINT,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::log::Usage;
use crate::plan::retention::{CheckpointTimes, SegmentFacts};
use crate::plan::sample::{LogDirSample, LogTail, PartitionSample};
use crate::plan::volumes::SegmentTimes;
use crate::terms::{Offset, Order, Timestamp, TopicPartition, limits};

/// Of the partitions that have only grown, a sample reads the last batch headers of this many. They take turns.
const TAILS_PER_SAMPLE: usize = 8;

/// A longer walk after the last index entry would delay the sample.
const MAX_SAMPLED_BYTES: u64 = 2 << 20;

/// File times are coarse, so a dir can change again for this many ms without getting a new time.
const TIME_STEP_MS: u64 = 2_000;

/// What the last sample of one log dir has found.
#[derive(Debug)]
pub(crate) struct LogDirSampler {
    path: PathBuf,
    partitions: Vec<TrackedPartition>,
    recovery_points: CachedCheckpoint,
    high_watermarks: CachedCheckpoint,
    log_starts: CachedCheckpoint,
    samples: u64,
}

/// What one sample is asked for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SampleRequest<'a> {
    pub(crate) now: Timestamp,
    /// The partition dir whose segments are on screen. It does not wait for its turn.
    pub(crate) open: Option<&'a str>,
    pub(crate) bytes_per_second: Option<u64>,
}

impl LogDirSampler {
    pub(crate) fn new(path: PathBuf) -> Self {
        let [recovery_points, high_watermarks, log_starts] = Default::default();
        Self { path, partitions: Vec::new(), recovery_points, high_watermarks, log_starts, samples: 0 }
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
        let rate_limit = ReadRateLimiter::limited(request.bytes_per_second);
        let files = PartitionFiles { storage, pace: &rate_limit, is_live: true, is_wanted: &|| true };
        self.samples += 1;
        let pass = SamplePass { files: &files, log_dir: &self.path, device, now: request.now, number: self.samples };

        // The known partitions and the new listing are both sorted by name, so one pass merges them.
        let mut known = std::mem::take(&mut self.partitions).into_iter().peekable();
        for entry in entries {
            while known.next_if(|tracked| tracked.entry.name < entry.name).is_some() {}
            match known
                .next_if(|tracked| tracked.entry.name == entry.name && tracked.entry.stat.kind == entry.stat.kind)
            {
                Some(tracked) => self.partitions.push(tracked.follow(&pass, entry)),
                None if is_kafka_dir(&entry) => self.partitions.push(TrackedPartition::read(&pass, entry, None)),
                None => {}
            }
        }
        take_turns(&mut self.partitions, &pass, request.open);

        let with_offsets = |tracked: &TrackedPartition| {
            let sample = tracked.sample.clone();
            let offset = |of: &CachedCheckpoint| of.offsets.get(sample.partition.as_ref()?).copied();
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

/// Reads the partition that is on screen (`open`), and the grown ones that have waited longest. It also lists the one
/// that has waited longest of all, because no `stat` of a dir or an active segment shows a change in a closed one.
fn take_turns(partitions: &mut [TrackedPartition], pass: &SamplePass<'_>, open: Option<&str>) {
    let mut waiting: Vec<_> = partitions.iter_mut().filter(|tracked| tracked.read_in < pass.number).collect();
    waiting.order_by_key(|tracked| tracked.read_in);
    let mut tails = 0;
    for (place, tracked) in waiting.into_iter().enumerate() {
        let is_open = open == Some(&tracked.entry.name);
        if place == 0 || tracked.has_unread_tail && tails < TAILS_PER_SAMPLE || is_open {
            tails += usize::from(tracked.has_unread_tail);
            tracked.has_unread_tail |= is_open && tracked.sample.tail.is_none();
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

/// What all partitions of one sample are read with.
struct SamplePass<'a> {
    files: &'a PartitionFiles<'a>,
    log_dir: &'a Path,
    device: u64,
    now: Timestamp,
    number: u64,
}

/// One partition dir, which is followed from sample to sample.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct TrackedPartition {
    /// The dir as it was before it was listed.
    entry: ListedEntry,
    /// The number of the sample that listed it.
    read_in: u64,
    /// Whether the active segment has batches whose headers are still to be read.
    has_unread_tail: bool,
    /// Whether the `stat` calls on the dir and on the active segment would show Kafka's next change.
    is_settled: bool,
    active: Option<(PathBuf, FileStat)>,
    writes: Vec<SegmentTimes>,
    sample: PartitionSample,
}

impl TrackedPartition {
    /// Lists the dir, and reads the ends of the segments that differ from those `before`.
    fn read(pass: &SamplePass<'_>, entry: ListedEntry, before: Option<&Self>) -> Self {
        let dir = pass.log_dir.join(&entry.name);
        let mut usage = empty_usage(pass.log_dir, &entry, pass.device);
        let listed = pass.files.storage.list(&dir);
        usage.error = listed.as_ref().err().filter(|error| !error.is_not_found()).map(DiskError::file_error);
        let partition = match DirName::parse(&entry.name) {
            name if name.is_cluster_metadata() || listed.is_err() => None,
            DirName::Normal(partition) | DirName::Future(partition) => Some(partition),
            _ => None,
        };
        let mut is_settled = listed.is_ok() && pass.now.0.abs_diff(modified(&entry.stat).0) >= TIME_STEP_MS;
        let listed = listed.unwrap_or_default();
        // The cleaner's output and a metadata snapshot in progress grow too, which neither `stat` call would show.
        let is_growing = |file: &ListedEntry| {
            matches!(
                PartitionFile::parse(&file.name),
                PartitionFile::Cleaned { .. } | PartitionFile::MetadataSnapshotPart
            )
        };
        is_settled &= !listed.iter().any(is_growing);
        let (groups, stale) = group(&listed);
        add_files(&mut usage, &dir, listed, pass.now);
        let mut reader = LogFactsReader::new(pass.files, &dir);
        let (segments, tail) = match partition {
            Some(_) => read_segments(&mut reader, &groups, before.filter(|before| before.sample.partition.is_some())),
            None => (Vec::new(), None),
        };
        Self {
            entry,
            read_in: pass.number,
            has_unread_tail: false,
            is_settled,
            active: groups.last().map(|group| (reader.path(group.base_offset, FileKind::Log), group.log)),
            writes: groups.iter().map(|group| write_of(group.base_offset.0, &group.log)).collect(),
            sample: PartitionSample {
                usage,
                partition,
                segments,
                stale,
                tail,
                recovery_point: None,
                high_watermark: None,
                log_start: None,
            },
        }
    }

    /// Returns the partition as it is now. `entry` is its dir in the new listing of the log dir.
    fn follow(mut self, pass: &SamplePass<'_>, entry: ListedEntry) -> Self {
        let is_current = self.is_settled && entry.stat == self.entry.stat && self.follow_active(pass);
        if is_current { self } else { Self::read(pass, entry, Some(&self)) }
    }

    /// Adds what was appended to the active segment. Returns `false` after any other change, such as a truncation or a
    /// write into a preallocated segment.
    fn follow_active(&mut self, pass: &SamplePass<'_>) -> bool {
        let Some((path, known)) = &mut self.active else { return true };
        let Ok(new) = pass.files.storage.stat(path) else { return false };
        if new.len <= known.len || new.allocated < known.allocated {
            return new == *known;
        }
        let old = std::mem::replace(known, new);
        let added = Usage { files: 0, len: new.len - old.len, allocated: new.allocated - old.allocated };
        let usage = &mut self.sample.usage;
        usage.data.add(added);
        usage.usage.add(usage.kind, added);
        usage.holes = usage.holes.saturating_sub(holes(&old)).saturating_add(holes(&new));
        usage.written_at = usage.written_at.max(Some(modified(&new)));
        if let Some(last) = self.writes.last_mut() {
            *last = write_of(last.base_offset, &new);
        }
        if let Some(last) = self.sample.segments.last_mut() {
            let allocated = last.freed.saturating_add(added.allocated);
            let base_offset = last.base_offset;
            let files = FilesOfSegment { base_offset, log: new, index: None, time_index: None, allocated };
            *last = files.unread(files.written_at());
        }
        (self.sample.tail, self.has_unread_tail) = (None, true);
        true
    }

    /// Returns the facts of a segment, unless its `.log` has changed since the dir was listed.
    fn unchanged(&self, base_offset: Offset, log: &FileStat) -> Option<&SegmentFacts> {
        let index = self.writes.binary_search_by_key(&base_offset.0, |write| write.base_offset).ok()?;
        let known = SegmentFacts::find(&self.sample.segments, base_offset)?;
        let is_same = if index + 1 == self.writes.len() {
            !self.has_unread_tail && self.active.as_ref()?.1 == *log
        } else {
            known.bytes == log.len && self.writes.get(index)?.written_at == modified(log)
        };
        is_same.then_some(known)
    }
}

/// Returns the facts of each segment, and the end of the active one. A segment that is unchanged since `before` is not
/// opened. The first sample opens only an active segment that may be preallocated, and dates the others by their
/// modification times.
fn read_segments(
    reader: &mut LogFactsReader<'_>,
    groups: &[FilesOfSegment],
    before: Option<&TrackedPartition>,
) -> (Vec<SegmentFacts>, Option<LogTail>) {
    let mut segments = Vec::with_capacity(groups.len());
    let mut tail = None;
    let active_before = before.and_then(|before| before.sample.segments.last()).map(|segment| segment.base_offset);
    for (index, files) in groups.iter().enumerate() {
        let log = &files.log;
        let base = files.base_offset;
        let is_active = index + 1 == groups.len();
        let may_be_preallocated = is_active && holes(log) > 0;
        let known = before.and_then(|before| before.unchanged(base, log));
        // The indexes of a segment that was just closed may not be trimmed yet.
        let method = TimestampMethod::of(files, None, Some(Offset::ZERO));
        segments.push(match known {
            Some(known) if !is_active || active_before == Some(base) => {
                tail = if is_active { before.and_then(|before| before.sample.tail) } else { None };
                SegmentFacts { allocated: log.allocated, freed: files.allocated, ..*known }
            }
            _ if !may_be_preallocated && before.is_none() => files.unread(files.written_at()),
            _ => {
                let max_bytes = if may_be_preallocated { MAX_WALK_BYTES } else { MAX_SAMPLED_BYTES };
                let Ok(headers) = reader.tail_within(files, method, max_bytes) else {
                    segments.push(files.unread(files.written_at()));
                    continue;
                };
                tail = match headers {
                    Some(headers) if is_active => Some(LogTail {
                        log_end: headers.next_offset.unwrap_or(base),
                        active_since: reader.first_timestamp(files),
                    }),
                    _ => None,
                };
                let bytes = match headers {
                    Some(headers) if may_be_preallocated => headers.end.0.min(log.len),
                    _ => log.len,
                };
                SegmentFacts { bytes, ..reader.segment(files, method, headers) }
            }
        });
    }
    (segments, tail)
}

fn holes(log: &FileStat) -> u64 {
    log.len.saturating_sub(log.allocated)
}

fn write_of(base_offset: i64, log: &FileStat) -> SegmentTimes {
    SegmentTimes { base_offset, bytes: log.len - holes(log), written_at: modified(log) }
}
