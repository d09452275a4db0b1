//! Defines `LogTarget`: one partition directory to plan, with its file listing, its topic's settings and its checkpoint
//! entries. `discover` creates the targets, and the planners of a recovery and of a repair read them.

use std::ops::RangeInclusive;
use std::path::PathBuf;

use crate::disk::{DiskEntryKind, FileStat, ListedEntry, Storage};
use crate::engine::job::worker_pool::ReadSize;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::evidence::{is_compaction_gap, orphan_index_bases};
use crate::engine::read::file_metadata::file_stamp;
use crate::engine::read::process_crash::{SegmentShortcuts, SkippableSegment};
use crate::engine::read::segment_file::read_epochs;
use crate::engine::read::startup_facts::owner_and_mode;
use crate::engine::store::scans::ScanStore;
use crate::format::file_name::{DirName, FileKind, PartitionFile, segment_file_name};
use crate::format::producer_snapshot::{self, SnapshotEntry};
use crate::log::{FullReadReason, SegmentContext};
use crate::plan::copy_proof::CopyProof;
use crate::plan::preflight::{StartupUser, is_denied_in_partition};
use crate::plan::recovery::{ScanRequest, SegmentLocation};
use crate::plan::{
    DirEntry, EntryKind, FileStamp, PartitionPlan, Quarantine, RecoveryInputs, SegmentSummary, Step, StepAction,
    Verdict,
};
use crate::terms::{FileError, Offset, limits};

/// The suffix of krescue's temporary files. Kafka ignores them.
pub(in crate::engine) const TEMP_SUFFIX: &str = ".krescue.tmp";

/// Checks whether an entry is one of krescue's temporary files. A directory with that suffix is not.
pub(in crate::engine) fn is_temp_file(entry: &ListedEntry) -> bool {
    entry.stat.kind == DiskEntryKind::File && entry.is_utf8 && entry.name.ends_with(TEMP_SUFFIX)
}

pub(in crate::engine) fn remove_temp_step(temp: &FileStamp) -> Step {
    let reason = "left half-written by an interrupted krescue run";
    Step::new(&temp.name, StepAction::Remove { len: temp.len }, Quarantine::Regenerable, reason)
}

/// A partition directory with its listing and its recovery inputs.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(in crate::engine) struct LogTarget {
    /// The index of `log_dir` in `log.dirs`.
    pub(in crate::engine) dir_index: usize,
    pub(in crate::engine) log_dir: PathBuf,
    pub(in crate::engine) dir_name: String,
    pub(in crate::engine) parsed_name: DirName,
    /// The settings and checkpoint entries that affect its recovery.
    pub(in crate::engine) inputs: RecoveryInputs,
    /// Whether a running broker has renamed the directory since its log dir was listed.
    pub(in crate::engine) was_renamed: bool,
    pub(in crate::engine) listing_error: Option<FileError>,
    /// Its entries, without krescue's temporary files.
    pub(in crate::engine) entries: Vec<DirEntry>,
    /// Files whose names are not UTF-8, in lossy form. Java's `File` cannot find them, so Kafka skips them.
    pub(in crate::engine) non_utf8_files: Vec<FileStamp>,
    /// The base offset and length of each segment, in order.
    pub(in crate::engine) segments: Vec<(Offset, u64)>,
    /// Temporary files that an earlier run left.
    pub(in crate::engine) temp_files: Vec<FileStamp>,
    /// Whether nothing suggests that it was ever compacted, so that its offsets should be contiguous.
    pub(in crate::engine) is_gapless: bool,
    /// The offset from which this broker's cleaner has not compacted it; `None` if it is gapless.
    pub(in crate::engine) dirty_from: Option<Offset>,
    /// Whether its topic uses tiered storage, or may.
    pub(in crate::engine) is_tiered: bool,
    /// Whether a truncation below the high watermark needs the operator's decision, even if it deletes no valid record.
    pub(in crate::engine) protects_acknowledged: bool,
    /// Whether the operator has named a repair for it, or another copy to take intact batches from.
    pub(in crate::engine) has_named_repair: bool,
    /// How much of this replica its running leader is proved to have.
    pub(in crate::engine) leader_proof: Option<CopyProof>,
    /// The log end offset that an operator has accepted after a loss of records. That loss is then only a note.
    pub(in crate::engine) accepted_end: Option<Offset>,
    /// The user that Kafka runs as; `None` if that is root or unknown.
    pub(in crate::engine) broker_user: Option<StartupUser>,
    /// Whether `broker_user` lacks a permission that startup needs.
    pub(in crate::engine) lacks_permission: bool,
    /// The bytes of segments that startup would scan, estimated from names and sizes.
    pub(in crate::engine) startup_scan_bytes: u64,
    /// Whether planning it takes a long read or only small ones, which decides its work queue.
    pub(in crate::engine) read_size: ReadSize,
    /// For each large unflushed segment, whether a scan may skip most of it because only the broker's process crashed.
    pub(in crate::engine) shortcuts: SegmentShortcuts,
    /// The base offsets of the flushed segments to read when those are checked for damage too; `None` for all.
    pub(in crate::engine) bases_to_verify: Option<RangeInclusive<Offset>>,
}

