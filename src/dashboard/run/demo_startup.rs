//! Answers the start key of the default demo with a recorded startup.
//!
//! The recording feeds the Recovery and Replicas panes. Kafka's changes to the files are repeated in the demo's folder, where
//! the other two panes read them.

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use super::Dashboard;
use super::workers::inspect::{Message, with_current_time};
use super::workers::replay::{ReplayClock, spawn_replay};
use super::workers::retention;
use crate::dashboard::event::AppEvent;
use crate::dashboard::forms::service::state::ServiceEvent;
use crate::demo::startup::{FileChange, RecordedStartup, is_recorded};
use crate::engine::volume_facts;
use crate::host::Host;
use crate::ops::clock::{self, now};
use crate::ops::context::story;
use crate::ops::recording::Recording;
use crate::ops::retention::extent::Extent;
use crate::ops::retention::host_logs::read_logs;
use crate::ops::volumes::walk::Walk;
use crate::ops::{Context, OpError};
use crate::present::volumes::VolumesFacts;

/// Checks whether the start key replays the startup now.
pub(super) fn is_available() -> bool {
    story::folder().is_some_and(is_recorded)
}

impl Dashboard {
    /// Turns the session into a replay of the startup of the broker in `folder`.
    pub(super) fn replay_startup(&mut self, folder: &Path) -> Result<(), OpError> {
        let is_ready = self.gate.is_none() && self.job.is_none() && is_recorded(folder);
        let host = self.host.clone().filter(|_| is_ready).ok_or_else(|| {
            OpError::refused(
                "a demo has no broker to start, only a recording of the startup after the recommended recovery",
            )
            .hint("Undo any other change with U, then recover with R.")
        })?;
        let startup = RecordedStartup::unpack(folder, now())
            .map_err(|error| OpError::failed("cannot unpack the recorded startup").because(&error))?;
        let recording = Recording::read(startup.recording.as_bytes(), "the demo")?;
        self.abandon_inspection();
        self.stop_check();
        // Nothing polls the host or the cluster without these.
        (self.candidates, self.host, self.cluster) = (Vec::new(), None, None);
        clock::skip_to(startup.begins);
        let replay = ReplayClock::new(startup.begins, 1);
        self.replay = Some(replay.clone());
        self.update(AppEvent::Tick(startup.begins));
        self.update(AppEvent::Service(ServiceEvent::Replayed));
        if let Some(facts) = self.state.world.volumes.as_deref().cloned() {
            self.update(without_forecast(facts));
        }
        spawn_replay(recording.facts, replay.clone(), &self.messages);
        let (context, messages) = (Arc::clone(&self.context), self.messages.clone());
        std::thread::spawn(move || {
            for (at, changes) in startup.changes {
                std::thread::sleep(replay.time_to(at));
                if messages.is_closed() {
                    return;
                }
                if let Err(error) = changes.iter().try_for_each(FileChange::apply) {
                    tracing::warn!(target: "krescue", "The demo cannot repeat Kafka's changes: {error}");
                    return;
                }
                clock::skip_to(replay.now());
                for event in read_files(&with_current_time(&context), &host.refreshed()) {
                    // Sending fails only after the dashboard has closed.
                    let _ = messages.send(Message::Event(event));
                }
            }
        });
        Ok(())
    }
}

/// Reads the facts of the Segments and Volumes panes.
fn read_files(context: &Context, host: &Host) -> [AppEvent; 2] {
    let segments = read_logs(context, host, (None, None), Extent::Everything, &|| true)
        .map(|read| Arc::new(retention::facts(context, read)))
        .map_err(|error| error.to_string());
    let mut walk = Walk::new(context, volume_facts(&host.log_dirs));
    walk.run(host.disk(), |_| ControlFlow::Continue(()));
    let volumes = VolumesFacts { report: walk.report(100), dirs_done: walk.done, dirs_total: walk.total, at: now() };
    [AppEvent::Retention(segments), without_forecast(volumes)]
}

/// A replay projects the trend. Here that is only the catch-up, because no producer wrote during the recording.
fn without_forecast(mut facts: VolumesFacts) -> AppEvent {
    for row in &mut facts.report.rows {
        row.full_in = [None; 2];
    }
    AppEvent::Volumes(Ok(Arc::new(facts)))
}
