//! The next step on a volume that lacks space: the way to free it that loses the least.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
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
use crate::plan::cleanup::{
    Also, Candidates, Choices, DeletionCost, Inflow, Marks, RowName, Selection, VolumeGoal, VolumePart, Way,
};
use crate::plan::preflight::{StartupFacts, missing_inodes};
use crate::present::cleanup::lasting::lasts_text;
use crate::present::cleanup::list::{files_text, unrecognized_text};
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies};
use crate::present::confirm::PlanSummary;
use crate::present::findings::code_name;
use crate::present::text::{bytes, plural, with_period};

use crate::terms::{CommandLine, Order};

/// What a step frees on one volume.
pub(super) struct Freeing {
    dir: PathBuf,
    target: u64,
    choices: Choices,
    selection: Selection,
    inflow: Inflow,
    /// The number of partitions that lose all their records.
    emptied: usize,
}

impl Freeing {
    pub(super) fn new(dir: &Path, list: &Candidates<'_>, target: u64, choices: Choices) -> Self {
        let selection = list.select(target, &choices, &Marks::default());
        let emptied = list.emptied(&selection).into_iter();
        let emptied = emptied.filter(|it| it.segments.iter().any(|it| !it.past_retention)).count();
        Self { dir: dir.to_owned(), target, choices, selection, inflow: list.others.inflow.clone(), emptied }
    }

    /// Checks whether a partition of a topic that fills the volume is moved away, so that the forecast no longer holds.
    fn moves_growth(&self) -> bool {
        let mut moved = self.selection.marked().filter(|it| it.is_move()).filter_map(Way::partition);
        moved.any(|(_, it)| self.inflow.topic() == Some(&it.topic) || self.inflow.growers.contains(&it.topic))
    }
}

