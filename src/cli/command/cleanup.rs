//! `cleanup`: frees disk space, starting with the safest deletions.
//!
//! `PlanRun` makes and applies the plan, and calls the `report_*` functions here. A bare `cleanup` lists what each kind
//! of cleanup would free. While a broker is running on the volume, `--free` lists the remedies that need no stop.
//!
//! A *remedy* is one way to free space, and it is *marked* if the plan includes it. `Class` is its risk: A loses no
//! data, B deletes only what Kafka would delete, and C loses valid records. A goal `has_list` if it selects from a
//! table of remedies, as `--free` and `--select` do.
//!
//! If the output has too many lines, `Foldable` parts are left out, those with the highest number (*rank*)
//! first. Hidden `Item`s are counted in a line such as `... 7 more`, and hidden `Detail`s are not.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::str::FromStr as _;

use clap::{ArgGroup, Args as ClapArgs};
use serde::Serialize;

use crate::cli::args::ApplyArgs;
use crate::cli::args::value::{parse_topic, parse_topic_or_partition};
use crate::cli::incomplete::{inspect_stopped_broker, make_trial_plan, with_hint_if_running, write_choice_command};
use crate::cli::output::{self, Align, Foldable, Style, Table, paragraph};
use crate::cli::plan_run::{CleanupHooks, PlanRun};
use crate::cli::report::{JsonReport, Report as _, TextReport, lossy_path};
use crate::disk::VolumeSpace;
use crate::engine::CleanupDraft;
use crate::host::{Host, HostAccess, names};
use crate::log::{Finding, FindingCode, Severity, UsageKind};
use crate::ops::cleanup::{
    CleanupInspection, depends_on_given_time, dirs_of_volume, is_served, proposed_remedies, remedies_for_request,
    remedy_command, space_needs, still_missing_warning,
};
use crate::ops::deleted::endangers_deleted_topic;
use crate::ops::next_step::Advisor;
use crate::ops::offline::planning_options;
use crate::ops::offline::prepare::{Observer, Unobserved};
use crate::ops::volumes::pressure::pressures;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::plan::cleanup::{
    Also, BackupChoice, Choices, CleanupGoal, CleanupRequest, DeletionCost, Remedy, RemedyAction, RemedyList, RowName,
    StaleProof, VolumeGoal,
};
use crate::plan::loss::LossEvidence;
use crate::plan::retention::WhatIf;
use crate::plan::volumes::TimeLimitFit;
use crate::plan::{Class, GroupBelow, RecoveryPlan};
use crate::present::cleanup::list::{self, CleanupList};
use crate::present::cleanup::offer::{FreeOffer, STARTUP_READ_RATE};
use crate::present::cleanup::summary::{DeletionGroup, deletion_groups, empty_headline, headline, record_class};
use crate::present::cleanup::{self, kept_history_text, short_dir};
use crate::present::confirm::class_label;
use crate::present::offline::request::Request;
use crate::present::text::{bytes, capitalized, finding_sentence, plural, sentence};
use crate::settings::{QuarantineSetting, parse_size};
use crate::terms::{CommandLine, Order, Timestamp, shell};

pub(in crate::cli) const HELP: &str = "\
== cleanup
Shows a plan that deletes files from the log dirs of a stopped broker. Changes
nothing without --apply. Without an option, lists what can be deleted and exits
with 2. On a running broker, --free lists the ways that need no stop.

Examples:
  krescue cleanup --stale-files --apply
  krescue cleanup --free 20GiB --on /data1 --also compaction,moves --lossless
  krescue cleanup --select file:/data1/java_pid7.hprof --on /data1

{plan}
";

#[derive(Debug, ClapArgs)]
#[command(
    group = ArgGroup::new("what").args(["free", "leftovers", "past_retention", "strays"]),
    group = ArgGroup::new("goal")
        .args(["free", "leftovers", "past_retention", "strays", "select"])
        .multiple(true)
        .required(true)
)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct CleanupArgs {
    /// Free at least this much (50GiB, 10%) on the volume of --on: stale files first, valid records last
    #[arg(long, value_name = "SIZE", value_parser = parse_size, requires = "on")]
    pub free: Option<u64>,
    /// Delete stale files: -delete dirs, -future dirs of unfinished moves, .deleted and .cleaned files, orphan indexes
    #[arg(long = "stale-files", visible_alias = "leftovers")]
    pub leftovers: bool,
    /// Delete what Kafka's next retention check would delete, in all topics or in these topics and partitions
    #[arg(long, value_name = "TOPIC", num_args = 0.., value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub past_retention: Option<Vec<String>>,
    /// Delete -stray dirs that this host's cluster metadata proves to be strays
    #[arg(long)]
    pub strays: bool,
    /// A log dir or its mount point [default: the broker's only log dir]
    #[arg(long, value_name = "DIR")]
    pub on: Option<PathBuf>,
    /// Work on the log dir of --on while the broker is running. That dir must be offline, unless --select names only files that are not Kafka's
    #[arg(long = "while-running", requires = "on", visible_alias = "beside-broker")]
    pub beside_broker: bool,
    /// Delete by other limits, such as retention.ms=3d. This loses valid records
    #[arg(long, value_name = "KEY=VALUE,..", requires = "past_retention", value_parser = WhatIf::parse)]
    pub what_if: Option<WhatIf>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
    /// Keep what is deleted in this dir on another volume, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<QuarantineSetting>,
    /// Also free this much on another volume; can be repeated
    #[arg(
        long,
        value_name = "SIZE:DIR",
        value_parser = parse_volume_goal,
        requires = "free",
        conflicts_with_all = ["select", "beside_broker", "leftovers", "past_retention", "strays"]
    )]
    and_free: Vec<VolumeGoal>,
    /// With --free, use these ways too before any valid record: backups, compaction, moves, replicas
    #[arg(long, value_name = "KIND,..", value_delimiter = ',', value_parser = parse_also, requires = "free")]
    also: Vec<Also>,
    /// With --free, delete no valid record, even if that frees less
    #[arg(long, requires = "free")]
    lossless: bool,
    /// With --free, take only this topic's records, active segments too
    #[arg(long, value_name = "TOPIC", value_parser = parse_topic, requires = "free", conflicts_with = "lossless")]
    from_topic: Option<String>,
    /// With --free, delete no valid record of these topics
    #[arg(long, value_name = "TOPIC,..", value_delimiter = ',', value_parser = parse_topic, requires = "free", conflicts_with = "from_topic")]
    except_topic: Vec<String>,
    /// On a running broker, shorten these protected topics too
    #[arg(long, value_name = "TOPIC,..", value_delimiter = ',', value_parser = parse_topic, requires = "free", conflicts_with_all = ["from_topic", "lossless"])]
    also_topic: Vec<String>,
    /// Select this row of the list that --free prints; can be repeated
    #[arg(
        long,
        value_name = "ROW",
        value_parser = RowName::from_str,
        requires = "on",
        conflicts_with_all = ["leftovers", "past_retention", "strays"]
    )]
    select: Vec<RowName>,
    /// With --past-retention, only these topics or partitions
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub names: Vec<String>,
}

