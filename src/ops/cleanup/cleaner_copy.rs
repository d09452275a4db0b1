//! Finds the volumes of a stopped broker that Kafka's log cleaner would fill right after the start.
//!
//! The cleaner copies the records that stay in each partition that is due, and the old files remain for a while. So the
//! copies of all those partitions need room at the same time. The first write can roll an active segment and cause a copy too.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::space::space_needs;
use crate::disk::ReadOptions;
use crate::engine::{LogReader, ReadBounds, ReadGoal, estimate_compaction};
use crate::format::file_name::PartitionFile;
use crate::host::Host;
use crate::ops::retention::compaction::sample_kept_shares;
use crate::ops::retention::extent::Extent;
use crate::ops::retention::host_logs::read_logs;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{CleanerCopies, CleanerNeed, DeleteDelay, FirstRuns, expected_kept};
use crate::plan::preflight::{LogDirFacts, PartitionFacts, Problem, StartupFacts};
use crate::plan::retention::{DirtyPart, RetainedLog};
use crate::plan::volumes::Pressure;
use crate::present::text::{bytes, plural};
use crate::terms::Order as _;

/// The keys of at most this many bytes are read on a volume. The other partitions are judged by their cleaned part.
const MAX_READ: u64 = 4 << 30;

/// A volume that lacks the room for the cleaner's copies.
pub(crate) struct CleanerShortage {
    pub(crate) need: CleanerNeed,
    /// A volume that is too full for the startup has a problem of its own.
    pub(crate) warning: Option<Problem>,
}

/// Returns each such volume. Without `reads_keys`, a partition that was never cleaned does not count.
pub(crate) fn cleaner_shortages(
    host: &Host,
    facts: &StartupFacts,
    volumes: &[Pressure],
    reads_keys: bool,
) -> Vec<CleanerShortage> {
    if !host.presence.is_down() {
        return Vec::new();
    }
    let max_read = if reads_keys && !host.skips_batches() { MAX_READ } else { 0 };
    volumes.iter().filter_map(|volume| shortage(host, facts, volume, max_read)).collect()
}

fn shortage(host: &Host, facts: &StartupFacts, volume: &Pressure, max_read: u64) -> Option<CleanerShortage> {
    let dirs = facts.dirs.iter().filter(|dir| volume.holds(&dir.path));
    let listed: Vec<&PartitionFacts> = dirs.flat_map(LogDirFacts::logs).collect();
    let settings = host.topics().lookup();
    let is_compacted =
        |log: &&&PartitionFacts| log.parsed.partition().is_some_and(|partition| settings(&partition.topic).compact);
    let most: u64 =
        listed.iter().filter(is_compacted).flat_map(|log| log.segments()).map(|segment| segment.bytes).sum();
    // A volume that a small copy would fill is almost full, which has a warning of its own.
    if most < VolumeBudget::of(volume).least_step() || most <= volume.space.free / 2 {
        return None;
    }
    let needs = space_needs(host, facts);
    let budget = VolumeBudget::before_start(volume, &needs);
    let stale: u64 = listed.iter().map(|log| stale_bytes(log)).sum();
    let room = budget.free.saturating_add(stale).saturating_sub(budget.startup);
    if most.saturating_mul(2) <= room {
        return None;
    }
    let selection: BTreeSet<_> =
        listed.iter().filter(is_compacted).filter_map(|log| log.parsed.partition().cloned()).collect();
    let read = read_logs(host.context(), host, (Some(selection), None), Extent::Everything, &|| true).ok()?;
    let mut logs = read.host.logs;
    logs.retain(|log| volume.holds(&log.facts.log_dir) && FirstRuns::of(log, host.context().now).is_some());
    logs.order_by_cached_key(|log| Reverse(log.facts.bytes()));
    sample_kept_shares(host, &mut logs, &|_| max_read > 0);

    let (largest, others) = logs.split_first()?;
    let copies = known_copies(host, &logs, room, max_read)?;
    let copy = copies.peak(largest, DeleteDelay::AsSet);
    if copy <= room {
        return None;
    }
    // A cleanup counts the stale files among what it frees.
    let missing = |bytes: u64| budget.startup.saturating_add(bytes).saturating_sub(budget.free);
    let dir = volume.dirs.first()?.clone();
    let need = CleanerNeed { dir, least: missing(copy), wanted: missing(copies.space(largest, DeleteDelay::AsSet)) };
    let is_start_blocked = needs.iter().filter_map(|need| need.problem(facts)?.dir).any(|dir| volume.holds(&dir));
    let more = match others.len() as u64 {
        0 => String::new(),
        count => format!(" and {}", plural(count, "other partition", "other partitions")),
    };
    let twice = if copies.before_roll > 0 { " That is the sum of two runs." } else { "" };
    let text = format!(
        "Right after the start or the first write, Kafka's log cleaner will copy about {} of {}{more}, but has room for \
         only {}.{twice} The log dir would go offline.",
        bytes(copy),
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
fn known_copies(host: &Host, logs: &[RetainedLog], room: u64, mut max_read: u64) -> Option<CleanerCopies> {
    let all: Vec<_> = logs.iter().filter_map(|log| FirstRuns::of(log, host.context().now)).collect();
    let mut unjudged: u64 = all.iter().map(FirstRuns::most_copied).sum();
    let mut copies = CleanerCopies::default();
    for runs in all {
        if copies.before_roll + copies.last + unjudged <= room {
            return None;
        }
        unjudged -= runs.most_copied();
        let kept = |part: &DirtyPart| {
            let size = part.clean_bytes + part.dirty_bytes;
            let mut removed = None;
            if size <= max_read {
                max_read -= size;
                removed = removed_by_keys(host, runs.log, part);
            }
            removed.map(|removed| size.saturating_sub(removed)).or(expected_kept(runs.log, part)).unwrap_or(0)
        };
        copies = copies.and(runs.copies(kept));
    }
    Some(copies)
}

/// Returns the bytes that the next run removes from `log`, or `None` if its keys cannot be read.
fn removed_by_keys(host: &Host, log: &RetainedLog, part: &DirtyPart) -> Option<u64> {
    let dir = log.facts.log_dir.join(&log.facts.dir_name);
    let options = ReadOptions::unlimited(false);
    let reader = LogReader { storage: host.disk(), dir: &dir, options, is_wanted: &|| true };
    let bounds = ReadBounds { end: part.first_uncleanable, ..ReadBounds::WHOLE_LOG };
    let compaction = estimate_compaction(&reader, bounds, ReadGoal::EVERYTHING, super::compaction::limits(log)).ok()?;
    Some(compaction.freed())
}
