//! Runs the `kafka-storage.sh format` line that `preflight` prints for a new disk with Kafka's own tool.

use std::fs;
use std::path::Path;
use std::process::Command;

use test_support::real_kafka::broker::{STARTUP_TIMEOUT, free_ports};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::krescue::Answer;
use test_support::real_kafka::process::Process;

use crate::reference_loader::work_folder;

const PLAIN_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
const DASH_ID: &str = "-kU3OEVBNTcwNTJENDM2Qg";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Node {
    StaticController,
    DynamicController,
    BrokerOfDynamicQuorum,
}

#[test]
fn the_printed_format_command_works_3_9_1() {
    each_node("3.9.1");
}

#[test]
fn the_printed_format_command_works_4_4_0() {
    each_node("4.4.0");
}

fn each_node(version: &str) {
    let kafka = Kafka::resolve(version);
    let folder = work_folder(&format!("formatting-{version}"));
    for node in [Node::StaticController, Node::DynamicController, Node::BrokerOfDynamicQuorum] {
        for id in [PLAIN_ID, DASH_ID] {
            let home = folder.join(format!("{node:?} {id}"));
            add_disk(&kafka, &home, node, id);
            if node == Node::DynamicController && id == DASH_ID {
                let mut command = kafka.attached("512m", "kafka.Kafka");
                let mut broker = Process::spawn(command.arg(home.join("server.properties")), &home.join("log"));
                broker.wait_for("Kafka Server started", STARTUP_TIMEOUT);
            }
        }
    }
    fs::remove_dir_all(&folder).unwrap();
}

/// Formats a node with one log dir, configures a second one, and formats that as krescue says.
fn add_disk(kafka: &Kafka, home: &Path, node: Node, id: &str) {
    let ports = free_ports(2);
    let [client, controller] = [ports[0], ports[1]].map(|port| format!("127.0.0.1:{port}"));
    let both = format!("process.roles=broker,controller\nlisteners=PLAINTEXT://{client},CONTROLLER://{controller}");
    let dynamic = format!("controller.quorum.bootstrap.servers={controller}");
    let settings = match node {
        Node::StaticController => format!("{both}\ncontroller.quorum.voters=1@{controller}"),
        Node::DynamicController => format!("{both}\n{dynamic}"),
        Node::BrokerOfDynamicQuorum => {
            format!("process.roles=broker\nlisteners=PLAINTEXT://{client}\n{dynamic}")
        }
    };
    let config = home.join("server.properties");
    let configure = |log_dirs: &[&str]| {
        let log_dirs: Vec<String> = log_dirs.iter().map(|dir| home.join(dir).display().to_string()).collect();
        let text = format!(
            "node.id=1\n{settings}\ncontroller.listener.names=CONTROLLER\n\
             log.cleaner.dedupe.buffer.size=4194304\nlog.dirs={}\n",
            log_dirs.join(",")
        );
        fs::write(&config, text).unwrap();
    };
    fs::create_dir_all(home).unwrap();
    configure(&["data1"]);
    let mut first = kafka.program("kafka.tools.StorageTool");
    first.args(["format", &format!("--cluster-id={id}"), "-c"]).arg(&config);
    first.args((node == Node::DynamicController).then_some("--standalone")).run("formatting the first disk");
    let first_meta = fs::read(home.join("data1/meta.properties")).unwrap();

    configure(&["data1", "data2"]);
    let mut preflight = Command::new(env!("CARGO_BIN_EXE_krescue"));
    preflight.args(["preflight", "--json", "--kafka-version", &kafka.version, "--config"]).arg(&config);
    let answer = Answer::new(&preflight.env("XDG_STATE_HOME", home).output().unwrap());
    let printed = answer.lines.iter().find_map(|line| line["next"].as_str()?.split_once("kafka-storage.sh "));
    let (_, printed) = printed.unwrap_or_else(|| panic!("{}", answer.text));
    let mut second = kafka.program("kafka.tools.StorageTool");
    second.args(shlex::split(printed).unwrap()).run(printed);

    let meta = fs::read_to_string(home.join("data2/meta.properties")).unwrap();
    assert!(meta.contains(&format!("cluster.id={id}\n")), "{printed}: {meta}");
    assert_eq!(fs::read(home.join("data1/meta.properties")).unwrap(), first_meta);
    eprintln!("{}, {node:?}: {printed}", kafka.version);
}
