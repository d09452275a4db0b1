//! Chooses how to recover a stopped broker with the least loss, or advises waiting for brokers that have the records.
//!
//! A damaged partition needs a *decision*, which is one of its repair options: for example, to truncate as Kafka would,
//! to refetch from the leader, or to *salvage*. A salvage rewrites the log around the damage, and can take records from
//! *donors*, which are other copies of the partition. It becomes a step of its own if it needs choices that a recovery
//! cannot make: the outcome of a transaction, or what to do with *ambiguous* batches, which are intact but may be
//! another log's or have other offsets. A *trial* plans a command without writing, to see whether it would be refused.
//!
//! An undamaged broker gets a recovery if that spares Kafka a second pass over what the check has scanned.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::repairs::RepairCandidate;
use super::{Advisor, Proposal, StepCommand};
use crate::engine::{DraftPlan, PlanHandle};
use crate::format::file_name::LOG_START_CHECKPOINT;
use crate::host::cluster::registered_peers;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::prepare::{Observer, OfflinePlanner, repair_options};
use crate::ops::offline::repeated_options;
use crate::ops::offline::salvage::salvage_refusals;
use crate::ops::{Context, OpError};
use crate::plan::loss::{LossEntry, OtherCopies, RecordState};
use crate::plan::salvage::{SalvageChoices, TransactionOutcome, offsets_in_runs};
use crate::plan::{EvidenceSource, LossReason, OnLoss, PartitionPlan, RecoveryPlan, StopState, Verdict};
use crate::present::leaders::export_command;
use crate::present::next_step::faster_recovery_text;
use crate::present::offline::has_steps;
use crate::present::offline::repair_options::{PartitionRepairs, RepairOption, damaged_partitions, option_name};
use crate::present::offline::request::{RecoverRequest, Request, UnnamedPartitions};
use crate::present::partition_text::{MAX_NAMES, chosen_repair, fitting_name_count, names_text};
use crate::present::text::plural;
use crate::route::next_step::{NextStep, StepKind};
use crate::terms::{CommandLine, GlobalOptions, Offset, TopicPartition};

/// Kafka reads less than this in about the time that an operator needs to confirm a plan.
const MIN_SAVED_BYTES: u64 = 1_000_000_000;

