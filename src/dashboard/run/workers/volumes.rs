//! Measures the volumes for the Volumes pane, and lists their files in and outside the log dirs, in background threads.
//! A *walk* adds up the sizes of all files in the log dirs.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::inspect::{OpenedBroker, with_current_time};
use super::message::MessageSender;
use crate::dashboard::event::Event;
use crate::dashboard::panes::volumes::state::ROTATED_LOGS;
use crate::disk::{RealStorage, TreeUsage};
use crate::engine::list_file_usage;
use crate::format::other_file::OtherFileKind;
use crate::log::{Usage, UsageKind};
use crate::ops::Context;
use crate::ops::cleanup::reclaimable_bytes;
use crate::ops::clock::now;
use crate::ops::volumes::load::volume_space_facts;
use crate::ops::volumes::pressure::{VolumeSampling, read_pressures_and_past};
use crate::ops::volumes::usage::{self, FailureLog, UsageWalk};
use crate::plan::cleanup::{is_outside_dir, outside_name};
use crate::plan::volumes::{FileUsage, SpaceFacts};
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// The shortest time between two reports of a walk's progress.
const REPORT_INTERVAL: Duration = Duration::from_millis(150);
/// The usage at which the report warns of a volume, and up to which it computes the time left.
const FULL_AT_PERCENT: u64 = 100;

/// Walks all log dirs in a thread, and reports the usage as it is counted. Then it reports the stale files that can be
/// deleted, the free space, and what fills each volume (its *pressure*). `failures` follows the server log to find the
/// log dirs that Kafka took offline.
pub(crate) fn read_volumes(
    context: &Arc<Context>,
    opened: OpenedBroker,
    failures: &Arc<Mutex<FailureLog>>,
    messages: &MessageSender,
) {
    let context = with_current_time(context);
    let failures = Arc::clone(failures);
    messages.emit(Event::WalkBegun);
    messages.spawn(move |messages| {
        let host = opened.host_for_pane(&context);
        let facts = {
            let mut failures = failures.lock().unwrap_or_else(PoisonError::into_inner);
            usage::reinspect_volumes(&host, &mut failures)
        };
        let mut walk = UsageWalk::new(&context, facts);
        // Earlier runs of krescue have stored these usage samples in the state dir.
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
        messages.emit(Event::Reclaimable(reclaimable_bytes(&context, &host, &walk.facts)));
        send_progress(&walk, messages);
        let dirs = walk.facts.into_iter().map(|facts| facts.dir);
        messages.emit(measure_space(dirs, with_current_time(&context).now));
        let (pressures, past) = read_pressures_and_past(&context, &host, VolumeSampling::Once);
        messages.emit(Event::VolumeHistory(past));
        messages.emit(Event::WalkEnded(pressures));
    });
}

fn walked_dirs(volumes: Option<&VolumesFacts>) -> Vec<PathBuf> {
    volumes.iter().flat_map(|facts| &facts.report.rows).map(|row| row.facts.dir.clone()).collect()
}

/// Lists, in a thread, the files of the partition dir `name` in the log dir `dir`. A `name` that ends in a slash is
/// instead the path of a directory outside the log dirs.
pub(crate) fn list_files(volumes: Option<&VolumesFacts>, dir: PathBuf, name: String, messages: &MessageSender) {
    let dirs = walked_dirs(volumes);
    messages.spawn_event(move || {
        let files = if is_outside_dir(name.as_ref()) {
            let real: Vec<_> = dirs.iter().filter_map(|dir| dir.canonicalize().ok()).collect();
            list_outside(name.as_ref(), &real).map_err(|error| error.to_string())
        } else {
            list_file_usage(&RealStorage, &dir, &name)
        };
        Event::FilesListed { dir, name, files }
    });
}

pub(crate) fn spawn_space_measurement(context: &Context, volumes: Option<&VolumesFacts>, messages: &MessageSender) {
    let dirs = walked_dirs(volumes);
    let at = with_current_time(context).now;
    messages.spawn_event(move || measure_space(dirs.into_iter(), at));
}

fn measure_space(dirs: impl Iterator<Item = PathBuf>, at: Timestamp) -> Event {
    let dirs: BTreeMap<PathBuf, SpaceFacts> =
        dirs.filter_map(|dir| volume_space_facts(&dir).map(|space| (dir, space))).collect();
    Event::SpaceMeasured { at, dirs }
}

/// Sends what the walk has counted so far. Returns when the next report is due.
fn send_progress(walk: &UsageWalk, messages: &MessageSender) -> Instant {
    let begun = Instant::now();
    let facts =
        VolumesFacts { report: walk.report(FULL_AT_PERCENT), dirs_done: walk.done, dirs_total: walk.total, at: now() };
    messages.emit(Event::VolumesMeasured(Ok(Arc::new(facts))));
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
        } else if OtherFileKind::from_file_name(&entry.file_name().to_string_lossy()) == OtherFileKind::OldLogs {
            let mut all = file(dir.join(ROTATED_LOGS).display().to_string(), usage);
            if let Some(earlier) = rotated {
                all.usage.add(earlier.usage);
                all.written_at = all.written_at.max(earlier.written_at);
            }
            rotated = Some(all);
        } else {
            found.push(file(path.display().to_string(), usage));
        }
    }
    found.extend(rotated);
    Ok(found)
}

/// Returns the usage of `path` without the log dirs in it; `None` if it holds nothing else.
fn usage_of(path: &Path, log_dirs: &[PathBuf]) -> Option<Usage> {
    if log_dirs.iter().any(|log_dir| log_dir.starts_with(path)) {
        let parts = list_outside(path, log_dirs).ok()?.into_iter().map(|file| file.usage);
        return parts.reduce(|mut sum, part| {
            sum.add(part);
            sum
        });
    }
    let tree = TreeUsage::splitting_hard_links(path);
    Some(Usage { files: tree.files, len: tree.len, allocated: tree.allocated })
}
