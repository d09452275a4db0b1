//! The verdicts on two brokers and on a dynamic quorum of three dedicated controllers.

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;

use serde_json::{Value, json};
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, ClusterMember};
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::krescue::{Answer, binary};
use test_support::real_kafka::trio::end_of_files;
use test_support::terminal::{Terminal, confirm};

/// Starts the controllers 1 to 3 and the brokers 4 and 5.
fn start_cluster(kafka: &Arc<Kafka>, home: &Path) -> Vec<Broker> {
    let members = ClusterMember::of_cluster(5);
    let address = |member: &ClusterMember| format!("127.0.0.1:{}", member.ports().1);
    let servers: Vec<_> = members[..3].iter().map(address).collect();
    let voters: Vec<_> = (1..).zip(&servers).map(|(id, at)| format!("{id}@{at}:ZGlyZWN0b3J5LWlkLTAw{id}A")).collect();
    let mut nodes = Vec::new();
    for member in members {
        let is_controller = member.id <= 3;
        let (role, listener) = if is_controller {
            ("controller", format!("CONTROLLER://{}", address(&member)))
        } else {
            ("broker", format!("PLAINTEXT://127.0.0.1:{}", member.ports().0))
        };
        let folder = home.join(format!("node{}", member.id));
        fs::create_dir(&folder).unwrap();
        let mode = format!(
            "process.roles={role}\nnode.id={}\nlisteners={listener}\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.bootstrap.servers={}",
            member.id,
            servers.join(",")
        );
        let node = Broker::configure(Arc::clone(kafka), &folder, member, &mode, &[]);
        if is_controller {
            node.format(&["--initial-controllers", &voters.join(",")]);
        } else {
            node.format(&[]);
        }
        nodes.push(node);
    }
    for group in nodes.chunks_mut(3) {
        group.iter_mut().for_each(Broker::launch);
        group.iter_mut().for_each(Broker::wait_until_up);
    }
    nodes
}

fn options(node: &Broker) -> [String; 3] {
    [
        format!("--config={}", node.properties().display()),
        format!("--state-dir={}", node.folder().join("state").display()),
        "--kafka-version=4.4.0".to_owned(),
    ]
}

fn dashboard(node: &Broker) -> Terminal {
    Terminal::krescue(&options(node).each_ref().map(String::as_str), node.folder(), (200, 50))
}

#[track_caller]
fn assert_verdict(node: &Broker, command: &str, label: &str, exit: i32) {
    let answer = Answer::new(&Command::new(binary()).args(options(node)).args(command.split(' ')).output().unwrap());
    assert!(answer.text.starts_with(label) && answer.exit == exit, "{answer:?}");
}

fn recover_after_kill(broker: &mut Broker, admin: &mut Admin) {
    let mut terminal = dashboard(broker);
    terminal.see("HEALTHY");
    drop(terminal);
    broker.kill();
    let segments = ["data1", "data2"].map(|dir| broker.folder().join(dir).join("orders-0/00000000000000000000.log"));
    let segment = segments.iter().find(|path| path.exists()).unwrap();
    let whole = fs::read(segment).unwrap();
    fs::File::options().append(true).open(segment).unwrap().write_all(&whole[..70]).unwrap();
    admin.wait_for("state orders 0", WITHOUT_5);

    let mut terminal = dashboard(broker);
    terminal.see_wrapped("press R");
    terminal.open_step();
    terminal.see("w Enable changes");
    confirm(&mut terminal);
    terminal.see("SAFE TO START");
    assert_eq!(fs::read(segment).unwrap(), whole);
    broker.start();
    admin.wait_for("state orders 0", IN_SYNC);
    terminal.see("HEALTHY");
    assert_eq!(end_of_files(broker.folder()), 500);
}

/// `strace` holds every thread at its next system call. Unlike SIGSTOP, that does not show in the process's state.
fn name_hung_broker(broker: &Broker, admin: &mut Admin) {
    let mut strace = Command::new("strace");
    strace.args(["-f", "-e", "inject=all:delay_enter=900000000", "-p", &broker.process_id().unwrap().to_string()]);
    let mut strace = strace.stderr(Stdio::null()).spawn().unwrap();
    admin.wait_for("state orders 0", WITHOUT_5);
    let mut terminal = dashboard(broker);
    assert_verdict(broker, "status", "DEGRADED", 3);
    terminal.see("PROCESS UP, FENCED");
    terminal.see("The broker hangs");
    assert_verdict(broker, "preflight --stop", "UNKNOWN", 3);
    strace.kill().unwrap();
    strace.wait().unwrap();
    admin.wait_for("state orders 0", IN_SYNC);
    terminal.see("HEALTHY");
}

/// The leader and the ISR of `orders-0`.
const IN_SYNC: &str = "4 4,5";
const WITHOUT_5: &str = "4 4";

