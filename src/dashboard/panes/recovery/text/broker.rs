//! The facts about the broker, its startups and the last job.

use super::{Note, age, current_startup, elapsed, severity_urgency};
use crate::check::crash_loop::OfflineReads;
use crate::check::crash_loop::while_down;
use crate::check::label::Label;
use crate::dashboard::panes::recovery::state::Page;
use crate::dashboard::state::State;
use crate::dashboard::state::boot::Boot;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::state::world::{FinishedJob, World};
use crate::dashboard::verdict::HostVerdict;
use crate::engine::JobOutcome;
use crate::observe::History;
use crate::observe::server_log::BootEnd;
use crate::plan::StopState;
use crate::plan::loss::Count;
use crate::present::account::count_text;
use crate::present::command_line::short_hash;
use crate::present::confirm::PlanSummary;
use crate::present::facts::{BrokerFacts, Presence};
use crate::present::metadata::recorded_quorum;
use crate::present::recovery::hand_over;
use crate::present::startup::kill_risks::kill_risks;
use crate::present::startup::{remedy, status};
use crate::present::text::{self, sentence};
use crate::present::urgency::Urgency;
use crate::terms::Timestamp;

/// A startup can report thousands of errors. The Log pane has the rest.
const MAX_EVENTS: usize = 20;

/// Returns what threatens the current startup or ended the earlier ones, most urgent first.
pub(crate) fn startup_alerts(state: &State) -> Vec<Note> {
    let world = state.shown();
    let mut notes = Vec::new();
    let watched = world.boot.as_ref();
    if let Some(boot) = watched {
        if let Some(next) = boot.once.troubles.iter().find_map(remedy::urgent) {
            let text = format!("METADATA LOG DAMAGED. {}", sentence(next));
            notes.push(Note::new("Act now", text).with(Urgency::Danger));
        }
        match &boot.report.end {
            None => notes.extend(risks(state, boot)),
            Some(BootEnd::Up) => {}
            Some(end) => notes.extend(failure(state, end, status::ended_by(end, boot.report.kernel_kill.as_ref()))),
        }
        notes.extend(events(boot));
    }
    if let Some(history) = world.failed_boots() {
        let looping = while_down(history).map(|text| Note::new("Startups", sentence(&text)));
        notes.extend(looping.map(|note| note.with(Urgency::Danger)));
        if watched.is_none_or(Boot::is_up)
            && let Some(last) = history.failed.last()
        {
            notes.extend(failure(state, &last.end, status::ended(&last.end)));
        }
        notes.extend(kill_risk_notes(history));
    }
    notes
}

fn failure(state: &State, end: &BootEnd, description: impl AsRef<str>) -> Vec<Note> {
    let mut notes = vec![Note::new("Failed", sentence(description.as_ref())).with(Urgency::Danger)];
    if let BootEnd::Died { cause } = end {
        if state.has_kafka_log_tab() {
            notes.push(Note::new("Log", "Press 8 to see this error in Kafka's log."));
        }
        notes.extend(remedy::remedy(cause).map(|text| Note::new("Fix", sentence(text))));
    }
    notes
}

fn risks(state: &State, boot: &Boot) -> Vec<Note> {
    let check = state.shown().logs.startup_check();
    let bytes = check.and_then(|check| check.offline_read_bytes);
    let forecast = boot.foresight(OfflineReads { rate: state.shown().measured_rate, bytes });
    let mut notes = Vec::new();
    let certain = forecast.killed.map(|text| (text, "Will", Urgency::Danger));
    let possible = forecast.limit.map(|text| (text, "May", Urgency::Work));
    if let Some((kill, verb, urgency)) = certain.or(possible) {
        let at = text::clock(kill.at, &state.setup.zone);
        let text = format!("{verb} be killed at {at} by {}.", kill.who);
        notes.push(Note::new("Danger", text).with(urgency));
        notes.push(Note::new("Fix", format!("Raise {}.", kill.raise)));
    }
    let is_allowed = check.is_none_or(|check| check.hazard_at(&boot.report).is_none());
    if is_allowed && let Some(advice) = forecast.advice {
        notes.push(Note::new("Advice", sentence(&advice)));
    }
    let looping = forecast.crash_loop.map(|text| Note::new("Startups", sentence(&text)));
    notes.extend(looping.map(|note| note.with(Urgency::Danger)));
    let pass = boot.report.first_pass.as_ref().and_then(status::first_pass);
    notes.extend(pass.map(|text| Note::new("Retention", sentence(&text)).with(Urgency::Work)));
    notes.extend(kill_risk_notes(&boot.history));
    notes
}

