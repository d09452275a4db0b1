//! Finds the replicas that an operator has named, and reports their state once or waits until they are in sync.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::connection::{BlockingClient, HostBroker};
use super::sampler::{ClusterSampler, ReplicaScope, SampleMode};
use crate::check::cluster_facts::ClusterFacts;
use crate::client::{Client, ClientError};
use crate::format::argument::parse_partition;
use crate::host::{cluster_entry, find_candidates, topic_settings};
use crate::observe::cluster::{CATCH_UP_SAMPLE_PAUSE, ReplicaRow};
use crate::ops::leaders::reassignments::running_reassignments;
use crate::ops::offline::planning_options;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{AdminRequest, AdminTask, AdminTaskAction};
use crate::present::replicas::ReplicaReport;
use crate::terms::{CommandLine, TopicPartition, broker_login};

/// The time between the two samples that measure a rate.
const RATE_INTERVAL: Duration = Duration::from_secs(2);

/// Takes a sample. If a replica is lagging, a second one measures its rate.
pub(crate) async fn sample_with_rates(
    sampler: &mut ClusterSampler,
    client: &Arc<Client>,
    host: Option<&HostBroker>,
) -> Result<ReplicaReport, ClientError> {
    let report = sampler.sample(client, host).await?;
    if report.rows.iter().all(|row| row.is_in_sync() || row.log_end.is_none()) {
        return Ok(report);
    }
    tokio::time::sleep(RATE_INTERVAL).await;
    sampler.sample(client, host).await
}

/// Samples the replicas in `scope`, with their rates and reassignments.
pub(crate) async fn inspect_replicas(
    context: &Context,
    live: &BlockingClient,
    scope: &ReplicaScope,
) -> Result<ReplicaReport, OpError> {
    let mut sampler = ClusterSampler::new(scope.clone(), SampleMode::Report);
    let mut report = sample_with_rates(&mut sampler, &live.client, live.local_broker.as_ref()).await?;
    check_scope_exists(context, &report, scope)?;
    // A reassignment ends once its new replicas are in sync. Without a controller, the brokers delay their answer.
    if report.rows.iter().any(|row| !row.is_in_sync()) {
        let listed = running_reassignments(&live.client, &report.sample.metadata);
        let listed = tokio::time::timeout(RATE_INTERVAL, listed).await;
        report.reassignments = listed.ok().and_then(Result::ok).unwrap_or_default();
        let reported: BTreeSet<_> = report.rows.iter().map(|row| &row.partition).collect();
        (report.reassignments).retain(|reassignment| reported.contains(&reassignment.partition));
    }
    Ok(report)
}

/// Samples until every replica in `scope` is in sync or `timeout` has passed, and returns the last sample.
///
/// `on_progress` receives the samples before that one.
pub(crate) async fn wait_until_in_sync(
    context: &Context,
    live: &BlockingClient,
    scope: &ReplicaScope,
    timeout: Duration,
    mut on_progress: impl FnMut(&ReplicaReport) -> Result<(), OpError>,
) -> Result<ReplicaReport, OpError> {
    let start = Instant::now();
    let mut sampler = ClusterSampler::new(scope.clone(), SampleMode::Report);
    loop {
        let result = sampler.sample(&live.client, live.local_broker.as_ref()).await;
        let is_last = start.elapsed() + CATCH_UP_SAMPLE_PAUSE >= timeout;
        match result {
            Ok(report) => {
                check_scope_exists(context, &report, scope)?;
                if is_last || report.rows.iter().all(ReplicaRow::is_in_sync) {
                    return Ok(report);
                }
                on_progress(&report)?;
            }
            Err(error) if is_last || !is_temporary(&error) => return Err(error.into()),
            Err(_) => {}
        }
        tokio::time::sleep(CATCH_UP_SAMPLE_PAUSE).await;
    }
}

/// Returns whether an error may end by itself. A broker that is starting answers later.
fn is_temporary(error: &ClientError) -> bool {
    error.is_retriable() || matches!(error, ClientError::NoBroker { .. })
}

/// Fails for an unknown topic or broker, because an empty list of replicas must not count as in sync. A broker without
/// rows passes if it is running, or if ACLs hide topics that it may hold.
fn check_scope_exists(context: &Context, report: &ReplicaReport, scope: &ReplicaScope) -> Result<(), OpError> {
    let failed = |message: String| {
        let list = CommandLine::replicas().all().with(&planning_options(context));
        Err(OpError::failed(message).code(ErrorCode::PartitionNotFound).hint(format!("List all replicas: {list}")))
    };
    let mut refused = report.sample.metadata.topic_errors.iter();
    if let Some((topic, error)) = refused.find(|(topic, _)| scope.topics.contains(topic)) {
        return failed(format!("cannot describe topic {topic}: {error}"));
    }
    if !report.rows.is_empty() {
        return Ok(());
    }
    let Some(broker) = scope.broker else {
        return Ok(());
    };
    if !scope.topics.is_empty() {
        let topics = scope.topics.join(", ");
        return failed(format!("broker {broker} has no replica of {topics}"));
    }
    if report.sample.brokers.contains_key(&broker) || !report.hidden.topics.is_empty() {
        return Ok(());
    }
    failed(format!("broker {broker} has no replicas and is not one of the cluster's running brokers"))
}

