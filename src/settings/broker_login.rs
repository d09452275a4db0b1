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

use super::broker::trim;
use super::client::mapped_protocol;
use super::input::read_settings_file;
use super::provider::{PlaceholderError, Providers, replace};
use super::{BrokerConfig, SettingSource, SettingsError, decode_properties};
use crate::format::properties::{Properties, Property};

const PLAINTEXT: &str = "PLAINTEXT";
pub(super) const PROTOCOLS: [&str; 4] = [PLAINTEXT, "SSL", "SASL_PLAINTEXT", "SASL_SSL"];

/// The TLS settings of a client. A listener's prefix overrides each by itself.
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
pub(crate) fn is_remembered() -> bool {
    // Unit tests must not depend on the settings of the machine.
    static IS_ON: LazyLock<bool> = LazyLock::new(|| !cfg!(test) && super::session::is_on("broker.login"));
    *IS_ON
}

/// The nodes that a broker or a controller connects to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Peers {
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
    pub(crate) fn of(broker: &BrokerConfig, peers: Peers) -> Self {
        let setting = |key: &str| broker.setting(key).filter(|text| !text.is_empty());
        let (name, mechanism) = match peers {
            Peers::Brokers => (
                setting("inter.broker.listener.name").or_else(|| setting("security.inter.broker.protocol")),
                setting("sasl.mechanism.inter.broker.protocol"),
            ),
            Peers::Controllers => (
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
        prefix_of(&self.name)
    }
}

fn prefix_of(listener: &str) -> String {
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
    /// The node has no such listener, and only connects to it.
    OfControllers,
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
    pub(crate) mechanisms: BTreeSet<String>,
}

impl SecuredListener {
    /// Returns the node's listeners with TLS or SASL, including a controller listener that it only connects to.
    pub(crate) fn all(broker: &BrokerConfig) -> Vec<Self> {
        let entries = broker.setting("listeners").unwrap_or_default().split(',');
        let own: Vec<_> =
            entries.filter_map(|entry| Some(entry.split_once("://")?.0.trim().to_ascii_uppercase())).collect();
        let to_brokers = PeerListener::of(broker, Peers::Brokers);
        let to_controllers = PeerListener::of(broker, Peers::Controllers);
        let has_controllers = !broker.uses_zookeeper() && broker.setting("controller.listener.names").is_some();
        let remote = (has_controllers && !own.contains(&to_controllers.name)).then_some(&to_controllers.name);

        let listener = |name: &String| {
            let role = if !own.contains(name) {
                ListenerRole::OfControllers
            } else if *name == to_brokers.name {
                ListenerRole::InterBroker
            } else {
                ListenerRole::Own
            };
            let mut mechanisms = BTreeSet::new();
            let protocol = protocol_of(broker, name);
            if protocol.starts_with("SASL") && role != ListenerRole::OfControllers {
                let enabled = broker.setting(&format!("{}sasl.enabled.mechanisms", prefix_of(name)));
                let enabled =
                    enabled.or(broker.setting("sasl.enabled.mechanisms")).unwrap_or("GSSAPI").split(',').map(trim);
                mechanisms.extend(enabled.filter(|mechanism| !mechanism.is_empty()).map(str::to_owned));
            }
            if protocol.starts_with("SASL") && has_controllers && *name == to_controllers.name {
                mechanisms.insert(to_controllers.mechanism.clone());
            }
            Self { name: name.clone(), role, has_tls: protocol.ends_with("SSL"), mechanisms }
        };
        own.iter()
            .chain(remote)
            .map(listener)
            .filter(|listener| listener.has_tls || !listener.mechanisms.is_empty())
            .collect()
    }

    pub(crate) fn prefix(&self) -> String {
        prefix_of(&self.name)
    }
}

/// The TLS settings and the JAAS entries of one listener, by their keys without the listener's prefix.
#[derive(Default)]
pub(crate) struct ListenerSettings {
    pub(crate) values: Properties,
    /// Each key as the configuration spells it, and its line.
    pub(crate) origins: BTreeMap<String, (String, usize)>,
}

/// What a broker's JVM reads its login from.
pub(crate) struct LoginSources<'a> {
    pub(crate) config_path: &'a Path,
    pub(crate) config: &'a [u8],
    pub(crate) overrides: &'a [(String, String)],
    /// The broker's environment. That of krescue must not reach a configuration that another user can write.
    pub(crate) variables: &'a BTreeMap<String, String>,
    /// Opens a file by the broker's path of it, which may be relative.
    pub(crate) open: &'a dyn Fn(&Path) -> io::Result<File>,
}

