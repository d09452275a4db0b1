//! Reads a wrapper script or an init script, without running it, to find the commands that start a broker.
//!
//! Conditions are not evaluated and functions are not called. The script is read from top to bottom, with the files
//! that it sources or runs, once for each value that a branch gives a variable. What is not modeled makes the variables
//! that it may change, or the command, unknown.
//!
//! Two marker characters can occur inside strings. `UNKNOWN_MARK` replaces text that only running a command would give,
//! such as `$(hostname)`. `GUESS_MARK` is added to a value that unread code may have changed. A configuration path with
//! either marker is not trusted, because krescue could then repair the wrong log dirs. `is_certain` means that a text
//! has neither. A *start word* is `kafka-server-start[.sh]` or the class `kafka.Kafka`.

pub(super) mod supervisord;
pub(super) mod syntax;

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::{io, mem};

use self::syntax::{base_name, expand, is_name_char, list_has, split_assignment, tokens};
use super::path_under_root;
use super::start_command::{GUESS_MARK, StartCommand, UNKNOWN_MARK, is_certain, is_start_word, without_guess_marks};
use super::unit::read_small_text;

/// The most conditional assignments that each get a pass of their own. With more, the command counts as unknown.
const MAX_BRANCHES: usize = 256;

/// The most files and nested command lines that are read for one script.
const MAX_READS: usize = 32;
const ARGUMENT_VARIABLES: &str = "@ 1 2 3 4 5 6 7 8 9";
/// The words that may come before a command or an assignment.
const PREFIXES: &str =
    "{ ! if then elif else while until do exec builtin command time export local readonly declare typeset";
/// The commands that change no variable and whose arguments are never run.
const INERT_COMMANDS: &str =
    ": [ [[ test case echo printf grep pgrep pkill ls chmod chown killproc pidofproc status status_of_proc";
/// The commands that set the variables which they name.
const SETTERS: &str = "read unset let getopts mapfile readarray select";
/// The programs that may change the files which they are given.
const WRITERS: &str = "cp mv ln tee install rsync curl wget crudini";
/// The programs that only read a configuration. Any other one that is given the file may rewrite it.
const READERS: &str =
    "cat awk sed cut head tail egrep diff cmp stat logger kafka-storage kafka-storage.sh kafka-server-stop.sh";
/// Bitnami's `run.sh` computes the names of its variables, so the command that it ends in is read in its place.
const BITNAMI_SCRIPT: &str = "/opt/bitnami/scripts/kafka/run.sh";
const BITNAMI_COMMAND: &str = "/opt/bitnami/kafka/bin/kafka-server-start.sh \
    /opt/bitnami/kafka/config/server.properties $KAFKA_EXTRA_FLAGS \"$@\"";

/// Stands for the name of every variable.
const ANY_VARIABLE: &str = "*";

#[derive(Default)]
pub(crate) struct ScriptStarts {
    /// The commands that may start a broker, one for each configuration. If one is unknown, it is the only one.
    pub(crate) commands: Vec<StartCommand>,
    pub(crate) unreadable: Vec<(PathBuf, io::Error)>,
}

/// What a unit sets up for its command.
#[derive(Clone, Copy)]
pub(super) struct UnitEnvironment<'a> {
    pub(super) variables: &'a BTreeMap<String, String>,
    /// Whether all files that can set a variable were read.
    pub(super) is_complete: bool,
    /// The words of each `ExecStartPre=`.
    pub(super) exec_start_pre: &'a [Vec<String>],
}

impl ScriptStarts {
    /// Reads an init script, or another file that has a command line. `root` is `/`, except in tests.
    pub(crate) fn read(root: &Path, file: &Path) -> Self {
        Self::explore(root, |reader| {
            reader.variables.set("0", &file.to_string_lossy());
            if let Some(text) = reader.read_script(file) {
                reader.run(file, &as_script(file, &text));
            }
        })
    }

    /// Reads the scripts that the command `words` in `file` runs.
    pub(super) fn of_command(
        root: &Path,
        file: &Path,
        words: &[String],
        environment: UnitEnvironment<'_>,
        cwd: Option<&Path>,
    ) -> Self {
        Self::explore(root, |reader| {
            reader.variables.values.clone_from(environment.variables);
            reader.variables.exported = environment.variables.keys().cloned().collect();
            if !environment.is_complete {
                reader.variables.mark_all_as_guess();
            }
            reader.variables.set("PWD", cwd.and_then(Path::to_str).unwrap_or("/"));
            for words in environment.exec_start_pre {
                reader.read_preparation(file, words);
            }
            reader.follow_program(file, words);
        })
    }

