//! Runs the commands of a runbook in a shell, one at a time and in the order of the page, and checks their output.

use std::collections::VecDeque;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use krescue::demo::DemoTree;
use test_support::examples::{check_output, examples, runbook_path};
use test_support::program::{RunOutput, run_output};
use test_support::{BINARY, test_host};

/// Local stand-ins for the tools that reach other hosts. A pod and its logs are files in the working directory.
const REMOTE_TOOLS: &str = r#"
kubectl() { if [ "$1" = get ]; then cat pod.json; elif [ "$2" = -p ]; then cat previous.log; else cat server.log; fi; }
ssh() { shift; "$@"; }
ansible() { printf 'kafka-1 | CHANGED | rc=0 | (stdout) '; $5; }
"#;

pub(super) struct Runbook {
    name: &'static str,
    home: PathBuf,
    /// For each command of the page, whether the page shows its output.
    shows_output: Vec<bool>,
    /// The paths in this test, each with the path that the page has for it.
    paths: Vec<(String, String)>,
    remaining: VecDeque<String>,
    /// Shell code that runs before each command.
    prelude: String,
    /// The hash of the latest plan, which stands for `HASH`.
    plan: String,
}

impl Runbook {
    /// Reads `docs/runbooks/NAME.md`. Its commands run in `home`.
    pub(super) fn open(name: &'static str, home: &Path) -> Self {
        let page = fs::read_to_string(runbook_path(name)).unwrap();
        let commands = examples(&page);
        Self {
            name,
            home: home.to_owned(),
            shows_output: commands.iter().map(|example| !example.output.is_empty()).collect(),
            paths: Vec::new(),
            remaining: commands.iter().map(|example| example.command.to_owned()).collect(),
            prelude: REMOTE_TOOLS.to_owned(),
            plan: String::new(),
        }
    }

    /// Makes the commands find this broker, as they would on its host.
    pub(super) fn on_host_of(mut self, broker: &DemoTree) -> Self {
        self.export("KRESCUE_CONFIG", broker.config.to_str().unwrap());
        self.export("KRESCUE_KAFKA_VERSION", &broker.kafka_version.to_string());
        self
    }

    pub(super) fn export(&mut self, name: &str, value: &str) {
        writeln!(self.prelude, "export {name}='{value}'").unwrap();
    }

    /// Replaces an example value, such as a path, in the remaining commands.
    pub(super) fn replace(&mut self, example: &str, value: &str) {
        if value.starts_with('/') {
            self.paths.push((value.to_owned(), example.to_owned()));
        }
        for command in &mut self.remaining {
            *command = command.replace(example, value);
        }
    }

    /// Runs the next command with `--json`. It must contain `part`. If the page shows its output, it also runs as text.
    #[track_caller]
    pub(super) fn json(&mut self, part: &str) -> RunOutput {
        let command = self.take(part);
        if self.shows_output[self.index()] {
            assert!(!command.contains("--apply"), "an apply runs only once: use `text` for {command}");
            self.run_and_compare(&command);
        }
        let ran = self.shell(&format!("{command} --json"));
        if let Some(plan) = ran.lines().last().and_then(|line| line["plan"].as_str()) {
            plan.clone_into(&mut self.plan);
        }
        ran
    }

    /// Runs the next command as it is written. It must contain `part`.
    #[track_caller]
    pub(super) fn text(&mut self, part: &str) -> RunOutput {
        let command = self.take(part);
        self.run_and_compare(&command)
    }

    /// Returns the index of the command that was taken last.
    fn index(&self) -> usize {
        self.shows_output.len() - self.remaining.len() - 1
    }

    #[track_caller]
    fn run_and_compare(&self, command: &str) -> RunOutput {
        let ran = self.shell(command);
        let mut printed = format!("{}{}", ran.out, ran.err);
        for (path, example) in &self.paths {
            printed = printed.replace(path, example);
        }
        let home = self.home.to_str().unwrap();
        let printed = printed.replace(&format!("{home}/state/"), "/var/lib/").replace(home, "");
        check_output(self.name, self.index(), &printed);
        ran
    }

    /// Skips the next command, which needs a running broker: a test in `tests/broker` runs it.
    #[track_caller]
    pub(super) fn leave_to_broker_tests(&mut self, part: &str) {
        self.take(part);
    }

    /// Skips the commands before the first that contains `part`. Another test runs them.
    #[track_caller]
    pub(super) fn skip_to(&mut self, part: &str) {
        let first = self.remaining.iter().position(|command| command.contains(part));
        self.remaining.drain(..first.unwrap());
    }

    /// Fails if the page has a command that the test did not reach.
    #[track_caller]
    pub(super) fn finish(self) {
        assert!(self.remaining.is_empty(), "not run: {:?}", self.remaining);
    }

    /// Fails unless the test has run every command before the one that contains `part`.
    #[track_caller]
    pub(super) fn finish_before(mut self, part: &str) {
        self.take(part);
    }

    /// Returns the next command with the latest hash, and with a yes to its question.
    #[track_caller]
    fn take(&mut self, part: &str) -> String {
        loop {
            let command = self.remaining.pop_front().unwrap();
            if !command.starts_with("export ") {
                assert!(command.contains(part), "expected {part}, found {command}");
                let yes = if command.ends_with("--apply") { " --yes-to-all" } else { "" };
                return command.replace("HASH", &self.plan) + yes;
            }
            writeln!(self.prelude, "{command}").unwrap();
        }
    }

    pub(super) fn shell(&self, command: &str) -> RunOutput {
        let bin = Path::new(BINARY).parent().unwrap();
        let output = test_host::command("sh", &self.home)
            .args(["-c", &format!("{}{command}", self.prelude)])
            .env("LANG", "C.UTF-8")
            .env("PATH", format!("{}:/usr/bin:/bin", bin.display()))
            .output();
        run_output(output.unwrap())
    }
}
