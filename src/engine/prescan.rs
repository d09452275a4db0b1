//! Runs one *pass* of `prescan`, the service that checks new batches while the broker runs, so that a recovery after a
//! crash can skip them. A pass reads the new bytes, syncs their volumes, and only then saves the scans.
//!
//! A *saved scan* is a file in the state dir that says how far a segment was checked. Saved before the sync, it could
//! cover bytes that a power cut loses.
//!
//! After a failed write the next sync succeeds, and the page cache still shows the lost bytes. So a volume is
//! distrusted after an error for as long as that cache lives. A *marker* file carries the error over a service restart.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::read::dir_facts::DirFacts;
use super::{PrescanWriter, TopicConfigs};
use crate::disk::{DiskError, ReadRateLimiter, RealStorage, Storage as _, VolumeSync, files};
use crate::format::file_name::DirName;
use crate::terms::Offset;

/// A long pass saves its work whenever this much of it is in memory, or after this time.
const MAX_PENDING_BYTES: u64 = 16 << 20;
const MAX_PENDING_TIME: Duration = Duration::from_mins(1);

/// The reason why a pass left out a log dir, or a part of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PassFailure {
    /// A file or directory cannot be read, for this cause.
    Unreadable(String),
    /// The file system cannot show that a file is unchanged.
    UnsupportedFileSystem,
    /// The disk had this error, so the saved scans were deleted.
    DiskFailed(String),
    /// The saved scans take all the space that they may.
    StateFull,
    /// The state dir cannot be written, for this cause.
    StateUnwritable(String),
    /// Another user can write to this folder of the saved scans.
    StateUntrusted(PathBuf),
    /// The partition in this dir has a corrupt batch.
    CorruptPartition(PathBuf),
}

#[derive(Debug, Default)]
pub(crate) struct PassOutcome {
    pub(crate) partitions: u64,
    pub(crate) scanned_bytes: u64,
    /// The unflushed bytes that no saved scan covers; `None` if some could not be measured.
    pub(crate) unscanned_bytes: Option<u64>,
    pub(crate) sync_time: Duration,
    /// At most one failure for each log dir, and then its corrupt partitions.
    pub(crate) failures: Vec<(PathBuf, PassFailure)>,
}

#[derive(Debug)]
struct PassPartition {
    dir_name: String,
    topic: String,
    recovery_point: Offset,
    high_watermark: Offset,
}

/// A log dir during one pass.
#[derive(Debug, Default)]
pub(crate) struct PassDir {
    path: PathBuf,
    partitions: Vec<PassPartition>,
    /// The device, once its volume is open.
    device: Option<u64>,
    failure: Option<PassFailure>,
}

impl PassDir {
    /// Lists the partitions that Kafka would recover.
    pub(crate) fn list(path: &Path) -> Self {
        let (partitions, failure) = match list_partitions(path) {
            Ok(partitions) => (partitions, None),
            Err(cause) => (Vec::new(), Some(PassFailure::Unreadable(cause))),
        };
        Self { path: path.to_owned(), partitions, device: None, failure }
    }

    pub(crate) fn topics(&self) -> impl Iterator<Item = &str> {
        self.partitions.iter().map(|partition| partition.topic.as_str())
    }
}

fn list_partitions(log_dir: &Path) -> Result<Vec<PassPartition>, String> {
    let facts = DirFacts::read(&RealStorage, log_dir).map_err(|error| error.message())?;
    if let Some(cause) = facts.checkpoint_read_error {
        return Err(cause.message);
    }
    let listing = &facts.listing;
    if !listing.has_meta_properties() && listing.sub_dirs().all(|sub_dir| sub_dir.parsed.partition().is_none()) {
        return Err("it has no meta.properties and no partition, so its volume may not be mounted".to_owned());
    }
    let mut partitions = Vec::new();
    for sub_dir in listing.sub_dirs().filter(|sub_dir| !sub_dir.parsed.is_cluster_metadata()) {
        if let DirName::Normal(partition) | DirName::Future(partition) = sub_dir.parsed {
            partitions.push(PassPartition {
                dir_name: sub_dir.name,
                recovery_point: facts.recovery_points.get(&partition).unwrap_or(Offset(0)),
                high_watermark: facts.high_watermarks.get(&partition).unwrap_or(Offset(0)),
                topic: partition.topic,
            });
        }
    }
    Ok(partitions)
}

/// Extends the saved scans, pass by pass.
pub(crate) struct Prescanner {
    state_dir: PathBuf,
    scans: PrescanWriter,
    volumes: SyncedVolumes,
    /// Limits the reads that miss the page cache, and carries the request to stop.
    rate_limit: ReadRateLimiter,
    /// Checks whether the kernel has reported errors on the disk of a directory.
    has_disk_errors: fn(&Path) -> bool,
}

