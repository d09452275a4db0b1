//! Finds out what the process that holds the log dirs is doing: starting, shutting down, or running a job of krescue.
//!
//! The progress of a startup is sampled for about a second.

use std::collections::HashSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::background::broker_process;
use super::setup::{PROC, WatchSetup, loaded_dirs, open_server_log, start_watch, stray_filter};
use crate::host::launch::server_log_of_process;
use crate::host::ports::{client_ports, serving_ports};
use crate::host::{Host, HostBrokerState};
use crate::observe::server_log::{LineTime, ServerLogReader, StartupEvent};
use crate::observe::{LogOrigin, ProcessIdentity, StartupReport, is_listening};
use crate::ops::{clock, simulation};
use crate::plan::RecoveryPlan;
use crate::terms::Timestamp;

/// How long the startup is sampled. Measuring a rate needs most of this time.
const SAMPLE_TIME: Duration = Duration::from_millis(1200);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The name of the thread that runs Kafka's shutdown, as far as the kernel keeps it. The JVM starts it only then.
const SHUTDOWN_THREAD: &str = "kafka-shutdown-";
/// The most bytes of the server log that one poll for a shutdown reads, from its end.
const MAX_READ_BYTES: u64 = 1 << 20;

#[derive(Debug)]
pub(crate) enum StartupProbe {
    Starting(Box<StartupReport>),
    /// The broker is stopped, or up.
    NotStarting,
    /// A signal has ended the startup, but the process continues its recovery.
    StoppedInRecovery,
    Unknown,
}

impl StartupProbe {
    /// Returns whether the broker is starting; `None` if that is unknown.
    pub(crate) fn is_starting(&self) -> Option<bool> {
        match self {
            Self::Starting(_) => Some(true),
            Self::NotStarting | Self::StoppedInRecovery => Some(false),
            Self::Unknown => None,
        }
    }
}

/// Returns the broker's process while it has not opened a client port, and else what is known without a sample.
pub(crate) fn starting_process(host: &Host) -> Result<ProcessIdentity, StartupProbe> {
    if host.broker_state.is_down() {
        return Err(StartupProbe::NotStarting);
    }
    let process = broker_process(host.broker_state.pid()).ok_or(StartupProbe::Unknown)?;
    // Do not read the server log of a broker that is up, because it may be long.
    let ports = serving_ports(&host.candidate.broker);
    if !ports.is_empty() && is_listening(Path::new(PROC), process.pid, &ports) {
        return Err(StartupProbe::NotStarting);
    }
    // A dedicated controller loads no partitions, so its startup has no progress.
    if client_ports(&host.candidate.broker).is_empty() {
        return Err(StartupProbe::Unknown);
    }
    Ok(process)
}

/// Samples the startup of the running broker. `plan` provides the names and sizes of its segments. `is_forbidden` means
/// that the check has found a reason against this startup. It then gets only one poll, because its rate does not
/// matter.
pub(crate) fn probe_startup(host: &Host, plan: &RecoveryPlan, is_forbidden: bool) -> StartupProbe {
    let process = match starting_process(host) {
        Ok(process) => process,
        Err(result) => return result,
    };
    let Ok(mut watch) = start_watch(WatchSetup {
        process: Some(process),
        log: open_server_log(process),
        origin: LogOrigin::Own,
        dirs: Some(loaded_dirs(plan, &host.launch)),
        ports: client_ports(&host.candidate.broker),
        agents: vec![],
    }) else {
        return StartupProbe::Unknown;
    };
    watch.stray_filter = stray_filter(host);
    let begin = Instant::now();
    let mut last: Option<StartupReport> = None;
    while begin.elapsed() < SAMPLE_TIME {
        let timeout = watch.wait_for_poll(POLL_INTERVAL);
        let Ok(mut report) = watch.poll(clock::now(), timeout) else {
            return StartupProbe::Unknown;
        };
        if report.as_ref().is_some_and(StartupReport::was_stopped_in_recovery) {
            return StartupProbe::StoppedInRecovery;
        }
        if report.as_ref().is_some_and(|report| report.end.is_some()) {
            return StartupProbe::NotStarting;
        }
        if let (Some(new), Some(old)) = (&mut report, &mut last) {
            // The watch reports these only once.
            new.history = new.history.take().or(old.history.take());
            new.troubles.splice(0..0, old.troubles.drain(..));
        }
        last = report.or(last);
        if is_forbidden {
            break;
        }
    }
    last.map_or(StartupProbe::Unknown, |report| StartupProbe::Starting(Box::new(report)))
}

/// Returns when the process that holds the log dirs began.
pub(crate) fn process_start(host: &Host) -> Option<Timestamp> {
    let proc = Path::new(PROC);
    ProcessIdentity::read(proc, host.broker_state.pid()?)?.began_ms(proc).map(Timestamp)
}

pub(crate) fn process_age_ms(host: &Host) -> Option<i64> {
    Some(clock::now().0 - process_start(host)?.0)
}

