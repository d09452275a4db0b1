//! One pass through the commands of a script. It doubts each variable that a command which it cannot follow may change.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::Script;
use super::syntax::{Node, parse, redirection_len};
use super::variables::{
    ARGUMENTS, BREAK, CWD, Variables, doubted, is_name_char, logical, split_name,
};
use crate::observe::open_under;
use crate::observe::start_command::{StartCommand, UNKNOWN, is_known, is_start};

/// The most commands and blocks that one pass reads, and their deepest nesting.
const MAX_STEPS: usize = 5000;
const MAX_DEPTH: usize = 48;
const DECLARATIONS: [&str; 5] = ["export", "local", "readonly", "declare", "typeset"];
/// The commands that assign to variables which their arguments name.
const READERS: [&str; 8] = [
    "read",
    "mapfile",
    "readarray",
    "getopts",
    "let",
    "unset",
    "for",
    "select",
];
/// The commands whose arguments are never run.
const INERT: [&str; 10] = [
    "[", "[[", "test", "grep", "egrep", "pgrep", "pkill", "ls", "chmod", "chown",
];

#[derive(Default)]
pub(super) struct Shell {
    pub(super) root: PathBuf,
    pub(super) script: Script,
    pub(super) variables: Variables,
    /// The file that is being read.
    pub(super) file: PathBuf,
    /// The variable whose assignments in branches are tried apart, with a bit for each one that is left out.
    pub(super) choice: Option<(String, u32)>,
    /// How many branches assign to each variable.
    pub(super) branches: BTreeMap<String, u32>,
    /// The files that the script has changed so far.
    pub(super) written: BTreeSet<PathBuf>,
    /// The first file that names Kafka's start script or main class, other than to look for it.
    pub(super) naming: Option<PathBuf>,
    /// Whether something was skipped that can change even a command without variables.
    pub(super) is_lost: bool,
    /// A function with several definitions has no body.
    functions: BTreeMap<String, Option<Rc<[Node]>>>,
    frame: Frame,
    /// Whether the last command has succeeded, if that is known.
    status: Option<bool>,
    /// The result of the last command if it tested for a file. Files come and go, so it only decides about sourcing one.
    file_status: Option<bool>,
    loops: usize,
    steps: usize,
    depth: usize,
}

/// The state of a function or a file.
#[derive(Default)]
struct Frame {
    locals: Vec<String>,
    /// The number of assignments before the first `return`.
    returned_at: Option<usize>,
}

impl Shell {
    pub(super) fn new(root: &Path, choice: Option<(String, u32)>) -> Self {
        let mut shell = Self {
            root: root.to_owned(),
            choice,
            ..Self::default()
        };
        shell.variables.set(CWD, "/");
        shell.variables.set_arguments(&[]);
        shell
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.steps > MAX_STEPS
    }

    /// Reads `text` as commands of this shell.
    pub(super) fn run(&mut self, text: &str) {
        self.steps += text.len() / 256;
        let is_search = |line: &&str| {
            line.contains("grep") || line.contains("pkill") || line.trim_start().starts_with('#')
        };
        let mut lines = text.lines().filter(|it| !is_search(it));
        if lines.any(|it| {
            it.contains("kafka-server-start") || it.split([' ', '=', '"', '\'']).any(is_start)
        }) {
            self.naming.get_or_insert_with(|| self.file.clone());
        }
        let interpreter = text.lines().next().filter(|it| it.starts_with("#!"));
        let is_shell = interpreter.is_none_or(|it| {
            let mut names = it.split(['/', ' ']);
            names.any(|it| {
                [
                    "sh",
                    "bash",
                    "dash",
                    "ash",
                    "ksh",
                    "openrc-run",
                    "runscript",
                ]
                .contains(&it)
            })
        });
        match parse(text).filter(|_| is_shell) {
            Some(nodes) => self.in_frame(&nodes),
            None => self.skip_code(),
        }
    }

    /// Notes that this shell runs commands which cannot be read.
    pub(super) fn skip_code(&mut self) {
        self.variables.doubt_all();
        self.variables.doubt(CWD);
        self.variables.doubt(ARGUMENTS);
    }

    /// Calls `read` for another process, whose changes to variables and functions end with it.
    pub(super) fn apart(&mut self, read: impl FnOnce(&mut Self)) {
        let outer = (self.variables.clone(), self.functions.clone(), self.is_lost);
        read(self);
        (self.variables, self.functions, self.is_lost) = outer;
    }

    fn in_frame(&mut self, nodes: &[Node]) {
        let outer = std::mem::take(&mut self.frame);
        self.list(nodes);
        let frame = std::mem::replace(&mut self.frame, outer);
        let late = frame
            .returned_at
            .map(|at| self.variables.assigned_since(at));
        for name in late.into_iter().flatten().chain(frame.locals) {
            self.variables.doubt(&name);
        }
        (self.status, self.file_status) = (None, None);
    }

