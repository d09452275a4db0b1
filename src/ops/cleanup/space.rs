//! Finds the volumes that lack free space: for the start, for the producers' writes after it, or for the log cleaner.
//!
//! This includes the log dirs that a running broker has taken offline, and the volumes that would be full again soon
//! after a cleanup. A volume's `Pressure` says how full it is and how fast it fills. Its `VolumeBudget` sets the free
//! space against what the startup and the writes need.
//!
//! The cleaner copies the records that stay in each partition that is due, and the old files remain for a while. So the
//! copies of all those partitions need space at the same time, right after the start. The first write can roll an
//! active segment and cause a copy too.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::remedies::compaction_limits;
use crate::disk::ReadOptions;
use crate::engine::{CompactionReader, PlanStore, ReadBounds, ReadGoal, estimate_compaction, read_records_in_effect};
use crate::format::file_name::{DirName, PartitionFile};
use crate::host::Host;
use crate::log::catch_up::{FollowerEnd, FollowerPart, bytes_to_fetch};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::Context;
use crate::ops::retention::compaction::sample_kept_shares;
use crate::ops::retention::host_logs::{Extent, read_logs};
use crate::ops::startup::last_stop::need_after_failures;
use crate::ops::volumes::pressure::{pressure_on, pressures};
use crate::plan::PlanKind;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{CleanerCopies, CleanerNeed, DeleteDelay, FirstRuns, LeaderCopy, expected_kept};
use crate::plan::loss::{LossCause, RecordState};
use crate::plan::preflight::{LogDirFacts, PartitionFacts, Problem, ProblemKind, SpaceNeed, StartupFacts};
use crate::plan::retention::{DirtyPart, RetainedLog};
use crate::plan::volumes::Pressure;
use crate::present::cleanup::{lasts_sentence, producers_text};
use crate::present::text::{bytes, plural};
use crate::terms::{CommandLine, Order as _, Timestamp, TopicPartition};

/// From this usage on, in percent, a start needs care even if nothing grew before the stop.
const ALMOST_FULL_PERCENT: u64 = 99;
/// A cleanup counts as recent for this many ms, which is one day.
const RECENT_MS: i64 = 86_400_000;

/// The keys of at most this many bytes are read on a volume. The other partitions are judged by their cleaned part.
const MAX_KEY_READ_BYTES: u64 = 4 << 30;

/// A replica of this broker whose leader has answered.
#[derive(Debug, Clone, Copy)]
pub(super) struct Follower {
    pub(super) leader: LeaderCopy,
    /// The bytes that it writes until it has caught up.
    pub(super) catch_up: u64,
    pub(super) bytes: u64,
}

pub(super) type Followers = BTreeMap<TopicPartition, Follower>;

/// Returns the replicas on disk whose leader has answered, except those with another topic id than the leader's.
pub(super) fn followers(host: &Host, facts: &StartupFacts) -> Followers {
    let Some(cluster) = host.cluster() else {
        return Followers::new();
    };
    let logs = facts.dirs.iter().flat_map(LogDirFacts::logs);
    let followers = logs.filter_map(|log| {
        let DirName::Normal(partition) = &log.parsed_name else {
            return None;
        };
        let leader = *cluster.leader_copies.get(partition)?;
        let local_topic_id = log.topic_id();
        let leader_topic_id = cluster.metadata.topic_ids.get(&partition.topic);
        let segments = log.segments().into_iter();
        let segments: Vec<_> =
            segments.map(|segment| FollowerPart { start: segment.base_offset, bytes: segment.bytes }).collect();
        let follower = Follower {
            leader,
            catch_up: bytes_to_fetch(&segments, FollowerEnd::AtLeast(log.recovery_point), leader.log()).bytes,
            bytes: segments.iter().map(|segment| segment.bytes).sum(),
        };
        leader_topic_id.is_none_or(|id| Some(*id) == local_topic_id).then(|| (partition.clone(), follower))
    });
    followers.collect()
}

/// Returns the space that each volume has, and what it needs to start and to catch up with the leaders that answered.
pub(crate) fn space_needs(host: &Host, facts: &StartupFacts) -> Vec<SpaceNeed> {
    let followers = followers(host, facts);
    let mut needs = SpaceNeed::per_volume(facts);
    for dir in &facts.dirs {
        let Some(need) = needs.iter_mut().find(|need| need.dirs.contains(&dir.path)) else { continue };
        for log in dir.logs() {
            if let DirName::Normal(partition) = &log.parsed_name
                && let Some(follower) = followers.get(partition)
            {
                need.add_catch_up(&partition.topic, follower.catch_up);
            }
        }
    }
    // With several volumes, it is unknown where Kafka creates a replica that is not on disk.
    if let ([only], Some(cluster)) = (needs.as_mut_slice(), host.cluster()) {
        for (partition, leader) in
            cluster.leader_copies.iter().filter(|(partition, _)| !followers.contains_key(partition))
        {
            only.add_catch_up(&partition.topic, leader.bytes);
        }
    }
    for need in &mut needs {
        need.required_after_failure = need_after_failures(host, need).unwrap_or(0);
    }
    needs
}

