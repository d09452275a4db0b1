//! Keeps a check that reads no batch from forbidding a start that the cluster makes harmless.

use std::collections::HashSet;

use super::{HostFacts, check_rules};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::cluster::running::ClusterEvidence;
use crate::plan::loss::{Cause, LossAccount};
use crate::plan::preflight::Problem;
use crate::plan::{PartitionPlan, RecoveryPlan};
use crate::present::start_verdict::Impact;

/// Turns the losses that the leaders make up for into warnings. It connects only if nothing but a loss forbids the start.
pub(super) fn ask_about_losses(
    facts: &HostFacts<'_>,
    listing: &RecoveryPlan,
    loss: &LossAccount,
    by_rules: &[Problem],
    problems: &mut [Problem],
) -> Option<()> {
    let inspection = facts.inspection;
    let worst = problems.iter().map(Impact::of).min()?;
    if worst != Impact::DataLoss || !inspection.presence.is_down() {
        return None;
    }
    let cluster = inspection
        .query_cluster(facts.context, inspection.disk())
        .ok()??;
    let mut startup = facts.startup.clone();
    if let Some(image) = &mut startup.image {
        cluster.update_leaders(image, inspection.node_id()?);
    }
    let current = check_rules(&HostFacts { startup, ..*facts }).problems;
    let is_loss = |it: &Problem| Impact::of(it) == Impact::DataLoss;
    let key = |it: &Problem| (it.rule, it.partition.clone());
    let mut outdated: HashSet<_> = by_rules.iter().filter(|it| is_loss(it)).map(key).collect();
    for problem in current.iter().filter(|it| is_loss(it)) {
        outdated.remove(&key(problem));
    }
    let followed = listing
        .partitions()
        .filter(|log| has_copy(log, loss, &cluster) == Some(true));
    let followed: HashSet<_> = followed.map(|log| &log.dir_name).collect();
    for problem in problems.iter_mut().filter(|it| is_loss(it)) {
        let is_followed = problem.partition.iter().any(|it| followed.contains(it));
        if is_followed && is_truncation(&problem.finding) || outdated.contains(&key(problem)) {
            problem.finding.severity = Severity::Warning;
        }
    }
    Some(())
}

fn is_truncation(finding: &Finding) -> bool {
    match finding.code {
        FindingCode::LogStartBeyondEnd | FindingCode::SwapIncomplete => false,
        code => code == FindingCode::SegmentDropped || finding.is_cut(),
    }
}

/// Checks whether startup cuts only the end of `log`, and the leader has every record that is known to be there. Only a
/// scan finds the log end, so this proves no copy for the loss account.
fn has_copy(log: &PartitionPlan, loss: &LossAccount, cluster: &ClusterEvidence) -> Option<bool> {
    let proof = cluster.proof(log.topic_partition.as_ref()?)?;
    let cuts = loss.entries.iter().filter(|it| {
        it.partition == log.dir_name
            && (it.cause == Cause::StartupRecovery || it.last_offset.is_none())
    });
    let first = cuts.clone().map(|it| it.first_offset).min()??;
    let last = cuts.filter_map(|it| it.last_offset).max().unwrap_or(first);
    let unflushed = log
        .segments
        .iter()
        .find(|it| it.scanned)
        .or(log.segments.last())?;
    let end = last
        .plus(1)
        .max(log.segments.last()?.base_offset)
        .max(log.high_watermark.unwrap_or_default());
    Some(first >= unflushed.base_offset && proof.covers(end))
}
