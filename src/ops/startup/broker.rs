//! The local broker whose startup is watched, and its process once there is one.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::setup::{NoLog, PROC, list_log_dirs, open_server_log};
use crate::check::report::HostReport;
use crate::host::HostAccess;
use crate::host::{Host, Presence, presence_of};
use crate::observe::server_log::LogSource;
use crate::observe::{ProcessIdentity, log_file_of};
use crate::ops::check::check_rules;
use crate::ops::listing::{broker_facts, listed_facts};
use crate::ops::{Context, OpError, clock};
use crate::present::recording::Fact;

/// A broker of this host.
#[derive(Debug)]
pub(super) struct Broker {
    pub(super) host: Host,
    pub(super) process: Option<ProcessIdentity>,
}

impl Broker {
    /// Finds the broker that the settings select, and its process if it is running.
    pub(super) fn find(context: &Context) -> Result<Self, OpError> {
        let host = Host::find(context, HostAccess::POLL)?.live();
        let process = process_of(host.presence.pid().or(host.candidate.pid));
        Ok(Self { host, process })
    }

    /// Searches for the process again.
    pub(super) fn refresh(&mut self) {
        self.host.presence = presence_of(&self.host.candidate, &self.host.guarded);
        self.process = process_of(self.host.presence.pid());
    }

    /// Opens the server log. Returns `None` while there is no process, or while it may still open a log.
    pub(super) fn try_open_log(&self) -> Option<Result<LogSource, NoLog>> {
        let process = self.process.filter(|process| process.is_running(Path::new(PROC)))?;
        // Kafka opens its log before it locks the log dirs.
        let has_locks = matches!(&self.host.presence, Presence::Running { locked, .. } if !locked.is_empty());
        match open_server_log(process) {
            Err(NoLog::NoFile) if !has_locks => None,
            log => Some(log),
        }
    }

    /// Runs the preflight rules, if the broker is stopped.
    pub(super) fn check_if_stopped(&self) -> Option<HostReport> {
        let host = Some(&self.host).filter(|host| host.presence.is_down())?;
        Some(check_rules(&host.refreshed()))
    }

    /// Returns the facts that a recording starts with.
    pub(super) fn facts(&self, context: &Context) -> Result<Vec<Fact>, OpError> {
        let broker = broker_facts(context, &self.host, clock::now());
        let listed = listed_facts(&list_log_dirs(context, &self.host)?, &self.host);
        Ok(vec![Fact::Broker(Box::new(broker)), Fact::Listed(listed)])
    }

    /// Checks whether `path` is the file that the process logs to.
    pub(super) fn logs_to(&self, path: &Path) -> bool {
        let identity = |path: &Path| {
            let meta = std::fs::metadata(path).ok()?;
            Some((meta.dev(), meta.ino()))
        };
        let own = self.process.and_then(|process| log_file_of(Path::new(PROC), process.pid).ok()?);
        own.is_some_and(|own| identity(&own).is_some() && identity(&own) == identity(path))
    }
}

fn process_of(pid: Option<u32>) -> Option<ProcessIdentity> {
    ProcessIdentity::of(Path::new(PROC), pid?)
}
