//! The damage that a metadata log can have.
//!
//! It needs a log with several segments and snapshots, in which the topics `late` and `last` are newer than every
//! snapshot and are created in different segments.

use std::fs;
use std::path::{Path, PathBuf};

/// A byte of a batch that its checksum covers.
const PAYLOAD: usize = 66;

/// The name of some damage, how it is made, and the repair that `metadata check` names for the only voter.
pub type Damage = (&'static str, fn(&Log), &'static str);

pub const DAMAGE: [Damage; 26] = [
    ("torn tail", Log::tear_no_op, "none"),
    ("torn tail that held a topic", Log::tear_topic, "merge"),
    ("flipped bit below", |log| log.flip(&log.segments()[0], PAYLOAD), "remove_files"),
    ("flipped bit below, in the snapshot's segment", |log| log.flip(&log.snapshot_segment(), PAYLOAD), "remove_files"),
    ("flipped bit above", Log::flip_topic, "merge"),
    ("flipped bit, no snapshot", |log| log.without_snapshots(0).flip_topic(), "merge"),
    ("segment missing below", |log| log.remove_segment(&log.segments()[1]), "none"),
    ("segment missing above", |log| log.remove_segment(&log.creation_of("late").0), "merge"),
    ("newest snapshot: flipped bit", Log::flip_snapshot, "remove_files"),
    ("newest snapshot: truncated", Log::halve_snapshot, "remove_files"),
    ("newest snapshot: empty", Log::empty_snapshot, "remove_files"),
    ("only snapshot: flipped bit", |log| log.trimmed().flip_snapshot(), "rebuild"),
    ("only snapshot: truncated", |log| log.trimmed().halve_snapshot(), "rebuild"),
    ("only snapshot: empty", |log| log.trimmed().empty_snapshot(), "rebuild"),
    ("only snapshot truncated, no record after it", |log| log.only_snapshot().halve_snapshot(), "rebuild"),
    ("only snapshot ends at a batch boundary, no segment", |log| log.only_snapshot().drop_footer(), "rebuild"),
    ("no snapshot, log start above 0", |log| log.trimmed().remove(&log.newest_snapshot()), "rebuild"),
    ("older snapshot corrupt", |log| log.flip(log.snapshots().iter().rev().nth(1).unwrap(), 200), "none"),
    ("stale .checkpoint.part", |log| log.write("00000000000000009999-0000000001.checkpoint.part", b"x"), "none"),
    ("quorum-state empty", |log| log.write("quorum-state", b""), "remove_files"),
    ("quorum-state truncated", |log| log.edit("quorum-state", |bytes| bytes.truncate(30)), "remove_files"),
    ("quorum-state missing", |log| log.remove("quorum-state"), "none"),
    ("leader-epoch-checkpoint empty", |log| log.write("leader-epoch-checkpoint", b""), "none"),
    (
        "leader-epoch-checkpoint zeroed",
        |log| log.edit("leader-epoch-checkpoint", |bytes| bytes.fill(0)),
        "remove_files",
    ),
    ("leader-epoch-checkpoint a line short", Log::drop_epoch_line, "remove_files"),
    ("directory lost", Log::lose, "rebuild"),
];

/// Returns the function that makes the damage `name`.
pub fn damage(name: &str) -> fn(&Log) {
    DAMAGE.iter().find(|(known, ..)| *known == name).unwrap().1
}

/// Returns the names in a directory, sorted.
pub fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).into_iter().flatten();
    let mut names: Vec<String> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

/// Returns the offset that a file's name starts with.
pub fn offset_of(name: &str) -> i64 {
    name.get(..20).and_then(|digits| digits.parse().ok()).unwrap_or(-1)
}

/// A directory `__cluster_metadata-0`.
pub struct Log(pub PathBuf);

impl Log {
    /// Returns the log of the node whose log dirs are in `folder`.
    pub fn of(folder: &Path) -> Self {
        Self(folder.join("data1/__cluster_metadata-0"))
    }

    fn ending_in(&self, suffix: &str) -> Vec<String> {
        names(&self.0).into_iter().filter(|name| name.ends_with(suffix)).collect()
    }

    pub fn segments(&self) -> Vec<String> {
        self.ending_in(".log")
    }

    pub fn snapshots(&self) -> Vec<String> {
        self.ending_in(".checkpoint")
    }

    pub fn newest_snapshot(&self) -> String {
        self.snapshots().pop().unwrap()
    }

    /// Returns the segment that holds the end offset of the newest snapshot.
    fn snapshot_segment(&self) -> String {
        let end = offset_of(&self.newest_snapshot());
        self.segments().into_iter().rfind(|name| offset_of(name) <= end).unwrap()
    }

