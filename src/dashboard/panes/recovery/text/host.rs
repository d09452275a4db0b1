//! The text of the Recovery pane about the whole host: the headline, the status sentence, the count line, and the facts
//! about the broker, its startups and the last job. A *job* is the process that applies one of krescue's plans. The
//! *digest* has the sums of all partitions. The *check* is krescue's diagnosis of the host.

use super::{
    LabelledNote, current_startup, elapsed_text, loss_label, row_finding_label, severity_urgency,
    short_row_finding_label, status_urgency,
};
use crate::check::crash_loop::{OfflineReads, labeled_loop_while_down};
use crate::check::verdict::{Urgency, VerdictLabel};
use crate::dashboard::panes::recovery::state::progress::{PartitionActivity, ProgressMeter, slowest_partition};
use crate::dashboard::panes::recovery::state::{HostDigest, PartitionTally, RecoveryPage};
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
use crate::present::recovery::{self, hand_over_text};
use crate::present::startup::last_stop::kill_risks;
use crate::present::startup::{progress, remedy};
use crate::present::text::{self, sentence};
use crate::terms::Timestamp;

/// A startup can report thousands of errors. The Log pane has the rest.
const MAX_EVENTS: usize = 20;

/// Returns the most urgent fact for the corner of the frame. In order, that is work in progress, records at risk, a
/// failed startup, other problems, a finished startup, and the result of the scan.
pub(crate) fn headline(world: &World, digest: &HostDigest) -> Option<LabelledNote> {
    let note = |text: String, urgency| Some(LabelledNote::plain(text).with_urgency(urgency));
    if let Some(activity) = PartitionActivity::current(world) {
        return note(activity_headline(activity), Urgency::InProgress);
    }
    let problems = digest.total.problem_count() + digest.host_problems;
    if let Some(loss) = world.logs.loss_at_risk(&digest.needing_decision) {
        let amount = loss_label(loss).unwrap_or_else(|| "data".to_owned());
        // Records that Kafka refetches from the leader are not at risk, so any other problem is more urgent.
        let is_refetched = |id: &LogId| world.logs.row(*id).is_some_and(|row| world.logs.is_refetched(row));
        if !digest.needing_decision.iter().all(is_refetched) {
            return note(format!("{amount} at risk"), Urgency::Danger);
        }
        let has_other_problems = problems > digest.needing_decision.len() as u64;
        if !has_other_problems {
            return note(format!("{amount} to repair or refetch"), Urgency::NeedsAction);
        }
    }
    let startup = current_startup(world);
    if startup.is_some_and(|startup| !startup.is_up()) {
        return note("startup failed".to_owned(), Urgency::Danger);
    }
    if problems > 0 {
        return note(text::plural(problems, "problem", "problems"), Urgency::Danger);
    }
    if let Some(startup) = startup {
        return match startup.report.catch_up.as_ref() {
            Some(catch_up) if catch_up.is_behind() => note("started, catching up".to_owned(), Urgency::InProgress),
            _ => note(started_in_text(world), Urgency::Fine),
        };
    }
    scan_headline(world, digest)
}

/// Returns the headline about the scan, for a host without problems.
fn scan_headline(world: &World, digest: &HostDigest) -> Option<LabelledNote> {
    let total = &digest.total;
    let unscanned = total.count(RowStatus::NotScanned) + total.count(RowStatus::Skipped);
    let to_trim = total.count(RowStatus::ToTrim);
    let warnings = total.count(RowStatus::Warning) + digest.host_warnings;
    // The box about recovery after a crash already shows the age of the saved scan, so "not scanned" is left out.
    let shows_scan_age = unscanned == total.partitions && !world.logs.check.crash_costs.is_empty();
    if total.partitions == 0 || shows_scan_age {
        return None;
    }
    Some(if unscanned == total.partitions {
        LabelledNote::plain("not scanned")
    } else if unscanned > 0 {
        LabelledNote::plain(format!("{} not scanned", text::count(unscanned)))
    } else if to_trim > 0 {
        LabelledNote::plain(format!("{} to trim", text::count(to_trim))).with_urgency(Urgency::NeedsAction)
    } else if warnings > 0 {
        LabelledNote::plain(text::plural(warnings, "warning", "warnings")).with_urgency(Urgency::NeedsAction)
    } else {
        LabelledNote::plain("no damage in what startup reads").with_urgency(Urgency::Fine)
    })
}

