//! Reads the facts that explain the size of a compacted partition.
//!
//! The *kept share* is the part of the written bytes that survives compaction. A topic *lacks room* if its volume
//! cannot hold the copies of segments that the log cleaner writes before it deletes the originals.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use crate::disk::{ReadOptions, ReadRateLimiter, RealStorage, Storage as _, VolumeSpace, pool_id_of};
use crate::engine::{CompactionError, CompactionReader, read_kept_share, read_key_sample, read_key_usage};
use crate::format::file_name::PartitionFile;
use crate::host::Host;
use crate::ops::Context;
use crate::ops::volumes::pressure::pressure_on;
use crate::plan::cleanup::{DeleteDelay, max_missing_for_copy};
use crate::plan::retention::compacted_size::KeyBytes;
use crate::plan::retention::kept_share::{KeptShare, KeySample, cleaned_segments};
use crate::plan::retention::{HostRetention, LogFacts, RetainedLog};
use crate::plan::volumes::CleanerChange;
use crate::present::text;
use crate::terms::{Offset, Order};

/// Each partition costs a few seeks, so only this many are sampled.
const MAX_SAMPLED_PARTITIONS: usize = 100;
/// The keys are sampled in the largest partition of this many topics.
pub(crate) const MAX_KEY_SAMPLES: usize = 3;
/// The keys are sampled again once the size of the uncompacted segments has changed by a quarter.
const RESAMPLE_DIVISOR: u64 = 4;
/// A topic may soon lack room if it is larger than a quarter of the free space.
const LARGE_DIVISOR: u64 = 4;
/// A `KeyReader` reads a partition at least twice: for the keys and for their sizes. Millions of keys need more passes.
const MIN_PASSES: u64 = 2;
/// How often a partition is read if Kafka keeps replacing its segments.
const MAX_ATTEMPTS: u32 = 3;

/// The last sample of a partition's keys, and the state of the partition at that time.
struct SampledKeys {
    first_dirty: Offset,
    uncleaned_bytes: u64,
    sample: Option<KeySample>,
}

/// The key samples by partition dir. The whole process shares them, so that its checks do not read the same keys again.
static KEY_SAMPLES: Mutex<BTreeMap<PathBuf, SampledKeys>> = Mutex::new(BTreeMap::new());

/// Adds to each compacted partition its kept share, the free space that the log cleaner lacks for its next run, and the
/// settings that would keep the topic from filling the volume.
pub(crate) fn add_cleaner_facts(host: &Host, retention: &mut HostRetention) {
    // `skips_batches` means that this inspection must not read the partitions' record batches.
    if !host.skips_batches() {
        sample_kept_shares(host, &mut retention.logs, &TopicOnVolume::may_lack_room);
    }
    for topic in TopicOnVolume::all(&mut retention.logs) {
        let change = topic.cleaner_change(host);
        let logs: Vec<&RetainedLog> = topic.logs.iter().map(|log| &**log).collect();
        let missing = |delay| max_missing_for_copy(&logs, delay, topic.free, retention.now);
        let missing_with_delay = missing(DeleteDelay::AsSet);
        let missing_without_delay = missing(DeleteDelay::Zero);
        for log in topic.logs {
            log.limits.evidence.missing_for_copy = missing_with_delay;
            log.limits.evidence.missing_without_delay = missing_without_delay;
            log.limits.evidence.cleaner_change = change;
        }
    }
}

