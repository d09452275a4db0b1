//! Damage to the files of a stopped node.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use test_support::real_kafka::batches::batches;

use super::Scene;
use crate::drills::intact::{base_offset, segments, unflushed};
use crate::drills::moments::truth::Cause;

/// What happens to one partition.
#[derive(Debug, Clone, Copy)]
pub(in crate::drills) enum Damage {
    FlippedBit,
    /// One to eight sectors of 512 bytes.
    ZeroedRange,
    /// Any segment but the first, with its indexes.
    DeletedSegment,
    /// The `.log` file of the last segment but one. Its indexes stay, because a gap alone can come from compaction.
    DeletedInnerSegment,
    /// The last segment ends early, at any byte.
    LostTail,
    /// The last segment ends early, between two batches.
    LostBatches,
}

impl Scene {
    /// Damages `count` of the victim's partitions of `topics`, each in a segment that a startup reads.
    pub(in crate::drills) fn damage(&mut self, damage: Damage, count: usize, topics: &str) {
        for partition in self.choose_partitions(count, topics, |_| true) {
            let node = self.cluster.node(self.victim);
            let dir = node.partition_dir(&partition).unwrap();
            let files = unflushed(&dir, filled_segments(&dir));
            self.damage_one_of(&files, damage, &partition);
        }
    }

    /// Damages `count` partitions like [`Scene::damage`], but below their recovery points.
    pub(in crate::drills) fn damage_old(&mut self, damage: Damage, count: usize, topics: &str) {
        for partition in self.choose_partitions(count, topics, |_| true) {
            let node = self.cluster.node(self.victim);
            let files = filled_segments(&node.partition_dir(&partition).unwrap());
            let point = node.checkpoint("recovery-point-offset-checkpoint", &partition);
            let below = files.partition_point(|file| base_offset(file) <= point.unwrap());
            self.damage_one_of(&files[..below - 1], damage, &partition);
        }
    }

    /// Removes the dirs of `count` of the victim's partitions of `topics`.
    pub(in crate::drills) fn remove_dirs(&mut self, count: usize, topics: &str) {
        for partition in self.choose_partitions(count, topics, |_| true) {
            fs::remove_dir_all(self.cluster.node(self.victim).partition_dir(&partition).unwrap()).unwrap();
            self.record(self.victim, Cause::Damage, &format!("{partition}: the dir is removed"));
        }
    }

    /// Empties the last segment but one of `count` partitions, as a power cut can. Its indexes stay.
    pub(in crate::drills) fn empty_inner_segments(&mut self, count: usize, topics: &str) {
        for partition in self.choose_partitions(count, topics, |_| true) {
            let files = filled_segments(&self.cluster.node(self.victim).partition_dir(&partition).unwrap());
            File::create(&files[files.len() - 2]).unwrap();
            self.record(self.victim, Cause::LostWrites, &format!("{partition}: the last segment but one is empty"));
        }
    }

    /// Ends the last segment of the victim's `partition` at any byte.
    pub(super) fn tear_end_of(&mut self, partition: &str) {
        let dir = self.cluster.node(self.victim).partition_dir(partition).unwrap();
        let files = filled_segments(&dir);
        if self.random.one_in(2) {
            return self.damage_one_of(&files, Damage::LostTail, partition);
        }
        // Kafka does not notice a cut after the last index entry.
        let file = File::options().write(true).open(files.last().unwrap()).unwrap();
        let bytes = self.random.between(1, 70) as u64;
        file.set_len(file.metadata().unwrap().len() - bytes).unwrap();
        self.record(self.victim, Cause::LostWrites, &format!("{partition}: the last {bytes} bytes are cut"));
    }

    /// Ends the last segment of the victim's `partition` before one of its batches. It may be the metadata log.
    pub(in crate::drills) fn lose_end_of(&mut self, partition: &str) {
        let node = self.cluster.node(self.victim);
        let dir =
            if partition == "__cluster_metadata-0" { Some(node.metadata_log()) } else { node.partition_dir(partition) };
        self.damage_one_of(&filled_segments(&dir.unwrap()), Damage::LostBatches, partition);
    }

    /// Leaves what a power cut does between a roll and its sync: the new segment's name, and no byte of the one before.
    pub(in crate::drills) fn lose_rolled_segment(&mut self, id: u32, partition: &str) {
        let end = self.cluster.ledger().ends()[partition];
        let dir = self.cluster.node(id).partition_dir(partition).unwrap();
        File::create(filled_segments(&dir).last().unwrap()).unwrap();
        File::create(dir.join(format!("{end:020}.log"))).unwrap();
        self.record(id, Cause::PowerCut, &format!("{partition}: the segment before {end} is empty"));
    }

