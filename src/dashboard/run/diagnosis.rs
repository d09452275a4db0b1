//! Diagnoses a running broker again and again, in a thread.

use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::Dashboard;
use crate::app::AppEvent;
use crate::check::health::diagnosis::Diagnosis;
use crate::dashboard::inspect::with_current_time;
use crate::host::Host;
use crate::host::HostAccess;
use crate::ops::diagnosis::diagnose;

/// The pause between two runs is this many times as long as the last run, within the two limits.
const PAUSE_PER_RUN: u32 = 50;
const MIN_PAUSE: Duration = Duration::from_secs(10);
const MAX_PAUSE: Duration = Duration::from_mins(1);

#[derive(Debug, Default)]
pub(super) struct DiagnosisPoll {
    /// Only one runs at a time, so that a hanging disk does not collect threads.
    thread: Option<JoinHandle<(Vec<Diagnosis>, Duration)>>,
    pub(super) due: Option<Instant>,
}

impl Dashboard {
    pub(super) fn poll_diagnosis(&mut self) {
        let is_serving = self.replay.is_none() && self.state.world.booting().is_none();
        let running = self.host.clone().filter(|it| is_serving && it.presence.is_running());
        let poll = &mut self.changes.diagnosis;
        if let Some(thread) = poll.thread.take_if(|it| it.is_finished()) {
            let (found, took) = thread.join().unwrap_or_default();
            // An operator who follows a step wants to see its effect soon.
            let longest = if found.is_empty() { MAX_PAUSE } else { MIN_PAUSE };
            poll.due = Some(Instant::now() + (took * PAUSE_PER_RUN).clamp(MIN_PAUSE, longest));
            if running.is_some() && found != self.state.world.logs.diagnoses() {
                self.update(AppEvent::Diagnosed(found));
            }
        } else if let Some(running) = running
            && poll.thread.is_none()
            && poll.due.is_none_or(|at| at <= Instant::now())
        {
            let (context, candidate) = (with_current_time(&self.context), running.candidate.clone());
            poll.thread = Some(std::thread::spawn(move || {
                let begin = Instant::now();
                let host = Host::open_in_any_state(&context, candidate, HostAccess::FILES);
                let running = host.ok().filter(|it| it.presence.is_running());
                (running.map(|it| diagnose(&context, &it)).unwrap_or_default(), begin.elapsed())
            }));
        }
    }
}
