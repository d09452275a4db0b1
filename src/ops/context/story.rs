//! What only the process of the default demo does: it slows down its first scan, and replays a startup.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

/// The bytes per second at which the scan of the demo's small broker takes long enough to be seen.
const SCAN_RATE: u64 = 500 << 10;

static FOLDER: OnceLock<PathBuf> = OnceLock::new();
static HAS_SCANNED: AtomicBool = AtomicBool::new(false);

/// Notes that this process shows the default demo in `folder`.
pub(crate) fn begin(folder: &Path) {
    FOLDER.get_or_init(|| folder.to_owned());
}

/// Returns the folder of the default demo, if this process shows it.
pub(crate) fn folder() -> Option<&'static Path> {
    FOLDER.get().map(PathBuf::as_path)
}

/// Returns the read rate for a scan that starts now, if it is the demo's first.
pub(crate) fn take_scan_rate() -> Option<u64> {
    (folder().is_some() && !HAS_SCANNED.swap(true, Ordering::Relaxed)).then_some(SCAN_RATE)
}