impl Advisor<'_> {
    /// Returns the step that repairs the partitions of `base`, or `None` if a recovery would change no partition.
    pub(crate) fn propose_repair(&mut self, base: RecoverRequest) -> Option<Proposal> {
        match self.best_repair(base) {
            Ok(Some(RepairCandidate::Untried { command, action, .. })) => self.propose_command(*command, &action, None),
            Ok(Some(RepairCandidate::Decided(proposal))) => Some(*proposal),
            Ok(None) => None,
            Err(error) => Some(Proposal::from_error(&error)),
        }
    }

    /// Compares the repair options of each damaged partition, and leaves them in `repair_options`. Returns the scan,
    /// and the context for the repair's command, which names the donors. It sets `base.distrusts_marker` if ignoring a
    /// clean shutdown marker makes more partitions usable.
    pub(super) fn compare_options(
        &mut self,
        base: &mut RecoverRequest,
    ) -> Result<(Arc<RecoveryPlan>, Context), OpError> {
        let mut scan = self.scan_for(base)?;
        if !base.distrusts_marker && fails_under_marker(&scan) {
            let distrusting = RecoverRequest { distrusts_marker: true, ..base.clone() };
            self.scan = None;
            let rescan = self.scan_for(&distrusting)?;
            if count_untrimmed(&rescan) < count_untrimmed(&scan) {
                *base = distrusting;
                scan = rescan;
            }
            self.scan = Some(Arc::clone(&scan));
        }
        let base = &*base;
        let is_undecided = |log: &PartitionPlan| base.has_no_decision_for(log);
        let mut context = self.context.clone();
        let mut repairs = repair_options((&context, self.host), (&scan, base), is_undecided, &mut self.observer)?;
        if repairs.iter().any(|partition| losses_of_best(partition).next().is_some())
            && let Some(donors) = self.donor_addresses()
        {
            context.bootstrap = Some(donors);
            repairs = repair_options((&context, self.host), (&scan, base), is_undecided, &mut self.observer)?;
        }
        self.repair_options = repairs;
        Ok((scan, context))
    }

    /// Returns the recovery of `base`, or a salvage that keeps more of one partition than any option of a recovery.
    ///
    /// A step outside krescue comes first if it may keep records that the best option would lose.
    pub(super) fn best_repair(&mut self, mut base: RecoverRequest) -> Result<Option<RepairCandidate>, OpError> {
        let (scan, context) = self.compare_options(&mut base)?;
        let repairs = self.repair_options.clone();
        let losses = repairs.iter().flat_map(losses_of_best);
        if let Some(wait) = self.wait_for_others(losses, CommandLine::recover().build()) {
            return Ok(Some(wait.into()));
        }
        let options = repeated_options(&self.context);
        let manual_step = repairs.iter().find_map(|partition| {
            let dir = scan.log_dirs.iter().find(|dir| dir.path == partition.log_dir)?;
            let log = dir.partitions.iter().find(|log| log.dir_name == partition.dir_name)?;
            less_lossy_step(log, partition, &options)
        });
        if let Some(manual_step) = manual_step {
            return Ok(Some(manual_step.into()));
        }
        for (_, log, partition) in damaged_partitions(&scan) {
            let own_repairs = repairs.iter().find(|candidate| candidate.dir_name == log.dir_name);
            let best = own_repairs.and_then(PartitionRepairs::best);
            if base.has_no_decision_for(log)
                && needs_decided_salvage(log, own_repairs)
                && let Some((command, action)) = self.decided_salvage(log, partition, best, SalvageChoices::default())
            {
                return Ok(Some(RepairCandidate::Untried { command: Box::new(command), action, code: None }));
            }
        }
        let chosen: Vec<_> = repairs.iter().filter_map(|options| Some((options, options.best()?.decision))).collect();
        if chosen.is_empty() && !has_steps(&scan) {
            return Ok(repairs.iter().find_map(refused_salvage_step).map(RepairCandidate::from));
        }
        let action = recovery_action_text(&base, &chosen) + &self.export_advice(&repairs).unwrap_or_default();
        let best = chosen.iter().map(|(repairs, choice)| (repairs.partition.clone(), *choice));
        let names: Vec<_> = chosen.iter().map(|(repairs, _)| &repairs.dir_name).collect();
        // A command with too many decisions to list says `--decide rest=best`.
        if base.unnamed == UnnamedPartitions::Undecided
            && !base.like_kafka
            && fitting_name_count(&names, MAX_NAMES) < names.len()
        {
            base.unnamed = UnnamedPartitions::Found(best.clone().collect());
        }
        base.decisions.extend(best);
        let command = StepCommand { context, request: Request::Recover(base) };
        Ok(Some(RepairCandidate::Untried { command: Box::new(command), action, code: None }))
    }

    /// Returns the advice to save the intact records of a diverged follower, which no repair can keep in the log.
    fn export_advice(&self, repairs: &[PartitionRepairs]) -> Option<String> {
        let holders = self.host.holders_lookup();
        let (name, diverges_at) = repairs.iter().find_map(|repairs| {
            losses_of_best(repairs)
                .find(|loss| loss.state != RecordState::Missing && loss.other_copies == OtherCopies::None)?;
            Some((&repairs.dir_name, holders(&repairs.partition).proof?.same_until()))
        })?;
        let command = export_command(&repeated_options(&self.context), name, diverges_at);
        Some(format!(", after you save the records that the leader lacks ({command})"))
    }

    /// Checks whether the last search found no option for any partition, although Kafka cannot load one.
    pub(super) fn is_beyond_repair(&self) -> bool {
        self.scan.as_deref().is_some_and(|scan| scan.partitions().any(is_unloadable))
            && self.repair_options.iter().all(|repairs| repairs.best().is_none())
    }

    /// Returns the advisor's scan, and first makes it with the options of `base` if there is none.
    fn scan_for(&mut self, base: &RecoverRequest) -> Result<Arc<RecoveryPlan>, OpError> {
        if let Some(scan) = &self.scan {
            return Ok(Arc::clone(scan));
        }
        check_stopped(self.host)?;
        let mut planner = OfflinePlanner::for_trial(&self.context, self.host, &mut self.observer);
        let scan = Arc::new(planner.plan_recovery(base)?.plan);
        Ok(Arc::clone(self.scan.insert(scan)))
    }

    /// Returns the other brokers as a value of `--bootstrap`, if they have answered although none was named.
    pub(super) fn donor_addresses(&self) -> Option<String> {
        let host = self.host;
        if self.context.bootstrap.is_some() || !host.has_cluster_answer() {
            return None;
        }
        let peers = registered_peers(&self.context, &host.candidate, host.topics().image.as_ref()?, host.node_id()?);
        let peers: Vec<String> = peers.iter().map(ToString::to_string).collect();
        (!peers.is_empty()).then(|| peers.join(","))
    }

    /// Returns the step that comes before giving up `entries`, if another broker may still have some of them.
    /// `give_up` is the command for the case that those brokers never come back.
    ///
    /// A replica that has not answered must be started. One that has answered with a later log end must become leader.
    pub(super) fn wait_for_others<'e>(
        &self,
        entries: impl Iterator<Item = &'e LossEntry>,
        give_up: CommandLine,
    ) -> Option<Proposal> {
        let holders = self.host.holders_lookup();
        let mut silent = BTreeSet::new();
        let mut ahead = BTreeSet::new();
        let mut names = BTreeSet::new();
        for entry in entries.filter(|entry| entry.other_copies == OtherCopies::Unknown) {
            let Some(partition) = entry.topic_partition() else { continue };
            let replicas = holders(&partition);
            let answer = replicas.evidence.as_ref().filter(|evidence| evidence.source == EvidenceSource::Cluster);
            let ends = answer.map_or(&[][..], |answer| &answer.ends);
            // Once another broker leads without this one, waiting for that changes nothing.
            let has_leader = answer.is_some_and(|answer| ends.iter().any(|(id, _)| Some(*id) == answer.leader));
            let is_out_of_sync = answer.is_some_and(|answer| answer.broker.is_some_and(|id| !answer.isr.contains(&id)));
            let is_follower = has_leader && is_out_of_sync;
            // A gap can be refetched as soon as an in-sync replica leads without this broker.
            let can_give_back = |broker| is_at_end(entry) || answer.is_some_and(|answer| answer.isr.contains(&broker));
            for broker in replicas.others.into_iter().flatten() {
                let brokers = match ends.iter().find(|(id, _)| *id == broker) {
                    None => &mut silent,
                    Some(_) if is_follower => continue,
                    Some((_, end)) if Some(*end) > entry.first_offset && can_give_back(broker) => &mut ahead,
                    Some(_) => continue,
                };
                brokers.insert(broker);
                names.insert(entry.partition.as_str());
            }
        }
        let partitions = names.into_iter().map(str::to_owned).collect();
        let give_up = give_up.with(&repeated_options(&self.context));
        let kind = if !silent.is_empty() {
            StepKind::StartOtherBrokers { brokers: silent.into_iter().collect(), partitions, give_up }
        } else if !ahead.is_empty() {
            StepKind::AwaitLeader { brokers: ahead.into_iter().collect(), partitions, give_up }
        } else {
            return None;
        };
        Some(NextStep::from(kind).with_code(NextStep::OTHER_REPLICAS).into())
    }

    /// Returns the first salvage among `partitions` that works, or else what the first refused one needs.
    pub(crate) fn propose_first_salvage(
        &mut self,
        partitions: impl Iterator<Item = TopicPartition>,
    ) -> Option<Proposal> {
        let mut refused = None;
        for partition in partitions {
            let command = self.salvage_command(&partition, SalvageChoices::default());
            match self.propose_command(command, &format!("salvage {partition}"), None) {
                Some(proposal) if proposal.command.is_some() => return Some(proposal),
                other => refused = refused.or(other),
            }
        }
        refused
    }

    /// Plans a salvage again and again, each time answering the questions for which it was refused. Returns its command
    /// and description if it keeps more records of the partition than `best`, the best option of a recovery.
    ///
    /// It aborts each transaction whose outcome is unknown. That delivers no aborted record, and a truncation would
    /// not commit the transaction either. It keeps ambiguous batches, and drops only those that overlap others.
    pub(super) fn decided_salvage(
        &mut self,
        scanned: &PartitionPlan,
        partition: &TopicPartition,
        best: Option<&RepairOption>,
        mut choices: SalvageChoices,
    ) -> Option<(StepCommand, String)> {
        let mut last_ambiguous = 0;
        let (command, plan) = loop {
            let command = self.salvage_command(partition, choices.clone());
            let mut questions =
                SalvageQuestions { progress: &mut self.observer, transactions: BTreeSet::new(), ambiguous_ranges: 0 };
            let mut planner = OfflinePlanner::for_trial(&command.context, self.host, &mut questions);
            if let Ok(draft) = planner.plan(&command.request) {
                break (command, draft?.draft.plan);
            }
            // Decide the ambiguous batches first, because they can hold transaction markers. Try keeping them, then
            // also dropping those that overlap. If keeping them resolved no range, only drop.
            if questions.ambiguous_ranges > 0 && !choices.drops_ambiguous {
                choices.drops_ambiguous = choices.keeps_ambiguous;
                choices.keeps_ambiguous = questions.ambiguous_ranges != last_ambiguous;
                last_ambiguous = questions.ambiguous_ranges;
                continue;
            }
            // One decision can show that the producer's next transaction needs one too.
            let decided_count = choices.transactions.len();
            let aborts = questions.transactions.into_iter().map(|first| (first, TransactionOutcome::Abort));
            choices.transactions.extend(aborts);
            if choices.transactions.len() == decided_count {
                return None;
            }
        };
        let (end, salvage) = plan.partitions().find_map(|log| Some((log.log_end_offset?, log.verdict.salvage()?)))?;
        let keeps_more = best.is_none_or(|best| {
            let lost_by_best = best.lost_records().value().unwrap_or(0);
            // A truncation loses every offset up to the old log end, which only the salvage has found.
            let cut = scanned.log_end_offset.filter(|offset| best.decision == OnLoss::LikeKafka && *offset < end);
            let truncated = cut.map_or(0, |offset| end.0.abs_diff(offset.0));
            // Records that a chosen ABORT hides do not count as lost, because `best` would not commit them either.
            offsets_in_runs(&salvage.lost_offsets()) < lost_by_best.max(truncated)
        });
        keeps_more.then(|| (command, salvage_action_text(partition, &choices)))
    }

    fn salvage_command(&self, partition: &TopicPartition, choices: SalvageChoices) -> StepCommand {
        let mut command = self.command_for(Request::Salvage(partition.clone(), choices));
        command.context.bootstrap = self.donor_addresses().or(command.context.bootstrap);
        command
    }

    /// Proposes to recover an undamaged broker if that saves time. It is optional, so no step is spent on removing an
    /// obstacle to it.
    pub(super) fn propose_faster_recovery(&mut self) -> Option<Proposal> {
        // Only bytes whose scan is stored, or that can be skipped, save time. The recovery must read the rest, as Kafka
        // would.
        let stored = self.host.stored_scan();
        let scan = self.scan.as_ref()?;
        let recovered = || scan.partitions().filter(|log| log.verdict.is_applied());
        let skipped_bytes: u64 = recovered().map(PartitionPlan::skipped_bytes).sum();
        let saved_bytes = (stored.bytes + skipped_bytes).min(recovered().map(unflushed_bytes).sum());
        // Kafka's own recovery would truncate at any damage in the skipped batches, so no saving is too small then.
        if saved_bytes < MIN_SAVED_BYTES && skipped_bytes == 0 {
            return None;
        }
        let mut command = self.command_for(Request::Recover(RecoverRequest::default()));
        let mut trial = self.trial(&command);
        if trial.as_ref().is_err_and(|refusal| refusal.shortage.is_some()) {
            command = command.without_backup()?;
            trial = self.trial(&command);
        }
        if !matches!(trial, Ok(Some(_))) {
            return None;
        }
        // With a read rate, the text states the saving as a time. Only the stored scan has a measured rate.
        let bytes_per_second = if skipped_bytes == 0 { stored.bytes_per_second } else { None };
        let action = faster_recovery_text(saved_bytes, bytes_per_second);
        Some(command.propose(&action, Some(FindingCode::UncleanStop.name())))
    }
}

