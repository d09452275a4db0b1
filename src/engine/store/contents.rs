//! Holds the file contents that a plan's steps will write.
//!
//! While the plan is built, they stay in memory up to a budget. The rest are *spilled* to a temporary staging folder in
//! the state dir. That folder and each stored plan keep their contents in one file, a [`ContentPack`]:
//!
//! ```text
//! 0  "KRCONT01"
//! 8  entries: sha256 of the bytes (32), length u64, the bytes
//! ```

use std::collections::{HashMap, HashSet};
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use super::plan_store::{PlanStore, StagingFolder};
use crate::disk::{DiskAction, DiskError, files};
use crate::engine::read::patched::ContentLookup;
use crate::engine::{EngineError, lock};
use crate::log::RebuiltIndex;
use crate::plan::{PartitionPlan, StepAction, StepContent, hex, sha256};
use crate::terms::FileError;

const MEMORY_BUDGET_BYTES: u64 = 24 << 20;

const PACK_MAGIC: &[u8; 8] = b"KRCONT01";
const HASH_LEN: usize = 32;
const ENTRY_HEADER_LEN: usize = HASH_LEN + 8;

/// The file contents of a plan that is being built.
#[derive(Debug, Default)]
pub(in crate::engine) struct PlanContents {
    store: Option<PlanStore>,
    staging: Arc<Mutex<Option<StagingFolder>>>,
    spilled_index_hashes: Mutex<HashSet<String>>,
    bytes_in_memory: AtomicU64,
    budget: u64,
    /// Whether bytes over the budget are dropped. The hash is enough for a plan that is never applied.
    keeps_only_hashes: bool,
}

impl PlanContents {
    /// Returns an empty collection that spills into `store`, if there is one.
    pub(in crate::engine) fn new(store: Option<PlanStore>) -> Self {
        Self { store, budget: MEMORY_BUDGET_BYTES, ..Self::default() }
    }

    /// Returns an empty collection that drops the bytes beyond its budget, unless planning reads them again.
    pub(in crate::engine) fn discarding() -> Self {
        Self { keeps_only_hashes: true, ..Self::new(None) }
    }

    /// Checks whether the plan can use an index that an earlier scan has rebuilt. A `Stored` index is only a hash, so
    /// its bytes must be in this plan's staging folder, unless the plan is never applied.
    pub(in crate::engine) fn can_reuse_index(&self, index: &RebuiltIndex) -> bool {
        let RebuiltIndex::Stored { sha256, .. } = index else {
            return true;
        };
        self.keeps_only_hashes || lock(&self.spilled_index_hashes).contains(sha256)
    }

    /// Stores a rebuilt index that differs from the one on disk.
    pub(in crate::engine) fn keep_index(&self, bytes: Vec<u8>) -> RebuiltIndex {
        let len = bytes.len() as u64;
        if self.charge_budget(len) {
            return RebuiltIndex::Bytes(bytes);
        }
        let mut content = StepContent::new(bytes);
        self.spill(&mut content);
        match content.bytes {
            None => {
                lock(&self.spilled_index_hashes).insert(content.sha256.clone());
                RebuiltIndex::Stored { len, sha256: content.sha256 }
            }
            Some(bytes) => RebuiltIndex::Bytes(bytes.to_vec()),
        }
    }

    /// Stores bytes that planning reads again: copied batches, and the indexes of a repaired segment.
    pub(in crate::engine) fn keep_bytes(&self, bytes: Vec<u8>) -> StepContent {
        let mut content = StepContent::new(bytes);
        if !self.charge_budget(content.len) && !self.keeps_only_hashes {
            self.spill(&mut content);
        }
        content
    }

    /// Returns a reader of the contents, also of those that were spilled.
    pub(in crate::engine) fn lookup(&self) -> ContentLookup {
        let staging = Arc::clone(&self.staging);
        Arc::new(move |content: &StepContent| {
            if let Some(bytes) = &content.bytes {
                return Ok(Arc::clone(bytes));
            }
            let staging = lock(&staging);
            let pack = &staging.as_ref().ok_or(io::ErrorKind::NotFound)?.pack;
            pack.unchecked_bytes(content).map_err(|error| io::Error::other(FileError::from(error)))
        })
    }

