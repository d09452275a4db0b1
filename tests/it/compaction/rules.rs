//! Which records a compaction removes, and which partitions it leaves alone.

use std::fs;
use std::ops::Range;
use std::time::{Duration, UNIX_EPOCH};

use krescue::terms::Timestamp;
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{Attributes, BatchHeader, encode_batch};
use test_support::batch::plain_header;
use test_support::fixture::{file_name, modified, set_modified};
use test_support::host::Host;
use test_support::random::Random;

use super::log::{self, OLD, TestLog, table};
use super::{
    APPLY, SELECT, assert_intact, compact, host_with, partition_dir, read_batches, read_offsets, set_high_watermark,
    set_topic,
};

#[test]
fn each_key_keeps_its_newest_record_in_closed_and_active_segments() {
    let mut log = TestLog::new();
    log.plain("abc").plain("a_d").roll().plain("ab").plain("ab").roll().plain("aC").plain("ba");
    let host = host_with(&log);
    let written = UNIX_EPOCH + Duration::from_secs(1_700_000_900);
    set_modified(&host.t0(0, "log"), written);
    let checkpoints = host.fingerprint("d1/replication-offset-checkpoint");
    let summary = compact(&host).summary();
    assert_eq!(read_offsets(&host), [4, 5, 9, 11, 12, 13]);
    assert_eq!(table(&read_batches(&host)), table(&log.batches()));
    assert_eq!(summary["class"], "B", "{summary}");
    assert_eq!(modified(&host.t0(0, "log")), written);
    assert_eq!(host.fingerprint("d1/replication-offset-checkpoint"), checkpoints);
    assert!(!host.path("d1/cleaner-offset-checkpoint").exists());
    assert_intact(&host);
    assert!(host.run(SELECT).exits(4).err.contains("too few overwritten records"));
}

#[test]
fn a_search_by_time_finds_the_next_record_that_is_left() {
    let mut log = TestLog::new();
    // Nothing in the first segment is the newest of its key, and the second one ends with such records.
    log.plain("ab").plain("ab").roll().plain("c").plain("ab").roll();
    // The newest record of this segment is not its last one.
    log.plain("d").timestamp += 1000;
    log.idempotent(7, "a").timestamp -= 1000;
    log.plain("e").plain("b").roll().timestamp += 2000;
    log.plain("a").transactional(8, "f").roll().end_transaction(8, false).plain("ab");
    let host = host_with(&log);
    compact(&host);
    assert_eq!(read_offsets(&host), [3, 4, 6, 7, 8, 9, 12, 14, 15]);
    assert_eq!(table(&read_batches(&host)), table(&log.batches()));
    log::assert_searches_work(&partition_dir(&host));
    assert_intact(&host);
}

#[test]
fn no_overwritten_record_stays_if_another_one_has_its_timestamp() {
    let mut log = TestLog::new();
    log.plain("c").timestamp -= 1;
    log.plain("a").roll().plain("a").timestamp -= 1;
    log.plain("a").roll().plain("a");
    let host = host_with(&log);
    compact(&host);
    assert_eq!(read_offsets(&host), [0, 3, 4]);
    log::assert_searches_work(&partition_dir(&host));
}

