//! After a cleanup has deleted uploaded segments, consumers still read every record from offset 0.

use std::path::Path;
use std::sync::Arc;

use serde_json::Value;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::trio::RunOutput;

use super::{base_offsets, eventually, krescue, lines};

pub(super) const STORAGE: &str = include_str!("../../support/java/DirectoryStorage.java");
const RECORDS: u32 = 5000;
pub(super) const SETTINGS: [&str; 11] = [
    "remote.log.storage.system.enable=true",
    "remote.log.storage.manager.class.name=DirectoryStorage",
    "remote.log.storage.manager.impl.prefix=rsm.config.",
    "remote.log.metadata.manager.impl.prefix=rlmm.config.",
    "remote.log.metadata.manager.listener.name=PLAINTEXT",
    "rlmm.config.remote.log.metadata.topic.replication.factor=1",
    "rlmm.config.remote.log.metadata.topic.min.isr=1",
    "rlmm.config.remote.log.metadata.topic.num.partitions=3",
    "remote.log.manager.task.interval.ms=500",
    "log.segment.bytes=1048576",
    "log.retention.check.interval.ms=1000",
];

on_each_release!(uploaded);

fn retention<'a>(ran: &'a RunOutput, partition: &str) -> &'a Value {
    let mut all = lines(ran, "retention").into_iter();
    all.find(|line| line["dir_name"] == partition).unwrap_or_else(|| panic!("{ran:?}"))
}

/// Starts the broker, and reads all of `clicks` from offset 0.
fn start_and_read(kafka: &Kafka, broker: &mut Broker) {
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    // Tiered storage becomes readable a moment after the broker is up.
    eventually(|| admin.try_run(&format!("read-all clicks {RECORDS}")), Result::is_ok).unwrap();
    assert_eq!(admin.run("offset clicks 0 earliest"), "0");
}

fn uploaded(kafka: &Arc<Kafka>, folder: &Path) {
    let remote = format!("rsm.config.dir={}/remote", folder.display());
    let settings = |delay| [&SETTINGS[..], &[remote.as_str(), delay]].concat();
    // During the first start, retention does not run. No high watermark is written either, so the files prove no upload.
    let paused = "log.initial.task.delay.ms=3600000\nreplica.high.watermark.checkpoint.interval.ms=3600000";
    let mut broker = Broker::create(Arc::clone(kafka), folder, &settings(paused));
    let jar = kafka.jar_from("DirectoryStorage", STORAGE);
    broker.extras.jars.push(jar.clone());
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    admin.run("create clicks 1 remote.storage.enable=true");
    admin.run("create views 1 remote.storage.enable=true local.retention.bytes=2000000");
    for topic in ["clicks", "views"] {
        admin.run(&format!("produce {topic} 0 {RECORDS} 1000"));
    }
    drop(admin);
    let active = ["clicks-0", "views-0"].map(|name| (name, *base_offsets(&broker, name).last().unwrap()));
    let is_uploaded =
        |ran: &RunOutput| active.iter().all(|(name, base)| retention(ran, name)["uploaded_until"] == *base);
    let ask_broker = format!("--bootstrap {} segments --json", broker.bootstrap());
    eventually(|| krescue(kafka, &broker, &ask_broker), is_uploaded);

    broker.stop();

    let on_disk = krescue(kafka, &broker, "segments --json").exits(0);
    assert!(is_uploaded(&on_disk), "{}", on_disk.out);
    let predicted = retention(&on_disk, "views-0")["delete_segments"].as_u64().unwrap();
    assert!(predicted > 0);
    let kept_views = base_offsets(&broker, "views-0").split_off(usize::try_from(predicted).unwrap());
    assert!(base_offsets(&broker, "clicks-0").len() > 3);
    let cleanup = "cleanup --past-retention clicks --what-if retention.bytes=1 --json --apply --yes-to-all";
    let cleaned = krescue(kafka, &broker, cleanup).exits(0);
    assert_eq!(lines(&cleaned, "summary")[0]["class"], "A");
    assert_eq!(base_offsets(&broker, "clicks-0"), [active[0].1]);

    let settings = settings("log.initial.task.delay.ms=1000");
    broker = Broker::for_member(Arc::clone(kafka), folder, broker.seat.clone(), &settings);
    broker.extras.jars.push(jar);
    start_and_read(kafka, &mut broker);
    eventually(|| base_offsets(&broker, "views-0"), |left| *left == kept_views);
    let live = krescue(kafka, &broker, &ask_broker);
    assert_eq!(retention(&live, "clicks-0")["log_start_offset"], 0);

    // A recovery keeps the log start offset and the leader epochs too.
    broker.kill();
    krescue(kafka, &broker, "recover --apply --yes-to-all").exits(0);
    start_and_read(kafka, &mut broker);
}
