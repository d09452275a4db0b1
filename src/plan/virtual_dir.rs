//! An in-memory model of a partition directory with the planned changes applied. The latest changes can be rolled back.
//!
//! The simulated recovery changes this model instead of the disk. The plan's steps are then the difference between the
//! listing and the model.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, Deref, RangeBounds};

use super::{FileStamp, StepContent};
use crate::format::file_name::{FileKind, PartitionFile, leading_offset, segment_file_name};
use crate::terms::Offset;

const SNAPSHOT_SUFFIX: &str = ".snapshot";

/// The type of a directory entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryKind {
    /// A regular file, or a link to one.
    File,
    Dir,
    /// Any other type, such as a socket or a device.
    Other,
}

/// One entry of a partition dir's listing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DirEntry {
    pub kind: EntryKind,
    pub stamp: FileStamp,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum VirtualFile {
    /// Bytes of the file `source` on disk. `start` is nonzero only for a piece of a split segment.
    OnDisk { source: String, start: u64, len: u64 },
    /// Bytes that the plan writes.
    New(StepContent),
    /// A sparse file with this many zero bytes.
    Zeros(u64),
}

impl VirtualFile {
    pub(super) fn len(&self) -> u64 {
        match self {
            Self::OnDisk { len, .. } | Self::Zeros(len) => *len,
            Self::New(content) => content.len,
        }
    }
}

/// The name of an entry that must be written but is not a regular file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NotAFile(pub(super) String);

/// The overlay of planned changes over a listing.
#[derive(Debug, Clone, Default)]
pub(super) struct VirtualDir {
    files: UndoMap<String, VirtualFile>,
    /// The offsets of the snapshots that are named as Kafka names them.
    snapshots: UndoMap<Offset, ()>,
    /// The other names that end in `.snapshot`, each with its offset if the name has one.
    misnamed_snapshots: UndoMap<String, Option<Offset>>,
    /// The names of the entries that are not regular files.
    irregular_names: BTreeSet<String>,
}

impl VirtualDir {
    pub(super) fn new(listing: &[DirEntry]) -> Self {
        let mut dir = Self::default();
        for entry in listing {
            let name = entry.stamp.name.clone();
            if entry.kind == EntryKind::File {
                let file = VirtualFile::OnDisk { source: name.clone(), start: 0, len: entry.stamp.len };
                dir.put(name, file);
            } else {
                dir.irregular_names.insert(name);
            }
        }
        dir.mark();
        dir
    }

    /// Commits all changes so far.
    pub(super) fn mark(&mut self) {
        self.files.mark();
        self.snapshots.mark();
        self.misnamed_snapshots.mark();
    }

    /// Reverts all changes since the last mark.
    pub(super) fn roll_back(&mut self) {
        self.files.roll_back();
        self.snapshots.roll_back();
        self.misnamed_snapshots.roll_back();
    }

    pub(super) fn get(&self, name: &str) -> Option<&VirtualFile> {
        self.files.get(name)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.files.contains_key(name)
    }

    pub(super) fn has_irregular(&self, name: &str) -> bool {
        self.irregular_names.contains(name)
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.files.keys().map(String::as_str)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &VirtualFile)> {
        self.files.iter().map(|(name, file)| (name.as_str(), file))
    }

    /// Returns the files that sort after `name`, or all files for `None`.
    pub(super) fn iter_after(&self, name: Option<&str>) -> impl Iterator<Item = (&str, &VirtualFile)> {
        let from = name.map_or(Bound::Unbounded, Bound::Excluded);
        self.files.range::<str, _>((from, Bound::Unbounded)).map(|(name, file)| (name.as_str(), file))
    }

    /// Returns the offsets within `range` of the snapshots that are named as Kafka names them, ascending.
    pub(super) fn snapshots(&self, range: impl RangeBounds<Offset>) -> impl DoubleEndedIterator<Item = Offset> {
        self.snapshots.range(range).map(|(offset, ())| *offset)
    }

