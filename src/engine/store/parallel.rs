//! Maps a slice on all cores. Serializing, parsing and hashing a large plan on one core would delay its first step.

use std::panic::resume_unwind;

use crate::disk::cpu_thread_count;

/// The number of partitions that are hashed as one chunk. Changing it changes every plan's hash.
pub(super) const PARTITIONS_PER_CHUNK: usize = 128;

/// Applies `work` to each item in parallel and returns the results in order.
pub(in crate::engine) fn parallel_map<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let run_worker = |share: &[T]| share.iter().map(&work).collect::<Vec<R>>();
    let mut shares = items.chunks(items.len().div_ceil(cpu_thread_count()).max(1));
    let own_share = shares.next().unwrap_or_default();
    std::thread::scope(|scope| {
        let workers: Vec<_> = shares.map(|share| scope.spawn(move || run_worker(share))).collect();
        let mut results = run_worker(own_share);
        for worker in workers {
            results.extend(worker.join().unwrap_or_else(|panic| resume_unwind(panic)));
        }
        results
    })
}