/// Watches a broker's process for the start of its shutdown.
#[derive(Debug)]
pub(crate) struct ShutdownWatch {
    process: ProcessIdentity,
    last_threads: HashSet<OsString>,
    /// The thread ids of the poll before it, which are old enough to have their final name.
    named_threads: HashSet<OsString>,
    log: Option<PathBuf>,
    log_inode: u64,
    log_position: u64,
    reader: ServerLogReader,
    polls: u32,
    /// The last signal in the log, unless a process has started after it.
    signal: Option<LineTime>,
    has_shutdown_thread: bool,
}

impl ShutdownWatch {
    pub(crate) fn new(process: ProcessIdentity) -> Self {
        Self {
            process,
            last_threads: HashSet::new(),
            named_threads: HashSet::new(),
            log: None,
            log_inode: 0,
            log_position: 0,
            reader: ServerLogReader::new(),
            polls: 0,
            signal: None,
            has_shutdown_thread: false,
        }
    }

    /// Returns whether the shutdown has begun.
    pub(crate) fn poll(&mut self) -> bool {
        self.polls = self.polls.saturating_add(1);
        // The log is searched for in polls 1, 2, 4, 8 and so on. The process opens it in its first seconds, and a
        // search reads the links of all its files.
        if self.polls.is_power_of_two() {
            self.log = server_log_of_process(self.process.pid).ok().flatten();
        }
        self.has_shutdown_thread |= self.find_shutdown_thread();
        self.has_shutdown_thread || self.has_logged_signal() == Some(true)
    }

    /// Checks whether Kafka's shutdown thread exists. A thread gets its name a moment after it starts, so each one is
    /// read in two polls, and then no more.
    fn find_shutdown_thread(&mut self) -> bool {
        let tasks = Path::new(PROC).join(self.process.pid.to_string()).join("task");
        let entries = fs::read_dir(&tasks).into_iter().flatten().flatten();
        let threads: HashSet<OsString> = entries.map(|task| task.file_name()).collect();
        let name = |id: &OsString| fs::read_to_string(tasks.join(id).join("comm")).unwrap_or_default();
        let found = threads.difference(&self.named_threads).any(|id| name(id).starts_with(SHUTDOWN_THREAD));
        self.named_threads = std::mem::replace(&mut self.last_threads, threads);
        found
    }

    /// Reads the new end of the server log, and checks whether it shows a signal that came after this process began.
    fn has_logged_signal(&mut self) -> Option<bool> {
        let mut file = File::open(self.log.as_ref()?).ok()?;
        let meta = file.metadata().ok()?;
        let is_same_file = self.log_inode == meta.ino() && self.log_position <= meta.len();
        let unread_from = if is_same_file { self.log_position } else { 0 };
        let from = unread_from.max(meta.len().saturating_sub(MAX_READ_BYTES));
        file.seek(SeekFrom::Start(from)).ok()?;
        let mut text = Vec::new();
        file.take(MAX_READ_BYTES).read_to_end(&mut text).ok()?;
        self.log_inode = meta.ino();
        self.log_position = from + text.len() as u64;
        self.reader.feed(&text, |logged| match logged.event {
            StartupEvent::Signal(_) => self.signal = Some(logged.time),
            StartupEvent::ProcessStarted => self.signal = None,
            _ => {}
        });
        // The log also has the shutdown of the previous process.
        let zone = LineTime::utc_offset_from_mtime(self.reader.last_time()?, meta.mtime() * 1000);
        Some(self.signal?.0 - zone > self.process.began_ms(Path::new(PROC))?)
    }
}

/// Returns the pid of another krescue that has locked a log dir. The kernel does not name the holder of such a lock.
pub(crate) fn locking_krescue(broker_state: &HostBrokerState) -> Option<u32> {
    let HostBrokerState::Running { pid: None, locked_dirs, .. } = broker_state else {
        return None;
    };
    // A demo's krescue holds the locks for its simulated broker, and must count as that broker.
    if simulation::is_running_elsewhere() {
        return None;
    }
    let locks: Vec<PathBuf> = locked_dirs.iter().filter_map(|dir| dir.join(".lock").canonicalize().ok()).collect();
    let program = |dir: &Path| Some(fs::read_link(dir.join("exe")).ok()?.file_name()?.to_owned());
    let own_program = program(&Path::new(PROC).join("self"));
    fs::read_dir(PROC).ok()?.flatten().find_map(|entry| {
        let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
        if pid == std::process::id() {
            return None;
        }
        let name = program(&entry.path())?;
        if name != "krescue" && Some(name) != own_program {
            return None;
        }
        let mut open = fs::read_dir(entry.path().join("fd")).ok()?.flatten();
        // A reader of the lock has the file open too, but only for a moment.
        let has_lock = open.any(|fd| fs::read_link(fd.path()).is_ok_and(|target| locks.contains(&target)));
        has_lock.then_some(pid)
    })
}