    /// Returns the only start of a broker in the command of a container. It reads none of the container's scripts.
    pub(crate) fn start_in_container(words: &[String], variables: &BTreeMap<String, String>) -> Option<StartCommand> {
        // Nothing exists below the root `/dev/null`, so no script is read. `/command` is only a label.
        let environment = UnitEnvironment { variables, is_complete: true, exec_start_pre: &[] };
        let mut found =
            Self::of_command(Path::new("/dev/null"), Path::new("/command"), words, environment, None).commands;
        // The words must name the start themselves, because Bitnami's script rewrites the configuration first.
        let is_direct = words.iter().flat_map(|word| word.split_whitespace()).any(is_start_word);
        if is_direct && found.len() == 1 { found.pop() } else { None }
    }

    /// Reads the script `text` alone. No path exists below its root, so it reads no file.
    #[cfg(feature = "testing")]
    pub(super) fn of_text(text: &str) -> Self {
        Self::explore(Path::new("/dev/null"), |reader| reader.run(Path::new("/script"), text))
    }

    /// Calls `read` once with every assignment, and again without each one that is in a branch, and merges the
    /// commands.
    ///
    /// If a pass skipped code that may start a broker, or a command's configuration is unknown, the result is a single
    /// command without a configuration. Otherwise commands whose configuration exists are preferred.
    fn explore(root: &Path, read: impl Fn(&mut ScriptReader)) -> Self {
        let run_pass = |skipped_branch, late_assignments| {
            let mut reader = ScriptReader { root: root.to_owned(), skipped_branch, ..ScriptReader::default() };
            reader.variables.unordered = late_assignments;
            read(&mut reader);
            reader
        };
        let first = run_pass(None, BTreeSet::new());
        let Some(defined_in) = first.start_file else {
            return first.script;
        };
        let mut merged = first.script;
        let mut is_unknown = first.branch_variables.len() > MAX_BRANCHES;
        let may_start = |command: &StartCommand| {
            let exists = |config| path_under_root(root, config).try_exists().unwrap_or(true);
            command.config.as_deref().is_none_or(exists)
        };
        // The last pass skips no branch. Unlike the first, it knows the late assignments.
        for branch in 0..=first.branch_variables.len().min(MAX_BRANCHES) {
            let reader = run_pass(Some(branch), first.late_assignments.clone());
            is_unknown |= reader.skipped_code_count > 0;
            merged.commands.extend(reader.script.commands.into_iter().filter(may_start));
        }
        if is_unknown || merged.commands.is_empty() {
            merged.commands.push(StartCommand { defined_in, ..StartCommand::default() });
        }
        if let Some(unknown) = merged.commands.iter().find(|command| command.config.is_none()) {
            merged.commands = vec![unknown.clone()];
        } else if merged.commands.iter().any(may_start) {
            merged.commands.retain(may_start);
        }
        let mut distinct = BTreeSet::new();
        merged.commands.retain(|command| distinct.insert((command.config.clone(), command.overrides.clone())));
        merged
    }
}

/// Turns the file of a service manager (`OpenRC`, Upstart, supervisord or a systemd user unit) into a shell script.
fn as_script(file: &Path, text: &str) -> String {
    if text.contains("bin/openrc-run") || text.contains("\ncommand_args=") {
        let name = file.file_name().unwrap_or_default().display();
        let settings = format!("[ -e /etc/conf.d/{name} ] && . /etc/conf.d/{name}");
        let start = "cd ${directory:-/}; eval $command $command_args";
        return format!("RC_SVCNAME={name} SVCNAME={name}; {settings}\n{text}\n{start}");
    }
    if text.starts_with("#!") {
        return text.to_owned();
    }
    // In a user's unit, `%h` is the home directory. The unit is `HOME/.config/systemd/user/NAME`.
    let home = format!("{}/", file.ancestors().nth(4).unwrap_or(file).display());
    let mut text = text.replace("%h/", &home).replace("\\\n", " ");
    if text.contains("[program:") {
        // An indented line continues a value.
        text = text.replace("\n ", " ").replace("\n\t", " ").replace("%(", "$(");
    }
    let mut script = vec!["set -a".to_owned()];
    // Settings apply to their whole section, wherever they are in it.
    let mut section_start = 1;
    let has_sections = text.contains("[program:") || text.contains("[Service]");
    for line in text.lines() {
        let (key, value) = line.trim().split_once(['=', ' ']).unwrap_or_default();
        let value = value.trim_start_matches(['=', ' ']);
        match key {
            // Upstart's `env NAME=VALUE` is a setting. With a path after it, the line is the shell's `env` command.
            "env" if !value.contains(" /") => {
                script.insert(section_start, value.into());
                section_start += 1;
            }
            "chdir" | "directory" | "WorkingDirectory" => script.insert(section_start, format!("cd {value}")),
            // These values are not parsed. Exporting an unknown name makes every variable a guess.
            "environment" | "Environment" | "EnvironmentFile" => {
                script.insert(section_start, format!("export {UNKNOWN_MARK}"));
                section_start += 1;
            }
            "command" | "ExecStart" => script.push(value.into()),
            _ if line.starts_with("[program:") => section_start = script.len(),
            _ if has_sections => {}
            _ => script.push(line.into()),
        }
    }
    script.join("\n")
}

