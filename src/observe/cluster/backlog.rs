//! Estimates when replicas that catch up together are in sync.
//!
//! The replicas on a broker share its fetchers and its throttle, and take turns. One that waits for its turn falls behind
//! for half a minute, and gets more bandwidth when others finish. Its own rate tells little, but the sum of the lags,
//! the broker's backlog, shrinks steadily.

use std::collections::{BTreeMap, VecDeque};

use super::meter::seconds;
use super::row::{Cause, InSyncIn, ReplicaRow};
use crate::terms::Timestamp;

/// The window of a backlog's rate in milliseconds. It spans several bursts of a throttled follower.
const WINDOW_MS: i64 = 60_000;

/// Keeps the recent backlog of each broker that catches up.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct BacklogMeter {
    /// The backlogs by broker, and by whether they concern the broker in focus.
    brokers: BTreeMap<(i32, bool), Backlog>,
}

/// The lag in records of a broker's replicas outside the ISR, oldest first.
#[derive(Debug, Clone, Default, PartialEq)]
struct Backlog(VecDeque<(Timestamp, u64)>);

impl BacklogMeter {
    /// Takes a sample, and estimates the replicas that share their broker with others that lag.
    ///
    /// The rows need their causes and their own estimates. Rows that were estimated here before get the same result.
    /// The estimates that concern the broker in `focus` do not depend on which other rows were sampled.
    pub(crate) fn estimate(&mut self, at: Timestamp, rows: &mut [ReplicaRow], focus: Option<i32>) {
        let mut lagging: BTreeMap<_, Vec<&mut ReplicaRow>> = BTreeMap::new();
        for row in rows.iter_mut().filter(|row| !row.is_in_sync()) {
            lagging.entry((row.broker, row.concerns(focus))).or_default().push(row);
        }
        let mut before = std::mem::take(&mut self.brokers);
        for (broker, mut rows) in lagging {
            let Some(records) = rows.iter().try_fold(0_u64, |sum, row| Some(sum.saturating_add(row.lag_records?)))
            else {
                continue;
            };
            let mut backlog = before.remove(&broker).unwrap_or_default();
            backlog.note(at, records);
            if rows.len() > 1 && !rows.iter().any(|row| row.is_stalled()) {
                backlog.share(&mut rows);
            }
            self.brokers.insert(broker, backlog);
        }
    }
}

impl Backlog {
    fn note(&mut self, at: Timestamp, records: u64) {
        // A replay can go back in time.
        self.0.retain(|(earlier, _)| *earlier < at);
        self.0.push_back((at, records));
        while self.0.len() > 2 && self.0.front().is_some_and(|(first, _)| at.0.saturating_sub(first.0) > WINDOW_MS) {
            self.0.pop_front();
        }
    }

    /// The replica with the most lag ends with the backlog, and no other ends later. A backlog that does not shrink
    /// leaves each replica its own estimate.
    fn share(&self, rows: &mut [&mut ReplicaRow]) {
        let left = self.0.back().zip(self.shrink_rate()).and_then(|((_, records), rate)| seconds(*records, rate));
        let most_lag = rows.iter().map(|row| row.lag_records).max().flatten();
        for row in rows {
            row.in_sync_in = match (row.in_sync_in, left) {
                (InSyncIn::Seconds(own), Some(left)) if row.lag_records < most_lag => InSyncIn::Seconds(own.min(left)),
                (_, Some(left)) => InSyncIn::Seconds(left),
                (InSyncIn::Never, None) if self.0.len() < 2 => InSyncIn::Unknown,
                (_, None) => continue,
            };
            row.causes.retain(|cause| !matches!(cause, Cause::SlowerThanLeader { .. }));
        }
    }

    /// Returns the records a second by which the backlog shrinks; `None` before the second sample.
    ///
    /// A least-squares fit depends little on where between two bursts the first and the last sample fall.
    #[expect(clippy::cast_precision_loss, reason = "an estimate in whole seconds")]
    fn shrink_rate(&self) -> Option<f64> {
        let &(first_at, first_records) = self.0.front()?;
        let points = self.0.iter().map(|(at, records)| {
            (at.0.saturating_sub(first_at.0) as f64 / 1000.0, first_records as f64 - *records as f64)
        });
        let mean_time = points.clone().map(|(time, _)| time).sum::<f64>() / self.0.len() as f64;
        let spread: f64 = points.clone().map(|(time, _)| (time - mean_time).powi(2)).sum();
        let trend: f64 = points.map(|(time, progress)| (time - mean_time) * progress).sum();
        (spread > 0.0).then(|| trend / spread)
    }
}
