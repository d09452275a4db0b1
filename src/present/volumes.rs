//! The volumes of this host and of the other brokers.

use serde::{Deserialize, Serialize};

use crate::log::UsageKind;
use crate::observe::cluster::{BrokerVolume, DirState};
pub(crate) use crate::plan::volumes::NEARLY_FULL;
use crate::plan::volumes::{GrowthSource, Pressure, VolumeReport, VolumeRow};
use crate::present::cleanup::summary::usage_text;
use crate::present::pressure::outlook_text;
use crate::present::text;
use crate::terms::Timestamp;

/// From this usage on, in percent, a volume is drawn as a warning.
pub(crate) const FILLING_UP: u64 = 80;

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

/// The headings of [`cells`].
pub(crate) const TITLES: [&str; 8] = ["BROKER", "DIR", "STATE", "SIZE", "FREE", "USED", "KAFKA", "REPLICAS"];

/// The limits of the numbers in the table.
pub(crate) const CAVEAT: &str =
    "As reported by the brokers. Log dirs on one file system show the same size. KAFKA counts only segments.";

/// Returns the texts of a log dir's row.
pub(crate) fn cells(volume: &BrokerVolume) -> [String; 8] {
    let used = volume.used_percent;
    [
        volume.broker.to_string(),
        volume.dir.clone(),
        state_word(volume).to_owned(),
        known(volume.total),
        known(volume.free),
        used.map_or_else(|| UNKNOWN.to_owned(), |used| format!("{used}%")),
        known(volume.kafka),
        match (volume.state, volume.moving_here) {
            (DirState::Offline, _) => UNKNOWN.to_owned(),
            (_, 0) => volume.replicas.to_string(),
            (_, moving) => format!("{}, {moving} incoming", volume.replicas),
        },
    ]
}

pub(crate) fn state_word(volume: &BrokerVolume) -> &'static str {
    match volume.state {
        DirState::Online => "online",
        DirState::Offline => "offline",
    }
}

pub(crate) const UNKNOWN: &str = "unknown";

/// Returns a size, or `unknown`.
pub(crate) fn known(bytes: Option<u64>) -> String {
    bytes.map_or_else(|| UNKNOWN.to_owned(), text::bytes)
}

/// Returns what fills a log dir: the bytes and a description of each kind of file.
pub(crate) fn contents(row: &VolumeRow) -> Vec<(u64, String)> {
    let describe = |kind: UsageKind, files| {
        let logs = row.facts.usage.logs.iter().filter(|log| !log.elsewhere);
        let logs = logs.filter(|log| log.kind == kind || log.usage.of(kind).files > 0);
        let dirs: Vec<&str> = logs.map(|log| log.name.as_str()).collect();
        usage_text(kind, files, &dirs)
    };
    let mut contents = Vec::new();
    for (kind, usage) in row.kinds.kinds() {
        let preallocated = row.facts.preallocated(|of_log| of_log == kind);
        contents.push((usage.allocated.saturating_sub(preallocated), describe(kind, usage.files)));
    }
    let preallocated = row.facts.preallocated(|_| true);
    if preallocated > 0 {
        contents.push((preallocated, "preallocated by the file system for segments to grow into".to_owned()));
    }
    contents
}

/// Returns the forecast of a volume and its past trend, a sentence each.
pub(crate) fn growth(row: &VolumeRow, pressure: Option<&Pressure>, is_stopped: bool) -> Vec<String> {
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
    let rates = row.growth.iter().zip(["10 min", "24 h"]);
    let rates = rates.map(|(growth, window)| match growth {
        Some(growth) => {
            let sign = if growth.bytes_per_s < 0 { "-" } else { "" };
            let rate = text::rate(growth.bytes_per_s.unsigned_abs());
            format!("{sign}{rate} over the last {window}")
        }
        None => format!("unknown over the last {window}"),
    });
    let trend = format!("Trend: {}.", rates.collect::<Vec<_>>().join(", "));
    let mut known = row.growth.iter().flatten();
    let is_estimate = known.any(|growth| growth.source == GrowthSource::Segments && growth.bytes_per_s > 0);
    let caveat = "The trend is estimated from the times of the segments and does not count deletions.";
    let caveat = is_estimate.then(|| caveat.to_owned());
    let sentences = [now, Some(trend), caveat];
    sentences.into_iter().flatten().collect()
}

/// Returns what is rarely needed about a log dir, a sentence each.
pub(crate) fn details(row: &VolumeRow) -> Vec<String> {
    let balance = row.imbalance.map(|percent| {
        let side = if percent < 0 { "less" } else { "more" };
        format!("This log dir holds {}% {side} data than the average.", percent.unsigned_abs())
    });
    let next = row.takes_next.then(|| "Kafka will place the next new replica here.".to_owned());
    let sparse = (row.sparse_indexes() > 0).then(|| {
        let size = text::bytes(row.sparse_indexes());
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
    let fullest = rows.iter().filter_map(|row| row.facts.space);
    let fullest = fullest.map(|space| space.used_percent()).max();
    let usage = fullest.map_or_else(String::new, |used| format!(" The fullest volume is {used}% full."));
    match troubled.len() {
        0 => format!("No volume problems in {all}.{usage}"),
        1 => format!("1 of {all} needs attention.{usage}"),
        count => format!("{count} of {all} need attention.{usage}"),
    }
}

/// Returns the answer of `volumes --bootstrap`. `unanswered` is the number of brokers that did not answer.
pub(crate) fn cluster_headline(dirs: &[BrokerVolume], unanswered: usize, full_at: u8) -> String {
    let all = text::plural(dirs.len() as u64, "log dir", "log dirs");
    let troubled = dirs.iter().filter(|dir| dir.needs_attention(full_at)).count();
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
    let sentences: Vec<String> = [state, missing, usage].into_iter().flatten().collect();
    sentences.join(" ")
}

pub(crate) fn is_nearly_full(dir: &BrokerVolume) -> bool {
    dir.used_percent >= Some(NEARLY_FULL)
}