impl CleanupArgs {
    fn request(&self, context: &Context) -> Result<CleanupRequest, OpError> {
        let backup = match self.quarantine {
            Some(QuarantineSetting::Disabled) => BackupChoice::None,
            Some(QuarantineSetting::Dir(_)) | None => BackupChoice::Kept,
        };
        let goal = match (self.past_retention.clone(), self.what_if, self.free) {
            // The rows of `--select` are passed by name in `choices.rows`, so this goal has none of its own.
            (_, _, None) if !self.select.is_empty() => CleanupGoal::Marked(Vec::new()),
            (Some(names), Some(limits), _) => CleanupGoal::Shorten { names, limits },
            (Some(names), None, _) => CleanupGoal::PastRetention(names),
            (None, _, Some(bytes)) => CleanupGoal::Free(bytes),
            (None, _, None) if self.strays => CleanupGoal::Strays,
            (None, _, None) => CleanupGoal::Leftovers,
        };
        // `true` lets a protected topic be shortened, and `false` keeps a topic's valid records.
        let added = self.also_topic.iter().map(|topic| (topic.clone(), true));
        let left_out = self.except_topic.iter().map(|topic| (topic.clone(), false));
        let choices = Choices {
            topics: added.chain(left_out).collect(),
            also: self.also.iter().copied().collect(),
            is_lossless: self.lossless,
            rows: self.selected_rows(context)?,
            topic: self.from_topic.clone(),
            volumes: self.and_free.clone(),
        };
        Ok(CleanupRequest { goal, volume_dir: self.on.clone(), backup, choices, beside_broker: self.beside_broker })
    }

    /// Returns the rows of `--select`, with one move for each partition if a row names a list in the state dir.
    fn selected_rows(&self, context: &Context) -> Result<Vec<RowName>, OpError> {
        let mut rows = Vec::new();
        for row in &self.select {
            if let RowName::Move(name) = row
                && let Some(hash) = names::parse_list_name(name)
            {
                let list = names::load_list(context, hash)?;
                rows.extend(list.iter().map(|partition| RowName::Move(partition.to_string())));
            } else {
                rows.push(row.clone());
            }
        }
        Ok(rows)
    }
}

fn parse_volume_goal(text: &str) -> Result<VolumeGoal, String> {
    let (amount, dir) = text.split_once(':').ok_or("expected SIZE:DIR or SIZE,TOPIC:DIR, such as 20GiB:/data2")?;
    let (size, topic) = amount.split_once(',').map_or((amount, None), |(size, topic)| (size, Some(topic)));
    let topic = topic.map(parse_topic).transpose()?;
    Ok(VolumeGoal { dir: dir.into(), bytes: parse_size(size)?, topic })
}

fn parse_also(text: &str) -> Result<Also, String> {
    let found = Also::ALL.into_iter().find(|kind| kind.name() == text);
    found.ok_or_else(|| "expected backups, compaction, moves or replicas".to_owned())
}

/// How many partitions of a group are named without `--verbose`.
const MAX_NAMES: usize = 4;

/// How many of a running broker's remedies of one kind are listed without `--verbose`.
const MAX_REMEDIES_PER_KIND: usize = 2;

pub(in crate::cli) fn cleanup(context: &Context, args: &CleanupArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let request = Request::Cleanup(args.request(context)?);
    let mut run = PlanRun::new(context, request, &args.answers, args.json, out);
    run.cleanup_hooks = Some(CleanupHooks {
        before_planning: report_running_broker_remedies,
        on_draft: report_draft,
        after_apply: report_after_apply,
    });
    run.run()
}

