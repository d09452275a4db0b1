//! Measures startup progress in bytes, from the server log and the read counters of the recovery threads.
//!
//! Neither source is enough alone. Kafka logs nothing inside a segment, and it reads slightly more than the size of its
//! segments. So each thread's position comes from its counter, clamped to the segment that the server log shows.

use crate::observe::server_log::{Boot, BootLog, BootPhase};
use crate::terms::{Offset, Order};

use super::cpu_sharing::last_end_ms;
use super::dir_meter::{DirMeter, MAX_THREADS};
use super::estimator::TimeEstimate;
use super::log_bytes::LogBytes;
use super::report::{BootProgress, BootSource};
use super::threads::ThreadReads;

/// The read counters of the recovery threads, sampled before and after the server log was read.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Reads {
    /// The earlier sample, in the order in which the threads started.
    pub before: Vec<ThreadReads>,
    /// The later sample, in the same order.
    pub after: Vec<ThreadReads>,
}

/// The progress of a partition that is being recovered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PartitionProgress {
    /// The bytes read so far. They never decrease.
    pub(super) bytes_done: u64,
    pub(super) bytes_total: u64,
    pub(super) segments: u64,
}

/// Measures the progress of one startup.
#[derive(Debug)]
pub(crate) struct BootMeter {
    dirs: Vec<DirMeter>,
    /// The number of entries of [`Boot::finished`] that were counted.
    counted: usize,
    /// Whether the thread counters gave the positions inside segments.
    by_threads: bool,
    /// The fraction of a core that the CPU quota allows, at most 1.
    core_share: f64,
}

impl BootMeter {
    /// Creates a meter for a startup that reads `logs`.
    pub(crate) fn new(logs: Vec<LogBytes>) -> Self {
        let mut dirs: Vec<DirMeter> = Vec::new();
        for log in logs {
            if let Some(dir) = dirs.iter_mut().find(|dir| dir.path == log.dir) {
                dir.add(log);
            } else {
                let mut dir = DirMeter::new(&log.dir);
                dir.add(log);
                dirs.push(dir);
            }
        }
        dirs.iter_mut().for_each(DirMeter::begin);
        Self { dirs, counted: 0, by_threads: false, core_share: 1.0 }
    }

    /// Sets the CPU quota in cores. Below one core, the JIT compiler makes proportionally less progress per byte read:
    /// at 22 % of a core, the warm-up of Kafka 4.4.0 lasted the whole startup.
    pub(super) fn under_quota(mut self, cores: Option<f64>) -> Self {
        self.core_share = cores.map_or(1.0, |cores| cores.min(1.0));
        self
    }

    /// Updates the progress at `now_ms`. `reads` is `None` if the thread counters are not readable.
    pub(crate) fn measure(&mut self, boot: &Boot, reads: Option<&Reads>, now_ms: i64) {
        for done in boot.finished.get(self.counted..).unwrap_or_default() {
            if let Some(dir) = self.dirs.iter_mut().find(|dir| dir.path == done.dir) {
                dir.finish(done);
            }
        }
        self.counted = boot.finished.len();
        for dir in &mut self.dirs {
            dir.apply_server_log(boot);
        }
        let reads = if boot.phase == BootPhase::Loading { reads } else { None };
        let threads = reads.and_then(|reads| Some((reads, self.threads(boot, reads.after.len())?)));
        self.by_threads = threads.is_some();
        let mut first = 0;
        for (index, dir) in self.dirs.iter_mut().enumerate() {
            let own = threads.as_ref().and_then(|(reads, counts)| {
                let count = *counts.get(index)?;
                let of = |reads: &[ThreadReads]| {
                    let own = reads.get(first..first + count)?;
                    Some(own.to_vec())
                };
                let own = (of(&reads.before)?, of(&reads.after)?);
                first += count;
                Some(own)
            });
            dir.place(boot, own.as_ref());
        }
        let warming = |cost: fn(&DirMeter) -> f64| self.dirs.iter().map(cost).sum::<f64>() * self.core_share;
        let all_cost = warming(DirMeter::cost_done);
        let all_left = warming(DirMeter::cost_left);
        for (index, dir) in self.dirs.iter_mut().enumerate() {
            let own = threads.as_ref().and_then(|(reads, counts)| {
                let first: usize = counts.iter().take(index).sum();
                reads.after.get(first..first + counts.get(index)?)
            });
            let has_begun = boot.phase >= BootPhase::Loading;
            dir.update_estimate(has_begun.then_some(now_ms), all_cost, all_left, own);
        }
        let shares: Option<Vec<_>> = self.dirs.iter().map(DirMeter::share).collect();
        if let Some(end) = shares.as_deref().and_then(last_end_ms) {
            for left in self.dirs.iter_mut().filter_map(|dir| dir.progress.left.as_mut()) {
                left.likely_ms = left.likely_ms.min(end);
                left.least_ms = left.least_ms.min(end);
            }
        }
    }

