//! Checks the keystores, truststores and JAAS entries of the broker's listeners, with the rights of the broker's user.
//!
//! Each fault has an effect, such as `KafkaExits` if Kafka would fail to start. `KafkaMayExit` means that the fault may
//! not apply at the next startup, and `NotCheckable` that krescue could not check the listener.

use std::path::Path;

use super::login::BrokerFiles;
use crate::client::{ListenerCheck, ListenerEffect, ListenerFault, SettingsOwner, TlsUse};
use crate::host::Host;
use crate::settings::broker_login::{ListenerRole, SecuredListener};

#[derive(Debug)]
pub(crate) struct FaultyListener {
    pub(crate) name: String,
    pub(crate) fault: ListenerFault,
    /// The key of the fault as the configuration spells it, and its line. An `--override` has line 0.
    pub(crate) setting: Option<(String, usize)>,
}

/// Returns the faults of all listeners with TLS or SASL. A fault that several of them share is returned once.
pub(crate) fn listener_faults(host: &Host, config: &Path) -> Vec<FaultyListener> {
    let listeners = SecuredListener::all_of(&host.candidate.broker);
    if listeners.is_empty() {
        return Vec::new();
    }
    // A derived configuration was rebuilt from a container's variables, so it may lack settings.
    let files = if host.launch.is_config_derived {
        Err("the container's entry script completes its settings".to_owned())
    } else {
        BrokerFiles::open(&host.launch, &host.candidate, config)
    };
    let mut all_faults: Vec<FaultyListener> = Vec::new();
    for listener in listeners {
        let mut faults = match &files {
            Ok(files) => check_listener(host, files, &listener),
            Err(cause) => vec![out_of_reach(&listener, cause.clone())],
        };
        soften_for_dynamic_settings(host, &listener, &mut faults);
        let is_same = |a: &ListenerFault, b: &ListenerFault| a.cause == b.cause && a.effect == b.effect;
        faults.retain(|new| !all_faults.iter().any(|earlier| is_same(&earlier.fault, &new.fault)));
        all_faults.extend(faults);
    }
    all_faults
}

/// Checks the TLS settings and each SASL mechanism of one listener. An unreadable file is a certain fault only if
/// krescue has read with exactly the broker's rights.
fn check_listener(host: &Host, files: &BrokerFiles, listener: &SecuredListener) -> Vec<FaultyListener> {
    let settings = match files.login_sources().listener_settings(listener) {
        Ok(settings) => settings,
        Err(cause) => return vec![out_of_reach(listener, cause)],
    };
    let mut properties = settings.values;
    properties.entries.extend(files.system_properties());
    let is_in_container = host.launch.is_in_container();
    let checker = ListenerCheck {
        name: &listener.name,
        settings: &properties,
        owner: &SettingsOwner::Broker { listener: listener.name.clone(), open: files.open_file.clone() },
        effect_if_denied: if files.has_brokers_rights {
            ListenerEffect::KafkaExits
        } else {
            ListenerEffect::NotCheckable
        },
        effect_if_missing: if is_in_container { ListenerEffect::NotCheckable } else { ListenerEffect::KafkaMayExit },
    };
    let tls_use = match listener.role {
        ListenerRole::RemoteController => TlsUse::Client,
        ListenerRole::Own => TlsUse::Server,
        ListenerRole::InterBroker => TlsUse::InterBroker,
    };

    let now = jiff::Timestamp::from_millisecond(host.context().now.0).unwrap_or_default();
    let tls_result = listener.has_tls.then(|| checker.check_tls(tls_use, now));
    let login_results = listener.sasl_mechanisms.iter().map(|mechanism| checker.check_login(mechanism));
    let faults = tls_result.into_iter().chain(login_results).filter_map(Result::err);
    faults
        .map(|mut fault| {
            // An entry script may write the configuration and the stores again at each start.
            if is_in_container && fault.effect == ListenerEffect::KafkaExits {
                fault.effect = ListenerEffect::KafkaMayExit;
            }
            let setting = settings.written_keys.get(&fault.key).cloned();
            FaultyListener { name: listener.name.clone(), fault, setting }
        })
        .collect()
}

/// Lowers the effect of `faults` if the listener has dynamic TLS or SASL settings, or if that is unknown. Settings from
/// `kafka-configs.sh` replace those of the file, so a fault of the file may not matter.
fn soften_for_dynamic_settings(host: &Host, listener: &SecuredListener, faults: &mut Vec<FaultyListener>) {
    // The metadata log of a running broker is read only if a fault depends on it.
    let has_fault = faults.iter().any(|faulty| faulty.fault.effect != ListenerEffect::NotCheckable);
    let topics = if has_fault { host.topics_with_log() } else { host.topics() };
    let prefix = listener.key_prefix();
    let is_of_listener = |key: &str| key.starts_with(&prefix) && (key.contains(".ssl.") || key.contains(".sasl."));
    let has_dynamic_settings =
        topics.image.as_ref().map(|image| image.broker_configs(host.node_id()).any(|(key, _)| is_of_listener(key)));
    if has_dynamic_settings == Some(false) {
        return;
    }
    // Without the cluster metadata, dynamic settings are possible but not certain.
    let is_certain = has_dynamic_settings.is_some();
    for faulty in faults.iter_mut() {
        faulty.fault.effect = match faulty.fault.effect {
            ListenerEffect::KafkaExits => ListenerEffect::KafkaMayExit,
            ListenerEffect::RefusesClients if is_certain => ListenerEffect::NotCheckable,
            other => other,
        };
    }
    if is_certain {
        faults.push(out_of_reach(listener, format!("the broker has dynamic settings for {}", listener.name)));
    }
}

fn out_of_reach(listener: &SecuredListener, cause: String) -> FaultyListener {
    let fault = ListenerFault { effect: ListenerEffect::NotCheckable, key: String::new(), cause };
    FaultyListener { name: listener.name.clone(), fault, setting: None }
}
