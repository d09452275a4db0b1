//! The text about the volumes of this host and of the other brokers: what fills them, and how long they last. A
//! `Pressure` has one volume's usage, growth and forecast. A volume is *served* while the broker writes to it.
//! It is *exhausted* if it has too little free space for a forecast, and *tight* if it is nearly full or will be full
//! soon.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::text::{bytes, percent, rate};
use crate::log::UsageKind;
use crate::observe::cluster::{BrokerDirState, BrokerVolume};
use crate::plan::volumes::{
    GrowthSource, Pressure, Share, UsageCause, VolumeForecast, VolumeOutlook, VolumeReport, VolumeRow,
};
use crate::present::cleanup::summary::usage_text;
use crate::present::text;
use crate::terms::Timestamp;

pub(crate) use crate::plan::volumes::NEARLY_FULL;
pub(crate) use crate::present::text::UNKNOWN;

/// From this usage on, in percent, a volume is drawn as a warning.
pub(crate) const WARNING_PERCENT: u64 = 80;

/// The result of a walk over the log dirs, which may still be under way.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct VolumesFacts {
    /// The log dirs, in the order of the configuration.
    pub report: VolumeReport,
    /// The number of partition dirs that are counted.
    pub dirs_done: u64,
    pub dirs_total: u64,
    /// The time of the walk, by this host's clock.
    pub at: Timestamp,
}

pub(crate) const TITLES: [&str; 8] = ["BROKER", "DIR", "STATE", "SIZE", "FREE", "USED", "KAFKA", "REPLICAS"];

/// The footnote of the table, which says how to read its numbers.
pub(crate) const FOOTNOTE: &str =
    "As reported by the brokers. Log dirs on one file system show the same size. KAFKA counts only segments.";

pub(crate) fn cells(volume: &BrokerVolume) -> [String; 8] {
    [
        volume.broker.to_string(),
        volume.dir.clone(),
        state_label(volume).to_owned(),
        bytes_or_unknown(volume.total),
        bytes_or_unknown(volume.free),
        volume.used_percent.map_or_else(|| UNKNOWN.to_owned(), |used| format!("{used}%")),
        bytes_or_unknown(volume.kafka),
        match (volume.state, volume.moving_here) {
            (BrokerDirState::Offline, _) => UNKNOWN.to_owned(),
            (_, 0) => volume.replicas.to_string(),
            (_, moving) => format!("{}, {moving} incoming", volume.replicas),
        },
    ]
}

pub(crate) fn state_label(volume: &BrokerVolume) -> &'static str {
    match volume.state {
        BrokerDirState::Online => "online",
        BrokerDirState::Offline => "offline",
    }
}

pub(crate) fn bytes_or_unknown(bytes: Option<u64>) -> String {
    bytes.map_or_else(|| UNKNOWN.to_owned(), text::bytes)
}

/// Returns what fills a log dir: the bytes and a description of each kind of file.
pub(crate) fn contents(row: &VolumeRow) -> Vec<(u64, String)> {
    let describe = |kind: UsageKind, files| {
        // A partition dir is `elsewhere` if a mount or a link puts it on another volume.
        let logs = row.facts.usage.logs.iter().filter(|log| !log.elsewhere);
        let logs = logs.filter(|log| log.kind == kind || log.usage.of(kind).files > 0);
        let dirs: Vec<&str> = logs.map(|log| log.name.as_str()).collect();
        usage_text(kind, files, &dirs)
    };
    let mut contents = Vec::new();
    for (kind, usage) in row.kinds.kinds() {
        let preallocated = row.facts.preallocated(|log_kind| log_kind == kind);
        contents.push((usage.allocated.saturating_sub(preallocated), describe(kind, usage.files)));
    }
    let preallocated = row.facts.preallocated(|_| true);
    if preallocated > 0 {
        contents.push((preallocated, "preallocated by the file system for segments to grow into".to_owned()));
    }
    contents
}

