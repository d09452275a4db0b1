//! Runs the tasks of a route: its checks, plans, commands and records.

use std::path::PathBuf;
use std::sync::Arc;

use super::Dashboard;
use super::workers::advice::error_text;
use super::workers::inspect::{Purpose, with_current_time};
use super::workers::message::spawn_event;
use super::workers::route::{OfflineStep, plan_change, run_service};
use crate::check::outline::OutlineStep;
use crate::dashboard::event::Event;
use crate::dashboard::forms::route::state::{RouteEvent, RouteTask, RunEnd};
use crate::dashboard::state::notice::Level;
use crate::host::pod::Pod;
use crate::host::{Host, HostAccess};
use crate::ops::admin::pending;
use crate::ops::check::outline_after_stop;
use crate::ops::clock::now;
use crate::ops::{Context, OpError};
use crate::plan::RunRecord;
use crate::route::consent::Consent;

/// An unfinished run is shown for this many ms. After that, it belongs to another incident.
const RECORD_MS: i64 = 6 * 3_600_000;

impl Dashboard {
    pub(super) fn run_route_task(&mut self, task: RouteTask) {
        let context = with_current_time(&self.context);
        match task {
            RouteTask::CheckIfIdle => self.check_running_broker(),
            RouteTask::CheckAgain => self.check_for_route(),
            RouteTask::Preview => {
                let Some(host) = self.host.as_ref().map(|host| host.at(&context, HostAccess::DASHBOARD)) else {
                    return;
                };
                let spared = self.state.route().spared.clone();
                self.spawn_route_event(move || {
                    RouteEvent::Previewed(outline_after_stop(&host, spared).map_err(|error| error_text(&error)))
                });
            }
            RouteTask::PlanOffline(step, consent) => self.plan_step(*step, *consent),
            RouteTask::PlanChange { step, consent, request } => {
                let Some(host) = self.host.clone() else { return };
                self.spawn_route_event(move || plan_change(&context, &host, &request, &step, &consent));
            }
            RouteTask::Service(action, verdict) => {
                let is_serving = !self.is_broker_down() && !self.state.must_stop();
                let Some(host) = self.host.clone() else { return };
                self.spawn_route_event(move || run_service(&context, &host, action, verdict, is_serving));
            }
            RouteTask::KeepLimits(limits) => {
                let kept = self.host.as_ref().map(|host| pending::keep(&context, host, &limits));
                self.warn_about(kept, "Cannot keep the limit for after the start.");
            }
            RouteTask::ForgetLimits(topics) => {
                let host = if context.forbidden().is_none() { self.host.as_ref() } else { None };
                let forgotten = host
                    .map(|host| topics.iter().try_for_each(|topic| pending::forget(&context, host, topic).map(drop)));
                self.warn_about(forgotten, "Cannot drop the limit for after the start.");
            }
            RouteTask::Save(record) => self.save_run(record.as_ref()),
            RouteTask::StayOpen => {
                if let Some(Err(error)) = Pod::of_session().map(Pod::keep_dashboard) {
                    tracing::warn!(target: "krescue", %error, "Cannot tell the plugin to leave this dashboard open.");
                }
            }
        }
    }

    fn spawn_route_event(&self, make: impl FnOnce() -> RouteEvent + Send + 'static) {
        spawn_event(&self.messages, move || Event::Route(make()));
    }

    fn warn_about(&mut self, result: Option<Result<(), OpError>>, what: &str) {
        if let Some(Err(error)) = result {
            self.tell(Level::Warn, format!("{what} {}", error_text(&error)));
        }
    }

    fn check_for_route(&mut self) {
        if self.is_broker_down() {
            self.update(Event::RecheckDue);
            self.stop_check();
            self.update(Event::CheckStarted);
            self.start_inspection(Purpose::Again);
        } else {
            self.discard_check_result();
            self.check_running_broker();
        }
    }

    fn plan_step(&mut self, step: OutlineStep, consent: Consent) {
        let (Some(opened), Some(advised)) = (self.opened(self.is_snapshot_current()), &self.check.advised) else {
            let cause = "the step is out of date".to_owned();
            return self.update(Event::Route(RouteEvent::Ended(RunEnd::Failed(cause))));
        };
        let (context, request) = self.for_session(advised.step.clone());
        let work = OfflineStep { context, request, opened, scan: self.check.scanned.clone(), step, consent };
        self.spawn_route_event(move || work.run());
    }

    fn run_dirs(&self) -> Vec<PathBuf> {
        self.candidates.get(self.chosen).map_or_default(|candidate| candidate.broker.log_dirs.value.clone())
    }

    /// A session may have left a full state dir. The next dashboard looks there first, so the record goes to both.
    fn save_run(&self, record: Option<&RunRecord>) {
        let state_dirs = [&self.context, &self.first_context].map(state_dir);
        let dirs = self.run_dirs();
        for state_dir in state_dirs.into_iter().flatten().collect::<std::collections::BTreeSet<_>>() {
            let store = pending::store_in(&state_dir);
            let saved = record.map_or_else(|| store.end_run(&dirs), |record| store.keep_run(&dirs, record));
            if let Err(error) = saved {
                tracing::debug!(target: "krescue", "Cannot store that a run is under way: {}", error.sentence());
            }
        }
    }

    /// Checks whether a run was left unfinished, or a limit waits. A running broker is then checked often.
    pub(super) fn has_route_left(&self, host: &Host) -> bool {
        self.state.route().end.as_ref().is_some_and(|end| *end != RunEnd::Finished)
            || pending::limits(&self.context, host).is_ok_and(|limits| !limits.is_empty())
    }

    /// Shows the run that an earlier dashboard has left unfinished.
    pub(super) fn find_run(&mut self) {
        let Some(state_dir) = self.context.settings.state_dir.as_ref().map(|dir| dir.value.clone()) else { return };
        let record = pending::store_in(&state_dir).run(&self.run_dirs());
        let Some(record) = record.filter(|record| now().0 - record.at < RECORD_MS) else { return };
        self.update(Event::Route(RouteEvent::Found(record)));
    }
}

fn state_dir(context: &Arc<Context>) -> Option<PathBuf> {
    if context.forbidden().is_some() {
        return None;
    }
    context.settings.state_dir.as_ref().map(|dir| dir.value.clone())
}
