//! The metadata image that krescue reads from `__cluster_metadata-0` matches the answers of the running broker.
//!
//! The test compares settings and their sources, partitions and log dir assignments, for 200 topics with settings at
//! every level.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::Arc;

use krescue::terms::TopicPartition;
use krescue::testing::disk::RealStorage;
use krescue::testing::engine::read_metadata_dir;
use krescue::testing::format::properties::Properties;
use krescue::testing::metadata::{ConfigLevels, LogConfig, MetadataImage};
use test_support::config_text::{as_text, source_number};
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, free_ports};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::source::SETTINGS;

use crate::reference_loader::work_folder;

/// The number of topics in the cluster.
const TOPICS: usize = 200;
/// The config sources, in the order of their numbers in Kafka's protocol.
const SOURCES: [&str; 5] = [
    "DYNAMIC_TOPIC_CONFIG",
    "DYNAMIC_BROKER_CONFIG",
    "DYNAMIC_DEFAULT_BROKER_CONFIG",
    "STATIC_BROKER_CONFIG",
    "DEFAULT_CONFIG",
];

/// Changes made after the topics exist, each with the line of the broker's answer that shows it has taken effect.
const CHANGES: [(&str, &str); 6] = [
    ("set broker - log.retention.ms 99000000", "config t1 retention.ms DYNAMIC_DEFAULT_BROKER_CONFIG 99000000"),
    (
        "set broker - log.cleaner.delete.retention.ms 7000000",
        "config t1 delete.retention.ms DYNAMIC_DEFAULT_BROKER_CONFIG 7000000",
    ),
    ("set broker 1 log.retention.bytes 55000000", "config t2 retention.bytes DYNAMIC_BROKER_CONFIG 55000000"),
    ("set broker 1 log.segment.bytes 44000000", "config t1 segment.bytes DYNAMIC_BROKER_CONFIG 44000000"),
    ("set topic t4 retention.ms", "config t4 retention.ms DYNAMIC_DEFAULT_BROKER_CONFIG 99000000"),
    ("set topic t1 retention.bytes 77", "config t1 retention.bytes DYNAMIC_TOPIC_CONFIG 77"),
];

#[test]
fn the_image_of_200_topics_is_what_the_broker_answers_3_9_1() {
    image_and_answer("3.9.1");
}

#[test]
fn the_image_of_200_topics_is_what_the_broker_answers_4_0_2() {
    image_and_answer("4.0.2");
}

#[test]
fn the_image_of_200_topics_is_what_the_broker_answers_4_4_0() {
    image_and_answer("4.4.0");
}

fn image_and_answer(version: &str) {
    let kafka = Kafka::resolve(version);
    let folder = work_folder(&format!("imaging-{version}"));
    let of_its_own = ["log.retention.bytes=123456789", "log.index.interval.bytes=5000"];
    let settings = [&SETTINGS[..], &of_its_own].concat();
    let mut broker = Broker::create(Arc::clone(&kafka), &folder, &settings);
    broker.start();
    let mut shell = Admin::start(&kafka, &broker.bootstrap());
    shell.run(&format!("create-configured {TOPICS}"));
    for (change, _) in CHANGES {
        shell.run(change);
    }
    let (told, image) = settled(&mut shell, &folder.join("data1/__cluster_metadata-0"));
    let mut configs: BTreeMap<&str, BTreeMap<&str, (&str, &str)>> = BTreeMap::new();
    let mut partitions = BTreeSet::new();
    let mut places = BTreeSet::new();
    for line in &told {
        let words: Vec<&str> = line.splitn(5, ' ').collect();
        match words[0] {
            "config" => {
                let value = (words[3], words.get(4).copied().unwrap_or_default());
                configs.entry(words[1]).or_default().insert(words[2], value);
            }
            "partition" => {
                partitions.insert(line.clone());
            }
            _ => {
                places.insert(line.clone());
            }
        }
    }
    let text = fs::read(broker.properties()).unwrap();
    let compared = compare_settings(&configs, &image, &text);
    let ours = partitions_of(&image);
    assert_eq!(ours, partitions);
    assert_eq!(places_of(&image, &folder), places);
    eprintln!(
        "{version}: {compared} settings of {TOPICS} topics, {} partitions and their places: no difference",
        ours.len()
    );
    if version == "4.4.0" {
        let image = image_of_a_plain_broker(&kafka, &broker);
        assert_eq!(compare_settings(&configs, &image, &text), compared);
        assert_eq!(partitions_of(&image), partitions);
        assert_eq!(places_of(&image, &folder), places);
    }
    broker.kill();
    fs::remove_dir_all(&folder).unwrap();
}

/// Lets a broker-only node join, kills it, and returns the image on its disk. The node serves only after it has caught
/// up.
fn image_of_a_plain_broker(kafka: &Arc<Kafka>, controller: &Broker) -> MetadataImage {
    let folder = controller.folder().join("plain");
    let listener = format!("PLAINTEXT://127.0.0.1:{}", free_ports(1)[0]);
    // If a key appears twice, the later line wins.
    let settings = format!(
        "process.roles=broker\nnode.id=2\ncontroller.quorum.voters=1@127.0.0.1:{}\n\
         listeners={listener}\nadvertised.listeners={listener}",
        controller.seat.ports().1
    );
    let mut plain = Broker::create(Arc::clone(kafka), &folder, &[&settings]);
    plain.start();
    plain.kill();
    let dir = folder.join("data1/__cluster_metadata-0");
    let read = read_metadata_dir(&RealStorage, &dir, None).unwrap().unwrap();
    assert_eq!(read.anomalies, []);
    read.image
}

