//! Passes over all logs of a plan, on every core: an apply waits for four of them before its first step.

use std::panic::resume_unwind;

use crate::engine::job::volumes::threads_or_default;

/// Logs that are written, read and hashed as one piece; the hash of a plan depends on it.
pub(super) const LOGS_PER_PIECE: usize = 128;

/// Returns what `work` makes of each piece, in their order.
pub(super) fn side_by_side<T: Sync, R: Send>(
    pieces: &[T],
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let work_off = |share: &[T]| share.iter().map(&work).collect::<Vec<R>>();
    let mut shares = pieces.chunks(pieces.len().div_ceil(threads_or_default(None)).max(1));
    let own = shares.next().unwrap_or_default();
    std::thread::scope(|scope| {
        let others: Vec<_> = shares
            .map(|share| scope.spawn(move || work_off(share)))
            .collect();
        let mut made = work_off(own);
        for other in others {
            made.extend(other.join().unwrap_or_else(|panic| resume_unwind(panic)));
        }
        made
    })
}
