//! Finds wrong transaction indexes of the segments that startup does not recover.
//!
//! Only the markers of a segment prove its index wrong, and a check cannot read all segments. It reads each segment
//! whose index is empty or malformed, and a sample of the others. It reports what it has left out, because a segment
//! without an index is normal, and only `verify` reads enough to tell that from a deleted one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::dir_facts::read_whole;
use super::segment_file::{SegmentFile, read_epochs};
use crate::disk::{Storage, map_while_waiting};
use crate::engine::segments::last_position_before;
use crate::format::control_record::decode_end_txn_marker;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, leading_offset, segment_file_name,
};
use crate::format::{producer_snapshot, txn_index};
use crate::log::{Finding, FindingCode, SegmentSource as _, Severity, valid_at};
use crate::plan::preflight::{Problem, ProblemKind, not_checked};
use crate::plan::salvage::Aborts;
use crate::plan::{LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan};
use crate::terms::{CommandLine, Offset, Order, limits};

/// How many segments of a broker have their ends read without a sign of damage.
const MAX_SAMPLES: usize = 32;
/// About this many bytes are read of each.
const SAMPLE_BYTES: u64 = 256 << 10;
/// The bytes that a check may read. The samples come first, and the rest is spent on whole segments.
const BUDGET_BYTES: u64 = MAX_SAMPLES as u64 * SAMPLE_BYTES;
/// Opening the files of a segment costs as much as reading this many bytes.
const MIN_COST_BYTES: u64 = 64 << 10;
/// A sample is left out if the offset index leads to no batch within this many bytes of the end.
const MAX_SAMPLE_BYTES: u64 = 2 << 20;

/// Why the index of a segment may be wrong, the strongest reason first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    Malformed,
    /// The partition has transactions, and the larger index of the two neighbors has this many bytes.
    Missing(Reverse<u64>),
    /// The file may lack its last entries.
    Short,
    /// The cluster has transactions, but this partition shows none. Its producers may have expired from the snapshots.
    /// Most partitions are like that, so these segments are only counted.
    NoSign,
}

/// How much of a segment is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Extent {
    Nothing,
    End,
    Whole,
}

/// What the comparison of an index with its segment has shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Right,
    Wrong,
    /// The part that was read, if any, fits the index.
    Incomplete,
    /// The batches are damaged or unreadable.
    Unreadable,
}

/// The result of checking the indexes that Kafka does not rebuild at startup.
#[derive(Debug, Default)]
pub(crate) struct IndexCheck {
    pub(crate) problems: Vec<Problem>,
    /// How many segments that may have transactions were not compared to their end.
    pub(crate) unread_segments: u64,
}

struct Suspect<'a> {
    log_dir: &'a Path,
    log: &'a PartitionPlan,
    offsets: Range<Offset>,
    len: u64,
    suspicion: Suspicion,
    extent: Extent,
}

/// Returns the finding for the transaction index of the segment at `base`.
pub(in crate::engine) fn txn_index_finding(base: Offset) -> Finding {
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
    may_have_transactions: bool,
    applied: impl Iterator<Item = RecoveryPlan>,
) -> IndexCheck {
    let logs = scan.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (dir.path.as_path(), log)));
    let logs: Vec<_> = logs.filter(|(_, log)| is_served_and_intact(log)).collect();
    let suspects =
        map_while_waiting(&logs, |&(log_dir, log)| suspects_of(storage, log_dir, log, may_have_transactions));
    let mut suspects: Vec<_> = suspects.into_iter().flatten().collect();
    skip_recovered(storage, scan, applied, &mut suspects);
    suspects.order_by_key(|it| it.suspicion);
    let without_sign = suspects.split_off(suspects.partition_point(|it| it.suspicion < Suspicion::NoSign));
    spend_budget(&mut suspects);
    let outcomes = map_while_waiting(&suspects, |suspect| suspect.compare(storage));

    let mut check = IndexCheck { problems: Vec::new(), unread_segments: without_sign.len() as u64 };
    let mut is_one_deleted = false;
    let mut in_doubt = BTreeSet::new();
    for (suspect, outcome) in suspects.iter().zip(outcomes) {
        match outcome {
            Outcome::Right => {}
            Outcome::Wrong => {
                is_one_deleted |= suspect.lacks_index();
                check.problems.push(suspect.problem(&txn_index_finding(suspect.offsets.start)));
            }
            Outcome::Unreadable if suspect.suspicion != Suspicion::Short => check.problems.push(suspect.unreadable()),
            Outcome::Unreadable | Outcome::Incomplete => {
                check.unread_segments += 1;
                if suspect.lacks_index() {
                    in_doubt.insert((suspect.log_dir, suspect.log.dir_name.as_str()));
                }
            }
        }
    }
    // Whatever has deleted one index may have deleted all.
    if is_one_deleted {
        check.problems.extend(in_doubt.into_iter().map(|(log_dir, name)| may_lack_indexes(log_dir, name)));
    }
    check
}

