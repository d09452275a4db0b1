//! The open files and the threads of a running process.

use std::fs;
use std::path::{Path, PathBuf};

use super::ProcessIdentity;

/// How many files a process has open, and its limits.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OpenFiles {
    /// This is `None` for the process of another user.
    pub(crate) open: Option<u64>,
    pub(crate) soft_limit: u64,
    pub(crate) hard_limit: u64,
}

impl OpenFiles {
    pub(crate) fn of(pid: u32) -> Option<Self> {
        let (soft_limit, hard_limit) = super::host::open_file_limits(Path::new("/"), pid)?;
        let open = entries(pid, "fd").count() as u64;
        Some(Self { open: (open > 0).then_some(open), soft_limit, hard_limit })
    }
}

fn entries(pid: u32, dir: &str) -> impl Iterator<Item = PathBuf> {
    let listed = fs::read_dir(format!("/proc/{pid}/{dir}")).into_iter().flatten();
    listed.filter_map(|entry| Some(entry.ok()?.path()))
}

pub(crate) fn open_sockets(pid: u32) -> u64 {
    let links = entries(pid, "fd").filter_map(|descriptor| fs::read_link(descriptor).ok());
    links.filter(|link| link.to_string_lossy().starts_with("socket:")).count() as u64
}

/// Counts the threads of the log cleaner. Returns `None` unless the JVM gives Linux the first 15 bytes of their names.
pub(crate) fn cleaner_threads(pid: u32) -> Option<u64> {
    let names: Vec<_> = entries(pid, "task").filter_map(|task| fs::read_to_string(task.join("comm")).ok()).collect();
    let count = |name: &str| names.iter().filter(|thread| thread.trim_end() == name).count() as u64;
    (count("kafka-scheduler") > 0).then(|| count("kafka-log-clean"))
}

/// Returns when the JVM began, in Unix ms, from its second thread. The first may have run a start script before.
pub(crate) fn jvm_began_ms(pid: u32) -> Option<i64> {
    let thread = entries(pid, "task").nth(1)?.file_name()?.to_str()?.parse().ok()?;
    let proc = Path::new("/proc");
    ProcessIdentity::of(proc, thread)?.began_ms(proc)
}
