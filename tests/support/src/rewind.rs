//! Puts folders back as they were, so that the cases of a sweep can share one host and one plan.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// The state of some folders. A plan names each file by its inode and its time, so both are kept.
pub struct Rewind {
    roots: Vec<PathBuf>,
    /// The metadata of each path, and the bytes of a file.
    entries: BTreeMap<PathBuf, (Metadata, Vec<u8>)>,
    /// A hard link to each file, named by its inode number.
    inodes: PathBuf,
}

impl Rewind {
    /// Records the folders `names` in `home`. They need not exist.
    pub fn of(home: &Path, names: &[&str]) -> Self {
        let roots: Vec<PathBuf> = names.iter().map(|name| home.join(name)).collect();
        let inodes = home.join("inodes");
        fs::create_dir(&inodes).unwrap();
        let record = |(path, metadata): (PathBuf, Metadata)| {
            let link = inodes.join(metadata.ino().to_string());
            if metadata.is_file() && !link.exists() {
                fs::hard_link(&path, link).unwrap();
            }
            let bytes = if metadata.is_file() { fs::read(&path).unwrap() } else { Vec::new() };
            (path, (metadata, bytes))
        };
        Self { entries: walk(&roots).into_iter().map(record).collect(), roots, inodes }
    }

    pub fn restore(&self) {
        for (path, now) in walk(&self.roots).into_iter().rev() {
            match self.entries.get(&path) {
                Some((then, _)) if then.is_dir() && now.is_dir() || then.is_file() && then.ino() == now.ino() => {}
                _ if now.is_dir() => fs::remove_dir(path).unwrap(),
                _ => fs::remove_file(path).unwrap(),
            }
        }
        for (path, (metadata, bytes)) in &self.entries {
            if metadata.is_dir() {
                fs::create_dir_all(path).unwrap();
                continue;
            }
            if !path.exists() {
                fs::hard_link(self.inodes.join(metadata.ino().to_string()), path).unwrap();
            }
            if fs::read(path).unwrap() != *bytes {
                fs::write(path, bytes).unwrap();
            }
        }
        for (path, (metadata, _)) in &self.entries {
            let file = File::open(path).unwrap();
            file.set_permissions(metadata.permissions()).unwrap();
            file.set_modified(metadata.modified().unwrap()).unwrap();
        }
    }
}

/// Returns all paths from `roots` down, each folder before its entries.
fn walk(roots: &[PathBuf]) -> Vec<(PathBuf, Metadata)> {
    let mut left: Vec<PathBuf> = roots.iter().filter(|root| root.exists()).cloned().collect();
    let mut found = Vec::new();
    while let Some(path) = left.pop() {
        let metadata = fs::symlink_metadata(&path).unwrap();
        if metadata.is_dir() {
            left.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        }
        found.push((path, metadata));
    }
    found
}
