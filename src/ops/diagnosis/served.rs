//! Checks that consumers can get the records on a running broker's disks. The verdict HEALTHY needs this check.
//!
//! Consumers miss the records of a `-stray` dir if the cluster has forgotten its topic. Kafka also makes strays after a
//! deletion or a reassignment, and those are harmless. Consumers miss records of a partition if a transaction hangs in
//! it, a transaction index is wrong, or their group's commit is beyond a *cut*, where the log was truncated.
//!
//! A partition gets no new records from a transactional producer whose coordinator has lost its last epochs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::RunningFacts;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::client::{Client, ClientError, topic_names};
use crate::disk::{RealStorage, unless_hung};
use crate::engine::{TxnIndexCheck, read_topic_id};
use crate::format::file_name::{DirName, FileKind, segment_file_name};
use crate::host::Host;
use crate::host::metadata::read_local_node;
use crate::host::ports::is_dedicated_controller;
use crate::mirror::GROUPS_TOPIC;
use crate::observe::process::OpenFileUsage;
use crate::ops::admin::abort::advice_to_export_first;
use crate::ops::admin::cluster_admin::{ClusterAdmin, subcommand_step, trial_plan};
use crate::ops::cluster::transactions::{PARTITIONS_PER_REQUEST, STATE_TOPIC, transactions_of};
use crate::ops::leaders::groups::{compare_commits, has_recent_cut};
use crate::ops::leaders::next_step::after_groups;
use crate::ops::metadata::forgotten_text;
use crate::ops::offline::{planning_options, repeated_options};
use crate::ops::prescan::list_segments;
use crate::ops::{DataOrigin, clock};
use crate::plan::preflight::SourceState;
use crate::plan::{AdminRequest, abort_command};
use crate::present::groups::{GroupReport, GroupRow};
use crate::present::text::{offset, plural, topic_list};
use crate::present::transactions::{TransactionRow, TransactionState};
use crate::route::next_step::NextStep;
use crate::terms::broker_login::{LoginOffer, general_step};
use crate::terms::{CommandLine, Offset, Timestamp, TopicPartition};

const HANGING_CODE: &str = "hanging_transaction";
/// A transaction is not checked for hanging if it was written within this many ms, and since the broker's start.
const BUSY_MS: u64 = 10_000;
/// For this many ms after a startup, the groups of all brokers are compared with a sole replica.
const AFTER_STARTUP_MS: i64 = 3_600_000;
/// The most consumer groups that are checked. Each costs one request.
const MAX_GROUPS: usize = 1000;

/// The partitions and the `-stray` dirs in the broker's log dirs.
#[derive(Default)]
pub(super) struct PartitionDirs {
    pub(super) partitions: BTreeSet<TopicPartition>,
    strays: Vec<PathBuf>,
}

impl PartitionDirs {
    /// Lists the log dirs. One that cannot be listed is left out: its own state already rules out HEALTHY.
    pub(super) fn list(host: &Host) -> Self {
        let names_in = |dir: &Path| -> Vec<String> {
            let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
            entries.filter_map(|entry| entry.file_name().into_string().ok()).collect()
        };
        let mut dirs = Self::default();
        for dir in &host.log_dirs {
            for name in unless_hung(dir, names_in).unwrap_or_default() {
                match DirName::parse(&name) {
                    parsed if parsed.is_cluster_metadata() => {}
                    DirName::Normal(partition) => {
                        dirs.partitions.insert(partition);
                    }
                    DirName::Stray(_) => dirs.strays.push(dir.join(name)),
                    _ => {}
                }
            }
        }
        dirs
    }
}

pub(super) struct ConsumerCheck {
    /// Why consumers do not get some records.
    pub(super) diagnoses: Vec<Diagnosis>,
    pub(super) state: SourceState,
}

/// Why the check is incomplete, worst first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum CheckGap {
    Failed(String),
    Denied,
    /// The broker is too old for the request, or has too many groups.
    OutOfReach,
}

