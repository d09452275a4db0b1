//! Names a call that hangs on a log dir although it does not run on a [helper thread](super::hang).
//!
//! `/proc` shows the system call in which each thread waits, so the calls themselves pay nothing for this.

use std::collections::HashMap;
use std::ffi::{CStr, OsStr};
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Once;

use nix::libc;

use super::error::DiskAction;
use super::hang::{HELPER_NAME, TICK, TIMEOUT_TICKS, log_dir_of, report, spawn_without_signals};

/// How the arguments of a system call name its file.
#[derive(Clone, Copy)]
enum Named {
    Descriptor,
    Path,
    /// By the descriptor of a directory, and a path that may be relative to it.
    At,
}

/// A sync is left out, because it can take minutes on a healthy disk.
const CALLS: &[(libc::c_long, DiskAction, Named)] = &[
    (libc::SYS_read, DiskAction::Read, Named::Descriptor),
    (libc::SYS_pread64, DiskAction::Read, Named::Descriptor),
    (libc::SYS_write, DiskAction::Write, Named::Descriptor),
    (libc::SYS_pwrite64, DiskAction::Write, Named::Descriptor),
    (libc::SYS_getdents64, DiskAction::List, Named::Descriptor),
    (libc::SYS_statfs, DiskAction::Stat, Named::Path),
    (libc::SYS_openat, DiskAction::Open, Named::At),
    (libc::SYS_openat2, DiskAction::Open, Named::At),
    (libc::SYS_fstat, DiskAction::Stat, Named::Descriptor),
    (libc::SYS_statx, DiskAction::Stat, Named::At),
    (libc::SYS_readlinkat, DiskAction::Stat, Named::At),
    #[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
    (libc::SYS_newfstatat, DiskAction::Stat, Named::At),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_open, DiskAction::Open, Named::Path),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_readlink, DiskAction::Stat, Named::Path),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_renameat, DiskAction::Rename, Named::At),
];

/// A thread that waits in a call. Two equal values mean that it has not run in between.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Wait {
    action: DiskAction,
    path: PathBuf,
    task: PathBuf,
    /// The thread's counters of context switches.
    switches: String,
}

/// Starts the watchdog, unless it is running.
pub(super) fn start() {
    static STARTED: Once = Once::new();
    STARTED.call_once(|| drop(spawn_without_signals("krescue-watch", watch)));
}

fn watch() {
    let mut ticks: HashMap<Wait, u32> = HashMap::new();
    loop {
        std::thread::sleep(TICK);
        let tasks = fs::read_dir("/proc/self/task").into_iter().flatten();
        let waits = tasks.flatten().filter_map(|task| wait_of(&task.path()));
        let counted = waits.map(|wait| {
            let count = ticks.get(&wait).map_or(0, |count| count.saturating_add(1));
            (wait, count)
        });
        ticks = counted.collect();
        if let Some((wait, _)) = ticks.iter().find(|(_, count)| **count == TIMEOUT_TICKS)
            && let Some(log_dir) = log_dir_of(&wait.path)
        {
            let effect =
                "krescue cannot cancel this call. To work without this disk, name the other log dirs with --log-dirs.";
            report(&log_dir, wait.action, &wait.path, TIMEOUT_TICKS, effect);
        }
    }
}

/// Returns the call on a file in which the thread with this directory in `/proc` waits.
fn wait_of(task: &Path) -> Option<Wait> {
    let line = fs::read_to_string(task.join("syscall")).ok()?;
    let mut words = line.split(' ');
    let number: libc::c_long = words.next()?.parse().ok()?;
    let (_, action, named) = *CALLS.iter().find(|(call, ..)| *call == number)?;
    let mut argument = || u64::from_str_radix(words.next()?.strip_prefix("0x")?, 16).ok();
    let opened = |descriptor: u64| fs::read_link(format!("/proc/self/fd/{descriptor}")).ok();
    let path = match named {
        Named::Descriptor => opened(argument()?)?,
        Named::Path => path_at(argument()?)?,
        Named::At => opened(argument()?).unwrap_or_default().join(path_at(argument()?)?),
    };
    let name = fs::read_to_string(task.join("comm")).ok()?;
    let status = fs::read_to_string(task.join("status")).ok()?;
    let switches = status.lines().filter(|line| line.contains("ctxt_switches"));
    (name.trim_end() != HELPER_NAME).then(|| Wait { action, path, task: task.to_owned(), switches: switches.collect() })
}

/// Reads a string of this process through the kernel, which is safe even if the call has returned and freed it.
fn path_at(address: u64) -> Option<PathBuf> {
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
    fn a_thread_that_waits_for_a_file_is_found_with_its_path() {
        let dir = tempfile::tempdir().unwrap();
        let fifo = dir.path().join("fifo");
        nix::unistd::mkfifo(&fifo, nix::sys::stat::Mode::S_IRWXU).unwrap();
        std::thread::scope(|scope| {
            scope.spawn(|| fs::File::open(&fifo).unwrap());
            let find = || {
                let tasks = fs::read_dir("/proc/self/task").unwrap().flatten();
                let mut waits = tasks.filter_map(|task| wait_of(&task.path()));
                waits.find(|wait| wait.path == fifo)
            };
            let wait = std::iter::repeat_with(find).take(100_000).flatten().next();
            fs::File::create(&fifo).unwrap();
            assert_eq!(wait.unwrap().action, DiskAction::Open);
        });
    }
}
