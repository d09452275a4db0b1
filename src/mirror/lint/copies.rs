//! Lint rules for MirrorMaker 2's copying itself: lost records, recreated topics, other writers, failed tasks, and
//! records that are large enough to make a task fail. A *sync* pairs a record's offsets on the source and the target.

use super::{NEXT_AFTER_OTHER_WRITER, NEXT_AFTER_RECOPY, Rules};
use crate::format::quantity::counted;
use crate::mirror::connect_file::oversized_record;
use crate::mirror::content::{InternalTopic, StatusFact};
use crate::mirror::deployment::{Deployment, setting};
use crate::mirror::flow::Flow;
use crate::mirror::lag::{PartitionLag, flow_status};
use crate::mirror::syncs::{PartitionSyncs, SyncEvent, SyncEventKind, SyncPair};
use crate::mirror::translate::partition_syncs;
use crate::terms::shell;

/// The producer's default `max.request.size`.
const DEFAULT_MAX_REQUEST_SIZE: i64 = 1_048_576;
/// The only key of a connector that reaches the producer of the copies.
const OVERRIDE_SIZE_KEY: &str = "producer.override.max.request.size";
/// The key of the clients that a connector creates itself. They do not write the copies.
const TARGET_SIZE_KEY: &str = "target.producer.max.request.size";

/// The next steps that two rules share.
const NEXT_AFTER_RECREATION: &str =
    "Make sure that consumers on the target can handle old and new records in one topic.";
const NEXT_AFTER_EXPIRY: &str = "Keep records on the source for longer than the mirror can be down.";
const NEXT_AFTER_REBUILD: &str = "Delete this partition's offset from Connect's offsets, or copy the records manually.";

pub(super) fn apply(rules: &mut Rules<'_>) {
    for flow in rules.active() {
        let status = flow_status(rules.facts, flow);
        failed_tasks(rules, flow, &status.tasks);
        if rules.cluster(&flow.name.target).is_none() {
            rules.skip(&["W-REBUILT", "W-PARTS", "W-FOREIGN-ARITH"], format!("the log dirs of {}", flow.name.target));
        }
        if rules.cluster(&flow.name.source).is_none() {
            let missing = format!("the log dirs of {}", flow.name.source);
            rules.skip(&["E-PURGED", "W-RECREATED", "W-PARTS", "W-MAXREQ"], missing);
        }
        let (alias, topic) = flow.offset_syncs_topic();
        if rules.cluster(alias).and_then(|cluster| cluster.offset_syncs(&topic)).is_none() {
            rules.skip(&["W-GAP", "W-DOWN-RESET", "I-EXCESS", "W-FOREIGN-ARITH"], format!("{topic} on {alias}"));
        }
        for lag in &status.partitions {
            let syncs = partition_syncs(rules.facts, flow, &lag.topic, lag.partition).flatten();
            positions(rules, flow, lag);
            if let Some(syncs) = syncs {
                events(rules, flow, lag, syncs);
                tail(rules, flow, lag, syncs);
            }
        }
        partitions(rules, flow);
        internal_policies(rules, flow);
        request_sizes(rules, flow);
    }
}

/// Compares the last copied offset with the ends of both logs, to find recreated topics and records that expired.
fn positions(rules: &mut Rules<'_>, flow: &Flow, lag: &PartitionLag) {
    let copied = lag.position.max(lag.last_sync.map(|pair| pair.upstream));
    let Some(copied) = copied else { return };
    if let Some((start, end)) = lag.source {
        if copied >= end {
            let text = format!(
                "The source topic was recreated and is copied again from its start: offset {copied} \
                 was copied, but the source ends at {end}."
            );
            rules.add_for_flow("W-RECREATED", flow, Some(lag.name()), text, NEXT_AFTER_RECREATION);
        } else if copied.0 + 1 < start.0 {
            let lost = start.0 - copied.0 - 1;
            let text = format!(
                "Retention deleted {} ({} to {}) before MirrorMaker 2 copied them.",
                counted(lost, "offset"),
                copied.0 + 1,
                start.0 - 1
            );
            rules.add_for_flow("E-PURGED", flow, Some(lag.name()), text, NEXT_AFTER_EXPIRY);
        }
    }
    if let (Some(position), Some((_, end)), Some(pair)) = (lag.position, lag.target, lag.last_sync)
        && position >= pair.upstream
        && pair.downstream >= end
    {
        let text = format!(
            "The target topic was recreated, and its lost records are not copied again: offset \
             {position} counts as copied, but the target ends at {end}."
        );
        rules.add_for_flow("W-REBUILT", flow, Some(lag.name()), text, NEXT_AFTER_REBUILD);
    }
}

