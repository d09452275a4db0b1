//! What the consumers got at the end of a drill. `DrillClient.java` and `librdkafka_groups.py` write these lines:
//!
//! ```text
//! leaderless PARTITION
//! reader uncommitted|committed|GROUP|GROUP/librdkafka
//! record PARTITION OFFSET ID CHECKSUM
//! stuck PARTITION OFFSET REASON..
//! missed PARTITION OFFSET
//! ```

use std::collections::{BTreeMap, BTreeSet};

/// The reader that starts at each partition's start and also gets aborted records.
pub(super) const UNCOMMITTED: &str = "uncommitted";
/// The reader of the transactional topic with `isolation.level=read_committed`.
pub(super) const COMMITTED: &str = "committed";

/// A record as a consumer got it.
#[derive(Debug, Clone)]
pub(super) struct Consumed {
    pub(super) partition: String,
    pub(super) offset: i64,
    pub(super) id: i64,
    pub(super) checksum: u32,
}

/// The results of one consumer.
#[derive(Debug, Clone, Default)]
pub(super) struct Reader {
    pub(super) records: Vec<Consumed>,
    /// The offset at which it got stuck in a partition, and its error.
    pub(super) stuck: BTreeMap<String, (i64, String)>,
}

impl Reader {
    pub(super) fn ids(&self) -> BTreeSet<i64> {
        self.records.iter().map(|record| record.id).collect()
    }
}

/// The results of all consumers. There are none if no broker was running.
#[derive(Debug, Clone, Default)]
pub(super) struct Reading {
    pub(super) readers: BTreeMap<String, Reader>,
    pub(super) leaderless: BTreeSet<String>,
    /// The records that a search for their time has passed over, each as its partition and offset.
    pub(super) missed: Vec<(String, i64)>,
}

impl Reading {
    pub(super) fn parse(text: &str) -> Self {
        let mut reading = Self::default();
        let mut name = "";
        for line in text.lines() {
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["leaderless", partition] => drop(reading.leaderless.insert(partition.to_owned())),
                ["missed", partition, offset] => reading.missed.push((partition.to_owned(), offset.parse().unwrap())),
                ["reader", next] => {
                    name = next;
                    reading.readers.insert(name.to_owned(), Reader::default());
                }
                ["record", partition, offset, id, checksum] => {
                    let reader = reading.readers.get_mut(name).unwrap();
                    reader.records.push(Consumed {
                        partition: partition.to_owned(),
                        offset: offset.parse().unwrap(),
                        id: id.parse().unwrap(),
                        checksum: checksum.parse().unwrap(),
                    });
                }
                ["stuck", partition, offset, ref reason @ ..] => {
                    let reader = reading.readers.get_mut(name).unwrap();
                    let at = (offset.parse().unwrap(), reason.join(" "));
                    reader.stuck.insert(partition.to_owned(), at);
                }
                _ => panic!("not a line of a reading: {line}"),
            }
        }
        reading
    }

    /// Checks whether a consumer could tell if the record at `offset` exists.
    pub(super) fn reaches(&self, partition: &str, offset: i64) -> bool {
        self.readers.get(UNCOMMITTED).is_some_and(|reader| {
            let stuck = reader.stuck.get(partition);
            !self.leaderless.contains(partition) && stuck.is_none_or(|(at, _)| offset < *at)
        })
    }
}
