//! Builds the report of `krescue volumes` from the measurements: one row for each log dir, with its state and growth
//! rates, and the findings about it. `elsewhere` marks a partition dir on another volume, and `is_whole` a finished
//! count.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::growth::growth_rate;
use super::{DirProblem, DirUsage, OpenDeletedFiles, SpaceFacts, UsedSample, VolumeFacts, VolumeGrowth, Written};
use crate::format::quantity::{counted, size_text};
use crate::log::{Finding, FindingCode, Severity, Usage, UsageByKind, UsageKind};
use crate::plan::preflight::is_exhausted;
use crate::terms::{CommandLine, IoFailure, Placeholder, Timestamp, rights, shell};

/// The tables of a file system take at most 1/N of its size, and its journal at most this many bytes.
const TABLES_DIVISOR: u64 = 12;
const MAX_JOURNAL_BYTES: u64 = 2 << 30;
/// The minimum size at which reserved space, holes and open deleted files are reported.
const MIN_REPORTED_BYTES: u64 = 1 << 20;

/// The overall state of a log dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LogDirState {
    /// It can be used.
    Online,
    /// No new replica is placed on it.
    Cordoned,
    /// The file system is read-only.
    ReadOnly,
    /// The kernel reports I/O errors.
    Failing,
    /// The broker has taken the dir offline.
    Offline,
    /// The dir cannot be accessed.
    Missing,
    /// Its volume is not mounted.
    NotMounted,
    /// krescue's user may not read the log dir.
    Unknown,
}

impl LogDirState {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Online => "online",
            Self::Cordoned => "cordoned",
            Self::ReadOnly => "read-only",
            Self::Failing => "failing",
            Self::Offline => "offline",
            Self::Missing => "missing",
            Self::NotMounted => "not mounted",
            Self::Unknown => "unknown",
        }
    }

    fn of(problems: &[DirProblem]) -> Self {
        let state = |problem: &DirProblem| match problem {
            DirProblem::Missing { cause } if cause.failure == Some(IoFailure::DENIED) => Self::Unknown,
            DirProblem::Missing { .. } => Self::Missing,
            DirProblem::NotMounted { .. } => Self::NotMounted,
            DirProblem::Offline { .. } => Self::Offline,
            DirProblem::ReadOnly => Self::ReadOnly,
            DirProblem::Failing { .. } => Self::Failing,
            DirProblem::Cordoned => Self::Cordoned,
        };
        problems.iter().map(state).max().unwrap_or(Self::Online)
    }
}

/// A log dir and its volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeRow {
    pub facts: VolumeFacts,
    /// The most severe condition of the dir.
    pub state: LogDirState,
    /// The first log dir on the same volume, if that is another one. Their shared space is counted once.
    pub shares_with: Option<PathBuf>,
    pub kinds: UsageByKind,
    /// The bytes in use on the volume other than Kafka's files in log dirs. `None` until everything is counted.
    pub foreign: Option<u64>,
    /// The dir's Kafka bytes against the mean of all dirs, in percent; `None` with one dir.
    pub imbalance: Option<i64>,
    /// The rates over 10 minutes and 24 hours.
    pub growth: [Option<VolumeGrowth>; 2],
    /// The seconds until the volume is full at each rate. `None` if it is not growing or the rate is unknown.
    pub full_in: [Option<u64>; 2],
    /// Whether Kafka places the next new replica here, judging by the number of logs.
    pub takes_next: bool,
}

impl VolumeRow {
    pub(crate) fn full_finding(&self) -> Option<Finding> {
        if !self.is_exhausted() {
            return None;
        }
        let space = self.facts.space?;
        let text = format!("The volume is full: the broker has {} free.", size_text(space.free));
        let next = format!(
            "Run {} to list the ways to free space, least loss first.",
            CommandLine::cleanup().free(Placeholder::Size).on(Placeholder::Dir)
        );
        Some(volume_finding(Severity::Fatal, text).next(next))
    }

    /// Returns the dir's Kafka bytes, allocated.
    pub fn kafka(&self) -> u64 {
        self.kinds.kafka().allocated
    }

    pub(crate) fn has_unreadable_parts(&self) -> bool {
        self.state == LogDirState::Unknown || self.facts.usage.logs.iter().any(|log| log.error.is_some())
    }

    /// Checks whether all files of the log dir are counted.
    pub(crate) fn is_counted(&self) -> bool {
        self.facts.usage.is_whole && !self.has_unreadable_parts()
    }

