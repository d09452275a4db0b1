//! Asks the leaders how large their logs are and how fast they grow, for replicas that lag or are not served.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::load::ListedVolume;
use crate::client::{Client, ConfigResource, OffsetSpec, Recipient};
use crate::cluster::MetadataImage;
use crate::host::Host;
use crate::log::catch_up::{FollowerEnd, LeaderLog, LogPart, bytes_to_fetch};
use crate::ops::cluster::connection::{live_client_with, runtime};
use crate::ops::cluster::leader_copies::log_sizes;
use crate::ops::{Context, clock};
use crate::plan::volumes::{Cause, Replication, Trace};
use crate::terms::{Offset, Timestamp, TopicPartition};

const TIMEOUT: Duration = Duration::from_secs(4);
/// The seconds over which the growth is asked. A catch-up has no history to compare with, so only a flood counts.
const CATCH_UP_WINDOWS: [i64; 3] = [120, 60, 15];
const OUTAGE_WINDOWS: [i64; 4] = [3_600, 300, 60, 15];
/// A search by time reads from the leader's disk, so only this many replicas of a volume are asked about.
const MAX_REPLICAS: usize = 200;
const LIMITS: [&str; 4] = ["retention.ms", "retention.bytes", "segment.bytes", "segment.ms"];

/// What a leader has answered about one log.
struct LeaderAnswer {
    /// The size at each window's start and now, without what the leader has deleted.
    sizes: Vec<(Timestamp, u64)>,
    log: LeaderLog,
}

type LeaderSizes = BTreeMap<TopicPartition, LeaderAnswer>;
type ByLeader = BTreeMap<i32, Vec<TopicPartition>>;

/// Marks the replicas that are in sync, and those that are catching up.
pub(super) fn add_replication(volume: &mut ListedVolume, image: &MetadataImage, broker: i32) {
    let is_served = volume.load.is_served;
    for (partition, replica) in volume.replicas().filter(|(_, replica)| replica.cause != Cause::Move) {
        replica.replication = match image.partition(partition) {
            Some(known) if known.isr.contains(&broker) => Replication::InSync,
            Some(known) if is_served && known.leader.is_some() => Replication::CatchingUp,
            _ => Replication::Unknown,
        };
    }
}

/// A catch-up ends at the size of the leader's log. The leaders are asked only while one is writing.
pub(super) fn add_catch_ups(volume: &mut ListedVolume, context: &Context, host: &Host, image: &Arc<MetadataImage>) {
    let since = Some(Timestamp(volume.load.now.0.saturating_sub(60_000)));
    if !volume
        .load
        .busiest()
        .iter()
        .any(|replica| replica.replication == Replication::CatchingUp && replica.written_at() > since)
    {
        return;
    }
    let mut wanted = ByLeader::new();
    for (partition, _) in volume.replicas().filter(|(_, replica)| replica.replication == Replication::CatchingUp) {
        if let Some(leader) = image.partition(partition).and_then(|state| state.leader) {
            wanted.entry(leader).or_default().push(partition.clone());
        }
    }
    let candidate = host.candidate.clone();
    let mut sizes = LeaderSizes::new();
    let ask = || {
        let client = live_client_with(context, Ok(candidate), Some(Arc::clone(image))).ok()?.client;
        let requests = async {
            client.metadata(Some(&[])).await.ok()?;
            read_sizes(&client, &wanted, &CATCH_UP_WINDOWS, &mut sizes).await;
            Some(())
        };
        runtime().ok()?.block_on(async { tokio::time::timeout(TIMEOUT, requests).await.ok()? })
    };
    // The caller may be a task of another runtime. Without an answer, nothing shows that the catch-up will not fit.
    let _ = std::thread::scope(|scope| scope.spawn(ask).join());
    for (partition, replica) in volume.replicas().filter(|(_, replica)| replica.replication == Replication::CatchingUp)
    {
        if let Some(answer) = sizes.get(partition) {
            let segments = replica.segments.iter();
            let segments: Vec<_> =
                segments.map(|segment| LogPart { start: Offset(segment.base_offset), bytes: segment.bytes }).collect();
            let end = FollowerEnd::AtLeast(segments.last().map_or(Offset(0), |active| active.start));
            replica.incoming = bytes_to_fetch(&segments, end, answer.log).bytes;
            replica.leader = Some(Trace::of_sizes(&answer.sizes));
        }
    }
}

