//! Finds the broker's last run in its server logs, or else in the journal of its unit.
//!
//! A *run* is what Kafka logged from one startup on. The last one shows why the broker stopped.

use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::Host;
use super::candidate::real_path;
use super::launch::DAEMON_OUTPUTS;
use crate::context::DataOrigin;
use crate::observe::server_log::LastRun;
use crate::terms::{Order, Timestamp};

/// The JVM's output repeats the server log without the earlier runs, so it is used only if it is this many ms newer.
const OUTPUT_DELAY_MS: i64 = 2_000;

/// The errors of a path that keeps no log: it does not exist, or is a pipe or a device.
const NO_LOG_ERRORS: [ErrorKind; 3] = [ErrorKind::NotFound, ErrorKind::NotADirectory, ErrorKind::NotSeekable];

/// The server log of a demo, beside its configuration. Most scenarios have none.
pub(crate) const DEMO_LOG: &str = "server.log";

/// Returns the files that the broker may have logged its last run to. They need not exist.
pub(crate) fn server_logs(host: &Host) -> Vec<PathBuf> {
    let config = host.candidate.broker.path.as_deref();
    if host.context().data_origin == DataOrigin::Demo {
        return config.iter().map(|config| config.with_file_name(DEMO_LOG)).filter(|log| log.is_file()).collect();
    }
    host.launch.logs_of_last_run(config)
}

/// Returns the log dirs as the server log names them. Brokers that share an installation also share that file.
pub(crate) fn log_dirs_as_logged(host: &Host) -> Vec<PathBuf> {
    let dirs = host.candidate.broker.log_dirs.value.iter();
    dirs.map(|dir| real_path(&host.launch.as_seen_by_broker(dir))).collect()
}

/// Checks whether the broker's last run ended with a disk error. Unlike the kernel log, its own log outlasts a reboot.
pub(crate) fn stopped_with_disk_error(host: &Host) -> bool {
    matches!(last_logged_run(host), Ok(Some((run, _))) if run.ended_with_disk_error())
}

pub(crate) fn journal_label(unit: &str) -> String {
    format!("the journal of {unit}")
}

/// Returns the last run in the newest server log, with the name of that source. The unit's journal is the fallback.
///
/// A run that names only other log dirs belongs to another broker and is skipped. A log that exists but cannot be read
/// is an error, because an older log would show the wrong run.
pub(crate) fn last_logged_run(host: &Host) -> Result<Option<(LastRun, String)>, (PathBuf, std::io::Error)> {
    let our_dirs = log_dirs_as_logged(host);
    let is_ours = |run: &LastRun| {
        let mut dirs_of_run = run.log_dirs.iter().map(|dir| real_path(Path::new(dir)));
        run.log_dirs.is_empty() || dirs_of_run.any(|dir| our_dirs.contains(&dir))
    };
    let mut files = server_logs(host);
    files.order_by_cached_key(|file| {
        let is_jvm_output = DAEMON_OUTPUTS.iter().any(|output| file.ends_with(output));
        let delay = if is_jvm_output { OUTPUT_DELAY_MS } else { 0 };
        std::cmp::Reverse(modified_at(file).map(|at| at.0 - delay))
    });
    for file in files {
        match LastRun::read(&file) {
            Ok(Some(run)) if is_ours(&run) => return Ok(Some((run, file.display().to_string()))),
            Err(error) if !NO_LOG_ERRORS.contains(&error.kind()) => return Err((file, error)),
            Ok(_) | Err(_) => {}
        }
    }
    Ok(host.candidate.unit.as_ref().and_then(|unit| {
        let run = LastRun::of_journal(unit).filter(is_ours)?;
        Some((run, journal_label(unit)))
    }))
}

pub(crate) fn modified_at(path: &Path) -> Option<Timestamp> {
    let meta = path.metadata().ok()?;
    Some(Timestamp(meta.mtime() * 1000 + meta.mtime_nsec() / 1_000_000))
}
