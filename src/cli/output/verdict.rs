//! Repeats a command's verdict at the end of its result, if it has scrolled off the terminal.
//!
//! The *verdict* is the sentence that answers the command, such as `DO NOT START`. A pipe or a file gets each verdict
//! once, so scripts find the same first and last lines whatever the length.

use std::fmt::Display;
use std::io::{self, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::paragraph::{paragraph, width};
use super::style::Style;

struct Verdict {
    style: Style,
    text: String,
    columns: usize,
    /// The rows that can be written until its first one leaves the screen.
    rows_left: usize,
}

static VERDICT: Mutex<Option<Verdict>> = Mutex::new(None);

fn current() -> MutexGuard<'static, Option<Verdict>> {
    VERDICT.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn write(out: &mut dyn Write, style: Style, text: impl Display) -> io::Result<()> {
    write_styled(out, style, style.paint(text))
}

/// Writes a verdict that has styles of its own. Of several verdicts, the first with the gravest `style` is repeated.
pub(crate) fn write_styled(out: &mut dyn Write, style: Style, text: impl Display) -> io::Result<()> {
    let gravity = |style| (style == Style::Danger, style == Style::Warning);
    if let Some(size) =
        rustix::termios::tcgetwinsize(io::stdout()).ok().filter(|size| size.ws_col > 0 && size.ws_row > 0)
    {
        let mut verdict = current();
        if verdict.as_ref().is_none_or(|earlier| gravity(style) > gravity(earlier.style)) {
            let columns = size.ws_col.into();
            let rows_left = size.ws_row.into();
            *verdict = Some(Verdict { style, text: text.to_string(), columns, rows_left });
        }
    }
    paragraph(out, 0, text)
}

/// Withdraws the verdict, because a change has outdated it.
pub(crate) fn withdraw() {
    *current() = None;
}

/// Counts the rows that `bytes` take on the terminal.
pub(super) fn scroll(bytes: &[u8]) {
    if let Some(verdict) = current().as_mut().filter(|verdict| verdict.rows_left > 0) {
        let rows =
            String::from_utf8_lossy(bytes).lines().map(|line| width(line).div_ceil(verdict.columns).max(1)).sum();
        verdict.rows_left = verdict.rows_left.saturating_sub(rows);
    }
}

/// Flushes the result, and ends it with the verdict if that is no longer on the screen.
pub(crate) fn finish(out: &mut dyn Write) -> io::Result<()> {
    out.flush()?;
    let verdict = current().take();
    if let Some(verdict) = verdict.filter(|verdict| verdict.rows_left == 0) {
        writeln!(out)?;
        paragraph(out, 0, verdict.text)?;
        out.flush()?;
    }
    Ok(())
}