/// Checks that a plan follows every decision of its command. Some options need a backup.
pub(super) fn follows_decisions(command: &StepCommand, plan: &RecoveryPlan) -> bool {
    let Request::Recover(recovery) = &command.request else { return true };
    plan.partitions().all(|log| {
        let given = recovery.decisions.iter().find(|(partition, _)| Some(partition) == log.topic_partition.as_ref());
        given.is_none_or(|(_, choice)| chosen_repair(log) == Some(*choice))
    })
}

/// Checks whether the loss is at the end of the log. A follower fetches that again, but never fills a gap.
fn is_at_end(entry: &LossEntry) -> bool {
    entry.last_offset.is_none() || entry.state != RecordState::Missing
}

/// Returns what the best option of a partition loses. That can be a whole replica which no leader is proved to have.
fn losses_of_best(repairs: &PartitionRepairs) -> impl Iterator<Item = &LossEntry> {
    let entries = repairs.best().into_iter().flat_map(|repair| &repair.loss.entries);
    entries.filter(|entry| entry.is_data_loss())
}

/// Checks whether a recovery cannot salvage `log`, and would lose records of it or leave it unloadable. Giving up the
/// whole replica to refetch it (`RecordState::Replica`) does not count as such a loss.
pub(super) fn needs_decided_salvage(log: &PartitionPlan, repairs: Option<&PartitionRepairs>) -> bool {
    let Some(repairs) = repairs.filter(|repairs| repairs.best().is_some()) else {
        return is_unloadable(log);
    };
    repairs.options.iter().any(|option| option.decision == OnLoss::Salvage && option.outcome.is_err())
        && losses_of_best(repairs).any(|entry| entry.state != RecordState::Replica)
}

