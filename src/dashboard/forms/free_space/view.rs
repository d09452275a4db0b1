//! Draws the form that frees space. A row is *marked* if its box is checked. The *offer* lists what can be deleted, and
//! each row is a *remedy*, one way to free space. Its risk is class A (no data loss), B (Kafka would delete it too) or
//! C (valid records are lost). A *deletion* is a row of stale files or segments in one partition dir, and can be marked
//! in part. Any other row, such as a move, is a *whole row*. A *fit* is a remedy of a running broker that shortens the
//! retention of topics until they fit the volume. It has a row for each topic.
//!
//! ```text
//! ┌ Free space on data1 ─────────────────────────────────────────── No data loss ┐
//! │   Volume   ‹ data1 ›  100% used, 0 B free of 1.75 TiB                        │
//! │ › Amount   50 GiB▏                                                           │
//! │   Backup   ‹ keep a copy ›  Copying takes about 12 min.                      │
//! │                                                                              │
//! │           FREES  RISK          WHAT               WHERE                      │
//! │   [x]  71.0 GiB  No data loss  deleted partition  old-3.3f0c…-delete         │
//! │   [ ]  46.0 GiB  DATA LOSS     46 oldest segments clicks-3                   │
//! │                                                                              │
//! │ Frees 71.0 GiB. No record is lost.                                           │
//! │ Enter Review the plan  ↑↓ Move  Esc Cancel                                   │
//! └──────────────────────────────────────────────────────────────────────────────┘
//! ```

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::state::{ADD_RECORDS_KEY, FIELDS, FreeSpaceFocus, FreeSpaceForm, OfferStage};
use crate::dashboard::forms::forecast::{self, VolumePreview};
use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Dialog, KeyHint, Prose, Theme, field_spans};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::report_row_of;
use crate::dashboard::state::State;
use crate::plan::Class;
use crate::plan::cleanup::{Remedy, RemedyList};
use crate::plan::loss::{LossClaim, LossEvidence};
use crate::present::account::{self, DELETED_BACKUP, UNRECOGNIZED_FILE};
use crate::present::cleanup::backup::{BackupField, backup_obstacle_text};
use crate::present::cleanup::list::{
    CleanupList, fit_topic_text, group_counts_text, needed_size_text, remedy_brokers, remedy_freed_text, remedy_object,
    remedy_place, remedy_risk, remedy_title, remedy_when, short_list_indexes,
};
use crate::present::cleanup::offer::FreeOffer;
use crate::present::cleanup::{self, CleanupNote, kept_history_text};
use crate::present::text::{self, bytes, finding_sentence};

const MAX_WIDTH: u16 = 116;
/// The lines of the form that are not used for the rows of the list.
const OTHER_LINES: u16 = 13;
const DETAIL_LINES: u16 = 4;
/// A name is not shortened below this width. A row that is then too long wraps.
const MIN_NAME_WIDTH: u16 = 12;
const SELECT_ROW_HINT: &str = "Press Space if this is no longer needed here.";

