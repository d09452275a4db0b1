//! Decides whether a segment still begins with the batches that `prescan` read and synced. `prescan` scans segments
//! while the broker runs, so that a later recovery can skip those batches. That is safe only with this proof.
//!
//! Kafka appends to a segment, truncates it or replaces it. A replacement has another identity. Batches that follow a
//! truncation have another leader epoch, unless they are the same batches again. Those may not be on disk yet, and
//! nothing in the segment tells them from the scanned ones. So the truncation itself must be ruled out:
//!
//! - Kafka syncs a new producer snapshot where it truncates, before it fetches again.
//! - It writes none at the start of a segment, or where a snapshot exists. Such a place is safe only if it was below
//!   the high watermark at the scan, because replication keeps committed records.
//! - An unclean election breaks that rule. Then the server log names the truncation.
//!
//! A *record* is the file with a segment's saved scan, and its *checkpoints* are the positions that the scan reached. A
//! file's *identity* is its inode, generation and birth time. A mount's identity changes with a reboot or a new mount.

use std::io;
use std::path::{Path, PathBuf};

use super::record::{PrefixEvidence, ScanRecord};
use crate::disk::{FileVersion, IdentifiedFile, RealStorage, WINDOW_BYTES};
use crate::engine::read::dir_facts::read_whole;
use crate::format::checksum::{crc32c, crc32c_append};
use crate::format::file_name::{FileKind, PARTITION_METADATA, PartitionFile, segment_file_name};
use crate::format::record_batch::{BatchHeader, MAGIC};
use crate::log::{SegmentLimits, SegmentScanner};
use crate::plan::saved_scan::UnusedReason;
use crate::terms::Offset;

/// The CRC of a batch covers its bytes from this position on.
const CRC_COVERAGE_START: usize = 21;
const MAX_PARTITION_METADATA_BYTES: u64 = 4096;

/// The base offsets of a partition's segments in ascending order, and the offsets of its producer snapshots.
#[derive(Debug, Default)]
pub(super) struct PartitionNames {
    pub(super) segments: Vec<Offset>,
    snapshots: Vec<Offset>,
}

impl PartitionNames {
    /// Reads only the names, because most files of a partition are flushed and of no interest.
    pub(super) fn read(dir: &Path) -> io::Result<Self> {
        let mut names = Self::default();
        for entry in dir.read_dir()? {
            match PartitionFile::parse(&entry?.file_name().to_string_lossy()) {
                PartitionFile::Segment { offset, kind: FileKind::Log } => names.segments.push(offset),
                PartitionFile::Segment { offset, kind: FileKind::Snapshot } => names.snapshots.push(offset),
                _ => {}
            }
        }
        names.segments.sort_unstable();
        Ok(names)
    }

    /// Returns the snapshots within a segment, with their modification times.
    pub(super) fn snapshots_in(&self, dir: &Path, base_offset: Offset) -> Vec<(Offset, i64)> {
        let next = self.segments.iter().find(|base| **base > base_offset);
        let with_mtime = |offset: &Offset| {
            let version = FileVersion::of(&dir.join(segment_file_name(*offset, FileKind::Snapshot)));
            (*offset, version.map_or(0, |version| version.mtime_ns))
        };
        let is_inside = |offset: &&Offset| **offset >= base_offset && next.is_none_or(|next| *offset < next);
        self.snapshots.iter().filter(is_inside).map(with_mtime).collect()
    }
}

/// How far a segment was read, with the evidence for it.
#[derive(Debug)]
pub(super) struct ScannedPrefix {
    pub(super) scanner: SegmentScanner,
    pub(super) position: u64,
    /// The version from before the read.
    pub(super) version: FileVersion,
    pub(super) evidence: PrefixEvidence,
}

/// A segment that a saved scan may describe.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct SegmentToProve {
    pub(super) path: PathBuf,
    pub(super) base_offset: Offset,
    pub(super) limits: SegmentLimits,
    /// The checksum of the mount's identity.
    pub(super) mount: u32,
    pub(super) snapshots: Vec<(Offset, i64)>,
    /// The checkpointed high watermark, from before the segment is read. Only a scan that is saved needs it.
    pub(super) high_watermark: Offset,
    /// The offsets to which the server log shows a truncation of the partition, at any time.
    pub(super) logged_truncations: Vec<Offset>,
}

/// A segment as it is now.
pub(super) struct OpenSegment<'a> {
    pub(super) place: &'a SegmentToProve,
    pub(super) opened: IdentifiedFile,
    /// What a record must have in its head. It has no path and no device number, which differ between containers.
    /// Its first word, the release, is not compared: after an upgrade, the old service may still be running.
    pub(super) conditions: String,
    /// The length of the file up to its first hole.
    pub(super) data_len: u64,
}

impl<'a> OpenSegment<'a> {
    /// Returns `None` if the file has no lasting identity.
    pub(super) fn open(place: &'a SegmentToProve) -> io::Result<Option<Self>> {
        let opened = IdentifiedFile::open(&place.path)?;
        let Some(identity) = &opened.identity else {
            return Ok(None);
        };
        // With ZooKeeper, a partition may have no topic id.
        let topic = place.path.with_file_name(PARTITION_METADATA);
        let topic = read_whole(&RealStorage, &topic, MAX_PARTITION_METADATA_BYTES).unwrap_or_default();
        let conditions = format!(
            "{} {identity} {:08x} {} {} {}",
            env!("CARGO_PKG_VERSION"),
            crc32c(&topic),
            place.base_offset,
            place.limits.index_interval_bytes,
            place.limits.segment_index_bytes
        );
        let data_len = opened.file.data_end(0)?.min(opened.version.len);
        Ok(Some(Self { place, opened, conditions, data_len }))
    }

