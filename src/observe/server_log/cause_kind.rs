//! Sorts a broker's errors by what must change.

use serde::Deserialize;

use super::signature::Signature;

/// What an error is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CauseKind {
    Heap,
    OpenFiles,
    MapCount,
    /// A setting, or a file that a setting names.
    Config,
    /// The port of a listener was taken.
    Port,
    /// Another process held the lock of a log dir.
    Lock,
    /// A volume was full.
    Volume,
    /// The broker's user could not access a file.
    Access,
    /// The names or the small files in a log dir, or the metadata log.
    Files,
    /// The port of a `-javaagent` was taken.
    AgentPort,
    /// The controllers refused the broker, or could not be reached.
    Registration,
    /// A running node has no active controller.
    LostQuorum,
    /// A write was refused because of `min.insync.replicas`.
    MinIsr,
    /// A peer sent TLS to a plaintext listener.
    TlsOnPlaintext,
    /// A coordinator could not decode its partition of `__transaction_state` or `__consumer_offsets`.
    CoordinatorState,
    #[default]
    Other,
}

impl CauseKind {
    /// Returns the kind of an error with its exceptions.
    pub(crate) fn of(cause: &str) -> Self {
        Signature::of(cause).map_or(Self::Other, |signature| signature.kind)
    }

    /// Checks whether a full volume is among the errors of a run. Any later error may only follow from that.
    pub(crate) fn has_full_volume(cause: &str) -> bool {
        super::errors_in(cause).any(|error| Self::of(error) == Self::Volume)
    }
}

/// Returns the absolute paths in a cause.
pub(crate) fn paths_in(cause: &str) -> impl Iterator<Item = &std::path::Path> {
    let words = cause.split([' ', ',', ';', '(', ')', '\'', '"', '`']);
    let paths = words.filter(|word| word.starts_with('/'));
    paths.map(|word| std::path::Path::new(word.trim_end_matches(['.', ':'])))
}

/// Checks whether an error only says that a log dir had failed before, and not why.
pub(crate) fn is_about_failed_dir(cause: &str) -> bool {
    cause.contains("is already offline due to a previous IO exception")
}
