//! Synthetic log dirs. They have their own encoder, so that a bug in the crate's encoder cannot hide in its tests.
//!
//! The batch `B(base)` has 10 records of 100 bytes and is 1,151 bytes long. A segment `SEG(base)` has 100 such batches
//! (115,100 bytes). `T4` is a partition of four segments with valid indexes.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::SystemTime;

use rustix::fs::{SeekFrom, seek};

/// Bytes of `B(base)`.
pub const BATCH: usize = 1151;
/// Bytes of `SEG(base)`.
pub const SEGMENT: usize = 115_100;
/// The topic id in `partition.metadata`.
pub const TOPIC_ID: &str = "WJP-YmuvQ7ieid7KZyv-lA";

/// Appends a zigzag variable-length integer.
pub fn varint(out: &mut Vec<u8>, value: i64) {
    let zigzag = (value << 1) ^ (value >> 63);
    let mut rest = u64::from_be_bytes(zigzag.to_be_bytes());
    while rest > 0x7f {
        out.push(u8::try_from(rest & 0x7f).unwrap() | 0x80);
        rest >>= 7;
    }
    out.push(u8::try_from(rest).unwrap());
}

/// The parameters of a batch.
#[derive(Debug, Clone, Copy)]
pub struct BatchSpec {
    pub base: i64,
    pub records: i32,
    pub timestamp: i64,
    pub value_len: usize,
    pub leader_epoch: i32,
}

impl BatchSpec {
    /// `B(base)` with the timestamp that it has inside a segment.
    pub fn new(base: i64) -> Self {
        Self { base, records: 10, timestamp: 1_700_000_000_000 + base / 10 * 1000, value_len: 100, leader_epoch: 0 }
    }

    /// Returns the batch's bytes.
    pub fn encode(self) -> Vec<u8> {
        let mut records = Vec::new();
        for i in 0..i64::from(self.records) {
            let mut body = vec![0];
            varint(&mut body, i);
            varint(&mut body, i);
            varint(&mut body, -1);
            varint(&mut body, i64::try_from(self.value_len).unwrap());
            let byte = u8::try_from((self.base + i) % 251).unwrap();
            body.extend(vec![byte; self.value_len]);
            varint(&mut body, 0);
            varint(&mut records, i64::try_from(body.len()).unwrap());
            records.extend(body);
        }
        self.around(records)
    }

    /// Returns the batch of one record that has a key. Without a value, the record is a tombstone.
    pub fn keyed(base: i64, key: &str, value_len: Option<usize>) -> Vec<u8> {
        let mut body = vec![0, 0, 0];
        varint(&mut body, i64::try_from(key.len()).unwrap());
        body.extend(key.as_bytes());
        varint(&mut body, value_len.map_or(-1, |len| i64::try_from(len).unwrap()));
        body.extend(vec![b'v'; value_len.unwrap_or(0)]);
        varint(&mut body, 0);
        let mut record = Vec::new();
        varint(&mut record, i64::try_from(body.len()).unwrap());
        record.extend(body);
        Self { records: 1, ..Self::new(base) }.around(record)
    }

    fn around(self, records: Vec<u8>) -> Vec<u8> {
        let last = self.records - 1;
        let mut tail = Vec::new();
        tail.extend(0_i16.to_be_bytes());
        tail.extend(last.to_be_bytes());
        tail.extend(self.timestamp.to_be_bytes());
        tail.extend((self.timestamp + i64::from(last)).to_be_bytes());
        tail.extend((-1_i64).to_be_bytes());
        tail.extend((-1_i16).to_be_bytes());
        tail.extend((-1_i32).to_be_bytes());
        tail.extend(self.records.to_be_bytes());
        tail.extend(records);
        let mut batch = Vec::new();
        batch.extend(self.base.to_be_bytes());
        batch.extend(i32::try_from(tail.len() + 9).unwrap().to_be_bytes());
        batch.extend(self.leader_epoch.to_be_bytes());
        batch.push(2);
        batch.extend(crc32c::crc32c(&tail).to_be_bytes());
        batch.extend(tail);
        batch
    }
}

/// Returns two batches of producer 7: one record at `first`, and the marker that aborts it.
pub fn aborted_transaction(first: i64) -> Vec<u8> {
    // Length, attributes, two deltas, a key of four zeros (ABORT), a value of six, no headers.
    let record = [32, 0, 0, 0, 8, 0, 0, 0, 0, 12, 0, 0, 0, 0, 0, 0, 0];
    let batch = |base: i64, attributes: u8| {
        let spec = BatchSpec { records: 1, ..BatchSpec::new(base) };
        let mut batch = [&spec.encode()[..61], &record].concat();
        let len = i32::try_from(batch.len() - 12).unwrap();
        batch[8..12].copy_from_slice(&len.to_be_bytes());
        batch[22] = attributes;
        batch[43..57].fill(0);
        batch[50] = 7;
        let crc = crc32c::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
        batch
    };
    [batch(first, 0x10), batch(first + 1, 0x30)].concat()
}

