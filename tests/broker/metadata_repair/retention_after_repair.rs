//! After a repair, Kafka's retention and cleaner delete nothing that they would have kept.

use std::collections::BTreeMap;
use std::fs;

use test_support::metadata_damage::Log;
use test_support::real_kafka::batches::batches;
use test_support::real_kafka::random::Random;

use super::cluster::{COMBINED, Cluster, Quorum, Variant};

const ALL: [usize; 3] = [1, 2, 3];
const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];
/// Each topic key with its broker key and some values.
const SETTINGS: [(&str, &str, &[&str]); 5] = [
    ("cleanup.policy", "log.cleanup.policy", &["delete", "compact", "compact,delete"]),
    ("retention.ms", "log.retention.ms", &["-1", "3600000", "9000000000"]),
    ("retention.bytes", "log.retention.bytes", &["-1", "5000000", "7000000000"]),
    ("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", &["0", "3600000", "9000000000"]),
    ("delete.retention.ms", "log.cleaner.delete.retention.ms", &["1000", "9000000000"]),
];

/// `clicks` has records only in remote storage, and only a dynamic default keeps the old records of `aged`.
pub(super) fn tiering_and_defaults(version: &str) {
    let mut cluster = Cluster::fill_as(version, Quorum::Static, &[COMBINED], Variant::Tiered);
    let repair = |cluster: &mut Cluster, command: &str| {
        cluster.refuses(1, &[command], "metadata_incomplete");
        let topics = cluster.topics.split(',').chain(["extra"]);
        let lines = topics.map(|topic| format!("{topic} remote.storage.enable={}\n", topic == "clicks"));
        let file = cluster.path("topics");
        fs::write(&file, lines.collect::<String>()).unwrap();
        cluster.apply(1, &[command, "--topic-config", file.to_str().unwrap()]);
        cluster.start(&[1]);
        cluster.prove(&[1]);
        assert!(cluster.reminder(1).contains("aged"));
        command.to_owned()
    };
    cluster.case("only voter, tiered", "directory lost", |cluster| {
        cluster.log(1).lose();
        repair(cluster, "rebuild")
    });
    cluster.case("only voter, tiered", "broker default lost", |cluster| {
        let log = cluster.log(1);
        for segment in log.segments() {
            log.edit(&segment, |bytes| {
                if let Some(position) = memchr::memmem::find(bytes, b"log.retention.ms") {
                    bytes[position] ^= 1;
                }
            });
        }
        let repair = repair(cluster, "repair");
        cluster.ask("alter broker - krescue.retention.off -");
        cluster.ask("settle");
        assert_eq!(cluster.reminder(1), "");
        repair
    });
    cluster.finish();
}

/// The backup was fetched from the running quorum before topics were created, deleted, grown and moved.
pub(super) fn restored_backup(version: &str) {
    let mut cluster = Cluster::fill_as(version, Quorum::Static, &[COMBINED; 3], Variant::BackedUp);
    cluster.case("voter of three", "directory lost on all, with a backup", |cluster| {
        for id in ALL {
            cluster.log(id).lose();
        }
        let facts = ALL.map(|id| cluster.export(id)).join(",");
        let backup = cluster.backup.clone();
        let plan = cluster.apply(1, &["rebuild", "--backup", &backup, "--facts", &facts]).text;
        for change in
            ["settings: last, late.", "settings: reborn.", "directory: gone.", "archive (1 to 2", "backup: moved-0."]
        {
            assert!(plan.contains(change), "{change}: {plan}");
        }
        for id in [2, 3] {
            cluster.apply(id, &["repair", "--from", &cluster.log_dir(1)]);
        }
        cluster.start(&ALL);
        cluster.ask("isr 3");
        assert_eq!(cluster.ask("settings"), "compact 2 2");
        cluster.prove(&ALL);
        cluster.prove_logins();
        assert!(cluster.reminder(3).contains("late"));
        "rebuild from a backup".to_owned()
    });
    cluster.finish();
}

/// What Kafka reports for a topic, as limits that are higher the less it deletes.
fn limits(cluster: &mut Cluster, topic: &str) -> [i64; 4] {
    let described = cluster.ask(&format!("describe {topic}"));
    let values: BTreeMap<&str, &str> = described.split(' ').filter_map(|pair| pair.split_once('=')).collect();
    let limit = |key: &str, applies: bool| match values[key].parse().unwrap() {
        limit @ 0.. if applies => limit,
        _ => i64::MAX,
    };
    let [deletes, compacts] = ["delete", "compact"].map(|policy| values["cleanup.policy"].contains(policy));
    let lag = limit("min.compaction.lag.ms", compacts);
    [
        limit("retention.ms", deletes),
        limit("retention.bytes", deletes),
        lag,
        limit("delete.retention.ms", lag < i64::MAX),
    ]
}

