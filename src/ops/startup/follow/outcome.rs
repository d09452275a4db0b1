//! Draws up the outcome of a watch that has ended.

use super::Follower;
use crate::check::health::diagnosis::Diagnosis;
use crate::host::Host;
use crate::host::HostAccess;
use crate::observe::BootReport;
use crate::observe::KernelKill;
use crate::observe::server_log::BootProblem;
use crate::observe::server_log::{Boot, BootEnd, CauseKind, LineTime, announces_exit};
use crate::ops::diagnosis::{diagnose, diagnose_log};
use crate::ops::startup::causes::causes;
use crate::ops::{ErrorCode, Exit, OpError};
use crate::present::startup::outcome::{AfterStart, Evidence, Outcome, is_outage};
use crate::present::startup::remedy;

/// Checks whether the lines of `boot` show a startup, and not only a running broker.
pub(super) fn is_startup(boot: &Boot) -> bool {
    boot.began.is_some()
        || boot.logs().1 > 0
        || boot.loaded_in_ms.is_some()
        || boot.end == Some(BootEnd::Up)
        || boot.fatal_error().is_some_and(|error| error.contains("startup"))
}

/// Checks whether the lines of `boot` end in an error that a running broker can log too.
fn is_fragment(boot: &Boot) -> bool {
    let is_possible = |cause: &str| !announces_exit(cause) && CauseKind::of(cause) != CauseKind::Registration;
    !is_startup(boot)
        && boot.hang().is_none()
        && matches!(boot.end_if_gone(), BootEnd::Died { cause } if is_possible(&cause))
}

impl Follower<'_, '_> {
    /// Checks whether the log begins after the startup, and no startup is awaited.
    pub(super) fn is_log_of_running_broker(&mut self) -> bool {
        let has_ended = self.watch.boot().is_some_and(|boot| boot.end.is_some()) || !self.watch.may_grow();
        let is_file = self.watch.is_by_file_alone();
        let boot = self.watch.boot();
        // The process outranks a log whose startup has no last line.
        if self.was_up {
            return boot.is_none_or(|boot| boot.end != Some(BootEnd::Up));
        }
        if boot.is_some_and(is_startup) || self.is_log_of_process() {
            return false;
        }
        // An open pipe, or a file without a problem, may be watched for the next startup.
        (has_ended || is_file)
            && self.watch.symptoms().is_some_and(|log| has_ended || !diagnose_log(self.context, log).is_empty())
    }

    /// Ends the watch of a log without a startup. Only its losses are listed, because the diagnoses sum up its errors.
    pub(super) fn finish_running(&mut self, report: Option<BootReport>) -> Result<(Outcome, Exit), OpError> {
        if let Some(mut report) = report {
            report.troubles.retain(BootProblem::is_loss);
            self.publish(&report)?;
        }
        if let Some(end) = self.watch.boot().and_then(|boot| boot.end.clone()) {
            self.with_late_exception(end)?;
        }
        // No startup has succeeded, whatever the log shows.
        let (outcome, _) = self.finish(BootEnd::Up, AfterStart::Serving, None)?;
        Ok((outcome, Exit::Failed))
    }

    /// Diagnoses the broker if it runs on this host, and else its log.
    fn diagnoses(&mut self) -> Vec<Diagnosis> {
        if let Some(candidate) = self.candidate.clone()
            && self.watch.is_ours()
            && self.watch.is_running()
            && let Ok(host) = Host::open_in_any_state(self.context, candidate, HostAccess::FILES)
        {
            return diagnose(self.context, &host).diagnoses;
        }
        self.watch.symptoms().map_or_default(|symptoms| diagnose_log(self.context, symptoms))
    }

