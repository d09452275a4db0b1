//! Finds partitions that refuse writes: below `min.insync.replicas`, or with an index that is ahead of its log.
//!
//! For a running broker, the evidence is its server log. For a stopped one, the module counts the partitions that
//! refuse writes while it is down.

use super::{FollowerCause, RunningFacts, last_write};
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::check::health::{PartitionReplication, WriteRefusals};
use crate::host::Host;
use crate::metadata::PartitionImage;
use crate::observe::server_log::{RefusedWrites, Symptoms};
use crate::ops::Context;
use crate::ops::admin::kafka_options;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::offline::repeated_options;
use crate::plan::preflight::min_isr_of;
use crate::present::replication::{Shortfall, alter_topics_command, appends_fail, writes_refused};
use crate::terms::{CommandLine, Recurrence, TopicPartition};

/// Producers retry at least this often, in ms, so a refusal that the metadata does not confirm is over by then.
const MAX_SILENCE_MS: i64 = 10_000;

/// Returns the refused writes. If one of `causes` explains the missing replica, its step is used.
pub(super) fn diagnose_refused(facts: &RunningFacts<'_>, causes: &[FollowerCause]) -> Option<Diagnosis> {
    let refusing =
        facts.log.refused_writes.iter().filter(|(partition, writes)| still_refuses(facts, partition, writes));
    let (partitions, refusals): (Vec<_>, Vec<_>) = refusing.unzip();
    let first = *partitions.first()?;
    let min_isr = refusals.first()?.min_isr;
    let state = facts.image.as_ref().and_then(|image| image.partition(first));
    let shortfall = state.map_or(Shortfall::Unknown, |state| shortfall(facts, state));
    let bootstrap = BlockingClient::of_host(facts.host).ok().map(|client| client.bootstrap());
    let connection = kafka_options(facts.context, bootstrap.as_deref().unwrap_or("HOST:PORT"));
    let command = min_isr_command(&connection, &partitions, state.map_or(1, |state| state.isr.len()));
    let mut found = writes_refused(&partitions, min_isr, shortfall, &command);
    if let Shortfall::Behind(id) = shortfall
        && let Some(cause) = causes.iter().find(|cause| cause.follower == Some(id) && cause.diagnosis.harm < Harm::Note)
    {
        found = found.with_advice_of(&cause.diagnosis);
    }
    Some(found)
}

/// Checks whether a logged refusal still holds: this broker still leads `partition`, and its ISR is still too small.
/// Without metadata, only recent log lines count.
fn still_refuses(facts: &RunningFacts<'_>, partition: &TopicPartition, refused: &RefusedWrites) -> bool {
    let is_ongoing = refused.times.is_ongoing(facts.now, MAX_SILENCE_MS);
    let Some(image) = &facts.image else {
        return is_ongoing;
    };
    let Some(state) = image.partition(partition).filter(|state| state.leader == facts.host.node_id()) else {
        return false;
    };
    let min_isr = min_isr_of(image, &partition.topic, configured_min_isr(facts.host));
    let is_below_setting = state.isr.len() < usize::try_from(min_isr).unwrap_or(1);
    // Recent log lines overrule `min_isr` only if that comes from `server.properties`, which may have been edited.
    let log_overrules = is_ongoing && image.topic_config(&partition.topic, "min.insync.replicas").is_none();
    state.isr.len() < refused.min_isr && (is_below_setting || log_overrules)
}

/// Returns the writes that fail because an index has entries beyond the log end.
pub(super) fn diagnose_old_indexes(facts: &RunningFacts<'_>) -> Option<Diagnosis> {
    let failing = facts.log.failed_appends.iter().filter(|(partition, times)| still_fails(facts, partition, times));
    describe_old_indexes(facts.context, &Vec::from_iter(failing.map(|(partition, _)| partition)))
}

