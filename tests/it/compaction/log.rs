//! Writes and reads uncompressed logs with keys, with none of krescue's code.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use test_support::fixture::{file_name, modified, varint};

pub(super) const OLD: i64 = 1_700_000_000_000;
const TRANSACTIONAL: i16 = 0x10;
const CONTROL: i16 = 0x20;
const NO_PRODUCER: i64 = -1;

/// A record without a value is a tombstone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Record {
    pub(super) offset: i64,
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Batch {
    pub(super) base: i64,
    pub(super) last: i64,
    attributes: i16,
    timestamp: i64,
    pub(super) producer: i64,
    pub(super) sequence: i32,
    pub(super) records: Vec<Record>,
}

/// The segments of a log.
#[derive(Debug, Clone)]
pub(crate) struct TestLog {
    segments: Vec<(i64, Vec<Batch>)>,
    end: i64,
    sequences: BTreeMap<i64, i32>,
    pub(crate) timestamp: i64,
    pub(super) value_len: usize,
}

impl TestLog {
    pub(crate) fn new() -> Self {
        Self { segments: vec![(0, Vec::new())], end: 0, sequences: BTreeMap::new(), timestamp: OLD, value_len: 5000 }
    }

    /// Returns `segments` segments, in each of which every key of `keys` is written `rounds` times.
    pub(crate) fn overwritten(keys: &str, segments: usize, rounds: usize) -> Self {
        let mut log = Self::new();
        for segment in 0..segments {
            if segment > 0 {
                log.roll();
            }
            (0..rounds).for_each(|_| _ = log.plain(keys));
        }
        log
    }

    pub(crate) fn end(&self) -> i64 {
        self.end
    }

    pub(crate) fn roll(&mut self) -> &mut Self {
        self.segments.push((self.end, Vec::new()));
        self
    }

    /// Adds a batch with one record for each letter. A capital is the tombstone of its small letter, and `_` has no key.
    pub(crate) fn plain(&mut self, keys: &str) -> &mut Self {
        self.data(0, NO_PRODUCER, keys)
    }

    pub(super) fn idempotent(&mut self, producer: i64, keys: &str) -> &mut Self {
        self.data(0, producer, keys)
    }

    pub(super) fn transactional(&mut self, producer: i64, keys: &str) -> &mut Self {
        self.data(TRANSACTIONAL, producer, keys)
    }

    pub(super) fn end_transaction(&mut self, producer: i64, commits: bool) -> &mut Self {
        let record = Record { offset: self.end, key: Some(vec![0, 0, 0, commits.into()]), value: Some(vec![0; 6]) };
        self.add(TRANSACTIONAL | CONTROL, producer, -1, vec![record])
    }

    fn data(&mut self, attributes: i16, producer: i64, keys: &str) -> &mut Self {
        let record = |(offset, key): (i64, u8)| Record {
            offset,
            key: (key != b'_').then(|| vec![key.to_ascii_lowercase()]),
            value: (!key.is_ascii_uppercase()).then(|| offset.to_be_bytes().repeat(self.value_len / 8)),
        };
        let records: Vec<_> = (self.end..).zip(keys.bytes()).map(record).collect();
        let next = self.sequences.entry(producer).or_default();
        let sequence = if producer == NO_PRODUCER { -1 } else { *next };
        *next += i32::try_from(records.len()).unwrap();
        self.add(attributes, producer, sequence, records)
    }

    fn add(&mut self, attributes: i16, producer: i64, sequence: i32, records: Vec<Record>) -> &mut Self {
        let base = self.end;
        let last = records.last().unwrap().offset;
        let batch = Batch { base, last, attributes, timestamp: self.timestamp + base, producer, sequence, records };
        self.segments.last_mut().unwrap().1.push(batch);
        self.end = last + 1;
        self
    }

    pub(super) fn batches(&self) -> Vec<Batch> {
        self.segments.iter().flat_map(|(_, batches)| batches.clone()).collect()
    }

