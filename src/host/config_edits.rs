//! Finds what was edited in `server.properties` since the running broker read it.
//!
//! The next startup will use those edits, so they can break a broker that works now.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::connection::{live_client, new_runtime};
use super::{BrokerCandidate, Host, HostBrokerState};
use crate::client::{Client, ConfigEntry, ConfigOrigin, ConfigResource, Recipient};
use crate::context::Context;
use crate::format::config_table::{ReleaseSettings, SettingDefinition, SettingType};
use crate::format::file_name::META_PROPERTIES;
use crate::format::properties::Properties;
use crate::observe::process::{file_identity, jvm_began_ms};
use crate::observe::{is_broker, log_dirs_in_use, path_under_root, read_small_text};

/// The start time of a process is rounded down by less than this, in ms.
const START_TIME_ERROR_MS: i64 = 2_000;

/// How the file compares with the running broker.
#[derive(Debug, Clone)]
pub(crate) enum ConfigEdits {
    /// No broker runs, or the file is older than the broker.
    Unchanged,
    /// The file is newer than the broker, which did not report its settings.
    Unknown,
    /// The file is newer than the broker, which reported its settings.
    Compared {
        edits: Vec<ConfigEdit>,
        /// The static settings that the broker runs with.
        in_effect: BTreeMap<String, String>,
    },
}

/// A setting that the next startup changes.
#[derive(Debug, Clone)]
pub(crate) struct ConfigEdit {
    pub(crate) key: &'static str,
    pub(crate) kind: SettingType,
    pub(crate) file_value: Option<String>,
    pub(crate) running_value: Option<String>,
}

/// Returns the log dirs that the running broker uses although its configuration no longer names them. There are none if
/// `--log-dirs` has replaced the configured ones, or if the process that holds the locks is not Kafka.
pub(crate) fn dropped_log_dirs(candidate: &BrokerCandidate, broker_state: &HostBrokerState) -> Vec<PathBuf> {
    let proc = Path::new("/proc");
    let broker = &candidate.broker;
    let Some(pid) = broker_state.pid().filter(|pid| candidate.has_configured_log_dirs() && is_broker(proc, *pid))
    else {
        return Vec::new();
    };
    let mut dirs_in_use = log_dirs_in_use(proc, pid);
    dirs_in_use.retain(|dir| {
        // In a container, the log dir has another path.
        let on_host = path_under_root(&proc.join(format!("{pid}/root")), dir);
        broker.log_and_metadata_dirs().all(|configured_dir| configured_dir != dir)
            && on_host.join(META_PROPERTIES).exists()
            && broker
                .log_and_metadata_dirs()
                .all(|configured_dir| file_identity(configured_dir) != file_identity(&on_host))
    });
    dirs_in_use
}

/// Compares the file with the running broker. Returns `None` if no broker runs, or if the file has not changed since
/// the broker started. The broker is not queried in that case.
pub(super) fn compare_if_edited(context: &Context, host: &Host) -> Option<ConfigEdits> {
    let path = host.candidate.broker.path.as_ref()?;
    let pid = host.broker_state.pid().filter(|pid| is_broker(Path::new("/proc"), *pid))?;
    let stat = path.metadata().ok().filter(std::fs::Metadata::is_file)?;
    let started_ms = jvm_began_ms(pid)?;
    let is_after_start = |seconds: i64| seconds.saturating_mul(1000) >= started_ms + START_TIME_ERROR_MS;
    // A link on the way may have been pointed at an older file. The links in /proc have no meaningful time.
    let links = path
        .ancestors()
        .filter(|ancestor| !ancestor.starts_with("/proc"))
        .filter_map(|ancestor| ancestor.symlink_metadata().ok())
        .filter(std::fs::Metadata::is_symlink);
    // The mtime proves nothing: a rename keeps it, and so do many tools that deploy files.
    let is_changed = links.chain([stat]).any(|stat| is_after_start(stat.ctime()));
    is_changed.then(|| compare_with_broker(context, host, path).unwrap_or(ConfigEdits::Unknown))
}