fn kill_risk_notes(history: &History) -> Vec<Note> {
    let risk = |text: &String| Note::new("Kill risk", sentence(text)).with(Urgency::Work);
    let mut notes: Vec<Note> = kill_risks(history).iter().map(risk).collect();
    let unseen = &history.supervision.unseen;
    if !unseen.is_empty() {
        let text = format!("krescue could not read {}.", unseen.join("; "));
        notes.push(Note::new("Unknown", text));
    }
    notes
}

/// Returns the events of a startup that belong to no row of the table.
fn events(boot: &Boot) -> Vec<Note> {
    let mut notes = Vec::new();
    let of_host = boot.troubles.iter().filter(|event| event.log.is_none());
    for event in of_host.clone().take(MAX_EVENTS) {
        let name = event.told.partition.as_ref().map(|partition| format!("{partition}: "));
        let text = format!("{}{}", name.unwrap_or_default(), sentence(&event.told.text));
        notes.push(Note::new("Event", text).with(severity_urgency(event.severity)));
        if !event.told.next.is_empty() {
            notes.push(Note::new("Fix", sentence(event.told.next)));
        }
    }
    if let more @ 1.. = of_host.count().saturating_sub(MAX_EVENTS) {
        let more = text::plural(more as u64, "more event", "more events");
        notes.push(Note::new("Event", format!("Press 7 for {more}.")));
    }
    notes
}

/// Describes the last job: how it ended, how long it took and what it removed.
pub(crate) fn last_job(world: &World, now: Timestamp) -> Option<Note> {
    let ended = world.ended.as_ref()?;
    let when = age(ended.at, now);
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
    Some(Note::new("Last job", text).with(urgency))
}

fn applied(world: &World, ended: &FinishedJob, when: &str) -> String {
    let time = world.logs.rates.job_ms(&ended.job);
    let time = time.map_or_default(|ms| format!(" in {}", elapsed(ms)));
    let Some(did) = ended.did else {
        return format!("A job of another session finished {when}.");
    };
    let is_undo = (world.plan.as_ref()).is_some_and(|shown| shown.applied && shown.plan.undoes.is_some());
    let plan = world.plan.as_ref().filter(|shown| shown.applied);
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
        (_, 0, _) if did.freed_bytes > 0 => {
            parts.push(format!("Freed {}.", text::bytes(did.freed_bytes)));
        }
        (_, 0, bytes) => parts.push(format!("Trimmed {}.", text::bytes(bytes))),
    }
    parts.join(" ")
}

/// Returns the identity of the broker, the state of its log dirs, the last job and the metadata.
pub(crate) fn facts(state: &State) -> Vec<Note> {
    let world = state.shown();
    let Some(broker) = &world.broker else {
        return vec![Note::new("", "No broker is open yet.")];
    };
    let mut notes = Vec::new();
    if let Some(boot) = current_startup(world).filter(|boot| boot.goes_on()) {
        notes.extend(startup_facts(state, boot));
    }
    notes.extend(job_facts(world, state.now));
    notes.extend(identity(broker, world.logs.node_kind.is_controller()));
    let is_running = matches!(broker.presence, Presence::Running { .. });
    for dir in &world.logs.dirs {
        let stop = match dir.stop {
            _ if world.is_offline(&dir.path) => "offline",
            _ if is_running => "in use",
            Some(StopState::Clean) if world.logs.has_own_marker(&dir.path) => "recovered",
            Some(StopState::Clean) => "clean shutdown",
            Some(StopState::Unclean) => "unclean shutdown",
            None => "unreadable",
        };
        notes.push(Note::new("Log dir", format!("{} ({stop})", dir.path.display())));
    }
    let rate = world.measured_rate.map(text::rate);
    notes.extend(rate.map(|rate| Note::new("Read rate", format!("{rate}, measured on this host"))));
    for line in &broker.metadata {
        notes.push(match recorded_quorum(line) {
            Some(quorum) => Note::new("Quorum", quorum),
            None => Note::new("Metadata", sentence(line)),
        });
    }
    notes
}

