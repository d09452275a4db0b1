//! The client's configuration, read from the same keys as the `--command-config` file of Kafka's tools.

use std::time::Duration;

use super::address::Address;
use super::error::ClientError;
use super::jaas::SaslLogin;
use super::keys::Keys;
use super::sasl::Authenticator;
use super::tls::TlsConfig;

/// The addresses, security and timeouts for connecting to brokers.
#[derive(Clone)]
pub struct ClientConfig {
    /// The addresses that the client uses to discover the cluster.
    pub bootstrap: Vec<Address>,
    pub client_id: String,
    /// It is `None` for unencrypted TCP.
    pub(super) tls: Option<TlsConfig>,
    /// `request.timeout.ms`: the timeout of one request.
    pub request_timeout: Duration,
    /// `socket.connection.setup.timeout.ms`: the timeout for connecting including TLS, and for each step of the login.
    pub connect_timeout: Duration,
}

/// A SASL mechanism and its credentials.
#[derive(Debug, Clone)]
pub(crate) struct Sasl {
    pub mechanism: Mechanism,
    pub login: SaslLogin,
}

/// A SASL mechanism that takes a user name and a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mechanism {
    Plain,
    ScramSha256,
    ScramSha512,
}

impl Mechanism {
    /// Returns the name used in `sasl.mechanism`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::ScramSha256 => "SCRAM-SHA-256",
            Self::ScramSha512 => "SCRAM-SHA-512",
        }
    }
}

impl ClientConfig {
    /// Reads the configuration and the credentials, without any address. Unrelated keys, such as producer settings, are
    /// ignored.
    ///
    /// `default_timeout` applies where `keys` set no timeout. A longer request timeout applies to the login too.
    pub(super) fn read(
        keys: Keys<'_>,
        default_timeout: Duration,
    ) -> Result<(Self, Option<Authenticator>), ClientError> {
        let request_timeout = keys.millis("request.timeout.ms")?.unwrap_or(default_timeout);
        let connect_timeout = keys.millis("socket.connection.setup.timeout.ms")?;
        let protocol = keys.text("security.protocol").unwrap_or("PLAINTEXT");
        let (uses_tls, uses_sasl) = match protocol.to_ascii_uppercase().as_str() {
            "PLAINTEXT" => (false, false),
            "SSL" => (true, false),
            "SASL_PLAINTEXT" => (false, true),
            "SASL_SSL" => (true, true),
            _ => return Err(keys.unexpected("security.protocol", "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")),
        };
        let config = Self {
            bootstrap: Vec::new(),
            client_id: keys.text("client.id").unwrap_or("krescue").to_owned(),
            tls: uses_tls.then(|| TlsConfig::read(keys)).transpose()?,
            request_timeout,
            connect_timeout: connect_timeout.unwrap_or(default_timeout.max(request_timeout)),
        };
        let authenticator = uses_sasl.then(|| Authenticator::read(keys)).transpose()?;
        Ok((config, authenticator))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::SettingsOwner;
    use crate::client::tls::Pem;
    use crate::format::properties::Properties;

    fn config(text: &str) -> Result<(ClientConfig, Option<Authenticator>), String> {
        let properties = Properties::parse(text.as_bytes()).unwrap();
        ClientConfig::read(Keys(&properties, &SettingsOwner::Operator), Duration::from_mins(1))
            .map_err(|error| format!("{error} {error:?}"))
    }

    #[test]
    fn keys_are_those_of_kafkas_clients() {
        let text = "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n\
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"a\" password=\"b;c\";\n\
            ssl.truststore.type=PEM\nssl.truststore.location=/t.pem\nssl.endpoint.identification.algorithm=\nrequest.timeout.ms=5000\n";
        let (config, authenticator) = config(text).unwrap();
        let Some(Authenticator::Password(sasl)) = authenticator else { panic!("a password is set") };
        assert_eq!(sasl.mechanism, Mechanism::ScramSha512);
        assert_eq!(sasl.login.password.expose(), "b;c");
        assert_eq!(config.request_timeout, Duration::from_secs(5));
        let tls = config.tls.unwrap();
        assert!(!tls.check_name && tls.identity.is_none());
        assert!(matches!(tls.trust, Some(Pem::File(file)) if file == std::path::Path::new("/t.pem")));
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
