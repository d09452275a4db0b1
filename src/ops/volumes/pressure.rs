//! Gathers the facts that forecast when each volume will be full. For a volume with few writes, it only lists files.
//!
//! - For replicas that lag or are not served, the leaders report how large their logs are and how fast they grow.
//! - For busy compacted replicas, the facts include how far the log cleaner has come, and what it has kept.
//! - A running broker keeps the space of deleted files in use until it closes them.
//!
//! The result is a `Pressure` for each volume: how full it is, and when it will be full. A volume is *served* if a
//! running broker uses it. A *flood* is a burst of writes that threatens to fill it. To *date* a replica is to correct
//! its segments' times by its records, because a fetched file looks newer than its data. The *cause* of a replica is
//! what its bytes are charged to, which is usually its topic.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::load::ListedVolume;
use super::usage::cordoned_dirs;
use super::watch::{
    WRITING_MS, add_earlier_samples, date_by_records, date_fetched_ends, date_remaining_replicas, has_history,
    sample_volumes,
};
use crate::client::{Client, ConfigResource, OffsetSpec, Recipient};
use crate::context::clock;
use crate::disk::{DeletedSegment, Storage, Volume, deleted_files_of, map_parallel_reads};
use crate::engine::{ActiveChange, read_cleaner_checkpoint, read_kept_share};
use crate::host::cluster::log_sizes;
use crate::host::{Host, TopicSettings};
use crate::log::catch_up::{FollowerEnd, FollowerPart, LeaderOnDisk, bytes_to_fetch};
use crate::metadata::{ConfigSource, MetadataImage};
use crate::ops::cleanup::cleaned_up_topics;
use crate::ops::cluster::connection::{live_client_with_image, new_runtime};
use crate::ops::retention::EffectiveConfig;
use crate::ops::retention::compaction::{MAX_KEY_SAMPLES, sample_keys};
use crate::ops::retention::host_logs::cleaner_log;
use crate::ops::startup::probe::{process_start, starting_process};
use crate::ops::{Context, DataOrigin};
use crate::plan::AdminAction;
use crate::plan::retention::{BrokerRules, RetentionLimits};
use crate::plan::volumes::{
    CleanerProgress, CleanerSettings, HeldFiles, NEARLY_FULL, Pressure, Projection, Quota, RecentGrowth, ReplicaLoad,
    ReplicationState, SegmentTimes, SizeLimits, Trace, UsageCause, VolumeLoad, is_proved_by,
};
use crate::terms::{Offset, Order, Timestamp, TopicPartition};

pub(crate) use super::watch::VolumeSampling;

/// A retention limit that krescue has set counts as new for this many ms.
const NEW_LIMIT_MS: i64 = 86_400_000;

const LEADER_TIMEOUT: Duration = Duration::from_secs(4);
/// The leaders are asked how much their logs grew in the last this many seconds. The windows for a replica that is
/// catching up are short, so that only a flood shows. `OUTAGE_WINDOWS` are for a volume that is not served.
const CATCH_UP_WINDOWS: [i64; 3] = [120, 60, 15];
const OUTAGE_WINDOWS: [i64; 4] = [3_600, 300, 60, 15];
/// A search by time reads from the leader's disk, so only this many replicas of a volume are asked about.
const MAX_QUERIED_REPLICAS: usize = 200;
const LIMIT_KEYS: [&str; 4] = ["retention.ms", "retention.bytes", "segment.bytes", "segment.ms"];

/// The cleaner's progress is sampled in this many replicas of a topic, the busiest first. The others are taken to be
/// like the last of them.
const MAX_SAMPLED_REPLICAS: usize = 4;
/// The keys of a topic are worth a sample if it takes one part in this many of its volume.
const NOTABLE_TOPIC_DIVISOR: u64 = 100;

