//! Rules for tasks that have failed, and for records that are large enough to make one fail.

use super::rule::Rules;
use crate::mirror::connect_file::trace::oversized_record;
use crate::mirror::content::{InternalTopic, StatusFact};
use crate::mirror::deployment::{Deployment, setting};
use crate::mirror::flow::Flow;

/// The producer's default `max.request.size`.
const MAX_REQUEST: i64 = 1_048_576;
/// The only key of a connector that reaches the producer of the copies.
const OVERRIDE: &str = "producer.override.max.request.size";
/// The key of the clients that a connector creates itself. They do not write the copies.
const OF_TARGET: &str = "target.producer.max.request.size";

pub(super) fn failed(rules: &mut Rules<'_>, flow: &Flow, tasks: &[StatusFact]) {
    if tasks.is_empty() && rules.cluster(&flow.name.target).is_none() {
        let missing = format!("the log dirs of {}", flow.name.target);
        rules.skip(&["E-TASK-FAILED"], missing);
    }
    let restart = Deployment::of(flow).restart();
    for status in tasks.iter().filter(|task| task.state == "FAILED") {
        let cause = status.cause.as_deref().unwrap_or("no cause reported");
        let (place, text) = match status.task {
            Some(task) => (
                format!("{} task {task}", status.connector),
                format!("The task failed, and none of its partitions is being copied: {cause}"),
            ),
            None => (status.connector.clone(), format!("The connector failed: {cause}")),
        };
        let next = match oversized_record(cause) {
            Some(bytes) => {
                let accepted = large_topics(rules, flow).into_iter().map(|(_, size)| size);
                let size = accepted.fold(bytes, i64::max);
                format!("Set {}, then {restart}.", setting(flow, OVERRIDE, size))
            }
            None => {
                format!("Fix the cause, then {restart}. A bad record would stop the task again.")
            }
        };
        // A status from a file has no time.
        let next = if status.timestamp.0 < 0 {
            format!("{next} This state is from the given file, so export that again afterward.")
        } else {
            next
        };
        rules.add_for_flow("E-TASK-FAILED", flow, Some(place), text, next);
    }
}

pub(super) fn request_sizes(rules: &mut Rules<'_>, flow: &Flow) {
    let sent = request_size(rules, flow);
    let topics = large_topics(rules, flow);
    let is_connect = Deployment::of(flow).is_connect();
    let caveat = match (flow.value(OVERRIDE), flow.value(OF_TARGET)) {
        (None, Some(_)) if is_connect => format!(" {OF_TARGET} has no effect in Connect."),
        _ => String::new(),
    };
    let unless = if is_connect && flow.value(OVERRIDE).is_none() {
        ", unless the worker sets producer.max.request.size"
    } else {
        ""
    };
    let largest = topics.iter().map(|(_, size)| *size).fold(sent, i64::max);
    for (topic, size) in topics.into_iter().filter(|(_, size)| *size > sent) {
        let text = format!(
            "The topic accepts records of {size} bytes, but MirrorMaker 2 sends at most {sent}{unless}. One larger \
             record stops the task.{caveat}"
        );
        let next = format!("Set {}.", setting(flow, OVERRIDE, largest));
        rules.add_for_flow("W-MAXREQ", flow, Some(topic.to_owned()), text, next);
    }
}

/// Returns `max.request.size` of the producer that writes the copies.
fn request_size(rules: &Rules<'_>, flow: &Flow) -> i64 {
    // A dedicated MirrorMaker 2 passes the keys of a cluster to its worker too, but not those of a flow.
    let of_worker = match (Deployment::of(flow), &rules.facts.properties) {
        (Deployment::Dedicated, Some(file)) => {
            file.get(&format!("{}.producer.max.request.size", flow.name.target)).map(|property| property.value.trim())
        }
        (Deployment::Dedicated, None) => flow.value(OF_TARGET),
        _ => None,
    };
    let size = flow.value(OVERRIDE).or(of_worker);
    size.and_then(|text| text.parse().ok()).unwrap_or(MAX_REQUEST)
}

/// Returns the copied topics that have their own `max.message.bytes`, with its value.
fn large_topics<'a>(rules: &Rules<'a>, flow: &Flow) -> Vec<(&'a str, i64)> {
    let Some(source) = rules.cluster(&flow.name.source) else {
        return Vec::new();
    };
    let topics = source.topics().into_iter().filter_map(|topic| {
        let size = source.topic_config(topic, "max.message.bytes")?;
        let is_copied = InternalTopic::of(topic).is_none() && flow.topic(topic).is_copied() == Some(true);
        if is_copied { Some((topic, size.parse().ok()?)) } else { None }
    });
    topics.collect()
}