/// Reports the anomalies between consecutive offset syncs, such as an offset that went back or jumped ahead.
fn events(rules: &mut Rules<'_>, flow: &Flow, lag: &PartitionLag, syncs: &PartitionSyncs) {
    for event in &syncs.events {
        let SyncEvent { before, after, .. } = *event;
        let pairs =
            format!("syncs ({},{}) then ({},{})", before.upstream, before.downstream, after.upstream, after.downstream);
        let up = after.upstream.0 - before.upstream.0;
        match event.kind {
            SyncEventKind::DownstreamReset => {
                let text =
                    format!("The target was truncated or recreated, so checkpoints past its end are wrong: {pairs}.");
                let next = "Compare both partitions. Records that the target lost are not copied again.";
                rules.add_for_flow("W-DOWN-RESET", flow, Some(lag.name()), text, next);
                rebuilt(rules, flow, lag, &pairs, after);
            }
            SyncEventKind::UpstreamRewind if after.upstream.0 == 0 && before.upstream.0 > 0 => {
                let text = format!("The source was recreated and copied from its start: {pairs}.");
                rules.add_for_flow("W-RECREATED", flow, Some(lag.name()), text, NEXT_AFTER_RECREATION);
            }
            SyncEventKind::UpstreamRewind => {
                let text = format!("A task restarted and copied records again: {pairs}.");
                rules.add_for_flow("I-RECOPY", flow, Some(lag.name()), text, NEXT_AFTER_RECOPY);
            }
            SyncEventKind::Gap => {
                let source = rules.cluster(&flow.name.source);
                let compacted = source
                    .and_then(|cluster| cluster.topic_config(&lag.topic, "cleanup.policy"))
                    .is_some_and(|policy| policy.contains("compact"));
                // `up - 1` source offsets were skipped. Ignore a single one, which is usually a transaction marker.
                if !compacted && up > 2 {
                    let text = format!(
                        "{} source offsets were never copied: {pairs}. Retention deleted them, \
                         unless they are transaction markers.",
                        up - 1
                    );
                    rules.add_for_flow("W-GAP", flow, Some(lag.name()), text, NEXT_AFTER_EXPIRY);
                }
            }
            // The rules in `other_writers` report an excess together with its writer.
            SyncEventKind::Excess => {}
        }
    }
}

/// Reports a target that was recreated while Connect kept its offsets, so that earlier records are not copied again.
fn rebuilt(rules: &mut Rules<'_>, flow: &Flow, lag: &PartitionLag, pairs: &str, after: SyncPair) {
    let start = lag.source.map_or(0, |(start, _)| start.0);
    let missing = after.upstream.0.saturating_sub(start);
    if after.downstream.0 > 0 || missing <= 0 {
        return;
    }
    let text = format!(
        "The target was recreated and lacks {missing} offsets that the source still has and that \
         count as copied: {pairs}."
    );
    rules.add_for_flow("W-REBUILT", flow, Some(lag.name()), text, NEXT_AFTER_REBUILD);
}

/// Reports more records after the last sync on the target than on the source. A restart cannot explain them: it would
/// have written a newer sync.
fn tail(rules: &mut Rules<'_>, flow: &Flow, lag: &PartitionLag, syncs: &PartitionSyncs) {
    let (Some((_, from_end)), Some((_, to_end))) = (lag.source, lag.target) else {
        return;
    };
    let down = to_end.0 - 1 - syncs.last.downstream.0;
    let up = from_end.0 - 1 - syncs.last.upstream.0;
    let eos = flow.value("target.cluster.exactly.once.source.support").is_some();
    if up >= 0 && down > up && !eos {
        let text = format!(
            "Another producer writes to {}: {down} records follow the last sync on the target, \
             but {up} on the source.",
            lag.remote_topic.as_deref().unwrap_or("it")
        );
        rules.add_for_flow("W-FOREIGN-ARITH", flow, Some(lag.name()), text, NEXT_AFTER_OTHER_WRITER);
    }
}

fn partitions(rules: &mut Rules<'_>, flow: &Flow) {
    let (Some(source), Some(target)) = (rules.cluster(&flow.name.source), rules.cluster(&flow.name.target)) else {
        return;
    };
    for topic in source.topics() {
        let Some(remote) = flow.copy_of(topic) else {
            continue;
        };
        let from = source.partitions(topic).len();
        let to = target.partitions(&remote).len();
        let text = if to == 0 {
            format!("Topic {remote} does not exist on {}.", flow.name.target)
        } else if to < from {
            format!("The source topic has {from} partitions, but {remote} has {to}.")
        } else if to > from {
            format!("Partitions were added on the target: {remote} has {to}, but the source topic has {from}.")
        } else {
            continue;
        };
        let next = "Wait for refresh.topics.interval.seconds. If the difference remains, check the source connector.";
        rules.add_for_flow("W-PARTS", flow, Some(topic.to_owned()), text, next);
    }
}

