//! Files that krescue's user may not read. The broker usually runs as another user, so such an error says nothing about
//! Kafka's startup: the result is unknown, not fatal.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use crate::format::file_name::META_PROPERTIES;
use crate::host::{Candidate, Host};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{DirState, LogDirFacts, Problem, SmallFile, StartupEffect, StartupFacts};
use crate::terms::rights;
use crate::terms::{lead_in, permission_denied};

/// The rule name of the problems that stand for unreadable files.
const RULE: &str = "permissions";
/// The partition dir of the metadata log.
const METADATA_LOG: &str = "__cluster_metadata-0";

impl Candidate {
    /// Returns whether krescue runs as the owner of the broker's `meta.properties`. Kafka then meets the same errors.
    pub(crate) fn runs_as_broker_user(&self) -> bool {
        let user = nix::unistd::geteuid().as_raw();
        let mut dirs = self.broker.log_dirs.value.iter();
        dirs.any(|dir| fs::metadata(dir.join(META_PROPERTIES)).is_ok_and(|file| file.uid() == user))
    }

    /// Returns the log dirs that krescue may not list although the broker may be using them.
    pub(crate) fn denied_log_dirs(&self) -> impl Iterator<Item = &PathBuf> {
        self.broker.log_dirs.value.iter().filter(|dir| {
            fs::read_dir(dir).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
                && !self.runs_as_broker_user()
        })
    }
}

impl Host {
    /// Returns the error of `finding` if it is a "permission denied" that Kafka's user need not meet.
    pub(crate) fn denied<'a>(&self, finding: &'a Finding) -> Option<&'a str> {
        permission_denied(finding.error_text()?).filter(|_| !self.candidate.runs_as_broker_user())
    }

    /// Returns the log dirs in which this user may not read the dir itself, a partition dir or a small file.
    pub(crate) fn unreadable_dirs(&self, facts: &StartupFacts) -> Vec<PathBuf> {
        let is_denied = |dir| read_errors(dir).any(|it| permission_denied(it).is_some());
        let dirs = facts.dirs.iter();
        let dirs = dirs.filter(|&dir| is_denied(dir) && !self.candidate.runs_as_broker_user());
        dirs.map(|dir| dir.path.clone()).collect()
    }

    /// Turns a finding that only krescue's own permissions caused into a warning that the state is unknown.
    pub(crate) fn unknown_if_denied(&self, finding: Finding) -> Finding {
        match self.denied(&finding) {
            Some(error) if finding.severity > Severity::Warning => unknown(error, 0),
            _ => finding,
        }
    }

    /// Returns the "permission denied" error that `problem` reports, or the one that it follows from: the rules see a
    /// partition dir that could not be listed as empty.
    fn denied_cause(&self, problem: &Problem) -> Option<String> {
        // The owner rule compares modes with the broker's user, so its result holds for anyone who runs krescue.
        if problem.rule == RULE || problem.finding.code == FindingCode::WrongOwner {
            return None;
        }
        if let Some(error) = self.denied(&problem.finding) {
            return Some(error.to_owned());
        }
        let partition = problem.dir.iter().zip(problem.partition.as_deref());
        let mut sources: Vec<_> = partition.collect();
        if problem.finding.code == FindingCode::StrayPartition {
            let broker = &self.candidate.broker;
            let own = broker.metadata_log_dir.iter().map(|dir| &dir.value);
            sources.extend(own.chain(&self.log_dirs).map(|dir| (dir, METADATA_LOG)));
        }
        sources.into_iter().find_map(|(dir, name)| {
            let path = dir.join(name);
            let error = fs::read_dir(&path).err()?;
            let is_denied = error.kind() == ErrorKind::PermissionDenied && !self.candidate.runs_as_broker_user();
            is_denied.then(|| format!("cannot list {}: {error}", path.display()))
        })
    }

    /// Replaces the problems that only krescue's own permissions caused with one warning for each log dir. The warning
    /// has the code [`FindingCode::Unreadable`]. A second call changes nothing.
    pub(crate) fn mark_unknown(&self, problems: &mut Vec<Problem>) {
        let mut errors: BTreeMap<Option<PathBuf>, BTreeSet<String>> = BTreeMap::new();
        problems.retain(|problem| {
            let Some(error) = self.denied_cause(problem) else {
                return true;
            };
            let of_dir = errors.entry(problem.dir.clone()).or_default();
            of_dir.insert(error);
            false
        });
        for (dir, errors) in errors {
            let is_marked = problems.iter().any(|it| it.rule == RULE && it.dir == dir);
            let Some(first) = errors.first().filter(|_| !is_marked) else {
                continue;
            };
            let mut problem = Problem::new(FindingCode::Unreadable, StartupEffect::Nothing, "");
            problem.finding = unknown(first, errors.len() - 1);
            (problem.rule, problem.dir) = (RULE, dir);
            let worse = |it: &&Problem| it.finding.severity > Severity::Warning;
            problems.insert(problems.iter().take_while(worse).count(), problem);
        }
    }
}

fn read_errors(dir: &LogDirFacts) -> impl Iterator<Item = &String> {
    let own = match &dir.state {
        DirState::Unreadable(error) => Some(error),
        _ => None,
    };
    let checkpoints = dir.checkpoints.iter().map(|checkpoint| &checkpoint.file);
    let files = checkpoints.chain([&dir.meta]).filter_map(|file| match file {
        SmallFile::Unreadable(error) => Some(error),
        _ => None,
    });
    let partitions = dir.partitions.iter().filter_map(|log| log.unreadable.as_ref());
    own.into_iter().chain(files).chain(partitions)
}

fn unknown(error: &str, others: usize) -> Finding {
    let others = match others {
        0 => String::new(),
        count => format!(", and {count} more"),
    };
    let text = format!("{}{error}{others}", lead_in::DENIED_READ);
    Finding::new(FindingCode::Unreadable, Severity::Warning, text).next(rights::access_advice())
}