/// Checks whether a partition is unusable under a clean shutdown marker, which keeps Kafka from trimming the damage.
fn fails_under_marker(scan: &RecoveryPlan) -> bool {
    let clean = scan.log_dirs.iter().filter(|dir| dir.stop == StopState::Clean);
    clean.flat_map(|dir| &dir.partitions).any(is_untrimmed)
}

/// Checks whether Kafka cannot load `log`, or would append after an incomplete batch.
pub(super) fn is_untrimmed(log: &PartitionPlan) -> bool {
    let is_kept_torn_tail = |finding: &Finding| {
        finding.code == FindingCode::TornTail && finding.severity == Severity::Loss && !finding.removes_bytes()
    };
    is_unloadable(log) || log.findings.iter().any(is_kept_torn_tail)
}

fn count_untrimmed(scan: &RecoveryPlan) -> usize {
    scan.partitions().filter(|log| is_untrimmed(log)).count()
}

fn is_unloadable(log: &PartitionPlan) -> bool {
    matches!(log.verdict, Verdict::Refused { .. })
}

fn recovery_action_text(base: &RecoverRequest, chosen: &[(&PartitionRepairs, OnLoss)]) -> String {
    let names: Vec<&str> = chosen.iter().map(|(repairs, _)| repairs.dir_name.as_str()).collect();
    let all = |wanted| chosen.iter().all(|(_, choice)| *choice == wanted);
    let verb = if all(OnLoss::Salvage) {
        "salvage"
    } else if all(OnLoss::SetAside) {
        "refetch"
    } else {
        "repair"
    };
    let is_whole_broker = base.partitions.is_empty();
    match (names.is_empty(), is_whole_broker) {
        (true, true) => "recover the broker".to_owned(),
        (true, false) => "recover the damaged partitions".to_owned(),
        (false, true) => format!("{verb} {} and recover the broker", names_text(&names)),
        (false, false) => format!("{verb} {}", names_text(&names)),
    }
}

