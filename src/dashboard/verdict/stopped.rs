//! Builds the header's verdict for a stopped broker. The verdict and its next step are the same as in `preflight`.
//!
//! The dashboard adds the failed startups that it has watched. *The check* is its automatic preflight check, and a
//! *report* is that check's result. A *recording* is a saved session that is replayed. It has no report, so
//! `recorded_report` makes one from the recorded partitions and log dirs.

use super::step::{advised, start_command};
use super::wording::{dir_label, gist, place, sentence, work_progress};
use super::{CheckStage, HostVerdict, StartText, VerdictCauseKind, jobs};
use crate::check::crash_loop::{crash_loop_of, failures_in_a_row};
use crate::check::report::{BrokerState, HostReport, Stage, StartRisk};
use crate::check::verdict::{CheckProgress, Label, START_SOURCES, StartCause, StartVerdict, StartupImpact};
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
    disk_damage_text, named_cause, start_statements, state_text, unread_transactions_statement,
};
use crate::present::prescan::{skipped_text, unused_text};
use crate::present::startup::progress::ended_by;
use crate::present::text::{bytes, finding_sentence, recent_age};
use crate::present::volumes::{cause_text, filled_text};
use crate::route::next_step::{NextStep, StepKind};
use crate::terms::{Timestamp, rights};

pub(super) fn verdict(state: &State) -> HostVerdict {
    with_failed_startups(state, jobs::with_last_job(state, of_disk(state)))
}

/// Returns the verdict when it is unknown whether a broker uses the log dirs. No batch is read then.
pub(super) fn maybe_running(state: &State, why: &str) -> HostVerdict {
    let unknown = "It is unknown whether the broker is running.";
    let label = Label::of_check(state.shown().logs.start_verdict(), CheckProgress::Incomplete);
    if label == Label::DO_NOT_START {
        return of_disk(state).after(unknown);
    }
    let verdict = HostVerdict::new(label, unknown).before(&sentence(why));
    match advised(state) {
        Some(step) => verdict.with_step(state, step),
        None => verdict.with_words(
            rights::by_user("run krescue as root or as the broker's user.", "check the .lock file of each log dir."),
            None,
        ),
    }
}

/// Returns the verdict of the newest report, or else how far the check is. DO NOT START is shown as soon as it is
/// known, but a verdict that allows the start waits for the end of the check.
pub(crate) fn of_disk(state: &State) -> HostVerdict {
    let world = state.shown();
    let progress = progress(state);
    let logs = &world.logs;
    let job = jobs::unfinished(world);
    // While a new check runs, the previous verdict stays on screen.
    if let Some(held) = logs.held_verdict() {
        return held.clone().before(&format!("Still checking{}.", progress.unwrap_or_default()));
    }
    let so_far = logs.start_verdict();
    let label = |progress| Label::of_check(so_far, progress);
    let check_again = NextStep::from(StepKind::CheckAgain { has_cause: false });
    match (logs.judged(), progress, &logs.check.stage) {
        (Some(judged), Some(progress), _) if so_far == Some(StartVerdict::DoNotStart) => {
            let verdict = of_report(world, judged).before(&format!("Still checking{progress}."));
            match advised(state) {
                Some(step) => verdict.with_step(state, step),
                None => verdict.with_words("wait for the end of the check.", None),
            }
        }
        (Some(judged), None, _) if so_far == Some(StartVerdict::DoNotStart) => assessed(state, judged),
        (_, Some(progress), _) => {
            let is_unjudged = job.as_ref().is_some_and(|job| job.needs_check) && !logs.is_checked();
            let verdict = checking(
                state,
                label(if is_unjudged { CheckProgress::AfterUnfinishedJob } else { CheckProgress::Running }),
                &progress,
            );
            if job.is_some_and(|job| job.needs_command) { verdict.with_words(jobs::SEE_JOBS, None) } else { verdict }
        }
        _ if logs.dirs.is_empty() => {
            HostVerdict::new(label(CheckProgress::Impossible), "No log dir is known, so nothing was checked.")
                .with_words("name the broker with --config FILE or --log-dirs DIR.", None)
        }
        (_, None, CheckStage::Stopped) => HostVerdict::new(
            label(CheckProgress::Incomplete),
            "The check was stopped, so some partitions may be damaged.",
        )
        .with_step(state, &check_again),
        (_, None, CheckStage::Failed(cause)) => HostVerdict::new(label(CheckProgress::Incomplete), "The check failed.")
            .before(&sentence(cause))
            .with_step(state, &check_again),
        (Some(judged), None, _) => assessed(state, judged),
        (None, None, _) => {
            with_next_step(state, HostVerdict::new(label(CheckProgress::Done), "Not everything was checked."))
        }
    }
}

