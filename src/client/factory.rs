//! The TLS configuration and the login that all connections of a client share.

use std::sync::Arc;
use std::time::Duration;

use tokio_rustls::rustls;

use super::address::Address;
use super::cluster::Client;
use super::config::{ClientConfig, Mechanism};
use super::error::ClientError;
use super::keys::{Keys, SettingsOwner};
use super::sasl::Authenticator;
use super::tls::rustls_config;
use crate::format::properties::Properties;
use crate::terms::printable::printable;

/// The opened stores and the credentials of a client.
pub(super) struct Security {
    pub(super) tls: Option<Arc<rustls::ClientConfig>>,
    pub(super) sasl: Option<Authenticator>,
    /// The user name or the subject of the certificate, if they are a broker's.
    pub(super) broker_login: Option<String>,
}

/// The settings and the credentials from which any number of clients can be made.
#[derive(Clone)]
pub(crate) struct ClientFactory {
    pub(super) config: ClientConfig,
    pub(super) security: Arc<Security>,
}

impl std::fmt::Debug for ClientFactory {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClientFactory").finish_non_exhaustive()
    }
}

impl ClientFactory {
    /// Reads the properties of Kafka's clients, and opens the files that they name for their `owner`. `default_timeout`
    /// applies where they set no timeout.
    ///
    /// Config providers must be resolved already, as `settings::read_client_properties` does. The key
    /// `-Djava.security.auth.login.config` names a JAAS file.
    pub(crate) fn read(
        properties: &Properties,
        owner: &SettingsOwner,
        default_timeout: Duration,
    ) -> Result<Self, ClientError> {
        let (config, sasl) = ClientConfig::read(Keys(properties, owner), default_timeout)?;
        let (tls, subject) = config.tls.as_ref().map(rustls_config).transpose()?.unzip();
        let user = sasl.as_ref().map(|sasl| sasl.user().to_owned()).or(subject.flatten());
        let broker_login = if owner.is_broker() { user.map(|user| printable(&user).into_owned()) } else { None };
        Ok(Self { config, security: Arc::new(Security { tls, sasl, broker_login }) })
    }

    /// Creates a client without connecting.
    pub(crate) fn client(&self, bootstrap: Vec<Address>) -> Client {
        Client::new(ClientConfig { bootstrap, ..self.config.clone() }, Arc::clone(&self.security))
    }

    /// Returns the user name or the subject of the certificate, if the settings are a broker's.
    pub(crate) fn broker_login(&self) -> Option<&str> {
        self.security.broker_login.as_deref()
    }

    pub(crate) fn uses_kerberos(&self) -> bool {
        matches!(self.security.sasl, Some(Authenticator::Kerberos(_)))
    }

    /// Checks whether a login gives the other side a password or a token that it could use itself.
    pub(crate) fn reveals_secret(&self) -> bool {
        match &self.security.sasl {
            Some(Authenticator::Password(sasl)) => sasl.mechanism == Mechanism::Plain,
            Some(Authenticator::OAuth(_)) => true,
            Some(Authenticator::Kerberos(_)) | None => false,
        }
    }

    /// Checks whether a broker must be reached by the name in its certificate.
    pub(crate) fn checks_host_name(&self) -> bool {
        self.config.tls.as_ref().is_some_and(|tls| tls.check_name)
    }
}

#[cfg(feature = "testing")]
impl Client {
    /// Creates a client from the properties of an operator, without connecting.
    pub fn of_properties(
        bootstrap: Vec<Address>,
        properties: &Properties,
        default_timeout: Duration,
    ) -> Result<Self, ClientError> {
        Ok(ClientFactory::read(properties, &SettingsOwner::Operator, default_timeout)?.client(bootstrap))
    }
}
