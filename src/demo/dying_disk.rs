//! A broker whose second log dir is on a volume that has turned read-only. No partition has another replica.

use std::fs;
use std::path::Path;

use super::full_disk::FullVolume;
use super::tree::{DemoError, DemoTree, point_to, unpack_broker};
use crate::disk::{enter_user_namespace, files, mount_private_tmpfs, remount_read_only};

/// `demo-data/README.md` describes the archive.
const ARCHIVE: &[u8] = include_bytes!("../../demo-data/dying-disk.tar.zst");
const HEALTHY: &str = "data1";
const DYING: &str = "data2";
/// The size of the read-only volume.
const CAPACITY: u64 = 64 << 20;

/// Unpacks the broker into the empty `folder`. The inner error says why no volume could be mounted.
pub(crate) fn write_dying_disk(folder: &Path) -> Result<Result<(DemoTree, FullVolume), std::io::Error>, DemoError> {
    let dir = folder.join(DYING);
    files::create_dir(&dir, 0o777).map_err(DemoError::at(&dir))?;
    let mount = || mount_private_tmpfs(&dir, CAPACITY);
    if let Err(error) = mount().or_else(|_| enter_user_namespace().and_then(|()| mount())) {
        return Ok(Err(error));
    }
    let volume = FullVolume::Own(dir.clone());
    let tree = unpack_broker(ARCHIVE, folder)?;
    remount_read_only(&dir).map_err(DemoError::at(&dir))?;
    Ok(Ok((tree, volume)))
}

/// Checks whether the healthy log dir has every partition of the dying one.
pub(crate) fn is_evacuated(folder: &Path) -> bool {
    fs::read_dir(folder.join(DYING)).is_ok_and(|entries| {
        let mut partitions = entries.flatten().filter(|it| it.path().is_dir());
        partitions.all(|it| folder.join(HEALTHY).join(it.file_name()).is_dir())
    })
}

/// Removes the dying disk from `log.dirs`.
pub(crate) fn retire_disk(folder: &Path) -> Result<(), DemoError> {
    point_to(&folder.join("server.properties"), &[folder.join(HEALTHY)])
}
