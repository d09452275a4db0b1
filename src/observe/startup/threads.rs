//! Reads a starting broker's state from `/proc`: the counters of its recovery threads, its log file, and whether it is
//! alive.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::meter::ReadCounters;

/// The name prefix of recovery threads. Linux keeps 15 characters of `log-recovery-DIR-N`.
const RECOVERY_THREAD: &str = "log-recovery-";

/// Identifies a process by id and start time, because ids are reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct ProcessIdentity {
    pub pid: u32,
    /// The start time in clock ticks since the host booted.
    started: u64,
}

impl ProcessIdentity {
    /// Identifies process `pid`. Returns `None` if it does not exist or is a zombie.
    pub(crate) fn of(proc: &Path, pid: u32) -> Option<Self> {
        let stat = fs::read_to_string(proc.join(pid.to_string()).join("stat")).ok()?;
        let (state, started) = state_and_start(&stat)?;
        (!matches!(state, "Z" | "X")).then_some(Self { pid, started })
    }

    /// Returns the path of the process's root dir under `proc`.
    pub(super) fn root(&self, proc: &Path) -> PathBuf {
        proc.join(self.pid.to_string()).join("root")
    }

    /// Returns the start time in Unix ms, accurate to a second; `None` if the host's boot time is not readable.
    pub(crate) fn began_ms(&self, proc: &Path) -> Option<i64> {
        let host_began = boot_time(&fs::read_to_string(proc.join("stat")).ok()?)?;
        let ticks = rustix::param::clock_ticks_per_second().max(1);
        let seconds = i64::try_from(self.started / ticks).ok()?;
        Some((host_began + seconds) * 1000)
    }

    /// Returns the start time in seconds since the host booted.
    pub(crate) fn began_s(&self) -> u64 {
        self.started / rustix::param::clock_ticks_per_second().max(1)
    }

    /// Checks whether a signal such as SIGSTOP has suspended process `pid`.
    pub(crate) fn is_frozen(proc: &Path, pid: u32) -> bool {
        let stat = fs::read_to_string(proc.join(pid.to_string()).join("stat"));
        stat.is_ok_and(|stat| matches!(state_and_start(&stat), Some(("T", _))))
    }

    /// Checks whether a thread of process `pid` with this `name` is in an uninterruptible wait, as for a disk.
    pub(crate) fn waits_for_disk(proc: &Path, pid: u32, name: &str) -> bool {
        let Ok(threads) = fs::read_dir(proc.join(pid.to_string()).join("task")) else {
            return false;
        };
        let waiting = format!(" ({name}) D ");
        threads
            .flatten()
            .any(|thread| fs::read_to_string(thread.path().join("stat")).is_ok_and(|stat| stat.contains(&waiting)))
    }

    pub(crate) fn is_running(&self, proc: &Path) -> bool {
        Self::of(proc, self.pid) == Some(*self)
    }
}

/// Returns the state and the start time in ticks from the `stat` file of a process or thread.
fn state_and_start(stat: &str) -> Option<(&str, u64)> {
    // The command is in parentheses and may contain any character.
    let (_, rest) = stat.rsplit_once(") ")?;
    let mut fields = rest.split(' ');
    let state = fields.next()?;
    let started = fields.nth(18)?.parse().ok()?;
    Some((state, started))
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

/// The counters of one thread.
#[derive(Debug, Clone, Copy, Default)]
struct ThreadState {
    /// The counters at the last mark.
    before: ThreadReads,
    /// The latest counters.
    now: ThreadReads,
    polls: u8,
}

impl ThreadState {
    /// Returns whether this is certainly a recovery thread. A thread started by one inherits its name until it runs,
    /// but reads nothing.
    fn counts(&self) -> bool {
        self.now.bytes > 0 || self.polls >= CONFIRM_POLLS
    }
}

/// Tracks the recovery threads of one process between polls.
#[derive(Debug, Default)]
pub(crate) struct RecoveryThreads {
    /// The threads with other names, and how often each was checked.
    others: BTreeMap<u32, u8>,
    /// A thread that has ended keeps its last counters.
    seen: BTreeMap<ThreadKey, ThreadState>,
    alive: usize,
}

impl RecoveryThreads {
    /// Samples the recovery threads of process `pid`. There are none before loading starts.
    ///
    /// # Errors
    ///
    /// Fails if the counters are not readable, as for another user's process. The count of live threads is still
    /// updated.
    pub(crate) fn poll(&mut self, proc: &Path, pid: u32) -> io::Result<()> {
        let tasks = proc.join(pid.to_string()).join("task");
        let mut others = BTreeMap::new();
        let mut denied = None;
        let alive_before = std::mem::take(&mut self.alive);
        for entry in fs::read_dir(tasks)? {
            let Ok(thread) = entry.map(|entry| entry.path()) else {
                continue;
            };
            let id = thread.file_name().and_then(|id| id.to_str()?.parse().ok());
            let Some(id) = id else { continue };
            let looks = self.others.get(&id).copied().unwrap_or(0);
            if looks < NAME_POLLS {
                // The thread may have ended since the listing.
                let Ok(name) = fs::read_to_string(thread.join("comm")) else {
                    continue;
                };
                if name.starts_with(RECOVERY_THREAD) {
                    self.alive += 1;
                    match self.take(&thread, id) {
                        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                            denied = Some(error);
                        }
                        _ => {}
                    }
                    continue;
                }
            }
            self.forget(&thread, id);
            others.insert(id, looks.saturating_add(1).min(NAME_POLLS));
        }
        self.others = others;
        if self.alive != alive_before {
            tracing::debug!(target: "startup", pid, threads = self.alive, "The number of recovery threads changed.");
        }
        denied.map_or(Ok(()), Err)
    }

    fn take(&mut self, thread: &Path, id: u32) -> io::Result<()> {
        let text = fs::read_to_string(thread.join("io"))?;
        let stat = fs::read_to_string(thread.join("stat"))?;
        let times = fs::read_to_string(thread.join("schedstat")).ok();
        let times = times.and_then(|text| ran_and_waited_ms(&text));
        let Some((_, started)) = state_and_start(&stat) else {
            return Ok(());
        };
        let reads = ThreadReads {
            bytes: read_bytes(&text).unwrap_or(0),
            cpu_ms: times.map(|(ran, waited)| ran + waited),
            waited_ms: times.map_or(0, |(_, waited)| waited),
        };
        let seen = self.seen.entry((started, id)).or_default();
        seen.now = reads;
        seen.polls = seen.polls.saturating_add(1);
        Ok(())
    }

    /// Forgets a thread that has since changed its name. The start time guards against a reused id.
    fn forget(&mut self, thread: &Path, id: u32) {
        if self.seen.keys().any(|(_, of)| *of == id)
            && let Ok(stat) = fs::read_to_string(thread.join("stat"))
            && let Some((_, started)) = state_and_start(&stat)
        {
            self.seen.remove(&(started, id));
        }
    }

    /// Saves the latest counters as the "before" sample.
    pub(crate) fn mark(&mut self) {
        for seen in self.seen.values_mut() {
            seen.before = seen.now;
        }
    }

    /// Returns the number of live recovery threads at the last poll.
    pub(crate) fn alive(&self) -> usize {
        self.alive
    }

    /// Returns each thread's counters at the last mark and now, in start order. Threads that have ended are included.
    pub(crate) fn reads(&self) -> ReadCounters {
        let seen = self.seen.values().filter(|seen| seen.counts());
        let (before, after) = seen.map(|seen| (seen.before, seen.now)).unzip();
        ReadCounters { before, after }
    }
}

