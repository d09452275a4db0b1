//! Draws the form that frees space. The *offer* lists what can be deleted, and each row is a *remedy*, one way to free
//! space. Its risk is class A (no data loss), B (Kafka would delete it too) or C (valid records are lost).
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

use super::state::{ADD_RECORDS, FIELDS, FreeDialog, FreeFocus, FreeStage};
use crate::dashboard::forms::forecast::{self, VolumePreview};
use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Dialog, KeyHint, Prose, Theme, field_spans};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::row_of;
use crate::dashboard::state::State;
use crate::plan::Class;
use crate::plan::cleanup::{Remedy, RemedyList};
use crate::plan::loss::{LossClaim, LossEvidence};
use crate::present::account::{self, DELETED_BACKUP, UNRECOGNIZED_FILE};
use crate::present::cleanup as words;
use crate::present::cleanup::backup::{BackupField, backup_obstacle_text};
use crate::present::cleanup::list::{
    CleanupList, counts_text, digest, fit_topic_text, needed_size_text, remedy_brokers, remedy_frees, remedy_object,
    remedy_place, remedy_risk, remedy_title, remedy_when,
};
use crate::present::cleanup::offer::FreeOffer;
use crate::present::cleanup::{CleanupNote, shared_cost_text};
use crate::present::text::{self, bytes, finding_sentence};

const MAX_WIDTH: u16 = 116;
/// The lines of the form that are not used for the rows of the list.
const OTHER_LINES: u16 = 13;
/// The lines for the details of the row that has the focus.
const DETAIL_LINES: u16 = 4;
/// A name is not shortened below this width. A row that is then too long wraps.
const MIN_NAME_WIDTH: u16 = 12;
const ADD_REMEDY: &str = "Press Space if this is no longer needed here.";

/// Draws the form over `screen`, or over `tall` if its list needs the room.
pub(crate) fn render(form: &FreeDialog, state: &State, theme: &Theme, (screen, tall): (Rect, Rect), buf: &mut Buffer) {
    let lines = form.row_count() * if form.live.is_some() { 2 } else { 1 };
    let preview = VolumePreview::of_selection(state, form);
    let preview_lines = preview.as_ref().map_or(0, |_| forecast::height(tall));
    let fits = lines + usize::from(OTHER_LINES + DETAIL_LINES + preview_lines) <= usize::from(screen.height);
    let screen = if fits { screen } else { tall };
    let mut page = FreeSpaceView { dialog: Dialog::new("Free space", MAX_WIDTH), form, state, theme };
    page.fields();
    let rest = Rect { height: screen.height.saturating_sub(preview_lines), ..screen };
    if let Some(preview) = &preview {
        forecast::add(&mut page.dialog.pinned, preview, tall, theme);
    }
    page.dialog.badge =
        claim_of(form).map(|claim| Span::styled(account::claim_label(&claim), risk_style(claim.class(), theme)));
    page.dialog.border = (form.class() == Some(Class::C)).then_some(theme.danger);
    if let Some(list) = &form.live {
        page.live_rows(list, rest);
        page.change_effect(list);
    } else if let Some(offer) = form.offer() {
        page.rows(rest);
        page.notes(offer);
        page.effect(offer);
    } else if form.stage == FreeStage::Reading || form.error.is_none() {
        let next = if form.plans_when_read { "The plan opens next." } else { "You can already type the amount." };
        page.dialog.body.blank().text(format!("Looking for ways to free space. {next}"), theme.busy);
    }
    page.problems();
    let mut dialog = page.dialog;
    dialog.keys = key_hints(form);
    dialog.render(theme, screen, buf);
}

