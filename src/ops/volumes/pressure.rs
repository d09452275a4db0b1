//! Gathers the facts from which each volume is projected. A volume whose writes are tiny costs only the listings.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::cleaned::{add_cleaner_progress, add_key_samples};
use super::held::held_files;
use super::indexes::{add_earlier_samples, date_by_records, date_fetched_ends, date_the_rest};
use super::leaders::{add_catch_ups, add_outage, add_replication};
use super::load::ListedVolume;
pub(crate) use super::watch::Examine;
use super::watch::{WRITING_MS, has_history, watch};
use crate::cluster::ConfigSource;
use crate::engine::{ActiveChange, LiveStore};
use crate::host::{Host, TopicSettings};
use crate::observe::ProcessIdentity;
use crate::ops::cleanup::cleaned_up_topics;
use crate::ops::retention::EffectiveConfig;
use crate::ops::retention::host_logs::cleaner_log;
use crate::ops::startup::probe::starting_process;
use crate::ops::{Context, DataOrigin};
use crate::plan::LiveAction;
use crate::plan::retention::{BrokerRules, RetentionLimits};
use crate::plan::volumes::{
    Cause, CleanerSettings, NEARLY_FULL, Past, Pressure, Projection, Quota, SegmentTimes, SizeLimits, VolumeLoad,
    is_proved_by,
};
use crate::terms::{Order, Timestamp};

const NEW_LIMIT_MS: i64 = 86_400_000;

/// Returns the state of each volume, worst first. It is read once for a host.
pub(crate) fn pressures(context: &Context, host: &Host) -> Vec<Pressure> {
    read_pressures(context, host, Examine::IfTight)
}

/// Works like [`pressures`], for a caller that has seen the end of the startup, which the ports do not always show.
pub(crate) fn pressures_after_startup(context: &Context, host: &Host) -> Vec<Pressure> {
    host.remembered_pressures(|| worst_first(&read_volumes(context, host, Examine::IfTight, true)))
}

/// Returns the state of the volume of a log dir.
pub(crate) fn pressure_on(context: &Context, host: &Host, dir: &Path) -> Option<Pressure> {
    pressures(context, host).into_iter().find(|pressure| pressure.holds(dir))
}

/// Works like [`pressures`]. The first call for a host decides what is examined.
pub(crate) fn read_pressures(context: &Context, host: &Host, examine: Examine) -> Vec<Pressure> {
    host.remembered_pressures(|| worst_first(&read_volumes(context, host, examine, false)))
}

/// Works like [`read_pressures`], and also returns the last day of each volume. That costs one index file for each
/// partition that was written in that day.
pub(crate) fn read_pressures_and_past(context: &Context, host: &Host, examine: Examine) -> (Vec<Pressure>, Vec<Past>) {
    let mut read = None;
    let pressures = host.remembered_pressures(|| worst_first(read.insert(read_volumes(context, host, examine, false))));
    let mut volumes = read.unwrap_or_else(|| read_volumes(context, host, examine, false));
    for volume in &mut volumes {
        date_the_rest(&mut volume.load);
    }
    (pressures, volumes.iter().map(|volume| Past::of(&volume.load)).collect())
}

fn worst_first(volumes: &[ListedVolume]) -> Vec<Pressure> {
    let mut all: Vec<Pressure> = volumes.iter().map(|volume| Pressure::of(&volume.load)).collect();
    all.order_by_key(Pressure::rank);
    all
}