    /// Returns the source of the last byte positions: the thread counters, or else `told_by`.
    pub(super) fn bytes_source(&self, told_by: BootSource) -> BootSource {
        if self.by_threads { BootSource::Threads } else { told_by }
    }

    /// Returns the combined progress of all log dirs. The time left is that of the slowest.
    pub(crate) fn progress(&self) -> BootProgress {
        let mut all = BootProgress::default();
        let mut left: Option<Option<TimeEstimate>> = None;
        for dir in &self.dirs {
            let progress = dir.progress;
            all.bytes_done += progress.bytes_done;
            all.bytes_total += progress.bytes_total;
            if let Some(rate) = progress.bytes_per_s
                && dir.is_busy()
            {
                all.bytes_per_s = Some(all.bytes_per_s.unwrap_or(0) + rate);
            }
            left = Some(match (left, progress.left) {
                (None, left) => left,
                (Some(Some(one)), Some(other)) => Some(TimeEstimate {
                    least_ms: one.least_ms.max(other.least_ms),
                    likely_ms: one.likely_ms.max(other.likely_ms),
                    most_ms: one.most_ms.max(other.most_ms),
                }),
                _ => None,
            });
        }
        all.left = left.flatten();
        let mut busy = self.dirs.iter().filter(|dir| dir.is_busy()).peekable();
        all.on_processor = busy.peek().is_some() && busy.all(|dir| dir.progress.on_processor);
        all
    }

    /// Returns the progress of the log dir at `path`.
    pub(crate) fn dir(&self, path: &str) -> Option<BootProgress> {
        let dir = self.dirs.iter().find(|dir| dir.path == path)?;
        Some(dir.progress)
    }

    /// Returns the log dirs whose files were listed, with their partition counts.
    pub(super) fn seen(&self) -> impl Iterator<Item = (&str, u64)> {
        let dirs = self.dirs.iter();
        dirs.map(|dir| (dir.path.as_str(), dir.logs.len() as u64))
    }

    /// Returns whether the log dir at `dir` has a partition dir of this name.
    pub(super) fn knows(&self, dir: &str, name: &str) -> bool {
        let mut dirs = self.dirs.iter();
        dirs.any(|known| known.path == dir && known.by_name.contains_key(name))
    }

    /// Returns the size that a segment had before the startup, in bytes.
    pub(super) fn segment_bytes(&self, dir: &str, name: &str, base_offset: Offset) -> Option<u64> {
        let dir = self.dirs.iter().find(|known| known.path == dir)?;
        let log = dir.logs.get(*dir.by_name.get(name)?)?;
        let mut segments = log.segments.iter();
        let found = segments.find(|segment| segment.base_offset == base_offset)?;
        Some(found.bytes)
    }

    /// Returns the progress of the partition `name`, which is being recovered.
    pub(super) fn partition_progress(&self, work: &BootLog, name: &str) -> Option<PartitionProgress> {
        let dir = self.dirs.iter().find(|dir| dir.path == work.dir)?;
        let at = dir.by_name.get(name)?;
        let log = dir.logs.get(*at)?;
        Some(PartitionProgress {
            bytes_done: dir.in_progress.get(at).copied().unwrap_or(0),
            bytes_total: log.bytes(),
            segments: log.segments.len() as u64,
        })
    }

    /// Returns the number of recovery threads of each log dir, in the meter's order.
    ///
    /// Kafka starts the threads dir by dir, one per partition up to `num.recovery.threads.per.data.dir`. While some
    /// have not started, this assumes the smallest setting that fits the server log. It is `None` if no setting fits.
    fn threads(&self, boot: &Boot, found: usize) -> Option<Vec<usize>> {
        // The meter's dirs must be in the order in which Kafka logged them, which is also the order of their threads.
        let logged = boot.dirs.iter().map(|dir| dir.path.as_str());
        let known = self.dirs.iter().take(boot.dirs.len());
        if !logged.eq(known.map(|dir| dir.path.as_str())) {
            return None;
        }
        let counts_of = |setting: usize| {
            let mut left = found;
            let counts = boot.dirs.iter().map(|dir| {
                let logs = usize::try_from(dir.logs).unwrap_or(usize::MAX);
                let count = logs.min(setting).min(left);
                left -= count;
                count
            });
            let counts: Vec<usize> = counts.collect();
            (left == 0).then_some(counts)
        };
        let fits = |counts: &Vec<usize>| {
            let mut both = counts.iter().zip(&self.dirs);
            both.all(|(count, dir)| *count >= dir.min_threads())
        };
        let mut settings = (1..=MAX_THREADS).filter_map(counts_of);
        let smallest = settings.next()?;
        if fits(&smallest) {
            return Some(smallest);
        }
        settings.find(fits).or(Some(smallest))
    }

