//! The report of one pass of `prescan`, whose field names scripts rely on, and the text on the reads that were spared.

use serde::Serialize;

use super::text::{bytes, plural};
use crate::format::quantity::counted;
use crate::log::FullReadReason;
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

/// Says how much was read, if the proof of a process crash has spared anything.
pub(crate) fn crash_reads_text(used: &SavedScanUse) -> Option<String> {
    let reads = used.process_crash.as_ref().filter(|reads| reads.unchecked_bytes > 0)?;
    let spared = reads.unchecked_bytes + used.skipped_bytes.map_or(0, std::num::NonZeroU64::get);
    let read = reads.unflushed_bytes.saturating_sub(spared);
    Some(format!("Read {} of {}, because only the process crashed.", bytes(read), bytes(reads.unflushed_bytes)))
}

/// Says how much was skipped, if anything. `full_scan` says how to read it.
pub(crate) fn skipped_text(used: &SavedScanUse, full_scan: &str) -> Option<String> {
    let after_crash = crash_reads_text(used).map(|text| text + " The rest can be checked after the start.");
    let by_prescan =
        used.skipped_bytes.map(|skipped| format!("Skipped {} that prescan had checked.", bytes(skipped.get())));
    let skipped = after_crash.into_iter().chain(by_prescan).reduce(|all, next| all + " " + &next)?;
    Some(format!("{skipped} For a full scan, {full_scan}"))
}

fn full_read_cause(reason: FullReadReason) -> &'static str {
    match reason {
        FullReadReason::Unsupported => "the file system does not show here that only the process crashed",
        FullReadReason::Remounted => "the broker may have written before the volume was last mounted",
        FullReadReason::DiskError => "the disk has had an error",
        FullReadReason::FilesChanged => "the files are new or copied, or were changed after the crash",
        FullReadReason::Interrupted => "Kafka was replacing, truncating or recovering files",
        FullReadReason::Mismatch => "the indexes do not prove the rest",
        FullReadReason::Damage => "krescue has seen signs of damage",
        FullReadReason::Transactions => "transactions need every batch",
        FullReadReason::PlainProducers => "a producer is not idempotent",
        FullReadReason::ManyProducers => "some producers have written only now and then",
    }
}

/// Says what was read in spite of `prescan` or of a process crash, with a sentence for each reason.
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
    let full_reads = used.process_crash.iter().flat_map(|reads| &reads.full_reads).map(|reads| {
        let segments = counted(reads.segments, "segment");
        format!("Read all {} of {segments}, because {}.", bytes(reads.bytes), full_read_cause(reads.reason))
    });
    sentences.chain(full_reads).reduce(|all, next| all + " " + &next)
}