/// Returns the forecast of a volume and its past trend, a sentence each.
pub(crate) fn growth_sentences(row: &VolumeRow, pressure: Option<&Pressure>, is_stopped: bool) -> Vec<String> {
    let current = pressure.filter(|pressure| pressure.is_served).map(|pressure| match pressure.bytes_per_s() {
        0 => "Now: not growing.".to_owned(),
        rate => format!(
            "Now: {} is written to the volume. Outlook: {}.",
            text::rate(rate),
            outlook_text(&pressure.forecast)
        ),
    });
    let stopped = is_stopped.then(|| "Now: the broker is stopped, so there is no forecast.".to_owned());
    let now = if row.is_exhausted() { None } else { stopped.or(current) };
    let rates = row.growth.iter().zip(["10 min", "24 h"]).map(|(growth, window)| match growth {
        Some(growth) => {
            let sign = if growth.bytes_per_s < 0 { "-" } else { "" };
            format!("{sign}{} over the last {window}", rate(growth.bytes_per_s.unsigned_abs()))
        }
        None => format!("unknown over the last {window}"),
    });
    let trend = format!("Trend: {}.", rates.collect::<Vec<_>>().join(", "));
    let mut growths = row.growth.iter().flatten();
    let is_estimate = growths.any(|growth| growth.source == GrowthSource::Segments && growth.bytes_per_s > 0);
    let caveat = "The trend is estimated from the times of the segments and does not count deletions.";
    [now, Some(trend), is_estimate.then(|| caveat.to_owned())].into_iter().flatten().collect()
}

/// Returns what is rarely needed about a log dir, a sentence each.
pub(crate) fn detail_sentences(row: &VolumeRow) -> Vec<String> {
    let balance = row.imbalance.map(|percent| {
        let side = if percent < 0 { "less" } else { "more" };
        format!("This log dir holds {}% {side} data than the average.", percent.unsigned_abs())
    });
    let next = row.takes_next.then(|| "Kafka will place the next new replica here.".to_owned());
    let sparse = (row.sparse_indexes() > 0).then(|| {
        let size = bytes(row.sparse_indexes());
        format!("Preallocated indexes look {size} larger than their disk usage.")
    });
    [balance, next, sparse].into_iter().flatten().collect()
}

/// Returns the answer of `volumes`. `troubled` has the log dirs with a warning or worse.
pub(crate) fn headline(rows: &[&VolumeRow], troubled: &[&VolumeRow]) -> String {
    let all = text::plural(rows.len() as u64, "log dir", "log dirs");
    if let Some(full) = rows.iter().find(|row| row.is_exhausted()) {
        return format!("The volume of {} is full.", full.facts.dir.display());
    }
    let fullest = rows.iter().filter_map(|row| row.facts.space).map(|space| space.used_percent()).max();
    let usage = fullest.map_or_default(|used| format!(" The fullest volume is {used}% full."));
    match troubled.len() {
        0 => format!("No volume problems in {all}.{usage}"),
        1 => format!("1 of {all} needs attention.{usage}"),
        count => format!("{count} of {all} need attention.{usage}"),
    }
}

/// Returns the answer of `volumes --bootstrap`. `unanswered` is the number of brokers that did not answer. A log
/// dir counts as full from `full_percent` on.
pub(crate) fn cluster_headline(dirs: &[BrokerVolume], unanswered: usize, full_percent: u8) -> String {
    let all = text::plural(dirs.len() as u64, "log dir", "log dirs");
    let troubled = dirs.iter().filter(|dir| dir.needs_attention(full_percent)).count();
    let brokers = text::plural(unanswered as u64, "broker", "brokers");
    let missing = (unanswered > 0).then(|| format!("The log dirs of {brokers} are unknown."));
    let nearly_full = dirs.iter().filter(|dir| is_nearly_full(dir)).count();
    let state = match troubled {
        0 if nearly_full == 1 => Some(format!("1 of {all} is nearly full.")),
        0 if nearly_full > 1 => Some(format!("{nearly_full} of {all} are nearly full.")),
        0 if unanswered > 0 => None,
        0 => Some(format!("No volume problems in {all}.")),
        1 => Some(format!("1 of {all} is offline or full.")),
        count => Some(format!("{count} of {all} are offline or full.")),
    };
    let fullest = dirs.iter().filter_map(|dir| Some((dir.used_percent?, dir.broker))).max();
    let usage = fullest.map(|(used, broker)| format!("The fullest is on broker {broker}, at {used}%."));
    [state, missing, usage].into_iter().flatten().collect::<Vec<_>>().join(" ")
}

pub(crate) fn is_nearly_full(dir: &BrokerVolume) -> bool {
    dir.used_percent >= Some(NEARLY_FULL)
}

