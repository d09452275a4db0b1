//! The next steps repair an index by which Kafka would delete or expose records. The right bytes are those that Kafka wrote.

use std::fs;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use test_support::fixture::{Tree, edit, set_modified};
use test_support::program::run;
use test_support::sweep;

use super::broker::{Broker, losses, next_command, resize};

/// It has segments at 0, 36, 70, 101 and 137.
const TIMED: &str = "consumed-0";
const ABORTED: &str = "transactions-0";

type Fault = (&'static str, fn(&Path));

const TIME_FAULTS: [Fault; 6] = [
    ("zeros", |index| edit(index, |bytes| bytes.fill(0))),
    ("not trimmed", |index| resize(index, 10_485_756)),
    ("too old a last entry", |index| edit(index, |bytes| make_old(bytes.rchunks_mut(12).next().unwrap()))),
    ("stale and cut short", |index| {
        edit(index, |bytes| make_old(bytes));
        resize(index, 17);
    }),
    ("emptied in a copy with old file times", |index| {
        resize(index, 0);
        set_modified(&index.with_extension("log"), UNIX_EPOCH);
    }),
    ("missing in a copy with old file times", |index| {
        fs::remove_file(index).unwrap();
        set_modified(&index.with_extension("log"), UNIX_EPOCH);
    }),
];

const TXN_FAULTS: [Fault; 7] = [
    ("missing", |index| fs::remove_file(index).unwrap()),
    ("empty", |index| resize(index, 0)),
    ("zeros", |index| edit(index, |bytes| bytes.fill(0))),
    ("cut inside an entry", |index| resize(index, 50)),
    ("cut after an entry", |index| resize(index, 68)),
    ("another producer", |index| edit(index, |bytes| bytes[4] ^= 1)),
    ("all missing", |index| {
        let files = fs::read_dir(index.parent().unwrap()).unwrap().map(|entry| entry.unwrap().path());
        files.filter(|path| path.extension() == index.extension()).for_each(|path| fs::remove_file(path).unwrap());
    }),
];

/// Moves a time index entry to the year 2001.
fn make_old(entry: &mut [u8]) {
    entry[..8].copy_from_slice(&1_000_000_000_000_i64.to_be_bytes());
}

fn last_entry(index: &Path) -> [u8; 12] {
    *fs::read(index).unwrap().last_chunk().unwrap()
}

/// Returns each fault after a crash and with a clean-shutdown marker.
fn cases(faults: &[Fault]) -> impl Iterator<Item = (Broker, Fault)> {
    let all: Vec<_> = faults.iter().flat_map(|fault| [(false, *fault), (true, *fault)]).collect();
    sweep::slice(all, 5).map(|(is_clean, fault)| {
        let broker = Broker::sole();
        if is_clean {
            broker.run("recover --hand-over clean --apply --yes-to-all").exits(0);
        }
        (broker, fault)
    })
}

#[track_caller]
pub(super) fn follow_to_the_start(broker: &Broker, what: &str) {
    for _ in 0..3 {
        let verdict = broker.verdict();
        if next_command(&verdict).is_none() {
            assert!(verdict["verdict"] == "safe_to_start" && losses(&verdict).is_empty(), "{what}: {verdict}");
            return;
        }
        let applied = broker.follow(&verdict);
        assert!(losses(&applied).is_empty(), "{what}: {applied}");
    }
    panic!("{what}: {}", broker.verdict());
}

#[test]
fn a_time_index_that_would_expire_fresh_records_forbids_the_start_until_it_is_rebuilt() {
    for (broker, (what, fault)) in cases(&TIME_FAULTS) {
        let index = broker.file(TIMED, 0, "timeindex");
        let right = last_entry(&index);
        fault(&index);
        let verdict = broker.verdict();
        assert_eq!(verdict["verdict"], "do_not_start", "{what}");
        let [entry] = losses(&verdict) else { panic!("{what}: {verdict}") };
        assert!(entry["cause"] == "startup_retention" && entry["state"] == "valid" && entry["last_offset"] == 35);
        follow_to_the_start(&broker, what);
        assert_eq!(last_entry(&index), right, "{what}");
    }
}

#[test]
#[ignore = "slow"]
fn an_untrimmed_time_index_after_a_kept_segment_is_rebuilt_too() {
    let broker = Broker::sole();
    broker.run("recover --hand-over clean --apply --yes-to-all").exits(0);
    for base in [70, 137] {
        let index = broker.file(TIMED, base, "timeindex");
        let right = last_entry(&index);
        resize(&index, 10_485_756);
        assert_eq!(broker.verdict()["verdict"], "start_with_care");
        follow_to_the_start(&broker, "not trimmed");
        assert_eq!(last_entry(&index), right);
    }
}

#[test]
#[ignore = "slow"]
fn an_offset_index_by_which_kafka_would_miss_the_log_end_is_rebuilt() {
    let broker = Broker::sole();
    broker.run("recover --hand-over clean --apply --yes-to-all").exits(0);
    for entry in [[10_i32, 5000], [10, 3], [90, 50_000], [90, 0]] {
        fs::write(broker.file(TIMED, 137, "index"), entry.map(i32::to_be_bytes).concat()).unwrap();
        assert_eq!(broker.verdict()["verdict"], "do_not_start", "{entry:?}");
        follow_to_the_start(&broker, &format!("{entry:?}"));
    }
}

#[test]
fn neither_a_cleanup_nor_kafkas_recovery_touches_a_segment_with_a_zeroed_time_index() {
    let broker = Broker::sole();
    let index = broker.file(TIMED, 0, "timeindex");
    edit(&index, |bytes| bytes.fill(0));
    for command in ["cleanup --past-retention --quarantine none", "recover --like-kafka"] {
        broker.run(&format!("{command} --apply --yes-to-all")).exits(0);
        assert_eq!(fs::read(&index).unwrap(), [0; 24], "{command}");
    }
}

#[test]
fn a_wrong_time_index_of_expired_records_needs_no_repair() {
    let broker = Broker::sole();
    edit(&broker.file(TIMED, 0, "timeindex"), |bytes| bytes.fill(0));
    broker.pass_time(Duration::from_hours(30 * 24));
    let checked = broker.run("preflight --json");
    assert!(!checked.codes().contains(&"index_corrupt".to_owned()));
    assert!(losses(&checked.summary()).iter().any(|loss| loss["partition"] == TIMED && loss["state"] == "expired"));
}

#[test]
fn a_transaction_index_that_would_expose_aborted_records_is_rebuilt_before_the_start() {
    for (broker, (what, fault)) in cases(&TXN_FAULTS) {
        let index = broker.file(ABORTED, 0, "txnindex");
        let right = fs::read(&index).unwrap();
        fault(&index);
        follow_to_the_start(&broker, what);
        assert_eq!(fs::read(&index).ok(), Some(right), "{what}");
    }
}

#[test]
fn a_recovery_does_not_hide_a_missing_transaction_index_of_a_flushed_segment() {
    let broker = Broker::sole();
    let index = broker.file(ABORTED, 0, "txnindex");
    let right = fs::read(&index).unwrap();
    fs::remove_file(&index).unwrap();
    broker.run("recover --hand-over clean --apply --yes-to-all").exits(0);
    assert!(!index.exists());
    follow_to_the_start(&broker, "missing before the recovery");
    assert_eq!(fs::read(&index).ok(), Some(right));
}

#[test]
fn a_missing_transaction_index_that_verify_found_is_reported_until_it_is_back() {
    let broker = Broker::sole();
    let index = broker.file(ABORTED, 0, "txnindex");
    let right = fs::read(&index).unwrap();
    let is_reported = || broker.run("preflight --structure --json").codes().contains(&"index_corrupt".to_owned());
    fs::remove_file(&index).unwrap();
    assert!(!is_reported());
    broker.run("verify").exits(3);
    assert!(is_reported());
    follow_to_the_start(&broker, "found by verify");
    assert_eq!(fs::read(&index).unwrap(), right);

    fs::remove_file(&index).unwrap();
    broker.run("verify").exits(3);
    fs::write(&index, right).unwrap();
    assert!(!is_reported());
}

#[test]
fn a_corrupt_batch_does_not_turn_a_missing_transaction_index_into_an_all_clear() {
    let broker = Broker::sole();
    fs::remove_file(broker.file(ABORTED, 0, "txnindex")).unwrap();
    edit(&broker.file(ABORTED, 0, "log"), |bytes| bytes[70] ^= 1);
    let checked = broker.run("preflight --json");
    assert_eq!(checked.finding("not_looked_at")["partition"], ABORTED);
    assert_eq!(checked.summary()["verdict"], "start_with_care");
}

#[test]
fn the_untrimmed_time_index_of_a_stray_partition_is_no_fault() {
    for (name, is_fault) in [("u-0".to_owned(), true), (format!("u-0.{}-stray", "a".repeat(32)), false)] {
        let tree = Tree::t4();
        tree.add_partition("d1", &name, 1);
        tree.write("d1/.kafka_cleanshutdown", "");
        resize(&tree.path(&format!("d1/{name}/00000000000000000000.timeindex")), 16_380);
        let findings = run(&tree.path("."), &["--log-dirs", "d1", "scan", "--json"]).kind("finding");
        let is_reported =
            findings.iter().any(|finding| finding["code"] == "index_corrupt" && finding["partition"] == name);
        assert_eq!(is_reported, is_fault, "{findings:?}");
    }
}
