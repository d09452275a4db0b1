//! SASL authentication of a new connection.

mod gssapi;
mod kerberos;
mod oauth;
mod retry;
mod scram;
mod service_principal;
mod settings;

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::StrBytes;
use ring::rand::{SecureRandom as _, SystemRandom};

pub(crate) use self::gssapi::use_kerberos_config;
use self::kerberos::Kerberos;
use self::oauth::OAuth;
use self::scram::{Hash, Scram};
use super::config::{Mechanism, Sasl};
use super::connection::Connection;
use super::error::{ClientError, KafkaError};

const NONCE_LEN: usize = 24;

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
            address: self.connection.address().to_string(),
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
        Mechanism::ScramSha256 => Hash::Sha256,
        Mechanism::ScramSha512 => Hash::Sha512,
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
