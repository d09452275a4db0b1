//! Estimates the startup time for a given number of recovery threads.
//!
//! Kafka gives each log dir its own `num.recovery.threads.per.data.dir` threads. The dirs are recovered in parallel,
//! and each log by a single thread. The slowest dir therefore sets the total, and its largest log is a lower bound for
//! any number of threads.

use std::path::PathBuf;

use super::facts::{LogDirFacts, PartitionFacts, StartupFacts};

/// The data that Kafka scans in one log dir at startup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DirReads {
    pub dir: PathBuf,
    /// The name and the scanned bytes of each log, sorted by name.
    pub logs: Vec<(String, u64)>,
}

impl DirReads {
    pub(crate) fn bytes(&self) -> u64 {
        self.logs.iter().map(|(_, bytes)| bytes).sum()
    }
}

/// The throughput figures that an estimate is based on.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct StartupRates {
    /// The bytes per second of one warmed-up thread.
    pub thread_rate: f64,
    /// The bytes per second of one log dir's disk.
    pub disk_rate: f64,
    /// The fixed cost of a log in seconds: opening it, and three syncs.
    pub seconds_per_log: f64,
}

/// The default rates. Real brokers reached 1.4 to 1.8 GB/s per thread, and took 10 ms plus three syncs per log. The
/// disk rate is a guess.
pub(crate) const ASSUMED_RATES: StartupRates =
    StartupRates { thread_rate: 1.4e9, disk_rate: 400e6, seconds_per_log: 0.02 };

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct StartupTime {
    pub seconds: f64,
    /// The log dir that takes longest.
    pub slowest: Option<PathBuf>,
}

/// Returns the data that startup scans in each dir: everything from the recovery points if the dir `is_unclean`,
/// and otherwise nothing.
pub(crate) fn dir_reads(facts: &StartupFacts, is_unclean: impl Fn(&LogDirFacts) -> bool) -> Vec<DirReads> {
    let scanned_log =
        |log: &PartitionFacts| (log.dir_name.clone(), log.segments_to_scan().iter().map(|segment| segment.bytes).sum());
    let reads_of_dir = |dir: &LogDirFacts| DirReads {
        dir: dir.path.clone(),
        logs: if is_unclean(dir) { dir.logs().map(scanned_log).collect() } else { Vec::new() },
    };
    facts.dirs.iter().filter(|dir| dir.has_logs).map(reads_of_dir).collect()
}

/// Estimates the startup time with `threads` per log dir. Each idle thread takes the next log, and the disk rate caps
/// the throughput.
#[expect(clippy::cast_precision_loss, reason = "an estimate")]
pub(crate) fn estimate_startup_time(dirs: &[DirReads], threads: usize, rates: StartupRates) -> StartupTime {
    let mut time = StartupTime { seconds: 0.0, slowest: None };
    for dir in dirs {
        let mut thread_seconds = vec![0.0_f64; threads.max(1)];
        for (_, bytes) in &dir.logs {
            let log_seconds = *bytes as f64 / rates.thread_rate + rates.seconds_per_log;
            if let Some(first_idle) = thread_seconds.iter_mut().min_by(|a, b| a.total_cmp(b)) {
                *first_idle += log_seconds;
            }
        }
        let disk_seconds = dir.bytes() as f64 / rates.disk_rate;
        let seconds = thread_seconds.into_iter().fold(disk_seconds, f64::max);
        if seconds > time.seconds || time.slowest.is_none() {
            time.seconds = seconds.max(time.seconds);
            time.slowest = Some(dir.dir.clone());
        }
    }
    time
}

#[cfg(test)]
mod tests {
    use super::*;

    const GB: u64 = 1_000_000_000;

    fn dir(name: &str, logs: &[u64]) -> DirReads {
        DirReads {
            dir: PathBuf::from(name),
            logs: logs.iter().enumerate().map(|(number, bytes)| (format!("t-{number}"), *bytes)).collect(),
        }
    }

    #[test]
    fn threads_help_until_the_largest_log_or_the_disk_is_the_limit() {
        let rates = StartupRates { thread_rate: 1e9, disk_rate: 4e9, seconds_per_log: 0.0 };
        let dirs = [dir("/a", &[GB; 8]), dir("/b", &[GB])];
        for (threads, wanted) in [(1, 8.0), (2, 4.0), (4, 2.0), (8, 2.0)] {
            // 8 GB at 4 GB/s take 2 s, whatever the threads.
            let seconds = estimate_startup_time(&dirs, threads, rates).seconds;
            assert!((seconds - wanted).abs() < 1e-9, "{threads}: {seconds}");
        }
        let one = [dir("/a", &[6 * GB, GB, GB])];
        assert!((estimate_startup_time(&one, 8, rates).seconds - 6.0).abs() < 1e-9);
        assert_eq!(estimate_startup_time(&dirs, 1, rates).slowest, Some(PathBuf::from("/a")));
        assert_eq!(estimate_startup_time(&[], 1, rates).slowest, None);
    }
}
