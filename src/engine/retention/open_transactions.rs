//! Finds the oldest open transaction of a partition, from its newest producer snapshot and the batch headers after it.
//!
//! The snapshot alone is not enough. Kafka writes one when a segment rolls, and a transaction that was open then has
//! usually ended a moment later.

use std::path::Path;

use super::index_end::position_before_offset;
use super::log_facts::{FilesOfSegment, LogContext, LogFactsReader, MAX_WALK_BYTES, PartitionFiles, group};
use crate::disk::{DiskEntryKind, ListedEntry, ReadAt, ReadRateLimiter, Storage};
use crate::engine::read::dir_facts::read_whole;
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::producer_snapshot::{self, SnapshotEntry};
use crate::log::{Finding, FindingCode, OpenTransactions, SegmentParser as _, Severity};
use crate::plan::loss::SplitTransaction;
use crate::plan::retention::{LogFacts, OpenTransaction};
use crate::terms::{Offset, Timestamp, limits};

/// What the files of a partition show about the transactions that a deletion splits: those that are still open and
/// begin in the deleted segments.
pub(crate) struct SplitReading {
    pub(crate) oldest: Option<SplitTransaction>,
    /// Whether all later batches were read. If not, `oldest` may have ended in a batch that was not read.
    pub(crate) is_complete: bool,
}

/// Finds the oldest open transaction of the partition in `dir` that begins before `new_start`; `None` if that fails.
///
/// It reads the newest snapshot, and batches only if that leaves the answer open. Those bytes are taken from `budget`.
pub(crate) fn read_split_transaction(
    storage: &dyn Storage,
    dir: &Path,
    new_start: Offset,
    budget: &mut u64,
) -> Option<SplitReading> {
    let files = PartitionFiles { storage, pace: &ReadRateLimiter::unlimited(), is_live: false, is_wanted: &|| true };
    let mut reader = LogFactsReader::new(&files, dir);
    let listed = storage.list(dir).ok()?;
    let (groups, _) = group(&listed);
    let (mut open, _) = reader.at_newest_snapshot(&listed, None, Offset::ZERO, false)?;
    let (deleted, kept) = groups.split_at(groups.partition_point(|group| group.base_offset < new_start));
    if open.since < new_start {
        open.adds_new = true;
        reader.follow(&mut open, deleted, None, budget)?;
        open.adds_new = false;
    }
    open.by_producer.retain(|_, (first_offset, _)| *first_offset < new_start);
    let is_complete = reader.follow(&mut open, kept, None, budget).is_some();
    let oldest = oldest(&open)
        .map(|open| SplitTransaction { first_offset: open.first_offset, producer_id: Some(open.producer_id) });
    Some(SplitReading { oldest, is_complete })
}

fn oldest(open: &OpenTransactions) -> Option<OpenTransaction> {
    let all = open.by_producer.iter();
    all.map(|(&producer_id, &(first_offset, timestamp))| OpenTransaction { producer_id, first_offset, timestamp })
        .min_by_key(|open| open.first_offset)
}

