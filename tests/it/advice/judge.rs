//! Compares a loss account with the records that are missing.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::logs::{Batch, Log, Logs};

/// The batches of each partition.
pub(super) type Batches = BTreeMap<String, BTreeSet<Batch>>;

pub(super) fn batches(logs: &Logs, of: fn(&Log) -> BTreeSet<Batch>) -> Batches {
    let logs = logs.iter();
    logs.map(|(name, log)| (name.clone(), of(log))).collect()
}

/// Returns the batches of `before` that hold records and are not in `after`.
pub(super) fn missing(before: &Batches, after: &Batches) -> Vec<(String, Batch)> {
    let all = before.iter().flat_map(|(name, batches)| batches.iter().map(move |batch| (name.clone(), *batch)));
    all.filter(|(name, batch)| batch.records > 0 && !after.get(name).is_some_and(|of| of.contains(batch))).collect()
}

/// Checks whether the range of an entry has some offset of a batch.
pub(super) fn names(entry: &Value, (partition, batch): &(String, Batch)) -> bool {
    entry["partition"] == *partition
        && entry["first_offset"].as_i64() <= Some(batch.last)
        && entry["last_offset"].as_i64().is_none_or(|last| batch.first <= last)
}

/// Checks the count of an entry against `written` and `left`, the batches before the damage and after the loss.
pub(super) fn check_count(entry: &Value, (written, left): (&Batches, &Batches)) -> Result<(), String> {
    let named = |batches: Vec<(String, Batch)>| -> u64 {
        let named = batches.into_iter().filter(|batch| names(entry, batch));
        named.map(|(_, batch)| batch.records).sum()
    };
    let all = named(missing(written, &Batches::new()));
    let lost = named(missing(written, left));
    let said = entry["records"].as_u64();
    let holds = match entry["count"].as_str().unwrap() {
        "exact" => said == Some(lost) && lost == all,
        "at_least" => said.unwrap() <= lost,
        "at_most" => said.unwrap() >= lost,
        other => other == "unknown" && said.is_none(),
    };
    if holds {
        return Ok(());
    }
    Err(format!("{lost} of the {all} records in this range are missing: {entry}"))
}

/// Formats batches as ranges of offsets.
pub(super) fn ranges_text(batches: &[(String, Batch)]) -> String {
    let runs = batches.chunk_by(|a, b| a.0 == b.0 && a.1.last + 1 == b.1.first);
    let runs = runs.map(|run| format!("{} {}..={}", run[0].0, run[0].1.first, run[run.len() - 1].1.last));
    runs.collect::<Vec<_>>().join(", ")
}
