//! Draws the retention form at the bottom of the screen, so that the segment map above shows the effect of each key.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use super::outcome::{self, RetentionObstacle};
use super::state::{CurrentLimit, FormRow, FormStatus, RetentionForm};
use crate::dashboard::action::Action;
use crate::dashboard::forms::forecast::{self, VolumePreview};
use crate::dashboard::forms::route::limits::is_sent_by_default;
use crate::dashboard::kit::TextField;
use crate::dashboard::kit::view::drawn::{self, ClickTarget};
use crate::dashboard::kit::view::{
    CANCEL, CHOICE_KEYS, Dialog, DialogPlacement, KeyHint, Prose, Theme, add_choice, cells, field_spans, with_keys,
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
const SPACIOUS: u16 = 24;
/// From this age on, in ms, the preview says how old its segments are.
const OLD_MS: i64 = 15_000;

pub(crate) fn render(state: &State, theme: &Theme, screen: Rect, buf: &mut Buffer) {
    let Some(form) = &state.view.segments.form else {
        return;
    };
    let mut dialog = Dialog::new("Retention", screen.width);
    dialog.anchor = DialogPlacement::Bottom;
    if state.world.is_broker_down() {
        let text = if form.pending_limits().is_empty() || !is_sent_by_default(state) {
            "Stopped broker: deletes once, changes no setting"
        } else {
            "Stopped broker: the limit waits for its start"
        };
        dialog.badge = Some(Span::styled(text, theme.warn));
    }
    dialog.scroll = form.scroll;
    let view = FormView { state, form, theme };
    view.add_fields(&mut dialog.body);
    if screen.height >= SPACIOUS {
        dialog.body.blank();
    }
    view.add_effect(&mut dialog.body);
    if let Some(preview) = VolumePreview::of_limits(state) {
        forecast::add(&mut dialog.body, &preview, screen, theme);
    }
    let route = form.route(state);
    let (text, style) = match (&form.status, &route) {
        (FormStatus::Failed(cause), _) => (cause.clone(), theme.danger),
        (_, Ok(act)) => (outcome::next_step(form, act), theme.text),
        (status, Err(obstacle)) => {
            use RetentionObstacle::{NothingTyped, OnlyLater, StillReading};
            let style = match (status, obstacle) {
                (FormStatus::Refused, _) => theme.danger,
                (_, NothingTyped | StillReading | OnlyLater) => theme.text,
                _ => theme.warn,
            };
            (outcome::obstacle(form, obstacle), style)
        }
    };
    let mut spans = with_keys(&text, theme);
    for span in spans.iter_mut().filter(|span| span.style == theme.text) {
        span.style = style;
    }
    dialog.keep_visible = (form.status != FormStatus::Editing).then(|| dialog.body.len());
    dialog.body.hanging(vec![Span::raw("  ")], spans);
    dialog.keys.extend(route.is_ok().then_some(KeyHint::new("Enter", "Review the plan")));
    dialog.keys.push(KeyHint::new("↑↓", "Move"));
    if matches!(form.focus, FormRow::Scope | FormRow::Backup) {
        dialog.keys.push(KeyHint::new("←→", "Change"));
    }
    dialog.keys.push(CANCEL);
    if form.is_choosing() {
        dialog.keys = CHOICE_KEYS.to_vec();
    }
    // The height of the form may not depend on how many lines the header takes.
    let from_top = Rect::new(screen.x, 0, screen.width, screen.bottom());
    dialog.render(theme, from_top, buf);
    // The form scrolls by single paragraphs, and a step of 1 would move its focus.
    drawn::note(|drawn| drawn.paging = None);
}

struct FormView<'a> {
    state: &'a State,
    form: &'a RetentionForm,
    theme: &'a Theme,
}

