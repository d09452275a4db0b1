//! Aborts are rare, and a check cannot read every segment. It finds what its budget allows, and names the rest.

use std::fs;
use std::path::PathBuf;

use test_support::fixture::{BatchSpec, aborted_transaction};

use super::broker::{Broker, HIGH_WATERMARKS, RECOVERY_POINTS};
use super::indexes::follow_to_the_start;

const SPARSE: &str = "idle-1";
const SEGMENTS: i64 = 3;
/// The size of a segment, in units of [`LARGE`] bytes.
const SMALL: i64 = 8;
const BEYOND_BUDGET: i64 = 90;
const LARGE: usize = 100_000;

/// Gives [`SPARSE`] flushed segments that each begin with an aborted transaction, and no transaction index for them.
/// Returns the files and the bytes that are missing.
fn without_indexes(broker: &Broker, batches: i64) -> Vec<(PathBuf, Vec<u8>)> {
    // A walk over the headers of such small batches reads every page.
    with_values(broker, batches * 25, LARGE / 25)
}

/// Works like [`without_indexes`], with `batches` of one value of `value_len` bytes.
fn with_values(broker: &Broker, batches: i64, value_len: usize) -> Vec<(PathBuf, Vec<u8>)> {
    let timestamp = broker.read("now").parse().unwrap();
    let mut missing = Vec::new();
    let mut next = 0;
    for _ in 0..SEGMENTS {
        let base = next;
        let mut log = aborted_transaction(base);
        let mut index = Vec::new();
        next += 2;
        for _ in 0..batches {
            let entry = [i32::try_from(next - base).unwrap(), i32::try_from(log.len()).unwrap()];
            index.extend(entry.map(i32::to_be_bytes).concat());
            log.extend(BatchSpec { records: 1, timestamp, value_len, ..BatchSpec::new(next) }.encode());
            next += 1;
        }
        let newest = [&timestamp.to_be_bytes()[..], &2_i32.to_be_bytes()].concat();
        for (suffix, bytes) in [("log", log), ("index", index), ("timeindex", newest)] {
            fs::write(broker.file(SPARSE, base, suffix), bytes).unwrap();
        }
        // The version, the producer, the first offset, the last one and the last stable offset.
        let entry = [vec![0, 0], [7, base, base + 1, base + 2].map(i64::to_be_bytes).concat()].concat();
        missing.push((broker.file(SPARSE, base, "txnindex"), entry));
    }
    fs::write(broker.file(SPARSE, next, "log"), aborted_transaction(next)).unwrap();
    fs::write(broker.partition(SPARSE).join("leader-epoch-checkpoint"), "0\n1\n0 0\n").unwrap();
    fs::copy(broker.file("consumed-0", 36, "snapshot"), broker.file(SPARSE, next, "snapshot")).unwrap();
    for checkpoint in [RECOVERY_POINTS, HIGH_WATERMARKS] {
        let path = format!("data1/{checkpoint}");
        broker.write(&path, broker.read(&path).replace("idle 1 0", &format!("idle 1 {next}")));
    }
    broker.run("recover --hand-over clean --apply --yes-to-all").exits(0);
    missing
}

#[track_caller]
fn assert_restored(files: Vec<(PathBuf, Vec<u8>)>) {
    for (path, bytes) in files {
        assert_eq!(fs::read(&path).ok(), Some(bytes), "{}", path.display());
    }
}

/// Returns how many segments the all-clear of `command` names as not checked.
#[track_caller]
fn unread_segments(broker: &Broker, command: &str) -> i64 {
    let summary = broker.result(command);
    assert_eq!(summary["verdict"], "safe_to_start", "{summary}");
    let text = summary["verdict_text"].as_str().unwrap();
    let Some((_, rest)) = text.split_once("Not checked: the aborted transactions of ") else { return 0 };
    rest.split(' ').next().unwrap().parse().unwrap()
}

#[test]
fn small_segments_are_read_whole() {
    let broker = Broker::sole();
    let missing = without_indexes(&broker, SMALL);
    follow_to_the_start(&broker, "an abort at the start of each segment");
    assert_restored(missing);
}

#[test]
fn the_headers_of_large_batches_are_walked_within_the_budget() {
    let broker = Broker::sole();
    let missing = with_values(&broker, BEYOND_BUDGET, LARGE);
    assert_eq!(broker.verdict()["verdict"], "start_with_care");
    follow_to_the_start(&broker, "27 MB of large batches");
    assert_restored(missing);
}