    /// Writes the segments and their indexes, which have an entry for each batch but the first.
    pub(crate) fn write(&self, dir: &Path) {
        let mut first_offsets = BTreeMap::new();
        for (base, batches) in &self.segments {
            let mut log = Vec::new();
            let mut index = Vec::new();
            let mut times = Vec::new();
            let mut aborts = Vec::new();
            for batch in batches {
                let relative = i32::try_from(batch.last - base).unwrap().to_be_bytes();
                if !log.is_empty() {
                    index.extend([relative, i32::try_from(log.len()).unwrap().to_be_bytes()].concat());
                }
                if !log.is_empty() || batches.len() == 1 {
                    times.extend([&batch.timestamp.to_be_bytes()[..], &relative].concat());
                }
                log.extend(batch.encode());
                if batch.attributes == TRANSACTIONAL {
                    first_offsets.entry(batch.producer).or_insert(batch.base);
                } else if let Some(first) = batch.is_marker().then(|| first_offsets.remove(&batch.producer)).flatten()
                    && !batch.commits()
                {
                    let stable = first_offsets.values().copied().min().unwrap_or(batch.last + 1);
                    aborts.extend([0, 0]);
                    aborts.extend([batch.producer, first, batch.last, stable].map(i64::to_be_bytes).concat());
                }
            }
            for (suffix, bytes) in [("log", log), ("index", index), ("timeindex", times), ("txnindex", aborts)] {
                if suffix != "txnindex" || !bytes.is_empty() {
                    fs::write(dir.join(file_name(*base, suffix)), bytes).unwrap();
                }
            }
        }
    }
}

impl Batch {
    pub(super) fn is_marker(&self) -> bool {
        self.attributes & CONTROL != 0
    }

    fn commits(&self) -> bool {
        self.records[0].key.as_ref().unwrap()[3] == 1
    }

    fn encode(&self) -> Vec<u8> {
        let mut tail = self.attributes.to_be_bytes().to_vec();
        tail.extend(i32::try_from(self.last - self.base).unwrap().to_be_bytes());
        tail.extend([self.timestamp, self.timestamp, self.producer].map(i64::to_be_bytes).concat());
        tail.extend(if self.producer == NO_PRODUCER { [0xff; 2] } else { [0; 2] });
        tail.extend([self.sequence, i32::try_from(self.records.len()).unwrap()].map(i32::to_be_bytes).concat());
        for record in &self.records {
            let mut body = vec![0, 0];
            varint(&mut body, record.offset - self.base);
            for bytes in [&record.key, &record.value] {
                varint(&mut body, bytes.as_ref().map_or(-1, |bytes| bytes.len().try_into().unwrap()));
                body.extend_from_slice(bytes.as_deref().unwrap_or_default());
            }
            body.push(0);
            varint(&mut tail, body.len().try_into().unwrap());
            tail.extend(body);
        }
        let len = i32::try_from(tail.len() + 9).unwrap().to_be_bytes();
        [&self.base.to_be_bytes()[..], &len, &[0, 0, 0, 0, 2], &crc32c::crc32c(&tail).to_be_bytes(), &tail].concat()
    }

    fn decode(bytes: &[u8]) -> Self {
        let number = |at: usize, len: usize| {
            let sign = if bytes[at] < 0x80 { 0 } else { -1 };
            bytes[at..at + len].iter().fold(sign, |sum, byte| sum << 8 | i64::from(*byte))
        };
        assert_eq!(bytes[17..21], crc32c::crc32c(&bytes[21..]).to_be_bytes());
        let base = number(0, 8);
        let mut rest = &bytes[61..];
        let mut records = Vec::new();
        for _ in 0..number(57, 4) {
            let mut body = take_bytes(&mut rest).unwrap();
            let [_attributes, _time, delta] = [(); 3].map(|()| take_varint(&mut body));
            let [key, value] = [(); 2].map(|()| take_bytes(&mut body).map(<[u8]>::to_vec));
            records.push(Record { offset: base + delta, key, value });
        }
        assert!(rest.is_empty());
        Self {
            base,
            last: base + number(23, 4),
            attributes: number(21, 2).try_into().unwrap(),
            timestamp: number(35, 8),
            producer: number(43, 8),
            sequence: number(53, 4).try_into().unwrap(),
            records,
        }
    }
}

fn take_varint(rest: &mut &[u8]) -> i64 {
    let len = rest.iter().position(|byte| *byte < 0x80).unwrap() + 1;
    let zigzag = rest.split_off(..len).unwrap().iter().rev().fold(0, |sum, byte| sum << 7 | i64::from(byte & 0x7f));
    zigzag >> 1 ^ -(zigzag & 1)
}

