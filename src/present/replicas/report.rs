//! One sample of replicas as the `replicas` command reports it: the totals, the verdict and the progress of a wait.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::cluster::hidden_cause;
use super::facts::{ClusterFacts, ReplicaForecast};
use super::{cause, missing_fact, partition_notes, remedy_here, remedy_of, truncation_note};
use crate::check::health::diagnosis::Diagnosis;
use crate::observe::cluster::{BrokerVolume, Cause, ClusterSample, HiddenTopics, InSyncIn, Quorum, ReplicaRow};
use crate::plan::Reassignment;
use crate::present::leaders::{brokers, reassignment_text};
use crate::present::text::{count, duration, plural, sentence};
use crate::present::urgency::Urgency;
use crate::terms::{Order, TopicPartition};

/// One sample of the selected replicas.
pub(crate) struct ReplicaReport {
    pub(crate) sample: ClusterSample,
    /// The replicas, ordered by partition and then by assignment.
    pub(crate) rows: Vec<ReplicaRow>,
    pub(crate) node_id: Option<i32>,
    /// Whether partitions were left out because they do not concern that broker.
    pub(crate) is_partial: bool,
    /// What this host's replicas will truncate. It is empty while the cluster lists this broker.
    pub(crate) forecasts: BTreeMap<TopicPartition, ReplicaForecast>,
    /// The controller quorum, or `None` if the cluster has none or did not report it.
    pub(crate) quorum: Option<Quorum>,
    /// The topics that are missing from `rows` because ACLs hide them.
    pub(crate) hidden: HiddenTopics,
    /// The running reassignments, ordered by partition. Only a single report asks for them.
    pub(crate) reassignments: Vec<Reassignment>,
    /// A lost quorum, or a follower that keeps leaving the ISR, from the logs on this host.
    pub(crate) local_cause: Option<Diagnosis>,
}

/// The totals of a report. The fields are part of the JSON summary of `replicas`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
pub(crate) struct ReplicaTotals {
    pub(crate) partitions: u64,
    pub(crate) replicas: u64,
    /// Replicas that are not in the ISR.
    pub(crate) out_of_sync: u64,
    /// Replicas that the controller lists as offline.
    pub(crate) offline: u64,
    /// Partitions below `min.insync.replicas`.
    pub(crate) under_min_isr: u64,
    /// Partitions without a leader.
    pub(crate) without_leader: u64,
    /// Partitions with several replicas, of which one is in sync.
    pub(crate) only_one_in_sync: u64,
}

/// A problem of the sampled replicas.
pub(crate) struct Problem {
    pub(crate) urgency: Urgency,
    /// The verdict, if this is the worst problem.
    pub(crate) label: &'static str,
    pub(crate) text: String,
}

/// A fact about one replica, and what to do about it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct ReplicaNote {
    pub(crate) text: String,
    pub(crate) remedy: Option<&'static str>,
}

impl ReplicaReport {
    /// Returns what a replica will truncate, if that is known.
    pub(crate) fn forecast(&self, row: &ReplicaRow) -> Option<&ReplicaForecast> {
        let is_local = Some(row.broker) == self.node_id;
        if is_local { self.forecasts.get(&row.partition) } else { None }
    }

    pub(crate) fn reassignment(&self, row: &ReplicaRow) -> Option<&Reassignment> {
        let found = (self.reassignments).binary_search_by(|reassignment| reassignment.partition.cmp(&row.partition));
        self.reassignments.get(found.ok()?)
    }

