//! Finds the processes that have files of a log dir open, through `/proc`.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::terms::{Order, Timestamp};

/// The time allowed for a child of another process between `fork` and `exec`.
const WAIT_FOR_EXEC: Duration = Duration::from_millis(100);

/// A process that has a file of a log dir open. [`users_in`] also returns those that only read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Writer {
    pub pid: u32,
    /// The command name, such as `java`.
    pub command: String,
    /// One of the files that the process has open.
    pub file: PathBuf,
}

/// Returns the other processes that have a file below one of `dirs` open for writing.
///
/// Without privileges, only processes of the same user are visible.
pub fn writers_in(dirs: &[PathBuf]) -> Vec<Writer> {
    let real = real_paths(dirs);
    other_pids().filter_map(|pid| as_writer(pid, &real)).collect()
}

/// Returns the other processes that have a file below one of `dirs` open or mapped, even read-only.
///
/// Without privileges, only processes of the same user are visible.
pub fn users_in(dirs: &[PathBuf]) -> Vec<Writer> {
    let real = real_paths(dirs);
    let user = |pid: u32| {
        let process = PathBuf::from(format!("/proc/{pid}"));
        let open = descriptors(&process).find_map(|fd| file_below(&fd.path(), &real));
        let file = open.or_else(|| mapped_file_below(&process, &real))?;
        (!is_about_to_exec(&process)).then(|| Writer { pid, command: command_of(&process), file })
    };
    other_pids().filter_map(user).collect()
}

/// Returns a file below one of `dirs` that `process` has mapped into memory.
fn mapped_file_below(process: &Path, dirs: &[PathBuf]) -> Option<PathBuf> {
    let maps = std::fs::read(process.join("maps")).ok()?;
    // Each line starts with the address range, and ends with the path, which may be invalid UTF-8.
    String::from_utf8_lossy(&maps).lines().find_map(|line| {
        let path = PathBuf::from(line.get(line.find('/')?..)?);
        let link = process.join("map_files").join(line.split(' ').next()?);
        (dirs.iter().any(|dir| path.starts_with(dir)) && !is_another_file(&link, &path)).then_some(path)
    })
}

/// A deleted file that a process still has open. Its space is freed when the process closes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeletedOpenFile {
    pub pid: u32,
    /// The command name, such as `java`.
    pub command: String,
    /// The path that the file had before it was deleted.
    pub file: PathBuf,
    /// The bytes allocated on the volume.
    pub allocated: u64,
    pub device: u64,
    /// The last change of its inode, which is its deletion unless the process still writes to it.
    pub changed_at: Timestamp,
}

/// Returns the deleted but open files on any of `devices`, without duplicates and largest first.
///
/// Without privileges, only processes of the same user are visible.
pub(crate) fn deleted_open_files(devices: &[u64]) -> Vec<DeletedOpenFile> {
    deleted_files(all_pids(), devices)
}

/// Works like [`deleted_open_files`] for one process.
pub(crate) fn deleted_files_of(pid: u32, devices: &[u64]) -> Vec<DeletedOpenFile> {
    deleted_files(std::iter::once(pid), devices)
}

fn deleted_files(pids: impl Iterator<Item = u32>, devices: &[u64]) -> Vec<DeletedOpenFile> {
    let mut inodes = std::collections::BTreeSet::new();
    let mut files = Vec::new();
    for pid in pids {
        let process = PathBuf::from(format!("/proc/{pid}"));
        for fd in descriptors(&process) {
            let Some(file) = std::fs::read_link(fd.path()).ok().and_then(|link| path_before_deletion(&link)) else {
                continue;
            };
            let Ok(metadata) = std::fs::metadata(fd.path()) else {
                continue;
            };
            let is_unlinked = metadata.is_file() && metadata.nlink() == 0;
            if is_unlinked && devices.contains(&metadata.dev()) && inodes.insert((metadata.dev(), metadata.ino())) {
                files.push(DeletedOpenFile {
                    pid,
                    command: command_of(&process),
                    file,
                    allocated: metadata.blocks().saturating_mul(512),
                    device: metadata.dev(),
                    changed_at: Timestamp(metadata.ctime().saturating_mul(1000) + metadata.ctime_nsec() / 1_000_000),
                });
            }
        }
    }
    files.order_by(|a, b| b.allocated.cmp(&a.allocated).then_with(|| a.file.cmp(&b.file)));
    files
}

/// Returns the former path of a file that `/proc` marks as deleted.
pub(super) fn path_before_deletion(link: &Path) -> Option<PathBuf> {
    let name = link.to_str()?.strip_suffix(" (deleted)")?;
    name.starts_with('/').then(|| PathBuf::from(name))
}

/// Returns the path of the open file that `link` in `/proc` leads to, if that file is below one of `dirs`.
fn file_below(link: &Path, dirs: &[PathBuf]) -> Option<PathBuf> {
    let path = std::fs::read_link(link).ok()?;
    (dirs.iter().any(|dir| path.starts_with(dir)) && !is_another_file(link, &path)).then_some(path)
}

/// Checks whether `link` provably leads to another file than `path` does here, as it can from another mount namespace.
fn is_another_file(link: &Path, path: &Path) -> bool {
    let differs = match (std::fs::metadata(link), std::fs::metadata(path)) {
        (Ok(open), Ok(here)) => (open.dev(), open.ino()) != (here.dev(), here.ino()),
        (Ok(_), Err(error)) => error.kind() == std::io::ErrorKind::NotFound,
        (Err(_), _) => false,
    };
    // The former path of a deleted or just renamed file proves nothing.
    let is_deleted = path.as_os_str().as_encoded_bytes().ends_with(b" (deleted)");
    differs && !is_deleted && std::fs::read_link(link).is_ok_and(|target| target == path)
}

