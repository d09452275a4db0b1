//! Decides whether a damage leaves a trace: whether the files break a rule that those of every healthy log keep.
//!
//! A snapshot without a segment of its offset is no trace, because each clean shutdown leaves one. Neither is a
//! gap in a compacted log, wherever the cleaner's checkpoint is, because a follower copies its leader's gaps.

use std::collections::BTreeMap;

use crate::corpus::Partition;
use crate::damage::{Damage, damaged};
use crate::log::{self, Batch, Files, number, of_kind};

/// Checks whether `damage` adds a trace to the log, with the indexes that `all` damages leave.
pub(crate) fn leaves_trace(partition: &Partition, damage: &Damage, all: &[Damage]) -> bool {
    if !damage.is_in_segment() || damage.bad_sector().is_some() {
        return true;
    }
    if let Damage::ForeignSector(file, 0, ..) | Damage::ForeignFile(file, _) = damage
        && passes_as_start(partition, &damaged(partition, all), file)
    {
        return false;
    }
    let mut damages = all.to_vec();
    damages.retain(|other| !other.is_in_segment());
    let without = of(partition, &damaged(partition, &damages));
    damages.push(damage.clone());
    let with = of(partition, &damaged(partition, &damages));
    with.iter().any(|trace| !without.contains(trace))
}

/// Checks whether the foreign batches at the start of a segment could be its own, with damage or a truncation after
/// them: they begin at its base offset in the right epoch, overlap no other batch, and no index describes
/// their bytes or offsets.
fn passes_as_start(partition: &Partition, files: &Files, file: &str) -> bool {
    let base: i64 = file[..20].parse().unwrap();
    let read = |kind| files.get(&log::name(base, kind)).map_or(&[][..], Vec::as_slice);
    let bytes = read("log");
    let end = |batch: &Batch| batch.position + batch.bytes.len();
    let next = |batch: &Batch| Batch::parse(base, end(batch), &bytes[end(batch)..]);
    let run: Vec<_> = std::iter::successors(Batch::parse(base, 0, bytes), next).collect();
    let (Some(first), Some(last)) = (run.first(), run.last()) else {
        return false;
    };
    let own = || partition.batches.iter().filter(|batch| batch.segment >= base);
    let is_later = |kind, len, at| {
        let entry = read(kind).get(..len).filter(|entry| entry.iter().any(|byte| *byte != 0));
        entry.is_none_or(|entry| base + number(entry, at, 4) > last.last)
    };
    first.base == base
        && (end(last) < bytes.len() || own().any(|batch| batch.segment == base && batch.last > last.last))
        && (base < partition.log_start() || own().next().is_some_and(|batch| batch.epoch == first.epoch))
        && own().find(|batch| batch.is_in(files)).is_none_or(|batch| batch.base > last.last)
        && is_later("index", 8, 0)
        && is_later("timeindex", 12, 8)
}

/// Returns each broken rule.
pub(crate) fn of(partition: &Partition, files: &Files) -> Vec<String> {
    let batches = match log::read(files) {
        Ok(batches) => batches,
        Err(invalid) => return vec![invalid],
    };
    let mut traces = Vec::new();
    let mut check = |holds: bool, rule: &str, at: i64| {
        traces.extend((!holds).then(|| format!("{rule} at {at}")));
    };
    offsets(partition, files, &batches, &mut check);
    indexes(files, &batches, &mut check);
    producers(partition, files, &batches, &mut check);
    traces
}

type Check<'a> = &'a mut dyn FnMut(bool, &str, i64);

