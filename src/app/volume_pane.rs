//! The text of the Volumes pane, and of the volume problems in the verdict.

use crate::present::pressure::cause_text;
use crate::present::volumes::{self, FILLING_UP, Load, NEARLY_FULL, UNKNOWN, known};
use std::cmp::Reverse;
use std::path::Path;

use crate::log::{Finding, UsageKind};
use crate::plan::volumes::{DirProblem, DirState, Growth, GrowthSource, Pressure, SOON_SECONDS, VolumeRow};
use crate::terms::{Order, Timestamp};

use super::state::{State, Subject, UsageItem, UsageKey, World};
use crate::present::facts::Presence;
use crate::present::text;
use crate::present::urgency::Urgency;

/// A projection further ahead than this many seconds is not worth a headline.
const HORIZON_SECONDS: u64 = 30 * 86_400;
/// With fewer free inodes Kafka cannot create the files that it needs at startup.
const MIN_INODES: u64 = 16;

/// Returns the label of a log dir: the shortest end of its path that is unique.
pub fn label(world: &World, dir: &Path) -> String {
    let index = world.logs.dir_at(dir);
    if let Some(row) = index.and_then(|index| world.logs.dirs.get(index)) {
        return row.label.clone();
    }
    let name = dir.file_name().unwrap_or(dir.as_os_str());
    name.to_string_lossy().into_owned()
}

/// Returns one label for the log dirs that share the file system of `row`: `data1+data2`.
pub(crate) fn volume_label(world: &World, row: &VolumeRow) -> String {
    let first = row.shares_with.as_ref().unwrap_or(&row.facts.dir);
    let name = label(world, first);
    let others = rows(world).filter(|other| other.shares_with.as_ref() == Some(first));
    match others.collect::<Vec<_>>().as_slice() {
        [] => name,
        [other] => format!("{name}+{}", label(world, &other.facts.dir)),
        others => format!("{name}+{} more", others.len()),
    }
}

fn rows(world: &World) -> impl DoubleEndedIterator<Item = &VolumeRow> {
    world.volumes.iter().flat_map(|facts| &facts.report.rows)
}

fn free(row: &VolumeRow) -> String {
    known(row.facts.space.map(|space| space.free))
}

fn used_percent(row: &VolumeRow) -> Option<u64> {
    row.facts.space.map(|space| space.used_percent())
}

/// Returns when the volume is full at the rates of the last 10 minutes and the last 24 hours.
pub fn full_in(row: &VolumeRow) -> String {
    if row.is_exhausted() || row.full_in.contains(&Some(0)) {
        return "FULL".to_owned();
    }
    let times = row.full_in.iter().zip(row.growth).map(|pair| match pair {
        (Some(seconds), _) => span(*seconds),
        (None, Some(_)) => "never".to_owned(),
        (None, None) => UNKNOWN.to_owned(),
    });
    times.collect::<Vec<_>>().join(" / ")
}

/// Returns a duration in its largest unit: `3 h`.
pub(crate) fn span(seconds: u64) -> String {
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3600 => format!("{} min", seconds / 60),
        3600..172_800 => format!("{} h", seconds / 3600),
        172_800..63_072_000 => format!("{} days", seconds / 86_400),
        _ => format!("{} years", seconds / 31_536_000),
    }
}

/// Returns a change in size with its sign: `+18.0 GiB`.
pub(crate) fn signed_bytes(bytes: i64) -> String {
    let sign = if bytes < 0 { "-" } else { "+" };
    format!("{sign}{}", text::bytes(bytes.unsigned_abs()))
}

/// Returns a growth rate per hour: `+18.0 GiB/h`.
pub(crate) fn hourly(growth: Growth) -> String {
    format!("{}/h", signed_bytes(growth.bytes_per_s.saturating_mul(3600)))
}

/// Returns the growth rates of the last 10 minutes and the last 24 hours, with their sources.
pub fn rates(row: &VolumeRow) -> String {
    let [minutes, day] = row.growth.map(|growth| match growth {
        Some(it) if it.source == GrowthSource::Samples => format!("{} (measured)", hourly(it)),
        Some(it) => format!("{} (estimated from segments)", hourly(it)),
        None => UNKNOWN.to_owned(),
    });
    format!("Growth in the last 10 min: {minutes}. In the last 24 h: {day}.")
}

/// Returns what is known about the current load of the volume of `row`.
fn load(state: &State, row: &VolumeRow) -> Option<Load> {
    if state.shown().presence() == Some(&Presence::Down) {
        return Some(Load::BrokerStopped);
    }
    state.view.volumes.loads.of(row).map(Load::Measured)
}