fn read_volumes(context: &Context, host: &Host, examine: Examine, has_started: bool) -> Vec<ListedVolume> {
    let changes = active_changes(context, host);
    let active_quota = if host.presence.is_down() { None } else { quota(context, &changes) };
    let mut volumes = ListedVolume::all(host, context.now, active_quota);
    let started = process_start(host);
    for volume in &mut volumes {
        volume.load.started = if volume.load.is_served { started } else { None };
        volume.load.limited = limited_topics(&changes, context.now);
        volume.load.cordoned = super::usage::cordoned(host, host.topics().image.as_deref(), &volume.load.dirs);
    }
    add_moves(&mut volumes);
    let is_short = |load: &VolumeLoad| load.quota.is_some() || load.space.used_percent() >= NEARLY_FULL;
    let needs_samples = |load: &VolumeLoad| is_short(load) || has_history(load) || may_fill_by_other_files(load);
    let is_wanted = examine != Examine::IfTight || volumes.iter().any(|volume| needs_samples(&volume.load));
    if is_wanted || host.topics().image.is_some() || volumes.iter_mut().any(|volume| !volume.load.busiest().is_empty())
    {
        let topics = host.current_topics();
        add_limits(&mut volumes, host, topics);
        if let Some((image, broker)) = topics.image.as_ref().zip(host.node_id()) {
            for volume in &mut volumes {
                add_replication(volume, image, broker);
            }
        }
        // The alarm of a running broker needs a few batch headers, even in a check that scans no segment.
        for volume in volumes.iter_mut().filter(|volume| volume.load.is_served || !host.skips_batches()) {
            add_cleaner_progress(volume, host.disk());
        }
        // A startup may have to be stopped at once, so its verdict waits for no second sample and no leader.
        let may_wait = starting_process(host).is_err();
        if is_live(context)
            && (is_wanted || volumes.iter().any(|volume| volume.load.is_served && may_fill(&volume.load)))
        {
            let may_watch = may_wait || has_started || examine == Examine::UntilDecided;
            watch(&mut volumes, if may_watch { examine } else { Examine::Once });
        }
        let cleaned_up = std::cell::LazyCell::new(|| cleaned_up_topics(context, host));
        for volume in &mut volumes {
            if may_wait && !volume.load.is_served {
                add_outage(volume, host);
            } else if may_wait && let Some(image) = &topics.image {
                add_catch_ups(volume, context, host, image);
            }
            let has_peers = topics.image.as_ref().is_some_and(|image| image.brokers().nth(1).is_some());
            if has_peers && let Some(started) = started {
                date_fetched_ends(&mut volume.load, started);
            }
            date_by_records(&mut volume.load);
            if examine == Examine::UntilDecided || is_short(&volume.load) || may_fill(&volume.load) {
                add_earlier_samples(&mut volume.load);
                volume.load.cleaned_up.clone_from(&cleaned_up);
                if may_wait && volume.load.is_served {
                    volume.load.held = held_files(&volume.load, host);
                }
            }
            if may_wait && (volume.load.is_served || !host.skips_batches()) {
                add_key_samples(volume, host);
            }
        }
    }
    volumes
}

/// The time of a file shows only the average rate of its segment, so a large one that was just written can hide a flood.
fn may_fill(load: &VolumeLoad) -> bool {
    let is_new = |segment: &&SegmentTimes| load.is_served && load.now.0 - segment.written_at.0 < WRITING_MS;
    let written = load.replicas().flat_map(|replica| replica.segments.iter().rev().take_while(is_new));
    let bytes: u64 = written.map(|segment| segment.bytes).sum();
    is_proved_by(bytes, load.space.free) || Projection::of(load).may_fill()
}

/// Only samples show that other files than Kafka's grow. Those that are too small to prove a rate raise no alarm.
fn may_fill_by_other_files(load: &VolumeLoad) -> bool {
    load.is_served && is_proved_by(load.other_bytes(), load.space.free)
}

/// Returns when the running broker started.
fn process_start(host: &Host) -> Option<Timestamp> {
    let proc = Path::new("/proc");
    ProcessIdentity::of(proc, host.presence.pid()?)?.began_ms(proc).map(Timestamp)
}

/// Returns the changes to the cluster that were made from this host, and are still in effect.
fn active_changes(context: &Context, host: &Host) -> Vec<ActiveChange> {
    let Some(state_dir) = &context.settings.state_dir else {
        return Vec::new();
    };
    let mut changes = LiveStore::new(&state_dir.value).active_changes();
    changes.retain(|change| !change.plan.is_for_another(host.identity.cluster_id.as_deref()));
    changes
}

