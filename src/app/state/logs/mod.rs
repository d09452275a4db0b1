//! The log dirs and their partitions.

pub(crate) mod rates;
mod results;
mod topics;

use std::collections::HashMap;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use self::rates::Rates;
use self::results::Results;
use super::boot::BootRow;
use super::sample::HostSample;
use crate::app::kit::natural;
use crate::engine::{DirProgress, JobEvent, LogState};
use crate::log::{Finding, Severity};
use crate::plan::cleanup::is_outside_dir;
use crate::plan::{HandOver, OnLoss, StopState, Verdict};
use crate::present::facts::LogDirFacts;
use crate::terms::Order;

/// The partition dir of the KRaft metadata log.
const METADATA_LOG_DIR: &str = "__cluster_metadata-0";

/// Identifies a partition dir for the whole session, wherever its row moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogId(pub u32);

/// What the operator chose for a partition that needs a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Choice {
    /// The operator has not chosen yet.
    #[default]
    Open,
    /// The operator postponed the decision.
    Leave,
}

/// Whether the newest listing contains a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// The listing contains it.
    Listed,
    /// The dir is gone. Its id is not reused.
    Gone,
}

/// The state of one log dir in the dashboard.
#[derive(Debug, Clone, PartialEq)]
pub struct DirRow {
    /// The path of the log dir.
    pub path: PathBuf,
    /// The shortest suffix of its path that is unique among the log dirs.
    pub label: String,
    /// How its broker stopped; `None` if that is unknown.
    pub stop: Option<StopState>,
    /// The evidence for `stop`.
    pub why: String,
    /// The findings about the log dir itself, and those of preflight.
    pub findings: Vec<Finding>,
    /// Its newest counters, from the scan or job that ran last.
    pub progress: Option<DirProgress>,
    /// What the newest plan does after recovery.
    pub hand_over: Option<HandOver>,
}

/// The state of one partition dir in the dashboard.
#[derive(Debug, Clone, PartialEq)]
pub struct LogRow {
    /// The id, which is stable for the session.
    pub id: LogId,
    /// The index of its log dir in [`Logs::dirs`].
    pub dir: usize,
    /// The name of the partition dir, such as `orders-0`.
    pub dir_name: String,
    /// The number of `.log` files, if they were counted.
    pub segments: Option<u64>,
    /// The size of the `.log` files.
    pub bytes: Option<u64>,
    /// The bytes of them that Kafka reads at startup.
    pub boot_reads: Option<u64>,
    /// Its state in the newest scan, job or startup; `None` before the first.
    pub state: Option<LogState>,
    /// Segments read by the scan that runs.
    pub segments_read: u64,
    /// Bytes read by the scan that runs.
    pub bytes_read: u64,
    /// The verdict of its newest plan.
    pub verdict: Option<Verdict>,
    /// Its findings.
    pub findings: Vec<Finding>,
    /// Its indexes in the newest plan: log dir, then partition.
    pub plan: Option<(usize, usize)>,
    /// Whether its plan shortens the log.
    pub cuts: bool,
    /// Whether the operator chose to postpone the decision.
    pub choice: Choice,
    /// What the broker's startup does with it.
    pub boot: Option<BootRow>,
    /// Whether the newest listing has it.
    pub place: Place,
}

impl LogRow {
    /// Checks whether this is the KRaft metadata log, which preflight checks and a scan skips.
    pub(crate) fn is_metadata_log(&self) -> bool {
        self.dir_name == METADATA_LOG_DIR
    }