/// Returns the causes that the last walk found on the volume of `row`, with the newest space and forecast.
pub(crate) fn pressure(state: &State, row: &VolumeRow) -> Option<Pressure> {
    let mut pressure = state.view.volumes.loads.pressure(row)?;
    if state.shown().presence() != Some(&Presence::Down) && !row.is_exhausted() {
        pressure.full_in = Projection::of(state, row).map(|it| it.seconds);
    }
    Some(pressure)
}

/// When a volume will be full.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Projection {
    pub(crate) seconds: u64,
    pub(crate) growth: Growth,
}

impl Projection {
    /// Projects the current load. A recording has no such readings, so its trend is projected.
    pub(crate) fn of(state: &State, row: &VolumeRow) -> Option<Self> {
        if state.setup.subject == Subject::Recording {
            return Self::of_trend(state.shown(), row);
        }
        let forecast = load(state, row)?.forecast()?;
        Some(Self {
            seconds: forecast.full_in.filter(|_| !row.is_exhausted())?,
            growth: Growth {
                bytes_per_s: i64::try_from(forecast.bytes_per_s).unwrap_or(i64::MAX),
                source: GrowthSource::Samples,
            },
        })
    }

    /// Returns the volume that is full first.
    pub(crate) fn soonest(state: &State) -> Option<(Self, &VolumeRow)> {
        let all = rows(state.shown()).filter_map(|row| Some((Self::of(state, row)?, row)));
        all.min_by_key(|(projection, _)| projection.seconds)
    }

    /// Projects the most recent of the long-term rates that fills the volume. A stopped broker writes nothing.
    ///
    /// An estimate from segments counts writes but not deletions, so it is used only while nothing is measured.
    fn of_trend(world: &World, row: &VolumeRow) -> Option<Self> {
        if world.presence() == Some(&Presence::Down) {
            return None;
        }
        let is_measured = |growth: &Growth| growth.source == GrowthSource::Samples;
        let has_measurement = row.growth.iter().flatten().any(is_measured);
        let project = |(seconds, growth): (Option<u64>, Option<Growth>)| {
            Some(Self {
                seconds: seconds.filter(|_| !row.is_exhausted())?,
                growth: growth.filter(|it| is_measured(it) || !has_measurement)?,
            })
        };
        row.full_in.into_iter().zip(row.growth).find_map(project)
    }

    /// Returns the time left, with "about" before an estimate.
    pub(crate) fn time(self) -> String {
        match self.growth.source {
            GrowthSource::Samples => text::duration(self.seconds),
            GrowthSource::Segments => format!("about {}", span(self.seconds)),
        }
    }

    pub(crate) fn is_soon(self) -> bool {
        self.seconds <= SOON_SECONDS
    }
}

/// Returns what fills a log dir, in one line.
pub fn fills(row: &VolumeRow) -> String {
    let stale = row.leftovers().allocated;
    format!(
        "topics {}, stale Kafka files {}, other files {}",
        text::bytes(row.kafka().saturating_sub(stale)),
        text::bytes(stale),
        known(row.foreign)
    )
}

