//! Asks systemd what is in the way of a unit's start. What systemd has loaded counts, not what the unit files say.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::systemd::ask;
use super::unit_history::{TimedPhase, UnitHistory};
use crate::observe::time_span::span_ms;
use crate::observe::unit::{Service, assignments, is_missing};
use crate::terms::Timestamp;

const PROPERTIES: &str = "Id,LoadState,ActiveState,Result,ExecMainStatus,EnvironmentFiles,ExecStartPre,Requires,Requisite,\
    BindsTo,Wants,After,TimeoutStartUSec,TimeoutStopUSec,NRestarts,StartLimitBurst,StartLimitIntervalUSec";

/// The mark of an environment file that must exist.
const REQUIRED: &str = " (ignore_errors=no)";

/// What is wrong with a unit that another one requires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DependencyFault {
    /// It has no valid unit file.
    NotLoaded,
    Masked,
    /// It is a `Requisite=`, which systemd does not start.
    NotStarted,
    /// Its last start failed, and it is still in that state.
    Failed,
    /// Only the journal or only its state shows a failure.
    MayFail,
}

/// The properties of a unit, as `systemctl show` prints them.
#[derive(Debug)]
pub(crate) struct UnitState(String);

impl UnitState {
    /// Returns `None` if systemd does not answer, or has not loaded `unit`.
    pub(crate) fn of(unit: &str) -> Option<Self> {
        let state = Self(ask(PROPERTIES, &[unit.to_owned()])?);
        match state.value("LoadState") {
            "loaded" => Some(state),
            "masked" => Some(state.unmasked()),
            _ => None,
        }
    }

    /// Adds the settings of the unit files. A repair masks the unit, and systemd loads them again only for the start.
    fn unmasked(&self) -> Self {
        let root = Path::new("/");
        let all = assignments(root, self.name());
        let service = Service::read(root, self.name());
        let last = |keys: &[&str]| all.iter().rfind(|assignment| keys.contains(&assignment.key.as_str()));
        let mut lines = Vec::new();
        for key in ["Requires", "Requisite", "BindsTo", "Wants", "After"] {
            let names = all
                .iter()
                .filter(|assignment| assignment.key == key)
                .flat_map(|assignment| assignment.value.split_whitespace());
            let names: Vec<_> = names.filter(|name| !name.contains('%')).collect();
            lines.push(format!("{key}={}", names.join(" ")));
        }
        for (property, found) in [
            ("ExecStartPre", last(&["ExecStartPre"])),
            ("TimeoutStartUSec", last(&["TimeoutStartSec", "TimeoutSec"])),
            ("TimeoutStopUSec", last(&["TimeoutStopSec", "TimeoutSec"])),
        ] {
            lines.extend(found.map(|assignment| format!("{property}={}", assignment.value)));
        }
        let files = service.missing.iter();
        lines.extend(files.map(|file| format!("EnvironmentFiles={}{REQUIRED}", file.display())));
        // The first value of a property counts.
        lines.push(self.0.clone());
        Self(lines.join("\n"))
    }

    fn values(&self, key: &'static str) -> impl Iterator<Item = &str> {
        self.0.lines().filter_map(move |line| line.strip_prefix(key)?.strip_prefix('='))
    }

    fn value(&self, key: &'static str) -> &str {
        self.values(key).next().unwrap_or_default()
    }

