//! Kafka's release, from the names of its jars.

use std::path::{Path, PathBuf};

use super::unit::list_by_suffix;
use crate::terms::KafkaVersion;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JarVersion {
    /// Apache Kafka's release.
    pub version: KafkaVersion,
    pub jar: String,
    /// The vendor's version, if it differs from Apache's.
    pub vendor_version: Option<String>,
}

/// Returns the release that a jar's name gives: `kafka_2.13-4.4.0.jar`, `kafka-server-4.4.0.jar`,
/// `kafka_2.13-7.9.1-ccs.jar` (Confluent Platform 7.9 is Apache 3.9), `kafka_2.13-3.7.1.redhat-00001.jar`.
pub fn version_of_jar_name(name: &str) -> Option<JarVersion> {
    let stem = name.strip_suffix(".jar")?;
    if ["-sources", "-javadoc", "-test", "-scaladoc", "-test-sources"].iter().any(|kind| stem.ends_with(kind)) {
        return None;
    }
    let version = match stem.strip_prefix("kafka_2.") {
        // Skip Scala's minor version.
        Some(rest) => rest.trim_start_matches(|c: char| c.is_ascii_digit()).strip_prefix('-')?,
        None => ["kafka-server-common-", "kafka-server-", "kafka-clients-"]
            .iter()
            .find_map(|prefix| stem.strip_prefix(prefix))?,
    };
    if !version.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let release: KafkaVersion = version.parse().ok()?;
    let vendor_version = if KafkaVersion::is_of_confluent(version) {
        Some(format!("Confluent Platform {version}"))
    } else {
        (version != release.to_string()).then(|| version.to_owned())
    };
    Some(JarVersion { version: release, jar: name.to_owned(), vendor_version })
}

/// Returns the release that a class path names. `resolve_dir` maps the dir of a `*` entry into the process's root.
pub(crate) fn version_of_class_path(class_path: &str, resolve_dir: &dyn Fn(&Path) -> PathBuf) -> Option<JarVersion> {
    let mut names = Vec::new();
    for entry in class_path.split(':').filter(|entry| !entry.is_empty()) {
        match entry.strip_suffix('*') {
            Some(dir) => names.extend(jar_names(&resolve_dir(Path::new(dir)))),
            None => names.extend(Path::new(entry).file_name().and_then(|name| name.to_str()).map(str::to_owned)),
        }
    }
    most_reliable_version(&names)
}

pub(crate) fn version_of_jar_dir(dir: &Path) -> Option<JarVersion> {
    most_reliable_version(&jar_names(dir))
}

/// Returns the names of the jars in `dir`; none if it cannot be listed.
fn jar_names(dir: &Path) -> Vec<String> {
    list_by_suffix(dir, ".jar").into_iter().map(|(name, _)| name).collect()
}

/// Prefers the broker's own jar to library jars, which a plugin may bring in another release.
fn most_reliable_version(names: &[String]) -> Option<JarVersion> {
    ["kafka_2.", "kafka-server-", "kafka-clients-"].iter().find_map(|prefix| {
        names.iter().filter(|name| name.starts_with(prefix)).find_map(|name| version_of_jar_name(name))
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn jars_of_apache_and_of_vendors_name_their_release() {
        for (name, version, vendor) in [
            ("kafka_2.13-4.4.0.jar", (4, 4, 0), None),
            ("kafka_2.12-3.9.1.jar", (3, 9, 1), None),
            ("kafka-server-4.1.2.jar", (4, 1, 2), None),
            ("kafka-clients-3.8.0.jar", (3, 8, 0), None),
            ("kafka_2.13-7.9.1-ccs.jar", (3, 9, 1), Some("Confluent Platform 7.9.1-ccs")),
            ("kafka_2.13-8.0.0-ce.jar", (4, 0, 0), Some("Confluent Platform 8.0.0-ce")),
            ("kafka_2.13-3.7.1.redhat-00001.jar", (3, 7, 1), Some("3.7.1.redhat-00001")),
            ("kafka_2.13-3.4.1.7.2.18.0-641.jar", (3, 4, 1), Some("3.4.1.7.2.18.0-641")),
        ] {
            let found = version_of_jar_name(name).unwrap_or_else(|| panic!("{name}"));
            let (major, minor, patch) = version;
            assert_eq!(found.version, KafkaVersion::new(major, minor, patch), "{name}");
            assert_eq!(found.vendor_version.as_deref(), vendor, "{name}");
        }
        for name in [
            "kafka_2.13-4.4.0-sources.jar",
            "kafka_2.13-4.4.0-test.jar",
            "kafka-streams-4.4.0.jar",
            "scala-library-2.13.15.jar",
            "kafka_2.13.jar",
            "kafka_2.13-4.4.0.jar.asc",
            "kafka-server-common.jar",
        ] {
            assert_eq!(version_of_jar_name(name), None, "{name}");
        }
    }

    #[test]
    fn the_broker_s_own_jar_counts_before_a_plugin_s() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["kafka_2.13-4.1.2.jar", "kafka-clients-4.1.2.jar", "readme.txt"] {
            fs::write(dir.path().join(name), "").unwrap();
        }
        let class_path = format!("/plugins/kafka-clients-2.8.0.jar:{}/*", dir.path().display());
        let found = version_of_class_path(&class_path, &Path::to_path_buf).unwrap();
        assert_eq!(found.version, KafkaVersion::new(4, 1, 2));
        assert_eq!(version_of_jar_dir(dir.path()), Some(found));
        assert_eq!(version_of_class_path("", &Path::to_path_buf), None);
    }
}
