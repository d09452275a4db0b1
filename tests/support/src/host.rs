//! A broker's host in a temporary folder, and krescue on it.

use std::fs;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::process::Command;

use krescue::demo::DemoTree;

use super::fixture::Tree;
use super::program::{RunOutput, open_terminal, program, run_output};
use super::terminal::Terminal;

/// A command line: a list of words, or a text that is split at its spaces.
pub trait Words {
    fn words(&self) -> Vec<&str>;
}

impl Words for str {
    fn words(&self) -> Vec<&str> {
        self.split_whitespace().collect()
    }
}

impl Words for String {
    fn words(&self) -> Vec<&str> {
        self.as_str().words()
    }
}

impl Words for [&str] {
    fn words(&self) -> Vec<&str> {
        self.to_vec()
    }
}

impl<const N: usize> Words for [&str; N] {
    fn words(&self) -> Vec<&str> {
        self.to_vec()
    }
}

impl Words for Vec<&str> {
    fn words(&self) -> Vec<&str> {
        self.clone()
    }
}

/// A [`Tree`] that is krescue's home and working directory, with the options that every command gets.
#[derive(Debug)]
pub struct Host {
    tree: Tree,
    options: Vec<String>,
    /// The log dirs of a demo broker. Other hosts have none listed.
    pub log_dirs: Vec<PathBuf>,
}

impl Deref for Host {
    type Target = Tree;

    fn deref(&self) -> &Tree {
        &self.tree
    }
}

impl Host {
    /// Returns a host without files and options.
    pub fn empty() -> Self {
        Self::of(Tree::empty_in(tempfile::tempdir().unwrap()))
    }

    /// Returns a host with the files of `tree`, without options.
    pub fn of(tree: Tree) -> Self {
        Self { tree, options: Vec::new(), log_dirs: Vec::new() }
    }

    /// Returns a host with the demo broker that `write` unpacks. The options name its configuration and Kafka version.
    pub fn demo(write: impl FnOnce(&Path) -> DemoTree) -> Self {
        let mut host = Self::empty();
        let broker = write(host.home());
        host.log_dirs = broker.log_dirs;
        host.with_options(&format!("--config server.properties --kafka-version {}", broker.kafka_version))
    }

    /// Replaces the options that every command gets.
    pub fn with_options(self, options: &(impl Words + ?Sized)) -> Self {
        Self { options: options.words().into_iter().map(str::to_owned).collect(), ..self }
    }

    /// Returns the host's options, followed by `command`.
    pub fn arguments<'a>(&'a self, command: &'a (impl Words + ?Sized)) -> Vec<&'a str> {
        self.options.iter().map(String::as_str).chain(command.words()).collect()
    }

    /// Returns krescue with the host's options and `command`.
    pub fn command(&self, command: &(impl Words + ?Sized)) -> Command {
        let mut program = program(self.home());
        program.args(self.arguments(command));
        program
    }

    /// Runs a command to its end.
    pub fn run(&self, command: &(impl Words + ?Sized)) -> RunOutput {
        run_output(self.command(command).output().unwrap())
    }

    /// Starts a command in a pseudo-terminal.
    pub fn open_terminal(&self, command: &(impl Words + ?Sized), size: (u16, u16)) -> Terminal {
        open_terminal(&self.arguments(command), self.home(), size)
    }

    /// Returns the dir of a partition of the demo broker.
    pub fn partition(&self, name: &str) -> PathBuf {
        self.log_dirs.iter().map(|dir| dir.join(name)).find(|dir| dir.exists()).unwrap()
    }

    /// Returns the text of `server.properties`.
    pub fn config(&self) -> String {
        fs::read_to_string(self.path("server.properties")).unwrap()
    }

    /// Moves the demo broker's listeners off Kafka's default ports, so that no command reaches a broker of this machine.
    pub fn set_ports(&self, broker: u16, controller: u16) {
        let config = self.config().replace(":9092", &format!(":{broker}")).replace(":9093", &format!(":{controller}"));
        self.write("server.properties", config);
    }
}
