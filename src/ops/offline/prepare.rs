//! Turns a request for a stopped broker into a stored plan: a list of file operations for the operator to review.
//!
//! The plan is stored with its *loss account*, which lists the records that are lost after it. The repair options of a
//! damaged partition are compared by making a *trial plan* for each, which is never stored or applied. The *hand-over*
//! is what a plan writes last so that Kafka rescans less: new recovery points, and possibly a clean shutdown marker.

use std::sync::Arc;

use super::accept::plan_acceptance;
use super::account::DiskReading;
use super::backups::draft_undo;
use super::gate::{check_dirs_offline, check_stopped, check_version_before_planning};
use super::relocation::{plan_balance, plan_move, resolve_destination};
use super::salvage::{check_salvaged, recovery_donor_dir, salvage_donor_dir};
use super::spec::{
    PlanOptions, check_decisions, check_not_refused, plan_preflight_fixes, plan_spec, salvage_only_spec,
    truncation_hand_over,
};
use super::store::{PreparedPlan, dir_of_another_broker, store_plan, writable_state_dir};
use crate::disk::release_free_memory;
use crate::engine::{
    AcknowledgedCut, CleanupDraft, Decisions, DraftPlan, EarlierScan, PlanHandle, PlanSpec, PlanStore, PlanUse,
    TruncationSpec, start_plan_with_sources,
};
use crate::host::{Host, HostAccess, SearchResult, only_candidate};
use crate::ops::cleanup::{CleanupInspection, check_real_clock, depends_on_given_time, dirs_of_volume, spares_broker};
use crate::ops::metadata::{MetadataPlanner, inspect_for_plan};
use crate::ops::preflight::rules::startup_problems;
use crate::ops::verify::{is_metadata_log, plan_index_repair};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::cleanup::CleanupRequest;
use crate::plan::loss::LossAccount;
use crate::plan::metadata::NodeFacts;
use crate::plan::salvage::SalvageChoices;
use crate::plan::saved_scan::UnusedReason;
use crate::plan::{HandOver, OnLoss, PartitionPlan, RecoveryPlan};
use crate::present::balance::BalanceReport;
use crate::present::offline::repair_options::{
    OPTIONS, PartitionRepairs, compare_repairs, damaged_partitions, is_worth_trial,
};
use crate::present::offline::request::{MetadataAction, RecoverRequest, Request, UnnamedPartitions};
use crate::terms::{CommandLine, TopicPartition};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PlanPurpose {
    /// The operator reviews the plan, and may apply it later.
    Review,
    /// The plan is applied next, so anything that is known to prevent that refuses it before the scan.
    Apply,
    /// krescue only wants to know whether the plan would work. Nothing is written, not even to the state dir.
    Trial,
}

/// Follows the making of a plan. A front end shows what it needs of that.
pub(crate) trait Observer {
    /// Waits for a scan.
    fn follow(&mut self, handle: PlanHandle) -> Result<DraftPlan, OpError> {
        handle.events().iter().for_each(drop);
        Ok(handle.join()?)
    }

    /// Takes the result of a scan, before it is checked against the request.
    fn on_scanned(&mut self, _plan: &RecoveryPlan) -> Result<(), OpError> {
        Ok(())
    }

    /// Takes what a cleanup could delete, and what it chose.
    fn on_cleanup(&mut self, _inspection: &CleanupInspection, _draft: &CleanupDraft) -> Result<(), OpError> {
        Ok(())
    }

    fn on_balance(&mut self, _report: &BalanceReport) -> Result<(), OpError> {
        Ok(())
    }

    /// Takes the nodes of a quorum, the one with the newest log first.
    fn on_nodes(&mut self, _nodes: &[&NodeFacts]) -> Result<(), OpError> {
        Ok(())
    }
}

pub(crate) struct Unobserved;

impl Observer for Unobserved {}

pub(crate) struct ReviewablePlan {
    pub(crate) prepared: PreparedPlan,
    pub(crate) loss: LossAccount,
}

