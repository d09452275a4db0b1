//! Serializes a plan, for its file and for its hash. The hash guarantees that the applied plan is the confirmed one.
//!
//! The file has JSON lines, each in its own LZ4 frame:
//!
//! ```text
//! {..}                          the plan and its log dirs, without their partitions
//! [LOG DIR INDEX, [ROW, ..]]    the partitions in order, one chunk on each line
//! ```
//!
//! A row is a partition's plan as an array without field names. With thousands of partitions, this is faster to write,
//! hash and read. Compression shrinks a plan to a tenth, which matters if the state dir is nearly full. Chunks let all
//! cores write and read in parallel.

use std::fmt::Debug;
use std::io::{self, Read as _, Write as _};

use lz4_flex::frame::{BlockSize, FrameDecoder, FrameEncoder, FrameInfo};
use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use super::parallel::{PARTITIONS_PER_CHUNK, parallel_map};
use crate::log::Finding;
use crate::plan::salvage::Salvage;
use crate::plan::version_source::is_stored_guess;
use crate::plan::{
    CheckpointEntry, DirRepair, DirUndo, FileStamp, HandOver, LoweredCheckpoints, PartitionPlan, Quarantine,
    RecoveryConfig, RecoveryPlan, SegmentSummary, Step, StepAction, Verdict, hex, sha256,
};
use crate::terms::{KafkaVersion, Offset, TopicPartition};

/// Only this much JSON text is in memory at once, because all of it would double the memory that a plan takes.
const MAX_UNPACKED_BYTES: usize = 4 << 20;
/// The limit for one chunk, unless a single partition has more. A stamp is a file's inode, length and mtime.
const MAX_STEPS_AND_STAMPS: usize = 8192;

/// Serializes a plan, which is unchanged afterwards. A path that is not UTF-8 is an error.
pub(super) fn pack(plan: &mut RecoveryPlan) -> io::Result<Vec<u8>> {
    // The partitions are taken out for a moment, so that the first line lacks them.
    let by_dir: Vec<_> = plan.log_dirs.iter_mut().map(|dir| std::mem::take(&mut dir.partitions)).collect();
    let head = pack_line(plan);
    let mut chunks = Vec::new();
    for (dir_index, partitions) in by_dir.iter().enumerate() {
        chunks.extend(file_chunks(partitions).map(|chunk| (dir_index, chunk)));
    }
    let lines = parallel_map(&chunks, |(dir_index, chunk)| {
        pack_line(&(dir_index, chunk.iter().map(partition_row).collect::<Vec<_>>()))
    });
    for (dir, partitions) in plan.log_dirs.iter_mut().zip(by_dir) {
        dir.partitions = partitions;
    }
    let lines: io::Result<Vec<_>> = std::iter::once(head).chain(lines).collect();
    Ok(lines?.concat())
}

fn file_chunks(partitions: &[PartitionPlan]) -> impl Iterator<Item = &[PartitionPlan]> {
    let steps_and_stamps = |partition: &PartitionPlan| partition.steps.len() + partition.stamps.len();
    partitions.chunks(PARTITIONS_PER_CHUNK).flat_map(move |chunk| {
        let largest = chunk.iter().map(steps_and_stamps).max().unwrap_or(0);
        chunk.chunks((MAX_STEPS_AND_STAMPS / largest.max(1)).max(1))
    })
}

/// Parses only the plan and its log dirs, without their partitions.
pub(super) fn unpack_head(packed: impl io::Read) -> io::Result<RecoveryPlan> {
    let plan: RecoveryPlan = serde_json::from_str(&unpack_line(packed)?)?;
    Ok(RecoveryPlan { is_version_guessed: is_stored_guess(&plan.version_source), ..plan })
}

/// Parses the output of [`pack`]. Only the plan's hash reveals missing chunks.
pub(super) fn unpack(mut packed: &[u8]) -> io::Result<RecoveryPlan> {
    let mut plan = unpack_head(&mut packed)?;
    while !packed.is_empty() {
        let mut lines = Vec::new();
        let mut bytes = 0;
        while !packed.is_empty() && bytes < MAX_UNPACKED_BYTES {
            let line = unpack_line(&mut packed)?;
            bytes += line.len();
            lines.push(line);
        }
        for chunk in parallel_map(&lines, |line| parse_chunk(line)) {
            let (dir_index, partitions) = chunk?;
            let unknown = || io::Error::other(format!("it has no log dir number {dir_index}"));
            plan.log_dirs.get_mut(dir_index).ok_or_else(unknown)?.partitions.extend(partitions);
        }
    }
    Ok(plan)
}

