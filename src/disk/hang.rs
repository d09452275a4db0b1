//! Keeps a disk that stops answering from stopping krescue.
//!
//! No signal ends a call that waits for a disk. A call that may wait therefore runs on a helper thread, which the
//! caller abandons after a timeout. That costs two thread switches, so [`GuardLevel`] limits it to the calls that are
//! likely to wait.
//!
//! A watchdog names any other call that hangs on a log dir. `/proc` shows the system call in which each thread waits,
//! so the calls themselves pay nothing for this.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::ffi::{CStr, OsStr};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, Once, PoisonError, RwLock, Weak};
use std::time::Duration;
use std::{fs, io};

use nix::libc;
use nix::sys::signal::{SigSet, SigmaskHow};

use super::error::{DiskAction, DiskError};
use super::plain_file;
use super::volume::Volume;
use crate::format::file_name::META_PROPERTIES;
use crate::terms::{DISK_HANGS, FileError, IoFailure};

/// Waits are counted in ticks, so that a suspended process does not blame the disk.
const TICK: Duration = Duration::from_secs(1);
const TIMEOUT_TICKS: u32 = 7;
/// The timeout of a thread in the idle I/O class, which a busy disk serves last.
const IDLE_TIMEOUT_TICKS: u32 = 40;
/// The timeout while another call on the same log dir is stuck.
const SHORT_TIMEOUT_TICKS: u32 = 1;
/// With this many stuck calls, the whole log dir is given up until one of them returns.
const MAX_STUCK_CALLS: usize = 3;
const HELPER_NAME: &str = "krescue-disk";

/// How closely a log dir is guarded: which calls on it run on a helper thread. Each level includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum GuardLevel {
    /// Reads that miss the page cache.
    UncachedReads,
    /// All reads and listings, for a disk that is known to fail.
    Failing,
    /// Every call, for FUSE and network file systems, which ask their server each time.
    Remote,
}

/// A call that has not returned.
struct StuckCall {
    path: PathBuf,
    log_dir: PathBuf,
    /// The helper thread keeps this alive until the call returns.
    running: Weak<()>,
}

/// The cause in the error of a call that was abandoned, or not made.
#[derive(Debug, PartialEq, thiserror::Error)]
enum Hang {
    #[error("{DISK_HANGS} (no answer within {0} s)")]
    Timeout(u32),
    #[error("{DISK_HANGS} (an earlier call has not returned)")]
    EarlierCallStuck,
}

type Reporter = Arc<dyn Fn(String) + Send + Sync>;
type Call = Box<dyn FnOnce() + Send>;

static WATCHED_DIRS: RwLock<Vec<(PathBuf, GuardLevel)>> = RwLock::new(Vec::new());
static STUCK_CALLS: Mutex<Vec<StuckCall>> = Mutex::new(Vec::new());
/// Whether `STUCK_CALLS` may have entries. It saves healthy calls from taking that lock.
static HAS_STUCK: AtomicBool = AtomicBool::new(false);
static WATCHDOG: Once = Once::new();
static REPORTER: Mutex<Option<Reporter>> = Mutex::new(None);

thread_local! {
    static HELPER: RefCell<Option<Sender<Call>>> = const { RefCell::new(None) };
    static IS_HELPER: Cell<bool> = const { Cell::new(false) };
    static IS_IDLE_READER: Cell<bool> = const { Cell::new(false) };
}

/// Sets the function that receives a sentence about each call that hangs, at the moment when that is noticed.
pub(crate) fn report_hangs_to(report: impl Fn(String) + Send + Sync + 'static) {
    *REPORTER.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(report));
}

