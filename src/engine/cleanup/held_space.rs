//! Corrects the space that a cleanup promises to free. A file is *held* if deleting it frees nothing, because a link, a
//! snapshot or a process (its *holder*) keeps the blocks in use. Those bytes are subtracted, and the operator is
//! warned.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};

use super::partition::CleanupLog;
use crate::disk::{Extents, HolderSearch, ListedEntry, SpaceHolder, Storage};
use crate::format::file_name::{PartitionFile, leading_offset};
use crate::format::quantity::size_text;
use crate::plan::cleanup::{CleanupGoal, FreeableLog, FreeableSegment};
use crate::plan::retention::{LogFacts, RetainedLog};
use crate::plan::{RecoveryPlan, Verdict};
use crate::terms::Offset;

/// About this many segments of a log dir are opened to ask for their extents, the oldest of each partition first. A
/// snapshot or a copy includes the oldest, and a partition with any held file is checked whole.
const MAX_OPENED: usize = 2000;

/// The space on a volume that deleting Kafka's files does not free.
#[derive(Default)]
pub(crate) struct HeldSpace {
    search: HolderSearch,
    dirs: HashMap<PathBuf, HeldInDir>,
    /// The bytes of each holder, and the first directory with such files.
    holders: BTreeMap<SpaceHolder, (u64, PathBuf)>,
}

#[derive(Default)]
struct HeldInDir {
    bytes: u64,
    /// The held bytes of each segment's files, and whether they include most of its records.
    segments: BTreeMap<Offset, (u64, bool)>,
}

impl HeldInDir {
    fn of_segment(&self, base: Offset) -> (u64, bool) {
        self.segments.get(&base).copied().unwrap_or_default()
    }
}

impl HeldSpace {
    pub(in crate::engine) fn new(log_dirs: &[PathBuf]) -> Self {
        Self {
            search: HolderSearch::with_open_files(log_dirs, |name| leading_offset(name).is_some()),
            ..Self::default()
        }
    }

    /// Checks the partitions that a plan moves.
    pub(crate) fn of_moves(storage: &dyn Storage, plan: &RecoveryPlan) -> Self {
        let mut held = Self::new(&[]);
        for dir in &plan.log_dirs {
            let moved = dir.partitions.iter().filter(|log| matches!(log.verdict, Verdict::Move(_)));
            held.check(storage, &dir.path, moved.map(|log| &log.dir_name));
        }
        held
    }

