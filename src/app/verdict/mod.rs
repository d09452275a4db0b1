//! The verdict on the whole host, and the next step. Every screen shows both.
//!
//! It is computed in every frame, so it reads only sums that are kept when the facts change.

mod jobs;
mod lifecycle;
mod next;
mod running;
mod starting;
mod stopped;
mod wording;

use self::next::{Next, press};
pub(crate) use self::running::ClusterHealth;
pub(crate) use self::stopped::start_reason;
pub(crate) use self::wording::{gist, place, sentence};
use super::state::{State, Subject};
use crate::plan::StopState;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::present::facts::Presence;
use crate::present::start_verdict::StartVerdict;
use crate::present::startup::last_stop::LastStop;
use crate::present::text::{age, plural};
use crate::present::urgency::Urgency;

/// The age in ms from which the verdict gives the age of the scan, and of the cluster's answer.
const OLD_SCAN_MS: i64 = 600_000;
const OLD_SAMPLE_MS: i64 = 60_000;

/// The verdicts that the dashboard gives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Label {
    Checking,
    /// The verdict of `preflight` on a stopped broker.
    Start(StartVerdict),
    Starting,
    /// A recorded startup has succeeded, and the recording says nothing about the replicas.
    Started,
    Stopping,
    CrashLoop,
    StartupFailed,
    CatchingUp,
    DiskFilling,
    DiskFull,
    Degraded,
    Healthy,
    /// The facts that any other verdict needs are not available.
    Unknown,
    /// The host has no broker, and only MirrorMaker 2 is shown.
    NoBroker,
}

impl Label {
    const DO_NOT_START: Self = Self::Start(StartVerdict::DoNotStart);
    const START_WITH_CARE: Self = Self::Start(StartVerdict::StartWithCare);

    pub(crate) fn text(self) -> &'static str {
        match self {
            Self::Checking => "CHECKING",
            Self::Start(verdict) => verdict.label(),
            Self::Starting => "STARTING",
            Self::Started => "STARTED",
            Self::Stopping => "STOPPING",
            Self::CrashLoop => "CRASH LOOP",
            Self::StartupFailed => "STARTUP FAILED",
            Self::CatchingUp => "CATCHING UP",
            Self::DiskFilling => "DISK FILLING",
            Self::DiskFull => "DISK FULL",
            Self::Degraded => "DEGRADED",
            Self::Healthy => "HEALTHY",
            Self::Unknown => "UNKNOWN",
            Self::NoBroker => "NO BROKER",
        }
    }

    fn urgency(self) -> Urgency {
        match self {
            Self::Healthy
            | Self::Started
            | Self::NoBroker
            | Self::Start(StartVerdict::SafeToStart) => Urgency::Fine,
            Self::Checking | Self::Starting | Self::Stopping => Urgency::Busy,
            Self::Start(StartVerdict::StartWithCare)
            | Self::CatchingUp
            | Self::DiskFilling
            | Self::Degraded
            | Self::Unknown => Urgency::Work,
            Self::Start(StartVerdict::DoNotStart)
            | Self::CrashLoop
            | Self::StartupFailed
            | Self::DiskFull => Urgency::Danger,
        }
    }
}

/// How far the automatic check of a stopped broker is.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum CheckStage {
    /// The log dirs are being listed, or the preflight rules are running.
    #[default]
    Preparing,
    Scanning,
    Done,
    /// The scan was stopped before its end.
    Stopped,
    /// The scan failed for this reason.
    Failed(String),
}

/// The verdict on the whole host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HostVerdict {
    /// One of a fixed set of labels, such as `DO NOT START`.
    pub(crate) label: &'static str,
    kind: Label,
    pub(crate) urgency: Urgency,
    /// Why, in full sentences.
    pub(crate) reason: String,
    pub(crate) next: Next,
}

impl HostVerdict {
    pub(crate) fn of(state: &State) -> Self {
        let mut verdict = Self::of_facts(state);
        verdict.next.adapt_to(state.view.pane);
        match old_facts(state) {
            Some(age) => verdict.before(&age),
            None => verdict,
        }
    }

    fn of_facts(state: &State) -> Self {
        let world = state.shown();
        let in_progress = jobs::in_progress(world).or_else(|| lifecycle::verdict(state));
        if let Some(verdict) = in_progress.or_else(|| starting::in_progress(state)) {
            return verdict;
        }
        if let Some(cause) = &world.list_error {
            return unlisted(state, cause);
        }
        match world.presence() {
            None => without_broker(state),
            Some(Presence::Down) => stopped::verdict(state),
            Some(Presence::Running { .. }) => running::verdict(state),
            Some(Presence::Unknown { why }) => stopped::maybe_running(state, why),
        }
    }