    /// Returns the usage of the dir's stale files.
    pub(crate) fn leftovers(&self) -> Usage {
        self.kinds.sum(UsageKind::is_leftover)
    }

    /// Returns how much larger its indexes look than they are, in bytes.
    pub(crate) fn sparse_indexes(&self) -> u64 {
        let logs = self.facts.usage.logs.iter();
        logs.map(|log| log.indexes.len.saturating_sub(log.indexes.allocated)).sum()
    }

    /// Returns the bytes of `.log` files that have no block.
    pub(crate) fn holes(&self) -> u64 {
        self.facts.usage.logs.iter().map(|log| log.holes).sum()
    }

    /// Returns the bytes of deleted files that are still open.
    pub(crate) fn held_bytes(&self) -> u64 {
        self.facts.held.iter().map(|held| held.allocated).sum()
    }

    /// Checks whether the volume is too full for any startup, even one that recovers nothing.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.facts.space.is_some_and(|space| is_exhausted(space.free))
    }
}

/// The analysis of all log dirs of a broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeReport {
    /// One row per log dir, in configuration order.
    pub rows: Vec<VolumeRow>,
    pub at: Timestamp,
    /// The usage percentage at which a volume counts as full.
    pub full_at: u64,
}

impl VolumeReport {
    /// Analyzes `facts`. A volume counts as full at `full_at` percent.
    pub fn of(facts: Vec<VolumeFacts>, samples: &[UsedSample], now: Timestamp, full_at: u64) -> Self {
        let mut rows: Vec<VolumeRow> = facts.into_iter().map(initial_row).collect();
        add_volume_figures(&mut rows, samples, now, full_at);
        add_imbalance(&mut rows);
        mark_next_placement(&mut rows);
        Self { rows, at: now, full_at }
    }

    /// Returns whether every dir was inspected completely.
    pub(crate) fn is_whole(&self) -> bool {
        self.rows.iter().all(|row| row.facts.usage.is_whole)
    }

    /// Returns the findings for one log dir.
    pub fn findings(&self, row: &VolumeRow) -> Vec<Finding> {
        let mut findings: Vec<Finding> = row.facts.problems.iter().map(problem_finding).collect();
        if let Some(space) = row.facts.space {
            if let Some(full) = row.full_finding() {
                findings.push(full);
            } else if space.used_percent() >= self.full_at {
                let text = format!("The volume is {}% full.", space.used_percent());
                findings.push(volume_finding(Severity::Warning, text));
            }
            findings.extend(inode_finding(space));
            if space.reserved() >= MIN_REPORTED_BYTES {
                let text = format!("{} is reserved for root.", size_text(space.reserved()));
                findings.push(volume_finding(Severity::Routine, text));
            }
        }
        if row.facts.options.split(',').any(is_quota_option) {
            let text = "The volume is mounted with quotas. The broker's user may get less than the free space shown.";
            findings.push(volume_finding(Severity::Routine, text));
        }
        if let Some(first) = &row.shares_with {
            let text = format!(
                "This log dir shares a volume with {}. Their free space is counted once, and one disk failure affects \
                 both.",
                first.display()
            );
            findings.push(volume_finding(Severity::Warning, text));
        }
        findings.extend(row.facts.held.iter().filter(|held| held.allocated >= MIN_REPORTED_BYTES).map(held_finding));
        findings.extend(content_findings(&row.facts.usage));
        findings
    }

    /// Returns about how many bytes the file system can be grown by on its device, as it is now.
    ///
    /// The reported size leaves out the file system's journal and tables, so a difference that they may explain is
    /// `None`.
    pub(crate) fn growable_bytes(row: &VolumeRow) -> Option<u64> {
        let device = row.facts.device_bytes?;
        let total = row.facts.space?.total;
        let beyond = device.checked_sub(total)?;
        (beyond > total / TABLES_DIVISOR + total.min(MAX_JOURNAL_BYTES)).then_some(beyond)
    }
}

fn volume_finding(severity: Severity, text: impl Into<String>) -> Finding {
    Finding::new(FindingCode::Volume, severity, text)
}

fn inode_finding(space: SpaceFacts) -> Option<Finding> {
    let free = space.free_inodes.filter(|free| *free < SpaceFacts::MIN_SPARE_INODES)?;
    if space.is_out_of_inodes() {
        let text = format!(
            "Only {free} inodes are free. Kafka 4.x empties segments at startup if it cannot create a snapshot."
        );
        let next = "Free inodes before you start the broker. Delete -delete dirs and .deleted files first.";
        return Some(volume_finding(Severity::Fatal, text).next(next));
    }
    let text = format!("Only {free} inodes are free. Kafka takes the log dir offline when none is left.");
    Some(volume_finding(Severity::Warning, text).next("Delete files that are not Kafka's."))
}

