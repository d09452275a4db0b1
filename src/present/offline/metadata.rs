//! Describes a plan that repairs the metadata log.

use crate::plan::metadata::MetadataMethod;
use crate::plan::{Class, RecoveryPlan};
use crate::present::plan_line::Tone;
use crate::present::text::plural;

/// Returns the verb of a repair, its past tense, and its object.
pub(crate) fn effect(plan: &RecoveryPlan, method: MetadataMethod) -> (&'static str, &'static str, String) {
    let (verb, past, object) = match method {
        MetadataMethod::RemoveFiles => ("remove", "Removed", "the damaged files of the metadata log"),
        MetadataMethod::Refetch => {
            ("replace", "Replaced", "this node's copy of the metadata log with the quorum leader's")
        }
        MetadataMethod::Copy => ("replace", "Replaced", "the metadata log with another node's copy"),
        MetadataMethod::Merge | MetadataMethod::MergeWithLoss => {
            ("merge", "Merged", "the valid records of the metadata log into a new snapshot")
        }
        MetadataMethod::Rebuild => ("rebuild", "Rebuilt", "the metadata log from the partition dirs"),
        MetadataMethod::SingleVoter => ("rewrite", "Rewrote", "the metadata log for a quorum of only this node"),
        MetadataMethod::RestoreStrays => {
            let strays = plural(restored_strays(plan), "stray partition", "stray partitions");
            return ("restore", "Restored", strays);
        }
    };
    (verb, past, object.to_owned())
}

/// Counts the `-stray` dirs that `plan` renames back.
pub(crate) fn restored_strays(plan: &RecoveryPlan) -> u64 {
    let repairs = plan.log_dirs.iter().flat_map(|dir| &dir.mends);
    repairs.filter(|repair| repair.name().ends_with("-stray")).count() as u64
}

/// Returns the label, the tone and the explanation of a method's risk. `harmless` labels one that loses nothing.
pub(crate) fn risk(method: MetadataMethod, harmless: &'static str) -> (&'static str, Tone, &'static str) {
    match method.class() {
        Class::C => (
            "METADATA LOSS",
            Tone::Danger,
            "Settings and access rules may be lost. The plan deletes no record of a topic.",
        ),
        Class::A | Class::B => (harmless, Tone::Good, "Only the metadata log and the names of stray dirs change."),
    }
}
