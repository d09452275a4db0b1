//! Builds the header's verdict for a stopped broker. The verdict and its next step are the same as in `preflight`.
//!
//! The dashboard runs that preflight *check* by itself, and receives a `HostReport` after each stage. This file turns
//! the newest report into text, and adds the failed startups that the dashboard has watched. A replayed *recording* of
//! a session has no check, so its verdict comes from the recorded scan results and volumes.

use super::step::{advised_step, start_instruction};
use super::wording::{dir_label, problem_place, sentence, short_statement, work_progress_suffix};
use super::{CheckStage, HostVerdict, StartExplanation, VerdictCauseKind, jobs};
use crate::check::crash_loop::{describe_loop_while_down, describe_loop_while_starting};
use crate::check::report::{BrokerState, HostReport, ReportStage, StartRisk};
use crate::check::verdict::{CheckProgress, START_SOURCES, StartCause, StartVerdict, StartupImpact, VerdictLabel};
use crate::check::{CheckFacts, judge};
use crate::dashboard::action::PaneId;
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::world::World;
use crate::dashboard::state::{ScreenSource, State};
use crate::engine::JobOutcome;
use crate::log::FindingCode;
use crate::plan::loss::{LossEntry, Unchecked};
use crate::plan::preflight::{CheckSource, CheckSources, Problem, ProblemKind, SourceState, StartupEffect};
use crate::present::broker_verdict::{
    cause_clause, disk_damage_text, start_statements, unread_transactions_statement, worst_partitions_text,
};
use crate::present::prescan::{full_reads_text, skipped_text};
use crate::present::startup::progress::end_text_with_kill;
use crate::present::text::{bytes, finding_sentence, recent_age};
use crate::present::volumes::{cause_text, filled_text};
use crate::route::next_step::{NextStep, StepKind};
use crate::terms::rights;

/// Returns the verdict of the check, preceded by the last job and the last startups if they went wrong.
pub(super) fn verdict(state: &State) -> HostVerdict {
    with_failed_startups(state, jobs::with_last_job(state, verdict_from_check(state)))
}

/// Returns the verdict when it is unknown whether a broker uses the log dirs. No batch is read then.
pub(super) fn verdict_if_maybe_running(state: &State, why: &str) -> HostVerdict {
    let unknown = "It is unknown whether the broker is running.";
    let label = VerdictLabel::of_check(state.world_on_screen().logs.start_verdict(), CheckProgress::Incomplete);
    if label == VerdictLabel::DO_NOT_START {
        return verdict_from_check(state).prepend_reason(unknown);
    }
    let step = rights::by_user("run krescue as root or as the broker's user.", "check the .lock file of each log dir.");
    HostVerdict::new(label, unknown).append_reason(&sentence(why)).with_advised_step_or(state, step, None)
}

/// Returns the verdict of the newest report, or else how far the check is. DO NOT START is shown as soon as it is
/// known, but a verdict that allows the start waits for the end of the check.
pub(crate) fn verdict_from_check(state: &State) -> HostVerdict {
    let world = state.world_on_screen();
    let progress = check_progress_suffix(state);
    // While a new check runs, the previous verdict stays on screen.
    if let Some(previous) = world.logs.held_verdict() {
        return previous.clone().append_reason(&format!("Still checking{}.", progress.unwrap_or_default()));
    }
    let Some(progress) = progress else {
        return verdict_after_check(state);
    };
    match world.logs.report_and_text() {
        Some((report, text)) if forbids_start(&world.logs) => verdict_from_report(world, report, text)
            .append_reason(&format!("Still checking{progress}."))
            .with_advised_step_or(state, "wait for the end of the check.", None),
        _ => verdict_during_check(state, &progress),
    }
}

fn forbids_start(logs: &Logs) -> bool {
    logs.start_verdict() == Some(StartVerdict::DoNotStart)
}

