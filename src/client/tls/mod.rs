//! Configures rustls from Kafka's `ssl.*` settings: opens the stores that they name, and chooses the client's
//! certificate for mutual TLS.

mod verify;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use tokio_rustls::rustls::client::ResolvesClientCert;
use tokio_rustls::rustls::crypto::ring::sign::any_supported_type;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::sign::CertifiedKey;
use tokio_rustls::rustls::{self, AlertDescription, CertificateError, SignatureScheme, SupportedProtocolVersion};

use self::verify::ServerVerifier;
use super::error::ClientError;
use super::keys::{ClientSettings, Secret, SettingsOwner, safe_excerpt};
use super::keystore::certificate::{Certificate, DistinguishedName};
use super::keystore::{KeyEntry, KeyStore, StoreError};
use crate::terms::shell;

pub(super) use verify::{check_chain, check_dates};

const TRUST_STORE: &str = "ssl.truststore";
const KEY_STORE: &str = "ssl.keystore";

/// Where a key store or a trust store comes from.
#[derive(Clone)]
pub(super) enum StoreContent {
    InlinePem(Secret),
    /// The path of a PEM, JKS or PKCS12 file.
    File(PathBuf),
}

#[derive(Clone)]
pub(super) struct TlsConfig {
    /// The trusted certificates, or `None` to use those of the system.
    pub(super) trust_store: Option<StoreContent>,
    /// The client's certificate chain and private key, for mutual TLS.
    pub(super) identity: Option<(StoreContent, StoreContent)>,
    /// Whether the broker's host name must match its certificate (`ssl.endpoint.identification.algorithm=https`).
    pub(super) checks_host_name: bool,
    owner: SettingsOwner,
    trust_store_password: Option<Secret>,
    key_store_password: Option<Secret>,
    key_password: Option<Secret>,
    /// The versions of `ssl.enabled.protocols`, or `None` for all that krescue has.
    versions: Option<Vec<&'static SupportedProtocolVersion>>,
}

#[expect(deprecated, reason = "ring has no post-quantum key exchange, and neither has a broker on Java 25")]
pub(super) fn crypto_provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Builds the rustls configuration. Returns the subject of the client's certificate too, if there is one.
pub(super) fn rustls_config(config: &TlsConfig) -> Result<(Arc<rustls::ClientConfig>, Option<String>), ClientError> {
    let provider = Arc::new(crypto_provider());
    let source = config.trust_store.as_ref().map(|content| StoreSource {
        prefix: TRUST_STORE,
        content,
        password: config.trust_store_password.as_ref(),
        owner: &config.owner,
    });
    let trusted = match source {
        Some(source) => source.open()?.into_trusted_certificates().into_iter().map(CertificateDer::from).collect(),
        None => rustls_native_certs::load_native_certs().certs,
    };
    tracing::debug!(
        trusted_certificates = trusted.len(),
        client_certificate = config.identity.is_some(),
        check_host_name = config.checks_host_name,
        "configuring TLS"
    );
    let algorithms = provider.signature_verification_algorithms;
    let verifier = ServerVerifier::new(trusted, algorithms, config.checks_host_name);
    let verifier = verifier.ok_or_else(|| match source {
        Some(source) => source.invalid("has no usable certificate"),
        None => ClientError::Config {
            key: "ssl.truststore.location".to_owned(),
            cause: "is not set, and this host has no trusted certificates of its own".to_owned(),
        },
    })?;
    let builder = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(config.versions.as_deref().unwrap_or(rustls::DEFAULT_VERSIONS))
        .map_err(|error| ClientError::Config { key: "ssl.enabled.protocols".to_owned(), cause: error.to_string() })?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let Some((chain, key)) = &config.identity else {
        return Ok((Arc::new(builder.with_no_client_auth()), None));
    };
    let identities = Identities::load(chain, key, config)?;
    let subject = identities.subject();
    Ok((Arc::new(builder.with_client_cert_resolver(Arc::new(identities))), subject))
}

pub(super) fn rustls_error_in(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref()?.downcast_ref()
}

/// Replaces the names of rustls's errors with a sentence, for the failures that a setting causes.
pub(super) fn explain_tls_error(error: io::Error) -> io::Error {
    let text = match rustls_error_in(&error) {
        Some(rustls::Error::InvalidCertificate(CertificateError::Other(refusal))) => refusal.to_string(),
        Some(rustls::Error::AlertReceived(
            alert @ (AlertDescription::BadCertificate
            | AlertDescription::CertificateRequired
            | AlertDescription::CertificateUnknown
            | AlertDescription::UnknownCA),
        )) => {
            format!("the server requires a client certificate that it trusts ({alert:?}). Check ssl.keystore.location")
        }
        _ => return error,
    };
    io::Error::new(error.kind(), text)
}

