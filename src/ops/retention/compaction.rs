//! Reads the facts that explain the size of a compacted partition.

use std::cmp::Reverse;

use crate::engine::read_kept_share;
use crate::host::Host;
use crate::plan::retention::RetainedLog;
use crate::terms::Order;

/// Each partition costs a few seeks, so only this many are sampled.
const MAX_SAMPLED: usize = 100;

/// Notes in the largest compacted partitions how much of their cleaned part the log cleaner has kept.
pub(crate) fn add_kept_shares(host: &Host, logs: &mut [RetainedLog]) {
    if host.skips_batches() {
        return;
    }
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