/// Returns `SEG(base)`.
pub fn segment(base: i64) -> Vec<u8> {
    // Encoding costs more than all else in a tree, and most trees have the same four segments.
    static ENCODED: Mutex<BTreeMap<i64, Vec<u8>>> = Mutex::new(BTreeMap::new());
    let encode = || (0..100).map(|k| BatchSpec::new(base + k * 10).encode()).collect::<Vec<_>>().concat();
    if base >= 10_000 {
        return encode();
    }
    ENCODED.lock().unwrap().entry(base).or_insert_with(encode).clone()
}

/// Returns the indexes that Kafka makes of `SEG(base)` with `index.interval.bytes` 4096: offset index, time index.
pub fn indexes(base: i64) -> (Vec<u8>, Vec<u8>) {
    let mut offsets = Vec::new();
    let mut times = Vec::new();
    let mut last_entry = 0;
    let mut newest = (0_i64, 0_i32);
    for k in 0..100_i32 {
        let position = usize::try_from(k).unwrap() * BATCH;
        let spec = BatchSpec::new(base + i64::from(k) * 10);
        newest = (spec.timestamp + 9, k * 10 + 9);
        if position - last_entry > 4096 {
            offsets.extend(newest.1.to_be_bytes());
            offsets.extend(i32::try_from(position).unwrap().to_be_bytes());
            times.extend(newest.0.to_be_bytes());
            times.extend(newest.1.to_be_bytes());
            last_entry = position;
        }
    }
    times.extend(newest.0.to_be_bytes());
    times.extend(newest.1.to_be_bytes());
    (offsets, times)
}

/// Returns the name of a segment's file.
pub fn file_name(base: i64, suffix: &str) -> String {
    format!("{base:020}.{suffix}")
}

/// Returns the dir of a partition of the node in `folder`, whose log dirs are `data1` and `data2`.
pub fn partition_dir(folder: &Path, name: &str) -> PathBuf {
    let dirs = ["data1", "data2"].map(|dir| folder.join(dir).join(name));
    dirs.into_iter().find(|dir| dir.is_dir()).unwrap()
}

/// Changes the bytes of a file.
pub fn edit(path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(path).unwrap();
    change(&mut bytes);
    fs::write(path, bytes).unwrap();
}

/// Returns the modification time of a file.
pub fn modified(path: &Path) -> SystemTime {
    fs::metadata(path).unwrap().modified().unwrap()
}

/// Sets the modification time of a file.
pub fn set_modified(path: &Path, time: SystemTime) {
    fs::File::open(path).unwrap().set_modified(time).unwrap();
}

/// Makes a segment of [`Tree::add_partition`] look as if a producer had finished it at `time`, and not a copy.
pub fn set_produced(log: &Path, time: SystemTime) {
    let ms = u64::try_from(time.duration_since(SystemTime::UNIX_EPOCH).unwrap().as_millis()).unwrap();
    fs::write(log.with_extension("timeindex"), [&ms.to_be_bytes()[..], &999_i32.to_be_bytes()].concat()).unwrap();
    set_modified(log, time);
}

/// Returns the parts of a file that are no hole, each with its position. A preallocated index has a hole of 10 MiB.
pub fn data_of(path: &Path) -> std::io::Result<Vec<(usize, Vec<u8>)>> {
    let file = fs::File::open(path)?;
    let mut parts = Vec::new();
    let mut end = 0;
    loop {
        let start = match seek(&file, SeekFrom::Data(end)) {
            Err(rustix::io::Errno::NXIO) => return Ok(parts),
            start => start?,
        };
        end = seek(&file, SeekFrom::Hole(start))?;
        let mut bytes = vec![0; usize::try_from(end - start).unwrap()];
        file.read_exact_at(&mut bytes, start)?;
        parts.push((usize::try_from(start).unwrap(), bytes));
    }
}

/// Log dirs in a temporary folder that is removed on drop.
#[derive(Debug)]
pub struct Tree {
    tmp: tempfile::TempDir,
}

impl Tree {
    /// Returns a tree without a log dir.
    pub fn empty_in(tmp: tempfile::TempDir) -> Self {
        Self { tmp }
    }

    /// Returns `T4`: log dir `d1` with partition `t-0`, four segments, killed before its last flush.
    pub fn t4() -> Self {
        let tree = Self::empty_in(tempfile::tempdir().unwrap());
        tree.add_log_dir("d1", 1);
        tree.add_partition("d1", "t-0", 4);
        tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 3000\n");
        tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 4000\n");
        tree.write("d1/log-start-offset-checkpoint", "0\n0\n");
        tree
    }