    /// Returns the keyword of its state, which the filter matches. The screen shows a plainer label.
    pub fn word(&self) -> &'static str {
        if let Some(word) = self.boot.as_ref().and_then(|boot| boot.word) {
            return word;
        }
        match (self.state, &self.verdict) {
            (None, _) => "not read",
            (Some(LogState::Waiting), _) => "waiting",
            (Some(LogState::Scanning), _) => "scanning",
            (Some(LogState::Applying), _) => "applying",
            (Some(LogState::Done), Some(Verdict::Recover)) if self.cuts => "cut",
            (Some(LogState::Done), Some(Verdict::Ask(ask))) if ask.accepted => match ask.decided {
                OnLoss::Leave => "kept",
                OnLoss::SetAside => "aside",
                _ => "cut",
            },
            (Some(LogState::Done), Some(Verdict::Truncate(_))) => "truncated",
            (Some(LogState::Done), Some(Verdict::Delete(_))) => "deleted",
            (Some(LogState::Done), _) => "done",
            (Some(_), Some(verdict)) => self.planned_keyword(verdict),
            (Some(LogState::Left), None) => "left",
            (Some(LogState::Planned), None) => "read",
        }
    }

    fn planned_keyword(&self, verdict: &Verdict) -> &'static str {
        match verdict {
            Verdict::Nothing => "no change",
            Verdict::Recover if self.cuts => "would cut",
            Verdict::Recover => "rebuild",
            Verdict::Mend => "mend",
            Verdict::TakeBack => "take back",
            Verdict::Truncate(_) => "truncate",
            Verdict::Delete(_) => "delete",
            Verdict::Move(_) => "move",
            Verdict::Salvage(_) => "salvage",
            Verdict::Ask(ask) if ask.accepted => match ask.decided {
                OnLoss::Leave => "would keep",
                OnLoss::SetAside => "set aside",
                _ => "would cut",
            },
            Verdict::Ask(_) if self.choice == Choice::Leave => "ASK: left",
            Verdict::Ask(_) => "ASK",
            Verdict::Refused { .. } => "REFUSED",
            Verdict::Unreadable { .. } => "UNREADABLE",
            Verdict::Skipped { .. } => "skipped",
        }
    }

    /// Returns the urgency of its keyword; 0 is the most urgent.
    pub fn rank(&self) -> u8 {
        match self.word() {
            "ASK" => 0,
            "REFUSED" => 1,
            "UNREADABLE" => 2,
            "LOST" | "EMPTIED" | "FAILED" | "STRAY" | "RE-CREATED" => 3,
            "ASK: left" => 4,
            "applying" => 5,
            "scanning" => 6,
            "would cut" | "would keep" | "set aside" => 7,
            "cut" | "kept" | "aside" => 8,
            "rebuild" | "take back" => 9,
            "waiting" => 10,
            "not read" | "read" => 11,
            "left" | "done" => 12,
            "skipped" => 14,
            _ => 13,
        }
    }

    /// Returns the first of its most severe findings.
    pub fn worst(&self) -> Option<&Finding> {
        self.findings.iter().reduce(|worst, finding| if finding.severity > worst.severity { finding } else { worst })
    }

    /// Returns the severity of its worst finding.
    pub fn severity(&self) -> Option<Severity> {
        self.worst().map(|finding| finding.severity)
    }

    /// Checks whether a repair was chosen but is not applied yet.
    pub fn is_decided_only(&self) -> bool {
        let decided = matches!(&self.verdict, Some(Verdict::Ask(ask)) if ask.accepted);
        decided && self.state != Some(LogState::Done)
    }

    /// Returns the decision that it needs, if any.
    pub fn open_ask(&self) -> Option<&crate::plan::LossDecision> {
        match &self.verdict {
            Some(Verdict::Ask(ask)) if !ask.accepted && self.state != Some(LogState::Done) => Some(ask),
            _ => None,
        }
    }
}

/// All log dirs and partitions of the broker.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Logs {
    /// The log dirs, in the order of `log.dirs`.
    pub dirs: Vec<DirRow>,
    rows: Vec<LogRow>,
    longest_name: usize,
    /// The topics that were seen in this session, sorted.
    topics: Arc<Vec<String>>,
    has_mirror_topic: bool,
    by_name: HashMap<(usize, String), LogId>,
    results: Results,
    /// The read rates of the running scan or startup.
    pub(crate) rates: Rates,
    /// The source of all sizes while the broker is running.
    pub(crate) sample: Option<HostSample>,
}

impl Logs {
    /// Returns all partitions, in the order of their ids.
    pub fn rows(&self) -> impl Iterator<Item = &LogRow> + Clone {
        self.rows.iter().filter(|row| row.place == Place::Listed)
    }

    /// Returns the number of partition dirs.
    pub fn len(&self) -> u64 {
        self.rows().count() as u64
    }

    /// Returns how many characters the longest name has.
    pub fn longest_name(&self) -> usize {
        self.longest_name
    }

    /// Checks whether there is no partition dir.
    pub fn is_empty(&self) -> bool {
        self.rows().next().is_none()
    }

    /// Returns the partition with this id.
    pub fn row(&self, id: LogId) -> Option<&LogRow> {
        self.rows.get(usize::try_from(id.0).ok()?)
    }

