//! Keeps a plan in the state dir under its hash, and matches it with the command and the broker that later apply it.
//!
//! A stored plan is applied exactly as it was shown. An option that contradicts it is an error and is never ignored.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::commands::value_of_flag;
use super::planning_options;
use super::prepare::{self, Observer, OfflinePlanner, PlanPurpose, repair_options};
use super::relocation::resolve_destination;
use crate::context::dir_list;
use crate::engine::{DraftPlan, PlanStore, StoredPlan, prune_history};
use crate::host::{BrokerCandidate, Host, HostAccess, chosen_node};
use crate::log::FindingCode;
use crate::ops::state_dir::is_usable;
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::cleanup::CleanupRequest;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::plan::salvage::TransactionOutcome;
use crate::plan::{HandOver, OnLoss, PartitionPlan, PlanKind, RecoveryPlan, TruncationTarget, Verdict};
use crate::present::command_line::{command_of, hand_over_value, short_hash};
use crate::present::offline::repair_options::option_name;
use crate::present::offline::request::{RecoverRequest, Request, UnnamedPartitions};
use crate::present::partition_text::chosen_repair;
use crate::settings::{BrokerConfig, SettingSource, Sourced};
use crate::terms::{CommandLine, Offset, TopicPartition, shell};

pub(crate) enum PreparedPlan {
    /// The plan is in the state dir and can be applied.
    Stored(Box<StoredPlan>),
    /// The plan can only be shown, for example because the session is read-only or the state dir is full.
    Preview { plan: Box<RecoveryPlan>, hash: String },
}

impl PreparedPlan {
    pub(super) fn preview(draft: DraftPlan) -> Self {
        Self::Preview { hash: draft.hash(), plan: Box::new(draft.plan) }
    }

    pub(crate) fn plan(&self) -> &RecoveryPlan {
        match self {
            Self::Stored(stored) => &stored.plan,
            Self::Preview { plan, .. } => plan,
        }
    }

    pub(crate) fn hash(&self) -> &str {
        match self {
            Self::Stored(stored) => &stored.hash,
            Self::Preview { hash, .. } => hash,
        }
    }
}

/// Returns the state dir if this session may write there and its volume has space for a plan.
pub(crate) fn writable_state_dir(context: &Context) -> Option<PathBuf> {
    let dir = &context.settings.state_dir.as_ref()?.value;
    (context.read_only_reason().is_none() && is_usable(dir)).then(|| dir.clone())
}

/// Stores a plan. Without a [`writable_state_dir`], returns it as [`PreparedPlan::Preview`].
pub(crate) fn store_plan(context: &Context, draft: DraftPlan) -> Result<PreparedPlan, OpError> {
    // This comes first, because old plans may be what fills the volume.
    if let (Some(dir), None) = (&context.settings.state_dir, context.read_only_reason()) {
        prune_history(&dir.value);
    }
    Ok(match writable_state_dir(context) {
        Some(dir) => PreparedPlan::Stored(Box::new(PlanStore::new(&dir).save(draft)?)),
        None => PreparedPlan::preview(draft),
    })
}

/// Loads the stored plan whose hash starts with `prefix`.
pub(crate) fn find_plan(context: &Context, prefix: &str) -> Result<StoredPlan, OpError> {
    Ok(PlanStore::new(&context.state_dir()?.value).find(prefix)?)
}

/// Inspects the broker that `plan` is for. If the command names no broker, and the search finds none or a different
/// one, the plan's own log dirs are inspected.
pub(crate) fn inspect_broker_of(context: &Context, plan: &RecoveryPlan) -> Result<Host, OpError> {
    let dirs = log_dirs_of(plan);
    let settings = &context.settings;
    let is_named = settings.config_file.is_some() || settings.log_dirs.is_some() || chosen_node().is_some();
    match Host::find(context, HostAccess::FILES) {
        Ok(host) if is_for_log_dirs(plan, &host.log_dirs) => Ok(host),
        Err(error) if is_named => Err(error),
        Ok(host) if is_named => Err(OpError::refused(format!(
            "the plan is for the log dirs {}, but this command names {}",
            dir_list(&dirs),
            dir_list(&host.log_dirs)
        ))
        .code(ErrorCode::PlanMismatch)
        .hint("Use the same --node, --config or --log-dirs as when the plan was made.")),
        _ => {
            let source = SettingSource::Flag { name: "--yes" };
            let broker = BrokerConfig::default_with_log_dirs(Sourced::new(dirs, source));
            let candidate = BrokerCandidate::new("the plan's log dirs", broker);
            Host::open(context, candidate, HostAccess::FILES)
        }
    }
}

