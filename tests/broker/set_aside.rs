//! A replica of a killed broker is moved to the quarantine. The broker starts and refetches it, and no record is lost.
//!
//! krescue refuses this while the broker is in the ISR. If all brokers die at once, a controller of any release may
//! elect the empty replica, and the others then follow it.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Instant;

use test_support::fixture::partition_dir;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::checkpoint::RECOVERY_POINT;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::krescue::Target;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::source::now_ms;

use crate::cluster_recovery::{batches, boot, bootstrap, lines, replicas, seat};
use crate::reference_loader::work_folder;

#[test]
fn a_quarantined_replica_is_refetched_3_9_1() {
    fetched_again("3.9.1");
}

#[test]
fn a_quarantined_replica_is_refetched_4_4_0() {
    fetched_again("4.4.0");
}

fn fetched_again(version: &str) {
    let kafka = Kafka::resolve(version);
    let folder = work_folder(&format!("set-aside-{version}"));
    let mut brokers = seat(&kafka, &folder);
    for broker in &brokers {
        broker.format(&[]);
    }
    boot(&mut brokers);
    let acknowledged = folder.join("acknowledged");
    let mut command = kafka.attached("256m", "Acknowledged");
    command.arg(bootstrap(&brokers)).arg(&acknowledged).args(["2", "3"]);
    let mut producer = Process::spawn(&mut command, &folder.join("producer.log"));
    producer.wait_for("READY", STARTUP_TIMEOUT);
    replicas(&kafka, &brokers, "1,2,3");

    brokers[0].kill();
    let name = "replicated-0-0";
    damage(&brokers[0], name);
    refused(&brokers[0], version, name);
    replicas(&kafka, &brokers, "2,3");
    let bytes = set_aside(&brokers[0], &brokers[1].bootstrap(), version, name);
    more(&acknowledged);
    brokers[0].launch();
    brokers[0].wait_until_up();
    let states = replicas(&kafka, &brokers, "1,2,3");
    more(&acknowledged);
    producer.stop(nix::sys::signal::Signal::SIGKILL);
    let file = folder.join("records");
    let mut read = kafka.program("ReadAll");
    read.arg(bootstrap(&brokers)).arg(&file);
    read.run("reading every record");
    let served: BTreeSet<String> = lines(&file).into_iter().collect();
    let expected = lines(&acknowledged);
    let lost = expected.iter().filter(|line| !served.contains(*line));
    let lost: Vec<_> = lost.collect();
    assert!(lost.is_empty(), "acknowledged records are lost: {lost:?}");

    // All brokers die at once, so any in-sync replica may become the next leader.
    brokers.iter_mut().for_each(Broker::kill);
    let logs = [0, 1, 2].map(|at| batches(brokers[at].folder()));
    assert_eq!(logs[0], logs[1], "brokers 1 and 2");
    assert_eq!(logs[0], logs[2], "brokers 1 and 3");
    let state = states.iter().rfind(|state| state.name == "replicated-1-1");
    let leader: usize = state.unwrap().leader.parse().unwrap();
    damage(&brokers[leader - 1], "replicated-1-1");
    refused(&brokers[leader - 1], version, "replicated-1-1");
    eprintln!(
        "{version}: a replica of {bytes} bytes was set aside and fetched again; {} records are served",
        served.len()
    );
    fs::remove_dir_all(&folder).unwrap();
}

/// Flips bits in the first batch of a replica. All later batches stay valid.
fn damage(broker: &Broker, name: &str) {
    let dir = partition_dir(broker.folder(), name);
    // If the recovery point is already past that segment, Kafka would not read it at startup.
    let _ = fs::remove_file(dir.parent().unwrap().join(RECOVERY_POINT));
    let log = dir.join("00000000000000000000.log");
    let mut bytes = fs::read(&log).unwrap();
    bytes[100] ^= 0xff;
    fs::write(&log, &bytes).unwrap();
}

/// Checks that krescue refuses when it has only this host's metadata, which lists this broker in the ISR.
fn refused(broker: &Broker, version: &str, name: &str) {
    let target = Target { folder: broker.folder(), version, now: now_ms() };
    let decision = format!("{name}=set-aside");
    let answer = target.run(&["recover", "--json", "--decide", &decision]);
    assert_eq!(answer.exit, 3, "{}", answer.text);
    let mut lines = answer.lines.iter();
    let line = lines.find(|line| line["kind"] == "partition" && line["dir_name"] == name);
    let line = line.unwrap();
    assert_eq!(line["verdict"], "ask");
    assert_eq!(line["in_sync_elsewhere"].as_array().unwrap().len(), 2);
    let mut lines = answer.lines.iter();
    let finding = lines.find(|line| line["code"] == "decision_refused").unwrap();
    let text = finding["text"].as_str().unwrap();
    assert!(text.contains("could become leader with an empty log"), "{text}");
}

/// Moves a replica to the quarantine, based on the answers of the running cluster. Returns its size in bytes.
fn set_aside(broker: &Broker, bootstrap: &str, version: &str, name: &str) -> u64 {
    let dir = partition_dir(broker.folder(), name);
    let target = Target { folder: broker.folder(), version, now: now_ms() };
    let decision = format!("{name}=set-aside");
    let words = ["--bootstrap", bootstrap, "recover", "--json", "--partition", name, "--decide", &decision];
    // The queried broker may learn of the shrunk ISR later than the one that reported it.
    let begin = Instant::now();
    while (target.run(&words).lines.iter()).any(|line| line["code"] == "decision_refused") {
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "{bootstrap} stays behind");
    }
    let answer = target.run(&[&words[..], &["--apply", "--yes-to-all"]].concat());
    assert_eq!(answer.exit, 0, "{}", answer.tail());
    let mut lines = answer.lines.iter();
    let line = lines.find(|line| line["kind"] == "partition" && line["dir_name"] == name);
    assert_eq!(line.unwrap()["decided"], "set_aside");
    let left = fs::read_dir(&dir).unwrap();
    let left: Vec<_> = left.map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left, ["partition.metadata"]);
    line.unwrap()["lost_bytes"].as_u64().unwrap()
}

/// Waits until the producer has written more records.
fn more(acknowledged: &Path) {
    let begin = Instant::now();
    let before = lines(acknowledged).len();
    while lines(acknowledged).len() < before + 1000 {
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "the producer stands still");
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
}
