//! The verdict on starting a broker. `preflight`, `status` and the dashboard all take it from here.

use std::collections::BTreeMap;

use serde::Serialize;

use super::text::plural;
use crate::log::{Damage, FindingCode, Severity};
use crate::plan::preflight::{AtBoot, Problem};

/// The rule that reports a configuration which could not be checked.
pub(crate) const CONFIG_UNCHECKED: &str = "config_unchecked";

/// Whether the broker can be started. The names in JSON are a contract.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StartVerdict {
    /// Startup fails or loses data.
    DoNotStart,
    /// Kafka starts, but there is a warning, something stays damaged, or something was not checked.
    StartWithCare,
    /// Everything was checked and no problem was found.
    SafeToStart,
}

/// What is known about the next startup, in numbers.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Evidence {
    /// Findings that make startup fail or lose data.
    pub(crate) blockers: usize,
    /// Warnings, and damage that startup leaves in place.
    pub(crate) cautions: usize,
    /// Checks that did not run.
    pub(crate) unchecked: usize,
}

impl StartVerdict {
    /// Decides the verdict.
    pub(crate) fn of(evidence: Evidence) -> Self {
        if evidence.blockers > 0 {
            Self::DoNotStart
        } else if evidence.cautions > 0 || evidence.unchecked > 0 {
            Self::StartWithCare
        } else {
            Self::SafeToStart
        }
    }

    /// Returns the verdict as people read it.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::DoNotStart => "DO NOT START",
            Self::StartWithCare => "START WITH CARE",
            Self::SafeToStart => "SAFE TO START",
        }
    }
}

/// What a problem means for the next startup, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Impact {
    /// Startup fails, in whole or in part.
    Fatal,
    /// Startup loses data.
    DataLoss,
    /// Records are damaged, and startup leaves them in place.
    Damage,
    /// Startup succeeds, but the operator should know.
    Warning,
    /// A check did not run.
    Unchecked,
    /// Harmless.
    Note,
}

impl Impact {
    /// Classifies a problem.
    pub(crate) fn of(problem: &Problem) -> Self {
        let finding = &problem.finding;
        match finding.severity {
            Severity::Fatal => Self::Fatal,
            Severity::Loss if finding.survives_startup() => Self::Damage,
            Severity::Loss => Self::DataLoss,
            _ if is_unreadable(problem)
                || finding.code == FindingCode::NotLookedAt
                || problem.rule == CONFIG_UNCHECKED =>
            {
                Self::Unchecked
            }
            Severity::Warning => Self::Warning,
            Severity::Routine => Self::Note,
        }
    }
}

/// A verdict and its main reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Assessment {
    pub(crate) verdict: StartVerdict,
    /// One sentence that begins with the verdict.
    pub(crate) headline: String,
}

impl Assessment {
    /// Assesses a host. Each check that did not run must be among `problems`, as [`FindingCode::NotLookedAt`].
    pub(crate) fn of(problems: &[Problem]) -> Self {
        let with = |impact: Impact| -> Vec<&Problem> {
            let matching = problems.iter().filter(|it| Impact::of(it) == impact);
            matching.collect()
        };
        let (fatal, loss) = (with(Impact::Fatal), with(Impact::DataLoss));
        let (damage, warnings) = (with(Impact::Damage), with(Impact::Warning));
        let unchecked = with(Impact::Unchecked);
        let verdict = StartVerdict::of(Evidence {
            blockers: fatal.len() + loss.len(),
            cautions: damage.len() + warnings.len(),
            unchecked: unchecked.len(),
        });
        let reason = failure_reason(&fatal)
            .or_else(|| loss_reason(&loss))
            .or_else(|| unreadable_reason(&unchecked))
            .or_else(|| damage_reason(&damage))
            .unwrap_or_else(|| caution_reason(warnings.len(), unchecked.len()));
        Self {
            verdict,
            headline: format!("{}: {reason}.", verdict.label()),
        }
    }
}