/// Gives the busiest replicas of a volume that is not served the rates and the limits that the cluster has now.
pub(super) fn add_outage(volume: &mut ListedVolume, host: &Host) {
    let busiest: BTreeSet<_> =
        volume.load.busiest().iter().take(MAX_REPLICAS).map(|replica| replica.path.clone()).collect();
    let Some(cluster) = busiest.first().and_then(|_| host.cluster()) else { return };
    let topics: BTreeSet<_> =
        volume.replicas().map(|(partition, _)| ConfigResource::Topic(partition.topic.clone())).collect();
    let mut wanted = ByLeader::new();
    for (partition, _) in volume.replicas().filter(|(_, replica)| busiest.contains(&replica.path)) {
        if let Some(copy) = cluster.leaders.get(partition) {
            wanted.entry(copy.leader).or_default().push(partition.clone());
        }
    }
    let answer = cluster.ask_again(|client| async move {
        let mut sizes = LeaderSizes::new();
        let mut settings = BTreeMap::new();
        let requests = async {
            settings = client.configs(Recipient::Any, &Vec::from_iter(topics), &LIMITS).await.unwrap_or_default();
            read_sizes(&client, &wanted, &OUTAGE_WINDOWS, &mut sizes).await;
        };
        // Without an answer, the last writes and the metadata on this host count.
        let _ = tokio::time::timeout(TIMEOUT, requests).await;
        (sizes, settings)
    });
    let (sizes, settings) = answer.unwrap_or_default();
    let stop = volume.load.measured_at();
    for (partition, replica) in volume.replicas() {
        // A leader that has had no write since the stop, or in the shortest window, may only be waiting for this replica.
        let has_grown = |sizes: &&Vec<(Timestamp, u64)>| {
            let since = sizes
                .iter()
                .position(|sample| sample.0 > stop)
                .unwrap_or(usize::MAX)
                .min(sizes.len().saturating_sub(2));
            sizes.get(since).map(|sample| sample.1) < sizes.last().map(|sample| sample.1)
        };
        replica.leader =
            sizes.get(partition).map(|answer| &answer.sizes).filter(has_grown).map(|sizes| Trace::of_sizes(sizes));
        let values =
            settings.get(&ConfigResource::Topic(partition.topic.clone())).and_then(|answer| answer.as_ref().ok());
        // A negative value is no limit.
        let [ms, bytes, segment_bytes, segment_ms] =
            LIMITS.map(|key| values?.get(key)?.value.as_deref()?.parse::<i64>().ok().map(u64::try_from));
        replica.new_limits = replica.limits.filter(|limits| limits.deletes && !limits.is_tiered);
        if let Some(limits) = &mut replica.new_limits {
            (limits.ms, limits.bytes) = (ms.map_or(limits.ms, Result::ok), bytes.map_or(limits.bytes, Result::ok));
            limits.segment_bytes = segment_bytes.and_then(Result::ok).unwrap_or(limits.segment_bytes);
            limits.segment_ms = segment_ms.and_then(Result::ok).unwrap_or(limits.segment_ms);
        }
    }
}

/// Adds the answer of each leader to `sizes`. Its records are taken to be equally large.
async fn read_sizes(client: &Client, wanted: &ByLeader, windows: &[i64], sizes: &mut LeaderSizes) {
    for (&leader, partitions) in wanted {
        let now = clock::now();
        let logs = log_sizes(client, leader, partitions).await.unwrap_or_default();
        let mut logs: Vec<_> = logs.into_iter().filter(|log| partitions.contains(&log.0)).collect();
        logs.sort_unstable_by_key(|log| std::cmp::Reverse(log.1));
        let all: Vec<_> = logs.iter().map(|log| log.0.clone()).collect();
        let starts = client.offsets(leader, OffsetSpec::LocalLogStart, &all).await.unwrap_or_default();
        let ends = client.offsets(leader, OffsetSpec::LogEnd, &all).await.unwrap_or_default();
        let times: Vec<Timestamp> = windows.iter().map(|seconds| Timestamp(now.0 - seconds * 1000)).collect();
        let largest = all.get(..MAX_REPLICAS).unwrap_or(&all);
        let mut answers = Vec::new();
        for at in &times {
            answers.push(client.first_since(leader, *at, largest).await.unwrap_or_default());
        }
        for (partition, bytes) in logs {
            let (Some(&Ok(Some(start))), Some(&Ok(Some(end)))) = (starts.get(&partition), ends.get(&partition)) else {
                continue;
            };
            let since: Option<Vec<_>> = answers.iter().map(|answer| answer.get(&partition)?.latest(end)).collect();
            let count = |to: i64| u128::from(to.min(end.0).max(start.0).abs_diff(start.0));
            let size = |to: i64| u64::try_from(u128::from(bytes) * count(to) / count(end.0).max(1)).unwrap_or(0);
            let earlier = times.iter().zip(since.unwrap_or_default());
            let earlier = earlier.map(|(at, offset)| (*at, size(offset.0)));
            let mut all: Vec<_> = earlier.chain([(now, bytes)]).collect();
            // A window that is longer than the log says nothing about the time before it.
            let outside = all.iter().take_while(|sample| sample.1 == 0).count();
            all.drain(..outside.min(all.len().saturating_sub(2)));
            sizes.insert(partition, LeaderAnswer { sizes: all, log: LeaderLog { start, end, bytes } });
        }
    }
}
