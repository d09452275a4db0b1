//! Chooses how to recover a stopped broker with the least loss, or advises waiting for brokers that have the records.
//!
//! A damaged partition needs a *decision*, which is one of its repair options: for example, to truncate as Kafka would,
//! to refetch from the leader, or to *salvage*. A salvage rewrites the log around the damage, and can take records from
//! *donors*, which are other copies of the partition. It becomes a step of its own if it needs choices that a recovery
//! cannot make, such as the outcome of a transaction.
//!
//! An undamaged broker gets a recovery if that spares Kafka a second pass over what the check has scanned.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::repairs::RepairCandidate;
use super::{Advisor, Proposal, RequestStep};
use crate::engine::{DraftPlan, PlanHandle};
use crate::format::file_name::LOG_START_CHECKPOINT;
use crate::host::cluster::peers;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::OpError;
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::prepare::{Observer, OfflinePlanner, PlanPurpose, repair_options};
use crate::ops::offline::repeated_options;
use crate::ops::offline::salvage::refusals;
use crate::plan::loss::{LossEntry, OtherCopies, RecordState};
use crate::plan::salvage::{SalvageChoices, TransactionOutcome, count};
use crate::plan::{EvidenceSource, LossReason, OnLoss, PartitionPlan, RecoveryPlan, StopState, Verdict};
use crate::present::leaders::export_command;
use crate::present::next_step::faster_recovery;
use crate::present::offline::has_steps;
use crate::present::offline::repair_options::{PartitionRepairs, RepairOption, damaged, option_name};
use crate::present::offline::request::{RecoverRequest, Request, Rest};
use crate::present::partition_text::{MAX_NAMES, decision, fitting_names, names_text};
use crate::present::text::plural;
use crate::route::next_step::{NextStep, StepKind};
use crate::terms::{CommandLine, GlobalOptions, Offset, TopicPartition};

/// Kafka reads less than this in about the time that an operator needs to confirm a plan.
const MIN_SAVED_BYTES: u64 = 1_000_000_000;

