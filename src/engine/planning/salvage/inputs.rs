//! Identifies a pass over a log, so that its result can be taken from the cache.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::SalvageSpec;
use crate::engine::planning::log_target::LogTarget;
use crate::log::SegmentLimits;
use crate::plan::ReplicaEvidence;
use crate::plan::salvage::TransactionOutcome;
use crate::terms::Offset;

/// Everything that a salvage depends on, other than the partition's files and the contents of its donors.
#[derive(PartialEq)]
pub(in crate::engine) struct SalvageInputs {
    flags: [bool; 8],
    offsets: [Option<Offset>; 5],
    limits: SegmentLimits,
    donor: Option<PathBuf>,
    transactions: BTreeMap<Offset, TransactionOutcome>,
    others: Option<Vec<i32>>,
    replicas: Option<ReplicaEvidence>,
}

impl SalvageInputs {
    pub(super) fn of(target: &LogTarget, spec: &SalvageSpec) -> Self {
        let inputs = &target.inputs;
        Self {
            flags: [
                spec.is_standalone,
                spec.no_other_copy,
                spec.accepts_large_correction,
                spec.drops_ambiguous,
                spec.keeps_ambiguous,
                spec.live_donors.is_some(),
                target.is_gapless,
                inputs.is_clean(),
            ],
            offsets: [
                Some(inputs.log_start_or_zero()),
                inputs.recovery_point,
                inputs.high_watermark,
                target.dirty_from,
                target.accepted_end,
            ],
            limits: inputs.config.limits(),
            donor: spec.from.clone(),
            transactions: spec.transactions.clone(),
            others: spec.others_of(&inputs.topic_partition),
            replicas: inputs.replicas.clone(),
        }
    }
}