    /// Sorts the log dirs into the order in which Kafka logged them.
    pub(super) fn order(&mut self, boot: &Boot) {
        for dir in &boot.dirs {
            if !self.dirs.iter().any(|known| known.path == dir.path) {
                self.dirs.push(DirMeter::new(&dir.path));
            }
        }
        let place = |path: &str| boot.dirs.iter().position(|dir| dir.path == path);
        self.dirs.order_by_key(|dir| place(&dir.path).unwrap_or(usize::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::boot::log_bytes::SegmentBytes;
    use crate::observe::server_log::{Boots, LogReader};
    use crate::terms::Offset;

    const MB: u64 = 1 << 20;

    fn log(dir: &str, name: &str, segments: &[(i64, u64)]) -> LogBytes {
        LogBytes {
            dir: dir.to_owned(),
            name: name.to_owned(),
            segments: segments
                .iter()
                .map(|(base, mb)| SegmentBytes { base_offset: Offset(*base), bytes: mb * MB, passes: 1 })
                .collect(),
            reads_per_byte: None,
        }
    }

    /// A startup that is fed line by line and measured each second.
    struct Simulation {
        meter: BootMeter,
        boots: Boots,
        reader: LogReader,
        ms: i64,
    }

    impl Simulation {
        fn of(logs: Vec<LogBytes>) -> Self {
            Self { meter: BootMeter::new(logs), boots: Boots::default(), reader: LogReader::new(), ms: 0 }
        }

        fn feed(&mut self, text: &str) {
            let line = format!("[2026-11-30 07:51:11,146] INFO {text} (x)\n");
            let boots = &mut self.boots;
            self.reader.feed(line.as_bytes(), |event| boots.take(event));
        }

        fn begin(&mut self, dir: &str, log: &str, base: i64) {
            self.feed(&format!(
                "[LogLoader partition={log}, dir={dir}] Recovering unflushed segment {base}. 0 recovered for {log}."
            ));
        }

        fn wrote(&mut self, log: &str, offset: i64) {
            self.feed(&format!(
                "[ProducerStateManager partition={log}] Wrote producer snapshot at offset {offset} with 1 producer ids in 1 ms."
            ));
        }

        fn load(&mut self, dir: &str, log: &str, stray: &str, done: (u64, u64)) {
            let (topic, partition) = log.rsplit_once('-').unwrap();
            self.feed(&format!(
                "Completed load of Log(dir={dir}/{log}{stray}, topic={topic}, partition={partition}, highWatermark=0, \
                 lastStableOffset=0, logStartOffset=0, logEndOffset=99) with 2 segments, local-log-start-offset 0 and \
                 log-end-offset 99 in 9ms ({}/{} completed in {dir})",
                done.0, done.1
            ));
        }

        /// Measures one second later. `reads` is in MB, by thread.
        fn at(&mut self, reads: &[u64]) -> BootProgress {
            let reads: Vec<ThreadReads> =
                reads.iter().map(|mb| ThreadReads { bytes: mb * MB, ..ThreadReads::default() }).collect();
            let reads = Reads { before: reads.clone(), after: reads };
            self.ms += 1000;
            let boot = self.boots.last().unwrap();
            self.meter.order(boot);
            self.meter.measure(boot, Some(&reads), self.ms);
            self.meter.progress()
        }
    }

    const UNCLEAN: &str = "since no clean shutdown file was found";

    #[test]
    fn counters_refine_the_server_log_and_progress_never_decreases() {
        let mut startup = Simulation::of(vec![log("/d", "a-0", &[(0, 100), (50, 100)]), log("/d", "b-0", &[(0, 10)])]);
        startup.feed(&format!("Recovering 2 logs from /d {UNCLEAN}"));
        startup.begin("/d", "a-0", 0);
        assert!(startup.at(&[1]).bytes_done <= MB);
        let half = startup.at(&[51]);
        assert!((48 * MB..=51 * MB).contains(&half.bytes_done), "{half:?}");
        assert_eq!(half.bytes_total, 210 * MB);
        let rate = half.bytes_per_s.unwrap();
        assert!((48 * MB..=51 * MB).contains(&rate), "{rate}");
        // Progress never exceeds the current segment, whatever else the thread reads.
        assert_eq!(startup.at(&[151]).bytes_done, 100 * MB);
        startup.wrote("a-0", 50);
        let next = startup.at(&[152]).bytes_done;
        assert!((100 * MB..=152 * MB).contains(&next));
        startup.load("/d", "a-0", ".0123456789abcdef0123456789abcdef-stray", (1, 2));
        assert_eq!(startup.at(&[201]).bytes_done, 200 * MB);
        startup.feed("Loaded 2 logs in 5000ms (unclean log dirs = [/d])");
        let end = startup.at(&[]);
        assert_eq!(end.bytes_done, end.bytes_total);
    }

    #[test]
    fn threads_are_assigned_to_log_dirs_by_start_order() {
        let mut startup = Simulation::of(vec![
            log("/2", "b-0", &[(0, 100)]),
            log("/1", "a-0", &[(0, 100)]),
            log("/1", "a-1", &[(0, 100)]),
        ]);
        startup.feed(&format!("Recovering 2 logs from /1 {UNCLEAN}"));
        startup.feed(&format!("Recovering 1 logs from /2 {UNCLEAN}"));
        startup.begin("/1", "a-0", 0);
        startup.begin("/1", "a-1", 0);
        startup.begin("/2", "b-0", 0);
        // Two for /1, one for /2.
        startup.at(&[20, 30, 70]);
        let one = startup.meter.dir("/1").unwrap().bytes_done / MB;
        let two = startup.meter.dir("/2").unwrap().bytes_done / MB;
        assert!((49..=50).contains(&one) && (69..=70).contains(&two), "{one} {two}");
    }

    #[test]
    fn finishing_a_partition_keeps_the_other_thread_s_progress() {
        let mut startup = Simulation::of(vec![
            log("/d", "a-0", &[(0, 1000)]),
            log("/d", "b-0", &[(0, 100)]),
            log("/d", "c-0", &[(0, 100)]),
        ]);
        startup.feed(&format!("Recovering 3 logs from /d {UNCLEAN}"));
        startup.begin("/d", "a-0", 0);
        startup.begin("/d", "b-0", 0);
        let before = startup.at(&[400, 90]).bytes_done;
        startup.load("/d", "b-0", "", (1, 3));
        startup.begin("/d", "c-0", 0);
        let after = startup.at(&[450, 120]).bytes_done;
        assert!(before > 480 * MB && after > 560 * MB, "{before} {after}");
        let work = startup.boots.last().unwrap().working["a-0"].clone();
        let in_work = startup.meter.partition_progress(&work, "a-0").unwrap();
        assert!((440 * MB..=450 * MB).contains(&in_work.bytes_done));
    }

    #[test]
    fn the_broker_s_own_ratio_is_learned() {
        // Tiny batches: 1.10 bytes are read for a byte.
        let logs = (0..20).map(|at| log("/d", &format!("a-{at}"), &[(0, 100)]));
        let mut startup = Simulation::of(logs.collect());
        startup.feed(&format!("Recovering 20 logs from /d {UNCLEAN}"));
        for at in 0..10 {
            let name = format!("a-{at}");
            startup.begin("/d", &name, 0);
            startup.at(&[at * 110 + 55]);
            startup.load("/d", &name, "", (at + 1, 20));
            startup.at(&[(at + 1) * 110]);
        }
        startup.begin("/d", "a-10", 0);
        let done = startup.at(&[1100 + 55]).bytes_done / MB;
        assert!((1045..=1055).contains(&done), "{done}");
    }

    #[test]
    fn a_clean_dir_is_not_read() {
        let mut startup = Simulation::of(vec![log("/d", "a-0", &[(0, 100)])]);
        startup.feed("Skipping recovery of 1 logs from /d since clean shutdown file was found");
        let progress = startup.at(&[1]);
        assert_eq!((progress.bytes_done, progress.bytes_total), (0, 0));
    }

    #[test]
    fn a_cpu_quota_prolongs_the_warm_up() {
        let left_ms = |cores| {
            let mut startup = Simulation::of(vec![log("/a", "t-0", &[(0, 6000)])]);
            startup.meter = startup.meter.under_quota(cores);
            startup.feed("Loading logs from log dirs ArrayBuffer(/a)");
            startup.feed("Recovering 1 logs from /a since no clean shutdown file was found");
            startup.begin("/a", "t-0", 0);
            for second in 0..20 {
                startup.at(&[second * 60]);
            }
            startup.meter.progress().left.unwrap().likely_ms
        };
        assert_eq!(left_ms(Some(4.0)), left_ms(None));
        let quota = left_ms(Some(0.22));
        let free = left_ms(None);
        assert!(quota * 4 < free * 3, "{quota} {free}");
    }
}
