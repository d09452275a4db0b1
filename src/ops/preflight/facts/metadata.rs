//! Gathers the facts for the check of the KRaft metadata log.

use std::path::{Path, PathBuf};

use crate::cluster::release_support::is_newer_than_known;
use crate::disk::RealStorage;
use crate::engine::{inspect_metadata_dir, read_bootstrap_file, read_metadata_dir};
use crate::host::ports::has_role;
use crate::host::{Inspection, Presence, VersionBasis};
use crate::plan::metadata::{may_be_repaired, retention_reminder};
use crate::plan::preflight::{
    Distribution, LogContents, METADATA_LOG_DIR, MetadataLogFacts, Problem, QuorumConfig, StartupFacts,
};
use crate::settings::BrokerConfig;

/// Internal settings with which a release accepts feature levels that it does not yet support.
const UNSTABLE_FEATURE_KEYS: [&str; 2] = ["unstable.feature.versions.enable", "unstable.metadata.versions.enable"];

/// Whether the metadata log may be read while a broker is using it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WhileRunning {
    Skip,
    Read,
}

/// Returns the metadata log dir of the configuration, unless `--log-dirs` names a copy of it.
pub(super) fn configured_metadata_dir(inspection: &Inspection) -> Option<PathBuf> {
    let broker = &inspection.candidate.broker;
    let configured = &broker.metadata_log_dir.as_ref()?.value;
    let named = &broker.log_dirs.value;
    let is_replaced = !inspection.candidate.has_configured_log_dirs() && !named.contains(configured);
    let copy = named.iter().find(|dir| is_replaced && crate::disk::is_answering_dir(&dir.join(METADATA_LOG_DIR)));
    Some(copy.unwrap_or(configured).clone())
}

/// Gathers what the check of the metadata log needs in addition to `facts`.
pub(crate) fn metadata_log_facts(
    inspection: &Inspection,
    facts: &StartupFacts,
    while_running: WhileRunning,
) -> MetadataLogFacts {
    let home = facts.config.metadata_dir.as_ref();
    let home = home.filter(|_| facts.config.is_kraft());
    MetadataLogFacts {
        quorum: quorum_config(&inspection.candidate.broker),
        is_release_certain: is_release_certain(inspection),
        installed: installed(inspection),
        bootstrap: home.map(|home| read_bootstrap_file(inspection.disk(), home)).unwrap_or_default(),
        contents: home
            .map_or(LogContents::Absent, |home| contents(inspection, &home.join(METADATA_LOG_DIR), while_running)),
    }
}

/// Returns the reminder that a repair has turned retention off. The log of a running node is read only after a repair.
pub(super) fn retention_problem(facts: &StartupFacts) -> Option<Problem> {
    if let Some(image) = &facts.image {
        return retention_reminder(image);
    }
    let home = facts.config.metadata_dir.as_ref()?;
    let mut logs = facts.dirs.iter().find(|it| it.path == *home)?.partitions.iter();
    logs.find(|it| it.is_metadata_log() && may_be_repaired(it))?;
    let folded = read_metadata_dir(&RealStorage, &home.join(METADATA_LOG_DIR), None);
    retention_reminder(&folded.ok()??.image)
}

fn contents(inspection: &Inspection, dir: &Path, while_running: WhileRunning) -> LogContents {
    // If the disk hangs, the read reports that.
    if crate::disk::unless_hung(dir, Path::is_dir) == Some(false) {
        return LogContents::Absent;
    }
    let known = inspection.topics.inspected.as_ref();
    let result = match (known.filter(|known| known.path == dir), &inspection.presence, while_running) {
        (Some(known), ..) => known.result.clone(),
        (None, Presence::Running { .. }, WhileRunning::Skip) => return LogContents::BrokerRunning,
        (None, Presence::Unknown { .. }, WhileRunning::Skip) => {
            return LogContents::BrokerStateUnknown;
        }
        (None, ..) => inspect_metadata_dir(inspection.disk(), dir).0.result,
    };
    result.map_or_else(LogContents::Unreadable, LogContents::Inspected)
}

fn installed(inspection: &Inspection) -> Distribution {
    match &inspection.candidate.jar {
        None => Distribution::Unknown,
        // Confluent's community jars end in -ccs.
        Some((jar, _)) if jar.jar.ends_with("-ce.jar") => Distribution::ConfluentServer,
        Some(_) => Distribution::Apache,
    }
}

/// Returns whether krescue's tables for Apache Kafka describe the installed release.
fn is_release_certain(inspection: &Inspection) -> bool {
    let properties = &inspection.candidate.broker.properties;
    let is_on = |key: &&str| properties.get(*key).is_some_and(|on| on.trim().eq_ignore_ascii_case("true"));
    inspection.version.basis != VersionBasis::Assumed
        && !is_newer_than_known(inspection.version.version)
        && installed(inspection) != Distribution::ConfluentServer
        && !UNSTABLE_FEATURE_KEYS.iter().any(is_on)
}

fn quorum_config(broker: &BrokerConfig) -> Option<QuorumConfig> {
    let (is_broker, is_controller) = (has_role(broker, "broker"), has_role(broker, "controller"));
    if !is_broker && !is_controller {
        return None;
    }
    let list = |key: &str| -> Vec<&str> {
        let value = broker.properties.get(key).map_or("", String::as_str);
        value.split(',').map(str::trim).filter(|item| !item.is_empty()).collect()
    };
    let voters = list("controller.quorum.voters");
    let servers = list("controller.quorum.bootstrap.servers");
    let own_listeners = [list("listeners"), list("advertised.listeners")].concat();
    Some(QuorumConfig {
        is_broker,
        is_controller,
        static_voters: voters.iter().filter_map(|voter| voter.split_once('@')?.0.trim().parse().ok()).collect(),
        bootstrap_servers: servers.len(),
        bootstraps_from_itself: matches!(servers[..], [server] if may_be_own(server, &own_listeners)),
    })
}

/// Returns whether `server` may be one of `listeners`. A host has many names, so only ports are
/// compared: taking a node for the only voter is the cautious mistake.
fn may_be_own(server: &str, listeners: &[&str]) -> bool {
    let port = |address: &str| address.rsplit_once(':')?.1.parse::<u16>().ok();
    listeners.iter().any(|listener| port(listener) == port(server))
}
