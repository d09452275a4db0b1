//! Looks errors up in `assets/signatures.toml`, the one table of known errors.

use std::sync::LazyLock;

use serde::Deserialize;

use super::cause_kind::CauseKind;
use super::failure::errors_in;

const SOURCE: &str = include_str!("../../../assets/signatures.toml");
static TABLE: LazyLock<Table> = LazyLock::new(|| toml::from_str(SOURCE).unwrap_or_default());

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    frames: Vec<String>,
    signature: Vec<Signature>,
}

/// A known error. The head of the table describes the fields.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Signature {
    when: Vec<Vec<String>>,
    unless: Vec<String>,
    is_general: bool,
    pub(super) kind: CauseKind,
    pub(crate) next: Option<String>,
}

impl Signature {
    /// Returns the signature of an error, or of the cause of a failed startup. An earlier error counts only if the fatal
    /// one has no reason of its own.
    pub(crate) fn of(cause: &str) -> Option<&'static Self> {
        let mut general = None;
        for error in errors_in(cause) {
            match TABLE.signature.iter().find(|signature| signature.matches(error)) {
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

/// Checks whether a signature needs this stack frame.
pub(super) fn needs_frame(frame: &str) -> bool {
    TABLE.frames.iter().any(|needed| frame.contains(needed.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_signature_is_hidden_by_an_earlier_one() {
        let all = toml::from_str::<Table>(SOURCE).unwrap().signature;
        for (at, signature) in all.iter().enumerate() {
            assert!(!signature.when.is_empty(), "{signature:?}");
            for error in signature.when.iter().map(|parts| parts.join(" ")) {
                let first = all.iter().position(|signature| signature.matches(&error));
                assert_eq!(first, Some(at), "{error}");
            }
        }
    }
}
