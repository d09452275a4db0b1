//! Checks a broker's log dirs: which of them answer, which may be changed, and whether a missing partition is really in
//! none of them.
//!
//! A log dir whose disk hangs is excluded before anything else touches it. A directory may be changed only if its files
//! show that it is a log dir, so that a wrong path cannot damage other data.

use std::path::{Path, PathBuf};

use super::{BrokerCandidate, Host, dir_and_error};
use crate::context::{ErrorCode, OpError};
use crate::disk::{CHECK_LOG_DIRS_HINT, LogDirListing, RealStorage, is_log_dir, not_a_log_dir_text, watch_log_dirs};
use crate::engine::is_unlisted_log_dir;
use crate::plan::RecoveryPlan;
use crate::plan::preflight::Problem;
use crate::settings::{CheckedLogDirs, SettingsError, Sourced, check_log_dirs};
use crate::terms::{CommandLine, TopicPartition};

/// Checks the log dirs. One whose disk does not answer is broken, like one that cannot be read.
pub(crate) fn check_log_dirs_with_timeout(log_dirs: &Sourced<Vec<PathBuf>>) -> Result<CheckedLogDirs, SettingsError> {
    let hung = watch_log_dirs(&log_dirs.value);
    let mut answering = log_dirs.clone();
    answering.value.retain(|dir| hung.iter().all(|hung_dir| hung_dir.path != *dir));
    // `check_log_dirs` would report an empty list as a missing setting.
    let mut checked = if answering.value.is_empty() && !hung.is_empty() {
        CheckedLogDirs { usable: Vec::new(), errors: Vec::new() }
    } else {
        check_log_dirs(&answering)?
    };
    checked.errors.extend(hung.into_iter().map(|error| SettingsError::LogDirUnreadable {
        path: error.path,
        origin: log_dirs.source.clone(),
        source: error.source,
    }));
    Ok(checked)
}

impl Host {
    /// Checks whether `dir` can be read, but has none of the files that prove it to be a log dir.
    pub(crate) fn lacks_kafka_files(&self, dir: &Path) -> bool {
        matches!(is_log_dir(self.disk(), dir, self.log_dirs_named_by), Ok(false))
    }

    /// Refuses a directory that is not provably a log dir.
    pub(crate) fn check_log_dir(&self, dir: &Path) -> Result<(), OpError> {
        if self.lacks_kafka_files(dir) {
            return Err(OpError::refused(not_a_log_dir_text(dir))
                .code(ErrorCode::LogDirInvalid)
                .hint(CHECK_LOG_DIRS_HINT));
        }
        Ok(())
    }

    /// Removes the automatic fixes from the problems of a directory that is not provably a log dir.
    pub(crate) fn withhold_fixes(&self, problems: &mut [Problem]) {
        for problem in problems.iter_mut().filter(|problem| !problem.fixes.is_empty()) {
            if let Some(dir) = problem.dir.as_deref().filter(|dir| self.lacks_kafka_files(dir)) {
                problem.finding.next = format!("{}. {CHECK_LOG_DIRS_HINT}", not_a_log_dir_text(dir));
                problem.fixes.clear();
            }
        }
    }

    pub(crate) fn check_selected_in_plan(
        &self,
        selected: &[TopicPartition],
        plan: &RecoveryPlan,
    ) -> Result<(), OpError> {
        let is_in_plan = |tp: &TopicPartition| plan.partitions().any(|log| log.topic_partition.as_ref() == Some(tp));
        let Some(names) = missing_names(selected, is_in_plan) else {
            return Ok(());
        };
        // "Unlisted" means that the plan could not read the dir as a log dir. If it is only empty, it hides nothing.
        let is_empty = |dir: &Path| LogDirListing::read(self.disk(), dir).is_ok_and(|listing| listing.is_empty());
        let unreadable = plan.log_dirs.iter().filter(|dir| is_unlisted_log_dir(dir) && !is_empty(&dir.path));
        let cause = unreadable.flat_map(|dir| &dir.findings).next();
        Err(cause.map_or_else(|| self.not_found_error(&names), |finding| unusable_dir_error(&names, &finding.text)))
    }

    /// Fails with [`Self::not_found_error`] unless each selected partition `exists`.
    pub(crate) fn check_selected_exist(
        &self,
        selected: &[TopicPartition],
        exists: impl Fn(&TopicPartition) -> bool,
    ) -> Result<(), OpError> {
        missing_names(selected, exists).map_or(Ok(()), |names| Err(self.not_found_error(&names)))
    }

    /// Returns the error for the missing topics or partitions `what`. An unusable log dir is blamed first.
    pub(crate) fn not_found_error(&self, what: &str) -> OpError {
        match self.log_dir_errors.first() {
            Some(error) => unusable_dir_error(what, &dir_and_error(error).1.message),
            None => self.candidate.not_found_error(what),
        }
    }
}

impl BrokerCandidate {
    /// Works like [`Host::not_found_error`]. Only if every log dir can be listed is `what` known to be in none.
    pub(crate) fn not_found_error(&self, what: &str) -> OpError {
        let mut error = OpError::usage(format!("no log dir contains {what}")).code(ErrorCode::PartitionNotFound);
        for dir in &self.broker.log_dirs.value {
            match LogDirListing::read(&RealStorage, dir) {
                Err(failure) => return unusable_dir_error(what, &failure.message()),
                Ok(listing) if listing.is_empty() => {
                    error = error.hint(format!("{} is empty. Check that its volume is mounted.", dir.display()));
                }
                Ok(_) => {}
            }
        }
        error.hint(format!("Check the name. This lists the partitions: {}", CommandLine::segments()))
    }
}

fn missing_names(selected: &[TopicPartition], exists: impl Fn(&TopicPartition) -> bool) -> Option<String> {
    let missing: Vec<String> = selected.iter().filter(|tp| !exists(tp)).map(ToString::to_string).collect();
    (!missing.is_empty()).then(|| missing.join(", "))
}

fn unusable_dir_error(what: &str, cause: &str) -> OpError {
    OpError::failed(format!("{what} may be in a log dir that cannot be used: {}", cause.trim_end_matches('.')))
        .code(ErrorCode::LogDirInvalid)
        .hint(format!("It is in none of the other log dirs. For the next step, run: {}", CommandLine::preflight()))
}