impl LoginSources<'_> {
    /// Returns the properties of a client that connects to `listener` as the broker does.
    pub(crate) fn client_properties(&self, listener: &PeerListener) -> Result<Properties, SettingsError> {
        let config = self.settings()?;
        let of_listener = listener.prefix();
        let of_mechanism = format!("{of_listener}{}.", listener.mechanism.to_ascii_lowercase());
        let find = |key: &str, prefixes: &[&str]| {
            prefixes.iter().find_map(|prefix| config.property(&format!("{prefix}{key}")))
        };

        let mut wanted: Vec<(&str, Vec<&str>)> = Vec::new();
        if matches!(listener.protocol.as_str(), "SSL" | "SASL_SSL") {
            let factory = find("ssl.engine.factory.class", &[&of_listener, ""]);
            if let Some(class) = factory
                .filter(|class| !matches!(trim(&class.value).rsplit('.').next(), Some("" | "DefaultSslEngineFactory")))
            {
                return Err(SettingsError::Value {
                    key: class.key.clone(),
                    value: super::visible(trim(&class.value)),
                    origin: Box::new(self.source_of(class)),
                    cause: "this Java class supplies the broker's keys, and krescue cannot run it".to_owned(),
                });
            }
            wanted.extend(TLS_KEYS.map(|key| (key, vec![of_listener.as_str(), ""])));
        }
        if matches!(listener.protocol.as_str(), "SASL_PLAINTEXT" | "SASL_SSL") {
            wanted.extend(MECHANISM_KEYS.map(|key| (key, vec![of_mechanism.as_str()])));
            wanted.extend(SASL_KEYS.map(|key| (key, vec![of_mechanism.as_str(), of_listener.as_str(), ""])));
        }

        let mut entries =
            vec![unwritten("security.protocol", &listener.protocol), unwritten("sasl.mechanism", &listener.mechanism)];
        for (key, prefixes) in wanted {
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
        let config = self.settings().map_err(|error| error.to_string())?;
        let of_listener = |key: &str| config.property(&format!("{}{key}", listener.prefix()));
        let tls_keys = if listener.has_tls { TLS_KEYS.into_iter().chain(STORE_KEYS).collect() } else { Vec::new() };
        let of_tls =
            tls_keys.into_iter().filter_map(|key| Some((key.to_owned(), of_listener(key).or(config.property(key))?)));
        let of_logins =
            listener.mechanisms.iter().map(|mechanism| format!("{}.sasl.jaas.config", mechanism.to_ascii_lowercase()));
        let of_logins = of_logins.filter_map(|key| of_listener(&key).map(|found| (key, found)));

        let mut settings = ListenerSettings::default();
        for (key, found) in of_tls.chain(of_logins) {
            let look_up = |name: &str, address: &str| match self
                .with_providers(&config, |providers| providers.look_up(name, address))
            {
                Ok(value) => Ok(Some(value)),
                // Kafka keeps the placeholder.
                Err(PlaceholderError::MissingKey { .. }) => Ok(None),
                Err(_) => Err(format!("the broker fills in {} at startup", found.key)),
            };
            // The command line of a unit may name variables that systemd replaces.
            if found.line == 0 && found.value.contains(['$', '%']) {
                return Err(format!("the broker's command line sets {}", found.key));
            }
            let value = replace(&found.value, look_up)?;
            settings.origins.insert(key.clone(), (found.key.clone(), found.line));
            settings.values.entries.push(Property { key, value, line: found.line });
        }
        Ok(settings)
    }

    /// Returns the settings of the file, followed by the overrides.
    fn settings(&self) -> Result<Properties, SettingsError> {
        let mut config = decode_properties(self.config_path, self.config)?;
        config.entries.extend(self.overrides.iter().map(|(key, value)| unwritten(key, value)));
        Ok(config)
    }

    fn with_providers<T>(&self, config: &Properties, call: impl FnOnce(Providers<'_>) -> T) -> T {
        call(Providers {
            setting: &|key| config.get(key).map(|text| trim(text).to_owned()),
            variable: &|name| self.variables.get(name).cloned(),
            cwd: Some(Path::new("")),
            read: &|path| self.provider_file(path),
        })
    }

    fn source_of(&self, found: &Property) -> SettingSource {
        match found.line {
            0 => SettingSource::Detected { how: format!("--override {} of the broker's command line", found.key) },
            line => SettingSource::File { path: self.config_path.to_owned(), key: found.key.clone(), line },
        }
    }

    fn provider_file(&self, path: &Path) -> Result<Option<Vec<u8>>, PlaceholderError> {
        match (self.open)(path).and_then(read_settings_file) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(PlaceholderError::OutOfReach(format!("cannot read {}: {error}", path.display()))),
        }
    }
}

/// Returns a property that is not from the file. Line 0 marks it, as for an `--override`.
fn unwritten(key: &str, value: &str) -> Property {
    Property { key: key.to_owned(), value: value.to_owned(), line: 0 }
}

/// Checks whether this node has `listener` itself, and lets its clients connect without asking who they are.
fn ignores_certificates(config: &Properties, listener: &PeerListener) -> bool {
    let mut own = config.get("listeners").unwrap_or_default().split(',').filter_map(|entry| entry.split_once("://"));
    let auth = config.get(&format!("{}ssl.client.auth", listener.prefix())).or_else(|| config.get("ssl.client.auth"));
    own.any(|(name, _)| name.trim().eq_ignore_ascii_case(&listener.name))
        && auth.is_none_or(|auth| trim(auth).eq_ignore_ascii_case("none"))
}
