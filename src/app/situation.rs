//! The verdict on the host as one line, for users of the library.

use super::state::State;
use super::verdict::{HostVerdict, Label};
use crate::present::facts::Presence;

/// The verdict that every screen shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Situation {
    /// How urgent the situation is.
    pub urgency: Urgency,
    /// The verdict and its reason.
    pub text: String,
    /// The command or the keys that help. It is empty if there are none.
    pub offer: &'static str,
}

/// The keys of the next step, and the offer that stands for each.
const OFFERS: [(&str, &str); 8] = [
    ("press R ", ":recover"),
    ("press F ", "4 f free"),
    ("press U ", ":undo"),
    ("press r ", "r"),
    ("press 2 ", "2"),
    ("press 4 ", "4"),
    ("press 5 ", "5"),
    ("press 6 ", "6"),
];

impl Situation {
    /// Returns the situation of the host that the screen shows.
    pub fn of(state: &State) -> Self {
        let verdict = HostVerdict::of(state);
        let is_running = matches!(state.shown().presence(), Some(Presence::Running { .. }));
        // A running broker without a known problem needs no action, even while its health is unknown.
        let is_open = verdict.is(Label::Checking) || verdict.is(Label::Unknown);
        let offer = OFFERS.iter().find(|(key, _)| verdict.next.contains(key));
        Self {
            urgency: if is_running && is_open {
                Urgency::Fine
            } else {
                verdict.urgency
            },
            text: format!("{}: {}", verdict.label, verdict.reason),
            offer: offer.map_or("", |(_, offer)| offer),
        }
    }
}

#[doc(hidden)]
pub use crate::app::compat::situation::*;