fn reporter() -> Option<Reporter> {
    REPORTER.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Reports a call that has waited for `seconds`. `effect` says what krescue does about it.
fn report(log_dir: &Path, action: DiskAction, path: &Path, seconds: u32, effect: &str) {
    let log_dir = log_dir.display();
    let path = path.display();
    let text = format!(
        "The disk of {log_dir} hangs: an attempt to {action} {path} got no answer within {seconds} s. {effect}"
    );
    tracing::debug!(target: "engine", "{text}");
    if let Some(report) = reporter() {
        report(text);
    }
}

/// Starts to guard the calls on `log_dirs`, and tests their disks. Returns the error of each log dir that hangs.
pub(crate) fn watch_log_dirs(log_dirs: &[PathBuf]) -> Vec<DiskError> {
    for dir in log_dirs {
        raise_guard_level(dir, GuardLevel::UncachedReads);
    }
    if reporter().is_some() {
        WATCHDOG.call_once(|| drop(spawn_without_signals("krescue-watch", run_watchdog)));
    }
    let probe_error = |dir: &PathBuf| {
        let error = run_on_helper(DiskAction::Read, dir, probe).err()?;
        Some(DiskError::new(DiskAction::Read, dir, error))
    };
    std::thread::scope(|scope| {
        let probes: Vec<_> = log_dirs.iter().map(|dir| scope.spawn(move || probe_error(dir))).collect();
        let errors = probes.into_iter().filter_map(|thread| thread.join().ok()?);
        errors.filter(DiskError::is_hang).collect()
    })
}

/// Makes the disk answer once, even if everything is cached. Errors are left to the code that needs the files.
fn probe(log_dir: &Path) {
    let is_remote = |volume: Volume| volume.is_network() || volume.fs_type.starts_with("fuse");
    if Volume::of(log_dir).is_ok_and(is_remote) {
        raise_guard_level(log_dir, GuardLevel::Remote);
    }
    let _ = fs::read_dir(log_dir).map(|mut entries| entries.next());
    let meta = log_dir.join(META_PROPERTIES);
    if super::check_container_links(&meta).is_ok()
        && let Ok(file) = plain_file::open_direct(&meta)
    {
        let _ = plain_file::read_pages(&file, &mut [0], 0);
    }
}

/// Guards every read and listing of a log dir whose disk is known to fail.
pub(crate) fn watch_failing_dir(log_dir: &Path) {
    raise_guard_level(log_dir, GuardLevel::Failing);
}

/// Starts to guard `log_dir` at `level`, or raises its level. A level is never lowered.
fn raise_guard_level(log_dir: &Path, level: GuardLevel) {
    let mut watched = WATCHED_DIRS.write().unwrap_or_else(PoisonError::into_inner);
    match watched.iter_mut().find(|(dir, _)| dir == log_dir) {
        Some((_, current)) => *current = level.max(*current),
        None => watched.push((log_dir.to_owned(), level)),
    }
}

/// Checks whether `path` is `dir` or is spelled as a path below it.
fn is_inside(path: &Path, dir: &Path) -> bool {
    // Comparing bytes is several times faster than comparing components, and every call on a file gets here.
    let [path, dir] = [path, dir].map(|path| path.as_os_str().as_encoded_bytes());
    let rest = path.strip_prefix(dir.strip_suffix(b"/").unwrap_or(dir));
    rest.is_some_and(|rest| matches!(rest.first(), None | Some(b'/')))
}

/// Calls `map` with the watched log dir that contains `path`, and with its level.
fn map_watched_dir<T>(path: &Path, map: impl FnOnce(&Path, GuardLevel) -> T) -> Option<T> {
    let watched = WATCHED_DIRS.read().unwrap_or_else(PoisonError::into_inner);
    let (dir, level) = watched.iter().find(|(dir, _)| is_inside(path, dir))?;
    Some(map(dir, *level))
}

/// Returns the watched log dir that contains `path`.
fn log_dir_of(path: &Path) -> Option<PathBuf> {
    map_watched_dir(path, |dir, _| dir.to_owned())
}

/// Returns which calls on `path` run on a helper thread, or `None` if none does.
pub(super) fn guard_level_of(path: &Path) -> Option<GuardLevel> {
    let level = map_watched_dir(path, |_, level| level)?;
    if IS_HELPER.get() {
        return None;
    }
    // While a call on this log dir is stuck, any other call on it is likely to hang too.
    let is_stuck = HAS_STUCK.load(Ordering::Relaxed) && count_stuck_calls(path) != Ok(0);
    Some(if is_stuck { GuardLevel::Remote } else { level })
}

/// Moves the calling thread to the idle I/O class (`ioprio_set(2)`), so that it reads only when the disk is otherwise
/// idle, and gives its calls a longer timeout. A system without I/O classes ignores the class.
#[expect(unsafe_code, reason = "no crate in use wraps this system call")]
pub(crate) fn become_idle_reader() {
    const WHO_PROCESS: libc::c_int = 1;
    const THIS_THREAD: libc::c_int = 0;
    const CLASS_IDLE: libc::c_int = 3 << 13;
    IS_IDLE_READER.set(true);
    // SAFETY: the call takes three numbers and touches no memory of ours.
    let _ = unsafe { libc::syscall(libc::SYS_ioprio_set, WHO_PROCESS, THIS_THREAD, CLASS_IDLE) };
}

/// Runs `call` directly, or on a helper thread with a timeout if the log dir of `path` is guarded at `min_level` or
/// higher. A `stat` passes `GuardLevel::Remote`, for example, and so runs directly on a healthy local disk.
pub(super) fn run_guarded<T: Send + 'static>(
    min_level: GuardLevel,
    action: DiskAction,
    path: &Path,
    call: impl FnOnce(&Path) -> T + Send + 'static,
) -> io::Result<T> {
    if guard_level_of(path) >= Some(min_level) { run_on_helper(action, path, call) } else { Ok(call(path)) }
}

