//! Distributes partitions and segment scans over worker threads.
//!
//! [`Volumes`] decides the number of threads, and how many of them may read from each volume. Each queue has a fixed
//! number of permits, so that a spinning disk has only one long read. One worker, the *driver*, processes a partition
//! from start to end, and queues the segments that it will need next for idle workers to scan.

use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroUsize;
use std::panic::resume_unwind;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use crate::disk::{MAX_WAITING, Volume, cores, run_workers};
use crate::engine::lock;

/// The default number of long reads on a device that does not rotate: one for each core, within these bounds. Each holds
/// the indexes of its segment in memory.
const MIN_PER_DEVICE: usize = 4;
const MAX_PER_DEVICE: usize = 8;
/// The default limit on the threads of all volumes.
const MAX_THREADS: usize = 2 * MAX_WAITING;

/// The queues that the workers share. `L` is a partition to drive, and `S` is a segment scan that a driver queued.
#[derive(Debug)]
pub(in crate::engine) struct WorkerPool<L, S> {
    state: Mutex<PoolState<L, S>>,
    changed: Condvar,
}

#[derive(Debug)]
struct PoolState<L, S> {
    volumes: Vec<VolumeQueue<L, S>>,
    drivers: usize,
    /// The number of waiting threads. It saves a system call when there is no thread to wake.
    waiting: usize,
    stopped: bool,
}

#[derive(Debug)]
struct VolumeQueue<L, S> {
    permits: usize,
    taken: usize,
    logs: VecDeque<L>,
    scans: VecDeque<S>,
}

#[derive(Debug)]
pub(in crate::engine) enum WorkerTask<L, S> {
    /// Process one partition from start to end.
    Log(L),
    /// Scan a segment of another worker's partition.
    Scan(S),
}

/// The right to read from a volume. Dropping it releases the permit.
#[derive(Debug)]
pub(in crate::engine) struct Permit<'a, L, S> {
    pool: &'a WorkerPool<L, S>,
    volume: usize,
    drives: bool,
}

impl<L, S> WorkerPool<L, S> {
    /// Creates the queues from each volume's number of permits and its partitions in order.
    pub(in crate::engine) fn new(volumes: impl IntoIterator<Item = (usize, Vec<L>)>) -> Self {
        let queue = |(permits, logs): (usize, Vec<L>)| VolumeQueue {
            permits: permits.max(1),
            taken: 0,
            logs: logs.into(),
            scans: VecDeque::new(),
        };
        let volumes = volumes.into_iter().map(queue).collect();
        let state = PoolState { volumes, drivers: 0, waiting: 0, stopped: false };
        Self { state: Mutex::new(state), changed: Condvar::new() }
    }

    /// Returns how many workers the queued partitions can keep busy.
    fn permits(&self) -> usize {
        self.lock().volumes.iter().filter(|queue| !queue.logs.is_empty()).map(|queue| queue.permits).sum()
    }

    /// Waits for a task. Returns `None` once all work is done or [`Self::stop`] was called.
    pub(in crate::engine) fn next(&self) -> Option<(WorkerTask<L, S>, Permit<'_, L, S>)> {
        let mut state = self.lock();
        loop {
            if state.stopped {
                return None;
            }
            if let Some((work, volume)) = state.pick() {
                let drives = matches!(work, WorkerTask::Log(_));
                state.drivers += usize::from(drives);
                return Some((work, Permit { pool: self, volume, drives }));
            }
            if state.is_done() {
                return None;
            }
            state = self.wait(state);
        }
    }

    /// Stops handing out tasks. Running tasks finish.
    pub(in crate::engine) fn stop(&self) {
        let mut state = self.lock();
        state.stopped = true;
        self.wake(state);
    }

    /// Queues a scan for idle workers.
    pub(in crate::engine) fn queue_scan(&self, volume: usize, scan: S) {
        let mut state = self.lock();
        if let Some(queue) = state.volumes.get_mut(volume) {
            queue.scans.push_back(scan);
        }
        self.wake(state);
    }

