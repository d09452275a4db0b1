//! Handles the events of scans, plans and jobs, and reports them in notices and log lines. A *job* is the process that
//! applies a plan, and the *gate* checks the plan against the disk before it. A *loss account* lists the records that a
//! plan deletes. `touch` makes a table sort its rows again.

use std::path::Path;
use std::sync::Arc;

use super::common::notify;
use super::operations;
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::{Effect, Effects, LogLineSource};
use crate::dashboard::event::Event;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::{retention, route};
use crate::dashboard::panes::volumes;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::Pending;
use crate::dashboard::state::work::{RunningWork, WorkKind};
use crate::dashboard::state::world::{FinishedJob, ShownPlan};
use crate::dashboard::verdict::wording::{gist, sentence};
use crate::engine::{JobEvent, JobOutcome};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::loss::{Count, LossAccount, LossCause};
use crate::plan::{OnLoss, PartitionPlan, PlanKind, RecoveryPlan, Verdict};
use crate::present::account;
use crate::present::cleanup::summary;
use crate::present::command_line::short_hash;
use crate::present::confirm::PlanSummary;
use crate::present::offline::effect::freed_text;
use crate::present::offline::reached_hand_over;
use crate::present::partition_text::decision;
use crate::present::recording::Verified;
use crate::present::text::{bytes, offset, plural};
use crate::terms::Timestamp;

const LIMIT_WAITS: &str = "krescue sends the limit once the broker answers, and asks first if it deletes more.";

/// Handles an event of a scan, a plan or a job.
pub(super) fn on_event(state: &mut State, event: Event, effects: &mut Effects) {
    match event {
        Event::WorkStarted { kind, at } => on_started(state, kind, at),
        Event::JobFound { kind, plan, hash, at } => {
            adopt_plan(state, plan, hash, at);
            on_started(state, kind, at);
        }
        Event::JobKilled(killed) => {
            let text = format!("Job {} was killed before it finished. Run krescue jobs for details.", killed.job);
            notify(state, effects, NoticeLevel::Warn, &text);
            state.world.killed = Some(killed);
        }
        Event::Progress { progress, at } => {
            if let Some(work) = state.world.work.as_mut().filter(|work| work.runs()) {
                work.on_progress(progress, at);
                state.world.logs.measure(work);
            }
        }
        Event::Work(event) => on_job_event(state, &event, effects),
        Event::Planned { plan, hash, request, unstored, at } => {
            let was_in_use = state.world.may_be_running();
            let shown = ShownPlan { unstored, was_in_use, ..ShownPlan::new(plan, hash, request, at) };
            on_planned(state, shown, effects);
        }
        Event::Verified(verified) => {
            finish_request(state);
            let (level, text) = verified_notice(verified);
            notify(state, effects, level, &text);
        }
        Event::Preflight(counts) => {
            finish_request(state);
            let (level, text) = preflight_notice(counts);
            notify(state, effects, level, &text);
        }
        Event::PlanFailed(cause) => {
            finish_request(state);
            state.view.pending = Pending::Nothing;
            let text = sentence(&cause);
            notify(state, effects, NoticeLevel::Error, &text);
            retention::update::on_plan_failed(state, &text);
        }
        Event::PlanCancelled => {
            finish_request(state);
            state.view.pending = Pending::Nothing;
            notify(state, effects, NoticeLevel::Note, "Stopped. Nothing was changed.");
        }
        Event::ApplyFailed(cause) => {
            state.world.logs.check.is_at_gate = false;
            if let Some(shown) = &mut state.world.plan {
                shown.applied = false;
            }
            if let Some(hash) = state.world.plan.as_ref().map(|shown| shown.hash.clone()) {
                route::run::on_applied(state, &hash, Some(&cause), effects);
            }
            let text = format!("The plan was not applied. {}", sentence(&cause));
            notify(state, effects, NoticeLevel::Error, &text);
        }
        _ => {}
    }
}

