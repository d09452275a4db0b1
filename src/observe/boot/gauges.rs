//! Startup progress from the broker's metrics.

use crate::observe::metrics::{BootMetrics, MetricsPoll};
use crate::observe::server_log::{Boot, BootLog};
use crate::terms::Timestamp;

/// The latest metrics response.
#[derive(Debug, Default)]
pub(super) struct Gauges {
    /// The sequence number of the response.
    number: u64,
    pub(super) at: Option<Timestamp>,
    pub(super) latest: BootMetrics,
    pub(super) trouble: Option<String>,
}

impl Gauges {
    /// Stores the newest response, if there is one since the last poll. It may be a few seconds old.
    pub(super) fn take(&mut self, metrics: Option<&MetricsPoll>, now: Timestamp) {
        let answer = metrics.and_then(MetricsPoll::answer);
        let Some(answer) = answer.filter(|answer| answer.number != self.number) else {
            return;
        };
        self.number = answer.number;
        match answer.said {
            Ok(latest) => {
                (self.latest, self.at) = (latest, Some(now));
                self.trouble = None;
            }
            Err(why) => self.trouble = Some(why),
        }
    }

    /// Returns how many of the `logs` partitions of a log dir are loaded.
    pub(super) fn logs_done(&self, dir: &str, logs: u64) -> Option<u64> {
        let mut left = self.latest.logs_left.iter();
        let (_, left) = left.find(|(of, _)| of == dir)?;
        logs.checked_sub(*left)
    }

    /// Returns the segment count of a partition in progress. From Kafka 4.0 on, this is the only source if the files
    /// are not visible. A gauge can be matched to a partition only if a single thread works in the log dir.
    pub(super) fn segments(&self, boot: &Boot, work: &BootLog) -> Option<u64> {
        let others = boot.working.values().filter(|other| other.dir == work.dir);
        let left = self.latest.segments_left.iter();
        let mut left = left.filter(|left| left.dir == work.dir && left.segments > 0);
        let only = left.next()?;
        (left.next().is_none() && others.count() == 1).then_some(work.segments_done + only.segments)
    }
}
