//! Handles the keys of the free-space form (`F`), and its *offer*: the list of what can be deleted, which a thread
//! reads. Each row is a *remedy*, one way to free space, and is *marked* if it is selected in this form. The form also
//! receives what the operator has selected in the Volumes pane (`marks_in`, `volume_marks`). `plans_when_read` means
//! that Enter was pressed before the rows were read, so the form is submitted when they arrive.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::state::{ADD_RECORDS_KEY, FIELDS, FreeSpaceFacts, FreeSpaceFocus, FreeSpaceForm, OfferStage};
use crate::dashboard::action::{Action, FormKind, Operation, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open;
use crate::dashboard::forms::retention;
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::kit::{TextField, cursor};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::report_row_of;
use crate::dashboard::selection;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::PendingAction;
use crate::dashboard::state::work::RunningWork;
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::update::common::notify;
use crate::dashboard::verdict::HostVerdict;
use crate::plan::AdminRequest;
use crate::plan::cleanup::{BackupChoice, Remedy};
use crate::present::cleanup;
use crate::present::cleanup::offer::{CleanupCandidates, FreeOffer};
use crate::present::offline::request::Request;

/// Without an amount, the offer is made for the size of the volume divided by this.
const DEFAULT_TARGET_DIVISOR: u64 = 10;

fn form_on_top(state: &mut State) -> Option<&mut FreeSpaceForm> {
    match state.view.top_overlay_mut()? {
        Overlay::FreeSpace(dialog) => Some(dialog),
        _ => None,
    }
}

fn form_awaiting_offer(state: &mut State) -> Option<&mut FreeSpaceForm> {
    form_on_top(state).filter(|dialog| dialog.stage == OfferStage::Reading)
}

/// Opens the form to free `target` bytes on the volume of the log dir `dir`. It proposes whichever is not given.
pub(crate) fn open(state: &mut State, target: Option<u64>, dir: Option<PathBuf>, effects: &mut Effects) {
    if let Some(refusal) = refusal(state) {
        return notify(state, effects, NoticeLevel::Warn, refusal);
    }

    let mut dialog = FreeSpaceForm::new(PathBuf::new(), "");
    dialog.propose_amount(target);
    dialog.is_amount_given = dialog.target_bytes.is_some();
    if target.is_some() {
        dialog.focus = FreeSpaceFocus::List;
    }
    state.view.overlays = vec![Overlay::FreeSpace(dialog)];
    if let Some(dir) = dir {
        return request_offer(state, dir, effects);
    }
    // The default log dir is known only once the volumes were measured (a walk).
    volumes::update::walk_if_missing(state, effects);
    request_offer_if_waiting(state, effects);
}

fn refusal(state: &State) -> Option<&'static str> {
    if state.setup.source == ScreenSource::Recording {
        return Some("This is a recording, so there are no files to delete.");
    }
    let is_applying = state.world.running_work().is_some_and(RunningWork::is_job);
    is_applying.then_some("A plan is being applied. Press F again when it has finished.")
}

/// Reads the offer for a form that was opened before the volumes were known.
pub(crate) fn request_offer_if_waiting(state: &mut State, effects: &mut Effects) {
    if form_on_top(state).is_none_or(|dialog| dialog.has_dir()) {
        return;
    }
    if let Some(dir) = default_dir(state) {
        return request_offer(state, dir, effects);
    }
    let error = state.view.volumes.walk_error.as_ref().or(state.world.list_error.as_ref());
    if state.world.volumes.is_some() || error.is_some() {
        let error = error.map_or("This broker has no log dir.", String::as_str).to_owned();
        if let Some(dialog) = form_on_top(state) {
            dialog.error = Some(error);
        }
    }
}

/// Returns the log dir that is selected in the Volumes pane, one that has marks there, that of the selected partition,
/// or else the fullest one.
fn default_dir(state: &State) -> Option<PathBuf> {
    let world = &state.world;
    let is_in_front = state.view.pane == PaneId::Volumes && state.view.cluster_volumes.is_none();
    let report = world.volumes.as_ref().map(|facts| &facts.report);
    let selected = report.and_then(|report| state.view.volumes.current_dir(report));
    let selected = if is_in_front { selected.map(|row| &*row.facts.dir) } else { None };
    let marks = state.view.volumes.marks_in(|_| true);
    let marked = marks.first().map(|mark| mark.log_dir.as_path());
    // If the verdict recommends this form, it means the fullest volume, whatever partition is selected.
    let is_recommended = HostVerdict::from_state(state).step_key == Some('F');
    let partition = if is_recommended { None } else { selection::selected_partition(state) };
    let of_partition = partition.and_then(|row| report_row_of(report?, &world.logs.dir_of(row)?.path));
    let chosen = selected.or(marked).or(of_partition.map(|row| &*row.facts.dir));
    chosen.or_else(|| volumes::text::fullest_dir(world)).map(Path::to_path_buf)
}

