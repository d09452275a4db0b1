//! Opens the stores and the JAAS entries of a broker's listener, as a starting broker does.
//!
//! `tests/golden/tls/listeners.tsv` has what Kafka does with each case.

use std::io::ErrorKind;
use std::path::Path;

use jiff::Timestamp;
use tokio_rustls::rustls::crypto::ring::sign::any_supported_type;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;

use super::jaas::LoginModule;
use super::keys::{SettingsOwner, safe_excerpt};
use super::keystore::certificate::Certificate;
use super::keystore::{KeyEntry, KeyStore, StoreError, pem};
use super::tls::{check_chain, check_dates, crypto_provider};
use crate::format::properties::Properties;

const KEY_PASSWORD: &str = "ssl.key.password";
const INLINE_CHAIN: &str = "ssl.keystore.certificate.chain";
const JAAS_FILE: &str = "-Djava.security.auth.login.config";

struct StoreSettingNames {
    /// What messages call the store.
    noun: &'static str,
    /// The setting with the format: JKS, PKCS12 or PEM.
    kind: &'static str,
    location: &'static str,
    password: &'static str,
    /// The setting with PEM text, which takes the place of the file.
    inline: &'static str,
}

const KEY_STORE: StoreSettingNames = StoreSettingNames {
    noun: "key store",
    kind: "ssl.keystore.type",
    location: "ssl.keystore.location",
    password: "ssl.keystore.password",
    inline: "ssl.keystore.key",
};
const TRUST_STORE: StoreSettingNames = StoreSettingNames {
    noun: "trust store",
    kind: "ssl.truststore.type",
    location: "ssl.truststore.location",
    password: "ssl.truststore.password",
    inline: "ssl.truststore.certificates",
};

/// What a fault means for the broker's startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListenerEffect {
    KafkaExits,
    /// Kafka starts, but no client can connect to the listener.
    RefusesClients,
    /// Kafka exits unless it has something that krescue does not see.
    KafkaMayExit,
    /// krescue cannot check this, and nothing points to a fault.
    NotCheckable,
}

use self::ListenerEffect::{KafkaExits, KafkaMayExit, NotCheckable, RefusesClients};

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
pub(crate) struct ListenerCheck<'a> {
    pub(crate) name: &'a str,
    pub(crate) settings: &'a Properties,
    pub(crate) owner: &'a SettingsOwner,
    /// The effect of a file that may not be read. It depends on whose rights were used.
    pub(crate) effect_if_denied: ListenerEffect,
    /// The effect of a file that does not exist. A container's entry script may create it.
    pub(crate) effect_if_missing: ListenerEffect,
}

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
        Some(name) if !KNOWN.contains(&name) => fault(KafkaMayExit, key, "its login module may be misspelled"),
        _ => Ok(()),
    }
}

