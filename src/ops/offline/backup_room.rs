//! Gathers the evidence that a backup fits the place where it goes. [`RecoveryPlan::way_back`] judges it.

use std::path::{Path, PathBuf};

use crate::disk::{Volume, pool_of, tree_usage};
use crate::engine::{DraftPlan, Obstacle, Shortage, backup_on_volume, copied_backup_bytes};
use crate::host::pod::Pod;
use crate::observe::spare_memory;
use crate::ops::Context;
use crate::plan::{BackupFit, Headroom, RecoveryPlan, SpaceLimit, WayBack};
use crate::present::offline::review::no_room_text;
use crate::settings::{is_tmpfs, own_variable};

/// Compares the backup of `plan` with every limit of its quarantine.
pub(crate) fn backup_evidence(context: &Context, plan: &RecoveryPlan) -> Vec<BackupFit> {
    let Some(dir) = plan.backup_dir() else {
        return Vec::new();
    };
    let mut evidence = under_container_limits(context, plan);
    evidence.extend(backup_on_volume(plan, dir, state_dir(context)));
    evidence
}

/// Refuses a backup that its volume would take, but that would get the container killed or evicted.
pub(super) fn check_container_limits(context: &Context, plan: &RecoveryPlan) -> Result<(), Obstacle> {
    let WayBack::NoRoom(dir, fit) = plan.way_back(&under_container_limits(context, plan)) else {
        return Ok(());
    };
    Err(Obstacle {
        text: format!(
            "{}: move it with --quarantine DIR, or keep no backup with --quarantine none",
            no_room_text(dir, fit)
        ),
        shortage: Some(Shortage { path: dir.to_owned(), bytes: fit.needed - fit.room.bytes }),
    })
}

/// Returns the most bytes that `dir` can take, if its volume has `free` bytes.
pub(crate) fn usable_bytes(context: &Context, dir: &Path, free: u64) -> u64 {
    container_limits(context, dir).iter().map(|room| room.bytes).fold(free, u64::min)
}

fn under_container_limits(context: &Context, plan: &RecoveryPlan) -> Vec<BackupFit> {
    let Some(dir) = plan.backup_dir() else {
        return Vec::new();
    };
    let mut limits = container_limits(context, dir);
    // Log dirs in the same tmpfs already take the memory, and their backup is made of hard links.
    if plan.log_dirs.iter().all(|log_dir| pool_of(&log_dir.path) == pool_of(existing_part(dir))) {
        limits.retain(|room| room.limit != SpaceLimit::Memory);
    }
    if limits.is_empty() {
        return Vec::new();
    }
    let mut needed = copied_backup_bytes(plan, dir);
    if limits.iter().any(|room| needed > room.bytes) {
        // What an interrupted job of this plan has copied is counted as used already.
        let hash = DraftPlan::of(plan.clone()).hash();
        needed = needed.saturating_sub(tree_usage(&dir.join(hash)).allocated);
    }
    limits.into_iter().map(|room| BackupFit { needed, room }).collect()
}

/// Returns the limits on files in `dir` that its file system does not show.
fn container_limits(context: &Context, dir: &Path) -> Vec<Headroom> {
    let mut limits = match Pod::of_session() {
        Some(pod) => pod.headroom(&resolved(dir), state_dir(context).map(resolved).as_deref()),
        None => unreadable_pod_limits(existing_part(dir)).iter().copied().map(Headroom::unknown).collect(),
    };
    if is_tmpfs(existing_part(dir)) {
        match spare_memory(Path::new("/")) {
            Ok(Some(bytes)) => limits.push(Headroom { limit: SpaceLimit::Memory, bytes, is_measured: true }),
            Ok(None) => {}
            Err(_) => limits.push(Headroom::unknown(SpaceLimit::Memory)),
        }
    }
    limits
}

/// Returns the limits that may apply to `dir` in a pod whose JSON krescue does not have, such as a rescue pod.
fn unreadable_pod_limits(dir: &Path) -> &'static [SpaceLimit] {
    const BOTH: &[SpaceLimit] = &[SpaceLimit::EphemeralStorage, SpaceLimit::EmptyDir];
    if own_variable("KUBERNETES_SERVICE_HOST").is_none() {
        return &[];
    }
    match Volume::of(dir) {
        Ok(volume) if !volume.is_pod_storage() => &[],
        Ok(volume) if volume.mount_point == Path::new("/") => &[SpaceLimit::EphemeralStorage],
        _ => BOTH,
    }
}

fn state_dir(context: &Context) -> Option<&Path> {
    context.settings.state_dir.as_ref().map(|dir| dir.value.as_path())
}

fn existing_part(dir: &Path) -> &Path {
    dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."))
}

/// Resolves the links in a path whose last parts need not exist.
fn resolved(dir: &Path) -> PathBuf {
    let existing = existing_part(dir);
    let rest = dir.strip_prefix(existing).unwrap_or(dir);
    existing.canonicalize().map_or_else(|_| dir.to_owned(), |real| real.join(rest))
}