/// Says what the running check is doing, while it has found nothing that forbids the start.
fn verdict_during_check(state: &State, progress: &str) -> HostVerdict {
    let world = state.world_on_screen();
    let job = jobs::unfinished_job(world);
    let must_check_job = job.as_ref().is_some_and(|job| job.needs_check) && !world.logs.is_checked();
    let check_progress = if must_check_job { CheckProgress::AfterUnfinishedJob } else { CheckProgress::Running };
    let (_, partitions_to_scan) = world.running_work().map_or((0, 0), |work| work.progress.logs());
    let reason = if world.listed_at.is_none() {
        "Listing the log dirs.".to_owned()
    } else if partitions_to_scan == 0 {
        "Checking the configuration and the files.".to_owned()
    } else {
        format!("Scanning the partitions for damage{progress}.")
    };
    let risk = world.logs.report().and_then(|report| report.start_risk);
    let step = if job.is_some_and(|job| job.needs_command) {
        jobs::SEE_JOBS_STEP.to_owned()
    } else if risk == Some(StartRisk::Nothing) {
        format!("wait for the verdict, or {}", start_instruction(state))
    } else {
        "wait for the verdict.".to_owned()
    };
    let verdict = HostVerdict::new(VerdictLabel::of_check(world.logs.start_verdict(), check_progress), reason)
        .with_step_text(step, None);
    match risk {
        Some(risk) => verdict.append_reason(&risk.text()),
        None => verdict,
    }
}

/// Returns the verdict once the check has finished, failed or been stopped. DO NOT START holds in all three cases.
fn verdict_after_check(state: &State) -> HostVerdict {
    let logs = &state.world_on_screen().logs;
    let label = |progress| VerdictLabel::of_check(logs.start_verdict(), progress);
    let check_again = NextStep::from(StepKind::CheckAgain { has_cause: false });
    match (logs.report_and_text(), &logs.check.stage) {
        (Some((report, text)), _) if forbids_start(logs) => detailed_verdict(state, report, text),
        _ if logs.dirs.is_empty() => {
            HostVerdict::new(label(CheckProgress::Impossible), "No log dir is known, so nothing was checked.")
                .with_step_text("name the broker with --config FILE or --log-dirs DIR.", None)
        }
        (_, CheckStage::Stopped) => {
            let reason = "The check was stopped, so some partitions may be damaged.";
            HostVerdict::new(label(CheckProgress::Incomplete), reason).with_step(state, &check_again)
        }
        (_, CheckStage::Failed(cause)) => HostVerdict::new(label(CheckProgress::Incomplete), "The check failed.")
            .append_reason(&sentence(cause))
            .with_step(state, &check_again),
        (Some((report, text)), _) => detailed_verdict(state, report, text),
        (None, _) => with_next_step(state, HostVerdict::new(label(CheckProgress::Done), "Not everything was checked.")),
    }
}

/// Returns why the broker keeps restarting: what forbids its start, or else how it last stopped.
pub(crate) fn crash_loop_cause(state: &State) -> String {
    let logs = &state.world.logs;
    match logs.report_and_text() {
        Some((report, text)) if forbids_start(logs) => verdict_from_report(&state.world, report, text).brief_reason,
        _ => logs.last_stop().and_then(|stop| stop.brief.clone()).unwrap_or_default(),
    }
}

/// Returns the verdict of `report` with its next step, and adds how the broker last stopped and other details.
fn detailed_verdict(state: &State, report: &HostReport, text: &StartExplanation) -> HostVerdict {
    let mut verdict = with_next_step(state, verdict_from_report(state.world_on_screen(), report, text));
    let second_problem = second_problem_text(report);
    verdict.has_more_problems |= second_problem.is_some();
    if let Some(stop) = state.world_on_screen().logs.last_stop()
        && let Some(stop_text) = &stop.brief
    {
        let short_text = stop.exception.as_ref().unwrap_or(stop_text);
        if report.assessment.cause == StartCause::LastStop {
            verdict.brief_reason.clone_from(short_text);
        } else if stop.is_error && !stop.is_cause_gone {
            verdict.brief_reason = format!("{} {short_text}", verdict.brief_reason);
        }
        verdict = verdict.append_detail(stop_text);
    }
    let scan = &report.saved_scan;
    let details = [second_problem, filled_volume_text(report), full_reads_text(scan), skipped_text(scan, "press S.")];
    details.into_iter().flatten().fold(verdict, |verdict, detail| verdict.append_detail(&detail))
}

