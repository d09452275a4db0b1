//! Routine problems on real brokers: hanging transactions, tiered storage, uneven log dirs, a stuck follower and
//! commits beyond a cut.

/// Turns `scenario(Arc<Kafka>, &Path)` into one test for each Kafka release.
macro_rules! on_each_release {
    ($scenario:ident) => {
        #[test]
        fn kafka_3_9_1() {
            crate::broker_operations::in_folder("3.9.1", stringify!($scenario), $scenario);
        }

        #[test]
        fn kafka_4_4_0() {
            crate::broker_operations::in_folder("4.4.0", stringify!($scenario), $scenario);
        }
    };
}

mod balance;
mod diagnoses;
mod free_while_running;
mod groups;
mod old_index;
mod replication;
mod stuck_follower;
mod tiered;
mod transactions;

use std::fmt::Debug;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::Value;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::real_kafka::trio::RunOutput;
use test_support::terminal::{Terminal, confirm};

use crate::reference_loader::work_folder;

/// Runs `scenario` in a new folder. After a failure the folder is kept.
fn in_folder(version: &str, name: &str, scenario: fn(&Arc<Kafka>, &Path)) {
    let folder = work_folder(&format!("operations-{name}-{version}"));
    scenario(&Kafka::resolve(version), &folder);
    fs::remove_dir_all(&folder).unwrap();
}

/// Runs krescue as on the host of `broker`.
pub(crate) fn krescue(kafka: &Kafka, broker: &Broker, line: &str) -> RunOutput {
    let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
    command
        .env("XDG_STATE_HOME", broker.folder().join("state"))
        .current_dir(broker.folder())
        .args(["--config", "server.properties", "--kafka-version", &kafka.version])
        .args(line.split_whitespace())
        .stdin(Stdio::null());
    RunOutput::of(command.output().unwrap())
}

/// Opens the dashboard on the host of `broker`.
fn dashboard(kafka: &Kafka, broker: &Broker) -> Terminal {
    let config = format!("--config={}/server.properties", broker.folder().display());
    let state = format!("--state-dir={}/state/krescue", broker.folder().display());
    let words = [&config, &state, "--kafka-version", &kafka.version];
    Terminal::krescue(&words, broker.folder(), (160, 45))
}

/// Types `command` once the screen shows `state`, and waits for its plan.
fn plan_on_screen(terminal: &mut Terminal, state: &str, command: &str) {
    terminal.see(state);
    terminal.type_keys(&format!(":{command}\r"));
    terminal.see("w Enable changes");
}

/// Applies the plan on screen, waits for `result`, and quits.
fn apply_on_screen(mut terminal: Terminal, result: &str) {
    confirm(&mut terminal);
    terminal.see(result);
    terminal.type_keys("\x03");
    assert!(terminal.end());
}

/// Returns the JSON lines of one kind.
pub(crate) fn lines<'a>(ran: &'a RunOutput, kind: &str) -> Vec<&'a Value> {
    ran.lines.iter().filter(|line| line["kind"] == kind).collect()
}

/// Asks until the answer is the expected one, and returns it.
#[track_caller]
pub(crate) fn eventually<T: Debug>(mut ask: impl FnMut() -> T, is_expected: impl Fn(&T) -> bool) -> T {
    let start = Instant::now();
    loop {
        let answer = ask();
        if is_expected(&answer) {
            return answer;
        }
        assert!(start.elapsed() < STARTUP_TIMEOUT, "still {answer:?}");
        std::thread::sleep(Duration::from_millis(500));
    }
}

/// Runs a shell `line` with one of Kafka's own tools in `folder`, and returns its output.
fn kafka_tool(kafka: &Kafka, folder: &Path, line: &str) -> String {
    let (script, class) = if line.contains("kafka-transactions.sh") {
        ("kafka-transactions.sh", "TransactionsCommand")
    } else if line.contains("kafka-configs.sh") {
        ("kafka-configs.sh", "ConfigCommand")
    } else {
        ("kafka-reassign-partitions.sh", "reassign.ReassignPartitionsCommand")
    };
    let is_in_core = class == "ConfigCommand" && kafka.version.starts_with("3.");
    let package = if is_in_core { "kafka.admin" } else { "org.apache.kafka.tools" };
    let java = kafka.java("256m", &format!("{package}.{class}"));
    let mut shell = Command::new("bash");
    shell
        .current_dir(folder)
        .arg("-c")
        .arg(format!(r#"java=("$@"); {script}() {{ "${{java[@]}}" "$@"; }}; {line}"#))
        .arg("bash")
        .arg(java.get_program())
        .args(java.get_args());
    String::from_utf8(run(&mut shell, line).stdout).unwrap()
}

/// Returns the directory of `partition`, in whichever log dir it is.
fn partition_dir(broker: &Broker, partition: &str) -> PathBuf {
    let dirs = ["data1", "data2"].map(|dir| broker.folder().join(dir).join(partition));
    dirs.into_iter().find(|dir| dir.is_dir()).unwrap()
}

/// Returns the base offsets of a partition's segments.
fn base_offsets(broker: &Broker, partition: &str) -> Vec<i64> {
    let files = fs::read_dir(partition_dir(broker, partition)).unwrap();
    let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
    let mut offsets: Vec<i64> = names.filter_map(|name| name.strip_suffix(".log")?.parse().ok()).collect();
    offsets.sort_unstable();
    offsets
}
