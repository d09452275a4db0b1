//! One broker of each release goes through a crash, preflight, recover, watch, replicas, segments and cleanup.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::batches::batches;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::source::{Recipe, SETTINGS, Source};
use test_support::real_kafka::topics::EVERY_KIND;
use test_support::real_kafka::zookeeper::ZooKeeper;

use super::recovery::compare_recoveries;
use super::{CLIENTS, NodeFolder, has_problem, of_kind, of_topic, problems, watch_startup};
use crate::reference_loader::work_folder;

#[test]
fn zookeeper_mode_2_8_2() {
    life_cycle("2.8.2", true);
}

#[test]
fn zookeeper_mode_3_3_2() {
    life_cycle("3.3.2", true);
}

#[test]
fn zookeeper_mode_3_6_2() {
    life_cycle("3.6.2", true);
}

#[test]
fn zookeeper_mode_3_9_1() {
    life_cycle("3.9.1", true);
}

#[test]
fn kraft_mode_3_7_2() {
    life_cycle("3.7.2", false);
}

/// Tests another release than those above, for example `KRESCUE_KAFKA=3.1.2`.
#[test]
#[ignore = "names its release in KRESCUE_KAFKA"]
fn zookeeper_mode_of_a_named_release() {
    life_cycle(&std::env::var("KRESCUE_KAFKA").unwrap(), true);
}

/// The partition that is damaged before the watched startup. It has a single segment, which startup scans.
const VICTIM: &str = "one-segment-0";

fn life_cycle(version: &str, uses_zookeeper: bool) {
    let kafka = Kafka::resolve(version);
    let clients = Kafka::resolve(CLIENTS);
    let folder = work_folder(&format!("older-{version}"));
    let node = folder.join("node");
    let mut settings = SETTINGS.to_vec();
    // Files are compared before Kafka deletes any in the background.
    settings.push("log.segment.delete.delay.ms=3600000");
    // The workload's timestamps are up to 40 hours old. None may expire between Kafka's run and krescue's.
    // Releases before 3.4 ignore this key and use the 7 days of `transactional.id.expiration.ms`.
    settings.push(if version < "3.4" {
        "producer.id.expiration.ms=1000"
    } else {
        "producer.id.expiration.ms=172800000"
    });
    let zookeeper = uses_zookeeper.then(|| ZooKeeper::start(&kafka, &folder.join("zookeeper")));
    let mut broker = match &zookeeper {
        Some(zookeeper) => {
            Broker::in_zookeeper_mode(Arc::clone(&kafka), &node, 1, &zookeeper.connect("kafka"), &settings)
        }
        None => Broker::create(Arc::clone(&kafka), &node, &settings),
    };
    // The workload sets the overrides of internal topics in a phase that is left out here.
    let topics: Vec<_> = EVERY_KIND.into_iter().filter(|topic| !topic.name.starts_with("__")).collect();
    let recipe = Recipe { topics: &topics, rounds: [9, 0, 0, 8], settings: &settings };
    let source = Source::crash(&mut broker, kafka, &clients, recipe);
    let wrong = compare_recoveries(&source, &folder, uses_zookeeper);
    assert!(wrong.is_empty(), "the trees are in {}\n{}", folder.display(), wrong.join("\n"));

    let host = NodeFolder::new(&node, version);
    assert_eq!(has_problem(&host.run("preflight"), "zookeeper_session"), uses_zookeeper);
    broker.expire_session();
    let ends = recover(host);
    watch_a_loss(&mut broker, ends.len());
    let mut admin = Admin::start(&clients, &broker.bootstrap());
    for topic in ["plain", "idempotent", "compacted", "deleted-prefix"] {
        let offset = admin.run(&format!("offset {topic} 1 latest"));
        assert_eq!(offset, ends[&format!("{topic}-1")].to_string(), "{topic}");
    }
    replicas(host, &ends);
    admin.run("create expiring 1 segment.bytes=131072");
    admin.run("create forever 1 segment.bytes=131072 retention.ms=-1");
    admin.run("produce expiring 0 600 1000");
    admin.run("produce forever 0 600 1000");
    drop(admin);
    broker.stop();
    // The limit applies only while the broker is stopped, so that Kafka's own retention deletes nothing.
    let properties = fs::read_to_string(broker.properties()).unwrap();
    fs::write(broker.properties(), format!("{properties}log.retention.ms=1\n")).unwrap();
    let log_start = segments_and_cleanup(host);
    fs::write(broker.properties(), properties).unwrap();
    broker.start();
    let mut admin = Admin::start(&clients, &broker.bootstrap());
    assert_eq!(admin.run("offset expiring 0 earliest"), log_start.to_string());
    assert_eq!(admin.run("offset forever 0 earliest"), "0");
    assert_eq!(admin.run("offset forever 0 latest"), "600");
    drop((admin, broker, zookeeper));
    fs::remove_dir_all(folder).unwrap();
}