/// Checks whether writes to `partition` still fail. All do until the segment rolls, so a later write ends the fault.
fn still_fails(facts: &RunningFacts<'_>, partition: &TopicPartition, times: &Recurrence) -> bool {
    let name = partition.to_string();
    let Some(written) = facts.host.log_dirs.iter().find_map(|dir| last_write(&dir.join(&name))) else {
        return false;
    };
    // A failed write also changes the segment, and can be newer than the lines that were read.
    written.seconds_since(times.last()) == 0 || times.is_ongoing(facts.now, MAX_SILENCE_MS)
}

fn describe_old_indexes(context: &Context, partitions: &[&TopicPartition]) -> Option<Diagnosis> {
    if partitions.is_empty() {
        return None;
    }
    Some(appends_fail(partitions, &CommandLine::preflight().with(&repeated_options(context))))
}

fn configured_min_isr(host: &Host) -> Option<i32> {
    host.candidate.broker.properties.get("min.insync.replicas")?.trim().parse().ok()
}

/// Counts the partitions of a stopped broker that refuse writes. The only broker of a cluster needs no such count.
pub(crate) fn refusals_while_stopped(host: &Host) -> Option<WriteRefusals> {
    if !host.broker_state.is_down() {
        return None;
    }
    let id = host.node_id()?;
    let image = host.topics().image.as_deref()?;
    if let Some(cluster) = host.cluster() {
        let own = cluster.metadata.partitions.iter().filter(|(_, state)| state.replicas.contains(&id));
        let own = own.map(|(partition, state)| PartitionReplication {
            topic: &partition.topic,
            has_leader: state.leader.is_some(),
            replicas: state.replicas.len(),
            in_sync: state.isr.len(),
        });
        return Some(WriteRefusals::count(own, image, configured_min_isr(host)));
    }
    // A damaged metadata log can lack the record that added a replica.
    if !host.skips_batches() || host.topics().damage.is_some() || host.is_only_broker() {
        return None;
    }
    // `status` queries no broker, and the stored ISRs are old. It counts what fails even with all peers in sync.
    let own = image.partitions().filter(|(_, _, state)| state.replicas.contains(&id)).map(|(topic, _, state)| {
        let replicas = state.replicas.len();
        PartitionReplication { topic, has_leader: replicas > 1, replicas, in_sync: replicas - 1 }
    });
    Some(WriteRefusals::count(own, image, configured_min_isr(host)))
}

/// Returns why the ISR is too small: a replica is down, one lags, or the partition has too few replicas.
fn shortfall(facts: &RunningFacts<'_>, state: &PartitionImage) -> Shortfall {
    let missing = || state.replicas.iter().copied().filter(|id| !state.isr.contains(id));
    let down = missing().find(|id| facts.is_down(*id)).map(Shortfall::Down);
    down.or_else(|| missing().next().map(Shortfall::Behind)).unwrap_or(Shortfall::TooFewReplicas(state.replicas.len()))
}

/// Returns the command that sets `min.insync.replicas` to `min_isr` for the topic of the first of `partitions`.
fn min_isr_command(connection: &str, partitions: &[&TopicPartition], min_isr: usize) -> String {
    let topic: Vec<_> = partitions.iter().take(1).map(|partition| partition.topic.as_str()).collect();
    alter_topics_command(connection, &topic, &format!("--add-config min.insync.replicas={min_isr}"))
}

/// Returns the failed or refused writes that a server log shows by itself, without the broker's metadata.
pub(super) fn in_log(context: &Context, log: &Symptoms) -> Option<Diagnosis> {
    describe_old_indexes(context, &Vec::from_iter(log.failed_appends.keys())).or_else(|| refused_in_log(context, log))
}

fn refused_in_log(context: &Context, log: &Symptoms) -> Option<Diagnosis> {
    let recent =
        log.refused_writes.iter().filter(|(_, writes)| writes.times.is_ongoing(log.last_line_time(), MAX_SILENCE_MS));
    let (partitions, refusals): (Vec<_>, Vec<_>) = recent.unzip();
    let min_isr = refusals.first()?.min_isr;
    let command = min_isr_command(&kafka_options(context, "HOST:PORT"), &partitions, min_isr.saturating_sub(1).max(1));
    Some(writes_refused(&partitions, min_isr, Shortfall::Unknown, &command))
}
