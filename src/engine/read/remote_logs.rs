//! Reads what the local partitions of `__remote_log_metadata` record about tiered storage.
//!
//! Kafka records in that topic which segments it has uploaded and deleted. krescue needs this to know which local
//! segments have a remote copy.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;

use super::dir_facts::DirFacts;
use super::replica_ends::read_topic_id;
use super::segment_file::read_epoch_checkpoint;
use crate::disk::{ReadOptions, ReadRateLimiter, Storage, WindowBuffer};
use crate::engine::mirror::{for_each_batch, segments_in};
use crate::format::file_name::DirName;
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::UncheckedBatch;
use crate::format::remote_log_metadata::{self, PartitionId, REMOTE_METADATA_TOPIC};
use crate::plan::retention::uploads::{Lineage, RemoteLog};
use crate::terms::{Offset, TopicPartition, limits};

pub(crate) struct RemoteLogsRequest<'a> {
    pub(crate) log_dirs: &'a [PathBuf],
    /// The partitions to report, each with its first local offset.
    pub(crate) local_starts: &'a BTreeMap<PartitionId, Offset>,
    /// The read limit, if a broker may be running.
    pub(crate) bytes_per_second: Option<u64>,
    pub(crate) is_wanted: &'a (dyn Fn() -> bool + Sync),
}

/// The state of tiered storage, as far as the log dirs show it.
#[derive(Debug, Default)]
pub(crate) struct RemoteLogs {
    /// The requested partitions that have records on this host.
    pub(crate) logs: BTreeMap<PartitionId, RemoteLog>,
    /// The checkpointed log start offsets. Those of tiered partitions include the remote segments.
    pub(crate) log_starts: BTreeMap<TopicPartition, Offset>,
    /// The partitions of the metadata topic that were ignored, each with the reason.
    pub(crate) ignored_dirs: Vec<(PathBuf, String)>,
}

/// Reads the topic id and the leader epochs of the partition in `dir`. Returns `None` if either is unreadable.
pub(crate) fn read_lineage(storage: &dyn Storage, dir: &Path) -> Option<Lineage> {
    let epochs = read_epoch_checkpoint(storage, dir, limits::LEADER_EPOCHS)?;
    let ascends = epochs.is_sorted_by(|a, b| a.epoch < b.epoch && a.start_offset <= b.start_offset);
    let topic_id = read_topic_id(storage, dir)?;
    ascends.then_some(Lineage { topic_id, epochs })
}

/// Reads the log dirs without changing anything.
///
/// A damaged partition of the metadata topic is ignored as a whole, because the damage may hide a deletion.
pub(crate) fn read_remote_logs(storage: &dyn Storage, request: &RemoteLogsRequest<'_>) -> RemoteLogs {
    let mut found = RemoteLogs::default();
    let rate_limit = ReadRateLimiter::with_rate(request.bytes_per_second);
    let counter = AtomicU64::new(0);
    let options = ReadOptions { pace: &rate_limit, keeps_cache: request.bytes_per_second.is_some(), counter: &counter };
    for path in request.log_dirs {
        // The caller reports a log dir that cannot be listed.
        let Ok(facts) = DirFacts::read(storage, path) else {
            continue;
        };
        found.log_starts.extend(facts.log_starts.entries().iter().cloned());
        for sub_dir in facts.listing.sub_dirs() {
            let DirName::Normal(partition) = &sub_dir.parsed else {
                continue;
            };
            if partition.topic != REMOTE_METADATA_TOPIC || request.local_starts.is_empty() {
                continue;
            }
            let dir = path.join(&sub_dir.name);
            let mut reader = MetadataPartition {
                request,
                high_watermark: facts.high_watermarks.get(partition).unwrap_or(Offset::ZERO),
                next_offset: None,
                logs: BTreeMap::new(),
            };
            match reader.read(storage, &dir, options) {
                Ok(()) => found.logs.append(&mut reader.logs),
                Err(why) => found.ignored_dirs.push((dir, why)),
            }
        }
    }
    found
}

/// The records of one partition of the metadata topic, folded into the state of each tiered partition.
struct MetadataPartition<'a> {
    request: &'a RemoteLogsRequest<'a>,
    high_watermark: Offset,
    /// The offset after the last valid batch.
    next_offset: Option<Offset>,
    logs: BTreeMap<PartitionId, RemoteLog>,
}

impl MetadataPartition<'_> {
    /// Applies all batches in `dir`. The error says why the partition must be ignored.
    fn read(&mut self, storage: &dyn Storage, dir: &Path, options: ReadOptions<'_>) -> Result<(), String> {
        let mut buffer = WindowBuffer::default();
        let segments = segments_in(storage, dir).map_err(|error| error.message())?;
        for (number, (base_offset, name, _)) in segments.iter().enumerate() {
            if !(self.request.is_wanted)() {
                return Err("the inspection was canceled".to_owned());
            }
            let mut has_bad_batch = false;
            let skip_reasons = for_each_batch(storage, &dir.join(name), 0, options, &mut buffer, &mut |_, batch| {
                self.apply_batch(batch).inspect_err(|_| has_bad_batch = true)
            });
            let skip_reasons = skip_reasons.map_err(|error| error.message())?;
            // A crash or a running broker leaves an incomplete batch after the committed records.
            let has_all_committed = self.next_offset.unwrap_or(*base_offset) >= self.high_watermark;
            let is_torn_tail = !has_bad_batch && number + 1 == segments.len() && has_all_committed;
            if !is_torn_tail && let Some(why) = skip_reasons.first() {
                return Err(format!("{name}: {why}"));
            }
        }
        Ok(())
    }

    fn apply_batch(&mut self, bytes: &[u8]) -> Result<(), String> {
        let batch = UncheckedBatch::split_first(bytes).and_then(|(batch, _)| batch.check_crc());
        let batch = batch.map_err(|error| error.to_string())?;
        let header = batch.header();
        self.next_offset = Some(header.next_offset());
        if header.attributes.is_control() {
            return Ok(());
        }
        let plain = plain_records(header, batch.payload(), limits::DECOMPRESSED_BATCH.len());
        let plain = plain.map_err(|error| error.to_string())?;
        for record in Records::new(header, &plain) {
            let record = record.map_err(|error| error.to_string())?;
            let Some(value) = record.value else { continue };
            let (partition, event) = remote_log_metadata::decode(value)
                .map_err(|error| format!("the record at offset {}: {error}", record.offset))?;
            if let Some(local_start) = self.request.local_starts.get(&partition) {
                let log = self.logs.entry(partition).or_default();
                log.apply(event, record.offset < self.high_watermark, *local_start);
            }
        }
        Ok(())
    }
}
