//! Holds the file contents that a plan will write: in memory up to a budget, and beyond that in the state dir.

use std::collections::HashSet;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use super::plan_store::{PlanStore, Staging};
use crate::engine::read::patched::ContentLookup;
use crate::log::RebuiltIndex;
use crate::plan::{Content, PartitionPlan, StepAction};
use crate::terms::FileError;

/// Bytes of contents that a plan may hold in memory.
const BUDGET: u64 = 24 << 20;

/// The file contents of a plan that is being built.
#[derive(Debug)]
pub(in crate::engine) struct Contents {
    store: Option<PlanStore>,
    staging: Arc<Mutex<Option<Staging>>>,
    /// The hashes of the spilled indexes.
    spilled: Mutex<HashSet<String>>,
    held: AtomicU64,
    budget: u64,
    /// Whether the plan is never applied, so that the hash of a content is enough.
    discards: bool,
}

impl Contents {
    /// Returns an empty collection that spills into `store`, if there is one.
    pub(in crate::engine) fn new(store: Option<PlanStore>) -> Self {
        Self {
            store,
            staging: Arc::default(),
            spilled: Mutex::default(),
            held: AtomicU64::new(0),
            budget: BUDGET,
            discards: false,
        }
    }

    /// Returns an empty collection that drops the bytes beyond its budget, unless planning reads them again.
    pub(in crate::engine) fn discarding() -> Self {
        Self { discards: true, ..Self::new(None) }
    }

    /// Checks whether the plan can use an index that an earlier scan has rebuilt.
    pub(in crate::engine) fn accepts(&self, index: &RebuiltIndex) -> bool {
        let RebuiltIndex::Stored { sha256, .. } = index else {
            return true;
        };
        let spilled = self.spilled.lock().unwrap_or_else(PoisonError::into_inner);
        self.discards || spilled.contains(sha256)
    }

    /// Stores a rebuilt index that differs from the one on disk.
    pub(in crate::engine) fn keep_index(&self, bytes: Vec<u8>) -> RebuiltIndex {
        let len = bytes.len() as u64;
        if self.held.fetch_add(len, Ordering::Relaxed) + len <= self.budget {
            return RebuiltIndex::Bytes(bytes);
        }
        let mut content = Content::new(bytes);
        self.spill(&mut content);
        match content.bytes {
            None => {
                let mut spilled = self.spilled.lock().unwrap_or_else(PoisonError::into_inner);
                spilled.insert(content.sha256.clone());
                RebuiltIndex::Stored { len, sha256: content.sha256 }
            }
            Some(bytes) => RebuiltIndex::Bytes(bytes.to_vec()),
        }
    }

    /// Stores bytes that planning reads again: copied batches, and the indexes of a repaired segment.
    pub(in crate::engine) fn keep_bytes(&self, bytes: Vec<u8>) -> Content {
        let mut content = Content::new(bytes);
        if self.held.fetch_add(content.len, Ordering::Relaxed) + content.len > self.budget && !self.discards {
            self.spill(&mut content);
        }
        content
    }

    /// Returns a reader of the contents, also of those that were spilled.
    pub(in crate::engine) fn lookup(&self) -> ContentLookup {
        let staging = Arc::clone(&self.staging);
        Arc::new(move |content: &Content| {
            if let Some(bytes) = &content.bytes {
                return Ok(Arc::clone(bytes));
            }
            let staging = staging.lock().unwrap_or_else(PoisonError::into_inner);
            let pack = &staging.as_ref().ok_or(io::ErrorKind::NotFound)?.pack;
            pack.unchecked_bytes(content).map_err(|error| io::Error::other(FileError::from(error)))
        })
    }

    /// Accounts for the contents of a partition's steps, and spills those that exceed the budget.
    pub(in crate::engine) fn keep(&self, plan: &mut PartitionPlan) {
        for step in &mut plan.steps {
            if let StepAction::Write { content, .. } = &mut step.action
                && self.held.fetch_add(content.len, Ordering::Relaxed) + content.len > self.budget
            {
                self.spill(content);
            }
        }
    }

    /// Returns what was spilled.
    pub(in crate::engine) fn into_staging(self) -> Option<Staging> {
        let mut staging = self.staging.lock().unwrap_or_else(PoisonError::into_inner);
        staging.take()
    }

    /// Moves a content's bytes to the state dir. They stay in memory if that fails.
    fn spill(&self, content: &mut Content) {
        if self.discards {
            content.bytes = None;
            self.held.fetch_sub(content.len, Ordering::Relaxed);
        }
        let Some(store) = &self.store else { return };
        if content.bytes.is_none() {
            return;
        }
        let mut staging = self.staging.lock().unwrap_or_else(PoisonError::into_inner);
        if staging.is_none() {
            *staging = store.stage().ok();
        }
        if let Some(staging) = staging.as_ref() {
            let kept = content.bytes.clone();
            if let Err(error) = staging.pack.store(content) {
                tracing::trace!(target: "engine", error = %error.message(), "Keeping a file content in memory");
                content.bytes = kept;
            }
        }
        self.held.fetch_sub(content.len, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_contents_over_the_budget_are_spilled() {
        let state = tempfile::tempdir().unwrap();
        let mut contents = Contents::new(Some(PlanStore::new(state.path())));
        contents.budget = 100;
        assert!(matches!(contents.keep_index(vec![1; 60]), RebuiltIndex::Bytes(_)));
        let RebuiltIndex::Stored { len, sha256 } = contents.keep_index(vec![2; 60]) else {
            panic!("it is held in memory");
        };
        let staging = contents.into_staging().unwrap();
        let content = Content { len, sha256, bytes: None };
        assert_eq!(&*staging.pack.bytes(&content).unwrap(), [2; 60]);
    }

    #[test]
    fn a_report_keeps_only_the_hash_of_an_index_over_the_budget() {
        let mut contents = Contents::discarding();
        contents.budget = 0;
        let index = contents.keep_index(vec![1; 60]);
        assert!(matches!(index, RebuiltIndex::Stored { len: 60, .. }));
        assert!(Contents::discarding().accepts(&index));
        assert!(!Contents::new(None).accepts(&index));
        assert!(contents.keep_bytes(vec![1; 60]).bytes.is_some());
    }

    #[test]
    fn without_a_state_dir_everything_stays_in_memory() {
        let mut contents = Contents::new(None);
        contents.budget = 0;
        assert!(matches!(contents.keep_index(vec![1; 60]), RebuiltIndex::Bytes(_)));
        assert!(contents.into_staging().is_none());
    }
}