/// Estimates the kept share of the largest compacted partitions from what the log cleaner has kept so far. A sample of
/// the keys then corrects that estimate, in the topics that seem to get new keys or that `needs_keys` selects.
pub(crate) fn sample_kept_shares<'a>(
    host: &Host,
    logs: &'a mut [RetainedLog],
    needs_keys: &dyn Fn(&TopicOnVolume<'a>) -> bool,
) {
    let is_cleaned = |log: &&mut RetainedLog| log.limits.policy.compacts() && log.facts.cleaner_offset.is_some();
    let mut cleaned: Vec<_> = logs.iter_mut().filter(is_cleaned).collect();
    cleaned.order_by_cached_key(|log| Reverse(log.facts.bytes()));
    for log in cleaned.into_iter().take(MAX_SAMPLED_PARTITIONS) {
        let dir = partition_dir(&log.facts);
        let segments = segment_sizes(&log.facts);
        log.limits.evidence.kept_share =
            log.facts.cleaner_offset.and_then(|first_dirty| read_kept_share(host.disk(), &dir, &segments, first_dirty));
    }
    if host.broker_state.is_down() && host.skips_batches() {
        return;
    }
    let has_new_keys =
        |log: &&mut RetainedLog| log.limits.evidence.kept_share.is_some_and(KeptShare::has_mostly_new_keys);
    let mut topics = TopicOnVolume::all(logs);
    topics.retain(|topic| needs_keys(topic) || topic.logs.iter().any(has_new_keys));
    topics.order_by_cached_key(|topic| (!needs_keys(topic), Reverse(topic.bytes())));
    for topic in topics.into_iter().take(MAX_KEY_SAMPLES) {
        let largest = topic.logs.iter().map(|log| &log.facts).max_by_key(|facts| facts.bytes());
        let sample =
            largest.and_then(|log| sample_keys(host, &partition_dir(log), &segment_sizes(log), log.cleaner_offset));
        let Some(sample) = sample else { continue };
        for log in topic.logs {
            log.limits.evidence.kept_share = sample.correct(log.limits.evidence.kept_share);
        }
    }
}

/// Samples the keys of the partition in `dir`, unless this process has a recent sample. `segments` has the base offset
/// and the size of each segment, and `first_dirty` is the cleaner's checkpoint. The reads are rate-limited unless the
/// broker is known to be stopped.
pub(crate) fn sample_keys(
    host: &Host,
    dir: &Path,
    segments: &[(Offset, u64)],
    first_dirty: Option<Offset>,
) -> Option<KeySample> {
    let first_dirty = first_dirty.unwrap_or(Offset(0));
    let cleaned = cleaned_segments(segments.iter().map(|(base_offset, _)| *base_offset), first_dirty);
    let uncleaned_bytes: u64 = segments.iter().skip(cleaned).map(|(_, bytes)| bytes).sum();
    let mut samples = KEY_SAMPLES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(cached) = samples.get(dir)
        && cached.first_dirty == first_dirty
        && cached.uncleaned_bytes.abs_diff(uncleaned_bytes) <= cached.uncleaned_bytes / RESAMPLE_DIVISOR
    {
        return cached.sample;
    }
    let rate = (!host.broker_state.is_down()).then_some(host.context().settings.live_read_rate.value);
    let sample = read_key_sample(host.disk(), dir, segments, first_dirty, &ReadRateLimiter::with_rate(rate));
    samples.insert(dir.to_owned(), SampledKeys { first_dirty, uncleaned_bytes, sample });
    sample
}

pub(crate) fn partition_dir(facts: &LogFacts) -> PathBuf {
    facts.log_dir.join(&facts.dir_name)
}

pub(crate) fn segment_sizes(facts: &LogFacts) -> Vec<(Offset, u64)> {
    facts.segments.iter().map(|segment| (segment.base_offset, segment.bytes)).collect()
}

/// The partitions of one compacted topic on one volume.
pub(crate) struct TopicOnVolume<'a> {
    pub(crate) logs: Vec<&'a mut RetainedLog>,
    free: u64,
}