impl From<ClientError> for CheckGap {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Refused { code, .. } if code.is_acl_denial() => Self::Denied,
            ClientError::Unsupported { .. } => Self::OutOfReach,
            error => Self::Failed(error.in_one_line()),
        }
    }
}

/// Looks for each fault that the top of this file names, and notes whether the cluster answered every question.
pub(super) fn check_consumers(facts: &RunningFacts<'_>) -> ConsumerCheck {
    let mut reasons = Vec::new();
    let hanging = ask_coordinators(facts, STATE_TOPIC, &mut reasons, hanging_transactions);
    let beyond = ask_coordinators(facts, GROUPS_TOPIC, &mut reasons, commits_beyond_cut);
    let epochs = may_have_lost_log_end(facts).then(|| ask_coordinators(facts, STATE_TOPIC, &mut reasons, stale_epochs));
    let gaps = [
        forgotten_topics(facts),
        wrong_txn_indexes(facts),
        describe_hanging(facts, &hanging),
        describe_commits_beyond_cut(facts, beyond),
        // A stale epoch is still found after the operator has fixed it, so it comes last and hides no other step.
        describe_stale_epochs(&epochs.unwrap_or_default()),
    ];
    let lead = "The transactions and the consumer groups were not checked";
    // A demo does not simulate every request.
    let worst_reason = if facts.context.data_origin == DataOrigin::Demo { None } else { reasons.into_iter().min() };
    let state = match worst_reason {
        None => SourceState::Read,
        Some(CheckGap::Failed(cause)) => {
            let options = planning_options(facts.context);
            let transactions = CommandLine::transactions().with(&options);
            let groups = CommandLine::groups().with(&options);
            let next = format!("Check again in a moment. If this stays, run `{transactions}` and `{groups}`.");
            SourceState::missing(format!("{lead}: {cause}."), next)
        }
        Some(CheckGap::Denied) if facts.host.login_offer() != LoginOffer::Nothing => {
            SourceState::missing(format!("{lead}, because ACLs deny that without a login."), general_step())
        }
        Some(CheckGap::Denied | CheckGap::OutOfReach) => SourceState::OutOfReach,
    };
    ConsumerCheck { diagnoses: gaps.into_iter().flatten().collect(), state }
}

