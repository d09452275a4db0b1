//! Runs the scans and plans that the operator asks for.

use std::sync::Arc;

use super::Dashboard;
use super::workers::inspect::{Purpose, inspect_for_scan, with_current_time};
use super::workers::planning::{Asked, Task, Worker};
use super::workers::work::RunningScan;
use crate::dashboard::event::Event;
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::plan_request::{PlanRequest, Scope};
use crate::host::Host;
use crate::ops::Context;
use crate::ops::clock::now;
use crate::ops::listing::broker_facts;
use crate::ops::next_step::Step;
use crate::ops::offline::request::Request;
use crate::ops::state_dir::with_spare_dir;
use crate::settings::{Source, Sourced};
use crate::terms::KafkaVersion;

const NO_BROKER: &str = "No broker is open.";

impl Dashboard {
    /// Makes the plan that `request` asks for. It replaces an earlier request that has no answer yet.
    pub(super) fn plan(&mut self, request: PlanRequest) {
        (self.planning, self.check.waiting) = (None, None);
        let is_of_host = request.scope == Scope::All && request.undoes.is_none();
        if request.verifies || is_of_host && !self.is_broker_down() {
            self.inspect_for_scan(request);
        } else if !(is_of_host && self.wait_for_check(&request)) {
            self.start_planning(request);
        }
    }

    pub(super) fn start_planning(&mut self, request: PlanRequest) {
        self.planning = self.start_worker(Asked::Plan(request), None);
    }

    pub(super) fn cancel_submission(&mut self) {
        self.form = None;
    }

    /// Cancels the previous submission of a form, and answers `request` with an [`Event::FormAnswered`].
    pub(super) fn submit(&mut self, request: Submission) {
        self.cancel_submission();
        let advised = self.check.advised.as_deref();
        let step = match &request {
            Submission::Step(arguments) => {
                let mut offered = self.offered.as_deref().into_iter().chain(advised);
                offered.find(|offered| offered.arguments == *arguments)
            }
            Submission::Repairs { .. } | Submission::Recovery { .. } => {
                advised.filter(|advised| matches!(advised.step.request, Request::Recover(_)))
            }
            _ => None,
        };
        let step = step.map(|offered| offered.step.clone());
        self.form = self.start_worker(Asked::Form(request), step);
    }

    /// Returns the options and the request of a next step, as this session applies it.
    pub(super) fn for_session(&self, step: Step) -> (Context, Request) {
        let mut context = with_current_time(&step.context);
        // A step is chosen as a command of its own, which does not inherit `--read-only`.
        context.settings.policy = self.context.settings.policy.clone();
        context.settings.state_dir.clone_from(&self.context.settings.state_dir);
        match step.request {
            Request::Recover(recovery) => (context, Request::Recover(recovery.preferring(self.state.view.hand_over.0))),
            other => (context, other),
        }
    }

    fn start_worker(&mut self, asked: Asked, step: Option<Step>) -> Option<Task> {
        let Some(opened) = self.opened(self.is_snapshot_current()) else {
            self.update(Event::PlanFailed(NO_BROKER.to_owned()));
            return None;
        };
        let (mut context, step) = match step.map(|step| self.for_session(step)) {
            Some((context, request)) => (context, Some(request)),
            None => (with_current_time(&self.context), None),
        };
        if let Asked::Form(Submission::Rescue(rescue)) = &asked {
            context.bootstrap = rescue.bootstrap.clone().or(context.bootstrap);
        }
        let task = Task::default();
        let worker = Worker {
            asked,
            context,
            step,
            opened,
            scan: self.check.scanned.clone(),
            is_cancelled: Arc::clone(&task.0),
            messages: self.messages.clone(),
        };
        std::thread::spawn(move || worker.run());
        Some(task)
    }

    /// Continues with another state dir if this one is full or read-only. Until a change needs that, its jobs stay visible.
    pub(super) fn leave_unusable_state_dir(&mut self) {
        if let Some((context, kept)) = with_spare_dir(&self.context) {
            self.context = Arc::new(context);
            self.tell(Level::Warn, format!("The state dir is full or read-only. This session keeps {kept}."));
        }
    }

    /// Continues as if krescue had been started with `--kafka-version`.
    pub(super) fn use_version(&mut self, version: KafkaVersion) {
        let mut context = Context::clone(&self.context);
        let source = Source::Flag { name: "--kafka-version" };
        context.settings.kafka_version = Some(Sourced::new(version, source));
        self.context = Arc::new(context);
        self.stop_check();
        self.start_inspection(Purpose::Again);
    }

    fn inspect_for_scan(&mut self, request: PlanRequest) {
        let Some(candidate) = self.candidates.get(self.chosen).cloned() else {
            return self.update(Event::PlanFailed(NO_BROKER.to_owned()));
        };
        if self.requested.replace(request).is_none() {
            inspect_for_scan(&self.context, candidate, &self.messages);
        }
    }

    pub(super) fn on_inspected_for_scan(&mut self, host: Result<Arc<Host>, String>) {
        let Some(request) = self.requested.take() else {
            return;
        };
        let host = match host {
            Ok(host) => host,
            Err(cause) => return self.update(Event::PlanFailed(cause)),
        };
        self.on_presence(&host.presence);
        self.on_inspected(Arc::clone(&host));
        self.update(Event::Opened(Box::new(broker_facts(&self.context, &host, now()))));
        self.pause_check();
        match RunningScan::start(&self.context, &host, request) {
            Ok(scan) => {
                let kind = scan.kind();
                if let Some(earlier) = self.scan.replace(scan) {
                    earlier.cancel();
                }
                self.update(Event::WorkStarted { kind, at: now() });
            }
            Err(cause) => self.update(Event::PlanFailed(cause)),
        }
    }

    /// Forwards the events of the requested scan, and finishes it when it has ended.
    pub(super) fn poll_scan(&mut self) {
        let Some(scan) = &self.scan else { return };
        let is_finished = scan.is_finished();
        for event in scan.poll() {
            self.update(event);
        }
        if let Some(scan) = self.scan.take_if(|_| is_finished) {
            scan.finish(&self.messages);
        }
    }

    /// Cancels what the operator asked for. The automatic check stops only if the operator stopped it by name.
    pub(super) fn cancel_plan(&mut self) {
        if let Some(scan) = &self.scan {
            scan.cancel();
        }
        if self.requested.take().is_some() | self.planning.take().is_some() {
            self.update(Event::PlanCancelled);
        }
        self.cancel_waiting_request();
        if self.is_check_scanning() && self.state.world.running().is_some_and(|work| work.stopping) {
            self.stop_check();
        }
    }
}
