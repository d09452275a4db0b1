//! Lint rules for MirrorMaker 2's copying itself: lost records, recreated topics, other writers, failed tasks, and
//! records that are large enough to make a task fail. A *sync* pairs a record's offsets on the source and the target.

use super::{LintRun, NEXT_AFTER_OTHER_WRITER, NEXT_AFTER_RECOPY};
use crate::format::quantity::counted;
use crate::mirror::connect_file::oversized_record_bytes;
use crate::mirror::content::{InternalTopic, StatusFact};
use crate::mirror::deployment::{Deployment, setting_instruction};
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

pub(super) fn apply(rules: &mut LintRun<'_>) {
    for flow in rules.active_flows() {
        let status = flow_status(rules.facts, flow);
        check_failed_tasks(rules, flow, &status.task_statuses);
        if rules.cluster(&flow.name.target).is_none() {
            rules.skip(&["W-REBUILT", "W-PARTS", "W-FOREIGN-ARITH"], format!("the log dirs of {}", flow.name.target));
        }
        if rules.cluster(&flow.name.source).is_none() {
            let missing = format!("the log dirs of {}", flow.name.source);
            rules.skip(&["E-PURGED", "W-RECREATED", "W-PARTS", "W-MAXREQ"], missing);
        }
        let (alias, topic) = flow.syncs_alias_and_topic();
        if rules.cluster(alias).and_then(|cluster| cluster.offset_syncs(&topic)).is_none() {
            rules.skip(&["W-GAP", "W-DOWN-RESET", "I-EXCESS", "W-FOREIGN-ARITH"], format!("{topic} on {alias}"));
        }
        for lag in &status.partitions {
            let syncs = partition_syncs(rules.facts, flow, &lag.topic, lag.partition).flatten();
            check_copied_offset(rules, flow, lag);
            if let Some(syncs) = syncs {
                check_sync_anomalies(rules, flow, lag, syncs);
                check_after_last_sync(rules, flow, lag, syncs);
            }
        }
        check_partition_counts(rules, flow);
        check_internal_topics(rules, flow);
        check_request_size(rules, flow);
    }
}