    fn new(label: Label, reason: impl Into<String>, next: impl Into<Next>) -> Self {
        Self {
            label: label.text(),
            kind: label,
            urgency: label.urgency(),
            reason: reason.into(),
            next: next.into(),
        }
    }

    pub(crate) fn is(&self, label: Label) -> bool {
        self.kind == label
    }

    fn with_urgency(self, urgency: Urgency) -> Self {
        Self { urgency, ..self }
    }

    /// Puts `sentence` before the reason.
    fn after(self, sentence: &str) -> Self {
        let reason = format!("{sentence} {}", self.reason);
        Self { reason, ..self }
    }

    /// Puts `sentence` after the reason.
    fn before(self, sentence: &str) -> Self {
        let reason = format!("{} {sentence}", self.reason);
        Self { reason, ..self }
    }
}

/// Gives the age of the facts that the verdict rests on, if they are old.
fn old_facts(state: &State) -> Option<String> {
    let world = state.shown();
    if state.setup.subject == Subject::Recording || world.running().is_some() {
        return None;
    }
    let (what, at, limit) = match world.presence()? {
        Presence::Down => (
            "The partitions were read",
            world.logs.checked_at()?,
            OLD_SCAN_MS,
        ),
        _ if world.cluster.lost.is_some() => return None,
        _ => (
            "The cluster last answered",
            world.cluster.facts.as_ref()?.at,
            OLD_SAMPLE_MS,
        ),
    };
    (state.now.0 - at.0 >= limit).then(|| format!("{what} {}.", age(at, state.now)))
}

/// Returns the verdict on a host whose log dirs could not be listed.
fn unlisted(state: &State, cause: &str) -> HostVerdict {
    let label = match state.shown().logs.assessment().verdict {
        StartVerdict::DoNotStart => Label::DO_NOT_START,
        _ => Label::Unknown,
    };
    let reason = format!("krescue cannot list the log dirs. {}", sentence(cause));
    HostVerdict::new(
        label,
        reason,
        next::advised(state)
            .unwrap_or_else(|| press('r', "to check again.").after("fix the cause, then")),
    )
}

fn without_broker(state: &State) -> HostVerdict {
    let world = state.shown();
    let has_cluster = world.cluster.facts.is_some() || world.cluster.lost.is_some();
    match world.choices.len() as u64 {
        0 if world.mirror.is_some() => HostVerdict::new(
            Label::NoBroker,
            "This host has no Kafka broker, so only MirrorMaker 2 is shown.",
            "",
        ),
        0 if has_cluster => running::verdict(state),
        0 | 1 => HostVerdict::new(Label::Checking, "Inspecting the broker on this host.", ""),
        found => HostVerdict::new(
            Label::Checking,
            format!("Found {} on this host.", plural(found, "broker", "brokers")),
            "choose one, then press Enter to open it.",
        ),
    }
}

/// Returns the broker's state for the header, such as `STOPPED (crashed)`.
pub(crate) fn broker_state(state: &State) -> Option<(String, Urgency)> {
    let world = state.shown();
    let (text, urgency) = match world.presence()? {
        Presence::Down => {
            let stops = || world.logs.dirs.iter().map(|dir| dir.stop);
            let is_unclean = stops().any(|stop| stop == Some(StopState::Unclean));
            // Log dirs that were only formatted look like those of a crash.
            if is_unclean
                && world
                    .logs
                    .rows()
                    .all(|row| row.dir_name == METADATA_LOG_DIR)
            {
                ("STOPPED", Urgency::Work)
            } else if is_unclean && world.logs.last_stop().is_some_and(LastStop::was_asked_for) {
                ("STOPPED (unclean)", Urgency::Danger)
            } else if is_unclean {
                ("STOPPED (crashed)", Urgency::Danger)
            } else if stops().next().is_some() && stops().all(|stop| stop.is_some()) {
                ("STOPPED (clean)", Urgency::Work)
            } else {
                ("STOPPED", Urgency::Work)
            }
        }
        _ if let Some(state) = lifecycle::broker_state(state) => state,
        _ if world.booting().is_some() => ("STARTING", Urgency::Busy),
        Presence::Unknown { .. } => ("STATE UNKNOWN", Urgency::Work),
        Presence::Running { .. } => running::broker_state(world),
    };
    Some((text.to_owned(), urgency))
}