fn held_finding(held: &OpenDeletedFiles) -> Finding {
    let OpenDeletedFiles { pid, command, largest, .. } = held;
    let files = counted(held.files, "deleted file");
    let size = size_text(held.allocated);
    let text = format!("Process {pid} ({command}) keeps {files} open ({size}), including {}.", largest.display());
    let finding = volume_finding(Severity::Routine, text);
    // Kafka did not delete this segment itself, so the open file may be the last copy of its records.
    if held.has_segment() {
        return finding.next(OpenDeletedFiles::save_first_advice());
    }
    finding.next("The space is freed when that process closes the files or exits.")
}

fn content_findings(usage: &DirUsage) -> Vec<Finding> {
    let mut findings = Vec::new();
    for entry in usage.foreign.iter().filter(|entry| entry.stops_startup) {
        let text = format!("The broker will not start: directory \"{}\" is not a partition.", entry.name);
        let finding = Finding::new(FindingCode::ForeignName, Severity::Fatal, text);
        findings.push(finding.file(&entry.name).next("Move it out of the log dir."));
    }
    for log in usage.logs.iter().filter(|log| log.elsewhere) {
        let text = "This is on another volume, through a mount or a link, and does not count toward this one.";
        findings.push(volume_finding(Severity::Warning, text).file(&log.name));
    }
    for log in &usage.logs {
        if let Some(error) = &log.error {
            findings.push(Finding::of_error(FindingCode::Unreadable, Severity::Warning, error).file(&log.name));
        }
        findings.extend(log.gaps.findings().into_iter().map(|finding| finding.file(&log.name)));
        if log.kind != UsageKind::FutureDirs && log.holes >= MIN_REPORTED_BYTES {
            let size = size_text(log.holes);
            let text = format!("The .log files have {size} of unallocated space (preallocation or holes).");
            findings.push(volume_finding(Severity::Routine, text).file(&log.name));
        }
    }
    findings
}

fn is_quota_option(option: &str) -> bool {
    let name = option.split('=').next().unwrap_or_default();
    !name.starts_with("no") && (name.ends_with("quota") || name.starts_with("usrjquota"))
}

fn initial_row(facts: VolumeFacts) -> VolumeRow {
    VolumeRow {
        state: LogDirState::of(&facts.problems),
        kinds: facts.usage.by_kind(),
        facts,
        shares_with: None,
        foreign: None,
        imbalance: None,
        growth: [None; 2],
        full_in: [None; 2],
        takes_next: false,
    }
}

/// The sums over the log dirs of one volume.
#[derive(Default)]
struct VolumeTotals {
    kafka: u64,
    written: Written,
    has_uncounted_dir: bool,
}

/// Gives each row the figures that all log dirs on its volume share: the usage by other files, the growth rates, and
/// the time until the volume is `full_at` percent full.
fn add_volume_figures(rows: &mut [VolumeRow], samples: &[UsedSample], now: Timestamp, full_at: u64) {
    let mut volumes: BTreeMap<String, (PathBuf, VolumeTotals)> = BTreeMap::new();
    for row in rows.iter_mut() {
        let Some(volume) = &row.facts.volume else { continue };
        row.shares_with = volumes.get(volume).map(|(first_dir, _)| first_dir.clone());
        let (_, totals) = volumes.entry(volume.clone()).or_insert((row.facts.dir.clone(), VolumeTotals::default()));
        totals.kafka += row.kafka();
        totals.has_uncounted_dir |= !row.is_counted();
        for log in row.facts.usage.logs.iter().filter(|log| !log.elsewhere) {
            totals.written.minutes = totals.written.minutes.saturating_add(log.written.minutes);
            totals.written.day = totals.written.day.saturating_add(log.written.day);
        }
    }
    for row in rows {
        let (Some(volume), Some(space)) = (&row.facts.volume, row.facts.space) else { continue };
        let totals = volumes.get(volume).map(|(_, totals)| totals).filter(|totals| !totals.has_uncounted_dir);
        let written = totals.map(|totals| totals.written);
        let free = space.free_below(full_at);
        row.foreign = totals.map(|totals| space.used().saturating_sub(totals.kafka));
        row.growth = [0, 1].map(|window| growth_rate(samples, (volume, space.used(), now), written, window));
        row.full_in = row.growth.map(|growth| match free {
            0 => Some(0),
            _ => free.checked_div(u64::try_from(growth?.bytes_per_s).ok()?),
        });
    }
}

