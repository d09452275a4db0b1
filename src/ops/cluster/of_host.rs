//! Asks the cluster of this host's broker, whether or not that broker is running.
//!
//! `ops::next_step` uses this for the facts that the choice of a step needs, such as the other brokers' free space.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::connection::{live_client, new_runtime};
use crate::client::Client;
use crate::host::Host;
use crate::ops::Context;
use crate::plan::volumes::{BrokerSpace, ReportedDir};

/// How long a step waits for the volumes of all brokers. One that hangs gets a quarter of that.
const TIMEOUT: Duration = Duration::from_secs(8);
/// The time between the two sizes that give a rate.
const SAMPLE_TIME: Duration = Duration::from_secs(2);

/// Asks this broker if it serves, and else the others. Returns `None` if none answers.
pub(crate) fn ask_cluster<T: Send>(
    context: &Context,
    host: &Host,
    question: impl AsyncFnOnce(&Client) -> Option<T> + Send,
) -> Option<T> {
    if host.broker_state.is_running() {
        let live = live_client(context, Ok(host.candidate.clone())).ok()?;
        return new_runtime().ok()?.block_on(question(&live.client));
    }
    host.cluster()?.query_again(|client| async move { question(&client).await })?
}

/// Returns the space of the running brokers that report their volumes, unless only `own_broker` does.
pub(crate) async fn broker_spaces(client: &Client, own_broker: Option<i32>) -> Vec<BrokerSpace> {
    let Ok(metadata) = client.metadata(Some(&[])).await else {
        return Vec::new();
    };
    let ids: Vec<i32> = metadata.brokers.iter().map(|broker| broker.id).collect();
    if ids.iter().all(|id| Some(*id) == own_broker) {
        return Vec::new();
    }
    let mut reports = Vec::new();
    let deadline = Instant::now() + TIMEOUT;
    for id in ids {
        let answer = timeout_at(deadline.min(Instant::now() + TIMEOUT / 4), reported_dirs(client, id)).await;
        reports.extend(answer.ok().flatten().map(|dirs| (id, dirs)));
    }
    if reports.iter().all(|(id, _)| Some(*id) == own_broker) {
        return Vec::new();
    }
    reports.iter().map(|(id, dirs)| BrokerSpace::from_reports(dirs).with_own(Some(*id) == own_broker)).collect()
}

/// Returns the most bytes per second that any broker gets for topics other than `flooded_topic`.
pub(crate) async fn max_other_write_rate(client: &Client, flooded_topic: &str) -> Option<u64> {
    let brokers = client.metadata(Some(&[])).await.ok()?.brokers;
    let sizes = async || {
        let mut sizes = BTreeMap::new();
        for broker in &brokers {
            let dirs = timeout(TIMEOUT / 4, client.log_dirs(broker.id)).await.ok().and_then(Result::ok);
            let replicas = dirs.into_iter().flatten().flat_map(|dir| dir.replicas);
            let others = replicas.filter(|replica| !replica.is_future && replica.partition.topic != flooded_topic);
            sizes.extend(others.map(|replica| ((broker.id, replica.partition), replica.bytes)));
        }
        sizes
    };
    let started = Instant::now();
    let before = sizes().await;
    sleep_until(started + SAMPLE_TIME).await;
    let seconds = started.elapsed().as_secs();
    let mut grown: BTreeMap<i32, u64> = BTreeMap::new();
    for (replica @ (broker, _), bytes) in &sizes().await {
        *grown.entry(*broker).or_default() += before.get(replica).map_or(0, |earlier| bytes.saturating_sub(*earlier));
    }
    grown.into_values().max()?.checked_div(seconds)
}

/// Returns `None` unless the broker reports the size of all its log dirs. An offline one hides its replicas.
async fn reported_dirs(client: &Client, broker: i32) -> Option<Vec<ReportedDir>> {
    let mut dirs = Vec::new();
    for dir in client.log_dirs(broker).await.ok()? {
        let replicas = dir.replicas.into_iter().filter(|replica| !replica.is_future);
        let replicas = replicas.map(|replica| (replica.partition.topic, replica.bytes)).collect();
        dirs.push(ReportedDir { total: dir.total_bytes?, free: dir.usable_bytes?, replicas });
    }
    Some(dirs)
}
