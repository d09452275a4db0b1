//! Keeps the screen up to date without a key press. The event loop calls the `poll_*` functions at each tick.
//!
//! - The broker is *inspected* again (opened, and its log dirs listed) when the host has changed.
//! - The state dir is read for changes that another krescue on this host has made to the cluster.
//! - The *rules* of `krescue preflight` run again on a stopped broker, to see whether their findings have changed.
//! - A running broker is diagnosed again and again, in a thread.
//! - The files of a running broker are sampled every few seconds, for all panes at once.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::workers::admin::active_changes;
use super::workers::host_watch::{HostFingerprint, RuleDigest};
use super::workers::inspect::{InspectionPurpose, with_current_time};
use super::workers::message::Message;
use super::{Dashboard, TICK};
use crate::check::health::diagnosis::{DiagnosisRun, Harm};
use crate::dashboard::event::Event;
use crate::dashboard::forms::plan::state::ActiveChanges;
use crate::dashboard::panes::replicas::scope::local_broker;
use crate::dashboard::panes::volumes::state::items::PartitionFileList;
use crate::dashboard::state::sample::{HostSample, SampleDetail, SampledDir};
use crate::disk::CachedStorage;
use crate::engine::{LogDirSampler, SampleRequest, list_file_usage};
use crate::host::{Host, HostAccess, NetworkAccess};
use crate::log::FindingCode;
use crate::ops::clock::now;
use crate::ops::diagnosis::diagnose;
use crate::ops::status::crash_cost::sampled_crash_cost;
use crate::ops::volumes::load::volume_space_facts;
use crate::plan::preflight::CheckSource;

/// Changes on the host start a new inspection at most this often.
const MIN_INSPECTION_INTERVAL: Duration = Duration::from_secs(3);
/// The interval is longer if only the partitions of a running broker have changed, because topics come and go often.
const MIN_INSPECTION_INTERVAL_RUNNING: Duration = Duration::from_secs(15);
/// The shortest pause between two runs of the preflight rules on a stopped broker.
const MIN_RULES_PAUSE: Duration = Duration::from_secs(5);
/// The pause is also this many times as long as the last run, which limits the load on a slow disk.
const PAUSE_PER_RULES_RUN: u32 = 30;
/// It is also this long for each file, which keeps the rules below 1% of a core.
const RULES_PAUSE_PER_FILE: Duration = Duration::from_millis(2);
/// A stopped broker is inspected again when its lag has grown by one part in this many of a volume's free space.
const LAG_DIVISOR: u64 = 20;

/// The pause between two listings of the changes that are in effect on the cluster.
const ACTIVE_CHANGES_INTERVAL: Duration = Duration::from_secs(3);

/// The pause between two diagnoses is this many times as long as the last one took, within the two limits.
const PAUSE_PER_DIAGNOSIS: u32 = 200;
const MIN_DIAGNOSIS_PAUSE: Duration = Duration::from_secs(10);
const MAX_DIAGNOSIS_PAUSE: Duration = Duration::from_secs(45);
/// The pause is shorter while there is a sign of trouble, so that its cause and its end show soon.
const ALERT_PAUSE_PER_RUN: u32 = 4;
const MIN_ALERT_PAUSE: Duration = Duration::from_secs(2);

/// The time between two samples grows with the host, so that their share of a core does not.
const SAMPLE_INTERVAL_PER_PARTITION: Duration = Duration::from_millis(4);
const MIN_SAMPLE_INTERVAL: Duration = Duration::from_secs(2);
/// The log dirs that have answered wait this long for the others.
const SLOW_DIR_WAIT: Duration = Duration::from_secs(1);

/// The state of the polls: what the last inspection saw, and when each poll is due.
#[derive(Debug, Default)]
pub(super) struct HostPolls {
    pub(super) fingerprint: Option<HostFingerprint>,
    pub(super) diagnosis: DiagnosisPoll,
    active_changes: ActiveChangesPoll,
    rule_digest: Option<RuleDigest>,
    /// When the rules run next. It is `None` while they run, so that a hanging disk does not collect threads.
    rules_due: Option<Instant>,
    /// The shortest pause between two runs on this host.
    rules_pause: Duration,
    reinspected_at: Option<Instant>,
    /// The lowest lag of this broker since a change last started an inspection, in bytes.
    lowest_lag: u64,
}

impl HostPolls {
    pub(super) fn on_rules(&mut self, rules: RuleDigest, files: usize) {
        let pause = RULES_PAUSE_PER_FILE.saturating_mul(files.try_into().unwrap_or(u32::MAX));
        self.rule_digest = Some(rules);
        self.rules_pause = MIN_RULES_PAUSE.max(pause);
        self.schedule_rules(Duration::ZERO);
    }

