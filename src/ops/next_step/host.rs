//! The next step for a whole broker. The order is that in which the steps depend on each other.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::remedy::Remedy;
use super::repair::RepairStep;
use super::{Advisor, Proposal, Step};
use crate::check::report::HostReport;
use crate::check::step::{NextStep, StepKind};
use crate::check::verdict::{Impact, is_unreadable};
use crate::check::{can_accept, is_covered_by_step};
use crate::disk::Volume;
use crate::engine::WrongIndex;
use crate::format::file_name::{DirName, FileKind, PartitionFile};
use crate::host::{Host, Presence};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::cleanup::space_needs;
use crate::ops::leaders::startup::propose_election;
use crate::ops::metadata::recommended_request;
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::repeated_options;
use crate::ops::offline::request::{Recovery, Request};
use crate::ops::service;
use crate::plan::cleanup::VolumeGoal;
use crate::plan::loss::{Cause, LossAccount, RecordState, Unchecked};
use crate::plan::preflight::{Problem, ProblemKind, SpaceNeed, StartupFacts};
use crate::plan::{OnLoss, TruncationTarget};
use crate::present::account::outlook;
use crate::present::findings::code_name;
use crate::present::offline::options::PartitionRepairs;
use crate::present::service::ServiceAction;
use crate::present::startup::last_stop::remedy_then_start;
use crate::present::text::with_period;
use crate::terms::CommandLine;

/// What a check found on a broker.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Situation<'a> {
    pub(crate) facts: &'a StartupFacts,
    pub(crate) problems: &'a [Problem],
    pub(crate) skipped: &'a [Problem],
    /// The account of a start now.
    pub(crate) loss: &'a LossAccount,
}

impl<'a> Situation<'a> {
    pub(crate) fn of(facts: &'a StartupFacts, report: &'a HostReport) -> Self {
        Self { facts, problems: &report.problems, skipped: &report.skipped, loss: &report.loss }
    }
}

/// A step that may settle some problems.
pub(super) enum Candidate {
    /// The step, what it does, and the code of the problem.
    Try(Box<Step>, String, FindingCode),
    Decided(Box<Proposal>),
}

impl Situation<'_> {
    pub(super) fn serious(&self) -> impl Iterator<Item = &Problem> + Clone {
        self.problems.iter().filter(|it| it.finding.severity > Severity::Routine)
    }

    pub(super) fn of_kind(&self, kind: ProblemKind) -> Option<&Problem> {
        self.problems.iter().chain(self.skipped).find(|it| it.kind() == kind)
    }

    /// Returns the problem that this broker could lead although it may have lost writes.
    pub(super) fn unsafe_first_start(&self) -> Option<&Problem> {
        let has_lost_writes = self.loss.unchecked.contains(&Unchecked::LostWrites);
        self.of_kind(ProblemKind::LeaderUnknown).filter(|_| has_lost_writes)
    }

    fn has_unread_batches(&self) -> bool {
        self.of_kind(ProblemKind::BatchesUnread).is_some()
    }

    /// Returns the problems that forbid the start, worst first.
    pub(super) fn blocking(&self) -> impl Iterator<Item = &Problem> {
        let with = |impact| self.problems.iter().filter(move |it| Impact::of(it) == impact);
        with(Impact::Fatal).chain(with(Impact::DataLoss))
    }
}

pub(super) fn remedy(problem: &Problem) -> Remedy {
    match Remedy::of(problem.finding.code) {
        _ if !problem.fixes.is_empty() => Remedy::FixOrOutside,
        _ if can_accept(problem) => Remedy::Accept,
        remedy => remedy,
    }
}

/// Removes the fixed advice of the damage that the next step deals with. A running broker has no such step.
pub(crate) fn drop_covered_advice<'f>(presence: &Presence, findings: impl Iterator<Item = &'f mut Finding>) {
    if presence.is_down() {
        findings.filter(|it| is_covered_by_step(it)).for_each(|it| it.next.clear());
    }
}

