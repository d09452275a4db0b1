//! What a look at the files of a running broker may read, while they grow and roll.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::log_facts::{FileAccess, GapCheck, LogContext, MAX_WALK_BYTES, read_log_facts};
use crate::disk::{ListedEntry, ReadRateLimiter, ReadTally, RealStorage, Storage as _, files};
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::offset_index::{self, OffsetEntry};
use crate::format::producer_snapshot::{self, SnapshotEntry};
use crate::format::record_batch::tests::case_batch;
use crate::format::record_batch::{BatchHeader, encode_batch};
use crate::plan::retention::{LogFacts, LogRole};
use crate::terms::{Offset, ProducerEpoch, ProducerId, Timestamp, TopicPartition};

/// Each batch has this size and ten offsets.
const BATCH: u64 = 64 << 10;
const BATCHES: u64 = 600;
const BASE: i64 = 100;
const WRITTEN: Duration = Duration::from_secs(1_700_000_000);
/// A few windows at the ends of a segment.
const ENDS: u64 = 2 << 20;

/// A partition whose active segment has an index entry for each batch.
struct Partition(tempfile::TempDir);

impl Partition {
    fn new() -> Self {
        let partition = Self(tempfile::tempdir().unwrap());
        files::create_dir(&partition.0.path().join("t-0"), 0o700).unwrap();
        partition.grow_to(BATCHES * BATCH);
        partition
    }

    fn path(&self, kind: FileKind) -> PathBuf {
        self.0.path().join("t-0").join(segment_file_name(Offset(BASE), kind))
    }

    fn grow_to(&self, len: u64) {
        let numbers = 0..i32::try_from(len.div_ceil(BATCH)).unwrap();
        let payload = vec![7; usize::try_from(BATCH).unwrap() - 61];
        let batch = |number: i32| {
            let header = BatchHeader::decode(&case_batch(BASE + 10 * i64::from(number), 5000)).unwrap();
            encode_batch(&header, &payload)
        };
        let log = numbers.clone().map(batch).collect::<Vec<_>>().concat();
        files::write(&self.path(FileKind::Log), &log[..usize::try_from(len).unwrap()]).unwrap();
        let entry = |number| OffsetEntry { relative_offset: 10 * number + 9, position: number << 16 };
        let index = offset_index::encode(&numbers.skip(1).map(entry).collect::<Vec<_>>());
        files::write(&self.path(FileKind::Index), index).unwrap();
        files::open_read_write(&self.path(FileKind::Index)).unwrap().set_len(10 << 20).unwrap();
    }

    /// Adds the snapshot of a roll, with a transaction whose last write was `idle` before it.
    fn open_transaction(&self, idle: Duration) {
        let entry = SnapshotEntry {
            producer_id: ProducerId(7),
            producer_epoch: ProducerEpoch(0),
            last_sequence: 9,
            last_offset: Offset(59),
            offset_delta: 9,
            timestamp: Timestamp(WRITTEN.saturating_sub(idle).as_millis().try_into().unwrap()),
            coordinator_epoch: -1,
            current_txn_first_offset: Some(Offset(50)),
        };
        let path = self.path(FileKind::Snapshot);
        files::write(&path, producer_snapshot::encode(&[entry])).unwrap();
        let written: SystemTime = UNIX_EPOCH + WRITTEN;
        files::open_read_write(&path).unwrap().set_modified(written).unwrap();
    }

    fn list(&self) -> Vec<ListedEntry> {
        RealStorage.list(&self.0.path().join("t-0")).unwrap()
    }

    /// Returns the facts, and how many bytes of the segment were read for them.
    fn look(&self, listed: &[ListedEntry], earlier: Option<&LogFacts>) -> (LogFacts, u64) {
        let stat = fs::metadata(self.path(FileKind::Log)).unwrap();
        let tally = ReadTally::begin(stat.dev(), stat.ino(), stat.len());
        let pace = ReadRateLimiter::unlimited();
        let log_files = FileAccess { storage: &RealStorage, pace: &pace, is_live: true, is_wanted: &|| true };
        let context = LogContext {
            topic_partition: TopicPartition::new("t", 0),
            role: LogRole::Current,
            log_start_offset: None,
            high_watermark: None,
            cleaner_offset: None,
            cleaner_written_at: None,
            recovered_from: Some(Offset(BASE)),
            is_sole_in_sync: false,
            is_compacted: false,
            finds_new_transactions: false,
            is_selected: false,
            gap_check: GapCheck::Off,
        };
        let (facts, _) = read_log_facts(&log_files, self.0.path(), "t-0", listed, context, None, earlier);
        (facts, stat.len() - tally.unread_bytes())
    }
}

#[test]
fn an_index_that_has_moved_past_the_listing_causes_no_full_read() {
    for unfinished in [0, 100] {
        let partition = Partition::new();
        partition.grow_to(BATCHES * BATCH + unfinished);
        let listed = partition.list();
        partition.grow_to((BATCHES + 20) * BATCH);
        let (facts, read) = partition.look(&listed, None);
        assert_eq!(facts.log_end_offset, Some(Offset(6100)));
        assert!(read < ENDS, "{read}");
    }
}

#[test]
fn a_segment_whose_index_was_just_replaced_causes_no_full_read() {
    let partition = Partition::new();
    let listed = partition.list();
    files::write(&partition.path(FileKind::Index), []).unwrap();
    let (_, read_when_empty) = partition.look(&partition.list(), None);
    files::remove_file(&partition.path(FileKind::Index)).unwrap();
    let (_, read_when_gone) = partition.look(&listed, None);
    let (_, read_when_missing) = partition.look(&partition.list(), None);
    for read in [read_when_empty, read_when_gone, read_when_missing] {
        assert!(read < ENDS, "{read}");
    }
}

#[test]
fn a_transaction_that_was_active_at_the_roll_is_not_followed_to_the_end() {
    let partition = Partition::new();
    partition.open_transaction(Duration::from_secs(1));
    let (facts, read) = partition.look(&partition.list(), None);
    assert_eq!(facts.open_transaction, None);
    assert!(read < MAX_WALK_BYTES + ENDS, "{read}");
}

#[test]
fn a_hanging_transaction_is_followed_once() {
    let partition = Partition::new();
    partition.open_transaction(Duration::from_hours(1));
    let (first, _) = partition.look(&partition.list(), None);
    partition.grow_to((BATCHES + 5) * BATCH);
    let (second, read) = partition.look(&partition.list(), Some(&first));
    assert_eq!([first, second].map(|log| log.open_transaction.map(|open| open.first_offset)), [Some(Offset(50)); 2]);
    assert!(read < ENDS, "{read}");
}
