//! The state of MirrorMaker 2, computed once for each read.

pub(crate) mod failover;
pub(crate) mod finding;
pub(crate) mod loss;
pub(crate) mod summary;
pub(crate) mod text;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) use loss::{FlowFigures, Loss};

use crate::mirror::{
    Facts, FailoverPosition, Flow, FlowName, FlowState, FlowStatus, Lint, LintSeverity, VersionSource,
    failover_positions, flow_status, lint_with_version, version_of,
};
use crate::terms::{KafkaVersion, Timestamp};

/// A flow counts as stalled when its newest heartbeat is this old, in ms. Heartbeats are written every few seconds.
const STALLED_MS: i64 = 300_000;

/// The state of MirrorMaker 2.
#[derive(Debug, Clone, Default)]
pub struct MirrorState {
    pub flows: Vec<MirrorFlow>,
    /// The findings of the lint rules, worst first.
    pub lints: Vec<Lint>,
    /// The number of checks that were skipped because data is missing.
    pub silent: usize,
    /// The origins of the facts, one line each.
    pub sources: Vec<String>,
    /// The lines of `sources` about clusters that could not be reached.
    pub unreached: Vec<String>,
    /// The options of `krescue mirror` that read the same facts.
    pub words: Vec<String>,
    /// The aliases of the clusters that were named by an address.
    pub living: Vec<String>,
    /// The time at which the oldest facts were read.
    pub read_at: Option<Timestamp>,
    /// The time given with `--now`. It replaces the dashboard's clock for ages.
    pub clock: Option<Timestamp>,
}

/// One flow.
#[derive(Debug, Clone)]
pub struct MirrorFlow {
    /// The source and the target.
    pub name: FlowName,
    /// Whether the flow runs.
    pub state: FlowState,
    /// The version of MirrorMaker 2, and how it is known.
    pub version: (KafkaVersion, VersionSource),
    /// What the flow copies, and how far it has got.
    pub status: FlowStatus,
    /// The offsets at which the consumer groups would resume.
    pub positions: Vec<FailoverPosition>,
}

impl MirrorFlow {
    /// Returns what the flow does, to follow its name in a sentence.
    pub(crate) fn state_text(&self) -> &'static str {
        summary::flow_state(self.state)
    }
}

impl MirrorState {
    /// Returns the time of the last heartbeat of a flow that had stalled when it was read.
    pub(crate) fn stalled_since(&self, flow: &MirrorFlow) -> Option<Timestamp> {
        let status = &flow.status;
        let heartbeat = status.heartbeat.or(status.worker_heartbeat)?;
        let last = status.last_sync.map_or(heartbeat, |sync| sync.max(heartbeat));
        (self.read_at?.0.saturating_sub(last.0) > STALLED_MS).then_some(last)
    }

    /// Computes everything that the pane shows from `facts`. `given` is the version that the user named.
    pub fn new(facts: &Facts, flows: &[Flow], given: Option<KafkaVersion>) -> Self {
        let found = lint_with_version(facts, flows, given.is_some());
        let line = |alias: &str, source: &str| format!("{alias}: {source}");
        let sources = facts.clusters.iter().flat_map(|(alias, cluster)| {
            let places =
                cluster.sources.iter().map(|source| format!("{} on {}", source.places.join(", "), source.host));
            places.map(move |source| line(alias, &source))
        });
        let unreached: Vec<_> = facts.unreached.keys().map(|alias| line(alias, "no broker answers")).collect();
        let read = facts.clusters.values().flat_map(|cluster| &cluster.sources);
        Self {
            flows: flows
                .iter()
                .map(|flow| MirrorFlow {
                    name: flow.name.clone(),
                    state: flow.state,
                    version: version_of(facts.clusters.get(&flow.name.target), given),
                    status: flow_status(facts, flow),
                    positions: failover_positions(facts, flow),
                })
                .collect(),
            silent: found.silent.len(),
            lints: merge_repeated(found.lints),
            sources: unreached.iter().cloned().chain(sources).collect(),
            unreached,
            words: vec![],
            living: vec![],
            read_at: read.map(|source| source.read_at).min(),
            clock: None,
        }
    }

    /// Returns the numbers of errors and of warnings.
    pub(crate) fn lint_counts(&self) -> (usize, usize) {
        let count = |severity| self.lints.iter().filter(|lint| lint.severity() == severity).count();
        (count(LintSeverity::Error), count(LintSeverity::Warning))
    }

    pub(crate) fn flow(&self, name: &FlowName) -> Option<&MirrorFlow> {
        self.flows.iter().find(|flow| flow.name == *name)
    }
}

/// Merges findings with the same text about the same flow, so that fifty groups do not hide another finding.
fn merge_repeated(lints: Vec<Lint>) -> Vec<Lint> {
    let mut all: Vec<(Lint, usize)> = vec![];
    let mut places = BTreeMap::new();
    for lint in lints {
        let key = (lint.code, lint.flow.clone(), lint.text.clone());
        let place = *places.entry(key).or_insert(all.len());
        match all.get_mut(place) {
            Some((_, more)) => *more += 1,
            None => all.push((lint, 0)),
        }
    }
    all.into_iter()
        .map(|(mut lint, more)| {
            if let (Some(place), true) = (&mut lint.place, more > 0) {
                *place = format!("{place} and {more} more");
            }
            lint
        })
        .collect()
}

/// The state of MirrorMaker 2, or why it could not be read.
pub(crate) type MirrorRead = Result<Arc<MirrorState>, String>;
