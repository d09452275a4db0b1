//! Reads the limits of a systemd unit from `systemctl show`, or else from the unit files.

use std::path::Path;
use std::process::{Command, Stdio};

use serde::{Deserialize, Serialize};

use crate::observe::protected_program;
use crate::observe::time_span::span_ms;

/// The properties requested from `systemctl show`.
const PROPERTIES: &str =
    "Type,TimeoutStartUSec,TimeoutStopUSec,RuntimeMaxUSec,NRestarts,StartLimitBurst,StartLimitIntervalUSec";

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
    pub(crate) fn deadline(&self) -> Option<(u64, &'static str)> {
        // A `simple` unit counts as started at once, whatever its process does.
        let waits = matches!(self.kind.as_deref(), Some("notify" | "notify-reload" | "forking" | "dbus"));
        let start = if waits { self.start_ms.map(|ms| (ms, "TimeoutStartSec")) } else { None };
        let life = self.life_ms.map(|ms| (ms, "RuntimeMaxSec"));
        start.into_iter().chain(life).min()
    }

    fn take(&mut self, key: &str, value: &str) {
        let value = value.trim();
        let number = || value.parse().ok();
        match key.trim() {
            "Type" => self.kind = Some(value.to_owned()),
            "TimeoutStartUSec" | "TimeoutStartSec" => self.start_ms = span_ms(value),
            "TimeoutStopUSec" | "TimeoutStopSec" => self.stop_ms = span_ms(value),
            "TimeoutSec" => (self.start_ms, self.stop_ms) = (span_ms(value), span_ms(value)),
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
    let shown = (root == Path::new("/")).then(|| ask(PROPERTIES, &[unit.to_owned()])).flatten();
    let from_systemctl = shown.is_some();
    if let Some(text) = shown {
        for (key, value) in text.lines().filter_map(|line| line.split_once('=')) {
            limits.take(key, value);
        }
    } else {
        // These are systemd's defaults, which the files override.
        limits.take("Type", "simple");
        limits.take("TimeoutSec", "90");
        for assignment in crate::observe::unit::assignments(root, unit) {
            limits.take(&assignment.key, &assignment.value);
        }
    }
    tracing::debug!(target: "process", from_systemctl, ?limits, "Read the limits of the systemd unit.");
    limits
}

/// Returns these properties of `units`, with an empty line between two units.
pub(super) fn ask(properties: &str, units: &[String]) -> Option<String> {
    let output = Command::new(protected_program("systemctl")?)
        .args(["show", "--no-pager", "-p", properties, "--"])
        .args(units)
        .env("LC_ALL", "C")
        .stdin(Stdio::null())
        .stderr(Stdio::null())
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    (output.status.success() && text.contains('=')).then_some(text)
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
        assert_eq!(limits.deadline(), Some((900_000, "TimeoutStartSec")));
        assert_eq!((limits.burst, limits.burst_ms), (Some(3), Some(3_600_000)));
        assert_eq!(limits.stop_ms, Some(90_000));
    }

    #[test]
    fn a_simple_unit_has_no_start_deadline() {
        let mut limits = UnitLimits::default();
        for (key, value) in [("Type", "simple"), ("TimeoutStartUSec", "1min 30s")] {
            limits.take(key, value);
        }
        assert_eq!(limits.deadline(), None);
        limits.take("RuntimeMaxUSec", "1h");
        assert_eq!(limits.deadline(), Some((3_600_000, "RuntimeMaxSec")));
    }
}