/// Returns what an operator should know about an item besides its size.
pub fn item_note(item: &UsageItem) -> String {
    if let Some(note) = &item.note {
        return note.clone();
    }
    let segments = text::plural(item.segments, "segment", "segments");
    match &item.key {
        UsageKey::Kind(kind) => kind_note(*kind).to_owned(),
        UsageKey::Topic(_) => {
            let partitions = text::plural(item.logs, "partition", "partitions");
            format!("{partitions} with {segments} in this log dir.")
        }
        UsageKey::Log(_) => format!("{segments}."),
        UsageKey::Segment(_) if item.segments == 0 => "This segment has no .log file.".to_owned(),
        UsageKey::Segment(_) | UsageKey::File(_) | UsageKey::Entry(_) => String::new(),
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
pub(crate) fn remedy(row: &VolumeRow, finding: &Finding) -> Option<String> {
    if row.full_finding().as_ref() == Some(finding) {
        return Some("Press F to see what can be deleted, safest first.".to_owned());
    }
    Some(finding.next.clone()).filter(|next| !next.is_empty())
}

/// Returns since when and why a log dir is offline, or `None` if it is not.
pub fn state_line(row: &VolumeRow, now: Timestamp) -> Option<String> {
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
pub(crate) fn figures(state: &State, row: &VolumeRow) -> Vec<String> {
    let (facts, now) = (&row.facts, state.now);
    let mut lines = vec![format!("Path: {}", facts.dir.display())];
    lines.extend(state_line(row, now));
    if let (Some(kind), Some(source), Some(mount)) = (&facts.fs_type, &facts.source, &facts.mount_point) {
        let (mount, options) = (mount.display(), &facts.options);
        lines.push(format!("File system: {kind} on {source}, mounted at {mount} ({options})"));
    }
    if let Some((free, all)) = facts.space.and_then(|it| it.free_inodes.zip(it.inodes)) {
        let (free, all) = (text::count(free), text::count(all));
        lines.push(format!("Inodes: {free} of {all} are free."));
    }
    let contents = volumes::contents(row).into_iter();
    lines.extend(contents.map(|(size, what)| format!("On disk: {}, {what}.", text::bytes(size))));
    lines.push(format!("Other files on the volume: {}.", known(row.foreign)));
    lines.extend(volumes::growth(row, load(state, row)));
    let cause = pressure(state, row).map(|it| cause_text(&it));
    lines.extend(cause.filter(|it| !it.is_empty()));
    if row.sparse_indexes() > 0 {
        let sparse = text::bytes(row.sparse_indexes());
        lines.push(format!("Preallocated indexes look {sparse} larger in ls, but use no space for that."));
    }
    if row.takes_next {
        lines.push("Kafka will place the next new replica in this log dir.".to_owned());
    }
    lines
}

fn has_failed(row: &VolumeRow) -> bool {
    row.state > DirState::Cordoned && row.state != DirState::Unknown
}

fn is_out_of_inodes(row: &VolumeRow) -> bool {
    let free_inodes = row.facts.space.and_then(|space| space.free_inodes);
    free_inodes.is_some_and(|free| free < MIN_INODES)
}

/// Returns the condition of a log dir in a word or two, and how urgent it is.
pub(crate) fn condition(row: &VolumeRow) -> (Urgency, &'static str) {
    match row.state {
        state if has_failed(row) => (Urgency::Danger, state.label()),
        _ if row.is_exhausted() => (Urgency::Danger, "full"),
        _ if is_out_of_inodes(row) => (Urgency::Danger, "out of inodes"),
        DirState::Online => (Urgency::Fine, row.state.label()),
        state => (Urgency::Work, state.label()),
    }
}

/// Returns the worst condition among `rows`.
pub(crate) fn worst_condition<'a>(rows: impl Iterator<Item = &'a VolumeRow>) -> Option<(Urgency, &'static str)> {
    let worst = rows.max_by_key(|row| (condition(row).0 == Urgency::Danger, row.state));
    worst.map(condition)
}

/// Returns whether a log dir has a problem that freeing space does not solve.
pub(crate) fn needs_repair(row: &VolumeRow) -> bool {
    row.state > DirState::Cordoned || is_out_of_inodes(row)
}

/// Returns the most important fact about the volumes in a few words.
pub(crate) fn headline(state: &State) -> Option<(Urgency, String)> {
    let world = state.shown();
    let in_danger = rows(world).rev().filter(|row| condition(row).0 == Urgency::Danger);
    if let Some(row) = in_danger.max_by_key(|row| row.state) {
        let name = label(world, &row.facts.dir);
        return Some((Urgency::Danger, format!("{name} is {}", condition(row).1)));
    }
    if let Some((projection, row)) = Projection::soonest(state).filter(|it| it.0.is_soon()) {
        let text = format!("{} is full in {}", volume_label(world, row), projection.time());
        let is_nearly_full = used_percent(row) >= Some(NEARLY_FULL);
        return Some((if is_nearly_full { Urgency::Danger } else { Urgency::Work }, text));
    }
    if let Some(row) = rows(world).find(|it| it.state == DirState::Unknown || it.facts.space.is_none()) {
        let name = label(world, &row.facts.dir);
        return Some((Urgency::Work, format!("{name} cannot be read")));
    }
    let row = rows(world).rev().max_by_key(|row| used_percent(row))?;
    let percent = used_percent(row)?;
    let is_only_volume = rows(world).filter(|it| it.shares_with.is_none()).count() == 1;
    let usage = if is_only_volume && rows(world).count() > 1 {
        format!("the shared disk is {percent}% full")
    } else {
        format!("{} is {percent}% full", volume_label(world, row))
    };
    if percent >= NEARLY_FULL {
        return Some((Urgency::Danger, usage));
    }
    let trends = rows(world).filter_map(|row| Some((volumes::long_term(row)?, row)));
    let trend = trends.min_by_key(|(seconds, _)| *seconds);
    let is_stopped = world.presence() == Some(&Presence::Down);
    let trend = trend.filter(|(seconds, _)| *seconds <= HORIZON_SECONDS && !is_stopped);
    let trend = trend.map(|(seconds, row)| {
        let name = volume_label(world, row);
        format!("24 h trend: {name} is full in {}", span(seconds))
    });
    let urgency = (percent >= FILLING_UP).then_some(Urgency::Work);
    Some((urgency.unwrap_or(Urgency::Fine), trend.unwrap_or(usage)))
}

/// Returns the worst problem of the volumes: a failed log dir, a full volume, or one that will be full soon.
pub fn trouble(world: &World) -> Option<(Urgency, String)> {
    failed(world).or_else(|| full(world)).or_else(|| filling(world))
}

/// Returns which log dir failed worst, since when and why.
pub fn failed(world: &World) -> Option<(Urgency, String)> {
    let failed = || rows(world).filter(|row| has_failed(row));
    let worst = failed().max_by_key(|row| row.state)?;
    let cause = |problem: &DirProblem| match problem {
        DirProblem::Offline { since, cause } => {
            let since = since.map(|since| format!(" since {}", since.rfc3339()));
            let cause = cause.as_ref().map(|cause| format!(": {cause}"));
            Some(since.into_iter().chain(cause).collect())
        }
        DirProblem::Failing { errors, .. } => Some(format!(" with {errors} I/O errors")),
        DirProblem::Missing { cause } => Some(format!(": {cause}")),
        _ => None,
    };
    let cause: Option<String> = worst.facts.problems.iter().find_map(cause);
    let count = match failed().count() {
        1 => String::new(),
        count => format!(" ({count} of {} log dirs failed)", rows(world).count()),
    };
    let (name, state) = (label(world, &worst.facts.dir), worst.state.label());
    let text = format!("{name} is {state}{}{count}", cause.unwrap_or_default());
    Some((Urgency::Danger, text))
}

/// Returns which volume has no space or no inodes left for the broker.
pub fn full(world: &World) -> Option<(Urgency, String)> {
    let row = rows(world).find(|row| row.is_exhausted() || is_out_of_inodes(row))?;
    let name = label(world, &row.facts.dir);
    let text = if row.is_exhausted() {
        format!("{name} is full ({} free)", free(row))
    } else {
        format!("{name} is out of inodes")
    };
    Some((Urgency::Danger, text))
}

/// Returns which volume will be full within a day at the rate of the last 10 minutes.
fn filling(world: &World) -> Option<(Urgency, String)> {
    let trends = rows(world).filter_map(|row| Some((Projection::of_trend(world, row)?, row)));
    let (projection, row) = trends.min_by_key(|(projection, _)| projection.seconds)?;
    let is_current = row.full_in[0] == Some(projection.seconds);
    (is_current && projection.is_soon()).then(|| {
        let text = format!(
            "{} will be full in {} ({} free, {})",
            volume_label(world, row),
            span(projection.seconds),
            free(row),
            hourly(projection.growth)
        );
        (Urgency::Work, text)
    })
}

/// Returns the free share of the fullest volume: `24% free on the fullest volume`.
pub fn fullest(world: &World) -> Option<String> {
    let free = 100_u64.saturating_sub(rows(world).filter_map(used_percent).max()?);
    Some(format!("{free}% free on the fullest volume"))
}

/// Returns the log dir that most needs space.
pub(crate) fn fullest_dir(world: &World) -> Option<&Path> {
    let need = |row: &&VolumeRow| {
        let free = Reverse(row.facts.space.map(|space| space.free));
        (row.is_exhausted(), is_out_of_inodes(row), used_percent(row), free)
    };
    rows(world).rev().max_by_key(need).map(|row| &*row.facts.dir)
}

/// Returns one line for each of the `most` worst log dirs, and a line that counts the rest.
pub fn summary(world: &World, most: usize) -> Vec<(Urgency, String)> {
    let mut rows: Vec<&VolumeRow> = rows(world).collect();
    rows.order_by_key(|row| Reverse((row.state, row.is_exhausted(), used_percent(row))));
    let line = |row: &&VolumeRow| {
        let (urgency, condition) = condition(row);
        let name = label(world, &row.facts.dir);
        let total = known(row.facts.space.map(|space| space.total));
        (urgency, format!("{name} is {condition}: {} of {total} free", free(row)))
    };
    let mut lines: Vec<(Urgency, String)> = rows.iter().take(most).map(line).collect();
    if rows.len() > most {
        let more = text::plural((rows.len() - most) as u64, "more log dir", "more log dirs");
        lines.push((Urgency::Fine, format!("and {more}")));
    }
    lines
}
