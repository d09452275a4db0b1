//! The verdict on a stopped broker. It is that of `preflight`, and so is its next step.

use super::next::{Next, advised, fix_and_check, open, press, see_full_volume, start_command};
use super::wording::{dir_label, failure_gist, first_sentence, gist, place, sentence, work_progress};
use super::{CheckStage, HostVerdict, Label, jobs, starting};
use crate::app::action::PaneId;
use crate::app::state::forms::service::START_KEY;
use crate::app::state::{Logs, State, Subject, WorkKind, World};
use crate::check::report::{Stage, StartRisk, skipped_text};
use crate::log::FindingCode;
use crate::plan::loss::{LossAccount, LossEntry, Unchecked};
use crate::plan::preflight::StartupEffect;
use crate::present::pressure::{cause_text, filled_text};
use crate::present::start_verdict::{Assessment, Impact, LOG_RULE, REFILLS, StartVerdict};
use crate::present::startup::last_stop::LAST_STOP;
use crate::present::text::{bytes, finding_sentence};
use crate::terms::rights;

pub(super) fn verdict(state: &State) -> HostVerdict {
    let world = state.shown();
    starting::with_failures(state, jobs::with_last_job(world, of_disk(state)))
}

/// Returns the verdict when it is unknown whether a broker uses the log dirs. No batch is read then.
pub(super) fn maybe_running(state: &State, why: &str) -> HostVerdict {
    let unknown = "It is unknown whether the broker is running.";
    let disk = of_disk(state);
    if disk.is(Label::DO_NOT_START) {
        return disk.after(unknown);
    }
    let reason = format!("{unknown} {}", sentence(why));
    let next = advised(state).unwrap_or_else(|| {
        rights::by_user("run krescue as root or as the broker's user.", "check the .lock file of each log dir.").into()
    });
    HostVerdict::new(Label::START_WITH_CARE, reason, next)
}

fn of_disk(state: &State) -> HostVerdict {
    let world = state.shown();
    let verdict = world.logs.assessment().verdict;
    let is_blocked = verdict == StartVerdict::DoNotStart;
    let is_recording = state.setup.subject == Subject::Recording;
    let check_again = || press('r', "to check again.");
    match (progress(state), world.logs.check_stage()) {
        (Some(progress), _) if is_blocked => {
            let next = advised(state).unwrap_or_else(|| "wait for the end of the check.".into());
            of_assessment(world, next).before(&format!("Still checking{progress}."))
        }
        (None, _) if is_blocked => assessed(state),
        _ if let Some(verdict) = measured_full_volume(world) => verdict,
        (Some(progress), _) => checking(state, &progress),
        (None, _) if world.logs.dirs.is_empty() => HostVerdict::new(
            Label::Unknown,
            "No log dir is known, so nothing was checked.",
            "name the broker with --config FILE or --log-dirs DIR.",
        ),
        (None, CheckStage::Stopped) => HostVerdict::new(
            Label::START_WITH_CARE,
            "The check was stopped, so some partitions may be damaged.",
            check_again(),
        ),
        (None, CheckStage::Failed(cause)) => {
            HostVerdict::new(Label::START_WITH_CARE, format!("The check failed. {}", sentence(cause)), check_again())
        }
        (None, _) if is_recording => {
            let reason = world
                .logs
                .damage()
                .map_or_else(|| "A recording holds no complete check of the host.".to_owned(), sentence);
            HostVerdict::new(Label::START_WITH_CARE, reason, open(PaneId::Recovery, "to see what was recorded.", ""))
        }
        (None, _) => assessed(state),
    }
}

/// Returns the verdict of a finished check.
fn assessed(state: &State) -> HostVerdict {
    let logs = &state.shown().logs;
    let mut verdict = of_assessment(state.shown(), next_step(state));
    let second = second_problem(logs);
    verdict.has_more_problems |= second.is_some();
    if let Some((stop, text)) = logs.last_stop().and_then(|it| Some((it, it.brief.as_ref()?))) {
        let is_cause = logs.assessment().cause.iter().any(|it| it.rule == LAST_STOP);
        let brief = if stop.is_error { failure_gist(text) } else { text.clone() };
        if is_cause {
            verdict.brief = brief;
        } else if stop.is_error && !stop.is_cause_gone {
            verdict.brief = format!("{} {brief}", verdict.brief);
        }
        verdict = verdict.with_detail(text);
    }
    let skipped = logs.report().and_then(|it| skipped_text(it.skipped_bytes, "type :scan."));
    let details = [second, filled_volume(logs), skipped].into_iter().flatten();
    details.fold(verdict, |verdict, detail| verdict.with_detail(&detail))
}

