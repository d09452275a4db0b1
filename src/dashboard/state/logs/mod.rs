//! The broker's log dirs and partitions, as the dashboard knows them. Each partition dir has one *row*, which collects
//! what listings, scans, jobs and Kafka's startups report.
//!
//! This file keeps the rows, and defines the state of two child modules. `results` decides which rows a scan or a job
//! may change. `check` holds the outcome of the *check*, the automatic `krescue preflight`: it runs the preflight
//! *rules*, which read no batches, then scans the partitions, and then chooses a next step (the *advice*).

mod check;
mod rates;
mod results;
pub(crate) mod row;
pub(crate) mod status;
pub(crate) mod write_rates;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use self::rates::ReadRates;
use self::row::{DirRow, LogId, PartitionRow};
use self::write_rates::WriteRates;
use super::advice::BrokerAdvice;
use super::lifecycle::Lifecycle;
use super::sample::HostSample;
use super::work::RunningWork;
use crate::check::health::controller::NodeKind;
use crate::check::health::diagnosis::DiagnosisRun;
use crate::check::health::startup::StartupCheck;
use crate::check::judge::DiskDamage;
use crate::check::report::HostReport;
use crate::dashboard::kit::natural_cmp;
use crate::dashboard::verdict::{CheckStage, HostVerdict, StartExplanation};
use crate::engine::{JobEvent, LogState};
use crate::log::{Finding, Severity};
use crate::mirror::InternalTopic;
use crate::observe::StartupReport;
use crate::observe::server_log::StartupEnd;
use crate::plan::cleanup::is_outside_dir;
use crate::plan::preflight::{METADATA_LOG_DIR, Problem};
use crate::plan::{RecoveryPlan, parse_partition};
use crate::present::confirm::PlanSummary;
use crate::present::facts::LogDirOverview;
use crate::present::offline::repair_options::PartitionRepairs;
use crate::present::offline::request::partition_of_dir;
use crate::present::prescan::CrashCost;
use crate::present::startup::last_stop::LastStop;
use crate::present::volumes::dir_labels;
use crate::terms::{Order, Timestamp, TopicPartition};

/// Starts of the broker's process within this many ms belong to one crash loop.
const CRASH_LOOP_WINDOW_MS: i64 = 60_000;

/// All log dirs and partitions of the broker.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Logs {
    /// The log dirs, in the order of `log.dirs`.
    pub dirs: Vec<DirRow>,
    /// The rows, indexed by their `LogId`. The row of a partition that is gone stays, so that no id changes.
    rows: Vec<PartitionRow>,
    /// The topics that were seen in this session, sorted.
    topics: Arc<Vec<String>>,
    /// Whether this broker holds a topic of MirrorMaker 2.
    pub(crate) has_mirror_topic: bool,
    /// The id of each row, by the index of its log dir and its dir name.
    by_name: HashMap<(usize, String), LogId>,
    results: ScanResults,
    pub(crate) check: CheckState,
    pub(crate) loop_watch: CrashLoopWatch,
    pub(crate) scanned_at: Option<Timestamp>,
    /// What startup would do to all partitions; `None` until all were scanned, and after a job changed any.
    pub(crate) startup_summary: Option<PlanSummary>,
    pub(crate) read_rates: ReadRates,
    /// The newest periodic listing of a running broker's files. It is the source of all sizes while the broker runs.
    pub(crate) sample: Option<HostSample>,
    write_rates: WriteRates,
    pub(crate) node_kind: NodeKind,
}

impl Logs {
    /// Returns all partitions, in the order of their ids.
    pub fn rows(&self) -> impl Iterator<Item = &PartitionRow> + Clone {
        self.rows.iter().filter(|row| row.is_listed)
    }

    pub fn row(&self, id: LogId) -> Option<&PartitionRow> {
        self.rows.get(usize::try_from(id.0).ok()?)
    }

    pub(crate) fn row_mut(&mut self, id: LogId) -> Option<&mut PartitionRow> {
        self.rows.get_mut(usize::try_from(id.0).ok()?)
    }

    pub(crate) fn dir_of(&self, row: &PartitionRow) -> Option<&DirRow> {
        self.dirs.get(row.dir)
    }

    pub(crate) fn dir_index(&self, path: &Path) -> Option<usize> {
        self.dirs.iter().position(|dir| dir.path == path)
    }

