//! Derives from a broker's configuration the TLS and SASL login with which it connects to its peers, so that krescue
//! can use the same login if the operator chooses that.
//!
//! That choice is a global flag, because one key press in the dashboard must change it for all threads at once. The
//! module also collects the settings of each TLS or SASL listener, so that they can be checked before a start.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use super::broker::java_trim;
use super::client::mapped_protocol;
use super::input::read_properties_bytes;
use super::provider::{ConfigProviders, PlaceholderError, replace_placeholders};
use super::{BrokerConfig, SettingSource, SettingsError, decode_properties};
use crate::format::properties::{Properties, Property};

const PLAINTEXT: &str = "PLAINTEXT";
pub(super) const PROTOCOLS: [&str; 4] = [PLAINTEXT, "SSL", "SASL_PLAINTEXT", "SASL_SSL"];

/// The TLS settings of a client. Each of them can be overridden with a listener's prefix.
const TLS_KEYS: [&str; 10] = [
    "ssl.enabled.protocols",
    "ssl.endpoint.identification.algorithm",
    "ssl.key.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
];
/// The further settings that decide how a broker loads the keys of a listener.
const STORE_KEYS: [&str; 7] = [
    "security.providers",
    "ssl.engine.factory.class",
    "ssl.keymanager.algorithm",
    "ssl.keystore.type",
    "ssl.provider",
    "ssl.trustmanager.algorithm",
    "ssl.truststore.type",
];
/// The SASL settings that a broker reads only with the prefix of both the listener and the mechanism.
const MECHANISM_KEYS: [&str; 2] = ["sasl.jaas.config", "sasl.login.callback.handler.class"];
/// The SASL settings that may also have only the listener's prefix, or none.
const SASL_KEYS: [&str; 11] = [
    "sasl.kerberos.service.name",
    "sasl.login.connect.timeout.ms",
    "sasl.login.read.timeout.ms",
    "sasl.login.retry.backoff.max.ms",
    "sasl.login.retry.backoff.ms",
    "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.credentials.client.secret",
    "sasl.oauthbearer.header.urlencode",
    "sasl.oauthbearer.jwt.retriever.class",
    "sasl.oauthbearer.scope",
    "sasl.oauthbearer.token.endpoint.url",
];

static IS_REQUESTED: AtomicBool = AtomicBool::new(false);

/// Records that the operator has asked for the broker's login, with the option or the dashboard's key.
pub(crate) fn request() {
    IS_REQUESTED.store(true, Ordering::Relaxed);
}

pub(crate) fn is_requested() -> bool {
    IS_REQUESTED.load(Ordering::Relaxed)
}

/// Checks whether krescue's own setting `broker.login` turns the broker's login on for every run.
pub(crate) fn is_on_by_setting() -> bool {
    // Unit tests must not depend on the settings of the machine.
    static IS_ON: LazyLock<bool> = LazyLock::new(|| !cfg!(test) && super::session::is_setting_on("broker.login"));
    *IS_ON
}

/// The nodes that a broker or a controller connects to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PeerKind {
    Brokers,
    Controllers,
}

/// The listener on which a node reaches its peers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PeerListener {
    /// The name, in upper case.
    pub(crate) name: String,
    protocol: String,
    /// The SASL mechanism, which counts only with a SASL protocol.
    mechanism: String,
}

impl PeerListener {
    pub(crate) fn for_peers(broker: &BrokerConfig, peers: PeerKind) -> Self {
        let setting = |key: &str| broker.setting(key).filter(|text| !text.is_empty());
        let (name, mechanism) = match peers {
            PeerKind::Brokers => (
                setting("inter.broker.listener.name").or_else(|| setting("security.inter.broker.protocol")),
                setting("sasl.mechanism.inter.broker.protocol"),
            ),
            PeerKind::Controllers => (
                setting("controller.listener.names").and_then(|names| names.split(',').next()),
                setting("sasl.mechanism.controller.protocol"),
            ),
        };
        let name = name.unwrap_or(PLAINTEXT).trim().to_ascii_uppercase();
        let protocol = protocol_of(broker, &name);
        Self { name, protocol, mechanism: mechanism.unwrap_or("GSSAPI").to_owned() }
    }

    pub(crate) fn is_plaintext(&self) -> bool {
        self.protocol == PLAINTEXT
    }

    fn prefix(&self) -> String {
        listener_prefix(&self.name)
    }
}

fn listener_prefix(listener: &str) -> String {
    format!("listener.name.{}.", listener.to_ascii_lowercase())
}

