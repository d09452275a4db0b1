//! Checks that each volume has the free inodes and blocks that startup needs.
//!
//! A *quiet* log is one whose recovery writes almost nothing. Such logs are counted at a lower cost, so that thousands
//! of idle partitions do not inflate the estimate.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::facts::{LogDirFacts, LogDirVolume, PartitionFacts, StartupFacts};
use super::problem::{Problem, ProblemKind, StartupEffect, dir_failure_effect, effect_text};
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::format::quantity::size_text;
use crate::log::{FindingCode, Severity};
use crate::plan::EntryKind;
use crate::plan::volumes::SpaceFacts;
use crate::terms::shell;

/// The recovery of one log writes two snapshots and a checkpoint. Each takes one block, and also one inode.
const BLOCKS_PER_LOG: u64 = 3;
/// The blocks without which not even the checkpoints of a clean startup can be written.
const MIN_BLOCKS: u64 = 4;
const SMALLEST_BLOCK: u64 = 4096;
/// The blocks that a volume needs for the checkpoints and the metadata log.
const SPARE_BLOCKS: u64 = 16;
/// An allowance for temporary files: one checkpoint `.tmp` per recovery thread, and those of the log dir.
const TEMPORARY_FILES: u64 = 8;
/// A new segment has two indexes and a producer snapshot beside its `.log`.
const FILES_PER_SEGMENT: u64 = 4;
/// Each index of a segment of up to this size fits in 4 KiB.
const SMALL_SEGMENT: u64 = 1 << 20;
/// This many quiet logs count like other logs, which leaves room for the temporary files of the recovery threads.
const QUIET_LOGS_IN_FULL: usize = 128;
/// What a quiet log can write: one page of an index, and its entries in the checkpoints and the metadata log.
const QUIET_LOG_PAGE: u64 = 4096;
const QUIET_LOG_ENTRIES: u64 = 1024;
/// The indexes of a segment take at most 20 bytes for 4 KiB of batches, which is about one part in this many.
const INDEX_DIVISOR: u64 = 200;
/// Less headroom than this is not worth a mention.
const NOTABLE_HEADROOM: u64 = 1 << 20;

/// The log dirs that share one volume's free space.
struct DirsOnVolume<'a> {
    volume: &'a LogDirVolume,
    dirs: Vec<&'a LogDirFacts>,
}

fn dirs_by_volume(facts: &StartupFacts) -> Vec<DirsOnVolume<'_>> {
    let mut all: Vec<DirsOnVolume<'_>> = Vec::new();
    for dir in facts.dirs.iter().filter(|dir| dir.has_logs) {
        let Some(volume) = &dir.volume else { continue };
        // Another rule reports read-only volumes.
        if volume.read_only {
            continue;
        }
        match all.iter_mut().find(|group| group.volume.device == volume.device) {
            Some(group) => group.dirs.push(dir),
            None => all.push(DirsOnVolume { volume, dirs: vec![dir] }),
        }
    }
    all
}

/// Returns the net number of files that startup adds to the dir.
fn new_files(dir: &LogDirFacts) -> u64 {
    if dir.is_clean() {
        return 0;
    }
    let added_by_log = |log: &PartitionFacts| {
        let scanned = log.segments_to_scan();
        let Some(first) = scanned.first() else { return 0 };
        // Kafka deletes the snapshots above the first scanned segment, and writes one at the end of each segment.
        let deleted = log.entries.iter().filter(|entry| {
            entry.kind == EntryKind::File
                && matches!(PartitionFile::parse(&entry.name),
                    PartitionFile::Segment { offset, kind: FileKind::Snapshot } if offset > first.base_offset)
        });
        let unindexed = scanned.iter().filter(|segment| segment.index_bytes.is_none());
        // A segment without an index gets two: the offset index and the time index.
        (scanned.len() as u64 + unindexed.count() as u64 * 2).saturating_sub(deleted.count() as u64)
    };
    dir.logs().map(added_by_log).sum()
}