/// Asks this broker a `question` about the coordinators that keep their state in `topic`, unless there are none. The
/// question gets the broker's id. If it fails, the result is empty and the cause is added to `reasons`.
fn ask_coordinators<T>(
    facts: &RunningFacts<'_>,
    topic: &str,
    reasons: &mut Vec<CheckGap>,
    question: impl AsyncFnOnce(&RunningFacts<'_>, &Client, i32, &mut Vec<CheckGap>) -> Result<Vec<T>, CheckGap>,
) -> Vec<T> {
    let host = facts.host;
    let may_exist =
        host.topics().is_zookeeper || facts.image.as_ref().is_some_and(|image| image.topic(topic).is_some());
    let has_partitions = !facts.dirs.partitions.is_empty() && !is_dedicated_controller(&host.candidate.broker);
    if !may_exist || !has_partitions {
        return Vec::new();
    }
    let Some(id) = host.node_id() else {
        return Vec::new();
    };
    // A broker at its limit of open files accepts no connection, and reporting that must not wait for a timeout.
    if facts.pid.and_then(OpenFileUsage::of_process).is_some_and(|files| files.open_count >= Some(files.soft_limit)) {
        reasons.push(CheckGap::Failed("the broker can open no more connections".to_owned()));
        return Vec::new();
    }
    let answer = facts.ask_cluster(async |live| {
        // The answer tells the client the addresses of the brokers.
        Some(match live.client.metadata(Some(&[])).await {
            Ok(_) => question(facts, &live.client, id, reasons).await,
            Err(error) => Err(error.into()),
        })
    });
    let answer = answer.unwrap_or_else(|| Err(CheckGap::Failed("the cluster did not answer".to_owned())));
    answer.unwrap_or_else(|reason| {
        reasons.push(reason);
        Vec::new()
    })
}

/// Reports the strays of topics that the metadata log has never had, although it begins at offset 0.
fn forgotten_topics(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let host = facts.host;
    let image = facts.image.as_ref()?;
    // `read_local_node` lists every partition and reads the whole metadata log, so the cheap conditions come first.
    let is_unknown = |dir: &PathBuf| read_topic_id(&RealStorage, dir).is_some_and(|id| image.topic_name(id).is_none());
    let first_segment = host.candidate.metadata_log()?.join(segment_file_name(Offset::ZERO, FileKind::Log));
    if facts.dirs.strays.is_empty() || !first_segment.exists() || !facts.dirs.strays.iter().any(is_unknown) {
        return None;
    }
    let node = read_local_node(host).ok()?;
    let topics = node.topics_before_log();
    // A migration from ZooKeeper makes strays of the dirs that earlier deletions have left.
    if topics.is_empty() || node.records.state.was_migrated() {
        return None;
    }
    let reason = forgotten_text(&topic_list(topics));
    let step = format!("Stop the broker, and keep the -stray dirs. Then run {}.", CommandLine::metadata_check());
    Some(Diagnosis::new("metadata_log", Harm::Loss, reason, step))
}

/// Reports the transaction indexes that an earlier check has found to be wrong, and that are still so.
fn wrong_txn_indexes(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let host = facts.host;
    let state_dir = host.usable_state_dir(facts.context)?;
    if !host.log_dirs.iter().any(|dir| TxnIndexCheck::has_noted_wrong_index(state_dir, dir)) {
        return None;
    }
    let wrong =
        TxnIndexCheck::from_earlier_checks(&RealStorage, &list_segments(&host.log_dirs)?, Some(state_dir)).problems;
    let partitions: BTreeSet<&str> = wrong.iter().filter_map(|problem| problem.partition.as_deref()).collect();
    if partitions.is_empty() {
        return None;
    }
    let reason = format!(
        "A transaction index of {} is missing or wrong, so consumers with read_committed can get aborted records.",
        topic_list(partitions.into_iter())
    );
    let preflight = CommandLine::preflight().with(&repeated_options(facts.context));
    let step = format!("When preflight --stop allows it, stop the broker. Then follow the steps of `{preflight}`.");
    Some(Diagnosis::new("index_corrupt", Harm::Upkeep, reason, step))
}

/// Returns the hanging transactions in the partitions of broker `id`. It asks the broker, because the files do not show
/// a transaction that began after the last roll.
async fn hanging_transactions(
    facts: &RunningFacts<'_>,
    client: &Client,
    id: i32,
    reasons: &mut Vec<CheckGap>,
) -> Result<Vec<TransactionRow>, CheckGap> {
    let partitions: Vec<_> = facts.dirs.partitions.iter().cloned().collect();
    let mut idle = Vec::new();
    for chunk in partitions.chunks(PARTITIONS_PER_REQUEST) {
        let now = clock::now();
        let is_idle = |written: Timestamp| written.0.abs_diff(now.0) > BUSY_MS || Some(written) < facts.started_at;
        for (partition, open) in client.open_transactions(id, chunk).await? {
            match open {
                Ok(open) if open.iter().any(|transaction| is_idle(transaction.last_timestamp)) => idle.push(partition),
                Err(code) if code.is_acl_denial() => reasons.push(CheckGap::Denied),
                // Another error is about a replica that is offline, or has just been removed.
                _ => {}
            }
        }
    }
    if idle.is_empty() {
        return Ok(Vec::new());
    }
    let metadata = client.metadata(Some(&topic_names(&idle))).await?;
    idle.retain(|partition| metadata.partitions.contains_key(partition));
    let mut report = transactions_of(client, &metadata, &idle).await;
    let unknown = report.rows.iter().filter(|row| row.state == TransactionState::Unknown);
    let causes = unknown
        .map(|row| (&row.partition, &row.reason))
        .chain(report.unchecked.iter().map(|(partition, why)| (partition, why)));
    reasons.extend(
        causes.map(|(partition, why)| CheckGap::Failed(format!("a transaction is open in {partition}, and {why}"))),
    );
    report.rows.retain(|row| row.state == TransactionState::Hanging);
    Ok(report.rows)
}

fn describe_hanging(facts: &RunningFacts<'_>, rows: &[TransactionRow]) -> Option<Diagnosis> {
    let context = facts.context;
    let (first, others) = rows.split_first()?;
    let partition = first.partition.clone();
    let start_offset = first.start_offset;
    let more = others_too(others.len(), "other hangs", "others hang");
    let reason = format!(
        "A transaction hangs in {partition}, so consumers with read_committed stop at offset {}.{more}",
        offset(start_offset)
    );
    if let Some(advice) = advice_to_export_first(context, first) {
        return Some(Diagnosis::new(HANGING_CODE, Harm::Outage, reason, advice));
    }
    let dashboard_step = format!("type :{}", abort_command(&partition, start_offset).arguments_text());
    let request = AdminRequest::AbortTransaction { partition, start_offset };
    let abort = subcommand_step(
        context,
        "abort the transaction, which discards its records",
        &request.arguments(),
        Some(HANGING_CODE),
    );
    let found = Diagnosis::new(HANGING_CODE, Harm::Outage, reason, format!("Plan its abort: {}", abort.command()?));
    // The abort becomes the next step only if it can be planned now.
    Some(match facts.ask_cluster(async |live| trial_plan(context, &live.client, &request).await) {
        Some(_) => with_step(found, &abort).with_dashboard_step(None, dashboard_step),
        None => found,
    })
}

fn with_step(found: Diagnosis, step: &NextStep) -> Diagnosis {
    Diagnosis { advice: step.text().unwrap_or_default(), command: step.plan_command().cloned(), ..found }
}

/// Checks whether a log may have lost its end: the broker has just started and has a partition without another replica,
/// or a plan of this host has recently truncated a log.
fn may_have_lost_log_end(facts: &RunningFacts<'_>) -> bool {
    let has_just_started = facts.started_at.is_some_and(|at| facts.now.0 - at.0 < AFTER_STARTUP_MS);
    has_just_started && facts.own_partitions().any(|(_, _, state)| state.replicas.len() == 1)
        || has_recent_cut(facts.context, facts.host.identity.cluster_id.as_deref())
}

/// Returns each transactional id whose coordinator has an older epoch than a partition of broker `id`.
///
/// A coordinator raises an epoch before any partition sees it. So the partitions are asked first, and an epoch that is
/// raised between the two requests does not look stale.
async fn stale_epochs(
    facts: &RunningFacts<'_>,
    client: &Client,
    id: i32,
    _: &mut Vec<CheckGap>,
) -> Result<Vec<String>, CheckGap> {
    let partitions: Vec<_> = facts.dirs.partitions.iter().cloned().collect();
    let mut highest_epochs = BTreeMap::new();
    for chunk in partitions.chunks(PARTITIONS_PER_REQUEST) {
        for (producer, epoch) in client.transactional_epochs(id, chunk).await? {
            let highest = highest_epochs.entry(producer).or_insert(epoch);
            *highest = epoch.max(*highest);
        }
    }
    // An empty filter would list every producer.
    if highest_epochs.is_empty() {
        return Ok(Vec::new());
    }
    let producers = highest_epochs.keys().copied().collect();
    let mut stale = Vec::new();
    for coordinator in client.broker_ids() {
        for (producer, coordinated) in client.coordinated_producers(coordinator, &producers).await? {
            if highest_epochs.get(&producer).is_some_and(|epoch| *epoch > i32::from(coordinated.epoch.0)) {
                stale.push(coordinated.transactional_id);
            }
        }
    }
    Ok(stale)
}

/// Reports the `stale` transactional ids, and advises a new id. Raising the epoch is no cure: if the coordinator's last
/// state is within a transaction, the partitions refuse the marker, and the coordinator then refuses the producer.
fn describe_stale_epochs(stale: &[String]) -> Option<Diagnosis> {
    let (id, others) = stale.split_first()?;
    let more = others_too(others.len(), "other id is affected", "other ids are affected");
    let id = id.escape_debug();
    let reason = format!(
        "Kafka refuses the writes of transactional id {id}, because its coordinator has lost the producer's last epochs.{more}"
    );
    let step = "Start the producer with a transactional.id that it has not used before.";
    Some(Diagnosis::new("producer_epoch_lost", Harm::Risk, reason, step))
}

/// Returns the commits that are beyond a truncation. It checks the groups that broker `id` coordinates, so that all
/// hosts together ask once about each group.
///
/// If a log of this host may have lost its end, the other groups' commits in this host's partitions are compared too.
async fn commits_beyond_cut(
    facts: &RunningFacts<'_>,
    client: &Client,
    id: i32,
    reasons: &mut Vec<CheckGap>,
) -> Result<Vec<GroupRow>, CheckGap> {
    let local_partitions = &facts.dirs.partitions;
    let asks_all_brokers = may_have_lost_log_end(facts);
    let others = client.broker_ids().into_iter().filter(|other| asks_all_brokers && *other != id);
    if client.why_groups_may_be_hidden().await.is_some() {
        reasons.push(CheckGap::Denied);
    }
    let mut groups = Vec::new();
    for coordinator in std::iter::once(id).chain(others) {
        for group in client.list_groups(coordinator).await? {
            if groups.len() == MAX_GROUPS {
                reasons.push(CheckGap::OutOfReach);
                break;
            }
            match client.committed_offsets(coordinator, &group.id, None).await {
                Ok(mut commits) => {
                    commits.retain(|commit| coordinator == id || local_partitions.contains(&commit.partition));
                    groups.push((group, commits));
                }
                Err(error) => reasons.push(error.into()),
            }
        }
    }
    let compared = compare_commits(facts.context, client, groups).await;
    let mut rows = compared.map_err(|error| CheckGap::Failed(error.in_one_line()))?;
    let unanswered = rows.iter().find(|row| row.log_range.is_none() && local_partitions.contains(&row.partition));
    reasons.extend(unanswered.map(|row| CheckGap::Failed(format!("no leader reports the end of {}", row.partition))));
    rows.retain(|row| row.cut.is_some());
    Ok(rows)
}

fn describe_commits_beyond_cut(facts: &RunningFacts<'_>, rows: Vec<GroupRow>) -> Option<Diagnosis> {
    let (first, others) = rows.split_first()?;
    let more = others_too(others.len(), "other commit is beyond a cut", "other commits are beyond a cut");
    let reason = format!(
        "Group {} would skip records of {}: it is committed at offset {}, but that log was cut at {}.{more}",
        first.group.escape_debug(),
        first.partition,
        offset(first.commit.offset),
        offset(first.cut?.offset)
    );
    let request = AdminRequest::ResetGroups(Vec::new());
    let plan = request.command_line().with(&planning_options(facts.context));
    let found = Diagnosis::new(NextStep::BEYOND_CUT, Harm::Risk, reason, format!("Plan its reset: {plan}"));
    let report = GroupReport { rows, missing_reasons: Vec::new(), share_groups: Vec::new(), is_from_disk: false };
    let step = facts.ask_cluster(async |live| {
        after_groups(ClusterAdmin::new(facts.context, &live.client), &report, &request).await
    });
    let found = match step {
        Some(step) => with_step(found, &step),
        None => found,
    };
    Some(found.with_dashboard_step(None, "stop the group's consumers, then type :groups --reset"))
}

/// Returns the sentence that counts the `others` with the same fault, or nothing.
fn others_too(others: usize, one: &str, many: &str) -> String {
    if others == 0 {
        return String::new();
    }
    format!(" {} too.", plural(others as u64, one, many))
}
