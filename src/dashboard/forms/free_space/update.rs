//! Handles the keys of the free-space form (`F`), and its *offer*: the list of what can be deleted, which a thread
//! reads. Each row is a *remedy*, one way to free space. *Marks* are what the operator has selected in the Volumes
//! pane.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::state::{ADD_RECORDS, FIELDS, FreeDialog, FreeFacts, FreeFocus, FreeStage};
use crate::dashboard::action::{Action, FormKind, Operation, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open;
use crate::dashboard::forms::retention;
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::kit::{TextField, cursor};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::row_of;
use crate::dashboard::selection;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::Pending;
use crate::dashboard::state::work::RunningWork;
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::update::common::notify;
use crate::dashboard::verdict::HostVerdict;
use crate::plan::AdminRequest;
use crate::plan::cleanup::{BackupChoice, Remedy};
use crate::present::cleanup;
use crate::present::cleanup::offer::{CleanupCandidates, FreeOffer};
use crate::present::offline::request::Request;

/// Without an amount, the other remedies are worked out for one part in this many of the volume.
const DEFAULT_SHARE: u64 = 10;

fn form(state: &mut State) -> Option<&mut FreeDialog> {
    match state.view.top_mut()? {
        Overlay::FreeSpace(dialog) => Some(dialog),
        _ => None,
    }
}

/// Opens the form. Without `dir` it uses the selected volume, the one with marks, that of the selected partition, or else the fullest one.
pub(crate) fn open(state: &mut State, target: Option<u64>, dir: Option<PathBuf>, effects: &mut Effects) {
    if let Some(refusal) = refusal(state) {
        return notify(state, effects, NoticeLevel::Warn, refusal);
    }

    let mut dialog = FreeDialog::new(PathBuf::new(), "");
    dialog.propose(target);
    dialog.is_given = dialog.target.is_some();
    if target.is_some() {
        dialog.focus = FreeFocus::List;
    }
    state.view.overlays = vec![Overlay::FreeSpace(dialog)];
    if let Some(dir) = dir {
        return read(state, dir, effects);
    }
    volumes::update::read_if_missing(state, effects);
    start_if_waiting(state, effects);
}

fn refusal(state: &State) -> Option<&'static str> {
    if state.setup.subject == ScreenSource::Recording {
        return Some("This is a recording, so there are no files to delete.");
    }
    let is_applying = state.world.running().is_some_and(RunningWork::is_apply);
    is_applying.then_some("A plan is being applied. Press F again when it has finished.")
}

/// Reads the offer for a form that was opened before the volumes were known.
pub(crate) fn start_if_waiting(state: &mut State, effects: &mut Effects) {
    if !form(state).is_some_and(|dialog| dialog.dir.as_os_str().is_empty()) {
        return;
    }
    let world = &state.world;
    let is_in_front = state.view.pane == PaneId::Volumes && state.view.cluster_volumes.is_none();
    let report = world.volumes.as_ref().map(|facts| &facts.report);
    let selected = report.and_then(|report| state.view.volumes.dir(report));
    let selected = if is_in_front { selected.map(|row| &*row.facts.dir) } else { None };
    let error = state.view.volumes.error.as_ref().or(world.list_error.as_ref());
    let marks = state.view.volumes.marks_in(|_| true);
    let marked = marks.first().map(|mark| mark.log_dir.as_path());
    // A next step that asks for this form means the fullest volume, whatever row is selected.
    let is_next_step = HostVerdict::of(state).key == Some('F');
    let partition = if is_next_step { None } else { selection::selected_partition(state) };
    let of_partition = partition.and_then(|row| row_of(report?, &world.logs.dir_of(row)?.path));
    match selected.or(marked).or(of_partition.map(|row| &*row.facts.dir)).or_else(|| volumes::text::fullest_dir(world))
    {
        Some(dir) => read(state, dir.to_owned(), effects),
        None if report.is_some() || error.is_some() => {
            let error = error.map_or("This broker has no log dir.", String::as_str).to_owned();
            if let Some(dialog) = form(state) {
                dialog.error = Some(error);
            }
        }
        None => {}
    }
}