    /// Returns the label of a log dir: the shortest part of its path that tells it apart.
    pub(crate) fn dir_label(&self, dir: &Path) -> String {
        if let Some(row) = self.dirs.iter().find(|row| row.path == dir) {
            return row.label.clone();
        }
        let name = dir.file_name().unwrap_or(dir.as_os_str());
        name.to_string_lossy().into_owned()
    }

    pub fn row_id(&self, dir: usize, dir_name: &str) -> Option<LogId> {
        self.by_name.get(&(dir, dir_name.to_owned())).copied()
    }

    /// Takes a new listing. Partitions that are gone lose their row; the others keep their id and their results.
    pub(crate) fn on_listed(&mut self, listing: &[LogDirOverview]) {
        for row in &mut self.rows {
            row.is_listed = false;
        }
        self.forget_dirs_not_in(listing);
        for facts in listing {
            let dir = self.dir_index(&facts.path).unwrap_or_else(|| {
                self.dirs.push(DirRow { path: facts.path.clone(), ..DirRow::default() });
                self.dirs.len() - 1
            });
            if let Some(row) = self.dirs.get_mut(dir) {
                row.stop_state = facts.stop;
                row.stop_evidence.clone_from(&facts.why);
                row.findings.clone_from(&facts.findings);
            }
            for partition in &facts.partitions {
                let id =
                    self.row_id(dir, &partition.dir_name).unwrap_or_else(|| self.add_row(dir, &partition.dir_name));
                if let Some(row) = self.row_mut(id) {
                    row.is_listed = true;
                    // A listing skips the metadata log and what Kafka cannot load, so its zeros are not sizes.
                    let is_fatal = |finding: &Finding| finding.severity == Severity::Fatal;
                    let is_skipped = row.is_metadata_log() || partition.findings.iter().any(is_fatal);
                    let is_counted = partition.segments > 0 || !is_skipped;
                    row.segments = is_counted.then_some(partition.segments);
                    row.bytes = is_counted.then_some(partition.bytes);
                    row.startup_read_bytes = partition.startup_reads;
                    // A row has a state once a scan, job or startup has reached it, and then keeps its findings.
                    if row.state.is_none() {
                        row.findings.clone_from(&partition.findings);
                    }
                }
            }
        }
        self.refresh_damage(listing);
        self.label_dirs();
    }

    pub(crate) fn on_sample(&mut self, sample: HostSample) {
        self.write_rates.record(self.sample.as_ref(), &sample);
        self.sample = Some(sample);
    }

    pub(crate) fn measure_work(&mut self, work: &RunningWork) {
        self.read_rates.measure(work, &self.rows);
    }

    pub(crate) fn measure_startup(&mut self, report: &StartupReport) {
        self.read_rates.measure_startup(report, &self.rows);
    }

    /// Returns the write rates, if the broker is running and they have been measured.
    pub(crate) fn write_rates(&self) -> Option<&WriteRates> {
        (self.sample.is_some() && self.write_rates.is_measured()).then_some(&self.write_rates)
    }

    /// Gives the rows the sizes of the sample, and returns whether it has a new partition. While the broker
    /// `is_starting`, no row is removed and `startup_read_bytes` stays, because the progress is measured against them.
    pub(crate) fn apply_sampled_sizes(&mut self, is_starting: bool) -> bool {
        let mut has_new = false;
        for sampled in self.sample.clone().iter().flat_map(|sample| &sample.dirs) {
            let files = &sampled.files;
            let Some(dir) = self.dir_index(&files.path) else { continue };
            for row in self.rows.iter_mut().filter(|row| row.dir == dir && !is_starting) {
                // The sample leaves out a dir with an invalid name, which has a row for its finding.
                if row.severity() != Some(Severity::Fatal) && files.partition(&row.dir_name).is_none() {
                    row.is_listed = false;
                }
            }
            for log in files.partitions.iter().filter(|log| log.partition.is_some()) {
                let existing = self.row_id(dir, &log.usage.name);
                let id = existing.unwrap_or_else(|| self.add_row(dir, &log.usage.name));
                let Some(row) = self.row_mut(id) else { continue };
                has_new |= existing.is_none() || !row.is_listed;
                row.is_listed = true;
                row.segments = Some(log.usage.segments);
                row.bytes = Some(log.bytes());
                if !is_starting {
                    row.startup_read_bytes = Some(log.unflushed_segments().map(|segment| segment.bytes).sum());
                }
            }
        }
        has_new
    }