/// Prints what the cleanup deletes and keeps, its warnings, and what the next startup needs.
fn report_draft(
    run: &mut PlanRun<'_>,
    host: &Host,
    inspection: &CleanupInspection,
    draft: &CleanupDraft,
) -> Result<(), OpError> {
    let Request::Cleanup(request) = run.request.clone() else {
        return Ok(());
    };
    // "Nothing to delete" is not an all-clear while a topic's retention is unknown.
    if inspection.selection.is_empty() && inspection.has_unknown_retention {
        // The run then exits with 3 instead of 0.
        run.unfixed_problems = 1;
    }
    if run.hides_plan() {
        return Ok(());
    }
    write_offer(run, host, &request, inspection, draft)?;
    if depends_on_given_time(run.context, draft) {
        run.print_note(&output::join_lines([
            "",
            "This is a preview for the time of --now. Remove --now to apply a cleanup.",
        ]))?;
    } else if run.running_broker_step.is_none() {
        // A step that loses less than this plan, if there is one, is suggested instead of the apply.
        // `None` means that there is no earlier scan to reuse.
        let better = Advisor::new(run.context, host, None, &mut Unobserved).propose_less_loss(&request, inspection);
        run.better_step = better.map(|proposal| proposal.next_step);
    }
    Ok(())
}

/// Prints the remedies that need no stop, if `--free` names a volume that a running broker uses.
fn report_running_broker_remedies(run: &mut PlanRun<'_>, host: &Host) -> Result<(), OpError> {
    let Some(remedies) = remedies_for_request(run.context, host, &run.request) else {
        return Ok(());
    };
    let write = if run.json { write_running_broker_json } else { write_running_broker_text };
    write(run.out, run.context, &remedies)?;
    run.running_broker_step =
        Some(Advisor::new(run.context, host, None, &mut Unobserved).propose_after_list(&remedies).next_step);
    Ok(())
}

