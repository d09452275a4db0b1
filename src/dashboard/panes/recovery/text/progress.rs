//! The headline, the status sentence and the count line of the Recovery pane.

use super::{Note, age, broker, current_startup, elapsed, loss_label, row_finding_label, status_urgency};
use crate::dashboard::panes::recovery::state::digest::{Digest, Tally};
use crate::dashboard::panes::recovery::state::progress::{Activity, Meter, slowest};
use crate::dashboard::state::boot::Boot;
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::logs::row::{LogId, LogRow};
use crate::dashboard::state::logs::status::Status;
use crate::dashboard::state::work::{Work, WorkKind};
use crate::dashboard::state::world::World;
use crate::engine::Phase;
use crate::observe::server_log::BootPhase;
use crate::present::facts::Presence;
use crate::present::prescan::crash_reads_text;
use crate::present::startup::status;
use crate::present::text;
use crate::present::urgency::Urgency;
use crate::terms::Timestamp;

/// Returns the fact for the corner of the frame.
pub(crate) fn headline(world: &World, digest: &Digest) -> Option<Note> {
    let note = |text: String, urgency| Some(Note::new("", text).with(urgency));
    if let Some(activity) = Activity::of(world) {
        return note(activity_headline(activity), Urgency::Busy);
    }
    let total = &digest.total;
    if let Some(loss) = world.logs.at_risk(&digest.undecided) {
        let amount = loss_label(loss).unwrap_or_else(|| "data".to_owned());
        let is_refetched = |id: &LogId| {
            let row = world.logs.row(*id);
            row.is_some_and(|row| world.logs.is_refetched(row))
        };
        if !digest.undecided.iter().all(is_refetched) {
            return note(format!("{amount} at risk"), Urgency::Danger);
        }
        if total.problems() + digest.host_problems <= digest.undecided.len() as u64 {
            return note(format!("{amount} to repair or refetch"), Urgency::Work);
        }
    }
    let startup = current_startup(world);
    if startup.is_some_and(|boot| !boot.is_up()) {
        return note("startup failed".to_owned(), Urgency::Danger);
    }
    if let problems @ 1.. = total.problems() + digest.host_problems {
        return note(text::plural(problems, "problem", "problems"), Urgency::Danger);
    }
    if let Some(boot) = startup {
        return match boot.report.catch_up.as_ref() {
            Some(seen) if seen.is_behind() => note("started, catching up".to_owned(), Urgency::Busy),
            _ => note(started_in(world), Urgency::Fine),
        };
    }
    let unread = total.count(Status::NotScanned) + total.count(Status::Skipped);
    let warnings = total.count(Status::Warning) + digest.host_warnings;
    match total.count(Status::ToTrim) {
        _ if total.partitions == 0 => None,
        // The cost of a crash shows the age of the saved scan.
        _ if unread == total.partitions && !world.logs.crash_costs().is_empty() => None,
        _ if unread == total.partitions => Some(Note::new("", "not scanned")),
        _ if unread > 0 => Some(Note::new("", format!("{} not scanned", text::count(unread)))),
        count @ 1.. => note(format!("{} to trim", text::count(count)), Urgency::Work),
        0 if warnings > 0 => note(text::plural(warnings, "warning", "warnings"), Urgency::Work),
        0 => note("no damage in what startup reads".to_owned(), Urgency::Fine),
    }
}

fn started_in(world: &World) -> String {
    let time = world.logs.rates.startup_ms().map(elapsed);
    time.map_or_else(|| "started".to_owned(), |time| format!("started in {time}"))
}

fn activity_headline(activity: Activity<'_>) -> String {
    let verb = match activity {
        Activity::Preflight(_) => "checking",
        Activity::Scan(work) | Activity::Apply(work) if work.stopping => return "stopping".into(),
        Activity::Scan(work) if work.kind == WorkKind::Verify => "verifying",
        Activity::Scan(_) => "scanning",
        Activity::Apply(_) => "applying",
        Activity::Startup(boot) if boot.report.phase == BootPhase::Loading => return "starting".into(),
        Activity::Startup(boot) => return status::phase(boot.report.phase).to_owned(),
    };
    match activity.total().seconds_left {
        Some(left) => format!("{verb}, about {} left", text::duration(left)),
        None => verb.to_owned(),
    }
}

