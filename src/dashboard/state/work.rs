//! A running scan or job: its counters, its rates and the time left. A *job* is the process that applies a plan.

use std::collections::VecDeque;

use crate::engine::{JobOutcome, Phase, Progress};
use crate::terms::Timestamp;

/// Milliseconds over which a rate is taken.
const WINDOW_MS: i64 = 10_000;
/// Milliseconds before the first rate is worth showing.
const FIRST_RATE_MS: i64 = 1_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WorkKind {
    /// Batches are read, nothing is changed.
    Scan,
    /// Every segment is read in full, nothing is changed.
    Verify,
    /// A separate process applies a plan.
    Apply { job: String, plan_hash: String },
}

/// The counters at one moment.
#[derive(Debug, Clone, PartialEq)]
struct WorkSample {
    at: Timestamp,
    dir_bytes: Vec<u64>,
    steps: u64,
}

#[derive(Debug, Clone, PartialEq)]
pub struct RunningWork {
    pub kind: WorkKind,
    /// When it began, or was first seen.
    pub started_at: Timestamp,
    pub progress: Progress,
    pub updated_at: Timestamp,
    pub is_stopping: bool,
    /// Its outcome; `None` while it runs.
    pub outcome: Option<JobOutcome>,
    /// The bytes that a cleanup has freed, as measured on the volume.
    pub(crate) freed_bytes: Option<u64>,
    samples: VecDeque<WorkSample>,
}

