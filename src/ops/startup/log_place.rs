//! Finds the server log of a broker in any state.

use std::io;
use std::path::PathBuf;

use super::last_stop::last_run;
use crate::host::Host;
use crate::host::last_run::{modified_at, server_logs};
use crate::host::launch::log_of_process;
use crate::observe::server_log::follower::LogPlace;
use crate::ops::DataOrigin;

/// Why no server log was found.
#[derive(Debug)]
pub(crate) enum MissingLog {
    /// The simulated broker of a demo logs only failed startups.
    Simulated,
    /// This user may not list the open files of the broker's process.
    Hidden(io::Error),
    /// The broker logs to a pipe or a terminal, or has not opened its log yet.
    NoOpenFile,
    /// The broker is stopped, and none of these files exists.
    NoFile(Vec<PathBuf>),
}

/// Returns the log that the broker's process has open, or else the one that shows its last run.
pub(crate) fn find_log(host: &Host) -> Result<LogPlace, MissingLog> {
    let files = server_logs(host);
    if host.context().whose == DataOrigin::Demo {
        return files.into_iter().next().map(LogPlace::File).ok_or(MissingLog::Simulated);
    }
    let missing = match host.presence.pid().map(log_of_process) {
        Some(Ok(Some(file))) => return Ok(LogPlace::File(file)),
        // An old file is not the log of a process that has none open.
        Some(Ok(None)) => return journal(host).ok_or(MissingLog::NoOpenFile),
        Some(Err(error)) => MissingLog::Hidden(error),
        None => MissingLog::NoFile(files.clone()),
    };
    if let Ok(Some((_, source))) = last_run(host, host.launch.container_run().as_ref()) {
        let file = PathBuf::from(source);
        if let Some(place) = if file.is_file() { Some(LogPlace::File(file)) } else { journal(host) } {
            return Ok(place);
        }
    }
    let newest = files.into_iter().filter(|file| file.is_file()).max_by_key(|file| modified_at(file));
    newest.map(LogPlace::File).or_else(|| journal(host)).ok_or(missing)
}

fn journal(host: &Host) -> Option<LogPlace> {
    host.candidate.unit.clone().map(LogPlace::Journal)
}