fn startup_facts(state: &State, boot: &Boot) -> Vec<Note> {
    let report = &boot.report;
    let zone = &state.setup.zone;
    let mut notes = Vec::new();
    let left = report.progress.and_then(|progress| progress.left);
    // The verdict gives the time. Its range and its end are shown on request.
    let is_wanted = state.view.table.page == Some(Page::Broker) || !HostVerdict::of(state).is(Label::Starting);
    if is_wanted
        && boot.has_logs_to_load()
        && let Some(left) = left
    {
        notes.push(Note::new("Time left", sentence(&status::end(left, report.at, zone))));
    }
    if let Some(began) = report.began {
        let text = format!("{}, {}", text::clock(began, zone), age(began, state.now));
        notes.push(Note::new("Started", text));
    }
    if !report.sources.is_empty() {
        notes.push(Note::new("Sources", status::sources(report, state.now)));
    }
    notes
}

fn job_facts(world: &World, now: Timestamp) -> Vec<Note> {
    let mut notes = Vec::new();
    if let Some(WorkKind::Apply { job, plan }) = world.running().map(|work| &work.kind) {
        notes.push(Note::new("Job", format!("{job}, plan {}", short_hash(plan))));
    } else if let Some(shown) = world.plan.as_ref().filter(|shown| !shown.applied) {
        let hash = short_hash(&shown.hash);
        let made = age(shown.made, now);
        notes.push(Note::new("Plan", format!("{hash}, made {made}, not applied")));
    }
    notes.extend(last_job(world, now));
    let Some(ended) = &world.ended else {
        return notes;
    };
    let was_refused = matches!(ended.outcome, JobOutcome::Refused { .. });
    if !was_refused && let Some(path) = ended.quarantine.as_ref() {
        notes.push(Note::new("Backup", format!("Saved in {}", path.display())));
    }
    if ended.outcome == JobOutcome::Done
        && let Some(after) = ended.hand_over
    {
        notes.push(Note::new("Startup", sentence(hand_over(after))));
    }
    notes
}

fn identity(broker: &BrokerFacts, is_controller: bool) -> Vec<Note> {
    let unknown = || "unknown".to_owned();
    let node = broker.node_id.map_or_else(unknown, |id| id.to_string());
    let process = match &broker.presence {
        Presence::Down => "stopped".to_owned(),
        Presence::Running { pid: Some(pid) } => format!("running (pid {pid})"),
        Presence::Running { pid: None } => "running (its lock is held)".to_owned(),
        Presence::Unknown { why } => format!("may be running: {why}"),
    };
    let config = broker
        .config
        .as_ref()
        .map_or_else(|| "None. The log dirs come from --log-dirs.".to_owned(), |path| path.display().to_string());
    let mut notes = vec![
        if is_controller {
            Note::new("Node", format!("Controller {node}, {process}"))
        } else {
            Note::new("Broker", format!("{node}, {process}"))
        },
        Note::new("Cluster", broker.cluster_id.clone().unwrap_or_else(unknown)),
        Note::new("Kafka", format!("{} ({})", broker.version, broker.version_source)),
        Note::new("Config", config),
    ];
    if let Some(supervisor) = &broker.supervisor {
        notes.push(Note::new("Keep down", supervisor.hold.clone()).with(Urgency::Work));
        notes.push(Note::new("Release", supervisor.release.clone()));
    }
    notes
}