impl<'a> TopicOnVolume<'a> {
    /// Groups the compacted partitions among `logs` by volume and topic.
    fn all(logs: &'a mut [RetainedLog]) -> Vec<Self> {
        let mut topics: BTreeMap<_, Vec<&mut RetainedLog>> = BTreeMap::new();
        let mut volume_by_log_dir = BTreeMap::new();
        for log in logs.iter_mut().filter(|log| log.limits.policy.compacts()) {
            let volume = *volume_by_log_dir.entry(log.facts.log_dir.clone()).or_insert_with_key(|dir| pool_id_of(dir));
            topics.entry((volume, log.facts.topic_partition.topic.clone())).or_default().push(log);
        }
        let with_space = |logs: Vec<&'a mut RetainedLog>| {
            let free = VolumeSpace::of(&logs.first()?.facts.log_dir).ok()?.free_user;
            Some(Self { logs, free })
        };
        topics.into_values().filter_map(with_space).collect()
    }

    fn bytes(&self) -> u64 {
        self.logs.iter().map(|log| log.facts.bytes()).sum()
    }

    fn may_lack_room(&self) -> bool {
        self.bytes() > self.free / LARGE_DIVISOR
    }

    /// Returns the settings that keep the topic from filling the volume of a running broker, if it needs any.
    fn cleaner_change(&self, host: &Host) -> Option<CleanerChange> {
        if host.broker_state.is_down() || !self.may_lack_room() {
            return None;
        }
        let facts = &self.logs.first()?.facts;
        pressure_on(host.context(), host, &facts.log_dir)?.cleaner_change(&facts.topic_partition.topic)
    }
}

/// Reads the keys of compacted partitions, one after the other.
pub(crate) struct KeyReader {
    limiter: ReadRateLimiter,
    is_broker_stopped: bool,
}

impl KeyReader {
    /// Unless the broker is known to be stopped, reads are rate-limited and spare its page cache. `stop` cancels them.
    pub(crate) fn new(context: &Context, is_broker_stopped: bool, stop: Arc<AtomicBool>) -> Self {
        let rate = (!is_broker_stopped).then_some(context.settings.live_read_rate.value);
        Self { limiter: ReadRateLimiter::with_rate(rate).with_stop_flag(stop), is_broker_stopped }
    }

    /// Counts the bytes of a partition's live, overwritten and deleted keys. `progress` gets a percentage.
    pub(crate) fn read(&self, log: &LogFacts, progress: &(dyn Fn(u64) + Sync)) -> Result<KeyBytes, CompactionError> {
        let dir = partition_dir(log);
        for _ in 0..MAX_ATTEMPTS {
            let files_before = segment_files(&dir)?;
            let keys = self.read_once(&dir, log.bytes(), progress);
            // After Kafka has replaced a segment, neither a count nor an error can be trusted.
            if self.limiter.is_stopped() || files_before.is_subset(&segment_files(&dir)?) {
                return keys;
            }
        }
        Err(CompactionError::Changed { path: dir })
    }

    fn read_once(&self, dir: &Path, bytes: u64, progress: &(dyn Fn(u64) + Sync)) -> Result<KeyBytes, CompactionError> {
        let counter = AtomicU64::new(0);
        let is_wanted = || {
            let bytes_read = counter.load(Ordering::Relaxed);
            // The progress assumes `MIN_PASSES` until the bytes read show more. Reads overlap, so an extra tenth of the
            // size does not count as another pass.
            let passes = bytes_read.saturating_sub(bytes / 10).div_ceil(bytes.max(1)).max(MIN_PASSES);
            progress(text::percent(bytes_read, bytes.saturating_mul(passes)).unwrap_or(0).min(99));
            !self.limiter.is_stopped()
        };
        let options = ReadOptions { pace: &self.limiter, keeps_cache: !self.is_broker_stopped, counter: &counter };
        let usage = read_key_usage(&CompactionReader { storage: &RealStorage, dir, options, is_wanted: &is_wanted })?;
        Ok(KeyBytes {
            live: usage.live.bytes,
            overwritten: usage.overwritten.bytes,
            deleted: usage.tombstones.bytes + usage.aborted.bytes,
            other: usage.marker_bytes + usage.undecided_bytes,
        })
    }
}

/// Returns the name and the inode of each `.log` file.
fn segment_files(dir: &Path) -> Result<BTreeSet<(String, u64)>, CompactionError> {
    let logs = RealStorage.list(dir)?.into_iter().filter(|file| PartitionFile::parse(&file.name).is_log());
    Ok(logs.map(|file| (file.name, file.stat.inode)).collect())
}
