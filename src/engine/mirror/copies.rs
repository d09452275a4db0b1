//! Reads partitions that MirrorMaker 2 copies from a source cluster to a target, to find out which records it copied.
//!
//! In the target, this finds the producers that wrote a partition, and whether its records exist in the source. In the
//! source, it finds the segment with the first record that is not mirrored yet. That segment's largest timestamp and
//! the bytes after it decide when retention deletes the record.
//!
//! An *offset sync* is MirrorMaker's note of one record's offset in the source (`upstream`) and in the target
//! (`downstream`).

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;

use super::facts::{LIVE_BYTES_PER_SECOND, is_locked};
use super::records::{for_each_batch, segments_in};
use crate::disk::{DiskError, ReadOptions, ReadRateLimiter, Storage, WindowBuffer};
use crate::engine::read::log_end::read_segment_end;
use crate::engine::retention::last_written_time;
use crate::format::record::{Record, Records, plain_records};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, TimestampType, crc_matches};
use crate::format::transaction_record::transactional_id;
use crate::mirror::{
    CopyFact, CopyInspectionRequest, CopyProducer, DetailRequest, ExcessFact, MirrorClusterFacts, MirrorFacts,
    MirrorLogFacts, SourceComparison, TransactionalIds, UncopiedFact,
};
use crate::terms::{Offset, Timestamp, TopicPartition, limits};

/// This limits the memory for one partition. Beyond it, no records are compared.
const MAX_RECORD_HASHES: usize = 2_000_000;
const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// Reads the requested mirrored partitions that `facts` locates on `host`. Unreadable ones are left out.
pub(crate) fn read_copies(
    storage: &dyn Storage,
    requests: &[CopyInspectionRequest],
    host: &str,
    facts: &mut MirrorFacts,
) {
    let mut buffer = WindowBuffer::default();
    let mut clusters_with_producers: BTreeSet<&str> = BTreeSet::new();
    for request in requests {
        let dir = |(alias, partition): &(String, TopicPartition)| {
            let cluster = facts.clusters.get(alias)?;
            local_dir(cluster.log(&partition.topic, partition.partition)?, host)
        };
        let Some(copy) = dir(&request.target) else {
            continue;
        };
        let Ok(fact) = read_copy(storage, request, &copy, dir(&request.source).as_deref(), &mut buffer) else {
            continue;
        };
        let (alias, partition) = &request.target;
        if !fact.producers.is_empty() {
            clusters_with_producers.insert(alias);
        }
        if let Some(cluster) = facts.clusters.get_mut(alias) {
            let by_partition = cluster.copies.entry(partition.topic.clone()).or_default();
            by_partition.insert(partition.partition, fact);
        }
    }
    for alias in clusters_with_producers {
        if let Some(cluster) = facts.clusters.get_mut(alias) {
            cluster.transactional_ids = transactional_ids(storage, cluster, host, &mut buffer);
        }
    }
}

/// Returns the partition dir of a replica on `host`. Paths in another host's facts are not valid here.
fn local_dir(log: &MirrorLogFacts, host: &str) -> Option<PathBuf> {
    (log.host == host && !log.dir.is_empty()).then(|| PathBuf::from(&log.dir))
}

