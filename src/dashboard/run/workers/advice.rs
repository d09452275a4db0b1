//! Converts a *next step*, the action that krescue recommends after a check or a refused plan, into what the screen
//! shows.

use crate::dashboard::state::advice::{BrokerAdvice, Refused};
use crate::ops::OpError;
use crate::ops::check::CheckedHost;
use crate::ops::clock::now;
use crate::ops::next_step::RequestStep;
use crate::ops::offline::gate::GateRefusal;
use crate::present::offline::request::Request;
use crate::present::text::sentence;
use crate::route::next_step::NextStep;

/// The request that plans a next step when the operator presses `R`. The screen keeps only the `arguments` of the
/// step's command, and the event loop finds this request again by them.
#[derive(Debug, Clone)]
pub(crate) struct Offered {
    pub(crate) arguments: Vec<String>,
    pub(crate) step: RequestStep,
}

impl Offered {
    pub(crate) fn of(shown: &NextStep, step: Option<RequestStep>) -> Option<Box<Self>> {
        let step = step?;
        let arguments = shown.arguments().map_or_else(|| step.request.arguments(&step.context), <[String]>::to_vec);
        Some(Box::new(Self { arguments, step }))
    }
}

impl BrokerAdvice {
    /// Returns the first step of a check, if it has one yet.
    pub(super) fn of(checked: &CheckedHost) -> Option<Self> {
        let proposal = checked.proposal.as_ref()?;
        let step = proposal.shown.clone();
        let request = proposal.step.as_ref();
        Some(Self {
            can_open: request.is_some() && step.action().is_some()
                || step.change().is_some()
                || step.asks_for_version(),
            step,
            outline: proposal.outline.clone(),
            planned: proposal.planned,
            repairs: checked.repairs.clone(),
            is_recovery: request.is_some_and(|step| matches!(step.request, Request::Recover(_))),
            at: now(),
        })
    }
}

/// Describes why a plan was refused. The `next` step is attached if the dashboard can open it, and else described.
pub(super) fn refused(refusal: &GateRefusal, next: &NextStep) -> Refused {
    let error = &refusal.error;
    let step = next.action().map(|_| next.clone());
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