    /// Returns the other names that end in `.snapshot`, each with its offset if the name has one.
    pub(super) fn misnamed_snapshots(&self) -> impl Iterator<Item = (&str, Option<Offset>)> {
        self.misnamed_snapshots.iter().map(|(name, offset)| (name.as_str(), *offset))
    }

    pub(super) fn remove(&mut self, name: &str) {
        self.take(name);
    }

    pub(super) fn write(&mut self, name: &str, content: StepContent) -> Result<(), NotAFile> {
        self.insert(name, VirtualFile::New(content))
    }

    pub(super) fn truncate(&mut self, name: &str, len: u64) {
        let truncated = match self.files.get(name) {
            Some(VirtualFile::OnDisk { source, start, len: old_len }) if *old_len > len => {
                VirtualFile::OnDisk { source: source.clone(), start: *start, len }
            }
            Some(VirtualFile::Zeros(old_len)) if *old_len > len => VirtualFile::Zeros(len),
            Some(VirtualFile::New(content)) if content.len > len => {
                let bytes = content.bytes.as_deref().unwrap_or_default();
                let truncated = bytes.get(..usize::try_from(len).unwrap_or(0)).unwrap_or_default();
                VirtualFile::New(StepContent::new(truncated.to_vec()))
            }
            _ => return,
        };
        self.put(name.to_owned(), truncated);
    }

    /// Resets `name` to the `len` bytes that it has on disk.
    pub(super) fn restore(&mut self, name: &str, len: u64) {
        let file = VirtualFile::OnDisk { source: name.to_owned(), start: 0, len };
        self.put(name.to_owned(), file);
    }

    /// Sets the contents of `name` to `len` bytes of the on-disk file `source`, from position `start`.
    pub(super) fn set_to_range(&mut self, name: &str, source: &str, start: u64, len: u64) -> Result<(), NotAFile> {
        let source = source.to_owned();
        self.insert(name, VirtualFile::OnDisk { source, start, len })
    }

    /// Makes `name` a sparse file of `len` zero bytes.
    pub(super) fn allocate(&mut self, name: &str, len: u64) -> Result<(), NotAFile> {
        self.insert(name, VirtualFile::Zeros(len))
    }

    /// Returns the name on disk of the bytes that `name` stands for.
    pub(super) fn source(&self, name: &str) -> Option<&str> {
        match self.files.get(name)? {
            VirtualFile::OnDisk { source, .. } => Some(source),
            VirtualFile::New(_) | VirtualFile::Zeros(_) => None,
        }
    }

    /// Returns whether the segment file `source`, which is being split into pieces, may be renamed to its first piece.
    ///
    /// It may not if it stays under its own name. It also may not if its offsets go backward so far that its last piece
    /// would fit the new name: Kafka would fail to start on the whole file under that name.
    pub(super) fn can_rename_to_piece(&self, source: &str) -> bool {
        let pieces = self.iter().filter_map(|(name, file)| match file {
            VirtualFile::OnDisk { source: own, start, .. } if own == source => Some((*start, leading_offset(name)?.0)),
            _ => None,
        });
        // The position in `source` and the base offset of each piece, in the order of the offsets.
        let pieces: Vec<(u64, i64)> = pieces.collect();
        let ends = pieces.iter().min().zip(pieces.iter().max());
        let overflows = ends.is_some_and(|((_, first), (_, last))| last.saturating_sub(*first) > i32::MAX.into());
        self.source(source) != Some(source) && (pieces.is_sorted() || overflows)
    }

    /// Renames a file, replacing any file that has the new name.
    pub(super) fn rename(&mut self, from: &str, to: &str) {
        if let Some(file) = self.take(from) {
            self.put(to.to_owned(), file);
        }
    }

