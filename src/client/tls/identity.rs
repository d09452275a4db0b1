//! The client's certificates for mutual TLS.

use std::sync::Arc;

use tokio_rustls::rustls::SignatureScheme;
use tokio_rustls::rustls::client::ResolvesClientCert;
use tokio_rustls::rustls::crypto::ring::sign::any_supported_type;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::sign::CertifiedKey;

use super::settings::{KEY_STORE, StoreSource, TlsOptions};
use crate::client::config::Pem;
use crate::client::error::ClientError;
use crate::client::keystore::KeyEntry;
use crate::client::keystore::certificate::{Certificate, Name};
use crate::client::secret::Secret;

/// The usable keys of a key store.
#[derive(Debug)]
pub(super) struct Identities(Vec<Identity>);

#[derive(Debug)]
struct Identity {
    key: Arc<CertifiedKey>,
    subject: String,
    /// The issuers of the certificates in its chain.
    issuers: Vec<Name>,
}

impl Identities {
    /// Loads the keys of `key`. Inline text takes its certificates from `chain`, and so does a second file.
    pub(super) fn load(chain: &Pem, key: &Pem, options: &TlsOptions) -> Result<Self, ClientError> {
        let source = |content| StoreSource {
            prefix: KEY_STORE,
            content,
            password: options.key_store_password.as_ref(),
            owner: &options.owner,
        };
        let mut entries = source(key).open()?.keys;
        if !matches!((chain, key), (Pem::File(one), Pem::File(other)) if one == other) {
            let certificates = source(chain).open()?.into_trusted();
            for entry in &mut entries {
                entry.chain.clone_from(&certificates);
            }
        }
        let password = options.key_password.as_ref().or(source(key).password);
        let mut usable = Vec::new();
        let mut first_error = None;
        for entry in entries {
            match Identity::of(entry, source(key), password) {
                Ok(identity) => usable.push(identity),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        match first_error {
            Some(error) if usable.is_empty() => return Err(error),
            Some(error) => tracing::warn!("Skipped a key of the key store: {error}"),
            // Kafka's clients accept such a store too, and connect without a certificate.
            None if usable.is_empty() => {
                tracing::warn!("The key store {} has no private key.", source(key).name());
            }
            None => {}
        }
        Ok(Self(usable))
    }

    /// Returns the subject of the certificate. Of several, the broker's list of issuers chooses one.
    pub(super) fn subject(&self) -> Option<String> {
        let subjects: Vec<&str> = self.0.iter().map(|key| key.subject.as_str()).collect();
        (!subjects.is_empty()).then(|| subjects.join(" or "))
    }
}

impl Identity {
    fn of(entry: KeyEntry, source: StoreSource<'_>, password: Option<&Secret>) -> Result<Self, ClientError> {
        let key = entry.private_key(password.map(Secret::expose));
        let key = PrivateKeyDer::try_from(key.map_err(|error| source.failed(&error))?).ok();
        let key = key.and_then(|key| any_supported_type(&key).ok()).ok_or_else(|| {
            source.invalid(
                "has a private key that krescue cannot use. It supports RSA with 2048 to 4096 bits, EC with P-256 or P-384, \
                 and Ed25519, and the key must belong to the certificate",
            )
        })?;
        let chain: Option<Vec<_>> = entry.chain.iter().map(|bytes| Certificate::parse(bytes)).collect();
        let chain = chain.ok_or_else(|| source.invalid("has a certificate that cannot be read"))?;
        let own = chain.first();
        let own = own.ok_or_else(|| source.invalid("has a private key, but no certificate"))?;
        if key.public_key().is_some_and(|public| public.as_ref() != own.key_info) {
            return Err(source.invalid(&format!(
                "has a private key that does not belong to its first certificate ({})",
                own.subject
            )));
        }
        let subject = own.subject.to_string();
        let issuers = chain.into_iter().map(|certificate| certificate.issuer).collect();
        let chain = entry.chain.into_iter().map(CertificateDer::from).collect();
        Ok(Self { key: Arc::new(CertifiedKey::new(chain, key)), subject, issuers })
    }
}

impl ResolvesClientCert for Identities {
    /// Chooses a certificate from an issuer that the broker trusts. As in Java, no other one is sent, so a broker with
    /// `ssl.client.auth=requested` accepts the connection.
    fn resolve(&self, hints: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        let trusted: Vec<Name> = hints.iter().filter_map(|name| Name::parse(name)).collect();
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
