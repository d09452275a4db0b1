//! The text of the Volumes pane, and of the volume problems in the verdict, which is the diagnosis above the panes. A
//! volume is *exhausted* if it is too full for any startup.

use std::cmp::Reverse;
use std::path::Path;

use super::state::items::{UsageItem, UsageKey};
use crate::check::verdict::Urgency;
use crate::dashboard::state::State;
use crate::dashboard::state::world::World;
use crate::log::{Finding, UsageKind};
use crate::plan::volumes::{DirProblem, LogDirState, Pressure, SOON_SECONDS, VolumeForecast, VolumeLoad, VolumeRow};
use crate::present::text;
use crate::present::volumes::{self, NEARLY_FULL, WARNING_PERCENT, bytes_or_unknown, cause_text, rough_duration};
use crate::terms::Timestamp;

/// A projection further ahead than this many seconds is not worth a headline.
const HORIZON_SECONDS: u64 = 30 * 86_400;

/// Returns one label for the log dirs that share the file system of `row`: `data1+data2`.
pub(crate) fn volume_label(world: &World, row: &VolumeRow) -> String {
    let first = row.shares_with.as_ref().unwrap_or(&row.facts.dir);
    let name = world.logs.dir_label(first);
    let others = dir_rows(world).filter(|other| other.shares_with.as_ref() == Some(first));
    match others.collect::<Vec<_>>().as_slice() {
        [] => name,
        [other] => format!("{name}+{}", world.logs.dir_label(&other.facts.dir)),
        others => format!("{name}+{} more", others.len()),
    }
}

fn dir_rows(world: &World) -> impl DoubleEndedIterator<Item = &VolumeRow> {
    world.volumes.iter().flat_map(|facts| &facts.report.rows)
}

fn used_percent(row: &VolumeRow) -> Option<u64> {
    row.facts.space.map(|space| space.used_percent())
}

/// Returns a duration in its largest unit: `3 h`.
pub(crate) fn duration_label(seconds: u64) -> String {
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3600 => format!("{} min", seconds / 60),
        3600..172_800 => format!("{} h", seconds / 3600),
        172_800..63_072_000 => format!("{} days", seconds / 86_400),
        _ => format!("{} years", seconds / 31_536_000),
    }
}

pub(crate) fn signed_bytes(bytes: i64) -> String {
    let sign = if bytes < 0 { "-" } else { "+" };
    format!("{sign}{}", text::bytes(bytes.unsigned_abs()))
}

/// Returns the projection for the volume of `row` (when it is full, and what fills it), with the newest free space.
pub(crate) fn current_pressure(state: &State, row: &VolumeRow) -> Option<Pressure> {
    let space = row.facts.space?;
    // `is_served` is false if the projection was made while Kafka was not writing to the volume. Such a projection is
    // outdated once Kafka writes again, and is then replaced by one from the free space alone.
    let is_idle = state.world_on_screen().is_broker_down() || row.is_exhausted() || row.state == LogDirState::Offline;
    Some(match state.view.volumes.projections.pressure_of(row).filter(|pressure| pressure.is_served || is_idle) {
        Some(pressure) => Pressure { space, ..pressure.clone() },
        None => Pressure::assess(&VolumeLoad::new(vec![row.facts.dir.clone()], space, state.now)),
    })
}

/// Returns where the volume of `row` is heading, while Kafka writes to it.
pub(crate) fn active_forecast<'a>(state: &'a State, row: &VolumeRow) -> Option<&'a VolumeForecast> {
    let pressure = state.view.volumes.projections.pressure_of(row)?;
    let has_writes = pressure.is_served && pressure.bytes_per_s() > 0;
    (has_writes && !state.world_on_screen().is_broker_down() && !row.is_exhausted()).then_some(&*pressure.forecast)
}

/// Returns the seconds of the future that the chart shows: 1.5 times the time until the usage levels off, or else the
/// time for which the forecast holds (`view_s`). It is rounded up to a round number of minutes or days.
pub(crate) fn future_span_seconds(forecast: &VolumeForecast) -> u64 {
    let needed = forecast.outlook.level().map_or(forecast.view_s, |(_, seconds)| seconds / 2 * 3);
    let steps = [1, 2, 5, 10, 20, 30, 60, 120, 240, 360, 720, 1_440, 2_880].map(|minutes| minutes * 60);
    steps.into_iter().find(|step| *step >= needed).unwrap_or(needed.next_multiple_of(86_400))
}

pub(crate) fn outlook_urgency(forecast: &VolumeForecast) -> Urgency {
    if matches!(forecast.outlook.full_in(), Some(..=SOON_SECONDS)) {
        return Urgency::Danger;
    }
    if forecast.percent(forecast.final_usage()) >= NEARLY_FULL { Urgency::NeedsAction } else { Urgency::Fine }
}

