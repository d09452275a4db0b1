//! Combines the sources of a startup into one report for each log dir: the server log, the *meter* (`StartupMeter`,
//! which measures the bytes recovered) and the *gauges* (Kafka's JMX counts of partitions and segments left to
//! recover).

use super::meter::StartupMeter;
use super::report::{DirReport, ProgressSource};
use crate::observe::metrics::{MetricsPoll, StartupMetrics};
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
    let of = |path: &str| meter.and_then(|meter| meter.dir(path));
    let mut dirs: Vec<DirReport> = startup
        .dirs
        .iter()
        .map(|dir| {
            // Before 3.5 Kafka logs a dir's count only with its first loaded partition.
            let mut listed = meter.into_iter().flat_map(StartupMeter::seen);
            let listed = listed.find(|(path, _)| dir.logs == 0 && *path == dir.path);
            let logs = listed.map_or(dir.logs, |(_, logs)| logs);
            // A piped log may lag behind the metrics. Both counts only increase.
            let gauge = gauges.logs_done(&dir.path, logs);
            let gauge = gauge.filter(|done| startup.end.is_none() && *done > dir.done);
            DirReport {
                path: dir.path.clone(),
                unclean: dir.unclean,
                offline: dir.offline,
                logs_done: gauge.unwrap_or(dir.done),
                logs_total: Some(logs),
                logs_by: Some(match gauge {
                    Some(_) => ProgressSource::Metrics,
                    None => source,
                }),
                failed: dir.failed,
                progress: of(&dir.path),
            }
        })
        .collect();
    for (path, logs) in meter.into_iter().flat_map(StartupMeter::seen) {
        if !dirs.iter().any(|dir| dir.path == path) {
            dirs.push(DirReport {
                path: path.to_owned(),
                unclean: None,
                offline: false,
                logs_done: 0,
                logs_total: Some(logs),
                logs_by: None,
                failed: 0,
                progress: of(path),
            });
        }
    }
    dirs
}

/// The latest metrics response.
#[derive(Debug, Default)]
pub(super) struct Gauges {
    /// The sequence number of the response.
    number: u64,
    pub(super) at: Option<Timestamp>,
    pub(super) latest: StartupMetrics,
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
    pub(super) fn segments(&self, startup: &LoggedStartup, work: &RecoveringPartition) -> Option<u64> {
        let others = startup.working.values().filter(|other| other.dir == work.dir);
        let left = self.latest.segments_left.iter();
        let mut left = left.filter(|left| left.dir == work.dir && left.segments > 0);
        let only = left.next()?;
        (left.next().is_none() && others.count() == 1).then_some(work.segments_done + only.segments)
    }
}
