//! Kafka's quickstart raises no alarm while it starts, runs, stops and is stopped. krescue gets no option.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::{Kafka, run, target};
use test_support::real_kafka::krescue::Answer;
use test_support::real_kafka::process::Process;
use test_support::shipped::shipped;

const LOG_DIR: &str = "/tmp/kraft-combined-logs";

#[test]
fn kafka_3_9_1() {
    quickstart("3.9.1", (3, 9), "config/kraft/reconfig-server.properties");
}

#[test]
fn kafka_4_4_0() {
    quickstart("4.4.0", (4, 4), "config/server.properties");
}

fn quickstart(version: &str, (major, minor): (u8, u8), config: &str) {
    let kafka = Kafka::resolve(version);
    if !isolation::is_inside() {
        let thread = std::thread::current();
        let output = run(&mut isolation::test_command(thread.name().unwrap()), "the quickstart");
        return assert!(String::from_utf8_lossy(&output.stdout).contains("1 passed"));
    }
    let home = target().join(format!("kafka/quickstart-{version}"));
    let _ = fs::remove_dir_all(&home);
    let unpacked = home.join(format!("kafka_2.13-{version}"));
    for dir in ["libs", "logs", "config/kraft", "../data", LOG_DIR] {
        fs::create_dir_all(unpacked.join(dir)).unwrap();
    }
    fs::write(unpacked.join(format!("libs/kafka_2.13-{version}.jar")), "").unwrap();
    for (file, settings) in shipped(major, minor) {
        fs::write(unpacked.join(file), settings).unwrap();
    }
    run(Command::new("mount").arg("--bind").arg(home.join("data")).arg(LOG_DIR), "mounting");
    let mut format = kafka.java("256m", "kafka.tools.StorageTool");
    format.args(["format", "--standalone", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", config]);
    run(format.current_dir(&unpacked), "formatting");

    let check = |command: &str| {
        let answer = krescue(&home, command);
        assert_eq!(answer.exit, 0, "{command}: {}", answer.tail());
        let first = &answer.lines[0];
        assert_eq!(first["config"], unpacked.join(config).to_str().unwrap());
        assert_eq!(first["kafka_version"], version);
        answer.lines.last().unwrap().clone()
    };
    assert_eq!(check("preflight")["verdict"], "safe_to_start");
    for _ in ["first startup", "restart"] {
        let mut command = kafka.attached("1g", "kafka.Kafka");
        let log = unpacked.join("logs/server.log");
        let mut broker = Process::spawn(command.arg(config).current_dir(&unpacked), &log);
        let deadline = std::time::Instant::now() + STARTUP_TIMEOUT;
        while !broker.output().contains("Kafka Server started") {
            assert!(std::time::Instant::now() < deadline && !broker.has_ended(), "{}", broker.output());
            check("status");
        }
        assert_eq!(check("status")["broker"], "running");
        kill(Pid::from_raw(broker.id().try_into().unwrap()), Signal::SIGTERM).unwrap();
        while !broker.has_ended() {
            assert!(std::time::Instant::now() < deadline, "{}", broker.output());
            check("status");
        }
        assert_eq!(check("status")["broker"], "down");
        assert_eq!(check("preflight")["verdict"], "safe_to_start");
    }
    fs::remove_dir_all(home).unwrap();
}

fn krescue(home: &Path, command: &str) -> Answer {
    let mut krescue = Command::new(env!("CARGO_BIN_EXE_krescue"));
    krescue.args([command, "--json"]).env_clear().env("XDG_STATE_HOME", home.join("state"));
    Answer::new(&krescue.current_dir(home).stdin(Stdio::null()).output().unwrap())
}
