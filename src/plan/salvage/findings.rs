//! Writes the messages of a salvage, which repairs each damaged range of a partition by copying, correcting or dropping
//! it. They describe each repair, and what consumers, producers and other replicas will notice. A *donor* is the
//! replica or backup that is copied from, and a *run* is the first and last of some consecutive offsets.

use std::fmt::Write as _;

use super::{RangeRepair, RestoredMarker, Salvage, SalvagedRange, TransactionOutcome, offsets_in_runs};
use crate::format::quantity::{counted, size_text};
use crate::log::{Correction, Finding, FindingCode, Severity};
use crate::terms::{CommandLine, Offset, Position};

/// How many runs of offsets a sentence names.
const MAX_RUNS: usize = 8;

/// The facts about a log that decide what its clients notice.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct ClientEffects<'a> {
    pub(crate) topic: &'a str,
    pub(crate) is_compacted: bool,
    /// Whether a dropped range can have held records of a transaction.
    pub(crate) splits_transactions: bool,
    /// Whether a dropped range can have held the last batch of an idempotent producer that no snapshot knows.
    pub(crate) loses_sequences: bool,
    /// The new log end offset, if the end of the log is dropped.
    pub(crate) assumed_end: Option<Offset>,
    /// The other brokers with a replica; `None` if they are unknown.
    pub(crate) others: Option<&'a [i32]>,
}

pub(crate) fn salvage_findings(salvage: &Salvage, effects: &ClientEffects<'_>) -> Vec<Finding> {
    let mut findings: Vec<_> = salvage.ranges.iter().map(|range| range_finding(salvage, range)).collect();
    let effect = |text: String| Finding::new(FindingCode::SalvageEffect, Severity::Warning, text);
    for rewrite in salvage.rewrites.iter().filter(|rewrite| !rewrite.unreadable.is_empty()) {
        let bytes = rewrite.unreadable.iter().map(|range| range.end - range.start).sum();
        let text = format!(
            "The disk cannot read {} of this segment. No backup can be complete, so the original file is kept.",
            size_text(bytes)
        );
        findings.push(effect(text).file(&rewrite.file).next(format!(
            "Check the kernel log, and replace the disk. {} copies its partitions to another one.",
            CommandLine::evacuate()
        )));
    }
    let is_unproven = |range: &SalvagedRange| matches!(range.repair, RangeRepair::Copy { is_proven: false, .. });
    if effects.is_compacted && salvage.ranges.iter().any(is_unproven) {
        findings.push(effect(
            "No checksum survived in a copied range. If the donor was compacted differently, an older value can return."
                .to_owned(),
        ));
    }
    let lost = salvage.lost_offsets();
    if lost.is_empty() {
        let text = "No record is lost. Consumers, producers and other replicas notice nothing.";
        findings.push(effect(text.to_owned()));
        return findings;
    }
    findings.extend(loss_effects(&lost, effects).into_iter().map(effect));
    findings.push(if effects.others == Some(&[]) {
        let text = "This is the only replica. A new follower copies the gap.";
        Finding::new(FindingCode::LastInSyncCopy, Severity::Warning, text)
    } else {
        effect("You stated that no replica has the lost records. Kafka does not fetch them if one does.".to_owned())
    });
    findings
}

fn loss_effects(lost: &[[Offset; 2]], effects: &ClientEffects<'_>) -> Vec<String> {
    let compaction = match effects.topic {
        "__consumer_offsets" => "A group whose latest commit is lost goes back to its previous offset.",
        "__transaction_state" => "A transaction whose latest state is lost goes back to its previous state.",
        _ => {
            "The topic is compacted. Where a lost record was the latest of its key or a tombstone, an older value returns."
        }
    };
    let transactions = "A transaction that had records in a dropped range is no longer atomic: consumers get the rest of \
                        it. Its producer may have to abort once.";
    let producers = "An idempotent producer whose last batch is lost gets OUT_OF_ORDER_SEQUENCE_NUMBER. Java clients \
                     continue. librdkafka clients fail and must be restarted.";
    let end = effects.assumed_end.map(|end| {
        format!(
            "The end of the log is lost. New records start at offset {end}, the highest that a checkpoint or snapshot \
             shows. The true end may have been higher."
        )
    });
    let texts = [
        Some(format!("Consumers skip {} without an error.", runs_text(lost))),
        effects.is_compacted.then(|| compaction.to_owned()),
        effects.splits_transactions.then(|| transactions.to_owned()),
        effects.loses_sequences.then(|| producers.to_owned()),
        (!effects.loses_sequences && !effects.splits_transactions).then(|| "Producers continue.".to_owned()),
        end,
    ];
    texts.into_iter().flatten().collect()
}

