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
use crate::engine::{TxnIndexCheck, topic_id};
use crate::format::file_name::{DirName, FileKind, segment_file_name};
use crate::host::Host;
use crate::host::metadata::read_node;
use crate::host::ports::is_dedicated_controller;
use crate::mirror::GROUPS_TOPIC;
use crate::observe::process::OpenFileUsage;
use crate::ops::admin::abort::export_first;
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

const HANGING: &str = "hanging_transaction";
/// The coordinators are not asked about a transaction that this process of the broker has written to within this many ms.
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

pub(super) struct Served {
    /// Why consumers do not get some records.
    pub(super) gaps: Vec<Diagnosis>,
    /// Whether the comparison was complete.
    pub(super) state: SourceState,
}

/// Why a comparison is incomplete, worst first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Doubt {
    Failed(String),
    Denied,
    /// The broker is too old for the request, or has too many groups.
    OutOfReach,
}

impl From<ClientError> for Doubt {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Refused { code, .. } if code.is_denial() => Self::Denied,
            ClientError::Unsupported { .. } => Self::OutOfReach,
            error => Self::Failed(error.in_one_line()),
        }
    }
}

/// Looks for each fault that the top of this file names, and notes whether the cluster answered every question.
pub(super) fn compare(facts: &RunningFacts<'_>) -> Served {
    let mut doubts = Vec::new();
    let hanging = ask(facts, STATE_TOPIC, &mut doubts, hanging_transactions);
    let beyond = ask(facts, GROUPS_TOPIC, &mut doubts, commits_beyond_cut);
    let epochs = if may_have_lost(facts) { ask(facts, STATE_TOPIC, &mut doubts, stale_epochs) } else { Vec::new() };
    let gaps = [
        forgotten_topics(facts),
        wrong_txn_indexes(facts),
        describe_hanging(facts, &hanging),
        describe_beyond(facts, beyond),
        // A stale epoch is still found after the operator has fixed it, so it comes last and hides no other step.
        describe_stale(&epochs),
    ];
    let unchecked = "The transactions and the consumer groups were not checked";
    let state = match doubts.into_iter().min() {
        // A demo does not simulate every request.
        _ if facts.context.whose == DataOrigin::Demo => SourceState::Read,
        None => SourceState::Read,
        Some(Doubt::Failed(cause)) => {
            let options = planning_options(facts.context);
            let transactions = CommandLine::transactions().with(&options);
            let groups = CommandLine::groups().with(&options);
            let next = format!("Check again in a moment. If this stays, run `{transactions}` and `{groups}`.");
            SourceState::missing(format!("{unchecked}: {cause}."), next)
        }
        Some(Doubt::Denied) if facts.host.login_offer() != LoginOffer::Nothing => {
            SourceState::missing(format!("{unchecked}, because ACLs deny that without a login."), general_step())
        }
        Some(Doubt::Denied | Doubt::OutOfReach) => SourceState::OutOfReach,
    };
    Served { gaps: gaps.into_iter().flatten().collect(), state }
}

