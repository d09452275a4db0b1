//! `export` on the logs of real brokers, and on small logs with one kind of content each.

mod damage;
mod deleted;
mod format;
mod live;
mod sources;

use std::fs;
use std::path::{Path, PathBuf};

use krescue::terms::Timestamp;
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{Attributes, BatchHeader, encode_batch};
use krescue::testing::terms::{ProducerEpoch, ProducerId};
use serde_json::Value;
use test_support::batch::plain_header;
use test_support::program::{RunOutput, run};

/// Returns a batch. Its base timestamp is 1,000 times its base offset.
fn batch(base: i64, attributes: Attributes, producer: i64, records: &[NewRecord<'_>]) -> Vec<u8> {
    let mut payload = Vec::new();
    for (offset_delta, record) in (0..).zip(records) {
        NewRecord { offset_delta, ..*record }.encode_into(&mut payload);
    }
    let count = i32::try_from(records.len()).unwrap();
    let header = BatchHeader {
        attributes,
        max_timestamp: Timestamp(base * 1000 + 999),
        producer_id: ProducerId(producer),
        producer_epoch: ProducerEpoch(0),
        base_sequence: 0,
        ..plain_header(base, Timestamp(base * 1000), count)
    };
    encode_batch(&header, &payload)
}

fn value(value: &[u8]) -> NewRecord<'_> {
    NewRecord { value: Some(value), ..NewRecord::default() }
}

/// Returns a batch of one record outside any transaction.
fn plain(offset: i64) -> Vec<u8> {
    batch(offset, Attributes(0), -1, &[value(b"outside a transaction")])
}

/// Writes a segment of the partition dir `home/data/NAME`, and returns its path.
fn segment(home: &Path, name: &str, base: i64, batches: &[Vec<u8>]) -> PathBuf {
    let dir = home.join("data").join(name);
    fs::create_dir_all(&dir).unwrap();
    let path = dir.join(format!("{base:020}.log"));
    fs::write(&path, batches.concat()).unwrap();
    path
}

fn export(home: &Path, arguments: &[&str]) -> RunOutput {
    run(home, &[&["--log-dirs", "data", "export", "--json"], arguments].concat())
}

fn offsets(ran: &RunOutput) -> Vec<i64> {
    ran.lines().iter().map(|line| line["offset"].as_i64().unwrap()).collect()
}

/// Returns the lines of one kind from the report on standard error.
fn report(ran: &RunOutput, kind: &str) -> Vec<Value> {
    let lines = ran.err.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines.filter(|line| line["kind"] == kind).collect()
}

/// Returns each skipped range as `REASON FIRST..NEXT`.
fn skipped(ran: &RunOutput) -> Vec<String> {
    let text = |line: &Value| {
        let reason = line["reason"].as_str().unwrap();
        format!("{reason} {}..{}", line["first_offset"], line["next_offset"])
    };
    report(ran, "skipped").iter().map(text).collect()
}
