//! Words the verdict on starting a broker.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use super::account;
use super::startup::last_stop::LAST_STOP;
use super::startup::unit_failure::UNIT_RULE;
use super::text::{bytes, capitalized, count, plural};
pub(crate) use crate::check::verdict::{CONFIG_UNCHECKED, Impact, StartVerdict, is_unreadable};
use crate::log::{Damage, Finding, FindingCode, Severity, is_stray_dir};
use crate::plan::LossDecision;
use crate::plan::loss::{LossAccount, LossEntry, Unchecked};
use crate::plan::preflight::{Problem, StartupEffect};
use crate::terms::Order;

/// The rule that reports that no batch was read.
pub(crate) const BATCHES_UNREAD: &str = "batches_unread";
/// The rule that reports a segment which an interrupted job left half split.
pub(crate) const HALF_SPLIT: &str = "half_split";
/// The rule that reports an interrupted job which only its own command can finish.
pub(crate) const UNFINISHED_JOB: &str = "unfinished_job";
/// The rule that reports a volume which the producers would soon fill.
pub(crate) const REFILLS: &str = "refills";
/// The rule name of the findings that come from reading the partitions.
pub(crate) const LOG_RULE: &str = "log";

/// The preflight rules report these in full, so the scan's copies are dropped.
const BY_RULES: [FindingCode; 2] = [FindingCode::DuplicatePartition, FindingCode::IndexMissing];

/// A verdict and its main reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Assessment {
    pub(crate) verdict: StartVerdict,
    /// The reason, without a final period.
    pub(crate) reason: String,
    /// The problem that the reason is about.
    pub(crate) cause: Option<Problem>,
}

impl Assessment {
    /// Returns the verdict on `problems`, with its main reason.
    pub(crate) fn of(problems: &[Problem]) -> Self {
        let with = |impact: Impact| -> Vec<&Problem> {
            let matching = problems.iter().filter(|it| Impact::of(it) == impact);
            matching.collect()
        };
        let (fatal, loss) = (with(Impact::Fatal), with(Impact::DataLoss));
        let (damage, warnings) = (with(Impact::Damage), with(Impact::Warning));
        let unchecked = with(Impact::Unchecked);
        // The segments after a truncation are shown as a part of it.
        let counted = warnings
            .iter()
            .filter(|it| it.finding.code != FindingCode::SegmentDropped)
            .count()
            .max(warnings.len().min(1));
        let main = failure_reason(&fatal)
            .or_else(|| loss_reason(&loss))
            .or_else(|| unreadable_reason(&unchecked))
            .or_else(|| damage_reason(&damage))
            .or_else(|| refill_reason(&warnings))
            .or_else(|| last_stop_reason(&warnings));
        let (reason, cause) = match main {
            Some((reason, cause)) => (reason, Some(cause)),
            None => (caution_reason(counted, unchecked.len()), warnings.first().or(unchecked.first()).copied()),
        };
        Self { verdict: StartVerdict::of(problems), reason, cause: cause.cloned() }
    }

    /// Takes the statements about records from the loss account of a start. The verdict stays.
    pub(crate) fn with_account(mut self, loss: &LossAccount) -> Self {
        if self.verdict == StartVerdict::DoNotStart
            && self.cause.as_ref().is_some_and(|it| it.rule == super::leaders::REMOVED_HEAD)
        {
            self.reason = super::leaders::spreading_text(loss);
            return self;
        }
        let partition = self.cause.as_ref().and_then(|it| it.partition.as_deref());
        let mut statements = account::outlook(loss, partition);
        let is_about_records = self
            .cause
            .as_ref()
            .is_some_and(|cause| Impact::of(cause) == Impact::DataLoss && cause.at_boot != StartupEffect::MarksStray);
        if self.cause.as_ref().is_some_and(|it| it.rule == super::leaders::OUTRANKED) {
            statements.insert(0, account::outranked_text(loss));
        }
        let is_listed = is_about_records || loss.entries.iter().any(LossEntry::is_data_loss);
        if self.verdict == StartVerdict::DoNotStart {
            // A verdict that forbids the start has no use for what is normal after one.
            statements.truncate(usize::from(is_listed));
            statements.extend(account::lost_before(loss).filter(|it| !statements.contains(it)));
        }
        if !is_about_records || statements.is_empty() {
            statements.insert(0, self.reason);
        }
        if self.verdict != StartVerdict::DoNotStart && loss.unchecked.contains(&Unchecked::LostWrites) {
            statements.insert(1, account::LOST_WRITES.to_owned());
        }
        let (first, rest) = statements.split_at(1);
        let rest = rest.iter().map(|it| capitalized(it));
        self.reason = first.iter().cloned().chain(rest).collect::<Vec<_>>().join(". ");
        self
    }