/// Returns `rchar` from a thread's `io` file: the bytes read from any file, cached or not.
fn read_bytes(text: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix("rchar: "))?;
    line.trim().parse().ok()
}

/// Returns a thread's run time and wait time in ms. `schedstat` holds both in ns, followed by the number of time
/// slices.
fn ran_and_waited_ms(text: &str) -> Option<(u64, u64)> {
    let mut fields = text.split_whitespace();
    let mut ms = || Some(fields.next()?.parse::<u64>().ok()? / 1_000_000);
    Some((ms()?, ms()?))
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
            let stat = format!("{id} ({name}) S{} {started} 1 1", " 0".repeat(18));
            fs::write(dir.join("stat"), stat).unwrap();
            let text = format!("rchar: {rchar}\nwchar: 5\nread_bytes: 0\n");
            fs::write(dir.join("io"), text).unwrap();
        };
        let bytes = |reads: &[ThreadReads]| reads.iter().map(|of| of.bytes).collect::<Vec<_>>();
        let mut threads = RecoveryThreads::default();
        let look = |threads: &mut RecoveryThreads| threads.poll(tmp.path(), 7).unwrap();
        thread(7, "java", 1, 1000);
        // This thread has started but has not set its name yet.
        thread(8, "java", 50, 0);
        look(&mut threads);
        assert_eq!((threads.alive(), threads.reads()), (0, ReadCounters::default()));
        thread(8, "log-recovery-/v", 50, 30);
        look(&mut threads);
        threads.mark();
        // The ids have wrapped around: this thread started later.
        thread(3, "log-recovery-/v", 60, 12);
        thread(8, "log-recovery-/v", 50, 31);
        look(&mut threads);
        let reads = threads.reads();
        assert_eq!((bytes(&reads.before), bytes(&reads.after)), (vec![30, 0], vec![31, 12]));
        // A thread inherits its parent's name until it runs.
        thread(9, "log-recovery-/v", 70, 0);
        look(&mut threads);
        assert_eq!(bytes(&threads.reads().after), [31, 12]);
        thread(9, "kafka-scheduler", 70, 5);
        look(&mut threads);
        assert_eq!(bytes(&threads.reads().after), [31, 12]);
        assert_eq!(threads.seen.len(), 2);
        fs::remove_dir_all(tasks.join("8")).unwrap();
        thread(3, "log-recovery-/v", 60, 20);
        look(&mut threads);
        assert_eq!((threads.alive(), bytes(&threads.reads().after)), (1, vec![31, 20]));
        for _ in 0..NAME_POLLS {
            look(&mut threads);
        }
        assert_eq!(threads.others.get(&7), Some(&NAME_POLLS));
    }

    #[test]
    fn an_exited_process_is_not_running() {
        let proc = Path::new("/proc");
        let life = ProcessIdentity::of(proc, std::process::id()).unwrap();
        assert!(life.is_running(proc));
        let mut child = std::process::Command::new("true").spawn().unwrap();
        let life = ProcessIdentity::of(proc, child.id());
        child.wait().unwrap();
        assert!(life.is_none_or(|life| !life.is_running(proc)));
        let tmp = tempfile::tempdir().unwrap();
        let dir = tmp.path().join("5");
        fs::create_dir_all(&dir).unwrap();
        fs::write(dir.join("stat"), "5 (a) b) S 1 5 5 0 -1 4 0 0 0 0 1 2 0 0 20 0 9 0 777 1 1").unwrap();
        let life = ProcessIdentity::of(tmp.path(), 5).unwrap();
        assert_eq!((life.pid, life.started), (5, 777));
    }
}