/// Returns why the startups of a crash loop fail, in full sentences.
pub(crate) fn cause_of_loop(state: &State) -> String {
    let logs = &state.world.logs;
    if let Some(judged) = logs.judged()
        && logs.start_verdict() == Some(StartVerdict::DoNotStart)
    {
        return of_report(&state.world, judged).brief;
    }
    logs.last_stop().and_then(|stop| stop.brief.clone()).unwrap_or_default()
}

/// Returns the verdict of a finished check with its next step, and adds how the broker last stopped and other details.
fn assessed(state: &State, (report, text): (&HostReport, &StartText)) -> HostVerdict {
    let mut verdict = with_next_step(state, of_report(state.shown(), (report, text)));
    let second = second_problem(report);
    verdict.has_more_problems |= second.is_some();
    if let Some((stop, text)) = state.shown().logs.last_stop().and_then(|stop| Some((stop, stop.brief.as_ref()?))) {
        let brief = stop.exception.as_ref().unwrap_or(text);
        if report.assessment.cause == StartCause::LastStop {
            verdict.brief.clone_from(brief);
        } else if stop.is_error && !stop.is_cause_gone {
            verdict.brief = format!("{} {brief}", verdict.brief);
        }
        verdict = verdict.with_detail(text);
    }
    let details =
        [second, filled_volume(report), unused_text(&report.saved_scan), skipped_text(&report.saved_scan, "press S.")];
    details.into_iter().flatten().fold(verdict, |verdict, detail| verdict.with_detail(&detail))
}

/// Turns a report into a verdict without a step. If a lack of space is fatal, the header names only that log dir.
fn of_report(world: &World, (report, text): (&HostReport, &StartText)) -> HostVerdict {
    let fatal = report.assessment.problem.as_ref().filter(|problem| StartupImpact::of(problem) == StartupImpact::Fatal);
    let brief = match fatal
        .filter(|problem| problem.finding.code == FindingCode::NoSpace)
        .and_then(|problem| problem.dir.as_ref())
    {
        Some(dir) => {
            let mut rows = world.volumes.iter().flat_map(|facts| &facts.report.rows);
            let state = if rows.any(|row| row.facts.dir == *dir && row.is_exhausted()) {
                "is full"
            } else {
                "has too little free space"
            };
            format!("Log dir {} {state}.", dir_label(world, dir))
        }
        None => text.brief.clone(),
    };
    HostVerdict {
        brief,
        cause: Some(VerdictCauseKind::of_start(&report.assessment)),
        has_more_problems: fatal.is_some()
            && report.problems.iter().any(|problem| StartupImpact::of(problem) == StartupImpact::DataLoss),
        ..HostVerdict::of_sentences(
            Label::of_check(Some(report.assessment.verdict), CheckProgress::Done),
            text.sentences.clone(),
        )
    }
}