fn protocol_of(broker: &BrokerConfig, listener: &str) -> String {
    let mapped = broker.setting("listener.security.protocol.map").and_then(|map| mapped_protocol(map, listener));
    // Kafka's default map gives each protocol's name to itself, and plaintext to a controller listener.
    let default = if PROTOCOLS.contains(&listener) { listener } else { PLAINTEXT };
    mapped.unwrap_or_else(|| default.to_owned())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListenerRole {
    /// The controllers have this listener, and the node only connects to it.
    RemoteController,
    /// Any listener of this node other than the inter-broker one.
    Own,
    InterBroker,
}

/// A listener with TLS or SASL that a node sets up at startup.
#[derive(Debug)]
pub(crate) struct SecuredListener {
    pub(crate) name: String,
    pub(crate) role: ListenerRole,
    pub(crate) has_tls: bool,
    /// The SASL mechanisms that need a JAAS entry.
    pub(crate) sasl_mechanisms: BTreeSet<String>,
}

impl SecuredListener {
    /// Returns the node's listeners with TLS or SASL, including a controller listener that it only connects to.
    pub(crate) fn all_of(broker: &BrokerConfig) -> Vec<Self> {
        let entries = broker.setting("listeners").unwrap_or_default().split(',');
        let names: Vec<_> =
            entries.filter_map(|entry| Some(entry.split_once("://")?.0.trim().to_ascii_uppercase())).collect();
        let to_brokers = PeerListener::for_peers(broker, PeerKind::Brokers);
        let to_controllers = PeerListener::for_peers(broker, PeerKind::Controllers);
        let has_controllers = !broker.uses_zookeeper() && broker.setting("controller.listener.names").is_some();
        let has_remote_controllers = has_controllers && !names.contains(&to_controllers.name);

        let listener = |name: &String| {
            let role = if !names.contains(name) {
                ListenerRole::RemoteController
            } else if *name == to_brokers.name {
                ListenerRole::InterBroker
            } else {
                ListenerRole::Own
            };
            let mut sasl_mechanisms = BTreeSet::new();
            let protocol = protocol_of(broker, name);
            let has_sasl = protocol.starts_with("SASL");
            if has_sasl && role != ListenerRole::RemoteController {
                let enabled = broker.setting(&format!("{}sasl.enabled.mechanisms", listener_prefix(name)));
                let enabled =
                    enabled.or(broker.setting("sasl.enabled.mechanisms")).unwrap_or("GSSAPI").split(',').map(java_trim);
                sasl_mechanisms.extend(enabled.filter(|mechanism| !mechanism.is_empty()).map(str::to_owned));
            }
            if has_sasl && has_controllers && *name == to_controllers.name {
                sasl_mechanisms.insert(to_controllers.mechanism.clone());
            }
            Self { name: name.clone(), role, has_tls: protocol.ends_with("SSL"), sasl_mechanisms }
        };
        names
            .iter()
            .chain(has_remote_controllers.then_some(&to_controllers.name))
            .map(listener)
            .filter(|listener| listener.has_tls || !listener.sasl_mechanisms.is_empty())
            .collect()
    }

    pub(crate) fn key_prefix(&self) -> String {
        listener_prefix(&self.name)
    }
}

/// The TLS settings and the JAAS entries of one listener, by their keys without the listener's prefix.
#[derive(Default)]
pub(crate) struct ListenerSettings {
    pub(crate) values: Properties,
    /// Each key as the configuration spells it, and its line.
    pub(crate) written_keys: BTreeMap<String, (String, usize)>,
}

/// What a broker's JVM reads its login from.
pub(crate) struct LoginSources<'a> {
    pub(crate) config_path: &'a Path,
    pub(crate) config_bytes: &'a [u8],
    pub(crate) overrides: &'a [(String, String)],
    /// The broker's environment. That of krescue must not reach a configuration that another user can write.
    pub(crate) variables: &'a BTreeMap<String, String>,
    /// Opens a file by the broker's path of it, which may be relative.
    pub(crate) open_file: &'a dyn Fn(&Path) -> io::Result<File>,
}

