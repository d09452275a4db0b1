//! Selects the backups in the quarantine and the saves of deleted segments.

use super::location_options;
use crate::engine::{PlanBackup, Save, list_backups};
use crate::ops::{Context, ErrorCode, OpError};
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
    backups.order_by_key(|it| it.at);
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
