//! Takes the plans of unchanged partitions from an earlier scan, so that their segments are not read again.
//!
//! A partition counts as unchanged by the test that an apply uses: its files have the same *stamps* (name, inode,
//! length and modification time), and its log dir has the same checkpoints and clean shutdown marker.

use std::collections::HashMap;
use std::sync::Arc;

use super::discover::{DirFactsResult, readable_dir_facts};
use super::log_target::LogTarget;
use super::plan_spec::PlanSpec;
use crate::log::{Finding, FindingCode};
use crate::plan::{OnLoss, PartitionPlan, RecoveryPlan, StepAction, Verdict};
use crate::terms::Order;

#[derive(Debug)]
pub(crate) struct EarlierScan {
    pub(crate) plan: Arc<RecoveryPlan>,
    /// Whether only the gate, the last check before a job starts, will see the new plan. The partitions are then not
    /// listed again, and their plans have no stamps, so that no job would apply them.
    pub(crate) is_for_gate: bool,
}

/// The partition plans that a new scan may reuse.
#[derive(Debug, Default)]
pub(in crate::engine) struct ReusablePlans<'a> {
    /// The plans by the index of their log dir and their dir name.
    plans: HashMap<(usize, &'a str), &'a PartitionPlan>,
    is_for_gate: bool,
}

impl<'a> ReusablePlans<'a> {
    pub(in crate::engine) fn new(earlier: &'a EarlierScan, spec: &PlanSpec, dirs: &[DirFactsResult]) -> Self {
        let plan = &earlier.plan;
        let is_same_kind = plan.is_recovery() && plan.kafka_version == spec.kafka_version && spec.is_plain_recovery();
        let mut plans = HashMap::new();
        if !is_same_kind {
            return Self { plans, is_for_gate: earlier.is_for_gate };
        }
        for (index, facts) in readable_dir_facts(dirs) {
            let same_path = plan.log_dirs.iter().filter(|dir| dir.path == facts.path);
            let unchanged = same_path.filter(|dir| dir.stop == facts.stop_state && dir.stamps == facts.stamps);
            for log in unchanged.flat_map(|dir| &dir.partitions) {
                // `distrusts_marker` asks to ignore the clean shutdown marker. No batch may stay unread then.
                let needs_full_read = spec.distrusts_marker && log.skipped_bytes() > 0;
                if is_same_for_any_choice(log) && !needs_full_read {
                    plans.insert((index, log.dir_name.as_str()), log);
                }
            }
        }
        Self { plans, is_for_gate: earlier.is_for_gate }
    }

    pub(in crate::engine) fn needs_listing(&self, target: &LogTarget) -> bool {
        !self.is_for_gate || self.find(target).is_none()
    }

    /// Returns the earlier plan of a partition; `None` if the partition must be read.
    pub(in crate::engine) fn find(&self, target: &LogTarget) -> Option<&PartitionPlan> {
        let plan = *self.plans.get(&(target.dir_index, target.dir_name.as_str()))?;
        // `OnLoss::Ask` means that the operator has chosen no repair for this partition.
        let has_same_options = target.inputs.on_loss == OnLoss::Ask && target.inputs.config == plan.config;
        let can_be_applied = || has_same_files(target, plan) && has_contents_in_memory(plan);
        let is_usable = has_same_options && (self.is_for_gate || can_be_applied());
        is_usable.then_some(plan)
    }

    /// Returns a copy of the plan that `find` returns. A planned roll is removed, because the new plan decides on it
    /// again.
    pub(in crate::engine) fn copy_for_reuse(&self, target: &LogTarget) -> Option<PartitionPlan> {
        let mut plan = self.find(target)?.clone();
        plan.remove_roll_steps();
        if self.is_for_gate {
            plan.stamps = Vec::new();
            // The gate needs the segments only to count lost records.
            if !may_concern_records(&plan.findings) {
                plan.segments = Vec::new();
            }
        }
        Some(plan)
    }
}

/// Checks whether a repair option or a later plan may need the segments of this partition.
pub(in crate::engine) fn may_be_planned_again(plan: &PartitionPlan) -> bool {
    let is_skipped = matches!(plan.verdict, Verdict::Skipped { .. });
    !is_skipped && (!is_same_for_any_choice(plan) || may_concern_records(&plan.findings))
}

/// Checks whether any finding can be about lost or damaged records: it names an offset, or is more than a routine note.
pub(super) fn may_concern_records(findings: &[Finding]) -> bool {
    !findings.iter().all(Finding::is_routine_note)
}

