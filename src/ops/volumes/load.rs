//! Lists the replicas of each volume, with the sizes and times of their segments.
//!
//! The result is a `VolumeLoad`, from which krescue projects when the volume will be full. A volume is *served* if a
//! running broker uses it. *Self-freeing* bytes are those that Kafka will free by itself, as in a new `.deleted` file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::disk::{DiskEntryKind, DiskError, FileStat, ListedEntry, RealStorage, Storage, Volume, pool_id_of};
use crate::format::file_name::{DirName, FileKind, HIGH_WATERMARK_CHECKPOINT, PartitionFile};
use crate::host::Host;
use crate::log::UsageKind;
use crate::plan::volumes::{
    MIN_PREALLOCATED, MIN_WRITING_MS, Quota, ReplicaLoad, SegmentTimes, UsageCause, VolumeLoad,
};
use crate::terms::{Order, Timestamp, TopicPartition};

pub(crate) use crate::engine::volumes::volume_space_facts;

/// Kafka writes its high watermarks this often by default, in ms.
const CHECKPOINT_MS: i64 = 5_000;
/// A deleted or temporary file counts as self-freeing until it has been unchanged for this many ms (11 minutes). By
/// default, Kafka removes such a file after one minute.
const MAX_DELETE_DELAY_MS: i64 = 660_000;

/// What is needed to read the size of a partition dir again.
struct ReplicaDir {
    kind: UsageKind,
    stat: FileStat,
    /// The name and the state of the newest `.log`.
    active: Option<(String, FileStat)>,
    /// `None` for a stale dir and for the metadata log.
    partition: Option<TopicPartition>,
}

/// A volume with its replicas. `dirs` has the same order as those.
pub(super) struct ListedVolume {
    pub(super) load: VolumeLoad,
    dirs: Vec<ReplicaDir>,
}

impl ListedVolume {
    pub(super) fn all(host: &Host, now: Timestamp, quota: Option<Quota>) -> Vec<Self> {
        let mut by_volume: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
        for dir in &host.log_dirs {
            if let Ok(volume) = Volume::of(dir) {
                by_volume.entry(volume.identity()).or_default().push(dir.clone());
            }
        }
        let broker_state = &host.broker_state;
        let list_volume = |dirs: Vec<PathBuf>| {
            let load = VolumeLoad {
                is_served: !broker_state.is_down() && dirs.iter().any(|dir| !broker_state.is_offline(dir)),
                quota,
                replicas: Some(Vec::new()),
                ..VolumeLoad::new(dirs.clone(), volume_space_facts(dirs.first()?)?, now)
            };
            let mut volume = Self { load, dirs: Vec::new() };
            if dirs.iter().any(|dir| volume.add_dir(host.disk(), dir).is_err()) {
                volume.load.replicas = None;
            }
            Some(volume)
        };
        by_volume.into_values().filter_map(list_volume).collect()
    }

    fn add_dir(&mut self, disk: &dyn Storage, dir: &Path) -> Result<(), DiskError> {
        let device = disk.stat(dir)?.device;
        // A subvolume of btrfs or a dataset of ZFS has its own device, but shares the free space of its pool.
        let is_dir_on_volume = |listed: &ListedEntry| {
            listed.stat.kind == DiskEntryKind::Dir
                && (listed.stat.device == device || pool_id_of(&dir.join(&listed.name)) == pool_id_of(dir))
        };
        let entries = disk.list(dir)?;
        let checkpoint = entries.iter().find(|file| !self.load.is_served && file.name == HIGH_WATERMARK_CHECKPOINT);
        let checkpoint = checkpoint.map(|file| modified(&file.stat));
        for entry in entries.into_iter().filter(is_dir_on_volume) {
            let name = DirName::parse(&entry.name);
            let path = dir.join(&entry.name);
            let kind = UsageKind::of_dir(&name);
            let (cause, partition) = match name {
                DirName::Invalid => continue,
                DirName::Normal(partition) => (UsageCause::Topic(partition.topic.clone()), Some(partition)),
                DirName::Future(partition) => (UsageCause::Move, Some(partition)),
                _ => (UsageCause::StaleFiles, None),
            };
            let files = match disk.list(&path) {
                Err(error) if error.is_not_found() => continue,
                listed => listed?,
            };
            let partition = if kind == UsageKind::Metadata { None } else { partition };
            let mut replica_dir = ReplicaDir { kind, stat: entry.stat, active: None, partition };
            let mut replica = ReplicaLoad::new(path, cause);
            replica_dir.measure(&mut replica, &files, self.load.now);
            if let Some(checkpoint) = checkpoint {
                date_before_repairs(&mut replica, checkpoint);
            }
            self.load.replicas.get_or_insert_default().push(replica);
            self.dirs.push(replica_dir);
        }
        Ok(())
    }

    /// Returns the current and the future replicas of the topics.
    pub(super) fn replicas(&mut self) -> impl Iterator<Item = (&TopicPartition, &mut ReplicaLoad)> {
        let all = self.dirs.iter().zip(self.load.replicas_mut());
        all.filter_map(|(dir, replica)| Some((dir.partition.as_ref()?, replica)))
    }

    /// Reads the sizes and the free space again. A dir is listed only if its entries have changed.
    pub(super) fn refresh(&mut self, now: Timestamp) {
        for (dir, replica) in self.dirs.iter_mut().zip(self.load.replicas_mut()) {
            // A replica whose dir was deleted is measured as empty.
            if dir.refresh(replica, now).is_err_and(|error| error.is_not_found()) && !replica.path.exists() {
                dir.measure(replica, &[], now);
            }
        }
        self.load.space = self.load.dirs.first().and_then(|dir| volume_space_facts(dir)).unwrap_or(self.load.space);
        self.load.now = now;
    }
}