fn on_planned(state: &mut State, shown: ShownPlan, effects: &mut Effects) {
    finish_request(state);
    let logs = &mut state.world.logs;
    if shown.request.recovers_whole_broker() {
        logs.on_full_scan(&shown.plan, shown.made, !shown.was_in_use);
    } else {
        logs.on_preview(&shown.plan);
    }
    let text = format!("Plan {} is ready. It would change {}.", short_hash(&shown.hash), partitions(shown.sum.changed));
    effects.push(Effect::log(NoticeLevel::Note, text));
    let is_other_plan = |overlay: &Overlay| matches!(overlay, Overlay::Plan(dialog) if dialog.hash != shown.hash && dialog.single_change().is_none());
    state.view.overlays.retain(|overlay| !is_other_plan(overlay));
    state.world.plan = Some(shown);
    state.view.table.touch();
    if state.view.pending == Pending::ShowPlan {
        state.view.pending = Pending::Nothing;
        operations::show_plan(state, effects);
    }
}

/// Takes the plan of a job that was already running when the dashboard opened.
fn adopt_plan(state: &mut State, plan: Arc<RecoveryPlan>, hash: String, at: Timestamp) {
    state.view.pane = match plan.act {
        PlanKind::CleanUp => PaneId::Volumes,
        _ => PaneId::Recovery,
    };
    state.world.plan = Some(ShownPlan::applied(plan, hash, at));
}

fn on_started(state: &mut State, kind: WorkKind, at: Timestamp) {
    let world = &mut state.world;
    world.logs.stop_check();
    match &kind {
        WorkKind::Scan | WorkKind::Verify => world.logs.on_scan_started(),
        WorkKind::Apply { plan, .. } => {
            world.killed = None;
            world.logs.check.is_at_gate = false;
            match world.plan.as_ref().filter(|shown| shown.hash == *plan) {
                Some(shown) => world.logs.on_job_started(&shown.plan),
                None => world.logs.on_apply_started(),
            }
        }
    }
    world.work = Some(RunningWork::new(kind, at));
    state.view.table.touch();
}

/// Ends the scan that the operator asked for. The automatic check continues if it is still running.
fn finish_request(state: &mut State) {
    state.world.logs.on_request_ended();
    if !state.world.logs.is_check_scanning() {
        finish_scan(state, JobOutcome::Done);
    }
}

/// Ends the running scan and keeps its read rate, from which the duration of a startup is estimated.
pub(super) fn finish_scan(state: &mut State, outcome: JobOutcome) {
    let world = &mut state.world;
    world.logs.restore_unfinished();
    state.view.table.touch();
    let scan = world.work.as_mut();
    if let Some(work) = scan.filter(|work| work.runs() && !work.is_apply()) {
        work.outcome = Some(outcome);
        work.at = state.now;
        if work.progress.bytes().0 > 0 {
            world.measured_rate = work.mean_rate().or(world.measured_rate);
        }
    }
}

fn on_job_event(state: &mut State, event: &JobEvent, effects: &mut Effects) {
    if state.world.logs.is_repeated(event) {
        return;
    }
    effects.extend(log_line(&state.world.logs, event));
    if state.world.logs.on_event(event) {
        state.view.table.touch();
    }
    if let JobEvent::Ended { outcome } = event {
        on_job_ended(state, outcome, effects);
    }
}

/// Reports the outcome of a job and keeps its summary. Unless the operator is quitting, it then reads the disk again.
fn on_job_ended(state: &mut State, outcome: &JobOutcome, effects: &mut Effects) {
    let Some(work) = state.world.work.as_mut() else {
        return;
    };
    let WorkKind::Apply { job, plan } = work.kind.clone() else {
        return;
    };
    work.outcome = Some(outcome.clone());
    work.at = state.now;
    let applied = state.world.plan.as_ref().filter(|shown| shown.hash == plan);
    let facts = applied.map(|shown| state.view.dialogs.facts_of(shown));
    let (level, mut text) = job_ended_notice(outcome, applied.zip(facts.as_ref().map(|facts| &facts.loss)), work.freed);
    if *outcome == JobOutcome::Done && applied.is_some_and(retention::outcome::tries_limits) {
        let is_sent = route::limits::of_plan(state).is_some_and(|wanted| wanted.is_sent);
        text = format!("{text} {}", if is_sent { LIMIT_WAITS } else { "The setting is unchanged." });
    }
    // A plan's summary counts only valid records. Use the loss account's number, which all other screens show.
    let lost =
        facts.as_ref().map(|facts| Count::total(facts.loss.deleted_by_plan())).filter(|count| count.number() > Some(0));
    state.world.logs.rates.deleted = lost;
    let did = applied.map(|shown| PlanSummary {
        lost_records: lost.and_then(Count::number).or(shown.sum.lost_records),
        ..shown.sum
    });
    if !matches!(outcome, JobOutcome::Refused { .. })
        && let Some(facts) = facts
    {
        let due = account::reports_after(&facts.loss);
        state.view.due_reports.extend(due);
    }
    state.world.ended = Some(FinishedJob {
        job,
        outcome: outcome.clone(),
        did,
        hand_over: applied.map(|shown| reached_hand_over(&shown.plan)),
        quarantine: applied.and_then(|shown| shown.plan.backup_dir().map(Into::into)),
        at: state.now,
    });
    let was_refused = matches!(outcome, JobOutcome::Refused { .. });
    state.world.logs.on_job_ended(was_refused);
    state.view.table.touch();
    notify(state, effects, level, &text);
    route::run::on_job_ended(state, &plan, outcome, effects);
    if state.view.pending == Pending::Quit {
        effects.push(Effect::Quit);
        return;
    }
    // The listing starts the automatic check, so the next verdict rests on the disk and not on the plan.
    effects.push(Effect::List);
    if !was_refused {
        volumes::update::read(state, effects);
        effects.push(Effect::AskCluster);
    } else if let Some(shown) = &mut state.world.plan {
        shown.applied = false;
    }
}

