//! The next step on a volume that lacks space: the way to free it that loses the least.

use std::path::{Path, PathBuf};

use super::{Advisor, Proposal, Step};
use crate::disk::{Volume, reclaimable_files};
use crate::engine::Shortage;
use crate::log::FindingCode;
use crate::ops::ErrorCode;
use crate::ops::cleanup::{CleanupInspection, lossless_moves};
use crate::ops::offline::gate::Refusal;
use crate::ops::offline::request::Request;
use crate::plan::loss::{LossAccount, Outlook};
use crate::present::cleanup::request::{CleanupAsk, CleanupRequest, Copies};
use crate::present::findings::code_name;
use crate::present::next_step::NextStep;
use crate::present::text::{bytes, with_period};
use crate::terms::shell;

impl Advisor<'_> {
    /// Returns the step that frees `needed` bytes on the volume of `path`, or `None` if no log dir is on it.
    pub(super) fn free_space(&mut self, path: &Path, needed: u64) -> Option<Proposal> {
        let volume = Volume::of(path).ok()?;
        let is_on_it = |dir: &&PathBuf| Volume::of(dir).is_ok_and(|it| it.device == volume.device);
        let dir = self.inspection.log_dirs.iter().find(is_on_it)?.clone();
        let code = code_name(FindingCode::NoSpace);
        let request = CleanupRequest {
            ask: CleanupAsk::Free(needed),
            on: Some(dir.clone()),
            copies: Copies::Kept,
        };
        let (size, place) = (bytes(needed), dir.display());
        let cleanup = self.cleanup(&request);
        if let Ok((step, false)) = &cleanup {
            let action = format!("free {size} in {place} of data that Kafka no longer needs");
            return Some(step.clone().propose(&action, Some(code)));
        }
        let for_move = match self.move_away(&request, needed) {
            Ok(found) => return Some(found),
            Err(shortage) => shortage,
        };
        let others = reclaimable_files(&volume.mount_point, &dir);
        if let Some((largest, _)) = others
            .first()
            .filter(|_| others.iter().map(|it| it.1).sum::<u64>() >= needed)
        {
            let text = format!(
                "Free {size} on the volume of {place} without deleting a record: move or delete files that are not \
                 Kafka's, beginning with {}.",
                shell::quote(largest)
            );
            return Some(NextStep::outside(Some(&code), text).into());
        }
        // A move needs a little space itself. Freeing only that much loses less.
        if let Some(less) = for_move.filter(|it| it.bytes < needed && is_on_it(&&it.path)) {
            return self.free_space(&dir, less.bytes);
        }
        Some(match cleanup {
            Ok((step, _)) => {
                let action = format!("free {size} in {place} by deleting the oldest records");
                step.propose(&action, Some(code))
            }
            Err(why) => {
                let text = format!(
                    "Enlarge the volume of {place} by at least {size}. krescue cannot free that much: {why}"
                );
                NextStep::outside(Some(&code), text).into()
            }
        })
    }

    /// Returns the cleanup that works, and whether it loses valid records. The error says why none does.
    fn cleanup(&mut self, request: &CleanupRequest) -> Result<(Step, bool), String> {
        let step = self.step(Request::Cleanup {
            request: request.clone(),
            beside_broker: self.inspection.presence.is_running(),
        });
        let mut why = "there is nothing to delete.".to_owned();
        for step in [Some(step.clone()), step.without_backup()]
            .into_iter()
            .flatten()
        {
            match self.trial(&step) {
                Ok(Some(plan)) => {
                    let loss =
                        LossAccount::of_plan(&plan, Outlook::AfterPlan, &self.inspection.holders());
                    return Ok((step, loss.deleted_by_plan().next().is_some()));
                }
                Ok(None) => {}
                Err(Refusal { error, .. }) => {
                    why = with_period(&error.to_string());
                    if error.code == ErrorCode::StateDirUnusable {
                        why = format!("{why} {}", error.hints.join(" "));
                    }
                }
            }
        }
        Err(why)
    }

    /// Returns the first move to another volume that passes the gate. It may free only a part of `needed`. The error is
    /// the smallest shortage that prevents a move.
    fn move_away(
        &mut self,
        request: &CleanupRequest,
        needed: u64,
    ) -> Result<Proposal, Option<Shortage>> {
        let read = CleanupInspection::read(&self.context, self.inspection, request, false);
        let mut shortages = Vec::new();
        for (partition, to) in lossless_moves(self.inspection, &read.map_err(|_| None)?, needed) {
            let action = format!("free space by moving {partition} to {}", to.display());
            let to = to.display().to_string();
            let step = self.step(Request::Move { partition, to });
            match self.trial(&step) {
                Ok(Some(_)) => {
                    return Ok(step.propose(&action, Some(code_name(FindingCode::NoSpace))));
                }
                Ok(None) => {}
                Err(refusal) => shortages.extend(refusal.shortage),
            }
        }
        Err(shortages.into_iter().min_by_key(|it| it.bytes))
    }
}
