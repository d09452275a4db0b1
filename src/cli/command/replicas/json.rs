//! The JSON lines of `replicas`. The fields are documented in `docs/json.md`.

use serde::Serialize;

use crate::check::step::NextStep;
use crate::client::Quorum;
use crate::observe::cluster::{Cause, ClusterSample, InSyncIn, ReplicaRow};
use crate::ops::Exit;
use crate::plan::TruncationCause;
use crate::present::next_step::NextFields;
use crate::present::replicas;
use crate::present::replicas::facts::ReplicaForecast;
use crate::present::replicas::report::{CatchUpProgress, ReplicaReport, ReplicaTotals};
use crate::terms::Timestamp;

/// The first line of a command that queries the running cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct LiveRunLine {
    pub(crate) schema: u32,
    pub(crate) krescue_version: &'static str,
    pub(crate) command: &'static str,
    /// Always `null`: the protocol does not report the Kafka version.
    pub(crate) kafka_version: Option<String>,
    /// The time of the sample, in RFC 3339.
    pub(crate) now: String,
    pub(crate) host: String,
    pub(crate) node_id: Option<i32>,
    pub(crate) cluster_id: Option<String>,
    pub(crate) bootstrap: String,
    /// The origin of the bootstrap list.
    pub(crate) found_by: String,
    /// The brokers that the cluster lists.
    pub(crate) brokers: Vec<i32>,
    /// The number of requests in the last sample.
    pub(crate) requests: u64,
    pub(crate) took_ms: u64,
}

/// The state of one replica.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "a field each, as documented")]
pub(crate) struct ReplicaLine<'a> {
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    pub(crate) broker: i32,
    pub(crate) leader: bool,
    pub(crate) in_sync: bool,
    /// This replica's log end offset (exclusive).
    pub(crate) log_end_offset: Option<i64>,
    /// The number of records that the replica is behind its leader.
    pub(crate) lag_records: Option<u64>,
    /// An upper bound of the lag, from the leader's log end offset after this replica was queried.
    pub(crate) lag_records_most: Option<u64>,
    pub(crate) lag_bytes: Option<u64>,
    /// Whether `lag_bytes` is the difference of two sizes, rather than an estimate from the average record size.
    pub(crate) lag_bytes_exact: Option<bool>,
    /// How long ago the leader's log ended at this replica's log end offset.
    pub(crate) lag_ms: Option<u64>,
    /// Whether `lag_ms` comes from earlier samples of the leader, rather than from its current rate.
    pub(crate) lag_ms_exact: Option<bool>,
    /// The first offset in this replica's local files.
    pub(crate) log_start_offset: Option<i64>,
    pub(crate) bytes: Option<u64>,
    pub(crate) dir: Option<String>,
    /// The log dir that the replica is being moved to.
    pub(crate) moving_to: Option<String>,
    pub(crate) moving_left: Option<i64>,
    /// The seconds until the move ends; `null` before the second sample.
    pub(crate) moved_in_s: Option<u64>,
    pub(crate) leader_id: Option<i32>,
    pub(crate) leader_epoch: Option<i32>,
    pub(crate) replicas: &'a [i32],
    pub(crate) isr: &'a [i32],
    /// The eligible leader replicas; `null` if the brokers do not support them.
    pub(crate) elr: Option<&'a [i32]>,
    pub(crate) min_isr: Option<usize>,
    pub(crate) under_min_isr: Option<bool>,
    pub(crate) only_in_sync: bool,
    pub(crate) offline: bool,
    pub(crate) records_per_s: Option<f64>,
    pub(crate) bytes_per_s: Option<f64>,
    /// 0 if the replica is in sync; `null` if it is not catching up or there is no estimate.
    pub(crate) in_sync_in_s: Option<u64>,
    /// Whether the replica is not catching up.
    pub(crate) falls_behind: bool,
    /// Age of `log_end_offset`.
    pub(crate) age_ms: Option<i64>,
    pub(crate) causes: Vec<String>,
    /// The offset of the corrupt batch in the leader's log at which the replica is stuck.
    pub(crate) leader_corrupt_offset: Option<i64>,
    /// What is missing to find a cause, if `causes` has none.
    pub(crate) missing_fact: Option<&'static str>,
    /// The records that the replica will truncate when it follows its leader. Set only for this host's replicas while
    /// the cluster does not list its broker.
    pub(crate) will_cut_records: Option<u64>,
    /// The log end offset after that truncation.
    pub(crate) will_cut_to_offset: Option<i64>,
    /// How many of the truncated records are below the checkpointed high watermark.
    pub(crate) will_cut_acknowledged: Option<u64>,
    /// `diverged`, `leader_ends_before`, `leader_starts_behind` or `high_watermark`.
    pub(crate) will_cut_cause: Option<TruncationCause>,
}

