//! Asks the preflight rules whether permissions or space make a startup fail. Their facts are read only on a suspicion.

use std::path::PathBuf;

use super::discover::{DirReading, facts_of};
use super::log_target::LogTarget;
use crate::disk::{Storage, VolumeSpace};
use crate::engine::read::dir_facts::DirFacts;
use crate::engine::{PlanSpec, Reading, StartupReader};
use crate::format::file_name::META_PROPERTIES;
use crate::log::Finding;
use crate::plan::preflight::{StartupUser, most_needed, startup_obstacles};

/// Returns the owner of a log dir's `meta.properties`.
pub(super) fn owner_of_meta(facts: &DirFacts) -> Option<StartupUser> {
    facts.listing.file(META_PROPERTIES).map(|stat| StartupUser {
        uid: stat.uid,
        gids: vec![stat.gid],
        name: stat.uid.to_string(),
        source: format!("the owner of {}", facts.path.join(META_PROPERTIES).display()),
    })
}

/// Returns the findings of those rules, each with its log dir.
pub(super) fn find_obstacles(
    storage: &dyn Storage,
    spec: &PlanSpec,
    dirs: &[DirReading],
    targets: &[LogTarget],
) -> Vec<(PathBuf, Finding)> {
    let listed = || facts_of(dirs).map(|(_, facts)| facts);
    // The log dirs can share a volume, so each is compared with the needs of all.
    let logs = listed().map(|dir| dir.listing.sub_dirs().count() as u64).sum();
    let segments = targets.iter().map(|target| target.segments.len() as u64).sum::<u64>().max(logs);
    let scanned = targets.iter().map(|target| target.scan_estimate).fold(0, u64::saturating_add);
    let may_be_short = |space: VolumeSpace| {
        let (bytes, inodes) = most_needed(space.block, logs, segments, scanned);
        space.free_user < bytes || space.free_inodes.is_some_and(|free| free < inodes)
    };
    if !targets.iter().any(|target| target.is_denied)
        && !listed().any(|dir| VolumeSpace::of(&dir.path).is_ok_and(may_be_short))
    {
        return Vec::new();
    }
    // As if every topic were compacted, so that no gap between segments is examined.
    let reader = StartupReader { storage, reading: Reading::Structure, is_compacted: &|_| true };
    let paths: Vec<_> = listed().map(|dir| dir.path.clone()).collect();
    startup_obstacles(reader.read(&paths, None), listed().find_map(|dir| dir.broker_user.clone()), spec.kafka_version)
}
