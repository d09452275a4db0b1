//! Inspects the broker again when the host has changed, so that the screen stays true without a key press.

use std::time::{Duration, Instant};

use super::Dashboard;
use super::active_changes::ActiveChangesPoll;
use super::diagnosis::DiagnosisPoll;
use super::workers::host_watch::{Modified, RuleDigest};
use super::workers::inspect::{Purpose, with_current_time};
use super::workers::message::Message;
use crate::dashboard::event::Event;
use crate::dashboard::panes::replicas::scope::local_broker;
use crate::host::{Host, HostAccess, Network};
use crate::log::FindingCode;

/// Changes on the host start a new inspection at most this often.
const MIN_INTERVAL: Duration = Duration::from_secs(3);
/// The same for the partitions of a running broker, whose topics may come and go all the time.
const MIN_INTERVAL_RUNNING: Duration = Duration::from_secs(15);
/// The shortest pause between two runs of the preflight rules on a stopped broker.
const MIN_RULES_PAUSE: Duration = Duration::from_secs(5);
/// The pause is also this many times as long as the last run, which limits the load on a slow disk.
const PAUSE_PER_RUN: u32 = 30;
/// It is also this long for each file, which keeps the rules below 1% of a core.
const PAUSE_PER_FILE: Duration = Duration::from_millis(2);
/// A stopped broker is inspected again when its lag has grown by one part in this many of a volume's free space.
const LAG_DIVISOR: u64 = 20;

/// What the last inspection saw, and when to compare the host with it.
#[derive(Debug, Default)]
pub(super) struct Changes {
    pub(super) modified: Option<Modified>,
    pub(super) diagnosis: DiagnosisPoll,
    pub(super) active: ActiveChangesPoll,
    rules: Option<RuleDigest>,
    /// When the rules run next. It is `None` while they run, so that a hanging disk does not collect threads.
    rules_due: Option<Instant>,
    /// The shortest pause between two runs on this host.
    rules_pause: Duration,
    /// When a change last started an inspection.
    inspected_at: Option<Instant>,
    /// The lowest lag of this broker since then, in bytes.
    lag: u64,
}

impl Changes {
    pub(super) fn on_rules(&mut self, rules: RuleDigest, files: usize) {
        let pause = PAUSE_PER_FILE.saturating_mul(files.try_into().unwrap_or(u32::MAX));
        self.rules = Some(rules);
        self.rules_pause = MIN_RULES_PAUSE.max(pause);
        self.schedule_rules(Duration::ZERO);
    }

    /// A restart that is expected either comes or is overdue within seconds.
    fn schedule_rules(&mut self, last_run: Duration) {
        let pause = if self.rules.as_ref().is_some_and(RuleDigest::expects_restart) {
            MIN_RULES_PAUSE
        } else {
            self.rules_pause.max(last_run * PAUSE_PER_RUN)
        };
        self.rules_due = Some(Instant::now() + pause);
    }
}

impl Dashboard {
    /// Inspects the broker again if its configuration or a log dir has changed.
    pub(super) fn on_modified(&mut self, modified: &Modified) {
        let is_running = self.host.is_some() && !self.is_broker_down();
        let seen = self.changes.modified.as_ref();
        if let Some(seen) = seen.filter(|seen| seen.differs_from(modified, is_running)) {
            let is_routine = is_running && seen.has_same_disks(modified);
            self.inspect_changed_host(if is_routine { MIN_INTERVAL_RUNNING } else { MIN_INTERVAL });
        }
    }

    /// Runs the rules of a stopped broker again if that is due. They see what no mtime shows: a free port, a new owner
    /// of a file, a higher limit, or a startup that failed between two polls.
    pub(super) fn poll_rules(&mut self) {
        let is_due = self.changes.rules_due.is_some_and(|at| Instant::now() >= at);
        if !is_due || !self.is_idle() || !self.is_broker_down() {
            return;
        }
        let Some(candidate) = self.candidates.get(self.chosen).cloned() else {
            return;
        };
        self.changes.rules_due = None;
        let context = with_current_time(&self.context);
        let messages = self.messages.clone();
        let id = self.newest_inspection();
        std::thread::spawn(move || {
            let begin = Instant::now();
            let host = Host::open_in_any_state(&context, candidate, HostAccess::DASHBOARD.limited_to(Network::Offline));
            let rules = host.ok().filter(|host| host.presence.is_down()).map(|host| RuleDigest::of(&host));
            let polled = Message::RulesPolled(rules.map(Box::new), begin.elapsed());
            // Sending fails only after the dashboard has closed.
            let _ = messages.send(Message::Inspection(id, Box::new(polled)));
        });
    }

    pub(super) fn on_rules_polled(&mut self, rules: Option<&RuleDigest>, took: Duration) {
        self.changes.schedule_rules(took);
        if rules.is_some() && rules != self.changes.rules.as_ref() {
            self.inspect_changed_host(MIN_INTERVAL);
        } else if self.state.world.logs.is_kafka_freeing_space() || self.has_fallen_behind() {
            // The rules see nothing of what the leaders write or delete.
            self.inspect_changed_host(MIN_INTERVAL_RUNNING);
        }
    }

    /// Checks whether the leaders have written so much that a catch-up which was judged to fit may no longer do so.
    fn has_fallen_behind(&mut self) -> bool {
        let (Some(lag), world) = (self.lag(), &self.state.world) else { return false };
        self.changes.lag = self.changes.lag.min(lag);
        let problems = world.logs.report().map(|report| &report.problems);
        let mut spaces = world.volumes.iter().flat_map(|facts| &facts.report.rows).filter_map(|row| row.facts.space);
        problems.is_some_and(|all| all.iter().all(|problem| problem.finding.code != FindingCode::NoSpace))
            && spaces.any(|space| lag - self.changes.lag > space.free / LAG_DIVISOR)
    }

    fn lag(&self) -> Option<u64> {
        local_broker(&self.state)?.lag.bytes
    }

    pub(super) fn is_idle(&self) -> bool {
        let world = &self.state.world;
        world.running().is_none() && self.gate.is_none() && world.booting().is_none() && !self.is_inspecting()
    }

    pub(super) fn inspect_changed_host(&mut self, interval: Duration) {
        let is_allowed = self.changes.inspected_at.is_none_or(|at| at.elapsed() >= interval);
        if is_allowed && self.is_idle() {
            tracing::debug!(target: "krescue", "Inspecting the broker again after a change.");
            self.changes.inspected_at = Some(Instant::now());
            self.changes.lag = self.lag().unwrap_or(0);
            // A deleted topic can be saved only for a minute.
            self.changes.diagnosis.due = None;
            self.update(Event::RecheckDue);
            self.start_inspection(Purpose::Again);
            self.update(Event::HostChanged);
        }
    }
}
