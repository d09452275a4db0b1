//! The rules of an evacuation, which copies the partitions of a failing disk to other log dirs.
//!
//! An evacuation only reads the source. The files themselves show how far it got:
//!
//! | File | Meaning |
//! |---|---|
//! | `.krescue-evacuated-HASH` in a target | An evacuation of the log dir whose path has this hash has begun |
//! | `PARTITION.FINGERPRINT-delete` | A copy that is not complete. Kafka would delete it. |
//! | A copy with the modification time of its source | The copy is durable, apart from the ranges in its map |
//! | `FILE.krescue-unread` | The [map](GapMap) of the unread ranges. It has the source's modification time. |
//!
//! A salvage changes the modification time of a segment, which makes its map obsolete.
//!
//! A map lists the ranges of a file that the evacuation has not read:
//!
//! ```text
//! 8192 12288 bad        START END STATE, in bytes, in ascending order. END is exclusive.
//! 12288 77824 skipped
//! ```

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::{FileStamp, LogDirPlan, PartitionPlan, sha256};
use crate::format::file_name::PartitionFile;
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::Evacuate;
use crate::terms::{CommandLine, Order};

/// What the name of a map adds to the name of its file.
pub(crate) const MAP_SUFFIX: &str = ".krescue-unread";

/// Returns the name of the file that marks a target of the evacuation of `source`.
pub(crate) fn marker_name(source: &Path) -> String {
    let path: PathBuf = source.components().collect();
    let hash = sha256(path.as_os_str().as_encoded_bytes());
    format!(".krescue-evacuated-{}", hash.get(..16).unwrap_or_default())
}

/// Returns the 32 hex digits that name an incomplete copy. They stay the same while the source dir does not change.
pub(crate) fn fingerprint(dir_name: &str, files: &[FileStamp]) -> String {
    let files = files.iter().map(|file| (&file.name, file.len, file.mtime_ns));
    let mut hash = sha256(format!("{dir_name} {:?}", files.collect::<Vec<_>>()).as_bytes());
    hash.truncate(32);
    hash
}

/// Finds a file in `files`, which are sorted by name.
fn find<'a>(files: &'a [FileStamp], name: &str) -> Option<&'a FileStamp> {
    let at = files.binary_search_by(|file| file.name.as_str().cmp(name));
    files.get(at.ok()?)
}

fn segments(files: &[FileStamp]) -> impl Iterator<Item = &FileStamp> {
    files.iter().filter(|file| PartitionFile::parse(&file.name).is_log())
}

/// Checks whether `copy` has exactly the segments of `source`, as they were copied or salvaged. Both are sorted by
/// name.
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
    unsalvaged_segments(copy).next().is_some() && segments(source).all(is_same)
}

/// Returns the segments that have zeros in place of unreadable bytes and were not salvaged yet.
pub(crate) fn unsalvaged_segments(files: &[FileStamp]) -> impl Iterator<Item = &FileStamp> {
    files.iter().filter_map(|map| {
        let file = find(files, map.name.strip_suffix(MAP_SUFFIX)?)?;
        (file.mtime_ns == map.mtime_ns && PartitionFile::parse(&file.name).is_log()).then_some(file)
    })
}

pub(crate) fn evacuation_command<'a>(source: &Path, targets: impl IntoIterator<Item = &'a Path>) -> Builder<Evacuate> {
    CommandLine::evacuate().dir(source.display()).each(targets, |line, dir| line.to(dir.display()))
}

/// The parts of a plan that evacuates a log dir.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Evacuation<'a> {
    pub(crate) source: &'a LogDirPlan,
    /// The other log dirs that change. Each gets partitions, or gives up an empty copy of one.
    pub(crate) others: &'a [LogDirPlan],
    pub(crate) config_change: &'a str,
}

impl<'a> Evacuation<'a> {
    /// Returns the partitions that are copied, with their targets.
    pub(crate) fn copies(self) -> impl Iterator<Item = (&'a PartitionPlan, &'a Path)> + Clone {
        self.source.partitions.iter().filter_map(|log| Some((log, log.verdict.relocation()?.to.as_path())))
    }

    pub(crate) fn targets(self) -> impl Iterator<Item = &'a Path> {
        // `arrival` holds the new checkpoints of a log dir that receives partitions.
        self.others.iter().filter(|dir| dir.arrival.is_some()).map(|dir| dir.path.as_path())
    }
}

/// A target's volume, and what the broker's user may still use of it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TargetSpace {
    pub(crate) device: u64,
    pub(crate) free_bytes: u64,
}

/// A partition that needs a target.
#[derive(Debug, Clone)]
pub(crate) struct PartitionToPlace {
    /// The bytes that are still to be copied.
    pub(crate) bytes: u64,
    /// Whether no other replica is known to be in sync.
    pub(crate) is_sole: bool,
    /// The indexes of the targets that may take it.
    pub(crate) allowed_targets: Vec<usize>,
}

/// Returns the index of the target for each partition in `arrivals`, or `None` for one that fits nowhere.
///
/// Sole replicas get their space first, and large partitions before small ones. Each goes to the emptiest volume.
pub(crate) fn choose_targets(arrivals: &[PartitionToPlace], targets: &[TargetSpace]) -> Vec<Option<usize>> {
    let volumes = targets.iter().map(|target| (target.device, target.free_bytes));
    let mut free_by_device: BTreeMap<u64, u64> = volumes.collect();
    let mut bytes_by_target: BTreeMap<usize, u64> = BTreeMap::new();
    let mut by_priority: Vec<_> = arrivals.iter().enumerate().collect();
    by_priority.order_by_key(|(_, arrival)| (!arrival.is_sole, Reverse(arrival.bytes)));
    let mut chosen = BTreeMap::new();
    for (number, arrival) in by_priority {
        let options = arrival.allowed_targets.iter().filter_map(|index| {
            let device = targets.get(*index)?.device;
            let free_after = free_by_device.get(&device)?.checked_sub(arrival.bytes)?;
            // Targets on one volume take turns.
            let load = bytes_by_target.get(index).copied().unwrap_or(0);
            Some((free_after, Reverse((load, *index)), device))
        });
        if let Some((free_after, Reverse((load, index)), device)) = options.max() {
            free_by_device.insert(device, free_after);
            bytes_by_target.insert(index, load + arrival.bytes);
            chosen.insert(number, index);
        }
    }
    (0..arrivals.len()).map(|number| chosen.get(&number).copied()).collect()
}

