//! Opens the stores and the JAAS entries of a broker's listener, as a starting broker does.
//!
//! `tests/golden/tls/listeners.tsv` has what Kafka does with each case.

use std::io::ErrorKind;
use std::path::Path;

use jiff::Timestamp;
use tokio_rustls::rustls::crypto::ring::sign::any_supported_type;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;

use super::jaas::LoginModule;
use super::keys::{SettingsOwner, shown};
use super::keystore::certificate::Certificate;
use super::keystore::{KeyEntry, Store, StoreError, pem};
use super::tls::{check_chain, check_dates, crypto_provider};
use crate::format::properties::Properties;

const KEY_PASSWORD: &str = "ssl.key.password";
const CHAIN: &str = "ssl.keystore.certificate.chain";
const JAAS_FILE: &str = "-Djava.security.auth.login.config";

/// The settings of one store.
struct StoreKeys {
    noun: &'static str,
    kind: &'static str,
    location: &'static str,
    password: &'static str,
    /// The setting with PEM text, which takes the place of the file.
    inline: &'static str,
}

const KEY_STORE: StoreKeys = StoreKeys {
    noun: "key store",
    kind: "ssl.keystore.type",
    location: "ssl.keystore.location",
    password: "ssl.keystore.password",
    inline: "ssl.keystore.key",
};
const TRUST_STORE: StoreKeys = StoreKeys {
    noun: "trust store",
    kind: "ssl.truststore.type",
    location: "ssl.truststore.location",
    password: "ssl.truststore.password",
    inline: "ssl.truststore.certificates",
};

/// What a fault means for the broker's startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListenerEffect {
    Exits,
    /// Kafka starts, but no client can connect to the listener.
    RefusesClients,
    /// Kafka exits unless it has something that krescue does not see.
    Unconfirmed,
    /// krescue cannot check this, and nothing points to a fault.
    OutOfReach,
}

use self::ListenerEffect::{Exits, OutOfReach, RefusesClients, Unconfirmed};

/// A fault of a listener, or a reason why it was not checked.
#[derive(Debug, Clone)]
pub(crate) struct ListenerFault {
    pub(crate) effect: ListenerEffect,
    /// The setting to look at, without the listener's prefix.
    pub(crate) key: String,
    /// A statement that can follow a colon. It never has a secret.
    pub(crate) cause: String,
}

fn fault<T>(effect: ListenerEffect, key: &str, cause: impl Into<String>) -> Result<T, ListenerFault> {
    Err(ListenerFault { effect, key: key.to_owned(), cause: cause.into() })
}

/// The settings of one listener without their prefix, and the system properties of the broker's JVM.
pub(crate) struct Listener<'a> {
    pub(crate) name: &'a str,
    pub(crate) settings: &'a Properties,
    pub(crate) owner: &'a SettingsOwner,
    /// What it means if a file may not be read. That depends on whose rights were used.
    pub(crate) if_denied: ListenerEffect,
    /// What it means if a file does not exist. A container's entry script may create it.
    pub(crate) if_missing: ListenerEffect,
}

/// How a node uses a TLS listener.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TlsUse {
    /// The node only connects to it, as a broker does to the controllers.
    Client,
    Server,
    /// Kafka tests the inter-broker listener with a handshake between its key store and its trust store.
    InterBroker,
}

/// Warns of an unknown login module in Kafka's own package. It is no error, because another distribution may have it.
fn check_class(module: &LoginModule, key: &str) -> Result<(), ListenerFault> {
    const KNOWN: [&str; 3] = ["plain.PlainLoginModule", "scram.ScramLoginModule", "oauthbearer.OAuthBearerLoginModule"];
    match module.class.strip_prefix("org.apache.kafka.common.security.") {
        Some(name) if !KNOWN.contains(&name) => fault(Unconfirmed, key, "its login module may be misspelled"),
        _ => Ok(()),
    }
}

