//! OAUTHBEARER (RFC 7628), with a token from the client credentials grant, a file or the configuration.
//!
//! The settings are those of Kafka's login handler and of Strimzi's. A request to the token endpoint is repeated by the
//! rules of Kafka's handler.

use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio_rustls::rustls;

use super::{JaasEntry, SaslExchange, USE_KAFKAS_TOOLS};
use crate::client::error::ClientError;
use crate::client::http::{HttpUrl, form_encoded};
use crate::client::keys::{ClientSettings, Secret, SettingsOwner, safe_excerpt};
use crate::client::tls::{TlsConfig, rustls_config};
use crate::format::properties::{Properties, Property};

const ENDPOINT: &str = "sasl.oauthbearer.token.endpoint.url";
/// The default of both the connect timeout and the read timeout. Their sum limits one request.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest time for which new connections share a token.
const MAX_REUSE: Duration = Duration::from_mins(1);
/// The settings that name a Java class, each with the classes whose behavior krescue has.
const PLUGINS: [(&str, &[&str]); 2] = [
    ("sasl.login.callback.handler.class", &["OAuthBearerLoginCallbackHandler", "JaasClientOauthLoginCallbackHandler"]),
    (
        "sasl.oauthbearer.jwt.retriever.class",
        &["DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever"],
    ),
];

pub(in crate::client) struct OAuth {
    source: TokenSource,
    /// The SASL extensions, each as `NAME=VALUE` and a separator.
    extensions: String,
    cached: Mutex<Option<CachedToken>>,
}

/// The latest result from the endpoint. It serves the logins that asked before `reuse_until`.
struct CachedToken {
    result: Result<Secret, String>,
    reuse_until: Instant,
}

enum TokenSource {
    Fixed(Secret),
    /// A file that is read for each login, because another program renews it.
    File(PathBuf, SettingsOwner),
    Endpoint(Endpoint),
}

struct Endpoint {
    url: HttpUrl,
    tls: Option<Arc<rustls::ClientConfig>>,
    client_id: String,
    client_secret: Secret,
    /// The client's id and secret, encoded for HTTP basic authentication.
    basic_credentials: Secret,
    form: String,
    timeout: Duration,
    retry: TokenRetry,
}

impl OAuth {
    pub(super) fn read(settings: ClientSettings<'_>, jaas: &JaasEntry<'_>) -> Result<Self, ClientError> {
        for (key, supported) in PLUGINS {
            if let Some(class) = settings.text(key)
                && !supported.contains(&class.rsplit('.').next().unwrap_or(class))
            {
                let cause = format!("krescue cannot run the Java class {}. {USE_KAFKAS_TOOLS}", safe_excerpt(class));
                return Err(settings.config_error(key, cause));
            }
        }
        let options = jaas.options();
        let url = settings.text(ENDPOINT).or_else(|| options.text("oauth.token.endpoint.uri"));
        let file = url.and_then(|url| url.strip_prefix("file:"));
        let file = file.or_else(|| options.text("oauth.access.token.location"));
        let source = match (options.secret("oauth.access.token"), file, url) {
            (Some(token), _, _) => TokenSource::Fixed(token),
            (None, Some(file), _) => TokenSource::File(PathBuf::from(file), settings.owner.clone()),
            (None, None, Some(url)) => TokenSource::Endpoint(Endpoint::read(url, settings, jaas)?),
            (None, None, None) => {
                return Err(settings.config_error(ENDPOINT, "is not set, but OAUTHBEARER needs it to get a token"));
            }
        };
        let mut extensions = String::new();
        for Property { key, value, .. } in &options.properties.entries {
            let name = key.strip_prefix("extension_");
            if let Some(name) = name.or_else(|| key.strip_prefix("oauth.sasl.extension.")) {
                let _ = write!(extensions, "{name}={value}\x01");
            }
        }
        Ok(Self { source, extensions, cached: Mutex::default() })
    }

    /// Returns the client id. The user of a given token is known only to the broker.
    pub(super) fn user(&self) -> &str {
        match &self.source {
            TokenSource::Endpoint(endpoint) => &endpoint.client_id,
            TokenSource::Fixed(_) | TokenSource::File(..) => "an OAuth token",
        }
    }

