//! Combines the sources of a startup into one report for each log dir: the server log, the *meter* (`StartupMeter`,
//! which measures the bytes recovered) and the *gauges* (Kafka's JMX counts of partitions and segments left to
//! recover).

use super::meter::StartupMeter;
use super::report::{DirReport, ProgressSource, SourceReport};
use crate::observe::metrics::{MetricsAgent, MetricsPoll, StartupMetrics};
use crate::observe::server_log::{LoggedStartup, RecoveringPartition};
use crate::terms::Timestamp;

/// Returns the log dirs that Kafka has logged, followed by those known only from their files. `source` is where the
/// events of `startup` came from.
pub(super) fn dir_reports(
    startup: &LoggedStartup,
    meter: Option<&StartupMeter>,
    gauges: &Gauges,
    source: ProgressSource,
) -> Vec<DirReport> {
    let listed = || meter.into_iter().flat_map(StartupMeter::seen);
    let progress_of = |path: &str| meter.and_then(|meter| meter.dir(path));
    let mut dirs = Vec::new();
    for dir in &startup.dirs {
        // Before 3.5 Kafka logs a dir's count only with its first loaded partition.
        let logs = listed().find(|(path, _)| dir.logs == 0 && *path == dir.path).map_or(dir.logs, |(_, logs)| logs);
        // A piped log may lag behind the metrics. Both counts only increase.
        let gauge = gauges.logs_done(&dir.path, logs).filter(|done| startup.end.is_none() && *done > dir.done);
        dirs.push(DirReport {
            path: dir.path.clone(),
            unclean: dir.unclean,
            offline: dir.offline,
            logs_done: gauge.unwrap_or(dir.done),
            logs_total: Some(logs),
            logs_by: Some(if gauge.is_some() { ProgressSource::Metrics } else { source }),
            failed: dir.failed,
            progress: progress_of(&dir.path),
        });
    }
    for (path, logs) in listed() {
        if !dirs.iter().any(|dir| dir.path == path) {
            let progress = progress_of(path);
            dirs.push(DirReport { path: path.to_owned(), logs_total: Some(logs), progress, ..DirReport::default() });
        }
    }
    dirs
}

/// The latest metrics response.
#[derive(Debug, Default)]
pub(super) struct Gauges {
    /// It is `None` if the broker has no agent.
    poll: Option<MetricsPoll>,
    at: Option<Timestamp>,
    latest: StartupMetrics,
    trouble: Option<String>,
}

impl Gauges {
    pub(super) fn start(agents: Vec<MetricsAgent>) -> Self {
        Self { poll: MetricsPoll::start(agents), ..Self::default() }
    }

    /// Stores the newest response, if there is one since the last poll. It may be a few seconds old.
    pub(super) fn update(&mut self, now: Timestamp) {
        match self.poll.as_ref().and_then(MetricsPoll::new_answer) {
            Some(Ok(latest)) => {
                self.latest = latest;
                self.at = Some(now);
                self.trouble = None;
            }
            Some(Err(why)) => self.trouble = Some(why),
            None => {}
        }
    }

    pub(super) fn report(&self) -> Option<SourceReport> {
        self.poll.is_some().then(|| SourceReport::new(ProgressSource::Metrics, self.at, self.trouble.clone()))
    }

    /// Returns how many of the `logs` partitions of a log dir are loaded.
    fn logs_done(&self, dir: &str, logs: u64) -> Option<u64> {
        let mut left = self.latest.logs_left.iter();
        let (_, left) = left.find(|(of, _)| of == dir)?;
        logs.checked_sub(*left)
    }

    /// Returns the segment count of a partition in progress. From Kafka 4.0 on, this is the only source if the files
    /// are not visible. A gauge can be matched to a partition only if a single thread works in the log dir.
    pub(super) fn segments(&self, startup: &LoggedStartup, work: &RecoveringPartition) -> Option<u64> {
        let others = startup.working.values().filter(|other| other.dir == work.dir);
        let left = self.latest.segments_left.iter();
        let mut left = left.filter(|left| left.dir == work.dir && left.segments > 0);
        let only = left.next()?;
        (left.next().is_none() && others.count() == 1).then_some(work.segments_done + only.segments)
    }
}
