//! The local broker whose startup is watched, and its process once there is one.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::setup::{NoLog, PROC, list_log_dirs, open_server_log};
use crate::host::{Inspection, Presence, ReadWhileRunning, presence_of};
use crate::observe::server_log::LogSource;
use crate::observe::{ProcessIdentity, log_file_of};
use crate::ops::check::{HostFacts, check_rules};
use crate::ops::listing::{broker_facts, listed_facts};
use crate::ops::preflight::Ports;
use crate::ops::{Context, OpError, clock};
use crate::present::host_report::HostReport;
use crate::present::recording::Fact;

/// A broker of this host.
#[derive(Debug)]
pub(super) struct Broker {
    pub(super) inspection: Inspection,
    pub(super) process: Option<ProcessIdentity>,
}

impl Broker {
    /// Finds the broker that the settings select, and its process if it is running.
    pub(super) fn find(context: &Context) -> Result<Self, OpError> {
        let inspection = Inspection::open(context, ReadWhileRunning::StructureOnly)?;
        let process = process_of(inspection.presence.pid().or(inspection.candidate.pid));
        Ok(Self { inspection, process })
    }

    /// Searches for the process again.
    pub(super) fn refresh(&mut self) {
        self.inspection.presence = presence_of(&self.inspection.candidate, &self.inspection.guarded);
        self.process = process_of(self.inspection.presence.pid());
    }

    /// Opens the server log. Returns `None` while there is no process, or while it may still open a log.
    pub(super) fn try_open_log(&self) -> Option<Result<LogSource, NoLog>> {
        let process = self.process.filter(|it| it.is_running(Path::new(PROC)))?;
        // Kafka opens its log before it locks the log dirs.
        let has_locks = matches!(&self.inspection.presence, Presence::Running { locked, .. } if !locked.is_empty());
        match open_server_log(process) {
            Err(NoLog::NoFile) if !has_locks => None,
            log => Some(log),
        }
    }

    /// Runs the preflight rules, if the broker is stopped.
    pub(super) fn check_if_stopped(&self, context: &Context) -> Option<HostReport> {
        let inspection = Some(&self.inspection).filter(|it| it.presence.is_down())?;
        Some(check_rules(&HostFacts::read(context, inspection, Ports::Look)))
    }

    /// Returns the facts that a recording starts with.
    pub(super) fn facts(&self, context: &Context) -> Result<Vec<Fact>, OpError> {
        let broker = broker_facts(context, &self.inspection, clock::now());
        let listed = listed_facts(&list_log_dirs(context, &self.inspection)?, &self.inspection);
        Ok(vec![Fact::Broker(Box::new(broker)), Fact::Listed(listed)])
    }

    /// Checks whether `path` is the file that the process logs to.
    pub(super) fn logs_to(&self, path: &Path) -> bool {
        let identity = |path: &Path| {
            let meta = std::fs::metadata(path).ok()?;
            Some((meta.dev(), meta.ino()))
        };
        let own = self.process.and_then(|it| log_file_of(Path::new(PROC), it.pid).ok()?);
        own.is_some_and(|own| identity(&own).is_some() && identity(&own) == identity(path))
    }
}

fn process_of(pid: Option<u32>) -> Option<ProcessIdentity> {
    ProcessIdentity::of(Path::new(PROC), pid?)
}
