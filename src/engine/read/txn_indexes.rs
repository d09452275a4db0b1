//! Finds wrong transaction indexes of the segments that startup does not recover.
//!
//! A segment without aborted transactions has no `.txnindex`, so only its ABORT markers show whether a missing file was
//! deleted. A check cannot read all segments. It walks the batch headers of as many as its budget allows, first where
//! the other files point to an abort, and remembers the results as *notes* in the state dir. The `prescan` service
//! walks the rest while the broker is running.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::dir_facts::read_whole;
use super::log_end::last_indexed_position;
use super::segment_file::{SegmentFile, read_epochs};
use crate::disk::{PAGE_BYTES, ReadRateLimiter, RealStorage, Storage, map_parallel_reads};
use crate::engine::store::scans::aborts::{AbortNote, AbortNotes, IndexComparison, IndexVersion};
use crate::format::control_record::decode_end_txn_marker;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, leading_offset, segment_file_name,
};
use crate::format::record_batch::{HEADER_LEN, MAGIC};
use crate::format::{offset_index, producer_snapshot, txn_index};
use crate::log::{Finding, FindingCode, SegmentSource as _, Severity, header_at, valid_header_at};
use crate::plan::preflight::{Problem, ProblemKind, not_checked};
use crate::plan::salvage::AbortTracker;
use crate::plan::{FileStamp, LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan, Verdict};
use crate::terms::{CommandLine, Offset, Order, limits};

/// The most segments of which a check reads only the end, as a sample.
const MAX_SAMPLES: usize = 32;
/// About this many bytes are read of each.
const SAMPLE_BYTES: u64 = 256 << 10;
/// The bytes that a check may read.
const BUDGET_BYTES: u64 = MAX_SAMPLES as u64 * SAMPLE_BYTES;
/// Opening the files of a segment costs as much as reading this many bytes.
const MIN_COST_BYTES: u64 = 64 << 10;
/// A sample is left out if the offset index leads to no batch within this many bytes of the end.
const MAX_SAMPLE_BYTES: u64 = 2 << 20;
/// A walk waits for its rate limit after this many bytes.
const RATE_LIMIT_STEP_BYTES: u64 = 1 << 20;

/// Why the index of a segment may be wrong, the strongest reason first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    Malformed,
    /// The partition has transactions. The larger index of the two neighbors has this many bytes, and more sort first.
    Missing(Reverse<u64>),
    /// The file may lack its last entries.
    MayBeShort,
    /// The cluster has transactions, but this partition shows none. Its producers may have expired from the snapshots.
    /// Most partitions are like that, so these segments are only counted.
    NoTransactionSeen,
}

/// How much of a segment this check reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ReadExtent {
    Nothing,
    End,
    Whole,
}

/// The result of checking the indexes that Kafka does not rebuild at startup.
#[derive(Debug, Default)]
pub(crate) struct TxnIndexCheck {
    pub(crate) problems: Vec<Problem>,
    /// How many segments that may have transactions were not compared to their end.
    pub(crate) unread_segments: u64,
}

/// A flushed segment whose index may be wrong.
struct Suspect<'a> {
    log_dir: &'a Path,
    log: &'a PartitionPlan,
    offsets: Range<Offset>,
    segment: &'a FileStamp,
    offset_index: Option<&'a FileStamp>,
    /// The length and modification time of its `.txnindex`; `None` if it has none.
    txn_index: IndexVersion,
    suspicion: Suspicion,
    extent: ReadExtent,
    /// Whether the read ends if it costs far more than the estimate.
    is_budgeted: bool,
    note: AbortNote,
}

type NotesByLogDir<'a> = BTreeMap<&'a Path, AbortNotes>;

pub(in crate::engine) fn wrong_txn_index_finding(base: Offset) -> Finding {
    let text = "The transaction index is missing or does not match the ABORT markers of its segment. Consumers with \
                read_committed get aborted records, or miss committed ones. Kafka does not check this at startup.";
    Finding::new(FindingCode::IndexCorrupt, Severity::Warning, text)
        .file(segment_file_name(base, FileKind::TxnIndex))
        .next(format!("Stop the broker and run {} to rebuild it.", CommandLine::verify().fix()))
}

