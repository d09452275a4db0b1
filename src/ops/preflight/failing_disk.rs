//! Adds to the problems of a disk that fails: the repair of its checkpoints, and the way to get its data off.

use std::collections::BTreeSet;
use std::path::Path;

use crate::disk::RealStorage;
use crate::engine::read_around_bad_sectors;
use crate::log::{FindingCode, Severity};
use crate::plan::preflight::{
    EVACUATION, Problem, StartupEffect, StartupFacts, drop_evacuated_duplicates, rewrite_unreadable_checkpoint,
};
use crate::terms::{limits, reports_bad_sector, reports_disk_failure, shell};

/// Gives each offset checkpoint with a bad sector the fix that keeps its readable lines.
pub(super) fn add_checkpoint_fixes(facts: &StartupFacts, problems: &mut [Problem]) {
    for problem in problems {
        let finding = &problem.finding;
        if finding.code != FindingCode::Unreadable || problem.partition.is_some() || !reports_bad_sector(&finding.text)
        {
            continue;
        }
        let dir = facts.dirs.iter().find(|it| Some(&it.path) == problem.dir.as_ref());
        let file = dir.zip(finding.file.as_deref()).and_then(|(dir, name)| Some((dir, dir.entry(name)?)));
        if let Some((dir, file)) = file.filter(|(_, it)| it.len <= limits::OFFSET_CHECKPOINT.bytes()) {
            let bytes = read_around_bad_sectors(&RealStorage, &dir.path.join(&file.name), file.len);
            rewrite_unreadable_checkpoint(dir, &bytes, problem);
        }
    }
}

/// Leaves one problem for each evacuation, and one warning for each log dir whose disk has failed a call.
pub(crate) fn summarize(facts: &StartupFacts, problems: &mut Vec<Problem>) {
    drop_evacuated_duplicates(facts, problems);
    let failures = problems.iter().filter(|it| it.finding.error_text().is_some_and(reports_disk_failure));
    let mut dirs: BTreeSet<&Path> = failures.filter_map(|it| it.dir.as_deref()).collect();
    for named in problems
        .iter()
        .filter(|it| it.finding.code == FindingCode::FailedDisk || it.rule == EVACUATION && it.partition.is_none())
    {
        dirs.retain(|dir| Some(*dir) != named.dir.as_deref());
    }
    let warning = |dir: &Path| {
        let text = "The disk of this log dir is failing, and more of it may become unreadable.";
        let next = format!(
            "Check the kernel log. To copy its partitions to another disk, run: krescue evacuate {} --to DIR",
            shell::quote(dir)
        );
        let problem = Problem::new(FindingCode::FailedDisk, StartupEffect::FailsLater, text);
        Problem { rule: "failed_disk", ..problem.severity(Severity::Warning).dir(dir).next(next) }
    };
    let warnings: Vec<_> = dirs.into_iter().map(warning).collect();
    problems.extend(warnings);
}