impl StartText {
    /// Builds all sentences about `report`. The header shows only the first one to three, which become `brief`.
    pub(crate) fn of(logs: &Logs, report: &HostReport) -> Self {
        let statements = start_statements(&report.assessment, &report.loss);
        let mut sentences: Vec<_> = statements.iter().map(|statement| sentence(statement)).collect();
        let is_safe = report.assessment.verdict == StartVerdict::SafeToStart;
        // The banner has no list of problems below it, so the problem itself follows the main statement.
        sentences.splice(1..1, problem_text(logs, report));
        sentences.extend(is_safe.then(|| startup_cost(logs)).flatten());
        let has_loss = logs.start_loss().is_some_and(|account| {
            account.unchecked.contains(&Unchecked::LostWrites) || account.entries.iter().any(LossEntry::is_data_loss)
        });
        let problem = report.assessment.problem.as_ref();
        // The number of sentences in the header: the main statement, the problem unless that says enough, and any loss.
        let shown = match problem.map(|problem| (problem.kind, StartupImpact::of(problem))) {
            Some((_, StartupImpact::Fatal)) if problem.and_then(named_cause).is_some() => 1,
            Some((ProblemKind::Log, StartupImpact::DataLoss)) => 1,
            Some((_, StartupImpact::Fatal | StartupImpact::DataLoss)) => 2,
            Some(_) => 2 + usize::from(has_loss),
            None => 1 + usize::from(has_loss),
        };
        // The label already says that no problem was found.
        let skipped = usize::from(has_loss && is_safe && sentences.len() > 1);
        let mut brief: Vec<_> = sentences.iter().take(shown).skip(skipped).cloned().collect();
        if is_safe && let Some(unread) = unread_transactions_statement(&report.assessment) {
            let unread = sentence(&unread);
            if !brief.contains(&unread) {
                brief.push(unread);
            }
        }
        if let Some(refused) = report.refusing.map(state_text) {
            brief.push(refused.clone());
            sentences.push(refused);
        }
        Self { brief: brief.join(" "), sentences }
    }
}

/// Returns a sentence about the problem that decides the verdict; `None` if other sentences already describe it, such
/// as those about lost or refetched records.
fn problem_text(logs: &Logs, report: &HostReport) -> Option<String> {
    let problem = report.assessment.problem.as_ref()?;
    let is_in_account = problem.at_startup != StartupEffect::MarksStray
        && logs.start_loss().is_some_and(|account| account.entries.iter().any(LossEntry::is_data_loss));
    let is_refetched =
        |name: &String| logs.start_loss().is_some_and(|account| account.refetched_partitions().contains(name));
    let text = finding_sentence(problem.finding.statement());
    match (problem.kind, StartupImpact::of(problem), place(problem)) {
        (ProblemKind::Log, StartupImpact::DataLoss | StartupImpact::Damage, _) | (ProblemKind::LastStop, ..) => None,
        (_, StartupImpact::DataLoss, _) if is_in_account => None,
        (ProblemKind::Log, StartupImpact::Warning, _) if problem.partition.as_ref().is_some_and(is_refetched) => None,
        (ProblemKind::Refills | ProblemKind::CleanerCopy, ..) => Some(problem.finding.text.clone()),
        (_, StartupImpact::Warning, Some(place)) => Some(format!("{place}: {text}")),
        _ => Some(text),
    }
}

fn startup_cost(logs: &Logs) -> Option<String> {
    let reads = logs.startup_summary.map(|sum| sum.startup_reads).filter(|bytes| *bytes > 0)?;
    Some(format!("Startup will read {}.", bytes(reads)))
}

/// Says what has filled a volume. It leaves out what the verdict says already.
fn filled_volume(report: &HostReport) -> Option<String> {
    let volume = report.filled_volume()?;
    let mut cause = report.assessment.problem.iter();
    let refills =
        cause.any(|problem| problem.kind == ProblemKind::Refills && problem.dir.iter().any(|dir| volume.holds(dir)));
    if refills && volume.fastest().is_some() {
        return None;
    }
    let is_named = refills || report.full_dir().is_some_and(|dir| volume.holds(dir));
    let text = if is_named { cause_text(volume) } else { filled_text(volume) };
    (!text.is_empty()).then_some(text)
}

