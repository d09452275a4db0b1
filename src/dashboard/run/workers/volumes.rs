//! Measures the volumes for the Volumes pane, and lists their files in and outside the log dirs, in background threads.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::inspect::{Opened, with_current_time};
use super::message::MessageSender;
use crate::dashboard::event::Event;
use crate::dashboard::panes::volumes::state::ROTATED_LOGS;
use crate::disk::{RealStorage, TreeUsage};
use crate::engine::log_files;
use crate::format::other_file::OtherFileKind;
use crate::log::{Usage, UsageKind};
use crate::ops::Context;
use crate::ops::cleanup::reclaimable;
use crate::ops::clock::now;
use crate::ops::volumes::load::space_of;
use crate::ops::volumes::pressure::{Examine, read_pressures_and_past};
use crate::ops::volumes::usage::{self, FailureLog, Walk};
use crate::plan::cleanup::{is_outside_dir, outside_name};
use crate::plan::volumes::{FileUsage, SpaceFacts};
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// The shortest time between two reports of a walk's progress.
const REPORT_INTERVAL: Duration = Duration::from_millis(150);

/// Walks all log dirs in a thread, and reports the usage as it is counted.
pub(crate) fn read_volumes(
    context: &Arc<Context>,
    opened: Opened,
    failures: &Arc<Mutex<FailureLog>>,
    messages: &MessageSender,
) {
    let context = with_current_time(context);
    let failures = Arc::clone(failures);
    messages.emit(Event::ProjectionBegun);
    messages.spawn(move |messages| {
        let host = opened.for_pane(&context);

        let facts = {
            let mut failures = failures.lock().unwrap_or_else(PoisonError::into_inner);
            usage::reinspect_volumes(&host, &mut failures)
        };
        let mut walk = Walk::new(&context, facts);
        messages.emit(Event::StoredUsage(walk.samples.clone()));
        let mut next_report = send_progress(&walk, messages);
        walk.run(host.disk(), |walk| {
            if Instant::now() >= next_report {
                next_report = send_progress(walk, messages);
            }
            if messages.is_closed() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        // A log dir that could not be listed is finished too.
        for facts in &mut walk.facts {
            facts.usage.is_whole = true;
        }
        let proved = reclaimable(&context, &host, &walk.facts);
        messages.emit(Event::Reclaimable(proved));
        send_progress(&walk, messages);
        let dirs = walk.facts.into_iter().map(|facts| facts.dir);
        messages.emit(measure(dirs, with_current_time(&context).now));
        let (pressures, past) = read_pressures_and_past(&context, &host, Examine::Once);
        messages.emit(Event::VolumesPast(past));
        messages.emit(Event::Pressures(pressures));
    });
}

fn walked_dirs(volumes: Option<&VolumesFacts>) -> Vec<PathBuf> {
    volumes.iter().flat_map(|facts| &facts.report.rows).map(|row| row.facts.dir.clone()).collect()
}

/// Lists the files of a partition dir, or of a directory outside the log dirs, in a thread.
pub(crate) fn list_files(volumes: Option<&VolumesFacts>, dir: PathBuf, name: String, messages: &MessageSender) {
    let dirs = walked_dirs(volumes);
    messages.spawn_event(move || {
        let files = if is_outside_dir(name.as_ref()) {
            let real: Vec<_> = dirs.iter().filter_map(|dir| dir.canonicalize().ok()).collect();
            list_outside(name.as_ref(), &real).map_err(|error| error.to_string())
        } else {
            log_files(&RealStorage, &dir, &name)
        };
        Event::Files { dir, name, files }
    });
}

/// Measures the free space of all log dirs in a thread.
pub(crate) fn sample_volumes(context: &Context, volumes: Option<&VolumesFacts>, messages: &MessageSender) {
    let dirs = walked_dirs(volumes);
    let at = with_current_time(context).now;
    messages.spawn_event(move || measure(dirs.into_iter(), at));
}

fn measure(dirs: impl Iterator<Item = PathBuf>, at: Timestamp) -> Event {
    let dirs: BTreeMap<PathBuf, SpaceFacts> = dirs.filter_map(|dir| space_of(&dir).map(|space| (dir, space))).collect();
    Event::SpaceMeasured { at, dirs }
}

/// Sends what the walk has counted so far. Returns when the next report is due.
fn send_progress(walk: &Walk, messages: &MessageSender) -> Instant {
    let begun = Instant::now();
    let facts = VolumesFacts { report: walk.report(100), dirs_done: walk.done, dirs_total: walk.total, at: now() };
    messages.emit(Event::Volumes(Ok(Arc::new(facts))));
    // A report that takes long to build is sent less often.
    Instant::now() + REPORT_INTERVAL + begun.elapsed() * 4
}

/// Returns the entries of `dir` by their absolute paths, without `log_dirs` and other file systems.
///
/// The rotated logs are one entry, as they are one row of a cleanup.
fn list_outside(dir: &Path, log_dirs: &[PathBuf]) -> std::io::Result<Vec<FileUsage>> {
    if log_dirs.iter().any(|log_dir| log_dir == dir) {
        return Ok(Vec::new());
    }
    let device = std::fs::metadata(dir)?.dev();
    let mut found = Vec::new();
    let mut rotated: Option<FileUsage> = None;
    for entry in std::fs::read_dir(dir)?.flatten() {
        let Some(metadata) = entry.metadata().ok().filter(|metadata| metadata.dev() == device) else {
            continue;
        };
        let path = entry.path();
        let Some(usage) = usage_of(&path, log_dirs) else {
            continue;
        };
        let file = |name, usage| FileUsage {
            name,
            kind: UsageKind::Foreign,
            base_offset: None,
            is_log: false,
            usage,
            written_at: Timestamp(metadata.mtime().saturating_mul(1000)),
        };
        if metadata.is_dir() {
            found.push(file(outside_name(&path), usage));
        } else if OtherFileKind::of(&entry.file_name().to_string_lossy()) == OtherFileKind::OldLogs {
            let mut all = file(dir.join(ROTATED_LOGS).display().to_string(), usage);
            if let Some(before) = rotated {
                all.usage.add(before.usage);
                all.written_at = all.written_at.max(before.written_at);
            }
            rotated = Some(all);
        } else {
            found.push(file(path.display().to_string(), usage));
        }
    }
    found.extend(rotated);
    Ok(found)
}

/// Returns `None` for a directory that holds nothing but log dirs.
fn usage_of(path: &Path, log_dirs: &[PathBuf]) -> Option<Usage> {
    if log_dirs.iter().any(|log_dir| log_dir.starts_with(path)) {
        let parts = list_outside(path, log_dirs).ok()?.into_iter().map(|file| file.usage);
        return parts.reduce(|mut sum, part| {
            sum.add(part);
            sum
        });
    }
    let tree = TreeUsage::with_shares(path);
    Some(Usage { files: tree.files, len: tree.len, allocated: tree.allocated })
}