    /// Removes the log dirs that the broker no longer has. Their rows keep their ids, and belong to no log dir.
    fn forget_dirs_not_in(&mut self, listing: &[LogDirOverview]) {
        let is_listed = |dir: &DirRow| listing.iter().any(|listed| listed.path == dir.path);
        if self.dirs.iter().all(is_listed) {
            return;
        }
        let old = std::mem::take(&mut self.dirs);
        self.dirs = old.iter().filter(|dir| is_listed(dir)).cloned().collect();
        let new_indexes: Vec<_> = old.iter().map(|dir| self.dir_index(&dir.path)).collect();
        self.by_name.clear();
        for row in &mut self.rows {
            let dir = new_indexes.get(row.dir).copied().flatten();
            row.dir = dir.unwrap_or(usize::MAX);
            self.by_name.extend(dir.map(|dir| ((dir, row.dir_name.clone()), row.id)));
        }
    }

    /// Returns the listed rows by name. `ids` keeps the order from call to call, which makes sorting cheap.
    pub(crate) fn sorted_by_name(&self, ids: &mut Vec<LogId>) -> Vec<&PartitionRow> {
        if ids.len() != self.rows.len() {
            *ids = self.rows.iter().map(|row| row.id).collect();
        }
        let mut rows: Vec<&PartitionRow> = ids.iter().filter_map(|&id| self.row(id)).collect();
        rows.order_by(|a, b| natural_cmp(&a.dir_name, &b.dir_name).then(a.dir.cmp(&b.dir)));
        *ids = rows.iter().map(|row| row.id).collect();
        rows.retain(|row| row.is_listed);
        rows
    }

    /// Takes one event of a scan or of a job, and returns whether the order of the rows may have changed. A row that is
    /// `Planned` or `Left` (unchanged) has been read to its end.
    pub(crate) fn on_job_event(&mut self, event: &JobEvent) -> bool {
        match event {
            JobEvent::Log { log_dir, dir_name, state, verdict } => {
                if let Some(id) = self.find_or_add_row(log_dir, dir_name).map(|row| row.id) {
                    self.on_row_state(id, *state, verdict.as_ref());
                }
                true
            }
            JobEvent::Segment { log_dir, dir_name, bytes, .. } => {
                if let Some(row) = self.find_or_add_row(log_dir, dir_name)
                    && !matches!(row.state, Some(LogState::Planned | LogState::Left))
                {
                    row.segments_read += 1;
                    row.bytes_read += bytes;
                }
                false
            }
            JobEvent::Finding { log_dir, dir_name: Some(name), finding } => {
                if let Some(id) = self.find_or_add_row(log_dir, name).map(|row| row.id) {
                    self.on_finding(id, finding);
                }
                true
            }
            JobEvent::Finding { log_dir, dir_name: None, finding } => {
                // A harmless note about a log dir counts only the scanned partitions, so a partial scan's is dropped.
                let is_partial_note = !self.covers_all_rows() && finding.severity == Severity::Routine;
                if !is_partial_note
                    && let Some(dir) = self.dir_index(log_dir).and_then(|index| self.dirs.get_mut(index))
                    && !dir.findings.contains(finding)
                {
                    dir.findings.push(finding.clone());
                }
                true
            }
            _ => false,
        }
    }

    /// Returns the row of a partition dir. An unknown log dir, or a cleanup's path outside the log dirs, has none.
    fn find_or_add_row(&mut self, log_dir: &Path, dir_name: &str) -> Option<&mut PartitionRow> {
        if is_outside_dir(dir_name.as_ref()) {
            return None;
        }
        let dir = self.dir_index(log_dir)?;
        let id = self.row_id(dir, dir_name).unwrap_or_else(|| self.add_row(dir, dir_name));
        let row = self.row_mut(id)?;
        row.is_listed = true;
        Some(row)
    }

    fn add_row(&mut self, dir: usize, dir_name: &str) -> LogId {
        self.add_topic(dir_name);
        let id = LogId(u32::try_from(self.rows.len()).unwrap_or(u32::MAX));
        let row = PartitionRow { id, dir, dir_name: dir_name.to_owned(), is_listed: true, ..PartitionRow::default() };
        self.rows.push(row);
        self.by_name.insert((dir, dir_name.to_owned()), id);
        id
    }