impl Advisor<'_> {
    /// Returns the step that repairs the partitions of `base`, or `None` if a recovery would change no partition.
    pub(crate) fn repair(&mut self, base: RecoverRequest) -> Option<Proposal> {
        match self.best_repair(base) {
            Ok(Some(RepairCandidate::Untried { step, action, .. })) => self.propose_step(*step, &action, None),
            Ok(Some(RepairCandidate::Decided(proposal))) => Some(*proposal),
            Ok(None) => None,
            Err(error) => Some(Proposal::outside(&error)),
        }
    }

    /// Compares the repair options of each damaged partition, and leaves them in `self.repairs`. Returns the scan, and
    /// a step of which only the context matters: it names the donors. It sets `base.distrusts_marker` if ignoring a
    /// clean shutdown marker makes more partitions usable.
    pub(super) fn compare_options(
        &mut self,
        base: &mut RecoverRequest,
    ) -> Result<(Arc<RecoveryPlan>, RequestStep), OpError> {
        let mut scan = self.scan_for(base)?;
        if !base.distrusts_marker && fails_under_marker(&scan) {
            let distrusting = RecoverRequest { distrusts_marker: true, ..base.clone() };
            self.scan = None;
            let again = self.scan_for(&distrusting)?;
            if untrimmed(&again) < untrimmed(&scan) {
                (*base, scan) = (distrusting, again);
            }
            self.scan = Some(Arc::clone(&scan));
        }
        let base = &*base;
        let is_open = |log: &PartitionPlan| base.leaves_open(log);
        let mut step = self.step(Request::Fix);
        let mut repairs = repair_options((&step.context, self.host), (&scan, base), is_open, &mut self.observer)?;
        if repairs.iter().any(|partition| lost_by(partition).next().is_some())
            && let Some(donors) = self.donors()
        {
            step.context.bootstrap = Some(donors);
            repairs = repair_options((&step.context, self.host), (&scan, base), is_open, &mut self.observer)?;
        }
        self.repairs = repairs;
        Ok((scan, step))
    }

    /// Returns the recovery of `base`, or a salvage that keeps more of one partition than any option of a recovery.
    ///
    /// A step outside krescue comes first if it may keep records that the best option would lose.
    pub(super) fn best_repair(&mut self, mut base: RecoverRequest) -> Result<Option<RepairCandidate>, OpError> {
        let (scan, mut step) = self.compare_options(&mut base)?;
        let repairs = self.repairs.clone();
        if let Some(wait) = self.wait_for_others(repairs.iter().flat_map(lost_by), CommandLine::recover().build()) {
            return Ok(Some(wait.into()));
        }
        let options = repeated_options(&self.context);
        let better = repairs.iter().find_map(|partition| {
            let dir = scan.log_dirs.iter().find(|dir| dir.path == partition.log_dir)?;
            let log = dir.partitions.iter().find(|log| log.dir_name == partition.dir_name)?;
            keeps_more(log, partition, &options)
        });
        if let Some(better) = better {
            return Ok(Some(better.into()));
        }
        for (_, log, partition) in damaged(&scan) {
            let ours = repairs.iter().find(|candidate| candidate.dir_name == log.dir_name);
            let best = ours.and_then(PartitionRepairs::best);
            if base.leaves_open(log)
                && needs_decided_salvage(log, ours)
                && let Some((step, action)) = self.decided_salvage((log, partition), best, SalvageChoices::default())
            {
                return Ok(Some(RepairCandidate::Untried { step: Box::new(step), action, code: None }));
            }
        }
        let chosen: Vec<_> = repairs.iter().filter_map(|options| Some((options, options.best()?.decision))).collect();
        if chosen.is_empty() && !has_steps(&scan) {
            return Ok(repairs.iter().find_map(for_refused_salvage).map(RepairCandidate::from));
        }
        let action = recovery_action(&base, &chosen) + &self.export_first(&repairs).unwrap_or_default();
        let best = chosen.iter().map(|(repairs, choice)| (repairs.partition.clone(), *choice));
        let names: Vec<_> = chosen.iter().map(|(repairs, _)| &repairs.dir_name).collect();
        if base.rest == Rest::Undecided && !base.like_kafka && fitting_names(&names, MAX_NAMES) < names.len() {
            base.rest = Rest::Found(best.clone().collect());
        }
        base.decisions.extend(best);
        step.request = Request::Recover(base);
        Ok(Some(RepairCandidate::Untried { step: Box::new(step), action, code: None }))
    }

    /// Returns the advice to save the intact records of a diverged follower, which no repair can keep in the log.
    fn export_first(&self, repairs: &[PartitionRepairs]) -> Option<String> {
        let holders = self.host.holders();
        let (name, first) = repairs.iter().find_map(|repairs| {
            lost_by(repairs)
                .find(|loss| loss.state != RecordState::Missing && loss.other_copies == OtherCopies::None)?;
            Some((&repairs.dir_name, holders(&repairs.partition).proof?.same_until()))
        })?;
        let command = export_command(&repeated_options(&self.context), name, first);
        Some(format!(", after you save the records that the leader lacks ({command})"))
    }

    /// Checks whether the last search found no option for any partition, although Kafka cannot load one.
    pub(super) fn is_beyond_repair(&self) -> bool {
        self.scan.as_deref().is_some_and(|scan| scan.partitions().any(is_unloadable))
            && self.repairs.iter().all(|repairs| repairs.best().is_none())
    }

    fn scan_for(&mut self, base: &RecoverRequest) -> Result<Arc<RecoveryPlan>, OpError> {
        if let Some(scan) = &self.scan {
            return Ok(Arc::clone(scan));
        }
        check_stopped(self.host)?;
        let mut planner = OfflinePlanner {
            context: &self.context,
            host: self.host,
            purpose: PlanPurpose::Trial,
            earlier: None,
            observer: &mut self.observer,
        };
        let scan = Arc::new(planner.recovery(base)?.plan);
        Ok(Arc::clone(self.scan.insert(scan)))
    }

    /// Returns the other brokers as a value of `--bootstrap`, if they have answered although none was named.
    pub(super) fn donors(&self) -> Option<String> {
        let host = self.host;
        if self.context.bootstrap.is_some() || !host.has_cluster_answer() {
            return None;
        }
        let peers = peers(&self.context, &host.candidate, host.topics().image.as_ref()?, host.node_id()?);
        let peers: Vec<String> = peers.iter().map(ToString::to_string).collect();
        Some(peers.join(",")).filter(|list| !list.is_empty())
    }

    /// Returns the step that comes before giving up `entries`, if another broker may still have some of them.
    ///
    /// `command` gives the records up, for the case that those brokers never come back.
    ///
    /// A replica that has not answered must be started. One that has answered with a later log end must become leader.
    pub(super) fn wait_for_others<'e>(
        &self,
        entries: impl Iterator<Item = &'e LossEntry>,
        command: CommandLine,
    ) -> Option<Proposal> {
        let holders = self.host.holders();
        let mut silent = BTreeSet::new();
        let mut ahead = BTreeSet::new();
        let mut names = BTreeSet::new();
        for entry in entries.filter(|entry| entry.other_copies == OtherCopies::Unknown) {
            let Some(partition) = entry.topic_partition() else { continue };
            let known = holders(&partition);
            let answer = known.evidence.as_ref().filter(|evidence| evidence.source == EvidenceSource::Cluster);
            let ends = answer.map_or(&[][..], |answer| &answer.ends);
            // Once another broker leads without this one, waiting for that changes nothing.
            let has_leader = answer.is_some_and(|answer| ends.iter().any(|(id, _)| Some(*id) == answer.leader));
            let is_out_of_sync = answer.is_some_and(|answer| answer.broker.is_some_and(|id| !answer.isr.contains(&id)));
            let follows = has_leader && is_out_of_sync;
            // A gap can be refetched as soon as an in-sync replica leads without this broker.
            let can_give_back = |broker| is_at_end(entry) || answer.is_some_and(|answer| answer.isr.contains(&broker));
            for broker in known.others.into_iter().flatten() {
                let list = match ends.iter().find(|(id, _)| *id == broker) {
                    None => &mut silent,
                    Some(_) if follows => continue,
                    Some((_, end)) if Some(*end) > entry.first_offset && can_give_back(broker) => &mut ahead,
                    Some(_) => continue,
                };
                list.insert(broker);
                names.insert(entry.partition.as_str());
            }
        }
        let partitions = names.into_iter().map(str::to_owned).collect();
        let give_up = command.with(&repeated_options(&self.context));
        let step = if !silent.is_empty() {
            StepKind::StartOthers { brokers: silent.into_iter().collect(), partitions, give_up }
        } else if !ahead.is_empty() {
            StepKind::AwaitLeader { brokers: ahead.into_iter().collect(), partitions, give_up }
        } else {
            return None;
        };
        Some(NextStep::from(step).with_code(NextStep::OTHER_REPLICAS).into())
    }

    /// Returns the first salvage among `partitions` that works, or else what the first refused one needs.
    pub(crate) fn first_salvage(&mut self, partitions: impl Iterator<Item = TopicPartition>) -> Option<Proposal> {
        let mut refused = None;
        for partition in partitions {
            let step = self.salvage_step(&partition, SalvageChoices::default());
            match self.propose_step(step, &format!("salvage {partition}"), None) {
                Some(proposal) if proposal.step.is_some() => return Some(proposal),
                other => refused = refused.or(other),
            }
        }
        refused
    }

    /// Plans a salvage again and again, each time answering the questions for which it was refused. Returns its step
    /// and description if it keeps more records of the partition than `best`, the best option of a recovery.
    ///
    /// It aborts each transaction whose outcome is unknown. That delivers no aborted record, and a truncation would
    /// not commit the transaction either. It keeps ambiguous batches, and drops only those that overlap others.
    pub(super) fn decided_salvage(
        &mut self,
        (scanned, partition): (&PartitionPlan, &TopicPartition),
        best: Option<&RepairOption>,
        mut choices: SalvageChoices,
    ) -> Option<(RequestStep, String)> {
        let mut undecided = 0;
        let (step, plan) = loop {
            let step = self.salvage_step(partition, choices.clone());
            let mut questions = Questions { progress: &mut self.observer, transactions: BTreeSet::new(), ambiguous: 0 };
            let mut planner = OfflinePlanner {
                context: &step.context,
                host: self.host,
                purpose: PlanPurpose::Trial,
                earlier: None,
                observer: &mut questions,
            };
            if let Ok(draft) = planner.plan(&step.request) {
                break (step, draft?.made.plan);
            }
            // Decide the ambiguous batches first, because they can hold transaction markers. Try keeping them, then
            // also dropping those that overlap. If keeping them resolved no range, only drop.
            if questions.ambiguous > 0 && !choices.drops_ambiguous {
                choices.drops_ambiguous = choices.keeps_ambiguous;
                choices.keeps_ambiguous = questions.ambiguous != undecided;
                undecided = questions.ambiguous;
                continue;
            }
            // One decision can show that the producer's next transaction needs one too.
            let decided = choices.transactions.len();
            let aborts = questions.transactions.into_iter().map(|first| (first, TransactionOutcome::Abort));
            choices.transactions.extend(aborts);
            if choices.transactions.len() == decided {
                return None;
            }
        };
        let (end, salvage) = plan.partitions().find_map(|log| Some((log.log_end_offset?, log.verdict.salvage()?)))?;
        let keeps_more = best.is_none_or(|best| {
            let counted = best.lost().number().unwrap_or(0);
            // Only the salvage knows where the log ended.
            let cut = scanned.log_end_offset.filter(|offset| best.decision == OnLoss::LikeKafka && *offset < end);
            let truncated = cut.map_or(0, |offset| end.0.abs_diff(offset.0));
            // The records of an undecided transaction get no COMMIT either way.
            count(&salvage.lost_offsets()) < counted.max(truncated)
        });
        keeps_more.then(|| (step, salvage_action(partition, &choices)))
    }

    fn salvage_step(&self, partition: &TopicPartition, choices: SalvageChoices) -> RequestStep {
        let mut step = self.step(Request::Salvage(partition.clone(), choices));
        step.context.bootstrap = self.donors().or(step.context.bootstrap);
        step
    }

    /// Proposes to recover an undamaged broker if that saves time. It is optional, so no step is spent on removing an
    /// obstacle to it.
    pub(super) fn faster_than_start(&mut self) -> Option<Proposal> {
        // Only bytes whose scan is stored, or that can be skipped, save time. The recovery must read the rest, as Kafka
        // would.
        let stored = self.host.stored_scan();
        let scan = self.scan.as_ref()?;
        let recovered = || scan.partitions().filter(|log| log.verdict.is_applied());
        let skipped: u64 = recovered().map(PartitionPlan::skipped_bytes).sum();
        let saved = (stored.bytes + skipped).min(recovered().map(unflushed_bytes).sum());
        // Kafka's own recovery would truncate at any damage in the skipped batches, so no saving is too small then.
        if saved < MIN_SAVED_BYTES && skipped == 0 {
            return None;
        }
        let mut step = self.step(Request::Recover(RecoverRequest::default()));
        let plan = match self.trial(&step) {
            Err(refusal) if refusal.shortage.is_some() => {
                step = step.without_backup()?;
                self.trial(&step)
            }
            tried => tried,
        };
        plan.ok()??;
        let bytes_per_second = if skipped == 0 { stored.bytes_per_second } else { None };
        let action = faster_recovery(saved, bytes_per_second);
        Some(step.propose(&action, Some(FindingCode::UncleanStop.name())))
    }
}