/// Checks whether the word after `option` is a command line, as in `su --command` and `sh -c`. The `-c` may be combined
/// with the shell options `-e`, `-l`, `-u` and `-x`.
pub(super) fn is_script_option(option: &str) -> bool {
    let letters = option.strip_prefix('-').unwrap_or_default();
    option == "--command" || letters.contains('c') && letters.chars().all(|c| "celux".contains(c))
}

/// An `if`, a `case`, a loop, a function or a subshell that has not been closed yet.
struct OpenBlock {
    /// The word that closes it, such as `fi`.
    closer: &'static str,
    /// The variables from before a function, a loop or a subshell. A branch has `None`.
    outer_variables: Option<Variables>,
}

/// One pass over a script and the files that it sources or runs.
#[derive(Default)]
struct ScriptReader {
    root: PathBuf,
    script: ScriptStarts,
    variables: Variables,
    read_count: usize,
    /// The words of the test that comes right before the current command.
    last_test: String,
    /// The number of conditions around the current command.
    condition_depth: usize,
    /// The variable of each assignment in a branch, in order.
    branch_variables: Vec<String>,
    /// The assignment that this pass skips, as an index into `branch_variables`. Later conditional assignments to the
    /// same variable are skipped too. It is `None` in the first pass.
    skipped_branch: Option<usize>,
    /// The length of `variables.history` when a start of the broker was first found inside a function or a loop.
    deferred_start: Option<usize>,
    /// The assignments that follow such a start in the text. They may still run before it.
    late_assignments: BTreeSet<(String, String)>,
    functions: BTreeSet<String>,
    /// The files and directories that the script may change. Their current contents are not trusted.
    changed_paths: Vec<PathBuf>,
    /// Whether the current command may differ from what was read.
    is_guess: bool,
    /// How often code was skipped that may start a broker.
    skipped_code_count: usize,
    /// The first file that names Kafka's start script or starts a broker.
    start_file: Option<PathBuf>,
}

impl ScriptReader {
    fn absolute(&self, path: &str) -> PathBuf {
        Path::new(&self.variables.get("PWD").unwrap_or("/".into())).join(path)
    }

    /// Checks whether `file` names one file, which the script leaves as it is now.
    fn is_stable(&self, file: &Path) -> bool {
        !file.to_string_lossy().contains([UNKNOWN_MARK, GUESS_MARK, '*', '?', '[', '{'])
            && !self.changed_paths.iter().any(|target| file.starts_with(target))
    }

