//! The text of the ways to free a volume while its broker runs.

use std::collections::BTreeSet;

use super::list::Row;
use crate::format::quantity::short_list;
use crate::plan::Class;
use crate::plan::cleanup::{CleanerObstacle, DeleteDelay, Remedy, RemedyAction};
use crate::plan::retention::is_internal;
use crate::plan::volumes::{Fit, FitTopic, Protection, SizeLimit};
use crate::present::pressure::rough_duration;
use crate::present::text::{self, duration, plural};

/// Up to this many brokers are named.
const MAX_BROKERS: usize = 3;
const MAX_TOPICS: usize = 3;

/// Returns what a row does, as a command in lower case.
pub(crate) fn what(way: &Remedy) -> String {
    let row = Row::Way(0, way);
    match &way.action {
        RemedyAction::Files { is_recognized: false, owner, .. } => {
            format!("delete {} ({}, owner {owner})", row.place(), row.what())
        }
        RemedyAction::Files { .. }
        | RemedyAction::Backup { .. }
        | RemedyAction::Compact { .. }
        | RemedyAction::Replica { .. } => {
            format!("delete {} ({})", row.place(), row.what())
        }
        RemedyAction::Balance(moves) => {
            format!("move {} to other log dirs", plural(moves.len() as u64, "partition", "partitions"))
        }
        RemedyAction::Move { partition, to, .. } => format!("move {partition} to {}", to.display()),
        RemedyAction::LocalRetention { topic, bytes } => {
            format!("limit {topic} to {} on disk per partition", text::bytes(*bytes))
        }
        RemedyAction::CompactionLag { topic, lag_ms, delay } => {
            let also = if *delay == DeleteDelay::Zero { ", file.delete.delay.ms=0" } else { "" };
            format!("make the log cleaner compact {topic} (max.compaction.lag.ms={lag_ms}{also})")
        }
        RemedyAction::KeepCompacted { topic, change } => {
            format!("keep {topic} compacted ({})", change.assignments().join(", "))
        }
        RemedyAction::Roll { topic, segment_bytes, .. } => {
            let size = segment_bytes.map(|size| format!(", and lower segment.bytes to {}", text::bytes(size)));
            format!("roll the active segments of {topic}{}", size.unwrap_or_default())
        }
        RemedyAction::Fit(fit) => fit_text(fit),
        RemedyAction::Retention(SizeLimit { topic, bytes, kept_s, .. }) => {
            format!("limit {topic} to {} per partition{}", text::bytes(*bytes), kept_remark(*kept_s))
        }
        RemedyAction::DeleteRecords(cuts) => {
            if let [(partition, before)] = cuts.as_slice() {
                return format!("delete {partition} before offset {}", text::offset(*before));
            }
            let topics: BTreeSet<&str> = cuts.iter().map(|(partition, _)| partition.topic.as_str()).collect();
            format!("delete the oldest records of {}", short_list(topics, MAX_TOPICS))
        }
    }
}

fn fit_text(fit: &Fit) -> String {
    let Some((topic, seconds)) = fit.shortened().next() else {
        return "make the volume fit, which needs more of these topics".to_owned();
    };
    let others = match fit.shortened().skip(1).count() as u64 {
        0 => String::new(),
        count => format!(", and shorten {} by the same percentage", plural(count, "more topic", "more topics")),
    };
    let segments = fit.segment_bytes.map_or_default(|size| format!(", in segments of {}", text::bytes(size)));
    format!("keep {} of {} instead of {}{others}{segments}", kept(seconds), topic.name, kept_before(topic))
}

/// Returns the action of the next step that makes a volume fit.
pub(crate) fn fit_action(fit: &Fit) -> String {
    format!("{} (a volume of {} would avoid that)", fit_text(fit), text::bytes(fit.needed_size))
}

/// Returns how much time a size limit keeps, in brackets after a space.
pub(crate) fn kept_remark(seconds: Option<u64>) -> String {
    seconds.map_or_default(|seconds| format!(" ({} of records)", rough_duration(seconds)))
}

fn kept(seconds: u64) -> String {
    match (seconds % 86_400, seconds % 3_600) {
        (0, _) => plural(seconds / 86_400, "day", "days"),
        (_, 0) if seconds < 2 * 86_400 => format!("{} h", seconds / 3_600),
        _ => duration(seconds),
    }
}

fn kept_before(topic: &FitTopic) -> String {
    if topic.protection == Some(Protection::KeptForEver) { "everything".to_owned() } else { kept(topic.before) }
}

/// Returns what a topic keeps before and after the volume is made to fit.
pub(crate) fn fit_topic_text(topic: &FitTopic) -> String {
    match (topic.after, topic.protection) {
        (Some(seconds), _) => format!("keeps {} instead of {}", kept(seconds), kept_before(topic)),
        _ if topic.is_chosen => format!("keeps {}", kept_before(topic)),
        (None, None) => "left out".to_owned(),
        (None, Some(Protection::Internal)) => "left out (internal)".to_owned(),
        (None, Some(Protection::Compacted)) => "left out (compacted)".to_owned(),
        (None, Some(Protection::KeptForEver)) => "left out (no time limit)".to_owned(),
    }
}

