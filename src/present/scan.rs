//! The text that opens the result of a scan.

use super::facts::Presence;
use super::findings::summary;
use super::status::segment_bytes;
use super::text::{bytes, plural};
use crate::check::verdict::Impact;
use crate::format::file_name::DirName;
use crate::plan::preflight::Problem;
use crate::plan::{PartitionPlan, RecoveryPlan};
use crate::terms::TopicPartition;

/// Says in how many of the `selected` partitions the scan found problems. An empty selection means all partitions except
/// the metadata log, which a scan does not read.
pub(crate) fn scan_summary(
    plan: &RecoveryPlan,
    selected: &[TopicPartition],
    has_problem: impl Fn(&PartitionPlan) -> bool,
    problems: &[Problem],
    skipped_batches: bool,
) -> String {
    let mut partitions = 0;
    let mut with_problems = 0;
    let mut total_bytes = 0;
    for log in plan.partitions() {
        let name = log.topic_partition.as_ref();
        let is_selected = selected.is_empty() || name.is_some_and(|name| selected.contains(name));
        if is_selected && !DirName::parse(&log.dir_name).is_cluster_metadata() {
            partitions += 1;
            with_problems += u64::from(has_problem(log));
            total_bytes += segment_bytes(log);
        }
    }
    let text = if skipped_batches && with_problems == 0 {
        format!("Listed {} ({}).", plural(partitions, "partition", "partitions"), bytes(total_bytes))
    } else {
        summary(with_problems, partitions, total_bytes)
    };
    let is_elsewhere = |problem: &&Problem| problem.partition.is_none() && Impact::of(problem) <= Impact::Warning;
    match problems.iter().filter(is_elsewhere).count() as u64 {
        0 => text,
        others => format!("Found {} with the log dirs or the settings. {text}", plural(others, "problem", "problems")),
    }
}

/// Says what limits the result: batches that were not read, or a broker that may be writing.
pub(crate) fn unread_text(presence: &Presence, skipped_batches: bool) -> Option<String> {
    let state = match presence {
        Presence::Down => None,
        Presence::Running { .. } => Some("The broker is running.".to_owned()),
        Presence::Unknown { why } => Some(format!("The broker may be running: {why}.")),
    };
    let unread = skipped_batches
        .then(|| "Only names, sizes and checkpoints were read, so damaged batches were not looked for.".to_owned());
    let parts: Vec<String> = state.into_iter().chain(unread).collect();
    (!parts.is_empty()).then(|| parts.join(" "))
}