/// Reads the newest segments of a mirrored partition in `copy`, and collects its producers and codecs. Where the target
/// has more offsets between two offset syncs than the source (an *excess*), it checks whether markers or repeated
/// records explain that. It also compares the records in `comparable_range`, whose originals are still in `source`,
/// with those originals.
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
    let source = if request.comparable_range.is_some() { source } else { None };
    let mut records =
        RecordHashes { is_enabled: source.is_some() || !request.excesses.is_empty(), ..RecordHashes::default() };
    // With `LogAppendTime`, the timestamps differ from the source's and records cannot be compared.
    let mut has_append_time = false;
    let is_all_read = read_valid_batches(storage, copy, &segments, buffer, &mut |header, batch| {
        add_producer_and_codec(&mut fact, header);
        has_append_time |= header.attributes.timestamp_type() == TimestampType::LogAppendTime;
        records.add_batch(header, batch)
    })?;
    if !is_all_read || records.overflowed() {
        return Ok(fact);
    }
    for (earlier_sync, later_sync) in &request.excesses {
        let start = earlier_sync.downstream;
        let end = later_sync.downstream;
        if start >= end || start < fact.from {
            continue;
        }
        let source_offsets = later_sync.upstream.0.saturating_sub(earlier_sync.upstream.0);
        let markers = records.markers.range(start.plus(1)..=end).count() as u64;
        let excess = end.0.saturating_sub(start.0).saturating_sub(source_offsets);
        let unexplained = excess.saturating_sub(i64::try_from(markers).unwrap_or(i64::MAX));
        // If the extra records before the later sync equal those from it on, MirrorMaker has copied them twice.
        fact.excesses.insert(end.0, ExcessFact { markers, copied_again: records.is_repeated_at(end, unexplained) });
    }
    if let (Some((first, last)), Some(source)) = (request.comparable_range, source)
        && first >= fact.from
        && !has_append_time
    {
        fact.unlike = compare_with_source(storage, source, &records, first, last, buffer)?;
    }
    Ok(fact)
}

fn add_producer_and_codec(fact: &mut CopyFact, header: &BatchHeader) {
    if header.attributes.is_control() {
        return;
    }
    if let Ok(codec) = header.attributes.compression() {
        fact.codecs.insert(codec.to_string());
    }
    if header.producer_id.0 >= 0 {
        let producer = fact.producers.entry(header.producer_id.0).or_insert(CopyProducer {
            first_offset: header.base_offset,
            last_offset: header.last_offset(),
            last_timestamp: header.max_timestamp,
        });
        producer.last_offset = header.last_offset();
        producer.last_timestamp = header.max_timestamp;
    }
}

/// The hash of each record of a partition, and the offsets of its transaction markers.
#[derive(Default)]
struct RecordHashes {
    is_enabled: bool,
    hashes: BTreeMap<Offset, u64>,
    markers: BTreeSet<Offset>,
}

impl RecordHashes {
    fn overflowed(&self) -> bool {
        self.hashes.len() > MAX_RECORD_HASHES
    }