fn of_assessment(world: &World, next: Next) -> HostVerdict {
    let (logs, assessment) = (&world.logs, world.logs.assessment());
    let is_fatal = assessment.cause.iter().any(|it| Impact::of(it) == Impact::Fatal);
    let mut problems = logs.report().into_iter().flat_map(|it| &it.problems);
    HostVerdict {
        brief: brief_reason(world),
        has_more_problems: is_fatal && problems.any(|it| Impact::of(it) == Impact::DataLoss),
        ..HostVerdict::new(Label::Start(assessment.verdict), logs.start_reason(), next)
    }
}

/// Returns the main statement and its cause. A verdict that allows the start also names a loss that comes with it.
fn brief_reason(world: &World) -> String {
    let (logs, assessment) = (&world.logs, world.logs.assessment());
    let has_loss = logs.start_loss().is_some_and(|it| {
        it.unchecked.contains(&Unchecked::LostWrites) || it.entries.iter().any(LossEntry::is_data_loss)
    });
    let sentences = match assessment.cause.as_ref().map(|it| (it, Impact::of(it))) {
        Some((cause, Impact::Fatal))
            if cause.finding.code == FindingCode::NoSpace
                && let Some(dir) = &cause.dir =>
        {
            let mut rows = world.volumes.iter().flat_map(|it| &it.report.rows);
            let is_full = rows.any(|it| it.facts.dir == *dir && it.is_full());
            let state = if is_full { "is full" } else { "has too little free space" };
            return format!("Log dir {} {state}.", dir_label(world, dir));
        }
        Some((cause, Impact::DataLoss)) if cause.rule == LOG_RULE => 1,
        Some((_, Impact::Fatal | Impact::DataLoss)) => 2,
        Some(_) => 2 + usize::from(has_loss),
        None => 1 + usize::from(has_loss),
    };
    // The label already says that no problem was found.
    let skipped =
        usize::from(has_loss && assessment.verdict == StartVerdict::SafeToStart && logs.start_reason().contains(". "));
    let brief: String = logs.start_reason().split_inclusive(". ").take(sentences).skip(skipped).collect();
    brief.trim_end().to_owned()
}

/// Says what has filled a volume. It leaves out what the verdict says already.
fn filled_volume(logs: &Logs) -> Option<String> {
    let report = logs.report()?;
    let volume = report.filled_volume()?;
    let mut cause = logs.assessment().cause.iter();
    let refills = cause.any(|it| it.rule == REFILLS && it.dir.iter().any(|dir| volume.holds(dir)));
    if refills && volume.fastest().is_some() {
        return None;
    }
    let is_named = refills || report.full_dir().is_some_and(|dir| volume.holds(dir));
    let text = if is_named { cause_text(volume) } else { filled_text(volume) };
    (!text.is_empty()).then_some(text)
}

/// Describes another problem that forbids the start, besides the one that the verdict is about.
fn second_problem(logs: &Logs) -> Option<String> {
    let first = logs.assessment().cause.as_ref()?;
    let second =
        logs.report()?.problems.iter().find(|it| {
            Impact::of(it) == Impact::Fatal && it.rule != LOG_RULE && it.finding.code != first.finding.code
        })?;
    let place = place(second).map_or_else(String::new, |place| format!(" in {place}"));
    Some(format!("Also{place}: {}", gist(&second.finding.text)))
}

/// Returns the progress of the check, or of a requested scan of all partitions. Returns `None` if neither is under way.
fn progress(state: &State) -> Option<String> {
    let world = state.shown();
    let scan = world.running().filter(|work| work.kind != WorkKind::Preflight);
    if let Some(work) = scan.filter(|_| world.logs.reaches_all()) {
        return Some(work_progress(work));
    }
    let is_due = state.setup.subject == Subject::Host || world.listed.is_none();
    let is_complete = world.logs.report().is_some_and(|it| it.stage == Stage::Complete);
    (is_due && !is_complete && *world.logs.check_stage() == CheckStage::Preparing).then(String::new)
}

