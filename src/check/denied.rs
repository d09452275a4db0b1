//! Files that krescue's user may not read. The broker usually runs as another user, so such an error says nothing about
//! Kafka's startup: the result is unknown, not fatal.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{Problem, ProblemKind};
use crate::terms::{FileError, IoFailure, lead_in, rights};

/// What krescue's user may not read.
#[derive(Debug, Clone, Default)]
pub(crate) struct Denials {
    /// Whether krescue runs as the broker's user, so that Kafka would meet the same errors.
    pub(crate) is_broker_user: bool,
    /// The error of each partition dir that may not be listed. The rules see such a dir as empty.
    pub(crate) partitions: BTreeMap<PathBuf, String>,
    /// The same for the metadata log, without which every partition looks stray.
    pub(crate) metadata_log: Option<String>,
}

impl Denials {
    /// Checks whether `finding` reports a "permission denied" that Kafka's user need not meet.
    pub(crate) fn explains(&self, finding: &Finding) -> bool {
        !self.is_broker_user && finding.failure() == Some(IoFailure::DENIED)
    }

    /// Returns `finding`, or a warning that the state is unknown if only krescue's own permissions have caused it.
    pub(crate) fn judged(&self, finding: Finding) -> Finding {
        let is_explained = finding.severity > Severity::Warning && self.explains(&finding);
        match finding.error() {
            Some(error) if is_explained => unknown(&error.message, 0),
            _ => finding,
        }
    }

    /// Returns the "permission denied" error that `problem` reports, or the one that it follows from.
    fn cause<'a>(&'a self, problem: &'a Problem) -> Option<&'a str> {
        // The owner rule compares modes with the broker's user, so its result holds for anyone who runs krescue.
        if problem.kind == ProblemKind::Permissions || problem.finding.code == FindingCode::WrongOwner {
            return None;
        }
        if self.explains(&problem.finding) {
            return Some(&problem.finding.error()?.message);
        }
        let path = problem.dir.as_ref().zip(problem.partition.as_ref()).map(|(dir, name)| dir.join(name));
        let is_stray = problem.finding.code == FindingCode::StrayPartition;
        let metadata_log = if is_stray { self.metadata_log.as_ref() } else { None };
        path.and_then(|path| self.partitions.get(&path)).or(metadata_log).map(String::as_str)
    }

    /// Replaces the problems that only krescue's own permissions have caused with one warning for each log dir.
    pub(crate) fn summarize(&self, problems: &mut Vec<Problem>) {
        let mut errors: BTreeMap<Option<PathBuf>, BTreeSet<String>> = BTreeMap::new();
        problems.retain(|problem| {
            let Some(error) = self.cause(problem) else {
                return true;
            };
            errors.entry(problem.dir.clone()).or_default().insert(error.to_owned());
            false
        });
        for (dir, errors) in errors {
            let is_reported =
                problems.iter().any(|problem| problem.kind == ProblemKind::Permissions && problem.dir == dir);
            if is_reported {
                continue;
            }
            let Some(first) = errors.first() else {
                continue;
            };
            let problem = Problem::of_finding(&unknown(first, errors.len() - 1), dir.as_deref());
            let worse = problems.iter().take_while(|other| other.finding.severity > Severity::Warning).count();
            problems.insert(worse, Problem { kind: ProblemKind::Permissions, ..problem });
        }
    }
}

fn unknown(error: &str, others: usize) -> Finding {
    let others = match others {
        0 => String::new(),
        count => format!(", and {count} more"),
    };
    let error = FileError { message: format!("{}{error}", lead_in::DENIED_READ), failure: Some(IoFailure::DENIED) };
    let finding = Finding::new(FindingCode::Unreadable, Severity::Warning, format!("{error}{others}"));
    finding.caused_by(Some(&error)).next(rights::access_advice())
}