/// Returns the leaders and ISRs in this host's metadata log, if `error` says that krescue found no listener to use.
pub(crate) fn stored_replicas(context: &Context, error: &OpError) -> Option<ClusterFacts> {
    if error.code != ErrorCode::BrokerNotFound {
        return None;
    }
    let candidate = cluster_entry(find_candidates(context).ok()?).ok()?.candidate;
    // `true` allows reading the metadata log. The two `None`s below select all partitions and no local broker.
    let topics = topic_settings(&context.settings, &candidate, &candidate.broker.log_dirs.value, true).ok()?;
    Some(ClusterFacts::of_image(topics.image.as_deref()?, None, None))
}

/// Returns the scope of the topics and partitions in `names`. A name such as `a-1` means a partition only if the
/// cluster has that partition, and has no topic of that name.
pub(crate) async fn scope_of(client: &Client, names: &[String]) -> ReplicaScope {
    let mut asked: Vec<_> = names.iter().filter_map(|name| Some(parse_partition(name).ok()?.topic)).collect();
    let mut existing = Vec::new();
    if !asked.is_empty() {
        asked.extend_from_slice(names);
        // The command asks again, and reports a failure.
        let metadata = client.metadata(Some(&asked)).await;
        existing.extend(metadata.into_iter().flat_map(|metadata| metadata.partitions.into_keys()));
    }
    let mut scope = ReplicaScope::default();
    for name in names {
        let partition = parse_partition(name)
            .ok()
            .filter(|partition| existing.contains(partition) && existing.iter().all(|other| other.topic != *name));
        let topic = partition.as_ref().map_or(name, |partition| &partition.topic);
        if !scope.topics.contains(topic) {
            scope.topics.push(topic.clone());
        }
        scope.partitions.extend(partition.filter(|partition| !names.contains(&partition.topic)));
    }
    scope
}

/// Returns the partitions to elect. A name such as `a-1` means a topic only if the cluster has no such partition.
///
/// `TOPIC:` always means a topic. Naming a partition elects it although a stopped replica is better. So a topic that
/// lacks a leader somewhere stands only for the partitions that would be elected without any name.
pub(crate) fn select_for_election(
    context: &Context,
    names: &[String],
    broker: Option<i32>,
) -> Result<Vec<TopicPartition>, OpError> {
    let live = BlockingClient::new(context)?;
    let existing = live.block_on(live.client.metadata(None))?.partitions;
    let mut selected = Vec::new();
    for name in names {
        let topic = name.trim_end_matches(':');
        let of_topic: Vec<_> = existing.iter().filter(|(partition, _)| partition.topic == topic).collect();
        if let Ok(partition) = parse_partition(name)
            && (existing.contains_key(&partition) || of_topic.is_empty())
        {
            selected.push(partition);
        } else if of_topic.is_empty() {
            return Err(OpError::usage(format!("the cluster has no topic or partition named {topic}"))
                .code(ErrorCode::PartitionNotFound)
                .hint(broker_login::step_for_hidden_topic()));
        } else if of_topic.iter().all(|(_, state)| state.leader.is_some()) {
            selected.extend(of_topic.into_iter().map(|(partition, _)| partition.clone()));
        } else {
            selected.extend(electable_partitions(context, &live, topic, broker)?);
        }
    }
    Ok(selected)
}

fn electable_partitions(
    context: &Context,
    live: &BlockingClient,
    topic: &str,
    broker: Option<i32>,
) -> Result<Vec<TopicPartition>, OpError> {
    let request = AdminRequest::elect(Vec::new(), broker);
    let mut partitions = Vec::new();
    let plan = live.block_on(live.admin(context).draft(&request))?;
    if let Some(AdminTask { action: AdminTaskAction::Elect { elections, .. }, .. }) = plan.task() {
        let elected = elections.iter().map(|election| &election.partition);
        partitions.extend(elected.filter(|partition| partition.topic == topic).cloned());
    }
    if partitions.is_empty() {
        return Err(OpError::refused(format!("no partition of {topic} can be elected now"))
            .hint(format!("See why: {}", CommandLine::elect().with(&planning_options(context)))));
    }
    Ok(partitions)
}
