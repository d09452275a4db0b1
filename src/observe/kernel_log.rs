//! Finds the errors of block devices in the kernel's ring buffer.

use std::collections::BTreeMap;
use std::fs::read_to_string;
use std::path::Path;

use super::kernel_records::{for_each_kernel_line, logged_at_us};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DeviceErrors {
    pub count: u64,
    pub last_message: String,
}

/// Reads the kernel's I/O errors, by device name (`sdb1`), and the error that ended the reading early, if any. Errors
/// from before a device was attached are left out, because Linux reuses the name of a removed device.
pub fn read_kernel_io_errors(kmsg: &Path) -> (BTreeMap<String, DeviceErrors>, Option<std::io::Error>) {
    let mut errors: BTreeMap<String, DeviceErrors> = BTreeMap::new();
    let mut attach_times = BTreeMap::new();
    // `kmsg` is `ROOT/dev/kmsg`.
    let root = kmsg.ancestors().nth(2).unwrap_or(kmsg);
    let on_line = |line: &str| {
        let (header, text) = line.split_once(';').unwrap_or(("", line));
        if let Some(disk) = attached_disk(text) {
            errors.retain(|device, _| !is_on_disk(device, disk));
        } else if let Some(device) = failing_device(text) {
            let attached_us = *attach_times.entry(device.to_owned()).or_insert_with(|| attached_at_us(root, device));
            let times = logged_at_us(header).zip(attached_us);
            let is_of_earlier_device = times.is_some_and(|(logged, attached)| logged < attached);
            if !is_of_earlier_device {
                let device_errors = errors.entry(device.to_owned()).or_default();
                device_errors.count += 1;
                text.clone_into(&mut device_errors.last_message);
            }
        }
    };
    let read_error = for_each_kernel_line(kmsg, on_line).err();
    (errors, read_error)
}

/// Returns the kernel's last error about the device `name` (`sdb1`), since its disk was last attached.
pub(super) fn last_kernel_error(root: &Path, name: &str) -> Option<String> {
    let is_named = |text: &str| text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').any(|word| word == name);
    let mut last_error = None;
    let on_line = |record: &str| {
        let Some((_, message)) = record.split_once(';') else { return };
        if attached_disk(message).is_some_and(|disk| is_on_disk(name, disk)) {
            last_error = None;
        } else if is_named(message) && is_error(message) {
            last_error = Some(format!("kernel: {message}"));
        }
    };
    // Without permission to read the kernel log there is no message.
    let _ = for_each_kernel_line(&root.join("dev/kmsg"), on_line);
    last_error
}

fn is_error(line: &str) -> bool {
    let lower = line.to_ascii_lowercase();
    ["error", "fail", "corrupt", "unable to mount", "remount"].iter().any(|word| lower.contains(word))
}

/// Returns when udev first saw a device, in µs since the host started.
fn attached_at_us(root: &Path, device: &str) -> Option<u64> {
    let numbers = read_to_string(root.join("sys/class/block").join(device).join("dev")).ok()?;
    let record = read_to_string(root.join(format!("run/udev/data/b{}", numbers.trim()))).ok()?;
    record.lines().find_map(|line| line.strip_prefix("I:")?.parse().ok())
}

/// Returns the disk that a message reports as newly attached.
fn attached_disk(text: &str) -> Option<&str> {
    if let Some((disk, _)) = text.split_once(": detected capacity change from 0 to ") {
        // Other disks also get this line when they come back after a failure.
        return disk.starts_with("loop").then_some(disk);
    }
    let is_new = text.contains("] Attached SCSI ")
        || text.starts_with("virtio_blk ") && text.contains("-byte logical blocks") && !text.contains("new size");
    if !is_new {
        return None;
    }
    Some(text.split_once('[')?.1.split_once(']')?.0)
}

/// Checks whether `device` is `disk` or one of its partitions: `sdb1` of `sdb`, `loop1p1` of `loop1`.
fn is_on_disk(device: &str, disk: &str) -> bool {
    let is_number = |text: &str| text.parse::<u32>().is_ok();
    match device.strip_prefix(disk) {
        None => false,
        Some("") => true,
        Some(rest) if disk.ends_with(|c: char| c.is_ascii_digit()) => rest.strip_prefix('p').is_some_and(is_number),
        Some(rest) => is_number(rest),
    }
}

