//! Finds the volumes that have not been freed since Kafka ran out of space.

use crate::disk::VolumeSpace;
use crate::engine::PlanStore;
use crate::host::Host;
use crate::host::last_run::{last_logged_run, server_logs};
use crate::plan::PlanKind;
use crate::plan::preflight::{SpaceNeed, freed_threshold};
use crate::terms::Timestamp;

/// Returns the free bytes that `volume` needs, if it is as full as when Kafka failed on it.
pub(crate) fn need_after_failures(host: &Host, volume: &SpaceNeed) -> Option<u64> {
    // The server log is read only for a full volume.
    let needed = unmet_threshold(volume)?;
    let failed_at = last_logged_run(host).ok()??.0.out_of_space_at?;
    (!has_cleanup_since(host, volume, failed_at)).then_some(needed)
}

/// Checks whether nothing has freed `volume` since it was full at `since`.
pub(super) fn is_still_full(host: &Host, volume: &SpaceNeed, since: Timestamp) -> bool {
    unmet_threshold(volume).is_some() && !has_cleanup_since(host, volume, since)
}

/// Checks whether the volumes of the server logs have room. Apart from its log dirs, Kafka fills only those.
pub(super) fn has_room_for_logs(host: &Host) -> bool {
    let logs = server_logs(host);
    let mut spaces = logs.iter().filter_map(|log| VolumeSpace::of(log).ok());
    // The copy of a container's output is in memory, which has no size.
    spaces.all(|space| space.total == 0 || space.free >= freed_threshold(space.total))
}

fn unmet_threshold(volume: &SpaceNeed) -> Option<u64> {
    Some(freed_threshold(VolumeSpace::of(volume.dirs.first()?).ok()?.total)).filter(|needed| volume.free < *needed)
}

/// A cleanup may not reach the threshold. Only another startup can show whether it has freed enough.
pub(super) fn has_cleanup_since(host: &Host, volume: &SpaceNeed, since: Timestamp) -> bool {
    let context = host.context();
    let jobs = host.jobs(context).take_while(|job| job.spec.started_at >= since && job.spec.undoes.is_none());
    let plans =
        jobs.filter_map(|job| PlanStore::new(&context.settings.state_dir.as_ref()?.value).find(&job.spec.plan).ok());
    let mut cleaned =
        plans.filter(|stored| stored.plan.act == PlanKind::CleanUp).flat_map(|stored| stored.plan.log_dirs);
    cleaned.any(|dir| volume.dirs.contains(&dir.path) && !dir.partitions.is_empty())
}
