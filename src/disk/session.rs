//! The process-wide limits on changes: a read-only session changes no log dir, and a demo only its own folder.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::error::{DiskAction, DiskError};

static FORBIDDEN: OnceLock<String> = OnceLock::new();
static CONFINED_TO: OnceLock<PathBuf> = OnceLock::new();

/// Forbids all changes for the rest of this process. Every refusal includes `why`.
pub(crate) fn forbid_changes(why: &str) {
    // The first reason is kept, and the ban cannot be lifted.
    let _ = FORBIDDEN.set(why.to_owned());
}

pub(crate) fn read_only_reason() -> Option<&'static str> {
    FORBIDDEN.get().map(String::as_str)
}

/// Refuses a change if all are forbidden.
pub(super) fn check_writable(action: DiskAction, path: &Path) -> Result<(), DiskError> {
    let Some(why) = read_only_reason() else {
        return Ok(());
    };
    Err(DiskError::new(action, path, io::Error::new(io::ErrorKind::ReadOnlyFilesystem, why)))
}

/// Refuses every change outside the folder of a demo for the rest of this process. The path must contain no link.
pub(crate) fn confine_changes(folder: &Path) {
    CONFINED_TO.get_or_init(|| folder.to_owned());
}

/// Returns the only folder in which this process may change files, if there is one.
pub(crate) fn confined_to() -> Option<&'static Path> {
    CONFINED_TO.get().map(PathBuf::as_path)
}

/// What a call changes if the last name of its path is a symbolic link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LinkEffect {
    ChangesLink,
    ChangesTarget,
}

/// Refuses a change outside the folder that this process is confined to.
pub(super) fn check_confinement(path: &Path, changed: LinkEffect) -> io::Result<()> {
    confined_to().map_or(Ok(()), |folder| check_inside(folder, path, changed))
}

fn check_inside(folder: &Path, path: &Path, changed: LinkEffect) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    let real = match (path.parent(), path.file_name()) {
        (Some(dir), Some(name)) if changed == LinkEffect::ChangesLink || !path.is_symlink() => {
            dir.canonicalize()?.join(name)
        }
        _ => path.canonicalize()?,
    };
    if real.starts_with(folder) {
        return Ok(());
    }
    let text = format!("a demo changes nothing outside its folder {}", folder.display());
    Err(io::Error::new(io::ErrorKind::PermissionDenied, text))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn neither_a_link_nor_a_parent_dir_leads_out_of_the_folder() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path().canonicalize().unwrap();
        let folder = root.join("demo");
        std::fs::create_dir(&folder).unwrap();
        std::fs::write(root.join("own"), "").unwrap();
        symlink(&root, folder.join("up")).unwrap();
        symlink(root.join("own"), folder.join("link")).unwrap();
        symlink(root.join("new"), folder.join("dangling")).unwrap();
        for (path, expected) in [
            ("demo/new", [true, true]),
            ("demo/link", [true, false]),
            ("demo/dangling", [true, false]),
            ("demo/up/own", [false, false]),
            ("demo/../own", [false, false]),
            ("demo/..", [false, false]),
            ("demo-2", [false, false]),
        ] {
            let allowed = [LinkEffect::ChangesLink, LinkEffect::ChangesTarget]
                .map(|changed| check_inside(&folder, &root.join(path), changed).is_ok());
            assert_eq!(allowed, expected, "{path}");
        }
    }
}
