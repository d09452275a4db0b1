//! Queries the page cache without changing it (`cachestat(2)`, Linux 6.5), and starts writing it back.

use std::fs::File;
use std::os::fd::AsRawFd;

#[repr(C)]
#[derive(Default)]
struct Range {
    position: u64,
    len: u64,
}

#[repr(C)]
#[derive(Default)]
struct Stat {
    cached: u64,
    dirty: u64,
    writeback: u64,
    evicted: u64,
    recently_evicted: u64,
}

/// The system call's number, the same on every architecture.
const CACHESTAT: nix::libc::c_long = 451;

/// Returns whether any of the range is cached, or `None` if the kernel lacks the call.
#[expect(unsafe_code, reason = "no crate in use wraps this system call")]
pub(super) fn is_cached(file: &File, position: u64, len: u64) -> Option<bool> {
    let range = Range { position, len };
    let mut stat = Stat::default();
    // SAFETY: both structs have the kernel's layout and outlive the call, which writes to `stat` only; the descriptor is
    // open as long as `file` is borrowed.
    let answer = unsafe { nix::libc::syscall(CACHESTAT, file.as_raw_fd(), &raw const range, &raw mut stat, 0_u32) };
    (answer == 0).then_some(stat.cached > 0)
}

/// Starts writing a range of `file` to the disk, and returns at once. A later sync then has less to wait for.
#[expect(unsafe_code, reason = "no crate in use wraps this system call")]
pub(super) fn start_writeback(file: &File, position: u64, len: u64) {
    let (Ok(position), Ok(len)) = (position.try_into(), len.try_into()) else {
        return;
    };
    let flags = nix::libc::SYNC_FILE_RANGE_WRITE;
    // SAFETY: the call takes only numbers, and `file` keeps the descriptor open. The later sync reports any error.
    let _ = unsafe { nix::libc::sync_file_range(file.as_raw_fd(), position, len, flags) };
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn what_was_just_written_is_cached() {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&vec![7; 65536]).unwrap();
        assert_ne!(is_cached(&file, 0, 65536), Some(false));
    }
}
