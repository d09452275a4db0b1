//! Runs krescue on a node, and kills its job at a chosen change.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;
use test_support::real_kafka::krescue::{Answer, binary};
use test_support::real_kafka::preload;

use super::seeded::partition_dir;

const APPLY: [&str; 3] = ["--apply", "--yes-to-all", "--json"];

#[derive(Debug, Clone)]
pub(super) struct Tool<'a> {
    /// Holds `server.properties`, `data1` and `data2`.
    pub(super) node: &'a Path,
    pub(super) version: &'a str,
    pub(super) state: PathBuf,
}

/// What a job did.
#[derive(Debug)]
pub(super) struct Job {
    /// The call and the path of each change. The last change of a killed job did not happen, or only in part.
    pub(super) changes: Vec<String>,
    pub(super) was_killed: bool,
}

impl Tool<'_> {
    /// Returns the command that compacts all of `partition`.
    pub(super) fn select(&self, partition: &str) -> Vec<String> {
        let dir = partition_dir(self.node, partition);
        let dir = dir.parent().unwrap().to_str().unwrap();
        ["cleanup", "--select", &format!("compact:{partition}"), "--on", dir].map(str::to_owned).to_vec()
    }

    /// Returns the command that compacts partitions in the log dir `dir` until `size` is free.
    pub(super) fn free(&self, size: &str, dir: &str) -> Vec<String> {
        let dir = self.node.join(dir).display().to_string();
        ["cleanup", "--free", size, "--on", &dir, "--also", "compaction", "--lossless"].map(str::to_owned).to_vec()
    }

    /// Applies a command, which must succeed.
    pub(super) fn apply(&self, words: &[String]) {
        self.apply_until(words, self.node, usize::MAX);
    }

    /// Applies the command of a killed job again. krescue refuses it if that job has left nothing to free.
    pub(super) fn repeat(&self, words: &[String]) {
        let answer = Answer::new(&self.command().args(words).args(APPLY).output().unwrap());
        let has_nothing_to_do = answer.exit == 4 && answer.text.contains("too few overwritten records");
        assert!(
            matches!(answer.exit, 0 | 3) || has_nothing_to_do,
            "{words:?}: exit {}\n{}",
            answer.exit,
            answer.tail()
        );
    }

    /// Applies a command, and kills its job at change number `change` below the folder `below`, if there are as many.
    pub(super) fn apply_until(&self, words: &[String], below: &Path, change: usize) -> Job {
        let log = self.state.with_extension("changes");
        fs::write(&log, "").unwrap();
        let mut command = self.command();
        command.env("LD_PRELOAD", preload::library("kill-switch", include_str!("kill_switch.rs")));
        command.env("KILL_SWITCH_BELOW", below).env("KILL_SWITCH_LOG", &log).env("KILL_SWITCH_AT", change.to_string());
        let answer = Answer::new(&command.args(words).args(APPLY).output().unwrap());
        let changes: Vec<_> = fs::read_to_string(log).unwrap().lines().map(str::to_owned).collect();
        let was_killed = changes.len() == change;
        // Exit code 3 says that less was freed than was asked for.
        let is_done = matches!(answer.exit, 0 | 3);
        assert_ne!(is_done, was_killed, "{words:?}, killed: {was_killed}, exit {}\n{}", answer.exit, answer.tail());
        Job { changes, was_killed }
    }

    /// Applies the `next_command` of a summary, which has its own global options.
    pub(super) fn follow(summary: &Value) {
        let words: Option<Vec<String>> = serde_json::from_value(summary["next_command"].clone()).unwrap();
        let words = words.unwrap_or_else(|| panic!("the next step has no command: {summary}"));
        let flags = APPLY.iter().filter(|flag| !words.iter().any(|word| word == **flag));
        let is_confirmed = words.iter().any(|word| word == "--yes");
        let flags = flags.filter(|flag| !is_confirmed || **flag != "--yes-to-all");
        let answer = Answer::new(&Command::new(binary()).args(&words).args(flags).output().unwrap());
        assert!(matches!(answer.exit, 0 | 3), "{words:?}: exit {}\n{}", answer.exit, answer.tail());
    }

    /// Returns the summary of `preflight`.
    pub(super) fn preflight(&self) -> Value {
        self.inspect("preflight").lines.pop().unwrap()
    }

    /// Returns what `verify` and `preflight` object to: findings that are not routine, losses, and a forbidden start.
    pub(super) fn objections(&self) -> BTreeSet<String> {
        let mut objections = BTreeSet::new();
        for command in ["verify", "preflight"] {
            for line in self.inspect(command).lines {
                if line["kind"] == "finding" && line["severity"] != "routine" {
                    objections
                        .insert(format!("{command}: {} {} {}", line["severity"], line["code"], line["partition"]));
                }
                if line["verdict"] == "do_not_start" {
                    objections.insert(format!("{command}: do not start"));
                }
                for entry in line["loss_account"]["entries"].as_array().into_iter().flatten() {
                    objections.insert(format!("{command}: loss {} {}", entry["cause"], entry["partition"]));
                }
            }
        }
        objections
    }

    fn inspect(&self, command: &str) -> Answer {
        let answer = Answer::new(&self.command().args([command, "--json"]).output().unwrap());
        let has_summary = answer.lines.last().is_some_and(|line| line["kind"] == "summary");
        assert!(has_summary && matches!(answer.exit, 0 | 3), "{command}: exit {}\n{}", answer.exit, answer.tail());
        answer
    }

    fn command(&self) -> Command {
        let mut command = Command::new(binary());
        command.env_remove("XDG_STATE_HOME").stdin(Stdio::null());
        command.arg("--config").arg(self.node.join("server.properties"));
        command.args(["--kafka-version", self.version, "--state-dir"]).arg(&self.state);
        command
    }
}
