//! Arranges findings for people: a summary, then the worst first, with repeats grouped and harmless notes hidden. A
//! *finding* is one anomaly, a `Problem` adds its log dir and partition, and its *impact* decides its section.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::path::PathBuf;

use super::facts::BrokerRunState;
use super::partition_text::fitting_name_count;
use super::status::segment_bytes;
use super::text::{bytes, count, finding_sentence, plural};
use crate::check::verdict::{StartupImpact, partition_or_dir};
use crate::format::file_name::DirName;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::Problem;
use crate::plan::{PartitionPlan, RecoveryPlan};
use crate::terms::{Order, TopicPartition};

/// How many places a brief entry names.
const MAX_PLACES: usize = 5;

const IMPACTS: [StartupImpact; 6] = [
    StartupImpact::Fatal,
    StartupImpact::DataLoss,
    StartupImpact::Damage,
    StartupImpact::Warning,
    StartupImpact::Unchecked,
    StartupImpact::Note,
];

/// The event whose consequences the findings describe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Occasion {
    Startup,
    Shutdown,
    FailedDisk,
}

impl Occasion {
    fn title(self, impact: StartupImpact) -> &'static str {
        match (impact, self) {
            (StartupImpact::Fatal, Self::Shutdown) => "Unclean shutdown",
            (StartupImpact::Fatal, _) => "Startup failures",
            (StartupImpact::DataLoss, Self::Startup) => "Data loss",
            (StartupImpact::DataLoss, Self::Shutdown) => "Data that would be unavailable or lost",
            (StartupImpact::DataLoss, Self::FailedDisk) => "Data at risk",
            (StartupImpact::Damage, _) => "Damage that startup does not repair",
            (StartupImpact::Warning, _) => "Warnings",
            (StartupImpact::Unchecked, _) => "Not checked",
            (StartupImpact::Note, _) => "Notes",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FindingLayout {
    /// Harmless notes are only counted.
    Brief,
    Verbose,
}

#[derive(Debug)]
pub(crate) struct FindingSection {
    pub(crate) impact: StartupImpact,
    /// The heading, with the number of findings.
    pub(crate) title: String,
    pub(crate) rows: Vec<FindingRow>,
    /// A sentence that counts the findings which have no row.
    pub(crate) hidden_text: Option<String>,
}

/// The text of one finding, or of several that read the same. It contains no control characters.
#[derive(Debug)]
pub(crate) struct FindingRow {
    /// The partition or log dir, or the number of files.
    pub(crate) subject: String,
    pub(crate) text: String,
    pub(crate) code: String,
    /// The location and the next step, a line each.
    pub(crate) details: Vec<String>,
}

struct FindingGroup<'a> {
    first: &'a Problem,
    /// The same finding in other files or partitions.
    repeats: Vec<&'a Problem>,
    /// The later segments that Kafka deletes because of this finding.
    deleted_segments: Vec<&'a Problem>,
}

impl FindingGroup<'_> {
    fn count(&self) -> u64 {
        1 + self.repeats.len() as u64
    }

    fn lost_bytes(&self) -> u64 {
        let others: u64 =
            self.repeats.iter().chain(&self.deleted_segments).map(|problem| problem.finding.lost_bytes).sum();
        self.first.finding.lost_bytes + others
    }

    fn subject(&self) -> String {
        let total = self.count();
        if total == 1 {
            return printable(&partition_or_dir(self.first).unwrap_or_else(|| "broker".to_owned()));
        }
        let noun = match (file_of(self.first), &self.first.partition) {
            (Some(_), _) => "files",
            (_, Some(_)) => "partitions",
            (_, None) => "log dirs",
        };
        format!("{} {noun}", count(total))
    }

    fn row(&self, layout: FindingLayout) -> FindingRow {
        let finding = &self.first.finding;
        let mut lines = Vec::new();
        if !self.deleted_segments.is_empty() {
            let segments = plural(self.deleted_segments.len() as u64, "later segment", "later segments");
            lines.push(format!("Kafka would also delete {segments}."));
        }
        if self.repeats.is_empty() {
            lines.extend(location_line(self.first));
        } else {
            lines.extend(self.places_line(layout));
        }
        if !finding.next.is_empty() {
            lines.push(format!("Next: {}", finding.next));
        }
        FindingRow {
            subject: self.subject(),
            text: printable(&finding_sentence(&finding.text)),
            code: finding.code.name(),
            details: lines.iter().map(|line| printable(line)).collect(),
        }
    }

