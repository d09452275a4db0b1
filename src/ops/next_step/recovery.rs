//! The next step for damaged partitions: the recovery that loses the least, unless other brokers can prevent the loss.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Advisor, Proposal, Step, by_hand};
use crate::check::step::{ClusterStep, NextStep};
use crate::format::file_name::DirName;
use crate::host::cluster::peers;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::OpError;
use crate::ops::offline::options::repair_options;
use crate::ops::offline::prepare::{Planner, Purpose};
use crate::ops::offline::repeated_options;
use crate::ops::offline::request::{Recovery, Request, Rest};
use crate::plan::loss::{Copies, LossEntry, RecordState};
use crate::plan::salvage::choices::SalvageChoices;
use crate::plan::{EvidenceSource, OnLoss, PartitionPlan, RecoveryPlan, StopState, Verdict};
use crate::present::leaders::export_command;
use crate::present::loss::{MAX_NAMES, decision, fitting_names, names_text};
use crate::present::offline::compare::damaged;
use crate::present::offline::has_steps;
use crate::present::offline::options::PartitionRepairs;
use crate::terms::CommandLine;

/// What the trials of a recovery lead to.
pub(super) enum RepairStep {
    /// The step, and what it does.
    Recover(Box<Step>, String),
    /// A salvage with decisions, which keeps more of one partition than any option of a recovery.
    Salvage(Box<Step>, String),
    /// Something outside krescue comes first, because it may keep records that the best option would lose.
    Wait(Box<Proposal>),
    Nothing,
}

