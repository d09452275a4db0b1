//! Finds and checks the bytes that a recovery has skipped after a process crash.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::RecvTimeoutError;

use super::TICK;
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::engine::{SkippedSegment, SkippedStore, start_plan};
use crate::host::Host;
use crate::ops::Context;
use crate::ops::offline::location_options;
use crate::plan::RecoveryPlan;
use crate::present::text::bytes;
use crate::terms::CommandLine;

/// Returns the segments of a broker that are not checked yet.
pub(crate) fn unchecked_segments(context: &Context, log_dirs: &[PathBuf]) -> Vec<SkippedSegment> {
    let state_dir = context.settings.state_dir.as_ref();
    state_dir.map_or_default(|dir| SkippedStore::open(&dir.value).unchecked_in(log_dirs))
}

pub(crate) fn unchecked_bytes(host: &Host) -> u64 {
    unchecked_segments(host.context(), &host.log_dirs).iter().map(|segment| segment.bytes).sum()
}

/// Returns the note on the bytes that are not checked yet, if there are any.
pub(crate) fn diagnose_unchecked(host: &Host) -> Option<Diagnosis> {
    let unchecked = unchecked_bytes(host);
    if unchecked == 0 {
        return None;
    }
    let reason =
        format!("A recovery has skipped {} of batches, which are not checked for damage yet.", bytes(unchecked));
    let command = CommandLine::verify().skipped().with(&location_options(host.context()));
    let step = format!("Check them once the broker is in sync: {command}");
    Some(
        Diagnosis::new(Diagnosis::UNCHECKED_BYTES, Harm::Note, reason, step)
            .on_screen(None, "type :verify skipped to check them."),
    )
}

/// Checks `segments`, and records their damage. Returns `None` if that has failed, or once `stop` is set.
pub(crate) fn check_segments(host: &Host, segments: &[SkippedSegment], stop: &AtomicBool) -> Option<RecoveryPlan> {
    let mut spec = host.spec(host.context());
    spec.verify_only(segments);
    let handle = start_plan(spec).ok()?;
    while !matches!(handle.events().recv_timeout(TICK), Err(RecvTimeoutError::Disconnected)) {
        if stop.load(Ordering::Relaxed) {
            handle.cancel();
        }
    }
    Some(handle.join().ok()?.plan)
}