    /// Returns `T4` without a recovery point, so that startup reads all of it.
    pub fn t4_unflushed() -> Self {
        let tree = Self::t4();
        tree.write("d1/recovery-point-offset-checkpoint", "0\n1\nt 0 0\n");
        tree
    }

    /// Returns `T4` with a last batch that lacks 10 bytes.
    pub fn t4_torn() -> Self {
        let tree = Self::t4();
        tree.tear_tail(10);
        tree
    }

    /// Returns the unflushed `T4` with a corrupt batch in the middle of its second segment.
    pub fn t4_corrupt() -> Self {
        let tree = Self::t4_unflushed();
        tree.edit(&tree.t0(1000, "log"), |bytes| bytes[57_650] ^= 0xff);
        tree
    }

    /// Adds an empty log dir; `number` makes its `directory.id`.
    pub fn add_log_dir(&self, dir: &str, number: u8) {
        fs::create_dir_all(self.path(dir)).unwrap();
        self.write(
            &format!("{dir}/meta.properties"),
            format!(
                "#\n#Mon Nov 30 10:00:00 UTC 2026\nversion=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n\
                 directory.id=AAAAAAAAAAAAAAAAAAA{number:02}A\n"
            ),
        );
    }

    /// Adds a partition of `segments` times `SEG`.
    pub fn add_partition(&self, dir: &str, name: &str, segments: i64) {
        let partition = format!("{dir}/{name}");
        fs::create_dir_all(self.path(&partition)).unwrap();
        for base in (0..segments).map(|n| n * 1000) {
            let (offsets, times) = indexes(base);
            let at = |suffix| format!("{partition}/{}", file_name(base, suffix));
            self.write(&at("log"), segment(base));
            self.write(&at("index"), offsets);
            self.write(&at("timeindex"), times);
        }
        self.write(&format!("{partition}/partition.metadata"), format!("version: 0\ntopic_id: {TOPIC_ID}"));
        self.write(&format!("{partition}/leader-epoch-checkpoint"), "0\n1\n0 0\n");
    }

    /// Returns the folder that holds the log dirs.
    pub fn home(&self) -> &Path {
        self.tmp.path()
    }

    /// Returns a path inside the folder that holds the log dirs.
    pub fn path(&self, relative: &str) -> PathBuf {
        self.tmp.path().join(relative)
    }

    /// Returns the path of a file of `t-0`.
    pub fn t0(&self, base: i64, suffix: &str) -> PathBuf {
        self.path("d1/t-0").join(file_name(base, suffix))
    }

    /// Writes a file.
    pub fn write(&self, relative: &str, bytes: impl AsRef<[u8]>) {
        fs::write(self.path(relative), bytes).unwrap();
    }

    /// Changes the bytes of a file of this tree, named by its full path.
    pub fn edit(&self, path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
        assert!(path.starts_with(self.tmp.path()));
        edit(path, change);
    }

    /// Replaces a text that a file must contain.
    #[track_caller]
    pub fn replace(&self, relative: &str, old: &str, new: &str) {
        let text = fs::read_to_string(self.path(relative)).unwrap();
        assert!(text.contains(old), "{text}");
        self.write(relative, text.replace(old, new));
    }

    /// Tears the last batch of `t-0` by `bytes`, as a crash does in a write that was not yet acknowledged.
    pub fn tear_tail(&self, bytes: usize) {
        self.edit(&self.t0(3000, "log"), |log| log.truncate(SEGMENT - bytes));
        self.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3990\n");
    }

    /// Returns names, contents, sizes and times of everything below `relative`: equal if nothing was touched.
    pub fn fingerprint(&self, relative: &str) -> Vec<String> {
        use std::os::unix::fs::MetadataExt as _;
        let mut lines = Vec::new();
        let mut paths = vec![self.path(relative)];
        while let Some(path) = paths.pop() {
            let meta = fs::symlink_metadata(&path).unwrap();
            let content = if meta.is_dir() {
                paths.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
                0
            } else {
                let parts = data_of(&path).unwrap_or_default();
                // Allocated zeros count as a hole or as data, depending on the page cache.
                let pages = parts.iter().flat_map(|(_, bytes)| bytes.chunks(4096));
                pages.filter(|page| ![0; 4096].starts_with(page)).fold(0, crc32c::crc32c_append)
            };
            lines.push(format!(
                "{} {content:08x} {} {}.{} {}.{} {:o} {}:{}",
                path.display(),
                meta.len(),
                meta.mtime(),
                meta.mtime_nsec(),
                meta.ctime(),
                meta.ctime_nsec(),
                meta.mode(),
                meta.uid(),
                meta.gid()
            ));
        }
        lines.sort();
        lines
    }
}
