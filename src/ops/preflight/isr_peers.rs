//! Checks that the brokers which take over after a stop are up.
//!
//! The ISR does not show that. A broker stays in it for some seconds after a crash, and for good if only its listener
//! is cut off.

use std::collections::BTreeSet;
use std::sync::Arc;

use tokio::task::JoinSet;

use crate::host::Host;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::metadata::stopped_brokers;
use crate::ops::{DataOrigin, OpError};
use crate::plan::preflight::{SourceState, StartupFacts, unknown_isr};
use crate::terms::CommandLine;

/// Returns whether each broker that shares an ISR with this running one has answered.
pub(super) fn state(host: &Host, facts: &StartupFacts) -> SourceState {
    // Missing metadata is reported as a source of its own.
    let (Some(image), Some(node)) = (&facts.image, facts.config.node_id) else {
        return SourceState::Read;
    };
    let mut peers = BTreeSet::new();
    for (_, partition) in image.topics().flat_map(|(_, topic)| topic.partitions.numbered()) {
        if partition.isr.contains(&node) {
            peers.extend(partition.isr.iter().filter(|id| **id != node));
        }
    }
    if peers.is_empty() || !host.presence.is_running() || host.context().whose == DataOrigin::Demo {
        return SourceState::Read;
    }
    // A closed port also shows without a login.
    let silent = match stopped_brokers(image, &peers).pop_first() {
        Some(id) => Ok(Some(id)),
        None => first_without_answer(host, peers),
    };
    match silent {
        Ok(None) => SourceState::Read,
        Ok(Some(id)) => {
            SourceState::Missing(Box::new(unknown_isr(&format!("broker {id} is in the ISR, but does not answer"))))
        }
        Err(error) => SourceState::missing(
            format!("krescue could not ask whether the other brokers are up. Cause: {}.", error.in_one_line()),
            format!("Run {} to see how to connect.", CommandLine::replicas()),
        ),
    }
}

fn first_without_answer(host: &Host, peers: BTreeSet<i32>) -> Result<Option<i32>, OpError> {
    let live = BlockingClient::of_host(host)?;
    live.run(async {
        live.client.metadata(Some(&[])).await?;
        let mut requests = JoinSet::new();
        for id in peers {
            let client = Arc::clone(&live.client);
            requests.spawn(async move { client.versions(id).await.is_err().then_some(id) });
        }
        Ok(requests.join_all().await.into_iter().flatten().min())
    })
}