fn key_hints(form: &FreeDialog) -> Vec<KeyHint> {
    let focus = form.focus;
    let is_stale = form.focused_deletion().is_some_and(|deletion| deletion.log_start.is_none());
    let has_segments = !is_stale && !form.is_on_whole_row();
    let mut keys = vec![("Enter", "Review the plan"), ("↑↓", "Move")];
    match focus {
        FreeFocus::Volume | FreeFocus::Backup => keys.push(("←→", "Change")),
        FreeFocus::Amount => {}
        FreeFocus::List | FreeFocus::Row(_) if has_segments => keys.extend([("Space", "Select"), ("←→", "Segments")]),
        FreeFocus::List | FreeFocus::Row(_) | FreeFocus::Topic { .. } => keys.push(("Space", "Select")),
        FreeFocus::Note(_) => keys.push(("r", "Update for this amount")),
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

/// The dialog while it is filled.
struct FreeSpaceView<'a> {
    dialog: Dialog,
    form: &'a FreeDialog,
    state: &'a State,
    theme: &'a Theme,
}

impl FreeSpaceView<'_> {
    fn cursor(&self, has_focus: bool) -> Span<'static> {
        let style = self.theme.key.patch(self.theme.title);
        Span::styled(if has_focus { "› " } else { "  " }, style)
    }

    /// Adds a labelled paragraph, and scrolls to it if it has the focus.
    fn entry(&mut self, label: &str, has_focus: bool, body: Vec<Span<'static>>) {
        let style = if has_focus { self.theme.title } else { self.theme.dim };
        let prefix = vec![self.cursor(has_focus), Span::styled(format!("{label:<10}"), style)];
        if has_focus {
            self.dialog.keep_visible = Some(self.dialog.body.len());
        }
        self.dialog.body.hanging(prefix, body);
    }

    /// Adds the rows around the focus as a table, and what the focused row costs.
    fn rows(&mut self, screen: Rect) {
        let form = self.form;
        let theme = self.theme;
        let list = form.list();
        let focused = form.focused_row();
        let all = list.rows();
        self.dialog.body.blank();
        if all.is_empty() {
            let text = "  There is nothing on this volume that krescue can delete.";
            self.dialog.body.text(text, theme.warn);
            return;
        }
        let other = OTHER_LINES + focused.map_or(0, |_| DETAIL_LINES);
        let height = usize::from(screen.height.saturating_sub(other).clamp(5, 24));
        let first = focused.map_or(0, |index| (index + 2).min(all.len()).saturating_sub(height));
        let shown: Vec<usize> = match focused {
            Some(_) => (first..all.len()).take(height).collect(),
            None => digest(&all, height),
        };
        let mut header = format!("{:>14}  {:<13}  {:<18}  WHERE", "FREES", "RISK", "WHAT");
        if first > 0 {
            header = format!("{header}  (↑ {first} more)");
        }
        self.dialog.body.text(header, theme.heading());
        let available = self.dialog.inner_width(screen);
        let mut hidden = Vec::new();
        for (index, row) in all.iter().enumerate().skip(first) {
            if shown.contains(&index) {
                let spans = self.row(&list, row, focused == Some(index), available);
                let target = self.row_target(index, focused == Some(index));
                self.dialog.body.line(spans).clickable(target);
            } else {
                hidden.push(*row);
            }
        }
        if !hidden.is_empty() {
            let selected = hidden.iter().filter(|row| row.is_marked).count();
            let count = hidden.len();
            let kinds = counts_text(&hidden);
            let text = format!("{count} more ({selected} selected): {kinds}");
            self.dialog.body.hanging(vec![Span::raw("  ↓ ")], vec![Span::raw(text)]);
        }
        let Some(row) = focused.and_then(|index| all.get(index)) else {
            return;
        };
        let (_, class) = remedy_risk(row);
        let loses_records = class == Class::C && row.is_marked;
        let mut details = list.details(row);
        // The last line is about the next startup. It warns only for valid records, replicas and other programs' files.
        if !form.is_unfolded && row.deletion().is_some() && class != Class::C {
            details.pop();
        }
        for (index, (label, text)) in details.into_iter().enumerate() {
            let style = if loses_records && index == 0 { theme.danger } else { theme.text };
            self.dialog.keep_visible = Some(self.dialog.body.len());
            self.entry(label, false, vec![Span::styled(text, style)]);
        }
    }

    /// Returns the cursor, the check box, the size and the risk of a row.
    fn row_start(&self, row: &Remedy, has_focus: bool) -> Vec<Span<'static>> {
        let theme = self.theme;
        let (check, style) = if row.is_marked { ("[x]", theme.title) } else { ("[ ]", theme.text) };
        let (risk, class) = remedy_risk(row);
        vec![
            self.cursor(has_focus),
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

    fn row(&self, list: &CleanupList<'_>, row: &Remedy, has_focus: bool, available: u16) -> Vec<Span<'static>> {
        let theme = self.theme;
        let style = if row.is_marked { theme.title } else { theme.text };
        let mut spans = self.row_start(row, has_focus);
        spans.push(Span::raw(format!("{:<18}  ", remedy_object(row))));
        let left = available.saturating_sub(spans.iter().map(|span| width(&span.content)).sum());
        let place = remedy_place(row);
        let remark = list.remark(row).map(|remark| format!(", {remark}"));
        // The details have the remark too, so it gives way to the name.
        let least = width(&place).min(MIN_NAME_WIDTH);
        let remark = remark.filter(|remark| width(remark) + least <= left).unwrap_or_default();
        let name_width = left.saturating_sub(width(&remark)).max(MIN_NAME_WIDTH);
        spans.push(Span::styled(cut_middle(&place, name_width), style));
        spans.push(Span::raw(remark));
        spans
    }

    /// Checks whether a note bears on the selection. The others are folded until `d` or the focus opens them.
    fn is_relevant(&self, note: &CleanupNote, offer: &FreeOffer) -> bool {
        let form = self.form;
        let unknown_groups = form.candidates.as_ref().and_then(|candidates| candidates.groups.gaps());
        match note.label {
            _ if unknown_groups.is_some_and(|gaps| finding_sentence(&gaps) == note.text) => {
                form.class() > Some(Class::A)
            }
            CleanupNote::WARNING => true,
            CleanupNote::STARTUP => false,
            // Other remedies matter unless the selection is enough and loses nothing.
            _ => {
                form.class() != Some(Class::A)
                    || form.gain() < offer.target
                    || words::still_missing(offer, None, form.gain()).is_some()
            }
        }
    }

    fn notes(&mut self, offer: &FreeOffer) {
        let form = self.form;
        let is_open = form.is_unfolded || matches!(form.focus, FreeFocus::Note(_));
        let (shown, folded): (Vec<_>, Vec<_>) =
            words::notes(offer).into_iter().partition(|note| is_open || self.is_relevant(note, offer));
        self.dialog.body.blank();
        for (index, note) in shown.into_iter().enumerate() {
            let has_focus = self.form.focus == FreeFocus::Note(index);
            self.entry(note.label, has_focus, vec![Span::raw(note.text)]);
            if let Some(command) = note.command {
                if has_focus {
                    self.dialog.keep_visible = Some(self.dialog.body.len());
                }
                self.entry("", false, vec![Span::styled(command, self.theme.key)]);
            }
        }
        if !folded.is_empty() {
            let count = text::plural(folded.len() as u64, "note", "notes");
            let target = ClickTarget::row(FIELDS.len() + form.row_count(), form.focus_position());
            // A typed amount takes `d` as text.
            let is_typing = form.focus == FreeFocus::Amount && form.amount.is_typed();
            let text = format!("  ▸ {count} ({})", if is_typing { "Tab" } else { "d" });
            self.dialog.body.text(text, self.theme.dim).clickable(target);
        }
    }

    /// Shows what the selection frees and loses, in the part of the dialog that does not scroll.
    fn effect(&mut self, offer: &FreeOffer) {
        let form = self.form;
        let theme = self.theme;
        let pinned: &mut Prose = &mut self.dialog.pinned;
        let Some(claim) = claim_of(form) else {
            let text = if form.is_on_whole_row() {
                format!("Nothing is selected. {ADD_REMEDY}")
            } else if offer.target > 0 || !form.marks.is_empty() {
                "Nothing is selected.".to_owned()
            } else {
                "Type an amount to see what would be deleted.".to_owned()
            };
            if form.error.is_none() && form.row_count() > 0 {
                pinned.text(text, theme.title);
            }
            return;
        };
        let freed = form.freed();
        let gain = form.gain();
        let loss = match claim {
            LossClaim::NoLoss | LossClaim::NotChecked(_) | LossClaim::OtherLoss => "No record is deleted.".to_owned(),
            LossClaim::DeletesBackup => DELETED_BACKUP.to_owned(),
            LossClaim::DeletesUnrecognized => UNRECOGNIZED_FILE.to_owned(),
            LossClaim::Risk(Class::C) => format!("{} of valid records are lost.", bytes(form.lost())),
            LossClaim::Risk(_) => "Only records past retention are deleted.".to_owned(),
        };
        let mut spans = vec![
            Span::styled(format!("Frees {}. ", bytes(freed)), theme.title),
            Span::styled(loss, risk_style(claim.class(), theme)),
        ];
        let all = form.candidates.as_ref();
        let blocking = all.filter(|candidates| candidates.missing > 0).map(|candidates| candidates.blocking);
        let missing = words::still_missing(offer, blocking, gain);
        if gain < offer.target && missing.is_none() {
            let short = bytes(offer.target - gain);
            let text = if blocking.is_some() && !form.is_given {
                format!(" That is enough space to start. The other {short} is headroom.")
            } else {
                format!(" That is {short} less than the amount.")
            };
            spans.push(Span::styled(text, theme.warn));
        }
        pinned.line(spans);
        if let Some(text) = all.and_then(|candidates| shared_cost_text(&candidates.list(), form.deletions())) {
            pinned.text(text, theme.text);
        }
        if let Some(missing) = missing {
            pinned.text(format!("{missing}."), theme.warn);
        }
        if let FreeFocus::Row(at) = form.focus
            && form.is_on_whole_row()
            && gain < offer.target
            && form.remedies.get(at).is_some_and(|remedy| !remedy.is_marked)
        {
            pinned.text(ADD_REMEDY, theme.title);
        }
    }

    /// Shows why the selection cannot be planned or applied, in the part of the dialog that does not scroll.
    fn problems(&mut self) {
        let pinned = &mut self.dialog.pinned;
        for text in self.form.error.iter().chain(&self.form.left_out) {
            pinned.text(text.clone(), self.theme.warn);
        }
        if self.form.can_add_records() && !self.form.is_on_whole_row() {
            pinned.text(format!("Press {ADD_RECORDS} to add the oldest valid records."), self.theme.text);
        }
        let world = &self.state.world;
        let reported = world.logs.report().is_some_and(|report| report.is_offline(&self.form.dir));
        // krescue can clean up an offline log dir of a running broker, and retention cannot.
        let is_offline = world.is_offline(&self.form.dir) || reported;
        let is_running = world.is_broker_running();
        if is_running && !is_offline && self.form.offer().is_some() {
            let text = "The broker is running now. Close this form and open it again for its ways.";
            pinned.text(text, self.theme.warn);
        } else if is_running && self.form.marked_for_cleanup().any(Remedy::is_move) {
            let text = "A move needs a stopped broker. The offline log dir needs a restart anyway: stop the \
                        broker, then press F again.";
            pinned.text(text, self.theme.warn);
        } else if let Some(obstacle) = self.form.backup_obstacle() {
            pinned.text(backup_obstacle_text(obstacle), self.theme.warn);
        }
    }

    fn choice(&self, value: &str, field: FreeFocus) -> Span<'static> {
        let has_focus = self.form.focus == field;
        let style = if has_focus { self.theme.selected } else { self.theme.title };
        Span::styled(format!("‹ {value} ›"), style)
    }

    fn fields(&mut self) {
        let form = self.form;
        let theme = self.theme;
        let focus = form.focus;
        self.field("Volume", 0, self.volume());
        let mut amount = field_spans(&form.amount, focus == FreeFocus::Amount, theme);
        let freed = form.freed();
        let is_exceeded = |target| freed > target && bytes(freed) != bytes(target);
        if form.target.is_some_and(is_exceeded) {
            amount.push(Span::styled(" or more", theme.text));
        }
        if focus == FreeFocus::Amount && form.target.is_none() {
            amount.push(Span::styled("  such as 500k or 1.5 GiB", theme.dim));
        } else if let Some(all) = &form.candidates
            && (1..form.target.unwrap_or(0)).contains(&all.missing)
            && !form.is_given
        {
            let hint = format!("  {} needed, plus headroom", bytes(all.missing));
            amount.push(Span::styled(hint, theme.dim));
        }
        self.field("Amount", 1, amount);
        self.field("Backup", 2, self.backup());
    }

    /// Adds the field at `place` in [`FIELDS`]. A click selects it, or changes the selected one.
    fn field(&mut self, label: &str, place: usize, body: Vec<Span<'static>>) {
        let focus = self.form.focus_position();
        self.entry(label, focus == place, body);
        let target = if focus == place { ClickTarget::Key(KeyCode::Right) } else { ClickTarget::row(place, focus) };
        self.dialog.body.clickable(target);
    }

    fn volume(&self) -> Vec<Span<'static>> {
        let world = &self.state.world;
        let dir = &self.form.dir;
        let row = world.volumes.as_ref().and_then(|volumes| row_of(&volumes.report, dir));
        let name = match row {
            Some(row) => volumes::text::volume_label(world, row),
            None if dir.as_os_str().is_empty() => "not known yet".to_owned(),
            None => world.logs.dir_label(dir),
        };
        let usage = row.and_then(|row| row.facts.space).map(|space| {
            Span::raw(format!("  {}% used, {} free of {}", space.used_percent(), bytes(space.free), bytes(space.total)))
        });
        let name = self.choice(&name, FreeFocus::Volume);
        std::iter::once(name).chain(usage).collect()
    }

    fn backup(&self) -> Vec<Span<'static>> {
        let form = self.form;
        let field = if form.live.is_some() && form.marked().any(|remedy| remedy.request().is_some()) {
            BackupField::of_admin_change()
        } else {
            BackupField::of_selection(form.copies, form.backup_room(), form.class().map(|_| form.backup()))
        };
        let value = self.choice(field.value, FreeFocus::Backup);
        vec![value, Span::styled(format!("  {}", field.note), self.theme.tone(field.tone))]
    }

    /// Adds the rows around the focus. A remedy has two lines, and a topic has one.
    fn live_rows(&mut self, list: &RemedyList, screen: Rect) {
        let theme = self.theme;
        let remedies = &self.form.remedies;
        let all = self.form.rows();
        let focused = self.form.focused_row();
        self.dialog.body.blank();
        for text in &list.warnings {
            self.dialog.body.text(text.clone(), theme.warn);
        }
        if all.is_empty() {
            let text = "  Nothing here can be freed while the broker is running.";
            self.dialog.body.text(text, theme.warn);
            return;
        }
        let height = usize::from((screen.height.saturating_sub(OTHER_LINES) / 2).clamp(4, 12))
            + (all.len() - remedies.len()).min(3) / 2;
        let first = focused.map_or(0, |index| (index + 2).min(all.len()).saturating_sub(height));
        let header = format!("{:>14}  {:<13}  WHAT", "FREES", "RISK");
        self.dialog.body.text(header, theme.heading());
        for (at, row) in all.iter().enumerate().skip(first).take(height) {
            let has_focus = focused == Some(at);
            let target = self.row_target(at, has_focus);
            match *row {
                FreeFocus::Row(index) if let Some(remedy) = remedies.get(index) => {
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
                FreeFocus::Topic { remedy, topic }
                    if let Some(remedy) = remedies.get(remedy)
                        && let Some(topic) = remedy.fit().and_then(|fit| fit.topics.get(topic)) =>
                {
                    let chosen = if remedy.is_marked { "[x]" } else { "[·]" };
                    let check = Span::styled(
                        if topic.is_chosen { chosen } else { "[ ]" },
                        if has_focus { theme.selected } else { theme.key },
                    );
                    let name = Span::raw(format!(" {:<20} ", cut_middle(&topic.name, 20)));
                    let start = vec![self.cursor(has_focus), Span::raw("    "), check, name];
                    self.dialog.body.hanging(start, vec![Span::raw(fit_topic_text(topic))]).clickable(target);
                }
                _ => {}
            }
            if has_focus {
                self.dialog.keep_visible = Some(self.dialog.body.len() - 1);
            }
        }
        if let hidden @ 1.. = all.len().saturating_sub(height) {
            self.dialog.body.text(format!("  ↑↓ {hidden} more"), theme.text);
        }
    }

    /// Shows what the selection frees and loses on a running broker, in the part of the dialog that does not scroll.
    fn change_effect(&mut self, list: &RemedyList) {
        let theme = self.theme;
        let dialog = &mut self.dialog;
        if list.pending > 0 {
            let text = format!("Kafka is already freeing {}.", bytes(list.pending));
            dialog.pinned.text(text, theme.busy);
        }
        if self.form.error.is_some() {
            return;
        }
        let marked: Vec<&Remedy> = self.form.marked().collect();
        if self.form.listed_amount != self.form.target {
            dialog.pinned.text("Press Enter to list the ways for this amount.", theme.title);
        } else if !marked.is_empty() {
            let class = if self.form.marked().any(Remedy::loses_records) {
                dialog.border = Some(theme.danger);
                Class::C
            } else if self.form.marked().any(Remedy::hastens_kafka) {
                Class::B
            } else {
                Class::A
            };
            let claim = LossEvidence::of_selection(class, self.form.marked_for_cleanup()).claim();
            let is_later = self.form.marked().all(Remedy::deletes_only_later);
            let loss = match claim {
                LossClaim::NoLoss => "No record is lost.",
                LossClaim::NotChecked(_) | LossClaim::OtherLoss => "No record is deleted.",
                LossClaim::DeletesBackup => DELETED_BACKUP,
                LossClaim::DeletesUnrecognized => UNRECOGNIZED_FILE,
                LossClaim::Risk(Class::C) if is_later => "No record here is that old yet. All will expire sooner.",
                LossClaim::Risk(Class::C) => "Every replica loses valid records.",
                LossClaim::Risk(_) => "Only expired or replaced records are deleted.",
            };
            let freed = if let [only] = marked[..] { remedy_frees(only) } else { bytes(self.form.freed()) };
            let style = risk_style(claim.class(), theme);
            dialog.badge = Some(Span::styled(account::claim_label(&claim), style));
            dialog.pinned.line(vec![Span::styled(format!("Frees {freed}. "), theme.title), Span::styled(loss, style)]);
        } else if !self.form.remedies.is_empty() {
            dialog.pinned.text("Nothing is selected. Press Space to select a row.", theme.title);
        }
    }
}

/// Returns what may be said about the loss of the selection; `None` if nothing is selected.
fn claim_of(form: &FreeDialog) -> Option<LossClaim> {
    form.class()?;
    let marked = form.marked().filter_map(Remedy::deletion);
    let class = marked.map(|deletion| deletion.cost.class()).max().unwrap_or(Class::A);
    Some(LossEvidence::of_selection(class, form.marked_for_cleanup()).claim())
}
