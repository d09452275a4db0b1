//! Stores the file contents that a plan's steps write, in one file in the plan's folder.
//!
//! ```text
//! 0  "KRCONT01"
//! 8  entries: sha256 of the bytes (32), length u64, the bytes
//! ```
//!
//! A content is checked against its hash when it is read.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use crate::disk::{DiskAction, DiskError, files};
use crate::engine::EngineError;
use crate::plan::{Content, hex, sha256};

const MAGIC: &[u8; 8] = b"KRCONT01";
const HASH_LEN: usize = 32;
const ENTRY_HEADER_LEN: usize = HASH_LEN + 8;

/// The position and length of each content, by its hash.
type Extents = HashMap<String, (u64, u64)>;

/// A file of contents, named by their hashes.
#[derive(Debug)]
pub(in crate::engine) struct ContentPack {
    path: PathBuf,
    file: File,
    state: Mutex<PackState>,
}

#[derive(Debug, Default)]
struct PackState {
    extents: Extents,
    end: u64,
}

impl ContentPack {
    /// Creates an empty pack.
    pub(in crate::engine) fn create(path: &Path) -> Result<Self, DiskError> {
        let mut file = files::create_new(path, files::PRIVATE).map_err(DiskError::of(DiskAction::Create, path))?;
        file.write_all(MAGIC).map_err(DiskError::of(DiskAction::Write, path))?;
        let state = PackState { extents: Extents::new(), end: MAGIC.len() as u64 };
        Ok(Self { path: path.to_owned(), file, state: Mutex::new(state) })
    }

    /// Opens a pack and finds its entries.
    pub(in crate::engine) fn open(path: &Path) -> Result<Self, EngineError> {
        let file = File::open(path).map_err(DiskError::of(DiskAction::Open, path))?;
        let read = |error| DiskError::new(DiskAction::Read, path, error);
        let len = file.metadata().map_err(read)?.len();
        let mut magic = [0; MAGIC.len()];
        file.read_exact_at(&mut magic, 0).map_err(read)?;
        if &magic != MAGIC {
            return Err(EngineError::damaged(path, "it does not begin with KRCONT01"));
        }
        let mut state = PackState { extents: Extents::new(), end: MAGIC.len() as u64 };
        while state.end < len {
            let mut header = [0; ENTRY_HEADER_LEN];
            file.read_exact_at(&mut header, state.end).map_err(read)?;
            let (hash, size) = header.split_at(HASH_LEN);
            let size = u64::from_be_bytes(size.try_into().unwrap_or_default());
            let start = state.end + ENTRY_HEADER_LEN as u64;
            let end = start.checked_add(size).filter(|end| *end <= len);
            let Some(end) = end else {
                return Err(EngineError::damaged(path, &"an entry extends past the end of the file"));
            };
            state.extents.insert(hex(hash), (start, size));
            state.end = end;
        }
        Ok(Self { path: path.to_owned(), file, state: Mutex::new(state) })
    }

    /// Stores a content's bytes, unless they are already in the pack, and frees them in memory.
    pub(in crate::engine) fn store(&self, content: &mut Content) -> Result<(), DiskError> {
        let Some(bytes) = content.bytes.take() else {
            return Ok(());
        };
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        if state.extents.contains_key(&content.sha256) {
            return Ok(());
        }
        let mut entry = Vec::with_capacity(ENTRY_HEADER_LEN + bytes.len());
        let digits = content.sha256.as_bytes().chunks(2);
        entry.extend(digits.filter_map(|pair| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok()));
        entry.resize(HASH_LEN, 0);
        entry.extend_from_slice(&(bytes.len() as u64).to_be_bytes());
        entry.extend_from_slice(&bytes);
        self.file
            .write_all_at(&entry, state.end)
            .map_err(|error| DiskError::new(DiskAction::Write, &self.path, error).at(state.end))?;
        let start = state.end + ENTRY_HEADER_LEN as u64;
        state.end += entry.len() as u64;
        state.extents.insert(content.sha256.clone(), (start, bytes.len() as u64));
        Ok(())
    }

    /// Returns a content's bytes, checked against its hash.
    pub(in crate::engine) fn bytes(&self, content: &Content) -> Result<Arc<[u8]>, EngineError> {
        if let Some(bytes) = &content.bytes {
            return Ok(Arc::clone(bytes));
        }
        let bytes = self.unchecked_bytes(content)?;
        if sha256(&bytes) != content.sha256 {
            return Err(self.damaged(content, "its content does not match its hash"));
        }
        Ok(bytes)
    }

    /// Returns a content's bytes for the planning that has just stored them. Never write these to a log dir.
    pub(super) fn unchecked_bytes(&self, content: &Content) -> Result<Arc<[u8]>, EngineError> {
        let place = {
            let state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
            state.extents.get(&content.sha256).copied()
        };
        let (start, len) = place.ok_or_else(|| self.damaged(content, "missing"))?;
        let size = usize::try_from(len).map_err(|_| self.damaged(content, "too large"))?;
        let mut bytes: Arc<[u8]> = std::iter::repeat_n(0, size).collect();
        self.file
            .read_exact_at(Arc::make_mut(&mut bytes), start)
            .map_err(|error| DiskError::new(DiskAction::Read, &self.path, error).at(start))?;
        Ok(bytes)
    }

    fn damaged(&self, content: &Content, cause: &str) -> EngineError {
        EngineError::damaged(&self.path, &format!("content {}: {cause}", content.sha256))
    }

    /// Updates the path after the file was renamed.
    pub(in crate::engine) fn renamed(self, path: PathBuf) -> Self {
        Self { path, ..self }
    }

    /// Makes what was stored durable.
    pub(in crate::engine) fn sync(&self) -> io::Result<()> {
        self.file.sync_all()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contents_are_read_back_by_hash() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("contents");
        let pack = ContentPack::create(&path).unwrap();
        let mut contents = [Content::new(b"one".to_vec()), Content::new(Vec::new()), Content::new(b"one".to_vec())];
        for content in &mut contents {
            pack.store(content).unwrap();
            assert_eq!(content.bytes, None);
        }
        pack.sync().unwrap();
        let pack = ContentPack::open(&path).unwrap();
        assert_eq!(&*pack.bytes(&contents[2]).unwrap(), b"one");
        assert_eq!(&*pack.bytes(&contents[1]).unwrap(), b"");
        let unknown = Content { bytes: None, ..Content::new(b"two".to_vec()) };
        assert!(pack.bytes(&unknown).is_err());
    }

    #[test]
    fn a_damaged_pack_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("contents");
        let pack = ContentPack::create(&path).unwrap();
        let mut content = Content::new(vec![7; 100]);
        pack.store(&mut content).unwrap();
        let mut bytes = std::fs::read(&path).unwrap();
        *bytes.last_mut().unwrap() ^= 1;
        std::fs::write(&path, &bytes).unwrap();
        let pack = ContentPack::open(&path).unwrap();
        assert!(pack.bytes(&content).is_err());
        std::fs::write(&path, &bytes[..90]).unwrap();
        assert!(ContentPack::open(&path).is_err());
        std::fs::write(&path, b"").unwrap();
        assert!(ContentPack::open(&path).is_err());
    }
}
