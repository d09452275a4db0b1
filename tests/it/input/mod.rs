//! Files and arguments as operators have them give the same result as clean ones.

mod arguments;
mod fuzz;
mod hosts;
mod layouts;
mod limits;
mod log_layouts;
mod mm2;
mod odd_names;
mod properties;
mod running_log;
pub(crate) mod server_log;
mod topic_config;
mod users_text;
mod watch;

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::{Child, Stdio};

use test_support::program::{RunOutput, program, run, run_output};

/// The crashed demo broker, without its metadata log.
struct Broker(tempfile::TempDir);

impl Broker {
    const OPTIONS: [&str; 6] = ["--config", "server.properties", "--kafka-version", "4.4.0", "--now", "1796041076517"];

    fn new() -> Self {
        let broker = Self(tempfile::tempdir().unwrap());
        krescue::demo::write_crashed(broker.home()).unwrap();
        fs::remove_dir_all(broker.home().join("data1/__cluster_metadata-0")).unwrap();
        // No command is to reach a broker that runs on this machine.
        broker.write("server.properties", broker.config().replace(":9092", ":0").replace(":9093", ":0"));
        broker
    }

    fn home(&self) -> &Path {
        self.0.path()
    }

    fn config(&self) -> String {
        fs::read_to_string(self.home().join("server.properties")).unwrap()
    }

    fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        fs::write(self.home().join(name), bytes).unwrap();
    }

    fn run(&self, words: &[&str]) -> RunOutput {
        run(self.home(), &[&Self::OPTIONS[..], words].concat())
    }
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
