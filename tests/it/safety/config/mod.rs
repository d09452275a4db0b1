//! Preflight checks the broker configuration, and its advice does no harm.

mod listeners;
mod mount_point;
mod values;
mod zookeeper;

use std::fs;

use serde_json::Value;
use test_support::host::Host;
use test_support::program::RunOutput;

const CONFIG_LINES: usize = 6;

/// Returns the demo's crashed node, which is broker and controller, with listeners on ports that are always free.
/// `lines` follow a valid configuration of [`CONFIG_LINES`] lines.
fn node_with(lines: &str) -> Host {
    let node = Host::empty();
    krescue::demo::write_crashed(node.home()).unwrap();
    let text = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:0\n\
         listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\ncontroller.listener.names=CONTROLLER\n\
         log.dirs={0}/data1,{0}/data2\n{1}\n",
        node.home().display(),
        lines.replace("{home}", node.home().to_str().unwrap())
    );
    fs::write(node.path("server.properties"), text).unwrap();
    node
}

fn preflight(node: &Host, version: &str) -> RunOutput {
    node.run(&format!("--config server.properties --kafka-version {version} preflight --structure --json"))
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
