//! The public items of `krescue::tui` at commit `b715774f`. Generated: do not edit.

use crossterm::event::{KeyCode, KeyEvent};
use krescue::app::{Action, Level, State};
use krescue::app::plan_text::{Tone};
use krescue::app::situation::{Urgency};
use krescue::app::state::{World};
use krescue::log::{Severity};
use krescue::tui::{Appearance, Charset, Root};
use krescue::tui::canvas::{Pen};
use krescue::tui::keymap::{Binding, Does};
use krescue::tui::pane::{KeyHint, Pane};
use krescue::tui::panes::{ClusterVolumesPane, LogPane, MirrorPane, OverviewPane, RecoveryPane, ReplicasPane,
    SegmentsPane, VolumesPane};
use krescue::tui::terminal::{Screen};
use krescue::tui::theme::{Theme, ThemeError};
use krescue::tui::widgets::{Align, Cell, Column, Cursor, ListBox, Long, Mark, Place, SortableTable, TableRow};
use ratatui::{Terminal};
use ratatui::backend::{CrosstermBackend};
use ratatui::buffer::{Buffer};
use ratatui::layout::{Rect};
use ratatui::style::{Style};
use std::fmt::{Debug, Display};
use std::io::{Stdout};
use std::panic::{RefUnwindSafe};

use crate::released::pins::Auto;

items!(krescue: tui);
items!(krescue::tui: Appearance, Charset, Look, Root, canvas, keymap, pane, panes, terminal, theme, to_text, widgets);
items!(krescue::tui::canvas: Pen, to_text);
items!(krescue::tui::keymap: Binding, CLUSTER_VOLUMES, DETAIL, Does, GLOBAL, KeyEffect, MIRROR, MOVES, OVERVIEW,
    REPLICAS, SEGMENTS, TABLE, VOLUMES, edit, find, is_interrupt);
items!(krescue::tui::pane: KeyHint, Pane, PaneId);
items!(krescue::tui::panes: ClusterVolumesPane, LogPane, MirrorPane, OverviewPane, RecoveryPane, ReplicasPane,
    SegmentsPane, VolumesPane);
items!(krescue::tui::terminal: Screen);
items!(krescue::tui::theme: Theme, ThemeError);
items!(krescue::tui::widgets: Align, Cell, Column, Cursor, ListBox, Long, Mark, Overflow, Place, Placement,
    SortableTable, TableRow, bar, boot_threads, boot_threads_height, dir_rows, dir_rows_height, log_table);

fields!(Appearance { theme: Theme, charset: Charset, log_times: bool });
alias!(krescue::tui::Look = Appearance);
implements!(Appearance: Auto + Clone + Debug + Eq + PartialEq);

variants!(Charset { Unicode, Ascii });
implements!(Charset: Auto + Clone + Copy + Debug + Eq + PartialEq);

implements!(Root: Debug + Send + Unpin);
signature!(Root::on_key => fn(&Root, &State, KeyEvent) -> Action);
signature!(Root::new => fn(Appearance) -> Root);
signature!(Root::render => fn(&mut Root, &State, Rect, &mut Buffer));