fn started_in_text(world: &World) -> String {
    let time = world.logs.read_rates.startup_ms.map(elapsed_text);
    time.map_or_else(|| "started".to_owned(), |time| format!("started in {time}"))
}

fn activity_headline(activity: PartitionActivity<'_>) -> String {
    let verb = match activity {
        PartitionActivity::Scan(work) | PartitionActivity::Job(work) if work.is_stopping => return "stopping".into(),
        PartitionActivity::Scan(work) if work.kind == WorkKind::Verify => "verifying",
        PartitionActivity::Scan(_) => "scanning",
        PartitionActivity::Job(_) => "applying",
        PartitionActivity::Startup(startup) if startup.report.phase == StartupPhase::Loading => {
            return "starting".into();
        }
        PartitionActivity::Startup(startup) => return progress::phase_label(startup.report.phase).to_owned(),
    };
    match activity.host_meter().seconds_left {
        Some(left) => format!("{verb}, about {} left", text::duration(left)),
        None => verb.to_owned(),
    }
}

/// Returns the parts of the count line: `371 OK`, `1 to trim`, `1 needs a decision`, `426 to go`.
pub(crate) fn count_notes(tally: &PartitionTally) -> Vec<LabelledNote> {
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
        let count = tally.count(status);
        (count > 0).then(|| LabelledNote::plain(text::plural(count, one, many)).with_urgency(status_urgency(status)))
    };
    let mut parts: Vec<LabelledNote> = LABELS.into_iter().filter_map(part).collect();
    if let left @ 1.. = tally.count(RowStatus::InProgress) + tally.count(RowStatus::Waiting) {
        parts.push(LabelledNote::plain(format!("{} to go", text::count(left))));
    }
    parts
}

/// Returns the state and the loss of a partition as one short text, for the narrow table on the overview.
pub(crate) fn result_text(logs: &Logs, row: &PartitionRow, meter: Option<ProgressMeter>) -> String {
    if let (RowStatus::ToTrim, Some(count)) = (row.status(), row.corrupt_records()) {
        return format!("Trim {}+ corrupt records", text::count(count));
    }
    match (row.status(), loss_label(logs.loss_of(row))) {
        (RowStatus::NeedsDecision | RowStatus::Postponed, Some(amount)) => {
            let verb = if logs.is_refetched(row) { "refetch" } else { "lose" };
            format!("Would {verb} {amount}")
        }
        (RowStatus::ToTrim, Some(amount)) => match row.worst_finding().filter(|finding| finding.lost_bytes > 0) {
            Some(finding) => format!("Trim {amount}: {}", recovery::code_label(finding.code)),
            None => format!("Trim {amount}"),
        },
        (RowStatus::Lost | RowStatus::Trimmed, _) if !row_finding_label(row).is_empty() => row_finding_label(row),
        (RowStatus::Warning, _) if !short_row_finding_label(row).is_empty() => short_row_finding_label(row),
        (RowStatus::InProgress, _) => match meter {
            Some(ProgressMeter { seconds_left: Some(left), bytes_per_s: Some(rate), .. }) => {
                format!("{}, {} left", text::rate(rate), text::duration(left))
            }
            Some(ProgressMeter { items: Some(segments), .. }) => {
                let current = (segments.done + 1).min(segments.total);
                format!("Segment {current} of {}", text::count(segments.total))
            }
            _ => row.status_label().to_owned(),
        },
        _ => row.status_label().to_owned(),
    }
}

