//! Reads [`Facts`] from the configuration file, log dirs, running clusters and facts files.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;

use serde::Serialize;

use super::connection;
use super::input_files::{facts_files, mm2_file};
use crate::disk::RealStorage;
use crate::engine::{FactsRequest, read_cluster_facts, read_copies, read_uncopied};
use crate::format::properties::Properties;
use crate::mirror::{
    ClusterFacts, FACTS_SCHEMA, Facts, Flow, FlowName, Thinning, VersionSource, copy_inspection_requests,
    detail_requests, known_flows, version_of,
};
use crate::ops::cluster::connection::{BlockingClient, ExpectedCluster};
use crate::ops::demo_folder;
use crate::ops::mirror::{ClusterLocation, ClusterSource, MirrorSources};
use crate::ops::preflight::config::refuse_mount_points;
use crate::ops::{Context, ErrorCode, OpError};
use crate::present::mirror::MirrorState;
use crate::terms::{CommandLine, KafkaVersion, shell};

/// The alias of this host's cluster if its topics do not reveal the real one.
const OWN_ALIAS: &str = "here";
/// The maximum number of clusters in a MirrorMaker 2 configuration. Every ordered pair of them is a flow.
const MAX_ALIASES: usize = 100;

/// Facts as `mirror facts` prints them.
#[derive(Debug, Serialize)]
pub(crate) struct FactsObject {
    kind: String,
    schema: u32,
    facts: Facts,
}

impl FactsObject {
    pub(crate) fn new(facts: Facts) -> Self {
        Self { kind: "mirror_facts".to_owned(), schema: FACTS_SCHEMA, facts }
    }
}

/// The facts that were read, and the flows found in them.
pub(crate) struct MirrorInspection {
    pub(crate) facts: Facts,
    pub(crate) flows: Vec<Flow>,
    /// The release of MirrorMaker 2, if it was given.
    pub(crate) version: Option<KafkaVersion>,
    /// The MirrorMaker 2 configuration, including its secrets.
    pub(crate) settings: Option<Properties>,
    /// The running clusters that answered, by alias.
    pub(super) clients: BTreeMap<String, BlockingClient>,
}

impl MirrorInspection {
    /// Returns a flow by its name.
    ///
    /// # Errors
    ///
    /// There is no such flow. The error lists the flows that exist.
    pub(crate) fn flow(&self, name: &FlowName) -> Result<&Flow, OpError> {
        let found = self.flows.iter().find(|flow| flow.name == *name);
        found.ok_or_else(|| {
            let flows: Vec<String> = self.flows.iter().map(|flow| flow.name.to_string()).collect();
            let hint = if flows.is_empty() {
                "No flows were found. Pass the MirrorMaker 2 configuration with --mm2 FILE, and both clusters with --cluster ALIAS=DIR[,DIR]."
                    .to_owned()
            } else {
                format!("Use one of these, in quotes: {}.", flows.join(", "))
            };
            OpError::usage(format!("the flow {name} was not found")).code(ErrorCode::MirrorInput).hint(hint)
        })
    }

    /// Returns how the MirrorMaker 2 version of `flow` is known.
    pub(crate) fn version_source(&self, flow: &Flow) -> VersionSource {
        version_of(self.facts.clusters.get(&flow.name.target), self.version).1
    }

    /// Reads the records of the remote topics on this host. This reads far more data than all other facts together.
    pub(crate) fn inspect_copies(&mut self, context: &Context) {
        let looks = copy_inspection_requests(&self.facts, &self.flows);
        read_copies(&RealStorage, &looks, &context.host, &mut self.facts);
    }
}

/// Reads all of `sources`.
pub(crate) fn read(context: &Context, sources: &MirrorSources) -> Result<MirrorInspection, OpError> {
    if sources.is_empty() {
        return Err(OpError::usage("no cluster or MirrorMaker 2 configuration was given")
            .code(ErrorCode::MirrorInput)
            .hint("Pass each cluster as --cluster ALIAS=HOST:PORT, or as --cluster ALIAS=DIR[,DIR] if it is down.")
            .hint(format!(
                "Pass the configuration with --mm2 FILE, and saved output of `{}` with --facts FILE.",
                CommandLine::mirror_facts()
            )));
    }
    let log_dirs = sources.cluster.iter().flat_map(log_dirs_of);
    demo_folder::disable_network_inside(log_dirs.chain(&sources.mm2));
    let mut facts = Facts::default();
    let mut settings = None;
    let mut version = sources.mm2_version;
    if let Some(path) = &sources.mm2 {
        let file = mm2_file(path)?;
        facts.properties = Some(file.masked);
        settings = Some(file.settings);
        version = version.or(file.version);
    }
    for path in &sources.facts {
        for more in facts_files(path)? {
            for (alias, cluster) in &more.clusters {
                check_same_cluster(&facts, alias, cluster)?;
            }
            facts.merge(more);
        }
    }
    let thinning = version.map_or_else(Thinning::default, Thinning::of);
    let mut clients = BTreeMap::new();
    let mut budget = connection::TimeBudget::new();
    for place in &sources.cluster {
        match &place.at {
            ClusterLocation::LogDirs(dirs) => {
                let cluster = from_disk(context, &place.alias, dirs, thinning)?;
                check_same_cluster(&facts, &place.alias, &cluster)?;
                facts.merge_cluster(&place.alias, cluster);
            }
            ClusterLocation::Live(address) => {
                let settings = settings.as_ref();
                let source =
                    connection::Source { place, address, cluster_id: known_cluster_id(&facts, sources, &place.alias) };
                let read = connection::read(context, source, settings, thinning, &mut facts, &mut budget)?;
                clients.extend(read.map(|live| (place.alias.clone(), live)));
            }
        }
    }
    if facts.clusters.is_empty() && !facts.unreached.is_empty() {
        return Err(connection::unreached(&facts.unreached));
    }
    check_aliases(&facts)?;
    let flows = known_flows(&facts, version);
    for (alias, host) in detail_requests(&facts, &flows) {
        let Some(cluster) = facts.clusters.get_mut(&alias) else {
            continue;
        };
        match clients.get(&alias) {
            Some(client) => connection::read_again(client, &host, cluster),
            None => read_uncopied(&RealStorage, &host, &context.host, cluster),
        }
    }
    Ok(MirrorInspection { facts, flows, version, settings, clients })
}

