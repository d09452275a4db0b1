//! The checks before an evacuation. None of them writes to the source, or needs more of it than its top level.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::disk::{LockError, LogDirListing, LogDirLock, NewOwner, Ownership, Storage, Volume, VolumeSpace};
use crate::engine::apply::checks::{check_volume, needs_lock, real_path};
use crate::engine::apply::dir_progress::check_resumed_dir;
use crate::engine::apply::obstacles::Obstacle;
use crate::engine::apply::permission::{check_chown, check_dir_writable};
use crate::engine::apply::stamps::check_log_dir;
use crate::engine::read::dir_facts::stamps;
use crate::engine::read::file_stamp::list_log;
use crate::format::quantity::size_text;
use crate::plan::evacuation::Evacuation;
use crate::plan::{LogDirPlan, StepAction};

/// Checks that every target can be written, and has space for the files that are not there yet.
pub(in crate::engine::apply) fn check_targets(storage: &dyn Storage, plan: Evacuation<'_>) -> Result<(), Obstacle> {
    let source = storage.stat(&plan.source.path).map_err(|error| error.message())?;
    let mut needs: BTreeMap<u64, (&Path, u64)> = BTreeMap::new();
    for dir in plan.others {
        let mut places = dir.path.ancestors();
        let found = places.find_map(|place| Some((place, storage.stat(place).ok()?.device)));
        let (place, device) = found.unwrap_or((&dir.path, 0));
        check_volume(dir, Volume::of(place).ok().as_ref(), &mut Vec::new())?;
        check_dir_writable(place)?;
        check_chown(&dir.path, source.uid, source.gid)?;
        let (_, bytes) = needs.entry(device).or_insert((place, 0));
        for (log, _) in plan.copies().filter(|(_, to)| *to == dir.path) {
            let mut wanted = 0;
            let mut there = 0;
            for step in &log.steps {
                match &step.action {
                    StepAction::CopyOut { allocated, .. } => wanted += allocated,
                    StepAction::MoveDir { from, to } => {
                        let files = [from, to].map(|dir| list_log(storage, dir).unwrap_or_default());
                        there += files.iter().flatten().map(|file| file.stat.allocated).sum::<u64>();
                    }
                    _ => {}
                }
            }
            *bytes += wanted.saturating_sub(there);
        }
    }
    for (place, bytes) in needs.into_values() {
        let free = VolumeSpace::of(place).map_err(|error| error.message())?.free;
        if free < bytes {
            let place = place.display();
            let free = size_text(free);
            let bytes = size_text(bytes);
            return Err(format!("the volume of {place} has {free} free but needs {bytes}").into());
        }
    }
    Ok(())
}

/// Checks that no broker has run since the plan was made, creates the new targets, and locks all log dirs but the source.
pub(in crate::engine::apply) fn lock_targets(
    storage: &dyn Storage,
    plan: Evacuation<'_>,
    all: &[PathBuf],
    is_resumed: bool,
    new_owner: NewOwner,
) -> Result<Vec<LogDirLock>, String> {
    let unchanged = |dir: &LogDirPlan| {
        let listing = match LogDirListing::read(storage, &dir.path) {
            Err(error) if error.is_not_found() && dir.stamps.is_empty() => return Ok(()),
            listing => listing.map_err(|error| error.message())?,
        };
        let checked = if is_resumed {
            check_resumed_dir(storage, dir, &listing)
        } else {
            check_log_dir(&dir.path, &dir.stamps, &stamps(&listing))
        };
        checked.map_err(|error| format!("{}: create a new plan", error.message()))
    };
    unchanged(plan.source)?;
    plan.others.iter().try_for_each(unchanged)?;
    let owner = Ownership::of_dir(&plan.source.path).map_err(|error| error.message())?;
    let is_used = |dir: &&LogDirPlan| !dir.mends.is_empty();
    for dir in plan.others.iter().filter(|dir| dir.stamps.is_empty()).filter(is_used) {
        let created = storage.create_dir(&dir.path);
        let created = created.and_then(|()| storage.set_owner(&dir.path, &owner));
        created.map_err(|error| error.message())?;
    }
    let changed = plan.others.iter().filter(|dir| !dir.stamps.is_empty() || is_used(dir));
    let changed: Vec<PathBuf> = changed.map(|dir| real_path(&dir.path)).collect();
    let mut locks = Vec::new();
    let others = all.iter().filter(|dir| real_path(dir) != real_path(&plan.source.path));
    for dir in others.filter(|dir| needs_lock(storage, dir, &changed)) {
        match LogDirLock::acquire_for(storage, dir, new_owner) {
            Ok(lock) => locks.push(lock),
            Err(LockError::Disk(_)) if !changed.contains(&real_path(dir)) => {}
            Err(LockError::Disk(error)) => return Err(error.message()),
            Err(held @ LockError::Held { .. }) => return Err(format!("{held}: stop it first")),
        }
    }
    Ok(locks)
}
