//! Handles what the threads report, and polls the broker's *presence*, which is whether it is running. An *inspection*
//! opens the broker and lists its log dirs. The *check*, an automatic `krescue preflight`, follows it.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::workers::inspect::{InspectionPurpose, inspect, poll_broker_state};
use super::workers::message::Message;
use super::workers::startup::StartupObserver;
use super::workers::work::WatchedJob;
use super::{Dashboard, TICK};
use crate::check::verdict::StartVerdict;
use crate::dashboard::event::Event;
use crate::dashboard::state::notice::NoticeLevel;
use crate::engine::JobId;
use crate::host::{Host, HostBrokerState};
use crate::ops::clock::now;

/// The time between two checks of whether the broker is running.
const BROKER_STATE_INTERVAL: Duration = Duration::from_secs(2);

/// The interval is shorter while the verdict is DO NOT START, because a startup would do harm within seconds.
const GUARD_INTERVAL: Duration = Duration::from_millis(700);
/// The log dirs of a running broker are compared only this often, because the samples already show new partitions.
const RUNNING_COMPARE_INTERVAL: Duration = Duration::from_secs(5);

/// The inspections of the broker. Only the newest one counts, because an older one may have seen older files.
#[derive(Debug, Default)]
pub(super) struct Inspections {
    pub(super) newest: u64,
    /// Whether the newest one has not reported its end yet.
    is_running: bool,
}

impl Dashboard {
    /// Inspects the broker and lists its log dirs in a thread. For a stopped broker this begins the automatic check.
    pub(super) fn start_inspection(&mut self, purpose: InspectionPurpose) {
        // A job is about to start, and its locks would be mistaken for a broker's. An inspection follows the job.
        if self.gate.is_some() {
            return;
        }
        let Some(candidate) = self.candidate().cloned() else {
            return;
        };
        self.discard_check_result();
        self.inspections.newest += 1;
        self.inspections.is_running = true;
        inspect(&self.context, candidate, purpose, self.inspections.newest, &self.messages);
    }

    pub(super) fn is_inspecting(&self) -> bool {
        self.inspections.is_running
    }

    /// Ignores the rest of the running inspection, because a job is about to change the files.
    pub(super) fn abandon_inspection(&mut self) {
        self.inspections.newest += 1;
        self.inspections.is_running = false;
    }

    pub(super) fn on_message(&mut self, item: Message) {
        match item {
            Message::Event(event) => self.on_event(event),
            Message::Inspection(id, item) if id == self.inspections.newest => self.on_message(*item),
            Message::Inspection(..) => {}
            Message::InspectionEnded => self.inspections.is_running = false,
            Message::Inspected(host) => self.on_inspected(host),
            Message::Began(candidate, modified) => {
                // A scan that is under way rests on older facts, so the change must be noticed again after it.
                if !self.is_check_scanning() {
                    self.changes.modified = Some(modified);
                }
                if let Some(chosen) = self.candidates.get_mut(self.chosen) {
                    *chosen = *candidate;
                }
            }
            Message::Listed(host, listing) => {
                self.start_sampling(&host);
                self.on_listed(host, listing);
            }
            Message::RulesPolled(rules, took) => self.on_rules_polled(rules.as_deref(), took),
            Message::BrokerLogin(identity) => self.on_broker_login(identity),
            Message::Offered(offered) => self.offered = offered,
            Message::Check(id, message) => self.on_check_message(id, message),
            Message::ReadyToScan(host) => self.on_inspected_for_scan(host),
            Message::Presence(broker_state, modified) => {
                if let Some(broker_state) = broker_state {
                    self.on_broker_state(&broker_state);
                }
                if let Some(modified) = modified {
                    self.on_modified(&modified);
                }
            }
            Message::JobRuns(id) if self.job.as_ref().is_some_and(|job| *job.id() == id) => {}
            Message::JobRuns(id) => self.watch_job(&id),
        }
    }

