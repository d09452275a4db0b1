//! Writes the data of `demo large`, with a progress line.

use std::io::{IsTerminal as _, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::error::failed;
use crate::demo::{DemoError, DemoTree, LargeSpec, register_partitions, write_large};
use crate::ops::{ErrorCode, OpError};
use crate::present::text;

const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);
const DEFAULT_SIZE: u64 = 8 << 30;

/// Writes `size` bytes of partitions into `folder`. Ctrl-C cancels it.
pub(super) fn write(folder: &Path, size: Option<u64>) -> Result<DemoTree, OpError> {
    let cancel = Arc::new(AtomicBool::new(false));
    let path = folder.to_owned();
    let cancelled = Arc::clone(&cancel);
    let writer = std::thread::spawn(move || {
        let spec = LargeSpec { size: size.unwrap_or(DEFAULT_SIZE), cancel: &cancelled };
        let tree = write_with_progress(&path, spec)?;
        register_partitions(&tree).map(|()| tree)
    });
    wait(&writer, &cancel)?;
    match writer.join() {
        Ok(tree) => tree.map_err(failed),
        Err(_) => Err(OpError::failed("the thread that writes the demo panicked").code(ErrorCode::Internal)),
    }
}

fn write_with_progress(folder: &Path, spec: LargeSpec<'_>) -> Result<DemoTree, DemoError> {
    let started = Instant::now();
    let mut reported = started;
    let is_terminal = std::io::stderr().is_terminal();
    let tree = write_large(folder, spec, &mut |done, total| {
        if is_terminal && reported.elapsed() >= PROGRESS_INTERVAL {
            reported = Instant::now();
            let ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
            let rate = text::rate(done.saturating_mul(1000) / ms.max(1));
            let written = text::bytes_of(done, total);
            let line = format!("\rkrescue: writing the demo: {written} at {rate}   ");
            let _ = write!(std::io::stderr().lock(), "{line}");
        }
    });
    if is_terminal {
        let _ = writeln!(std::io::stderr().lock());
    }
    tree
}

/// Waits for the writer, and cancels it on SIGINT or SIGTERM.
fn wait<T>(writer: &std::thread::JoinHandle<T>, cancel: &AtomicBool) -> Result<(), OpError> {
    use tokio::signal::unix::{SignalKind, signal};
    let no_signals = |error: std::io::Error| OpError::failed("cannot handle signals").because(&error);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(no_signals)?;
    runtime.block_on(async {
        let mut interrupt = signal(SignalKind::interrupt()).map_err(no_signals)?;
        let mut terminate = signal(SignalKind::terminate()).map_err(no_signals)?;
        while !writer.is_finished() {
            tokio::select! {
                _ = interrupt.recv() => cancel.store(true, Ordering::Relaxed),
                _ = terminate.recv() => cancel.store(true, Ordering::Relaxed),
                () = tokio::time::sleep(Duration::from_millis(50)) => {}
            }
        }
        Ok(())
    })
}
