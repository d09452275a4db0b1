//! Finds the oldest open transaction of a partition, from its newest producer snapshot and the batch headers after it.
//!
//! The snapshot alone is not enough. Kafka writes one when a segment rolls, and a transaction that was open then has
//! usually ended a moment later.

use super::log_facts::{Files, LogContext, LogRead};
use crate::disk::{EntryKind, Listed};
use crate::engine::read::dir_facts::read_whole;
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::producer_snapshot::{self, SnapshotEntry};
use crate::log::{Finding, FindingCode, OpenTransactions, Severity};
use crate::plan::retention::OpenTransaction;
use crate::terms::{Offset, limits};

/// The size of a snapshot without producers, which need not be opened.
const EMPTY_SNAPSHOT: u64 = 10;

impl LogRead<'_> {
    /// Returns the oldest transaction that is open at `log_end`, or `None` if there is none or that is unknown.
    pub(super) fn open_transaction(
        &mut self,
        listed: &[Listed],
        groups: &[Files],
        log_end: Option<Offset>,
        context: &LogContext,
    ) -> Option<OpenTransaction> {
        let snapshots =
            listed.iter().filter(|entry| entry.stat.kind == EntryKind::File && entry.is_utf8).filter_map(|entry| {
                match PartitionFile::parse(&entry.name) {
                    PartitionFile::Segment { offset, kind: FileKind::Snapshot } => Some((offset, entry)),
                    _ => None,
                }
            });
        // Kafka deletes a snapshot that is past the log end offset.
        let snapshots = snapshots.filter(|(offset, _)| log_end.is_none_or(|end| *offset <= end));
        let (since, entries) = match snapshots.max_by_key(|(offset, _)| *offset) {
            Some((offset, file)) => (offset, self.snapshot(file, context.is_compacted)?),
            None => (groups.last()?.base_offset, Vec::new()),
        };
        let started = entries.iter().filter_map(|entry| {
            let first_offset = entry.current_txn_first_offset?;
            Some((entry.producer_id, (first_offset, entry.timestamp)))
        });
        let mut open =
            OpenTransactions { since, by_producer: started.collect(), adds_new: context.finds_new_transactions };
        let first = groups.partition_point(|group| group.base_offset <= since);
        for group in groups.iter().skip(first.saturating_sub(1)) {
            if open.is_settled() || log_end == Some(since) || !(self.files.is_wanted)() {
                break;
            }
            let len = group.log.map_or(0, |stat| stat.len);
            self.parse(group, &mut open.walk(len))?;
        }
        let all = open.by_producer.into_iter();
        all.map(|(producer_id, (first_offset, timestamp))| OpenTransaction { producer_id, first_offset, timestamp })
            .min_by_key(|open| open.first_offset)
    }

    fn snapshot(&mut self, file: &Listed, is_compacted: bool) -> Option<Vec<SnapshotEntry>> {
        if file.stat.len == EMPTY_SNAPSHOT {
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