impl LoginSources<'_> {
    /// Returns the properties of a client that connects to `listener` as the broker does.
    pub(crate) fn client_properties(&self, listener: &PeerListener) -> Result<Properties, SettingsError> {
        let config = self.file_and_overrides()?;
        let prefix = listener.prefix();
        let mechanism_prefix = format!("{prefix}{}.", listener.mechanism.to_ascii_lowercase());
        let find = |key: &str, prefixes: &[&str]| {
            prefixes.iter().find_map(|prefix| config.property(&format!("{prefix}{key}")))
        };

        // Each key is looked up with its prefixes in turn, the most specific one first.
        let mut keys_with_prefixes: Vec<(&str, Vec<&str>)> = Vec::new();
        if matches!(listener.protocol.as_str(), "SSL" | "SASL_SSL") {
            let factory = find("ssl.engine.factory.class", &[&prefix, ""]);
            let is_default =
                |class: &str| matches!(java_trim(class).rsplit('.').next(), Some("" | "DefaultSslEngineFactory"));
            if let Some(class) = factory.filter(|class| !is_default(&class.value)) {
                return Err(SettingsError::Value {
                    key: class.key.clone(),
                    value: super::reveal_hidden(java_trim(&class.value)),
                    origin: Box::new(self.source_of(class)),
                    cause: "this Java class supplies the broker's keys, and krescue cannot run it".to_owned(),
                });
            }
            keys_with_prefixes.extend(TLS_KEYS.map(|key| (key, vec![prefix.as_str(), ""])));
        }
        if matches!(listener.protocol.as_str(), "SASL_PLAINTEXT" | "SASL_SSL") {
            keys_with_prefixes.extend(MECHANISM_KEYS.map(|key| (key, vec![mechanism_prefix.as_str()])));
            keys_with_prefixes.extend(SASL_KEYS.map(|key| (key, vec![mechanism_prefix.as_str(), prefix.as_str(), ""])));
        }

        let mut entries =
            vec![property("security.protocol", &listener.protocol), property("sasl.mechanism", &listener.mechanism)];
        for (key, prefixes) in keys_with_prefixes {
            if let Some(found) = find(key, &prefixes) {
                let source = self.source_of(found);
                let value =
                    self.with_providers(&config, |providers| providers.resolve(&found.key, &found.value, &source))?;
                entries.push(Property { key: key.to_owned(), value, line: found.line });
            }
        }
        // With `ssl.client.auth=none`, the listener never asks for a certificate, so the client needs no key.
        if listener.protocol == "SSL" && ignores_certificates(&config, listener) {
            entries.retain(|property| !property.key.starts_with("ssl.key"));
        }
        Ok(Properties { entries })
    }

    /// Returns the settings with which the broker sets up `listener`, or why only the broker can know one of them.
    pub(crate) fn listener_settings(&self, listener: &SecuredListener) -> Result<ListenerSettings, String> {
        let config = self.file_and_overrides().map_err(|error| error.to_string())?;
        let prefixed = |key: &str| config.property(&format!("{}{key}", listener.key_prefix()));
        let tls_keys = if listener.has_tls { TLS_KEYS.into_iter().chain(STORE_KEYS).collect() } else { Vec::new() };
        let tls_settings =
            tls_keys.into_iter().filter_map(|key| Some((key.to_owned(), prefixed(key).or(config.property(key))?)));
        let jaas_keys = listener
            .sasl_mechanisms
            .iter()
            .map(|mechanism| format!("{}.sasl.jaas.config", mechanism.to_ascii_lowercase()));
        let jaas_settings = jaas_keys.filter_map(|key| prefixed(&key).map(|found| (key, found)));

        let mut settings = ListenerSettings::default();
        for (key, found) in tls_settings.chain(jaas_settings) {
            let look_up = |name: &str, address: &str| match self
                .with_providers(&config, |providers| providers.look_up(name, address))
            {
                Ok(value) => Ok(Some(value)),
                // Kafka keeps the placeholder.
                Err(PlaceholderError::MissingKey { .. }) => Ok(None),
                Err(_) => Err(format!("the broker fills in {} at startup", found.key)),
            };
            // The command line of a unit may name variables that systemd replaces.
            let is_override = found.line == 0;
            if is_override && found.value.contains(['$', '%']) {
                return Err(format!("the broker's command line sets {}", found.key));
            }
            let value = replace_placeholders(&found.value, look_up)?;
            settings.written_keys.insert(key.clone(), (found.key.clone(), found.line));
            settings.values.entries.push(Property { key, value, line: found.line });
        }
        Ok(settings)
    }

    fn file_and_overrides(&self) -> Result<Properties, SettingsError> {
        let mut config = decode_properties(self.config_path, self.config_bytes)?;
        config.entries.extend(self.overrides.iter().map(|(key, value)| property(key, value)));
        Ok(config)
    }

    fn with_providers<T>(&self, config: &Properties, call: impl FnOnce(ConfigProviders<'_>) -> T) -> T {
        call(ConfigProviders {
            get_setting: &|key| config.get(key).map(|text| java_trim(text).to_owned()),
            get_variable: &|name| self.variables.get(name).cloned(),
            cwd: Some(Path::new("")),
            read_file: &|path| self.read_provider_file(path),
        })
    }

    fn source_of(&self, found: &Property) -> SettingSource {
        match found.line {
            0 => SettingSource::Detected { how: format!("--override {} of the broker's command line", found.key) },
            line => SettingSource::File { path: self.config_path.to_owned(), key: found.key.clone(), line },
        }
    }

    fn read_provider_file(&self, path: &Path) -> Result<Option<Vec<u8>>, PlaceholderError> {
        match (self.open_file)(path).and_then(read_properties_bytes) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(PlaceholderError::Unavailable(format!("cannot read {}: {error}", path.display()))),
        }
    }
}

/// Returns a property that is not from the file, such as an `--override`. Line 0 marks it.
fn property(key: &str, value: &str) -> Property {
    Property { key: key.to_owned(), value: value.to_owned(), line: 0 }
}

/// Checks whether this node has `listener` itself, and lets its clients connect without asking who they are.
fn ignores_certificates(config: &Properties, listener: &PeerListener) -> bool {
    let mut bound = config.get("listeners").unwrap_or_default().split(',').filter_map(|entry| entry.split_once("://"));
    let auth = config.get(&format!("{}ssl.client.auth", listener.prefix())).or_else(|| config.get("ssl.client.auth"));
    bound.any(|(name, _)| name.trim().eq_ignore_ascii_case(&listener.name))
        && auth.is_none_or(|auth| java_trim(auth).eq_ignore_ascii_case("none"))
}
