//! Schedules the automatic check of a stopped broker, and fits the operator's requests around it.
//!
//! An inspection runs the preflight rules, a read-only scan follows, and then the trials of the next step. The scan stays
//! in memory, so that a plan reads again only the partitions that are damaged or have changed.

use std::path::PathBuf;
use std::sync::Arc;

use super::Dashboard;
use super::check_scan::{CheckScan, ScanMessage};
use crate::app::event::CheckEvent;
use crate::app::state::Pending;
use crate::app::verdict::CheckStage;
use crate::app::{Event, PlanRequest};
use crate::dashboard::advice::Offered;
use crate::dashboard::clock::now;
use crate::dashboard::inspect::Purpose;
use crate::plan::RecoveryPlan;
use crate::plan::preflight::LogDirFacts;
use crate::plan::volumes::DirState;

/// The state of the automatic check outside of the screen's state.
#[derive(Default)]
pub(in crate::dashboard) struct AutoCheck {
    /// Whether the rules have run and the scan has yet to start.
    is_due: bool,
    scan: Option<CheckScan>,
    /// Counts the scans, so that late news of a cancelled one is ignored.
    scans_started: u64,
    /// The thread of the check, once its scan has ended and it tries the possible steps.
    adviser: Option<CheckScan>,
    /// The result of the last scan, until the host may have changed.
    pub(super) scanned: Option<Arc<RecoveryPlan>>,
    /// The next step that the screen names.
    pub(super) advised: Option<Box<Offered>>,
    /// The request that is planned when the check has ended.
    pub(super) waiting: Option<PlanRequest>,
    /// The log dirs that were full or offline when the advice was last compared with them, and whether each was full.
    short_of_space: Vec<(PathBuf, bool)>,
}

impl Dashboard {
    pub(super) fn is_broker_down(&self) -> bool {
        self.inspection
            .as_ref()
            .is_some_and(|inspection| inspection.presence.is_down())
    }

    pub(super) fn is_check_scanning(&self) -> bool {
        self.check.scan.is_some()
    }

    /// Notes that an inspection has run the rules, so that the scan can follow. A check that starts at once does not read
    /// `dirs` again.
    pub(super) fn on_rules_done(&mut self, dirs: Vec<LogDirFacts>) {
        self.check.is_due |= self.check.scan.is_none();
        self.start_check_if_due(Some(dirs));
    }

    /// Starts the scan if it is due and nothing that the operator asked for is running.
    pub(super) fn start_due_check(&mut self) {
        self.start_check_if_due(None);
    }

    fn start_check_if_due(&mut self, dirs: Option<Vec<LogDirFacts>>) {
        let is_free = self.scan.is_none() && self.state.world.running().is_none();
        if !self.check.is_due || !is_free || !self.is_broker_down() {
            return;
        }
        self.check.is_due = false;
        self.discard_check_result();
        self.check.scan = self.start_check_thread(dirs);
        self.update(Event::Check(CheckEvent::ScanStarted(now())));
    }

    fn start_check_thread(&mut self, dirs: Option<Vec<LogDirFacts>>) -> Option<CheckScan> {
        self.check.scans_started += 1;
        let (id, inspection) = (self.check.scans_started, self.inspection.as_ref()?);
        Some(CheckScan::start(
            id,
            &self.context,
            inspection,
            dirs,
            &self.messages,
        ))
    }

    pub(super) fn on_scan_message(&mut self, id: u64, messages: ScanMessage) {
        let is_running = self.check.scan.is_some() || self.check.adviser.is_some();
        if id != self.check.scans_started || !is_running {
            return;
        }
        match messages {
            ScanMessage::Events(events) => events.into_iter().for_each(|event| self.update(event)),
            ScanMessage::Scanned(plan, outlook) => {
                self.check.adviser = self.check.scan.take();
                self.check.scanned = Some(Arc::clone(&plan));
                self.update(Event::Check(CheckEvent::Accounted(outlook)));
                self.update(Event::Check(CheckEvent::Scanned(plan)));
            }
            ScanMessage::Advised(advice, offered) => {
                (self.check.adviser, self.check.advised) = (None, offered);
                let pending = self.state.view.pending;
                self.update(Event::Check(CheckEvent::Advised(advice)));
                // A form that waited for the check may have opened the next step instead of its recovery.
                let waiting = self.check.waiting.take();
                if let Some(request) = waiting.filter(|_| self.state.view.pending == pending) {
                    self.start_planning(request);
                }
            }
            ScanMessage::PresenceChanged => {
                self.stop_check();
                self.start_inspection(Purpose::Again);
            }
            ScanMessage::Failed(cause) => {
                (self.check.scan, self.check.adviser) = (None, None);
                self.update(Event::Check(CheckEvent::Failed(cause.clone())));
                self.fail_waiting_request(cause);
            }
        }
    }

