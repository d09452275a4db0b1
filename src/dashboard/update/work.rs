//! Handles the events of scans, plans and jobs, and reports them in notices and log lines. A *job* is the process that
//! applies a plan, and the *gate* checks the plan against the disk before it. A *loss account* lists the records that a
//! plan deletes. A *walk* measures the files of all log dirs.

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
use crate::dashboard::state::view::PendingAction;
use crate::dashboard::state::work::{RunningWork, WorkKind};
use crate::dashboard::state::world::{CurrentPlan, FinishedJob};
use crate::dashboard::verdict::wording::{sentence, short_statement};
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
use crate::present::partition_text::chosen_repair;
use crate::present::recording::Verified;
use crate::present::text::{bytes, offset, plural};
use crate::terms::Timestamp;

const PENDING_LIMIT_TEXT: &str = "krescue sends the limit once the broker answers, and asks first if it deletes more.";

pub(super) fn on_event(state: &mut State, event: Event, effects: &mut Effects) {
    match event {
        Event::WorkStarted { kind, at } => on_work_started(state, kind, at),
        Event::JobFound { kind, plan, hash, at } => {
            adopt_plan(state, plan, hash, at);
            on_work_started(state, kind, at);
        }
        Event::JobKilled(killed) => {
            let text = format!("Job {} was killed before it finished. Run krescue jobs for details.", killed.job);
            notify(state, effects, NoticeLevel::Warn, &text);
            state.world.killed_job = Some(killed);
        }
        Event::Progress { progress, at } => {
            if let Some(work) = state.world.work.as_mut().filter(|work| work.is_running()) {
                work.on_progress(progress, at);
                state.world.logs.measure_work(work);
            }
        }
        Event::WorkReported(event) => on_job_event(state, &event, effects),
        Event::Planned { plan, hash, request, why_not_stored, at } => {
            let were_dirs_in_use = state.world.may_broker_be_running();
            on_planned(
                state,
                CurrentPlan { why_not_stored, were_dirs_in_use, ..CurrentPlan::new(plan, hash, request, at) },
                effects,
            );
        }
        Event::Verified(verified) => {
            finish_request(state);
            let (level, text) = verified_notice(verified);
            notify(state, effects, level, &text);
        }
        Event::PreflightEnded(counts) => {
            finish_request(state);
            let (level, text) = preflight_notice(counts);
            notify(state, effects, level, &text);
        }
        Event::PlanFailed(cause) => {
            finish_request(state);
            state.view.pending = PendingAction::Nothing;
            let text = sentence(&cause);
            notify(state, effects, NoticeLevel::Error, &text);
            retention::update::on_plan_failed(state, &text);
        }
        Event::PlanCancelled => {
            finish_request(state);
            state.view.pending = PendingAction::Nothing;
            notify(state, effects, NoticeLevel::Note, "Stopped. Nothing was changed.");
        }
        Event::ApplyFailed(cause) => {
            state.world.logs.check.is_at_gate = false;
            if let Some(shown) = &mut state.world.plan {
                shown.is_applied = false;
                let hash = shown.hash.clone();
                route::run::on_plan_ended(state, &hash, Some(&cause), effects);
            }
            let text = format!("The plan was not applied. {}", sentence(&cause));
            notify(state, effects, NoticeLevel::Error, &text);
        }
        _ => {}
    }
}

/// Keeps a new plan, closes the dialogs of older ones, and opens it if the operator waits for it.
fn on_planned(state: &mut State, shown: CurrentPlan, effects: &mut Effects) {
    finish_request(state);
    let logs = &mut state.world.logs;
    if shown.request.recovers_whole_broker() {
        logs.on_full_scan(&shown.plan, shown.made_at, !shown.were_dirs_in_use);
    } else {
        logs.on_unapplied_plan(&shown.plan);
    }
    let text = format!(
        "Plan {} is ready. It would change {}.",
        short_hash(&shown.hash),
        partitions(shown.summary.changed_partitions)
    );
    effects.push(Effect::log(NoticeLevel::Note, text));
    // The dialog of a single change to the cluster stays, because it shows that change's result.
    state.view.overlays.retain(|overlay| match overlay {
        Overlay::Plan(dialog) => dialog.hash == shown.hash || dialog.single_change().is_some(),
        _ => true,
    });
    state.world.plan = Some(shown);
    state.view.recovery_table.mark_outdated();
    if state.view.pending == PendingAction::ShowPlan {
        state.view.pending = PendingAction::Nothing;
        operations::show_plan(state, effects);
    }
}