    /// Flips a bit in the victim's metadata log, in or before the batch that creates the last topic.
    pub(in crate::drills) fn damage_metadata(&mut self) {
        let file = segments(&self.cluster.node(self.victim).metadata_log()).remove(0);
        let bytes = fs::read(&file).unwrap();
        let topic = |name: &str| memchr::memmem::find(&bytes, name.as_bytes()).unwrap();
        let position = self.random.between(topic("orders"), topic("bulk"));
        // A batch's first bytes are outside its checksum, and Kafka may not notice a change there.
        let batch = batches(&bytes).into_iter().rfind(|batch| batch.position <= position);
        let what = self.flip_bit(&file, position.max(batch.unwrap().position + 21));
        self.record(self.victim, Cause::Metadata, &format!("metadata log: {what}"));
    }

    pub(in crate::drills) fn lose_metadata(&mut self) {
        fs::remove_dir_all(self.cluster.node(self.victim).metadata_log()).unwrap();
        self.record(self.victim, Cause::Metadata, "the metadata log is deleted");
    }

    /// Chooses partitions of `topics` on the victim that are not damaged yet, and whose dir `fits`.
    pub(super) fn choose_partitions(
        &mut self,
        count: usize,
        topics: &str,
        fits: impl Fn(&Path) -> bool,
    ) -> Vec<String> {
        let mut candidates: Vec<_> = self.cluster.ledger().ends().into_keys().collect();
        let node = self.cluster.node(self.victim);
        candidates.retain(|name| {
            let topic = name.rsplit_once('-').unwrap().0;
            topics.split(' ').any(|wanted| wanted == topic)
                && !self.damaged.contains(&(node.id, name.clone()))
                && node.partition_dir(name).is_some_and(|dir| fits(&dir))
        });
        assert!(candidates.len() >= count, "only {candidates:?} are left");
        let mut choose = || candidates.remove(self.random.below(candidates.len()));
        let chosen: Vec<_> = (0..count).map(|_| choose()).collect();
        let on_victim = chosen.iter().map(|name| (self.victim, name.clone()));
        self.damaged.extend(on_victim);
        chosen
    }

    fn damage_one_of(&mut self, files: &[PathBuf], damage: Damage, partition: &str) {
        let file = match damage {
            Damage::LostTail | Damage::LostBatches => files.last().unwrap(),
            Damage::DeletedSegment => self.random.pick(&files[1..]),
            Damage::DeletedInnerSegment => &files[files.len() - 2],
            Damage::FlippedBit | Damage::ZeroedRange => self.random.pick(files),
        };
        let length = usize::try_from(fs::metadata(file).unwrap().len()).unwrap();
        let position = match damage {
            Damage::LostBatches => self.random.pick(&batches(&fs::read(file).unwrap())).position,
            _ => self.random.below(length),
        };
        let what = match damage {
            Damage::FlippedBit => self.flip_bit(file, position),
            Damage::ZeroedRange => {
                let start = position - position % 512;
                let count = (512 * self.random.between(1, 8)).min(length - start);
                overwrite(file, start, &vec![0; count]);
                format!("{count} zeros at byte {start}")
            }
            Damage::DeletedInnerSegment => {
                fs::remove_file(file).unwrap();
                "deleted without its indexes".to_owned()
            }
            Damage::DeletedSegment => {
                for extension in ["log", "index", "timeindex"] {
                    fs::remove_file(file.with_extension(extension)).unwrap();
                }
                "deleted".to_owned()
            }
            Damage::LostTail | Damage::LostBatches => {
                let open = File::options().write(true).open(file).unwrap();
                open.set_len(position as u64).unwrap();
                format!("cut from {length} to {position} bytes")
            }
        };
        let name = file.file_name().unwrap().display();
        let cause = match damage {
            Damage::LostTail | Damage::LostBatches | Damage::ZeroedRange | Damage::DeletedSegment => Cause::LostWrites,
            Damage::FlippedBit | Damage::DeletedInnerSegment => Cause::Damage,
        };
        self.record(self.victim, cause, &format!("{partition}/{name}: {what}"));
    }

    fn flip_bit(&mut self, file: &Path, position: usize) -> String {
        let bit = self.random.below(8);
        let byte = fs::read(file).unwrap()[position];
        overwrite(file, position, &[byte ^ (1 << bit)]);
        format!("bit {bit} of byte {position} flipped")
    }
}

pub(super) fn filled_segments(dir: &Path) -> Vec<PathBuf> {
    let mut files = segments(dir);
    files.retain(|file| fs::metadata(file).unwrap().len() > 0);
    files
}

fn overwrite(file: &Path, position: usize, bytes: &[u8]) {
    let open = File::options().write(true).open(file).unwrap();
    open.write_all_at(bytes, position as u64).unwrap();
}