/// Asks the broker for its settings, and lists the static ones that differ from the file plus its `--override` values.
/// Returns `None` if the file cannot be read or the broker does not answer.
fn compare_with_broker(context: &Context, host: &Host, path: &Path) -> Option<ConfigEdits> {
    let file = Properties::parse(read_small_text(path).ok()?.as_bytes()).ok()?;
    let file = file.entries.into_iter().map(|property| (property.key, property.value.trim().to_owned()));
    // This starts as the settings of the file. The loop below puts the running value in place of each edited one.
    let mut in_effect: BTreeMap<_, _> = file.chain(host.launch.overrides.iter().cloned()).collect();
    let live = live_client(context, Ok(host.candidate.clone())).ok()?;
    let id = host.identity.node_id.or(live.node_id)?;
    // The caller may be inside a runtime.
    let ask = move || new_runtime().ok()?.block_on(broker_settings(&live.client, id));
    let reported = std::thread::Builder::new().spawn(ask).ok()?.join().ok()??;
    let mut edits = Vec::new();
    for (&key, definition) in ReleaseSettings::nearest(host.version.version).keys() {
        // A dynamic config hides the static value.
        let is_static =
            |entry: &&ConfigEntry| matches!(entry.origin, ConfigOrigin::ServerProperties | ConfigOrigin::Default);
        let Some(entry) = reported.get(key).filter(is_static) else {
            continue;
        };
        let file_value = in_effect.get(key).cloned();
        if !differs(key, definition, file_value.as_deref(), entry) {
            continue;
        }
        let running_value = entry.value.clone();
        if entry.origin == ConfigOrigin::ServerProperties
            && let Some(value) = &running_value
        {
            in_effect.insert(key.to_owned(), value.clone());
        } else {
            in_effect.remove(key);
        }
        // Only a config provider knows what such a value stands for.
        if !file_value.as_ref().is_some_and(|text| text.contains("${")) {
            edits.push(ConfigEdit { key, kind: definition.kind, file_value, running_value });
        }
    }
    Some(ConfigEdits::Compared { edits, in_effect })
}

/// Asks broker `id` for all its settings. Returns `None` if it does not answer, or may belong to another cluster.
pub(crate) async fn broker_settings(client: &Client, id: i32) -> Option<BTreeMap<String, ConfigEntry>> {
    // A request for no topics gives the client the brokers' addresses. Below, the empty key list means all settings.
    client.metadata(Some(&[])).await.ok()?;
    let resources = [ConfigResource::Broker(id)];
    let mut answers = client.describe_configs(Recipient::Broker(id), &resources, &[]).await.ok()?;
    let settings = answers.pop_first()?.1.ok()?;
    client.why_unconfirmed().is_none().then_some(settings)
}

/// Checks whether the value `in_file` differs from the running broker's `entry`. Case, list order and the spelling of
/// numbers are ignored. A password never differs, because Kafka does not report it.
fn differs(key: &str, definition: &SettingDefinition, in_file: Option<&str>, entry: &ConfigEntry) -> bool {
    if definition.kind == SettingType::Password {
        return false;
    }
    let canonical = |text: &str| -> BTreeSet<String> {
        let items = text.split(',').map(str::trim).filter(|part| !part.is_empty());
        items
            .map(|part| part.parse::<f64>().map_or_else(|_| part.to_lowercase(), |number| number.to_string()))
            .collect()
    };
    let differs_from_running = |value: Option<&str>| {
        canonical(value.unwrap_or_default()) != canonical(entry.value.as_deref().unwrap_or_default())
    };
    if in_file.is_some() {
        return differs_from_running(in_file);
    }
    // The file lacks the key, which need not be an edit: Kafka reports a key as static if the file sets a synonym,
    // and it copies one id to the other.
    let was_in_file = entry.origin == ConfigOrigin::ServerProperties && entry.value.is_some();
    was_in_file && !matches!(key, "broker.id" | "node.id") && differs_from_running(definition.default)
}
