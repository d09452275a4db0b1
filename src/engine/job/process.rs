//! Checks in `/proc` whether a process is still running.

use std::path::Path;

use procfs_core::FromRead as _;
use procfs_core::process::Stat;

/// A pid with its start time, which distinguishes it from a later process with the same pid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) struct ProcessId {
    pub(in crate::engine) pid: u32,
    /// The start time, in clock ticks since the system booted.
    pub(in crate::engine) start: u64,
}

impl ProcessId {
    /// Returns the process that has `pid` now; `None` if there is none or it has ended already.
    pub(in crate::engine) fn of(pid: u32) -> Option<Self> {
        let stat = Stat::from_file(format!("/proc/{pid}/stat")).ok()?;
        if matches!(stat.state, 'Z' | 'X') {
            return None;
        }
        Some(Self { pid, start: stat.starttime })
    }

    pub(in crate::engine) fn is_running(self) -> bool {
        Self::of(self.pid) == Some(self)
    }

    /// Formats the content of a job's `pid` file.
    pub(in crate::engine) fn to_text(self) -> String {
        format!("{} {}\n", self.pid, self.start)
    }

    /// Reads what [`Self::to_text`] wrote.
    pub(in crate::engine) fn parse(text: &str) -> Option<Self> {
        let (pid, start) = text.trim_end().split_once(' ')?;
        Some(Self { pid: pid.parse().ok()?, start: start.parse().ok()? })
    }
}

pub(in crate::engine) fn is_alive(pid: u32) -> bool {
    Path::new("/proc").join(pid.to_string()).exists()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_current_process_is_running_and_its_id_round_trips() {
        let this = ProcessId::of(std::process::id()).unwrap();
        assert!(this.is_running());
        assert_eq!(ProcessId::parse(&this.to_text()), Some(this));
        let earlier = ProcessId { start: this.start + 1, ..this };
        assert!(!earlier.is_running());
    }
}
