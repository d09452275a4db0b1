//! Turns keys and clicks into actions, by what the last frame shows.

use crossterm::event::{KeyCode, KeyEvent, MouseButton, MouseEvent, MouseEventKind};
use ratatui::layout::Position;

use super::root::Root;
use super::{dialog_keys, keymap};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::event::Event;
use crate::dashboard::forms::command;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::cursor;
use crate::dashboard::kit::view::drawn::{Drawn, DrawnTable, Resort, Target};
use crate::dashboard::state::State;
use crate::dashboard::state::notice::Level;
use crate::terms::Timestamp;

impl Root {
    pub fn on_key(&self, state: &State, key: KeyEvent) -> Action {
        let mut drawn = self.drawn.borrow_mut();
        let action = match state.view.top() {
            Some(overlay) => dialog_keys::on_key(overlay, state, key).map(|action| drawn.page(action, key.code)),
            None => self.in_pane(state, key, &mut drawn),
        };
        drawn.outdate(action.unwrap_or(Action::Nothing))
    }

    fn in_pane(&self, state: &State, key: KeyEvent, drawn: &mut Drawn) -> Option<Action> {
        if keymap::is_interrupt(key) {
            return Some(Action::Quit);
        }
        if state.view.viewer.as_ref().is_some_and(|viewer| viewer.input.is_some()) {
            return keymap::edit(key);
        }
        let key = keymap::level_key(key);
        if matches!(drawn.table, Some(DrawnTable::SelfSorting { .. }))
            && let Some(sort) = keymap::find(&keymap::SORT, key, 1)
        {
            drawn.resorts.push(match sort {
                Action::SortBeside(step) => Resort::Beside(step),
                _ => Resort::Reverse,
            });
            return None;
        }
        let shared = [&keymap::FORMS[..], &keymap::GLOBAL];
        let action = self.pane(state).on_key(state, key);
        let action = action.or_else(|| shared.iter().find_map(|table| keymap::find(table, key, 1)))?;
        Some(drawn.follow_order(action))
    }

    /// Returns the event of a click or of the wheel. A click never confirms a plan.
    pub(crate) fn on_mouse(&self, state: &State, mouse: MouseEvent, at: Timestamp) -> Option<Event> {
        let cell = Position::new(mouse.column, mouse.row);
        let event = |action| Some(Event::Action { action, at });
        let target = match mouse.kind {
            MouseEventKind::ScrollUp => Target::Key(KeyCode::Up),
            MouseEventKind::ScrollDown => Target::Key(KeyCode::Down),
            MouseEventKind::Down(MouseButton::Left) => {
                let target = self.drawn.borrow().target_at(cell)?;
                let is_harmless = matches!(target, Target::Key(KeyCode::Esc | KeyCode::PageUp | KeyCode::PageDown));
                if state.view.top().is_some_and(Overlay::has_prompt) && !is_harmless {
                    let text = "A click never confirms a plan. Use the keyboard.".to_owned();
                    return Some(Event::Notice { level: Level::Note, text });
                }
                target
            }
            _ => return None,
        };
        if let Target::Key(key) = target {
            return event(self.on_key(state, key.into()));
        }
        let mut drawn = self.drawn.borrow_mut();
        let action = match (target, drawn.table.take()) {
            (Target::Act(action), _) => action,
            (Target::Listed(index, name), _) => {
                let pane = drawn.pane_at(state, cell);
                drawn.targets.clear();
                return Some(Event::RowClicked { pane, index, name });
            }
            (Target::Row(0), _) => Action::Enter,
            (Target::Row(step), _) => Action::MoveBy(step),
            (Target::Column(index, _), Some(DrawnTable::SelfSorting { .. })) => {
                drawn.resorts.push(Resort::By(index));
                Action::Nothing
            }
            (Target::Column(index, _), Some(DrawnTable::Ordered(Some(sorted)))) if index == sorted => Action::TurnOrder,
            (Target::Column(_, title), _) if state.view.viewer.is_none() => {
                command::parse::sort_by_title(state, &title)?
            }
            _ => Action::Nothing,
        };
        event(drawn.outdate(action))
    }
}

impl Drawn {
    /// Returns the pane at a cell. The panes of the overview are its rows.
    fn pane_at(&self, state: &State, cell: Position) -> PaneId {
        let first = self.targets.iter().find(|(area, _)| area.contains(cell));
        match (state.view.pane, first) {
            (PaneId::Overview, Some((_, Target::Row(step)))) => {
                let mut focus = state.view.focus;
                focus.step(*step);
                focus.pane()
            }
            (pane, _) => pane,
        }
    }

    /// Forgets what `action` may change, because more input can arrive before the next frame.
    fn outdate(&mut self, action: Action) -> Action {
        if action != Action::Nothing {
            self.targets.clear();
            self.paging = None;
        }
        if !matches!(action, Action::Nothing | Action::MoveBy(_)) {
            self.table = None;
        }
        action
    }

    /// Makes a move in a dialog skip no line, and stop at the end.
    fn page(&self, action: Action, key: KeyCode) -> Action {
        let Some(paging) = self.paging else {
            return action;
        };
        match (action, key, paging.end) {
            (Action::MoveBy(_), KeyCode::PageDown, _) => Action::MoveBy(paging.down),
            (Action::MoveBy(_), KeyCode::PageUp, _) => Action::MoveBy(paging.up),
            (Action::MoveBy(step @ ..0), _, Some(end)) => Action::MoveBy(end.min(0) + step),
            (Action::MoveBy(step), _, Some(end)) => Action::MoveBy(step.min(end)),
            (action, ..) => action,
        }
    }

    /// Translates a move in a table that sorts itself into a move among the state's rows.
    fn follow_order(&mut self, action: Action) -> Action {
        let Some(DrawnTable::SelfSorting { order, place }) = &mut self.table else {
            return action;
        };
        let Some(&from) = order.get(*place) else {
            return action;
        };
        *place = match action {
            Action::MoveBy(step) => cursor::moved(*place, step, order.len()),
            Action::First => 0,
            Action::Last => order.len() - 1,
            action => return action,
        };
        let to = order.get(*place).copied().unwrap_or(from);
        Action::MoveBy(to.cast_signed() - from.cast_signed())
    }
}
