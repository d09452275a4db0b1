//! Holds the progress of a Kafka startup that the dashboard watches, and applies it to the rows of the partitions.

use super::logs::Logs;
use super::logs::row::{DirRow, LogId, StartupRow};
use crate::check::crash_loop::{self, StartupForecast};
use crate::check::health::startup::count_losses;
use crate::engine::LogState;
use crate::log::Severity;
use crate::observe::server_log::{LoggedProblem, StartupEnd, StartupPhase};
use crate::observe::{DirReport, StartupHistory, StartupReport, WorkReport};
use crate::present::startup::progress::TroubleText;
use crate::terms::Timestamp;

/// A startup: its newest report, and the events that were reported so far.
#[derive(Debug, Clone, PartialEq)]
pub struct WatchedStartup {
    /// The newest report, without the events that are reported only once.
    pub report: StartupReport,
    /// When it was first seen.
    pub seen: Timestamp,
    /// What went wrong, in order.
    pub troubles: Vec<StartupProblem>,
    /// The earlier startups, and what could kill this one.
    pub history: StartupHistory,
    /// The events so far, for a recording that begins in the middle.
    pub once: OneTimeEvents,
}

/// The events that only one report contains.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct OneTimeEvents {
    /// The partitions that are loaded.
    pub finished: Vec<(usize, String)>,
    pub troubles: Vec<LoggedProblem>,
}

/// Something that went wrong during a startup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StartupProblem {
    pub log: Option<LogId>,
    pub severity: Severity,
    /// The text that describes the problem to the user.
    pub description: TroubleText,
}

impl WatchedStartup {
    pub(crate) fn goes_on(&self) -> bool {
        self.report.end.is_none()
    }

    pub(crate) fn has_logs_to_load(&self) -> bool {
        self.goes_on() && self.report.phase <= StartupPhase::Loading
    }

    pub(crate) fn is_up(&self) -> bool {
        self.report.end == Some(StartupEnd::Up)
    }

    /// Returns the newest report with all earlier events.
    pub fn whole(&self) -> StartupReport {
        StartupReport {
            finished: self.once.finished.clone(),
            troubles: self.once.troubles.clone(),
            history: Some(self.history.clone()),
            ..self.report.clone()
        }
    }

    /// Returns the kill risk, the crash loop and the advice.
    pub(crate) fn forecast(&self, reads: crash_loop::OfflineReads) -> StartupForecast {
        crash_loop::forecast_report(&self.report, &self.history, reads)
    }

    pub fn dir(&self, row: &DirRow) -> Option<&DirReport> {
        self.report.dirs.iter().find(|dir| is_same(row, &dir.path))
    }

    /// Returns the partitions that Kafka's recovery threads are working on, with their log dirs.
    pub(crate) fn works(&self) -> impl Iterator<Item = (&DirReport, &WorkReport)> {
        let works = self.report.works.iter();
        works.filter_map(|work| Some((self.report.dirs.get(work.dir)?, work)))
    }

    /// Returns how many losses were reported.
    pub fn losses(&self) -> u64 {
        count_losses(&self.once.troubles)
    }
}

impl Logs {
    /// Resets the progress of all partitions, because the broker loads them now.
    pub(crate) fn on_startup_begun(&mut self) {
        self.on_scan_started();
        self.rates.restart();
        for row in self.rows_mut() {
            row.startup = Some(StartupRow { bytes: row.startup_reads, ..StartupRow::default() });
        }
    }

    /// Ends the loading phase. Kafka does not report every partition that it loads, so the rest are done too.
    pub(crate) fn on_logs_loaded(&mut self, report: &StartupReport) -> bool {
        let is_offline = |row: &DirRow| report.dirs.iter().any(|dir| dir.offline && is_same(row, &dir.path));
        let offline: Vec<bool> = self.dirs.iter().map(is_offline).collect();
        let mut has_changed = false;
        for row in self.rows_mut().filter(|row| row.startup.is_some()) {
            let state = (offline.get(row.dir) != Some(&true)).then_some(LogState::Done);
            has_changed |= std::mem::replace(&mut row.state, state) != state;
        }
        has_changed
    }

    /// Forgets the progress of a startup that failed, and keeps its losses.
    pub(crate) fn on_startup_aborted(&mut self) {
        for row in self.rows_mut() {
            row.state = None;
            (row.segments_read, row.bytes_read) = (0, 0);
            row.startup.take_if(|startup| startup.worst.is_none());
        }
    }
}

/// Checks whether `path`, as the broker sees it, is this log dir. A container's log dir appears under `/proc`.
pub(crate) fn is_same(row: &DirRow, path: &str) -> bool {
    row.path.as_os_str() == path || (row.path.starts_with("/proc") && row.path.ends_with(path.trim_start_matches('/')))
}
