//! The text of the ways to free a volume while its broker runs.

use super::list::Row;
use crate::plan::Class;
use crate::plan::cleanup::{LiveStep, LiveWay, LiveWays, WayAction};
use crate::plan::volumes::{Fit, FitTopic, Protection};
use crate::present::pressure::rough_duration;
use crate::present::text::{self, duration, plural};

/// Up to this many brokers are named.
const MAX_BROKERS: usize = 3;

/// Returns what a row does, as a command in lower case.
pub(crate) fn what(way: &LiveWay) -> String {
    match &way.action {
        LiveStep::Files(files) => {
            let row = Row::Way(0, files);
            match &files.action {
                WayAction::Files { is_recognized: false, owner, .. } => {
                    format!("delete {} ({}, owner {owner})", row.place(), row.what())
                }
                _ => format!("delete {} ({})", row.place(), row.what()),
            }
        }
        LiveStep::Balance { moves, .. } => {
            format!("move {} to other log dirs", plural(*moves, "partition", "partitions"))
        }
        LiveStep::Move { partition, to, .. } => format!("move {partition} to {}", to.display()),
        LiveStep::LocalRetention { topic, bytes } => {
            format!("limit {topic} to {} on disk per partition", text::bytes(*bytes))
        }
        LiveStep::Roll { topic, segment_bytes } => {
            let size = segment_bytes.map(|it| format!(", and lower segment.bytes to {}", text::bytes(it)));
            format!("roll the active segments of {topic}{}", size.unwrap_or_default())
        }
        LiveStep::Fit(fit) => fit_text(fit),
        LiveStep::Retention { topic, bytes, kept_s } => {
            format!("limit {topic} to {} per partition{}", text::bytes(*bytes), kept_remark(*kept_s))
        }
        LiveStep::DeleteRecords { partition, before } => {
            format!("delete {partition} before offset {}", text::offset(*before))
        }
    }
}

fn fit_text(fit: &Fit) -> String {
    let Some((topic, seconds)) = fit.shortened().next() else {
        return "make the volume fit, which needs more of these topics".to_owned();
    };
    let others = match fit.shortened().skip(1).count() as u64 {
        0 => String::new(),
        count => format!(", and the same share of {}", plural(count, "more topic", "more topics")),
    };
    let segments = fit.segment_bytes.map(|it| format!(", in segments of {}", text::bytes(it))).unwrap_or_default();
    format!("keep {} of {} instead of {}{others}{segments}", kept(seconds), topic.name, kept_before(topic))
}

/// Returns the action of the next step that makes a volume fit.
pub(crate) fn fit_action(fit: &Fit) -> String {
    format!("{} (a volume of {} would avoid that)", fit_text(fit), text::bytes(fit.needed_size))
}

/// Returns how much time a size limit keeps, in brackets after a space.
pub(crate) fn kept_remark(seconds: Option<u64>) -> String {
    seconds.map(|it| format!(" ({} of records)", rough_duration(it))).unwrap_or_default()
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

/// Returns the space that a row frees on this volume.
pub(crate) fn frees(way: &LiveWay) -> String {
    match way.action {
        LiveStep::Roll { .. } => format!("up to {}", text::bytes(way.freed)),
        _ => text::bytes(way.freed),
    }
}

/// Returns when the space is free.
pub(crate) fn when(way: &LiveWay) -> String {
    match (&way.action, way.within_ms) {
        (LiveStep::Move { .. } | LiveStep::Balance { .. }, _) => "after the copy".to_owned(),
        (_, None) => "after new writes".to_owned(),
        (_, Some(0)) => "now".to_owned(),
        (_, Some(ms)) => format!("within {}", duration(ms.div_ceil(1000))),
    }
}

/// Returns the brokers that gain space.
pub(crate) fn brokers(way: &LiveWay) -> String {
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
pub(crate) fn risk(way: &LiveWay) -> (&'static str, Class) {
    match &way.action {
        LiveStep::Files(files) => Row::Way(0, files).risk(),
        LiveStep::Roll { .. } => ("same as Kafka", Class::B),
        _ if way.deletes_only_later() => ("LOSS LATER", Class::C),
        _ if way.loses_records() => ("DATA LOSS", Class::C),
        _ => ("no data loss", Class::A),
    }
}

/// Returns a row as the action of a next step.
pub(crate) fn action(way: &LiveWay) -> String {
    if let Some(fit) = way.fit() {
        return fit_action(fit);
    }
    let loss = if way.loses_records() { "deletes its oldest records and " } else { "" };
    format!("{}, which {loss}frees {} {}", what(way), frees(way), when(way))
}

/// Returns a sentence about the space that Kafka is already freeing.
pub(crate) fn pending_text(ways: &LiveWays) -> String {
    format!(
        "Kafka is freeing {} in {}, which takes up to {} plus the time of any move.",
        text::bytes(ways.pending),
        ways.dir.display(),
        duration(ways.pending_ms.div_ceil(1000))
    )
}