/// Asks this broker a `question` about the coordinators that keep their state in `topic`, unless there are none.
fn ask<T>(
    facts: &RunningFacts<'_>,
    topic: &str,
    doubts: &mut Vec<Doubt>,
    question: impl AsyncFnOnce(&RunningFacts<'_>, &Client, i32, &mut Vec<Doubt>) -> Result<Vec<T>, Doubt>,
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
    if facts.pid.and_then(OpenFileUsage::of).is_some_and(|files| files.open >= Some(files.soft_limit)) {
        doubts.push(Doubt::Failed("the broker can open no more connections".to_owned()));
        return Vec::new();
    }
    let answer = facts.ask(async |live| {
        // The answer tells the client the addresses of the brokers.
        Some(match live.client.metadata(Some(&[])).await {
            Ok(_) => question(facts, &live.client, id, doubts).await,
            Err(error) => Err(error.into()),
        })
    });
    let answer = answer.unwrap_or_else(|| Err(Doubt::Failed("the cluster did not answer".to_owned())));
    answer.unwrap_or_else(|doubt| {
        doubts.push(doubt);
        Vec::new()
    })
}

/// Reports the strays of topics that the metadata log has never had, although it begins with the cluster's first record.
fn forgotten_topics(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let host = facts.host;
    let image = facts.image.as_ref()?;
    // The proof lists every partition and reads the whole metadata log, so the cheap conditions come first.
    let is_unknown = |dir: &PathBuf| topic_id(&RealStorage, dir).is_some_and(|id| image.topic_name(id).is_none());
    let first_segment = host.candidate.metadata_log()?.join(segment_file_name(Offset::ZERO, FileKind::Log));
    if facts.dirs.strays.is_empty() || !first_segment.exists() || !facts.dirs.strays.iter().any(is_unknown) {
        return None;
    }
    let node = read_node(host).ok()?;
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
    if !host.log_dirs.iter().any(|dir| TxnIndexCheck::has_found_wrong(state_dir, dir)) {
        return None;
    }
    let wrong = TxnIndexCheck::remembered(&RealStorage, &list_segments(&host.log_dirs)?, Some(state_dir)).problems;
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
    doubts: &mut Vec<Doubt>,
) -> Result<Vec<TransactionRow>, Doubt> {
    let held: Vec<_> = facts.dirs.partitions.iter().cloned().collect();
    let mut idle = Vec::new();
    for some in held.chunks(PARTITIONS_PER_REQUEST) {
        let now = clock::now();
        let is_idle = |written: Timestamp| written.0.abs_diff(now.0) > BUSY_MS || Some(written) < facts.started_at;
        for (partition, open) in client.open_transactions(id, some).await? {
            match open {
                Ok(open) if open.iter().any(|transaction| is_idle(transaction.last_timestamp)) => idle.push(partition),
                Err(code) if code.is_denial() => doubts.push(Doubt::Denied),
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
    doubts.extend(
        causes.map(|(partition, why)| Doubt::Failed(format!("a transaction is open in {partition}, and {why}"))),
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
    if let Some(advice) = export_first(context, first) {
        return Some(Diagnosis::new(HANGING, Harm::Outage, reason, advice));
    }
    let typed = format!("type :{}", abort_command(&partition, start_offset).arguments_text());
    let request = AdminRequest::AbortTransaction { partition, start_offset };
    let abort = subcommand_step(
        context,
        "abort the transaction, which discards its records",
        &request.arguments(),
        Some(HANGING),
    );
    let found = Diagnosis::new(HANGING, Harm::Outage, reason, format!("Plan its abort: {}", abort.command()?));
    Some(match facts.ask(async |live| trial_plan(context, &live.client, &request).await) {
        Some(_) => with_step(found, &abort).on_screen(None, typed),
        None => found,
    })
}

/// Replaces the advice of `found` with the text and the command of `step`.
fn with_step(found: Diagnosis, step: &NextStep) -> Diagnosis {
    Diagnosis { advice: step.text().unwrap_or_default(), command: step.plan_command().cloned(), ..found }
}

/// Checks whether a log may have lost its end: the broker has just started and has a partition without another replica,
/// or a plan of this host has recently truncated a log.
fn may_have_lost(facts: &RunningFacts<'_>) -> bool {
    let has_just_started = facts.started_at.is_some_and(|at| facts.now.0 - at.0 < AFTER_STARTUP_MS);
    has_just_started && facts.own_partitions().any(|(_, _, state)| state.replicas.len() == 1)
        || has_recent_cut(facts.context, facts.host.identity.cluster_id.as_deref())
}

/// Returns each transactional id whose coordinator has an older epoch than a partition of broker `id`.
///
/// The partitions are asked first. A coordinator raises an epoch before any partition sees it.
async fn stale_epochs(
    facts: &RunningFacts<'_>,
    client: &Client,
    id: i32,
    _: &mut Vec<Doubt>,
) -> Result<Vec<String>, Doubt> {
    let held: Vec<_> = facts.dirs.partitions.iter().cloned().collect();
    let mut written = BTreeMap::new();
    for some in held.chunks(PARTITIONS_PER_REQUEST) {
        for (producer, epoch) in client.transactional_epochs(id, some).await? {
            let highest = written.entry(producer).or_insert(epoch);
            *highest = epoch.max(*highest);
        }
    }
    // An empty filter would list every producer.
    if written.is_empty() {
        return Ok(Vec::new());
    }
    let producers = written.keys().copied().collect();
    let mut stale = Vec::new();
    for coordinator in client.brokers() {
        for (producer, known) in client.coordinated_producers(coordinator, &producers).await? {
            if written.get(&producer).is_some_and(|epoch| *epoch > i32::from(known.epoch.0)) {
                stale.push(known.transactional_id);
            }
        }
    }
    Ok(stale)
}

/// Reports the `stale` transactional ids, and advises a new id. Raising the epoch is no cure: if the coordinator's last
/// state is within a transaction, the partitions refuse the marker, and the coordinator then refuses the producer.
fn describe_stale(stale: &[String]) -> Option<Diagnosis> {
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
    doubts: &mut Vec<Doubt>,
) -> Result<Vec<GroupRow>, Doubt> {
    let held = &facts.dirs.partitions;
    let may_have_lost = may_have_lost(facts);
    let others = client.brokers().into_iter().filter(|other| may_have_lost && *other != id);
    if client.groups_may_be_hidden().await.is_some() {
        doubts.push(Doubt::Denied);
    }
    let mut groups = Vec::new();
    for coordinator in std::iter::once(id).chain(others) {
        for group in client.groups(coordinator).await? {
            if groups.len() == MAX_GROUPS {
                doubts.push(Doubt::OutOfReach);
                break;
            }
            match client.commits(coordinator, &group.id, None).await {
                Ok(mut commits) => {
                    commits.retain(|commit| coordinator == id || held.contains(&commit.partition));
                    groups.push((group, commits));
                }
                Err(error) => doubts.push(error.into()),
            }
        }
    }
    let compared = compare_commits(facts.context, client, groups).await;
    let mut rows = compared.map_err(|error| Doubt::Failed(error.in_one_line()))?;
    let unanswered = rows.iter().find(|row| row.log.is_none() && held.contains(&row.partition));
    doubts.extend(unanswered.map(|row| Doubt::Failed(format!("no leader reports the end of {}", row.partition))));
    rows.retain(|row| row.cut.is_some());
    Ok(rows)
}

fn describe_beyond(facts: &RunningFacts<'_>, rows: Vec<GroupRow>) -> Option<Diagnosis> {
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
    let report = GroupReport { rows, unknown: Vec::new(), share_groups: Vec::new(), is_from_disk: false };
    let step =
        facts.ask(async |live| after_groups(ClusterAdmin::new(facts.context, &live.client), &report, &request).await);
    let found = match step {
        Some(step) => with_step(found, &step),
        None => found,
    };
    Some(found.on_screen(None, "stop the group's consumers, then type :groups --reset"))
}

/// Returns the sentence that counts the `others` with the same fault, or nothing.
fn others_too(others: usize, one: &str, many: &str) -> String {
    if others == 0 {
        return String::new();
    }
    format!(" {} too.", plural(others as u64, one, many))
}
