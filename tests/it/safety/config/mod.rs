//! Preflight checks the broker configuration, and its advice does no harm.

mod mount_point;
mod values;
mod zookeeper;

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use test_support::program::{RunOutput, run};

/// The demo's crashed node, which is broker and controller, with listeners on ports that are always free.
struct Node(tempfile::TempDir);

impl Node {
    /// Appends `lines` to a valid configuration of [`Node::LINES`] lines.
    fn with(lines: &str) -> Self {
        let node = Self(tempfile::tempdir().unwrap());
        krescue::demo::write_crashed(node.0.path()).unwrap();
        let text = format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:0\n\
             listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\ncontroller.listener.names=CONTROLLER\n\
             log.dirs={0}/data1,{0}/data2\n{1}\n",
            node.0.path().display(),
            lines.replace("{home}", node.0.path().to_str().unwrap())
        );
        fs::write(node.path("server.properties"), text).unwrap();
        node
    }

    const LINES: usize = 6;

    fn path(&self, relative: &str) -> PathBuf {
        self.0.path().join(relative)
    }

    fn run(&self, words: &str) -> RunOutput {
        run(self.0.path(), &words.split(' ').collect::<Vec<_>>())
    }

    fn preflight(&self, version: &str) -> RunOutput {
        self.run(&format!("--config server.properties --kafka-version {version} preflight --structure --json"))
    }
}

/// Returns the findings about the configuration.
fn config_findings(ran: &RunOutput) -> Vec<Value> {
    let mut findings = ran.kind("finding");
    findings.retain(|line| line["rule"].as_str().unwrap().starts_with("config"));
    findings
}

fn text_of(finding: &Value) -> String {
    format!("{} {}", finding["text"].as_str().unwrap(), finding["next"].as_str().unwrap())
}