    fn places_line(&self, layout: FindingLayout) -> Option<String> {
        let all = std::iter::once(&self.first).chain(&self.repeats);
        let mut places: Vec<String> = all.filter_map(|problem| partition_or_dir(problem)).collect();
        places.dedup();
        let more = match layout {
            FindingLayout::Brief => places.len() - fitting_name_count(&places, MAX_PLACES),
            FindingLayout::Verbose => 0,
        };
        places.truncate(places.len() - more);
        let more = match more {
            0 => String::new(),
            more => format!(" and {} more (--verbose lists all)", count(more as u64)),
        };
        (!places.is_empty()).then(|| format!("In: {}{more}", places.join(", ")))
    }
}

/// Returns one section for each impact that occurs, worst first.
pub(crate) fn sections(problems: &[Problem], occasion: Occasion, layout: FindingLayout) -> Vec<FindingSection> {
    let of_impact = |impact| {
        let matching: Vec<&Problem> = problems.iter().filter(|problem| StartupImpact::of(problem) == impact).collect();
        (!matching.is_empty()).then(|| section(&matching, impact, occasion, layout))
    };
    IMPACTS.into_iter().filter_map(of_impact).collect()
}

fn section(problems: &[&Problem], impact: StartupImpact, occasion: Occasion, layout: FindingLayout) -> FindingSection {
    let mut groups = group_problems(problems);
    if impact == StartupImpact::DataLoss {
        groups.order_by_key(|group| Reverse(group.lost_bytes()));
    }
    let total = groups.iter().map(FindingGroup::count).sum();
    let is_hidden = layout == FindingLayout::Brief && impact == StartupImpact::Note;
    let hidden = is_hidden.then(|| plural(total, "harmless note is", "harmless notes are"));
    let rows = if is_hidden { Vec::new() } else { groups.iter().map(|group| group.row(layout)).collect() };
    FindingSection {
        impact,
        title: format!("{} ({})", occasion.title(impact), count(total)),
        rows,
        hidden_text: hidden.map(|what| format!("{what} hidden. Show all with --verbose.")),
    }
}

/// Returns the answer of `scan` and `verify`: in how many partitions problems were found.
pub(crate) fn summary(with_problems: u64, partitions: u64, total_bytes: u64) -> String {
    let all = plural(partitions, "partition", "partitions");
    let size = bytes(total_bytes);
    match with_problems {
        0 => format!("No problems found in {all} ({size})."),
        some => format!("Found problems in {} of {all} ({size}).", count(some)),
    }
}

/// Says in how many of the `selected` partitions the scan found problems. An empty selection means all partitions
/// except the metadata log, which a scan does not read.
pub(crate) fn scan_summary(
    plan: &RecoveryPlan,
    selected: &[TopicPartition],
    has_problem: impl Fn(&PartitionPlan) -> bool,
    problems: &[Problem],
    skipped_batches: bool,
) -> String {
    let mut partitions = 0;
    let mut with_problems = 0;
    let mut total_bytes = 0;
    for log in plan.partitions() {
        let name = log.topic_partition.as_ref();
        let is_selected = selected.is_empty() || name.is_some_and(|name| selected.contains(name));
        if is_selected && !DirName::parse(&log.dir_name).is_cluster_metadata() {
            partitions += 1;
            with_problems += u64::from(has_problem(log));
            total_bytes += segment_bytes(log);
        }
    }
    let text = if skipped_batches && with_problems == 0 {
        format!("Listed {} ({}).", plural(partitions, "partition", "partitions"), bytes(total_bytes))
    } else {
        summary(with_problems, partitions, total_bytes)
    };
    // Impacts sort worst first, so this counts warnings and worse.
    let is_host_problem =
        |problem: &&Problem| problem.partition.is_none() && StartupImpact::of(problem) <= StartupImpact::Warning;
    match problems.iter().filter(is_host_problem).count() as u64 {
        0 => text,
        others => format!("Found {} with the log dirs or the settings. {text}", plural(others, "problem", "problems")),
    }
}

/// Says what limits the result: batches that were not read, or a broker that may be writing.
pub(crate) fn scan_limits_text(broker_state: &BrokerRunState, skipped_batches: bool) -> Option<String> {
    let state = match broker_state {
        BrokerRunState::Down => None,
        BrokerRunState::Running { .. } => Some("The broker is running.".to_owned()),
        BrokerRunState::Unknown { why } => Some(format!("The broker may be running: {why}.")),
    };
    let unread = skipped_batches
        .then(|| "Only names, sizes and checkpoints were read, so damaged batches were not looked for.".to_owned());
    let parts: Vec<String> = state.into_iter().chain(unread).collect();
    (!parts.is_empty()).then(|| parts.join(" "))
}

