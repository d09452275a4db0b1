//! Reads a starting broker's state from `/proc`: whether it is alive, and the counters of its recovery threads.
//!
//! Kafka logs nothing while it reads a segment, so the bytes that each thread has read are the only finer progress.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use procfs_core::FromRead as _;
use procfs_core::process::{Io, Schedstat, Stat};

use super::meter::ReadCounters;

/// The name prefix of recovery threads. Linux keeps 15 characters of `log-recovery-DIR-N`.
const RECOVERY_THREAD: &str = "log-recovery-";
const NS_PER_MS: u64 = 1_000_000;

/// Identifies a process by id and start time, because ids are reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct ProcessIdentity {
    pub pid: u32,
    /// The start time in clock ticks since the host booted.
    started: u64,
}

impl ProcessIdentity {
    /// Identifies process `pid`. Returns `None` if it does not exist or is a zombie.
    pub(crate) fn read(proc: &Path, pid: u32) -> Option<Self> {
        let stat = stat_of(&proc.join(pid.to_string()))?;
        (!matches!(stat.state, 'Z' | 'X')).then_some(Self { pid, started: stat.starttime })
    }

    pub(super) fn root_dir(&self, proc: &Path) -> PathBuf {
        proc.join(self.pid.to_string()).join("root")
    }

    /// Returns the start time in Unix ms, accurate to a second; `None` if the host's boot time is not readable.
    pub(crate) fn began_ms(&self, proc: &Path) -> Option<i64> {
        let host_began = boot_time(&fs::read_to_string(proc.join("stat")).ok()?)?;
        Some((host_began + i64::try_from(self.began_s_after_boot()).ok()?) * 1000)
    }

    pub(crate) fn began_s_after_boot(&self) -> u64 {
        self.started / rustix::param::clock_ticks_per_second().max(1)
    }

    /// Checks whether a signal such as SIGSTOP has suspended process `pid`.
    pub(crate) fn is_suspended(proc: &Path, pid: u32) -> bool {
        stat_of(&proc.join(pid.to_string())).is_some_and(|stat| stat.state == 'T')
    }

    /// Checks whether a thread of process `pid` with this `name` is in an uninterruptible wait, as for a disk.
    pub(crate) fn waits_for_disk(proc: &Path, pid: u32, name: &str) -> bool {
        let Ok(threads) = fs::read_dir(proc.join(pid.to_string()).join("task")) else {
            return false;
        };
        let mut stats = threads.flatten().filter_map(|thread| stat_of(&thread.path()));
        stats.any(|stat| stat.comm == name && stat.state == 'D')
    }

    pub(crate) fn is_running(&self, proc: &Path) -> bool {
        Self::read(proc, self.pid) == Some(*self)
    }
}

fn stat_of(dir: &Path) -> Option<Stat> {
    Stat::from_file(dir.join("stat")).ok()
}

/// Returns the host's boot time in Unix seconds.
fn boot_time(stat: &str) -> Option<i64> {
    let line = stat.lines().find_map(|line| line.strip_prefix("btime "))?;
    line.trim().parse().ok()
}

/// The cumulative counters of a recovery thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct ThreadReads {
    /// The bytes read from any file, cached or not.
    pub bytes: u64,
    /// The time that the thread ran or waited for a CPU, in ms; `None` if it is not readable.
    pub cpu_ms: Option<u64>,
    /// The part of `cpu_ms` spent waiting, in ms.
    pub waited_ms: u64,
}

/// A thread's start time in ticks, and its id. The pair sorts threads in start order.
type ThreadKey = (u64, u32);
/// The number of polls that recheck a thread's name, because a thread sets its name only once it runs.
const NAME_POLLS: u8 = 20;
/// The number of polls after which a thread that has read nothing is accepted by its name alone.
const CONFIRM_POLLS: u8 = 10;

#[derive(Debug, Clone, Copy, Default)]
struct ThreadState {
    baseline: ThreadReads,
    now: ThreadReads,
    polls: u8,
}