fn has_same_files(target: &LogTarget, plan: &PartitionPlan) -> bool {
    let mut stamps: Vec<_> = target.entries.iter().map(|entry| &entry.stamp).collect();
    stamps.order_by_key(|stamp| &stamp.name);
    stamps.into_iter().eq(&plan.stamps)
        && target.temp_files.is_empty()
        && target.non_utf8_files.is_empty()
        && !target.lacks_permission
}

fn has_contents_in_memory(plan: &PartitionPlan) -> bool {
    plan.steps.iter().all(|step| match &step.action {
        StepAction::Write { content, .. } => content.bytes.is_some(),
        _ => true,
    })
}

/// Checks that a plan stays the same whatever repair the operator chooses, and whether or not the log dir is marked
/// clean afterward. With that marker, a new preallocated segment is created empty.
fn is_same_for_any_choice(plan: &PartitionPlan) -> bool {
    let allocates = |action: &StepAction| matches!(action, StepAction::Allocate { .. });
    matches!(plan.verdict, Verdict::Nothing | Verdict::Recover)
        && !plan.steps.iter().any(|step| allocates(&step.action))
        // What happens below the high watermark depends on the other replicas and on accepted losses.
        && (plan.findings.iter()).all(|finding| finding.code != FindingCode::EndBelowHighWatermark)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{JobEvent, PlanSources, PlanUse, start_plan_with_sources};

    /// Returns a plan and the partitions that were scanned for it.
    fn plan(spec: &PlanSpec, earlier_scan: Option<&RecoveryPlan>) -> (RecoveryPlan, Vec<String>) {
        let earlier_scan = earlier_scan.map(|plan| EarlierScan { plan: Arc::new(plan.clone()), is_for_gate: false });
        let sources = PlanSources { earlier_scan, ..PlanSources::default() };
        let handle = start_plan_with_sources(spec.clone(), sources).unwrap();
        let name = |event| match event {
            JobEvent::Segment { dir_name, .. } => Some(dir_name),
            _ => None,
        };
        let mut scanned: Vec<_> = handle.events().iter().filter_map(name).collect();
        scanned.sort();
        scanned.dedup();
        (handle.join().unwrap().plan, scanned)
    }

    #[test]
    fn a_plan_for_the_gate_lacks_only_the_listings_of_the_reused_partitions() {
        let folder = tempfile::tempdir().unwrap();
        let demo = crate::demo::write_crashed(folder.path()).unwrap();
        let spec = PlanSpec::new(demo.log_dirs, demo.kafka_version, demo.now);
        let (mut scan, _) = plan(&spec, None);
        let earlier = EarlierScan { plan: Arc::new(scan.clone()), is_for_gate: true };
        let sources = PlanSources { earlier_scan: Some(earlier), plan_use: PlanUse::Trial, ..PlanSources::default() };
        let trial = start_plan_with_sources(spec, sources).unwrap();
        let logs = scan.log_dirs.iter_mut().flat_map(|dir| &mut dir.partitions);
        for log in logs.filter(|log| log.dir_name != "payments-1") {
            log.stamps.clear();
            if !["notifications-0", "orders-2"].contains(&log.dir_name.as_str()) {
                log.segments.clear();
            }
        }
        assert!(trial.join().unwrap().plan == scan);
    }

    #[test]
    fn only_damaged_and_changed_partitions_are_read_again() {
        let folder = tempfile::tempdir().unwrap();
        let demo = crate::demo::write_crashed(folder.path()).unwrap();
        let mut spec = PlanSpec::new(demo.log_dirs.clone(), demo.kafka_version, demo.now);
        let (scan, all) = plan(&spec, None);
        assert!(all.len() > 10, "{all:?}");

        let dirs = demo.log_dirs.iter().map(|dir| dir.join("orders-1"));
        let files = dirs.filter_map(|dir| dir.read_dir().ok()).flatten();
        let files = files.map(|entry| entry.unwrap().path());
        let active = files.filter(|path| path.extension() == Some("log".as_ref())).max();
        let file = std::fs::File::options().write(true).open(active.unwrap());
        file.unwrap().set_len(100).unwrap();
        let damaged = crate::terms::TopicPartition::new("payments", 1);
        spec.decisions.by_partition.insert(damaged, OnLoss::CutHere);

        let (reused, scanned) = plan(&spec, Some(&scan));
        assert_eq!(scanned, ["orders-1", "payments-1"]);
        assert!(reused == plan(&spec, None).0);
    }
}