/// Prints the *offer*, which sums up a drafted cleanup: its deletions, the other remedies, what it keeps, its warnings
/// and what the next startup needs. Each volume that would still be too full for a startup gets a warning.
fn write_offer(
    run: &mut PlanRun<'_>,
    host: &Host,
    request: &CleanupRequest,
    inspection: &CleanupInspection,
    draft: &CleanupDraft,
) -> Result<(), OpError> {
    let first_dir = inspection.dirs().first().map(PathBuf::as_path);
    let dir = request.volume_dir.as_deref().or(first_dir).unwrap_or(Path::new(""));
    let mut offer = inspection.offer(run.context, host, draft, dir);
    inspection.add_manual_remedies(run.context, host, &mut offer);
    offer.warnings.extend(kept_history_text(&inspection.list(), offer.deletions.iter()));
    // A shortfall is a warning, except in the text of an empty plan, where it is the headline.
    let mut shortfall = inspection.shortfall_text();
    if run.json || !inspection.selection.is_empty() {
        offer.warnings.extend(shortfall.take());
    }
    let program = CommandLine::dashboard().with(&planning_options(run.context)).to_string();
    let too_full = inspection.missing_after(draft).filter_map(|(need, missing)| {
        let finding = still_missing_warning("After this cleanup", (need, missing), &program, offer.target_bytes > 0)?;
        Some((need.dirs.first()?.as_path(), finding))
    });
    let too_full: Vec<_> = too_full.collect();
    if request.goal.has_list() {
        offer.lossless_advice.extend(other_file_findings(inspection, run.json));
    }
    let rows = Remedy::list_with_deletions(inspection.selection.remedies.clone(), std::mem::take(&mut offer.deletions));
    let list = CleanupList { remedies: &rows, candidates: Some(inspection.list()), now: run.context.now };
    // The findings about the topics' settings are printed with the plan.
    let findings = inspection.findings.iter();
    let findings = findings.filter(|(_, finding)| !host.topics().findings.contains(finding));
    if !run.json {
        let findings = findings.map(|(_, finding)| finding);
        let findings: Vec<_> = findings.chain(too_full.iter().map(|(_, finding)| finding)).collect();
        let text = CleanupText {
            min_risk: if endangers_deleted_topic(run.context, host, &run.request) { Class::B } else { Class::A },
            goal: &request.goal,
            empty_plan_headline: shortfall.as_deref(),
            draft,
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
    write_offer_json(&mut json, inspection, draft, &offer, request.goal.has_list().then_some(&list))?;
    for (dir, finding) in &too_full {
        json.finding(Some(dir), None, finding)?;
    }
    Ok(())
}

/// Returns the files that are not Kafka's and that the operator could delete by hand. JSON names all of them.
fn other_file_findings(inspection: &CleanupInspection, json: bool) -> Vec<Finding> {
    let remedies = inspection.selection.remedies.iter();
    if json {
        return remedies.filter_map(file_finding).collect();
    }
    if !inspection.selection.deletes_records() {
        return Vec::new();
    }
    // The rows that lose records can push a heap dump out of the table, so the largest one is named separately.
    let dumps = remedies.filter(|remedy| remedy.is_heap_dump() && !remedy.is_marked);
    dumps.max_by_key(|dump| dump.freed).and_then(file_finding).into_iter().collect()
}

/// Returns the finding about a remedy that deletes a file. Only a file that krescue recognizes gets an `rm` command.
fn file_finding(remedy: &Remedy) -> Option<Finding> {
    let Some(RowName::File(path)) = remedy.row_name() else {
        return None;
    };
    let text = format!("{} is used by {path}, which is not Kafka's", bytes(remedy.freed));
    let finding = Finding::new(FindingCode::Volume, Severity::Routine, text);
    if remedy.is_unrecognized() {
        return Some(finding.next("Ask its owner whether it is still needed."));
    }
    Some(finding.next(format!("rm {}", shell::quote(&path))))
}

/// Measures the volumes again after a cleanup was applied, and says how much space the broker still lacks.
/// It also names the settings that keep them from filling in the same way.
fn report_after_apply(run: &mut PlanRun<'_>, host: &Host, plan: &RecoveryPlan) -> Result<(), OpError> {
    let Request::Cleanup(request) = &run.request else {
        return Ok(());
    };
    // `None` stands for all volumes, which are measured if `--and-free` has named several.
    let volume = if request.choices.volumes.is_empty() { request.volume_dir.as_deref() } else { None };
    let cleaned_dirs = dirs_of_volume(host, volume)?;
    let is_for_amount = matches!(request.goal, CleanupGoal::Free(_));
    let findings = plan.partitions().flat_map(|log| &log.findings);
    for finding in findings.filter(|finding| finding.code == FindingCode::Volume) {
        run.print_note(&output::join_lines(["", finding.text.as_str(), finding.next.as_str()]))?;
    }
    let needs = space_needs(host, &host.startup_facts());
    let program = CommandLine::dashboard().with(&planning_options(run.context)).to_string();
    for need in needs.iter().filter(|need| need.dirs.iter().any(|dir| cleaned_dirs.contains(dir))) {
        if let Some(finding) = still_missing_warning(
            "Do not start the broker yet:",
            (need, need.missing_after(0)),
            &program,
            is_for_amount,
        ) {
            run.print_note(&format!("{} {}", finding.text, finding.next))?;
        }
    }
    Ok(())
}

/// The figures of a cleanup plan that is made only to see what it would free, and is never stored.
#[derive(Default)]
struct TrialCleanup {
    bytes: u64,
    has_unknown_retention: bool,
}

impl Observer for TrialCleanup {
    fn on_cleanup(&mut self, inspection: &CleanupInspection, draft: &CleanupDraft) -> Result<(), OpError> {
        self.bytes = draft.chosen.freed;
        self.has_unknown_retention = inspection.has_unknown_retention;
        Ok(())
    }
}

/// Lists what each kind of cleanup would free, for a bare `cleanup`.
pub(in crate::cli) fn list_cleanups(context: &Context, on: Option<&Path>, err: &mut dyn Write) -> Result<(), OpError> {
    let host = match inspect_stopped_broker(context) {
        Ok(host) => host,
        Err(error) if error.code == ErrorCode::BrokerRunning && list_running_broker_remedies(context, on, err)? => {
            return Ok(());
        }
        Err(error) => {
            let command = CommandLine::cleanup().while_running();
            let hint = format!("For a log dir that the broker has taken offline, use {command}.");
            return Err(with_hint_if_running(error, hint));
        }
    };
    let mut cleanups = vec![
        ("Stale files", CleanupGoal::Leftovers, on),
        ("Past retention", CleanupGoal::PastRetention(Vec::new()), on),
        ("Stray partitions", CleanupGoal::Strays, on),
    ];
    let dirs = match on {
        Some(dir) => vec![dir],
        None => host.log_dirs.iter().map(PathBuf::as_path).collect(),
    };
    let volumes = dirs.into_iter().filter_map(|dir| Some((dir, VolumeSpace::of(dir).ok()?)));
    if let Some((dir, space)) = volumes.min_by_key(|(_, space)| space.free) {
        let goal = CleanupGoal::Free((space.total / 10).next_multiple_of(1 << 20));
        cleanups.push(("Up to a tenth of the volume, without loss", goal, Some(dir)));
    }
    for (label, goal, on) in cleanups {
        let has_list = goal.has_list();
        let attempt = |backup| {
            let request = Request::Cleanup(CleanupRequest {
                volume_dir: on.map(Path::to_owned),
                backup,
                choices: Choices { is_lossless: has_list, ..Choices::default() },
                ..CleanupRequest::new(goal.clone())
            });
            let mut trial = TrialCleanup::default();
            make_trial_plan(context, &host, &request, &mut trial).map(|_| (request, trial))
        };
        // A backup on the same volume would free nothing, and is refused.
        let (request, trial) = match attempt(BackupChoice::Kept).or_else(|_| attempt(BackupChoice::None)) {
            Ok(tried) => tried,
            Err(error) => {
                paragraph(err, 0, format!("{label}: {}", sentence(&error.in_one_line())))?;
                continue;
            }
        };
        let amount = match trial.bytes {
            0 if trial.has_unknown_retention => "nothing, as far as retention is known".to_owned(),
            0 => "nothing".to_owned(),
            freed => bytes(freed),
        };
        paragraph(err, 0, format!("{label}: frees {amount}."))?;
        // The command for an amount is shown even if it frees nothing, because it also lists the other remedies.
        if trial.bytes > 0 || trial.has_unknown_retention || has_list {
            write_choice_command(err, context, request.subcommand())?;
        }
    }
    Ok(paragraph(err, 0, "Each command only shows a plan.")?)
}

/// Lists the remedies for the volume of `on`, or the fullest one. Returns `false` if the broker does not use it.
fn list_running_broker_remedies(context: &Context, on: Option<&Path>, err: &mut dyn Write) -> Result<bool, OpError> {
    let host = Host::find(context, HostAccess::FILES)?;
    let volumes = pressures(context, &host);
    let fullest = volumes.first().and_then(|volume| volume.dirs.first()).map(PathBuf::as_path);
    let Some(dir) = on.or(fullest).filter(|dir| is_served(&host, dir)) else {
        return Ok(false);
    };
    write_running_broker_remedies(err, context, &proposed_remedies(context, &host, dir, None)?)?;
    writeln!(err, "\nEach command only shows a plan.")?;
    Ok(true)
}

struct CleanupText<'a> {
    goal: &'a CleanupGoal,
    /// The first line of a plan that frees nothing of the requested amount.
    empty_plan_headline: Option<&'a str>,
    draft: &'a CleanupDraft,
    offer: &'a FreeOffer,
    list: CleanupList<'a>,
    findings: &'a [&'a Finding],
    /// The lowest risk that the text may name. It is B if the stale files may hold a deleted topic's unsaved records.
    min_risk: Class,
}