impl ThreadState {
    /// Returns whether this is certainly a recovery thread. A thread started by one inherits its name until it runs,
    /// but reads nothing.
    fn is_confirmed(&self) -> bool {
        self.now.bytes > 0 || self.polls >= CONFIRM_POLLS
    }
}

/// Tracks the recovery threads of one process between polls.
#[derive(Debug, Default)]
pub(crate) struct RecoveryThreads {
    /// The threads with other names, and how often each was checked.
    other_threads: BTreeMap<u32, u8>,
    /// The recovery threads. One that has ended keeps its last counters.
    recovery: BTreeMap<ThreadKey, ThreadState>,
    /// The number of live recovery threads at the last poll.
    pub(super) alive_count: usize,
}

impl RecoveryThreads {
    /// Samples the recovery threads of process `pid`. There are none before loading starts.
    /// Fails if the counters are not readable, as for another user's process, but still updates `alive_count`.
    pub(crate) fn poll(&mut self, proc: &Path, pid: u32) -> io::Result<()> {
        let tasks = proc.join(pid.to_string()).join("task");
        let mut other_threads = BTreeMap::new();
        let mut denied = None;
        let alive_before = std::mem::take(&mut self.alive_count);
        for thread in fs::read_dir(tasks)?.flatten().map(|entry| entry.path()) {
            let id = thread.file_name().and_then(|id| id.to_str()?.parse().ok());
            let Some(id) = id else { continue };
            let checks = self.other_threads.get(&id).copied().unwrap_or(0);
            if checks < NAME_POLLS {
                // The thread may have ended since the listing.
                let Ok(name) = fs::read_to_string(thread.join("comm")) else {
                    continue;
                };
                if name.starts_with(RECOVERY_THREAD) {
                    self.alive_count += 1;
                    if let Err(error) = self.sample_thread(&thread, id)
                        && error.kind() == io::ErrorKind::PermissionDenied
                    {
                        denied = Some(error);
                    }
                    continue;
                }
            }
            self.forget(&thread, id);
            other_threads.insert(id, checks.saturating_add(1).min(NAME_POLLS));
        }
        self.other_threads = other_threads;
        if self.alive_count != alive_before {
            tracing::debug!(target: "startup", pid, threads = self.alive_count, "The number of recovery threads changed.");
        }
        denied.map_or(Ok(()), Err)
    }

    fn sample_thread(&mut self, thread: &Path, id: u32) -> io::Result<()> {
        let counters = fs::read(thread.join("io"))?;
        let Some(stat) = stat_of(thread) else {
            return Ok(());
        };
        let times = Schedstat::from_file(thread.join("schedstat")).ok();
        let waited_ms = times.as_ref().map_or(0, |times| times.run_delay / NS_PER_MS);
        let reads = ThreadReads {
            bytes: Io::from_read(counters.as_slice()).map_or(0, |counters| counters.rchar),
            cpu_ms: times.map(|times| times.sum_exec_runtime / NS_PER_MS + waited_ms),
            waited_ms,
        };
        let tracked = self.recovery.entry((stat.starttime, id)).or_default();
        tracked.now = reads;
        tracked.polls = tracked.polls.saturating_add(1);
        Ok(())
    }

    /// Forgets a thread that has since changed its name. The start time guards against a reused id.
    fn forget(&mut self, thread: &Path, id: u32) {
        if self.recovery.keys().any(|(_, thread_id)| *thread_id == id)
            && let Some(stat) = stat_of(thread)
        {
            self.recovery.remove(&(stat.starttime, id));
        }
    }

    /// Saves the latest counters as the earlier of the two samples that `read_counters` returns.
    pub(crate) fn save_baseline(&mut self) {
        for state in self.recovery.values_mut() {
            state.baseline = state.now;
        }
    }

