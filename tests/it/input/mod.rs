//! Files and arguments as operators have them give the same result as clean ones.

mod arguments;
mod fuzz;
mod hosts;
mod layouts;
mod limits;
mod log_layouts;
mod mm2;
mod odd_logs;
mod odd_names;
mod properties;
mod running_log;
mod secrets;
pub(crate) mod server_log;
mod topic_config;
mod users_text;
mod watch;

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::{Child, Stdio};

use test_support::host::Host;
use test_support::program::{RunOutput, program, run_output};

/// Returns the crashed demo broker, without its metadata log.
fn crashed_broker() -> Host {
    let broker = Host::demo(|home| krescue::demo::write_crashed(home).unwrap());
    fs::remove_dir_all(broker.path("data1/__cluster_metadata-0")).unwrap();
    broker.set_ports(0, 0);
    broker.with_options("--config server.properties --kafka-version 4.4.0 --now 1796041076517")
}

/// Starts the program and writes `input` to it. Its standard input stays open.
fn with_open_pipe(home: &Path, words: &[&str], input: &[u8]) -> Child {
    let mut command = program(home);
    command.args(words).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    // The program may refuse the input before it has read all of it.
    let _ = child.stdin.as_mut().unwrap().write_all(input);
    child
}

pub(crate) fn piped(home: &Path, words: &[&str], input: &[u8]) -> RunOutput {
    run_output(with_open_pipe(home, words, input).wait_with_output().unwrap())
}
