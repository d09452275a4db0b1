//! Draws the retention form at the bottom of the screen, so that the segment map above shows the effect of each key.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use super::outcome::{self, RetentionObstacle};
use super::state::{CurrentLimit, RetentionField, RetentionForm, RetentionFormStatus};
use crate::dashboard::action::{Action, Operation};
use crate::dashboard::forms::forecast::{self, VolumePreview};
use crate::dashboard::forms::route::limits::is_set_by_default;
use crate::dashboard::kit::TextField;
use crate::dashboard::kit::view::drawn::{self, ClickTarget};
use crate::dashboard::kit::view::{
    CANCEL, CHOICE_KEYS, Dialog, DialogPlacement, KeyHint, Prose, Theme, add_name_choices, cells, field_spans,
    highlight_keys,
};
use crate::dashboard::state::State;
use crate::plan::retention::WhatIfScope;
use crate::present::cleanup::backup::BackupField;
use crate::present::retention::settings::{size_limit_text, time_limit_text};
use crate::present::text;

/// The width of the labels, and the least width of the values.
const LABEL_WIDTH: usize = 16;
const VALUE_WIDTH: usize = 15;
/// From this height on, a blank line separates the fields from their effect.
const MIN_HEIGHT_FOR_GAP: u16 = 24;
/// From this age of the segment list on, the preview says how old it is.
const SHOW_AGE_AFTER_MS: i64 = 15_000;

pub(crate) fn render(state: &State, theme: &Theme, screen: Rect, buf: &mut Buffer) {
    let Some(form) = &state.view.segments.form else { return };
    let mut dialog = Dialog::new("Retention", screen.width);
    dialog.placement = DialogPlacement::Bottom;
    if state.world.is_broker_down() {
        // A limit for a whole topic can wait until the broker starts, and is then set on the topic. That is the default
        // only if no other broker answers.
        let text = if form.pending_limits().is_empty() || !is_set_by_default(state) {
            "Stopped broker: deletes once, changes no setting"
        } else {
            "Stopped broker: the limit waits for its start"
        };
        dialog.badge = Some(Span::styled(text, theme.warn));
    }
    dialog.scroll = form.scroll;
    let view = FormView { state, form, theme };
    view.add_fields(&mut dialog.body);
    if screen.height >= MIN_HEIGHT_FOR_GAP {
        dialog.body.blank();
    }
    view.add_effect(&mut dialog.body);
    if let Some(preview) = VolumePreview::of_limits(state) {
        forecast::add_preview(&mut dialog.body, &preview, screen, theme);
    }
    let on_enter = form.operation_on_enter(state);
    dialog.keep_visible = (form.status != RetentionFormStatus::Editing).then(|| dialog.body.paragraph_count());
    dialog.body.hanging(vec![Span::raw("  ")], view.status_spans(on_enter.as_ref()));
    dialog.keys.extend(on_enter.is_ok().then_some(KeyHint::new("Enter", "Review the plan")));
    dialog.keys.push(KeyHint::new("↑↓", "Move"));
    if matches!(form.focus, RetentionField::Scope | RetentionField::Backup) {
        dialog.keys.push(KeyHint::new("←→", "Change"));
    }
    dialog.keys.push(CANCEL);
    if form.shows_name_list() {
        dialog.keys = CHOICE_KEYS.to_vec();
    }
    // The form may cover the header, so that its height does not change with the header's.
    let from_top = Rect::new(screen.x, 0, screen.width, screen.bottom());
    dialog.render(theme, from_top, buf);
    // The dialog has recorded how far the page keys move, and that can be 1. The form would take a move by 1 for an
    // arrow key and change its focus, so the record is dropped.
    drawn::edit_frame_record(|drawn| drawn.paging = None);
}

struct FormView<'a> {
    state: &'a State,
    form: &'a RetentionForm,
    theme: &'a Theme,
}

