//! Lint rules that detect a producer other than MirrorMaker 2 on a *remote topic*, the copy on the target. The evidence
//! is producer ids, records without an original, and an *excess*: more records between two offset syncs on the target
//! than on the source.

use std::collections::BTreeSet;

use super::{LintRun, NEXT_AFTER_OTHER_WRITER, NEXT_AFTER_RECOPY};
use crate::format::quantity::short_list;
use crate::mirror::copy_inspection::{CopyFact, SourceComparison};
use crate::mirror::facts::MirrorClusterFacts;
use crate::mirror::flow::Flow;
use crate::mirror::lag::{PartitionLag, flow_status};
use crate::mirror::syncs::{SyncEvent, SyncEventKind};
use crate::mirror::translate::partition_syncs;
use crate::terms::CommandLine;

/// The number of producers that a message lists. The rest are counted.
const MAX_LISTED: usize = 4;
/// A part of the transactional id of every MirrorMaker 2 source task, whatever the worker's group.
const OWN_TRANSACTIONAL_ID_PART: &str = "MirrorSourceConnector-";
const NEXT_FIND_PRODUCER: &str =
    "Find the producer with kafka-transactions.sh describe-producers, and give it its own topic.";

pub(super) fn apply(rules: &mut LintRun<'_>) {
    for flow in rules.active_flows() {
        let Some(target) = rules.cluster(&flow.name.target) else {
            skip_without_records(rules, &flow.name.target);
            continue;
        };
        let own = OwnProducers::identify(rules, flow, target);
        for lag in flow_status(rules.facts, flow).partitions {
            let (Some(remote), Some(_)) = (&lag.remote_topic, lag.target_range) else {
                continue;
            };
            let copy = target.copies.get(remote).and_then(|copies| copies.get(&lag.partition));
            let place = format!("{remote}-{}", lag.partition);
            let has_other_writer = check_producers(rules, flow, &own, target, &lag, copy, &place);
            if let Some(copy) = copy {
                check_codecs(rules, flow, target.effective_topic_setting(remote, "compression.type"), copy, &place);
            }
            let syncs = partition_syncs(rules.facts, flow, &lag.topic, lag.partition).flatten();
            let events = syncs.into_iter().flat_map(|syncs| &syncs.events);
            for event in events.filter(|event| event.kind == SyncEventKind::Excess) {
                check_excess(rules, flow, &own, &lag, copy, event, has_other_writer);
            }
        }
    }
}

fn skip_without_records(rules: &mut LintRun<'_>, alias: &str) {
    let missing =
        format!("the records of the remote topics on {alias} (pass its log dirs or --cluster {alias}=HOST:PORT)");
    rules.skip(&["E-FOREIGN"], missing);
}

/// Identifies MirrorMaker 2's own producer ids.
struct OwnProducers<'a> {
    /// Whether it uses exactly-once; `None` if it is unknown.
    exactly_once: Option<bool>,
    /// Whether its producers are idempotent. Their ids then cannot be distinguished from those of other producers.
    idempotent: bool,
    ids: Option<&'a crate::mirror::TransactionalIds>,
}

impl<'a> OwnProducers<'a> {
    fn identify(rules: &LintRun<'a>, flow: &Flow, target: &'a MirrorClusterFacts) -> Self {
        let file = rules.facts.properties.as_ref();
        let is_true =
            |key: &str| file.and_then(|file| file.value(key)).is_some_and(|value| value.eq_ignore_ascii_case("true"));
        let idempotence_keys = [
            format!("{}.producer.enable.idempotence", flow.name.target),
            format!("{}.producer.override.enable.idempotence", flow.name),
        ];
        let ids = target.transactional_ids.as_ref();
        let by_ids = ids.and_then(|ids| {
            let has_own_id = ids.by_producer.values().any(|id| id.contains(OWN_TRANSACTIONAL_ID_PART));
            (has_own_id || ids.complete).then_some(has_own_id)
        });
        let by_file = file.map(|file| flow.has_exactly_once(file));
        // A `true` from either wins, and then a `false`.
        Self { exactly_once: by_file.max(by_ids), idempotent: idempotence_keys.iter().any(|key| is_true(key)), ids }
    }

    /// Returns whether a producer is not MirrorMaker 2's; `None` if it is unknown.
    fn is_foreign(&self, producer: i64) -> Option<bool> {
        if self.idempotent {
            return None;
        }
        let transactional_id = self.ids.and_then(|ids| ids.by_producer.get(&producer));
        match (transactional_id, self.exactly_once) {
            (Some(id), _) => Some(!id.contains(OWN_TRANSACTIONAL_ID_PART)),
            (None, Some(false)) => Some(true),
            // Compaction may have removed an earlier id of MirrorMaker 2 itself.
            (None, _) => None,
        }
    }
}

