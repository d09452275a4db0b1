//! Seeded damage to the segments of one partition, and what the undamaged segments say about it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use test_support::real_kafka::batches::{Batch, batches};
use test_support::real_kafka::random::Random;

/// The segments of a partition, by file name.
pub(super) type Segments = BTreeMap<String, Vec<u8>>;

pub(super) fn segments(dir: &Path) -> Segments {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let logs = paths.filter(|path| path.extension().is_some_and(|kind| kind == "log"));
    logs.map(|path| (path.file_name().unwrap().to_str().unwrap().to_owned(), fs::read(&path).unwrap())).collect()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// One bit of the checksum, or under it.
    Bit,
    /// One bit of the base offset, the length, the leader epoch or the magic.
    HeaderBit,
    Zeros,
    Junk,
    /// Junk in a transaction marker.
    Marker,
    /// Zeros in one place and junk in another.
    Twice,
    WholeSegment,
    /// A segment ends in the middle of a batch.
    Truncated,
    /// Zeros at the end of the log.
    End,
}

pub(super) const KINDS: [Kind; 9] = [
    Kind::Bit,
    Kind::HeaderBit,
    Kind::Zeros,
    Kind::Junk,
    Kind::Marker,
    Kind::Twice,
    Kind::WholeSegment,
    Kind::Truncated,
    Kind::End,
];

/// Damages `log`. `has_gaps` is set for a compacted one, where a base offset can be wrong without any sign.
pub(super) fn damage(log: &mut Segments, kind: Kind, has_gaps: bool, random: &mut Random) {
    let mut files: Vec<_> = log.values_mut().filter(|bytes| !batches(bytes).is_empty()).collect();
    let at = if kind == Kind::End { files.len() - 1 } else { random.below(files.len()) };
    let bytes = &mut *files[at];
    let mut found = batches(bytes);
    if kind == Kind::Marker && found.iter().any(|batch| batch.control) {
        found.retain(|batch| batch.control);
    }
    let Batch { position, length, .. } = *random.pick(&found);
    let inside = position + random.between(17, length - 1);
    let mut overwrite = |from: usize, new: Vec<u8>| {
        for (old, new) in bytes.iter_mut().skip(from).zip(new) {
            *old = new;
        }
    };
    match kind {
        Kind::Bit => bytes[inside] ^= 1 << random.below(8),
        Kind::HeaderBit => {
            let byte = random.between(if has_gaps { 8 } else { 0 }, 16);
            // The lowest bit can turn the epoch of the last batch into the next epoch, which is no sign of damage.
            bytes[position + byte] ^= 1 << random.between(usize::from(byte == 15), 7);
        }
        Kind::Zeros => overwrite(inside - 8, vec![0; 512 << random.below(4)]),
        Kind::Junk => {
            let len = random.between(30, 700);
            overwrite(inside, random.bytes(len));
        }
        Kind::Marker => overwrite(position + 17, random.bytes(30)),
        Kind::Twice => {
            overwrite(position, vec![0; 100]);
            let other = random.pick(&found).position;
            overwrite(other + 30, random.bytes(20));
        }
        Kind::WholeSegment => bytes.fill(0),
        Kind::Truncated => bytes.truncate(inside),
        Kind::End => bytes[position..].fill(0),
    }
}

/// Returns each batch with its bytes.
fn with_bytes(log: &Segments) -> impl Iterator<Item = (&String, Batch, &[u8])> {
    log.iter().flat_map(|(name, bytes)| {
        let found = batches(bytes).into_iter();
        found.map(move |batch| (name, batch, &bytes[batch.position..batch.position + batch.length]))
    })
}

/// Returns whether the transaction with a batch at `offset` committed.
pub(super) fn has_committed(log: &Segments, offset: i64) -> bool {
    let mut later = with_bytes(log).skip_while(|(_, batch, _)| batch.last_offset < offset);
    let producer = &later.next().unwrap().2[43..51];
    let (_, _, marker) = later.find(|(_, batch, bytes)| batch.control && bytes[43..51] == *producer).unwrap();
    marker[69] == 1
}

/// Counts the records of `original` whose batch is not intact in `now`.
pub(super) fn missing_records(original: &Segments, now: &Segments) -> usize {
    let moved: BTreeSet<&[u8]> = with_bytes(now).map(|(_, _, bytes)| bytes).collect();
    let missing = with_bytes(original).filter(|(name, batch, bytes)| {
        let in_place = now.get(*name).and_then(|file| file.get(batch.position..batch.position + batch.length));
        !batch.control && in_place != Some(*bytes) && !moved.contains(bytes)
    });
    missing.map(|(_, _, bytes)| u32::from_be_bytes(bytes[57..61].try_into().unwrap()) as usize).sum()
}