    fn add_batch(&mut self, header: &BatchHeader, batch: &[u8]) -> Result<(), String> {
        if !self.is_enabled || self.overflowed() {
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
    fn is_repeated_at(&self, offset: Offset, count: i64) -> bool {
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
fn compare_with_source(
    storage: &dyn Storage,
    source: &Path,
    copy: &RecordHashes,
    first: Offset,
    last: Offset,
    buffer: &mut WindowBuffer,
) -> Result<Option<SourceComparison>, DiskError> {
    let (segments, has_all_segments) = newest_segments(storage, source)?;
    if !has_all_segments {
        return Ok(None);
    }
    let mut records = RecordHashes { is_enabled: true, ..RecordHashes::default() };
    let is_all_read =
        read_valid_batches(storage, source, &segments, buffer, &mut |header, batch| records.add_batch(header, batch))?;
    if !is_all_read || records.overflowed() || first > last {
        return Ok(None);
    }
    let source_hashes: HashSet<u64> = records.hashes.into_values().collect();
    let mut fact = SourceComparison { compared: 0, unlike: 0, first: None };
    for (offset, hash) in copy.hashes.range(first..=last) {
        fact.compared += 1;
        if !source_hashes.contains(hash) {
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
fn read_valid_batches(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, String)],
    buffer: &mut WindowBuffer,
    on_batch: &mut OnChecked<'_>,
) -> Result<bool, DiskError> {
    let is_live = dir.parent().is_some_and(is_locked);
    let pace = ReadRateLimiter::with_rate(is_live.then_some(LIVE_BYTES_PER_SECOND));
    let counter = AtomicU64::new(0);
    let options = ReadOptions { pace: &pace, keeps_cache: is_live, counter: &counter };
    let mut is_all_read = true;
    for (_, name) in segments {
        let path = dir.join(name);
        for_each_batch(storage, &path, 0, options, buffer, &mut |framed, batch| match BatchHeader::decode(batch) {
            Some(header) if !framed.is_legacy() && crc_matches(batch) => {
                let result = on_batch(&header, batch);
                is_all_read &= result.is_ok();
                result
            }
            _ => {
                is_all_read = false;
                Ok(())
            }
        })?;
    }
    Ok(is_all_read)
}

/// Reads the transactional id of each producer; `None` unless the known `__transaction_state` partitions are on this
/// host.
fn transactional_ids(
    storage: &dyn Storage,
    cluster: &MirrorClusterFacts,
    host: &str,
    buffer: &mut WindowBuffer,
) -> Option<TransactionalIds> {
    let Some(logs) = cluster.logs.get(TRANSACTIONS_TOPIC) else {
        // Kafka creates that topic only when the first transactional id is used.
        let has_none = cluster.metadata.is_some() && cluster.topic_metadata(TRANSACTIONS_TOPIC).is_none();
        return has_none.then(|| TransactionalIds { complete: true, ..TransactionalIds::default() });
    };
    let mut by_id: BTreeMap<String, i64> = BTreeMap::new();
    let mut is_complete = cluster.partition_numbers(TRANSACTIONS_TOPIC).len() == logs.len();
    for log in logs.values() {
        let dir = local_dir(log, host)?;
        let (segments, has_all_segments) = newest_segments(storage, &dir).ok()?;
        is_complete &= has_all_segments;
        let is_all_read = read_valid_batches(storage, &dir, &segments, buffer, &mut |header, batch| {
            if header.attributes.is_control() {
                return Ok(());
            }
            each_record(header, batch, |record| match transactional_id(record.key.unwrap_or_default(), record.value) {
                Ok(Some((id, Some(producer)))) => _ = by_id.insert(id.to_owned(), producer.0),
                Ok(Some((id, None))) => _ = by_id.remove(id),
                Ok(None) | Err(_) => {}
            })
        });
        is_complete &= is_all_read.ok()?;
    }
    let by_producer = by_id.into_iter().map(|(id, producer)| (producer, id)).collect();
    let knows_partition_count = cluster.topic_metadata(TRANSACTIONS_TOPIC).is_some();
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
    for (partition, first) in &request.first_uncopied {
        let dir = facts.log(&partition.topic, partition.partition).and_then(|log| local_dir(log, host));
        if let Some((timestamp, bytes)) = dir.and_then(|dir| segment_age_and_later_bytes(storage, &dir, *first)) {
            let by_partition = facts.uncopied.entry(partition.topic.clone()).or_default();
            let fact = UncopiedFact { offset: *first, timestamp, bytes_behind: Some(bytes) };
            by_partition.insert(partition.partition, fact);
        }
    }
}

/// Returns the largest timestamp of the segment that contains `offset`, and the total size of the later segments.
fn segment_age_and_later_bytes(storage: &dyn Storage, dir: &Path, offset: Offset) -> Option<(Timestamp, u64)> {
    let segments = segments_in(storage, dir).ok()?;
    let at = segments.partition_point(|(base, ..)| *base <= offset).max(1);
    let (base, name, _) = segments.get(at - 1)?;
    let later_bytes = segments.iter().skip(at).map(|(.., len)| len).sum();
    let in_index = || {
        let file = storage.open(&dir.join(name.replace(".log", ".timeindex"))).ok()?;
        let len = file.file_len().ok()?;
        last_written_time(&*file, len).ok()?
    };
    // The active segment's time index may lack its final entry, so read its last batch too.
    let at_end = || {
        let end = read_segment_end(
            storage,
            &dir.join(name),
            *base,
            ReadOptions::unlimited(true),
            &mut WindowBuffer::default(),
        );
        end.ok()?.newest_timestamp()
    };
    let is_last = at >= segments.len();
    let indexed = in_index();
    let newest = if is_last { indexed.max(at_end()) } else { indexed };
    newest.map(|newest| (newest, later_bytes))
}
