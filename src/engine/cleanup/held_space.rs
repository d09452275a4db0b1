//! Corrects the space that a cleanup promises to free, and warns about it. A file is *held* if deleting it frees
//! nothing, because a link, a snapshot or a process (its *holder*) keeps the blocks in use.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};

use super::partition::ListedSubDir;
use crate::disk::{ExtentCheck, HolderSearch, ListedEntry, SpaceHolder, Storage};
use crate::format::file_name::{PartitionFile, leading_offset};
use crate::format::quantity::size_text;
use crate::plan::cleanup::{CleanupGoal, FreeableLog, FreeableSegment};
use crate::plan::retention::{LogFacts, RetainedLog};
use crate::plan::{RecoveryPlan, Verdict};
use crate::terms::Offset;

/// About this many segments of a log dir are opened to ask whether they share *extents* (ranges of disk blocks) with a
/// snapshot or a copy. The oldest of each partition are opened first, because a snapshot or a copy includes them.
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
    segments: BTreeMap<Offset, HeldInSegment>,
}

#[derive(Default, Clone, Copy)]
struct HeldInSegment {
    bytes: u64,
    /// Whether more than half of its `.log` file is held.
    is_mostly_held: bool,
}

impl HeldInDir {
    fn segment(&self, base: Offset) -> HeldInSegment {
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

    /// Finds the held files of the partitions that `plan` moves. A broker that has one open counts as a holder too.
    pub(crate) fn find_for_moves(storage: &dyn Storage, plan: &RecoveryPlan) -> Self {
        let mut held = Self::new(&[]);
        for dir in &plan.log_dirs {
            let moved = dir.partitions.iter().filter(|log| matches!(log.verdict, Verdict::Move(_)));
            held.search_partitions(storage, &dir.path, moved.map(|log| &log.dir_name));
        }
        held
    }

    /// Finds the held files in the partition dirs `names` of `dir`. `PastRetention` is passed to include the segments.
    fn search_partitions<'a>(&mut self, storage: &dyn Storage, dir: &Path, names: impl Iterator<Item = &'a String>) {
        let listed =
            names.map(|name| ListedSubDir::new(name.clone(), &storage.list(&dir.join(name)).unwrap_or_default(), None));
        self.discount_files(&CleanupGoal::PastRetention(Vec::new()), dir, &mut listed.collect::<Vec<_>>());
    }

    /// Finds the held files of a running broker's `logs` in `log_dirs`, and lowers what their segments free.
    pub(crate) fn find_and_discount(storage: &dyn Storage, log_dirs: &[PathBuf], logs: &mut [RetainedLog]) -> Self {
        let mut held = Self::new(log_dirs);
        for dir in log_dirs {
            let here = logs.iter().filter(|log| log.facts.log_dir == *dir);
            held.search_partitions(storage, dir, here.map(|log| &log.facts.dir_name));
        }
        held.discount_retained_logs(logs);
        held
    }

    /// Lowers what each segment frees in the facts from which a shorter retention is proposed.
    pub(crate) fn discount_retained_logs(&self, logs: &mut [RetainedLog]) {
        for RetainedLog { facts, .. } in logs {
            let Some(dir) = self.dirs.get(&facts.log_dir.join(&facts.dir_name)) else {
                continue;
            };
            for segment in &mut facts.segments {
                segment.freed = segment.freed.saturating_sub(dir.segment(segment.base_offset).bytes);
            }
        }
    }

    pub(crate) fn bytes_in_oldest_segments(&self, log: &LogFacts, count: usize) -> u64 {
        let Some(dir) = self.dirs.get(&log.log_dir.join(&log.dir_name)) else { return 0 };
        log.segments.iter().take(count).map(|segment| dir.segment(segment.base_offset).bytes).sum()
    }

