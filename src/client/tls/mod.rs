//! Configures rustls from Kafka's `ssl.*` settings.

mod chain;
mod host_name;
mod identity;
mod name_constraints;
mod policies;
mod settings;
mod verify;

use std::io;
use std::sync::Arc;

use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::{self, AlertDescription, CertificateError};

pub(super) use self::chain::{check_chain, check_dates};
use self::identity::Identities;
use self::settings::{StoreSource, TRUST_STORE};
pub(super) use self::settings::{TlsOptions, read_settings};
use self::verify::Verifier;
use super::config::TlsConfig;
use super::error::ClientError;

#[expect(deprecated, reason = "ring has no post-quantum key exchange, and neither has a broker on Java 25")]
pub(super) fn crypto_provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Builds the rustls configuration. Returns the subject of the client's certificate too, if there is one.
///
/// # Errors
///
/// Fails if a store cannot be opened, or has no usable certificate or key.
pub(super) fn rustls_config(
    config: &TlsConfig,
    options: &TlsOptions,
) -> Result<(Arc<rustls::ClientConfig>, Option<String>), ClientError> {
    let provider = Arc::new(crypto_provider());
    let source = config.trust.as_ref().map(|content| StoreSource {
        prefix: TRUST_STORE,
        content,
        password: options.trust_store_password.as_ref(),
        owner: &options.owner,
    });
    let trusted = match source {
        Some(source) => {
            let certificates = source.open()?.into_trusted().into_iter();
            certificates.map(CertificateDer::from).collect()
        }
        None => rustls_native_certs::load_native_certs().certs,
    };
    tracing::debug!(
        trusted_certificates = trusted.len(),
        client_certificate = config.identity.is_some(),
        check_host_name = config.check_name,
        "configuring TLS"
    );
    let algorithms = provider.signature_verification_algorithms;
    let verifier = Verifier::new(trusted, algorithms, config.check_name);
    let verifier = verifier.ok_or_else(|| match source {
        Some(source) => source.invalid("has no usable certificate"),
        None => ClientError::Config {
            key: "ssl.truststore.location".to_owned(),
            cause: "is not set, and this host has no trusted certificates of its own".to_owned(),
        },
    })?;
    let builder = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(options.versions.as_deref().unwrap_or(rustls::DEFAULT_VERSIONS))
        .map_err(|error| ClientError::Config { key: "ssl.enabled.protocols".to_owned(), cause: error.to_string() })?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let Some((chain, key)) = &config.identity else {
        return Ok((Arc::new(builder.with_no_client_auth()), None));
    };
    let identities = Identities::load(chain, key, options)?;
    let subject = identities.subject();
    Ok((Arc::new(builder.with_client_cert_resolver(Arc::new(identities))), subject))
}

/// Returns the rustls error inside a socket error, if there is one.
pub(super) fn cause_of(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref()?.downcast_ref()
}

/// Replaces the names of rustls's errors with a sentence, for the failures that a setting causes.
pub(super) fn explain(error: io::Error) -> io::Error {
    let text = match cause_of(&error) {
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
