//! Colors, named by what they mean.

use std::fmt::{self, Display};

use anstyle::AnsiColor;

use super::escape::own;
use super::options::has_color;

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
    /// Returns `text` in this style.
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
        f.write_str(&own(ansi))?;
        self.text.fmt(f)?;
        f.write_str(&own(ansi.render_reset()))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escape_codes_appear_only_with_color_and_take_no_padding() {
        assert_eq!(format!("{:<4}|", command("ls")), "ls  |");
        let colored = Styled { colored: true, ..command("ls") };
        assert_eq!(format!("{colored:<4}|"), own("\x1b[36mls  \x1b[0m|"));
    }
}
