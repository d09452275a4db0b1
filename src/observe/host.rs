//! The host's resource limits and configured mounts.

use std::fs;
use std::path::{Path, PathBuf};

use super::kernel_log::{attached_disk, is_on_disk};
use super::kernel_records::each_line;
use super::unit::{UNIT_DIRS, list};

/// A mount that `/etc/fstab` or a mount unit names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NamedMount {
    pub mount_point: PathBuf,
    /// The device (`UUID=…`, `/dev/sdb1`).
    pub source: String,
    /// The place that configures it (`/etc/fstab line 7`, `/etc/systemd/system/data.mount`).
    pub reported_by: String,
}

/// Reads `proc/sys/vm/max_map_count` under `root`. Returns `None` if it cannot be read or parsed.
pub(crate) fn max_map_count(root: &Path) -> Option<u64> {
    let text = fs::read_to_string(root.join("proc/sys/vm/max_map_count")).ok()?;
    text.trim().parse().ok()
}

/// Returns how many files a process may have open: its hard limit, to which a JVM raises its soft one.
pub(crate) fn open_files_of(root: &Path, pid: u32) -> Option<u64> {
    open_file_limits(root, pid).map(|(_, hard)| hard)
}

/// Returns the soft and the hard limit on the open files of a process.
pub(super) fn open_file_limits(root: &Path, pid: u32) -> Option<(u64, u64)> {
    let text = fs::read_to_string(root.join(format!("proc/{pid}/limits"))).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("Max open files"))?;
    let mut limits = line.split_whitespace().map(|limit| match limit {
        "unlimited" => Some(u64::MAX),
        number => number.parse().ok(),
    });
    Some((limits.next()??, limits.next()??))
}

/// Returns the mounts that the host should have after booting. Unreadable files are skipped.
pub(crate) fn named_mounts(root: &Path) -> Vec<NamedMount> {
    let mut mounts = Vec::new();
    let fstab = root.join("etc/fstab");
    for (number, line) in fs::read_to_string(&fstab).unwrap_or_default().lines().enumerate() {
        if let Some((source, mount_point)) = parse_fstab(line) {
            mounts.push(NamedMount { mount_point, source, reported_by: format!("/etc/fstab line {}", number + 1) });
        }
    }
    for dir in UNIT_DIRS {
        for (_, file) in list(&root.join(dir), ".mount") {
            let text = fs::read_to_string(&file).unwrap_or_default();
            let value = |key: &str| {
                let mut lines = text.lines().rev().filter_map(|line| line.split_once('='));
                lines.find(|(name, _)| name.trim() == key).map(|(_, value)| value.trim().to_owned())
            };
            let (Some(source), Some(mount_point)) = (value("What"), value("Where")) else {
                continue;
            };
            if is_volume(&value("Type").unwrap_or_default())
                && !mounts.iter().any(|known| known.mount_point == Path::new(&mount_point))
            {
                mounts.push(NamedMount {
                    mount_point: PathBuf::from(mount_point),
                    source,
                    reported_by: file.display().to_string(),
                });
            }
        }
    }
    mounts
}

fn is_volume(fs_type: &str) -> bool {
    const OTHERS: [&str; 9] =
        ["swap", "proc", "sysfs", "devpts", "debugfs", "tracefs", "fusectl", "configfs", "mqueue"];
    !OTHERS.contains(&fs_type)
}

/// Returns the device and the mount point of an fstab line, if it mounts a volume automatically.
fn parse_fstab(line: &str) -> Option<(String, PathBuf)> {
    let line = line.trim();
    if line.starts_with('#') {
        return None;
    }
    let mut fields = line.split_whitespace();
    let source = fields.next()?;
    let point = fields.next()?;
    let fs_type = fields.next()?;
    let options = fields.next().unwrap_or_default();
    let noauto = options.split(',').any(|option| option == "noauto");
    if noauto || !point.starts_with('/') || !is_volume(fs_type) {
        return None;
    }
    // fstab escapes whitespace in octal.
    let point = point.replace("\\040", " ").replace("\\011", "\t");
    Some((source.to_owned(), PathBuf::from(point)))
}

