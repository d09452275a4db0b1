//! Decides whether a startup or a follower has stood still, so that waiting is no step.

use super::Startup;
use crate::observe::BootSource;
use crate::observe::server_log::BootPhase;
use crate::terms::TopicPartition;

const STARTUP_STALL_SECONDS: u64 = 120;
/// A follower fetches every 500 ms, and even a throttled one every 11 s.
const FOLLOWER_STALL_SECONDS: u64 = 20;

/// Returns for how many seconds a startup has made no progress, if that is too long.
pub(super) fn startup_stall(Startup { report, watched_since, now, .. }: Startup<'_>) -> Option<u64> {
    let threads = report.sources.iter().find(|status| status.source == BootSource::Threads)?;
    let since = match report.phase {
        BootPhase::Starting => report.began?,
        // Without the counters of the recovery threads, a large segment shows no progress.
        _ if threads.trouble.is_some() => return None,
        BootPhase::Loading => threads.at?,
        _ => threads.at.unwrap_or(watched_since),
    };
    Some(now.seconds_since(since)).filter(|seconds| *seconds >= STARTUP_STALL_SECONDS)
}

/// A replica on this host that is outside the ISR, although its leader is up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OutOfSyncReplica {
    pub(crate) partition: TopicPartition,
    /// The time since its last write, or since it could first fetch if that was later.
    pub(crate) idle_seconds: u64,
    /// The error for which Kafka marked it as failed, unless it was written to afterward.
    pub(crate) failure: Option<String>,
}

/// Returns the replicas that will not catch up. Replicas take turns, so an idle one counts only if all are idle.
pub(crate) fn stalled_replicas(mut lagging: Vec<OutOfSyncReplica>) -> Vec<OutOfSyncReplica> {
    if lagging.iter().any(|replica| replica.failure.is_some() || replica.idle_seconds < FOLLOWER_STALL_SECONDS) {
        lagging.retain(|replica| replica.failure.is_some());
    }
    lagging
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stalled(replicas: &[(u64, bool)]) -> Vec<i32> {
        let lagging = (0..).zip(replicas).map(|(number, (idle_seconds, has_failed))| OutOfSyncReplica {
            partition: TopicPartition::new("orders", number),
            idle_seconds: *idle_seconds,
            failure: has_failed.then(String::new),
        });
        stalled_replicas(lagging.collect()).iter().map(|replica| replica.partition.partition).collect()
    }

    #[test]
    fn an_idle_replica_is_stalled_unless_it_waits_for_its_turn() {
        assert_eq!(stalled(&[(60, false), (25, false)]), [0, 1]);
        assert!(stalled(&[(60, false), (1, false)]).is_empty());
        assert_eq!(stalled(&[(1, false), (2, true)]), [1]);
    }
}
