//! Compares a node's metadata on disk with the recorded answers of its running broker.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use krescue::terms::{LeaderEpoch, Offset, TopicPartition};
use krescue::testing::disk::RealStorage;
use krescue::testing::engine::read_node_files;
use krescue::testing::format::properties::Properties;
use krescue::testing::metadata::{
    ConfigLevels, ConfigSource, FoldAnomaly, FoldedMetadata, IncrementalFold, LogConfig, MetadataImage,
    fold_metadata_dir,
};
use serde_json::Value;
use test_support::config_text::{as_text, source_number};
use test_support::golden_archive::{Files, below, unpack};

const NODES: &[u8] = include_bytes!("../../golden/metadata/nodes.tar.zst");

/// A node's metadata dir and the recorded answers of its broker.
struct Node {
    name: String,
    dir: Files,
    told: Value,
}

fn nodes() -> Vec<Node> {
    let files = unpack(NODES);
    let names: BTreeSet<_> = files.keys().filter_map(|path| path.split('/').next()).collect();
    names
        .into_iter()
        .map(|name| Node {
            name: name.to_owned(),
            dir: below(&files, &format!("{name}/__cluster_metadata-0/")),
            told: serde_json::from_slice(&files[&format!("{name}/told.json")]).unwrap(),
        })
        .collect()
}

fn fold(dir: &Files, limit: Option<i64>) -> FoldedMetadata {
    let names: Vec<_> = dir.keys().cloned().collect();
    fold_metadata_dir(&names, limit.map(Offset), |name, position, count| {
        let bytes = &dir[name][usize::try_from(position).unwrap()..];
        Ok::<_, ()>(bytes[..count.min(bytes.len())].to_vec())
    })
    .unwrap()
    .unwrap()
}

/// Returns the image at the time when the broker's answers were recorded.
fn image_when_told(node: &Node) -> MetadataImage {
    let high_watermark = node.told["quorum"]["highWatermark"].as_i64().unwrap();
    let folded = fold(&node.dir, Some(high_watermark));
    assert_eq!(folded.anomalies, [], "{}", node.name);
    assert_eq!(folded.damaged_files, [], "{}", node.name);
    folded.image
}

fn is_segment(name: &str) -> bool {
    Path::new(name).extension().is_some_and(|extension| extension == "log")
}

#[test]
fn incremental_replay_of_a_growing_log_equals_a_full_replay() {
    for node in nodes() {
        let names: Vec<_> = node.dir.keys().cloned().collect();
        let newest = names.iter().filter(|name| is_segment(name)).max();
        let newest = newest.unwrap();
        let whole = node.dir[newest].len();
        let mut followed = IncrementalFold::default();
        let mut read_bytes = 0;
        // The log is cut at arbitrary bytes, also inside a batch. The last step adds nothing.
        for part in [1, 3, 4, 9, 10, 10] {
            let mut dir = node.dir.clone();
            dir.get_mut(newest).unwrap().truncate(whole * part / 10);
            let before = read_bytes;
            let image = followed.advance(&names, |name, position, count| {
                let bytes = &dir[name][usize::try_from(position).unwrap()..];
                let bytes = &bytes[..count.min(bytes.len())];
                read_bytes += bytes.len();
                Ok::<_, ()>(bytes.to_vec())
            });
            assert_eq!(image.unwrap(), Some(&fold(&dir, None).image), "{}", node.name);
            let again = read_bytes - before;
            assert!(part == 1 || again < whole, "{}: {again} of {whole}", node.name);
        }
        // A log that was replaced is replayed from its beginning.
        let empty = followed.advance(&[], |_, _, _| Ok::<_, ()>(Vec::new()));
        assert_eq!(empty, Ok(None));
    }
}

