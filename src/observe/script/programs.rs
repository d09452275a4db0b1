//! Follows a command into the files that it sources or runs, and records it if it starts a broker.

use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use super::shell::{Shell, is_assignment};
use super::variables::{CWD, split_name};
use crate::observe::open_under;
use crate::observe::start_command::{StartCommand, best_guess, is_known, is_start};
use crate::observe::unit::read_text;

/// The programs that may change the files which they are given. So does `sed -i`.
const WRITERS: [&str; 9] = [
    "cp", "mv", "ln", "tee", "install", "rsync", "curl", "wget", "crudini",
];
/// The programs and options that give a command an environment which the script does not show.
const OTHER_ENVIRONMENT: [&str; 10] = [
    "su", "sudo", "runuser", "envdir", "chpst", "-i", "-u", "-l", "-lc", "--login",
];
/// The options that run a command in another directory.
const OTHER_DIRECTORY: [&str; 7] = ["-", "-l", "--login", "-i", "-d", "-C", "--chdir"];
/// Bitnami's `run.sh` computes the names of its variables, so the command that it ends in is read in its place.
const BITNAMI_SCRIPT: &str = "/opt/bitnami/scripts/kafka/run.sh";
const BITNAMI_COMMAND: &str = "/opt/bitnami/kafka/bin/kafka-server-start.sh \
    /opt/bitnami/kafka/config/server.properties $KAFKA_EXTRA_FLAGS \"$@\"";

fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Shell {
    pub(super) fn text_of(&mut self, file: &Path) -> Option<String> {
        match read_text(&open_under(&self.root, file)) {
            Ok(text) => return Some(text).filter(|it| !it.contains('\0')),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                self.script.unreadable.retain(|it| it.0 != file);
                self.script.unreadable.push((file.to_owned(), error));
            }
            // The word names no file, or a directory or a large program.
            Err(_) => {}
        }
        None
    }

    /// Checks whether the script will find `file` as it is now. A service writes its files in `/run` as it starts.
    pub(super) fn is_stable(&self, file: &str) -> bool {
        let path = Path::new(file);
        is_known(file)
            && !self.written.contains(path)
            && !["/run", "/var/run", "/dev", "/proc"]
                .iter()
                .any(|it| path.starts_with(it))
    }

    pub(super) fn run_file(&mut self, file: &Path, text: &str) {
        let outer = (
            std::mem::replace(&mut self.file, file.to_owned()),
            self.variables.save("BASH_SOURCE"),
        );
        self.variables.set("BASH_SOURCE", file.to_string_lossy());
        self.run(text);
        self.file = outer.0;
        self.variables.put_back(outer.1);
    }

    pub(super) fn source(&mut self, file: &str) {
        let file = self.variables.absolute(file);
        // The function libraries of init systems start nothing.
        if [
            "/init.d/functions",
            "/lsb/init-functions",
            "/init/vars.sh",
            "/rc.status",
        ]
        .iter()
        .any(|it| file.ends_with(it))
        {
            return;
        }
        let text = self
            .is_stable(&file)
            .then(|| self.text_of(Path::new(&file)));
        match text.flatten() {
            Some(text) => self.run_file(Path::new(&file), &text),
            None => self.skip_code(),
        }
    }

    /// Records the command if it starts a broker. Otherwise it reads the scripts and command lines among its words.
    pub(super) fn follow(&mut self, words: &[String]) {
        self.apart(|shell| {
            let mut previous = "";
            for (at, word) in words.iter().enumerate() {
                let rest = words.get(at + 1..).unwrap_or_default();
                if is_script_option(previous) && word.contains([' ', '$'])
                    || word.split_whitespace().any(is_start) && !is_start(word)
                {
                    shell.variables.enter_child();
                    shell
                        .variables
                        .set_arguments(rest.get(1..).unwrap_or_default());
                    return shell.run(word);
                } else if is_start(word) {
                    return shell.record(words);
                } else if is_assignment(word) {
                    shell.assign(word);
                    shell
                        .variables
                        .exported
                        .insert(split_name(word).0.to_owned());
                } else if WRITERS.contains(&base_name(word))
                    || base_name(word) == "sed"
                        && rest
                            .iter()
                            .any(|it| it.starts_with("-i") || it.ends_with('i'))
                {
                    return shell.note_writes(word, rest);
                } else {
                    shell.call(word, rest);
                }
                // `env $(cat FILE) PROGRAM`
                if OTHER_ENVIRONMENT.contains(&base_name(word))
                    || !is_known(word) && !is_assignment(word)
                {
                    shell.variables.doubt_all();
                }
                if OTHER_DIRECTORY
                    .iter()
                    .any(|it| word.split('=').next() == Some(it))
                {
                    shell.variables.doubt(CWD);
                }
                shell.is_lost |= ["xargs", "chroot"].contains(&base_name(word));
                previous = word;
            }
        });
    }

    fn note_writes(&mut self, program: &str, arguments: &[String]) {
        let path = |it: &String| PathBuf::from(self.variables.absolute(it));
        let Some((last, others)) = arguments.split_last() else {
            return;
        };
        let is_copy = ["cp", "ln", "install", "rsync", "mv"].contains(&base_name(program));
        let others = others.iter().map(|it| {
            if is_copy {
                path(last).join(base_name(it))
            } else {
                path(it)
            }
        });
        self.written.extend(others.chain([path(last)]));
    }

    fn record(&mut self, words: &[String]) {
        let mut variables = self.variables.values.clone();
        let cwd = variables
            .remove(CWD)
            .filter(|it| it != "/")
            .map(PathBuf::from);
        let Some(mut command) =
            StartCommand::parse(&self.root, &self.file, words, &variables, cwd.as_deref())
        else {
            return;
        };
        // Scripts also pass the start script's name to tools that stop a process or check for it.
        let is_config = |it: &String| {
            !is_known(it)
                || it.contains(['/', '.']) && Path::new(it).extension().is_none_or(|it| it != "pid")
        };
        let is_other_action = words.iter().any(|it| {
            [
                "--stop",
                "--status",
                "-K",
                "killproc",
                "pidofproc",
                "status",
                "status_of_proc",
            ]
            .contains(&it.as_str())
        });
        if is_other_action
            || !words
                .iter()
                .skip_while(|it| !is_start(it))
                .skip(1)
                .any(is_config)
        {
            return;
        }
        command
            .config
            .take_if(|config| self.is_lost || self.may_change(config));
        self.script.add(command);
    }

    /// Checks whether the script writes `config`, or leaves a variable uncertain that its log dirs refer to.
    fn may_change(&self, config: &Path) -> bool {
        let text = read_text(&open_under(&self.root, config)).unwrap_or_default();
        let settings = text
            .lines()
            .filter(|it| it.contains("log.dir") && !it.starts_with('#'));
        let mut names = settings
            .flat_map(|it| it.split(':').skip(1))
            .map(|it| split_name(it).0);
        names.any(|it| self.variables.get(it).is_some_and(|it| !is_known(&it)))
            || config
                .ancestors()
                .any(|it| self.written.contains(it) && (it == config || it.is_symlink()))
    }

    /// Reads `program` with its `arguments`, if it is a script other than Kafka's own tools.
    fn call(&mut self, program: &str, arguments: &[String]) {
        let named = self.variables.absolute(program);
        let path = PathBuf::from(best_guess(&named));
        let here = open_under(&self.root, &path);
        let is_tool = ["kafka-", "zookeeper-", "connect-"]
            .iter()
            .any(|it| base_name(program).starts_with(it))
            && ["kafka-run-class.sh", "kafka-run-class"]
                .iter()
                .any(|it| here.with_file_name(it).exists());
        let is_program = path.extension().is_some_and(|it| it == "sh")
            || program.contains('/')
                && here
                    .metadata()
                    .is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0);
        // `restart) $0 stop; $0 start` adds nothing, because every arm of a `case` is read.
        let is_own_action = self.variables.get("0").as_ref() == Some(&named)
            && matches!(arguments, [action] if action.chars().all(|c| c.is_alphabetic() || c == '-'));
        let text = (is_program && !is_own_action)
            .then(|| self.text_of(&path))
            .flatten();
        let Some(text) = text.filter(|it| {
            !is_tool || it.contains("kafka-server-start") && !program.contains("run-class")
        }) else {
            return;
        };
        self.apart(|shell| {
            shell.is_lost |= !shell.is_stable(&named);
            shell.variables.enter_child();
            shell.variables.set("0", path.to_string_lossy());
            shell.variables.set_arguments(arguments);
            shell.run_file(
                &path,
                if named == BITNAMI_SCRIPT {
                    BITNAMI_COMMAND
                } else {
                    &text
                },
            );
        });
    }
}

/// Checks whether the word after `option` is a command line, as in `sh -ec` and `su --command`.
pub(in crate::observe) fn is_script_option(option: &str) -> bool {
    let letters = option.strip_prefix('-').unwrap_or_default();
    option == "--command" || letters.contains('c') && letters.chars().all(|c| "celux".contains(c))
}
