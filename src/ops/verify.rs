//! Verifies every batch and index entry of every segment, including those below the recovery point.
//!
//! The KRaft metadata log gets the same checks as in `preflight`. After a crash of only the process, krescue's recovery
//! may skip batches to save time. It records those *unchecked* segments in the state dir, and `verify --skipped` reads
//! only them.
//!
//! The engine reads by making a recovery plan that is never applied. A `listing` is such a plan, made from file names
//! and sizes alone.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::engine::{
    DraftPlan, EngineError, JobEvent, LogState, PlanHandle, Reading, SkippedSegment, SkippedStore, VerifiedLog,
    VerifyStore, is_wrong_index, plan_index_rebuild, start_plan, verify_stamp,
};
use crate::format::file_name::DirName;
use crate::host::startup::metadata_log_facts;
use crate::host::{Host, MetadataLogAccess, dir_and_error, has_problems, spill_dir};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::next_step::drop_covered_advice;
use crate::ops::offline::location_options;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::plan::preflight::{LogContents, METADATA_LOG_DIR, Problem, metadata_log_problems};
use crate::plan::{PartitionPlan, RecoveryPlan, WrongIndex};
use crate::present::findings::summary;
use crate::present::status::segment_bytes;
use crate::present::text::{bytes, plural};
use crate::settings::can_create_files_in;
use crate::terms::{CommandLine, Order, TopicPartition};

/// How often the caller is given the progress.
const TICK_INTERVAL: Duration = Duration::from_millis(50);

/// A log dir and the name of a partition dir in it.
type PartitionKey = (PathBuf, String);

pub(crate) struct Verification<'a> {
    context: &'a Context,
    host: &'a Host,
    /// Saves each partition's result for `--resume`. `None` without a writable state dir.
    store: Option<VerifyStore>,
    /// The partitions to read, with their files as they were before reading.
    pending: HashMap<PartitionKey, &'a PartitionPlan>,
    /// The only flushed segments that are read, if the verification is of those that a recovery has skipped.
    skipped: Option<Vec<SkippedSegment>>,
    result: VerifyResult,
}

#[derive(Debug, Default)]
pub(crate) struct VerifyResult {
    /// The verified partitions, ordered by log dir and name.
    pub(crate) logs: Vec<VerifiedLog>,
    /// The log dirs that cannot be read, each with the reason.
    pub(crate) unread_dirs: Vec<(PathBuf, Finding)>,
    selected_count: u64,
    /// How many results come from an earlier run.
    reused_count: u64,
    /// How many deleted or stray partitions were left out. `status` and `scan` count them.
    unserved_count: u64,
    /// Why the metadata log was not checked.
    metadata_note: Option<String>,
    /// Whether the run was stopped before its end.
    pub(crate) is_stopped: bool,
}

impl<'a> Verification<'a> {
    /// Verifies the metadata log and works out which partitions must be read. `listing` is a plan made from
    /// [`Host::structure_spec`]. With `resume`, saved results are reused for partitions that have not changed.
    /// It fails if a selected partition does not exist.
    pub(crate) fn prepare(
        context: &'a Context,
        host: &'a Host,
        listing: &'a RecoveryPlan,
        selected: &[TopicPartition],
        resume: bool,
    ) -> Result<Self, OpError> {
        let wants_metadata = selected.is_empty() || selected.iter().any(is_metadata_log);
        let checked = wants_metadata.then(|| verify_metadata_log(host));
        let (metadata, metadata_note) = match checked {
            Some(MetadataResult::Checked(log)) => (Some(log), None),
            Some(MetadataResult::NotFound(text)) => (None, Some(text)),
            Some(MetadataResult::NotApplicable) | None => (None, None),
        };
        // The metadata log may be in metadata.log.dir, which `listing` does not cover.
        let mut in_log_dirs = selected.to_vec();
        in_log_dirs.retain(|partition| metadata.is_none() || !is_metadata_log(partition));
        host.check_selected_in_plan(&in_log_dirs, listing)?;
        let store = open_store(context, host, resume)?;
        let mut logs = Vec::new();
        let mut pending = HashMap::new();
        for (dir, log) in selected_logs(listing, selected) {
            let stamp = verify_stamp(&log.stamps);
            let saved = store.as_ref().and_then(|store| store.known(&dir, &log.dir_name, &stamp));
            if let Some(saved) = saved {
                logs.push(saved.clone());
            } else {
                pending.insert((dir, log.dir_name.clone()), log);
            }
        }
        let reused_count = logs.len() as u64;
        logs.extend(metadata);
        let unserved = listing.partitions().filter(|log| {
            selected.is_empty() && matches!(DirName::parse(&log.dir_name), DirName::Delete(_) | DirName::Stray(_))
        });
        let result = VerifyResult {
            unserved_count: unserved.count() as u64,
            selected_count: (logs.len() + pending.len()) as u64,
            unread_dirs: unread_dirs(host, listing),
            logs,
            reused_count,
            metadata_note,
            is_stopped: false,
        };
        Ok(Self { context, host, store, pending, skipped: None, result })
    }