/// Returns the process `pid` if it has a file below one of `dirs` open for writing, and did not just inherit it.
fn as_writer(pid: u32, dirs: &[PathBuf]) -> Option<Writer> {
    let process = PathBuf::from(format!("/proc/{pid}"));
    let writable_file = || {
        descriptors(&process).find_map(|entry| {
            let file = file_below(&entry.path(), dirs)?;
            is_writable(&process, Path::new(&entry.file_name())).then_some(file)
        })
    };
    writable_file()?;
    if is_about_to_exec(&process) {
        return None;
    }
    // A process that runs the same program as its parent may be between `fork` and `exec`, which closes the files.
    if parent_of(&process).is_some_and(|parent| executable_of(&process) == executable_of(&parent)) {
        std::thread::sleep(WAIT_FOR_EXEC);
    }
    let file = writable_file()?;
    Some(Writer { pid, command: command_of(&process), file })
}

/// Returns whether `process` is a child of this one that has not called `exec` yet, and so only inherited the files.
fn is_about_to_exec(process: &Path) -> bool {
    let own = PathBuf::from(format!("/proc/{}", std::process::id()));
    parent_of(process) == Some(own) && executable_of(process) == executable_of(Path::new("/proc/self"))
}

fn real_paths(dirs: &[PathBuf]) -> Vec<PathBuf> {
    dirs.iter().map(|dir| std::fs::canonicalize(dir).unwrap_or_else(|_| dir.clone())).collect()
}

pub(super) fn all_pids() -> impl Iterator<Item = u32> {
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

fn other_pids() -> impl Iterator<Item = u32> {
    all_pids().filter(|pid| *pid != std::process::id())
}

pub(super) fn descriptors(process: &Path) -> impl Iterator<Item = std::fs::DirEntry> + use<> {
    std::fs::read_dir(process.join("fd")).into_iter().flatten().flatten()
}

fn command_of(process: &Path) -> String {
    std::fs::read_to_string(process.join("comm")).unwrap_or_default().trim_end().to_owned()
}

pub(super) fn executable_of(process: &Path) -> Option<PathBuf> {
    std::fs::read_link(process.join("exe")).ok()
}

fn parent_of(process: &Path) -> Option<PathBuf> {
    let status = std::fs::read_to_string(process.join("status")).ok()?;
    let parent = status.lines().find_map(|line| line.strip_prefix("PPid:")?.trim().parse::<u32>().ok())?;
    Some(PathBuf::from(format!("/proc/{parent}")))
}

fn is_writable(process: &Path, descriptor: &Path) -> bool {
    let text = std::fs::read_to_string(process.join("fdinfo").join(descriptor)).unwrap_or_default();
    text.lines()
        .find_map(|line| line.strip_prefix("flags:"))
        .and_then(|flags| u32::from_str_radix(flags.trim(), 8).ok())
        // The two lowest bits: 0 is O_RDONLY.
        .is_some_and(|flags| flags & 3 != 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mapped_file_is_found_whatever_its_name() {
        let dir = tempfile::tempdir().unwrap();
        // The copy of the shell is mapped, but not open. Its name is not UTF-8.
        let script = r#"copy="$0/$(printf 'sh\377')"; cp /bin/sh "$copy"; exec "$copy" -c 'echo; read -r line'"#;
        let mut child = std::process::Command::new("sh")
            .args(["-c", script])
            .arg(dir.path())
            .stdin(std::process::Stdio::piped())
            .stdout(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        std::io::Read::read_exact(child.stdout.as_mut().unwrap(), &mut [0]).unwrap();
        let users: Vec<u32> = users_in(&[dir.path().to_owned()]).iter().map(|user| user.pid).collect();
        drop(child.stdin.take());
        child.wait().unwrap();
        assert_eq!(users, [child.id()]);
    }

    #[test]
    fn a_deleted_file_is_reported_while_it_is_open() {
        let dir = tempfile::tempdir().unwrap();
        let device = std::fs::metadata(dir.path()).unwrap().dev();
        let path = dir.path().join("dump.hprof");
        // Only a child opens the file. If this process did, the children of other tests could inherit it.
        let script = r#"printf %8192s x >"$0"; exec 3<"$0"; rm "$0"; echo; read -r line"#;
        let mut child = std::process::Command::new("sh")
            .args(["-c", script])
            .arg(&path)
            .stdin(std::process::Stdio::piped())
            .stdout(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        std::io::Read::read_exact(child.stdout.as_mut().unwrap(), &mut [0]).unwrap();
        let find = || deleted_open_files(&[device]).into_iter().find(|held| held.file == path);
        let held = find().unwrap();
        assert_eq!((held.pid, held.allocated), (child.id(), 8192));
        drop(child.stdin.take());
        child.wait().unwrap();
        assert_eq!(find(), None);
    }

    #[test]
    fn only_a_writing_process_is_seen() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("0.log");
        std::fs::write(&path, b"").unwrap();
        let dirs = [dir.path().to_owned()];
        assert_eq!(writers_in(&dirs), []);
        let open = |writing: bool| {
            let file = std::fs::File::options().read(!writing).append(writing).open(&path).unwrap();
            std::process::Command::new("sleep").arg("30").stdout(file).spawn().unwrap()
        };
        for (writing, count) in [(false, 0), (true, 1)] {
            let mut child = open(writing);
            assert_eq!(writers_in(&dirs).len(), count);
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }
}