    fn list(&mut self, nodes: &[Node]) {
        self.depth += 1;
        for node in nodes {
            self.steps += if self.depth > MAX_DEPTH { MAX_STEPS } else { 1 };
            if self.is_exhausted() {
                break;
            }
            let (status, file_status) = (self.status.take(), self.file_status.take());
            match node {
                Node::Command(words) => {
                    self.command(words);
                    continue;
                }
                Node::Branch(then, otherwise) => {
                    let is_source = |it: &Node| matches!(it, Node::Command(words) if words.first().is_some_and(|it| it == "." || it == "source"));
                    let file_status =
                        file_status.filter(|_| then.iter().chain(otherwise).any(is_source));
                    match status.or(file_status).filter(|_| self.loops == 0) {
                        Some(true) => self.list(then),
                        Some(false) => self.list(otherwise),
                        None => {
                            self.maybe(then);
                            self.maybe(otherwise);
                        }
                    }
                }
                Node::Arm(body) => self.maybe(body),
                Node::Loop(body) => {
                    // The second round sees what an earlier one may have assigned.
                    self.loops += 1;
                    self.maybe(body);
                    self.maybe(body);
                    self.loops -= 1;
                }
                Node::Subshell(body) => self.apart(|shell| shell.list(body)),
                Node::Function(name, body) => {
                    let known = self.functions.entry(name.clone());
                    known
                        .or_insert_with(|| Some(Rc::clone(body)))
                        .take_if(|it| it != body);
                }
            }
            (self.status, self.file_status) = (None, None);
        }
        self.depth -= 1;
    }

    /// Reads commands that may not run. Afterwards, what they assign is in doubt, or follows [`Self::choice`].
    fn maybe(&mut self, nodes: &[Node]) {
        let mut before = self.variables.clone();
        self.list(nodes);
        for name in self.variables.assigned_since(before.assignments) {
            let old = before.values.remove(&name);
            if self.loops > 0 {
                self.variables.doubt(&name);
                continue;
            }
            let count = self.branches.entry(name.clone()).or_default();
            let choice = self.choice.as_ref().filter(|it| it.0 == name);
            match choice.and_then(|it| it.1.checked_shr(*count)) {
                Some(bits) if bits & 1 == 0 => {}
                Some(_) => self.variables.restore(&name, old),
                None => self.variables.doubt(&name),
            }
            *count += 1;
        }
        let choice = self.choice.as_ref().map(|it| &it.0);
        (self.variables.exported).retain(|it| before.exported.contains(it) || choice == Some(it));
        self.variables.exports_all &= before.exports_all;
    }

    fn command(&mut self, tokens: &[String]) {
        let (mut assignments, mut words) = (Vec::new(), Vec::<String>::new());
        let mut tokens = tokens.iter();
        while let Some(token) = tokens.next() {
            let is_declaration = words
                .first()
                .is_some_and(|it| DECLARATIONS.contains(&it.as_str()));
            if redirection_len(token).is_some() {
                if let Some(target) = tokens.next().filter(|_| token.contains('>')) {
                    let target = self.variables.expand(&self.root, target);
                    self.written.insert(self.variables.absolute(&target).into());
                }
            } else if words.is_empty() && is_assignment(token) {
                assignments.push(token);
            } else if is_declaration && is_assignment(token) {
                words.push(self.variables.expand(&self.root, token));
            } else if token.starts_with("((") {
                words.extend(["let".to_owned(), token.clone()]);
            } else {
                words.extend(self.variables.expand_words(&self.root, token));
            }
        }
        let mut outer = Vec::new();
        for token in assignments {
            let name = split_name(token).0;
            if !words.is_empty() {
                outer.push(self.variables.save(name));
                self.variables.exported.insert(name.to_owned());
            }
            let assignment = self.variables.expand(&self.root, token);
            self.assign(&assignment);
        }
        self.execute(&words);
        for saved in outer.into_iter().rev() {
            self.variables.put_back(saved);
        }
    }

    /// Applies the expanded `NAME=VALUE` or `NAME+=VALUE`. An array is only a guess.
    pub(super) fn assign(&mut self, assignment: &str) {
        let (name, rest) = split_name(assignment);
        let old = self.variables.get(name).unwrap_or_default();
        let value = match rest.split_once('=') {
            Some((_, value)) if value.starts_with('(') => doubted(value.trim_matches(['(', ')'])),
            Some(("", value)) if !value.starts_with('~') => value.to_owned(),
            Some(("+", value)) => old + value,
            _ => UNKNOWN.into(),
        };
        self.variables.set(name, value);
    }

    fn declare(&mut self, keyword: &str, words: &[String]) {
        for word in words {
            let (name, rest) = split_name(word);
            if is_assignment(word) {
                self.assign(word);
            } else if word.starts_with('-') {
                // These attributes change what later assignments do.
                self.is_lost |= word.contains(['n', 'l', 'u']);
            } else if !rest.is_empty() {
                self.variables.doubt_all();
            } else if keyword != "readonly" && keyword != "export" {
                self.variables.doubt(name);
            }
            match keyword {
                "export" => _ = self.variables.exported.insert(name.to_owned()),
                "readonly" => {}
                _ => self.frame.locals.push(name.to_owned()),
            }
        }
    }