/// Runs `call`, which inspects `path`. The result is `None` if its disk hangs.
pub(crate) fn unless_hung<T: Send + 'static>(path: &Path, call: impl FnOnce(&Path) -> T + Send + 'static) -> Option<T> {
    run_guarded(GuardLevel::Remote, DiskAction::Stat, path, call).ok()
}

/// Works like [`unless_hung`], but always on a helper thread. It is for an absolute path that is not watched yet.
pub(crate) fn run_with_timeout<T: Send + 'static>(
    path: &Path,
    call: impl FnOnce(&Path) -> T + Send + 'static,
) -> Option<T> {
    run_on_helper(DiskAction::Stat, path, call).ok()
}

/// Checks whether `path` is a directory on a disk that answers.
pub(crate) fn is_answering_dir(path: &Path) -> bool {
    unless_hung(path, Path::is_dir) == Some(true)
}

/// Counts the stuck calls in the log dir of `path`. Fails if there are `MAX_STUCK_CALLS` of them, or if one is on
/// `path` or on a directory above it.
fn count_stuck_calls(path: &Path) -> Result<usize, Hang> {
    let mut stuck = STUCK_CALLS.lock().unwrap_or_else(PoisonError::into_inner);
    stuck.retain(|call| call.running.strong_count() > 0);
    HAS_STUCK.store(!stuck.is_empty(), Ordering::Relaxed);
    let mut in_log_dir = stuck.iter().filter(|call| path.starts_with(&call.log_dir));
    let count = in_log_dir.clone().count();
    let is_blocked = count >= MAX_STUCK_CALLS || in_log_dir.any(|call| path.starts_with(&call.path));
    if is_blocked { Err(Hang::EarlierCallStuck) } else { Ok(count) }
}