/// Refuses a request that is wrong on any broker.
pub(crate) fn check_request(context: &Context, request: &Request, purpose: PlanPurpose) -> Result<(), OpError> {
    let never_allowed = |verb: &str| {
        OpError::refused(format!("krescue never {verb} the metadata log"))
            .hint(format!("`{}` names the repair for it.", CommandLine::metadata_check()))
    };
    match request {
        Request::Recover(recovery)
            if recovery.hand_over == Some(HandOver::Clean) && !recovery.partitions.is_empty() =>
        {
            Err(OpError::usage("--hand-over clean cannot be combined with --partition")
                .hint("A clean shutdown marker covers a whole log dir. Leave out one of the two options."))
        }
        Request::Truncate { partition, .. } if is_metadata_log(partition) => Err(never_allowed("truncates")),
        Request::Salvage(partition, _) if is_metadata_log(partition) => Err(never_allowed("salvages")),
        Request::Move { partition, .. } if is_metadata_log(partition) => {
            Err(OpError::refused("the metadata log cannot be moved")
                .hint("The broker setting metadata.log.dir decides its location."))
        }
        Request::Cleanup(_) if purpose != PlanPurpose::Review => check_real_clock(context),
        _ => Ok(()),
    }
}

pub(crate) fn open_host(context: &Context, request: &Request) -> Result<Host, OpError> {
    match request {
        Request::Metadata(..) => inspect_for_plan(context),
        Request::Fix | Request::AcceptLoss | Request::Evacuate(_) => {
            let candidate = only_candidate(SearchResult::find_leniently(context)?)?;
            Host::open_in_any_state(context, candidate, access_of(request))
        }
        _ => Host::find(context, access_of(request)),
    }
}

/// Returns what the plan of `request` may read.
pub(crate) fn access_of(request: &Request) -> HostAccess {
    match request {
        Request::Cleanup(_) => HostAccess::PLAN_WITH_METADATA,
        Request::Metadata(..) | Request::Undo(_) => HostAccess::FILES,
        _ => HostAccess::PLAN,
    }
}

/// Refuses `request` if the broker's state or version rules it out. A cleanup `beside_broker` lets the broker run. It
/// must delete no file of Kafka (`spares_broker`), or only in log dirs that are offline.
pub(crate) fn check_before_planning(host: &Host, request: &Request, purpose: PlanPurpose) -> Result<(), OpError> {
    match request {
        Request::Cleanup(cleanup) if cleanup.beside_broker && spares_broker(host, cleanup) => {}
        Request::Cleanup(cleanup) if cleanup.beside_broker => {
            check_dirs_offline(host, &dirs_of_volume(host, cleanup.volume_dir.as_deref())?)?;
        }
        // A cleanup can be reviewed while the broker is running, and a metadata repair has its own refusal.
        Request::Cleanup(_) if purpose == PlanPurpose::Review => {}
        Request::Metadata(..) => {}
        _ => check_stopped(host)?,
    }
    match request.plan_kind() {
        Some(kind) if purpose != PlanPurpose::Review => check_version_before_planning(host, kind),
        _ => Ok(()),
    }
}

/// Makes the plan of any request that changes a broker's files.
pub(crate) struct OfflinePlanner<'a> {
    pub(crate) context: &'a Context,
    pub(crate) host: &'a Host,
    pub(crate) purpose: PlanPurpose,
    /// A scan whose results are taken for the partitions that have not changed since.
    pub(crate) earlier_scan: Option<EarlierScan>,
    pub(crate) observer: &'a mut dyn Observer,
}

pub(crate) struct UnstoredPlan {
    pub(crate) draft: DraftPlan,
    /// Whether the plan must not be stored, because it could be applied later in a state that it was not made for.
    pub(crate) is_preview: bool,
    /// The loss account, if planning has made it already.
    loss: Option<LossAccount>,
}

impl From<DraftPlan> for UnstoredPlan {
    fn from(draft: DraftPlan) -> Self {
        Self { draft, is_preview: false, loss: None }
    }
}

impl UnstoredPlan {
    /// Draws up the loss account and stores both. A plan that cannot be stored is returned for display.
    pub(crate) fn store(self, context: &Context, host: &Host) -> Result<ReviewablePlan, OpError> {
        let plan = &self.draft.plan;
        let loss =
            self.loss.unwrap_or_else(|| DiskReading::read(context, host, plan).account_after(context, host, plan));
        let prepared =
            if self.is_preview { PreparedPlan::preview(self.draft) } else { store_plan(context, self.draft)? };
        if let (PreparedPlan::Stored(stored), Some(dir)) = (&prepared, writable_state_dir(context)) {
            let store = PlanStore::new(&dir);
            store.save_change_times(stored, host.disk())?;
            store.save_loss(&stored.hash, &loss)?;
            store.save_outline(stored);
        }
        Ok(ReviewablePlan { prepared, loss })
    }
}

