//! The broker's log dirs and partitions, as the dashboard knows them. Each partition dir has one *row*, which collects
//! what listings, scans, jobs and Kafka's startups report. The *check* is the automatic `krescue preflight`. It runs
//! the preflight *rules*, which read no batches, then scans the partitions, and then chooses a next step (the
//! *advice*).
//!
//! `LoopWatch` keeps a crash loop on screen as one steady state, although its broker is down, launching, starting and
//! failing by turns.

mod check;
mod rates;
mod results;
pub(crate) mod row;
pub(crate) mod status;
pub(crate) mod write_rates;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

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
use crate::dashboard::kit::natural;
use crate::dashboard::verdict::{CheckStage, HostVerdict, StartText};
use crate::engine::{JobEvent, LogState};
use crate::log::{Finding, Severity};
use crate::mirror::InternalTopic;
use crate::observe::StartupReport;
use crate::observe::server_log::StartupEnd;
use crate::plan::cleanup::is_outside_dir;
use crate::plan::loss::Count;
use crate::plan::preflight::{METADATA_LOG_DIR, Problem};
use crate::plan::{RecoveryPlan, parse_partition};
use crate::present::confirm::PlanSummary;
use crate::present::facts::LogDirOverview;
use crate::present::offline::repair_options::PartitionRepairs;
use crate::present::offline::request::partition_of_dir;
use crate::present::prescan::CrashCost;
use crate::present::startup::last_stop::LastStop;
use crate::terms::{Order, Timestamp, TopicPartition};

/// Starts of the broker's process within this many ms belong to one crash loop.
const LOOP_LAUNCHES_MS: i64 = 60_000;

