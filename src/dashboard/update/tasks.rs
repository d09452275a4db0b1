//! Runs the commands that open the viewer, show a report or plan a rescue.

use super::common::ask;
use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::Effects;
use crate::dashboard::forms::command::tasks::Task;
use crate::dashboard::forms::move_replica;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::request;
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::panes::{records, segments};
use crate::dashboard::query::{Answer, Question, Report};
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::{State, Subject};
use crate::plan::ClusterRequest;

pub(super) fn run(state: &mut State, task: Task, effects: &mut Effects) {
    match task {
        Task::Records(partition, place) => records::update::open_at(state, partition, &place, effects),
        Task::Export(partition, from) => records::update::open_export(state, partition, from, effects),
        // The command would inspect this host, which is not the one on screen.
        Task::Report(report) if state.setup.subject == Subject::Recording && report.reads_host() => {
            state.view.tell(Level::Warn, "A recording has no host to inspect.", state.now);
        }
        Task::Report(report) => {
            let due = &mut state.view.dialogs.due_reports;
            due.retain(|it| report.arguments.first().is_none_or(|command| command != it));
            state.view.overlays.push(Overlay::Lines {
                title: report.title.to_owned(),
                lines: vec!["Reading…".to_owned()],
                scroll: 0,
            });
            ask(Question::Report(report), effects);
        }
        Task::Save(arguments) => save(state, arguments, effects),
        Task::Rescue(rescue) => request::submit(state, Submission::Rescue(rescue), effects),
        Task::Cluster(request) => {
            if matches!(request, ClusterRequest::ResetGroups(_)) {
                state.view.dialogs.due_reports.remove("groups");
            }
            request::plan_change(state, request, effects);
        }
        Task::Admin(request) => state.follow_with(Action::Do(Operation::Live(request))),
        Task::Move(partition, broker) => move_replica::update::open(state, partition, broker),
        Task::Mouse => {
            let is_off = &mut state.view.dialogs.is_mouse_off;
            *is_off = !*is_off;
            let text = if *is_off {
                "The mouse is off, so the terminal can select text. Press M to turn it on."
            } else {
                "The mouse is on."
            };
            state.view.tell(Level::Note, text, state.now);
        }
    }
}

/// Saves deleted segments. It asks nothing, because it only adds files to the quarantine and seconds count.
pub(super) fn save(state: &mut State, mut arguments: Vec<String>, effects: &mut Effects) {
    let is_recording = state.setup.subject == Subject::Recording;
    let refusal = is_recording.then(|| "A recording has no files to save.".to_owned());
    if let Some(text) = refusal.or_else(|| state.session.refusal()) {
        return state.view.tell(Level::Warn, text, state.now);
    }
    arguments.splice(..0, ["quarantine", "save"].map(str::to_owned));
    run(state, Task::Report(Report { title: "Save deleted records", arguments }), effects);
}

pub(super) fn on_answer(state: &mut State, answer: Answer) {
    match answer {
        Answer::Records(id, window) => records::update::on_window(state, id, window),
        Answer::KeysProgress { id, percent } => segments::keys::on_progress(state, id, percent),
        Answer::Keys(id, result) => segments::keys::on_result(state, id, result),
        Answer::Commits(partition, commits) => {
            let viewer = state.view.dialogs.viewer.as_mut();
            if let Some(viewer) = viewer.filter(|it| it.partition == partition) {
                viewer.commits = commits;
            }
        }
        Answer::Report(report, output) => {
            for overlay in &mut state.view.overlays {
                if let Overlay::Lines { title, lines, .. } = overlay
                    && title == report.title
                {
                    lines.clone_from(&output);
                }
            }
        }
    }
}
