//! Reads the broker's earlier failed startups from its log, to show a restart loop and how far each attempt got.
//!
//! They come with the *supervision*: the systemd timeouts and memory limits that could kill a slow startup.

use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::observe::server_log::{LineTime, LogSource, LoggedStartup, LoggedStartups, StartupEnd};
use crate::observe::supervisor::{Supervision, supervision_of_unit};
use crate::observe::{find_broker_units, path_under_root};
use crate::terms::{CommandLine, shell};

/// An earlier startup that has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartupAttempt {
    /// The start time, in the log's time zone.
    pub began: Option<LineTime>,
    pub lasted_ms: Option<i64>,
    /// The number of partitions loaded, and the total.
    pub logs: (u64, u64),
    pub end: StartupEnd,
    /// Whether it had a log dir to recover.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_recovery: bool,
}

/// The earlier failed startups, and the limits that could kill the current one.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct StartupHistory {
    /// The failed startups since the broker was last up, oldest first.
    pub failed: Vec<StartupAttempt>,
    /// The unit and cgroup limits of the process.
    pub supervision: Supervision,
}

impl StartupHistory {
    /// Adds the limits of a stopped broker's `unit` to its failed startups.
    pub(crate) fn of_stopped(failed: Vec<StartupAttempt>, unit: Option<&str>) -> Self {
        Self { failed, supervision: supervision_of_unit(Path::new("/"), unit) }
    }

    /// Reads the history of a `unit` whose broker is down. `root` is `/`, except in tests.
    pub(crate) fn of_unit(root: &Path, unit: &str) -> Self {
        let mut supervision = supervision_of_unit(root, Some(unit));
        let startups = startups_of_unit(root, unit).unwrap_or_else(|| {
            supervision.unseen.push(format!(
                "the broker's log (journalctl -u {unit} | {})",
                CommandLine::watch().log("-"),
                unit = shell::quote_display(&unit)
            ));
            LoggedStartups::default()
        });
        Self { failed: failed_attempts_in(startups.all()), supervision }
    }
}

fn startups_of_unit(root: &Path, unit: &str) -> Option<LoggedStartups> {
    let start = find_broker_units(root).into_iter().find(|start| start.name == unit)?;
    let server_log = start.commands.first()?.server_log.as_ref()?;
    let mut log = LogSource::open_file(&path_under_root(root, server_log)).ok()?;
    let mut startups = LoggedStartups::default();
    log.read_events(&mut startups, Duration::ZERO).ok()?;
    log.finish(&mut startups);
    Some(startups)
}

/// Returns the failures since the last successful startup. A startup that logged neither an end nor a final error
/// counts as killed.
pub(in crate::observe) fn failed_attempts_in(ended_startups: &[LoggedStartup]) -> Vec<StartupAttempt> {
    let mut failed: Vec<StartupAttempt> = Vec::new();
    for startup in ended_startups {
        let ended = startup.signal.as_ref().map(|(at, _)| *at).or(startup.last_event_at);
        match startup.end_if_gone() {
            // A successful startup ends the series of failures.
            StartupEnd::Up => failed.clear(),
            end => failed.push(StartupAttempt {
                began: startup.began,
                lasted_ms: startup.began.zip(ended).map(|(began, ended)| ended.0 - began.0),
                logs: startup.progress_at_signal.unwrap_or_else(|| startup.partitions_done_and_total()),
                end,
                was_recovery: startup.dirs.iter().any(|dir| dir.unclean == Some(true)),
            }),
        }
    }
    // Lines with neither a process start nor a partition count may be those of a running broker.
    failed.retain(|attempt| attempt.began.is_some() || attempt.logs.1 > 0);
    failed
}

impl StartupAttempt {
    pub(crate) fn was_killed(&self) -> bool {
        matches!(self.end, StartupEnd::Killed | StartupEnd::Stopped { .. })
    }

    /// Returns the percentage of partitions loaded, or `None` if the total is unknown.
    pub fn percent_loaded(&self) -> Option<u64> {
        let (done, all) = self.logs;
        (all > 0).then(|| done * 100 / all)
    }
}
