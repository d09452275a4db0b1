//! Finds what fills each volume. A volume that lasts even without retention costs only the listings.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::load::{VolumeLoad, watch};
use crate::cluster::{ConfigSource, MetadataImage};
use crate::engine::LiveStore;
use crate::host::{Host, TopicSettings};
use crate::ops::cluster::connection::{live_client_with, runtime};
use crate::ops::retention::EffectiveConfig;
use crate::ops::retention::host_logs::cleaner_log;
use crate::ops::startup::probe::starting_process;
use crate::ops::{Context, DataOrigin};
use crate::plan::LiveAction;
use crate::plan::retention::{BrokerRules, RetentionLimits};
use crate::plan::volumes::{Cause, Forecast, Pressure, ReplicaLoad, SizeLimits};
use crate::present::volumes::Load;
use crate::terms::{Order, TopicPartition};

/// The time for asking the leaders how large their logs are.
const LEADERS_TIMEOUT: Duration = Duration::from_secs(4);

/// Which volumes get their settings read and their writes watched for a few seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Examine {
    /// Those that are tight by their listings, and all while an emergency quota is in effect.
    IfTight,
    Always,
}

/// Returns the state of each volume, worst first. It is read once for a snapshot.
pub(crate) fn pressures(context: &Context, host: &Host) -> Vec<Pressure> {
    read_pressures(context, host, Examine::IfTight)
}

/// Returns the state of the volume of a log dir.
pub(crate) fn pressure_on(context: &Context, host: &Host, dir: &Path) -> Option<Pressure> {
    pressures(context, host).into_iter().find(|it| it.holds(dir))
}

/// Works like [`pressures`]. The first call for a snapshot decides what is examined.
pub(crate) fn read_pressures(context: &Context, host: &Host, examine: Examine) -> Vec<Pressure> {
    host.remembered_pressures(|| {
        let quota = quota(context, host);
        let mut volumes = VolumeLoad::list(host, context.now, quota);
        add_moves(&mut volumes);
        let is_suspect = |it: &VolumeLoad| examine == Examine::Always || quota.is_some() || it.pressure().is_tight();
        if host.topics().image.is_some() || volumes.iter().any(is_suspect) {
            let topics = host.current_topics();
            add_limits(&mut volumes, host, topics);
            if is_live(context)
                && volumes.iter().any(|it| it.is_served && is_suspect(it))
                && starting_process(host).is_err()
            {
                watch(&mut volumes);
            }
            if let Some(image) = &topics.image {
                add_catch_ups(&mut volumes, context, host, image);
            }
        }
        let mut all: Vec<Pressure> = volumes.iter().map(VolumeLoad::pressure).collect();
        all.order_by_key(Pressure::rank);
        all
    })
}

/// Returns the quota for all producers of a running broker, if it was set from this host and is still to be restored.
fn quota(context: &Context, host: &Host) -> Option<u64> {
    let state_dir = context.settings.state_dir.as_ref().filter(|_| !host.presence.is_down())?;
    let cluster_id = host.identity.cluster_id.as_deref();
    let changes = LiveStore::new(&state_dir.value).active_changes();
    let ours = changes.iter().filter(|it| !it.plan.is_for_another(cluster_id));
    let quotas = ours.filter_map(|it| match it.plan.act {
        LiveAction::ProducerQuota { client_id: None, bytes_per_s, .. } => Some((it.since, bytes_per_s)),
        _ => None,
    });
    quotas.max()?.1
}

fn is_live(context: &Context) -> bool {
    !context.now_given && context.whose != DataOrigin::Demo
}

/// Returns the current load of each log dir. A volume counts as full from `full_at` percent on.
pub(crate) fn loads(context: &Context, host: &Host, volumes: &[Pressure], full_at: u64) -> BTreeMap<PathBuf, Load> {
    let presence = &host.presence;
    let load = |it: &Pressure| {
        if presence.is_down() {
            return Some(Load::BrokerStopped);
        }
        let is_served = it.dirs.iter().any(|dir| !presence.is_offline(dir));
        let forecast = if is_served {
            it.forecast(it.space.free_below(full_at))
        } else {
            Forecast { bytes_per_s: 0, full_in: None }
        };
        is_live(context).then_some(Load::Measured(forecast))
    };
    let dirs = volumes.iter().flat_map(|it| it.dirs.iter().map(move |dir| (dir, it)));
    dirs.filter_map(|(dir, it)| Some((dir.clone(), load(it)?))).collect()
}

fn replicas(volume: &mut VolumeLoad) -> impl Iterator<Item = (&TopicPartition, &mut ReplicaLoad)> {
    let all = volume.places.iter().zip(&mut volume.replicas);
    all.filter_map(|(place, replica)| Some((place.partition.as_ref()?, replica)))
}

/// A move ends when the copy is as large as its source.
fn add_moves(volumes: &mut [VolumeLoad]) {
    let all = volumes.iter_mut().flat_map(replicas);
    let (copies, sources): (Vec<_>, Vec<_>) = all.partition(|it| it.1.cause == Cause::Move);
    let sources: BTreeMap<_, _> = sources.into_iter().collect();
    for (partition, copy) in copies {
        let whole = sources.get(partition).map_or(0, |it| it.log_bytes());
        copy.incoming = whole.saturating_sub(copy.log_bytes());
    }
}