/// Deleted files that take less than one part in this many of a volume are not worth a restart.
const NOTABLE_HELD_DIVISOR: u64 = 20;
/// A healthy broker closes a deleted file within this many ms.
const CLOSING_MS: u64 = 3_000;

/// Returns the state of each volume, worst first. It is read once for a host.
pub(crate) fn pressures(context: &Context, host: &Host) -> Vec<Pressure> {
    host.cached_pressures(|| worst_first(&read_volumes(context, host, VolumeSampling::IfTight, false)))
}

/// Works like [`pressures`], for a caller that has seen the end of the startup, which the ports do not always show.
pub(crate) fn pressures_after_startup(context: &Context, host: &Host) -> Vec<Pressure> {
    host.cached_pressures(|| worst_first(&read_volumes(context, host, VolumeSampling::IfTight, true)))
}

/// Returns the state of the volume of a log dir.
pub(crate) fn pressure_on(context: &Context, host: &Host, dir: &Path) -> Option<Pressure> {
    pressures(context, host).into_iter().find(|pressure| pressure.has_dir(dir))
}

/// Works like [`pressures`], and also returns the last day of each volume. That costs one index file for each
/// partition that was written in that day. The first call for a host decides what is examined.
pub(crate) fn read_pressures_and_past(
    context: &Context,
    host: &Host,
    examine: VolumeSampling,
) -> (Vec<Pressure>, Vec<RecentGrowth>) {
    let mut read = None;
    let pressures = host.cached_pressures(|| worst_first(read.insert(read_volumes(context, host, examine, false))));
    let mut volumes = read.unwrap_or_else(|| read_volumes(context, host, examine, false));
    for volume in &mut volumes {
        date_remaining_replicas(&mut volume.load);
    }
    (pressures, volumes.iter().map(|volume| RecentGrowth::measure(&volume.load)).collect())
}

fn worst_first(volumes: &[ListedVolume]) -> Vec<Pressure> {
    let mut all: Vec<Pressure> = volumes.iter().map(|volume| Pressure::assess(&volume.load)).collect();
    all.order_by_key(Pressure::severity_key);
    all
}

/// Lists the volumes, and adds the facts that cost more only where they can change the result: topic limits, the log
/// cleaner's progress, repeated samples and the leaders' answers. `has_started` means that the caller has seen the end
/// of the startup.
fn read_volumes(context: &Context, host: &Host, examine: VolumeSampling, has_started: bool) -> Vec<ListedVolume> {
    let changes = active_changes(context, host);
    let active_quota = if host.broker_state.is_down() { None } else { emergency_quota(context, &changes) };
    let mut volumes = ListedVolume::all(host, context.now, active_quota);
    let started = process_start(host);
    for volume in &mut volumes {
        volume.load.broker_started = if volume.load.is_served { started } else { None };
        volume.load.retention_changes = limited_topics(&changes, context.now);
        volume.load.cordoned = cordoned_dirs(host, host.topics().image.as_deref(), &volume.load.dirs);
    }
    add_moves(&mut volumes);
    // A volume `has_history` if this process has sampled it before. The `image` is the cluster's metadata.
    let needs_samples = |load: &VolumeLoad| is_short(load) || has_history(load) || may_fill_by_other_files(load);
    let must_sample = examine != VolumeSampling::IfTight || volumes.iter().any(|volume| needs_samples(&volume.load));
    let needs_details = must_sample
        || host.topics().image.is_some()
        || volumes.iter_mut().any(|volume| !volume.load.busiest().is_empty());
    if !needs_details {
        return volumes;
    }

    let topics = host.topics_with_log();
    add_limits(&mut volumes, host, topics);
    if let Some((image, broker)) = topics.image.as_ref().zip(host.node_id()) {
        for volume in &mut volumes {
            add_replication(volume, image, broker);
        }
    }
    // The cleaner's progress costs a few batch headers. A served volume gets it even in a check that reads no batches,
    // because the warning that it will be full depends on it.
    for volume in volumes.iter_mut().filter(|volume| volume.load.is_served || !host.skips_batches()) {
        add_cleaner_progress(volume, host.disk());
    }

    // While the broker is starting, nothing waits for a second sample or for a leader, because the operator may have to
    // stop that startup at once.
    let may_wait = starting_process(host).is_err();
    let is_filling = |volume: &ListedVolume| volume.load.is_served && may_fill(&volume.load);
    if can_sample(context) && (must_sample || volumes.iter().any(is_filling)) {
        let may_repeat = may_wait || has_started || examine == VolumeSampling::UntilDecided;
        sample_volumes(&mut volumes, if may_repeat { examine } else { VolumeSampling::Once });
    }
    let cleaned_up = std::cell::LazyCell::new(|| cleaned_up_topics(context, host));
    for volume in &mut volumes {
        if may_wait && !volume.load.is_served {
            add_leader_rates_and_limits(volume, host);
        } else if may_wait && let Some(image) = &topics.image {
            add_catch_ups(volume, context, host, image);
        }
        let has_peers = topics.image.as_ref().is_some_and(|image| image.brokers().nth(1).is_some());
        if has_peers && let Some(started) = started {
            date_fetched_ends(&mut volume.load, started);
        }
        date_by_records(&mut volume.load);
        if examine == VolumeSampling::UntilDecided || is_short(&volume.load) || may_fill(&volume.load) {
            add_earlier_samples(&mut volume.load);
            // A cleanup has shortened the history of these topics, which must not make their rates count for less.
            volume.load.cleaned_up.clone_from(&cleaned_up);
            if may_wait && volume.load.is_served {
                volume.load.held_files = held_files(&volume.load, host);
            }
        }
        if may_wait && (volume.load.is_served || !host.skips_batches()) {
            add_key_samples(volume, host);
        }
    }
    volumes
}

