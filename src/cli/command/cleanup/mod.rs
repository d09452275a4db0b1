//! `cleanup`: frees disk space, starting with the safest deletions.

pub(crate) mod args;
pub(in crate::cli) mod choices;
mod json;
mod live_ways;
mod text;

use std::io::Write;
use std::path::{Path, PathBuf};

use self::args::CleanupArgs;
use self::json::write_json;
use self::text::CleanupText;
use crate::cli::output;
use crate::cli::plan_run::{CleanupReports, PlanRun};
use crate::cli::report::{JsonReport, Report as _};
use crate::engine::CleanupDraft;
use crate::host::Host;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::cleanup::{
    CleanupInspection, depends_on_given_time, dirs_of_volume, space_needs, still_missing, ways_for,
};
use crate::ops::deleted::ends_deleted_topic;
use crate::ops::next_step::Advisor;
use crate::ops::offline::prepare::Unobserved;
use crate::ops::offline::request::Request;
use crate::ops::offline::{lists, planning_options};
use crate::ops::{Context, Exit, OpError};
use crate::plan::cleanup::{Remedy, RowName, StaleProof};
use crate::plan::{Class, RecoveryPlan};
use crate::present::cleanup::lasting::shared_cost_text;
use crate::present::cleanup::list::List;
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest};
use crate::present::text::bytes;
use crate::terms::{CommandLine, shell};

pub(in crate::cli) fn cleanup(context: &Context, args: &CleanupArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let mut choices = args.choices();
    for row in std::mem::take(&mut choices.rows) {
        if let RowName::Move(name) = &row
            && let Some(hash) = lists::parse_name(name)
        {
            let list = lists::load(context, hash)?;
            choices.rows.extend(list.iter().map(|partition| RowName::Move(partition.to_string())));
        } else {
            choices.rows.push(row);
        }
    }
    let request = Request::Cleanup { request: args.request(), choices, beside_broker: args.beside_broker };
    let mut run = PlanRun::new(context, request, (&args.answers, args.json), out);
    run.cleanup =
        Some(CleanupReports { before_planning: report_live_ways, on_draft: report, after_apply: report_afterwards });
    run.run()
}

/// Prints what the cleanup deletes and keeps, its warnings, and what the next startup needs.
fn report(run: &mut PlanRun<'_>, host: &Host, cleanup: &CleanupInspection, made: &CleanupDraft) -> Result<(), OpError> {
    let Request::Cleanup { request, choices, .. } = run.request.clone() else {
        return Ok(());
    };
    // "Nothing to delete" is not an all-clear while a topic's retention is unknown.
    if cleanup.selection.is_empty() && cleanup.has_unknown_retention {
        run.unfixed_problems = 1;
    }
    if run.hides_plan() {
        return Ok(());
    }
    write_offer(run, host, &request, cleanup, made)?;
    // No step can be planned for a time of --now.
    if run.live_step.is_none() && !depends_on_given_time(run.context, made) {
        let better =
            Advisor::new(run.context, host, None, &mut Unobserved).with_less_loss((&request, &choices), cleanup);
        run.better_step = better.map(|proposal| proposal.shown);
    }
    if depends_on_given_time(run.context, made) {
        let text = "This is a preview for the time of --now. Remove --now to apply a cleanup.";
        run.note(&output::lines(["", text]))?;
    }
    Ok(())
}

/// Prints the ways that need no stop, if the request is for an amount on a volume that the broker serves.
fn report_live_ways(run: &mut PlanRun<'_>, host: &Host) -> Result<(), OpError> {
    let Some(ways) = ways_for(run.context, host, &run.request) else {
        return Ok(());
    };
    let write = if run.json { live_ways::write_json } else { live_ways::write_text };
    write(run.out, run.context, &ways)?;
    run.live_step = Some(Advisor::new(run.context, host, None, &mut Unobserved).after_list(&ways).shown);
    Ok(())
}

