//! Reads the `MirrorFacts` of every `mirror` command from the MirrorMaker 2 configuration (`--mm2`), log dirs, running
//! clusters and facts files (`--facts`). It merges them by cluster alias.
//!
//! A *flow* is the replication from one cluster to another. Its rate comes from two samples of the high watermarks.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::connection;
use crate::client::{Client, OffsetSpec};
use crate::disk::RealStorage;
use crate::engine::{FactsRequest, read_cluster_facts, read_copies, read_uncopied};
use crate::format::properties::Properties;
use crate::format::text::{decode, host_output};
use crate::mirror::rate::{FlowRate, GrowthPerMinute, lagging_partitions};
use crate::mirror::{
    ConnectFile, FACTS_SCHEMA_VERSION, FactFinding, Flow, FlowName, Lint, MirrorClusterFacts, MirrorFacts,
    MirrorProperties, SyncThinning, VersionSource, copy_inspection_requests, detail_requests, known_flows,
    mirror_maker_version,
};
use crate::ops::cluster::connection::{BlockingClient, ExpectedCluster};
use crate::ops::mirror::{ClusterLocation, ClusterSource, MirrorSources};
use crate::ops::preflight::config::refuse_mount_points;
use crate::ops::{Context, ErrorCode, OpError, demo_folder};
use crate::present::mirror::{MirrorState, rate_text};
use crate::settings::SettingsError;
use crate::settings::input::{read_input, read_input_text};
use crate::terms::{CommandLine, KafkaVersion, Offset, Order, TopicPartition, limits, shell};

/// The alias of this host's cluster if its topics do not reveal the real one.
const OWN_ALIAS: &str = "here";
/// The maximum number of clusters in a MirrorMaker 2 configuration. Every ordered pair of them is a flow.
const MAX_ALIASES: usize = 100;

/// The time between the two samples that measure how fast a flow copies.
const RATE_INTERVAL: Duration = Duration::from_secs(5);

/// Facts as `mirror facts` prints them.
#[derive(Debug, Serialize)]
pub(crate) struct FactsObject {
    kind: String,
    schema: u32,
    facts: MirrorFacts,
}

impl FactsObject {
    pub(crate) fn new(facts: MirrorFacts) -> Self {
        Self { kind: "mirror_facts".to_owned(), schema: FACTS_SCHEMA_VERSION, facts }
    }
}

/// The facts that were read, and the flows found in them.
pub(crate) struct MirrorInspection {
    pub(crate) facts: MirrorFacts,
    pub(crate) flows: Vec<Flow>,
    /// The release of MirrorMaker 2, if it was given.
    pub(crate) version: Option<KafkaVersion>,
    /// The MirrorMaker 2 configuration, including its secrets.
    pub(crate) settings: Option<Properties>,
    /// The running clusters that answered, by alias.
    clients: BTreeMap<String, BlockingClient>,
}

impl MirrorInspection {
    /// Returns a flow by its name. The error lists the flows that exist.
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

    pub(crate) fn version_source(&self, flow: &Flow) -> VersionSource {
        mirror_maker_version(self.facts.clusters.get(&flow.name.target), self.version).1
    }

    /// Reads the records of the remote topics on this host. This reads far more data than all other facts together.
    pub(crate) fn inspect_copies(&mut self, context: &Context) {
        let requests = copy_inspection_requests(&self.facts, &self.flows);
        read_copies(&RealStorage, &requests, &context.host_name, &mut self.facts);
    }

    /// Measures how fast the lagging flows between running clusters copy. Returns at once if no flow lags.
    pub(crate) fn measure_rates(&self) -> Vec<(&Flow, FlowRate)> {
        let aliases = |flow: &Flow| [flow.name.source.clone(), flow.name.target.clone()];
        let running =
            self.flows.iter().filter(|flow| aliases(flow).iter().all(|alias| self.clients.contains_key(alias)));
        let flows: Vec<_> = running.filter(|flow| !lagging_partitions(&self.facts, flow).is_empty()).collect();
        if flows.is_empty() {
            return Vec::new();
        }
        let involved: BTreeSet<_> = flows.iter().copied().flat_map(aliases).collect();
        let clients = self.clients.iter().filter(|(alias, _)| involved.contains(*alias));
        let before: Vec<_> = clients.clone().map(|(_, live)| live.block_on(rate_sample(&live.client))).collect();
        std::thread::sleep(RATE_INTERVAL);
        let grown: BTreeMap<_, _> = clients
            .zip(before)
            .map(|((alias, live), before)| {
                (alias, growth_per_minute(&before, live.block_on(rate_sample(&live.client))))
            })
            .collect();
        let rate = |flow: &Flow| {
            FlowRate::from_growth(&self.facts, flow, grown.get(&flow.name.source)?, grown.get(&flow.name.target)?)
        };
        flows.into_iter().filter_map(|flow| Some((flow, rate(flow)?))).collect()
    }