impl CleanupText<'_> {
    /// Writes the answer, what is deleted and kept, the other remedies, and the warnings.
    fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let Self { draft, offer, .. } = *self;
        let has_warnings = !self.findings.is_empty() || !offer.warnings.is_empty();
        let marked = || self.list.remedies.iter().filter(|remedy| remedy.is_marked);
        if draft.chosen.is_empty() && marked().next().is_none() {
            let has_exceptions = (self.goal.takes_segments() && has_warnings) || !offer.kept.is_empty();
            let answer = self.empty_plan_headline.unwrap_or_else(|| empty_headline(self.goal, has_exceptions));
            output::verdict::write(out, Style::Heading, answer)?;
        } else {
            let class = record_class(&draft.chosen, &draft.leftovers).max(self.min_risk);
            let claim = LossEvidence::of_selection(class, marked()).claim();
            output::verdict::write(out, risk_style(claim.class()), headline(draft.chosen.freed, &claim))?;
        }
        if self.goal.has_list() {
            write_remedy_table(out, &self.list)?;
            self.write_manual_remedies(out)?;
        } else {
            write_deletion_groups(out, &deletion_groups(&draft.chosen, &draft.leftovers, &draft.logs), self.min_risk)?;
        }
        write_kept_dirs(out, offer)?;
        if has_warnings {
            writeln!(out)?;
        }
        for finding in self.findings {
            TextReport::new(out).finding(None, None, finding)?;
        }
        for (index, note) in offer.warnings.iter().enumerate() {
            let note = finding_sentence(note);
            let label = format!("{} ", output::warning("Warning:"));
            // Four warnings share each rank.
            Foldable::Item(index / 4).write(out, |out| output::hanging_paragraph(out, label, note))?;
        }
        output::verbose_paragraph(out, format!("The next startup {}.", cleanup::startup_needs_text(offer)))
    }

    fn write_manual_remedies(&self, out: &mut dyn Write) -> io::Result<()> {
        if self.offer.lossless_advice.is_empty() {
            return Ok(());
        }
        Foldable::Detail(0).write(out, |out| {
            writeln!(out, "\n{}", output::heading("Other ways to free space"))?;
            for remedy in &self.offer.lossless_advice {
                paragraph(out, 2, sentence(&remedy.text))?;
                writeln!(out, "    {}", output::command(&remedy.next))?;
            }
            Ok(())
        })
    }
}

fn risk_style(class: Class) -> Style {
    match class {
        Class::A => Style::Good,
        Class::B => Style::Warning,
        Class::C => Style::Danger,
    }
}

