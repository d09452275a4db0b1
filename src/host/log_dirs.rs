//! Checks a broker's log dirs: which of them answer, which may be changed, and whether a missing partition is really in
//! none of them.
//!
//! A log dir whose disk hangs is excluded before anything else touches it. A directory may be changed only if its files
//! show that it is a log dir, so that a wrong path cannot damage other data.

use std::path::{Path, PathBuf};

use super::{BrokerCandidate, Host, broken_dir};
use crate::context::{ErrorCode, OpError};
use crate::disk::{CHECK_LOG_DIRS, LogDirListing, RealStorage, is_log_dir, not_a_log_dir_text, watch_log_dirs};
use crate::engine::is_failed_dir;
use crate::plan::RecoveryPlan;
use crate::plan::preflight::Problem;
use crate::settings::{CheckedLogDirs, SettingsError, Sourced, check_log_dirs};
use crate::terms::{CommandLine, TopicPartition};

/// Checks the log dirs. One whose disk does not answer is broken, like one that cannot be read.
pub(crate) fn check_answering(log_dirs: &Sourced<Vec<PathBuf>>) -> Result<CheckedLogDirs, SettingsError> {
    let hung = watch_log_dirs(&log_dirs.value);
    let mut answering = log_dirs.clone();
    answering.value.retain(|dir| hung.iter().all(|hung_dir| hung_dir.path != *dir));
    let mut checked = if answering.value.is_empty() && !hung.is_empty() {
        CheckedLogDirs { usable: Vec::new(), broken: Vec::new() }
    } else {
        check_log_dirs(&answering)?
    };
    checked.broken.extend(hung.into_iter().map(|error| SettingsError::LogDirUnreadable {
        path: error.path,
        origin: log_dirs.source.clone(),
        source: error.source,
    }));
    Ok(checked)
}

impl Host {
    /// Checks whether `dir` was read, and has none of the files that prove a log dir.
    pub(crate) fn is_foreign_dir(&self, dir: &Path) -> bool {
        matches!(is_log_dir(self.disk(), dir, self.named_by), Ok(false))
    }

    /// Refuses a directory that is not provably a log dir.
    pub(crate) fn check_log_dir(&self, dir: &Path) -> Result<(), OpError> {
        if self.is_foreign_dir(dir) {
            return Err(OpError::refused(not_a_log_dir_text(dir)).code(ErrorCode::LogDirInvalid).hint(CHECK_LOG_DIRS));
        }
        Ok(())
    }

    /// Removes the automatic fixes from the problems of a directory that is not provably a log dir.
    pub(crate) fn withhold_fixes(&self, problems: &mut [Problem]) {
        for problem in problems.iter_mut().filter(|problem| !problem.fixes.is_empty()) {
            if let Some(dir) = problem.dir.as_deref().filter(|dir| self.is_foreign_dir(dir)) {
                problem.finding.next = format!("{}. {CHECK_LOG_DIRS}", not_a_log_dir_text(dir));
                problem.fixes.clear();
            }
        }
    }

    /// Checks that each selected partition is in `plan`.
    pub(crate) fn check_selection(&self, wanted: &[TopicPartition], plan: &RecoveryPlan) -> Result<(), OpError> {
        let is_there = |tp: &TopicPartition| plan.partitions().any(|log| log.topic_partition.as_ref() == Some(tp));
        let Some(names) = missing(wanted, is_there) else {
            return Ok(());
        };
        // An empty dir was read, and has no partition.
        let is_empty = |dir: &Path| LogDirListing::read(self.disk(), dir).is_ok_and(|listing| listing.is_empty());
        let unread = plan.log_dirs.iter().filter(|dir| is_failed_dir(dir) && !is_empty(&dir.path));
        let cause = unread.flat_map(|dir| &dir.findings).next();
        Err(cause.map_or_else(|| self.not_found(&names), |finding| not_readable(&names, &finding.text)))
    }

    /// Checks that `is_there` holds for each partition.
    pub(crate) fn check_named(
        &self,
        wanted: &[TopicPartition],
        is_there: impl Fn(&TopicPartition) -> bool,
    ) -> Result<(), OpError> {
        missing(wanted, is_there).map_or(Ok(()), |names| Err(self.not_found(&names)))
    }

    /// Returns the error for the topics or partitions `what`, which were not found.
    pub(crate) fn not_found(&self, what: &str) -> OpError {
        match self.broken.first() {
            Some(error) => not_readable(what, &broken_dir(error).1.message),
            None => self.candidate.not_found(what),
        }
    }
}

impl BrokerCandidate {
    /// Works like [`Host::not_found`]. Only if every log dir can be listed is `what` known to be in none.
    pub(crate) fn not_found(&self, what: &str) -> OpError {
        let mut error = OpError::usage(format!("no log dir contains {what}")).code(ErrorCode::PartitionNotFound);
        for dir in &self.broker.log_dirs.value {
            match LogDirListing::read(&RealStorage, dir) {
                Err(failure) => return not_readable(what, &failure.message()),
                Ok(listing) if listing.is_empty() => {
                    error = error.hint(format!("{} is empty. Check that its volume is mounted.", dir.display()));
                }
                Ok(_) => {}
            }
        }
        error.hint(format!("Check the name. This lists the partitions: {}", CommandLine::segments()))
    }
}

fn missing(wanted: &[TopicPartition], is_there: impl Fn(&TopicPartition) -> bool) -> Option<String> {
    let missing: Vec<String> = wanted.iter().filter(|tp| !is_there(tp)).map(ToString::to_string).collect();
    (!missing.is_empty()).then(|| missing.join(", "))
}

fn not_readable(what: &str, cause: &str) -> OpError {
    OpError::failed(format!("{what} may be in a log dir that cannot be used: {}", cause.trim_end_matches('.')))
        .code(ErrorCode::LogDirInvalid)
        .hint(format!("It is in none of the other log dirs. For the next step, run: {}", CommandLine::preflight()))
}