    /// Adds the trend of each lagging flow to `lints`, first among those of its severity.
    pub(crate) fn add_trends(&self, lints: &mut Vec<Lint>) {
        let rates = self.measure_rates().into_iter();
        lints.splice(..0, rates.map(|(flow, rate)| rate.to_lint(flow, rate_text(&rate))));
        lints.order_by_key(Lint::severity);
    }
}

/// Reads all `sources`, finds the flows in them, and then reads the details that depend on those flows.
pub(crate) fn read_sources(context: &Context, sources: &MirrorSources) -> Result<MirrorInspection, OpError> {
    if sources.is_empty() {
        return Err(OpError::usage("no cluster or MirrorMaker 2 configuration was given")
            .code(ErrorCode::MirrorInput)
            .hint("Pass each cluster as --cluster ALIAS=HOST:PORT, or as --cluster ALIAS=DIR[,DIR] if it is down.")
            .hint(format!(
                "Pass the configuration with --mm2 FILE, and saved output of `{}` with --facts FILE.",
                CommandLine::mirror_facts()
            )));
    }
    let log_dirs = sources.clusters.iter().flat_map(log_dirs_of);
    // If one of the paths is in the sample data of `krescue demo`, krescue must connect to no cluster.
    demo_folder::disable_network_inside(log_dirs.chain(&sources.mm2_config));
    let mut facts = MirrorFacts::default();
    let mut settings = None;
    let mut version = sources.mm2_version;
    if let Some(path) = &sources.mm2_config {
        let file = read_mm2_file(path)?;
        facts.properties = Some(file.masked);
        settings = Some(file.settings);
        version = version.or(file.version);
    }
    for path in &sources.facts_files {
        for more in read_facts_file(path)? {
            for (alias, cluster) in &more.clusters {
                check_same_cluster(&facts, alias, cluster)?;
            }
            facts.merge(more);
        }
    }
    // MirrorMaker 2 keeps only some offset syncs. Which ones it drops (its *thinning*) depends on the release.
    let thinning = version.map_or_else(SyncThinning::default, SyncThinning::for_version);
    let mut clients = BTreeMap::new();
    let mut budget = connection::TimeBudget::new();
    for source in &sources.clusters {
        match &source.location {
            ClusterLocation::LogDirs(dirs) => {
                let cluster = read_stopped_cluster(context, &source.alias, dirs, thinning)?;
                check_same_cluster(&facts, &source.alias, &cluster)?;
                facts.merge_cluster(&source.alias, cluster);
            }
            ClusterLocation::Live(address) => {
                let cluster_id = known_cluster_id(&facts, sources, &source.alias);
                let named = connection::NamedCluster { alias: &source.alias, address, cluster_id };
                let read = connection::read_running_cluster(
                    context,
                    named,
                    settings.as_ref(),
                    thinning,
                    &mut facts,
                    &mut budget,
                )?;
                clients.extend(read.map(|live| (source.alias.clone(), live)));
            }
        }
    }
    if facts.clusters.is_empty() && !facts.unreached.is_empty() {
        return Err(connection::all_unreached_error(&facts.unreached));
    }
    check_aliases(&facts)?;
    let flows = known_flows(&facts, version);
    for (alias, request) in detail_requests(&facts, &flows) {
        let Some(cluster) = facts.clusters.get_mut(&alias) else {
            continue;
        };
        match clients.get(&alias) {
            Some(client) => connection::read_flow_details(client, &request, cluster),
            // The cluster is known only from files. Find the segments with the first records that are not mirrored yet.
            None => read_uncopied(&RealStorage, &request, &context.host_name, cluster),
        }
    }
    Ok(MirrorInspection { facts, flows, version, settings, clients })
}

fn log_dirs_of(source: &ClusterSource) -> &[PathBuf] {
    match &source.location {
        ClusterLocation::LogDirs(dirs) => dirs,
        ClusterLocation::Live(_) => &[],
    }
}

/// Returns the cluster id of `alias` from the facts read so far, else from its log dirs, wherever they are named.
///
/// The broker of this host is not consulted: `mirror` talks to other clusters on purpose.
fn known_cluster_id(facts: &MirrorFacts, sources: &MirrorSources, alias: &str) -> Option<String> {
    let read = facts.clusters.get(alias);
    read.and_then(|cluster| cluster.cluster_id.clone()).or_else(|| {
        let mut of_alias = sources.clusters.iter().filter(|source| source.alias == alias);
        of_alias.find_map(|source| ExpectedCluster::of_log_dirs(log_dirs_of(source)).id().map(str::to_owned))
    })
}

