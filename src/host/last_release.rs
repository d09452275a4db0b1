//! Finds the Kafka release that wrote the log dirs of a broker whose jars are gone.
//!
//! A recovery by the rules of that release leaves what the broker itself could have left, so a later release reads it too.

use std::path::Path;

use super::launch::{Launch, docker_dir, image_versions};
use super::version::uses_zookeeper;
use super::{Candidate, Host, VersionBasis};
use crate::cluster::release_support::release_with_highest_level;
use crate::log::FindingCode;
use crate::observe::server_log::LastRun;
use crate::plan::RecoveryPlan;
use crate::terms::KafkaVersion;

/// The damage that the first patch releases of a series treat differently.
const PATCH_DEPENDENT: [FindingCode; 3] =
    [FindingCode::OffsetOverflow, FindingCode::PartitionMetadata, FindingCode::StrayPartition];

/// The release with which a broker last ran.
#[derive(Debug, Clone)]
pub(crate) struct LastRelease {
    pub(super) version: KafkaVersion,
    /// What shows it, as a clause.
    pub(crate) evidence: String,
    /// Whether no other patch release with other rules is possible.
    is_exact: bool,
}

impl LastRelease {
    /// `level` is the highest `metadata.version` with which the broker has registered.
    pub(super) fn find(candidate: &Candidate, launch: &Launch, level: Option<i16>) -> Option<Self> {
        let registered = level.and_then(release_with_highest_level);
        let fits = |version: &KafkaVersion| match registered {
            Some(series) => (version.major, version.minor) == (series.major, series.minor),
            None => version.major < 4 || !uses_zookeeper(candidate),
        };
        let exact = |version, evidence: &str| Self { version, evidence: evidence.to_owned(), is_exact: true };
        let of_log = || Some(exact(logged(candidate, launch).filter(fits)?, "the server log names that version"));
        let of_memory = || {
            // On a host, missing jars suggest an upgrade, after which the broker may have run unseen.
            let jar = launch
                .last_jar
                .as_ref()
                .filter(|jar| (launch.is_in_container() || registered.is_some()) && fits(&jar.version))?;
            Some(exact(jar.version, &format!("the broker last ran with {}", jar.jar)))
        };
        let of_images = || {
            let root = Path::new("/");
            candidate.broker.log_dirs.value.first().filter(|dir| dir.starts_with(docker_dir(root)))?;
            let mut versions = image_versions(root).into_iter().filter(fits);
            let only = versions.next()?;
            if versions.next().is_some() {
                return None;
            }
            Some(exact(only, "no other image of Docker fits the log dirs"))
        };
        let of_metadata = || {
            let KafkaVersion { major, minor, .. } = registered?;
            // The rules of the series from 3.6 to 4.0 changed with their first patch release.
            let version = KafkaVersion::new(major, minor, ((3, 6)..=(4, 0)).contains(&(major, minor)).into());
            let evidence = format!("the metadata shows that the broker last ran with {major}.{minor}");
            Some(Self { version, evidence, is_exact: version.patch == 0 })
        };
        of_log().or_else(of_memory).or_else(of_images).or_else(of_metadata)
    }
}

/// Brokers that share an installation also share its log, so the run must name one of the log dirs.
fn logged(candidate: &Candidate, launch: &Launch) -> Option<KafkaVersion> {
    let run = LastRun::read(launch.server_log()?).ok()??;
    let version = run.version?;
    let mut ours = candidate.broker.log_dirs.value.iter().map(|dir| launch.as_seen_by_broker(dir));
    let is_ours = ours.any(|dir| run.log_dirs.iter().any(|named| dir == Path::new(named)));
    is_ours.then_some(version)
}

impl Host {
    /// Checks whether what is known of the broker's version leaves no other result than that of `plan`.
    pub(crate) fn settles_version_of(&self, plan: &RecoveryPlan) -> bool {
        let needs_patch = || {
            plan.partitions()
                .flat_map(|partition| &partition.findings)
                .any(|finding| PATCH_DEPENDENT.contains(&finding.code))
        };
        let is_enough = |last: &LastRelease| last.is_exact || !needs_patch();
        self.version.version == plan.kafka_version
            && (self.version.basis != VersionBasis::Assumed || self.last_release.as_ref().is_some_and(is_enough))
    }
}