    /// Returns the remedy for a cause of `row`, which differs on the host of its broker.
    pub(crate) fn remedy(&self, row: &ReplicaRow, cause: &Cause) -> &'static str {
        if self.node_id == Some(row.broker)
            && let Some(remedy) = remedy_here(cause)
        {
            return remedy;
        }
        remedy_of(row, cause)
    }

    /// Describes a cluster whose only running broker has no replicas, as after a change of its id.
    pub(crate) fn new_id_text(&self) -> Option<String> {
        let [only] = self.sample.metadata.brokers.as_slice() else {
            return None;
        };
        let owners: BTreeSet<i32> = self.rows.iter().map(|row| row.broker).collect();
        (!owners.is_empty() && !owners.contains(&only.id)).then(|| {
            format!(
                "Broker {} is the only running broker, and has no replicas: all belong to {}. If it is the same broker with a \
                 new id, stop it, and give it its old node.id or broker.id and its old log dirs. Otherwise start the others.",
                only.id,
                brokers(owners)
            )
        })
    }

    /// Returns the lost quorum, which makes every ISR of the sample old.
    pub(crate) fn lost_quorum(&self) -> Option<&Diagnosis> {
        self.local_cause.as_ref().filter(|diagnosis| diagnosis.code == Diagnosis::QUORUM_LOST)
    }

    pub(crate) fn totals(&self) -> ReplicaTotals {
        let mut totals = ReplicaTotals::default();
        let mut previous = None;
        for row in &self.rows {
            totals.replicas += 1;
            totals.out_of_sync += u64::from(!row.is_in_sync());
            totals.offline += u64::from(row.offline);
            if previous.replace(&row.partition) != Some(&row.partition) {
                totals.partitions += 1;
                totals.under_min_isr += u64::from(row.is_under_min_isr() == Some(true));
                totals.without_leader += u64::from(row.leader.is_none());
                totals.only_one_in_sync += u64::from(row.isr.len() == 1 && row.replicas.len() > 1);
            }
        }
        totals
    }

    /// Returns whether a replica needs attention, or the state of some replicas is unknown.
    pub(crate) fn has_findings(&self) -> bool {
        self.rows.iter().any(ReplicaRow::needs_attention)
            || self.lost_quorum().is_some()
            || !self.hidden.is_empty()
            || self.sample.brokers.values().any(|broker| broker.failure.is_some())
    }

    /// Returns the problems, worst first.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        let totals = self.totals();
        let mut problems = Vec::new();
        let mut add = |urgency, label, text: String| {
            problems.push(Problem { urgency, label, text });
        };
        if let Some(lost) = self.lost_quorum() {
            add(Urgency::Danger, "NO QUORUM", lost.reason.clone());
        }
        if totals.without_leader > 0 {
            let subject = plural(totals.without_leader, "partition has", "partitions have");
            add(Urgency::Danger, "OFFLINE", format!("{subject} no leader."));
        }
        if totals.under_min_isr > 0 {
            let subject = plural(totals.under_min_isr, "partition is", "partitions are");
            let text = format!("{subject} below min ISR, so writes with acks=all fail.");
            add(Urgency::Danger, "WRITES FAIL", text);
        }
        if totals.out_of_sync > 0 {
            let verb = if totals.out_of_sync == 1 { "is" } else { "are" };
            let all = plural(totals.replicas, "replica", "replicas");
            let text = format!("{} of {all} {verb} not in sync.", count(totals.out_of_sync));
            add(Urgency::Work, "UNDER-REPLICATED", text);
        }
        if !self.reassignments.is_empty() {
            let subject = plural(self.reassignments.len() as u64, "partition is", "partitions are");
            let down = self.reassignments.iter().flat_map(|reassignment| reassignment.down.iter().copied());
            let down: BTreeSet<i32> = down.collect();
            let stuck = (!down.is_empty()).then(|| format!(" That cannot end without {}.", brokers(down)));
            let text = format!("{subject} being reassigned.{}", stuck.unwrap_or_default());
            add(Urgency::Work, "REASSIGNING", text);
        }
        if totals.offline > 0 {
            let subject = plural(totals.offline, "replica is", "replicas are");
            let is_counted = self.rows.iter().all(|row| !(row.offline && row.is_in_sync()));
            let overlap = if is_counted { " (included in those that are not in sync)" } else { "" };
            add(Urgency::Work, "DEGRADED", format!("{subject} offline{overlap}."));
        }
        if totals.only_one_in_sync > 0 {
            let subject = plural(totals.only_one_in_sync, "partition has", "partitions have");
            let text = format!("{subject} only one in-sync replica.");
            add(Urgency::Work, "AT RISK", text);
        }
        if let Some(found) = &self.local_cause
            && self.lost_quorum().is_none()
        {
            add(Urgency::Work, "DEGRADED", found.reason.clone());
        }
        for (id, broker) in &self.sample.brokers {
            if let Some(failure) = &broker.failure {
                let text = sentence(&format!("broker {id} does not answer: {failure}"));
                add(Urgency::Work, "UNKNOWN", text);
            }
        }
        if let Some(hidden) = hidden_cause(&self.hidden) {
            add(Urgency::Work, "UNKNOWN", sentence(&hidden));
        }
        problems
    }

    /// Returns the replicas that need attention, worst first. An in-sync leader is left out if a follower stands for it.
    pub(crate) fn rows_needing_attention(&self) -> Vec<&ReplicaRow> {
        let mut rows = Vec::new();
        for replicas in self.rows.chunk_by(|a, b| a.partition == b.partition) {
            let troubled = replicas.iter().filter(|row| row.needs_attention());
            let has_follower = troubled.clone().any(|row| !row.is_leader());
            rows.extend(troubled.filter(|row| !(has_follower && row.is_leader() && row.is_in_sync())));
        }
        rows.order_by_key(|row| {
            (row.leader.is_some(), row.is_under_min_isr() != Some(true), std::cmp::Reverse(row.lag_records))
        });
        rows
    }

    /// Returns why a replica lags, what it will truncate, and the state of its partition.
    pub(crate) fn notes(&self, row: &ReplicaRow) -> Vec<ReplicaNote> {
        let causes = row.causes.iter().map(|row_cause| (cause(row_cause), Some(self.remedy(row, row_cause))));
        let unexplained = missing_fact(row).map(|text| (text.to_owned(), None));
        let truncation = self.forecast(row).and_then(truncation_note);
        let truncation = truncation.map(|text| (format!("at startup Kafka {text}"), Some(super::COPY_FIRST)));
        let facts = partition_notes(row).into_iter().map(|text| (text, None));
        let moved = self.reassignment(row).map(|reassignment| (reassignment_text(reassignment), None));
        let all = causes.chain(moved).chain(unexplained).chain(truncation).chain(facts);
        all.map(|(text, remedy)| ReplicaNote { text, remedy }).collect()
    }

    /// Converts the report into the sample that the dashboard shows and records, and the hidden topics.
    pub(crate) fn into_facts(self, found_by: String, features: BTreeMap<String, i16>) -> (ClusterFacts, HiddenTopics) {
        let brokers = self.sample.brokers.iter();
        let log_dirs = brokers.clone().filter_map(|(id, broker)| Some((*id, broker.log_dirs.as_deref()?)));
        let mut facts = ClusterFacts {
            at: self.sample.at,
            took_ms: self.sample.took_ms,
            requests: self.sample.requests,
            found_by,
            is_from_demo: false,
            is_partial: false,
            node_id: self.node_id,
            brokers: brokers.map(|(id, broker)| (*id, broker.failure.clone())).collect(),
            rows: self.rows,
            forecasts: self.forecasts,
            quorum: self.quorum,
            features,
            volumes: BrokerVolume::worst_first(log_dirs),
        };
        if self.is_partial {
            facts.mark_partial();
        }
        (facts, self.hidden)
    }
}