impl FormView<'_> {
    fn add_fields(&self, body: &mut Prose) {
        let form = self.form;
        let theme = self.theme;
        let partitions = text::plural(form.impact.partitions, "partition", "partitions");
        let scope = match (&form.scope_error, &form.scope) {
            (Some(hint), _) if form.is_choosing() => Span::styled(hint.clone(), theme.text),
            (Some(error), _) => Span::styled(error.clone(), theme.danger),
            (None, WhatIfScope::Partition(_)) => Span::styled("this partition only", theme.text),
            (None, _) => Span::styled(format!("{partitions} on this broker"), theme.text),
        };
        self.add_field(body, FormRow::Scope, &form.scope_name, scope);
        if form.is_choosing() {
            add_choice(body, &form.choice, cells(2 + LABEL_WIDTH), theme);
        }
        let time = self.note(&form.time_limit(), &form.time, form.current_time, time_limit_text);
        self.add_field(body, FormRow::Time, &form.time, time);
        let size = self.note(&form.size_limit(), &form.size, form.current_size, size_limit_text);
        // The field has the exact value, and the pane a rounded one.
        let size = match form.current_size {
            CurrentLimit::Same(limit @ 1024..) if form.size.is_proposed() && limit % 1024 != 0 => {
                Span::styled(format!("= {}", text::bytes(limit.unsigned_abs())), theme.text)
            }
            _ => size,
        };
        self.add_field(body, FormRow::Size, &form.size, size);
        if self.state.world.is_broker_down() {
            let room = form.backup_room(self.state.view.segments.backup_place.as_ref());
            let BackupField { value, note, tone } = BackupField::of(form.copies, room);
            let note = match form.focus {
                FormRow::Backup => format!("{note} (Space changes this)"),
                _ => note,
            };
            self.add_field(body, FormRow::Backup, &TextField::proposed(value), Span::styled(note, theme.tone(tone)));
        }
    }

    /// Returns the text beside a limit: its error, else how it was understood and the current value.
    fn note(
        &self,
        parsed: &Result<Option<i64>, String>,
        field: &TextField,
        current: CurrentLimit,
        format: fn(i64) -> String,
    ) -> Span<'static> {
        let text = match parsed {
            Err(error) => return Span::styled(error.clone(), self.theme.danger),
            Ok(Some(value)) => format!("= {} ({})", format(*value), outcome::current(current, format)),
            Ok(None) if field.is_proposed() => String::new(),
            Ok(None) => outcome::current(current, format),
        };
        Span::styled(text, self.theme.text)
    }

    fn add_field(&self, body: &mut Prose, row: FormRow, field: &TextField, note: Span<'static>) {
        let theme = self.theme;
        let has_focus = self.form.focus == row;
        let name = match row {
            FormRow::Scope => "Scope",
            FormRow::Time => "Retention time",
            FormRow::Size => "Retention size",
            FormRow::Backup => "Backup",
        };
        let label = if has_focus {
            Span::styled(format!("› {name:LABEL_WIDTH$}"), theme.key.patch(theme.title))
        } else {
            Span::styled(format!("  {name:LABEL_WIDTH$}"), theme.text)
        };
        let mut spans = field_spans(field, has_focus, theme);
        if field.value().is_empty() && row != FormRow::Scope {
            spans.push(Span::styled("unchanged", theme.dim));
        }
        let used: usize = spans.iter().map(Span::width).sum();
        spans.push(Span::raw(" ".repeat(VALUE_WIDTH.saturating_sub(used).max(2))));
        spans.push(note);
        let step = row as isize - self.form.focus as isize;
        body.hanging(vec![label], spans).clickable(ClickTarget::Act(Action::Complete(step)));
    }

    /// Adds what the typed limits would free. Without any, it adds what has expired.
    fn add_effect(&self, body: &mut Prose) {
        let Some(facts) = &self.state.shown().retention else {
            return;
        };
        let theme = self.theme;
        let impact = &self.form.impact;
        let is_preview = self.state.view.segments.is_preview();
        let name = if is_preview { "Would delete" } else { "Expired now" };
        let label = |name| vec![Span::styled(format!("  {name:LABEL_WIDTH$}"), theme.title)];
        let style = if impact.additional.segments > 0 { theme.danger } else { theme.title };
        let describe = if self.state.world.is_broker_running() { outcome::local_amount } else { outcome::amount };
        let mut amount = vec![Span::styled(describe(impact.deleted), style)];
        if self.state.now.0.saturating_sub(facts.at.0) >= OLD_MS {
            let age = text::age(facts.at, self.state.now);
            amount.push(Span::styled(format!(" (read {age})"), theme.warn));
        }
        body.hanging(label(name), amount);
        let comparison = if is_preview { outcome::comparison(impact) } else { outcome::exceptions(impact) };
        body.hanging(label(""), vec![Span::styled(comparison, theme.text)]);
    }
}
