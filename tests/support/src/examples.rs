//! The commands on a page of the manual, and the output that the page shows for them.
//!
//! In a `console` block, the lines after `$ COMMAND` are an excerpt of its output. With `KRESCUE_UPDATE_MANUAL=1`, each
//! is replaced by the most similar line of the real output, and a lone `...` by all of it.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;

use crate::REPOSITORY;

const OMITTED: &str = "...";

/// What depends on the clock, the file system or the process: times, hashes, sizes, durations, pids and bars.
static VARYING: LazyLock<Regex> = LazyLock::new(|| {
    let patterns = [
        r"\d{4}-\d\d-\d\d|\d\d:\d\d(:\d\d)?",
        r"\b[0-9a-f]{8}\b",
        r"( *[\d.,]+( ([KMGT]i?B|B|ms|s|min|h|d|days?)\b|%))+",
        r"pid \d+",
        r"[▀-▟]+",
    ];
    Regex::new(&patterns.join("|")).unwrap()
});

pub struct Example<'a> {
    /// The command, without its comment.
    pub command: &'a str,
    pub output: Vec<&'a str>,
    /// The line of the command on its page, from 0.
    line: usize,
}

/// Returns the commands of the `sh` and `console` blocks.
pub fn examples(page: &str) -> Vec<Example<'_>> {
    let mut found = Vec::<Example<'_>>::new();
    let mut language = "";
    for (line, text) in page.lines().enumerate() {
        if let Some(name) = text.strip_prefix("```") {
            language = name;
        } else if language == "sh" || language == "console" && text.starts_with("$ ") {
            let command = text.trim_start_matches("$ ").split(" #").next().unwrap();
            found.push(Example { command: command.trim(), output: Vec::new(), line });
        } else if language == "console" {
            found.last_mut().unwrap().output.push(text);
        }
    }
    found
}

pub fn runbook_path(name: &str) -> PathBuf {
    Path::new(REPOSITORY).join(format!("docs/runbooks/{name}.md"))
}

/// Returns the commands of a runbook from `heading` up to the next heading of the second level, with their indexes.
pub fn commands_under(name: &str, heading: &str) -> Vec<(usize, String)> {
    let page = fs::read_to_string(runbook_path(name)).unwrap();
    let (before, rest) = page.split_once(heading).unwrap();
    let section = examples(rest.split("\n## ").next().unwrap());
    let commands = section.iter().map(|example| example.command.to_owned());
    (examples(before).len()..).zip(commands).collect()
}

fn comparable(line: &str) -> String {
    let line = VARYING.replace_all(line, " ~");
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn quoted_lines(shown: &[&str]) -> Vec<String> {
    let quoted = shown.iter().filter(|line| !["", OMITTED].contains(line));
    quoted.copied().map(comparable).collect()
}

/// Checks whether `shown` has only lines of `printed`, in their order, and at least one.
pub fn is_excerpt(shown: &[&str], printed: &str) -> bool {
    let quoted = quoted_lines(shown);
    let mut rest = printed.lines().map(comparable);
    !quoted.is_empty() && quoted.iter().all(|line| rest.any(|printed_line| printed_line == *line))
}

/// Returns the excerpt of `printed` that is most like `shown`.
fn closest_excerpt<'a>(shown: &[&str], printed: &'a str) -> Vec<&'a str> {
    let lines: Vec<&str> = printed.trim_end().lines().map(str::trim_end).collect();
    let mut chosen = BTreeSet::new();
    for old in quoted_lines(shown) {
        let likeness = |at: &usize| strsim::sorensen_dice(&old, &comparable(lines[*at]));
        let free = (0..lines.len()).rev().filter(|at| !chosen.contains(at));
        let best = free.max_by(|a, b| likeness(a).total_cmp(&likeness(b)));
        chosen.extend(best);
    }
    let mut excerpt = Vec::new();
    for (at, line) in lines.into_iter().enumerate() {
        let follows_gap = excerpt.last() == Some(&OMITTED);
        if chosen.is_empty() || chosen.contains(&at) || line.is_empty() && !follows_gap {
            excerpt.push(line);
        } else if !follows_gap {
            excerpt.pop_if(|line| line.is_empty());
            excerpt.push(OMITTED);
        }
    }
    excerpt
}

/// Compares what a runbook shows for its command number `index` with what that command has `printed`.
#[track_caller]
pub fn check_output(name: &str, index: usize, printed: &str) {
    let path = runbook_path(name);
    // Several tests can update one page.
    let lock = File::open(&path).unwrap();
    lock.lock().unwrap();
    let page = fs::read_to_string(&path).unwrap();
    let Example { command, output, line } = examples(&page).remove(index);
    if output.is_empty() || is_excerpt(&output, printed) {
        return;
    }
    assert!(
        std::env::var_os("KRESCUE_UPDATE_MANUAL").is_some(),
        "{name}.md is outdated: run with KRESCUE_UPDATE_MANUAL=1, and read the diff.\n$ {command}\n{printed}"
    );
    let mut lines: Vec<&str> = page.lines().collect();
    lines.splice(line + 1..=line + output.len(), closest_excerpt(&output, printed));
    fs::write(&path, lines.join("\n") + "\n").unwrap();
}
