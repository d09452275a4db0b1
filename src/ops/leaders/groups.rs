//! Finds the consumer groups whose commit is beyond a *cut*, the offset at which a log was truncated, and resets them.
//!
//! Such a group would skip the new records that reuse the lost offsets, so the reset moves its commit back to the cut.
//! The commits are compared with the logs of the running cluster, or with those on a stopped broker's disk.
//!
//! Once a log has grown again, nothing in the cluster proves that a commit is from before its truncation. So this
//! host's audit log supplies where applied plans have truncated logs, and which commits were beyond those offsets.

use std::collections::{BTreeMap, BTreeSet};

use super::logs::{logs_with_epochs, logs_without_epochs};
use crate::client::{Client, ClusterMetadata, CommittedOffset, EpochRequest, ListedGroup, OffsetSpec, topic_names};
use crate::engine::{
    AdminStore, AuditAction, CommitReadExtent, CommitReset, read_follower_logs, read_records_in_effect,
};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::ops::admin::apply::{ApplyResult, saved_commit, set_group_offsets};
use crate::ops::admin::cluster_admin::ClusterAdmin;
use crate::ops::admin::unread_records::all_commits;
use crate::ops::offline::account::{CommitSource, read_consumer_commits, unknown_share_groups};
use crate::ops::{Context, OpError, clock};
use crate::plan::loss::{GroupEffect, LossAccount, LossCause, LossEntry, OtherCopies};
use crate::plan::{
    AdminPlan, AdminRequest, AdminTask, AdminTaskAction, Class, FollowerLog, GroupPosition, SavedCommit,
};
use crate::present::groups::{
    CommitState, Cut, CutSource, EPOCH_NOTE, GroupReport, GroupRow, LOG_END_NOTE, stop_consumers_text,
};
use crate::present::text::{plural, sentence};
use crate::terms::{CommandLine, LeaderEpoch, Offset, Order, Timestamp, TopicPartition};

/// Kafka's default `offsets.retention.minutes`.
const COMMIT_RETENTION_MS: i64 = 7 * 24 * 3_600_000;

/// Returns the commits of the `named` groups, or of all.
pub(crate) async fn report_from_cluster(
    context: &Context,
    client: &Client,
    named: &[String],
) -> Result<GroupReport, OpError> {
    let listed = all_commits(client, None, named).await?;
    let rows = compare_commits(context, client, listed.groups).await?;
    Ok(GroupReport {
        rows,
        missing_reasons: listed.why_incomplete,
        share_groups: listed.share_groups,
        is_from_disk: false,
    })
}

/// Compares commits with the leaders' logs. The commits were read first, so a consumer at the end never seems to be
/// beyond it.
pub(crate) async fn compare_commits(
    context: &Context,
    client: &Client,
    groups: Vec<(ListedGroup, Vec<CommittedOffset>)>,
) -> Result<Vec<GroupRow>, OpError> {
    let mut rows = Vec::new();
    for (group, commits) in groups {
        let has_members = group.state.as_deref().map(|state| !matches!(state, "Empty" | "Dead" | ""));
        for (partition, commit) in commits.into_iter().map(saved_commit) {
            rows.push(GroupRow { has_members, ..GroupRow::new(&group.id, partition, commit) });
        }
    }
    if rows.is_empty() {
        return Ok(rows);
    }
    rows.order_by(|a, b| (&a.group, &a.partition).cmp(&(&b.group, &b.partition)));
    let metadata = client.metadata(Some(&topic_names(rows.iter().map(|row| &row.partition)))).await?;
    let saved = SavedCuts::read(context, metadata.cluster_id.as_deref())?;
    let mut by_leader: BTreeMap<i32, Vec<&mut GroupRow>> = BTreeMap::new();
    for row in &mut rows {
        if let Some(leader) = metadata.leader_of(&row.partition) {
            by_leader.entry(leader).or_default().push(row);
        }
    }
    for (leader, led) in by_leader {
        ask_leader(client, &metadata, &saved, leader, led).await;
    }
    Ok(rows)
}