    /// Schedules the next run of the preflight rules. It comes soon if a supervisor is expected to restart the broker.
    fn schedule_rules(&mut self, last_run: Duration) {
        let pause = if self.rule_digest.as_ref().is_some_and(RuleDigest::expects_restart) {
            MIN_RULES_PAUSE
        } else {
            self.rules_pause.max(last_run * PAUSE_PER_RULES_RUN)
        };
        self.rules_due = Some(Instant::now() + pause);
    }
}

/// The repeated listing of the changes that are in effect on the cluster.
#[derive(Debug, Default)]
struct ActiveChangesPoll {
    /// The listing that is under way, and the changes that the screen had when it began.
    running: Option<(JoinHandle<ActiveChanges>, ActiveChanges)>,
    due: Option<Instant>,
}

#[derive(Debug, Default)]
pub(super) struct DiagnosisPoll {
    /// Only one runs at a time, so that a hanging disk does not collect threads.
    thread: Option<JoinHandle<(Option<DiagnosisRun>, Duration)>>,
    /// When the next one is due; `None` means at once. `alert_due` applies while there is a sign of trouble.
    pub(super) due: Option<Instant>,
    alert_due: Option<Instant>,
    has_seen_quorum: bool,
}

/// The repeated sample of a running broker's files.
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

impl Sampling {
    fn is_waiting(&self) -> bool {
        self.dirs.iter().any(|dir| dir.thread.is_some())
            && self.started_at.is_some_and(|at| at.elapsed() < SLOW_DIR_WAIT)
    }

    /// Returns the newest sample of each log dir, if there is something new to show.
    fn take_new_samples(&mut self) -> Option<Vec<Arc<SampledDir>>> {
        for dir in &mut self.dirs {
            if let Some(Ok((sampler, sample))) = dir.thread.take_if(|thread| thread.is_finished()).map(JoinHandle::join)
            {
                self.has_new_sample |= sample.is_some();
                dir.sampler = Some(sampler);
                dir.newest = sample.map(Arc::new).or(dir.newest.take());
            }
        }
        let is_ready = !self.is_waiting() && std::mem::take(&mut self.has_new_sample);
        is_ready.then(|| self.dirs.iter().filter_map(|dir| dir.newest.clone()).collect())
    }

    fn start_if_due(&mut self, detail: SampleDetail) {
        let partitions: usize =
            self.dirs.iter().flat_map(|dir| &dir.newest).map(|sample| sample.files.partitions.len()).sum();
        let interval =
            MIN_SAMPLE_INTERVAL.max(SAMPLE_INTERVAL_PER_PARTITION * partitions.try_into().unwrap_or(u32::MAX));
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
            dir.thread = Some(std::thread::spawn(move || sample_dir(&host, &path, sampler, &detail)));
        }
        self.started_at = Some(Instant::now());
        self.detail = detail;
    }
}

impl Dashboard {
    /// Inspects the broker again if its configuration or a log dir has changed.
    pub(super) fn on_fingerprint(&mut self, new: &HostFingerprint) {
        let is_running = self.host.is_some() && !self.is_broker_down();
        if let Some(old) = self.polls.fingerprint.as_ref().filter(|old| old.differs_from(new, is_running)) {
            let is_routine = is_running && old.has_same_disks(new);
            let interval = if is_routine { MIN_INSPECTION_INTERVAL_RUNNING } else { MIN_INSPECTION_INTERVAL };
            self.inspect_changed_host(interval);
        }
    }

    /// Runs the rules of a stopped broker again if that is due. They see what no mtime shows: a free port, a new owner
    /// of a file, a higher limit, or a startup that failed between two polls.
    pub(super) fn poll_rules(&mut self) {
        let is_due = self.polls.rules_due.is_some_and(|at| Instant::now() >= at);
        if !is_due || !self.is_idle() || !self.is_broker_down() {
            return;
        }
        let Some(candidate) = self.chosen_candidate().cloned() else {
            return;
        };
        self.polls.rules_due = None;
        let context = with_current_time(&self.context);
        let id = self.inspections.newest_id;
        self.messages.spawn(move |messages| {
            let begin = Instant::now();
            let host =
                Host::open_in_any_state(&context, candidate, HostAccess::DASHBOARD.limited_to(NetworkAccess::Offline));
            let rules = host.ok().filter(|host| host.broker_state.is_down()).map(|host| RuleDigest::of(&host));
            let polled = Message::RulesPolled(rules.map(Box::new), begin.elapsed());
            messages.send(Message::Inspection(id, Box::new(polled)));
        });
    }