fn add_imbalance(rows: &mut [VolumeRow]) {
    let sizes: Vec<u64> = rows.iter().filter(|row| row.facts.volume.is_some()).map(VolumeRow::kafka).collect();
    let count = sizes.len() as u64;
    let sum = sizes.iter().sum::<u64>();
    if count < 2 || sum == 0 {
        return;
    }
    for row in rows.iter_mut().filter(|row| row.facts.volume.is_some()) {
        let share = u128::from(row.kafka()) * u128::from(count) * 100 / u128::from(sum);
        row.imbalance = i64::try_from(share).ok().map(|share| share - 100);
    }
}

/// Sets `takes_next`. Kafka places a new replica on the dir with the fewest logs, current and future ones. If all are
/// cordoned, it takes the first.
fn mark_next_placement(rows: &mut [VolumeRow]) {
    if rows.len() < 2 {
        return;
    }
    let is_replica = |kind| matches!(kind, UsageKind::Topics | UsageKind::Internal | UsageKind::FutureDirs);
    let log_count = |row: &VolumeRow| row.facts.usage.logs.iter().filter(|log| is_replica(log.kind)).count();
    let can_take = |row: &VolumeRow| row.state == LogDirState::Online && row.facts.usage.is_whole;
    let candidates = rows.iter().enumerate().filter(|(_, row)| can_take(row));
    let fewest = candidates.min_by_key(|(_, row)| log_count(row)).map(|(index, _)| index);
    let first_cordoned = || rows.iter().position(|row| row.state == LogDirState::Cordoned);
    if let Some(row) = fewest.or_else(first_cordoned).and_then(|index| rows.get_mut(index)) {
        row.takes_next = true;
    }
}

