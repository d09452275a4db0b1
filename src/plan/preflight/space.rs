//! Checks that each volume has the free inodes and blocks that startup needs.

use super::facts::{LogDirFacts, StartupFacts, VolumeFacts};
use super::problem::{Problem, StartupEffect, effect_text, offline};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::quantity::size_text;
use crate::log::FindingCode;
use crate::plan::EntryKind;
use crate::terms::shell;

/// The blocks that the recovery of one log writes: two snapshots and a checkpoint.
const BLOCKS_PER_LOG: u64 = 3;
/// An allowance for temporary files: one checkpoint `.tmp` per recovery thread, and those of the log dir.
const TEMPORARY_FILES: u64 = 8;

/// The log dirs that share one volume's free space.
struct OnVolume<'a> {
    volume: &'a VolumeFacts,
    dirs: Vec<&'a LogDirFacts>,
}

fn by_volume(facts: &StartupFacts) -> Vec<OnVolume<'_>> {
    let mut all: Vec<OnVolume<'_>> = Vec::new();
    for dir in facts.dirs.iter().filter(|dir| dir.has_logs) {
        let Some(volume) = &dir.volume else { continue };
        // Another rule reports read-only volumes.
        if volume.read_only {
            continue;
        }
        match all.iter_mut().find(|of| of.volume.device == volume.device) {
            Some(of) => of.dirs.push(dir),
            None => all.push(OnVolume {
                volume,
                dirs: vec![dir],
            }),
        }
    }
    all
}

/// Returns the net number of files that startup adds to the dir.
fn new_files(dir: &LogDirFacts) -> u64 {
    if dir.is_clean() {
        return 0;
    }
    let of_log = |log: &super::facts::PartitionFacts| {
        let scanned = log.scanned();
        let Some(first) = scanned.first() else {
            return 0;
        };
        // Kafka deletes the snapshots above the first scanned segment, and writes one at the end of each segment.
        let deleted = log.entries.iter().filter(|entry| {
            entry.kind == EntryKind::File
                && matches!(PartitionFile::parse(&entry.name),
                    PartitionFile::Segment { offset, kind: FileKind::Snapshot } if offset > first.base_offset)
        });
        let missing = scanned.iter().filter(|segment| segment.index.is_none());
        (scanned.len() as u64 + missing.count() as u64 * 2).saturating_sub(deleted.count() as u64)
    };
    dir.logs().map(of_log).sum()
}

/// Compares the free inodes with the files that startup creates.
pub(super) fn inodes(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for of in by_volume(facts) {
        let Some(free) = of.volume.free_inodes else {
            continue;
        };
        let logs: u64 = of.dirs.iter().map(|dir| dir.logs().count() as u64).sum();
        if logs == 0 {
            continue;
        }
        let unclean: Vec<&LogDirFacts> = of
            .dirs
            .iter()
            .copied()
            .filter(|dir| !dir.is_clean())
            .collect();
        let needed = of.dirs.iter().map(|dir| new_files(dir)).sum::<u64>() + TEMPORARY_FILES;
        let comfortable = logs * BLOCKS_PER_LOG + TEMPORARY_FILES;
        if free >= needed.max(comfortable) {
            continue;
        }
        let mount = of.volume.mount_point.display();
        let dir = unclean.first().or(of.dirs.first());
        let Some(dir) = dir else { continue };
        let at_boot = match free < needed {
            true if unclean.is_empty() => offline(facts, &dir.path),
            true if facts.empties_on_io_error() => StartupEffect::EmptiesSegments,
            true => offline(facts, &dir.path),
            false => StartupEffect::FailsLater,
        };
        let text = format!(
            "Startup creates up to {needed} files, but {mount} has only {free} free inodes. {}.",
            effect_text(at_boot)
        );
        problems.push(
            Problem::new(FindingCode::NoInodes, at_boot, text)
                .dir(&dir.path)
                .next(format!(
                    "Free inodes before you start the broker, beginning with files that are not \
                     Kafka's. Check with df -i {mount}, and count files with: find {mount} -xdev \
                     -type f | wc -l",
                    mount = shell::quote_display(&mount)
                )),
        );
    }
    problems
}

impl OnVolume<'_> {
    /// Returns the bytes that the recovery of the log dirs writes.
    fn startup_bytes(&self) -> u64 {
        let mut needed = 0;
        for dir in self.dirs.iter().filter(|dir| !dir.is_clean()) {
            for log in dir.logs() {
                let scanned = log.scanned();
                if scanned.is_empty() {
                    continue;
                }
                // An existing index is overwritten in place and needs no new blocks.
                let unindexed = scanned.iter().filter(|segment| segment.index.is_none());
                let indexes: u64 = unindexed
                    .map(|segment| segment.bytes / 4096 * 20 + self.volume.block * 2)
                    .sum();
                needed += BLOCKS_PER_LOG * self.volume.block + indexes;
            }
        }
        needed
    }
}

/// Returns the bytes that startup writes to the volume `device`.
pub(crate) fn startup_bytes(facts: &StartupFacts, device: u64) -> u64 {
    let volumes = by_volume(facts).into_iter();
    let on_it = volumes.filter(|of| of.volume.device == device);
    on_it.map(|of| of.startup_bytes()).sum()
}

/// Compares the free blocks with the bytes that startup writes.
pub(super) fn blocks(facts: &StartupFacts) -> Vec<Problem> {
    let mut problems = Vec::new();
    for of in by_volume(facts) {
        let needed = of.startup_bytes();
        let is_root = facts.user.as_ref().is_some_and(|user| user.uid == 0);
        let free = if is_root {
            of.volume.free
        } else {
            of.volume.available
        };
        let minimum = 4 * of.volume.block;
        if free >= needed.max(minimum) || of.dirs.iter().all(|dir| dir.logs().next().is_none()) {
            continue;
        }
        let Some(dir) = of.dirs.first() else { continue };
        let mount = of.volume.mount_point.display();
        let at_boot = StartupEffect::Exits;
        let reserved = of.volume.free.saturating_sub(of.volume.available);
        let text = format!(
            "Startup writes up to {}, but {mount} has only {} free. Kafka will crash with an \
             InternalError about unsafe memory access, or an I/O error will{}.",
            size_text(needed.max(minimum)),
            size_text(free),
            if facts.empties_on_io_error() {
                " empty the segments that it recovers"
            } else {
                " take the log dir offline"
            }
        );
        let mut next = format!("Free space on {mount} before you start the broker.");
        if reserved > 0 && !is_root {
            next = format!(
                "{next} The volume reserves {} for root. On ext4, release that with: tune2fs -m 0 \
                 DEVICE",
                size_text(reserved)
            );
        }
        problems.push(
            Problem::new(FindingCode::NoSpace, at_boot, text)
                .dir(&dir.path)
                .next(next),
        );
    }
    problems
}
