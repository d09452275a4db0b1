//! A process-wide switch that forbids changes to log dirs.

use std::io;
use std::path::Path;
use std::sync::OnceLock;

use super::error::{DiskAction, DiskError};

static FORBIDDEN: OnceLock<String> = OnceLock::new();

/// Forbids all changes for the rest of this process. Every refusal includes `why`.
pub fn forbid_changes(why: &str) {
    // The first reason is kept, and the ban cannot be lifted.
    let _ = FORBIDDEN.set(why.to_owned());
}

/// Returns the reason why changes are forbidden, if they are.
pub fn changes_forbidden() -> Option<&'static str> {
    FORBIDDEN.get().map(String::as_str)
}

/// Refuses a change if all are forbidden.
pub(super) fn check_writable(action: DiskAction, path: &Path) -> Result<(), DiskError> {
    match changes_forbidden() {
        None => Ok(()),
        Some(why) => {
            let error = io::Error::new(io::ErrorKind::ReadOnlyFilesystem, why);
            Err(DiskError::new(action, path, error))
        }
    }
}