/// Creates, changes and deletes topics and defaults. Returns the topics that are left.
fn make_history(cluster: &mut Cluster, random: &mut Random) -> Vec<&'static str> {
    let mut topics = Vec::new();
    for _ in 0..60 {
        let name = *random.pick(&NAMES);
        let (topic_key, broker_key, values) = *random.pick(&SETTINGS);
        let value = if random.one_in(5) { "-" } else { *random.pick(values) };
        if !topics.contains(&name) {
            cluster.ask(&format!("topic {name} 1"));
            topics.push(name);
        } else if random.one_in(8) {
            cluster.ask(&format!("delete {name}"));
            topics.retain(|topic| *topic != name);
        } else if random.one_in(4) {
            let broker = random.pick(&["-", "1"]);
            cluster.ask(&format!("alter broker {broker} {broker_key} {value}"));
        } else {
            cluster.ask(&format!("alter topic {name} {topic_key} {value}"));
        }
    }
    // The broker has applied every change once it serves a topic from a later update.
    for name in ["y", "z"] {
        cluster.ask(&format!("topic {name} 1"));
        topics.push(name);
    }
    topics
}

/// Damages a log without snapshots, so that every repair writes one.
fn damage_at_random(log: &Log, random: &mut Random) {
    const NO_OP_BYTES: usize = 72;
    for snapshot in log.snapshots().iter().filter(|name| !name.starts_with(&"0".repeat(20))) {
        log.remove(snapshot);
    }
    let mut places = Vec::new();
    for segment in log.segments() {
        let bytes = fs::read(log.0.join(&segment)).unwrap();
        let mut ends: Vec<usize> = batches(&bytes).iter().map(|batch| batch.position).collect();
        ends.push(bytes.len());
        places.extend(ends.windows(2).map(|pair| (segment.clone(), pair[0], pair[1])));
    }
    let changes = places.iter().rposition(|(_, start, end)| end - start > NO_OP_BYTES).unwrap();
    places.truncate(changes);
    let hits_no_op = random.one_in(5);
    places.retain(|(_, start, end)| (end - start == NO_OP_BYTES) == hits_no_op);
    for _ in 0..random.between(1, 3) {
        let (segment, start, end) = random.pick(&places);
        let position = random.between(start + 61, end - 1);
        let bit = random.below(8);
        log.edit(segment, |bytes| bytes[position] ^= 1 << bit);
    }
    match random.below(8) {
        0 => log.lose(),
        1 => log.remove(&random.pick(&places).0),
        _ => {}
    }
}

pub(super) fn random_histories(version: &str) {
    let number = |name: &str| std::env::var(name).map_or(1, |text| text.parse::<u64>().unwrap());
    let first = number("KRESCUE_SEED");
    for seed in first..first + number("KRESCUE_ROUNDS") {
        let mut random = Random::new(seed);
        let mut cluster = Cluster::format(version, Quorum::Static, &[COMBINED], Variant::Plain);
        cluster.start(&[1]);
        let topics = make_history(&mut cluster, &mut random);
        let original: Vec<_> = topics.iter().map(|topic| limits(&mut cluster, topic)).collect();
        cluster.kill(&[1]);
        cluster.keep_as_filled();
        for round in 1..=6 {
            cluster.case("only voter", &format!("KRESCUE_SEED={seed}, damage {round}"), |cluster| {
                damage_at_random(&cluster.log(1), &mut random);
                let advice = cluster.advice(1);
                let plan = cluster.apply(1, &[if advice == "rebuild" { "rebuild" } else { "repair" }]).text;
                cluster.start(&[1]);
                for (topic, before) in topics.iter().zip(&original) {
                    let after = limits(cluster, topic);
                    let is_named = plan.contains(&format!("\"Topic {topic} "));
                    let deletes_less = before.iter().zip(after).all(|(before, after)| after >= *before);
                    assert!(
                        after == *before || deletes_less && is_named,
                        "{topic}: {before:?} became {after:?}\n{plan}"
                    );
                }
                advice
            });
        }
        cluster.finish();
    }
}