    pub(super) async fn log_in(&self, exchange: &mut SaslExchange<'_>) -> Result<(), ClientError> {
        let token = self.token().await.map_err(|cause| exchange.login_error(cause))?;
        let token = token.expose();
        // Anything else is not a token, and may be another secret from a wrong file.
        let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~+/=".contains(&byte);
        if token.is_empty() || !token.bytes().all(is_valid) {
            return Err(exchange.login_error("the access token is empty or has invalid characters"));
        }
        let message = format!("n,,\x01auth=Bearer {token}\x01{}\x01", self.extensions);
        // A broker refuses a token with a challenge, and an extension with an error code.
        let cause = match exchange.send(message.into_bytes()).await {
            Ok(challenge) if challenge.is_empty() => return Ok(()),
            Ok(challenge) => format!("the broker rejected the token: {}", String::from_utf8_lossy(&challenge)),
            Err(ClientError::Login { cause, .. }) => cause,
            Err(error) => return Err(error),
        };
        *self.cached.lock().await = None;
        Err(exchange.login_error(cause.replace(token, "(hidden)")))
    }

    async fn token(&self) -> Result<Secret, String> {
        let endpoint = match &self.source {
            TokenSource::Fixed(token) => return Ok(token.clone()),
            TokenSource::File(path, owner) => {
                return Ok(Secret::new(String::from_utf8_lossy(&owner.read_file(path)?).trim()));
            }
            TokenSource::Endpoint(endpoint) => endpoint,
        };
        // The lock is held during the attempts, so connections to many brokers share them, and their failure too.
        let asked = Instant::now();
        let mut cached = self.cached.lock().await;
        if let Some(latest) = cached.as_ref().filter(|latest| asked < latest.reuse_until) {
            return latest.result.clone();
        }
        let (result, reuse) = match endpoint.retry.run(|| endpoint.fetch()).await {
            Ok((token, lifetime)) => (Ok(token), (lifetime / 2).min(MAX_REUSE)),
            Err(cause) => (Err(format!("cannot get a token from {}: {cause}", endpoint.url)), Duration::ZERO),
        };
        *cached = Some(CachedToken { result: result.clone(), reuse_until: Instant::now() + reuse });
        result
    }
}

impl Endpoint {
    fn read(url: &str, settings: ClientSettings<'_>, jaas: &JaasEntry<'_>) -> Result<Self, ClientError> {
        let url = HttpUrl::parse(url).ok_or_else(|| {
            settings.config_error(ENDPOINT, "is invalid: expected https://HOST/PATH, http://HOST/PATH or file:/PATH")
        })?;
        let options = jaas.options();
        // Kafka 4.1 moved these settings from the login module's options to the properties.
        let setting = |key: &str, kafka: &str, strimzi: &str| {
            let value = settings.text(&format!("sasl.oauthbearer.{key}"));
            value.or_else(|| options.text(kafka)).or_else(|| options.text(strimzi))
        };
        let id = setting("client.credentials.client.id", "clientId", "oauth.client.id");
        let secret = setting("client.credentials.client.secret", "clientSecret", "oauth.client.secret");
        let (Some(id), Some(secret)) = (id, secret) else {
            return Err(jaas.config_error("the options clientId and clientSecret are needed to get a token"));
        };
        if options.text("oauth.username").or_else(|| options.text("oauth.refresh.token")).is_some() {
            return Err(
                jaas.config_error(&format!("krescue supports only the client credentials grant. {USE_KAFKAS_TOOLS}"))
            );
        }
        let pair = if settings.is_true("sasl.oauthbearer.header.urlencode") {
            format!("{}:{}", form_encoded(id), form_encoded(secret))
        } else {
            format!("{id}:{secret}")
        };
        let mut form = "grant_type=client_credentials".to_owned();
        let scope = setting("scope", "scope", "oauth.scope");
        for (name, value) in [("scope", scope), ("audience", options.text("oauth.audience"))] {
            if let Some(value) = value {
                let _ = write!(form, "&{name}={}", form_encoded(value));
            }
        }
        let limit = |key| settings.millis(key).map(|limit| limit.unwrap_or(DEFAULT_TIMEOUT));
        Ok(Self {
            tls: url.is_tls.then(|| endpoint_tls(settings, jaas)).transpose()?,
            url,
            client_id: id.to_owned(),
            client_secret: Secret::new(secret),
            basic_credentials: Secret::new(STANDARD.encode(pair)),
            form,
            timeout: limit("sasl.login.connect.timeout.ms")? + limit("sasl.login.read.timeout.ms")?,
            retry: TokenRetry::read(settings)?,
        })
    }

