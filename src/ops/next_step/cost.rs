//! Works out what a plan gives up. The outline shows that, and a run compares each real plan with it.

use crate::check::outline::StepCost;
use crate::host::Host;
use crate::plan::cleanup::DeletionCost;
use crate::plan::loss::{AffectedGroup, Cause, GroupEffect, LossAccount, LossClaim, LossEvidence, Outlook};
use crate::plan::{AdminPlan, ChangeRequest, Class, PartitionPlan, PendingLimit, PlanKind, RecoveryPlan, Verdict};
use crate::present::confirm::Phrase;
use crate::present::loss::decision;
use crate::present::review::PlanReview;

/// Returns the cost of an offline plan. It reads nothing beyond the plan.
pub(crate) fn of_offline(host: &Host, plan: &RecoveryPlan) -> StepCost {
    let mut loss = LossAccount::of_plan(plan, Outlook::AfterPlan, &host.holders());
    // The account of the start has the rest.
    if plan.act != PlanKind::Recover {
        loss.entries.retain(|entry| entry.cause == Cause::Plan);
        loss.unchecked.clear();
    }
    let class = plan.class().unwrap_or(Class::A);
    let is_safe_or_move = |log: &PartitionPlan| match &log.verdict {
        Verdict::Delete(deletion) => deletion.cost.class() < Class::C && !log.deletes_unrecognized(),
        _ => true,
    };
    let mut cost = StepCost {
        class,
        claim: LossEvidence::of_offline(plan, &loss).claim(),
        needs_phrase: PlanReview::of_offline(plan, "", &loss).confirmation("").shown != Phrase::Yes,
        lacks_backup: !plan.keeps_backup() && (class > Class::A || plan.partitions().any(PartitionPlan::is_outside)),
        is_sole_copy_move: class == Class::C && plan.has_move() && plan.partitions().all(is_safe_or_move),
        loss,
        ..StepCost::default()
    };
    for dir in &plan.log_dirs {
        for log in &dir.partitions {
            let path = dir.path.join(&log.dir_name);
            cost.decisions.extend(decision(log).map(|option| (log.dir_name.clone(), option)));
            match &log.verdict {
                _ if log.is_outside() => cost.files.extend(log.steps.iter().map(|step| path.join(&step.file))),
                Verdict::Delete(deletion) if deletion.cost == DeletionCost::Records => {
                    cost.segments.insert(path, deletion.deleted_segments.try_into().unwrap_or(usize::MAX));
                    let unread = deletion.groups.iter().flatten().map(|below| AffectedGroup {
                        group: below.group.clone(),
                        committed: below.committed,
                        effect: GroupEffect::Unread,
                    });
                    for entry in cost.loss.entries.iter_mut().filter(|entry| entry.partition == log.dir_name) {
                        entry.groups = unread.clone().collect();
                        entry.groups_complete = deletion.groups.is_some();
                    }
                }
                _ => {}
            }
        }
    }
    cost
}

/// Returns the cost of the plan for `request`, which changes the running cluster.
pub(crate) fn of_admin(plan: &AdminPlan, request: &ChangeRequest) -> StepCost {
    let limits = PendingLimit::of(request, true);
    // A limit that no record has reached yet deletes records all the same.
    let deletes_later = limits.iter().any(PendingLimit::deletes_records);
    let of_limits = deletes_later.then(|| StepCost::of_limits(limits.clone()));
    let own = StepCost {
        class: plan.class(),
        claim: LossEvidence::of_admin(plan).claim(),
        needs_phrase: PlanReview::of_admin(plan).confirmation("").shown != Phrase::Yes,
        limits,
        ..StepCost::default()
    };
    StepCost { loss: plan.loss.clone(), ..of_limits.unwrap_or(own) }
}

/// Returns the cost of a start that has this `account`.
pub(super) fn of_start(account: &LossAccount) -> StepCost {
    StepCost { claim: LossEvidence::of_start(account).claim(), loss: account.clone(), ..StepCost::default() }
}

/// Returns the cost of accepting the losses of `account` that have already happened.
pub(super) fn of_acceptance(account: &LossAccount) -> StepCost {
    let mut loss = account.clone();
    loss.entries.retain(|entry| entry.cause == Cause::AlreadyLost && !entry.accepted);
    StepCost { class: Class::C, claim: LossClaim::Risk(Class::C), needs_phrase: true, loss, ..StepCost::default() }
}