    fn execute(&mut self, words: &[String]) {
        let is_prefix = |it: &&String| ["!", "time", "command", "builtin"].contains(&it.as_str());
        let (prefixes, words) = words.split_at(words.iter().take_while(is_prefix).count());
        let Some((program, rest)) = words.split_first() else {
            return;
        };
        let arguments: Vec<&str> = rest.iter().map(String::as_str).collect();
        match (program.as_str(), &*arguments) {
            (name, _) if self.functions.contains_key(name) => self.call_function(name, rest),
            (keyword, _) if DECLARATIONS.contains(&keyword) => self.declare(keyword, rest),
            ("[" | "[[", [test @ .., _]) | ("test", test) if prefixes.is_empty() => self.test(test),
            ("cd" | "chdir", [dir] | ["--", dir]) if *dir != "-" => {
                self.variables
                    .set(CWD, logical(&self.variables.absolute(dir)));
            }
            ("cd" | "pushd" | "popd", _) => self.variables.doubt(CWD),
            ("." | "source", [file, more @ ..]) => {
                if !more.is_empty() {
                    self.variables.doubt(ARGUMENTS);
                }
                self.source(file);
            }
            ("eval", _) if rest.iter().all(|it| is_known(it)) => self.run(&rest.join(" ")),
            ("eval", _) => {
                self.follow(words);
                self.skip_code();
            }
            ("set", options) => self.set_options(options),
            ("shift", _) => {
                let all = self.variables.get(ARGUMENTS).unwrap_or_default();
                match all
                    .split_once(BREAK)
                    .filter(|_| rest.is_empty() && is_known(&all))
                {
                    Some((_, others)) => self.variables.set(ARGUMENTS, others),
                    None => self.variables.doubt(ARGUMENTS),
                }
            }
            ("return", _) => {
                _ = self
                    .frame
                    .returned_at
                    .get_or_insert(self.variables.assignments)
            }
            ("exec", [program, ..]) if !is_known(program) && !program.contains('/') => {
                self.follow(words);
                // It may be a broker, unless the script names none and gives the program options of its own.
                let is_other =
                    self.naming.is_none() && arguments.iter().any(|it| it.starts_with('-'));
                if !is_other && !arguments.iter().any(|it| is_start(it)) {
                    self.script.add(StartCommand {
                        file: self.file.clone(),
                        ..StartCommand::default()
                    });
                }
            }
            ("alias", _) => self.is_lost = true,
            ("printf", ["-v", name, ..]) | ("for", [name, "in", ..]) => self.doubt_named(&[name]),
            (reader, names) if READERS.contains(&reader) => self.doubt_named(names),
            ("echo" | "printf" | ":", _) => {}
            (inert, _) if INERT.contains(&inert) => {}
            _ => {
                self.follow(words);
                // It may be a function or a command of the shell.
                if !is_known(program) && !program.contains('/') {
                    self.skip_code();
                }
            }
        }
    }

    fn call_function(&mut self, name: &str, arguments: &[String]) {
        let Some(Some(body)) = self.functions.get(name).cloned() else {
            return self.skip_code();
        };
        let outer = self.variables.save(ARGUMENTS);
        self.variables.set_arguments(arguments);
        self.in_frame(&body);
        self.variables.put_back(outer);
    }

    fn doubt_named(&mut self, words: &[&str]) {
        if !words.iter().all(|it| is_known(it)) {
            self.variables.doubt_all();
        }
        let names = words.iter().flat_map(|it| it.split(|c| !is_name_char(c)));
        for name in names.filter(|it| it.contains(char::is_alphabetic)) {
            self.variables.doubt(name);
        }
    }

    fn set_options(&mut self, options: &[&str]) {
        let mut options = options.iter();
        while let Some(option) = options.next() {
            if !option.starts_with(['-', '+']) || option.ends_with('-') {
                return self.variables.doubt(ARGUMENTS);
            }
            if option.ends_with('o') && options.next() == Some(&"allexport") || option.contains('a')
            {
                self.variables.exports_all = option.starts_with('-');
            }
        }
    }

    /// Evaluates the tests by which scripts set a default, or source a file only if it exists.
    fn test(&mut self, words: &[&str]) {
        let (words, expected) = words
            .strip_prefix(&["!"])
            .map_or((words, true), |it| (it, false));
        match *words {
            _ if !words.iter().all(|it| is_known(it)) => {}
            ["-z", value] => self.status = Some(value.is_empty() == expected),
            ["-n", value] => self.status = Some(value.is_empty() != expected),
            [left, "=" | "==", right] => self.status = Some((left == right) == expected),
            ["-e" | "-f" | "-r", file] => {
                let file = self.variables.absolute(file);
                let exists = open_under(&self.root, Path::new(&file)).try_exists().ok();
                self.file_status = exists
                    .filter(|_| self.is_stable(&file))
                    .map(|it| it == expected);
            }
            _ => {}
        }
    }
}

/// Checks for `NAME=`, `NAME+=` and `NAME[INDEX]=`.
pub(super) fn is_assignment(word: &str) -> bool {
    let (name, rest) = split_name(word);
    !name.is_empty()
        && (rest.starts_with('=')
            || rest.starts_with("+=")
            || rest.starts_with('[') && rest.contains('='))
}
