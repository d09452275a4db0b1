//! Reads what systemd itself has logged about a unit.

use crate::observe::server_log::journal::{self, STARTED_ID, STARTING_ID, field, time};
use crate::terms::Timestamp;

const STOPPING_ID: &str = "de5b426a63be47a7b6ac3eaac82e2f6f";
const START_FAILED_ID: &str = "be02cf6855d2428ba40df7e9d022f03d";
const UNIT_FAILED_ID: &str = "d9b373ed55a64feb8242e02dbe79a49c";

/// The work that a timeout ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimedPhase {
    StartPre,
    Stop,
}

/// A timeout after which systemd ended a unit's processes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct UnitTimeout {
    pub(crate) phase: TimedPhase,
    pub(crate) began: Timestamp,
    pub(crate) at: Timestamp,
}

impl UnitTimeout {
    /// Returns how long systemd waited.
    pub(crate) fn waited_ms(self) -> u64 {
        self.at.0.abs_diff(self.began.0)
    }
}

/// The recent failures of a unit.
#[derive(Debug, Default)]
pub(crate) struct UnitHistory {
    /// The timeout that ended the last run.
    pub(crate) timeout: Option<UnitTimeout>,
    /// When the start limit refused a start, if none has begun since.
    pub(crate) refused_at: Option<Timestamp>,
    /// Whether the last start failed for another reason than a dependency.
    pub(super) has_start_failed: bool,
    pub(super) failures: Vec<Timestamp>,
}

impl UnitHistory {
    /// Returns `None` if the journal has nothing about `unit`, or is hidden from this user.
    pub(super) fn of(unit: &str) -> Option<Self> {
        // No process of the unit can forge `_PID`.
        let entries = journal::entries(&["_PID=1", &format!("UNIT={unit}")]);
        let mut history = Self::default();
        let mut current = None;
        for entry in &entries {
            let at = time(entry)?;
            let message = field(entry, "MESSAGE");
            match field(entry, "MESSAGE_ID") {
                STARTING_ID => {
                    current = Some((TimedPhase::StartPre, at));
                    history.refused_at = None;
                }
                STARTED_ID => {
                    current = None;
                    history = Self { failures: history.failures, ..Self::default() };
                }
                STOPPING_ID => current = Some((TimedPhase::Stop, at)),
                START_FAILED_ID => {
                    history.has_start_failed = field(entry, "JOB_RESULT") != "dependency";
                }
                UNIT_FAILED_ID => {
                    history.failures.push(at);
                    // A later start has failed in another way.
                    if current.take().is_some() {
                        history.timeout = None;
                    }
                }
                // The remaining messages have no id.
                _ if message.contains("request repeated too quickly") => {
                    history.refused_at = Some(at);
                }
                // After `ExecStop=`, the timeout begins again.
                _ if message.contains("Stopping timed out") => {
                    current = Some((TimedPhase::Stop, at));
                }
                _ => {
                    let ended = current.take_if(|(phase, _)| match phase {
                        TimedPhase::StartPre => message.contains("-pre operation timed out"),
                        TimedPhase::Stop => message.contains("timed out. Killing"),
                    });
                    if let Some((phase, began)) = ended {
                        history.timeout = Some(UnitTimeout { phase, began, at });
                    }
                }
            }
        }
        (!entries.is_empty()).then_some(history)
    }
}
