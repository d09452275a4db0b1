//! Decides the number of worker threads, and how many of them may read from each volume.

use std::num::NonZeroUsize;
use std::sync::{Mutex, OnceLock, PoisonError};

use super::worker_pool::{Work, WorkerPool};
use crate::disk::Volume;

/// The maximum number of readers on a non-rotational device.
const MAX_PER_DEVICE: usize = 8;
/// The maximum default number of worker threads.
const MAX_THREADS: usize = 16;

/// The volumes of the log dirs, and how many readers each may have.
#[derive(Debug)]
pub(in crate::engine) struct Volumes {
    /// The index of each log dir's volume.
    of_dir: Vec<usize>,
    permits: Vec<usize>,
}

impl Volumes {
    /// Groups log dirs by volume. A log dir on an unknown volume forms its own group.
    pub(in crate::engine) fn of<'a>(dirs: impl Iterator<Item = Option<&'a Volume>>) -> Self {
        let mut devices: Vec<u64> = Vec::new();
        let mut volumes = Self { of_dir: Vec::new(), permits: Vec::new() };
        for (volume, unknown) in dirs.zip((0..u64::MAX).rev()) {
            let device = volume.map_or(unknown, |volume| volume.device);
            let known = devices.iter().position(|other| *other == device);
            volumes.of_dir.push(known.unwrap_or(devices.len()));
            if known.is_none() {
                devices.push(device);
                let is_rotational = volume.and_then(|volume| volume.rotational) == Some(true);
                let places = if is_rotational { 1 } else { cores().min(MAX_PER_DEVICE) };
                volumes.permits.push(places);
            }
        }
        volumes
    }

    /// Returns how many workers may read from a volume at once.
    pub(in crate::engine) fn permits(&self, volume: usize) -> usize {
        self.permits.get(volume).copied().unwrap_or(1)
    }

    /// Returns a work queue of partition indexes. `dirs_of_logs` has each partition's log dir index.
    pub(in crate::engine) fn worker_pool<S>(&self, dirs_of_logs: &[usize]) -> WorkerPool<usize, S> {
        let mut logs: Vec<Vec<usize>> = self.permits.iter().map(|_| Vec::new()).collect();
        for (log, dir) in dirs_of_logs.iter().enumerate() {
            let volume = self.of_dir.get(*dir).and_then(|volume| logs.get_mut(*volume));
            if let Some(volume) = volume {
                volume.push(log);
            }
        }
        WorkerPool::new(self.permits.iter().copied().zip(logs))
    }

    /// Calls `work` with each partition's index, in parallel. After a failure no new work starts, and the error with
    /// the lowest index is returned.
    pub(in crate::engine) fn for_each_log<E: Send>(
        &self,
        threads: Option<usize>,
        dirs_of_logs: &[usize],
        work: impl Fn(usize) -> Result<(), E> + Sync,
    ) -> Result<(), E> {
        let pool = self.worker_pool::<()>(dirs_of_logs);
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
        let threads = threads_or_default(threads.and_then(NonZeroUsize::new));
        std::thread::scope(|scope| {
            for _ in 0..threads.min(dirs_of_logs.len()) {
                scope.spawn(run_worker);
            }
        });
        let failure = failure.into_inner().unwrap_or_else(PoisonError::into_inner);
        failure.map_or(Ok(()), |(_, error)| Err(error))
    }
}

/// Returns the number of worker threads to use.
pub(in crate::engine) fn threads_or_default(threads: Option<NonZeroUsize>) -> usize {
    threads.map_or_else(|| cores().min(MAX_THREADS), NonZeroUsize::get)
}

fn cores() -> usize {
    // Cached, because each query reads the cgroup files.
    static CORES: OnceLock<usize> = OnceLock::new();
    *CORES.get_or_init(|| std::thread::available_parallelism().map_or(1, NonZeroUsize::get))
}