/// Checks whether `plan` is for `log_dirs`, in any order. An undo omits the dirs that its original could not list, and
/// a plan for a running broker (`beside_broker`) covers only one volume.
fn is_for_log_dirs(plan: &RecoveryPlan, log_dirs: &[PathBuf]) -> bool {
    // The source of an evacuation may be out of `log.dirs` already, and a target may not be in it yet.
    if plan.evacuation().is_some() {
        return plan.log_dirs.iter().any(|dir| log_dirs.contains(&dir.path));
    }
    let is_planned = |dir: &PathBuf| plan.log_dirs.iter().any(|planned| planned.path == *dir);
    let all_exist = partition_log_dirs(plan).all(|dir| log_dirs.iter().any(|log_dir| log_dir == dir));
    let may_omit_dirs = plan.undoes.is_some() || plan.beside_broker;
    all_exist && (may_omit_dirs || log_dirs.iter().all(is_planned))
}

/// Returns the first log dir of `plan` that is not one of `log_dirs`, after resolving links.
pub(crate) fn dir_of_another_broker<'a>(plan: &'a RecoveryPlan, log_dirs: &[PathBuf]) -> Option<&'a Path> {
    let real = |dir: &Path| dir.canonicalize().unwrap_or_else(|_| dir.to_owned());
    partition_log_dirs(plan).find(|dir| !log_dirs.iter().any(|ours| real(ours) == real(dir)))
}

/// Returns the dirs of `plan` that must be in `log.dirs`. A separate `metadata.log.dir` is not.
fn partition_log_dirs(plan: &RecoveryPlan) -> impl Iterator<Item = &Path> {
    let may_be_separate = matches!(plan.act, PlanKind::Metadata(_)) && plan.log_dirs.len() > 1;
    let dirs = plan.log_dirs.iter().filter(move |dir| {
        !(may_be_separate && matches!(&dir.partitions[..], [log] if log.dir_name == METADATA_LOG_DIR))
    });
    dirs.map(|dir| dir.path.as_path())
}

pub(super) fn log_dirs_of(plan: &RecoveryPlan) -> Vec<PathBuf> {
    plan.log_dirs.iter().map(|dir| dir.path.clone()).collect()
}

/// Refuses a stored plan that `request` would not have made.
pub(crate) fn check_stored_plan(context: &Context, request: &Request, stored: &StoredPlan) -> Result<(), OpError> {
    let plan = &stored.plan;
    let require = |fits: bool| if fits { Ok(()) } else { Err(wrong_plan(context, stored, request.subcommand())) };
    match request {
        Request::Recover(recovery) => {
            check_kind(stored, PlanKind::Recover)?;
            check_hand_over(stored, recovery.hand_over)?;
            check_partitions(stored, &recovery.partitions)?;
            check_decided(stored, &recovery.decisions, recovery.like_kafka)?;
        }
        Request::Truncate { partition, target, hand_over } => {
            require(is_truncation(plan, partition, *target))?;
            check_hand_over(stored, *hand_over)?;
        }
        Request::Salvage(partition, choices) => require(is_salvage(plan, partition, &choices.transactions))?,
        Request::Fix | Request::RebuildIndexes(..) | Request::AcceptLoss => {
            check_kind(stored, PlanKind::Mend)?;
            require(plan.accepts_losses() == (*request == Request::AcceptLoss))?;
        }
        Request::Cleanup(CleanupRequest { beside_broker, .. }) => {
            require(plan.act == PlanKind::CleanUp && plan.undoes.is_none() && plan.beside_broker == *beside_broker)?;
        }
        Request::Move { partition, to } => {
            let to = resolve_destination(&inspect_broker_of(context, plan)?, to)?;
            require(is_move(plan, partition, &to))?;
        }
        Request::Balance { .. } => {
            check_kind(stored, PlanKind::Move)?;
            require(plan.evacuation().is_none())?;
        }
        Request::Evacuate(request) => require(request.could_make(plan))?,
        Request::Metadata(..) => {
            require(plan.undoes.is_none())?;
            // One command can choose among several repair methods, so a plan fits if its method is of this command.
            let is_own =
                matches!(plan.act, PlanKind::Metadata(repair) if repair.subcommand().name() == request.command_name());
            let kind = if is_own { plan.act } else { request.plan_kind().unwrap_or(plan.act) };
            check_kind(stored, kind)?;
        }
        Request::Undo(undone) => require(is_undo(plan, undone))
            .map_err(|error| error.hint("An undo is a plan of its own, so --yes takes a new hash."))?,
    }
    check_quarantine(context, stored)
}

