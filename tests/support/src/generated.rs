//! Compares a generated page of the manual with its source.

use std::fs;
use std::path::Path;

/// Fails unless the file at `path` in the repository holds `text`. With `KRESCUE_UPDATE_MANUAL=1`, writes the file.
#[track_caller]
pub fn assert_current(path: &str, text: &str) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path);
    if std::env::var_os("KRESCUE_UPDATE_MANUAL").is_some() {
        fs::write(&file, text).unwrap();
    }
    let stored = fs::read_to_string(&file).unwrap_or_default();
    assert!(stored == text, "{path} is outdated: run this test with KRESCUE_UPDATE_MANUAL=1, and read the diff.");
}
