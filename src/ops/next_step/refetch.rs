//! The next step for replicas that lack records although Kafka can load them.

use std::collections::BTreeSet;

use super::Advisor;
use super::repairs::{Candidate, Situation};
use crate::format::file_name::DirName;
use crate::log::{FindingCode, Severity};
use crate::ops::offline::request::{Recovery, Request};
use crate::plan::OnLoss;
use crate::plan::loss::Cause;
use crate::plan::preflight::LogDirFacts;
use crate::present::leaders::names;
use crate::route::needs_refetch;
use crate::terms::CommandLine;

impl Advisor<'_> {
    pub(super) fn refetch(&mut self, found: Situation<'_>) -> Option<Candidate> {
        self.set_aside(found).or_else(|| self.await_leaders_of_emptied(found))
    }

    /// Waits for the brokers that may have the records of an emptied segment. A recovery would trim its index, which is
    /// the evidence of that loss.
    fn await_leaders_of_emptied(&self, found: Situation<'_>) -> Option<Candidate> {
        let problems = found.report.blocking().filter(|problem| problem.finding.code == FindingCode::SegmentEmptied);
        let emptied: BTreeSet<&String> = problems.filter_map(|problem| problem.partition.as_ref()).collect();
        let entries = found.report.loss.of_cause(Cause::AlreadyLost).filter(|entry| emptied.contains(&entry.partition));
        self.wait_for_others(entries, CommandLine::accept_loss().build()).map(Candidate::from)
    }

    /// Sets aside the replicas whose segments were removed or emptied.
    fn set_aside(&mut self, found: Situation<'_>) -> Option<Candidate> {
        let cluster = self.host.cluster()?;
        let blocking = found.report.problems.iter().filter(|it| it.finding.severity >= Severity::Loss);
        let (removed, others): (Vec<_>, Vec<_>) = blocking.partition(|problem| needs_refetch(problem));
        let partitions = removed.iter().filter_map(|it| DirName::parse(it.partition.as_ref()?).partition().cloned());
        let partitions: BTreeSet<_> = partitions.filter(|it| cluster.proof(it).is_some()).collect();
        partitions.first()?;
        let listed: Vec<_> = partitions.iter().map(ToString::to_string).collect();
        let mut recovery = Recovery {
            decisions: partitions.iter().map(|it| (it.clone(), OnLoss::SetAside)).collect(),
            ..Recovery::handing_over_clean()
        };
        let mut dirs = found.facts.dirs.iter().filter(|it| it.has_logs);
        let is_settled = dirs.all(LogDirFacts::is_clean)
            || (self.scan.as_ref()).is_some_and(|scan| !scan.partitions().any(|it| it.verdict.is_unresolved()));
        // Other damage gets a step of its own, which then recovers the whole broker.
        if !others.is_empty() || !is_settled {
            recovery.hand_over = None;
            recovery.partitions = partitions.into_iter().collect();
        }
        let step = self.step(Request::Recover(recovery));
        Some(Candidate::untried(step, format!("refetch {}", names(&listed)), FindingCode::SegmentMissing))
    }
}