/// All log dirs and partitions of the broker.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Logs {
    /// The log dirs, in the order of `log.dirs`.
    pub dirs: Vec<DirRow>,
    rows: Vec<PartitionRow>,
    /// The topics that were seen in this session, sorted.
    topics: Arc<Vec<String>>,
    /// Whether this broker holds a topic of MirrorMaker 2.
    pub(crate) has_mirror_topic: bool,
    by_name: HashMap<(usize, String), LogId>,
    results: Results,
    pub(crate) check: Check,
    pub(crate) loop_watch: LoopWatch,
    /// When the last scan of all partitions ended.
    pub(crate) scanned_at: Option<Timestamp>,
    /// What startup would do to all partitions; `None` until all were scanned, and after a job changed any.
    pub(crate) startup_summary: Option<PlanSummary>,
    /// The read rates of the running scan or startup.
    pub(crate) rates: Rates,
    /// The source of all sizes while the broker is running.
    pub(crate) sample: Option<HostSample>,
    writes: WriteRates,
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

    pub(crate) fn dir_at(&self, path: &Path) -> Option<usize> {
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

    pub fn id(&self, dir: usize, dir_name: &str) -> Option<LogId> {
        self.by_name.get(&(dir, dir_name.to_owned())).copied()
    }

    /// Takes a new listing. Partitions that are gone lose their row; the others keep their id and their results.
    pub(crate) fn on_listed(&mut self, listing: &[LogDirOverview]) {
        for row in &mut self.rows {
            row.is_listed = false;
        }
        self.forget_dirs_not_in(listing);
        for facts in listing {
            let dir = self.dir_at(&facts.path).unwrap_or_else(|| {
                self.dirs.push(DirRow { path: facts.path.clone(), ..DirRow::default() });
                self.dirs.len() - 1
            });
            if let Some(row) = self.dirs.get_mut(dir) {
                row.stop = facts.stop;
                row.why.clone_from(&facts.why);
                row.findings.clone_from(&facts.findings);
            }
            for partition in &facts.partitions {
                let id = self.id(dir, &partition.dir_name).unwrap_or_else(|| self.add(dir, &partition.dir_name));
                if let Some(row) = self.row_mut(id) {
                    row.is_listed = true;
                    // A listing skips the metadata log and what Kafka cannot load, so its zeros are not sizes.
                    let is_fatal = |finding: &Finding| finding.severity == Severity::Fatal;
                    let is_skipped = row.is_metadata_log() || partition.findings.iter().any(is_fatal);
                    let is_counted = partition.segments > 0 || !is_skipped;
                    row.segments = is_counted.then_some(partition.segments);
                    row.bytes = is_counted.then_some(partition.bytes);
                    row.startup_reads = partition.startup_reads;
                    if row.state.is_none() {
                        row.findings.clone_from(&partition.findings);
                    }
                }
            }
        }
        self.refresh_damage(listing);
        self.name_dirs();
    }

    /// Takes a new sample of the running broker's files.
    pub(crate) fn on_sample(&mut self, sample: HostSample) {
        self.writes.record(self.sample.as_ref(), &sample);
        self.sample = Some(sample);
    }

    /// Updates the read rates from the newest counters of a scan or a job.
    pub(crate) fn measure(&mut self, work: &RunningWork) {
        self.rates.measure(work, &self.rows);
    }

    /// Updates the read rates from the newest report of Kafka's startup.
    pub(crate) fn measure_startup(&mut self, report: &StartupReport) {
        self.rates.measure_startup(report, &self.rows);
    }

    /// Returns the write rates, if the broker is running and they have been measured.
    pub(crate) fn writes(&self) -> Option<&WriteRates> {
        (self.sample.is_some() && self.writes.is_measured()).then_some(&self.writes)
    }

    /// Gives the rows the sizes of the sample, and returns whether it has a new partition. A startup keeps the totals
    /// that its progress is measured against.
    pub(crate) fn take_sampled_sizes(&mut self, is_starting: bool) -> bool {
        let mut has_new = false;
        for sampled in self.sample.clone().iter().flat_map(|sample| &sample.dirs) {
            let files = &sampled.files;
            let Some(dir) = self.dir_at(&files.path) else { continue };
            for row in self.rows.iter_mut().filter(|row| row.dir == dir && !is_starting) {
                // The sample leaves out a dir with an invalid name, which has a row for its finding.
                if row.severity() != Some(Severity::Fatal) && files.partition(&row.dir_name).is_none() {
                    row.is_listed = false;
                }
            }
            for log in files.partitions.iter().filter(|log| log.partition.is_some()) {
                let known = self.id(dir, &log.usage.name);
                let id = known.unwrap_or_else(|| self.add(dir, &log.usage.name));
                let Some(row) = self.row_mut(id) else { continue };
                has_new |= known.is_none() || !row.is_listed;
                row.is_listed = true;
                row.segments = Some(log.usage.segments);
                row.bytes = Some(log.bytes());
                if !is_starting {
                    row.startup_reads = Some(log.unflushed().map(|segment| segment.bytes).sum());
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
        let moved: Vec<_> = old.iter().map(|dir| self.dir_at(&dir.path)).collect();
        self.by_name.clear();
        for row in &mut self.rows {
            let dir = moved.get(row.dir).copied().flatten();
            row.dir = dir.unwrap_or(usize::MAX);
            (self.by_name).extend(dir.map(|dir| ((dir, row.dir_name.clone()), row.id)));
        }
    }

    /// Returns the listed rows by name. `ids` keeps the order from call to call, which makes sorting cheap.
    pub(crate) fn sorted_by_name(&self, ids: &mut Vec<LogId>) -> Vec<&PartitionRow> {
        if ids.len() != self.rows.len() {
            *ids = self.rows.iter().map(|row| row.id).collect();
        }
        let mut rows: Vec<&PartitionRow> = ids.iter().filter_map(|&id| self.row(id)).collect();
        rows.order_by(|a, b| natural(&a.dir_name, &b.dir_name).then(a.dir.cmp(&b.dir)));
        *ids = rows.iter().map(|row| row.id).collect();
        rows.retain(|row| row.is_listed);
        rows
    }

    /// Takes one event of a scan or of a job, and returns whether the order of the rows may have changed.
    pub(crate) fn on_event(&mut self, event: &JobEvent) -> bool {
        match event {
            JobEvent::Log { log_dir, dir_name, state, verdict } => {
                if let Some(id) = self.find_or_add(log_dir, dir_name).map(|row| row.id) {
                    self.on_state(id, *state, verdict.as_ref());
                }
                true
            }
            JobEvent::Segment { log_dir, dir_name, bytes, .. } => {
                if let Some(row) = self.find_or_add(log_dir, dir_name)
                    && !matches!(row.state, Some(LogState::Planned | LogState::Left))
                {
                    row.segments_read += 1;
                    row.bytes_read += bytes;
                }
                false
            }
            JobEvent::Finding { log_dir, dir_name, finding } => {
                match dir_name {
                    Some(name) => {
                        if let Some(id) = self.find_or_add(log_dir, name).map(|row| row.id) {
                            self.on_finding(id, finding);
                        }
                    }
                    // A partial scan counts only its own partitions in a log dir's harmless notes.
                    None if !self.reaches_all() && finding.severity == Severity::Routine => {}
                    None => {
                        if let Some(dir) = self.dir_at(log_dir).and_then(|at| self.dirs.get_mut(at))
                            && !dir.findings.contains(finding)
                        {
                            dir.findings.push(finding.clone());
                        }
                    }
                }
                true
            }
            _ => false,
        }
    }

    fn find_or_add(&mut self, log_dir: &Path, dir_name: &str) -> Option<&mut PartitionRow> {
        if is_outside_dir(dir_name.as_ref()) {
            return None;
        }
        let dir = self.dir_at(log_dir)?;
        let id = self.id(dir, dir_name).unwrap_or_else(|| self.add(dir, dir_name));
        let row = self.row_mut(id)?;
        row.is_listed = true;
        Some(row)
    }

    fn add(&mut self, dir: usize, dir_name: &str) -> LogId {
        self.add_topic(dir_name);
        let id = LogId(u32::try_from(self.rows.len()).unwrap_or(u32::MAX));
        let row = PartitionRow { id, dir, dir_name: dir_name.to_owned(), is_listed: true, ..PartitionRow::default() };
        self.rows.push(row);
        self.by_name.insert((dir, dir_name.to_owned()), id);
        id
    }

    fn name_dirs(&mut self) {
        let paths: Vec<PathBuf> = self.dirs.iter().map(|dir| dir.path.clone()).collect();
        for (dir, label) in self.dirs.iter_mut().zip(dir_labels(&paths)) {
            dir.label = label;
        }
    }

    /// Returns the names of the topics, sorted.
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
                    InternalTopic::of(&partition.topic),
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

    pub(crate) fn of(repairs: &PartitionRepairs) -> Self {
        Self { log_dir: repairs.log_dir.clone(), name: repairs.dir_name.clone() }
    }

    pub(crate) fn partition(&self) -> Option<TopicPartition> {
        partition_of_dir(&self.name)
    }
}

/// The message for a [`PartitionDir`] whose name is not that of a partition.
pub(crate) const NOT_A_PARTITION: &str = "This directory is not a partition.";

/// The segments that a verification reads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum VerifyScope {
    All,
    Partitions(Vec<PartitionDir>),
    /// The segments that a recovery has skipped.
    Skipped,
}

#[derive(Debug, Clone, Copy, PartialEq)]
struct ByteReading {
    at: Timestamp,
    bytes: u64,
}

/// The measurements of the newest scan or startup.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Rates {
    /// The first and the newest reading of each partition in progress.
    partitions: HashMap<LogId, [ByteReading; 2]>,
    /// The host's bytes per second, oldest first.
    trend: Vec<u64>,
    /// The time that the trend covers.
    span_ms: i64,
    /// The time between two samples once the resolution was halved, else 0.
    interval_ms: i64,
    /// The reading at the newest sample of the trend.
    last: Option<ByteReading>,
    /// When the measured scan began; `None` for a startup.
    scan_started: Option<Timestamp>,
    /// How long the watched startup took, once it has ended.
    pub(crate) startup_ms: Option<i64>,
    job: Option<JobSummary>,
    /// The records that the last finished job deleted. Its plan's summary cannot say that their number is a bound.
    pub(crate) deleted: Option<Count>,
}

/// What the summary of the newest job needs after a new scan has replaced its rows.
#[derive(Debug, Clone, PartialEq)]
struct JobSummary {
    id: String,
    elapsed_ms: i64,
    /// The name and the size of each partition that it moves to the quarantine.
    quarantined: Vec<(String, u64)>,
}

/// A row whose scan is not complete.
#[derive(Debug, Clone, PartialEq)]
struct PendingRow {
    /// Its state before the scan.
    state: Option<LogState>,
    /// What the scan has found so far.
    findings: Vec<Finding>,
}

/// Where the rows' results come from.
#[derive(Debug, Clone, PartialEq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Results {
    /// What the next scan verifies; `None` if it reads what Kafka checks at startup.
    requested: Option<VerifyScope>,
    /// Whether the session is read-only, so that its scans record no damage in the state dir.
    is_read_only: bool,
    /// Whether the newest scan reads every segment, and not only those that startup reads.
    reads_everything: bool,
    /// The rows that the running scan or job may change; `None` for all.
    reach: Option<HashSet<LogId>>,
    pending: HashMap<LogId, PendingRow>,
    /// The plan that each row's [`PartitionRow::plan`] points into.
    plans: HashMap<LogId, Arc<RecoveryPlan>>,
    /// Everything as it was before the running job, which may still be refused.
    before_job: Option<Box<Logs>>,
}

