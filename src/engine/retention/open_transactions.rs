//! Finds the oldest open transaction of a partition, from its newest producer snapshot and the batch headers after it.
//!
//! The snapshot alone is not enough. Kafka writes one when a segment rolls, and a transaction that was open then has
//! usually ended a moment later.

use std::path::Path;

use super::index_end::position_before_offset;
use super::log_facts::{FileAccess, FilesOfSegment, LogContext, LogFactsReader, MAX_WALK_BYTES, group_by_segment};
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
/// It reads the newest snapshot, and batches only if that leaves the answer open. Their bytes are taken from `budget`.
pub(crate) fn read_split_transaction(
    storage: &dyn Storage,
    dir: &Path,
    new_start: Offset,
    budget: &mut u64,
) -> Option<SplitReading> {
    let access = FileAccess { storage, pace: &ReadRateLimiter::unlimited(), is_live: false, is_wanted: &|| true };
    let mut reader = LogFactsReader::new(&access, dir);
    let listed = storage.list(dir).ok()?;
    let (segment_files, _) = group_by_segment(&listed);
    let (mut open, _) = reader.open_at_newest_snapshot(&listed, None, Offset::ZERO, false)?;
    let (deleted, kept) = segment_files.split_at(segment_files.partition_point(|files| files.base_offset < new_start));
    // The snapshot is at `since`. With `adds_new`, transactions that begin after it are tracked too.
    if open.since < new_start {
        open.adds_new = true;
        reader.apply_later_batches(&mut open, deleted, None, budget)?;
        open.adds_new = false;
    }
    open.by_producer.retain(|_, (first_offset, _)| *first_offset < new_start);
    let is_complete = reader.apply_later_batches(&mut open, kept, None, budget).is_some();
    let oldest = oldest_transaction(&open)
        .map(|txn| SplitTransaction { first_offset: txn.first_offset, producer_id: Some(txn.producer_id) });
    Some(SplitReading { oldest, is_complete })
}

fn oldest_transaction(open: &OpenTransactions) -> Option<OpenTransaction> {
    let all = open.by_producer.iter();
    all.map(|(&producer_id, &(first_offset, timestamp))| OpenTransaction { producer_id, first_offset, timestamp })
        .min_by_key(|open| open.first_offset)
}

