//! The words for a cleanup that compacts partitions.

use std::collections::BTreeSet;

use crate::format::quantity::short_list;
use crate::plan::RecoveryPlan;
use crate::plan::cleanup::{Compaction, CompactionNeed, Remedy, RemedyAction};
use crate::present::text::{bytes, plural, with_period};
use crate::terms::TopicPartition;

pub(crate) const EXPLANATION: &str = "Each key keeps its newest record, as after Kafka's log cleaner.";
pub(crate) const RESULT: &str = "This plan removed only overwritten and aborted records.";
const MAX_TOPICS: usize = 2;

/// Names the partition that a plan compacts, or counts them.
pub(crate) fn compacted_count_text(plan: &RecoveryPlan) -> String {
    match plan.compactions()[..] {
        [(_, only)] => only.dir_name.clone(),
        ref all => plural(all.len() as u64, "partition", "partitions"),
    }
}

/// Says what the compactions of a plan do, as a label and a sentence.
pub(crate) fn effect(plan: &RecoveryPlan) -> (&'static str, String) {
    let logs = plan.compactions();
    let count = compacted_count_text(plan);
    if logs.iter().all(|(_, log)| log.compaction_end().is_none()) {
        return ("Finishes", format!("The interrupted compaction of {count}, with the records in the state dir."));
    }
    let partitions = logs.iter().filter_map(|(_, log)| log.topic_partition.as_ref());
    let topics: BTreeSet<&str> = partitions.map(|partition| partition.topic.as_str()).collect();
    let text = if logs.len() == 1 { count } else { format!("{count} of {}", short_list(topics, MAX_TOPICS)) };
    ("Compacts", with_period(&text))
}

/// Returns what a row loses, and what follows from it.
pub(super) fn details(partition: &TopicPartition, compaction: &Compaction) -> (String, String) {
    if compaction.rewrites.is_empty() {
        return ("nothing".to_owned(), format!("the records of {partition} are back from the state dir"));
    }
    let records = plural(compaction.removed_records, "overwritten or aborted record", "overwritten or aborted records");
    let loses = format!("{records} of {partition}, which Kafka's cleaner would remove too");
    (loses, "each key has its newest value, and the log end offset stays".to_owned())
}

/// Says why the `unselected` compactions do not make up for a shortfall. The text follows a colon.
pub(crate) fn unselected_text(unselected: &[&Remedy], is_allowed: bool) -> Option<String> {
    let easiest = unselected.iter().min_by_key(|way| way.lacks())?;
    let RemedyAction::Compact { partition, compaction, lacks, .. } = &easiest.action else {
        return None;
    };
    if !is_allowed {
        let freed = bytes(unselected.iter().map(|way| way.freed).sum());
        return Some(format!("compacting would free {freed} or more, but that needs --also compaction."));
    }
    if *lacks == 0 {
        return None;
    }
    Some(format!(
        "compacting {partition} would free {}, but the records that stay need {} more on this volume, or {} in a state \
         dir on another disk (--state-dir DIR).",
        bytes(easiest.freed),
        bytes(*lacks),
        bytes(CompactionNeed::of(&compaction.rewrites).staged)
    ))
}