/// Returns the topics that one of the `changes` has given a retention in the last day, and when.
fn limited_topics(changes: &[ActiveChange], now: Timestamp) -> BTreeMap<String, BTreeSet<Timestamp>> {
    let mut topics: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for change in changes.iter().filter(|change| now.0.saturating_sub(change.since) < NEW_LIMIT_MS) {
        if let LiveAction::TopicConfigs { topic, changes: keys } = &change.plan.act
            && keys.iter().any(|change| change.key.starts_with("retention."))
        {
            topics.entry(topic.clone()).or_default().insert(Timestamp(change.since));
        }
    }
    topics
}

/// Returns the temporary quota for all producers among the `changes`.
fn quota(context: &Context, changes: &[ActiveChange]) -> Option<Quota> {
    let store = LiveStore::new(&context.settings.state_dir.as_ref()?.value);
    let quotas = changes.iter().filter_map(|change| match change.plan.act {
        LiveAction::ProducerQuota { client_id: None, bytes_per_s, .. } if !store.is_lasting(&change.hash) => {
            Some((change.since, bytes_per_s))
        }
        _ => None,
    });
    let (first_set, _) = quotas.clone().min()?;
    let (since, rate) = quotas.max()?;
    Some(Quota { bytes_per_s: rate?, since: Timestamp(since), first_set: Timestamp(first_set) })
}

fn is_live(context: &Context) -> bool {
    !context.now_given && context.whose != DataOrigin::Demo
}

/// A move ends when the copy is as large as its source.
fn add_moves(volumes: &mut [ListedVolume]) {
    let all = volumes.iter_mut().flat_map(ListedVolume::replicas);
    let (copies, sources): (Vec<_>, Vec<_>) = all.partition(|(_, replica)| replica.cause == Cause::Move);
    let sources: BTreeMap<_, _> = sources.into_iter().collect();
    for (partition, copy) in copies {
        let whole = sources.get(partition).map_or(0, |source| source.log_bytes());
        copy.incoming = whole.saturating_sub(copy.log_bytes());
    }
}

fn add_limits(volumes: &mut [ListedVolume], host: &Host, topics: &TopicSettings) {
    let version = host.version.version;
    let config = EffectiveConfig::new(&host.candidate, topics, host.node_id(), version).without(host.config_edits());
    let broker = BrokerRules { remote_storage: true, ..config.broker_rules() };
    let limits_of = |topic: &str| {
        let (settings, error) = config.of(topic);
        // An emptied metadata log looks undamaged, and lacks the topic together with its overrides.
        let is_in_metadata = topics.image.as_ref().is_some_and(|image| image.topic(topic).is_some());
        let has_overrides = topics.named.contains_key(topic) || is_in_metadata && topics.damage.is_none();
        let sources = [settings.retention_ms.source, settings.retention_bytes.source, settings.cleanup_policy.source];
        let is_set = config.has_server_properties() || sources.iter().any(|source| *source != ConfigSource::Default);
        let is_current = !sources.iter().any(|source| config.may_be_edited(*source));
        let limits = RetentionLimits::of(topic, &settings, broker);
        let limit = |value: i64| if limits.deletes() { u64::try_from(value).ok() } else { None };
        let delay_ms = broker.check_interval_ms.saturating_add(settings.file_delete_delay_ms.value);
        (has_overrides && is_set && is_current && error.is_none()).then(|| SizeLimits {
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
        let space = volume.load.space;
        let is_at_risk = space.used_percent() >= NEARLY_FULL || !volume.load.busiest().is_empty();
        for (partition, replica) in volume.replicas().filter(|(_, replica)| replica.cause != Cause::Move) {
            let topic = partition.topic.as_str();
            replica.limits = *by_topic.entry(topic).or_insert_with(|| limits_of(topic));
            let is_given_up =
                || cleaner.died.is_some() || cleaner.given_up.iter().any(|given_up| given_up.partition == *partition);
            if is_at_risk
                && replica.limits.is_some_and(|limits| limits.is_compacted)
                && (!broker.cleaner_enabled || is_given_up())
            {
                replica.cause = Cause::DeadCleaner(topic.to_owned());
                replica.limits = Some(SizeLimits::NONE);
            }
        }
    }
}
