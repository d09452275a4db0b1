//! Reads what the log cleaner of a running broker could free of the large compacted topics on a volume.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::PathBuf;

use crate::engine::{TombstoneSearch, read_tombstones};
use crate::host::Host;
use crate::ops::retention::compaction::{TopicOnVolume, dir_of, sample_kept_shares, segment_sizes};
use crate::ops::retention::extent::Extent;
use crate::ops::retention::host_logs::read_logs;
use crate::ops::{Context, OpError};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Tombstones, cleaned_record_bytes};
use crate::plan::retention::{CompactionFacts, LogFacts, RetainedLog};
use crate::plan::volumes::Pressure;
use crate::terms::Timestamp;

/// Completes the `logs` of the compacted topics that are worth a step on a volume, and returns their tombstones by
/// partition dir. A cleanup has not read their timestamps and open transactions, which limit the cleaner.
///
/// `status` takes these samples too. Its next step would otherwise delete records where a compaction is enough.
pub(super) fn read_compacted(
    context: &Context,
    host: &Host,
    pressure: &Pressure,
    logs: &mut [RetainedLog],
) -> Result<HashMap<PathBuf, Tombstones>, OpError> {
    let mut sizes: BTreeMap<String, u64> = BTreeMap::new();
    for log in logs.iter().filter(|log| log.limits.policy.compacts() && pressure.holds(&log.facts.log_dir)) {
        *sizes.entry(log.facts.topic_partition.topic.clone()).or_default() += log.facts.bytes();
    }
    let least = VolumeBudget::of(pressure).least_step();
    sizes.retain(|_, bytes| *bytes >= least);
    let is_large = |log: &RetainedLog| sizes.contains_key(&log.facts.topic_partition.topic);
    let selection: BTreeSet<_> =
        logs.iter().filter(|log| is_large(log)).map(|log| log.facts.topic_partition.clone()).collect();
    if selection.is_empty() {
        return Ok(HashMap::new());
    }
    let complete = read_logs(context, host, (Some(selection), None), Extent::Everything, &|| true)?.host.logs;
    let mut complete: HashMap<_, _> = complete.into_iter().map(|log| (dir_of(&log.facts), log.facts)).collect();

    for log in logs.iter_mut() {
        if let Some(facts) = complete.remove(&dir_of(&log.facts)) {
            // The brokers were asked for these two.
            let LogFacts { high_watermark, log_start_offset, .. } = log.facts;
            log.facts = LogFacts { log_start_offset, high_watermark, ..facts };
        }
    }
    let is_here =
        |topic: &TopicOnVolume<'_>| topic.logs.iter().any(|log| is_large(log) && pressure.holds(&log.facts.log_dir));
    sample_kept_shares(host, logs, &is_here);
    let large = logs.iter().filter(|log| is_large(log));
    Ok(large.filter_map(|log| Some((dir_of(&log.facts), tombstones(host, log, context.now)?))).collect())
}

/// Returns `None` for a log whose cleaned part was not sampled.
fn tombstones(host: &Host, log: &RetainedLog, now: Timestamp) -> Option<Tombstones> {
    let dirty = CompactionFacts { log: &log.facts, limits: &log.limits, now }.dirty_part()?;
    let search =
        TombstoneSearch { first_dirty: dirty.first_dirty, record_bytes: cleaned_record_bytes(log, &dirty)?, now };
    Some(read_tombstones(host.disk(), &dir_of(&log.facts), &segment_sizes(&log.facts), search))
}
