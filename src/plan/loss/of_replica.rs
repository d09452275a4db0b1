//! Derives the entries of a loss account for a whole replica.

use super::{Cause, Copies, Count, Holders, LossEntry, RecordState, is_dense, span};
use crate::plan::PartitionPlan;
use crate::plan::copy_proof::CopyProof;
use crate::terms::Offset;

/// Returns the entry of a replica that is set aside, and a second one for the records that its leader lacks.
///
/// `end` is the offset after its acknowledged records, if that is known.
pub(super) fn set_aside(log: &PartitionPlan, holders: &Holders, bytes: u64, end: Option<Offset>) -> Vec<LossEntry> {
    let first = log.segments.first().map(|segment| segment.base_offset);
    let entry = LossEntry::new(&log.dir_name, (first, None), Cause::Plan, RecordState::Replica);
    let first = first.unwrap_or_default();
    let mut entry = LossEntry {
        bytes,
        other_copies: match end {
            Some(end) => holders.copies_of_tail(first, end),
            None => holders.copies_of_range(),
        },
        ..entry
    };
    let same_until = holders.proof.map(CopyProof::same_until);
    let Some(cut) = same_until.filter(|offset| first < *offset && Some(*offset) < end) else {
        return vec![entry];
    };
    (entry.last_offset, entry.other_copies) = (Some(cut.plus(-1)), Copies::Proved);
    let offsets = if is_dense(log) { end.map_or(0, |end| span(cut, end)) } else { 0 };
    let only_here = LossEntry {
        count: Count::at_least(offsets),
        other_copies: Copies::None,
        ..LossEntry::new(&log.dir_name, (Some(cut), None), Cause::Plan, RecordState::Valid)
    };
    vec![entry, only_here]
}
