//! A real node that is its own only voter, in a temporary folder.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::UNIX_EPOCH;

use krescue::terms::{LeaderEpoch, Timestamp};
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{BatchHeader, encode_batch};
use serde_json::Value;
use tempfile::TempDir;
use test_support::apply::contents;
use test_support::batch::plain_header;
use test_support::metadata_damage::{Log, names};
use test_support::metadata_log::compact;
use test_support::program::{RunOutput, run};
use test_support::volumes::fast_tempdir;

pub(super) type Files = BTreeMap<PathBuf, Vec<u8>>;

pub(super) const ONLY_VOTER: &str = "controller.quorum.voters=1@127.0.0.1:0";

pub(crate) struct Node {
    folder: TempDir,
    pub(super) log: Log,
    release: &'static str,
}

/// The files of the node. Its indexes are emptied, because they are preallocated and the tests compare every byte.
static FILES: LazyLock<Files> = LazyLock::new(|| {
    let folder = tempfile::tempdir().unwrap();
    let archive = include_bytes!("../../golden/damaged-metadata/combined-4.4.0.tar.zst");
    krescue::testing::disk::unpack(archive, folder.path()).unwrap();
    fs::remove_dir_all(folder.path().join("rebuilt")).unwrap();
    for log_dir in ["data1", "data2"].map(|name| folder.path().join(name)) {
        for dir in names(&log_dir).iter().map(|name| log_dir.join(name)) {
            for name in names(&dir).iter().filter(|name| name.ends_with("index")) {
                fs::write(dir.join(name), "").unwrap();
            }
        }
    }
    contents(folder.path())
});

impl Node {
    pub(crate) fn new() -> Self {
        Self::with(|_| true)
    }

    /// Returns the node with the partitions of `orders` only, and without indexes and producer snapshots.
    pub(super) fn small() -> Self {
        let node = Self::with(|path| {
            let is_needed = path.matches('/').count() < 2 || path.contains("/orders-") || path.contains("/__cluster_");
            is_needed && !["index", ".snapshot"].iter().any(|end| path.ends_with(end))
        });
        node.keep_high_watermarks(|line| line.starts_with("orders "));
        node
    }

    /// Removes the other entries, as Kafka does when it deletes a topic.
    pub(super) fn keep_high_watermarks(&self, keeps: impl Fn(&str) -> bool) {
        for file in ["data1", "data2"].map(|dir| self.path(dir).join("replication-offset-checkpoint")) {
            let all = fs::read_to_string(&file).unwrap();
            let kept: Vec<_> = all.split_inclusive('\n').skip(2).filter(|line| keeps(line)).collect();
            fs::write(&file, format!("0\n{}\n{}", kept.len(), kept.concat())).unwrap();
            fs::File::open(file).unwrap().set_modified(UNIX_EPOCH).unwrap();
        }
    }