/// Describes another problem that forbids the start, besides the one that the verdict is about.
fn second_problem(report: &HostReport) -> Option<String> {
    let first = report.assessment.problem.as_ref()?;
    let second = report.problems.iter().find(|problem| {
        StartupImpact::of(problem) == StartupImpact::Fatal
            && problem.kind != ProblemKind::Log
            && problem.finding.code != first.finding.code
    })?;
    let place = place(second).map_or_else(String::new, |place| format!(" in {place}"));
    Some(format!("Also{place}: {}", gist(&second.finding)))
}

/// Returns the progress of the check or of a scan of all partitions, as a suffix for a sentence. It is empty while the
/// check prepares, and `None` if neither is under way.
pub(crate) fn progress(state: &State) -> Option<String> {
    let world = state.shown();
    if let Some(work) = world.running()
        && world.logs.reaches_all()
    {
        return Some(work_progress(work));
    }
    let is_due = state.setup.subject == ScreenSource::Host || world.listed.is_none();
    let is_complete = world.logs.report().is_some_and(|report| report.stage == Stage::Complete);
    (is_due && !is_complete && world.logs.check.stage == CheckStage::Preparing).then(String::new)
}

fn checking(state: &State, label: Label, progress: &str) -> HostVerdict {
    let world = state.shown();
    let reason = match world.running().map_or(0, |work| work.progress.logs().1) {
        _ if world.listed.is_none() => "Listing the log dirs.".to_owned(),
        0 => "Checking the configuration and the files.".to_owned(),
        _ => format!("Scanning the partitions for damage{progress}."),
    };
    let risk = world.logs.report().and_then(|report| report.start_risk);
    let step = match risk {
        Some(StartRisk::Nothing) => format!("wait for the verdict, or {}", start_command(state)),
        _ => "wait for the verdict.".to_owned(),
    };
    let verdict = HostVerdict::new(label, reason).with_words(step, None);
    risk.into_iter().fold(verdict, |verdict, risk| verdict.before(&risk.text()))
}

fn with_next_step(state: &State, verdict: HostVerdict) -> HostVerdict {
    let logs = &state.shown().logs;
    if let Some(step) = advised(state) {
        return verdict.with_step(state, step);
    }
    let kind = match &logs.check.stage {
        CheckStage::Stopped | CheckStage::Failed(_) => StepKind::CheckAgain { has_cause: false },
        _ if logs.awaits_step() => return verdict.with_words("wait. krescue is trying the possible steps.", None),
        _ if verdict.is(Label::DO_NOT_START) => StepKind::CheckAgain { has_cause: true },
        _ => StepKind::Start(None),
    };
    verdict.with_step(state, &kind.into())
}

/// Adds the failed startups that the dashboard has watched.
///
/// A report keeps its label and its step. The failures are named until their cause is gone, a job has repaired
/// something or the operator asks for a new check.
fn with_failed_startups(state: &State, disk: HostVerdict) -> HostVerdict {
    let Some((label, reason)) = startup_failure(state) else {
        return disk;
    };
    let last_stop = state.shown().logs.last_stop();
    let is_blocked = disk.is(Label::DO_NOT_START);
    // Do not repeat an error that the report has found in Kafka's log. A kill by the kernel is not logged there.
    let is_reported = last_stop.is_some_and(|stop| stop.brief.is_some() && (stop.is_error || is_blocked));
    match label {
        Label::CrashLoop => disk.after("The broker is in a crash loop."),
        _ if is_reported => disk,
        _ if is_blocked => disk.after("The last startup failed."),
        _ => disk.after(&reason),
    }
}

