//! Splits a line of a shell script into commands and words, and expands a word.

use std::collections::BTreeMap;
use std::path::Path;

use crate::observe::start_command::UNKNOWN;

/// The deepest nesting of `$(...)` and `${...}` that is expanded.
const MAX_NESTING: usize = 8;

/// Returns the commands of one line. Their words keep quotes and `$`.
pub(super) fn commands(line: &str) -> Vec<Vec<String>> {
    let mut commands = Vec::new();
    let (mut words, mut word) = (Vec::new(), String::new());
    let mut quote = None;
    let mut rest = line;
    while let Some(c) = rest.chars().next() {
        let len = match c {
            '\\' if quote != Some('\'') => rest.chars().take(2).map(char::len_utf8).sum(),
            '$' if quote != Some('\'') => bracketed(rest).map_or(1, |inner| inner.len() + 3),
            _ => c.len_utf8(),
        };
        let (piece, after) = rest.split_at(len);
        rest = after;
        match (quote, c) {
            (None, '#') if word.is_empty() => break,
            (None, ' ' | '\t' | '\r') => words.push(std::mem::take(&mut word)),
            (None, ';' | '&' | '|' | '(' | ')') => {
                words.push(std::mem::take(&mut word));
                commands.push(std::mem::take(&mut words));
            }
            _ => {
                if quote == Some(c) {
                    quote = None;
                } else if matches!(c, '"' | '\'' | '`') {
                    quote = quote.or(Some(c));
                }
                word.push_str(piece);
            }
        }
    }
    words.push(word);
    commands.push(words);
    for words in &mut commands {
        words.retain(|word| !word.is_empty());
    }
    commands
}

/// Returns the text inside the `$(...)` or `${...}` that `text` starts with.
fn bracketed(text: &str) -> Option<&str> {
    let (open, close) = match text.as_bytes().get(1)? {
        b'(' => ('(', ')'),
        b'{' => ('{', '}'),
        _ => return None,
    };
    let mut depth = 0;
    let end = text.find(|c| {
        depth += i32::from(c == open) - i32::from(c == close);
        c == close && depth == 0
    })?;
    text.get(2..end)
}

/// Checks whether `c` can be part of a variable's name.
pub(super) fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Removes the quotes of `word` and replaces its variables. Only `${NAME:=DEFAULT}` changes `variables`.
pub(super) fn expand(word: &str, variables: &mut BTreeMap<String, String>) -> String {
    Expansion {
        variables,
        depth: 0,
    }
    .word(word)
}

struct Expansion<'a> {
    variables: &'a mut BTreeMap<String, String>,
    depth: usize,
}

impl Expansion<'_> {
    /// The longest word that is built, in bytes. Each line of a script can double a variable.
    const MAX_LEN: usize = 1 << 16;

    fn word(&mut self, word: &str) -> String {
        if self.depth == MAX_NESTING {
            return UNKNOWN.into();
        }
        self.depth += 1;
        let mut text = String::new();
        let mut quote = None;
        let mut rest = word;
        while let Some(c) = rest.chars().next() {
            let inner = bracketed(rest);
            let mut chars = rest.chars();
            chars.next();
            rest = chars.as_str();
            match c {
                _ if text.len() > Self::MAX_LEN => {
                    text = UNKNOWN.into();
                    break;
                }
                _ if quote == Some(c) => quote = None,
                _ if quote == Some('\'') => text.push(c),
                '"' | '\'' if quote.is_none() => quote = Some(c),
                '\\' => {
                    text.extend(chars.next());
                    rest = chars.as_str();
                }
                '`' => {
                    let (command, after) = rest.split_once('`').unwrap_or((rest, ""));
                    text += &self.output_of(command);
                    rest = after;
                }
                '$' => {
                    let len = match inner {
                        Some(inner) => inner.len() + 2,
                        None if rest.starts_with(['@', '*']) => 1,
                        None => rest.find(|c| !is_name_char(c)).unwrap_or(rest.len()),
                    };
                    let (name, after) = rest.split_at(len);
                    text += &match inner {
                        Some(command) if rest.starts_with('(') => self.output_of(command),
                        _ => self.variable(inner.unwrap_or(name)),
                    };
                    rest = after;
                }
                _ => text.push(c),
            }
        }
        self.depth -= 1;
        text
    }

    /// Returns the value of `NAME`, `NAME:-DEFAULT` and their relatives.
    fn variable(&mut self, reference: &str) -> String {
        let (name, operator) = match reference {
            "@" | "*" => ("@", ""),
            "BASH_SOURCE" | "BASH_SOURCE[0]" => ("0", ""),
            _ => reference.split_at(
                reference
                    .find(|c| !is_name_char(c))
                    .unwrap_or(reference.len()),
            ),
        };
        let value = self.variables.get(name).cloned().unwrap_or_default();
        let operator = operator.strip_prefix(':').unwrap_or(operator);
        match operator.split_at_checked(1) {
            Some(("-", default)) if value.is_empty() => self.word(default),
            Some(("=", default)) if value.is_empty() => {
                let value = self.word(default);
                self.variables.insert(name.to_owned(), value.clone());
                value
            }
            None | Some(("-" | "=" | "?", _)) => value,
            Some(("%", "/*")) => dir_name(&value),
            Some(("#", "#*/")) => base_name(&value),
            Some(_) => UNKNOWN.into(),
        }
    }

    /// Returns what `command` would print, if it is one of those by which scripts find their own name.
    fn output_of(&mut self, command: &str) -> String {
        let commands = commands(command);
        let first = commands.first().into_iter().flatten();
        let mut words = first.filter(|it| !it.starts_with('-') && !it.contains('>'));
        match (words.next().map(String::as_str), words.next()) {
            (Some("dirname"), Some(path)) => dir_name(&self.word(path)),
            (Some("basename"), Some(path)) => base_name(&self.word(path)),
            (Some("cd" | "readlink" | "realpath"), Some(path)) => self.word(path),
            _ => UNKNOWN.into(),
        }
    }
}

fn dir_name(path: &str) -> String {
    let parent = Path::new(path).parent().filter(|_| !path.contains(UNKNOWN));
    parent.map_or_else(|| UNKNOWN.into(), |dir| dir.display().to_string())
}

fn base_name(path: &str) -> String {
    path.rsplit('/').next().unwrap_or(path).to_owned()
}
