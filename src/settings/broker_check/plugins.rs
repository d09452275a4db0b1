//! Checks that the Java classes which `server.properties` names, such as an authorizer, are in Kafka or in its jars.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use super::roles::NodeRole;
use super::value::is_class_name;
use super::{CheckedConfig, ConfigIssueKind};
use crate::format::config_table::SettingType;

const AUTHORIZER: &str = "authorizer.class.name";
const ZOOKEEPER_AUTHORIZER: &str = "kafka.security.authorizer.AclAuthorizer";
const USE_KRAFT_AUTHORIZER: &str = "Set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer, and list \
    the principals of the brokers and controllers in super.users.";

/// The keys that name classes although their type is a string or a list.
const KEYS_WITH_CLASS_NAMES: [&str; 7] = [
    AUTHORIZER,
    "replica.selector.class",
    "metric.reporters",
    "kafka.metrics.reporters",
    "group.consumer.assignors",
    "group.share.assignors",
    "group.streams.assignors",
];

/// The bytes at the end of a jar that are searched for a class. A jar lists its files there.
const JAR_TAIL_BYTES: u64 = 4 << 20;

pub(super) fn check(config: &mut CheckedConfig, jar_dirs: &[PathBuf]) {
    check_zookeeper_authorizer(config);
    let definitions = config.release.keys();
    let mut keys = config.keys_with_prefix("");
    let providers = config.list("config.providers").unwrap_or_default();
    keys.retain(|key| match definitions.get(key.as_str()) {
        Some(definition) => definition.kind == SettingType::Class || KEYS_WITH_CLASS_NAMES.contains(&key.as_str()),
        None => providers.iter().any(|name| *key == format!("config.providers.{name}.class")),
    });
    for key in keys {
        let default = definitions.get(key.as_str()).and_then(|key| key.default);
        let is_default = |name: &str| default.unwrap_or_default().split(',').any(|class| class == name);
        let mut names = config.list(&key).unwrap_or_default();
        names.retain(|name| !is_default(name) && !config.release.has_plugin(name));
        if !names.iter().all(|name| is_class_name(name)) {
            config.reject_expecting(&key, "the name of a Java class");
        } else if let Some(name) = names.iter().find(|name| !is_in_jars(name, jar_dirs)) {
            report_missing(config, &key, name);
        }
    }
}

/// Rejects the authorizer of ZooKeeper mode on a KRaft node that has no ZooKeeper to connect it to.
fn check_zookeeper_authorizer(config: &mut CheckedConfig) {
    let has_value = |key: &str, value: &str| config.value(key).is_some_and(|text| text == value);
    if has_value(AUTHORIZER, ZOOKEEPER_AUTHORIZER)
        && has_value("zookeeper.connect", "")
        && has_value("authorizer.zookeeper.url", "")
        && config.release.has_plugin(ZOOKEEPER_AUTHORIZER)
        && NodeRole::from_config(config).is_some_and(|role| role != NodeRole::ZooKeeperBroker)
    {
        let text = format!("{} needs ZooKeeper, but this node is in KRaft mode.", config.describe(AUTHORIZER));
        config.reject(AUTHORIZER, text, USE_KRAFT_AUTHORIZER);
    }
}

/// Reports a class that was not found. The broker's class path may have more jars, so this is never certain.
fn report_missing(config: &mut CheckedConfig, key: &str, class: &str) {
    let is_of_kafka = class.starts_with("kafka.") || class.starts_with("org.apache.kafka.");
    let (kind, detail) = if is_of_kafka || !class.contains('.') {
        (ConfigIssueKind::Suspicious, format!("that Kafka {} does not have", config.release))
    } else {
        (ConfigIssueKind::Unverified, "that krescue did not find".to_owned())
    };
    let text = format!(
        "{} names a class {detail}. The broker starts only if the class is on its class path.",
        config.describe(key)
    );
    let next = match class {
        ZOOKEEPER_AUTHORIZER => USE_KRAFT_AUTHORIZER,
        _ => "Check the spelling, and that the jar with the class is installed.",
    };
    config.report(kind, key, text, next);
}

fn is_in_jars(class: &str, jar_dirs: &[PathBuf]) -> bool {
    let entry = format!("{}.class", class.replace('.', "/"));
    let files = jar_dirs.iter().filter_map(|dir| fs::read_dir(dir).ok());
    let mut files = files.flatten().flatten().map(|file| file.path());
    files.any(|path| {
        let is_jar = path.extension().is_some_and(|extension| extension == "jar") && path.is_file();
        let lists_class = |tail: Vec<u8>| memchr::memmem::find(&tail, entry.as_bytes()).is_some();
        is_jar && read_tail(&path).is_some_and(lists_class)
    })
}

fn read_tail(path: &Path) -> Option<Vec<u8>> {
    let file = File::open(path).ok()?;
    let len = file.metadata().ok()?.len();
    let mut tail = vec![0; usize::try_from(len.min(JAR_TAIL_BYTES)).ok()?];
    file.read_exact_at(&mut tail, len.saturating_sub(JAR_TAIL_BYTES)).ok()?;
    Some(tail)
}