/// Returns a text such as "Slowest: orders-1, 2 min left". During a startup, the header has the time instead.
///
/// While partitions wait for a thread, those in progress do not decide the end, so it names a log dir.
pub(crate) fn slowest_text(world: &World, digest: &HostDigest) -> Option<String> {
    let (row, meter) = slowest_partition(world, digest)?;
    let activity = PartitionActivity::current(world);
    let host_seconds_left = activity.and_then(|activity| activity.host_meter().seconds_left);
    let name = if host_seconds_left.is_some() && digest.total.count(RowStatus::Waiting) > 0 {
        if world.logs.dirs.len() <= 1 {
            return None;
        }
        let dirs = world.logs.dirs.iter();
        let times = dirs.filter_map(|dir| Some((activity?.dir_meter(dir)?.seconds_left?, &dir.label)));
        times.max()?.1
    } else {
        &row.dir_name
    };
    if host_seconds_left.is_some() && matches!(activity, Some(PartitionActivity::Startup(_))) {
        return Some(format!("Slowest: {name}"));
    }
    let left = match (host_seconds_left.or(meter.seconds_left), meter.bytes) {
        (Some(left), _) => text::duration(left),
        (None, Some(bytes)) => text::bytes(bytes.total - bytes.done),
        (None, None) => return None,
    };
    Some(format!("Slowest: {name}, {left} left"))
}

/// Says what is going on or what happened last, most important sentence first.
pub(crate) fn status_notes(world: &World, digest: &HostDigest, now: Timestamp) -> Vec<LabelledNote> {
    match (PartitionActivity::current(world), current_startup(world)) {
        (Some(PartitionActivity::Scan(_)), _) if world.may_broker_be_running() => {
            vec![LabelledNote::plain("Scanning at a limited rate, because the broker may be running.")]
        }
        (Some(PartitionActivity::Scan(_)), _) => Vec::new(),
        (Some(PartitionActivity::Job(work)), _) => vec![LabelledNote::plain(job_progress_text(work))],
        (_, Some(startup)) => startup_notes(world, startup, digest),
        (_, None) => {
            let job = last_job_note(world, now).map(|note| LabelledNote { label: "", ..note });
            job.into_iter().chain(idle_notes(world, digest, now)).collect()
        }
    }
}

