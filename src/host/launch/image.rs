//! Finds the configuration of a container in which no broker is running.
//!
//! The common images write it from their variables at each start. A pod loses that file with its container, and a start
//! script may fail before the file is complete or current. The configuration is then derived from the variables again.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::Launch;
use super::files::ContainerFiles;
use crate::format::config_table::ReleaseSettings;
use crate::format::properties::{Properties, Property};
use crate::host::pod::spec::variables_after_command;
use crate::observe::{ScriptStarts, read_small_text};
use crate::settings::input::set_input_in_memory;

/// The configurations that the Confluent, Strimzi, Bitnami and Apache images generate, and the one that Strimzi mounts.
const GENERATED_CONFIGS: [&str; 6] = [
    "/etc/kafka/kafka.properties",
    "/tmp/strimzi.properties",
    "/opt/bitnami/kafka/config/server.properties",
    "/opt/bitnami/kafka/config/kraft/server.properties",
    "/opt/kafka/config/server.properties",
    "/opt/kafka/custom-config/server.config",
];
/// The settings that a command often computes from the pod's name. No plan depends on them.
const COMPUTED_KEYS: [&str; 4] = ["node.id", "broker.id", "broker.rack", "advertised.listeners"];

/// How an image makes its configuration.
struct ImageLayout {
    start_script: &'static str,
    /// The start of the names of the variables that become settings, as `KAFKA_` in `KAFKA_LOG_DIRS`.
    prefix: &'static str,
    /// A file of the operator that is used in place of the variables.
    replacement: Option<&'static str>,
    /// The file to which the variables are added.
    base: Option<&'static str>,
    log_dirs: Option<&'static str>,
}

const LAYOUTS: [ImageLayout; 3] = [
    ImageLayout {
        start_script: "/etc/kafka/docker/run",
        prefix: "KAFKA_",
        replacement: None,
        base: Some("/mnt/shared/config/server.properties"),
        log_dirs: None,
    },
    ImageLayout {
        start_script: "/etc/confluent/docker/run",
        prefix: "KAFKA_",
        replacement: None,
        base: None,
        log_dirs: Some("/var/lib/kafka/data"),
    },
    ImageLayout {
        start_script: "/opt/bitnami/scripts/kafka/run.sh",
        prefix: "KAFKA_CFG_",
        replacement: Some("/bitnami/kafka/config/server.properties"),
        base: None,
        log_dirs: Some("/bitnami/kafka/data"),
    },
];

/// Returns the Kafka setting that a variable stands for. In its name, `_` is a dot, `__` is `_` and `___` is `-`.
pub(super) fn setting_of_variable(variable: &str, prefix: &str) -> Option<String> {
    let key = variable.strip_prefix(prefix)?.to_lowercase().replace('_', ".").replace("...", "-").replace("..", "_");
    let is_known = ["listener.name.", "config.providers"].iter().any(|known_prefix| key.starts_with(known_prefix))
        || ReleaseSettings::all().any(|release| release.keys().contains_key(key.as_str()));
    is_known.then_some(key)
}

/// A container in which no broker is running.
pub(super) struct IdleContainer {
    pub(super) files: ContainerFiles,
    /// The host directory of the container's writable layer. It is `None` for a pod, which loses it at a stop.
    pub(super) writable_layer: Option<PathBuf>,
    pub(super) command: Vec<String>,
    pub(super) variables: BTreeMap<String, String>,
    /// The path that stands for a derived configuration. No file has it, because the variables may hold passwords.
    pub(super) derived_path: PathBuf,
}

impl IdleContainer {
    /// Returns how the container starts its broker (a `Launch`). The configuration is the empty path if it is unknown.
    pub(super) fn into_launch(self, found_by: String) -> Launch {
        // If the command runs Kafka's own start script, it names the file. Otherwise the image's script decides.
        let start = ScriptStarts::start_in_container(&self.command, &self.variables);
        let start =
            start.and_then(|command| Some((self.find_file(command.config.as_ref()?)?, command.overrides, command.cwd)));
        let (config, overrides, cwd) =
            start.unwrap_or_else(|| (self.image_config().unwrap_or_default(), Vec::new(), None));
        let mut launch = Launch {
            overrides,
            is_config_derived: config == self.derived_path,
            variables: self.variables,
            ..Launch::of_config(found_by, &config, cwd)
        };
        launch.add_jars(self.files.jar_dirs(), super::jar_location_text);
        Launch { container_files: Some(self.files), ..launch }
    }