/// Checks whether a volume is nearly full, or an emergency producer quota is in effect.
fn is_short(load: &VolumeLoad) -> bool {
    load.quota.is_some() || load.space.used_percent() >= NEARLY_FULL
}

/// Checks whether the volume is worth sampling: it is projected to fill, or its newest segments are large compared with
/// its free space (`is_proved_by`: at least a twentieth). A file's time shows only an average, which can hide a flood.
fn may_fill(load: &VolumeLoad) -> bool {
    let is_new = |segment: &&SegmentTimes| load.is_served && load.now.0 - segment.written_at.0 < WRITING_MS;
    let written = load.replicas().flat_map(|replica| replica.segments.iter().rev().take_while(is_new));
    let bytes: u64 = written.map(|segment| segment.bytes).sum();
    is_proved_by(bytes, load.space.free) || Projection::from_load(load).may_fill()
}

/// Checks whether the files that are not Kafka's equal a twentieth of the free space. Only samples show their growth.
fn may_fill_by_other_files(load: &VolumeLoad) -> bool {
    load.is_served && is_proved_by(load.other_bytes(), load.space.free)
}

/// Returns the changes to the cluster that were made from this host, and are still in effect.
fn active_changes(context: &Context, host: &Host) -> Vec<ActiveChange> {
    let mut changes = context.admin_store().map_or_default(|store| store.active_changes());
    changes.retain(|change| !change.plan.is_for_other_cluster(host.identity.cluster_id.as_deref()));
    changes
}

/// Returns the topics that one of the `changes` has given a retention in the last day, and when.
fn limited_topics(changes: &[ActiveChange], now: Timestamp) -> BTreeMap<String, BTreeSet<Timestamp>> {
    let mut topics: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for change in changes.iter().filter(|change| now.0.saturating_sub(change.since) < NEW_LIMIT_MS) {
        if let AdminAction::TopicConfigs { topic, changes: keys } = &change.plan.act
            && keys.iter().any(|change| change.key.starts_with("retention."))
        {
            topics.entry(topic.clone()).or_default().insert(Timestamp(change.since));
        }
    }
    topics
}

