//! Says how long freed space lasts, and what slows its use.

use std::collections::BTreeMap;

use super::live::needed_size_text;
use super::offer::FreeLine;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Candidates, DeletionCost};
use crate::present::pressure::rough_duration;
use crate::present::text::{bytes, duration, plural};

/// Recent growth says nothing about a longer time than this, in seconds.
const MAX_SECONDS: u64 = 86_400;
/// Up to this many topics are named.
const MAX_TOPICS: usize = 3;

/// Returns how long the volume lasts once it has gained `freed` bytes: `lasts about 40 min`.
fn lasts_text(budget: &VolumeBudget, freed: u64) -> Option<String> {
    Some(match budget.lasts(freed)? {
        0..60 => "lasts less than a minute".to_owned(),
        MAX_SECONDS.. => "lasts more than a day".to_owned(),
        seconds => format!("lasts about {}", rough_duration(seconds)),
    })
}

/// Returns the remark after a step that frees `freed` bytes: ` (full again in about 40 min)`.
pub(crate) fn refill_remark(budget: &VolumeBudget, freed: u64) -> Option<String> {
    Some(match budget.lasts(freed)? {
        0..60 => " (full again within a minute)".to_owned(),
        MAX_SECONDS.. => " (enough for more than a day)".to_owned(),
        seconds => format!(" (full again in about {})", rough_duration(seconds)),
    })
}

/// Says how long the volume lasts once it has gained `freed` bytes, and at which rate.
pub(crate) fn lasts_sentence(budget: &VolumeBudget, freed: u64) -> Option<String> {
    let rate = bytes(budget.bytes_per_second);
    let lasts = lasts_text(budget, freed)?;
    let topic = budget.growing_topic().map(|topic| format!(", and topic {topic} grew most"));
    let then = if freed > 0 { " then" } else { "" };
    Some(format!(
        "Producers last wrote {rate}/s{}. At that rate the free space{then} {lasts}.",
        topic.unwrap_or_default()
    ))
}

/// Names the producers that fill the volume, of `topic` if one floods it.
pub(crate) fn producers(topic: Option<&str>) -> String {
    let topic = topic.map(|topic| format!(" of topic {topic}"));
    format!("the producers{}", topic.unwrap_or_default())
}

/// Says how much time the topics keep that share the cost of the marked `lines`.
pub(crate) fn shared_cost_text(list: &Candidates<'_>, lines: &[FreeLine]) -> Option<String> {
    let growth = list.others.budget.ordinary.as_ref()?;
    let mut newest = BTreeMap::new();
    let losses = lines.iter().filter(|line| line.cost == DeletionCost::Records);
    let starts: BTreeMap<_, _> = losses
        .filter_map(|line| Some((&line.dir_name, line.pieces.get(line.marked.checked_sub(1)?)?.next_offset?)))
        .collect();
    for log in list.logs.iter().filter(|log| growth.kept.contains_key(&log.topic_partition.topic)) {
        let start = starts.get(&log.dir_name);
        for segment in log.segments.iter().take_while(|segment| Some(&segment.next_offset) <= start) {
            let known = newest.entry(&log.topic_partition.topic).or_insert(segment.largest_timestamp);
            *known = segment.largest_timestamp.max(*known);
        }
    }
    let kept = newest.iter().take(MAX_TOPICS).filter_map(|(topic, time)| {
        let before = *growth.kept.get(*topic)?;
        let after = growth.at.0.abs_diff(time.0) / 1000;
        Some(format!("{} of {topic} (now {})", duration(after), duration(before.max(after))))
    });
    let more = newest.len().checked_sub(MAX_TOPICS).filter(|count| *count > 0);
    let more =
        more.map(|count| format!("the same percentage of {}", plural(count as u64, "more topic", "more topics")));
    let list = kept.chain(more).collect::<Vec<_>>().join(", ");
    let size = growth.fit.as_ref().map(needed_size_text);
    (!newest.is_empty()).then(|| format!("This keeps {list}. {}", size.unwrap_or_default()).trim_end().to_owned())
}
