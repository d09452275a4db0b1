//! Infers startup progress when the server log cannot be read.
//!
//! The evidence is that recovery threads start and end, segments are opened, snapshots are written and a port opens. It
//! is turned into the events that the server log would give, so the rest of the code needs no special case.
//!
//! These events are one poll late and do not show truncations. Positions inside a segment come from the thread
//! counters. If those are not readable, only whole segments count.
//!
//! A partition's progress is inferred from its files, and from whether Kafka has opened it. During recovery, Kafka
//! deletes the snapshots after the first segment that it reads, and writes one at the end of each segment. While it
//! reads a segment other than the last, that segment's index has its full preallocated size. The last index entry and
//! the descriptor's position are useless: both point to the end from the start.

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::log_bytes::{PartitionToRecover, SegmentToRecover};
use super::open_files::{OpenFileTracker, listening_inodes};
use super::threads::ProcessIdentity;
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::observe::server_log::{LineTime, LoggedStartups, StartupEvent, TimedEvent};
use crate::terms::{Offset, Timestamp};

/// The number of polls between two checks of the files. One more is added per `PARTITIONS_PER_POLL` partitions, because
/// the cost of a check grows with them.
const POLLS_PER_CHECK: usize = 2;
const PARTITIONS_PER_POLL: usize = 1000;

/// The preallocated size of an index (`segment.index.bytes`).
const PREALLOCATED_INDEX_BYTES: u64 = 10 << 20;
/// A dir that changed this recently may change again without a new mtime.
const RECENT_CHANGE_MS: i64 = 2000;

/// Infers the progress of one startup from its threads, files and sockets.
#[derive(Debug)]
pub(crate) struct InferredStartup {
    process: ProcessIdentity,
    began_ms: i64,
    partitions: InferredPartitions,
    open_files: OpenFileTracker,
    ports: Vec<u16>,
    /// The inodes of other processes' sockets on `ports`: those that were listening before the broker began to load.
    foreign_sockets: Vec<u64>,
    /// The reason why the server log is unavailable, as a clause.
    pub(super) no_log_reason: String,
    phase: InferredPhase,
    polls_since_check: usize,
    /// Whether segments were open at the last poll although no recovery thread was seen.
    saw_open_segments: bool,
    pub(super) last_event_at: Option<Timestamp>,
    /// The time at which loading was first seen.
    loading_since: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum InferredPhase {
    Unseen,
    Starting,
    Loading,
    Loaded,
    Up,
}

impl InferredStartup {
    /// `dirs` are in the order of the broker's settings. The broker will listen for clients on `ports`.
    pub(crate) fn new(process: ProcessIdentity, dirs: Vec<DirToLoad>, ports: Vec<u16>, no_log_reason: String) -> Self {
        let began_ms = process.began_ms(Path::new("/proc")).unwrap_or(0);
        Self {
            process,
            began_ms,
            partitions: InferredPartitions::new(dirs, began_ms / 1000),
            open_files: OpenFileTracker::default(),
            ports,
            foreign_sockets: Vec::new(),
            no_log_reason,
            phase: InferredPhase::Unseen,
            polls_since_check: 0,
            saw_open_segments: false,
            last_event_at: None,
            loading_since: Timestamp(began_ms),
        }
    }

    /// Polls the running process. `threads` is the number of live recovery threads.
    pub(super) fn poll(&mut self, startups: &mut LoggedStartups, threads: usize, now: Timestamp) {
        let mut events = Vec::new();
        if self.phase == InferredPhase::Unseen {
            startups.add_event(TimedEvent { time: LineTime(self.began_ms), event: StartupEvent::ProcessStarted });
            self.phase = InferredPhase::Starting;
        }
        match self.phase {
            InferredPhase::Unseen | InferredPhase::Up => {}
            InferredPhase::Starting => self.poll_for_loading(threads, now, &mut events),
            InferredPhase::Loading if threads == 0 => self.end_load(now, &mut events),
            InferredPhase::Loading => self.poll_partitions(threads, now, &mut events),
            InferredPhase::Loaded => {
                let sees_sockets = self.poll_open_segments().is_some();
                if self.has_open_port(sees_sockets) {
                    self.phase = InferredPhase::Up;
                    events.push(StartupEvent::Started);
                }
            }
        }
        if !events.is_empty() {
            self.last_event_at = Some(now);
        }
        let time = LineTime(now.0);
        for event in events {
            startups.add_event(TimedEvent { time, event });
        }
    }

