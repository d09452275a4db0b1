//! Earlier failed startups, read from the broker's log.

use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::observe::server_log::{Boot, BootEnd, Boots, LineTime, LogSource};
use crate::observe::supervisor::{Supervision, supervision_by};
use crate::observe::{find_units, open_under};
use crate::terms::{CommandLine, shell};

/// An earlier startup that has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The start time, in the log's time zone.
    pub began: Option<LineTime>,
    /// The duration in ms.
    pub lasted_ms: Option<i64>,
    /// The number of partitions loaded, and the total.
    pub logs: (u64, u64),
    pub end: BootEnd,
    /// Whether it had a log dir to recover.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_recovery: bool,
}

/// The earlier failed startups, and the limits that could kill the current one.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct History {
    /// The failed startups since the broker was last up, oldest first.
    pub failed: Vec<Attempt>,
    /// The unit and cgroup limits of the process.
    pub supervision: Supervision,
}

/// Returns the startups that failed before `present` since the broker was last up, oldest first.
pub(super) fn failed_before(boots: &Boots, present: &Boot) -> Vec<Attempt> {
    let before = boots.all().iter().take_while(|boot| !std::ptr::eq(*boot, present));
    failed_of(before)
}

impl History {
    /// Adds the limits of a stopped broker's `unit` to its failed startups.
    pub(crate) fn of_stopped(failed: Vec<Attempt>, unit: Option<&str>) -> Self {
        let supervision = supervision_by(Path::new("/"), unit);
        Self { failed, supervision }
    }

    /// Reads the history of a `unit` whose broker is down. `root` is `/`, except in tests.
    pub(crate) fn of_unit(root: &Path, unit: &str) -> Self {
        let mut supervision = supervision_by(root, Some(unit));
        let boots = boots_of_unit(root, unit).unwrap_or_else(|| {
            supervision.unseen.push(format!(
                "the broker's log (journalctl -u {unit} | {})",
                CommandLine::watch().log("-"),
                unit = shell::quote_display(&unit)
            ));
            Boots::default()
        });
        Self { failed: failed_of(boots.all().iter()), supervision }
    }
}

fn boots_of_unit(root: &Path, unit: &str) -> Option<Boots> {
    let unit = find_units(root).into_iter().find(|of| of.name == unit)?;
    let mut log = LogSource::file(&open_under(root, &unit.server_log?)).ok()?;
    let mut boots = Boots::default();
    log.take(&mut boots, Duration::ZERO).ok()?;
    log.finish(&mut boots);
    Some(boots)
}

/// Returns the failures since the last successful startup. All of `over` have ended, so a startup that logged neither
/// an end nor a final error was killed.
fn failed_of<'a>(over: impl Iterator<Item = &'a Boot>) -> Vec<Attempt> {
    let mut failed: Vec<Attempt> = Vec::new();
    for boot in over {
        match boot.end_if_gone() {
            // A successful startup ends the series of failures.
            BootEnd::Up => failed.clear(),
            end => failed.push(Attempt {
                began: boot.began,
                lasted_ms: boot
                    .began
                    .zip(boot.signal().map(|(at, _)| at).or(boot.last))
                    .map(|(began, last)| last.0 - began.0),
                logs: boot.logs_at_signal.unwrap_or_else(|| boot.logs()),
                end,
                was_recovery: boot.dirs.iter().any(|dir| dir.unclean == Some(true)),
            }),
        }
    }
    failed.retain(|attempt| attempt.began.is_some() || attempt.logs.1 > 0);
    failed
}

impl Attempt {
    /// Returns the failed startups at the end of a stopped broker's log, oldest first.
    pub(crate) fn last_of(boots: &Boots) -> Vec<Self> {
        failed_of(boots.all().iter())
    }

    /// Returns whether a signal or a kill ended the startup.
    pub(crate) fn was_killed(&self) -> bool {
        matches!(self.end, BootEnd::Killed | BootEnd::Stopped { .. })
    }

    /// Returns the percentage of partitions loaded, or `None` if the total is unknown.
    pub fn share(&self) -> Option<u64> {
        let (done, all) = self.logs;
        (all > 0).then(|| done * 100 / all)
    }
}