/// Returns the partition of a problem, else its log dir.
pub(crate) fn subject(problem: &Problem) -> Option<String> {
    let dir = || Some(problem.dir.as_ref()?.display().to_string());
    problem.partition.clone().or_else(dir)
}

fn failure_reason(fatal: &[&Problem]) -> Option<String> {
    let first = fatal.first()?;
    let outcome = match first.at_boot {
        AtBoot::EmptiesSegments => "Kafka would empty segments",
        AtBoot::DirOffline => "Kafka would take a log dir offline",
        AtBoot::MarksStray => "Kafka would discard partitions as stray",
        AtBoot::ServesSome => "Kafka would serve only some partitions",
        AtBoot::CleanerDies => "Kafka's log cleaner would die",
        AtBoot::FailsLater => "Kafka would fail after startup",
        AtBoot::Exits | AtBoot::TakesLonger | AtBoot::Nothing => "Kafka would fail to start",
    };
    let file = first.finding.file.as_deref().filter(|file| *file != ".");
    let cause = match (subject(first), file) {
        (Some(subject), Some(file)) if !file.starts_with('/') => {
            format!(" because of {subject}/{file}")
        }
        (_, Some(file)) => format!(" because of {file}"),
        (Some(subject), None) => format!(" because of {subject}"),
        (None, None) => String::new(),
    };
    Some(format!("{outcome}{cause}"))
}

fn loss_reason(problems: &[&Problem]) -> Option<String> {
    if problems.first()?.at_boot == AtBoot::MarksStray {
        return failure_reason(problems);
    }
    let mut records: BTreeMap<String, u64> = BTreeMap::new();
    for problem in problems {
        let place = subject(problem).unwrap_or_else(|| "this broker".to_owned());
        let sum = records.entry(place).or_default();
        *sum = sum.saturating_add(problem.finding.lost_records.unwrap_or(0));
    }
    let (worst, lost) = records.iter().rev().max_by_key(|(_, lost)| **lost)?;
    let main = match *lost {
        0 => format!("data of {worst} would be lost"),
        lost => format!(
            "Kafka would delete {} from {worst}",
            plural(lost, "valid record", "valid records")
        ),
    };
    Some(match records.len() as u64 - 1 {
        0 => main,
        more => format!(
            "{main}. {} data too",
            plural(more, "more partition loses", "more partitions lose")
        ),
    })
}

fn is_unreadable(problem: &Problem) -> bool {
    problem.finding.code == FindingCode::Unreadable
}

fn unreadable_reason(unchecked: &[&Problem]) -> Option<String> {
    let reason = "the outcome is unknown, because krescue could not read some files";
    let any = unchecked.iter().any(|problem| is_unreadable(problem));
    any.then(|| reason.to_owned())
}

fn damage_reason(damage: &[&Problem]) -> Option<String> {
    let first = damage.first()?;
    let text = damage_text(&subject(first)?, first.finding.damage?, damage.len() - 1);
    Some(format!("{text}. Startup does not repair it"))
}

/// Describes the first damaged place of a host, and counts the `more` others.
pub(crate) fn damage_text(partition: &str, damage: Damage, more: usize) -> String {
    let others = match more as u64 {
        0 => String::new(),
        more => format!(" (and {})", plural(more, "more place", "more places")),
    };
    format!(
        "{partition} is damaged at {}{others}",
        damage.offsets_text()
    )
}

fn caution_reason(warnings: usize, unchecked: usize) -> String {
    let warned = plural(warnings as u64, "warning", "warnings");
    match (warnings, unchecked) {
        (0, 0) => "no problems found".to_owned(),
        (0, _) => "no problems found, but not everything was checked".to_owned(),
        (_, 0) => format!("Kafka will start, with {warned}"),
        _ => format!("{warned}, and not everything was checked"),
    }
}