    /// Prepares the verification of the segments that a recovery has skipped. Each run continues with what is left.
    pub(crate) fn prepare_skipped(context: &'a Context, host: &'a Host, listing: &'a RecoveryPlan) -> Self {
        let skipped = unchecked_segments(context, &host.log_dirs);
        let keys: BTreeSet<_> = skipped.iter().map(|segment| (&segment.log_dir, &segment.dir_name)).collect();
        let logs = selected_logs(listing, &[]).into_iter().filter(|(dir, log)| keys.contains(&(dir, &log.dir_name)));
        let pending: HashMap<_, _> = logs.map(|(dir, log)| ((dir, log.dir_name.clone()), log)).collect();
        let unread_dirs = unread_dirs(host, listing);
        let result = VerifyResult { unread_dirs, selected_count: pending.len() as u64, ..VerifyResult::default() };
        Self { context, host, store: None, pending, skipped: Some(skipped), result }
    }

    /// Reads the remaining partitions. `on_tick` is called many times a second, and may cancel the run.
    pub(crate) fn run(
        mut self,
        on_tick: impl FnMut(&PlanHandle) -> Result<(), OpError>,
    ) -> Result<VerifyResult, OpError> {
        if !self.pending.is_empty() {
            let mut spec = self.host.plan_spec(self.context);
            spec.reading = Reading::Everything;
            spec.verify = true;
            spec.state_dir = spill_dir(self.context);
            spec.selection = Some(self.pending.values().filter_map(|log| log.topic_partition.clone()).collect());
            if let Some(skipped) = &self.skipped {
                spec.verify_only(skipped);
            }
            let handle = self.host.start_check(self.context, spec)?;
            self.save_results_until_done(&handle, on_tick)?;
            match handle.join() {
                Ok(draft) => self.add_results(&draft.plan),
                Err(EngineError::Cancelled) => self.result.is_stopped = true,
                Err(error) => return Err(error.into()),
            }
        }
        let logs = &mut self.result.logs;
        logs.order_by(|a, b| (&a.log_dir, &a.dir_name).cmp(&(&b.log_dir, &b.dir_name)));
        let findings = logs.iter_mut().flat_map(|log| &mut log.findings);
        drop_covered_advice(&self.host.broker_state, findings);
        Ok(self.result)
    }

