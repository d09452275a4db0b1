//! The variables of a shell, each marked if it is uncertain, and the expansion of a word.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::syntax::{bracketed, tokens};
use crate::observe::open_under;
use crate::observe::start_command::{DOUBT, UNKNOWN, best_guess, is_known};

/// The name under which the working directory is kept.
pub(super) const CWD: &str = ".";
/// The name under which the arguments are kept, each followed by [`BREAK`].
pub(super) const ARGUMENTS: &str = "@";
/// The name whose value stands for every variable that is not set.
const UNSET: &str = "_";
/// Separates the words that an expansion gives.
pub(super) const BREAK: char = '\0';
/// The variables that the shell or the service manager provides.
const PROVIDED: [&str; 13] = [
    "IFS",
    "HOME",
    "HOSTNAME",
    "USER",
    "LOGNAME",
    "UID",
    "EUID",
    "PATH",
    "OLDPWD",
    "RANDOM",
    "REPLY",
    "OPTARG",
    "INVOCATION_ID",
];
/// The deepest nesting of `$(...)` and `${...}` that is expanded.
const MAX_NESTING: usize = 8;
/// The longest word that is built, in bytes. Each line of a script can double a variable.
const MAX_LEN: usize = 1 << 14;

#[derive(Clone, Default)]
pub(super) struct Variables {
    pub(super) values: BTreeMap<String, String>,
    pub(super) exported: BTreeSet<String>,
    /// Whether `set -a` is active.
    pub(super) exports_all: bool,
    /// The number of each variable's last assignment.
    assigned: BTreeMap<String, usize>,
    pub(super) assignments: usize,
}

pub(super) struct Saved<'n> {
    name: &'n str,
    value: Option<String>,
    assigned: usize,
    is_exported: bool,
}

/// Checks whether `c` can be part of a variable's name.
pub(super) fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Splits the name from the start of `text`.
pub(super) fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c| !is_name_char(c)).unwrap_or(text.len()))
}

/// Marks each word of `value` as a guess. The text stays, because it may still lead to Kafka's scripts and logs.
pub(super) fn doubted(value: &str) -> String {
    let mut text = String::from(DOUBT);
    for c in best_guess(value).chars() {
        text.push(c);
        text.extend((c.is_whitespace() || c == BREAK).then_some(DOUBT));
    }
    text
}

impl Variables {
    pub(super) fn get(&self, name: &str) -> Option<String> {
        if let Some(at) = name.parse::<usize>().ok().and_then(|it| it.checked_sub(1)) {
            let all = self.values.get(ARGUMENTS)?;
            let one = all.split_terminator(BREAK).nth(at);
            return if is_known(all) {
                one.map(str::to_owned)
            } else {
                Some(doubted(one.unwrap_or_default()))
            };
        }
        let is_provided =
            PROVIDED.contains(&name) || name.ends_with("_DIRECTORY") || name.starts_with("BASH");
        let value = self.values.get(name).or(self.values.get(UNSET)).cloned();
        value.or_else(|| is_provided.then(|| UNKNOWN.into()))
    }

    pub(super) fn set(&mut self, name: &str, value: impl Into<String>) {
        let value = Some(value.into()).filter(|it| it.len() <= MAX_LEN);
        self.restore(name, value.or_else(|| Some(UNKNOWN.into())));
        self.exported
            .extend(self.exports_all.then(|| name.to_owned()));
    }

    pub(super) fn restore(&mut self, name: &str, value: Option<String>) {
        self.assignments += 1;
        self.assigned.insert(name.to_owned(), self.assignments);
        match value {
            Some(value) => self.values.insert(name.to_owned(), value),
            None => self.values.remove(name),
        };
    }

