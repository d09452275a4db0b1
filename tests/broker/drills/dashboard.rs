//! The dashboard as an operator sees it, in a pseudo-terminal of 80x24.

use std::ffi::OsStr;

use portable_pty::CommandBuilder;
use test_support::terminal::{Terminal, confirmation_phrase};

use super::passes::Environment;

const STOPPED_VERDICTS: [(&str, &str); 3] =
    [("DO NOT START", "do_not_start"), ("START WITH CARE", "start_with_care"), ("SAFE TO START", "safe_to_start")];
const CHECKING: [&str; 2] = ["Next: wait. ", "Next: wait for the end of the check"];
const NEXT_STEP_ONLY: &str = "R Next step only";
const PLAN: &str = "w Enable changes";
/// The hints of the repair options for one partition and for several, with their keys.
const WAYS_TO_PLAN: [(&str, &str); 2] = [("Enter Review the plan", "\r"), ("a Best option", "a")];

pub(super) struct Dashboard {
    terminal: Terminal,
    /// The verdict on a stopped broker, as JSON spells it.
    pub(super) verdict: Option<&'static str>,
    /// The line that begins with `Next:`.
    pub(super) next: String,
}

impl Dashboard {
    /// Opens the dashboard and waits for the verdict on a stopped broker, or for the step on a running one.
    pub(super) fn open(binary: &OsStr, options: &[String], environment: Environment, is_running: bool) -> Self {
        let banner = |screen: &str| banner(screen, is_running);
        let mut command = CommandBuilder::new(binary);
        command.args(options);
        for (name, value) in environment {
            command.env(name, value);
        }
        let mut terminal = Terminal::open(command, (80, 24));
        let screen = terminal.wait_for("verdict", |screen| banner(screen).is_some());
        eprintln!("$ krescue {}\n{screen}", options.join(" "));
        let (verdict, next) = banner(&screen).unwrap();
        Self { terminal, verdict, next }
    }

    /// Returns the key that the `Next:` line names for a step. One that only shows details is none.
    pub(super) fn key(&self) -> Option<String> {
        if ["for details, or start the broker", "to read the step"].iter().any(|hint| self.next.contains(hint)) {
            return None;
        }
        if let Some(line) = self.next.strip_prefix("Next: type :") {
            return Some(format!(":{}\r", line.split(" to ").next()?));
        }
        let key = self.next.split_once("press ")?.1.split([' ', '.', ',']).next();
        key.map(|key| key.replace("Enter", "\r"))
    }

    /// Presses `key`, accepts the options that are selected, and confirms the plan. Returns the number of keys.
    pub(super) fn apply(&mut self, key: &str) -> usize {
        let terminal = &mut self.terminal;
        let mut count = 0;
        let mut press = |terminal: &mut Terminal, keys: &str| {
            count += keys.len();
            terminal.type_keys(keys);
        };
        press(terminal, key);
        if key == "F" {
            eprintln!("{}", terminal.see("Press Space"));
            press(terminal, " ");
        }
        // This operator takes one step of a route at a time.
        let is_open = |screen: &str| {
            [PLAN, NEXT_STEP_ONLY].into_iter().chain(WAYS_TO_PLAN.map(|way| way.0)).any(|hint| screen.contains(hint))
        };
        if terminal.wait_for("dialog", is_open).contains(NEXT_STEP_ONLY) {
            press(terminal, "R");
        }
        let offered = |screen: &str| WAYS_TO_PLAN.into_iter().find(|way| screen.contains(way.0));
        let screen = terminal.wait_for("plan", |screen| screen.contains(PLAN) || offered(screen).is_some());
        if let Some((_, key)) = offered(&screen) {
            eprintln!("{screen}");
            press(terminal, key);
        }
        eprintln!("{}", terminal.see(PLAN));
        press(terminal, "w");
        match confirmation_phrase(terminal) {
            Some(phrase) => press(terminal, &format!("{phrase}\r")),
            None => press(terminal, "y"),
        }
        count
    }

    pub(super) fn wait_for_another_step(&mut self) {
        let old = self.next.clone();
        let has_other_step = |screen: &str| screen.contains("Next:") && !screen.contains(&old);
        let screen = self.terminal.wait_for("result", |screen| has_other_step(screen) || screen.contains(" Applied "));
        // A dialog hides the step.
        if !has_other_step(&screen) {
            self.close_result();
            self.terminal.wait_for("other step", has_other_step);
        }
    }

    /// Waits for the result of a change to the running cluster, and closes it.
    pub(super) fn close_result(&mut self) {
        eprintln!("{}", self.terminal.see(" Applied "));
        self.terminal.type_keys("\r");
    }

    pub(super) fn quit(mut self) {
        const ASKS: &str = "The work has finished.";
        // While its job or the check after it is running, the dashboard asks first.
        self.terminal.type_keys("\x03");
        let is_ready = |screen: &str| screen.contains(ASKS) || !screen.contains("krescue  broker");
        if self.terminal.wait_for("end of the work", is_ready).contains(ASKS) {
            self.terminal.type_keys("q");
        }
        assert!(self.terminal.end());
    }
}

/// Returns the verdict and the `Next:` line, once the checks have ended.
fn banner(screen: &str, is_running: bool) -> Option<(Option<&'static str>, String)> {
    let top: Vec<_> = (screen.lines().map(str::trim)).take_while(|line| !line.contains("1 Overview")).collect();
    let is_shown = |label: &str| top.iter().any(|line| line.starts_with(label));
    let next = top.iter().find(|line| line.starts_with("Next:"))?;
    // The key for the rest of the verdict may follow after a gap.
    let next = next.split("  ").next()?;
    if is_running {
        return (next.contains("press R") || next.starts_with("Next: type :")).then(|| (None, next.to_owned()));
    }
    let (_, verdict) = STOPPED_VERDICTS.into_iter().find(|verdict| is_shown(verdict.0))?;
    let is_checking = CHECKING.iter().any(|prefix| next.starts_with(prefix));
    (!is_checking).then(|| (Some(verdict), next.to_owned()))
}
