//! Samples the files of a running broker every few seconds, for all panes at once.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::workers::inspect::with_current_time;
use super::{Dashboard, TICK};
use crate::dashboard::event::Event;
use crate::dashboard::panes::volumes::state::items::FilesOfLog;
use crate::dashboard::state::sample::{HostSample, SampleDetail, SampledDir};
use crate::disk::Snapshot;
use crate::engine::{LogDirSampler, SampleRequest, log_files};
use crate::host::Host;
use crate::ops::clock::now;
use crate::ops::status::crash_cost::sampled_crash_cost;
use crate::ops::volumes::load::space_of;

/// The time between two samples grows with the host, so that their share of a core does not.
const INTERVAL_PER_PARTITION: Duration = Duration::from_millis(4);
const MIN_INTERVAL: Duration = Duration::from_secs(2);
/// The log dirs that have answered wait this long for the others.
const SLOW_DIR_WAIT: Duration = Duration::from_secs(1);

pub(super) struct Sampling {
    host: Arc<Host>,
    dirs: Vec<DirWorker>,
    started_at: Option<Instant>,
    detail: SampleDetail,
    /// Whether a log dir has a sample that the screen lacks.
    has_new_sample: bool,
}

/// Each log dir has at most one thread, so that a hanging disk neither delays the others nor collects threads.
struct DirWorker {
    path: PathBuf,
    /// This is `None` before the first sample, and while the thread has it.
    sampler: Option<LogDirSampler>,
    thread: Option<JoinHandle<(LogDirSampler, Option<SampledDir>)>>,
    newest: Option<Arc<SampledDir>>,
}

impl Dashboard {
    /// Begins to sample from the listing of a new inspection. Nothing writes to a stopped broker, so it is not sampled.
    pub(super) fn start_sampling(&mut self, host: &Arc<Host>) {
        let known = self.state.world.logs.sample.iter().flat_map(|sample| &sample.dirs);
        let worker = |path: &PathBuf| DirWorker {
            path: path.clone(),
            sampler: None,
            thread: None,
            newest: known.clone().find(|dir| dir.files.path == *path).cloned(),
        };
        self.sampling = (!host.presence.is_down()).then(|| Sampling {
            host: Arc::clone(host),
            dirs: host.log_dirs.iter().map(worker).collect(),
            started_at: None,
            detail: SampleDetail::Nothing,
            has_new_sample: false,
        });
    }

    /// Checks whether a sample is under way that the screen waits for.
    pub(super) fn is_sampling(&self) -> bool {
        self.sampling.as_ref().is_some_and(Sampling::is_waiting)
    }

    pub(super) fn poll_sampling(&mut self) {
        let Some(sampling) = &mut self.sampling else { return };
        let dirs = sampling.collect();
        sampling.start_if_due(self.state.sample_detail());
        if let Some(dirs) = dirs {
            self.update(Event::Sampled(HostSample { dirs, now: with_current_time(&self.context).now }));
        }
    }
}

impl Sampling {
    fn is_waiting(&self) -> bool {
        self.dirs.iter().any(|dir| dir.thread.is_some())
            && self.started_at.is_some_and(|at| at.elapsed() < SLOW_DIR_WAIT)
    }

    /// Returns the newest sample of each log dir, if there is something new to show.
    fn collect(&mut self) -> Option<Vec<Arc<SampledDir>>> {
        for dir in &mut self.dirs {
            if let Some(Ok((sampler, sample))) = dir.thread.take_if(|thread| thread.is_finished()).map(JoinHandle::join)
            {
                self.has_new_sample |= sample.is_some();
                (dir.sampler, dir.newest) = (Some(sampler), sample.map(Arc::new).or(dir.newest.take()));
            }
        }
        let is_ready = !self.is_waiting() && std::mem::take(&mut self.has_new_sample);
        is_ready.then(|| self.dirs.iter().filter_map(|dir| dir.newest.clone()).collect())
    }

    fn start_if_due(&mut self, detail: SampleDetail) {
        let partitions: usize =
            self.dirs.iter().flat_map(|dir| &dir.newest).map(|sample| sample.files.partitions.len()).sum();
        let interval = MIN_INTERVAL.max(INTERVAL_PER_PARTITION * partitions.try_into().unwrap_or(u32::MAX));
        let lacks_detail = detail != SampleDetail::Nothing && detail != self.detail;
        // Without the margin, a tick that comes slightly early would delay the sample until the next one.
        let is_recent = self.started_at.is_some_and(|at| at.elapsed() + TICK / 2 < interval);
        if self.is_waiting() || (is_recent && !lacks_detail) {
            return;
        }
        for dir in self.dirs.iter_mut().filter(|dir| dir.thread.is_none()) {
            let host = Arc::clone(&self.host);
            let path = dir.path.clone();
            let detail = detail.clone();
            let sampler = dir.sampler.take();
            dir.thread = Some(std::thread::spawn(move || sample(&host, &path, sampler, &detail)));
        }
        (self.started_at, self.detail) = (Some(Instant::now()), detail);
    }
}

fn sample(
    host: &Host,
    path: &Path,
    sampler: Option<LogDirSampler>,
    detail: &SampleDetail,
) -> (LogDirSampler, Option<SampledDir>) {
    let open = match detail {
        SampleDetail::Partition((dir, name)) if dir == path => Some(name.as_str()),
        _ => None,
    };
    let context = with_current_time(host.context());
    let request =
        SampleRequest { now: context.now, open, bytes_per_second: Some(context.settings.live_read_rate.value) };
    let mut sampler = sampler.unwrap_or_else(|| {
        let mut sampler = LogDirSampler::new(path.to_owned());
        // The inspection remembers its listings. If it has none, the next sample lists the disk.
        let _ = sampler.sample(host.disk(), request);
        sampler
    });
    // The files of the open partition must add up to its size, so both come from one listing.
    let at = now();
    let disk = if open.is_some() { Snapshot::remembering() } else { Snapshot::default() };
    let files =
        sampler.sample(&disk, request).inspect_err(|error| tracing::debug!(target: "volumes", "{}", error.message()));
    let shows_cost = *detail == SampleDetail::CrashCost && host.presence.is_running();
    let result = files.ok().map(|files| SampledDir {
        at,
        space: space_of(path),
        crash_cost: shows_cost.then(|| sampled_crash_cost(host, &files)).flatten(),
        open_files: open.map(|name| FilesOfLog {
            dir: path.to_owned(),
            name: name.to_owned(),
            files: log_files(&disk, path, name).map(Arc::from),
        }),
        files,
    });
    (sampler, result)
}
