//! Reads mirrored partitions to find out which records have been copied.
//!
//! In the target, this finds the producers that wrote a partition, and whether its records exist in the source. In the
//! source, it finds the segment with the first record that is not mirrored yet. That segment's largest timestamp and
//! the bytes after it decide when retention deletes the record.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;

use super::facts::{LIVE_RATE, is_locked};
use super::records::{each_batch, segments_in};
use crate::disk::{DiskError, ReadOptions, ReadRateLimiter, Storage, WindowBuffer};
use crate::engine::read::log_end::log_end;
use crate::engine::retention::last_written_time;
use crate::format::record::{Record, Records, plain_records};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, TimestampType, crc_matches};
use crate::format::transaction_record::transactional_id;
use crate::mirror::{
    CopyFact, CopyInspectionRequest, CopyProducer, DetailRequest, ExcessFact, MirrorClusterFacts, MirrorFacts,
    MirrorLogFacts, TransactionalIds, UncopiedFact, UnlikeFact,
};
use crate::terms::{Offset, Timestamp, TopicPartition, limits};

/// The maximum number of record hashes to hold for one partition.
const MAX_RECORDS: usize = 2_000_000;
const TRANSACTIONS: &str = "__transaction_state";

/// Reads the requested mirrored partitions that `facts` locates on `host`. Unreadable ones are left out.
pub(crate) fn read_copies(
    storage: &dyn Storage,
    requests: &[CopyInspectionRequest],
    host: &str,
    facts: &mut MirrorFacts,
) {
    let mut buffer = WindowBuffer::default();
    let mut with_ids: BTreeSet<&str> = BTreeSet::new();
    for request in requests {
        let dir = |(alias, partition): &(String, TopicPartition)| {
            let cluster = facts.clusters.get(alias)?;
            dir_of(cluster.log(&partition.topic, partition.partition)?, host)
        };
        let Some(copy) = dir(&request.target) else {
            continue;
        };
        let Ok(fact) = read_copy(storage, request, &copy, dir(&request.source).as_deref(), &mut buffer) else {
            continue;
        };
        let (alias, partition) = &request.target;
        if !fact.producers.is_empty() {
            with_ids.insert(alias);
        }
        if let Some(cluster) = facts.clusters.get_mut(alias) {
            let here = cluster.copies.entry(partition.topic.clone()).or_default();
            here.insert(partition.partition, fact);
        }
    }
    for alias in with_ids {
        if let Some(cluster) = facts.clusters.get_mut(alias) {
            cluster.transactional_ids = transactional_ids(storage, cluster, host, &mut buffer);
        }
    }
}

/// Returns the partition dir of a replica on `host`. Paths in another host's facts are not valid here.
fn dir_of(log: &MirrorLogFacts, host: &str) -> Option<PathBuf> {
    (log.host == host && !log.dir.is_empty()).then(|| PathBuf::from(&log.dir))
}

/// Reads the newest segments of a mirrored partition in `copy`, and collects its producers and codecs. Where the target
/// has more offsets between two offset syncs than the source (an *excess*), it checks whether markers or repeated
/// records explain that. It also compares the records with those in `source`, if requested.
fn read_copy(
    storage: &dyn Storage,
    request: &CopyInspectionRequest,
    copy: &Path,
    source: Option<&Path>,
    buffer: &mut WindowBuffer,
) -> Result<CopyFact, DiskError> {
    let (segments, _) = newest_segments(storage, copy)?;
    let mut fact = CopyFact {
        // If even the last segment is too large, nothing is read.
        from: segments.first().map_or(Offset(i64::MAX), |(base, _)| *base),
        ..CopyFact::default()
    };
    let source = if request.comparable.is_some() { source } else { None };
    let mut records =
        RecordHashes { wanted: source.is_some() || !request.excesses.is_empty(), ..RecordHashes::default() };
    // With `LogAppendTime`, the timestamps differ from the source's and records cannot be compared.
    let mut restamped = false;
    let is_whole = read(storage, copy, &segments, buffer, &mut |header, batch| {
        record_producer(&mut fact, header);
        restamped |= header.attributes.timestamp_type() == TimestampType::LogAppendTime;
        records.add_batch(header, batch)
    })?;
    for (before, after) in &request.excesses {
        let first = before.downstream;
        let second = after.downstream;
        if first >= second {
            continue;
        }
        let up = after.upstream.0.saturating_sub(before.upstream.0);
        let markers = records.markers.range(first.plus(1)..=second).count() as u64;
        let excess = second.0.saturating_sub(first.0).saturating_sub(up);
        let excess = excess.saturating_sub(i64::try_from(markers).unwrap_or(i64::MAX));
        if first >= fact.from && is_whole && !records.overflowed() {
            let excess_fact = ExcessFact { markers, copied_again: records.repeat(second, excess) };
            fact.excesses.insert(second.0, excess_fact);
        }
    }
    if let (Some((first, last)), Some(source)) = (request.comparable, source)
        && first >= fact.from
        && is_whole
        && !restamped
        && !records.overflowed()
    {
        fact.unlike = compare(storage, source, &records, first, last, buffer)?;
    }
    Ok(fact)
}

