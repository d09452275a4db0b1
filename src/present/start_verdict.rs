//! Words the verdict on starting a broker.

use crate::check::problems::DiskDamage;
use crate::check::report::{HostReport, StartRisk};
use crate::check::verdict::{Assessment, Impact, StartCause, StartVerdict, subject};
use crate::log::{Damage, FindingCode};
use crate::plan::loss::{LossAccount, LossEntry, Unchecked};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect, out_of_reach_text};
use crate::present::account;
use crate::present::text::{capitalized, count, finding_sentence, plural};
use crate::terms::CommandLine;

/// Returns the verdict of a report and its reason.
pub(crate) fn start_headline(report: &HostReport) -> String {
    let assessment = &report.assessment;
    let mut statements = start_statements(assessment, &report.loss).into_iter();
    let mut sentences = Vec::from_iter(statements.next().map(|main| format!("{main}.")));
    if assessment.cause == StartCause::Failure
        && let Some(problem) = &assessment.problem
        && named_cause(problem).is_none()
    {
        sentences.push(finding_sentence(problem.finding.statement()));
    }
    sentences.extend(statements.map(|statement| format!("{}.", capitalized(&statement))));
    sentences.extend(report.refusing.map(super::health::state_text));
    format!("{}: {}", assessment.verdict.label(), sentences.join(" "))
}

/// Returns the reason for a verdict as sentences without their final periods, the main one first. What they say about
/// records is from the loss account of a start.
pub(crate) fn start_statements(assessment: &Assessment, loss: &LossAccount) -> Vec<String> {
    let problem = assessment.problem.as_ref();
    let is_forbidden = assessment.verdict == StartVerdict::DoNotStart;
    let kind = problem.map(|problem| problem.kind);
    if is_forbidden && kind == Some(ProblemKind::RemovedHead) {
        return super::leaders::spreading_statements(loss).into();
    }
    let mut statements = account::outlook(loss, problem.and_then(|problem| problem.partition.as_deref()));
    if kind == Some(ProblemKind::Outranked) {
        statements.insert(0, account::outranked_text(loss));
    }
    let is_about_records = problem
        .is_some_and(|problem| Impact::of(problem) == Impact::DataLoss && problem.at_boot != StartupEffect::MarksStray);
    if is_forbidden {
        // A verdict that forbids the start has no use for what is normal after one.
        statements.truncate(usize::from(is_about_records || loss.entries.iter().any(LossEntry::is_data_loss)));
        statements.extend(account::lost_before(loss).filter(|statement| !statements.contains(statement)));
    }
    let mut first = if !is_about_records || statements.is_empty() { cause_statements(assessment) } else { Vec::new() };
    if !is_forbidden && loss.unchecked.contains(&Unchecked::LostWrites) {
        first.push(account::LOST_WRITES.to_owned());
    }
    if assessment.verdict == StartVerdict::SafeToStart {
        statements.extend(out_of_reach_text(&assessment.out_of_reach));
    }
    statements.extend(unread_transactions_statement(assessment));
    [first, statements].concat()
}

/// Says what a verdict that allows the start has not read of the transactions.
pub(crate) fn unread_transactions_statement(assessment: &Assessment) -> Option<String> {
    if assessment.verdict == StartVerdict::DoNotStart || assessment.unread_txn_segments == 0 {
        return None;
    }
    let segments = plural(assessment.unread_txn_segments, "flushed segment", "flushed segments");
    Some(format!("Not checked: the aborted transactions of {segments}, which only {} reads", CommandLine::verify()))
}

/// Returns the cause of a verdict without the loss account, as sentences without their final periods.
pub(crate) fn cause_statements(assessment: &Assessment) -> Vec<String> {
    let problem = assessment.problem.as_ref();
    let place = problem.and_then(subject).unwrap_or_default();
    let statement = match &assessment.cause {
        StartCause::Failure => problem.map_or_default(failure_reason),
        StartCause::Loss { places, has_valid_records } => loss_reason(places, *has_valid_records),
        StartCause::Unreadable => "the outcome is unknown, because krescue could not read some files".to_owned(),
        StartCause::Damage { more } => {
            let damaged =
                problem.and_then(|problem| problem.finding.damage).map(|damage| damage_text(&place, damage, *more));
            return damaged.into_iter().chain(["startup does not repair it".to_owned()]).collect();
        }
        StartCause::FailingDisk => format!("the disk of {place} is failing"),
        StartCause::Refill => format!("the volume of {place} may soon be full"),
        StartCause::LastStop => "the broker failed the last time, and the cause may remain".to_owned(),
        StartCause::NewDisk => "a log dir was replaced or removed, so Kafka will fetch its partitions again".to_owned(),
        StartCause::Caution { warnings, unchecked } => caution_reason(*warnings, *unchecked),
    };
    vec![statement]
}