#[test]
fn a_zstd_batch_shrinks_by_about_the_share_of_its_overwritten_records() {
    let mut random = Random::new(1);
    let mut zstd_batch = |base: i64, keys: Range<i32>| {
        let mut plain = Vec::new();
        for (offset_delta, key) in (0..).zip(keys.clone()) {
            let [user, amount, state] = [100_000, 1000, 3].map(|limit| random.below(limit));
            let state = ["created", "paid", "shipped"][state];
            let value = format!(r#"{{"order":{key},"user":"user-{user}","amount":{amount},"state":"{state}"}}"#);
            NewRecord {
                offset_delta,
                key: Some(&key.to_be_bytes()),
                value: Some(value.as_bytes()),
                ..NewRecord::default()
            }
            .encode_into(&mut plain);
        }
        let header = plain_header(base, Timestamp(OLD + base), keys.end - keys.start);
        encode_batch(&BatchHeader { attributes: Attributes(4), ..header }, &zstd::encode_all(&plain[..], 3).unwrap())
    };
    let host = host_with(&TestLog::new());
    let before = zstd_batch(0, 0..10_000);
    fs::write(host.t0(0, "log"), &before).unwrap();
    fs::write(host.t0(10_000, "log"), zstd_batch(10_000, 0..3000)).unwrap();
    set_high_watermark(&host, 13_000);
    compact(&host);
    let after = fs::read(host.t0(0, "log")).unwrap();
    assert!(after.len() * 100 < before.len() * 75, "{} of {} bytes stay", after.len(), before.len());
    assert_eq!(host.run("export t-0").exits(0).lines().len(), 10_000);
}

#[test]
fn a_released_command_line_lists_the_row_but_does_not_select_it() {
    let host = host_with(&TestLog::overwritten("ab", 3, 10));
    let before = read_offsets(&host);
    let rows = host.run("cleanup --on d1 --free 50KiB --lossless --json").kind("freeable_other");
    let [row] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!((row["row"].as_str(), row["what"].as_str()), (Some("compact:t-0"), Some("compaction")));
    assert_eq!(row["chosen"], false);
    for flags in ["--free 50KiB", "--free 50KiB --also backups,moves,replicas", "--stale-files", "--past-retention"] {
        host.run(&format!("cleanup --on d1 {flags} {APPLY}"));
        assert_eq!(read_offsets(&host), before, "{flags}");
    }
}

#[test]
fn it_reads_and_rewrites_only_as_many_segments_as_the_amount_needs() {
    // Each segment has 100 KB.
    let host = host_with(&TestLog::overwritten("ab", 10, 10));
    // A segment that is never read cannot be found damaged.
    host.edit(&host.t0(60, "log"), |log| log[100] ^= 1);
    let later = host.fingerprint(&format!("d1/t-0/{}", file_name(40, "log")));
    let summary = host.run(&format!("cleanup --on d1 --free 150KiB --also compaction {APPLY}")).exits(0).summary();
    let lens = [0, 20].map(|base| fs::metadata(host.t0(base, "log")).unwrap().len());
    assert!((5000..5100).contains(&lens[0]) && (10_000..10_200).contains(&lens[1]), "{lens:?} {summary}");
    assert_eq!(host.fingerprint(&format!("d1/t-0/{}", file_name(40, "log"))), later);
}

#[test]
fn a_record_at_or_after_the_high_watermark_replaces_nothing() {
    let host = host_with(&TestLog::overwritten("ab", 2, 3));
    for (high_watermark, left) in [(7, (4..12).collect()), (8, (5..12).collect()), (12, vec![5, 10, 11])] {
        set_high_watermark(&host, high_watermark);
        compact(&host);
        assert_eq!(read_offsets(&host), left);
    }
}

#[test]
fn a_record_within_the_compaction_lag_replaces_nothing() {
    let mut log = TestLog::overwritten("ab", 1, 3);
    log.timestamp = jiff::Timestamp::now().as_millisecond();
    log.plain("a").timestamp = OLD;
    log.plain("ab");
    let host = host_with(&log);
    set_topic(&host, "cleanup.policy=compact,min.compaction.lag.ms=86400000");
    compact(&host);
    assert_eq!(read_offsets(&host), [4, 5, 6, 7, 8]);
}

#[test]
fn only_a_committed_record_before_the_first_open_transaction_replaces_one() {
    let mut log = TestLog::new();
    log.plain("abcd").transactional(2, "b").transactional(1, "a").roll();
    log.end_transaction(1, true).end_transaction(2, false).transactional(2, "c").transactional(3, "d");
    log.end_transaction(2, true).plain("a");
    let host = host_with(&log);
    compact(&host);
    // The abort leaves offset 1, and the open transaction at 9 leaves 3 and 5.
    assert_eq!(read_offsets(&host), [1, 3, 5, 8, 9, 11]);
    let markers: Vec<_> =
        read_batches(&host).iter().filter(|batch| batch.is_marker()).map(|batch| batch.base).collect();
    assert_eq!(markers, [6, 7, 10]);
    assert_intact(&host);
}

#[test]
fn the_batch_before_the_first_open_transaction_stays_so_that_consumers_get_there() {
    let mut log = TestLog::new();
    log.plain("a").plain("a").transactional(2, "b").transactional(3, "c").end_transaction(2, false);
    (0..5).for_each(|_| _ = log.transactional(2, "d"));
    let host = host_with(&log);
    compact(&host);
    let left: Vec<_> = read_batches(&host).iter().take(3).map(|batch| (batch.base, batch.records.len())).collect();
    assert_eq!(left, [(1, 1), (2, 0), (3, 1)]);
    assert_intact(&host);
}

#[test]
fn the_last_batches_of_a_producer_stay_without_their_records() {
    let mut log = TestLog::new();
    (0..7).for_each(|_| _ = log.idempotent(9, "ab"));
    log.roll().plain("ab");
    let host = host_with(&log);
    compact(&host);
    let left: Vec<_> = read_batches(&host)
        .iter()
        .map(|batch| (batch.base, batch.last, batch.producer, batch.sequence, batch.records.len()))
        .collect();
    let empty = (2..6).map(|at| (2 * i64::from(at), 2 * i64::from(at) + 1, 9, 2 * at, 0));
    assert_eq!(left, empty.chain([(12, 13, 9, 12, 1), (14, 15, -1, -1, 2)]).collect::<Vec<_>>());
    assert_intact(&host);
}

#[test]
fn a_torn_tail_is_left_to_the_recovery_and_replaces_nothing() {
    let host = host_with(&TestLog::overwritten("ab", 1, 4));
    let path = host.t0(0, "log");
    host.edit(&path, |log| log.truncate(log.len() - 100));
    set_high_watermark(&host, 6);
    let before = fs::read(&path).unwrap();
    compact(&host);
    assert_eq!(read_offsets(&host), [4, 5]);
    assert!(fs::read(&path).unwrap() == before[before.len().midpoint(100)..]);
}

#[test]
fn a_partition_that_is_not_provably_safe_is_skipped_with_the_reason() {
    type Fault = fn(&Host);
    let faults: [(&str, Fault); 9] = [
        ("is damaged at byte", |host| host.edit(&host.t0(6, "log"), |log| log[200] ^= 1)),
        ("is damaged at byte", |host| host.edit(&host.t0(0, "log"), |log| log.extend([0; 30]))),
        // The base offset is outside the checksum.
        ("is damaged at byte", |host| host.edit(&host.t0(0, "log"), |log| log[7] = 3)),
        ("is damaged at byte", |host| host.edit(&host.t0(6, "log"), |log| log.truncate(log.len() - 9))),
        ("before version 2", |host| host.edit(&host.t0(0, "log"), |log| log[16] = 1)),
        ("high watermark is unknown", |host| host.write("d1/replication-offset-checkpoint", "0\n0\n")),
        ("settings are unknown", |host| {
            host.write("topics", "other cleanup.policy=compact\n");
            host.write("d1/cleaner-offset-checkpoint", "0\n1\nt 0 0\n");
        }),
        (".swap", |host| host.write(&format!("d1/t-0/{}", file_name(0, "log.swap")), "")),
        ("in use", |host| fs::hard_link(host.t0(0, "log"), host.path("copy")).unwrap()),
    ];
    for (reason, fault) in faults {
        let host = host_with(&TestLog::overwritten("ab", 2, 3));
        fault(&host);
        let before = host.fingerprint("d1/t-0");
        let refused = host.run(&format!("{SELECT} --apply --yes-to-all")).exits(4);
        let text = refused.err.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains(reason), "{reason}: {text}");
        assert_eq!(host.fingerprint("d1/t-0"), before, "{reason}");
    }
}

#[test]
fn a_topic_without_the_policy_compact_has_no_row() {
    let host = host_with(&TestLog::overwritten("ab", 2, 3));
    set_topic(&host, "cleanup.policy=delete,retention.ms=-1");
    let before = read_offsets(&host);
    host.run(&format!("{SELECT} {APPLY}")).exits(2);
    host.run(&format!("cleanup --on d1 --free 1MiB --also compaction --lossless {APPLY}"));
    assert_eq!(read_offsets(&host), before);
}