fn offsets(partition: &Partition, files: &Files, batches: &[Batch], check: Check<'_>) {
    let text = std::str::from_utf8(&files["leader-epoch-checkpoint"]).unwrap();
    let entries = text.lines().filter_map(|line| line.split_once(' '));
    let epochs: BTreeMap<i64, i64> =
        entries.map(|(epoch, start)| (start.parse().unwrap(), epoch.parse().unwrap())).collect();
    let bases: Vec<i64> = of_kind(files, "log").iter().map(|segment| segment.0).collect();
    let start = partition.log_start();
    let mut next = bases.first().copied().unwrap_or(0);
    check(epochs.keys().all(|start| *start >= next), "the first segment", next);
    for batch in batches {
        let at = batch.base;
        let is_inside = bases.iter().all(|base| if *base > batch.segment { batch.last < *base } else { *base <= at });
        check(at >= next && is_inside, "the order", at);
        check(at == next || at <= start || partition.is_compacted(), "a gap that the cleaner did not make", at);
        let listed = epochs.range(..=at).next_back().map(|(_, epoch)| *epoch);
        // A killed broker may not have listed its newest epoch yet.
        let is_new = !partition.is_clean && batch.last + 1 == partition.end() && listed < Some(batch.epoch);
        check(is_new || listed.is_none_or(|epoch| epoch == batch.epoch), "the epoch", at);
        next = batch.last.saturating_add(1);
    }
    check(Some(next) >= partition.checkpoints[1], "the high watermark", next);
}

fn indexes(files: &Files, batches: &[Batch], check: Check<'_>) {
    let ending = |segment: i64, last: i64| batches.iter().find(|batch| (batch.segment, batch.last) == (segment, last));
    let is_used = |entry: &[u8]| entry.iter().any(|byte| *byte != 0);
    for (base, bytes) in of_kind(files, "index") {
        for entry in bytes.as_chunks::<8>().0.iter().filter(|entry| is_used(*entry)) {
            let last = base + number(entry, 0, 4);
            let position = number(entry, 4, 4);
            let position = usize::try_from(position).unwrap();
            let starts = batches.iter().any(|batch| (batch.segment, batch.position) == (base, position));
            let is_named = ending(base, last).is_some_and(|batch| batch.position >= position);
            check(starts && is_named, "the index", last);
        }
    }
    for (base, bytes) in of_kind(files, "timeindex") {
        for entry in bytes.as_chunks::<12>().0.iter().filter(|entry| is_used(*entry)) {
            let last = base + number(entry, 8, 4);
            let is_named = ending(base, last).is_some_and(|batch| batch.max_time == number(entry, 0, 8));
            check(is_named, "the time index", last);
        }
    }
    for (base, bytes) in of_kind(files, "txnindex") {
        for [producer, first, last] in log::txn_entries(bytes) {
            let is_named = ending(base, last).is_some_and(|batch| batch.producer == producer && batch.is_abort());
            let mut inside = batches.iter().filter(|batch| (first..last).contains(&batch.base));
            let has_marker = inside.any(|batch| batch.producer == producer && batch.is_marker());
            check(is_named && !has_marker, "the transaction index", last);
        }
    }
}

fn producers(partition: &Partition, files: &Files, batches: &[Batch], check: Check<'_>) {
    let mut shifts = BTreeMap::new();
    for batch in batches.iter().filter(|batch| batch.sequence >= 0) {
        let shift = batch.base.saturating_sub(batch.sequence);
        let before = shifts.insert((batch.producer, batch.producer_epoch), shift);
        check(before <= Some(shift), "the sequence", batch.base);
    }
    for (base, outcome) in log::aborted(batches) {
        check(outcome.is_some(), "a transaction without an end", base);
    }
    for (end, bytes) in of_kind(files, "snapshot") {
        for entry in bytes[10..].as_chunks::<46>().0 {
            let producer = number(entry, 0, 8);
            let last = number(entry, 14, 8);
            let own = || batches.iter().filter(|batch| batch.producer == producer);
            let state = (number(entry, 8, 2), number(entry, 10, 4));
            let described = own().rfind(|batch| {
                batch.base < end && (batch.producer_epoch, batch.sequence + batch.last - batch.base) == state
            });
            // The group coordinator gives all its batches the sequence number 0, and the cleaner can drop the last one.
            let is_alike = |batch: &Batch| partition.name.starts_with("__consumer_offsets") && batch.last < last;
            check(
                last < 0 || described.is_none_or(|batch| batch.last == last || is_alike(batch)),
                "the snapshot",
                last,
            );
            let is_open = own().rfind(|batch| batch.base < end).is_some_and(Batch::is_in_transaction);
            check(!is_open || number(entry, 38, 8) >= 0, "the snapshot's transaction", end);
        }
    }
}