/// Returns the temporary quota for all producers among the `changes`.
fn emergency_quota(context: &Context, changes: &[ActiveChange]) -> Option<Quota> {
    let store = context.admin_store()?;
    let quotas = changes.iter().filter_map(|change| match change.plan.act {
        AdminAction::ProducerQuota { client_id: None, bytes_per_s, .. } if !store.is_lasting(&change.hash) => {
            Some((change.since, bytes_per_s))
        }
        _ => None,
    });
    let (first_set, _) = quotas.clone().min()?;
    let (since, rate) = quotas.max()?;
    Some(Quota { bytes_per_s: rate?, since: Timestamp(since), first_set: Timestamp(first_set) })
}

/// Checks whether sampling makes sense, which it does not with `--now` or in a demo.
fn can_sample(context: &Context) -> bool {
    !context.is_now_given && context.data_origin != DataOrigin::Demo
}

/// Sets the bytes that each `-future` replica has yet to copy, which is what it lacks of its source's size.
fn add_moves(volumes: &mut [ListedVolume]) {
    let all = volumes.iter_mut().flat_map(ListedVolume::replicas);
    let (copies, sources): (Vec<_>, Vec<_>) = all.partition(|(_, replica)| replica.cause == UsageCause::Move);
    let sources: BTreeMap<_, _> = sources.into_iter().collect();
    for (partition, copy) in copies {
        let whole = sources.get(partition).map_or(0, |source| source.log_bytes());
        copy.incoming = whole.saturating_sub(copy.log_bytes());
    }
}

/// Gives each replica the retention limits of its topic, if they are known for certain. A compacted replica that the
/// log cleaner no longer works on grows without a limit.
fn add_limits(volumes: &mut [ListedVolume], host: &Host, topics: &TopicSettings) {
    let config = EffectiveConfig::in_effect(host, topics);
    // A broker with a tiered topic has tiered storage enabled, whether or not its configuration was read.
    let broker = BrokerRules { remote_storage: true, ..config.broker_rules() };
    let limits_of = |topic: &str| {
        let (settings, error) = config.for_topic(topic);
        // An emptied metadata log looks undamaged, and lacks the topic together with its overrides.
        let is_in_metadata = topics.image.as_ref().is_some_and(|image| image.topic(topic).is_some());
        let knows_overrides = topics.file_overrides.contains_key(topic) || is_in_metadata && topics.damage.is_none();
        let sources = [settings.retention_ms.source, settings.retention_bytes.source, settings.cleanup_policy.source];
        let knows_defaults =
            config.has_server_properties() || sources.iter().any(|source| *source != ConfigSource::Default);
        let is_unedited = !sources.iter().any(|source| config.may_be_edited(*source));
        let limits = RetentionLimits::of(topic, &settings, broker);
        let limit = |value: i64| if limits.deletes() { u64::try_from(value).ok() } else { None };
        let delay_ms = broker.check_interval_ms.saturating_add(settings.file_delete_delay_ms.value);
        let is_certain = knows_overrides && knows_defaults && is_unedited && error.is_none();
        is_certain.then(|| SizeLimits {
            ms: limit(limits.retention_ms),
            bytes: limit(limits.retention_bytes),
            deletes: limits.deletes(),
            is_compacted: limits.policy.compacts(),
            is_tiered: limits.tiered,
            segment_ms: u64::try_from(limits.segment_ms).unwrap_or(u64::MAX),
            segment_bytes: u64::try_from(settings.segment_bytes.value).unwrap_or(0),
            min_segment_bytes: settings.min_segment_bytes,
            delay_ms: u64::try_from(delay_ms).unwrap_or(0),
            cleaner: CleanerSettings::of(&settings),
        })
    };
    let cleaner = std::cell::LazyCell::new(|| cleaner_log(host));
    let mut by_topic = BTreeMap::new();
    for volume in volumes {
        // The cleaner's log is read only for a volume whose writes matter.
        let is_at_risk = volume.load.space.used_percent() >= NEARLY_FULL || !volume.load.busiest().is_empty();
        for (partition, replica) in volume.replicas().filter(|(_, replica)| replica.cause != UsageCause::Move) {
            let topic = partition.topic.as_str();
            replica.limits = *by_topic.entry(topic).or_insert_with(|| limits_of(topic));
            let is_given_up = || {
                cleaner.thread_error.is_some()
                    || cleaner.uncleanable.iter().any(|given_up| given_up.partition == *partition)
            };
            if is_at_risk && replica.is_compacted() && (!broker.cleaner_enabled || is_given_up()) {
                replica.cause = UsageCause::DeadCleaner(topic.to_owned());
                replica.limits = Some(SizeLimits::NONE);
            }
        }
    }
}

