//! Repairs the checkpoints of a disk that fails.

use crate::disk::RealStorage;
use crate::engine::read_around_bad_sectors;
use crate::log::FindingCode;
use crate::plan::preflight::{Problem, StartupFacts, rewrite_unreadable_checkpoint};
use crate::terms::{IoFailure, limits};

/// Gives each offset checkpoint with a bad sector the fix that keeps its readable lines.
pub(super) fn add_checkpoint_fixes(facts: &StartupFacts, problems: &mut [Problem]) {
    for problem in problems {
        let finding = &problem.finding;
        if finding.code != FindingCode::Unreadable
            || problem.partition.is_some()
            || finding.failure() != Some(IoFailure::BAD_SECTOR)
        {
            continue;
        }
        let dir = facts.dirs.iter().find(|dir| Some(&dir.path) == problem.dir.as_ref());
        let file = dir.zip(finding.file.as_deref()).and_then(|(dir, name)| Some((dir, dir.entry(name)?)));
        if let Some((dir, file)) = file.filter(|(_, file)| file.len <= limits::OFFSET_CHECKPOINT.bytes()) {
            let bytes = read_around_bad_sectors(&RealStorage, &dir.path.join(&file.name), file.len);
            rewrite_unreadable_checkpoint(dir, &bytes, problem);
        }
    }
}