    /// Returns a new token and its lifetime, which is zero if the endpoint does not give it.
    async fn fetch(&self) -> Result<(Secret, Duration), TokenFailure> {
        tracing::debug!(endpoint = %self.url, "requesting an OAuth token");
        let authorization = format!("Basic {}", self.basic_credentials.expose());
        let request = self.url.post_form(self.tls.as_ref(), &authorization, &self.form);
        let response = tokio::time::timeout(self.timeout, request).await;
        let timed_out = |_| format!("no answer within {} ms", self.timeout.as_millis());
        let response = response.map_err(timed_out).map_err(TokenFailure::Temporary)?;
        let response = response.map_err(|error| TokenFailure::Temporary(error.to_string()))?;
        let json: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let text = |name: &str| json.get(name).and_then(Value::as_str);
        if !matches!(response.status, 200 | 201) {
            let mut cause = format!("HTTP status {}", response.status);
            for detail in ["error", "error_description"].into_iter().filter_map(text) {
                let _ = write!(cause, ": {}", safe_excerpt(&self.hide_credentials(detail)));
            }
            // Kafka retries every status that it does not know to be permanent.
            let is_permanent = matches!(response.status, 400..=407 | 409..=415 | 501 | 505);
            return Err(if is_permanent { TokenFailure::Permanent(cause) } else { TokenFailure::Temporary(cause) });
        }
        if response.body.is_empty() {
            return Err(TokenFailure::Temporary("the response is empty".to_owned()));
        }
        let token = text("access_token").or_else(|| text("id_token"));
        let token = token.ok_or_else(|| TokenFailure::Permanent("the response has no access_token".to_owned()))?;
        let seconds = json.get("expires_in").and_then(Value::as_u64);
        let seconds = seconds.or_else(|| text("expires_in")?.parse().ok());
        Ok((Secret::new(token.trim()), Duration::from_secs(seconds.unwrap_or(0))))
    }

    /// Removes the credentials from an endpoint's message, which may repeat the request.
    fn hide_credentials(&self, text: &str) -> String {
        let secret = self.client_secret.expose();
        let forms = [self.basic_credentials.expose(), secret, &form_encoded(secret)];
        forms.iter().fold(text.to_owned(), |text, form| text.replace(form, "(hidden)"))
    }
}

/// Returns the TLS configuration for the endpoint. As in Kafka, it comes from the login module's `ssl.*` options, and
/// the brokers' trust store does not apply. The Java system properties, whose keys start with `-D`, apply too.
fn endpoint_tls(settings: ClientSettings<'_>, jaas: &JaasEntry<'_>) -> Result<Arc<rustls::ClientConfig>, ClientError> {
    let system_properties = settings.properties.entries.iter().filter(|property| property.key.starts_with("-D"));
    let entries = system_properties.chain(&jaas.module.options.entries).map(|entry| Property {
        key: entry.key.strip_prefix("oauth.").unwrap_or(&entry.key).to_owned(),
        ..entry.clone()
    });
    let properties = Properties { entries: entries.collect() };
    TlsConfig::read(ClientSettings { properties: &properties, owner: settings.owner })
        .and_then(|config| rustls_config(&config).map(|(tls, _subject)| tls))
        .map_err(|error| jaas.config_error(&error.to_string()))
}

enum TokenFailure {
    Temporary(String),
    Permanent(String),
}

struct TokenRetry {
    /// The first pause. Each further one is twice as long.
    backoff: Duration,
    /// The time after which no attempt starts. It is `sasl.login.retry.backoff.max.ms`, which limits no single pause.
    window: Duration,
}

impl TokenRetry {
    fn read(settings: ClientSettings<'_>) -> Result<Self, ClientError> {
        let millis = |key, default: u32| {
            let number = settings.text(key).map_or(Ok(default), str::parse);
            let number = number.map_err(|_| settings.unexpected_value(key, "a number of milliseconds"));
            number.map(|number| Duration::from_millis(number.into()))
        };
        Ok(Self {
            backoff: millis("sasl.login.retry.backoff.ms", 100)?,
            window: millis("sasl.login.retry.backoff.max.ms", 10_000)?,
        })
    }

    /// Returns the first success of `attempt`, or the cause of its last failure.
    async fn run<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, String>
    where
        F: Future<Output = Result<T, TokenFailure>>,
    {
        let started = Instant::now();
        let mut backoff = self.backoff;
        let mut attempts = 1;
        loop {
            let cause = match attempt().await {
                Ok(value) => return Ok(value),
                Err(TokenFailure::Permanent(cause)) => return Err(cause),
                Err(TokenFailure::Temporary(cause)) => cause,
            };
            let pause = backoff.min(self.window.saturating_sub(started.elapsed()));
            if pause.is_zero() {
                return Err(match attempts {
                    1 => cause,
                    _ => format!("{cause} (tried {attempts} times)"),
                });
            }
            tracing::debug!(cause, ?pause, "retrying the token request");
            tokio::time::sleep(pause).await;
            backoff = backoff.saturating_mul(2);
            attempts += 1;
        }
    }
}
