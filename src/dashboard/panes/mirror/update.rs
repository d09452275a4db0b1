//! Handles the keys of the Mirror pane, and requests the state of MirrorMaker 2 and the checklist for a failover.
//!
//! A *flow* is the replication from one cluster to another. A *failover* moves the consumer groups to its target. The
//! page `Groups(flow, None)`, which lists all groups of a flow, is the failover plan.

use super::state::MirrorPage;
use super::text::{details_notes, is_cluster_running};
use crate::dashboard::action::{Action, Operation, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::operation;
use crate::dashboard::panes::replicas;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::update::common::notify;
use crate::present::mirror::{ChecklistRequest, MirrorRead, OffsetFiles};

/// Requests the state of MirrorMaker 2, unless it is being read.
pub(crate) fn request_read(state: &mut State, effects: &mut Effects) {
    if !std::mem::replace(&mut state.view.mirror.is_reading, true) {
        effects.push(Effect::ReadMirror);
    }
}

pub(crate) fn on_read(state: &mut State, read: MirrorRead) {
    state.view.mirror.is_reading = false;
    state.world.mirror = Some(read);
    state.view.mirror.invalidate();
}

/// Shows where the groups of a flow resume, or reads the flows first.
pub(crate) fn open_failover_plan(state: &mut State, effects: &mut Effects) {
    state.view.pane = PaneId::Mirror;
    match state.world_on_screen().mirror.clone() {
        Some(Ok(mirror)) => {
            if let Err(reason) = state.view.mirror.open_failover_plan(&mirror) {
                notify(state, effects, NoticeLevel::Warn, &reason);
            }
        }
        _ => request_read(state, effects),
    }
}

/// Requests the list of steps for a failover of the selected flow. `files` says whether to write the offset files too.
fn request_checklist(state: &mut State, files: OffsetFiles, effects: &mut Effects) {
    let Some(Ok(mirror)) = &state.world_on_screen().mirror else {
        return request_read(state, effects);
    };
    match state.view.mirror.failover_flow(mirror) {
        Ok(flow) => {
            let text = "Reading the offsets again for the checklist…";
            state.view.show_notice(NoticeLevel::Note, text, state.now);
            effects.push(Effect::MakeChecklist(ChecklistRequest { flow, files }));
        }
        Err(reason) => notify(state, effects, NoticeLevel::Warn, &reason),
    }
}

/// Shows a checklist, unless the user has moved on.
pub(crate) fn show_checklist(state: &mut State, request: &ChecklistRequest, lines: Vec<String>) {
    let flow = &request.flow;
    if request.files == OffsetFiles::Write {
        state.view.mirror.exported_flow = Some(flow.clone());
        // Remove the footer's suggestion of what to try.
        state.view.hint = None;
    }
    if state.view.pane == PaneId::Mirror && state.view.overlays.is_empty() {
        state.view.overlays.push(Overlay::text(&format!("Checklist: fail over to {}", flow.target), lines));
    }
}

pub(crate) fn move_by(state: &mut State, rows: isize) {
    if let Some(Ok(mirror)) = state.world_on_screen().mirror.clone() {
        state.view.mirror.move_by(&mirror, rows);
    }
}

/// Handles the letter keys of the pane while no dialog is open. Returns `false` to leave an action to the shared keys.
/// `C` shows the checklist, and `E` also writes the offset files. `f` opens the failover plan. On that page it sets the
/// groups' offsets on the target cluster, or writes the offset files if that cluster has no known address.
pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) -> bool {
    match (action, &state.view.mirror.page) {
        (Action::Letter('d'), _) => replicas::update::show_details(state, &details_notes(state)),
        (Action::Letter('C'), _) => request_checklist(state, OffsetFiles::Skip, effects),
        (Action::Letter('E'), _) => request_checklist(state, OffsetFiles::Write, effects),
        (Action::Letter('f'), MirrorPage::Groups(flow, None)) if !is_cluster_running(state, &flow.target) => {
            request_checklist(state, OffsetFiles::Write, effects);
        }
        (Action::Letter('f'), MirrorPage::Groups(_, None)) => match operation::admin::parse_failover(&["set"], state) {
            Ok(request) => state.queue_action(Action::Do(Operation::Failover(request))),
            Err(reason) => notify(state, effects, NoticeLevel::Warn, &reason),
        },
        (Action::Letter('f'), _) => open_failover_plan(state, effects),
        (Action::Letter('n'), MirrorPage::Flows) => {
            if let Some(Ok(mirror)) = state.world_on_screen().mirror.clone() {
                state.view.mirror.toggle_findings(&mirror);
            }
        }
        _ => return false,
    }
    true
}
