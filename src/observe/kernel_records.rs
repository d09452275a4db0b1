//! The kernel's messages, from its ring buffer.
//!
//! ```text
//! 3,1234,98765432,-;blk_update_request: I/O error, dev sdb, sector 2048
//! priority,sequence,µs since boot,flags;text
//! ```

use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

const MAX_RECORD_BYTES: usize = 8192;
/// A bound on the number of reads, above the number of records that the ring buffer holds.
const MAX_READS: usize = 1_000_000;

/// Calls `take` with each line of `kmsg` (`/dev/kmsg`), oldest first, including its header.
/// Fails if the file cannot be read, usually for lack of permission.
pub(super) fn for_each_kernel_line(kmsg: &Path, mut take: impl FnMut(&str)) -> io::Result<()> {
    let mut options = File::options();
    // With `O_NONBLOCK`, the end of the buffer is an error instead of a wait.
    options.read(true).custom_flags(nix::libc::O_NONBLOCK);
    let mut file = options.open(kmsg)?;
    let mut buffer = vec![0; MAX_RECORD_BYTES];
    for _ in 0..MAX_READS {
        match file.read(&mut buffer) {
            Ok(0) => break,
            Ok(read) => {
                let text = String::from_utf8_lossy(buffer.get(..read).unwrap_or_default());
                // A regular file returns many records in one read.
                text.lines().for_each(&mut take);
            }
            // The record was overwritten, or a signal interrupted the read.
            Err(error) if matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::Interrupted) => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Returns the time in the header of a line, in µs since the host booted.
pub(super) fn logged_at_us(header: &str) -> Option<u64> {
    header.split(',').nth(2)?.parse().ok()
}
