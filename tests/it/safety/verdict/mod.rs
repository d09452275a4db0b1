//! The verdict on starting a broker is true, comes first, and stays until its cause is gone.

mod base_offset;
mod dashboard;
mod fail_on;
mod housekeeping;
mod known_damage;
mod lost_writes;
mod offsets;
mod report;
mod status;
mod text;

use std::net::TcpListener;

use krescue::demo::write_crashed;
use serde_json::{Value, json};
use test_support::fixture::{BATCH, Tree};
use test_support::host::Host;
use test_support::ports::stop_listening;
use test_support::program::{RunOutput, run};

/// Returns the log dirs of a real broker that was killed, with a configuration.
///
/// `payments-1` has a corrupt batch at offsets 333 to 334 and 205 valid records after it. The last batch of `orders-2` is
/// corrupt, and the last batch of `notifications-0` is incomplete.
fn crashed_broker() -> Host {
    let host = Host::demo(|home| write_crashed(home).unwrap());
    let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [broker, controller] = listeners.map(stop_listening);
    let config = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@{controller}\n\
         controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://{broker},CONTROLLER://{controller}\n\
         log.dirs={0}/data1,{0}/data2\n",
        host.home().display()
    );
    host.write("server.properties", config);
    host.with_options("--config server.properties --kafka-version 4.4.0 --now 1796041076517")
}

/// Returns the broker after a recovery that truncates as Kafka does.
fn recovered_broker() -> Host {
    let broker = crashed_broker();
    recover(&broker, &["--decide", "payments-1=like-kafka"]);
    broker
}

fn recover(broker: &Host, options: &[&str]) {
    let recover = ["recover", "--apply", "--yes-to-all"];
    broker.run(&[&recover, options].concat()).exits(0);
}

fn first_line(ran: &RunOutput) -> &str {
    ran.out.lines().next().unwrap()
}

/// Runs krescue on the log dir `d1` of a tree.
fn run_on(tree: &Tree, arguments: &[&str]) -> RunOutput {
    let common = ["--log-dirs", "d1", "--kafka-version", "4.4.0"];
    let now = ["--now", "1700000400000"];
    run(&tree.path("."), &[&common[..], &now, arguments].concat())
}

/// Flips a bit inside the batch that begins at `offset`. Doing it again repairs the batch.
fn corrupt(tree: &Tree, offset: i64) {
    let number = usize::try_from(offset % 1000 / 10).unwrap();
    let segment = tree.t0(offset / 1000 * 1000, "log");
    tree.edit(&segment, |bytes| bytes[number * BATCH + 200] ^= 1);
}

/// Returns the first, last and resume offset of each finding about damage.
fn damage(ran: &RunOutput) -> Vec<Value> {
    let findings = ran.kind("finding");
    let all = findings.iter().filter_map(|line| line.get("damage"));
    all.map(|damage| json!([damage["first_offset"], damage["last_offset"], damage["resume_offset"]])).collect()
}