/// Why a range was not read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GapState {
    /// It follows an error, and was left for later.
    Skipped,
    /// The disk hung here, or failed for so long that it may be gone. The next run tries once more.
    Postponed,
    /// Every attempt failed.
    Bad,
}

impl GapState {
    const NAMES: [(Self, &str); 3] = [(Self::Skipped, "skipped"), (Self::Postponed, "postponed"), (Self::Bad, "bad")];
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UnreadRange {
    pub(crate) range: Range<u64>,
    pub(crate) state: GapState,
}

/// The ranges of a file that were not read, in ascending order.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct GapMap(Vec<UnreadRange>);

impl GapMap {
    /// The largest map that is read, in bytes.
    pub(crate) const MAX_BYTES: u64 = 16 << 20;

    /// Reads the map of a file of `len` bytes. Returns `None` if it is malformed.
    pub(crate) fn parse(bytes: &[u8], len: u64) -> Option<Self> {
        let mut map = Self::default();
        for line in str::from_utf8(bytes).ok()?.lines() {
            let mut words = line.split(' ');
            let range: Range<u64> = words.next()?.parse().ok()?..words.next()?.parse().ok()?;
            let name = words.next()?;
            let (state, _) = GapState::NAMES.into_iter().find(|(_, label)| *label == name)?;
            let is_next = map.0.last().is_none_or(|gap| gap.range.end <= range.start);
            if range.is_empty() || range.end > len || !is_next {
                return None;
            }
            map.add(range, state);
        }
        (!map.is_empty()).then_some(map)
    }

    pub(crate) fn encode(&self) -> String {
        let mut text = String::new();
        for UnreadRange { range, state } in &self.0 {
            let name = GapState::NAMES.into_iter().find(|(candidate, _)| candidate == state);
            let name = name.map_or("", |(_, name)| name);
            let _ = writeln!(text, "{} {} {name}", range.start, range.end);
        }
        text
    }

    /// Adds a range that overlaps no other.
    pub(crate) fn add(&mut self, range: Range<u64>, state: GapState) {
        if range.is_empty() {
            return;
        }
        let at = self.0.partition_point(|gap| gap.range.start < range.start);
        match at.checked_sub(1).and_then(|at| self.0.get_mut(at)) {
            Some(previous) if previous.range.end == range.start && previous.state == state => {
                previous.range.end = range.end;
            }
            _ => self.0.insert(at, UnreadRange { range, state }),
        }
    }

    /// Removes the ranges with this state, and returns them.
    pub(crate) fn take(&mut self, state: GapState) -> Vec<Range<u64>> {
        self.0.extract_if(.., |gap| gap.state == state).map(|gap| gap.range).collect()
    }

    pub(crate) fn gaps(&self) -> &[UnreadRange] {
        &self.0
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Checks whether no range waits for another attempt.
    pub(crate) fn is_final(&self) -> bool {
        self.0.iter().all(|gap| gap.state == GapState::Bad)
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.0.iter().map(|gap| gap.range.end - gap.range.start).sum()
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
            assert_eq!(unsalvaged_segments(&copy).count(), open, "{copy:?}");
        }
    }

    fn placed(arrivals: &[(u64, bool)], targets: &[(u64, u64)]) -> Vec<Option<usize>> {
        let arrivals = arrivals.iter().map(|&(bytes, is_sole)| PartitionToPlace {
            bytes,
            is_sole,
            allowed_targets: (0..targets.len()).collect(),
        });
        let spaces = targets.iter().map(|&(device, free_bytes)| TargetSpace { device, free_bytes });
        choose_targets(&arrivals.collect::<Vec<_>>(), &spaces.collect::<Vec<_>>())
    }

    #[test]
    fn a_sole_replica_gets_scarce_space_first() {
        assert_eq!(placed(&[(90, false), (20, true)], &[(1, 100)]), [None, Some(0)]);
    }

    #[test]
    fn targets_on_one_volume_share_its_space() {
        let arrivals = [(40, true); 3];
        assert_eq!(placed(&arrivals, &[(1, 100), (1, 100)]), [Some(0), Some(1), None]);
        assert_eq!(placed(&arrivals, &[(1, 100), (2, 100)]), [Some(0), Some(1), Some(0)]);
    }

    #[test]
    fn a_map_is_read_as_it_was_written() {
        let mut map = GapMap::default();
        map.add(30..40, GapState::Postponed);
        map.add(0..10, GapState::Bad);
        map.add(10..20, GapState::Bad);
        map.add(20..30, GapState::Skipped);
        let text = "0 20 bad\n20 30 skipped\n30 40 postponed\n";
        assert_eq!(map.encode(), text);
        assert_eq!(GapMap::parse(text.as_bytes(), 40), Some(map));
    }

    #[test]
    fn a_damaged_map_is_rejected() {
        for text in ["", "0 20", "5 5 bad", "0 41 bad", "9 20 bad\n0 5 bad", "\0"] {
            assert_eq!(GapMap::parse(text.as_bytes(), 40), None, "{text:?}");
        }
    }
}