struct LeaderAnswer {
    /// The size at each window's start and now, without what the leader has deleted.
    sizes: Vec<(Timestamp, u64)>,
    log: LeaderOnDisk,
}

type LeaderSizes = BTreeMap<TopicPartition, LeaderAnswer>;
type ByLeader = BTreeMap<i32, Vec<TopicPartition>>;

/// Marks the replicas that are in sync, and those that are catching up.
fn add_replication(volume: &mut ListedVolume, image: &MetadataImage, broker: i32) {
    let is_served = volume.load.is_served;
    for (partition, replica) in volume.replicas().filter(|(_, replica)| replica.cause != UsageCause::Move) {
        replica.replication = match image.partition(partition) {
            Some(state) if state.isr.contains(&broker) => ReplicationState::InSync,
            Some(state) if is_served && state.leader.is_some() => ReplicationState::CatchingUp,
            _ => ReplicationState::Unknown,
        };
    }
}

/// Asks the leaders how much each lagging replica has yet to fetch. They are asked only if such a replica was written
/// in the last minute.
fn add_catch_ups(volume: &mut ListedVolume, context: &Context, host: &Host, image: &Arc<MetadataImage>) {
    let since = Some(Timestamp(volume.load.now.0.saturating_sub(60_000)));
    let is_catching_up = |replica: &ReplicaLoad| replica.replication == ReplicationState::CatchingUp;
    if !volume.load.busiest().iter().any(|replica| is_catching_up(replica) && replica.written_at() > since) {
        return;
    }
    let mut by_leader = ByLeader::new();
    for (partition, _) in volume.replicas().filter(|(_, replica)| is_catching_up(replica)) {
        if let Some(leader) = image.partition(partition).and_then(|state| state.leader) {
            by_leader.entry(leader).or_default().push(partition.clone());
        }
    }
    let candidate = host.candidate.clone();
    let mut sizes = LeaderSizes::new();
    let ask = || {
        let client = live_client_with_image(context, Ok(candidate), Some(Arc::clone(image))).ok()?.client;
        let requests = async {
            client.metadata(Some(&[])).await.ok()?;
            read_leader_sizes(&client, &by_leader, &CATCH_UP_WINDOWS, &mut sizes).await;
            Some(())
        };
        new_runtime().ok()?.block_on(async { tokio::time::timeout(LEADER_TIMEOUT, requests).await.ok()? })
    };
    // The requests run on their own thread, because the caller may be a task of another Tokio runtime. A replica
    // without an answer is assumed to fit.
    let _ = std::thread::scope(|scope| scope.spawn(ask).join());
    for (partition, replica) in volume.replicas().filter(|(_, replica)| is_catching_up(replica)) {
        if let Some(answer) = sizes.get(partition) {
            let part =
                |segment: &SegmentTimes| FollowerPart { start: Offset(segment.base_offset), bytes: segment.bytes };
            let segments: Vec<_> = replica.segments.iter().map(part).collect();
            let end = FollowerEnd::AtLeast(segments.last().map_or(Offset(0), |active| active.start));
            replica.incoming = bytes_to_fetch(&segments, end, answer.log).bytes;
            replica.leader_trace = Some(Trace::from_sizes(&answer.sizes));
        }
    }
}

