//! Finds the *remedies*, or ways to free space, for a volume that a running broker keeps serving.
//!
//! krescue cannot touch Kafka's files there. So a remedy either asks the cluster for a change, such as a lower
//! retention or a move, or deletes files that are not Kafka's. The operator sees each as a *row* of a list. The module
//! also estimates what the log cleaner could free of the large compacted topics. A volume's `Pressure` says how full it
//! is and how fast it fills.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::dirs_of_volume;
use super::offer::manual_remedies;
use super::other_files::{backup_remedies, other_files_on};
use crate::disk::{ReadRateLimiter, Storage as _};
use crate::engine::{HeldSpace, LogEndNeed, TombstoneSearch, read_segment_time, read_tombstones};
use crate::format::file_name::DirName;
use crate::host::{Host, HostBrokerState};
use crate::log::UsageKind;
use crate::ops::cluster::of_host;
use crate::ops::offline::planning_options;
use crate::ops::retention::compaction::{TopicOnVolume, partition_dir, sample_kept_shares, segment_sizes};
use crate::ops::retention::host_logs::{Extent, ask_brokers_and_read_logs, read_logs};
use crate::ops::startup::probe::locking_krescue;
use crate::ops::volumes::pressure::pressures;
use crate::ops::volumes::usage::cordoned_dirs;
use crate::ops::{Context, OpError};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    Choices, CleanupGoal, CleanupRequest, Remedy, RemedyList, RowName, ServedVolume, Tombstones, can_shorten,
    cleaned_record_bytes,
};
use crate::plan::retention::{CompactionFacts, LogFacts, RetainedLog, WhatIf};
use crate::plan::volumes::Pressure;
use crate::present::cleanup::list::cleaner_obstacle_text;
use crate::present::offline::request::Request;
use crate::present::text::capitalized;
use crate::route;
use crate::terms::{CommandLine, Timestamp, TopicPartition};

/// Checks whether a running broker serves a log dir on the volume of the log dir `dir`.
pub(crate) fn is_served(host: &Host, dir: &Path) -> bool {
    let HostBrokerState::Running { locked_dirs, .. } = &host.broker_state else {
        return false;
    };
    dirs_of_volume(host, Some(dir)).is_ok_and(|dirs| dirs.iter().any(|log_dir| locked_dirs.contains(log_dir)))
        && locking_krescue(&host.broker_state).is_none()
}

/// Checks whether a cleanup is on a served volume and selects no file of Kafka, so that the broker can keep running.
pub(crate) fn spares_broker(host: &Host, request: &CleanupRequest) -> bool {
    let rows = &request.choices.rows;
    let is_outside_kafka = |row: &RowName| matches!(row, RowName::File(_) | RowName::Logs(_) | RowName::Backup(_));
    // The goal `Marked` lists further rows to delete, so it must be empty. `Free` asks for an amount. All other goals
    // delete Kafka's files.
    let marks_nothing = matches!(&request.goal, CleanupGoal::Marked(marked) if marked.is_empty());
    let selects_by_rows = marks_nothing || matches!(request.goal, CleanupGoal::Free(_));
    let has_only_other_files = !rows.is_empty() && rows.iter().all(is_outside_kafka);
    selects_by_rows && has_only_other_files && request.volume_dir.as_ref().is_some_and(|dir| is_served(host, dir))
}

/// Returns the cleanup that deletes `files` from the volume of `dir` while the broker runs.
pub(crate) fn delete_files_request(dir: &Path, files: &Remedy) -> Request {
    let rows = files.row_name().into_iter().collect();
    Request::Cleanup(CleanupRequest {
        volume_dir: Some(dir.to_owned()),
        beside_broker: true,
        ..CleanupRequest::for_rows(rows)
    })
}

/// Returns the arguments after `krescue` that plan a row of the volume of `dir`.
pub(crate) fn remedy_command(context: &Context, dir: &Path, remedy: &Remedy) -> CommandLine {
    if remedy.is_outside_kafka() {
        return delete_files_request(dir, remedy).command_line(context);
    }
    // A row without a request opens the dashboard. `lasting` adds `--keep`, which makes topic settings permanent.
    let line = remedy.request().map_or_else(|| CommandLine::dashboard().build(), |request| request.command_line());
    line.lasting(remedy.is_lasting()).with(&planning_options(context))
}

