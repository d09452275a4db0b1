//! Reads the `ssl.*` keys, and opens the stores that they name.

use std::path::PathBuf;

use tokio_rustls::rustls::{self, SupportedProtocolVersion};

use crate::client::config::{Pem, TlsConfig};
use crate::client::error::ClientError;
use crate::client::keys::{Keys, SettingsOwner, shown};
use crate::client::keystore::{Store, StoreError};
use crate::client::secret::Secret;
use crate::terms::shell;

pub(super) const TRUST_STORE: &str = "ssl.truststore";
pub(super) const KEY_STORE: &str = "ssl.keystore";

/// The TLS settings that [`TlsConfig`] has no field for.
#[derive(Clone, Default)]
pub(in crate::client) struct TlsOptions {
    pub(in crate::client) owner: SettingsOwner,
    pub(super) trust_store_password: Option<Secret>,
    pub(super) key_store_password: Option<Secret>,
    pub(super) key_password: Option<Secret>,
    /// The versions of `ssl.enabled.protocols`, or `None` for all that krescue has.
    pub(super) versions: Option<Vec<&'static SupportedProtocolVersion>>,
}

/// Reads the TLS settings among `keys`.
pub(in crate::client) fn read_settings(keys: Keys<'_>) -> Result<(TlsConfig, TlsOptions), ClientError> {
    let inline = |key| keys.text(key).map(|text| Pem::Text(Secret::new(text)));
    let file = |key| keys.text(key).map(|path| Pem::File(PathBuf::from(path)));
    let mut trust = inline("ssl.truststore.certificates").or_else(|| file("ssl.truststore.location"));
    let mut trust_store_password = keys.secret("ssl.truststore.password");
    if trust.is_none() {
        trust = file("-Djavax.net.ssl.trustStore");
        trust_store_password = keys.secret("-Djavax.net.ssl.trustStorePassword");
    }
    let chain = "ssl.keystore.certificate.chain";
    let key = "ssl.keystore.key";
    let unpaired = |missing, set| keys.invalid(missing, format!("must be set together with {set}"));
    let identity = match (inline(chain), inline(key)) {
        (Some(chain), Some(key)) => Some((chain, key)),
        (None, None) => file("ssl.keystore.location").map(|file| (file.clone(), file)),
        (Some(_), None) => return Err(unpaired(key, chain)),
        (None, Some(_)) => return Err(unpaired(chain, key)),
    };
    let config = TlsConfig { trust, identity, check_name: checks_name(keys)? };
    let options = TlsOptions {
        owner: keys.1.clone(),
        trust_store_password,
        key_store_password: keys.secret("ssl.keystore.password"),
        key_password: keys.secret("ssl.key.password"),
        versions: versions(keys)?,
    };
    Ok((config, options))
}

/// Returns whether the host name is checked. An empty value disables the check, and the default is https.
fn checks_name(keys: Keys<'_>) -> Result<bool, ClientError> {
    const KEY: &str = "ssl.endpoint.identification.algorithm";
    match keys.0.get(KEY).map(str::trim) {
        None => Ok(true),
        Some("") => Ok(false),
        Some(name) if name.eq_ignore_ascii_case("https") => Ok(true),
        Some(_) => Err(keys.unexpected(KEY, "https or an empty value")),
    }
}

fn versions(keys: Keys<'_>) -> Result<Option<Vec<&'static SupportedProtocolVersion>>, ClientError> {
    const KEY: &str = "ssl.enabled.protocols";
    let Some(list) = keys.text(KEY) else {
        return Ok(None);
    };
    let versions = list.split(',').filter_map(|name| match name.trim() {
        "TLSv1.2" => Some(&rustls::version::TLS12),
        "TLSv1.3" => Some(&rustls::version::TLS13),
        _ => None,
    });
    let versions: Vec<_> = versions.collect();
    if versions.is_empty() {
        return Err(keys.unexpected(KEY, "a list with TLSv1.2 or TLSv1.3"));
    }
    Ok(Some(versions))
}

/// A store, with the setting that names it.
#[derive(Clone, Copy)]
pub(super) struct StoreSource<'a> {
    /// [`TRUST_STORE`] or [`KEY_STORE`].
    pub(super) prefix: &'static str,
    pub(super) content: &'a Pem,
    pub(super) password: Option<&'a Secret>,
    pub(super) owner: &'a SettingsOwner,
}

impl StoreSource<'_> {
    pub(super) fn open(self) -> Result<Store, ClientError> {
        let bytes = match self.content {
            Pem::Text(text) => text.expose().as_bytes().to_vec(),
            Pem::File(path) => (self.owner.read_file(path))
                .map_err(|cause| ClientError::Config { key: format!("{}.location", self.prefix), cause })?,
        };
        Store::read(&bytes, self.password.map(Secret::expose)).map_err(|error| self.failed(&error))
    }

    /// Returns the file's path, or words for inline text.
    pub(super) fn name(self) -> String {
        match self.content {
            Pem::Text(_) => "the inline PEM text".to_owned(),
            Pem::File(path) => shown(&path.to_string_lossy()),
        }
    }

    /// Returns an error that says `problem` about this store.
    pub(super) fn invalid(self, problem: &str) -> ClientError {
        ClientError::Config { key: self.prefix.to_owned(), cause: format!("{} {problem}", self.name()) }
    }

    pub(super) fn failed(self, error: &StoreError) -> ClientError {
        let name = self.name();
        let file = shell::quote(&name);
        let store_password = format!("{}.password", self.prefix);
        let (key, cause) = match error {
            StoreError::Password if self.password.is_none() => {
                (store_password, format!("is not set, but {name} is encrypted"))
            }
            StoreError::Password => (
                store_password,
                format!(
                    "the password of {name} is wrong, or the file is damaged. Check it with: keytool -list -keystore {file}"
                ),
            ),
            StoreError::KeyPassword => (
                "ssl.key.password".to_owned(),
                format!("the password of the private key in {name} is wrong or not set"),
            ),
            StoreError::UnknownFormat => {
                return self.invalid("is not in JKS, PKCS12 or PEM format");
            }
            StoreError::Damaged => {
                return self.invalid("is damaged or incomplete. Copy it again from its source");
            }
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