/// Decides how much is read of each of the sorted `suspects`.
fn spend_budget(suspects: &mut [Suspect<'_>]) {
    let (malformed, others) =
        suspects.split_at_mut(suspects.partition_point(|it| it.suspicion == Suspicion::Malformed));
    for suspect in malformed {
        suspect.extent = Extent::Whole;
    }
    let mut left = BUDGET_BYTES;
    for suspect in others.iter_mut().take(MAX_SAMPLES) {
        suspect.extent = Extent::End;
        left -= suspect.cost(Extent::End);
    }
    for suspect in others {
        let more = suspect.cost(Extent::Whole) - suspect.cost(suspect.extent);
        if more <= left {
            suspect.extent = Extent::Whole;
            left -= more;
        }
    }
}

fn may_lack_indexes(log_dir: &Path, dir_name: &str) -> Problem {
    let text = format!(
        "A transaction index on this broker is missing, and krescue has not checked whether {dir_name} has lost any."
    );
    let problem = not_checked(text).dir(log_dir).partition(dir_name);
    Problem { kind: ProblemKind::TxnIndexesUnread, ..problem }
}

/// Drops the suspects whose indexes a recovery has just rebuilt, so that their segments are not read a second time.
fn skip_recovered(
    storage: &dyn Storage,
    scan: &RecoveryPlan,
    applied: impl Iterator<Item = RecoveryPlan>,
    suspects: &mut Vec<Suspect<'_>>,
) {
    let recovered: Vec<_> = scan.log_dirs.iter().filter(|dir| dir.is_recovered(scan.kafka_version)).collect();
    if recovered.is_empty() || suspects.is_empty() {
        return;
    }
    for plan in applied.filter(|plan| plan.act == PlanKind::Recover) {
        for then in &plan.log_dirs {
            let Some(now) = recovered.iter().find(|now| now.path == then.path) else { continue };
            let Some(marked_at) = written_at(now, CLEAN_SHUTDOWN_MARKER) else { continue };
            let has_broker_run =
                written_at(now, HIGH_WATERMARK_CHECKPOINT) != written_at(then, HIGH_WATERMARK_CHECKPOINT);
            if has_broker_run {
                return;
            }
            let rebuilt = rebuilt_segments(then);
            suspects.retain(|it| {
                let was_rebuilt =
                    it.log_dir == now.path && rebuilt.contains(&(it.log.dir_name.as_str(), it.offsets.start));
                !was_rebuilt || it.suspicion == Suspicion::Malformed || it.has_changed(storage, marked_at)
            });
        }
    }
}

/// Returns the modification time of a top-level file, in ns.
fn written_at(dir: &LogDirPlan, name: &str) -> Option<i64> {
    Some(dir.stamps.iter().find(|it| it.name == name)?.mtime_ns)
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

/// A salvage decides about the transactions of a damaged partition.
fn is_served_and_intact(log: &PartitionPlan) -> bool {
    matches!(DirName::parse(&log.dir_name), DirName::Normal(_))
        && log.verdict.reaches_end()
        && log.findings.iter().all(|it| it.damage.is_none())
}

/// Returns the length of each file of one kind, by its offset.
fn lengths(log: &PartitionPlan, kind: FileKind) -> BTreeMap<Offset, u64> {
    let files = log.stamps.iter().filter(|it| it.name.ends_with(kind.suffix()));
    files.filter_map(|it| Some((leading_offset(&it.name)?, it.len))).collect()
}

/// The scan has just read the small files that this reads, so they are cached.
fn suspects_of<'a>(
    storage: &dyn Storage,
    log_dir: &'a Path,
    log: &'a PartitionPlan,
    may_have_transactions: bool,
) -> Vec<Suspect<'a>> {
    let indexes = lengths(log, FileKind::TxnIndex);
    let has_sign = !indexes.is_empty() || has_transactional_producer(storage, log_dir, log) == Some(true);
    if !has_sign && !may_have_transactions {
        return Vec::new();
    }
    let index_len = |number: usize| indexes.get(&log.segments.get(number)?.base_offset).copied();
    let mut suspects = Vec::new();
    for (number, segment) in log.segments.iter().enumerate() {
        let end = log.segments.get(number + 1).map(|next| next.base_offset).or(log.log_end_offset);
        if segment.scanned || segment.bytes == 0 {
            continue;
        }
        let offsets = segment.base_offset..end.unwrap_or(segment.base_offset);
        let mut suspect =
            Suspect { log_dir, log, offsets, len: segment.bytes, suspicion: Suspicion::Short, extent: Extent::Nothing };
        if !has_sign {
            suspect.suspicion = Suspicion::NoSign;
        } else if index_len(number).is_none() {
            let neighbor = number.checked_sub(1).and_then(index_len).max(index_len(number + 1));
            suspect.suspicion = Suspicion::Missing(Reverse(neighbor.unwrap_or(0)));
        } else if suspect.read_index(storage).is_some_and(|bytes| is_malformed(&bytes, &suspect.offsets)) {
            suspect.suspicion = Suspicion::Malformed;
        }
        suspects.push(suspect);
    }
    suspects
}

