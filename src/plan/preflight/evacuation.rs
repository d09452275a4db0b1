//! Reports an evacuation that is not finished: partitions that are not copied or salvaged, or a source that is still in
//! `log.dirs`.

use std::collections::{BTreeSet, HashMap};
use std::path::Path;

use super::BrokerView;
use super::facts::{LogDirFacts, PartitionFacts, StartupFacts};
use super::fixes::stamp;
use super::problem::{Problem, StartupEffect, offline};
use crate::format::file_name::DirName;
use crate::format::quantity::counted;
use crate::log::{FindingCode, Severity};
use crate::plan::FileStamp;
use crate::plan::evacuation::{MAP_SUFFIX, evacuation_command, is_copy, marker_name, unsalvaged};
use crate::plan::preflight::ProblemKind;
use crate::terms::CommandLine;

/// A log dir that is still in use although some of its partitions were evacuated.
pub(crate) struct Evacuated<'a> {
    pub(crate) source: &'a LogDirFacts,
    pub(crate) targets: Vec<&'a Path>,
    pub(crate) copied: BTreeSet<&'a str>,
    /// The partitions without a copy.
    pub(crate) left: Vec<&'a str>,
    metadata_dir: Option<&'a Path>,
}

fn stamps(log: &PartitionFacts) -> Vec<FileStamp> {
    log.entries.iter().map(stamp).collect()
}

/// Returns the log dirs whose evacuation has begun.
pub(crate) fn evacuated(facts: &StartupFacts) -> Vec<Evacuated<'_>> {
    let sources = facts.dirs.iter();
    sources.filter_map(|source| progress(facts, source)).collect()
}

fn progress<'a>(facts: &'a StartupFacts, source: &'a LogDirFacts) -> Option<Evacuated<'a>> {
    let marked = |of: &LogDirFacts, on: &LogDirFacts| on.entry(&marker_name(&of.path)).map(|marker| marker.mtime_ns);
    // A replaced disk can have become the target of a later evacuation.
    let targets = facts.dirs.iter();
    let targets: Vec<_> = targets.filter(|target| marked(source, target) > marked(target, source)).collect();
    targets.first()?;
    let copies = targets.iter().flat_map(|dir| {
        let logs = dir.partitions.iter();
        logs.map(|log| (log.dir_name.as_str(), (dir.path.as_path(), log)))
    });
    let copies: HashMap<_, _> = copies.collect();
    let mut found = Evacuated {
        source,
        targets: targets.iter().map(|target| target.path.as_path()).collect(),
        copied: BTreeSet::new(),
        left: Vec::new(),
        metadata_dir: None,
    };
    for log in &source.partitions {
        let name = log.dir_name.as_str();
        let is_same = |copy| log.unreadable.is_none() && is_copy(&stamps(log), &stamps(copy));
        match copies.get(name).filter(|(_, copy)| is_same(copy)) {
            Some((dir, _)) => {
                found.copied.insert(name);
                found.metadata_dir = found.metadata_dir.or(log.is_metadata_log().then_some(*dir));
            }
            None if matches!(log.parsed, DirName::Normal(_)) => found.left.push(name),
            None => {}
        }
    }
    (!found.copied.is_empty()).then_some(found)
}

/// Gives the step for each evacuated log dir in the broker's own paths, which a rule does not know.
pub(crate) fn advise_evacuated_in(facts: &StartupFacts, view: &BrokerView, problems: &mut [Problem]) {
    for problem in
        problems.iter_mut().filter(|problem| problem.kind == ProblemKind::Evacuation && problem.partition.is_none())
    {
        let sources = evacuated(facts);
        if let Some(found) = sources.iter().find(|evacuated| Some(&evacuated.source.path) == problem.dir.as_ref()) {
            problem.finding = still_in_use(facts, found, view).finding;
        }
    }
}

/// Reports each evacuated log dir that is still in use, and each copy that waits for its salvage.
pub(super) fn evacuation(facts: &StartupFacts) -> Vec<Problem> {
    let sources = evacuated(facts);
    let mut problems: Vec<_> =
        sources.iter().map(|source| still_in_use(facts, source, &BrokerView::default())).collect();
    for dir in &facts.dirs {
        let has_map = |log: &&PartitionFacts| log.entries.iter().any(|file| file.name.ends_with(MAP_SUFFIX));
        let logs = dir.logs().filter(|log| matches!(log.parsed, DirName::Normal(_)));
        for log in logs.filter(has_map) {
            let next = format!("Run {}.", CommandLine::salvage().partition(&log.dir_name));
            problems.extend(unsalvaged(&stamps(log)).map(|file| {
                let text = "This copy has zeros where the old disk could not be read. Kafka would truncate the \
                            partition there, or consumers would stop there.";
                Problem::new(FindingCode::Unreadable, StartupEffect::FailsLater, text)
                    .severity(Severity::Fatal)
                    .dir(&dir.path)
                    .partition(&log.dir_name)
                    .file(&file.name)
                    .next(&next)
            }));
        }
    }
    problems
}

fn still_in_use(facts: &StartupFacts, found: &Evacuated<'_>, view: &BrokerView) -> Problem {
    let source = &found.source.path;
    let config = &facts.config;
    let others = facts.dirs.iter().filter(|dir| dir.has_logs && dir.path != *source);
    let change = view.config_change(
        (config.file.as_deref(), config.log_dirs_line),
        others.map(|dir| dir.path.as_path()),
        found.metadata_dir,
    );
    let copied = counted(found.copied.len(), "partition");
    let (text, next) = match found.left.first() {
        None => {
            (format!("This log dir was evacuated ({copied}), but the broker is still configured to use it."), change)
        }
        Some(first) => (
            format!(
                "The evacuation of this log dir is not finished. It has copied {copied}, and not {} (first: {first}).",
                counted(found.left.len(), "other")
            ),
            format!(
                "Run {} to copy the rest, or to see why that fails. To give the rest up: {change}",
                evacuation_command(source, found.targets.iter().copied())
            ),
        ),
    };
    let effect = match &found.source.volume {
        Some(volume) if volume.read_only => offline(facts, source),
        _ => StartupEffect::Exits,
    };
    let problem = Problem::new(FindingCode::DuplicatePartition, effect, text);
    problem.dir(source).next(next)
}