impl LogFactsReader<'_> {
    /// Returns the oldest transaction that is open at `log_end`, or `None` if there is none or that is unknown.
    /// `earlier` is the result of the previous read of this partition.
    pub(super) fn open_transaction(
        &mut self,
        listed: &[ListedEntry],
        segment_files: &[FilesOfSegment],
        log_end: Option<Offset>,
        context: &LogContext,
        earlier: Option<&LogFacts>,
    ) -> Option<OpenTransaction> {
        let (mut open, snapshot_time) =
            self.open_at_newest_snapshot(listed, log_end, segment_files.last()?.base_offset, context.is_compacted)?;
        open.adds_new = context.finds_new_transactions;
        // A transaction is *idle* if, at the snapshot, its last write was older than the default maximum timeout.
        let idle_ms = |transaction: &OpenTransaction| snapshot_time.0.saturating_sub(transaction.timestamp.0);
        let idle = oldest_transaction(&open).filter(|oldest| idle_ms(oldest) > OpenTransaction::DEFAULT_MAX_TIMEOUT_MS);
        // On a running broker, a healthy transaction can stay open for most of a segment. So the read is limited there,
        // unless a transaction is idle or the user has named this partition (`is_selected`).
        let is_limited = self.access.is_live && !context.is_selected && idle.is_none();
        let mut budget = if is_limited { MAX_WALK_BYTES } else { u64::MAX };
        // The earlier read found the same idle transaction still open, so only the batches since then can end it.
        if let (Some(idle), Some(earlier)) = (idle, earlier)
            && self.access.is_live
            && earlier.open_transaction == Some(idle)
        {
            open.since = open.since.max(earlier.log_end_offset.unwrap_or(open.since));
            open.by_producer.retain(|id, _| *id == idle.producer_id);
        }
        self.apply_later_batches(&mut open, segment_files, log_end, &mut budget)?;
        oldest_transaction(&open)
    }

    /// Returns the transactions that are open at the newest snapshot, and when that was written. Without a snapshot,
    /// none is open at `fallback_offset`. `is_compacted` only sets the severity of a corrupt snapshot's finding.
    fn open_at_newest_snapshot(
        &mut self,
        listed: &[ListedEntry],
        log_end: Option<Offset>,
        fallback_offset: Offset,
        is_compacted: bool,
    ) -> Option<(OpenTransactions, Timestamp)> {
        let snapshots = listed
            .iter()
            .filter(|entry| entry.stat.kind == DiskEntryKind::File && entry.is_utf8)
            .filter_map(|entry| Some((PartitionFile::parse(&entry.name).offset_of_kind(FileKind::Snapshot)?, entry)));
        // Kafka deletes a snapshot that is past the log end offset.
        let snapshots = snapshots.filter(|(offset, _)| log_end.is_none_or(|end| *offset <= end));
        let (since, entries, written_ns) = match snapshots.max_by_key(|(offset, _)| *offset) {
            Some((offset, file)) => (offset, self.read_snapshot(file, is_compacted)?, file.stat.mtime_ns),
            None => (fallback_offset, Vec::new(), 0),
        };
        let started = entries.iter().filter_map(|entry| {
            let first_offset = entry.current_txn_first_offset?;
            Some((entry.producer_id, (first_offset, entry.timestamp)))
        });
        let open = OpenTransactions { since, by_producer: started.collect(), adds_new: false };
        Some((open, Timestamp::from_ns(written_ns)))
    }

    /// Updates `open` from the batches after `open.since`. It stops once `open` *is final*: all its transactions have
    /// ended, and it tracks no new ones. Returns `None` if the batches are unreadable or exceed `budget` bytes.
    fn apply_later_batches(
        &mut self,
        open: &mut OpenTransactions,
        segment_files: &[FilesOfSegment],
        log_end: Option<Offset>,
        budget: &mut u64,
    ) -> Option<()> {
        let since = open.since;
        let first = segment_files.partition_point(|files| files.base_offset <= since);
        for files in segment_files.iter().skip(first.saturating_sub(1)) {
            if open.is_final() || log_end == Some(since) || !(self.access.is_wanted)() {
                break;
            }
            let delta = since.0.saturating_sub(files.base_offset.0);
            let find_position = |index: &dyn ReadAt, len| position_before_offset(index, len, delta);
            // Only a running broker's index is known to match its segment.
            let start = if self.access.is_live && delta > 0 { self.search_index(files, find_position) } else { None };
            let start = start.map_or(0, |position| position.0);
            let len = files.log.len.saturating_sub(start);
            let readable_len = len.min(*budget);
            let is_cut_short = readable_len < len;
            // New transactions can begin anywhere, so a part of the segment would prove nothing.
            if is_cut_short && (open.adds_new || readable_len == 0) {
                return None;
            }
            let mut walk = open.walk(start, start + readable_len);
            self.feed_segment(files, &mut walk)?;
            *budget = budget.saturating_sub(walk.position().0 - start);
            drop(walk);
            if is_cut_short && !open.is_final() {
                return None;
            }
        }
        Some(())
    }

    fn read_snapshot(&mut self, file: &ListedEntry, is_compacted: bool) -> Option<Vec<SnapshotEntry>> {
        if file.stat.len == producer_snapshot::EMPTY_LEN {
            return Some(Vec::new());
        }
        let path = self.dir.join(&file.name);
        let bytes = match read_whole(self.access.storage, &path, limits::PRODUCER_SNAPSHOT.bytes()) {
            Ok(bytes) => bytes,
            Err(error) => return self.report_unreadable(&path, &error),
        };
        let entries = producer_snapshot::decode(&bytes).ok();
        if entries.is_none() {
            // Open transactions matter only for what a compacted log may delete. An empty file is normal, because Kafka
            // creates the snapshot before it writes it.
            let severity = if is_compacted && !bytes.is_empty() { Severity::Warning } else { Severity::Routine };
            let text = "the newest producer snapshot is corrupt, so open transactions are unknown";
            let finding = Finding::new(FindingCode::SnapshotCorrupt, severity, text);
            self.findings.push(finding.file(&file.name));
        }
        entries
    }
}
