//! One sample of the cluster and its totals, from the running brokers or from the leaders and ISRs in a metadata log.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Deserializer, Serialize};

use crate::metadata::{MetadataImage, PartitionImage};
use crate::observe::cluster::{BrokerVolume, InSyncEstimate, Quorum, ReplicaRow, partition_concerns_broker};
use crate::plan::TruncationForecast;
use crate::terms::{Timestamp, TopicPartition};

const MIN_ISR: &str = "min.insync.replicas";

/// The brokers and replicas at one time. Recordings store it, so the field names must not change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ClusterFacts {
    pub at: Timestamp,
    pub took_ms: u64,
    pub requests: u64,
    /// Where the bootstrap servers came from, in words.
    pub found_by: String,
    /// Whether a demo answered this sample.
    #[serde(skip)]
    pub is_from_demo: bool,
    /// Whether the cluster has more partitions than `rows`.
    #[serde(skip)]
    pub is_partial: bool,
    pub node_id: Option<i32>,
    /// The brokers that the cluster lists, each with its error if it did not answer.
    pub brokers: Vec<(i32, Option<String>)>,
    /// The replicas, ordered by partition and then by assignment.
    pub rows: Vec<ReplicaRow>,
    /// What this host's replicas will truncate. It is empty while the cluster lists this broker.
    #[serde(default, with = "by_partition")]
    pub forecasts: BTreeMap<TopicPartition, ReplicaForecast>,
    /// The controller quorum, or `None` if the cluster has none or did not report it.
    #[serde(default)]
    pub quorum: Option<Quorum>,
    /// The finalized features. It is empty if no broker reported any.
    #[serde(default)]
    pub features: BTreeMap<String, i16>,
    /// The log dirs that the brokers reported, worst first.
    #[serde(default)]
    pub volumes: Vec<BrokerVolume>,
}

impl ClusterFacts {
    /// The value of `found_by` in a sample that a demo answered.
    pub(crate) const FROM_DEMO: &'static str = "the simulated brokers of a demo";
    /// The end of `found_by` in a partial sample. Recordings store it, so it must not change.
    const PARTIAL: &'static str = ", without the other brokers' partitions";

    /// Reads a sample from a recording, which has `is_from_demo` and `is_partial` only in `found_by`.
    pub(crate) fn read_recorded<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Box<Self>, D::Error> {
        let mut facts = Box::<Self>::deserialize(deserializer)?;
        facts.is_from_demo = facts.found_by.trim_end_matches(Self::PARTIAL) == Self::FROM_DEMO;
        facts.is_partial = facts.found_by.ends_with(Self::PARTIAL);
        Ok(facts)
    }

    /// Notes that partitions were left out because they do not concern this host's broker.
    pub(crate) fn mark_partial(&mut self) {
        self.is_partial = true;
        self.found_by.push_str(Self::PARTIAL);
        for volume in self.volumes.iter_mut().filter(|volume| Some(volume.broker) != self.node_id) {
            volume.kafka = None;
        }
    }

    /// Returns the replicas of the partitions that concern this host's broker. The verdict reads only these, because a
    /// partial sample has no others.
    pub(crate) fn relevant_rows(&self) -> impl Iterator<Item = &ReplicaRow> + Clone {
        self.rows.iter().filter(|row| row.concerns_broker(self.node_id))
    }

    /// Returns what a replica will truncate, if that is known.
    pub(crate) fn forecast(&self, row: &ReplicaRow) -> Option<&ReplicaForecast> {
        let is_here = Some(row.broker) == self.node_id;
        if is_here { self.forecasts.get(&row.partition) } else { None }
    }

    /// Returns the ids of the listed or assigned brokers that reported no log dir, in ascending order.
    pub(crate) fn brokers_without_volumes(&self) -> Vec<i32> {
        let listed = self.brokers.iter().map(|(id, _)| *id);
        let mut ids: BTreeSet<i32> = listed.chain(self.rows.iter().map(|row| row.broker)).collect();
        for volume in &self.volumes {
            ids.remove(&volume.broker);
        }
        ids.into_iter().collect()
    }

    /// Counts the problems. This walks all rows.
    pub(crate) fn totals(&self) -> ClusterTotals {
        self.totals_of(self.rows.iter())
    }

