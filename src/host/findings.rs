//! What opening a host has found: unusable log dirs, an untested release, and sources that could not be read.

use std::path::PathBuf;

use super::Host;
use crate::context::error::subfolder_advice;
use crate::log::{Finding, FindingCode, Severity};
use crate::settings::SettingsError;
use crate::terms::{FileError, IoFailure};

impl Host {
    /// Returns the findings of opening the host, each with its log dir if it has one.
    pub(crate) fn findings(&self) -> Vec<(Option<PathBuf>, Finding)> {
        let broken = self.broken.iter().map(|error| {
            if let Some((dir, finding)) = subfolder_finding(error) {
                return (Some(dir), finding);
            }
            let (dir, error) = broken_dir(error);
            let finding = Finding::of_error(FindingCode::LogDir, Severity::Fatal, &error).next(
                "Mount or repair the log dir, or remove it from log.dirs. The other log dirs \
                     are still inspected.",
            );
            (dir, self.user_denials().judged(finding))
        });
        let release = (!self.version.version.is_compared()).then(|| {
            let text = format!(
                "Kafka {} ({}) is outside the versions that recovery was tested with (2.8 to \
                 4.4). Its startup may behave differently.",
                self.version.version, self.version.source
            );
            let finding = Finding::new(FindingCode::ReleaseNotCompared, Severity::Routine, text)
                .next("recover --apply is refused for this version.");
            (None, finding)
        });
        let topics = self.topics().findings.iter().cloned().map(|finding| (None, finding));
        let silence = self.cluster_error().cloned().map(|finding| (None, finding));
        broken.chain(release).chain(topics).chain(silence).collect()
    }
}

/// Returns the log dir that an error is about, and the error with its advice.
pub(crate) fn broken_dir(error: &SettingsError) -> (Option<PathBuf>, FileError) {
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
    let text = match source {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    };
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
