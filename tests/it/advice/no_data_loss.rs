//! An offline plan is "No data loss" only with evidence, and a cleanup names the transaction that it splits.

use std::fs;
use std::path::Path;

use serde_json::json;
use test_support::fixture::{aborted_transaction, edit};
use test_support::random::Random;
use test_support::sweep::seeds;

use super::broker::{Broker, HIGH_WATERMARKS, LOG_STARTS, METADATA, RECOVERY_POINTS, losses, resize};
use super::free_list::cleanup;
use super::logs::Log;

const PARTITION: &str = "plain-0";
/// The base offset of its active segment.
const ACTIVE: i64 = 179;
const RECOVER: &str = "recover --like-kafka --partition plain-0";

fn is_all_clear(text: &str) -> bool {
    ["No data loss", "with no data loss", "No record is lost."].iter().any(|words| text.contains(words))
}

/// Replaces a file with a link to itself, which not even root can open.
fn make_unreadable(path: &Path) {
    fs::remove_file(path).unwrap();
    std::os::unix::fs::symlink(path, path).unwrap();
}

#[test]
fn harmless_plans_of_an_undamaged_broker_are_no_data_loss() {
    let broker = Broker::sole();
    for command in [RECOVER, "cleanup --leftovers"] {
        let text = broker.run(command).out;
        assert!(text.contains("No data loss") && !text.contains("Not checked"), "{text}");
    }
}

#[test]
fn a_recovery_names_the_evidence_that_it_lacks() {
    let broker = Broker::sole();
    broker.write(&format!("data1/{HIGH_WATERMARKS}"), "0\n0\n");
    let text = broker.run(RECOVER).out;
    assert!(!is_all_clear(&text) && text.contains("Not checked"), "{text}");
}

#[test]
#[ignore = "slow"]
fn an_unreadable_source_never_makes_a_loss_harmless() {
    for seed in seeds(0..240, 10) {
        let mut random = Random::new(seed);
        let broker = Broker::sole();
        let active = broker.file(PARTITION, ACTIVE, "log");
        let fault = seed % 4;
        match fault {
            0 => edit(&active, |bytes| bytes[70] ^= 1),
            1 => resize(&active, 0),
            _ => {}
        }
        let plan = || match fault {
            0 | 1 => broker.run(RECOVER).out,
            2 => broker.run("truncate plain-0 --to-offset 130").out,
            _ => cleanup(&broker, &["segments:plain-0:2".to_owned()], "--quarantine none").out,
        };
        let known = plan();
        assert!(known.contains("Risk") && !is_all_clear(&known), "seed {seed}: {known}");
        let sources = [
            broker.path("data1").join(HIGH_WATERMARKS),
            broker.path("data1").join(RECOVERY_POINTS),
            broker.path("data1").join(LOG_STARTS),
            broker.file(PARTITION, ACTIVE, "snapshot"),
            broker.file(PARTITION, ACTIVE, "index"),
            broker.file(PARTITION, 0, "timeindex"),
            broker.file(METADATA, 0, "log"),
            active,
        ];
        let source = &sources[random.below(sources.len())];
        if random.below(2) == 0 {
            make_unreadable(source);
        } else {
            fs::remove_file(source).unwrap();
        }
        let text = plan();
        assert!(!is_all_clear(&text), "seed {seed}, {}: {text}", source.display());
    }
}

#[test]
fn a_cleanup_names_an_open_transaction_only_if_it_deletes_its_first_record() {
    for (has_marker, segments, is_split) in [(false, 7, true), (false, 6, false), (true, 7, false)] {
        let broker = Broker::sole();
        let first = Log::read(&broker.partition(PARTITION)).on_disk().last().unwrap().last + 1;
        let mut batches = aborted_transaction(first);
        if !has_marker {
            batches.truncate(batches.len() / 2);
        }
        edit(&broker.file(PARTITION, ACTIVE, "log"), |bytes| bytes.extend(batches));
        let plan =
            || cleanup(&broker, &[format!("segments:{PARTITION}:{segments}")], "--quarantine none --json").summary();
        let planned = plan();
        let deleted = losses(&planned).iter().find(|entry| entry["cause"] == "plan").unwrap();
        let expected = is_split.then(|| json!({"first_offset": first, "producer_id": 7}));
        assert_eq!(deleted["split_transaction"], json!(expected));

        let is_unchecked = |planned: &serde_json::Value| {
            planned["loss_account"]["unchecked"].as_array().unwrap().contains(&json!("split_transactions"))
        };
        assert!(!is_unchecked(&planned));
        resize(&broker.file(PARTITION, ACTIVE, "snapshot"), 5);
        assert!(is_unchecked(&plan()));
    }
}
