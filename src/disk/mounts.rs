//! The mount table, from `/proc/self/mountinfo`.
//!
//! ```text
//! 36 35 98:0 /root /mount/point rw,noatime master:1 - ext3 /dev/root rw,errors=continue
//! id parent major:minor root mount-point options optional... - type source super-options
//! ```
//!
//! `procfs-core` cannot read this table: it rejects a path that is not UTF-8, and leaves `\040` undecoded.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};

#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_field_names, reason = "a mount point is the usual term")]
pub(crate) struct Mount {
    /// The device's numbers, `major:minor`.
    pub device: String,
    /// The directory of its file system that the mount shows.
    root: PathBuf,
    pub mount_point: PathBuf,
    pub fs_type: String,
    /// The device or export.
    pub source: String,
    /// Whether this mount or its file system is read-only.
    pub read_only: bool,
    /// The mount options and the file system's options, comma-separated.
    pub options: String,
}

/// Reads the mounts that this process sees; empty where there is no `/proc`.
pub(crate) fn read_mounts() -> Vec<Mount> {
    mounts_of_process(Path::new("/proc/self"))
}

fn mounts_of_process(dir: &Path) -> Vec<Mount> {
    let text = std::fs::read(dir.join("mountinfo")).unwrap_or_default();
    text.split(|byte| *byte == b'\n').filter_map(parse_mount).collect()
}

/// Returns the mount that holds `path`, an absolute path without links.
pub(crate) fn mount_of<'a>(mounts: &'a [Mount], path: &Path) -> Option<&'a Mount> {
    mounts
        .iter()
        .filter(|mount| path.starts_with(&mount.mount_point))
        // Of two mounts on the same path, the later one hides the earlier one.
        .max_by_key(|mount| mount.mount_point.components().count())
}

/// Returns each mount point of the process at `dir` (`/proc/PID`), with a path by which this process reaches the same
/// directory.
///
/// The path is on one of this process's own mounts if possible, because `/proc/PID/root` ends with the other process.
pub(crate) fn mounts_seen_from_here(dir: &Path) -> Vec<(PathBuf, PathBuf)> {
    let own_mounts = read_mounts();
    let pairs = mounts_of_process(dir).into_iter().map(|mount| {
        let point = mount.mount_point;
        let through_proc = dir.join("root").join(point.strip_prefix("/").unwrap_or(&point));
        let on_own_mount = (own_mounts.iter().filter(|own| own.device == mount.device))
            .filter_map(|own| Some(own.mount_point.join(mount.root.strip_prefix(&own.root).ok()?)))
            .find(|path| device_and_inode(path).is_some() && device_and_inode(path) == device_and_inode(&through_proc));
        (point, on_own_mount.unwrap_or(through_proc))
    });
    pairs.collect()
}

pub(super) fn device_and_inode(path: &Path) -> Option<(u64, u64)> {
    use std::os::unix::fs::MetadataExt as _;
    std::fs::metadata(path).map(|metadata| (metadata.dev(), metadata.ino())).ok()
}

/// Returns the directories of the volume at `mount_point` that running containers of any engine have mounted.
///
/// It compares mount tables and opens none of the mounts, because a network mount of a container may hang.
pub(crate) fn dirs_mounted_by_containers(mount_point: &Path) -> Vec<PathBuf> {
    let own_mounts = read_mounts();
    let Some(volume) = own_mounts.iter().rfind(|mount| mount.mount_point == mount_point) else {
        return Vec::new();
    };
    // A process with another root directory than this one's is in a container. One process for each root is enough.
    let mut visited_roots = Vec::from_iter(device_and_inode(Path::new("/")));
    let mut found = Vec::new();
    for process in std::fs::read_dir("/proc").into_iter().flatten().flatten() {
        match device_and_inode(&process.path().join("root")) {
            Some(root) if !visited_roots.contains(&root) => visited_roots.push(root),
            _ => continue,
        }
        for mount in mounts_of_process(&process.path()) {
            if mount.device == volume.device
                && let Ok(inside) = mount.root.strip_prefix(&volume.root)
            {
                found.push(mount_point.join(inside));
            }
        }
    }
    found
}

