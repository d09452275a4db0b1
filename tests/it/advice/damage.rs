//! Damages a broker by a seed.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use test_support::fixture::edit;
use test_support::random::Random;

use super::broker::{Broker, HIGH_WATERMARKS, LOG_DIRS, LOG_STARTS, METADATA, RECOVERY_POINTS, delete_segment, resize};
use super::logs::{Log, Segment};
use super::states::stop_cleanly;

/// Few, so that damages meet. They are plain, compressed, compacted, transactional and preallocated.
const PARTITIONS: [&str; 12] = [
    "plain-0",
    "plain-1",
    "lz4-0",
    "idempotent-2",
    "consumed-0",
    "deleted-prefix-0",
    "one-segment-0",
    "preallocated-1",
    "transactions-0",
    "long-transactions-0",
    "compacted-0",
    "compacted-transactions-1",
];

/// What was done to a broker.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
pub(super) struct Damages {
    pub(super) described: Vec<String>,
    /// Whether bytes are damaged in a segment that startup does not read, so that only `verify` can find them.
    pub(super) is_hidden: bool,
    /// The partitions with a wrong base offset, which no checksum covers.
    pub(super) misnumbered: BTreeSet<&'static str>,
    /// Whether the metadata log, and a file that only it can restore, are damaged.
    pub(super) hit_metadata_log: bool,
    pub(super) hit_topic_id: bool,
}

/// Damages `broker` in `count` ways.
pub(super) fn damage(broker: &Broker, random: Random, count: usize) -> Damages {
    let mut damager = Damager { broker, random, done: Damages::default() };
    let mut name = damager.pick(&PARTITIONS);
    let stop = damager.stop();
    while damager.done.described.len() < count {
        if damager.random.below(2) == 0 {
            name = damager.pick(&PARTITIONS);
        }
        let described = match damager.random.below(12) {
            0..4 => damager.bytes(name),
            4 | 5 => damager.segment(name),
            6 | 7 => damager.tail(name),
            8 | 9 => damager.index(name),
            10 => damager.checkpoint(name),
            _ => damager.metadata(),
        };
        damager.done.described.extend(described);
    }
    damager.done.described.insert(0, stop.to_owned());
    damager.done
}

/// Each method returns what it did, or `None` if earlier damage has left it nothing to do.
struct Damager<'a> {
    broker: &'a Broker,
    random: Random,
    done: Damages,
}