fn unpack_line(packed: impl io::Read) -> io::Result<String> {
    let mut line = String::new();
    FrameDecoder::new(packed).read_to_string(&mut line)?;
    Ok(line)
}

fn parse_chunk(line: &str) -> serde_json::Result<(usize, Vec<PartitionPlan>)> {
    let (dir_index, rows): (usize, Vec<PartitionPlanRow>) = serde_json::from_str(line)?;
    Ok((dir_index, rows.into_iter().map(PartitionPlan::from).collect()))
}

fn pack_line(value: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    let frame = FrameInfo::new().block_size(BlockSize::Max64KB);
    let mut packed = FrameEncoder::with_frame_info(frame, Vec::new());
    packed.write_all(&line)?;
    Ok(packed.finish()?)
}

/// The fields that the hash covers, in order. A change to any of them gives a different plan.
#[derive(Debug, Serialize)]
struct HashedPlan<'a> {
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
    #[serde(skip_serializing_if = "<[DirRepair]>::is_empty")]
    mends: &'a [DirRepair],
    #[serde(skip_serializing_if = "Option::is_none")]
    undo: Option<&'a DirUndo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    salvages: Vec<&'a Salvage>,
}

/// Returns the SHA-256, in lower-case hex, of everything that decides what an apply does. Findings are left out.
pub(in crate::engine) fn plan_hash(plan: &RecoveryPlan) -> String {
    sha256(&json_bytes(&HashedPlan {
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
    let chunks: Vec<_> = dir.partitions.chunks(PARTITIONS_PER_CHUNK).collect();
    HashedDir {
        path: &dir.path,
        hand_over: dir.hand_over,
        recovery_points: dir.recovery_points.as_deref().map(entry_rows),
        lowered: dir.lowered.as_ref(),
        log_starts: dir.log_starts.as_deref(),
        removes_marker: dir.removes_marker,
        stamps: &dir.stamps,
        partitions: parallel_map(&chunks, |partitions| hash_chunk(partitions)),
        mends: &dir.mends,
        undo: dir.undo.as_ref(),
        salvages: dir.partitions.iter().filter_map(|partition| partition.verdict.salvage()).collect(),
    }
}

fn entry_rows(entries: &[CheckpointEntry]) -> Vec<(&str, i32, Offset)> {
    let rows = entries.iter().map(|entry| {
        let TopicPartition { topic, partition } = &entry.topic_partition;
        (topic.as_str(), *partition, entry.offset)
    });
    rows.collect()
}

/// Hashes the JSON array of `partitions`. Only the text of one partition is in memory at a time.
fn hash_chunk(partitions: &[PartitionPlan]) -> String {
    let mut digest = Context::new(&SHA256);
    digest.update(b"[");
    for (index, plan) in partitions.iter().enumerate() {
        if index > 0 {
            digest.update(b",");
        }
        let row = (&plan.dir_name, plan.verdict.is_applied(), step_rows(&plan.steps), stamp_rows(&plan.stamps));
        digest.update(&json_bytes(&row));
    }
    digest.update(b"]");
    hex(digest.finish().as_ref())
}

fn json_bytes(value: &(impl Serialize + Debug)) -> Vec<u8> {
    // Only a path that is not UTF-8 fails to serialize; its debug form is as unique.
    serde_json::to_vec(value).unwrap_or_else(|_| format!("{value:?}").into_bytes())
}

type StepRow<Text, Action> = (Text, Action, Quarantine, bool, Text);
type StampRow<Text> = (Text, u64, u64, i64);

/// The deserialized form of [`partition_row`].
#[derive(Deserialize)]
struct PartitionPlanRow(
    String,
    Option<TopicPartition>,
    Verdict,
    Vec<Finding>,
    Vec<StepRow<String, StepAction>>,
    Vec<SegmentSummary>,
    [Option<Offset>; 4],
    RecoveryConfig,
    u64,
    Vec<StampRow<String>>,
);

/// Returns a partition's whole plan in the form that [`PartitionPlanRow`] reads.
fn partition_row(partition: &PartitionPlan) -> impl Serialize {
    (
        &partition.dir_name,
        &partition.topic_partition,
        &partition.verdict,
        &partition.findings,
        step_rows(&partition.steps),
        &partition.segments,
        [partition.log_start_offset, partition.log_end_offset, partition.recovery_point, partition.high_watermark],
        partition.config,
        partition.scan_bytes,
        stamp_rows(&partition.stamps),
    )
}

fn step_rows(steps: &[Step]) -> Vec<StepRow<&str, &StepAction>> {
    steps.iter().map(|step| (&*step.file, &step.action, step.quarantine, step.after_sync, &*step.reason)).collect()
}

fn stamp_rows(stamps: &[FileStamp]) -> Vec<StampRow<&str>> {
    stamps.iter().map(|stamp| (stamp.name.as_str(), stamp.inode, stamp.len, stamp.mtime_ns)).collect()
}

impl From<PartitionPlanRow> for PartitionPlan {
    fn from(row: PartitionPlanRow) -> Self {
        let step =
            |(file, action, quarantine, after_sync, reason)| Step { file, action, quarantine, after_sync, reason };
        let stamp = |(name, inode, len, mtime_ns)| FileStamp { name, inode, len, mtime_ns };
        let [log_start_offset, log_end_offset, recovery_point, high_watermark] = row.6;
        Self {
            dir_name: row.0,
            topic_partition: row.1,
            verdict: row.2,
            findings: row.3,
            steps: row.4.into_iter().map(step).collect(),
            segments: row.5,
            log_start_offset,
            log_end_offset,
            recovery_point,
            high_watermark,
            config: row.7,
            scan_bytes: row.8,
            stamps: row.9.into_iter().map(stamp).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{LogDirPlan, PlanKind};
    use crate::terms::Timestamp;

    /// Returns a plan whose log dirs have these numbers of partitions.
    fn plan_of(counts: &[usize]) -> RecoveryPlan {
        let log = |number| PartitionPlan {
            steps: vec![Step {
                file: "file".to_owned(),
                action: StepAction::SetLen { from: 2, to: 1 },
                quarantine: Quarantine::Keep,
                after_sync: true,
                reason: "reason".to_owned(),
            }],
            log_start_offset: Some(Offset(3)),
            log_end_offset: Some(Offset(4)),
            recovery_point: Some(Offset(5)),
            scan_bytes: 6,
            stamps: vec![FileStamp { name: "file".to_owned(), inode: 7, len: 8, mtime_ns: -9 }],
            ..PartitionPlan::of(format!("t-{number}"), None, Verdict::Recover)
        };
        let dir = |(number, count): (usize, &usize)| LogDirPlan {
            partitions: (0..*count).map(log).collect(),
            ..LogDirPlan::empty(format!("/data{number}").into())
        };
        RecoveryPlan {
            hand_over: HandOver::Verify,
            ..RecoveryPlan::new(
                PlanKind::Recover,
                KafkaVersion::NEWEST_KNOWN,
                Timestamp(0),
                counts.iter().enumerate().map(dir).collect(),
            )
        }
    }

    #[test]
    fn partitions_round_trip_in_order_within_their_log_dirs() {
        let counts = [3 * PARTITIONS_PER_CHUNK + 1, 0, PARTITIONS_PER_CHUNK, 1];
        let mut plan = plan_of(&counts);
        let packed = pack(&mut plan).unwrap();
        assert_eq!(plan, plan_of(&counts));
        assert_eq!(unpack(&packed).unwrap(), plan);
    }

    #[test]
    fn large_partitions_are_written_in_small_chunks() {
        let mut plan = plan_of(&[5]);
        for log in &mut plan.log_dirs[0].partitions {
            log.steps = vec![log.steps[0].clone(); 3000];
        }
        assert_eq!(file_chunks(&plan.log_dirs[0].partitions).map(<[_]>::len).collect::<Vec<_>>(), [2, 2, 1]);
        assert_eq!(unpack(&pack(&mut plan).unwrap()).unwrap(), plan);
    }

    #[test]
    fn a_truncated_file_never_matches_the_plan() {
        let mut plan = plan_of(&[PARTITIONS_PER_CHUNK + 1, 1]);
        let packed = pack(&mut plan).unwrap();
        let hash = plan_hash(&plan);
        for len in (0..packed.len()).rev().take(400) {
            if let Ok(read) = unpack(&packed[..len]) {
                assert_eq!(plan_hash(&read) == hash, read == plan, "{len} bytes");
            }
        }
    }

    #[test]
    fn the_hash_covers_every_partition() {
        let plan = plan_of(&[2 * PARTITIONS_PER_CHUNK + 1]);
        for number in [0, PARTITIONS_PER_CHUNK - 1, PARTITIONS_PER_CHUNK, 2 * PARTITIONS_PER_CHUNK] {
            let mut other = plan.clone();
            other.log_dirs[0].partitions[number].verdict = Verdict::Refused { cause: String::new() };
            assert_ne!(plan_hash(&other), plan_hash(&plan), "log {number}");
        }
    }
}