/// Turns a report into a verdict without a step. If a lack of space is fatal, the header names only that log dir.
fn verdict_from_report(world: &World, report: &HostReport, text: &StartExplanation) -> HostVerdict {
    let fatal =
        report.assessment.main_problem.as_ref().filter(|problem| StartupImpact::of(problem) == StartupImpact::Fatal);
    let brief_reason = if let Some(problem) = fatal
        && problem.finding.code == FindingCode::NoSpace
        && let Some(dir) = &problem.dir
    {
        let mut volumes = world.volumes.iter().flat_map(|facts| &facts.report.rows);
        let is_full = volumes.any(|volume| volume.facts.dir == *dir && volume.is_exhausted());
        let shortage = if is_full { "is full" } else { "has too little free space" };
        format!("Log dir {} {shortage}.", dir_label(world, dir))
    } else {
        text.brief_reason.clone()
    };
    let loses_data = |problem: &Problem| StartupImpact::of(problem) == StartupImpact::DataLoss;
    let label = VerdictLabel::of_check(Some(report.assessment.verdict), CheckProgress::Done);
    HostVerdict {
        brief_reason,
        cause: Some(VerdictCauseKind::of_start(&report.assessment)),
        has_more_problems: fatal.is_some() && report.problems.iter().any(loses_data),
        ..HostVerdict::from_sentences(label, text.sentences.clone())
    }
}

impl StartExplanation {
    /// Builds all sentences about `report`. The header shows only the first one to three.
    pub(crate) fn from_report(logs: &Logs, report: &HostReport) -> Self {
        let statements = start_statements(&report.assessment, &report.loss);
        let mut sentences: Vec<_> = statements.iter().map(|statement| sentence(statement)).collect();
        let is_safe = report.assessment.verdict == StartVerdict::SafeToStart;
        // The header has no list of problems below it, so the problem itself follows the main statement.
        sentences.splice(1..1, problem_text(logs, report));
        if is_safe {
            sentences.extend(startup_reads_text(logs));
        }
        let has_loss = logs.loss_at_startup().is_some_and(|account| {
            account.unchecked.contains(&Unchecked::LostWrites) || account.entries.iter().any(LossEntry::is_data_loss)
        });
        let problem = report.assessment.main_problem.as_ref();
        // The header has the main statement, then the problem, then any loss. The main statement is enough if it names
        // the cause of a fatal problem (`cause_clause`), or the records that a damaged partition loses.
        let brief_len = match problem.map(|problem| (problem.kind, StartupImpact::of(problem))) {
            Some((_, StartupImpact::Fatal)) if problem.and_then(cause_clause).is_some() => 1,
            Some((ProblemKind::Log, StartupImpact::DataLoss)) => 1,
            Some((_, StartupImpact::Fatal | StartupImpact::DataLoss)) => 2,
            Some(_) => 2 + usize::from(has_loss),
            None => 1 + usize::from(has_loss),
        };
        // The label already says that no problem was found, so the loss takes the place of that statement.
        let omits_first = has_loss && is_safe && sentences.len() > 1;
        let mut brief: Vec<_> = sentences.iter().take(brief_len).skip(usize::from(omits_first)).cloned().collect();
        if is_safe && let Some(unread) = unread_transactions_statement(&report.assessment) {
            let unread = sentence(&unread);
            if !brief.contains(&unread) {
                brief.push(unread);
            }
        }
        if let Some(refused_writes) = report.refusing_partitions.map(worst_partitions_text) {
            brief.push(refused_writes.clone());
            sentences.push(refused_writes);
        }
        Self { brief_reason: brief.join(" "), sentences }
    }
}

/// Returns a sentence about the problem that decides the verdict; `None` if other sentences already describe it, such
/// as those about lost or refetched records. A `ProblemKind::Log` is a finding of the partition scan.
fn problem_text(logs: &Logs, report: &HostReport) -> Option<String> {
    let problem = report.assessment.main_problem.as_ref()?;
    // A dir that becomes stray is only renamed, so the sentences about deleted records do not describe it.
    let is_loss_stated = problem.at_startup != StartupEffect::MarksStray
        && logs.loss_at_startup().is_some_and(|account| account.entries.iter().any(LossEntry::is_data_loss));
    let is_refetched =
        |name: &String| logs.loss_at_startup().is_some_and(|account| account.refetched_partitions().contains(name));
    let text = finding_sentence(problem.finding.first_sentence());
    match (problem.kind, StartupImpact::of(problem), problem_place(problem)) {
        (ProblemKind::Log, StartupImpact::DataLoss | StartupImpact::Damage, _) | (ProblemKind::LastStop, ..) => None,
        (_, StartupImpact::DataLoss, _) if is_loss_stated => None,
        (ProblemKind::Log, StartupImpact::Warning, _) if problem.partition.as_ref().is_some_and(is_refetched) => None,
        // The producers or the log cleaner would soon fill a volume. These findings are shown with all their sentences.
        (ProblemKind::Refills | ProblemKind::CleanerCopy, ..) => Some(problem.finding.text.clone()),
        (_, StartupImpact::Warning, Some(place)) => Some(format!("{place}: {text}")),
        _ => Some(text),
    }
}

