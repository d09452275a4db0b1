//! The verdict on a process that is not a running broker: one that is launching or stopping, or another krescue.

use super::{HostVerdict, Label};
use crate::app::state::State;
use crate::app::state::lifecycle::Phase;
use crate::present::facts::Presence;
use crate::present::text::{clock, recent_age};
use crate::present::urgency::Urgency;

/// A JVM that has shown no startup after this many ms is judged like any running broker.
const MAX_LAUNCH_MS: i64 = 120_000;
/// A shutdown that takes longer than this many ms needs attention.
const SLOW_STOP_MS: i64 = 300_000;

/// Returns the phase of the process that holds the log dirs now.
fn phase(state: &State) -> Option<Phase> {
    let world = state.shown();
    let seen = world.logs.lifecycle()?;
    let is_current = world.presence() == Some(&Presence::Running { pid: seen.pid });
    let is_over = match seen.phase {
        Phase::Launching(at) => {
            state.now.0 - at.0 > MAX_LAUNCH_MS
                || world.boot.as_ref().is_some_and(|it| it.seen >= at)
        }
        Phase::Running => true,
        Phase::Stopping(_) | Phase::OtherKrescue(_) => false,
    };
    (is_current && !is_over).then_some(seen.phase)
}

pub(super) fn verdict(state: &State) -> Option<HostVerdict> {
    Some(match phase(state)? {
        Phase::Running => return None,
        Phase::Launching(_) => HostVerdict::new(
            Label::Starting,
            "The JVM is running. Kafka has not begun to load its partitions.",
            "wait. This screen follows the startup.",
        ),
        Phase::Stopping(at) => {
            let reason = format!(
                "The broker is shutting down. krescue first saw that at {}, {}.",
                clock(at, &state.setup.zone),
                recent_age(at, state.now)
            );
            let next = "wait until the process has exited. After a kill, the next startup needs a recovery.";
            let verdict = HostVerdict::new(Label::Stopping, reason, next);
            if state.now.0 - at.0 > SLOW_STOP_MS {
                verdict.with_urgency(Urgency::Work)
            } else {
                verdict
            }
        }
        Phase::OtherKrescue(pid) => HostVerdict::new(
            Label::DO_NOT_START,
            format!("Another krescue (process {pid}) is changing the log dirs."),
            "wait for its job. krescue then checks the host again.",
        )
        .with_urgency(Urgency::Busy),
    })
}

/// Returns the broker's state for the header.
pub(super) fn broker_state(state: &State) -> Option<(&'static str, Urgency)> {
    match phase(state)? {
        Phase::Running => None,
        Phase::Launching(_) => Some(("STARTING", Urgency::Busy)),
        Phase::Stopping(_) => Some(("STOPPING", Urgency::Busy)),
        Phase::OtherKrescue(_) => Some(("STOPPED", Urgency::Work)),
    }
}