/// Collects what a refused salvage asks the operator.
struct SalvageQuestions<'a> {
    progress: &'a mut dyn Observer,
    /// The first offsets of the transactions whose outcome no file shows.
    transactions: BTreeSet<Offset>,
    ambiguous_ranges: usize,
}

impl Observer for SalvageQuestions<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        self.progress.follow(handle)
    }

    fn on_scanned(&mut self, plan: &RecoveryPlan) -> Result<(), OpError> {
        // A refusal with an offset is about a transaction, and one with a position is about ambiguous batches.
        let all = || plan.partitions().flat_map(salvage_refusals);
        self.transactions = all().filter_map(|finding| finding.offset).collect();
        self.ambiguous_ranges = all().filter(|finding| finding.position.is_some()).count();
        Ok(())
    }
}

fn salvage_action_text(partition: &TopicPartition, choices: &SalvageChoices) -> String {
    let decided = choices.transactions.len() as u64;
    let aborts = (decided > 0).then(|| {
        let transactions = plural(decided, "transaction", "transactions");
        format!(", and abort {transactions} whose outcome no file shows")
    });
    let batches = match (choices.keeps_ambiguous, choices.drops_ambiguous) {
        (true, true) => " with the ambiguous batches that overlap no others",
        (true, false) => " with the batches that may not be its own",
        (false, true) => " without the batches whose offsets overlap",
        (false, false) => "",
    };
    format!("salvage {partition}{batches}{}", aborts.unwrap_or_default())
}