fn write_deletion_groups(out: &mut dyn Write, groups: &[DeletionGroup<'_>], min_risk: Class) -> io::Result<()> {
    if !groups.is_empty() {
        writeln!(out, "\n{}", output::heading("Will be deleted"))?;
    }
    for (class, groups) in output::group_by(groups, |group| group.cost.class().max(min_risk)) {
        writeln!(out, "  {}", risk_style(class).paint(class_label(Some(class))))?;
        for (index, group) in groups.into_iter().enumerate() {
            let mut text = group.text();
            let is_harmless = matches!(group.cost, DeletionCost::Leftover(_));
            let text_names_dir = group.dirs.len() == 1 && group.cost != DeletionCost::Stray;
            if output::verbose() || !(is_harmless || text_names_dir) {
                let names = output::abridged_list(group.dirs.iter().map(|dir| short_dir(dir)), MAX_NAMES);
                text = output::join_lines([text, output::dim(names).to_string()]);
            }
            let size = format!("{:>12}  ", bytes(group.freed));
            Foldable::Item(index).write(out, |out| output::hanging_paragraph(out, size, text))?;
        }
    }
    Ok(())
}

/// Writes everything that frees space, least loss first. `--verbose` adds the hidden rows and the details of each one.
fn write_remedy_table(out: &mut dyn Write, list: &CleanupList<'_>) -> io::Result<()> {
    let rows = list.rows();
    let name_of = list.row_namer();
    if rows.is_empty() {
        return Ok(());
    }
    writeln!(out)?;
    paragraph(out, 0, output::heading("Ways to free space, least loss first"))?;
    let left = Align::Left;
    let mut table = Table::new(&[("", left), ("FREES", Align::Right), ("RISK", left), ("WHAT", left), ("ROW", left)]);
    for group in rows.chunk_by(|a, b| a.section_key() == b.section_key()) {
        let mut group = group.to_vec();
        group.order_by_key(|row| !row.is_marked);
        for (index, row) in group.iter().enumerate() {
            let (risk, class) = list::remedy_risk(row);
            let name = shell::quote(name_of(row));
            table.row(vec![
                if row.is_marked { "[x]" } else { "[ ]" }.to_owned(),
                bytes(row.freed),
                risk_style(class).paint(risk).to_string(),
                list::remedy_object(row),
                list.remark(row).map_or(name.clone(), |remark| format!("{name} ({remark})")),
            ]);
            // These numbers only set the order in which rows are hidden. Later rows of a group are hidden first, and
            // unmarked rows sooner than marked ones. The marked rows that lose records stay the longest.
            table.fold_last_row(Foldable::Item(match (row.is_marked, class) {
                (true, Class::C) => index / 4,
                (true, _) => 2 * index,
                (false, Class::C) => 6 + 14 * index,
                (false, _) => 2 + 6 * index,
            }));
            if output::verbose() {
                for (label, text) in list.details(row) {
                    table.line_under_row(format!("     {label}: {text}"));
                }
            }
        }
    }
    table.write(out)?;
    paragraph(out, 0, output::dim("[x] is in this plan. Add another row with --select ROW."))
}

/// Writes the stale dirs that are not deleted, grouped by the reason.
fn write_kept_dirs(out: &mut dyn Write, offer: &FreeOffer) -> io::Result<()> {
    if offer.kept.is_empty() {
        return Ok(());
    }
    Foldable::Detail(3).write(out, |out| {
        writeln!(out, "\n{}", output::heading("Not deleted"))?;
        let groups = output::group_by(&offer.kept, |kept| kept.why.clone());
        for (index, (why, kept)) in groups.into_iter().enumerate() {
            let size = bytes(kept.iter().map(|kept| kept.allocated_bytes).sum());
            let names = output::abridged_list(kept.iter().map(|kept| short_dir(&kept.dir_name)), MAX_NAMES);
            let text = output::join_lines([names, capitalized(&why)]);
            let write = |out: &mut dyn Write| output::hanging_paragraph(out, format!("{size:>12}  "), text);
            // The first group is shown whenever the heading is.
            if index == 0 {
                write(out)?;
            } else {
                Foldable::Item(0).write(out, write)?;
            }
        }
        Ok(())
    })
}

/// Checks whether there is a command for `remedy`. A `Fit`, which shortens several topics' retention until they fit the
/// volume, may have no change to request.
fn has_command(remedy: &Remedy) -> bool {
    remedy.fit().is_none() || remedy.request().is_some()
}

/// Writes the retention that a `Fit` gives each topic, and the usage at which the volume then levels off.
fn write_fit(out: &mut dyn Write, fit: &TimeLimitFit) -> io::Result<()> {
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(4);
    for topic in &fit.topics {
        table.row(vec![topic.name.clone(), list::fit_topic_text(topic)]);
    }
    table.write(out)?;
    let level = fit.shortened().next().map(|_| format!("The volume then levels off at {}%. ", fit.percent));
    let choice = "Choose the topics with --except-topic and --also-topic.";
    paragraph(out, 4, format!("{}{} {choice}", level.unwrap_or_default(), list::needed_size_text(fit)))
}

/// Writes the remedies of a running broker, each with its command. Returns how many are hidden.
fn write_running_broker_remedies(out: &mut dyn Write, context: &Context, list: &RemedyList) -> io::Result<usize> {
    let size = bytes(list.target);
    let dir = list.dir.display();
    let title = if list.remedies.is_empty() {
        format!("krescue found no way to free {dir} while the broker is running.")
    } else {
        format!("Ways to free {size} in {dir} while the broker is running, least loss first:")
    };
    for text in &list.warnings {
        paragraph(out, 0, output::warning(text))?;
    }
    paragraph(out, 0, output::heading(title))?;
    let limit = if output::verbose() { usize::MAX } else { MAX_REMEDIES_PER_KIND };
    let groups = list.remedies.chunk_by(|a, b| kind_while_running(a) == kind_while_running(b));
    let listed: Vec<&Remedy> = groups.flat_map(|group| group.iter().take(limit)).collect();
    for (index, remedy) in listed.iter().enumerate() {
        // A full page keeps the first remedy of each kind the longest.
        let kind = kind_while_running(remedy);
        let rank = listed.iter().take(index).filter(|other| kind_while_running(other) == kind).count();
        Foldable::Detail(rank).write(out, |out| {
            let (risk, class) = list::remedy_risk(remedy);
            let risk = risk_style(class).paint(capitalized(risk));
            writeln!(out)?;
            paragraph(out, 2, sentence(&list::remedy_title(remedy)))?;
            if let Some(fit) = remedy.fit() {
                write_fit(out, fit)?;
            }
            if !has_command(remedy) {
                return Ok(());
            }
            let size = list::remedy_freed_text(remedy);
            let when = list::remedy_when(remedy);
            let brokers = list::remedy_brokers(remedy);
            let effect = if remedy.deletes_only_later() {
                "No record here is that old yet".to_owned()
            } else {
                format!("Frees {size} {when}")
            };
            paragraph(out, 4, format!("{risk}. {effect}. Affects {brokers}."))?;
            writeln!(out, "    {}", output::command(remedy_command(context, &list.dir, remedy)))
        })?;
    }
    Ok(list.remedies.len() - listed.len())
}

/// Writes the remedies of a running broker. With `--verbose`, the plan for a stopped broker follows them.
fn write_running_broker_text(out: &mut dyn Write, context: &Context, list: &RemedyList) -> io::Result<()> {
    let hidden = write_running_broker_remedies(out, context, list)?;
    if list.remedies.iter().map(|remedy| remedy.freed).max().is_some_and(|most| most < list.target) {
        writeln!(out, "\n{}", output::warning(format!("No single way frees {}.", bytes(list.target))))?;
    }
    if output::verbose() {
        return writeln!(out, "\n{}", output::heading("If the broker were stopped"));
    }
    let more = match hidden {
        0 => String::new(),
        count => format!("{} and ", plural(count as u64, "more way", "more ways")),
    };
    writeln!(out)?;
    paragraph(out, 0, output::dim(format!("Add --verbose to see {more}the plan for a stopped broker.")))
}

/// A way to free space on a volume while the broker is running. Only a `fit` has the optional fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct ServedRemedyLine<'a> {
    /// The type of the way, as [a code](scripting.md#ways-to-free-space).
    what: &'static str,
    text: String,
    topic: Option<&'a str>,
    class: Class,
    /// The space that it frees on this volume. For `roll`, this is an upper limit.
    allocated: u64,
    /// The longest time until Kafka's timers have freed the space, without the copy of a move. It is `null` for `roll`.
    within_ms: Option<u64>,
    /// The brokers that it affects. The list is empty if they are unknown.
    brokers: &'a [i32],
    /// Whether krescue recommends this way as the next step.
    best: bool,
    /// The arguments to pass to `krescue`.
    command: Vec<String>,
    #[serde(flatten)]
    fit: Option<FitFields<'a>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct FitFields<'a> {
    /// The usage at which the volume then levels off.
    level_percent: u64,
    /// The size that the volume would need if you changed nothing.
    needed_size: u64,
    topics: Vec<FitTopicFields<'a>>,
}

/// The time that a topic keeps now and afterwards. `new_seconds` is `null` if the topic stays unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct FitTopicFields<'a> {
    topic: &'a str,
    kept_seconds: u64,
    new_seconds: Option<u64>,
}