    fn label_dirs(&mut self) {
        let paths: Vec<PathBuf> = self.dirs.iter().map(|dir| dir.path.clone()).collect();
        for (dir, label) in self.dirs.iter_mut().zip(dir_labels(&paths)) {
            dir.label = label;
        }
    }

    pub(crate) fn topics(&self) -> &Arc<Vec<String>> {
        &self.topics
    }

    fn add_topic(&mut self, dir_name: &str) {
        if dir_name != METADATA_LOG_DIR
            && let Ok(partition) = parse_partition(dir_name)
            && let Err(at) = self.topics.binary_search(&partition.topic)
        {
            // Kafka Connect has the other internal topics without any mirror.
            self.has_mirror_topic |= partition.topic.starts_with("mm2-")
                || matches!(
                    InternalTopic::from_name(&partition.topic),
                    Some(InternalTopic::Checkpoints | InternalTopic::Heartbeats)
                );
            Arc::make_mut(&mut self.topics).insert(at, partition.topic);
        }
    }

    pub(crate) fn crash_loop(&self) -> Option<&CrashLoop> {
        self.loop_watch.current.as_ref()
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionDir {
    pub log_dir: PathBuf,
    pub name: String,
}

impl PartitionDir {
    pub(crate) fn of_row(logs: &Logs, row: &PartitionRow) -> Option<Self> {
        Some(Self { log_dir: logs.dir_of(row)?.path.clone(), name: row.dir_name.clone() })
    }

    pub(crate) fn of_repairs(repairs: &PartitionRepairs) -> Self {
        Self { log_dir: repairs.log_dir.clone(), name: repairs.dir_name.clone() }
    }

    pub(crate) fn partition(&self) -> Option<TopicPartition> {
        partition_of_dir(&self.name)
    }
}

pub(crate) const NOT_A_PARTITION: &str = "This directory is not a partition.";

/// What a *verify* covers. Unlike a normal scan, it also reads the segments that Kafka's startup skips.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum VerifyScope {
    All,
    Partitions(Vec<PartitionDir>),
    /// The segments that a recovery has skipped.
    Skipped,
}

/// A row whose scan is not complete.
#[derive(Debug, Clone, PartialEq)]
struct PendingRow {
    /// The row returns to this state if the scan is stopped.
    previous_state: Option<LogState>,
    /// What the scan has found so far.
    findings: Vec<Finding>,
}

/// What the running scan or job covers, and the plans from which the rows have their results.
#[derive(Debug, Clone, PartialEq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct ScanResults {
    /// What the next scan verifies; `None` if it reads what Kafka checks at startup.
    requested_verify: Option<VerifyScope>,
    /// Whether the session is read-only, so that its scans record no damage in the state dir.
    is_read_only: bool,
    /// Whether the newest scan reads every segment, and not only those that startup reads.
    reads_everything: bool,
    /// The rows that the running scan or job may change; `None` for all rows.
    covered_rows: Option<HashSet<LogId>>,
    pending: HashMap<LogId, PendingRow>,
    /// The plan that each row's [`PartitionRow::plan_index`] points into.
    plans: HashMap<LogId, Arc<RecoveryPlan>>,
    /// Everything as it was before the running job, which may still be refused.
    before_job: Option<Box<Logs>>,
}

/// The progress and the results of the check, and the other facts beside the rows from which the verdict is made.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct CheckState {
    pub(crate) stage: CheckStage,
    rules: RuleResults,
    source: VerdictSource,
    /// Whether the gate is comparing a confirmed plan with the disk, just before its job starts.
    pub(crate) is_at_gate: bool,
    advice: Option<Arc<BrokerAdvice>>,
    held_verdict: Option<HeldVerdict>,
    /// The rows whose files a job or a broker has changed since they were scanned.
    outdated_rows: HashSet<LogId>,
    /// Startup failures before this time no longer decide the verdict.
    pub(crate) failures_dismissed_at: Option<Timestamp>,
    last_stop: Option<LastStop>,
    /// The log dirs whose clean shutdown marker krescue has written.
    recovered_dirs: Vec<PathBuf>,
    /// The last known phase of a process that held the log dirs.
    pub(crate) lifecycle: Option<Lifecycle>,
    /// What the check has found on a starting broker. `diagnosis_run` has the same for a running one.
    pub(crate) startup_check: Option<StartupCheck>,
    pub(crate) diagnosis_run: Option<DiagnosisRun>,
    /// What a crash would cost. It is known only while the Recovery pane shows a running broker.
    pub(crate) crash_costs: Vec<CrashCost>,
    pub(crate) broker_up_at: Option<Timestamp>,
    /// When the last scan of the check ended.
    checked_at: Option<Timestamp>,
    cache: VerdictCache,
}

