//! The building blocks of text output: styles, tables, bars and wrapped paragraphs.
//!
//! Commands write to a `&mut dyn Write`. How their text looks depends on [`Options`], which [`run`](crate::cli::run)
//! sets once for the process. Until then (in unit tests, for example) text is plain: no color and no wrapping.

mod ascii;
mod bar;
mod escape;
mod fold;
mod json_line;
mod logging;
mod options;
mod paragraph;
mod pipe;
mod repeats;
pub(super) mod status_line;
mod stderr;
mod style;
mod table;
pub(super) mod verdict;

pub(super) use ascii::AsciiWriter;
pub(crate) use bar::{bar, usage_bar};
pub(super) use escape::TextWriter;
pub(crate) use escape::lines;
pub(super) use fold::Page;
pub(crate) use fold::{Fold, flush_keeping};
pub(super) use json_line::write_json_line;
pub(super) use logging::{Console, start_logging};
pub(super) use options::{Colored, Options, configure};
pub(crate) use options::{has_color, terminal_columns, verbose};
pub(crate) use paragraph::{detail, hanging, next, next_command, paragraph, width};
pub(super) use pipe::IgnoreBrokenPipe;
pub(crate) use repeats::{group_by, name_some};
pub(super) use status_line::Heartbeat;
pub(crate) use stderr::{stderr, warn};
pub(crate) use style::{Style, command, danger, dim, good, heading, warning};
pub(crate) use table::{Align, Table};