impl Advisor<'_> {
    /// Returns the step that brings the broker closest to a safe start, and loses the least.
    ///
    /// Without a scan, it tries no repair that reads batches, and names the check that does.
    pub(crate) fn for_broker(&mut self, found: Situation<'_>) -> Proposal {
        let proposal = self.for_files(found);
        let code = code_name(FindingCode::OtherReplicas);
        // Waiting for a better replica to lead would never end, because Kafka waits for this broker.
        let waits = proposal.step.is_none() && proposal.shown.code.as_ref() == Some(&code);
        let election = waits.then(|| propose_election(&self.context, self.host, (found.problems, &code)));
        election.flatten().map_or(proposal, Proposal::from)
    }

    /// Returns the step that is needed whatever a scan will find, if there is one.
    pub(crate) fn before_scan(&mut self, found: Situation<'_>) -> Option<Proposal> {
        let is_certain = found.blocking().any(|it| remedy(it) == Remedy::Host)
            || found.serious().any(|it| remedy(it) == Remedy::FreeSpace);
        let is_readable = !found.blocking().any(is_unreadable);
        (is_certain && is_readable).then(|| self.for_files(found))
    }

    fn for_files(&mut self, found: Situation<'_>) -> Proposal {
        if let Presence::Running { .. } = self.host.presence {
            return self.while_running(found);
        }
        if let Err(error) = check_stopped(self.host) {
            return Proposal::outside(&error);
        }
        if let Some(proposal) = self.evacuation(found) {
            return proposal;
        }
        let on_host = found.blocking().filter(|it| remedy(it) == Remedy::Host);
        let (files, others): (Vec<_>, Vec<_>) =
            on_host.partition(|it| it.finding.code == FindingCode::Unreadable && it.partition.is_some());
        if let Some(problem) = others.first() {
            return outside(problem);
        }
        // Any other change would keep the interrupted job from being resumed.
        if let Some(split) = found.problems.iter().find(|it| it.kind() == ProblemKind::HalfSplit) {
            let code = code_name(split.finding.code);
            return NextStep::outside(Some(&code), &split.finding.next).into();
        }
        if self.scan.is_none() && !files.is_empty() {
            return self.find_repair(FindingCode::Unreadable);
        }
        if let Some(proposal) = self.repair_unreadable(found, &files) {
            return proposal;
        }
        let sources = [
            Self::fix,
            Self::metadata,
            Self::restore_from_move,
            Self::indexes,
            Self::refetch,
            Self::gap_at_end,
            Self::recovery,
        ];
        let mut refused = None;
        if let Some(full) = found.serious().find(|it| remedy(it) == Remedy::FreeSpace) {
            // One cleanup makes room for the startup and for every repair before it.
            let candidates: Vec<_> = sources.iter().filter_map(|it| it(self, found)).collect();
            let dir = full.dir.as_deref().unwrap_or(Path::new(""));
            let repairs = self.shortages_of(candidates);
            let lacking = |dir: &Path| pool(dir).and_then(|it| repairs.get(&it)).copied().unwrap_or(0);
            let needs = space_needs(self.host, found.facts);
            let others = needs.iter().filter_map(|need| {
                let other = need.dirs.first().filter(|it| pool(it) != pool(dir) && !self.host.is_foreign_dir(it))?;
                let bytes = need.missing().max(lacking(other));
                (bytes > 0).then(|| VolumeGoal { dir: other.clone(), bytes, topic: None })
            });
            let others = others.collect();
            let needed = shortage(self.host, found.facts, dir, lacking(dir));
            return self.free_volumes(dir, needed, others).unwrap_or_else(|| outside(full));
        }
        let inodes = found.blocking().find(|it| it.finding.code == FindingCode::NoInodes);
        if let Some(proposal) = inodes.and_then(|it| self.free_inodes(found.facts, it.dir.as_ref()?)) {
            return proposal;
        }
        if let Some(saved) = found.of_kind(ProblemKind::CopyBack) {
            return outside(saved);
        }
        for source in sources {
            let proposal = match source(self, found) {
                Some(Candidate::Try(step, action, code)) => self.propose_step(*step, &action, Some(code_name(code))),
                Some(Candidate::Decided(proposal)) => Some(*proposal),
                None => None,
            };
            match proposal {
                Some(proposal) if proposal.step.is_some() => return proposal,
                // Damage that stays does not forbid the start, so whatever does comes first.
                Some(proposal) if proposal.shown.code == Some(code_name(FindingCode::DecisionRefused)) => {
                    refused = Some(proposal);
                }
                // What Kafka makes of the partitions depends on the small files and on the metadata log.
                Some(proposal) if found.blocking().next().is_some() => return proposal,
                other => refused = refused.or(other),
            }
        }
        if let Some(problem) = found.blocking().find(|it| remedy(it) != Remedy::Accept) {
            return outside(problem);
        }
        if let Some(problem) = found.blocking().next() {
            return self.acceptance(found, problem);
        }
        let has_damage = found.serious().any(|it| Impact::of(it) == Impact::Damage);
        refused
            .filter(|_| has_damage)
            .or_else(|| self.faster_than_start(found))
            .unwrap_or_else(|| self.producers_first(found, self.start(found)))
    }

    fn fix(&mut self, found: Situation<'_>) -> Option<Candidate> {
        let problem = found.serious().find(|it| !it.fixes.is_empty())?;
        let action = "fix the problems that disturb startup".to_owned();
        Some(Candidate::Try(Box::new(self.step(Request::Fix)), action, problem.finding.code))
    }

    fn metadata(&mut self, found: Situation<'_>) -> Option<Candidate> {
        let Some(problem) = found.blocking().find(|it| remedy(it) == Remedy::Metadata) else {
            // The later repairs are planned for a release and a configuration, so those must be right first.
            let mut blocking = found.blocking();
            let wrong = blocking.find(|it| it.finding.code == FindingCode::MetadataIncompatible)?;
            return Some(Candidate::Decided(outside(wrong).into()));
        };
        Some(match recommended_request(&self.context, self.host) {
            Ok(request) => {
                let step = self.step(request);
                let action = "repair the metadata log".to_owned();
                Candidate::Try(Box::new(step), action, problem.finding.code)
            }
            Err(error) => Candidate::Decided(Proposal::outside(&error).into()),
        })
    }

    /// No recovery repairs these indexes, and by them Kafka would delete records or expose aborted ones.
    fn indexes(&mut self, found: Situation<'_>) -> Option<Candidate> {
        let code = FindingCode::IndexCorrupt;
        let problems = found.serious().filter(|it| it.finding.code == code && is_harmful_index(&it.finding));
        let wrong = problems.filter_map(|it| {
            Some(WrongIndex {
                log_dir: it.dir.clone()?,
                dir_name: it.partition.clone()?,
                file: it.finding.file.clone()?,
            })
        });
        let mut wrong: BTreeSet<_> = wrong.collect();
        // Rebuilding only the known transaction indexes would hide that others may be missing too.
        if found.of_kind(ProblemKind::TxnIndexesUnread).is_some() {
            wrong.retain(|index| !is_index(&index.file, FileKind::TxnIndex));
        }
        let names = wrong.iter().map(|it| DirName::parse(&it.dir_name));
        let partitions = names.filter_map(|it| it.partition().cloned()).collect::<BTreeSet<_>>();
        partitions.first()?;
        if self.scan.is_none() {
            return Some(Candidate::Decided(self.find_repair(code).into()));
        }
        let action = if wrong.iter().all(|it| is_index(&it.file, FileKind::TxnIndex)) {
            "remove the invalid transaction indexes"
        } else {
            "rebuild the invalid indexes"
        };
        let step = self.step(Request::RebuildIndexes(partitions.into_iter().collect::<Vec<_>>(), wrong));
        Some(Candidate::Try(Box::new(step), action.to_owned(), code))
    }

    /// Returns the step that reads all segments which may have lost their transaction indexes. That can take hours, so
    /// no trial plan does it.
    fn verify_txn_indexes(&self, found: Situation<'_>) -> Option<Proposal> {
        found.of_kind(ProblemKind::TxnIndexesUnread)?;
        let code = FindingCode::IndexCorrupt;
        let affected =
            found.problems.iter().filter(|it| it.kind() == ProblemKind::TxnIndexesUnread || it.finding.code == code);
        let partitions = affected.filter_map(|it| DirName::parse(it.partition.as_ref()?).partition().cloned());
        let partitions: BTreeSet<_> = partitions.collect();
        let step = self.step(Request::RebuildIndexes(partitions.into_iter().collect(), BTreeSet::new()));
        let command = step.request.command_line(&step.context).apply();
        let text = format!("Find all missing transaction indexes, and have them rebuilt: {command}");
        Some(NextStep::outside(Some(&code_name(code)), text).into())
    }

    /// The truncation deletes only empty segments, so it needs no proof of a copy.
    fn gap_at_end(&mut self, found: Situation<'_>) -> Option<Candidate> {
        let problem = found.blocking().find(|it| it.kind() == ProblemKind::GapAtEnd)?;
        let name = problem.partition.as_deref()?;
        let step = self.step(Request::Truncate {
            partition: DirName::parse(name).partition()?.clone(),
            target: TruncationTarget::Offset(problem.finding.offset?),
            hand_over: None,
        });
        let action = format!("truncate {name} after its last record");
        Some(Candidate::Try(Box::new(step), action, problem.finding.code))
    }

    fn recovery(&mut self, found: Situation<'_>) -> Option<Candidate> {
        let problems = found.serious().filter(|it| remedy(it) == Remedy::Recover);
        // Among warnings, damage that Kafka would refetch matters most.
        let worst = problems
            .map(|it| &it.finding)
            .max_by_key(|it| (it.severity, it.severity == Severity::Warning && it.damage.is_some()))?;
        let code = worst.code;
        if self.scan.is_none() {
            return (worst.severity >= Severity::Loss).then(|| Candidate::Decided(self.find_repair(code).into()));
        }
        match self.repair_step(Recovery::default()) {
            // Recovering the other partitions does not bring the start closer.
            Ok(RepairStep::Recover(..) | RepairStep::Wait(_)) if self.is_beyond_repair() => None,
            Ok(RepairStep::Recover(step, action) | RepairStep::Salvage(step, action)) => {
                let salvages = |it: &PartitionRepairs| it.best().is_some_and(|it| it.decision == OnLoss::Salvage);
                let is_optional = found.serious().all(|it| Impact::of(it) > Impact::Damage);
                let why = if is_optional && self.repairs.iter().any(salvages) {
                    ", which is faster than refetching"
                } else {
                    ""
                };
                Some(Candidate::Try(step, action + why, code))
            }
            Ok(RepairStep::Wait(proposal)) => Some(Candidate::Decided(proposal)),
            Ok(RepairStep::Nothing) => None,
            Err(error) => Some(Candidate::Decided(Proposal::outside(&error).into())),
        }
    }

    fn acceptance(&mut self, found: Situation<'_>, problem: &Problem) -> Proposal {
        if found.has_unread_batches() {
            return self.check_batches();
        }
        let mut open = found.loss.clone();
        open.entries.retain(|it| {
            it.cause == Cause::AlreadyLost && it.state == RecordState::Missing && !it.accepted && it.is_data_loss()
        });
        if let Some(wait) = self.wait_for_others(open.entries.iter(), CommandLine::accept_loss().build()) {
            return wait;
        }
        let what = outlook(&open, None).into_iter().next();
        let action = what.map_or_else(|| "accept the loss".to_owned(), |it| format!("accept that {it}"));
        let code = Some(code_name(problem.finding.code));
        self.propose(Request::AcceptLoss, &action, code).unwrap_or_else(|| outside(problem))
    }

    /// Returns the bytes that `candidates` lack even without a backup, by the pool of their volume.
    fn shortages_of(&mut self, candidates: Vec<Candidate>) -> BTreeMap<u64, u64> {
        let mut shortages = BTreeMap::new();
        for candidate in candidates {
            let Candidate::Try(step, ..) = candidate else {
                continue;
            };
            let lean = step.without_backup().and_then(|it| self.trial(&it).err()?.shortage);
            if let Some(shortage) = lean.or_else(|| self.trial(&step).err()?.shortage)
                && let Some(pool) = pool(&shortage.path)
            {
                *shortages.entry(pool).or_default() += shortage.bytes;
            }
        }
        shortages
    }

    fn start(&self, found: Situation<'_>) -> Proposal {
        if let Some(problem) = found.of_kind(ProblemKind::Unit) {
            return outside(problem);
        }
        if let Some(failure) = found.serious().find(|it| it.kind() == ProblemKind::LastStop) {
            let text = if found.has_unread_batches() {
                let options = repeated_options(&self.context);
                format!("{} Then check the batches: {}", failure.finding.next, CommandLine::preflight().with(&options))
            } else {
                remedy_then_start(failure, self.start_command().as_deref())
            };
            return NextStep::outside(Some(&code_name(failure.finding.code)), text).into();
        }
        if found.has_unread_batches() {
            return self.check_batches();
        }
        if let Some(first) = self.verify_txn_indexes(found).or_else(|| super::refetch::before_start(found)) {
            return first;
        }
        if let Some(Problem { finding, .. }) = found.of_kind(ProblemKind::UnfinishedJob) {
            // The step ends with a command, which a period would change.
            return NextStep::outside(Some(&code_name(finding.code)), &finding.next).into();
        }
        if let Some(problem) = found.of_kind(ProblemKind::FirstLeader) {
            return outside(problem);
        }
        if let Some(problem) = found.of_kind(ProblemKind::LastCopy) {
            let text = &problem.finding.next;
            return NextStep::outside(Some(ProblemKind::LastCopy.name()), text).into();
        }
        if let Some(problem) = found.unsafe_first_start() {
            return NextStep::outside(Some(ProblemKind::LeaderUnknown.name()), &problem.finding.next).into();
        }
        let kind = StepKind::Start(self.start_command());
        NextStep { kind, code: None }.into()
    }

    fn start_command(&self) -> Option<String> {
        service::command_line(self.host, ServiceAction::Start)
    }

    pub(super) fn find_repair(&self, code: FindingCode) -> Proposal {
        let options = repeated_options(&self.context);
        let text = format!("Find the repair that loses the least: {}", CommandLine::preflight().with(&options));
        NextStep::outside(Some(&code_name(code)), text).into()
    }

    fn check_batches(&self) -> Proposal {
        let options = repeated_options(&self.context);
        let text =
            format!("Check the batches before you start the broker: {}", CommandLine::preflight().with(&options));
        NextStep::outside(Some(&code_name(FindingCode::NotLookedAt)), text).into()
    }
}