fn problem_finding(problem: &DirProblem) -> Finding {
    let dir_finding = |severity, text: String| Finding::new(FindingCode::LogDir, severity, text);
    match problem {
        DirProblem::Missing { cause } if cause.failure == Some(IoFailure::DENIED) => {
            Finding::of_error(FindingCode::Unreadable, Severity::Warning, cause).next(rights::access_advice())
        }
        DirProblem::Missing { cause } => Finding::of_error(FindingCode::LogDir, Severity::Fatal, cause)
            .next("Mount or repair the volume, or remove the dir from log.dirs."),
        DirProblem::NotMounted { mount_point } => {
            dir_finding(Severity::Fatal, format!("{} is in /etc/fstab but is not mounted.", mount_point.display()))
                .next(format!("mount {}", shell::quote(mount_point)))
        }
        DirProblem::Offline { since, cause } => {
            let when = since.map_or_default(|since| format!(" at {}", since.utc_text()));
            let cause = cause.as_deref().unwrap_or("it holds the locks of other log dirs but not this one");
            dir_finding(Severity::Loss, format!("The broker took this log dir offline{when}: {cause}"))
                .next("Fix the cause, then restart the broker to bring the log dir back online.")
        }
        DirProblem::ReadOnly => {
            let text = "The file system is read-only. Kafka will take the log dir offline, or fail to start if it \
                        holds the metadata log.";
            dir_finding(Severity::Fatal, text.to_owned()).next(format!(
                "If dmesg shows disk errors, first stop the broker and copy the partitions off with {}. \
                 Then repair the file system, and mount it read-write.",
                CommandLine::evacuate()
            ))
        }
        DirProblem::Failing { errors, last } => {
            let errors = counted(errors, "I/O error");
            let next =
                "Replace the device. Do not start Kafka 4.x on it: an I/O error during recovery empties segments.";
            let text = format!("The kernel reports {errors} on this device. Latest: {last}");
            dir_finding(Severity::Loss, text).next(next)
        }
        DirProblem::Cordoned => {
            dir_finding(Severity::Routine, "The log dir is cordoned. Kafka places no new replicas on it.".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::volumes::DirUsage;

    const GIB: u64 = 1 << 30;

    fn facts(dir: &str, problems: Vec<DirProblem>) -> VolumeFacts {
        VolumeFacts {
            dir: dir.into(),
            volume: Some(dir.to_owned()),
            mount_point: Some(dir.into()),
            fs_type: Some("xfs".to_owned()),
            source: None,
            options: "rw".to_owned(),
            space: Some(SpaceFacts {
                total: 100 * GIB,
                free: 20 * GIB,
                free_root: 20 * GIB,
                inodes: None,
                free_inodes: None,
            }),
            device_bytes: None,
            problems,
            usage: DirUsage { is_whole: true, ..DirUsage::default() },
            held: vec![],
        }
    }

    /// Each state has a finding. With several problems, the worst sets the state and all are reported.
    #[test]
    fn the_worst_problem_sets_the_state() {
        let missing = || DirProblem::Missing { cause: crate::terms::FileError::other("no such dir") };
        let not_mounted = || DirProblem::NotMounted { mount_point: "/var/lib/k2".into() };
        let failing = || DirProblem::Failing { errors: 3, last: "sector 8 of sdb".to_owned() };
        let offline =
            || DirProblem::Offline { since: Some(Timestamp(0)), cause: Some("No space left on device".to_owned()) };
        for (problems, state, severity, expected) in [
            (vec![], LogDirState::Online, None, ""),
            (vec![missing()], LogDirState::Missing, Some(Severity::Fatal), "no such dir"),
            (
                vec![not_mounted(), missing()],
                LogDirState::NotMounted,
                Some(Severity::Fatal),
                "/var/lib/k2 is in /etc/fstab but is not mounted.",
            ),
            (
                vec![failing()],
                LogDirState::Failing,
                Some(Severity::Loss),
                "The kernel reports 3 I/O errors on this device. Latest: sector 8 of sdb",
            ),
            (vec![failing(), offline()], LogDirState::Offline, Some(Severity::Loss), ": No space left on device"),
            (
                vec![DirProblem::ReadOnly, DirProblem::Cordoned],
                LogDirState::ReadOnly,
                Some(Severity::Fatal),
                "is read-only",
            ),
        ] {
            let count = problems.len();
            let report = VolumeReport::of(vec![facts("/a", problems)], &[], Timestamp(0), 100);
            let row = &report.rows[0];
            assert_eq!(row.state, state);
            let findings = report.findings(row);
            assert_eq!(findings.len(), count, "{findings:?}");
            let worst = findings.iter().map(|finding| finding.severity).max();
            assert_eq!(worst, severity);
            let reported = findings.iter().any(|finding| finding.text.contains(expected));
            assert!(reported || expected.is_empty(), "{findings:?}");
        }
    }

    #[test]
    fn a_volume_counts_as_full_at_the_share_that_is_asked_for() {
        let sample = |at, used: u64| UsedSample { at: Timestamp(at), volume: "/a".to_owned(), used: used * GIB };
        // 6 GiB in the last 10 minutes: 80 GiB of 100 are used now.
        let now = Timestamp(600_000);
        let samples = [sample(0, 74)];
        let row = |full_at| {
            let report = VolumeReport::of(vec![facts("/a", vec![])], &samples, now, full_at);
            let reported = report.findings(&report.rows[0]);
            (report.rows[0].full_in[0], reported.len())
        };
        assert_eq!(row(100), (Some(2000), 0));
        assert_eq!(row(90), (Some(1000), 0));
        assert_eq!(row(80), (Some(0), 1));
        assert_eq!(row(50), (Some(0), 1));
    }

    #[test]
    fn few_inodes_are_a_warning_before_they_are_fatal() {
        let severities = |free_inodes| {
            let mut facts = facts("/a", vec![]);
            facts.space.as_mut().unwrap().free_inodes = Some(free_inodes);
            let report = VolumeReport::of(vec![facts], &[], Timestamp(0), 100);
            report.findings(&report.rows[0]).iter().map(|finding| finding.severity).collect::<Vec<_>>()
        };
        assert_eq!(severities(15), [Severity::Fatal]);
        assert_eq!(severities(16), [Severity::Warning]);
        assert_eq!(severities(99), [Severity::Warning]);
        assert_eq!(severities(100), []);
    }

    #[test]
    fn reserved_space_and_quotas_are_reported() {
        let reported = |options: &str, reserved: u64| {
            let mut facts = facts("/a", vec![]);
            options.clone_into(&mut facts.options);
            facts.space.as_mut().unwrap().free_root += reserved;
            let report = VolumeReport::of(vec![facts], &[], Timestamp(0), 100);
            let findings = report.findings(&report.rows[0]).into_iter();
            findings.map(|of| of.text).collect::<String>()
        };
        assert_eq!(reported("rw,noquota", 0), "");
        assert_eq!(reported("rw", 5 * GIB), format!("{} is reserved for root.", size_text(5 * GIB)));
        for options in ["rw,usrquota", "prjquota,rw", "rw,usrjquota=aquota.user"] {
            assert!(reported(options, 0).contains("with quotas"), "{options}");
        }
    }
}
