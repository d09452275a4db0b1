//! The JSON lines about elections, reassignments and consumer groups. The fields are documented in `docs/json.md`.

use serde::Serialize;

use crate::plan::{Class, ClusterAction, ClusterPlan};
use crate::present::groups::{CommitState, CutSource, GroupRow};
use crate::present::leaders::action_text;
use crate::terms::{LeaderEpoch, Offset};

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct ClusterPlanLine<'a> {
    plan: &'a str,
    class: Class,
    cluster_id: Option<&'a str>,
    #[serde(flatten)]
    action: &'a ClusterAction,
    text: String,
    notes: &'a [String],
    kafka_line: String,
}

impl<'a> ClusterPlanLine<'a> {
    pub(crate) fn of(hash: &'a str, plan: &'a ClusterPlan, kafka_line: String) -> Self {
        Self {
            plan: hash,
            class: plan.class,
            cluster_id: plan.cluster_id.as_deref(),
            action: &plan.action,
            text: action_text(plan),
            notes: &plan.notes,
            kafka_line,
        }
    }
}

/// One commit of one group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct GroupLine<'a> {
    group: &'a str,
    topic: &'a str,
    partition: i32,
    committed: Offset,
    leader_epoch: Option<LeaderEpoch>,
    log_start_offset: Option<Offset>,
    log_end_offset: Option<Offset>,
    lag_records: Option<u64>,
    state: CommitState,
    cut_offset: Option<Offset>,
    cut_source: Option<CutSource>,
    has_members: Option<bool>,
    from_disk: bool,
}

impl<'a> GroupLine<'a> {
    pub(crate) fn of(row: &'a GroupRow, from_disk: bool) -> Self {
        Self {
            group: &row.group,
            topic: &row.partition.topic,
            partition: row.partition.partition,
            committed: row.commit.offset,
            leader_epoch: row.commit.leader_epoch,
            log_start_offset: row.log.map(|it| it.0),
            log_end_offset: row.log.map(|it| it.1),
            lag_records: row.lag(),
            state: row.state(),
            cut_offset: row.cut.map(|it| it.offset),
            cut_source: row.cut.map(|it| it.source),
            has_members: row.has_members,
            from_disk,
        }
    }
}
