//! Reads the transaction indexes of a partition, and finds those that do not fit its markers.

use std::collections::BTreeMap;

use super::inspect::Inspection;
use crate::disk::Storage;
use crate::engine::planning::log_target::LogTarget;
use crate::engine::read::dir_facts::read_whole;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::txn_index::AbortedTxn;
use crate::plan::salvage::TxnIndex;
use crate::terms::{Offset, limits};

/// By base offset. The index of a lost segment is among them.
pub(super) type TxnIndexes = BTreeMap<Offset, TxnIndex>;

/// Checks whether neither a file nor a batch that was read shows an abort. A missing index then has no entries.
pub(super) fn never_aborts(target: &LogTarget, found: &Inspection<'_>) -> bool {
    let mut bases = target.segments.iter().map(|(base, _)| base).chain(&*found.log.leftovers);
    found.aborts.is_empty() && !bases.any(|base| target.has(*base, FileKind::TxnIndex))
}

/// Checks whether Kafka's startup trusts the files of the segment that ends at `next`, instead of recovering it.
fn is_flushed(target: &LogTarget, next: Option<Offset>) -> bool {
    let inputs = &target.inputs;
    inputs.is_clean() || next.is_some_and(|next| next <= inputs.recovery_point_or_zero())
}

/// Returns the base offset of each segment with that of the next one.
fn bounds(target: &LogTarget) -> impl Iterator<Item = (Offset, Option<Offset>)> {
    let bases = target.segments.iter().map(|(base, _)| *base);
    bases.clone().zip(bases.skip(1).map(Some).chain([None]))
}

pub(super) fn read(storage: &dyn Storage, target: &LogTarget, found: &Inspection<'_>) -> TxnIndexes {
    let lost = found.log.leftovers.iter().map(|base| (*base, None));
    let all = bounds(target).skip(found.skipped).chain(lost);
    let never_aborts = never_aborts(target, found);
    let read = |(base, next): (Offset, Option<Offset>)| {
        let bytes = if target.has(base, FileKind::TxnIndex) {
            let path = target.path().join(segment_file_name(base, FileKind::TxnIndex));
            let bytes = read_whole(storage, &path, limits::PRODUCER_SNAPSHOT.bytes());
            // Kafka creates the file with its first entry, so an empty one has lost some.
            bytes.ok().filter(|bytes| !bytes.is_empty())
        } else {
            // A segment without aborts has no such file. But the file can be deleted too, usually with the others.
            let has_others = target.has(base, FileKind::Index) && target.has(base, FileKind::TimeIndex);
            (never_aborts && has_others).then(Vec::new)
        };
        let offsets = base..next.unwrap_or(found.end);
        (base, TxnIndex::new(bytes.as_deref(), offsets, is_flushed(target, next)))
    };
    all.map(read).collect()
}

/// Returns the right entries of each index that has others, unless Kafka's startup rebuilds it and `is_rewritten` is
/// false for its segment.
pub(super) fn corrected(
    target: &LogTarget,
    found: &Inspection<'_>,
    indexes: &TxnIndexes,
    is_rewritten: impl Fn(Offset) -> bool,
) -> Vec<(Offset, Vec<AbortedTxn>)> {
    let listed = indexes.values().flat_map(|index| &index.entries);
    let listed: BTreeMap<_, _> = listed.map(|abort| (abort.last_offset, *abort)).collect();
    let is_kept = |base, next| is_flushed(target, next) && target.has(base, FileKind::Index);
    let checked =
        bounds(target).skip(found.skipped).filter(|(base, next)| is_kept(*base, *next) || is_rewritten(*base));
    let start = cleaned_from(target, found);
    let is_served = |abort: &&AbortedTxn| abort.last_offset >= start;
    let wrong = checked.filter_map(|(base, next)| {
        let offsets = base..next.unwrap_or(found.end);
        let right = found.aborts.entries(offsets, &listed, &found.transactions.gaps);
        let stored = &indexes.get(&base)?.entries;
        let is_right = *stored == right
            || stored.iter().all(|abort| right.contains(abort))
                && stored.iter().filter(is_served).eq(right.iter().filter(is_served));
        (!is_right).then_some((base, right))
    });
    wrong.collect()
}

/// Returns the log start offset of a compacted log. The cleaner drops the entries before it, but not their records.
fn cleaned_from(target: &LogTarget, found: &Inspection<'_>) -> Offset {
    if target.is_gapless {
        return Offset::ZERO;
    }
    // The leader epochs show a new start in the first segment before the checkpoint does.
    let second = target.segments.get(1).map(|(base, _)| *base);
    let by_epochs = found.log.epochs.first().map(|entry| entry.start_offset).filter(|start| Some(*start) < second);
    target.inputs.log_start_or_zero().max(by_epochs.unwrap_or_default())
}
