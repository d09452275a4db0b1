//! The next step after a refusal.

use super::driver::{Failure, Prepared};
use super::{Advisor, Proposal, Step};
use crate::check::step::{NextStep, SpaceStep};
use crate::ops::ErrorCode;
use crate::ops::cleanup::{CleanupInspection, ways_for};
use crate::ops::metadata::{Sources, recommended_request};
use crate::ops::offline::backups::first_to_undo;
use crate::ops::offline::gate::Refusal;
use crate::ops::offline::request::{Recovery, Request};
use crate::plan::cleanup::{Also, Choices, DeletionCost, RowName};
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest};
use crate::present::command_line::short_hash;
use crate::route::amount::{self, Size};

impl Advisor<'_> {
    /// Returns the step that leads on from the refusal of `request`.
    pub(crate) fn after_refusal(&mut self, request: &Request, refusal: &Refusal) -> Proposal {
        let found = match request {
            // Nothing that krescue can do overrides the operator or the host's policy.
            _ if matches!(
                refusal.error.code,
                ErrorCode::NotConfirmed | ErrorCode::NoTerminal | ErrorCode::ReadOnly
            ) =>
            {
                None
            }
            Request::Salvage(partition, _) if refusal.shortage.is_none() => {
                let recovery = Recovery { partitions: vec![partition.clone()], ..Recovery::default() };
                // A recovery without a decision leaves the damage where it is.
                let decides = |step: &Step| match &step.request {
                    Request::Recover(recovery) => !recovery.decisions.is_empty(),
                    other => matches!(other, Request::Salvage(..)) && other != request,
                };
                self.repair(recovery).filter(|proposal| proposal.step.as_ref().is_some_and(decides))
            }
            Request::Undo(plan) if refusal.error.code == ErrorCode::CannotUndo => first_to_undo(&self.context, plan)
                .and_then(|first| {
                    let code = Some(refusal.error.code.name().to_owned());
                    self.propose(Request::Undo(short_hash(&first).to_owned()), "undo the later plan first", code)
                }),
            Request::Metadata(_, sources) if *sources == Sources::default() => {
                let better = recommended_request(&self.context, self.host).ok();
                let request = better.filter(|better| better != request);
                let found = request.and_then(|request| self.propose(request, "repair the metadata log", None));
                found.filter(|proposal| proposal.step.is_some())
            }
            _ => self.instead_of_cleanup(request).or_else(|| self.same_plan(request, refusal)),
        };
        found.unwrap_or_else(|| Proposal::outside(&refusal.error))
    }

    /// Returns another way to apply the refused `request`, or the step that makes room for it.
    fn same_plan(&mut self, request: &Request, refusal: &Refusal) -> Option<Proposal> {
        let step = self.step(request.clone());
        let failure = match self.around(&step, "apply the same plan", refusal) {
            Ok(proposal) => return Some(proposal),
            Err(failure) => failure,
        };
        let (Request::Undo(_), Failure::LacksSpace(shortage, _)) = (request, &failure) else {
            return self.after_failure(failure);
        };
        // Deleting records to restore others gains nothing, and can make the undo impossible.
        let deletes = |step: &Step| matches!(&step.request, Request::Cleanup { choices, .. } if !choices.is_lossless);
        if let Some(room) = self.make_room(&shortage.path, shortage.bytes, Size::WithHeadroom)
            && !room.step.as_ref().is_some_and(deletes)
        {
            return Some(room);
        }
        let undo = request.command_line(&step.context);
        let step = SpaceStep::MakeRoomForUndo { path: shortage.path.clone(), missing: shortage.bytes, undo };
        Some(NextStep::from(step).with_code(refusal.error.code.name()).into())
    }

    /// Returns the step that frees the amount of a refused cleanup while the broker runs, or with less loss.
    fn instead_of_cleanup(&mut self, refused: &Request) -> Option<Proposal> {
        if let Some(ways) = ways_for(&self.context, self.host, refused) {
            return Some(self.after_list(&ways));
        }
        let Request::Cleanup {
            request: request @ CleanupRequest { ask: CleanupAsk::Free(_), .. },
            choices,
            beside_broker,
        } = refused
        else {
            return None;
        };
        let read = CleanupInspection::read(&self.context, self.host, (request, choices), *beside_broker).ok()?;
        self.with_less_loss((request, choices), &read)
    }

    /// Returns the step that frees the requested amount with less loss than `cleanup`, which takes what its flags allow.
    pub(crate) fn with_less_loss(
        &mut self,
        (request, choices): (&CleanupRequest, &Choices),
        cleanup: &CleanupInspection,
    ) -> Option<Proposal> {
        let (&CleanupAsk::Free(target), Some(dir)) = (&request.ask, cleanup.dirs().first()) else {
            return None;
        };
        let list = cleanup.list();
        let chosen = &cleanup.selection;
        // Only the name of a topic can be missing from a request that allows a loss and frees nothing.
        let lacks_topic = chosen.is_empty() && !choices.is_lossless && choices.topic.is_none();
        if !(chosen.deletes_records() || lacks_topic) || !choices.volumes.is_empty() || !choices.topics.is_empty() {
            return None;
        }
        let best = amount::choose(&list, target, Size::Exact, &Choices::all(true));
        if lacks_topic {
            best.choices.topic?;
            return self.make_room(dir, target, Size::Exact).filter(|proposal| proposal.step.is_some());
        }
        let has_chosen_files = chosen.marked().any(|remedy| remedy.also().is_none());
        let flood = if choices.topic.is_none() { best.choices.topic.as_ref() } else { None };
        let budget = &list.others.budget;
        let takes_from_bystander = chosen.plan.segments().into_iter().any(|(at, (_, cost))| {
            let topics = list.logs.get(at).map(|log| &log.topic_partition.topic).zip(flood);
            cost == DeletionCost::Records
                && topics.is_some_and(|(topic, flood)| {
                    topic != flood && (budget.topic().is_some() || !budget.growers.contains(topic))
                })
        });
        let is_better = !best.choices.also.is_subset(&chosen.also())
            || !best.files.is_empty() && !has_chosen_files
            || takes_from_bystander;
        if !is_better {
            return None;
        }
        self.make_room(dir, target, Size::Exact)
    }

    /// Returns another way to do what `step` was refused, or why there is none.
    pub(super) fn around(&mut self, step: &Step, action: &str, refusal: &Refusal) -> Prepared {
        let code = Some(refusal.error.code.name().to_owned());
        if refusal.error.code == ErrorCode::StateDirUnusable
            && let Some((step, kept)) = step.with_spare_state_dir()
        {
            match self.try_step(step, &format!("{action}{kept}"), code.clone()) {
                Err(Failure::Unavailable) => {}
                tried => return tried,
            }
        }
        let outside = Proposal::outside(&refusal.error).shown;
        let mut ways = Vec::new();
        if let Request::Cleanup { request, choices, .. } = &step.request {
            let offline = request.on.is_some() && choices.volumes.is_empty() && self.host.presence.is_running();
            // Beside a running broker the same request would delete records in place of the moves.
            let is_move = |row: &RowName| matches!(row, RowName::Move(_));
            if offline && (choices.also.contains(&Also::Moves) || choices.rows.iter().any(is_move)) {
                return Err(Failure::blocked(outside));
            }
            let beside = Step {
                request: Request::Cleanup {
                    request: request.clone(),
                    choices: choices.clone(),
                    beside_broker: offline,
                },
                ..step.clone()
            };
            ways.extend(offline.then(|| beside.clone()));
            ways.extend(beside.without_backup());
        } else if refusal.shortage.is_some() {
            // Giving up the undo loses no record. Freeing space for the backup may.
            ways.extend(step.without_backup());
        }
        let mut shortage = refusal.shortage.clone();
        for way in ways {
            match self.trial(&way) {
                Ok(Some(plan)) if Self::follows_decisions(&way, &plan) => {
                    return Ok(way.propose(action, code));
                }
                Err(Refusal { shortage: Some(less), .. }) => shortage = Some(less),
                _ => {}
            }
        }
        Err(match shortage {
            Some(shortage) => Failure::LacksSpace(shortage, Box::new(outside)),
            None => Failure::blocked(outside),
        })
    }
}
