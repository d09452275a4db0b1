//! Converts the next steps of the offline route into what the screen shows.

use std::sync::Arc;

use super::clock::now;
use crate::app::state::advice::{Advice, FullDir, Offer, Refused};
use crate::log::{FindingCode, Severity};
use crate::ops::broker::Presence;
use crate::ops::leaders::startup::election_for;
use crate::ops::next_step::{Advisor, Proposal, Step};
use crate::ops::offline::gate::{self, Refusal};
use crate::ops::offline::prepare::Observer;
use crate::ops::offline::request::Request;
use crate::ops::preflight::start::{StartCheck, StartResult};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::RecoveryPlan;
use crate::present::next_step::{NextStep, StepKind};
use crate::present::offline::has_steps;
use crate::present::text::sentence;

/// A step that the screen names, with the arguments that identify it.
#[derive(Debug, Clone)]
pub(super) struct Offered {
    pub(super) arguments: Vec<String>,
    pub(super) step: Step,
}

impl Offered {
    pub(super) fn of(proposal: Proposal) -> Option<Box<Self>> {
        Some(Box::new(Self {
            arguments: proposal.shown.arguments()?.to_vec(),
            step: proposal.step?,
        }))
    }
}

/// Chooses the next step for the broker of `check`. `scan` is the plan that `result` was made from, if it read batches.
pub(super) fn advise(
    context: &Context,
    (check, result): (&StartCheck<'_>, &StartResult),
    scan: Option<Arc<RecoveryPlan>>,
    observer: &mut dyn Observer,
) -> (Advice, Option<Box<Offered>>) {
    let inspection = check.broker();
    let can_recover = scan.as_ref().is_some_and(|plan| {
        has_steps(plan) && gate::check_plan(context, inspection, plan, false).is_ok()
    });
    let mut advisor = Advisor::new(context, inspection, scan, observer);
    let proposal = advisor.for_broker(check.situation(result));
    let mut problems = result.problems.iter();
    let full = problems.find(|it| {
        it.finding.code == FindingCode::NoSpace && it.finding.severity > Severity::Routine
    });
    let advice = Advice {
        step: proposal.shown.kind.clone(),
        offer: match (offer(&proposal.shown), &proposal.step) {
            // The only step that is no offline plan is the election.
            (Some(Offer::Plan { action, .. }), None) => {
                election_for(&result.problems).map(|request| Offer::Cluster { action, request })
            }
            (offer, _) => offer,
        },
        repairs: advisor.repairs,
        is_recovery: (proposal.step.as_ref()).is_some_and(|it| matches!(it.request, Request::Recover(_))),
        can_recover,
        full_dir: full.and_then(|it| it.dir.clone()).map(|path| FullDir {
            is_served: matches!(&inspection.presence, Presence::Running { locked, .. } if locked.contains(&path)),
            path,
        }),
        asks_about_files: proposal.shown.code.as_deref() == Some(NextStep::OTHER_FILES),
        at: now(),
    };
    (advice, Offered::of(proposal))
}

fn offer(step: &NextStep) -> Option<Offer> {
    match &step.kind {
        StepKind::Plan { action, arguments } => Some(Offer::Plan {
            action: action.clone(),
            arguments: arguments.clone(),
        }),
        _ => (step.code.as_deref() == Some(ErrorCode::VersionUnknown.name()))
            .then_some(Offer::Version),
    }
}

/// Words a refusal with the step that leads on from it.
pub(super) fn refused(refusal: &Refusal, next: &NextStep) -> Refused {
    let (error, offer) = (&refusal.error, offer(next));
    let cause = sentence(&error.to_string());
    let cause = match next.text() {
        _ if offer.is_some() => cause,
        Some(text) if next.code.as_deref() != Some(error.code.name()) => format!("{cause} {text}"),
        _ => error_text(error),
    };
    Refused { cause, offer }
}

/// Returns an error with its hints, in full sentences.
pub(super) fn error_text(error: &OpError) -> String {
    let cause = std::iter::once(sentence(&error.to_string()));
    cause
        .chain(error.hints.iter().cloned())
        .collect::<Vec<_>>()
        .join(" ")
}
