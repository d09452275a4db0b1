//! The next step after a refusal.

use super::{Advisor, Proposal, Step};
use crate::ops::ErrorCode;
use crate::ops::metadata::{Sources, recommended_request};
use crate::ops::offline::gate::Refusal;
use crate::ops::offline::request::{Recovery, Request};
use crate::plan::cleanup::{Also, RowName};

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
                let recovery = Recovery {
                    partitions: vec![partition.clone()],
                    ..Recovery::default()
                };
                // A recovery without a decision leaves the damage where it is.
                let decides = |step: &Step| match &step.request {
                    Request::Recover(it) => !it.decisions.is_empty(),
                    other => matches!(other, Request::Salvage(..)) && other != request,
                };
                self.repair(recovery)
                    .filter(|it| it.step.as_ref().is_some_and(decides))
            }
            Request::Metadata(_, sources) if *sources == Sources::default() => {
                let better = recommended_request(&self.context, self.inspection).ok();
                let request = better.filter(|it| it != request);
                let found =
                    request.and_then(|it| self.propose(it, "repair the metadata log", None));
                found.filter(|it| it.step.is_some())
            }
            _ => Some(self.around(&self.step(request.clone()), "apply the same plan", refusal)),
        };
        found.unwrap_or_else(|| Proposal::outside(&refusal.error))
    }

    /// Returns another way to do what `step` was refused, or the step that makes room for it.
    pub(super) fn around(&mut self, step: &Step, action: &str, refusal: &Refusal) -> Proposal {
        let code = Some(refusal.error.code.name().to_owned());
        let mut ways = Vec::new();
        if let Request::Cleanup {
            request, choices, ..
        } = &step.request
        {
            let offline = request.on.is_some() && self.inspection.presence.is_running();
            // Beside a running broker the same request would delete records in place of the moves.
            let is_move = |row: &RowName| matches!(row, RowName::Move(_));
            if offline && (choices.also.contains(&Also::Moves) || choices.rows.iter().any(is_move))
            {
                return Proposal::outside(&refusal.error);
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
                    return way.propose(action, code);
                }
                Err(Refusal {
                    shortage: Some(less),
                    ..
                }) => shortage = Some(less),
                _ => {}
            }
        }
        let freed = shortage.and_then(|it| self.free_space(&it.path, it.bytes));
        freed.unwrap_or_else(|| Proposal::outside(&refusal.error))
    }
}
