//! Takes one sample of a cluster. All brokers are asked about their own replicas in parallel.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use super::sample::{BrokerSample, ClusterSample, Configs, ReplicaSample};
use crate::client::{Client, ClientError, ClusterMetadata, OffsetResult, OffsetSpec};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The timeout of one request of a sample.
pub(crate) const SAMPLE_TIMEOUT: Duration = Duration::from_secs(5);

type Answers = BTreeMap<TopicPartition, OffsetResult>;

/// Samples all topics, or those of `topics`. The leaders are asked before and after their followers, so that a lag
/// has a lower and an upper bound. `clock` dates the answers.
///
/// # Errors
///
/// No broker answers at all. The failure of a single broker is part of the sample.
pub(crate) async fn sample_cluster(
    client: &Arc<Client>,
    topics: Option<&[String]>,
    configs: &Configs,
    clock: fn() -> Timestamp,
) -> Result<ClusterSample, ClientError> {
    let described = async {
        let mut metadata = client.metadata(topics).await?;
        add_eligible(client, &mut metadata, topics).await?;
        Ok((metadata, Coverage::AllBrokers))
    };
    measure(client, described, configs, clock).await
}

/// Whose log dirs a sample lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Coverage {
    AllBrokers,
    /// This broker lists all its replicas, and the others only those of the sampled partitions.
    Around(i32),
}

/// Measures the replicas of the partitions that `described` returns.
#[tracing::instrument(level = "debug", target = "cluster", name = "sample_cluster", skip_all)]
pub(super) async fn measure(
    client: &Arc<Client>,
    described: impl Future<Output = Result<(ClusterMetadata, Coverage), ClientError>>,
    configs: &Configs,
    clock: fn() -> Timestamp,
) -> Result<ClusterSample, ClientError> {
    let begin = Instant::now();
    let requests = client.requests();
    let at = clock();
    let (metadata, coverage) = described.await?;
    let mut sampling = Sampling {
        client,
        clock,
        brokers: metadata.brokers.iter().map(|broker| (broker.id, BrokerSample::default())).collect(),
        replicas: BTreeMap::new(),
    };
    let led = by_broker(&metadata, Role::Leader);
    let followed = by_broker(&metadata, Role::Follower);
    let held = by_broker(&metadata, Role::Any);
    for (broker, (answered, answers)) in sampling.ask(&led, OffsetSpec::LogEnd).await {
        sampling.note(broker, answers, |replica, end| {
            replica.log_end = Some((end, answered));
        });
    }
    for (broker, (answered, answers)) in sampling.ask(&followed, OffsetSpec::LogEnd).await {
        sampling.note(broker, answers, |replica, end| {
            replica.log_end = Some((end, answered));
        });
    }
    for (broker, (answered, answers)) in sampling.ask(&led, OffsetSpec::LogEnd).await {
        sampling.note(broker, answers, |replica, end| {
            replica.log_end_after = Some((end, answered));
        });
    }
    for (broker, (_, answers)) in sampling.ask(&held, OffsetSpec::LocalLogStart).await {
        sampling.note(broker, answers, |replica, start| {
            replica.log_start = Some(start);
        });
    }
    let mut high_watermarks = BTreeMap::new();
    for (_, (_, answers)) in sampling.ask(&led, OffsetSpec::HighWatermark).await {
        let known = answers.into_iter().filter_map(|(key, answer)| Some((key, answer.ok()??)));
        high_watermarks.extend(known);
    }
    sampling.log_dirs(held, coverage).await;
    Ok(ClusterSample {
        at,
        took_ms: u64::try_from(begin.elapsed().as_millis()).unwrap_or(u64::MAX),
        requests: client.requests() - requests,
        brokers: sampling.brokers,
        replicas: sampling.replicas,
        metadata,
        high_watermarks,
        configs: configs.clone(),
    })
}

/// Adds the eligible leader replicas, where the brokers know them.
pub(super) async fn add_eligible(
    client: &Client,
    metadata: &mut ClusterMetadata,
    topics: Option<&[String]>,
) -> Result<(), ClientError> {
    let eligible = match client.eligible_replicas(topics).await {
        Ok(eligible) => eligible,
        Err(ClientError::Unsupported { .. } | ClientError::Refused { .. }) => return Ok(()),
        Err(error) if error.is_retriable() => return Ok(()),
        Err(error) => return Err(error),
    };
    for (partition, list) in eligible {
        if let Some(known) = metadata.partitions.get_mut(&partition) {
            known.eligible = Some(list);
        }
    }
    Ok(())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Leader,
    Follower,
    Any,
}

