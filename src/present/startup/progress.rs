//! The parts of a line about the progress of a startup.

use jiff::tz::TimeZone;

use super::status;
use crate::observe::BootReport;
use crate::observe::server_log::{BootEnd, BootPhase};
use crate::present::text::{self, count, plural};

/// The most registrations that a controller refuses until the session of a killed broker expires, at the default timeout.
const MAX_NORMAL_REFUSALS: u64 = 9;

/// Returns what the broker is doing, as a lower-case fragment: `loading 120 of 400 partitions`.
pub(crate) fn activity(report: &BootReport) -> String {
    let (done, all) = report.logs();
    let partitions = format!("{} of {}", count(done), plural(all, "partition", "partitions"));
    let loaded = if all > 0 { format!(" ({partitions} loaded)") } else { String::new() };
    match (report.phase, &report.catch_up) {
        (BootPhase::Starting | BootPhase::CatchingUp, _) if report.refused > MAX_NORMAL_REFUSALS => {
            "refused by the controller again and again: check whether another broker has this node.id".to_owned()
        }
        (BootPhase::Starting, _) if report.refused > 0 => {
            "waiting for the previous session to expire, which is normal".to_owned()
        }
        (BootPhase::Starting, _) => "starting".to_owned(),
        (BootPhase::Loading, _) if all == 0 => "loading partitions".to_owned(),
        (BootPhase::Loading, _) => format!("loading {partitions}"),
        (BootPhase::CatchingUp, None) => format!("catching up with the cluster metadata{loaded}"),
        (BootPhase::CatchingUp, Some(seen)) => {
            format!("catching up: {}", status::catch_up(seen, report.at))
        }
        (BootPhase::Opening, _) => format!("getting ready for clients{loaded}"),
        (BootPhase::Ended, _) if report.end != Some(BootEnd::Up) => {
            format!("startup ended{loaded}")
        }
        (BootPhase::Ended, None) => format!("started{loaded}"),
        (BootPhase::Ended, Some(seen)) => format!("started: {}", status::catch_up(seen, report.at)),
    }
}

/// Returns the work that is done and the total: in bytes if they are known, or else in partitions.
pub(crate) fn fraction(report: &BootReport) -> Option<(u64, u64)> {
    let bytes = report.progress.map(|progress| (progress.bytes_done, progress.bytes_total));
    let has_total = |(_, total): &(u64, u64)| *total > 0;
    bytes.filter(has_total).or(Some(report.logs()).filter(has_total))
}

/// Returns the percentage, the rate and the time left of a startup that is loading partitions.
pub(crate) fn figures(report: &BootReport) -> Vec<String> {
    if report.phase != BootPhase::Loading {
        return vec![];
    }
    let percent = fraction(report).and_then(|(done, total)| text::percent(done, total));
    let progress = report.progress.filter(|progress| progress.bytes_total > 0);
    let left = progress.and_then(|progress| progress.left).map(|left| {
        let seconds = u64::try_from(left.likely_ms).unwrap_or(0).div_ceil(1000);
        format!("{} left", text::duration(seconds))
    });
    let figures = [
        percent.map(|percent| format!("{percent}%")),
        progress.and_then(|progress| progress.bytes_per_s).map(text::rate),
        left,
        status::stale(report).map(|age| format!("(last update: {age})")),
    ];
    figures.into_iter().flatten().collect()
}

/// Returns sentences about the bytes, the expected end, the slowest log dir and the current segment while loading.
pub(crate) fn details(report: &BootReport, zone: &TimeZone) -> Vec<String> {
    if report.phase != BootPhase::Loading {
        return vec![];
    }
    let mut lines = vec![];
    if let Some(progress) = report.progress.filter(|progress| progress.bytes_total > 0) {
        let read = text::bytes_of(progress.bytes_done, progress.bytes_total);
        let left = progress.left.map(|left| format!(" Time left: {}.", status::end(left, report.at, zone)));
        lines.push(format!("Read {read}.{}", left.unwrap_or_default()));
    }
    lines.extend(report.slowest().map(|dir| format!("The slowest log dir is {}.", dir.path)));
    match report.works.split_first() {
        Some((work, others)) => {
            let more = match others.len() as u64 {
                0 => String::new(),
                more => format!(", and {}", plural(more, "more partition", "more partitions")),
            };
            lines.push(format!("Recovering {} at segment {}{more}.", work.name, work.base_offset));
        }
        None if (1..=MAX_NORMAL_REFUSALS).contains(&report.refused) => {
            lines.push("The broker's previous session has not expired yet, which is normal.".to_owned());
        }
        None => {}
    }
    lines
}

/// Returns the problems of the sources that the numbers come from, one a line.
pub(crate) fn source_problems(report: &BootReport) -> Vec<String> {
    let problems = report.sources.iter().filter_map(|status| {
        let problem = status.trouble.as_ref()?;
        Some(format!("{}: {}", status.source.name(), text::sentence(problem)))
    });
    problems.collect()
}
