//! Samples a running broker's log dir, and reads again only what has changed.
//!
//! A sample costs two `stat` calls for each partition. That of its dir shows a roll or a deletion, and that of its active
//! segment shows growth. `notify` would cost more, because it subscribes to every write of the broker. Polling also has no
//! limit on watches and no queue that overflows, and works on network file systems.

mod partition;

use std::path::{Path, PathBuf};

use foldhash::HashMap;

use self::partition::{Pass, Tracked};
use super::log_facts::LogFiles;
use crate::disk::{DiskError, FileStat, Listed, ReadRateLimiter, Storage};
use crate::engine::read::dir_facts::read_whole;
use crate::engine::survey::volume_survey::is_kafka_dir;
use crate::format::file_name::{HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, RECOVERY_POINT_CHECKPOINT};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::plan::retention::CheckpointTimes;
use crate::plan::sample::{LogDirSample, PartitionSample};
use crate::terms::{Offset, Order, Timestamp, TopicPartition, limits};

/// Of the partitions that have only grown, a sample reads the last batch headers of this many. They take turns.
const TAILS_PER_SAMPLE: usize = 8;

/// What the last sample of one log dir has found.
#[derive(Debug)]
pub(crate) struct LogDirSampler {
    path: PathBuf,
    partitions: Vec<Tracked>,
    recovery_points: Checkpoint,
    high_watermarks: Checkpoint,
    log_starts: Checkpoint,
    samples: u64,
}

/// What one sample is asked for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SampleRequest<'a> {
    pub(crate) now: Timestamp,
    /// The partition dir whose segments are on screen. It does not wait for its turn.
    pub(crate) open: Option<&'a str>,
    pub(crate) bytes_per_second: Option<u64>,
}

impl LogDirSampler {
    pub(crate) fn new(path: PathBuf) -> Self {
        let [recovery_points, high_watermarks, log_starts] = Default::default();
        Self { path, partitions: Vec::new(), recovery_points, high_watermarks, log_starts, samples: 0 }
    }

    /// Returns the current sizes. The first sample lists every partition, and reads no closed segment.
    pub(crate) fn sample(
        &mut self,
        storage: &dyn Storage,
        request: SampleRequest<'_>,
    ) -> Result<LogDirSample, DiskError> {
        let device = storage.stat(&self.path)?.device;
        let entries = storage.list(&self.path)?;
        self.recovery_points.refresh(storage, &self.path, &entries, RECOVERY_POINT_CHECKPOINT);
        self.high_watermarks.refresh(storage, &self.path, &entries, HIGH_WATERMARK_CHECKPOINT);
        self.log_starts.refresh(storage, &self.path, &entries, LOG_START_CHECKPOINT);
        let rate_limit = ReadRateLimiter::limited(request.bytes_per_second);
        let files = LogFiles { storage, pace: &rate_limit, is_live: true, is_wanted: &|| true };
        self.samples += 1;
        let pass = Pass { files: &files, log_dir: &self.path, device, now: request.now, number: self.samples };

        // Both are sorted by name.
        let mut known = std::mem::take(&mut self.partitions).into_iter().peekable();
        for entry in entries {
            while known.next_if(|tracked| tracked.entry.name < entry.name).is_some() {}
            match known
                .next_if(|tracked| tracked.entry.name == entry.name && tracked.entry.stat.kind == entry.stat.kind)
            {
                Some(tracked) => self.partitions.push(tracked.follow(&pass, entry)),
                None if is_kafka_dir(&entry) => self.partitions.push(Tracked::read(&pass, entry, None)),
                None => {}
            }
        }
        take_turns(&mut self.partitions, &pass, request.open);

        let with_offsets = |tracked: &Tracked| {
            let sample = tracked.sample.clone();
            let offset = |of: &Checkpoint| of.offsets.get(sample.partition.as_ref()?).copied();
            PartitionSample {
                recovery_point: offset(&self.recovery_points),
                high_watermark: offset(&self.high_watermarks),
                log_start: offset(&self.log_starts),
                ..sample
            }
        };
        Ok(LogDirSample {
            path: self.path.clone(),
            partitions: self.partitions.iter().map(with_offsets).collect(),
            checkpoints: CheckpointTimes {
                high_watermarks: self.high_watermarks.stat.as_ref().map(modified),
                log_starts: self.log_starts.stat.as_ref().map(modified),
            },
        })
    }
}

/// Reads the open partition, and the grown ones that have waited longest. It also lists the one that has waited longest of
/// all, because neither `stat` shows a change inside a closed segment.
fn take_turns(partitions: &mut [Tracked], pass: &Pass<'_>, open: Option<&str>) {
    let mut waiting: Vec<_> = partitions.iter_mut().filter(|tracked| tracked.read_in < pass.number).collect();
    waiting.order_by_key(|tracked| tracked.read_in);
    let mut tails = 0;
    for (place, tracked) in waiting.into_iter().enumerate() {
        let is_open = open == Some(&tracked.entry.name);
        if place == 0 || tracked.has_unread_tail && tails < TAILS_PER_SAMPLE || is_open {
            tails += usize::from(tracked.has_unread_tail);
            tracked.has_unread_tail |= is_open && tracked.sample.tail.is_none();
            *tracked = Tracked::read(pass, tracked.entry.clone(), Some(tracked));
        }
    }
}

fn modified(stat: &FileStat) -> Timestamp {
    Timestamp(stat.mtime_ns.div_euclid(1_000_000))
}

/// The last readable version of a checkpoint file.
#[derive(Debug, Default)]
struct Checkpoint {
    stat: Option<FileStat>,
    offsets: HashMap<TopicPartition, Offset>,
}

impl Checkpoint {
    fn refresh(&mut self, storage: &dyn Storage, log_dir: &Path, entries: &[Listed], name: &str) {
        let stat = entries.iter().find(|file| file.name == name).map(|file| file.stat);
        if stat.is_none() {
            *self = Self::default();
        } else if stat != self.stat
            && let Ok(bytes) = read_whole(storage, &log_dir.join(name), limits::OFFSET_CHECKPOINT.bytes())
        {
            // Kafka also takes a malformed checkpoint as empty.
            *self =
                Self { stat, offsets: OffsetCheckpoint::parse(&bytes).unwrap_or_default().into_entries().collect() };
        }
    }
}