impl ReplicaDir {
    /// Sets the sizes and the times of `replica` from its `files`. The bytes are split into live and stale ones, and
    /// `begun_at` is when the oldest segment was started, if a file shows that.
    fn measure(&mut self, replica: &mut ReplicaLoad, files: &[ListedEntry], now: Timestamp) {
        replica.bytes = 0;
        replica.stale_bytes = 0;
        replica.self_freeing = 0;
        let is_recent = |stat: &FileStat| now.0.saturating_sub(stat.changed_ns / 1_000_000) < MAX_DELETE_DELAY_MS;
        let mut logs = Vec::new();
        let mut starts = Vec::new();
        for file in files {
            let name = PartitionFile::parse(&file.name);
            let stat = &file.stat;
            let kind = self.kind.of_file(&name);
            match kind {
                UsageKind::Foreign => {}
                _ if kind == self.kind => replica.bytes += stat.allocated,
                _ => replica.stale_bytes += stat.allocated,
            }
            replica.self_freeing += match kind {
                UsageKind::DeleteDirs if is_recent(&self.stat) => stat.allocated,
                UsageKind::DeletedFiles | UsageKind::CleanedFiles if is_recent(stat) => stat.allocated,
                _ if name.is_log() => preallocated(stat),
                _ => 0,
            };
            // Kafka writes a snapshot when it begins a segment, and `partition.metadata` before the first one.
            match name {
                PartitionFile::Segment { offset, kind: FileKind::Log } => logs.push((offset.0, file)),
                PartitionFile::Segment { offset, kind: FileKind::Snapshot } => {
                    starts.push((Some(offset.0), modified(stat)));
                }
                PartitionFile::PartitionMetadata => starts.push((None, modified(stat))),
                _ => {}
            }
        }
        logs.order_by_key(|(base_offset, _)| *base_offset);
        self.active = logs.last().map(|(_, file)| (file.name.clone(), file.stat));
        if self.partition.is_none() {
            logs.clear();
        }
        replica.segments = logs.iter().map(|(base_offset, file)| segment_times(*base_offset, &file.stat)).collect();
        replica.begun_at = replica.segments.first().and_then(|first| {
            let of_first = starts.iter().filter(|(offset, _)| offset.is_none_or(|offset| offset == first.base_offset));
            of_first.map(|(_, at)| *at).filter(|at| *at < first.written_at).max()
        });
    }

    /// Lists the dir again if its entries have changed or it has stale files. Otherwise one `stat` of the active
    /// segment is enough.
    fn refresh(&mut self, replica: &mut ReplicaLoad, now: Timestamp) -> Result<(), DiskError> {
        let stat = RealStorage.stat(&replica.path)?;
        // The cleaner's files grow without a change of the entries.
        if stat.mtime_ns != self.stat.mtime_ns || replica.stale_bytes > 0 {
            self.stat = stat;
            let files = RealStorage.list(&replica.path)?;
            self.measure(replica, &files, now);
        } else if let Some((name, active)) = &mut self.active {
            let old = std::mem::replace(active, RealStorage.stat(&replica.path.join(name))?);
            replica.bytes = (replica.bytes + active.allocated).saturating_sub(old.allocated);
            replica.self_freeing = (replica.self_freeing + preallocated(active)).saturating_sub(preallocated(&old));
            if let Some(last) = replica.segments.last_mut() {
                *last = segment_times(last.base_offset, active);
            }
        }
        Ok(())
    }
}

/// Moves the time of the newest segment back to the broker's stop, which is about its last `checkpoint`. A recovery
/// that has trimmed the segment since would otherwise look like a write and distort the rate.
fn date_before_repairs(replica: &mut ReplicaLoad, checkpoint: Timestamp) {
    // The stop was up to `CHECKPOINT_MS` after the checkpoint. That margin is added only if the replica was written for
    // at least `MIN_WRITING_MS`, because it would distort the rate of a shorter history.
    let oldest = replica.begun_at.or(replica.segments.first().map(|segment| segment.written_at));
    let has_rate = oldest.is_some_and(|oldest| oldest.0.saturating_add_unsigned(MIN_WRITING_MS) <= checkpoint.0);
    let stop = Timestamp(checkpoint.0.saturating_add(if has_rate { CHECKPOINT_MS } else { 0 }));
    // The time stays if the segment before is newer than the stop too, so that the two remain in order.
    let mut newest = replica.segments.iter_mut().rev().filter(|segment| segment.bytes > 0);
    if let Some(last) = newest.next()
        && newest.next().is_none_or(|previous| previous.written_at <= stop)
    {
        last.written_at = last.written_at.min(stop);
    }
}

/// Returns the bytes that are allocated beyond the end of a file, less `MIN_PREALLOCATED` for block rounding.
fn preallocated(stat: &FileStat) -> u64 {
    stat.allocated.saturating_sub(stat.len.saturating_add(MIN_PREALLOCATED))
}

fn modified(stat: &FileStat) -> Timestamp {
    Timestamp::from_ns(stat.mtime_ns)
}

/// With `log.preallocate`, a segment is longer than what was written to it.
fn segment_times(base_offset: i64, stat: &FileStat) -> SegmentTimes {
    SegmentTimes { base_offset, bytes: stat.len.min(stat.allocated), written_at: modified(stat) }
}
