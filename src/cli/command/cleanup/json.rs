//! The JSON lines of `cleanup`.

use std::io;

use serde::Serialize;

use crate::cli::report::{JsonReport, path};
use crate::log::UsageKind;
use crate::plan::cleanup::{DeletionCost, Remedy, RemedyAction};
use crate::plan::{Class, GroupBelow};
use crate::present::cleanup;
use crate::present::cleanup::list::{List, Row};
use crate::present::cleanup::offer::{FreeLine, FreeOffer};
use crate::terms::Timestamp;

/// Writes the warnings of an offer and what the next startup needs. With a `list`, its rows and the other ways
/// to free space come first.
pub(crate) fn write_json(report: &mut JsonReport<'_>, offer: &FreeOffer, list: Option<&List<'_>>) -> io::Result<()> {
    if let Some(list) = list {
        let mut total = 0_u64;
        let name_of = list.names();
        for row in list.rows() {
            match row {
                Row::Line(at, line) => {
                    total = total.saturating_add(line.freed());
                    report.line_of("freeable", &freeable_line(&name_of(row), (at, line), total))?;
                }
                Row::Way(_, way) => report.line_of("freeable_other", &other_line(list, row, way))?,
            }
        }
        for line in alternative_lines(offer) {
            report.line_of("way", &line)?;
        }
    }
    for text in &offer.notes {
        report.line_of("doubt", &WarningLine { text })?;
    }
    report.line_of(
        "boot_needs",
        &StartupNeedsLine {
            free_bytes: offer.boot_free,
            read_bytes: offer.boot_reads,
            seconds: offer.boot_seconds(),
            bytes_per_s: offer.boot_rate,
            measured: false,
        },
    )
}

/// A ranked candidate for deletion. If the plan does not select it, the numbers cover the whole candidate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct FreeableLine<'a> {
    /// The rank, from 1 for the safest.
    pub(crate) rank: u64,
    order: u8,
    row: String,
    pub(crate) dir: String,
    pub(crate) dir_name: &'a str,
    /// `leftover`, `past_retention` or `oldest_records`.
    pub(crate) cost: &'static str,
    pub(crate) leftover: Option<UsageKind>,
    pub(crate) class: Class,
    /// Whether the plan deletes it.
    pub(crate) chosen: bool,
    /// Bytes on the volume that become free.
    pub(crate) allocated: u64,
    /// Bytes that the plan has freed up to this line.
    pub(crate) total: u64,
    /// The number of segments; `null` for stale files.
    pub(crate) segments: Option<u64>,
    pub(crate) segments_of: Option<u64>,
    pub(crate) log_start_offset: Option<i64>,
    /// The bytes of valid batches that are lost.
    pub(crate) lost_bytes: u64,
    /// A description of the loss.
    pub(crate) loses: String,
    /// The other replicas; `null` if they are unknown, and for stale files.
    pub(crate) elsewhere: Option<&'a str>,
    /// Groups that have not read all of it; `null` if their offsets are unknown.
    pub(crate) groups: Option<Vec<GroupBelow>>,
    /// What Kafka does at the next startup.
    pub(crate) at_boot: String,
}

/// Another command that frees space.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct AlternativeLine {
    pub(crate) class: Class,
    pub(crate) allocated: u64,
    pub(crate) text: String,
    pub(crate) command: String,
}

/// What the next startup needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct StartupNeedsLine {
    /// The free space needed on each volume.
    pub(crate) free_bytes: u64,
    pub(crate) read_bytes: u64,
    pub(crate) seconds: u64,
    /// The read rate that `seconds` assumes.
    pub(crate) bytes_per_s: u64,
    /// Whether the rate was measured on this host.
    pub(crate) measured: bool,
}

/// A warning about something that is assumed or unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct WarningLine<'a> {
    pub(crate) text: &'a str,
}

/// A row that is neither stale files nor old segments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct OtherLine {
    order: u8,
    row: String,
    what: &'static str,
    chosen: bool,
    allocated: u64,
    gain: u64,
    loses: String,
    modified: Option<String>,
    to: Option<String>,
    #[serde(flatten)]
    files: Option<FileFields>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct FileFields {
    owner: String,
    recognized: bool,
}

fn other_line(list: &List<'_>, row: Row<'_>, way: &Remedy) -> OtherLine {
    let (what, modified, to) = match &way.action {
        RemedyAction::Backup { at, .. } => ("backup", Some(*at), None),
        RemedyAction::Files { modified, .. } => ("other_files", Some(*modified), None),
        RemedyAction::Move { to, .. } => ("move", None, Some(path(to))),
        RemedyAction::Compact { .. } => ("compaction", None, None),
        _ => ("replica", None, None),
    };
    let loses = list.details(row).into_iter().next();
    OtherLine {
        order: row.order(),
        row: way.name().map_or_default(|name| name.to_string()),
        what,
        chosen: way.is_marked,
        allocated: way.freed,
        gain: way.gain(),
        loses: loses.map_or_default(|(_, text)| text),
        modified: modified.map(Timestamp::rfc3339),
        to,
        files: match &way.action {
            RemedyAction::Files { owner, is_recognized, .. } => {
                Some(FileFields { owner: owner.clone(), recognized: *is_recognized })
            }
            _ => None,
        },
    }
}

/// Returns a line of the offer. `total` is what the plan has freed up to it.
fn freeable_line<'a>(name: &str, (at, line): (usize, &'a FreeLine), total: u64) -> FreeableLine<'a> {
    let shown = shown(line);
    let (cost, leftover) = match line.cost {
        DeletionCost::Leftover(kind) => ("leftover", Some(kind)),
        DeletionCost::Uploaded => ("uploaded", None),
        DeletionCost::Stray => ("stray", None),
        DeletionCost::PastRetention => ("past_retention", None),
        DeletionCost::Records => ("oldest_records", None),
    };
    let row = Row::Line(at, line);
    let is_segments = line.log_start.is_some();
    FreeableLine {
        rank: at as u64 + 1,
        order: row.order(),
        row: name.to_string(),
        dir: path(&line.log_dir),
        dir_name: &line.dir_name,
        cost,
        leftover,
        class: line.cost.class(),
        chosen: line.marked > 0,
        allocated: shown.freed(),
        total,
        segments: is_segments.then_some(shown.marked as u64),
        segments_of: is_segments.then_some(line.pieces.len() as u64),
        log_start_offset: shown.next_start().map(|offset| offset.0),
        lost_bytes: shown.lost(),
        loses: cleanup::loses(&shown),
        elsewhere: line.elsewhere.as_deref(),
        groups: shown.groups_below(),
        at_boot: cleanup::startup_effect(&shown),
    }
}

/// Returns the other ways of an offer.
fn alternative_lines(offer: &FreeOffer) -> Vec<AlternativeLine> {
    let line = |way| {
        let (text, command) = cleanup::way(way);
        AlternativeLine { class: way.class, allocated: way.freed, text, command }
    };
    offer.ways.iter().map(line).collect()
}

/// Returns the part of a line that the plan selects, or the whole line if it selects none.
fn shown(line: &FreeLine) -> FreeLine {
    if line.marked > 0 { line.clone() } else { line.whole_line() }
}