/// Formats a projected time no more exactly than it is known: `5 h`. The step is 5 minutes from 20 minutes on, an hour
/// from 100 minutes, a day from 42 hours, and 10 days from 30 days.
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
pub(crate) fn outlook_text(forecast: &VolumeForecast) -> String {
    let reaches = |verb, bytes, seconds| format!("{verb} {}% in {}", forecast.percent(bytes), rough_duration(seconds));
    match forecast.outlook {
        VolumeOutlook::Full { seconds } => format!("full in {}", rough_duration(seconds)),
        VolumeOutlook::LevelsOff { bytes, seconds } => reaches("levels off at", bytes, seconds),
        VolumeOutlook::Grows { bytes, seconds } if forecast.percent(bytes) == forecast.percent(forecast.used) => {
            format!("still at {}% in {}", forecast.percent(bytes), rough_duration(seconds))
        }
        VolumeOutlook::Grows { bytes, seconds } => reaches("grows to", bytes, seconds),
        VolumeOutlook::Steady { bytes } => format!("stays at {}%", forecast.percent(bytes)),
    }
}

/// Returns the name of an outlook in JSON, which is a contract.
pub(crate) fn outlook_name(outlook: VolumeOutlook) -> &'static str {
    match outlook {
        VolumeOutlook::Full { .. } => "full",
        VolumeOutlook::LevelsOff { .. } => "levels_off",
        VolumeOutlook::Grows { .. } => "grows",
        VolumeOutlook::Steady { .. } => "steady",
    }
}

/// Returns the state of a volume that is being written. `name` begins the sentence.
pub(crate) fn filling_text(name: &str, pressure: &Pressure) -> String {
    match pressure.time_left().filter(|seconds| *seconds > 0 && pressure.is_served) {
        Some(left) => format!("{name} will be full in {} at the current rate.", rough_duration(left)),
        None => fullness_text(name, pressure),
    }
}

/// Returns how full a volume is that Kafka does not write, and what filled it.
pub(crate) fn filled_text(pressure: &Pressure) -> String {
    with_cause(&fullness_text(&volume_name(pressure), pressure), pressure)
}

/// Returns the answer of `volumes` about the worst volume, unless all have room and keep it.
pub(crate) fn worst_volume_text(rows: &[&VolumeRow], volumes: &[Pressure]) -> Option<String> {
    if let Some(dir) = rows.iter().find(|row| row.is_exhausted()).map(|row| &row.facts.dir) {
        let state = format!("The volume of {} is full.", dir.display());
        return Some(with_cause(&state, volumes.iter().find(|volume| volume.has_dir(dir))?));
    }
    let is_notable = |volume: &&Pressure| {
        volume.is_nearly_full() || (volume.is_served && volume.is_tight()) || volume.excess_limits.is_some()
    };
    let worst = volumes.iter().filter(is_notable).min_by_key(|volume| volume.severity_key())?;
    Some(with_cause(&filling_text(&volume_name(worst), worst), worst))
}

fn volume_name(pressure: &Pressure) -> String {
    format!("The volume of {}", pressure.dirs.first().map_or_default(|dir| dir.display().to_string()))
}

fn fullness_text(name: &str, pressure: &Pressure) -> String {
    format!("{name} is {}% full.", pressure.space.used_percent())
}

fn with_cause(sentence: &str, pressure: &Pressure) -> String {
    format!("{sentence} {}", cause_text(pressure)).trim_end().to_owned()
}

