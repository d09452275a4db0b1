//! The judge's own reader of Kafka's files. It accepts only what a healthy broker writes.

use std::collections::BTreeMap;
use std::io::Read as _;

pub(crate) use test_support::golden_archive::Files;

/// The timestamp, key and value of each record, by offset.
pub(crate) type Records = BTreeMap<i64, (i64, Option<Vec<u8>>, Option<Vec<u8>>)>;

pub(crate) fn name(base: i64, suffix: &str) -> String {
    format!("{base:020}.{suffix}")
}

/// Returns the files with this suffix, each with the offset in its name.
pub(crate) fn of_kind<'a>(files: &'a Files, suffix: &str) -> Vec<(i64, &'a [u8])> {
    let found = files.iter().filter_map(|(name, bytes)| {
        let (base, kind) = name.split_once('.')?;
        Some((base.parse().ok().filter(|_| kind == suffix)?, bytes.as_slice()))
    });
    found.collect()
}

/// Reads a signed big-endian number of `len` bytes.
pub(crate) fn number(bytes: &[u8], at: usize, len: usize) -> i64 {
    let first = i64::from(bytes[at].cast_signed());
    let rest = bytes[at + 1..at + len].iter();
    rest.fold(first, |sum, byte| sum << 8 | i64::from(*byte))
}

#[derive(Debug, Clone)]
pub(crate) struct Batch {
    pub(crate) segment: i64,
    pub(crate) position: usize,
    pub(crate) bytes: Vec<u8>,
    pub(crate) base: i64,
    pub(crate) last: i64,
    pub(crate) epoch: i64,
    pub(crate) max_time: i64,
    pub(crate) producer: i64,
    pub(crate) producer_epoch: i64,
    pub(crate) sequence: i64,
    pub(crate) count: i64,
}

impl Batch {
    pub(crate) fn parse(segment: i64, position: usize, rest: &[u8]) -> Option<Self> {
        let size = usize::try_from(number(rest.get(..61)?, 8, 4)).ok()? + 12;
        let bytes = rest.get(..size).filter(|_| size >= 61)?;
        let is_valid = bytes[16] == 2 && bytes[17..21] == crc32c::crc32c(&bytes[21..]).to_be_bytes();
        let base = number(bytes, 0, 8);
        is_valid.then(|| Self {
            segment,
            position,
            bytes: bytes.to_vec(),
            base,
            last: base.saturating_add(number(bytes, 23, 4)),
            epoch: number(bytes, 12, 4),
            max_time: number(bytes, 35, 8),
            producer: number(bytes, 43, 8),
            producer_epoch: number(bytes, 51, 2),
            sequence: number(bytes, 53, 4),
            count: number(bytes, 57, 4),
        })
    }

    /// Checks whether `files` have this batch unchanged, at its place.
    pub(crate) fn is_in(&self, files: &Files) -> bool {
        let file = files.get(&name(self.segment, "log"));
        file.and_then(|bytes| bytes.get(self.position..)).is_some_and(|rest| rest.starts_with(&self.bytes))
    }

    pub(crate) fn is_marker(&self) -> bool {
        self.bytes[22] & 0x20 != 0
    }

    pub(crate) fn has_data(&self) -> bool {
        !self.is_marker() && self.count > 0
    }

    pub(crate) fn is_in_transaction(&self) -> bool {
        self.has_data() && self.bytes[22] & 0x10 != 0
    }

    pub(crate) fn is_abort(&self) -> bool {
        self.is_marker() && self.records().values().any(|record| record.1.as_ref().unwrap()[3] == 0)
    }

    fn plain(&self) -> Vec<u8> {
        let packed = &self.bytes[61..];
        let mut plain = Vec::new();
        match self.bytes[22] & 7 {
            0 => return packed.to_vec(),
            1 => flate2::read::GzDecoder::new(packed).read_to_end(&mut plain),
            3 => lz4_flex::frame::FrameDecoder::new(packed).read_to_end(&mut plain),
            4 => zstd::Decoder::with_buffer(packed).unwrap().read_to_end(&mut plain),
            _ => {
                let mut rest = &packed[16..];
                while !rest.is_empty() {
                    let (block, after) = rest[4..].split_at(number(rest, 0, 4).try_into().unwrap());
                    plain.extend(snap::raw::Decoder::new().decompress_vec(block).unwrap());
                    rest = after;
                }
                Ok(0)
            }
        }
        .unwrap();
        plain
    }

    pub(crate) fn records(&self) -> Records {
        let plain = if self.count > 0 { self.plain() } else { Vec::new() };
        let mut rest = plain.as_slice();
        let mut records = Records::new();
        while let Some(record) = field(&mut rest) {
            let fields = &mut &record[1..];
            let time = varint(fields).unwrap();
            let offset = varint(fields).unwrap();
            let time = number(&self.bytes, 27, 8) + time;
            records.insert(self.base + offset, (time, field(fields), field(fields)));
        }
        records
    }
}

fn varint(bytes: &mut &[u8]) -> Option<i64> {
    let len = bytes.iter().position(|byte| *byte < 128)? + 1;
    let digits = bytes.split_off(..len)?.iter().rev();
    let zigzag = digits.fold(0, |sum, digit| sum << 7 | i64::from(digit & 127));
    Some((zigzag >> 1) ^ -(zigzag & 1))
}

fn field(bytes: &mut &[u8]) -> Option<Vec<u8>> {
    let len = usize::try_from(varint(bytes)?).ok()?;
    Some(bytes.split_off(..len)?.to_vec())
}

/// Returns all batches of a log. The error names the first place without a valid one.
pub(crate) fn read(files: &Files) -> Result<Vec<Batch>, String> {
    let mut batches = Vec::new();
    for (segment, bytes) in of_kind(files, "log") {
        let mut position = 0;
        while position < bytes.len() {
            let batch = Batch::parse(segment, position, &bytes[position..]);
            let batch = batch.ok_or(format!("segment {segment} is invalid at byte {position}"))?;
            position += batch.bytes.len();
            batches.push(batch);
        }
    }
    Ok(batches)
}

/// Returns, by base offset, whether the marker after each batch of a transaction aborts it; `None` without a marker.
pub(crate) fn aborted(batches: &[Batch]) -> BTreeMap<i64, Option<bool>> {
    let mut next_marker = BTreeMap::new();
    let mut outcomes = BTreeMap::new();
    for batch in batches.iter().rev() {
        if batch.is_marker() {
            next_marker.insert(batch.producer, batch.is_abort());
        } else if batch.is_in_transaction() {
            outcomes.insert(batch.base, next_marker.get(&batch.producer).copied());
        }
    }
    outcomes
}

/// Returns the producer, the first and the last offset of each entry of a `.txnindex`.
pub(crate) fn txn_entries(bytes: &[u8]) -> impl Iterator<Item = [i64; 3]> {
    let entries = bytes.as_chunks::<34>().0.iter();
    entries.map(|entry| [2, 10, 18].map(|at| number(entry, at, 8)))
}
