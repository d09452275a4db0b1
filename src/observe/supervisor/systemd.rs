//! Asks systemd about a unit: its limits, what is in the way of its start, and what systemd has logged about it.
//!
//! The limits come from `systemctl show`, or else from the unit files. For a start, what systemd has loaded counts, not
//! what the unit files say.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::observe::protected::quiet_command;
use crate::observe::server_log::journal::{self, STARTED_ID, STARTING_ID, entry_field, entry_time};
use crate::observe::unit::syntax::span_ms;
use crate::observe::unit::{UnitService, is_certainly_missing, unit_assignments};
use crate::terms::Timestamp;

/// The properties that `systemctl show` is asked for, for [`UnitLimits`].
const LIMIT_PROPERTIES: &str =
    "Type,TimeoutStartUSec,TimeoutStopUSec,RuntimeMaxUSec,NRestarts,StartLimitBurst,StartLimitIntervalUSec";

const STATE_PROPERTIES: &str = "Id,LoadState,ActiveState,Result,ExecMainStatus,EnvironmentFiles,ExecStartPre,Requires,Requisite,\
    BindsTo,Wants,After,TimeoutStartUSec,TimeoutStopUSec,NRestarts,StartLimitBurst,StartLimitIntervalUSec";

/// The mark of an environment file that must exist.
const REQUIRED_MARK: &str = " (ignore_errors=no)";

/// The `MESSAGE_ID`s of systemd's entries in the journal.
const STOPPING_ID: &str = "de5b426a63be47a7b6ac3eaac82e2f6f";
const START_FAILED_ID: &str = "be02cf6855d2428ba40df7e9d022f03d";
const UNIT_FAILED_ID: &str = "d9b373ed55a64feb8242e02dbe79a49c";

/// The time and restart limits of a unit.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct UnitLimits {
    pub name: String,
    /// The service type (`simple`, `notify`, `forking` …); `None` if it is unknown.
    pub kind: Option<String>,
    /// The start timeout in ms; `None` if it is unlimited or unknown. It matters only for types such as `notify` and
    /// `forking`.
    pub start_ms: Option<u64>,
    /// The stop timeout in ms, after which systemd kills the process.
    pub stop_ms: Option<u64>,
    /// The maximum run time in ms (`RuntimeMaxSec`).
    pub life_ms: Option<u64>,
    /// The number of automatic restarts so far.
    pub restarts: Option<u64>,
    /// The number of starts allowed within [`UnitLimits::burst_ms`].
    pub burst: Option<u64>,
    /// The interval of the start limit, in ms.
    pub burst_ms: Option<u64>,
}

impl UnitLimits {
    /// Returns the time in ms after which systemd kills a startup, and the setting responsible.
    pub(crate) fn startup_deadline(&self) -> Option<(u64, &'static str)> {
        // A `simple` unit counts as started at once, whatever its process does.
        let waits_for_startup = matches!(self.kind.as_deref(), Some("notify" | "notify-reload" | "forking" | "dbus"));
        let start = if waits_for_startup { self.start_ms.map(|ms| (ms, "TimeoutStartSec")) } else { None };
        let life = self.life_ms.map(|ms| (ms, "RuntimeMaxSec"));
        start.into_iter().chain(life).min()
    }

    /// Applies a property of `systemctl show` or a setting of a unit file.
    fn set(&mut self, key: &str, value: &str) {
        let value = value.trim();
        let number = || value.parse().ok();
        match key.trim() {
            "Type" => self.kind = Some(value.to_owned()),
            "TimeoutStartUSec" | "TimeoutStartSec" => self.start_ms = span_ms(value),
            "TimeoutStopUSec" | "TimeoutStopSec" => self.stop_ms = span_ms(value),
            "TimeoutSec" => {
                self.start_ms = span_ms(value);
                self.stop_ms = self.start_ms;
            }
            "RuntimeMaxUSec" | "RuntimeMaxSec" => self.life_ms = span_ms(value),
            "StartLimitIntervalUSec" | "StartLimitIntervalSec" => self.burst_ms = span_ms(value),
            "NRestarts" => self.restarts = number(),
            "StartLimitBurst" => self.burst = number(),
            _ => {}
        }
    }
}