/// The progress of replicas that are catching up.
pub(crate) struct CatchUpProgress {
    pub(crate) replicas: u64,
    pub(crate) in_sync: u64,
    /// The total lag of the replicas that are not in sync, or `None` if one lag is unknown.
    pub(crate) lag_records: Option<u64>,
    /// The seconds until the last replica is in sync, or `None` if one of them has no estimate.
    pub(crate) seconds_left: Option<u64>,
    pub(crate) text: String,
}

impl CatchUpProgress {
    pub(crate) fn of(rows: &[ReplicaRow]) -> Self {
        let lagging: Vec<_> = rows.iter().filter(|row| !row.is_in_sync()).collect();
        let replicas = rows.len() as u64;
        let in_sync = replicas - lagging.len() as u64;
        let lag_records: Option<u64> = lagging.iter().map(|row| row.lag_records).sum();
        let estimate = InSyncIn::of_all(rows);
        let seconds_left = if lagging.is_empty() { None } else { estimate.seconds() };
        let all = plural(replicas, "replica", "replicas");
        let mut parts = vec![format!("{} of {all} in sync", count(in_sync))];
        if let Some(lag) = lag_records {
            let worst = if lagging.len() > 1 { lagging.iter().max_by_key(|row| row.lag_records) } else { None };
            let worst = worst.map(|row| format!(" (most in {})", row.partition));
            let lag = plural(lag, "record", "records");
            parts.push(format!("{lag} behind{}", worst.unwrap_or_default()));
        }
        if let Some(seconds) = seconds_left {
            parts.push(format!("about {} left", duration(seconds)));
        } else if estimate == InSyncIn::Never {
            parts.push("not catching up".to_owned());
        }
        Self { replicas, in_sync, lag_records, seconds_left, text: parts.join(", ") }
    }
}