fn job_progress_text(work: &RunningWork) -> String {
    let progress = &work.progress;
    match progress.phase {
        Phase::Scanning if let (done, total @ 1..) = progress.bytes() => {
            format!("Reading the keys of compacted partitions: {}.", text::bytes_out_of(done, total))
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

/// Says how a startup has ended, and whether the broker is still catching up.
fn startup_notes(world: &World, startup: &WatchedStartup, digest: &HostDigest) -> Vec<LabelledNote> {
    let report = &startup.report;
    let mut notes = Vec::new();
    match &report.end {
        Some(_) if startup.is_up() => {
            let text = match report.progress.map_or(0, |progress| progress.bytes_total) {
                0 => format!("Kafka {}.", started_in_text(world)),
                bytes => format!("Kafka {} and recovered {}.", started_in_text(world), text::bytes(bytes)),
            };
            let trimmed = digest.total.count(RowStatus::Trimmed);
            let (losses, urgency) = match startup.loss_count() {
                0 if trimmed == 0 => ("Its recovery reported no loss.".to_owned(), None),
                0 => (format!("It trimmed {}.", text::plural(trimmed, "partition", "partitions")), None),
                count => {
                    let losses = text::plural(count, "data loss", "data losses");
                    (format!("It reported {losses}."), Some(Urgency::Danger))
                }
            };
            notes.push(LabelledNote::plain(format!("{text} {losses}")).with_urgency(urgency));
        }
        Some(_) => {
            let text = "The startup failed. Kafka repeats the whole recovery next time.";
            notes.push(LabelledNote::plain(text).with_urgency(Urgency::Danger));
        }
        None => {}
    }
    if let Some(catch_up) = report.catch_up.as_ref().filter(|catch_up| catch_up.is_behind()) {
        let text = format!("The broker is {}.", progress::catch_up_text(catch_up, report.at));
        notes.insert(0, LabelledNote::plain(text).with_urgency(Urgency::InProgress));
    }
    notes
}

/// Describes the host while nothing runs: what a recovery would read if partitions are unscanned, or else the last
/// scan.
fn idle_notes(world: &World, digest: &HostDigest, now: Timestamp) -> Vec<LabelledNote> {
    let total = &digest.total;
    if total.count(RowStatus::NotScanned) > 0 {
        let reads = text::bytes(total.startup_bytes);
        let size = text::bytes(total.bytes);
        let cost = match total.startup_bytes {
            0 => None,
            _ if world.is_broker_running() => Some(format!("After a crash, Kafka would recover {reads} of {size}.")),
            _ => Some(format!("At startup, Kafka reads {reads} of {size}.")),
        };
        let mut sentences = vec![LabelledNote::plain("Press S to scan for damage.")];
        sentences.extend(cost.map(LabelledNote::plain));
        // A broker is sampled once it has started. The cost of a crash then matters more than a scan.
        if world.is_broker_sampled() {
            sentences.reverse();
        }
        return sentences;
    }
    if let Some(text) = world.logs.report().and_then(|report| crash_reads_text(&report.saved_scan)) {
        return vec![LabelledNote::plain(text)];
    }
    last_scan_text(world, now).map(LabelledNote::plain).into_iter().collect()
}

fn last_scan_text(world: &World, now: Timestamp) -> Option<String> {
    // Give the size and the rate only if no saved result was reused, because the progress also counts reused bytes.
    let has_read_all = world.logs.report().is_none_or(|report| !report.saved_scan.has_skipped_reads());
    if has_read_all
        && let Some(scan) = &world.work
        && matches!(scan.kind, WorkKind::Scan | WorkKind::Verify)
        && let (bytes_read @ 1.., _) = scan.progress.bytes()
    {
        let size = text::bytes(bytes_read);
        let time = elapsed_text(scan.updated_at.0.saturating_sub(scan.started_at.0));
        let rate = scan.mean_rate().map_or_default(|rate| format!(" at {}", text::rate(rate)));
        return Some(format!("Scanned {size} in {time}{rate}, {}.", text::recent_age(scan.updated_at, now)));
    }
    Some(format!("Scanned {}.", text::recent_age(world.logs.scanned_at?, now)))
}

/// Says why there are no partitions to show; `None` if there are some.
pub(crate) fn no_partitions_note(world: &World, digest: &HostDigest) -> Option<LabelledNote> {
    if digest.total.partitions > 0 || world.startup_in_progress().is_some() {
        return None;
    }
    Some(match (&world.list_error, world.listed_at) {
        (Some(cause), _) => {
            LabelledNote::plain(format!("{} Press r to try again.", sentence(cause))).with_urgency(Urgency::Danger)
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
    let world = state.world_on_screen();
    let mut notes = Vec::new();
    let watched_startup = world.startup.as_ref();
    if let Some(startup) = watched_startup {
        if let Some(next) = startup.events.logged_problems.iter().find_map(remedy::urgent_remedy) {
            let text = format!("METADATA LOG DAMAGED. {}", sentence(next));
            notes.push(LabelledNote::new("Act now", text).with_urgency(Urgency::Danger));
        }
        match &startup.report.end {
            None => notes.extend(risk_notes(state, startup)),
            Some(StartupEnd::Up) => {}
            Some(end) => {
                notes.extend(failure_notes(
                    state,
                    end,
                    &progress::end_text_with_kill(end, startup.report.kernel_kill.as_ref()),
                ));
            }
        }
        notes.extend(event_notes(startup));
    }
    if let Some(history) = world.failed_startups() {
        let crash_loop = labeled_loop_while_down(history).map(|text| LabelledNote::new("Startups", sentence(&text)));
        notes.extend(crash_loop.map(|note| note.with_urgency(Urgency::Danger)));
        if watched_startup.is_none_or(WatchedStartup::is_up)
            && let Some(last) = history.failed.last()
        {
            notes.extend(failure_notes(state, &last.end, &progress::end_text(&last.end)));
        }
        notes.extend(kill_risk_notes(history));
    }
    notes
}

fn failure_notes(state: &State, end: &StartupEnd, description: &str) -> Vec<LabelledNote> {
    let mut notes = vec![LabelledNote::new("Failed", sentence(description)).with_urgency(Urgency::Danger)];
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
fn risk_notes(state: &State, startup: &WatchedStartup) -> Vec<LabelledNote> {
    let check = state.world_on_screen().logs.startup_check();
    let bytes = check.and_then(|check| check.offline_read_bytes);
    let forecast = startup.forecast(OfflineReads { rate: state.world_on_screen().scan_bytes_per_s, bytes });
    let mut notes = Vec::new();
    let certain = forecast.certain_kill.map(|kill| (kill, "Will", Urgency::Danger));
    let possible = forecast.possible_kill.map(|kill| (kill, "May", Urgency::NeedsAction));
    if let Some((kill, verb, urgency)) = certain.or(possible) {
        let at = text::clock(kill.at, &state.setup.zone);
        let text = format!("{verb} be killed at {at} by {}.", kill.cause);
        notes.push(LabelledNote::new("Danger", text).with_urgency(urgency));
        notes.push(LabelledNote::new("Fix", format!("Raise {}.", kill.limit_to_raise)));
    }
    // The advice may be to wait, so it is left out while stopping the broker can still prevent harm.
    let has_no_hazard = check.is_none_or(|check| check.preventable_hazard(&startup.report).is_none());
    if has_no_hazard && let Some(advice) = forecast.advice {
        notes.push(LabelledNote::new("Advice", sentence(&advice)));
    }
    let crash_loop = forecast.crash_loop.map(|text| LabelledNote::new("Startups", sentence(&text)));
    notes.extend(crash_loop.map(|note| note.with_urgency(Urgency::Danger)));
    let retention_pass = startup.report.first_pass.as_ref().and_then(progress::first_retention_text);
    notes.extend(
        retention_pass.map(|text| LabelledNote::new("Retention", sentence(&text)).with_urgency(Urgency::NeedsAction)),
    );
    notes.extend(kill_risk_notes(&startup.history));
    notes
}

fn kill_risk_notes(history: &StartupHistory) -> Vec<LabelledNote> {
    let risk = |text: &String| LabelledNote::new("Kill risk", sentence(text)).with_urgency(Urgency::NeedsAction);
    let mut notes: Vec<LabelledNote> = kill_risks(history).iter().map(risk).collect();
    let unreadable = &history.supervision.unseen;
    if !unreadable.is_empty() {
        notes.push(LabelledNote::new("Unknown", format!("krescue could not read {}.", unreadable.join("; "))));
    }
    notes
}

/// Returns the events of a startup that belong to no row of the table.
fn event_notes(startup: &WatchedStartup) -> Vec<LabelledNote> {
    let mut notes = Vec::new();
    let host_events = startup.problems.iter().filter(|event| event.row_id.is_none());
    for event in host_events.clone().take(MAX_EVENTS) {
        let name = event.description.partition.as_ref().map(|partition| format!("{partition}: "));
        let text = format!("{}{}", name.unwrap_or_default(), sentence(&event.description.text));
        notes.push(LabelledNote::new("Event", text).with_urgency(severity_urgency(event.severity)));
        if !event.description.next.is_empty() {
            notes.push(LabelledNote::new("Fix", sentence(event.description.next)));
        }
    }
    if let more @ 1.. = host_events.count().saturating_sub(MAX_EVENTS) {
        let more = text::plural(more as u64, "more event", "more events");
        notes.push(LabelledNote::new("Event", format!("Press 7 for {more}.")));
    }
    notes
}

/// Describes the last job: how it ended, how long it took and what it removed.
pub(crate) fn last_job_note(world: &World, now: Timestamp) -> Option<LabelledNote> {
    let ended = world.finished_job.as_ref()?;
    let when = text::recent_age(ended.at, now);
    let (text, urgency) = match &ended.outcome {
        JobOutcome::Done => (finished_job_text(world, ended, &when), Urgency::Fine),
        JobOutcome::DoneButLeft { left } => {
            let left = text::plural(*left, "partition was", "partitions were");
            (format!("{} {left} left unchanged.", finished_job_text(world, ended, &when)), Urgency::NeedsAction)
        }
        JobOutcome::Refused { cause } => {
            (format!("The last job was refused {when} and changed nothing. {}", sentence(cause)), Urgency::NeedsAction)
        }
        JobOutcome::Stopped => (format!("The last job was stopped {when}, before it finished."), Urgency::NeedsAction),
        JobOutcome::Failed { cause } => (format!("The last job failed {when}. {}", sentence(cause)), Urgency::Danger),
    };
    Some(LabelledNote::new("Last job", text).with_urgency(urgency))
}

fn finished_job_text(world: &World, ended: &FinishedJob, when: &str) -> String {
    let time =
        world.logs.read_rates.job_elapsed_ms(&ended.job).map_or_default(|ms| format!(" in {}", elapsed_text(ms)));
    let Some(summary) = ended.summary else {
        return format!("A job of another session finished {when}.");
    };
    let plan = world.plan.as_ref().filter(|stored| stored.is_applied);
    let is_undo = plan.is_some_and(|stored| stored.plan.undoes.is_some());
    // A plan lists files that are not Kafka's as if they were partitions.
    let partitions = plan.iter().flat_map(|stored| stored.plan.partitions());
    let non_kafka = partitions.filter(|log| log.is_outside() && !log.steps.is_empty()).count() as u64;
    let changed = text::plural(summary.changed_partitions.saturating_sub(non_kafka), "partition", "partitions");
    if !is_undo && non_kafka > 0 && non_kafka >= summary.changed_partitions {
        return format!("Removed files that are not Kafka's{time}, {when}.");
    }
    let effect = if is_undo {
        "Restored the files from the backup.".to_owned()
    } else {
        job_effect(world, &ended.job, &summary)
    };
    format!("Changed {changed}{time}, {when}. {effect}")
}

/// Says what a job moved away, deleted and trimmed. A partition that Kafka refetches is not a loss.
fn job_effect(world: &World, job: &str, summary: &PlanSummary) -> String {
    let moved = world.logs.read_rates.quarantined_partitions(job);
    let moved_bytes = moved.iter().map(|(_, bytes)| *bytes).fold(0, u64::saturating_add);
    let size = text::bytes(moved_bytes);
    let mut parts = Vec::new();
    match moved {
        [] => {}
        [(name, _)] => parts.push(format!("Moved {name} ({size}) to the quarantine; Kafka refetches it.")),
        _ => parts.push(format!("Moved {} partitions ({size}) to the quarantine; Kafka refetches them.", moved.len())),
    }
    // `cut_bytes` is all that was removed from segments, and `lost_bytes` is the valid part of it. Both include the
    // quarantined partitions. Only a cleanup or a move has `freed_bytes`.
    let deleted_bytes = summary.lost_bytes.saturating_sub(moved_bytes);
    let trimmed_bytes = summary.cut_bytes.saturating_sub(moved_bytes);
    if let Some(records @ 1..) = summary.lost_records {
        parts.push(format!(
            "Deleted {}.",
            count_text(world.logs.read_rates.deleted_records.unwrap_or(Count::Exact(records)))
        ));
    } else if deleted_bytes > 0 {
        parts.push(format!("Deleted {} of records.", text::bytes(deleted_bytes)));
    } else if trimmed_bytes > 0 && summary.freed_bytes > 0 {
        parts.push(format!("Freed {}.", text::bytes(summary.freed_bytes)));
    } else if trimmed_bytes > 0 {
        parts.push(format!("Trimmed {}.", text::bytes(trimmed_bytes)));
    } else if parts.is_empty() {
        parts.push("No records were removed.".to_owned());
    }
    parts.join(" ")
}

/// Returns the identity of the broker, the state of its log dirs, the last job and the metadata.
pub(crate) fn broker_facts(state: &State) -> Vec<LabelledNote> {
    let world = state.world_on_screen();
    let Some(broker) = &world.broker else {
        return vec![LabelledNote::plain("No broker is open yet.")];
    };
    let mut notes = world.startup_in_progress().map_or_default(|startup| startup_facts(state, startup));
    notes.extend(job_facts(world, state.now));
    notes.extend(identity_notes(broker, world.logs.node_kind.is_controller()));
    for dir in &world.logs.dirs {
        let stop = match dir.stop_state {
            _ if world.is_dir_offline(&dir.path) => "offline",
            _ if world.is_broker_running() => "in use",
            // krescue, and not Kafka, wrote the clean shutdown marker.
            Some(StopState::Clean) if world.logs.has_own_marker(&dir.path) => "recovered",
            Some(StopState::Clean) => "clean shutdown",
            Some(StopState::Unclean) => "unclean shutdown",
            None => "unreadable",
        };
        notes.push(LabelledNote::new("Log dir", format!("{} ({stop})", dir.path.display())));
    }
    let rate = world.scan_bytes_per_s.map(text::rate);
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
    let shows_time = state.view.recovery_table.open_page == Some(RecoveryPage::Broker)
        || !HostVerdict::from_state(state).has_label(VerdictLabel::Starting);
    if shows_time
        && startup.has_logs_to_load()
        && let Some(left) = left
    {
        notes.push(LabelledNote::new("Time left", sentence(&progress::time_left_text(left, report.at, zone))));
    }
    if let Some(began) = report.began {
        let text = format!("{}, {}", text::clock(began, zone), text::recent_age(began, state.now));
        notes.push(LabelledNote::new("Started", text));
    }
    if !report.sources.is_empty() {
        notes.push(LabelledNote::new("Sources", progress::sources_text(report, state.now)));
    }
    notes
}

/// Describes the running job or the plan that waits, and then the last job with its backup.
fn job_facts(world: &World, now: Timestamp) -> Vec<LabelledNote> {
    let mut notes = Vec::new();
    if let Some(WorkKind::Apply { job, plan_hash }) = world.running_work().map(|work| &work.kind) {
        notes.push(LabelledNote::new("Job", format!("{job}, plan {}", short_hash(plan_hash))));
    } else if let Some(stored) = world.plan.as_ref().filter(|stored| !stored.is_applied) {
        let hash = short_hash(&stored.hash);
        let made = text::recent_age(stored.made_at, now);
        notes.push(LabelledNote::new("Plan", format!("{hash}, made {made}, not applied")));
    }
    notes.extend(last_job_note(world, now));
    let Some(ended) = &world.finished_job else {
        return notes;
    };
    let was_refused = matches!(ended.outcome, JobOutcome::Refused { .. });
    if !was_refused && let Some(path) = ended.quarantine.as_ref() {
        notes.push(LabelledNote::new("Backup", format!("Saved in {}", path.display())));
    }
    if ended.outcome == JobOutcome::Done
        && let Some(next_startup) = ended.hand_over
    {
        notes.push(LabelledNote::new("Startup", sentence(hand_over_text(next_startup))));
    }
    notes
}

fn identity_notes(broker: &BrokerFacts, is_controller: bool) -> Vec<LabelledNote> {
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
        notes.push(LabelledNote::new("Keep down", supervisor.hold.clone()).with_urgency(Urgency::NeedsAction));
        notes.push(LabelledNote::new("Release", supervisor.release.clone()));
    }
    notes
}
