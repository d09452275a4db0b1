//! Notices a change of the cluster that another krescue on this host has applied, kept or restored.

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::Dashboard;
use super::workers::live::active_changes;
use crate::dashboard::event::Event;
use crate::dashboard::forms::plan::admin_state::ActiveChanges;

const INTERVAL: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub(super) struct ActiveChangesPoll {
    /// The listing that is under way, and what the screen had when it began.
    running: Option<(JoinHandle<ActiveChanges>, ActiveChanges)>,
    due: Option<Instant>,
}

impl Dashboard {
    pub(super) fn poll_active_changes(&mut self) {
        let poll = &mut self.changes.active;
        let state = &self.state;
        let shown = || ActiveChanges {
            all: state.world.changes.all.clone(),
            lasting: state.world.changes.lasting.clone(),
            combined: state.world.changes.combined.clone(),
        };
        if let Some((thread, before)) = poll.running.take_if(|running| running.0.is_finished()) {
            poll.due = Some(Instant::now() + INTERVAL);
            // A change of this dashboard in the meantime is newer than the listing.
            if let Some(listed) = thread.join().ok().filter(|listed| *listed != before && before == shown()) {
                self.update(Event::ChangesListed(listed));
                // A quota or a limit changes the next step for a volume.
                if self.state.view.overlays.is_empty() {
                    self.inspect_changed_host(Duration::ZERO);
                }
            }
        } else if poll.running.is_none() && poll.due <= Some(Instant::now()) && self.host.is_some() {
            let context = Arc::clone(&self.context);
            poll.running = Some((std::thread::spawn(move || active_changes(&context)), shown()));
        }
    }
}