/// Gives the busiest replicas of a volume that is not served the rates and the limits that the cluster has now.
fn add_leader_rates_and_limits(volume: &mut ListedVolume, host: &Host) {
    let busiest: BTreeSet<_> =
        volume.load.busiest().iter().take(MAX_QUERIED_REPLICAS).map(|replica| replica.path.clone()).collect();
    let Some(cluster) = busiest.first().and_then(|_| host.cluster()) else { return };
    let topics: BTreeSet<_> =
        volume.replicas().map(|(partition, _)| ConfigResource::Topic(partition.topic.clone())).collect();
    let mut by_leader = ByLeader::new();
    for (partition, _) in volume.replicas().filter(|(_, replica)| busiest.contains(&replica.path)) {
        if let Some(copy) = cluster.leader_copies.get(partition) {
            by_leader.entry(copy.leader).or_default().push(partition.clone());
        }
    }
    let answer = cluster.query_again(|client| async move {
        let mut sizes = LeaderSizes::new();
        let mut settings = BTreeMap::new();
        let requests = async {
            settings =
                client.describe_configs(Recipient::Any, &Vec::from_iter(topics), &LIMIT_KEYS).await.unwrap_or_default();
            read_leader_sizes(&client, &by_leader, &OUTAGE_WINDOWS, &mut sizes).await;
        };
        // Without an answer, the last writes and the metadata on this host count.
        let _ = tokio::time::timeout(LEADER_TIMEOUT, requests).await;
        (sizes, settings)
    });
    let (sizes, settings) = answer.unwrap_or_default();
    let stop = volume.load.measured_at();
    for (partition, replica) in volume.replicas() {
        // The leader's rate is used only if its log has grown since the stop, or in the shortest window if that is
        // longer. An idle leader proves nothing, because its producers may only be waiting for this replica.
        let has_grown = |sizes: &&Vec<(Timestamp, u64)>| {
            let after_stop = sizes.iter().position(|(at, _)| *at > stop).unwrap_or(usize::MAX);
            let since = after_stop.min(sizes.len().saturating_sub(2));
            sizes.get(since).map(|(_, bytes)| bytes) < sizes.last().map(|(_, bytes)| bytes)
        };
        replica.leader_trace =
            sizes.get(partition).map(|answer| &answer.sizes).filter(has_grown).map(|sizes| Trace::from_sizes(sizes));
        let values =
            settings.get(&ConfigResource::Topic(partition.topic.clone())).and_then(|answer| answer.as_ref().ok());
        // A negative value is no limit.
        let [ms, bytes, segment_bytes, segment_ms] =
            LIMIT_KEYS.map(|key| values?.get(key)?.value.as_deref()?.parse::<i64>().ok().map(u64::try_from));
        replica.new_limits = replica.limits.filter(|limits| limits.deletes && !limits.is_tiered);
        if let Some(limits) = &mut replica.new_limits {
            limits.ms = ms.map_or(limits.ms, Result::ok);
            limits.bytes = bytes.map_or(limits.bytes, Result::ok);
            limits.segment_bytes = segment_bytes.and_then(Result::ok).unwrap_or(limits.segment_bytes);
            limits.segment_ms = segment_ms.and_then(Result::ok).unwrap_or(limits.segment_ms);
        }
    }
}

