//! Turns the operator's choices into the engine's `PlanSpec`, and checks that the resulting plan follows them.
//!
//! A *decision* (`--decide`) is the repair chosen for one damaged partition. The *hand-over* is what a plan leaves for
//! Kafka's next startup: updated recovery points, a clean shutdown marker, or neither.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::salvage::{check_salvaged, live_donors};
use crate::engine::{Decisions, DraftPlan, PlanSpec, Reading, TruncationSpec};
use crate::format::file_name::CLEAN_SHUTDOWN_MARKER;
use crate::host::Host;
use crate::ops::{Context, OpError};
use crate::plan::preflight::{FixInputs, Problem, StartupFacts, plan_fixes};
use crate::plan::{HandOver, OnLoss, RecoveryPlan, Verdict};
use crate::terms::{CommandLine, TopicPartition};

/// The operator's choices for a recovery or a truncation.
#[derive(Debug, Clone, Default)]
pub(crate) struct PlanOptions {
    pub(crate) hand_over: HandOver,
    /// The partitions to recover; `None` means all.
    pub(crate) selection: Option<BTreeSet<TopicPartition>>,
    pub(crate) decisions: Decisions,
    /// Recovers as after a crash, even where a clean shutdown marker exists.
    pub(crate) distrusts_marker: bool,
    /// Makes the plan a truncation of these partitions.
    pub(crate) truncation: Option<TruncationSpec>,
}

/// Returns the spec of a plan that reads the batches which Kafka's startup would read.
pub(crate) fn plan_spec(context: &Context, host: &Host, options: PlanOptions) -> Result<PlanSpec, OpError> {
    let mut spec = host.plan_spec(context);
    spec.reading = Reading::AsBoot;
    spec.quarantine = context.quarantine_dir(&host.log_dirs)?;
    spec.state_dir = crate::host::spill_dir(context);
    spec.hand_over = options.hand_over;
    spec.selection = options.selection;
    spec.decisions = options.decisions;
    spec.distrusts_marker = options.distrusts_marker;
    spec.truncation = options.truncation;
    if context.bootstrap.is_some() {
        let context = context.clone();
        let node_id = host.node_id();
        spec.salvage.live_donors = Some(Arc::new(move |partition| live_donors(&context, node_id, partition)));
    }
    Ok(spec)
}

/// Returns the spec of a *standalone* salvage: it rewrites `partitions` around their damage, and recovers nothing.
pub(super) fn salvage_only_spec(
    context: &Context,
    host: &Host,
    partitions: BTreeSet<TopicPartition>,
) -> Result<PlanSpec, OpError> {
    let mut spec = plan_spec(context, host, PlanOptions { hand_over: HandOver::None, ..PlanOptions::default() })?;
    spec.selection = Some(partitions);
    spec.decisions.others = OnLoss::Salvage;
    spec.salvage.is_standalone = true;
    Ok(spec)
}

/// Plans the repairs of the startup problems that krescue can fix.
pub(crate) fn plan_preflight_fixes(
    context: &Context,
    host: &Host,
    facts: &StartupFacts,
    problems: &[Problem],
) -> Result<DraftPlan, OpError> {
    let inputs = FixInputs {
        version_source: host.version.source.clone(),
        is_version_guessed: host.version.is_guess(),
        quarantine: context.quarantine_dir(&host.log_dirs)?,
    };
    Ok(DraftPlan::of(plan_fixes(facts, problems, inputs)))
}

/// Chooses how a truncation leaves its log dir. By default, a dir that was shut down cleanly stays marked as clean.
pub(crate) fn truncation_hand_over(
    host: &Host,
    partition: &TopicPartition,
    requested: Option<HandOver>,
) -> Result<HandOver, OpError> {
    let name = partition.to_string();
    let mut own_dirs = host.log_dirs.iter().filter(|dir| dir.join(&name).is_dir());
    let is_clean = own_dirs.any(|dir| dir.join(CLEAN_SHUTDOWN_MARKER).exists());
    match requested {
        None | Some(HandOver::Clean) if is_clean => Ok(HandOver::Clean),
        None | Some(HandOver::Verify) => Ok(HandOver::Verify),
        Some(HandOver::None) => Ok(HandOver::None),
        Some(HandOver::Clean) => Err(OpError::usage(format!(
            "cannot use --hand-over clean: the log dir of {partition} was not stopped cleanly"
        ))
        .hint("Kafka would skip the recovery of the other partitions in that log dir.")
        .hint(format!("Leave the option out, or recover them first with `{}`.", CommandLine::recover()))),
    }
}

/// Refuses a decision for a partition that needs none, so that a mistyped name is not silently ignored.
pub(crate) fn check_decisions(decisions: &[(TopicPartition, OnLoss)], plan: &RecoveryPlan) -> Result<(), OpError> {
    for (partition, choice) in decisions {
        let is_needed = plan.partitions().any(|log| {
            let can_decide = match log.verdict {
                Verdict::Ask(_) | Verdict::Salvage(_) => true,
                Verdict::Refused { .. } => *choice == OnLoss::SetAside,
                _ => false,
            };
            can_decide && log.topic_partition.as_ref() == Some(partition)
        });
        if !is_needed {
            check_salvaged(plan, partition)?;
            let hint = match choice {
                OnLoss::SetAside => {
                    "An undamaged replica can be set aside only if a running leader is proved to have it, and this \
                     broker is out of the ISR."
                }
                _ => "Run the command without --decide to list the partitions that need one.",
            };
            return Err(OpError::usage(format!("--decide names {partition}, which needs no decision")).hint(hint));
        }
    }
    Ok(())
}

/// Fails if a plan for one partition had to leave it unchanged. `verb` names the action, such as "truncate".
pub(crate) fn check_not_refused(plan: &RecoveryPlan, verb: &str, partition: &TopicPartition) -> Result<(), OpError> {
    first_failure(plan).map_or(Ok(()), |(_, cause)| Err(action_refusal(verb, partition, cause)))
}

/// Returns the name of the first partition that is refused or unreadable, and the cause.
pub(super) fn first_failure(plan: &RecoveryPlan) -> Option<(&str, &str)> {
    plan.partitions().find_map(|log| match &log.verdict {
        Verdict::Refused { cause } | Verdict::Unreadable { cause } => Some((log.dir_name.as_str(), cause.as_str())),
        _ => None,
    })
}

pub(super) fn action_refusal(verb: &str, partition: impl std::fmt::Display, cause: &str) -> OpError {
    OpError::refused(format!("cannot {verb} {partition}: {cause}")).hint("Nothing was changed.")
}
