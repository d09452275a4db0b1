//! The verdict on the host as one line, for users of the library.

use crate::check::label::Label;
use crate::dashboard::state::State;
use crate::dashboard::verdict::HostVerdict;
use crate::present::facts::Presence;
use crate::present::urgency::Urgency;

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
const OFFERS: [(char, &str); 6] =
    [('R', ":recover"), ('W', ":retention"), ('r', "r"), ('2', "2"), ('4', "4"), ('5', "5")];

impl Situation {
    /// Returns the situation of the host that the screen shows.
    pub fn of(state: &State) -> Self {
        let verdict = HostVerdict::of(state);
        let is_running = matches!(state.shown().presence(), Some(Presence::Running { .. }));
        // A running broker without a known problem needs no action, even while its health is unknown.
        let is_open = verdict.is(Label::Checking) || verdict.is(Label::Unknown);
        let offer = OFFERS.iter().find(|(key, _)| verdict.key == Some(*key));
        Self {
            urgency: if is_running && is_open { Urgency::Fine } else { verdict.urgency },
            text: format!("{}: {}", verdict.label, verdict.reason()),
            offer: offer.map_or("", |(_, offer)| offer),
        }
    }
}