/// Compares every setting and its source. Returns the number compared.
fn compare_settings(
    configs: &BTreeMap<&str, BTreeMap<&str, (&str, &str)>>,
    image: &MetadataImage,
    server_properties: &[u8],
) -> usize {
    let properties: BTreeMap<String, String> = Properties::parse(server_properties)
        .unwrap()
        .entries
        .into_iter()
        .map(|entry| (entry.key, entry.value))
        .collect();
    let levels = ConfigLevels {
        image: Some(image),
        broker_id: Some(1),
        server_properties: &properties,
        ..ConfigLevels::default()
    };
    assert_eq!(configs.len(), TOPICS);
    let mut compared = 0;
    let mut sources = BTreeSet::new();
    for (topic, told) in configs {
        let config = LogConfig::resolve(topic, &levels).unwrap();
        for (key, value, source) in as_text(&config) {
            let Some((told_source, told_value)) = told.get(key) else {
                continue;
            };
            compared += 1;
            assert_eq!(value, *told_value, "{topic} {key}");
            let number = source_number(source);
            sources.insert(number);
            let at = SOURCES.iter().position(|name| name == told_source).unwrap();
            assert_eq!(number, i64::try_from(at).unwrap() + 1, "{topic} {key}");
        }
    }
    assert_eq!(sources.len(), SOURCES.len(), "{sources:?}");
    compared
}

/// Returns a line for each partition.
fn partitions_of(image: &MetadataImage) -> BTreeSet<String> {
    let ids = |ids: &[i32]| ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
    let mut ours = BTreeSet::new();
    for (name, topic) in image.topics() {
        for (number, of) in topic.partitions.numbered() {
            let leader = of.leader.unwrap();
            let replicas = ids(&of.replicas);
            let isr = ids(&of.isr);
            let id = topic.topic_id;
            ours.insert(format!("partition {name} {id} {number} {leader} {replicas} {isr}"));
        }
    }
    ours
}

/// Returns a line with the log dir of each replica.
fn places_of(image: &MetadataImage, folder: &Path) -> BTreeSet<String> {
    // The metadata identifies a replica's log dir by its directory id.
    let mut dirs = BTreeMap::new();
    for dir in ["data1", "data2"] {
        let path = folder.join(dir);
        let meta = fs::read_to_string(path.join("meta.properties")).unwrap();
        let mut lines = meta.lines();
        let id = lines.find_map(|line| line.strip_prefix("directory.id=")).unwrap();
        dirs.insert(id.replace('\\', ""), path);
    }
    let mut here = BTreeSet::new();
    for (name, topic) in image.topics() {
        for (number, _) in topic.partitions.numbered() {
            let of = image.partition(&TopicPartition::new(name, *number)).unwrap();
            let dir = &dirs[&of.directories[0].to_string()];
            here.insert(format!("place {name} {number} {}", dir.display()));
        }
    }
    here
}

/// Returns the broker's answers and the image at the same moment.
///
/// Retries until the broker has applied every change (it lags behind its own metadata log), nothing changes between the
/// reads, and each replica has reported its log dir.
fn settled(shell: &mut Admin, metadata: &Path) -> (BTreeSet<String>, MetadataImage) {
    let read = || read_metadata_dir(&RealStorage, metadata, None).unwrap().unwrap().image;
    let has_place = |image: &MetadataImage| {
        let mut topics = image.topics();
        topics.all(|(_, topic)| {
            let mut partitions = topic.partitions.values();
            partitions.all(|of| {
                of.directories
                    .iter()
                    .all(|id| id.to_string().len() == 22 && *id != krescue::testing::terms::Uuid::default())
            })
        })
    };
    let limit = std::time::Instant::now() + test_support::real_kafka::broker::STARTUP_TIMEOUT;
    loop {
        let before = read();
        let mut lines = || {
            let told = shell.run("told");
            told.split(';').map(str::to_owned).collect::<BTreeSet<String>>()
        };
        // A change can reach the broker between two topics of one answer.
        let first = lines();
        let told = lines();
        let image = read();
        let words = |image: &MetadataImage| -> Vec<String> {
            let topics = image.topics().map(|(name, topic)| format!("{name} {topic:?}"));
            let brokers = [None, Some(1)]
                .into_iter()
                .flat_map(|id| image.broker_configs(id).map(|config| format!("{config:?}")).collect::<Vec<_>>());
            topics.chain(brokers).collect()
        };
        let places = told.iter().filter(|line| line.starts_with("place "));
        let unassigned = places.count() < image.topics().map(|(_, topic)| topic.partitions.numbered().len()).sum();
        let heard = CHANGES.iter().all(|(_, line)| first.contains(*line));
        if heard && first == told && words(&before) == words(&image) && has_place(&image) && !unassigned {
            return (told, image);
        }
        assert!(std::time::Instant::now() < limit, "the metadata does not come to rest");
        std::thread::sleep(std::time::Duration::from_millis(100));
    }
}
