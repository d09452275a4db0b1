//! Sets up a [`BootWatch`] from the server log, or from the process and its files if no log can be read.

use std::io;
use std::path::{Path, PathBuf};

use super::logs::{boot_logs, loaded_dirs};
use crate::engine::{Reading, start_plan};
use crate::host::Host;
use crate::host::launch::log_of_process;
use crate::observe::server_log::LogSource;
use crate::observe::{
    BootSources, BootWatch, EventSource, InferenceSources, InferredBoot, LoadedDir, MetricsAgent, MetricsPoll, Origin,
    ProcessIdentity, agents_of_process,
};
use crate::ops::{Context, OpError};
use crate::plan::RecoveryPlan;

pub(super) const PROC: &str = "/proc";

/// Why a broker's server log cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoLog {
    /// The process logs to a pipe or a terminal, or has not opened its log yet.
    #[error("the broker does not log to a file that can be read here")]
    NoFile,
    #[error("this user cannot list the broker's open files: {0}")]
    Hidden(io::Error),
    #[error("{}: {error}", file.display())]
    Unreadable { file: PathBuf, error: io::Error },
}

/// Why a startup without a readable server log cannot be watched.
#[derive(Debug)]
pub(super) enum CannotWatch {
    /// No client port is known, so nothing would show when the startup ends.
    NoPort(NoLog),
    NoProcess,
}

/// The inputs of a startup watch.
pub(super) struct WatchSetup {
    /// The broker's process, if it runs on this host.
    pub(super) process: Option<ProcessIdentity>,
    pub(super) log: Result<LogSource, NoLog>,
    pub(super) origin: Origin,
    /// What the startup loads. Without it, progress is counted in partitions only.
    pub(super) dirs: Option<Vec<LoadedDir>>,
    /// The ports that the broker opens for clients once it is up.
    pub(super) ports: Vec<u16>,
    pub(super) agents: Vec<MetricsAgent>,
}

/// Starts to watch a startup.
pub(super) fn start_watch(setup: WatchSetup) -> Result<BootWatch, CannotWatch> {
    let logs = setup.dirs.as_deref().map(boot_logs);
    let told_by = match setup.log {
        Ok(log) => EventSource::Log(Box::new(log)),
        Err(no_log) if setup.ports.is_empty() => return Err(CannotWatch::NoPort(no_log)),
        Err(no_log) => EventSource::Signs(Box::new(InferredBoot::new(InferenceSources {
            life: setup.process.ok_or(CannotWatch::NoProcess)?,
            dirs: setup.dirs.unwrap_or_default(),
            ports: setup.ports.clone(),
            no_log: no_log.to_string(),
        }))),
    };
    let mut watch = BootWatch::new(BootSources {
        process: setup.process,
        told_by,
        logs,
        origin: setup.origin,
        metrics: MetricsPoll::start(setup.agents),
    });
    watch.watch_ports(setup.ports);
    Ok(watch)
}

/// Opens the file that `process` logs to.
pub(super) fn open_server_log(process: ProcessIdentity) -> Result<LogSource, NoLog> {
    let file = log_of_process(process.pid).map_err(NoLog::Hidden)?;
    let file = file.ok_or(NoLog::NoFile)?;
    LogSource::file(&file).map_err(|error| NoLog::Unreadable { file, error })
}

/// Returns the metrics agents in the command line of `process`.
pub(super) fn metrics_agents(process: ProcessIdentity) -> Vec<MetricsAgent> {
    agents_of_process(Path::new(PROC), process.pid).unwrap_or_default()
}

/// Lists the log dirs by names and sizes, without reading a batch.
pub(super) fn list_log_dirs(context: &Context, host: &Host) -> Result<RecoveryPlan, OpError> {
    let mut spec = host.spec(context);
    spec.reading = Reading::Structure;
    Ok(start_plan(spec)?.join()?.plan)
}

/// Returns what a startup loads from the log dirs.
pub(super) fn dirs_to_load(context: &Context, host: &Host) -> Result<Vec<LoadedDir>, OpError> {
    Ok(loaded_dirs(&list_log_dirs(context, host)?, &host.launch))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn without_log(process: Option<ProcessIdentity>, ports: Vec<u16>) -> Result<BootWatch, CannotWatch> {
        start_watch(WatchSetup {
            process,
            log: Err(NoLog::NoFile),
            origin: Origin::Own,
            dirs: None,
            ports,
            agents: vec![],
        })
    }

    #[test]
    fn a_watch_without_a_log_needs_a_process_and_a_port() {
        let process = ProcessIdentity::of(Path::new(PROC), std::process::id());
        assert!(matches!(without_log(process, vec![]), Err(CannotWatch::NoPort(NoLog::NoFile))));
        assert!(matches!(without_log(None, vec![9092]), Err(CannotWatch::NoProcess)));
        let watch = without_log(process, vec![9092]).unwrap();
        assert_eq!(watch.no_log(), Some(NoLog::NoFile.to_string().as_str()));
    }
}
