//! Slows down the first scan of the default demo.

use std::sync::atomic::{AtomicBool, Ordering};

/// The bytes per second at which the scan of the demo's small broker takes long enough to be seen.
const SCAN_RATE: u64 = 500 << 10;

static IS_SLOW: AtomicBool = AtomicBool::new(false);

/// Notes that this process shows the default demo.
pub(crate) fn begin() {
    IS_SLOW.store(true, Ordering::Relaxed);
}

/// Returns the read rate for a scan that starts now, if it is the demo's first.
pub(crate) fn take_scan_rate() -> Option<u64> {
    IS_SLOW.swap(false, Ordering::Relaxed).then_some(SCAN_RATE)
}