impl<'a> ReplicaLine<'a> {
    pub(crate) fn of(row: &'a ReplicaRow, forecast: Option<&ReplicaForecast>, now: Timestamp) -> Self {
        let cut = forecast.map(|forecast| forecast.forecast);
        let moving = row.moving.as_ref();
        Self {
            topic: &row.partition.topic,
            partition: row.partition.partition,
            broker: row.broker,
            leader: row.is_leader(),
            in_sync: row.is_in_sync(),
            log_end_offset: row.log_end.map(|end| end.0),
            lag_records: row.lag_records,
            lag_records_most: row.lag_records_most,
            lag_bytes: row.lag_bytes,
            lag_bytes_exact: row.lag_bytes.map(|_| row.lag_bytes_exact),
            lag_ms: row.lag_ms,
            lag_ms_exact: row.lag_ms.map(|_| row.lag_ms_exact),
            log_start_offset: row.log_start.map(|start| start.0),
            bytes: row.bytes,
            dir: row.dir.as_ref().map(|dir| dir.display().to_string()),
            moving_to: moving.map(|(dir, _)| dir.display().to_string()),
            moving_left: moving.map(|(_, left)| *left),
            moved_in_s: row.moved_in_s,
            leader_id: row.leader,
            leader_epoch: row.leader_epoch.map(|epoch| epoch.0),
            replicas: &row.replicas,
            isr: &row.isr,
            elr: row.eligible.as_deref(),
            min_isr: row.min_isr,
            under_min_isr: row.is_under_min_isr(),
            only_in_sync: row.is_only_in_sync(),
            offline: row.offline,
            records_per_s: row.records_per_s,
            bytes_per_s: row.bytes_per_s,
            in_sync_in_s: row.in_sync_in.seconds(),
            falls_behind: row.in_sync_in == InSyncIn::Never,
            age_ms: row.log_end_at.map(|at| now.0 - at.0),
            causes: row.causes.iter().map(replicas::cause).collect(),
            leader_corrupt_offset: row.causes.iter().find_map(|cause| match cause {
                Cause::LeaderCorrupt { offset, .. } => Some(offset.0),
                _ => None,
            }),
            missing_fact: replicas::missing_fact(row),
            will_cut_records: cut.map(|cut| cut.records),
            will_cut_to_offset: cut.map(|cut| cut.cut_to.0),
            will_cut_acknowledged: cut.map(|cut| cut.acknowledged),
            will_cut_cause: cut.and_then(|cut| cut.cause),
        }
    }
}

/// One broker that the cluster lists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct BrokerLine {
    pub(crate) broker: i32,
    pub(crate) address: String,
    pub(crate) rack: Option<String>,
    /// The error, if the broker did not answer.
    pub(crate) failure: Option<String>,
    pub(crate) offline_dirs: Option<Vec<String>>,
}

impl BrokerLine {
    /// Returns a line for each broker that the cluster lists.
    pub(crate) fn all_of(sample: &ClusterSample) -> Vec<Self> {
        let brokers = sample.metadata.brokers.iter().map(|broker| {
            let told = sample.brokers.get(&broker.id);
            let dirs = told.and_then(|told| told.log_dirs.as_ref());
            let offline = dirs.map(|dirs| {
                let gone = dirs.iter().filter(|dir| dir.error.is_some());
                gone.map(|dir| dir.path.display().to_string()).collect()
            });
            Self {
                broker: broker.id,
                address: broker.address.to_string(),
                rack: broker.rack.clone(),
                failure: told.and_then(|told| told.failure.clone()),
                offline_dirs: offline,
            }
        });
        brokers.collect()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct QuorumLine {
    /// The active controller.
    pub(crate) leader: i32,
    pub(crate) epoch: i32,
    pub(crate) voters: Vec<i32>,
    /// The voters that are fetching; `null` if the controller does not report this (before Kafka 3.3).
    pub(crate) current: Option<Vec<i32>>,
    /// How many of them may fail while a controller can still be elected; `null` if `current` is.
    pub(crate) may_fail: Option<usize>,
    pub(crate) text: String,
}

impl QuorumLine {
    pub(crate) fn of(quorum: &Quorum) -> Self {
        Self {
            leader: quorum.leader,
            epoch: quorum.epoch,
            voters: quorum.voters.iter().map(|voter| voter.id).collect(),
            current: quorum.current_voters(),
            may_fail: quorum.may_fail(),
            text: replicas::quorum(quorum),
        }
    }
}

/// The progress of `replicas --wait-in-sync`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct CatchUpLine {
    pub(crate) replicas_total: u64,
    pub(crate) replicas_in_sync: u64,
    /// The total lag of the replicas that are not in sync; `null` if one lag is unknown.
    pub(crate) lag_records: Option<u64>,
    /// The seconds until the last replica is in sync; `null` if one of them has no estimate.
    pub(crate) in_sync_in_s: Option<u64>,
    pub(crate) text: String,
}

impl CatchUpLine {
    pub(crate) fn of(progress: CatchUpProgress) -> Self {
        Self {
            replicas_total: progress.replicas,
            replicas_in_sync: progress.in_sync,
            lag_records: progress.lag_records,
            in_sync_in_s: progress.seconds_left,
            text: progress.text,
        }
    }
}

/// The last line of `replicas`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct ReplicasSummaryLine {
    #[serde(flatten)]
    pub(crate) totals: ReplicaTotals,
    /// The records that this host's replicas will truncate; `null` while its broker is serving.
    pub(crate) will_cut_records: Option<u64>,
    /// The topics on disk that ACLs hide from this client. The other counts leave them out.
    pub(crate) hidden_topics: Vec<String>,
    /// The number of their partitions; `null` if more topics may be hidden.
    pub(crate) hidden_partitions: Option<u64>,
    pub(crate) exit: u8,
    pub(crate) cause: Option<String>,
    #[serde(flatten)]
    pub(crate) next: NextFields,
}

impl ReplicasSummaryLine {
    pub(crate) fn of(report: &ReplicaReport, exit: Exit, next: &NextStep) -> Self {
        let hidden = &report.hidden;
        let forecasts = report.rows.iter().filter_map(|row| report.forecast(row));
        Self {
            totals: report.totals(),
            will_cut_records: forecasts.map(|replica| replica.forecast.records).reduce(u64::saturating_add),
            hidden_topics: hidden.topics.clone(),
            hidden_partitions: (!hidden.may_be_more).then_some(hidden.partitions),
            exit: exit.code(),
            cause: replicas::hidden_text(hidden),
            next: next.fields(),
        }
    }
}
