//! Asks for the reports of the `:` commands, and passes on the answers to all questions.

use super::common::ask;
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::panes::{records, segments};
use crate::dashboard::query::{Answer, Question, Report, ReportKind};
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::{State, Subject};

pub(super) fn open(state: &mut State, report: Report, effects: &mut Effects) {
    state.view.due_reports.remove(report.kind.command());
    state.view.overlays.push(Overlay::Lines {
        title: report.kind.title().to_owned(),
        lines: vec!["Reading…".to_owned()],
        scroll: 0,
    });
    ask(Question::Report(report), effects);
}

/// Saves deleted segments. It asks nothing, because it only adds files to the quarantine and seconds count.
pub(super) fn save_deleted(state: &mut State, mut arguments: Vec<String>, effects: &mut Effects) {
    let is_recording = state.setup.subject == Subject::Recording;
    let refusal = is_recording.then(|| "A recording has no files to save.".to_owned());
    if let Some(text) = refusal.or_else(|| state.session.refusal()) {
        return state.view.tell(Level::Warn, text, state.now);
    }
    arguments.insert(0, "save".to_owned());
    open(state, Report::new(ReportKind::SaveDeleted, arguments), effects);
}

pub(super) fn on_answer(state: &mut State, answer: Answer) {
    match answer {
        Answer::Records(id, window) => records::update::on_window(state, id, window),
        Answer::KeysProgress { id, percent } => segments::keys::on_progress(state, id, percent),
        Answer::Keys(id, result) => segments::keys::on_result(state, id, result),
        Answer::Commits(partition, commits) => {
            let viewer = state.view.viewer.as_mut();
            if let Some(viewer) = viewer.filter(|viewer| viewer.partition == partition) {
                viewer.commits = commits;
            }
        }
        Answer::Report(report, output) => {
            for overlay in &mut state.view.overlays {
                if let Overlay::Lines { title, lines, .. } = overlay
                    && title == report.kind.title()
                {
                    lines.clone_from(&output);
                }
            }
        }
    }
}
