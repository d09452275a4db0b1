//! Chooses the one step that `krescue replicas` suggests below its report on the running cluster.
//!
//! A problem of the replicas comes first. Without one, the step is about a *temporary change*: a retention setting or a
//! quota that krescue has set, and whose old value it has saved for a restore.

use super::sampler::ReplicaScope;
use crate::client::{Client, TimeSearchResult};
use crate::engine::ActiveChange;
use crate::observe::cluster::{BrokerVolume, LagCause, ReplicaRow};
use crate::ops::admin::cluster_admin::{ClusterAdmin, subcommand_step, trial_plan};
use crate::ops::admin::facts::topic_config_entries;
use crate::ops::admin::freed::FreedWatch;
use crate::ops::cluster::connection::bootstrap_list;
use crate::ops::diagnosis::followers;
use crate::ops::leaders;
use crate::ops::offline::planning_options;
use crate::plan::{AdminPlan, AdminRequest, DeletionTimes};
use crate::present::replicas::{ReplicaReport, leader_repair_commands, replica_remedy, unexplained_text};
use crate::route::next_step::{NextStep, RestoreCondition, StepKind};
use crate::terms::command_line::Subcommand;
use crate::terms::{Timestamp, broker_login};

/// The code of the step about topics that ACLs hide.
pub(crate) const HIDDEN_TOPICS: &str = "hidden_topics";
/// The code of the step about a change that krescue can still restore.
const TEMPORARY_CHANGE: &str = "temporary_change";
/// A temporary change may be what keeps a volume from filling, so it stays while one is fuller than this.
const MAX_USED_PERCENT: u64 = 80;
/// Producers count as stopped after this many ms without a record. A quota pauses them for less than that.
const PRODUCER_SILENCE_MS: i64 = 300_000;

/// Returns the step for the worst problem in `report`. Without one, it is about a temporary change that is in effect.
pub(crate) async fn after_sample(admin: ClusterAdmin<'_>, report: &ReplicaReport, scope: &ReplicaScope) -> NextStep {
    let context = admin.context;
    let is_whole_cluster = scope.broker.is_none() && scope.topics.is_empty();
    if let Some(lost) = report.lost_quorum() {
        return lost.step();
    }
    if is_whole_cluster && let Some(advice) = report.new_id_text() {
        return NextStep::from(StepKind::FollowDiagnosis { advice }).with_code("broker_id_changed");
    }
    if let Some(step) = leaders::next_step::after_sample(admin, report, is_whole_cluster).await {
        return step;
    }
    if report.has_findings() {
        let step = for_problems(report).unwrap_or(NextStep::NOTHING).with_options(planning_options(context));
        // If a throttle is the cause, the command that removes it replaces the general advice.
        let removal = followers::throttle_removal(context, report, &bootstrap_list(admin.client));
        return removal.filter(|removal| removal.code == step.code).unwrap_or(step);
    }
    // The logs on this host can show a lost quorum, or a follower that keeps leaving the ISR.
    if let Some(found) = &report.local_cause {
        return found.step();
    }
    // A part of the cluster does not show that the emergency is over.
    if !is_whole_cluster {
        return NextStep::NOTHING;
    }
    for_temporary_change(admin, report).await.unwrap_or(NextStep::NOTHING)
}

/// Returns the step for the most urgent problem of the replicas. The order of the checks is their priority.
fn for_problems(report: &ReplicaReport) -> Option<NextStep> {
    let rows = report.rows_needing_attention();
    let step = |code, step: StepKind| Some(NextStep::from(step).with_code(code));
    let is_here = |id: i32| report.node_id == Some(id);
    if let Some((leader, [verify, salvage])) = rows.iter().find_map(|row| row.leader.zip(leader_repair_commands(row))) {
        return step("leader_corrupt", StepKind::RepairLeader { leader, is_here: is_here(leader), verify, salvage });
    }
    if let Some(explained) = rows.iter().find_map(|row| for_cause(report, row)) {
        return Some(explained);
    }
    if let Some(row) = rows.iter().find(|row| unexplained_text(row).is_some()) {
        return step("cause_unknown", StepKind::SampleLonger { broker: row.broker });
    }
    if let Some((&id, _)) = report.sample.brokers.iter().find(|(_, broker)| broker.failure.is_some()) {
        return step("no_answer", StepKind::CheckSilentBroker { id, is_here: is_here(id) });
    }
    if !report.hidden.is_empty() && broker_login::step().is_some() {
        return step(HIDDEN_TOPICS, StepKind::LogIn(Subcommand::Replicas));
    }
    if !report.hidden.is_empty() {
        return step(HIDDEN_TOPICS, StepKind::AllowHiddenTopics);
    }
    if let Some(row) = rows.iter().find(|row| !row.is_in_sync()) {
        return step("catching_up", StepKind::AwaitSync { broker: row.broker });
    }
    let row = rows.iter().find(|row| row.is_under_min_isr() == Some(true))?;
    step("under_min_isr", StepKind::LowerMinIsr { topic: row.partition.topic.clone() })
}