    /// Returns each thread's baseline and current counters, in start order. Threads that have ended are included.
    pub(crate) fn read_counters(&self) -> ReadCounters {
        let confirmed = self.recovery.values().filter(|state| state.is_confirmed());
        let (before_log_read, after_log_read) = confirmed.map(|state| (state.baseline, state.now)).unzip();
        ReadCounters { before_log_read, after_log_read }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recovery_threads_are_known_by_their_name_and_remembered_once_they_ended() {
        let tmp = tempfile::tempdir().unwrap();
        let tasks = tmp.path().join("7/task");
        let thread = |id: u32, name: &str, started: u64, rchar: u64| {
            let dir = tasks.join(id.to_string());
            fs::create_dir_all(&dir).unwrap();
            fs::write(dir.join("comm"), format!("{name}\n")).unwrap();
            let stat = format!("{id} ({name}) S{} {started}{}", " 0".repeat(18), " 1".repeat(30));
            fs::write(dir.join("stat"), stat).unwrap();
            let others = "wchar: 5\nsyscr: 1\nsyscw: 1\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n";
            fs::write(dir.join("io"), format!("rchar: {rchar}\n{others}")).unwrap();
        };
        let bytes = |reads: &[ThreadReads]| reads.iter().map(|of| of.bytes).collect::<Vec<_>>();
        let mut threads = RecoveryThreads::default();
        let look = |threads: &mut RecoveryThreads| threads.poll(tmp.path(), 7).unwrap();
        thread(7, "java", 1, 1000);
        // This thread has started but has not set its name yet.
        thread(8, "java", 50, 0);
        look(&mut threads);
        assert_eq!((threads.alive_count, threads.read_counters()), (0, ReadCounters::default()));
        thread(8, "log-recovery-/v", 50, 30);
        look(&mut threads);
        threads.save_baseline();
        // The ids have wrapped around: this thread started later.
        thread(3, "log-recovery-/v", 60, 12);
        thread(8, "log-recovery-/v", 50, 31);
        look(&mut threads);
        let reads = threads.read_counters();
        assert_eq!((bytes(&reads.before_log_read), bytes(&reads.after_log_read)), (vec![30, 0], vec![31, 12]));
        // A thread inherits its parent's name until it runs.
        thread(9, "log-recovery-/v", 70, 0);
        look(&mut threads);
        assert_eq!(bytes(&threads.read_counters().after_log_read), [31, 12]);
        thread(9, "kafka-scheduler", 70, 5);
        look(&mut threads);
        assert_eq!(bytes(&threads.read_counters().after_log_read), [31, 12]);
        assert_eq!(threads.recovery.len(), 2);
        fs::remove_dir_all(tasks.join("8")).unwrap();
        thread(3, "log-recovery-/v", 60, 20);
        look(&mut threads);
        assert_eq!((threads.alive_count, bytes(&threads.read_counters().after_log_read)), (1, vec![31, 20]));
        for _ in 0..NAME_POLLS {
            look(&mut threads);
        }
        assert_eq!(threads.other_threads.get(&7), Some(&NAME_POLLS));
    }

    #[test]
    fn an_exited_process_is_not_running() {
        let proc = Path::new("/proc");
        let life = ProcessIdentity::read(proc, std::process::id()).unwrap();
        assert!(life.is_running(proc));
        let mut child = std::process::Command::new("true").spawn().unwrap();
        let life = ProcessIdentity::read(proc, child.id());
        child.wait().unwrap();
        assert!(life.is_none_or(|life| !life.is_running(proc)));
        let tmp = tempfile::tempdir().unwrap();
        let dir = tmp.path().join("5");
        fs::create_dir_all(&dir).unwrap();
        // The name is neither UTF-8 nor free of parentheses.
        let stat = b"5 (a\xff) b) S 1 5 5 0 -1 4 0 0 0 0 1 2 0 0 20 0 9 0 777";
        fs::write(dir.join("stat"), [stat, " 1".repeat(30).as_bytes()].concat()).unwrap();
        let life = ProcessIdentity::read(tmp.path(), 5).unwrap();
        assert_eq!((life.pid, life.started), (5, 777));
    }
}