/// Returns the limits of `unit`. `root` is `/`, except in tests, which do not run `systemctl`.
pub(super) fn unit_limits(root: &Path, unit: &str) -> UnitLimits {
    let mut limits = UnitLimits { name: unit.to_owned(), ..UnitLimits::default() };
    let output = if root == Path::new("/") { systemctl_show(LIMIT_PROPERTIES, &[unit.to_owned()]) } else { None };
    let from_systemctl = output.is_some();
    if let Some(text) = output {
        for (key, value) in text.lines().filter_map(|line| line.split_once('=')) {
            limits.set(key, value);
        }
    } else {
        // These are systemd's defaults, which the files override.
        limits.set("Type", "simple");
        limits.set("TimeoutSec", "90");
        for assignment in unit_assignments(root, unit) {
            limits.set(&assignment.key, &assignment.value);
        }
    }
    tracing::debug!(target: "process", from_systemctl, ?limits, "Read the limits of the systemd unit.");
    limits
}

/// Returns these properties of `units`, with an empty line between two units.
fn systemctl_show(properties: &str, units: &[String]) -> Option<String> {
    let mut systemctl = quiet_command("systemctl")?;
    systemctl.args(["show", "--no-pager", "-p", properties, "--"]).args(units).env("LC_ALL", "C");
    let output = systemctl.output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    (output.status.success() && text.contains('=')).then_some(text)
}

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
    pub(crate) fn query(unit: &str) -> Option<Self> {
        let state = Self(systemctl_show(STATE_PROPERTIES, &[unit.to_owned()])?);
        match state.value("LoadState") {
            "loaded" => Some(state),
            "masked" => Some(state.with_unit_file_settings()),
            _ => None,
        }
    }

    /// Returns the state of a masked unit, with the dependencies and timeouts from its unit files, which systemd does
    /// not load while it is masked. A repair masks the unit, and these settings apply again once it is unmasked.
    fn with_unit_file_settings(&self) -> Self {
        let root = Path::new("/");
        let settings = unit_assignments(root, self.name());
        let service = UnitService::read(root, self.name());
        let last_setting = |keys: &[&str]| settings.iter().rfind(|assignment| keys.contains(&assignment.key.as_str()));
        let mut lines = Vec::new();
        for key in ["Requires", "Requisite", "BindsTo", "Wants", "After"] {
            let assigned = settings.iter().filter(|assignment| assignment.key == key);
            let names = assigned.flat_map(|assignment| assignment.value.split_whitespace());
            let names: Vec<_> = names.filter(|name| !name.contains('%')).collect();
            lines.push(format!("{key}={}", names.join(" ")));
        }
        for (property, found) in [
            ("ExecStartPre", last_setting(&["ExecStartPre"])),
            ("TimeoutStartUSec", last_setting(&["TimeoutStartSec", "TimeoutSec"])),
            ("TimeoutStopUSec", last_setting(&["TimeoutStopSec", "TimeoutSec"])),
        ] {
            lines.extend(found.map(|assignment| format!("{property}={}", assignment.value)));
        }
        let files = service.missing_environment_files.iter();
        lines.extend(files.map(|file| format!("EnvironmentFiles={}{REQUIRED_MARK}", file.display())));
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
    fn dependency_names(&self, key: &'static str) -> impl Iterator<Item = String> {
        self.value(key).split_whitespace().map(|name| name.trim_matches('"').replace(r"\\", r"\"))
    }

    fn has_dependency(&self, key: &'static str, other: &Self) -> bool {
        self.dependency_names(key).any(|name| name == other.name())
    }

    /// Returns the units of these dependencies that are not active.
    fn inactive_dependencies(&self, keys: &[&'static str]) -> Vec<Self> {
        let names: Vec<String> = keys.iter().flat_map(|key| self.dependency_names(key)).collect();
        let output = if names.is_empty() { None } else { systemctl_show(STATE_PROPERTIES, &names) };
        let Some(text) = output else { return Vec::new() };
        let states = text.split("\n\n").map(|block| Self(block.to_owned()));
        states.filter(|state| !matches!(state.value("ActiveState"), "active" | "reloading")).collect()
    }

    pub(crate) fn name(&self) -> &str {
        self.value("Id")
    }

    pub(crate) fn read_history(&self) -> Option<UnitHistory> {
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
    pub(crate) fn missing_environment_files(&self) -> BTreeSet<PathBuf> {
        let required = self.values("EnvironmentFiles").filter_map(|line| line.strip_suffix(REQUIRED_MARK));
        required.map(PathBuf::from).filter(|file| is_certainly_missing(Path::new("/"), file)).collect()
    }

    /// Returns an inactive service or mount that systemd starts before this unit, and that may create a missing
    /// `EnvironmentFile=`. Returns `None` if the last start failed with `Result=resources`, as it does without the
    /// file.
    pub(crate) fn possible_file_creator(&self) -> Option<String> {
        if self.value("Result") == "resources" {
            return None;
        }
        let first = self.inactive_dependencies(&["Requires", "BindsTo", "Wants"]).into_iter().find(|other| {
            let can_write = matches!(other.name().rsplit('.').next(), Some("service" | "mount"));
            can_write && other.value("LoadState") == "loaded" && self.has_dependency("After", other)
        });
        Some(first?.name().to_owned())
    }

    /// Returns the units that fail a start of this one, directly or through others.
    pub(crate) fn broken_dependencies(&self) -> Vec<(String, DependencyFault)> {
        self.broken_dependencies_except(&mut BTreeSet::from([self.name().to_owned()]))
    }

    fn broken_dependencies_except(&self, visited: &mut BTreeSet<String>) -> Vec<(String, DependencyFault)> {
        let mut broken = Vec::new();
        for other in self.inactive_dependencies(&["Requires", "BindsTo", "Requisite"]) {
            let load_state = other.value("LoadState");
            // Without `After=`, a start does not wait for the other unit's result.
            let can_fail_start = load_state != "loaded" || self.has_dependency("After", &other);
            if !can_fail_start || !visited.insert(other.name().to_owned()) {
                continue;
            }
            let fault = match load_state {
                "masked" => Some(DependencyFault::Masked),
                "loaded" if self.has_dependency("Requisite", &other) => Some(DependencyFault::NotStarted),
                "loaded" => {
                    broken.extend(other.broken_dependencies_except(visited));
                    other.start_fault()
                }
                _ => Some(DependencyFault::NotLoaded),
            };
            broken.extend(fault.map(|fault| (other.name().to_owned(), fault)));
        }
        broken
    }

    /// Returns whether this unit's start has failed, by its journal and its state. The failed state alone proves
    /// little, because a JVM exits with 143 at each regular stop.
    fn start_fault(&self) -> Option<DependencyFault> {
        match (self.read_history().map(|history| history.has_start_failed), self.is_failed()) {
            (Some(true), true) => Some(DependencyFault::Failed),
            (Some(true), false) => Some(DependencyFault::MayFail),
            (None, true) if self.value("ExecMainStatus") != "143" => Some(DependencyFault::MayFail),
            _ => None,
        }
    }

    fn reaches_start_limit(&self, starts: usize) -> bool {
        self.value("StartLimitBurst").parse().is_ok_and(|burst: usize| (1..=starts).contains(&burst))
    }

    pub(crate) fn counts_for_start_limit(&self, at: Timestamp) -> bool {
        let interval = self.value("StartLimitIntervalUSec");
        let age_ms = jiff::Timestamp::now().as_millisecond().abs_diff(at.0);
        interval == "infinity" || span_ms(interval).is_some_and(|ms| age_ms <= ms)
    }

    /// Checks whether the start limit has refused the last start. After a crash loop, `Result=` names only the crash.
    pub(crate) fn was_start_refused(&self, history: Option<&UnitHistory>) -> bool {
        let has_evidence = match history {
            Some(history) => history.start_refused_at.is_some(),
            None => self.reaches_start_limit(self.value("NRestarts").parse().unwrap_or(0)),
        };
        self.is_failed() && (has_evidence || self.value("Result").starts_with("start-limit"))
    }
}

/// Checks whether a start of `unit` may need `systemctl reset-failed`: the limit has refused one, or is used up.
pub(crate) fn is_start_limit_hit(unit: &str) -> bool {
    UnitState::query(unit).filter(UnitState::is_failed).is_some_and(|state| {
        let history = state.read_history();
        let failures = history.iter().flat_map(|history| &history.failures);
        let recent = failures.filter(|at| state.counts_for_start_limit(**at)).count();
        state.was_start_refused(history.as_ref()) || state.reaches_start_limit(recent)
    })
}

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
    pub(crate) began_at: Timestamp,
    pub(crate) expired_at: Timestamp,
}

impl UnitTimeout {
    pub(crate) fn waited_ms(self) -> u64 {
        self.expired_at.0.abs_diff(self.began_at.0)
    }
}

/// The recent failures of a unit.
#[derive(Debug, Default)]
pub(crate) struct UnitHistory {
    /// The timeout that ended the last run.
    pub(crate) timeout: Option<UnitTimeout>,
    /// When the start limit refused a start, if none has begun since.
    pub(crate) start_refused_at: Option<Timestamp>,
    /// Whether the last start failed for another reason than a dependency.
    has_start_failed: bool,
    /// When the unit entered the failed state.
    failures: Vec<Timestamp>,
}

impl UnitHistory {
    /// Returns `None` if the journal has nothing about `unit`, or is hidden from this user.
    fn of(unit: &str) -> Option<Self> {
        // No process of the unit can forge `_PID`.
        let entries = journal::read_entries(&["_PID=1", &format!("UNIT={unit}")]);
        let mut history = Self::default();
        // This is the phase that systemd is timing, and when it began.
        let mut open_phase = None;
        for entry in &entries {
            let at = entry_time(entry)?;
            let message = entry_field(entry, "MESSAGE");
            match entry_field(entry, "MESSAGE_ID") {
                STARTING_ID => {
                    open_phase = Some((TimedPhase::StartPre, at));
                    history.start_refused_at = None;
                }
                STARTED_ID => {
                    open_phase = None;
                    history = Self { failures: history.failures, ..Self::default() };
                }
                STOPPING_ID => open_phase = Some((TimedPhase::Stop, at)),
                START_FAILED_ID => history.has_start_failed = entry_field(entry, "JOB_RESULT") != "dependency",
                UNIT_FAILED_ID => {
                    history.failures.push(at);
                    // This phase ended without a timeout, so an earlier timeout no longer explains the failure.
                    if open_phase.take().is_some() {
                        history.timeout = None;
                    }
                }
                // The remaining messages have no id.
                _ if message.contains("request repeated too quickly") => history.start_refused_at = Some(at),
                // After `ExecStop=`, the timeout begins again.
                _ if message.contains("Stopping timed out") => open_phase = Some((TimedPhase::Stop, at)),
                _ => {
                    let ended = open_phase.take_if(|(phase, _)| match phase {
                        TimedPhase::StartPre => message.contains("-pre operation timed out"),
                        TimedPhase::Stop => message.contains("timed out. Killing"),
                    });
                    if let Some((phase, began_at)) = ended {
                        history.timeout = Some(UnitTimeout { phase, began_at, expired_at: at });
                    }
                }
            }
        }
        (!entries.is_empty()).then_some(history)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_files_are_the_fallback_and_a_drop_in_wins() {
        let tmp = tempfile::tempdir().unwrap();
        let dir = tmp.path().join("etc/systemd/system");
        std::fs::create_dir_all(dir.join("kafka.service.d")).unwrap();
        std::fs::write(
            dir.join("kafka.service"),
            "[Unit]\nStartLimitBurst=3\nStartLimitIntervalSec=1h\n[Service]\nType=notify\nExecStart=/opt/kafka/bin/kafka-server-start.sh x\n",
        )
        .unwrap();
        std::fs::write(dir.join("kafka.service.d/10.conf"), "[Service]\n# TimeoutStartSec=1\nTimeoutStartSec=15min\n")
            .unwrap();
        let limits = unit_limits(tmp.path(), "kafka.service");
        assert_eq!(limits.startup_deadline(), Some((900_000, "TimeoutStartSec")));
        assert_eq!((limits.burst, limits.burst_ms), (Some(3), Some(3_600_000)));
        assert_eq!(limits.stop_ms, Some(90_000));
    }

    #[test]
    fn a_simple_unit_has_no_start_deadline() {
        let mut limits = UnitLimits::default();
        for (key, value) in [("Type", "simple"), ("TimeoutStartUSec", "1min 30s")] {
            limits.set(key, value);
        }
        assert_eq!(limits.startup_deadline(), None);
        limits.set("RuntimeMaxUSec", "1h");
        assert_eq!(limits.startup_deadline(), Some((3_600_000, "RuntimeMaxSec")));
    }
}
