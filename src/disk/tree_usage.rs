//! Measures the disk usage of a directory tree that is not Kafka's.

use std::collections::BTreeSet;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// The maximum number of entries visited, because such a tree can be of any size.
const MAX_ENTRIES: u64 = 1_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct TreeUsage {
    /// The number of entries that are not directories.
    pub files: u64,
    /// The sum of their lengths, in bytes.
    pub len: u64,
    /// The bytes allocated on the volume, including directories.
    pub allocated: u64,
    /// Whether the totals are incomplete, because of unreadable entries or the entry limit.
    pub is_partial: bool,
}

/// Sums everything below `path` on the same device. Symlinks are not followed, and hard links count once.
pub(crate) fn tree_usage(path: &Path) -> TreeUsage {
    let mut counted_inodes = BTreeSet::new();
    TreeUsage::measure(path, |file| counted_inodes.insert(file.ino()).then_some(1))
}

impl TreeUsage {
    /// Works like [`tree_usage`], but divides a file among its hard links, so that several trees add up to their space.
    pub(crate) fn splitting_hard_links(path: &Path) -> Self {
        Self::measure(path, |file| Some(file.nlink()))
    }

    /// For a file with several links, `divisor` returns what its size is divided by, or `None` to leave it out.
    fn measure(path: &Path, mut divisor: impl FnMut(&Metadata) -> Option<u64>) -> Self {
        let mut usage = Self::default();
        let Ok(top) = std::fs::symlink_metadata(path) else {
            usage.is_partial = true;
            return usage;
        };
        usage.add(&top, &mut divisor);
        let mut dirs = Vec::from_iter(top.is_dir().then(|| path.to_owned()));
        let mut entries = 0_u64;
        while let Some(dir) = dirs.pop() {
            let Ok(listed) = std::fs::read_dir(&dir) else {
                usage.is_partial = true;
                continue;
            };
            for entry in listed.flatten() {
                entries += 1;
                if entries > MAX_ENTRIES {
                    usage.is_partial = true;
                    return usage;
                }
                match entry.metadata() {
                    Ok(metadata) if metadata.dev() != top.dev() => {}
                    Ok(metadata) => {
                        usage.add(&metadata, &mut divisor);
                        dirs.extend(metadata.is_dir().then(|| entry.path()));
                    }
                    Err(error) => usage.is_partial |= error.kind() != std::io::ErrorKind::NotFound,
                }
            }
        }
        usage
    }

    fn add(&mut self, entry: &Metadata, divisor: impl FnOnce(&Metadata) -> Option<u64>) {
        let is_linked = entry.nlink() > 1 && !entry.is_dir();
        let Some(parts) = (if is_linked { divisor(entry) } else { Some(1) }) else {
            return;
        };
        self.allocated = self.allocated.saturating_add(entry.blocks().saturating_mul(512) / parts);
        if !entry.is_dir() {
            self.files += 1;
            self.len = self.len.saturating_add(entry.len() / parts);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_count_once_and_are_not_followed() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("tree");
        std::fs::create_dir_all(root.join("below")).unwrap();
        std::fs::write(root.join("below/one"), vec![1; 5000]).unwrap();
        std::fs::hard_link(root.join("below/one"), root.join("two")).unwrap();
        std::fs::write(dir.path().join("outside"), vec![1; 9000]).unwrap();
        std::os::unix::fs::symlink(dir.path(), root.join("link")).unwrap();
        let usage = tree_usage(&root);
        assert_eq!(usage.files, 2);
        assert_eq!(["below", "two"].map(|name| TreeUsage::splitting_hard_links(&root.join(name)).len), [2500; 2]);
        assert!((8192..40960).contains(&usage.allocated));
        assert!(!usage.is_partial);
        assert!(tree_usage(&dir.path().join("none")).is_partial);
    }
}