impl<'a> OfflinePlanner<'a> {
    /// Returns a planner that writes nothing and has no earlier scan.
    pub(crate) fn for_trial(context: &'a Context, host: &'a Host, observer: &'a mut dyn Observer) -> Self {
        Self { context, host, purpose: PlanPurpose::Trial, earlier_scan: None, observer }
    }

    /// Plans `request`, and stores the plan with its loss account. Returns `None` for a balance that needs no move.
    pub(crate) fn prepare(&mut self, request: &Request) -> Result<Option<ReviewablePlan>, OpError> {
        let draft = self.plan(request)?;
        draft.map(|draft| draft.store(self.context, self.host)).transpose()
    }

    /// Plans `request`. Returns `None` for a balance that needs no move.
    pub(crate) fn plan(&mut self, request: &Request) -> Result<Option<UnstoredPlan>, OpError> {
        let context = self.context;
        let host = self.host;
        check_request(context, request, self.purpose)?;
        check_before_planning(host, request, self.purpose)?;
        let draft = match request {
            Request::Recover(recovery) => {
                let draft = self.decided_recovery(recovery)?;
                host.check_selected_in_plan(&recovery.partitions, &draft.plan)?;
                check_decisions(&recovery.decisions, &draft.plan)?;
                draft
            }
            Request::Truncate { partition, target, hand_over } => {
                let options = PlanOptions {
                    hand_over: truncation_hand_over(host, partition, *hand_over)?,
                    truncation: Some(TruncationSpec { targets: [(partition.clone(), *target)].into() }),
                    ..PlanOptions::default()
                };
                let draft = self.scan(plan_spec(context, host, options)?)?;
                host.check_selected_in_plan(std::slice::from_ref(partition), &draft.plan)?;
                check_not_refused(&draft.plan, "truncate", partition)?;
                draft
            }
            Request::Salvage(partition, choices) => self.salvage(partition, choices)?,
            Request::Fix => {
                let facts = host.startup_facts();
                let problems = startup_problems(host, &facts);
                plan_preflight_fixes(context, host, &facts, &problems)?
            }
            Request::RebuildIndexes(_, wrong) => plan_index_repair(context, host, wrong)?,
            Request::AcceptLoss => {
                let scan = self.scan(plan_spec(context, host, PlanOptions::default())?)?;
                let (draft, loss) = plan_acceptance(context, host, &scan.plan)?;
                return Ok(Some(UnstoredPlan { loss: Some(loss), ..draft.into() }));
            }
            Request::Cleanup(cleanup) => return self.cleanup(cleanup).map(Some),
            Request::Move { partition, to } => plan_move(context, host, partition, resolve_destination(host, to)?)?,
            Request::Balance { tolerance } => {
                let (report, draft) = plan_balance(context, host, *tolerance)?;
                self.observer.on_balance(&report)?;
                return Ok(draft.map(UnstoredPlan::from));
            }
            Request::Evacuate(request) => request.plan(self)?,
            Request::Metadata(action, sources) => {
                let node = MetadataPlanner::open(context, host, sources)?;
                match action {
                    MetadataAction::Repair { refetch } => node.repair(*refetch)?,
                    MetadataAction::Rebuild => node.rebuild()?,
                    MetadataAction::SingleVoter => node.single_voter(|nodes| self.observer.on_nodes(nodes))?,
                }
            }
            Request::Undo(plan) => {
                let draft = draft_undo(context, plan)?;
                if let Some(dir) = dir_of_another_broker(&draft.plan, &host.log_dirs) {
                    let text = format!("plan {plan} changed {}, which is not a log dir of this broker", dir.display());
                    return Err(OpError::refused(text).code(ErrorCode::PlanMismatch));
                }
                draft
            }
        };
        Ok(Some(draft.into()))
    }

