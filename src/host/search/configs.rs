//! Finds a stopped broker that no service starts: a configuration in a usual place whose log dirs were used.

use std::cmp::Reverse;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::SystemTime;

use super::{SearchResult, offer, sentence};

use crate::format::meta_properties::MetaPropertiesVersion;
use crate::format::quorum_state::QuorumState;
use crate::host::Candidate;
use crate::host::identity::read_meta;
use crate::host::launch::{Launches, ReadConfig, usual_configs};
use crate::observe::{is_protected, open_under, read_text};
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::settings::BrokerConfig;
use crate::terms::shell;

/// A broker's configuration has at least one of these keys.
const BROKER_KEYS: [&str; 5] = ["log.dirs", "log.dir", "process.roles", "broker.id", "node.id"];

/// The evidence that a configuration is the one in use, strongest first. Less is better.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "the fields are the keys of an order")]
struct Rank {
    is_not_last_run: bool,
    contradicts_log_dirs: bool,
    place: usize,
    last_logged: Reverse<Option<SystemTime>>,
    has_other_name: bool,
}

/// Adds the brokers whose configuration is in a usual place, or is the one that last ran. Of the configurations that share a
/// log dir, only those with the best evidence count. Returns the main configurations whose log dirs are unused.
pub(super) fn add_configured(found: &mut SearchResult, launches: &Launches, read: ReadConfig) -> Vec<Candidate> {
    let last = launches.last.as_ref().map(|last| &last.config).filter(|config| config.is_file());
    let usual = usual_configs(&launches.root, &mut found.notes);
    let usual = usual.into_iter().filter(|(path, _)| Some(path) != last);
    let mut ranked = Vec::new();
    let mut unused = Vec::new();
    for (path, place) in last.map(|config| (config.clone(), Some(0))).into_iter().chain(usual) {
        // Kafka's scripts are usually run from the installation.
        let home = path.ancestors().find(|dir| dir.join("bin").is_dir());
        let launch = launches.of_config(&path, home.map(Path::to_owned));
        let candidate = match launch.candidate(read) {
            Ok(candidate) => candidate,
            Err(error) => {
                found.note(sentence(&error));
                continue;
            }
        };
        let broker = &candidate.broker;
        if place.is_none() && !has_broker_key(broker) {
            continue;
        }
        let rank = Rank {
            is_not_last_run: Some(&path) != last,
            contradicts_log_dirs: contradicts_log_dirs(broker),
            place: place.unwrap_or(usize::MAX),
            last_logged: Reverse(launch.server_log().and_then(|stat| stat.metadata().ok()?.modified().ok())),
            has_other_name: !path.ends_with("server.properties"),
        };
        // A broker that ran counts even if its disk is gone, unless there is another one.
        if candidate.was_used() || !rank.is_not_last_run {
            ranked.push((rank, candidate));
        } else if place.is_some() || !rank.has_other_name {
            unused.push(candidate);
        }
    }
    if ranked.len() > 1 {
        ranked.retain(|(_, candidate)| candidate.was_used());
    }
    for (rank, candidate) in &ranked {
        let dirs = candidate.real_log_dirs();
        let is_better =
            |(other_rank, other): &(Rank, Candidate)| other_rank < rank && !other.real_log_dirs().is_disjoint(&dirs);
        if !ranked.iter().any(is_better) {
            found.candidates.push(candidate.clone());
        }
    }
    unused
}

/// Adds the broker of `./server.properties`, the weakest evidence. It is only offered if the search has noted a broker that
/// it cannot inspect, because the file may be an old copy.
pub(super) fn add_working_dir(found: &mut SearchResult, launches: &Launches, read: ReadConfig) {
    let Ok(dir) = std::env::current_dir().map(|dir| open_under(&launches.root, &dir)) else { return };
    let path = dir.join("server.properties");
    if !path.is_file() {
        return;
    }
    // Entering a folder must not let its owner choose the files that krescue reads and the servers that it asks.
    let user = nix::unistd::geteuid();
    let is_own = !user.is_root() && path.symlink_metadata().is_ok_and(|stat| stat.uid() == user.as_raw());
    if !is_own && !is_protected(&path) {
        return found.note(format!(
            "Another user can change ./server.properties, so it is not used. To use it, pass --config {}",
            shell::quote(&path)
        ));
    }
    match launches.of_config(&path, Some(dir)).candidate(read) {
        Ok(candidate) if !has_broker_key(&candidate.broker) => {}
        Ok(candidate) if candidate.was_used() && found.notes.is_empty() => found.add(candidate),
        Ok(candidate) => offer(&candidate).into_iter().for_each(|text| found.note(text)),
        Err(error) => found.note(sentence(&error)),
    }
}

fn has_broker_key(broker: &BrokerConfig) -> bool {
    BROKER_KEYS.iter().any(|key| broker.properties.contains_key(*key))
}

/// Checks whether the log dirs belong to another node id, another metadata mode or another kind of quorum.
fn contradicts_log_dirs(broker: &BrokerConfig) -> bool {
    let configured = broker.node_id.as_ref().map(|id| id.value).filter(|id| *id >= 0);
    let mut metas = broker.log_dirs.value.iter().filter_map(|dir| read_meta(dir));
    let has_other_identity = metas.any(|meta| {
        configured.zip(meta.node_id).is_some_and(|(ours, stored)| ours != stored)
            || broker.uses_zookeeper() == (meta.version == MetaPropertiesVersion::V1)
    });
    let is_dynamic =
        broker.metadata_log_dir.as_ref().and_then(|dir| is_dynamic_quorum(&dir.value.join(METADATA_LOG_DIR)));
    let is_static = broker.properties.contains_key("controller.quorum.voters");
    has_other_identity || is_dynamic == Some(is_static)
}

/// A dynamic quorum writes version 1 of `quorum-state`. Before its first startup, it has only the snapshot of its voters.
fn is_dynamic_quorum(metadata_log: &Path) -> Option<bool> {
    let Ok(state) = read_text(&metadata_log.join("quorum-state")) else {
        let first_snapshot = metadata_log.join("00000000000000000000-0000000000.checkpoint");
        return first_snapshot.exists().then_some(true);
    };
    Some(QuorumState::parse(state.as_bytes()).ok()?.data_version > 0)
}
