//! A cleanly closed log has lost its end, and the broker is started in spite of DO NOT START.

use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::{Kafka, run};

use super::diagnoses::status;
use super::{krescue, partition_dir};

on_each_release!(old_index);

/// Kafka adds an index entry after every 4 KiB, so these writes add several.
const WRITES: usize = 20;

/// Writes batches of the same size, and returns how many Kafka has accepted.
fn write(broker: &Broker) -> usize {
    let is_accepted = |_: &usize| {
        let mut kcat = Command::new("kcat");
        kcat.args(["-b", &broker.bootstrap(), "-P", "-t", "t", "-X", "message.send.max.retries=0"]);
        let mut producer = kcat.stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        producer.stdin.take().unwrap().write_all(&[b'x'; 900]).unwrap();
        producer.wait().unwrap().success()
    };
    (0..WRITES).filter(is_accepted).count()
}

fn old_index(kafka: &Arc<Kafka>, folder: &Path) {
    let mut broker = Broker::create(Arc::clone(kafka), folder, &[]);
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    admin.run("create t 1");
    admin.wait_for("state t 0", "1 1");
    assert_eq!(write(&broker), WRITES);
    broker.stop();
    let segment = partition_dir(&broker, "t-0").join(format!("{:020}.log", 0));
    File::create(segment).unwrap();
    let check = |broker: &Broker| krescue(kafka, broker, "preflight --json").lines.pop().unwrap();
    assert_eq!(check(&broker)["verdict"], "do_not_start");

    broker.start();
    admin.wait_for("state t 0", "1 1");
    let accepted = write(&broker);
    assert!(accepted < WRITES);
    assert_eq!(status(kafka, &broker, Some("writes_refused"))["writes"], "refused");

    // Kafka cannot close such a log cleanly.
    broker.kill();
    let apply = |line: &str| {
        let applied = krescue(kafka, &broker, &format!("{line} --apply --yes-to-all"));
        assert!(matches!(applied.exit, 0 | 3), "{}", applied.out);
    };
    // `krescue` adds the four words of the global options itself.
    let words = check(&broker)["next_command"].as_array().unwrap()[4..].to_vec();
    apply(&Vec::from_iter(words.iter().map(|word| word.as_str().unwrap())).join(" "));
    // Kafka has appended each failed write with the same offset.
    let advice = check(&broker)["next_text"].to_string();
    assert!(advice.contains("salvage with --drop-ambiguous"), "{advice}");
    apply("salvage t-0 --drop-ambiguous");
    assert_ne!(check(&broker)["verdict"], "do_not_start");
    broker.start();
    admin.wait_for("state t 0", "1 1");
    assert_eq!(write(&broker), WRITES);
    let consumer = ["-b", &broker.bootstrap(), "-C", "-t", "t", "-e", "-q", "-f", "%o\n"];
    let offsets = String::from_utf8(run(Command::new("kcat").args(consumer), "consuming").stdout).unwrap();
    let offsets: Vec<u64> = offsets.lines().map(|line| line.parse().unwrap()).collect();
    assert!(offsets.is_sorted_by(|a, b| a < b) && offsets.len() >= accepted + WRITES, "{offsets:?}");
    status(kafka, &broker, None);
}