/// Refuses a plan that another command made.
fn check_kind(stored: &StoredPlan, expected: PlanKind) -> Result<(), OpError> {
    if stored.plan.act == expected {
        return Ok(());
    }
    let kind = match stored.plan.act {
        _ if stored.plan.undoes.is_some() => "an undo",
        PlanKind::Recover => "a recovery",
        PlanKind::Truncate => "a truncation",
        PlanKind::Mend => "a set of repairs",
        PlanKind::Metadata(_) => "a repair of the metadata log",
        PlanKind::CleanUp => "a cleanup",
        PlanKind::Move => "a move",
        PlanKind::Salvage => "a salvage",
    };
    let hash = short_hash(&stored.hash);
    Err(OpError::usage(format!("plan {hash} is {kind}, which this command cannot apply"))
        .code(ErrorCode::PlanMismatch)
        .hint(format!("Give the hash to `{}` instead.", command_of(&stored.plan))))
}

fn is_truncation(plan: &RecoveryPlan, partition: &TopicPartition, target: TruncationTarget) -> bool {
    plan.undoes.is_none()
        && plans_of(plan, partition).any(|log| matches!(&log.verdict, Verdict::Truncate(cut) if cut.asked == target))
}

fn is_salvage(
    plan: &RecoveryPlan,
    partition: &TopicPartition,
    transactions: &BTreeMap<Offset, TransactionOutcome>,
) -> bool {
    let mut salvages = plans_of(plan, partition).filter_map(|log| log.verdict.salvage());
    plan.act == PlanKind::Salvage && salvages.any(|salvage| salvage.has_outcomes(transactions))
}

fn is_move(plan: &RecoveryPlan, partition: &TopicPartition, to: &Path) -> bool {
    plan.act == PlanKind::Move
        && !plan.is_balance()
        && plan.evacuation().is_none()
        && plans_of(plan, partition).any(|log| matches!(&log.verdict, Verdict::Move(relocation) if relocation.to == to))
}

/// Checks whether `plan` undoes the plan whose hash starts with `prefix`.
fn is_undo(plan: &RecoveryPlan, prefix: &str) -> bool {
    let prefix = prefix.to_ascii_lowercase();
    plan.undoes.as_ref().is_some_and(|undone| undone.starts_with(&prefix))
}

/// Returns the error for a hash that does not belong to `command`.
fn wrong_plan(context: &Context, stored: &StoredPlan, command: CommandLine) -> OpError {
    let hash = short_hash(&stored.hash);
    let words = command.arguments_text();
    OpError::usage(format!("plan {hash} was not made by `{words}`"))
        .code(ErrorCode::PlanMismatch)
        .hint(format!("Show the right plan and its hash: {}", command.with(&planning_options(context))))
}

/// Refuses a plan that differs from `--decide` or `--like-kafka`. `Verdict::Ask` marks a partition in which Kafka would
/// delete valid records, so that the operator must choose a repair.
fn check_decided(stored: &StoredPlan, decisions: &[(TopicPartition, OnLoss)], like_kafka: bool) -> Result<(), OpError> {
    for (partition, choice) in decisions {
        if !plans_of(&stored.plan, partition).any(|log| was_planned_with(log, *choice)) {
            let option = format!("--decide {}={}", shell::quote_display(&partition), option_name(*choice));
            return Err(contradiction(&option, stored, "was not made with that decision"));
        }
    }
    let is_decided =
        |log: &PartitionPlan| decisions.iter().any(|(partition, _)| log.topic_partition.as_ref() == Some(partition));
    let mut others = stored.plan.partitions().filter(|log| !is_decided(log));
    let different = others.find(|log| matches!(&log.verdict, Verdict::Ask(ask) if ask.decided != OnLoss::LikeKafka));
    if like_kafka && let Some(log) = different {
        let how = format!("does not repair {} as Kafka would", log.dir_name);
        return Err(contradiction("--like-kafka", stored, &how));
    }
    Ok(())
}

