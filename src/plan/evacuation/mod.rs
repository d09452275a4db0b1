//! The rules of an evacuation, which copies the partitions of a failing disk to other log dirs and only reads the source.
//!
//! The files themselves show how far it got:
//!
//! | File | Meaning |
//! |---|---|
//! | `.krescue-evacuated-ID` in a target | An evacuation of the log dir whose path has this hash has begun |
//! | `PARTITION.ID-delete` | A copy that is not complete. Kafka would delete it. |
//! | A copy with the modification time of its source | The copy is durable, apart from the ranges in its map |
//! | `FILE.krescue-unread` | The [map](GapMap) of the ranges that were not read. It has the source's modification time. |
//!
//! A salvage changes the modification time of a segment, which makes its map obsolete.

mod gaps;
mod placement;

use std::path::{Path, PathBuf};

pub(crate) use self::gaps::{GapMap, GapState};
pub(crate) use self::placement::{Arrival, Space, place};
use super::{FileStamp, LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan, Verdict, sha256};
use crate::format::file_name::PartitionFile;
use crate::log::FindingCode;
use crate::terms::CommandLine;
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::Evacuate;

/// What the name of a map adds to the name of its file.
pub(crate) const MAP_SUFFIX: &str = ".krescue-unread";

/// Returns the name of the file that marks a target of the evacuation of `source`.
pub(crate) fn marker_name(source: &Path) -> String {
    let path: PathBuf = source.components().collect();
    let hash = sha256(path.as_os_str().as_encoded_bytes());
    format!(".krescue-evacuated-{}", hash.get(..16).unwrap_or_default())
}

/// Returns 32 hex digits that stay the same as long as a partition dir does not change.
pub(crate) fn fingerprint(dir_name: &str, files: &[FileStamp]) -> String {
    let files = files.iter().map(|file| (&file.name, file.len, file.mtime_ns));
    let mut hash = sha256(format!("{dir_name} {:?}", files.collect::<Vec<_>>()).as_bytes());
    hash.truncate(32);
    hash
}

fn find<'a>(files: &'a [FileStamp], name: &str) -> Option<&'a FileStamp> {
    let at = files.binary_search_by(|file| file.name.as_str().cmp(name));
    files.get(at.ok()?)
}

fn segments(files: &[FileStamp]) -> impl Iterator<Item = &FileStamp> {
    let files = files.iter();
    files.filter(|file| PartitionFile::parse(&file.name).is_log())
}

/// Checks whether `copy` has exactly the segments of `source`, as they were copied or salvaged. Both are sorted by name.
pub(crate) fn is_copy(source: &[FileStamp], copy: &[FileStamp]) -> bool {
    let is_copied = |file: &FileStamp| {
        let map = || find(copy, &format!("{}{MAP_SUFFIX}", file.name));
        find(copy, &file.name).is_some_and(|copied| {
            (copied.len, copied.mtime_ns) == (file.len, file.mtime_ns)
                || map().is_some_and(|map| map.mtime_ns == file.mtime_ns)
        })
    };
    segments(source).count() == segments(copy).count() && segments(source).all(is_copied)
}

/// Checks whether `copy` has every segment of `source` as it was copied, and lacks bytes of one.
pub(crate) fn can_gain_bytes(source: &[FileStamp], copy: &[FileStamp]) -> bool {
    let is_same = |file: &FileStamp| find(copy, &file.name).is_some_and(|copied| copied.mtime_ns == file.mtime_ns);
    unsalvaged(copy).next().is_some() && segments(source).all(is_same)
}

/// Returns the segments that have zeros in place of unreadable bytes and were not salvaged yet.
pub(crate) fn unsalvaged(files: &[FileStamp]) -> impl Iterator<Item = &FileStamp> {
    files.iter().filter_map(|map| {
        let file = find(files, map.name.strip_suffix(MAP_SUFFIX)?)?;
        (file.mtime_ns == map.mtime_ns && PartitionFile::parse(&file.name).is_log()).then_some(file)
    })
}

/// Returns the command that copies `source` to `targets`.
pub(crate) fn evacuation_command<'a>(source: &Path, targets: impl IntoIterator<Item = &'a Path>) -> Builder<Evacuate> {
    CommandLine::evacuate().dir(source.display()).each(targets, |line, dir| line.to(dir.display()))
}

/// The parts of a plan that evacuates a log dir.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Evacuation<'a> {
    pub(crate) source: &'a LogDirPlan,
    /// The other log dirs that change. Each gets partitions, or gives up an empty copy of one.
    pub(crate) others: &'a [LogDirPlan],
    /// The change to the broker's configuration.
    pub(crate) config: &'a str,
}

impl<'a> Evacuation<'a> {
    /// Returns the partitions that are copied, with their targets.
    pub(crate) fn copies(self) -> impl Iterator<Item = (&'a PartitionPlan, &'a Path)> + Clone {
        let logs = self.source.partitions.iter();
        logs.filter_map(|log| match &log.verdict {
            Verdict::Move(relocation) => Some((log, relocation.to.as_path())),
            _ => None,
        })
    }

    /// Returns the log dirs that were named as targets.
    pub(crate) fn targets(self) -> impl Iterator<Item = &'a Path> {
        let targets = self.others.iter().filter(|dir| dir.arrival.is_some());
        targets.map(|dir| dir.path.as_path())
    }
}

impl RecoveryPlan {
    /// Returns the parts of this plan if it is an evacuation: a move whose first log dir is on a failed disk.
    pub(crate) fn evacuation(&self) -> Option<Evacuation<'_>> {
        let (source, others) = self.log_dirs.split_first()?;
        let config = self.config_change()?;
        (self.act == PlanKind::Move).then_some(Evacuation { source, others, config })
    }

    /// Returns the instruction that takes an evacuated log dir out of the broker's configuration.
    pub(crate) fn config_change(&self) -> Option<&str> {
        let mut findings = self.log_dirs.first()?.findings.iter();
        Some(&findings.find(|finding| finding.code == FindingCode::FailedDisk)?.next)
    }

    /// Checks whether this plan salvages a copy that an evacuation made.
    pub(crate) fn salvages_copy(&self) -> bool {
        self.act == PlanKind::Salvage && (self.partitions()).any(|log| unsalvaged(&log.stamps).next().is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = "00000000000000000000.log";
    const MAP: &str = "00000000000000000000.log.krescue-unread";

    fn files(all: &[(&str, u64, i64)]) -> Vec<FileStamp> {
        let stamp = |(name, len, mtime_ns): &(&str, u64, i64)| FileStamp {
            name: (*name).to_owned(),
            inode: 0,
            len: *len,
            mtime_ns: *mtime_ns,
        };
        all.iter().map(stamp).collect()
    }

    #[test]
    fn a_copy_is_recognized_before_and_after_its_salvage() {
        let source = files(&[(LOG, 100, 5)]);
        for (copy, is_same, open) in [
            (files(&[(LOG, 100, 5)]), true, 0),
            (files(&[(LOG, 100, 5), (MAP, 9, 5)]), true, 1),
            (files(&[(LOG, 70, 6), (MAP, 9, 5)]), true, 0),
            (files(&[(LOG, 100, 6)]), false, 0),
            (files(&[(LOG, 100, 4), (MAP, 9, 4)]), false, 1),
            (files(&[]), false, 0),
        ] {
            assert_eq!(is_copy(&source, &copy), is_same, "{copy:?}");
            assert_eq!(unsalvaged(&copy).count(), open, "{copy:?}");
        }
    }
}