fn take_bytes<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len = usize::try_from(take_varint(rest)).ok()?;
    Some(rest.split_off(..len).unwrap())
}

/// Returns the batches of a segment, which must all be intact, up to a torn one.
pub(super) fn decode_segment(mut rest: &[u8]) -> Vec<(usize, Batch)> {
    let len = rest.len();
    let mut batches = Vec::new();
    while let Some(size) = rest.get(8..12).map(|length| u32::from_be_bytes(length.try_into().unwrap()) as usize + 12)
        && size <= rest.len()
    {
        batches.push((len - rest.len(), Batch::decode(rest.split_off(..size).unwrap())));
    }
    batches
}

/// Returns the batches of the partition whose `files` these are. Each entry of an offset index must point to its batch.
pub(super) fn decode(files: &BTreeMap<PathBuf, Vec<u8>>) -> Vec<Batch> {
    let mut all = Vec::new();
    for (path, bytes) in files.iter().filter(|(path, _)| path.extension().is_some_and(|extension| extension == "log")) {
        let base: i64 = path.file_stem().unwrap().to_str().unwrap().parse().unwrap();
        let batches = decode_segment(bytes);
        for entry in files[&path.with_extension("index")].chunks(8) {
            let [offset, position] =
                [&entry[..4], &entry[4..]].map(|field| u32::from_be_bytes(field.try_into().unwrap()));
            let batch = batches.iter().find(|(at, _)| *at == position as usize);
            assert_eq!(batch.map(|(_, batch)| batch.last), Some(base + i64::from(offset)), "{}", path.display());
        }
        all.extend(batches.into_iter().map(|(_, batch)| batch));
    }
    all
}

pub(crate) fn read(dir: &Path) -> Vec<Batch> {
    decode(&test_support::apply::contents(dir))
}

/// Checks that Kafka finds the first record at or after each time. It searches only the first segment that is new
/// enough, by the end of its time index or else by its modification time.
#[track_caller]
pub(super) fn assert_searches_work(dir: &Path) {
    let files = test_support::apply::contents(dir);
    let mut segments = Vec::new();
    for (path, bytes) in files.iter().filter(|(path, _)| path.extension().is_some_and(|extension| extension == "log")) {
        let largest = match files[&path.with_extension("timeindex")].last_chunk::<12>() {
            Some(entry) => i64::from_be_bytes(*entry.first_chunk().unwrap()),
            None => jiff::Timestamp::try_from(modified(&dir.join(path))).unwrap().as_millisecond(),
        };
        let batches = decode_segment(bytes).into_iter().map(|(_, batch)| batch);
        segments.push((largest, batches.filter(|batch| !batch.records.is_empty()).collect::<Vec<_>>()));
    }
    let all = || segments.iter().flat_map(|(_, batches)| batches);
    for time in all().flat_map(|batch| [0, batch.timestamp, batch.timestamp + 1]) {
        let searched = segments.iter().find(|(largest, _)| *largest >= time);
        let found = searched.and_then(|(_, batches)| batches.iter().find(|batch| batch.timestamp >= time));
        let first = all().find(|batch| batch.timestamp >= time);
        assert_eq!(found.map(|batch| batch.base), first.map(|batch| batch.base), "at {time}");
    }
}

pub(crate) fn data_offsets(batches: &[Batch]) -> Vec<i64> {
    batches
        .iter()
        .filter(|batch| !batch.is_marker())
        .flat_map(|batch| &batch.records)
        .map(|record| record.offset)
        .collect()
}

/// Returns the newest committed record of each key, tombstones too.
pub(super) fn table(batches: &[Batch]) -> BTreeMap<Vec<u8>, Record> {
    let mut table = BTreeMap::new();
    let mut committing = BTreeSet::new();
    for batch in batches.iter().rev() {
        if batch.is_marker() && batch.commits() {
            committing.insert(batch.producer);
        } else if batch.is_marker() {
            committing.remove(&batch.producer);
        } else if batch.attributes & TRANSACTIONAL == 0 || committing.contains(&batch.producer) {
            for record in batch.records.iter().rev() {
                table.entry(record.key.clone().unwrap_or_default()).or_insert_with(|| record.clone());
            }
        }
    }
    table
}
