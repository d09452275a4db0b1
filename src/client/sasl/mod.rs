//! Authenticates a new connection with SASL, as the `sasl.*` keys and the JAAS configuration say.

mod gssapi;
mod kerberos;
mod oauth;
mod scram;
mod service_principal;

use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::StrBytes;
use ring::rand::{SecureRandom as _, SystemRandom};

use self::kerberos::Kerberos;
use self::oauth::OAuth;
use self::scram::{Hash, Scram};
use super::config::{Mechanism, Sasl};
use super::connection::Connection;
use super::error::{ClientError, KafkaError};
use super::jaas::{LoginModule, SaslLogin};
use super::keys::{Keys, SettingsOwner, shown};

pub(crate) use self::gssapi::use_kerberos_config;

const NONCE_LEN: usize = 24;

const MECHANISM_KEY: &str = "sasl.mechanism";
const INLINE_JAAS: &str = "sasl.jaas.config";
const JAAS_FILE: &str = "-Djava.security.auth.login.config";
/// The next step for a login that only a Java plug-in can perform.
const USE_KAFKAS_TOOLS: &str = "Use another listener, or Kafka's own tools with the same file: \
     kafka-topics.sh --bootstrap-server HOST:PORT --command-config FILE --describe --under-replicated-partitions";

/// A SASL mechanism with what it needs to log in.
pub(super) enum Authenticator {
    /// PLAIN or SCRAM.
    Password(Sasl),
    OAuth(Box<OAuth>),
    Kerberos(Kerberos),
}

impl Authenticator {
    /// Returns the name used in `sasl.mechanism`.
    pub(super) fn mechanism(&self) -> &'static str {
        match self {
            Self::Password(sasl) => sasl.mechanism.name(),
            Self::OAuth(_) => "OAUTHBEARER",
            Self::Kerberos(_) => "GSSAPI",
        }
    }

    /// Returns the name under which the client logs in.
    pub(super) fn user(&self) -> &str {
        match self {
            Self::Password(sasl) => &sasl.login.username,
            Self::OAuth(oauth) => oauth.user(),
            Self::Kerberos(kerberos) => kerberos.user(),
        }
    }

    /// Logs in. Returns the lifetime of the session, if the broker limits it.
    pub(super) async fn log_in(&self, connection: &mut Connection) -> Result<Option<Duration>, ClientError> {
        let mechanism = self.mechanism();
        tracing::debug!(mechanism, "starting SASL authentication");
        let mut exchange = Exchange { connection, mechanism, lifetime: None };
        exchange.handshake().await?;
        match self {
            Self::Password(sasl) => send_password(&mut exchange, sasl).await?,
            Self::OAuth(oauth) => oauth.log_in(&mut exchange).await?,
            Self::Kerberos(kerberos) => kerberos.log_in(&mut exchange).await?,
        }
        tracing::debug!(mechanism, lifetime = ?exchange.lifetime, "SASL authentication succeeded");
        Ok(exchange.lifetime)
    }

    pub(super) fn read(keys: Keys<'_>) -> Result<Self, ClientError> {
        let (mechanism, class) = match keys.text(MECHANISM_KEY).unwrap_or("GSSAPI") {
            "PLAIN" => (Mechanism::Plain, "Plain"),
            "SCRAM-SHA-256" => (Mechanism::ScramSha256, "Scram"),
            "SCRAM-SHA-512" => (Mechanism::ScramSha512, "Scram"),
            "GSSAPI" => return Kerberos::read(keys, &Jaas::find(keys, "Krb5")?).map(Self::Kerberos),
            "OAUTHBEARER" => {
                let oauth = OAuth::read(keys, &Jaas::find(keys, "OAuth")?)?;
                return Ok(Self::OAuth(Box::new(oauth)));
            }
            _ => {
                let expected =
                    format!("PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI. {USE_KAFKAS_TOOLS}");
                return Err(keys.unexpected(MECHANISM_KEY, &expected));
            }
        };
        let jaas = Jaas::find(keys, class)?;
        let login = SaslLogin::of(&jaas.module).map_err(|cause| jaas.invalid(&cause))?;
        Ok(Self::Password(Sasl { mechanism, login }))
    }
}

/// One login in progress.
struct Exchange<'a> {
    connection: &'a mut Connection,
    mechanism: &'static str,
    /// The session lifetime in the broker's latest response.
    lifetime: Option<Duration>,
}

impl Exchange<'_> {
    fn failed(&self, cause: impl Into<String>) -> ClientError {
        ClientError::Login {
            address: self.connection.address.to_string(),
            mechanism: self.mechanism.to_owned(),
            cause: cause.into(),
        }
    }

    async fn handshake(&mut self) -> Result<(), ClientError> {
        let name = StrBytes::from_static_str(self.mechanism);
        let request = |_| SaslHandshakeRequest::default().with_mechanism(name);
        let (response, _) = self.connection.ask(request).await?;
        let Some(code) = KafkaError::of(response.error_code) else {
            return Ok(());
        };
        let offered: Vec<_> = response.mechanisms.iter().map(ToString::to_string).collect();
        Err(self.failed(format!("{code}; the broker supports {}", offered.join(", "))))
    }

    /// Sends one token and returns the broker's.
    async fn send(&mut self, token: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        let request = |_| SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from(token));
        let (response, _) = self.connection.ask(request).await?;
        if let Some(code) = KafkaError::of(response.error_code) {
            let message = response.error_message.map(|text| text.to_string());
            return Err(self.failed(message.unwrap_or_else(|| code.to_string())));
        }
        let lifetime = u64::try_from(response.session_lifetime_ms).ok();
        self.lifetime = lifetime.filter(|ms| *ms > 0).map(Duration::from_millis);
        Ok(response.auth_bytes.to_vec())
    }
}

