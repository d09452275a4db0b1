//! The figures of the cluster and of each broker, computed once for each sample.

use std::collections::BTreeMap;

use super::column::severity;
use super::history::{History, TotalLag};
use crate::observe::cluster::{Cause, InSyncIn};
use crate::present::replicas::facts::{ClusterFacts, ClusterTotals};
use crate::terms::Order;

/// With more brokers than this, those with a problem are listed first.
const FEW_BROKERS: usize = 4;

/// The state of a broker as the cluster reports it, best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BrokerState {
    /// All its replicas are in sync.
    Up,
    /// Its replicas outside the ISR have no leader to fetch from.
    Waiting,
    /// Some of its replicas are outside the ISR.
    CatchingUp,
    /// Some of its replicas are outside the ISR, and the lag does not shrink.
    Lagging,
    /// One of its log dirs is offline.
    DirOffline,
    /// The cluster lists it, but it did not answer.
    Silent,
    /// The cluster does not list it: it is stopped or fenced.
    Down,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct BrokerSummary {
    pub(crate) id: i32,
    /// Whether this is the broker of this host.
    pub(crate) is_local: bool,
    pub(crate) state: BrokerState,
    /// The error of a broker that did not answer.
    pub(crate) failure: Option<String>,
    pub(crate) replicas: u64,
    pub(crate) in_sync: u64,
    pub(crate) lag: TotalLag,
    /// The time until all its replicas are in sync.
    pub(crate) eta: InSyncIn,
    /// The lowest replication throttle on its lagging replicas, in bytes per second.
    pub(crate) throttle: Option<u64>,
}

/// What this host's broker will truncate when it starts to follow its leaders.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Truncation {
    pub(crate) records: u64,
    pub(crate) acknowledged: u64,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct ClusterSummary {
    /// The brokers in the order in which they are shown.
    pub(crate) brokers: Vec<BrokerSummary>,
    pub(crate) sums: ClusterTotals,
    /// The number of partitions with a replica outside the ISR.
    pub(crate) under_replicated: u64,
    /// How many of these have an unknown `min.insync.replicas`.
    pub(crate) unknown_min_isr: u64,
    pub(crate) truncation: Truncation,
    /// The highest point in the history of any broker. All trends share this scale.
    pub(crate) peak_lag: u64,
    /// The broker that holds the replica most in need of attention.
    pub(super) most_urgent: Option<i32>,
}

impl ClusterSummary {
    pub(super) fn new(facts: &ClusterFacts, history: &History) -> Self {
        let brokers = brokers(facts, history);
        let points = brokers.iter().flat_map(|broker| history.broker_points(broker.id));
        let states: BTreeMap<_, _> = brokers.iter().map(|broker| (broker.id, broker.state)).collect();
        let problems = facts.rows.iter().filter(|row| severity(row) > 0);
        let most_urgent = problems.max_by_key(|row| (severity(row), states.get(&row.broker)));
        let mut summary = Self {
            peak_lag: points.map(|(_, lag)| lag).max().unwrap_or(0),
            most_urgent: most_urgent.map(|row| row.broker),
            sums: facts.sums(),
            brokers,
            ..Self::default()
        };
        for replicas in facts.rows.chunk_by(|a, b| a.partition == b.partition) {
            if let Some(row) = replicas.iter().find(|row| !row.is_in_sync()) {
                summary.under_replicated += 1;
                summary.unknown_min_isr += u64::from(row.min_isr.is_none());
            }
        }
        let sum = &mut summary.truncation;
        for forecast in facts.forecasts.values().map(|truncation| &truncation.forecast) {
            sum.records = sum.records.saturating_add(forecast.unexpired_records());
            sum.acknowledged = sum.acknowledged.saturating_add(forecast.acknowledged);
        }
        summary
    }

    /// Returns the brokers that have a problem, worst first.
    pub(crate) fn troubled(&self) -> Vec<&BrokerSummary> {
        let all = self.brokers.iter();
        let mut troubled: Vec<_> = all.filter(|broker| broker.state != BrokerState::Up).collect();
        troubled.order_by_key(|broker| std::cmp::Reverse((broker.state, broker.is_local, broker.lag.records)));
        troubled
    }
}

fn brokers(facts: &ClusterFacts, history: &History) -> Vec<BrokerSummary> {
    let new = |id: i32, state: BrokerState, failure: Option<String>| {
        let (lag, eta) = history.broker(id);
        BrokerSummary {
            id,
            is_local: Some(id) == facts.node_id,
            state,
            failure,
            replicas: 0,
            in_sync: 0,
            lag,
            eta,
            throttle: None,
        }
    };
    let mut by_id = BTreeMap::new();
    for (id, failure) in &facts.brokers {
        let state = match failure {
            Some(_) => BrokerState::Silent,
            None => BrokerState::Up,
        };
        by_id.insert(*id, new(*id, state, failure.clone()));
    }
    for row in &facts.rows {
        let unlisted = || new(row.broker, BrokerState::Down, None);
        let broker = by_id.entry(row.broker).or_insert_with(unlisted);
        broker.replicas += 1;
        broker.in_sync += u64::from(row.is_in_sync());
        broker.state = broker.state.max(match broker.eta {
            _ if row.offline => BrokerState::DirOffline,
            _ if row.is_in_sync() => BrokerState::Up,
            _ if row.leader.is_none() => BrokerState::Waiting,
            InSyncIn::Never => BrokerState::Lagging,
            _ => BrokerState::CatchingUp,
        });
        for cause in &row.causes {
            if let Cause::Throttled { rate } = *cause {
                broker.throttle = Some(broker.throttle.map_or(rate, |other| other.min(rate)));
            }
        }
    }
    let mut brokers: Vec<_> = by_id.into_values().collect();
    // A partial sample asks only the brokers that hold its partitions.
    brokers.retain(|broker| broker.replicas > 0 || broker.is_local || !facts.is_partial);
    if brokers.len() > FEW_BROKERS {
        brokers.order_by_key(|broker| std::cmp::Reverse(broker.state));
    }
    brokers
}
