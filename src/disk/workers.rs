//! Runs work on one thread for each core, and on many more once it waits for a disk.
//!
//! A disk serves many small reads at once, and a thread that waits needs no CPU. On cached files, the same threads
//! would only cost memory and contend for locks.

use std::num::NonZeroUsize;
use std::panic::resume_unwind;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;

/// How many listings and small reads are kept under way on one volume.
pub(crate) const MAX_PARALLEL_READS: usize = 32;
/// More busy threads than this make no command faster.
const MAX_CORES: usize = 16;
/// The pause between two checks for waits doubles from the first of these values to the second.
const FIRST_PAUSE: Duration = Duration::from_millis(1);
const MAX_PAUSE: Duration = Duration::from_millis(16);

/// Returns the number of threads for work that does not wait for a disk.
pub(crate) fn cpu_thread_count() -> usize {
    // Cached, because each query reads the cgroup files.
    static CORES: OnceLock<usize> = OnceLock::new();
    *CORES.get_or_init(|| thread::available_parallelism().map_or(1, NonZeroUsize::get).min(MAX_CORES))
}

/// Gives the allocator's free pages back to the kernel. Call it after freeing much of what other threads allocated.
pub(crate) fn release_free_memory() {
    mimalloc::collect(true);
}

#[derive(Default)]
struct ProcessUsage {
    blocks_read: nix::libc::c_long,
    waits: nix::libc::c_long,
    cpu: Duration,
}

impl ProcessUsage {
    fn now() -> Self {
        let usage = getrusage(UsageWho::RUSAGE_SELF).map(|usage| Self {
            blocks_read: usage.block_reads(),
            waits: usage.voluntary_context_switches(),
            cpu: Duration::from_micros((usage.user_time() + usage.system_time()).num_microseconds().unsigned_abs()),
        });
        usage.unwrap_or_default()
    }

    /// Checks whether the threads have waited for a disk during the last `pause`: they read blocks, or they slept and
    /// used under a quarter of a core, as on a network file system. The `+ 1` leaves out the caller's own sleep.
    fn has_waited_since(&self, earlier: &Self, pause: Duration) -> bool {
        let is_idle = pause == MAX_PAUSE && self.cpu.saturating_sub(earlier.cpu) < pause / 4;
        let has_slept = self.waits > earlier.waits + 1;
        self.blocks_read > earlier.blocks_read || (is_idle && has_slept)
    }
}

/// Calls `work` on `initial_threads`, and adds threads up to `max_threads` once they wait for a disk. `work` must take
/// tasks from a shared queue, and return when that is empty. No thread is added after one has returned.
pub(crate) fn run_workers(initial_threads: usize, max_threads: usize, work: &(dyn Fn() + Sync)) -> thread::Result<()> {
    let (done_sender, done_receiver) = mpsc::channel();
    thread::scope(|scope| {
        let spawn = |done_sender: mpsc::Sender<()>| {
            thread::Builder::new().spawn_scoped(scope, move || {
                work();
                let _ = done_sender.send(());
            })
        };
        let mut earlier = ProcessUsage::now();
        let mut pause = FIRST_PAUSE;
        let mut workers: Vec<_> =
            (0..initial_threads.min(max_threads)).map_while(|_| spawn(done_sender.clone()).ok()).collect();
        if workers.is_empty() {
            work();
        }
        while workers.len() < max_threads
            && workers.iter().any(|worker| !worker.is_finished())
            && done_receiver.recv_timeout(pause) == Err(RecvTimeoutError::Timeout)
        {
            let now = ProcessUsage::now();
            if now.has_waited_since(&earlier, pause) {
                // If no more threads can be started, the existing ones do all the work.
                workers.extend((workers.len()..max_threads).map_while(|_| spawn(done_sender.clone()).ok()));
                break;
            }
            earlier = now;
            pause = MAX_PAUSE.min(2 * pause);
        }
        // Every thread is joined before the first panic is returned, or else the scope itself would panic.
        workers.into_iter().map(thread::ScopedJoinHandle::join).collect::<Vec<_>>().into_iter().collect()
    })
}

/// Applies `work`, which makes only small reads, to each item in parallel. Returns the results in order.
pub(crate) fn map_parallel_reads<T: Sync, R: Send + Sync>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let results: Vec<_> = items.iter().map(|_| OnceLock::new()).collect();
    let next = AtomicUsize::new(0);
    let next_task = || {
        let at = next.fetch_add(1, Ordering::Relaxed);
        items.get(at).zip(results.get(at))
    };
    let run = || {
        while let Some((item, result)) = next_task() {
            result.get_or_init(|| work(item));
        }
    };
    run_workers(cpu_thread_count(), MAX_PARALLEL_READS.min(items.len()), &run)
        .unwrap_or_else(|panic| resume_unwind(panic));
    results.into_iter().filter_map(OnceLock::into_inner).collect()
}
