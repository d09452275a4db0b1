//! Says how long a volume lasts, and what fills it.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::text::{bytes, duration, percent, rate};
use super::volumes::Load;
use crate::plan::volumes::{Cause, Pressure, Share, VolumeRow};

/// Returns the state of a volume that is being written, and its cause. `name` begins the first sentence.
pub(crate) fn filling_text(name: &str, pressure: &Pressure) -> String {
    with_cause(&filling_state(name, pressure), pressure)
}

/// Returns the first sentence of [`filling_text`].
pub(crate) fn filling_state(name: &str, pressure: &Pressure) -> String {
    match pressure.time_left().filter(|it| *it > 0) {
        Some(left) => format!("{name} will be full in {} at the current rate.", duration(left)),
        None => level_text(name, pressure),
    }
}

/// Returns how full a volume is that Kafka does not write, and what filled it.
pub(crate) fn filled_text(pressure: &Pressure) -> String {
    with_cause(&level_text(&volume_name(pressure), pressure), pressure)
}

/// Returns the answer of `volumes` about the worst volume, unless all have room and keep it.
pub(crate) fn worst_text(rows: &[&VolumeRow], volumes: &[Pressure], loads: &BTreeMap<PathBuf, Load>) -> Option<String> {
    if let Some(dir) = rows.iter().find(|it| it.is_exhausted()).map(|it| &it.facts.dir) {
        let state = format!("The volume of {} is full.", dir.display());
        return Some(with_cause(&state, volumes.iter().find(|it| it.holds(dir))?));
    }
    let current = volumes.iter().map(|it| Pressure {
        full_in: it.dirs.first().and_then(|dir| loads.get(dir)?.forecast()?.full_in),
        ..it.clone()
    });
    let worst = current.filter(|it| it.is_tight() || it.excess_limits.is_some()).min_by_key(Pressure::rank)?;
    Some(filling_text(&volume_name(&worst), &worst))
}

fn volume_name(pressure: &Pressure) -> String {
    let dir = pressure.dirs.first().map(|it| it.display().to_string());
    format!("The volume of {}", dir.unwrap_or_default())
}

fn level_text(name: &str, pressure: &Pressure) -> String {
    format!("{name} is {}% full.", pressure.space.used_percent())
}

/// Appends [`cause_text`] to a sentence.
pub(crate) fn with_cause(sentence: &str, pressure: &Pressure) -> String {
    format!("{sentence} {}", cause_text(pressure)).trim_end().to_owned()
}

/// Returns what takes most of the space and what grows, in sentences. It is empty if neither is known.
pub(crate) fn cause_text(pressure: &Pressure) -> String {
    let (fastest, used) = (pressure.fastest(), pressure.space.used());
    let is_notable = |it: &&Share| fastest.is_none_or(|fast| fast != *it && it.bytes > 2 * fast.bytes);
    let part = |it: &Share| percent(it.bytes.min(used), used).unwrap_or(0);
    let largest = pressure.largest().filter(is_notable).map(|it| {
        let (subject, s) = subject(&it.cause);
        format!("{subject} hold{s} {}% of the data.", part(it))
    });
    let fastest = fastest.map(|it| {
        let ((subject, s), rate) = (subject(&it.cause), rate(it.bytes_per_s));
        if it.cause.is_copy() {
            format!("{subject} need{s} {} more and will not fit.", bytes(pressure.incoming))
        } else if largest.is_some() {
            format!("{subject} grow{s} by {rate}.")
        } else {
            format!("{subject} grow{s} by {rate} and hold{s} {}% of the data.", part(it))
        }
    });
    let sentences: Vec<String> = [largest, fastest, limits_text(pressure)].into_iter().flatten().collect();
    sentences.join(" ")
}

/// Says that retention cannot keep the volume from filling, if that is so.
fn limits_text(pressure: &Pressure) -> Option<String> {
    Some(format!(
        "The retention.bytes limits add up to {}, more than the volume's {}.",
        bytes(pressure.excess_limits?),
        bytes(pressure.space.total)
    ))
}

/// Returns the subject of a sentence, and the ending of its verb.
fn subject(cause: &Cause) -> (String, &'static str) {
    match cause {
        Cause::Topic(topic) => (format!("Topic {topic}"), "s"),
        Cause::DeadCleaner(topic) => (format!("The log cleaner no longer compacts topic {topic}, which"), "s"),
        Cause::CatchUp => ("Replicas that are catching up".to_owned(), ""),
        Cause::Move => ("A move between log dirs".to_owned(), "s"),
        Cause::StaleFiles => ("Kafka's stale files".to_owned(), ""),
        Cause::OtherFiles => ("Files that are not Kafka's".to_owned(), ""),
    }
}

/// Returns the name of a cause in JSON, which is a contract, and its topic.
pub(crate) fn cause_fields(cause: &Cause) -> (&'static str, Option<String>) {
    match cause {
        Cause::Topic(topic) => ("topic", Some(topic.clone())),
        Cause::DeadCleaner(topic) => ("dead_cleaner", Some(topic.clone())),
        Cause::CatchUp => ("catch_up", None),
        Cause::Move => ("move", None),
        Cause::StaleFiles => ("stale_files", None),
        Cause::OtherFiles => ("other_files", None),
    }
}
