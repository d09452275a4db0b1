//! The text about the cost of a recovery after a crash: what it would read, and how long that would take. `krescue
//! prescan` checks a running broker's new batches in repeated *passes*, and keeps the result as a *saved scan*, so that
//! a recovery can skip them. A recovery also reads less if only the process has crashed, and not the host.

use std::path::PathBuf;

use serde::Serialize;

use super::text::{self, bytes, plural};
use crate::format::quantity::counted;
use crate::log::FullReadReason;
use crate::plan::saved_scan::{SavedScanUse, UnusedReason};
use crate::terms::{CommandLine, Timestamp};

/// After ten default intervals without a pass, `prescan` has probably stopped.
const STALE_SECONDS: u64 = 600;

/// One pass over the log dirs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct PassReport {
    /// The end of the pass, in RFC 3339 format.
    pub(crate) time: String,
    pub(crate) partitions: u64,
    /// The bytes that this pass has checked for the first time.
    pub(crate) scanned_bytes: u64,
    /// The unflushed bytes that the saved scan does not cover yet. It is `None` if a log dir was skipped or unreadable.
    pub(crate) unscanned_bytes: Option<u64>,
    pub(crate) duration_ms: u64,
    /// How much of the pass's `duration_ms` it spent syncing the log dirs to disk.
    pub(crate) sync_ms: u64,
    pub(crate) problems: Vec<PassProblem>,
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

/// A log dir that a pass has left out, wholly or in part. `krescue explain prescan` describes each `reason`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct PassProblem {
    pub(crate) dir: String,
    pub(crate) reason: &'static str,
    pub(crate) text: String,
}

/// Says how much was read, if krescue skipped batches because it could prove that only the process had crashed.
pub(crate) fn crash_reads_text(scan_use: &SavedScanUse) -> Option<String> {
    let reads = scan_use.process_crash.as_ref().filter(|reads| reads.unchecked_bytes > 0)?;
    let skipped = reads.unchecked_bytes + scan_use.skipped_bytes.map_or(0, std::num::NonZeroU64::get);
    let read = reads.unflushed_bytes.saturating_sub(skipped);
    Some(format!("Read {} of {}, because only the process crashed.", bytes(read), bytes(reads.unflushed_bytes)))
}

/// Says how much a recovery did not read, if anything. `full_scan_advice` follows "For a full scan,".
pub(crate) fn skipped_text(scan_use: &SavedScanUse, full_scan_advice: &str) -> Option<String> {
    let after_crash = crash_reads_text(scan_use).map(|text| text + " The rest can be checked after the start.");
    let by_prescan =
        scan_use.skipped_bytes.map(|skipped| format!("Skipped {} that prescan had checked.", bytes(skipped.get())));
    let skipped = after_crash.into_iter().chain(by_prescan).reduce(|all, next| all + " " + &next)?;
    Some(format!("{skipped} For a full scan, {full_scan_advice}"))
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
pub(crate) fn full_reads_text(scan_use: &SavedScanUse) -> Option<String> {
    let sentences = scan_use.unused_scans.iter().map(|unused| {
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
    let full_reads = scan_use.process_crash.iter().flat_map(|reads| &reads.full_reads).map(|reads| {
        let segments = counted(reads.segments, "segment");
        format!("Read all {} of {segments}, because {}.", bytes(reads.bytes), full_read_cause(reads.reason))
    });
    sentences.chain(full_reads).reduce(|all, next| all + " " + &next)
}

/// The bytes that a recovery reads, and its estimated time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RecoveryCost {
    pub(crate) bytes: u64,
    pub(crate) seconds: u64,
}

impl RecoveryCost {
    pub(crate) fn text(self) -> String {
        format!("{}, {}", bytes(self.bytes), text::duration(self.seconds))
    }
}

/// What a recovery must still read despite a saved scan, and when `prescan` last updated that scan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SavedScanCost {
    pub(crate) remaining: RecoveryCost,
    pub(crate) last_pass: Timestamp,
}

impl SavedScanCost {
    pub(crate) fn age_seconds(self, now: Timestamp) -> u64 {
        u64::try_from(now.0.saturating_sub(self.last_pass.0) / 1000).unwrap_or(0)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CrashCost {
    pub(crate) dir: PathBuf,
    pub(crate) kafka_alone: RecoveryCost,
    /// `None` if the log dir has no saved scan that this user's recovery would use.
    pub(crate) saved_scan: Option<SavedScanCost>,
}

impl CrashCost {
    pub(crate) fn unscanned_bytes(&self) -> u64 {
        self.saved_scan.map_or(self.kafka_alone, |scan| scan.remaining).bytes
    }
}

/// Says how to shorten the recovery, unless `prescan` is running.
pub(crate) fn faster_recovery_hint(costs: &[CrashCost], now: Timestamp) -> Option<String> {
    let mut scans = costs.iter().filter_map(|cost| cost.saved_scan);
    scans
        .all(|scan| scan.age_seconds(now) > STALE_SECONDS)
        .then(|| format!("To recover sooner, run {} or lower segment.bytes.", CommandLine::prescan()))
}
