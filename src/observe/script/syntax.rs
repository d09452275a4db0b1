//! Splits a shell script into commands and words, and expands a word.
//!
//! The text may also come from the file of a service manager, which is not valid shell. That is why the crate
//! `brush-parser` is not used: it rejects a whole text for one open quote, and expands nothing.
//!
//! Expansion runs no command. Text that it cannot compute becomes the character `UNKNOWN_MARK`, and a value that
//! contains `GUESS_MARK` is a guess.

use std::path::Path;

use super::Variables;
use crate::observe::start_command::{GUESS_MARK, UNKNOWN_MARK, is_certain};

const MAX_NESTING: usize = 8;
const OPERATORS: &str = "<<< <<- << <& < &>> &> >> >& >| > 1>> 1>& 1> 2>> 2>& 2> && || () ( ) & | ; \n";

/// Returns the words and operators of `text`. Words keep quotes and `$`. Here-documents are left out.
pub(super) fn tokens(text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut heredoc_end = None;
    let mut rest = text;
    while !rest.is_empty() {
        let len = match OPERATORS.split(' ').find(|operator| rest.starts_with(operator)) {
            _ if rest.starts_with('#') => rest.find('\n').unwrap_or(rest.len()),
            Some(operator) if !rest.starts_with("((") => operator.len(),
            _ => word_len(rest).max(1),
        };
        let (token, after) = rest.split_at(len);
        rest = after.trim_start_matches([' ', '\t', '\r']);
        if matches!(tokens.last(), Some(&("<<" | "<<-"))) {
            heredoc_end = Some(token.trim_matches(['"', '\'', '\\']));
        } else if let Some(end) = heredoc_end.take_if(|_| token == "\n") {
            let body = rest.split_inclusive('\n').take_while(|line| line.trim() != end);
            rest = rest.split_at(body.map(str::len).sum()).1;
        }
        if !token.starts_with(['#', ' ', '\t', '\r']) {
            tokens.push(token);
        }
    }
    tokens
}

/// Returns the length in bytes of the first word, which continues through quotes, escapes, `$(...)` and `${...}`.
fn word_len(text: &str) -> usize {
    let mut quote = None;
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        let mut len = c.len_utf8();
        // A group is `$(...)`, `${...}`, `=(...)` or `((...))`. Its first two characters and its last make 3 bytes.
        let group = if "$=(".contains(c) { bracketed(rest) } else { None };
        match (c, group) {
            _ if quote == Some(c) => quote = None,
            _ if quote == Some('\'') => {}
            ('\\', _) => len = rest.chars().take(2).map(char::len_utf8).sum(),
            ('$', Some(inner)) => len = inner.len() + 3,
            _ if quote.is_some() => {}
            ('=' | '(', Some(inner)) => len = inner.len() + 3,
            ('"' | '\'' | '`', _) => quote = Some(c),
            _ if " \t\r\n;&|()<>".contains(c) => break,
            _ => {}
        }
        rest = rest.split_at(len).1;
    }
    text.len() - rest.len()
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

pub(in crate::observe) fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Removes the quotes of `word` and replaces its variables. Only `${NAME:=DEFAULT}` changes `variables`.
pub(super) fn expand(word: &str, variables: &mut Variables) -> String {
    Expansion { variables, depth: 0 }.expand_word(word)
}

struct Expansion<'a> {
    variables: &'a mut Variables,
    depth: usize,
}

impl Expansion<'_> {
    /// The longest word that is built, in bytes. Each line of a script can double a variable.
    const MAX_LEN: usize = 1 << 16;

    fn expand_word(&mut self, word: &str) -> String {
        if self.depth == MAX_NESTING {
            return UNKNOWN_MARK.into();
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
                    text = UNKNOWN_MARK.into();
                    break;
                }
                _ if quote == Some(c) => quote = None,
                _ if quote == Some('\'') => text.push(c),
                '"' | '\'' if quote.is_none() => quote = Some(c),
                '\\' => {
                    text.extend(chars.next());
                    rest = chars.as_str();
                }
                // An array and a home directory are not modeled.
                '(' | '~' if quote.is_none() => text.push(UNKNOWN_MARK),
                '`' => {
                    let (command, after) = rest.split_once('`').unwrap_or((rest, ""));
                    text += &self.output_of(command);
                    rest = after;
                }
                '$' => {
                    let len = match inner {
                        Some(inner) => inner.len() + 2,
                        None if rest.starts_with(['@', '*', '#', '?', '$', '!']) => 1,
                        None => rest.find(|c| !is_name_char(c)).unwrap_or(rest.len()),
                    };
                    let (name, after) = rest.split_at(len);
                    text += &match inner {
                        Some(command) if rest.starts_with('(') => self.output_of(command),
                        _ => self.expand_variable(inner.unwrap_or(name)),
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
    fn expand_variable(&mut self, reference: &str) -> String {
        let (name, operator) = match reference {
            "@" | "*" => ("@", ""),
            "BASH_SOURCE" | "BASH_SOURCE[0]" => ("BASH_SOURCE", ""),
            _ => reference.split_at(reference.find(|c| !is_name_char(c)).unwrap_or(reference.len())),
        };
        let value = self.variables.get(name);
        let is_unset = value.as_ref().is_none_or(|text| text.is_empty() && operator.starts_with(':'));
        let value = value.unwrap_or_default();
        let operator = operator.strip_prefix(':').unwrap_or(operator);
        match operator.split_at_checked(1) {
            Some(("-", default)) if is_unset => self.expand_word(default),
            Some(("=", default)) if is_unset => {
                let value = self.expand_word(default);
                self.variables.set(name, &value);
                value
            }
            // A value that starts with the mark was empty, unless code that krescue did not follow has set it. So the
            // default applies, and appending the value marks the result as a guess.
            Some(("-" | "=", default)) if value.starts_with(GUESS_MARK) => self.expand_word(default) + &value,
            None | Some(("-" | "=" | "?", _)) => value,
            Some(("%", "/*")) => dir_name(&value),
            Some(("#", "#*/")) => base_name(&value).into(),
            Some(_) => UNKNOWN_MARK.into(),
        }
    }

    /// Returns what `command` would print, if it is one of those by which scripts find their own name.
    fn output_of(&mut self, command: &str) -> String {
        let mut words = tokens(command);
        // Options and redirections, such as `2>/dev/null` and `2>&1`, are dropped.
        words.retain(|word| !word.starts_with('-') && !word.contains('>') && !list_has("/dev/null 1", word));
        match words.as_slice() {
            ["dirname", path] => dir_name(&self.expand_word(path)),
            ["basename", path] => base_name(&self.expand_word(path)).into(),
            ["cd", path, "&&" | ";", "pwd"] | ["readlink" | "realpath", path] => self.expand_word(path),
            _ => UNKNOWN_MARK.into(),
        }
    }
}

fn dir_name(path: &str) -> String {
    if is_certain(path)
        && let Some(dir) = Path::new(path).parent()
    {
        dir.display().to_string()
    } else {
        UNKNOWN_MARK.into()
    }
}

pub(in crate::observe) fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

pub(super) fn list_has(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

pub(super) fn split_assignment(word: &str) -> Option<(&str, &str)> {
    let (name, value) = word.split_once('=')?;
    (!name.is_empty() && name.chars().all(is_name_char)).then_some((name, value))
}
