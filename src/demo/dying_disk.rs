//! A broker whose second log dir is on a volume that has turned read-only. No partition has another replica.

use std::path::Path;

use super::full_disk::FullVolume;
use super::tree::{DemoError, DemoTree, unpack_broker};
use crate::disk::{enter_user_namespace, files, mount_private_tmpfs, remount_read_only};

/// `demo-data/README.md` describes the archive.
const ARCHIVE: &[u8] = include_bytes!("../../demo-data/dying-disk.tar.zst");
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
