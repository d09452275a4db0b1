//! Draws up the outcome of a watch that has ended.

use super::Follower;
use crate::observe::KernelKill;
use crate::observe::server_log::{Boot, BootEnd, LineTime};
use crate::ops::startup::causes::causes;
use crate::ops::{ErrorCode, Exit, OpError};
use crate::present::startup::outcome::{AfterStart, Evidence, Outcome, is_outage};
use crate::present::startup::remedy;

impl Follower<'_, '_> {
    pub(super) fn finish(
        &self,
        end: BootEnd,
        after: AfterStart,
        kernel_kill: Option<KernelKill>,
    ) -> Result<(Outcome, Exit), OpError> {
        if self.watch.is_foreign() {
            return Err(OpError::usage("the input is not a Kafka server log: no line has a timestamp and a log level, or an exception").code(ErrorCode::FileInvalid)
                .hint("Pass the broker's server.log with --log FILE. krescue reads log4j patterns and JSON layouts, also from journalctl, kubectl and Docker."));
        }
        let boot = self.watch.boot();
        if boot.is_none() && !self.watch.has_process() {
            return Err(OpError::failed("the server log is empty or has no line of a startup")
                .code(ErrorCode::FileInvalid)
                .hint("Pass the log from the start of the broker's process. It may be in a rotated file."));
        }
        let losses = boot.map_or(0, |boot| boot.losses().count() as u64);
        let outages = boot.map_or(0, |boot| {
            boot.losses().filter(|it| is_outage(it)).count() as u64
        });
        let after = match boot.filter(|_| end == BootEnd::Up) {
            Some(boot) => self.after_start(boot, after),
            None => after,
        };
        let exit = match (&end, &after) {
            (BootEnd::Up, AfterStart::Died { .. } | AfterStart::Exited) => Exit::Failed,
            (BootEnd::Up, after) if losses > 0 || *after == AfterStart::SyncUnknown => {
                Exit::Findings
            }
            (BootEnd::Up, _) => Exit::Ok,
            _ => Exit::Failed,
        };
        let problems = match (&self.candidate, boot) {
            (Some(candidate), Some(boot)) if exit != Exit::Ok => {
                causes(self.context, candidate, boot)
            }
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
                AfterStart::Nothing | AfterStart::SyncUnknown | AfterStart::LogEnded
            );
        let outcome = Outcome {
            logged_at: boot
                .and_then(Boot::ended_at)
                .filter(|_| !has_no_end && self.watch.no_log().is_none()),
            end,
            after,
            evidence: self.evidence(),
            kernel_kill,
            losses,
            outages,
            problems,
            remedy,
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
            (None, Some((_, signal))) => AfterStart::Stopped {
                signal: signal.to_owned(),
            },
            _ if is_unseen && (self.saw_locks_released || !self.watch.may_grow()) => {
                AfterStart::LogEnded
            }
            _ => seen,
        }
    }

    fn evidence(&self) -> Evidence {
        if self.watch.no_log().is_some() {
            Evidence::NoLog
        } else if !self.watch.has_process()
            && self
                .watch
                .boot()
                .is_some_and(|it| it.last == Some(LineTime::UNKNOWN))
        {
            Evidence::Excerpt
        } else if self.saw_locks_released {
            Evidence::Locks
        } else if self.watch.is_by_file_alone() {
            Evidence::FileOnly
        } else if self.watch.has_process() {
            Evidence::Log
        } else {
            Evidence::PipeOnly
        }
    }
}