/// Checks the transaction indexes of the segments that `scan` has not read.
///
/// `may_have_transactions` is about the cluster. `applied` yields the plans of the finished jobs, newest first.
pub(crate) fn check_txn_indexes(
    storage: &dyn Storage,
    scan: &RecoveryPlan,
    state_dir: Option<&Path>,
    may_have_transactions: bool,
    applied: impl Iterator<Item = RecoveryPlan>,
) -> TxnIndexCheck {
    let dir_notes = load_notes(scan, state_dir);
    let mut suspects = find_suspects(storage, scan, &dir_notes, may_have_transactions);
    skip_recovered(storage, scan, applied, &mut suspects);
    let mut undecided: Vec<_> =
        suspects.iter_mut().filter(|suspect| suspect.suspicion != Suspicion::NoTransactionSeen).collect();
    let is_conclusive = |outcome| matches!(outcome, IndexComparison::Right | IndexComparison::Wrong);
    undecided.retain(|suspect| !suspect.noted_outcome(storage).is_some_and(is_conclusive));
    spend_budget(&mut undecided);
    let unlimited = ReadRateLimiter::unlimited();
    let outcomes = map_parallel_reads(&suspects, |suspect| suspect.compare(storage, &unlimited));
    save_notes(&dir_notes, state_dir, &suspects, &outcomes);
    summarize_outcomes(&suspects, outcomes)
}

impl TxnIndexCheck {
    /// Returns what earlier checks prove about the partitions of `listing`. It reads no batch.
    pub(crate) fn from_earlier_checks(storage: &dyn Storage, listing: &RecoveryPlan, state_dir: Option<&Path>) -> Self {
        let mut dir_notes = load_notes(listing, state_dir);
        dir_notes.retain(|_, notes| !notes.0.is_empty());
        let logs = served_logs(listing).filter(|(log_dir, _)| dir_notes.contains_key(log_dir));
        let segments = logs.flat_map(|(log_dir, log)| flushed_segments(log_dir, log, &dir_notes));
        let wrong = segments.filter(|suspect| suspect.noted_outcome(storage) == Some(IndexComparison::Wrong));
        Self { problems: wrong.map(|suspect| suspect.wrong_index_problem()).collect(), unread_segments: 0 }
    }

    /// Checks whether an earlier check has found a wrong index in `log_dir`. It may have been rebuilt since.
    pub(crate) fn has_noted_wrong_index(state_dir: &Path, log_dir: &Path) -> bool {
        let notes = AbortNotes::load(state_dir, log_dir);
        notes.0.values().any(|note| matches!(note.compared, Some((_, IndexComparison::Wrong))))
    }

    /// Walks about `bytes` of what earlier checks have left, and at least one segment. The broker may be running.
    /// Only partitions that show transactions are read and counted.
    pub(crate) fn check_next_segments(
        storage: &dyn Storage,
        listing: &RecoveryPlan,
        state_dir: &Path,
        bytes: u64,
        rate_limit: &ReadRateLimiter,
    ) -> Self {
        let dir_notes = load_notes(listing, Some(state_dir));
        let mut suspects = find_suspects(storage, listing, &dir_notes, false);
        let mut spent = 0;
        for suspect in &mut suspects {
            if spent <= bytes && suspect.noted_outcome(storage).is_none() {
                suspect.extent = ReadExtent::Whole;
                spent += suspect.cost(ReadExtent::Whole);
            }
        }
        let outcomes: Vec<_> = suspects.iter().map(|suspect| suspect.compare(storage, rate_limit)).collect();
        save_notes(&dir_notes, Some(state_dir), &suspects, &outcomes);
        let mut check = Self::default();
        for (suspect, outcome) in suspects.iter().zip(outcomes) {
            match outcome {
                IndexComparison::Wrong => check.problems.push(suspect.wrong_index_problem()),
                IndexComparison::Incomplete if suspect.extent == ReadExtent::Nothing => check.unread_segments += 1,
                _ => {}
            }
        }
        check
    }
}

fn load_notes<'a>(plan: &'a RecoveryPlan, state_dir: Option<&Path>) -> NotesByLogDir<'a> {
    let load = |dir: &'a LogDirPlan| Some((dir.path.as_path(), AbortNotes::load(state_dir?, &dir.path)));
    plan.log_dirs.iter().filter(|dir| !dir.partitions.is_empty()).filter_map(load).collect()
}