/// Checks that a plan follows every decision of its step. Some options need a backup.
pub(super) fn follows_decisions(step: &RequestStep, plan: &RecoveryPlan) -> bool {
    let Request::Recover(recovery) = &step.request else { return true };
    plan.partitions().all(|log| {
        let wanted = recovery.decisions.iter().find(|(partition, _)| Some(partition) == log.topic_partition.as_ref());
        wanted.is_none_or(|(_, choice)| decision(log) == Some(*choice))
    })
}

/// Checks whether an entry is the end of a log, which a follower fetches again. It never fills a gap.
fn is_at_end(entry: &LossEntry) -> bool {
    entry.last_offset.is_none() || entry.state != RecordState::Missing
}

/// Returns what the best option of a partition loses. That can be a whole replica which no leader is proved to have.
fn lost_by(repairs: &PartitionRepairs) -> impl Iterator<Item = &LossEntry> {
    let entries = repairs.best().into_iter().flat_map(|repair| &repair.loss.entries);
    entries.filter(|entry| entry.is_data_loss())
}

/// Checks whether a recovery cannot salvage `log`, and would lose records of it or leave it unloadable.
pub(super) fn needs_decided_salvage(log: &PartitionPlan, ours: Option<&PartitionRepairs>) -> bool {
    let Some(ours) = ours.filter(|repairs| repairs.best().is_some()) else {
        return is_unloadable(log);
    };
    ours.options.iter().any(|option| option.decision == OnLoss::Salvage && option.outcome.is_err())
        && lost_by(ours).any(|entry| entry.state != RecordState::Replica)
}