/// The progress and the results of the check, and the other facts beside the rows from which the verdict is made.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Check {
    pub(crate) stage: CheckStage,
    rules: Rules,
    source: VerdictSource,
    /// Whether a confirmed plan is being checked against the disk, just before its job starts.
    pub(crate) is_at_gate: bool,
    advice: Option<Arc<BrokerAdvice>>,
    held: Option<HeldVerdict>,
    /// The rows whose files a job or a broker has changed since they were scanned.
    outdated: HashSet<LogId>,
    /// Startup failures before this time no longer decide the verdict.
    pub(crate) failures_dismissed_at: Option<Timestamp>,
    last_stop: Option<LastStop>,
    recovered_dirs: Vec<PathBuf>,
    /// The last known phase of a process that held the log dirs.
    pub(crate) lifecycle: Option<Lifecycle>,
    pub(crate) startup: Option<StartupCheck>,
    pub(crate) diagnosed: Option<DiagnosisRun>,
    /// What a crash would cost. It is known only while the Recovery pane shows a running broker.
    pub(crate) crash_costs: Vec<CrashCost>,
    /// When the last watched startup succeeded.
    pub(crate) up_at: Option<Timestamp>,
    /// When the last scan of the check ended.
    checked_at: Option<Timestamp>,
    cache: Cache,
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
    #[default]
    Rows,
    /// The newest report, unless the host may have changed since.
    Report(Option<Arc<HostReport>>),
}