/// A verdict that stays on screen while the dashboard repeats the check by itself.
#[derive(Debug, Clone, PartialEq)]
struct HeldVerdict {
    verdict: HostVerdict,
    /// Whether only a scan can show that the reason for DO NOT START is gone.
    needs_scan: bool,
}

#[derive(Debug, Clone, PartialEq, Default)]
enum VerdictSource {
    /// No check runs, as in a recording, so a report is made from the rows.
    #[default]
    Rows,
    /// The newest report, unless the host may have changed since.
    Report(Option<Arc<HostReport>>),
}

/// Where the problems of the host and of its log dirs come from.
#[derive(Debug, Clone, PartialEq, Default)]
enum RuleResults {
    /// The rules have not run, so the findings of the listing stand in. A recording has nothing else.
    #[default]
    FromListing,
    /// The disk has changed since the rules ran and since the listing.
    Outdated,
    /// What the rules found on a host whose broker is stopped, worst first.
    Known(Arc<[Problem]>),
}

/// Computes the parts of the verdict on first use after a change, because they cost too much for every frame.
#[derive(Debug, Clone, Default)]
struct VerdictCache(OnceLock<VerdictParts>);

/// Two states are equal whatever they have cached.
impl PartialEq for VerdictCache {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

#[derive(Debug, Clone)]
struct VerdictParts {
    /// A recording has no check, so its report is made from its rows.
    recording_report: Option<HostReport>,
    /// The reason for the verdict, once there is one.
    text: Option<StartExplanation>,
    /// The partitions whose damage costs no record, because Kafka refetches from the leader.
    refetched_partitions: BTreeSet<String>,
    damage: Option<DiskDamage>,
}

/// Keeps a crash loop on screen as one steady state, although its broker is down, starting and failing by turns.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct CrashLoopWatch {
    pub(crate) current: Option<CrashLoop>,
    /// The last loop, if it has ended because its broker came up.
    pub(crate) paused: Option<CrashLoop>,
    /// When this dashboard has last stopped the broker. What was seen until then shows no loop.
    stopped_at: Option<Timestamp>,
    /// The startups in a row that this dashboard has seen fail. They count where there is no server log.
    pub(crate) failed_startups: usize,
    /// When each broker process of the last minute began. A successful startup clears it.
    pub(crate) launches: BTreeSet<Timestamp>,
}

impl CrashLoopWatch {
    /// Checks whether something that was seen at this time came after the last stop by this dashboard.
    pub(crate) fn is_after_own_stop(&self, at: Timestamp) -> bool {
        Some(at) > self.stopped_at
    }

    /// Notes that this dashboard has stopped the broker and its restarts.
    pub(crate) fn on_own_stop(&mut self, at: Timestamp) {
        *self = Self { stopped_at: Some(at), ..Self::default() };
    }

    pub(crate) fn on_launch(&mut self, at: Timestamp) {
        self.launches.retain(|earlier| at.0 - earlier.0 < CRASH_LOOP_WINDOW_MS);
        self.launches.insert(at);
    }

    pub(crate) fn on_startup_ended(&mut self, end: &StartupEnd) {
        if matches!(end, StartupEnd::Up | StartupEnd::Stopped { .. }) {
            self.failed_startups = 0;
            self.launches.clear();
        } else {
            self.failed_startups += 1;
        }
    }
}

/// A broker whose startups fail again and again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CrashLoop {
    /// Why the startups fail, in full sentences.
    pub(crate) cause: String,
    /// Whether a check has found that cause. If so, the loop ends once a later check no longer finds it.
    pub(crate) is_start_forbidden: bool,
    /// The command that stops the broker's service, and so ends the loop.
    pub(crate) stop_command: Option<String>,
    pub(crate) seen_at: Timestamp,
}