/// Asks for the offer for the volume of `dir`.
fn read(state: &mut State, dir: PathBuf, effects: &mut Effects) {
    let view = &state.view.volumes;
    let report = state.world.volumes.as_ref().map(|facts| &facts.report);
    let space = report.and_then(|report| row_of(report, &dir)?.facts.space);
    let reclaimable = report.and_then(|report| {
        let index = report.rows.iter().position(|row| row.facts.dir == dir)?;
        view.reclaimable(view.volume_of(index)?.dirs(report))
    });
    let volume = |dir: &Path| row_of(report?, dir)?.facts.volume.as_ref();
    let marks =
        view.marks_in(|other_dir| other_dir == dir || volume(other_dir).is_some() && volume(other_dir) == volume(&dir));
    let Some(dialog) = form(state) else { return };
    (dialog.marks, dialog.left_out) = (marks, None);
    if !dialog.is_given {
        dialog.propose(reclaimable.filter(|bytes| *bytes > 0));
    }
    dialog.volume_size = space.map(|space| space.total);
    if dialog.amount.value().contains('%') {
        dialog.target = dialog.amount().ok();
    }
    let share = space.map_or(0, |space| space.total / DEFAULT_SHARE);
    let target = dialog.target.unwrap_or(share.max(1));
    dialog.dir.clone_from(&dir);
    dialog.stage = FreeStage::Reading;
    (dialog.candidates, dialog.live) = (None, None);
    dialog.release_row();
    dialog.remedies.clear();
    dialog.error = None;
    effects.push(Effect::OfferFree { dir, target });
}

/// Takes the facts of the volume. With the remedies of a running broker, no offer follows.
pub(crate) fn on_facts(state: &mut State, facts: FreeFacts, effects: &mut Effects) {
    let step = state.world.logs.advice().and_then(|advice| advice.step.change()).cloned();
    let Some(dialog) = form(state).filter(|dialog| dialog.stage == FreeStage::Reading && dialog.dir == facts.dir)
    else {
        return;
    };
    dialog.real_dirs = facts.real_dirs;
    dialog.backup_space = Some(facts.backup_space);
    if let Some(remedies) = facts.live {
        dialog.show_live(remedies, facts.amount, step.as_ref());
        if std::mem::take(&mut dialog.plans_when_read) {
            submit(state, effects);
        }
    }
}

/// Takes the facts from which rows are selected for a new amount. They arrive just before their offer.
pub(crate) fn on_candidates(state: &mut State, candidates: Arc<CleanupCandidates>) {
    if let Some(dialog) = form(state)
        && dialog.stage == FreeStage::Reading
        && dialog.dir == candidates.dir
    {
        dialog.candidates = Some(candidates);
    }
}

/// Adds the other remedies to the offer on screen. The selection stays as it is.
pub(crate) fn on_manual_remedies(state: &mut State, complete: FreeOffer) {
    if let Some(FreeStage::Ranked(offer)) = form(state).map(|dialog| &mut dialog.stage)
        && offer.dir == complete.dir
    {
        let offer = Arc::make_mut(offer);
        offer.costless = complete.costless;
        offer.notes = complete.notes;
    }
}

/// Takes the offer, if the form still waits for it.
pub(crate) fn on_offer(state: &mut State, offer: Result<Arc<FreeOffer>, String>, effects: &mut Effects) {
    let Some(dialog) = form(state).filter(|dialog| dialog.stage == FreeStage::Reading) else {
        return;
    };
    match offer {
        Ok(offer) if offer.dir != dialog.dir => {}
        Ok(offer) => {
            dialog.show(offer);
            select(dialog);
            if std::mem::take(&mut dialog.plans_when_read) {
                submit(state, effects);
            }
        }
        Err(cause) => {
            dialog.stage = FreeStage::Asking;
            dialog.plans_when_read = false;
            dialog.error = Some(cause);
        }
    }
}

fn select(dialog: &mut FreeDialog) {
    dialog.release_row();
    dialog.reselect();
    dialog.propose_backup();
    if dialog.focus == FreeFocus::List {
        dialog.focus_row(0);
    }
}

pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let Some(dialog) = form(state) else { return };
    dialog.plans_when_read = false;
    match (action, dialog.focus) {
        (Action::Enter, _) => submit(state, effects),
        (Action::Choose('d'), _) => dialog.is_unfolded = !dialog.is_unfolded,
        (Action::Back, _) => close(state),
        (Action::OpenForm(FormKind::Retention), _) => {
            let topic = dialog.focused_topic();
            close(state);
            retention::update::open_form(state, None, topic, effects);
        }
        (Action::Choose(ADD_RECORDS), _) if dialog.can_add_records() => {
            dialog.allow_records(true);
            dialog.error = None;
            select(dialog);
        }
        (Action::Edit(request), _) => {
            let before = dialog.target;
            dialog.edit(*request);
            if dialog.target != before {
                select(dialog);
            }
        }
        (Action::Complete(step), _) => next_section(dialog, *step),
        (Action::MoveBy(rows), _) => move_focus(dialog, *rows),
        (Action::Choose('r'), _) if !dialog.dir.as_os_str().is_empty() => {
            let dir = dialog.dir.clone();
            read(state, dir, effects);
        }
        (Action::Choose(' ' | '+' | 'l'), FreeFocus::Volume) => next_volume(state, 1, effects),
        (Action::Choose('-' | 'h'), FreeFocus::Volume) => next_volume(state, -1, effects),
        (Action::Choose(' ' | '+' | '-' | 'h' | 'l'), FreeFocus::Backup) | (Action::Choose('n'), _) => {
            dialog.backup = Some(match dialog.copies {
                BackupChoice::Kept => BackupChoice::None,
                BackupChoice::None => BackupChoice::Kept,
            });
            dialog.error = None;
        }
        (Action::Choose('t'), _) => set_focus(dialog, FreeFocus::Amount),
        // The focus stays, so that a second Space does not select the records of the next row.
        (Action::Choose(' '), FreeFocus::Row(at)) => dialog.toggle(at),
        (Action::Choose(' '), FreeFocus::Topic { remedy, topic }) => dialog.toggle_topic(remedy, topic),
        (Action::Choose('+' | 'l'), FreeFocus::Row(at)) => dialog.mark_by(at, 1),
        (Action::Choose('-' | 'h'), FreeFocus::Row(at)) => dialog.mark_by(at, -1),
        (Action::First, _) => dialog.focus_row(0),
        (Action::Last, _) => dialog.focus_row(usize::MAX),
        _ => {}
    }
    if let Some(dialog) = form(state) {
        dialog.propose_backup();
    }
}

/// Closes the form. A plan that it asked for is no longer shown when it arrives.
fn close(state: &mut State) {
    state.view.overlays.pop();
    if state.view.pending == Pending::ShowPlan {
        state.view.pending = Pending::Nothing;
    }
}

/// Moves the focus. Typing replaces the amount each time that the field gets it.
fn set_focus(dialog: &mut FreeDialog, focus: FreeFocus) {
    if focus == FreeFocus::Amount && dialog.focus != focus {
        dialog.amount = TextField::proposed(dialog.amount.value());
    }
    dialog.focus = focus;
}

fn note_count(dialog: &FreeDialog) -> usize {
    dialog.offer().map_or(0, |offer| cleanup::notes(offer).len())
}

/// Moves the focus through the fields, the list as a whole and the notes, and wraps around.
fn next_section(dialog: &mut FreeDialog, step: isize) {
    let mut sections = FIELDS.to_vec();
    sections.extend((dialog.row_count() > 0).then_some(FreeFocus::List));
    sections.extend((note_count(dialog) > 0).then_some(FreeFocus::Note(0)));
    let focus = if dialog.focus.is_in_list() { FreeFocus::List } else { dialog.focus };
    let current = sections.iter().position(|section| *section == focus);
    let next = cursor::wrapped(current.unwrap_or(sections.len() - 1), step, sections.len());
    match sections.get(next).copied().unwrap_or_default() {
        FreeFocus::List => dialog.focus_row(0),
        focus => set_focus(dialog, focus),
    }
}