    /// Accounts for the contents of a partition's steps, and spills those that exceed the budget.
    pub(in crate::engine) fn keep_step_contents(&self, plan: &mut PartitionPlan) {
        for step in &mut plan.steps {
            if let StepAction::Write { content, .. } = &mut step.action
                && !self.charge_budget(content.len)
            {
                self.spill(content);
            }
        }
    }

    /// Returns the folder with the spilled contents, if there are any.
    pub(in crate::engine) fn into_staging(self) -> Option<StagingFolder> {
        lock(&self.staging).take()
    }

    /// Counts `len` more bytes as being in memory, even if they do not fit. Returns whether they fit the budget.
    fn charge_budget(&self, len: u64) -> bool {
        self.bytes_in_memory.fetch_add(len, Ordering::Relaxed) + len <= self.budget
    }

    /// Moves a content's bytes to the state dir, or drops them if only hashes are kept. They stay in memory on failure.
    fn spill(&self, content: &mut StepContent) {
        if self.keeps_only_hashes {
            content.bytes = None;
            self.bytes_in_memory.fetch_sub(content.len, Ordering::Relaxed);
        }
        let Some(store) = &self.store else { return };
        if content.bytes.is_none() {
            return;
        }
        let mut staging = lock(&self.staging);
        if staging.is_none() {
            *staging = store.create_staging().ok();
        }
        if let Some(staging) = staging.as_ref() {
            let bytes_on_failure = content.bytes.clone();
            if let Err(error) = staging.pack.store(content) {
                tracing::trace!(target: "engine", error = %error.message(), "Keeping a file content in memory");
                content.bytes = bytes_on_failure;
            }
        }
        self.bytes_in_memory.fetch_sub(content.len, Ordering::Relaxed);
    }
}

/// A file of contents, named by their hashes.
#[derive(Debug)]
pub(in crate::engine) struct ContentPack {
    path: PathBuf,
    file: File,
    state: Mutex<PackState>,
}

#[derive(Debug)]
struct PackState {
    /// The position and length of each content, by its hash.
    extents: HashMap<String, (u64, u64)>,
    end: u64,
}

impl ContentPack {
    pub(in crate::engine) fn create(path: &Path) -> Result<Self, DiskError> {
        let mut file = files::create_new(path, files::PRIVATE_MODE).map_err(DiskError::of(DiskAction::Create, path))?;
        file.write_all(PACK_MAGIC).map_err(DiskError::of(DiskAction::Write, path))?;
        let state = PackState { extents: HashMap::new(), end: PACK_MAGIC.len() as u64 };
        Ok(Self { path: path.to_owned(), file, state: Mutex::new(state) })
    }

    pub(in crate::engine) fn open(path: &Path) -> Result<Self, EngineError> {
        let file = File::open(path).map_err(DiskError::of(DiskAction::Open, path))?;
        let read_error = |error| DiskError::new(DiskAction::Read, path, error);
        let len = file.metadata().map_err(read_error)?.len();
        let mut magic = [0; PACK_MAGIC.len()];
        file.read_exact_at(&mut magic, 0).map_err(read_error)?;
        if &magic != PACK_MAGIC {
            return Err(EngineError::damaged(path, "it does not begin with KRCONT01"));
        }
        let mut state = PackState { extents: HashMap::new(), end: PACK_MAGIC.len() as u64 };
        while state.end < len {
            let mut header = [0; ENTRY_HEADER_LEN];
            file.read_exact_at(&mut header, state.end).map_err(read_error)?;
            let (hash, size) = header.split_at(HASH_LEN);
            let size = u64::from_be_bytes(size.try_into().unwrap_or_default());
            let start = state.end + ENTRY_HEADER_LEN as u64;
            let Some(end) = start.checked_add(size).filter(|end| *end <= len) else {
                return Err(EngineError::damaged(path, &"an entry extends past the end of the file"));
            };
            state.extents.insert(hex(hash), (start, size));
            state.end = end;
        }
        Ok(Self { path: path.to_owned(), file, state: Mutex::new(state) })
    }

