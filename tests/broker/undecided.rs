//! One undecided partition rules out the clean shutdown marker, and Kafka still rereads none of the others.

use std::fs;
use std::path::Path;

use test_support::real_kafka::batches::batches;
use test_support::real_kafka::checkpoint::RECOVERY_POINT;
use test_support::real_kafka::compare::{differences_after_interruption, is_compared};
use test_support::real_kafka::krescue::Target;
use test_support::real_kafka::source::Source;
use test_support::real_kafka::tree::{self, Tree};

use crate::hand_over::{cut_tails, partition_dirs, scanned_segments, served_to};
use crate::partial_plans::boot;
use crate::reference_loader::work_folder;

const UNDECIDED: &str = "one-segment-0";

#[test]
fn kafka_scans_only_the_undecided_partition_3_9_1() {
    only_the_undecided("3.9.1");
}

#[test]
fn kafka_scans_only_the_undecided_partition_4_4_0() {
    only_the_undecided("4.4.0");
}

fn only_the_undecided(version: &str) {
    let source = Source::shared(version);
    let folder = work_folder(&format!("undecided-{version}"));
    let [alone, ours] = ["alone", "ours"].map(|side| folder.join(side));
    source.copy_to(&alone);
    cut_tails(&alone);
    let dir = corrupt(&source, &alone);
    tree::copy(&alone, &ours);
    source.write_properties(&ours);
    let target = Target { folder: &ours, version, now: source.now };
    let mut words = String::from("recover --json --hand-over clean --apply --yes-to-all");
    for line in target.run(&["recover", "--json"]).lines {
        let name = format!("{}-{}", line["topic"].as_str().unwrap_or(""), line["partition"]);
        if line["kind"] == "partition"
            && line["verdict"] != "nothing"
            && line["verdict"] != "recover"
            && line["verdict"] != "skipped"
            && name != UNDECIDED
        {
            words.extend([" --decide ", &name, "=like-kafka"]);
        }
    }
    let answer = target.run(&words.split(' ').collect::<Vec<_>>());
    assert_eq!(answer.exit, 3, "{}", answer.tail());
    assert!(!ours.join(dir).join(".kafka_cleanshutdown").exists());
    check_interruptions(&source, &folder, dir);

    let left = tree::read(&ours.join(dir), is_compared);
    let expected = served_to(&source.kafka, &alone, "true", |_| {});
    let found = served_to(&source.kafka, &ours, "true", |log| {
        let mut scanned = scanned_segments(log);
        assert_eq!(scanned.len(), partition_dirs(&ours.join(dir)).len());
        scanned.retain(|(base, name)| !left[&format!("{name}/{base:020}.log")].whole().is_empty());
        assert_eq!(scanned, [(0, UNDECIDED.to_owned())]);
    });
    let mut compared = 0;
    for (name, records) in &expected {
        // The log cleaner may have run.
        if !name.contains("compacted") && !name.starts_with("__") {
            assert_eq!(&found[name], records, "{name}");
            compared += records.len();
        }
    }
    assert!(compared > 1000, "{compared}");
    fs::remove_dir_all(&folder).unwrap();
}

/// Corrupts the second batch of [`UNDECIDED`], and returns its log dir.
fn corrupt(source: &Source, node: &Path) -> &'static str {
    let mut dirs = ["data1", "data2"].into_iter();
    let dir = dirs.find(|dir| node.join(dir).join(UNDECIDED).exists()).unwrap();
    let log = format!("{dir}/{UNDECIDED}/{:020}.log", 0);
    let mut bytes = fs::read(source.folder.join(&log)).unwrap();
    let position = batches(&bytes)[1].position;
    bytes[position + 17] ^= 0xff;
    fs::write(node.join(log), bytes).unwrap();
    dir
}

/// Lets Kafka load the finished log dir, and each subset of the new files under the old recovery points. Records,
/// indexes, transactions, producers and epochs must be those of Kafka's own recovery.
fn check_interruptions(source: &Source, folder: &Path, dir: &str) {
    let [before, after] = ["alone", "ours"].map(|name| tree::read(&folder.join(name).join(dir), is_compared));
    let new = after.keys().filter(|name| !before.contains_key(*name));
    let new: Vec<&str> = new.filter_map(|name| name.strip_suffix("log")).collect();
    assert!(new.len() > 10, "{new:?}");
    let mut finished = after
        .iter()
        .filter(|(name, _)| name.ends_with("index") && !name.starts_with(UNDECIDED) && !name.starts_with("__cluster"));
    let padded = finished.find(|(_, file)| file.length > file.bytes.len() as u64 + 12);
    assert_eq!(padded, None);
    let loaded = |side: &str, change: &dyn Fn(&Path)| -> Tree {
        let copy = folder.join("loaded");
        tree::copy(&folder.join(side), &copy);
        source.write_properties(&copy);
        change(&copy.join(dir));
        boot(source, &copy);
        let mut files = tree::read(&copy.join(dir), |name| name.contains('/') && is_compared(name));
        // Kafka pads the indexes of whichever segment is the active one.
        for (_, index) in files.iter_mut().filter(|(name, _)| name.ends_with("index")) {
            index.length = index.bytes.len() as u64;
        }
        files.retain(|name, file| !(new.iter().any(|stem| name.starts_with(stem)) && file.whole().is_empty()));
        fs::remove_dir_all(copy).unwrap();
        files
    };
    let kafka = loaded("alone", &|_| {});
    for subset in (0..8_u8).map(Some).chain([None]) {
        let found = loaded("ours", &|dir| {
            let Some(subset) = subset else { return };
            before[RECOVERY_POINT].write(&dir.join(RECOVERY_POINT));
            for (bit, suffix) in [(1, "log"), (2, "index"), (4, "timeindex")] {
                for stem in new.iter().filter(|_| subset & bit == 0) {
                    fs::remove_file(dir.join(format!("{stem}{suffix}"))).unwrap();
                }
            }
        });
        let wrong = differences_after_interruption(&kafka, &found, source.now);
        assert!(wrong.is_empty(), "{subset:?}: {wrong:#?}");
    }
}
