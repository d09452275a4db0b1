//! Reads what `status --merge` compares between stopped brokers: where each partition ends, and the node's quorum
//! state.

use crate::cluster::{MetadataImage, PartitionImage};
use crate::engine::read_follower_logs;
use crate::format::quorum_state::QuorumState;
use crate::host::Host;
use crate::host::ports::has_role;
use crate::plan::preflight::{DirState, PartitionFacts, SmallFile, StartupFacts};
use crate::plan::{HostVote, ReplicaEnd};
use crate::terms::LeaderEpoch;

/// Returns the end of each partition, or `None` unless the broker is stopped. It reads the batch headers after each
/// partition's last index entry.
pub(super) fn ends(host: &Host, facts: &StartupFacts) -> Option<Vec<ReplicaEnd>> {
    if !host.presence.is_down() {
        return None;
    }
    let image = facts.image.as_ref();
    let logs = read_follower_logs(host.disk(), &host.log_dirs).into_iter();
    let end = logs.map(|(partition, held)| ReplicaEnd {
        isr: image.and_then(|image| image.partition(&partition)).map(|known| known.isr.to_vec()),
        elr: image.and_then(|image| image.partition(&partition)).map_or_default(eligible),
        topic: partition.topic,
        partition: partition.partition,
        topic_id: held.topic_id,
        dir: held.log_dir.display().to_string(),
        leader_epoch: held.log.epochs.latest().unwrap_or(LeaderEpoch(-1)),
        log_end_offset: held.log.log_end,
        recovered_first: held.is_recovered,
    });
    Some(end.collect())
}

/// Returns the brokers outside the ISR that the controller may elect once the ISR is empty.
fn eligible(partition: &PartitionImage) -> Vec<i32> {
    if partition.isr.is_empty() { partition.leader_candidates().to_vec() } else { partition.elr.to_vec() }
}

/// Returns the node's state in the controller quorum. Returns `None` unless the node is stopped, and its metadata
/// log is readable or lost.
pub(super) fn vote(host: &Host, facts: &StartupFacts) -> Option<HostVote> {
    if !host.presence.is_down() {
        return None;
    }
    let inspection = host.topics().inspected.as_ref().and_then(|log| log.result.as_ref().ok());
    let replayed = inspection.map(|log| &log.replayed);
    let empty = is_log_lost(facts).then(MetadataImage::default);
    // Kafka loads less of a damaged log than krescue can read.
    let image = replayed.and_then(|replayed| replayed.image.as_ref()).or(facts.image.as_deref()).or(empty.as_ref())?;
    let is_understood = replayed.is_none_or(|replayed| !replayed.has_unknown_records());
    let topics = image.topics().map(|(_, topic)| (topic.topic_id, topic.partitions.numbered().len()));
    let mut states = facts.dirs.iter().filter_map(|dir| match &dir.quorum_state {
        SmallFile::Bytes(bytes) => QuorumState::parse(bytes).ok(),
        _ => None,
    });
    let state = states.next();
    let in_state = state.as_ref().map(|state| state.current_voters.clone());
    let in_file = || {
        let text = host.candidate.broker.properties.get("controller.quorum.voters")?;
        let id = |voter: &str| voter.split_once('@')?.0.trim().parse().ok();
        text.split(',').map(id).collect::<Option<Vec<i32>>>()
    };
    let known = |voters: Option<Vec<i32>>, source: &'static str| {
        let voters = voters.filter(|voters| !voters.is_empty())?;
        Some((voters, source))
    };
    // With a dynamic quorum, the voters are in the metadata log and no longer in `quorum-state`.
    let (mut voters, source) = known(Some(image.voters.clone()), "the metadata log")
        .or_else(|| known(in_state, "quorum-state"))
        .or_else(|| known(in_file(), "controller.quorum.voters"))
        .unwrap_or_default();
    voters.sort_unstable();
    Some(HostVote {
        voters,
        voters_source: source.to_owned(),
        quorum_epoch: state.map_or(LeaderEpoch(-1), |state| state.leader_epoch),
        log_epoch: image.epoch,
        log_end_offset: image.next_offset,
        is_controller: has_role(&host.candidate.broker, "controller"),
        topics: is_understood.then(|| topics.collect()),
        deleted_topics: replayed.iter().flat_map(|replayed| replayed.deleted_topics.keys().copied()).collect(),
    })
}

fn is_log_lost(facts: &StartupFacts) -> bool {
    let Some(home) = facts.dirs.iter().find(|dir| Some(&dir.path) == facts.config.metadata_dir.as_ref()) else {
        return false;
    };
    facts.config.is_kraft()
        && home.state == DirState::Listed
        && !home.partitions.iter().any(PartitionFacts::is_metadata_log)
}