/// Where the problems of the host and of its log dirs come from.
#[derive(Debug, Clone, PartialEq, Default)]
enum Rules {
    /// The rules have not run, so the findings of the listing stand in. A recording has nothing else.
    #[default]
    FromListing,
    /// The disk has changed since the rules ran and since the listing.
    Outdated,
    /// What the rules found on a host whose broker is stopped, worst first.
    Known(Arc<[Problem]>),
}

/// What is derived from all rows. It is computed on first use after a change, and not in every frame.
#[derive(Debug, Clone, Default)]
struct Cache(OnceLock<Derived>);

/// A cache is no part of the value.
impl PartialEq for Cache {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

#[derive(Debug, Clone)]
struct Derived {
    /// The report that stands in for the check in a recording.
    of_rows: Option<HostReport>,
    /// The reason for the verdict, once there is one.
    text: Option<StartText>,
    /// The partitions whose damage costs no record, because Kafka refetches from the leader.
    refetched: BTreeSet<String>,
    damage: Option<DiskDamage>,
}

/// Returns the shortest unique end of each path, without the last parts that all of them share: `disk1` for `/disk1/kafka`.
fn dir_labels(paths: &[PathBuf]) -> Vec<String> {
    let mut all: Vec<Vec<_>> =
        paths.iter().map(|path| path.iter().map(|part| part.to_string_lossy()).collect()).collect();
    // Drop the last components that all paths share, but leave each path one component besides the root.
    while all.len() > 1
        && all.iter().all(|parts| parts.len() > 2 && parts.last() == all.first().and_then(|first| first.last()))
    {
        for parts in &mut all {
            parts.pop();
        }
    }
    let label = |parts: &Vec<_>| {
        let mut ends = (0..parts.len()).rev().filter_map(|start| parts.get(start..));
        let unique = ends.find(|end| all.iter().filter(|other| other.ends_with(end)).count() == 1);
        unique.unwrap_or(parts).join("/").replace("//", "/")
    };
    all.iter().map(label).collect()
}

/// What the dashboard knows of a crash loop.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct LoopWatch {
    pub(crate) current: Option<CrashLoop>,
    /// The last loop, if it has ended because its broker came up.
    pub(crate) paused: Option<CrashLoop>,
    /// When this dashboard has last stopped the broker. What was seen until then shows no loop.
    stopped_at: Option<Timestamp>,
    /// The startups in a row that this dashboard has seen fail. They count where there is no server log.
    pub(crate) failures: usize,
    /// When each process of the last minute began, as far as no startup has succeeded since.
    pub(crate) launches: BTreeSet<Timestamp>,
}