/// Returns the alternative to shorter limits, as a sentence.
pub(crate) fn needed_size_text(fit: &Fit) -> String {
    format!("A volume of {} would need no change.", text::bytes(fit.needed_size))
}

/// Says why no setting makes the log cleaner shrink a topic, and what helps instead.
pub(crate) fn cleaner_obstacle_text(obstacle: &CleanerObstacle) -> String {
    match obstacle {
        CleanerObstacle::NewKeys { topic, deletes, is_confirmed } => {
            let keys = if *is_confirmed {
                "a sample shows that their keys are new"
            } else {
                "it is unknown whether newer records overwrite them"
            };
            let cause = format!(
                "Compaction is unlikely to shrink topic {topic}: the log cleaner has kept most of its records, and \
                 {keys}. To be sure, count the keys with segments --keys (K), which also names the setting \
                 that removes overwritten records."
            );
            if is_internal(topic) {
                return format!("{cause} New keys need a larger volume, or clients that reuse their ids.");
            }
            let deletion = if *deletes { "a lower retention" } else { "cleanup.policy=compact,delete" };
            format!(
                "{cause} New keys need a larger volume, or {deletion}. With that setting, retention deletes the oldest \
                 keys with their only values."
            )
        }
        CleanerObstacle::NoRoom { topic, missing, delay } => format!(
            "To compact topic {topic}, the log cleaner may need {} more free space for its copy, in the worst case. \
             Free that much first, or enlarge the volume.{}",
            text::bytes(*missing),
            match delay {
                DeleteDelay::AsSet => " With file.delete.delay.ms=0, it needs room for at most two segments.",
                DeleteDelay::Zero => "",
            }
        ),
        CleanerObstacle::MinLag { topic } => format!(
            "Most records of topic {topic} are too new to be compacted. If no consumer needs every value for so long, \
             lower its min.compaction.lag.ms."
        ),
        CleanerObstacle::NotRunning { topic } => {
            format!("No setting of topic {topic} frees space, because the log cleaner is disabled or has failed on it.")
        }
    }
}

/// Returns the space that a row frees on this volume.
pub(crate) fn frees(way: &Remedy) -> String {
    match way.action {
        RemedyAction::KeepCompacted { .. } if way.freed == 0 => "space".to_owned(),
        RemedyAction::CompactionLag { .. } | RemedyAction::KeepCompacted { .. } => {
            format!("about {}", text::bytes(way.freed))
        }
        RemedyAction::Roll { .. } => format!("up to {}", text::bytes(way.freed)),
        _ => text::bytes(way.freed),
    }
}

/// Returns when the space is free.
pub(crate) fn when(way: &Remedy) -> String {
    match (&way.action, way.within_ms) {
        (RemedyAction::Move { .. } | RemedyAction::Balance(_), _) => "after the copy".to_owned(),
        (_, None) => "after new writes".to_owned(),
        (_, Some(0)) => "now".to_owned(),
        (_, Some(ms)) => format!("within {}", duration(ms.div_ceil(1000))),
    }
}

/// Returns the brokers that gain space.
pub(crate) fn brokers(way: &Remedy) -> String {
    match way.brokers.as_slice() {
        [] if way.topic().is_some() || way.fit().is_some() => "all replicas".to_owned(),
        [] => "this broker".to_owned(),
        [id] => format!("broker {id}"),
        ids if ids.len() > MAX_BROKERS => format!("{} brokers", ids.len()),
        ids => {
            let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
            format!("brokers {}", ids.join(","))
        }
    }
}

/// Returns what a row costs in few enough words for a column, and how serious that is.
pub(crate) fn risk(way: &Remedy) -> (&'static str, Class) {
    match &way.action {
        RemedyAction::Files { .. } | RemedyAction::Backup { .. } => Row::Way(0, way).risk(),
        _ if way.hastens_kafka() => ("same as Kafka", Class::B),
        _ if way.deletes_only_later() => ("LOSS LATER", Class::C),
        _ if way.loses_records() => ("DATA LOSS", Class::C),
        _ => ("no data loss", Class::A),
    }
}

/// Returns a row as the action of a next step.
pub(crate) fn action(way: &Remedy) -> String {
    if let Some(fit) = way.fit() {
        return fit_action(fit);
    }
    if way.bounds_growth() {
        return format!("{}. The log cleaner then runs in time, and has room for its copy", what(way));
    }
    if way.is_lasting() && way.freed == 0 {
        return format!("{}, beyond which Kafka deletes its oldest records", what(way));
    }
    let hides_loss = way.loses_records() && !matches!(way.action, RemedyAction::DeleteRecords(_));
    let loss = if hides_loss { "deletes its oldest records and " } else { "" };
    format!("{}, which {loss}frees {} {}", what(way), frees(way), when(way))
}