/// Returns the remedies for a cleanup that asks for an amount on a served volume, within the loss that its flags allow.
pub(crate) fn remedies_for_request(context: &Context, host: &Host, request: &Request) -> Option<RemedyList> {
    let Request::Cleanup(request @ CleanupRequest { goal: CleanupGoal::Free(target @ 1..), volume_dir, choices, .. }) =
        request
    else {
        return None;
    };
    // `beside_broker` is `--while-running`. If that deletes only other files, it needs no remedy in its place.
    if request.beside_broker && spares_broker(host, request) {
        return None;
    }
    let dir = volume_dir.as_ref().filter(|dir| is_served(host, dir))?;
    // A mistyped topic name would not spare the topic that was meant. So list nothing, and let the plan report the
    // name.
    let volumes = pressures(context, host);
    let is_on_disk = |topic: &String| {
        volumes.iter().flat_map(|volume| volume.shares.iter()).any(|share| share.cause.topic() == Some(topic))
    };
    if !choices.topics.keys().all(is_on_disk) {
        return None;
    }
    let mut remedies = read_remedies(context, host, dir, Some(*target), choices).ok()?;
    let manual = manual_remedies(context, host, dir);
    remedies.warnings.extend(manual.iter().map(|advice| format!("{}: {}", capitalized(&advice.text), advice.next)));
    Some(remedies)
}

/// Returns the remedies that free `target` bytes on the volume of the log dir `dir`. Without a target, it picks the
/// best one for the volume, and asks for the other brokers' space if the volume is or will be nearly full in a week.
pub(crate) fn proposed_remedies(
    context: &Context,
    host: &Host,
    dir: &Path,
    target: Option<u64>,
) -> Result<RemedyList, OpError> {
    let mut list = read_remedies(context, host, dir, target, &Choices::default())?;
    if target.is_none() {
        let budgets: Vec<_> = pressures(context, host).iter().map(VolumeBudget::of_pressure).collect();
        let ask_brokers = || {
            of_host::ask_cluster(context, host, async |client| {
                Some(of_host::broker_spaces(client, host.node_id()).await)
            })
        };
        let brokers = if route::is_at_risk(&list.pressure) { ask_brokers() } else { None };
        if let Some(remedy) = route::best_for_volume(&list, &budgets, brokers.unwrap_or_default()) {
            list.set_best(remedy);
        }
    }
    Ok(list)
}

/// Returns the remedies for the volume of `dir`, without a choice among them.
pub(crate) fn unranked_remedies(context: &Context, host: &Host, dir: &Path) -> Result<RemedyList, OpError> {
    read_remedies(context, host, dir, None, &Choices::default())
}

/// Reads the volume's partitions, other files and backups, and returns its remedies within `choices`. With a `target`
/// in bytes, it also picks the best one.
fn read_remedies(
    context: &Context,
    host: &Host,
    dir: &Path,
    target: Option<u64>,
    choices: &Choices,
) -> Result<RemedyList, OpError> {
    let on = dirs_of_volume(host, Some(dir))?;
    let volumes = pressures(context, host);
    let pressure = volumes.iter().find(|volume| on.iter().any(|dir| volume.has_dir(dir)));
    let pressure =
        pressure.ok_or_else(|| OpError::failed(format!("cannot read the free space of {}", dir.display())))?;
    // Read all partitions (`None`) for a cleanup of any topic (`&[]`), with their own limits and their log ends.
    let mut retention =
        ask_brokers_and_read_logs(context, host, None, Extent::Cleanup(&[], WhatIf::default(), LogEndNeed::Now))?.host;
    let tombstones = read_large_compacted_topics(context, host, pressure, &mut retention.logs)?;
    // If the volume is nearly or soon full and no single topic floods it, the segments' ages decide which topics get a
    // shorter retention.
    if pressure.is_tight() && VolumeBudget::of_pressure(pressure).growing_topic().is_none() {
        read_segment_times(host, &on, &mut retention.logs);
    }
    let image = &host.topics_with_metadata().image;
    let brokers_with_replicas = |topic: &str, only: Option<&TopicPartition>| {
        let Some(image) = image.as_deref() else {
            return Vec::new();
        };
        let count = image.topic(topic).map_or(0, |topic| topic.partitions.numbered().len());
        let partitions = (0..).take(count).map(|number| TopicPartition::new(topic, number));
        let states = partitions
            .filter(|partition| only.is_none_or(|only| only == partition))
            .filter_map(|partition| image.partition(&partition));
        let ids: BTreeSet<i32> = states.flat_map(|state| state.replicas.to_vec()).collect();
        ids.into_iter().collect()
    };
    let cordoned_dirs = cordoned_dirs(host, image.as_deref(), &host.log_dirs);
    let takes_replicas = |dir: &&PathBuf| !host.broker_state.is_offline(dir) && !cordoned_dirs.contains(dir);
    // Deleting a segment frees nothing while a link, a snapshot or a process holds it, so its size is discounted.
    let held = HeldSpace::find_and_discount(host.disk(), &on, &mut retention.logs);
    let mut warnings: Vec<String> = held.warnings().collect();
    let other_files = other_files_on(context, host, dir, &mut warnings);
    let volume = ServedVolume {
        pinned_bytes: &|log, count| held.bytes_in_oldest_segments(&log.facts, count),
        pressure,
        volumes: &volumes,
        open_dirs: host.log_dirs.iter().filter(takes_replicas).cloned().collect(),
        host: &retention,
        broker: host.node_id(),
        brokers_of: &brokers_with_replicas,
        file_rows: [other_files.remedies, backup_remedies(context, dir)].concat(),
        deleted_dirs: on.iter().flat_map(|log_dir| deleted_dirs(host, log_dir)).collect(),
        tombstones,
    };
    let mut remedies = volume.remedies(dir, target, choices);
    warnings.extend(remedies.cleaner_obstacle.as_ref().map(cleaner_obstacle_text));
    remedies.warnings = warnings;
    remedies.file_in_use = other_files.in_use;
    if target.is_some() {
        remedies.best = route::best_for_amount(&remedies, choices);
    }
    Ok(remedies)
}