fn startup_reads_text(logs: &Logs) -> Option<String> {
    let reads = logs.startup_summary.map(|sum| sum.startup_reads).filter(|bytes| *bytes > 0)?;
    Some(format!("Startup will read {}.", bytes(reads)))
}

/// Says what has filled a volume, without naming the volume twice. Returns `None` if the verdict is that producers
/// would soon fill it again (`Refills`), and `fastest` knows what grows there.
fn filled_volume_text(report: &HostReport) -> Option<String> {
    let volume = report.nearly_full_volume()?;
    let refills =
        |problem: &Problem| problem.kind == ProblemKind::Refills && problem.dir.iter().any(|dir| volume.has_dir(dir));
    let is_about_refill = report.assessment.main_problem.as_ref().is_some_and(refills);
    if is_about_refill && volume.fastest().is_some() {
        return None;
    }
    let is_volume_named = is_about_refill || report.full_dir().is_some_and(|dir| volume.has_dir(dir));
    let text = if is_volume_named { cause_text(volume) } else { filled_text(volume) };
    (!text.is_empty()).then_some(text)
}

/// Describes another problem that forbids the start, besides the one that the verdict is about.
fn second_problem_text(report: &HostReport) -> Option<String> {
    let first = report.assessment.main_problem.as_ref()?;
    let second = report.problems.iter().find(|problem| {
        StartupImpact::of(problem) == StartupImpact::Fatal
            && problem.kind != ProblemKind::Log
            && problem.finding.code != first.finding.code
    })?;
    let place = problem_place(second).map_or_else(String::new, |place| format!(" in {place}"));
    Some(format!("Also{place}: {}", short_statement(&second.finding)))
}

/// Returns the progress of the check or of a scan of all partitions, as a suffix for a sentence. It is empty while the
/// check prepares, and `None` if neither is under way.
pub(crate) fn check_progress_suffix(state: &State) -> Option<String> {
    let world = state.world_on_screen();
    if let Some(work) = world.running_work()
        && world.logs.covers_all_rows()
    {
        return Some(work_progress_suffix(work));
    }
    // A recording has no check, so it only waits for its first listing.
    let expects_check = state.setup.source == ScreenSource::Host || world.listed_at.is_none();
    let is_complete = world.logs.report().is_some_and(|report| report.stage == ReportStage::Complete);
    let is_preparing = expects_check && !is_complete && world.logs.check.stage == CheckStage::Preparing;
    is_preparing.then(String::new)
}

/// Adds the step that the check recommends. Without one, the step is to wait, to check again or to start the broker.
fn with_next_step(state: &State, verdict: HostVerdict) -> HostVerdict {
    let logs = &state.world_on_screen().logs;
    if let Some(step) = advised_step(state) {
        return verdict.with_step(state, step);
    }
    let kind = match &logs.check.stage {
        CheckStage::Stopped | CheckStage::Failed(_) => StepKind::CheckAgain { has_cause: false },
        _ if logs.awaits_step() => return verdict.with_step_text("wait. krescue is trying the possible steps.", None),
        _ if verdict.has_label(VerdictLabel::DO_NOT_START) => StepKind::CheckAgain { has_cause: true },
        _ => StepKind::Start(None),
    };
    verdict.with_step(state, &kind.into())
}

/// Puts the failed startups that the dashboard has watched before the reason. The label and the step stay.
fn with_failed_startups(state: &State, verdict: HostVerdict) -> HostVerdict {
    let Some((label, reason)) = startup_failure(state) else {
        return verdict;
    };
    let last_stop = state.world_on_screen().logs.last_stop();
    let is_start_forbidden = verdict.has_label(VerdictLabel::DO_NOT_START);
    // Do not repeat an error that the report has found in Kafka's log. A kill by the kernel is not logged there.
    let is_reported = last_stop.is_some_and(|stop| stop.brief.is_some() && (stop.is_error || is_start_forbidden));
    match label {
        VerdictLabel::CrashLoop => verdict.prepend_reason("The broker is in a crash loop."),
        _ if is_reported => verdict,
        _ if is_start_forbidden => verdict.prepend_reason("The last startup failed."),
        _ => verdict.prepend_reason(&reason),
    }
}