    /// Returns the state of a variable that is about to get another value for one command.
    pub(super) fn save<'n>(&self, name: &'n str) -> Saved<'n> {
        Saved {
            name,
            value: self.values.get(name).cloned(),
            assigned: self.assigned.get(name).copied().unwrap_or_default(),
            is_exported: self.exported.contains(name),
        }
    }

    pub(super) fn put_back(&mut self, saved: Saved<'_>) {
        self.restore(saved.name, saved.value);
        self.assigned.insert(saved.name.to_owned(), saved.assigned);
        if !saved.is_exported {
            self.exported.remove(saved.name);
        }
    }

    pub(super) fn set_arguments(&mut self, words: &[String]) {
        let all: String = words
            .iter()
            .flat_map(|it| it.chars().chain([BREAK]))
            .collect();
        self.set(ARGUMENTS, all);
    }

    pub(super) fn doubt(&mut self, name: &str) {
        self.restore(name, Some(doubted(&self.get(name).unwrap_or_default())));
    }

    /// Doubts the named variables that `is_affected` selects. Those that are not set have the name [`UNSET`].
    fn doubt_if(&mut self, is_affected: impl Fn(&str) -> bool) {
        let names: Vec<String> = self.values.keys().cloned().chain([UNSET.into()]).collect();
        for name in names {
            if ![CWD, ARGUMENTS, "0", "IFS"].contains(&name.as_str()) && is_affected(&name) {
                self.doubt(&name);
            }
        }
    }

    /// Notes that any variable may have been assigned.
    pub(super) fn doubt_all(&mut self) {
        self.doubt_if(|_| true);
    }

    /// Keeps certain only what a child process inherits.
    pub(super) fn enter_child(&mut self) {
        let exported = self.exported.clone();
        self.doubt_if(|name| name != UNSET && !exported.contains(name));
        self.exports_all = false;
    }

    /// Returns the variables that were assigned after [`Self::assignments`] had this value.
    pub(super) fn assigned_since(&self, assignments: usize) -> Vec<String> {
        let later = self.assigned.iter().filter(|it| *it.1 > assignments);
        later.map(|it| it.0.clone()).collect()
    }

    pub(super) fn absolute(&self, path: &str) -> String {
        let is_absolute = path.trim_start_matches(DOUBT).starts_with('/');
        let cwd = self.values.get(CWD).filter(|_| !is_absolute);
        cwd.map_or_else(PathBuf::new, PathBuf::from)
            .join(path)
            .display()
            .to_string()
    }

    /// Expands the value of an assignment. Only `${NAME:=DEFAULT}` changes a variable.
    pub(super) fn expand(&mut self, root: &Path, word: &str) -> String {
        Expansion {
            variables: self,
            root,
            depth: 0,
        }
        .word(word, false)
    }

    /// Expands a word of a command, which can give any number of words.
    pub(super) fn expand_words(&mut self, root: &Path, word: &str) -> Vec<String> {
        let text = Expansion {
            variables: self,
            root,
            depth: 0,
        }
        .word(word, true);
        let may_be_empty = text.is_empty() && word.contains(['"', '\'']) && !word.contains('@');
        text.split(BREAK)
            .filter(|it| may_be_empty || !it.is_empty())
            .map(str::to_owned)
            .collect()
    }
}

struct Expansion<'a> {
    variables: &'a mut Variables,
    root: &'a Path,
    depth: usize,
}