    fn find_file(&self, path: impl AsRef<Path>) -> Option<PathBuf> {
        Some(self.files.on_host(path.as_ref())).filter(|file| file.is_file())
    }

    /// Returns the configuration that the image's start script gives to Kafka.
    ///
    /// A generated file is used if it has every key that the operator has set, and is not older than the operator's
    /// mounted file. Otherwise the settings are derived from the variables, and kept in memory under `derived_path`.
    fn image_config(&self) -> Option<PathBuf> {
        // Only a file that is mounted or that the container wrote counts. One that came with the image is a sample.
        let is_own = |file: &PathBuf| {
            self.files.is_in_mount(file) || self.writable_layer.as_ref().is_some_and(|top| file.starts_with(top))
        };
        let generated = GENERATED_CONFIGS.iter().filter_map(|config| self.find_file(config)).find(is_own);
        // A configuration that is mounted as a single file is used as it is.
        let is_final = self.files.mounts.iter().any(|(_, host)| Some(host) == generated.as_ref());
        let Some(layout) = LAYOUTS.iter().find(|layout| !is_final && self.find_file(layout.start_script).is_some())
        else {
            return generated;
        };
        let Some(settings) = self.operator_settings(layout) else {
            return generated;
        };
        let modified = |file: &Path| file.metadata().and_then(|stat| stat.modified()).ok();
        let edited_at = self.mounted_config(layout).and_then(|config| modified(&config));
        let has_all_keys = |file: Properties| settings.keys().all(|key| file.get(key).is_some());
        let current = generated.as_deref().filter(|file| modified(file) >= edited_at);
        if current.and_then(read_properties).is_some_and(has_all_keys) {
            return generated;
        }
        let derived = with_image_defaults(settings, layout);
        set_input_in_memory(&self.derived_path, derived.encode("derived from the container's variables"));
        Some(self.derived_path.clone())
    }

    fn mounted_config(&self, layout: &ImageLayout) -> Option<PathBuf> {
        self.find_file(layout.replacement.or(layout.base)?)
    }

    /// Returns what the operator has set, or `None` if that is too little for a broker or the command may change it.
    fn operator_settings(&self, layout: &ImageLayout) -> Option<BTreeMap<String, String>> {
        let mounted = self.mounted_config(layout);
        let uses_variables = mounted.is_none() || layout.replacement.is_none();
        let base = mounted.map_or(Some(Properties::default()), |file| read_properties(&file))?;
        let mut settings: BTreeMap<_, _> =
            base.entries.into_iter().map(|property| (property.key, property.value)).collect();
        // This is `None` if the command is not understood. A single value is `None` if the shell computes it.
        let variables = variables_after_command(&self.command, &self.variables)?;
        if uses_variables {
            for (name, value) in variables {
                let Some(key) = setting_of_variable(&name, layout.prefix) else { continue };
                match value {
                    Some(value) => settings.insert(key, value),
                    None if COMPUTED_KEYS.contains(&key.as_str()) => settings.remove(&key),
                    None => return None,
                };
            }
        }
        ["process.roles", "zookeeper.connect"].iter().any(|key| settings.contains_key(*key)).then_some(settings)
    }
}

fn read_properties(file: &Path) -> Option<Properties> {
    Properties::parse(read_small_text(file).ok()?.as_bytes()).ok()
}

/// Adds the image's defaults for the log dirs and the listeners.
fn with_image_defaults(mut settings: BTreeMap<String, String>, layout: &ImageLayout) -> Properties {
    if let Some(dirs) = layout.log_dirs {
        settings.entry("log.dirs".to_owned()).or_insert_with(|| dirs.to_owned());
    }
    if let Some(advertised) = settings.get("advertised.listeners") {
        let bound =
            |listener: &str| Some(format!("{}://:{}", listener.split_once("://")?.0, listener.rsplit_once(':')?.1));
        let listeners = advertised.split(',').filter_map(bound).collect::<Vec<_>>().join(",");
        settings.entry("listeners".to_owned()).or_insert(listeners);
    }
    Properties { entries: settings.into_iter().map(|(key, value)| Property { key, value, line: 0 }).collect() }
}
