//! Gives a watched startup the verdict of the check, whenever that changes.

use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use super::{Listener, Update};
use crate::check::health::startup::StartupCheck;
use crate::check::health::{HealthFacts, ProcessPhase, Startup};
use crate::check::judge_process;
use crate::check::label::Label;
use crate::check::step::{NextStep, StepKind};
use crate::host::Host;
use crate::observe::{BootReport, History};
use crate::ops::check::StartupChecker;
use crate::ops::offline::repeated_options;
use crate::ops::startup::probe::starting_process;
use crate::ops::{Context, OpError};
use crate::present::health::health_headline;
use crate::present::urgency::Urgency;
use crate::route::health_step;
use crate::terms::Timestamp;

/// How long the first verdict waits for the check.
const FIRST_CHECK_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct VerdictWatch {
    pid: Option<u32>,
    checker: Option<(StartupChecker, Receiver<StartupCheck>)>,
    check: Option<StartupCheck>,
    history: History,
    watched_since: Option<Timestamp>,
    shown: Option<(Label, NextStep)>,
}

impl VerdictWatch {
    /// Begins to check the broker's process, unless it is the one that is checked already.
    pub(super) fn attach(&mut self, context: &Context, host: &Host) {
        let pid = starting_process(host).ok().map(|process| process.pid);
        if std::mem::replace(&mut self.pid, pid) != pid {
            self.checker = pid.map(|_| {
                let (sender, checks) = mpsc::channel();
                (
                    StartupChecker::start(context, host, None, move |check| {
                        drop(sender.send(check));
                    }),
                    checks,
                )
            });
            self.check =
                self.checker.as_ref().and_then(|(_, receiver)| receiver.recv_timeout(FIRST_CHECK_TIMEOUT).ok());
        }
    }

    /// Reports a new verdict. An ordinary startup has only its progress. `is_ours` is false for the log of another broker.
    pub(super) fn poll(
        &mut self,
        context: &Context,
        report: Option<&BootReport>,
        is_ours: bool,
        listener: Listener<'_>,
    ) -> Result<(), OpError> {
        let newest = self.checker.as_ref().and_then(|(_, receiver)| receiver.try_iter().last());
        self.check = newest.or(self.check.take());
        if let Some(history) = report.and_then(|report| report.history.as_ref()) {
            self.history.clone_from(history);
        }
        if report.is_some_and(|report| report.end.is_some()) {
            self.checker = None;
        }
        let check = if is_ours { self.check.as_ref() } else { None };
        listener(Update::OfflineReads(check.and_then(|check| check.offline_read_bytes)))?;
        let (phase, startup) = match report {
            Some(report) if report.end.is_none() => {
                let now = report.at;
                let watched_since = *self.watched_since.get_or_insert(report.at);
                (
                    ProcessPhase::Running,
                    Some(Startup { report, history: &self.history, problems: &[], watched_since, now }),
                )
            }
            None if check.is_some() => (ProcessPhase::Launching, None),
            _ => return Ok(()),
        };
        let health = judge_process(&HealthFacts { phase, startup, check, ..HealthFacts::default() }, None);
        let step = health_step(&health);
        let now = Some((health.label, step.clone()));
        let is_urgent = health.urgency == Urgency::Danger || matches!(step.kind, StepKind::RecoverOffline(_));
        let is_ordinary = !is_urgent && self.shown.is_none() && self.history.failed.len() < 2;
        if is_ordinary || self.shown == now {
            return Ok(());
        }
        self.shown = now;
        let command = if step.kind == StepKind::FollowStartup {
            None
        } else {
            step.with_options(repeated_options(context)).text()
        };
        listener(Update::Verdict { text: &health_headline(&health), step: command.as_deref() })
    }
}