    pub(super) fn on_rules_polled(&mut self, rules: Option<&RuleDigest>, took: Duration) {
        self.polls.schedule_rules(took);
        if rules.is_some() && rules != self.polls.rule_digest.as_ref() {
            self.inspect_changed_host(MIN_INSPECTION_INTERVAL);
        } else if self.state.world.logs.is_kafka_freeing_space() || self.has_fallen_behind() {
            // The rules see nothing of what the leaders write or delete.
            self.inspect_changed_host(MIN_INSPECTION_INTERVAL_RUNNING);
        }
    }

    /// Checks whether the leaders have written so much that a catch-up which was judged to fit may no longer do so.
    fn has_fallen_behind(&mut self) -> bool {
        let Some(lag) = self.lag_bytes() else { return false };
        self.polls.lowest_lag = self.polls.lowest_lag.min(lag);
        let world = &self.state.world;
        let Some(report) = world.logs.report() else { return false };
        let was_judged_to_fit = report.problems.iter().all(|problem| problem.finding.code != FindingCode::NoSpace);
        let mut spaces = world.volumes.iter().flat_map(|facts| &facts.report.rows).filter_map(|row| row.facts.space);
        was_judged_to_fit && spaces.any(|space| lag - self.polls.lowest_lag > space.free / LAG_DIVISOR)
    }

    fn lag_bytes(&self) -> Option<u64> {
        local_broker(&self.state)?.lag.bytes
    }

    /// Checks that no scan, job, startup or inspection is under way, and no `gate`, which checks a plan before its job.
    pub(super) fn is_idle(&self) -> bool {
        let world = &self.state.world;
        world.running_work().is_none()
            && self.gate.is_none()
            && world.startup_in_progress().is_none()
            && !self.is_inspecting()
    }

    /// Inspects the broker again, unless other work is under way or the last such inspection was within `interval`.
    pub(super) fn inspect_changed_host(&mut self, interval: Duration) {
        let is_allowed = self.polls.reinspected_at.is_none_or(|at| at.elapsed() >= interval);
        if is_allowed && self.is_idle() {
            tracing::debug!(target: "krescue", "Inspecting the broker again after a change.");
            self.polls.reinspected_at = Some(Instant::now());
            self.polls.lowest_lag = self.lag_bytes().unwrap_or(0);
            // Diagnose at once, because a deleted topic can be rescued only until Kafka removes its files.
            self.polls.diagnosis.due = None;
            self.apply_event(Event::RecheckDue);
            self.start_inspection(InspectionPurpose::Again);
            self.apply_event(Event::HostChanged);
        }
    }

    /// Lists the saved changes to the cluster every few seconds, to notice those of another krescue on this host.
    pub(super) fn poll_active_changes(&mut self) {
        let poll = &mut self.polls.active_changes;
        let on_screen = &self.state.world.active_changes;
        if let Some((thread, at_start)) = poll.running.take_if(|(thread, _)| thread.is_finished()) {
            poll.due = Some(Instant::now() + ACTIVE_CHANGES_INTERVAL);
            // If this dashboard has changed the cluster meanwhile, the listing is already out of date.
            let is_superseded = at_start != *on_screen;
            if let Some(listed) = thread.join().ok().filter(|listed| *listed != at_start && !is_superseded) {
                self.apply_event(Event::ChangesListed(listed));
                // A quota or a limit changes the next step for a volume.
                if self.state.view.overlays.is_empty() {
                    self.inspect_changed_host(Duration::ZERO);
                }
            }
        } else if poll.running.is_none() && has_come(poll.due) && self.host.is_some() {
            let context = Arc::clone(&self.context);
            poll.running = Some((std::thread::spawn(move || active_changes(&context)), on_screen.clone()));
        }
    }

    /// Checks whether the last diagnosis is incomplete or found harm, the quorum was lost, or partitions are
    /// under-replicated. It also remembers whether a quorum was ever seen.
    fn observe_trouble(&mut self) -> bool {
        let poll = &mut self.polls.diagnosis;
        let world = &self.state.world;
        let has_quorum = match world.logs.node_kind.controller_sample() {
            Some(controller) => controller.leader_view.is_ok(),
            None => {
                world.cluster.unreachable_since.is_none()
                    && world.cluster.facts.iter().any(|facts| facts.quorum.is_some())
            }
        };
        poll.has_seen_quorum |= has_quorum;
        // A diagnosis lacks the consumer groups until their coordinators have loaded, some seconds after a startup.
        // `Harm` sorts worst first, and a `Note` is harmless.
        let lacks_answer =
            |run: &DiagnosisRun| has_quorum && !run.sources.missing_problems(&[CheckSource::Consumers]).is_empty();
        world.logs.check.diagnosis_run.as_ref().is_none_or(lacks_answer)
            || poll.has_seen_quorum && !has_quorum
            || world.health.under_replicated > 0
            || world.logs.diagnoses().iter().any(|diagnosis| diagnosis.harm < Harm::Note)
    }

