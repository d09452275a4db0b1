//! Finds the free space that each volume needs, and the log dirs that a running broker has taken offline.

use std::collections::BTreeMap;

use crate::format::file_name::DirName;
use crate::host::Host;
use crate::log::catch_up::{FollowerEnd, LogPart, bytes_to_fetch};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::startup::still_full::need_after_failures;
use crate::plan::cleanup::LeaderCopy;
use crate::plan::preflight::{LogDirFacts, Problem, ProblemKind, SpaceNeed, StartupEffect, StartupFacts};
use crate::present::text::{bytes, plural};
use crate::terms::{CommandLine, TopicPartition};

/// A replica of this broker whose leader has answered.
#[derive(Debug, Clone, Copy)]
pub(super) struct Follower {
    pub(super) leader: LeaderCopy,
    /// The bytes that it writes until it has caught up.
    pub(super) catch_up: u64,
    pub(super) bytes: u64,
}

pub(super) type Followers = BTreeMap<TopicPartition, Follower>;

/// Returns the replicas on disk that have the topic id of their leader.
pub(super) fn followers(host: &Host, facts: &StartupFacts) -> Followers {
    let Some(cluster) = host.cluster() else {
        return Followers::new();
    };
    let logs = facts.dirs.iter().flat_map(LogDirFacts::logs);
    let followers = logs.filter_map(|log| {
        let DirName::Normal(partition) = &log.parsed else {
            return None;
        };
        let leader = *cluster.leaders.get(partition)?;
        let ours = log.topic_id();
        let theirs = cluster.metadata.topic_ids.get(&partition.topic);
        let segments = log.segments().into_iter();
        let segments: Vec<_> =
            segments.map(|segment| LogPart { start: segment.base_offset, bytes: segment.bytes }).collect();
        let follower = Follower {
            leader,
            catch_up: bytes_to_fetch(&segments, FollowerEnd::AtLeast(log.recovery_point), leader.log()).bytes,
            bytes: segments.iter().map(|segment| segment.bytes).sum(),
        };
        theirs.is_none_or(|id| Some(*id) == ours).then(|| (partition.clone(), follower))
    });
    followers.collect()
}

/// Returns the space that each volume has, and needs for the startup and for catching up with the leaders that answered.
pub(crate) fn space_needs(host: &Host, facts: &StartupFacts) -> Vec<SpaceNeed> {
    let followers = followers(host, facts);
    let mut needs = SpaceNeed::of(facts);
    for dir in &facts.dirs {
        let Some(need) = needs.iter_mut().find(|need| need.dirs.contains(&dir.path)) else { continue };
        for log in dir.logs() {
            if let DirName::Normal(partition) = &log.parsed
                && let Some(follower) = followers.get(partition)
            {
                need.add_catch_up(&partition.topic, follower.catch_up);
            }
        }
    }
    // With several volumes, it is unknown where Kafka creates a replica that is not on disk.
    if let ([only], Some(cluster)) = (needs.as_mut_slice(), host.cluster()) {
        for (partition, leader) in cluster.leaders.iter().filter(|(partition, _)| !followers.contains_key(partition)) {
            only.add_catch_up(&partition.topic, leader.bytes);
        }
    }
    for need in &mut needs {
        need.after_failures = need_after_failures(host, need).unwrap_or(0);
    }
    needs
}

/// Returns a warning if a volume lacks space and its need leaves out what some followers will fetch.
pub(super) fn unknown_catch_up(host: &Host, facts: &StartupFacts, needs: &[SpaceNeed]) -> Option<String> {
    let is_short = |dir: &&LogDirFacts| {
        let mut short = needs.iter().filter(|need| need.missing() > 0);
        short.any(|need| need.dirs.contains(&dir.path))
    };
    let holders = host.holders();
    let known = followers(host, facts);
    let logs = facts.dirs.iter().filter(is_short).flat_map(LogDirFacts::logs);
    let unknown = logs.filter(|log| match &log.parsed {
        DirName::Normal(partition) => !known.contains_key(partition) && !holders(partition).is_sole_replica(),
        _ => false,
    });
    let count = Some(unknown.count() as u64).filter(|count| *count > 0)?;
    Some(format!(
        "No leader has answered for {}, so the space needed leaves out what the broker may fetch for them.",
        plural(count, "partition", "partitions")
    ))
}

/// Returns a warning if a volume is `missing` bytes short. `program` is `krescue` with its global options.
///
/// After a cleanup that `is_for_amount`, it names the check: only a trial can show that another amount frees more.
pub(crate) fn still_missing(
    lead: &str,
    (need, missing): (&SpaceNeed, u64),
    program: &str,
    is_for_amount: bool,
) -> Option<Finding> {
    if missing == 0 {
        return None;
    }
    let dir = need.dirs.first()?;
    let text = format!("{lead} the volume of {} is still {} short. {}.", dir.display(), bytes(missing), need.text());
    let command = if is_for_amount {
        CommandLine::preflight().build()
    } else {
        CommandLine::cleanup().free(missing).on(dir).also("backups,compaction,moves,replicas").build()
    };
    let next = format!("Enlarge the volume, or find a way to free more: {program} {}", command.arguments_text());
    Some(Finding::new(FindingCode::SpaceStillMissing, Severity::Warning, text).next(next))
}

/// Returns a problem for each log dir with partitions that the running broker does not serve.
pub(crate) fn offline_problems(host: &Host, facts: &StartupFacts) -> Vec<Problem> {
    let problem = |dir: &LogDirFacts| {
        let count = Some(dir.logs().count() as u64).filter(|count| *count > 0)?;
        let text = format!(
            "The log dir is offline: the broker is running, but does not serve its {}.",
            plural(count, "partition", "partitions")
        );
        let problem = Problem::new(FindingCode::LogDir, StartupEffect::Nothing, text)
            .dir(&dir.path)
            .severity(Severity::Warning)
            .next("Remove the cause, then restart the broker when preflight --stop allows it.");
        Some(Problem { kind: ProblemKind::Offline, ..problem })
    };
    let is_offline = |dir: &&LogDirFacts| host.offline_dirs().any(|path| *path == dir.path);
    let dirs = facts.dirs.iter().filter(is_offline);
    dirs.filter_map(problem).collect()
}
