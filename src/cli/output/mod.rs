//! The building blocks of text output: styles, tables, bars and wrapped paragraphs.
//!
//! Commands write to a `&mut dyn Write`. How their text looks depends on [`OutputOptions`], which `cli::run` sets
//! once for the process. Until then (in unit tests, for example) text is plain: no color and no wrapping.

mod escape;
mod fold;
mod paragraph;
pub(super) mod status_line;
mod stderr;
mod style;
mod table;
pub(super) mod verdict;
mod writers;

pub(super) use escape::EscapingWriter;
pub(crate) use escape::join_lines;
pub(super) use fold::FoldingWriter;
pub(crate) use fold::{Foldable, abridged_list, flush_and_reserve, group_by};
pub(crate) use paragraph::{
    hanging_paragraph, next_advice, next_command, paragraph, verbose_paragraph, width, write_omitted_count,
};
pub(super) use status_line::HeartbeatMode;
pub(super) use stderr::{Console, start_logging};
pub(crate) use stderr::{note, stderr, warn};
pub(super) use style::{ColoredStreams, OutputOptions, configure};
pub(crate) use style::{
    Style, bar, command, danger, dim, good, has_color, heading, terminal_columns, usage_bar, verbose, warning,
};
pub(crate) use table::{Align, Table, write_field_table};
pub(super) use writers::{AsciiWriter, IgnoreBrokenPipe, write_json_line};
