//! Converts the next steps of the offline route into what the screen shows.

use crate::check::step::{NextStep, StepKind};
use crate::dashboard::state::advice::{Advice, Refused};
use crate::ops::check::Checked;
use crate::ops::clock::now;
use crate::ops::next_step::Step;
use crate::ops::offline::gate::Refusal;
use crate::ops::offline::request::Request;
use crate::ops::{ErrorCode, OpError};
use crate::present::text::sentence;

/// A step that the screen names, with the arguments that identify it.
#[derive(Debug, Clone)]
pub(crate) struct Offered {
    pub(crate) arguments: Vec<String>,
    pub(crate) step: Step,
}

impl Offered {
    pub(crate) fn of(shown: &NextStep, step: Option<Step>) -> Option<Box<Self>> {
        let step = step?;
        let arguments = shown.arguments().map_or_else(|| step.request.arguments(&step.context), <[String]>::to_vec);
        Some(Box::new(Self { arguments, step }))
    }
}

/// Returns the way to open the next step of a check, if it has one yet.
pub(super) fn advice(checked: &Checked) -> Option<Advice> {
    let (next, request) = (checked.report.next.as_ref()?, checked.step.as_ref());
    let step = match (openable(next), request) {
        // Only a command has the request of this plan.
        (Some(step), None) if step.arguments().is_some() && step.change().is_none() => NextStep::NOTHING,
        (Some(step), _) => step,
        (None, _) => request.and_then(topic_question).unwrap_or_else(|| next.clone()),
    };
    Some(Advice {
        step,
        repairs: checked.repairs.clone(),
        is_recovery: request.is_some_and(|it| matches!(it.request, Request::Recover(_))),
        at: now(),
    })
}

/// A script gets no command for a topic whose settings are unknown. Here the operator confirms that plan.
fn topic_question(step: &Step) -> Option<NextStep> {
    let Request::Cleanup { choices, .. } = &step.request else {
        return None;
    };
    Some(NextStep::from(StepKind::Plan {
        change: None,
        action: format!("delete the oldest records of {}, if that topic is not compacted", choices.topic.as_ref()?),
        arguments: step.request.arguments(&step.context),
    }))
}

/// Returns `step` if it is a plan, or else the question that stands for it.
fn openable(step: &NextStep) -> Option<NextStep> {
    match step.kind {
        StepKind::Plan { .. } => Some(step.clone()),
        _ => step.has_code(ErrorCode::VersionUnknown.name()).then(|| StepKind::NameVersion.into()),
    }
}

/// Words a refusal with the step that leads on from it.
pub(super) fn refused(refusal: &Refusal, next: &NextStep) -> Refused {
    let (error, step) = (&refusal.error, openable(next));
    let cause = sentence(&error.to_string());
    let cause = match next.text() {
        _ if step.is_some() => cause,
        Some(text) if next.code.as_deref() != Some(error.code.name()) => format!("{cause} {text}"),
        _ => error_text(error),
    };
    Refused { cause, step }
}

/// Returns an error with its hints, in full sentences.
pub(crate) fn error_text(error: &OpError) -> String {
    let cause = std::iter::once(sentence(&error.to_string()));
    cause.chain(error.hints.iter().cloned()).collect::<Vec<_>>().join(" ")
}
