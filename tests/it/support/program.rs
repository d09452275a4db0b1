//! Runs the krescue binary without a terminal, in a clean environment.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

/// Keeps `watch --log` from finding a broker on this host, such as the stand-in of a test that runs at the same time.
pub(crate) const NO_BROKER: &str = "--config=none";

/// The output and the exit code of a run.
#[derive(Debug)]
pub(crate) struct RunOutput {
    pub(crate) exit: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl RunOutput {
    /// Returns the JSON lines.
    pub(crate) fn lines(&self) -> Vec<Value> {
        self.out
            .lines()
            .map(|line| serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}")))
            .collect()
    }

    /// Returns the JSON lines of one kind.
    pub(crate) fn kind(&self, kind: &str) -> Vec<Value> {
        self.lines().into_iter().filter(|line| line["kind"] == kind).collect()
    }

    /// Returns the last JSON line, which is the summary.
    pub(crate) fn summary(&self) -> Value {
        let last = self.lines().pop().unwrap_or_default();
        assert_eq!(last["kind"], "summary", "{self:?}");
        assert_eq!(last["exit"], self.exit, "{self:?}");
        last
    }

    /// Returns the codes of all findings, sorted, each once.
    pub(crate) fn codes(&self) -> Vec<String> {
        let mut codes: Vec<String> =
            self.kind("finding").iter().map(|line| line["code"].as_str().unwrap().to_owned()).collect();
        codes.sort();
        codes.dedup();
        codes
    }

    /// Returns the first finding with a code.
    pub(crate) fn finding(&self, code: &str) -> Value {
        self.kind("finding")
            .into_iter()
            .find(|line| line["code"] == code)
            .unwrap_or_else(|| panic!("no {code} in {}", self.out))
    }

    /// Fails unless the exit is `exit`.
    #[track_caller]
    pub(crate) fn exits(self, exit: i32) -> Self {
        let out: String = self.out.chars().take(6000).collect();
        assert_eq!(self.exit, exit, "{out}\n{}", self.err);
        self
    }
}

/// Returns the program with a state dir in `home` and nothing of the caller's environment.
pub(crate) fn program(home: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
    command
        .env_clear()
        .env("HOME", home)
        .env("XDG_STATE_HOME", home.join("state"))
        .env("PATH", "/usr/bin:/bin")
        .current_dir(home)
        .stdin(Stdio::null());
    command
}

/// Copies the program to `path`, for a user who cannot enter the build directory.
///
/// `cp` writes the copy. If this process did, a child of another test could inherit the open file, and running the copy
/// would fail with "Text file busy".
pub(crate) fn copy_program(path: &Path) {
    let mut copy = Command::new("cp");
    copy.arg(env!("CARGO_BIN_EXE_krescue")).arg(path);
    assert!(copy.status().unwrap().success());
}

/// Runs the program in `home`.
pub(crate) fn run(home: &Path, arguments: &[&str]) -> RunOutput {
    let output = program(home).args(arguments).output().unwrap();
    run_output(output)
}

/// Converts the output of a finished process, without the heartbeat, which depends on the load of the machine.
pub(crate) fn run_output(output: Output) -> RunOutput {
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    RunOutput {
        exit: output.status.code().unwrap_or(-1),
        out: text(output.stdout),
        err: text(output.stderr).split_inclusive('\n').filter(|line| !line.starts_with("Working for ")).collect(),
    }
}