/// Says what fills a volume: what grows fastest, and also what takes the most space if nothing grows or if that is more
/// than twice as large as the fastest. The result is empty if nothing is known.
pub(crate) fn cause_text(pressure: &Pressure) -> String {
    let fastest = pressure.fastest();
    let used = pressure.space.used();
    let is_notable = |share: &&Share| fastest.is_none_or(|fast| fast.bytes > 0 && share.bytes > 2 * fast.bytes);
    let percent_of_used = |share: &Share| percent(share.bytes.min(used), used).unwrap_or(0);
    let largest = pressure.largest().filter(is_notable).map(|share| {
        let (subject, s) = cause_subject(&share.cause);
        format!("{subject} hold{s} {}% of the data.", percent_of_used(share))
    });
    // A cause `is_copy` if it is a move or a catch-up, which ends once it has written the `incoming` bytes.
    let fastest = fastest.map(|share| {
        let (subject, s) = cause_subject(&share.cause);
        let rate = rate(share.bytes_per_s);
        if let count @ 2.. = pressure.growing_topic_count() {
            format!("No single topic is the cause: {count} topics are growing.")
        } else if share.cause.is_copy() {
            let end = if pressure.incoming > pressure.space.free { " and will not fit" } else { "" };
            format!("{subject} need{s} {} more{end}.", bytes(pressure.incoming))
        } else if largest.is_some() || share.bytes == 0 {
            format!("{subject} grow{s} by {rate}.")
        } else {
            format!("{subject} grow{s} by {rate} and hold{s} {}% of the data.", percent_of_used(share))
        }
    });
    let copy = pressure.is_filled_by_cleaner().then(|| "The log cleaner's next copy will not fit.".to_owned());
    [largest, fastest, copy, limits_text(pressure)].into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// Says that retention cannot keep the volume from filling, if that is so.
fn limits_text(pressure: &Pressure) -> Option<String> {
    Some(format!(
        "The retention.bytes limits add up to {}, more than the volume's {}.",
        bytes(pressure.excess_limits?),
        bytes(pressure.space.total)
    ))
}

/// Returns the subject of a sentence, and the ending of its verb: `s` for a singular subject.
fn cause_subject(cause: &UsageCause) -> (String, &'static str) {
    match cause {
        UsageCause::Topic(topic) => (format!("Topic {topic}"), "s"),
        UsageCause::DeadCleaner(topic) => (format!("The log cleaner no longer compacts topic {topic}, which"), "s"),
        UsageCause::CatchUp => ("Replicas that are catching up".to_owned(), ""),
        UsageCause::Move => ("A move between log dirs".to_owned(), "s"),
        UsageCause::StaleFiles => ("Kafka's stale files".to_owned(), ""),
        UsageCause::HeldFiles => ("Deleted files that the broker keeps open".to_owned(), ""),
        UsageCause::File(path) => (format!("Outside of Kafka's files, {}", path.display()), "s"),
        UsageCause::Unexplained => ("Unexplained usage".to_owned(), "s"),
        UsageCause::OtherFiles => ("Files that are not Kafka's".to_owned(), ""),
    }
}

/// Returns the name of a cause in JSON, which is a contract.
pub(crate) fn cause_name(cause: &UsageCause) -> &'static str {
    match cause {
        UsageCause::Topic(_) => "topic",
        UsageCause::DeadCleaner(_) => "dead_cleaner",
        UsageCause::CatchUp => "catch_up",
        UsageCause::Move => "move",
        UsageCause::StaleFiles => "stale_files",
        UsageCause::HeldFiles => "held_files",
        UsageCause::OtherFiles | UsageCause::File(_) => "other_files",
        UsageCause::Unexplained => "unexplained",
    }
}

/// Returns the shortest unique end of each path, without the end that all share: `disk1` for `/disk1/kafka`.
pub(crate) fn dir_labels(paths: &[PathBuf]) -> Vec<String> {
    let mut all: Vec<Vec<_>> =
        paths.iter().map(|path| path.iter().map(|part| part.to_string_lossy()).collect()).collect();
    // Drop the last components that all paths share, but leave each path one component besides the root.
    while all.len() > 1
        && all.iter().all(|parts| parts.len() > 2 && parts.last() == all.first().and_then(|first| first.last()))
    {
        for parts in &mut all {
            parts.pop();
        }
    }
    let label = |parts: &Vec<_>| {
        let mut ends = (0..parts.len()).rev().filter_map(|start| parts.get(start..));
        let unique = ends.find(|end| all.iter().filter(|other| other.ends_with(end)).count() == 1);
        unique.unwrap_or(parts).join("/").replace("//", "/")
    };
    all.iter().map(label).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_is_the_part_that_differs() {
        let of = |paths: &[&str]| dir_labels(&paths.iter().map(PathBuf::from).collect::<Vec<_>>());
        assert_eq!(of(&["/var/lib/kafka/data"]), ["data"]);
        assert_eq!(of(&["/srv/data1", "/srv/data2"]), ["data1", "data2"]);
        assert_eq!(of(&["/mnt/disk1/vol/kafka-logs", "/mnt/disk2/vol/kafka-logs"]), ["disk1", "disk2"]);
        assert_eq!(of(&["/a/kafka", "/b/kafka", "/b/meta"]), ["a/kafka", "b/kafka", "meta"]);
        assert_eq!(of(&["/kafka", "/b/kafka"]), ["/kafka", "b/kafka"]);
    }
}
