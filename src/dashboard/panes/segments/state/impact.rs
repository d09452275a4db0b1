//! What tried limits would delete, compared with the current settings.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::facts::HostRow;
use super::outlook::Outlook;
use crate::plan::retention::{HostRetention, LogRole, PolicyEvidence, RetainedLog};
use crate::present::retention::fate::Fate;
use crate::terms::TopicPartition;

/// A number of segments with the bytes of their `.log` files.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Deletion {
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
    /// The offsets that the segments span. Compaction and transaction markers make the number of records smaller.
    pub(crate) offsets: u64,
    /// The disk space of the segments with their index files.
    pub(crate) on_disk: u64,
}

impl Deletion {
    fn add(&mut self, log: &RetainedLog, indexes: std::ops::Range<usize>) {
        let facts = &log.facts;
        for (index, segment) in indexes.filter_map(|index| Some((index, facts.segments.get(index)?))) {
            let first = segment.base_offset;
            let next = facts.next_offset(index).unwrap_or(first).max(first);
            self.segments += 1;
            self.on_disk = self.on_disk.saturating_add(segment.freed);
            self.bytes = self.bytes.saturating_add(segment.bytes);
            self.offsets = self.offsets.saturating_add(next.0.abs_diff(first.0));
        }
    }
}

/// The effect of tried limits on the partitions in their scope.
#[derive(Debug, Clone, Default)]
pub(crate) struct Impact {
    /// What Kafka would delete under the tried limits.
    pub(crate) deleted: Deletion,
    /// The part of `deleted` that has not expired under the current settings.
    pub(crate) additional: Deletion,
    /// What has expired under the current settings, but not under the tried limits.
    pub(crate) spared: Deletion,
    /// The part of `deleted` that a cleanup can remove while the broker is stopped.
    pub(crate) offline: Deletion,
    /// The log dirs that hold `offline`.
    pub(crate) offline_dirs: BTreeSet<PathBuf>,
    pub(crate) blocked_bytes: u64,
    pub(crate) unknown_bytes: u64,
    pub(crate) partitions: u64,
    /// The partitions whose cleanup policy ignores retention limits.
    pub(crate) exempt_partitions: u64,
}

impl Impact {
    pub(crate) fn new(
        host: &HostRetention,
        covers: &dyn Fn(&TopicPartition) -> bool,
        actual: &Outlook,
        tried: &Outlook,
    ) -> Self {
        let mut impact = Self::default();
        let verdicts = actual.judged.logs.iter().zip(&tried.judged.logs);
        for (number, (log, (before, after))) in host.logs.iter().zip(verdicts).enumerate() {
            if !covers(&log.facts.topic_partition) {
                continue;
            }
            let before = before.deleted();
            let after = after.deleted();
            impact.deleted.add(log, 0..after);
            impact.additional.add(log, before..after);
            impact.spared.add(log, after..before);
            if allows_cleanup(log) {
                let closed = log.facts.segments.len().saturating_sub(1);
                impact.offline.add(log, 0..after.min(closed));
                impact.offline_dirs.extend((after.min(closed) > 0).then(|| log.facts.log_dir.clone()));
            }
            let tally = tried.tally(&HostRow::Log(number));
            impact.blocked_bytes += tally.get(Fate::Blocked).bytes;
            impact.unknown_bytes += tally.get(Fate::Unknown).bytes;
            impact.partitions += 1;
            impact.exempt_partitions += u64::from(!log.limits.deletes());
        }
        impact
    }
}

/// Checks whether a cleanup plan takes segments from `log` at all.
fn allows_cleanup(log: &RetainedLog) -> bool {
    log.facts.role == LogRole::Current
        && !log.limits.may_be_tiered()
        && log.limits.evidence.policy != PolicyEvidence::Unknown
}
