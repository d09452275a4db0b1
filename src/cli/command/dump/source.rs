//! Reads the dumped file by position.

use std::path::{Path, PathBuf};

use crate::disk::{DiskAction, DiskError, ReadAt, RealStorage, Storage as _};
use crate::ops::{ErrorCode, OpError};

/// How many bytes are read at once.
pub(super) const WINDOW: usize = 1 << 20;

/// A file and its length when it was opened.
pub(super) struct Source {
    path: PathBuf,
    file: Box<dyn ReadAt>,
    len: u64,
}

impl Source {
    pub(super) fn open(path: &Path) -> Result<Self, OpError> {
        let cannot =
            |error: &DiskError| OpError::failed("cannot dump the file").code(ErrorCode::FileUnreadable).because(error);
        let file = RealStorage.open(path).map_err(|error| cannot(&error))?;
        let len = file.file_len().map_err(|error| cannot(&DiskError::new(DiskAction::Stat, path, error)))?;
        file.advise_sequential();
        Ok(Self { path: path.to_owned(), file, len })
    }

    pub(super) fn len(&self) -> u64 {
        self.len
    }

    /// Reads `count` bytes at `position`, or fewer at the end of the file.
    pub(super) fn read(&self, position: u64, count: usize) -> Result<Vec<u8>, OpError> {
        let left = self.len.saturating_sub(position);
        let mut bytes = vec![0; usize::try_from(left).unwrap_or(count).min(count)];
        let done = self.file.fill(&mut bytes, position).map_err(|error| {
            let error = DiskError::new(DiskAction::Read, &self.path, error).at(position);
            OpError::failed("cannot read the file").code(ErrorCode::FileUnreadable).because(&error)
        })?;
        bytes.truncate(done);
        Ok(bytes)
    }

    /// Reads the whole file. The caller has checked its length.
    pub(super) fn read_all(&self) -> Result<Vec<u8>, OpError> {
        self.read(0, usize::MAX)
    }

    /// Returns the position of the first non-zero byte at or after `position`, or the file's length if there is none.
    pub(super) fn first_non_zero(&self, position: u64) -> Result<u64, OpError> {
        let mut at = position;
        loop {
            let bytes = self.read(at, WINDOW)?;
            if bytes.is_empty() {
                return Ok(at);
            }
            if let Some(index) = bytes.iter().position(|byte| *byte != 0) {
                return Ok(at + index as u64);
            }
            at += bytes.len() as u64;
        }
    }
}

/// A cached range of the file.
#[derive(Default)]
pub(super) struct Window {
    start: u64,
    bytes: Vec<u8>,
}

impl Window {
    /// Returns `count` bytes at `position`, or fewer at the end of the file.
    pub(super) fn get(&mut self, source: &Source, position: u64, count: usize) -> Result<&[u8], OpError> {
        let left = source.len().saturating_sub(position);
        let count = usize::try_from(left).unwrap_or(count).min(count);
        let at = position.checked_sub(self.start).map(usize::try_from);
        let mut range = match at {
            Some(Ok(at)) => at..at.saturating_add(count),
            _ => 0..usize::MAX,
        };
        if range.end > self.bytes.len() {
            self.bytes = source.read(position, count.max(WINDOW))?;
            self.start = position;
            range = 0..count.min(self.bytes.len());
        }
        Ok(self.bytes.get(range).unwrap_or_default())
    }
}