impl LogTarget {
    pub(in crate::engine) fn path(&self) -> PathBuf {
        self.log_dir.join(&self.dir_name)
    }

    pub(in crate::engine) fn file_path(&self, offset: Offset, kind: FileKind) -> PathBuf {
        self.path().join(segment_file_name(offset, kind))
    }

    pub(in crate::engine) fn active_base(&self) -> Option<Offset> {
        self.segments.last().map(|(base, _)| *base)
    }

    pub(super) fn segment_len(&self, base_offset: Offset) -> Option<u64> {
        let at = self.segments.binary_search_by_key(&base_offset, |(base, _)| *base).ok()?;
        self.segments.get(at).map(|(_, len)| *len)
    }

    pub(in crate::engine) fn snapshot_offsets(&self) -> impl Iterator<Item = Offset> {
        self.entries
            .iter()
            .filter_map(|entry| PartitionFile::parse(&entry.stamp.name).offset_of_kind(FileKind::Snapshot))
    }

    /// Checks whether Kafka's startup loads a segment without recovering it. `next` is the base offset of the segment
    /// after it, or `None` for the active one.
    pub(in crate::engine) fn is_flushed(&self, next: Option<Offset>) -> bool {
        self.inputs.is_clean() || next.is_some_and(|next| next <= self.inputs.recovery_point_or_zero())
    }

    /// Returns the entry with this name. The entries are sorted by name.
    pub(in crate::engine) fn entry(&self, name: &str) -> Option<&DirEntry> {
        let place = self.entries.partition_point(|entry| entry.stamp.name.as_str() < name);
        self.entries.get(place).filter(|entry| entry.stamp.name == name)
    }

    pub(in crate::engine) fn has_file(&self, offset: Offset, kind: FileKind) -> bool {
        self.entry(&segment_file_name(offset, kind)).is_some()
    }

    /// Checks whether its segments are those of a partition before the first record.
    pub(in crate::engine) fn is_unwritten(&self) -> bool {
        matches!(self.segments.as_slice(), [] | [(Offset(0), 0)])
    }

    /// Checks whether a swap is unfinished. The segments can then overlap or have gaps.
    pub(in crate::engine) fn has_swap_file(&self) -> bool {
        let mut files = self.entries.iter().map(|file| PartitionFile::parse(&file.stamp.name));
        files.any(|file| matches!(file, PartitionFile::Swap { .. }))
    }

    /// Reads the producer snapshot at an offset; `None` if it is missing, unreadable or corrupt.
    pub(in crate::engine) fn read_snapshot(&self, storage: &dyn Storage, offset: Offset) -> Option<Vec<SnapshotEntry>> {
        let entry = self.entry(&segment_file_name(offset, FileKind::Snapshot))?;
        let path = self.path().join(&entry.stamp.name);
        let bytes = read_whole(storage, &path, limits::PRODUCER_SNAPSHOT.bytes());
        producer_snapshot::decode(&bytes.ok()?).ok()
    }