/// Draws the form in `screen`. If its list needs more room, it uses `tall`, which also covers the header's verdict.
pub(crate) fn render(
    form: &FreeSpaceForm,
    state: &State,
    theme: &Theme,
    (screen, tall): (Rect, Rect),
    buf: &mut Buffer,
) {
    // A remedy of a running broker takes two lines.
    let lines = form.row_count() * if form.running_broker.is_some() { 2 } else { 1 };
    let preview = VolumePreview::of_selection(state, form);
    let preview_lines = preview.as_ref().map_or(0, |_| forecast::max_height(tall));
    let fits = lines + usize::from(OTHER_LINES + DETAIL_LINES + preview_lines) <= usize::from(screen.height);
    let screen = if fits { screen } else { tall };
    let mut page = FreeSpaceView { dialog: Dialog::new("Free space", MAX_WIDTH), form, state, theme };
    page.add_fields();
    let rest = Rect { height: screen.height.saturating_sub(preview_lines), ..screen };
    if let Some(preview) = &preview {
        forecast::add_preview(&mut page.dialog.pinned, preview, tall, theme);
    }
    page.dialog.badge =
        loss_claim(form).map(|claim| Span::styled(account::claim_label(&claim), risk_style(claim.class(), theme)));
    page.dialog.border = (form.highest_risk() == Some(Class::C)).then_some(theme.danger);
    if let Some(list) = &form.running_broker {
        page.add_running_broker_rows(list, rest);
        page.add_running_broker_effect(list);
    } else if let Some(offer) = form.offer() {
        page.add_rows(rest);
        page.add_notes(offer);
        page.add_cleanup_effect(offer);
    } else if form.stage == OfferStage::Reading || form.error.is_none() {
        let next = if form.plans_when_read { "The plan opens next." } else { "You can already type the amount." };
        page.dialog.body.blank().text(format!("Looking for ways to free space. {next}"), theme.busy);
    }
    page.add_problems();
    let mut dialog = page.dialog;
    dialog.keys = key_hints(form);
    dialog.render(theme, screen, buf);
}

fn key_hints(form: &FreeSpaceForm) -> Vec<KeyHint> {
    let focus = form.focus;
    let is_stale_file = form.focused_deletion().is_some_and(|deletion| deletion.log_start.is_none());
    let has_segments = !is_stale_file && !form.is_on_whole_row();
    let mut keys = vec![("Enter", "Review the plan"), ("↑↓", "Move")];
    match focus {
        FreeSpaceFocus::Volume | FreeSpaceFocus::Backup => keys.push(("←→", "Change")),
        FreeSpaceFocus::Amount => {}
        FreeSpaceFocus::List | FreeSpaceFocus::Row(_) if has_segments => {
            keys.extend([("Space", "Select"), ("←→", "Segments")]);
        }
        FreeSpaceFocus::List | FreeSpaceFocus::Row(_) | FreeSpaceFocus::Topic { .. } => keys.push(("Space", "Select")),
        FreeSpaceFocus::Note(_) => keys.push(("r", "Update for this amount")),
    }
    if focus.is_in_list() {
        keys.push(("d", "Details"));
    }
    keys.push(("Esc", "Cancel"));
    keys.into_iter().map(|(key, label)| KeyHint::new(key, label)).collect()
}

fn risk_style(class: Class, theme: &Theme) -> Style {
    match class {
        Class::A => theme.good,
        Class::B => theme.warn,
        Class::C => theme.danger,
    }
}

/// Scrolls a list of `len` rows so that the focused row and the next one are among the `height` visible ones.
fn first_visible_row(focused: Option<usize>, len: usize, height: usize) -> usize {
    focused.map_or(0, |index| (index + 2).min(len).saturating_sub(height))
}

struct FreeSpaceView<'a> {
    dialog: Dialog,
    form: &'a FreeSpaceForm,
    state: &'a State,
    theme: &'a Theme,
}

