//! Describes what a plan for a stopped broker does to one partition. The partition's `Verdict` is the kind of change.
//! `Ask` means that Kafka would delete valid records, so that the operator must choose a repair.
//! `Mend` repairs small files or owners, and `TakeBack` undoes an earlier plan.

use super::effect::salvage_repairs_text;
use super::repair_options::cut_records_and_bytes;
use super::{PartitionPlanState, known_start_and_end};
use crate::log::UsageKind;
use crate::plan::cleanup::{DeletionCost, DeletionTotals};
use crate::plan::{LossDecision, OnLoss, PartitionPlan, PlanKind, Step, StepAction, Verdict};
use crate::present::account::count_text;
use crate::present::text::{self, bytes, plural, with_period};
use crate::terms::Order;

/// Describes what will happen to a partition, in sentences that follow its name and a colon.
pub(crate) fn planned_text(kind: PlanKind, log: &PartitionPlan) -> String {
    // An arm that returns early leaves out the sentence about the log end offset.
    let what = match &log.verdict {
        // A salvage without steps has a log end offset only if a segment is missing, which it could not restore.
        Verdict::Nothing if kind == PlanKind::Salvage && log.log_end_offset.is_some() => "is not repaired.".to_owned(),
        Verdict::Nothing => "needs no change.".to_owned(),
        Verdict::Recover => "will be recovered.".to_owned(),
        Verdict::Mend => return "will be repaired.".to_owned(),
        Verdict::TakeBack => return "will be restored.".to_owned(),
        Verdict::Truncate(cut) => format!("will be truncated to {}.", cut.asked.label()),
        // Without an end offset, a compaction only finishes an interrupted job, which had staged a rewritten segment in
        // the state dir.
        Verdict::Delete(_) if log.is_compaction() && log.compaction_end().is_none() => {
            return "will get a segment back from the state dir.".to_owned();
        }
        Verdict::Delete(deletion) if log.is_compaction() => {
            return format!("removing overwritten records will free {}.", bytes(deletion.freed));
        }
        Verdict::Delete(deletion) => return deletion_text(deletion),
        Verdict::Move(relocation) => {
            let to = relocation.to.display();
            // The indexes of an active segment are mostly holes, which a copy skips.
            let copied = log.steps.iter().map(|step| match step.action {
                StepAction::CopyOut { len, allocated, .. } => len.min(allocated),
                _ => 0,
            });
            return match copied.sum() {
                0 => format!("will be moved to {to}. No data has to be copied."),
                // An evacuation leaves the source as it is.
                size if relocation.freed == 0 => format!("will be copied to {to} ({}).", bytes(size)),
                size => format!("will be moved to {to}. {} will be copied and verified.", bytes(size)),
            };
        }
        Verdict::Salvage(salvage) => format!("will be salvaged. {}", salvage_repairs_text(salvage)),
        Verdict::Ask(ask) => repair_text(log, ask),
        Verdict::Refused { cause } if kind == PlanKind::Recover => {
            return with_period(&format!("stays unchanged, because Kafka cannot load it: {cause}"));
        }
        Verdict::Refused { cause } => return with_period(&format!("stays unchanged: {cause}")),
        Verdict::Unreadable { cause } => {
            return with_period(&format!("stays unchanged, because krescue cannot read it: {cause}"));
        }
        Verdict::Skipped { why } => return with_period(&format!("is skipped: {why}")),
    };
    let is_refetched = matches!(&log.verdict, Verdict::Ask(ask) if ask.decided == OnLoss::SetAside);
    match known_start_and_end(log, PartitionPlanState::Planned) {
        [_, Some(end)] if !is_refetched => format!("{what} The log end offset will be {}.", text::offset(end)),
        _ => what,
    }
}