    /// Saves the result of each partition as soon as it has been read, so that a stopped run can be resumed. A
    /// partition is finished when it is `Planned`, or `Left` unchanged by the plan.
    fn save_results_until_done(
        &mut self,
        handle: &PlanHandle,
        mut on_tick: impl FnMut(&PlanHandle) -> Result<(), OpError>,
    ) -> Result<(), OpError> {
        let mut findings: HashMap<PartitionKey, Vec<Finding>> = HashMap::new();
        loop {
            match handle.events().recv_timeout(TICK_INTERVAL) {
                Ok(JobEvent::Finding { log_dir, dir_name: Some(dir_name), finding }) => {
                    findings.entry((log_dir, dir_name)).or_default().push(finding);
                }
                Ok(JobEvent::Log { log_dir, dir_name, state: LogState::Planned | LogState::Left, .. }) => {
                    let key = (log_dir, dir_name);
                    if let (Some(store), Some(log)) = (&mut self.store, self.pending.get(&key)) {
                        let found = findings.get(&key).cloned().unwrap_or_default();
                        store.add(&verified_log(&key.0, log, found))?;
                    }
                }
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
                Ok(_) | Err(RecvTimeoutError::Timeout) => {}
            }
            on_tick(handle)?;
        }
    }

    /// Takes the findings of each pending partition from `plan`. Its verdicts are ignored, because they all say
    /// "skipped" while the broker is running.
    fn add_results(&mut self, plan: &RecoveryPlan) {
        for dir in &plan.log_dirs {
            for log in &dir.partitions {
                let key = (dir.path.clone(), log.dir_name.clone());
                if self.pending.contains_key(&key) {
                    let mut verified = verified_log(&dir.path, log, log.findings.clone());
                    if self.skipped.is_some() {
                        let read = log.segments.iter().filter(|segment| segment.valid_bytes.is_some());
                        verified.segments = read.clone().count() as u64;
                        verified.bytes = read.map(|segment| segment.bytes).sum();
                    }
                    self.result.logs.push(verified);
                }
            }
        }
    }
}

impl VerifyResult {
    fn count_with_problems(&self) -> u64 {
        self.logs.iter().filter(|log| has_problems(&log.findings)).count() as u64
    }

    pub(crate) fn exit(&self) -> Exit {
        if self.is_stopped {
            return Exit::Stopped;
        }
        if self.count_with_problems() == 0 && self.unread_dirs.is_empty() { Exit::Ok } else { Exit::Findings }
    }

    pub(crate) fn headline(&self) -> String {
        if self.is_stopped {
            let partitions = plural(self.selected_count, "partition", "partitions");
            return format!("The verification of {partitions} was stopped before it finished.");
        }
        if self.selected_count == 0 && self.unread_dirs.is_empty() {
            return "There is nothing to verify.".to_owned();
        }
        let bytes = self.logs.iter().map(|log| log.bytes).sum();
        let problems = self.count_with_problems();
        let verified_count = self.logs.len() as u64;
        let dirs = plural(self.unread_dirs.len() as u64, "log dir", "log dirs");
        match (self.unread_dirs.len(), problems) {
            (0, _) => summary(problems, verified_count, bytes),
            (_, 0) => format!(
                "krescue cannot read {dirs}. It verified {} in the others.",
                plural(verified_count, "partition", "partitions")
            ),
            _ => format!("krescue cannot read {dirs}. {}", summary(problems, verified_count, bytes)),
        }
    }

    /// Returns a sentence for each part that this run did not read.
    pub(crate) fn notes(&self) -> Vec<String> {
        let reused = (self.reused_count > 0).then(|| {
            let partitions = plural(self.reused_count, "unchanged partition", "unchanged partitions");
            format!("The earlier result was reused for {partitions}.")
        });
        let unserved = (self.unserved_count > 0).then(|| {
            let partitions = plural(self.unserved_count, "deleted or stray partition", "deleted or stray partitions");
            format!("Skipped {partitions}, which Kafka does not serve.")
        });
        reused.into_iter().chain(unserved).chain(self.metadata_note.clone()).collect()
    }

