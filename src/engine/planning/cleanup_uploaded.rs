//! Describes the deletion of local segments that are in tiered storage.
//!
//! Kafka finds a remote segment through the log start offset and the leader epochs. Both checkpoints therefore stay as
//! they are, as they do when Kafka applies `local.retention.ms`.

use crate::log::{Finding, FindingCode, Severity};
use crate::plan::PartitionPlan;
use crate::plan::cleanup::{Deletion, DeletionCost, FreeableSegment};

/// Adds the finding about the deleted `segments` to `plan`, and returns their totals.
pub(super) fn uploaded_deletion(plan: &mut PartitionPlan, segments: &[FreeableSegment]) -> Deletion {
    if let Some((first, last)) = segments.first().zip(segments.last()) {
        let text = format!(
            "The local copy of offsets {} to {} will be deleted. Kafka has uploaded them, and consumers will read them \
             from tiered storage. The log start offset stays.",
            first.base_offset,
            last.next_offset.plus(-1)
        );
        let finding = Finding::new(FindingCode::TieredStorage, Severity::Routine, text);
        plan.findings.push(finding.offset(first.base_offset));
    }
    Deletion {
        cost: DeletionCost::Uploaded,
        freed: segments.iter().map(|segment| segment.freed).sum(),
        lost_bytes: 0,
        lost_offsets: Some(0),
        deleted_segments: segments.len() as u64,
        log_start_before: None,
        removes_dir: false,
        groups: Some(Vec::new()),
    }
}