/// Moves the focus by `rows` through the fields, each row of the list and each note.
fn move_focus(dialog: &mut FreeDialog, rows: isize) {
    let first_note = FIELDS.len() + dialog.row_count();
    let next = cursor::moved(dialog.focus_position(), rows, first_note + note_count(dialog));
    match (FIELDS.get(next), next.checked_sub(first_note)) {
        (Some(field), _) => set_focus(dialog, *field),
        (None, Some(index)) => set_focus(dialog, FreeFocus::Note(index)),
        (None, None) => dialog.focus_row(next - FIELDS.len()),
    }
}

/// Switches to the next or previous file system.
fn next_volume(state: &mut State, step: isize, effects: &mut Effects) {
    let current = form(state).map(|dialog| dialog.dir.clone());
    let next = state.world.volumes.as_ref().zip(current).and_then(|(facts, dir)| {
        let row = row_of(&facts.report, &dir)?;
        let first = row.shares_with.as_ref().unwrap_or(&dir);
        let firsts = facts.report.rows.iter().filter(|other_row| other_row.shares_with.is_none());
        let dirs: Vec<&PathBuf> = firsts.map(|row| &row.facts.dir).collect();
        let at = dirs.iter().position(|dir| *dir == first)?;
        let next = *dirs.get(cursor::wrapped(at, step, dirs.len()))?;
        (next != first).then(|| next.clone())
    });
    if let Some(dir) = next {
        read(state, dir, effects);
    }
}

/// Asks for the plan of the marked rows, or says why there is none. If the rows are not for the typed amount, it reads
/// them again first. On a running broker, a marked change to the cluster is planned instead of a cleanup.
fn submit(state: &mut State, effects: &mut Effects) {
    let Some(dialog) = form(state) else { return };
    let amount = dialog.amount.value();
    let target = dialog.target;
    if target.is_none() && !amount.trim().is_empty() {
        dialog.error = dialog.amount().err();
        return set_focus(dialog, FreeFocus::Amount);
    }
    let mut offered = dialog.offer().map(|offer| offer.target);
    if dialog.live.is_some() {
        if dialog.listed_amount != target {
            let dir = dialog.dir.clone();
            return read(state, dir, effects);
        }
        let request = dialog.marked().find_map(Remedy::request);
        if let Some(request) = request {
            let is_lasting = dialog.marked().any(Remedy::is_lasting);
            state.view.dialogs.lasting_request = is_lasting.then(|| request.clone());
            state.view.dialogs.origin = state.view.overlays.pop();
            return match request {
                AdminRequest::Several(_) => open::plan_change(state, request, effects),
                _ => state.follow_with(Action::Do(Operation::Change(request))),
            };
        }
        if dialog.marked().any(|remedy| remedy.fit().is_some()) {
            dialog.error = Some("The selected topics cannot make the volume fit. Select more of them.".to_owned());
            return;
        }
        offered = Some(target.unwrap_or(0));
    }
    let Some(offered) = offered.filter(|amount| target.is_none_or(|target| target == *amount)) else {
        dialog.plans_when_read = true;
        if dialog.stage != FreeStage::Reading && !dialog.dir.as_os_str().is_empty() {
            let dir = dialog.dir.clone();
            read(state, dir, effects);
        }
        return;
    };
    if dialog.class().is_none() {
        let text = if dialog.row_count() == 0 {
            "There is nothing on this volume that krescue can delete."
        } else {
            "Nothing is selected. Move to a row and press Space."
        };
        dialog.error = Some(text.to_owned());
    } else if dialog.backup_obstacle().is_some() {
        dialog.focus = FreeFocus::Backup;
    } else {
        // If the target cannot be reached, the plan is for what is marked.
        dialog.is_changed |= dialog.gain() < offered;
        let request = dialog.request();
        if request.choices.rows.is_empty() {
            open::clean_up(state, request, effects);
        } else {
            state.view.dialogs.origin = state.view.overlays.pop();
            open::submit(state, Submission::plan(Request::Cleanup(request)), effects);
        }
    }
}
