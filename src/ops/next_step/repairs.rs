//! Makes the plan of each repair of a stopped broker, as a step of the *route* back to a broker that serves.
//!
//! `Advisor::candidate` builds the request of a repair. It is proposed only after a *trial*, which makes its plan
//! without storing it and checks the plan's preconditions (the *gate*).
//!
//! A failing disk is *evacuated*, which copies its partitions to other log dirs, or its single files are repaired. A
//! replica that lacks records although Kafka can load it is refetched, or *salvaged*: rewritten around the damage. Lost
//! records are also taken from the `-delete` or `-future` dir of a move, which Kafka would delete after the start. The
//! repair of damaged partitions is chosen in `recovery`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::outline::{TrialPreview, Tried};
use super::{Advisor, NoPlan, PreparedStep, Proposal, RequestStep};
use crate::check::is_covered_by_step;
use crate::check::report::HostReport;
use crate::check::verdict::StartupImpact;
use crate::engine::{Shortage, is_unreadable_index};
use crate::format::file_name::{DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, PartitionFile};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::host::HostBrokerState;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::leaders::startup::propose_election;
use crate::ops::metadata::recommended_request;
use crate::ops::volumes::usage::cordoned;
use crate::plan::loss::{LossAccount, LossCause, LossEntry, RecordState};
use crate::plan::preflight::{LogDirFacts, Problem, ProblemKind, StartupFacts, evacuated};
use crate::plan::salvage::SalvageChoices;
use crate::plan::{OnLoss, TruncationTarget, WrongIndex};
use crate::present::account::outlook;
use crate::present::leaders::names;
use crate::present::offline::repair_options::PartitionRepairs;
use crate::present::offline::request::{EvacuationRequest, RecoverRequest, Request};
use crate::route::next_step::{NextStep, StepKind};
use crate::route::{RouteRepair, needs_refetch};
use crate::terms::{CommandLine, TopicPartition};

/// What a check found on a broker.
#[derive(Debug, Clone, Copy)]
pub(super) struct Situation<'a> {
    pub(super) facts: &'a StartupFacts,
    pub(super) report: &'a HostReport,
}

/// A request that may repair some of the problems.
pub(super) enum RepairCandidate {
    /// The request has yet to pass its trial.
    Untried { step: Box<RequestStep>, action: String, code: Option<FindingCode> },
    /// The request has passed it, or the operator must do something first.
    Decided(Box<Proposal>),
}

impl RepairCandidate {
    pub(super) fn untried(step: RequestStep, action: impl Into<String>, code: FindingCode) -> Self {
        Self::Untried { step: Box::new(step), action: action.into(), code: Some(code) }
    }
}

impl<T: Into<Proposal>> From<T> for RepairCandidate {
    fn from(proposal: T) -> Self {
        Self::Decided(Box::new(proposal.into()))
    }
}

/// Clears the generic advice of each finding that the next step deals with. A running broker has no such step.
pub(crate) fn drop_covered_advice<'f>(broker_state: &HostBrokerState, findings: impl Iterator<Item = &'f mut Finding>) {
    if broker_state.is_down() {
        findings.filter(|finding| is_covered_by_step(finding)).for_each(|finding| finding.next.clear());
    }
}