    /// Returns the partition with this id, mutably.
    pub fn row_mut(&mut self, id: LogId) -> Option<&mut LogRow> {
        self.rows.get_mut(usize::try_from(id.0).ok()?)
    }

    /// Returns the log dir of a partition.
    pub fn dir_of(&self, row: &LogRow) -> Option<&DirRow> {
        self.dirs.get(row.dir)
    }

    /// Returns the index of the log dir at `path`.
    pub fn dir_at(&self, path: &Path) -> Option<usize> {
        self.dirs.iter().position(|dir| dir.path == path)
    }

    /// Returns the id of the partition `dir_name` in the log dir `dir`.
    pub fn id(&self, dir: usize, dir_name: &str) -> Option<LogId> {
        self.by_name.get(&(dir, dir_name.to_owned())).copied()
    }

    /// Takes a new listing. Partitions that are gone lose their row; the others keep their id and their results.
    pub fn on_listed(&mut self, listing: &[LogDirFacts]) {
        for row in &mut self.rows {
            row.place = Place::Gone;
        }
        self.forget_dirs_not_in(listing);
        for facts in listing {
            let dir = self.dir_at(&facts.path).unwrap_or_else(|| {
                self.dirs.push(DirRow {
                    path: facts.path.clone(),
                    label: String::new(),
                    stop: None,
                    why: String::new(),
                    findings: Vec::new(),
                    progress: None,
                    hand_over: None,
                });
                self.dirs.len() - 1
            });
            if let Some(row) = self.dirs.get_mut(dir) {
                row.stop = facts.stop;
                row.why.clone_from(&facts.why);
                row.findings.clone_from(&facts.findings);
            }
            for partition in &facts.partitions {
                let id = match self.id(dir, &partition.dir_name) {
                    Some(id) => id,
                    None => self.add(dir, &partition.dir_name),
                };
                if let Some(row) = self.row_mut(id) {
                    row.place = Place::Listed;
                    // A listing skips the metadata log and what Kafka cannot load, so its zeros are not sizes.
                    let is_fatal = |it: &Finding| it.severity == Severity::Fatal;
                    let is_skipped = row.is_metadata_log() || partition.findings.iter().any(is_fatal);
                    let is_counted = partition.segments > 0 || !is_skipped;
                    row.segments = is_counted.then_some(partition.segments);
                    row.bytes = is_counted.then_some(partition.bytes);
                    row.boot_reads = partition.boot_reads;
                    if row.state.is_none() {
                        row.findings.clone_from(&partition.findings);
                    }
                }
            }
        }
        self.refresh_damage(listing);
        self.name_dirs();
    }

    /// Gives the rows the sizes of the sample, and returns whether it has a new partition. A startup keeps the totals
    /// that its progress is measured against.
    pub(crate) fn take_sampled_sizes(&mut self, is_starting: bool) -> bool {
        let mut has_new = false;
        for sampled in self.sample.clone().iter().flat_map(|it| &it.dirs) {
            let files = &sampled.files;
            let Some(dir) = self.dir_at(&files.path) else { continue };
            for row in self.rows.iter_mut().filter(|it| it.dir == dir && !is_starting) {
                // The sample leaves out a dir with an invalid name, which has a row for its finding.
                if row.severity() != Some(Severity::Fatal) && files.partition(&row.dir_name).is_none() {
                    row.place = Place::Gone;
                }
            }
            for log in files.partitions.iter().filter(|it| it.partition.is_some()) {
                let known = self.id(dir, &log.usage.name);
                let id = known.unwrap_or_else(|| self.add(dir, &log.usage.name));
                let Some(row) = self.row_mut(id) else { continue };
                has_new |= known.is_none() || row.place == Place::Gone;
                (row.place, row.segments, row.bytes) = (Place::Listed, Some(log.usage.segments), Some(log.bytes()));
                if !is_starting {
                    row.boot_reads = Some(log.unflushed().map(|it| it.bytes).sum());
                }
            }
        }
        has_new
    }

