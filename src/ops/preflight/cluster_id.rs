//! Searches the host for the cluster id of a node whose log dirs have lost it.

use std::collections::BTreeSet;

use crate::host::Host;
use crate::observe::server_log::LoggedClusterId;
use crate::plan::preflight::{ClusterIdTrace, StartupFacts, lacks_cluster_id};

/// Returns the cluster ids in the node's logs and in its container's variables. Reads nothing while a log dir has the id.
pub(super) fn cluster_id_traces(host: &Host, facts: &StartupFacts) -> Vec<ClusterIdTrace> {
    let mut traces = Vec::new();
    if !lacks_cluster_id(facts) {
        return traces;
    }
    let mut add = |source: String, logged: Vec<LoggedClusterId>| {
        for line in logged.into_iter().filter(|line| Some(line.node_id) == facts.config.node_id) {
            traces.push(ClusterIdTrace {
                cluster_id: line.cluster_id,
                incarnation: line.incarnation,
                source: source.clone(),
            });
        }
    };
    // Kafka's default logging sends the controller's lines to a file of their own.
    let logs = host.launch.logs_of_last_run(host.candidate.broker.path.as_deref());
    let files = logs.into_iter().flat_map(|file| [file.with_file_name("controller.log"), file]);
    for file in files.collect::<BTreeSet<_>>() {
        add(file.display().to_string(), LoggedClusterId::in_file(&file));
    }
    if let Some(unit) = &host.candidate.unit {
        add(format!("the journal of {unit}"), LoggedClusterId::in_journal(unit));
    }
    traces.extend(host.launch.cluster_id_variables());
    traces
}