    /// Returns the part of a `SegmentContext` that all its segments share, such as the leader epochs and checkpoints.
    pub(in crate::engine) fn read_log_context(&self, storage: &dyn Storage) -> SegmentContext {
        let files = self.entries.iter().map(|file| (&*file.stamp.name, file.stamp.len));
        SegmentContext {
            epochs: read_epochs(storage, &self.path()),
            is_gapless: self.is_gapless,
            dirty_from: self.dirty_from,
            orphan_index_bases: orphan_index_bases(files),
            checkpoints: [self.inputs.recovery_point, self.inputs.high_watermark],
            ..SegmentContext::default()
        }
    }

    /// Checks whether compaction, now or earlier, can have left the gap between two segments that starts at `from`.
    pub(in crate::engine) fn may_be_compaction_gap(&self, storage: &dyn Storage, from: Offset) -> bool {
        let files = self.entries.iter().map(|file| (&*file.stamp.name, file.stamp.len));
        !self.is_gapless || is_compaction_gap(storage, &self.path(), &self.segments, &orphan_index_bases(files), from)
    }

    /// Returns a request to scan a whole segment without comparing its indexes with the disk.
    pub(in crate::engine) fn scan_request(&self, base_offset: Offset, len: u64) -> ScanRequest {
        ScanRequest {
            base_offset,
            log: SegmentLocation { file: segment_file_name(base_offset, FileKind::Log), start: 0, len },
            offset_index_file: None,
            time_index_file: None,
            limits: self.inputs.config.limits(),
        }
    }

    /// Fills in the fields that depend on the directory listing. With `dir`, the directory's own mode is checked too.
    pub(in crate::engine) fn set_listing(&mut self, dir: Option<&FileStat>, listed: Vec<ListedEntry>) {
        let files = listed.iter().filter(|file| file.stat.kind == DiskEntryKind::File);
        let files = files.map(|file| (file.name.as_str(), &file.stat));
        let mut stats = dir.map(|stat| (".", stat)).into_iter().chain(files);
        let user = self.broker_user.as_ref();
        self.lacks_permission =
            user.is_some_and(|user| stats.any(|(name, stat)| is_denied_in_partition(user, name, owner_and_mode(stat))));
        self.entries = Vec::with_capacity(listed.len());
        self.non_utf8_files.clear();
        self.temp_files.clear();
        for entry in listed {
            let is_temp = is_temp_file(&entry);
            let stamp = file_stamp(entry.name, &entry.stat);
            // Kafka lists snapshots with a different API, and such a name makes its startup fail.
            if !entry.is_utf8 && !stamp.name.ends_with(".snapshot") {
                self.non_utf8_files.push(stamp);
            } else if is_temp {
                self.temp_files.push(stamp);
            } else {
                self.entries.push(DirEntry { kind: to_entry_kind(entry.stat.kind), stamp });
            }
        }
        self.segments = self.find_segments();
        self.startup_scan_bytes = self.scanned_at_startup().map(|(_, len)| len).sum();
    }

    /// Drops this target's listing, so that it is not in memory twice. If the plan's `stamps` are an equal copy, the
    /// listing replaces them, because freeing the newer copy leaves no holes in the heap.
    pub(in crate::engine) fn move_listing_into(&mut self, plan: &mut PartitionPlan) {
        let entries = std::mem::take(&mut self.entries);
        if entries.iter().map(|file| &file.stamp).eq(&plan.stamps) {
            plan.stamps = entries.into_iter().map(|file| file.stamp).collect();
        }
        self.segments = Vec::new();
    }

    fn find_segments(&self) -> Vec<(Offset, u64)> {
        let files = self.entries.iter().filter(|entry| entry.kind == EntryKind::File).map(|entry| &entry.stamp);
        let segment =
            |file: &FileStamp| Some((PartitionFile::parse(&file.name).offset_of_kind(FileKind::Log)?, file.len));
        let mut segments: Vec<(Offset, u64)> = files.filter_map(segment).collect();
        segments.sort();
        segments
    }

    /// Returns the segments that are worth reading. A `-delete` directory has none.
    fn relevant_segments(&self) -> &[(Offset, u64)] {
        if matches!(self.parsed_name, DirName::Delete(_)) { &[] } else { self.segments.as_slice() }
    }

    pub(in crate::engine) fn log_bytes(&self) -> u64 {
        self.relevant_segments().iter().map(|(_, len)| len).sum()
    }

