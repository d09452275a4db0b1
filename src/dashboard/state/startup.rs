//! Holds the progress of a Kafka startup that the dashboard watches. A thread sends a `StartupReport` at intervals.
//! Each loaded partition and each logged problem is in only one report, so they are collected here.

use super::logs::row::{DirRow, LogId};
use crate::check::crash_loop::{self, StartupForecast};
use crate::check::health::startup::count_losses;
use crate::log::Severity;
use crate::observe::server_log::{LoggedProblem, StartupEnd, StartupPhase};
use crate::observe::{DirReport, RecoveryThreadReport, StartupHistory, StartupReport};
use crate::present::startup::progress::TroubleText;
use crate::terms::Timestamp;

/// A startup: its newest report, and the events that were reported so far.
#[derive(Debug, Clone, PartialEq)]
pub struct WatchedStartup {
    /// The newest report, without the events that are reported only once.
    pub report: StartupReport,
    pub first_seen_at: Timestamp,
    /// What went wrong, in order, as the screen shows it.
    pub problems: Vec<StartupProblem>,
    /// The earlier startups, and what could kill this one.
    pub history: StartupHistory,
    pub events: OneTimeEvents,
}

/// The events that only one report contains.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct OneTimeEvents {
    /// The partitions that are loaded, each with the index of its log dir in the report.
    pub loaded_partitions: Vec<(usize, String)>,
    pub logged_problems: Vec<LoggedProblem>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StartupProblem {
    pub row_id: Option<LogId>,
    pub severity: Severity,
    pub description: TroubleText,
}

impl WatchedStartup {
    pub(crate) fn is_in_progress(&self) -> bool {
        self.report.end.is_none()
    }

    pub(crate) fn has_logs_to_load(&self) -> bool {
        self.is_in_progress() && self.report.phase <= StartupPhase::Loading
    }

    pub(crate) fn is_up(&self) -> bool {
        self.report.end == Some(StartupEnd::Up)
    }

    /// Returns the newest report with the history and all earlier events, as the first fact of a new recording.
    pub fn report_with_all_events(&self) -> StartupReport {
        StartupReport {
            finished: self.events.loaded_partitions.clone(),
            troubles: self.events.logged_problems.clone(),
            history: Some(self.history.clone()),
            ..self.report.clone()
        }
    }

    /// Returns the kill risk, the crash loop and the advice.
    pub(crate) fn forecast(&self, reads: crash_loop::OfflineReads) -> StartupForecast {
        crash_loop::forecast_startup(&self.report, &self.history, reads)
    }

    pub fn dir_report(&self, row: &DirRow) -> Option<&DirReport> {
        self.report.dirs.iter().find(|dir| row.is_reported_as(&dir.path))
    }

    /// Returns the partitions that Kafka's recovery threads are working on, with their log dirs.
    pub(crate) fn recovering_partitions(&self) -> impl Iterator<Item = (&DirReport, &RecoveryThreadReport)> {
        let works = self.report.works.iter();
        works.filter_map(|work| Some((self.report.dirs.get(work.dir)?, work)))
    }

    /// Returns how many of the logged problems mean that records were lost.
    pub fn loss_count(&self) -> u64 {
        count_losses(&self.events.logged_problems)
    }
}
