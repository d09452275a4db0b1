//! The next step on a volume that lacks space: the way to free it that loses the least.

use std::path::{Path, PathBuf};

use super::{Advisor, Proposal};
use crate::check::step::NextStep;
use crate::disk::Volume;
use crate::engine::StoredPlan;
use crate::log::FindingCode;
use crate::ops::ErrorCode;
use crate::ops::cleanup::{CleanupInspection, headroom};
use crate::ops::offline::gate::Refusal;
use crate::ops::offline::request::Request;
use crate::ops::offline::resume_command;
use crate::ops::offline::{location_options, repeated_options};
use crate::ops::service::hold_line;
use crate::plan::RecoveryPlan;
use crate::plan::cleanup::{Also, Candidates, Choices, DeletionCost, Marks, RowName, Selection, Way};
use crate::plan::preflight::{StartupFacts, missing_inodes};
use crate::present::cleanup::lasting::lasts_text;
use crate::present::cleanup::list::files_text;
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies};
use crate::present::confirm::PlanSummary;
use crate::present::findings::code_name;
use crate::present::text::{bytes, plural, with_period};

use crate::terms::{CommandLine, Order};

impl Advisor<'_> {
    /// Returns the step that frees `needed` bytes on the volume of `path`, or `None` if no log dir is on it.
    pub(super) fn free_space(&mut self, path: &Path, needed: u64) -> Option<Proposal> {
        let volume = Volume::of(path).ok()?;
        let is_on_it = |dir: &&PathBuf| Volume::of(dir).is_ok_and(|it| it.pool() == volume.pool());
        let dir = self.host.log_dirs.iter().find(is_on_it)?.clone();
        Some(self.least_loss(&dir, needed, headroom(&dir)))
    }

    /// Returns the step that frees `needed` bytes on the volume of `dir`, and room for new records unless `more` is 0.
    pub(crate) fn least_loss(&mut self, dir: &Path, needed: u64, more: u64) -> Proposal {
        if let Some(state_dir) = &self.context.settings.state_dir
            && let Some(stored) = StoredPlan::stalled(&state_dir.value, &[dir.to_owned()])
        {
            let text = format!(
                "The last cleanup freed no space. Remove the snapshots or other links of its files, or close them. Then resume it: {}",
                resume_command(&self.context, &stored.plan, &stored.hash)
            );
            return NextStep::outside(Some(&code_name(FindingCode::NoSpace)), text).into();
        }
        let is_running = self.host.presence.is_running();
        let listed = (&request(dir, CleanupAsk::Free(0)), &Choices::default());
        let read = match CleanupInspection::read(&self.context, self.host, listed, is_running) {
            Ok(read) => read,
            Err(error) => return Proposal::outside(&error),
        };
        let list = read.list();
        let mut proposal = list.propose(needed, more, &Choices::all(true));
        if is_running && proposal.choices.also.contains(&Also::Moves) {
            let mut in_place = Choices::all(true);
            in_place.also.remove(&Also::Moves);
            if list.select(needed, &in_place, &Marks::default()).plan.missing > 0 {
                let why = " It is full, and krescue can move its partitions to another volume only then.";
                return self.restart(dir, why);
            }
            proposal = list.propose(needed, more, &in_place);
        }
        if !proposal.files.is_empty() {
            return self.ask_about_files(dir, needed, &proposal.files, proposal.choices);
        }
        let inflow = &list.others.inflow;
        let gain = list.select(proposal.target, &proposal.choices, &Marks::default()).gain;
        if more > 0
            && inflow.is_short(gain)
            && let Some(quota) = self.quota_step(inflow)
        {
            return quota;
        }
        if more > 0
            && gain < needed
            && proposal.choices.topic.is_some()
            && let Some(limit) = self.limit_step(inflow)
        {
            return limit;
        }
        if !proposal.choices.is_lossless
            && let Some(question) = self.ask_about_topic(dir, &read, needed, more)
        {
            return question;
        }
        if gain < needed
            && !proposal.choices.is_lossless
            && let Some(held) = read.held_space()
        {
            let text =
                format!("Release space on the volume of {}, or enlarge it by {}. {held}", dir.display(), bytes(needed));
            return NextStep::outside(Some(&code_name(FindingCode::NoSpace)), text).into();
        }
        self.cleanup(dir, &list, proposal.target, proposal.choices)
    }

    /// Returns the step that moves the smallest partitions away until the volume of `dir` has enough free inodes.
    pub(super) fn free_inodes(&mut self, facts: &StartupFacts, dir: &Path) -> Option<Proposal> {
        let listed = (&request(dir, CleanupAsk::Free(0)), &Choices::default());
        let read = CleanupInspection::read(&self.context, self.host, listed, false).ok()?;
        let list = read.list();
        let mut moves: Vec<&Way> = list.others.ways.iter().filter(|it| it.is_move()).collect();
        moves.order_by_key(|it| it.gain());
        let mut missing = missing_inodes(facts, dir);
        let mut choices = Choices { is_lossless: true, ..Choices::default() };
        for way in moves {
            let mut logs =
                (facts.dirs.iter()).flat_map(|dir| dir.logs().filter(|log| way.takes(&dir.path, &log.dir_name)));
            if let Some(log) = logs.next().filter(|_| missing > 0) {
                missing = missing.saturating_sub(log.entries.len() as u64 + 1);
                choices.rows.push(way.name());
            }
        }
        let count = plural(choices.rows.len() as u64, "partition", "partitions");
        let action = format!("free inodes in {} by moving {count}", dir.display());
        choices.rows.first()?;
        let step = self.step(self.cleanup_request(dir, CleanupAsk::Free(1), choices));
        self.trial(&step).ok()??;
        Some(step.propose(&action, Some(code_name(FindingCode::NoInodes))))
    }

    /// Returns the step for a log dir that the running broker has taken offline. `why` is empty or begins with a space.
    pub(super) fn restart(&self, dir: &Path, why: &str) -> Proposal {
        let stop = hold_line(self.host).map(|it| format!(" ({it})"));
        let text = format!(
            "Stop the broker{}: only a restart brings {} back online.{why} Then run {}",
            stop.unwrap_or_default(),
            dir.display(),
            CommandLine::preflight().with(&repeated_options(&self.context))
        );
        NextStep::outside(Some(NextStep::DIR_OFFLINE), text).into()
    }

    fn cleanup_request(&self, dir: &Path, ask: CleanupAsk, choices: Choices) -> Request {
        Request::Cleanup { request: request(dir, ask), choices, beside_broker: self.host.presence.is_running() }
    }

    /// Returns the cleanup that frees `target` bytes, with a backup if that is possible.
    pub(super) fn cleanup(&mut self, dir: &Path, list: &Candidates<'_>, target: u64, choices: Choices) -> Proposal {
        let code = code_name(FindingCode::NoSpace);
        let selection = list.select(target, &choices, &Marks::default());
        let topic = choices.topic.clone();
        let step = self.step(self.cleanup_request(dir, CleanupAsk::Free(target), choices));
        let mut why = topic.as_ref().map_or_else(|| "there is nothing to delete.".to_owned(), |topic| {
            let any = self.cleanup_request(dir, CleanupAsk::Free(target), Choices::default());
            format!(
                "topic {topic} fills it, and too few of its segments can be deleted. To give up records of other topics: {}",
                any.command_line(&self.context)
            )
        });
        // After a move, its destination may fill first. The next check judges both volumes.
        let lasts = lasts_text(&list.others.inflow, selection.gain).filter(|_| !selection.marked().any(Way::is_move));
        let lasts = lasts.map(|it| format!(" ({it})")).unwrap_or_default();
        for step in [Some(step.clone()), step.without_backup()].into_iter().flatten() {
            match self.trial(&step) {
                Ok(Some(plan)) => {
                    let action = action(dir, &plan, &selection, topic.as_deref()) + &lasts;
                    return step.propose(&action, Some(code));
                }
                Ok(None) => {}
                Err(Refusal { error, .. }) if error.code == ErrorCode::StateDirUnusable => {
                    let purge = selection.marked().find_map(|it| match it.name() {
                        RowName::Backup(plan) => Some(format!(
                            " Or delete a backup: {}",
                            CommandLine::quarantine_purge().plan(plan).with(&location_options(&self.context))
                        )),
                        _ => None,
                    });
                    let (error, hints) = (with_period(&error.to_string()), error.hints.join(" "));
                    why = format!("{error} {hints}{}", purge.unwrap_or_default());
                }
                Err(_) if topic.is_some() && selection.plan.missing > 0 => {}
                Err(Refusal { error, .. }) => why = with_period(&error.to_string()),
            }
        }
        let text = format!(
            "Enlarge the volume of {} by at least {}. krescue cannot free that much: {why}",
            dir.display(),
            bytes(target)
        );
        NextStep::outside(Some(&code), text).into()
    }

    /// Only the operator knows whether files that are not Kafka's are still needed, so this step has no command.
    fn ask_about_files(&self, dir: &Path, needed: u64, files: &[Way], mut choices: Choices) -> Proposal {
        // The promise is no larger than the file, and the command deletes no record for the rest.
        let needed = files.first().map_or(0, Way::gain).min(needed);
        let command = |choices| {
            let request = self.cleanup_request(dir, CleanupAsk::Free(needed), choices);
            request.command_line(&self.context)
        };
        choices.rows = files.iter().take(1).map(Way::name).collect();
        let largest = files.first().map(|it| files_text(it, self.context.now));
        let text = format!(
            "Free {} without deleting a record: move or delete files that are not Kafka's, beginning with {}. \
             Press F in the dashboard, or run: {}",
            bytes(needed),
            largest.unwrap_or_default(),
            command(choices)
        );
        NextStep::outside(Some(NextStep::OTHER_FILES), text).into()
    }
}

pub(super) fn request(dir: &Path, ask: CleanupAsk) -> CleanupRequest {
    CleanupRequest { ask, on: Some(dir.to_owned()), copies: Copies::Kept }
}

/// Describes what a selection does, as a command in lower case.
fn action(dir: &Path, plan: &RecoveryPlan, selection: &Selection, topic: Option<&str>) -> String {
    let of = topic.map(|it| format!(" of {it}")).unwrap_or_default();
    let mut segments = selection.plan.segments().into_values();
    let has_expired = segments.any(|(_, cost)| cost == DeletionCost::PastRetention);
    let how = match selection.marked().filter(|it| it.is_move()).count() as u64 {
        _ if selection.deletes_records() => format!("by deleting the oldest records{of}"),
        0 if selection.also().contains(&Also::Replicas) => "by dropping replicas that Kafka fetches again".to_owned(),
        0 if has_expired => "and lose only expired records".to_owned(),
        0 => "without losing a record".to_owned(),
        moves => format!("by moving {}", plural(moves, "partition", "partitions")),
    };
    let size = bytes(PlanSummary::of(plan).freed_bytes);
    format!("free {size} in {} {how}", dir.display())
}
