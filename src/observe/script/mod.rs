//! Reads a wrapper script or an init script, without running it, to find the commands that start a broker.
//!
//! Conditions are not evaluated and functions are not called. The script is read from top to bottom, with the files
//! that it sources or runs, once for each value that a branch gives a variable. What is not modeled makes the variables
//! that it may change, or the command, unknown. A value with `DOUBT` in it is a guess.
//!
//! `UNKNOWN` and `DOUBT` are marker characters inside strings. `UNKNOWN` replaces text that only running a command
//! would give, such as `$(hostname)`. `DOUBT` is added to a value that unread code may have changed. A configuration
//! path with either marker is not trusted, because krescue could then repair the wrong log dirs.

pub(super) mod supervisord;
pub(super) mod syntax;

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::{io, mem};

use self::syntax::{assignment, base_name, expand, is_in, is_name_char, tokens};
use super::open_under;
use super::start_command::{DOUBT, StartCommand, UNKNOWN, best_guess, is_known, is_start};
use super::unit::read_text;

/// The most conditional assignments that each get a pass of their own. With more, the command counts as unknown.
const MAX_BRANCHES: usize = 256;

/// The most files and nested command lines that are read for one script.
const MAX_READS: usize = 32;
const ARGUMENTS: &str = "@ 1 2 3 4 5 6 7 8 9";
/// The words that may come before a command or an assignment.
const PREFIXES: &str =
    "{ ! if then elif else while until do exec builtin command time export local readonly declare typeset";
/// The commands that change no variable and whose arguments are never run.
const INERT: &str =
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

/// What a script starts.
#[derive(Default)]
pub(crate) struct Script {
    /// The commands that may start a broker, one for each configuration. If one is unknown, it is the only one.
    pub(crate) found: Vec<StartCommand>,
    /// The files that exist but cannot be read.
    pub(crate) unreadable: Vec<(PathBuf, io::Error)>,
}

/// What a unit sets up for its command.
#[derive(Clone, Copy)]
pub(super) struct UnitEnvironment<'a> {
    pub(super) variables: &'a BTreeMap<String, String>,
    /// Whether all files that can set one were read.
    pub(super) is_complete: bool,
    /// The words of each `ExecStartPre=`.
    pub(super) preparations: &'a [Vec<String>],
}

impl Script {
    /// Reads an init script, or another file that has a command line. `root` is `/`, except in tests.
    pub(crate) fn read(root: &Path, file: &Path) -> Self {
        Self::explore(root, |reader| {
            reader.variables.set("0", &file.to_string_lossy());
            if let Some(text) = reader.text_of(file) {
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
                reader.variables.doubt_all();
            }
            reader.variables.set("PWD", cwd.and_then(Path::to_str).unwrap_or("/"));
            for words in environment.preparations {
                reader.prepare(file, words);
            }
            reader.follow(file, words);
        })
    }

    /// Returns the only start of a broker in the command of a container. It reads none of the container's scripts.
    pub(crate) fn of_container(words: &[String], variables: &BTreeMap<String, String>) -> Option<StartCommand> {
        let environment = UnitEnvironment { variables, is_complete: true, preparations: &[] };
        let mut found = Self::of_command(Path::new("/dev/null"), Path::new("/command"), words, environment, None).found;
        // Bitnami's script is known without being read, but writes the file first.
        let is_direct = words.iter().flat_map(|word| word.split_whitespace()).any(is_start);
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
        let pass = |left_out, late| {
            let mut reader = ScriptReader::new(root, left_out);
            reader.variables.unordered = late;
            read(&mut reader);
            reader
        };
        let first = pass(None, BTreeSet::new());
        let Some(file) = first.naming else {
            return first.script;
        };
        let mut all = first.script;
        let mut is_unknown = first.branches.len() > MAX_BRANCHES;
        let may_start = |command: &StartCommand| {
            let exists = |config| open_under(root, config).try_exists().unwrap_or(true);
            command.config.as_deref().is_none_or(exists)
        };
        for branch in 0..=first.branches.len().min(MAX_BRANCHES) {
            let reader = pass(Some(branch), first.late.clone());
            is_unknown |= reader.skips > 0;
            all.found.extend(reader.script.found.into_iter().filter(may_start));
        }
        if is_unknown || all.found.is_empty() {
            all.found.push(StartCommand { file, ..StartCommand::default() });
        }
        if let Some(unknown) = all.found.iter().find(|command| command.config.is_none()) {
            all.found = vec![unknown.clone()];
        } else if all.found.iter().any(may_start) {
            all.found.retain(may_start);
        }
        let mut seen = BTreeSet::new();
        all.found.retain(|command| seen.insert((command.config.clone(), command.overrides.clone())));
        all
    }
}

