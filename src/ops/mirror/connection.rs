//! Connects to the running clusters of a MirrorMaker 2 setup, and reads their facts within time limits.
//!
//! The operator names each cluster with `--cluster ALIAS=HOST:PORT`. `super::sources` merges what is read here with the
//! facts from log dirs and files under the same alias.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::client::{Address, ClientError};
use crate::format::properties::Properties;
use crate::mirror::{
    DetailRequest, FactFinding, MirrorClusterFacts, MirrorFacts, SyncThinning, admin_client_properties,
};
use crate::observe::mirror::{LiveFactsRequest, read_live_details, read_live_facts};
use crate::ops::cluster::connection::{BlockingClient, LiveClient, operator_client_factory};
use crate::ops::{Context, ErrorCode, OpError};
use crate::present::text::duration;
use crate::settings::{read_client_properties, resolve_client_properties};

/// The total time that a run waits for clusters that do not respond.
const MAX_UNANSWERED: Duration = Duration::from_secs(30);
/// The total time for reading all clusters. A read that exceeds it is cancelled.
const MAX_READING: Duration = Duration::from_mins(5);

pub(crate) struct TimeBudget {
    unanswered: Duration,
    reading: Duration,
}

impl TimeBudget {
    pub(crate) fn new() -> Self {
        Self { unanswered: MAX_UNANSWERED, reading: MAX_READING }
    }

    /// Returns how long the next cluster may take, or why it is skipped.
    fn time_left(&self) -> Result<Duration, String> {
        let why = if self.unanswered.is_zero() {
            format!("earlier clusters did not respond for {}", duration(MAX_UNANSWERED.as_secs()))
        } else if self.reading.is_zero() {
            format!("reading earlier clusters took {}", duration(MAX_READING.as_secs()))
        } else {
            return Ok(self.reading);
        };
        Err(format!("skipped, because {why}. Put its --cluster option first"))
    }

    fn spend(&mut self, took: Duration, answered: bool) {
        self.reading = self.reading.saturating_sub(took);
        if !answered {
            self.unanswered = self.unanswered.saturating_sub(took);
        }
    }
}

/// Connects to a running cluster. The security settings come from `--command-config`, or else from the cluster's keys
/// in the MirrorMaker 2 configuration.
pub(crate) fn connect(
    context: &Context,
    cluster: NamedCluster<'_>,
    mm2: Option<&Properties>,
) -> Result<LiveClient, OpError> {
    let NamedCluster { alias, address, cluster_id } = cluster;
    let list = Address::parse_list(address)
        .map_err(|cause| OpError::usage(format!("--cluster {alias}={address}: {cause}")))?;
    let (properties, file) = match (&context.command_config, mm2) {
        (Some(path), _) => (Some(read_client_properties(path)?), path.display().to_string()),
        (None, Some(mm2)) => {
            let file = format!("the settings of {alias} in the MirrorMaker 2 configuration");
            let mut written = admin_client_properties(mm2, alias);
            // `--cluster` gives the addresses.
            written.entries.retain(|property| property.key != "bootstrap.servers");
            (Some(resolve_client_properties(&written, mm2, Path::new(&file))?), file)
        }
        (None, None) => (None, String::new()),
    };
    let connector = operator_client_factory(properties.as_ref());
    let connector = connector.map_err(|error| OpError::usage(format!("{file}: {}", error.in_one_line())))?;
    // The client refuses brokers with another cluster id than the expected one, if that is known.
    let client = connector.new_client(list).restricted_to_clusters(Vec::from_iter(cluster_id), None);
    Ok(LiveClient {
        client: Arc::new(client),
        bootstrap_source: "--cluster".to_owned(),
        node_id: None,
        local_broker: None,
    })
}

pub(crate) struct NamedCluster<'a> {
    pub(crate) alias: &'a str,
    pub(crate) address: &'a str,
    /// The id that the other sources of its alias have, if any.
    pub(crate) cluster_id: Option<String>,
}

