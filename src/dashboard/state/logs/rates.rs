//! The read rates of a scan or a startup: of each partition in progress, and of the host over time (the *trend*). It
//! also keeps the figures of the newest job, which its summary needs after a new scan has replaced the rows.

use std::collections::HashMap;

use super::row::{LogId, PartitionRow};
use crate::dashboard::state::work::{RunningWork, WorkKind, per_second};
use crate::engine::LogState;
use crate::observe::StartupReport;
use crate::observe::server_log::StartupPhase;
use crate::plan::loss::Count;
use crate::plan::{OnLoss, Verdict};
use crate::terms::Timestamp;

/// The trend halves its resolution when it reaches this many samples, so that it always covers the whole run.
const MAX_SAMPLES: usize = 512;
/// The shortest time between two samples of the trend.
const MIN_INTERVAL_MS: i64 = 200;
/// Fewer samples than this show no trend.
const MIN_SAMPLES: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq)]
struct ByteReading {
    at: Timestamp,
    bytes: u64,
}

/// The measurements of the newest scan or startup.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct ReadRates {
    /// The first and the newest reading of each partition in progress.
    partitions: HashMap<LogId, [ByteReading; 2]>,
    /// The host's bytes per second, oldest first.
    trend: Vec<u64>,
    /// The time that the trend covers.
    span_ms: i64,
    /// The time between two samples once the resolution was halved, else 0.
    interval_ms: i64,
    last_reading: Option<ByteReading>,
    /// When the measured scan began; `None` for a startup.
    scan_started: Option<Timestamp>,
    /// How long the watched startup took, once it has ended.
    pub(crate) startup_ms: Option<i64>,
    job: Option<JobSummary>,
    /// The records that the last finished job deleted. Unlike the plan's summary, a `Count` can be a bound.
    pub(crate) deleted_records: Option<Count>,
}

/// The figures of a job, which is the process that applies a plan.
#[derive(Debug, Clone, PartialEq)]
struct JobSummary {
    id: String,
    elapsed_ms: i64,
    /// The name and the size of each partition that it moves to the quarantine.
    quarantined: Vec<(String, u64)>,
}

impl ReadRates {
    /// Forgets the previous scan or startup.
    pub(crate) fn restart(&mut self) {
        *self = Self { job: self.job.take(), deleted_records: self.deleted_records, ..Self::default() };
    }

    /// Returns the mean bytes per second of a partition in progress; `None` until it has advanced.
    pub(crate) fn partition_rate(&self, id: LogId) -> Option<u64> {
        let [first, last] = self.partitions.get(&id)?;
        let bytes = last.bytes.saturating_sub(first.bytes);
        per_second(bytes, last.at.0.saturating_sub(first.at.0)).filter(|&rate| rate > 0)
    }

    pub(crate) fn has_trend(&self) -> bool {
        self.trend.len() >= MIN_SAMPLES && self.peak_rate() > 0
    }

    pub(crate) fn peak_rate(&self) -> u64 {
        self.trend.iter().copied().max().unwrap_or(0)
    }

    /// Returns the throughput of the whole run as exactly `len` values.
    pub(crate) fn trend(&self, len: usize) -> Vec<u64> {
        let count = self.trend.len();
        let bucket = |index: usize| {
            let start = index * count / len;
            let end = ((index + 1) * count / len).max(start + 1);
            mean(self.trend.get(start..end).unwrap_or_default())
        };
        (0..len).map(bucket).collect()
    }

    pub(crate) fn job_elapsed_ms(&self, job: &str) -> Option<i64> {
        self.job(job).map(|job| job.elapsed_ms)
    }

    pub(crate) fn quarantined_partitions(&self, job: &str) -> &[(String, u64)] {
        self.job(job).map_or_default(|job| job.quarantined.as_slice())
    }

    fn job(&self, id: &str) -> Option<&JobSummary> {
        self.job.as_ref().filter(|job| job.id == id)
    }

