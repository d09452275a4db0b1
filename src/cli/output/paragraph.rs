//! Paragraphs that wrap at the terminal's width. Text in a pipe or a file is never wrapped, so `grep` finds it.
//!
//! A command inside the text is never broken, so that it can be pasted. Most of this file finds those commands.

use std::fmt::Display;
use std::io::{self, Write};

use unicode_width::UnicodeWidthStr as _;

use super::escape::{escape, line_break};
use super::style::{command, dim, heading, options, verbose};
use super::writers::to_ascii;
use crate::present::text::count;

/// Longer lines are hard to read, however wide the terminal is.
const MAX_COLUMNS: usize = 120;
/// With less room than this beside the indent, text is not wrapped.
const MIN_COLUMNS: usize = 24;
/// The commands of krescue. They cannot come from the parser, which imports this module, so a test compares the two.
const COMMANDS: [&str; 42] = [
    "__job",
    "accept-loss",
    "audit",
    "balance",
    "cleanup",
    "completions",
    "cordon",
    "delete-records",
    "demo",
    "dump",
    "elect",
    "evacuate",
    "explain",
    "export",
    "groups",
    "jobs",
    "json",
    "man",
    "metadata",
    "mirror",
    "move",
    "options",
    "preflight",
    "prescan",
    "quarantine",
    "quota",
    "recover",
    "replay",
    "replicas",
    "rescue-pod",
    "retention",
    "salvage",
    "scan",
    "segments",
    "status",
    "stop",
    "transactions",
    "truncate",
    "undo",
    "verify",
    "volumes",
    "watch",
];
/// Programs that krescue's advice names, apart from itself and Kafka's `*.sh` tools.
const PROGRAMS: [&str; 16] = [
    "chmod",
    "chown",
    "cp",
    "docker",
    "journalctl",
    "kubectl",
    "lsof",
    "mkdir",
    "mv",
    "podman",
    "restorecon",
    "rm",
    "sudo",
    "supervisorctl",
    "sysctl",
    "systemctl",
];

/// Returns how many columns `text` takes on screen. Escape codes take none, and wide characters take two.
pub(crate) fn width(text: &str) -> usize {
    let ascii = options().ascii;
    anstream::adapter::strip_str(text).map(|part| if ascii { to_ascii(part).width() } else { part.width() }).sum()
}

/// Writes `text` with every line indented by `indent` spaces.
pub(crate) fn paragraph(out: &mut dyn Write, indent: usize, text: impl Display) -> io::Result<()> {
    hanging_paragraph(out, " ".repeat(indent), text)
}

/// Writes `prefix` and then `text`, whose later lines start under its first. Use `join_lines` for line breaks.
pub(crate) fn hanging_paragraph(out: &mut dyn Write, prefix: impl Display, text: impl Display) -> io::Result<()> {
    for line in paragraph_lines(&prefix.to_string(), &text.to_string(), options().columns) {
        writeln!(out, "{line}")?;
    }
    Ok(())
}

pub(crate) fn verbose_paragraph(out: &mut dyn Write, text: impl Display) -> io::Result<()> {
    if verbose() {
        paragraph(out, 0, dim(text))?;
    }
    Ok(())
}

pub(crate) fn write_omitted_count(out: &mut dyn Write, rows: usize) -> io::Result<()> {
    if rows == 0 {
        return Ok(());
    }
    writeln!(out, "{}", dim(format!("{} more. Show them with --verbose.", count(rows as u64))))
}

pub(crate) fn next_advice(out: &mut dyn Write, text: impl Display) -> io::Result<()> {
    hanging_paragraph(out, format_args!("{} ", heading("Next:")), text)
}

/// Writes `Next: `, a sentence, and below it a command on a line of its own. With no sentence, writes one line.
pub(crate) fn next_command(out: &mut dyn Write, text: &str, line: impl Display) -> io::Result<()> {
    if text.is_empty() {
        return writeln!(out, "{} {}", heading("Next:"), command(line));
    }
    next_advice(out, text)?;
    writeln!(out, "      {}", command(line))
}

