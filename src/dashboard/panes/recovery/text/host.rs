//! The text of the Recovery pane about the whole host: the headline, the status sentence, the count line, and the facts
//! about the broker, its startups and the last job.

use super::{
    LabelledNote, current_startup, elapsed, loss_label, row_finding_kind, row_finding_label, severity_urgency,
    status_urgency,
};
use crate::check::crash_loop::{OfflineReads, while_down};
use crate::check::verdict::{Label, Urgency};
use crate::dashboard::panes::recovery::state::progress::{Activity, Meter, slowest};
use crate::dashboard::panes::recovery::state::{Digest, PartitionTally, RecoveryPage};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::logs::row::{LogId, PartitionRow};
use crate::dashboard::state::logs::status::RowStatus;
use crate::dashboard::state::startup::WatchedStartup;
use crate::dashboard::state::work::{RunningWork, WorkKind};
use crate::dashboard::state::world::{FinishedJob, World};
use crate::dashboard::verdict::HostVerdict;
use crate::engine::{JobOutcome, Phase};
use crate::observe::StartupHistory;
use crate::observe::server_log::{StartupEnd, StartupPhase};
use crate::plan::StopState;
use crate::plan::loss::Count;
use crate::present::account::count_text;
use crate::present::command_line::short_hash;
use crate::present::confirm::PlanSummary;
use crate::present::facts::{BrokerFacts, BrokerRunState};
use crate::present::metadata::recorded_quorum;
use crate::present::prescan::crash_reads_text;
use crate::present::recovery::{self, hand_over};
use crate::present::startup::last_stop::kill_risks;
use crate::present::startup::{progress, remedy};
use crate::present::text::{self, sentence};
use crate::terms::Timestamp;

/// A startup can report thousands of errors. The Log pane has the rest.
const MAX_EVENTS: usize = 20;

/// Returns the most urgent fact for the corner of the frame. In order, that is work in progress, records at risk, a
/// failed startup, other problems, a finished startup, and the result of the scan.
pub(crate) fn headline(world: &World, digest: &Digest) -> Option<LabelledNote> {
    let note = |text: String, urgency| Some(LabelledNote::plain(text).with(urgency));
    if let Some(activity) = Activity::of(world) {
        return note(activity_headline(activity), Urgency::Busy);
    }
    let total = &digest.total;
    if let Some(loss) = world.logs.at_risk(&digest.undecided) {
        let amount = loss_label(loss).unwrap_or_else(|| "data".to_owned());
        let is_refetched = |id: &LogId| world.logs.row(*id).is_some_and(|row| world.logs.is_refetched(row));
        if !digest.undecided.iter().all(is_refetched) {
            return note(format!("{amount} at risk"), Urgency::Danger);
        }
        if total.problems() + digest.host_problems <= digest.undecided.len() as u64 {
            return note(format!("{amount} to repair or refetch"), Urgency::Work);
        }
    }
    let startup = current_startup(world);
    if startup.is_some_and(|startup| !startup.is_up()) {
        return note("startup failed".to_owned(), Urgency::Danger);
    }
    if let problems @ 1.. = total.problems() + digest.host_problems {
        return note(text::plural(problems, "problem", "problems"), Urgency::Danger);
    }
    if let Some(startup) = startup {
        return match startup.report.catch_up.as_ref() {
            Some(seen) if seen.is_behind() => note("started, catching up".to_owned(), Urgency::Busy),
            _ => note(started_in(world), Urgency::Fine),
        };
    }
    let unread = total.count(RowStatus::NotScanned) + total.count(RowStatus::Skipped);
    let warnings = total.count(RowStatus::Warning) + digest.host_warnings;
    match total.count(RowStatus::ToTrim) {
        _ if total.partitions == 0 => None,
        // The box about recovery after a crash already shows the age of the saved scan, so "not scanned" is left out.
        _ if unread == total.partitions && !world.logs.check.crash_costs.is_empty() => None,
        _ if unread == total.partitions => Some(LabelledNote::plain("not scanned")),
        _ if unread > 0 => Some(LabelledNote::plain(format!("{} not scanned", text::count(unread)))),
        count @ 1.. => note(format!("{} to trim", text::count(count)), Urgency::Work),
        0 if warnings > 0 => note(text::plural(warnings, "warning", "warnings"), Urgency::Work),
        0 => note("no damage in what startup reads".to_owned(), Urgency::Fine),
    }
}