    /// Returns the findings of all log dirs and partitions.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        let dirs = self.unread_dirs.iter().map(|(dir, finding)| Problem::from_finding(finding, Some(dir)));
        let logs = self.findings();
        let logs =
            logs.map(|(log, finding)| Problem::from_finding(finding, Some(&log.log_dir)).partition(&log.dir_name));
        dirs.chain(logs).collect()
    }

    /// Returns the indexes that can be rebuilt.
    pub(crate) fn wrong_indexes(&self) -> BTreeSet<WrongIndex> {
        let wrong = self.findings().filter(|(_, finding)| is_wrong_index(finding));
        let indexes = wrong.filter_map(|(log, finding)| {
            let file = finding.file.clone()?;
            Some(WrongIndex { log_dir: log.log_dir.clone(), dir_name: log.dir_name.clone(), file })
        });
        indexes.collect()
    }

    /// Counts the problems that rebuilding the indexes does not repair.
    pub(crate) fn count_unrepairable(&self) -> usize {
        self.findings().filter(|(_, finding)| is_damage(finding)).count()
    }

    /// Returns the partitions that have a problem which rebuilding the indexes does not repair.
    pub(crate) fn damaged_partitions(&self) -> impl Iterator<Item = TopicPartition> {
        let logs = self.logs.iter().filter(|log| log.findings.iter().any(is_damage));
        logs.filter_map(|log| DirName::parse(&log.dir_name).partition().cloned())
    }

    fn findings(&self) -> impl Iterator<Item = (&VerifiedLog, &Finding)> {
        self.logs.iter().flat_map(|log| log.findings.iter().map(move |finding| (log, finding)))
    }
}

fn is_damage(finding: &Finding) -> bool {
    finding.severity > Severity::Routine && !is_wrong_index(finding)
}

pub(crate) fn plan_index_repair(
    context: &Context,
    host: &Host,
    wrong: &BTreeSet<WrongIndex>,
) -> Result<DraftPlan, OpError> {
    let mut spec = host.plan_spec(context);
    spec.quarantine = context.quarantine_dir(&host.log_dirs)?;
    spec.state_dir = spill_dir(context);
    Ok(plan_index_rebuild(&spec, wrong)?)
}

/// Returns the log dirs whose partitions are unknown, each with the reason.
fn unread_dirs(host: &Host, listing: &RecoveryPlan) -> Vec<(PathBuf, Finding)> {
    let broken = host.log_dir_errors.iter().map(|error| {
        let (dir, error) = dir_and_error(error);
        (dir.unwrap_or_default(), Finding::of_error(FindingCode::LogDir, Severity::Fatal, &error))
    });
    let empty = listing.log_dirs.iter().filter(|dir| dir.partitions.is_empty());
    let failed = empty.filter_map(|dir| {
        let is_failure =
            |finding: &&Finding| (finding.code, finding.severity) == (FindingCode::LogDir, Severity::Fatal);
        Some((dir.path.clone(), dir.findings.iter().find(is_failure)?.clone()))
    });
    broken.chain(failed).collect()
}

fn open_store(context: &Context, host: &Host, resume: bool) -> Result<Option<VerifyStore>, OpError> {
    let may_write = context.read_only_reason().is_none();
    match context.state_path().filter(|dir| may_write && can_create_files_in(dir)) {
        Some(dir) => Ok(Some(VerifyStore::open(dir, &host.log_dirs, resume)?)),
        None if resume => Err(OpError::refused("cannot resume, because there is no writable state dir")
            .code(ErrorCode::StateDirUnusable)
            .hint("Name the state dir of the stopped run with --state-dir DIR.")),
        None => Ok(None),
    }
}

/// Returns the selected partitions that Kafka loads, each with its log dir. An empty selection means all.
fn selected_logs<'a>(plan: &'a RecoveryPlan, selected: &[TopicPartition]) -> Vec<(PathBuf, &'a PartitionPlan)> {
    let is_loaded = |log: &PartitionPlan| {
        let parsed = DirName::parse(&log.dir_name);
        matches!(parsed, DirName::Normal(_) | DirName::Future(_)) && !parsed.is_cluster_metadata()
    };
    let dirs = plan.log_dirs.iter();
    dirs.flat_map(|dir| dir.partitions.iter().map(|log| (dir.path.clone(), log)))
        .filter(|(_, log)| is_loaded(log))
        .filter(|(_, log)| {
            let partition = log.topic_partition.as_ref();
            selected.is_empty() || partition.is_some_and(|partition| selected.contains(partition))
        })
        .collect()
}