fn internal_policies(rules: &mut Rules<'_>, flow: &Flow) {
    let (syncs_on, syncs) = flow.offset_syncs_topic();
    let checkpoints = (flow.name.target.as_str(), flow.checkpoints_topic());
    let checkpoints = flow.emits_checkpoints().then_some(checkpoints);
    for (alias, topic) in [(syncs_on, syncs)].into_iter().chain(checkpoints) {
        let Some(cluster) = rules.cluster(alias).filter(|cluster| cluster.metadata.is_some()) else {
            rules.skip(&["W-INT-POLICY", "W-CP-GONE"], format!("the metadata log of {alias}"));
            continue;
        };
        if cluster.topic(&topic).is_none() {
            let text = format!("Topic {topic} does not exist on {alias}. Without it, no group offsets are translated.");
            let next = format!("To recreate it as a compacted topic, {}.", Deployment::of(flow).restart());
            rules.add_for_flow("W-CP-GONE", flow, Some(topic), text, next);
        } else if cluster.topic_config(&topic, "cleanup.policy") != Some("compact") {
            let text =
                format!("Topic {topic} on {alias} is not compacted, so its records expire. A broker auto-created it.");
            let next = format!(
                "Run kafka-configs.sh --bootstrap-server HOST:PORT --alter --entity-type topics {} \
                 --add-config cleanup.policy=compact",
                shell::quote_option("--entity-name", &topic)
            );
            rules.add_for_flow("W-INT-POLICY", flow, Some(topic), text, next);
        }
    }
}

fn failed_tasks(rules: &mut Rules<'_>, flow: &Flow, tasks: &[StatusFact]) {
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
        let mut next = match oversized_record(cause) {
            Some(bytes) => {
                let accepted = large_topics(rules, flow).into_iter().map(|(_, size)| size);
                let size = accepted.fold(bytes, i64::max);
                format!("Set {}, then {restart}.", setting(flow, OVERRIDE_SIZE_KEY, size))
            }
            None => format!("Fix the cause, then {restart}. A bad record would stop the task again."),
        };
        // A status from a file has no time.
        if status.timestamp.0 < 0 {
            next.push_str(" This state is from the given file, so export that again afterward.");
        }
        rules.add_for_flow("E-TASK-FAILED", flow, Some(place), text, next);
    }
}

fn request_sizes(rules: &mut Rules<'_>, flow: &Flow) {
    let sent = request_size(rules, flow);
    let topics = large_topics(rules, flow);
    let depends_on_worker = Deployment::of(flow).is_connect() && flow.value(OVERRIDE_SIZE_KEY).is_none();
    let unless = if depends_on_worker { ", unless the worker sets producer.max.request.size" } else { "" };
    let caveat = if depends_on_worker && flow.value(TARGET_SIZE_KEY).is_some() {
        format!(" {TARGET_SIZE_KEY} has no effect in Connect.")
    } else {
        String::new()
    };
    let largest = topics.iter().map(|(_, size)| *size).fold(sent, i64::max);
    for (topic, size) in topics.into_iter().filter(|(_, size)| *size > sent) {
        let text = format!(
            "The topic accepts records of {size} bytes, but MirrorMaker 2 sends at most {sent}{unless}. One larger \
             record stops the task.{caveat}"
        );
        let next = format!("Set {}.", setting(flow, OVERRIDE_SIZE_KEY, largest));
        rules.add_for_flow("W-MAXREQ", flow, Some(topic.to_owned()), text, next);
    }
}

/// Returns `max.request.size` of the producer that writes the copies.
fn request_size(rules: &Rules<'_>, flow: &Flow) -> i64 {
    // A dedicated MirrorMaker 2 passes the keys of a cluster to its worker too, but not those of a flow.
    let of_worker = match (Deployment::of(flow), &rules.facts.properties) {
        (Deployment::Dedicated, Some(file)) => file.value(&format!("{}.producer.max.request.size", flow.name.target)),
        (Deployment::Dedicated, None) => flow.value(TARGET_SIZE_KEY),
        _ => None,
    };
    let size = flow.value(OVERRIDE_SIZE_KEY).or(of_worker);
    size.and_then(|text| text.parse().ok()).unwrap_or(DEFAULT_MAX_REQUEST_SIZE)
}

/// Returns the copied topics that have their own `max.message.bytes`, with its value.
fn large_topics<'a>(rules: &Rules<'a>, flow: &Flow) -> Vec<(&'a str, i64)> {
    let Some(source) = rules.cluster(&flow.name.source) else {
        return Vec::new();
    };
    let topics = source.topics().into_iter().filter_map(|topic| {
        let size = source.topic_config(topic, "max.message.bytes")?;
        let is_copied = InternalTopic::of(topic).is_none() && flow.copies(topic);
        if is_copied { Some((topic, size.parse().ok()?)) } else { None }
    });
    topics.collect()
}
