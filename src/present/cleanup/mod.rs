//! The text of the dashboard's free-space form and of the `cleanup` command. An *offer* lists what can be deleted from
//! one volume, and a *marked* deletion is one that is selected for the plan. This file has the typed amounts, the
//! notes below the form, the equivalent command, and how long the freed space lasts.

pub(crate) mod backup;
pub(crate) mod list;
pub(crate) mod offer;
pub(crate) mod summary;

use std::collections::BTreeMap;

use self::list::needed_size_text;
use crate::format::argument::{basis_points_of, parse_percent};
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    BackupChoice, Candidates, CleanupGoal, CleanupRequest, DeletionCost, DirDeletion, MarkedRow,
};
use crate::plan::retention::parse_retention_bytes;
use crate::present::cleanup::offer::{FreeOffer, STARTUP_READ_RATE};
use crate::present::text::{self, bytes, duration, finding_sentence, plural, sentence};
use crate::present::volumes::rough_duration;
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::Cleanup;
use crate::terms::{CommandLine, shell};

/// The form lists at most this many of the stale dirs that it keeps.
const MAX_KEPT_NOTES: usize = 20;

/// Recent growth says nothing about a longer time than this, in seconds.
const MAX_LASTING_SECONDS: u64 = 86_400;

const MAX_TOPICS: usize = 3;

/// Returns a size that can be typed again: a whole number of the largest unit that leaves at least two digits.
pub(crate) fn typeable_size(bytes: u64) -> String {
    let units = [("GiB", 30), ("MiB", 20), ("KiB", 10)];
    let best_unit = units.iter().find(|(_, shift)| bytes >> shift >= 10);
    let best_unit = best_unit.or_else(|| units.iter().find(|(_, shift)| bytes >> shift > 0));
    match best_unit {
        Some((unit, shift)) => format!("{}{unit}", bytes >> shift),
        None => bytes.to_string(),
    }
}

/// Parses an amount to free, such as `500k` or `1.5 GiB`. It must be above zero.
pub(crate) fn parse_target(text: &str) -> Result<u64, String> {
    match parse_retention_bytes(text) {
        Ok(bytes) if bytes > 0 => Ok(bytes.unsigned_abs()),
        Ok(_) => Err("The amount must be more than 0.".to_owned()),
        Err(_) => Err(format!("\"{text}\" is not a size. Type a number and a unit, such as 500k or 1.5 GiB.")),
    }
}

pub(crate) fn parse_amount(text: &str, volume_size: Option<u64>) -> Result<u64, String> {
    if !text.trim_end().ends_with('%') {
        return parse_target(text);
    }
    let share = parse_percent(text).map_err(|_| "Type a percentage above 0 and up to 100.")?;
    let size = volume_size.ok_or("The size of the volume is unknown. Type a size.")?;
    Ok(basis_points_of(size, share))
}

/// Returns the name of a dir with its id shortened: `old-3.3f0c…-delete`.
pub(crate) fn short_dir(name: &str) -> String {
    const ID_LEN: usize = 32;
    if let Some((head, tail)) = name.rsplit_once('.')
        && let Some((id, kind)) = tail.split_at_checked(ID_LEN)
        && id.bytes().all(|byte| byte.is_ascii_hexdigit())
        && kind.starts_with('-')
    {
        return format!("{head}.{id:.4}…{kind}");
    }
    name.to_owned()
}

/// Says how much free space and time the next startup needs. The text follows "Kafka".
pub(crate) fn startup_needs_text(offer: &FreeOffer) -> String {
    format!(
        "needs about {} free and about {} to read {} (at an assumed {})",
        bytes(offer.startup_free),
        duration(offer.startup_seconds()),
        bytes(offer.startup_read_bytes),
        text::rate(STARTUP_READ_RATE),
    )
}

/// Says how much space Kafka still lacks to start once `freed` bytes are deleted, or returns `None` if that is enough.
/// `blocking_bytes` is the shortfall that forbids the start. If it is unknown, the offer's estimate is used.
pub(crate) fn still_missing_text(offer: &FreeOffer, blocking_bytes: Option<u64>, freed: u64) -> Option<String> {
    let free = offer.space?.free.saturating_add(freed);
    let missing = blocking_bytes.map_or(offer.startup_free.saturating_sub(free), |needed| needed.saturating_sub(freed));
    (missing > 0).then(|| format!("{} more must be freed before Kafka can start", bytes(missing)))
}