/// Takes the plan of a job that was already running when the dashboard opened.
fn adopt_plan(state: &mut State, plan: Arc<RecoveryPlan>, hash: String, at: Timestamp) {
    state.view.pane = match plan.act {
        PlanKind::CleanUp => PaneId::Volumes,
        _ => PaneId::Recovery,
    };
    state.world.plan = Some(CurrentPlan::already_applied(plan, hash, at));
}

fn on_work_started(state: &mut State, kind: WorkKind, at: Timestamp) {
    let world = &mut state.world;
    world.logs.stop_check();
    match &kind {
        WorkKind::Scan | WorkKind::Verify => world.logs.on_scan_started(),
        WorkKind::Apply { plan_hash, .. } => {
            world.killed_job = None;
            world.logs.check.is_at_gate = false;
            match world.plan.as_ref().filter(|shown| shown.hash == *plan_hash) {
                Some(shown) => world.logs.on_job_started(&shown.plan),
                None => world.logs.on_unknown_job_started(),
            }
        }
    }
    world.work = Some(RunningWork::new(kind, at));
    state.view.recovery_table.mark_outdated();
}

/// Ends the scan that the operator asked for. The automatic check continues if it is still running.
fn finish_request(state: &mut State) {
    state.world.logs.clear_scan_request();
    if !state.world.logs.is_check_scanning() {
        finish_scan(state, JobOutcome::Done);
    }
}

/// Ends the running scan and keeps its read rate, from which the duration of a startup is estimated.
pub(super) fn finish_scan(state: &mut State, outcome: JobOutcome) {
    let world = &mut state.world;
    world.logs.restore_unscanned_rows();
    state.view.recovery_table.mark_outdated();
    if let Some(work) = world.work.as_mut().filter(|work| work.is_running() && !work.is_job()) {
        work.outcome = Some(outcome);
        work.updated_at = state.now;
        if work.progress.bytes().0 > 0 {
            world.scan_bytes_per_s = work.mean_rate().or(world.scan_bytes_per_s);
        }
    }
}