/// Refuses to merge the facts of two different clusters under one alias.
fn check_same_cluster(facts: &MirrorFacts, alias: &str, more: &MirrorClusterFacts) -> Result<(), OpError> {
    let known = facts.clusters.get(alias);
    match (known.and_then(|cluster| cluster.cluster_id.as_ref()), &more.cluster_id) {
        (Some(first), Some(second)) if first != second => Err(connection::two_clusters_error(alias, first, second)),
        _ => Ok(()),
    }
}

fn read_stopped_cluster(
    context: &Context,
    alias: &str,
    log_dirs: &[PathBuf],
    thinning: SyncThinning,
) -> Result<MirrorClusterFacts, OpError> {
    refuse_mount_points(log_dirs, "--cluster")?;
    let counter = AtomicU64::new(0);
    let request = FactsRequest { log_dirs, host: &context.host_name, now: context.now, thinning, counter: &counter };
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
    if !context.mirror.is_empty() {
        return Ok((context.mirror.clone(), read_sources(context, &context.mirror)?));
    }
    let named = |alias: &str| MirrorSources {
        clusters: vec![ClusterSource {
            alias: alias.to_owned(),
            location: ClusterLocation::LogDirs(log_dirs.to_vec()),
        }],
        ..context.mirror.clone()
    };
    // Only its facts show what MirrorMaker 2 calls this cluster, so it is read first and renamed afterwards.
    let mut inspection = read_sources(context, &named(OWN_ALIAS))?;
    let own = inspection.facts.clusters.remove(OWN_ALIAS).unwrap_or_default();
    let alias = own.own_alias().unwrap_or_else(|| OWN_ALIAS.to_owned());
    inspection.facts.clusters.insert(alias.clone(), own);
    // The flows are named after the aliases, so they are found again. `None` is the unknown MirrorMaker 2 version.
    inspection.flows = known_flows(&inspection.facts, None);
    Ok((named(&alias), inspection))
}

/// Reads the state for the dashboard from the sources in `context`, or from `log_dirs` if there are none.
pub(crate) fn read_mirror(context: &Context, log_dirs: &[PathBuf]) -> Result<MirrorState, OpError> {
    let (sources, inspection) = read_for_dashboard(context, log_dirs)?;
    let running = sources.clusters.iter().filter(|place| matches!(place.location, ClusterLocation::Live(_)));
    let mut state = MirrorState::new(&inspection.facts, &inspection.flows, inspection.version);
    inspection.add_trends(&mut state.lints);
    Ok(MirrorState {
        command_options: sources.option_arguments(),
        running_clusters: running.map(|place| place.alias.clone()).collect(),
        fixed_now: context.is_now_given.then_some(context.now),
        ..state
    })
}