    /// Collects the finished diagnosis of a running broker, or starts one that is due.
    pub(super) fn poll_diagnosis(&mut self) {
        let is_serving = self.replay.is_none() && self.state.world.startup_in_progress().is_none();
        let running = self.host.clone().filter(|host| is_serving && host.broker_state.is_running());
        let has_trouble = self.observe_trouble();
        let poll = &mut self.polls.diagnosis;
        if let Some(thread) = poll.thread.take_if(|thread| thread.is_finished()) {
            let (found, took) = thread.join().unwrap_or_default();
            let pause = (took * PAUSE_PER_DIAGNOSIS).clamp(MIN_DIAGNOSIS_PAUSE, MAX_DIAGNOSIS_PAUSE);
            let alert_pause = (took * ALERT_PAUSE_PER_RUN).clamp(MIN_ALERT_PAUSE, MIN_DIAGNOSIS_PAUSE);
            poll.due = Some(Instant::now() + pause);
            poll.alert_due = Some(Instant::now() + alert_pause);
            if running.is_some()
                && let Some(found) = found
                && Some(&found) != self.state.world.logs.check.diagnosis_run.as_ref()
            {
                self.apply_event(Event::Diagnosed(found));
            }
        } else if let Some(running) = running
            && poll.thread.is_none()
            && (has_come(poll.due) || has_trouble && has_come(poll.alert_due))
        {
            let context = with_current_time(&self.context);
            let candidate = running.candidate.clone();
            poll.thread = Some(std::thread::spawn(move || {
                let begin = Instant::now();
                let host = Host::open_in_any_state(&context, candidate, HostAccess::FILES);
                let running = host.ok().filter(|host| host.broker_state.is_running());
                (running.map(|host| diagnose(&context, &host)), begin.elapsed())
            }));
        }
    }

    /// Begins to sample from the listing of a new inspection. Nothing writes to a stopped broker, so it is not sampled.
    pub(super) fn start_sampling(&mut self, host: &Arc<Host>) {
        let earlier = self.state.world.logs.sample.iter().flat_map(|sample| &sample.dirs);
        let worker = |path: &PathBuf| DirWorker {
            path: path.clone(),
            sampler: None,
            thread: None,
            newest: earlier.clone().find(|dir| dir.files.path == *path).cloned(),
        };
        self.sampling = (!host.broker_state.is_down()).then(|| Sampling {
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
        let dirs = sampling.take_new_samples();
        sampling.start_if_due(self.state.needed_sample_detail());
        if let Some(dirs) = dirs {
            self.apply_event(Event::HostSampled(HostSample { dirs, now: with_current_time(&self.context).now }));
        }
    }
}

/// Checks whether the time at which a poll is `due` has come. `None` means at once.
fn has_come(due: Option<Instant>) -> bool {
    due.is_none_or(|at| at <= Instant::now())
}

/// Lists the files of one log dir. The sampler is returned for the next call, because it remembers what it has seen.
fn sample_dir(
    host: &Host,
    path: &Path,
    sampler: Option<LogDirSampler>,
    detail: &SampleDetail,
) -> (LogDirSampler, Option<SampledDir>) {
    let on_screen = match detail {
        SampleDetail::Partition((dir, name)) if dir == path => Some(name.as_str()),
        _ => None,
    };
    let context = with_current_time(host.context());
    let request =
        SampleRequest { now: context.now, on_screen, bytes_per_second: Some(context.settings.live_read_rate.value) };
    let mut sampler = sampler.unwrap_or_else(|| {
        let mut sampler = LogDirSampler::new(path.to_owned());
        // Prime the sampler with the listings that the inspection has cached. An error is harmless here.
        let _ = sampler.sample(host.disk(), request);
        sampler
    });
    // The files of the open partition must add up to its size, so both come from one listing.
    let at = now();
    let disk = if on_screen.is_some() { CachedStorage::with_cache() } else { CachedStorage::default() };
    let files =
        sampler.sample(&disk, request).inspect_err(|error| tracing::debug!(target: "volumes", "{}", error.message()));
    let shows_cost = *detail == SampleDetail::CrashCost && host.broker_state.is_running();
    let result = files.ok().map(|files| SampledDir {
        at,
        space: volume_space_facts(path),
        crash_cost: shows_cost.then(|| sampled_crash_cost(host, &files)).flatten(),
        open_files: on_screen.map(|name| PartitionFileList {
            log_dir: path.to_owned(),
            dir_name: name.to_owned(),
            files: list_file_usage(&disk, path, name).map(Arc::from),
        }),
        files,
    });
    (sampler, result)
}
