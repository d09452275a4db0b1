//! Reports what limits the check of a host: unusable log dirs, an untested release, sources that could not be read, and
//! files that krescue's user may not read.
//!
//! A *finding* is one reported anomaly, and a *source* is one input of the check, such as the kernel log. `DeniedReads`
//! lists what krescue's user may not read, so that its own lack of rights is not reported as a fault of the broker.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::Host;
use super::topics::MetadataDamage;
use crate::check::facts::DeniedReads;
use crate::context::DataOrigin;
use crate::context::error::subfolder_advice;
use crate::disk::is_answering_dir;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{LogDirFacts, METADATA_LOG_DIR, Problem, SmallFile, SourceState, StartupFacts};
use crate::settings::SettingsError;
use crate::terms::{CommandLine, FileError, IoFailure, rights};

impl Host {
    /// Reports the unusable log dirs, an untested Kafka version, unreadable topic settings and a cluster that did not
    /// answer. Each finding comes with its log dir, if it has one.
    pub(crate) fn findings(&self) -> Vec<(Option<PathBuf>, Finding)> {
        let unusable_dirs = self.log_dir_errors.iter().map(|error| {
            if let Some((dir, finding)) = subfolder_finding(error) {
                return (Some(dir), finding);
            }
            let (dir, error) = dir_and_error(error);
            let finding = Finding::of_error(FindingCode::LogDir, Severity::Fatal, &error).next(
                "Mount or repair the log dir, or remove it from log.dirs. The other log dirs \
                     are still inspected.",
            );
            (dir, self.denials_without_paths().soften_if_denied(finding))
        });
        // `is_compared`: krescue's recovery was compared byte by byte with that of a real broker of this version.
        let untested_release = (!self.version.version.is_compared()).then(|| {
            let text = format!(
                "Kafka {} ({}) is outside the versions that recovery was tested with (2.8 to \
                 4.4). Its startup may behave differently.",
                self.version.version, self.version.source
            );
            let finding = Finding::new(FindingCode::ReleaseNotCompared, Severity::Routine, text)
                .next("recover --apply is refused for this version.");
            (None, finding)
        });
        let topic_settings = self.topics().findings.iter().cloned().map(|finding| (None, finding));
        let no_cluster_answer = self.cluster_error().cloned().map(|finding| (None, finding));
        unusable_dirs.chain(untested_release).chain(topic_settings).chain(no_cluster_answer).collect()
    }

    pub(crate) fn configuration_state(&self) -> SourceState {
        if self.candidate.broker.path.is_some() {
            return SourceState::Read;
        }
        SourceState::missing("The broker's configuration was not checked.", "Name server.properties with --config.")
    }

    /// Returns whether the whole metadata log could be read, even while the broker is running.
    pub(crate) fn metadata_log_state(&self) -> SourceState {
        let topics = self.topics_with_log();
        // `node` is set if a metadata log exists. Without `process.roles`, none is expected.
        let is_found = topics.node.is_some() || self.candidate.broker.process_roles.is_none();
        let is_complete = is_found && topics.damage != Some(MetadataDamage::PartLost);
        if topics.is_zookeeper || is_complete {
            return SourceState::Read;
        }
        // Kafka lets only its own user read a snapshot.
        let next = if nix::unistd::geteuid().is_root() || self.denials_without_paths().is_broker_user {
            format!("Run {} to see which part.", CommandLine::metadata_check())
        } else {
            rights::access_advice().to_owned()
        };
        SourceState::missing("A part of the metadata log could not be read.", next)
    }

    /// Returns the log dirs on whose devices the kernel has reported I/O errors.
    pub(crate) fn failing_dirs(&self) -> Vec<PathBuf> {
        if self.context().data_origin == DataOrigin::Demo {
            return Vec::new();
        }
        let metadata_dir = self.candidate.broker.metadata_dir();
        let dirs = self.log_dirs.iter().chain(metadata_dir.filter(|dir| is_answering_dir(dir)));
        dirs.filter(|dir| self.disk_errors().on_device_of(dir).is_some()).cloned().collect()
    }

    /// Returns whether the kernel log was read. It is normal that it is out of reach: most hosts show it only to root,
    /// and a container does not have it.
    pub(crate) fn kernel_log_state(&self) -> SourceState {
        if self.context().data_origin == DataOrigin::Demo {
            return SourceState::Read;
        }
        let Some(error) = &self.disk_errors().kernel_log_error else {
            return SourceState::Read;
        };
        match error.kind() {
            ErrorKind::PermissionDenied | ErrorKind::NotFound => SourceState::OutOfReach,
            _ => SourceState::missing(
                format!("Disk errors were not checked, because krescue cannot read the kernel log: {error}."),
                "Look for I/O errors in the output of dmesg.",
            ),
        }
    }

