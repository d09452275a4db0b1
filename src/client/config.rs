//! The client's configuration, read from the same keys as the `--command-config` file of Kafka's tools, and the
//! [`ClientFactory`] that makes clients from it.

use std::sync::Arc;
use std::time::Duration;

use tokio_rustls::rustls;

use super::address::Address;
use super::cluster::Client;
use super::error::ClientError;
use super::keys::{ClientSettings, SettingsOwner};
use super::sasl::{Authenticator, PasswordMechanism};
use super::tls::{TlsConfig, rustls_config};
use crate::format::properties::Properties;
use crate::terms::printable::printable;

#[derive(Clone)]
pub struct ClientConfig {
    /// The addresses that the client uses to discover the cluster.
    pub bootstrap: Vec<Address>,
    pub client_id: String,
    /// It is `None` for unencrypted TCP.
    pub(super) tls: Option<TlsConfig>,
    pub request_timeout: Duration,
    /// `socket.connection.setup.timeout.ms`: the timeout for connecting including TLS, and for each step of the login.
    pub connect_timeout: Duration,
}

impl ClientConfig {
    /// Reads the configuration and the credentials, without any address. Unrelated keys, such as producer settings, are
    /// ignored.
    ///
    /// `default_timeout` applies where `settings` set no timeout. A longer request timeout applies to the login too.
    pub(super) fn from_settings(
        settings: ClientSettings<'_>,
        default_timeout: Duration,
    ) -> Result<(Self, Option<Authenticator>), ClientError> {
        let request_timeout = settings.millis("request.timeout.ms")?.unwrap_or(default_timeout);
        let connect_timeout = settings.millis("socket.connection.setup.timeout.ms")?;
        let protocol = settings.text("security.protocol").unwrap_or("PLAINTEXT");
        let (uses_tls, uses_sasl) = match protocol.to_ascii_uppercase().as_str() {
            "PLAINTEXT" => (false, false),
            "SSL" => (true, false),
            "SASL_PLAINTEXT" => (false, true),
            "SASL_SSL" => (true, true),
            _ => {
                return Err(
                    settings.unexpected_value("security.protocol", "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
                );
            }
        };
        let config = Self {
            bootstrap: Vec::new(),
            client_id: settings.text("client.id").unwrap_or("krescue").to_owned(),
            tls: uses_tls.then(|| TlsConfig::read(settings)).transpose()?,
            request_timeout,
            connect_timeout: connect_timeout.unwrap_or(default_timeout.max(request_timeout)),
        };
        let authenticator = uses_sasl.then(|| Authenticator::read(settings)).transpose()?;
        Ok((config, authenticator))
    }
}

/// The TLS configuration and the login that all connections of a client share.
pub(super) struct ConnectionSecurity {
    pub(super) tls: Option<Arc<rustls::ClientConfig>>,
    pub(super) sasl: Option<Authenticator>,
    /// The user name or the subject of the certificate, if the client uses a broker's own login.
    pub(super) broker_login: Option<String>,
}

/// The settings and the credentials from which any number of clients can be made.
#[derive(Clone)]
pub(crate) struct ClientFactory {
    pub(super) config: ClientConfig,
    pub(super) security: Arc<ConnectionSecurity>,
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
    pub(crate) fn from_properties(
        properties: &Properties,
        owner: &SettingsOwner,
        default_timeout: Duration,
    ) -> Result<Self, ClientError> {
        let (config, sasl) = ClientConfig::from_settings(ClientSettings { properties, owner }, default_timeout)?;
        let (tls, subject) = config.tls.as_ref().map(rustls_config).transpose()?.unzip();
        let user = sasl.as_ref().map(|sasl| sasl.user().to_owned()).or(subject.flatten());
        let broker_login = if owner.is_broker() { user.map(|user| printable(&user).into_owned()) } else { None };
        Ok(Self { config, security: Arc::new(ConnectionSecurity { tls, sasl, broker_login }) })
    }

    /// Creates a client without connecting.
    pub(crate) fn new_client(&self, bootstrap: Vec<Address>) -> Client {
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
            Some(Authenticator::Password(sasl)) => sasl.mechanism == PasswordMechanism::Plain,
            Some(Authenticator::OAuth(_)) => true,
            Some(Authenticator::Kerberos(_)) | None => false,
        }
    }

    /// Checks whether a broker must be reached by the name in its certificate.
    pub(crate) fn checks_host_name(&self) -> bool {
        self.config.tls.as_ref().is_some_and(|tls| tls.checks_host_name)
    }
}

#[cfg(feature = "testing")]
impl Client {
    /// Creates a client from the properties of an operator, without connecting.
    pub fn from_properties(
        bootstrap: Vec<Address>,
        properties: &Properties,
        default_timeout: Duration,
    ) -> Result<Self, ClientError> {
        Ok(ClientFactory::from_properties(properties, &SettingsOwner::Operator, default_timeout)?.new_client(bootstrap))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::tls::StoreContent;

    fn config(text: &str) -> Result<(ClientConfig, Option<Authenticator>), String> {
        let properties = Properties::parse(text.as_bytes()).unwrap();
        ClientConfig::from_settings(
            ClientSettings { properties: &properties, owner: &SettingsOwner::Operator },
            Duration::from_mins(1),
        )
        .map_err(|error| format!("{error} {error:?}"))
    }

    #[test]
    fn keys_are_those_of_kafkas_clients() {
        let text = "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n\
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"a\" password=\"b;c\";\n\
            ssl.truststore.type=PEM\nssl.truststore.location=/t.pem\nssl.endpoint.identification.algorithm=\nrequest.timeout.ms=5000\n";
        let (config, authenticator) = config(text).unwrap();
        let Some(Authenticator::Password(sasl)) = authenticator else { panic!("a password is set") };
        assert_eq!(sasl.mechanism, PasswordMechanism::ScramSha512);
        assert_eq!(sasl.login.password.expose(), "b;c");
        assert_eq!(config.request_timeout, Duration::from_secs(5));
        let tls = config.tls.unwrap();
        assert!(!tls.checks_host_name && tls.identity.is_none());
        assert!(matches!(tls.trust_store, Some(StoreContent::File(file)) if file == std::path::Path::new("/t.pem")));
    }

    #[test]
    fn an_unsupported_setting_names_its_key_and_a_workaround() {
        let iam = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=AWS_MSK_IAM\n";
        let error = config(iam).err().unwrap();
        assert!(error.starts_with("sasl.mechanism in line 2: "), "{error}");
        assert!(error.contains("AWS_MSK_IAM") && error.contains("kafka-topics.sh"), "{error}");
        assert!(config("security.protocol=TLS\n").is_err());
        assert!(config("request.timeout.ms=0\n").is_err());
    }

    #[test]
    fn a_jaas_error_does_not_show_the_password() {
        let text = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=M required username=\"a\" password=\"hunter2\n";
        let error = config(text).err().unwrap();
        assert!(!error.contains("hunter2"), "{error}");
    }
}
