//! Decides which plan the retention form leads to, and describes its effect or why there is none. The form's *scope* is
//! a partition, some topics or all topics. A running broker gets new topic settings, and a stopped one a cleanup.

use super::state::{CurrentLimit, RetentionForm, scope_name};
use crate::dashboard::action::Operation;
use crate::dashboard::operation;
use crate::dashboard::panes::segments::state::outlook::{LimitsImpact, SegmentSums};
use crate::dashboard::state::State;
use crate::dashboard::state::world::CurrentPlan;
use crate::plan::cleanup::{CleanupGoal, CleanupRequest};
use crate::plan::retention::{HostRetention, WhatIfScope};
use crate::plan::{AdminRequest, PendingLimit};
use crate::present::facts::BrokerRunState;
use crate::present::offline::request::Request;
use crate::present::text;

/// The hint for a scope of one partition or of all topics, for which Kafka has no retention setting.
const TO_CHANGE_SETTING: &str = "To set the limit, choose a topic on Scope.";

/// The reason why the form cannot lead to a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RetentionObstacle {
    StillReading,
    InvalidField,
    NothingTyped,
    /// No partition of the scope is on this broker.
    EmptyScope,
    /// The broker is running, and Kafka has no setting for this scope.
    NeedsTopic,
    /// The broker is stopped, and the limits take no segment that a cleanup can delete.
    NothingToDelete,
    /// The limits of whole topics delete nothing now. Enter queues them, to be set after the broker's start.
    DeletesOnlyLater,
    /// The partition has the same name as a topic, so a cleanup would mistake the partition for that topic.
    AmbiguousName,
    /// It is unknown whether the broker is running, for this reason.
    BrokerStateUnknown(String),
    /// The action is refused for this reason.
    Refused(String),
}

impl RetentionForm {
    /// Returns the change of all chosen topics.
    pub(crate) fn change_request(&self) -> AdminRequest {
        let topics = self.topic_limits().into_iter();
        AdminRequest::topic_configs(topics.map(|(topic, limits)| (topic, limits.settings())).collect())
    }

    /// Returns the limits that can wait for a stopped broker. Kafka has settings only for whole topics.
    pub(crate) fn pending_limits(&self) -> Vec<PendingLimit> {
        match self.scope {
            // `false`: the operator has chosen these limits, and krescue has not proposed them.
            WhatIfScope::Topic(_) => PendingLimit::from_request(&self.change_request(), false),
            WhatIfScope::Host | WhatIfScope::Partition(_) => Vec::new(),
        }
    }

    /// Returns what Enter does: a cleanup on a stopped broker, or a change of the topic's config on a running one.
    pub(crate) fn operation_on_enter(&self, state: &State) -> Result<Operation, RetentionObstacle> {
        let (Some(facts), Some(broker_state)) = (&state.world_on_screen().retention, state.world.broker_state()) else {
            return Err(RetentionObstacle::StillReading);
        };
        if self.has_invalid_limit() || self.scope_error.is_some() {
            return Err(RetentionObstacle::InvalidField);
        }
        if self.typed_limits().is_empty() {
            return Err(RetentionObstacle::NothingTyped);
        }
        let operation = match (broker_state, &self.scope) {
            (BrokerRunState::Unknown { why }, _) => return Err(RetentionObstacle::BrokerStateUnknown(why.clone())),
            (BrokerRunState::Running { .. }, WhatIfScope::Topic(_)) => Operation::ChangeCluster(self.change_request()),
            (BrokerRunState::Running { .. }, _) => return Err(RetentionObstacle::NeedsTopic),
            (BrokerRunState::Down, _) => self.cleanup(state, &facts.host)?,
        };
        operation::rules::refusal(state, &operation).map_or(Ok(operation), |why| Err(RetentionObstacle::Refused(why)))
    }

    /// Returns the cleanup that deletes by the typed limits on a stopped broker.
    fn cleanup(&self, state: &State, host: &HostRetention) -> Result<Operation, RetentionObstacle> {
        if self.impact.partitions == 0 {
            return Err(RetentionObstacle::EmptyScope);
        }
        if self.impact.deletable_offline.segments == 0 {
            // `has_check` is false only while the dashboard replays a recorded session, in which no limit can be set.
            let can_be_set_later = matches!(self.scope, WhatIfScope::Topic(_)) && state.world.logs.has_check();
            if !can_be_set_later {
                return Err(RetentionObstacle::NothingToDelete);
            }
            return Err(state
                .session
                .write_refusal()
                .map_or(RetentionObstacle::DeletesOnlyLater, RetentionObstacle::Refused));
        }
        let name = scope_name(&self.scope);
        let mut topics = host.logs.iter().map(|log| &log.facts.topic_partition.topic);
        if matches!(self.scope, WhatIfScope::Partition(_)) && topics.any(|topic| *topic == name) {
            return Err(RetentionObstacle::AmbiguousName);
        }
        let names = if self.scope == WhatIfScope::Host { Vec::new() } else { self.scope_names() };
        let request = CleanupRequest::new(CleanupGoal::Shorten { names, limits: self.typed_limits() });
        Ok(Operation::CleanUp(Box::new(CleanupRequest { backup: self.backup_choice, ..request })))
    }
}

/// Checks whether a plan deletes by other limits than the topics have.
pub(crate) fn deletes_by_typed_limits(shown: &CurrentPlan) -> bool {
    matches!(&shown.request, Request::Cleanup(request) if matches!(request.goal, CleanupGoal::Shorten { .. }))
}

