//! The dashboard as an operator sees it, in a pseudo-terminal of 80x24.

use std::ffi::OsStr;

use portable_pty::CommandBuilder;

use super::passes::Environment;
use crate::support::terminal::{Terminal, confirmation_phrase};

const STOPPED_VERDICTS: [(&str, &str); 3] = [
    ("DO NOT START", "do_not_start"),
    ("START WITH CARE", "start_with_care"),
    ("SAFE TO START", "safe_to_start"),
];
const CHECKING: [&str; 2] = ["Next: wait. ", "Next: wait for the end of the check"];
const PLAN: &str = "w Enable changes";
/// The hints of the repair options for one partition and for several, with their keys.
const WAYS_TO_PLAN: [(&str, &str); 2] = [("Enter Review the plan", "\r"), ("a Best option", "a")];

pub(super) struct Dashboard {
    terminal: Terminal,
    /// The verdict as JSON spells it.
    pub(super) verdict: &'static str,
    /// The line that begins with `Next:`.
    pub(super) next: String,
}

impl Dashboard {
    /// Opens the dashboard of a stopped broker, and waits for its verdict.
    pub(super) fn open(binary: &OsStr, options: &[String], environment: Environment) -> Self {
        let mut command = CommandBuilder::new(binary);
        command.args(options);
        for (name, value) in environment {
            command.env(name, value);
        }
        let mut terminal = Terminal::open(command, (80, 24));
        let screen = terminal.wait_for("verdict", |screen| banner(screen).is_some());
        eprintln!("$ krescue {}\n{screen}", options.join(" "));
        let (verdict, next) = banner(&screen).unwrap();
        Self {
            terminal,
            verdict,
            next,
        }
    }

    /// Returns the key that the `Next:` line names for a step. One that only shows details is none.
    pub(super) fn key(&self) -> Option<String> {
        if self.next.contains("for details, or start the broker") {
            return None;
        }
        let key = self
            .next
            .split_once("press ")?
            .1
            .split([' ', '.', ','])
            .next();
        key.map(|key| key.replace("Enter", "\r"))
    }

    /// Presses `key`, accepts the options that are selected, and confirms the plan.
    pub(super) fn apply(&mut self, key: &str) {
        let terminal = &mut self.terminal;
        terminal.type_keys(key);
        if key == "F" {
            eprintln!("{}", terminal.see("Press Space"));
            terminal.type_keys(" ");
        }
        let offered = |screen: &str| WAYS_TO_PLAN.into_iter().find(|it| screen.contains(it.0));
        let screen = terminal.wait_for("plan", |it| it.contains(PLAN) || offered(it).is_some());
        if let Some((_, key)) = offered(&screen) {
            eprintln!("{screen}");
            terminal.type_keys(key);
        }
        eprintln!("{}", terminal.see(PLAN));
        terminal.type_keys("w");
        match confirmation_phrase(terminal) {
            Some(phrase) => terminal.type_keys(&format!("{phrase}\r")),
            None => terminal.type_keys("y"),
        }
    }

    pub(super) fn quit(mut self) {
        const ASKS: &str = "The work has finished.";
        // While its job or the check after it is running, the dashboard asks first.
        self.terminal.type_keys("\x03");
        let is_ready = |screen: &str| screen.contains(ASKS) || !screen.contains("krescue  broker");
        if self
            .terminal
            .wait_for("end of the work", is_ready)
            .contains(ASKS)
        {
            self.terminal.type_keys("q");
        }
        assert!(self.terminal.end());
    }
}

/// Returns the verdict and the `Next:` line, once the checks have ended.
fn banner(screen: &str) -> Option<(&'static str, String)> {
    let top: Vec<_> = (screen.lines().map(str::trim))
        .take_while(|line| !line.contains("1 Overview"))
        .collect();
    let is_shown = |label: &str| top.iter().any(|line| line.starts_with(label));
    let (_, verdict) = STOPPED_VERDICTS.into_iter().find(|it| is_shown(it.0))?;
    let next = top.iter().find(|line| line.starts_with("Next:"))?;
    let is_checking = CHECKING.iter().any(|it| next.starts_with(it));
    (!is_checking).then(|| (verdict, (*next).to_owned()))
}
