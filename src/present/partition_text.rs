//! Small pieces of text about the partitions of a plan.

use crate::plan::{OnLoss, PartitionPlan, Verdict};
use crate::present::text;

/// A summary names this many partitions and counts the rest.
pub(crate) const MAX_NAMES: usize = 3;

/// The names of a list have at most this many bytes, unless there is only one.
const MAX_LIST_BYTES: usize = 120;

/// Returns how many of `names` a short list has room for, up to `max`.
pub(crate) fn fitting_name_count(names: &[impl AsRef<str>], max: usize) -> usize {
    let mut bytes = 0;
    let fitting = names.iter().take(max).take_while(|name| {
        bytes += name.as_ref().len();
        bytes <= MAX_LIST_BYTES
    });
    fitting.count().max(1).min(names.len())
}

/// Returns a few names as a list, or the number of partitions if there are many.
pub(crate) fn names_text(names: &[&str]) -> String {
    match names {
        [one] => (*one).to_owned(),
        [first @ .., last] if names.len() == fitting_name_count(names, MAX_NAMES) => {
            format!("{} and {last}", first.join(", "))
        }
        _ => partition_count(names.len()),
    }
}

pub(crate) fn partition_count(count: usize) -> String {
    text::plural(count as u64, "partition", "partitions")
}

/// Returns the chosen repair. `Ask` means that Kafka would delete valid records, and is `accepted` once decided.
pub(crate) fn chosen_repair(log: &PartitionPlan) -> Option<OnLoss> {
    match &log.verdict {
        Verdict::Ask(ask) if ask.accepted => Some(ask.decided),
        Verdict::Salvage(_) => Some(OnLoss::Salvage),
        _ => None,
    }
}