impl TlsConfig {
    pub(super) fn read(settings: ClientSettings<'_>) -> Result<Self, ClientError> {
        let inline = |key| settings.text(key).map(|text| StoreContent::InlinePem(Secret::new(text)));
        let file = |key| settings.text(key).map(|path| StoreContent::File(PathBuf::from(path)));
        let mut trust_store = inline("ssl.truststore.certificates").or_else(|| file("ssl.truststore.location"));
        let mut trust_store_password = settings.secret("ssl.truststore.password");
        if trust_store.is_none() {
            trust_store = file("-Djavax.net.ssl.trustStore");
            trust_store_password = settings.secret("-Djavax.net.ssl.trustStorePassword");
        }
        let chain = "ssl.keystore.certificate.chain";
        let key = "ssl.keystore.key";
        let unpaired = |missing, set| settings.config_error(missing, format!("must be set together with {set}"));
        let identity = match (inline(chain), inline(key)) {
            (Some(chain), Some(key)) => Some((chain, key)),
            (None, None) => file("ssl.keystore.location").map(|file| (file.clone(), file)),
            (Some(_), None) => return Err(unpaired(key, chain)),
            (None, Some(_)) => return Err(unpaired(chain, key)),
        };
        Ok(Self {
            trust_store,
            identity,
            checks_host_name: checks_host_name(settings)?,
            owner: settings.owner.clone(),
            trust_store_password,
            key_store_password: settings.secret("ssl.keystore.password"),
            key_password: settings.secret("ssl.key.password"),
            versions: protocol_versions(settings)?,
        })
    }
}

/// Returns whether the host name is checked. An empty value disables the check, and the default is https.
fn checks_host_name(settings: ClientSettings<'_>) -> Result<bool, ClientError> {
    const KEY: &str = "ssl.endpoint.identification.algorithm";
    match settings.properties.get(KEY).map(str::trim) {
        None => Ok(true),
        Some("") => Ok(false),
        Some(name) if name.eq_ignore_ascii_case("https") => Ok(true),
        Some(_) => Err(settings.unexpected_value(KEY, "https or an empty value")),
    }
}

fn protocol_versions(
    settings: ClientSettings<'_>,
) -> Result<Option<Vec<&'static SupportedProtocolVersion>>, ClientError> {
    const KEY: &str = "ssl.enabled.protocols";
    let Some(list) = settings.text(KEY) else {
        return Ok(None);
    };
    let versions = list.split(',').filter_map(|name| match name.trim() {
        "TLSv1.2" => Some(&rustls::version::TLS12),
        "TLSv1.3" => Some(&rustls::version::TLS13),
        _ => None,
    });
    let versions: Vec<_> = versions.collect();
    if versions.is_empty() {
        return Err(settings.unexpected_value(KEY, "a list with TLSv1.2 or TLSv1.3"));
    }
    Ok(Some(versions))
}

/// A store, with the setting that names it.
#[derive(Clone, Copy)]
struct StoreSource<'a> {
    /// [`TRUST_STORE`] or [`KEY_STORE`].
    prefix: &'static str,
    content: &'a StoreContent,
    password: Option<&'a Secret>,
    owner: &'a SettingsOwner,
}

impl StoreSource<'_> {
    fn open(self) -> Result<KeyStore, ClientError> {
        let bytes = match self.content {
            StoreContent::InlinePem(text) => text.expose().as_bytes().to_vec(),
            StoreContent::File(path) => (self.owner.read_file(path))
                .map_err(|cause| ClientError::Config { key: format!("{}.location", self.prefix), cause })?,
        };
        KeyStore::read(&bytes, self.password.map(Secret::expose)).map_err(|error| self.explain_store_error(&error))
    }

    /// Returns the file's path, or words for inline text.
    fn name(self) -> String {
        match self.content {
            StoreContent::InlinePem(_) => "the inline PEM text".to_owned(),
            StoreContent::File(path) => safe_excerpt(&path.to_string_lossy()),
        }
    }

    /// Returns an error that says `problem` about this store.
    fn invalid(self, problem: &str) -> ClientError {
        ClientError::Config { key: self.prefix.to_owned(), cause: format!("{} {problem}", self.name()) }
    }

    fn explain_store_error(self, error: &StoreError) -> ClientError {
        let name = self.name();
        let file = shell::quote(&name);
        let store_password = format!("{}.password", self.prefix);
        let (key, cause) = match error {
            StoreError::WrongPassword if self.password.is_none() => {
                (store_password, format!("is not set, but {name} is encrypted"))
            }
            StoreError::WrongPassword => (
                store_password,
                format!(
                    "the password of {name} is wrong, or the file is damaged. Check it with: keytool -list -keystore {file}"
                ),
            ),
            StoreError::WrongKeyPassword => (
                "ssl.key.password".to_owned(),
                format!("the password of the private key in {name} is wrong or not set"),
            ),
            StoreError::UnknownFormat => return self.invalid("is not in JKS, PKCS12 or PEM format"),
            StoreError::Damaged => return self.invalid("is damaged or incomplete. Copy it again from its source"),
            StoreError::Unsupported(feature) => {
                return self.invalid(&format!(
                    "uses {feature}, which krescue cannot read. Convert a Java store with: \
                     keytool -importkeystore -srckeystore FILE -destkeystore new.p12 -deststoretype PKCS12. \
                     Convert a PEM key with: openssl pkcs8 -topk8 -v2 aes256 -in FILE -out new.pem"
                ));
            }
        };
        ClientError::Config { key, cause }
    }
}