/// Adds to `sizes` the size of each leader's log now and at the start of each window, in seconds before now. Earlier
/// sizes are estimated from offsets, as if all records were equally large.
async fn read_leader_sizes(client: &Client, by_leader: &ByLeader, windows: &[i64], sizes: &mut LeaderSizes) {
    for (&leader, partitions) in by_leader {
        let now = clock::now();
        let logs = log_sizes(client, leader, partitions).await.unwrap_or_default();
        let mut logs: Vec<_> = logs.into_iter().filter(|(partition, _)| partitions.contains(partition)).collect();
        logs.sort_unstable_by_key(|(_, bytes)| Reverse(*bytes));
        let all: Vec<_> = logs.iter().map(|(partition, _)| partition.clone()).collect();
        let starts = client.known_offsets(leader, OffsetSpec::LocalLogStart, &all).await.unwrap_or_default();
        let ends = client.known_offsets(leader, OffsetSpec::LogEnd, &all).await.unwrap_or_default();
        let times: Vec<Timestamp> = windows.iter().map(|seconds| Timestamp(now.0 - seconds * 1000)).collect();
        let largest = all.get(..MAX_QUERIED_REPLICAS).unwrap_or(&all);
        let mut answers = Vec::new();
        for at in &times {
            answers.push(client.search_by_time(leader, *at, largest).await.unwrap_or_default());
        }
        for (partition, bytes) in logs {
            let Some((&start, &end)) = starts.get(&partition).zip(ends.get(&partition)) else { continue };
            let offsets: Option<Vec<_>> =
                answers.iter().map(|answer| answer.get(&partition)?.upper_bound(end)).collect();
            let records_below = |offset: i64| u128::from(offset.min(end.0).max(start.0).abs_diff(start.0));
            let size_below = |offset: i64| {
                u64::try_from(u128::from(bytes) * records_below(offset) / records_below(end.0).max(1)).unwrap_or(0)
            };
            let earlier = times.iter().zip(offsets.unwrap_or_default()).map(|(at, offset)| (*at, size_below(offset.0)));
            let mut samples: Vec<_> = earlier.chain([(now, bytes)]).collect();
            // Windows that begin before the leader's first record have size 0, which is no real sample. They are
            // dropped, but two samples always stay.
            let empty = samples.iter().take_while(|(_, size)| *size == 0).count();
            samples.drain(..empty.min(samples.len().saturating_sub(2)));
            sizes.insert(partition, LeaderAnswer { sizes: samples, log: LeaderOnDisk { start, end, bytes } });
        }
    }
}

/// Notes in each busy compacted replica how far the log cleaner has come, and which share of the bytes it has kept.
fn add_cleaner_progress(volume: &mut ListedVolume, disk: &dyn Storage) {
    let mut replicas = volume.load.busiest();
    replicas.retain(|replica| replica.is_compacted());
    let log_dirs: BTreeSet<&Path> = replicas.iter().filter_map(|replica| replica.path.parent()).collect();
    let first_dirty: HashMap<PathBuf, Offset> =
        log_dirs.into_iter().flat_map(|dir| cleaner_checkpoint(disk, dir)).collect();

    let mut topics: BTreeMap<UsageCause, Vec<(&mut ReplicaLoad, Offset)>> = BTreeMap::new();
    for replica in replicas {
        if let Some(&offset) = first_dirty.get(&replica.path) {
            topics.entry(replica.cause.clone()).or_default().push((replica, offset));
        }
    }
    let topics: Vec<_> = topics.into_values().collect();
    let sampled = map_parallel_reads(&topics, |replicas| {
        let read = |(replica, first_dirty): &(&mut ReplicaLoad, Offset)| {
            read_kept_share(disk, &replica.path, &segment_sizes(replica), *first_dirty)
        };
        replicas.iter().take(MAX_SAMPLED_REPLICAS).map(read).collect::<Vec<_>>()
    });
    for (replicas, shares) in topics.into_iter().zip(sampled) {
        let last = shares.iter().flatten().next_back().copied();
        for (index, (replica, first_dirty)) in replicas.into_iter().enumerate() {
            let kept = shares.get(index).copied().unwrap_or(last);
            replica.cleaner_progress = kept.map(|kept| CleanerProgress { first_dirty, kept });
        }
    }
}

