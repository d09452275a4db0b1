//! A broker whose second log dir is on a volume that has turned read-only. No partition has another replica.

use std::fs;
use std::path::Path;

use super::full_disk::FullVolume;
use super::tree::{DemoError, DemoTree, point_to, unpack_broker};
use crate::disk::{enter_user_namespace, files, mount_private_tmpfs, remount_read_only};
use crate::format::file_name::DirName;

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

/// Returns the log dir of any demo to which the other one was evacuated: it has each of that one's partitions.
pub(crate) fn evacuation_target(folder: &Path) -> Option<&'static str> {
    let is_copied = |from: &str, to: &str| {
        let names = fs::read_dir(folder.join(from)).into_iter().flatten().flatten().map(|entry| entry.file_name());
        let mut partitions =
            names.filter(|name| matches!(DirName::parse(&name.to_string_lossy()), DirName::Normal(_))).peekable();
        partitions.peek().is_some() && partitions.all(|name| folder.join(to).join(name).is_dir())
    };
    [(DYING, HEALTHY), (HEALTHY, DYING)].into_iter().find(|(from, to)| is_copied(from, to)).map(|(_, to)| to)
}

/// Leaves only `log_dir` in `log.dirs`.
pub(crate) fn keep_only(folder: &Path, log_dir: &str) -> Result<(), DemoError> {
    point_to(&folder.join("server.properties"), &[folder.join(log_dir)])
}