/// Runs `call` on this thread's helper, and abandons it if it does not return in time.
pub(super) fn run_on_helper<T: Send + 'static>(
    action: DiskAction,
    path: &Path,
    call: impl FnOnce(&Path) -> T + Send + 'static,
) -> io::Result<T> {
    let timed_out = |cause: Hang| io::Error::new(io::ErrorKind::TimedOut, cause);
    let ticks = match count_stuck_calls(path).map_err(timed_out)? {
        0 if IS_IDLE_READER.get() => IDLE_TIMEOUT_TICKS,
        0 => TIMEOUT_TICKS,
        _ => SHORT_TIMEOUT_TICKS,
    };
    let (result_sender, result_receiver) = mpsc::sync_channel(1);
    let running = Arc::new(());
    let owned_path = path.to_owned();
    let still_running = Arc::downgrade(&running);
    // The helper is put back only if it answers. After a timeout, the next call starts a new one.
    let helper = HELPER.take().map_or_else(start_helper, Ok)?;
    let sent = helper.send(Box::new(move || {
        let _ = result_sender.send(call(&owned_path));
        drop(running);
    }));
    let crashed = || io::Error::other("a helper thread crashed");
    sent.map_err(|_| crashed())?;
    for _ in 0..ticks {
        match result_receiver.recv_timeout(TICK) {
            Ok(result) => {
                HELPER.set(Some(helper));
                return Ok(result);
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Err(crashed()),
        }
    }
    let log_dir = log_dir_of(path).unwrap_or_else(|| path.to_owned());
    let mut stuck = STUCK_CALLS.lock().unwrap_or_else(PoisonError::into_inner);
    let is_first_in_log_dir = stuck.iter().all(|call| call.log_dir != log_dir);
    stuck.push(StuckCall { path: path.to_owned(), log_dir: log_dir.clone(), running: still_running });
    HAS_STUCK.store(true, Ordering::Relaxed);
    drop(stuck);
    if is_first_in_log_dir {
        report(&log_dir, action, path, ticks, "krescue goes on without it.");
    }
    Err(timed_out(Hang::Timeout(ticks)))
}

fn start_helper() -> io::Result<Sender<Call>> {
    let (sender, calls) = mpsc::channel::<Call>();
    spawn_without_signals(HELPER_NAME, move || {
        IS_HELPER.set(true);
        for call in calls {
            call();
        }
    })?;
    Ok(sender)
}

/// Starts a thread that receives no signal, because other threads wait for those.
pub(crate) fn spawn_without_signals(name: &str, run: impl FnOnce() + Send + 'static) -> io::Result<()> {
    let mask = SigSet::all().thread_swap_mask(SigmaskHow::SIG_BLOCK)?;
    let spawned = std::thread::Builder::new().name(name.to_owned()).spawn(run);
    mask.thread_set_mask()?;
    spawned.map(drop)
}

/// Checks whether a call is stuck. The kernel then keeps this process until the call returns.
pub(crate) fn has_stuck_call() -> bool {
    let stuck = STUCK_CALLS.lock().unwrap_or_else(PoisonError::into_inner);
    stuck.iter().any(|call| call.running.strong_count() > 0)
}

impl IoFailure {
    /// Returns `None` if `error` is neither an errno nor a hang, and wraps no [`FileError`] that is one.
    pub(crate) fn of(error: &io::Error) -> Option<Self> {
        match error.get_ref() {
            Some(cause) if cause.is::<Hang>() => Some(Self::Hang),
            Some(cause) => cause.downcast_ref::<FileError>()?.failure,
            None => error.raw_os_error().map(Self::Errno),
        }
    }
}

impl DiskError {
    fn hang(&self) -> Option<&Hang> {
        self.source.get_ref()?.downcast_ref()
    }

    pub(crate) fn is_hang(&self) -> bool {
        self.hang().is_some()
    }

    /// Checks whether the call was not even made, because an earlier one hangs.
    pub(crate) fn was_skipped(&self) -> bool {
        matches!(self.hang(), Some(Hang::EarlierCallStuck))
    }
}

/// How the arguments of a system call name its file.
#[derive(Clone, Copy)]
enum FileArgument {
    Descriptor,
    Path,
    /// By the descriptor of a directory, and a path that may be relative to it.
    DirAndPath,
}

/// The system calls that the watchdog looks for. A sync is left out, because it can take minutes on a healthy disk.
const WATCHED_CALLS: &[(libc::c_long, DiskAction, FileArgument)] = &[
    (libc::SYS_read, DiskAction::Read, FileArgument::Descriptor),
    (libc::SYS_pread64, DiskAction::Read, FileArgument::Descriptor),
    (libc::SYS_write, DiskAction::Write, FileArgument::Descriptor),
    (libc::SYS_pwrite64, DiskAction::Write, FileArgument::Descriptor),
    (libc::SYS_getdents64, DiskAction::List, FileArgument::Descriptor),
    (libc::SYS_statfs, DiskAction::Stat, FileArgument::Path),
    (libc::SYS_openat, DiskAction::Open, FileArgument::DirAndPath),
    (libc::SYS_openat2, DiskAction::Open, FileArgument::DirAndPath),
    (libc::SYS_fstat, DiskAction::Stat, FileArgument::Descriptor),
    (libc::SYS_statx, DiskAction::Stat, FileArgument::DirAndPath),
    (libc::SYS_readlinkat, DiskAction::Stat, FileArgument::DirAndPath),
    #[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
    (libc::SYS_newfstatat, DiskAction::Stat, FileArgument::DirAndPath),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_open, DiskAction::Open, FileArgument::Path),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_readlink, DiskAction::Stat, FileArgument::Path),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_renameat, DiskAction::Rename, FileArgument::DirAndPath),
];

