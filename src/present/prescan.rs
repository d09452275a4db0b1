//! The report of one pass of `prescan`. Scripts rely on its field names.

use serde::Serialize;

use super::text::{bytes, plural};

/// What one pass has done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct PassReport {
    /// The end of the pass, in RFC 3339 format.
    pub(crate) time: String,
    pub(crate) partitions: u64,
    /// The bytes that this pass has checked for the first time.
    pub(crate) scanned_bytes: u64,
    /// The unflushed bytes that the saved scan does not cover, if they are known.
    pub(crate) unscanned_bytes: Option<u64>,
    pub(crate) duration_ms: u64,
    pub(crate) sync_ms: u64,
    pub(crate) problems: Vec<PassProblem>,
}

/// A log dir that a pass has left out, wholly or in part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct PassProblem {
    pub(crate) dir: String,
    pub(crate) reason: &'static str,
    pub(crate) text: String,
}

impl PassReport {
    /// Returns the report as one line, without its problems.
    pub(crate) fn text(&self) -> String {
        format!(
            "{} Scanned {} of {} in {} ms. Unscanned: {}.",
            self.time,
            bytes(self.scanned_bytes),
            plural(self.partitions, "partition", "partitions"),
            self.duration_ms,
            self.unscanned_bytes.map_or_else(|| "unknown".to_owned(), bytes),
        )
    }
}
