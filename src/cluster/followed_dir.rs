//! Follows a growing `__cluster_metadata-0`, reading only the new batches.

use crate::cluster::fold::ImageFold;
use crate::cluster::image::MetadataImage;
use crate::cluster::metadata_dir::{fold_files, for_each_batch};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::terms::Offset;

/// The replay state of a metadata log that is read incrementally.
#[derive(Debug, Default)]
pub struct FollowedDir {
    fold: Option<ImageFold>,
    /// The segment and the position where the next batch begins.
    end: Option<(String, u64)>,
}

impl FollowedDir {
    /// Folds the batches appended since the last call and returns the image.
    ///
    /// The first call reads the whole log. So does a call that cannot continue at the previous position. `names` and
    /// `read` are as for [`fold_dir`](super::fold_dir).
    ///
    /// A log that was truncated and has grown again looks like one that only grew. A caller that sees a file shrink
    /// must start with a new `FollowedDir`.
    ///
    /// # Errors
    ///
    /// Returns the errors of `read`.
    pub fn advance<E>(
        &mut self,
        names: &[String],
        mut read: impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<Option<&MetadataImage>, E> {
        if !self.read_appended(names, &mut read)? {
            let whole = fold_files(names, None, read)?;
            (self.fold, self.end) = match whole {
                Some(whole) => (Some(whole.fold), whole.end),
                None => (None, None),
            };
        }
        Ok(self.fold.as_ref().map(ImageFold::image))
    }

    /// Returns the state after the last [`Self::advance`].
    pub(crate) fn fold(&self) -> Option<&ImageFold> {
        self.fold.as_ref()
    }

    /// Folds the new batches. Returns `false` if the log does not continue at the previous position.
    fn read_appended<E>(
        &mut self,
        names: &[String],
        read: &mut impl FnMut(&str, u64, usize) -> Result<Vec<u8>, E>,
    ) -> Result<bool, E> {
        let (Some(fold), Some((segment, position))) = (&mut self.fold, &mut self.end) else {
            return Ok(false);
        };
        if !names.contains(segment) {
            return Ok(false);
        }
        let Some(first) = base_offset(segment) else {
            return Ok(false);
        };
        let mut segments: Vec<_> = names
            .iter()
            .filter_map(|name| Some((base_offset(name)?, name)))
            .filter(|(base, _)| *base >= first)
            .collect();
        segments.sort_unstable();
        for (_, name) in segments {
            if name != segment {
                name.clone_into(segment);
                *position = 0;
            }
            let read = |position, count| read(name, position, count);
            match for_each_batch(*position, read, |batch| fold.log_batch(batch))? {
                Ok(end) => *position = end,
                Err(_) => return Ok(false),
            }
        }
        Ok(true)
    }
}

fn base_offset(name: &str) -> Option<Offset> {
    match PartitionFile::parse(name) {
        PartitionFile::Segment { offset, kind: FileKind::Log } => Some(offset),
        _ => None,
    }
}