impl DirsOnVolume<'_> {
    fn log_count(&self) -> u64 {
        self.dirs.iter().map(|dir| dir.logs().count() as u64).sum()
    }

    /// Returns the free inodes that startup needs, and a higher number that also leaves some for the next segments.
    fn inode_needs(&self) -> (u64, u64) {
        let needed = self.dirs.iter().map(|dir| new_files(dir)).sum::<u64>() + TEMPORARY_FILES;
        let comfortable = (self.log_count() * BLOCKS_PER_LOG + TEMPORARY_FILES).max(SpaceFacts::MIN_SPARE_INODES);
        (needed, needed.max(comfortable))
    }

    /// Returns the part of [`Self::full_recovery_bytes`] that the quiet logs do not need.
    fn quiet_log_savings(&self) -> u64 {
        let unclean = self.dirs.iter().filter(|dir| !dir.is_clean());
        let quiet = unclean.flat_map(|dir| dir.logs()).filter(|log| is_quiet_log(log));
        quiet.skip(QUIET_LOGS_IN_FULL).count() as u64 * saving_per_quiet_log(self.volume.block_size)
    }

    /// Returns the bytes that the recovery of the log dirs writes if no log is quiet.
    fn full_recovery_bytes(&self) -> u64 {
        let mut needed = 0;
        for dir in self.dirs.iter().filter(|dir| !dir.is_clean()) {
            for log in dir.logs() {
                let scanned = log.segments_to_scan();
                if scanned.is_empty() {
                    continue;
                }
                // An existing index is overwritten in place. Two new ones take 20 bytes for 4 KiB, and a block each.
                let unindexed = scanned.iter().filter(|segment| segment.index_bytes.is_none());
                let indexes: u64 =
                    unindexed.map(|segment| segment.bytes / 4096 * 20 + self.volume.block_size * 2).sum();
                needed += BLOCKS_PER_LOG * self.volume.block_size + indexes;
            }
        }
        needed
    }
}

/// Returns how many more inodes must be free on the volume of `dir`.
pub(crate) fn missing_inodes(facts: &StartupFacts, dir: &Path) -> u64 {
    let has_dir = |group: &DirsOnVolume<'_>| group.dirs.iter().any(|log_dir| log_dir.path == dir);
    let Some(group) = dirs_by_volume(facts).into_iter().find(has_dir) else { return 0 };
    let (_, comfortable) = group.inode_needs();
    group.volume.free_inodes.map_or(0, |free| comfortable.saturating_sub(free))
}

/// Compares the free inodes with the files that startup and the next segments create.
pub(super) fn check_inodes(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for group in dirs_by_volume(facts) {
        let Some(free) = group.volume.free_inodes else { continue };
        let (needed, comfortable) = group.inode_needs();
        if group.log_count() == 0 || free >= comfortable {
            continue;
        }
        let unclean: Vec<&LogDirFacts> = group.dirs.iter().copied().filter(|dir| !dir.is_clean()).collect();
        let mount = group.volume.mount_point.display();
        let Some(dir) = unclean.first().or(group.dirs.first()) else { continue };
        let at_startup = if free >= needed {
            StartupEffect::FailsLater
        } else if !unclean.is_empty() && facts.empties_on_io_error() {
            StartupEffect::EmptiesSegments
        } else {
            dir_failure_effect(facts, &dir.path)
        };
        let text = if free < needed {
            let effect = effect_text(at_startup);
            format!("Startup creates up to {needed} files, but {mount} has only {free} free inodes. {effect}.")
        } else {
            format!(
                "The volume {mount} has only {free} free inodes, and each new segment takes {FILES_PER_SEGMENT}. \
                 Kafka takes the log dir offline when none is left."
            )
        };
        problems.push(Problem::new(FindingCode::NoInodes, at_startup, text).dir(&dir.path).next(format!(
            "Free inodes, beginning with files that are not Kafka's. Check with df -i {mount}, and count files \
             with: find {mount} -xdev -type f | wc -l",
            mount = shell::quote_display(&mount)
        )));
    }
    problems
}

/// Checks whether Kafka recovers only one segment of `log`, which is empty, or small and has all its files already.
fn is_quiet_log(log: &PartitionFacts) -> bool {
    let [segment] = *log.segments_to_scan().as_slice() else { return false };
    let base = segment.base_offset;
    let files = || log.entries.iter().filter(|entry| entry.kind == EntryKind::File && entry.len > 0);
    let has = |kind| {
        let name = segment_file_name(base, kind);
        files().any(|file| file.name == name)
    };
    // Kafka deletes this snapshot before it writes the new one. The shutdown or recovery that left it also wrote the
    // first page of the time index.
    let has_later_snapshot = || {
        files().any(|file| {
            matches!(PartitionFile::parse(&file.name),
                PartitionFile::Segment { offset, kind: FileKind::Snapshot } if offset > base)
        })
    };
    let only_replaces_files = segment.bytes <= SMALL_SEGMENT
        && log.epochs.bytes().is_some_and(|bytes| !bytes.is_empty())
        && has(FileKind::TimeIndex)
        && has_later_snapshot();
    // Without a snapshot at the start of the segment, Kafka would write one there.
    (segment.bytes == 0 || only_replaces_files) && (base.0 == 0 || has(FileKind::Snapshot))
}