fn add_limits(volumes: &mut [VolumeLoad], host: &Host, topics: &TopicSettings) {
    let version = host.version.version;
    let config = EffectiveConfig::new(&host.candidate, topics, host.node_id(), version).without(host.config_edits());
    let broker = BrokerRules { remote_storage: true, ..config.broker_rules() };
    let limits_of = |topic: &str| {
        let (settings, error) = config.of(topic);
        let has_overrides = topics.named.contains_key(topic) || topics.image.is_some() && topics.damage.is_none();
        let sources = [settings.retention_ms.source, settings.retention_bytes.source, settings.cleanup_policy.source];
        let is_set = config.has_server_properties() || sources.iter().any(|it| *it != ConfigSource::Default);
        let is_current = !sources.iter().any(|it| config.may_be_edited(*it));
        let limits = RetentionLimits::of(topic, &settings, broker);
        let limit = |value: i64| u64::try_from(value).ok().filter(|_| limits.deletes());
        let delay_ms = broker.check_interval_ms.saturating_add(settings.file_delete_delay_ms.value);
        (has_overrides && is_set && is_current && error.is_none()).then(|| SizeLimits {
            ms: limit(limits.retention_ms),
            bytes: limit(limits.retention_bytes),
            is_compacted: limits.policy.compacts(),
            segment_bytes: u64::try_from(settings.segment_bytes.value).unwrap_or(0),
            delay_ms: u64::try_from(delay_ms).unwrap_or(0),
        })
    };
    let cleaner = std::cell::LazyCell::new(|| cleaner_log(host));
    let mut by_topic = BTreeMap::new();
    for volume in volumes {
        let is_at_risk = volume.pressure().is_tight();
        for (partition, replica) in replicas(volume).filter(|it| it.1.cause != Cause::Move) {
            let topic = partition.topic.as_str();
            replica.limits = *by_topic.entry(topic).or_insert_with(|| limits_of(topic));
            let is_given_up = || cleaner.died.is_some() || cleaner.given_up.iter().any(|it| it.partition == *partition);
            if is_at_risk
                && replica.limits.is_some_and(|it| it.is_compacted)
                && (!broker.cleaner_enabled || is_given_up())
            {
                replica.cause = Cause::DeadCleaner(topic.to_owned());
                replica.limits = Some(SizeLimits::default());
            }
        }
    }
}

/// A catch-up ends at the size of the leader's log. The leaders are asked only if its rate would fill the volume.
fn add_catch_ups(volumes: &mut [VolumeLoad], context: &Context, host: &Host, image: &Arc<MetadataImage>) {
    let leader_ahead = |partition: &TopicPartition| {
        let (known, id) = (image.partition(partition)?, host.node_id()?);
        known.leader.filter(|_| !known.isr.contains(&id))
    };
    for volume in volumes.iter_mut().filter(|it| !it.is_served && it.pressure().is_tight()) {
        volume.date_catch_ups(host.disk(), |it| leader_ahead(it).is_some());
    }
    let (mut behind, mut leaders) = (Vec::new(), BTreeSet::new());
    for volume in volumes.iter_mut().filter(|it| it.is_served) {
        let is_at_risk = volume.pressure().is_tight();
        for (partition, replica) in replicas(volume).filter(|it| it.1.cause != Cause::Move) {
            if let Some(leader) = leader_ahead(partition).filter(|_| replica.bytes_per_s > 0) {
                replica.cause = Cause::CatchUp;
                leaders.extend(is_at_risk.then_some(leader));
                behind.push(((leader, partition.clone()), replica));
            }
        }
    }
    // A startup may have to be stopped at once, so its verdict waits for no leader.
    if leaders.is_empty() || starting_process(host).is_ok() {
        return;
    }
    let (candidate, mut sizes) = (host.candidate.clone(), BTreeMap::new());
    let wanted: Vec<_> = behind.iter().map(|(key, _)| key).collect();
    let ask = || {
        let client = live_client_with(context, Ok(candidate), Some(Arc::clone(image))).ok()?.client;
        let requests = async {
            client.metadata(Some(&[])).await.ok()?;
            for leader in leaders {
                let led: Vec<_> = wanted.iter().filter(|(id, _)| *id == leader).map(|(_, it)| it.clone()).collect();
                let dirs = client.log_dirs_with(leader, Some(&led)).await.unwrap_or_default();
                let logs = dirs.into_iter().flat_map(|it| it.replicas).filter(|it| !it.is_future);
                sizes.extend(logs.map(|it| ((leader, it.partition), it.bytes)));
            }
            Some(())
        };
        runtime().ok()?.block_on(async { tokio::time::timeout(LEADERS_TIMEOUT, requests).await.ok()? })
    };
    // The caller may be a task of another runtime. Without an answer, nothing shows that the catch-up will not fit.
    let _ = std::thread::scope(|scope| scope.spawn(ask).join());
    for (key, replica) in behind {
        let whole = sizes.get(&key).copied().unwrap_or(0);
        replica.incoming = whole.saturating_sub(replica.log_bytes());
    }
}