/// A thread that waits in a call. Two equal values mean that it has not run in between.
#[derive(Debug, PartialEq, Eq, Hash)]
struct BlockedCall {
    action: DiskAction,
    path: PathBuf,
    task: PathBuf,
    /// The thread's counters of context switches.
    switches: String,
}

/// Checks this process's threads at each tick, and reports a call on a log dir that has waited for `TIMEOUT_TICKS`.
fn run_watchdog() {
    let mut waited_ticks: HashMap<BlockedCall, u32> = HashMap::new();
    loop {
        std::thread::sleep(TICK);
        let tasks = fs::read_dir("/proc/self/task").into_iter().flatten();
        let waits = tasks.flatten().filter_map(|task| blocked_call_of(&task.path()));
        let counted = waits.map(|wait| {
            let ticks = waited_ticks.get(&wait).map_or(0, |ticks| ticks.saturating_add(1));
            (wait, ticks)
        });
        waited_ticks = counted.collect();
        if let Some((wait, _)) = waited_ticks.iter().find(|(_, ticks)| **ticks == TIMEOUT_TICKS)
            && let Some(log_dir) = log_dir_of(&wait.path)
        {
            let effect =
                "krescue cannot cancel this call. To work without this disk, name the other log dirs with --log-dirs.";
            report(&log_dir, wait.action, &wait.path, TIMEOUT_TICKS, effect);
        }
    }
}

/// Returns the call on a file in which a thread waits. `task` is the thread's directory in `/proc`. A helper thread
/// gives `None`, because its caller reports the hang.
fn blocked_call_of(task: &Path) -> Option<BlockedCall> {
    let line = fs::read_to_string(task.join("syscall")).ok()?;
    let mut words = line.split(' ');
    let number: libc::c_long = words.next()?.parse().ok()?;
    let (_, action, file_argument) = *WATCHED_CALLS.iter().find(|(call, ..)| *call == number)?;
    let mut next_argument = || u64::from_str_radix(words.next()?.strip_prefix("0x")?, 16).ok();
    let path_of_descriptor = |descriptor: u64| fs::read_link(format!("/proc/self/fd/{descriptor}")).ok();
    let path = match file_argument {
        FileArgument::Descriptor => path_of_descriptor(next_argument()?)?,
        FileArgument::Path => read_path_at(next_argument()?)?,
        FileArgument::DirAndPath => {
            path_of_descriptor(next_argument()?).unwrap_or_default().join(read_path_at(next_argument()?)?)
        }
    };
    let thread_name = fs::read_to_string(task.join("comm")).ok()?;
    let status = fs::read_to_string(task.join("status")).ok()?;
    let switches = status.lines().filter(|line| line.contains("ctxt_switches"));
    (thread_name.trim_end() != HELPER_NAME).then(|| BlockedCall {
        action,
        path,
        task: task.to_owned(),
        switches: switches.collect(),
    })
}

