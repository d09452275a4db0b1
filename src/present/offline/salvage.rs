//! Sums up the salvages of a plan.

use crate::log::FindingCode;
use crate::plan::salvage::{RangeRepair, Salvage};
use crate::plan::{PartitionPlan, PlanKind, RecoveryPlan};
use crate::present::text::{plural, sentence};

/// Returns the partitions that a plan salvages.
pub(crate) fn salvaged(plan: &RecoveryPlan) -> impl Iterator<Item = (&PartitionPlan, &Salvage)> {
    plan.partitions().filter_map(|log| Some((log, log.verdict.salvage()?)))
}

/// Checks whether records stay lost after the salvages of a plan.
pub(crate) fn loses_records(plan: &RecoveryPlan) -> bool {
    let mut findings = plan.partitions().flat_map(|log| &log.findings);
    plan.act == PlanKind::Salvage && findings.any(|finding| finding.code == FindingCode::SegmentMissing)
        || salvaged(plan).any(|(_, salvage)| salvage.lost_records() > 0)
}

/// Checks whether a salvage of the plan aborts a transaction whose outcome is unknown.
pub(super) fn hides_records(plan: &RecoveryPlan) -> bool {
    let mut markers = salvaged(plan).flat_map(|(_, salvage)| salvage.markers());
    markers.any(|marker| marker.hidden_records.is_some())
}

/// Says what the repairs do, as a sentence: `Corrects 1 batch and drops 2 damaged ranges.`
pub(crate) fn repairs_text(salvage: &Salvage) -> String {
    let mut copied = 0;
    let mut corrected = 0;
    let mut dropped = 0;
    let mut markers = 0;
    for range in &salvage.ranges {
        match &range.repair {
            RangeRepair::Copy { .. } => copied += 1,
            RangeRepair::Correct { .. } => corrected += 1,
            RangeRepair::Drop { markers: restored } => {
                dropped += 1;
                markers += restored.len() as u64;
            }
        }
    }
    let parts = [
        ("copies", copied, "range from a replica", "ranges from a replica"),
        ("corrects", corrected, "corrupt batch", "corrupt batches"),
        ("drops", dropped, "damaged range", "damaged ranges"),
        ("restores", markers, "transaction marker", "transaction markers"),
    ];
    let parts = parts.into_iter().filter(|(_, count, ..)| *count > 0);
    let parts: Vec<_> = parts.map(|(verb, count, one, many)| format!("{verb} {}", plural(count, one, many))).collect();
    if salvage.rewrites.is_empty() {
        return "Lists the aborted transactions in the transaction index again.".to_owned();
    } else if parts.is_empty() {
        return "Rewrites a segment that has bad sectors.".to_owned();
    }
    sentence(&parts.join(", "))
}