#[test]
fn the_dashboard_names_a_killed_broker_a_hung_one_and_a_needed_voter_4_4_0() {
    // The namespaces have no network, so the jars are resolved first.
    let kafka = Kafka::resolve("4.4.0");
    if !isolation::is_inside() {
        return isolation::run_current_test();
    }
    let home = tempfile::tempdir().unwrap();
    let mut nodes = start_cluster(&kafka, home.path());
    let mut admin = Admin::start(&kafka, &nodes[3].bootstrap());
    admin.run("create orders 4,5");
    admin.run("produce orders 0 500 100");
    recover_after_kill(&mut nodes[4], &mut admin);
    name_hung_broker(&nodes[4], &mut admin);

    for controller in &nodes[..3] {
        assert_verdict(controller, "preflight --stop", "SAFE TO STOP", 0);
    }
    nodes[2].kill();
    admin.run("create with-two-voters 4");
    assert_verdict(&nodes[0], "preflight --stop", "DO NOT STOP YET", 3);
    let mut terminal = dashboard(&nodes[0]);
    terminal.see("RUNNING");
    terminal.type_keys(":preflight --stop\r");
    terminal.see_wrapped("A stop would end the controller quorum");

    nodes[0].kill();
    assert!(admin.try_run("create with-one-voter 4").is_err(), "Kafka still has a quorum");
}

/// Returns the `controller` field of a node's status.
fn controller_status(node: &Broker) -> Value {
    let output = Command::new(binary()).args(options(node)).args(["status", "--json"]).output().unwrap();
    serde_json::from_slice::<Value>(&output.stdout).unwrap()["controller"].clone()
}

/// Returns the leader and the voters as Kafka's own tool reports them.
fn quorum_by_kafka(kafka: &Kafka, broker: &Broker) -> (usize, Vec<i64>) {
    let arguments = ["--bootstrap-server", &broker.bootstrap(), "describe", "--replication"];
    let output = kafka.java("256m", "org.apache.kafka.tools.MetadataQuorumCommand").args(arguments).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let with_status = |status: &'static str| {
        let lines = text.lines().filter(move |line| line.trim_end().ends_with(status));
        lines.map(|line| line.split_whitespace().next().unwrap().parse::<i64>().unwrap())
    };
    let leader = with_status("Leader").next().unwrap_or_else(|| panic!("{text}"));
    let mut voters: Vec<i64> = with_status("Follower").chain([leader]).collect();
    voters.sort_unstable();
    (usize::try_from(leader).unwrap(), voters)
}

#[test]
fn a_dedicated_controller_judges_its_quorum_4_4_0() {
    let kafka = Kafka::resolve("4.4.0");
    if !isolation::is_inside() {
        return isolation::run_current_test();
    }
    let home = tempfile::tempdir().unwrap();
    let mut nodes = start_cluster(&kafka, home.path());
    let mut admin = Admin::start(&kafka, &nodes[3].bootstrap());
    admin.run("create orders 4,5");
    let (leader, voters) = quorum_by_kafka(&kafka, &nodes[3]);
    for controller in &nodes[..3] {
        assert_verdict(controller, "status", "HEALTHY", 0);
        let status = controller_status(controller);
        let members = status["members"].as_array().unwrap().iter();
        let shown: Vec<_> = members
            .filter(|member| member["role"] != "observer")
            .map(|member| member["id"].as_i64().unwrap())
            .collect();
        assert_eq!((&status["leader_id"], &shown), (&json!(leader), &voters), "{status}");
    }

    // Node N is at index N - 1. These two follow the leader.
    let watched = leader % 3;
    let other = (leader + 1) % 3;
    let mut terminal = dashboard(&nodes[watched]);
    terminal.see("HEALTHY");
    terminal.see(&format!("controller {leader} leads"));
    terminal.see("2 brokers, 1 topic, 1 partition");
    admin.run("create later 4,5");
    terminal.see("2 partitions, all in sync");

    nodes[other].kill();
    terminal.see(&format!("Controller {} does not fetch", other + 1));
    assert_verdict(&nodes[watched], "status", "DEGRADED", 0);
    let lag = controller_status(&nodes[watched])["members"][other]["lag_records"].as_u64().unwrap();
    assert!(lag >= 10, "the leader has written a record every 500 ms for 10 s, but the lag is {lag}");
    nodes[other].start();
    terminal.see("HEALTHY");

    nodes[other].kill();
    for dir in ["data1", "data2"] {
        fs::remove_dir_all(nodes[other].folder().join(dir)).unwrap();
    }
    nodes[other].format(&["--no-initial-controllers"]);
    nodes[other].start();
    terminal.see(&format!("Controller {} has no vote", other + 1));

    nodes[leader - 1].kill();
    terminal.see("no controller quorum");
    assert_verdict(&nodes[watched], "status", "DEGRADED", 3);
    assert!(admin.try_run("create without-quorum 4").is_err(), "Kafka still has a quorum");
}