/// Returns a warning if a volume lacks space and its need leaves out what some followers will fetch.
pub(super) fn unknown_catch_up_warning(host: &Host, facts: &StartupFacts, needs: &[SpaceNeed]) -> Option<String> {
    let is_short = |dir: &&LogDirFacts| needs.iter().any(|need| need.dirs.contains(&dir.path) && need.missing() > 0);
    let holders = host.holders_lookup();
    let answered = followers(host, facts);
    let logs = facts.dirs.iter().filter(is_short).flat_map(LogDirFacts::logs);
    let unanswered = logs.filter(|log| match &log.parsed_name {
        DirName::Normal(partition) => !answered.contains_key(partition) && !holders(partition).is_sole_replica(),
        _ => false,
    });
    let count = unanswered.count() as u64;
    if count == 0 {
        return None;
    }
    Some(format!(
        "No leader has answered for {}, so the space needed leaves out what the broker may fetch for them.",
        plural(count, "partition", "partitions")
    ))
}

/// Returns a warning that starts with `lead` if a volume is `missing` bytes short. `program` is `krescue` with its
/// global options.
///
/// The advice is a cleanup of the missing bytes. If the last cleanup already asked for an amount (`is_for_amount`), the
/// advice is `preflight`, which finds out whether more can be freed.
pub(crate) fn still_missing_warning(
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
        let count = dir.logs().count() as u64;
        if count == 0 {
            return None;
        }
        let text = format!(
            "The log dir is offline: the broker is running, but does not serve its {}.",
            plural(count, "partition", "partitions")
        );
        let next = "Remove the cause, then restart the broker when preflight --stop allows it.";
        Some(Problem::warning(FindingCode::LogDir, text).kind(ProblemKind::Offline).dir(&dir.path).next(next))
    };
    let is_offline = |dir: &&LogDirFacts| host.offline_dirs().any(|path| *path == dir.path);
    facts.dirs.iter().filter(is_offline).filter_map(problem).collect()
}

/// Returns the budget of each volume, worst first.
pub(crate) fn budgets(host: &Host, facts: &StartupFacts) -> Vec<VolumeBudget> {
    let volumes = pressures(host.context(), host);
    let needs = std::cell::LazyCell::new(|| space_needs(host, facts));
    let budget = |pressure: &Pressure| {
        if pressure.is_served && !host.offline_dirs().any(|dir| pressure.has_dir(dir)) {
            VolumeBudget::of_pressure(pressure)
        } else {
            VolumeBudget::before_start(pressure, &needs)
        }
    };
    volumes.iter().filter(|volume| !volume.dirs.iter().all(|dir| host.lacks_kafka_files(dir))).map(budget).collect()
}

/// Returns the budget of the volume of `dir`, which Kafka must load first.
pub(super) fn budget_on(context: &Context, host: &Host, needs: &[SpaceNeed], dir: &Path) -> VolumeBudget {
    let pressure = pressure_on(context, host, dir);
    pressure.map_or_default(|pressure| VolumeBudget::before_start(&pressure, needs))
}

/// Returns a warning for each volume of a stopped broker that the producers would fill again soon after the start.
pub(crate) fn refill_problems(host: &Host, facts: &StartupFacts, volumes: &[Pressure]) -> Vec<Problem> {
    let is_almost_full = |volume: &Pressure| volume.space.used_percent() >= ALMOST_FULL_PERCENT;
    // Only a volume that was growing or is almost full can fill again soon.
    let filling = volumes
        .iter()
        .filter(|volume| host.broker_state.is_down() && (volume.fastest().is_some() || is_almost_full(volume)));
    let problem = |pressure: &Pressure| {
        let needs = space_needs(host, facts);
        // A volume that is too full for the start has a problem of its own.
        if is_too_full_to_start(pressure, &needs, facts) {
            return None;
        }
        let budget = VolumeBudget::before_start(pressure, &needs);
        let lasting_fix =
            format!("Once the broker runs and they write again, {} proposes a lasting fix.", CommandLine::status());
        let writers = producers_text(budget.growing_topic());
        let (text, next) = match lasts_sentence(&budget, 0) {
            Some(text) if budget.fills_before_limit(0) => (text, format!("Slow or stop {writers}. {lasting_fix}")),
            Some(text) if budget.growing_topic().is_some() && budget.fills_within_goal() => {
                (text, format!("Nothing keeps {writers} from filling it. {lasting_fix}"))
            }
            _ if is_almost_full(pressure) => (
                format!("Only {} is free.", bytes(pressure.space.free)),
                format!("Enlarge the volume, or free space with {}.", CommandLine::cleanup()),
            ),
            _ => return None,
        };
        let problem = Problem::warning(FindingCode::SpaceStillMissing, text).kind(ProblemKind::Refills);
        Some(problem.dir(pressure.dirs.first()?).next(next))
    };
    filling.filter_map(problem).collect()
}