    /// Checks whether loading has begun, which recovery threads show. If segments or a client port are open without
    /// such threads, loading has already ended.
    fn poll_for_loading(&mut self, threads: usize, now: Timestamp, events: &mut Vec<StartupEvent>) {
        self.polls_since_check += 1;
        if threads > 0 {
            self.phase = InferredPhase::Loading;
            self.loading_since = now;
            self.partitions.announce_dirs(events);
            self.polls_since_check = POLLS_PER_CHECK;
            return self.poll_partitions(threads, now, events);
        }
        let opened = self.poll_open_segments();
        let sees_sockets = opened.is_some();
        let has_open_segments = opened.is_some_and(|opened| self.partitions.owns_any(&opened));
        if has_open_segments && !self.saw_open_segments {
            // A thread may have started since the threads were counted. Check once more, and report the open segments
            // again then.
            self.saw_open_segments = true;
            self.open_files = OpenFileTracker::default();
        } else if has_open_segments || self.has_open_port(sees_sockets) {
            self.partitions.announce_dirs(events);
            self.end_load(now, events);
        } else {
            // Loading has not begun, so whatever listens on the ports now is another process.
            self.foreign_sockets = listening_inodes(Path::new("/proc"), self.process.pid, &self.ports);
        }
    }

    fn poll_partitions(&mut self, threads: usize, now: Timestamp, events: &mut Vec<StartupEvent>) {
        self.polls_since_check += 1;
        if self.polls_since_check <= POLLS_PER_CHECK + self.partitions.unfinished_count() / PARTITIONS_PER_POLL {
            return;
        }
        self.polls_since_check = 0;
        let opened = self.poll_open_segments();
        self.partitions.poll(opened.as_deref(), threads, now, events);
    }

    fn end_load(&mut self, now: Timestamp, events: &mut Vec<StartupEvent>) {
        self.phase = InferredPhase::Loaded;
        let took_ms = now.0.saturating_sub(self.loading_since.0).max(0).unsigned_abs();
        events.push(StartupEvent::LogsLoaded { logs: self.partitions.logs.len() as u64, took_ms });
    }

    /// Returns the segments opened since the last poll; `None` if the descriptors are not readable.
    fn poll_open_segments(&mut self) -> Option<Vec<PathBuf>> {
        self.open_files.poll(Path::new("/proc"), self.process.pid).ok()
    }