    /// Removes and returns the first queued scan that matches `wanted`.
    pub(in crate::engine) fn dequeue_scan(&self, volume: usize, wanted: impl Fn(&S) -> bool) -> Option<S> {
        let mut state = self.lock();
        let scans = &mut state.volumes.get_mut(volume)?.scans;
        let place = scans.iter().position(wanted)?;
        scans.remove(place)
    }

    /// Waits until `ready` returns a value. It is called again after every notification.
    pub(in crate::engine) fn wait_for<R>(&self, mut ready: impl FnMut() -> Option<R>) -> R {
        let mut state = self.lock();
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
        self.wake(self.lock());
    }

    fn wake(&self, state: MutexGuard<'_, PoolState<L, S>>) {
        let someone_waits = state.waiting > 0;
        drop(state);
        if someone_waits {
            self.changed.notify_all();
        }
    }

    fn lock(&self) -> MutexGuard<'_, PoolState<L, S>> {
        lock(&self.state)
    }

    fn wait<'a>(&self, mut state: MutexGuard<'a, PoolState<L, S>>) -> MutexGuard<'a, PoolState<L, S>> {
        state.waiting += 1;
        let mut state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        state.waiting -= 1;
        state
    }
}

impl<L, S> PoolState<L, S> {
    /// Picks a task from the volume with the fewest readers. Scans come first, so that few partitions are open at once.
    fn pick(&mut self) -> Option<(WorkerTask<L, S>, usize)> {
        let (volume, queue) = self
            .volumes
            .iter_mut()
            .enumerate()
            .filter(|(_, queue)| queue.taken < queue.permits)
            .filter(|(_, queue)| !(queue.logs.is_empty() && queue.scans.is_empty()))
            .min_by_key(|(_, queue)| queue.taken)?;
        let scan = queue.scans.pop_front().map(WorkerTask::Scan);
        let work = scan.or_else(|| queue.logs.pop_front().map(WorkerTask::Log))?;
        queue.taken += 1;
        Some((work, volume))
    }

    fn is_done(&self) -> bool {
        let empty = |queue: &VolumeQueue<L, S>| queue.logs.is_empty() && queue.scans.is_empty();
        self.drivers == 0 && self.volumes.iter().all(empty)
    }
}

impl<L, S> Permit<'_, L, S> {
    pub(in crate::engine) fn volume(&self) -> usize {
        self.volume
    }
}

impl<L, S> Drop for Permit<'_, L, S> {
    fn drop(&mut self) {
        let mut state = self.pool.lock();
        if let Some(queue) = state.volumes.get_mut(self.volume) {
            queue.taken -= 1;
        }
        state.drivers -= usize::from(self.drives);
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
    pub(in crate::engine) fn of(bytes: u64) -> Self {
        if bytes > 1 << 20 { Self::Long } else { Self::Small }
    }
}

/// The volumes of the log dirs, and how many readers each may have.
#[derive(Debug)]
pub(in crate::engine) struct Volumes {
    /// The index of each log dir's volume.
    of_dir: Vec<usize>,
    /// The number of long reads on each volume.
    permits: Vec<usize>,
    /// The number of threads that the operator has chosen.
    threads: Option<usize>,
}

