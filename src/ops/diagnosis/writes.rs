//! Finds partitions that refuse writes because their ISR is smaller than `min.insync.replicas`.

use super::{FollowerCause, RunningFacts};
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::cluster::PartitionImage;
use crate::observe::server_log::{RefusedWrites, Symptoms};
use crate::ops::Context;
use crate::ops::admin::kafka_options;
use crate::plan::preflight::min_isr_of;
use crate::present::replication::{Shortfall, alter_topics, writes_refused};
use crate::terms::TopicPartition;

/// Producers retry at least this often, in ms, so a refusal that the metadata does not confirm is over by then.
const MAX_SILENCE_MS: i64 = 10_000;

/// Returns the refused writes. If one of `causes` explains the missing replica, its step is used.
pub(super) fn refused(facts: &RunningFacts<'_>, causes: &[FollowerCause]) -> Option<Diagnosis> {
    let refusing = facts.log.refused_writes.iter().filter(|(partition, it)| still_refuses(facts, partition, it));
    let (partitions, refusals): (Vec<_>, Vec<_>) = refusing.unzip();
    let (first, min_isr) = (*partitions.first()?, refusals.first()?.min_isr);
    let state = facts.image.as_ref().and_then(|it| it.partition(first));
    let shortfall = state.map_or(Shortfall::Unknown, |it| shortfall(facts, it));
    let bootstrap = super::client(facts.host).map(|it| it.bootstrap());
    let connection = kafka_options(facts.context, bootstrap.as_deref().unwrap_or("HOST:PORT"));
    let lower = lower(&connection, &partitions, state.map_or(1, |it| it.isr.len()));
    let mut found = writes_refused(&partitions, min_isr, shortfall, &lower);
    if let Shortfall::Behind(id) = shortfall
        && let Some(cause) = causes.iter().find(|it| it.follower == Some(id) && it.diagnosis.harm < Harm::Note)
    {
        found.on_screen.clone_from(&cause.diagnosis.on_screen);
        found = found.with_step(cause.diagnosis.step.clone());
    }
    Some(found)
}

fn still_refuses(facts: &RunningFacts<'_>, partition: &TopicPartition, refused: &RefusedWrites) -> bool {
    let is_ongoing = refused.times.is_ongoing(facts.now, MAX_SILENCE_MS);
    let Some(image) = &facts.image else {
        return is_ongoing;
    };
    let configured = facts.host.candidate.broker.properties.get("min.insync.replicas");
    let min_isr = min_isr_of(image, &partition.topic, configured.and_then(|it| it.trim().parse().ok()));
    // Only the broker's static value can differ from what the broker runs with.
    let is_ongoing = is_ongoing && image.topic_config(&partition.topic, "min.insync.replicas").is_none();
    let led = image.partition(partition).filter(|it| it.leader == facts.host.node_id());
    led.is_some_and(|it| {
        it.isr.len() < refused.min_isr && (is_ongoing || it.isr.len() < usize::try_from(min_isr).unwrap_or(1))
    })
}

fn shortfall(facts: &RunningFacts<'_>, state: &PartitionImage) -> Shortfall {
    let missing = || state.replicas.iter().copied().filter(|id| !state.isr.contains(id));
    let down = missing().find(|id| facts.is_down(*id)).map(Shortfall::Down);
    down.or_else(|| missing().next().map(Shortfall::Behind)).unwrap_or(Shortfall::Replicas(state.replicas.len()))
}

fn lower(connection: &str, partitions: &[&TopicPartition], min_isr: usize) -> String {
    let topic: Vec<_> = partitions.iter().take(1).map(|it| it.topic.as_str()).collect();
    alter_topics(connection, &topic, &format!("--add-config min.insync.replicas={min_isr}"))
}

pub(super) fn in_log(context: &Context, log: &Symptoms) -> Option<Diagnosis> {
    let recent = log.refused_writes.iter().filter(|(_, it)| it.times.is_ongoing(log.now(), MAX_SILENCE_MS));
    let (partitions, refusals): (Vec<_>, Vec<_>) = recent.unzip();
    let min_isr = refusals.first()?.min_isr;
    let lower = lower(&kafka_options(context, "HOST:PORT"), &partitions, min_isr.saturating_sub(1).max(1));
    Some(writes_refused(&partitions, min_isr, Shortfall::Unknown, &lower))
}
