//! Makes the plan of each repair of a stopped broker.

use std::collections::BTreeSet;

use super::driver::{Failure, Prepared};
use super::outline::{Preview, Tried};
use super::recovery::RepairStep;
use super::{Advisor, Proposal, Step};
use crate::check::is_covered_by_step;
use crate::check::report::HostReport;
use crate::check::step::{HostStep, NextStep};
use crate::check::verdict::Impact;
use crate::engine::Shortage;
use crate::engine::WrongIndex;
use crate::format::file_name::{DirName, FileKind, PartitionFile};
use crate::host::Presence;
use crate::log::{Finding, FindingCode};
use crate::ops::leaders::startup::propose_election;
use crate::ops::metadata::recommended_request;
use crate::ops::offline::request::{Recovery, Request};
use crate::plan::loss::{Cause, RecordState};
use crate::plan::preflight::{Problem, ProblemKind, StartupFacts};
use crate::plan::{OnLoss, TruncationTarget};
use crate::present::account::outlook;
use crate::present::offline::options::PartitionRepairs;
use crate::route::Repair;
use crate::terms::{CommandLine, TopicPartition};

/// What a check found on a broker.
#[derive(Debug, Clone, Copy)]
pub(super) struct Situation<'a> {
    pub(super) facts: &'a StartupFacts,
    pub(super) report: &'a HostReport,
}

/// A request that may settle some problems.
pub(super) enum Candidate {
    /// The request has yet to pass its trial.
    Untried { step: Box<Step>, action: String, code: Option<FindingCode> },
    /// The request has passed it, or the operator must do something first.
    Decided(Box<Proposal>),
}

impl Candidate {
    pub(super) fn untried(step: Step, action: impl Into<String>, code: FindingCode) -> Self {
        Self::Untried { step: Box::new(step), action: action.into(), code: Some(code) }
    }
}

impl<T: Into<Proposal>> From<T> for Candidate {
    fn from(proposal: T) -> Self {
        Self::Decided(Box::new(proposal.into()))
    }
}

/// Removes the fixed advice of the damage that the next step deals with. A running broker has no such step.
pub(crate) fn drop_covered_advice<'f>(presence: &Presence, findings: impl Iterator<Item = &'f mut Finding>) {
    if presence.is_down() {
        findings.filter(|finding| is_covered_by_step(finding)).for_each(|finding| finding.next.clear());
    }
}