/// Reports evidence of another producer. Returns whether there is any.
fn check_producers(
    rules: &mut LintRun<'_>,
    flow: &Flow,
    own: &OwnProducers<'_>,
    target: &MirrorClusterFacts,
    lag: &PartitionLag,
    copy: Option<&CopyFact>,
    place: &str,
) -> bool {
    let alias = &flow.name.target;
    let of_topic = lag.remote_topic.as_ref().and_then(|remote| target.live.as_ref()?.producers.get(remote));
    let reported = of_topic.and_then(|partitions| partitions.get(&lag.partition));
    if copy.is_none() && reported.is_none() {
        skip_without_records(rules, alias);
        return false;
    }
    let on_disk = copy.into_iter().flat_map(|copy| &copy.producers);
    let on_disk = on_disk.map(|(id, producer)| {
        let label = format!("id {id}: offsets {} to {}", producer.first_offset, producer.last_offset);
        (*id, label)
    });
    let on_leader = reported.into_iter().flatten();
    let on_leader = on_leader.map(|producer| (producer.producer_id.0, format!("id {}", producer.producer_id)));
    let mut listed_ids = BTreeSet::new();
    let mut foreign_ids = vec![];
    for (id, label) in on_disk.chain(on_leader) {
        match own.is_foreign(id) {
            Some(true) if listed_ids.insert(id) => foreign_ids.push(label),
            Some(_) => {}
            None => {
                let missing = format!(
                    "MirrorMaker 2's producer ids on {alias} (pass --mm2 FILE, or log dirs with \
                     all of __transaction_state)"
                );
                rules.skip(&["E-FOREIGN"], missing);
            }
        }
    }
    let mut evidence = vec![];
    if !foreign_ids.is_empty() {
        let kind = if own.exactly_once == Some(true) {
            "other than MirrorMaker 2"
        } else {
            "with an id (MirrorMaker 2 has none)"
        };
        evidence.push(format!("a producer {kind} wrote to the topic ({})", short_list(&foreign_ids, MAX_LISTED)));
    }
    if let Some(SourceComparison { compared, unlike: unlike @ 1.., first }) = copy.and_then(|copy| copy.unlike) {
        let source = &flow.name.source;
        let first = first.map_or_else(|| "unknown".to_owned(), |offset| offset.to_string());
        evidence.push(format!("{unlike} of {compared} records have no match on {source}, the first at offset {first}"));
    }
    if evidence.is_empty() {
        return false;
    }
    let text = format!("Offsets cannot be translated after a foreign write: {}.", evidence.join("; "));
    rules.add_for_flow("E-FOREIGN", flow, Some(place.to_owned()), text, NEXT_FIND_PRODUCER);
    true
}

/// Reports batches with a codec other than MirrorMaker 2's. This is weak evidence, and none at all if the broker
/// compresses the batches again with `topic_codec`.
fn check_codecs(rules: &mut LintRun<'_>, flow: &Flow, topic_codec: Option<&str>, copy: &CopyFact, place: &str) {
    let Some(file) = &rules.facts.properties else {
        return rules.skip(&["I-CODEC"], "MirrorMaker 2's compression type (pass --mm2 FILE)");
    };
    if topic_codec.is_some_and(|codec| codec != "producer") {
        return;
    }
    let keys = [
        format!("{}.producer.override.compression.type", flow.name),
        format!("{}.producer.compression.type", flow.name.target),
    ];
    let configured = keys.iter().find_map(|key| file.value(key)).unwrap_or("none");
    // A producer does not compress a batch that would not get smaller.
    let codecs = copy.codecs.iter().map(String::as_str);
    let others: Vec<&str> = codecs.filter(|codec| *codec != configured && *codec != "none").collect();
    if !others.is_empty() {
        let text = format!(
            "Some batches are compressed with {}, but MirrorMaker 2 is set to {configured}. \
             Either the setting changed or another producer wrote them.",
            others.join(", ")
        );
        rules.add_for_flow("I-CODEC", flow, Some(place.to_owned()), text, NEXT_FIND_PRODUCER);
    }
}

/// Reports more records on the target than on the source between two syncs. They are duplicates from a restart, or
/// another producer's.
fn check_excess(
    rules: &mut LintRun<'_>,
    flow: &Flow,
    own: &OwnProducers<'_>,
    lag: &PartitionLag,
    copy: Option<&CopyFact>,
    event: &SyncEvent,
    has_other_writer: bool,
) {
    let SyncEvent { before, after, .. } = *event;
    let source_advance = after.upstream.0.saturating_sub(before.upstream.0);
    let target_advance = after.downstream.0.saturating_sub(before.downstream.0);
    let analysis = copy.and_then(|copy| copy.excesses.get(&after.downstream.0));
    let markers = analysis.map_or(0, |analysis| i64::try_from(analysis.markers).unwrap_or(i64::MAX));
    let extra = target_advance.saturating_sub(source_advance).saturating_sub(markers);
    // Each flush of an exactly-once task writes a marker, and only the batches show how many there are.
    if extra <= 0 || (analysis.is_none() && own.exactly_once == Some(true)) {
        return;
    }
    let text = format!(
        "Between the syncs ({},{}) and ({},{}), the target received {extra} more records than the \
         source had",
        before.upstream, before.downstream, after.upstream, after.downstream
    );
    let (code, cause, next) = match analysis {
        Some(analysis) if analysis.copied_again => {
            ("I-RECOPY", "They are duplicates: a task restarted and copied them again", NEXT_AFTER_RECOPY)
        }
        // `check_producers` has reported the writer already.
        Some(_) if has_other_writer => return,
        Some(_) => ("W-FOREIGN-ARITH", "They are not duplicates: another producer wrote them", NEXT_AFTER_OTHER_WRITER),
        None => (
            "I-EXCESS",
            "Either a restart copied them again or another producer writes there",
            &*format!("Run {} with the target's log dirs to compare the records.", CommandLine::mirror_lint()),
        ),
    };
    rules.add_for_flow(code, flow, Some(lag.name()), format!("{text}. {cause}."), next);
}