impl Listener<'_> {
    /// Unlike in a client's properties, an empty value counts as set.
    fn get(&self, key: &str) -> Option<&str> {
        self.settings.get(key).map(|value| value.trim_matches(|c| c <= ' '))
    }

    /// Checks the JAAS entry of one SASL mechanism.
    pub(crate) fn check_login(&self, mechanism: &str) -> Result<(), ListenerFault> {
        let name = self.name.to_ascii_lowercase();
        let key = format!("{}.sasl.jaas.config", mechanism.to_ascii_lowercase());
        if let Some(text) = self.get(&key) {
            let invalid = |cause| fault(Exits, &key, format!("its JAAS entry for {mechanism} is invalid: {cause}"));
            return LoginModule::check_like_kafka(text).map_or_else(invalid, |module| check_class(&module, &key));
        }
        let Some(file) = self.get(JAAS_FILE) else {
            let cause = format!("listener.name.{name}.{key} is not set, and no JAAS file of the broker is known");
            return fault(Unconfirmed, &key, cause);
        };
        // A second `=` tells Java to use only this file, and the path may be a URL.
        let file = file.trim_start_matches('=').trim_start_matches("file:");
        let bytes = self.read(&key, file).map_err(|fault| match fault.effect {
            Exits => ListenerFault { effect: Unconfirmed, ..fault },
            _ => fault,
        })?;
        let sections = [&format!("{name}.KafkaServer"), "KafkaServer"];
        match LoginModule::parse_file(&String::from_utf8_lossy(&bytes), &sections) {
            Ok(modules) => modules.iter().try_for_each(|module| check_class(module, &key)),
            Err(cause) => fault(Unconfirmed, &key, format!("the JAAS file {} is invalid: {cause}", shown(file))),
        }
    }

    /// Opens the key store and the trust store, and checks the listener's certificate at the time `now`.
    pub(crate) fn check_tls(&self, usage: TlsUse, now: Timestamp) -> Result<(), ListenerFault> {
        self.check_no_plugin()?;
        let keys = self.open_keys();
        let trusted = self.open(&TRUST_STORE).map(|store| store.map(|(store, _)| store.into_trusted()));
        let (keys, trusted) = match (keys, trusted) {
            (Ok(keys), Ok(trusted)) => (keys, trusted),
            (Err(first), Err(second)) if first.effect == OutOfReach => return Err(second),
            (Err(error), _) | (_, Err(error)) => return Err(error),
        };
        let effect = match usage {
            TlsUse::Client => return Ok(()),
            TlsUse::Server => RefusesClients,
            TlsUse::InterBroker => Exits,
        };
        let trusted = if usage == TlsUse::InterBroker { trusted } else { None };
        let mut result = fault(effect, KEY_STORE.location, "it has no key store with a private key");
        // Java may choose any of several keys.
        for (entry, key) in &keys {
            result = result.or_else(|_| check_certificate(entry, key, trusted.as_deref(), effect, now));
        }
        result
    }

    fn check_no_plugin(&self) -> Result<(), ListenerFault> {
        let defaults = [
            ("ssl.engine.factory.class", "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"),
            ("ssl.provider", "SunJSSE"),
            ("security.providers", ""),
            ("ssl.keymanager.algorithm", "SunX509"),
            ("ssl.trustmanager.algorithm", "PKIX"),
        ];
        match defaults.iter().find(|(key, default)| self.get(key).is_some_and(|value| value != *default)) {
            Some((key, _)) => fault(OutOfReach, key, format!("{key} changes how Kafka loads its keys")),
            None => Ok(()),
        }
    }

    /// Returns each entry of the key store with its private key.
    fn open_keys(&self) -> Result<Vec<(KeyEntry, Vec<u8>)>, ListenerFault> {
        let inline = KEY_STORE.inline;
        let location = KEY_STORE.location;
        if self.get(inline).is_some() != self.get(CHAIN).is_some() {
            return fault(Exits, inline, format!("{inline} and {CHAIN} must be set together"));
        }
        let Some((store, text)) = self.open(&KEY_STORE)? else {
            return Ok(Vec::new());
        };
        let password = self.password(KEY_PASSWORD)?;
        if let Some(text) = text {
            if store.keys.iter().all(|entry| entry.chain.is_empty()) {
                return fault(Exits, location, "its PEM key store lacks the private key or the certificate");
            }
            if pem::has_traditional_key(&text) {
                return fault(Exits, location, "its PEM key is not in the PKCS8 format");
            }
            if password.is_some() && !pem::has_encrypted_key(&text) {
                return fault(Exits, KEY_PASSWORD, format!("{KEY_PASSWORD} is set, but its PEM key is not encrypted"));
            }
        }
        let password = password.or(self.get(KEY_STORE.password));
        let decrypt = |entry: KeyEntry| match entry.private_key(password) {
            Ok(key) => Ok((entry, key)),
            Err(error) => store_fault(&KEY_STORE, "its key store", &error),
        };
        store.keys.into_iter().map(decrypt).collect()
    }

    /// Opens a store, if the listener has it. A PEM store comes with its text.
    fn open(&self, keys: &StoreKeys) -> Result<Option<(Store, Option<String>)>, ListenerFault> {
        let StoreKeys { noun, kind, location, password: password_key, inline } = *keys;
        let format = self.get(kind).unwrap_or("JKS");
        let is_pem = format == "PEM";
        let is_key_store = location == KEY_STORE.location;
        if !is_pem && !["JKS", "PKCS12"].iter().any(|known| known.eq_ignore_ascii_case(format)) {
            return fault(OutOfReach, kind, format!("krescue reads no {noun} of the type {}", shown(format)));
        }
        let password = self.password(password_key)?;
        let (name, bytes) = match (self.get(location), self.get(inline)) {
            (None, None) if password.is_none() => return Ok(None),
            (None, None) => return fault(Exits, password_key, format!("{password_key} is set without {location}")),
            (Some(_), Some(_)) => return fault(Exits, inline, format!("{inline} and {location} are both set")),
            (None, Some(_)) if !is_pem => return fault(Exits, kind, format!("{inline} needs {kind}=PEM")),
            (None, Some(text)) => {
                let chain = if is_key_store { self.get(CHAIN).unwrap_or_default() } else { "" };
                (inline.to_owned(), [text, chain].concat().into_bytes())
            }
            (Some(path), None) => (format!("the {noun} {}", shown(path)), self.read(location, path)?),
        };
        if is_pem && password.is_some() {
            return fault(Exits, password_key, format!("{password_key} is set, but a PEM {noun} has no password"));
        }
        if !is_pem && is_key_store && password.is_none() {
            return fault(Exits, location, format!("{location} is set without {password_key}"));
        }
        let text = Store::is_pem(&bytes).then(|| String::from_utf8_lossy(&bytes).into_owned());
        if text.is_some() != is_pem {
            return fault(Exits, kind, format!("{name} is not in the format {format}, which {kind} selects"));
        }
        match Store::read(&bytes, password) {
            Ok(store) => Ok(Some((store, text))),
            // Without a password, Java skips the encrypted certificates of a trust store.
            Err(StoreError::Password) if password.is_none() => Ok(Some((Store::default(), None))),
            // Kafka skips a section that it cannot parse.
            Err(StoreError::Damaged) if is_pem => fault(Unconfirmed, location, format!("{name} has a damaged section")),
            Err(error) => store_fault(keys, &name, &error),
        }
    }

    /// Java's releases differ in how they encode an empty password, or one outside ASCII.
    fn password(&self, key: &str) -> Result<Option<&str>, ListenerFault> {
        match self.get(key) {
            Some(text) if text.is_empty() || !text.is_ascii() => {
                fault(OutOfReach, key, format!("{key} is empty or has other characters than ASCII"))
            }
            password => Ok(password),
        }
    }

    fn read(&self, key: &str, path: &str) -> Result<Vec<u8>, ListenerFault> {
        self.owner.read(Path::new(path)).or_else(|error| {
            let effect = match error.kind() {
                ErrorKind::PermissionDenied => self.if_denied,
                ErrorKind::NotFound => self.if_missing,
                _ => Unconfirmed,
            };
            fault(effect, key, format!("{} cannot be read: {error}", shown(path)))
        })
    }
}

