//! Makes the plan of each repair of a stopped broker, as a step of the *route* back to a broker that serves.
//!
//! `Advisor::candidate` builds the command of a repair. It is proposed only after a *trial*, which makes its plan
//! without storing it and checks the plan's preconditions (the *gate*).
//!
//! A failing disk is *evacuated*, which copies its partitions to other log dirs, or its single files are repaired. A
//! replica that lacks records although Kafka can load it is refetched, or *salvaged*: rewritten around the damage. Lost
//! records are also taken from the `-delete` or `-future` dir of a move, which Kafka would delete after the start. The
//! repair of damaged partitions is chosen in `recovery`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::outline::{TrialPreview, TriedStep};
use super::{Advisor, NoPlan, PreparedStep, Proposal, StepCommand};
use crate::check::is_covered_by_next_step;
use crate::check::report::HostReport;
use crate::check::verdict::StartupImpact;
use crate::engine::{SpaceShortage, is_unreadable_index};
use crate::format::file_name::{DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, PartitionFile};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::host::HostBrokerState;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::leaders::startup::propose_election;
use crate::ops::metadata::recommended_request;
use crate::ops::volumes::usage::cordoned_dirs;
use crate::plan::loss::{LossAccount, LossCause, LossEntry, RecordState};
use crate::plan::preflight::{LogDirFacts, Problem, ProblemKind, StartupFacts, evacuations_in_progress};
use crate::plan::salvage::SalvageChoices;
use crate::plan::{OnLoss, RecoveryPlan, TruncationTarget, WrongIndex};
use crate::present::account::loss_statements;
use crate::present::leaders::name_list;
use crate::present::offline::repair_options::PartitionRepairs;
use crate::present::offline::request::{EvacuationRequest, RecoverRequest, Request};
use crate::route::next_step::{NextStep, StepKind};
use crate::route::{RouteRepair, needs_refetch};
use crate::terms::{CommandLine, TopicPartition};

#[derive(Debug, Clone, Copy)]
pub(super) struct CheckResults<'a> {
    pub(super) startup: &'a StartupFacts,
    pub(super) report: &'a HostReport,
}

/// A command that may repair some of the problems.
pub(super) enum RepairCandidate {
    /// The command has yet to pass its trial.
    Untried { command: Box<StepCommand>, action: String, code: Option<FindingCode> },
    /// The command has passed it, or the operator must do something first.
    Decided(Box<Proposal>),
}

impl RepairCandidate {
    pub(super) fn untried(command: StepCommand, action: impl Into<String>, code: FindingCode) -> Self {
        Self::Untried { command: Box::new(command), action: action.into(), code: Some(code) }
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
        findings.filter(|finding| is_covered_by_next_step(finding)).for_each(|finding| finding.next.clear());
    }
}