#[derive(Debug)]
struct Identities(Vec<Identity>);

#[derive(Debug)]
struct Identity {
    key: Arc<CertifiedKey>,
    subject: String,
    /// The issuers of the certificates in its chain.
    issuers: Vec<DistinguishedName>,
}

impl Identities {
    /// Loads the keys of `key`. Inline text takes its certificates from `chain`, and so does a second file.
    fn load(chain: &StoreContent, key: &StoreContent, config: &TlsConfig) -> Result<Self, ClientError> {
        let source = |content| StoreSource {
            prefix: KEY_STORE,
            content,
            password: config.key_store_password.as_ref(),
            owner: &config.owner,
        };
        let mut entries = source(key).open()?.keys;
        let is_one_file = matches!((chain, key), (StoreContent::File(one), StoreContent::File(other)) if one == other);
        if !is_one_file {
            let certificates = source(chain).open()?.into_trusted_certificates();
            for entry in &mut entries {
                entry.chain.clone_from(&certificates);
            }
        }
        let password = config.key_password.as_ref().or(source(key).password);
        let mut usable = Vec::new();
        let mut first_error = None;
        for entry in entries {
            match Identity::from_entry(entry, source(key), password) {
                Ok(identity) => usable.push(identity),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        match first_error {
            Some(error) if usable.is_empty() => return Err(error),
            Some(error) => tracing::warn!("Skipped a key of the key store: {error}"),
            // Kafka's clients accept such a store too, and connect without a certificate.
            None if usable.is_empty() => tracing::warn!("The key store {} has no private key.", source(key).name()),
            None => {}
        }
        Ok(Self(usable))
    }

    /// Returns the subjects of all keys, joined with "or", because only the handshake chooses among them.
    fn subject(&self) -> Option<String> {
        let subjects: Vec<&str> = self.0.iter().map(|key| key.subject.as_str()).collect();
        (!subjects.is_empty()).then(|| subjects.join(" or "))
    }
}

impl Identity {
    fn from_entry(entry: KeyEntry, source: StoreSource<'_>, password: Option<&Secret>) -> Result<Self, ClientError> {
        let key = entry.private_key(password.map(Secret::expose));
        let key = PrivateKeyDer::try_from(key.map_err(|error| source.explain_store_error(&error))?).ok();
        let key = key.and_then(|key| any_supported_type(&key).ok()).ok_or_else(|| {
            source.invalid(
                "has a private key that krescue cannot use. It supports RSA with 2048 to 4096 bits, EC with P-256 or P-384, \
                 and Ed25519, and the key must belong to the certificate",
            )
        })?;
        let chain: Option<Vec<_>> = entry.chain.iter().map(|bytes| Certificate::parse(bytes)).collect();
        let chain = chain.ok_or_else(|| source.invalid("has a certificate that cannot be read"))?;
        let certificate = chain.first().ok_or_else(|| source.invalid("has a private key, but no certificate"))?;
        if key.public_key().is_some_and(|public| public.as_ref() != certificate.key_info) {
            return Err(source.invalid(&format!(
                "has a private key that does not belong to its first certificate ({})",
                certificate.subject
            )));
        }
        let subject = certificate.subject.to_string();
        let issuers = chain.into_iter().map(|link| link.issuer).collect();
        let chain = entry.chain.into_iter().map(CertificateDer::from).collect();
        Ok(Self { key: Arc::new(CertifiedKey::new(chain, key)), subject, issuers })
    }
}

impl ResolvesClientCert for Identities {
    /// Chooses a certificate from an issuer that the broker trusts. As in Java, no other one is sent, so a broker with
    /// `ssl.client.auth=requested` accepts the connection.
    fn resolve(&self, issuer_hints: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        let trusted: Vec<DistinguishedName> =
            issuer_hints.iter().filter_map(|name| DistinguishedName::parse(name)).collect();
        let found = self.0.iter().find(|identity| {
            let is_trusted = identity.issuers.iter().any(|name| trusted.contains(name));
            (is_trusted || trusted.is_empty()) && identity.key.key.choose_scheme(schemes).is_some()
        });
        if found.is_none() {
            tracing::debug!("the broker trusts no issuer of the key store's certificates");
        }
        found.map(|identity| Arc::clone(&identity.key))
    }

    fn has_certs(&self) -> bool {
        !self.0.is_empty()
    }
}
