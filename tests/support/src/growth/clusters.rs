//! Grows two real mirrored clusters to a given size.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;

use krescue::terms::{LeaderEpoch, Offset, Timestamp};
use krescue::testing::format::group_record::partition_of_group;
use krescue::testing::format::mirror_record::{MirrorCheckpoint, OffsetSync};
use krescue::testing::format::producer_snapshot;
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{BatchHeader, HEADER_LEN, UncheckedBatch, encode_batch};
use krescue::testing::terms::Uuid;

use crate::REPOSITORY;
use crate::fixture::partition_dir;

/// The time of the added records, which are past the default retention of 7 days.
const WRITTEN: Timestamp = Timestamp(1_700_000_000_000);
/// The time of the added commits, shortly before the source was killed.
const COMMITTED: i64 = 1_796_079_200_000;
/// `offsets.topic.num.partitions` of both clusters.
const OFFSETS_PARTITIONS: i32 = 4;

/// The key and the value of a record.
type Pair = (Vec<u8>, Vec<u8>);

/// What is added to the clusters. The source crashed before it flushed any of it.
#[derive(Debug, Clone)]
pub struct Shape {
    /// The topics are named `t0`, `t1` and so on.
    pub topics: i32,
    /// The partitions of each topic.
    pub partitions: i32,
    /// The segments of each partition. Each has one record and a leader epoch of its own.
    pub segments: i32,
    /// The consumer groups. Each has a commit in every added partition.
    pub groups: Vec<String>,
}

impl Shape {
    /// Returns the shape with `count` of `what`: `segments`, `partitions`, `topics` or `groups`.
    pub fn of(what: &str, count: i32) -> Self {
        let or = |name: &str, few: i32| if what == name { count } else { few };
        Self {
            topics: or("topics", 1),
            partitions: or("partitions", 1),
            segments: or("segments", 2),
            groups: (0..or("groups", 1)).map(|n| format!("g{n}")).collect(),
        }
    }

    /// Writes `primary`, `secondary` and `mm2.properties` into the empty `folder`.
    pub fn write(&self, folder: &Path) {
        let golden = Path::new(REPOSITORY).join("tests/golden/mirror");
        let packed = fs::read(golden.join("source-killed-4.3.1.tar.zst")).unwrap();
        krescue::testing::disk::unpack(&packed, folder).unwrap();
        // `preflight` binds the broker's ports to see whether they are free. With port 0 it cannot take another test's port.
        let config = folder.join("primary/server.properties");
        let text = fs::read_to_string(&config).unwrap();
        let text = text.replace("/var/lib/kafka", folder.join("primary").to_str().unwrap());
        fs::write(config, text + "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n").unwrap();
        self.write_topics(&folder.join("primary/data1"), "", self.segments);
        self.write_topics(&folder.join("secondary/data1"), "primary.", 1);
        self.write_mirror_records(folder);
    }

    fn each_partition(&self) -> impl Iterator<Item = (String, i32)> + use<> {
        let partitions = self.partitions;
        (0..self.topics).flat_map(move |topic| (0..partitions).map(move |n| (format!("t{topic}"), n)))
    }

    fn write_topics(&self, log_dir: &Path, prefix: &str, segments: i32) {
        let mut metadata = Vec::new();
        for (topic, partition) in self.each_partition() {
            let mut id = [b'-'; 16];
            id[..topic.len()].copy_from_slice(topic.as_bytes());
            let name = format!("{prefix}{topic}");
            if partition == 0 {
                metadata.push((Vec::new(), topic_record(&name, id)));
            }
            metadata.push((Vec::new(), partition_record(id, partition, segments - 1)));
            write_partition(&log_dir.join(format!("{name}-{partition}")), id, segments);
        }
        append(&log_dir.join("__cluster_metadata-0"), &metadata);
        for (file, offset) in [("recovery-point", 0), ("replication", segments)] {
            let path = log_dir.join(format!("{file}-offset-checkpoint"));
            let text = fs::read_to_string(&path).unwrap();
            let mut lines: Vec<String> = text.lines().skip(2).map(str::to_owned).collect();
            let added = self.each_partition();
            lines.extend(added.map(|(topic, n)| format!("{prefix}{topic} {n} {offset}")));
            fs::write(path, format!("0\n{}\n{}\n", lines.len(), lines.join("\n"))).unwrap();
        }
    }

    /// Writes the offset syncs, the groups' commits on the source and their checkpoints on the target.
    fn write_mirror_records(&self, folder: &Path) {
        let mut syncs = Vec::new();
        let mut checkpoints = Vec::new();
        let mut commits = vec![Vec::new(); usize::try_from(OFFSETS_PARTITIONS).unwrap()];
        let upstream = Offset(0);
        let downstream = Offset(0);
        for (topic, partition) in self.each_partition() {
            let topic = topic.as_str();
            syncs.push(OffsetSync { topic, partition, upstream, downstream }.encode());
            for group in &self.groups {
                let place = partition_of_group(group, OFFSETS_PARTITIONS).unwrap();
                commits[usize::try_from(place).unwrap()].push(commit(group, topic, partition));
                let topic = &format!("primary.{topic}");
                let metadata = "";
                checkpoints.push(MirrorCheckpoint { group, topic, partition, upstream, downstream, metadata }.encode());
            }
        }
        let source = |name: &str| partition_dir(&folder.join("primary"), name);
        append(&source("mm2-offset-syncs.secondary.internal-0"), &syncs);
        for (number, commits) in commits.iter().enumerate() {
            append(&source(&format!("__consumer_offsets-{number}")), commits);
        }
        append(&partition_dir(&folder.join("secondary"), "primary.checkpoints.internal-0"), &checkpoints);
    }
}