fn is_too_full_to_start(volume: &Pressure, needs: &[SpaceNeed], facts: &StartupFacts) -> bool {
    needs.iter().filter_map(|need| need.problem(facts)?.dir).any(|dir| volume.has_dir(&dir))
}

/// Returns the topics from which a recent cleanup has deleted unexpired records, according to the audit log.
pub(crate) fn cleaned_up_topics(context: &Context, host: &Host) -> BTreeSet<String> {
    let Some(state_dir) = context.settings.state_dir.as_ref().map(|dir| &dir.value) else {
        return BTreeSet::new();
    };
    let since = Timestamp(context.now.0.saturating_sub(RECENT_MS)).rfc3339();
    let is_local_cleanup = |hash: &str| {
        PlanStore::new(state_dir).find(hash).is_ok_and(|stored| {
            let mut dirs = stored.plan.log_dirs.iter();
            stored.plan.act == PlanKind::CleanUp && dirs.any(|dir| host.log_dirs.contains(&dir.path))
        })
    };
    let cluster = host.identity.cluster_id.as_deref();
    let records = read_records_in_effect(state_dir, cluster).unwrap_or_default();
    let mut topics = BTreeSet::new();
    for record in records.iter().filter(|record| record.entry.at >= since) {
        let is_here = std::cell::LazyCell::new(|| record.entry.plan.as_deref().is_some_and(is_local_cleanup));
        let lost = record.loss_account.iter().flat_map(|account| &account.entries);
        // A plan for a running cluster deletes on all replicas. An offline plan counts only if it cleaned up this host.
        let deleted = lost.filter(|entry| {
            entry.cause == LossCause::Plan && entry.state == RecordState::Valid && (entry.on_all_replicas || *is_here)
        });
        topics.extend(deleted.filter_map(|entry| Some(DirName::parse(&entry.partition).partition()?.topic.clone())));
    }
    topics
}

/// A volume that lacks the room for the cleaner's copies.
pub(crate) struct CleanerShortage {
    pub(crate) need: CleanerNeed,
    /// It is `None` if the volume is too full even for the startup, which is reported as a problem of its own.
    pub(crate) warning: Option<Problem>,
}

/// Returns each volume of a stopped broker that the log cleaner would fill right after the start.
///
/// With `reads_keys`, record keys are read to estimate what the cleaner keeps. Without it, the estimate comes only from
/// earlier runs of the cleaner, so a partition that was never cleaned does not count.
pub(crate) fn cleaner_shortages(
    host: &Host,
    facts: &StartupFacts,
    volumes: &[Pressure],
    reads_keys: bool,
) -> Vec<CleanerShortage> {
    if !host.broker_state.is_down() {
        return Vec::new();
    }
    let max_read = if reads_keys && !host.skips_batches() { MAX_KEY_READ_BYTES } else { 0 };
    volumes.iter().filter_map(|volume| cleaner_shortage(host, facts, volume, max_read)).collect()
}

