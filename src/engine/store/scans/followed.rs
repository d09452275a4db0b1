//! One unflushed segment that `prescan` follows, and its record.

use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;

use super::folder::{ScanFolder, allocated};
use super::growth::{Growth, ReadLimits, read_growth};
use super::proof::{OpenSegment, ScannedPrefix, SegmentPlace};
use super::record::{Checkpoint, MAX_RECORD_BYTES, RecordEnd, ScanRecord, read_record};
use crate::disk::{DiskAction, DiskError, FileVersion, PAGE_BYTES};
use crate::format::batch::HEADER_UP_TO_MAGIC;
use crate::log::{SavedMark, SegmentScanner};

/// A record is merged into one checkpoint once it exceeds this fraction of its batches, and has doubled since the last merge.
const MERGE_RATIO: u64 = 300;
/// The name of a merged record while it is written.
const MERGED_NAME: &str = "merged.scan";

/// A write or a truncation can overtake one read, but not two that are a pass apart.
const READS_TO_CONFIRM: u8 = 2;

#[derive(Debug)]
pub(super) struct FollowedSegment {
    name: String,
    pub(super) place: SegmentPlace,
    conditions: String,
    /// What was read, including `pending`.
    prefix: Option<ScannedPrefix>,
    /// How much of `prefix` comes from a stored record.
    loaded_bytes: u64,
    /// The frames that wait for the sync of the volume.
    pub(super) pending: Vec<u8>,
    /// The end of the record, including `pending`.
    end: RecordEnd,
    /// The record's file as this process left it.
    written: Option<FileVersion>,
    merged_len: u64,
    /// The version of the segment in which there is nothing more to read.
    finished: Option<FileVersion>,
    /// The version that the last read saw.
    seen: Option<FileVersion>,
    /// Whether the record cannot be extended any further.
    is_stuck: bool,
    /// How many reads in a row have stopped at the same invalid batch.
    invalid_reads: u8,
    /// The space that the last read would have needed, if it did not fit.
    pub(super) needed_space: u64,
    /// The length of the segment without its preallocated space.
    data_len: u64,
}

impl FollowedSegment {
    pub(super) fn new(name: String, place: SegmentPlace) -> Self {
        Self {
            name,
            place,
            conditions: String::new(),
            prefix: None,
            loaded_bytes: 0,
            pending: Vec::new(),
            end: RecordEnd::default(),
            written: None,
            merged_len: 0,
            finished: None,
            seen: None,
            is_stuck: false,
            invalid_reads: 0,
            needed_space: 0,
            data_len: 0,
        }
    }

    fn position(&self) -> u64 {
        self.prefix.as_ref().map_or(0, |prefix| prefix.position)
    }

    pub(super) fn is_corrupt(&self) -> bool {
        self.invalid_reads >= READS_TO_CONFIRM
    }

    pub(super) fn unscanned_bytes(&self) -> u64 {
        self.data_len.saturating_sub(self.position())
    }

    /// Returns the space that the record takes once it is committed.
    pub(super) fn record_bytes(&self) -> u64 {
        allocated(self.end.len)
    }

    /// Forgets all that is in memory, so that the next read starts from the record.
    fn unload(&mut self) {
        *self = Self { data_len: self.data_len, ..Self::new(self.name.clone(), self.place.clone()) };
    }

    fn record_version(&self, folder: &ScanFolder) -> Option<FileVersion> {
        FileVersion::of_open(&folder.dir.read(&self.name).ok()?)
    }

    fn load(&mut self, folder: &ScanFolder, segment: &OpenSegment<'_>) -> Option<()> {
        let file = folder.dir.edit(&self.name).ok()?;
        let bytes = read_record(&file)?;
        let record = ScanRecord::decode(&bytes)?;
        let mut prefix = segment.claimed_by(&record).ok().filter(|prefix| prefix.scanner.has_producers())?;
        prefix.scanner = prefix.scanner.continued(prefix.position)?;
        if record.end.len < bytes.len() as u64 {
            file.set_len(record.end.len).ok()?;
        }
        (self.prefix, self.end) = (Some(prefix), record.end);
        self.loaded_bytes = self.position();
        self.written = FileVersion::of_open(&file);
        Some(())
    }

