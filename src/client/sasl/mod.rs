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
use self::scram::{Scram, ScramHash};
use super::connection::Connection;
use super::error::{ClientError, KafkaError};
use super::jaas::{LoginModule, SaslLogin};
use super::keys::{ClientSettings, SettingsOwner, safe_excerpt};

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
    Password(PasswordLogin),
    OAuth(Box<OAuth>),
    Kerberos(Kerberos),
}

#[derive(Debug, Clone)]
pub(super) struct PasswordLogin {
    pub(super) mechanism: PasswordMechanism,
    pub(super) login: SaslLogin,
}

/// A SASL mechanism that takes a user name and a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PasswordMechanism {
    Plain,
    ScramSha256,
    ScramSha512,
}

impl PasswordMechanism {
    fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::ScramSha256 => "SCRAM-SHA-256",
            Self::ScramSha512 => "SCRAM-SHA-512",
        }
    }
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
        let mut exchange = SaslExchange { connection, mechanism, lifetime: None };
        exchange.handshake().await?;
        match self {
            Self::Password(sasl) => send_password(&mut exchange, sasl).await?,
            Self::OAuth(oauth) => oauth.log_in(&mut exchange).await?,
            Self::Kerberos(kerberos) => kerberos.log_in(&mut exchange).await?,
        }
        tracing::debug!(mechanism, lifetime = ?exchange.lifetime, "SASL authentication succeeded");
        Ok(exchange.lifetime)
    }

    pub(super) fn read(settings: ClientSettings<'_>) -> Result<Self, ClientError> {
        let (mechanism, class_part) = match settings.text(MECHANISM_KEY).unwrap_or("GSSAPI") {
            "PLAIN" => (PasswordMechanism::Plain, "Plain"),
            "SCRAM-SHA-256" => (PasswordMechanism::ScramSha256, "Scram"),
            "SCRAM-SHA-512" => (PasswordMechanism::ScramSha512, "Scram"),
            "GSSAPI" => return Kerberos::read(settings, &JaasEntry::find(settings, "Krb5")?).map(Self::Kerberos),
            "OAUTHBEARER" => {
                let oauth = OAuth::read(settings, &JaasEntry::find(settings, "OAuth")?)?;
                return Ok(Self::OAuth(Box::new(oauth)));
            }
            _ => {
                let expected =
                    format!("PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI. {USE_KAFKAS_TOOLS}");
                return Err(settings.unexpected_value(MECHANISM_KEY, &expected));
            }
        };
        let jaas = JaasEntry::find(settings, class_part)?;
        let login = SaslLogin::from_module(&jaas.module).map_err(|cause| jaas.config_error(&cause))?;
        Ok(Self::Password(PasswordLogin { mechanism, login }))
    }
}

/// One login in progress.
struct SaslExchange<'a> {
    connection: &'a mut Connection,
    mechanism: &'static str,
    /// The session lifetime in the broker's latest response.
    lifetime: Option<Duration>,
}

impl SaslExchange<'_> {
    fn login_error(&self, cause: impl Into<String>) -> ClientError {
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
        let Some(code) = KafkaError::from_code(response.error_code) else {
            return Ok(());
        };
        let offered: Vec<_> = response.mechanisms.iter().map(ToString::to_string).collect();
        Err(self.login_error(format!("{code}; the broker supports {}", offered.join(", "))))
    }

    /// Sends one token and returns the broker's.
    async fn send(&mut self, token: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        let request = |_| SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from(token));
        let (response, _) = self.connection.ask(request).await?;
        if let Some(code) = KafkaError::from_code(response.error_code) {
            let message = response.error_message.map(|text| text.to_string());
            return Err(self.login_error(message.unwrap_or_else(|| code.to_string())));
        }
        let lifetime = u64::try_from(response.session_lifetime_ms).ok();
        self.lifetime = lifetime.filter(|ms| *ms > 0).map(Duration::from_millis);
        Ok(response.auth_bytes.to_vec())
    }
}