/// Switches the form to the volume of `dir`, and asks a thread for its offer.
fn request_offer(state: &mut State, dir: PathBuf, effects: &mut Effects) {
    let view = &state.view.volumes;
    let report = state.world.volumes.as_ref().map(|facts| &facts.report);
    let space = report.and_then(|report| report_row_of(report, &dir)?.facts.space);
    let reclaimable = report.and_then(|report| {
        let index = report.rows.iter().position(|row| row.facts.dir == dir)?;
        view.reclaimable_in(view.volume_of(index)?.dirs(report))
    });
    let volume = |dir: &Path| report_row_of(report?, dir)?.facts.volume.as_ref();
    let is_same_volume = |other: &Path| volume(other).is_some() && volume(other) == volume(&dir);
    let marks = view.marks_in(|other| other == dir || is_same_volume(other));
    let Some(dialog) = form_on_top(state) else { return };
    dialog.volume_marks = marks;
    dialog.unused_marks_note = None;
    if !dialog.is_amount_given {
        dialog.propose_amount(reclaimable.filter(|bytes| *bytes > 0));
    }
    dialog.volume_size = space.map(|space| space.total);
    if dialog.amount_input.value().contains('%') {
        dialog.target_bytes = dialog.amount_in_bytes().ok();
    }
    let default_target = space.map_or(0, |space| space.total / DEFAULT_TARGET_DIVISOR);
    let target = dialog.target_bytes.unwrap_or(default_target.max(1));
    dialog.dir.clone_from(&dir);
    dialog.stage = OfferStage::Reading;
    dialog.candidates = None;
    dialog.running_broker = None;
    dialog.unfocus_row();
    dialog.remedies.clear();
    dialog.error = None;
    effects.push(Effect::OfferCleanup { dir, target });
}

/// Stores the facts of the volume. For a running broker they include the rows, and the thread sends no offer.
pub(crate) fn on_facts(state: &mut State, facts: FreeSpaceFacts, effects: &mut Effects) {
    let advised = state.world.logs.advice().and_then(|advice| advice.step.admin_request()).cloned();
    let Some(dialog) = form_awaiting_offer(state).filter(|dialog| dialog.dir == facts.dir) else { return };
    dialog.real_dirs = facts.real_dirs;
    dialog.backup_space = Some(facts.backup_space);
    if let Some(remedies) = facts.running_broker {
        dialog.show_running_broker(remedies, facts.amount, advised.as_ref());
        if std::mem::take(&mut dialog.plans_when_read) {
            submit(state, effects);
        }
    }
}

/// Stores the facts from which rows are selected for a new amount. They arrive just before their offer.
pub(crate) fn on_candidates(state: &mut State, candidates: Arc<CleanupCandidates>) {
    if let Some(dialog) = form_awaiting_offer(state)
        && dialog.dir == candidates.dir
    {
        dialog.candidates = Some(candidates);
    }
}

/// Adds the advice that the operator must follow by hand, which arrives after the offer. The selection is unchanged.
pub(crate) fn on_manual_remedies(state: &mut State, complete: FreeOffer) {
    if let Some(OfferStage::Ready(offer)) = form_on_top(state).map(|dialog| &mut dialog.stage)
        && offer.dir == complete.dir
    {
        let offer = Arc::make_mut(offer);
        offer.lossless_advice = complete.lossless_advice;
        offer.warnings = complete.warnings;
    }
}

/// Shows the offer, if the form still waits for it.
pub(crate) fn on_offer(state: &mut State, offer: Result<Arc<FreeOffer>, String>, effects: &mut Effects) {
    let Some(dialog) = form_awaiting_offer(state) else { return };
    match offer {
        Ok(offer) if offer.dir != dialog.dir => {}
        Ok(offer) => {
            dialog.show_offer(offer);
            reselect_rows(dialog);
            if std::mem::take(&mut dialog.plans_when_read) {
                submit(state, effects);
            }
        }
        Err(cause) => {
            dialog.stage = OfferStage::NoOffer;
            dialog.plans_when_read = false;
            dialog.error = Some(cause);
        }
    }
}

fn reselect_rows(dialog: &mut FreeSpaceForm) {
    dialog.unfocus_row();
    dialog.reselect();
    dialog.propose_backup();
    if dialog.focus == FreeSpaceFocus::List {
        dialog.focus_row(0);
    }
}

