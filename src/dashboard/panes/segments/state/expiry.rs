//! Finds the segment that retention deletes next.

use super::facts::Judged;
use crate::dashboard::state::logs::write_rates::WriteRates;
use crate::plan::retention::{HostRetention, LogRetention, RetainedLog, RetentionReason, RetentionVerdict};

/// The oldest segment of a partition, which has not expired yet.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Expiry<'a> {
    pub(crate) log: &'a RetainedLog,
    pub(crate) bytes: u64,
    pub(crate) seconds: u64,
    pub(crate) cause: ExpiryCause,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExpiryCause {
    /// The segment is closed, and passes the time limit then.
    Time,
    /// The segment is active, so each append moves the time.
    TimeUnlessWritten,
    /// The partition passes its size limit then, at the current write rate.
    Size,
}

/// Returns the segment that expires first.
pub(crate) fn next<'a>(host: &'a HostRetention, judged: &Judged, writes: Option<&WriteRates>) -> Option<Expiry<'a>> {
    let rate = |log: &RetainedLog| writes.map_or(0, |writes| writes.of_partition(&log.facts.topic_partition));
    let logs = host.logs.iter().zip(&judged.logs);
    logs.filter_map(|(log, judged)| of_oldest(host, log, judged, rate(log))).min_by_key(|expiry| expiry.seconds)
}

fn of_oldest<'a>(host: &HostRetention, log: &'a RetainedLog, judged: &LogRetention, rate: u64) -> Option<Expiry<'a>> {
    let segment = log.facts.segments.first()?;
    let verdict = judged.segments.first()?;
    let is_kept = matches!(verdict.verdict, RetentionVerdict::Keep | RetentionVerdict::Compact);
    if !is_kept || segment.bytes == 0 || verdict.reason == RetentionReason::RetentionUnknown {
        return None;
    }
    let is_active = log.facts.segments.len() == 1;
    let by_time = verdict.changes_at.map(|at| {
        let cause = if is_active { ExpiryCause::TimeUnlessWritten } else { ExpiryCause::Time };
        (at.0.abs_diff(host.now.0) / 1000, cause)
    });
    // An active segment grows with its partition, so the size limit reaches it only after it has rolled.
    let missing = verdict.over_bytes.filter(|over| *over < 0 && !is_active).map(i64::unsigned_abs);
    let by_size = missing.and_then(|bytes| bytes.checked_div(rate)).map(|seconds| (seconds, ExpiryCause::Size));
    let (seconds, cause) = by_time.into_iter().chain(by_size).min_by_key(|(seconds, _)| *seconds)?;
    Some(Expiry { log, bytes: segment.bytes, seconds, cause })
}
