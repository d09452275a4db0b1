//! The text that ends `watch`.

use std::io::{self, Write};

use crate::cli::output::{self, Style, dim};
use crate::cli::report::{Report as _, TextReport};
use crate::ops::Exit;
use crate::present::findings::printable;
use crate::present::startup::outcome::Outcome;
use crate::present::text::sentence;

/// Prints how the startup ended, the problems that block the next one, and the next step.
pub(super) fn outcome(out: &mut dyn Write, outcome: &Outcome, exit: Exit) -> io::Result<()> {
    let style = match exit {
        Exit::Ok => Style::Good,
        Exit::Findings => Style::Warning,
        _ => Style::Danger,
    };
    writeln!(out)?;
    output::verdict::write(out, style, sentence(&outcome.headline()))?;
    if let Some(at) = outcome.logged_at {
        output::paragraph(out, 0, format!("Kafka logged this at {at}."))?;
    }
    for caveat in outcome.caveats() {
        output::paragraph(out, 0, sentence(&caveat))?;
    }
    if !outcome.problems.is_empty() {
        writeln!(out, "\n{}", output::heading("These problems block the next startup:"))?;
        for problem in &outcome.problems {
            TextReport::new(out).problem(problem)?;
        }
        writeln!(out)?;
    }
    for found in &outcome.diagnoses {
        let code = dim(format!("[{}]", found.code));
        output::paragraph(out, 0, format!("{} {code}", printable(&found.reason)))?;
        output::next(out, printable(&found.step_text()))?;
    }
    match (outcome.remedy, outcome.general_advice()) {
        (Some(remedy), _) => output::next(out, sentence(remedy)),
        (None, Some((text, command))) if outcome.diagnoses.is_empty() => output::next_command(out, text, command),
        (None, _) => Ok(()),
    }
}
