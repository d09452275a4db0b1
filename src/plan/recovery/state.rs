//! The mutable state of the state machine that simulates Kafka's recovery of one log, with rollback.
//!
//! A phase of the recovery that lacks data is rolled back to its `mark`, and runs again once the caller has read the
//! data.

use std::collections::BTreeSet;
use std::mem::take;
use std::ops::Bound::{Excluded, Unbounded};
use std::ops::Range;
use std::sync::Arc;

use super::need::{Interrupt, LookupRequest, SegmentLocation, SuppliedFacts};
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::log::{Finding, LeaderEpochs, OffsetIndexSearch, OffsetLookup, SegmentScan};
use crate::plan::virtual_dir::{UndoMap, VirtualDir, VirtualFile};
use crate::plan::{LossReason, SegmentSummary, Truncation};
use crate::terms::{Offset, Position};

/// A segment that was loaded.
#[derive(Debug, Clone, Copy)]
pub(super) struct LoadedSegment {
    /// The length of its `.log` in bytes, after the truncations so far.
    pub(super) len: u64,
    /// The offset after its last valid batch, once it was scanned.
    pub(super) next_offset: Option<Offset>,
}

/// The valid data that Kafka's recovery would delete.
#[derive(Debug, Clone, Default)]
pub(super) struct RecoveryLoss {
    pub(super) reasons: Vec<LossReason>,
    pub(super) bytes: u64,
    pub(super) records: Option<u64>,
    pub(super) segments: u64,
}

impl RecoveryLoss {
    pub(super) fn add(&mut self, reason: LossReason, bytes: u64, records: Option<u64>) {
        // One unknown count makes the total unknown.
        let records_so_far = if self.reasons.is_empty() { Some(0) } else { self.records };
        self.records = records_so_far.zip(records).map(|(so_far, more)| so_far + more);
        self.reasons.push(reason);
        self.bytes += bytes;
    }

    /// Checks whether all the loss is in the batches and segments that follow a truncation point.
    pub(super) fn is_only_after_cut(&self) -> bool {
        self.reasons.iter().all(|reason| matches!(reason, LossReason::BatchesBehindCut | LossReason::LaterSegments))
    }
}

/// What the machine does next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum RecoveryPhase {
    /// Reads the epoch file, removes temporary files.
    #[default]
    Begin,
    /// Loads the segment at this index of the sorted `.log` names.
    Load(usize),
    /// Recovers the unflushed segment from this base offset on.
    Recover(Offset),
    /// Finds the log's end, trims epochs, rebuilds producers.
    Finish,
    /// Drops planned writes whose bytes are already on disk.
    Compare,
    Done,
}

/// All that changes while the machine runs.
#[derive(Debug, Clone, Default)]
pub(super) struct RecoveryState {
    pub(super) phase: RecoveryPhase,
    /// The in-memory model of the partition directory, with the changes so far.
    pub(super) dir: VirtualDir,
    /// The base offset and the name of each `.log`, in the order of loading.
    pub(super) log_files: Arc<[(Offset, String)]>,
    pub(super) segments: UndoMap<Offset, LoadedSegment>,
    pub(super) epochs: Arc<LeaderEpochs>,
    /// Whether a scanned segment had an epoch that the epoch file lacked.
    pub(super) adds_epochs: bool,
    /// The snapshots that Kafka listed before it loaded the segments. Only these are deleted with their segments.
    pub(super) listed_snapshots: Arc<BTreeSet<Offset>>,
    /// The snapshots on disk that producers were loaded from.
    pub(super) loaded_snapshots: BTreeSet<Offset>,
    /// The empty snapshots that Kafka writes if a cleanly closed log has no snapshot.
    pub(super) empty_snapshots: BTreeSet<Offset>,
    pub(super) findings: Vec<Finding>,
    pub(super) loss: RecoveryLoss,
    pub(super) summaries: UndoMap<Offset, SegmentSummary>,
    pub(super) log_start_offset: Option<Offset>,
    pub(super) log_end_offset: Option<Offset>,
    pub(super) scan_bytes: u64,
    pub(super) truncation: Option<Truncation>,
    /// The segment at which Kafka's scan from the recovery point begins, or `None` if there is no such scan.
    pub(super) first_unflushed: Option<Offset>,
    /// The last segment, if the whole log is deleted because it ends below its log start offset.
    pub(super) deleted_last_base: Option<Offset>,
    /// The `.swap` files that Kafka deletes, because their compaction or split had not written all its files.
    pub(super) incomplete_swaps: BTreeSet<String>,
    /// The offsets whose files a completed swap replaces.
    pub(super) swap_range: Option<Range<Offset>>,
    /// The segments that are scanned on opening, each with the kind of its missing or corrupt index.
    pub(super) scanned_on_open: UndoMap<Offset, FileKind>,
    /// The base offsets of the segments that were split because their offsets span more than 2^31.
    pub(super) split_bases: BTreeSet<Offset>,
    /// The base offsets of the segments that those splits made.
    pub(super) pieces: BTreeSet<Offset>,
    /// The segments whose scans a split in this phase has made obsolete.
    pub(super) stale_scans: Vec<Offset>,
    /// The last file that the `Compare` phase has compared with the disk.
    pub(super) last_compared: Option<String>,
}

