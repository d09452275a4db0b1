//! Slows down the first scan of the default demo, which would otherwise end before the user sees its progress.

use std::sync::atomic::{AtomicBool, Ordering};

const SLOW_BYTES_PER_SECOND: u64 = 500 << 10;

static IS_NEXT_SCAN_SLOW: AtomicBool = AtomicBool::new(false);

pub(crate) fn slow_down_next_scan() {
    IS_NEXT_SCAN_SLOW.store(true, Ordering::Relaxed);
}

/// Returns the bytes per second for a scan that starts now, if it is the one to slow down.
pub(crate) fn take_scan_rate() -> Option<u64> {
    IS_NEXT_SCAN_SLOW.swap(false, Ordering::Relaxed).then_some(SLOW_BYTES_PER_SECOND)
}
