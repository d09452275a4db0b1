//! Changes of the metadata log and of the small files in the log dirs.

use std::fs;
use std::path::{Path, PathBuf};

use test_support::fixture::edit;
use test_support::real_kafka::random::Random;

use super::node::Node;
use super::{Case, Kind};

const METADATA: &str = "data1/__cluster_metadata-0";

/// A name, and how to find the file.
type Target = (&'static str, fn(&Node, &mut Random) -> PathBuf);
/// A name, and what is done to the file.
type Harm = (&'static str, fn(&Path, &mut Random));

const OLD_SEGMENT: Target =
    ("metadata segment before the snapshot", |node, random| random.pick(&segments(node).0).clone());
const NEW_SEGMENT: Target = ("metadata segment after the snapshot", |node, random| {
    let later = segments(node).1;
    random.pick(&later[..later.len() - 1]).clone()
});
const TOPIC_SEGMENT: Target = ("metadata segment with a new topic", |node, random| {
    let name = random.pick(&[b"new-a", b"new-b", b"new-c"]);
    let has_topic = |path: &PathBuf| memchr::memmem::find(&fs::read(path).unwrap(), *name).is_some();
    segments(node).1.into_iter().find(has_topic).unwrap()
});
const LAST_SEGMENT: Target = ("last metadata segment", |node, _| segments(node).1.pop().unwrap());
/// It is empty after a kill that has followed a roll.
const ACTIVE_SEGMENT: Target = ("active metadata segment", |node, _| files(node, "log").pop().unwrap());
const SNAPSHOT: Target = ("newest snapshot", |node, _| files(node, "checkpoint").pop().unwrap());
const OLD_SNAPSHOT: Target = ("older snapshot", |node, _| files(node, "checkpoint").into_iter().nth_back(1).unwrap());
const METADATA_INDEX: Target = ("metadata index", |node, random| random.pick(&files(node, "index")).clone());
const QUORUM_STATE: Target = ("quorum-state", |node, _| node.path(METADATA).join("quorum-state"));
const METADATA_EPOCHS: Target =
    ("metadata leader-epoch-checkpoint", |node, _| node.path(METADATA).join("leader-epoch-checkpoint"));
const METADATA_ID: Target = ("metadata partition.metadata", |node, _| node.path(METADATA).join("partition.metadata"));
const FIRST_META: Target = ("first meta.properties", |node, _| node.path("data1/meta.properties"));
const SECOND_META: Target = ("second meta.properties", |node, _| node.path("data2/meta.properties"));
const RECOVERY_POINTS: Target =
    ("recovery points", |node, random| log_dir(node, random).join("recovery-point-offset-checkpoint"));
const LOG_STARTS: Target =
    ("log start offsets", |node, random| log_dir(node, random).join("log-start-offset-checkpoint"));
const HIGH_WATERMARKS: Target =
    ("high watermarks", |node, random| log_dir(node, random).join("replication-offset-checkpoint"));
const TOPIC_ID: Target =
    ("partition.metadata", |node, random| random.pick(&node.partitions()).join("partition.metadata"));
const EPOCHS: Target =
    ("leader-epoch-checkpoint", |node, random| random.pick(&node.partitions()).join("leader-epoch-checkpoint"));
const BOOTSTRAP: Target = ("bootstrap.checkpoint", |node, _| node.path("data1/bootstrap.checkpoint"));

const REMOVED: Harm = ("removed", |path, _| fs::remove_file(path).unwrap());
const EMPTIED: Harm = ("emptied", |path, _| fs::write(path, b"").unwrap());
const ZEROED: Harm = ("zeroed", |path, _| edit(path, |bytes| bytes.fill(0)));
const GARBAGE: Harm = ("overwritten", |path, random| {
    fs::write(path, random.bytes(64)).unwrap();
});
const TRUNCATED: Harm = ("truncated", |path, random| {
    edit(path, |bytes| {
        bytes.truncate(random.between(1, bytes.len() - 2));
    });
});
const FLIPPED: Harm = ("with a flipped bit", |path, random| {
    edit(path, |bytes| {
        let at = random.below(bytes.len());
        bytes[at] ^= 1 << random.below(7);
    });
});
/// No checksum covers the base offset and the leader epoch of a batch.
const OFFSET_FLIPPED: Harm = ("with a flipped base offset", |path, random| {
    edit(path, |bytes| {
        bytes[random.between(5, 7)] ^= 1 << random.below(8);
    });
});
const EPOCH_FLIPPED: Harm = ("with a flipped leader epoch", |path, random| {
    edit(path, |bytes| bytes[15] ^= 1 << random.below(8));
});
const FIRST_BATCH_ONLY: Harm = ("cut after its first batch", |path, _| {
    edit(path, |bytes| {
        let length = u32::from_be_bytes(bytes[8..12].try_into().unwrap());
        bytes.truncate(12 + length as usize);
    });
});
const ZERO_TAIL: Harm = ("with zeros at the end", |path, random| {
    edit(path, |bytes| bytes.extend(vec![0; random.between(1, 4096)]));
});

pub(super) fn metadata_log() -> Vec<Case> {
    let mut cases = combine(
        Kind::Damage,
        &[
            (OLD_SEGMENT, &[FLIPPED, TRUNCATED, OFFSET_FLIPPED]),
            (NEW_SEGMENT, &[FLIPPED, REMOVED, EPOCH_FLIPPED]),
            (TOPIC_SEGMENT, &[REMOVED, EMPTIED, ZEROED, OFFSET_FLIPPED]),
            (LAST_SEGMENT, &[TRUNCATED, REMOVED]),
            (SNAPSHOT, &[FLIPPED, TRUNCATED, EMPTIED, FIRST_BATCH_ONLY, REMOVED]),
            (METADATA_INDEX, &[GARBAGE]),
        ],
    );
    cases.push(case("metadata dir removed", Kind::Fatal, |node| {
        fs::remove_dir_all(node.path(METADATA)).unwrap();
    }));
    cases.push(case("snapshots and first segment removed", Kind::Fatal, |node| {
        let first = segments(node).0.remove(0);
        for file in files(node, "checkpoint").into_iter().chain([first]) {
            fs::remove_file(file).unwrap();
        }
    }));
    cases
}

pub(super) fn small_files() -> Vec<Case> {
    let mut cases = combine(
        Kind::Damage,
        &[
            (QUORUM_STATE, &[EMPTIED, TRUNCATED, FLIPPED]),
            (METADATA_EPOCHS, &[ZEROED, FLIPPED]),
            (METADATA_ID, &[EMPTIED, FLIPPED]),
            (FIRST_META, &[ZEROED, FLIPPED]),
            (SECOND_META, &[REMOVED, TRUNCATED]),
            (RECOVERY_POINTS, &[GARBAGE]),
            (LOG_STARTS, &[GARBAGE]),
            (HIGH_WATERMARKS, &[GARBAGE]),
            (TOPIC_ID, &[EMPTIED, REMOVED, FLIPPED]),
            (EPOCHS, &[ZEROED, TRUNCATED]),
            (BOOTSTRAP, &[GARBAGE, EMPTIED]),
        ],
    );
    cases.push(case("a partition dir is removed", Kind::Damage, |node| {
        fs::remove_dir_all(&node.partitions()[0]).unwrap();
    }));
    cases
}

pub(super) fn harmless() -> Vec<Case> {
    let mut cases = combine(
        Kind::Harmless,
        &[
            (OLD_SEGMENT, &[REMOVED]),
            (ACTIVE_SEGMENT, &[ZERO_TAIL]),
            (OLD_SNAPSHOT, &[FLIPPED]),
            (QUORUM_STATE, &[REMOVED]),
            (METADATA_EPOCHS, &[EMPTIED]),
        ],
    );
    cases.push(case("stale files and missing checkpoints", Kind::Harmless, |node| {
        let part = "00000000000000009999-0000000009.checkpoint.part";
        fs::write(node.path(METADATA).join(part), "half").unwrap();
        fs::write(node.path("data2/notes.txt"), "a file that Kafka ignores").unwrap();
        for name in ["recovery-point", "replication", "log-start"] {
            let _ = fs::remove_file(node.path(&format!("data2/{name}-offset-checkpoint")));
        }
    }));
    cases
}

fn case(name: &str, kind: Kind, change: fn(&Node)) -> Case {
    Case { name: name.to_owned(), kind, change: Box::new(move |node, _| change(node)) }
}

fn combine(kind: Kind, targets: &[(Target, &[Harm])]) -> Vec<Case> {
    let mut cases = Vec::new();
    for &((file, find), harms) in targets {
        cases.extend(harms.iter().map(|&(how, harm)| Case {
            name: format!("{file} {how}"),
            kind,
            change: Box::new(move |node, random| harm(&find(node, random), random)),
        }));
    }
    cases
}

fn log_dir(node: &Node, random: &mut Random) -> PathBuf {
    node.path(random.pick::<&str>(&["data1", "data2"]))
}

/// Returns the files of the metadata log with this extension, oldest first.
fn files(node: &Node, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(node.path(METADATA)).unwrap();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| path.extension().is_some_and(|actual| actual == extension));
    paths.sort();
    paths
}

/// Returns the metadata segments that the newest snapshot covers completely, and the others.
fn segments(node: &Node) -> (Vec<PathBuf>, Vec<PathBuf>) {
    let offset = |path: &PathBuf| path.file_name().unwrap().to_str().unwrap()[..20].to_owned();
    let snapshot = offset(&files(node, "checkpoint").pop().unwrap());
    let mut covered = files(node, "log");
    let first_needed = covered.iter().rposition(|path| offset(path) <= snapshot);
    let mut later = covered.split_off(first_needed.unwrap());
    // A kill between a roll and the next append leaves an empty segment, which has no byte to damage.
    later.retain(|path| fs::metadata(path).unwrap().len() > 0);
    (covered, later)
}