/// Returns the parts of the count line: `371 OK`, `1 to trim`, `1 needs a decision`, `426 to go`.
pub(crate) fn counts(tally: &Tally) -> Vec<Note> {
    const LABELS: [(Status, &str, &str); 14] = [
        (Status::Ok, "OK", "OK"),
        (Status::ToTrim, "to trim", "to trim"),
        (Status::Trimmed, "trimmed", "trimmed"),
        (Status::ToChange, "to change", "to change"),
        (Status::Changed, "changed", "changed"),
        (Status::Warning, "with a warning", "with warnings"),
        (Status::NeedsDecision, "needs a decision", "need a decision"),
        (Status::Postponed, "postponed", "postponed"),
        (Status::CannotLoad, "cannot load", "cannot load"),
        (Status::Unreadable, "unreadable", "unreadable"),
        (Status::Lost, "with data loss", "with data loss"),
        (Status::Damaged, "damaged", "damaged"),
        (Status::NotScanned, "not scanned", "not scanned"),
        (Status::Skipped, "skipped", "skipped"),
    ];
    let part = |(status, one, many)| {
        let count = Some(tally.count(status)).filter(|&count| count > 0)?;
        Some(Note::new("", text::plural(count, one, many)).with(status_urgency(status)))
    };
    let mut parts: Vec<Note> = LABELS.into_iter().filter_map(part).collect();
    if let left @ 1.. = tally.count(Status::InProgress) + tally.count(Status::Waiting) {
        parts.push(Note::new("", format!("{} to go", text::count(left))));
    }
    parts
}

fn loss_verb(logs: &Logs, row: &LogRow) -> &'static str {
    if logs.is_refetched(row) { "refetch" } else { "lose" }
}

/// Returns the result of a partition in one table cell.
pub(crate) fn result(logs: &Logs, row: &LogRow, meter: Option<Meter>) -> String {
    if let (Status::ToTrim, Some(count)) = (row.status(), row.corrupt_records()) {
        return format!("Trim {}+ corrupt records", text::count(count));
    }
    match (row.status(), loss_label(logs.loss_of(row))) {
        (Status::NeedsDecision | Status::Postponed, Some(amount)) => {
            format!("Would {} {amount}", loss_verb(logs, row))
        }
        (Status::ToTrim, Some(amount)) => match row.worst().filter(|finding| finding.lost_bytes > 0) {
            Some(finding) => format!("Trim {amount}: {}", crate::present::recovery::code(finding.code)),
            None => format!("Trim {amount}"),
        },
        (Status::Lost | Status::Trimmed, _) if !row_finding_label(row).is_empty() => row_finding_label(row),
        (Status::Warning, _) if !super::row_finding_kind(row).is_empty() => super::row_finding_kind(row),
        (Status::InProgress, _) => match meter.map(|meter| (meter.seconds_left, meter.rate, meter.items)) {
            Some((Some(left), Some(rate), _)) => {
                format!("{}, {} left", text::rate(rate), text::duration(left))
            }
            Some((_, _, Some(segments))) => {
                let current = (segments.done + 1).min(segments.total);
                format!("Segment {current} of {}", text::count(segments.total))
            }
            _ => row.label().to_owned(),
        },
        _ => row.label().to_owned(),
    }
}

/// Names what will finish last, with the time left. That of a startup is in the verdict.
///
/// While partitions wait for a thread, those in progress do not decide the end, so it names a log dir.
pub(crate) fn slowest_text(world: &World, digest: &Digest) -> Option<String> {
    let (row, meter) = slowest(world, digest)?;
    let activity = Activity::of(world);
    let total = activity.and_then(|activity| activity.total().seconds_left);
    let name = if total.is_some() && digest.total.count(Status::Waiting) > 0 {
        if world.logs.dirs.len() <= 1 {
            return None;
        }
        let dirs = world.logs.dirs.iter();
        let times = dirs.filter_map(|dir| Some((activity?.dir(dir)?.seconds_left?, &dir.label)));
        times.max()?.1
    } else {
        &row.dir_name
    };
    if total.is_some() && matches!(activity, Some(Activity::Startup(_))) {
        return Some(format!("Slowest: {name}"));
    }
    let left = match (total.or(meter.seconds_left), meter.bytes) {
        (Some(left), _) => text::duration(left),
        (None, Some(bytes)) => text::bytes(bytes.total - bytes.done),
        (None, None) => return None,
    };
    Some(format!("Slowest: {name}, {left} left"))
}

/// Says what is going on or what happened last, most important sentence first.
pub(crate) fn status(world: &World, digest: &Digest, now: Timestamp) -> Vec<Note> {
    let plain = |text: String| Note::new("", text);
    let mut notes = Vec::new();
    match (Activity::of(world), current_startup(world)) {
        (Some(Activity::Scan(_)), _) if !is_stopped(world) => {
            let text = "Scanning at a limited rate, because the broker may be running.";
            notes.push(plain(text.to_owned()));
        }
        (Some(Activity::Preflight(_) | Activity::Scan(_)), _) => {}
        (Some(Activity::Apply(work)), _) => notes.push(plain(applying(work))),
        (_, Some(boot)) => notes.extend(startup(world, boot, digest)),
        (_, None) => {
            notes.extend(broker::last_job(world, now).map(|note| Note { label: "", ..note }));
            notes.extend(idle(world, digest, now));
        }
    }
    notes
}

fn is_stopped(world: &World) -> bool {
    matches!(world.presence(), Some(Presence::Down) | None)
}