/// Checks whether Kafka would delete the problem's segment. `SegmentDropped` also reports a segment that is already
/// missing, which shows as a loss of 0 bytes and does not count here.
fn is_deleted_segment(problem: &Problem) -> bool {
    let finding = &problem.finding;
    let is_missing = finding.severity == Severity::Loss && finding.lost_bytes == 0;
    finding.code == FindingCode::SegmentDropped && !is_missing
}

/// Merges findings that read the same, and attaches deleted segments to the finding before them in their partition.
fn group_problems<'a>(problems: &[&'a Problem]) -> Vec<FindingGroup<'a>> {
    let mut groups: Vec<FindingGroup<'a>> = Vec::new();
    let mut by_text: HashMap<_, usize> = HashMap::new();
    for &problem in problems {
        let finding = &problem.finding;
        if is_deleted_segment(problem)
            && let Some(cause) = groups.last_mut()
            && (&cause.first.dir, &cause.first.partition) == (&problem.dir, &problem.partition)
        {
            cause.deleted_segments.push(problem);
            continue;
        }
        // A finding with a position in its file is never merged: the operator needs that position.
        let is_located = finding.position.is_some() || problem.line.is_some();
        let index = if is_located || is_deleted_segment(problem) {
            groups.len()
        } else {
            *by_text.entry((finding.code, &finding.text, &finding.next)).or_insert(groups.len())
        };
        match groups.get_mut(index) {
            Some(group) => group.repeats.push(problem),
            None => groups.push(FindingGroup { first: problem, repeats: Vec::new(), deleted_segments: Vec::new() }),
        }
    }
    groups
}

/// Returns the file of a problem. A finding names the directory itself as ".".
fn file_of(problem: &Problem) -> Option<&str> {
    problem.finding.file.as_deref().filter(|file| *file != ".")
}

/// Returns the path of a problem's file, partition or log dir. It is empty for a problem of the host.
pub(crate) fn path_of(problem: &Problem) -> PathBuf {
    let mut path = problem.dir.clone().unwrap_or_default();
    path.extend(problem.partition.as_deref());
    path.extend(file_of(problem));
    path
}

pub(crate) fn problem_text(problem: &Problem) -> String {
    let path = path_of(problem);
    let text = &problem.finding.text;
    match (path.as_os_str().is_empty(), problem.line) {
        (true, _) => text.clone(),
        (false, None) => format!("{}: {text}", path.display()),
        (false, Some(line)) => format!("{} line {line}: {text}", path.display()),
    }
}

/// Returns the full path of a problem's file or partition, with its line or byte.
fn location_line(problem: &Problem) -> Option<String> {
    if file_of(problem).is_none() && problem.partition.is_none() {
        return None;
    }
    let path = path_of(problem);
    let finding = &problem.finding;
    let within = match (problem.line, finding.position) {
        (Some(line), _) => format!(" line {line}"),
        (None, Some(position)) => format!(", byte {}", position.0),
        (None, None) => String::new(),
    };
    Some(format!("At: {}{within}", path.display()))
}

/// Escapes control characters, so that a file name stays on its line wherever the text is laid out.
pub(crate) fn printable(text: &str) -> String {
    crate::terms::printable::printable(text).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::preflight::StartupEffect;

    fn loss(code: FindingCode, lost_bytes: u64) -> Problem {
        let problem = Problem::new(code, StartupEffect::Nothing, "Text.").severity(Severity::Loss);
        problem.partition("t-0").loses(lost_bytes)
    }

    fn rows(second: Problem) -> Vec<FindingRow> {
        let problems = [loss(FindingCode::CrcMismatch, 10), second];
        sections(&problems, Occasion::Startup, FindingLayout::Brief).remove(0).rows
    }

    #[test]
    fn a_deleted_segment_joins_its_cause_and_a_missing_one_does_not() {
        assert_eq!(rows(loss(FindingCode::SegmentDropped, 100)).len(), 1);
        let rows = rows(loss(FindingCode::SegmentDropped, 0));
        let codes: Vec<&str> = rows.iter().map(|row| row.code.as_str()).collect();
        assert_eq!(codes, ["crc_mismatch", "segment_dropped"]);
    }
}