/// Replaces the notes with those of `suspects`, and so forgets the segments that are gone.
fn save_notes(
    old_notes: &NotesByLogDir<'_>,
    state_dir: Option<&Path>,
    suspects: &[Suspect<'_>],
    outcomes: &[IndexComparison],
) {
    let Some(state_dir) = state_dir else { return };
    for (log_dir, old) in old_notes {
        let mut notes = AbortNotes::default();
        for (suspect, &outcome) in suspects.iter().zip(outcomes).filter(|(suspect, _)| suspect.log_dir == *log_dir) {
            let mut note = suspect.note;
            if suspect.extent != ReadExtent::Nothing && outcome != IndexComparison::Incomplete {
                note.compared = Some((suspect.txn_index, outcome));
            }
            if note != AbortNote::default() {
                notes.0.insert(suspect.note_key(), note);
            }
        }
        if notes != *old {
            notes.save(state_dir, log_dir);
        }
    }
}

/// Turns the outcome for each suspect into problems, and counts the segments that were not compared to their end.
fn summarize_outcomes(suspects: &[Suspect<'_>], outcomes: Vec<IndexComparison>) -> TxnIndexCheck {
    let mut check = TxnIndexCheck::default();
    let mut has_deleted_index = false;
    let mut unchecked = BTreeSet::new();
    for (suspect, outcome) in suspects.iter().zip(outcomes) {
        match outcome {
            IndexComparison::Right => {}
            IndexComparison::Wrong => {
                has_deleted_index |= suspect.lacks_index();
                check.problems.push(suspect.wrong_index_problem());
            }
            IndexComparison::Unreadable if suspect.suspicion == Suspicion::Malformed || suspect.lacks_index() => {
                check.problems.push(suspect.unreadable_problem());
            }
            IndexComparison::Unreadable | IndexComparison::Incomplete => {
                check.unread_segments += 1;
                if suspect.lacks_index() {
                    unchecked.insert((suspect.log_dir, suspect.log.dir_name.as_str()));
                }
            }
        }
    }
    // Whatever has deleted one index may have deleted all.
    if has_deleted_index {
        check.problems.extend(unchecked.into_iter().map(|(log_dir, name)| unchecked_partition_problem(log_dir, name)));
    }
    check
}

/// Decides how much is read of each of the sorted `suspects`. One with a malformed index is always read whole.
///
/// Half of the budget goes to whole segments, whose results are remembered. The ends of the others come next, and the
/// rest goes to whole segments again.
fn spend_budget(suspects: &mut [&mut Suspect<'_>]) {
    let (malformed, others) =
        suspects.split_at_mut(suspects.partition_point(|suspect| suspect.suspicion == Suspicion::Malformed));
    for suspect in malformed {
        suspect.extent = ReadExtent::Whole;
    }
    let mut spent = 0;
    for (extent, budget, max_segments) in [
        (ReadExtent::Whole, BUDGET_BYTES / 2, usize::MAX),
        (ReadExtent::End, BUDGET_BYTES, MAX_SAMPLES),
        (ReadExtent::Whole, BUDGET_BYTES, usize::MAX),
    ] {
        for suspect in others.iter_mut().filter(|suspect| suspect.extent != ReadExtent::Whole).take(max_segments) {
            let total = spent - suspect.cost(suspect.extent) + suspect.cost(extent);
            if total <= budget {
                suspect.extent = extent;
                suspect.is_budgeted = true;
                spent = total;
            }
        }
    }
}

fn unchecked_partition_problem(log_dir: &Path, dir_name: &str) -> Problem {
    let text = format!(
        "A transaction index on this broker is missing, and krescue has not checked whether {dir_name} has lost any."
    );
    let problem = not_checked(text).dir(log_dir).partition(dir_name);
    Problem { kind: ProblemKind::TxnIndexesUnread, ..problem }
}

/// Drops the suspects whose indexes an `applied` recovery has rebuilt since the broker last ran, to spare their read.
fn skip_recovered(
    storage: &dyn Storage,
    scan: &RecoveryPlan,
    applied: impl Iterator<Item = RecoveryPlan>,
    suspects: &mut Vec<Suspect<'_>>,
) {
    let recovered: Vec<_> = scan.log_dirs.iter().filter(|dir| dir.was_marked_by_krescue(scan.kafka_version)).collect();
    if recovered.is_empty() || suspects.is_empty() {
        return;
    }
    for plan in applied.filter(|plan| plan.act == PlanKind::Recover) {
        for earlier in &plan.log_dirs {
            let Some(current) = recovered.iter().find(|current| current.path == earlier.path) else {
                continue;
            };
            let Some(marked_at) = written_at(current, CLEAN_SHUTDOWN_MARKER) else { continue };
            let has_broker_run =
                written_at(current, HIGH_WATERMARK_CHECKPOINT) != written_at(earlier, HIGH_WATERMARK_CHECKPOINT);
            if has_broker_run {
                return;
            }
            let rebuilt = rebuilt_segments(earlier);
            suspects.retain(|suspect| {
                let was_rebuilt = suspect.log_dir == current.path
                    && rebuilt.contains(&(suspect.log.dir_name.as_str(), suspect.offsets.start));
                !was_rebuilt || suspect.suspicion == Suspicion::Malformed || suspect.has_changed(storage, marked_at)
            });
        }
    }
}

/// Returns the modification time of a top-level file, in ns.
fn written_at(dir: &LogDirPlan, name: &str) -> Option<i64> {
    Some(dir.stamp(name)?.mtime_ns)
}

/// Returns the partition dir and the base offset of each segment that an applied recovery has read.
fn rebuilt_segments(dir: &LogDirPlan) -> BTreeSet<(&str, Offset)> {
    let mut rebuilt = BTreeSet::new();
    for log in dir.partitions.iter().filter(|log| log.verdict.reaches_end()) {
        let scanned = log.segments.iter().filter(|segment| segment.scanned);
        rebuilt.extend(scanned.map(|segment| (log.dir_name.as_str(), segment.base_offset)));
    }
    rebuilt
}

/// Returns the partitions that Kafka will serve, with their log dirs. Damaged ones are left out, because their salvage
/// checks the transactions.
fn served_logs(plan: &RecoveryPlan) -> impl Iterator<Item = (&Path, &PartitionPlan)> {
    let logs = plan.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (dir.path.as_path(), log)));
    logs.filter(|(_, log)| {
        matches!(DirName::parse(&log.dir_name), DirName::Normal(_))
            && (log.verdict.reaches_end() || matches!(log.verdict, Verdict::Skipped { .. }))
            && log.findings.iter().all(|finding| finding.damage.is_none())
    })
}

fn files_of(log: &PartitionPlan, kind: FileKind) -> BTreeMap<Offset, &FileStamp> {
    let files = log.stamps.iter().filter(|stamp| stamp.name.ends_with(kind.suffix()));
    files.filter_map(|stamp| Some((leading_offset(&stamp.name)?, stamp))).collect()
}

/// Returns the segments that startup does not read, with their notes. It reads no file.
fn flushed_segments<'a>(log_dir: &'a Path, log: &'a PartitionPlan, dir_notes: &NotesByLogDir<'_>) -> Vec<Suspect<'a>> {
    let [files, offset_indexes, txn_indexes] =
        [FileKind::Log, FileKind::Index, FileKind::TxnIndex].map(|kind| files_of(log, kind));
    let txn_index_len = |number: usize| Some(txn_indexes.get(&log.segments.get(number)?.base_offset)?.len);
    let mut suspects = Vec::new();
    for (number, segment) in log.segments.iter().enumerate() {
        let base = segment.base_offset;
        let end = log.segments.get(number + 1).map(|next| next.base_offset).or(log.log_end_offset);
        let (Some(end), Some(&file)) = (end, files.get(&base)) else { continue };
        if segment.scanned || segment.bytes == 0 {
            continue;
        }
        let txn_index = txn_indexes.get(&base).map(|stamp| (stamp.len, stamp.mtime_ns));
        let neighbor = number.checked_sub(1).and_then(txn_index_len).max(txn_index_len(number + 1));
        let mut suspect = Suspect {
            log_dir,
            log,
            offsets: base..end,
            segment: file,
            offset_index: offset_indexes.get(&base).copied(),
            txn_index,
            suspicion: txn_index.map_or(Suspicion::Missing(Reverse(neighbor.unwrap_or(0))), |_| Suspicion::MayBeShort),
            extent: ReadExtent::Nothing,
            is_budgeted: false,
            note: AbortNote::default(),
        };
        suspect.note =
            dir_notes.get(log_dir).and_then(|notes| notes.0.get(&suspect.note_key())).copied().unwrap_or_default();
        suspects.push(suspect);
    }
    suspects
}

