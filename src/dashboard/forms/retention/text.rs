//! The text of the retention form.

use super::route::Obstacle;
use super::state::{CurrentLimit, RetentionForm, scope_name};
use crate::dashboard::action::Operation;
use crate::dashboard::panes::segments::state::impact::{Deletion, Impact};
use crate::dashboard::state::plan_request::Scope;
use crate::dashboard::state::world::ShownPlan;
use crate::plan::retention::WhatIfScope;
use crate::present::cleanup::request::CleanupAsk;
use crate::present::text;

/// Kafka has no setting for a partition or for one broker's topics.
const TO_CHANGE_SETTING: &str = "To set the limit, choose a topic on Scope.";

/// Checks whether a plan deletes by other limits than the topics have.
pub(crate) fn tries_limits(shown: &ShownPlan) -> bool {
    matches!(&shown.request.scope, Scope::Cleanup(cleanup) if matches!(cleanup.ask, CleanupAsk::Shorten(_)))
}

/// Describes the current value of a limit: `now 7 days`.
pub(crate) fn current(limit: CurrentLimit, format: fn(i64) -> String) -> String {
    match limit {
        CurrentLimit::Unknown => "current value unknown".to_owned(),
        CurrentLimit::Same(value) => format!("now {}", format(value)),
        CurrentLimit::Between(min, max) => {
            format!("now between {} and {}", format(min), format(max))
        }
    }
}

/// Describes an amount that would be deleted: `1.20 MiB in 14 segments, up to 3,100 records`.
pub(crate) fn amount(deletion: Deletion) -> String {
    if deletion.segments == 0 {
        return "nothing".to_owned();
    }
    format!(
        "{} in {}, up to {}",
        text::bytes(deletion.bytes),
        text::plural(deletion.segments, "segment", "segments"),
        text::plural(deletion.offsets, "record", "records"),
    )
}

/// Describes what a running broker would delete now. Only the plan bounds the records, because other replicas have other
/// segments, and another segment can expire before Kafka's next retention check.
pub(crate) fn local_amount(deletion: Deletion) -> String {
    if deletion.segments == 0 {
        return "nothing on this broker".to_owned();
    }
    format!(
        "{} in {} on this broker",
        text::bytes(deletion.bytes),
        text::plural(deletion.segments, "whole segment", "whole segments"),
    )
}

/// Compares the tried limits with the current settings.
pub(crate) fn comparison(impact: &Impact) -> String {
    let expired = impact.deleted.bytes.saturating_sub(impact.additional.bytes);
    let first = if impact.additional.segments > 0 && expired > 0 {
        &format!("{} of that has already expired. ", text::bytes(expired))
    } else if impact.additional.segments > 0 {
        "None of that has expired yet. "
    } else if impact.deleted.segments > 0 {
        "All of that has already expired. "
    } else {
        ""
    };
    format!("{first}{}", exceptions(impact)).trim_end().to_owned()
}

/// Names the data in scope that the limits do not delete, although one might expect it.
pub(crate) fn exceptions(impact: &Impact) -> String {
    if impact.partitions > 0 && impact.exempt_partitions == impact.partitions {
        return "Retention limits do not apply under this cleanup.policy.".to_owned();
    }
    let amounts = [
        (impact.spared.bytes, "would no longer expire"),
        (impact.blocked_bytes, "is blocked"),
        (impact.unknown_bytes, "has unknown settings"),
    ];
    let amounts = amounts.into_iter().filter(|(bytes, _)| *bytes > 0);
    let sentences = amounts.map(|(bytes, fact)| format!("{} {fact}.", text::bytes(bytes)));
    sentences.collect::<Vec<_>>().join(" ")
}

/// Says which plan Enter leads to.
pub(crate) fn next_step(form: &RetentionForm, act: &Operation) -> String {
    if let Operation::Change(_) = act {
        let object = if form.more_topics.is_empty() { "topic" } else { "topics" };
        return format!("Changes the {object} on all brokers. The plan counts all data past the limit.");
    }
    let Impact { offline, deleted, .. } = form.impact;
    let skipped = match deleted.segments - offline.segments {
        0 => String::new(),
        count => format!(" It skips {} (active or tiered).", text::plural(count, "segment", "segments")),
    };
    let setting = if form.pending_limits().is_empty() { TO_CHANGE_SETTING } else { "The limit can follow the start." };
    format!("Frees {} with indexes.{skipped} {setting}", text::bytes(offline.on_disk))
}

/// Says why Enter cannot lead to a plan, and what to do.
pub(crate) fn obstacle(form: &RetentionForm, obstacle: &Obstacle) -> String {
    let name = scope_name(&form.scope);
    match obstacle {
        Obstacle::StillReading => "Reading the segments…".to_owned(),
        Obstacle::InvalidField => "Correct the marked value.".to_owned(),
        Obstacle::NothingTyped => {
            "Type a limit, such as 1d or 500MiB.".to_owned()
        }
        Obstacle::EmptyScope => format!("This broker holds no segments of {name}."),
        Obstacle::NeedsTopic => match &form.scope {
            WhatIfScope::Partition(partition) => format!(
                "Preview only: on a running broker, Kafka sets retention per topic, not per partition. On Scope, press → to choose topic {}.",
                partition.topic
            ),
            _ => "Preview only: on a running broker, krescue changes only named topics. On Scope, press ← or type their names."
                .to_owned(),
        },
        Obstacle::NothingToDelete if form.impact.deleted.segments > 0 => {
            "There is nothing to plan. While the broker is stopped, krescue deletes neither active segments nor those of \
             tiered topics."
                .to_owned()
        }
        Obstacle::NothingToDelete => {
            format!("There is nothing to delete. {TO_CHANGE_SETTING}")
        }
        Obstacle::OnlyLater => "There is nothing to delete now. Enter makes the limit the last step of the route.".to_owned(),
        Obstacle::AmbiguousName => format!(
            "No plan is possible for partition {name} alone, because a topic has the same name. On Scope, press → to choose its topic."
        ),
        Obstacle::BrokerStateUnknown(why) => format!(
            "No plan is possible, because it is unknown whether the broker is running: {why}"
        ),
        Obstacle::Refused(why) => why.clone(),
    }
}