/// Returns the lines of a paragraph with a hanging indent, for a terminal of `columns`.
pub(super) fn paragraph_lines(prefix: &str, text: &str, columns: Option<usize>) -> Vec<String> {
    let prefix = escape(prefix);
    let text = escape(text);
    let indent = width(&prefix);
    let available = columns
        .map(|columns| columns.min(MAX_COLUMNS).saturating_sub(indent))
        .filter(|available| *available >= MIN_COLUMNS);
    let spaces = " ".repeat(indent);
    let line_prefixes = std::iter::once(prefix.as_ref()).chain(std::iter::repeat(spaces.as_str()));
    text.split(line_break().as_str())
        .flat_map(|line| available.map_or_else(|| vec![line.to_owned()], |max| wrap(line, max)))
        .zip(line_prefixes)
        .map(|(line, start)| format!("{start}{line}").trim_end().to_owned())
        .collect()
}

/// Breaks one line at spaces. A word or command that is wider than `max` gets a line of its own.
fn wrap(line: &str, max: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for piece in unbreakable_pieces(line) {
        match lines.last_mut() {
            Some(last) if last.trim().is_empty() || width(last) + 1 + width(&piece) <= max => {
                last.push(' ');
                last.push_str(&piece);
            }
            _ => lines.push(piece),
        }
    }
    lines
}

/// Splits a line into words, but keeps each command in one piece, because a line break would spoil pasting it.
///
/// A command is taken to end with its sentence, its closing backtick or the line. Keeping too much together only makes
/// a line long.
fn unbreakable_pieces(line: &str) -> Vec<String> {
    let unstyled = |word: &str| anstream::adapter::strip_str(word).to_string();
    let mut pieces: Vec<String> = Vec::new();
    let mut in_command = false;
    let mut in_quotes = false;
    let mut words = line.split(' ').peekable();
    while let Some(word) = words.next() {
        let text = unstyled(word);
        match pieces.last_mut() {
            Some(last) if in_command => {
                last.push(' ');
                last.push_str(word);
            }
            _ => {
                let following = words.peek().map_or_default(|word| unstyled(word));
                in_command = starts_command(&text, &following);
                pieces.push(word.to_owned());
            }
        }
        let toggles_quotes = text.matches('\'').count() % 2 == 1;
        in_quotes = in_command && in_quotes != toggles_quotes;
        if !in_quotes && text.ends_with(['.', ',', '`']) {
            in_command = false;
        }
    }
    pieces
}

fn starts_command(word: &str, following: &str) -> bool {
    let word = word.trim_start_matches('(');
    if word == "krescue" {
        let name = following.trim_end_matches(['.', ',', ')']);
        return name.starts_with('-') || name == "help" || COMMANDS.contains(&name);
    }
    word.starts_with('`') || word.contains(".sh") || PROGRAMS.contains(&word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_wraps_under_its_first_line_only_on_a_terminal() {
        let text =
            &crate::cli::output::join_lines(["The last batch is incomplete. Kafka will trim it.", "No fix is needed."]);
        assert_eq!(
            paragraph_lines("a-0  ", text, Some(35)),
            ["a-0  The last batch is incomplete.", "     Kafka will trim it.", "     No fix is needed."]
        );
        assert_eq!(paragraph_lines("a-0  ", text, None).len(), 2);
    }

    #[test]
    fn a_command_is_never_broken() {
        for line in [
            "krescue --log-dirs /var/lib/kafka recover --apply",
            "krescue truncate orders-7 --to-offset 1000",
            "kafka-configs.sh --describe --entity-type topics",
            "chown -R kafka:kafka /var/lib/kafka/data",
            "rm '/var/lib/kafka/old. data, copied/a.hprof'",
        ] {
            assert_eq!(
                paragraph_lines("", &format!("Run {line}. Then start it."), Some(30)),
                ["Run", &format!("{line}."), "Then start it."]
            );
        }
        let sentence = "krescue cannot read the log dir of this broker";
        assert_eq!(paragraph_lines("", sentence, Some(30)).len(), 2);
    }

    #[test]
    fn the_commands_are_those_of_the_parser() {
        let grammar = crate::cli::help::grammar();
        let mut names: Vec<&str> = grammar.get_subcommands().map(clap::Command::get_name).collect();
        names.sort_unstable();
        assert_eq!(names, COMMANDS);
    }

    #[test]
    fn width_ignores_escape_codes_and_counts_wide_characters() {
        assert_eq!(width("\x1b[1mab\x1b[0m 日本"), 7);
    }
}