/// Reads a running cluster into `facts`. A cluster that does not respond in time is recorded in `facts.unreached` and is
/// not an error, because that is normal in a disaster.
/// It fails if the brokers have another cluster id than the expected one.
pub(crate) fn read_running_cluster(
    context: &Context,
    cluster: NamedCluster<'_>,
    mm2: Option<&Properties>,
    thinning: SyncThinning,
    facts: &mut MirrorFacts,
    budget: &mut TimeBudget,
) -> Result<Option<BlockingClient>, OpError> {
    let NamedCluster { alias, address, .. } = cluster;
    let time_left = match budget.time_left() {
        Ok(time_left) => time_left,
        Err(why) => {
            facts.unreached.insert(alias.to_owned(), why);
            return Ok(None);
        }
    };
    let live = BlockingClient::with_runtime(connect(context, cluster, mm2)?)?;
    let request = LiveFactsRequest { address, now: context.now, thinning };
    let begin = Instant::now();
    let reading = read_live_facts(&live.client, request);
    let read = live.block_on(async { tokio::time::timeout(time_left, reading).await });
    budget.spend(begin.elapsed(), matches!(read, Ok(Ok(_))));
    let cause = match read {
        Ok(Ok(cluster_facts)) => {
            facts.merge_cluster(alias, cluster_facts);
            return Ok(Some(live));
        }
        Ok(Err(ClientError::OtherCluster { theirs, ours, .. })) => {
            return Err(two_clusters_error(alias, &ours, &theirs));
        }
        Ok(Err(error)) => error.in_one_line(),
        Err(_) => format!("reading it timed out after {}", duration(time_left.as_secs())),
    };
    facts.unreached.insert(alias.to_owned(), cause);
    Ok(None)
}

pub(crate) fn two_clusters_error(alias: &str, first: &str, second: &str) -> OpError {
    let text = format!("the sources of alias {alias} belong to different clusters: {first} and {second}");
    OpError::refused(text).code(ErrorCode::ClusterMismatch).hint(format!(
        "Check each --cluster {alias}=... and each --facts file. All sources of one alias must have the same cluster id."
    ))
}

/// Reads the details that depend on the flows. A failure becomes a finding.
pub(crate) fn read_flow_details(live: &BlockingClient, request: &DetailRequest, facts: &mut MirrorClusterFacts) {
    if let Err(error) = live.block_on(read_live_details(&live.client, request, facts)) {
        facts.findings.push(FactFinding { place: "brokers".to_owned(), text: error.in_one_line() });
    }
}

pub(crate) fn all_unreached_error(causes: &BTreeMap<String, String>) -> OpError {
    let mut error = OpError::failed("none of the clusters could be read").code(ErrorCode::ClusterUnreachable);
    error.causes = causes.iter().map(|(alias, cause)| format!("cluster {alias}: {cause}")).collect();
    error.hint("Check the addresses. If a cluster is down, read its log dirs instead: --cluster ALIAS=DIR[,DIR].")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreachable_clusters_share_a_time_limit() {
        let mut budget = TimeBudget::new();
        let ten = Duration::from_secs(10);
        for _ in 0..3 {
            assert_eq!(budget.time_left().ok(), Some(budget.reading));
            budget.spend(ten, false);
        }
        let why = budget.time_left().unwrap_err();
        assert!(why.contains("did not respond for 30 s"), "{why}");
    }

    #[test]
    fn slow_clusters_share_a_time_limit() {
        let mut budget = TimeBudget::new();
        budget.spend(Duration::from_secs(299), true);
        assert_eq!(budget.time_left(), Ok(Duration::from_secs(1)));
        budget.spend(Duration::from_secs(2), true);
        let why = budget.time_left().unwrap_err();
        assert!(why.contains("took 5 min"), "{why}");
    }
}
