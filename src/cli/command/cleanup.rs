//! `cleanup`: frees disk space, starting with the safest deletions.

use std::io::Write;
use std::path::{Path, PathBuf};

use super::plan_run::PlanRun;
use crate::cli::args::CleanupArgs;
use crate::cli::output;
use crate::cli::report::cleanup::write_json;
use crate::cli::report::cleanup_text::CleanupText;
use crate::cli::report::{JsonReport, Report as _};
use crate::engine::CleanupDraft;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::broker::Inspection;
use crate::ops::cleanup::{CleanupInspection, StartupSpace, depends_on_given_time, dirs_of_volume};
use crate::ops::offline::planning_options;
use crate::ops::offline::request::Request;
use crate::ops::{Context, Exit, OpError};
use crate::plan::RecoveryPlan;
use crate::plan::cleanup::StaleProof;
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest};
use crate::present::text::bytes;

pub(in crate::cli) fn cleanup(
    context: &Context,
    args: &CleanupArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let request = Request::Cleanup {
        request: args.request(),
        beside_broker: args.beside_broker,
    };
    PlanRun::new(context, request, (&args.answers, args.json), out).run()
}

/// Prints what the cleanup deletes and keeps, its warnings, and what the next startup needs.
pub(super) fn report(
    run: &mut PlanRun<'_>,
    inspection: &Inspection,
    cleanup: &CleanupInspection,
    made: &CleanupDraft,
) -> Result<(), OpError> {
    let Request::Cleanup { request, .. } = run.request.clone() else {
        return Ok(());
    };
    // "Nothing to delete" is not an all-clear while a topic's retention is unknown.
    if made.chosen.choices.is_empty() && cleanup.has_unknown_retention {
        run.unfixed_problems = 1;
    }
    write_offer(run, inspection, &request, cleanup, made)?;
    if depends_on_given_time(run.context, made) {
        let text = "This is a preview for the time of --now. Remove --now to apply a cleanup.";
        run.note(&output::lines(["", text]))?;
    }
    Ok(())
}

fn write_offer(
    run: &mut PlanRun<'_>,
    inspection: &Inspection,
    request: &CleanupRequest,
    cleanup: &CleanupInspection,
    made: &CleanupDraft,
) -> Result<(), OpError> {
    let first = cleanup.dirs().first().map(PathBuf::as_path);
    let dir = request.on.as_deref().or(first).unwrap_or(Path::new(""));
    let mut offer = cleanup.offer(run.context, inspection, made, dir);
    cleanup.add_alternatives(run.context, inspection, made, &mut offer);
    let options = planning_options(run.context);
    let volumes = StartupSpace::measure(&made.made.plan, cleanup.dirs());
    let too_full = volumes.iter().filter_map(|volume| {
        let finding = volume.warning_for_plan(&options)?;
        Some((volume.dir.as_path(), finding))
    });
    let too_full: Vec<_> = too_full.collect();
    // The findings about the topics' settings are printed with the plan.
    let findings = cleanup.findings.iter();
    let findings = findings.filter(|(_, finding)| !inspection.topics.findings.contains(finding));
    if !run.json {
        let findings = findings.map(|(_, finding)| finding);
        let findings: Vec<_> = findings.chain(too_full.iter().map(|(_, it)| it)).collect();
        let text = CleanupText {
            ask: &request.ask,
            made,
            offer: &offer,
            findings: &findings,
            options: &options,
        };
        return Ok(text.write(run.out)?);
    }
    let mut json = JsonReport::new(run.out);
    for (dir, finding) in findings {
        json.finding(dir.as_deref(), None, finding)?;
    }
    for stale in &made.leftovers {
        if let StaleProof::Missing(why) = &stale.proof {
            let text = format!(
                "{} ({}) is kept: {why}",
                stale.dir_name,
                bytes(stale.allocated)
            );
            let finding = Finding::new(FindingCode::Leftover, Severity::Routine, text);
            json.finding(Some(&stale.log_dir), None, &finding)?;
        }
    }
    for finding in &offer.costless {
        json.finding(Some(&offer.dir), None, finding)?;
    }
    write_json(
        &mut json,
        &offer,
        matches!(request.ask, CleanupAsk::Free(_)),
    )?;
    for (dir, finding) in &too_full {
        json.finding(Some(dir), None, finding)?;
    }
    Ok(())
}

/// Measures the volumes again after `plan` was applied, and says how much space startup still lacks.
pub(super) fn warn_if_still_full(
    run: &mut PlanRun<'_>,
    plan: &RecoveryPlan,
    inspection: &Inspection,
) -> Result<(), OpError> {
    let Request::Cleanup { request, .. } = &run.request else {
        return Ok(());
    };
    let volumes = StartupSpace::measure(plan, &dirs_of_volume(inspection, request.on.as_deref())?);
    let options = planning_options(run.context);
    for finding in volumes.iter().filter_map(|it| it.warning_now(&options)) {
        run.note(&format!("{} {}", finding.text, finding.next))?;
    }
    Ok(())
}
