//! The clock of this process: the wall clock, shifted to the time of the data in a demo.

use std::sync::atomic::{AtomicI64, Ordering};

use crate::terms::Timestamp;

static OFFSET_MS: AtomicI64 = AtomicI64::new(0);

pub(crate) fn now() -> Timestamp {
    let wall = jiff::Timestamp::now().as_millisecond();
    Timestamp(wall.saturating_add(OFFSET_MS.load(Ordering::Relaxed)))
}

/// Sets the clock of this process `offset_ms` ahead of the wall clock.
pub(crate) fn shift(offset_ms: i64) {
    OFFSET_MS.store(offset_ms, Ordering::Relaxed);
}