impl LogFactsReader<'_> {
    /// Returns the oldest transaction that is open at `log_end`, or `None` if there is none or that is unknown.
    pub(super) fn open_transaction(
        &mut self,
        listed: &[ListedEntry],
        groups: &[FilesOfSegment],
        log_end: Option<Offset>,
        context: &LogContext,
        earlier: Option<&LogFacts>,
    ) -> Option<OpenTransaction> {
        let (mut open, written) =
            self.at_newest_snapshot(listed, log_end, groups.last()?.base_offset, context.is_compacted)?;
        open.adds_new = context.finds_new_transactions;
        let is_idle = |latest: Timestamp| written.0.saturating_sub(latest.0) > OpenTransaction::DEFAULT_MAX_TIMEOUT_MS;
        let idle = oldest(&open).filter(|transaction| is_idle(transaction.timestamp));
        // On a running broker, a healthy transaction can stay open for most of a segment.
        let is_limited = self.files.is_live && !context.is_selected && idle.is_none();
        let mut budget = if is_limited { MAX_WALK_BYTES } else { u64::MAX };
        // The earlier read found the same idle transaction still open, so only the batches since then can end it.
        if let Some((idle, earlier)) = idle.zip(earlier)
            && self.files.is_live
            && earlier.open_transaction == Some(idle)
        {
            open.since = open.since.max(earlier.log_end_offset.unwrap_or(open.since));
            open.by_producer.retain(|id, _| *id == idle.producer_id);
        }
        self.follow(&mut open, groups, log_end, &mut budget)?;
        oldest(&open)
    }

    /// Returns the transactions that are open at the newest snapshot, and when that was written. Without a snapshot,
    /// none is open at `otherwise`.
    fn at_newest_snapshot(
        &mut self,
        listed: &[ListedEntry],
        log_end: Option<Offset>,
        otherwise: Offset,
        is_compacted: bool,
    ) -> Option<(OpenTransactions, Timestamp)> {
        let snapshots = listed
            .iter()
            .filter(|entry| entry.stat.kind == DiskEntryKind::File && entry.is_utf8)
            .filter_map(|entry| Some((PartitionFile::parse(&entry.name).offset_if(FileKind::Snapshot)?, entry)));
        // Kafka deletes a snapshot that is past the log end offset.
        let snapshots = snapshots.filter(|(offset, _)| log_end.is_none_or(|end| *offset <= end));
        let (since, entries, written_ns) = match snapshots.max_by_key(|(offset, _)| *offset) {
            Some((offset, file)) => (offset, self.snapshot(file, is_compacted)?, file.stat.mtime_ns),
            None => (otherwise, Vec::new(), 0),
        };
        let started = entries.iter().filter_map(|entry| {
            let first_offset = entry.current_txn_first_offset?;
            Some((entry.producer_id, (first_offset, entry.timestamp)))
        });
        let open = OpenTransactions { since, by_producer: started.collect(), adds_new: false };
        Some((open, Timestamp::from_ns(written_ns)))
    }

    /// Applies the later batches to `open`. Returns `None` if they are unreadable, or need more than `budget` bytes.
    fn follow(
        &mut self,
        open: &mut OpenTransactions,
        groups: &[FilesOfSegment],
        log_end: Option<Offset>,
        budget: &mut u64,
    ) -> Option<()> {
        let since = open.since;
        let first = groups.partition_point(|group| group.base_offset <= since);
        for group in groups.iter().skip(first.saturating_sub(1)) {
            if open.is_settled() || log_end == Some(since) || !(self.files.is_wanted)() {
                break;
            }
            let skipped = since.0.saturating_sub(group.base_offset.0);
            let indexed = |index: &dyn ReadAt, len| position_before_offset(index, len, skipped);
            // Only a running broker's index is known to match its segment.
            let start = if self.files.is_live && skipped > 0 { self.search_index(group, indexed) } else { None };
            let start = start.map_or(0, |position| position.0);
            let len = group.log.len.saturating_sub(start);
            let allowed = len.min(*budget);
            // New transactions can begin anywhere, so a part of the segment would prove nothing.
            if allowed < len && (open.adds_new || allowed == 0) {
                return None;
            }
            let mut walk = open.walk(start, start + allowed);
            self.parse(group, &mut walk)?;
            *budget = budget.saturating_sub(walk.position().0 - start);
            drop(walk);
            if allowed < len && !open.is_settled() {
                return None;
            }
        }
        Some(())
    }

    fn snapshot(&mut self, file: &ListedEntry, is_compacted: bool) -> Option<Vec<SnapshotEntry>> {
        if file.stat.len == producer_snapshot::EMPTY_LEN {
            return Some(Vec::new());
        }
        let path = self.dir.join(&file.name);
        let bytes = match read_whole(self.files.storage, &path, limits::PRODUCER_SNAPSHOT.bytes()) {
            Ok(bytes) => bytes,
            Err(error) => return self.unreadable(&path, &error),
        };
        let entries = producer_snapshot::decode(&bytes).ok();
        if entries.is_none() {
            // Only the verdicts of a compacted log depend on the answer. A roll creates the file before it writes it.
            let severity = if is_compacted && !bytes.is_empty() { Severity::Warning } else { Severity::Routine };
            let text = "the newest producer snapshot is corrupt, so open transactions are unknown";
            let finding = Finding::new(FindingCode::SnapshotCorrupt, severity, text);
            self.findings.push(finding.file(&file.name));
        }
        entries
    }
}