    fn on_event(&mut self, event: Event) {
        match &event {
            Event::Planned { .. } | Event::PlanFailed(_) | Event::PlanRefused(_) => self.planning = None,
            Event::Answered(_) => self.flags.at_once = true,
            Event::ListFailed(cause) => self.fail_waiting_request(cause.clone()),
            // A verify changes which damage is known, and which bytes are unchecked.
            Event::Verified(verified) => {
                self.changes.diagnosis.due = None;
                if verified.bad > 0 {
                    self.start_inspection(InspectionPurpose::Again);
                }
            }
            _ => {}
        }
        self.update(event);
    }

    pub(super) fn on_inspected(&mut self, host: Arc<Host>) {
        if host.broker_state != HostBrokerState::Down {
            self.stop_reading();
        }
        let pid = host.broker_state.pid();
        if self.startup.as_ref().is_none_or(|startup| !startup.watches(pid)) {
            self.startup = StartupObserver::start(&self.context, &host, self.check.bans.clone(), &self.messages);
        }
        // The state of a log dir depends on the presence and on `log.dirs`, so a change has the volumes read again.
        let known = self.host.as_ref();
        let has_changed =
            known.is_some_and(|known| known.broker_state != host.broker_state || known.log_dirs != host.log_dirs);
        let is_first = self.host.replace(host).is_none();
        if is_first || has_changed {
            self.find_kafka_log();
        }
        if has_changed {
            self.update(Event::HostChanged);
        }
        self.polled_at = Instant::now();
    }

    /// Stops the scans that began while the broker was stopped. They read at full speed, and their results are void now.
    fn stop_reading(&mut self) {
        if self.is_broker_down() {
            self.stop_check();
            if let Some(scan) = &self.scan {
                scan.cancel();
            }
        }
    }

    fn watch_job(&mut self, id: &JobId) {
        let state_dir = self.context.settings.state_dir.as_ref();
        match state_dir.map(|dir| WatchedJob::open(&dir.value, id)) {
            Some(Ok((job, events))) => {
                self.job = Some(job);
                for event in events {
                    self.update(event);
                }
            }
            Some(Err(error)) => {
                let text = format!("Job {id} is running, but krescue cannot follow it: {}", error.sentence());
                self.notify(NoticeLevel::Error, text);
            }
            None => {}
        }
    }

    /// Starts a poll if one is due. A running job holds the locks, and would be mistaken for a broker.
    pub(super) fn poll_broker_state(&mut self) {
        let verdict = self.state.world.logs.report().map(|report| report.assessment.verdict);
        let is_forbidden = self.is_broker_down() && verdict == Some(StartVerdict::DoNotStart);
        let interval = if is_forbidden { GUARD_INTERVAL } else { BROKER_STATE_INTERVAL };
        // Without the margin, a tick that comes slightly early would delay the poll until the next one.
        if self.polled_at.elapsed() + TICK / 2 >= interval
            && !self.is_job_running()
            && self.changes.modified.is_some()
            && let Some(candidate) = self.candidates.get(self.chosen)
        {
            self.polled_at = Instant::now();
            let compares = !self.state.world.is_live() || self.compared_at.elapsed() >= RUNNING_COMPARE_INTERVAL;
            if compares {
                self.compared_at = self.polled_at;
            }
            poll_broker_state(candidate, self.host.as_ref(), compares, &self.messages);
        }
    }

    fn is_job_running(&self) -> bool {
        self.gate.is_some() || self.job.as_ref().is_some_and(WatchedJob::runs)
    }

    /// Inspects the broker again if it started or stopped.
    pub(super) fn on_broker_state(&mut self, broker_state: &HostBrokerState) {
        if self.host.as_ref().is_some_and(|host| host.broker_state == *broker_state) {
            self.update(Event::Present(now()));
        } else if !self.is_job_running() && !self.is_inspecting() {
            self.stop_reading();
            self.inspect_new_broker_state();
        }
    }

    /// Inspects a broker that has started or stopped. The verdict on a stopped broker is hidden at once, because it is
    /// void.
    pub(super) fn inspect_new_broker_state(&mut self) {
        if self.is_broker_down() {
            self.update(Event::CheckStarted);
        }
        self.start_inspection(InspectionPurpose::Again);
    }
}
