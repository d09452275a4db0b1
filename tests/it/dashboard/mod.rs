//! The public state and screen, fed with released events and recordings: keys in, effects and screens out.
//!
//! These events carry no report. The screens of the product are tested in `tests/dashboard`.

mod adapters;
#[expect(dead_code, reason = "the unit tests use the rest")]
#[path = "../../dashboard/synthetic/facts.rs"]
mod facts;
mod fallback;
mod fixtures;
mod replaying;
mod session;
mod version_rule;

use krescue::app::state::Setup;
use krescue::app::{Effect, Event, State, update};

use crate::support::{screen_text, sweep};

fn new_state(setup: Setup) -> State {
    State::new(setup)
}