/// Returns the label and the reason of a failed startup or a crash loop. Returns `None` once the cause is gone, a job
/// has finished since, or the operator has asked for a new check.
fn startup_failure(state: &State) -> Option<(VerdictLabel, String)> {
    let world = state.world_on_screen();
    if world.logs.last_stop().is_some_and(|stop| stop.is_cause_gone) {
        return None;
    }
    let completed_job = world
        .finished_job
        .as_ref()
        .filter(|ended| matches!(ended.outcome, JobOutcome::Done | JobOutcome::DoneButLeft { .. }));
    let dismissed_at = completed_job.map(|ended| ended.at).max(world.logs.check.failures_dismissed_at);
    let Some(startup) = world.startup.as_ref().filter(|startup| !startup.is_up()) else {
        // The dashboard has watched no failed startup, so only the history can show one.
        if dismissed_at.is_some() {
            return None;
        }
        let history = world.failed_startups()?;
        return Some((VerdictLabel::CrashLoop, sentence(&describe_loop_while_down(history)?)));
    };
    if dismissed_at.is_some_and(|at| at >= startup.report.at) {
        return None;
    }
    if let Some(text) = describe_loop_while_starting(&startup.report, &startup.history) {
        return Some((VerdictLabel::CrashLoop, sentence(&text)));
    }
    let text = end_text_with_kill(startup.report.end.as_ref()?, startup.report.kernel_kill.as_ref());
    Some((
        VerdictLabel::StartupFailed,
        format!("{} That was {}.", sentence(&text), recent_age(startup.report.at, state.now)),
    ))
}

/// Makes a report from the recorded findings of the log dirs and partitions, as `preflight` does from a scan.
pub(crate) fn recorded_report(logs: &Logs) -> HostReport {
    let mut problems = Vec::new();
    if !logs.is_listing_outdated() {
        for dir in &logs.dirs {
            problems.extend(dir.findings.iter().map(|finding| Problem::from_finding(finding, Some(&dir.path))));
        }
    }
    problems.extend(logs.row_problems(&problems));
    let unread = SourceState::missing("The check has not covered every partition.", "");
    let facts = CheckFacts {
        stage: ReportStage::Complete,
        broker: BrokerState::Stopped,
        rule_problems: problems,
        sources: CheckSources::read(START_SOURCES).with(CheckSource::Batches, unread),
        ..CheckFacts::default()
    };
    judge(&facts, None)
}

/// Returns the verdict in a recording. Its report covers neither the volumes nor the failed startups, so each of them
/// can decide the verdict.
pub(super) fn recorded_verdict(state: &State) -> HostVerdict {
    let verdict = verdict_from_recorded_disk(state);
    match startup_failure(state) {
        Some((label, reason)) if !verdict.has_label(VerdictLabel::DO_NOT_START) => {
            HostVerdict::new(label, reason).with_step(state, &StepKind::CheckAgain { has_cause: true }.into())
        }
        _ => with_failed_startups(state, verdict),
    }
}

/// Judges the recorded findings and free space. A recording is no complete check, so it never shows a start to be safe.
fn verdict_from_recorded_disk(state: &State) -> HostVerdict {
    let logs = &state.world_on_screen().logs;
    if forbids_start(logs) {
        return verdict_from_check(state);
    }
    if let Some(reason) = full_volume_text(state.world_on_screen()) {
        return HostVerdict::new(VerdictLabel::DO_NOT_START, reason)
            .with_step(state, &StepKind::FreeSpace { is_served: false }.into());
    }
    if check_progress_suffix(state).is_some() || logs.dirs.is_empty() {
        return verdict_from_check(state);
    }
    let damage = logs.damage_in_rows().map(|damage| sentence(&disk_damage_text(damage)));
    let reason = damage.unwrap_or_else(|| "A recording holds no complete check of the host.".to_owned());
    let step = if state.view.pane == PaneId::Recovery { "" } else { "press 2 to see what was recorded." };
    HostVerdict::new(VerdictLabel::START_WITH_CARE, reason).with_step_text(step, Some(PaneId::Recovery.digit()))
}

/// Names a full volume by its measured free space, because a recording has no results of the preflight rules.
fn full_volume_text(world: &World) -> Option<String> {
    let row = world.volumes.as_ref()?.report.rows.iter().find(|row| row.is_exhausted())?;
    let free = row.facts.space.map_or_default(|space| format!(" ({} free)", bytes(space.free)));
    Some(format!("{} is full{free}. Kafka needs free space to start.", dir_label(world, &row.facts.dir)))
}
