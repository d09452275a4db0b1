//! Converts the next steps of the offline route into what the screen shows.

use std::path::Path;

use super::clock::now;
use crate::app::state::advice::{Advice, FullDir, Offer, Refused};
use crate::check::step::{NextStep, StepKind};
use crate::host::{Host, Presence};
use crate::ops::check::Checked;
use crate::ops::leaders::startup::election_for;
use crate::ops::next_step::Step;
use crate::ops::offline::gate::Refusal;
use crate::ops::offline::request::Request;
use crate::ops::{ErrorCode, OpError};
use crate::present::text::sentence;

/// A step that the screen names, with the arguments that identify it.
#[derive(Debug, Clone)]
pub(super) struct Offered {
    pub(super) arguments: Vec<String>,
    pub(super) step: Step,
}

impl Offered {
    pub(super) fn of(shown: &NextStep, step: Option<Step>) -> Option<Box<Self>> {
        let step = step?;
        let arguments = shown.arguments().map_or_else(|| step.request.arguments(&step.context), <[String]>::to_vec);
        Some(Box::new(Self { arguments, step }))
    }
}

/// Returns the way to open the next step of a check, if it has one yet.
pub(super) fn advice(host: &Host, checked: &Checked) -> Option<Advice> {
    let (report, step) = (&checked.report, checked.step.as_ref());
    let next = report.next.as_ref()?;
    let is_locked =
        |path: &Path| matches!(&host.presence, Presence::Running { locked, .. } if locked.iter().any(|it| it == path));
    Some(Advice {
        step: next.kind.clone(),
        offer: match (offer(next), step) {
            (Some(Offer::Plan { action, .. }), None) => match checked.admin.clone() {
                Some(request) => Some(Offer::Admin { action, request }),
                None => election_for(&report.problems).map(|request| Offer::Cluster { action, request }),
            },
            (None, Some(step)) => topic_question(step),
            (offer, _) => offer,
        },
        repairs: checked.repairs.clone(),
        is_recovery: step.is_some_and(|it| matches!(it.request, Request::Recover(_))),
        full_dir: report.full_dir().map(|path| FullDir { is_served: is_locked(path), path: path.to_owned() }),
        asks_about_files: next.code.as_deref() == Some(NextStep::OTHER_FILES),
        at: now(),
    })
}

/// A script gets no command for a topic whose settings are unknown. Here the operator confirms that plan.
fn topic_question(step: &Step) -> Option<Offer> {
    let Request::Cleanup { choices, .. } = &step.request else {
        return None;
    };
    Some(Offer::Plan {
        action: format!("delete the oldest records of {}, if that topic is not compacted", choices.topic.as_ref()?),
        arguments: step.request.arguments(&step.context),
    })
}

fn offer(step: &NextStep) -> Option<Offer> {
    match &step.kind {
        StepKind::Plan { action, arguments } => {
            Some(Offer::Plan { action: action.clone(), arguments: arguments.clone() })
        }
        _ => (step.code.as_deref() == Some(ErrorCode::VersionUnknown.name())).then_some(Offer::Version),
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
    cause.chain(error.hints.iter().cloned()).collect::<Vec<_>>().join(" ")
}