fn applying(work: &Work) -> String {
    let progress = &work.progress;
    match progress.phase {
        Phase::Scanning if let (done, total @ 1..) = progress.bytes() => {
            format!("Reading the keys of compacted partitions: {}.", text::bytes_of(done, total))
        }
        Phase::Listing | Phase::Scanning | Phase::Checking => {
            "Checking locks, free space and permissions before the first change.".to_owned()
        }
        Phase::Applying => format!(
            "Applying the plan: {} of {} done.",
            text::count(progress.steps_done),
            text::plural(progress.steps_total, "file operation", "file operations")
        ),
        Phase::Syncing => "Syncing the changes to disk.".to_owned(),
        Phase::HandingOver | Phase::Ended => "Writing the checkpoints.".to_owned(),
    }
}

fn startup(world: &World, boot: &Boot, digest: &Digest) -> Vec<Note> {
    let report = &boot.report;
    let mut notes = Vec::new();
    match &report.end {
        Some(_) if boot.is_up() => {
            let read = report.progress.map(|progress| progress.bytes_total).filter(|&bytes| bytes > 0);
            let read = read.map(|bytes| format!(" and recovered {}", text::bytes(bytes)));
            let text = format!("Kafka {}{}.", started_in(world), read.unwrap_or_default());
            let trimmed = digest.total.count(Status::Trimmed);
            let (losses, urgency) = match boot.losses() {
                0 if trimmed == 0 => ("Its recovery reported no loss.".to_owned(), None),
                0 => {
                    let trimmed = text::plural(trimmed, "partition", "partitions");
                    (format!("It trimmed {trimmed}."), None)
                }
                count => {
                    let losses = text::plural(count, "data loss", "data losses");
                    (format!("It reported {losses}."), Some(Urgency::Danger))
                }
            };
            notes.push(Note::new("", format!("{text} {losses}")).with(urgency));
        }
        Some(_) => {
            let text = "The startup failed. Kafka repeats the whole recovery next time.";
            notes.push(Note::new("", text).with(Urgency::Danger));
        }
        None => {}
    }
    if let Some(seen) = report.catch_up.as_ref().filter(|seen| seen.is_behind()) {
        let text = format!("The broker is {}.", status::catch_up(seen, report.at));
        notes.insert(0, Note::new("", text).with(Urgency::Busy));
    }
    notes
}

fn idle(world: &World, digest: &Digest, now: Timestamp) -> Vec<Note> {
    let total = &digest.total;
    let plain = |text: String| Note::new("", text);
    if total.count(Status::NotScanned) > 0 {
        let reads = text::bytes(total.startup_bytes);
        let size = text::bytes(total.bytes);
        let cost = match world.presence() {
            _ if total.startup_bytes == 0 => None,
            Some(Presence::Running { .. }) => Some(format!("After a crash, Kafka would recover {reads} of {size}.")),
            _ => Some(format!("At startup, Kafka reads {reads} of {size}.")),
        };
        let hint = "Press S to scan for damage.".to_owned();
        let mut sentences: Vec<Note> = [hint].into_iter().chain(cost).map(plain).collect();
        if world.is_live() {
            sentences.reverse();
        }
        return sentences;
    }
    if let Some(text) = world.logs.report().and_then(|report| crash_reads_text(&report.saved_scan)) {
        return vec![plain(text)];
    }
    let scan = world.work.as_ref();
    let scan = scan.filter(|work| matches!(work.kind, WorkKind::Scan | WorkKind::Verify));
    // The progress also counts the bytes that a saved scan has spared.
    let has_read_all = world.logs.report().is_none_or(|report| !report.saved_scan.was_trusted());
    let text = match (scan.filter(|work| has_read_all && work.progress.bytes().0 > 0), world.logs.scanned_at()) {
        (Some(work), _) => {
            let rate = work.mean_rate().map(|rate| format!(" at {}", text::rate(rate)));
            format!(
                "Scanned {} in {}{}, {}.",
                text::bytes(work.progress.bytes().0),
                elapsed(work.at.0.saturating_sub(work.started.0)),
                rate.unwrap_or_default(),
                age(work.at, now)
            )
        }
        (None, Some(at)) => format!("Scanned {}.", age(at, now)),
        (None, None) => return Vec::new(),
    };
    vec![plain(text)]
}

/// Says why there are no partitions to show; `None` if there are some.
pub(crate) fn empty(world: &World, digest: &Digest) -> Option<Note> {
    if digest.total.partitions > 0 || world.booting().is_some() {
        return None;
    }
    Some(match (&world.list_error, world.listed) {
        (Some(cause), _) => {
            let text = format!("{} Press r to try again.", text::sentence(cause));
            Note::new("", text).with(Urgency::Danger)
        }
        (None, None) => Note::new("", "Listing the log dirs."),
        (None, Some(_)) if world.logs.dirs.is_empty() => {
            Note::new("", "No log dirs were found. Start krescue with --config or --log-dirs.")
        }
        (None, Some(_)) => Note::new("", "The log dirs have no partitions. Press r to list them again."),
    })
}
