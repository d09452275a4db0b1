//! Selects the backups in the quarantine and the saves of deleted segments, and plans the undo from a backup.

use super::location_options;
use crate::engine::{DraftPlan, EngineError, PlanBackup, Save, UndoOrder, list_backups, plan_undo, undo_order};
use crate::ops::{Context, ErrorCode, OpError};
use crate::present::command_line::short_hash;
use crate::present::offline::review::undo_first_text;
use crate::terms::CommandLine;
use crate::terms::Order as _;

/// Returns the age of a backup in seconds, or 0 if its time is in the future.
pub(crate) fn age_seconds(context: &Context, backup: &PlanBackup) -> u64 {
    u64::try_from(context.now.0.saturating_sub(backup.at.0) / 1000).unwrap_or(0)
}

/// Returns the backups whose plan hash starts with `prefix` and that are older than `older_than` seconds.
pub(crate) fn select(
    context: &Context,
    prefix: Option<&str>,
    older_than: Option<u64>,
) -> Result<Vec<PlanBackup>, OpError> {
    let state_dir = &context.state_dir()?.value;
    let mut backups = list_backups(state_dir, context.now)?;
    for save in Save::list(state_dir) {
        backups.push(save.as_backup()?);
    }
    backups.order_by_key(|backup| backup.at);
    if let Some(prefix) = prefix {
        backups.retain(|backup| backup.plan.starts_with(prefix));
        if backups.is_empty() {
            return Err(OpError::refused(format!("the quarantine has no backup of plan {prefix}"))
                .code(ErrorCode::PlanNotFound)
                .hint(format!(
                    "List the backups: {}",
                    CommandLine::quarantine_list().with(&location_options(context))
                )));
        }
    }
    if let Some(seconds) = older_than {
        backups.retain(|backup| age_seconds(context, backup) > seconds);
    }
    Ok(backups)
}

/// Returns the plan to undo first, for each plan that only later plans block.
pub(crate) fn blocked_plans(context: &Context) -> Result<UndoOrder, OpError> {
    let state_dir = &context.state_dir()?.value;
    Ok(undo_order(state_dir, &list_backups(state_dir, context.now)?))
}

/// Returns the plan that must be undone before the one whose hash starts with `prefix`.
pub(crate) fn first_to_undo(context: &Context, prefix: &str) -> Option<String> {
    let mut blocked = blocked_plans(context).ok()?.into_iter();
    blocked.find(|(plan, _)| plan.starts_with(prefix)).map(|(_, first)| first)
}

/// Plans an undo. If only later plans block it, the refusal names the one to undo first.
pub(crate) fn draft_undo(context: &Context, prefix: &str) -> Result<DraftPlan, OpError> {
    let planned = plan_undo(&context.state_dir()?.value, prefix, context.now);
    if let Err(EngineError::CannotUndo { plan, .. }) = &planned
        && let Some(first) = first_to_undo(context, plan)
    {
        let message = format!("plan {} cannot be undone yet: {}", short_hash(plan), undo_first_text(&first));
        return Err(OpError::refused(message).code(ErrorCode::CannotUndo));
    }
    Ok(planned?)
}
