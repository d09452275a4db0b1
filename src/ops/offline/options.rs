//! Finds the repair options of each damaged partition, by making a trial plan for every one.

use std::sync::Arc;

use super::prepare::{Observer, Planner, Purpose};
use super::request::{Recovery, Rest};
use crate::engine::{DraftPlan, EarlierScan};
use crate::host::Host;
use crate::ops::{Context, OpError};
use crate::plan::{HandOver, PartitionPlan, RecoveryPlan};
use crate::present::offline::compare::{OPTIONS, compare, damaged, may_apply};
use crate::present::offline::options::PartitionRepairs;

/// Returns the options of the partitions of `scan` that `is_wanted`. The one that Kafka would cut the most comes first.
///
/// `base` has the choices that every trial shares.
pub(crate) fn repair_options(
    (context, host): (&Context, &Host),
    (scan, base): (&RecoveryPlan, &Recovery),
    is_wanted: impl Fn(&PartitionPlan) -> bool,
    observer: &mut dyn Observer,
) -> Result<Vec<PartitionRepairs>, OpError> {
    let mut damaged = damaged(scan);
    damaged.retain(|(_, log, _)| is_wanted(log));
    let mut planner = Planner { context, host, purpose: Purpose::Trial, earlier: None, observer };
    let mut tried = Vec::new();
    for option in OPTIONS {
        let applies = damaged.iter().filter(|(_, log, _)| may_apply(option, log));
        let partitions: Vec<_> = applies.map(|(.., partition)| (*partition).clone()).collect();
        if partitions.is_empty() {
            continue;
        }
        let recovery = Recovery {
            // The marker covers a whole log dir, so a trial of some partitions cannot have it.
            hand_over: base.hand_over.filter(|hand_over| *hand_over != HandOver::Clean),
            decisions: partitions.iter().map(|partition| (partition.clone(), option)).collect(),
            partitions,
            rest: Rest::Undecided,
            like_kafka: false,
            distrusts_marker: base.distrusts_marker,
            from: base.from.clone(),
        };
        tried.push((option, planner.recovery(&recovery)?.plan));
    }
    Ok(compare(&damaged, &tried, &host.holders()))
}

impl Planner<'_> {
    /// Plans a recovery. With [`Rest::Best`], each damaged partition without a decision gets its best option.
    pub(super) fn decided_recovery(&mut self, recovery: &Recovery) -> Result<DraftPlan, OpError> {
        let made = self.recovery(recovery)?;
        if recovery.rest != Rest::Best {
            return Ok(made);
        }
        let sources = (self.context, self.host);
        let repairs = repair_options(sources, (&made.plan, recovery), |log| recovery.leaves_open(log), self.observer)?;
        let best = repairs.iter().filter_map(|repairs| Some((repairs.partition.clone(), repairs.best()?.decision)));
        let mut decided = recovery.clone();
        decided.decisions.extend(best);
        if decided == *recovery {
            return Ok(made);
        }
        self.earlier = Some(EarlierScan { plan: Arc::new(made.plan), is_for_gate: self.purpose == Purpose::Trial });
        self.recovery(&decided)
    }
}

impl Recovery {
    /// Checks whether no decision names `log`.
    pub(crate) fn leaves_open(&self, log: &PartitionPlan) -> bool {
        !self.decisions.iter().any(|(partition, _)| Some(partition) == log.topic_partition.as_ref())
    }
}
