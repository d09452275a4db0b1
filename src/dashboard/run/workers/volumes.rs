//! Measures the volumes and walks the log dirs in background threads.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use super::inspect::{Opened, with_current_time};
use super::message::{Message, spawn_event};
use super::outside;
use crate::dashboard::event::Event;
use crate::disk::RealStorage;
use crate::engine::log_files;
use crate::ops::Context;
use crate::ops::cleanup::reclaimable;
use crate::ops::clock::now;
use crate::ops::volumes::load::space_of;
use crate::ops::volumes::pressure::{Examine, read_pressures_and_past};
use crate::ops::volumes::usage::{self, FailureLog};
use crate::ops::volumes::walk::Walk;
use crate::plan::cleanup::is_outside_dir;
use crate::plan::volumes::SpaceFacts;
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// The shortest time between two reports of a walk's progress.
const REPORT_INTERVAL: Duration = Duration::from_millis(150);

/// Sends facts to the state. Sending fails only after the dashboard has ended.
fn send(messages: &UnboundedSender<Message>, event: Event) {
    let _ = messages.send(Message::Event(event));
}

/// Walks all log dirs in a thread, and reports the usage as it is counted.
pub(crate) fn read_volumes(
    context: &Arc<Context>,
    opened: Opened,
    failures: &Arc<Mutex<FailureLog>>,
    messages: &UnboundedSender<Message>,
) {
    let context = with_current_time(context);
    let messages = messages.clone();
    let failures = Arc::clone(failures);
    send(&messages, Event::ProjectionBegun);
    std::thread::spawn(move || {
        let host = opened.for_pane(&context);

        let facts = {
            let mut failures = failures.lock().unwrap_or_else(PoisonError::into_inner);
            usage::reinspect_volumes(&host, &mut failures)
        };
        let mut walk = Walk::new(&context, facts);
        send(&messages, Event::StoredUsage(walk.samples.clone()));
        let mut next_report = send_progress(&walk, &messages);
        walk.run(host.disk(), |walk| {
            if Instant::now() >= next_report {
                next_report = send_progress(walk, &messages);
            }
            if messages.is_closed() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        // A log dir that could not be listed is finished too.
        for facts in &mut walk.facts {
            facts.usage.is_whole = true;
        }
        let proved = reclaimable(&context, &host, &walk.facts);
        send(&messages, Event::Reclaimable(proved));
        send_progress(&walk, &messages);
        let dirs = walk.facts.into_iter().map(|facts| facts.dir);
        send(&messages, measure(dirs, with_current_time(&context).now));
        let (pressures, past) = read_pressures_and_past(&context, &host, Examine::Once);
        send(&messages, Event::VolumesPast(past));
        send(&messages, Event::Pressures(pressures));
    });
}

fn walked_dirs(volumes: Option<&VolumesFacts>) -> Vec<PathBuf> {
    volumes.iter().flat_map(|facts| &facts.report.rows).map(|row| row.facts.dir.clone()).collect()
}

/// Lists the files of a partition dir, or of a directory outside the log dirs, in a thread.
pub(crate) fn list_files(
    volumes: Option<&VolumesFacts>,
    dir: PathBuf,
    name: String,
    messages: &UnboundedSender<Message>,
) {
    let dirs = walked_dirs(volumes);
    spawn_event(messages, move || {
        let files = if is_outside_dir(name.as_ref()) {
            let real: Vec<_> = dirs.iter().filter_map(|dir| dir.canonicalize().ok()).collect();
            outside::list(name.as_ref(), &real).map_err(|error| error.to_string())
        } else {
            log_files(&RealStorage, &dir, &name)
        };
        Event::Files { dir, name, files }
    });
}

/// Measures the free space of all log dirs in a thread.
pub(crate) fn sample_volumes(context: &Context, volumes: Option<&VolumesFacts>, messages: &UnboundedSender<Message>) {
    let dirs = walked_dirs(volumes);
    let at = with_current_time(context).now;
    spawn_event(messages, move || measure(dirs.into_iter(), at));
}

fn measure(dirs: impl Iterator<Item = PathBuf>, at: Timestamp) -> Event {
    let dirs: BTreeMap<PathBuf, SpaceFacts> = dirs.filter_map(|dir| space_of(&dir).map(|space| (dir, space))).collect();
    Event::SpaceMeasured { at, dirs }
}

/// Sends what the walk has counted so far. Returns when the next report is due.
fn send_progress(walk: &Walk, messages: &UnboundedSender<Message>) -> Instant {
    let begun = Instant::now();
    let facts = VolumesFacts { report: walk.report(100), dirs_done: walk.done, dirs_total: walk.total, at: now() };
    send(messages, Event::Volumes(Ok(Arc::new(facts))));
    // A report that takes long to build is sent less often.
    Instant::now() + REPORT_INTERVAL + begun.elapsed() * 4
}
