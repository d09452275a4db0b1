//! A view of the disk in which some files consist of parts of the old file and of new bytes.
//!
//! A salvage, which repairs damaged batches, uses it twice. Planning reads the partition through it as it will be after
//! the repair. The job reads a damaged segment through it, with zeros in place of its bad sectors.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use crate::disk::{DiskError, DiskView, ReadAt, Storage};
use crate::engine::lock;
use crate::plan::StepContent;
use crate::plan::salvage::RewritePart;

/// Returns the bytes of a content, wherever they are stored.
pub(in crate::engine) type ContentLookup = Arc<dyn Fn(&StepContent) -> io::Result<Arc<[u8]>> + Send + Sync>;

/// A view of `inner` in which the files in `parts_by_file` read differently.
pub(in crate::engine) struct PatchedStorage<'a> {
    pub(in crate::engine) inner: &'a dyn Storage,
    pub(in crate::engine) parts_by_file: HashMap<PathBuf, Vec<RewritePart>>,
    /// `None` if no file has new bytes.
    pub(in crate::engine) content_lookup: Option<ContentLookup>,
}

pub(in crate::engine) fn parts_with_positions(parts: &[RewritePart]) -> impl Iterator<Item = (u64, &RewritePart)> {
    parts.iter().scan(0, |end, part| {
        let start = *end;
        *end += part.size();
        Some((start, part))
    })
}

struct PatchedFile {
    old: Option<Box<dyn ReadAt>>,
    parts: Vec<(u64, RewritePart)>,
    contents: Option<ContentLookup>,
    /// The new part that was read last, with its position. It spares a lookup for each read within that part.
    loaded: Mutex<Option<(u64, Arc<[u8]>)>>,
}

impl PatchedFile {
    fn load_new_part(&self, start: u64, content: &StepContent) -> io::Result<Arc<[u8]>> {
        let mut loaded = lock(&self.loaded);
        if let Some((_, bytes)) = loaded.as_ref().filter(|(at, _)| *at == start) {
            return Ok(Arc::clone(bytes));
        }
        let lookup = self.contents.as_ref().ok_or(io::ErrorKind::NotFound)?;
        let bytes = lookup(content)?;
        *loaded = Some((start, Arc::clone(&bytes)));
        Ok(bytes)
    }
}

impl ReadAt for PatchedFile {
    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let at = self.parts.partition_point(|(start, part)| start + part.size() <= position);
        let Some((start, part)) = self.parts.get(at) else {
            return Ok(0);
        };
        let skip = position - start;
        let len = usize::try_from(part.size() - skip).map_or(buffer.len(), |left| left.min(buffer.len()));
        let buffer = buffer.get_mut(..len).unwrap_or_default();
        match part {
            RewritePart::Kept { position, .. } => {
                let old = self.old.as_ref().ok_or(io::ErrorKind::NotFound)?;
                return old.read_at(buffer, position + skip);
            }
            RewritePart::Zeros { .. } => buffer.fill(0),
            RewritePart::New(content) => {
                let bytes = self.load_new_part(*start, content)?;
                let rest = usize::try_from(skip).ok().and_then(|skip| bytes.get(skip..skip + len));
                buffer.copy_from_slice(rest.ok_or(io::ErrorKind::UnexpectedEof)?);
            }
        }
        Ok(len)
    }

    fn file_len(&self) -> io::Result<u64> {
        Ok(self.parts.last().map_or(0, |(start, part)| start + part.size()))
    }
}

impl DiskView for PatchedStorage<'_> {
    fn base(&self) -> &dyn Storage {
        self.inner
    }

    fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        let Some(parts) = self.parts_by_file.get(path) else {
            return self.inner.open(path);
        };
        let needs_old_file = parts.iter().any(|part| matches!(part, RewritePart::Kept { .. }));
        Ok(Box::new(PatchedFile {
            old: needs_old_file.then(|| self.inner.open(path)).transpose()?,
            parts: parts_with_positions(parts).map(|(at, part)| (at, part.clone())).collect(),
            contents: self.content_lookup.clone(),
            loaded: Mutex::new(None),
        }))
    }
}
