//! Decides whether the screen reports a failure that Kafka's log explains.

use crate::dashboard::state::State;
use crate::observe::server_log::BootEnd;
use crate::present::facts::Presence;

/// Checks whether the broker's last run or startup has ended with an error that still matters.
pub(crate) fn has_logged_failure(state: &State) -> bool {
    let world = state.shown();
    let last_stop = world.logs.last_stop();
    if !world.logs.has_check() || last_stop.is_some_and(|stop| stop.is_cause_gone) {
        return false;
    }
    let is_down = world.presence() == Some(&Presence::Down);
    let has_died = world.boot.as_ref().is_some_and(|boot| matches!(boot.report.end, Some(BootEnd::Died { .. })));
    has_died || (is_down || world.logs.crash_loop().is_some()) && last_stop.is_some_and(|stop| stop.is_error)
}