/// Returns the label and the reason of a failed startup or a crash loop. Returns `None` once the cause is gone, a job
/// has finished since, or the operator has asked for a new check.
fn startup_failure(state: &State) -> Option<(Label, String)> {
    let world = state.shown();
    if world.logs.last_stop().is_some_and(|stop| stop.is_cause_gone) {
        return None;
    }
    let repaired =
        world.ended.as_ref().filter(|ended| matches!(ended.outcome, JobOutcome::Done | JobOutcome::DoneButLeft { .. }));
    let settled_at: Option<Timestamp> = repaired.map(|ended| ended.at).max(world.logs.check.failures_dismissed_at);
    let Some(startup) = world.startup.as_ref().filter(|startup| !startup.is_up()) else {
        if settled_at.is_some() {
            return None;
        }
        let history = world.failed_startups()?;
        return Some((Label::CrashLoop, sentence(&failures_in_a_row(history)?)));
    };
    if settled_at.is_some_and(|at| at >= startup.report.at) {
        return None;
    }
    if let Some(text) = crash_loop_of(&startup.report, &startup.history) {
        return Some((Label::CrashLoop, sentence(&text)));
    }
    let text = ended_by(startup.report.end.as_ref()?, startup.report.kernel_kill.as_ref());
    Some((Label::StartupFailed, format!("{} That was {}.", sentence(&text), recent_age(startup.report.at, state.now))))
}

/// Judges the rows of a recording as `preflight` judges a scan.
pub(crate) fn recorded_report(logs: &Logs) -> HostReport {
    let mut problems = Vec::new();
    if !logs.is_listing_outdated() {
        for dir in &logs.dirs {
            problems.extend(dir.findings.iter().map(|finding| Problem::of_finding(finding, Some(&dir.path))));
        }
    }
    problems.extend(logs.row_problems(&problems));
    let unread = SourceState::missing("The check has not covered every partition.", "");
    let facts = CheckFacts {
        stage: Stage::Complete,
        broker: BrokerState::Stopped,
        by_rules: problems,
        sources: CheckSources::read(START_SOURCES).with(CheckSource::Batches, unread),
        ..CheckFacts::default()
    };
    judge(&facts, None)
}

/// Returns the verdict in a recording. Its report covers neither the volumes nor the failed startups, so each of them
/// can decide the verdict.
pub(super) fn recorded_verdict(state: &State) -> HostVerdict {
    let verdict = of_rows(state);
    match startup_failure(state) {
        Some((label, reason)) if !verdict.is(Label::DO_NOT_START) => {
            HostVerdict::new(label, reason).with_step(state, &StepKind::CheckAgain { has_cause: true }.into())
        }
        _ => with_failed_startups(state, verdict),
    }
}

fn of_rows(state: &State) -> HostVerdict {
    let logs = &state.shown().logs;
    if logs.start_verdict() == Some(StartVerdict::DoNotStart) {
        return of_disk(state);
    }
    if let Some(reason) = full_volume(state.shown()) {
        return HostVerdict::new(Label::DO_NOT_START, reason)
            .with_step(state, &StepKind::FreeSpace { is_served: false }.into());
    }
    if progress(state).is_some() || logs.dirs.is_empty() {
        return of_disk(state);
    }
    let damage = logs.damage_in_rows().map(|damage| sentence(&disk_damage_text(damage)));
    let reason = damage.unwrap_or_else(|| "A recording holds no complete check of the host.".to_owned());
    let step = if state.view.pane == PaneId::Recovery { "" } else { "press 2 to see what was recorded." };
    HostVerdict::new(Label::START_WITH_CARE, reason).with_words(step, Some(PaneId::Recovery.digit()))
}

/// Names a full volume by its measured free space, because a recording has no results of the preflight rules.
fn full_volume(world: &World) -> Option<String> {
    let row = world.volumes.as_ref()?.report.rows.iter().find(|row| row.is_exhausted())?;
    let free = row.facts.space.map_or_default(|space| format!(" ({} free)", bytes(space.free)));
    Some(format!("{} is full{free}. Kafka needs free space to start.", dir_label(world, &row.facts.dir)))
}
