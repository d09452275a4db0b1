//! Estimates from the segments and the retention limits how fast retention will delete from a volume.

use std::path::Path;

use crate::plan::retention::{HostRetention, LogRole, RetainedLog};

/// A log that was last written longer ago than this many ms does not grow toward its size limit.
const IDLE_MS: u64 = 60_000;

/// The rate at which retention will delete from one log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ExpectedDeletion {
    /// The seconds until the first file is gone, at the latest.
    pub(crate) after_s: u64,
    pub(crate) bytes_per_s: u64,
}

impl ExpectedDeletion {
    /// Returns an entry for each log in `dirs` that is known to reach a retention limit.
    pub(crate) fn all(host: &HostRetention, dirs: &[&Path]) -> Vec<Self> {
        let logs = host.logs.iter();
        let here = logs.filter(|log| dirs.contains(&log.facts.log_dir.as_path()));
        here.filter_map(|log| Self::of(log, host)).collect()
    }

    /// A log at its limit loses data as fast as that data was written.
    fn of(log: &RetainedLog, host: &HostRetention) -> Option<Self> {
        let limits = &log.limits;
        if log.facts.role != LogRole::Current || !limits.deletes() {
            return None;
        }
        let (oldest, others) = log.facts.segments.split_first()?;
        let age = |time: i64| u64::try_from(host.now.0.saturating_sub(time)).unwrap_or(0);
        let oldest_age = age(oldest.largest_timestamp.0);
        let newest_age = others.iter().map(|it| age(it.largest_timestamp.0)).min()?;
        let bytes: u64 = others.iter().map(|it| it.bytes).sum();
        let bytes_per_s = bytes.saturating_mul(1000).checked_div(oldest_age)?;
        let interval = host.broker.check_interval_ms;
        let lag = interval.saturating_add(log.config.file_delete_delay_ms.value);
        let lag = u64::try_from(lag).unwrap_or(0);
        // A segment that a pass should have deleted long ago is blocked, and promises nothing.
        let wait = |limit: u64, reached: u64| {
            let is_blocked = reached > limit.saturating_add(lag.saturating_mul(2));
            (!is_blocked).then(|| limit.saturating_sub(reached))
        };
        let by_time = u64::try_from(limits.retention_ms).ok();
        let by_time = by_time.filter(|_| limits.evidence.time_applies());
        let by_time = by_time.and_then(|limit| wait(limit, oldest_age));
        let by_size = u64::try_from(limits.retention_bytes).ok();
        let by_size = by_size.filter(|_| limits.evidence.size_applies() && newest_age <= IDLE_MS);
        let by_size = by_size.and_then(|limit| {
            let limit_ms = limit.saturating_mul(1000).checked_div(bytes_per_s)?;
            wait(limit_ms, oldest_age)
        });
        let wait_ms = by_time.into_iter().chain(by_size).min()?;
        Some(Self {
            after_s: wait_ms.saturating_add(lag).div_ceil(1000),
            bytes_per_s,
        })
    }
}