    /// Plans a recovery, even if it cannot follow some of its decisions.
    pub(crate) fn plan_recovery(&mut self, recovery: &RecoverRequest) -> Result<DraftPlan, OpError> {
        let selected = recovery.partitions.iter().cloned();
        let options = PlanOptions {
            hand_over: recovery.effective_hand_over(),
            selection: (!recovery.partitions.is_empty()).then(|| selected.collect()),
            decisions: Decisions {
                others: if recovery.like_kafka { OnLoss::LikeKafka } else { OnLoss::Ask },
                by_partition: recovery.decisions.iter().cloned().collect(),
                ..Decisions::default()
            },
            distrusts_marker: recovery.distrusts_marker,
            truncation: None,
        };
        let mut spec = plan_spec(self.context, self.host, options)?;
        // A damaged last batch below the high watermark is salvaged if that loses nothing, or else needs a decision.
        spec.salvage.on_acknowledged_cut = AcknowledgedCut::SalvageOrAsk;
        spec.salvage.from = recovery.from.as_deref().map(|donor| recovery_donor_dir(donor, self.host)).transpose()?;
        self.scan(spec)
    }

    fn salvage(&mut self, partition: &TopicPartition, choices: &SalvageChoices) -> Result<DraftPlan, OpError> {
        let from = choices.from.as_deref().map(|donor| salvage_donor_dir(donor, partition, self.host));
        let mut spec = salvage_only_spec(self.context, self.host, [partition.clone()].into())?;
        spec.salvage.from = from.transpose()?;
        spec.salvage.no_other_copy = choices.no_other_copy;
        spec.salvage.accepts_large_correction = choices.accepts_large_correction;
        spec.salvage.keeps_ambiguous = choices.keeps_ambiguous;
        spec.salvage.drops_ambiguous = choices.drops_ambiguous;
        spec.salvage.transactions = choices.transactions.clone();
        let draft = self.scan(spec)?;
        self.host.check_selected_in_plan(std::slice::from_ref(partition), &draft.plan)?;
        self.observer.on_scanned(&draft.plan)?;
        check_salvaged(&draft.plan, partition)?;
        check_not_refused(&draft.plan, "salvage", partition)?;
        Ok(draft)
    }

    /// Plans a cleanup. Unless it is only reviewed or is lossless, it is refused if it frees less than was asked for.
    /// The plan is a mere preview if the broker may be using the files, or if it depends on a time that the operator
    /// gave.
    fn cleanup(&mut self, request: &CleanupRequest) -> Result<UnstoredPlan, OpError> {
        let choices = &request.choices;
        let context = self.context;
        let host = self.host;
        let (mut inspection, on_disk) = CleanupInspection::read_with_disk_reading(context, host, request)?;
        release_free_memory();
        let cleanup = inspection.plan(context, host)?;
        self.observer.on_cleanup(&inspection, &cleanup)?;
        let shortfall = inspection.shortfall_text();
        drop(inspection);
        release_free_memory();
        let must_be_enough = self.purpose != PlanPurpose::Review && !choices.is_lossless;
        if must_be_enough && let Some(shortfall) = shortfall {
            // The refusal suggests `--free` with this amount, but not if the plan frees further `volumes` too.
            let freed = if choices.volumes.is_empty() { cleanup.chosen.freed } else { 0 };
            return Err(shortfall_refusal(&shortfall, freed));
        }
        let is_in_use = !host.broker_state.is_down() && !request.beside_broker;
        let plan = &cleanup.made.plan;
        let account =
            || if plan.is_outside_only() { LossAccount::default() } else { on_disk.account_after(context, host, plan) };
        Ok(UnstoredPlan {
            is_preview: is_in_use || depends_on_given_time(context, &cleanup),
            loss: (self.purpose != PlanPurpose::Trial).then(account),
            draft: cleanup.made,
        })
    }

