//! Puts an empty segment at the end of a log, so that a cleanup can delete the active one.
//!
//! The name of the new segment holds the log end offset, so it is durable before the old one is deleted. A full volume
//! may have no inode for it, and XFS creates no file there. So the old offset index is emptied and renamed. Kafka
//! rebuilds it if it starts before the old segment is deleted.
//!
//! No producer snapshot is written. At startup, Kafka deletes one at the log start offset without reading it, also after
//! its own retention has emptied a log.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use crate::disk::{Listed, ReadOptions, Storage, WindowBuffer};
use crate::engine::read::log_end::log_end;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::plan::cleanup::FreeableSegment;
use crate::plan::{Content, Quarantine, Step, StepAction};
use crate::terms::Offset;

/// A directory that is shorter than this has no block of its own.
const MIN_BLOCK: u64 = 1024;

/// The roll of one active segment.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Roll {
    pub(super) base_offset: Offset,
    /// The log end offset, at which the new segment begins.
    pub(super) end: Offset,
    /// Whether the offset index is a file that no other name leads to.
    owns_index: bool,
    /// Whether the directory is stored in its inode. XFS then renames without space only after an entry has made room.
    /// In a larger directory that removal would do harm, because XFS moves the rest into the inode as soon as it fits.
    is_dir_inline: bool,
}

impl Roll {
    /// Reads the end of `active` in the partition dir `dir`. `checkpointed` is the highest offset in the checkpoints.
    pub(super) fn read(
        storage: &dyn Storage,
        dir: &Path,
        active: &FreeableSegment,
        checkpointed: Option<Offset>,
    ) -> Self {
        let base_offset = active.base_offset;
        let path = |kind| dir.join(segment_file_name(base_offset, kind));
        let options = ReadOptions::unlimited(true);
        // The headers also count a batch that a crash left half written, which Kafka would trim.
        let valid = log_end(storage, &path(FileKind::Log), base_offset, options, &mut WindowBuffer::default());
        let end = valid.ok().map(|end| end.next_offset.max(checkpointed.unwrap_or_default()));
        Self {
            base_offset,
            end: end.filter(|end| *end > base_offset).unwrap_or(active.next_offset),
            is_dir_inline: dir.metadata().is_ok_and(|metadata| metadata.len() < MIN_BLOCK),
            owns_index: path(FileKind::Index)
                .symlink_metadata()
                .is_ok_and(|metadata| metadata.is_file() && metadata.nlink() == 1),
        }
    }

    /// Returns the steps that make the new segment, and takes what they use up out of the old segment's `files`.
    pub(super) fn steps(&self, files: &mut Vec<&Listed>) -> Vec<Step> {
        let to = segment_file_name(self.end, FileKind::Log);
        let mut take = |kind| {
            let name = segment_file_name(self.base_offset, kind);
            let at = files.iter().position(|file| file.name == name)?;
            Some((name, files.remove(at).stat.len))
        };
        let makes_room = self.is_dir_inline.then(|| take(FileKind::TimeIndex)).flatten();
        let mut steps = Vec::from_iter(makes_room.map(|(name, len)| step(name, StepAction::Remove { len })));
        match self.owns_index.then(|| take(FileKind::Index)).flatten() {
            Some((name, from)) => {
                steps.extend((from > 0).then(|| step(name.clone(), StepAction::SetLen { from, to: 0 })));
                steps.push(step(name, StepAction::Rename { to }));
            }
            None => steps.push(create(to)),
        }
        steps
    }

    /// Returns the steps that give the new segment its indexes, once there is space. A failed roll may have left some.
    pub(super) fn index_steps(&self, listed: &[Listed]) -> Vec<Step> {
        let names = [FileKind::TimeIndex, FileKind::Index].map(|kind| segment_file_name(self.end, kind));
        names.into_iter().filter(|name| listed.iter().all(|file| file.name != *name)).map(create).collect()
    }
}

fn create(file: String) -> Step {
    step(file, StepAction::Write { content: Content::new(Vec::new()), replaces: None })
}

fn step(file: String, action: StepAction) -> Step {
    let reason = "an empty segment keeps the log end offset".to_owned();
    Step { file, action, quarantine: Quarantine::Regenerable, after_sync: true, reason }
}