impl Prescanner {
    /// Takes over the saved scans in `state_dir`. Fails with `WouldBlock` if another process has them.
    pub(crate) fn new(
        state_dir: &Path,
        log_dirs: &[PathBuf],
        rate_limit: ReadRateLimiter,
        has_disk_errors: fn(&Path) -> bool,
    ) -> io::Result<Self> {
        Ok(Self {
            state_dir: state_dir.to_owned(),
            scans: PrescanWriter::create(state_dir, log_dirs)?,
            volumes: SyncedVolumes { state_dir: state_dir.to_owned(), by_device: BTreeMap::new() },
            rate_limit,
            has_disk_errors,
        })
    }

    /// Makes one pass. If it is stopped, it saves what it has read and returns `None`.
    pub(crate) fn run_pass(&mut self, mut dirs: Vec<PassDir>, configs: &TopicConfigs) -> Option<PassOutcome> {
        let mut outcome = PassOutcome::default();
        let mut saved_at = Instant::now();
        // The saved scans below these dirs are kept. A log dir without partitions is among them, because a start script
        // may have formatted the mount point while its volume was missing.
        let mut unread_dirs: Vec<_> =
            dirs.iter().filter(|dir| dir.partitions.is_empty()).map(|dir| dir.path.clone()).collect();
        for index in 0..dirs.len() {
            for partition in self.open_dir(dirs.get_mut(index)?) {
                let dir = dirs.get_mut(index)?;
                if self.rate_limit.is_stopped() {
                    break;
                }
                match self.scan_partition(dir, &partition, configs) {
                    // The volume is not open or has had an error, so the rest of this log dir is skipped.
                    Ok(None) => {
                        self.discard_after_error(dir);
                        break;
                    }
                    Ok(Some(bytes)) => {
                        outcome.partitions += 1;
                        outcome.scanned_bytes += bytes;
                    }
                    Err(error) => {
                        unread_dirs.push(dir.path.join(&partition.dir_name));
                        dir.failure.get_or_insert_with(|| PassFailure::Unreadable(error.message()));
                    }
                }
                if self.scans.pending_bytes() > MAX_PENDING_BYTES || saved_at.elapsed() > MAX_PENDING_TIME {
                    outcome.sync_time += self.sync_and_save(&mut dirs);
                    saved_at = Instant::now();
                }
            }
        }
        outcome.sync_time += self.sync_and_save(&mut dirs);
        if self.rate_limit.is_stopped() {
            return None;
        }
        unread_dirs.extend(dirs.iter().filter(|dir| dir.device.is_none()).map(|dir| dir.path.clone()));
        self.scans.end_pass(&unread_dirs);
        let unscanned = dirs.iter().map(|dir| {
            let was_read = matches!(dir.failure, None | Some(PassFailure::StateFull | PassFailure::StateUnwritable(_)));
            was_read.then(|| self.scans.unscanned_bytes(&dir.path))
        });
        outcome.unscanned_bytes = unscanned.sum();
        outcome.failures = dirs.into_iter().filter_map(|dir| Some((dir.path, dir.failure?))).collect();
        let corrupt = |path: PathBuf| Some((path.parent()?.to_owned(), PassFailure::CorruptPartition(path)));
        outcome.failures.extend(self.scans.corrupt_partitions().into_iter().filter_map(corrupt));
        Some(outcome)
    }

    /// Opens the volume of a log dir, and returns the partitions to read.
    fn open_dir(&mut self, dir: &mut PassDir) -> Vec<PassPartition> {
        if let Some(folder) = self.scans.untrusted_folder() {
            dir.failure = Some(PassFailure::StateUntrusted(folder));
        }
        if dir.failure.is_none() && !self.scans.supports(&dir.path) {
            dir.failure = Some(PassFailure::UnsupportedFileSystem);
        }
        if dir.failure.is_none() {
            match self.volumes.open(&dir.path) {
                Ok(device) => {
                    if (self.has_disk_errors)(&dir.path) {
                        self.volumes.record_error(device, "the kernel has reported I/O errors".to_owned());
                    }
                    dir.device = Some(device);
                }
                Err(error) => dir.failure = Some(PassFailure::Unreadable(error.message())),
            }
        }
        std::mem::take(&mut dir.partitions)
    }

    /// Returns the device of a log dir if it is open and has had no error.
    fn healthy_device(&self, dir: &PassDir) -> Option<u64> {
        dir.device.filter(|device| self.volumes.error_of(*device).is_none())
    }

