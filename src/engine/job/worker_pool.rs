//! Distributes partitions and segment scans over worker threads.
//!
//! [`VolumeScheduler`] gives each volume two queues, one for long reads and one for small ones, and decides the number
//! of threads. Each queue has a fixed number of permits, so that a spinning disk has only one long read at a time. One
//! worker, the *driver*, processes a partition from start to end, and queues the segments that it will need next for
//! idle workers to scan.

use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroUsize;
use std::panic::resume_unwind;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use crate::disk::{MAX_PARALLEL_READS, Volume, cpu_thread_count, run_workers};
use crate::engine::lock;

/// The default number of long reads on a device that does not rotate: one per core, within these bounds. Each holds
/// the indexes of its segment in memory.
const MIN_LONG_READS: usize = 4;
const MAX_LONG_READS: usize = 8;
/// The default limit on all threads together. One volume may have `MAX_PARALLEL_READS` small reads at once.
const MAX_THREADS: usize = 2 * MAX_PARALLEL_READS;
const MAX_SMALL_READ_BYTES: u64 = 1 << 20;

/// The queues that the workers share. `L` is a partition to drive, and `S` is a segment scan that a driver queued.
#[derive(Debug)]
pub(in crate::engine) struct WorkerPool<L, S> {
    state: Mutex<PoolState<L, S>>,
    changed: Condvar,
}

#[derive(Debug)]
struct PoolState<L, S> {
    queues: Vec<VolumeQueue<L, S>>,
    /// The workers that are driving a partition, and so may still queue scans.
    drivers: usize,
    /// Counting these saves a system call when there is no thread to wake.
    waiting_threads: usize,
    is_stopped: bool,
}

#[derive(Debug)]
struct VolumeQueue<L, S> {
    permits: usize,
    permits_taken: usize,
    partitions: VecDeque<L>,
    scans: VecDeque<S>,
}

impl<L, S> VolumeQueue<L, S> {
    fn is_empty(&self) -> bool {
        self.partitions.is_empty() && self.scans.is_empty()
    }
}

#[derive(Debug)]
pub(in crate::engine) enum WorkerTask<L, S> {
    /// Process one partition from start to end.
    Partition(L),
    /// Scan a segment of another worker's partition.
    Scan(S),
}

/// The right to read from a volume. Dropping it releases the permit.
#[derive(Debug)]
pub(in crate::engine) struct Permit<'a, L, S> {
    pool: &'a WorkerPool<L, S>,
    queue_index: usize,
    is_driver: bool,
}

impl<L, S> WorkerPool<L, S> {
    /// Creates the queues from each one's number of permits and its partitions in order.
    pub(in crate::engine) fn new(queues: impl IntoIterator<Item = (usize, Vec<L>)>) -> Self {
        let queue = |(permits, partitions): (usize, Vec<L>)| VolumeQueue {
            permits: permits.max(1),
            permits_taken: 0,
            partitions: partitions.into(),
            scans: VecDeque::new(),
        };
        let queues = queues.into_iter().map(queue).collect();
        let state = PoolState { queues, drivers: 0, waiting_threads: 0, is_stopped: false };
        Self { state: Mutex::new(state), changed: Condvar::new() }
    }

    /// Returns how many workers the queued partitions can keep busy.
    fn useful_workers(&self) -> usize {
        lock(&self.state).queues.iter().filter(|queue| !queue.partitions.is_empty()).map(|queue| queue.permits).sum()
    }

    /// Waits for a task. Returns `None` once all work is done or [`Self::stop`] was called.
    pub(in crate::engine) fn next_task(&self) -> Option<(WorkerTask<L, S>, Permit<'_, L, S>)> {
        let mut state = lock(&self.state);
        loop {
            if state.is_stopped {
                return None;
            }
            if let Some((task, queue_index)) = state.take_task() {
                let is_driver = matches!(task, WorkerTask::Partition(_));
                state.drivers += usize::from(is_driver);
                return Some((task, Permit { pool: self, queue_index, is_driver }));
            }
            if state.is_done() {
                return None;
            }
            state = self.wait(state);
        }
    }