/// A note below the lines of the form, with the command that it suggests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CleanupNote {
    pub(crate) label: &'static str,
    pub(crate) text: String,
    pub(crate) command: Option<String>,
}

impl CleanupNote {
    pub(crate) const WARNING: &str = "Warning";
    pub(crate) const STARTUP: &str = "Startup";
}

/// Returns the warnings of an offer, the other remedies, and the stale files that are kept.
pub(crate) fn offer_notes(offer: &FreeOffer) -> Vec<CleanupNote> {
    let note = |label, text: String, command| CleanupNote { label, text, command };
    let warnings = offer.warnings.iter().map(|finding| note(CleanupNote::WARNING, finding_sentence(finding), None));
    let costless =
        offer.lossless_advice.iter().map(|remedy| note("Or", sentence(&remedy.text), Some(remedy.next.clone())));
    let kept = offer.kept.iter().take(MAX_KEPT_NOTES).map(|kept| {
        note("Kept", format!("{} ({}): {}", short_dir(&kept.dir_name), bytes(kept.allocated_bytes), kept.why), None)
    });
    let more = (offer.kept.len() > MAX_KEPT_NOTES).then(|| {
        let text = format!("{} more dirs are kept.", offer.kept.len() - MAX_KEPT_NOTES);
        note("Kept", text, Some(CommandLine::cleanup().stale_files().to_string()))
    });
    let startup = note(CleanupNote::STARTUP, format!("Kafka {}.", startup_needs_text(offer)), None);
    warnings.chain(costless).chain(kept).chain(more).chain([startup]).collect()
}

/// Returns the arguments of `krescue` for the same plan, with the rows that were selected by hand.
pub(crate) fn cleanup_command(request: &CleanupRequest) -> Builder<Cleanup> {
    let choices = &request.choices;
    let past_retention = |names: &[String]| {
        CommandLine::cleanup().past_retention().each(names, |line, name| line.name(shell::name_argument(name)))
    };
    let line = match &request.goal {
        CleanupGoal::Leftovers => CommandLine::cleanup().stale_files(),
        CleanupGoal::Strays => CommandLine::cleanup().strays(),
        CleanupGoal::PastRetention(topics) => past_retention(topics),
        CleanupGoal::Shorten { names, limits } => past_retention(names).what_if(limits.to_string()),
        CleanupGoal::Free(bytes) => CommandLine::cleanup().free(*bytes),
        CleanupGoal::Marked(_) => CommandLine::cleanup(),
    };
    let mut rows = choices.rows.clone();
    if let CleanupGoal::Marked(marked) = &request.goal {
        rows.extend(marked.iter().map(MarkedRow::name));
    }
    rows.dedup();
    let kinds: Vec<_> = choices.also.iter().map(|kind| kind.name()).collect();
    line.each(&request.volume_dir, |line, dir| line.on(dir.display()))
        .when(request.backup == BackupChoice::None, |line| line.quarantine("none"))
        .each(&choices.volumes, |line, goal| line.and_free(goal.to_string()))
        .when(!kinds.is_empty(), |line| line.also(kinds.join(",")))
        .when(choices.is_lossless, Builder::<Cleanup>::lossless)
        .each(&choices.topic, Builder::<Cleanup>::from_topic)
        .each(choices.topics.keys().filter(|topic| choices.spares(topic)), Builder::<Cleanup>::except_topic)
        .each(rows, |line, row| line.select(row.to_string()))
        .when(request.beside_broker, Builder::<Cleanup>::while_running)
}

/// Returns the remark after a step that frees `freed` bytes: ` (full again in about 40 min)`.
pub(crate) fn refill_remark(budget: &VolumeBudget, freed: u64) -> Option<String> {
    Some(match budget.seconds_until_full(freed)? {
        0..60 => " (full again within a minute)".to_owned(),
        MAX_LASTING_SECONDS.. => " (enough for more than a day)".to_owned(),
        seconds => format!(" (full again in about {})", rough_duration(seconds)),
    })
}

