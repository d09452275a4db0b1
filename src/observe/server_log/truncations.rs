//! Finds the truncations with which a follower has matched its leader.
//!
//! ```text
//! INFO [UnifiedLog partition=orders-7, dir=/data] Truncating to offset 1200
//! ```

use std::collections::HashMap;
use std::path::PathBuf;

use memchr::{memmem, memrchr};

use super::last_run::{journal_end, log_end};
use crate::terms::{Offset, limits};

const TRUNCATION: &[u8] = b"] Truncating to offset ";

/// Returns the offsets of the truncations at the end of `logs`, by partition. Without a log, it reads the journal of `unit`.
pub(crate) fn logged_truncations(logs: &[PathBuf], unit: Option<&str>) -> HashMap<String, Vec<Offset>> {
    let ends = logs.iter().filter_map(|log| log_end(log, limits::LAST_RUN.bytes()).ok());
    let mut texts: Vec<_> = ends.flat_map(|(texts, _)| texts).collect();
    if texts.is_empty() {
        texts.extend(unit.and_then(journal_end));
    }
    let mut truncations: HashMap<_, Vec<_>> = HashMap::new();
    for text in &texts {
        for (partition, offset) in memmem::find_iter(text, TRUNCATION).filter_map(|at| parse(text, at)) {
            truncations.entry(partition).or_default().push(offset);
        }
    }
    truncations
}

/// Parses the line of `text` that has [`TRUNCATION`] at the position `at`.
fn parse(text: &[u8], at: usize) -> Option<(String, Offset)> {
    let before = text.get(..at)?;
    let line = String::from_utf8_lossy(before.get(memrchr(b'\n', before).unwrap_or(0)..)?);
    let (_, rest) = line.split_once("Log partition=")?;
    let (partition, _) = rest.split_once(',')?;
    let digits = text.get(at + TRUNCATION.len()..)?.split(|byte| !byte.is_ascii_digit()).next()?;
    Some((partition.to_owned(), Offset(str::from_utf8(digits).ok()?.parse().ok()?)))
}