    /// Stops handing out tasks. Running tasks finish.
    pub(in crate::engine) fn stop(&self) {
        let mut state = lock(&self.state);
        state.is_stopped = true;
        self.wake(state);
    }

    pub(in crate::engine) fn queue_scan(&self, queue_index: usize, scan: S) {
        let mut state = lock(&self.state);
        if let Some(queue) = state.queues.get_mut(queue_index) {
            queue.scans.push_back(scan);
        }
        self.wake(state);
    }

    /// Removes and returns the first queued scan for which `is_match` is true.
    pub(in crate::engine) fn dequeue_scan(&self, queue_index: usize, is_match: impl Fn(&S) -> bool) -> Option<S> {
        let mut state = lock(&self.state);
        let scans = &mut state.queues.get_mut(queue_index)?.scans;
        let position = scans.iter().position(is_match)?;
        scans.remove(position)
    }

    /// Waits until `ready` returns a value. It is called again after every notification.
    pub(in crate::engine) fn wait_for<R>(&self, mut ready: impl FnMut() -> Option<R>) -> R {
        let mut state = lock(&self.state);
        loop {
            if let Some(result) = ready() {
                return result;
            }
            state = self.wait(state);
        }
    }

    /// Wakes the drivers that wait for a scan result.
    pub(in crate::engine) fn notify(&self) {
        // Taking the lock prevents a lost wakeup between a driver's check and its wait.
        self.wake(lock(&self.state));
    }

    fn wake(&self, state: MutexGuard<'_, PoolState<L, S>>) {
        let someone_waits = state.waiting_threads > 0;
        drop(state);
        if someone_waits {
            self.changed.notify_all();
        }
    }

    fn wait<'a>(&self, mut state: MutexGuard<'a, PoolState<L, S>>) -> MutexGuard<'a, PoolState<L, S>> {
        state.waiting_threads += 1;
        let mut state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        state.waiting_threads -= 1;
        state
    }
}

impl<L, S> PoolState<L, S> {
    /// Takes a task and a permit from the queue with the fewest readers, and returns the task with that queue's index.
    /// Scans come first, so that few partitions are open at once.
    fn take_task(&mut self) -> Option<(WorkerTask<L, S>, usize)> {
        let queues = self.queues.iter_mut().enumerate();
        let ready = queues.filter(|(_, queue)| queue.permits_taken < queue.permits && !queue.is_empty());
        let (queue_index, queue) = ready.min_by_key(|(_, queue)| queue.permits_taken)?;
        let scan = queue.scans.pop_front().map(WorkerTask::Scan);
        let task = scan.or_else(|| queue.partitions.pop_front().map(WorkerTask::Partition))?;
        queue.permits_taken += 1;
        Some((task, queue_index))
    }

    fn is_done(&self) -> bool {
        self.drivers == 0 && self.queues.iter().all(VolumeQueue::is_empty)
    }
}

impl<L, S> Permit<'_, L, S> {
    pub(in crate::engine) fn queue_index(&self) -> usize {
        self.queue_index
    }
}

impl<L, S> Drop for Permit<'_, L, S> {
    fn drop(&mut self) {
        let mut state = lock(&self.pool.state);
        if let Some(queue) = state.queues.get_mut(self.queue_index) {
            queue.permits_taken -= 1;
        }
        state.drivers -= usize::from(self.is_driver);
        self.pool.wake(state);
    }
}

/// How much a task reads. Each volume has a queue for either kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum ReadSize {
    /// The disk's throughput sets its time.
    Long,
    /// The disk's latency sets its time.
    Small,
}

impl ReadSize {
    pub(in crate::engine) fn from_bytes(bytes: u64) -> Self {
        if bytes > MAX_SMALL_READ_BYTES { Self::Long } else { Self::Small }
    }
}

/// The volumes of the log dirs, and how many readers each may have.
#[derive(Debug)]
pub(in crate::engine) struct VolumeScheduler {
    volume_of_dir: Vec<usize>,
    /// The number of long reads that each volume may have at once.
    long_permits: Vec<usize>,
    /// The number of threads that the operator has chosen.
    threads: Option<usize>,
}