async fn send_password(exchange: &mut SaslExchange<'_>, sasl: &PasswordLogin) -> Result<(), ClientError> {
    let login = &sasl.login;
    let hash = match sasl.mechanism {
        PasswordMechanism::Plain => {
            let fields = ["", &login.username, login.password.expose()];
            return exchange.send(fields.join("\0").into_bytes()).await.map(drop);
        }
        PasswordMechanism::ScramSha256 => ScramHash::SHA256,
        PasswordMechanism::ScramSha512 => ScramHash::SHA512,
    };
    let mut nonce = [0; NONCE_LEN];
    SystemRandom::new()
        .fill(&mut nonce)
        .map_err(|_| exchange.login_error("the system's random number generator failed"))?;
    let scram = Scram::new(hash, login, STANDARD_NO_PAD.encode(nonce));
    let server_first = exchange.send(scram.client_first_message().into_bytes()).await?;
    let server_first =
        String::from_utf8(server_first).map_err(|_| exchange.login_error("the broker's SCRAM message is not UTF-8"))?;
    let (client_final, server_proof) =
        scram.client_final_message(&server_first).map_err(|cause| exchange.login_error(cause))?;
    let server_final = exchange.send(client_final.into_bytes()).await?;
    server_proof.check(&String::from_utf8_lossy(&server_final)).map_err(|cause| exchange.login_error(cause))
}

/// The client's login module, and the setting that it comes from.
struct JaasEntry<'a> {
    module: LoginModule,
    settings: ClientSettings<'a>,
    /// The JAAS file, unless the module is in `sasl.jaas.config`.
    file: Option<&'a str>,
}

impl<'a> JaasEntry<'a> {
    /// Takes the module in `sasl.jaas.config`, or else the one in the JAAS file whose class name contains `class_part`.
    fn find(settings: ClientSettings<'a>, class_part: &str) -> Result<Self, ClientError> {
        if let Some(text) = settings.text(INLINE_JAAS) {
            let module = LoginModule::parse(text).map_err(|cause| settings.config_error(INLINE_JAAS, cause))?;
            return Ok(Self { module, settings, file: None });
        }
        let Some(file) = settings.text(JAAS_FILE) else {
            let missing = if settings.owner.is_broker() {
                "is not set for this listener and mechanism, and no JAAS file of the broker is known. Name it"
            } else {
                "is not set. Add it, or name a JAAS file"
            };
            let cause = format!("{missing}: export KAFKA_OPTS={JAAS_FILE}=FILE");
            return Err(settings.config_error(INLINE_JAAS, cause));
        };
        // A second `=` tells Java to use only this file, and the path may be a URL.
        let file = file.trim_start_matches('=').trim_start_matches("file:");
        let bytes =
            settings.owner.read_file(Path::new(file)).map_err(|cause| settings.config_error(JAAS_FILE, cause))?;
        let read = || {
            let mut module = module_in_file(&String::from_utf8_lossy(&bytes), class_part, settings.owner)?;
            module.expand_system_properties(|name| settings.text(&format!("-D{name}")))?;
            Ok::<_, String>(module)
        };
        let file = Some(file);
        let module = read().map_err(|cause| jaas_error(settings, file, &cause))?;
        Ok(Self { module, settings, file })
    }

    fn options(&self) -> ClientSettings<'_> {
        ClientSettings { properties: &self.module.options, owner: self.settings.owner }
    }

    fn config_error(&self, cause: &str) -> ClientError {
        jaas_error(self.settings, self.file, cause)
    }
}

/// Chooses among the sections and modules of a JAAS file.
fn module_in_file(text: &str, class_part: &str, owner: &SettingsOwner) -> Result<LoginModule, String> {
    let mut modules = match owner {
        SettingsOwner::Operator => LoginModule::parse_file(text, &["KafkaClient"])?,
        SettingsOwner::Broker { listener, .. } => {
            let own = format!("{}.KafkaServer", listener.to_ascii_lowercase());
            LoginModule::parse_file(text, &[&own, "KafkaServer"])?
        }
    };
    // A broker's section has a module for each mechanism. It sends the first user name, whichever module has it.
    let takes_first_user = owner.is_broker() && matches!(class_part, "Plain" | "Scram");
    let index = modules.iter().position(|module| {
        if takes_first_user { module.options.get("username").is_some() } else { module.class.contains(class_part) }
    });
    Ok(modules.swap_remove(index.unwrap_or(0)))
}

fn jaas_error(settings: ClientSettings<'_>, file: Option<&str>, cause: &str) -> ClientError {
    match file {
        Some(file) => settings.config_error(&format!("JAAS file {}", safe_excerpt(file)), cause),
        None => settings.config_error(INLINE_JAAS, cause),
    }
}