    /// Adds a point to the trend if one is due. Without a `rate`, it measures the rate since the previous point.
    fn add_point(&mut self, now: ByteReading, rate: Option<u64>) {
        let last = *self.last_reading.get_or_insert(now);
        let elapsed = now.at.0.saturating_sub(last.at.0);
        if elapsed < MIN_INTERVAL_MS.max(self.interval_ms) {
            return;
        }
        let bytes = now.bytes.saturating_sub(last.bytes);
        let measured_rate = bytes.saturating_mul(1000) / elapsed.unsigned_abs();
        self.trend.push(rate.unwrap_or(measured_rate));
        self.last_reading = Some(now);
        self.span_ms = self.span_ms.saturating_add(elapsed);
        if self.trend.len() >= MAX_SAMPLES {
            self.trend = self.trend.chunks(2).map(mean).collect();
            self.interval_ms = self.span_ms / i64::try_from(self.trend.len()).unwrap_or(i64::MAX);
        }
    }

    pub(super) fn measure(&mut self, work: &RunningWork, rows: &[PartitionRow]) {
        match &work.kind {
            WorkKind::Apply { job, .. } => {
                let same_job = self.job.take().filter(|summary| summary.id == *job);
                let quarantined = same_job.map_or_else(|| partitions_to_quarantine(rows), |job| job.quarantined);
                self.job = Some(JobSummary {
                    id: job.clone(),
                    elapsed_ms: work.updated_at.0.saturating_sub(work.started_at.0),
                    quarantined,
                });
            }
            WorkKind::Scan | WorkKind::Verify => {
                if self.scan_started != Some(work.started_at) {
                    self.restart();
                    self.scan_started = Some(work.started_at);
                }
                self.add_point(ByteReading { at: work.updated_at, bytes: work.progress.bytes().0 }, None);
                self.measure_partitions(work.updated_at, rows);
            }
        }
    }

    pub(super) fn measure_startup(&mut self, report: &StartupReport, rows: &[PartitionRow]) {
        let at = report.at;
        // The end time is known only if an earlier report saw the startup in progress.
        if report.end.is_some() && self.last_reading.is_some() {
            self.startup_ms = report.began.map(|began| at.0.saturating_sub(began.0));
        }
        if report.end.is_none() {
            let bytes = report.progress.map_or(0, |progress| progress.bytes_done);
            let rate = report.progress.and_then(|progress| progress.bytes_per_s);
            let reading = ByteReading { at, bytes };
            self.last_reading.get_or_insert(reading);
            if report.phase == StartupPhase::Loading && rate.is_some() {
                self.add_point(reading, rate);
            }
        }
        self.measure_partitions(at, rows);
    }

    fn measure_partitions(&mut self, at: Timestamp, rows: &[PartitionRow]) {
        let previous = std::mem::take(&mut self.partitions);
        for row in rows {
            if row.state == Some(LogState::Scanning) {
                let now = ByteReading { at, bytes: row.bytes_read };
                let first = previous.get(&row.id).map_or(now, |[first, _]| *first);
                self.partitions.insert(row.id, [first, now]);
            }
        }
    }
}

/// Returns the name and the size of each partition that the accepted decisions move to the quarantine. `Verdict::Ask`
/// is a partition that needed a decision, and `SetAside` is the decision to move it there.
fn partitions_to_quarantine(rows: &[PartitionRow]) -> Vec<(String, u64)> {
    let moved = rows.iter().filter(|row| row.is_listed).filter_map(|row| match &row.verdict {
        Some(Verdict::Ask(ask)) if ask.accepted && ask.decided == OnLoss::SetAside => {
            Some((row.dir_name.clone(), ask.lost_bytes))
        }
        _ => None,
    });
    moved.collect()
}

fn mean(values: &[u64]) -> u64 {
    let sum = values.iter().copied().fold(0, u64::saturating_add);
    sum.checked_div(values.len() as u64).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_trend_of_a_long_run_keeps_its_beginning() {
        let mut rates = ReadRates::default();
        for second in 0..=4000 {
            let rate = if second <= 100 { 900 } else { 100 };
            let at = Timestamp(second * 1000);
            rates.add_point(ByteReading { at, bytes: 0 }, Some(rate));
        }
        assert!(rates.trend.len() < MAX_SAMPLES);
        let trend = rates.trend(100);
        assert_eq!((trend.len(), trend[0], trend[99]), (100, 900, 100));
    }
}