    /// Returns the units of a dependency. A name with a backslash is printed in quotes.
    fn units(&self, key: &'static str) -> impl Iterator<Item = String> {
        self.value(key).split_whitespace().map(|name| name.trim_matches('"').replace(r"\\", r"\"))
    }

    fn lists(&self, key: &'static str, other: &Self) -> bool {
        self.units(key).any(|name| name == other.name())
    }

    /// Returns the units of these dependencies that are not active.
    fn inactive(&self, keys: &[&'static str]) -> Vec<Self> {
        let names: Vec<String> = keys.iter().flat_map(|key| self.units(key)).collect();
        let Some(text) = names.first().and_then(|_| ask(PROPERTIES, &names)) else {
            return Vec::new();
        };
        let states = text.split("\n\n").map(|block| Self(block.to_owned()));
        states.filter(|state| !matches!(state.value("ActiveState"), "active" | "reloading")).collect()
    }

    pub(crate) fn name(&self) -> &str {
        self.value("Id")
    }

    pub(crate) fn history(&self) -> Option<UnitHistory> {
        UnitHistory::of(self.name())
    }

    fn is_failed(&self) -> bool {
        self.value("ActiveState") == "failed"
    }

    pub(crate) fn has_timed_out(&self) -> bool {
        self.value("Result") == "timeout"
    }

    /// Returns the time that `phase` may take now. Returns `None` if it has no limit, or no command.
    pub(crate) fn timeout_ms(&self, phase: TimedPhase) -> Option<u64> {
        match phase {
            TimedPhase::StartPre if self.value("ExecStartPre").is_empty() => None,
            TimedPhase::StartPre => span_ms(self.value("TimeoutStartUSec")),
            TimedPhase::Stop => span_ms(self.value("TimeoutStopUSec")),
        }
    }

    /// Returns each `EnvironmentFile=` that is required and does not exist.
    pub(crate) fn missing_files(&self) -> BTreeSet<PathBuf> {
        let required = self.values("EnvironmentFiles").filter_map(|line| line.strip_suffix(REQUIRED));
        required.map(PathBuf::from).filter(|file| is_missing(Path::new("/"), file)).collect()
    }

    /// Returns a unit that systemd starts first and that may provide a missing file, unless the last start lacked one.
    pub(crate) fn possible_provider(&self) -> Option<String> {
        if self.value("Result") == "resources" {
            return None;
        }
        let first = self.inactive(&["Requires", "BindsTo", "Wants"]).into_iter().find(|other| {
            let can_write = matches!(other.name().rsplit('.').next(), Some("service" | "mount"));
            can_write && other.value("LoadState") == "loaded" && self.lists("After", other)
        });
        Some(first?.name().to_owned())
    }

    /// Returns the units that fail a start of this one, directly or through others.
    pub(crate) fn broken_dependencies(&self) -> Vec<(String, DependencyFault)> {
        self.broken_except(&mut BTreeSet::from([self.name().to_owned()]))
    }

    fn broken_except(&self, seen: &mut BTreeSet<String>) -> Vec<(String, DependencyFault)> {
        let mut broken = Vec::new();
        for other in self.inactive(&["Requires", "BindsTo", "Requisite"]) {
            let load_state = other.value("LoadState");
            // Without `After=`, a start does not wait for the other unit's result.
            let matters = load_state != "loaded" || self.lists("After", &other);
            if !matters || !seen.insert(other.name().to_owned()) {
                continue;
            }
            let fault = match load_state {
                "masked" => Some(DependencyFault::Masked),
                "loaded" if self.lists("Requisite", &other) => Some(DependencyFault::NotStarted),
                "loaded" => {
                    broken.extend(other.broken_except(seen));
                    other.start_fault()
                }
                _ => Some(DependencyFault::NotLoaded),
            };
            broken.extend(fault.map(|fault| (other.name().to_owned(), fault)));
        }
        broken
    }

    /// The failed state alone proves little: a JVM exits with 143 at each regular stop, and starts again.
    fn start_fault(&self) -> Option<DependencyFault> {
        match (self.history().map(|history| history.has_start_failed), self.is_failed()) {
            (Some(true), true) => Some(DependencyFault::Failed),
            (Some(true), false) => Some(DependencyFault::MayFail),
            (None, true) if self.value("ExecMainStatus") != "143" => Some(DependencyFault::MayFail),
            _ => None,
        }
    }

    fn fills_start_limit(&self, starts: usize) -> bool {
        self.value("StartLimitBurst").parse().is_ok_and(|burst: usize| (1..=starts).contains(&burst))
    }

    /// Checks whether a start at this time still counts for the start limit.
    pub(crate) fn is_in_limit_interval(&self, at: Timestamp) -> bool {
        let interval = self.value("StartLimitIntervalUSec");
        let age_ms = jiff::Timestamp::now().as_millisecond().abs_diff(at.0);
        interval == "infinity" || span_ms(interval).is_some_and(|ms| age_ms <= ms)
    }

    /// Checks whether the start limit has refused the last start. After a crash loop, `Result=` names only the crash.
    pub(crate) fn was_refused(&self, history: Option<&UnitHistory>) -> bool {
        let is_shown = match history {
            Some(history) => history.refused_at.is_some(),
            None => self.fills_start_limit(self.value("NRestarts").parse().unwrap_or(0)),
        };
        self.is_failed() && (is_shown || self.value("Result").starts_with("start-limit"))
    }
}

/// Checks whether a start of `unit` may need `systemctl reset-failed`: the limit has refused one, or is used up.
pub(crate) fn is_start_limit_hit(unit: &str) -> bool {
    UnitState::of(unit).filter(UnitState::is_failed).is_some_and(|state| {
        let history = state.history();
        let failures = history.iter().flat_map(|history| &history.failures);
        let recent = failures.filter(|at| state.is_in_limit_interval(**at)).count();
        state.was_refused(history.as_ref()) || state.fills_start_limit(recent)
    })
}