    fn read_script(&mut self, file: &Path) -> Option<String> {
        match read_small_text(&path_under_root(&self.root, file)) {
            Ok(text) => return Some(text).filter(|text| !text.contains('\0')),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                self.script.unreadable.retain(|(path, _)| path != file);
                self.script.unreadable.push((file.to_owned(), error));
            }
            // The word names no file, or a directory or a large program.
            Err(_) => {}
        }
        None
    }

    /// Walks the commands of `text`, and tracks the blocks around each. An assignment below a condition counts as a
    /// branch. A start inside a function or a loop is *deferred*: assignments later in the text may run before it.
    fn run(&mut self, file: &Path, text: &str) {
        self.read_count += 1;
        if self.read_count > MAX_READS {
            self.skipped_code_count += 1;
            return;
        }
        let mut code = text.lines().filter(|line| !line.trim().starts_with('#'));
        if code.any(|line| line.contains("kafka-server-start")) {
            self.start_file.get_or_insert_with(|| file.to_owned());
        }
        let text = text.replace("\\\n", " ") + "\n";
        let mut blocks: Vec<OpenBlock> = Vec::new();
        let mut base_depth = self.condition_depth;
        // This is the operator before the command. It stays `()` from a function's name until its body opens.
        let mut last_operator = "";
        let mut is_in_test = false;
        let ends_command = |token: &&str| {
            is_in_test = *token == "[[" || is_in_test && *token != "]]";
            !is_in_test && list_has("\n ; & && | || ( ) ()", token)
        };
        for command in tokens(&text).split_inclusive(ends_command) {
            if command == ["\n"] {
                continue;
            }
            let Some((&next_operator, mut words)) = command.split_last() else {
                continue;
            };
            if let (["function", name, rest @ ..], _) | ([name, rest @ ..], "()") = (words, next_operator) {
                self.functions.insert((*name).to_owned());
                words = rest;
                last_operator = "()";
            }
            let prefixes = words.iter().take_while(|word| list_has(PREFIXES, word)).count();
            for &word in words.iter().take(prefixes + 1) {
                self.open_or_close_block(&mut blocks, word, last_operator == "()");
            }
            let branches = blocks.iter().filter(|block| block.outer_variables.is_none()).count();
            self.condition_depth = base_depth + branches + usize::from(list_has("&& ||", last_operator));
            let starts_before = self.script.commands.len();
            let was_guess = self.is_guess;
            // A pipeline or a background job may have a shell of its own.
            self.condition_depth += usize::from(last_operator == "|" || list_has("| &", next_operator));
            if last_operator == "||" || words.contains(&"else") {
                // The command runs if the test has failed, so `assign` must not take it for a default.
                self.last_test.insert(0, '!');
            }
            self.variables.values.insert("BASH_SOURCE".into(), file.display().to_string());
            self.apply_command(file, words);
            self.is_guess = was_guess;
            if branches == blocks.len() {
                // What follows a `return` outside a function may not run.
                base_depth += usize::from(words.contains(&"return"));
            } else if self.script.commands.len() > starts_before {
                self.deferred_start.get_or_insert(self.variables.history.len());
            }
            self.open_or_close_block(&mut blocks, next_operator, last_operator == "()" && words.is_empty());
            let awaits_function_body = last_operator == "()" && words.is_empty() && next_operator != "(";
            if !awaits_function_body {
                last_operator = next_operator;
            }
        }
        self.skipped_code_count += blocks.len();
        let late = self.variables.history.iter().skip(self.deferred_start.unwrap_or(usize::MAX));
        self.late_assignments.extend(late.cloned());
    }

    /// Opens or closes a block. Nothing shows if or when the assignments of a function, loop or subshell apply.
    fn open_or_close_block(&mut self, blocks: &mut Vec<OpenBlock>, word: &str, is_function: bool) {
        let block = |closer, outer_variables| OpenBlock { closer, outer_variables };
        match word {
            // Each block may copy the variables, so the nesting is limited.
            _ if blocks.len() > MAX_READS => {}
            "if" => blocks.push(block("fi", None)),
            "case" => blocks.push(block("esac", None)),
            "{" => blocks.push(block("}", is_function.then(|| self.variables.clone()))),
            "(" => blocks.push(block(")", Some(self.variables.clone()))),
            "do" => blocks.push(block("done", Some(self.variables.clone()))),
            _ => {
                if let Some(closed) = blocks.pop_if(|open| open.closer == word)
                    && let Some(outer) = closed.outer_variables
                {
                    let assigned_inside = self.variables.history.iter().skip(outer.history.len());
                    self.variables.unordered.extend(assigned_inside.cloned());
                    self.variables.values = outer.values;
                }
            }
        }
        if is_function && list_has("{ (", word) {
            self.variables.set_arguments(None);
        }
    }

    /// Makes an assignment, unless it is in a branch that this pass leaves out or it only sets an unused default.
    fn assign(&mut self, name: &str, value: &str) {
        if self.condition_depth > 0 {
            let test = self.last_test.replace(['"', '{', '}', '[', ']', ' '], "").replace(":-", "");
            // Recognize a default, as in `[ -z "$NAME" ] && NAME=value`. It does not replace a value that is set.
            let is_default = list_has(&format!("-z${name} test-z${name} x${name}=x x${name}==x"), &test);
            self.branch_variables.push(name.to_owned());
            let skipped = self.skipped_branch.and_then(|branch| self.branch_variables.get(branch));
            let is_unused_default = is_default && self.variables.get(name).is_some_and(|current| !current.is_empty());
            if is_unused_default || skipped.is_some_and(|variable| variable == name) {
                return;
            }
        }
        self.variables.set(name, value);
    }

    /// Expands `raw_words`, and notes the files that their redirections write.
    fn expand_words(&mut self, raw_words: &[&str]) -> Vec<String> {
        let mut words = Vec::new();
        let mut raw_words = raw_words.iter();
        while let Some(word) = raw_words.next() {
            let value = expand(word, &mut self.variables);
            let is_quoted = word.contains(['"', '\'', '\\']) && !list_has("\"$@\" \"${@}\"", word);
            let is_redirection = word.trim_start_matches(['1', '2', '&']).starts_with(['<', '>']);
            if is_redirection {
                let target = expand(raw_words.next().unwrap_or(&""), &mut self.variables);
                if word.contains('>') && !without_guess_marks(&target).is_empty() {
                    self.changed_paths.push(self.absolute(&without_guess_marks(&target)));
                }
            } else if is_quoted || split_assignment(word).is_some() {
                words.push(value);
            } else {
                words.extend(value.split_whitespace().map(str::to_owned));
            }
        }
        words
    }

    /// Applies one simple command: an assignment or a modeled builtin changes the variables, and any other program goes
    /// to `follow_program`. `raw_words` are not expanded yet.
    fn apply_command(&mut self, file: &Path, raw_words: &[&str]) {
        let (prefixes, raw_words) =
            raw_words.split_at(raw_words.iter().take_while(|word| list_has(PREFIXES, word)).count());
        let declares = prefixes.iter().any(|prefix| list_has("export local readonly declare typeset", prefix));
        if declares || raw_words.iter().all(|word| split_assignment(word).is_some()) {
            return self.apply_assignments(prefixes, raw_words);
        }
        let test = mem::take(&mut self.last_test);
        let expanded = self.expand_words(raw_words);
        self.is_guess |= expanded.iter().any(|word| word.contains(GUESS_MARK));
        let words: Vec<&str> =
            expanded.iter().map(String::as_str).skip_while(|word| split_assignment(word).is_some()).collect();
        match words.as_slice() {
            [] => self.mark_as_guess(&expanded.join(" ")),
            ["[" | "[[" | "test", ..] => self.last_test = raw_words.join(" "),
            ["cd" | "pushd", dir] if *dir != "-" => self.assign("PWD", &self.absolute(dir).to_string_lossy()),
            ["cd" | "pushd" | "popd", ..] => self.mark_as_guess("PWD"),
            ["." | "source", other] => {
                let is_tested = raw_words.get(1).is_some_and(|word| test.contains(word.trim_matches('"')));
                self.read_sourced(&self.absolute(other), is_tested);
            }
            ["." | "source" | "alias", ..] => self.variables.mark_all_as_guess(),
            ["eval", code @ ..] if code.iter().all(|word| is_certain(word)) => self.run(file, &code.join(" ")),
            ["eval", ..] => {
                self.follow_program(file, &expanded);
                self.variables.mark_all_as_guess();
            }
            ["set", option @ ("-a" | "+a")] | ["set", option, "allexport"] => {
                self.variables.exports_all = option.starts_with('-');
            }
            ["set", option, ..] if option.starts_with(['-', '+']) && !words.contains(&"--") => {}
            ["set" | "shift", ..] => self.mark_as_guess(ARGUMENT_VARIABLES),
            ["for", name, ..] | ["printf", "-v", name, ..] => self.mark_as_guess(name),
            [program, names @ ..] if list_has(SETTERS, program) => self.mark_as_guess(&names.join(" ")),
            [program, ..] if list_has(INERT_COMMANDS, program) => {}
            _ if raw_words.iter().any(|word| word.starts_with("((")) => self.mark_as_guess(&raw_words.join(" ")),
            // `NAME+=VALUE` and `NAME[0]=VALUE`
            [word] if word.contains('=') => self.mark_as_guess(word.split('=').next().unwrap_or(word)),
            [program, ..] => {
                let is_unread = base_name(program).contains([UNKNOWN_MARK, '=']);
                self.skipped_code_count += usize::from(is_unread && !words.iter().any(|word| is_start_word(word)));
                self.is_guess |= self.functions.contains(*program);
                self.follow_program(file, &expanded);
            }
        }
    }

    /// Applies assignments such as `A=b C=d`, which may follow `prefixes` such as `export` or `local`.
    fn apply_assignments(&mut self, prefixes: &[&str], raw_words: &[&str]) {
        for word in raw_words.iter().filter(|word| !list_has("-r -a -i -x", word)) {
            let (name, rest) = word.split_at(word.find(|c| !is_name_char(c)).unwrap_or(word.len()));
            let has_computed_name = name.is_empty() || rest.starts_with('$');
            let keeps_value = rest.is_empty() && !prefixes.contains(&"local");
            match expand(rest, &mut self.variables).strip_prefix('=') {
                Some(value) if !name.is_empty() => self.assign(name, value),
                _ if word.starts_with('-') => self.skipped_code_count += 1,
                _ if has_computed_name => self.variables.mark_all_as_guess(),
                _ if keeps_value => {}
                _ => self.mark_as_guess(name),
            }
            self.variables.exported.extend(prefixes.contains(&"export").then(|| name.into()));
        }
    }

    /// Marks every variable that `text` names as a guess, by adding `GUESS_MARK` to its value.
    fn mark_as_guess(&mut self, text: &str) {
        let is_name = |word: &&str| text == ARGUMENT_VARIABLES || word.contains(char::is_alphabetic);
        for name in text.split(|c| !is_name_char(c) && c != '@').filter(is_name) {
            let guess = self.variables.get(name).unwrap_or_default();
            self.variables.set(name, &format!("{guess}{GUESS_MARK}"));
        }
    }

    /// Reads a sourced file. If `is_tested`, the innermost condition only asks whether it exists, so that condition
    /// does not make the file's assignments a branch.
    fn read_sourced(&mut self, file: &Path, is_tested: bool) {
        // The function libraries of init systems start nothing.
        let libraries = ["init.d/functions", "init-functions", "init/vars.sh", "rc.status"];
        if libraries.iter().any(|library| file.ends_with(library)) {
            return;
        }
        // A service writes its files in `/run` as it starts.
        let is_stable =
            self.is_stable(file) && !["/run", "/var/run", "/dev", "/proc"].iter().any(|dir| file.starts_with(dir));
        let is_missing = matches!(path_under_root(&self.root, file).try_exists(), Ok(false));
        self.condition_depth = self.condition_depth.saturating_sub(is_tested.into());
        let text = if is_stable { self.read_script(file) } else { None };
        match text {
            Some(text) => self.run(file, &text),
            None if is_stable && is_tested && is_missing => {}
            None => self.variables.mark_all_as_guess(),
        }
    }

    /// Records the command if it starts a broker. Otherwise it reads the scripts and command lines among its words.
    fn follow_program(&mut self, file: &Path, words: &[String]) {
        let words: Vec<String> = words.iter().map(|word| without_guess_marks(word)).collect();
        let outer_variables = self.variables.clone();
        let outer_deferred_start = self.deferred_start.take();
        let mut previous = "";
        let starts_before = self.script.commands.len();
        for (at, word) in words.iter().enumerate() {
            let name = base_name(word);
            let rest = words.get(at + 1..).unwrap_or_default();
            let is_shell_code = is_script_option(previous) && word.contains([' ', '$']);
            let has_start_inside = word.split_whitespace().any(is_start_word) && !is_start_word(word);
            let edits_in_place = name == "sed" && rest.iter().any(|word| word.starts_with('-') && word.contains('i'));
            if is_shell_code || has_start_inside {
                // `su kafka -c "..."`
                self.run_in_child_shell(file, word, rest.get(1..).unwrap_or_default());
                break;
            } else if is_start_word(word) {
                self.record_start(file, &words, rest);
                break;
            } else if let Some((name, value)) = split_assignment(word) {
                self.variables.set(name, value);
                self.variables.exported.insert(name.into());
            } else if list_has(WRITERS, name) || edits_in_place {
                for target in rest.iter().filter(|word| !word.is_empty()) {
                    self.changed_paths.push(self.absolute(target));
                }
                break;
            } else if list_has("su sudo runuser envdir chpst -i -u -l -lc --login", name) || !is_certain(word) {
                // These programs and options, or an unknown word, may change any variable of the command after them.
                let cwd = self.absolute("");
                self.variables.mark_all_as_guess();
                self.variables.set("PWD", &cwd.to_string_lossy());
            } else {
                self.read_called_script(word, rest);
            }
            // These options of `su`, `env` and the like change the working directory.
            if list_has("- -l --login -i -d -C", word) || word.starts_with("--chdir") {
                self.mark_as_guess("PWD");
            }
            self.is_guess |= list_has("xargs chroot", name);
            previous = word;
        }
        if self.script.commands.len() == starts_before {
            self.note_changed_files(&words);
        }
        self.variables = outer_variables;
        self.deferred_start = outer_deferred_start;
    }

    /// Notes the files that a command may change, if it has not started the broker.
    fn note_changed_files(&mut self, words: &[String]) {
        let only_reads = |word: &String| {
            is_start_word(word) || [READERS, INERT_COMMANDS].iter().any(|list| list_has(list, base_name(word)))
        };
        if matches!(words, [program, _, ..] if base_name(program) == "mount") {
            self.changed_paths.push("/".into());
        } else if !words.iter().any(only_reads) {
            let names = words.iter().filter_map(|word| word.rsplit('=').next());
            for name in names.filter(|name| name.ends_with(".properties")) {
                self.changed_paths.push(self.absolute(name));
            }
        }
    }

    /// Reads a command that runs before the service's own, only for the files that it changes.
    fn read_preparation(&mut self, file: &Path, words: &[String]) {
        let mut other = Self { root: self.root.clone(), variables: self.variables.clone(), ..Self::default() };
        other.follow_program(file, words);
        self.changed_paths.append(&mut other.changed_paths);
    }

    /// Records a command that starts a broker. Its configuration is dropped if the command is a guess, if the script
    /// may rewrite the file, or if the file's log dirs use a variable that is not known.
    fn record_start(&mut self, file: &Path, words: &[String], arguments: &[String]) {
        // Scripts also pass the start script's name to tools that stop a process or check for it.
        let is_config = |argument: &String| argument.contains(['/', '.', UNKNOWN_MARK]) && !argument.ends_with("pid");
        let starts = (self.is_guess || arguments.iter().any(is_config))
            && !words.iter().any(|word| list_has("--stop --status -K", word));
        let cwd = self.variables.get("PWD").filter(|dir| dir != "/");
        let cwd = cwd.as_deref().map(Path::new);
        let values = &self.variables.values;
        if starts && let Some(mut command) = StartCommand::parse(&self.root, file, words, values, cwd) {
            command.config.take_if(|config| self.is_guess || !self.is_stable(config) || self.has_guessed_dirs(config));
            self.start_file.get_or_insert_with(|| file.to_owned());
            self.script.commands.push(command);
        }
    }

    /// Checks whether the log dirs in `config` refer to a variable that is not known, as in `${env:NAME}`.
    fn has_guessed_dirs(&self, config: &Path) -> bool {
        let text = read_small_text(&path_under_root(&self.root, config)).unwrap_or_default();
        text.lines()
            .filter(|line| line.contains("log.dir") && !line.starts_with('#'))
            .flat_map(|line| line.split([':', '}']).skip(1))
            .any(|name| self.variables.get(name).is_some_and(|value| !is_certain(&value)))
    }

    /// Reads `program` with its `arguments`, if it is a script other than Kafka's own tools.
    fn read_called_script(&mut self, program: &str, arguments: &[String]) {
        let named = self.absolute(program);
        let path = PathBuf::from(without_guess_marks(&named.to_string_lossy()));
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let local_path = path_under_root(&self.root, &path);
        let has_neighbor = |script: &str| local_path.with_file_name(script).exists();
        let is_kafka_tool = ["kafka-", "zookeeper-", "connect-"].iter().any(|prefix| name.starts_with(prefix))
            && (has_neighbor("kafka-run-class.sh") || has_neighbor("kafka-run-class"));
        let is_program = program.contains('/')
            && local_path.metadata().is_ok_and(|stat| stat.is_file() && stat.permissions().mode() & 0o111 != 0)
            || path.extension().is_some_and(|extension| extension == "sh");
        // `restart) $0 stop; $0 start` adds nothing, because every arm of a `case` is read.
        let is_own_action = self.variables.get("0").is_some_and(|script| without_guess_marks(&script) == program)
            && matches!(arguments, [action] if !action.contains(['/', '.', '=']));
        if path == Path::new(BITNAMI_SCRIPT) {
            self.run_in_child_shell(&path, BITNAMI_COMMAND, arguments);
        } else if is_program
            && !is_own_action
            && let Some(text) = self.read_script(&path)
            && (!is_kafka_tool || text.contains("kafka-server-start") && !name.contains("run-class"))
        {
            self.is_guess |= !self.is_stable(&named);
            self.run_in_child_shell(&path, &text, arguments);
        }
    }

    /// Reads `text` as a shell of its own does, which gets only the exported variables.
    fn run_in_child_shell(&mut self, file: &Path, text: &str, arguments: &[String]) {
        let outer = self.variables.clone();
        let starts_before = self.script.commands.len();
        let skipped_before = self.skipped_code_count;
        for (name, value) in &mut self.variables.values {
            if name != "PWD" && !outer.exported.contains(name) {
                value.push(GUESS_MARK);
            }
        }
        self.variables.set("0", &file.to_string_lossy());
        self.variables.set_arguments(Some(arguments));
        self.condition_depth = 0;
        self.run(file, text);
        self.variables = outer;
        // What is skipped in a helper that has no part in the start does not matter.
        let helps_start = self.script.commands.len() > starts_before
            || text.contains("kafka-server-start")
            || arguments.iter().any(|argument| is_start_word(argument));
        if !helps_start && self.read_count <= MAX_READS {
            self.skipped_code_count = skipped_before;
        }
    }
}