fn store_fault<T>(keys: &StoreKeys, name: &str, error: &StoreError) -> Result<T, ListenerFault> {
    match error {
        StoreError::Password => fault(Exits, keys.password, format!("{} does not open {name}", keys.password)),
        StoreError::KeyPassword => {
            fault(Exits, KEY_PASSWORD, format!("{KEY_PASSWORD} is missing or does not open the private key of {name}"))
        }
        StoreError::UnknownFormat => fault(Exits, keys.location, format!("{name} is not a JKS or PKCS12 file")),
        StoreError::Damaged => fault(Exits, keys.location, format!("{name} is damaged or incomplete")),
        StoreError::Unsupported(feature) => {
            fault(OutOfReach, keys.location, format!("{name} uses {feature}, which krescue cannot read"))
        }
    }
}

/// Checks whether a handshake with `key` can succeed. `trusted` has the certificates of the client, if they are known.
fn check_certificate(
    entry: &KeyEntry,
    key: &[u8],
    trusted: Option<&[Vec<u8>]>,
    effect: ListenerEffect,
    now: Timestamp,
) -> Result<(), ListenerFault> {
    let location = KEY_STORE.location;
    let chain: Option<Vec<_>> = entry.chain.iter().map(|bytes| Certificate::parse(bytes)).collect();
    let Some((own, issuers)) = chain.as_deref().and_then(<[_]>::split_first) else {
        return fault(OutOfReach, location, "krescue cannot read its certificate");
    };
    let key = PrivateKeyDer::try_from(key).ok().and_then(|key| any_supported_type(&key).ok());
    if key.is_some_and(|key| key.public_key().is_some_and(|public| public.as_ref() != own.key_info)) {
        return fault(
            effect,
            location,
            format!("its private key does not belong to the certificate of {}", own.subject),
        );
    }
    // Java accepts a certificate that is itself in the trust store, even after its end.
    let Some(trusted) = trusted else {
        if own.is_self_issued() {
            return Ok(());
        }
        return check_dates(own, now).or_else(|cause| fault(effect, location, cause));
    };
    let Some(trusted) = trusted.iter().map(|bytes| Certificate::parse(bytes)).collect::<Option<Vec<_>>>() else {
        return fault(OutOfReach, TRUST_STORE.location, "krescue cannot read a certificate of its trust store");
    };
    if trusted.iter().any(|root| root.subject == own.subject && root.key_info == own.key_info) {
        return Ok(());
    }
    check_dates(own, now).or_else(|cause| fault(effect, location, cause))?;
    let algorithms = crypto_provider().signature_verification_algorithms.all;
    check_chain(own, issuers, &trusted, algorithms, now).or_else(|cause| {
        // krescue refuses a few chains that Java accepts, but Java too needs an issuer of the right name.
        let is_trusted = |certificate: &Certificate<'_>| trusted.iter().any(|root| root.subject == certificate.issuer);
        let has_trusted_name = is_trusted(own) || issuers.iter().any(is_trusted);
        fault(if has_trusted_name { Unconfirmed } else { effect }, TRUST_STORE.location, cause)
    })
}
