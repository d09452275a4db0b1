//! The sums and the most urgent rows of the whole host, computed once for each change.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::logs::row::{DirRow, LogId, LogRow};
use crate::dashboard::state::logs::status::Status;
use crate::log::{Finding, Severity};
use crate::terms::Order;

/// No summary has room for more rows or names than this.
const MAX_TOP_ROWS: usize = 200;
/// This many data loss findings of log dirs come before the partitions in progress.
const MAX_ABOVE_PROGRESS: usize = 2;

/// A row of the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Entry {
    Partition(LogId),
    /// A finding about a log dir or the host.
    Finding {
        dir: usize,
        index: usize,
    },
    /// The line that stands for all healthy partitions.
    Healthy,
    /// The line that stands for the empty and internal partitions that have no result yet.
    Minor,
}

impl Entry {
    pub(crate) fn row(self, logs: &Logs) -> Option<&LogRow> {
        match self {
            Self::Partition(id) => logs.row(id),
            Self::Finding { .. } | Self::Healthy | Self::Minor => None,
        }
    }

    pub(crate) fn finding(self, logs: &Logs) -> Option<(&DirRow, &Finding)> {
        let Self::Finding { dir, index } = self else {
            return None;
        };
        let dir = logs.dirs.get(dir)?;
        Some((dir, dir.findings.get(index)?))
    }
}

/// The sums of a set of partitions. The metadata log is not one of them.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Tally {
    pub(crate) by_status: BTreeMap<Status, u64>,
    pub(crate) partitions: u64,
    pub(crate) segments: u64,
    /// The size of the `.log` files.
    pub(crate) bytes: u64,
    /// Whether `bytes` lacks a partition that was not listed because Kafka cannot load it.
    pub(crate) lacks_bytes: bool,
    /// The bytes that Kafka reads at startup, of the partitions for which that is known.
    pub(crate) startup_bytes: u64,
}

impl Tally {
    fn add(&mut self, row: &LogRow, status: Status) {
        *self.by_status.entry(status).or_default() += 1;
        self.partitions += 1;
        self.segments = self.segments.saturating_add(row.segments.unwrap_or(0));
        self.bytes = self.bytes.saturating_add(row.bytes.unwrap_or(0));
        self.lacks_bytes |= row.bytes.is_none() && status.is_problem();
        let reads = row.boot_reads.unwrap_or(0);
        self.startup_bytes = self.startup_bytes.saturating_add(reads);
    }

    pub(crate) fn count(&self, status: Status) -> u64 {
        self.by_status.get(&status).copied().unwrap_or(0)
    }

    pub(crate) fn problems(&self) -> u64 {
        let problems = self.by_status.iter().filter(|(status, _)| status.is_problem());
        problems.map(|(_, count)| count).sum()
    }
}

/// The state of all partitions at a glance.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Digest {
    pub(crate) total: Tally,
    /// One tally for each log dir.
    pub(crate) dirs: Vec<Tally>,
    pub(crate) healthy: Tally,
    /// The partitions of [`Entry::Minor`].
    pub(crate) unread_minor: Tally,
    pub(crate) undecided: Vec<LogId>,
    /// The findings about log dirs and the host that block startup or lose data.
    pub(crate) host_problems: u64,
    pub(crate) host_warnings: u64,
    /// The first rows that are neither healthy nor waiting, most urgent first.
    pub(crate) notable: Vec<Entry>,
    /// The other partitions, healthy ones first.
    pub(crate) quiet: Vec<LogId>,
    /// The first partitions that Kafka would recover after a crash, the most bytes first. None is empty or internal.
    pub(crate) costliest: Vec<LogId>,
    pub(crate) in_progress: Vec<LogId>,
}

impl Digest {
    /// Sums up `rows`, which are all listed rows in the order of their names.
    pub(super) fn of_rows(logs: &Logs, rows: &[&LogRow]) -> Self {
        let mut digest = Self { dirs: vec![Tally::default(); logs.dirs.len()], ..Self::default() };
        let mut notable = Vec::new();
        let mut unread = Vec::new();
        for &row in rows {
            let status = row.status();
            match status {
                Status::MetadataLog => continue,
                Status::Ok => digest.quiet.push(row.id),
                Status::Waiting | Status::NotScanned | Status::Skipped => unread.push(row.id),
                _ => notable.push(row),
            }
            digest.add(row, status);
        }
        digest.quiet.extend(unread);
        let mut costly: Vec<&LogRow> =
            rows.iter().copied().filter(|row| row.boot_reads > Some(0) && !row.is_minor()).collect();
        costly.order_by_key(|row| Reverse(row.boot_reads));
        digest.costliest = costly.iter().take(MAX_TOP_ROWS).map(|row| row.id).collect();
        notable.order_by_cached_key(|row| row.priority());
        notable.truncate(MAX_TOP_ROWS);
        digest.notable = with_findings(logs, &notable, true);
        for finding in logs.dirs.iter().flat_map(|dir| &dir.findings) {
            digest.host_problems += u64::from(finding.severity >= Severity::Loss);
            digest.host_warnings += u64::from(finding.severity == Severity::Warning);
        }
        digest
    }

    fn add(&mut self, row: &LogRow, status: Status) {
        self.total.add(row, status);
        if let Some(dir) = self.dirs.get_mut(row.dir) {
            dir.add(row, status);
        }
        if row.is_unread_minor() {
            self.unread_minor.add(row, status);
        }
        match status {
            Status::Ok => self.healthy.add(row, status),
            Status::InProgress => self.in_progress.push(row.id),
            Status::NeedsDecision | Status::Postponed => self.undecided.push(row.id),
            _ => {}
        }
    }
}

/// Returns `rows` together with the findings of the log dirs.
///
/// If the rows are sorted by urgency, each finding goes to its place among them. Otherwise the findings come last, so
/// that the rows that the operator sorted for are on top.
pub(super) fn with_findings(logs: &Logs, rows: &[&LogRow], is_by_urgency: bool) -> Vec<Entry> {
    let findings = |severity: Severity| {
        logs.dirs.iter().enumerate().flat_map(move |(dir, row)| {
            let all = row.findings.iter().enumerate();
            all.filter(move |(_, finding)| finding.severity == severity)
                .map(move |(index, _)| Entry::Finding { dir, index })
        })
    };
    let mut rest = rows.iter().peekable();
    let mut entries = Vec::with_capacity(rows.len());
    // A long list of findings must not push the progress bars off the screen.
    for (severity, before, range) in [
        (Severity::Fatal, Status::NeedsDecision, 0..usize::MAX),
        (Severity::Loss, Status::InProgress, 0..MAX_ABOVE_PROGRESS),
        (Severity::Loss, Status::ToTrim, MAX_ABOVE_PROGRESS..usize::MAX),
        (Severity::Warning, Status::Ok, 0..usize::MAX),
    ] {
        while let Some(row) = rest.next_if(|row| !is_by_urgency || row.status() < before) {
            entries.push(Entry::Partition(row.id));
        }
        entries.extend(findings(severity).take(range.end).skip(range.start));
    }
    entries.extend(rest.map(|row| Entry::Partition(row.id)));
    entries
}