fn verified_log(log_dir: &Path, log: &PartitionPlan, findings: Vec<Finding>) -> VerifiedLog {
    VerifiedLog {
        log_dir: log_dir.to_owned(),
        dir_name: log.dir_name.clone(),
        stamp: verify_stamp(&log.stamps),
        findings,
        bytes: segment_bytes(log),
        segments: log.segments.len() as u64,
    }
}

enum MetadataResult {
    /// The node has no metadata log and needs none.
    NotApplicable,
    /// krescue does not know where the log is. The text says so.
    NotFound(String),
    Checked(VerifiedLog),
}

pub(super) fn is_metadata_log(partition: &TopicPartition) -> bool {
    DirName::parse(&partition.to_string()).is_cluster_metadata()
}

/// Checks the metadata log. `--resume` never skips it, because opening the `Host` has read it anyway.
fn verify_metadata_log(host: &Host) -> MetadataResult {
    let facts = host.startup_facts();
    let metadata = metadata_log_facts(host, &facts, MetadataLogAccess::Read);
    let problems = metadata_log_problems(&facts, &metadata).into_iter();
    let findings: Vec<Finding> = problems.map(|problem| problem.finding).collect();
    let Some(log_dir) = facts.config.metadata_dir.clone() else {
        let text = findings.first().map(|finding| format!("{} {}", finding.text, finding.next));
        return text.map_or(MetadataResult::NotApplicable, MetadataResult::NotFound);
    };
    let (segments, snapshot) = match &metadata.contents {
        LogContents::Inspected(log) => (&log.segments[..], log.snapshots.last()),
        _ if findings.is_empty() => return MetadataResult::NotApplicable,
        _ => (&[][..], None),
    };
    let segment_bytes: u64 = segments.iter().map(|segment| segment.bytes).sum();
    MetadataResult::Checked(VerifiedLog {
        log_dir,
        dir_name: METADATA_LOG_DIR.to_owned(),
        stamp: String::new(),
        findings,
        bytes: segment_bytes + snapshot.map_or(0, |snapshot| snapshot.bytes),
        segments: segments.len() as u64,
    })
}

/// Returns the segments of a broker that are not checked yet.
pub(crate) fn unchecked_segments(context: &Context, log_dirs: &[PathBuf]) -> Vec<SkippedSegment> {
    context.state_path().map_or_default(|dir| SkippedStore::open(dir).unchecked_in(log_dirs))
}

pub(crate) fn unchecked_bytes(host: &Host) -> u64 {
    unchecked_segments(host.context(), &host.log_dirs).iter().map(|segment| segment.bytes).sum()
}

/// Returns the note on the bytes that are not checked yet, if there are any.
pub(crate) fn diagnose_unchecked(host: &Host) -> Option<Diagnosis> {
    let unchecked = unchecked_bytes(host);
    if unchecked == 0 {
        return None;
    }
    let reason =
        format!("A recovery has skipped {} of batches, which are not checked for damage yet.", bytes(unchecked));
    let command = CommandLine::verify().skipped().with(&location_options(host.context()));
    let step = format!("Check them once the broker is in sync: {command}");
    let diagnosis = Diagnosis::new(Diagnosis::UNCHECKED_BYTES, Harm::Note, reason, step);
    Some(diagnosis.with_dashboard_step(None, "type :verify skipped to check them."))
}

/// Checks `segments`, and records their damage in the state dir. Returns `None` on a failure, or once `stop` is set.
pub(crate) fn check_segments(host: &Host, segments: &[SkippedSegment], stop: &AtomicBool) -> Option<RecoveryPlan> {
    let mut spec = host.plan_spec(host.context());
    spec.verify_only(segments);
    let handle = start_plan(spec).ok()?;
    while !matches!(handle.events().recv_timeout(TICK_INTERVAL), Err(RecvTimeoutError::Disconnected)) {
        if stop.load(Ordering::Relaxed) {
            handle.cancel();
        }
    }
    Some(handle.join().ok()?.plan)
}
