//! Ordinary crashes keep the speed of the saved scan, and every other read is counted and explained.

use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use serde_json::{Value, json};
use test_support::fixture::{BatchSpec, aborted_transaction};
use test_support::program::run;

use super::{APPLY, GLOBAL, MIB, TracedSegment, edit, len_of};

impl TracedSegment {
    fn saved_record(&self) -> PathBuf {
        let folder = self.tree.path(&format!("state/prescan-{}", nix::unistd::geteuid()));
        let mut paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
        paths.find(|path| path.extension().is_some_and(|extension| extension == "scan")).unwrap()
    }

    /// Saves the scan, and appends a damaged batch that was acknowledged. Returns the saved bytes.
    fn cut_power(&self, damage: fn(&mut Vec<u8>)) -> u64 {
        let saved = self.save_scan();
        let mut batch = BatchSpec::new(13_000).encode();
        damage(&mut batch);
        edit(&self.segment).write_all_at(&batch, saved).unwrap();
        self.tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 13050\n");
        saved
    }
}

fn reasons(summary: &Value) -> Vec<&str> {
    summary["unused_scans"].as_array().into_iter().flatten().map(|scan| scan["reason"].as_str().unwrap()).collect()
}

#[test]
fn a_tail_that_every_repair_loses_is_cut_and_reported_without_a_decision() {
    // The first six bytes of a batch are zeros.
    let damages: [fn(&mut Vec<u8>); 5] = [
        |bytes| bytes.truncate(500),
        |bytes| bytes.truncate(30),
        |bytes| bytes.truncate(8),
        |bytes| bytes.truncate(6),
        |bytes| bytes[500..].fill(0),
    ];
    for damage in damages {
        let Some(host) = TracedSegment::new() else { return };
        let saved = host.cut_power(damage);
        // The index can reach further than the segment. Retention asks for the age of a first segment.
        host.shell("rm d1/t-0/*[012]000.*");
        host.tree.edit(&host.tree.t0(3000, "index"), |bytes| bytes.extend([0, 0, 0x27, 0x30, 1, 0, 0, 0]));
        let (bytes, ran) = host.run(&format!("{APPLY} --hand-over clean"));
        let summary = ran.summary();
        assert!(ran.exit == 0 && bytes < saved / 100, "{bytes}: {ran:?}");
        assert!((saved - bytes..=saved).contains(&summary["skipped_bytes"].as_u64().unwrap()));
        assert_eq!((len_of(&host.segment), len_of(&host.tree.path("d1/.kafka_cleanshutdown"))), (saved, 0));
        assert!(summary["loss_account"].to_string().contains(r#""first_offset":13000"#), "{summary}");
        let after = host.run("preflight").1;
        assert_eq!(after.summary()["verdict"], "do_not_start");
        assert_eq!(after.finding("end_below_high_watermark")["severity"], "loss");
    }
}

#[test]
fn a_decision_for_such_a_tail_is_still_taken() {
    for choice in ["like-kafka", "cut-here"] {
        let Some(host) = TracedSegment::new() else { return };
        let saved = host.cut_power(|bytes| bytes.truncate(500));
        let ran = host.run(&format!("{APPLY} --decide t-0={choice}")).1;
        assert_eq!((ran.exit, len_of(&host.segment)), (0, saved), "{ran:?}");
    }
}

#[test]
fn a_batch_that_can_be_corrected_keeps_its_decision_and_its_reads_are_not_called_skipped() {
    // A wrong length looks like a torn batch. In the third case, only a second batch can be corrected.
    let damages: [fn(&mut Vec<u8>); 3] = [
        |bytes| bytes[9] ^= 1,
        |bytes| bytes[500] ^= 1,
        |bytes| {
            let mut next = BatchSpec::new(13_010).encode();
            next[500] ^= 1;
            bytes[500..].fill(0);
            bytes.extend(next);
        },
    ];
    for damage in damages {
        let Some(host) = TracedSegment::new() else { return };
        let saved = host.cut_power(damage);
        for words in ["preflight", APPLY] {
            let (bytes, ran) = host.run(words);
            let summary = ran.summary();
            assert!(bytes >= saved && len_of(&host.segment) > saved && summary["skipped_bytes"].is_null(), "{ran:?}");
            assert_eq!(summary["unused_scans"], json!([{"reason": "batches_needed", "segments": 1, "bytes": saved}]));
        }
    }
}

#[test]
#[ignore = "slow"]
fn many_transactions_are_read_once_and_take_little_state() {
    let template = aborted_transaction(0);
    let (data, abort) = template.split_at(78);
    let mut commit = abort.to_vec();
    commit[69] = 1;
    let crc = crc32c::crc32c(&commit[21..]);
    commit[17..21].copy_from_slice(&crc.to_be_bytes());
    let mut log = Vec::new();
    let mut index = Vec::new();
    for first in (3000_i64..).step_by(2).take(210_000) {
        let marker = if first % 20 == 0 { abort } else { &commit };
        log.extend([&first.to_be_bytes(), &data[8..], &(first + 1).to_be_bytes(), &marker[8..]].concat());
        if marker == abort {
            index.extend([0, 0]);
            index.extend([7, first, first + 1, first + 2].map(i64::to_be_bytes).concat());
        }
    }
    for has_prescan in [false, true] {
        let Some(host) = TracedSegment::new() else { return };
        fs::write(&host.segment, &log).unwrap();
        if has_prescan {
            let saved = host.save_scan();
            assert!(len_of(&host.saved_record()) < saved / 200);
        }
        assert_eq!([host.passes("preflight"), host.passes(APPLY)], [u64::from(!has_prescan), 0]);
        assert!(fs::read(host.tree.t0(3000, "txnindex")).unwrap() == index);
    }
}

#[test]
fn the_scan_of_another_release_is_used() {
    let Some(host) = TracedSegment::new() else { return };
    let saved = host.save_scan();
    host.tree.edit(&host.saved_record(), |bytes| {
        assert!(bytes[12..].starts_with(env!("CARGO_PKG_VERSION").as_bytes()));
        bytes[12] = b'9';
        let mut at = 8;
        let mut crc = 0;
        while at < bytes.len() {
            let end = at + 4 + u32::from_be_bytes(bytes[at..at + 4].try_into().unwrap()) as usize;
            crc = crc32c::crc32c_append(crc, &bytes[at + 4..end]);
            bytes[end..end + 4].copy_from_slice(&crc.to_be_bytes());
            at = end + 4;
        }
    });
    assert_eq!((host.passes("recover"), host.skipped_by("recover")), (0, Some(saved)));
}

#[test]
#[ignore = "slow"]
fn each_unused_scan_has_its_reason_in_text_and_json() {
    type Change = fn(&TracedSegment);
    let cases: [(&str, &str, Change); 8] = [
        ("requested", "recover --like-kafka", |_| ()),
        ("read_only", "preflight --read-only", |_| ()),
        ("untrusted", "recover", |host| host.shell("chmod 777 state/prescan-*")),
        ("not_saved", "preflight", |host| host.shell("rm state/prescan-*/*.scan")),
        ("other_format", "recover", |host| host.tree.edit(&host.saved_record(), |bytes| bytes[7] = 99)),
        ("corrupt", "recover", |host| host.tree.edit(&host.saved_record(), |bytes| bytes[1000] ^= 1)),
        ("segment_changed", "recover", |host| edit(&host.segment).set_len(MIB).unwrap()),
        ("settings_changed", "recover --topic-config topics", |host| {
            host.shell("echo t index.interval.bytes=1 > topics");
        }),
    ];
    for (reason, words, change) in cases {
        let Some(host) = TracedSegment::new() else { return };
        assert!(reasons(&host.run("recover --read-only").1.summary()).is_empty());
        host.save_scan();
        host.grow(13_000);
        change(&host);
        let summary = host.run(words).1.summary();
        assert_eq!((reasons(&summary), &summary["skipped_bytes"]), (vec![reason], &Value::Null));
        assert_eq!(summary["unused_scans"][0]["bytes"], len_of(&host.segment));
        host.shell("rm -rf state/scans-*");
        let text = run(&host.tree.path("."), &format!("{words} {GLOBAL}").split(' ').collect::<Vec<_>>()).out;
        assert_eq!(text.matches("without the saved scan").count(), 1, "{text}");
    }
}

#[test]
fn a_read_before_the_scan_is_not_called_skipped() {
    let Some(host) = TracedSegment::new() else { return };
    let saved = host.save_scan();
    host.tree.write("d1/t-0/leader-epoch-checkpoint", "x");
    let (bytes, ran) = host.run("preflight");
    assert!(bytes > saved / 2 && ran.summary()["skipped_bytes"].is_null(), "{bytes}: {ran:?}");
    assert_eq!(reasons(&ran.summary()), ["batches_needed"]);
}