/// Returns what an operator should know about an item besides its size.
pub(crate) fn item_note(item: &UsageItem) -> String {
    if let Some(note) = &item.note {
        return note.clone();
    }
    let segments = text::plural(item.segments, "segment", "segments");
    match &item.key {
        UsageKey::Kind(kind) => kind_note(*kind).to_owned(),
        UsageKey::Topic(_) => {
            let partitions = text::plural(item.partition_dirs, "partition", "partitions");
            format!("{partitions} with {segments} in this log dir.")
        }
        UsageKey::PartitionDir(_) => format!("{segments}."),
        UsageKey::Segment(_) if item.segments == 0 => "This segment has no .log file.".to_owned(),
        UsageKey::Segment(_) | UsageKey::File(_) | UsageKey::ForeignEntry(_) => String::new(),
    }
}

/// Explains a kind of files, and whether it can be deleted.
fn kind_note(kind: UsageKind) -> &'static str {
    match kind {
        UsageKind::Topics => {
            "Press F to delete the oldest segments. W changes retention, which Kafka runs only in online log dirs."
        }
        UsageKind::Internal => "Consumer offsets and transactions. krescue never deletes them.",
        UsageKind::Metadata => "The metadata log of the cluster. A cleanup never deletes it.",
        UsageKind::DeleteDirs | UsageKind::DeletedFiles | UsageKind::OrphanIndexes => {
            "Kafka deletes these at startup. Press F to delete them now."
        }
        UsageKind::StrayDirs => {
            "The metadata does not place these on this broker, and Kafka never deletes them. \
             Type :cleanup strays to check and delete them."
        }
        UsageKind::FutureDirs => "Copies for a move between log dirs. Kafka resumes the move.",
        UsageKind::CleanedFiles => {
            "An interrupted compaction left these. Kafka deletes them at startup. Press F to delete them now."
        }
        UsageKind::SwapFiles => "Kafka needs these to finish a compaction. Do not delete them.",
        UsageKind::IndexCache => "Kafka can fetch these indexes from remote storage again.",
        UsageKind::Own => "Checkpoint and marker files of the log dir.",
        UsageKind::Foreign => "These files are not Kafka's. Press F to move or delete them.",
    }
}

/// Returns the message of a finding, after the name of its file.
pub(crate) fn finding_text(finding: &Finding) -> String {
    match &finding.file {
        Some(file) => format!("{file}: {}", finding.text),
        None => finding.text.clone(),
    }
}

/// Returns the remedy of a finding. The dashboard has a key for what the command `cleanup --free` does.
pub(crate) fn remedy_text(row: &VolumeRow, finding: &Finding) -> Option<String> {
    if row.full_finding().as_ref() == Some(finding) {
        return Some("Press F to see what can be deleted, safest first.".to_owned());
    }
    Some(finding.next.clone()).filter(|next| !next.is_empty())
}

/// Returns since when and why a log dir is offline, or `None` if it is not.
fn offline_text(row: &VolumeRow, now: Timestamp) -> Option<String> {
    row.facts.problems.iter().find_map(|problem| {
        let DirProblem::Offline { since, cause } = problem else {
            return None;
        };
        let since = since.map(|at| format!(" since {} ({})", at.rfc3339(), text::age(at, now)));
        let cause = match cause {
            Some(cause) => format!("First error: {cause}"),
            None => "The broker holds the locks of its other log dirs, but not this one.".to_owned(),
        };
        Some(format!("Offline{}. {cause}", since.unwrap_or_default()))
    })
}

/// Returns the figures of a log dir that the pane has no room for, one sentence each.
pub(crate) fn figure_sentences(state: &State, row: &VolumeRow) -> Vec<String> {
    let facts = &row.facts;
    let now = state.now;
    let mut lines = vec![format!("Path: {}", facts.dir.display())];
    lines.extend(offline_text(row, now));
    if let (Some(kind), Some(source), Some(mount)) = (&facts.fs_type, &facts.source, &facts.mount_point) {
        lines.push(format!("File system: {kind} on {source}, mounted at {} ({})", mount.display(), facts.options));
    }
    if let Some((free, all)) = facts.space.and_then(|space| space.free_inodes.zip(space.inodes)) {
        lines.push(format!("Inodes: {} of {} are free.", text::count(free), text::count(all)));
    }
    let contents = volumes::contents(row).into_iter();
    lines.extend(contents.map(|(size, what)| format!("On disk: {}, {what}.", text::bytes(size))));
    lines.push(format!("Other files on the volume: {}.", bytes_or_unknown(row.foreign)));
    lines.extend(volumes::growth_sentences(
        row,
        state.view.volumes.projections.pressure_of(row),
        state.world_on_screen().is_broker_down(),
    ));
    let cause = current_pressure(state, row).map(|pressure| cause_text(&pressure));
    lines.extend(cause.filter(|cause| !cause.is_empty()));
    if row.sparse_indexes() > 0 {
        let sparse = text::bytes(row.sparse_indexes());
        lines.push(format!("Preallocated indexes look {sparse} larger in ls, but use no space for that."));
    }
    if row.takes_next {
        lines.push("Kafka will place the next new replica in this log dir.".to_owned());
    }
    lines
}