/// Says how long the volume lasts once it has gained `freed` bytes, and at which rate.
pub(crate) fn lasts_sentence(budget: &VolumeBudget, freed: u64) -> Option<String> {
    let rate = bytes(budget.bytes_per_second);
    let lasts = match budget.seconds_until_full(freed)? {
        0..60 => "less than a minute".to_owned(),
        MAX_LASTING_SECONDS.. => "more than a day".to_owned(),
        seconds => format!("about {}", rough_duration(seconds)),
    };
    let topic = budget.growing_topic().map_or_default(|topic| format!(", and topic {topic} grew most"));
    let then = if freed > 0 { " then" } else { "" };
    Some(format!("Producers last wrote {rate}/s{topic}. At that rate the free space{then} lasts {lasts}."))
}

/// Names the producers that fill the volume, of `topic` if one floods it.
pub(crate) fn producers_text(topic: Option<&str>) -> String {
    format!("the producers{}", topic.map_or_default(|topic| format!(" of topic {topic}")))
}

/// Says how much history each topic keeps after the marked `deletions`: the age of its newest deleted segment. Returns
/// `None` unless ordinary growth has filled the volume, as opposed to a flood of writes to one topic.
pub(crate) fn kept_history_text<'a>(
    candidates: &Candidates<'_>,
    deletions: impl Iterator<Item = &'a DirDeletion>,
) -> Option<String> {
    let growth = candidates.volume.budget.ordinary_growth.as_ref()?;
    let new_log_start = |deletion: &DirDeletion| deletion.pieces.get(deletion.marked.checked_sub(1)?)?.next_offset;
    let losses = deletions.filter(|deletion| deletion.cost == DeletionCost::Records);
    let new_starts: BTreeMap<_, _> = losses.filter_map(|loss| Some((&loss.dir_name, new_log_start(loss)?))).collect();
    // The timestamp of the newest deleted record of each topic.
    let mut newest_deleted = BTreeMap::new();
    for log in candidates.logs.iter().filter(|log| growth.history_s.contains_key(&log.topic_partition.topic)) {
        let new_start = new_starts.get(&log.dir_name);
        for segment in log.segments.iter().take_while(|segment| Some(&segment.next_offset) <= new_start) {
            let newest = newest_deleted.entry(&log.topic_partition.topic).or_insert(segment.largest_timestamp);
            *newest = segment.largest_timestamp.max(*newest);
        }
    }
    if newest_deleted.is_empty() {
        return None;
    }
    let kept = newest_deleted.iter().take(MAX_TOPICS).filter_map(|(topic, time)| {
        let seconds_now = *growth.history_s.get(*topic)?;
        let seconds_after = growth.at.0.abs_diff(time.0) / 1000;
        Some(format!("{} of {topic} (now {})", duration(seconds_after), duration(seconds_now.max(seconds_after))))
    });
    let more = newest_deleted.len().saturating_sub(MAX_TOPICS) as u64;
    let more = (more > 0).then(|| format!("the same percentage of {}", plural(more, "more topic", "more topics")));
    let list = kept.chain(more).collect::<Vec<_>>().join(", ");
    let needed_size = growth.fit.as_ref().map_or_default(needed_size_text);
    Some(format!("This keeps {list}. {needed_size}").trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_in_a_dir_name_is_shortened() {
        let name = "old.topic-3.3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5-delete";
        assert_eq!(short_dir(name), "old.topic-3.3f0c…-delete");
        for name in ["orders-3", "a.b-0", "x.zz-delete", ""] {
            assert_eq!(short_dir(name), name);
        }
    }

    #[test]
    fn a_proposed_size_can_be_typed() {
        for (bytes, want) in [(184 << 30, "184GiB"), (5 << 30, "5120MiB"), (2 << 10, "2KiB"), (7, "7")] {
            assert_eq!(typeable_size(bytes), want);
            assert_eq!(parse_target(want), Ok(bytes), "{want}");
        }
        let typed = ["500k", "500 KiB", "1.5GiB"].map(parse_target);
        assert_eq!(typed, [Ok(512_000), Ok(512_000), Ok(1_610_612_736)]);
        assert!(parse_target("-1").is_err() && parse_target("0").is_err());
    }
}