/// Handles a key of the form. Space selects a row, and ← and → (`h` and `l`) change the field or the number of segments
/// that has the focus. `n` switches the backup, `r` reads the files again, and Enter asks for the plan.
pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let Some(dialog) = form_on_top(state) else { return };
    dialog.plans_when_read = false;
    match (action, dialog.focus) {
        (Action::Enter, _) => submit(state, effects),
        (Action::Letter('d'), _) => dialog.is_unfolded = !dialog.is_unfolded,
        (Action::Back, _) => close(state),
        (Action::OpenForm(FormKind::Retention), _) => {
            let topic = dialog.focused_topic();
            close(state);
            retention::update::open_form(state, None, topic, effects);
        }
        (Action::Letter(ADD_RECORDS_KEY), _) if dialog.can_add_records() => {
            dialog.allow_records(true);
            dialog.error = None;
            reselect_rows(dialog);
        }
        (Action::Edit(request), _) => {
            let old_target = dialog.target_bytes;
            dialog.edit_amount(*request);
            if dialog.target_bytes != old_target {
                reselect_rows(dialog);
            }
        }
        (Action::Tab(step), _) => next_section(dialog, *step),
        (Action::MoveBy(rows), _) => move_focus(dialog, *rows),
        (Action::Letter('r'), _) if dialog.has_dir() => {
            let dir = dialog.dir.clone();
            request_offer(state, dir, effects);
        }
        (Action::Letter(' ' | '+' | 'l'), FreeSpaceFocus::Volume) => next_volume(state, 1, effects),
        (Action::Letter('-' | 'h'), FreeSpaceFocus::Volume) => next_volume(state, -1, effects),
        (Action::Letter(' ' | '+' | '-' | 'h' | 'l'), FreeSpaceFocus::Backup) | (Action::Letter('n'), _) => {
            dialog.backup_override = Some(match dialog.backup_choice {
                BackupChoice::Kept => BackupChoice::None,
                BackupChoice::None => BackupChoice::Kept,
            });
            dialog.error = None;
        }
        (Action::Letter('t'), _) => set_focus(dialog, FreeSpaceFocus::Amount),
        // The focus stays, so that a second Space does not select the records of the next row.
        (Action::Letter(' '), FreeSpaceFocus::Row(at)) => dialog.toggle_remedy(at),
        (Action::Letter(' '), FreeSpaceFocus::Topic { remedy, topic }) => dialog.toggle_topic(remedy, topic),
        (Action::Letter('+' | 'l'), FreeSpaceFocus::Row(at)) => dialog.mark_more_pieces(at, 1),
        (Action::Letter('-' | 'h'), FreeSpaceFocus::Row(at)) => dialog.mark_more_pieces(at, -1),
        (Action::MoveToFirst, _) => dialog.focus_row(0),
        (Action::MoveToLast, _) => dialog.focus_row(usize::MAX),
        _ => {}
    }
    if let Some(dialog) = form_on_top(state) {
        dialog.propose_backup();
    }
}

/// Closes the form. A plan that it asked for is no longer shown when it arrives.
fn close(state: &mut State) {
    state.view.overlays.pop();
    if state.view.pending == PendingAction::ShowPlan {
        state.view.pending = PendingAction::Nothing;
    }
}

/// Moves the focus. Typing replaces the amount each time that the field gets it.
fn set_focus(dialog: &mut FreeSpaceForm, focus: FreeSpaceFocus) {
    if focus == FreeSpaceFocus::Amount && dialog.focus != focus {
        dialog.amount_input = TextField::proposed(dialog.amount_input.value());
    }
    dialog.focus = focus;
}

fn note_count(dialog: &FreeSpaceForm) -> usize {
    dialog.offer().map_or(0, |offer| cleanup::offer_notes(offer).len())
}

/// Moves the focus through the fields, the list as a whole and the notes, and wraps around.
fn next_section(dialog: &mut FreeSpaceForm, step: isize) {
    let mut sections = FIELDS.to_vec();
    sections.extend((dialog.row_count() > 0).then_some(FreeSpaceFocus::List));
    sections.extend((note_count(dialog) > 0).then_some(FreeSpaceFocus::Note(0)));
    let focus = if dialog.focus.is_in_list() { FreeSpaceFocus::List } else { dialog.focus };
    let current = sections.iter().position(|section| *section == focus);
    let next = cursor::moved_wrapping(current.unwrap_or(sections.len() - 1), step, sections.len());
    match sections.get(next).copied().unwrap_or_default() {
        FreeSpaceFocus::List => dialog.focus_row(0),
        focus => set_focus(dialog, focus),
    }
}

/// Moves the focus by `rows` through the fields, each row of the list and each note.
fn move_focus(dialog: &mut FreeSpaceForm, rows: isize) {
    let first_note = FIELDS.len() + dialog.row_count();
    let next = cursor::moved(dialog.focus_position(), rows, first_note + note_count(dialog));
    match (FIELDS.get(next), next.checked_sub(first_note)) {
        (Some(field), _) => set_focus(dialog, *field),
        (None, Some(index)) => set_focus(dialog, FreeSpaceFocus::Note(index)),
        (None, None) => dialog.focus_row(next - FIELDS.len()),
    }
}

