//! Shows the counters of a scan or a job on the [status line](status_line).

use std::cell::Cell;
use std::time::{Duration, Instant};

use jiff::tz::TimeZone;

use super::line::{ProgressLine, rfc3339_or_none};
use crate::cli::output::{self, status_line};
use crate::engine::{Phase, Progress};
use crate::ops::clock;
use crate::present::text::{bytes_out_of, clock as clock_text, duration, percent, plural, rate};
use crate::terms::Timestamp;

const BAR_COLUMNS: usize = 12;

thread_local! {
    static HAS_SHOWN_SCAN_TOTAL: Cell<bool> = const { Cell::new(false) };
}

/// The progress of one scan or job.
///
/// Only one scan of a command shows a total. Later scans, such as those that test a suggested step, continue the
/// command's own counters, so that no count restarts.
#[derive(Debug)]
pub(crate) struct ProgressReport {
    /// When the listing of the files ended. The rate is measured from here.
    started: Instant,
    next_update: Instant,
    is_later_scan: bool,
}

impl ProgressReport {
    pub(crate) fn start() -> Self {
        let started = Instant::now();
        Self {
            started,
            next_update: started + status_line::first_update_delay(),
            is_later_scan: HAS_SHOWN_SCAN_TOTAL.get(),
        }
    }

    /// Writes an update if one is due. Returns its counters, so that the caller can print a JSON line too.
    pub(crate) fn show_if_due(&mut self, progress: &Progress) -> Option<ProgressLine> {
        let now = Instant::now();
        if progress.phase == Phase::Listing {
            self.started = now;
        }
        if now < self.next_update {
            return None;
        }
        self.next_update = now + status_line::update_interval();
        let line = line_with_rate(progress, self.started.elapsed());
        let is_scan = matches!(line.phase, Phase::Listing | Phase::Scanning);
        if line.phase == Phase::Ended {
            return None;
        }
        if is_scan && self.is_later_scan {
            let left = seconds_left(&line).map(|seconds| format!("; this pass needs {}", duration(seconds)));
            status_line::show(&(status_line::activity_text() + &left.unwrap_or_default()));
            return None;
        }
        if line.phase == Phase::Scanning && line.bytes_total > 0 {
            HAS_SHOWN_SCAN_TOTAL.set(true);
        }
        let text = progress_text(progress, &line, clock::now(), &TimeZone::system());
        status_line::show(&if status_line::is_terminal() { with_bar(&line, &text) } else { text });
        Some(line)
    }
}

fn seconds_left(line: &ProgressLine) -> Option<u64> {
    let left = line.bytes_total.saturating_sub(line.bytes_done);
    left.checked_div(line.bytes_per_s?)
}

/// Puts a bar before `text` if the phase has a total.
fn with_bar(line: &ProgressLine, text: &str) -> String {
    let (done, total) = match line.phase {
        Phase::Scanning => (line.bytes_done, line.bytes_total),
        Phase::Applying => (line.steps_done, line.steps_total),
        _ => (0, 0),
    };
    match percent(done, total) {
        Some(percent) => format!("{} {percent:>3}% {text}", output::bar(done, total, BAR_COLUMNS)),
        None => text.to_owned(),
    }
}

/// Returns the counters, with the rate and the estimated end time after `elapsed`.
fn line_with_rate(progress: &Progress, elapsed: Duration) -> ProgressLine {
    let (bytes_done, bytes_total) = progress.bytes();
    let exact_rate = (u128::from(bytes_done) * 1000).checked_div(elapsed.as_millis());
    let bytes_per_s = if bytes_done > 0 { exact_rate.and_then(|rate| u64::try_from(rate).ok()) } else { None };
    let left_ms = bytes_per_s
        .filter(|rate| *rate > 0 && progress.phase == Phase::Scanning)
        .map(|rate| bytes_total.saturating_sub(bytes_done).saturating_mul(1000) / rate);
    let end_time = left_ms
        .and_then(|left| i64::try_from(left).ok())
        .and_then(|left| rfc3339_or_none(Timestamp(clock::now().0.saturating_add(left))));
    ProgressLine { bytes_per_s, end_time, ..ProgressLine::of(progress) }
}

fn progress_text(progress: &Progress, line: &ProgressLine, now: Timestamp, zone: &TimeZone) -> String {
    match progress.phase {
        Phase::Scanning if line.bytes_total > 0 => {
            let rate_text = line.bytes_per_s.zip(seconds_left(line)).map_or_default(|(per_second, left)| {
                let end = i64::try_from(left).map_or(i64::MAX, |left| left.saturating_mul(1000)).saturating_add(now.0);
                let end = clock_text(Timestamp(end), zone);
                format!(", about {} left (until {end}), {}", duration(left), rate(per_second))
            });
            format!(
                "Reading {}{rate_text}, {} of {}",
                bytes_out_of(line.bytes_done, line.bytes_total),
                line.logs_done,
                plural(line.logs_total, "partition", "partitions"),
            )
        }
        Phase::Checking => "Checking locks, space and permissions".to_owned(),
        Phase::Applying => {
            format!("Applying the plan: {} of {}", line.steps_done, plural(line.steps_total, "step", "steps"))
        }
        Phase::Syncing => "Flushing the changes to disk".to_owned(),
        Phase::HandingOver => "Writing checkpoints and markers".to_owned(),
        Phase::Listing | Phase::Scanning | Phase::Ended => status_line::activity_text(),
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::engine::DirProgress;

    #[test]
    fn rate_and_end_time_follow_from_the_bytes() {
        let progress = Progress {
            phase: Phase::Scanning,
            dirs: vec![DirProgress {
                log_dir: PathBuf::from("/d"),
                bytes_done: 10 << 20,
                bytes_total: 30 << 20,
                logs_done: 1,
                logs_total: 3,
            }],
            ..Progress::default()
        };
        let line = line_with_rate(&progress, Duration::from_secs(2));
        assert_eq!(line.bytes_per_s, Some(5 << 20));
        assert!(line.end_time.is_some());
        assert_eq!(
            progress_text(&progress, &line, Timestamp(1_700_000_000_000), &TimeZone::UTC),
            "Reading 10.0/30.0 MiB, about 4 s left (until 22:13:24), 5.00 MiB/s, 1 of 3 partitions"
        );
        assert_eq!(with_bar(&line, "Reading"), "████░░░░░░░░  33% Reading");
        let nothing = line_with_rate(&Progress::default(), Duration::from_secs(2));
        assert_eq!((nothing.bytes_per_s, nothing.end_time), (None, None));
    }

    #[test]
    fn only_the_first_scan_and_the_job_report_a_total() {
        let reports = |phase| {
            let dirs = vec![DirProgress { bytes_total: 100, ..DirProgress::default() }];
            let mut report = ProgressReport { next_update: Instant::now(), ..ProgressReport::start() };
            report.show_if_due(&Progress { phase, dirs, ..Progress::default() }).is_some()
        };
        let phases = [Phase::Scanning, Phase::Listing, Phase::Scanning, Phase::Applying];
        assert_eq!(phases.map(reports), [true, false, false, true]);
    }
}