    /// Returns the newly scanned bytes of a partition; `None` if its volume is not open or has had an error.
    fn scan_partition(
        &mut self,
        dir: &PassDir,
        partition: &PassPartition,
        configs: &TopicConfigs,
    ) -> Result<Option<u64>, DiskError> {
        let Some(device) = self.healthy_device(dir) else {
            return Ok(None);
        };
        let path = dir.path.join(&partition.dir_name);
        let limits = configs(&partition.topic).limits();
        match self.scans.scan_partition(
            &path,
            partition.recovery_point,
            partition.high_watermark,
            limits,
            &self.rate_limit,
        ) {
            // A saturated disk can be slow enough to count as hung, and has lost nothing.
            Err(error) if error.is_disk_failure() && !error.is_hang() => {
                self.volumes.record_error(device, error.message());
                Ok(None)
            }
            read => read.map(Some),
        }
    }

    /// Syncs each volume that was read, and saves the scans. Returns the time that those syncs took.
    fn sync_and_save(&mut self, dirs: &mut [PassDir]) -> Duration {
        let started = Instant::now();
        let devices: BTreeSet<u64> = dirs.iter().filter_map(|dir| self.healthy_device(dir)).collect();
        for device in devices {
            self.sync_or_discard(device, dirs);
        }
        let sync_time = started.elapsed();
        let mut has_state_changed = self.scans.pending_bytes() > 0;
        for dir in dirs.iter_mut().filter(|dir| dir.device.is_some()) {
            if self.discard_after_error(dir) {
                has_state_changed = true;
            } else if let Err(error) = self.scans.commit(&dir.path) {
                dir.failure.get_or_insert_with(|| match error.kind() {
                    io::ErrorKind::StorageFull => PassFailure::StateFull,
                    _ => PassFailure::StateUnwritable(error.to_string()),
                });
            }
        }
        // Sync the state dir too. A lost saved scan costs only a rescan, but this volume may also hold a log dir.
        if has_state_changed && let Ok(device) = self.volumes.open(&self.state_dir) {
            self.sync_or_discard(device, dirs);
        }
        self.volumes.write_error_markers();
        sync_time
    }

    /// Syncs a volume, and deletes its saved scans at once if that fails.
    fn sync_or_discard(&mut self, device: u64, dirs: &mut [PassDir]) {
        self.volumes.sync(device);
        for dir in dirs.iter_mut().filter(|dir| dir.device == Some(device)) {
            self.discard_after_error(dir);
        }
    }

    /// Deletes the saved scans of a log dir if its volume has had an error, and returns whether it did.
    fn discard_after_error(&mut self, dir: &mut PassDir) -> bool {
        let Some(cause) = dir.device.and_then(|device| self.volumes.error_of(device)) else {
            return false;
        };
        dir.failure = Some(PassFailure::DiskFailed(cause.to_owned()));
        self.scans.discard(&dir.path);
        true
    }
}

/// A volume that each pass syncs, with its first error.
#[derive(Debug)]
struct SyncedVolume {
    handle: VolumeSync,
    /// The file whose existence records an error. It works without contents, as on a full volume.
    marker: PathBuf,
    error: Option<String>,
}

#[derive(Debug)]
struct SyncedVolumes {
    state_dir: PathBuf,
    by_device: BTreeMap<u64, SyncedVolume>,
}

impl SyncedVolumes {
    fn open(&mut self, dir: &Path) -> Result<u64, DiskError> {
        let device = RealStorage.stat(dir)?.device;
        if let Entry::Vacant(entry) = self.by_device.entry(device) {
            let handle = VolumeSync::open(dir, device)?;
            let marker = self.state_dir.join(format!("disk-error-{device}-{}", handle.cache_identity()));
            let may_have_marker = marker.try_exists().unwrap_or(true);
            let error = may_have_marker.then(|| format!("an earlier run recorded it in {}", marker.display()));
            entry.insert(SyncedVolume { handle, marker, error });
        }
        Ok(device)
    }

    /// Syncs an open volume, and records an error.
    fn sync(&mut self, device: u64) {
        let volume = self.by_device.get(&device);
        if let Some(error) = volume.and_then(|volume| volume.handle.sync().err()) {
            self.record_error(device, error.message());
        }
    }

    fn record_error(&mut self, device: u64, cause: String) {
        if let Some(volume) = self.by_device.get_mut(&device) {
            volume.error.get_or_insert(cause);
        }
        self.write_error_markers();
    }

    /// Writes the missing markers. Each pass calls this, in case the state dir was not writable before.
    fn write_error_markers(&self) {
        for volume in self.by_device.values() {
            if let Some(cause) = &volume.error
                && !volume.marker.exists()
                && let Err(error) = files::write(&volume.marker, format!("{cause}\n"))
            {
                tracing::warn!(target: "engine", path = ?volume.marker, %error, "Cannot record a disk error");
            }
        }
    }

    fn error_of(&self, device: u64) -> Option<&str> {
        self.by_device.get(&device)?.error.as_deref()
    }
}