fn range_finding(salvage: &Salvage, range: &SalvagedRange) -> Finding {
    let size = size_text(range.len);
    let place =
        range.offsets.map_or("between two batches".to_owned(), |offsets| format!("at {}", offsets_text(offsets)));
    let lost = range.lost_runs(salvage.log_start);
    let text = match &range.repair {
        RangeRepair::Copy { donor, .. } => format!("Copies the batches {place} from {donor}."),
        RangeRepair::Correct { corrections } if corrections.is_empty() => {
            format!("Rewrites the batch {place}. Its checksum shows that its unreadable bytes were zeros.")
        }
        RangeRepair::Correct { corrections } => {
            let changes: Vec<_> = corrections.iter().map(|correction| correction_text(*correction)).collect();
            let mut text = format!("Corrects the batch {place}: {}.", changes.join(", "));
            if corrections.iter().any(|correction| matches!(correction, Correction::Bit { .. })) {
                let chance = chance_text(range.len);
                let _ = write!(text, " Other damage looks like one bit with a chance of {chance}.");
            }
            text
        }
        RangeRepair::Drop { markers } => {
            let mut text = if range.len == 0 {
                format!("Marks the missing batches {place} as a gap.")
            } else {
                format!("Drops {size} of damaged bytes {place}.")
            };
            if !lost.is_empty() {
                // Unless `is_exact`, some lost offsets were markers or had been compacted away.
                let bound = if salvage.is_exact { "" } else { "up to " };
                let records = counted(offsets_in_runs(&lost), "record");
                let _ = write!(text, " This loses {bound}{records}: {}.", runs_text(&lost));
            }
            text.extend(markers.iter().map(marker_text));
            text
        }
    };
    let finding = if lost.is_empty() {
        Finding::new(FindingCode::RangeRepaired, Severity::Warning, text)
    } else {
        Finding::new(FindingCode::RangeDropped, Severity::Loss, text).loses(range.len, Some(offsets_in_runs(&lost)))
    };
    Finding { offset: range.offsets.map(|[first, _]| first), ..finding.file(&range.file).at(Position(range.position)) }
}

fn correction_text(correction: Correction) -> String {
    match correction {
        Correction::BaseOffset { from, to } => format!("base offset {from} becomes {to}"),
        Correction::Length { from, to } => format!("length {from} becomes {to}"),
        Correction::LeaderEpoch { from, to } => format!("leader epoch {from} becomes {to}"),
        Correction::Magic { from, to } => format!("magic {from} becomes {to}"),
        Correction::Bit { byte, bit } => format!("bit {bit} of byte {byte} is flipped"),
    }
}

fn marker_text(marker: &RestoredMarker) -> String {
    let kind = match marker.outcome {
        TransactionOutcome::Commit => "COMMIT",
        TransactionOutcome::Abort => "ABORT",
    };
    // `is_decided` means that the operator chose the outcome, because no file shows it.
    let basis = match (marker.is_decided, marker.outcome) {
        (false, _) => String::new(),
        (true, TransactionOutcome::Commit) => ", as you decided".to_owned(),
        (true, TransactionOutcome::Abort) => format!(
            ", as you decided. Consumers with read_committed skip its records from offset {0}. If you know that it \
             was committed, use --transaction {0}=commit",
            marker.first_offset
        ),
    };
    format!(" Writes the {kind} marker of producer {} at offset {}{basis}.", marker.producer_id, marker.offset)
}

/// Returns the chance that random damage in a batch of `size` bytes is taken for one flipped bit: each of its
/// `8 * size` bits explains one of the 2^32 values of the CRC.
pub(super) fn chance_text(size: u64) -> String {
    format!("1 in {}", (1_u64 << 29) / size.max(1))
}

/// Returns `offset 7` or `offsets 7 to 9`.
pub(crate) fn offsets_text(run: [Offset; 2]) -> String {
    runs_text(&[run])
}

/// Returns `offsets 7, 10 to 12`.
pub(crate) fn runs_text(runs: &[[Offset; 2]]) -> String {
    let named = runs
        .iter()
        .take(MAX_RUNS)
        .map(|[first, last]| if first == last { first.to_string() } else { format!("{first} to {last}") });
    let noun = if offsets_in_runs(runs) == 1 { "offset" } else { "offsets" };
    let mut text = format!("{noun} {}", named.collect::<Vec<_>>().join(", "));
    if let Some(rest) = runs.get(MAX_RUNS..).filter(|rest| !rest.is_empty()) {
        let _ = write!(text, " and {} more", offsets_in_runs(rest));
    }
    text
}

/// Returns `Broker 1` or `Brokers 1 and 2`.
pub(super) fn brokers_text(brokers: &[i32]) -> String {
    let ids: Vec<_> = brokers.iter().map(ToString::to_string).collect();
    match ids.split_last() {
        Some((last, first)) if !first.is_empty() => format!("Brokers {} and {last}", first.join(", ")),
        _ => format!("Broker {}", ids.concat()),
    }
}
