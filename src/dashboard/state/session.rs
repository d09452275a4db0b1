//! What a session may do: its write mode, and whether it connects with the login that the broker uses for its peers.

use crate::terms::Timestamp;
use crate::terms::broker_login::LoginOffer;

/// Write mode ends after this many milliseconds without a key.
pub(crate) const WRITE_MODE_IDLE_MS: i64 = 10 * 60 * 1000;

/// The session's permission to change anything.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    /// When a key was last pressed in write mode; `None` while the session is read-only.
    last_key_at: Option<Timestamp>,
    read_only_reason: Option<String>,
}

impl Session {
    /// Returns a read-only session. With a `read_only_reason`, write mode can never be enabled.
    pub fn new(read_only_reason: Option<String>) -> Self {
        Self { last_key_at: None, read_only_reason }
    }

    pub(crate) fn is_write_enabled(&self) -> bool {
        self.last_key_at.is_some()
    }

    pub(crate) fn read_only_reason(&self) -> Option<&str> {
        self.read_only_reason.as_deref()
    }

    pub(crate) fn enable_writes(&mut self, now: Timestamp) -> Result<(), String> {
        if let Some(refusal) = self.write_refusal() {
            return Err(refusal);
        }
        self.last_key_at = Some(now);
        Ok(())
    }

    /// Returns the message for a session in which write mode can never be enabled.
    pub(crate) fn write_refusal(&self) -> Option<String> {
        let why = self.read_only_reason()?.trim_end_matches('.');
        Some(format!("Changes cannot be enabled: {why}."))
    }

    pub(crate) fn disable_writes(&mut self) {
        self.last_key_at = None;
    }

    pub(crate) fn lock_read_only(&mut self, why: impl Into<String>) {
        self.disable_writes();
        self.read_only_reason.get_or_insert_with(|| why.into());
    }

    /// Restarts the idle time after which write mode ends.
    pub fn on_key(&mut self, now: Timestamp) {
        if let Some(last_key) = &mut self.last_key_at {
            *last_key = now;
        }
    }

    /// Ends write mode if the session is idle, and returns whether it did.
    pub(crate) fn expire_write_mode(&mut self, now: Timestamp) -> bool {
        self.last_key_at.take_if(|last_key| now.0.saturating_sub(last_key.0) >= WRITE_MODE_IDLE_MS).is_some()
    }
}

/// Whether the session connects with the login that the broker uses for its peers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum BrokerLogin {
    /// The session does not use it. The offer says what the login would gain.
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
        session.enable_writes(Timestamp(0)).unwrap();
        assert!(!session.expire_write_mode(Timestamp(WRITE_MODE_IDLE_MS - 1)));
        session.on_key(Timestamp(WRITE_MODE_IDLE_MS - 1));
        assert!(!session.expire_write_mode(Timestamp(WRITE_MODE_IDLE_MS)));
        assert!(session.expire_write_mode(Timestamp(2 * WRITE_MODE_IDLE_MS)));
        assert!(!session.is_write_enabled());
    }

    #[test]
    fn a_forbidden_session_never_enters_write_mode() {
        let mut session = Session::new(Some("--read-only".to_owned()));
        assert!(session.enable_writes(Timestamp(0)).is_err());
        let mut session = Session::new(None);
        session.enable_writes(Timestamp(0)).unwrap();
        session.lock_read_only("asked for on screen");
        assert!(!session.is_write_enabled());
        assert!(session.enable_writes(Timestamp(1)).is_err());
    }
}
