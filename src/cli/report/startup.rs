//! The progress of a startup as text, for `watch` and `replay`.

use std::collections::{BTreeMap, HashSet};
use std::fmt::Display;
use std::io::{self, Write};

use jiff::tz::TimeZone;

use crate::check::crash_loop::{OfflineReads, StartupForecast, forecast_report};
use crate::cli::output::{self, Style, dim};
use crate::observe::server_log::{LoggedProblem, StartupPhase};
use crate::observe::{StartupHistory, StartupReport};
use crate::ops::startup::follow::{Update, pipe_hint};
use crate::present::findings::printable;
use crate::present::startup::last_stop::kill_risks;
use crate::present::startup::progress::{self, TroubleText};
use crate::present::startup::remedy;
use crate::present::text::{capitalized, clock, plural, sentence};
use crate::terms::Timestamp;

/// The width of the progress bar, in columns.
const BAR_CELLS: usize = 10;
/// The time between two lines with the details of the progress, in ms.
const DETAILS_INTERVAL_MS: i64 = 15_000;
/// The number of harmless events with the same code that one poll lists without `--verbose`.
const MAX_SIMILAR: u64 = 3;

/// Prints the updates of a watched startup. It remembers what it has printed, so that only the progress line repeats.
/// The *sources* are where the figures come from, such as the server log. `has_first_pass` is set once the forecast of
/// the first retention pass has arrived, and `next_steps` has the advice that was printed.
pub(in crate::cli) struct StartupText {
    zone: TimeZone,
    history: Option<StartupHistory>,
    reads: OfflineReads,
    forecast: StartupForecast,
    has_first_pass: bool,
    /// Whether the newest verdict asks the operator to act instead of waiting. It is `None` until there is one.
    has_step: Option<bool>,
    /// The state of the sources when they were last printed.
    sources: Option<String>,
    details_at: Option<Timestamp>,
    next_steps: HashSet<&'static str>,
}

impl StartupText {
    pub(in crate::cli) fn new() -> Self {
        Self {
            zone: TimeZone::system(),
            history: None,
            reads: OfflineReads::default(),
            forecast: StartupForecast::default(),
            has_first_pass: false,
            has_step: None,
            sources: None,
            details_at: None,
            next_steps: HashSet::new(),
        }
    }

    pub(in crate::cli) fn update(&mut self, out: &mut dyn Write, update: Update<'_>) -> io::Result<()> {
        match update {
            Update::LastStop(stop) => {
                labelled(out, "Last stop", printable(&stop.text))?;
                let next = stop.next.as_deref();
                next.map_or(Ok(()), |next| labelled(out, "Next", printable(next)))
            }
            Update::OfflineReads(bytes) => {
                self.reads.bytes = bytes;
                Ok(())
            }
            Update::Verdict { text, step } => {
                self.has_step = Some(step.is_some());
                let style = step.map_or(Style::Heading, |_| Style::Danger);
                labelled(out, style.paint("Verdict"), printable(text))?;
                labelled(out, "Next", printable(step.unwrap_or("Wait.")))
            }
            Update::WaitingForProcess => writeln!(out, "Waiting for the broker to start."),
            Update::WaitingForLog => writeln!(out, "Waiting for the server log to show a startup."),
            Update::UnknownLayout => Ok(()),
            Update::WithoutLog(why) => {
                let text = format!(
                    "There is no server log to read: {why}. The progress comes from the broker's threads and files, \
                     which do not show truncations or errors."
                );
                labelled(out, output::warning("Warning"), text)?;
                labelled(out, "Next", pipe_hint())
            }
            Update::Polled(report) => {
                self.risks(out, report)?;
                self.troubles(out, &report.troubles)
            }
            Update::Progress(report) => {
                self.forecast(out, report)?;
                self.sources(out, report)?;
                self.progress(out, report)
            }
        }
    }

    /// Prints what could kill the broker and what retention will delete, once each.
    fn risks(&mut self, out: &mut dyn Write, report: &StartupReport) -> io::Result<()> {
        if let Some(history) = &report.history {
            self.history = Some(history.clone());
            for risk in kill_risks(history) {
                labelled(out, output::warning("Kill risk"), sentence(&risk))?;
            }
            for what in &history.supervision.unseen {
                // This matters only if there is an earlier kill to explain.
                if output::verbose() || !history.failed.is_empty() {
                    let text = format!("Could not read {what}, so the cause of earlier kills is unknown.");
                    labelled(out, "Note", text)?;
                }
            }
        }
        if let (Some(pass), false) = (&report.first_pass, self.has_first_pass) {
            self.has_first_pass = true;
            if let Some(text) = progress::first_pass(pass) {
                labelled(out, output::warning("Retention"), sentence(&text))?;
            }
        }
        Ok(())
    }