impl ListenerCheck<'_> {
    /// Returns a value, trimmed as in Java. Unlike in a client's properties, an empty value counts as set.
    fn setting(&self, key: &str) -> Option<&str> {
        self.settings.get(key).map(|value| value.trim_matches(|c| c <= ' '))
    }

    /// Checks the JAAS entry of one SASL mechanism.
    pub(crate) fn check_login(&self, mechanism: &str) -> Result<(), ListenerFault> {
        let name = self.name.to_ascii_lowercase();
        let key = format!("{}.sasl.jaas.config", mechanism.to_ascii_lowercase());
        if let Some(text) = self.setting(&key) {
            let invalid =
                |cause| fault(KafkaExits, &key, format!("its JAAS entry for {mechanism} is invalid: {cause}"));
            return LoginModule::parse_like_kafka(text).map_or_else(invalid, |module| check_class(&module, &key));
        }
        let Some(file) = self.setting(JAAS_FILE) else {
            let cause = format!("listener.name.{name}.{key} is not set, and no JAAS file of the broker is known");
            return fault(KafkaMayExit, &key, cause);
        };
        // A second `=` tells Java to use only this file, and the path may be a URL.
        let file = file.trim_start_matches('=').trim_start_matches("file:");
        // An unreadable JAAS file is never reported as a certain exit.
        let bytes = self.read_file(&key, file).map_err(|fault| match fault.effect {
            KafkaExits => ListenerFault { effect: KafkaMayExit, ..fault },
            _ => fault,
        })?;
        let sections = [&format!("{name}.KafkaServer"), "KafkaServer"];
        match LoginModule::parse_file(&String::from_utf8_lossy(&bytes), &sections) {
            Ok(modules) => modules.iter().try_for_each(|module| check_class(module, &key)),
            Err(cause) => {
                fault(KafkaMayExit, &key, format!("the JAAS file {} is invalid: {cause}", safe_excerpt(file)))
            }
        }
    }

    /// Opens the key store and the trust store, and checks the listener's certificate at the time `now`.
    pub(crate) fn check_tls(&self, usage: TlsUse, now: Timestamp) -> Result<(), ListenerFault> {
        self.check_no_plugin()?;
        let keys = self.open_keys();
        let trusted =
            self.open_store(&TRUST_STORE).map(|store| store.map(|(store, _)| store.into_trusted_certificates()));
        let (keys, trusted) = match (keys, trusted) {
            (Ok(keys), Ok(trusted)) => (keys, trusted),
            // A real fault matters more than a store that could not be checked.
            (Err(first), Err(second)) if first.effect == NotCheckable => return Err(second),
            (Err(error), _) | (_, Err(error)) => return Err(error),
        };
        let effect = match usage {
            TlsUse::Client => return Ok(()),
            TlsUse::Server => RefusesClients,
            TlsUse::InterBroker => KafkaExits,
        };
        let trusted = if usage == TlsUse::InterBroker { trusted } else { None };
        let mut result = fault(effect, KEY_STORE.location, "it has no key store with a private key");
        // Java may choose any of several keys.
        for (entry, key) in &keys {
            result = result.or_else(|_| check_certificate(entry, key, trusted.as_deref(), effect, now));
        }
        result
    }

    /// Fails if a setting replaces the Java code whose rules this file follows.
    fn check_no_plugin(&self) -> Result<(), ListenerFault> {
        let defaults = [
            ("ssl.engine.factory.class", "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"),
            ("ssl.provider", "SunJSSE"),
            ("security.providers", ""),
            ("ssl.keymanager.algorithm", "SunX509"),
            ("ssl.trustmanager.algorithm", "PKIX"),
        ];
        match defaults.iter().find(|(key, default)| self.setting(key).is_some_and(|value| value != *default)) {
            Some((key, _)) => fault(NotCheckable, key, format!("{key} changes how Kafka loads its keys")),
            None => Ok(()),
        }
    }

    /// Returns each entry of the key store with its private key.
    fn open_keys(&self) -> Result<Vec<(KeyEntry, Vec<u8>)>, ListenerFault> {
        let inline = KEY_STORE.inline;
        let location = KEY_STORE.location;
        if self.setting(inline).is_some() != self.setting(INLINE_CHAIN).is_some() {
            return fault(KafkaExits, inline, format!("{inline} and {INLINE_CHAIN} must be set together"));
        }
        let Some((store, text)) = self.open_store(&KEY_STORE)? else {
            return Ok(Vec::new());
        };
        let password = self.password(KEY_PASSWORD)?;
        if let Some(text) = text {
            if store.keys.iter().all(|entry| entry.chain.is_empty()) {
                return fault(KafkaExits, location, "its PEM key store lacks the private key or the certificate");
            }
            if pem::has_traditional_key(&text) {
                return fault(KafkaExits, location, "its PEM key is not in the PKCS8 format");
            }
            if password.is_some() && !pem::has_encrypted_key(&text) {
                return fault(
                    KafkaExits,
                    KEY_PASSWORD,
                    format!("{KEY_PASSWORD} is set, but its PEM key is not encrypted"),
                );
            }
        }
        let password = password.or(self.setting(KEY_STORE.password));
        let decrypt = |entry: KeyEntry| match entry.private_key(password) {
            Ok(key) => Ok((entry, key)),
            Err(error) => store_fault(&KEY_STORE, "its key store", &error),
        };
        store.keys.into_iter().map(decrypt).collect()
    }

    /// Opens a store, if the listener has it. A PEM store comes with its text.
    fn open_store(&self, names: &StoreSettingNames) -> Result<Option<(KeyStore, Option<String>)>, ListenerFault> {
        let StoreSettingNames { noun, kind, location, password: password_key, inline } = *names;
        let format = self.setting(kind).unwrap_or("JKS");
        let is_pem = format == "PEM";
        let is_key_store = location == KEY_STORE.location;
        if !is_pem && !["JKS", "PKCS12"].iter().any(|known| known.eq_ignore_ascii_case(format)) {
            return fault(NotCheckable, kind, format!("krescue reads no {noun} of the type {}", safe_excerpt(format)));
        }
        let password = self.password(password_key)?;
        let (name, bytes) = match (self.setting(location), self.setting(inline)) {
            (None, None) if password.is_none() => return Ok(None),
            (None, None) => {
                return fault(KafkaExits, password_key, format!("{password_key} is set without {location}"));
            }
            (Some(_), Some(_)) => return fault(KafkaExits, inline, format!("{inline} and {location} are both set")),
            (None, Some(_)) if !is_pem => return fault(KafkaExits, kind, format!("{inline} needs {kind}=PEM")),
            (None, Some(text)) => {
                let chain = if is_key_store { self.setting(INLINE_CHAIN).unwrap_or_default() } else { "" };
                (inline.to_owned(), [text, chain].concat().into_bytes())
            }
            (Some(path), None) => (format!("the {noun} {}", safe_excerpt(path)), self.read_file(location, path)?),
        };
        if is_pem && password.is_some() {
            return fault(KafkaExits, password_key, format!("{password_key} is set, but a PEM {noun} has no password"));
        }
        if !is_pem && is_key_store && password.is_none() {
            return fault(KafkaExits, location, format!("{location} is set without {password_key}"));
        }
        let text = KeyStore::is_pem(&bytes).then(|| String::from_utf8_lossy(&bytes).into_owned());
        if text.is_some() != is_pem {
            return fault(KafkaExits, kind, format!("{name} is not in the format {format}, which {kind} selects"));
        }
        match KeyStore::read(&bytes, password) {
            Ok(store) => Ok(Some((store, text))),
            // Without a password, Java skips the encrypted certificates of a trust store.
            Err(StoreError::WrongPassword) if password.is_none() => Ok(Some((KeyStore::default(), None))),
            // Kafka skips a section that it cannot parse.
            Err(StoreError::Damaged) if is_pem => {
                fault(KafkaMayExit, location, format!("{name} has a damaged section"))
            }
            Err(error) => store_fault(names, &name, &error),
        }
    }

    /// Returns a password, unless it is empty or not ASCII. Java's releases differ in how they encode those.
    fn password(&self, key: &str) -> Result<Option<&str>, ListenerFault> {
        match self.setting(key) {
            Some(text) if text.is_empty() || !text.is_ascii() => {
                fault(NotCheckable, key, format!("{key} is empty or has other characters than ASCII"))
            }
            password => Ok(password),
        }
    }

    fn read_file(&self, key: &str, path: &str) -> Result<Vec<u8>, ListenerFault> {
        self.owner.read_bytes(Path::new(path)).or_else(|error| {
            let effect = match error.kind() {
                ErrorKind::PermissionDenied => self.effect_if_denied,
                ErrorKind::NotFound => self.effect_if_missing,
                _ => KafkaMayExit,
            };
            fault(effect, key, format!("{} cannot be read: {error}", safe_excerpt(path)))
        })
    }
}

