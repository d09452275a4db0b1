//! The next steps for a disk that fails: its evacuation, and the repairs of single files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::driver::Failure;
use super::repairs::{Candidate, Situation, partitions_of, wrong_index};
use super::{Advisor, Proposal};
use crate::check::report::HostReport;
use crate::check::step::NextStep;
use crate::engine::is_unreadable_index;
use crate::log::FindingCode;
use crate::ops::offline::evacuation::EvacuationRequest;
use crate::ops::offline::request::Request;
use crate::ops::volumes::usage::cordoned;
use crate::plan::preflight::{Problem, ProblemKind, evacuated};
use crate::plan::salvage::choices::SalvageChoices;

impl Advisor<'_> {
    /// Returns the step that finishes an evacuation, or begins that of a read-only disk.
    pub(super) fn evacuation(&mut self, found: Situation<'_>) -> Option<Proposal> {
        if let Some(problem) = found.report.evacuation() {
            let sources = evacuated(found.facts);
            let begun = sources.iter().find(|evacuation| Some(&evacuation.source.path) == problem.dir.as_ref());
            let rest = begun
                .filter(|evacuation| !evacuation.left.is_empty())
                .and_then(|evacuation| self.evacuate(problem, &evacuation.targets, "finish the evacuation of", false));
            return Some(rest.unwrap_or_else(|| NextStep::fix(problem).into()));
        }
        let problem = found.report.read_only_volume()?;
        let is_healthy = |dir: &Path| {
            let mut problems = found.report.problems.iter().filter(|problem| problem.dir.as_deref() == Some(dir));
            problems.all(|problem| {
                use FindingCode::{FailedDisk, NotMounted, ReadOnlyVolume};
                !matches!(problem.finding.code, FailedDisk | NotMounted | ReadOnlyVolume)
            })
        };
        let dirs = self.host.log_dirs.iter().map(PathBuf::as_path);
        let closed = cordoned(self.host, self.host.topics().image.as_deref(), &self.host.log_dirs);
        let targets: Vec<_> =
            dirs.filter(|target| is_healthy(target) && closed.iter().all(|dir| dir != target)).collect();
        targets.first()?;
        self.evacuate(problem, &targets, "copy the partitions off the read-only disk of", true)
    }

    /// Proposes to evacuate the log dir of `problem`, if that works. With `needs_all`, it must copy every partition.
    fn evacuate(&mut self, problem: &Problem, targets: &[&Path], verb: &str, needs_all: bool) -> Option<Proposal> {
        let source = problem.dir.clone()?;
        let action = format!("{verb} {}", source.display());
        let targets = targets.iter().map(|target| target.to_path_buf()).collect();
        let step = self.step(Request::Evacuate(EvacuationRequest::new(source, targets)));
        let plan = self.trial(&step).ok()??;
        let is_partial = plan.partitions().any(|log| log.verdict.is_unresolved());
        (!needs_all || !is_partial).then(|| step.propose(&action, Some(problem.finding.code.name())))
    }

    /// Returns the repair of the files that cannot be read. The small ones come first, because a salvage reads them.
    pub(super) fn repair_unreadable(&mut self, report: &HostReport) -> Option<Candidate> {
        let problem = report.unreadable_files().next()?;
        let code = FindingCode::Unreadable;
        let mut requests = Vec::new();
        if report.problems.iter().any(|problem| !problem.fixes.is_empty() && problem.finding.code == code) {
            requests.push((Request::Fix, "rebuild the files that have bad sectors".to_owned()));
        }
        let indexes = || report.unreadable_files().filter(|problem| is_unreadable_index(&problem.finding));
        let wrong: BTreeSet<_> = indexes().filter_map(wrong_index).collect();
        let partitions = partitions_of(indexes());
        if !partitions.is_empty() {
            let request = Request::RebuildIndexes(partitions, wrong);
            requests.push((request, "rebuild the indexes that have bad sectors".to_owned()));
        }
        // The trial plan of a salvage is empty after any other read error than a bad sector.
        for partition in partitions_of(report.unreadable_files()) {
            let action = format!("salvage {partition}");
            requests.push((Request::Salvage(partition, SalvageChoices::default()), action));
        }
        let mut refused = None;
        for (request, action) in requests {
            let step = self.step(request);
            match self.try_step(step.clone(), &action, Some(code.name())) {
                Ok(proposal) => return Some(proposal.into()),
                Err(Failure::LacksSpace(..)) => return Some(Candidate::untried(step, action, code)),
                Err(Failure::Blocked(step)) => drop(refused.get_or_insert(*step)),
                Err(Failure::Unavailable | Failure::FreesTooLittle(_)) => {}
            }
        }
        // A finding says more than a refusal, unless it is about a copy that an evacuation has made.
        if problem.kind == ProblemKind::Evacuation
            && let Some(refused) = refused
        {
            return Some(refused.into());
        }
        Some(NextStep::fix(problem).into())
    }
}