    /// Returns the segment, the position and the base offset of the batch that creates `topic`.
    pub fn creation_of(&self, topic: &str) -> (String, usize, i64) {
        let record = [&[1, 2, 0, u8::try_from(topic.len() + 1).unwrap()], topic.as_bytes()].concat();
        for segment in self.segments() {
            let bytes = fs::read(self.0.join(&segment)).unwrap();
            let mut at = 0;
            while at < bytes.len() {
                let end = at + 12 + u32::from_be_bytes(bytes[at + 8..at + 12].try_into().unwrap()) as usize;
                if bytes[at..end].windows(record.len()).any(|window| window == record) {
                    return (segment, at, i64::from_be_bytes(bytes[at..at + 8].try_into().unwrap()));
                }
                at = end;
            }
        }
        panic!("no batch creates {topic}");
    }

    /// Replaces a file. Snapshots are read-only, so the old file is removed first.
    pub fn write(&self, file: &str, bytes: &[u8]) {
        let _ = fs::remove_file(self.0.join(file));
        fs::write(self.0.join(file), bytes).unwrap();
    }

    pub fn edit(&self, file: &str, change: impl FnOnce(&mut Vec<u8>)) {
        let mut bytes = fs::read(self.0.join(file)).unwrap();
        change(&mut bytes);
        self.write(file, &bytes);
    }

    pub fn remove(&self, file: &str) {
        fs::remove_file(self.0.join(file)).unwrap();
    }

    /// Turns the log into a backup from before `topic` was created.
    pub fn end_before(&self, topic: &str) {
        let (segment, position, offset) = self.creation_of(topic);
        for name in names(&self.0) {
            if name.starts_with('0') && offset_of(&name) > offset {
                self.remove(&name);
            }
        }
        self.edit(&segment, |bytes| bytes.truncate(position));
        self.write("leader-epoch-checkpoint", b"");
    }

    pub fn lose(&self) {
        fs::remove_dir_all(&self.0).unwrap();
    }

    fn flip(&self, file: &str, position: usize) {
        self.edit(file, |bytes| bytes[position] ^= 1);
    }

    /// Removes the segments whose base offset matches, with their indexes and producer snapshots.
    fn remove_segments(&self, matches: impl Fn(i64) -> bool) {
        for name in names(&self.0) {
            if offset_of(&name) >= 0 && matches(offset_of(&name)) && !name.ends_with(".checkpoint") {
                self.remove(&name);
            }
        }
    }

    fn remove_segment(&self, segment: &str) {
        self.remove_segments(|offset| offset == offset_of(segment));
    }

    /// Removes all snapshots but the newest `kept`.
    fn without_snapshots(&self, kept: usize) -> &Self {
        for name in self.snapshots().iter().rev().skip(kept) {
            self.remove(name);
        }
        self
    }

    /// Removes what the newest snapshot covers, as retention does.
    pub fn trimmed(&self) -> &Self {
        let start = offset_of(&self.snapshot_segment());
        self.remove_segments(|offset| offset < start);
        self.without_snapshots(1)
    }

    fn only_snapshot(&self) -> &Self {
        self.remove_segments(|_| true);
        self.write("leader-epoch-checkpoint", b"");
        self.without_snapshots(1)
    }

    fn flip_snapshot(&self) {
        self.flip(&self.newest_snapshot(), 200);
    }

    fn halve_snapshot(&self) {
        self.edit(&self.newest_snapshot(), |bytes| {
            bytes.truncate(bytes.len() / 2);
        });
    }

    fn empty_snapshot(&self) {
        self.write(&self.newest_snapshot(), b"");
    }

    fn drop_footer(&self) {
        self.edit(&self.newest_snapshot(), |bytes| {
            bytes.truncate(bytes.len() - 75);
        });
    }

    fn flip_topic(&self) {
        let (segment, position, _) = self.creation_of("late");
        self.flip(&segment, position + PAYLOAD);
    }

    fn tear_topic(&self) {
        let (segment, position, _) = self.creation_of("last");
        self.remove_segments(|offset| offset > offset_of(&segment));
        self.edit(&segment, |bytes| bytes.truncate(position + PAYLOAD));
    }

    /// Appends the first 30 bytes of a batch of 72, which is the size of a no-op.
    fn tear_no_op(&self) {
        let torn = [&[0; 11][..], &[60, 0, 0, 0, 1, 2], &[0; 13]].concat();
        self.edit(&self.segments().pop().unwrap(), |bytes| bytes.extend(torn));
    }

    fn drop_epoch_line(&self) {
        self.edit("leader-epoch-checkpoint", |bytes| {
            let end = bytes[..bytes.len() - 1].iter().rposition(|byte| *byte == b'\n');
            bytes.truncate(end.unwrap() + 1);
        });
    }
}