    /// Returns one sentence that begins with the verdict.
    pub(crate) fn headline(&self) -> String {
        format!("{}: {}.", self.verdict.label(), self.reason)
    }
}

/// The findings of one partition dir.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PartitionFindings<'a> {
    pub(crate) log_dir: &'a Path,
    pub(crate) dir_name: &'a str,
    pub(crate) findings: &'a [Finding],
}

/// Returns the findings of the partitions that the preflight rules have not `reported` already, worst first.
pub(crate) fn partition_problems<'a>(
    partitions: impl Iterator<Item = PartitionFindings<'a>>,
    reported: &[Problem],
) -> Vec<Problem> {
    let places = |matches: fn(&Finding) -> bool| -> HashSet<(&Path, &str)> {
        let matching = reported.iter().filter(|it| matches(&it.finding));
        let places = matching.filter_map(|it| it.dir.as_deref().zip(it.partition.as_deref()));
        places.collect()
    };
    let fatal = places(|finding| finding.severity == Severity::Fatal);
    let stray = places(|finding| finding.code == FindingCode::StrayPartition);
    let mut problems = Vec::new();
    for partition in partitions {
        let place = (partition.log_dir, partition.dir_name);
        // Kafka does not serve a partition that it has marked as stray.
        let is_unused = is_stray_dir(partition.dir_name);
        for finding in partition.findings {
            let is_fatal = finding.severity == Severity::Fatal;
            if BY_RULES.contains(&finding.code)
                || is_fatal && fatal.contains(&place)
                || finding.code == FindingCode::PartitionMetadata && stray.contains(&place)
                || is_unused && !is_fatal
            {
                continue;
            }
            let problem = problem_of(finding, partition.log_dir);
            problems.push(problem.partition(partition.dir_name));
        }
    }
    problems.order_by_key(|problem| std::cmp::Reverse(problem.finding.severity));
    problems
}

/// Wraps a finding of a scan as a problem of `log_dir`.
pub(crate) fn problem_of(finding: &Finding, log_dir: &Path) -> Problem {
    let at_boot = match finding.severity {
        Severity::Routine | Severity::Warning | Severity::Loss => StartupEffect::Nothing,
        Severity::Fatal => StartupEffect::Exits,
    };
    let mut problem = Problem::new(finding.code, at_boot, "").dir(log_dir);
    problem.finding = finding.clone();
    problem.rule = LOG_RULE;
    problem
}

/// Wraps a finding that is about a log dir or, without one, about the host.
pub(crate) fn host_problem(log_dir: Option<PathBuf>, finding: &Finding) -> Problem {
    Problem { dir: log_dir, ..problem_of(finding, Path::new("")) }
}

/// Returns the partition of a problem, else its log dir.
pub(crate) fn subject(problem: &Problem) -> Option<String> {
    let dir = || Some(problem.dir.as_ref()?.display().to_string());
    problem.partition.clone().or_else(dir)
}

/// Describes what startup does about a fatal problem.
pub(crate) fn failure_text(problem: &Problem) -> &'static str {
    match problem.at_boot {
        _ if problem.rule == UNIT_RULE => "the systemd unit would fail to start",
        _ if problem.rule == HALF_SPLIT => "Kafka's recovery could go wrong",
        StartupEffect::EmptiesSegments => "Kafka would empty segments",
        StartupEffect::DirOffline => "Kafka would take a log dir offline",
        StartupEffect::MarksStray => "Kafka would discard partitions as stray",
        StartupEffect::ServesSome => "Kafka would serve only some partitions",
        StartupEffect::CleanerDies => "Kafka's log cleaner would die",
        StartupEffect::FailsLater => "Kafka would fail after startup",
        StartupEffect::Exits | StartupEffect::TakesLonger | StartupEffect::Nothing => "Kafka would fail to start",
    }
}

fn failure_reason<'a>(fatal: &[&'a Problem]) -> Option<(String, &'a Problem)> {
    let first = *fatal.first()?;
    let outcome = failure_text(first);
    let file = first.finding.file.as_deref().filter(|file| *file != ".");
    let cause = match (subject(first), file) {
        (Some(subject), Some(file)) if !file.starts_with('/') => {
            format!(" because of {subject}/{file}")
        }
        (_, Some(file)) => format!(" because of {file}"),
        (Some(subject), None) => format!(" because of {subject}"),
        (None, None) => String::new(),
    };
    Some((format!("{outcome}{cause}"), first))
}

