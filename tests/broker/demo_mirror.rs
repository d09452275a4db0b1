//! Generates the clusters of `krescue demo mirror`.

use std::fs;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::trio::RunOutput;

use crate::mirroring::{mirror_properties, pack_clusters};
use crate::reference_loader::work_folder;

const SETTINGS: [&str; 2] = ["offsets.topic.num.partitions=2", "auto.create.topics.enable=false"];
const FLOWS: &str = "primary->secondary.topics = orders, payments\n";

/// Each partition, with the records that were copied and those that were written after MirrorMaker 2 died.
const PARTITIONS: [(&str, u32, u32); 3] = [("orders 0", 1240, 86), ("orders 1", 1185, 79), ("payments 0", 960, 44)];

/// Each group and partition, with its last commit before MirrorMaker 2 died and its last commit of all.
const COMMITS: [(&str, u32, u32); 7] = [
    ("billing orders 0", 1231, 1310),
    ("billing orders 1", 1180, 1251),
    ("billing payments 0", 955, 990),
    ("fraud-check payments 0", 960, 1004),
    ("shipping orders 0", 1102, 1196),
    ("shipping orders 1", 1064, 1150),
    ("log-search app-logs 0", 180, 200),
];

#[test]
#[ignore = "writes demo-data/mirror.tar.zst; needs GNU tar and zstd"]
fn makes_the_mirror_demo() {
    let kafka = Kafka::resolve_with_mirror("4.3.1");
    if !isolation::is_inside() {
        return isolation::run_current_test();
    }
    let folder = work_folder("mirror-demo");
    let ids = [("primary", "q1Sh-9_ISia_zwGINzRvyQ"), ("secondary", "Wb3tN0sXRUmYh5c2kPd7Lg")];
    let [mut primary, mut secondary] = ids.map(|(name, id)| {
        fs::create_dir_all(folder.join(name)).unwrap();
        let mut broker = Broker::at(Arc::clone(&kafka), &folder.join(name), &SETTINGS);
        broker.format(&["-t", id]);
        broker.launch();
        broker
    });
    primary.wait_until_up();
    secondary.wait_until_up();
    let mut source = Admin::start(&kafka, &primary.bootstrap());
    for topic in ["orders 1/1", "payments 1", "app-logs 1"] {
        source.run(&format!("create {topic}"));
    }
    source.run("produce app-logs 0 200 40");
    for (partition, copied, _) in PARTITIONS {
        source.run(&format!("produce {partition} {copied} 40"));
    }
    for (place, before, _) in COMMITS {
        source.run(&format!("commit {place} {before}"));
    }
    let file = folder.join("mm2.properties");
    fs::write(&file, mirror_properties(&primary, &secondary, FLOWS)).unwrap();
    let mut command = kafka.attached("384m", "org.apache.kafka.connect.mirror.MirrorMaker");
    let mut mirror = Process::spawn(command.arg(&file), &folder.join("mm2.log"));
    wait_until_mirrored(&primary, &secondary);

    mirror.stop(Signal::SIGKILL);
    for (partition, _, more) in PARTITIONS {
        source.run(&format!("produce {partition} {more} 40"));
    }
    for (place, _, last) in COMMITS {
        source.run(&format!("commit {place} {last}"));
    }
    primary.kill();
    secondary.kill();
    pack_clusters(&folder, [&primary, &secondary], "demo-data/mirror.tar.zst");
    fs::remove_dir_all(folder).unwrap();
}

/// Waits until the target has all records, a heartbeat of the source, and an offset of each group that is mirrored.
fn wait_until_mirrored(primary: &Broker, secondary: &Broker) {
    let begin = Instant::now();
    loop {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command.args(["mirror", "failover", "primary->secondary", "--json"]);
        command.arg(format!("--cluster=primary={}", primary.bootstrap()));
        command.arg(format!("--cluster=secondary={}", secondary.bootstrap()));
        let ran = RunOutput::of(command.output().unwrap());
        let count = |kind: &str, is_done: &dyn Fn(&serde_json::Value) -> bool| {
            let lines = ran.lines.iter();
            lines.filter(|line| line["kind"] == kind && is_done(line)).count()
        };
        let is_data = |topic: &serde_json::Value| *topic != "heartbeats";
        let copied = count("mirrored_partition", &|line| is_data(&line["topic"]) && line["behind"] == 0);
        let beats = count("mirrored_partition", &|line| !is_data(&line["topic"]) && line["copied_offset"].is_i64());
        let synced = count("position", &|line| line["target_commit"].is_i64());
        if (copied, beats, synced) == (PARTITIONS.len(), 1, COMMITS.len() - 1) {
            return;
        }
        assert!(begin.elapsed() < 2 * STARTUP_TIMEOUT, "{}{}", ran.out, ran.err);
        std::thread::sleep(Duration::from_secs(2));
    }
}