/// The variables of a script. A value with `GUESS_MARK` in it is a guess.
#[derive(Clone, Default)]
struct Variables {
    values: BTreeMap<String, String>,
    exported: BTreeSet<String>,
    exports_all: bool,
    /// Every assignment so far, in order.
    history: Vec<(String, String)>,
    /// The assignments that may happen at any time, such as those in a function.
    unordered: BTreeSet<(String, String)>,
}

impl Variables {
    /// Returns the value of `name`. It is a guess if an unordered assignment may give it another one.
    fn get(&self, name: &str) -> Option<String> {
        let value = self.values.get(name);
        let conflicts = |(other, other_value): &&(String, String)| {
            other == ANY_VARIABLE || (other == name && Some(other_value) != value)
        };
        match self.unordered.iter().find(conflicts) {
            Some((_, other)) => Some(format!("{}{GUESS_MARK}", value.unwrap_or(other))),
            None if value.is_none() && list_has("HOME HOSTNAME USER UID", name) => Some(UNKNOWN_MARK.into()),
            None => value.or(self.values.get(ANY_VARIABLE)).cloned(),
        }
    }

    fn set(&mut self, name: &str, value: &str) {
        self.values.insert(name.into(), value.into());
        self.history.push((name.into(), value.into()));
        self.exported.extend(self.exports_all.then(|| name.into()));
    }