/// Completes the rows of the partitions that `leader` leads.
async fn ask_leader(
    client: &Client,
    metadata: &ClusterMetadata,
    saved: &SavedCuts,
    leader: i32,
    rows: Vec<&mut GroupRow>,
) {
    let partitions: BTreeSet<_> = rows.iter().map(|row| row.partition.clone()).collect();
    let partitions = Vec::from_iter(partitions);
    let mut logs = logs_without_epochs(client, leader, OffsetSpec::LogStart, &partitions).await;
    let epochs = (rows.iter()).filter_map(|row| Some((row.partition.clone(), row.commit.leader_epoch?)));
    let epoch_ends = epoch_ends(client, leader, epochs.collect()).await;
    let epoch_end = |row: &GroupRow| epoch_ends.get(&(row.partition.clone(), row.commit.leader_epoch?)).copied();
    // Finding all epochs of a log takes many requests, so only logs that may be cut get them.
    let suspects = rows.iter().filter(|row| {
        let log = logs.get(&row.partition);
        saved.has_loss_in(&row.partition) || log.is_some_and(|log| log.log_end < row.commit.offset)
    });
    let suspects: BTreeSet<_> = suspects.map(|row| row.partition.clone()).collect();
    for (partition, log, _) in logs_with_epochs(client, metadata, leader, &Vec::from_iter(suspects)).await {
        logs.entry(partition).and_modify(|entry| entry.epochs = log.epochs);
    }
    for row in rows {
        if let Some(log) = logs.get(&row.partition) {
            let is_sole = metadata.partitions.get(&row.partition).is_some_and(|state| state.replicas.len() == 1);
            let end = epoch_end(row);
            find_cut(row, log, is_sole, end, saved);
        }
    }
}

/// Returns where each epoch ends on `leader`. A request takes one epoch of each partition.
async fn epoch_ends(
    client: &Client,
    leader: i32,
    mut unasked: BTreeSet<(TopicPartition, LeaderEpoch)>,
) -> BTreeMap<(TopicPartition, LeaderEpoch), Offset> {
    let mut ends = BTreeMap::new();
    while !unasked.is_empty() {
        let round: BTreeMap<_, _> = unasked.iter().cloned().collect();
        let questions = (round.clone().into_iter()).map(|(partition, epoch)| EpochRequest { partition, epoch });
        let Ok(answers) = client.epoch_ends(leader, &questions.collect::<Vec<_>>()).await else {
            break;
        };
        for key in round {
            unasked.remove(&key);
            let end = answers.get(&key.0).and_then(|answer| answer.ok()?.end_offset);
            ends.extend(end.map(|end| (key, end)));
        }
    }
    ends
}

/// Sets `row.cut` if the commit is proved to be beyond a truncation, or `row.suspected_cut` if only its leader epoch
/// suggests that. `epoch_end` is where that epoch ends in `log`, and `is_sole` means that there is no other replica.
///
/// Only a plan or the log end proves a cut. Some clients, such as Sarama, commit every offset with the epoch that they
/// found in the stored commit, so a healthy group can be far beyond the end of its epoch.
fn find_cut(row: &mut GroupRow, log: &FollowerLog, is_sole: bool, epoch_end: Option<Offset>, saved: &SavedCuts) {
    let committed = row.commit.offset;
    let epochs = log.epochs.entries();
    // A replica that loses records takes over in a new epoch. Only a sole one can keep its epoch.
    let was_cut_at = |cut| is_sole || cut == log.log_end || epochs.iter().any(|epoch| epoch.start_offset == cut);
    let recorded = saved.cut_before_commit(row, log.log_end, was_cut_at);
    let suspected = epoch_end.filter(|end| *end < committed.min(log.log_end));
    // The end of the commit's epoch is the cut only if the log's newest epoch starts there, and if no earlier reset
    // from this host may have set the commit's epoch.
    let is_located =
        |at| epochs.last().is_some_and(|epoch| epoch.start_offset == at) && saved.last_reset(row).is_none();
    let proved = if let Some(SavedCut::Before(cut)) = recorded {
        Some((cut, CutSource::Plan))
    } else if committed <= log.log_end {
        None
    } else if let Some(at) = suspected {
        is_located(at).then_some((at, CutSource::LeaderEpoch))
    } else {
        Some((log.log_end, CutSource::LogEnd))
    };
    row.log_range = Some((log.log_start, log.log_end));
    row.may_be_cut = recorded == Some(SavedCut::Unknown) && epoch_end.is_none();
    row.suspected_cut = (suspected.map(|at| at.max(log.log_start))).filter(|at| proved.is_none() && *at < committed);
    row.cut = proved.map(|(at, source)| {
        let offset = at.max(log.log_start);
        let before = epochs.iter().rfind(|epoch| epoch.start_offset < offset);
        Cut { offset, leader_epoch: before.map(|epoch| epoch.epoch), source }
    });
    // Retention has deleted every record that the group would skip.
    row.cut.take_if(|cut| cut.offset >= committed);
}