fn log_dirs_of(place: &ClusterSource) -> &[PathBuf] {
    match &place.at {
        ClusterLocation::LogDirs(dirs) => dirs,
        ClusterLocation::Live(_) => &[],
    }
}

/// Returns the cluster id of `alias` from the facts read so far, else from its log dirs, wherever they are named.
///
/// The broker of this host is not consulted: `mirror` talks to other clusters on purpose.
fn known_cluster_id(facts: &Facts, sources: &MirrorSources, alias: &str) -> Option<String> {
    let read = facts.clusters.get(alias);
    read.and_then(|cluster| cluster.cluster_id.clone()).or_else(|| {
        let mut places = sources.cluster.iter().filter(|place| place.alias == alias);
        places.find_map(|place| {
            let cluster = ExpectedCluster::of_log_dirs(log_dirs_of(place));
            cluster.id().map(str::to_owned)
        })
    })
}

/// Refuses to merge the facts of two different clusters under one alias.
fn check_same_cluster(facts: &Facts, alias: &str, more: &ClusterFacts) -> Result<(), OpError> {
    let known = facts.clusters.get(alias);
    match (known.and_then(|cluster| cluster.cluster_id.as_ref()), &more.cluster_id) {
        (Some(first), Some(second)) if first != second => Err(connection::two_clusters(alias, first, second)),
        _ => Ok(()),
    }
}

fn from_disk(
    context: &Context,
    alias: &str,
    log_dirs: &[PathBuf],
    thinning: Thinning,
) -> Result<ClusterFacts, OpError> {
    refuse_mount_points(log_dirs, "--cluster")?;
    let counter = AtomicU64::new(0);
    let request = FactsRequest { log_dirs, host: &context.host, now: context.now, thinning, counter: &counter };
    read_cluster_facts(&RealStorage, request).map_err(|error| {
        OpError::failed(format!("cannot read the log dirs of cluster \"{alias}\""))
            .code(ErrorCode::LogDirMissing)
            .because(&error)
            .hint(format!(
                "Pass the log dirs of one broker with --cluster {alias}=DIR[,DIR], or a running broker with \
                 --cluster {alias}=HOST:PORT.",
                alias = shell::quote_display(&alias)
            ))
    })
}

/// Reads the sources in `context`, or `log_dirs` if there are none. Returns the sources that were read too.
pub(super) fn read_for_dashboard(
    context: &Context,
    log_dirs: &[PathBuf],
) -> Result<(MirrorSources, MirrorInspection), OpError> {
    let mut sources = context.mirror.clone();
    let known = if sources.is_empty() {
        sources
            .cluster
            .push(ClusterSource { alias: OWN_ALIAS.to_owned(), at: ClusterLocation::LogDirs(log_dirs.to_vec()) });
        let mut known = read(context, &sources)?;
        if let Some(own) = known.facts.clusters.remove(OWN_ALIAS) {
            let alias = own.own_alias().unwrap_or_else(|| OWN_ALIAS.to_owned());
            for place in &mut sources.cluster {
                place.alias.clone_from(&alias);
            }
            known.facts.clusters.insert(alias, own);
        }
        known.flows = known_flows(&known.facts, None);
        known
    } else {
        read(context, &sources)?
    };
    Ok((sources, known))
}

/// Reads the state for the dashboard from the sources in `context`, or from `log_dirs` if there are none.
///
/// # Errors
///
/// A source cannot be read.
pub(crate) fn read_mirror(context: &Context, log_dirs: &[PathBuf]) -> Result<MirrorState, OpError> {
    let (sources, known) = read_for_dashboard(context, log_dirs)?;
    let places = sources.cluster.iter();
    let running = places.filter(|place| matches!(place.at, ClusterLocation::Live(_)));
    let mut state = MirrorState::new(&known.facts, &known.flows, known.version);
    known.add_trends(&mut state.lints);
    Ok(MirrorState {
        words: sources.words(),
        living: running.map(|place| place.alias.clone()).collect(),
        clock: context.now_given.then_some(context.now),
        ..state
    })
}

/// Rejects an alias that the configuration does not have, because that cluster would be silently ignored.
fn check_aliases(facts: &Facts) -> Result<(), OpError> {
    let Some(file) = &facts.properties else {
        return Ok(());
    };
    let aliases = file.aliases();
    if aliases.len() > MAX_ALIASES {
        let text = format!("{} lists {} clusters, and the limit is {MAX_ALIASES}", file.file, aliases.len());
        return Err(OpError::usage(text)
            .code(ErrorCode::MirrorInput)
            .hint("Pass a copy in which `clusters` lists only the clusters of interest."));
    }
    match facts.clusters.keys().find(|alias| !aliases.contains(alias)) {
        None => Ok(()),
        Some(alias) => Err(OpError::usage(format!("{} has no cluster with the alias \"{alias}\"", file.file))
            .code(ErrorCode::MirrorInput)
            .hint(format!("Use one of its aliases, which are case-sensitive: {}.", aliases.join(", ")))),
    }
}
