//! The records with which a producer has filled the volume before the demo begins.

use std::path::PathBuf;

use super::broker::{RECORDS_PER_TICK, replace};
use super::cluster::read_replicas;
use super::peers::Producer;
use super::replica::{Replica, batches};
use super::{Outcome, TICK};
use crate::format::file_name::HIGH_WATERMARK_CHECKPOINT;
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::terms::Timestamp;

const DURATION_MS: i64 = 600_000;
/// One batch stands for the writes of this many ticks.
const TICKS_PER_BATCH: u32 = 20;
const SEGMENT_BYTES: u64 = 1 << 20;

/// Appends to `topic` at the rate of the simulated producer, and returns the time at which that has ended.
pub(crate) fn write_flood(log_dirs: &[PathBuf], topic: &str, began: Timestamp) -> Outcome<Timestamp> {
    let ended = Timestamp(began.0 + DURATION_MS);
    for (partition, mut replica) in read_replicas(log_dirs.to_vec())? {
        if partition.topic != topic {
            continue;
        }
        extend(&mut replica, began, ended)?;
        let path = replica.dir.with_file_name(HIGH_WATERMARK_CHECKPOINT);
        let mut entries = OffsetCheckpoint::parse(&std::fs::read(&path)?)?.entries().to_vec();
        entries.retain(|(other, _)| *other != partition);
        entries.push((partition, replica.end));
        replace(&path, &OffsetCheckpoint::new(entries).encode(), ended)?;
    }
    Ok(ended)
}

fn extend(replica: &mut Replica, began: Timestamp, ended: Timestamp) -> Outcome {
    let active = replica.read(*replica.segments().last().ok_or("a partition has no segment")?);
    let last = *batches(&active).last().ok_or("an active segment is empty")?.header();
    replica.end = last.next_offset();
    let producer = Producer::after(replica);
    let interval_ms = usize::try_from((TICK * TICKS_PER_BATCH).as_millis())?;
    for at in (began.0..=ended.0).step_by(interval_ms).map(Timestamp) {
        replica.roll_if_over(SEGMENT_BYTES, at)?;
        let end = replica.end.plus((RECORDS_PER_TICK * TICKS_PER_BATCH).into());
        producer.write(replica, end, last.partition_leader_epoch, at)?;
    }
    Ok(())
}