    /// Lowers the allocated size of each file in a log dir to what its deletion frees. Asking for extents is slow, so
    /// each partition is first sampled, and checked in full only if a sampled file is held.
    pub(in crate::engine) fn discount_files(&mut self, goal: &CleanupGoal, log_dir: &Path, logs: &mut [ListedSubDir]) {
        let visible_extents = HolderSearch::visible_extents(log_dir);
        let opened_per_log = MAX_OPENED.div_ceil(logs.len().max(1));
        let takes_segments = goal.takes_segments();
        for log in logs.iter_mut().filter(|log| !log.parsed_name.is_cluster_metadata()) {
            let dir = log_dir.join(&log.name);
            let find_holder = |file: &ListedEntry, extents: ExtentCheck| {
                self.search.find_listed(&dir, file, extents.min(visible_extents)).filter(|(_, bytes)| *bytes > 0)
            };
            let has_records = |file: &&ListedEntry| match PartitionFile::parse(&file.name) {
                PartitionFile::Deleted | PartitionFile::Cleaned { .. } => true,
                parsed => parsed.is_log() && (takes_segments || log.is_deleted_whole()),
            };
            let mut files = log.files();
            let extents_to_sample =
                |at: usize| if at < opened_per_log { ExtentCheck::First } else { ExtentCheck::None };
            let mut candidates = files.iter().filter(has_records).enumerate();
            if candidates.all(|(at, file)| find_holder(file, extents_to_sample(at)).is_none()) {
                continue;
            }
            let mut held = HeldInDir::default();
            for file in &mut files {
                let Some((holder, bytes)) = find_holder(file, ExtentCheck::All) else {
                    continue;
                };
                file.stat.allocated -= bytes;
                held.bytes += bytes;
                let parsed = PartitionFile::parse(&file.name);
                if let PartitionFile::Segment { offset, .. } = &parsed {
                    let segment = held.segments.entry(*offset).or_default();
                    segment.bytes += bytes;
                    segment.is_mostly_held |= parsed.is_log() && bytes > file.stat.allocated;
                }
                let (holder_bytes, _) = self.holders.entry(holder).or_insert_with(|| (0, dir.clone()));
                *holder_bytes += bytes;
            }
            *log = ListedSubDir::new(log.name.clone(), &files, log.listing_error.take());
            self.dirs.insert(dir, held);
        }
    }

    /// Lowers what each segment frees. If the goal is an amount of space, it also keeps the cleanup from deleting a
    /// mostly held segment that is still within retention, because that would lose records for no gain.
    pub(in crate::engine) fn discount_segments(&self, goal: &CleanupGoal, mut log: FreeableLog) -> FreeableLog {
        let Some(dir) = self.dirs.get(&log.log_dir.join(&log.dir_name)) else {
            return log;
        };
        for segment in &mut log.segments {
            segment.freed = segment.freed.saturating_sub(dir.segment(segment.base_offset).bytes);
        }
        // `has_list` means that the goal is an amount of space.
        if goal.has_list() {
            let frees_space = |segment: &FreeableSegment| !dir.segment(segment.base_offset).is_mostly_held;
            let deletable = log.segments.iter().take_while(|segment| segment.past_retention || frees_space(segment));
            // Held segments are worth deleting only to reach a later one that frees space.
            let last_useful = deletable.enumerate().filter(|(_, segment)| frees_space(segment)).last();
            let count = last_useful.map_or(0, |(at, _)| at + 1);
            log.segments.truncate(count);
        }
        log
    }

    pub(crate) fn discount_moves(&self, plan: &mut RecoveryPlan) {
        for dir in &mut plan.log_dirs {
            for log in &mut dir.partitions {
                if let Verdict::Move(relocation) = &mut log.verdict {
                    relocation.freed = relocation.freed.saturating_sub(self.bytes_in(&dir.path.join(&log.dir_name)));
                }
            }
        }
    }

    pub(in crate::engine) fn bytes_in(&self, dir: &Path) -> u64 {
        self.dirs.get(dir).map_or(0, |held| held.bytes)
    }

    /// Checks whether any file of a segment of a partition directory is held.
    pub(in crate::engine) fn has_held_segments(&self, dir: &Path) -> bool {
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
