//! What a sample of a running broker's log dir costs, and that it agrees with a full read.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use test_support::fixture::{BATCH, BatchSpec, SEGMENT, Tree, file_name, set_modified};

use crate::disk::{DiskError, DiskView, ListedEntry, ReadAt, RealStorage, Storage};
use crate::engine::volumes::survey_all;
use crate::engine::{LogDirSampler, LogDirUse, RetentionSpec, SampleRequest, read_retention_with_times};
use crate::plan::retention::LogFacts;
use crate::plan::sample::LogDirSample;
use crate::terms::Timestamp;

/// A time at which every change of a test is old.
const LATER: Timestamp = Timestamp(8_000_000_000_000);

#[derive(Default)]
struct Counting {
    listed: AtomicUsize,
    opened: Mutex<std::collections::BTreeSet<std::path::PathBuf>>,
}

impl DiskView for Counting {
    fn base(&self) -> &dyn Storage {
        &RealStorage
    }

    fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        self.opened.lock().unwrap().insert(path.to_owned());
        RealStorage.open(path)
    }

    fn entries(&self, dir: &Path) -> Result<Vec<ListedEntry>, DiskError> {
        self.listed.fetch_add(1, Ordering::Relaxed);
        RealStorage.list(dir)
    }
}

struct Broker {
    tree: Tree,
    sampler: LogDirSampler,
}

impl Broker {
    /// Samples `t-0` with four segments, and `others` partitions with one.
    fn new(others: usize) -> Self {
        let tree = Tree::t4();
        (0..others).for_each(|number| tree.add_partition("d1", &format!("other-{number}"), 1));
        let mut broker = Self { sampler: LogDirSampler::new(tree.path("d1")), tree };
        assert_eq!(broker.sample(None).1, (others + 2, 3), "only the checkpoints are opened");
        broker
    }

    /// Returns a sample, with the dirs listed and the files opened for it.
    fn sample(&mut self, on_screen: Option<&str>) -> (LogDirSample, (usize, usize)) {
        let disk = Counting::default();
        let sample =
            self.sampler.sample(&disk, SampleRequest { now: LATER, on_screen, bytes_per_second: None }).unwrap();
        (sample, (disk.listed.into_inner(), disk.opened.into_inner().unwrap().len()))
    }

    fn append(&self, partition: &str, segment: i64, offset: i64) {
        let path = self.tree.path(&format!("d1/{partition}/{}", file_name(segment, "log")));
        let mut file = File::options().create(true).append(true).open(path).unwrap();
        file.write_all(&BatchSpec::new(offset).encode()).unwrap();
    }

    /// Gives the dir of `t-0` a new time, which a fast test cannot rely on.
    fn touch(&self, second: u64) {
        let dir = File::open(self.tree.path("d1/t-0")).unwrap();
        dir.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(second)).unwrap();
    }

    fn full_read(&self) -> LogFacts {
        self.read(&RealStorage, &[])
    }

    fn read(&self, disk: &dyn Storage, earlier: &[&LogFacts]) -> LogFacts {
        let spec = RetentionSpec {
            log_dirs: vec![self.tree.path("d1")],
            selection: None,
            beside: LogDirUse::LiveBroker { bytes_per_second: None },
            is_sole_in_sync: Arc::new(|_| false),
            is_compacted: Arc::new(|_| false),
            threads: None,
        };
        read_retention_with_times(disk, &spec, &|_, _| None, earlier, &|| true).unwrap().0.logs.pop().unwrap()
    }

    fn assert_usage(&self, sample: &LogDirSample) {
        let walked = survey_all(&RealStorage, &[self.tree.path("d1")], LATER).remove(0).unwrap();
        assert_eq!(sample.partitions.iter().map(|partition| partition.usage.clone()).collect::<Vec<_>>(), walked.logs);
    }
}

#[test]
fn one_change_costs_the_same_on_any_host() {
    for others in [10, 100] {
        let mut broker = Broker::new(others);
        // Each sample lists the log dir, and the partition whose turn it is.
        assert_eq!(broker.sample(None).1, (2, 0));
        broker.append("t-0", 3000, 4000);
        assert_eq!(broker.sample(None).1, (3, 3), "growth opens the active segment and its indexes");
        broker.append("t-0", 4010, 4010);
        broker.touch(1);
        assert_eq!(broker.sample(None).1, (3, 1), "a roll opens the new segment");
        fs::remove_file(broker.tree.t0(0, "log")).unwrap();
        broker.touch(2);
        let (sample, cost) = broker.sample(None);
        assert_eq!(cost, (3, 0), "a deletion opens nothing");
        assert_eq!(sample.partition("t-0").unwrap().bytes(), (3 * SEGMENT + 2 * BATCH) as u64);
    }
}