    /// Returns the log dirs in which this user may not read the dir itself, a partition dir or a small file.
    pub(crate) fn unreadable_dirs(&self, facts: &StartupFacts) -> Vec<PathBuf> {
        let is_denied = |dir| read_errors(dir).any(|error| error.failure == Some(IoFailure::DENIED));
        let dirs = facts.dirs.iter().filter(|&dir| is_denied(dir) && !self.candidate.runs_as_broker_user());
        dirs.map(|dir| dir.path.clone()).collect()
    }

    /// Returns `DeniedReads` that record only whether krescue runs as the broker's user. No partition is inspected.
    pub(crate) fn denials_without_paths(&self) -> DeniedReads {
        DeniedReads { is_broker_user: self.candidate.runs_as_broker_user(), ..DeniedReads::default() }
    }

    /// Returns the partition dirs in `problems` that krescue's user may not list. If a partition is reported as stray,
    /// the metadata log is tested too, because an unreadable one could cause that report.
    pub(crate) fn denials(&self, problems: &[Problem]) -> DeniedReads {
        let mut denials = self.denials_without_paths();
        let partitions = problems.iter().filter_map(|problem| problem.dir.as_deref().zip(problem.partition.as_deref()));
        add_denials(&mut denials, partitions);
        let has_stray = problems.iter().any(|problem| problem.finding.code == FindingCode::StrayPartition);
        if has_stray && !denials.is_broker_user {
            let mut dirs = self.candidate.broker.metadata_dir().into_iter().chain(&self.log_dirs);
            denials.metadata_log_error = dirs.find_map(|dir| listing_denied(&dir.join(METADATA_LOG_DIR)));
        }
        denials
    }
}

/// Returns the log dir that an error is about, and the error with its advice.
pub(crate) fn dir_and_error(error: &SettingsError) -> (Option<PathBuf>, FileError) {
    let dir = match error {
        SettingsError::LogDirMissing { path, .. }
        | SettingsError::LogDirDangling { path, .. }
        | SettingsError::LogDirNoDirectory { path, .. }
        | SettingsError::LogDirUnreadable { path, .. }
        | SettingsError::LogDirInSubfolder { path, .. }
        | SettingsError::LogDirIsPartition { path, .. } => Some(path.clone()),
        _ => None,
    };
    let source = std::error::Error::source(error);
    let text = error.message_with_cause();
    let message = match subfolder_advice(error) {
        Some(advice) => format!("{text}. {advice}"),
        None => text,
    };
    (dir, FileError { message, failure: source.and_then(|cause| IoFailure::of(cause.downcast_ref()?)) })
}

/// Returns the directory and the finding if `error` is about a directory that has the log dir inside it.
pub(crate) fn subfolder_finding(error: &SettingsError) -> Option<(PathBuf, Finding)> {
    let SettingsError::LogDirInSubfolder { path, .. } = error else {
        return None;
    };
    let text = format!("{error}. Its partitions were not checked.");
    let finding = Finding::new(FindingCode::LogDirInSubfolder, Severity::Fatal, text);
    Some((path.clone(), finding.next(subfolder_advice(error)?)))
}

/// Checks whether any finding is more than a harmless note.
pub(crate) fn has_problems<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> bool {
    findings.into_iter().any(|finding| finding.severity > Severity::Routine)
}

/// Adds to `denials` each of `partitions` (a log dir and a dir name) that krescue may not list. It adds none if krescue
/// runs as the broker's user, because Kafka then meets the same error.
pub(crate) fn add_denials<'a>(denials: &mut DeniedReads, partitions: impl Iterator<Item = (&'a Path, &'a str)>) {
    if denials.is_broker_user {
        return;
    }
    let paths: BTreeSet<_> = partitions.map(|(dir, name)| dir.join(name)).collect();
    denials.partition_errors.extend(paths.into_iter().filter_map(|path| Some((path.clone(), listing_denied(&path)?))));
}

fn read_errors(dir: &LogDirFacts) -> impl Iterator<Item = &FileError> {
    let checkpoints = dir.checkpoints.iter().map(|checkpoint| &checkpoint.file);
    let files = checkpoints.chain([&dir.meta]).filter_map(SmallFile::error);
    let partitions = dir.partitions.iter().filter_map(|log| log.list_error.as_ref());
    dir.listing.error().into_iter().chain(files).chain(partitions)
}

/// Returns the error's text if krescue's user may not list `dir`.
fn listing_denied(dir: &Path) -> Option<String> {
    let error = crate::disk::check_container_links(dir)
        .and_then(|()| fs::read_dir(dir))
        .err()
        .filter(|error| error.kind() == ErrorKind::PermissionDenied)?;
    Some(format!("cannot list {}: {error}", dir.display()))
}