/// Returns the commits in a stopped broker's `__consumer_offsets`, against that broker's own logs.
pub(crate) fn report_from_disk(context: &Context, host: &Host, named: &[String]) -> Result<GroupReport, OpError> {
    let (commits, source) = read_consumer_commits(context, host, &[], CommitReadExtent::All);
    let saved = SavedCuts::read(context, host.identity.cluster_id.as_deref())?;
    let logs = read_follower_logs(host.disk(), &host.log_dirs);
    let holders = host.holders_lookup();
    let mut rows = Vec::new();
    for (partition, groups) in &commits.committed {
        let is_sole = holders(partition).is_sole_replica();
        let groups = groups.iter();
        for (group, offset) in groups.filter(|(group, _)| named.is_empty() || named.contains(group)) {
            let commit = SavedCommit { offset: *offset, leader_epoch: None, metadata: String::new() };
            let mut row = GroupRow::new(group, partition.clone(), commit);
            if let Some(local) = logs.get(partition) {
                find_cut(&mut row, &local.log, is_sole, None, &saved);
                // Another replica may have the records that this one lacks.
                row.may_be_cut |= row.cut.take_if(|_| !is_sole).is_some();
            }
            rows.push(row);
        }
    }
    rows.order_by(|a, b| (&a.group, &a.partition).cmp(&(&b.group, &b.partition)));
    let mut missing_reasons = commits.unread;
    if source == CommitSource::Partial {
        missing_reasons.push("this broker's disk may lack some groups, or their newest commits".to_owned());
    }
    Ok(GroupReport {
        rows,
        missing_reasons,
        share_groups: unknown_share_groups(host).into_iter().collect(),
        is_from_disk: true,
    })
}

/// Checks whether this host has applied or accepted a loss after which a commit can still be beyond the cut.
pub(crate) fn has_recent_cut(context: &Context, cluster: Option<&str>) -> bool {
    SavedCuts::read(context, cluster)
        .is_ok_and(|saved| saved.losses.values().flatten().any(|(at, _)| *at >= saved.expired_before))
}

/// Plans the reset for the `named` groups, or for all. `only` narrows it as it does the list of commits.
pub(crate) async fn plan_reset(
    admin: ClusterAdmin<'_>,
    request: &AdminRequest,
    named: &[String],
    only: &[String],
) -> Result<AdminPlan, OpError> {
    let cluster_id = admin.client.metadata(None).await?.cluster_id;
    let mut report = report_from_cluster(admin.context, admin.client, named).await?;
    report.check_named(named).map_err(OpError::failed)?;
    if !only.is_empty() {
        report.retain_named(only).map_err(OpError::failed)?;
    }
    let mut changes = Vec::new();
    let mut busy = BTreeSet::new();
    let mut notes = BTreeSet::new();
    for row in &report.rows {
        let Some(cut) = row.cut else { continue };
        if row.has_members == Some(true) {
            busy.insert(row.group.as_str());
            continue;
        }
        notes.extend((cut.source == CutSource::LogEnd).then(|| LOG_END_NOTE.to_owned()));
        notes.extend((cut.source == CutSource::LeaderEpoch).then(|| EPOCH_NOTE.to_owned()));
        changes.push(GroupPosition {
            group: row.group.clone(),
            partition: row.partition.clone(),
            to: SavedCommit {
                offset: cut.offset,
                // A client that tracks no epochs may repeat this one in all of its later commits.
                leader_epoch: row.commit.leader_epoch.and(cut.leader_epoch),
                metadata: row.commit.metadata.clone(),
            },
            before: Some(row.commit.clone()),
        });
    }
    let count = report.rows.iter().filter(|row| row.state() == CommitState::Unknown).count();
    if count > 0 {
        let commits = plural(count as u64, "commit", "commits");
        notes.insert(format!("Not reset: {commits} whose state is unknown. {} shows why.", CommandLine::groups()));
    }
    let busy = stop_consumers_text(&busy);
    if changes.is_empty()
        && let Some(text) = &busy
    {
        return Err(OpError::refused("Kafka resets only a group without members").hint(text));
    }
    let unknown = report.missing_reasons.iter().chain(&report.share_groups);
    let unknown = unknown.map(|why| sentence(&format!("not checked: {why}")));
    let task = AdminTask {
        cluster_id,
        request: request.clone(),
        action: AdminTaskAction::ResetGroups { changes },
        class: Class::B,
        notes: busy.into_iter().chain(notes).chain(unknown).collect(),
    };
    Ok(AdminPlan::of_task(task, LossAccount::default()))
}

/// Sets the commits, and records them so that the same cut never resets a group twice.
pub(crate) async fn apply_reset(
    client: &Client,
    store: &AdminStore,
    cluster: Option<&str>,
    changes: &[GroupPosition],
) -> ApplyResult {
    let (mut done, set) = set_group_offsets(client, changes).await;
    let at = clock::now().rfc3339();
    let resets = set.into_iter().map(|position| CommitReset {
        group: position.group.clone(),
        partition: position.partition.clone(),
        at: at.clone(),
    });
    if let Err(error) = store.add_commit_resets(cluster, resets.collect()) {
        done.unfinished.push(format!("the reset could not be recorded: {}", OpError::from(error)));
    }
    done
}

