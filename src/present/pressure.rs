//! Says how long a volume lasts, and what fills it.

use super::text::{bytes, percent, rate};
use crate::plan::volumes::{Cause, Forecast, Outlook, Pressure, Share, VolumeRow};

/// Formats a projected time no more exactly than it is known: `5 h`.
pub(crate) fn rough_duration(seconds: u64) -> String {
    let nearest = |unit: u64| seconds.saturating_add(unit / 2) / unit;
    match seconds {
        0..10 => "under 10 s".to_owned(),
        10..60 => format!("{} s", seconds / 10 * 10),
        60..1_200 => format!("{} min", seconds / 60),
        1_200..6_000 => format!("{} min", nearest(300) * 5),
        6_000..151_200 => format!("{} h", nearest(3_600)),
        151_200..2_592_000 => format!("{} d", nearest(86_400)),
        _ => format!("{} d", nearest(864_000) * 10),
    }
}

/// Returns where a volume is heading: `levels off at 78% in 2 d`, or `full in 5 h`.
pub(crate) fn outlook_text(forecast: &Forecast) -> String {
    let reaches = |verb, bytes, seconds| format!("{verb} {}% in {}", forecast.percent(bytes), rough_duration(seconds));
    match forecast.outlook {
        Outlook::Full { seconds } => format!("full in {}", rough_duration(seconds)),
        Outlook::LevelsOff { bytes, seconds } => reaches("levels off at", bytes, seconds),
        Outlook::Grows { bytes, seconds } if forecast.percent(bytes) == forecast.percent(forecast.used) => {
            format!("still at {}% in {}", forecast.percent(bytes), rough_duration(seconds))
        }
        Outlook::Grows { bytes, seconds } => reaches("grows to", bytes, seconds),
        Outlook::Steady { bytes } => format!("stays at {}%", forecast.percent(bytes)),
    }
}

/// Returns the name of an outlook in JSON, which is a contract.
pub(crate) fn outlook_name(outlook: Outlook) -> &'static str {
    match outlook {
        Outlook::Full { .. } => "full",
        Outlook::LevelsOff { .. } => "levels_off",
        Outlook::Grows { .. } => "grows",
        Outlook::Steady { .. } => "steady",
    }
}

/// Returns the state of a volume that is being written, and its cause. `name` begins the first sentence.
pub(crate) fn filling_text(name: &str, pressure: &Pressure) -> String {
    with_cause(&filling_state(name, pressure), pressure)
}

/// Returns the first sentence of [`filling_text`].
pub(crate) fn filling_state(name: &str, pressure: &Pressure) -> String {
    match pressure.time_left().filter(|seconds| *seconds > 0 && pressure.is_served) {
        Some(left) => format!("{name} will be full in {} at the current rate.", rough_duration(left)),
        None => level_text(name, pressure),
    }
}

/// Returns how full a volume is that Kafka does not write, and what filled it.
pub(crate) fn filled_text(pressure: &Pressure) -> String {
    with_cause(&level_text(&volume_name(pressure), pressure), pressure)
}

/// Returns the answer of `volumes` about the worst volume, unless all have room and keep it.
pub(crate) fn worst_text(rows: &[&VolumeRow], volumes: &[Pressure]) -> Option<String> {
    if let Some(dir) = rows.iter().find(|row| row.is_exhausted()).map(|row| &row.facts.dir) {
        let state = format!("The volume of {} is full.", dir.display());
        return Some(with_cause(&state, volumes.iter().find(|volume| volume.holds(dir))?));
    }
    let is_notable = |volume: &&Pressure| {
        volume.is_nearly_full() || volume.is_served && volume.is_tight() || volume.excess_limits.is_some()
    };
    let worst = volumes.iter().filter(is_notable).min_by_key(|volume| volume.rank())?;
    Some(filling_text(&volume_name(worst), worst))
}

fn volume_name(pressure: &Pressure) -> String {
    let dir = pressure.dirs.first().map(|dir| dir.display().to_string());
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
    let fastest = pressure.fastest();
    let used = pressure.space.used();
    let is_notable = |share: &&Share| fastest.is_none_or(|fast| fast.bytes > 0 && share.bytes > 2 * fast.bytes);
    let part = |share: &Share| percent(share.bytes.min(used), used).unwrap_or(0);
    let largest = pressure.largest().filter(is_notable).map(|share| {
        let (subject, s) = subject(&share.cause);
        format!("{subject} hold{s} {}% of the data.", part(share))
    });
    let fastest = fastest.map(|share| {
        let (subject, s) = subject(&share.cause);
        let rate = rate(share.bytes_per_s);
        if let count @ 2.. = pressure.growing_topics() {
            format!("No single topic is the cause: {count} topics are growing.")
        } else if share.cause.is_copy() {
            let end = if pressure.incoming > pressure.space.free { " and will not fit" } else { "" };
            format!("{subject} need{s} {} more{end}.", bytes(pressure.incoming))
        } else if largest.is_some() || share.bytes == 0 {
            format!("{subject} grow{s} by {rate}.")
        } else {
            format!("{subject} grow{s} by {rate} and hold{s} {}% of the data.", part(share))
        }
    });
    let copy = pressure.is_filled_by_copy().then(|| "The log cleaner's next copy will not fit.".to_owned());
    let sentences: Vec<String> = [largest, fastest, copy, limits_text(pressure)].into_iter().flatten().collect();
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
        Cause::HeldFiles => ("Deleted files that the broker keeps open".to_owned(), ""),
        Cause::File(path) => (format!("Outside of Kafka's files, {}", path.display()), "s"),
        Cause::Unexplained => ("Unexplained usage".to_owned(), "s"),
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
        Cause::HeldFiles => ("held_files", None),
        Cause::OtherFiles | Cause::File(_) => ("other_files", None),
        Cause::Unexplained => ("unexplained", None),
    }
}
