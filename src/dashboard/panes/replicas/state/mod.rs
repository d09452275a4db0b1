//! The last *sample*, or poll, of the running cluster. The submodules keep the lag history and the pane's table.

pub(crate) mod history;
pub(crate) mod table;

use crate::observe::cluster::HiddenTopics;
use crate::present::replicas::facts::ClusterFacts;
use crate::terms::{Timestamp, TopicPartition};

#[derive(Debug, Clone, Default, PartialEq)]
pub struct ClusterView {
    /// The last successful sample.
    pub facts: Option<ClusterFacts>,
    /// Since when and why no broker answers; `None` while one does.
    pub unreachable_since: Option<(Timestamp, String)>,
    /// The topics that are missing from `facts` because ACLs hide them.
    pub hidden_topics: HiddenTopics,
}

/// The partition and the broker id of a replica.
pub(crate) type ReplicaKey = (TopicPartition, i32);

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::dashboard::panes::replicas::state::table::{ReplicaListScope, ReplicaTable};
    use crate::observe::cluster::{InSyncEstimate, ReplicaRow};
    use crate::terms::TopicPartition;

    fn row(topic: &str, partition: i32, broker: i32, isr: &[i32]) -> ReplicaRow {
        ReplicaRow {
            partition: TopicPartition::new(topic, partition),
            broker,
            leader: Some(1),
            leader_epoch: None,
            replicas: vec![1, 2, 3],
            isr: isr.to_vec(),
            eligible: None,
            min_isr: Some(2),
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
            in_sync_in: InSyncEstimate::Unknown,
            causes: Vec::new(),
        }
    }

    fn view(rows: Vec<ReplicaRow>) -> ClusterView {
        ClusterView {
            facts: Some(ClusterFacts {
                at: Timestamp(0),
                took_ms: 1,
                requests: 1,
                found_by: String::new(),
                is_from_demo: false,
                is_partial: false,
                node_id: Some(2),
                brokers: Vec::new(),
                rows,
                forecasts: BTreeMap::new(),
                quorum: None,
                volumes: Vec::new(),
                features: BTreeMap::new(),
            }),
            ..ClusterView::default()
        }
    }

    fn shown(table: &ReplicaTable, view: &ClusterView) -> Vec<String> {
        let facts = view.facts.as_ref().unwrap();
        let name = |index: &usize| {
            let row = &facts.rows[*index];
            format!("{}:{}", row.partition, row.broker)
        };
        table.row_order.iter().map(name).collect()
    }

    #[test]
    fn the_selection_stays_on_its_replica_when_rows_move() {
        let all = [1, 2, 3];
        let mut cluster = view(vec![row("a", 0, 1, &all), row("a", 0, 2, &all), row("b", 0, 2, &all)]);
        let mut table = ReplicaTable::default();
        table.open_list();
        table.refresh(&cluster);
        table.move_by(&cluster, 2);
        let facts = cluster.facts.as_mut().unwrap();
        facts.rows[2].isr = vec![1];
        table.invalidate();
        table.refresh(&cluster);
        assert_eq!(shown(&table, &cluster), ["b-0:2", "a-0:1", "a-0:2"]);
        assert_eq!(table.cursor_row_and_index(cluster.facts.as_ref().unwrap()), Some((0, 2)));
    }

    #[test]
    fn a_scope_shows_this_broker_as_follower_or_as_leader() {
        let all = [1, 2, 3];
        let mut led = row("b", 0, 3, &all);
        led.leader = Some(2);
        let cluster = view(vec![row("a", 0, 2, &all), row("a", 0, 3, &all), led]);
        let mut table = ReplicaTable::default();
        table.open_list();
        for (scope, want) in [
            (ReplicaListScope::Following, &["a-0:2"][..]),
            (ReplicaListScope::Leading, &["b-0:3"]),
            (ReplicaListScope::Cluster, &["a-0:2", "a-0:3", "b-0:3"]),
        ] {
            table.scope = scope;
            table.invalidate();
            table.refresh(&cluster);
            assert_eq!(shown(&table, &cluster), want, "{scope:?}");
        }
    }

    #[test]
    fn sums_count_partitions_once() {
        let cluster = view(vec![row("a", 0, 1, &[2]), row("a", 0, 2, &[2]), row("a", 0, 3, &[2])]);
        let sums = cluster.facts.unwrap().totals();
        assert_eq!((sums.partitions, sums.out_of_sync), (1, 2));
        assert_eq!((sums.under_min_isr, sums.only_in_sync_here, sums.seconds_until_in_sync), (1, 1, None));
    }
}
