//! The hint that krescue can log in to the cluster with the broker's own credentials, which is called the *offer*.
//!
//! The hint is process-wide state, because any layer may add it to an error, but only the front end can word it.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

/// The dashboard's key that takes the offer.
pub(crate) const LOGIN_KEY: char = 'L';
/// What the offer is for, as a command in lower case.
pub(crate) const PURPOSE: &str = "connect as the broker does to its peers";

static HINT: OnceLock<String> = OnceLock::new();
static HAS_OFFER: AtomicBool = AtomicBool::new(false);

/// What the broker's own login would add to a connection that has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum LoginOffer {
    /// The broker has no login, krescue may not use it, or a login is in use already.
    #[default]
    Nothing,
    /// It adds what ACLs deny the anonymous user of the plaintext listener.
    Permissions,
    /// No listener accepts a client without a login.
    Connection,
}

/// Sets the sentence that shows the operator how to take the offer, for the rest of this process.
pub(crate) fn set_step(sentence: String) {
    HINT.get_or_init(|| sentence);
}

/// Records the offer of the broker that this process has last connected to.
pub(crate) fn set_offer(offer: LoginOffer) {
    HAS_OFFER.store(offer != LoginOffer::Nothing, Ordering::Relaxed);
}

/// Returns the hint for an error that a login would avoid. It is `None` if the broker has none to offer.
pub(crate) fn step() -> Option<&'static str> {
    if !HAS_OFFER.load(Ordering::Relaxed) {
        return None;
    }
    HINT.get().map(String::as_str)
}

/// Returns the hint for a topic that the cluster does not list. It is empty if the broker has no login to offer.
pub(crate) fn step_for_hidden_topic() -> String {
    step().map_or_default(|hint| format!("ACLs may hide the topic from the anonymous user. {hint}"))
}

/// Returns the hint for a report, which may be stored and so must not repeat this run's arguments.
pub(crate) fn general_step() -> String {
    format!("To {PURPOSE}, pass --broker-login, or press {LOGIN_KEY} in the dashboard.")
}
