//! Collects the facts from which `plan::preflight` judges whether the broker can be stopped safely.

use std::path::Path;

use super::Host;
use crate::observe::{seconds_of, unit_setting};
use crate::plan::preflight::{Grace, StopFacts};

impl Host {
    /// Collects the settings and host state that a shutdown depends on. The *grace* is how long systemd or a
    /// container's runtime waits for the broker before it sends SIGKILL.
    pub(crate) fn stop_facts(&self) -> StopFacts {
        let root = Path::new("/");
        let unit = self.candidate.unit.as_deref();
        let pid = self.broker_state.pid().or(self.candidate.pid);
        let cgroup = pid
            .and_then(|pid| std::fs::read_to_string(root.join(format!("proc/{pid}/cgroup"))).ok())
            .unwrap_or_default();
        let in_container =
            ["kubepods", "docker", "containerd", "libpod", "crio"].iter().any(|word| cgroup.contains(word));
        let setting = |key: &str| unit.and_then(|unit| unit_setting(root, unit, key));
        let timeout = setting("TimeoutStopSec");
        let kills = setting("SendSIGKILL")
            .is_none_or(|kills| !["no", "false", "off", "0"].contains(&kills.value.to_ascii_lowercase().as_str()));
        let grace = match (unit, timeout) {
            (Some(_), _) if !kills => Grace::Unlimited("the unit sets SendSIGKILL=no".to_owned()),
            (_, Some(timeout)) => match seconds_of(&timeout.value) {
                Some(seconds) => Grace::Seconds { seconds, source: timeout.source() },
                None => Grace::Unlimited(format!("there is no timeout ({})", timeout.source())),
            },
            _ if in_container => Grace::Container,
            (Some(unit), None) => Grace::Seconds {
                seconds: SYSTEMD_STOP_S,
                source: format!("systemd's default, as {unit} sets no TimeoutStopSec="),
            },
            (None, None) => Grace::Unlimited("no systemd unit is known to stop the broker".to_owned()),
        };
        let plain = &self.candidate.broker.properties;
        StopFacts {
            grace,
            signal: setting("KillSignal").map(|signal| (signal.value.clone(), signal.source())),
            controlled_shutdown: plain
                .get("controlled.shutdown.enable")
                .map(|enable| enable.trim().eq_ignore_ascii_case("true")),
            retry_keys: ["controlled.shutdown.max.retries", "controlled.shutdown.retry.backoff.ms"]
                .into_iter()
                .filter(|key| plain.contains_key(*key))
                .collect(),
            min_isr: plain.get("min.insync.replicas").and_then(|min| min.trim().parse().ok()),
            dirty_bytes: dirty_bytes(root),
            runs: self.broker_state.is_running(),
        }
    }
}

/// `DefaultTimeoutStopSec=` of systemd, in seconds.
const SYSTEMD_STOP_S: u64 = 90;

/// Returns the size of the host's unwritten page cache in bytes.
fn dirty_bytes(root: &Path) -> Option<u64> {
    let text = std::fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("Dirty:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}