#[test]
fn all_growth_shows_at_once_while_the_tails_take_turns() {
    let mut broker = Broker::new(20);
    (0..20).for_each(|number| broker.append(&format!("other-{number}"), 0, 1000));
    for (tails, opened) in [(8, 24), (16, 24), (20, 12), (20, 0)] {
        let (sample, cost) = broker.sample(None);
        broker.assert_usage(&sample);
        assert!(sample.partitions[..20].iter().all(|partition| partition.bytes() == (SEGMENT + BATCH) as u64));
        assert_eq!(
            (sample.partitions.iter().filter(|partition| partition.tail.is_some()).count(), cost.1),
            (tails, opened)
        );
    }
    assert_eq!(broker.sample(Some("t-0")).0.partition("t-0").unwrap().tail.unwrap().log_end.0, 4000);
}

#[test]
fn an_old_read_with_a_new_sample_equals_a_new_read() {
    let mut broker = Broker::new(10);
    let mut shown = broker.full_read();
    let changes: [fn(&Broker); 7] = [
        |broker| broker.append("t-0", 3000, 4000),
        |broker| broker.append("t-0", 4010, 4010),
        |broker| broker.tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0  4020\n"),
        |broker| fs::rename(broker.tree.t0(0, "log"), broker.tree.t0(0, "log.deleted")).unwrap(),
        |broker| fs::remove_file(broker.tree.t0(4010, "log")).unwrap(),
        |broker| broker.tree.edit(&broker.tree.t0(3000, "log"), |bytes| bytes.truncate(SEGMENT)),
        |broker| fs::remove_dir_all(broker.tree.path("d1/other-3")).unwrap(),
    ];
    for (change, step) in changes.into_iter().zip(1..) {
        change(&broker);
        broker.touch(step);
        let (sample, _) = broker.sample(None);
        broker.assert_usage(&sample);
        sample.partition("t-0").unwrap().apply_to(&mut shown);
        assert_eq!(shown, broker.full_read(), "step {step}");
    }
}

#[test]
fn a_preallocated_segment_counts_only_its_batches() {
    let mut broker = Broker::new(10);
    let path = broker.tree.t0(4000, "log");
    let file = File::create(&path).unwrap();
    file.set_len(1 << 20).unwrap();
    File::create(broker.tree.t0(4000, "index")).unwrap();
    broker.touch(1);
    for batches in 0..3_u32 {
        let bytes = u64::from(batches) * BATCH as u64;
        assert_eq!(broker.sample(None).0.partition("t-0").unwrap().bytes(), 4 * SEGMENT as u64 + bytes);
        file.write_all_at(&BatchSpec::new(4000 + i64::from(batches) * 10).encode(), bytes).unwrap();
        set_modified(&path, SystemTime::UNIX_EPOCH + Duration::from_secs(batches.into()));
    }
}

#[test]
fn a_change_inside_a_closed_segment_shows_in_its_turn() {
    let mut broker = Broker::new(1);
    broker.tree.edit(&broker.tree.t0(0, "log"), |bytes| bytes.truncate(BATCH));
    broker.sample(None);
    assert_eq!(broker.sample(None).0.partition("t-0").unwrap().bytes(), (3 * SEGMENT + BATCH) as u64);
}

#[test]
fn renewing_the_settings_opens_no_closed_segment() {
    let broker = Broker::new(0);
    let disk = Counting::default();
    let earlier = broker.full_read();
    assert_eq!(broker.read(&disk, &[&earlier]), earlier);
    let opened =
        disk.opened.into_inner().unwrap().into_iter().filter(|path| path.starts_with(broker.tree.path("d1/t-0")));
    assert_eq!(opened.collect::<Vec<_>>(), ["index", "log", "timeindex"].map(|suffix| broker.tree.t0(3000, suffix)));
}

#[test]
fn a_large_segment_without_an_index_is_not_opened() {
    let mut broker = Broker::new(0);
    let batch = BatchSpec::new(4000).encode();
    fs::write(broker.tree.t0(4000, "log"), batch.repeat(2000)).unwrap();
    broker.touch(1);
    let (sample, cost) = broker.sample(None);
    assert_eq!((sample.partition("t-0").unwrap().bytes(), cost), ((4 * SEGMENT + 2000 * BATCH) as u64, (2, 0)));
}