    /// Reads the batches that `spec` asks for.
    pub(crate) fn scan(&mut self, mut spec: PlanSpec) -> Result<DraftPlan, OpError> {
        spec.state_dir = writable_state_dir(self.context);
        let usage = if self.purpose == PlanPurpose::Trial { PlanUse::Trial } else { PlanUse::Apply };
        if usage == PlanUse::Trial {
            spec.state_dir = None;
            spec.records_damage = false;
        }
        let mut sources = self.host.plan_sources(usage);
        sources.earlier_scan = self.earlier_scan.take();
        sources.foreign_dirs = spec.log_dirs.iter().filter(|dir| self.host.lacks_kafka_files(dir)).cloned().collect();
        // A `crash_witness` is evidence that only the process has crashed, which lets a plan skip batches. A plan that
        // imitates Kafka or distrusts the clean shutdown marker must skip none.
        let reads_all = spec.decisions.others == OnLoss::LikeKafka || spec.distrusts_marker;
        sources.crash_witness = if reads_all { None } else { self.host.crash_witness() };
        // `truncate` without a target lists its choices by trial truncations. That usage error must save no scan.
        let is_trial_truncation = usage == PlanUse::Trial && spec.truncation.is_some();
        if !is_trial_truncation && let Some(mut store) = self.host.scan_store(self.context, &spec) {
            if usage == PlanUse::Apply {
                if reads_all {
                    store.ignore_saved(UnusedReason::Requested);
                }
                store.ledger.clone_from(&self.host.plan_ledger);
            }
            sources.stored_scans = Some(store.into());
        }
        self.observer.follow(start_plan_with_sources(spec, sources)?)
    }

    /// Plans a recovery. With [`UnnamedPartitions::Best`], each damaged partition without a decision gets its best option.
    fn decided_recovery(&mut self, recovery: &RecoverRequest) -> Result<DraftPlan, OpError> {
        let draft = self.plan_recovery(recovery)?;
        if recovery.unnamed != UnnamedPartitions::Best {
            return Ok(draft);
        }
        let sources = (self.context, self.host);
        let repairs =
            repair_options(sources, (&draft.plan, recovery), |log| recovery.has_no_decision_for(log), self.observer)?;
        let best = repairs.iter().filter_map(|repairs| Some((repairs.partition.clone(), repairs.best()?.decision)));
        let mut decided = recovery.clone();
        decided.decisions.extend(best);
        if decided == *recovery {
            return Ok(draft);
        }
        // `is_for_gate` reuses the scan without listing the partitions again. Only a plan that is never applied may.
        let is_for_gate = self.purpose == PlanPurpose::Trial;
        self.earlier_scan = Some(EarlierScan { plan: Arc::new(draft.plan), is_for_gate });
        self.plan_recovery(&decided)
    }
}

fn shortfall_refusal(shortfall: &str, freed: u64) -> OpError {
    let next = if freed > 0 {
        format!("To delete what can be freed, run the command again with --free {freed}.")
    } else {
        format!("Enlarge the volume, or move a partition to another one with {}.", CommandLine::move_replica())
    };
    OpError::refused(format!("nothing was deleted. {shortfall}")).code(ErrorCode::NotEnoughSpace).hint(next)
}

/// Returns the repair options of each damaged partition of `scan` that `is_wanted`, by making a trial plan for each
/// option. The partition that Kafka would cut the most comes first. `base` has the choices that all trials share.
pub(crate) fn repair_options(
    (context, host): (&Context, &Host),
    (scan, base): (&RecoveryPlan, &RecoverRequest),
    is_wanted: impl Fn(&PartitionPlan) -> bool,
    observer: &mut dyn Observer,
) -> Result<Vec<PartitionRepairs>, OpError> {
    let mut damaged = damaged_partitions(scan);
    damaged.retain(|(_, log, _)| is_wanted(log));
    let mut planner = OfflinePlanner::for_trial(context, host, observer);
    let mut trials = Vec::new();
    for option in OPTIONS {
        let applies = damaged.iter().filter(|(_, log, _)| is_worth_trial(option, log));
        let partitions: Vec<_> = applies.map(|(.., partition)| (*partition).clone()).collect();
        if partitions.is_empty() {
            continue;
        }
        let recovery = RecoverRequest {
            // A clean shutdown marker covers a whole log dir, so a trial of some partitions cannot have it.
            hand_over: base.hand_over.filter(|hand_over| *hand_over != HandOver::Clean),
            decisions: partitions.iter().map(|partition| (partition.clone(), option)).collect(),
            partitions,
            unnamed: UnnamedPartitions::Undecided,
            like_kafka: false,
            distrusts_marker: base.distrusts_marker,
            from: base.from.clone(),
        };
        trials.push((option, planner.plan_recovery(&recovery)?.plan));
    }
    Ok(compare_repairs(&damaged, &trials, &host.holders_lookup()))
}