    /// Stops the scan and forgets its plan.
    pub(in crate::dashboard) fn stop_check(&mut self) {
        self.discard_check_result();
        if let Some(scan) = self.check.scan.take() {
            scan.cancel();
            self.update(Event::Check(CheckEvent::Stopped));
        }
        self.cancel_waiting_request();
    }

    /// Forgets the last scan and ends its trials, because the host may have changed.
    pub(in crate::dashboard) fn discard_check_result(&mut self) {
        self.check.scanned = None;
        if let Some(adviser) = self.check.adviser.take() {
            adviser.cancel();
        }
    }

    pub(in crate::dashboard) fn cancel_waiting_request(&mut self) {
        if self.check.waiting.take().is_some() {
            self.update(Event::PlanCancelled);
        }
    }

    pub(super) fn fail_waiting_request(&mut self, cause: String) {
        if self.check.waiting.take().is_some() {
            self.update(Event::PlanFailed(cause));
        }
    }

    /// Lets a recovery of the whole host wait for the check, and starts one if need be. Returns `false` if none is needed.
    pub(super) fn wait_for_check(&mut self, request: &PlanRequest) -> bool {
        let world = &self.state.world;
        let is_preparing =
            *world.logs.check_stage() == CheckStage::Preparing && world.list_error.is_none();
        if !is_preparing && !self.is_check_scanning() && self.check.adviser.is_none() {
            // Without a plan to show, the operator asked for the scan itself.
            if self.check.scanned.is_some() && self.state.view.pending == Pending::ShowPlan {
                return false;
            }
            self.start_inspection(Purpose::Again);
        }
        self.check.waiting = Some(request.clone());
        true
    }

    /// Makes way for a scan that reports into the rows. A check that is stopped for it starts again afterward.
    pub(super) fn pause_check(&mut self) {
        if self.is_check_scanning() {
            self.check.is_due = true;
            self.stop_check();
        }
    }

    /// Makes a running broker's next step be chosen again, from a new inspection.
    pub(super) fn forget_space(&mut self) {
        if !self.is_broker_down() {
            self.check.short_of_space.clear();
        }
    }

    /// Asks the preflight rules again when a volume has filled up or has space again, because they decide the verdict.
    pub(super) fn watch_space(&mut self) {
        let world = &self.state.world;
        let rows = world.volumes.iter().flat_map(|facts| &facts.report.rows);
        let short = rows.filter(|row| row.is_full() || row.state == DirState::Offline);
        let short: Vec<_> = short
            .map(|row| (row.facts.dir.clone(), row.is_full()))
            .collect();
        let is_free = world.running().is_none() && !self.is_inspecting() && self.replay.is_none();
        if short == self.check.short_of_space || !is_free {
            return;
        }
        let is_full = short.iter().any(|(_, is_full)| *is_full);
        if self
            .inspection
            .as_ref()
            .is_some_and(|it| it.presence.is_running())
        {
            self.discard_check_result();
            self.check.adviser = self.start_check_thread(None);
        } else {
            match world.logs.advice().map(|it| it.full_dir.is_some()) {
                None => return,
                Some(was_full) if was_full != is_full => self.start_inspection(Purpose::Again),
                Some(_) => {}
            }
        }
        self.check.short_of_space = short;
    }

    /// Ends the scan before the program exits.
    pub(super) fn shut_down_check(&mut self) {
        if let Some(scan) = self.check.scan.take().or(self.check.adviser.take()) {
            scan.cancel_and_wait();
        }
    }
}