impl<'a> FitFields<'a> {
    fn of(fit: &'a TimeLimitFit) -> Self {
        let topics = fit.topics.iter().map(|topic| FitTopicFields {
            topic: &topic.name,
            kept_seconds: topic.current_s,
            new_seconds: topic.new_limit_s,
        });
        Self { level_percent: fit.percent, needed_size: fit.needed_size, topics: topics.collect() }
    }
}

/// Returns the kind of a remedy of a running broker. That list counts a backup among the other files.
fn kind_while_running(remedy: &Remedy) -> &'static str {
    if remedy.is_outside_kafka() { "other_files" } else { list::remedy_kind(remedy) }
}

fn write_running_broker_json(out: &mut dyn Write, context: &Context, list: &RemedyList) -> io::Result<()> {
    let mut report = JsonReport::new(out);
    for (index, remedy) in list.remedies.iter().enumerate().filter(|(_, remedy)| has_command(remedy)) {
        let line = ServedRemedyLine {
            what: kind_while_running(remedy),
            text: list::remedy_title(remedy),
            topic: remedy.topic(),
            class: list::remedy_risk(remedy).1,
            allocated: remedy.freed,
            within_ms: remedy.within_ms,
            brokers: &remedy.brokers,
            best: list.recommended() == Some(index),
            fit: remedy.fit().map(FitFields::of),
            command: remedy_command(context, &list.dir, remedy).arguments(),
        };
        report.write_line_of_kind("live_way", &line)?;
    }
    Ok(())
}

/// Writes the rows of the list, least loss first.
fn write_list_json(report: &mut JsonReport<'_>, list: &CleanupList<'_>) -> io::Result<()> {
    let first_deletion = list.remedies.iter().position(|remedy| remedy.deletion().is_some()).unwrap_or(0);
    let name_of = list.row_namer();
    let mut total = 0_u64;
    for (index, remedy) in list.indexed_rows() {
        let Some(deletion) = remedy.deletion() else {
            report.write_line_of_kind("freeable_other", &freeable_other_line(list, remedy))?;
            continue;
        };
        total = total.saturating_add(deletion.freed());
        let deleted = deletion.marked_or_whole();
        let deletes_segments = deletion.log_start.is_some();
        let line = FreeableLine {
            rank: (index - first_deletion) as u64 + 1,
            order: remedy.loss_rank(),
            row: name_of(remedy),
            dir: lossy_path(&deletion.log_dir),
            dir_name: &deletion.dir_name,
            cost: list::remedy_kind(remedy),
            leftover: if let DeletionCost::Leftover(kind) = deletion.cost { Some(kind) } else { None },
            class: deletion.cost.class(),
            chosen: remedy.is_marked,
            allocated: remedy.freed,
            total,
            segments: deletes_segments.then_some(deleted.marked as u64),
            segments_of: deletes_segments.then_some(deletion.pieces.len() as u64),
            log_start_offset: deleted.new_log_start().map(|offset| offset.0),
            lost_bytes: deleted.lost(),
            loses: list::deletion_loss_text(&deleted),
            elsewhere: deletion.elsewhere.as_deref(),
            groups: deleted.groups_below(),
            at_startup: list::startup_effect(&deleted),
        };
        report.write_line_of_kind("freeable", &line)?;
    }
    Ok(())
}

