//! Where `export` finds records: the log dirs of real brokers, stray dirs, copies and the quarantine.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use krescue::demo::write_crashed;
use krescue::testing::format::txn_index;
use serde_json::Value;
use test_support::program::{RunOutput, run};

use super::{export, offsets, plain, report, segment, skipped};

fn files(dir: &Path, extension: &str) -> Vec<String> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path().display().to_string());
    let mut paths: Vec<String> = paths.filter(|path| path.ends_with(extension)).collect();
    paths.sort();
    paths
}

#[test]
fn aborted_records_are_those_in_the_transaction_indexes_of_a_real_broker() {
    let home = tempfile::tempdir().unwrap();
    krescue::testing::disk::unpack(include_bytes!("../../golden/crashed/4.4.0.tar.zst"), home.path()).unwrap();
    let dirs = ["data1", "data2"].map(|dir| home.path().join(dir).join("transactions-0"));
    let dir = dirs.iter().find(|dir| dir.exists()).unwrap();
    let indexes: Vec<u8> = files(dir, ".txnindex").iter().flat_map(|path| fs::read(path).unwrap()).collect();
    let mut producers = BTreeMap::new();
    for path in files(dir, ".log") {
        for batch in run(home.path(), &["dump", &path, "--json"]).kind("batch") {
            let number = |field: &str| batch[field].as_i64().unwrap();
            if batch["control"] == false {
                producers.extend(
                    (number("base_offset")..=number("last_offset")).map(|offset| (offset, number("producer_id"))),
                );
            }
        }
    }
    let is_aborted = |offset: &i64| {
        txn_index::decode(&indexes).any(|txn| {
            txn.producer_id.0 == producers[offset] && (txn.first_offset.0..=txn.last_offset.0).contains(offset)
        })
    };
    let (aborted, others): (BTreeSet<i64>, BTreeSet<i64>) = producers.keys().copied().partition(is_aborted);

    let ran = run(home.path(), &["export", dir.to_str().unwrap(), "--json"]).exits(0);
    let counts = report(&ran, "exported").remove(0);
    assert!(aborted.len() > 10);
    assert_eq!(counts["aborted_records"], aborted.len());
    let exported = BTreeSet::from_iter(offsets(&ran));
    assert!(exported.is_subset(&others) && exported.len() > 10);
    assert_eq!(counts["open_records"], others.len() - exported.len());
}

#[test]
fn the_quarantine_has_the_records_that_a_recovery_deleted() {
    let home = tempfile::tempdir().unwrap();
    let broker = write_crashed(home.path()).unwrap();
    let config = broker.config.to_str().unwrap();
    let version = broker.kafka_version.to_string();
    let krescue = |words: &str| -> RunOutput {
        let words: Vec<&str> = words.split(' ').collect();
        run(home.path(), &[&["--config", config, "--kafka-version", &version], &words[..]].concat())
    };
    let before = krescue("export payments-1 --json").exits(3);
    assert_eq!(skipped(&before).len(), 1);
    assert!(skipped(&before)[0].starts_with("corrupt 333.."), "{}", before.err);
    assert!(krescue("export payments-1").err.contains(" salvage payments-1"));

    let recovered = krescue("recover --partition payments-1 --like-kafka --apply --yes-to-all --json");
    let plan = recovered.exits(0).summary()["plan"].as_str().unwrap().to_owned();
    let kept = krescue("export payments-1");
    let deleted = krescue(&format!("export payments-1 --plan {plan}")).exits(3);
    assert_eq!(offsets(&kept).last(), Some(&332));
    assert_eq!(kept.out + &deleted.out, before.out);
    assert!(offsets(&deleted).len() > 190);
    let searched = krescue("export payments --from state").exits(3);
    assert_eq!(searched.out, deleted.out);
}

