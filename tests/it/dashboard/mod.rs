//! The public state and screen, fed with released events and recordings: keys in, effects and screens out.
//!
//! These events carry no report. The screens of the product are tested in `tests/dashboard`.
//!
//! `facts` and `session` are made of krescue's types. The unit tests have their own copy of those types, so each of the
//! two test binaries compiles these files.

mod adapters;
#[expect(dead_code, reason = "the unit tests use the rest")]
#[path = "../../dashboard/synthetic/facts.rs"]
mod facts;
mod fallback;
mod fixtures;
mod replaying;
#[path = "../../dashboard/session.rs"]
mod session;
mod version_rule;

use krescue::app::state::Setup;
use krescue::app::{Effect, Event, State, update};

fn new_state(setup: Setup) -> State {
    State::new(setup)
}