/// Switches to the next or previous file system.
fn next_volume(state: &mut State, step: isize, effects: &mut Effects) {
    let current = form_on_top(state).map(|dialog| dialog.dir.clone());
    let next = state.world.volumes.as_ref().zip(current).and_then(|(facts, dir)| {
        let row = report_row_of(&facts.report, &dir)?;
        // A file system is represented by its first log dir.
        let first = row.shares_with.as_ref().unwrap_or(&dir);
        let firsts = facts.report.rows.iter().filter(|other_row| other_row.shares_with.is_none());
        let dirs: Vec<&PathBuf> = firsts.map(|row| &row.facts.dir).collect();
        let at = dirs.iter().position(|dir| *dir == first)?;
        let next = *dirs.get(cursor::moved_wrapping(at, step, dirs.len()))?;
        (next != first).then(|| next.clone())
    });
    if let Some(dir) = next {
        request_offer(state, dir, effects);
    }
}

/// Handles Enter. If the rows are not for the typed amount, it reads them again and continues when they arrive.
fn submit(state: &mut State, effects: &mut Effects) {
    let Some(dialog) = form_on_top(state) else { return };
    let target = dialog.target_bytes;
    if target.is_none() && !dialog.amount_input.value().trim().is_empty() {
        dialog.error = dialog.amount_in_bytes().err();
        return set_focus(dialog, FreeSpaceFocus::Amount);
    }
    if dialog.running_broker.is_some() {
        return submit_on_running_broker(state, effects);
    }
    if let Some(offered) = dialog.offer().map(|offer| offer.target_bytes)
        && target.is_none_or(|target| target == offered)
    {
        return submit_cleanup(state, offered, effects);
    }
    dialog.plans_when_read = true;
    if dialog.stage != OfferStage::Reading && dialog.has_dir() {
        let dir = dialog.dir.clone();
        request_offer(state, dir, effects);
    }
}

/// Asks for the plan of the marked change to the cluster, or else for a cleanup of the marked files.
fn submit_on_running_broker(state: &mut State, effects: &mut Effects) {
    let Some(dialog) = form_on_top(state) else { return };
    let target = dialog.target_bytes;
    if dialog.listed_amount != target {
        let dir = dialog.dir.clone();
        return request_offer(state, dir, effects);
    }
    let request = dialog.marked_remedies().find_map(Remedy::request);
    if let Some(request) = request {
        // A lasting change is meant to stay. Any other is to be restored after the emergency.
        let is_lasting = dialog.marked_remedies().any(Remedy::is_lasting);
        state.view.dialogs.lasting_request = is_lasting.then(|| request.clone());
        state.view.dialogs.origin_form = state.view.overlays.pop();
        match request {
            AdminRequest::Several(_) => open::plan_change(state, request, effects),
            _ => state.queue_action(Action::Do(Operation::ChangeCluster(request))),
        }
    } else if dialog.marked_remedies().any(|remedy| remedy.fit().is_some()) {
        // A *fit* shortens `retention.ms` of the selected topics. It has no request if it shortens none of them.
        dialog.error = Some("The selected topics cannot make the volume fit. Select more of them.".to_owned());
    } else {
        submit_cleanup(state, target.unwrap_or(0), effects);
    }
}

/// Asks for the cleanup of the marked rows, which were listed to free `target` bytes. It shows an error instead if no
/// row is marked, so that there is no `highest_risk`.
fn submit_cleanup(state: &mut State, target: u64, effects: &mut Effects) {
    let Some(dialog) = form_on_top(state) else { return };
    if dialog.highest_risk().is_none() {
        let text = if dialog.row_count() == 0 {
            "There is nothing on this volume that krescue can delete."
        } else {
            "Nothing is selected. Move to a row and press Space."
        };
        dialog.error = Some(text.to_owned());
    } else if dialog.backup_obstacle().is_some() {
        dialog.focus = FreeSpaceFocus::Backup;
    } else {
        // If the target cannot be reached, the plan is for what is marked.
        dialog.is_selected_by_hand |= dialog.net_gain() < target;
        let request = dialog.cleanup_request();
        // If only segments and stale files are marked, `choices.rows` is empty, and the form stays open below the plan.
        // Other rows, such as backups and moves, are planned in a waiting dialog that replaces the form.
        if request.choices.rows.is_empty() {
            open::request_cleanup(state, request, effects);
        } else {
            state.view.dialogs.origin_form = state.view.overlays.pop();
            open::submit_and_wait(state, Submission::plan(Request::Cleanup(request)), effects);
        }
    }
}