/// Returns the shortage of one volume, if the cleaner's first copies do not fit into what the startup leaves free.
/// Sizes rule out most volumes, before up to `max_read` bytes of batches are read for their keys.
fn cleaner_shortage(host: &Host, facts: &StartupFacts, volume: &Pressure, max_read: u64) -> Option<CleanerShortage> {
    let dirs = facts.dirs.iter().filter(|dir| volume.has_dir(&dir.path));
    let partitions: Vec<&PartitionFacts> = dirs.flat_map(LogDirFacts::logs).collect();
    let settings = host.topics().config_lookup();
    let is_compacted = |log: &&&PartitionFacts| {
        log.parsed_name.partition().is_some_and(|partition| settings(&partition.topic).compact)
    };
    let compacted_bytes: u64 =
        partitions.iter().filter(is_compacted).flat_map(|log| log.segments()).map(|segment| segment.bytes).sum();
    // Skip the volume if its compacted logs are tiny, or if two copies of them fit into the free space. A volume that a
    // tiny copy would fill is almost full, which has a warning of its own.
    if compacted_bytes < VolumeBudget::of_pressure(volume).worthwhile_bytes()
        || compacted_bytes <= volume.space.free / 2
    {
        return None;
    }
    let needs = space_needs(host, facts);
    let budget = VolumeBudget::before_start(volume, &needs);
    let stale: u64 = partitions.iter().map(|log| stale_bytes(log)).sum();
    let room = budget.free.saturating_add(stale).saturating_sub(budget.startup_bytes);
    // The cleaner may run twice: right after the start, and after the first write has rolled a segment.
    if compacted_bytes.saturating_mul(2) <= room {
        return None;
    }
    let selection: BTreeSet<_> =
        partitions.iter().filter(is_compacted).filter_map(|log| log.parsed_name.partition().cloned()).collect();
    // Read these partitions from the files alone (`None`: no brokers' answers), and never cancel (`|| true`).
    let read = read_logs(host.context(), host, Some(selection), None, Extent::Everything, &|| true).ok()?;
    let mut logs = read.host.logs;
    logs.retain(|log| volume.has_dir(&log.facts.log_dir) && FirstRuns::predict(log, host.context().now).is_some());
    logs.order_by_cached_key(|log| Reverse(log.facts.bytes()));
    sample_kept_shares(host, &mut logs, &|_| max_read > 0);

    let (largest, others) = logs.split_first()?;
    let copies = estimate_cleaner_copies(host, &logs, room, max_read)?;
    let peak = copies.peak(largest, DeleteDelay::AsSet);
    if peak <= room {
        return None;
    }
    // Unlike `room`, this does not credit the stale files, because a cleanup counts them among what it frees.
    let missing = |bytes: u64| budget.startup_bytes.saturating_add(bytes).saturating_sub(budget.free);
    let dir = volume.dirs.first()?.clone();
    let need = CleanerNeed {
        dir,
        min_bytes: missing(peak),
        bytes_with_margin: missing(copies.needed_space(largest, DeleteDelay::AsSet)),
    };
    let is_start_blocked = is_too_full_to_start(volume, &needs, facts);
    let more = match others.len() as u64 {
        0 => String::new(),
        count => format!(" and {}", plural(count, "other partition", "other partitions")),
    };
    let two_runs_note = if copies.before_roll > 0 { " That is the sum of two runs." } else { "" };
    let text = format!(
        "Right after the start or the first write, Kafka's log cleaner will copy about {} of {}{more}, but has room for \
         only {}.{two_runs_note} The log dir would go offline.",
        bytes(peak),
        largest.facts.topic_partition,
        bytes(room)
    );
    let warning = (!is_start_blocked).then(|| need.warning(text, stale));
    Some(CleanerShortage { need, warning })
}

/// Returns the size of the files that Kafka deletes at startup.
fn stale_bytes(log: &PartitionFacts) -> u64 {
    let is_stale = |name| matches!(PartitionFile::parse(name), PartitionFile::Deleted | PartitionFile::Cleaned { .. });
    log.entries.iter().filter(|entry| is_stale(&entry.name)).map(|entry| entry.len).sum()
}

/// Returns what the cleaner is known to copy of `logs`, or `None` as soon as that is sure to fit into `room`.
fn estimate_cleaner_copies(host: &Host, logs: &[RetainedLog], room: u64, mut max_read: u64) -> Option<CleanerCopies> {
    let first_runs: Vec<_> = logs.iter().filter_map(|log| FirstRuns::predict(log, host.context().now)).collect();
    let mut max_still_to_copy: u64 = first_runs.iter().map(FirstRuns::max_copied_bytes).sum();
    let mut copies = CleanerCopies::default();
    for runs in first_runs {
        if copies.before_roll + copies.last + max_still_to_copy <= room {
            return None;
        }
        max_still_to_copy -= runs.max_copied_bytes();
        let kept = |part: &DirtyPart| {
            let size = part.clean_bytes + part.dirty_bytes;
            let mut removed = None;
            if size <= max_read {
                max_read -= size;
                removed = removed_by_keys(host, runs.log, part);
            }
            removed.map(|removed| size.saturating_sub(removed)).or(expected_kept(runs.log, part)).unwrap_or(0)
        };
        copies = copies.plus(runs.copies(kept));
    }
    Some(copies)
}

/// Returns the bytes that the next run removes from `log`, or `None` if its keys cannot be read.
fn removed_by_keys(host: &Host, log: &RetainedLog, part: &DirtyPart) -> Option<u64> {
    let dir = log.facts.log_dir.join(&log.facts.dir_name);
    // The broker is stopped, so the read need not spare its page cache (`false`).
    let options = ReadOptions::unlimited(false);
    let reader = CompactionReader { storage: host.disk(), dir: &dir, options, is_wanted: &|| true };
    let bounds = ReadBounds { end_offset: part.first_uncleanable, ..ReadBounds::WHOLE_LOG };
    let compaction = estimate_compaction(&reader, bounds, ReadGoal::EVERYTHING, compaction_limits(log)).ok()?;
    Some(compaction.freed())
}