/// Samples the keys of the largest compacted topics, and corrects with them how much the log cleaner is expected to
/// keep. That is done only if the forecast depends on the cleaner.
fn add_key_samples(volume: &mut ListedVolume, host: &Host) {
    let load = &mut volume.load;
    let min_bytes = load.space.total / NOTABLE_TOPIC_DIVISOR;
    let mut sizes: BTreeMap<UsageCause, u64> = BTreeMap::new();
    for replica in load.busiest().into_iter().filter(|replica| replica.is_compacted()) {
        *sizes.entry(replica.cause.clone()).or_default() += replica.log_bytes();
    }
    let mut topics: Vec<_> = sizes.into_iter().filter(|(_, bytes)| *bytes >= min_bytes).collect();
    if topics.is_empty() || !Projection::from_load(load).depends_on_cleaner() {
        return;
    }
    topics.order_by_key(|(_, bytes)| Reverse(*bytes));
    for (topic, _) in topics.into_iter().take(MAX_KEY_SAMPLES) {
        let replicas: Vec<_> = load.replicas_mut().filter(|replica| replica.cause == topic).collect();
        let largest = replicas.iter().max_by_key(|replica| replica.log_bytes());
        let first_dirty = |replica: &ReplicaLoad| replica.cleaner_progress.map(|cleaned| cleaned.first_dirty);
        let sample =
            largest.and_then(|replica| sample_keys(host, &replica.path, &segment_sizes(replica), first_dirty(replica)));
        let Some(sample) = sample else { continue };
        for replica in replicas {
            let first_dirty = first_dirty(replica).unwrap_or(Offset(0));
            let kept = sample.correct(replica.cleaner_progress.map(|cleaned| cleaned.kept));
            replica.cleaner_progress = kept.map(|kept| CleanerProgress { first_dirty, kept });
        }
    }
}

fn segment_sizes(replica: &ReplicaLoad) -> Vec<(Offset, u64)> {
    replica.segments.iter().map(|segment| (Offset(segment.base_offset), segment.bytes)).collect()
}

/// Returns the first dirty offset of each partition dir.
fn cleaner_checkpoint(disk: &dyn Storage, log_dir: &Path) -> Vec<(PathBuf, Offset)> {
    let entries = read_cleaner_checkpoint(disk, log_dir).into_entries();
    entries.map(|(partition, offset)| (log_dir.join(partition.to_string()), offset)).collect()
}

/// Returns the deleted files that the broker still has open, if they take much of the volume. It waits up to
/// `CLOSING_MS`, so that files which Kafka is about to close do not count.
fn held_files(load: &VolumeLoad, host: &Host) -> Option<HeldFiles> {
    let min_bytes = load.space.total / NOTABLE_HELD_DIVISOR;
    if load.other_bytes() < min_bytes {
        return None;
    }
    let pid = host.broker_state.pid()?;
    let device = Volume::of(load.dirs.first()?).ok()?.device;
    let bytes_deleted_for = |ms: u64| -> u64 {
        let files = deleted_files_of(pid, &[device]);
        let deadline = clock::now().0.saturating_sub_unsigned(ms);
        files.iter().filter(|file| file.changed_at.0 <= deadline).map(|file| file.allocated).sum()
    };
    if bytes_deleted_for(0) < min_bytes {
        return None;
    }
    let mut bytes = bytes_deleted_for(CLOSING_MS);
    if bytes < min_bytes {
        std::thread::sleep(Duration::from_millis(CLOSING_MS));
        bytes = bytes_deleted_for(CLOSING_MS);
    }
    if bytes < min_bytes {
        return None;
    }
    let has_served_segment = DeletedSegment::find_unlinked(pid, &host.log_dirs).iter().any(DeletedSegment::is_served);
    Some(HeldFiles { bytes, has_served_segment })
}