/// Checks whether a partition is unusable under a clean shutdown marker, which keeps Kafka from trimming the damage.
fn fails_under_marker(scan: &RecoveryPlan) -> bool {
    let clean = scan.log_dirs.iter().filter(|dir| dir.stop == StopState::Clean);
    clean.flat_map(|dir| &dir.partitions).any(is_untrimmed)
}

/// Checks whether Kafka cannot load `log`, or would append after an incomplete batch.
pub(super) fn is_untrimmed(log: &PartitionPlan) -> bool {
    let stays = |finding: &Finding| {
        finding.code == FindingCode::TornTail && finding.severity == Severity::Loss && !finding.is_cut()
    };
    is_unloadable(log) || log.findings.iter().any(stays)
}

fn untrimmed(scan: &RecoveryPlan) -> usize {
    scan.partitions().filter(|log| is_untrimmed(log)).count()
}

fn is_unloadable(log: &PartitionPlan) -> bool {
    matches!(log.verdict, Verdict::Refused { .. })
}

fn recovery_action(base: &RecoverRequest, chosen: &[(&PartitionRepairs, OnLoss)]) -> String {
    let names: Vec<&str> = chosen.iter().map(|(repairs, _)| repairs.dir_name.as_str()).collect();
    let all = |wanted| chosen.iter().all(|(_, choice)| *choice == wanted);
    let verb = match () {
        () if all(OnLoss::Salvage) => "salvage",
        () if all(OnLoss::SetAside) => "refetch",
        () => "repair",
    };
    match (names.is_empty(), base.partitions.is_empty()) {
        (true, true) => "recover the broker".to_owned(),
        (true, false) => "recover the damaged partitions".to_owned(),
        (false, true) => format!("{verb} {} and recover the broker", names_text(&names)),
        (false, false) => format!("{verb} {}", names_text(&names)),
    }
}