/// Describes the chosen repair and names its `--decide` value, or says that a decision is missing.
fn repair_text(log: &PartitionPlan, ask: &LossDecision) -> String {
    let loss = match cut_records_and_bytes(log) {
        (count, size @ 1..) => format!("{} ({})", count_text(count), bytes(size)),
        _ => format!("{} of damaged records", bytes(ask.lost_bytes)),
    };
    match ask.decided {
        OnLoss::Leave => "keeps its damage, and no record is deleted (leave).".to_owned(),
        OnLoss::CutHere => format!("will lose {loss} and keep its later segments (cut-here)."),
        OnLoss::SetAside => "will leave the log dir and be replaced by the leader's log (set-aside).".to_owned(),
        _ if ask.accepted => format!("will lose {loss}, as it would if Kafka started (like-kafka)."),
        _ => format!("needs a decision. Kafka would delete {loss}."),
    }
}

fn deletion_text(deletion: &DeletionTotals) -> String {
    let segments = plural(deletion.deleted_segments, "segment", "segments");
    let what = match deletion.cost {
        DeletionCost::Leftover(UsageKind::Foreign) => "files that are not Kafka's".to_owned(),
        DeletionCost::Leftover(UsageKind::Own) => "this backup".to_owned(),
        DeletionCost::Leftover(_) => "stale files".to_owned(),
        DeletionCost::Stray if deletion.removes_dir => "the whole stray replica".to_owned(),
        DeletionCost::Stray => "the whole replica, which Kafka fetches again,".to_owned(),
        DeletionCost::Uploaded => format!("the local copy of {segments} in tiered storage"),
        DeletionCost::PastRetention => format!("{segments} past retention"),
        DeletionCost::Records => format!("{segments} with valid records"),
    };
    format!("deleting {what} will free {}.", bytes(deletion.freed))
}

/// Sums up the file operations of several partitions in the imperative: `truncate 1 segment, write 3 files`.
pub(crate) fn steps_text<'a>(steps: impl IntoIterator<Item = &'a [Step]>) -> String {
    let mut counts: Vec<(StepKind, u64)> = Vec::new();
    for partition_steps in steps {
        // A truncation can shorten one segment in two steps, and that segment counts once.
        let mut truncated = std::collections::HashSet::new();
        for step in partition_steps {
            let kind = StepKind::of(step);
            if kind == StepKind::TRUNCATE && !truncated.insert(&step.file) {
                continue;
            }
            match counts.iter_mut().find(|(counted, _)| *counted == kind) {
                Some((_, count)) => *count += 1,
                None => counts.push((kind, 1)),
            }
        }
    }
    // Changes to segments come first, because only they affect records.
    counts.order_by_key(|(kind, _)| !kind.is_segment);
    let part = |(kind, count): &(StepKind, u64)| format!("{} {}", kind.verb, plural(*count, kind.one, kind.many));
    counts.iter().map(part).collect::<Vec<_>>().join(", ")
}

/// The words that a step is counted under.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct StepKind {
    verb: &'static str,
    one: &'static str,
    many: &'static str,
    is_segment: bool,
}

impl StepKind {
    const TRUNCATE: Self = Self { verb: "truncate", one: "segment", many: "segments", is_segment: true };

    fn of(step: &Step) -> Self {
        let is_segment = step.file.strip_suffix(".log").is_some();
        let file = |verb| Self { verb, one: "file", many: "files", is_segment: false };
        let directory = |verb| Self { verb, one: "directory", many: "directories", is_segment: false };
        match step.action {
            StepAction::SetLen { .. } if is_segment => Self::TRUNCATE,
            StepAction::Remove { .. } if is_segment => Self { verb: "delete", ..Self::TRUNCATE },
            StepAction::CopyPart { ref source, .. } if *source == step.file => {
                Self { verb: "rewrite", ..Self::TRUNCATE }
            }
            StepAction::SetLen { .. } => file("resize"),
            StepAction::Remove { .. } => file("delete"),
            StepAction::Write { .. } | StepAction::CopyPart { .. } | StepAction::Allocate { .. } => file("write"),
            StepAction::CopyOut { .. } => file("copy"),
            StepAction::Rename { .. } => file("rename"),
            StepAction::Restore { .. } | StepAction::Append { .. } => file("restore"),
            StepAction::SetOwner { .. } => file("set the owner of"),
            StepAction::MoveDir { .. } => directory("rename"),
            StepAction::RemoveDir => directory("delete"),
        }
    }
}
