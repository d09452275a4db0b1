//! Sessions that are fed with the released events.

use std::sync::Arc;

use krescue::app::{Event, PlanRequest};
use krescue::plan::{RecoveryPlan, StopState};

use super::facts::{HASH, NOW, broker, listing};
use super::session::Session;

pub(super) fn planned(plan: RecoveryPlan) -> Event {
    Event::Planned {
        plan: Arc::new(plan),
        hash: HASH.to_owned(),
        request: PlanRequest::default(),
        unstored: None,
        at: NOW,
    }
}

/// A session whose broker is open and whose dirs are listed.
pub(super) fn listed() -> Session {
    let mut session = Session::new();
    session.event(Event::Opened(Box::new(broker())));
    session.event(Event::Listed(listing(StopState::Unclean)));
    session
}
