//! `export` while a broker replaces and deletes the segments that it has listed.

use std::fs;
use std::io::Read as _;
use std::path::Path;
use std::process::Stdio;

use krescue::testing::format::record_batch::Attributes;
use test_support::program::{RunOutput, program, run_output};

use super::damage::{abort, commit, data};
use super::{batch, offsets, plain, segment, skipped, value};

/// Returns a batch that is larger than a pipe and the export's buffer.
fn large(offset: i64) -> Vec<u8> {
    batch(offset, Attributes(0), -1, &[value(&vec![b'x'; 4 << 20])])
}

/// Runs `change` while the export waits to write its first record.
fn export_during(home: &Path, change: impl FnOnce()) -> RunOutput {
    fs::write(home.join("data/cleaner-offset-checkpoint"), "0\n1\nt 0 0\n").unwrap();
    let mut command = program(home);
    command.args(["--log-dirs", "data", "export", "--json", "t-0"]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut first = [0];
    child.stdout.as_mut().unwrap().read_exact(&mut first).unwrap();
    change();
    let mut output = child.wait_with_output().unwrap();
    output.stdout.insert(0, first[0]);
    run_output(output)
}

#[test]
fn the_export_continues_in_the_segment_that_the_cleaner_has_merged() {
    for merged_from in [0, 1] {
        let temp = tempfile::tempdir().unwrap();
        let home = temp.path();
        let old = [vec![large(0)], vec![plain(1), plain(2)], vec![plain(3), plain(4)]];
        let old: Vec<_> =
            [0, 1, 3].iter().zip(&old).map(|(base, batches)| segment(home, "t-0", *base, batches)).collect();
        segment(home, "t-0", 5, &[plain(5)]);
        let ran = export_during(home, || {
            let kept = [large(0), plain(2), plain(3), plain(4)];
            let cleaned = segment(home, "cleaned", 0, &kept[merged_from..]);
            old[merged_from..].iter().for_each(|path| fs::remove_file(path).unwrap());
            fs::rename(cleaned, &old[merged_from]).unwrap();
        });
        assert_eq!(offsets(&ran.exits(0)), [0, 2, 3, 4, 5], "merged from segment {merged_from}");
    }
}

#[test]
fn a_transaction_is_decided_by_its_marker_in_a_replaced_segment() {
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    segment(home, "t-0", 0, &[large(0), data(1, 7), data(2, 8)]);
    let old = segment(home, "t-0", 3, &[plain(3), commit(4, 7), abort(5, 8)]);
    segment(home, "t-0", 6, &[plain(6)]);
    let ran = export_during(home, || {
        fs::rename(segment(home, "cleaned", 3, &[commit(4, 7), abort(5, 8)]), old).unwrap();
    });
    assert_eq!(offsets(&ran.exits(0)), [0, 1, 6]);
}

#[test]
fn a_segment_that_retention_deletes_during_the_export_is_reported() {
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    let old = [segment(home, "t-0", 0, &[large(0)]), segment(home, "t-0", 1, &[plain(1)])];
    segment(home, "t-0", 2, &[plain(2)]);
    let ran = export_during(home, || old.iter().for_each(|path| fs::remove_file(path).unwrap())).exits(1);
    assert_eq!((offsets(&ran), skipped(&ran)), (vec![0, 2], vec!["unreadable 1..2".to_owned()]));
}