/// Returns the suspects, the strongest suspicion first.
fn find_suspects<'a>(
    storage: &dyn Storage,
    plan: &'a RecoveryPlan,
    dir_notes: &NotesByLogDir<'_>,
    may_have_transactions: bool,
) -> Vec<Suspect<'a>> {
    let logs: Vec<_> = served_logs(plan).collect();
    let suspects_by_log = map_parallel_reads(&logs, |&(log_dir, log)| {
        let mut suspects = flushed_segments(log_dir, log, dir_notes);
        // Kafka writes a snapshot at each roll. Whatever has deleted them all may have deleted the indexes too.
        let lacks_snapshots = log.segments.len() > 1 && files_of(log, FileKind::Snapshot).is_empty();
        let shows_transactions = !files_of(log, FileKind::TxnIndex).is_empty()
            || may_have_transactions && lacks_snapshots
            || suspects.iter().any(|suspect| suspect.note.last_abort.is_some())
            || !suspects.is_empty() && has_transactional_producer(storage, log_dir, log) == Some(true);
        if !shows_transactions && !may_have_transactions {
            return Vec::new();
        }
        for suspect in &mut suspects {
            if shows_transactions {
                suspect.inspect_index(storage);
            } else {
                suspect.suspicion = Suspicion::NoTransactionSeen;
            }
        }
        suspects
    });
    let mut suspects: Vec<_> = suspects_by_log.into_iter().flatten().collect();
    suspects.order_by_key(|suspect| suspect.suspicion);
    suspects
}

