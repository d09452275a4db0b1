//! Reads what krescue says from its screen or its output.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use regex::Regex;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Statement {
    /// The verdict, such as `HEALTHY`. It is empty if there is none.
    pub(super) label: String,
    pub(super) reason: String,
    pub(super) step: String,
    /// Whether the header shows the broker as stopped. A command has no header.
    pub(super) is_stopped: Option<bool>,
    /// The rows of the Replicas pane, unless it shows the ISR as old.
    pub(super) brokers: Vec<BrokerRow>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct BrokerRow {
    pub(super) id: u32,
    pub(super) state: String,
    /// Whether all its replicas are drawn in sync.
    pub(super) is_in_sync: bool,
}

impl Statement {
    pub(super) fn of_screen(screen: &str) -> Self {
        let Some((top, panes)) = screen.split_once("1 Overview") else {
            return Self::default();
        };
        let (header, banner) = top.split_once('\n').unwrap_or_default();
        let banner = regex("  D More( problems)?").replace(banner, "");
        let (verdict, step) = banner.split_once("Next:").unwrap_or((&banner, ""));
        let (label, reason) = verdict.trim_start().split_once("  ").unwrap_or_default();
        // The commands print this verdict as `DEGRADED: WRITES FAIL`.
        let label = if label == "WRITES FAIL" { "DEGRADED" } else { label };
        let table = panes.split_once("IN SYNC").unwrap_or_default().1;
        let row = regex(r"^[ ›]+(\d)(?: this)? +([a-z][a-z ]*?) +(\d+)/(\d+) ");
        let brokers = table.split(['│', '┃']).filter_map(|cell| row.captures(cell)).map(|captures| BrokerRow {
            id: captures[1].parse().unwrap(),
            state: captures[2].to_owned(),
            is_in_sync: captures[3] == captures[4],
        });
        Self {
            label: label.to_owned(),
            reason: one_line(reason),
            step: one_line(step),
            is_stopped: Some(header.contains("STOPPED")),
            brokers: brokers.collect(),
        }
    }

    /// Reads the text of `status` or `preflight`. Its first paragraph is the verdict.
    pub(super) fn of_output(text: &str) -> Self {
        let paragraph = |text: &str| one_line(text.split("\n\n").next().unwrap());
        let labelled = text
            .split_once(": ")
            .filter(|parts| parts.0.chars().all(|character| character == ' ' || character.is_ascii_uppercase()));
        let (label, reason) = labelled.unwrap_or(("", text));
        let (reason, step) = reason.rsplit_once("\nNext:").unwrap_or((reason, ""));
        Self { label: label.to_owned(), reason: paragraph(reason), step: paragraph(step), ..Self::default() }
    }

    pub(super) fn verdict(&self) -> String {
        format!("{}: {}", self.label, self.reason)
    }

    pub(super) fn text(&self) -> String {
        format!("{} Next: {}", self.verdict(), self.step)
    }

    /// Checks whether krescue says that it has not finished its own check.
    pub(super) fn is_pending(&self) -> bool {
        self.label == "CHECKING" || regex("^wait. krescue is|^wait for the end of the check").is_match(&self.step)
    }
}

/// Joins the lines. It also drops the folders of paths, which have the name of the drill and so of its fault.
fn one_line(text: &str) -> String {
    let words = text.split_whitespace().map(|word| word.rsplit_once("/cluster/").map_or(word, |parts| parts.1));
    words.collect::<Vec<_>>().join(" ")
}

/// Returns the compiled `pattern`, which ignores case.
pub(super) fn regex(pattern: &'static str) -> Rc<Regex> {
    thread_local!(static COMPILED: RefCell<BTreeMap<&'static str, Rc<Regex>>> = RefCell::default());
    let compile = || Rc::new(Regex::new(&format!("(?i){pattern}")).unwrap());
    COMPILED.with_borrow_mut(|compiled| Rc::clone(compiled.entry(pattern).or_insert_with(compile)))
}