/// Records a batch's producer and compression codec.
fn record_producer(fact: &mut CopyFact, header: &BatchHeader) {
    if header.attributes.is_control() {
        return;
    }
    if let Ok(codec) = header.attributes.compression() {
        fact.codecs.insert(codec.to_string());
    }
    if header.producer_id.0 >= 0 {
        let known = fact.producers.entry(header.producer_id.0).or_insert(CopyProducer {
            first_offset: header.base_offset,
            last_offset: header.last_offset(),
            last_timestamp: header.max_timestamp,
        });
        known.last_offset = header.last_offset();
        known.last_timestamp = header.max_timestamp;
    }
}

/// The hash of each record of a partition, and the offsets of its transaction markers.
#[derive(Default)]
struct RecordHashes {
    wanted: bool,
    hashes: BTreeMap<Offset, u64>,
    markers: BTreeSet<Offset>,
}

impl RecordHashes {
    /// Checks whether the limit on record hashes was exceeded.
    fn overflowed(&self) -> bool {
        self.hashes.len() > MAX_RECORDS
    }

    fn add_batch(&mut self, header: &BatchHeader, batch: &[u8]) -> Result<(), String> {
        if !self.wanted || self.overflowed() {
            return Ok(());
        }
        if header.attributes.is_control() {
            self.markers.insert(header.base_offset);
            return Ok(());
        }
        each_record(header, batch, |record| {
            let mut hasher = DefaultHasher::new();
            (record.timestamp.0, record.key, record.value).hash(&mut hasher);
            self.hashes.insert(record.offset, hasher.finish());
        })
    }

    /// Checks whether the `count` records before `offset` equal the `count` records that start at it.
    fn repeat(&self, offset: Offset, count: i64) -> bool {
        let count = usize::try_from(count).unwrap_or(0);
        let before = self.hashes.range(..offset).rev().take(count);
        let mut before: Vec<u64> = before.map(|(_, hash)| *hash).collect();
        before.reverse();
        let from = self.hashes.range(offset..).take(count);
        count > 0 && before.len() == count && from.map(|(_, hash)| *hash).eq(before)
    }
}

/// Passes the records of a batch to `on_record`, up to the first that cannot be decoded.
fn each_record(header: &BatchHeader, batch: &[u8], mut on_record: impl FnMut(Record<'_>)) -> Result<(), String> {
    let payload = batch.get(HEADER_LEN..).unwrap_or_default();
    let plain = plain_records(header, payload, limits::WHOLE_BATCH.len()).map_err(|error| error.to_string())?;
    for record in Records::new(header, &plain) {
        on_record(record.map_err(|error| error.to_string())?);
    }
    Ok(())
}

/// Compares the mirrored records from `first` to `last` with the whole source; `None` if the source is too large.
fn compare(
    storage: &dyn Storage,
    source: &Path,
    copy: &RecordHashes,
    first: Offset,
    last: Offset,
    buffer: &mut WindowBuffer,
) -> Result<Option<UnlikeFact>, DiskError> {
    let (segments, is_whole) = newest_segments(storage, source)?;
    if !is_whole {
        return Ok(None);
    }
    let mut records = RecordHashes { wanted: true, ..RecordHashes::default() };
    let is_whole = read(storage, source, &segments, buffer, &mut |header, batch| records.add_batch(header, batch))?;
    if !is_whole || records.overflowed() || first > last {
        return Ok(None);
    }
    let there: HashSet<u64> = records.hashes.into_values().collect();
    let mut fact = UnlikeFact { compared: 0, unlike: 0, first: None };
    for (offset, hash) in copy.hashes.range(first..=last) {
        fact.compared += 1;
        if !there.contains(hash) {
            fact.unlike += 1;
            fact.first.get_or_insert(*offset);
        }
    }
    Ok(Some(fact))
}

/// Returns the newest segments that fit the byte limit, and whether these are all segments.
fn newest_segments(storage: &dyn Storage, dir: &Path) -> Result<(Vec<(Offset, String)>, bool), DiskError> {
    let mut segments = segments_in(storage, dir)?;
    let mut bytes = 0_u64;
    let mut first = segments.len();
    for (index, (_, _, len)) in segments.iter().enumerate().rev() {
        bytes = bytes.saturating_add(*len);
        if bytes > limits::COMPARED_RECORDS.bytes() {
            break;
        }
        first = index;
    }
    let taken = segments.drain(first..).map(|(base, name, _)| (base, name)).collect();
    Ok((taken, segments.is_empty()))
}

/// Receives a batch with a valid checksum. An error describes what is wrong with it.
type OnChecked<'a> = dyn FnMut(&BatchHeader, &[u8]) -> Result<(), String> + 'a;

/// Passes each valid batch of magic 2 to `on_batch`. Returns `false` if any batch was corrupt, older or rejected.
fn read(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, String)],
    buffer: &mut WindowBuffer,
    on_batch: &mut OnChecked<'_>,
) -> Result<bool, DiskError> {
    let is_live = dir.parent().is_some_and(is_locked);
    let pace = ReadRateLimiter::limited(is_live.then_some(LIVE_RATE));
    let counter = AtomicU64::new(0);
    let manner = ReadOptions { pace: &pace, keeps_cache: is_live, counter: &counter };
    let mut is_whole = true;
    for (_, name) in segments {
        let path = dir.join(name);
        each_batch(storage, &path, 0, manner, buffer, &mut |framed, batch| match BatchHeader::decode(batch) {
            Some(header) if !framed.is_legacy() && crc_matches(batch) => {
                let taken = on_batch(&header, batch);
                is_whole &= taken.is_ok();
                taken
            }
            _ => {
                is_whole = false;
                Ok(())
            }
        })?;
    }
    Ok(is_whole)
}

