//! The dashboard over a broker's files: the real event loop, check and planners, without a terminal.
//!
//! A report is private to the library, so these tests are compiled with its unit tests.

mod check;
mod event_loop;
mod fixtures;
mod flow;
mod forms;
mod overview;
mod recovery;
mod sampler;
mod screen_state;
mod screens;
mod segment_map;
mod session;
mod synthetic;

// What the shared session is driven with.
use self::synthetic::facts;
use crate::dashboard::effect::AppEffect as Effect;
use crate::dashboard::event::AppEvent as Event;
use crate::dashboard::state::State;
use crate::dashboard::state::{Setup, Subject};
use crate::dashboard::update::handle as update;

/// Returns the state as the event loop starts it: the verdict on a host waits for a report.
fn new_state(setup: Setup) -> State {
    let mut state = State::new(setup);
    if state.setup.subject == Subject::Host {
        state.world.logs.expect_reports();
    }
    state
}