impl FreeSpaceView<'_> {
    fn cursor_span(&self, has_focus: bool) -> Span<'static> {
        let style = self.theme.key.patch(self.theme.title);
        Span::styled(if has_focus { "› " } else { "  " }, style)
    }

    /// Adds a labelled paragraph, and scrolls to it if it has the focus.
    fn add_entry(&mut self, label: &str, has_focus: bool, body: Vec<Span<'static>>) {
        let style = if has_focus { self.theme.title } else { self.theme.dim };
        let prefix = vec![self.cursor_span(has_focus), Span::styled(format!("{label:<10}"), style)];
        if has_focus {
            self.dialog.keep_visible = Some(self.dialog.body.paragraph_count());
        }
        self.dialog.body.hanging(prefix, body);
    }

    /// Adds the rows around the focus as a table, and what the focused row costs.
    fn add_rows(&mut self, screen: Rect) {
        let form = self.form;
        let theme = self.theme;
        let list = form.cleanup_list();
        let focused = form.focused_row_position();
        let all = list.rows();
        self.dialog.body.blank();
        if all.is_empty() {
            self.dialog.body.text("  There is nothing on this volume that krescue can delete.", theme.warn);
            return;
        }
        let other_lines = OTHER_LINES + focused.map_or(0, |_| DETAIL_LINES);
        let height = usize::from(screen.height.saturating_sub(other_lines).clamp(5, 24));
        let first = first_visible_row(focused, all.len(), height);
        let visible: Vec<usize> = match focused {
            Some(_) => (first..all.len()).take(height).collect(),
            None => short_list_indexes(&all, height),
        };
        let mut header = format!("{:>14}  {:<13}  {:<18}  WHERE", "FREES", "RISK", "WHAT");
        if first > 0 {
            header = format!("{header}  (↑ {first} more)");
        }
        self.dialog.body.text(header, theme.heading());
        let available = self.dialog.inner_width(screen);
        let mut hidden = Vec::new();
        for (index, row) in all.iter().enumerate().skip(first) {
            if visible.contains(&index) {
                let spans = self.row_spans(&list, row, focused == Some(index), available);
                let target = self.row_target(index, focused == Some(index));
                self.dialog.body.line(spans).clickable(target);
            } else {
                hidden.push(*row);
            }
        }
        if !hidden.is_empty() {
            let selected = hidden.iter().filter(|row| row.is_marked).count();
            let text = format!("{} more ({selected} selected): {}", hidden.len(), group_counts_text(&hidden));
            self.dialog.body.hanging(vec![Span::raw("  ↓ ")], vec![Span::raw(text)]);
        }
        let Some(row) = focused.and_then(|index| all.get(index)) else { return };
        let (_, class) = remedy_risk(row);
        let loses_records = class == Class::C && row.is_marked;
        let mut details = list.details(row);
        // A deletion's last detail is its effect on the next startup. It stays folded unless valid records are lost.
        if !form.is_unfolded && row.deletion().is_some() && class != Class::C {
            details.pop();
        }
        for (index, (label, text)) in details.into_iter().enumerate() {
            let style = if loses_records && index == 0 { theme.danger } else { theme.text };
            self.dialog.keep_visible = Some(self.dialog.body.paragraph_count());
            self.add_entry(label, false, vec![Span::styled(text, style)]);
        }
    }

    /// Returns the cursor, the check box, the size and the risk of a row.
    fn row_start(&self, row: &Remedy, has_focus: bool) -> Vec<Span<'static>> {
        let theme = self.theme;
        let (check, style) = if row.is_marked { ("[x]", theme.title) } else { ("[ ]", theme.text) };
        let (risk, class) = remedy_risk(row);
        vec![
            self.cursor_span(has_focus),
            Span::styled(check, if has_focus { theme.selected } else { theme.key }),
            Span::styled(format!("{:>9}  ", bytes(row.freed)), style),
            Span::styled(format!("{risk:<15}"), risk_style(class, theme)),
        ]
    }

    /// Makes a click move the focus to the row at `position`, or select the row that has it.
    fn row_target(&self, position: usize, has_focus: bool) -> ClickTarget {
        if has_focus {
            return ClickTarget::Key(KeyCode::Char(' '));
        }
        ClickTarget::row(FIELDS.len() + position, self.form.focus_position())
    }

    fn row_spans(&self, list: &CleanupList<'_>, row: &Remedy, has_focus: bool, available: u16) -> Vec<Span<'static>> {
        let theme = self.theme;
        let style = if row.is_marked { theme.title } else { theme.text };
        let mut spans = self.row_start(row, has_focus);
        spans.push(Span::raw(format!("{:<18}  ", remedy_object(row))));
        let width_left = available.saturating_sub(spans.iter().map(|span| width(&span.content)).sum());
        let place = remedy_place(row);
        let remark = list.remark(row).map(|remark| format!(", {remark}"));
        // The details have the remark too, so it gives way to the name.
        let min_name_width = width(&place).min(MIN_NAME_WIDTH);
        let remark = remark.filter(|remark| width(remark) + min_name_width <= width_left).unwrap_or_default();
        let name_width = width_left.saturating_sub(width(&remark)).max(MIN_NAME_WIDTH);
        spans.push(Span::styled(cut_middle(&place, name_width), style));
        spans.push(Span::raw(remark));
        spans
    }

    /// Checks whether a note bears on the selection. The others are folded until `d` or the focus opens them.
    fn is_relevant(&self, note: &CleanupNote, offer: &FreeOffer) -> bool {
        let form = self.form;
        let unknown_groups = form.candidates.as_ref().and_then(|candidates| candidates.groups.gaps_text());
        if unknown_groups.is_some_and(|gaps| finding_sentence(&gaps) == note.text) {
            return form.highest_risk() > Some(Class::A);
        }
        match note.label {
            CleanupNote::WARNING => true,
            CleanupNote::STARTUP => false,
            // Other remedies matter unless the selection is enough and loses nothing.
            _ => {
                form.highest_risk() != Some(Class::A)
                    || form.net_gain() < offer.target_bytes
                    || cleanup::still_missing_text(offer, None, form.net_gain()).is_some()
            }
        }
    }

    fn add_notes(&mut self, offer: &FreeOffer) {
        let form = self.form;
        let is_open = form.is_unfolded || matches!(form.focus, FreeSpaceFocus::Note(_));
        let (visible, folded): (Vec<_>, Vec<_>) =
            cleanup::offer_notes(offer).into_iter().partition(|note| is_open || self.is_relevant(note, offer));
        self.dialog.body.blank();
        for (index, note) in visible.into_iter().enumerate() {
            let has_focus = self.form.focus == FreeSpaceFocus::Note(index);
            self.add_entry(note.label, has_focus, vec![Span::raw(note.text)]);
            if let Some(command) = note.command {
                if has_focus {
                    self.dialog.keep_visible = Some(self.dialog.body.paragraph_count());
                }
                self.add_entry("", false, vec![Span::styled(command, self.theme.key)]);
            }
        }
        if !folded.is_empty() {
            let count = text::plural(folded.len() as u64, "note", "notes");
            let target = ClickTarget::row(FIELDS.len() + form.row_count(), form.focus_position());
            // A typed amount takes `d` as text.
            let is_typing = form.focus == FreeSpaceFocus::Amount && form.amount_input.is_typed();
            let text = format!("  ▸ {count} ({})", if is_typing { "Tab" } else { "d" });
            self.dialog.body.text(text, self.theme.dim).clickable(target);
        }
    }

    /// Shows what the selection frees and loses, in the part of the dialog that does not scroll.
    fn add_cleanup_effect(&mut self, offer: &FreeOffer) {
        let form = self.form;
        let theme = self.theme;
        let pinned: &mut Prose = &mut self.dialog.pinned;
        let Some(claim) = loss_claim(form) else {
            let text = if form.is_on_whole_row() {
                format!("Nothing is selected. {SELECT_ROW_HINT}")
            } else if offer.target_bytes > 0 || !form.volume_marks.is_empty() {
                "Nothing is selected.".to_owned()
            } else {
                "Type an amount to see what would be deleted.".to_owned()
            };
            if form.error.is_none() && form.row_count() > 0 {
                pinned.text(text, theme.title);
            }
            return;
        };
        let freed = form.freed_bytes();
        let gain = form.net_gain();
        let loss = match claim {
            LossClaim::NoLoss | LossClaim::NotChecked(_) | LossClaim::OtherLoss => "No record is deleted.".to_owned(),
            LossClaim::DeletesBackup => DELETED_BACKUP.to_owned(),
            LossClaim::DeletesUnrecognized => UNRECOGNIZED_FILE.to_owned(),
            LossClaim::Risk(Class::C) => format!("{} of valid records are lost.", bytes(form.lost_bytes())),
            LossClaim::Risk(_) => "Only records past retention are deleted.".to_owned(),
        };
        let mut spans = vec![
            Span::styled(format!("Frees {}. ", bytes(freed)), theme.title),
            Span::styled(loss, risk_style(claim.class(), theme)),
        ];
        let candidates = form.candidates.as_ref();
        // The broker lacks `missing_bytes` to start and catch up. Of those, `blocking_bytes` must be freed to start.
        let needed_to_start =
            candidates.filter(|candidates| candidates.missing_bytes > 0).map(|candidates| candidates.blocking_bytes);
        let missing = cleanup::still_missing_text(offer, needed_to_start, gain);
        if gain < offer.target_bytes && missing.is_none() {
            let short = bytes(offer.target_bytes - gain);
            let text = if needed_to_start.is_some() && !form.is_amount_given {
                format!(" That is enough space to start. The other {short} is headroom.")
            } else {
                format!(" That is {short} less than the amount.")
            };
            spans.push(Span::styled(text, theme.warn));
        }
        pinned.line(spans);
        if let Some(text) =
            candidates.and_then(|candidates| kept_history_text(&candidates.as_candidates(), form.deletions()))
        {
            pinned.text(text, theme.text);
        }
        if let Some(missing) = missing {
            pinned.text(format!("{missing}."), theme.warn);
        }
        if let FreeSpaceFocus::Row(at) = form.focus
            && form.is_on_whole_row()
            && gain < offer.target_bytes
            && form.remedies.get(at).is_some_and(|remedy| !remedy.is_marked)
        {
            pinned.text(SELECT_ROW_HINT, theme.title);
        }
    }

    /// Shows why the selection cannot be planned or applied, in the part of the dialog that does not scroll.
    fn add_problems(&mut self) {
        let pinned = &mut self.dialog.pinned;
        for text in self.form.error.iter().chain(&self.form.unused_marks_note) {
            pinned.text(text.clone(), self.theme.warn);
        }
        if self.form.can_add_records() && !self.form.is_on_whole_row() {
            pinned.text(format!("Press {ADD_RECORDS_KEY} to add the oldest valid records."), self.theme.text);
        }
        let world = &self.state.world;
        let is_reported_offline = world.logs.report().is_some_and(|report| report.is_offline(&self.form.dir));
        // krescue can clean up an offline log dir of a running broker, and retention cannot.
        let is_offline = world.is_dir_offline(&self.form.dir) || is_reported_offline;
        let is_running = world.is_broker_running();
        if is_running && !is_offline && self.form.offer().is_some() {
            pinned.text("The broker is running now. Close this form and open it again for its ways.", self.theme.warn);
        } else if is_running && self.form.marked_for_cleanup().any(Remedy::is_move) {
            let text = "A move needs a stopped broker. The offline log dir needs a restart anyway: stop the \
                        broker, then press F again.";
            pinned.text(text, self.theme.warn);
        } else if let Some(obstacle) = self.form.backup_obstacle() {
            pinned.text(backup_obstacle_text(obstacle), self.theme.warn);
        }
    }

    fn choice_span(&self, value: &str, field: FreeSpaceFocus) -> Span<'static> {
        let has_focus = self.form.focus == field;
        let style = if has_focus { self.theme.selected } else { self.theme.title };
        Span::styled(format!("‹ {value} ›"), style)
    }

    fn add_fields(&mut self) {
        let form = self.form;
        let theme = self.theme;
        let focus = form.focus;
        self.add_field("Volume", FreeSpaceFocus::Volume, self.volume_spans());
        let mut amount = field_spans(&form.amount_input, focus == FreeSpaceFocus::Amount, theme);
        let freed = form.freed_bytes();
        // A difference that the rounded sizes hide is not worth a mention.
        let is_exceeded = |target| freed > target && bytes(freed) != bytes(target);
        if form.target_bytes.is_some_and(is_exceeded) {
            amount.push(Span::styled(" or more", theme.text));
        }
        if focus == FreeSpaceFocus::Amount && form.target_bytes.is_none() {
            amount.push(Span::styled("  such as 500k or 1.5 GiB", theme.dim));
        } else if let Some(candidates) = &form.candidates
            && (1..form.target_bytes.unwrap_or(0)).contains(&candidates.missing_bytes)
            && !form.is_amount_given
        {
            let hint = format!("  {} needed, plus headroom", bytes(candidates.missing_bytes));
            amount.push(Span::styled(hint, theme.dim));
        }
        self.add_field("Amount", FreeSpaceFocus::Amount, amount);
        self.add_field("Backup", FreeSpaceFocus::Backup, self.backup_spans());
    }

    /// Adds one of the [`FIELDS`]. A click selects it, or changes the selected one.
    fn add_field(&mut self, label: &str, field: FreeSpaceFocus, body: Vec<Span<'static>>) {
        let place = FIELDS.iter().position(|other| *other == field).unwrap_or(0);
        let focus = self.form.focus_position();
        self.add_entry(label, focus == place, body);
        let target = if focus == place { ClickTarget::Key(KeyCode::Right) } else { ClickTarget::row(place, focus) };
        self.dialog.body.clickable(target);
    }

    fn volume_spans(&self) -> Vec<Span<'static>> {
        let world = &self.state.world;
        let dir = &self.form.dir;
        let row = world.volumes.as_ref().and_then(|volumes| report_row_of(&volumes.report, dir));
        let name = match row {
            Some(row) => volumes::text::volume_label(world, row),
            None if !self.form.has_dir() => "not known yet".to_owned(),
            None => world.logs.dir_label(dir),
        };
        let usage = row.and_then(|row| row.facts.space).map(|space| {
            Span::raw(format!("  {}% used, {} free of {}", space.used_percent(), bytes(space.free), bytes(space.total)))
        });
        std::iter::once(self.choice_span(&name, FreeSpaceFocus::Volume)).chain(usage).collect()
    }

    fn backup_spans(&self) -> Vec<Span<'static>> {
        let form = self.form;
        let field = if form.running_broker.is_some() && form.marked_remedies().any(|remedy| remedy.request().is_some())
        {
            BackupField::of_admin_change()
        } else {
            BackupField::of_selection(
                form.backup_choice,
                form.backup_size(),
                form.highest_risk().map(|_| form.backup_facts()),
            )
        };
        let value = self.choice_span(field.value, FreeSpaceFocus::Backup);
        vec![value, Span::styled(format!("  {}", field.note), self.theme.tone(field.tone))]
    }

    /// Adds the rows around the focus. A remedy has two lines and a topic has one, so two topics add room for a row.
    fn add_running_broker_rows(&mut self, list: &RemedyList, screen: Rect) {
        let theme = self.theme;
        let remedies = &self.form.remedies;
        let all = self.form.rows_on_screen();
        let focused = self.form.focused_row_position();
        self.dialog.body.blank();
        for text in &list.warnings {
            self.dialog.body.text(text.clone(), theme.warn);
        }
        if all.is_empty() {
            self.dialog.body.text("  Nothing here can be freed while the broker is running.", theme.warn);
            return;
        }
        let topic_rows = all.len() - remedies.len();
        let height = usize::from((screen.height.saturating_sub(OTHER_LINES) / 2).clamp(4, 12)) + topic_rows.min(3) / 2;
        let first = first_visible_row(focused, all.len(), height);
        self.dialog.body.text(format!("{:>14}  {:<13}  WHAT", "FREES", "RISK"), theme.heading());
        for (at, row) in all.iter().enumerate().skip(first).take(height) {
            let has_focus = focused == Some(at);
            let target = self.row_target(at, has_focus);
            match *row {
                FreeSpaceFocus::Row(index) if let Some(remedy) = remedies.get(index) => {
                    let start = self.row_start(remedy, has_focus);
                    let indent = Span::raw(" ".repeat(start.iter().map(Span::width).sum()));
                    let body = &mut self.dialog.body;
                    body.hanging(start, vec![Span::raw(remedy_title(remedy))]).clickable(target.clone());
                    let effect = remedy.fit().map_or_else(
                        || format!("{}, on {}", remedy_when(remedy), remedy_brokers(remedy)),
                        needed_size_text,
                    );
                    body.hanging(vec![indent], vec![Span::styled(effect, theme.dim)]).clickable(target);
                }
                FreeSpaceFocus::Topic { remedy, topic }
                    if let Some(remedy) = remedies.get(remedy)
                        && let Some(topic) = remedy.fit().and_then(|fit| fit.topics.get(topic)) =>
                {
                    let chosen = if remedy.is_marked { "[x]" } else { "[·]" };
                    let check = Span::styled(
                        if topic.is_chosen { chosen } else { "[ ]" },
                        if has_focus { theme.selected } else { theme.key },
                    );
                    let name = Span::raw(format!(" {:<20} ", cut_middle(&topic.name, 20)));
                    let start = vec![self.cursor_span(has_focus), Span::raw("    "), check, name];
                    self.dialog.body.hanging(start, vec![Span::raw(fit_topic_text(topic))]).clickable(target);
                }
                _ => {}
            }
            if has_focus {
                self.dialog.keep_visible = Some(self.dialog.body.paragraph_count() - 1);
            }
        }
        if let hidden @ 1.. = all.len().saturating_sub(height) {
            self.dialog.body.text(format!("  ↑↓ {hidden} more"), theme.text);
        }
    }

    /// Shows what the selection frees and loses on a running broker, in the part of the dialog that does not scroll.
    fn add_running_broker_effect(&mut self, list: &RemedyList) {
        let theme = self.theme;
        let dialog = &mut self.dialog;
        if list.pending > 0 {
            dialog.pinned.text(format!("Kafka is already freeing {}.", bytes(list.pending)), theme.busy);
        }
        if self.form.error.is_some() {
            return;
        }
        let marked: Vec<&Remedy> = self.form.marked_remedies().collect();
        if self.form.listed_amount != self.form.target_bytes {
            dialog.pinned.text("Press Enter to list the ways for this amount.", theme.title);
        } else if !marked.is_empty() {
            // A remedy that `hastens_kafka` only makes Kafka delete sooner what it would delete anyway.
            let class = if self.form.marked_remedies().any(Remedy::loses_records) {
                dialog.border = Some(theme.danger);
                Class::C
            } else if self.form.marked_remedies().any(Remedy::hastens_kafka) {
                Class::B
            } else {
                Class::A
            };
            let claim = LossEvidence::of_selection(class, self.form.marked_for_cleanup()).claim();
            let is_later = self.form.marked_remedies().all(Remedy::deletes_only_later);
            let loss = match claim {
                LossClaim::NoLoss => "No record is lost.",
                LossClaim::NotChecked(_) | LossClaim::OtherLoss => "No record is deleted.",
                LossClaim::DeletesBackup => DELETED_BACKUP,
                LossClaim::DeletesUnrecognized => UNRECOGNIZED_FILE,
                LossClaim::Risk(Class::C) if is_later => "No record here is that old yet. All will expire sooner.",
                LossClaim::Risk(Class::C) => "Every replica loses valid records.",
                LossClaim::Risk(_) => "Only expired or replaced records are deleted.",
            };
            let freed = if let [only] = marked[..] { remedy_freed_text(only) } else { bytes(self.form.freed_bytes()) };
            let style = risk_style(claim.class(), theme);
            dialog.badge = Some(Span::styled(account::claim_label(&claim), style));
            dialog.pinned.line(vec![Span::styled(format!("Frees {freed}. "), theme.title), Span::styled(loss, style)]);
        } else if !self.form.remedies.is_empty() {
            dialog.pinned.text("Nothing is selected. Press Space to select a row.", theme.title);
        }
    }
}

/// Returns what may be said about the loss of the selection; `None` if nothing is selected.
fn loss_claim(form: &FreeSpaceForm) -> Option<LossClaim> {
    form.highest_risk()?;
    let marked = form.marked_remedies().filter_map(Remedy::deletion);
    let class = marked.map(|deletion| deletion.cost.class()).max().unwrap_or(Class::A);
    Some(LossEvidence::of_selection(class, form.marked_for_cleanup()).claim())
}