    /// Stores a content's bytes, unless they are already in the pack, and frees them in memory.
    pub(in crate::engine) fn store(&self, content: &mut StepContent) -> Result<(), DiskError> {
        let Some(bytes) = content.bytes.take() else {
            return Ok(());
        };
        let mut state = lock(&self.state);
        if state.extents.contains_key(&content.sha256) {
            return Ok(());
        }
        let mut entry = Vec::with_capacity(ENTRY_HEADER_LEN + bytes.len());
        let hex_pairs = content.sha256.as_bytes().chunks(2);
        entry.extend(hex_pairs.filter_map(|pair| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok()));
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
    pub(in crate::engine) fn bytes(&self, content: &StepContent) -> Result<Arc<[u8]>, EngineError> {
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
    fn unchecked_bytes(&self, content: &StepContent) -> Result<Arc<[u8]>, EngineError> {
        let extent = lock(&self.state).extents.get(&content.sha256).copied();
        let (start, len) = extent.ok_or_else(|| self.damaged(content, "missing"))?;
        let size = usize::try_from(len).map_err(|_| self.damaged(content, "too large"))?;
        let mut bytes: Arc<[u8]> = std::iter::repeat_n(0, size).collect();
        self.file
            .read_exact_at(Arc::make_mut(&mut bytes), start)
            .map_err(|error| DiskError::new(DiskAction::Read, &self.path, error).at(start))?;
        Ok(bytes)
    }

    fn damaged(&self, content: &StepContent, cause: &str) -> EngineError {
        EngineError::damaged(&self.path, &format!("content {}: {cause}", content.sha256))
    }

    pub(in crate::engine) fn with_path(self, path: PathBuf) -> Self {
        Self { path, ..self }
    }

    pub(in crate::engine) fn sync(&self) -> io::Result<()> {
        self.file.sync_all()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_contents_over_the_budget_are_spilled() {
        let state = tempfile::tempdir().unwrap();
        let mut contents = PlanContents::new(Some(PlanStore::new(state.path())));
        contents.budget = 100;
        assert!(matches!(contents.keep_index(vec![1; 60]), RebuiltIndex::Bytes(_)));
        let RebuiltIndex::Stored { len, sha256 } = contents.keep_index(vec![2; 60]) else {
            panic!("it is held in memory");
        };
        let staging = contents.into_staging().unwrap();
        let content = StepContent { len, sha256, bytes: None };
        assert_eq!(&*staging.pack.bytes(&content).unwrap(), [2; 60]);
    }

    #[test]
    fn a_report_keeps_only_the_hash_of_an_index_over_the_budget() {
        let mut contents = PlanContents::discarding();
        contents.budget = 0;
        let index = contents.keep_index(vec![1; 60]);
        assert!(matches!(index, RebuiltIndex::Stored { len: 60, .. }));
        assert!(PlanContents::discarding().can_reuse_index(&index));
        assert!(!PlanContents::new(None).can_reuse_index(&index));
        assert!(contents.keep_bytes(vec![1; 60]).bytes.is_some());
    }

    #[test]
    fn without_a_state_dir_everything_stays_in_memory() {
        let mut contents = PlanContents::new(None);
        contents.budget = 0;
        assert!(matches!(contents.keep_index(vec![1; 60]), RebuiltIndex::Bytes(_)));
        assert!(contents.into_staging().is_none());
    }

    #[test]
    fn contents_are_read_back_by_hash() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("contents");
        let pack = ContentPack::create(&path).unwrap();
        let mut contents =
            [StepContent::new(b"one".to_vec()), StepContent::new(Vec::new()), StepContent::new(b"one".to_vec())];
        for content in &mut contents {
            pack.store(content).unwrap();
            assert_eq!(content.bytes, None);
        }
        pack.sync().unwrap();
        let pack = ContentPack::open(&path).unwrap();
        assert_eq!(&*pack.bytes(&contents[2]).unwrap(), b"one");
        assert_eq!(&*pack.bytes(&contents[1]).unwrap(), b"");
        let unknown = StepContent { bytes: None, ..StepContent::new(b"two".to_vec()) };
        assert!(pack.bytes(&unknown).is_err());
    }

    #[test]
    fn a_damaged_pack_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("contents");
        let pack = ContentPack::create(&path).unwrap();
        let mut content = StepContent::new(vec![7; 100]);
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