/// Returns the mount point that the text of `/etc/fstab` lists for `path` if nothing is mounted there.
pub(super) fn missing_mount(fstab: &str, mounts: &[Mount], path: &Path) -> Option<PathBuf> {
    let points = fstab.lines().filter_map(|line| {
        let mut fields = line.split_whitespace();
        let source = fields.next().filter(|source| !source.starts_with('#'))?;
        let point = fields.next()?;
        (source != "none" && point.starts_with('/')).then(|| unescape(point.as_bytes()))
    });
    let deepest = points.filter(|point| path.starts_with(point)).max_by_key(|point| point.components().count())?;
    let is_mounted = mounts.iter().any(|mount| mount.mount_point == deepest);
    (!is_mounted).then_some(deepest)
}

/// Parses one line of the table.
pub(crate) fn parse_mount(line: &[u8]) -> Option<Mount> {
    let fields: Vec<&[u8]> = line.split(|byte| *byte == b' ').collect();
    let separator = fields.iter().position(|field| *field == b"-")?;
    let text = |field: Option<&&[u8]>| Some(String::from_utf8_lossy(field?).into_owned());
    let options = text(fields.get(5))?;
    let super_options = text(fields.get(separator + 3)).unwrap_or_default();
    let has_ro = |options: &str| options.split(',').any(|option| option == "ro");
    Some(Mount {
        device: text(fields.get(2))?,
        root: unescape(fields.get(3)?),
        mount_point: unescape(fields.get(4)?),
        fs_type: text(fields.get(separator + 1))?,
        source: text(fields.get(separator + 2))?,
        read_only: has_ro(&options) || has_ro(&super_options),
        options: format!("{options},{super_options}"),
    })
}

/// Decodes octal escapes such as `\040`.
fn unescape(field: &[u8]) -> PathBuf {
    let mut plain = Vec::with_capacity(field.len());
    let mut rest = field;
    while let Some((first, tail)) = rest.split_first() {
        let digits = if *first == b'\\' { tail.get(..3) } else { None };
        let octal = digits
            .and_then(|digits| std::str::from_utf8(digits).ok())
            .and_then(|digits| u8::from_str_radix(digits, 8).ok());
        plain.push(octal.unwrap_or(*first));
        rest = if octal.is_some() { tail.get(3..).unwrap_or_default() } else { tail };
    }
    OsString::from_vec(plain).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_parsed_and_the_deepest_mount_wins() {
        let lines: [&[u8]; 3] = [
            b"22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw",
            b"90 22 8:17 / /data\\040one rw,noatime shared:2 master:3 - xfs /dev/sdb1 rw,attr2",
            b"91 22 0:50 /x /data\\040one/nfs ro - nfs4 host:/export ro,vers=4.2",
        ];
        let mounts: Vec<Mount> = lines.iter().filter_map(|line| parse_mount(line)).collect();
        assert_eq!(mounts.len(), 3);
        let found = mount_of(&mounts, Path::new("/data one/kafka")).unwrap();
        assert_eq!((found.fs_type.as_str(), found.read_only), ("xfs", false));
        let found = mount_of(&mounts, Path::new("/data one/nfs/kafka")).unwrap();
        assert_eq!((found.fs_type.as_str(), found.read_only), ("nfs4", true));
        let found = mount_of(&mounts, Path::new("/data")).unwrap();
        assert_eq!(found.source, "/dev/vda");
        let fstab = "# data\nUUID=1 / ext4 defaults 0 1\nUUID=2 /data\\040one xfs noatime 0 0\n\
                     UUID=3 /lost xfs defaults 0 0\n/swap none swap sw 0 0\n";
        let missing = |path: &str| missing_mount(fstab, &mounts, Path::new(path));
        assert_eq!(missing("/data one/kafka"), None);
        assert_eq!(missing("/lost/kafka"), Some(PathBuf::from("/lost")));
        assert_eq!(missing("/elsewhere"), None);
        assert_eq!(parse_mount(b""), None);
    }
}
