//! Reads a wrapper script or an init script, without running it, to find the commands that start a broker.
//!
//! Every line counts, whichever branch or function it is in. The caller checks each result against the log dirs.

mod syntax;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use self::syntax::{commands, expand, is_name_char};
use super::open_under;
use super::start_command::{StartCommand, UNKNOWN, is_start};
use super::unit::read_text;

/// The most files and nested command lines that are read for one script.
const MAX_READS: usize = 32;
/// The words that may come before a command or an assignment.
const PREFIXES: [&str; 12] = [
    "{", "if", "then", "else", "do", "export", "local", "readonly", "declare", "env", "exec",
    "eval",
];
/// The commands whose arguments are never run.
const INERT: [&str; 9] = [
    "[", "[[", "test", "echo", "printf", "grep", "pgrep", "pkill", "ls",
];

/// The state of a shell that reads a script.
#[derive(Default)]
pub(crate) struct Script {
    root: PathBuf,
    variables: BTreeMap<String, String>,
    cwd: Option<PathBuf>,
    /// A variable that has a value, and that the last test compared with the empty string. Its next assignment is a default.
    tested: Option<String>,
    reads: usize,
    /// The commands that start a broker, one for each configuration.
    pub(crate) found: Vec<StartCommand>,
    /// The files that exist but cannot be read.
    pub(crate) unreadable: Vec<(PathBuf, io::Error)>,
}

impl Script {
    /// Reads an init script, or another file that has a command line. `root` is `/`, except in tests.
    pub(crate) fn read(root: &Path, file: &Path) -> Self {
        let mut script = Self {
            root: root.to_owned(),
            ..Self::default()
        };
        script.set("0", &file.display().to_string());
        if let Some(text) = script.text_of(file) {
            script.run(file, &text);
        }
        script
    }

    /// Reads the scripts that the command `words` in `file` runs.
    pub(super) fn of_command(
        root: &Path,
        (file, words): (&Path, &[String]),
        variables: BTreeMap<String, String>,
        cwd: Option<PathBuf>,
    ) -> Self {
        let mut script = Self {
            root: root.to_owned(),
            variables,
            cwd,
            ..Self::default()
        };
        script.follow(file, words);
        script
    }

    fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(name.to_owned(), value.to_owned());
    }

    fn absolute(&self, path: &str) -> PathBuf {
        self.cwd.as_deref().unwrap_or(Path::new("/")).join(path)
    }

    fn text_of(&mut self, file: &Path) -> Option<String> {
        match read_text(&open_under(&self.root, file)) {
            Ok(text) => return Some(text),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                self.unreadable.push((file.to_owned(), error));
            }
            // The word names no file, or a directory or a large program.
            Err(_) => {}
        }
        None
    }

    fn run(&mut self, file: &Path, text: &str) {
        self.reads += 1;
        if self.reads <= MAX_READS {
            for words in text.replace("\\\n", " ").lines().flat_map(commands) {
                self.command(file, &words);
            }
        }
    }

    fn command(&mut self, file: &Path, written: &[String]) {
        let mut written = written.iter().peekable();
        let mut assigned = Vec::new();
        while let Some(word) =
            written.next_if(|it| PREFIXES.contains(&it.as_str()) || assignment(it).is_some())
        {
            if let Some((name, value)) = assignment(word)
                && self.tested.take_if(|it| it == name).is_none()
            {
                let value = expand(value, &mut self.variables);
                self.set(name, &value);
                assigned.push((name, value));
            }
        }
        let written: Vec<&String> = written.collect();
        let mut words = Vec::new();
        for word in &written {
            let value = expand(word, &mut self.variables);
            if word.contains(['"', '\'', '\\']) && !word.contains('@') {
                words.push(value);
            } else {
                words.extend(value.split_whitespace().map(str::to_owned));
            }
        }
        // supervisord has `command=PROGRAM ARGUMENTS`, and OpenRC has `command=PROGRAM` and `command_args=ARGUMENTS`.
        match (assigned.pop(), self.variables.get("command")) {
            (Some(("command", program)), _) => words.insert(0, program),
            (Some(("command_args", arguments)), Some(program)) => {
                return self.run(file, &format!("{program} {arguments}"));
            }
            (Some(("directory", dir)), _) => self.cwd = Some(dir.into()),
            _ => {}
        }
        match (words.first().map(String::as_str), words.get(1)) {
            (Some("cd" | "chdir"), Some(dir)) => self.cwd = Some(self.absolute(dir)),
            (Some("." | "source"), Some(other)) => {
                let other = self.absolute(other);
                // The function libraries of init systems start nothing.
                if !other.to_string_lossy().ends_with("functions")
                    && let Some(text) = self.text_of(&other)
                {
                    self.run(&other, &text);
                }
            }
            (Some(program), _) if INERT.contains(&program) => self.note_test(&written),
            _ => self.follow(file, &words),
        }
    }

    /// Notices `[ -z "$NAME" ]` and `[ "x$NAME" = "x" ]`.
    fn note_test(&mut self, written: &[&String]) {
        let asks_if_empty = written
            .iter()
            .any(|it| matches!(it.trim_matches('"'), "-z" | "x"));
        let name = written.iter().find_map(|it| it.split_once('$'));
        let name = name.map(|(_, name)| name.trim_matches(|c| !is_name_char(c)));
        let has_value = |name: &&str| self.variables.get(*name).is_some_and(|it| !it.is_empty());
        if asks_if_empty {
            self.tested = name.filter(has_value).map(str::to_owned);
        }
    }

    /// Records the command if it starts a broker. Otherwise it reads the scripts and command lines among its words.
    fn follow(&mut self, file: &Path, words: &[String]) {
        if let Some(command) =
            StartCommand::parse(file, words, &self.variables, self.cwd.as_deref())
        {
            // Scripts also pass the start script's name to tools that stop a process or check for it.
            let is_file = |path: &PathBuf| {
                path.extension().is_some_and(|it| it == "properties")
                    || open_under(&self.root, path).is_file()
            };
            let is_start = match &command.config {
                Some(config) => is_file(config),
                None => words.iter().any(|it| it.contains(UNKNOWN)),
            };
            if is_start && !self.found.iter().any(|it| it.config == command.config) {
                self.found.push(command);
            }
            return;
        }
        for (at, word) in words.iter().enumerate() {
            if word.contains(' ') && word.split_whitespace().any(is_start) {
                // `su kafka -c "..."`
                self.run(file, word);
            } else if word.contains('/') && self.reads < MAX_READS {
                self.call(word, words.get(at + 1..).unwrap_or_default());
            }
        }
    }

    /// Reads `program` with its `arguments`, if it is a script other than Kafka's own tools.
    fn call(&mut self, program: &str, arguments: &[String]) {
        use std::os::unix::fs::PermissionsExt as _;
        let path = self.absolute(program);
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let here = open_under(&self.root, &path);
        let is_tool = ["kafka-", "zookeeper-", "connect-"]
            .iter()
            .any(|it| name.starts_with(it))
            && ["kafka-run-class.sh", "kafka-run-class"]
                .iter()
                .any(|it| here.with_file_name(it).exists());
        let is_program = std::fs::metadata(&here)
            .is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0)
            || path.extension().is_some_and(|it| it == "sh");
        if is_tool || !is_program {
            return;
        }
        let Some(text) = self.text_of(&path).filter(|it| !it.contains('\0')) else {
            return;
        };
        let outer = (self.variables.clone(), self.cwd.clone());
        self.variables.retain(|name, _| name.parse::<u8>().is_err());
        self.set("0", &path.display().to_string());
        self.set("@", &arguments.join(" "));
        for (at, argument) in arguments.iter().enumerate() {
            self.set(&(at + 1).to_string(), argument);
        }
        self.run(&path, &text);
        (self.variables, self.cwd) = outer;
    }
}