/// Names the partitions, but no number: a finding counts only valid records, and the loss account counts all.
fn loss_reason<'a>(problems: &[&'a Problem]) -> Option<(String, &'a Problem)> {
    if problems.first()?.at_boot == StartupEffect::MarksStray {
        return failure_reason(problems);
    }
    let mut records: BTreeMap<String, (u64, &Problem)> = BTreeMap::new();
    for problem in problems {
        let place = subject(problem).unwrap_or_else(|| "this broker".to_owned());
        let (sum, _) = records.entry(place).or_insert((0, problem));
        *sum = sum.saturating_add(problem.finding.lost_records.unwrap_or(0));
    }
    let (worst, (valid, cause)) = records.iter().rev().max_by_key(|(_, (lost, _))| *lost)?;
    let mut others = records.keys().filter(|name| *name != worst);
    let places = match (others.next(), others.count() as u64) {
        (None, _) => worst.clone(),
        (Some(other), 0) => format!("{worst} and {other}"),
        (Some(_), rest) => format!("{worst} and {} other partitions", count(rest + 1)),
    };
    let reason = match valid {
        0 => format!("data of {places} would be lost"),
        _ => format!("Kafka would delete valid records from {places}"),
    };
    Some((reason, cause))
}

fn unreadable_reason<'a>(unchecked: &[&'a Problem]) -> Option<(String, &'a Problem)> {
    let reason = "the outcome is unknown, because krescue could not read some files";
    let first = unchecked.iter().find(|problem| is_unreadable(problem))?;
    Some((reason.to_owned(), first))
}

fn damage_reason<'a>(damage: &[&'a Problem]) -> Option<(String, &'a Problem)> {
    let first = damage.first()?;
    let text = damage_text(&subject(first)?, first.finding.damage?, damage.len() - 1);
    Some((format!("{text}. Startup does not repair it"), first))
}

fn refill_reason<'a>(warnings: &[&'a Problem]) -> Option<(String, &'a Problem)> {
    let first = warnings.iter().find(|it| it.rule == REFILLS)?;

    Some((format!("the volume of {} may soon be full", subject(first)?), first))
}

fn last_stop_reason<'a>(warnings: &[&'a Problem]) -> Option<(String, &'a Problem)> {
    let failure = warnings.iter().find(|it| it.rule == LAST_STOP)?;
    let reason = "the broker failed the last time, and the cause may remain";
    Some((reason.to_owned(), failure))
}

/// Describes the damaged records among `problems`.
pub(crate) fn known_damage(problems: &[Problem]) -> Option<String> {
    let all = problems.iter();
    let mut damaged = all.filter_map(|it| it.partition.as_deref().zip(it.finding.damage));
    let Some((name, damage)) = damaged.next() else {
        let short = problems.iter().find(|it| it.rule == super::leaders::REMOVED_HEAD)?;
        return Some(format!("The oldest segments of {} are missing", short.partition.as_ref()?));
    };
    Some(damage_text(name, damage, damaged.count()))
}

/// Describes the first damaged place of a host, and counts the `more` others.
pub(crate) fn damage_text(partition: &str, damage: Damage, more: usize) -> String {
    let others = match more as u64 {
        0 => String::new(),
        more => format!(" (and {})", plural(more, "more place", "more places")),
    };
    format!("{partition} is damaged at {}{others}", damage.offsets_text())
}

fn caution_reason(warnings: usize, unchecked: usize) -> String {
    let warned = plural(warnings as u64, "warning", "warnings");
    match (warnings, unchecked) {
        (0, 0) => "no problems in what Kafka reads at startup".to_owned(),
        (0, _) => "not everything was checked".to_owned(),
        (_, 0) => format!("Kafka will start, with {warned}"),
        _ => format!("{warned}, and not everything was checked"),
    }
}

/// Describes what startup would delete from the partitions that need a decision, and sorts them worst first.
/// The text has no final period. Returns `None` if there is no such partition.
pub fn do_not_start(asks: &mut [(&str, &LossDecision)]) -> Option<String> {
    asks.order_by_key(|(_, ask)| std::cmp::Reverse((ask.lost_bytes, ask.lost_segments)));
    let (name, worst) = asks.first()?;
    let size = bytes(worst.lost_bytes);
    let what = match worst.lost_records.filter(|records| *records > 0) {
        Some(records) => plural(records, "valid record", "valid records"),
        None => "valid records".to_owned(),
    };
    let others = match asks.len() as u64 - 1 {
        0 => String::new(),
        more => format!(", and more from {}", plural(more, "other partition", "other partitions")),
    };
    Some(format!("{}: Kafka would delete {what} ({size}) from {name}{others}", StartVerdict::DoNotStart.label()))
}