/// Describes the current value of a limit: `now 7 days`.
pub(crate) fn current_limit_text(limit: CurrentLimit, format: fn(i64) -> String) -> String {
    match limit {
        CurrentLimit::Unknown => "current value unknown".to_owned(),
        CurrentLimit::Same(value) => format!("now {}", format(value)),
        CurrentLimit::Between(min, max) => format!("now between {} and {}", format(min), format(max)),
    }
}

/// Describes an amount that would be deleted: `1.20 MiB in 14 segments, up to 3,100 records`.
pub(crate) fn deletion_text(deletion: SegmentSums) -> String {
    if deletion.segments == 0 {
        return "nothing".to_owned();
    }
    let segments = text::plural(deletion.segments, "segment", "segments");
    let records = text::plural(deletion.offsets, "record", "records");
    format!("{} in {segments}, up to {records}", text::bytes(deletion.bytes))
}

/// Describes what a running broker would delete now. Only the plan bounds the records, because other replicas have
/// other segments, and another segment can expire before Kafka's next retention check.
pub(crate) fn local_deletion_text(deletion: SegmentSums) -> String {
    if deletion.segments == 0 {
        return "nothing on this broker".to_owned();
    }
    let segments = text::plural(deletion.segments, "whole segment", "whole segments");
    format!("{} in {segments} on this broker", text::bytes(deletion.bytes))
}

/// Says how much of what the typed limits delete has expired under the current settings, followed by the exceptions.
pub(crate) fn comparison_text(impact: &LimitsImpact) -> String {
    let expired = impact.deleted.bytes.saturating_sub(impact.newly_expired.bytes);
    let expiry = if impact.newly_expired.segments > 0 && expired > 0 {
        &format!("{} of that has already expired. ", text::bytes(expired))
    } else if impact.newly_expired.segments > 0 {
        "None of that has expired yet. "
    } else if impact.deleted.segments > 0 {
        "All of that has already expired. "
    } else {
        ""
    };
    format!("{expiry}{}", exceptions_text(impact)).trim_end().to_owned()
}

/// Names the data in scope that the limits unexpectedly leave, such as *blocked* data, which Kafka cannot delete yet.
pub(crate) fn exceptions_text(impact: &LimitsImpact) -> String {
    if impact.partitions > 0 && impact.exempt_partitions == impact.partitions {
        return "Retention limits do not apply under this cleanup.policy.".to_owned();
    }
    let amounts = [
        (impact.no_longer_expired.bytes, "would no longer expire"),
        (impact.blocked_bytes, "is blocked"),
        (impact.unknown_bytes, "has unknown settings"),
    ];
    let amounts = amounts.into_iter().filter(|(bytes, _)| *bytes > 0);
    let sentences = amounts.map(|(bytes, fact)| format!("{} {fact}.", text::bytes(bytes)));
    sentences.collect::<Vec<_>>().join(" ")
}

/// Says which plan Enter leads to.
pub(crate) fn operation_text(form: &RetentionForm, operation: &Operation) -> String {
    if let Operation::ChangeCluster(_) = operation {
        let object = if form.more_topics.is_empty() { "topic" } else { "topics" };
        return format!("Changes the {object} on all brokers. The plan counts all data past the limit.");
    }
    let LimitsImpact { deletable_offline, deleted, .. } = form.impact;
    let skipped = match deleted.segments - deletable_offline.segments {
        0 => String::new(),
        count => format!(" It skips {} (active or tiered).", text::plural(count, "segment", "segments")),
    };
    let setting = if form.pending_limits().is_empty() { TO_CHANGE_SETTING } else { "The limit can follow the start." };
    format!("Frees {} with indexes.{skipped} {setting}", text::bytes(deletable_offline.disk_bytes))
}

/// Says why Enter cannot lead to a plan, and what to do.
pub(crate) fn obstacle_text(form: &RetentionForm, obstacle: &RetentionObstacle) -> String {
    let name = scope_name(&form.scope);
    match obstacle {
        RetentionObstacle::StillReading => "Reading the segments…".to_owned(),
        RetentionObstacle::InvalidField => "Correct the marked value.".to_owned(),
        RetentionObstacle::NothingTyped => "Type a limit, such as 1d or 500MiB.".to_owned(),
        RetentionObstacle::EmptyScope => format!("This broker holds no segments of {name}."),
        RetentionObstacle::NeedsTopic => match &form.scope {
            WhatIfScope::Partition(partition) => format!(
                "Preview only: on a running broker, Kafka sets retention per topic, not per partition. On Scope, press → to choose topic {}.",
                partition.topic
            ),
            _ => "Preview only: on a running broker, krescue changes only named topics. On Scope, press ← or type their names."
                .to_owned(),
        },
        RetentionObstacle::NothingToDelete if form.impact.deleted.segments > 0 => {
            "There is nothing to plan. While the broker is stopped, krescue deletes neither active segments nor those of \
             tiered topics."
                .to_owned()
        }
        RetentionObstacle::NothingToDelete => format!("There is nothing to delete. {TO_CHANGE_SETTING}"),
        RetentionObstacle::DeletesOnlyLater => "There is nothing to delete now. Enter makes the limit the last step of the route.".to_owned(),
        RetentionObstacle::AmbiguousName => format!(
            "No plan is possible for partition {name} alone, because a topic has the same name. On Scope, press → to choose its topic."
        ),
        RetentionObstacle::BrokerStateUnknown(why) => format!(
            "No plan is possible, because it is unknown whether the broker is running: {why}"
        ),
        RetentionObstacle::Refused(why) => why.clone(),
    }
}
