//! The last stop of a broker, and the startups that have failed since.

use serde::Serialize;

use crate::observe::Attempt;
use crate::observe::container_engine::PendingStart;
use crate::plan::preflight::Problem;
use crate::terms::Timestamp;

/// The last stop or failed startup of a broker. The field names are a contract of the JSON output.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(Default))]
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
pub(crate) struct LastStop {
    /// The time in RFC 3339.
    pub(crate) at: Option<String>,
    pub(crate) outcome: &'static str,
    /// The file or the journal that was read.
    pub(crate) source: Option<String>,
    /// What happened and when, and what krescue sees of the cause now, in full sentences.
    pub(crate) text: String,
    /// What to do before the next start.
    pub(crate) next: Option<String>,
    /// The finding that reports this, unless it is only information.
    #[serde(skip)]
    pub(crate) problem: Option<Problem>,
    /// The same in a form for the dashboard's banner.
    #[serde(skip)]
    pub(crate) brief: Option<String>,
    /// Only the innermost Java exception of an error, for a banner that has no room for `brief`.
    #[serde(skip)]
    pub(crate) exception: Option<String>,
    #[serde(skip)]
    pub(crate) is_cause_gone: bool,
    /// Whether Kafka logged a fatal error.
    #[serde(skip)]
    pub(crate) is_error: bool,
    /// A time at which the broker was still up, unless its last run failed. A log that names no log dir gives none,
    /// because brokers that share an installation also share that file.
    #[serde(skip)]
    pub(crate) served_until: Option<Timestamp>,
    #[serde(skip)]
    pub(crate) series: FailureSeries,
}

/// The startups that have failed in a row.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct FailureSeries {
    pub(crate) failed: Vec<Attempt>,
    /// When their log was last written.
    pub(crate) written_at: Option<Timestamp>,
    /// Whether a supervisor is about to start the broker again.
    pub(crate) is_restarting: bool,
    /// How far that start is, if Docker or Podman makes it.
    pub(crate) pending: Option<PendingStart>,
    /// Whether a limit keeps ending the log recovery.
    pub(crate) is_recovery_killed: bool,
    /// Whether the run before them has logged its own end on a full volume. The host outlived it, and lost no write.
    pub(crate) follows_full_volume: bool,
}

impl LastStop {
    /// Checks whether a signal asked the broker to stop.
    pub(crate) fn was_asked_for(&self) -> bool {
        matches!(self.outcome, "stopped" | "startup_stopped")
    }

    /// Returns the text, unless a finding shows it.
    pub(crate) fn note(&self) -> Option<&str> {
        self.problem.is_none().then_some(&self.text)
    }
}