/// Checks whether a producer of the newest snapshot has ended a transaction.
fn has_transactional_producer(storage: &dyn Storage, log_dir: &Path, log: &PartitionPlan) -> Option<bool> {
    let (offset, &FileStamp { len, .. }) = files_of(log, FileKind::Snapshot).pop_last()?;
    if len <= producer_snapshot::HEADER_LEN as u64 || len > SAMPLE_BYTES {
        return None;
    }
    let path = log_dir.join(&log.dir_name).join(segment_file_name(offset, FileKind::Snapshot));
    let producers = producer_snapshot::decode(&read_whole(storage, &path, SAMPLE_BYTES).ok()?).ok()?;
    Some(producers.iter().any(|producer| producer.coordinator_epoch >= 0))
}

/// Checks whether a `.txnindex` cannot be Kafka's. Kafka creates the file with its first entry, and appends in the
/// order of the markers.
fn is_malformed(bytes: &[u8], offsets: &Range<Offset>) -> bool {
    bytes.is_empty()
        || !bytes.len().is_multiple_of(txn_index::ENTRY_LEN)
        || !txn_index::decode(bytes).is_sorted_by(|a, b| a.last_offset < b.last_offset)
        || txn_index::decode(bytes)
            .any(|abort| abort.first_offset >= abort.last_offset || !offsets.contains(&abort.last_offset))
}