/// Collects what a refused salvage asks the operator.
struct Questions<'a> {
    progress: &'a mut dyn Observer,
    /// The first offsets of the transactions whose outcome no file shows.
    transactions: BTreeSet<Offset>,
    /// The number of ranges with ambiguous batches.
    ambiguous: usize,
}

impl Observer for Questions<'_> {
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        self.progress.follow(handle)
    }

    fn on_scanned(&mut self, plan: &RecoveryPlan) -> Result<(), OpError> {
        let all = || plan.partitions().flat_map(refusals);
        self.transactions = all().filter_map(|finding| finding.offset).collect();
        self.ambiguous = all().filter(|finding| finding.position.is_some()).count();
        Ok(())
    }
}

fn salvage_action(partition: &TopicPartition, choices: &SalvageChoices) -> String {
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

/// Returns a step that keeps valid records which the best option of `repairs` deletes. `log` is their scan.
///
/// `options` are the global options of a command.
fn keeps_more(log: &PartitionPlan, repairs: &PartitionRepairs, options: &GlobalOptions) -> Option<NextStep> {
    let (Verdict::Ask(ask), OnLoss::LikeKafka) = (&log.verdict, repairs.best()?.decision) else {
        return None;
    };
    let decision = format!("{}={}", repairs.partition, option_name(OnLoss::LikeKafka));
    let give_up = CommandLine::recover().decide(decision).with(options);
    if ask.reason == LossReason::SwapIncomplete && has_originals(log) {
        let step = StepKind::MoveSwapFilesOut { dir: repairs.log_dir.join(&log.dir_name), give_up };
        return Some(NextStep::from(step).about(FindingCode::SwapIncomplete));
    }
    // Kafka never moves the log start offset beyond the high watermark.
    if ask.reason == LossReason::LogStartBeyondEnd && log.log_start_offset > log.high_watermark {
        let checkpoint = repairs.log_dir.join(LOG_START_CHECKPOINT);
        let step = StepKind::CorrectLogStart { partition: log.dir_name.clone(), checkpoint, give_up };
        return Some(NextStep::from(step).about(FindingCode::LogStartBeyondEnd));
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
fn for_refused_salvage(repairs: &PartitionRepairs) -> Option<NextStep> {
    let salvage = repairs.options.iter().find(|option| option.decision == OnLoss::Salvage)?;
    let refusal = salvage.outcome.as_ref().err()?.clone();
    let step = StepKind::AllowSalvage { partition: repairs.dir_name.clone(), refusal };
    Some(NextStep::from(step).about(FindingCode::DecisionRefused))
}