impl VolumeScheduler {
    /// Groups log dirs by volume. A log dir on an unknown volume forms its own group.
    pub(in crate::engine) fn new<'a>(
        dirs: impl Iterator<Item = Option<&'a Volume>>,
        threads: Option<NonZeroUsize>,
    ) -> Self {
        let threads = threads.map(NonZeroUsize::get);
        let solid_state_permits = threads.unwrap_or_else(|| cpu_thread_count().clamp(MIN_LONG_READS, MAX_LONG_READS));
        let mut volumes = Self { volume_of_dir: Vec::new(), long_permits: Vec::new(), threads };
        let mut devices: Vec<u64> = Vec::new();
        for (volume, made_up_device) in dirs.zip((0..u64::MAX).rev()) {
            let device = volume.map_or(made_up_device, |volume| volume.device);
            let existing_index = devices.iter().position(|other| *other == device);
            volumes.volume_of_dir.push(existing_index.unwrap_or(devices.len()));
            if existing_index.is_none() {
                devices.push(device);
                let is_rotational = volume.and_then(|volume| volume.rotational) == Some(true);
                volumes.long_permits.push(if is_rotational { 1 } else { solid_state_permits });
            }
        }
        volumes
    }

    /// Returns how many segments of a partition in this queue other workers may read ahead: two for each reader.
    pub(in crate::engine) fn read_ahead_segments(&self, queue_index: usize) -> usize {
        // Nothing is read ahead in a queue of small reads (it is not in `long_permits`) or on a spinning disk.
        let readers = self.long_permits.get(queue_index).copied().unwrap_or(0);
        if readers > 1 { 2 * readers } else { 0 }
    }

    /// Returns a pool that hands out the indexes of `tasks`. Each task has the index of its log dir and its read size.
    pub(in crate::engine) fn worker_pool<S>(
        &self,
        tasks: impl Iterator<Item = (usize, ReadSize)>,
    ) -> WorkerPool<usize, S> {
        // The long queues of all volumes come first, then the small ones in the same order.
        let first_small_queue = self.long_permits.len();
        let small_permits = self.long_permits.iter().map(|_| self.threads.unwrap_or(MAX_PARALLEL_READS));
        let permits = self.long_permits.iter().copied().chain(small_permits);
        let mut queues: Vec<_> = permits.map(|permits| (permits, Vec::new())).collect();
        for (task_index, (dir_index, size)) in tasks.enumerate() {
            let first = if size == ReadSize::Small { first_small_queue } else { 0 };
            if let Some((_, queue)) = self.volume_of_dir.get(dir_index).and_then(|at| queues.get_mut(first + at)) {
                queue.push(task_index);
            }
        }
        // A small task has no segments to share, so more workers than tasks would be idle.
        for (permits, queue) in queues.iter_mut().skip(first_small_queue) {
            *permits = queue.len().min(*permits);
        }
        WorkerPool::new(queues)
    }

    /// Calls `work` on one thread per core. If those wait for a disk, it adds as many as `pool` can keep busy. The
    /// operator's number of threads replaces both the number of cores and `MAX_THREADS`.
    pub(in crate::engine) fn run_threads<S>(
        &self,
        pool: &WorkerPool<usize, S>,
        work: &(dyn Fn() + Sync),
    ) -> std::thread::Result<()> {
        let max_threads = pool.useful_workers().min(self.threads.unwrap_or(MAX_THREADS));
        run_workers(self.threads.unwrap_or_else(cpu_thread_count), max_threads, work)
    }

    /// Calls `work`, which makes only small reads, for all `logs` in parallel, and returns the results in order. Each
    /// log comes with the index of its log dir. After a failure no new work starts, and the first error is returned.
    pub(in crate::engine) fn map_partitions<T: Sync, R: Send, E: Send>(
        &self,
        logs: &[(usize, T)],
        work: impl Fn(usize, &T) -> Result<R, E> + Sync,
    ) -> Result<Vec<R>, E> {
        let pool = self.worker_pool::<()>(logs.iter().map(|(dir_index, _)| (*dir_index, ReadSize::Small)));
        let results = Mutex::new(BTreeMap::new());
        let run_worker = || {
            while let Some((task, _permit)) = pool.next_task() {
                let WorkerTask::Partition(task_index) = task else { continue };
                let Some((dir_index, log)) = logs.get(task_index) else { continue };
                let result = work(*dir_index, log);
                if result.is_err() {
                    pool.stop();
                }
                lock(&results).insert(task_index, result);
            }
        };
        self.run_threads(&pool, &run_worker).unwrap_or_else(|panic| resume_unwind(panic));
        results.into_inner().unwrap_or_else(PoisonError::into_inner).into_values().collect()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[test]
    fn readers_never_exceed_the_permits_and_all_partitions_are_processed() {
        let pool: WorkerPool<usize, usize> = WorkerPool::new([(1, (0..20).collect()), (3, (100..150).collect())]);
        let reading = [AtomicUsize::new(0), AtomicUsize::new(0)];
        let most = AtomicUsize::new(0);
        let driven = AtomicUsize::new(0);
        std::thread::scope(|scope| {
            for _ in 0..6 {
                scope.spawn(|| {
                    while let Some((work, place)) = pool.next_task() {
                        let volume = place.queue_index();
                        let now = reading[volume].fetch_add(1, Ordering::SeqCst) + 1;
                        assert!(now <= [1, 3][volume]);
                        most.fetch_max(now, Ordering::SeqCst);
                        std::thread::yield_now();
                        if let WorkerTask::Partition(_) = work {
                            driven.fetch_add(1, Ordering::SeqCst);
                        }
                        reading[volume].fetch_sub(1, Ordering::SeqCst);
                    }
                });
            }
        });
        assert_eq!(driven.load(Ordering::SeqCst), 70);
    }

    #[test]
    fn queued_scans_are_run_by_other_workers_or_dequeued() {
        let pool: WorkerPool<usize, usize> = WorkerPool::new([(2, vec![0])]);
        let scanned = AtomicUsize::new(0);
        std::thread::scope(|scope| {
            for _ in 0..2 {
                scope.spawn(|| {
                    while let Some((work, place)) = pool.next_task() {
                        match work {
                            WorkerTask::Partition(_) => {
                                for scan in 1..=10 {
                                    pool.queue_scan(place.queue_index(), scan);
                                }
                                for scan in 1..=10 {
                                    if pool.dequeue_scan(place.queue_index(), |s| *s == scan).is_some() {
                                        scanned.fetch_add(1, Ordering::SeqCst);
                                    }
                                }
                                pool.wait_for(|| (scanned.load(Ordering::SeqCst) == 10).then_some(()));
                            }
                            WorkerTask::Scan(_) => {
                                scanned.fetch_add(1, Ordering::SeqCst);
                                pool.notify();
                            }
                        }
                    }
                });
            }
        });
        assert_eq!(scanned.load(Ordering::SeqCst), 10);
    }

    #[test]
    fn a_stopped_pool_hands_out_no_new_work() {
        let pool: WorkerPool<usize, usize> = WorkerPool::new([(1, vec![1, 2, 3])]);
        pool.stop();
        assert!(pool.next_task().is_none());
    }

    #[test]
    fn a_rotating_disk_has_one_long_read_and_many_small_ones() {
        let here = Volume::of(std::path::Path::new(".")).unwrap();
        for (rotational, threads, expected) in
            [(true, 0, [1, 32]), (true, 20, [1, 20]), (false, 20, [20, 20]), (false, 1, [1, 1])]
        {
            let volume = Volume { rotational: Some(rotational), ..here.clone() };
            let volumes = VolumeScheduler::new([Some(&volume); 2].into_iter(), NonZeroUsize::new(threads));
            let permits = |reads| volumes.worker_pool::<()>((0..100).map(|task| (task % 2, reads))).useful_workers();
            assert_eq!([ReadSize::Long, ReadSize::Small].map(permits), expected);
        }
    }
}