/// Compares the last copied offset with the ends of both logs, to find recreated topics and records that expired.
fn check_copied_offset(rules: &mut LintRun<'_>, flow: &Flow, lag: &PartitionLag) {
    let copied = lag.connect_position.max(lag.last_sync.map(|pair| pair.upstream));
    let Some(copied) = copied else { return };
    if let Some((start, end)) = lag.source_range {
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
    if let (Some(position), Some((_, end)), Some(pair)) = (lag.connect_position, lag.target_range, lag.last_sync)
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
fn check_sync_anomalies(rules: &mut LintRun<'_>, flow: &Flow, lag: &PartitionLag, syncs: &PartitionSyncs) {
    for event in &syncs.events {
        let SyncEvent { before, after, .. } = *event;
        let evidence =
            format!("syncs ({},{}) then ({},{})", before.upstream, before.downstream, after.upstream, after.downstream);
        match event.kind {
            SyncEventKind::DownstreamReset => {
                let text = format!(
                    "The target was truncated or recreated, so checkpoints past its end are wrong: {evidence}."
                );
                let next = "Compare both partitions. Records that the target lost are not copied again.";
                rules.add_for_flow("W-DOWN-RESET", flow, Some(lag.name()), text, next);
                check_recreated_target(rules, flow, lag, &evidence, after);
            }
            SyncEventKind::UpstreamRewind if after.upstream.0 == 0 && before.upstream.0 > 0 => {
                let text = format!("The source was recreated and copied from its start: {evidence}.");
                rules.add_for_flow("W-RECREATED", flow, Some(lag.name()), text, NEXT_AFTER_RECREATION);
            }
            SyncEventKind::UpstreamRewind => {
                let text = format!("A task restarted and copied records again: {evidence}.");
                rules.add_for_flow("I-RECOPY", flow, Some(lag.name()), text, NEXT_AFTER_RECOPY);
            }
            SyncEventKind::Gap => {
                let source = rules.cluster(&flow.name.source);
                let is_compacted = source
                    .and_then(|cluster| cluster.own_topic_setting(&lag.topic, "cleanup.policy"))
                    .is_some_and(|policy| policy.contains("compact"));
                let skipped = after.upstream.0 - before.upstream.0 - 1;
                // A single skipped offset is usually a transaction marker.
                if !is_compacted && skipped > 1 {
                    let text = format!(
                        "{skipped} source offsets were never copied: {evidence}. Retention deleted them, \
                         unless they are transaction markers."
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
fn check_recreated_target(
    rules: &mut LintRun<'_>,
    flow: &Flow,
    lag: &PartitionLag,
    evidence: &str,
    new_sync: SyncPair,
) {
    let start = lag.source_range.map_or(0, |(start, _)| start.0);
    let missing = new_sync.upstream.0.saturating_sub(start);
    if new_sync.downstream.0 > 0 || missing <= 0 {
        return;
    }
    let text = format!(
        "The target was recreated and lacks {missing} offsets that the source still has and that \
         count as copied: {evidence}."
    );
    rules.add_for_flow("W-REBUILT", flow, Some(lag.name()), text, NEXT_AFTER_REBUILD);
}

/// Reports more records after the last sync on the target than on the source. A restart cannot explain them: it would
/// have written a newer sync.
fn check_after_last_sync(rules: &mut LintRun<'_>, flow: &Flow, lag: &PartitionLag, syncs: &PartitionSyncs) {
    let (Some((_, source_end)), Some((_, target_end))) = (lag.source_range, lag.target_range) else {
        return;
    };
    let on_target = target_end.0 - 1 - syncs.last.downstream.0;
    let on_source = source_end.0 - 1 - syncs.last.upstream.0;
    // With exactly-once, MirrorMaker 2's own transaction markers take up offsets on the target.
    let may_write_markers = flow.setting("target.cluster.exactly.once.source.support").is_some();
    if on_source >= 0 && on_target > on_source && !may_write_markers {
        let text = format!(
            "Another producer writes to {}: {on_target} records follow the last sync on the target, \
             but {on_source} on the source.",
            lag.remote_topic.as_deref().unwrap_or("it")
        );
        rules.add_for_flow("W-FOREIGN-ARITH", flow, Some(lag.name()), text, NEXT_AFTER_OTHER_WRITER);
    }
}

fn check_partition_counts(rules: &mut LintRun<'_>, flow: &Flow) {
    let (Some(source), Some(target)) = (rules.cluster(&flow.name.source), rules.cluster(&flow.name.target)) else {
        return;
    };
    for topic in source.topic_names() {
        let Some(remote) = flow.remote_topic_if_copied(topic) else {
            continue;
        };
        let expected = source.partition_numbers(topic).len();
        let actual = target.partition_numbers(&remote).len();
        let text = if actual == 0 {
            format!("Topic {remote} does not exist on {}.", flow.name.target)
        } else if actual < expected {
            format!("The source topic has {expected} partitions, but {remote} has {actual}.")
        } else if actual > expected {
            format!("Partitions were added on the target: {remote} has {actual}, but the source topic has {expected}.")
        } else {
            continue;
        };
        let next = "Wait for refresh.topics.interval.seconds. If the difference remains, check the source connector.";
        rules.add_for_flow("W-PARTS", flow, Some(topic.to_owned()), text, next);
    }
}

/// Reports an offset syncs or checkpoints topic that is missing or not compacted.
fn check_internal_topics(rules: &mut LintRun<'_>, flow: &Flow) {
    let (syncs_alias, syncs_topic) = flow.syncs_alias_and_topic();
    let checkpoints = (flow.name.target.as_str(), flow.checkpoints_topic());
    let checkpoints = flow.emits_checkpoints().then_some(checkpoints);
    for (alias, topic) in [(syncs_alias, syncs_topic)].into_iter().chain(checkpoints) {
        let Some(cluster) = rules.cluster(alias).filter(|cluster| cluster.metadata.is_some()) else {
            rules.skip(&["W-INT-POLICY", "W-CP-GONE"], format!("the metadata log of {alias}"));
            continue;
        };
        if cluster.topic_metadata(&topic).is_none() {
            let text = format!("Topic {topic} does not exist on {alias}. Without it, no group offsets are translated.");
            let next =
                format!("To recreate it as a compacted topic, {}.", Deployment::detect(flow).restart_instruction());
            rules.add_for_flow("W-CP-GONE", flow, Some(topic), text, next);
        } else if cluster.own_topic_setting(&topic, "cleanup.policy") != Some("compact") {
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

fn check_failed_tasks(rules: &mut LintRun<'_>, flow: &Flow, tasks: &[StatusFact]) {
    if tasks.is_empty() && rules.cluster(&flow.name.target).is_none() {
        let missing = format!("the log dirs of {}", flow.name.target);
        rules.skip(&["E-TASK-FAILED"], missing);
    }
    let restart = Deployment::detect(flow).restart_instruction();
    for status in tasks.iter().filter(|task| task.state == "FAILED") {
        let cause = status.cause.as_deref().unwrap_or("no cause reported");
        let (place, text) = match status.task {
            Some(task) => (
                format!("{} task {task}", status.connector),
                format!("The task failed, and none of its partitions is being copied: {cause}"),
            ),
            None => (status.connector.clone(), format!("The connector failed: {cause}")),
        };
        let mut next = match oversized_record_bytes(cause) {
            Some(bytes) => {
                let accepted = topics_with_own_size_limit(rules, flow).into_iter().map(|(_, size)| size);
                let size = accepted.fold(bytes, i64::max);
                format!("Set {}, then {restart}.", setting_instruction(flow, OVERRIDE_SIZE_KEY, size))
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

/// Reports topics that accept larger records than MirrorMaker 2's producer can send.
fn check_request_size(rules: &mut LintRun<'_>, flow: &Flow) {
    let limit = max_request_size(rules, flow);
    let topics = topics_with_own_size_limit(rules, flow);
    let depends_on_worker = Deployment::detect(flow).is_connect() && flow.setting(OVERRIDE_SIZE_KEY).is_none();
    let unless = if depends_on_worker { ", unless the worker sets producer.max.request.size" } else { "" };
    let caveat = if depends_on_worker && flow.setting(TARGET_SIZE_KEY).is_some() {
        format!(" {TARGET_SIZE_KEY} has no effect in Connect.")
    } else {
        String::new()
    };
    let largest = topics.iter().map(|(_, size)| *size).fold(limit, i64::max);
    for (topic, size) in topics.into_iter().filter(|(_, size)| *size > limit) {
        let text = format!(
            "The topic accepts records of {size} bytes, but MirrorMaker 2 sends at most {limit}{unless}. One larger \
             record stops the task.{caveat}"
        );
        let next = format!("Set {}.", setting_instruction(flow, OVERRIDE_SIZE_KEY, largest));
        rules.add_for_flow("W-MAXREQ", flow, Some(topic.to_owned()), text, next);
    }
}

/// Returns `max.request.size` of the producer that writes the copies.
fn max_request_size(rules: &LintRun<'_>, flow: &Flow) -> i64 {
    // A dedicated MirrorMaker 2 passes the keys of a cluster to its worker too, but not those of a flow.
    let of_worker = match (Deployment::detect(flow), &rules.facts.properties) {
        (Deployment::Dedicated, Some(file)) => file.value(&format!("{}.producer.max.request.size", flow.name.target)),
        (Deployment::Dedicated, None) => flow.setting(TARGET_SIZE_KEY),
        _ => None,
    };
    let size = flow.setting(OVERRIDE_SIZE_KEY).or(of_worker);
    size.and_then(|text| text.parse().ok()).unwrap_or(DEFAULT_MAX_REQUEST_SIZE)
}

/// Returns the copied topics that set `max.message.bytes`, with its value.
fn topics_with_own_size_limit<'a>(rules: &LintRun<'a>, flow: &Flow) -> Vec<(&'a str, i64)> {
    let Some(source) = rules.cluster(&flow.name.source) else {
        return Vec::new();
    };
    let topics = source.topic_names().into_iter().filter_map(|topic| {
        let size = source.own_topic_setting(topic, "max.message.bytes")?;
        let is_copied = InternalTopic::from_name(topic).is_none() && flow.copies_topic(topic);
        if is_copied { Some((topic, size.parse().ok()?)) } else { None }
    });
    topics.collect()
}