/// A copy of the small parts of a [`RecoveryState`]. The large parts keep their own undo logs.
#[derive(Debug)]
pub(super) struct RollbackPoint {
    small_parts: RecoveryState,
    finding_count: usize,
}

impl RecoveryState {
    pub(super) fn new(dir: VirtualDir) -> Self {
        Self { dir, ..Self::default() }
    }

    /// Returns a state with the same files and segments, for a trial whose changes are thrown away.
    pub(super) fn scratch_copy(&self) -> Self {
        Self { segments: self.segments.clone(), ..Self::new(self.dir.clone()) }
    }

    /// Commits the changes so far and returns the point to roll back to.
    ///
    /// A log can have thousands of segments, and a phase changes one. Copying the whole state would cost more than
    /// scanning that segment.
    pub(super) fn mark(&mut self) -> RollbackPoint {
        self.stale_scans.clear();
        self.dir.mark();
        self.segments.mark();
        self.summaries.mark();
        self.scanned_on_open.mark();
        RollbackPoint { small_parts: self.small_parts(), finding_count: self.findings.len() }
    }

    /// Returns a copy in which the large parts are empty.
    fn small_parts(&self) -> Self {
        Self {
            dir: VirtualDir::default(),
            segments: UndoMap::default(),
            summaries: UndoMap::default(),
            scanned_on_open: UndoMap::default(),
            findings: Vec::new(),
            log_files: Arc::clone(&self.log_files),
            epochs: Arc::clone(&self.epochs),
            listed_snapshots: Arc::clone(&self.listed_snapshots),
            loaded_snapshots: self.loaded_snapshots.clone(),
            empty_snapshots: self.empty_snapshots.clone(),
            loss: self.loss.clone(),
            truncation: self.truncation.clone(),
            incomplete_swaps: self.incomplete_swaps.clone(),
            swap_range: self.swap_range.clone(),
            split_bases: self.split_bases.clone(),
            pieces: self.pieces.clone(),
            stale_scans: self.stale_scans.clone(),
            last_compared: self.last_compared.clone(),
            ..*self
        }
    }

    /// Reverts all changes since `mark`, which must be the latest one. Findings are append-only.
    pub(super) fn roll_back(&mut self, mark: RollbackPoint) {
        self.dir.roll_back();
        self.segments.roll_back();
        self.summaries.roll_back();
        self.scanned_on_open.roll_back();
        self.findings.truncate(mark.finding_count);
        *self = Self {
            dir: take(&mut self.dir),
            segments: take(&mut self.segments),
            summaries: take(&mut self.summaries),
            scanned_on_open: take(&mut self.scanned_on_open),
            findings: take(&mut self.findings),
            ..mark.small_parts
        };
    }