/// Checks whether a producer of the newest snapshot has ended a transaction.
fn has_transactional_producer(storage: &dyn Storage, log_dir: &Path, log: &PartitionPlan) -> Option<bool> {
    let (offset, len) = lengths(log, FileKind::Snapshot).pop_last()?;
    if len <= producer_snapshot::HEADER_LEN as u64 || len > SAMPLE_BYTES {
        return None;
    }
    let path = log_dir.join(&log.dir_name).join(segment_file_name(offset, FileKind::Snapshot));
    let producers = producer_snapshot::decode(&read_whole(storage, &path, SAMPLE_BYTES).ok()?).ok()?;
    Some(producers.iter().any(|it| it.coordinator_epoch >= 0))
}

/// Kafka creates the file with its first entry, and appends in the order of the markers.
fn is_malformed(bytes: &[u8], offsets: &Range<Offset>) -> bool {
    bytes.is_empty()
        || !bytes.len().is_multiple_of(txn_index::ENTRY_LEN)
        || !txn_index::decode(bytes).is_sorted_by(|a, b| a.last_offset < b.last_offset)
        || txn_index::decode(bytes).any(|it| it.first_offset >= it.last_offset || !offsets.contains(&it.last_offset))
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

    /// Returns the bytes that reading `extent` takes from the budget.
    fn cost(&self, extent: Extent) -> u64 {
        match extent {
            Extent::Nothing => 0,
            Extent::End => self.len.clamp(MIN_COST_BYTES, SAMPLE_BYTES),
            Extent::Whole => self.len.max(MIN_COST_BYTES),
        }
    }

    fn compare(&self, storage: &dyn Storage) -> Outcome {
        let Some(start) = self.start(storage) else {
            return Outcome::Incomplete;
        };
        match self.is_wrong(storage, start) {
            Some(true) => Outcome::Wrong,
            Some(false) if start == 0 => Outcome::Right,
            Some(false) => Outcome::Incomplete,
            None => Outcome::Unreadable,
        }
    }

    fn problem(&self, finding: &Finding) -> Problem {
        Problem::of_finding(finding, Some(self.log_dir)).partition(&self.log.dir_name)
    }

    fn unreadable(&self) -> Problem {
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
        if self.lacks_index() {
            return Some(Vec::new());
        }
        read_whole(storage, &self.path(FileKind::TxnIndex), limits::PRODUCER_SNAPSHOT.bytes()).ok()
    }

    /// Compares the index with the markers. Returns `None` if the batches are unreadable or damaged.
    fn is_wrong(&self, storage: &dyn Storage, start: u64) -> Option<bool> {
        let (aborts, read) = self.read_aborts(storage, start)?;
        // The cleaner drops the entries before the log start offset, which the leader epochs show first.
        let first_epoch = read_epochs(storage, &self.dir()).first().map(|it| it.start_offset);
        let log_start = first_epoch.max(self.log.log_start_offset).unwrap_or_default();
        let compared = read.start.max(log_start)..read.end;
        let bytes = self.read_index(storage)?;
        let stored: Vec<_> = txn_index::decode(&bytes).filter(|it| compared.contains(&it.last_offset)).collect();
        let listed = stored.iter().map(|it| (it.last_offset, *it)).collect();
        Some(aborts.entries(compared, &listed, &[]) != stored)
    }

    /// Returns the aborted transactions in the part that is read, and the offsets of that part.
    fn read_aborts(&self, storage: &dyn Storage, start: u64) -> Option<(Aborts, Range<Offset>)> {
        let mut position = start;
        let mut file = SegmentFile::open(storage, &self.path(FileKind::Log), self.len).ok()?.strict();
        let mut aborts = Aborts::default();
        let mut first = None;
        let mut end = self.offsets.start;
        while position < self.len {
            let header = valid_at(&mut file, position, self.len)?;
            if header.base_offset < end || header.next_offset() > self.offsets.end {
                return None;
            }
            let mut marker = None;
            if header.attributes.is_control() && header.size() <= SAMPLE_BYTES {
                marker = decode_end_txn_marker(file.read(position, header.size())).ok()?;
            }
            aborts.on_batch(&header, marker);
            first.get_or_insert(header.base_offset);
            end = header.next_offset();
            position += header.size();
        }
        Some((aborts, first?..end))
    }

    /// Returns the position from which the segment is read, unless it is left out.
    fn start(&self, storage: &dyn Storage) -> Option<u64> {
        if self.extent == Extent::Nothing {
            return None;
        }
        if self.extent == Extent::Whole || self.len <= SAMPLE_BYTES {
            return Some(0);
        }
        let index = storage.open(&self.path(FileKind::Index)).ok()?;
        let start = last_position_before(index.as_ref(), index.opened_len().ok()?, self.len - SAMPLE_BYTES).ok()?.0;
        (self.len - start <= MAX_SAMPLE_BYTES).then_some(start)
    }
}
