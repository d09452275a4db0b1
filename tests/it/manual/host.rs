//! The demo's broker, as the host of an operator who follows the manual.

use std::path::{Path, PathBuf};

use krescue::demo::{DemoTree, write_broker};
use tempfile::TempDir;
use test_support::program::{RunOutput, run};

pub(super) struct Host {
    home: TempDir,
    pub(super) broker: DemoTree,
}

impl Host {
    pub(super) fn crashed() -> Self {
        let home = tempfile::tempdir().unwrap();
        let broker = write_broker(home.path()).unwrap();
        Self { home, broker }
    }

    /// Returns the crashed broker with the only replica of its corrupt partition.
    pub(super) fn with_only_copy() -> Self {
        let home = tempfile::tempdir().unwrap();
        let broker = test_support::demo::write_only_copy(home.path());
        Self { home, broker }
    }

    /// Returns the broker after a recovery that has lost nothing.
    pub(super) fn recovered() -> Self {
        let host = Self::crashed();
        host.run("recover --decide payments-1=salvage --apply --yes-to-all").exits(0);
        host
    }

    pub(super) fn home(&self) -> &Path {
        self.home.path()
    }

    /// Returns the arguments that run `line` on this broker.
    pub(super) fn arguments(&self, line: &str) -> Vec<String> {
        let version = self.broker.kafka_version;
        let line = format!("--config server.properties --kafka-version {version} {line}");
        line.split(' ').map(str::to_owned).collect()
    }

    pub(super) fn run(&self, line: &str) -> RunOutput {
        let arguments = self.arguments(line);
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        run(self.home(), &arguments)
    }

    pub(super) fn partition(&self, name: &str) -> PathBuf {
        let mut dirs = self.broker.log_dirs.iter().map(|dir| dir.join(name));
        dirs.find(|dir| dir.exists()).unwrap()
    }
}