impl Advisor<'_> {
    /// Returns the step of `repair` if its trial passes, or else why it has no plan.
    pub(super) fn prepare_repair(&mut self, repair: RouteRepair, found: Situation<'_>) -> PreparedStep {
        let proposal = match self.candidate(repair, found).ok_or(NoPlan::Unavailable)? {
            RepairCandidate::Untried { step, action, code } => {
                self.try_step(*step, &action, code.map(FindingCode::name))?
            }
            RepairCandidate::Decided(proposal) => *proposal,
        };
        if proposal.shown.arguments().is_none() {
            return Err(NoPlan::blocked(proposal.shown));
        }
        Ok(proposal)
    }

    /// Returns the bytes that `repair` lacks even without a backup.
    pub(super) fn shortage_of(&mut self, repair: RouteRepair, found: Situation<'_>) -> Option<Shortage> {
        let RepairCandidate::Untried { step, action, code } = self.candidate(repair, found)? else {
            return None;
        };
        let lean = step.without_backup();
        let result = self.trial(lean.as_ref().unwrap_or(&step));
        self.note_trial(repair, action, code, matches!(result, Ok(None)));
        result.err()?.shortage
    }

    /// Tries a repair whose turn has not come. The gate may refuse it until the steps before it are done.
    pub(super) fn preview_repair(&mut self, repair: RouteRepair, found: Situation<'_>) -> Result<Tried, NoPlan> {
        if !self.tried.contains_key(&repair) {
            match self.candidate(repair, found).ok_or(NoPlan::Unavailable)? {
                RepairCandidate::Untried { step, action, code } => {
                    let does_nothing = matches!(self.trial(&step), Ok(None));
                    self.note_trial(repair, action, code, does_nothing);
                }
                RepairCandidate::Decided(proposal) if proposal.shown.arguments().is_none() => {
                    return Err(NoPlan::blocked(proposal.shown));
                }
                RepairCandidate::Decided(proposal) => {
                    self.tried.insert(repair, Some(Tried::of(&proposal.shown, self.preview.take())));
                }
            }
        }
        self.tried.get(&repair).cloned().flatten().ok_or(NoPlan::Unavailable)
    }

    fn note_trial(&mut self, repair: RouteRepair, action: String, code: Option<FindingCode>, does_nothing: bool) {
        let mut preview = self.preview.take();
        // Whether a backup fits is known only after the steps before it.
        preview.iter_mut().for_each(TrialPreview::leave_backup_open);
        let tried = Tried { action, code: code.map(FindingCode::name), preview };
        self.tried.insert(repair, if does_nothing { None } else { Some(tried) });
    }

    /// Returns the request that performs `repair`, or `None` if the check has found nothing for it to repair.
    fn candidate(&mut self, repair: RouteRepair, found: Situation<'_>) -> Option<RepairCandidate> {
        let report = found.report;
        match repair {
            RouteRepair::Evacuate => self.evacuation(found).map(RepairCandidate::from),
            RouteRepair::FinishCompaction => self.finish_compaction(report.of_kind(ProblemKind::UnfinishedCompaction)?),
            RouteRepair::UnreadableFiles => self.repair_unreadable(report),
            RouteRepair::Fix => {
                let action = "fix the problems that disturb startup";
                Some(RepairCandidate::untried(self.step(Request::Fix), action, report.fixable()?.finding.code))
            }
            RouteRepair::FreeInodes => {
                self.free_inodes(found.facts, report.lack_of_inodes()?.dir.as_ref()?).map(RepairCandidate::from)
            }
            RouteRepair::Metadata => self.metadata(report),
            RouteRepair::RestoreFromMove => self.restore_from_move(found).map(RepairCandidate::from),
            RouteRepair::RebuildIndexes => self.indexes(report),
            RouteRepair::Refetch => self.refetch(found),
            RouteRepair::SalvageEmptied => Some(self.salvage_emptied(found)),
            RouteRepair::TruncateGap => self.gap_at_end(report),
            RouteRepair::Recover => self.recovery(report),
            RouteRepair::AcceptLoss => self.acceptance(report),
            RouteRepair::SkipRecovery => Some(RepairCandidate::Untried {
                step: Box::new(self.step(Request::Recover(RecoverRequest::default()))),
                action: "recover the broker offline, so that its startup skips the recovery".to_owned(),
                code: report.of_kind(ProblemKind::LastStop).map(|problem| problem.finding.code),
            }),
            RouteRepair::RecoverFaster => self.faster_than_start().map(RepairCandidate::from),
            RouteRepair::VerifyTransactionIndexes => Some(self.verify_txn_indexes(report).into()),
            RouteRepair::Elect => {
                let problems = (report.problems.as_slice(), NextStep::OTHER_REPLICAS);
                propose_election(&self.context, self.host, problems).map(RepairCandidate::from)
            }
        }
    }

    fn metadata(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let code = report.damaged_metadata()?.finding.code;
        Some(match recommended_request(&self.context, self.host) {
            Ok(request) => RepairCandidate::untried(self.step(request), "repair the metadata log", code),
            Err(error) => Proposal::outside(&error).into(),
        })
    }

    fn indexes(&mut self, report: &HostReport) -> Option<RepairCandidate> {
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
        Some(RepairCandidate::untried(step, action, FindingCode::IndexCorrupt))
    }

    fn verify_txn_indexes(&self, report: &HostReport) -> NextStep {
        let code = FindingCode::IndexCorrupt;
        let is_affected =
            |problem: &&Problem| problem.kind == ProblemKind::TxnIndexesUnread || problem.finding.code == code;
        let partitions = partitions_of(report.problems.iter().filter(is_affected));
        let step = self.step(Request::RebuildIndexes(partitions, BTreeSet::new()));
        NextStep::from(StepKind::VerifyTransactionIndexes(step.request.command_line(&step.context).apply())).about(code)
    }

    /// Returns the truncation of a log that ends in a gap. It deletes only empty segments, so it needs no proof of a
    /// copy.
    fn gap_at_end(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let problem = report.gap_at_end()?;
        let name = problem.partition.as_deref()?;
        let step = self.step(Request::Truncate {
            partition: DirName::parse(name).partition()?.clone(),
            target: TruncationTarget::Offset(problem.finding.offset?),
            hand_over: None,
        });
        Some(RepairCandidate::untried(step, format!("truncate {name} after its last record"), problem.finding.code))
    }

    /// Returns the recovery or the salvage that loses the least, or `None` if neither brings the start closer.
    fn recovery(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let code = report.worst_to_recover()?.finding.code;
        let best = match self.best_repair(RecoverRequest::default()) {
            Ok(best) => best?,
            Err(error) => return Some(Proposal::outside(&error).into()),
        };
        let is_salvage =
            matches!(&best, RepairCandidate::Untried { step, .. } if matches!(step.request, Request::Salvage(..)));
        // Recovering the other partitions does not bring the start closer.
        if !is_salvage && self.is_beyond_repair() {
            return None;
        }
        let RepairCandidate::Untried { step, mut action, .. } = best else { return Some(best) };
        let salvages =
            |repairs: &PartitionRepairs| repairs.best().is_some_and(|repair| repair.decision == OnLoss::Salvage);
        let is_optional = report.serious().all(|problem| StartupImpact::of(problem) > StartupImpact::Damage);
        if is_optional && self.repairs.iter().any(salvages) {
            action.push_str(", which is faster than refetching");
        }
        Some(RepairCandidate::untried(*step, action, code))
    }

    /// Returns the acceptance of records that are already gone, or a wait for brokers that may still have them.
    fn acceptance(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let code = report.blocking().next()?.finding.code;
        let is_gone = |entry: &&LossEntry| entry.cause == LossCause::AlreadyLost && entry.state == RecordState::Missing;
        let entries = report.loss.unaccepted().filter(is_gone).cloned().collect();
        let open = LossAccount { entries, ..LossAccount::default() };
        if let Some(wait) = self.wait_for_others(open.entries.iter(), CommandLine::accept_loss().build()) {
            return Some(wait.into());
        }
        let what = outlook(&open, None).into_iter().next();
        let action = what.map_or_else(|| "accept the loss".to_owned(), |loss| format!("accept that {loss}"));
        Some(RepairCandidate::untried(self.step(Request::AcceptLoss), action, code))
    }

    /// Returns the step that finishes an evacuation, or begins that of a read-only disk.
    fn evacuation(&mut self, found: Situation<'_>) -> Option<Proposal> {
        if let Some(problem) = found.report.evacuation() {
            let sources = evacuated(found.facts);
            let begun = sources.iter().find(|evacuation| Some(&evacuation.source.path) == problem.dir.as_ref());
            let rest = begun
                .filter(|evacuation| !evacuation.left.is_empty())
                .and_then(|evacuation| self.evacuate(problem, &evacuation.targets, "finish the evacuation of", false));
            return Some(rest.unwrap_or_else(|| NextStep::fix(problem).into()));
        }
        let problem = found.report.read_only_volume()?;
        let faults = [FindingCode::FailedDisk, FindingCode::NotMounted, FindingCode::ReadOnlyVolume];
        let failing = || found.report.problems.iter().filter(|problem| faults.contains(&problem.finding.code));
        let is_healthy = |dir: &Path| failing().all(|problem| problem.dir.as_deref() != Some(dir));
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
    fn repair_unreadable(&mut self, report: &HostReport) -> Option<RepairCandidate> {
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
                Err(NoPlan::LacksSpace(..)) => return Some(RepairCandidate::untried(step, action, code)),
                Err(NoPlan::Blocked(step)) => drop(refused.get_or_insert(*step)),
                Err(NoPlan::Unavailable | NoPlan::FreesTooLittle(_)) => {}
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

    /// Returns the recovery that removes the replicas with missing segments, so that Kafka fetches them from the
    /// leader.
    fn refetch(&mut self, found: Situation<'_>) -> Option<RepairCandidate> {
        let cluster = self.host.cluster()?;
        let blocking = found.report.problems.iter().filter(|problem| problem.finding.severity >= Severity::Loss);
        let mut partitions = partitions_of(blocking.filter(|problem| needs_refetch(problem)));
        partitions.retain(|partition| cluster.proof(partition).is_some());
        partitions.first()?;
        let action = format!("refetch {}", names_of(&partitions));
        let step = self.step(self.recovery_of(partitions, OnLoss::SetAside, found));
        Some(RepairCandidate::untried(step, action, FindingCode::SegmentMissing))
    }

    /// Salvages the partitions with emptied segments, unless another broker may still have their records.
    fn salvage_emptied(&mut self, found: Situation<'_>) -> RepairCandidate {
        let partitions = partitions_of(found.report.emptied_segments());
        let emptied: BTreeSet<String> = partitions.iter().map(ToString::to_string).collect();
        let lost = found.report.loss.of_cause(LossCause::AlreadyLost);
        let open = lost.filter(|entry| !entry.accepted && emptied.contains(&entry.partition));
        if let Some(wait) = self.wait_for_others(open, CommandLine::accept_loss().build()) {
            return wait.into();
        }
        let action = format!("give up the records of the emptied segments of {}", names_of(&partitions));
        let mut step = self.step(self.recovery_of(partitions, OnLoss::Salvage, found));
        step.context.bootstrap = step.context.bootstrap.take().or_else(|| self.donors());
        RepairCandidate::untried(step, action, FindingCode::SegmentEmptied)
    }

    /// Returns a recovery with one `decision` for all `partitions`.
    fn recovery_of(&self, partitions: Vec<TopicPartition>, decision: OnLoss, found: Situation<'_>) -> Request {
        let decisions = partitions.iter().map(|partition| (partition.clone(), decision)).collect();
        let mut recovery = RecoverRequest { decisions, ..RecoverRequest::default() };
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

    /// Returns the step that takes lost records from the `-delete` or `-future` dir of a move.
    fn restore_from_move(&mut self, found: Situation<'_>) -> Option<Proposal> {
        let lost = found.report.loss.unaccepted().filter(|entry| entry.is_missing_or_damaged());
        let partitions: BTreeSet<_> = lost.filter_map(LossEntry::topic_partition).collect();
        if partitions.is_empty() {
            return None;
        }
        for (partition, copy) in copies_of(found.facts, &partitions) {
            let current = DirName::Normal(partition.clone());
            let has_current = found.facts.dirs.iter().flat_map(LogDirFacts::logs).any(|log| log.parsed == current);
            let proposal =
                if has_current { self.salvage_from(partition, copy) } else { put_back(found.facts, partition, &copy) };
            if proposal.is_some() {
                return proposal;
            }
        }
        None
    }

    /// Returns the salvage of `partition` from `copy`, if that loses no record.
    fn salvage_from(&mut self, partition: &TopicPartition, copy: PathBuf) -> Option<Proposal> {
        self.scan.as_ref()?;
        let choices = SalvageChoices { from: Some(copy), ..SalvageChoices::default() };
        let step = self.step(Request::Salvage(partition.clone(), choices));
        let plan = self.trial(&step).ok()??;
        let salvage = plan.partitions().find_map(|log| log.verdict.salvage())?;
        if salvage.lost_records() > 0 {
            return None;
        }
        Some(step.propose(&format!("salvage {partition} from the copy that a move has left"), None))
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

fn names_of(partitions: &[TopicPartition]) -> String {
    names(&partitions.iter().map(ToString::to_string).collect::<Vec<_>>())
}

/// Returns the dirs of a move that have records of `partitions`, the largest first.
fn copies_of<'a>(facts: &StartupFacts, partitions: &'a BTreeSet<TopicPartition>) -> Vec<(&'a TopicPartition, PathBuf)> {
    let mut copies = Vec::new();
    for dir in &facts.dirs {
        for log in dir.logs() {
            let (DirName::Delete(name) | DirName::Future(name)) = &log.parsed else { continue };
            let Some(partition) = partitions.get(name) else { continue };
            let topic = facts.image.as_ref().and_then(|image| image.topic(&partition.topic));
            if topic.is_some_and(|topic| Some(topic.topic_id) == log.topic_id()) && log.bytes() > 0 {
                copies.push((log.bytes(), partition, dir.path.join(&log.dir_name)));
            }
        }
    }
    copies.sort();
    copies.into_iter().rev().map(|(_, partition, path)| (partition, path)).collect()
}

/// Returns the step that makes `copy` the current replica, unless Kafka can fetch the partition.
fn put_back(facts: &StartupFacts, partition: &TopicPartition, copy: &Path) -> Option<Proposal> {
    if facts.image.as_ref()?.partition(partition)?.has_other_in_sync(facts.config.node_id?) {
        return None;
    }
    // In the log dir with the highest checkpointed high watermark, the next check can count the records that it lacks.
    let last_place = facts.dirs.iter().max_by_key(|dir| {
        let checkpoint = dir.checkpoints.iter().find(|checkpoint| checkpoint.name == HIGH_WATERMARK_CHECKPOINT);
        let watermark =
            checkpoint.and_then(|checkpoint| OffsetCheckpoint::parse(checkpoint.file.bytes()?).ok()?.get(partition));
        (watermark, copy.starts_with(&dir.path))
    })?;
    let place = last_place.path.join(partition.to_string());
    let step = StepKind::PutCopyInPlace { partition: partition.clone(), copy: copy.to_owned(), place };
    Some(NextStep::from(step).about(FindingCode::ManualStep).into())
}
