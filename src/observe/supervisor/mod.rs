//! Finds what could kill a slow startup: systemd timeouts, the cgroup's memory limit and the kernel's OOM killer.

pub(crate) mod cgroup;
mod kernel;
pub(crate) mod systemd;
pub(super) mod unit_history;
pub(super) mod unit_state;

use std::path::Path;

use serde::{Deserialize, Serialize};

pub(super) use cgroup::cpu_quota_of;
pub(crate) use cgroup::{Cgroup, spare_memory};
pub(crate) use kernel::KernelKill;
pub(crate) use systemd::UnitLimits;

/// The limits and supervisors that could kill a process.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Supervision {
    /// The systemd unit that started it.
    pub unit: Option<UnitLimits>,
    pub cgroup: Option<Cgroup>,
    /// Whether it runs in a Kubernetes pod, whose probes may kill it.
    pub in_pod: bool,
    /// Java processes that the kernel killed for memory, oldest first.
    pub kills: Vec<KernelKill>,
    /// The sources that could not be read, one clause each.
    pub unseen: Vec<String>,
}

/// Returns the kernel's out-of-memory kill of process `pid`. `began_s` is its start in seconds since the host booted,
/// which rules out an older process with the same id.
pub(super) fn kernel_kill_of(root: &Path, pid: u32, began_s: u64) -> Option<KernelKill> {
    let kills = kernel::kernel_kills(&root.join("dev/kmsg")).ok()?;
    let of_it = |kill: &KernelKill| kill.pid == pid && kill.at_s >= began_s;
    kills.into_iter().rev().find(of_it)
}

/// Reads the limits on process `pid`. `root` is `/`, except in tests.
pub fn supervision_of(root: &Path, pid: u32) -> Supervision {
    let text = std::fs::read_to_string(root.join(format!("proc/{pid}/cgroup")));
    let text = text.unwrap_or_default();
    let unit = super::process::unit_of_cgroup(&text);
    Supervision {
        in_pod: text.contains("kubepods"),
        cgroup: cgroup::cgroup_of(root, &text),
        ..supervision_by(root, unit.as_deref())
    }
}

/// Reads what is available without a process: the limits of `unit` and the kernel's out-of-memory kills.
pub(super) fn supervision_by(root: &Path, unit: Option<&str>) -> Supervision {
    let mut seen = Supervision { unit: unit.map(|unit| systemd::unit_limits(root, unit)), ..Supervision::default() };
    match kernel::kernel_kills(&root.join("dev/kmsg")) {
        Ok(kills) => seen.kills = kills,
        Err(error) => seen.unseen.push(format!("the kernel's messages ({error})")),
    }
    seen
}
