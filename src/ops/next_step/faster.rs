//! The recovery of an undamaged broker, which spares Kafka a second pass over what the check has scanned.

use super::{Advisor, Proposal};
use crate::log::FindingCode;
use crate::ops::offline::request::{Recovery, Request};
use crate::plan::PartitionPlan;
use crate::present::next_step::faster_recovery;

/// Kafka reads less than this in about the time that an operator needs to confirm a plan.
const MIN_SAVED_BYTES: u64 = 1_000_000_000;

impl Advisor<'_> {
    /// Proposes the recovery if it saves time. It is optional, so no step is spent on removing an obstacle to it.
    pub(super) fn faster_than_start(&mut self) -> Option<Proposal> {
        // What is not stored, the recovery would have to read in Kafka's place.
        let stored = self.host.stored_scan();
        let scan = self.scan.as_ref()?;
        let recovered = || scan.partitions().filter(|log| log.verdict.is_applied());
        let skipped: u64 = recovered().map(PartitionPlan::skipped_bytes).sum();
        let saved = (stored.bytes + skipped).min(recovered().map(unflushed_bytes).sum());
        // Kafka's own recovery would truncate at any damage in the skipped batches, so no saving is too small then.
        if saved < MIN_SAVED_BYTES && skipped == 0 {
            return None;
        }
        let mut step = self.step(Request::Recover(Recovery::default()));
        let plan = match self.trial(&step) {
            Err(refusal) if refusal.shortage.is_some() => {
                step = step.without_backup()?;
                self.trial(&step)
            }
            tried => tried,
        };
        plan.ok()??;
        let bytes_per_second = if skipped == 0 { stored.bytes_per_second } else { None };
        let action = faster_recovery(saved, bytes_per_second);
        Some(step.propose(&action, Some(FindingCode::UncleanStop.name())))
    }
}

/// Returns the bytes that startup reads. It stops at the zeros of a preallocated segment.
fn unflushed_bytes(log: &PartitionPlan) -> u64 {
    let scanned = log.segments.iter().filter(|segment| segment.scanned);
    scanned.filter_map(|segment| segment.valid_bytes).sum()
}