impl Advisor<'_> {
    pub(super) fn prepare_repair(&mut self, repair: Repair, found: Situation<'_>) -> Prepared {
        let proposal = match self.candidate(repair, found).ok_or(Failure::Unavailable)? {
            Candidate::Untried { step, action, code } => self.try_step(*step, &action, code.map(FindingCode::name))?,
            Candidate::Decided(proposal) => *proposal,
        };
        if proposal.shown.arguments().is_none() {
            return Err(Failure::blocked(proposal.shown));
        }
        Ok(proposal)
    }

    /// Returns the bytes that `repair` lacks even without a backup.
    pub(super) fn shortage_of(&mut self, repair: Repair, found: Situation<'_>) -> Option<Shortage> {
        let Candidate::Untried { step, action, code } = self.candidate(repair, found)? else {
            return None;
        };
        let lean = step.without_backup();
        let result = self.trial(lean.as_ref().unwrap_or(&step));
        self.note_trial(repair, action, code, matches!(result, Ok(None)));
        result.err()?.shortage
    }

    /// Tries a repair whose turn has not come. The gate may refuse it until the steps before it are done.
    pub(super) fn preview_repair(&mut self, repair: Repair, found: Situation<'_>) -> Result<Tried, Failure> {
        if !self.tried.contains_key(&repair) {
            match self.candidate(repair, found).ok_or(Failure::Unavailable)? {
                Candidate::Untried { step, action, code } => {
                    let does_nothing = matches!(self.trial(&step), Ok(None));
                    self.note_trial(repair, action, code, does_nothing);
                }
                Candidate::Decided(proposal) if proposal.shown.arguments().is_none() => {
                    return Err(Failure::blocked(proposal.shown));
                }
                Candidate::Decided(proposal) => {
                    self.tried.insert(repair, Some(Tried::of(&proposal.shown, self.preview.take())));
                }
            }
        }
        self.tried.get(&repair).cloned().flatten().ok_or(Failure::Unavailable)
    }

    fn note_trial(&mut self, repair: Repair, action: String, code: Option<FindingCode>, does_nothing: bool) {
        let mut preview = self.preview.take();
        // Whether a backup fits is known only after the steps before it.
        preview.iter_mut().for_each(Preview::leave_backup_open);
        let tried = Tried { action, code: code.map(FindingCode::name), preview };
        self.tried.insert(repair, if does_nothing { None } else { Some(tried) });
    }

    fn candidate(&mut self, repair: Repair, found: Situation<'_>) -> Option<Candidate> {
        let report = found.report;
        match repair {
            Repair::Evacuate => self.evacuation(found).map(Candidate::from),
            Repair::FinishCompaction => self.finish_compaction(report.of_kind(ProblemKind::UnfinishedCompaction)?),
            Repair::UnreadableFiles => self.repair_unreadable(report),
            Repair::Fix => {
                let action = "fix the problems that disturb startup";
                Some(Candidate::untried(self.step(Request::Fix), action, report.fixable()?.finding.code))
            }
            Repair::FreeInodes => {
                self.free_inodes(found.facts, report.lack_of_inodes()?.dir.as_ref()?).map(Candidate::from)
            }
            Repair::Metadata => self.metadata(report),
            Repair::RestoreFromMove => self.restore_from_move(found).map(Candidate::from),
            Repair::RebuildIndexes => self.indexes(report),
            Repair::Refetch => self.refetch(found),
            Repair::SalvageEmptied => Some(self.salvage_emptied(found)),
            Repair::TruncateGap => self.gap_at_end(report),
            Repair::Recover => self.recovery(report),
            Repair::AcceptLoss => self.acceptance(report),
            Repair::SkipRecovery => Some(Candidate::Untried {
                step: Box::new(self.step(Request::Recover(Recovery::default()))),
                action: "recover the broker offline, so that its startup skips the recovery".to_owned(),
                code: report.of_kind(ProblemKind::LastStop).map(|problem| problem.finding.code),
            }),
            Repair::RecoverFaster => self.faster_than_start().map(Candidate::from),
            Repair::VerifyTransactionIndexes => Some(self.verify_txn_indexes(report).into()),
            Repair::Elect => {
                let problems = (report.problems.as_slice(), NextStep::OTHER_REPLICAS);
                propose_election(&self.context, self.host, problems).map(Candidate::from)
            }
        }
    }

    fn metadata(&mut self, report: &HostReport) -> Option<Candidate> {
        let code = report.damaged_metadata()?.finding.code;
        Some(match recommended_request(&self.context, self.host) {
            Ok(request) => Candidate::untried(self.step(request), "repair the metadata log", code),
            Err(error) => Proposal::outside(&error).into(),
        })
    }

    fn indexes(&mut self, report: &HostReport) -> Option<Candidate> {
        let wrong: BTreeSet<_> = report.harmful_indexes().filter_map(wrong_index).collect();
        let partitions = partitions_of(report.harmful_indexes());
        partitions.first()?;
        let is_of_transactions = |index: &WrongIndex| {
            matches!(PartitionFile::parse(&index.file), PartitionFile::Segment { kind: FileKind::TxnIndex, .. })
        };
        let action = if wrong.iter().all(is_of_transactions) {
            "remove the invalid transaction indexes"
        } else {
            "rebuild the invalid indexes"
        };
        let step = self.step(Request::RebuildIndexes(partitions, wrong));
        Some(Candidate::untried(step, action, FindingCode::IndexCorrupt))
    }

    fn verify_txn_indexes(&self, report: &HostReport) -> NextStep {
        let code = FindingCode::IndexCorrupt;
        let is_affected =
            |problem: &&Problem| problem.kind == ProblemKind::TxnIndexesUnread || problem.finding.code == code;
        let partitions = partitions_of(report.problems.iter().filter(is_affected));
        let step = self.step(Request::RebuildIndexes(partitions, BTreeSet::new()));
        NextStep::from(HostStep::VerifyTransactionIndexes(step.request.command_line(&step.context).apply())).about(code)
    }

    /// The truncation deletes only empty segments, so it needs no proof of a copy.
    fn gap_at_end(&mut self, report: &HostReport) -> Option<Candidate> {
        let problem = report.gap_at_end()?;
        let name = problem.partition.as_deref()?;
        let step = self.step(Request::Truncate {
            partition: DirName::parse(name).partition()?.clone(),
            target: TruncationTarget::Offset(problem.finding.offset?),
            hand_over: None,
        });
        Some(Candidate::untried(step, format!("truncate {name} after its last record"), problem.finding.code))
    }

    fn recovery(&mut self, report: &HostReport) -> Option<Candidate> {
        let code = report.worst_to_recover()?.finding.code;
        match self.repair_step(Recovery::default()) {
            // Recovering the other partitions does not bring the start closer.
            Ok(RepairStep::Recover(..) | RepairStep::Wait(_)) if self.is_beyond_repair() => None,
            Ok(RepairStep::Recover(step, mut action) | RepairStep::Salvage(step, mut action)) => {
                let salvages = |repairs: &PartitionRepairs| {
                    repairs.best().is_some_and(|repair| repair.decision == OnLoss::Salvage)
                };
                let is_optional = report.serious().all(|problem| Impact::of(problem) > Impact::Damage);
                if is_optional && self.repairs.iter().any(salvages) {
                    action.push_str(", which is faster than refetching");
                }
                Some(Candidate::untried(*step, action, code))
            }
            Ok(RepairStep::Wait(proposal)) => Some(Candidate::Decided(proposal)),
            Ok(RepairStep::Nothing) => None,
            Err(error) => Some(Proposal::outside(&error).into()),
        }
    }

    fn acceptance(&mut self, report: &HostReport) -> Option<Candidate> {
        let code = report.blocking().next()?.finding.code;
        let mut open = report.loss.clone();
        open.entries.retain(|entry| {
            entry.cause == Cause::AlreadyLost
                && entry.state == RecordState::Missing
                && !entry.accepted
                && entry.is_data_loss()
        });
        if let Some(wait) = self.wait_for_others(open.entries.iter(), CommandLine::accept_loss().build()) {
            return Some(wait.into());
        }
        let what = outlook(&open, None).into_iter().next();
        let action = what.map_or_else(|| "accept the loss".to_owned(), |loss| format!("accept that {loss}"));
        Some(Candidate::untried(self.step(Request::AcceptLoss), action, code))
    }
}

pub(super) fn wrong_index(problem: &Problem) -> Option<WrongIndex> {
    Some(WrongIndex {
        log_dir: problem.dir.clone()?,
        dir_name: problem.partition.clone()?,
        file: problem.finding.file.clone()?,
    })
}

/// Returns the partitions that `problems` are about, each once and in order.
pub(super) fn partitions_of<'a>(problems: impl Iterator<Item = &'a Problem>) -> Vec<TopicPartition> {
    let partitions = problems.filter_map(|problem| DirName::parse(problem.partition.as_ref()?).partition().cloned());
    partitions.collect::<BTreeSet<_>>().into_iter().collect()
}