#[test]
fn topics_and_replicas_match_the_broker() {
    for node in nodes() {
        let image = image_when_told(&node);
        let topics = node.told["topics"].as_object().unwrap();
        let names: Vec<_> = image.topics().map(|(name, _)| name).collect();
        assert_eq!(names, topics.keys().collect::<Vec<_>>(), "{}", node.name);
        for (name, topic) in topics {
            let found = image.topic(name).unwrap();
            assert_eq!(found.topic_id.to_string(), topic["topic_id"], "{name}");
            assert_eq!(image.topic_name(found.topic_id), Some(name.as_str()));
            for told in topic["partitions"].as_array().unwrap() {
                let number = i32::try_from(told["p"].as_i64().unwrap()).unwrap();
                let found = image.partition(&TopicPartition::new(name, number)).unwrap();
                let ids = |key: &str| -> Vec<i32> { serde_json::from_value(told[key].clone()).unwrap() };
                assert_eq!(found.replicas.to_vec(), ids("replicas"), "{name}-{number}");
                assert_eq!(found.isr.to_vec(), ids("isr"), "{name}-{number}");
                assert_eq!(found.leader.map(i64::from), told["leader"].as_i64(), "{name}-{number}");
                let epoch = found.leader_epoch.0;
                assert_eq!(Some(i64::from(epoch)), told["leader_epoch"].as_i64(), "{name}-{number}");
            }
        }
    }
}

#[test]
fn features_and_log_dirs_match_the_broker() {
    for node in nodes() {
        let image = image_when_told(&node);
        for feature in node.told["features"].as_array().unwrap() {
            let level = feature[1].as_i64().unwrap();
            let found = image.feature_level(feature[0].as_str().unwrap());
            assert_eq!(found.map(i64::from), Some(level), "{} {feature}", node.name);
        }
        let told = node.told["directory_ids"].as_object().unwrap();
        let mut told: Vec<_> = told.values().map(|id| id.as_str().unwrap().to_owned()).collect();
        let broker = image.broker(1).unwrap();
        let mut found: Vec<_> = broker.log_dirs.iter().map(ToString::to_string).collect();
        told.sort();
        found.sort();
        assert_eq!(found, told, "{}", node.name);
        assert!(!broker.fenced);
    }
}

fn server_properties(node: &Node) -> BTreeMap<String, String> {
    let text = node.told["server_properties"].as_str().unwrap();
    let entries = Properties::parse(text.as_bytes()).unwrap().entries;
    entries.into_iter().map(|entry| (entry.key, entry.value)).collect()
}

#[test]
fn topic_config_values_and_sources_match_the_broker() {
    let mut compared = BTreeSet::new();
    for node in nodes() {
        let image = image_when_told(&node);
        let server_properties = server_properties(&node);
        let levels = ConfigLevels {
            image: Some(&image),
            broker_id: Some(1),
            server_properties: &server_properties,
            ..ConfigLevels::default()
        };
        let configs = node.told["configs"].as_object().unwrap();
        for (resource, told) in configs {
            let Some(topic) = resource.strip_prefix("topic ") else {
                continue;
            };
            let told = told.as_object().unwrap();
            for (key, value, source) in as_text(&LogConfig::resolve(topic, &levels).unwrap()) {
                let Some(told) = told.get(key) else {
                    // Only what differs from the built-in default was recorded.
                    assert_eq!(source, ConfigSource::Default, "{} {topic} {key}", node.name);
                    continue;
                };
                compared.insert(format!("{key} {source}"));
                assert_eq!(value, told["value"], "{} {topic} {key}", node.name);
                // The broker does not report `log.roll.hours` as the source of `segment.ms`.
                if key != "segment.ms" {
                    assert_eq!(source_number(source), told["source"], "{} {topic} {key}", node.name);
                }
            }
        }
    }
    assert!(compared.len() >= 10, "{compared:?}");
}

#[test]
fn a_topic_deleted_before_the_crash_is_gone_from_the_whole_log() {
    for node in nodes() {
        let folded = fold(&node.dir, None);
        let deleted = node.told["deleted_just_before_the_crash"].as_array().unwrap();
        assert_eq!(deleted.is_empty(), !node.name.ends_with("crashed"));
        for topic in deleted {
            let topic = topic[0].as_str().unwrap();
            assert_eq!(folded.image.topic(topic), None, "{}", node.name);
            let mut named = folded.deleted_topics.values();
            assert!(named.any(|name| name == topic), "{}", node.name);
            assert_eq!(folded.image.topic_configs(topic).count(), 0, "{}", node.name);
        }
        let told_at = node.told["at_ms"].as_i64().unwrap();
        let age = folded.image.timestamp.0 - told_at;
        assert!(age.abs() < 10_000, "{} {age}", node.name);
    }
}