    /// Returns what a record claims about this file. It counts only after [`Self::begins_with`].
    pub(super) fn claimed_prefix(&self, record: &ScanRecord<'_>) -> Result<ScannedPrefix, UnusedReason> {
        let [saved, current] = [record.conditions, self.conditions.as_bytes()]
            .map(|conditions| conditions.split(|byte| *byte == b' ').skip(1).collect::<Vec<_>>());
        // The index settings are the last two words.
        let is_same_file = saved.iter().rev().skip(2).eq(current.iter().rev().skip(2));
        let has_shrunk = record.checkpoints.last().is_some_and(|last| last.position > self.opened.version.len);
        if !is_same_file || has_shrunk {
            Err(UnusedReason::SegmentChanged)
        } else if saved != current {
            Err(UnusedReason::SettingsChanged)
        } else {
            self.decode_prefix(record).ok_or(UnusedReason::Corrupt)
        }
    }

    fn decode_prefix(&self, record: &ScanRecord<'_>) -> Option<ScannedPrefix> {
        let last = record.checkpoints.last()?;
        // The scanner rejects a file above 2 GiB only at its first byte, so a resumed scanner would miss that.
        let len = Some(self.opened.version.len).filter(|len| i32::try_from(*len).is_ok())?;
        let scanner = record.resume(SegmentScanner::summarizing(self.place.base_offset, len, self.place.limits))?;
        let evidence = PrefixEvidence::decode(last.evidence)?;
        let header = BatchHeader::decode(&evidence.last_header)?;
        let prefix = ScannedPrefix { scanner, position: last.position, version: last.version, evidence };
        prefix.scanner.ends_with(&header).then_some(prefix)
    }

    /// Checks that the segment still begins with the scanned batches. Its length and times must show only appends, no
    /// truncation may have happened, and the last scanned batch must be unchanged.
    pub(super) fn begins_with(&self, prefix: &ScannedPrefix) -> io::Result<bool> {
        let at_scan = prefix.version;
        let now = self.opened.version;
        let evidence = &prefix.evidence;
        let Some(header) = BatchHeader::decode(&evidence.last_header).filter(|header| header.magic == MAGIC) else {
            return Ok(false);
        };
        // A new time with the same length means a rewrite. On a new mount, it may be an append lost in a power cut.
        let is_same_mount = evidence.mount == self.place.mount;
        let has_scanned_len = at_scan.len == prefix.position && now.len == prefix.position;
        let is_rewritten = is_same_mount && has_scanned_len && now.mtime_ns != at_scan.mtime_ns;
        let is_rolled_back = now.mtime_ns < at_scan.mtime_ns;
        let is_shorter = self.data_len < prefix.position;
        if is_rewritten || is_rolled_back || is_shorter || self.may_be_refetched(prefix, header.last_offset()) {
            return Ok(false);
        }
        self.has_last_batch(prefix, &header)
    }

    /// Checks whether Kafka may have truncated the scanned batches, which end at `last_offset`, and fetched them again.
    fn may_be_refetched(&self, prefix: &ScannedPrefix, last_offset: Offset) -> bool {
        let place = self.place;
        let evidence = &prefix.evidence;
        let scanned = place.base_offset..=last_offset;
        let mut snapshots = place.snapshots.iter().filter(|(offset, _)| scanned.contains(offset));
        if snapshots.clone().any(|snapshot| !evidence.snapshots.contains(snapshot)) {
            return true;
        }
        let was_written = self.opened.version.mtime_ns != prefix.version.mtime_ns;
        // The server log does not tell whether a truncation came before the scan.
        if was_written && place.logged_truncations.iter().any(|offset| scanned.contains(offset)) {
            return true;
        }
        // While the page cache lives, it has the right bytes even if they were written again.
        let has_lost_cache = evidence.mount != place.mount;
        let is_uncommitted = |offset: Offset| offset >= evidence.high_watermark;
        let can_truncate_unseen =
            is_uncommitted(place.base_offset) || snapshots.any(|(offset, _)| is_uncommitted(*offset));
        has_lost_cache && was_written && can_truncate_unseen
    }

    /// Checks that the last scanned batch is still in its place, with the same header and a matching CRC.
    fn has_last_batch(&self, prefix: &ScannedPrefix, header: &BatchHeader) -> io::Result<bool> {
        let end = prefix.position;
        let Some(start) = end.checked_sub(header.size()).filter(|start| *start < end) else {
            return Ok(false);
        };
        let mut crc = 0;
        let mut chunk = Vec::new();
        for at in (start..end).step_by(WINDOW_BYTES) {
            chunk.resize(usize::try_from(end - at).unwrap_or(WINDOW_BYTES).min(WINDOW_BYTES), 0);
            let read = self.opened.file.fill(&mut chunk, at)?;
            if read < chunk.len() || at == start && !chunk.starts_with(&prefix.evidence.last_header) {
                return Ok(false);
            }
            let unchecked = if at == start { CRC_COVERAGE_START } else { 0 };
            crc = crc32c_append(crc, chunk.get(unchecked..).unwrap_or_default());
        }
        Ok(crc == header.crc)
    }
}