/// What the audit log says about one commit. Of several answers, the lowest one holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SavedCut {
    /// The commit is from before the log was cut at this offset.
    Before(Offset),
    /// The commit is among the lost offsets, but the plan could not read it.
    Unknown,
}

/// The losses of applied plans, by partition and oldest first, each with its time.
/// Times are in RFC 3339, so they compare as strings.
#[derive(Debug, Default)]
pub(super) struct SavedCuts {
    losses: BTreeMap<TopicPartition, Vec<(String, LossEntry)>>,
    resets: Vec<CommitReset>,
    /// The time before which the commit of an idle group has expired.
    expired_before: String,
}

impl SavedCuts {
    pub(super) fn read(context: &Context, cluster: Option<&str>) -> Result<Self, OpError> {
        let Some(dir) = &context.settings.state_dir else {
            return Ok(Self::default());
        };
        let records = read_records_in_effect(&dir.value, cluster)?;
        let mut losses: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for record in records {
            let is_election = matches!(record.entry.act, AuditAction::Live { .. });
            // Only a loss that has happened can be a cut, not a forecast for a startup. A deletion `on_all_replicas`
            // removes the oldest records, and moves no log end.
            let entries = record.loss_account.into_iter().flat_map(|account| account.entries);
            for mut entry in entries.filter(|entry| {
                matches!(entry.cause, LossCause::Plan | LossCause::AlreadyLost)
                    && entry.is_data_loss()
                    && !entry.on_all_replicas
            }) {
                // An election is recorded before it happens, and may have failed. `Unknown` makes `was_cut_at` decide.
                if is_election {
                    entry.other_copies = OtherCopies::Unknown;
                }
                if let Some(partition) = DirName::parse(&entry.partition).partition() {
                    let at = record.entry.at.clone();
                    losses.entry(partition.clone()).or_default().push((at, entry));
                }
            }
        }
        let resets = AdminStore::new(&dir.value).commit_resets(cluster)?;
        let expired_before = Timestamp(context.now.0.saturating_sub(COMMIT_RETENTION_MS)).rfc3339();
        Ok(Self { losses, resets, expired_before })
    }

    pub(super) fn has_loss_in(&self, partition: &TopicPartition) -> bool {
        self.losses.contains_key(partition)
    }

    fn last_reset(&self, row: &GroupRow) -> Option<&CommitReset> {
        self.resets.iter().find(|reset| reset.group == row.group && reset.partition == row.partition)
    }

    /// Returns the recorded loss that a commit is or may be beyond, in a log that now ends at `end`. A loss no longer
    /// counts once this host has reset the commit after it.
    ///
    /// One replica's loss cuts nothing if another replica had the records, so it counts only if the cluster's log
    /// `was_cut_at` that offset.
    fn cut_before_commit(&self, row: &GroupRow, end: Offset, was_cut_at: impl Fn(Offset) -> bool) -> Option<SavedCut> {
        let committed = row.commit.offset;
        let reset = self.last_reset(row);
        let answers = self.losses.get(&row.partition)?.iter().filter_map(|(at, entry)| {
            let cut = entry.first_offset.filter(|cut| *cut < committed && *cut <= end)?;
            let was_reset_since = reset.is_some_and(|reset| reset.at >= *at);
            if was_reset_since || (entry.other_copies != OtherCopies::None && !was_cut_at(cut)) {
                return None;
            }
            let is_inside = entry.last_offset.map(|last| committed <= last.plus(1));
            let answer = match entry.groups.iter().find(|group| group.group == row.group) {
                // The plan has recorded the group's commit, which counts only if it has not changed since.
                Some(recorded) => (recorded.effect == GroupEffect::BeyondEnd && recorded.committed == committed)
                    .then_some(SavedCut::Before(cut)),
                // The plan has not listed the group. That clears it if the plan had read all commits.
                None if entry.groups_complete || is_inside == Some(false) => None,
                None if committed > end => Some(SavedCut::Before(cut)),
                // Without a known end of the loss, any commit after the cut may be from before it.
                None if entry.cause == LossCause::Plan && *at >= self.expired_before => Some(SavedCut::Unknown),
                None => is_inside.map(|_| SavedCut::Unknown),
            };
            answer.map(|answer| (is_inside == Some(false), answer))
        });
        // With several losses, one whose range includes the commit is preferred to one that ends before it.
        answers.min().map(|(_, answer)| answer)
    }
}