impl Expansion<'_> {
    fn word(&mut self, word: &str, is_split: bool) -> String {
        if self.depth == MAX_NESTING {
            return UNKNOWN.into();
        }
        self.depth += 1;
        let (mut text, mut quote, mut rest) = (String::new(), None, word);
        while let Some(c) = rest.chars().next() {
            let inner = bracketed(rest);
            rest = rest.split_at(c.len_utf8()).1;
            let is_split = is_split && quote.is_none();
            match c {
                _ if text.len() > MAX_LEN => (text, rest) = (UNKNOWN.into(), ""),
                _ if quote == Some(c) => quote = None,
                _ if quote == Some('\'') => text.push(c),
                '"' | '\'' if quote.is_none() => quote = Some(c),
                '\\' if quote.is_none() || rest.starts_with(['$', '`', '"', '\\']) => {
                    let mut chars = rest.chars();
                    text.extend(chars.next());
                    rest = chars.as_str();
                }
                '$' | '`' => {
                    let value;
                    (value, rest) = self.substitution(c, inner, rest);
                    let is_plain = !value.contains(['*', '?', '['])
                        && !self.variables.values.contains_key("IFS");
                    text += &match (is_split, is_plain) {
                        (false, _) => value,
                        (true, true) => value.replace(char::is_whitespace, "\0"),
                        (true, false) => doubted(&value).replace(char::is_whitespace, "\0"),
                    };
                }
                '~' if quote.is_none() && text.is_empty() => text.push(UNKNOWN),
                '*' | '?' | '{' | '[' | '(' if is_split && word != "[" && word != "[[" => {
                    text.extend([DOUBT, c])
                }
                _ => text.push(c),
            }
        }
        self.depth -= 1;
        if is_split {
            text
        } else {
            text.replace(BREAK, " ")
        }
    }

    /// Expands what `rest` starts with after the `$` or backquote `sign`, and returns the text after it.
    fn substitution<'t>(
        &mut self,
        sign: char,
        inner: Option<&str>,
        rest: &'t str,
    ) -> (String, &'t str) {
        if sign == '`' {
            let (command, after) = rest.split_once('`').unwrap_or((rest, ""));
            return (self.output_of(command), after);
        }
        let (name, after) = match inner {
            Some(inner) => rest.split_at(inner.len() + 2),
            None if rest.starts_with(|c| "@*$0123456789".contains(c)) => rest.split_at(1),
            None => split_name(rest),
        };
        match inner {
            Some(command) if rest.starts_with('(') => (self.output_of(command), after),
            _ => (self.variable(inner.unwrap_or(name)), after),
        }
    }

    /// Returns the value of `NAME`, `NAME:-DEFAULT` and their relatives.
    fn variable(&mut self, reference: &str) -> String {
        let (name, operator) = match reference {
            "@" | "*" => (ARGUMENTS, ""),
            "PWD" => (CWD, ""),
            "BASH_SOURCE[0]" => ("BASH_SOURCE", ""),
            _ => split_name(reference),
        };
        let value = self.variables.get(name);
        let is_missing = value
            .as_ref()
            .is_none_or(|it| it.is_empty() && operator.starts_with(':'));
        let value = value.unwrap_or_default();
        match operator
            .strip_prefix(':')
            .unwrap_or(operator)
            .split_at_checked(1)
        {
            _ if name.is_empty() => UNKNOWN.into(),
            Some((sign @ ("-" | "="), default)) if is_missing || value.chars().eq([DOUBT]) => {
                let default = self.word(default, false);
                let value = if is_missing {
                    default
                } else {
                    doubted(&default)
                };
                if sign == "=" {
                    self.variables.set(name, &value);
                }
                value
            }
            None | Some(("-" | "=" | "?", _)) => value.trim_end_matches(BREAK).to_owned(),
            Some(("%", "/*")) => part(&value, value.rsplit_once('/').map(|it| it.0)),
            Some(("#", "#*/")) => part(&value, value.rsplit('/').next()),
            Some(("[", _)) => doubted(&value),
            Some(_) => UNKNOWN.into(),
        }
    }

    /// Returns what `command` would print, if it is one of those by which scripts find their own name.
    fn output_of(&mut self, command: &str) -> String {
        const QUIET: [&str; 7] = ["--", ">", "2>", "&>", "2>&", "1", "/dev/null"];
        let tokens = tokens(command).unwrap_or_default();
        let words: Vec<&str> = tokens
            .iter()
            .map(String::as_str)
            .filter(|it| !QUIET.contains(it))
            .collect();
        let (program, path) = match *words {
            ["pwd"] => ("cd", "."),
            ["cd", path, "&&" | ";", "pwd"] => ("cd", path),
            ["readlink", "-f" | "-e", path]
            | ["cd", path, "&&" | ";", "pwd", "-P"]
            | ["cd", "-P", path, "&&" | ";", "pwd"] => ("realpath", path),
            [program @ ("dirname" | "basename" | "realpath"), path] => (program, path),
            _ => return UNKNOWN.into(),
        };
        let path = self.word(path, false);
        match program {
            "dirname" => part(
                &path,
                Path::new(&path)
                    .parent()
                    .and_then(Path::to_str)
                    .filter(|it| !it.is_empty()),
            ),
            "basename" => part(
                &path,
                Path::new(&path).file_name().and_then(|it| it.to_str()),
            ),
            "cd" => logical(&self.variables.absolute(&path)),
            _ => {
                let real = open_under(self.root, Path::new(&self.variables.absolute(&path)))
                    .canonicalize();
                let real = real.ok().and_then(|it| {
                    Some(format!("/{}", it.strip_prefix(self.root).ok()?.display()))
                });
                real.unwrap_or_else(|| doubted(&path))
            }
        }
    }
}

/// Returns a part of `whole`, which is no more certain than `whole`.
fn part(whole: &str, part: Option<&str>) -> String {
    match part {
        Some(part) if is_known(whole) => part.to_owned(),
        Some(part) => doubted(part),
        None => UNKNOWN.into(),
    }
}

/// Resolves `..` as `cd` does, without regard to symbolic links.
pub(super) fn logical(path: &str) -> String {
    let mut dir = PathBuf::new();
    for name in Path::new(path) {
        if name == ".." {
            dir.pop();
        } else {
            dir.push(name);
        }
    }
    part(path, dir.to_str())
}