/// Reads a string of this process through the kernel, which is safe even if the call has returned and freed it.
fn read_path_at(address: u64) -> Option<PathBuf> {
    let mut bytes = [0; 4096];
    let memory = fs::File::open("/proc/self/mem").ok()?;
    memory.read_at(&mut bytes, address).ok()?;
    let text = CStr::from_bytes_until_nul(&bytes).ok()?;
    Some(OsStr::from_bytes(text.to_bytes()).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stuck_call_blocks_only_its_path_and_only_until_it_returns() {
        let dir = Path::new("/no/such/disk");
        watch_failing_dir(dir);
        let list = |name: &str| {
            let path = dir.join(name);
            run_guarded(GuardLevel::Failing, DiskAction::List, &path, |_| ())
                .map_err(DiskError::of(DiskAction::List, &path))
        };
        let (release, released) = mpsc::channel::<()>();
        let path = dir.join("t-0");
        let stuck = run_on_helper(DiskAction::List, &path, move |_| released.recv().ok());
        let error = DiskError::new(DiskAction::List, &path, stuck.unwrap_err());
        assert!(error.is_hang() && !error.was_skipped());
        assert!(list("t-0/0.log").unwrap_err().was_skipped());
        list("t-1").unwrap();
        drop(release);
        while list("t-0").is_err() {
            std::thread::yield_now();
        }
    }

    #[test]
    fn a_log_dir_does_not_contain_a_sibling_with_a_longer_name() {
        raise_guard_level(Path::new("/no/such/data1/"), GuardLevel::Remote);
        let care = |path| guard_level_of(Path::new(path));
        assert_eq!(care("/no/such/data1/t-0"), Some(GuardLevel::Remote));
        assert_eq!(care("/no/such/data1"), Some(GuardLevel::Remote));
        assert_eq!(care("/no/such/data10/t-0"), None);
    }

    #[test]
    fn a_thread_that_waits_for_a_file_is_found_with_its_path() {
        let dir = tempfile::tempdir().unwrap();
        let fifo = dir.path().join("fifo");
        nix::unistd::mkfifo(&fifo, nix::sys::stat::Mode::S_IRWXU).unwrap();
        std::thread::scope(|scope| {
            scope.spawn(|| fs::File::open(&fifo).unwrap());
            let find = || {
                let tasks = fs::read_dir("/proc/self/task").unwrap().flatten();
                let mut waits = tasks.filter_map(|task| blocked_call_of(&task.path()));
                waits.find(|wait| wait.path == fifo)
            };
            let wait = std::iter::repeat_with(find).take(100_000).flatten().next();
            fs::File::create(&fifo).unwrap();
            assert_eq!(wait.unwrap().action, DiskAction::Open);
        });
    }

    #[expect(unsafe_code, reason = "no crate in use wraps this system call")]
    fn class_of_this_thread() -> libc::c_long {
        const WHO_PROCESS: libc::c_int = 1;
        // SAFETY: the call takes two numbers and touches no memory of ours.
        let priority = unsafe { libc::syscall(libc::SYS_ioprio_get, WHO_PROCESS, 0) };
        assert!(priority >= 0, "{}", io::Error::last_os_error());
        priority >> 13
    }

    #[test]
    fn only_the_calling_thread_gets_the_idle_class() {
        const IDLE: libc::c_long = 3;
        let before = class_of_this_thread();
        assert_ne!(before, IDLE);
        let reader = std::thread::spawn(|| {
            become_idle_reader();
            class_of_this_thread()
        });
        assert_eq!(reader.join().unwrap(), IDLE);
        assert_eq!(class_of_this_thread(), before);
    }
}
