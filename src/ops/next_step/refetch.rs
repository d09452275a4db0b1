//! The next step for replicas that lack records although Kafka can load them.

use std::collections::BTreeSet;

use super::Advisor;
use super::repairs::{Candidate, Situation, partitions_of};
use crate::log::{FindingCode, Severity};
use crate::ops::offline::request::{Recovery, Request};
use crate::plan::OnLoss;
use crate::plan::loss::Cause;
use crate::plan::preflight::LogDirFacts;
use crate::present::leaders::names;
use crate::route::needs_refetch;
use crate::terms::{CommandLine, TopicPartition};

impl Advisor<'_> {
    /// Sets aside the replicas whose segments were removed or emptied.
    pub(super) fn refetch(&mut self, found: Situation<'_>) -> Option<Candidate> {
        let cluster = self.host.cluster()?;
        let blocking = found.report.problems.iter().filter(|problem| problem.finding.severity >= Severity::Loss);
        let mut partitions = partitions_of(blocking.filter(|problem| needs_refetch(problem)));
        partitions.retain(|partition| cluster.proof(partition).is_some());
        partitions.first()?;
        let action = format!("refetch {}", names_of(&partitions));
        let step = self.step(self.recovery_of(partitions, OnLoss::SetAside, found));
        Some(Candidate::untried(step, action, FindingCode::SegmentMissing))
    }

    /// Salvages the partitions with emptied segments, unless another broker may still have their records.
    pub(super) fn salvage_emptied(&mut self, found: Situation<'_>) -> Candidate {
        let partitions = partitions_of(found.report.emptied_segments());
        let emptied: BTreeSet<String> = partitions.iter().map(ToString::to_string).collect();
        let lost = found.report.loss.of_cause(Cause::AlreadyLost);
        let open = lost.filter(|entry| !entry.accepted && emptied.contains(&entry.partition));
        if let Some(wait) = self.wait_for_others(open, CommandLine::accept_loss().build()) {
            return wait.into();
        }
        let action = format!("give up the records of the emptied segments of {}", names_of(&partitions));
        let mut step = self.step(self.recovery_of(partitions, OnLoss::Salvage, found));
        step.context.bootstrap = step.context.bootstrap.take().or_else(|| self.donors());
        Candidate::untried(step, action, FindingCode::SegmentEmptied)
    }

    /// Returns a recovery with one `decision` for all `partitions`.
    fn recovery_of(&self, partitions: Vec<TopicPartition>, decision: OnLoss, found: Situation<'_>) -> Request {
        let decisions = partitions.iter().map(|partition| (partition.clone(), decision)).collect();
        let mut recovery = Recovery { decisions, ..Recovery::default() };
        let mut blocking = found.report.problems.iter().filter(|problem| problem.finding.severity >= Severity::Loss);
        let mut dirs = found.facts.dirs.iter().filter(|dir| dir.has_logs);
        let is_settled = dirs.all(LogDirFacts::is_clean)
            || (self.scan.as_ref()).is_some_and(|scan| !scan.partitions().any(|log| log.verdict.is_unresolved()));
        // Other damage gets a step of its own, which then recovers the whole broker.
        if !blocking.all(needs_refetch) || !is_settled {
            recovery.partitions = partitions;
        }
        Request::Recover(recovery)
    }
}

fn names_of(partitions: &[TopicPartition]) -> String {
    names(&partitions.iter().map(ToString::to_string).collect::<Vec<_>>())
}