pub fn write_partition(dir: &Path, topic_id: [u8; 16], segments: i32) {
    fs::create_dir(dir).unwrap();
    let metadata = format!("version: 0\ntopic_id: {}", Uuid(topic_id));
    fs::write(dir.join("partition.metadata"), metadata).unwrap();
    let mut epochs = format!("0\n{segments}\n");
    for base in 0..segments {
        writeln!(epochs, "{base} {base}").unwrap();
        let record = [(b"k".to_vec(), vec![b'v'; 100])];
        let log = batch(Offset(base.into()), LeaderEpoch(base), WRITTEN, &record);
        let time_index = [&WRITTEN.0.to_be_bytes()[..], &[0; 4]].concat();
        let file = |suffix: &str| dir.join(format!("{base:020}.{suffix}"));
        fs::write(file("log"), log).unwrap();
        // The index was not trimmed, so a recovery has a step for each segment.
        fs::write(file("index"), [0; 16]).unwrap();
        fs::write(file("timeindex"), time_index).unwrap();
        if base > 0 {
            fs::write(file("snapshot"), producer_snapshot::encode(&[])).unwrap();
        }
    }
    fs::write(dir.join("leader-epoch-checkpoint"), epochs).unwrap();
}

/// Appends `records` to the last segment of a partition.
pub fn append(dir: &Path, records: &[Pair]) {
    let files = fs::read_dir(dir).unwrap().map(|file| file.unwrap().path());
    let logs = files.filter(|path| path.extension().is_some_and(|extension| extension == "log"));
    let path = logs.max().unwrap();
    let base = path.file_stem().unwrap().to_str().unwrap().parse().unwrap();
    let mut next = Offset(base);
    let mut epoch = LeaderEpoch(0);
    let bytes = fs::read(&path).unwrap();
    let mut rest = bytes.as_slice();
    while let Ok((batch, after)) = UncheckedBatch::split_first(rest) {
        let header = batch.header();
        (next, epoch, rest) = (header.next_offset(), header.partition_leader_epoch, after);
    }
    let mut file = File::options().append(true).open(&path).unwrap();
    for records in records.chunks(100) {
        file.write_all(&batch(next, epoch, Timestamp(COMMITTED), records)).unwrap();
        next = next.plus(records.len().try_into().unwrap());
    }
}

pub fn batch(base: Offset, epoch: LeaderEpoch, time: Timestamp, pairs: &[Pair]) -> Vec<u8> {
    let mut records = Vec::new();
    for (offset_delta, (key, value)) in (0..).zip(pairs) {
        let record = NewRecord {
            offset_delta,
            key: Some(key.as_slice()).filter(|key| !key.is_empty()),
            value: Some(value),
            ..NewRecord::default()
        };
        record.encode_into(&mut records);
    }
    let mut header = BatchHeader::decode(&[0; HEADER_LEN]).unwrap();
    (header.base_offset, header.partition_leader_epoch, header.magic) = (base, epoch, 2);
    (header.base_timestamp, header.max_timestamp) = (time, time);
    (header.producer_id.0, header.producer_epoch.0, header.base_sequence) = (-1, -1, -1);
    header.records_count = pairs.len().try_into().unwrap();
    header.last_offset_delta = header.records_count - 1;
    encode_batch(&header, &records)
}

/// Encodes a commit of offset 1: version 1 of the key and version 3 of the value.
pub fn commit(group: &str, topic: &str, partition: i32) -> Pair {
    let string = |text: &str| [&i16::try_from(text.len()).unwrap().to_be_bytes(), text.as_bytes()].concat();
    let key = [&[0, 1][..], &string(group), &string(topic), &partition.to_be_bytes()];
    let value = [&[0, 3][..], &1_i64.to_be_bytes(), &[0xff; 4], &string(""), &COMMITTED.to_be_bytes()];
    (key.concat(), value.concat())
}

/// Encodes version 0 of a `TopicRecord`.
pub fn topic_record(name: &str, id: [u8; 16]) -> Vec<u8> {
    let len = u8::try_from(name.len() + 1).unwrap();
    [&[1, 2, 0, len][..], name.as_bytes(), &id, &[0]].concat()
}

/// Encodes version 0 of a `PartitionRecord` whose only replica is broker 1.
fn partition_record(id: [u8; 16], partition: i32, leader_epoch: i32) -> Vec<u8> {
    let epochs = [leader_epoch.to_be_bytes(), [0; 4]].concat();
    let leader = [0, 0, 0, 1];
    let replicas = [2, 0, 0, 0, 1];
    [&[1, 3, 0][..], &partition.to_be_bytes(), &id, &replicas, &replicas, &[1, 1], &leader, &epochs, &[0]].concat()
}
