//! Computes a plan's hash, which guarantees that the applied plan is the confirmed one.

use std::fmt::Debug;

use ring::digest::{Context, SHA256};
use serde::Serialize;

use super::log_row::{stamp_rows, step_rows};
use super::parallel::{LOGS_PER_PIECE, parallel_map};
use crate::plan::salvage::Salvage;
use crate::plan::{
    CheckpointEntry, DirUndo, FileStamp, HandOver, LoweredCheckpoints, PartitionPlan, RecoveryPlan, Repair, hex, sha256,
};
use crate::terms::{KafkaVersion, Offset, TopicPartition};

/// The fields that the hash covers, in order. A change to any of them gives a different plan.
#[derive(Debug, Serialize)]
struct Hashed<'a> {
    schema: u32,
    kafka_version: KafkaVersion,
    hand_over: HandOver,
    quarantine: Option<&'a std::path::Path>,
    #[serde(skip_serializing_if = "Option::is_none")]
    undoes: Option<&'a str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    beside_broker: bool,
    log_dirs: Vec<HashedDir<'a>>,
}

#[derive(Debug, Serialize)]
struct HashedDir<'a> {
    path: &'a std::path::Path,
    hand_over: HandOver,
    recovery_points: Option<Vec<(&'a str, i32, Offset)>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    lowered: Option<&'a LoweredCheckpoints>,
    #[serde(skip_serializing_if = "Option::is_none")]
    log_starts: Option<&'a [CheckpointEntry]>,
    removes_marker: bool,
    stamps: &'a [FileStamp],
    /// One hash for each chunk of partitions.
    partitions: Vec<String>,
    #[serde(skip_serializing_if = "<[Repair]>::is_empty")]
    mends: &'a [Repair],
    #[serde(skip_serializing_if = "Option::is_none")]
    undo: Option<&'a DirUndo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    salvages: Vec<&'a Salvage>,
}

/// Returns the SHA-256, in lower-case hex, of ordered steps, stamps, contents, version, hand-over and quarantine.
pub(in crate::engine) fn plan_hash(plan: &RecoveryPlan) -> String {
    sha256(&text_of(&Hashed {
        schema: plan.schema,
        kafka_version: plan.kafka_version,
        hand_over: plan.hand_over,
        quarantine: plan.quarantine.as_deref(),
        undoes: plan.undoes.as_deref(),
        beside_broker: plan.beside_broker,
        log_dirs: plan.log_dirs.iter().map(hashed_dir).collect(),
    }))
}

fn hashed_dir(dir: &crate::plan::LogDirPlan) -> HashedDir<'_> {
    let pieces: Vec<_> = dir.partitions.chunks(LOGS_PER_PIECE).collect();
    HashedDir {
        path: &dir.path,
        hand_over: dir.hand_over,
        recovery_points: dir.recovery_points.as_deref().map(entry_rows),
        lowered: dir.lowered.as_ref(),
        log_starts: dir.log_starts.as_deref(),
        removes_marker: dir.removes_marker,
        stamps: &dir.stamps,
        partitions: parallel_map(&pieces, |logs| hash_of_logs(logs)),
        mends: &dir.mends,
        undo: dir.undo.as_ref(),
        salvages: dir.partitions.iter().filter_map(|log| log.verdict.salvage()).collect(),
    }
}

fn entry_rows(entries: &[CheckpointEntry]) -> Vec<(&str, i32, Offset)> {
    let rows = entries.iter().map(|entry| {
        let TopicPartition { topic, partition } = &entry.topic_partition;
        (topic.as_str(), *partition, entry.offset)
    });
    rows.collect()
}

/// Hashes the JSON array of `logs`. Only the text of one partition is in memory at a time.
fn hash_of_logs(logs: &[PartitionPlan]) -> String {
    let mut digest = Context::new(&SHA256);
    digest.update(b"[");
    for (index, log) in logs.iter().enumerate() {
        if index > 0 {
            digest.update(b",");
        }
        let row = (&log.dir_name, log.verdict.is_applied(), step_rows(&log.steps), stamp_rows(&log.stamps));
        digest.update(&text_of(&row));
    }
    digest.update(b"]");
    hex(digest.finish().as_ref())
}

fn text_of(value: &(impl Serialize + Debug)) -> Vec<u8> {
    // Only a path that is not UTF-8 fails to serialize; its debug form is as unique.
    serde_json::to_vec(value).unwrap_or_else(|_| format!("{value:?}").into_bytes())
}