    /// Returns the base offset and the length of each segment that a verification reads besides the unflushed ones.
    pub(in crate::engine) fn segments_to_verify(&self) -> impl Iterator<Item = &(Offset, u64)> {
        let segments = self.relevant_segments();
        segments.iter().filter(|(base, _)| self.bases_to_verify.as_ref().is_none_or(|bases| bases.contains(base)))
    }

    /// Returns the shortcut of the segment, if the request is for the whole file as it was listed.
    pub(in crate::engine) fn shortcut_for(
        &self,
        request: &ScanRequest,
    ) -> Option<&Result<SkippableSegment, FullReadReason>> {
        let (base, shortcut) = self.shortcuts.iter().find(|(base, _)| *base == request.base_offset)?;
        let is_listed = self.segments.binary_search(&(*base, request.log.len)).is_ok();
        (is_listed && request.log == self.scan_request(*base, request.log.len).log).then_some(shortcut)
    }

    /// Makes the next plan read in full what could have been skipped.
    pub(in crate::engine) fn refuse_shortcuts(&mut self, reason: FullReadReason) {
        for (_, shortcut) in self.shortcuts.iter_mut().filter(|(_, shortcut)| shortcut.is_ok()) {
            *shortcut = Err(reason);
        }
    }

    /// Returns the base offset and length of each segment that Kafka scans at startup: after an unclean shutdown those
    /// from the recovery point on, and always those without an offset index.
    pub(in crate::engine) fn scanned_at_startup(&self) -> impl Iterator<Item = &(Offset, u64)> {
        let segments = self.relevant_segments();
        let point = self.inputs.recovery_point_or_zero();
        let at_point = segments.iter().rfind(|(base, _)| *base <= point);
        let first = at_point.map_or(Offset(i64::MIN), |(base, _)| *base);
        let is_unflushed = move |base: Offset| base >= first && !self.inputs.is_clean();
        segments.iter().filter(move |(base, _)| is_unflushed(*base) || !self.has_file(*base, FileKind::Index))
    }

    /// Estimates how much its recovery reads. Where a saved scan covers the batches, only their indexes are read, which
    /// are taken to be `BYTES_PER_INDEX_BYTE` times smaller.
    pub(in crate::engine) fn startup_read_size(&self, scans: Option<&ScanStore>) -> ReadSize {
        const BYTES_PER_INDEX_BYTE: u64 = 400;
        let reads = ReadSize::from_bytes(self.startup_scan_bytes);
        if reads != ReadSize::Long {
            return reads;
        }
        let Some(scans) = scans else { return reads };
        let paths = self.scanned_at_startup().map(|(base, _)| self.file_path(*base, FileKind::Log));
        let covered: u64 = paths.map(|path| scans.covered_bytes(&path)).sum();
        ReadSize::from_bytes(self.startup_scan_bytes.saturating_sub(covered) + covered / BYTES_PER_INDEX_BYTE)
    }

    /// Returns a plan that has the checkpoint entries and the listing, but no steps and no segments.
    pub(in crate::engine) fn empty_plan(&self, verdict: Verdict) -> PartitionPlan {
        let partition = self.parsed_name.partition().cloned();
        PartitionPlan {
            recovery_point: self.inputs.recovery_point,
            high_watermark: self.inputs.high_watermark,
            config: self.inputs.config,
            stamps: self.entries.iter().map(|entry| entry.stamp.clone()).collect(),
            ..PartitionPlan::of(self.dir_name.clone(), partition, verdict)
        }
    }

    pub(in crate::engine) fn plan_with_unread_segments(&self, verdict: Verdict) -> PartitionPlan {
        let segments = self.segments.iter().map(|(base, len)| SegmentSummary::unread(*base, *len)).collect();
        PartitionPlan { segments, ..self.empty_plan(verdict) }
    }
}

pub(in crate::engine) fn to_entry_kind(kind: DiskEntryKind) -> EntryKind {
    match kind {
        DiskEntryKind::File => EntryKind::File,
        DiskEntryKind::Dir => EntryKind::Dir,
        DiskEntryKind::Other => EntryKind::Other,
    }
}