fn store_fault<T>(names: &StoreSettingNames, name: &str, error: &StoreError) -> Result<T, ListenerFault> {
    match error {
        StoreError::WrongPassword => {
            fault(KafkaExits, names.password, format!("{} does not open {name}", names.password))
        }
        StoreError::WrongKeyPassword => fault(
            KafkaExits,
            KEY_PASSWORD,
            format!("{KEY_PASSWORD} is missing or does not open the private key of {name}"),
        ),
        StoreError::UnknownFormat => fault(KafkaExits, names.location, format!("{name} is not a JKS or PKCS12 file")),
        StoreError::Damaged => fault(KafkaExits, names.location, format!("{name} is damaged or incomplete")),
        StoreError::Unsupported(feature) => {
            fault(NotCheckable, names.location, format!("{name} uses {feature}, which krescue cannot read"))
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
    let Some((certificate, issuers)) = chain.as_deref().and_then(<[_]>::split_first) else {
        return fault(NotCheckable, location, "krescue cannot read its certificate");
    };
    let key = PrivateKeyDer::try_from(key).ok().and_then(|key| any_supported_type(&key).ok());
    if key.is_some_and(|key| key.public_key().is_some_and(|public| public.as_ref() != certificate.key_info)) {
        let cause = format!("its private key does not belong to the certificate of {}", certificate.subject);
        return fault(effect, location, cause);
    }
    // Java accepts a certificate that is itself in the trust store, even after its end.
    let Some(trusted) = trusted else {
        if certificate.is_self_issued() {
            return Ok(());
        }
        return check_dates(certificate, now).or_else(|cause| fault(effect, location, cause));
    };
    let Some(trusted) = trusted.iter().map(|bytes| Certificate::parse(bytes)).collect::<Option<Vec<_>>>() else {
        return fault(NotCheckable, TRUST_STORE.location, "krescue cannot read a certificate of its trust store");
    };
    if trusted.iter().any(|root| root.subject == certificate.subject && root.key_info == certificate.key_info) {
        return Ok(());
    }
    check_dates(certificate, now).or_else(|cause| fault(effect, location, cause))?;
    let algorithms = crypto_provider().signature_verification_algorithms.all;
    check_chain(certificate, issuers, &trusted, algorithms, now).or_else(|cause| {
        // krescue refuses a few chains that Java accepts, but Java too needs an issuer of the right name.
        let has_trusted_issuer = |link: &Certificate<'_>| trusted.iter().any(|root| root.subject == link.issuer);
        let has_trusted_name = has_trusted_issuer(certificate) || issuers.iter().any(has_trusted_issuer);
        fault(if has_trusted_name { KafkaMayExit } else { effect }, TRUST_STORE.location, cause)
    })
}
