//! Gathers the facts for the check of the KRaft metadata log.

use std::path::{Path, PathBuf};

use crate::cluster::release_support::is_newer_than_known;
use crate::engine::{ProducerSearch, inspect_metadata_dir, read_bootstrap_file, read_broker_epoch};
use crate::host::ports::has_role;
use crate::host::{Host, Presence, VersionBasis, WhileRunning};
use crate::plan::preflight::{
    Distribution, LogContents, METADATA_LOG_DIR, MetadataLogFacts, QuorumConfig, StartupFacts, Traces,
};
use crate::settings::BrokerConfig;

/// Internal settings with which a release accepts feature levels that it does not yet support.
const UNSTABLE_FEATURE_KEYS: [&str; 2] = ["unstable.feature.versions.enable", "unstable.metadata.versions.enable"];

/// Returns the metadata log dir of the configuration, unless `--log-dirs` names a copy of it.
pub(super) fn configured_metadata_dir(host: &Host) -> Option<PathBuf> {
    let broker = &host.candidate.broker;
    let configured = &broker.metadata_log_dir.as_ref()?.value;
    let named = &broker.log_dirs.value;
    let is_replaced = !host.candidate.has_configured_log_dirs() && !named.contains(configured);
    let copy = named.iter().find(|dir| is_replaced && crate::disk::is_answering_dir(&dir.join(METADATA_LOG_DIR)));
    Some(copy.unwrap_or(configured).clone())
}

/// Gathers what the check of the metadata log needs in addition to `facts`.
pub(crate) fn metadata_log_facts(host: &Host, facts: &StartupFacts, while_running: WhileRunning) -> MetadataLogFacts {
    let home = if facts.config.is_kraft() { facts.config.metadata_dir.as_ref() } else { None };
    let mut log = MetadataLogFacts {
        quorum: quorum_config(&host.candidate.broker),
        is_release_certain: is_release_certain(host),
        installed: installed(host),
        bootstrap: home.map_or_default(|home| read_bootstrap_file(host.disk(), home)),
        contents: home.map_or(LogContents::Absent, |home| contents(host, &home.join(METADATA_LOG_DIR), while_running)),
        traces: None,
    };
    log.traces = traces(host, facts, &log);
    log
}

fn traces(host: &Host, facts: &StartupFacts, log: &MetadataLogFacts) -> Option<Traces> {
    let LogContents::Inspected(inspection) = &log.contents else {
        return None;
    };
    let replayed = &inspection.replayed;
    let quorum = log.quorum.as_ref();
    let voters = replayed.voters.as_ref().map(Vec::len).or(quorum.map(|quorum| quorum.static_voters.len()));
    let can_refetch = voters > Some(1) || quorum.is_some_and(|quorum| !quorum.is_controller);
    // A broker that runs changes its partitions after the log was read.
    if can_refetch || !host.presence.is_down() || host.assumes_stop {
        return None;
    }
    let search = ProducerSearch {
        storage: host.disk(),
        next_producer_id: replayed.next_producer_id,
        log_time: replayed.image.as_ref().or(facts.image.as_deref())?.timestamp,
        reads_batches: !host.skips_batches(),
    };
    let clean = facts.dirs.iter().filter(|dir| dir.is_clean());
    Some(Traces {
        broker_epoch: clean.filter_map(|dir| read_broker_epoch(host.disk(), &dir.path)).max(),
        unallocated_producer: search.run(&facts.dirs),
    })
}

fn contents(host: &Host, dir: &Path, while_running: WhileRunning) -> LogContents {
    // If the disk hangs, the read reports that.
    if crate::disk::unless_hung(dir, Path::is_dir) == Some(false) {
        return LogContents::Absent;
    }
    let known = host.topics().inspected.as_ref();
    let result = match (known.filter(|known| known.path == dir), &host.presence, while_running) {
        (Some(known), ..) => known.result.clone(),
        (None, Presence::Running { .. }, WhileRunning::Skip) => return LogContents::BrokerRunning,
        (None, Presence::Unknown { .. }, WhileRunning::Skip) => {
            return LogContents::BrokerStateUnknown;
        }
        (None, ..) => inspect_metadata_dir(host.disk(), dir).0.result,
    };
    result.map_or_else(LogContents::Unreadable, LogContents::Inspected)
}

fn installed(host: &Host) -> Distribution {
    match &host.candidate.jar {
        None => Distribution::Unknown,
        // Confluent's community jars end in -ccs.
        Some((jar, _)) if jar.jar.ends_with("-ce.jar") => Distribution::ConfluentServer,
        Some(_) => Distribution::Apache,
    }
}

/// Returns whether krescue's tables for Apache Kafka describe the installed release.
fn is_release_certain(host: &Host) -> bool {
    let properties = &host.candidate.broker.properties;
    let is_on = |key: &&str| properties.get(*key).is_some_and(|on| on.trim().eq_ignore_ascii_case("true"));
    host.version.basis != VersionBasis::Assumed
        && !is_newer_than_known(host.version.version)
        && installed(host) != Distribution::ConfluentServer
        && !UNSTABLE_FEATURE_KEYS.iter().any(is_on)
}

fn quorum_config(broker: &BrokerConfig) -> Option<QuorumConfig> {
    let is_broker = has_role(broker, "broker");
    let is_controller = has_role(broker, "controller");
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