/// Turns the file of a service manager (`OpenRC`, Upstart, supervisord or a systemd user unit) into a shell script.
fn as_script(file: &Path, text: &str) -> String {
    if text.contains("bin/openrc-run") || text.contains("\ncommand_args=") {
        let name = file.file_name().unwrap_or_default().display();
        let settings = format!("[ -e /etc/conf.d/{name} ] && . /etc/conf.d/{name}");
        let start = "cd ${directory:-/}; eval $command $command_args";
        return format!("RC_SVCNAME={name} SVCNAME={name}; {settings}\n{text}\n{start}");
    } else if text.starts_with("#!") {
        return text.to_owned();
    }
    // In a user's unit, `%h` is the home directory.
    let home = format!("{}/", file.ancestors().nth(4).unwrap_or(file).display());
    let mut text = text.replace("%h/", &home).replace("\\\n", " ");
    if text.contains("[program:") {
        // An indented line continues a value.
        text = text.replace("\n ", " ").replace("\n\t", " ").replace("%(", "$(");
    }
    let mut script = vec!["set -a".to_owned()];
    // Settings apply to their whole section, wherever they are in it.
    let mut top = 1;
    let has_sections = text.contains("[program:") || text.contains("[Service]");
    for line in text.lines() {
        let (key, value) = line.trim().split_once(['=', ' ']).unwrap_or_default();
        let value = value.trim_start_matches(['=', ' ']);
        match key {
            "env" if !value.contains(" /") => {
                script.insert(top, value.into());
                top += 1;
            }
            "chdir" | "directory" | "WorkingDirectory" => script.insert(top, format!("cd {value}")),
            "environment" | "Environment" | "EnvironmentFile" => {
                script.insert(top, format!("export {UNKNOWN}"));
                top += 1;
            }
            "command" | "ExecStart" => script.push(value.into()),
            _ if line.starts_with("[program:") => top = script.len(),
            _ if has_sections => {}
            _ => script.push(line.into()),
        }
    }
    script.join("\n")
}

/// Checks whether the word after `option` is a command line, as in `sh -ec` and `su --command`.
pub(super) fn is_script_option(option: &str) -> bool {
    let letters = option.strip_prefix('-').unwrap_or_default();
    option == "--command" || letters.contains('c') && letters.chars().all(|c| "celux".contains(c))
}

/// One pass over a script and the files that it sources or runs.
#[derive(Default)]
struct ScriptReader {
    root: PathBuf,
    script: Script,
    variables: Variables,
    reads: usize,
    /// The words of the test that comes right before the current command.
    test: String,
    /// The number of conditions around the current command.
    depth: usize,
    /// The variable of each assignment in a branch, in order.
    branches: Vec<String>,
    /// The assignment that this pass skips, as an index into `branches`. Later conditional assignments to the same
    /// variable are skipped too. It is `None` in the first pass.
    left_out: Option<usize>,
    /// The length of `variables.history` when a start of the broker was first found inside a function or a loop.
    deferred: Option<usize>,
    /// The assignments that follow such a start in the text. They may still run before it.
    late: BTreeSet<(String, String)>,
    functions: BTreeSet<String>,
    /// The files and directories that the script may change. Their current contents are not trusted.
    written: Vec<PathBuf>,
    /// Whether the current command may differ from what was read.
    is_guess: bool,
    /// How often code was skipped that may start a broker.
    skips: usize,
    /// The first file that names Kafka's start script or starts a broker.
    naming: Option<PathBuf>,
}