#[test]
fn a_stray_dir_is_exported_if_it_is_the_only_one_and_named_otherwise() {
    let home = tempfile::tempdir().unwrap();
    segment(home.path(), "t-10.a1-stray", 7, &[plain(7)]);
    segment(home.path(), "t-2.a2-stray", 5, &[plain(5)]);
    segment(home.path(), "t-2", 0, &[plain(0)]);
    fs::write(home.path().join("data/log-start-offset-checkpoint"), "0\n1\nt 10 99\n").unwrap();

    let ran = export(home.path(), &["t"]).exits(0);
    assert_eq!(offsets(&ran), [0, 7]);
    let warnings = Value::from(report(&ran, "warning")).to_string();
    assert!(warnings.contains("t-2.a2-stray") && warnings.contains("t-10.a1-stray"), "{warnings}");
    let by_path = export(home.path(), &["data/t-2.a2-stray/"]).exits(0);
    assert_eq!((offsets(&by_path), &by_path.lines()[0]["partition"]), (vec![5], &2.into()));

    segment(home.path(), "t-10.a3-delete", 0, &[plain(0)]);
    let ambiguous = export(home.path(), &["t-10"]).exits(2);
    assert!(ambiguous.err.contains("a1-stray") && ambiguous.err.contains("a3-delete"));
}

#[test]
fn names_are_checked_before_anything_is_printed() {
    let home = tempfile::tempdir().unwrap();
    segment(home.path(), "t-1", 0, &[plain(0)]);
    segment(home.path(), "t-1-0", 5, &[plain(5)]);
    let exits = |arguments: &[&str], exit| offsets(&export(home.path(), arguments).exits(exit));
    assert_eq!(exits(&["t-1"], 2), [0; 0]);
    assert_eq!(exits(&["t:1"], 0), [0]);
    assert_eq!(exits(&["t-1:"], 0), [5]);
    exits(&["other"], 2);
    exits(&["other-1", "--from", "data/t-1"], 2);
    exits(&["./nowhere"], 1);

    fs::rename(home.path().join("data/t-1"), home.path().join("copy")).unwrap();
    exits(&["./copy"], 2);
    assert_eq!(exits(&["t-1", "--from", "copy"], 0), [0]);
}

#[test]
fn an_interrupted_compaction_gives_each_record_once() {
    let home = tempfile::tempdir().unwrap();
    let rename = |path: std::path::PathBuf, extension: &str| {
        fs::rename(&path, path.with_extension(extension)).unwrap();
    };
    // The swap replaces the segments 0 and 2, of which the first is already deleted.
    rename(segment(home.path(), "t-0", 0, &[plain(1), plain(3)]), "log.swap");
    rename(segment(home.path(), "t-0", 0, &[plain(0), plain(1)]), "log.deleted");
    segment(home.path(), "t-0", 2, &[plain(2), plain(3)]);
    segment(home.path(), "t-0", 4, &[plain(4)]);
    assert_eq!(offsets(&export(home.path(), &["t-0"]).exits(0)), [1, 3, 4]);
}

#[test]
fn messages_of_the_old_formats_are_exported() {
    let home = tempfile::tempdir().unwrap();
    // The size and the checksum are followed by magic, attributes, a timestamp for magic 1, a null key and a value.
    let message = |offset: i64, start: &[u8]| {
        let body = [start, &[0xff; 4], &[0, 0, 0, 1, b'v']].concat();
        let size = u32::try_from(body.len() + 4).unwrap();
        [&offset.to_be_bytes()[..], &size.to_be_bytes(), &crc32fast::hash(&body).to_be_bytes(), &body].concat()
    };
    let messages = [message(0, &[0, 0]), message(1, &[1, 0, 0, 0, 0, 0, 0, 0, 0, 9]), plain(2)];
    segment(home.path(), "t-0", 0, &messages);
    let lines = export(home.path(), &["t-0"]).exits(0).lines();
    let times: Vec<_> = lines.iter().map(|line| line["ts"].as_i64()).collect();
    assert_eq!(times, [None, Some(9), Some(2000)]);
    assert_eq!(lines[0]["payload"], "v");
}
