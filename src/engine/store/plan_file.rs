//! The file format of a stored plan: JSON lines, each in its own LZ4 frame.
//!
//! ```text
//! {..}                          the plan and its log dirs, without their partitions
//! [LOG DIR INDEX, [ROW, ..]]    the partitions in order, one chunk on each line
//! ```
//!
//! Compression shrinks a plan to a tenth, which matters if the state dir is nearly full. Chunks let all cores write
//! and read in parallel.

use std::io::{self, Read as _, Write as _};

use lz4_flex::frame::{BlockSize, FrameDecoder, FrameEncoder, FrameInfo};
use serde::Serialize;

use super::log_row::{LogRow, log_row};
use super::parallel::{LOGS_PER_PIECE, parallel_map};
use crate::plan::version_source::is_stored_guess;
use crate::plan::{PartitionPlan, RecoveryPlan};

/// The text of a plan is as large as the plan, so only this much of it is in memory at once.
const MAX_UNPACKED_BYTES: usize = 4 << 20;
/// A chunk has at most this many steps and stamps, unless a single partition has more.
const ROWS_PER_CHUNK: usize = 8192;

/// Serializes a plan, which is unchanged afterwards. A path that is not UTF-8 is an error.
pub(super) fn pack(plan: &mut RecoveryPlan) -> io::Result<Vec<u8>> {
    let dirs = plan.log_dirs.iter_mut();
    let logs: Vec<_> = dirs.map(|dir| std::mem::take(&mut dir.partitions)).collect();
    let head = packed_line(plan);
    let mut pieces = Vec::new();
    for (number, logs) in logs.iter().enumerate() {
        pieces.extend(chunks(logs).map(|logs| (number, logs)));
    }
    let lines =
        parallel_map(&pieces, |(number, logs)| packed_line(&(number, logs.iter().map(log_row).collect::<Vec<_>>())));
    for (dir, logs) in plan.log_dirs.iter_mut().zip(logs) {
        dir.partitions = logs;
    }
    let lines: io::Result<Vec<_>> = std::iter::once(head).chain(lines).collect();
    Ok(lines?.concat())
}

fn chunks(logs: &[PartitionPlan]) -> impl Iterator<Item = &[PartitionPlan]> {
    let rows = |log: &PartitionPlan| log.steps.len() + log.stamps.len();
    logs.chunks(LOGS_PER_PIECE).flat_map(move |piece| {
        let largest = piece.iter().map(rows).max().unwrap_or(0);
        piece.chunks((ROWS_PER_CHUNK / largest.max(1)).max(1))
    })
}

/// Parses only the plan and its log dirs, without their partitions.
pub(super) fn unpack_head(packed: impl io::Read) -> io::Result<RecoveryPlan> {
    let plan: RecoveryPlan = serde_json::from_str(&unpacked_line(packed)?)?;
    Ok(RecoveryPlan { is_version_guessed: is_stored_guess(&plan.version_source), ..plan })
}

/// Parses the output of [`pack`]. Only the plan's hash reveals missing chunks.
pub(super) fn unpack(mut packed: &[u8]) -> io::Result<RecoveryPlan> {
    let mut plan = unpack_head(&mut packed)?;
    while !packed.is_empty() {
        let mut lines = Vec::new();
        let mut bytes = 0;
        while !packed.is_empty() && bytes < MAX_UNPACKED_BYTES {
            let line = unpacked_line(&mut packed)?;
            bytes += line.len();
            lines.push(line);
        }
        for piece in parallel_map(&lines, |line| read_piece(line)) {
            let (number, logs) = piece?;
            let unknown = || io::Error::other(format!("it has no log dir number {number}"));
            let dir = plan.log_dirs.get_mut(number).ok_or_else(unknown)?;
            dir.partitions.extend(logs);
        }
    }
    Ok(plan)
}

fn unpacked_line(packed: impl io::Read) -> io::Result<String> {
    let mut line = String::new();
    FrameDecoder::new(packed).read_to_string(&mut line)?;
    Ok(line)
}

fn read_piece(line: &str) -> serde_json::Result<(usize, Vec<PartitionPlan>)> {
    let (number, rows): (usize, Vec<LogRow>) = serde_json::from_str(line)?;
    Ok((number, rows.into_iter().map(PartitionPlan::from).collect()))
}

fn packed_line(value: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    let frame = FrameInfo::new().block_size(BlockSize::Max64KB);
    let mut packed = FrameEncoder::with_frame_info(frame, Vec::new());
    packed.write_all(&line)?;
    Ok(packed.finish()?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::store::plan_hash::plan_hash;
    use crate::plan::{FileStamp, HandOver, LogDirPlan, PlanKind, Quarantine, Step, StepAction, Verdict};
    use crate::terms::{KafkaVersion, Offset, Timestamp};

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
            schema: 1,
            act: PlanKind::Recover,
            kafka_version: KafkaVersion::NEWEST_KNOWN,
            version_source: String::new(),
            is_version_guessed: false,
            now: Timestamp(0),
            hand_over: HandOver::Verify,
            quarantine: None,
            undoes: None,
            beside_broker: false,
            log_dirs: counts.iter().enumerate().map(dir).collect(),
        }
    }

    #[test]
    fn partitions_round_trip_in_order_within_their_log_dirs() {
        let counts = [3 * LOGS_PER_PIECE + 1, 0, LOGS_PER_PIECE, 1];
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
        assert_eq!(chunks(&plan.log_dirs[0].partitions).map(<[_]>::len).collect::<Vec<_>>(), [2, 2, 1]);
        assert_eq!(unpack(&pack(&mut plan).unwrap()).unwrap(), plan);
    }

    #[test]
    fn a_truncated_file_never_matches_the_plan() {
        let mut plan = plan_of(&[LOGS_PER_PIECE + 1, 1]);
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
        let plan = plan_of(&[2 * LOGS_PER_PIECE + 1]);
        for number in [0, LOGS_PER_PIECE - 1, LOGS_PER_PIECE, 2 * LOGS_PER_PIECE] {
            let mut other = plan.clone();
            other.log_dirs[0].partitions[number].verdict = Verdict::Refused { cause: String::new() };
            assert_ne!(plan_hash(&other), plan_hash(&plan), "log {number}");
        }
    }
}