/// Returns the partitions of each listed broker, in a role.
fn by_broker(metadata: &ClusterMetadata, role: Role) -> BTreeMap<i32, Vec<TopicPartition>> {
    let mut brokers: BTreeMap<i32, Vec<_>> = metadata.brokers.iter().map(|broker| (broker.id, Vec::new())).collect();
    for (partition, known) in &metadata.partitions {
        for broker in &known.replicas {
            let leads = known.leader == Some(*broker);
            let wanted = match role {
                Role::Leader => leads,
                Role::Follower => !leads,
                Role::Any => true,
            };
            if let (true, Some(list)) = (wanted, brokers.get_mut(broker)) {
                list.push(partition.clone());
            }
        }
    }
    brokers
}

struct Sampling<'a> {
    client: &'a Arc<Client>,
    clock: fn() -> Timestamp,
    brokers: BTreeMap<i32, BrokerSample>,
    replicas: BTreeMap<(TopicPartition, i32), ReplicaSample>,
}

impl Sampling<'_> {
    /// Asks each broker that has answered so far for an offset of its partitions, all at once.
    async fn ask(
        &mut self,
        partitions: &BTreeMap<i32, Vec<TopicPartition>>,
        special: OffsetSpec,
    ) -> Vec<(i32, (Timestamp, Answers))> {
        let mut asked = JoinSet::new();
        for (broker, list) in partitions {
            if list.is_empty() || self.has_failed(*broker) {
                continue;
            }
            let client = Arc::clone(self.client);
            let broker = *broker;
            let list = list.clone();
            asked.spawn(async move { (broker, client.offsets(broker, special, &list).await) });
        }
        let mut answers = Vec::new();
        while let Some(Ok((broker, answer))) = asked.join_next().await {
            match answer {
                Ok(answer) => answers.push((broker, ((self.clock)(), answer))),
                Err(error) => self.fail(broker, &error),
            }
        }
        answers
    }

    fn has_failed(&self, broker: i32) -> bool {
        self.brokers.get(&broker).is_some_and(|broker| broker.failure.is_some())
    }

    fn fail(&mut self, broker: i32, error: &ClientError) {
        let broker = self.brokers.entry(broker).or_default();
        broker.failure.get_or_insert_with(|| error.in_one_line());
    }

    fn note(&mut self, broker: i32, answers: Answers, take: impl Fn(&mut ReplicaSample, Offset)) {
        for (partition, answer) in answers {
            let replica = self.replicas.entry((partition, broker)).or_default();
            match answer {
                Ok(Some(offset)) => take(replica, offset),
                Ok(None) => {}
                Err(error) => replica.error = Some(error),
            }
        }
    }

    async fn log_dirs(&mut self, held: BTreeMap<i32, Vec<TopicPartition>>, coverage: Coverage) {
        let mut asked = JoinSet::new();
        for (broker, partitions) in held {
            let wanted = matches!(coverage, Coverage::Around(own) if own != broker).then_some(partitions);
            if !self.has_failed(broker) && wanted.as_ref().is_none_or(|partitions| !partitions.is_empty()) {
                let client = Arc::clone(self.client);
                asked.spawn(async move { (broker, client.log_dirs_with(broker, wanted.as_deref()).await) });
            }
        }
        while let Some(Ok((broker, answer))) = asked.join_next().await {
            let dirs = match answer {
                Ok(dirs) => dirs,
                // ACLs may allow the topics and deny the cluster. The sizes are then unknown.
                Err(ClientError::Refused { .. } | ClientError::Unsupported { .. }) => continue,
                Err(error) => {
                    self.fail(broker, &error);
                    continue;
                }
            };
            for dir in &dirs {
                for found in &dir.replicas {
                    let key = (found.partition.clone(), broker);
                    let Some(replica) = self.replicas.get_mut(&key) else {
                        continue;
                    };
                    if found.is_future {
                        replica.moving = Some((dir.path.clone(), found.offset_lag));
                    } else {
                        replica.bytes = Some(found.bytes);
                        replica.dir = Some(dir.path.clone());
                    }
                }
            }
            self.brokers.entry(broker).or_default().log_dirs = Some(dirs);
        }
    }
}
