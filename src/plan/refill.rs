//! Chooses how a cold start keeps the newest logs, which depends on how the release picks its first leaders.

use std::collections::BTreeMap;
use std::path::Path;

use serde::Serialize;

use super::{ColdStartPlan, DownHost, MetadataGap};
use crate::terms::KafkaVersion;

/// The first release whose controller fences every broker by itself after a restart.
const FENCES_ALL: KafkaVersion = KafkaVersion::new(4, 0, 0);

/// The JSON names are stable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StartMethod {
    /// The first broker that starts leads, or no replica that may lead lacks records.
    Order,
    /// The broker that the controller fences last leads. It stays down until the others are compared with it.
    HoldBack,
    /// Any broker may lead, because starting the controllers starts brokers too, or because the release is unknown.
    Refill,
    /// No node may start before the metadata log is repaired.
    RepairMetadata,
}

/// A partition dir that must be replaced with the newest replica's before any broker starts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Refill {
    pub(crate) broker: i32,
    pub(crate) host: String,
    pub(crate) dir: String,
    pub(crate) from_broker: i32,
    pub(crate) from_host: String,
    pub(crate) from_dir: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct StartSteps {
    pub(crate) method: StartMethod,
    pub(crate) refills: Vec<Refill>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) metadata: Option<MetadataGap>,
}

impl StartSteps {
    /// `release` is the newest one that a host reports.
    pub(crate) fn of(hosts: &[DownHost], plan: &ColdStartPlan, release: Option<KafkaVersion>) -> Self {
        if let Some(gap) = &plan.metadata_gap {
            return Self { method: StartMethod::RepairMetadata, refills: Vec::new(), metadata: Some(gap.clone()) };
        }
        let voters = plan.quorum.as_ref().map(|quorum| &quorum.voters);
        let is_combined =
            |host: &DownHost| !host.ends.is_empty() && voters.is_some_and(|all| all.contains(&host.node_id));
        let mut lagging = plan.partitions.iter().flat_map(|partition| &partition.behind);
        let method = match release {
            _ if !lagging.any(|replica| replica.may_lead) => StartMethod::Order,
            Some(release) if release < FENCES_ALL => StartMethod::Order,
            Some(_) if voters.is_some() && !hosts.iter().any(is_combined) => StartMethod::HoldBack,
            _ => StartMethod::Refill,
        };
        let logs = hosts.iter().flat_map(|host| {
            (host.ends.iter()).map(|end| ((host.node_id, end.topic.as_str(), end.partition), end.dir.as_str()))
        });
        let log_dirs: BTreeMap<_, _> = logs.collect();
        let place = |id: i32| plan.order.iter().position(|step| step.broker == id);
        let mut refills = Vec::new();
        for newest in &plan.partitions {
            let name = format!("{}-{}", newest.topic, newest.partition);
            let dir_on = |id: i32| {
                let host = hosts.iter().find(|host| host.node_id == id)?;
                let own = log_dirs.get(&(id, newest.topic.as_str(), newest.partition)).copied();
                let log_dir = own.or(host.ends.first().map(|end| end.dir.as_str()));
                let dir = Path::new(log_dir.unwrap_or("LOG_DIR")).join(&name);
                Some((host.host.clone(), dir.display().to_string()))
            };
            let short = newest.behind.iter().filter(|replica| replica.may_lead).map(|replica| replica.broker);
            let first = short.clone().chain(newest.newest_on.iter().copied()).min_by_key(|id| place(*id));
            let short = short.filter(|id| match method {
                StartMethod::Order => Some(*id) == first,
                StartMethod::HoldBack | StartMethod::RepairMetadata => false,
                StartMethod::Refill => true,
            });
            refills.extend(short.filter_map(|broker| {
                let from_broker = *newest.newest_on.first()?;
                let (host, dir) = dir_on(broker)?;
                let (from_host, from_dir) = dir_on(from_broker)?;
                Some(Refill { broker, host, dir, from_broker, from_host, from_dir })
            }));
        }
        Self { method, refills, metadata: None }
    }
}
