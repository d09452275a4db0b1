//! Checks the keystores, truststores and JAAS entries of the broker's listeners, with the rights of the broker's user.
//!
//! Each fault has an effect, such as `Exits` if Kafka would fail to start. `Unconfirmed` means that the fault may not
//! apply at the next startup, and `OutOfReach` that krescue could not check the listener.

use std::path::Path;

use super::login::BrokerFiles;
use crate::client::{Listener, ListenerEffect, ListenerFault, SettingsOwner, TlsUse};
use crate::host::Host;
use crate::settings::broker_login::{ListenerRole, SecuredListener};

/// A fault, and the listener that has it.
#[derive(Debug)]
pub(crate) struct FaultyListener {
    pub(crate) name: String,
    pub(crate) fault: ListenerFault,
    /// The key of the fault as the configuration spells it, and its line. An `--override` has line 0.
    pub(crate) setting: Option<(String, usize)>,
}

/// Returns the faults of all listeners with TLS or SASL. A fault that several of them share is returned once.
pub(crate) fn listener_faults(host: &Host, config: &Path) -> Vec<FaultyListener> {
    let listeners = SecuredListener::all(&host.candidate.broker);
    if listeners.is_empty() {
        return Vec::new();
    }
    let files = if host.launch.is_config_derived {
        Err("the container's entry script completes its settings".to_owned())
    } else {
        BrokerFiles::open(&host.launch, &host.candidate, config)
    };
    let mut found: Vec<FaultyListener> = Vec::new();
    for listener in listeners {
        let mut faults = match &files {
            Ok(files) => check(host, files, &listener),
            Err(cause) => vec![out_of_reach(&listener, cause.clone())],
        };
        consider_dynamic_settings(host, &listener, &mut faults);
        faults.retain(|new| {
            found.iter().all(|known| (&known.fault.cause, known.fault.effect) != (&new.fault.cause, new.fault.effect))
        });
        found.extend(faults);
    }
    found
}

/// Checks the TLS settings and each SASL mechanism of one listener. An unreadable file is a certain fault only if
/// krescue has read with exactly the broker's rights.
fn check(host: &Host, files: &BrokerFiles, listener: &SecuredListener) -> Vec<FaultyListener> {
    let settings = match files.sources().listener_settings(listener) {
        Ok(settings) => settings,
        Err(cause) => return vec![out_of_reach(listener, cause)],
    };
    let mut properties = settings.values;
    properties.entries.extend(files.system_properties());
    let is_in_container = host.launch.is_in_container();
    let checked = Listener {
        name: &listener.name,
        settings: &properties,
        owner: &SettingsOwner::Broker { listener: listener.name.clone(), open: files.open.clone() },
        if_denied: if files.has_brokers_rights { ListenerEffect::Exits } else { ListenerEffect::OutOfReach },
        if_missing: if is_in_container { ListenerEffect::OutOfReach } else { ListenerEffect::Unconfirmed },
    };
    let usage = match listener.role {
        ListenerRole::OfControllers => TlsUse::Client,
        ListenerRole::Own => TlsUse::Server,
        ListenerRole::InterBroker => TlsUse::InterBroker,
    };

    let now = jiff::Timestamp::from_millisecond(host.context().now.0).unwrap_or_default();
    let of_tls = listener.has_tls.then(|| checked.check_tls(usage, now));
    let of_logins = listener.mechanisms.iter().map(|mechanism| checked.check_login(mechanism));
    let faults = of_tls.into_iter().chain(of_logins).filter_map(Result::err);
    faults
        .map(|mut fault| {
            // An entry script may write the configuration and the stores again at each start.
            if is_in_container && fault.effect == ListenerEffect::Exits {
                fault.effect = ListenerEffect::Unconfirmed;
            }
            let setting = settings.origins.get(&fault.key).cloned();
            FaultyListener { name: listener.name.clone(), fault, setting }
        })
        .collect()
}

/// Lowers the effect of `faults` if the listener has dynamic TLS or SASL settings, or if that is unknown. Settings from
/// `kafka-configs.sh` replace those of the file, so a fault of the file may not matter.
fn consider_dynamic_settings(host: &Host, listener: &SecuredListener, faults: &mut Vec<FaultyListener>) {
    // The metadata log of a running broker is read only if a fault depends on it.
    let has_fault = faults.iter().any(|known| known.fault.effect != ListenerEffect::OutOfReach);
    let topics = if has_fault { host.current_topics() } else { host.topics() };
    let prefix = listener.prefix();
    let is_of_listener = |key: &str| key.starts_with(&prefix) && (key.contains(".ssl.") || key.contains(".sasl."));
    let is_replaced =
        topics.image.as_ref().map(|image| image.broker_configs(host.node_id()).any(|(key, _)| is_of_listener(key)));
    if is_replaced == Some(false) {
        return;
    }
    for known in faults.iter_mut() {
        known.fault.effect = match known.fault.effect {
            ListenerEffect::Exits => ListenerEffect::Unconfirmed,
            ListenerEffect::RefusesClients if is_replaced.is_some() => ListenerEffect::OutOfReach,
            other => other,
        };
    }
    if is_replaced.is_some() {
        faults.push(out_of_reach(listener, format!("the broker has dynamic settings for {}", listener.name)));
    }
}

fn out_of_reach(listener: &SecuredListener, cause: String) -> FaultyListener {
    let fault = ListenerFault { effect: ListenerEffect::OutOfReach, key: String::new(), cause };
    FaultyListener { name: listener.name.clone(), fault, setting: None }
}