    /// Prints the errors and losses in the server log. Of harmless events with one code, only `MAX_SIMILAR` are shown.
    fn troubles(&mut self, out: &mut dyn Write, troubles: &[LoggedProblem]) -> io::Result<()> {
        let losses = troubles.iter().filter(|trouble| trouble.is_loss());
        let damaged: HashSet<_> = losses.filter_map(|loss| TroubleText::of(loss).partition).collect();
        let mut harmless: BTreeMap<&str, u64> = BTreeMap::new();
        for trouble in troubles {
            let event = TroubleText::of(trouble);
            let (label, style) = match (trouble.is_loss(), event.code) {
                (true, "dir_offline" | "metadata_not_applied" | "cleaner_dead")
                | (false, "fatal" | "error" | "log_failed") => ("ERROR", Style::Danger),
                (true, _) => ("DATA LOSS", Style::Danger),
                (false, _) => ("Note", Style::Plain),
            };
            let urgent = remedy::urgent(trouble);
            let explains_loss = event.partition.as_ref().is_some_and(|partition| damaged.contains(partition));
            if style == Style::Plain && !explains_loss && urgent.is_none() && !output::verbose() {
                let count = harmless.entry(event.code).or_default();
                *count += 1;
                if *count > MAX_SIMILAR {
                    continue;
                }
            }
            let partition = event.partition.map_or_default(|name| format!("{name}: "));
            let code = dim(format!("[{}]", event.code));
            labelled(out, style.paint(label), format!("{partition}{} {code}", sentence(&event.text)))?;
            let is_due = (trouble.is_loss() || urgent.is_some()) && !event.next.is_empty();
            if is_due && self.next_steps.insert(event.next) {
                labelled(out, "Next", sentence(event.next))?;
            }
        }
        for (code, count) in harmless.into_iter().filter(|(_, count)| *count > MAX_SIMILAR) {
            let events = plural(count - MAX_SIMILAR, "similar event is", "similar events are");
            let code = dim(format!("[{code}]"));
            labelled(out, "Note", format!("{events} hidden. Use --verbose to see all. {code}"))?;
        }
        Ok(())
    }

    /// Prints the crash loop, the predicted kill and the advice when they first appear or change.
    fn forecast(&mut self, out: &mut dyn Write, report: &StartupReport) -> io::Result<()> {
        let history = self.history.as_ref();
        let now = history.map_or_default(|history| forecast_report(report, history, self.reads));
        let before = &self.forecast;
        // A crash loop is printed once, and only if no verdict was printed.
        if let (Some(text), None, None) = (&now.crash_loop, &before.crash_loop, self.has_step) {
            labelled(out, output::danger("Warning"), sentence(text))?;
        }
        if let (Some(kill), None) = (&now.killed, &before.killed) {
            let at = clock(kill.at, &self.zone);
            let text = format!("This startup WILL BE KILLED at {at} by {}. Raise {}.", kill.who, kill.raise);
            labelled(out, output::danger("Warning"), text)?;
        }
        if let (Some(limit), None) = (&now.limit, &before.limit) {
            let at = clock(limit.at, &self.zone);
            let text = format!(
                "If the broker is not up by then, it may be killed at {at} by {}. Raise {}.",
                limit.who, limit.raise
            );
            labelled(out, output::warning("Warning"), text)?;
        }
        // The numbers in the advice change with every poll, so only its first words are compared.
        let kind = |forecast: &StartupForecast| Some(forecast.advice.as_ref()?.split([':', ',']).next()?.to_owned());
        if let Some(text) = &now.advice
            && kind(&now) != kind(before)
            && self.has_step != Some(true)
        {
            labelled(out, output::heading("Advice"), sentence(text))?;
        }
        self.forecast = now;
        Ok(())
    }

    /// Prints the sources of the numbers when they change: all with `--verbose`, or else those with a problem.
    fn sources(&mut self, out: &mut dyn Write, report: &StartupReport) -> io::Result<()> {
        let (state, text) = if output::verbose() {
            let state = format!("{:?}", progress::source_state(report));
            (state, progress::sources(report, report.at))
        } else if report.end.is_some() {
            // The problems of a source only affect the progress, not the outcome.
            return Ok(());
        } else {
            let text = output::lines(progress::source_problems(report));
            (text.clone(), text)
        };
        if self.sources.as_ref() == Some(&state) {
            return Ok(());
        }
        self.sources = Some(state);
        if text.is_empty() {
            return Ok(());
        }
        labelled(out, "Sources", text)
    }

    fn progress(&mut self, out: &mut dyn Write, report: &StartupReport) -> io::Result<()> {
        let mut cells = vec![capitalized(&progress::activity(report))];
        let is_loading = report.phase == StartupPhase::Loading;
        if is_loading && let Some((done, total)) = progress::fraction(report) {
            cells.push(output::bar(done, total, BAR_CELLS));
        }
        cells.extend(progress::figures(report));
        labelled(out, dim(clock(report.at, &self.zone)), cells.join("  "))?;
        let since = |at: Timestamp| report.at.0.saturating_sub(at.0);
        let is_due = output::verbose() || self.details_at.is_none_or(|at| since(at) >= DETAILS_INTERVAL_MS);
        let details = progress::details(report, &self.zone);
        if is_due && !details.is_empty() {
            self.details_at = Some(report.at);
            for line in details {
                labelled(out, "", dim(line))?;
            }
        }
        Ok(())
    }
}

/// Prints `text` after a label or a time, so that all texts start in the same column.
pub(in crate::cli) fn labelled(out: &mut dyn Write, label: impl Display, text: impl Display) -> io::Result<()> {
    output::hanging(out, format!("{label:<9} "), text)
}
