//! Checks in `/proc` whether a process is still running, so that a running job can be told from one that was killed.

use std::path::Path;

use procfs_core::FromRead as _;
use procfs_core::process::Stat;

/// A pid with its start time, which distinguishes it from a later process with the same pid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) struct JobProcess {
    pub(in crate::engine) pid: u32,
    /// The start time, in clock ticks since the system booted.
    pub(in crate::engine) start_ticks: u64,
}

impl JobProcess {
    /// Returns the process that has `pid` now; `None` if there is none or it has ended already.
    pub(in crate::engine) fn find(pid: u32) -> Option<Self> {
        let stat = Stat::from_file(format!("/proc/{pid}/stat")).ok()?;
        let is_zombie_or_dead = matches!(stat.state, 'Z' | 'X');
        if is_zombie_or_dead { None } else { Some(Self { pid, start_ticks: stat.starttime }) }
    }

    pub(in crate::engine) fn is_running(self) -> bool {
        Self::find(self.pid) == Some(self)
    }

    /// Formats the content of a job's `pid` file.
    pub(in crate::engine) fn to_text(self) -> String {
        format!("{} {}\n", self.pid, self.start_ticks)
    }

    pub(in crate::engine) fn parse(text: &str) -> Option<Self> {
        let (pid, start) = text.trim_end().split_once(' ')?;
        Some(Self { pid: pid.parse().ok()?, start_ticks: start.parse().ok()? })
    }
}

/// Checks whether any process has `pid`, even a zombie or a later one that reuses the number.
pub(in crate::engine) fn pid_exists(pid: u32) -> bool {
    Path::new("/proc").join(pid.to_string()).exists()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_current_process_is_running_and_its_id_round_trips() {
        let this = JobProcess::find(std::process::id()).unwrap();
        assert!(this.is_running());
        assert_eq!(JobProcess::parse(&this.to_text()), Some(this));
        let earlier = JobProcess { start_ticks: this.start_ticks + 1, ..this };
        assert!(!earlier.is_running());
    }
}