/// Describes what startup does about a fatal problem.
pub(crate) fn failure_text(problem: &Problem) -> &'static str {
    match problem.at_boot {
        _ if problem.kind == ProblemKind::Unit => "the systemd unit would fail to start",
        _ if problem.kind == ProblemKind::HalfSplit => "Kafka's recovery could go wrong",
        _ if problem.kind == ProblemKind::UnfinishedCompaction => "an unfinished compaction blocks the start",
        StartupEffect::EmptiesSegments => "Kafka would empty segments",
        StartupEffect::DirOffline => "Kafka would take a log dir offline",
        StartupEffect::MarksStray => "Kafka would discard partitions as stray",
        StartupEffect::ServesSome => "Kafka would serve only some partitions",
        StartupEffect::CleanerDies => "Kafka's log cleaner would die",
        StartupEffect::FailsLater => "Kafka would fail after startup",
        StartupEffect::Exits | StartupEffect::TakesLonger | StartupEffect::Nothing => "Kafka would fail to start",
    }
}

fn failure_reason(problem: &Problem) -> String {
    let failure = failure_text(problem);
    match (named_cause(problem), place_of(problem)) {
        (Some(cause), _) => format!("{failure}, because {cause}"),
        (None, Some(place)) => format!("{failure} because of {place}"),
        (None, None) => failure.to_owned(),
    }
}

/// Returns the cause of a fatal problem as a clause, if its code and its place say all about it. Any other cause needs
/// the statement of its finding.
pub(crate) fn named_cause(problem: &Problem) -> Option<String> {
    let dir = problem.dir.as_ref()?.display();
    let place = place_of(problem)?;
    Some(match problem.finding.code {
        FindingCode::NoSpace => format!("the volume of {dir} is full"),
        FindingCode::NoInodes => format!("the volume of {dir} has too few free inodes"),
        FindingCode::ReadOnlyVolume => format!("the volume of {dir} is mounted read-only"),
        FindingCode::NotMounted => format!("the volume of {dir} is not mounted"),
        FindingCode::LockHeld => format!("another process has locked {dir}"),
        FindingCode::WrongOwner => format!("the broker's user lacks permissions for {place}"),
        FindingCode::ForeignName => format!("it does not accept the name of {place}"),
        FindingCode::NotAFile => format!("{place} is not a regular file"),
        _ => return None,
    })
}

/// Returns the file that a problem is in, or else its partition or log dir.
fn place_of(problem: &Problem) -> Option<String> {
    let file = problem.finding.file.as_deref().filter(|file| *file != ".");
    match (subject(problem), file) {
        (Some(subject), Some(file)) if !file.starts_with('/') => Some(format!("{subject}/{file}")),
        (_, Some(file)) => Some(file.to_owned()),
        (subject, None) => subject,
    }
}

/// Names the partitions, but no number: a finding counts only valid records, and the loss account counts all.
fn loss_reason(places: &[Option<String>], has_valid_records: bool) -> String {
    let names: Vec<_> = places.iter().map(|place| place.as_deref().unwrap_or("this broker")).collect();
    let places = match names.as_slice() {
        [worst, others @ ..] if others.len() > 1 => {
            format!("{worst} and {} other partitions", count(others.len() as u64))
        }
        few => few.join(" and "),
    };
    if has_valid_records {
        format!("Kafka would delete valid records from {places}")
    } else {
        format!("data of {places} would be lost")
    }
}

/// Describes the damage that is known to be on disk, without a final period.
pub(crate) fn disk_damage_text(known: &DiskDamage) -> String {
    match known {
        DiskDamage::Records { partition, damage, more } => damage_text(partition, *damage, *more),
        DiskDamage::RemovedHead(partition) => format!("The oldest segments of {partition} are missing"),
        DiskDamage::EmptiedSegment(partition) => format!("A segment of {partition} has lost its records"),
    }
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

impl StartRisk {
    pub(crate) fn text(self) -> String {
        match self {
            Self::Nothing => "Starting now risks nothing: the leaders have every record.".to_owned(),
            Self::Unproved(count) => format!(
                "Starting now risks records of {} with no proved copy.",
                plural(count, "partition", "partitions")
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::check::report::BrokerState;
    use crate::check::{CheckFacts, judge};

    fn headline(code: FindingCode, text: &str) -> String {
        let problem = Problem::new(code, StartupEffect::Exits, text).dir(Path::new("/data1"));
        let facts = CheckFacts { broker: BrokerState::Stopped, by_rules: vec![problem], ..CheckFacts::default() };
        start_headline(&judge(&facts, None))
    }

    #[test]
    fn a_startup_that_would_fail_names_the_cause_and_not_only_its_place() {
        assert_eq!(
            headline(FindingCode::NoSpace, "Kafka needs about 648 KiB."),
            "DO NOT START: Kafka would fail to start, because the volume of /data1 is full."
        );
        assert_eq!(
            headline(FindingCode::LogDir, "The log dir does not exist. Kafka will exit."),
            "DO NOT START: Kafka would fail to start because of /data1. The log dir does not exist."
        );
    }
}
