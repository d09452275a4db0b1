//! The JSON lines about the running cluster. The fields are documented in `docs/json.md`.

use serde::Serialize;

use super::line::Advice;
use crate::plan::{
    AdminChange, AdminPlan, Class, ClusterAction, ClusterPlan, GroupBelow, LiveAction, LivePlan, MirrorBelow,
    QuotaChange, Retained,
};
use crate::present::admin::review::action_text;
use crate::present::leaders;

/// The progress of a move to another log dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct MovingLine {
    /// Offsets that are left to copy.
    pub(crate) moving_left: i64,
    /// `null` before the second sample, and while the copy is not catching up.
    pub(crate) moved_in_s: Option<u64>,
    pub(crate) text: String,
}

/// A plan for the running cluster. Its fields depend on its format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub(crate) enum AdminPlanLine<'a> {
    Live(LivePlanLine<'a>),
    Cluster(ClusterPlanLine<'a>),
    /// A quota that changes on further levels.
    Quota {
        #[serde(flatten)]
        line: LivePlanLine<'a>,
        levels: &'a [QuotaChange],
    },
    Topics {
        plan: &'a str,
        class: Class,
        cluster_id: Option<&'a str>,
        act: &'static str,
        topics: Vec<LivePlanLine<'a>>,
        skipped: &'a [String],
        text: String,
        notes: &'a [String],
        kafka_line: String,
    },
}

impl<'a> AdminPlanLine<'a> {
    /// `options` connect Kafka's own tools.
    pub(crate) fn of(plan: &'a AdminPlan, kafka_line: String, options: &str) -> Self {
        let line = |part: &'a LivePlan, command: String| LivePlanLine {
            retained: plan.retained.iter().find(|retained| part.topic() == Some(retained.topic.as_str())),
            ..LivePlanLine::of(&plan.hash, part, command)
        };
        match &plan.change {
            AdminChange::Live(only) => Self::Live(line(only, kafka_line)),
            AdminChange::Combined(all) => match all.quota() {
                Some(quota) => Self::Quota { line: line(quota, kafka_line), levels: &all.quotas },
                None => Self::Topics {
                    plan: &plan.hash,
                    class: plan.class(),
                    cluster_id: plan.cluster_id(),
                    act: "topics",
                    topics: all.parts.iter().map(|part| line(part, part.kafka_command(options))).collect(),
                    skipped: &all.skipped,
                    text: action_text(plan),
                    notes: plan.notes(),
                    kafka_line,
                },
            },
            AdminChange::Cluster(cluster) => Self::Cluster(ClusterPlanLine::of(&plan.hash, cluster, kafka_line)),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "unrelated facts")]
pub(crate) struct LivePlanLine<'a> {
    pub(crate) plan: &'a str,
    pub(crate) class: Class,
    pub(crate) cluster_id: Option<&'a str>,
    #[serde(flatten)]
    pub(crate) act: &'a LiveAction,
    /// The id of the affected topic; `null` if there is none or the brokers do not report it.
    pub(crate) topic_id: Option<&'a str>,
    /// Whether the topic was deleted and created again since the change that this plan restores.
    pub(crate) made_anew: bool,
    /// The hash of the plan that this one restores.
    pub(crate) restores: Option<&'a str>,
    pub(crate) text: String,
    /// The most that each replica loses; `null` if unknown.
    pub(crate) lost_bytes: Option<u64>,
    pub(crate) lost_records: Option<u64>,
    pub(crate) groups: &'a [GroupBelow],
    /// Why some consumer groups could not be checked.
    pub(crate) groups_unasked: &'a [String],
    pub(crate) notes: &'a [String],
    pub(crate) mirrors: &'a [MirrorBelow],
    /// Why some mirrors could not be checked.
    pub(crate) mirrors_unread: &'a [String],
    /// Whether the old values are saved, so that `--restore` can set them again.
    pub(crate) can_be_restored: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) retained: Option<&'a Retained>,
    /// The equivalent command for Kafka's own tools.
    pub(crate) kafka_line: String,
}

impl<'a> LivePlanLine<'a> {
    pub(crate) fn of(hash: &'a str, plan: &'a LivePlan, kafka_line: String) -> Self {
        Self {
            plan: hash,
            retained: None,
            class: plan.class(),
            cluster_id: plan.cluster_id.as_deref(),
            act: &plan.act,
            topic_id: plan.topic_id.as_deref(),
            made_anew: plan.made_anew,
            restores: plan.restores.as_deref(),
            text: plan.description(),
            lost_bytes: plan.loss.bytes,
            lost_records: plan.loss.records,
            groups: &plan.groups,
            groups_unasked: &plan.groups_unasked,
            notes: &plan.notes,
            mirrors: &plan.mirrors.below,
            mirrors_unread: &plan.mirrors.unread,
            can_be_restored: plan.can_be_restored(),
            kafka_line,
        }
    }
}

/// The space that a broker has freed in a topic since a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct FreedLine {
    pub(crate) topic: String,
    pub(crate) broker: i32,
    /// The size of the broker's segments just before the change.
    pub(crate) before_bytes: u64,
    /// The size now; `null` if the broker does not answer.
    pub(crate) bytes: Option<u64>,
    /// The part of the difference whose files are gone. Data that was appended since the change reduces it.
    pub(crate) freed_bytes: Option<u64>,
    /// The most that the plan expected; `null` if it had no estimate.
    pub(crate) promised_bytes: Option<u64>,
    /// How far the log start offsets have advanced in total.
    pub(crate) freed_records: u64,
    /// The part of the difference that waits for `file.delete.delay.ms`, and until when.
    pub(crate) pending_bytes: u64,
    pub(crate) pending_until: Option<String>,
    /// Why nothing is freed or pending.
    pub(crate) reason: Option<crate::plan::NothingFreed>,
}

/// The last line of a change to the running cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct LiveSummaryLine {
    pub(crate) plan: String,
    pub(crate) class: Class,
    pub(crate) exit: u8,
    /// The stable code of the error, if the apply failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) error_code: Option<&'static str>,
    pub(crate) cause: Option<String>,
    #[serde(flatten)]
    pub(crate) advice: Advice,
}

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
            text: leaders::action_text(plan),
            notes: &plan.notes,
            kafka_line,
        }
    }
}
