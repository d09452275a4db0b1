//! The text of the ways to free a volume while its broker runs.

use super::list::Row;
use crate::plan::Class;
use crate::plan::cleanup::{LiveStep, LiveWay, LiveWays};
use crate::present::text::{self, duration, plural};

/// Up to this many brokers are named.
const MAX_BROKERS: usize = 3;

/// Returns what a row does, as a command in lower case.
pub(crate) fn what(way: &LiveWay) -> String {
    match &way.action {
        LiveStep::Files(files) => {
            let row = Row::Way(0, files);
            format!("delete {} ({})", row.place(), row.what())
        }
        LiveStep::Balance { moves, .. } => {
            format!("move {} to other log dirs", plural(*moves, "partition", "partitions"))
        }
        LiveStep::Move { partition, to, .. } => format!("move {partition} to {}", to.display()),
        LiveStep::LocalRetention { topic, bytes } => {
            format!("limit {topic} to {} on disk per partition", text::bytes(*bytes))
        }
        LiveStep::Roll { topic } => format!("roll the active segments of {topic}"),
        LiveStep::Retention { topic, bytes } => {
            format!("limit {topic} to {} per partition", text::bytes(*bytes))
        }
        LiveStep::DeleteRecords { partition, before } => {
            format!("delete {partition} before offset {}", text::offset(*before))
        }
    }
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
        [] if way.topic().is_some() => "all replicas".to_owned(),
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
        _ if way.loses_records() => ("DATA LOSS", Class::C),
        _ => ("no data loss", Class::A),
    }
}

/// Returns a row as the action of a next step.
pub(crate) fn action(way: &LiveWay) -> String {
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
