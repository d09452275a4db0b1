//! Changes the files of a partition as a broker and a power cut do. It uses none of krescue's scanning code.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use krescue::testing::format::producer_snapshot;
use rustix::fs::{FallocateFlags, fallocate};
use test_support::fixture::{BatchSpec, aborted_transaction, file_name};
use test_support::random::Random;

use super::{edit, len_of};

/// Returns a batch or a transaction marker of one of 40 producers. The timestamps of such batches are unordered.
pub(super) fn random_batch(random: &mut Random, base: i64, epoch: i32, max_value_len: usize) -> Vec<u8> {
    let producer = u8::try_from(random.below(40)).unwrap();
    let is_transactional = producer % 2 == 0;
    let mut batch = if is_transactional && random.below(4) == 0 {
        let mut marker = aborted_transaction(base.max(1) - 1).split_off(78);
        marker[69] = u8::from(random.below(2) == 0);
        marker
    } else {
        let limit = [100, max_value_len][random.below(2)];
        BatchSpec {
            value_len: random.below(limit),
            timestamp: 1_700_000_000_000 + base + i64::try_from(random.below(5000)).unwrap(),
            ..BatchSpec::new(base)
        }
        .encode()
    };
    batch[..8].copy_from_slice(&base.to_be_bytes());
    batch[12..16].copy_from_slice(&epoch.to_be_bytes());
    batch[22] |= u8::from(is_transactional) << 4;
    batch[43..53].fill(0);
    batch[50] = producer;
    batch[53..57].copy_from_slice(&i32::try_from(base).unwrap().to_be_bytes());
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

fn int_at(batch: &[u8], at: usize) -> i32 {
    i32::from_be_bytes(batch[at..at + 4].try_into().unwrap())
}

fn base_offset(batch: &[u8]) -> i64 {
    i64::from_be_bytes(batch[..8].try_into().unwrap())
}

pub(super) fn next_offset(batch: &[u8]) -> i64 {
    base_offset(batch) + i64::from(int_at(batch, 23)) + 1
}

fn total_len(batches: &[Vec<u8>]) -> u64 {
    batches.iter().map(|batch| batch.len() as u64).sum()
}

/// What a follower fetches after a truncation.
#[derive(Debug, Clone, Copy)]
pub(super) enum Refetch {
    Nothing,
    OtherBatches,
    /// Only the leader epoch differs, which no checksum covers.
    OtherEpoch,
    SameBatches,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Change {
    Append,
    /// Leaves the first bytes of a batch, as a reader sees them during a write.
    BeginAppend,
    Preallocate,
    Roll,
    Truncate(Refetch),
    Compact,
    /// Deletes the topic, and creates one with the same name and the same batches.
    Recreate,
}

pub(super) struct Partition {
    dir: PathBuf,
    random: Random,
    epoch: i32,
    /// How many bytes of each segment are on the disk, by base offset.
    synced: BTreeMap<i64, u64>,
    /// The batches of each segment at the last sync.
    scanned: BTreeMap<i64, Vec<Vec<u8>>>,
}

impl Partition {
    pub(super) fn new(dir: PathBuf, seed: u64) -> Self {
        let mut partition =
            Self { dir, random: Random::new(seed), epoch: 0, synced: BTreeMap::new(), scanned: BTreeMap::new() };
        partition.create();
        partition.create_segment(0, &[]);
        partition.change(Change::Append);
        partition
    }

    pub(super) fn change(&mut self, change: Change) {
        let base = self.active();
        let log = edit(&self.path(base, "log"));
        let len = total_len(&self.batches(base));
        match change {
            Change::Append => self.append(),
            Change::BeginAppend => {
                let end = self.end();
                let batch = random_batch(&mut self.random, end, self.epoch, 400);
                log.write_all_at(&batch[..self.random.below(60)], len).unwrap();
            }
            Change::Preallocate => log.set_len(len + 30_000).unwrap(),
            Change::Roll if len == 0 => {}
            Change::Roll => {
                log.set_len(len).unwrap();
                self.take_snapshot();
                self.create_segment(self.end(), &[]);
            }
            Change::Truncate(refetch) => self.truncate(refetch),
            Change::Compact => self.compact(),
            Change::Recreate => {
                // The file system can then reuse the inode.
                drop(log);
                let batches = self.batches(base);
                fs::remove_dir_all(&self.dir).unwrap();
                self.create();
                self.create_segment(base, &batches);
            }
        }
        self.write_epochs();
    }

    pub(super) fn sync(&mut self) {
        let bases = self.offsets("log").into_iter();
        self.scanned = bases.map(|base| (base, self.batches(base))).collect();
        self.synced = self.scanned.iter().map(|(base, batches)| (*base, total_len(batches))).collect();
    }

    /// Checks whether a segment is damaged before its last scanned batch, which is still in its place.
    pub(super) fn hides_damage(&self) -> bool {
        self.scanned.iter().any(|(base, batches)| {
            let log = fs::read(self.path(*base, "log")).unwrap_or_default();
            let len = total_len(batches);
            let now = log.get(..usize::try_from(len).unwrap());
            now.zip(batches.last()).is_some_and(|(now, last)| now.ends_with(last))
                && total_len(&self.batches(*base)) < len
        })
    }

    /// Loses some of the bytes that were not synced. Later bytes may survive.
    pub(super) fn cut_power(&mut self) {
        for base in self.offsets("log") {
            let path = self.path(base, "log");
            let synced = self.synced[&base];
            let unsynced = usize::try_from(len_of(&path) - synced).unwrap();
            if unsynced == 0 {
                continue;
            }
            let kept = self.random.below(unsynced.div_ceil(2));
            let at = synced + kept as u64;
            let hole = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
            match self.random.below(5) {
                0 => {}
                1 => edit(&path).set_len(at).unwrap(),
                2 => fallocate(edit(&path), hole, at.next_multiple_of(4096), 4096).unwrap(),
                _ => edit(&path).write_all_at(&vec![0; (unsynced - kept).min(512)], at).unwrap(),
            }
        }
    }

    /// Truncates at the first invalid batch, as Kafka's startup does, and then syncs.
    pub(super) fn restart(&mut self) {
        for base in self.offsets("log") {
            let len = total_len(&self.batches(base));
            if len < len_of(&self.path(base, "log")) {
                self.truncate_to(base, len);
                break;
            }
        }
        self.take_snapshot();
        self.write_epochs();
        self.sync();
    }

    fn append(&mut self) {
        self.epoch += i32::from(self.random.below(4) == 0);
        let mut next = self.end();
        let mut batches = Vec::new();
        for _ in 0..=self.random.below(30) {
            let batch = random_batch(&mut self.random, next, self.epoch, 400);
            next = next_offset(&batch);
            batches.push(batch);
        }
        self.write(&batches);
    }

    fn truncate(&mut self, refetch: Refetch) {
        let bases = self.offsets("log");
        let base = bases[bases.len().saturating_sub(1 + usize::from(self.random.below(4) == 0))];
        let mut kept = self.batches(base);
        let mut removed = kept.split_off(self.random.below(kept.len().max(1)));
        self.truncate_to(base, total_len(&kept));
        let has_new_snapshot = self.take_snapshot();
        self.epoch += 1;
        match refetch {
            Refetch::Nothing => {}
            Refetch::OtherBatches => self.append(),
            Refetch::OtherEpoch => {
                for batch in &mut removed {
                    batch[12..16].copy_from_slice(&self.epoch.to_be_bytes());
                }
                self.write(&removed);
            }
            Refetch::SameBatches => {
                self.write(&removed);
                // Such a truncation is ruled out after a remount, which these power cuts lack. `saved.rs` tests it.
                if !has_new_snapshot {
                    self.sync();
                }
            }
        }
    }

    fn truncate_to(&mut self, base: i64, len: u64) {
        for suffix in ["log", "index", "timeindex", "txnindex"] {
            self.remove_after(base, suffix);
        }
        edit(&self.path(base, "log")).set_len(len).unwrap();
        self.clear_indexes(base);
        self.remove_after(self.end(), "snapshot");
        self.synced.entry(base).and_modify(|synced| *synced = len.min(*synced));
    }

    /// Replaces a closed segment with a synced copy that lacks some batches, and has the same modification time.
    fn compact(&mut self) {
        let bases = self.offsets("log");
        let base = bases[self.random.below(bases.len())];
        let mut batches = self.batches(base);
        let Some(last) = batches.pop().filter(|_| base != self.active()) else {
            return;
        };
        batches.retain(|_| self.random.below(5) > 0);
        batches.push(last);
        let [log, cleaned] = ["log", "log.cleaned"].map(|suffix| self.path(base, suffix));
        fs::write(&cleaned, batches.concat()).unwrap();
        edit(&cleaned).set_modified(log.metadata().unwrap().modified().unwrap()).unwrap();
        fs::rename(cleaned, log).unwrap();
        self.clear_indexes(base);
        self.synced.insert(base, total_len(&batches));
    }

    fn create(&mut self) {
        fs::create_dir(&self.dir).unwrap();
        let text = format!("version: 0\ntopic_id: {:021}A", self.random.next());
        fs::write(self.dir.join("partition.metadata"), text).unwrap();
    }

    fn create_segment(&mut self, base: i64, batches: &[Vec<u8>]) {
        fs::write(self.path(base, "log"), batches.concat()).unwrap();
        self.clear_indexes(base);
        self.synced.insert(base, 0);
    }

    fn clear_indexes(&self, base: i64) {
        for suffix in ["index", "timeindex"] {
            fs::write(self.path(base, suffix), "").unwrap();
        }
    }

    fn write(&self, batches: &[Vec<u8>]) {
        let base = self.active();
        let at = total_len(&self.batches(base));
        edit(&self.path(base, "log")).write_all_at(&batches.concat(), at).unwrap();
    }

    /// Writes a snapshot at the log end. Returns false where Kafka writes none: at offset 0, and if it exists.
    fn take_snapshot(&self) -> bool {
        let end = self.end();
        let path = self.path(end, "snapshot");
        let is_new = end > 0 && !path.exists();
        if is_new {
            fs::write(path, producer_snapshot::encode(&[])).unwrap();
        }
        is_new
    }

    fn write_epochs(&self) {
        let batches = self.offsets("log").into_iter().flat_map(|base| self.batches(base));
        let mut starts: Vec<_> = batches.map(|batch| (int_at(&batch, 12), base_offset(&batch))).collect();
        starts.dedup_by_key(|start| start.0);
        let lines: Vec<_> = starts.iter().map(|(epoch, start)| format!("{epoch} {start}\n")).collect();
        let text = format!("0\n{}\n{}", lines.len(), lines.concat());
        fs::write(self.dir.join("leader-epoch-checkpoint"), text).unwrap();
    }

    fn remove_after(&self, offset: i64, suffix: &str) {
        for later in self.offsets(suffix).into_iter().filter(|base| *base > offset) {
            fs::remove_file(self.path(later, suffix)).unwrap();
        }
    }

    /// Returns the batches of a segment before the first invalid one.
    fn batches(&self, base: i64) -> Vec<Vec<u8>> {
        let log = fs::read(self.path(base, "log")).unwrap();
        let mut rest = log.as_slice();
        let next = || {
            let len = usize::try_from(int_at(rest.get(..12)?, 8)).ok()? + 12;
            let batch = rest.split_off(..len).filter(|batch| batch.len() >= 61)?;
            (crc32c::crc32c(&batch[21..]).cast_signed() == int_at(batch, 17)).then(|| batch.to_vec())
        };
        std::iter::from_fn(next).collect()
    }

    fn active(&self) -> i64 {
        self.offsets("log").pop().unwrap()
    }

    fn end(&self) -> i64 {
        let base = self.active();
        self.batches(base).last().map_or(base, |batch| next_offset(batch))
    }

    /// Returns the sorted offsets in the names of the files with a suffix.
    fn offsets(&self, suffix: &str) -> Vec<i64> {
        let paths = fs::read_dir(&self.dir).unwrap().map(|entry| entry.unwrap().path());
        let paths = paths.filter(|path| path.extension().is_some_and(|extension| extension == suffix));
        let mut offsets: Vec<i64> = paths.filter_map(|path| path.file_stem()?.to_str()?.parse().ok()).collect();
        offsets.sort_unstable();
        offsets
    }

    fn path(&self, offset: i64, suffix: &str) -> PathBuf {
        self.dir.join(file_name(offset, suffix))
    }
}
