//! Diagnoses a running broker again and again, in a thread.

use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::Dashboard;
use super::workers::inspect::with_current_time;
use crate::check::health::diagnosis::{DiagnosisRun, Harm};
use crate::dashboard::event::Event;
use crate::host::{Host, HostAccess};
use crate::ops::diagnosis::diagnose;
use crate::plan::preflight::CheckSource;

/// The pause between two runs is this many times as long as the last run, within the two limits.
const PAUSE_PER_RUN: u32 = 200;
const MIN_PAUSE: Duration = Duration::from_secs(10);
const MAX_PAUSE: Duration = Duration::from_secs(45);
/// The same while there is a sign of trouble, when the cause and its end must show soon.
const ALERT_PAUSE_PER_RUN: u32 = 4;
const MIN_ALERT_PAUSE: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct DiagnosisPoll {
    /// Only one runs at a time, so that a hanging disk does not collect threads.
    thread: Option<JoinHandle<(Option<DiagnosisRun>, Duration)>>,
    pub(super) due: Option<Instant>,
    alert_due: Option<Instant>,
    has_seen_quorum: bool,
}

impl Dashboard {
    pub(super) fn poll_diagnosis(&mut self) {
        let is_serving = self.replay.is_none() && self.state.world.booting().is_none();
        let running = self.host.clone().filter(|host| is_serving && host.presence.is_running());
        let poll = &mut self.changes.diagnosis;
        let world = &self.state.world;
        let has_quorum = match world.logs.node_kind.sample() {
            Some(controller) => controller.leader_view.is_ok(),
            None => world.cluster.lost.is_none() && world.cluster.facts.iter().any(|facts| facts.quorum.is_some()),
        };
        poll.has_seen_quorum |= has_quorum;
        // The coordinators need some seconds after a startup.
        let lacks_answer =
            |run: &DiagnosisRun| has_quorum && !run.sources.missing(&[CheckSource::Consumers]).is_empty();
        let is_alert = world.logs.diagnosed().is_none_or(lacks_answer)
            || poll.has_seen_quorum && !has_quorum
            || world.health.under_replicated > 0
            || world.logs.diagnoses().iter().any(|diagnosis| diagnosis.harm < Harm::Note);
        if let Some(thread) = poll.thread.take_if(|thread| thread.is_finished()) {
            let (found, took) = thread.join().unwrap_or_default();
            poll.due = Some(Instant::now() + (took * PAUSE_PER_RUN).clamp(MIN_PAUSE, MAX_PAUSE));
            poll.alert_due = Some(Instant::now() + (took * ALERT_PAUSE_PER_RUN).clamp(MIN_ALERT_PAUSE, MIN_PAUSE));
            if running.is_some()
                && let Some(found) = found
                && Some(&found) != self.state.world.logs.diagnosed()
            {
                self.update(Event::Diagnosed(found));
            }
        } else if let Some(running) = running
            && poll.thread.is_none()
            && (poll.due <= Some(Instant::now()) || is_alert && poll.alert_due <= Some(Instant::now()))
        {
            let context = with_current_time(&self.context);
            let candidate = running.candidate.clone();
            poll.thread = Some(std::thread::spawn(move || {
                let begin = Instant::now();
                let host = Host::open_in_any_state(&context, candidate, HostAccess::FILES);
                let running = host.ok().filter(|host| host.presence.is_running());
                (running.map(|host| diagnose(&context, &host)), begin.elapsed())
            }));
        }
    }
}
