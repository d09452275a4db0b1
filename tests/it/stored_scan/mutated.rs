//! Fuzzes the saved scan. The broker's user can write any record with valid checksums, and root then reads it.
//!
//! `KRESCUE_SEED` selects other inputs, and `KRESCUE_RUNS` sets how often all records are mutated.

use std::fs;

use serde_json::{Value, json};
use test_support::program::RunOutput;
use test_support::random::Random;
use test_support::sweep;
use test_support::volumes::fast_temp_root;

use super::model::Change;
use super::node::{Node, run_in};

const MAGIC_LEN: usize = 8;

/// Returns the payloads of a record's frames.
fn payloads(record: &[u8]) -> Vec<Vec<u8>> {
    let mut rest = &record[MAGIC_LEN..];
    let next = || {
        let len = u32::from_be_bytes(rest.split_off(..4)?.try_into().ok()?) as usize;
        Some(rest.split_off(..len + 4)?[..len].to_vec())
    };
    std::iter::from_fn(next).collect()
}

/// Returns a record of these payloads, with the right lengths and checksums.
fn sealed(magic: &[u8], payloads: &[Vec<u8>]) -> Vec<u8> {
    let mut record = magic.to_vec();
    let mut crc = 0;
    for payload in payloads {
        crc = crc32c::crc32c_append(crc, payload);
        record.extend(u32::try_from(payload.len()).unwrap().to_be_bytes());
        record.extend(payload);
        record.extend(crc.to_be_bytes());
    }
    record
}

fn mutated(record: &[u8], random: &mut Random) -> Vec<u8> {
    let mut frames = payloads(record);
    assert_eq!(sealed(&record[..MAGIC_LEN], &frames), record);
    // The last frame has the values that the scan continues with.
    let frame = random.below(2 * frames.len()).min(frames.len() - 1);
    let at = random.below(frames[frame].len());
    // A varint that replaces another leaves the rest of the frame readable.
    let varint = at..=at + frames[frame][at..].iter().position(|byte| *byte < 0x80).unwrap_or(0);
    let sign = [0xfe, 0xff][random.below(2)];
    match random.below(12) {
        0 => drop(frames.remove(frame)),
        1 => frames.push(frames[frame].clone()),
        2 => frames[frame].truncate(at),
        3 | 4 => frames[frame][at] ^= 1 << random.below(8),
        5 | 6 => drop(frames[frame].splice(varint, [sign & 1])),
        7 => drop(frames[frame].splice(varint, [sign, 0xff, 0xff, 0xff, 0x0f])),
        _ => drop(frames[frame].splice(varint, [sign].into_iter().chain([0xff; 8]).chain([1]))),
    }
    sealed(&record[..MAGIC_LEN], &frames)
}

/// Returns what a command says about damage and loss.
fn verdict(ran: &RunOutput) -> Value {
    let summary = ran.summary();
    let mut codes = ran.codes();
    codes.sort();
    json!([ran.exit, summary["verdict"], summary["class"], summary["loss_account"], codes])
}

#[test]
fn no_record_changes_a_verdict_or_makes_the_service_fail() {
    let random = &mut Random::new(sweep::setting("KRESCUE_SEED").unwrap_or(1));
    let mut node = Node::new(fast_temp_root(), random);
    for change in [Change::Append, Change::Roll, Change::Compact, Change::Append] {
        node.pass();
        for partition in &mut node.partitions {
            partition.change(change);
            partition.change(Change::Append);
        }
    }
    node.service = None;
    let records: Vec<_> = node.records().into_iter().map(|path| (fs::read(&path).unwrap(), path)).collect();
    let commands = ["preflight", "recover"].map(|command| (command, verdict(&run_in(&node.tree.path("."), command))));
    let runs = sweep::setting("KRESCUE_RUNS").unwrap_or(sweep::share(12, 3) as u64);
    let mut runs_that_skipped = 0;
    for run in 0..runs {
        // A command prefers the scans that the one before it has stored.
        let _ = fs::remove_dir_all(node.tree.path(&format!("state/scans-{}", nix::unistd::geteuid())));
        for (record, path) in &records {
            fs::write(path, mutated(record, random)).unwrap();
        }
        let (command, expected) = &commands[random.below(2)];
        let ran = run_in(&node.tree.path("."), command);
        assert!(matches!(ran.exit, 0 | 3) && !ran.err.contains("panicked"), "run {run}: {}", ran.err);
        assert_eq!(verdict(&ran), *expected, "run {run}: {}", ran.out);
        runs_that_skipped += u64::from(ran.summary()["skipped_bytes"].as_u64() > Some(0));
        node.pass();
        node.service = None;
    }
    sweep::assert_enough(runs_that_skipped > runs / 2, format_args!("{runs_that_skipped} of {runs}"));
}
