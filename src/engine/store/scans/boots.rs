//! Remembers in which boot and mount `prescan` last saw a log dir.
//!
//! A sync leaves the files consistent, so a power cut soon after it loses the later writes without a trace in them.

use std::io::{self, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::Path;

use super::folder::ScanFolder;
use crate::disk::{FileVersion, cache_identity};
use crate::format::checksum::crc32c;
use crate::format::file_name::HIGH_WATERMARK_CHECKPOINT;

const SECOND_NS: i64 = 1_000_000_000;
/// A broker that wrote this long after the last pass ran without the service, so the note does not describe its stop.
const MAX_GAP_NS: i64 = 600 * SECOND_NS;
/// The length to which a note is padded, so that one write replaces it.
const NOTE_BYTES: usize = 96;

/// Returns a name that is the same after a reboot.
fn note_name(log_dir: &Path) -> Option<String> {
    let stat = log_dir.metadata().ok()?;
    let birth = stat.created().ok().and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
    let by_path = || u128::from(crc32c(log_dir.as_os_str().as_bytes()));
    Some(format!("{}-{}.boot", stat.ino(), birth.map_or_else(by_path, |birth| birth.as_nanos())))
}

/// Returns when the broker last ran. It rewrites this checkpoint every few seconds.
pub(super) fn broker_ran_at(log_dir: &Path) -> Option<i64> {
    FileVersion::of(&log_dir.join(HIGH_WATERMARK_CHECKPOINT)).map(|version| version.mtime_ns)
}

fn booted_at() -> Option<i64> {
    let stat = std::fs::read_to_string("/proc/stat").ok()?;
    let seconds = stat.split_whitespace().skip_while(|word| *word != "btime").nth(1)?;
    seconds.parse::<i64>().ok()?.checked_mul(SECOND_NS)
}

pub(super) fn note_boot(folder: &ScanFolder, log_dir: &Path) -> io::Result<()> {
    let Some(name) = note_name(log_dir) else {
        return Ok(());
    };
    let file = folder.dir.edit_or_replace(&name)?;
    file.write_all_at(format!("{:NOTE_BYTES$}", cache_identity(log_dir)).as_bytes(), 0)
}

/// Checks whether the volume has lost its page cache since the broker last ran; `None` if that is unknown.
pub(super) fn has_lost_cache(folder: &ScanFolder, log_dir: &Path) -> Option<bool> {
    let mut file = folder.dir.read(&note_name(log_dir)?).ok()?;
    let noted_at = FileVersion::of_open(&file)?.mtime_ns;
    let ran_at = broker_ran_at(log_dir).filter(|time| time.saturating_sub(noted_at) < MAX_GAP_NS)?;
    let mut note = [0; NOTE_BYTES];
    file.read_exact(&mut note).ok()?;
    let now = cache_identity(log_dir);
    let mut words = str::from_utf8(&note).ok()?.split_whitespace().zip(now.split_whitespace());
    let (noted_boot, boot) = words.next()?;
    if noted_boot == boot {
        return Some(words.any(|(then, now)| then != now));
    }
    Some(ran_at < booted_at()?)
}