    fn check<'a>(&mut self, storage: &dyn Storage, dir: &Path, names: impl Iterator<Item = &'a String>) {
        let listed =
            names.map(|name| CleanupLog::new(name.clone(), &storage.list(&dir.join(name)).unwrap_or_default(), None));
        self.discount_files(&CleanupGoal::PastRetention(Vec::new()), dir, &mut listed.collect::<Vec<_>>());
    }

    /// Checks the partitions that a running broker serves from the log dirs `on`, and lowers what their segments free.
    pub(crate) fn of_served(storage: &dyn Storage, on: &[PathBuf], logs: &mut [RetainedLog]) -> Self {
        let mut held = Self::new(on);
        for dir in on {
            let here = logs.iter().filter(|log| log.facts.log_dir == *dir);
            held.check(storage, dir, here.map(|log| &log.facts.dir_name));
        }
        held.discount_facts(logs);
        held
    }

    /// Lowers what each segment frees in the facts from which a shorter retention is proposed.
    pub(crate) fn discount_facts(&self, logs: &mut [RetainedLog]) {
        for RetainedLog { facts, .. } in logs {
            let Some(dir) = self.dirs.get(&facts.log_dir.join(&facts.dir_name)) else {
                continue;
            };
            for segment in &mut facts.segments {
                segment.freed = segment.freed.saturating_sub(dir.of_segment(segment.base_offset).0);
            }
        }
    }

    /// Returns the held bytes of the `count` oldest segments of a log.
    pub(crate) fn of_oldest(&self, log: &LogFacts, count: usize) -> u64 {
        self.dirs
            .get(&log.log_dir.join(&log.dir_name))
            .map_or(0, |dir| log.segments.iter().take(count).map(|segment| dir.of_segment(segment.base_offset).0).sum())
    }

    /// Lowers the allocated size of each file in a log dir to what its deletion frees. Asking for extents is slow, so
    /// each partition is first sampled, and checked in full only if a sampled file is held.
    pub(in crate::engine) fn discount_files(&mut self, goal: &CleanupGoal, log_dir: &Path, logs: &mut [CleanupLog]) {
        let visible = HolderSearch::visible_extents(log_dir);
        let opened = MAX_OPENED.div_ceil(logs.len().max(1));
        let takes_segments = goal.takes_segments();
        for log in logs.iter_mut().filter(|log| !log.parsed.is_cluster_metadata()) {
            let dir = log_dir.join(&log.name);
            let find = |file: &ListedEntry, extents: Extents| {
                self.search.find_listed(&dir, file, extents.min(visible)).filter(|(_, bytes)| *bytes > 0)
            };
            let has_records = |file: &&ListedEntry| match PartitionFile::parse(&file.name) {
                PartitionFile::Deleted | PartitionFile::Cleaned { .. } => true,
                parsed => parsed.is_log() && (takes_segments || log.is_deleted_whole()),
            };
            let mut files = log.files();
            let sample = |at: usize| if at < opened { Extents::First } else { Extents::None };
            if files.iter().filter(has_records).enumerate().all(|(at, file)| find(file, sample(at)).is_none()) {
                continue;
            }
            let mut held = HeldInDir::default();
            for file in &mut files {
                let Some((holder, bytes)) = find(file, Extents::All) else {
                    continue;
                };
                file.stat.allocated -= bytes;
                held.bytes += bytes;
                let parsed = PartitionFile::parse(&file.name);
                if let PartitionFile::Segment { offset, .. } = &parsed {
                    let (sum, is_most) = held.segments.entry(*offset).or_default();
                    *sum += bytes;
                    *is_most |= parsed.is_log() && bytes > file.stat.allocated;
                }
                let first = || (0, dir.clone());
                self.holders.entry(holder).or_insert_with(first).0 += bytes;
            }
            *log = CleanupLog::new(log.name.clone(), &files, log.error.take());
            self.dirs.insert(dir, held);
        }
    }

    /// Lowers what each segment frees. If the goal is an amount of space (`has_list`), it also keeps the cleanup from
    /// deleting a mostly held segment that is still within retention, because that would lose records for no gain.
    pub(in crate::engine) fn discount_segments(&self, goal: &CleanupGoal, mut log: FreeableLog) -> FreeableLog {
        let Some(dir) = self.dirs.get(&log.log_dir.join(&log.dir_name)) else {
            return log;
        };
        let held = |segment: &FreeableSegment| dir.of_segment(segment.base_offset);
        for segment in &mut log.segments {
            segment.freed = segment.freed.saturating_sub(held(segment).0);
        }
        if goal.has_list() {
            let reachable = log.segments.iter().take_while(|segment| segment.past_retention || !held(segment).1);
            let useful = (1..).zip(reachable).filter(|(_, segment)| !held(segment).1);
            let count = useful.last().map_or(0, |(count, _)| count);
            log.segments.truncate(count);
        }
        log
    }

    /// Lowers what each move of a plan frees.
    pub(crate) fn discount_moves(&self, plan: &mut RecoveryPlan) {
        for dir in &mut plan.log_dirs {
            for log in &mut dir.partitions {
                if let Verdict::Move(relocation) = &mut log.verdict {
                    relocation.freed = relocation.freed.saturating_sub(self.bytes_in(&dir.path.join(&log.dir_name)));
                }
            }
        }
    }

    /// Returns the held bytes of a partition directory.
    pub(in crate::engine) fn bytes_in(&self, dir: &Path) -> u64 {
        self.dirs.get(dir).map_or(0, |held| held.bytes)
    }

    /// Checks whether any file of a segment of a partition directory is held.
    pub(in crate::engine) fn holds_segments_of(&self, dir: &Path) -> bool {
        self.dirs.get(dir).is_some_and(|held| !held.segments.is_empty())
    }

    /// Returns a sentence for each holder, with the way to release its space.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.holders.iter().map(|(holder, (bytes, first))| {
            let cause = match holder {
                SpaceHolder::SymbolicLink => "they are symbolic links".to_owned(),
                SpaceHolder::HardLink => "they have hard links elsewhere. Remove those other links first".to_owned(),
                SpaceHolder::SharedExtents => {
                    "a snapshot or a reflink copy shares their blocks. Remove the snapshot or the copy first".to_owned()
                }
                SpaceHolder::Process(pid) => format!("process {pid} has them open. End that process first"),
            };
            format!(
                "Deleting {} of Kafka's files, such as those in {}, would free nothing, because {cause}.",
                size_text(*bytes),
                first.display()
            )
        })
    }
}