fn partitions(count: u64) -> String {
    plural(count, "partition", "partitions")
}

/// Describes how a job ended. `applied` is its plan, if the session knows it.
fn job_ended_notice(
    outcome: &JobOutcome,
    applied: Option<(&ShownPlan, &LossAccount)>,
    freed: Option<u64>,
) -> (NoticeLevel, String) {
    let done = || applied.map_or_else(|| "The job finished.".to_owned(), |applied| changes_text(applied, freed));
    let undo = match applied {
        Some((shown, _)) if shown.plan.keeps_backup() && shown.plan.beside_broker => " An undo needs a stopped broker.",
        Some((shown, _)) if shown.plan.keeps_backup() => " Press U to undo.",
        _ => "",
    };
    match outcome {
        JobOutcome::Done => (NoticeLevel::Note, format!("{}{undo}", done())),
        JobOutcome::DoneButLeft { left } => {
            let left = plural(*left, "partition was", "partitions were");
            (NoticeLevel::Warn, format!("{} {left} skipped.{undo}", done()))
        }
        JobOutcome::Refused { cause } => {
            (NoticeLevel::Warn, format!("The job was refused and changed nothing. {}", sentence(cause)))
        }
        JobOutcome::Stopped => (NoticeLevel::Warn, "The job was stopped before it finished.".to_owned()),
        JobOutcome::Failed { cause } => {
            (NoticeLevel::Error, format!("The job failed before it finished. {}", sentence(cause)))
        }
    }
}

fn changes_text((shown, loss): (&ShownPlan, &LossAccount), freed: Option<u64>) -> String {
    let plan = &shown.plan;
    let sum = &shown.sum;
    let mut changed = plan.partitions().filter(|log| log.verdict.is_applied() && !log.steps.is_empty());
    let subject = match (changed.next(), changed.next()) {
        (Some(only), None) => only.dir_name.clone(),
        _ => partitions(sum.changed),
    };
    let main = match plan.act {
        _ if plan.undoes.is_some() => return format!("Undid the plan and restored {subject}."),
        PlanKind::Recover if sum.changed == 0 => "Finished the recovery".to_owned(),
        PlanKind::Recover => format!("Recovered {subject}"),
        PlanKind::Salvage => format!("Salvaged {subject}"),
        PlanKind::Truncate => format!("Truncated {subject}"),
        PlanKind::CleanUp => freed_text(sum.freed_bytes, freed),
        PlanKind::Mend if plan.accepts_losses() => "Accepted the loss".to_owned(),
        PlanKind::Mend => "Applied the preflight repairs".to_owned(),
        PlanKind::Metadata(_) => "Repaired the metadata log".to_owned(),
        PlanKind::Move if plan.evacuation().is_some() => format!("Copied {}", bytes(sum.moved_bytes)),
        PlanKind::Move => format!("Moved {}", bytes(sum.moved_bytes)),
    };
    let outcomes: Vec<_> = plan.partitions().filter_map(partition_outcome).collect();
    let is_only_compacted = plan.has_compaction() && loss.of_cause(LossCause::Plan).next().is_none();
    let result =
        if is_only_compacted { summary::COMPACTION_RESULT.to_owned() } else { account::brief_result_text(loss) };
    match outcomes.as_slice() {
        [outcome] => format!("{main}. {outcome} {result}"),
        _ => format!("{main}. {result}"),
    }
}

