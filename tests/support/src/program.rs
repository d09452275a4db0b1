//! Runs the krescue binary on the test's own host.

use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;

use super::terminal::Terminal;
use super::test_host;
use crate::BINARY;

/// The output and the exit code of a run.
#[derive(Debug)]
pub struct RunOutput {
    pub exit: i32,
    pub out: String,
    pub err: String,
}

impl RunOutput {
    /// Returns the JSON lines.
    pub fn lines(&self) -> Vec<Value> {
        self.out
            .lines()
            .map(|line| serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}")))
            .collect()
    }

    /// Returns the JSON lines of one kind.
    pub fn kind(&self, kind: &str) -> Vec<Value> {
        self.lines().into_iter().filter(|line| line["kind"] == kind).collect()
    }

    /// Returns the last JSON line, which is the summary.
    pub fn summary(&self) -> Value {
        let last = self.lines().pop().unwrap_or_default();
        assert_eq!(last["kind"], "summary", "{self:?}");
        assert_eq!(last["exit"], self.exit, "{self:?}");
        last
    }

    /// Returns the codes of all findings, sorted, each once.
    pub fn codes(&self) -> Vec<String> {
        let mut codes: Vec<String> =
            self.kind("finding").iter().map(|line| line["code"].as_str().unwrap().to_owned()).collect();
        codes.sort();
        codes.dedup();
        codes
    }

    /// Returns the first finding with a code.
    pub fn finding(&self, code: &str) -> Value {
        self.kind("finding")
            .into_iter()
            .find(|line| line["code"] == code)
            .unwrap_or_else(|| panic!("no {code} in {}", self.out))
    }

    /// Fails unless the exit is `exit`.
    #[track_caller]
    pub fn exits(self, exit: i32) -> Self {
        let out: String = self.out.chars().take(6000).collect();
        assert_eq!(self.exit, exit, "{out}\n{}", self.err);
        self
    }
}

/// Returns the program with a state dir in `home` and nothing of the caller's environment.
pub fn program(home: &Path) -> Command {
    test_host::command(BINARY, home)
}

/// Starts the program in a pseudo-terminal. Its temporary files are in `home` too.
pub fn open_terminal(words: &[&str], home: &Path, size: (u16, u16)) -> Terminal {
    Terminal::open(test_host::for_terminal(program(home).args(words).env("TMPDIR", home)), size)
}

/// Runs the program in `home`.
pub fn run(home: &Path, arguments: &[&str]) -> RunOutput {
    let output = program(home).args(arguments).output().unwrap();
    run_output(output)
}

/// Runs a command line in `home`. It is split at each space.
pub fn run_line(home: &Path, line: &str) -> RunOutput {
    run(home, &line.split(' ').collect::<Vec<_>>())
}

/// Converts the output of a finished process, without the heartbeat, which depends on the load of the machine.
pub fn run_output(output: Output) -> RunOutput {
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    RunOutput {
        exit: output.status.code().unwrap_or(-1),
        out: text(output.stdout),
        err: text(output.stderr).split_inclusive('\n').filter(|line| !line.starts_with("Working for ")).collect(),
    }
}

/// Returns the hash of the plan that a run made.
pub fn plan_of(ran: &RunOutput) -> String {
    ran.summary()["plan"].as_str().unwrap().to_owned()
}

/// Returns the JSON line of a partition.
pub fn partition_of(ran: &RunOutput, name: &str) -> Value {
    ran.kind("partition").into_iter().find(|line| line["dir_name"] == name).unwrap()
}

/// Returns the verdict and the reason of each segment.
pub fn verdicts(ran: &RunOutput) -> Vec<String> {
    let verdict = |line: &Value| ["verdict", "reason"].map(|key| line[key].as_str().unwrap()).join(" ");
    ran.kind("segment").iter().map(verdict).collect()
}
