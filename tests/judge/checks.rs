//! Compares what krescue did with the log as it was before the damage. Each function returns what is wrong.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::corpus::Partition;
use crate::log::{self, Batch, Files};
use crate::product::{Alarm, Exported, Node};

fn is_among(offset: i64, ranges: &[Range<i64>]) -> bool {
    ranges.iter().any(|range| range.contains(&offset))
}

/// Returns the base offset of a batch that a consumer gets although it was aborted, or misses although it was not.
///
/// The consumer skips a producer's batches from the first offset of a `.txnindex` entry up to its next ABORT marker.
fn misread(partition: &Partition, files: &Files, batches: &[Batch]) -> Option<i64> {
    let mut starts = BTreeSet::new();
    for (base, _) in log::of_kind(files, "log") {
        let bytes = files.get(&log::name(base, "txnindex"));
        let bytes = bytes.filter(|_| !partition.is_recovered(files, base));
        let entries = log::txn_entries(bytes.map_or(&[], Vec::as_slice));
        starts.extend(entries.map(|[producer, first, _]| (producer, first)));
    }
    let aborts: Vec<_> = batches.iter().filter(|batch| batch.is_abort()).collect();
    let outcomes = log::aborted(batches);
    let mut data = batches.iter().filter(|batch| batch.is_in_transaction());
    let wrong = data.find(|batch| {
        let own = || aborts.iter().filter(|abort| abort.producer == batch.producer);
        let since = own().rfind(|abort| abort.base < batch.base).map_or(-1, |abort| abort.base);
        let mut listed = starts.range((batch.producer, since + 1)..=(batch.producer, batch.last));
        let is_rebuilt = outcomes[&batch.base] == Some(true)
            && (own().find(|abort| abort.base > batch.base))
                .is_some_and(|abort| partition.is_recovered(files, abort.segment));
        let is_hidden = is_rebuilt || listed.next().is_some();
        partition.aborted.get(&batch.base).is_some_and(|is_aborted| *is_aborted != Some(is_hidden))
    });
    wrong.map(|batch| batch.base)
}

/// `verify` must not pass a log from which consumers or followers get something else.
pub(crate) fn verify(partition: &Partition, files: &Files, node: &Node<'_>) -> Vec<String> {
    let served = |batches: &[Batch]| -> Vec<Vec<u8>> {
        let kept = batches.iter().filter(|batch| batch.last >= partition.log_start());
        kept.map(|batch| batch.bytes.clone()).collect()
    };
    let is_intact = log::read(files).is_ok_and(|batches| {
        served(&batches) == served(&partition.batches) && misread(partition, files, &batches).is_none()
    });
    let is_missed = (!is_intact || node.has_bad_sector()) && node.verify().is_empty();
    Vec::from_iter(is_missed.then(|| "verify finds no problem".to_owned()))
}

pub(crate) fn export(partition: &Partition, exported: &Exported) -> Vec<String> {
    let mut wrong = Vec::new();
    let mut seen = BTreeSet::new();
    let mut records = exported.records.iter();
    let invented = records.find(|(at, record)| partition.committed.get(at) != Some(record) || !seen.insert(*at));
    wrong.extend(invented.map(|(at, _)| format!("export invents a record at offset {at}")));
    seen.extend(exported.records.iter().map(|(at, _)| *at));
    let mut all = partition.committed.keys();
    let missed = all.find(|at| !seen.contains(at) && !is_among(**at, &exported.skipped));
    wrong.extend(missed.map(|at| format!("export leaves out offset {at} and reports {:?}", exported.skipped)));
    wrong
}

/// Checks the log after a salvage that reported these offsets as `lost`.
pub(crate) fn salvage(
    partition: &Partition,
    node: &Node<'_>,
    lost: &[Range<i64>],
    is_index_damaged: bool,
) -> Vec<String> {
    let files = node.files();
    let alarms = node.verify();
    let batches = match log::read(&files) {
        Ok(batches) => batches,
        Err(invalid) => return vec![format!("after the salvage, {invalid}")],
    };
    let mut wrong = Vec::new();
    let is_same =
        |a: &Batch, b: &Batch| a.base == b.base && (a.bytes[17..] == b.bytes[17..] || a.records() == b.records());
    let is_about_epochs = |alarm: &Alarm| alarm.code == "leader_epochs_changed";
    // Kafka 3.9.1 cannot load an empty batch at the end of a transaction log's segment. These bytes are one record, which
    // deletes the empty transactional id.
    let tombstone = [0, 0, 0, 1, 20, 0, 0, 0, 8, 0, 0, 0, 0, 1, 0];
    let is_placeholder =
        |batch: &Batch| partition.name.starts_with("__transaction_state-") && batch.bytes[57..] == tombstone;
    for batch in batches.iter().filter(|batch| batch.has_data() && !is_placeholder(batch)) {
        let at = batch.base;
        match partition.batches.iter().find(|original| is_same(original, batch)) {
            None => wrong.push(format!("salvage invents a batch at offset {at}")),
            // Kafka trims the checkpoint below the log start offset, where no follower reads.
            Some(_) if at < partition.log_start() => {}
            Some(original) if original.epoch != batch.epoch && !alarms.iter().any(is_about_epochs) => {
                wrong.push(format!("the batch at offset {at} has another epoch"));
            }
            Some(_) => {}
        }
    }
    let missing = partition
        .batches
        .iter()
        .filter(|original| original.has_data() && !batches.iter().any(|now| is_same(original, now)));
    let mut missing = missing.flat_map(|batch| batch.records().into_keys());
    let unreported = missing.find(|at| *at >= partition.log_start() && !is_among(*at, lost));
    wrong.extend(unreported.map(|at| format!("salvage loses offset {at} and reports {lost:?}")));
    let mut outcomes = log::aborted(&batches).into_iter();
    let changed = outcomes.find(|(at, now)| partition.aborted.get(at).is_some_and(|before| before != now));
    wrong.extend(changed.map(|(at, now)| format!("the batch at offset {at} is now aborted: {now:?}")));
    let is_rising = batches.is_sorted_by(|a, b| a.last < b.base);
    if !is_rising || batches.last().map(|batch| batch.last + 1) != Some(partition.end()) {
        wrong.push("the offsets do not rise to the old log end offset".to_owned());
    }
    // What salvage leaves: indexes for `verify --fix`, offsets before the first segment, and an epoch that may be new.
    // Kafka's startup deletes the indexes of a lost segment.
    let is_about_index = |alarm: &&Alarm| alarm.file.ends_with("index") && alarm.code != "index_orphaned";
    let is_reported = alarms.iter().filter(is_about_index).any(|alarm| alarm.file.ends_with(".txnindex"));
    let misread = misread(partition, &files, &batches).filter(|_| !is_reported);
    wrong.extend(misread.map(|at| format!("consumers misread the transaction at offset {at}")));
    let is_left = |alarm: &&Alarm| {
        let is_at_start = alarm.code == "segment_missing" && !files.contains_key(&alarm.file);
        let is_orphan = alarm.code == "index_orphaned";
        is_index_damaged && is_about_index(alarm) || is_at_start || is_orphan || is_about_epochs(alarm)
    };
    let stays = alarms.iter().find(|alarm| !is_left(alarm));
    wrong.extend(stays.map(|alarm| format!("after the salvage, verify finds {alarm:?}")));
    wrong
}
