//! Handles what the threads report, and polls whether the broker is running. An *inspection* opens the broker and
//! lists its log dirs. The *check*, an automatic `krescue preflight`, follows it. A *job* applies a plan, and the
//! *gate* is the thread that checks a confirmed plan and starts its job. A *fingerprint* is a cheap summary of the
//! configuration and the log dirs. If a poll finds another one than the last inspection, a new inspection begins.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::workers::inspect::{InspectionPurpose, spawn_broker_state_poll, spawn_inspection};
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
const DO_NOT_START_INTERVAL: Duration = Duration::from_millis(700);
/// The fingerprint of a running broker is read only this often, because sampling its files shows new partitions too.
const RUNNING_COMPARE_INTERVAL: Duration = Duration::from_secs(5);

/// The inspections of the broker. Only the newest one counts, because an older one may have seen older files.
#[derive(Debug, Default)]
pub(super) struct Inspections {
    pub(super) newest_id: u64,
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
        let Some(candidate) = self.chosen_candidate().cloned() else {
            return;
        };
        self.discard_check_result();
        self.inspections.newest_id += 1;
        self.inspections.is_running = true;
        spawn_inspection(&self.context, candidate, purpose, self.inspections.newest_id, &self.messages);
    }

    pub(super) fn is_inspecting(&self) -> bool {
        self.inspections.is_running
    }

    /// Ignores the rest of the running inspection, because a job is about to change the files.
    pub(super) fn abandon_inspection(&mut self) {
        self.inspections.newest_id += 1;
        self.inspections.is_running = false;
    }

    pub(super) fn on_message(&mut self, message: Message) {
        match message {
            Message::Event(event) => self.on_event(event),
            Message::Inspection(id, message) if id == self.inspections.newest_id => self.on_message(*message),
            Message::Inspection(..) => {}
            Message::InspectionEnded => self.inspections.is_running = false,
            Message::Inspected(host) => self.on_inspected(host),
            Message::InspectionBegan(candidate, fingerprint) => {
                // A running scan rests on older files. The old fingerprint stays, so a later poll sees the change.
                if !self.is_check_scanning() {
                    self.polls.fingerprint = Some(fingerprint);
                }
                if let Some(chosen) = self.candidates.get_mut(self.chosen_index) {
                    *chosen = *candidate;
                }
            }
            Message::Listed(host, listing) => {
                self.start_sampling(&host);
                self.on_listed(host, listing);
            }
            Message::RulesPolled(rules, took) => self.on_rules_polled(rules.as_deref(), took),
            Message::BrokerLogin(identity) => self.on_broker_login(identity),
            Message::StepAfterRefusal(offered) => self.step_after_refusal = offered,
            Message::Check(id, message) => self.on_check_message(id, message),
            Message::ReadyToScan(host) => self.on_inspected_for_scan(host),
            Message::BrokerPolled(broker_state, fingerprint) => {
                if let Some(broker_state) = broker_state {
                    self.on_broker_state(&broker_state);
                }
                if let Some(fingerprint) = fingerprint {
                    self.on_fingerprint(&fingerprint);
                }
            }
            Message::JobRunning(id) if self.job.as_ref().is_some_and(|job| *job.id() == id) => {}
            Message::JobRunning(id) => self.watch_job(&id),
        }
    }

    /// Updates the loop's own state for the events that concern it, and passes every event on to the screen's state.
    fn on_event(&mut self, event: Event) {
        match &event {
            Event::Planned { .. } | Event::PlanFailed(_) | Event::PlanRefused(_) => self.plan_worker = None,
            Event::QueryAnswered(_) => self.flags.draws_at_once = true,
            Event::ListFailed(cause) => self.fail_waiting_request(cause.clone()),
            // A verify changes which damage is known, so the next diagnosis runs at once (`due` is `None`).
            Event::Verified(verified) => {
                self.polls.diagnosis.due = None;
                if verified.bad > 0 {
                    self.start_inspection(InspectionPurpose::Again);
                }
            }
            _ => {}
        }
        self.apply_event(event);
    }

    /// Makes `host` the open broker. A new process is watched, with a warning if the last scan has forbidden a start.
    pub(super) fn on_inspected(&mut self, host: Arc<Host>) {
        if host.broker_state != HostBrokerState::Down {
            self.cancel_offline_scans();
        }
        let pid = host.broker_state.pid();
        if self.startup.as_ref().is_none_or(|startup| !startup.is_watching_process(pid)) {
            self.startup = StartupObserver::start(&self.context, &host, self.check.start_bans.clone(), &self.messages);
        }
        // The state of a log dir depends on whether the broker runs and on `log.dirs`, so the volumes are read again.
        let old = self.host.as_ref();
        let has_changed = old.is_some_and(|old| old.broker_state != host.broker_state || old.log_dirs != host.log_dirs);
        let is_first = self.host.replace(host).is_none();
        if is_first || has_changed {
            self.find_kafka_log();
        }
        if has_changed {
            self.apply_event(Event::HostChanged);
        }
        self.state_polled_at = Instant::now();
    }

    /// Stops the scans that began while the broker was stopped. They read at full speed, and their results are void.
    fn cancel_offline_scans(&mut self) {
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
                    self.apply_event(event);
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
        let must_not_start = self.is_broker_down() && verdict == Some(StartVerdict::DoNotStart);
        let interval = if must_not_start { DO_NOT_START_INTERVAL } else { BROKER_STATE_INTERVAL };
        // Without the margin, a tick that comes slightly early would delay the poll until the next one.
        if self.state_polled_at.elapsed() + TICK / 2 >= interval
            && !self.is_job_running()
            && self.polls.fingerprint.is_some()
            && let Some(candidate) = self.candidates.get(self.chosen_index)
        {
            self.state_polled_at = Instant::now();
            let reads_files =
                !self.state.world.is_broker_sampled() || self.files_compared_at.elapsed() >= RUNNING_COMPARE_INTERVAL;
            if reads_files {
                self.files_compared_at = self.state_polled_at;
            }
            spawn_broker_state_poll(candidate, self.host.as_ref(), reads_files, &self.messages);
        }
    }

    fn is_job_running(&self) -> bool {
        self.gate.is_some() || self.job.as_ref().is_some_and(WatchedJob::is_running)
    }

    /// Inspects the broker again if it started or stopped.
    pub(super) fn on_broker_state(&mut self, broker_state: &HostBrokerState) {
        if self.host.as_ref().is_some_and(|host| host.broker_state == *broker_state) {
            self.apply_event(Event::BrokerUnchanged(now()));
        } else if !self.is_job_running() && !self.is_inspecting() {
            self.cancel_offline_scans();
            self.inspect_new_broker_state();
        }
    }

    /// Inspects a broker that has started or stopped. If it was stopped, its outdated verdict is hidden at once.
    pub(super) fn inspect_new_broker_state(&mut self) {
        if self.is_broker_down() {
            self.apply_event(Event::CheckStarted);
        }
        self.start_inspection(InspectionPurpose::Again);
    }
}