/// Returns the bytes that startup reads. It stops at the zeros of a preallocated segment.
fn unflushed_bytes(log: &PartitionPlan) -> u64 {
    let scanned = log.segments.iter().filter(|segment| segment.scanned);
    scanned.filter_map(|segment| segment.valid_bytes).sum()
}

/// Returns a step outside krescue that keeps valid records which the best option of `repairs` deletes from `log`.
fn less_lossy_step(log: &PartitionPlan, repairs: &PartitionRepairs, options: &GlobalOptions) -> Option<NextStep> {
    let (Verdict::Ask(ask), OnLoss::LikeKafka) = (&log.verdict, repairs.best()?.decision) else {
        return None;
    };
    let decision = format!("{}={}", repairs.partition, option_name(OnLoss::LikeKafka));
    let give_up = CommandLine::recover().decide(decision).with(options);
    if ask.reason == LossReason::SwapIncomplete && has_originals(log) {
        let kind = StepKind::MoveSwapFilesOut { dir: repairs.log_dir.join(&log.dir_name), give_up };
        return Some(NextStep::from(kind).with_finding_code(FindingCode::SwapIncomplete));
    }
    // Kafka never moves the log start offset beyond the high watermark.
    if ask.reason == LossReason::LogStartBeyondEnd && log.log_start_offset > log.high_watermark {
        let checkpoint = repairs.log_dir.join(LOG_START_CHECKPOINT);
        let kind = StepKind::CorrectLogStart { partition: log.dir_name.clone(), checkpoint, give_up };
        return Some(NextStep::from(kind).with_finding_code(FindingCode::LogStartBeyondEnd));
    }
    None
}

/// Checks that no segment was deleted for a damaged swap yet. Kafka deletes the one with the same name first.
fn has_originals(log: &PartitionPlan) -> bool {
    let mut swaps = log.findings.iter().filter(|finding| finding.code == FindingCode::SwapIncomplete);
    swaps.all(|swap| {
        let original = swap.file.as_deref().and_then(|name| name.strip_suffix(".swap"));
        log.stamps.iter().any(|stamp| Some(&*stamp.name) == original)
    })
}

/// Returns what the operator can do about damage that stays, because its salvage is refused.
fn refused_salvage_step(repairs: &PartitionRepairs) -> Option<NextStep> {
    let salvage = repairs.options.iter().find(|option| option.decision == OnLoss::Salvage)?;
    let refusal = salvage.outcome.as_ref().err()?.clone();
    let kind = StepKind::AllowSalvage { partition: repairs.dir_name.clone(), refusal };
    Some(NextStep::from(kind).with_finding_code(FindingCode::DecisionRefused))
}
