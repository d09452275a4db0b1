//! Formats the short texts that the dashboard's verdicts and log lines share: sentences, names and progress.

use std::path::Path;

use crate::dashboard::state::work::RunningWork;
use crate::dashboard::state::world::World;
use crate::engine::Phase;
use crate::log::Finding;
use crate::plan::preflight::Problem;
use crate::present::text::{percent, progress};

/// Gives `text` a capital and a final period. A name such as `krescue` or `orders-1` keeps its spelling.
pub(crate) fn sentence(text: &str) -> String {
    crate::present::text::sentence(text.trim_end())
}

/// Returns the main statement of a finding for a log line, without the details after a colon.
pub(crate) fn short_statement(finding: &Finding) -> String {
    /// A shorter sentence is kept whole.
    const MAX_LENGTH: usize = 80;
    let first = finding.first_sentence();
    match first.split_once(": ") {
        Some((statement, _)) if first.len() > MAX_LENGTH => format!("{statement}."),
        _ => first.to_owned(),
    }
}

/// Returns the short name of the partition, file or log dir that a problem is in.
pub(crate) fn problem_place(problem: &Problem) -> Option<String> {
    let name = |path: &Path| Some(path.file_name()?.to_string_lossy().into_owned());
    let file = problem.finding.file.as_deref().map(Path::new);
    let place = problem.partition.clone().or_else(|| name(file?));
    place.or_else(|| name(problem.dir.as_deref()?))
}

pub(crate) fn dir_label(world: &World, path: &Path) -> String {
    let dir = world.logs.dirs.iter().find(|dir| dir.path == path);
    dir.map_or_else(|| path.display().to_string(), |dir| dir.label.clone())
}

/// Replaces the path of each log dir in `text` with its short name.
pub(crate) fn with_dir_labels(world: &World, text: &str) -> String {
    let dirs = world.logs.dirs.iter();
    dirs.fold(text.to_owned(), |text, dir| replace_path(&text, &dir.path.to_string_lossy(), &dir.label))
}

/// Replaces `path` where it is a whole path or the parent of one.
fn replace_path(text: &str, path: &str, label: &str) -> String {
    let mut parts = text.split(path);
    let mut result = parts.next().unwrap_or_default().to_owned();
    for after in parts {
        let rest = after.trim_start_matches(['.', ',', ':', ';', ')']);
        let ends_name = after.starts_with('/') || rest.is_empty() || rest.starts_with(' ');
        let begins_path = result.is_empty() || result.ends_with([' ', '(']);
        result.push_str(if begins_path && ends_name { label } else { path });
        result.push_str(after);
    }
    result
}

/// Formats the percentage and the time left of a scan or a job, as a suffix for a sentence.
pub(super) fn work_progress_suffix(work: &RunningWork) -> String {
    let (done, total) = match work.progress.phase {
        Phase::Scanning if work.progress.bytes().1 > 0 => work.progress.bytes(),
        Phase::Listing | Phase::Scanning => work.progress.logs(),
        _ => (work.progress.steps_done, work.progress.steps_total),
    };
    progress(percent(done, total), work.seconds_left())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sentence_keeps_the_spelling_of_names() {
        assert_eq!(sentence("the disk is full"), "The disk is full.");
        assert_eq!(sentence("orders-1 is locked"), "orders-1 is locked.");
        assert_eq!(sentence("krescue cannot read it."), "krescue cannot read it.");
        assert_eq!(sentence("/data is missing"), "/data is missing.");
    }

    #[test]
    fn only_the_log_dir_itself_gets_its_label() {
        let text = "/k/d1/t-0, /k/d10, /old/k/d1, /k/d1.bak and /k/d1.";
        assert_eq!(replace_path(text, "/k/d1", "d1"), "d1/t-0, /k/d10, /old/k/d1, /k/d1.bak and d1.");
    }

    #[test]
    fn a_period_in_a_file_name_ends_no_sentence() {
        let finding = Finding::new(
            crate::log::FindingCode::TornTail,
            crate::log::Severity::Warning,
            "0.log is short. Kafka trims it.",
        );
        assert_eq!(short_statement(&finding), "0.log is short.");
    }
}
