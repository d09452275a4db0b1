//! The full-disk demo: the embedded broker with its first log dir on a full tmpfs, and the files that typically fill a
//! volume.

use std::fs;
use std::path::{Path, PathBuf};

use super::tree::{
    DemoError, DemoTree, append_metadata_batch, first_partition_dir, is_segment, sorted_dir_entries, write_file,
};
use crate::disk::{VolumeSpace, files, mount_private_tmpfs, resize_private_tmpfs, unmount_private_tmpfs};
use crate::format::file_name::PARTITION_METADATA;
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::terms::Uuid;

/// The size of the volume while it is being filled. Afterwards it shrinks to the bytes in use, which makes it full.
const FILLING_CAPACITY: u64 = 64 << 20;
const HEAP_DUMP_BYTES: usize = 2 << 20;
/// The unique ids that Kafka puts between a partition's name and `-delete` or `-stray`.
const DIR_SUFFIX_IDS: [&str; 3] =
    ["1f1a8f0c2c9f4f0f9b1f6a1f3b0a5d21", "2b9d4c61f7e84a3f8a5e0c6d71b2e943", "3c7e5d82a6f94b1c9d4f2e8a60c1b357"];

/// The demo and its volume.
#[derive(Debug)]
pub struct FullDisk {
    pub tree: DemoTree,
    /// The volume of the first log dir.
    pub volume: FullVolume,
}

/// The volume of the full log dir. Dropping it unmounts the volume.
#[derive(Debug)]
pub enum FullVolume {
    /// A private tmpfs is mounted at this path.
    Own(PathBuf),
    /// No tmpfs could be mounted. The log dir is on a volume that is not full.
    Limited,
}

impl FullVolume {
    /// Leaves the volume mounted for a job that is still running. It disappears when the last process that uses it
    /// exits.
    pub fn keep(self) {
        std::mem::forget(self);
    }
}

impl Drop for FullVolume {
    fn drop(&mut self) {
        if let Self::Own(dir) = self {
            // If unmounting fails, the mount disappears when the process exits.
            let _ = unmount_private_tmpfs(dir);
        }
    }
}

/// Unpacks a broker with `write` into the empty `folder`. If the user may mount, the first log dir is a private tmpfs,
/// filled with deleted and stray partitions and a heap dump. `finish` makes the last writes.
pub fn fill_disk(
    folder: &Path,
    write: fn(&Path) -> Result<DemoTree, DemoError>,
    finish: fn(DemoTree) -> Result<DemoTree, DemoError>,
) -> Result<FullDisk, DemoError> {
    let log_dir = folder.join("data1");
    files::create_dir(&log_dir, 0o777).map_err(DemoError::at(&log_dir))?;
    let volume = match mount_private_tmpfs(&log_dir, FILLING_CAPACITY) {
        Ok(()) => FullVolume::Own(log_dir.clone()),
        Err(_) => FullVolume::Limited,
    };
    let tree = write(folder)?;
    add_stale_files(&tree, &log_dir)?;
    let tree = finish(tree)?;
    if let FullVolume::Own(_) = volume {
        let space = VolumeSpace::of(&log_dir)?;
        let used = space.total.saturating_sub(space.free);
        resize_private_tmpfs(&log_dir, used).map_err(DemoError::at(&log_dir))?;
    }
    Ok(FullDisk { tree, volume })
}

/// Adds files that could be deleted to free space: deleted and stray partitions, a deleted segment and a heap dump.
fn add_stale_files(tree: &DemoTree, dir: &Path) -> Result<(), DemoError> {
    let clicks = first_partition_dir(tree, "clicks")?;
    for (partition, id) in (0..).zip(DIR_SUFFIX_IDS) {
        copy_partition(&clicks, &dir.join(format!("old-clicks-{partition}.{id}-delete")))?;
    }
    let metrics = first_partition_dir(tree, "metrics")?;
    let [id, ..] = DIR_SUFFIX_IDS;
    let stray = dir.join(format!("returns-0.{id}-stray"));
    copy_partition(&metrics, &stray)?;
    // A topic that was deleted while the broker was down.
    let metadata = PartitionMetadataFile { version: 0, topic_id: Uuid(*b"returns of 2025!") };
    // A metadata record starts with its frame version, type and version, and ends with its number of tagged fields.
    let topic_record = [&[1, 2, 0][..], b"\x08returns", &metadata.topic_id.0, &[0]].concat();
    let remove_topic_record = [&[1, 9, 0][..], &metadata.topic_id.0, &[0]].concat();
    append_metadata_batch(tree, &[topic_record, remove_topic_record])?;
    write_file(&stray.join(PARTITION_METADATA), metadata.encode())?;
    // A segment that was awaiting deletion when the broker was killed.
    let segment =
        sorted_dir_entries(&first_partition_dir(tree, "telemetry")?)?.into_iter().find(|path| is_segment(path));
    let segment = segment.ok_or(DemoError::Missing("segment to copy as a stale file"))?;
    copy_file(&segment, &first_user_partition(dir)?.join("00000000000000000000.log.deleted"))?;
    let dump = dir.join("java_pid812.hprof");
    write_file(&dump, vec![0x4a; HEAP_DUMP_BYTES])?;
    copy_modification_time(&segment, &dump)
}

/// Returns the first partition dir that is not internal, deleted or stray.
fn first_user_partition(dir: &Path) -> Result<PathBuf, DemoError> {
    let is_user_partition = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        path.is_dir() && !name.starts_with("__") && !name.contains('.')
    };
    sorted_dir_entries(dir)?.into_iter().find(is_user_partition).ok_or(DemoError::Missing("partition"))
}

/// Copies a partition's segments and small files with their modification times. The indexes are mostly holes and are
/// skipped.
fn copy_partition(from: &Path, to: &Path) -> Result<(), DemoError> {
    files::create_dir(to, 0o777).map_err(DemoError::at(to))?;
    for path in sorted_dir_entries(from)? {
        let is_index = path.extension().is_some_and(|suffix| suffix.to_string_lossy().ends_with("index"));
        if !is_index && let Some(name) = path.file_name() {
            copy_file(&path, &to.join(name))?;
        }
    }
    Ok(())
}

fn copy_file(from: &Path, to: &Path) -> Result<(), DemoError> {
    fs::read(from).and_then(|bytes| files::write(to, bytes)).map_err(DemoError::at(to))?;
    copy_modification_time(from, to)
}

fn copy_modification_time(from: &Path, to: &Path) -> Result<(), DemoError> {
    let modified = from.metadata().and_then(|metadata| metadata.modified()).map_err(DemoError::at(from))?;
    files::open_read_write(to).and_then(|file| file.set_modified(modified)).map_err(DemoError::at(to))
}