fn write_offer(
    run: &mut PlanRun<'_>,
    host: &Host,
    request: &CleanupRequest,
    cleanup: &CleanupInspection,
    made: &CleanupDraft,
) -> Result<(), OpError> {
    let first = cleanup.dirs().first().map(PathBuf::as_path);
    let dir = request.on.as_deref().or(first).unwrap_or(Path::new(""));
    let mut offer = cleanup.offer(run.context, host, made, dir);
    cleanup.add_alternatives(run.context, host, &mut offer);
    offer.notes.extend(shared_cost_text(&cleanup.list(), &offer.lines));
    let mut shortfall = cleanup.shortfall_text();
    offer.notes.extend(shortfall.take_if(|_| run.json || !cleanup.selection.is_empty()));
    let program = CommandLine::dashboard().with(&planning_options(run.context)).to_string();
    let too_full = cleanup.missing_after(made).filter_map(|(need, missing)| {
        let finding = still_missing("After this cleanup", (need, missing), &program, offer.target > 0)?;
        Some((need.dirs.first()?.as_path(), finding))
    });
    let too_full: Vec<_> = too_full.collect();
    let is_listed = matches!(request.ask, CleanupAsk::Free(_) | CleanupAsk::Marked(_));
    if run.json && is_listed {
        offer.ways = cleanup.single_commands(made, offer.target);
        offer.costless.extend(cleanup.selection.ways.iter().filter_map(file_finding));
    } else if is_listed && cleanup.selection.deletes_records() {
        // The rows that lose records can push the dump's row out of the list.
        let ways = cleanup.selection.ways.iter();
        let dumps = ways.filter(|way| way.is_heap_dump() && !way.is_marked);
        let largest = dumps.max_by_key(|dump| dump.freed);
        offer.costless.extend(largest.and_then(file_finding));
    }
    let list = List {
        lines: &offer.lines,
        ways: &cleanup.selection.ways,
        candidates: Some(cleanup.list()),
        now: run.context.now,
    };
    // The findings about the topics' settings are printed with the plan.
    let findings = cleanup.findings.iter();
    let findings = findings.filter(|(_, finding)| !host.topics().findings.contains(finding));
    if !run.json {
        let findings = findings.map(|(_, finding)| finding);
        let findings: Vec<_> = findings.chain(too_full.iter().map(|(_, finding)| finding)).collect();
        let text = CleanupText {
            least_risk: if ends_deleted_topic(run.context, host, &run.request) { Class::B } else { Class::A },
            ask: &request.ask,
            why_empty: shortfall.as_deref(),
            made,
            offer: &offer,
            list,
            findings: &findings,
        };
        return Ok(text.write(run.out)?);
    }
    let mut json = JsonReport::new(run.out);
    for (dir, finding) in findings {
        json.finding(dir.as_deref(), None, finding)?;
    }
    for stale in &made.leftovers {
        if let StaleProof::Missing(why) = &stale.proof {
            let text = format!("{} ({}) is kept: {why}", stale.dir_name, bytes(stale.allocated));
            let finding = Finding::new(FindingCode::Leftover, Severity::Routine, text);
            json.finding(Some(&stale.log_dir), None, &finding)?;
        }
    }
    for finding in &offer.costless {
        json.finding(Some(&offer.dir), None, finding)?;
    }
    write_json(&mut json, &offer, is_listed.then_some(&list))?;
    for (dir, finding) in &too_full {
        json.finding(Some(dir), None, finding)?;
    }
    Ok(())
}

/// Returns the finding that names a file. Only one of the broker's dumps comes with the command that deletes it.
fn file_finding(way: &Remedy) -> Option<Finding> {
    let Some(RowName::File(path)) = way.name() else {
        return None;
    };
    let text = format!("{} is used by {path}, which is not Kafka's", bytes(way.freed));
    let finding = Finding::new(FindingCode::Volume, Severity::Routine, text);
    if way.is_unrecognized() {
        return Some(finding.next("Ask its owner whether it is still needed."));
    }
    Some(finding.next(format!("rm {}", shell::quote(&path))))
}

/// Measures the volumes again after a cleanup was applied, and says how much space the broker still lacks.
/// It also names the settings that keep them from filling in the same way.
fn report_afterwards(run: &mut PlanRun<'_>, host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    let Request::Cleanup { request, choices, .. } = &run.request else {
        return Ok(());
    };
    let volume = if choices.volumes.is_empty() { request.on.as_deref() } else { None };
    let on = dirs_of_volume(host, volume)?;
    let is_for_amount = matches!(request.ask, CleanupAsk::Free(_));
    for finding in plan.partitions().flat_map(|log| &log.findings).filter(|finding| finding.code == FindingCode::Volume)
    {
        run.note(&output::lines(["", finding.text.as_str(), finding.next.as_str()]))?;
    }
    let needs = space_needs(host, &host.startup());
    let program = CommandLine::dashboard().with(&planning_options(run.context)).to_string();
    for need in needs.iter().filter(|need| need.dirs.iter().any(|dir| on.contains(dir))) {
        if let Some(finding) =
            still_missing("Do not start the broker yet:", (need, need.missing_after(0)), &program, is_for_amount)
        {
            run.note(&format!("{} {}", finding.text, finding.next))?;
        }
    }
    Ok(())
}
