//! Classifies a broker's errors by what the operator must change, such as the heap, a port or a full volume.
//!
//! A *signature* is an entry of `assets/signatures.toml`: the text by which a known error is recognized, its kind, and
//! the advice. A *cause* is the text of one or more logged errors with their exceptions.

use std::sync::LazyLock;

use serde::Deserialize;

use super::failure::errors_in;

const SIGNATURES_TOML: &str = include_str!("../../../assets/signatures.toml");
static SIGNATURES: LazyLock<SignatureTable> = LazyLock::new(|| toml::from_str(SIGNATURES_TOML).unwrap_or_default());

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ErrorCauseKind {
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

impl ErrorCauseKind {
    pub(crate) fn classify(cause: &str) -> Self {
        ErrorSignature::find(cause).map_or(Self::Other, |signature| signature.kind)
    }

    /// Checks whether a full volume is among the errors of a run. Any later error may only follow from that.
    pub(crate) fn has_full_volume(cause: &str) -> bool {
        errors_in(cause).any(|error| Self::classify(error) == Self::Volume)
    }
}

pub(crate) fn paths_in(cause: &str) -> impl Iterator<Item = &std::path::Path> {
    let words = cause.split([' ', ',', ';', '(', ')', '\'', '"', '`']);
    let paths = words.filter(|word| word.starts_with('/'));
    paths.map(|word| std::path::Path::new(word.trim_end_matches(['.', ':'])))
}

/// Checks whether an error only says that a log dir had failed before, and not why.
pub(crate) fn is_about_failed_dir(cause: &str) -> bool {
    cause.contains("is already offline due to a previous IO exception")
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct SignatureTable {
    /// The stack frames that signatures refer to. Other frames are dropped from a cause.
    frames: Vec<String>,
    signature: Vec<ErrorSignature>,
}

/// A known error. It matches a text that has all parts of one list in `when`, and no part in `unless`. `is_general`
/// marks an error that is often only the result of another one, and `next` is the advice.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ErrorSignature {
    when: Vec<Vec<String>>,
    unless: Vec<String>,
    is_general: bool,
    pub(super) kind: ErrorCauseKind,
    pub(crate) next: Option<String>,
}

impl ErrorSignature {
    /// Returns the signature of an error, or of the cause of a failed startup, which lists the fatal error first.
    ///
    /// A specific signature wins over a general one. The search ends at an unknown exception: an earlier error counts
    /// only if the fatal one has no reason of its own.
    pub(crate) fn find(cause: &str) -> Option<&'static Self> {
        let mut general = None;
        for error in errors_in(cause) {
            match SIGNATURES.signature.iter().find(|signature| signature.matches(error)) {
                Some(found) if found.is_general => general = general.or(Some(found)),
                Some(found) => return Some(found),
                None if error.contains("Exception") || error.contains("Error:") => break,
                None => {}
            }
        }
        general
    }

    fn matches(&self, error: &str) -> bool {
        let has = |part: &String| error.contains(part.as_str());
        self.when.iter().any(|parts| parts.iter().all(has)) && !self.unless.iter().any(has)
    }
}

pub(super) fn needs_frame(frame: &str) -> bool {
    SIGNATURES.frames.iter().any(|needed| frame.contains(needed.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_signature_is_hidden_by_an_earlier_one() {
        let all = toml::from_str::<SignatureTable>(SIGNATURES_TOML).unwrap().signature;
        for (at, signature) in all.iter().enumerate() {
            assert!(!signature.when.is_empty(), "{signature:?}");
            for error in signature.when.iter().map(|parts| parts.join(" ")) {
                let first = all.iter().position(|signature| signature.matches(&error));
                assert_eq!(first, Some(at), "{error}");
            }
        }
    }
}