/// Reads the largest timestamp of each closed segment in the log dirs `on` that a shorter retention could delete.
fn read_segment_times(host: &Host, on: &[PathBuf], logs: &mut [RetainedLog]) {
    let rate = ReadRateLimiter::with_rate(Some(host.context().settings.live_read_rate.value));
    for log in logs.iter_mut().filter(|log| can_shorten(log, on)) {
        for index in 0..log.facts.segments.len().saturating_sub(1) {
            read_segment_time(host.disk(), Some(&rate), &mut log.facts, index);
        }
    }
}

/// Returns the size of each `-delete` dir, and when it was renamed. Kafka may remove one at any moment.
fn deleted_dirs(host: &Host, log_dir: &Path) -> Vec<(u64, Timestamp)> {
    let list = |dir: &Path| host.disk().list(dir).unwrap_or_default();
    let dirs = list(log_dir).into_iter();
    let dirs = dirs.filter(|dir| UsageKind::of_dir(&DirName::parse(&dir.name)) == UsageKind::DeleteDirs);
    dirs.map(|dir| {
        let bytes = list(&log_dir.join(&dir.name)).iter().map(|file| file.stat.allocated).sum();
        (bytes, Timestamp(dir.stat.changed_ns / 1_000_000))
    })
    .collect()
}

/// Reads the timestamps and open transactions of the large compacted topics on a volume into `logs`, because they limit
/// what the log cleaner can remove. Returns the tombstones of those topics by partition dir.
///
/// This runs for `status` too, which would otherwise propose to delete records where a compaction is enough.
fn read_large_compacted_topics(
    context: &Context,
    host: &Host,
    pressure: &Pressure,
    logs: &mut [RetainedLog],
) -> Result<HashMap<PathBuf, Tombstones>, OpError> {
    let mut sizes: BTreeMap<String, u64> = BTreeMap::new();
    for log in logs.iter().filter(|log| log.limits.policy.compacts() && pressure.has_dir(&log.facts.log_dir)) {
        *sizes.entry(log.facts.topic_partition.topic.clone()).or_default() += log.facts.bytes();
    }
    let min_bytes = VolumeBudget::of_pressure(pressure).worthwhile_bytes();
    sizes.retain(|_, bytes| *bytes >= min_bytes);
    let is_large = |log: &RetainedLog| sizes.contains_key(&log.facts.topic_partition.topic);
    let selection: BTreeSet<_> =
        logs.iter().filter(|log| is_large(log)).map(|log| log.facts.topic_partition.clone()).collect();
    if selection.is_empty() {
        return Ok(HashMap::new());
    }
    // Read these partitions from the files alone (`None`: no brokers' answers), and never cancel (`|| true`).
    let full_facts = read_logs(context, host, Some(selection), None, Extent::Everything, &|| true)?.host.logs;
    let mut full_facts: HashMap<_, _> =
        full_facts.into_iter().map(|log| (partition_dir(&log.facts), log.facts)).collect();
    for log in logs.iter_mut() {
        if let Some(facts) = full_facts.remove(&partition_dir(&log.facts)) {
            // Keep these two offsets: the brokers have reported them, so they are newer than those in the files.
            let LogFacts { high_watermark, log_start_offset, .. } = log.facts;
            log.facts = LogFacts { log_start_offset, high_watermark, ..facts };
        }
    }
    let is_large_here =
        |topic: &TopicOnVolume<'_>| topic.logs.iter().any(|log| is_large(log) && pressure.has_dir(&log.facts.log_dir));
    // This notes in `logs` which share of their bytes survives compaction, which `tombstones` needs.
    sample_kept_shares(host, logs, &is_large_here);
    let large = logs.iter().filter(|log| is_large(log));
    Ok(large.filter_map(|log| Some((partition_dir(&log.facts), tombstones(host, log, context.now)?))).collect())
}

/// Reads the tombstones of a compacted log. Returns `None` if the size of its compacted records was not sampled.
fn tombstones(host: &Host, log: &RetainedLog, now: Timestamp) -> Option<Tombstones> {
    let dirty = CompactionFacts { log: &log.facts, limits: &log.limits, now }.dirty_part()?;
    let search =
        TombstoneSearch { first_dirty: dirty.first_dirty, record_bytes: cleaned_record_bytes(log, &dirty)?, now };
    Some(read_tombstones(host.disk(), &partition_dir(&log.facts), &segment_sizes(&log.facts), search))
}