impl Suspect<'_> {
    fn dir(&self) -> PathBuf {
        self.log_dir.join(&self.log.dir_name)
    }

    fn path(&self, kind: FileKind) -> PathBuf {
        self.dir().join(segment_file_name(self.offsets.start, kind))
    }

    /// Checks whether the index may have been written or deleted after the time `since_ns`.
    fn has_changed(&self, storage: &dyn Storage, since_ns: i64) -> bool {
        let stat = storage.stat(&self.path(FileKind::TxnIndex)).or_else(|_| storage.stat(&self.dir()));
        !stat.is_ok_and(|stat| stat.mtime_ns <= since_ns)
    }

    fn lacks_index(&self) -> bool {
        matches!(self.suspicion, Suspicion::Missing(_))
    }

    /// Returns the key of its note. It changes if the segment does, or if a recovery rebuilds its indexes.
    fn note_key(&self) -> String {
        let FileStamp { inode, len, mtime_ns, .. } = self.segment;
        format!("{inode} {len} {mtime_ns} {}", self.offset_index.map_or(0, |stamp| stamp.mtime_ns))
    }

    /// Notes the last abort of an index that was not compared yet, or that the index is malformed.
    fn inspect_index(&mut self, storage: &dyn Storage) {
        let is_compared = self.note.compared == Some((self.txn_index, IndexComparison::Right));
        if self.txn_index.is_none() || is_compared {
            return;
        }
        let Some(bytes) = self.read_index(storage) else { return };
        if is_malformed(&bytes, &self.offsets) {
            self.suspicion = Suspicion::Malformed;
        } else {
            self.note.last_abort = txn_index::decode(&bytes).map(|abort| abort.last_offset).max();
        }
    }

    /// Returns the result of an earlier comparison of the same index. A missing index that listed an abort earlier is
    /// wrong, because Kafka deletes an index only together with its segment.
    fn noted_outcome(&self, storage: &dyn Storage) -> Option<IndexComparison> {
        let outcome = match self.note {
            AbortNote { compared: Some((index, outcome)), .. } if index == self.txn_index => outcome,
            AbortNote { last_abort: Some(abort), .. }
                if self.txn_index.is_none() && abort >= self.log_start(storage) =>
            {
                IndexComparison::Wrong
            }
            _ => return None,
        };
        (outcome != IndexComparison::Wrong || self.are_files_unchanged()).then_some(outcome)
    }

    /// Checks that a running broker has not replaced or deleted the files, which it does one by one.
    fn are_files_unchanged(&self) -> bool {
        let txn_index = RealStorage.stat(&self.path(FileKind::TxnIndex)).ok().map(|stat| (stat.len, stat.mtime_ns));
        txn_index == self.txn_index
            && RealStorage.stat(&self.path(FileKind::Log)).is_ok_and(|stat| stat.inode == self.segment.inode)
    }

    /// Returns the offset before which the cleaner may have dropped index entries: the log start offset. The leader
    /// epoch checkpoint can show a new one first.
    fn log_start(&self, storage: &dyn Storage) -> Offset {
        let first_epoch = read_epochs(storage, &self.dir()).first().map(|entry| entry.start_offset);
        first_epoch.max(self.log.log_start_offset).unwrap_or_default()
    }

    /// Estimates the bytes of a walk over the headers, if that skips most of the segment. Each batch that starts in
    /// another page has an entry in the offset index.
    fn header_walk_bytes(&self) -> Option<u64> {
        let entries = self.offset_index?.len / offset_index::ENTRY_LEN as u64;
        let bytes = (entries + 1).saturating_mul(PAGE_BYTES);
        (entries > 0 && bytes < self.segment.len / 2).then_some(bytes)
    }

    /// Returns the bytes that reading `extent` takes from the budget.
    fn cost(&self, extent: ReadExtent) -> u64 {
        match extent {
            ReadExtent::Nothing => 0,
            ReadExtent::End => self.segment.len.clamp(MIN_COST_BYTES, SAMPLE_BYTES),
            ReadExtent::Whole => self.header_walk_bytes().unwrap_or(self.segment.len).max(MIN_COST_BYTES),
        }
    }

    /// Reads `extent` of the segment and compares its ABORT markers with the index. Without a read, the note decides.
    fn compare(&self, storage: &dyn Storage, rate_limit: &ReadRateLimiter) -> IndexComparison {
        let Some(start) = self.start_position(storage) else {
            return self.noted_outcome(storage).unwrap_or(IndexComparison::Incomplete);
        };
        match self.is_wrong(storage, start, rate_limit) {
            Ok(false) if start == 0 => IndexComparison::Right,
            Ok(false) => IndexComparison::Incomplete,
            _ if !self.are_files_unchanged() => IndexComparison::Incomplete,
            Ok(true) => IndexComparison::Wrong,
            Err(outcome) => outcome,
        }
    }

    fn wrong_index_problem(&self) -> Problem {
        self.problem(&wrong_txn_index_finding(self.offsets.start))
    }

    fn problem(&self, finding: &Finding) -> Problem {
        Problem::from_finding(finding, Some(self.log_dir)).partition(&self.log.dir_name)
    }

    fn unreadable_problem(&self) -> Problem {
        let text = format!(
            "A segment of {} is damaged or unreadable, so its transaction index was not checked.",
            self.log.dir_name
        );
        let finding = Finding::new(FindingCode::NotLookedAt, Severity::Routine, text)
            .file(segment_file_name(self.offsets.start, FileKind::Log))
            .next(format!("Run {} before the start.", CommandLine::verify()));
        self.problem(&finding)
    }

    fn read_index(&self, storage: &dyn Storage) -> Option<Vec<u8>> {
        if self.txn_index.is_none() {
            return Some(Vec::new());
        }
        read_whole(storage, &self.path(FileKind::TxnIndex), limits::PRODUCER_SNAPSHOT.bytes()).ok()
    }

    /// Checks the index against the markers from `start` on. The error is the outcome of a read that ended early.
    fn is_wrong(
        &self,
        storage: &dyn Storage,
        start: u64,
        rate_limit: &ReadRateLimiter,
    ) -> Result<bool, IndexComparison> {
        let (aborts, read) = self.read_aborts(storage, start, rate_limit)?;
        let compared = read.start.max(self.log_start(storage))..read.end;
        let bytes = self.read_index(storage).ok_or(IndexComparison::Unreadable)?;
        let stored: Vec<_> = txn_index::decode(&bytes).filter(|abort| compared.contains(&abort.last_offset)).collect();
        let listed = stored.iter().map(|abort| (abort.last_offset, *abort)).collect();
        // `&[]` says that no offsets were dropped, so every entry needs its marker.
        Ok(aborts.index_entries(compared, &listed, &[]) != stored)
    }

    /// Returns the aborted transactions in the part that is read, and the offsets of that part.
    fn read_aborts(
        &self,
        storage: &dyn Storage,
        start: u64,
        rate_limit: &ReadRateLimiter,
    ) -> Result<(AbortTracker, Range<Offset>), IndexComparison> {
        let len = self.segment.len;
        let file = SegmentFile::open(storage, &self.path(FileKind::Log), len)
            .or(Err(IndexComparison::Unreadable))?
            .failing_at_bad_sectors();
        let estimated_bytes = if self.extent == ReadExtent::Whole { self.header_walk_bytes() } else { None };
        let mut file = if estimated_bytes.is_some() { file.with_page_reads() } else { file };
        let mut aborts = AbortTracker::default();
        let mut first_offset = None;
        let mut next_offset = self.offsets.start;
        let mut position = start;
        let mut bytes_read = 0;
        let mut bytes_acquired = 0;
        while position < len {
            let header = header_at(&mut file, position).ok_or(IndexComparison::Unreadable)?;
            let skips_records = estimated_bytes.is_some() && !header.attributes.is_control();
            let is_valid = if skips_records {
                header.magic == MAGIC && (HEADER_LEN as u64..=len - position).contains(&header.size())
            } else {
                valid_header_at(&mut file, position, len).is_some()
            };
            if !is_valid || header.base_offset < next_offset || header.next_offset() > self.offsets.end {
                return Err(IndexComparison::Unreadable);
            }
            let marker = if header.attributes.is_control() && header.size() <= SAMPLE_BYTES {
                decode_end_txn_marker(file.read(position, header.size())).or(Err(IndexComparison::Unreadable))?
            } else {
                None
            };
            aborts.on_batch(&header, marker);
            first_offset.get_or_insert(header.base_offset);
            next_offset = header.next_offset();
            position += header.size();
            bytes_read += if skips_records { header.size().min(PAGE_BYTES) } else { header.size() };
            if bytes_read - bytes_acquired >= RATE_LIMIT_STEP_BYTES {
                rate_limit.acquire(bytes_read - bytes_acquired);
                bytes_acquired = bytes_read;
            }
            // The estimate rests on an index, which may lack entries.
            let is_over_budget = self.is_budgeted && estimated_bytes.is_some_and(|estimate| bytes_read > 2 * estimate);
            if is_over_budget || rate_limit.is_stopped() {
                return Err(IndexComparison::Incomplete);
            }
        }
        Ok((aborts, first_offset.ok_or(IndexComparison::Unreadable)?..next_offset))
    }

    /// Returns the position from which the segment is read, unless it is left out.
    fn start_position(&self, storage: &dyn Storage) -> Option<u64> {
        if self.extent == ReadExtent::Nothing {
            return None;
        }
        if self.extent == ReadExtent::Whole || self.segment.len <= SAMPLE_BYTES {
            return Some(0);
        }
        let start = last_indexed_position(storage, &self.path(FileKind::Log), self.segment.len - SAMPLE_BYTES)?;
        (self.segment.len - start <= MAX_SAMPLE_BYTES).then_some(start)
    }
}
