//! `status` names what is wrong with a running broker, and its step cures it.

use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use serde_json::Value;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::real_kafka::source::now_ms;

use super::{base_offsets, eventually, krescue, lines, partition_dir};

on_each_release!(sick);

/// The broker's heap until its first restart.
const HEAP_BYTES: u64 = 128 << 20;

/// Waits until the step of `status` has `code`, and returns its JSON.
#[track_caller]
pub(super) fn status(kafka: &Kafka, broker: &Broker, code: Option<&str>) -> Value {
    let ask = || krescue(kafka, broker, "status --json").lines.remove(0);
    let found = eventually(ask, |status| status["next_code"].as_str() == code && status["booting"] != true);
    let text = krescue(kafka, broker, "status").out;
    eprintln!("{text}");
    assert_eq!(text.starts_with("DEGRADED"), code.is_some());
    found
}

/// Returns the command that a step quotes first.
pub(super) fn quoted(status: &Value) -> &str {
    status["next_text"].as_str().unwrap().split('`').nth(1).unwrap()
}

fn sick(kafka: &Arc<Kafka>, folder: &Path) {
    let settings = [
        "log.segment.bytes=1048576",
        "log.retention.hours=100",
        "log.roll.ms=900000000",
        "log.retention.check.interval.ms=500",
        "log.initial.task.delay.ms=500",
        "log.cleaner.min.cleanable.ratio=.010",
        // A checkpoint or a metadata index that cannot be opened would end the broker.
        "metadata.max.idle.interval.ms=0",
        "log.cleaner.backoff.ms=3600000",
        "replica.high.watermark.checkpoint.interval.ms=3600000",
        "log.flush.offset.checkpoint.interval.ms=3600000",
        "log.flush.start.offset.checkpoint.interval.ms=3600000",
    ];
    let mut broker = Broker::create(Arc::clone(kafka), folder, &settings);
    broker.extras.options.push(format!("-Xmx{HEAP_BYTES}"));
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    for (topic, settings) in [("aged", ""), ("keyed", " retention.ms=-1"), ("spoilt", " retention.ms=-1")] {
        admin.run(&format!("create {topic} 1{settings}"));
        if topic == "keyed" {
            produce_record_of_heap_size(&broker, topic);
        }
        admin.run(&format!("produce-at {topic} {} 25 100000", now_ms() - 7_200_000));
    }
    status(kafka, &broker, None);
    open_files(kafka, &broker, &mut admin);

    admin.run("set broker 1 log.cleaner.backoff.ms 300");
    admin.run("set topic keyed cleanup.policy compact");
    let dead = status(kafka, &broker, Some("cleaner_dead"));
    assert!(dead.to_string().contains("OutOfMemoryError"), "{dead}");
    fs::write(broker.log(), "").unwrap();
    status(kafka, &broker, Some("cleaner_dead"));
    broker.extras.options.clear();
    broker.stop();
    broker.start();
    broker.wait_for("cleaned log keyed-0", STARTUP_TIMEOUT);
    status(kafka, &broker, None);

    edit_config(kafka, &broker);
    let segment = partition_dir(&broker, "spoilt-0").join(format!("{:020}.log", 0));
    let file = fs::OpenOptions::new().write(true).open(segment).unwrap();
    file.write_all_at(&[0xff; 64], 61).unwrap();
    drop(file);
    admin.run("set topic spoilt cleanup.policy compact");
    let given_up = status(kafka, &broker, Some("cleaner_gave_up"));
    broker.stop();
    let repair = quoted(&given_up).split_once(" salvage ").unwrap().1;
    krescue(kafka, &broker, &format!("salvage {repair} --apply --yes-to-all")).exits(3);
    broker.start();
    broker.wait_for("cleaned log spoilt-0", STARTUP_TIMEOUT);
    admin.wait_for("offset aged 0 earliest", "25");
    status(kafka, &broker, None);
}

/// The broker stores the record compressed. Only its cleaner unpacks the value, and runs out of memory.
fn produce_record_of_heap_size(broker: &Broker, topic: &str) {
    let value = broker.folder().join("zeros");
    fs::File::create(&value).unwrap().set_len(HEAP_BYTES).unwrap();
    let mut kcat = Command::new("kcat");
    kcat.args(["-P", "-z", "gzip", "-k", "large", "-X", "message.max.bytes=1000000000", "-t", topic]);
    run(kcat.args(["-b", &broker.bootstrap()]).arg(value), "kcat, from the Debian package kcat");
}

fn open_files(kafka: &Kafka, broker: &Broker, admin: &mut Admin) {
    let pid = broker.process_id().unwrap();
    let shell = |line: &str| run(Command::new("sh").args(["-c", line]), line);
    let open = || fs::read_dir(format!("/proc/{pid}/fd")).unwrap().count();
    let limit = open() * 15 / 14;
    shell(&format!("prlimit --pid {pid} --nofile={limit}:"));
    assert_eq!(status(kafka, broker, Some("open_files_limit"))["diagnoses"][0]["harm"], "risk");
    let clients: Vec<_> = (0..40).map(|_| TcpStream::connect(broker.bootstrap()).unwrap()).collect();
    eventually(|| broker.output().contains("Too many open files"), |is_logged| *is_logged);
    shell(quoted(&status(kafka, broker, Some("open_files_limit"))));
    eventually(open, |count| *count > limit);
    assert!(admin.run("stored aged").ends_with(",24"));
    status(kafka, broker, None);
    drop(clients);
}

/// Leaves an edit with which the next startup deletes the topic `aged`.
fn edit_config(kafka: &Kafka, broker: &Broker) {
    let before = fs::read_to_string(broker.properties()).unwrap();
    let reasons = |options: &str| -> Vec<Value> {
        let ran = krescue(kafka, broker, &format!("{options} segments aged-0 --json"));
        let all = lines(&ran, "segment");
        assert!(all.iter().all(|segment| segment["verdict"] != "delete"), "{}", ran.out);
        all.iter().map(|segment| segment["reason"].clone()).collect()
    };
    for (line, key) in [
        ("", "log.retention.hours"),
        ("log.retention.ms=1000", "log.retention."),
        ("log.retention.hours=1", "log.retention.hours"),
    ] {
        fs::write(broker.properties(), format!("# A comment.\n{before}")).unwrap();
        status(kafka, broker, None);
        fs::write(broker.properties(), before.replace("log.retention.hours=100", line)).unwrap();
        let edited = status(kafka, broker, Some("config_edited"));
        assert!(edited.to_string().contains(key), "{edited}");
        assert_eq!(reasons(""), ["time", "time", "active"]);
    }
    // The broker has no listener for this client.
    fs::write(broker.folder().join("tls.properties"), "security.protocol=SSL\n").unwrap();
    assert_eq!(reasons("--command-config tls.properties")[0], "retention_unknown");
    assert_eq!(base_offsets(broker, "aged-0"), [0, 10, 20]);
}
