//! Chooses the Kafka version whose recovery krescue simulates, and records how certain that version is.
//!
//! If the broker's jars are gone, krescue looks for the release that wrote the log dirs. A recovery by the rules of
//! that release leaves what the broker itself could have left, so a later release reads it too.

use std::path::Path;

use super::BrokerCandidate;
use super::identity::read_meta;
use super::launch::{Launch, docker_data_root, image_versions};
use crate::format::meta_properties::MetaPropertiesVersion;
use crate::log::FindingCode;
use crate::metadata::release_support::release_with_highest_level;
use crate::observe::server_log::LastRun;
use crate::plan::RecoveryPlan;
use crate::plan::version_source::source_of_guess;
use crate::settings::Settings;
use crate::terms::KafkaVersion;

/// The oldest level of `metadata.version` that brokers from 4.0 on read (3.3-IV3).
const MIN_LEVEL_FOR_KAFKA_4: i16 = 7;
const LAST_WITH_ZOOKEEPER: KafkaVersion = KafkaVersion::new(3, 9, 0);

/// The kinds of damage whose recovery differs between patch releases of one series, such as 3.7.0 and 3.7.1.
const PATCH_DEPENDENT_DAMAGE: [FindingCode; 3] =
    [FindingCode::OffsetOverflow, FindingCode::PartitionMetadata, FindingCode::StrayPartition];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VersionBasis {
    /// The operator gave it with `--kafka-version`.
    Given,
    /// It was read from the names of the broker's jars.
    Detected,
    /// It is a guess. A plan that depends on the version can be shown but not applied.
    Guessed,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VersionChoice {
    /// The version whose behavior krescue predicts.
    pub version: KafkaVersion,
    /// Where the version came from, as text for people.
    pub source: String,
    pub basis: VersionBasis,
}

impl VersionChoice {
    pub(super) fn guess(version: KafkaVersion, evidence: &str) -> Self {
        Self { version, source: source_of_guess(evidence), basis: VersionBasis::Guessed }
    }

    pub(crate) fn is_guess(&self) -> bool {
        self.basis == VersionBasis::Guessed
    }
}

/// Chooses the Kafka version. The sources are, in this order: `--kafka-version`, the jars of the process or the unit,
/// `metadata.version`, and the newest version that krescue knows.
pub(crate) fn choose_version(
    settings: &Settings,
    candidate: &BrokerCandidate,
    metadata_version: Option<i16>,
) -> VersionChoice {
    if let Some(given) = &settings.kafka_version {
        return VersionChoice { version: given.value, source: given.source.to_string(), basis: VersionBasis::Given };
    }
    if let Some((jar, place)) = &candidate.jar {
        let vendor = jar.vendor_version.as_ref().map(|vendor| format!(", {vendor}"));
        return VersionChoice {
            version: jar.version,
            source: format!("{} {place}{}", jar.jar, vendor.unwrap_or_default()),
            basis: VersionBasis::Detected,
        };
    }
    match metadata_version {
        Some(level) => guess_from_level(level),
        None if uses_zookeeper(candidate) => {
            VersionChoice::guess(LAST_WITH_ZOOKEEPER, "newest known with ZooKeeper mode")
        }
        None => VersionChoice::guess(KafkaVersion::NEWEST_KNOWN, "newest known"),
    }
}

/// Checks whether the broker is in ZooKeeper mode, by its configuration or else by its `meta.properties` files.
fn uses_zookeeper(candidate: &BrokerCandidate) -> bool {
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
fn guess_from_level(level: i16) -> VersionChoice {
    let version = if level < MIN_LEVEL_FOR_KAFKA_4 { LAST_WITH_ZOOKEEPER } else { KafkaVersion::NEWEST_KNOWN };
    VersionChoice::guess(version, &format!("newest known that reads metadata.version level {level}"))
}

/// The release with which a broker last ran.
#[derive(Debug, Clone)]
pub(crate) struct LastRelease {
    pub(super) version: KafkaVersion,
    /// What shows it, as a clause.
    pub(crate) evidence: String,
    /// Whether the version is certain enough for every kind of damage. It is `false` if only the series is known, and
    /// its patch releases recover differently.
    is_exact: bool,
}

impl LastRelease {
    /// Finds the release from the server log, the jar that krescue last saw, the only fitting Docker image, or else the
    /// metadata. `level` is the highest `metadata.version` with which the broker has registered, and rules out the
    /// releases of other series.
    pub(super) fn find(candidate: &BrokerCandidate, launch: &Launch, level: Option<i16>) -> Option<Self> {
        let known_series = level.and_then(release_with_highest_level);
        let fits = |version: &KafkaVersion| match known_series {
            Some(series) => (version.major, version.minor) == (series.major, series.minor),
            None => version.major < 4 || !uses_zookeeper(candidate),
        };
        let exact = |version, evidence: &str| Self { version, evidence: evidence.to_owned(), is_exact: true };
        let from_server_log =
            || Some(exact(logged_version(candidate, launch).filter(fits)?, "the server log names that version"));
        let from_last_jar = || {
            // Trust the jar that krescue last saw only in a container, or if the metadata confirms its series.
            // Elsewhere, missing jars suggest an upgrade, after which the broker may have run with another version.
            let is_trusted = launch.is_in_container() || known_series.is_some();
            let jar = launch.last_jar.as_ref().filter(|jar| is_trusted && fits(&jar.version))?;
            Some(exact(jar.version, &format!("the broker last ran with {}", jar.jar)))
        };
        let from_docker_images = || {
            // Docker's images are evidence only for log dirs in one of its volumes.
            let root = Path::new("/");
            candidate.broker.log_dirs.value.first().filter(|dir| dir.starts_with(docker_data_root(root)))?;
            let mut versions = image_versions(root).into_iter().filter(fits);
            let only = versions.next()?;
            versions.next().is_none().then(|| exact(only, "no other image of Docker fits the log dirs"))
        };
        let from_metadata = || {
            let KafkaVersion { major, minor, .. } = known_series?;
            // Assume patch 1 for the series 3.6 to 4.0, whose recovery changed with that patch, and 0 for the others.
            let differs_by_patch = ((3, 6)..=(4, 0)).contains(&(major, minor));
            let version = KafkaVersion::new(major, minor, differs_by_patch.into());
            let evidence = format!("the metadata shows that the broker last ran with {major}.{minor}");
            Some(Self { version, evidence, is_exact: !differs_by_patch })
        };
        from_server_log().or_else(from_last_jar).or_else(from_docker_images).or_else(from_metadata)
    }

    /// Checks whether this guess is certain enough for `plan`. It is if the release is known exactly, or if its series
    /// is known and the plan has no damage that patch releases treat differently.
    pub(super) fn is_certain_enough_for(&self, plan: &RecoveryPlan) -> bool {
        let mut findings = plan.partitions().flat_map(|partition| &partition.findings);
        self.is_exact || !findings.any(|finding| PATCH_DEPENDENT_DAMAGE.contains(&finding.code))
    }
}

/// Returns the version in the server log's last run. Brokers that share an installation also share its log, so the run
/// must name one of this broker's log dirs.
fn logged_version(candidate: &BrokerCandidate, launch: &Launch) -> Option<KafkaVersion> {
    let run = LastRun::read(launch.newest_server_log()?).ok()??;
    let version = run.version?;
    let mut our_dirs = candidate.broker.log_dirs.value.iter().map(|dir| launch.as_seen_by_broker(dir));
    let is_ours = our_dirs.any(|dir| run.log_dirs.iter().any(|logged| dir == Path::new(logged)));
    is_ours.then_some(version)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_metadata_version_is_a_guess() {
        assert_eq!(guess_from_level(21).version, KafkaVersion::NEWEST_KNOWN);
        assert_eq!(guess_from_level(21).basis, VersionBasis::Guessed);
        assert_eq!(guess_from_level(4).version, KafkaVersion::new(3, 9, 0));
    }
}
