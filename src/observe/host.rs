//! Reads the host's resource limits and its configured mounts, and finds out why a volume cannot be mounted.

use std::fs;
use std::path::{Path, PathBuf};

use super::kernel_log::last_kernel_error;
use super::unit::{UNIT_DIRS, list_by_suffix};

/// A mount that `/etc/fstab` or a mount unit names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ConfiguredMount {
    pub mount_point: PathBuf,
    /// The device (`UUID=…`, `/dev/sdb1`).
    pub device: String,
    /// The place that configures it (`/etc/fstab line 7`, `/etc/systemd/system/data.mount`).
    pub configured_in: String,
}

/// Reads `proc/sys/vm/max_map_count` under `root`. Returns `None` if it cannot be read or parsed.
pub(crate) fn max_map_count(root: &Path) -> Option<u64> {
    let text = fs::read_to_string(root.join("proc/sys/vm/max_map_count")).ok()?;
    text.trim().parse().ok()
}

/// Returns how many files a process may have open: its hard limit, to which a JVM raises its soft one.
pub(crate) fn open_file_limit_of(root: &Path, pid: u32) -> Option<u64> {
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
pub(crate) fn configured_mounts(root: &Path) -> Vec<ConfiguredMount> {
    let mut mounts = Vec::new();
    let fstab = root.join("etc/fstab");
    for (number, line) in fs::read_to_string(&fstab).unwrap_or_default().lines().enumerate() {
        if let Some((device, mount_point)) = parse_fstab(line) {
            mounts.push(ConfiguredMount {
                mount_point,
                device,
                configured_in: format!("/etc/fstab line {}", number + 1),
            });
        }
    }
    for dir in UNIT_DIRS {
        for (_, file) in list_by_suffix(&root.join(dir), ".mount") {
            let text = fs::read_to_string(&file).unwrap_or_default();
            let value = |key: &str| {
                let mut lines = text.lines().rev().filter_map(|line| line.split_once('='));
                lines.find(|(name, _)| name.trim() == key).map(|(_, value)| value.trim().to_owned())
            };
            let (Some(device), Some(mount_point)) = (value("What"), value("Where")) else {
                continue;
            };
            if is_volume(&value("Type").unwrap_or_default())
                && !mounts.iter().any(|mount| mount.mount_point == Path::new(&mount_point))
            {
                mounts.push(ConfiguredMount {
                    mount_point: PathBuf::from(mount_point),
                    device,
                    configured_in: file.display().to_string(),
                });
            }
        }
    }
    mounts
}

fn is_volume(fs_type: &str) -> bool {
    const PSEUDO_TYPES: [&str; 9] =
        ["swap", "proc", "sysfs", "devpts", "debugfs", "tracefs", "fusectl", "configfs", "mqueue"];
    !PSEUDO_TYPES.contains(&fs_type)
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

/// Returns why `source` cannot be mounted, if its device is missing or the kernel logged an error for it.
pub(crate) fn mount_error(root: &Path, source: &str) -> Option<String> {
    let device_link = |kind: &str, name: &str| format!("/dev/disk/by-{kind}/{}", name.trim_matches('"'));
    let device = match source.split_once('=') {
        Some(("UUID", name)) => device_link("uuid", name),
        Some(("LABEL", name)) => device_link("label", name),
        Some(("PARTUUID", name)) => device_link("partuuid", name),
        Some(("PARTLABEL", name)) => device_link("partlabel", name),
        _ if source.starts_with("/dev/") => source.to_owned(),
        _ => return None,
    };
    let path = super::path_under_root(root, Path::new(&device));
    if !path.exists() {
        return Some(format!("{device} does not exist: the disk is missing"));
    }
    let real = fs::canonicalize(&path).ok()?;
    last_kernel_error(root, real.file_name()?.to_str()?)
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
        let mounts = configured_mounts(tmp.path());
        let found: Vec<(&str, &str)> =
            mounts.iter().map(|mount| (mount.mount_point.to_str().unwrap(), mount.device.as_str())).collect();
        assert_eq!(found, [("/", "UUID=1"), ("/data one", "/dev/sdb1"), ("/data/two", "/dev/disk/by-label/two")]);
        assert_eq!(mounts[1].configured_in, "/etc/fstab line 3");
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
        assert_eq!(open_file_limit_of(tmp.path(), 7), Some(524_288));
        assert_eq!(max_map_count(tmp.path()), Some(65_530));
        assert_eq!(open_file_limit_of(tmp.path(), 8), None);
    }
}
