//! A parallel map over chunks of a plan's partitions. `plan_file` uses it to serialize, parse and hash a plan, which
//! would otherwise delay the first step of a large plan.

use std::panic::resume_unwind;

use crate::disk::cores;

/// The number of partitions that are hashed as one chunk. Changing it changes every plan's hash.
pub(super) const LOGS_PER_PIECE: usize = 128;

/// Applies `work` to each piece in parallel and returns the results in order.
pub(in crate::engine) fn parallel_map<T: Sync, R: Send>(pieces: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let run_worker = |share: &[T]| share.iter().map(&work).collect::<Vec<R>>();
    let mut shares = pieces.chunks(pieces.len().div_ceil(cores()).max(1));
    let own = shares.next().unwrap_or_default();
    std::thread::scope(|scope| {
        let others: Vec<_> = shares.map(|share| scope.spawn(move || run_worker(share))).collect();
        let mut made = run_worker(own);
        for other in others {
            made.extend(other.join().unwrap_or_else(|panic| resume_unwind(panic)));
        }
        made
    })
}
