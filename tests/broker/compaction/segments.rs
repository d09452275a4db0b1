//! The content of partition dirs, as Kafka's decoder reads it. `Segments.java` writes these lines:
//!
//! ```text
//! partition NAME
//! segment BASE_OFFSET
//! batch BASE_OFFSET LAST_OFFSET LEADER_EPOCH PRODUCER EPOCH SEQUENCE KIND CODEC HAS_DELETE_HORIZON BYTES
//! record OFFSET TIMESTAMP KEY VALUE_BYTES CHECKSUM
//! problem TEXT
//! ```

use std::collections::BTreeMap;

/// Logs by the name of their partition.
pub(super) type Logs = BTreeMap<String, Log>;

#[derive(Debug, Clone, Default)]
pub(super) struct Log {
    /// The base offset of each segment.
    pub(super) segments: Vec<i64>,
    pub(super) batches: Vec<Batch>,
    /// What is wrong with the indexes of the closed segments.
    pub(super) index_problems: Vec<String>,
}

#[derive(Debug, Clone)]
pub(super) struct Batch {
    pub(super) header: Header,
    pub(super) codec: String,
    pub(super) has_delete_horizon: bool,
    pub(super) bytes: u64,
    /// A transaction marker has none.
    pub(super) records: Vec<Record>,
}

/// The fields that a rewritten batch must keep.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) base_offset: i64,
    pub(super) last_offset: i64,
    leader_epoch: i64,
    pub(super) producer_id: i64,
    producer_epoch: i64,
    base_sequence: i64,
    pub(super) kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    Transactional,
    Commit,
    Abort,
    /// Kafka's cleaner has removed the record of this marker.
    ExpiredMarker,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) offset: i64,
    pub(super) timestamp: i64,
    /// In hexadecimal.
    pub(super) key: String,
    /// `None` for a tombstone.
    pub(super) value_bytes: Option<u64>,
    /// Covers the value and the headers.
    checksum: i64,
}

impl Record {
    pub(super) fn parse(words: &[&str]) -> Self {
        Self {
            offset: number(words[0]),
            timestamp: number(words[1]),
            key: words[2].to_owned(),
            value_bytes: u64::try_from(number(words[3])).ok(),
            checksum: number(words[4]),
        }
    }

    /// Returns the size of the key and the value.
    pub(super) fn bytes(&self) -> u64 {
        self.key.len() as u64 / 2 + self.value_bytes.unwrap_or(0)
    }
}

impl Log {
    pub(super) fn records(&self) -> impl Iterator<Item = &Record> {
        self.batches.iter().flat_map(|batch| &batch.records)
    }

    pub(super) fn end_offset(&self) -> i64 {
        let after_batches = self.batches.last().map(|batch| batch.header.last_offset + 1);
        after_batches.max(self.segments.last().copied()).unwrap_or(0)
    }

    pub(super) fn bytes(&self) -> u64 {
        self.batches.iter().map(|batch| batch.bytes).sum()
    }
}

pub(super) fn parse(text: &str) -> Logs {
    let mut logs: Vec<(String, Log)> = Vec::new();
    for line in text.lines() {
        let (kind, rest) = line.split_once(' ').unwrap();
        if kind == "partition" {
            logs.push((rest.to_owned(), Log::default()));
            continue;
        }
        let (_, log) = logs.last_mut().unwrap();
        let words: Vec<_> = rest.split(' ').collect();
        match kind {
            "segment" => log.segments.push(number(rest)),
            "batch" => log.batches.push(parse_batch(&words)),
            "record" => log.batches.last_mut().unwrap().records.push(Record::parse(&words)),
            "problem" => log.index_problems.push(rest.to_owned()),
            _ => panic!("not a line of a dump: {line}"),
        }
    }
    logs.into_iter().collect()
}

fn parse_batch(words: &[&str]) -> Batch {
    let kind = match words[6] {
        "plain" => Kind::Plain,
        "transactional" => Kind::Transactional,
        "commit" => Kind::Commit,
        "abort" => Kind::Abort,
        "expired_marker" => Kind::ExpiredMarker,
        other => panic!("not a kind of batch: {other}"),
    };
    Batch {
        header: Header {
            base_offset: number(words[0]),
            last_offset: number(words[1]),
            leader_epoch: number(words[2]),
            producer_id: number(words[3]),
            producer_epoch: number(words[4]),
            base_sequence: number(words[5]),
            kind,
        },
        codec: words[7].to_owned(),
        has_delete_horizon: words[8] == "true",
        bytes: words[9].parse().unwrap(),
        records: Vec::new(),
    }
}

fn number(word: &str) -> i64 {
    word.parse().unwrap()
}