impl Damager<'_> {
    fn pick<T: Clone>(&mut self, from: &[T]) -> T {
        from[self.random.below(from.len())].clone()
    }

    /// Varies how the broker has stopped.
    fn stop(&mut self) -> &'static str {
        match self.random.below(6) {
            0 => {
                stop_cleanly(self.broker);
                "after a clean shutdown"
            }
            1..4 => {
                self.age_high_watermarks();
                "with old high watermarks"
            }
            _ => "as killed",
        }
    }

    /// Moves each checkpointed high watermark back to some batch after the recovery point.
    fn age_high_watermarks(&mut self) {
        for name in PARTITIONS {
            let dir = self.broker.partition(name);
            let log = Log::read(&dir);
            let firsts = log.on_disk().into_iter().map(|batch| batch.first);
            let firsts = firsts.filter(|offset| *offset >= log.recovery_point).collect::<Vec<_>>();
            let (topic, number) = name.rsplit_once('-').unwrap();
            let line = |offset| format!("\n{topic} {number} {offset}\n");
            let file = dir.with_file_name(HIGH_WATERMARKS);
            let text = fs::read_to_string(&file).unwrap();
            let aged = text.replace(&line(log.high_watermark), &line(self.pick(&firsts)));
            fs::write(file, aged).unwrap();
        }
    }

    /// Returns a segment that has batches, and whether startup reads it. Half of them are among the last two.
    fn some_segment(&mut self, name: &str) -> Option<(Segment, bool)> {
        let log = Log::read(&self.broker.partition(name));
        let last = log.segments.len().checked_sub(1)?;
        let from_end = self.pick(&[last.min(1), last]);
        let number = last - self.random.below(from_end + 1);
        let segment = log.segments[number].clone();
        (!segment.batches.is_empty()).then(|| (segment, log.is_unflushed(number)))
    }

    fn bytes(&mut self, name: &'static str) -> Option<String> {
        let (segment, is_read) = self.some_segment(name)?;
        self.done.is_hidden |= !is_read;
        let (_, batch) = self.pick(&segment.batches);
        let span = self.pick(&[61, batch.len(), batch.len()]);
        let at = batch.start + self.random.below(span);
        let (what, len) = if self.random.below(2) == 0 {
            let bit = self.random.below(8);
            edit(&segment.path, |bytes| bytes[at] ^= 1 << bit);
            (format!("flip bit {bit}"), 1)
        } else {
            let len = self.pick(&[30, 512, 4096]).min(segment.len - at);
            edit(&segment.path, |bytes| bytes[at..at + len].fill(0));
            (format!("zero {len} bytes"), len)
        };
        if at < batch.start + 8 && at + len <= batch.start + 16 {
            self.done.misnumbered.insert(name);
        }
        Some(format!("{what} at byte {at} of {name}/{}", segment.base))
    }

    fn segment(&mut self, name: &str) -> Option<String> {
        let (segment, _) = self.some_segment(name)?;
        let what = self.pick(&["empty", "delete", "delete only the .log of"]);
        match what {
            "empty" => resize(&segment.path, 0),
            "delete" => delete_segment(&segment.path),
            _ => fs::remove_file(&segment.path).unwrap(),
        }
        Some(format!("{what} {name}/{}", segment.base))
    }

    /// Loses what was written after the recovery point, from some byte on, as a power cut does.
    fn tail(&mut self, name: &str) -> Option<String> {
        let (segment, _) = self.some_segment(name).filter(|(_, is_read)| *is_read)?;
        let (_, batch) = self.pick(&segment.batches);
        let inside = self.random.below(batch.len());
        let at = batch.start + self.pick(&[0, inside]);
        let what = self.pick(&["cut", "cut", "zero"]);
        resize(&segment.path, at);
        if what == "zero" {
            resize(&segment.path, segment.len);
        }
        let log = Log::read(&self.broker.partition(name));
        let later = log.segments.iter().filter(|other| other.base > segment.base);
        later.for_each(|other| delete_segment(&other.path));
        Some(format!("{what} the tail from byte {at} of {name}/{}", segment.base))
    }

    fn index(&mut self, name: &str) -> Option<String> {
        let (segment, _) = self.some_segment(name)?;
        let suffix = self.pick(&["index", "index", "timeindex", "txnindex", "snapshot"]);
        let what = self.small_file(&segment.path.with_extension(suffix))?;
        Some(format!("{what} {name}/{}.{suffix}", segment.base))
    }

    fn checkpoint(&mut self, name: &str) -> Option<String> {
        let dir = self.pick(&LOG_DIRS);
        let of_dir = [HIGH_WATERMARKS, RECOVERY_POINTS, LOG_STARTS, "cleaner-offset-checkpoint"];
        let of_log = ["leader-epoch-checkpoint", "partition.metadata"];
        let of_dir = of_dir.map(|file| self.broker.path(dir).join(file));
        let of_log = of_log.map(|file| self.broker.partition(name).join(file));
        let path = self.pick(&[&of_dir[..], &of_log].concat());
        let what = self.small_file(&path)?;
        self.done.hit_topic_id |= path.ends_with("partition.metadata");
        let file = path.strip_prefix(self.broker.path("")).unwrap();
        Some(format!("{what} {}", file.display()))
    }

    fn small_file(&mut self, path: &Path) -> Option<&'static str> {
        let len = usize::try_from(fs::metadata(path).ok()?.len()).unwrap();
        let what = self.pick(&["delete", "empty", "halve", "overwrite the start of"]);
        match what {
            "delete" => fs::remove_file(path).unwrap(),
            "empty" => resize(path, 0),
            "halve" => resize(path, len / 2),
            _ => {
                let noise = [(); 24].map(|()| self.random.next().to_be_bytes()[7]);
                let file = fs::File::options().write(true).open(path).unwrap();
                std::os::unix::fs::FileExt::write_all_at(&file, &noise, 0).unwrap();
            }
        }
        Some(what)
    }

    fn metadata(&mut self) -> Option<String> {
        let dir = self.broker.path("data1").join(METADATA);
        let log = Some(dir.join("00000000000000000000.log")).filter(|path| path.exists())?;
        let len = Some(Segment::read(log.clone()).used_len()).filter(|len| *len > 0)?;
        let at = self.random.below(len);
        let what = self.pick(&["flip a bit", "zero 512 bytes", "cut", "delete"]);
        match what {
            "flip a bit" => edit(&log, |bytes| bytes[at] ^= 4),
            "zero 512 bytes" => edit(&log, |bytes| bytes[at..len.min(at + 512)].fill(0)),
            "cut" => resize(&log, at),
            _ => fs::remove_dir_all(dir).unwrap(),
        }
        self.done.hit_metadata_log = true;
        Some(format!("{what} at byte {at} of the metadata log"))
    }
}