/// Returns the remedy for the first cause of a replica's state.
fn for_cause(report: &ReplicaReport, row: &ReplicaRow) -> Option<NextStep> {
    let is_sole = row.replicas.len() == 1;
    // A sole replica has no leader because of its other cause.
    let mut causes = row.causes.iter().filter(|cause| !(is_sole && **cause == LagCause::NoLeader));
    let (cause, code) = (causes.find_map(|cause| Some((cause, code_of(cause)?))))
        .or_else(|| (row.leader.is_none()).then_some((&LagCause::NoLeader, "no_leader")))?;
    let is_gone = *cause == LagCause::BrokerGone;
    let step = if is_gone && report.node_id == Some(row.broker) {
        StepKind::CheckStoppedBroker
    } else {
        StepKind::FixReplica {
            partition: row.partition.clone(),
            broker: row.broker,
            remedy: replica_remedy(row, cause, report.node_id),
            may_be_gone: is_gone && !is_sole,
        }
    };
    Some(NextStep::from(step).with_code(code))
}

/// Returns the code of a cause, or `None` if it is only a risk.
fn code_of(cause: &LagCause) -> Option<&'static str> {
    Some(match cause {
        LagCause::UncleanElection => return None,
        LagCause::BrokerGone => "broker_gone",
        LagCause::NoAnswer { .. } => "no_answer",
        LagCause::DirOffline { .. } => "dir_offline",
        LagCause::LeaderSilent => "leader_silent",
        LagCause::NoLeader => "no_leader",
        LagCause::Throttled { .. } => "throttled",
        LagCause::SlowerThanLeader { .. } => "slower_than_leader",
        LagCause::StandsStill { .. } => "stands_still",
        LagCause::LeaderCorrupt { .. } => "leader_corrupt",
        LagCause::AheadOfLeader { .. } => "ahead_of_leader",
        LagCause::NotTakenIn { .. } => "not_taken_in",
        LagCause::Refused { .. } => "refused",
    })
}

/// Returns the step about the newest temporary change of this cluster, if there is one.
///
/// It proposes to keep a size limit that still holds back producers. It proposes the restore once the volumes have
/// space, the producers are quiet and the segments are deleted. Otherwise it names the condition to wait for.
async fn for_temporary_change(admin: ClusterAdmin<'_>, report: &ReplicaReport) -> Option<NextStep> {
    let context = admin.context;
    let client = admin.client;
    let store = context.admin_store()?;
    let mut changes = store.temporary_changes();
    changes.retain(|change| change.plan.cluster_id == report.sample.metadata.cluster_id);
    // A `keep_request` makes a change permanent. Only topic settings and quotas have one, and it names their topic or
    // client. If one plan has changed several topics, the step restores them together.
    let change = changes.iter().rfind(|change| change.plan.keep_request().is_some())?.clone();
    if let Some(parts) =
        store.group_by_plan(&changes).iter().find(|parts| parts.len() > 1 && parts.contains(&change.plan))
    {
        let restore = AdminRequest::restoring(parts)?.command_line().with(&planning_options(context));
        let step = StepKind::RestoreTopics { count: parts.len(), restore };
        return Some(NextStep::from(step).with_code(TEMPORARY_CHANGE));
    }
    let request = change.plan.restore_request()?;
    let keep = change.plan.keep_request()?;
    changes.retain(|change| change.plan.keep_request().as_ref() == Some(&keep));
    if changes.iter().all(|change| change.plan.limits_size())
        && let Some(topic) = change.plan.topic()
        && retains_a_segment(client, topic).await
        && is_written_to(client, report, &request).await
        && let Some(step) = admin.propose(&keep, TEMPORARY_CHANGE).await
    {
        return Some(step);
    }
    let what = change.plan.description();
    let when = if !has_free_space(report) {
        RestoreCondition::VolumesHaveSpace
    } else if change.plan.limits_size() || is_written_to(client, report, &request).await {
        RestoreCondition::ProducersCannotRefill
    } else if !has_finished(client, change).await {
        RestoreCondition::SegmentsAreDeleted
    } else if trial_plan(context, client, &request).await.is_some_and(|plan| is_harmless(&plan)) {
        let action = format!("restore the value from before this temporary change: {what}");
        return Some(subcommand_step(context, &action, &request.arguments(), Some(TEMPORARY_CHANGE)));
    } else {
        RestoreCondition::PlanWasRead
    };
    let restore = request.command_line().with(&planning_options(context));
    Some(NextStep::from(StepKind::RestoreSetting { setting: what, when, restore }).with_code(TEMPORARY_CHANGE))
}

