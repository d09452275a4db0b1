//! Compares a compacted log with its original, record by record.
//!
//! A consumer cannot see all of this. Kafka's cleaner would later hide a record that was removed too early, and a lost
//! batch of a producer matters only to a replica that rebuilds its state.

use std::collections::{BTreeMap, HashMap};

use super::segments::{Batch, Kind, Log, Record};

/// A log before the compaction, and the limits that apply to it.
#[derive(Debug, Clone)]
pub(super) struct Original {
    pub(super) log: Log,
    /// The records below this offset survive the recovery and the truncation to the leader.
    pub(super) durable_offset: i64,
    /// The high watermark on disk. krescue may be unable to prove more than that.
    pub(super) high_watermark: i64,
    /// Records with a later timestamp are younger than `min.compaction.lag.ms`.
    pub(super) lag_timestamp: i64,
    pub(super) cleaner_checkpoint: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Committed,
    Aborted,
    Open,
}

/// The keys and values that a full compaction must be able to remove.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Overwritten {
    pub(super) bytes: u64,
    pub(super) remaining_bytes: u64,
}

impl Original {
    /// Returns each rule that `result` breaks. Batches that Kafka has appended since do not count.
    pub(super) fn violations(&self, result: &Log) -> Vec<String> {
        let mut faults = self.changed_batches(result);
        if result.end_offset() < self.log.end_offset() || result.segments.first() != self.log.segments.first() {
            faults.push(format!("the segments are {:?}, and end at {}", result.segments, result.end_offset()));
        }
        let kept: HashMap<_, _> = result.records().map(|record| (record.offset, record)).collect();
        let newest = self.newest_offsets(self.durable_offset);
        for (batch, outcome) in outcomes(&self.log, self.durable_offset) {
            for record in batch.records.iter().filter(|record| !kept.contains_key(&record.offset)) {
                if outcome != Outcome::Aborted && !is_replaced(record, &newest) {
                    faults.push(format!("nothing may replace the removed {record:?} ({outcome:?})"));
                }
            }
        }
        for batch in self.required_batches() {
            if !result.batches.iter().any(|kept| kept.header == batch.header) {
                faults.push(format!("a marker or a last batch is gone: {:?}", batch.header));
            }
        }
        faults
    }

    fn changed_batches(&self, result: &Log) -> Vec<String> {
        let originals: HashMap<_, _> = self.log.batches.iter().map(|batch| (batch.header.base_offset, batch)).collect();
        let mut faults = Vec::new();
        let mut next_offset = 0;
        for batch in result.batches.iter().filter(|batch| batch.header.base_offset < self.log.end_offset()) {
            let is_part_of = |original: &&Batch| {
                let mut records = original.records.iter();
                batch.header == original.header && batch.records.iter().all(|kept| records.any(|record| record == kept))
            };
            if batch.header.base_offset < next_offset
                || !originals.get(&batch.header.base_offset).is_some_and(is_part_of)
            {
                faults.push(format!("a batch is repeated, invented or changed: {:?}", batch.header));
            }
            next_offset = batch.header.last_offset + 1;
        }
        faults
    }

    /// Returns the markers, the last data batch of each producer, and the last batch of the log.
    ///
    /// The batch before the first open transaction stays too. Without it, the position of a `read_committed` consumer
    /// never reaches the last stable offset.
    fn required_batches(&self) -> Vec<&Batch> {
        let mut required = Vec::from_iter(self.log.batches.last());
        let stable = outcomes(&self.log, i64::MAX).into_iter().take_while(|(_, outcome)| *outcome != Outcome::Open);
        required.extend(stable.last().map(|(batch, _)| batch));
        let mut last_of_producer = BTreeMap::new();
        for batch in &self.log.batches {
            if matches!(batch.header.kind, Kind::Commit | Kind::Abort | Kind::ExpiredMarker) {
                required.push(batch);
            } else if batch.header.producer_id >= 0 {
                last_of_producer.insert(batch.header.producer_id, batch);
            }
        }
        required.extend(last_of_producer.into_values());
        required
    }

    /// Returns the offset of the newest record of each key that may replace others, if the log ended at `end_offset`.
    fn newest_offsets(&self, end_offset: i64) -> HashMap<&str, i64> {
        let batches = outcomes(&self.log, end_offset).into_iter();
        let stable =
            batches.take_while(|(batch, outcome)| *outcome != Outcome::Open && batch.header.last_offset < end_offset);
        let committed = stable.filter(|(_, outcome)| *outcome == Outcome::Committed);
        let records = committed.flat_map(|(batch, _)| &batch.records);
        records
            .filter(|record| record.timestamp <= self.lag_timestamp)
            .map(|record| (record.key.as_str(), record.offset))
            .collect()
    }

