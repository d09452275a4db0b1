//! Reads a broker's client listeners and the `--command-config` file.

use std::path::Path;

use super::input::{decode_properties, read_required_file};
use super::provider::{self, ConfigProviders, own_env_variable};
use super::{BrokerConfig, SettingSource, SettingsError};
use crate::format::properties::Properties;

/// The beginnings of the client keys that krescue uses. A provider in any other key does not matter.
const USED_KEY_PREFIXES: [&str; 7] = [
    "bootstrap.servers",
    "client.id",
    "request.timeout.ms",
    "sasl.",
    "security.protocol",
    "socket.connection.setup.timeout.ms",
    "ssl.",
];

/// A broker listener that accepts client connections.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BrokerListener {
    /// The listener name, in upper case.
    pub name: String,
    /// `PLAINTEXT`, `SSL`, `SASL_PLAINTEXT` or `SASL_SSL`.
    pub protocol: String,
    /// The advertised addresses followed by the bound address, as `HOST:PORT`.
    pub addresses: Vec<String>,
}

/// Reads a client configuration (`--command-config`), and resolves the config providers of its connection settings.
///
/// Fails if the file is missing, unreadable or not a valid properties file, or if a provider has no value.
pub(crate) fn read_client_properties(path: &Path) -> Result<Properties, SettingsError> {
    let file = decode_properties(path, &read_required_file(path)?)?;
    resolve_client_properties(&file, &file, path)
}

/// Resolves the connection settings of `client` with the providers that `file` declares. `path` names it in errors.
pub(crate) fn resolve_client_properties(
    client: &Properties,
    file: &Properties,
    path: &Path,
) -> Result<Properties, SettingsError> {
    let providers = ConfigProviders {
        get_setting: &|key| file.get(key).map(str::to_owned),
        get_variable: &own_env_variable,
        cwd: Some(Path::new(".")),
        read_file: &provider::read_regular_file,
    };
    let mut resolved = client.clone();
    let mut resolved_keys = std::collections::BTreeSet::new();
    // Only the last value of a key counts.
    for entry in resolved.entries.iter_mut().rev() {
        let is_used = USED_KEY_PREFIXES.iter().any(|prefix| entry.key.starts_with(prefix));
        if is_used && resolved_keys.insert(entry.key.clone()) {
            let origin = SettingSource::File { path: path.to_owned(), key: entry.key.clone(), line: entry.line };
            entry.value = providers.resolve(&entry.key, &entry.value, &origin)?;
        }
    }
    Ok(resolved)
}

impl BrokerListener {
    /// Returns the client listeners that are in effect: `--override` on the broker's command line wins over its file.
    pub(crate) fn for_clients(broker: &BrokerConfig) -> Vec<Self> {
        let name_and_address = |entry: &str| {
            let (name, address) = entry.split_once("://")?;
            Some((name.to_ascii_uppercase(), address.to_owned()))
        };
        let controllers: Vec<_> =
            broker.setting_list("controller.listener.names").iter().map(|name| name.to_ascii_uppercase()).collect();
        let protocols = broker.setting("listener.security.protocol.map").unwrap_or_default();
        let protocol = |name: &str| mapped_protocol(protocols, name).unwrap_or_else(|| name.to_owned());
        let advertised: Vec<_> =
            broker.setting_list("advertised.listeners").into_iter().filter_map(name_and_address).collect();
        let mut bound = broker.setting_list("listeners");
        if bound.is_empty() {
            // This is Kafka's default.
            bound.push("PLAINTEXT://:9092");
        }
        bound
            .into_iter()
            .filter_map(name_and_address)
            .filter(|(name, _)| !controllers.contains(name))
            .map(|(name, address)| {
                let announced = advertised.iter().filter(|(other, _)| *other == name);
                let mut addresses: Vec<_> = announced.map(|(_, address)| address.clone()).collect();
                let local = local_address(&address);
                if !addresses.contains(&local) {
                    addresses.push(local);
                }
                Self { protocol: protocol(&name), name, addresses }
            })
            .collect()
    }
}

/// Returns the protocol, in upper case, that the value of `listener.security.protocol.map` gives to a listener.
pub(super) fn mapped_protocol(map: &str, listener: &str) -> Option<String> {
    let mut pairs = map.split(',').filter_map(|pair| pair.split_once(':'));
    let (_, protocol) = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case(listener))?;
    Some(protocol.trim().to_ascii_uppercase())
}

/// Returns the address at which the local host reaches a listener bound to `address`.
fn local_address(address: &str) -> String {
    match address.rsplit_once(':') {
        Some(("" | "0.0.0.0", port)) => format!("127.0.0.1:{port}"),
        Some(("[::]", port)) => format!("[::1]:{port}"),
        _ => address.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Sourced;

    fn of(text: &str) -> Vec<(String, String, Vec<String>)> {
        let properties = Properties::parse(text.as_bytes()).unwrap();
        let mut broker = BrokerConfig::default_with_log_dirs(Sourced::new(Vec::new(), SettingSource::Default));
        broker.properties.extend(properties.entries.into_iter().map(|property| (property.key, property.value)));
        let all = BrokerListener::for_clients(&broker).into_iter();
        all.map(|listener| (listener.name, listener.protocol, listener.addresses)).collect()
    }

    fn one(name: &str, protocol: &str, addresses: &[&str]) -> (String, String, Vec<String>) {
        let addresses = addresses.iter().map(|address| (*address).to_owned()).collect();
        (name.to_owned(), protocol.to_owned(), addresses)
    }

    #[test]
    fn listeners_for_clients_are_found() {
        assert_eq!(of(""), [one("PLAINTEXT", "PLAINTEXT", &["127.0.0.1:9092"])]);
        let text = "listeners=IN://0.0.0.0:9092,OUT://:9093,CTL://:9094\ncontroller.listener.names=CTL\n\
            advertised.listeners=IN://kafka-1:9092\nlistener.security.protocol.map=IN:PLAINTEXT, OUT:SASL_SSL,CTL:PLAINTEXT\n";
        assert_eq!(
            of(text),
            [one("IN", "PLAINTEXT", &["kafka-1:9092", "127.0.0.1:9092"]), one("OUT", "SASL_SSL", &["127.0.0.1:9093"]),]
        );
    }
}
