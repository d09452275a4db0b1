//! Holds the progress of a Kafka startup that the dashboard watches.

use super::logs::row::{DirRow, LogId};
use crate::check::crash_loop::{self, StartupForecast};
use crate::check::health::startup::count_losses;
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
        self.report.dirs.iter().find(|dir| row.is_reported_as(&dir.path))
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