    /// Measures what `result` still has of the overwritten records. As in Kafka, the lag protects whole segments.
    pub(super) fn overwritten(&self, result: &Log) -> Overwritten {
        let mut end_offset = self.high_watermark;
        if let Some(young) = self.log.records().find(|record| record.timestamp > self.lag_timestamp) {
            end_offset = end_offset.min(*self.log.segments.iter().rfind(|base| **base <= young.offset).unwrap());
        }
        let newest = self.newest_offsets(end_offset);
        let bytes = |log: &Log| log.records().filter(|record| is_replaced(record, &newest)).map(Record::bytes).sum();
        Overwritten { bytes: bytes(&self.log), remaining_bytes: bytes(result) }
    }

    /// Returns a fault if more than a tenth of the overwritten bytes remain, apart from a few records.
    pub(super) fn too_little_removed(&self, result: &Log) -> Option<String> {
        let Overwritten { bytes, remaining_bytes } = self.overwritten(result);
        (remaining_bytes > bytes / 10 + 4096).then(|| format!("{remaining_bytes} of {bytes} overwritten bytes remain"))
    }

    /// Returns a fault if the cleaner's checkpoint has moved past two records of one key. Kafka would not compare them.
    pub(super) fn wrong_checkpoint(&self, result: &Log, checkpoint: i64) -> Option<String> {
        if checkpoint <= self.cleaner_checkpoint {
            return None;
        }
        let mut offsets = HashMap::new();
        let committed = outcomes(result, i64::MAX).into_iter().filter(|(_, outcome)| *outcome != Outcome::Aborted);
        for record in committed.flat_map(|(batch, _)| &batch.records).filter(|record| record.offset < checkpoint) {
            if let Some(older) = offsets.insert(&record.key, record.offset) {
                return Some(format!(
                    "the cleaner's checkpoint is {checkpoint}, but {} replaces {older}",
                    record.offset
                ));
            }
        }
        None
    }
}

fn is_replaced(record: &Record, newest: &HashMap<&str, i64>) -> bool {
    newest.get(record.key.as_str()).is_some_and(|offset| *offset > record.offset)
}

/// Returns each batch with the outcome of its transaction. A marker at or after `end_offset` decides nothing.
pub(super) fn outcomes(log: &Log, end_offset: i64) -> Vec<(&Batch, Outcome)> {
    let mut next_markers = HashMap::new();
    let mut found = Vec::new();
    for batch in log.batches.iter().rev() {
        let header = &batch.header;
        let mut outcome = Outcome::Committed;
        match header.kind {
            Kind::Transactional => outcome = next_markers.get(&header.producer_id).copied().unwrap_or(Outcome::Open),
            Kind::Plain => {}
            Kind::Commit | Kind::Abort | Kind::ExpiredMarker => {
                if header.base_offset < end_offset {
                    let decision = if header.kind == Kind::Abort { Outcome::Aborted } else { Outcome::Committed };
                    next_markers.insert(header.producer_id, decision);
                }
            }
        }
        found.push((batch, outcome));
    }
    found.reverse();
    found
}

#[cfg(test)]
mod tests {
    use super::super::segments::parse;
    use super::Original;

    /// The key, the producer, the kind and the timestamp of the batch at each offset. Each has one record.
    const BATCHES: [(&str, i64, &str, i64); 14] = [
        ("overwritten", -1, "plain", 1),
        ("overwritten", 7, "plain", 1),
        ("then_aborted", -1, "plain", 1),
        ("then_young", -1, "plain", 1),
        ("then_open", -1, "plain", 1),
        ("then_unstable", -1, "plain", 1),
        ("then_aborted", 8, "transactional", 1),
        ("overwritten", 8, "transactional", 1),
        ("", 8, "abort", 1),
        ("overwritten", -1, "plain", 1),
        ("then_young", -1, "plain", 9),
        ("then_open", 9, "transactional", 1),
        ("then_unstable", -1, "plain", 1),
        ("last", -1, "plain", 1),
    ];

    /// Returns the offsets whose batch may be removed without a violation, if the records end at `durable_offset`.
    fn removable(durable_offset: i64) -> Vec<usize> {
        let log_without = |removed: usize| {
            let mut lines = vec!["partition t-0".to_owned(), "segment 0".to_owned()];
            for (offset, (key, producer, kind, timestamp)) in BATCHES.into_iter().enumerate() {
                if offset != removed {
                    lines.push(format!("batch {offset} {offset} 0 {producer} 0 0 {kind} none false 70"));
                    if kind != "abort" {
                        lines.push(format!("record {offset} {timestamp} {key} 1 0"));
                    }
                }
            }
            parse(&lines.join("\n")).remove("t-0").unwrap()
        };
        let log = log_without(BATCHES.len());
        let original = Original { log, durable_offset, high_watermark: 0, lag_timestamp: 5, cleaner_checkpoint: 0 };
        (0..BATCHES.len()).filter(|offset| original.violations(&log_without(*offset)).is_empty()).collect()
    }

    #[test]
    fn only_an_overwritten_or_aborted_batch_may_be_removed() {
        assert_eq!(removable(14), [0, 6]);
    }

    #[test]
    fn a_record_or_marker_that_will_be_truncated_decides_nothing() {
        assert_eq!(removable(1), [0_usize; 0]);
    }
}
