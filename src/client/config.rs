//! The client's configuration, read from the same keys as the `--command-config` file of Kafka's tools.

use std::path::PathBuf;
use std::time::Duration;

use super::address::Address;
use super::error::ClientError;
use super::jaas::SaslLogin;
use super::keys::Keys;
use super::sasl::Authenticator;
use super::secret::Secret;
use super::tls::{TlsOptions, read_settings};

/// The addresses, security and timeouts for connecting to brokers.
#[derive(Debug, Clone)]
pub struct ClientConfig {
    /// The addresses that the client uses to discover the cluster.
    pub bootstrap: Vec<Address>,
    /// The `client.id` sent with each request.
    pub client_id: String,
    pub transport: Transport,
    /// `request.timeout.ms`: the timeout of one request.
    pub request_timeout: Duration,
    /// `socket.connection.setup.timeout.ms`: the timeout for connecting including TLS, and for each step of the login.
    pub connect_timeout: Duration,
}

/// The encryption of a connection.
#[derive(Debug, Clone)]
pub enum Transport {
    /// Unencrypted TCP.
    Plain,
    /// TLS over TCP.
    Tls(TlsConfig),
}

/// The certificates and checks of a TLS connection.
#[derive(Debug, Clone)]
pub struct TlsConfig {
    /// The trusted certificates, or `None` to use those of the system.
    pub trust: Option<Pem>,
    /// The client's certificate chain and private key, for mutual TLS.
    pub identity: Option<(Pem, Pem)>,
    /// Whether the broker's host name must match its certificate (`ssl.endpoint.identification.algorithm=https`).
    pub check_name: bool,
}

/// PEM text, or the file of a store.
#[derive(Debug, Clone)]
pub enum Pem {
    /// PEM text given inline in the configuration.
    Text(Secret),
    /// The path of a PEM, JKS or PKCS12 file.
    File(PathBuf),
}

/// A SASL mechanism and its credentials.
#[derive(Debug, Clone)]
pub(crate) struct Sasl {
    /// The value of `sasl.mechanism`.
    pub mechanism: Mechanism,
    /// The credentials from `sasl.jaas.config`.
    pub login: SaslLogin,
}

/// A SASL mechanism that takes a user name and a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mechanism {
    /// SASL with `sasl.mechanism=PLAIN`.
    Plain,
    /// SASL with `sasl.mechanism=SCRAM-SHA-256`.
    ScramSha256,
    /// SASL with `sasl.mechanism=SCRAM-SHA-512`.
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

const REQUEST_TIMEOUT: &str = "request.timeout.ms";
const CONNECT_TIMEOUT: &str = "socket.connection.setup.timeout.ms";
const DEFAULT_REQUEST_TIMEOUT_MS: u64 = 30_000;
const DEFAULT_CONNECT_TIMEOUT_MS: u64 = 10_000;

impl ClientConfig {
    /// Returns the configuration that connects to `bootstrap` without security.
    pub(crate) fn plaintext(bootstrap: Vec<Address>) -> Self {
        Self {
            bootstrap,
            client_id: "krescue".to_owned(),
            transport: Transport::Plain,
            request_timeout: Duration::from_millis(DEFAULT_REQUEST_TIMEOUT_MS),
            connect_timeout: Duration::from_millis(DEFAULT_CONNECT_TIMEOUT_MS),
        }
    }

    /// Reads the configuration and the credentials. Unrelated keys, such as producer settings, are ignored.
    pub(super) fn read(
        bootstrap: Vec<Address>,
        keys: Keys<'_>,
    ) -> Result<(Self, TlsOptions, Option<Authenticator>), ClientError> {
        let mut config = Self::plaintext(bootstrap);
        if let Some(id) = keys.text("client.id") {
            id.clone_into(&mut config.client_id);
        }
        if let Some(limit) = keys.millis(REQUEST_TIMEOUT)? {
            config.request_timeout = limit;
        }
        if let Some(limit) = keys.millis(CONNECT_TIMEOUT)? {
            config.connect_timeout = limit;
        }
        let protocol = keys.text("security.protocol").unwrap_or("PLAINTEXT");
        let (uses_tls, uses_sasl) = match protocol.to_ascii_uppercase().as_str() {
            "PLAINTEXT" => (false, false),
            "SSL" => (true, false),
            "SASL_PLAINTEXT" => (false, true),
            "SASL_SSL" => (true, true),
            _ => {
                let expected = "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
                return Err(keys.unexpected("security.protocol", expected));
            }
        };
        let mut options = TlsOptions::default();
        options.owner = keys.1.clone();
        if uses_tls {
            let tls;
            (tls, options) = read_settings(keys)?;
            config.transport = Transport::Tls(tls);
        }
        let authenticator = uses_sasl.then(|| Authenticator::read(keys)).transpose()?;
        Ok((config, options, authenticator))
    }

    /// Uses `default` for each timeout that `keys` does not set. A longer request timeout applies to the login too.
    pub(super) fn default_timeouts_to(&mut self, default: Duration, keys: Keys<'_>) {
        if keys.text(REQUEST_TIMEOUT).is_none() {
            self.request_timeout = default;
        }
        if keys.text(CONNECT_TIMEOUT).is_none() {
            self.connect_timeout = default.max(self.request_timeout);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::SettingsOwner;
    use crate::format::properties::Properties;

    fn config(text: &str) -> Result<(ClientConfig, Option<Authenticator>), String> {
        let properties = Properties::parse(text.as_bytes()).unwrap();
        match ClientConfig::read(Vec::new(), Keys(&properties, &SettingsOwner::Operator)) {
            Ok((config, _, authenticator)) => Ok((config, authenticator)),
            Err(error) => Err(format!("{error} {error:?}")),
        }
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
        let Transport::Tls(tls) = config.transport else { panic!("TLS is on") };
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
