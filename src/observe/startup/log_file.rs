//! Finds the server log among the files that a broker's process has open.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::observe::process::{file_identity, is_broker, path_under_root};
use crate::observe::server_log::{ServerLogReader, StartupEvent};

const SERVER_LOG: &str = "server.log";
/// The bytes at the start of a file that show what it is.
const HEAD_BYTES: u64 = 64 << 10;
/// Parts of the names of Kafka's other logs, which have the same layout.
const OTHER_LOGS: [&str; 7] = ["controller", "state-change", "cleaner", "request", "authorizer", "audit", "-gc"];

/// How well a file serves as the server log, worst first. A "start" is the first line of a broker's process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum LogRank {
    /// Standard output, without a log line so far.
    EmptyStdout,
    /// Standard output with log lines. It may get only the errors.
    StdoutWithLines,
    FileWithLines,
    StdoutWithStart,
    FileWithStart,
    DefaultName,
}

/// Returns a path to the server log of broker process `pid`: its open `server.log`, another open file with a broker's
/// log lines, or else its standard output if that is a file.
/// Fails if the descriptors are not readable, as for another user's process.
pub(crate) fn server_log_or_stdout_of(proc: &Path, pid: u32) -> io::Result<Option<PathBuf>> {
    Ok(best_file(proc, pid)?.map(|(_, path)| path))
}

/// Works like [`server_log_or_stdout_of`], but ignores a standard output without log lines.
pub(crate) fn server_log_of(proc: &Path, pid: u32) -> io::Result<Option<PathBuf>> {
    let best = best_file(proc, pid)?.filter(|(rank, _)| *rank > LogRank::EmptyStdout);
    Ok(best.map(|(_, path)| path))
}

fn best_file(proc: &Path, pid: u32) -> io::Result<Option<(LogRank, PathBuf)>> {
    let dir = proc.join(pid.to_string());
    // Any process can hold the lock of a log dir, but only a broker's files are read.
    let is_broker = is_broker(proc, pid);
    let files = fs::read_dir(dir.join("fd"))?.filter_map(|entry| {
        let descriptor = entry.ok()?.path();
        let link = fs::read_link(&descriptor).ok()?;
        let is_usual = link.ends_with(SERVER_LOG) || descriptor.ends_with("1");
        if !is_broker && !is_usual {
            return None;
        }
        Some((rank_of(&descriptor, &link)?, local_path(&dir, descriptor, link)))
    });
    let mut best = None;
    for (rank, path) in files {
        // Kafka opens its log early, and may have 100,000 files open after it.
        if rank == LogRank::DefaultName {
            return Ok(Some((rank, path)));
        }
        best = best.max(Some((rank, path)));
    }
    Ok(best)
}

/// Ranks the open file at `/proc/PID/fd/N`, whose target is `link`. Returns `None` if it cannot be the server log.
fn rank_of(descriptor: &Path, link: &Path) -> Option<LogRank> {
    let name = link.file_name()?.to_string_lossy();
    if name == SERVER_LOG {
        // A pipe or a device keeps no lines.
        return fs::metadata(descriptor).map_or(true, |stat| stat.is_file()).then_some(LogRank::DefaultName);
    }
    // Segments and `.lock` are never opened, because closing a file releases this process's locks on it.
    let is_data = name.bytes().take_while(u8::is_ascii_digit).count() == 20 || name == ".lock";
    if is_data || !link.is_absolute() {
        return None;
    }
    // The mode of a descriptor's link shows how the file was opened.
    let is_written = fs::symlink_metadata(descriptor).ok()?.mode() & 0o200 != 0;
    if !is_written || !fs::metadata(descriptor).ok()?.is_file() {
        return None;
    }
    let mut head = Vec::new();
    let read = File::open(descriptor).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
    let mut reader = ServerLogReader::new();
    let mut has_start = false;
    reader.feed(&head, |timed| has_start |= timed.event == StartupEvent::ProcessStarted);
    // The caller reports a file that cannot be read.
    let has_lines = reader.last_time().is_some() || read.is_err();
    let is_output = descriptor.ends_with("1") || descriptor.ends_with("2");
    let is_other = OTHER_LOGS.iter().any(|part| name.contains(part));
    match (is_output, has_start, has_lines) {
        (true, true, _) => Some(LogRank::StdoutWithStart),
        (true, false, true) => Some(LogRank::StdoutWithLines),
        (true, false, false) => descriptor.ends_with("1").then_some(LogRank::EmptyStdout),
        (false, true, _) => Some(LogRank::FileWithStart),
        (false, false, has_lines) => (has_lines && !is_other).then_some(LogRank::FileWithLines),
    }
}

/// Returns a path by which this process reaches the file. A name is preferred, because it follows a rotation.
fn local_path(dir: &Path, descriptor: PathBuf, link: PathBuf) -> PathBuf {
    let open = file_identity(&descriptor);
    let inside = path_under_root(&dir.join("root"), &link);
    if open.is_some() && file_identity(&link) == open {
        link
    } else if open.is_none() || file_identity(&inside) == open {
        inside
    } else {
        descriptor
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_is_the_open_server_log_else_the_standard_output() {
        let tmp = tempfile::tempdir().unwrap();
        let link = |fd: u32, to: &Path| {
            let dir = tmp.path().join("7/fd");
            fs::create_dir_all(&dir).unwrap();
            std::os::unix::fs::symlink(to, dir.join(fd.to_string())).unwrap();
        };
        let out = tmp.path().join("out.txt");
        let log = tmp.path().join("server.log");
        fs::write(&out, "").unwrap();
        fs::write(&log, "").unwrap();
        link(1, &out);
        assert_eq!(server_log_or_stdout_of(tmp.path(), 7).unwrap(), Some(out));
        link(9, &log);
        assert_eq!(server_log_or_stdout_of(tmp.path(), 7).unwrap(), Some(log));
    }
}