/// Performs the PLAIN or SCRAM exchange.
async fn send_password(exchange: &mut Exchange<'_>, sasl: &Sasl) -> Result<(), ClientError> {
    let login = &sasl.login;
    let hash = match sasl.mechanism {
        Mechanism::Plain => {
            let fields = ["", &login.username, login.password.expose()];
            return exchange.send(fields.join("\0").into_bytes()).await.map(drop);
        }
        Mechanism::ScramSha256 => Hash::SHA256,
        Mechanism::ScramSha512 => Hash::SHA512,
    };
    let mut nonce = [0; NONCE_LEN];
    SystemRandom::new().fill(&mut nonce).map_err(|_| exchange.failed("the system's random number generator failed"))?;
    let scram = Scram::new(hash, login, STANDARD_NO_PAD.encode(nonce));
    let first = exchange.send(scram.first().into_bytes()).await?;
    let first = String::from_utf8(first).map_err(|_| exchange.failed("the broker's SCRAM message is not UTF-8"))?;
    let (last, proof) = scram.last(&first).map_err(|cause| exchange.failed(cause))?;
    let answer = exchange.send(last.into_bytes()).await?;
    proof.check(&String::from_utf8_lossy(&answer)).map_err(|cause| exchange.failed(cause))
}

/// The client's login module, and the setting that it comes from.
struct Jaas<'a> {
    module: LoginModule,
    keys: Keys<'a>,
    /// The JAAS file, unless the module is in `sasl.jaas.config`.
    file: Option<&'a str>,
}

impl<'a> Jaas<'a> {
    /// Finds the module of the mechanism whose class contains `class`.
    fn find(keys: Keys<'a>, class: &str) -> Result<Self, ClientError> {
        if let Some(text) = keys.text(INLINE_JAAS) {
            let module = LoginModule::parse(text).map_err(|cause| keys.invalid(INLINE_JAAS, cause))?;
            return Ok(Self { module, keys, file: None });
        }
        let Some(file) = keys.text(JAAS_FILE) else {
            let missing = if keys.1.is_broker() {
                "is not set for this listener and mechanism, and no JAAS file of the broker is known. Name it"
            } else {
                "is not set. Add it, or name a JAAS file"
            };
            let cause = format!("{missing}: export KAFKA_OPTS={JAAS_FILE}=FILE");
            return Err(keys.invalid(INLINE_JAAS, cause));
        };
        // A second `=` tells Java to use only this file, and the path may be a URL.
        let file = file.trim_start_matches('=').trim_start_matches("file:");
        let bytes = keys.1.read_file(Path::new(file)).map_err(|cause| keys.invalid(JAAS_FILE, cause))?;
        let read = || {
            let mut module = module_in_file(&String::from_utf8_lossy(&bytes), class, keys.1)?;
            module.expand(|name| keys.text(&format!("-D{name}")))?;
            Ok::<_, String>(module)
        };
        let file = Some(file);
        let module = read().map_err(|cause| invalid(keys, file, &cause))?;
        Ok(Self { module, keys, file })
    }

    fn options(&self) -> Keys<'_> {
        Keys(&self.module.options, self.keys.1)
    }

    fn invalid(&self, cause: &str) -> ClientError {
        invalid(self.keys, self.file, cause)
    }
}

/// Chooses among the sections and modules of a JAAS file.
fn module_in_file(text: &str, class: &str, owner: &SettingsOwner) -> Result<LoginModule, String> {
    let mut modules = match owner {
        SettingsOwner::Operator => LoginModule::parse_file(text, &["KafkaClient"])?,
        SettingsOwner::Broker { listener, .. } => {
            let own = format!("{}.KafkaServer", listener.to_ascii_lowercase());
            LoginModule::parse_file(text, &[&own, "KafkaServer"])?
        }
    };
    // A broker's section has a module for each mechanism. It sends the first user name, whichever module has it.
    let takes_first_user = owner.is_broker() && matches!(class, "Plain" | "Scram");
    let index = modules.iter().position(|module| {
        if takes_first_user { module.options.get("username").is_some() } else { module.class.contains(class) }
    });
    Ok(modules.swap_remove(index.unwrap_or(0)))
}

fn invalid(keys: Keys<'_>, file: Option<&str>, cause: &str) -> ClientError {
    match file {
        Some(file) => keys.invalid(&format!("JAAS file {}", shown(file)), cause),
        None => keys.invalid(INLINE_JAAS, cause),
    }
}
