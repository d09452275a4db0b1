//! Chooses the Kafka version that a plan is made for, and records how certain it is.

use super::Candidate;
use super::identity::read_meta;
use crate::format::meta_properties::MetaPropertiesVersion;
use crate::plan::version_source::guessed;
use crate::settings::Settings;
use crate::terms::KafkaVersion;

/// How a Kafka version was determined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VersionBasis {
    /// The operator gave it with `--kafka-version`.
    Given,
    /// It was read from the names of the broker's jars.
    Detected,
    /// It is a guess. A plan that depends on the version can be shown but not applied.
    Assumed,
}

/// A Kafka version and its origin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VersionChoice {
    /// The version whose behavior krescue predicts.
    pub version: KafkaVersion,
    /// Where the version came from, as text for people.
    pub source: String,
    /// Whether the version was given, detected or assumed.
    pub basis: VersionBasis,
}

impl VersionChoice {
    pub(crate) fn is_guess(&self) -> bool {
        self.basis == VersionBasis::Assumed
    }
}

/// The oldest level of `metadata.version` that brokers from 4.0 on read (3.3-IV3).
const OLDEST_OF_4: i16 = 7;
/// The last Kafka version with ZooKeeper mode.
const NEWEST_OF_3: KafkaVersion = KafkaVersion::new(3, 9, 0);

/// Chooses the Kafka version. The sources are, in this order: `--kafka-version`, the jars of the process or the unit,
/// `metadata.version`, and the newest version that krescue knows.
pub(crate) fn choose_version(
    settings: &Settings,
    candidate: &Candidate,
    metadata_version: Option<i16>,
) -> VersionChoice {
    if let Some(given) = &settings.kafka_version {
        return VersionChoice { version: given.value, source: given.source.to_string(), basis: VersionBasis::Given };
    }
    if let Some((jar, place)) = &candidate.jar {
        let vendor = jar.vendor.as_ref().map(|vendor| format!(", {vendor}"));
        return VersionChoice {
            version: jar.version,
            source: format!("{} {place}{}", jar.jar, vendor.unwrap_or_default()),
            basis: VersionBasis::Detected,
        };
    }
    match metadata_version {
        Some(level) => by_level(level),
        None if uses_zookeeper(candidate) => VersionChoice {
            version: NEWEST_OF_3,
            source: guessed("newest known with ZooKeeper mode"),
            basis: VersionBasis::Assumed,
        },
        None => VersionChoice {
            version: KafkaVersion::NEWEST_KNOWN,
            source: guessed("newest known"),
            basis: VersionBasis::Assumed,
        },
    }
}

/// Returns whether the broker is in ZooKeeper mode, by its configuration or else by the `meta.properties` of its log dirs.
pub(super) fn uses_zookeeper(candidate: &Candidate) -> bool {
    let broker = &candidate.broker;
    if broker.path.is_some() {
        return broker.uses_zookeeper();
    }
    let versions: Vec<MetaPropertiesVersion> = (broker.log_dirs.value.iter())
        .filter_map(|dir| read_meta(dir))
        // An empty file parses as version 0 without a node id.
        .filter(|meta| meta.node_id.is_some())
        .map(|meta| meta.version)
        .collect();
    !versions.is_empty() && !versions.contains(&MetaPropertiesVersion::V1)
}

/// Returns the newest version that reads `level`. It is a guess, because several versions do.
fn by_level(level: i16) -> VersionChoice {
    let version = if level < OLDEST_OF_4 { NEWEST_OF_3 } else { KafkaVersion::NEWEST_KNOWN };
    VersionChoice {
        version,
        source: guessed(&format!("newest known that reads metadata.version level {level}")),
        basis: VersionBasis::Assumed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_metadata_version_is_a_guess() {
        assert_eq!(by_level(21).version, KafkaVersion::NEWEST_KNOWN);
        assert_eq!(by_level(21).basis, VersionBasis::Assumed);
        assert_eq!(by_level(4).version, KafkaVersion::new(3, 9, 0));
    }
}
