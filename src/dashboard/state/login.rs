//! Whether the session connects with the login that the broker uses for its peers.

use crate::terms::broker_login::LoginOffer;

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