/// Checks that a restore deletes nothing, and that its topic was not recreated (`made_anew`) since the change.
fn is_harmless(restore: &AdminPlan) -> bool {
    restore.loss.proves_no_loss() && restore.parts().iter().all(|part| !part.made_anew)
}

/// Checks whether a topic's size limit is at least one segment. A lower limit empties the topic, so it must not stay.
async fn retains_a_segment(client: &Client, topic: &str) -> bool {
    let values = topic_config_entries(client, topic).await.unwrap_or_default();
    let number = |key: &str| values.get(key)?.value.as_deref()?.parse::<i64>().ok();
    let sizes = number("retention.bytes").zip(number("segment.bytes"));
    sizes.is_some_and(|(limit, segment)| limit < 0 || limit >= segment)
}

/// Checks whether a topic whose limit or quota `restore` would lift has recent records, or that is unknown.
async fn is_written_to(client: &Client, report: &ReplicaReport, restore: &AdminRequest) -> bool {
    let is_affected = |name: &str| match restore {
        AdminRequest::Restore { topic } => name == topic,
        _ => !name.starts_with("__"),
    };
    let since = report.sample.at.0.saturating_sub(PRODUCER_SILENCE_MS);
    for id in report.sample.brokers.keys() {
        let led = report.rows.iter().filter(|row| row.broker == *id && row.leader == Some(*id));
        let led: Vec<_> = led.filter(|row| is_affected(&row.partition.topic)).collect();
        let partitions: Vec<_> = led.iter().map(|row| row.partition.clone()).collect();
        let found = client.search_by_time(*id, Timestamp(since), &partitions).await.unwrap_or_default();
        let has_no_recent_record = |row: &&ReplicaRow| match found.get(&row.partition) {
            Some(TimeSearchResult::AllOlder) => true,
            Some(TimeSearchResult::At(first)) => Some(*first) >= row.log_end,
            Some(TimeSearchResult::NoLaterThan(_) | TimeSearchResult::Unknown) | None => false,
        };
        if !led.iter().all(has_no_recent_record) {
            return true;
        }
    }
    false
}

/// Checks whether every broker has reported every log dir as online and not nearly full.
fn has_free_space(report: &ReplicaReport) -> bool {
    report.sample.brokers.iter().all(|(id, broker)| {
        let dirs = broker.log_dirs.as_deref().unwrap_or_default();
        let volumes = BrokerVolume::worst_first(std::iter::once((*id, dirs)));
        let has_space = |volume: &BrokerVolume| volume.used_percent.is_some_and(|percent| percent <= MAX_USED_PERCENT);
        !volumes.is_empty() && volumes.iter().all(has_space)
    })
}

/// Checks whether the brokers have deleted the segments that `change` was made to delete.
async fn has_finished(client: &Client, change: ActiveChange) -> bool {
    match FreedWatch::begin_for_newest(client, &[change]).await {
        Ok(Some(watch)) => watch.sample(client, &mut DeletionTimes::default()).await.progress.is_over(),
        Ok(None) => true,
        Err(_) => false,
    }
}