fn started_in(world: &World) -> String {
    let time = world.logs.rates.startup_ms.map(elapsed);
    time.map_or_else(|| "started".to_owned(), |time| format!("started in {time}"))
}

fn activity_headline(activity: Activity<'_>) -> String {
    let verb = match activity {
        Activity::Scan(work) | Activity::Apply(work) if work.stopping => return "stopping".into(),
        Activity::Scan(work) if work.kind == WorkKind::Verify => "verifying",
        Activity::Scan(_) => "scanning",
        Activity::Apply(_) => "applying",
        Activity::Startup(startup) if startup.report.phase == StartupPhase::Loading => return "starting".into(),
        Activity::Startup(startup) => return progress::phase(startup.report.phase).to_owned(),
    };
    match activity.total().seconds_left {
        Some(left) => format!("{verb}, about {} left", text::duration(left)),
        None => verb.to_owned(),
    }
}

/// Returns the parts of the count line: `371 OK`, `1 to trim`, `1 needs a decision`, `426 to go`.
pub(crate) fn counts(tally: &PartitionTally) -> Vec<LabelledNote> {
    const LABELS: [(RowStatus, &str, &str); 14] = [
        (RowStatus::Ok, "OK", "OK"),
        (RowStatus::ToTrim, "to trim", "to trim"),
        (RowStatus::Trimmed, "trimmed", "trimmed"),
        (RowStatus::ToChange, "to change", "to change"),
        (RowStatus::Changed, "changed", "changed"),
        (RowStatus::Warning, "with a warning", "with warnings"),
        (RowStatus::NeedsDecision, "needs a decision", "need a decision"),
        (RowStatus::Postponed, "postponed", "postponed"),
        (RowStatus::CannotLoad, "cannot load", "cannot load"),
        (RowStatus::Unreadable, "unreadable", "unreadable"),
        (RowStatus::Lost, "with data loss", "with data loss"),
        (RowStatus::Damaged, "damaged", "damaged"),
        (RowStatus::NotScanned, "not scanned", "not scanned"),
        (RowStatus::Skipped, "skipped", "skipped"),
    ];
    let part = |(status, one, many)| {
        let count = Some(tally.count(status)).filter(|&count| count > 0)?;
        Some(LabelledNote::plain(text::plural(count, one, many)).with(status_urgency(status)))
    };
    let mut parts: Vec<LabelledNote> = LABELS.into_iter().filter_map(part).collect();
    if let left @ 1.. = tally.count(RowStatus::InProgress) + tally.count(RowStatus::Waiting) {
        parts.push(LabelledNote::plain(format!("{} to go", text::count(left))));
    }
    parts
}