impl Advisor<'_> {
    /// Returns the step that frees `needed` bytes on the volume of `path`, or `None` if no log dir is on it.
    pub(super) fn free_space(&mut self, path: &Path, needed: u64) -> Option<Proposal> {
        self.free_volumes(path, needed, Vec::new())
    }

    /// Works like [`Self::free_space`], and frees the `others` in the same plan.
    pub(super) fn free_volumes(&mut self, path: &Path, needed: u64, others: Vec<VolumeGoal>) -> Option<Proposal> {
        let volume = Volume::of(path).ok()?;
        let is_on_it = |dir: &&PathBuf| Volume::of(dir).is_ok_and(|it| it.pool() == volume.pool());
        let dir = self.host.log_dirs.iter().find(is_on_it)?.clone();
        Some(self.make_room(&dir, needed, others, headroom))
    }

    /// Returns the step that frees `needed` bytes on the volume of `dir`, and no room for new records.
    pub(super) fn least_loss(&mut self, dir: &Path, needed: u64) -> Proposal {
        self.make_room(dir, needed, Vec::new(), |_| 0)
    }

    /// `more` gives the room for new records on the volume of a log dir.
    fn make_room(&mut self, dir: &Path, needed: u64, mut others: Vec<VolumeGoal>, more: fn(&Path) -> u64) -> Proposal {
        if let Some(state_dir) = &self.context.settings.state_dir
            && let Some(stored) = StoredPlan::stalled(&state_dir.value, &[dir.to_owned()])
        {
            let text = format!(
                "The last cleanup freed no space. Remove the snapshots or other links of its files, or close them. Then resume it: {}",
                resume_command(&self.context, &stored.plan, &stored.hash)
            );
            return NextStep::outside(Some(&code_name(FindingCode::NoSpace)), text).into();
        }
        // Without amounts, the inspection reads only the list.
        let mut needs = vec![needed];
        needs.extend(others.iter_mut().map(|it| std::mem::take(&mut it.bytes)));
        let listed = (&request(dir, CleanupAsk::Free(0)), &Choices { volumes: others, ..Choices::default() });
        let read = match CleanupInspection::read(&self.context, self.host, listed, self.host.presence.is_running()) {
            Ok(read) => read,
            Err(error) => return Proposal::outside(&error),
        };
        let (mut volumes, mut rooms) = (Vec::new(), read.list().others.rooms.clone());
        for (part, needed) in read.parts.iter().zip(needs) {
            let volume = read.list().on(part, &rooms);
            match self.for_volume(&read, part, &volume.list(), needed, more(&part.goal.dir)) {
                ControlFlow::Break(first) => return first,
                ControlFlow::Continue(freeing) => {
                    freeing.selection.occupy(&mut rooms);
                    volumes.push(freeing);
                }
            }
        }
        // The topic of the first volume applies to every other one that names none.
        volumes.order_by_key(|it| (it.selection.plan.missing == 0, it.choices.is_lossless, it.choices.topic.is_some()));
        match volumes.split_first() {
            Some((short, _)) if short.selection.plan.missing > 0 && !short.choices.is_lossless => {
                self.cleanup(short, &[])
            }
            // Moves that are not enough stay without a loss, so that the later deletion can have a backup.
            Some((short, rest)) if short.selection.plan.missing > 0 => {
                let is_lossless = rest.iter().all(|it| it.choices.is_lossless);
                self.cleanup(short, if is_lossless { rest } else { &[] })
            }
            Some((first, rest)) => self.cleanup(first, rest),
            None => NextStep::NOTHING.into(),
        }
    }

    /// Decides what to free on one volume, unless another step must come first.
    fn for_volume(
        &mut self,
        read: &CleanupInspection,
        part: &VolumePart,
        list: &Candidates<'_>,
        needed: u64,
        more: u64,
    ) -> ControlFlow<Proposal, Freeing> {
        let dir = part.goal.dir.as_path();
        let mut proposal = list.propose(needed, more, &Choices::all(true));
        if self.host.presence.is_running() && proposal.choices.also.contains(&Also::Moves) {
            let mut in_place = Choices::all(true);
            in_place.also.remove(&Also::Moves);
            if list.select(needed, &in_place, &Marks::default()).plan.missing > 0 {
                let why = " It is full, and krescue can move its partitions to another volume only then.";
                return ControlFlow::Break(self.restart(dir, why));
            }
            proposal = list.propose(needed, more, &in_place);
        }
        if !proposal.files.is_empty() {
            return ControlFlow::Break(self.ask_about_files(dir, needed, &proposal.files, proposal.choices));
        }
        let freeing = Freeing::new(dir, list, proposal.target, proposal.choices);
        let (gain, loses) = (freeing.selection.gain, !freeing.choices.is_lossless);
        let is_harmless = !loses && gain >= needed;
        if !is_harmless && let Some(step) = self.wait_for_leaders(read, part, needed) {
            return ControlFlow::Break(step);
        }
        // Only its batches show where an active segment ends.
        let active = if loses && self.host.skips_batches() { read.active_bytes(&part.log_dirs) } else { 0 };
        let used = freeing.inflow.total.saturating_sub(freeing.inflow.free);
        if active > used / 2 || gain < needed && active >= needed - gain {
            return ControlFlow::Break(self.find_repair(FindingCode::NoSpace));
        }
        // The check after such a move decides whether any volume still needs a limit or a quota.
        let is_relieved = is_harmless && freeing.moves_growth();
        if more > 0
            && !is_relieved
            && list.is_filled_by_producers()
            && let Some(step) = self.cause_first(&freeing.inflow, Some(gain).filter(|it| *it >= needed), loses)
        {
            return ControlFlow::Break(step);
        }
        if more > 0
            && loses
            && let Some(step) = self.fit_first(&freeing.inflow)
        {
            return ControlFlow::Break(step);
        }
        if loses && let Some(question) = self.ask_about_topic(dir, read, needed, more) {
            return ControlFlow::Break(question);
        }
        if gain < needed
            && loses
            && let Some(held) = read.held_space()
        {
            let text =
                format!("Release space on the volume of {}, or enlarge it by {}. {held}", dir.display(), bytes(needed));
            return ControlFlow::Break(NextStep::outside(Some(&code_name(FindingCode::NoSpace)), text).into());
        }
        ControlFlow::Continue(freeing)
    }

    /// Returns the step that waits, if most of the `needed` bytes may be for records that the leaders have deleted.
    fn wait_for_leaders(&self, read: &CleanupInspection, part: &VolumePart, needed: u64) -> Option<Proposal> {
        let overstated = read.overstated_catch_ups(&part.log_dirs);
        let is_most = overstated.iter().map(|it| it.0).sum::<u64>() > needed / 2;
        let (_, partition) = overstated.into_iter().max().filter(|_| is_most)?;
        let cleanup = self.cleanup_request(&part.goal.dir, CleanupAsk::Free(needed), Choices::default());
        let text = format!(
            "Wait for Kafka's next retention check (every 5 minutes by default), then check again. Until then, the \
             space for the catch-up includes records of {partition} that its leader has deleted. If you cannot wait, \
             this plan can delete valid records: {}",
            cleanup.command_line(&self.context)
        );
        Some(NextStep::outside(Some(NextStep::FREEING_SPACE), text).into())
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

    /// Returns the one cleanup that frees these volumes, with a backup if that is possible.
    pub(super) fn cleanup(&mut self, first: &Freeing, others: &[Freeing]) -> Proposal {
        let code = code_name(FindingCode::NoSpace);
        let (dir, target, selection) = (first.dir.as_path(), first.target, &first.selection);
        let (mut choices, topic) = (first.choices.clone(), &first.choices.topic);
        for other in others {
            choices.also.extend(&other.choices.also);
            let topic = other.choices.topic.clone().filter(|it| Some(it) != topic.as_ref());
            choices.volumes.push(VolumeGoal { dir: other.dir.clone(), bytes: other.target, topic });
        }
        let volumes: Vec<&Freeing> = [first].into_iter().chain(others).collect();
        let step = self.step(self.cleanup_request(dir, CleanupAsk::Free(target), choices));
        let mut why = topic.as_ref().map_or_else(|| "there is nothing to delete.".to_owned(), |topic| {
            let any = self.cleanup_request(dir, CleanupAsk::Free(target), Choices::default());
            format!(
                "topic {topic} fills it, and too few of its segments can be deleted. To give up records of other topics: {}",
                any.command_line(&self.context)
            )
        });
        // Another state dir does not know the backups in this one.
        let purges =
            volumes.iter().flat_map(|it| it.selection.marked()).any(|it| matches!(it.name(), RowName::Backup(_)));
        let (step, kept) = step.with_spare_state_dir().filter(|_| !purges).unwrap_or((step, String::new()));
        for step in [Some(step.clone()), step.without_backup()].into_iter().flatten() {
            match self.trial(&step) {
                Ok(Some(plan)) => {
                    return step.propose(&(action(&plan, &volumes) + &kept), Some(code));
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
        if !others.is_empty() {
            return self.cleanup(first, &[]);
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
        if let Some(first) = files.first()
            && first.is_unrecognized()
        {
            let list = self.cleanup_request(dir, CleanupAsk::Free(needed), choices).command_line(&self.context);
            let text = unrecognized_text(first, self.context.now, &list.to_string());
            return NextStep::outside(Some(NextStep::OTHER_FILES), text).into();
        }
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

/// Describes what a cleanup does, as a command in lower case.
fn action(plan: &RecoveryPlan, volumes: &[&Freeing]) -> String {
    let selections = || volumes.iter().map(|it| &it.selection);
    let losing = volumes.iter().filter(|it| it.selection.deletes_records());
    let topics: Option<BTreeSet<&str>> = losing.map(|it| it.choices.topic.as_deref()).collect();
    let of = topics.map(|it| format!(" of {}", Vec::from_iter(it).join(" and "))).unwrap_or_default();
    let mut segments = selections().flat_map(|it| it.plan.segments().into_values());
    let has_expired = segments.any(|(_, cost)| cost == DeletionCost::PastRetention);
    let moves = selections().flat_map(Selection::marked).filter(|it| it.is_move()).count() as u64;
    let emptied: u64 = volumes.iter().map(|it| it.emptied as u64).sum();
    let how = match moves {
        _ if emptied > 0 => {
            format!("by deleting records{of}, which empties {}", plural(emptied, "partition", "partitions"))
        }
        _ if selections().any(Selection::deletes_records) => {
            let is_shared = of.is_empty() && volumes.iter().any(|it| it.inflow.ordinary.is_some());
            format!(
                "by deleting the oldest records{}",
                if is_shared { ", the same share of each large topic" } else { &of }
            )
        }
        0 if selections().any(|it| it.also().contains(&Also::Replicas)) => {
            "by dropping replicas that Kafka fetches again".to_owned()
        }
        0 if has_expired => "and lose only expired records".to_owned(),
        0 => "without losing a record".to_owned(),
        moves => format!("by moving {}", plural(moves, "partition", "partitions")),
    };
    let place = match volumes {
        [only] => format!("in {}", only.dir.display()),
        _ => format!("on {} volumes", volumes.len()),
    };
    // After a move, its destination may fill first. The next check judges both volumes.
    let first_full = volumes.iter().min_by_key(|it| it.inflow.lasts(it.selection.gain).unwrap_or(u64::MAX));
    let lasts = first_full.filter(|_| moves == 0).and_then(|it| lasts_text(&it.inflow, it.selection.gain));
    let lasts = lasts.map(|it| format!(" ({it})")).unwrap_or_default();
    format!("free {} {place} {how}{lasts}", bytes(PlanSummary::of(plan).freed_bytes))
}
