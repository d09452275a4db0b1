//! Finds out whether the process that holds the log dirs is shutting down, or is a job of krescue.

use std::collections::HashSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::setup::PROC;
use crate::host::Presence;
use crate::host::launch::log_of_process;
use crate::observe::ProcessIdentity;
use crate::observe::server_log::{BootEvent, LineTime, LogReader};

/// The name of the thread that runs Kafka's shutdown, as far as the kernel keeps it. The JVM starts it only then.
const SHUTDOWN_THREAD: &str = "kafka-shutdown-";
/// The most bytes of the log that one poll reads, from its end.
const MAX_READ: u64 = 1 << 20;

/// Watches a broker's process for the start of its shutdown.
#[derive(Debug)]
pub(crate) struct ShutdownWatch {
    process: ProcessIdentity,
    /// The threads of the last poll, and those among them that are old enough to have their final name.
    threads: (HashSet<OsString>, HashSet<OsString>),
    log: Option<PathBuf>,
    /// The inode of the log and the position in it.
    position: (u64, u64),
    reader: LogReader,
    polls: u32,
    /// The last signal in the log, unless a process has started after it.
    signal: Option<LineTime>,
    has_shutdown_thread: bool,
}

impl ShutdownWatch {
    pub(crate) fn new(process: ProcessIdentity) -> Self {
        Self {
            process,
            threads: Default::default(),
            log: None,
            position: (0, 0),
            reader: LogReader::new(),
            polls: 0,
            signal: None,
            has_shutdown_thread: false,
        }
    }

    /// Returns whether the shutdown has begun.
    pub(crate) fn poll(&mut self) -> bool {
        self.polls = self.polls.saturating_add(1);
        // The process opens its log in its first seconds, and a search reads the links of all its files.
        if self.polls.is_power_of_two() {
            self.log = log_of_process(self.process.pid).ok().flatten();
        }
        self.has_shutdown_thread |= self.find_shutdown_thread();
        self.has_shutdown_thread || self.has_logged_signal() == Some(true)
    }

    fn find_shutdown_thread(&mut self) -> bool {
        let tasks = Path::new(PROC).join(self.process.pid.to_string()).join("task");
        let entries = fs::read_dir(&tasks).into_iter().flatten().flatten();
        let now: HashSet<OsString> = entries.map(|task| task.file_name()).collect();
        let (before, named) = std::mem::take(&mut self.threads);
        let name = |id: &OsString| fs::read_to_string(tasks.join(id).join("comm")).unwrap_or_default();
        let found = now.difference(&named).any(|id| name(id).starts_with(SHUTDOWN_THREAD));
        self.threads = (now, before);
        found
    }

    fn has_logged_signal(&mut self) -> Option<bool> {
        let mut file = File::open(self.log.as_ref()?).ok()?;
        let meta = file.metadata().ok()?;
        let (inode, position) = self.position;
        let is_same = inode == meta.ino() && position <= meta.len();
        let from = (position * u64::from(is_same)).max(meta.len().saturating_sub(MAX_READ));
        file.seek(SeekFrom::Start(from)).ok()?;
        let mut text = Vec::new();
        file.take(MAX_READ).read_to_end(&mut text).ok()?;
        self.position = (meta.ino(), from + text.len() as u64);
        self.reader.feed(&text, |logged| match logged.event {
            BootEvent::Signal(_) => self.signal = Some(logged.time),
            BootEvent::ProcessStarted => self.signal = None,
            _ => {}
        });
        // The log also has the shutdown of the previous process.
        let zone = LineTime::zone_of(self.reader.last_time()?, meta.mtime() * 1000);
        Some(self.signal?.0 - zone > self.process.began_ms(Path::new(PROC))?)
    }
}

/// Returns the id of another krescue that has the lock of a log dir. The kernel does not name the holder of such a lock.
pub(crate) fn locking_krescue(presence: &Presence) -> Option<u32> {
    let Presence::Running { pid: None, locked, .. } = presence else {
        return None;
    };
    if crate::ops::simulation::shared::is_running_elsewhere() {
        return None;
    }
    let locks: Vec<PathBuf> = locked.iter().filter_map(|dir| dir.join(".lock").canonicalize().ok()).collect();
    let program = |dir: &Path| Some(fs::read_link(dir.join("exe")).ok()?.file_name()?.to_owned());
    let own = program(&Path::new(PROC).join("self"));
    fs::read_dir(PROC).ok()?.flatten().find_map(|entry| {
        let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
        if pid == std::process::id() {
            return None;
        }
        let name = program(&entry.path())?;
        if name != "krescue" && Some(name) != own {
            return None;
        }
        let mut open = fs::read_dir(entry.path().join("fd")).ok()?.flatten();
        // A reader of the lock has the file open too, but only for a moment.
        let has_lock = open.any(|fd| fs::read_link(fd.path()).is_ok_and(|target| locks.contains(&target)));
        has_lock.then_some(pid)
    })
}
