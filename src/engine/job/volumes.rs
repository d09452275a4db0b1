//! Decides the number of worker threads, and how many of them may read from each volume.

use std::num::NonZeroUsize;
use std::panic::resume_unwind;
use std::sync::{Mutex, PoisonError};

use super::worker_pool::{Work, WorkerPool};
use crate::disk::{MAX_WAITING, Volume, cores, run_workers};

/// The default number of long reads on a device that does not rotate: one for each core, within these bounds. Each holds
/// the indexes of its segment in memory.
const MIN_PER_DEVICE: usize = 4;
const MAX_PER_DEVICE: usize = 8;
/// The default limit on the threads of all volumes.
const MAX_THREADS: usize = 2 * MAX_WAITING;

/// How much a task reads. Each volume has a queue for either kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum Reads {
    /// The disk's throughput sets its time.
    Long,
    /// The disk's latency sets its time.
    Small,
}

impl Reads {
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
        tasks: impl Iterator<Item = (usize, Reads)>,
    ) -> WorkerPool<usize, S> {
        let small = self.permits.iter().map(|_| self.threads.unwrap_or(MAX_WAITING));
        let mut queues: Vec<_> =
            self.permits.iter().copied().chain(small).map(|permits| (permits, Vec::new())).collect();
        for (number, (dir, reads)) in tasks.enumerate() {
            let first = if reads == Reads::Small { self.permits.len() } else { 0 };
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

    /// Calls `work`, which makes only small reads, with each partition's index in parallel. After a failure no new work
    /// starts, and the error with the lowest index is returned.
    pub(in crate::engine) fn for_each_log<E: Send>(
        &self,
        dirs_of_logs: &[usize],
        work: impl Fn(usize) -> Result<(), E> + Sync,
    ) -> Result<(), E> {
        let pool = self.worker_pool::<()>(dirs_of_logs.iter().map(|dir| (*dir, Reads::Small)));
        let failure: Mutex<Option<(usize, E)>> = Mutex::new(None);
        let run_worker = || {
            while let Some((task, _permit)) = pool.next() {
                let Work::Log(number) = task else { continue };
                if let Err(error) = work(number) {
                    pool.stop();
                    let mut failure = failure.lock().unwrap_or_else(PoisonError::into_inner);
                    if failure.as_ref().is_none_or(|(other, _)| number < *other) {
                        *failure = Some((number, error));
                    }
                }
            }
        };
        self.run(&pool, &run_worker).unwrap_or_else(|panic| resume_unwind(panic));
        let failure = failure.into_inner().unwrap_or_else(PoisonError::into_inner);
        failure.map_or(Ok(()), |(_, error)| Err(error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rotating_disk_has_one_long_read_and_many_small_ones() {
        let here = Volume::of(std::path::Path::new(".")).unwrap();
        for (rotational, threads, expected) in
            [(true, 0, [1, 32]), (true, 20, [1, 20]), (false, 20, [20, 20]), (false, 1, [1, 1])]
        {
            let volume = Volume { rotational: Some(rotational), ..here.clone() };
            let volumes = Volumes::of([Some(&volume); 2].into_iter(), NonZeroUsize::new(threads));
            let permits = |reads| volumes.worker_pool::<()>((0..100).map(|task| (task % 2, reads))).permits();
            assert_eq!([Reads::Long, Reads::Small].map(permits), expected);
        }
    }
}