/// Describes what became of a partition that was truncated, or for which the operator chose a repair.
fn partition_outcome(log: &PartitionPlan) -> Option<String> {
    let name = &log.dir_name;
    let is_truncated = matches!(log.verdict, Verdict::Truncate(_));
    match decision(log) {
        Some(OnLoss::SetAside) => {
            Some(format!("Kafka will refetch {name}, so start this broker while the others are up."))
        }
        Some(OnLoss::Leave) => Some(format!("{name} stays damaged.")),
        Some(OnLoss::CutHere) => Some(format!("{name} has a gap in its offsets.")),
        Some(OnLoss::Salvage) => Some(format!("{name} is salvaged.")),
        None if !is_truncated => None,
        _ => Some(format!("The log end offset of {name} is now {}.", offset(log.log_end_offset?))),
    }
}

/// Returns the log line of an event. Routine steps and findings that the rows already have get none.
fn log_line(logs: &Logs, event: &JobEvent) -> Option<Effect> {
    let (target, level, text) = match event {
        JobEvent::Finding { log_dir, dir_name, finding } => {
            let (level, text) = finding_line(logs, log_dir, dir_name.as_deref(), finding)?;
            (LogLineSource::Finding, level, text)
        }
        JobEvent::Step { dir_name, file, reason, .. } if file.strip_suffix(".log").is_some() => {
            (LogLineSource::Job, NoticeLevel::Note, format!("{dir_name}: {reason} ({file})"))
        }
        JobEvent::Note { text } => (LogLineSource::Job, NoticeLevel::Note, sentence(text)),
        _ => return None,
    };
    Some(Effect::Log { target, level, text })
}

fn finding_line(
    logs: &Logs,
    log_dir: &Path,
    dir_name: Option<&str>,
    finding: &Finding,
) -> Option<(NoticeLevel, String)> {
    let level = match finding.severity {
        // The finding that causes the deletion of later segments has its own line.
        _ if finding.code == FindingCode::SegmentDropped => return None,
        Severity::Routine => return None,
        Severity::Warning => NoticeLevel::Warn,
        Severity::Loss | Severity::Fatal => NoticeLevel::Error,
    };
    let index = logs.dir_at(log_dir)?;
    let dir = logs.dirs.get(index)?;
    let known = match dir_name {
        Some(name) => logs.id(index, name).and_then(|id| logs.row(id)).map(|row| &row.findings),
        None => Some(&dir.findings),
    };
    // A partition gets a line for each damaged place or worse problem, and none for the consequences.
    let is_covered = |other: &Finding| {
        let follows = dir_name.is_some() && finding.damage.is_none();
        other == finding || (follows && other.severity >= finding.severity)
    };
    if known.is_some_and(|findings| findings.iter().any(is_covered)) {
        return None;
    }
    let subject = dir_name.unwrap_or(&dir.label);
    Some((level, format!("{subject}: {}", gist(finding))))
}

fn verified_notice(verified: Verified) -> (NoticeLevel, String) {
    let read = format!("Verified {} ({})", partitions(verified.logs), bytes(verified.bytes));
    match verified.bad {
        0 => (NoticeLevel::Note, format!("{read}: no problems found.")),
        bad => {
            let bad = plural(bad, "partition has", "partitions have");
            (NoticeLevel::Error, format!("{read}: {bad} problems."))
        }
    }
}

fn preflight_notice([fatal, loss, warnings]: [u64; 3]) -> (NoticeLevel, String) {
    let kinds = [
        (fatal, "startup failure", "startup failures"),
        (loss, "data loss", "data losses"),
        (warnings, "warning", "warnings"),
    ];
    let found = kinds.into_iter().filter(|(count, ..)| *count > 0);
    let found: Vec<String> = found.map(|(count, one, many)| plural(count, one, many)).collect();
    if found.is_empty() {
        let text = "Preflight found no problems in the configuration, metadata log and small files.";
        return (NoticeLevel::Note, text.to_owned());
    }
    let level = if fatal + loss > 0 { NoticeLevel::Error } else { NoticeLevel::Warn };
    (level, format!("Preflight found {}.", found.join(", ")))
}