impl LoopWatch {
    /// Checks whether something that was seen at this time came after the last stop by this dashboard.
    pub(crate) fn is_after_own_stop(&self, at: Timestamp) -> bool {
        Some(at) > self.stopped_at
    }

    /// Notes that this dashboard has stopped the broker and its restarts.
    pub(crate) fn on_own_stop(&mut self, at: Timestamp) {
        *self = Self { stopped_at: Some(at), ..Self::default() };
    }

    /// Notes a process of the broker that began at this time.
    pub(crate) fn on_launch(&mut self, at: Timestamp) {
        self.launches.retain(|earlier| at.0 - earlier.0 < LOOP_LAUNCHES_MS);
        self.launches.insert(at);
    }

    pub(crate) fn on_startup_ended(&mut self, end: &StartupEnd) {
        if matches!(end, StartupEnd::Up | StartupEnd::Stopped { .. }) {
            self.failures = 0;
            self.launches.clear();
        } else {
            self.failures += 1;
        }
    }
}

/// A broker whose startups fail again and again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CrashLoop {
    /// Why the startups fail, in full sentences.
    pub(crate) cause: String,
    /// Whether the check finds that cause. A startup in which it finds none may then succeed.
    pub(crate) is_forbidden: bool,
    /// The command of the service that ends it.
    pub(crate) stop: Option<String>,
    /// When the loop was last observed.
    pub(crate) seen_at: Timestamp,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_is_the_part_that_differs() {
        let of = |paths: &[&str]| dir_labels(&paths.iter().map(PathBuf::from).collect::<Vec<_>>());
        assert_eq!(of(&["/var/lib/kafka/data"]), ["data"]);
        assert_eq!(of(&["/srv/data1", "/srv/data2"]), ["data1", "data2"]);
        assert_eq!(of(&["/mnt/disk1/vol/kafka-logs", "/mnt/disk2/vol/kafka-logs"]), ["disk1", "disk2"]);
        assert_eq!(of(&["/a/kafka", "/b/kafka", "/b/meta"]), ["a/kafka", "b/kafka", "meta"]);
        assert_eq!(of(&["/kafka", "/b/kafka"]), ["/kafka", "b/kafka"]);
    }
}