impl RunningWork {
    pub fn new(kind: WorkKind, started_at: Timestamp) -> Self {
        Self {
            kind,
            started_at,
            progress: Progress::default(),
            updated_at: started_at,
            is_stopping: false,
            outcome: None,
            freed_bytes: None,
            samples: VecDeque::new(),
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.outcome.is_none()
    }

    pub(crate) fn is_job(&self) -> bool {
        matches!(self.kind, WorkKind::Apply { .. })
    }

    pub(crate) fn on_progress(&mut self, progress: Progress, at: Timestamp) {
        let sample = WorkSample {
            at,
            dir_bytes: progress.dirs.iter().map(|dir| dir.bytes_done).collect(),
            steps: progress.steps_done,
        };
        // Samples of another number of log dirs cannot be compared.
        if self.samples.back().is_some_and(|last| last.dir_bytes.len() != sample.dir_bytes.len()) {
            self.samples.clear();
        }
        self.samples.push_back(sample);
        // One sample older than the window stays, so that the window is always covered.
        while self.samples.get(1).is_some_and(|sample| at.0.saturating_sub(sample.at.0) > WINDOW_MS) {
            self.samples.pop_front();
        }
        self.progress = progress;
        self.updated_at = at;
    }

    /// Returns the recent bytes per second of one log dir since its scan began; `None` without enough samples.
    pub(crate) fn dir_rate(&self, dir: usize) -> Option<u64> {
        let bytes_read = |sample: &WorkSample| sample.dir_bytes.get(dir).copied();
        let last_idle = self.samples.iter().rposition(|sample| bytes_read(sample).is_none_or(|bytes| bytes == 0));
        self.growth_per_second(last_idle.unwrap_or(0), bytes_read)
    }

    /// Returns the recent bytes per second of all log dirs; `None` without enough samples.
    pub(crate) fn rate(&self) -> Option<u64> {
        self.growth_per_second(0, |sample| Some(sample.dir_bytes.iter().sum()))
    }

    /// Returns the mean bytes per second; `None` within the first second.
    pub(crate) fn mean_rate(&self) -> Option<u64> {
        let elapsed = self.updated_at.0.saturating_sub(self.started_at.0);
        per_second(self.progress.bytes().0, elapsed)
    }

    pub(crate) fn dir_seconds_left(&self, dir: usize) -> Option<u64> {
        let progress = self.progress.dirs.get(dir)?;
        seconds_at_rate(progress.bytes_total.saturating_sub(progress.bytes_done), self.dir_rate(dir)?)
    }

    /// Estimates a scan by its slowest log dir, or by all log dirs in sequence if some have not started.
    pub fn seconds_left(&self) -> Option<u64> {
        match self.progress.phase {
            Phase::Listing | Phase::Scanning => {}
            Phase::Applying => return self.step_seconds_left(),
            _ => return None,
        }
        let (done, total) = self.progress.bytes();
        let in_sequence = seconds_at_rate(total.saturating_sub(done), self.rate()?);
        let unfinished = self.progress.dirs.iter().enumerate().filter(|(_, dir)| dir.bytes_done < dir.bytes_total);
        let slowest =
            unfinished.map(|(index, _)| self.dir_seconds_left(index)).try_fold(0, |max, left| Some(left?.max(max)));
        slowest.or(in_sequence)
    }

    fn step_seconds_left(&self) -> Option<u64> {
        let progress = &self.progress;
        let left = progress.steps_total.saturating_sub(progress.steps_done);
        let last_idle = self.samples.iter().rposition(|sample| sample.steps == 0);
        // The rate is in thousandths of a step, so that less than one step a second is not rounded to zero.
        let rate = self.growth_per_second(last_idle.unwrap_or(0), |sample| Some(sample.steps.saturating_mul(1000)))?;
        seconds_at_rate(left.saturating_mul(1000), rate)
    }

    /// Returns by how much `counter` has grown per second, from the sample with index `first` to the newest one.
    fn growth_per_second(&self, first: usize, counter: impl Fn(&WorkSample) -> Option<u64>) -> Option<u64> {
        let begin = self.samples.get(first)?;
        let end = self.samples.back()?;
        per_second(counter(end)?.saturating_sub(counter(begin)?), end.at.0.saturating_sub(begin.at.0))
    }
}

pub(super) fn per_second(bytes: u64, elapsed_ms: i64) -> Option<u64> {
    if elapsed_ms < FIRST_RATE_MS {
        return None;
    }
    let elapsed = u64::try_from(elapsed_ms).ok()?;
    u64::try_from(u128::from(bytes) * 1000 / u128::from(elapsed)).ok()
}

/// Returns the seconds that `bytes` take, rounded up; `None` at a standstill.
pub(crate) fn seconds_at_rate(bytes: u64, bytes_per_second: u64) -> Option<u64> {
    (bytes_per_second > 0).then(|| bytes.div_ceil(bytes_per_second))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::DirProgress;

    fn progress(done: &[(u64, u64)]) -> Progress {
        Progress {
            phase: Phase::Scanning,
            dirs: done
                .iter()
                .map(|&(bytes_done, bytes_total)| DirProgress { bytes_done, bytes_total, ..DirProgress::default() })
                .collect(),
            ..Progress::default()
        }
    }

    #[test]
    fn a_rate_is_unknown_before_the_first_second() {
        let mut work = RunningWork::new(WorkKind::Scan, Timestamp(0));
        work.on_progress(progress(&[(0, 100)]), Timestamp(0));
        assert_eq!(work.rate(), None);
        work.on_progress(progress(&[(50, 100)]), Timestamp(500));
        assert_eq!((work.rate(), work.seconds_left()), (None, None));
    }

    #[test]
    fn the_end_is_that_of_the_slowest_dir() {
        let mut work = RunningWork::new(WorkKind::Scan, Timestamp(0));
        work.on_progress(progress(&[(0, 1000), (0, 1000)]), Timestamp(0));
        work.on_progress(progress(&[(100, 1000), (300, 1000)]), Timestamp(1000));
        assert_eq!(work.dir_rate(0), Some(100));
        assert_eq!(work.rate(), Some(400));
        assert_eq!(work.seconds_left(), Some(9));
    }

    #[test]
    fn steps_have_an_end_too() {
        let mut work = RunningWork::new(WorkKind::Scan, Timestamp(0));
        for (second, steps_done) in [(0, 0), (1, 0), (2, 5), (3, 10)] {
            let progress = Progress { phase: Phase::Applying, steps_done, steps_total: 60, ..Progress::default() };
            work.on_progress(progress, Timestamp(second * 1000));
        }
        assert_eq!(work.seconds_left(), Some(10));
    }

    #[test]
    fn a_dir_that_waits_for_the_other_has_no_rate() {
        let mut work = RunningWork::new(WorkKind::Scan, Timestamp(0));
        work.on_progress(progress(&[(0, 1000), (0, 1000)]), Timestamp(0));
        work.on_progress(progress(&[(500, 1000), (0, 1000)]), Timestamp(1000));
        assert_eq!(work.dir_rate(1), None);
        assert_eq!(work.seconds_left(), Some(3));
        work.on_progress(progress(&[(1000, 1000), (0, 1000)]), Timestamp(2000));
        work.on_progress(progress(&[(1000, 1000), (500, 1000)]), Timestamp(3000));
        assert_eq!(work.seconds_left(), Some(1));
    }

    #[test]
    fn a_rate_forgets_what_is_older_than_its_window() {
        let mut work = RunningWork::new(WorkKind::Scan, Timestamp(0));
        for second in 0..=30_i64 {
            let done = if second <= 10 { second.unsigned_abs() * 1000 } else { 10_000 };
            work.on_progress(progress(&[(done, 100_000)]), Timestamp(second * 1000));
        }
        assert_eq!(work.rate(), Some(0));
        assert_eq!(work.seconds_left(), None);
        assert_eq!(work.mean_rate(), Some(333));
    }
}
