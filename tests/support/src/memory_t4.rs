//! The `T4` fixture in memory: one partition of four segments, and its recovery inputs.

use std::collections::BTreeMap;

use krescue::log::FindingCode;
use krescue::plan::{OnLoss, PartitionPlan};
use krescue::terms::{KafkaVersion, Offset, Timestamp, TopicPartition};
use krescue::testing::format::file_name::{FileKind, segment_file_name};
use krescue::testing::format::producer_snapshot::{self, SnapshotEntry};
use krescue::testing::plan::{RecoveryConfig, RecoveryInputs, StopState};
use krescue::testing::terms::{ProducerEpoch, ProducerId};

use super::fixture::{TOPIC_ID, indexes, segment};
use super::memory_dir::MemoryDir;

pub fn log_name(base: i64) -> String {
    segment_file_name(Offset(base), FileKind::Log)
}

/// Returns `T4`: four segments with valid indexes and no snapshots.
pub fn t4() -> MemoryDir {
    let mut files = BTreeMap::new();
    for base in [0, 1000, 2000, 3000] {
        let bytes = segment(base);
        let (offset_index, time_index) = indexes(base);
        files.insert(segment_file_name(Offset(base), FileKind::Index), Some(offset_index));
        files.insert(segment_file_name(Offset(base), FileKind::TimeIndex), Some(time_index));
        files.insert(log_name(base), Some(bytes));
    }
    let metadata = format!("version: 0\ntopic_id: {TOPIC_ID}");
    files.insert("partition.metadata".to_owned(), Some(metadata.into_bytes()));
    files.insert("leader-epoch-checkpoint".to_owned(), Some(b"0\n1\n0 0\n".to_vec()));
    MemoryDir { name: "t-0".to_owned(), files }
}

pub fn inputs(recovery_point: i64) -> RecoveryInputs {
    RecoveryInputs {
        topic_partition: TopicPartition::new("t", 0),
        version: KafkaVersion::new(4, 4, 0),
        now: Timestamp(1_700_000_100_000),
        producer_id_expiration_ms: 86_400_000,
        stop: StopState::Unclean,
        recovery_point: Some(Offset(recovery_point)),
        log_start_offset: None,
        high_watermark: Some(Offset(4000)),
        config: RecoveryConfig::default(),
        on_loss: OnLoss::Ask,
        checkpoint_io_error: false,
        hand_over: krescue::plan::HandOver::Verify,
        truncation: None,
        replicas: None,
        quarantine: Some("quarantine".into()),
    }
}

/// Returns a snapshot of one producer whose transaction has been open since the offset `first`.
pub fn open_transaction(first: i64) -> Vec<u8> {
    producer_snapshot::encode(&[SnapshotEntry {
        producer_id: ProducerId(7),
        producer_epoch: ProducerEpoch(0),
        last_sequence: 0,
        last_offset: Offset(first),
        offset_delta: 0,
        timestamp: Timestamp(1_700_000_000_000),
        coordinator_epoch: -1,
        current_txn_first_offset: Some(Offset(first)),
    }])
}

pub fn bytes_of<'a>(dir: &'a mut MemoryDir, name: &str) -> &'a mut Vec<u8> {
    dir.files.get_mut(name).unwrap().as_mut().unwrap()
}

pub fn codes(plan: &PartitionPlan) -> Vec<FindingCode> {
    plan.findings.iter().map(|finding| finding.code).collect()
}

pub fn run(dir: &MemoryDir, plan: &PartitionPlan) -> MemoryDir {
    let mut after = dir.clone();
    plan.steps.iter().for_each(|step| after.apply(step));
    after
}

/// Plans again after each prefix of a plan's steps. Returns the prefixes that lead to a different result.
pub fn wrong_prefixes(dir: &MemoryDir, inputs: &RecoveryInputs, plan: &PartitionPlan) -> Vec<String> {
    let end = run(dir, plan);
    let mut half = dir.clone();
    let mut wrong = Vec::new();
    for (done, step) in plan.steps.iter().enumerate() {
        let rest = half.plan(inputs);
        let booted = if rest.verdict.is_applied() { run(&half, &rest) } else { half.clone() };
        if booted != end {
            wrong.push(format!("after {done} steps, before {}: {:?}", step.file, rest.verdict));
        }
        half.apply(step);
    }
    wrong
}
