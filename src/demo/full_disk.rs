//! The full-disk demo: the embedded broker with its first log dir on a full tmpfs, and the files that typically fill a
//! volume.

use std::fs;
use std::path::{Path, PathBuf};

use super::tree::{DemoError, DemoTree, append_batch, entries, find_partition, is_segment, write_file};
use crate::disk::{VolumeSpace, files, mount_private_tmpfs, resize_private_tmpfs, unmount_private_tmpfs};
use crate::format::file_name::PARTITION_METADATA;
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::terms::Uuid;

/// The size of the volume while it is being filled.
const CAPACITY: u64 = 64 << 20;
/// The size of the demo's heap dump, in bytes.
const DUMP: usize = 2 << 20;
/// The unique ids that Kafka puts between a partition's name and `-delete` or `-stray`.
const IDS: [&str; 3] =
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
    let dir = folder.join("data1");
    files::create_dir(&dir, 0o777).map_err(DemoError::at(&dir))?;
    let volume = match mount_private_tmpfs(&dir, CAPACITY) {
        Ok(()) => FullVolume::Own(dir.clone()),
        Err(_) => FullVolume::Limited,
    };
    let tree = write(folder)?;
    add_stale_files(&tree, &dir)?;
    let tree = finish(tree)?;
    if let FullVolume::Own(_) = volume {
        let space = VolumeSpace::of(&dir)?;
        let used = space.total.saturating_sub(space.free);
        resize_private_tmpfs(&dir, used).map_err(DemoError::at(&dir))?;
    }
    Ok(FullDisk { tree, volume })
}

fn add_stale_files(tree: &DemoTree, dir: &Path) -> Result<(), DemoError> {
    let clicks = find_partition(tree, "clicks")?;
    for (partition, id) in (0..).zip(IDS) {
        copy_log(&clicks, &dir.join(format!("old-clicks-{partition}.{id}-delete")))?;
    }
    let metrics = find_partition(tree, "metrics")?;
    let [id, ..] = IDS;
    let stray = dir.join(format!("returns-0.{id}-stray"));
    copy_log(&metrics, &stray)?;
    // A topic that was deleted while the broker was down.
    let metadata = PartitionMetadataFile { version: 0, topic_id: Uuid(*b"returns of 2025!") };
    let topic_record = [&[1, 2, 0][..], b"\x08returns", &metadata.topic_id.0, &[0]].concat();
    let remove_topic_record = [&[1, 9, 0][..], &metadata.topic_id.0, &[0]].concat();
    append_batch(tree, &[topic_record, remove_topic_record])?;
    write_file(&stray.join(PARTITION_METADATA), metadata.encode())?;
    // Segments that were awaiting deletion when the broker was killed.
    let segment = entries(&find_partition(tree, "telemetry")?)?.into_iter().find(|path| is_segment(path));
    let segment = segment.ok_or(DemoError::Missing("segment to copy as a stale file"))?;
    copy_file(&segment, &first_partition(dir)?.join("00000000000000000000.log.deleted"))?;
    let dump = dir.join("java_pid812.hprof");
    write_file(&dump, vec![0x4a; DUMP])?;
    copy_time(&segment, &dump)
}

/// Returns the first partition dir of a topic.
fn first_partition(dir: &Path) -> Result<PathBuf, DemoError> {
    let is_topic = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        path.is_dir() && !name.starts_with("__") && !name.contains('.')
    };
    entries(dir)?.into_iter().find(is_topic).ok_or(DemoError::Missing("partition"))
}

/// Copies a partition's segments and small files with their modification times. The indexes are mostly holes and are
/// skipped.
fn copy_log(from: &Path, to: &Path) -> Result<(), DemoError> {
    files::create_dir(to, 0o777).map_err(DemoError::at(to))?;
    for path in entries(from)? {
        let is_index = path.extension().is_some_and(|suffix| suffix.to_string_lossy().ends_with("index"));
        if !is_index && let Some(name) = path.file_name() {
            copy_file(&path, &to.join(name))?;
        }
    }
    Ok(())
}

fn copy_file(from: &Path, to: &Path) -> Result<(), DemoError> {
    fs::read(from).and_then(|bytes| files::write(to, bytes)).map_err(DemoError::at(to))?;
    copy_time(from, to)
}

fn copy_time(from: &Path, to: &Path) -> Result<(), DemoError> {
    let modified = from.metadata().and_then(|metadata| metadata.modified()).map_err(DemoError::at(from))?;
    files::edit(to).and_then(|file| file.set_modified(modified)).map_err(DemoError::at(to))
}