/// Rejects an alias that the configuration does not have, because that cluster would be silently ignored.
fn check_aliases(facts: &MirrorFacts) -> Result<(), OpError> {
    let Some(file) = &facts.properties else {
        return Ok(());
    };
    let aliases = file.cluster_aliases();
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

/// The high watermark of each partition, and when it was read.
type RateSample = BTreeMap<TopicPartition, (Offset, Instant)>;

async fn rate_sample(client: &Client) -> RateSample {
    let mut ends = RateSample::new();
    let leaders = client.metadata(None).await.map(|metadata| metadata.partitions_by_leader());
    for (leader, partitions) in leaders.unwrap_or_default() {
        let answers = client.known_offsets(leader, OffsetSpec::HighWatermark, &partitions).await;
        let at = Instant::now();
        ends.extend(answers.into_iter().flatten().map(|(partition, end)| (partition, (end, at))));
    }
    ends
}

fn growth_per_minute(before: &RateSample, after: RateSample) -> GrowthPerMinute {
    let rates = after.into_iter().filter_map(|(partition, (end, at))| {
        let (start, since) = before.get(&partition)?;
        let gained = u128::try_from(end.0.checked_sub(start.0)?).ok()?;
        let rate = (gained * 60_000).checked_div(at.duration_since(*since).as_millis())?;
        Some((partition, u64::try_from(rate).ok()?))
    });
    rates.collect()
}

pub(super) struct Mm2File {
    /// The properties, with their secrets.
    pub(super) settings: Properties,
    /// The same without secrets.
    masked: MirrorProperties,
    version: Option<KafkaVersion>,
}

/// Reads `mm2.properties`, Connect's connector JSON or a Strimzi resource.
pub(super) fn read_mm2_file(path: &Path) -> Result<Mm2File, OpError> {
    let unreadable = |source| SettingsError::Read { path: path.to_owned(), source };
    let bytes = read_input(path, limits::MM2_CONFIG.len()).map_err(unreadable)?;
    let text = decode(&bytes, limits::MM2_CONFIG.len()).map_err(|error| unreadable(io::Error::other(error)))?;
    let connect = ConnectFile::parse(&text).map_err(|error| {
        OpError::usage(format!("{} {error}", path.display()))
            .code(ErrorCode::MirrorInput)
            .hint("Pass mm2.properties, a KafkaMirrorMaker2 resource, or the output of Connect's /connectors?expand=info&expand=status.")
    })?;
    let (settings, raw, version) = if let Some(file) = connect {
        (file.properties, Vec::new(), file.version)
    } else {
        // The bytes are read as Java reads them.
        let parsed = Properties::parse(&bytes)
            .map_err(|error| SettingsError::Properties { path: path.to_owned(), cause: error.to_string() });
        (parsed?, bytes, None)
    };
    Ok(Mm2File { masked: MirrorProperties::new(path.display().to_string(), &settings, &raw), settings, version })
}

/// Returns a warning for each connector that the file of `--mm2` shows as not running.
pub(crate) fn halted_connectors(path: &Path) -> Vec<String> {
    // The command itself reports a file that cannot be read.
    let text = read_input_text(path, limits::MM2_CONFIG.len()).unwrap_or_default();
    let file = ConnectFile::parse(&text).ok().flatten();
    let warning = |(line, state)| {
        format!(
            "{} line {line}: this connector is {state}, but krescue reads its settings as if it ran.",
            path.display()
        )
    };
    file.into_iter().flat_map(|file| file.halted_connectors).map(warning).collect()
}

/// Reads the output of `mirror facts` from one host or from many. A host that gave none becomes a finding of each cluster.
fn read_facts_file(path: &Path) -> Result<Vec<MirrorFacts>, OpError> {
    #[derive(Deserialize)]
    struct Head {
        schema: u32,
    }
    #[derive(Deserialize)]
    struct Body {
        facts: MirrorFacts,
    }
    let message = format!("cannot read the facts file {}", path.display());
    let hint = format!("Pass the complete output of `{}`.", CommandLine::mirror_facts());
    let failed =
        |error: &dyn Error| OpError::failed(&message).code(ErrorCode::FileUnreadable).because(error).hint(&hint);
    let text = read_input_text(path, limits::MIRROR_FACTS.len()).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => OpError::usage(&message).code(ErrorCode::FileInvalid).because(&error).hint(&hint),
        _ => failed(&error),
    })?;
    let output = host_output(&text, "mirror_facts");
    let mut all = Vec::new();
    for json in &output.objects {
        let Head { schema } = serde_json::from_str(json).map_err(|error| failed(&error))?;
        if schema != FACTS_SCHEMA_VERSION {
            return Err(OpError::failed(format!(
                "{} has the format mirror_facts version {schema}, but this krescue reads version {FACTS_SCHEMA_VERSION}",
                path.display()
            ))
            .code(ErrorCode::FileInvalid)
            .hint(format!("Create the file again with `{}` of this release.", CommandLine::mirror_facts())));
        }
        let Body { facts } = serde_json::from_str(json).map_err(|error| failed(&error))?;
        all.push(facts);
    }
    let silent = output.silent.iter().map(|(host, reason)| FactFinding {
        place: host.clone(),
        text: format!("this host gave no facts{}{reason}", if reason.is_empty() { "" } else { ": " }),
    });
    let broken = output.error_lines.first().map(|line| FactFinding {
        place: format!("{} line {line}", path.display()),
        text: "the line is an error or incomplete JSON, so the facts of a host may be missing".to_owned(),
    });
    let findings: Vec<FactFinding> = silent.chain(broken).collect();
    if all.is_empty() {
        let cause = findings.first().map_or_else(
            || "it has no JSON object of the kind mirror_facts".to_owned(),
            |finding| format!("{}: {}", finding.place, finding.text),
        );
        return Err(failed(&io::Error::other(cause)));
    }
    let mut seen_aliases = BTreeSet::new();
    for (alias, cluster) in all.iter_mut().flat_map(|facts| &mut facts.clusters) {
        if seen_aliases.insert(alias.clone()) {
            cluster.findings.extend(findings.iter().cloned());
        }
    }
    Ok(all)
}
