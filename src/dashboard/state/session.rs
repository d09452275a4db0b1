//! What a session may do: its write mode, and whether it connects with the login that the broker uses for its peers.

use crate::terms::Timestamp;
use crate::terms::broker_login::LoginOffer;

/// Write mode ends after this many milliseconds without a key.
pub(crate) const ARMED_IDLE_MS: i64 = 10 * 60 * 1000;

/// The session's permission to change anything.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    /// When a key was last pressed in write mode; `None` while the session is read-only.
    last_key: Option<Timestamp>,
    forbidden: Option<String>,
}

impl Session {
    /// Returns a read-only session. `forbidden` is the reason why write mode can never be enabled.
    pub fn new(forbidden: Option<String>) -> Self {
        Self { last_key: None, forbidden }
    }

    /// Checks whether write mode is enabled.
    pub(crate) fn is_armed(&self) -> bool {
        self.last_key.is_some()
    }

    /// Returns why write mode can never be enabled.
    pub(crate) fn forbidden(&self) -> Option<&str> {
        self.forbidden.as_deref()
    }

    /// Enables write mode, or returns why that is not allowed.
    pub(crate) fn arm(&mut self, now: Timestamp) -> Result<(), String> {
        if let Some(refusal) = self.refusal() {
            return Err(refusal);
        }
        self.last_key = Some(now);
        Ok(())
    }

    /// Returns the message for a session in which write mode can never be enabled.
    pub(crate) fn refusal(&self) -> Option<String> {
        let why = self.forbidden()?.trim_end_matches('.');
        Some(format!("Changes cannot be enabled: {why}."))
    }

    /// Ends write mode.
    pub(crate) fn disarm(&mut self) {
        self.last_key = None;
    }

    /// Makes the session read-only until the program ends.
    pub(crate) fn forbid(&mut self, why: impl Into<String>) {
        self.disarm();
        self.forbidden.get_or_insert_with(|| why.into());
    }

    pub fn on_key(&mut self, now: Timestamp) {
        if let Some(last_key) = &mut self.last_key {
            *last_key = now;
        }
    }

    /// Ends write mode if the session is idle, and returns whether it did.
    pub(crate) fn on_tick(&mut self, now: Timestamp) -> bool {
        self.last_key.take_if(|last_key| now.0.saturating_sub(last_key.0) >= ARMED_IDLE_MS).is_some()
    }
}

/// Whether the session connects with the login that the broker uses for its peers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum BrokerLogin {
    /// The session does not use it.
    Unused(LoginOffer),
    /// The session connects under this name.
    InUse(String),
}

impl Default for BrokerLogin {
    fn default() -> Self {
        Self::Unused(LoginOffer::Nothing)
    }
}

impl BrokerLogin {
    pub(crate) fn offer(&self) -> LoginOffer {
        match self {
            Self::Unused(offer) => *offer,
            Self::InUse(_) => LoginOffer::Nothing,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn write_mode_ends_after_ten_minutes_without_a_key() {
        let mut session = Session::new(None);
        session.arm(Timestamp(0)).unwrap();
        assert!(!session.on_tick(Timestamp(ARMED_IDLE_MS - 1)));
        session.on_key(Timestamp(ARMED_IDLE_MS - 1));
        assert!(!session.on_tick(Timestamp(ARMED_IDLE_MS)));
        assert!(session.on_tick(Timestamp(2 * ARMED_IDLE_MS)));
        assert!(!session.is_armed());
    }

    #[test]
    fn a_forbidden_session_never_enters_write_mode() {
        let mut session = Session::new(Some("--read-only".to_owned()));
        assert!(session.arm(Timestamp(0)).is_err());
        let mut session = Session::new(None);
        session.arm(Timestamp(0)).unwrap();
        session.forbid("asked for on screen");
        assert!(!session.is_armed());
        assert!(session.arm(Timestamp(1)).is_err());
    }
}