    /// Removes the log dirs that the broker no longer has. Their rows keep their ids, and belong to no log dir.
    fn forget_dirs_not_in(&mut self, listing: &[LogDirFacts]) {
        let is_listed = |dir: &DirRow| listing.iter().any(|it| it.path == dir.path);
        if self.dirs.iter().all(is_listed) {
            return;
        }
        let old = std::mem::take(&mut self.dirs);
        self.dirs = old.iter().filter(|it| is_listed(it)).cloned().collect();
        let moved: Vec<_> = old.iter().map(|it| self.dir_at(&it.path)).collect();
        self.by_name.clear();
        for row in &mut self.rows {
            let dir = moved.get(row.dir).copied().flatten();
            row.dir = dir.unwrap_or(usize::MAX);
            (self.by_name).extend(dir.map(|dir| ((dir, row.dir_name.clone()), row.id)));
        }
    }

    /// Returns the listed rows by name. `ids` keeps the order from call to call, which makes sorting cheap.
    pub(super) fn sorted_by_name(&self, ids: &mut Vec<LogId>) -> Vec<&LogRow> {
        if ids.len() != self.rows.len() {
            *ids = self.rows.iter().map(|row| row.id).collect();
        }
        let mut rows: Vec<&LogRow> = ids.iter().filter_map(|&id| self.row(id)).collect();
        rows.order_by(|a, b| natural(&a.dir_name, &b.dir_name).then(a.dir.cmp(&b.dir)));
        *ids = rows.iter().map(|row| row.id).collect();
        rows.retain(|row| row.place == Place::Listed);
        rows
    }

    /// Returns all rows, mutably.
    pub(super) fn rows_mut(&mut self) -> impl Iterator<Item = &mut LogRow> {
        self.rows.iter_mut()
    }

    /// Takes one event of a scan or of a job, and returns whether the order of the rows may have changed.
    pub fn on_event(&mut self, event: &JobEvent) -> bool {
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

    /// Takes the counters of a scan or job.
    pub fn on_progress(&mut self, dirs: &[DirProgress]) {
        for progress in dirs {
            if let Some(dir) = self.dir_at(&progress.log_dir).and_then(|at| self.dirs.get_mut(at)) {
                dir.progress = Some(progress.clone());
            }
        }
    }

    fn find_or_add(&mut self, log_dir: &Path, dir_name: &str) -> Option<&mut LogRow> {
        if is_outside_dir(dir_name.as_ref()) {
            return None;
        }
        let dir = self.dir_at(log_dir)?;
        let id = match self.id(dir, dir_name) {
            Some(id) => id,
            None => self.add(dir, dir_name),
        };
        let row = self.row_mut(id)?;
        row.place = Place::Listed;
        Some(row)
    }

    fn add(&mut self, dir: usize, dir_name: &str) -> LogId {
        self.add_topic(dir_name);
        let id = LogId(u32::try_from(self.rows.len()).unwrap_or(u32::MAX));
        self.rows.push(LogRow {
            id,
            dir,
            dir_name: dir_name.to_owned(),
            segments: None,
            bytes: None,
            boot_reads: None,
            state: None,
            segments_read: 0,
            bytes_read: 0,
            verdict: None,
            findings: Vec::new(),
            plan: None,
            cuts: false,
            choice: Choice::Open,
            boot: None,
            place: Place::Listed,
        });
        self.longest_name = self.longest_name.max(dir_name.chars().count());
        self.by_name.insert((dir, dir_name.to_owned()), id);
        id
    }

    /// Labels each log dir with the shortest unique suffix of its path.
    fn name_dirs(&mut self) {
        let ends = |path: &Path, parts: usize| -> String {
            let names = path.components().map(Component::as_os_str);
            let names: Vec<_> = names.map(std::ffi::OsStr::to_string_lossy).collect();
            let shown = names.get(names.len().saturating_sub(parts)..);
            shown.unwrap_or_default().join("/").replace("//", "/")
        };
        let paths: Vec<PathBuf> = self.dirs.iter().map(|dir| dir.path.clone()).collect();
        for (index, dir) in self.dirs.iter_mut().enumerate() {
            let longest = dir.path.components().count().max(1);
            dir.label = (1..=longest)
                .map(|parts| ends(&dir.path, parts))
                .find(|label| {
                    paths
                        .iter()
                        .enumerate()
                        .all(|(other, path)| other == index || ends(path, label.split('/').count()) != *label)
                })
                .unwrap_or_else(|| dir.path.display().to_string());
        }
    }
}

pub use crate::present::offline::effect::shortens;

/// Checks whether a file name is that of a segment's `.log` file.
pub fn is_log(file: &str) -> bool {
    file.strip_suffix(".log").is_some()
}