fields!(where['a] Pen<'a> { buf: &'a mut Buffer, theme: &'a Theme, area: Rect });
compiles!(trait Pinned: Debug + RefUnwindSafe + Send + Sync + Unpin {} impl<'a> Pinned for Pen<'a> {});

fields!(Binding { keys: &'static [KeyCode], shown: &'static str, words: &'static str, does: Does });
implements!(Binding: Auto + Clone + Debug + Eq + PartialEq);

constant!(krescue::tui::keymap::CLUSTER_VOLUMES => [Binding; 3]);

constant!(krescue::tui::keymap::DETAIL => [Binding; 1]);

variants!(Does { Act { 0: Action }, Page { 0: isize } });
alias!(krescue::tui::keymap::KeyEffect = Does);
implements!(Does: Auto + Clone + Debug + Eq + PartialEq);

constant!(krescue::tui::keymap::GLOBAL => [Binding; 19]);

constant!(krescue::tui::keymap::MIRROR => [Binding; 7]);

constant!(krescue::tui::keymap::MOVES => [Binding; 6]);

constant!(krescue::tui::keymap::OVERVIEW => [Binding; 1]);

constant!(krescue::tui::keymap::REPLICAS => [Binding; 6]);

constant!(krescue::tui::keymap::SEGMENTS => [Binding; 6]);

constant!(krescue::tui::keymap::TABLE => [Binding; 7]);

constant!(krescue::tui::keymap::VOLUMES => [Binding; 9]);

signature!(krescue::tui::keymap::edit => fn(KeyEvent) -> Option<Action>);

signature!(krescue::tui::keymap::find => fn(&[Binding], KeyEvent, u16) -> Option<Action>);

signature!(krescue::tui::keymap::is_interrupt => fn(KeyEvent) -> bool);

implements!(KeyHint: Auto + Clone + Copy + Debug + Eq + PartialEq);
signature!(KeyHint::new => fn(&'static str, &'static str) -> KeyHint);
compiles!(const fn pin(key: &'static str, label: &'static str) -> KeyHint { KeyHint::new(key, label) });

compiles!(struct Outside<T>(T); impl<T> Pane for Outside<T> { fn render(self: &mut Self, _: &State, _: &Theme, _: Rect,
    _: &mut Buffer) { unreachable!() } fn on_key(self: &Self, _: &State, _: KeyEvent) -> Option<Action> { unreachable!()
    } fn bindings(self: &Self, _: &State) -> Vec<&'static Binding> { unreachable!() } });
compiles!(fn pin(_: &dyn Pane) {});
signature!(where[This: Pane] <This as Pane>::render => fn(&mut This, &State, &Theme, Rect, &mut Buffer));
signature!(where[This: Pane] <This as Pane>::on_key => fn(&This, &State, KeyEvent) -> Option<Action>);
signature!(where[This: Pane] <This as Pane>::bindings => fn(&This, &State) -> Vec<&'static Binding>);
signature!(where[This: Pane] <This as Pane>::key_hints => fn(&This, &State) -> Vec<KeyHint>);

implements!(ClusterVolumesPane: Auto + Debug + Default + Pane);

implements!(LogPane: Debug + Pane + Send + Unpin);
signature!(LogPane::new => fn(bool) -> LogPane);

implements!(MirrorPane: Auto + Debug + Default + Pane);

implements!(OverviewPane: Auto + Debug + Default + Pane);
signature!(OverviewPane::new => fn(bool) -> OverviewPane);

implements!(RecoveryPane: Auto + Debug + Default + Pane);

implements!(ReplicasPane: Auto + Debug + Default + Pane);

implements!(SegmentsPane: Auto + Debug + Default + Pane);

implements!(VolumesPane: Auto + Debug + Default + Pane);

implements!(Screen: Auto + Debug);
signature!(Screen::open => fn() -> std::io::Result<Screen>);
signature!(Screen::terminal => for<'this> fn(&'this mut Screen) -> &'this mut Terminal<CrosstermBackend<Stdout>>);

fields!(Theme { text: Style, dim: Style, title: Style, key: Style, good: Style, busy: Style, warn: Style, danger: Style,
    selected: Style, marked: Style, bar: Style, bar_rest: Style, tab: Style, armed: Style, border: Style });
implements!(Theme: Auto + Clone + Debug + Eq + PartialEq);
signature!(Theme::built_in => fn(bool) -> Theme);
signature!(Theme::level => fn(&Theme, Level) -> Style);
signature!(Theme::named => fn(&str) -> Option<Theme>);
signature!(Theme::parse => fn(&str) -> Result<Theme, ThemeError>);
signature!(Theme::severity => fn(&Theme, Severity) -> Style);
signature!(Theme::tone => fn(&Theme, Tone) -> Style);
signature!(Theme::urgency => fn(&Theme, Urgency) -> Style);
signature!(Theme::word => fn(&Theme, &str) -> Style);

variants!(ThemeError { Layout { 0: toml::de::Error }, Word { role: &'static str, word: String } });
implements!(ThemeError: Auto + Debug + Display + std::error::Error + From<toml::de::Error>);

signature!(krescue::tui::to_text => fn(&Buffer) -> String);
signature!(krescue::tui::canvas::to_text => fn(&Buffer) -> String);

variants!(Align { Left, Name, Right });
implements!(Align: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(Cell { text: String, style: Style });
implements!(Cell: Auto + Clone + Debug + Eq + PartialEq);

fields!(Column { title: &'static str, width: u16, align: Align, arrow: Option<&'static str> });
implements!(Column: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(Cursor { Here, Elsewhere });
implements!(Cursor: Auto + Clone + Copy + Debug + Eq + PartialEq);

fields!(ListBox { title: String, lines: Vec<Vec<(String, Style)>>, long: Long, cursor: Option<usize>, scroll: usize,
    below: Vec<Vec<(String, Style)>>, keys: String, border: Style });
implements!(ListBox: Auto + Clone + Debug + Default);
signature!(ListBox::render => fn(&ListBox, &mut Buffer, &Theme, Rect, Place) -> Rect);

variants!(Long { Cut, Wraps });
alias!(krescue::tui::widgets::Overflow = Long);
implements!(Long: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);

variants!(Mark { Marked, None });
implements!(Mark: Auto + Clone + Copy + Debug + Eq + PartialEq);

variants!(Place { Middle { 0: u16 }, Bottom });
alias!(krescue::tui::widgets::Placement = Place);
implements!(Place: Auto + Clone + Copy + Debug + Eq + PartialEq);

implements!(SortableTable: Auto + Clone + Copy + Debug + Default + Eq + PartialEq);
signature!(SortableTable::height => fn(&SortableTable) -> u16);
compiles!(fn pin(this: &mut SortableTable, pen: &mut Pen<'_>, columns: &[Column], input_3: (usize, Option<usize>), row:
    impl Fn(usize) -> TableRow) { SortableTable::render(this, pen, columns, input_3, row) });

fields!(TableRow { cells: Vec<Cell>, cursor: Cursor, mark: Mark });
implements!(TableRow: Auto + Clone + Debug + Eq + PartialEq);

signature!(krescue::tui::widgets::bar => fn(&mut Pen<'_>, (u16, u16, u16), (u64, u64)));

signature!(krescue::tui::widgets::boot_threads => fn(&World, &Theme, Rect, &mut Buffer));

signature!(krescue::tui::widgets::boot_threads_height => fn(&World, u16) -> u16);

signature!(krescue::tui::widgets::dir_rows => fn(&World, &Theme, Rect, &mut Buffer));

signature!(krescue::tui::widgets::dir_rows_height => fn(&World, u16) -> u16);

signature!(krescue::tui::widgets::log_table => fn(&mut SortableTable, &State, &Theme, Rect, &mut Buffer));