    /// Returns whether a client port is open, by the descriptors of the last poll. Opening it is the last step of a
    /// startup.
    fn has_open_port(&self, sees_sockets: bool) -> bool {
        let sockets = listening_inodes(Path::new("/proc"), self.process.pid, &self.ports);
        if sees_sockets {
            return sockets.iter().any(|inode| self.open_files.has_socket(*inode));
        }
        sockets.iter().any(|inode| !self.foreign_sockets.contains(inode))
    }
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct DirToLoad {
    /// Its path, as the broker names it.
    pub path: String,
    /// The path by which krescue can open it.
    pub local_path: PathBuf,
    pub is_clean: bool,
    pub logs: Vec<PartitionToRecover>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum InferredState {
    Waiting,
    /// Being recovered. The number is its position in the start order.
    InProgress(usize),
    Done,
}

#[derive(Debug)]
struct InferredPartition {
    /// Its log dir, as an index into `InferredPartitions::dirs`.
    dir: usize,
    local_path: PathBuf,
    log: PartitionToRecover,
    state: InferredState,
    is_opened: bool,
    segments_done: usize,
    /// The dir's mtime when it was last listed.
    listed_mtime: Option<(i64, i64)>,
}

#[derive(Debug)]
struct InferredDir {
    /// The log dir. Its partitions were moved from here to `InferredPartitions::logs`.
    loaded: DirToLoad,
    /// The number of its finished partitions, and of all.
    done: u64,
    total: u64,
}

#[derive(Debug)]
struct InferredPartitions {
    dirs: Vec<InferredDir>,
    logs: Vec<InferredPartition>,
    by_name: HashMap<String, Vec<usize>>,
    /// The start time of the process in Unix seconds. Older files are from an earlier run.
    began_s: i64,
    begun_count: usize,
}

impl InferredPartitions {
    fn new(loaded_dirs: Vec<DirToLoad>, began_s: i64) -> Self {
        let mut dirs = Vec::new();
        let mut logs = Vec::new();
        let mut by_name: HashMap<String, Vec<usize>> = HashMap::new();
        for mut loaded in loaded_dirs {
            let total = loaded.logs.len() as u64;
            for log in std::mem::take(&mut loaded.logs) {
                by_name.entry(log.name.clone()).or_default().push(logs.len());
                logs.push(InferredPartition {
                    dir: dirs.len(),
                    local_path: loaded.local_path.join(&log.name),
                    log,
                    state: InferredState::Waiting,
                    is_opened: false,
                    segments_done: 0,
                    listed_mtime: None,
                });
            }
            dirs.push(InferredDir { loaded, done: 0, total });
        }
        Self { dirs, logs, by_name, began_s, begun_count: 0 }
    }

    fn unfinished_count(&self) -> usize {
        let left: u64 = self.dirs.iter().map(|dir| dir.total - dir.done).sum();
        usize::try_from(left).unwrap_or(usize::MAX)
    }

    fn announce_dirs(&self, events: &mut Vec<StartupEvent>) {
        events.push(StartupEvent::LoadingLogs);
        for InferredDir { loaded, total, .. } in &self.dirs {
            let dir = loaded.path.clone();
            events.push(match *total {
                0 => StartupEvent::DirEmpty { dir },
                logs if loaded.is_clean => StartupEvent::DirClean { dir, logs },
                logs => StartupEvent::DirUnclean { dir, logs },
            });
        }
    }

    fn owns_any(&self, opened: &[PathBuf]) -> bool {
        opened.iter().any(|segment| self.partition_index(segment).is_some())
    }

    /// Returns the partition of a segment, given the path that the process sees.
    fn partition_index(&self, segment: &Path) -> Option<usize> {
        let dir = segment.parent()?;
        let found = self.by_name.get(dir.file_name()?.to_str()?)?;
        let log_dir = dir.parent()?;
        let is_in_log_dir = |at: &&usize| {
            let dir = self.logs.get(**at).and_then(|log| self.dirs.get(log.dir));
            dir.is_some_and(|dir| Path::new(&dir.loaded.path) == log_dir || dir.loaded.local_path == log_dir)
        };
        // A name that only one log dir has needs no matching path.
        let only = if found.len() == 1 { found.first() } else { None };
        found.iter().find(is_in_log_dir).or(only).copied()
    }

    /// Emits the events since the last poll. `opened` lists the segments opened since then, or is `None` if the
    /// descriptors are not readable.
    fn poll(&mut self, opened: Option<&[PathBuf]>, threads: usize, now: Timestamp, events: &mut Vec<StartupEvent>) {
        for segment in opened.unwrap_or_default() {
            if let Some(log) = self.partition_index(segment).and_then(|at| self.logs.get_mut(at)) {
                log.is_opened = true;
            }
        }
        let mut begun = Vec::new();
        for at in 0..self.logs.len() {
            let Some(log) = self.logs.get_mut(at).filter(|log| log.state != InferredState::Done) else {
                continue;
            };
            let done_before = log.segments_done;
            log.poll(self.began_s, now);
            if log.state != InferredState::Waiting {
                log.emit_segments(done_before, events);
                self.finish_if_read(at, events);
            } else if log.is_opened || log.segments_done > 0 || (opened.is_none() && log.is_being_read()) {
                begun.push(at);
            }
        }
        // Finished partitions come first, so that their threads are free for the new ones.
        for at in begun {
            self.begin_partition(at, events);
            self.finish_if_read(at, events);
        }
        self.finish_oldest_beyond_threads(threads, events);
    }

    fn begin_partition(&mut self, at: usize, events: &mut Vec<StartupEvent>) {
        let Some(log) = self.logs.get_mut(at) else { return };
        self.begun_count += 1;
        log.state = InferredState::InProgress(self.begun_count);
        if let (Some(first), Some(dir)) = (log.log.segments.first(), self.dirs.get(log.dir)) {
            events.push(StartupEvent::SegmentBegun {
                log: log.log.name.clone(),
                dir: dir.loaded.path.clone(),
                base_offset: first.base_offset,
                of: Some((0, log.log.segments.len() as u64)),
            });
            log.emit_segments(0, events);
        }
    }

    fn finish_if_read(&mut self, at: usize, events: &mut Vec<StartupEvent>) {
        if self.logs.get(at).is_some_and(|log| log.segments_done == log.log.segments.len()) {
            self.finish(at, events);
        }
    }

    fn finish(&mut self, at: usize, events: &mut Vec<StartupEvent>) {
        let Some(log) = self.logs.get_mut(at) else { return };
        let Some(dir) = self.dirs.get_mut(log.dir) else { return };
        log.state = InferredState::Done;
        dir.done += 1;
        let name = log.log.name.clone();
        events.push(StartupEvent::LogDone { dir: dir.loaded.path.clone(), name, done: dir.done, total: dir.total });
    }

    /// Finishes the oldest partitions if more are in progress than there are threads. Such a partition wrote no new
    /// snapshot: its last segment was emptied, or the snapshot already existed.
    fn finish_oldest_beyond_threads(&mut self, threads: usize, events: &mut Vec<StartupEvent>) {
        let logs = self.logs.iter().enumerate();
        let in_progress = logs.filter_map(|(at, log)| match log.state {
            InferredState::InProgress(order) => Some((order, at)),
            _ => None,
        });
        let in_progress: BTreeMap<usize, usize> = in_progress.collect();
        let excess = in_progress.len().saturating_sub(threads.max(1));
        for at in in_progress.values().take(excess) {
            self.finish(*at, events);
        }
    }
}

impl InferredPartition {
    /// Updates `segments_done` from the newest producer snapshot, if the partition dir has changed. A segment is done
    /// once there is a snapshot at its end.
    fn poll(&mut self, began_s: i64, now: Timestamp) {
        if self.log.bytes() == 0 {
            self.segments_done = self.log.segments.len();
            return;
        }
        let Ok(meta) = fs::metadata(&self.local_path) else {
            return;
        };
        let mtime = (meta.mtime(), meta.mtime_nsec());
        if self.listed_mtime == Some(mtime) || meta.mtime() < began_s {
            return;
        }
        let may_change_unseen = now.0 - meta.mtime() * 1000 <= RECENT_CHANGE_MS;
        self.listed_mtime = if may_change_unseen { None } else { Some(mtime) };
        if let Some(newest) = self.newest_snapshot(began_s) {
            let next = self.log.segments.iter().skip(1).map(|next| Some(next.base_offset));
            let ends = next.chain([None]).zip(&self.log.segments);
            let is_done = |(end, segment): &(Option<Offset>, &SegmentToRecover)| {
                end.map_or(newest > segment.base_offset, |end| newest >= end)
            };
            let done = ends.filter(is_done).count();
            self.segments_done = self.segments_done.max(done);
        }
    }

    /// Returns the offset of the newest snapshot that this startup wrote after the first segment.
    fn newest_snapshot(&self, began_s: i64) -> Option<Offset> {
        let first = self.log.segments.first()?.base_offset;
        let entries = fs::read_dir(&self.local_path).ok()?.flatten();
        let written = entries.filter_map(|entry| match PartitionFile::parse(entry.file_name().to_str()?) {
            PartitionFile::Segment { offset, kind: FileKind::Snapshot } if offset > first => {
                (entry.metadata().ok()?.mtime() >= began_s).then_some(offset)
            }
            _ => None,
        });
        written.max()
    }

    /// Returns whether the current segment's index is preallocated, which shows that it is being read. The last segment
    /// is excluded, because its index always is.
    fn is_being_read(&self) -> bool {
        let Some((_, others)) = self.log.segments.split_last() else {
            return false;
        };
        let Some(segment) = others.get(self.segments_done) else {
            return false;
        };
        let index = segment_file_name(segment.base_offset, FileKind::Index);
        fs::metadata(self.local_path.join(index)).is_ok_and(|meta| meta.len() == PREALLOCATED_INDEX_BYTES)
    }

    /// Emits an event for each segment finished after the first `already_reported`.
    fn emit_segments(&self, already_reported: usize, events: &mut Vec<StartupEvent>) {
        let segments = self.log.segments.get(already_reported + 1..).unwrap_or_default();
        for next in segments.iter().take(self.segments_done - already_reported) {
            events.push(StartupEvent::SnapshotWritten { log: self.log.name.clone(), offset: next.base_offset });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;
    use crate::observe::startup::log_bytes::SegmentToRecover;

    /// A log dir with the files of a startup.
    struct Dir {
        tmp: tempfile::TempDir,
        partitions: InferredPartitions,
        began: SystemTime,
    }

    impl Dir {
        fn of(logs: &[(&str, &[(i64, u64)])]) -> Self {
            let tmp = tempfile::tempdir().unwrap();
            let logs = logs.iter().map(|(name, segments)| {
                fs::create_dir(tmp.path().join(name)).unwrap();
                PartitionToRecover {
                    dir: "/d".to_owned(),
                    name: (*name).to_owned(),
                    segments: segments
                        .iter()
                        .map(|(base, bytes)| SegmentToRecover { base_offset: Offset(*base), bytes: *bytes, passes: 1 })
                        .collect(),
                    reads_per_byte: None,
                }
            });
            let dir = DirToLoad {
                path: "/d".to_owned(),
                local_path: tmp.path().to_owned(),
                is_clean: false,
                logs: logs.collect(),
            };
            let began = fs::metadata(tmp.path()).unwrap().modified().unwrap();
            let since = began.duration_since(SystemTime::UNIX_EPOCH).unwrap();
            let partitions = InferredPartitions::new(vec![dir], i64::try_from(since.as_secs()).unwrap());
            Self { tmp, partitions, began }
        }

        fn write(&self, file: &str, len: u64) {
            let file = fs::File::create(self.tmp.path().join(file)).unwrap();
            file.set_len(len).unwrap();
        }

        /// Returns the events of one poll, each as a label and a number.
        fn poll(&mut self, opened: Option<&[&str]>, threads: usize) -> Vec<String> {
            let opened: Option<Vec<PathBuf>> = opened.map(|names| names.iter().map(PathBuf::from).collect());
            let mut events = Vec::new();
            let partitions = &mut self.partitions;
            partitions.poll(opened.as_deref(), threads, Timestamp(0), &mut events);
            let labels = events.into_iter().map(|event| match event {
                StartupEvent::SegmentBegun { log, of, .. } => format!("{log} of {}", of.unwrap().1),
                StartupEvent::SnapshotWritten { log, offset } => format!("{log} at {}", offset.0),
                StartupEvent::LogDone { name, done, .. } => format!("{name} done {done}"),
                event => panic!("{event:?}"),
            });
            labels.collect()
        }
    }

    const INDEX: &str = "a-0/00000000000000000005.index";

    #[test]
    fn snapshots_and_index_sizes_show_progress_without_a_process() {
        let mut dir = Dir::of(&[("a-0", &[(5, 10), (9, 10), (20, 10)]), ("b-0", &[(0, 10)])]);
        dir.write(INDEX, 800);
        // A snapshot of the previous run, which Kafka has not deleted yet.
        let old = "a-0/00000000000000000009.snapshot";
        dir.write(old, 1);
        let before = dir.began - std::time::Duration::from_mins(1);
        let file = fs::File::options().write(true).open(dir.tmp.path().join(old));
        file.unwrap().set_modified(before).unwrap();
        assert!(dir.poll(None, 1).is_empty());
        fs::remove_file(dir.tmp.path().join(old)).unwrap();
        dir.write(INDEX, PREALLOCATED_INDEX_BYTES);
        assert_eq!(dir.poll(None, 1), ["a-0 of 3"]);
        dir.write(INDEX, 800);
        dir.write(old, 1);
        assert_eq!(dir.poll(None, 1), ["a-0 at 9"]);
        assert!(dir.poll(None, 1).is_empty());
        // Two segments and another partition finish between two polls.
        dir.write("a-0/00000000000000000020.snapshot", 1);
        dir.write("a-0/00000000000000000031.snapshot", 1);
        dir.write("b-0/00000000000000000001.snapshot", 1);
        let labels = ["a-0 at 20", "a-0 done 1", "b-0 of 1", "b-0 done 2"];
        assert_eq!(dir.poll(None, 1), labels);
        assert_eq!(dir.partitions.unfinished_count(), 0);
    }

    #[test]
    fn an_open_partition_is_in_progress_or_done() {
        let mut dir = Dir::of(&[("a-0", &[(0, 10)]), ("b-0", &[]), ("c-0", &[(0, 7)])]);
        let a = "/d/a-0/00000000000000000000.log";
        assert_eq!(dir.poll(Some(&[a]), 1), ["a-0 of 1"]);
        // This partition has nothing to read.
        let b = "/d/b-0/00000000000000000000.log";
        assert_eq!(dir.poll(Some(&[b]), 2), ["b-0 done 1"]);
        // A thread recovers one partition at a time, so the other is done although it wrote no snapshot.
        let c = "/d/c-0/00000000000000000000.log";
        assert_eq!(dir.poll(Some(&[c]), 1), ["c-0 of 1", "a-0 done 2"]);
        assert!(dir.partitions.owns_any(&[PathBuf::from("/elsewhere/c-0/1.log")]));
        assert!(!dir.partitions.owns_any(&[PathBuf::from("/d/__cluster_metadata-0/1.log")]));
    }
}
