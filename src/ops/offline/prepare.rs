//! Turns a request for a stopped broker into a stored plan: a list of file operations for the operator to review.
//!
//! The plan is stored with its *loss account*, which lists the records that are lost after it. The repair options of a
//! damaged partition are compared by making a *trial plan* for each, which is never stored or applied.

use std::path::Path;
use std::sync::Arc;

use super::accept::plan_acceptance;
use super::account::DiskReading;
use super::backups::draft_undo;
use super::gate::{check_dirs_offline, check_stopped, check_version_before_planning};
use super::relocation::{destination, plan_balance, plan_move};
use super::salvage::{check_salvaged, donor_dir, donor_folder};
use super::spec::{
    PlanOptions, check_decisions, check_not_refused, plan_preflight_fixes, plan_spec, salvage_only_spec,
    truncation_hand_over,
};
use super::store::{PreparedPlan, dir_of_another_broker, store_plan, writable_state_dir};
use crate::disk::release_free_memory;
use crate::engine::{
    AcknowledgedCut, CleanupDraft, Decisions, DraftPlan, EarlierScan, PlanHandle, PlanSpec, PlanStore, PlanUse,
    TruncationSpec, start_plan_from,
};
use crate::format::file_name::DirName;
use crate::host::{Host, HostAccess, SearchResult, only_candidate};
use crate::ops::cleanup::{CleanupInspection, check_real_clock, depends_on_given_time, dirs_of_volume, spares_broker};
use crate::ops::metadata::{MetadataRequest, inspect_for_plan};
use crate::ops::preflight::rules::startup_problems;
use crate::ops::verify::plan_index_repair;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::cleanup::CleanupRequest;
use crate::plan::loss::LossAccount;
use crate::plan::metadata::NodeFacts;
use crate::plan::salvage::SalvageChoices;
use crate::plan::saved_scan::UnusedReason;
use crate::plan::{HandOver, OnLoss, PartitionPlan, RecoveryPlan};
use crate::present::balance::BalanceReport;
use crate::present::offline::repair_options::{OPTIONS, PartitionRepairs, compare, damaged, may_apply};
use crate::present::offline::request::{MetadataAction, RecoverRequest, Request, Rest};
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
    fn on_cleanup(&mut self, _read: &CleanupInspection, _made: &CleanupDraft) -> Result<(), OpError> {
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

/// A plan that is ready for review.
pub(crate) struct Prepared {
    pub(crate) kept: PreparedPlan,
    pub(crate) loss: LossAccount,
}

/// Refuses a request that is wrong on any broker.
pub(crate) fn check_request(context: &Context, request: &Request, purpose: PlanPurpose) -> Result<(), OpError> {
    let is_metadata_log = |partition: &TopicPartition| DirName::parse(&partition.to_string()).is_cluster_metadata();
    let never = |verb: &str| {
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
        Request::Truncate { partition, .. } if is_metadata_log(partition) => Err(never("truncates")),
        Request::Salvage(partition, _) if is_metadata_log(partition) => Err(never("salvages")),
        Request::Move { partition, .. } if is_metadata_log(partition) => {
            Err(OpError::refused("the metadata log cannot be moved")
                .hint("The broker setting metadata.log.dir decides its location."))
        }
        Request::Cleanup(_) if purpose != PlanPurpose::Review => check_real_clock(context),
        _ => Ok(()),
    }
}

/// Opens the broker that `request` is for.
pub(crate) fn open_host(context: &Context, request: &Request) -> Result<Host, OpError> {
    match request {
        Request::Metadata(..) => inspect_for_plan(context),
        Request::Fix | Request::AcceptLoss | Request::Evacuate(_) => {
            let candidate = only_candidate(SearchResult::to_check(context)?)?;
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

/// Refuses `request` if the broker's state or version rules it out.
pub(crate) fn check_before_planning(host: &Host, request: &Request, purpose: PlanPurpose) -> Result<(), OpError> {
    match request {
        Request::Cleanup(cleanup) if cleanup.beside_broker && spares_broker(host, cleanup) => {}
        Request::Cleanup(cleanup) if cleanup.beside_broker => {
            check_dirs_offline(host, &dirs_of_volume(host, cleanup.on.as_deref())?)?;
        }
        // A cleanup can be reviewed while the broker is running, and a metadata repair words its own refusal.
        Request::Cleanup(_) if purpose == PlanPurpose::Review => {}
        Request::Metadata(..) => {}
        _ => check_stopped(host)?,
    }
    match request.kind() {
        Some(kind) if purpose != PlanPurpose::Review => check_version_before_planning(host, kind),
        _ => Ok(()),
    }
}

pub(crate) struct OfflinePlanner<'a> {
    pub(crate) context: &'a Context,
    pub(crate) host: &'a Host,
    pub(crate) purpose: PlanPurpose,
    /// A scan whose results are taken for the partitions that have not changed since.
    pub(crate) earlier: Option<EarlierScan>,
    pub(crate) observer: &'a mut dyn Observer,
}

pub(crate) struct UnstoredPlan {
    pub(crate) made: DraftPlan,
    /// Whether the plan must not be stored, because it could be applied later in a state that it was not made for.
    pub(crate) is_preview: bool,
    /// The loss account, if planning has made it already.
    loss: Option<LossAccount>,
}

impl From<DraftPlan> for UnstoredPlan {
    fn from(made: DraftPlan) -> Self {
        Self { made, is_preview: false, loss: None }
    }
}

impl UnstoredPlan {
    /// Draws up the loss account and stores both. A plan that cannot be stored is returned for display.
    pub(crate) fn store(self, context: &Context, host: &Host) -> Result<Prepared, OpError> {
        let loss = (self.loss).unwrap_or_else(|| {
            DiskReading::of(context, host, &self.made.plan).account_after(context, host, &self.made.plan)
        });
        let kept = if self.is_preview { PreparedPlan::shown(self.made) } else { store_plan(context, self.made)? };
        if let (PreparedPlan::Stored(stored), Some(dir)) = (&kept, writable_state_dir(context)) {
            let store = PlanStore::new(&dir);
            store.save_change_times(stored, host.disk())?;
            store.save_loss(&stored.hash, &loss)?;
            store.save_outline(stored);
        }
        Ok(Prepared { kept, loss })
    }
}

impl OfflinePlanner<'_> {
    /// Plans `request`, and stores the plan with its loss account. Returns `None` for a balance that needs no move.
    pub(crate) fn prepare(&mut self, request: &Request) -> Result<Option<Prepared>, OpError> {
        let draft = self.plan(request)?;
        draft.map(|draft| draft.store(self.context, self.host)).transpose()
    }

    /// Plans `request`. Returns `None` for a balance that needs no move.
    pub(crate) fn plan(&mut self, request: &Request) -> Result<Option<UnstoredPlan>, OpError> {
        let context = self.context;
        let host = self.host;
        check_request(context, request, self.purpose)?;
        check_before_planning(host, request, self.purpose)?;
        let made = match request {
            Request::Recover(recovery) => {
                let made = self.decided_recovery(recovery)?;
                host.check_selection(&recovery.partitions, &made.plan)?;
                check_decisions(&recovery.decisions, &made.plan)?;
                made
            }
            Request::Truncate { partition, target, hand_over } => {
                let options = PlanOptions {
                    hand_over: truncation_hand_over(host, partition, *hand_over)?,
                    truncation: Some(TruncationSpec { targets: [(partition.clone(), *target)].into() }),
                    ..PlanOptions::default()
                };
                let made = self.scan(plan_spec(context, host, options)?)?;
                host.check_selection(std::slice::from_ref(partition), &made.plan)?;
                check_not_refused(&made.plan, "truncate", partition)?;
                made
            }
            Request::Salvage(partition, choices) => self.salvage(partition, choices)?,
            Request::Fix => {
                let facts = host.startup();
                let problems = startup_problems(host, &facts);
                plan_preflight_fixes(context, host, &facts, &problems)?
            }
            Request::RebuildIndexes(_, wrong) => plan_index_repair(context, host, wrong)?,
            Request::AcceptLoss => {
                let scan = self.scan(plan_spec(context, host, PlanOptions::default())?)?;
                let (made, loss) = plan_acceptance(context, host, &scan.plan)?;
                return Ok(Some(UnstoredPlan { loss: Some(loss), ..made.into() }));
            }
            Request::Cleanup(cleanup) => return self.cleanup(cleanup).map(Some),
            Request::Move { partition, to } => plan_move(context, host, partition, destination(host, to)?)?,
            Request::Balance { tolerance } => {
                let (report, made) = plan_balance(context, host, *tolerance)?;
                self.observer.on_balance(&report)?;
                return Ok(made.map(UnstoredPlan::from));
            }
            Request::Evacuate(request) => request.plan(self)?,
            Request::Metadata(action, sources) => {
                let node = MetadataRequest::open(context, host, sources)?;
                match action {
                    MetadataAction::Repair { refetch } => node.repair(*refetch)?,
                    MetadataAction::Rebuild => node.rebuild()?,
                    MetadataAction::SingleVoter => node.single_voter(|nodes| self.observer.on_nodes(nodes))?,
                }
            }
            Request::Undo(plan) => {
                let made = draft_undo(context, plan)?;
                match dir_of_another_broker(&made.plan, &host.log_dirs) {
                    Some(dir) => return Err(of_another_broker(plan, dir)),
                    None => made,
                }
            }
        };
        Ok(Some(made.into()))
    }

    /// Plans a recovery, even if it cannot follow some of its decisions.
    pub(crate) fn recovery(&mut self, recovery: &RecoverRequest) -> Result<DraftPlan, OpError> {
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
        spec.salvage.acknowledged = AcknowledgedCut::SalvageOrAsk;
        spec.salvage.from = recovery.from.as_deref().map(|donor| donor_folder(donor, self.host)).transpose()?;
        self.scan(spec)
    }

    fn salvage(&mut self, partition: &TopicPartition, choices: &SalvageChoices) -> Result<DraftPlan, OpError> {
        let from = choices.from.as_deref().map(|donor| donor_dir(donor, partition, self.host));
        let mut spec = salvage_only_spec(self.context, self.host, [partition.clone()].into())?;
        spec.salvage.from = from.transpose()?;
        spec.salvage.no_other_copy = choices.no_other_copy;
        spec.salvage.accepts_large_correction = choices.accepts_large_correction;
        spec.salvage.keeps_ambiguous = choices.keeps_ambiguous;
        spec.salvage.drops_ambiguous = choices.drops_ambiguous;
        spec.salvage.transactions = choices.transactions.clone();
        let made = self.scan(spec)?;
        self.host.check_selection(std::slice::from_ref(partition), &made.plan)?;
        self.observer.on_scanned(&made.plan)?;
        check_salvaged(&made.plan, partition)?;
        check_not_refused(&made.plan, "salvage", partition)?;
        Ok(made)
    }

    /// Plans a cleanup. Unless it is only reviewed or is lossless, it is refused if it frees less than was asked for.
    /// The plan is a mere preview if the broker may be using the files, or if it depends on a time that the operator
    /// gave.
    fn cleanup(&mut self, request: &CleanupRequest) -> Result<UnstoredPlan, OpError> {
        let choices = &request.choices;
        let context = self.context;
        let host = self.host;
        let (mut read, on_disk) = CleanupInspection::read_with_facts(context, host, request)?;
        release_free_memory();
        let made = read.plan(context, host)?;
        self.observer.on_cleanup(&read, &made)?;
        let shortfall = read.shortfall_text();
        drop(read);
        release_free_memory();
        let must_be_enough = self.purpose != PlanPurpose::Review && !choices.is_lossless;
        if must_be_enough && let Some(shortfall) = shortfall {
            return Err(shortfall_refusal(&shortfall, if choices.volumes.is_empty() { made.chosen.freed } else { 0 }));
        }
        let is_in_use = !host.broker_state.is_down() && !request.beside_broker;
        let account = || {
            if made.made.plan.is_outside_only() {
                LossAccount::default()
            } else {
                on_disk.account_after(context, host, &made.made.plan)
            }
        };
        Ok(UnstoredPlan {
            is_preview: is_in_use || depends_on_given_time(context, &made),
            loss: (self.purpose != PlanPurpose::Trial).then(account),
            made: made.made,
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
        sources.earlier = self.earlier.take();
        sources.foreign_dirs = spec.log_dirs.iter().filter(|dir| self.host.is_foreign_dir(dir)).cloned().collect();
        // Kafka would read every unflushed byte.
        let reads_all = spec.decisions.others == OnLoss::LikeKafka || spec.distrusts_marker;
        sources.crash_witness = if reads_all { None } else { self.host.crash_witness() };
        // A usage error tries truncations for its list of choices, and must write nothing.
        if (usage != PlanUse::Trial || spec.truncation.is_none())
            && let Some(mut store) = self.host.scan_store(self.context, &spec)
        {
            if usage == PlanUse::Apply && reads_all {
                store.ignore_saved(UnusedReason::Requested);
            }
            if usage == PlanUse::Apply {
                store.ledger.clone_from(&self.host.plan_ledger);
            }
            sources.stored = Some(store.into());
        }
        self.observer.follow(start_plan_from(spec, sources)?)
    }

    /// Plans a recovery. With [`Rest::Best`], each damaged partition without a decision gets its best option.
    fn decided_recovery(&mut self, recovery: &RecoverRequest) -> Result<DraftPlan, OpError> {
        let made = self.recovery(recovery)?;
        if recovery.rest != Rest::Best {
            return Ok(made);
        }
        let sources = (self.context, self.host);
        let repairs = repair_options(sources, (&made.plan, recovery), |log| recovery.leaves_open(log), self.observer)?;
        let best = repairs.iter().filter_map(|repairs| Some((repairs.partition.clone(), repairs.best()?.decision)));
        let mut decided = recovery.clone();
        decided.decisions.extend(best);
        if decided == *recovery {
            return Ok(made);
        }
        self.earlier = Some(EarlierScan { plan: Arc::new(made.plan), is_for_gate: self.purpose == PlanPurpose::Trial });
        self.recovery(&decided)
    }
}

fn of_another_broker(plan: &str, dir: &Path) -> OpError {
    let dir = dir.display();
    OpError::refused(format!("plan {plan} changed {dir}, which is not a log dir of this broker"))
        .code(ErrorCode::PlanMismatch)
}

fn shortfall_refusal(shortfall: &str, freed: u64) -> OpError {
    let next = if freed > 0 {
        format!("To delete what can be freed, run the command again with --free {freed}.")
    } else {
        format!("Enlarge the volume, or move a partition to another one with {}.", CommandLine::move_replica())
    };
    OpError::refused(format!("nothing was deleted. {shortfall}")).code(ErrorCode::NotEnoughSpace).hint(next)
}

/// Returns the options of the partitions of `scan` that `is_wanted`. The one that Kafka would cut the most comes first.
///
/// `base` has the choices that every trial shares.
pub(crate) fn repair_options(
    (context, host): (&Context, &Host),
    (scan, base): (&RecoveryPlan, &RecoverRequest),
    is_wanted: impl Fn(&PartitionPlan) -> bool,
    observer: &mut dyn Observer,
) -> Result<Vec<PartitionRepairs>, OpError> {
    let mut damaged = damaged(scan);
    damaged.retain(|(_, log, _)| is_wanted(log));
    let mut planner = OfflinePlanner { context, host, purpose: PlanPurpose::Trial, earlier: None, observer };
    let mut tried = Vec::new();
    for option in OPTIONS {
        let applies = damaged.iter().filter(|(_, log, _)| may_apply(option, log));
        let partitions: Vec<_> = applies.map(|(.., partition)| (*partition).clone()).collect();
        if partitions.is_empty() {
            continue;
        }
        let recovery = RecoverRequest {
            // The marker covers a whole log dir, so a trial of some partitions cannot have it.
            hand_over: base.hand_over.filter(|hand_over| *hand_over != HandOver::Clean),
            decisions: partitions.iter().map(|partition| (partition.clone(), option)).collect(),
            partitions,
            rest: Rest::Undecided,
            like_kafka: false,
            distrusts_marker: base.distrusts_marker,
            from: base.from.clone(),
        };
        tried.push((option, planner.recovery(&recovery)?.plan));
    }
    Ok(compare(&damaged, &tried, &host.holders()))
}