/// Checks whether a volume with `free` bytes is too full for any startup, even one that recovers nothing.
pub(crate) fn is_exhausted(free: u64) -> bool {
    free < MIN_BLOCKS * SMALLEST_BLOCK
}

/// Returns the free bytes that show that a volume of `total` bytes has been freed since it ran out of space. A failed
/// startup frees a little by itself, because it trims torn tails and deletes stale files.
pub(crate) fn freed_threshold(total: u64) -> u64 {
    (total / 32).min(64 << 20)
}

/// Returns more bytes and inodes than the rules can demand for `logs` partitions with `segments`, of which startup
/// scans `scanned_bytes`. A volume with more than that need not be examined.
pub(crate) fn max_startup_need(block: u64, logs: u64, segments: u64, scanned_bytes: u64) -> (u64, u64) {
    // At worst, each segment gets two new indexes of a block each. With its snapshot, that makes three new files.
    let blocks = logs * BLOCKS_PER_LOG + 2 * segments + MIN_BLOCKS;
    (blocks * block + scanned_bytes / INDEX_DIVISOR, 3 * segments + TEMPORARY_FILES)
}

fn saving_per_quiet_log(block: u64) -> u64 {
    (BLOCKS_PER_LOG * block).saturating_sub(block.max(QUIET_LOG_PAGE) + QUIET_LOG_ENTRIES)
}

/// Returns the bytes that one log needs for a recovery by krescue, Kafka's startup and the first append. `scanned` has
/// the sizes of the segments that a recovery reads.
pub(crate) fn bytes_needed_by_log(block: u64, scanned: &[u64]) -> u64 {
    let indexes = scanned.iter().map(|len| len / INDEX_DIVISOR);
    // Kafka's startup replaces the files that krescue's recovery wrote. Each further segment gets a snapshot.
    let recovery = (scanned.len() as u64).checked_sub(1).map_or(0, |further| BLOCKS_PER_LOG + further);
    // The first append writes to both indexes of the active segment.
    indexes.fold((recovery + 2) * block, u64::saturating_add)
}

/// The free space that one volume has and needs. Commands ask for `needed`, which includes headroom, but a volume that
/// lacks only the headroom has no `problem`. That is why `must_free` can be less than `missing`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SpaceNeed {
    pub(crate) dirs: Vec<PathBuf>,
    pub(crate) mount_point: PathBuf,
    /// The bytes that the broker's user can write.
    pub(crate) free: u64,
    /// The bytes that recovery and startup need, with headroom for the first appends.
    pub(crate) startup: u64,
    /// The bytes that the followers write until they have caught up, as far as their leaders have answered.
    pub(crate) catch_up: u64,
    pub(crate) catch_up_by_topic: BTreeMap<String, u64>,
    /// The free bytes that are required because Kafka has already run out of space here. It is 0 otherwise.
    pub(crate) required_after_failure: u64,
    /// The bytes without which Kafka's own startup fails, with no headroom. It is 0 for a volume without partitions.
    minimum: u64,
    /// The bytes that only root can use, if the broker does not run as root.
    reserved: u64,
}

