//! The steps after a sample of replicas that concern leaders, reassignments and consumer groups.

use std::collections::BTreeSet;
use std::time::Duration;

use super::elect::changed_orders;
use super::groups::on_cluster;
use super::route::Route;
use crate::ops::admin::workflow::krescue_command;
use crate::plan::ClusterRequest;
use crate::present::groups::{GroupReport, members_text};
use crate::present::leaders::brokers;
use crate::present::next_step::NextStep;
use crate::present::replicas::report::ReplicaReport;
use crate::terms::shell;

/// Reading the commits of all groups must not hold up a report on replicas for longer than this.
const GROUPS_TIMEOUT: Duration = Duration::from_secs(5);
const NO_LEADER: &str = "no_leader";
const BEYOND_CUT: &str = "commit_beyond_cut";

/// Returns the most urgent step, if there is one. `is_whole` says whether the sample covers the whole cluster.
pub(crate) async fn after_sample(
    route: Route<'_>,
    report: &ReplicaReport,
    is_whole: bool,
) -> Option<NextStep> {
    if let Some(step) = for_leaderless(route, report, is_whole).await {
        return Some(step);
    }
    let stuck = report.reassignments.iter().filter(|it| !it.down.is_empty());
    let stuck: Vec<_> = stuck.map(|it| it.partition.clone()).collect();
    if !stuck.is_empty() {
        let request = ClusterRequest::CancelReassignments(stuck);
        if let Some(step) = route.propose(&request, "reassignment_stuck").await {
            return Some(step);
        }
    }
    let orders = changed_orders(route.context, &report.sample.metadata).unwrap_or_default();
    if !orders.is_empty() {
        let request = ClusterRequest::Elect(orders.into_iter().map(|it| it.partition).collect());
        return route.propose(&request, "replica_order").await;
    }
    let mut brokers = report.sample.brokers.values();
    if !is_whole || brokers.any(|it| it.failure.is_some()) {
        return None;
    }
    let groups = on_cluster(route.context, route.client, &[]);
    let groups = tokio::time::timeout(GROUPS_TIMEOUT, groups).await;
    after_groups(route, &groups.ok()?.ok()?, &[]).await
}

/// An election is offered as a plan only if it compares every replica. Otherwise, waiting may lose less.
async fn for_leaderless(
    route: Route<'_>,
    report: &ReplicaReport,
    is_whole: bool,
) -> Option<NextStep> {
    let (mut partitions, mut away) = (Vec::new(), BTreeSet::new());
    for rows in report.rows.chunk_by(|a, b| a.partition == b.partition) {
        let mut answered = rows.iter().filter(|it| it.log_end.is_some());
        let Some(row) = answered.find(|it| it.leader.is_none()) else {
            continue;
        };
        let has_answered = |id: &i32| {
            let sampled = report.sample.replicas.get(&(row.partition.clone(), *id));
            sampled.is_some_and(|it| it.log_end.is_some())
        };
        away.extend(row.replicas.iter().copied().filter(|id| !has_answered(id)));
        partitions.push(row.partition.clone());
    }
    partitions.first()?;
    // Without names, an election leaves out the partitions in which this host's stopped broker is best.
    let needs_names = !is_whole || report.node_id.is_some_and(|id| away.contains(&id));
    let request = ClusterRequest::Elect(if needs_names { partitions } else { Vec::new() });
    let step = route.propose(&request, NO_LEADER).await?;
    if away.is_empty() {
        return Some(step);
    }
    let text = format!(
        "Bring {} back, and run krescue preflight there first. That may keep records that the running replicas lack. \
         To elect the best running replica instead, run: {}",
        brokers(away),
        step.command()?
    );
    Some(NextStep::outside(Some(NO_LEADER), text))
}

/// Returns the step for the commits of `report` that are beyond a cut, if there are any.
pub(crate) async fn after_groups(
    route: Route<'_>,
    report: &GroupReport,
    named: &[String],
) -> Option<NextStep> {
    let beyond = report.rows.iter().filter(|it| it.cut.is_some());
    beyond.clone().next()?;
    let request = ClusterRequest::ResetGroups(named.to_vec());
    if let Some(step) = route.propose(&request, BEYOND_CUT).await {
        return Some(step);
    }
    let busy = beyond.filter(|it| it.has_members == Some(true));
    let first = members_text(&busy.map(|it| it.group.as_str()).collect());
    let text = format!(
        "{} Plan the reset: {}",
        first.unwrap_or_else(|| "Some groups have committed beyond a cut.".to_owned()),
        krescue_command(route.context, &shell::join(request.arguments()))
    );
    Some(NextStep::outside(Some(BEYOND_CUT), text))
}
