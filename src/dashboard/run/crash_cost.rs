//! Keeps the cost of a crash current while the Recovery pane shows a running broker.

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::Dashboard;
use crate::app::{AppEvent, PaneId};
use crate::host::HostAccess;
use crate::ops::status::crash_cost::crash_costs;
use crate::present::crash_cost::CrashCost;

/// A run lists every partition, so the pause after it is this many times as long as it took.
const PAUSE_PER_RUN: u32 = 20;
const MIN_PAUSE: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct CrashCostPoll {
    /// Only one runs at a time, so that a hanging disk does not collect threads.
    thread: Option<JoinHandle<(Vec<CrashCost>, Duration)>>,
    due: Option<Instant>,
}

impl Dashboard {
    pub(super) fn poll_crash_cost(&mut self) {
        let is_shown =
            self.state.view.pane == PaneId::Recovery && self.replay.is_none() && self.state.world.booting().is_none();
        let running = self.host.clone().filter(|it| is_shown && it.presence.is_running());
        let poll = &mut self.changes.crash_cost;
        let finished = poll.thread.take_if(|it| it.is_finished());
        let Some(running) = running else {
            if poll.due.take().is_some() {
                self.update(AppEvent::CrashCosts(Vec::new()));
            }
            return;
        };
        if let Some(thread) = finished {
            let (costs, took) = thread.join().unwrap_or_default();
            poll.due = Some(Instant::now() + MIN_PAUSE.max(took * PAUSE_PER_RUN));
            self.update(AppEvent::CrashCosts(costs));
        } else if poll.thread.is_none() && poll.due.is_none_or(|at| at <= Instant::now()) {
            let context = Arc::clone(&self.context);
            poll.thread = Some(std::thread::spawn(move || {
                let begin = Instant::now();
                let host = running.with_access(HostAccess::STATUS).refreshed();
                let facts = host.startup();
                (crash_costs(&context, &host, &facts), begin.elapsed())
            }));
        }
    }
}
