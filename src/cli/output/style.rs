//! How text looks in this process: the output options, the colors, which are named by what they mean, and the bars.

use std::fmt::{self, Display};
use std::os::fd::AsFd;
use std::sync::OnceLock;

use anstyle::AnsiColor;

use super::escape::mark_as_own;
use crate::present::text::{percent, scaled};
use crate::present::volumes::{NEARLY_FULL, WARNING_PERCENT};

/// The width of a usage bar in columns, without its percentage.
const USAGE_CELLS: usize = 20;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::cli) struct OutputOptions {
    /// How often `-v` was given.
    pub(in crate::cli) verbosity: u8,
    pub(in crate::cli) color: ColoredStreams,
    /// Whether krescue's own symbols are replaced with ASCII.
    pub(in crate::cli) ascii: bool,
    /// The width of standard output in columns, if it is a terminal.
    pub(in crate::cli) columns: Option<usize>,
}

/// Which of standard output and standard error get color.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::cli) enum ColoredStreams {
    #[default]
    Neither,
    Stdout,
    Both,
}

static OPTIONS: OnceLock<OutputOptions> = OnceLock::new();

/// Sets the options for the rest of the process. Only the first call has an effect.
pub(in crate::cli) fn configure(options: OutputOptions) {
    let _ = OPTIONS.set(options);
}

pub(super) fn options() -> OutputOptions {
    OPTIONS.get().copied().unwrap_or_default()
}

/// Returns whether `--verbose` was given: text then includes where facts came from, and harmless notes.
pub(crate) fn verbose() -> bool {
    options().verbosity > 0
}

/// Returns whether standard output gets color, by `--color`, `NO_COLOR` and the terminal.
pub(crate) fn has_color() -> bool {
    options().color != ColoredStreams::Neither
}

/// Returns the width of a stream in columns, or `None` if it is not a terminal or reports no size.
pub(crate) fn terminal_columns(stream: impl AsFd) -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(stream).ok()?;
    (size.ws_col > 0).then_some(usize::from(size.ws_col))
}

/// What a piece of text means to the reader. The words must carry the meaning too, because color may be off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Style {
    Plain,
    Good,
    Warning,
    Danger,
    Heading,
    Dim,
    Command,
}

impl Style {
    pub(crate) fn paint<T: Display>(self, text: T) -> Styled<T> {
        Styled { style: self, text, colored: has_color() }
    }

    fn ansi(self) -> anstyle::Style {
        match self {
            Self::Plain => anstyle::Style::new(),
            Self::Good => AnsiColor::Green.on_default().bold(),
            Self::Warning => AnsiColor::Yellow.on_default().bold(),
            Self::Danger => AnsiColor::Red.on_default().bold(),
            Self::Heading => anstyle::Style::new().bold(),
            Self::Dim => anstyle::Style::new().dimmed(),
            Self::Command => AnsiColor::Cyan.on_default(),
        }
    }
}

/// Text that is displayed with escape codes when color is on. Padding such as `{:<10}` applies to the text alone.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Styled<T> {
    style: Style,
    text: T,
    colored: bool,
}

impl<T: Display> Display for Styled<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.colored {
            return self.text.fmt(f);
        }
        let ansi = self.style.ansi();
        f.write_str(&mark_as_own(ansi))?;
        self.text.fmt(f)?;
        f.write_str(&mark_as_own(ansi.render_reset()))
    }
}

/// Green: safe, healthy or finished.
pub(crate) fn good<T: Display>(text: T) -> Styled<T> {
    Style::Good.paint(text)
}

/// Yellow: needs attention, or is unknown.
pub(crate) fn warning<T: Display>(text: T) -> Styled<T> {
    Style::Warning.paint(text)
}

/// Red: data loss, or a failure.
pub(crate) fn danger<T: Display>(text: T) -> Styled<T> {
    Style::Danger.paint(text)
}

/// Bold: the title of a section or a column.
pub(crate) fn heading<T: Display>(text: T) -> Styled<T> {
    Style::Heading.paint(text)
}

/// Faint: a detail that can be skipped.
pub(crate) fn dim<T: Display>(text: T) -> Styled<T> {
    Style::Dim.paint(text)
}

/// Cyan: a command to paste.
pub(crate) fn command<T: Display>(text: T) -> Styled<T> {
    Style::Command.paint(text)
}

/// Returns a bar of `cells` columns, such as `███░░░`. It is full only when `part` has reached `whole`.
pub(crate) fn bar(part: u64, whole: u64, cells: usize) -> String {
    let filled = scaled(part, whole, cells);
    "█".repeat(filled) + &"░".repeat(cells.saturating_sub(filled))
}

/// Returns a bar with its percentage, such as `█████████████████░░░  87%`, colored by how full it is.
pub(crate) fn usage_bar(used: u64, total: u64) -> String {
    let bar = bar(used, total, USAGE_CELLS);
    let Some(percent) = percent(used, total) else {
        return format!("{bar}  n/a");
    };
    let style = match percent {
        NEARLY_FULL.. => Style::Danger,
        WARNING_PERCENT.. => Style::Warning,
        _ => Style::Good,
    };
    format!("{} {percent:>3}%", style.paint(bar))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escape_codes_appear_only_with_color_and_take_no_padding() {
        assert_eq!(format!("{:<4}|", command("ls")), "ls  |");
        let colored = Styled { colored: true, ..command("ls") };
        assert_eq!(format!("{colored:<4}|"), mark_as_own("\x1b[36mls  \x1b[0m|"));
    }

    #[test]
    fn a_bar_is_full_only_at_the_end() {
        assert_eq!(bar(0, 0, 4), "░░░░");
        assert_eq!(bar(50, 100, 4), "██░░");
        assert_eq!(bar(u64::MAX - 1, u64::MAX, 4), "███░");
        assert_eq!(bar(101, 100, 4), "████");
    }

    #[test]
    fn usage_has_a_fixed_width() {
        assert_eq!(usage_bar(25, 100), "█████░░░░░░░░░░░░░░░  25%");
        assert_eq!(usage_bar(0, 0), "░░░░░░░░░░░░░░░░░░░░  n/a");
    }
}
