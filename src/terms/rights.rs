//! Chooses what to suggest after "permission denied". Root must not be told to run krescue as root.

use std::sync::atomic::{AtomicBool, Ordering};

static IS_ROOT: AtomicBool = AtomicBool::new(false);

/// Records whether krescue runs as root, for the rest of this process.
pub(crate) fn set_root(is_root: bool) {
    IS_ROOT.store(is_root, Ordering::Relaxed);
}

pub(crate) fn by_user(for_other_user: &'static str, for_root: &'static str) -> &'static str {
    if IS_ROOT.load(Ordering::Relaxed) { for_root } else { for_other_user }
}

/// Returns `advice`, or for root what else can deny access. Neither has a final period.
pub(crate) fn unless_root(advice: &'static str) -> &'static str {
    by_user(advice, "Check what denies root the access (the disk, NFS, SELinux, a container)")
}

/// Returns the sentence for a file that cannot be read.
pub(crate) fn access_advice() -> &'static str {
    by_user(
        "Run krescue as root or as the broker's user.",
        "Check what denies root the access (the disk, NFS, SELinux, a container).",
    )
}