impl FormView<'_> {
    /// Says why the last plan has failed, or else what Enter does or why it does nothing.
    fn status_spans(&self, on_enter: Result<&Operation, &RetentionObstacle>) -> Vec<Span<'static>> {
        let form = self.form;
        let theme = self.theme;
        let (text, style) = match (&form.status, on_enter) {
            (RetentionFormStatus::Failed(cause), _) => (cause.clone(), theme.danger),
            (_, Ok(operation)) => (outcome::operation_text(form, operation), theme.text),
            (RetentionFormStatus::Refused, Err(obstacle)) => (outcome::obstacle_text(form, obstacle), theme.danger),
            (_, Err(obstacle)) => {
                use RetentionObstacle::{DeletesOnlyLater, NothingTyped, StillReading};
                let is_harmless = matches!(obstacle, NothingTyped | StillReading | DeletesOnlyLater);
                (outcome::obstacle_text(form, obstacle), if is_harmless { theme.text } else { theme.warn })
            }
        };
        let mut spans = highlight_keys(&text, theme);
        for span in spans.iter_mut().filter(|span| span.style == theme.text) {
            span.style = style;
        }
        spans
    }

    fn add_fields(&self, body: &mut Prose) {
        let form = self.form;
        let theme = self.theme;
        let partitions = text::plural(form.impact.partitions, "partition", "partitions");
        let scope = match (&form.scope_error, &form.scope) {
            (Some(hint), _) if form.shows_name_list() => Span::styled(hint.clone(), theme.text),
            (Some(error), _) => Span::styled(error.clone(), theme.danger),
            (None, WhatIfScope::Partition(_)) => Span::styled("this partition only", theme.text),
            (None, _) => Span::styled(format!("{partitions} on this broker"), theme.text),
        };
        self.add_field(body, RetentionField::Scope, &form.scope_input, scope);
        if form.shows_name_list() {
            add_name_choices(body, &form.matching_names, cells(2 + LABEL_WIDTH), theme);
        }
        let time = self.limit_note(&form.time_limit(), &form.time_input, form.current_time, time_limit_text);
        self.add_field(body, RetentionField::Time, &form.time_input, time);
        let size = self.limit_note(&form.size_limit(), &form.size_input, form.current_size, size_limit_text);
        // A *proposed* field still has the current limit, in exact bytes. The note adds it as the pane rounds it.
        let size = match form.current_size {
            CurrentLimit::Same(limit @ 1024..) if form.size_input.is_proposed() && limit % 1024 != 0 => {
                Span::styled(format!("= {}", text::bytes(limit.unsigned_abs())), theme.text)
            }
            _ => size,
        };
        self.add_field(body, RetentionField::Size, &form.size_input, size);
        if self.state.world.is_broker_down() {
            let backup_size = form.backup_size(self.state.view.segments.backup_volume.as_ref());
            let BackupField { value, note, tone } = BackupField::of_deletion(form.backup_choice, backup_size);
            let note = match form.focus {
                RetentionField::Backup => format!("{note} (Space changes this)"),
                _ => note,
            };
            self.add_field(
                body,
                RetentionField::Backup,
                &TextField::proposed(value),
                Span::styled(note, theme.tone(tone)),
            );
        }
    }

    /// Returns the text beside a limit: its error, else how it was understood and the current value.
    fn limit_note(
        &self,
        parsed: &Result<Option<i64>, String>,
        field: &TextField,
        current: CurrentLimit,
        format: fn(i64) -> String,
    ) -> Span<'static> {
        let text = match parsed {
            Err(error) => return Span::styled(error.clone(), self.theme.danger),
            Ok(Some(value)) => format!("= {} ({})", format(*value), outcome::current_limit_text(current, format)),
            Ok(None) if field.is_proposed() => String::new(),
            Ok(None) => outcome::current_limit_text(current, format),
        };
        Span::styled(text, self.theme.text)
    }

    fn add_field(&self, body: &mut Prose, row: RetentionField, field: &TextField, note: Span<'static>) {
        let theme = self.theme;
        let has_focus = self.form.focus == row;
        let name = match row {
            RetentionField::Scope => "Scope",
            RetentionField::Time => "Retention time",
            RetentionField::Size => "Retention size",
            RetentionField::Backup => "Backup",
        };
        let label = if has_focus {
            Span::styled(format!("› {name:LABEL_WIDTH$}"), theme.key.patch(theme.title))
        } else {
            Span::styled(format!("  {name:LABEL_WIDTH$}"), theme.text)
        };
        let mut spans = field_spans(field, has_focus, theme);
        if field.value().is_empty() && row != RetentionField::Scope {
            spans.push(Span::styled("unchanged", theme.dim));
        }
        let used: usize = spans.iter().map(Span::width).sum();
        spans.push(Span::raw(" ".repeat(VALUE_WIDTH.saturating_sub(used).max(2))));
        spans.push(note);
        let distance = row as isize - self.form.focus as isize;
        body.hanging(vec![label], spans).clickable(ClickTarget::Action(Action::Tab(distance)));
    }

    /// Adds what the typed limits would free. Without any, it adds what has expired.
    fn add_effect(&self, body: &mut Prose) {
        let Some(facts) = &self.state.world_on_screen().retention else { return };
        let theme = self.theme;
        let impact = &self.form.impact;
        let is_preview = self.state.view.segments.is_preview();
        let name = if is_preview { "Would delete" } else { "Expired now" };
        let label = |name| vec![Span::styled(format!("  {name:LABEL_WIDTH$}"), theme.title)];
        let style = if impact.newly_expired.segments > 0 { theme.danger } else { theme.title };
        // With a running broker, the text counts no records, because the other replicas have other segments.
        let describe =
            if self.state.world.is_broker_running() { outcome::local_deletion_text } else { outcome::deletion_text };
        let mut amount = vec![Span::styled(describe(impact.deleted), style)];
        if self.state.now.0.saturating_sub(facts.read_at.0) >= SHOW_AGE_AFTER_MS {
            let age = text::age(facts.read_at, self.state.now);
            amount.push(Span::styled(format!(" (read {age})"), theme.warn));
        }
        body.hanging(label(name), amount);
        let comparison = if is_preview { outcome::comparison_text(impact) } else { outcome::exceptions_text(impact) };
        body.hanging(label(""), vec![Span::styled(comparison, theme.text)]);
    }
}
