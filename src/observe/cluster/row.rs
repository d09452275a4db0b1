//! The measured state of one replica in a running cluster, as `ReplicaMeter` computes it from successive polls.
//!
//! A *row* is one line of the replica tables. In the comments of its fields, "it" is the replica.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::terms::{LeaderEpoch, Offset, Timestamp, TopicPartition};

/// One replica of one partition.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "unrelated facts")]
pub struct ReplicaRow {
    pub partition: TopicPartition,
    pub broker: i32,
    pub leader: Option<i32>,
    pub leader_epoch: Option<LeaderEpoch>,
    /// All replicas, the preferred leader first.
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    /// The eligible leader replicas (ELR), or `None` if the brokers do not report them.
    pub eligible: Option<Vec<i32>>,
    /// `min.insync.replicas`, at most the number of replicas; `None` if it is unknown.
    pub min_isr: Option<usize>,
    /// Whether its broker is down or its log dir is offline.
    pub offline: bool,
    pub log_end: Option<Offset>,
    /// The time at which it reported `log_end`.
    pub log_end_at: Option<Timestamp>,
    /// The first offset in its files.
    pub log_start: Option<Offset>,
    /// Bytes of its segments.
    pub bytes: Option<u64>,
    pub dir: Option<PathBuf>,
    /// The dir that it is being moved to, and the offsets that are left to copy.
    pub moving: Option<(PathBuf, i64)>,
    /// The seconds until the move is done, or `None` before the second sample and while nothing is copied.
    #[serde(default)]
    pub moved_in_s: Option<u64>,
    /// The lag in records, from the leader's log end offset before this replica answered. It is 0 for the leader.
    pub lag_records: Option<u64>,
    /// The lag from the leader's log end offset after this replica answered. The true lag is between the two.
    pub lag_records_most: Option<u64>,
    pub lag_bytes: Option<u64>,
    /// Whether `lag_bytes` is a difference of two sizes. Otherwise it comes from the average record size.
    pub lag_bytes_exact: bool,
    /// The milliseconds since the leader's log ended where this one does. It is 0 without lag, and `None` if that moment
    /// was not observed and the leader is idle.
    #[serde(default)]
    pub lag_ms: Option<u64>,
    /// Whether `lag_ms` was observed. Otherwise it comes from the leader's current rate.
    #[serde(default)]
    pub lag_ms_exact: bool,
    /// The records that it writes per second, or `None` before the second sample.
    pub records_per_s: Option<f64>,
    pub bytes_per_s: Option<f64>,
    pub leader_records_per_s: Option<f64>,
    pub in_sync_in: InSyncEstimate,
    /// The causes of its lag, most important first.
    pub causes: Vec<LagCause>,
}

/// The time until a replica is in sync.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InSyncEstimate {
    Now,
    /// The replica needs this many seconds at the recent rates.
    Seconds(u64),
    /// The lag does not shrink.
    Never,
    /// There is no data for an estimate.
    Unknown,
}

impl InSyncEstimate {
    /// Returns the time until all of `rows` are in sync, which is the worst of their estimates.
    pub(crate) fn worst_of<'a>(rows: impl IntoIterator<Item = &'a ReplicaRow>) -> Self {
        let lagging = rows.into_iter().filter(|row| !row.is_in_sync());
        lagging.map(|row| row.in_sync_in).max_by_key(|estimate| estimate.sort_key()).unwrap_or(Self::Now)
    }

    /// Returns a number that orders estimates from the best to the worst.
    pub(crate) fn sort_key(self) -> u64 {
        match self {
            Self::Now => 0,
            Self::Seconds(seconds) => seconds.saturating_add(1).min(u64::MAX - 2),
            Self::Unknown => u64::MAX - 1,
            Self::Never => u64::MAX,
        }
    }

    pub(crate) fn seconds(self) -> Option<u64> {
        match self {
            Self::Now => Some(0),
            Self::Seconds(seconds) => Some(seconds),
            Self::Never | Self::Unknown => None,
        }
    }
}

/// The reason why a replica is out of sync or keeps lagging.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LagCause {
    /// The cluster does not list its broker, which is down or fenced by the controller.
    BrokerGone,
    /// The cluster lists its broker, but the broker does not answer.
    NoAnswer {
        failure: String,
    },
    DirOffline {
        /// The dir, if the broker names just one.
        dir: Option<PathBuf>,
    },
    /// The leader's broker does not answer.
    LeaderSilent,
    NoLeader,
    /// It may be elected although it lacks records, if the only in-sync replica fails.
    UncleanElection,
    Throttled {
        /// The limit in bytes per second.
        rate: u64,
    },
    /// It fetches fewer records than its leader appends.
    SlowerThanLeader {
        /// The records that it fetches per second.
        takes: f64,
        /// The records that the leader appends per second.
        appends: f64,
    },
    /// It lags and fetches nothing: its fetcher has failed, or a batch is too large.
    StandsStill {
        seconds: u64,
    },
    /// It cannot fetch past a corrupt batch in the leader's log.
    LeaderCorrupt {
        leader: i32,
        /// The offset at which the valid batches end.
        offset: Offset,
    },
    /// Its log end offset is greater than the leader's, so it will truncate.
    AheadOfLeader {
        records: u64,
    },
    /// It has all records, but the leader does not add it to the ISR.
    NotTakenIn {
        seconds: u64,
    },
    /// The broker answers with a Kafka error code.
    Refused {
        error: crate::client::KafkaError,
    },
}

impl ReplicaRow {
    /// Checks whether the partition has a replica on `broker`, or has no leader. Without a broker, this is always true.
    pub(crate) fn concerns_broker(&self, broker: Option<i32>) -> bool {
        super::focus::partition_concerns_broker(broker, &self.replicas, self.leader)
    }

    /// Checks whether `lag_bytes` is exact. A recording can have sizes that were read before the records arrived.
    pub(crate) fn has_exact_lag_bytes(&self) -> bool {
        self.lag_bytes_exact && (self.lag_bytes != Some(0) || self.lag_records <= Some(0))
    }

    /// Checks whether it has a cause that more bandwidth would not remove.
    pub(crate) fn is_stalled(&self) -> bool {
        let stalls = |cause: &LagCause| {
            matches!(cause, LagCause::StandsStill { .. } | LagCause::NotTakenIn { .. } | LagCause::LeaderCorrupt { .. })
        };
        self.causes.iter().any(stalls)
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.leader == Some(self.broker)
    }

    pub fn is_in_sync(&self) -> bool {
        self.isr.contains(&self.broker)
    }

    /// Returns whether it is outside the ISR with a measured lag. A replica that gives no answer has none.
    pub(crate) fn is_catching_up(&self) -> bool {
        !self.is_in_sync() && self.lag_records.is_some_and(|lag| lag > 0)
    }

    pub(crate) fn is_eligible_leader(&self) -> bool {
        self.eligible.as_ref().is_some_and(|list| list.contains(&self.broker))
    }

    /// Returns whether the partition has fewer in-sync replicas than `min.insync.replicas`; `None` if that is unknown.
    pub(crate) fn is_under_min_isr(&self) -> Option<bool> {
        self.min_isr.map(|minimum| self.isr.len() < minimum)
    }

    /// Returns whether this is the only in-sync replica of a partition that has others.
    pub(crate) fn is_only_isr_member(&self) -> bool {
        self.isr == [self.broker] && self.replicas.len() > 1
    }

    pub(crate) fn needs_attention(&self) -> bool {
        !self.is_in_sync() || self.offline || self.leader.is_none() || self.is_under_min_isr() == Some(true)
    }
}