fn pool(path: &Path) -> Option<u64> {
    Volume::of(path).ok().map(|it| it.pool())
}

/// A wrong offset index can wait, unless Kafka looks for the log end by it.
fn is_harmful_index(finding: &Finding) -> bool {
    let file = finding.file.as_deref().unwrap_or_default();
    is_index(file, FileKind::TxnIndex)
        || is_index(file, FileKind::TimeIndex)
        || is_index(file, FileKind::Index) && finding.severity >= Severity::Loss
}

fn is_index(file: &str, wanted: FileKind) -> bool {
    matches!(PartitionFile::parse(file), PartitionFile::Segment { kind, .. } if kind == wanted)
}

/// Returns the bytes that the volume of `dir` lacks. `repairs` is what the repairs before the start lack there.
pub(super) fn shortage(host: &Host, facts: &StartupFacts, dir: &Path, repairs: u64) -> u64 {
    let needs = space_needs(host, facts);
    let need = needs.iter().find(|it| it.dirs.iter().any(|it| it == dir));
    // A repair frees what it has replaced, so the two needs do not add up.
    need.map_or(0, SpaceNeed::missing).max(repairs)
}

/// Returns the step that a finding names itself.
pub(super) fn outside(problem: &Problem) -> Proposal {
    let finding = &problem.finding;
    let text = match (finding.next.as_str(), &problem.partition) {
        ("", Some(name)) => format!("Fix this in {name}, then check again: {}", finding.text),
        ("", None) => format!("Fix this, then check again: {}", finding.text),
        (next, Some(name)) => format!("For {name}: {next}"),
        (next, None) => next.to_owned(),
    };
    // These steps end with a command.
    let text =
        if [ProblemKind::Unit, ProblemKind::CopyBack].contains(&problem.kind()) { text } else { with_period(&text) };
    NextStep::outside(Some(&code_name(finding.code)), text).into()
}
