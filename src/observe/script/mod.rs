//! Reads a wrapper script or an init script, without running it, to find the commands that start a broker.
//!
//! This is not a shell. Whatever it cannot follow makes the variables that it may change uncertain, and a command with an
//! uncertain argument has no known configuration. If the command depends only on the branches that assign to one
//! variable, the script is read once for each combination of them.

mod programs;
mod service_file;
mod shell;
mod syntax;
mod variables;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

pub(super) use self::programs::is_script_option;
use self::shell::Shell;
use self::variables::CWD;
use super::open_under;
use super::start_command::StartCommand;

/// The most variables whose branches are tried apart, and the most branches for each.
const MAX_VARIABLES: usize = 16;
const MAX_BRANCHES: u32 = 4;

/// What a script starts.
#[derive(Default)]
pub(crate) struct Script {
    /// The commands that may start a broker, one for each configuration. If one is unknown, it is the only one.
    pub(crate) found: Vec<StartCommand>,
    /// The files that exist but cannot be read.
    pub(crate) unreadable: Vec<(PathBuf, io::Error)>,
}

/// The variables that a unit gives its command.
#[derive(Clone, Copy)]
pub(super) struct Environment<'a> {
    pub(super) variables: &'a BTreeMap<String, String>,
    /// Whether all files that can set one were read.
    pub(super) is_complete: bool,
}

impl Script {
    /// Reads an init script, or another file that has a command line. `root` is `/`, except in tests.
    pub(crate) fn read(root: &Path, file: &Path) -> Self {
        Self::explore(root, |shell| {
            let Some(text) = shell.text_of(file) else {
                return;
            };
            file.clone_into(&mut shell.file);
            shell.variables.set("0", file.to_string_lossy());
            if file.parent().is_some_and(|it| it.ends_with("init.d")) {
                shell.variables.set_arguments(&["start".to_owned()]);
            }
            shell.run_file(file, &service_file::commands(file, &text));
            // OpenRC calls the function `start`, or else runs the command in these variables.
            for implied in [
                "start_pre; start",
                "cd ${directory:-/}; eval $command $command_args",
            ] {
                if shell.script.found.is_empty() {
                    shell.run(implied);
                }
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
        Self::explore(root, |shell| {
            file.clone_into(&mut shell.file);
            for (name, value) in environment.variables {
                shell.variables.set(name, value);
                shell.variables.exported.insert(name.clone());
            }
            if !environment.is_complete {
                shell.variables.doubt_all();
            }
            if let Some(cwd) = cwd {
                shell.variables.set(CWD, cwd.to_string_lossy());
            }
            shell.follow(words);
        })
    }

    /// Reads the script `text` alone. No path exists below its root, so it reads no file.
    pub(super) fn of_text(text: &str) -> Self {
        Self::explore(Path::new("/dev/null"), |shell| shell.run(text))
    }

    fn explore(root: &Path, read: impl Fn(&mut Shell)) -> Self {
        let pass = |choice| {
            let mut shell = Shell::new(root, choice);
            read(&mut shell);
            shell
        };
        let is_certain =
            |it: &Shell| !it.is_exhausted() && it.script.found.iter().all(|it| it.config.is_some());
        let mut first = pass(None);
        if first.script.found.is_empty() || first.is_exhausted() {
            let file = first.naming.or(first.script.found.pop().map(|it| it.file));
            first.script.found = Vec::from_iter(file.map(|file| StartCommand {
                file,
                ..StartCommand::default()
            }));
            return first.script;
        }
        if is_certain(&first) {
            return first.script;
        }
        let variables = first.branches.iter().filter(|it| *it.1 <= MAX_BRANCHES);
        let alternatives = variables.take(MAX_VARIABLES).find_map(|(name, count)| {
            let mut all = Self::default();
            for left_out in 0..1 << count {
                let shell = Some(pass(Some((name.clone(), left_out)))).filter(is_certain)?;
                shell.script.found.into_iter().for_each(|it| all.add(it));
            }
            // Kafka does not start without its configuration.
            all.found.retain(|it| {
                it.config
                    .iter()
                    .any(|it| open_under(root, it).try_exists().unwrap_or(true))
            });
            Some(all.found).filter(|it| !it.is_empty())
        });
        match alternatives {
            Some(found) => first.script.found = found,
            None => first.script.found.retain(|it| it.config.is_none()),
        }
        first.script
    }

    fn add(&mut self, command: StartCommand) {
        let is_same = |it: &StartCommand| {
            it.config == command.config
                && (it.config.is_none() || it.overrides == command.overrides)
        };
        if !self.found.iter().any(is_same) {
            self.found.push(command);
        }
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
