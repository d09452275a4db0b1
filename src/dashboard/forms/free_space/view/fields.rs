//! The three fields of the form that frees space: volume, amount and backup.

use crossterm::event::KeyCode;
use ratatui::text::Span;

use super::Page;
use crate::dashboard::forms::free_space::state::FreeFocus;
use crate::dashboard::forms::free_space::state::live::LiveList;
use crate::dashboard::kit::view::drawn::Target;
use crate::dashboard::kit::view::field_spans;
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::row_of;
use crate::present::cleanup::backup::BackupField;
use crate::present::text;

impl Page<'_> {
    fn choice(&self, value: &str, field: FreeFocus) -> Span<'static> {
        let has_focus = self.form.focus == field;
        let style = if has_focus { self.theme.selected } else { self.theme.title };
        Span::styled(format!("‹ {value} ›"), style)
    }

    pub(super) fn fields(&mut self) {
        let form = self.form;
        let theme = self.theme;
        let focus = form.focus;
        self.entry("Volume", focus == FreeFocus::Volume, self.volume());
        self.clickable_field(0, FreeFocus::Volume);
        let mut amount = field_spans(&form.amount, focus == FreeFocus::Amount, theme);
        let freed = form.freed();
        let is_exceeded = |target| freed > target && text::bytes(freed) != text::bytes(target);
        if form.target.is_some_and(is_exceeded) {
            amount.push(Span::styled(" or more", theme.text));
        }
        if focus == FreeFocus::Amount && form.target.is_none() {
            let hint = "  such as 500k or 1.5 GiB";
            amount.push(Span::styled(hint, theme.dim));
        } else if let Some(all) = &form.candidates
            && (1..form.target.unwrap_or(0)).contains(&all.missing)
            && !form.is_given
        {
            let needed = text::bytes(all.missing);
            let hint = format!("  {needed} needed, plus headroom");
            amount.push(Span::styled(hint, theme.dim));
        }
        self.entry("Amount", focus == FreeFocus::Amount, amount);
        self.clickable_field(1, FreeFocus::Amount);
        self.entry("Backup", focus == FreeFocus::Backup, self.backup());
        self.clickable_field(2, FreeFocus::Backup);
    }

    /// Makes a click select a field, or change the selected one.
    fn clickable_field(&mut self, place: usize, field: FreeFocus) {
        let target =
            if self.form.focus == field { Target::Key(KeyCode::Right) } else { Target::row(place, self.place()) };
        self.dialog.body.clickable(target);
    }

    fn volume(&self) -> Vec<Span<'static>> {
        let world = &self.state.world;
        let dir = &self.form.dir;
        let row = world.volumes.as_ref().and_then(|volumes| row_of(&volumes.report, dir));
        let name = match row {
            Some(row) => volumes::text::volume_label(world, row),
            None if dir.as_os_str().is_empty() => "not known yet".to_owned(),
            None => volumes::text::label(world, dir),
        };
        let usage = row.and_then(|row| row.facts.space).map(|space| {
            let free = text::bytes(space.free);
            let total = text::bytes(space.total);
            Span::raw(format!("  {}% used, {free} free of {total}", space.used_percent()))
        });
        let name = self.choice(&name, FreeFocus::Volume);
        std::iter::once(name).chain(usage).collect()
    }

    fn backup(&self) -> Vec<Span<'static>> {
        let form = self.form;
        let mut live = form.live.iter().flat_map(LiveList::selected);
        let field = if live.any(|way| way.request().is_some()) {
            BackupField::of_admin_change()
        } else {
            BackupField::of_selection(form.copies, form.backup_room(), form.class().map(|_| form.backup()))
        };
        let value = self.choice(field.value, FreeFocus::Backup);
        vec![value, Span::styled(format!("  {}", field.note), self.theme.tone(field.tone))]
    }
}