/// Splits `NAME=VALUE`.
fn assignment(word: &str) -> Option<(&str, &str)> {
    let (name, value) = word.split_once('=')?;
    (!name.is_empty() && name.chars().all(is_name_char)).then_some((name, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configs(text: &str) -> Vec<String> {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir(root.path().join("k")).unwrap();
        std::fs::write(root.path().join("k/start.sh"), text).unwrap();
        std::fs::write(root.path().join("k/env"), "FROM_ENV=/e.properties\n").unwrap();
        let found = Script::read(root.path(), Path::new("/k/start.sh")).found;
        let config = |it: StartCommand| it.config.unwrap_or_default().display().to_string();
        found.into_iter().map(config).collect()
    }

    #[test]
    fn variables_quotes_and_nested_commands_are_resolved() {
        const START: &str = "/k/bin/kafka-server-start.sh";
        for (text, config) in [
            (
                "exec START -daemon '/a b.properties' > /log 2>&1 &",
                "/a b.properties",
            ),
            (
                "H=/h; C=\"${H}/c.properties\"\nSTART \\\n $C",
                "/h/c.properties",
            ),
            (
                "[ -r /k/env ] && . /k/env\nSTART ${FROM_ENV:-/d.properties}",
                "/e.properties",
            ),
            (": ${C:=/d.properties}\nSTART $C", "/d.properties"),
            (
                "C=/c.properties\nif [ -z \"$C\" ]; then C=/d.properties; fi\nSTART $C",
                "/c.properties",
            ),
            (
                "D=\"$(cd \"$(dirname \"$0\")\" && pwd)\"\nSTART $D/c.properties",
                "/k/c.properties",
            ),
            ("cd `dirname $0`\nSTART c.properties", "/k/c.properties"),
            (
                "RUN=\"nohup START /c.properties\"\nsu kafka -c \"$RUN > /log &\"",
                "/c.properties",
            ),
            ("command=START\ncommand_args=/c.properties", "/c.properties"),
            (
                "[program:kafka]\ncommand=START /c.properties",
                "/c.properties",
            ),
            (
                "# START /no.properties\necho START /no.properties\nSTART /c.properties",
                "/c.properties",
            ),
            ("START /$(hostname).properties", ""),
        ] {
            assert_eq!(configs(&text.replace("START", START)), [config], "{text}");
        }
    }

    #[test]
    fn a_script_that_calls_itself_or_doubles_a_variable_ends() {
        assert_eq!(configs(". /k/start.sh\n/k/start.sh"), [""; 0]);
        assert_eq!(
            configs(&format!("A=a\n{}", "A=$A$A\n".repeat(200))),
            [""; 0]
        );
        assert_eq!(configs(&"${A:-$(dirname ".repeat(200)), [""; 0]);
    }
}
