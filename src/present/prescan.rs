//! The report of one pass of `prescan`. Scripts rely on its field names.

use serde::Serialize;

use super::text::{bytes, plural};
use crate::format::quantity::counted;
use crate::plan::saved_scan::{SavedScanUse, UnusedReason};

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

/// Says how much the saved scan spared, if anything. `full_scan` says how to read it.
pub(crate) fn skipped_text(used: &SavedScanUse, full_scan: &str) -> Option<String> {
    let skipped = bytes(used.skipped_bytes?.get());
    Some(format!("Skipped {skipped} that prescan had checked. For a full scan, {full_scan}"))
}

/// Says what was read in spite of `prescan`, with a sentence for each reason.
pub(crate) fn unused_text(used: &SavedScanUse) -> Option<String> {
    let sentences = used.unused_scans.iter().map(|unused| {
        let cause = match unused.reason {
            UnusedReason::Requested => "a full read was requested",
            UnusedReason::ReadOnly => "this run may not write to its state dir",
            UnusedReason::DiskError => "the disk has had an error",
            UnusedReason::Unsupported => "the file system cannot prove that a file is unchanged",
            UnusedReason::Untrusted => "it is unreadable, or another user could have written it",
            UnusedReason::OtherFormat => "it has the format of another release, so restart prescan",
            UnusedReason::Corrupt => "it is corrupt",
            UnusedReason::SettingsChanged => "it was made with other index settings",
            UnusedReason::SegmentChanged => "the scanned batches were truncated or replaced",
            UnusedReason::Disproved => "another read has put it in doubt",
            UnusedReason::BatchesNeeded => "a repair or a check needed the batches themselves",
            UnusedReason::NotSaved => "prescan had not saved one",
        };
        format!(
            "Read {} of {} without the saved scan: {cause}.",
            bytes(unused.bytes),
            counted(unused.segments, "segment")
        )
    });
    sentences.reduce(|all, next| all + " " + &next)
}