fn checking(state: &State, progress: &str) -> HostVerdict {
    let world = state.shown();
    let total = world.running().map_or(0, |work| work.progress.logs().1);
    let reason = match total {
        _ if world.listed.is_none() => "Listing the log dirs.".to_owned(),
        0 => "Checking the configuration and the files.".to_owned(),
        _ => format!("Scanning the partitions for damage{progress}."),
    };
    let risk = world.logs.report().and_then(|it| it.start_risk);
    let next = match risk {
        Some(StartRisk::Nothing) => format!("wait for the verdict, or {}", start_command(state)),
        _ => "wait for the verdict.".to_owned(),
    };
    let risk = risk.map(|it| format!(" {}", it.text())).unwrap_or_default();
    HostVerdict::new(Label::Checking, format!("{reason}{risk}"), next)
}

/// The preflight rules decide whether a volume is too full. Without them, as in a recording, its space does.
fn measured_full_volume(world: &World) -> Option<HostVerdict> {
    if !world.logs.is_judged_by_rows() || world.logs.rule_results().is_some() || world.ended.is_some() {
        return None;
    }
    let rows = &world.volumes.as_ref()?.report.rows;
    let row = rows.iter().find(|row| row.is_full())?;
    let free = row.facts.space.map(|space| format!(" ({} free)", bytes(space.free)));
    let reason = format!(
        "{} is full{}. Kafka needs free space to start.",
        dir_label(world, &row.facts.dir),
        free.unwrap_or_default()
    );
    Some(HostVerdict::new(Label::DO_NOT_START, reason, see_full_volume()))
}

/// Words an assessment for the screen. The banner has no list of problems below it, so it adds the text of the cause.
pub(crate) fn start_reason(logs: &Logs, assessment: &Assessment) -> String {
    let reason = sentence(&assessment.reason);
    let (main, rest) = reason.split_at(first_sentence(&reason).len());
    let Some(cause) = &assessment.cause else {
        return match assessment.verdict {
            StartVerdict::SafeToStart => format!("{reason}{}", startup_cost(logs)),
            _ => reason,
        };
    };
    let is_in_account = cause.at_boot != StartupEffect::MarksStray
        && logs.start_loss().is_some_and(|it| it.entries.iter().any(LossEntry::is_data_loss));
    let refetched = logs.start_loss().map(LossAccount::refetched_partitions).unwrap_or_default();
    let is_refetched =
        Impact::of(cause) == Impact::Warning && cause.partition.as_ref().is_some_and(|it| refetched.contains(it));
    let detail = finding_sentence(first_sentence(&cause.finding.text));
    match (Impact::of(cause), place(cause)) {
        (Impact::DataLoss | Impact::Damage, _) if cause.rule == LOG_RULE => reason,
        (Impact::DataLoss, _) if is_in_account => reason,
        _ if cause.rule == LAST_STOP || cause.rule == LOG_RULE && is_refetched => reason,
        _ if cause.rule == REFILLS => format!("{main} {}{rest}", cause.finding.text),
        (Impact::Warning, Some(place)) => format!("{main} {place}: {detail}{rest}"),
        _ => format!("{main} {detail}{rest}"),
    }
}

fn startup_cost(logs: &Logs) -> String {
    match logs.startup_summary().map_or(0, |sum| sum.boot_reads) {
        0 => String::new(),
        reads => format!(" Startup will read {}.", bytes(reads)),
    }
}

fn next_step(state: &State) -> Next {
    let logs = &state.shown().logs;
    advised(state).unwrap_or_else(|| match logs.assessment().verdict {
        _ if matches!(logs.check_stage(), CheckStage::Stopped | CheckStage::Failed(_)) => press('r', "to check again."),
        _ if !logs.is_judged_by_rows() && logs.advice().is_none() => {
            "wait. krescue is trying the possible steps.".into()
        }
        StartVerdict::SafeToStart if state.can_start_and_stop() => press(START_KEY, "to start the broker."),
        StartVerdict::SafeToStart => start_command(state).into(),
        StartVerdict::StartWithCare => {
            let start = start_command(state);
            let then = format!("read the findings, then {start}");
            open(PaneId::Recovery, &format!("for details, or {start}"), &then)
        }
        StartVerdict::DoNotStart => fix_and_check(),
    })
}