impl Advisor<'_> {
    /// Returns the step that repairs the partitions of `base`, or `None` if a recovery would change no partition.
    pub(crate) fn repair(&mut self, base: Recovery) -> Option<Proposal> {
        match self.repair_step(base) {
            Ok(RepairStep::Recover(step, action) | RepairStep::Salvage(step, action)) => {
                self.propose_step(*step, &action, None)
            }
            Ok(RepairStep::Wait(proposal)) => Some(*proposal),
            Ok(RepairStep::Nothing) => None,
            Err(error) => Some(Proposal::outside(&error)),
        }
    }

    /// Compares the options of each damaged partition, and leaves them in [`Self::repairs`]. Returns the scan, and a step
    /// whose context has the donors. `base` distrusts the clean shutdown marker afterwards, if that helps.
    pub(super) fn compare_options(&mut self, base: &mut Recovery) -> Result<(Arc<RecoveryPlan>, Step), OpError> {
        let mut scan = self.scan_for(base)?;
        if !base.distrusts_marker && fails_under_marker(&scan) {
            let distrusting = Recovery { distrusts_marker: true, ..base.clone() };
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
        let sources = (&step.context, self.host);
        let mut repairs = repair_options(sources, (&scan, base), is_open, &mut self.observer)?;
        if repairs.iter().any(|partition| lost_by(partition).next().is_some())
            && let Some(donors) = self.donors()
        {
            step.context.bootstrap = Some(donors);
            let sources = (&step.context, self.host);
            repairs = repair_options(sources, (&scan, base), is_open, &mut self.observer)?;
        }
        self.repairs = repairs;
        Ok((scan, step))
    }

    pub(super) fn repair_step(&mut self, mut base: Recovery) -> Result<RepairStep, OpError> {
        let (scan, mut step) = self.compare_options(&mut base)?;
        let repairs = self.repairs.clone();
        if let Some(wait) = self.wait_for_others(repairs.iter().flat_map(lost_by), CommandLine::recover().build()) {
            return Ok(RepairStep::Wait(Box::new(wait)));
        }
        let options = repeated_options(&self.context);
        let better = repairs.iter().find_map(|partition| {
            let dir = scan.log_dirs.iter().find(|dir| dir.path == partition.log_dir)?;
            let log = (dir.partitions.iter()).find(|log| log.dir_name == partition.dir_name)?;
            by_hand::keeps_more(log, partition, &options)
        });
        if let Some(better) = better {
            return Ok(RepairStep::Wait(Box::new(better.into())));
        }
        for (_, log, partition) in damaged(&scan) {
            let ours = repairs.iter().find(|candidate| candidate.dir_name == log.dir_name);
            let best = ours.and_then(PartitionRepairs::best);
            if base.leaves_open(log)
                && needs_decided_salvage(log, ours)
                && let Some((step, action)) = self.decided_salvage((log, partition), best, SalvageChoices::default())
            {
                return Ok(RepairStep::Salvage(Box::new(step), action));
            }
        }
        let chosen = repairs.iter().filter_map(|partition| Some((partition, partition.best()?.decision)));
        let chosen: Vec<_> = chosen.collect();
        if chosen.is_empty() && !has_steps(&scan) {
            let refused = repairs.iter().find_map(by_hand::for_refused_salvage);
            return Ok(refused.map_or(RepairStep::Nothing, |next| RepairStep::Wait(Box::new(next.into()))));
        }
        let action = action(&base, &chosen) + &self.export_first(&repairs).unwrap_or_default();
        let best = chosen.iter().map(|(repairs, choice)| (repairs.partition.clone(), *choice));
        let names: Vec<_> = chosen.iter().map(|(repairs, _)| &repairs.dir_name).collect();
        if base.rest == Rest::Undecided && !base.like_kafka && fitting_names(&names, MAX_NAMES) < names.len() {
            base.rest = Rest::Found(best.clone().collect());
        }
        base.decisions.extend(best);
        step.request = Request::Recover(base);
        Ok(RepairStep::Recover(Box::new(step), action))
    }

    /// Returns the advice to save the intact records of a diverged follower, which no repair can keep in the log.
    fn export_first(&self, repairs: &[PartitionRepairs]) -> Option<String> {
        let holders = self.host.holders();
        let (name, first) = repairs.iter().find_map(|repairs| {
            lost_by(repairs).find(|loss| loss.state != RecordState::Missing && loss.other_copies == Copies::None)?;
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

    fn scan_for(&mut self, base: &Recovery) -> Result<Arc<RecoveryPlan>, OpError> {
        if let Some(scan) = &self.scan {
            return Ok(Arc::clone(scan));
        }
        crate::ops::offline::gate::check_stopped(self.host)?;
        let mut planner = Planner {
            context: &self.context,
            host: self.host,
            purpose: Purpose::Trial,
            earlier: None,
            observer: &mut self.observer,
        };
        let scan = Arc::new(planner.recovery(base)?.plan);
        Ok(Arc::clone(self.scan.insert(scan)))
    }

    /// Checks that a plan follows every decision of its step. Some options need a backup.
    pub(super) fn follows_decisions(step: &Step, plan: &RecoveryPlan) -> bool {
        let Request::Recover(recovery) = &step.request else {
            return true;
        };
        let mut decided = plan.partitions().filter_map(|log| {
            let mut decisions = recovery.decisions.iter();
            let (_, choice) = decisions.find(|(partition, _)| Some(partition) == log.topic_partition.as_ref())?;
            Some((log, *choice))
        });
        decided.all(|(log, choice)| decision(log) == Some(choice))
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
    pub(super) fn wait_for_others<'e>(
        &self,
        entries: impl Iterator<Item = &'e LossEntry>,
        command: CommandLine,
    ) -> Option<Proposal> {
        let holders = self.host.holders();
        let mut silent = BTreeSet::new();
        let mut ahead = BTreeSet::new();
        let mut names = BTreeSet::new();
        for entry in entries.filter(|entry| entry.other_copies == Copies::Unknown) {
            let name = DirName::parse(&entry.partition);
            let Some(known) = name.partition().map(&holders) else {
                continue;
            };
            let answer = known.evidence.filter(|evidence| evidence.source == EvidenceSource::Cluster);
            let ends = answer.as_ref().map_or(&[][..], |answer| &answer.ends);
            // Once another broker leads without this one, waiting for that changes nothing.
            let has_leader =
                answer.as_ref().is_some_and(|answer| ends.iter().any(|(id, _)| Some(*id) == answer.leader));
            let is_out_of_sync =
                answer.as_ref().is_some_and(|answer| answer.broker.is_some_and(|id| !answer.isr.contains(&id)));
            let follows = has_leader && is_out_of_sync;
            // A gap can be refetched as soon as an in-sync replica leads without this broker.
            let can_give_back =
                |broker| is_at_end(entry) || answer.as_ref().is_some_and(|answer| answer.isr.contains(&broker));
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
            ClusterStep::StartOthers { brokers: silent.into_iter().collect(), partitions, give_up }
        } else if !ahead.is_empty() {
            ClusterStep::AwaitLeader { brokers: ahead.into_iter().collect(), partitions, give_up }
        } else {
            return None;
        };
        Some(NextStep::from(step).with_code(NextStep::OTHER_REPLICAS).into())
    }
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
    let mut options = ours.options.iter();
    options.any(|option| option.decision == OnLoss::Salvage && option.outcome.is_err())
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

fn action(base: &Recovery, chosen: &[(&PartitionRepairs, OnLoss)]) -> String {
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
