//! Gives a watched startup the verdict of the check, whenever that changes.

use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use super::{Listener, Update};
use crate::check::health::startup::StartupCheck;
use crate::check::health::{Activity, Health, HealthFacts, HealthStep, Label, Startup};
use crate::host::Host;
use crate::observe::server_log::BootPhase;
use crate::observe::{BootReport, History};
use crate::ops::check::StartupChecker;
use crate::ops::offline::repeated_options;
use crate::ops::startup::probe::starting_process;
use crate::ops::{Context, OpError};

/// How long the first verdict waits for the check.
const FIRST_CHECK_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct VerdictWatch {
    pid: Option<u32>,
    checker: Option<(StartupChecker, Receiver<StartupCheck>)>,
    check: Option<StartupCheck>,
    history: History,
    shown: Option<(Label, HealthStep)>,
}

impl VerdictWatch {
    /// Begins to check the broker's process, unless it is the one that is checked already.
    pub(super) fn attach(&mut self, context: &Context, host: &Host) {
        let pid = starting_process(host).ok().map(|it| it.pid);
        if std::mem::replace(&mut self.pid, pid) != pid {
            self.checker = pid.map(|_| {
                let (sender, checks) = mpsc::channel();
                (
                    StartupChecker::start(context, host, None, move |it| {
                        drop(sender.send(it));
                    }),
                    checks,
                )
            });
            self.check = self.checker.as_ref().and_then(|(_, it)| it.recv_timeout(FIRST_CHECK_TIMEOUT).ok());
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
        let newest = self.checker.as_ref().and_then(|(_, it)| it.try_iter().last());
        self.check = newest.or(self.check.take());
        if let Some(history) = report.and_then(|it| it.history.as_ref()) {
            self.history.clone_from(history);
        }
        self.checker.take_if(|_| report.is_some_and(|it| it.phase > BootPhase::Loading));
        let check = self.check.as_ref().filter(|_| is_ours);
        let activity = match report {
            Some(report) if report.end.is_none() => {
                Activity::Starting(Startup { report, history: &self.history, zone: jiff::tz::TimeZone::system() })
            }
            None if check.is_some() => Activity::Launching,
            _ => return Ok(()),
        };
        let health = Health::of(&HealthFacts { activity, check, ..HealthFacts::default() });
        let (code, now) = (health.step.stop_code(), Some((health.label, health.step.clone())));
        let is_ordinary = code.is_none() && self.shown.is_none() && self.history.failed.len() < 2;
        if is_ordinary || self.shown == now {
            return Ok(());
        }
        self.shown = now;
        let stop = code.and(health.step.text(&format!("krescue{}", repeated_options(context))));
        listener(Update::Verdict { text: &health.headline(), stop: stop.as_deref() })
    }
}