/// Recovers the crashed broker, and returns the log end offset of each partition.
fn recover(host: NodeFolder<'_>) -> BTreeMap<String, i64> {
    let mut ends = host.exits("recover --hand-over clean --apply --yes-to-all", 0).ends();
    ends.retain(|name, _| name != "__cluster_metadata-0");
    host.exits("preflight", 0);
    host.exits("status", 0);
    ends
}

/// Corrupts a batch in one log dir and takes its marker away, so that Kafka skips recovery only in the other one.
fn watch_a_loss(broker: &mut Broker, partitions: usize) {
    let dirs = ["data1", "data2"].map(|dir| broker.folder().join(dir));
    let dir = dirs.iter().find(|dir| dir.join(VICTIM).is_dir()).unwrap();
    fs::remove_file(dir.join(".kafka_cleanshutdown")).unwrap();
    corrupt_a_batch(&dir.join(VICTIM).join("00000000000000000000.log"));
    let watch = watch_startup(broker);
    broker.wait_until_up();
    assert_eq!(watch.exit, 3, "{}", watch.tail());
    assert_eq!(watch.lines.last().unwrap()["outcome"], "up", "{}", watch.tail());
    let findings = of_kind(&watch.lines, "finding");
    let losses: Vec<_> = findings.iter().filter(|line| line["severity"] == "loss").collect();
    assert_eq!(losses.len(), 1, "{:#?}", problems(&watch.lines));
    assert!(losses[0].to_string().contains(VICTIM), "{}", losses[0]);
    let cuts = findings.iter().filter(|line| line["code"] == "cut").count();
    assert_eq!(cuts, broker.output().matches("Corruption found in segment").count());
    let last = of_kind(&watch.lines, "progress").pop().unwrap();
    assert_eq!((&last["logs_done"], &last["logs_total"]), (&partitions.into(), &partitions.into()));
    assert_eq!(broker.output().matches("Skipping recovery ").count(), 1);
}

fn corrupt_a_batch(segment: &Path) {
    let mut bytes = fs::read(segment).unwrap();
    let found = batches(&bytes);
    let batch = &found[found.len() / 2];
    bytes[batch.position + batch.length - 1] ^= 1;
    fs::write(segment, bytes).unwrap();
}

fn replicas(host: NodeFolder<'_>, ends: &BTreeMap<String, i64>) {
    // Without a leader for each partition yet, the first sample may show some as offline.
    host.exits("replicas --wait-in-sync 2m", 0);
    let answer = host.run("replicas --all");
    assert_eq!(of_kind(&answer.lines, "replica").len(), ends.len(), "{}", answer.tail());
    let replica = of_topic(&answer, "replica", "gzip");
    assert_eq!(replica["log_end_offset"], ends["gzip-0"], "{replica}");
    assert_eq!(replica["in_sync"], true, "{replica}");
}

/// Deletes what is past retention, and returns the new log start offset of `expiring-0`.
fn segments_and_cleanup(host: NodeFolder<'_>) -> i64 {
    let segments = host.run("segments");
    let [expiring, forever] = ["expiring", "forever"].map(|topic| of_topic(&segments, "retention", topic));
    for (line, limit) in [(expiring, 1), (forever, -1)] {
        assert_eq!(line["retention_ms"], limit, "{line}");
        assert_eq!(line["retention_known"], true, "{line}");
        assert_eq!(line["delete_segments"] == 0, limit < 0, "{line}");
    }
    let cleanup = host.exits("cleanup --past-retention expiring forever --quarantine none --apply --yes-to-all", 0);
    let log_start = of_topic(&cleanup, "partition", "expiring")["log_start_offset"].as_i64().unwrap();
    assert!(log_start > 0);
    log_start
}