impl Volumes {
    /// Groups log dirs by volume. A log dir on an unknown volume forms its own group.
    pub(in crate::engine) fn of<'a>(
        dirs: impl Iterator<Item = Option<&'a Volume>>,
        threads: Option<NonZeroUsize>,
    ) -> Self {
        let mut devices: Vec<u64> = Vec::new();
        let mut volumes = Self { of_dir: Vec::new(), permits: Vec::new(), threads: threads.map(NonZeroUsize::get) };
        let parallel = volumes.threads.unwrap_or_else(|| cores().clamp(MIN_PER_DEVICE, MAX_PER_DEVICE));
        for (volume, unknown) in dirs.zip((0..u64::MAX).rev()) {
            let device = volume.map_or(unknown, |volume| volume.device);
            let known = devices.iter().position(|other| *other == device);
            volumes.of_dir.push(known.unwrap_or(devices.len()));
            if known.is_none() {
                devices.push(device);
                let is_rotational = volume.and_then(|volume| volume.rotational) == Some(true);
                volumes.permits.push(if is_rotational { 1 } else { parallel });
            }
        }
        volumes
    }

    /// Returns how many segments of a partition in this queue other workers may read ahead.
    pub(in crate::engine) fn ahead(&self, queue: usize) -> usize {
        self.permits.get(queue).filter(|readers| **readers > 1).map_or(0, |readers| 2 * readers)
    }

    /// Returns the work queues of the indexes of `tasks`, each of which has the index of its log dir.
    pub(in crate::engine) fn worker_pool<S>(
        &self,
        tasks: impl Iterator<Item = (usize, ReadSize)>,
    ) -> WorkerPool<usize, S> {
        let small = self.permits.iter().map(|_| self.threads.unwrap_or(MAX_WAITING));
        let mut queues: Vec<_> =
            self.permits.iter().copied().chain(small).map(|permits| (permits, Vec::new())).collect();
        for (number, (dir, reads)) in tasks.enumerate() {
            let first = if reads == ReadSize::Small { self.permits.len() } else { 0 };
            if let Some((_, queue)) = self.of_dir.get(dir).and_then(|volume| queues.get_mut(first + volume)) {
                queue.push(number);
            }
        }
        for (permits, queue) in queues.iter_mut().skip(self.permits.len()) {
            *permits = queue.len().min(*permits);
        }
        WorkerPool::new(queues)
    }

    /// Calls `work` on as many threads as the tasks of `pool` have use for.
    pub(in crate::engine) fn run<S>(
        &self,
        pool: &WorkerPool<usize, S>,
        work: &(dyn Fn() + Sync),
    ) -> std::thread::Result<()> {
        run_workers(self.threads.unwrap_or_else(cores), pool.permits().min(self.threads.unwrap_or(MAX_THREADS)), work)
    }

    /// Calls `work`, which makes only small reads, for all `logs` in parallel, and returns the results in order. Each
    /// log comes with the index of its log dir. After a failure no new work starts, and the first error is returned.
    pub(in crate::engine) fn map_logs<T: Sync, R: Send, E: Send>(
        &self,
        logs: &[(usize, T)],
        work: impl Fn(usize, &T) -> Result<R, E> + Sync,
    ) -> Result<Vec<R>, E> {
        let pool = self.worker_pool::<()>(logs.iter().map(|(dir, _)| (*dir, ReadSize::Small)));
        let results = Mutex::new(BTreeMap::new());
        let run_worker = || {
            while let Some((task, _permit)) = pool.next() {
                let WorkerTask::Log(number) = task else { continue };
                let Some((dir, log)) = logs.get(number) else { continue };
                let result = work(*dir, log);
                if result.is_err() {
                    pool.stop();
                }
                lock(&results).insert(number, result);
            }
        };
        self.run(&pool, &run_worker).unwrap_or_else(|panic| resume_unwind(panic));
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
                    while let Some((work, place)) = pool.next() {
                        let volume = place.volume();
                        let now = reading[volume].fetch_add(1, Ordering::SeqCst) + 1;
                        assert!(now <= [1, 3][volume]);
                        most.fetch_max(now, Ordering::SeqCst);
                        std::thread::yield_now();
                        if let WorkerTask::Log(_) = work {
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
                    while let Some((work, place)) = pool.next() {
                        match work {
                            WorkerTask::Log(_) => {
                                for scan in 1..=10 {
                                    pool.queue_scan(place.volume(), scan);
                                }
                                for scan in 1..=10 {
                                    if pool.dequeue_scan(place.volume(), |s| *s == scan).is_some() {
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
        assert!(pool.next().is_none());
    }

    #[test]
    fn a_rotating_disk_has_one_long_read_and_many_small_ones() {
        let here = Volume::of(std::path::Path::new(".")).unwrap();
        for (rotational, threads, expected) in
            [(true, 0, [1, 32]), (true, 20, [1, 20]), (false, 20, [20, 20]), (false, 1, [1, 1])]
        {
            let volume = Volume { rotational: Some(rotational), ..here.clone() };
            let volumes = Volumes::of([Some(&volume); 2].into_iter(), NonZeroUsize::new(threads));
            let permits = |reads| volumes.worker_pool::<()>((0..100).map(|task| (task % 2, reads))).permits();
            assert_eq!([ReadSize::Long, ReadSize::Small].map(permits), expected);
        }
    }
}