    /// Sets `$@` and `$1` to `$9`. `None` makes them unknown.
    fn set_arguments(&mut self, arguments: Option<&[String]>) {
        let unknown = vec![UNKNOWN_MARK.to_string(); 9];
        let arguments = arguments.unwrap_or(&unknown);
        self.values.retain(|name, _| !matches!(name.parse(), Ok(1_u8..)));
        self.values.insert("@".into(), arguments.join(" "));
        self.values.extend((1..10).map(|number| number.to_string()).zip(arguments.to_vec()));
    }

    /// Marks every variable as a guess, also those that are not set.
    fn mark_all_as_guess(&mut self) {
        self.values.values_mut().for_each(|value| value.push(GUESS_MARK));
        self.set(ANY_VARIABLE, &GUESS_MARK.to_string());
    }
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
        let found = ScriptStarts::read(root.path(), Path::new("/k/start.sh")).commands;
        let config = |command: StartCommand| command.config.unwrap_or_default().display().to_string();
        found.into_iter().map(config).collect()
    }

    #[test]
    fn variables_quotes_and_nested_commands_are_resolved() {
        const START: &str = "/k/bin/kafka-server-start.sh";
        for (text, config) in [
            ("exec START -daemon '/a b.properties' > /log 2>&1 &", "/a b.properties"),
            ("H=/h; C=\"${H}/c.properties\"\nSTART \\\n $C", "/h/c.properties"),
            ("[ -r /k/env ] && . /k/env\nSTART ${FROM_ENV:-/d.properties}", "/e.properties"),
            (": ${C:=/d.properties}\nSTART $C", "/d.properties"),
            ("C=/c.properties\nif [ -z \"$C\" ]; then C=/d.properties; fi\nSTART $C", "/c.properties"),
            ("D=\"$(cd \"$(dirname \"$0\")\" && pwd)\"\nSTART $D/c.properties", "/k/c.properties"),
            ("cd `dirname $0`\nSTART c.properties", "/k/c.properties"),
            ("RUN=\"nohup START /c.properties\"\nsu kafka -c \"$RUN > /log &\"", "/c.properties"),
            ("command=START\ncommand_args=/c.properties", "/c.properties"),
            ("[program:kafka]\ncommand=START /c.properties", "/c.properties"),
            ("# START /no.properties\necho START /no.properties\nSTART /c.properties", "/c.properties"),
            ("START /$(hostname).properties", ""),
        ] {
            assert_eq!(configs(&text.replace("START", START)), [config], "{text}");
        }
    }

    #[test]
    fn every_branch_gives_a_command_and_an_unknown_argument_gives_none() {
        let both = ["/b.properties", "/a.properties"];
        for (text, found) in [
            ("if x; then\nC=/a.properties\nelse\nC=/b.properties\nfi\nSTART $C", &both[..]),
            ("C=/a.properties\n[ -f $C ] || C=/b.properties\nSTART $C", &both),
            ("case $R in\na) C=/a.properties;;\nb) C=/b.properties;;\nesac\nSTART $C", &both),
            ("C=/a.properties\nx && C=/missing.properties\nSTART $C", &["/a.properties"]),
            ("C=/a.properties\nC=/b.properties\nSTART $C > /log.$(date)", &["/b.properties"]),
            ("START /${0##*/}.properties", &["/start.sh.properties"]),
            ("START /a.properties \"${ARGS[@]}\"", &[""]),
            ("START /a.properties --override log.dirs=$(ls -d /data*)", &[""]),
            ("START $UNSET", &[""]),
        ] {
            assert_eq!(configs(&text.replace("START", "/k/kafka-server-start.sh")), found, "{text}");
        }
    }

    #[test]
    fn a_script_that_calls_itself_or_doubles_a_variable_ends() {
        assert_eq!(configs(". /k/start.sh\n/k/start.sh"), [""; 0]);
        assert_eq!(configs(&format!("A=a\n{}", "A=$A$A\n".repeat(200))), [""; 0]);
        assert_eq!(configs(&"${A:-$(dirname ".repeat(200)), [""; 0]);
    }
}
