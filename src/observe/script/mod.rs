//! Reads a wrapper script or an init script, without running it, to find the commands that start a broker.
//!
//! Conditions are not evaluated and functions are not called. The script is read from top to bottom, once for each value
//! that a branch gives a variable. What is not modeled makes the variables that it may change, or the command, unknown.

mod reader;
pub(super) mod supervisord;
mod syntax;
mod variables;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use self::reader::Reader;
use super::open_under;
use super::start_command::{StartCommand, UNKNOWN, is_start};

/// The most assignments in branches that are tried apart.
const MAX_BRANCHES: usize = 256;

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
pub(super) struct Environment<'a> {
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
        (file, words): (&Path, &[String]),
        environment: Environment<'_>,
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
        let environment = Environment { variables, is_complete: true, preparations: &[] };
        let mut found =
            Self::of_command(Path::new("/dev/null"), (Path::new("/command"), words), environment, None).found;
        // Bitnami's script is known without being read, but writes the file first.
        let is_direct = words.iter().flat_map(|word| word.split_whitespace()).any(is_start);
        if is_direct && found.len() == 1 { found.pop() } else { None }
    }

    /// Reads the script `text` alone. No path exists below its root, so it reads no file.
    #[cfg(feature = "testing")]
    pub(super) fn of_text(text: &str) -> Self {
        Self::explore(Path::new("/dev/null"), |reader| {
            reader.run(Path::new("/script"), text);
        })
    }

    /// Calls `read` with every assignment, and again without each one that is in a branch.
    fn explore(root: &Path, read: impl Fn(&mut Reader)) -> Self {
        let pass = |left_out, late| {
            let mut reader = Reader::new(root, left_out);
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

/// Turns the file of a service manager into a script.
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