/// Returns why `source` cannot be mounted, if its device is missing or the kernel logged an error for it. Errors from
/// before the disk was last attached are ignored.
pub(crate) fn mount_error(root: &Path, source: &str) -> Option<String> {
    let by = |kind: &str, name: &str| format!("/dev/disk/by-{kind}/{}", name.trim_matches('"'));
    let device = match source.split_once('=') {
        Some(("UUID", name)) => by("uuid", name),
        Some(("LABEL", name)) => by("label", name),
        Some(("PARTUUID", name)) => by("partuuid", name),
        Some(("PARTLABEL", name)) => by("partlabel", name),
        _ if source.starts_with("/dev/") => source.to_owned(),
        _ => return None,
    };
    let path = super::open_under(root, Path::new(&device));
    if !path.exists() {
        return Some(format!("{device} does not exist: the disk is missing"));
    }
    let real = fs::canonicalize(&path).ok()?;
    let name = real.file_name()?.to_str()?.to_owned();
    let mut last = None;
    let take = |record: &str| {
        let message = record.split_once(';').map(|(_, message)| message);
        let is_named =
            |text: &str| text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').any(|word| word == name);
        if message.and_then(attached_disk).is_some_and(|disk| is_on_disk(&name, disk)) {
            last = None;
        } else if let Some(message) = message.filter(|message| is_named(message) && is_error(message)) {
            last = Some(format!("kernel: {message}"));
        }
    };
    // Without permission to read the kernel log there is no message.
    let _ = each_line(&root.join("dev/kmsg"), take);
    last
}

fn is_error(line: &str) -> bool {
    let lower = line.to_ascii_lowercase();
    ["error", "fail", "corrupt", "unable to mount", "remount"].iter().any(|word| lower.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fstab_and_mount_units_name_volumes() {
        let tmp = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = tmp.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write(
            "etc/fstab",
            "# comment\nUUID=1 / ext4 defaults 0 1\n/dev/sdb1 /data\\040one xfs noatime 0 2\n\
             /dev/sdc1 /spare xfs noauto 0 2\n/dev/sda2 none swap sw 0 0\n",
        );
        write("etc/systemd/system/data-two.mount", "[Mount]\nWhat=/dev/disk/by-label/two\nWhere=/data/two\nType=xfs\n");
        let mounts = named_mounts(tmp.path());
        let found: Vec<(&str, &str)> =
            mounts.iter().map(|mount| (mount.mount_point.to_str().unwrap(), mount.source.as_str())).collect();
        assert_eq!(found, [("/", "UUID=1"), ("/data one", "/dev/sdb1"), ("/data/two", "/dev/disk/by-label/two")]);
        assert_eq!(mounts[1].reported_by, "/etc/fstab line 3");
    }

    #[test]
    fn a_device_that_is_not_there_is_the_error() {
        let tmp = tempfile::tempdir().unwrap();
        let error = mount_error(tmp.path(), "UUID=\"7f-1\"").unwrap();
        assert!(error.starts_with("/dev/disk/by-uuid/7f-1 does not exist"), "{error}");
        assert_eq!(mount_error(tmp.path(), "host:/export"), None);
    }

    #[test]
    fn limits_are_read() {
        let tmp = tempfile::tempdir().unwrap();
        fs::create_dir_all(tmp.path().join("proc/7")).unwrap();
        fs::create_dir_all(tmp.path().join("proc/sys/vm")).unwrap();
        fs::write(
            tmp.path().join("proc/7/limits"),
            "Limit                     Soft Limit           Hard Limit           Units     \n\
             Max open files            1024                 524288               files     \n",
        )
        .unwrap();
        fs::write(tmp.path().join("proc/sys/vm/max_map_count"), "65530\n").unwrap();
        assert_eq!(open_files_of(tmp.path(), 7), Some(524_288));
        assert_eq!(max_map_count(tmp.path()), Some(65_530));
        assert_eq!(open_files_of(tmp.path(), 8), None);
    }
}
