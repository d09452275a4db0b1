//! Finds out whether the disk of a log dir is failing, from the kernel log and the error counter of ext4.
//!
//! The checks of a broker and `krescue volumes` report the answer. Saved results of earlier scans are not trusted on
//! such a disk.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use crate::disk::Volume;
use crate::observe::{DeviceErrors, read_kernel_io_errors};

#[derive(Debug)]
pub(crate) struct DiskErrors {
    by_device: BTreeMap<String, DeviceErrors>,
    /// Why the kernel log could not be read.
    pub(super) kernel_log_error: Option<io::Error>,
}

impl DiskErrors {
    pub(crate) fn read() -> Self {
        let (by_device, kernel_log_error) = read_kernel_io_errors(Path::new("/dev/kmsg"));
        Self { by_device, kernel_log_error }
    }

    /// Returns the errors on the device of `dir`, from the kernel log or from ext4.
    pub(crate) fn on_device_of(&self, dir: &Path) -> Option<DeviceErrors> {
        let volume = Volume::of(dir).ok()?;
        if let Some(reported) = volume.device_name().and_then(|name| device_errors(&name, &self.by_device)) {
            return Some(reported.clone());
        }
        let count = volume.ext4_error_count().filter(|count| *count > 0)?;
        Some(DeviceErrors { count, last_message: "counted by ext4 since the file system was created".to_owned() })
    }
}

/// Checks whether the kernel has reported an error on the device of `path`.
pub(crate) fn has_disk_errors(path: &Path) -> bool {
    DiskErrors::read().on_device_of(path).is_some()
}

/// Returns the errors of a device, or of one that it is made of, as with LVM and RAID.
fn device_errors<'a>(name: &str, errors: &'a BTreeMap<String, DeviceErrors>) -> Option<&'a DeviceErrors> {
    // A partition's errors are reported under its disk: `sda1` under `sda`, and `nvme0n1p1` under `nvme0n1`.
    let disk = name.trim_end_matches(|c: char| c.is_ascii_digit());
    let names = [name, disk, disk.trim_end_matches('p')];
    names.into_iter().find_map(|name| errors.get(name)).or_else(|| {
        let parts = Path::new("/sys/class/block").join(name).join("slaves").read_dir().ok()?;
        parts.flatten().find_map(|part| device_errors(part.file_name().to_str()?, errors))
    })
}
