//! The TLS configuration and the login that all connections of a client share.

use std::sync::Arc;
use std::time::Duration;

use tokio_rustls::rustls;

use super::address::Address;
use super::cluster::Client;
use super::config::{ClientConfig, Transport};
use super::error::ClientError;
use super::keys::Keys;
use super::sasl::Authenticator;
use super::tls::{TlsOptions, rustls_config};
use crate::format::properties::Properties;

/// The opened stores and the credentials of a client.
pub(super) struct Security {
    pub(super) tls: Option<Arc<rustls::ClientConfig>>,
    pub(super) sasl: Option<Authenticator>,
}

impl Security {
    /// Returns the security that `config` describes by itself.
    pub(super) fn of(config: &ClientConfig) -> Result<Self, ClientError> {
        let sasl = config.sasl.clone().map(Authenticator::Password);
        Self::open(config, &TlsOptions::default(), sasl)
    }

    fn open(config: &ClientConfig, options: &TlsOptions, sasl: Option<Authenticator>) -> Result<Self, ClientError> {
        let tls = match &config.transport {
            Transport::Plain => None,
            Transport::Tls(tls) => Some(rustls_config(tls, options)?),
        };
        Ok(Self { tls, sasl })
    }
}

impl Client {
    /// Creates a client from the properties of Kafka's clients, without connecting. `default_timeout` applies where
    /// they set no timeout.
    ///
    /// Config providers must be resolved already, as `settings::read_client_properties` does. The key
    /// `-Djava.security.auth.login.config` names a JAAS file.
    ///
    /// # Errors
    ///
    /// Fails on a value that is invalid or unsupported, and on a store, JAAS file or keytab that cannot be opened.
    pub fn of_properties(
        bootstrap: Vec<Address>,
        properties: &Properties,
        default_timeout: Duration,
    ) -> Result<Self, ClientError> {
        let (mut config, options, sasl) = ClientConfig::read(bootstrap, Keys(properties))?;
        config.default_timeouts_to(default_timeout, Keys(properties));
        let security = Security::open(&config, &options, sasl)?;
        Ok(Self::with_security(config, security))
    }
}