fn failing_device(text: &str) -> Option<&str> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let name_after = |marker: &str| {
        let rest = text.get(text.find(marker)? + marker.len()..)?;
        let end = rest.find(|c| !is_name(c)).unwrap_or(rest.len());
        rest.get(..end).filter(|name| !name.is_empty())
    };
    if text.contains("I/O error, dev ") || text.contains("critical medium error, dev ") {
        return name_after(" dev ");
    }
    if text.contains("Buffer I/O error on dev ") {
        return name_after(" on dev ");
    }
    if text.starts_with("EXT4-fs error (device ") || text.starts_with("BTRFS error (device ") {
        return name_after("(device ");
    }
    let is_bad = ["I/O error", "Corruption", "shut down", "Shutting down"].iter().any(|word| text.contains(word));
    if is_bad && text.starts_with("XFS (") {
        return name_after("XFS (");
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_counted_by_device_and_other_lines_are_not() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("kmsg");
        let lines = "6,1,10,-;sd 2:0:0:0: [sdb] Attached SCSI disk\n\
                     3,2,11,-;blk_update_request: I/O error, dev sdb, sector 2048 op 0x0:(READ)\n \
                     SUBSYSTEM=block\n\
                     3,3,12,-;Buffer I/O error on dev dm-0, logical block 1, async page read\n\
                     2,4,13,-;EXT4-fs error (device sdc1): ext4_find_entry:1455: inode #2\n\
                     1,5,14,-;XFS (nvme0n1p1): metadata I/O error in \"xfs_da_read_buf\" at daddr 0x1\n\
                     1,6,15,-;XFS (nvme0n1p1): Mounting V5 Filesystem\n\
                     3,7,16,-;I/O error, dev sdb, sector 4096\n";
        std::fs::write(&path, lines).unwrap();
        let errors = read_kernel_io_errors(&path).0;
        let found: Vec<(&str, u64)> = errors.iter().map(|(device, errors)| (device.as_str(), errors.count)).collect();
        assert_eq!(found, [("dm-0", 1), ("nvme0n1p1", 1), ("sdb", 2), ("sdc1", 1)]);
        assert_eq!(errors["sdb"].last_message, "I/O error, dev sdb, sector 4096");
        assert!(read_kernel_io_errors(&dir.path().join("none")).0.is_empty());
    }

    #[test]
    fn the_errors_of_an_earlier_device_with_the_same_name_are_left_out() {
        let root = tempfile::tempdir().unwrap();
        let lines = "3,1,10,-;I/O error, dev sdb, sector 1\n\
                     3,2,11,-;EXT4-fs error (device sdb1): ext4_find_entry\n\
                     3,3,12,-;I/O error, dev sdba, sector 1\n\
                     3,4,13,-;I/O error, dev loop1, sector 1\n\
                     3,5,14,-;I/O error, dev loop10, sector 1\n\
                     3,6,15,-;I/O error, dev vdb, sector 1\n\
                     3,7,16,-;I/O error, dev vdc, sector 1\n\
                     3,8,17,-;I/O error, dev nvme1n1, sector 1\n\
                     6,9,20,-;sd 2:0:0:0: [sdb] Attached SCSI disk\n\
                     6,10,21,-;loop1: detected capacity change from 0 to 2048\n\
                     6,11,22,-;virtio_blk virtio2: [vdb] 2048 512-byte logical blocks (1.05 MB/1.00 MiB)\n\
                     6,12,23,-;virtio_blk virtio3: [vdc] new size: 4096 512-byte logical blocks (2.10 MB/2.00 MiB)\n\
                     3,13,31,-;I/O error, dev nvme1n1, sector 2\n";
        for (file, text) in [
            ("dev/kmsg", lines),
            ("sys/class/block/nvme1n1/dev", "259:1\n"),
            ("run/udev/data/b259:1", "S:disk/by-id/x\nI:30\n"),
        ] {
            let path = root.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        let errors = read_kernel_io_errors(&root.path().join("dev/kmsg")).0;
        let found: Vec<_> = errors.iter().map(|(name, device)| (name.as_str(), device.count)).collect();
        assert_eq!(found, [("loop10", 1), ("nvme1n1", 1), ("sdba", 1), ("vdc", 1)]);
    }
}