    pub(super) fn finish(
        &mut self,
        end: BootEnd,
        after: AfterStart,
        kernel_kill: Option<KernelKill>,
    ) -> Result<(Outcome, Exit), OpError> {
        let is_serving = after == AfterStart::Serving;
        if self.watch.is_foreign() && !is_serving {
            return Err(OpError::usage("the input is not a Kafka server log: no line has a timestamp and a log level, or an exception").code(ErrorCode::FileInvalid)
                .hint("Pass the broker's server.log with --log FILE. krescue reads log4j patterns and JSON layouts, also from journalctl, kubectl and Docker."));
        }
        let boot = self.watch.boot();
        if boot.is_none() && !self.is_log_of_process() && !is_serving {
            return Err(OpError::failed("the server log is empty or has no line of a startup")
                .code(ErrorCode::FileInvalid)
                .hint("Pass the log from the start of the broker's process. It may be in a rotated file."));
        }
        let losses = boot.map_or(0, |boot| boot.losses().count() as u64);
        let outages = boot.map_or(0, |boot| boot.losses().filter(|loss| is_outage(loss)).count() as u64);
        let after = match boot {
            Some(boot) if end == BootEnd::Up => self.after_start(boot, after),
            _ => after,
        };
        let exit = match (&end, &after) {
            (BootEnd::Up, AfterStart::Died { .. } | AfterStart::Exited) => Exit::Failed,
            (BootEnd::Up, after) if losses > 0 || *after == AfterStart::SyncUnknown => Exit::Findings,
            (BootEnd::Up, _) => Exit::Ok,
            _ => Exit::Failed,
        };
        let problems = match (&self.candidate, boot) {
            (Some(candidate), Some(boot)) if exit != Exit::Ok => causes(self.context, candidate, boot),
            _ => vec![],
        };
        let remedy = boot.and_then(|boot| match (&after, exit) {
            (AfterStart::Died { cause }, _) => remedy::remedy(cause),
            (_, Exit::Failed) => remedy::after(boot).or_else(|| match &end {
                // The log ends after an error that Kafka did not call fatal.
                BootEnd::Died { cause } => remedy::remedy(cause),
                _ => None,
            }),
            _ => boot.troubles.iter().find_map(remedy::urgent),
        });
        let has_no_end = end == BootEnd::Up
            && matches!(
                after,
                AfterStart::Nothing | AfterStart::SyncUnknown | AfterStart::LogEnded | AfterStart::Serving
            );
        let outcome = Outcome {
            logged_at: if has_no_end || self.watch.no_log().is_some() { None } else { boot.and_then(Boot::ended_at) },
            end,
            after,
            evidence: self.evidence(),
            kernel_kill,
            losses,
            outages,
            problems,
            remedy,
            diagnoses: if has_no_end { self.diagnoses() } else { Vec::new() },
        };
        Ok((outcome, exit))
    }

    /// Returns what became of a broker that has started. `seen` is what the watch saw itself.
    fn after_start(&self, boot: &Boot, seen: AfterStart) -> AfterStart {
        let is_unseen = !self.watch.has_process() && seen == AfterStart::Nothing;
        match (boot.fatal_error(), boot.signal()) {
            (Some(cause), _) => AfterStart::Died { cause },
            // Whoever waits for the replicas must not be told that they are in sync.
            (None, Some(_)) if self.until_in_sync => AfterStart::Exited,
            (None, Some((_, signal))) => AfterStart::Stopped { signal: signal.to_owned() },
            _ if is_unseen && (self.saw_locks_released || !self.watch.may_grow()) => AfterStart::LogEnded,
            _ => seen,
        }
    }

    /// Checks whether the log belongs to a known process. A piped log may come from another host.
    fn is_log_of_process(&self) -> bool {
        self.watch.is_ours() && self.watch.has_process()
    }

    fn evidence(&self) -> Evidence {
        if self.watch.no_log().is_some() {
            Evidence::NoLog
        } else if !self.is_log_of_process()
            && self.watch.boot().is_some_and(|boot| boot.last == Some(LineTime::UNKNOWN))
        {
            Evidence::Excerpt
        } else if !self.is_log_of_process() && self.watch.boot().is_some_and(is_fragment) {
            Evidence::Fragment
        } else if self.saw_locks_released {
            Evidence::Locks
        } else if self.watch.is_by_file_alone() {
            Evidence::FileOnly
        } else if self.is_log_of_process() && !self.watch.is_running() {
            Evidence::Log
        } else {
            Evidence::PipeOnly
        }
    }
}