    pub(super) fn totals_of<'a>(&self, rows: impl Iterator<Item = &'a ReplicaRow> + Clone) -> ClusterTotals {
        let mut totals = ClusterTotals {
            seconds_until_in_sync: InSyncEstimate::worst_of(rows.clone()).seconds(),
            ..ClusterTotals::default()
        };
        let mut previous: Option<&TopicPartition> = None;
        for row in rows {
            if previous != Some(&row.partition) {
                previous = Some(&row.partition);
                totals.partitions += 1;
                totals.under_min_isr += u64::from(row.is_under_min_isr() == Some(true));
                totals.without_leader += u64::from(row.leader.is_none());
            }
            totals.only_in_sync_here += u64::from(row.is_only_isr_member() && Some(row.broker) == self.node_id);
            totals.out_of_sync += u64::from(!row.is_in_sync());
        }
        totals
    }

    /// Returns `image` as a sample without offsets, dated by its last metadata record. With a broker in `focus`, it
    /// has only the partitions that concern that broker. `node_id` is the id of this host's broker.
    pub(crate) fn of_image(image: &MetadataImage, focus: Option<i32>, node_id: Option<i32>) -> Self {
        let mut rows = Vec::new();
        let mut is_partial = false;
        for (name, topic) in image.topics() {
            let min_isr = image.topic_config(name, MIN_ISR);
            let min_isr = min_isr.or_else(|| image.broker_config(None, MIN_ISR));
            let min_isr: Option<usize> = min_isr.and_then(|text| text.parse().ok());
            for (number, partition) in topic.partitions.numbered() {
                if !partition_concerns_broker(focus, &partition.replicas, partition.leader) {
                    is_partial = true;
                    continue;
                }
                for &broker in &partition.replicas {
                    let key = TopicPartition::new(name, *number);
                    rows.push(stored_row(key, broker, partition, min_isr));
                }
            }
        }
        let unfenced = image.brokers().filter(|(_, broker)| !broker.fenced);
        let mut facts = Self {
            at: image.timestamp,
            took_ms: 0,
            requests: 0,
            found_by: "the metadata log on disk".to_owned(),
            is_from_demo: false,
            is_partial: false,
            node_id,
            brokers: unfenced.map(|(id, _)| (id, None)).collect(),
            rows,
            forecasts: BTreeMap::new(),
            quorum: None,
            features: BTreeMap::new(),
            volumes: Vec::new(),
        };
        if is_partial {
            facts.mark_partial();
        }
        facts
    }
}

/// Serializes a map by partition as a list of pairs, because JSON keys must be strings.
mod by_partition {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Deserializer, Serializer};

    use super::{ReplicaForecast, TopicPartition};

    pub(crate) fn serialize<S: Serializer>(
        map: &BTreeMap<TopicPartition, ReplicaForecast>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(map)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeMap<TopicPartition, ReplicaForecast>, D::Error> {
        let pairs = Vec::<(TopicPartition, ReplicaForecast)>::deserialize(deserializer)?;
        Ok(pairs.into_iter().collect())
    }
}

/// What a replica of this host will truncate when it starts to follow its leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaForecast {
    pub forecast: TruncationForecast,
    /// Whether Kafka recovers the log at startup first, which may truncate more.
    pub is_recovered: bool,
}

/// The numbers of partitions and replicas that need attention.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ClusterTotals {
    pub partitions: u64,
    /// Replicas that are not in sync.
    pub out_of_sync: u64,
    pub under_min_isr: u64,
    pub without_leader: u64,
    /// Partitions whose only in-sync replica is on this host.
    pub only_in_sync_here: u64,
    /// The seconds until the last replica is in sync, or `None` if one of them has no estimate.
    pub seconds_until_in_sync: Option<u64>,
}

/// Returns a replica with its assignment and without measurements.
fn stored_row(partition: TopicPartition, broker: i32, image: &PartitionImage, min_isr: Option<usize>) -> ReplicaRow {
    ReplicaRow {
        partition,
        broker,
        leader: image.leader,
        leader_epoch: Some(image.leader_epoch),
        replicas: image.replicas.to_vec(),
        isr: image.isr.to_vec(),
        eligible: Some(image.elr.to_vec()),
        min_isr: min_isr.map(|min| min.min(image.replicas.len())),
        offline: false,
        log_end: None,
        log_end_at: None,
        log_start: None,
        bytes: None,
        dir: None,
        moving: None,
        moved_in_s: None,
        lag_records: None,
        lag_records_most: None,
        lag_bytes: None,
        lag_bytes_exact: false,
        lag_ms: None,
        lag_ms_exact: false,
        records_per_s: None,
        bytes_per_s: None,
        leader_records_per_s: None,
        in_sync_in: if image.isr.contains(&broker) { InSyncEstimate::Now } else { InSyncEstimate::Unknown },
        causes: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recorded_sample_names_its_kind_in_its_origin() {
        for (found_by, expected) in [
            ("--bootstrap", (false, false)),
            ("--bootstrap, without the other brokers' partitions", (false, true)),
            ("the simulated brokers of a demo", (true, false)),
            ("the simulated brokers of a demo, without the other brokers' partitions", (true, true)),
        ] {
            let recorded = serde_json::json!({"at": 6, "took_ms": 1, "requests": 9, "found_by": found_by, "brokers": [], "rows": []});
            let facts = ClusterFacts::read_recorded(recorded).unwrap();
            assert_eq!((facts.is_from_demo, facts.is_partial), expected, "{found_by}");
        }
    }
}
