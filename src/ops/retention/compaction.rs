//! Reads the facts that explain the size of a compacted partition.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::disk::{ReadOptions, ReadRateLimiter, RealStorage, Storage as _, VolumeSpace, pool_of};
use crate::engine::{CompactionError, LogReader, read_kept_share, read_key_usage};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::host::Host;
use crate::ops::Context;
use crate::plan::cleanup::{DeleteDelay, most_missing_for_copy};
use crate::plan::retention::compacted_size::KeyBytes;
use crate::plan::retention::{HostRetention, LogFacts, RetainedLog};
use crate::present::text;
use crate::terms::Order;

/// Each partition costs a few seeks, so only this many are sampled.
const MAX_SAMPLED: usize = 100;
/// The keys take one pass over a partition, and the sizes another. Millions of keys take more.
const MIN_PASSES: u64 = 2;
/// How often a partition is read if Kafka keeps replacing its segments.
const MAX_READS: u32 = 3;

/// Notes in the compacted partitions what the log cleaner has kept so far, and whether it has room for another run.
pub(crate) fn add_cleaner_facts(host: &Host, retention: &mut HostRetention) {
    if !host.skips_batches() {
        sample_kept_shares(host, &mut retention.logs);
    }
    let mut topics: BTreeMap<_, Vec<&mut RetainedLog>> = BTreeMap::new();
    let mut pools = BTreeMap::new();
    for log in retention.logs.iter_mut().filter(|log| log.limits.policy.compacts()) {
        let pool = *pools.entry(log.facts.log_dir.clone()).or_insert_with_key(|dir| pool_of(dir));
        topics.entry((pool, log.facts.topic_partition.topic.clone())).or_default().push(log);
    }
    for logs in topics.into_values() {
        let Some(space) = logs.first().and_then(|log| VolumeSpace::of(&log.facts.log_dir).ok()) else {
            continue;
        };
        let shared: Vec<&RetainedLog> = logs.iter().map(|log| &**log).collect();
        let missing = |delay| most_missing_for_copy(&shared, delay, space.free_user, retention.now);
        let (as_set, without_delay) = (missing(DeleteDelay::AsSet), missing(DeleteDelay::Zero));
        for log in logs {
            log.limits.evidence.missing_for_copy = as_set;
            log.limits.evidence.missing_without_delay = without_delay;
        }
    }
}

/// Notes in the largest compacted partitions how much of their cleaned part the log cleaner has kept.
pub(crate) fn sample_kept_shares(host: &Host, logs: &mut [RetainedLog]) {
    let is_cleaned = |log: &&mut RetainedLog| log.limits.policy.compacts() && log.facts.cleaner_offset.is_some();
    let mut cleaned: Vec<_> = logs.iter_mut().filter(is_cleaned).collect();
    cleaned.order_by_cached_key(|log| Reverse(log.facts.bytes()));
    for log in cleaned.into_iter().take(MAX_SAMPLED) {
        let facts = &log.facts;
        let dir = facts.log_dir.join(&facts.dir_name);
        let segments: Vec<_> = facts.segments.iter().map(|segment| (segment.base_offset, segment.bytes)).collect();
        log.limits.evidence.kept =
            facts.cleaner_offset.and_then(|first_dirty| read_kept_share(host.disk(), &dir, &segments, first_dirty));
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
        Self { limiter: ReadRateLimiter::limited(rate).until(stop), is_broker_stopped }
    }

    /// Counts the bytes of a partition. `show` gets the progress in percent.
    pub(crate) fn read(&self, log: &LogFacts, show: &(dyn Fn(u64) + Sync)) -> Result<KeyBytes, CompactionError> {
        let dir = log.log_dir.join(&log.dir_name);
        for _ in 0..MAX_READS {
            let before = segment_files(&dir)?;
            let keys = self.read_once(&dir, log.bytes(), show);
            // After Kafka has replaced a segment, neither a count nor an error can be trusted.
            if self.limiter.is_stopped() || before.is_subset(&segment_files(&dir)?) {
                return keys;
            }
        }
        Err(CompactionError::Changed { path: dir })
    }

    fn read_once(&self, dir: &Path, bytes: u64, show: &(dyn Fn(u64) + Sync)) -> Result<KeyBytes, CompactionError> {
        let counter = AtomicU64::new(0);
        let is_wanted = || {
            let done = counter.load(Ordering::Relaxed);
            // Windows overlap, so a little more than the size is no sign of another pass.
            let passes = done.saturating_sub(bytes / 10).div_ceil(bytes.max(1)).max(MIN_PASSES);
            show(text::percent(done, bytes.saturating_mul(passes)).unwrap_or(0).min(99));
            !self.limiter.is_stopped()
        };
        let options = ReadOptions { pace: &self.limiter, keeps_cache: !self.is_broker_stopped, counter: &counter };
        let usage = read_key_usage(&LogReader { storage: &RealStorage, dir, options, is_wanted: &is_wanted })?;
        Ok(KeyBytes {
            live: usage.live.bytes,
            overwritten: usage.overwritten.bytes,
            deleted: usage.deleted.bytes + usage.aborted.bytes,
            other: usage.marker_bytes + usage.undecided_bytes,
        })
    }
}

/// Returns the name and the inode of each `.log` file.
fn segment_files(dir: &Path) -> Result<BTreeSet<(String, u64)>, CompactionError> {
    let files = RealStorage.list(dir)?.into_iter();
    let logs = files
        .filter(|file| matches!(PartitionFile::parse(&file.name), PartitionFile::Segment { kind: FileKind::Log, .. }));
    Ok(logs.map(|file| (file.name, file.stat.inode)).collect())
}
