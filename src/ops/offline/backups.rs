//! Finds the space and the backups of the *quarantine*, the directory in which a plan backs up what it removes.
//!
//! [`RecoveryPlan::way_back`] judges from the limits gathered here whether a backup fits. The quarantine also holds the
//! copies that krescue has saved of deleted segments. An undo is planned from a backup.

use std::path::{Path, PathBuf};

use super::location_options;
use crate::disk::{Volume, pool_id_of, tree_usage};
use crate::engine::{
    ApplyObstacle, DraftPlan, EngineError, FirstUndos, QuarantineEntry, SegmentSave, SpaceShortage,
    backup_fit_on_volume, copied_backup_bytes, find_first_undos, list_backups, plan_undo,
};
use crate::host::pod::Pod;
use crate::observe::spare_memory;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{BackupFit, BackupHeadroom, RecoveryPlan, SpaceLimit, WayBack};
use crate::present::command_line::short_hash;
use crate::present::offline::review::{backup_limit_text, undo_first_text};
use crate::settings::{is_tmpfs, own_env_variable};
use crate::terms::{CommandLine, Order as _};

/// Compares the backup of `plan` with every limit of its quarantine.
pub(crate) fn measure_backup_fit(context: &Context, plan: &RecoveryPlan) -> Vec<BackupFit> {
    let Some(dir) = plan.backup_dir() else {
        return Vec::new();
    };
    let mut fits = fits_of_container_limits(context, plan);
    fits.extend(backup_fit_on_volume(plan, dir, context.state_path()));
    fits
}

/// Refuses a backup that its volume would take, but that would get the container killed or evicted.
pub(super) fn check_container_limits(context: &Context, plan: &RecoveryPlan) -> Result<(), ApplyObstacle> {
    let WayBack::NoRoom(dir, fit) = plan.way_back(&fits_of_container_limits(context, plan)) else {
        return Ok(());
    };
    let limit = backup_limit_text(dir, fit);
    Err(ApplyObstacle {
        text: format!("{limit}: move it with --quarantine DIR, or keep no backup with --quarantine none"),
        shortage: Some(SpaceShortage { path: dir.to_owned(), bytes: fit.needed - fit.headroom.bytes }),
    })
}

/// Returns the most bytes that `dir` can take, if its volume has `free` bytes.
pub(crate) fn usable_bytes(context: &Context, dir: &Path, free: u64) -> u64 {
    container_limits(context, dir).iter().map(|room| room.bytes).fold(free, u64::min)
}

/// Compares the bytes that the backup of `plan` must copy with each limit of the pod or of the memory.
fn fits_of_container_limits(context: &Context, plan: &RecoveryPlan) -> Vec<BackupFit> {
    let Some(dir) = plan.backup_dir() else {
        return Vec::new();
    };
    let mut limits = container_limits(context, dir);
    // Log dirs in the same tmpfs already take the memory, and their backup is made of hard links.
    if plan.log_dirs.iter().all(|log_dir| pool_id_of(&log_dir.path) == pool_id_of(existing_ancestor(dir))) {
        limits.retain(|headroom| headroom.limit != SpaceLimit::Memory);
    }
    if limits.is_empty() {
        return Vec::new();
    }
    let mut needed = copied_backup_bytes(plan, dir);
    if limits.iter().any(|headroom| needed > headroom.bytes) {
        // What an interrupted job of this plan has copied is counted as used already.
        let hash = DraftPlan::of(plan.clone()).hash();
        needed = needed.saturating_sub(tree_usage(&dir.join(hash)).allocated);
    }
    limits.into_iter().map(|headroom| BackupFit { needed, headroom }).collect()
}

/// Returns the limits on files in `dir` that its file system does not show. The state dir may use them up too.
fn container_limits(context: &Context, dir: &Path) -> Vec<BackupHeadroom> {
    let mut limits = match Pod::current() {
        Some(pod) => pod.headroom(&resolve_links(dir), context.state_path().map(resolve_links).as_deref()),
        None => unreadable_pod_limits(existing_ancestor(dir)).iter().copied().map(BackupHeadroom::unknown).collect(),
    };
    if is_tmpfs(existing_ancestor(dir)) {
        match spare_memory(Path::new("/")) {
            Ok(Some(bytes)) => limits.push(BackupHeadroom { limit: SpaceLimit::Memory, bytes, is_measured: true }),
            Ok(None) => {}
            Err(_) => limits.push(BackupHeadroom::unknown(SpaceLimit::Memory)),
        }
    }
    limits
}

/// Returns the limits that may apply to `dir` in a pod that `kubectl krescue` has not described, such as a rescue pod.
fn unreadable_pod_limits(dir: &Path) -> &'static [SpaceLimit] {
    if own_env_variable("KUBERNETES_SERVICE_HOST").is_none() {
        return &[];
    }
    match Volume::of(dir) {
        Ok(volume) if !volume.is_pod_storage() => &[],
        Ok(volume) if volume.mount_point == Path::new("/") => &[SpaceLimit::EphemeralStorage],
        _ => &[SpaceLimit::EphemeralStorage, SpaceLimit::EmptyDir],
    }
}

fn existing_ancestor(dir: &Path) -> &Path {
    dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."))
}

/// Resolves the links in a path whose last parts need not exist.
fn resolve_links(dir: &Path) -> PathBuf {
    let existing = existing_ancestor(dir);
    let rest = dir.strip_prefix(existing).unwrap_or(dir);
    existing.canonicalize().map_or_else(|_| dir.to_owned(), |real| real.join(rest))
}

/// Returns the age of a backup in seconds, or 0 if its time is in the future.
pub(crate) fn age_seconds(context: &Context, backup: &QuarantineEntry) -> u64 {
    u64::try_from(context.now.0.saturating_sub(backup.created_at.0) / 1000).unwrap_or(0)
}

/// Returns the backups whose plan hash starts with `prefix` and that are older than `older_than` seconds.
pub(crate) fn select_backups(
    context: &Context,
    prefix: Option<&str>,
    older_than: Option<u64>,
) -> Result<Vec<QuarantineEntry>, OpError> {
    let state_dir = &context.state_dir()?.value;
    let mut backups = list_backups(state_dir, context.now)?;
    for save in SegmentSave::list(state_dir) {
        backups.push(save.to_entry()?);
    }
    backups.order_by_key(|backup| backup.created_at);
    if let Some(prefix) = prefix {
        backups.retain(|backup| backup.id.starts_with(prefix));
        if backups.is_empty() {
            let list = CommandLine::quarantine_list().with(&location_options(context));
            return Err(OpError::refused(format!("the quarantine has no backup of plan {prefix}"))
                .code(ErrorCode::PlanNotFound)
                .hint(format!("List the backups: {list}")));
        }
    }
    if let Some(seconds) = older_than {
        backups.retain(|backup| age_seconds(context, backup) > seconds);
    }
    Ok(backups)
}

/// Returns the plan to undo first, for each plan that only later plans block.
pub(crate) fn blocked_plans(context: &Context) -> Result<FirstUndos, OpError> {
    let state_dir = &context.state_dir()?.value;
    Ok(find_first_undos(state_dir, &list_backups(state_dir, context.now)?))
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
