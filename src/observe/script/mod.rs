//! Reads a wrapper script or an init script, without running it, to find the commands that start a broker.
//!
//! Conditions are not evaluated. The script is read once for each value that a branch gives a variable, and the caller
//! checks each result against the log dirs.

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
/// The most assignments in branches that are tried apart.
const MAX_BRANCHES: usize = 64;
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
    /// The variable that the last test found not to be empty. Its next assignment only sets a default, and is skipped.
    tested: Option<String>,
    reads: usize,
    /// The number of `if` and `case` around the current line.
    depth: usize,
    /// The variable of each assignment in a branch, in order.
    branches: Vec<String>,
    /// The index in `branches` from which on the assignments to its variable are left out.
    left_out: Option<usize>,
    /// The first file that names Kafka's start script or main class.
    naming: Option<PathBuf>,
    /// Whether a file names the start script, which only a broker uses.
    is_for_broker: bool,
    /// The commands that start a broker, one for each configuration.
    pub(crate) found: Vec<StartCommand>,
    /// The files that exist but cannot be read.
    pub(crate) unreadable: Vec<(PathBuf, io::Error)>,
}

impl Script {
    /// Reads an init script, or another file that has a command line. `root` is `/`, except in tests.
    pub(crate) fn read(root: &Path, file: &Path) -> Self {
        Self::explore(root, |script| {
            script.set("0", &file.display().to_string());
            if let Some(text) = script.text_of(file) {
                // In a user's unit, `%h` is the home directory.
                let home = file
                    .ancestors()
                    .nth(4)
                    .unwrap_or(file)
                    .display()
                    .to_string();
                script.run(file, &text.replace("%h/", &format!("{home}/")));
            }
        })
    }

    /// Reads the scripts that the command `words` in `file` runs.
    pub(super) fn of_command(
        root: &Path,
        (file, words): (&Path, &[String]),
        variables: &BTreeMap<String, String>,
        cwd: Option<&Path>,
    ) -> Self {
        Self::explore(root, |script| {
            script.variables.clone_from(variables);
            script.cwd = cwd.map(Path::to_owned);
            script.follow(file, words);
        })
    }

    /// Reads the script `text` alone. No path exists below its root, so it reads no file.
    pub(super) fn of_text(text: &str) -> Self {
        Self::explore(Path::new("/dev/null"), |script| {
            script.run(Path::new("/script"), text);
        })
    }

    /// Calls `read` with every assignment, and again without each one that is in a branch.
    fn explore(root: &Path, read: impl Fn(&mut Self)) -> Self {
        let pass = |left_out| {
            let mut script = Self {
                root: root.to_owned(),
                left_out,
                ..Self::default()
            };
            read(&mut script);
            script
        };
        let mut all = pass(None);
        let Some(file) = all.naming.take() else {
            return all;
        };
        let exists = |it: &StartCommand| {
            it.config
                .as_ref()
                .is_some_and(|it| open_under(root, it).is_file())
        };
        for branch in 0..all.branches.len().min(MAX_BRANCHES) {
            for command in pass(Some(branch)).found.into_iter().filter(exists) {
                all.add(command);
            }
        }
        if all.found.iter().any(exists) {
            all.found.retain(|it| it.config.is_none() || exists(it));
        } else if all.found.is_empty() && all.is_for_broker {
            all.found.push(StartCommand {
                file,
                ..StartCommand::default()
            });
        }
        all
    }

    fn add(&mut self, command: StartCommand) {
        let is_same = |it: &StartCommand| {
            (&it.config, &it.overrides) == (&command.config, &command.overrides)
        };
        if !self.found.iter().any(is_same) {
            self.found.push(command);
        }
    }

    /// Checks whether this pass makes an assignment to `name` that is in a branch.
    fn takes_branch(&mut self, name: &str) -> bool {
        self.branches.push(name.to_owned());
        self.left_out
            .and_then(|it| self.branches.get(it))
            .is_none_or(|it| it != name)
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
        if self.reads > MAX_READS {
            return;
        }
        // The `if` around a call asks whether the file exists, which reading it has shown.
        let outer = std::mem::take(&mut self.depth);
        for line in text.replace("\\\n", " ").lines() {
            let has_condition = line.contains("&&") || line.contains("||");
            for (at, words) in commands(line).iter().enumerate() {
                match words
                    .iter()
                    .map(String::as_str)
                    .find(|it| !matches!(*it, "then" | "else"))
                {
                    Some("if" | "case") => self.depth += 1,
                    Some("fi" | "esac") => self.depth = self.depth.saturating_sub(1),
                    _ => {}
                }
                // Other tools than the broker are started by `kafka-run-class.sh` too.
                self.is_for_broker |= words.iter().any(|it| it.contains("kafka-server-start"));
                if self.is_for_broker || words.iter().any(|it| it.contains("kafka.Kafka")) {
                    self.naming.get_or_insert_with(|| file.to_owned());
                }
                self.command(file, words, self.depth > 0 || has_condition && at > 0);
            }
        }
        self.depth = outer;
    }

    fn command(&mut self, file: &Path, written: &[String], is_in_branch: bool) {
        let mut written = written.iter().peekable();
        let mut assigned = Vec::new();
        while let Some(word) =
            written.next_if(|it| PREFIXES.contains(&it.as_str()) || assignment(it).is_some())
        {
            if let Some((name, value)) = assignment(word)
                && self.tested.take_if(|it| it == name).is_none()
                && (!is_in_branch || self.takes_branch(name))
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
            (Some(("command" | "ExecStart", program)), _) => words.insert(0, program),
            (Some(("command_args", arguments)), Some(program)) => {
                return self.run(file, &format!("{program} {arguments}"));
            }
            (Some(("directory" | "WorkingDirectory", dir)), _) => self.cwd = Some(dir.into()),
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
            if is_start {
                self.naming.get_or_insert_with(|| file.to_owned());
                self.add(command);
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
        std::fs::write(root.path().join("a.properties"), "").unwrap();
        std::fs::write(root.path().join("b.properties"), "").unwrap();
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
    fn every_branch_gives_a_command_and_an_unknown_argument_gives_none() {
        let both = ["/b.properties", "/a.properties"];
        for (text, found) in [
            (
                "if x; then\nC=/a.properties\nelse\nC=/b.properties\nfi\nSTART $C",
                &both[..],
            ),
            (
                "C=/a.properties\n[ -f $C ] || C=/b.properties\nSTART $C",
                &both,
            ),
            (
                "case $R in\na) C=/a.properties;;\nb) C=/b.properties;;\nesac\nSTART $C",
                &both,
            ),
            (
                "C=/a.properties\nx && C=/missing.properties\nSTART $C",
                &["/a.properties"],
            ),
            (
                "C=/a.properties\nC=/b.properties\nSTART $C > /log.$(date)",
                &["/b.properties"],
            ),
            ("START /${0##*/}.properties", &["/start.sh.properties"]),
            ("START /a.properties \"${ARGS[@]}\"", &[""]),
            (
                "START /a.properties --override log.dirs=$(ls -d /data*)",
                &[""],
            ),
            ("START $UNSET", &[""]),
        ] {
            assert_eq!(
                configs(&text.replace("START", "/k/kafka-server-start.sh")),
                found,
                "{text}"
            );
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