/// Returns the result of a partition in one table cell.
pub(crate) fn result(logs: &Logs, row: &PartitionRow, meter: Option<Meter>) -> String {
    if let (RowStatus::ToTrim, Some(count)) = (row.status(), row.corrupt_records()) {
        return format!("Trim {}+ corrupt records", text::count(count));
    }
    match (row.status(), loss_label(logs.loss_of(row))) {
        (RowStatus::NeedsDecision | RowStatus::Postponed, Some(amount)) => {
            let verb = if logs.is_refetched(row) { "refetch" } else { "lose" };
            format!("Would {verb} {amount}")
        }
        (RowStatus::ToTrim, Some(amount)) => match row.worst().filter(|finding| finding.lost_bytes > 0) {
            Some(finding) => format!("Trim {amount}: {}", recovery::code(finding.code)),
            None => format!("Trim {amount}"),
        },
        (RowStatus::Lost | RowStatus::Trimmed, _) if !row_finding_label(row).is_empty() => row_finding_label(row),
        (RowStatus::Warning, _) if !row_finding_kind(row).is_empty() => row_finding_kind(row),
        (RowStatus::InProgress, _) => match meter.map(|meter| (meter.seconds_left, meter.rate, meter.items)) {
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

/// Returns a text such as "Slowest: orders-1, 2 min left". During a startup, the header has the time instead.
///
/// While partitions wait for a thread, those in progress do not decide the end, so it names a log dir.
pub(crate) fn slowest_text(world: &World, digest: &Digest) -> Option<String> {
    let (row, meter) = slowest(world, digest)?;
    let activity = Activity::of(world);
    let total = activity.and_then(|activity| activity.total().seconds_left);
    let name = if total.is_some() && digest.total.count(RowStatus::Waiting) > 0 {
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
pub(crate) fn status(world: &World, digest: &Digest, now: Timestamp) -> Vec<LabelledNote> {
    let mut notes = Vec::new();
    match (Activity::of(world), current_startup(world)) {
        (Some(Activity::Scan(_)), _) if world.may_be_running() => {
            notes.push(LabelledNote::plain("Scanning at a limited rate, because the broker may be running."));
        }
        (Some(Activity::Scan(_)), _) => {}
        (Some(Activity::Apply(work)), _) => notes.push(LabelledNote::plain(applying(work))),
        (_, Some(startup)) => notes.extend(startup_notes(world, startup, digest)),
        (_, None) => {
            notes.extend(last_job(world, now).map(|note| LabelledNote { label: "", ..note }));
            notes.extend(idle(world, digest, now));
        }
    }
    notes
}

fn applying(work: &RunningWork) -> String {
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

fn startup_notes(world: &World, startup: &WatchedStartup, digest: &Digest) -> Vec<LabelledNote> {
    let report = &startup.report;
    let mut notes = Vec::new();
    match &report.end {
        Some(_) if startup.is_up() => {
            let read = report.progress.map(|progress| progress.bytes_total).filter(|&bytes| bytes > 0);
            let read = read.map(|bytes| format!(" and recovered {}", text::bytes(bytes)));
            let text = format!("Kafka {}{}.", started_in(world), read.unwrap_or_default());
            let trimmed = digest.total.count(RowStatus::Trimmed);
            let (losses, urgency) = match startup.losses() {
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
            notes.push(LabelledNote::plain(format!("{text} {losses}")).with(urgency));
        }
        Some(_) => {
            let text = "The startup failed. Kafka repeats the whole recovery next time.";
            notes.push(LabelledNote::plain(text).with(Urgency::Danger));
        }
        None => {}
    }
    if let Some(seen) = report.catch_up.as_ref().filter(|seen| seen.is_behind()) {
        let text = format!("The broker is {}.", progress::catch_up(seen, report.at));
        notes.insert(0, LabelledNote::plain(text).with(Urgency::Busy));
    }
    notes
}

/// Describes the host while nothing runs: what a recovery would read if partitions are unscanned, or else the last
/// scan.
fn idle(world: &World, digest: &Digest, now: Timestamp) -> Vec<LabelledNote> {
    let total = &digest.total;
    if total.count(RowStatus::NotScanned) > 0 {
        let reads = text::bytes(total.startup_bytes);
        let size = text::bytes(total.bytes);
        let cost = match total.startup_bytes {
            0 => None,
            _ if world.is_broker_running() => Some(format!("After a crash, Kafka would recover {reads} of {size}.")),
            _ => Some(format!("At startup, Kafka reads {reads} of {size}.")),
        };
        let hint = "Press S to scan for damage.".to_owned();
        let mut sentences: Vec<LabelledNote> = [hint].into_iter().chain(cost).map(LabelledNote::plain).collect();
        if world.is_live() {
            sentences.reverse();
        }
        return sentences;
    }
    if let Some(text) = world.logs.report().and_then(|report| crash_reads_text(&report.saved_scan)) {
        return vec![LabelledNote::plain(text)];
    }
    let scan = world.work.as_ref();
    let scan = scan.filter(|work| matches!(work.kind, WorkKind::Scan | WorkKind::Verify));
    // Give the size and the rate only if no saved result was reused, because the progress also counts reused bytes.
    let has_read_all = world.logs.report().is_none_or(|report| !report.saved_scan.was_trusted());
    let text = match (scan.filter(|work| has_read_all && work.progress.bytes().0 > 0), world.logs.scanned_at) {
        (Some(work), _) => {
            let rate = work.mean_rate().map(|rate| format!(" at {}", text::rate(rate)));
            format!(
                "Scanned {} in {}{}, {}.",
                text::bytes(work.progress.bytes().0),
                elapsed(work.at.0.saturating_sub(work.started.0)),
                rate.unwrap_or_default(),
                text::recent_age(work.at, now)
            )
        }
        (None, Some(at)) => format!("Scanned {}.", text::recent_age(at, now)),
        (None, None) => return Vec::new(),
    };
    vec![LabelledNote::plain(text)]
}

/// Says why there are no partitions to show; `None` if there are some.
pub(crate) fn empty(world: &World, digest: &Digest) -> Option<LabelledNote> {
    if digest.total.partitions > 0 || world.is_starting().is_some() {
        return None;
    }
    Some(match (&world.list_error, world.listed) {
        (Some(cause), _) => {
            let text = format!("{} Press r to try again.", sentence(cause));
            LabelledNote::plain(text).with(Urgency::Danger)
        }
        (None, None) => LabelledNote::plain("Listing the log dirs."),
        (None, Some(_)) if world.logs.dirs.is_empty() => {
            LabelledNote::plain("No log dirs were found. Start krescue with --config or --log-dirs.")
        }
        (None, Some(_)) => LabelledNote::plain("The log dirs have no partitions. Press r to list them again."),
    })
}

/// Returns what threatens the current startup or ended the earlier ones, most urgent first.
pub(crate) fn startup_alerts(state: &State) -> Vec<LabelledNote> {
    let world = state.shown();
    let mut notes = Vec::new();
    let watched = world.startup.as_ref();
    if let Some(startup) = watched {
        if let Some(next) = startup.once.troubles.iter().find_map(remedy::urgent) {
            let text = format!("METADATA LOG DAMAGED. {}", sentence(next));
            notes.push(LabelledNote::new("Act now", text).with(Urgency::Danger));
        }
        match &startup.report.end {
            None => notes.extend(risks(state, startup)),
            Some(StartupEnd::Up) => {}
            Some(end) => {
                notes.extend(failure(state, end, &progress::ended_by(end, startup.report.kernel_kill.as_ref())));
            }
        }
        notes.extend(events(startup));
    }
    if let Some(history) = world.failed_startups() {
        let looping = while_down(history).map(|text| LabelledNote::new("Startups", sentence(&text)));
        notes.extend(looping.map(|note| note.with(Urgency::Danger)));
        if watched.is_none_or(WatchedStartup::is_up)
            && let Some(last) = history.failed.last()
        {
            notes.extend(failure(state, &last.end, &progress::ended(&last.end)));
        }
        notes.extend(kill_risk_notes(history));
    }
    notes
}

fn failure(state: &State, end: &StartupEnd, description: &str) -> Vec<LabelledNote> {
    let mut notes = vec![LabelledNote::new("Failed", sentence(description)).with(Urgency::Danger)];
    if let StartupEnd::Died { cause } = end {
        if state.has_kafka_log_tab() {
            notes.push(LabelledNote::new("Log", "Press 8 to see this error in Kafka's log."));
        }
        notes.extend(remedy::remedy(cause).map(|text| LabelledNote::new("Fix", sentence(text))));
    }
    notes
}

/// Returns the warnings about a startup in progress: what may kill it and when, a crash loop, and the first retention
/// pass.
fn risks(state: &State, startup: &WatchedStartup) -> Vec<LabelledNote> {
    let check = state.shown().logs.startup_check();
    let bytes = check.and_then(|check| check.offline_read_bytes);
    let forecast = startup.forecast(OfflineReads { rate: state.shown().measured_rate, bytes });
    let mut notes = Vec::new();
    let certain = forecast.killed.map(|text| (text, "Will", Urgency::Danger));
    let possible = forecast.limit.map(|text| (text, "May", Urgency::Work));
    if let Some((kill, verb, urgency)) = certain.or(possible) {
        let at = text::clock(kill.at, &state.setup.zone);
        let text = format!("{verb} be killed at {at} by {}.", kill.who);
        notes.push(LabelledNote::new("Danger", text).with(urgency));
        notes.push(LabelledNote::new("Fix", format!("Raise {}.", kill.raise)));
    }
    let is_allowed = check.is_none_or(|check| check.hazard_at(&startup.report).is_none());
    if is_allowed && let Some(advice) = forecast.advice {
        notes.push(LabelledNote::new("Advice", sentence(&advice)));
    }
    let looping = forecast.crash_loop.map(|text| LabelledNote::new("Startups", sentence(&text)));
    notes.extend(looping.map(|note| note.with(Urgency::Danger)));
    let pass = startup.report.first_pass.as_ref().and_then(progress::first_pass);
    notes.extend(pass.map(|text| LabelledNote::new("Retention", sentence(&text)).with(Urgency::Work)));
    notes.extend(kill_risk_notes(&startup.history));
    notes
}

fn kill_risk_notes(history: &StartupHistory) -> Vec<LabelledNote> {
    let risk = |text: &String| LabelledNote::new("Kill risk", sentence(text)).with(Urgency::Work);
    let mut notes: Vec<LabelledNote> = kill_risks(history).iter().map(risk).collect();
    let unseen = &history.supervision.unseen;
    if !unseen.is_empty() {
        let text = format!("krescue could not read {}.", unseen.join("; "));
        notes.push(LabelledNote::new("Unknown", text));
    }
    notes
}

/// Returns the events of a startup that belong to no row of the table.
fn events(startup: &WatchedStartup) -> Vec<LabelledNote> {
    let mut notes = Vec::new();
    let of_host = startup.troubles.iter().filter(|event| event.log.is_none());
    for event in of_host.clone().take(MAX_EVENTS) {
        let name = event.description.partition.as_ref().map(|partition| format!("{partition}: "));
        let text = format!("{}{}", name.unwrap_or_default(), sentence(&event.description.text));
        notes.push(LabelledNote::new("Event", text).with(severity_urgency(event.severity)));
        if !event.description.next.is_empty() {
            notes.push(LabelledNote::new("Fix", sentence(event.description.next)));
        }
    }
    if let more @ 1.. = of_host.count().saturating_sub(MAX_EVENTS) {
        let more = text::plural(more as u64, "more event", "more events");
        notes.push(LabelledNote::new("Event", format!("Press 7 for {more}.")));
    }
    notes
}

/// Describes the last job: how it ended, how long it took and what it removed.
pub(crate) fn last_job(world: &World, now: Timestamp) -> Option<LabelledNote> {
    let ended = world.ended.as_ref()?;
    let when = text::recent_age(ended.at, now);
    let (text, urgency) = match &ended.outcome {
        JobOutcome::Done => (applied(world, ended, &when), Urgency::Fine),
        JobOutcome::DoneButLeft { left } => {
            let left = text::plural(*left, "partition was", "partitions were");
            let done = applied(world, ended, &when);
            (format!("{done} {left} left unchanged."), Urgency::Work)
        }
        JobOutcome::Refused { cause } => {
            (format!("The last job was refused {when} and changed nothing. {}", sentence(cause)), Urgency::Work)
        }
        JobOutcome::Stopped => (format!("The last job was stopped {when}, before it finished."), Urgency::Work),
        JobOutcome::Failed { cause } => (format!("The last job failed {when}. {}", sentence(cause)), Urgency::Danger),
    };
    Some(LabelledNote::new("Last job", text).with(urgency))
}

fn applied(world: &World, ended: &FinishedJob, when: &str) -> String {
    let time = world.logs.rates.job_ms(&ended.job);
    let time = time.map_or_default(|ms| format!(" in {}", elapsed(ms)));
    let Some(did) = ended.did else {
        return format!("A job of another session finished {when}.");
    };
    let plan = world.plan.as_ref().filter(|shown| shown.applied);
    let is_undo = plan.is_some_and(|shown| shown.plan.undoes.is_some());
    let outside = plan.iter().flat_map(|shown| shown.plan.partitions());
    let outside = outside.filter(|log| log.is_outside() && !log.steps.is_empty()).count() as u64;
    let changed = text::plural(did.changed.saturating_sub(outside), "partition", "partitions");
    if !is_undo && outside > 0 && outside >= did.changed {
        return format!("Removed files that are not Kafka's{time}, {when}.");
    }
    let effect =
        if is_undo { "Restored the files from the backup.".to_owned() } else { job_effect(world, &ended.job, &did) };
    format!("Changed {changed}{time}, {when}. {effect}")
}

/// Says what a job moved away, deleted and trimmed. A partition that Kafka refetches is not a loss.
pub(crate) fn job_effect(world: &World, job: &str, did: &PlanSummary) -> String {
    let moved = world.logs.rates.quarantined(job);
    let moved_bytes = moved.iter().map(|file| file.1).fold(0, u64::saturating_add);
    let size = text::bytes(moved_bytes);
    let mut parts = Vec::new();
    match moved {
        [] => {}
        [(name, _)] => parts.push(format!("Moved {name} ({size}) to the quarantine; Kafka refetches it.")),
        _ => parts.push(format!("Moved {} partitions ({size}) to the quarantine; Kafka refetches them.", moved.len())),
    }
    let deleted = did.lost_bytes.saturating_sub(moved_bytes);
    match (did.lost_records, deleted, did.cut_bytes.saturating_sub(moved_bytes)) {
        (Some(records @ 1..), ..) => {
            let count = world.logs.rates.deleted;
            let records = count_text(count.unwrap_or(Count::Exact(records)));
            parts.push(format!("Deleted {records}."));
        }
        (_, 1.., _) => parts.push(format!("Deleted {} of records.", text::bytes(deleted))),
        (_, 0, 0) if parts.is_empty() => parts.push("No records were removed.".to_owned()),
        (_, 0, 0) => {}
        (_, 0, _) if did.freed_bytes > 0 => parts.push(format!("Freed {}.", text::bytes(did.freed_bytes))),
        (_, 0, bytes) => parts.push(format!("Trimmed {}.", text::bytes(bytes))),
    }
    parts.join(" ")
}

/// Returns the identity of the broker, the state of its log dirs, the last job and the metadata.
pub(crate) fn broker_facts(state: &State) -> Vec<LabelledNote> {
    let world = state.shown();
    let Some(broker) = &world.broker else {
        return vec![LabelledNote::plain("No broker is open yet.")];
    };
    let mut notes = Vec::new();
    if let Some(startup) = current_startup(world).filter(|startup| startup.goes_on()) {
        notes.extend(startup_facts(state, startup));
    }
    notes.extend(job_facts(world, state.now));
    notes.extend(identity(broker, world.logs.node_kind.is_controller()));
    for dir in &world.logs.dirs {
        let stop = match dir.stop {
            _ if world.is_offline(&dir.path) => "offline",
            _ if world.is_broker_running() => "in use",
            Some(StopState::Clean) if world.logs.has_own_marker(&dir.path) => "recovered",
            Some(StopState::Clean) => "clean shutdown",
            Some(StopState::Unclean) => "unclean shutdown",
            None => "unreadable",
        };
        notes.push(LabelledNote::new("Log dir", format!("{} ({stop})", dir.path.display())));
    }
    let rate = world.measured_rate.map(text::rate);
    notes.extend(rate.map(|rate| LabelledNote::new("Read rate", format!("{rate}, measured on this host"))));
    for line in &broker.metadata {
        notes.push(match recorded_quorum(line) {
            Some(quorum) => LabelledNote::new("Quorum", quorum),
            None => LabelledNote::new("Metadata", sentence(line)),
        });
    }
    notes
}

fn startup_facts(state: &State, startup: &WatchedStartup) -> Vec<LabelledNote> {
    let report = &startup.report;
    let zone = &state.setup.zone;
    let mut notes = Vec::new();
    let left = report.progress.and_then(|progress| progress.left);
    // The header already has the time left of a startup, so this longer form is then shown only on the Broker page.
    let is_wanted = state.view.table.page == Some(RecoveryPage::Broker) || !HostVerdict::of(state).is(Label::Starting);
    if is_wanted
        && startup.has_logs_to_load()
        && let Some(left) = left
    {
        notes.push(LabelledNote::new("Time left", sentence(&progress::end(left, report.at, zone))));
    }
    if let Some(began) = report.began {
        let text = format!("{}, {}", text::clock(began, zone), text::recent_age(began, state.now));
        notes.push(LabelledNote::new("Started", text));
    }
    if !report.sources.is_empty() {
        notes.push(LabelledNote::new("Sources", progress::sources(report, state.now)));
    }
    notes
}

fn job_facts(world: &World, now: Timestamp) -> Vec<LabelledNote> {
    let mut notes = Vec::new();
    if let Some(WorkKind::Apply { job, plan }) = world.running().map(|work| &work.kind) {
        notes.push(LabelledNote::new("Job", format!("{job}, plan {}", short_hash(plan))));
    } else if let Some(shown) = world.plan.as_ref().filter(|shown| !shown.applied) {
        let hash = short_hash(&shown.hash);
        let made = text::recent_age(shown.made, now);
        notes.push(LabelledNote::new("Plan", format!("{hash}, made {made}, not applied")));
    }
    notes.extend(last_job(world, now));
    let Some(ended) = &world.ended else {
        return notes;
    };
    let was_refused = matches!(ended.outcome, JobOutcome::Refused { .. });
    if !was_refused && let Some(path) = ended.quarantine.as_ref() {
        notes.push(LabelledNote::new("Backup", format!("Saved in {}", path.display())));
    }
    if ended.outcome == JobOutcome::Done
        && let Some(after) = ended.hand_over
    {
        notes.push(LabelledNote::new("Startup", sentence(hand_over(after))));
    }
    notes
}

fn identity(broker: &BrokerFacts, is_controller: bool) -> Vec<LabelledNote> {
    let unknown = || "unknown".to_owned();
    let node = broker.node_id.map_or_else(unknown, |id| id.to_string());
    let process = match &broker.broker_state {
        BrokerRunState::Down => "stopped".to_owned(),
        BrokerRunState::Running { pid: Some(pid) } => format!("running (pid {pid})"),
        BrokerRunState::Running { pid: None } => "running (its lock is held)".to_owned(),
        BrokerRunState::Unknown { why } => format!("may be running: {why}"),
    };
    let config = broker.config.as_ref().map(|path| path.display().to_string());
    let config = config.unwrap_or_else(|| "None. The log dirs come from --log-dirs.".to_owned());
    let mut notes = vec![
        if is_controller {
            LabelledNote::new("Node", format!("Controller {node}, {process}"))
        } else {
            LabelledNote::new("Broker", format!("{node}, {process}"))
        },
        LabelledNote::new("Cluster", broker.cluster_id.clone().unwrap_or_else(unknown)),
        LabelledNote::new("Kafka", format!("{} ({})", broker.version, broker.version_source)),
        LabelledNote::new("Config", config),
    ];
    if let Some(supervisor) = &broker.supervisor {
        notes.push(LabelledNote::new("Keep down", supervisor.hold.clone()).with(Urgency::Work));
        notes.push(LabelledNote::new("Release", supervisor.release.clone()));
    }
    notes
}