impl Advisor<'_> {
    /// Returns the step of `repair` if its trial passes, or else why it has no plan.
    pub(super) fn prepare_repair(&mut self, repair: RouteRepair, check: CheckResults<'_>) -> PreparedStep {
        let proposal = match self.candidate(repair, check).ok_or(NoPlan::Unavailable)? {
            RepairCandidate::Untried { command, action, code } => {
                self.try_command(*command, &action, code.map(FindingCode::name))?
            }
            RepairCandidate::Decided(proposal) => *proposal,
        };
        // A step without arguments is no krescue command, so the operator must take it first.
        if proposal.next_step.arguments().is_none() {
            return Err(NoPlan::blocked(proposal.next_step));
        }
        Ok(proposal)
    }

    /// Returns the disk space that `repair` lacks, even if it keeps no backup of what it changes.
    pub(super) fn shortage_of(&mut self, repair: RouteRepair, check: CheckResults<'_>) -> Option<SpaceShortage> {
        let RepairCandidate::Untried { command, action, code } = self.candidate(repair, check)? else {
            return None;
        };
        let result = self.trial(&command.without_backup().unwrap_or(*command));
        self.note_trial(repair, action, code, matches!(result, Ok(None)));
        result.err()?.shortage
    }

    /// Tries a later repair of the route once, to describe it to the operator in advance. A refusal by the gate is
    /// ignored, because the steps before the repair may remove its cause.
    pub(super) fn preview_repair(&mut self, repair: RouteRepair, check: CheckResults<'_>) -> Result<TriedStep, NoPlan> {
        if !self.previewed_repairs.contains_key(&repair) {
            match self.candidate(repair, check).ok_or(NoPlan::Unavailable)? {
                RepairCandidate::Untried { command, action, code } => {
                    let does_nothing = matches!(self.trial(&command), Ok(None));
                    self.note_trial(repair, action, code, does_nothing);
                }
                RepairCandidate::Decided(proposal) if proposal.next_step.arguments().is_none() => {
                    return Err(NoPlan::blocked(proposal.next_step));
                }
                RepairCandidate::Decided(proposal) => {
                    self.previewed_repairs
                        .insert(repair, Some(TriedStep::new(&proposal.next_step, self.last_preview.take())));
                }
            }
        }
        self.previewed_repairs.get(&repair).cloned().flatten().ok_or(NoPlan::Unavailable)
    }

    /// Saves the last trial's preview for the *outline*, the list of the route's steps that the operator confirms.
    fn note_trial(&mut self, repair: RouteRepair, action: String, code: Option<FindingCode>, does_nothing: bool) {
        let mut preview = self.last_preview.take();
        // Whether a backup fits is known only after the steps before it.
        preview.iter_mut().for_each(TrialPreview::forget_backup);
        let tried = TriedStep { action, code: code.map(FindingCode::name), preview };
        self.previewed_repairs.insert(repair, if does_nothing { None } else { Some(tried) });
    }

    /// Returns the command that performs `repair`, or `None` if the check has found nothing for it to repair.
    fn candidate(&mut self, repair: RouteRepair, check: CheckResults<'_>) -> Option<RepairCandidate> {
        let report = check.report;
        match repair {
            RouteRepair::Evacuate => self.evacuate(check).map(RepairCandidate::from),
            RouteRepair::FinishCompaction => {
                self.finish_compaction(report.problem_of_kind(ProblemKind::UnfinishedCompaction)?)
            }
            RouteRepair::UnreadableFiles => self.repair_unreadable(report),
            RouteRepair::Fix => {
                let action = "fix the problems that disturb startup";
                Some(RepairCandidate::untried(
                    self.command_for(Request::Fix),
                    action,
                    report.fixable_problem()?.finding.code,
                ))
            }
            RouteRepair::FreeInodes => {
                self.free_inodes(check.startup, report.lack_of_inodes()?.dir.as_ref()?).map(RepairCandidate::from)
            }
            RouteRepair::Metadata => self.repair_metadata(report),
            RouteRepair::RestoreFromMove => self.restore_from_move(check).map(RepairCandidate::from),
            RouteRepair::RebuildIndexes => self.rebuild_indexes(report),
            RouteRepair::Refetch => self.refetch(check),
            RouteRepair::SalvageEmptied => Some(self.salvage_emptied(check)),
            RouteRepair::TruncateGap => self.truncate_gap(report),
            RouteRepair::Recover => self.recover(report),
            RouteRepair::AcceptLoss => self.accept_loss(report),
            RouteRepair::RecoverAfterKills => Some(RepairCandidate::Untried {
                command: Box::new(self.command_for(Request::Recover(RecoverRequest::default()))),
                action: "recover the broker offline, so that its startup skips the recovery".to_owned(),
                code: report.problem_of_kind(ProblemKind::LastStop).map(|problem| problem.finding.code),
            }),
            RouteRepair::RecoverFaster => self.propose_faster_recovery().map(RepairCandidate::from),
            RouteRepair::VerifyTransactionIndexes => Some(self.verify_txn_indexes(report).into()),
            RouteRepair::Elect => {
                let problems = (report.problems.as_slice(), NextStep::OTHER_REPLICAS);
                propose_election(&self.context, self.host, problems).map(RepairCandidate::from)
            }
        }
    }

    fn repair_metadata(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let code = report.damaged_metadata()?.finding.code;
        Some(match recommended_request(&self.context, self.host) {
            Ok(request) => RepairCandidate::untried(self.command_for(request), "repair the metadata log", code),
            Err(error) => Proposal::from_error(&error).into(),
        })
    }

    fn rebuild_indexes(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let wrong_indexes: BTreeSet<_> = report.harmful_indexes().filter_map(wrong_index).collect();
        let partitions = partitions_of(report.harmful_indexes());
        if partitions.is_empty() {
            return None;
        }
        let is_of_transactions = |index: &WrongIndex| {
            matches!(PartitionFile::parse(&index.file), PartitionFile::Segment { kind: FileKind::TxnIndex, .. })
        };
        let action = if wrong_indexes.iter().all(is_of_transactions) {
            "remove the invalid transaction indexes"
        } else {
            "rebuild the invalid indexes"
        };
        let command = self.command_for(Request::RebuildIndexes(partitions, wrong_indexes));
        Some(RepairCandidate::untried(command, action, FindingCode::IndexCorrupt))
    }

    fn verify_txn_indexes(&self, report: &HostReport) -> NextStep {
        let code = FindingCode::IndexCorrupt;
        let is_affected =
            |problem: &&Problem| problem.kind == ProblemKind::TxnIndexesUnread || problem.finding.code == code;
        let partitions = partitions_of(report.problems.iter().filter(is_affected));
        let StepCommand { context, request } = self.command_for(Request::RebuildIndexes(partitions, BTreeSet::new()));
        NextStep::from(StepKind::VerifyTransactionIndexes(request.command_line(&context).apply()))
            .with_finding_code(code)
    }

    /// Returns the truncation of a log that ends in a gap. It deletes only empty segments, so it needs no other copy.
    fn truncate_gap(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let problem = report.gap_at_end()?;
        let name = problem.partition.as_deref()?;
        let command = self.command_for(Request::Truncate {
            partition: DirName::parse(name).partition()?.clone(),
            target: TruncationTarget::Offset(problem.finding.offset?),
            hand_over: None,
        });
        Some(RepairCandidate::untried(command, format!("truncate {name} after its last record"), problem.finding.code))
    }

    /// Returns the recovery or the salvage that loses the least, or `None` if neither brings the start closer.
    fn recover(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let code = report.worst_to_recover()?.finding.code;
        let best = match self.best_repair(RecoverRequest::default()) {
            Ok(best) => best?,
            Err(error) => return Some(Proposal::from_error(&error).into()),
        };
        let is_salvage = matches!(&best, RepairCandidate::Untried { command: step, .. } if matches!(step.request, Request::Salvage(..)));
        // If Kafka cannot load a partition and no repair exists for it, recovering the others allows no start either.
        if !is_salvage && self.is_beyond_repair() {
            return None;
        }
        let RepairCandidate::Untried { command, mut action, .. } = best else { return Some(best) };
        let salvages =
            |repairs: &PartitionRepairs| repairs.best().is_some_and(|repair| repair.decision == OnLoss::Salvage);
        // `StartupImpact` is ordered worst first, so the repair is optional if no problem is worse than a warning.
        let is_optional = report.serious_problems().all(|problem| StartupImpact::of(problem) > StartupImpact::Damage);
        if is_optional && self.repair_options.iter().any(salvages) {
            action.push_str(", which is faster than refetching");
        }
        Some(RepairCandidate::untried(*command, action, code))
    }

    /// Returns the acceptance of records that are already gone, or a wait for brokers that may still have them.
    fn accept_loss(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let code = report.blocking_problems().next()?.finding.code;
        let is_gone = |entry: &&LossEntry| entry.cause == LossCause::AlreadyLost && entry.state == RecordState::Missing;
        let entries = report.loss.unaccepted().filter(is_gone).cloned().collect();
        let unaccepted = LossAccount { entries, ..LossAccount::default() };
        if let Some(wait) = self.wait_for_others(unaccepted.entries.iter(), CommandLine::accept_loss().build()) {
            return Some(wait.into());
        }
        let loss_text = loss_statements(&unaccepted, None).into_iter().next();
        let action = loss_text.map_or_else(|| "accept the loss".to_owned(), |loss| format!("accept that {loss}"));
        Some(RepairCandidate::untried(self.command_for(Request::AcceptLoss), action, code))
    }

    /// Returns the step that finishes an evacuation that has begun. If there is none, it proposes to evacuate a
    /// read-only disk to the healthy log dirs outside `cordoned.log.dirs`, but only if the plan leaves no partition
    /// unresolved.
    fn evacuate(&mut self, check: CheckResults<'_>) -> Option<Proposal> {
        if let Some(problem) = check.report.evacuation() {
            let sources = evacuations_in_progress(check.startup);
            let begun = sources.iter().find(|evacuation| Some(&evacuation.source.path) == problem.dir.as_ref());
            let unfinished = begun.filter(|evacuation| !evacuation.uncopied.is_empty());
            let verb = "finish the evacuation of";
            let trial = unfinished.and_then(|evacuation| self.try_evacuation(problem, &evacuation.targets, verb));
            return Some(trial.map_or_else(|| NextStep::fix_problem(problem).into(), |(proposal, _)| proposal));
        }
        let problem = check.report.read_only_volume()?;
        let faults = [FindingCode::FailedDisk, FindingCode::NotMounted, FindingCode::ReadOnlyVolume];
        let failing = || check.report.problems.iter().filter(|problem| faults.contains(&problem.finding.code));
        let is_healthy = |dir: &Path| failing().all(|problem| problem.dir.as_deref() != Some(dir));
        let dirs = self.host.log_dirs.iter().map(PathBuf::as_path);
        let cordoned_dirs = cordoned_dirs(self.host, self.host.topics().image.as_deref(), &self.host.log_dirs);
        let targets: Vec<_> =
            dirs.filter(|target| is_healthy(target) && cordoned_dirs.iter().all(|dir| dir != target)).collect();
        if targets.is_empty() {
            return None;
        }
        let (proposal, plan) =
            self.try_evacuation(problem, &targets, "copy the partitions off the read-only disk of")?;
        let is_partial = plan.partitions().any(|log| log.verdict.is_unresolved());
        (!is_partial).then_some(proposal)
    }

    /// Proposes to evacuate the log dir of `problem` if that passes the gate, and also returns the plan.
    fn try_evacuation(&mut self, problem: &Problem, targets: &[&Path], verb: &str) -> Option<(Proposal, RecoveryPlan)> {
        let source = problem.dir.clone()?;
        let action = format!("{verb} {}", source.display());
        let targets = targets.iter().map(|target| target.to_path_buf()).collect();
        let command = self.command_for(Request::Evacuate(EvacuationRequest::new(source, targets)));
        let plan = self.trial(&command).ok()??;
        Some((command.propose(&action, Some(problem.finding.code.name())), plan))
    }

    /// Returns the first possible repair of the files that cannot be read. Small files and indexes are rebuilt before a
    /// segment is salvaged, because the salvage reads them.
    fn repair_unreadable(&mut self, report: &HostReport) -> Option<RepairCandidate> {
        let problem = report.unreadable_files().next()?;
        let code = FindingCode::Unreadable;
        let mut requests = Vec::new();
        if report.problems.iter().any(|problem| !problem.fixes.is_empty() && problem.finding.code == code) {
            requests.push((Request::Fix, "rebuild the files that have bad sectors".to_owned()));
        }
        let indexes = || report.unreadable_files().filter(|problem| is_unreadable_index(&problem.finding));
        let wrong_indexes: BTreeSet<_> = indexes().filter_map(wrong_index).collect();
        let partitions = partitions_of(indexes());
        if !partitions.is_empty() {
            let request = Request::RebuildIndexes(partitions, wrong_indexes);
            requests.push((request, "rebuild the indexes that have bad sectors".to_owned()));
        }
        // The trial plan of a salvage is empty after any other read error than a bad sector.
        for partition in partitions_of(report.unreadable_files()) {
            let action = format!("salvage {partition}");
            requests.push((Request::Salvage(partition, SalvageChoices::default()), action));
        }
        let mut refused = None;
        for (request, action) in requests {
            let command = self.command_for(request);
            match self.try_command(command.clone(), &action, Some(code.name())) {
                Ok(proposal) => return Some(proposal.into()),
                Err(NoPlan::LacksSpace(..)) => return Some(RepairCandidate::untried(command, action, code)),
                Err(NoPlan::Blocked(advice)) => refused = refused.or(Some(*advice)),
                Err(NoPlan::Unavailable | NoPlan::FreesTooLittle(_)) => {}
            }
        }
        // No repair is possible. The problem's own advice says more than the gate's refusal, unless the problem is
        // about a copy that an evacuation has made.
        if problem.kind == ProblemKind::Evacuation
            && let Some(refused) = refused
        {
            return Some(refused.into());
        }
        Some(NextStep::fix_problem(problem).into())
    }

    /// Returns the recovery that removes the replicas with missing segments, so that Kafka fetches them again.
    fn refetch(&mut self, check: CheckResults<'_>) -> Option<RepairCandidate> {
        let cluster = self.host.cluster()?;
        let blocking = check.report.problems.iter().filter(|problem| problem.finding.severity >= Severity::Loss);
        let mut partitions = partitions_of(blocking.filter(|problem| needs_refetch(problem)));
        partitions.retain(|partition| cluster.copy_proof(partition).is_some());
        if partitions.is_empty() {
            return None;
        }
        let action = format!("refetch {}", names_text(&partitions));
        let command = self.command_for(self.recovery_request(partitions, OnLoss::SetAside, check));
        Some(RepairCandidate::untried(command, action, FindingCode::SegmentMissing))
    }

    /// Salvages the partitions with emptied segments, unless another broker may still have their records.
    fn salvage_emptied(&mut self, check: CheckResults<'_>) -> RepairCandidate {
        let partitions = partitions_of(check.report.emptied_segments());
        let emptied: BTreeSet<String> = partitions.iter().map(ToString::to_string).collect();
        let lost = check.report.loss.of_cause(LossCause::AlreadyLost);
        let unaccepted = lost.filter(|entry| !entry.accepted && emptied.contains(&entry.partition));
        if let Some(wait) = self.wait_for_others(unaccepted, CommandLine::accept_loss().build()) {
            return wait.into();
        }
        let action = format!("give up the records of the emptied segments of {}", names_text(&partitions));
        let mut command = self.command_for(self.recovery_request(partitions, OnLoss::Salvage, check));
        // A salvage takes records from the other brokers only if `--bootstrap` names them.
        command.context.bootstrap = command.context.bootstrap.take().or_else(|| self.donor_addresses());
        RepairCandidate::untried(command, action, FindingCode::SegmentEmptied)
    }

    /// Returns a recovery that applies `decision` to `partitions`. It covers the whole broker if nothing else is
    /// damaged, and otherwise only `partitions`. An empty `recovery.partitions` means all.
    fn recovery_request(&self, partitions: Vec<TopicPartition>, decision: OnLoss, check: CheckResults<'_>) -> Request {
        let decisions = partitions.iter().map(|partition| (partition.clone(), decision)).collect();
        let mut recovery = RecoverRequest { decisions, ..RecoverRequest::default() };
        let mut blocking = check.report.problems.iter().filter(|problem| problem.finding.severity >= Severity::Loss);
        let mut dirs = check.startup.dirs.iter().filter(|dir| dir.has_logs);
        let is_rest_healthy = dirs.all(LogDirFacts::is_clean)
            || (self.scan.as_ref()).is_some_and(|scan| !scan.partitions().any(|log| log.verdict.is_unresolved()));
        // Other damage gets a step of its own, which then recovers the whole broker.
        if !blocking.all(needs_refetch) || !is_rest_healthy {
            recovery.partitions = partitions;
        }
        Request::Recover(recovery)
    }

    /// Returns the step that takes lost records from the `-delete` or `-future` dir of a move.
    fn restore_from_move(&mut self, check: CheckResults<'_>) -> Option<Proposal> {
        let lost = check.report.loss.unaccepted().filter(|entry| entry.is_missing_or_damaged());
        let partitions: BTreeSet<_> = lost.filter_map(LossEntry::topic_partition).collect();
        if partitions.is_empty() {
            return None;
        }
        for (partition, copy) in move_dirs(check.startup, &partitions) {
            let current = DirName::Normal(partition.clone());
            let has_current =
                check.startup.dirs.iter().flat_map(LogDirFacts::logs).any(|log| log.parsed_name == current);
            let proposal = if has_current {
                self.salvage_from(partition, copy)
            } else {
                put_back(check.startup, partition, &copy)
            };
            if proposal.is_some() {
                return proposal;
            }
        }
        None
    }

    /// Returns the salvage of `partition` from `copy`, if that loses no record.
    fn salvage_from(&mut self, partition: &TopicPartition, copy: PathBuf) -> Option<Proposal> {
        // Without an earlier scan, this trial would read batches, which the check has chosen not to do.
        self.scan.as_ref()?;
        let choices = SalvageChoices { from: Some(copy), ..SalvageChoices::default() };
        let command = self.command_for(Request::Salvage(partition.clone(), choices));
        let plan = self.trial(&command).ok()??;
        let salvage = plan.partitions().find_map(|log| log.verdict.salvage())?;
        if salvage.lost_records() > 0 {
            return None;
        }
        Some(command.propose(&format!("salvage {partition} from the copy that a move has left"), None))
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

fn names_text(partitions: &[TopicPartition]) -> String {
    name_list(&partitions.iter().map(ToString::to_string).collect::<Vec<_>>())
}

/// Returns the dirs of a move that have records of `partitions`, the largest first.
fn move_dirs<'a>(facts: &StartupFacts, partitions: &'a BTreeSet<TopicPartition>) -> Vec<(&'a TopicPartition, PathBuf)> {
    let mut copies = Vec::new();
    for dir in &facts.dirs {
        for log in dir.logs() {
            let (DirName::Delete(name) | DirName::Future(name)) = &log.parsed_name else { continue };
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
    // Choose the log dir with the partition's highest checkpointed high watermark. The next check can then count the
    // records that the copy lacks.
    let log_dir = facts.dirs.iter().max_by_key(|dir| {
        let checkpoint = dir.checkpoints.iter().find(|checkpoint| checkpoint.name == HIGH_WATERMARK_CHECKPOINT);
        let watermark =
            checkpoint.and_then(|checkpoint| OffsetCheckpoint::parse(checkpoint.file.bytes()?).ok()?.get(partition));
        (watermark, copy.starts_with(&dir.path))
    })?;
    let place = log_dir.path.join(partition.to_string());
    let kind = StepKind::PutCopyInPlace { partition: partition.clone(), copy: copy.to_owned(), place };
    Some(NextStep::from(kind).with_finding_code(FindingCode::ManualStep).into())
}
