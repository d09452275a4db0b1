//! Keeps a check that reads no batch from forbidding a start that the cluster makes harmless.

use std::collections::HashSet;

use super::check_rules;
use crate::host::Host;
use crate::host::HostAccess;
use crate::host::Network;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::offline::account::has_copy;
use crate::plan::RecoveryPlan;
use crate::plan::loss::{Cause, LossAccount};
use crate::plan::preflight::Problem;
use crate::present::start_verdict::{Assessment, Impact};

/// Turns the losses that the leaders make up for into warnings. It connects only if nothing but a loss forbids the start.
pub(super) fn ask_about_losses(
    host: &Host,
    listing: &RecoveryPlan,
    loss: &LossAccount,
    by_rules: &[Problem],
    problems: &mut [Problem],
) -> Option<()> {
    let worst = problems.iter().map(Impact::of).min()?;
    if worst != Impact::DataLoss || !host.presence.is_down() {
        return None;
    }
    let asked = host.with_access(HostAccess { network: Network::Peers, ..host.access() });
    let cluster = asked.cluster()?;
    let current = check_rules(&asked).problems;
    let is_loss = |it: &Problem| Impact::of(it) == Impact::DataLoss;
    let key = |it: &Problem| (it.rule, it.partition.clone());
    let mut outdated: HashSet<_> = by_rules.iter().filter(|it| is_loss(it)).map(key).collect();
    for problem in current.iter().filter(|it| is_loss(it)) {
        outdated.remove(&key(problem));
    }
    let followed = listing.partitions().filter(|log| has_copy(log, loss, cluster) == Some(true));
    let followed: HashSet<_> = followed.map(|log| &log.dir_name).collect();
    for problem in problems.iter_mut().filter(|it| is_loss(it)) {
        let is_followed = problem.partition.iter().any(|it| followed.contains(it));
        if is_followed && is_truncation(&problem.finding) || outdated.contains(&key(problem)) {
            problem.finding.severity = Severity::Warning;
        }
    }
    Some(())
}

/// Returns the verdict after [`ask_about_losses`]. As after a scan, its count leaves out the cuts that are only warnings.
pub(super) fn assess(problems: &[Problem], loss: &LossAccount) -> Assessment {
    let losses = problems.iter().filter(|it| Impact::of(it) == Impact::DataLoss);
    let names: HashSet<_> = losses.filter_map(|it| it.partition.as_ref()).collect();
    let mut counted = loss.clone();
    if !names.is_empty() {
        counted.entries.retain(|it| it.cause != Cause::StartupRecovery || names.contains(&it.partition));
    }
    Assessment::of(problems).with_account(&counted)
}

fn is_truncation(finding: &Finding) -> bool {
    match finding.code {
        FindingCode::LogStartBeyondEnd | FindingCode::SwapIncomplete => false,
        code => code == FindingCode::SegmentDropped || finding.is_cut(),
    }
}