/// Checks whether a log dir is read-only, failing, offline, missing or not mounted. The states are in that order, after
/// `Online` and `Cordoned`. The last is `Unknown`, which means that krescue may not read the dir.
fn has_failed(row: &VolumeRow) -> bool {
    row.state > LogDirState::Cordoned && row.state != LogDirState::Unknown
}

fn is_out_of_inodes(row: &VolumeRow) -> bool {
    row.facts.space.is_some_and(|space| space.is_out_of_inodes())
}

/// Returns the condition of a log dir in a word or two, and how urgent it is.
pub(crate) fn dir_condition(row: &VolumeRow) -> (Urgency, &'static str) {
    if has_failed(row) {
        return (Urgency::Danger, row.state.label());
    }
    if row.is_exhausted() {
        return (Urgency::Danger, "full");
    }
    if is_out_of_inodes(row) {
        return (Urgency::Danger, "out of inodes");
    }
    (if row.state == LogDirState::Online { Urgency::Fine } else { Urgency::NeedsAction }, row.state.label())
}

pub(crate) fn worst_condition<'a>(rows: impl Iterator<Item = &'a VolumeRow>) -> Option<(Urgency, &'static str)> {
    let worst = rows.max_by_key(|row| (dir_condition(row).0 == Urgency::Danger, row.state));
    worst.map(dir_condition)
}

/// Returns whether a log dir has a problem that freeing space does not solve.
pub(crate) fn needs_repair(row: &VolumeRow) -> bool {
    row.state > LogDirState::Cordoned || is_out_of_inodes(row)
}

/// Returns the most important fact in a few words: a failed or full log dir, a volume that is full soon, a log dir that
/// cannot be read, or else the fullest volume. Of equal rows, the first one is named.
pub(crate) fn headline(state: &State) -> Option<(Urgency, String)> {
    let world = state.world_on_screen();
    let in_danger = dir_rows(world).rev().filter(|row| dir_condition(row).0 == Urgency::Danger);
    if let Some(row) = in_danger.max_by_key(|row| row.state) {
        let name = world.logs.dir_label(&row.facts.dir);
        return Some((Urgency::Danger, format!("{name} is {}", dir_condition(row).1)));
    }
    let filling = dir_rows(world).filter_map(|row| Some((active_forecast(state, row)?.outlook.full_in()?, row)));
    let soonest = filling.min_by_key(|(seconds, _)| *seconds).filter(|(seconds, _)| *seconds <= HORIZON_SECONDS);
    let full_text = |(seconds, row)| format!("{} is full in {}", volume_label(world, row), rough_duration(seconds));
    if let Some((seconds @ ..=SOON_SECONDS, row)) = soonest {
        let text = full_text((seconds, row));
        let is_nearly_full = used_percent(row) >= Some(NEARLY_FULL);
        return Some((if is_nearly_full { Urgency::Danger } else { Urgency::NeedsAction }, text));
    }
    if let Some(row) = dir_rows(world).find(|row| row.state == LogDirState::Unknown || row.facts.space.is_none()) {
        let name = world.logs.dir_label(&row.facts.dir);
        return Some((Urgency::NeedsAction, format!("{name} cannot be read")));
    }
    let fullest = dir_rows(world).rev().max_by_key(|row| used_percent(row))?;
    let percent = used_percent(fullest)?;
    let is_only_volume = dir_rows(world).filter(|row| row.shares_with.is_none()).count() == 1;
    let usage = if is_only_volume && dir_rows(world).count() > 1 {
        format!("the shared disk is {percent}% full")
    } else {
        format!("{} is {percent}% full", volume_label(world, fullest))
    };
    if percent >= NEARLY_FULL {
        return Some((Urgency::Danger, usage));
    }
    let urgency = if percent >= WARNING_PERCENT { Urgency::NeedsAction } else { Urgency::Fine };
    Some((urgency, soonest.map_or(usage, full_text)))
}

/// Returns the log dir that most needs space.
pub(crate) fn fullest_dir(world: &World) -> Option<&Path> {
    let need = |row: &&VolumeRow| {
        let free = Reverse(row.facts.space.map(|space| space.free));
        (row.is_exhausted(), is_out_of_inodes(row), used_percent(row), free)
    };
    dir_rows(world).rev().max_by_key(need).map(|row| &*row.facts.dir)
}