#[test]
fn the_log_alone_and_each_snapshot_with_the_log_give_one_image() {
    for node in nodes() {
        let whole = fold(&node.dir, None);
        assert!(whole.snapshot.is_some());
        let mut dir = node.dir.clone();
        while let Some(name) = fold(&dir, None).snapshot {
            dir.remove(&name);
            assert_eq!(fold(&dir, None).image, whole.image, "{} {name}", node.name);
        }
    }
}

#[test]
fn a_damaged_snapshot_falls_back_to_an_older_one() {
    for node in nodes() {
        let whole = fold(&node.dir, None);
        let newest = whole.snapshot.unwrap();
        let mut dir = node.dir.clone();
        let bytes = dir.get_mut(&newest).unwrap();
        bytes[100] ^= 1;
        let damaged = fold(&dir, None);
        assert_eq!(damaged.image, whole.image);
        assert_eq!(damaged.damaged_files[0].0, newest);
        let bytes = dir.get_mut(&newest).unwrap();
        bytes[100] ^= 1;
        bytes.truncate(bytes.len() - 1);
        assert_eq!(fold(&dir, None).image, whole.image);
    }
}

#[test]
fn a_log_that_starts_after_the_snapshot_is_a_gap_and_one_of_an_older_epoch_is_ignored() {
    let node = nodes().pop().unwrap();
    let log = "00000000000000000000.log";
    let mut dir = node.dir.clone();
    let mut bytes = dir.remove(log).unwrap();
    bytes.drain(..first_batch(&bytes));
    dir.retain(|name, _| !name.ends_with(".checkpoint"));
    dir.insert("00000000000000000001.log".to_owned(), bytes);
    assert!(matches!(fold(&dir, None).anomalies[0], FoldAnomaly::Gap { .. }));

    let mut dir = node.dir.clone();
    let snapshot = dir
        .remove("00000000000000000199-0000000001.checkpoint")
        .or_else(|| dir.remove("00000000000000000205-0000000001.checkpoint"));
    dir.retain(|name, _| name == log);
    dir.insert("00000000000000000007-0000000009.checkpoint".to_owned(), snapshot.unwrap());
    let image = fold(&dir, None).image;
    assert_eq!((image.next_offset, image.epoch), (Offset(7), LeaderEpoch(9)));
}

const LOG: &str = "00000000000000000000.log";

fn fold_log(bytes: &[u8]) -> FoldedMetadata {
    fold(&Files::from([(LOG.to_owned(), bytes.to_vec())]), None)
}

#[test]
fn a_torn_log_ends_at_its_last_complete_batch_and_corruption_is_reported() {
    for node in nodes() {
        let mut bytes = node.dir[LOG].clone();
        let middle = (0..20).fold(0, |at, _| at + first_batch(&bytes[at..]));
        let before = fold_log(&bytes[..middle]).image;
        assert_ne!(before, fold_log(&bytes).image);
        for more in [5, 30, 65] {
            let torn = fold_log(&bytes[..middle + more]);
            assert_eq!(torn.image, before);
            assert_eq!(torn.damaged_files, []);
        }
        bytes[middle + 65] ^= 1;
        let corrupt = fold_log(&bytes);
        assert_eq!(corrupt.image, before);
        assert_eq!(corrupt.damaged_files[0].0, LOG);
    }
}

#[test]
fn a_record_of_a_newer_kafka_is_skipped_and_reported() {
    // The end of a batch of one NoOpRecord: the value's length, frame 1, type 20, version 0, no tags; no headers.
    const NO_OP: [u8; 6] = [8, 1, 20, 0, 0, 0];
    let whole = nodes().pop().unwrap().dir.remove(LOG).unwrap();
    let mut batch = 0..first_batch(&whole);
    while !whole[batch.clone()].ends_with(&NO_OP) {
        batch = batch.end..batch.end + first_batch(&whole[batch.end..]);
    }
    // An unknown record type, and a ConfigRecord of a later version.
    for kind in [[120, 0], [4, 99]] {
        let mut bytes = whole.clone();
        bytes[batch.end - 4..batch.end - 2].copy_from_slice(&kind);
        let crc = crc32c::crc32c(&bytes[batch.start + 21..batch.end]);
        bytes[batch.start + 17..batch.start + 21].copy_from_slice(&crc.to_be_bytes());
        let folded = fold_log(&bytes);
        assert_eq!(folded.image, fold_log(&whole).image);
        let [finding @ FoldAnomaly::UnknownRecord { .. }] = folded.anomalies.as_slice() else {
            panic!("{:?}", folded.anomalies)
        };
        assert!(finding.to_string().contains("may be missing"));
    }
}