impl SpaceNeed {
    /// Returns the need of each writable volume, without any catch-up.
    pub(crate) fn per_volume(facts: &StartupFacts) -> Vec<Self> {
        let is_root = facts.user.as_ref().is_some_and(|user| user.uid == 0);
        let need = |group: DirsOnVolume<'_>| {
            let volume = group.volume;
            let dirs = || group.dirs.iter().copied();
            let need_of_log = |dir: &LogDirFacts, log: &PartitionFacts| {
                let scanned = if dir.is_clean() { Vec::new() } else { log.segments_to_scan() };
                bytes_needed_by_log(volume.block_size, &scanned.iter().map(|segment| segment.bytes).collect::<Vec<_>>())
            };
            let all_logs: u64 = dirs().flat_map(|dir| dir.logs().map(move |log| need_of_log(dir, log))).sum();
            let savings = group.quiet_log_savings();
            let minimum = group.full_recovery_bytes().saturating_sub(savings).max(MIN_BLOCKS * volume.block_size);
            let free = if is_root { volume.free } else { volume.available };
            Self {
                dirs: dirs().map(|dir| dir.path.clone()).collect(),
                mount_point: volume.mount_point.clone(),
                free,
                startup: all_logs.saturating_sub(savings).max(minimum) + SPARE_BLOCKS * volume.block_size,
                catch_up: 0,
                catch_up_by_topic: BTreeMap::new(),
                required_after_failure: 0,
                minimum: if all_logs == 0 { 0 } else { minimum },
                reserved: volume.free.saturating_sub(free),
            }
        };
        dirs_by_volume(facts).into_iter().map(need).collect()
    }

    pub(crate) fn add_catch_up(&mut self, topic: &str, bytes: u64) {
        self.catch_up += bytes;
        *self.catch_up_by_topic.entry(topic.to_owned()).or_default() += bytes;
    }

    pub(crate) fn needed(&self) -> u64 {
        self.startup.saturating_add(self.catch_up).max(self.required_after_failure)
    }

    pub(crate) fn missing(&self) -> u64 {
        self.needed().saturating_sub(self.free)
    }

    /// Returns the bytes that must be freed before the volume has no [`Self::problem`].
    pub(crate) fn must_free(&self) -> u64 {
        self.minimum.saturating_add(self.catch_up).max(self.required_after_failure).saturating_sub(self.free)
    }

    /// Returns the bytes still missing once `freed` is freed, or 0 if the volume then has no [`Self::problem`].
    pub(crate) fn missing_after(&self, freed: u64) -> u64 {
        if freed < self.must_free() { self.missing().saturating_sub(freed) } else { 0 }
    }

    /// Returns the need as a clause: `Kafka needs about 2 MiB free to start`.
    pub(crate) fn text(&self) -> String {
        let purpose = if self.catch_up > 0 { " and to catch up with the leaders" } else { "" };
        let needed = size_text(self.needed());
        let headroom = match self.startup.saturating_sub(self.minimum) {
            ..NOTABLE_HEADROOM => String::new(),
            bytes => format!(" ({} of that is headroom)", size_text(bytes)),
        };
        format!("Kafka needs about {needed} free to start{purpose}{headroom}")
    }

    /// Returns the problem of a volume on which startup fails, or which fills up before the followers have caught up.
    pub(crate) fn problem(&self, facts: &StartupFacts) -> Option<Problem> {
        let is_still_full = self.free < self.required_after_failure;
        let (at_startup, effect) = if is_still_full {
            (StartupEffect::FailsLater, "Kafka will run out of space again".to_owned())
        } else if self.free < self.minimum {
            let empties = facts.empties_on_io_error();
            let effect = if empties { "empty the segments that it recovers" } else { "take the log dir offline" };
            let crash = "Kafka will crash with an InternalError about unsafe memory access";
            (StartupEffect::Exits, format!("{crash}, or an I/O error will {effect}"))
        } else if self.catch_up > 0 && self.free < self.minimum.saturating_add(self.catch_up) {
            let effect = "The volume will fill up before the replicas are in sync";
            (StartupEffect::FailsLater, effect.to_owned())
        } else {
            return None;
        };
        let mount = self.mount_point.display();
        let free = size_text(self.free);
        let state = if is_still_full { "is still full, with" } else { "has" };
        let text = format!("{}, but its volume {state} only {free} free. {effect}.", self.text());
        let mut next = format!("Free space on {mount} before you start the broker.");
        if self.reserved > 0 {
            let reserved = size_text(self.reserved);
            next = format!(
                "{next} The volume reserves {reserved} for root. On ext4, release that with: tune2fs -m 0 DEVICE"
            );
        }
        let problem = Problem::new(FindingCode::NoSpace, at_startup, text);
        let problem = if is_still_full { problem.severity(Severity::Fatal) } else { problem };
        Some(problem.kind(ProblemKind::Blocks).dir(self.dirs.first()?).next(next))
    }
}

pub(super) fn check_blocks(facts: &StartupFacts) -> Vec<Problem> {
    SpaceNeed::per_volume(facts).iter().filter_map(|need| need.problem(facts)).collect()
}
