//! The next steps for a disk that fails: its evacuation, and the repairs of single files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::host::outside;
use super::{Advisor, Proposal, Situation};
use crate::engine::{WrongIndex, is_unreadable_index};
use crate::format::file_name::DirName;
use crate::log::FindingCode;
use crate::ops::offline::evacuation::EvacuationRequest;
use crate::ops::offline::request::Request;
use crate::plan::preflight::{Problem, ProblemKind, evacuated};
use crate::plan::salvage::choices::SalvageChoices;
use crate::present::findings::code_name;

impl Advisor<'_> {
    /// Returns the step that finishes an evacuation, or begins that of a read-only disk.
    pub(super) fn evacuation(&mut self, found: Situation<'_>) -> Option<Proposal> {
        let of_dir = |it: &&Problem| it.kind() == ProblemKind::Evacuation && it.partition.is_none();
        if let Some(problem) = found.problems.iter().find(of_dir) {
            let sources = evacuated(found.facts);
            let begun = sources.iter().find(|it| Some(&it.source.path) == problem.dir.as_ref());
            let rest = begun
                .filter(|it| !it.left.is_empty())
                .and_then(|it| self.evacuate(problem, &it.targets, "finish the evacuation of", false));
            return Some(rest.unwrap_or_else(|| outside(problem)));
        }
        let mut problems = found.problems.iter();
        let problem = problems.find(|it| it.finding.code == FindingCode::ReadOnlyVolume)?;
        let is_healthy = |dir: &Path| {
            let mut problems = found.problems.iter().filter(|it| it.dir.as_deref() == Some(dir));
            problems.all(|it| {
                use FindingCode::{FailedDisk, NotMounted, ReadOnlyVolume};
                !matches!(it.finding.code, FailedDisk | NotMounted | ReadOnlyVolume)
            })
        };
        let dirs = self.host.log_dirs.iter().map(PathBuf::as_path);
        let targets: Vec<_> = dirs.filter(|it| is_healthy(it)).collect();
        targets.first()?;
        self.evacuate(problem, &targets, "copy the partitions off the read-only disk of", true)
    }

    /// Proposes to evacuate the log dir of `problem`, if that works. With `needs_all`, it must copy every partition.
    fn evacuate(&mut self, problem: &Problem, targets: &[&Path], verb: &str, needs_all: bool) -> Option<Proposal> {
        let source = problem.dir.clone()?;
        let action = format!("{verb} {}", source.display());
        let targets = targets.iter().map(|it| it.to_path_buf()).collect();
        let step = self.step(Request::Evacuate(EvacuationRequest::new(source, targets)));
        let plan = self.trial(&step).ok()??;
        let is_partial = plan.partitions().any(|log| log.verdict.is_unresolved());
        (!needs_all || !is_partial).then(|| step.propose(&action, Some(code_name(problem.finding.code))))
    }

    /// Returns the repair of the files in `unreadable`. The small ones come first, because a salvage reads them.
    pub(super) fn repair_unreadable(&mut self, found: Situation<'_>, unreadable: &[&Problem]) -> Option<Proposal> {
        let problem = unreadable.first()?;
        let code = || Some(code_name(FindingCode::Unreadable));
        let partition_of = |name: &str| DirName::parse(name).partition().cloned();
        let mut requests = Vec::new();
        if found.problems.iter().any(|it| !it.fixes.is_empty() && it.finding.code == FindingCode::Unreadable) {
            requests.push((Request::Fix, "rebuild the files that have bad sectors".to_owned()));
        }
        let indexes = unreadable.iter().filter(|it| is_unreadable_index(&it.finding));
        let wrong = indexes.filter_map(|it| {
            Some(WrongIndex {
                log_dir: it.dir.clone()?,
                dir_name: it.partition.clone()?,
                file: it.finding.file.clone()?,
            })
        });
        let wrong: BTreeSet<_> = wrong.collect();
        let partitions: BTreeSet<_> = wrong.iter().filter_map(|it| partition_of(&it.dir_name)).collect();
        if !partitions.is_empty() {
            let request = Request::RebuildIndexes(partitions.into_iter().collect(), wrong);
            requests.push((request, "rebuild the indexes that have bad sectors".to_owned()));
        }
        // The trial plan of a salvage is empty after any other read error than a bad sector.
        let names: BTreeSet<_> = unreadable.iter().filter_map(|it| it.partition.as_deref()).collect();
        requests.extend(names.into_iter().filter_map(|name| {
            let request = Request::Salvage(partition_of(name)?, SalvageChoices::default());
            Some((request, format!("salvage {name}")))
        }));
        let mut proposals = requests.into_iter().filter_map(|(it, action)| self.propose(it, &action, code()));
        let first = proposals.next().filter(|it| it.step.is_some() || problem.kind() == ProblemKind::Evacuation);
        let works = |it: &Proposal| it.step.is_some();
        Some(match first {
            Some(first) if works(&first) => first,
            refused => proposals.find(works).or(refused).unwrap_or_else(|| outside(problem)),
        })
    }
}