/// Reads the transactional id of each producer; `None` unless the known `__transaction_state` partitions are on this
/// host.
fn transactional_ids(
    storage: &dyn Storage,
    cluster: &MirrorClusterFacts,
    host: &str,
    buffer: &mut WindowBuffer,
) -> Option<TransactionalIds> {
    let Some(logs) = cluster.logs.get(TRANSACTIONS) else {
        // Kafka creates that topic only when the first transactional id is used.
        let has_none = cluster.metadata.is_some() && cluster.topic(TRANSACTIONS).is_none();
        return has_none.then(|| TransactionalIds { complete: true, ..TransactionalIds::default() });
    };
    let mut by_id: BTreeMap<String, i64> = BTreeMap::new();
    let mut is_complete = cluster.partitions(TRANSACTIONS).len() == logs.len();
    for log in logs.values() {
        let dir = dir_of(log, host)?;
        let (segments, is_whole) = newest_segments(storage, &dir).ok()?;
        is_complete &= is_whole;
        let done = read(storage, &dir, &segments, buffer, &mut |header, batch| {
            if header.attributes.is_control() {
                return Ok(());
            }
            each_record(header, batch, |record| match transactional_id(record.key.unwrap_or_default(), record.value) {
                Ok(Some((id, Some(producer)))) => _ = by_id.insert(id.to_owned(), producer.0),
                Ok(Some((id, None))) => _ = by_id.remove(id),
                Ok(None) | Err(_) => {}
            })
        });
        is_complete &= done.ok()?;
    }
    let by_producer = by_id.into_iter().map(|(id, producer)| (producer, id)).collect();
    let knows_partition_count = cluster.topic(TRANSACTIONS).is_some();
    Some(TransactionalIds { by_producer, complete: is_complete && knows_partition_count })
}

/// Finds the segment with the first record that is not mirrored yet, in each requested partition that `facts` locates
/// on `host`. Unreadable ones are left out.
pub(crate) fn read_uncopied(
    storage: &dyn Storage,
    request: &DetailRequest,
    host: &str,
    facts: &mut MirrorClusterFacts,
) {
    for (partition, first) in &request.uncopied {
        let dir = facts.log(&partition.topic, partition.partition).and_then(|log| dir_of(log, host));
        if let Some((timestamp, bytes)) = dir.and_then(|dir| segment_of(storage, &dir, *first)) {
            let here = facts.uncopied.entry(partition.topic.clone()).or_default();
            let fact = UncopiedFact { offset: *first, timestamp, bytes_behind: Some(bytes) };
            here.insert(partition.partition, fact);
        }
    }
}

/// Returns the largest timestamp of the segment that contains `offset`, and the total size of the later segments.
fn segment_of(storage: &dyn Storage, dir: &Path, offset: Offset) -> Option<(Timestamp, u64)> {
    let bases = segments_in(storage, dir).ok()?;
    let at = bases.partition_point(|(base, ..)| *base <= offset).max(1);
    let (base, name, _) = bases.get(at - 1)?;
    let later_bytes = bases.iter().skip(at).map(|(.., len)| len).sum();
    let in_index = || {
        let file = storage.open(&dir.join(name.replace(".log", ".timeindex"))).ok()?;
        let len = file.file_len().ok()?;
        last_written_time(&*file, len).ok()?
    };
    // The active segment's time index may lack its final entry, so read its last batch too.
    let at_end = || {
        let end = log_end(storage, &dir.join(name), *base, ReadOptions::unlimited(true), &mut WindowBuffer::default());
        end.ok()?.newest_timestamp()
    };
    let is_last = at >= bases.len();
    let indexed = in_index();
    let newest = if is_last { indexed.max(at_end()) } else { indexed };
    newest.map(|newest| (newest, later_bytes))
}