    fn with(keeps: impl Fn(&str) -> bool) -> Self {
        let folder = fast_tempdir();
        for (path, bytes) in FILES.iter().filter(|(path, _)| keeps(path.to_str().unwrap())) {
            let path = folder.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, bytes).unwrap();
            // A partition that was written after the metadata log would make each copy of that log look old.
            fs::File::open(path).unwrap().set_modified(UNIX_EPOCH).unwrap();
        }
        let node = Self { log: Log::of(folder.path()), folder, release: "4.4.0" };
        node.configure("");
        node
    }

    /// Writes `server.properties`. The lines in `more` take precedence.
    pub(super) fn configure(&self, more: &str) {
        let text = format!(
            "process.roles=broker,controller\nnode.id=1\n{ONLY_VOTER}\n\
             listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\ncontroller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n\
             offsets.topic.num.partitions=4\noffsets.topic.replication.factor=1\n\
             transaction.state.log.num.partitions=4\ntransaction.state.log.replication.factor=1\n\
             log.dirs={0}/data1,{0}/data2\n{more}\n",
            self.root().display()
        );
        fs::write(self.path("server.properties"), text).unwrap();
    }

    pub(super) fn add_setting(&self, line: &str) {
        let path = self.path("server.properties");
        fs::write(&path, fs::read_to_string(&path).unwrap() + line + "\n").unwrap();
    }

    pub(super) fn on_release(self, release: &'static str) -> Self {
        Self { release, ..self }
    }

    /// Appends a batch with these records to the metadata log.
    pub(super) fn append(&self, values: &[Vec<u8>]) {
        let mut records = Vec::new();
        let count = i32::try_from(values.len()).unwrap();
        if count == 0 {
            return;
        }
        for (value, offset_delta) in values.iter().zip(0..) {
            let value = Some(value.as_slice());
            NewRecord { offset_delta, value, ..NewRecord::default() }.encode_into(&mut records);
        }
        let end = self.check();
        let offset = end["end_offset"].as_i64().unwrap();
        let time = Timestamp(1_798_263_900_000);
        let header = BatchHeader {
            partition_leader_epoch: LeaderEpoch(end["epoch"].as_i64().unwrap().try_into().unwrap()),
            ..plain_header(offset, time, count)
        };
        let batch = encode_batch(&header, &records);
        match self.log.segments().pop() {
            Some(last) => self.log.edit(&last, |bytes| bytes.extend(batch)),
            None => self.log.write(&format!("{offset:020}.log"), &batch),
        }
    }

    /// Returns the overrides of a topic in the metadata log.
    pub(super) fn configs(&self, topic: &str) -> Value {
        let mut topics = self.metadata(&["show"]).kind("metadata_topic").into_iter();
        topics.find(|line| line["topic"] == topic).unwrap()["configs"].take()
    }

    pub(crate) fn root(&self) -> &Path {
        self.folder.path()
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root().join(name)
    }

    pub(super) fn replace(&self, file: &str, old: &str, new: &str) {
        let text = fs::read_to_string(self.path(file)).unwrap();
        assert!(text.contains(old), "{text}");
        fs::write(self.path(file), text.replace(old, new)).unwrap();
    }

    /// Renames a partition as Kafka does when the metadata does not know it, and returns the new name.
    pub(crate) fn make_stray(&self, dir: &str) -> String {
        let stray = format!("{dir}.0123456789abcdef0123456789abcdef-stray");
        fs::rename(self.path(dir), self.path(&stray)).unwrap();
        stray
    }

    /// Returns the files of both log dirs.
    pub(super) fn files(&self) -> Files {
        let of = |dir: &'static str| {
            let files = contents(&self.path(dir)).into_iter();
            files.map(move |(path, bytes)| (Path::new(dir).join(path), bytes))
        };
        of("data1").chain(of("data2")).collect()
    }

    pub(super) fn state(&self) -> PathBuf {
        self.path("state")
    }

    pub(super) fn text(&self, words: &[&str]) -> RunOutput {
        let target = ["--config", "server.properties", "--state-dir", "state"];
        let release = ["--kafka-version", self.release];
        run(self.root(), &[&target, &release[..], words].concat())
    }

    pub(super) fn run(&self, words: &[&str]) -> RunOutput {
        self.text(&[words, &["--json"]].concat())
    }

    pub(super) fn metadata(&self, words: &[&str]) -> RunOutput {
        self.run(&[&["metadata"], words].concat())
    }

    /// Returns the line `metadata_log` of `metadata check`.
    pub(super) fn check(&self) -> Value {
        self.metadata(&["check"]).kind("metadata_log").remove(0)
    }

    #[track_caller]
    pub(super) fn apply(&self, words: &[&str]) -> RunOutput {
        self.metadata(&[words, &["--apply", "--yes-to-all"]].concat()).exits(0)
    }

    /// Returns the name and the id of each topic in the metadata log.
    pub(super) fn topics(&self) -> Vec<(Value, Value)> {
        let topics = self.metadata(&["show"]).kind("metadata_topic").into_iter();
        topics.map(|topic| (topic["topic"].clone(), topic["topic_id"].clone())).collect()
    }

    /// Checks that `metadata WORDS --apply` fails with the error `code` and changes no file. Returns the output.
    #[track_caller]
    pub(super) fn refuses(&self, words: &[&str], code: &str) -> String {
        let before = self.files();
        let ran = self.metadata(&[words, &["--apply", "--yes-to-all"]].concat());
        assert_eq!(ran.summary()["error_code"], code, "{}", ran.out);
        assert!(self.files() == before, "a file changed");
        ran.out
    }

    /// Writes this node's facts to a file, and returns its path.
    pub(super) fn export(&self) -> String {
        let facts = self.text(&["metadata", "export"]).exits(0);
        fs::write(self.path("facts.json"), facts.out).unwrap();
        self.path("facts.json").display().to_string()
    }

    /// Makes this node a controller without partitions.
    pub(super) fn into_controller(self) -> Self {
        for dir in ["data1", "data2"].map(|name| self.path(name)) {
            let partitions = names(&dir).into_iter().map(|name| dir.join(name));
            for path in partitions.filter(|path| path.is_dir() && *path != self.log.0) {
                fs::remove_dir_all(path).unwrap();
            }
        }
        self.configure("process.roles=controller\nlisteners=CONTROLLER://127.0.0.1:0");
        self
    }

    /// Makes this node a broker-only node 2.
    pub(crate) fn into_second_broker(self) -> Self {
        for file in ["data1/meta.properties", "data2/meta.properties"] {
            self.replace(file, "node.id=1", "node.id=2");
        }
        self.configure("node.id=2\nprocess.roles=broker\nlisteners=PLAINTEXT://127.0.0.1:0");
        self
    }
}

/// Returns a `ConfigRecord`. The resource is 2 for a topic, and 4 for a broker.
pub(super) fn config(resource: u8, name: &str, key: &str, value: Option<&str>) -> Vec<u8> {
    let value = value.map_or(vec![0], compact);
    [vec![1, 4, 0, resource], compact(name), compact(key), value, vec![0]].concat()
}
