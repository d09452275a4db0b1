//! Keeps a check that reads no batch from forbidding a start that the cluster makes harmless.

use std::collections::HashSet;

use super::{HostFacts, check_rules};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::offline::account::has_copy;
use crate::plan::RecoveryPlan;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::Problem;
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