/// Checks `--decide rest=best`, which gives each damaged partition without a decision its best repair. A plan does not
/// record the repairs that it passed over, so they are compared again.
pub(crate) fn check_rest_best(
    context: &Context,
    request: &Request,
    stored: &StoredPlan,
    observer: &mut dyn Observer,
) -> Result<(), OpError> {
    let Request::Recover(recovery) = request else {
        return Ok(());
    };
    // An interrupted job has changed the files that the options were compared on.
    if recovery.unnamed != UnnamedPartitions::Best
        || stored.half_applied_partitions(&context.state_dir()?.value).is_some()
    {
        return Ok(());
    }
    let host = inspect_broker_of(context, &stored.plan)?.with_access(prepare::access_of(request));
    prepare::check_before_planning(&host, request, PlanPurpose::Review)?;
    let base = RecoverRequest { hand_over: Some(stored.plan.hand_over), ..recovery.clone() };
    let mut planner = OfflinePlanner::for_trial(context, &host, observer);
    let scan = planner.plan_recovery(&base)?.plan;
    let is_undecided = |log: &PartitionPlan| base.has_no_decision_for(log);
    let repairs = repair_options((context, &host), (&scan, &base), is_undecided, planner.observer)?;
    let decided = scan.partitions().filter_map(|log| Some((&log.dir_name, chosen_repair(log)?)));
    let best = repairs.iter().filter_map(|repairs| Some((&repairs.dir_name, repairs.best()?.decision)));
    let expected: BTreeMap<_, _> = decided.chain(best).collect();
    let different = stored.plan.partitions().find(|log| {
        is_undecided(log)
            && !matches!(log.verdict, Verdict::Skipped { .. })
            && chosen_repair(log) != expected.get(&log.dir_name).copied()
    });
    different.map_or(Ok(()), |log| {
        let how = format!("does not give {} the option that is best now", log.dir_name);
        Err(contradiction("--decide rest=best", stored, &how))
    })
}

/// Refuses another `--hand-over`, which says whether a recovery writes recovery points and a clean shutdown marker.
fn check_hand_over(stored: &StoredPlan, given: Option<HandOver>) -> Result<(), OpError> {
    let planned = stored.plan.hand_over;
    let Some(given) = given.filter(|given| *given != planned) else {
        return Ok(());
    };
    let how = format!("was made with --hand-over {}", hand_over_value(planned));
    Err(contradiction(&format!("--hand-over {}", hand_over_value(given)), stored, &how))
}

fn check_quarantine(context: &Context, stored: &StoredPlan) -> Result<(), OpError> {
    let is_given = value_of_flag(context.settings.quarantine.as_ref()).is_some();
    // A plan that moves or compacts never keeps a backup.
    let is_exempt = stored.plan.has_move() || stored.plan.has_compaction();
    if !is_given || is_exempt || context.quarantine_dir(&log_dirs_of(&stored.plan))? == stored.plan.quarantine {
        return Ok(());
    }
    let how = match &stored.plan.quarantine {
        Some(dir) => format!("keeps its backup in {}", dir.display()),
        None => "keeps no backup".to_owned(),
    };
    Err(contradiction("--quarantine", stored, &how))
}

fn check_partitions(stored: &StoredPlan, given: &[TopicPartition]) -> Result<(), OpError> {
    if given.is_empty() {
        return Ok(());
    }
    let is_selected = |log: &PartitionPlan| !matches!(log.verdict, Verdict::Skipped { .. });
    if let Some(missing) = given.iter().find(|partition| !plans_of(&stored.plan, partition).any(is_selected)) {
        return Err(contradiction("--partition", stored, &format!("does not include {missing}")));
    }
    let is_extra = |log: &&PartitionPlan| {
        is_selected(log) && log.topic_partition.as_ref().is_some_and(|partition| !given.contains(partition))
    };
    match stored.plan.partitions().find(is_extra) {
        Some(log) => Err(contradiction("--partition", stored, &format!("also includes {}", log.dir_name))),
        None => Ok(()),
    }
}

fn plans_of<'a>(plan: &'a RecoveryPlan, partition: &'a TopicPartition) -> impl Iterator<Item = &'a PartitionPlan> {
    plan.partitions().filter(move |log| log.topic_partition.as_ref() == Some(partition))
}

/// Checks whether `choice` was given for a partition, even if the plan could not follow it.
fn was_planned_with(log: &PartitionPlan, choice: OnLoss) -> bool {
    match &log.verdict {
        Verdict::Ask(ask) if ask.accepted => ask.decided == choice,
        Verdict::Salvage(_) => choice == OnLoss::Salvage,
        _ => log.findings.iter().any(|finding| finding.code == FindingCode::DecisionRefused),
    }
}

fn contradiction(option: &str, stored: &StoredPlan, how: &str) -> OpError {
    let hash = short_hash(&stored.hash);
    OpError::usage(format!("{option} contradicts plan {hash}, which {how}"))
        .code(ErrorCode::PlanMismatch)
        .hint("To apply the plan as it was shown, leave the option out.")
        .hint("To make a new plan with the option, leave out --apply and --yes.")
}