fn first_batch(bytes: &[u8]) -> usize {
    12 + usize::try_from(u32::from_be_bytes(bytes[8..12].try_into().unwrap())).unwrap()
}

#[test]
fn quotas_match_the_broker() {
    for node in nodes() {
        let image = image_when_told(&node);
        let mut told: Vec<String> = vec![];
        for quota in node.told["quotas"].as_array().unwrap() {
            let mut entity: Vec<_> = quota["entity"]
                .as_array()
                .unwrap()
                .iter()
                .map(|part| {
                    let kind = part["entityType"].as_str().unwrap().to_owned();
                    (kind, part["entityName"].as_str().map(str::to_owned))
                })
                .collect();
            entity.sort();
            for value in quota["values"].as_array().unwrap() {
                let key = value["key"].as_str().unwrap();
                told.push(format!("{entity:?} {key} {:?}", value["value"].as_f64().unwrap()));
            }
        }
        let mut found: Vec<String> = image
            .quotas()
            .flat_map(|(entity, values)| values.iter().map(move |(key, value)| format!("{entity:?} {key} {value:?}")))
            .collect();
        told.sort();
        found.sort();
        assert_eq!(found, told, "{}", node.name);
        assert!(!told.is_empty());
    }
}

fn level_told(node: &Node, name: &str) -> i64 {
    let mut features = node.told["features"].as_array().unwrap().iter();
    features.find(|pair| pair[0] == name).unwrap()[1].as_i64().unwrap()
}

/// The quorum state and the bootstrap metadata give the same leader, epoch and formatted features as the broker
/// reported.
#[test]
fn quorum_state_and_bootstrap_metadata_match_the_broker() {
    for node in nodes() {
        let home = tempfile::tempdir().unwrap();
        let dir = home.path().join("__cluster_metadata-0");
        std::fs::create_dir(&dir).unwrap();
        for (name, bytes) in node.dir.iter().filter(|(name, _)| !name.is_empty()) {
            std::fs::write(dir.join(name), bytes).unwrap();
        }
        let read = || read_node_files(&RealStorage, &dir, &[home.path().to_owned()]);
        let state = read().quorum.unwrap().unwrap();
        let told = &node.told["quorum"];
        assert_eq!(i64::from(state.leader_id), told["leaderId"], "{}", node.name);
        assert_eq!(i64::from(state.leader_epoch.0), told["leaderEpoch"], "{}", node.name);
        let of_file = |name: &str| {
            let bootstrap = read().bootstrap.unwrap();
            assert_eq!(bootstrap.file, name);
            bootstrap.features.unwrap()
        };
        if node.name.starts_with("4.4.0") {
            let features = of_file("00000000000000000000-0000000000.checkpoint");
            for (name, level) in &features {
                assert_eq!(i64::from(*level), level_told(&node, name), "{name}");
            }
            assert!(features.contains_key("metadata.version"));
        } else {
            assert_eq!(read().bootstrap, None);
        }
        // `bootstrap.checkpoint` takes precedence. A torn one is reported.
        let snapshot = node.dir.keys().rfind(|name| name.ends_with(".checkpoint")).unwrap();
        let bytes = &node.dir[snapshot];
        std::fs::write(home.path().join("bootstrap.checkpoint"), bytes).unwrap();
        let level = of_file("bootstrap.checkpoint")["metadata.version"];
        assert_eq!(i64::from(level), level_told(&node, "metadata.version"));
        std::fs::write(home.path().join("bootstrap.checkpoint"), &bytes[..bytes.len() - 9]).unwrap();
        assert!(read().bootstrap.unwrap().features.is_err());
        std::fs::write(dir.join("quorum-state"), b"{}").unwrap();
        assert!(read().quorum.unwrap().is_err());
    }
}
