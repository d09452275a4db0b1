//! What the applications wrote and what Kafka acknowledged. `DrillClient.java` appends these lines:
//!
//! ```text
//! topic NAME PARTITIONS
//! sent ID PARTITION KEY CHECKSUM TRANSACTION IS_EXPIRED
//! acked ID PARTITION OFFSET
//! transaction ID committing|committed|aborted
//! committed GROUP PARTITION OFFSET
//! deleted PARTITION BELOW_OFFSET
//! retention-runs
//! repaired
//! ```

use std::collections::{BTreeMap, BTreeSet};

/// A record that a producer has sent.
#[derive(Debug, Clone)]
pub(super) struct Record {
    pub(super) id: i64,
    pub(super) partition: String,
    /// `None` if Kafka never acknowledged the record. It may be in the log all the same.
    pub(super) offset: Option<i64>,
    pub(super) checksum: u32,
    pub(super) transaction: Option<i64>,
    pub(super) lifetime: Lifetime,
    /// Whether it was written after the repair.
    pub(super) is_new: bool,
}

/// Whether a healthy Kafka keeps a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lifetime {
    Kept,
    /// It is older than its topic's retention.
    Expired,
    /// A later record has the same key, so compaction may delete it. Or it could be deleted before the fault.
    Superseded,
}

/// How a transaction ended for its producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Committed,
    /// The producer aborted it, or never asked to commit it.
    Aborted,
    /// The producer asked to commit it and got no answer.
    Unknown,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Ledger {
    pub(super) records: BTreeMap<i64, Record>,
    outcomes: BTreeMap<i64, Outcome>,
    /// The last commit of each group and partition.
    pub(super) commits: BTreeMap<(String, String), i64>,
}

impl Ledger {
    pub(super) fn parse(text: &str) -> Self {
        let mut ledger = Self::default();
        let mut newest_of_key = BTreeMap::new();
        let mut is_new = false;
        let number = |word: &str| word.parse::<i64>().unwrap();
        for line in text.lines() {
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["sent", id, partition, key, checksum, transaction, expired] => {
                    let record = Record {
                        id: number(id),
                        partition: partition.to_owned(),
                        offset: None,
                        checksum: checksum.parse().unwrap(),
                        transaction: Some(number(transaction)).filter(|id| *id >= 0),
                        lifetime: match expired {
                            "true" => Lifetime::Expired,
                            _ => Lifetime::Kept,
                        },
                        is_new,
                    };
                    if let Some(older) = newest_of_key.insert((partition, key), record.id) {
                        ledger.records.get_mut(&older).unwrap().lifetime = Lifetime::Superseded;
                    }
                    ledger.records.insert(record.id, record);
                }
                ["acked", id, _, offset] => {
                    ledger.records.get_mut(&number(id)).unwrap().offset = Some(number(offset));
                }
                ["transaction", id, state] => {
                    let outcome = match state {
                        "committed" => Outcome::Committed,
                        "aborted" => Outcome::Aborted,
                        _ => Outcome::Unknown,
                    };
                    ledger.outcomes.insert(number(id), outcome);
                }
                ["committed", group, partition, offset] => {
                    let key = (group.to_owned(), partition.to_owned());
                    ledger.commits.insert(key, number(offset));
                }
                ["retention-runs"] => {
                    let records = ledger.records.values_mut();
                    for record in records.filter(|record| record.lifetime == Lifetime::Expired) {
                        record.lifetime = Lifetime::Superseded;
                    }
                }
                ["deleted", partition, end] => {
                    let records = ledger.records.values_mut().filter(|record| record.partition == partition);
                    for record in records.filter(|record| record.offset.is_some_and(|offset| offset < number(end))) {
                        record.lifetime = Lifetime::Superseded;
                    }
                }
                ["repaired"] => is_new = true,
                ["topic", ..] => {}
                _ => panic!("not a line of a ledger: {line}"),
            }
        }
        ledger
    }

    /// Returns the outcome of the record's transaction. A record outside a transaction is committed.
    pub(super) fn outcome(&self, record: &Record) -> Outcome {
        record.transaction.map_or(Outcome::Committed, |id| self.outcomes.get(&id).copied().unwrap_or(Outcome::Aborted))
    }

    /// Returns each acknowledged record with its offset.
    pub(super) fn acknowledged(&self) -> impl Iterator<Item = (&Record, i64)> {
        let records = self.records.values();
        records.filter_map(|record| Some((record, record.offset?)))
    }

    /// Returns the offset after the last acknowledged record of each partition.
    pub(super) fn ends(&self) -> BTreeMap<String, i64> {
        let records = self.acknowledged();
        records.map(|(record, offset)| (record.partition.clone(), offset + 1)).collect()
    }

    /// Returns the offsets of `partition` that may have held a transaction marker or an unacknowledged record before
    /// the repair.
    pub(super) fn unlisted_offsets(&self, partition: &str) -> BTreeSet<i64> {
        let is_old = |record: &&Record| record.partition == partition && !record.is_new;
        let old: Vec<_> = self.records.values().filter(is_old).collect();
        let listed: BTreeSet<_> = old.iter().filter_map(|record| record.offset).collect();
        let unacknowledged = old.iter().filter(|record| record.offset.is_none());
        // The last acknowledged transaction and an unacknowledged one can each have a marker after the last listed offset.
        let markers = 2 * usize::from(old.iter().any(|record| record.transaction.is_some()));
        let after = i64::try_from(unacknowledged.count() + markers).unwrap();
        let end = listed.last().map_or(0, |last| last + 1) + after;
        (0..end).filter(|offset| !listed.contains(offset)).collect()
    }
}
