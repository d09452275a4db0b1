//! Opens the files that another user's configuration names, with no more rights than that user has.

use std::fs::File;
use std::io;
use std::os::fd::{AsFd as _, OwnedFd};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{FileType, Mode, OFlags, fstat, open, openat};

use super::links::proc_fd_path;
use super::user::User;

/// The view that one user has of this host's files.
#[derive(Debug)]
pub(crate) struct UserFileAccess {
    user: Arc<User>,
    /// The places of a container's mounts and layers on this host. The user need not be able to reach them from `/`.
    roots: Vec<PathBuf>,
}

impl UserFileAccess {
    pub(crate) fn new(user: Arc<User>, roots: Vec<PathBuf>) -> Self {
        Self { user, roots }
    }

    /// Opens a regular file for reading. Below a root, `path` must have no links, because they would lead out of it.
    pub(crate) fn open(&self, path: &Path) -> io::Result<File> {
        // The outermost root counts, because the container can replace a directory between two of them.
        let roots = self.roots.iter().filter(|root| root.parent().is_some());
        let containing = roots.filter_map(|root| Some((root, path.strip_prefix(root).ok()?)));
        if let Some((root, below)) = containing.min_by_key(|(root, _)| root.components().count()) {
            let start = open_path_only(root)?;
            return self.as_user(|| open_below(start, below));
        }
        // The kernel would follow the links in `/proc` with root's right to look into any process.
        self.as_user(|| open_below(open_path_only(Path::new("/"))?, &path.canonicalize()?))
    }

    /// Runs `call` with the user's rights if this process is root, and otherwise with its own.
    fn as_user<T>(&self, call: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        let uid = self.user.uid;
        if uid == 0 || !rustix::process::geteuid().is_root() {
            return call();
        }
        self.user.with_rights(call).map_err(|error| match error.kind() {
            io::ErrorKind::PermissionDenied => io::Error::new(
                error.kind(),
                format!("user {uid} may not read it, and krescue reads the broker's login with that user's rights"),
            ),
            _ => error,
        })
    }
}

fn open_path_only(path: &Path) -> io::Result<OwnedFd> {
    Ok(open(path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?)
}

/// Walks from `start` without following a link. It opens only a regular file: a pipe would block, and a device may act.
fn open_below(start: OwnedFd, path: &Path) -> io::Result<File> {
    let mut entry = start;
    for part in path.components() {
        match part {
            Component::Normal(name) => {
                entry = openat(&entry, name, OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?;
            }
            Component::RootDir | Component::CurDir => {}
            Component::ParentDir | Component::Prefix(_) => return Err(io::Error::other("the path leaves its root")),
        }
    }
    if FileType::from_raw_mode(fstat(&entry)?.st_mode) != FileType::RegularFile {
        return Err(io::Error::other("not a regular file"));
    }
    File::open(proc_fd_path(entry.as_fd()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_link_leads_out_of_no_root() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("root");
        let outside = dir.path().join("outside");
        for folder in [&root, &outside] {
            std::fs::create_dir(folder).unwrap();
            std::fs::write(folder.join("key"), "text").unwrap();
        }
        symlink(&outside, root.join("dir")).unwrap();
        symlink(outside.join("key"), root.join("file")).unwrap();
        let files = UserFileAccess::new(User::with_groups(0, vec![0]), vec![root.clone(), root.join("dir")]);
        assert_eq!(io::read_to_string(files.open(&root.join("key")).unwrap()).unwrap(), "text");
        for name in ["dir/key", "file", "../outside/key", ""] {
            assert!(files.open(&root.join(name)).is_err(), "{name}");
        }
        let of_host = UserFileAccess::new(User::with_groups(0, vec![0]), Vec::new());
        assert!(of_host.open(&root.join("dir/key")).is_ok());
    }
}