    /// Returns the base offset and the length of each segment after `base`.
    pub(super) fn segments_after(&self, base: Offset) -> impl Iterator<Item = (Offset, u64)> {
        self.segments.range((Excluded(base), Unbounded)).map(|(base, segment)| (*base, segment.len))
    }

    /// Returns the base offsets from the segment that contains `offset` onward, or all of them if no segment does.
    pub(super) fn segments_from(&self, offset: Offset) -> impl Iterator<Item = Offset> {
        let floor = self.segments.range(..=offset).next_back().map_or(Offset(i64::MIN), |(base, _)| *base);
        self.segments.range(floor..).map(|(base, _)| *base)
    }

    /// Lists the `.log` files, in the order in which they are loaded.
    pub(super) fn list_log_files(&mut self) {
        let log_file = |name: &str| Some((PartitionFile::parse(name).offset_of_kind(FileKind::Log)?, name.to_owned()));
        self.log_files = self.dir.names().filter_map(log_file).collect();
    }

    pub(super) fn remove_segment_files(&mut self, base: Offset) {
        self.segments.remove(base);
        for kind in [FileKind::Log, FileKind::Index, FileKind::TimeIndex, FileKind::TxnIndex] {
            self.dir.remove(&name_of(base, kind));
        }
    }

    /// Removes a segment's files, and its snapshot if that is one of the `listed_snapshots`.
    pub(super) fn remove_segment(&mut self, base: Offset) {
        self.remove_segment_files(base);
        if self.listed_snapshots.contains(&base) {
            Arc::make_mut(&mut self.listed_snapshots).remove(&base);
            self.dir.remove(&name_of(base, FileKind::Snapshot));
        }
    }

    /// Returns whether a split segment is still part of the log, other than as its own first piece.
    pub(super) fn keeps_split_original(&self) -> bool {
        self.split_bases.difference(&self.pieces).any(|base| self.segments.contains_key(base))
    }

    /// Returns the name that the file `name` has on disk, before any planned rename.
    pub(super) fn name_on_disk(&self, name: &str) -> String {
        self.dir.source(name).unwrap_or(name).to_owned()
    }

    pub(super) fn log_location(&self, base: Offset) -> SegmentLocation {
        let name = name_of(base, FileKind::Log);
        match self.dir.get(&name) {
            Some(VirtualFile::OnDisk { source, start, len }) => {
                SegmentLocation { file: source.clone(), start: *start, len: *len }
            }
            // New segments are empty.
            _ => SegmentLocation { file: name, start: 0, len: 0 },
        }
    }

    /// Looks up `offset` in the offset index of segment `base`, as the changes so far have left that index. An index on
    /// disk is searched by the caller, so this returns `Interrupt` until `facts` has the answer.
    pub(super) fn look_up(
        &self,
        facts: &SuppliedFacts,
        base: Offset,
        offset: Offset,
    ) -> Result<OffsetLookup, Interrupt> {
        let position = match self.dir.get(&name_of(base, FileKind::Index)) {
            Some(VirtualFile::OnDisk { source, len, .. }) if *len > 0 => {
                facts.lookup(LookupRequest { file: source.clone(), len: *len, base_offset: base, offset })?
            }
            Some(VirtualFile::New(content)) => {
                let bytes = content.bytes.as_deref().unwrap_or_default();
                OffsetIndexSearch::new(bytes, base).lookup(offset)
            }
            _ => Position(0),
        };
        Ok(OffsetLookup { offset, position })
    }

    /// Puts a scan into its segment's summary. A segment that is scanned twice counts once in `scan_bytes`.
    pub(super) fn record_scan(&mut self, scan: &SegmentScan) {
        let Some(&SegmentSummary { bytes, scanned, .. }) = self.summaries.get(&scan.base_offset) else {
            return;
        };
        if !scanned {
            self.scan_bytes += scan.file_len;
        }
        let summary = SegmentSummary { bytes, scanned: true, shortcut: scan.shortcut, ..SegmentSummary::of_scan(scan) };
        self.summaries.insert(scan.base_offset, summary);
    }
}

pub(super) fn name_of(base_offset: Offset, kind: FileKind) -> String {
    segment_file_name(base_offset, kind)
}