#[test]
fn each_check_continues_where_the_last_one_has_stopped() {
    let broker = Broker::sole();
    // The budget is enough for one of these segments.
    for (path, bytes) in without_indexes(&broker, 45) {
        fs::write(path, bytes).unwrap();
    }
    let unread = [(); 4].map(|()| unread_segments(&broker, "preflight"));
    assert!(unread[3] <= unread[0] - 2 && unread.is_sorted_by(|a, b| a >= b), "{unread:?}");
}

#[test]
fn an_index_that_a_check_has_seen_is_missed_without_a_read() {
    let broker = Broker::sole();
    let files = without_indexes(&broker, BEYOND_BUDGET);
    for (path, bytes) in &files {
        fs::write(path, bytes).unwrap();
    }
    assert_eq!(broker.verdict()["verdict"], "safe_to_start");
    fs::remove_file(&files[1].0).unwrap();
    assert!(broker.run("status").out.contains("[index_corrupt]"));
    assert_eq!(broker.verdict()["verdict"], "start_with_care");
    follow_to_the_start(&broker, "an index that was there before");
    assert_restored(files);
}

#[test]
fn an_all_clear_counts_the_segments_that_were_not_read() {
    let by_size = [SMALL, BEYOND_BUDGET].map(|batches| {
        let broker = Broker::sole();
        for (path, bytes) in without_indexes(&broker, batches) {
            fs::write(path, bytes).unwrap();
        }
        assert_eq!(unread_segments(&broker, "verify"), 0);
        unread_segments(&broker, "preflight")
    });
    assert_eq!(by_size[1], by_size[0] + SEGMENTS);
}

#[test]
fn a_partition_that_no_longer_shows_its_transactions_is_counted() {
    let broker = Broker::sole();
    let missing = without_indexes(&broker, SMALL);
    for (path, bytes) in &missing {
        fs::write(path, bytes).unwrap();
    }
    // A check that remembered the indexes would notice their loss.
    let before = unread_segments(&broker, "preflight --read-only");
    for file in fs::read_dir(broker.partition(SPARSE)).unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "txnindex") {
            fs::remove_file(path).unwrap();
        } else if path.extension().is_some_and(|extension| extension == "snapshot") {
            // The producer has expired.
            fs::copy(broker.file("consumed-0", 36, "snapshot"), path).unwrap();
        }
    }
    assert!(unread_segments(&broker, "preflight") >= before + SEGMENTS);
    broker.run("verify --fix --apply --yes-to-all").exits(0);
    follow_to_the_start(&broker, "without a sign");
    assert_restored(missing);
}

#[test]
fn indexes_that_are_lost_together_with_all_snapshots_are_rebuilt() {
    let broker = Broker::sole();
    let missing = without_indexes(&broker, SMALL);
    for file in fs::read_dir(broker.partition(SPARSE)).unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_some_and(|ending| ending == "txnindex" || ending == "snapshot") {
            fs::remove_file(path).unwrap();
        }
    }
    assert_ne!(broker.verdict()["verdict"], "safe_to_start");
    follow_to_the_start(&broker, "without snapshots");
    assert_restored(missing);
}

#[test]
#[ignore = "slow"]
fn the_banner_shows_what_was_not_checked() {
    let broker = Broker::sole();
    broker.run("recover --hand-over clean --apply --yes-to-all").exits(0);
    let mut terminal = broker.dashboard((80, 24));
    terminal.wait_for("the verdict", |screen| screen.contains("SAFE TO START") && screen.contains("aborted"));
}

#[test]
fn one_deleted_index_leads_to_all_others() {
    let broker = Broker::sole();
    let mut missing = without_indexes(&broker, BEYOND_BUDGET);
    let noticed = broker.file("transactions-0", 0, "txnindex");
    missing.push((noticed.clone(), fs::read(&noticed).unwrap()));
    fs::remove_file(noticed).unwrap();

    let summary = broker.verdict();
    assert_eq!(summary["verdict"], "start_with_care");
    let (_, command) = summary["next_text"].as_str().unwrap().split_once(": krescue ").unwrap();
    broker.run_exactly(&shlex::split(command).unwrap(), "--yes-to-all").exits(0);
    follow_to_the_start(&broker, "after the verification");
    assert_restored(missing);
}