    /// Proves what was read before, and reads on if the record may grow by `space`. Returns the bytes of the new batches.
    pub(super) fn read(
        &mut self,
        folder: &ScanFolder,
        place: &SegmentPlace,
        version: FileVersion,
        space: u64,
        limits: &ReadLimits<'_>,
    ) -> Result<u64, DiskError> {
        // A check that finds damage deletes the record.
        if self.written != self.record_version(folder) {
            self.unload();
        } else if self.finished == Some(version) && self.place == *place {
            return Ok(0);
        }
        self.place.clone_from(place);
        let failed = || DiskError::of(DiskAction::Read, &place.path);
        self.data_len = version.len;
        let Some(segment) = OpenSegment::open(place).map_err(failed())? else {
            return Ok(0);
        };
        // A file system that compresses turns zeros inside a batch into a hole.
        let has_inner_hole = segment.data_len < version.len
            && segment.opened.file.next_data(segment.data_len).map_err(failed())? > Some(segment.data_len);
        if !has_inner_hole {
            self.data_len = segment.data_len;
        }
        let is_known = self.conditions == segment.conditions || {
            self.unload();
            self.load(folder, &segment).is_some()
        };
        let is_proved = self.prefix.as_ref().map_or(Ok(is_known), |prefix| segment.begins_with(prefix));
        if !is_proved.map_err(failed())? {
            self.delete(folder);
        }
        self.conditions.clone_from(&segment.conditions);
        if self.is_stuck || space == 0 {
            return Ok(0);
        }
        let from = self.position();
        let version = segment.opened.version;
        let growth = read_growth(segment, self.prefix.as_ref(), limits)?;
        let is_invalid = matches!(growth, Growth::Invalid | Growth::Unsupported { is_corrupt: true });
        self.invalid_reads = if is_invalid { self.invalid_reads.saturating_add(1) } else { 0 };
        if is_invalid && !self.is_corrupt() {
            return Ok(0);
        }
        // A wrong record can make a valid batch look invalid, so only a scan from the start reports corruption.
        if is_invalid && self.loaded_bytes > 0 {
            self.delete(folder);
            return Ok(0);
        }
        let is_preallocated = match growth {
            Growth::Batches(prefix) => {
                let is_preallocated = prefix.scanner.has_met_zeros();
                if self.extend(*prefix, space).is_none() {
                    return Ok(0);
                }
                is_preallocated
            }
            Growth::Nothing { is_preallocated } => is_preallocated,
            Growth::Invalid => false,
            Growth::Unsupported { .. } => {
                self.is_stuck = true;
                false
            }
            Growth::Truncated => {
                self.delete(folder);
                return Ok(0);
            }
        };
        // A hole can begin so soon after the last batch that the zeros before it are no whole header.
        if is_preallocated && !has_inner_hole
            || self.data_len < version.len && self.unscanned_bytes() <= HEADER_UP_TO_MAGIC as u64
        {
            self.data_len = self.position();
        }
        // A write into preallocated space can keep the version that a read has just seen.
        let is_settled = self.seen.replace(version) == Some(version) && !(limits.stop)();
        self.finished = (is_settled || self.position() == version.len).then_some(version);
        Ok(self.position() - from)
    }

    fn delete(&mut self, folder: &ScanFolder) {
        folder.remove(&self.name);
        self.unload();
    }

    /// Returns the frames that add what `scanner` holds to a record, and moves `end` past them.
    fn frames(&self, end: &mut RecordEnd, prefix: &ScannedPrefix, scanner: &SegmentScanner) -> Vec<u8> {
        let mut frames = match end.len {
            0 => end.head(&self.conditions, &self.place.path),
            _ => Vec::new(),
        };
        frames.extend(end.checkpoint(&Checkpoint {
            version: prefix.version,
            position: prefix.position,
            nanos: 0,
            skipped: 0,
            evidence: &prefix.evidence.encode(),
            increment: &scanner.increment_since(&SavedMark::default()),
        }));
        frames
    }

    fn extend(&mut self, mut prefix: ScannedPrefix, space: u64) -> Option<()> {
        let mut end = self.end;
        let frames = self.frames(&mut end, &prefix, &prefix.scanner);
        prefix.scanner = prefix.scanner.continued(prefix.position)?;
        let needed = allocated(end.len) - self.record_bytes();
        self.needed_space = if needed > space { needed } else { 0 };
        self.is_stuck = end.len > MAX_RECORD_BYTES;
        if self.is_stuck || needed > space {
            return None;
        }
        self.pending.extend(frames);
        (self.prefix, self.end) = (Some(prefix), end);
        Some(())
    }

    /// Writes the pending frames. The segment's volume must have been synced since they were read.
    pub(super) fn commit(&mut self, folder: &ScanFolder) -> io::Result<()> {
        let frames = std::mem::take(&mut self.pending);
        if frames.is_empty() {
            return Ok(());
        }
        let was_synced = FileVersion::of(&self.place.path).is_some_and(|version| version.len >= self.position());
        if !was_synced || self.written != self.record_version(folder) {
            self.delete(folder);
            return Ok(());
        }
        let at = self.end.len - frames.len() as u64;
        let file = match at {
            0 => folder.dir.create(&self.name),
            _ => folder.dir.edit(&self.name),
        };
        file.and_then(|file| file.write_all_at(&frames, at)).inspect_err(|_| self.unload())?;
        if at == 0 {
            self.merged_len = self.end.len;
        } else if self.end.len > (self.position() / MERGE_RATIO).max(2 * self.merged_len).max(PAGE_BYTES) {
            self.end = self.merge(folder).unwrap_or(self.end);
            self.merged_len = self.end.len;
        }
        self.written = self.record_version(folder);
        Ok(())
    }

    /// Replaces the record with one checkpoint. Those of a slow partition would otherwise outgrow its batches.
    fn merge(&self, folder: &ScanFolder) -> Option<RecordEnd> {
        let prefix = self.prefix.as_ref()?;
        let bytes = read_record(&folder.dir.read(&self.name).ok()?)?;
        let record = ScanRecord::decode(&bytes).filter(|record| record.end.len == self.end.len)?;
        let scanner =
            record.resume(SegmentScanner::summarizing(self.place.base_offset, prefix.position, self.place.limits))?;
        let mut end = RecordEnd::default();
        let frames = self.frames(&mut end, prefix, &scanner);
        folder.remove(MERGED_NAME);
        folder.dir.create(MERGED_NAME).ok()?.write_all(&frames).ok()?;
        folder.dir.rename(MERGED_NAME, &self.name).ok()?;
        Some(end)
    }
}