fn on_job_event(state: &mut State, event: &JobEvent, effects: &mut Effects) {
    if state.world.logs.repeats_rule_finding(event) {
        return;
    }
    effects.extend(log_line(&state.world.logs, event));
    if state.world.logs.on_job_event(event) {
        state.view.recovery_table.mark_outdated();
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
    let WorkKind::Apply { job, plan_hash: hash } = work.kind.clone() else {
        return;
    };
    work.outcome = Some(outcome.clone());
    work.updated_at = state.now;
    let was_refused = matches!(outcome, JobOutcome::Refused { .. });
    let applied = state.world.plan.as_ref().filter(|shown| shown.hash == hash);
    let facts = applied.map(|shown| state.view.dialogs.facts_of(shown));
    let loss = facts.as_ref().map(|facts| &facts.loss);
    let (level, mut text) = job_ended_notice(outcome, applied.zip(loss), work.freed_bytes);
    // A cleanup by a shorter retention only deletes files. The topic's setting needs a running broker.
    if *outcome == JobOutcome::Done && applied.is_some_and(retention::outcome::deletes_by_typed_limits) {
        let will_be_sent = route::limits::typed_for_plan(state).is_some_and(|limits| limits.is_set_after_start);
        text = format!("{text} {}", if will_be_sent { PENDING_LIMIT_TEXT } else { "The setting is unchanged." });
    }
    // A plan's summary counts only valid records. Use the loss account's number, which all other screens show.
    let lost_count = loss.map(|loss| Count::total(loss.deleted_by_plan())).filter(|count| count.value() > Some(0));
    state.world.logs.read_rates.deleted_records = lost_count;
    let totals = applied.map(|shown| PlanSummary {
        lost_records: lost_count.and_then(Count::value).or(shown.summary.lost_records),
        ..shown.summary
    });
    if !was_refused && let Some(loss) = loss {
        state.view.due_reports.extend(account::follow_up_subcommands(loss));
    }
    state.world.finished_job = Some(FinishedJob {
        job,
        outcome: outcome.clone(),
        summary: totals,
        hand_over: applied.map(|shown| reached_hand_over(&shown.plan)),
        quarantine: applied.and_then(|shown| shown.plan.backup_dir().map(Into::into)),
        at: state.now,
    });
    state.world.logs.on_job_ended(was_refused);
    state.view.recovery_table.mark_outdated();
    notify(state, effects, level, &text);
    route::run::on_job_ended(state, &hash, outcome, effects);
    if state.view.pending == PendingAction::Quit {
        effects.push(Effect::Quit);
        return;
    }
    // The listing starts the automatic check, so the next verdict rests on the disk and not on the plan.
    effects.push(Effect::ListLogDirs);
    if !was_refused {
        volumes::update::start_walk(state, effects);
        effects.push(Effect::PollCluster);
    } else if let Some(shown) = &mut state.world.plan {
        shown.is_applied = false;
    }
}

fn partitions(count: u64) -> String {
    plural(count, "partition", "partitions")
}

/// Describes how a job ended. `applied` is its plan, if the session knows it.
fn job_ended_notice(
    outcome: &JobOutcome,
    applied: Option<(&CurrentPlan, &LossAccount)>,
    freed: Option<u64>,
) -> (NoticeLevel, String) {
    let done = || match applied {
        Some((shown, loss)) => changes_text(shown, loss, freed),
        None => "The job finished.".to_owned(),
    };
    // A `beside_broker` plan is applied while the broker keeps running.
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

/// Describes what an applied plan has changed, and which records it has deleted.
fn changes_text(shown: &CurrentPlan, loss: &LossAccount, freed: Option<u64>) -> String {
    let plan = &shown.plan;
    let sum = &shown.summary;
    let mut changed = plan.partitions().filter(|log| log.verdict.is_applied() && !log.steps.is_empty());
    let subject = match (changed.next(), changed.next()) {
        (Some(only), None) => only.dir_name.clone(),
        _ => partitions(sum.changed_partitions),
    };
    let headline = match plan.act {
        _ if plan.undoes.is_some() => return format!("Undid the plan and restored {subject}."),
        PlanKind::Recover if sum.changed_partitions == 0 => "Finished the recovery".to_owned(),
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
        [outcome] => format!("{headline}. {outcome} {result}"),
        _ => format!("{headline}. {result}"),
    }
}

/// Describes what became of a partition that was truncated, or for which the operator chose a repair.
fn partition_outcome(log: &PartitionPlan) -> Option<String> {
    let name = &log.dir_name;
    let is_truncated = matches!(log.verdict, Verdict::Truncate(_));
    match chosen_repair(log) {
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
    Some(Effect::Log { source: target, level, text })
}

/// Returns the log line of a finding, unless it is harmless or an earlier line covers it.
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
    let index = logs.dir_index(log_dir)?;
    let dir = logs.dirs.get(index)?;
    let row_findings = match dir_name {
        Some(name) => logs.row_id(index, name).and_then(|id| logs.row(id)).map(|row| &row.findings),
        None => Some(&dir.findings),
    };
    // A partition gets a line for each damaged place or worse problem, and none for the consequences.
    let is_covered = |other: &Finding| {
        let is_consequence = dir_name.is_some() && finding.damage.is_none();
        other == finding || (is_consequence && other.severity >= finding.severity)
    };
    if row_findings.is_some_and(|findings| findings.iter().any(is_covered)) {
        return None;
    }
    let subject = dir_name.unwrap_or(&dir.label);
    Some((level, format!("{subject}: {}", short_statement(finding))))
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