    fn insert(&mut self, name: &str, file: VirtualFile) -> Result<(), NotAFile> {
        if self.irregular_names.contains(name) {
            return Err(NotAFile(name.to_owned()));
        }
        self.put(name.to_owned(), file);
        Ok(())
    }

    /// Sets a file, and keeps the lists of snapshots up to date.
    fn put(&mut self, name: String, file: VirtualFile) {
        if name.ends_with(SNAPSHOT_SUFFIX) {
            match snapshot_offset(&name) {
                Ok(offset) => self.snapshots.insert(offset, ()),
                Err(offset) => self.misnamed_snapshots.insert(name.clone(), offset),
            }
        }
        self.files.insert(name, file);
    }

    fn take(&mut self, name: &str) -> Option<VirtualFile> {
        let file = self.files.get(name).cloned()?;
        self.files.remove(name.to_owned());
        if name.ends_with(SNAPSHOT_SUFFIX) {
            match snapshot_offset(name) {
                Ok(offset) => self.snapshots.remove(offset),
                Err(_) => self.misnamed_snapshots.remove(name.to_owned()),
            }
        }
        Some(file)
    }
}

/// Returns the offset of a snapshot that is named as Kafka names them. For another name, the error holds the offset
/// that Kafka reads from it.
fn snapshot_offset(name: &str) -> Result<Offset, Option<Offset>> {
    let offset = PartitionFile::parse(name).offset_of_kind(FileKind::Snapshot).ok_or(None)?;
    if name == segment_file_name(offset, FileKind::Snapshot) { Ok(offset) } else { Err(Some(offset)) }
}

/// A sorted map with an undo log of the changes since the last [`UndoMap::mark`]. It dereferences to a `BTreeMap` for
/// reading.
#[derive(Debug, Clone)]
pub(super) struct UndoMap<K, V> {
    map: BTreeMap<K, V>,
    undo_log: Vec<(K, Option<V>)>,
}

impl<K: Ord + Clone, V> UndoMap<K, V> {
    pub(super) fn insert(&mut self, key: K, value: V) {
        let before = self.map.insert(key.clone(), value);
        self.undo_log.push((key, before));
    }

    pub(super) fn remove(&mut self, key: K) {
        if let Some(before) = self.map.remove(&key) {
            self.undo_log.push((key, Some(before)));
        }
    }

    /// Commits all changes so far.
    pub(super) fn mark(&mut self) {
        self.undo_log.clear();
    }

    /// Reverts all changes since the last mark.
    pub(super) fn roll_back(&mut self) {
        for (key, before) in self.undo_log.drain(..).rev() {
            match before {
                Some(value) => self.map.insert(key, value),
                None => self.map.remove(&key),
            };
        }
    }

    pub(super) fn into_values(self) -> impl Iterator<Item = V> {
        self.map.into_values()
    }
}

impl<K, V> Default for UndoMap<K, V> {
    fn default() -> Self {
        Self { map: BTreeMap::new(), undo_log: Vec::new() }
    }
}

impl<K, V> Deref for UndoMap<K, V> {
    type Target = BTreeMap<K, V>;

    fn deref(&self) -> &BTreeMap<K, V> {
        &self.map
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_roll_back_gives_the_map_of_the_mark(
            before: Vec<(u8, Option<u16>)>,
            after: Vec<(u8, Option<u16>)>,
        ) {
            let apply = |map: &mut UndoMap<u8, u16>, changes: &[(u8, Option<u16>)]| {
                for (key, value) in changes {
                    match value {
                        Some(value) => map.insert(*key, *value),
                        None => map.remove(*key),
                    }
                }
            };
            let mut map = UndoMap::default();
            apply(&mut map, &before);
            map.mark();
            let marked: BTreeMap<u8, u16> = (*map).clone();
            apply(&mut map, &after);
            map.roll_back();
            prop_assert_eq!(&*map, &marked);
            map.roll_back();
            prop_assert_eq!(&*map, &marked);
        }
    }
}
