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

fn saved_verdict() -> MutexGuard<'static, Option<Verdict>> {
    VERDICT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Writes a verdict in `style`, and remembers it so that it can be repeated.
pub(crate) fn write(out: &mut dyn Write, style: Style, text: impl Display) -> io::Result<()> {
    write_styled(out, style, style.paint(text))
}

/// Writes a verdict that has styles of its own. Of several verdicts, the first of the worst `style` is repeated.
pub(crate) fn write_styled(out: &mut dyn Write, style: Style, text: impl Display) -> io::Result<()> {
    let severity = |style: Style| match style {
        Style::Danger => 2,
        Style::Warning => 1,
        _ => 0,
    };
    let terminal = rustix::termios::tcgetwinsize(io::stdout()).ok();
    if let Some(size) = terminal.filter(|size| size.ws_col > 0 && size.ws_row > 0) {
        let mut verdict = saved_verdict();
        if verdict.as_ref().is_none_or(|earlier| severity(style) > severity(earlier.style)) {
            let text = text.to_string();
            *verdict = Some(Verdict { style, text, columns: size.ws_col.into(), rows_left: size.ws_row.into() });
        }
    }
    paragraph(out, 0, text)
}

/// Keeps the verdict from being repeated, because a change has outdated it.
pub(crate) fn cancel_repeat() {
    *saved_verdict() = None;
}

pub(super) fn count_scrolled_rows(bytes: &[u8]) {
    if let Some(verdict) = saved_verdict().as_mut().filter(|verdict| verdict.rows_left > 0) {
        let rows =
            String::from_utf8_lossy(bytes).lines().map(|line| width(line).div_ceil(verdict.columns).max(1)).sum();
        verdict.rows_left = verdict.rows_left.saturating_sub(rows);
    }
}

/// Flushes the result, and ends it with the verdict if that is no longer on the screen.
pub(crate) fn flush_and_repeat(out: &mut dyn Write) -> io::Result<()> {
    out.flush()?;
    let verdict = saved_verdict().take();
    if let Some(verdict) = verdict.filter(|verdict| verdict.rows_left == 0) {
        writeln!(out)?;
        paragraph(out, 0, verdict.text)?;
        out.flush()?;
    }
    Ok(())
}