/// Writes the stale dirs that are kept, the remedies, the warnings, and what the next startup needs. Only a cleanup
/// that selects from the remedies has a `list`.
fn write_offer_json(
    report: &mut JsonReport<'_>,
    inspection: &CleanupInspection,
    draft: &CleanupDraft,
    offer: &FreeOffer,
    list: Option<&CleanupList<'_>>,
) -> io::Result<()> {
    for stale in &draft.leftovers {
        if let StaleProof::Missing(why) = &stale.proof {
            let text = format!("{} ({}) is kept: {why}", stale.dir_name, bytes(stale.allocated));
            let finding = Finding::new(FindingCode::Leftover, Severity::Routine, text);
            report.finding(Some(&stale.log_dir), None, &finding)?;
        }
    }
    for finding in &offer.lossless_advice {
        report.finding(Some(&offer.dir), None, finding)?;
    }
    if let Some(list) = list {
        write_list_json(report, list)?;
        for remedy in &inspection.standalone_remedies(offer.target_bytes) {
            let line = RemedyCommandLine {
                class: inspection.standalone_class(remedy),
                allocated: remedy.freed,
                text: list::remedy_title(remedy),
                command: list::standalone_command(remedy).unwrap_or_default(),
            };
            report.write_line_of_kind("way", &line)?;
        }
    }
    for text in &offer.warnings {
        report.write_line_of_kind("doubt", &WarningLine { text })?;
    }
    let line = StartupNeedsLine {
        free_bytes: offer.startup_free,
        read_bytes: offer.startup_read_bytes,
        seconds: offer.startup_seconds(),
        bytes_per_s: STARTUP_READ_RATE,
        measured: false,
    };
    report.write_line_of_kind("boot_needs", &line)
}

/// A row of the list that deletes stale files or old segments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct FreeableLine<'a> {
    /// The rank of the row. 1 is the safest.
    rank: u64,
    /// Its [group in the list](scripting.md#ways-to-free-space), from 1 to 6.
    order: u8,
    /// The name with which `--select` chooses it, such as `stale:orders-7`.
    row: String,
    dir: String,
    dir_name: &'a str,
    /// What is deleted, as [a code](scripting.md#ways-to-free-space).
    cost: &'static str,
    /// The type of the stale files.
    leftover: Option<UsageKind>,
    class: Class,
    /// Whether the plan includes the row. If not, the figures describe the whole row.
    chosen: bool,
    /// The space that the row frees.
    allocated: u64,
    /// The space that the plan frees with this and the earlier `freeable` rows.
    total: u64,
    /// How many of the row's `segments_of` segments are deleted. It is `null` for stale files.
    segments: Option<u64>,
    segments_of: Option<u64>,
    /// The log start offset afterwards.
    log_start_offset: Option<i64>,
    /// The bytes of valid batches that are lost.
    lost_bytes: u64,
    /// The loss in words.
    loses: String,
    /// The other replicas, as text. It is `null` if they are unknown, and for stale files.
    elsewhere: Option<&'a str>,
    /// The consumer groups that have not read all of the records.
    groups: Option<Vec<GroupBelow>>,
    /// What Kafka does about the deletion at its next startup.
    #[serde(rename = "at_boot")]
    at_startup: String,
}

/// Another `command` line that would free space, with the space that it frees (`allocated`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct RemedyCommandLine {
    class: Class,
    allocated: u64,
    text: String,
    command: String,
}

/// What Kafka's next startup needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct StartupNeedsLine {
    /// The free space that it needs on each volume.
    free_bytes: u64,
    read_bytes: u64,
    /// About how long Kafka takes to read the `read_bytes`, at a rate of `bytes_per_s`.
    seconds: u64,
    bytes_per_s: u64,
    /// Whether that rate was measured. It is an assumption, so this is `false`.
    measured: bool,
}

/// A warning about something that the plan assumes or does not know.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct WarningLine<'a> {
    text: &'a str,
}

/// Any other row of the list. `order`, `row`, `chosen` and `loses` are those of a `freeable` line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct OtherLine {
    order: u8,
    row: String,
    /// `backup` (one of krescue's), `other_files`, `compaction`, `move` or `replica`.
    what: &'static str,
    chosen: bool,
    /// The space that the row frees now.
    allocated: u64,
    /// The [extra free space](scripting.md#ways-to-free-space) once the broker has caught up.
    gain: u64,
    loses: String,
    /// The time of the backup, or when the files were last changed.
    modified: Option<String>,
    /// The log dir that a move goes to.
    to: Option<String>,
    #[serde(flatten)]
    files: Option<FileFields>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct FileFields {
    owner: String,
    /// For other files, which also have an `owner`: whether they are the broker's own dumps or logs.
    recognized: bool,
}

fn freeable_other_line(list: &CleanupList<'_>, remedy: &Remedy) -> OtherLine {
    let modified = match remedy.action {
        RemedyAction::Backup { at, .. } | RemedyAction::Files { modified: at, .. } => Some(at),
        _ => None,
    };
    let to = if let RemedyAction::Move { to, .. } = &remedy.action { Some(lossy_path(to)) } else { None };
    // The first detail of a row says what it loses.
    let loses = list.details(remedy).into_iter().next();
    OtherLine {
        order: remedy.loss_rank(),
        row: remedy.row_name().map_or_default(|name| name.to_string()),
        what: list::remedy_kind(remedy),
        chosen: remedy.is_marked,
        allocated: remedy.freed,
        gain: remedy.gain(),
        loses: loses.map_or_default(|(_, text)| text),
        modified: modified.map(Timestamp::rfc3339),
        to,
        files: match &remedy.action {
            RemedyAction::Files { owner, is_recognized, .. } => {
                Some(FileFields { owner: owner.clone(), recognized: *is_recognized })
            }
            _ => None,
        },
    }
}