impl ScriptReader {
    fn new(root: &Path, left_out: Option<usize>) -> Self {
        Self { root: root.to_owned(), left_out, ..Self::default() }
    }

    fn absolute(&self, path: &str) -> PathBuf {
        Path::new(&self.variables.get("PWD").unwrap_or("/".into())).join(path)
    }

    /// Checks whether `file` names one file, which the script leaves as it is now.
    fn is_stable(&self, file: &Path) -> bool {
        !file.to_string_lossy().contains([UNKNOWN, DOUBT, '*', '?', '[', '{'])
            && !self.written.iter().any(|target| file.starts_with(target))
    }

    fn text_of(&mut self, file: &Path) -> Option<String> {
        match read_text(&open_under(&self.root, file)) {
            Ok(text) => return Some(text).filter(|text| !text.contains('\0')),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                self.script.unreadable.retain(|unreadable| unreadable.0 != file);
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
        self.reads += 1;
        if self.reads > MAX_READS {
            self.skips += 1;
            return;
        }
        let mut code = text.lines().filter(|line| !line.trim().starts_with('#'));
        if code.any(|line| line.contains("kafka-server-start")) {
            self.naming.get_or_insert_with(|| file.to_owned());
        }
        let text = text.replace("\\\n", " ") + "\n";
        // Each open block has the word that closes it, such as `fi`. A function, a loop or a subshell also has the
        // variables from before it. A branch has `None`.
        let mut blocks: Vec<(&str, Option<_>)> = Vec::new();
        let mut outer = self.depth;
        let mut before = "";
        let mut is_in_test = false;
        let ends_command = |token: &&str| {
            is_in_test = *token == "[[" || is_in_test && *token != "]]";
            !is_in_test && is_in("\n ; & && | || ( ) ()", token)
        };
        for command in tokens(&text).split_inclusive(ends_command) {
            if command == ["\n"] {
                continue;
            }
            let Some((&after, mut words)) = command.split_last() else {
                continue;
            };
            if let (["function", name, rest @ ..], _) | ([name, rest @ ..], "()") = (words, after) {
                self.functions.insert((*name).to_owned());
                (words, before) = (rest, "()");
            }
            let prefixes = words.iter().take_while(|word| is_in(PREFIXES, word)).count();
            for &word in words.iter().take(prefixes + 1) {
                self.block(&mut blocks, word, before == "()");
            }
            let branches = blocks.iter().filter(|block| block.1.is_none()).count();
            self.depth = outer + branches + usize::from(is_in("&& ||", before));
            let found = self.script.found.len();
            let was_guess = self.is_guess;
            // A pipeline or a background job may have a shell of its own.
            self.depth += usize::from(before == "|" || is_in("| &", after));
            if before == "||" || words.contains(&"else") {
                self.test.insert(0, '!');
            }
            self.variables.values.insert("BASH_SOURCE".into(), file.display().to_string());
            self.command(file, words);
            self.is_guess = was_guess;
            if branches == blocks.len() {
                outer += usize::from(words.contains(&"return"));
            } else if self.script.found.len() > found {
                self.deferred.get_or_insert(self.variables.history.len());
            }
            self.block(&mut blocks, after, before == "()" && words.is_empty());
            if before != "()" || !words.is_empty() || after == "(" {
                before = after;
            }
        }
        self.skips += blocks.len();
        let late = self.variables.history.iter().skip(self.deferred.unwrap_or(usize::MAX));
        self.late.extend(late.cloned());
    }

    /// Opens or closes a block. Nothing shows if or when the assignments of a function, loop or subshell apply.
    fn block(&mut self, blocks: &mut Vec<(&str, Option<Variables>)>, word: &str, is_function: bool) {
        match word {
            _ if blocks.len() > MAX_READS => {}
            "if" => blocks.push(("fi", None)),
            "case" => blocks.push(("esac", None)),
            "{" => blocks.push(("}", is_function.then(|| self.variables.clone()))),
            "(" => blocks.push((")", Some(self.variables.clone()))),
            "do" => blocks.push(("done", Some(self.variables.clone()))),
            _ => {
                if let Some((_, Some(outer))) = blocks.pop_if(|block| block.0 == word) {
                    let made = self.variables.history.iter().skip(outer.history.len());
                    self.variables.unordered.extend(made.cloned());
                    self.variables.values = outer.values;
                }
            }
        }
        if is_function && is_in("{ (", word) {
            self.variables.set_arguments(None);
        }
    }

    /// Makes an assignment, unless it is in a branch that this pass leaves out or it only sets an unused default.
    fn assign(&mut self, name: &str, value: &str) {
        if self.depth > 0 {
            let test = self.test.replace(['"', '{', '}', '[', ']', ' '], "").replace(":-", "");
            // Recognize a default, as in `[ -z "$NAME" ] && NAME=value`. It does not replace a value that is set.
            let is_default = is_in(&format!("-z${name} test-z${name} x${name}=x x${name}==x"), &test);
            self.branches.push(name.to_owned());
            let left_out = self.left_out.and_then(|branch| self.branches.get(branch));
            if is_default && self.variables.get(name).is_some_and(|current| !current.is_empty())
                || left_out.is_some_and(|branch| branch == name)
            {
                return;
            }
        }
        self.variables.set(name, value);
    }

    /// Expands the `written` words, and notes the files that their redirections write.
    fn words(&mut self, written: &[&str]) -> Vec<String> {
        let mut words = Vec::new();
        let mut written = written.iter();
        while let Some(word) = written.next() {
            let value = expand(word, &mut self.variables);
            if word.trim_start_matches(['1', '2', '&']).starts_with(['<', '>']) {
                let target = expand(written.next().unwrap_or(&""), &mut self.variables);
                if word.contains('>') && !best_guess(&target).is_empty() {
                    self.written.push(self.absolute(&best_guess(&target)));
                }
            } else if word.contains(['"', '\'', '\\']) && !is_in("\"$@\" \"${@}\"", word) || assignment(word).is_some()
            {
                words.push(value);
            } else {
                words.extend(value.split_whitespace().map(str::to_owned));
            }
        }
        words
    }

    /// Applies one simple command: an assignment or a modeled builtin changes the variables, and any other program goes
    /// to `follow`. `written` are its words before expansion.
    fn command(&mut self, file: &Path, written: &[&str]) {
        let (prefixes, written) = written.split_at(written.iter().take_while(|word| is_in(PREFIXES, word)).count());
        let declares = prefixes.iter().any(|prefix| is_in("export local readonly declare typeset", prefix));
        if declares || written.iter().all(|word| assignment(word).is_some()) {
            for word in written.iter().filter(|word| !is_in("-r -a -i -x", word)) {
                let (name, rest) = word.split_at(word.find(|c| !is_name_char(c)).unwrap_or(word.len()));
                match expand(rest, &mut self.variables).strip_prefix('=') {
                    Some(value) if !name.is_empty() => self.assign(name, value),
                    _ if word.starts_with('-') => self.skips += 1,
                    _ if name.is_empty() || rest.starts_with('$') => self.variables.doubt_all(),
                    _ if rest.is_empty() && !prefixes.contains(&"local") => {}
                    _ => self.forget(name),
                }
                self.variables.exported.extend(prefixes.contains(&"export").then(|| name.into()));
            }
            return;
        }
        let test = mem::take(&mut self.test);
        let all = self.words(written);
        self.is_guess |= all.iter().any(|word| word.contains(DOUBT));
        let words: Vec<&str> = all.iter().map(String::as_str).skip_while(|word| assignment(word).is_some()).collect();
        match words.as_slice() {
            [] => self.forget(&all.join(" ")),
            ["[" | "[[" | "test", ..] => self.test = written.join(" "),
            ["cd" | "pushd", dir] if *dir != "-" => self.assign("PWD", &self.absolute(dir).to_string_lossy()),
            ["cd" | "pushd" | "popd", ..] => self.forget("PWD"),
            ["." | "source", other] => {
                let is_tested = written.get(1).is_some_and(|word| test.contains(word.trim_matches('"')));
                self.source(&self.absolute(other), is_tested);
            }
            ["." | "source" | "alias", ..] => self.variables.doubt_all(),
            ["eval", code @ ..] if code.iter().all(|word| is_known(word)) => self.run(file, &code.join(" ")),
            ["eval", ..] => {
                self.follow(file, &all);
                self.variables.doubt_all();
            }
            ["set", option @ ("-a" | "+a")] | ["set", option, "allexport"] => {
                self.variables.exports_all = option.starts_with('-');
            }
            ["set", option, ..] if option.starts_with(['-', '+']) && !words.contains(&"--") => {}
            ["set" | "shift", ..] => self.forget(ARGUMENTS),
            ["for", name, ..] | ["printf", "-v", name, ..] => self.forget(name),
            [program, names @ ..] if is_in(SETTERS, program) => self.forget(&names.join(" ")),
            [program, ..] if is_in(INERT, program) => {}
            _ if written.iter().any(|word| word.starts_with("((")) => self.forget(&written.join(" ")),
            // `NAME+=VALUE` and `NAME[0]=VALUE`
            [word] if word.contains('=') => self.forget(word.split('=').next().unwrap_or(word)),
            [program, ..] => {
                let is_unread = base_name(program).contains([UNKNOWN, '=']);
                self.skips += usize::from(is_unread && !words.iter().any(|word| is_start(word)));
                self.is_guess |= self.functions.contains(*program);
                self.follow(file, &all);
            }
        }
    }

    /// Marks every variable that `text` names as a guess, by adding `DOUBT` to its value.
    fn forget(&mut self, text: &str) {
        let is_name = |word: &&str| text == ARGUMENTS || word.contains(char::is_alphabetic);
        for name in text.split(|c| !is_name_char(c) && c != '@').filter(is_name) {
            let guess = self.variables.get(name).unwrap_or_default();
            self.variables.set(name, &format!("{guess}{DOUBT}"));
        }
    }

    /// Reads a sourced file. If `is_tested`, the innermost condition only asks whether it exists.
    fn source(&mut self, file: &Path, is_tested: bool) {
        // The function libraries of init systems start nothing.
        let libraries = ["init.d/functions", "init-functions", "init/vars.sh", "rc.status"];
        if libraries.iter().any(|library| file.ends_with(library)) {
            return;
        }
        // A service writes its files in `/run` as it starts.
        let is_stable =
            self.is_stable(file) && !["/run", "/var/run", "/dev", "/proc"].iter().any(|dir| file.starts_with(dir));
        let is_missing = matches!(open_under(&self.root, file).try_exists(), Ok(false));
        self.depth = self.depth.saturating_sub(is_tested.into());
        match is_stable.then(|| self.text_of(file)) {
            Some(Some(text)) => self.run(file, &text),
            Some(None) if is_tested && is_missing => {}
            _ => self.variables.doubt_all(),
        }
    }

    /// Records the command if it starts a broker. Otherwise it reads the scripts and command lines among its words.
    fn follow(&mut self, file: &Path, words: &[String]) {
        let words: Vec<String> = words.iter().map(|word| best_guess(word)).collect();
        let outer = (self.variables.clone(), self.deferred.take());
        let mut previous = "";
        let found = self.script.found.len();
        for (at, word) in words.iter().enumerate() {
            let name = base_name(word);
            let rest = words.get(at + 1..).unwrap_or_default();
            if is_script_option(previous) && word.contains([' ', '$'])
                || word.split_whitespace().any(is_start) && !is_start(word)
            {
                // `su kafka -c "..."`
                self.child(file, word, rest.get(1..).unwrap_or_default());
                break;
            } else if is_start(word) {
                self.record(file, &words, rest);
                break;
            } else if let Some((name, value)) = assignment(word) {
                self.variables.set(name, value);
                self.variables.exported.insert(name.into());
            } else if is_in(WRITERS, name)
                || name == "sed" && rest.iter().any(|word| word.starts_with('-') && word.contains('i'))
            {
                for target in rest.iter().filter(|word| !word.is_empty()) {
                    self.written.push(self.absolute(target));
                }
                break;
            } else if is_in("su sudo runuser envdir chpst -i -u -l -lc --login", name) || !is_known(word) {
                // These programs and options, or an unknown word, may change any variable of the command after them.
                let cwd = self.absolute("");
                self.variables.doubt_all();
                self.variables.set("PWD", &cwd.to_string_lossy());
            } else {
                self.call(word, rest);
            }
            if is_in("- -l --login -i -d -C", word) || word.starts_with("--chdir") {
                self.forget("PWD");
            }
            self.is_guess |= is_in("xargs chroot", name);
            previous = word;
        }
        if self.script.found.len() == found {
            self.note_changes(&words);
        }
        (self.variables, self.deferred) = outer;
    }

    /// Notes the files that a command may change, if it has not started the broker.
    fn note_changes(&mut self, words: &[String]) {
        let only_reads =
            |word: &String| is_start(word) || [READERS, INERT].iter().any(|list| is_in(list, base_name(word)));
        if matches!(words, [program, _, ..] if base_name(program) == "mount") {
            self.written.push("/".into());
        } else if !words.iter().any(only_reads) {
            let names = words.iter().filter_map(|word| word.rsplit('=').next());
            for name in names.filter(|name| name.ends_with(".properties")) {
                self.written.push(self.absolute(name));
            }
        }
    }

    /// Reads a command that runs before the service's own, only for the files that it changes.
    fn prepare(&mut self, file: &Path, words: &[String]) {
        let mut other = Self::new(&self.root, None);
        other.variables = self.variables.clone();
        other.follow(file, words);
        self.written.append(&mut other.written);
    }

    /// Records a command that starts a broker. Its configuration is dropped if the command is a guess, if the script
    /// may rewrite the file, or if the file's log dirs use a variable that is not known.
    fn record(&mut self, file: &Path, words: &[String], arguments: &[String]) {
        // Scripts also pass the start script's name to tools that stop a process or check for it.
        let is_config = |argument: &String| argument.contains(['/', '.', UNKNOWN]) && !argument.ends_with("pid");
        let starts = (self.is_guess || arguments.iter().any(is_config))
            && !words.iter().any(|word| is_in("--stop --status -K", word));
        let cwd = self.variables.get("PWD").filter(|dir| dir != "/");
        let cwd = cwd.as_deref().map(Path::new);
        let values = &self.variables.values;
        if starts && let Some(mut command) = StartCommand::parse(&self.root, file, words, values, cwd) {
            command.config.take_if(|config| self.is_guess || !self.is_stable(config) || self.uses_guess(config));
            self.naming.get_or_insert_with(|| file.to_owned());
            self.script.found.push(command);
        }
    }

    /// Checks whether the log dirs in `config` refer to a variable that is not known, as in `${env:NAME}`.
    fn uses_guess(&self, config: &Path) -> bool {
        let text = read_text(&open_under(&self.root, config)).unwrap_or_default();
        text.lines()
            .filter(|line| line.contains("log.dir") && !line.starts_with('#'))
            .flat_map(|line| line.split([':', '}']).skip(1))
            .any(|name| self.variables.get(name).is_some_and(|value| !is_known(&value)))
    }

    /// Reads `program` with its `arguments`, if it is a script other than Kafka's own tools.
    fn call(&mut self, program: &str, arguments: &[String]) {
        let named = self.absolute(program);
        let path = PathBuf::from(best_guess(&named.to_string_lossy()));
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let here = open_under(&self.root, &path);
        let is_tool = ["kafka-", "zookeeper-", "connect-"].iter().any(|prefix| name.starts_with(prefix))
            && ["kafka-run-class.sh", "kafka-run-class"].iter().any(|script| here.with_file_name(script).exists());
        let is_program = program.contains('/')
            && here.metadata().is_ok_and(|stat| stat.is_file() && stat.permissions().mode() & 0o111 != 0)
            || path.extension().is_some_and(|extension| extension == "sh");
        // `restart) $0 stop; $0 start` adds nothing, because every arm of a `case` is read.
        let is_own_action = self.variables.get("0").is_some_and(|script| best_guess(&script) == program)
            && matches!(arguments, [action] if !action.contains(['/', '.', '=']));
        if path == Path::new(BITNAMI_SCRIPT) {
            self.child(&path, BITNAMI_COMMAND, arguments);
        } else if is_program
            && !is_own_action
            && let Some(text) = self.text_of(&path)
            && (!is_tool || text.contains("kafka-server-start") && !name.contains("run-class"))
        {
            self.is_guess |= !self.is_stable(&named);
            self.child(&path, &text, arguments);
        }
    }

    /// Reads `text` as a shell of its own does, which gets only the exported variables.
    fn child(&mut self, file: &Path, text: &str, arguments: &[String]) {
        let outer = self.variables.clone();
        let found = self.script.found.len();
        let skips = self.skips;
        for (name, value) in &mut self.variables.values {
            if name != "PWD" && !outer.exported.contains(name) {
                value.push(DOUBT);
            }
        }
        self.variables.set("0", &file.to_string_lossy());
        self.variables.set_arguments(Some(arguments));
        self.depth = 0;
        self.run(file, text);
        self.variables = outer;
        // What is skipped in a helper that has no part in the start does not matter.
        let has_part = self.script.found.len() > found
            || text.contains("kafka-server-start")
            || arguments.iter().any(|argument| is_start(argument));
        if !has_part && self.reads <= MAX_READS {
            self.skips = skips;
        }
    }
}

/// The variables of a script. A value with `DOUBT` in it is a guess.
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
    fn get(&self, name: &str) -> Option<String> {
        let value = self.values.get(name);
        let mut others = self.unordered.iter();
        match others.find(|other| other.0 == ANY_VARIABLE || other.0 == name && Some(&other.1) != value) {
            Some((_, other)) => Some(format!("{}{DOUBT}", value.unwrap_or(other))),
            None if value.is_none() && is_in("HOME HOSTNAME USER UID", name) => Some(UNKNOWN.into()),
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
        let unknown = vec![UNKNOWN.to_string(); 9];
        let arguments = arguments.unwrap_or(&unknown);
        self.values.retain(|name, _| !matches!(name.parse(), Ok(1_u8..)));
        self.values.insert("@".into(), arguments.join(" "));
        self.values.extend((1..10).map(|number| number.to_string()).zip(arguments.to_vec()));
    }

    /// Makes a guess of every variable, set or not.
    fn doubt_all(&mut self) {
        self.values.values_mut().for_each(|value| value.push(DOUBT));
        self.set(ANY_VARIABLE, &DOUBT.to_string());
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
        let found = Script::read(root.path(), Path::new("/k/start.sh")).found;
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
