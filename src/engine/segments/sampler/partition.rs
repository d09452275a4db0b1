//! Follows one partition dir from sample to sample.

use std::path::{Path, PathBuf};

use super::modified;
use crate::disk::{FileStat, Listed};
use crate::engine::segments::log_facts::{Files, LogFiles, LogRead, MAX_WALK_BYTES, TimestampMethod, group};
use crate::engine::survey::volume_survey::{add_files, empty_usage};
use crate::format::file_name::{DirName, FileKind, PartitionFile};
use crate::log::Usage;
use crate::plan::retention::{SegmentFacts, TimeSource};
use crate::plan::sample::{LogTail, PartitionSample};
use crate::plan::volumes::SegmentTimes;
use crate::terms::{Offset, Timestamp};

/// A longer walk after the last index entry would delay the sample.
const MAX_SAMPLED_BYTES: u64 = 2 << 20;

/// File times are coarse, so a dir can change again for this many ms without getting a new time.
const TIME_STEP_MS: u64 = 2_000;

/// What all partitions of one sample are read with.
pub(super) struct Pass<'a> {
    pub(super) files: &'a LogFiles<'a>,
    pub(super) log_dir: &'a Path,
    pub(super) device: u64,
    pub(super) now: Timestamp,
    pub(super) number: u64,
}

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Tracked {
    /// The dir as it was before it was listed.
    pub(super) entry: Listed,
    /// The number of the sample that listed it.
    pub(super) read_in: u64,
    /// Whether the active segment has batches whose headers are still to be read.
    pub(super) has_unread_tail: bool,
    /// Whether the `stat` calls on the dir and on the active segment would show Kafka's next change.
    is_settled: bool,
    active: Option<(PathBuf, FileStat)>,
    writes: Vec<SegmentTimes>,
    pub(super) sample: PartitionSample,
}

impl Tracked {
    /// Lists the dir, and reads the ends of the segments that differ from those `before`.
    pub(super) fn read(pass: &Pass<'_>, entry: Listed, before: Option<&Self>) -> Self {
        let dir = pass.log_dir.join(&entry.name);
        let mut usage = empty_usage(pass.log_dir, &entry, pass.device);
        let listed = pass.files.storage.list(&dir);
        usage.error =
            listed.as_ref().err().filter(|error| !error.is_not_found()).map(crate::disk::DiskError::file_error);
        let partition = match DirName::parse(&entry.name) {
            name if name.is_cluster_metadata() || listed.is_err() => None,
            DirName::Normal(partition) | DirName::Future(partition) => Some(partition),
            _ => None,
        };
        let mut is_settled = listed.is_ok() && pass.now.0.abs_diff(modified(&entry.stat).0) >= TIME_STEP_MS;
        let listed = listed.unwrap_or_default();
        // These grow beside the active segment.
        let is_growing = |file: &Listed| {
            matches!(
                PartitionFile::parse(&file.name),
                PartitionFile::Cleaned { .. } | PartitionFile::MetadataSnapshotPart
            )
        };
        is_settled &= !listed.iter().any(is_growing);
        let (groups, stale) = group(&listed);
        add_files(&mut usage, &dir, listed, pass.now);
        let mut reader = LogRead::new(pass.files, &dir);
        let (segments, tail) = match partition {
            Some(_) => read_segments(&mut reader, &groups, before.filter(|before| before.sample.partition.is_some())),
            None => (Vec::new(), None),
        };
        Self {
            entry,
            read_in: pass.number,
            has_unread_tail: false,
            is_settled,
            active: groups.last().and_then(|group| Some((reader.path(group.base_offset, FileKind::Log), group.log?))),
            writes: groups.iter().filter_map(|group| Some(write_of(group.base_offset.0, &group.log?))).collect(),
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
    pub(super) fn follow(mut self, pass: &Pass<'_>, entry: Listed) -> Self {
        let is_current = self.is_settled && entry.stat == self.entry.stat && self.follow_active(pass);
        if is_current { self } else { Self::read(pass, entry, Some(&self)) }
    }

    /// Adds what was appended to the active segment. Returns `false` after any other change, such as a truncation or a
    /// write into a preallocated segment.
    fn follow_active(&mut self, pass: &Pass<'_>) -> bool {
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
            *last = unread(last.base_offset, &new, last.freed.saturating_add(added.allocated));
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

fn read_segments(
    reader: &mut LogRead<'_>,
    groups: &[Files],
    before: Option<&Tracked>,
) -> (Vec<SegmentFacts>, Option<LogTail>) {
    let mut segments = Vec::with_capacity(groups.len());
    let mut tail = None;
    let active_before = before.and_then(|before| before.sample.segments.last()).map(|segment| segment.base_offset);
    for (index, files) in groups.iter().enumerate() {
        let Some(log) = &files.log else { continue };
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
            _ if !may_be_preallocated && before.is_none() => unread(base, log, files.allocated),
            _ => {
                let max_bytes = if may_be_preallocated { MAX_WALK_BYTES } else { MAX_SAMPLED_BYTES };
                let Ok(headers) = reader.tail_within(files, method, max_bytes) else {
                    segments.push(unread(base, log, files.allocated));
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

fn unread(base_offset: Offset, log: &FileStat, freed: u64) -> SegmentFacts {
    SegmentFacts {
        base_offset,
        bytes: log.len,
        allocated: log.allocated,
        freed,
        largest_timestamp: modified(log),
        time_source: TimeSource::FileTime,
    }
}

fn holes(log: &FileStat) -> u64 {
    log.len.saturating_sub(log.allocated)
}

fn write_of(base_offset: i64, log: &FileStat) -> SegmentTimes {
    SegmentTimes { base_offset, bytes: log.len - holes(log), written_at: modified(log) }
}
