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
        let recovered = self.scan.as_ref()?.partitions().filter(|it| it.verdict.is_applied());
        let saved = stored.bytes.min(recovered.map(unflushed_bytes).sum());
        if saved < MIN_SAVED_BYTES {
            return None;
        }
        let mut step = self.step(Request::Recover(Recovery::handing_over_clean()));
        let plan = match self.trial(&step) {
            Err(refusal) if refusal.shortage.is_some() => {
                step = step.without_backup()?;
                self.trial(&step)
            }
            tried => tried,
        };
        plan.ok()??;
        let action = faster_recovery(saved, stored.bytes_per_second);
        Some(step.propose(&action, Some(FindingCode::UncleanStop.name())))
    }
}

/// Returns the bytes that startup reads. It stops at the zeros of a preallocated segment.
fn unflushed_bytes(log: &PartitionPlan) -> u64 {
    let scanned = log.segments.iter().filter(|it| it.scanned);
    scanned.filter_map(|it| it.valid_bytes).sum()
}
