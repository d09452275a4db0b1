//! The lines that `export` prints, and its ranges.

use std::fs;
use std::io::Read as _;
use std::process::Stdio;

use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::Attributes;
use serde_json::json;
use test_support::program::{program, run_output};

use super::{batch, export, offsets, plain, report, segment, value};

#[test]
fn null_empty_text_and_binary_data_stay_distinct() {
    let home = tempfile::tempdir().unwrap();
    let text = "é\"\n\x1b[2J\u{9b}\u{202e}";
    let records = [
        NewRecord::default(),
        NewRecord {
            key: Some(b""),
            headers: &[(b"a", Some(b"1")), (b"a", None), (b"", Some(b""))],
            timestamp_delta: 5,
            ..value(text.as_bytes())
        },
        NewRecord { key: Some(b"\xff"), headers: &[(b"a", Some(b"\xfe")), (b"b", None)], ..value(b"0xff") },
    ];
    let appended = batch(4, Attributes(0).log_append_time(), -1, &[value(b"\0\x80")]);
    segment(home.path(), "t-3", 1, &[batch(1, Attributes(0), -1, &records), appended]);

    let ran = export(home.path(), &["t"]).exits(0);
    assert_eq!(
        ran.lines(),
        [
            json!({ "topic": "t", "partition": 3, "offset": 1, "tstype": "create", "ts": 1000, "headers": [],
                    "key": null, "payload": null }),
            json!({ "topic": "t", "partition": 3, "offset": 2, "tstype": "create", "ts": 1005,
                    "headers": ["a", "1", "a", null, "", ""], "key": "", "payload": text }),
            json!({ "topic": "t", "partition": 3, "offset": 3, "tstype": "create", "ts": 1000,
                    "headers": ["YQ==", "/g==", "Yg==", null], "headers_encoding": "base64",
                    "key": "/w==", "key_encoding": "base64", "payload": "0xff" }),
            json!({ "topic": "t", "partition": 3, "offset": 4, "tstype": "logappend", "ts": 4999, "headers": [],
                    "key": null, "payload": "AIA=", "payload_encoding": "base64" }),
        ]
    );
    assert!(!ran.out.contains(['\x1b', '\u{9b}', '\u{202e}']) && ran.out.contains('é'));
    assert_eq!(export(home.path(), &["t", "--base64"]).lines()[2]["payload"], "MHhmZg==");
    let page = include_str!("../../../docs/export.md");
    for line in ran.lines() {
        for field in line.as_object().unwrap().keys() {
            assert!(page.contains(&format!("`{field}`")), "{field}");
        }
    }
}

#[test]
fn ranges_include_their_start_and_exclude_their_end() {
    let home = tempfile::tempdir().unwrap();
    segment(home.path(), "t-0", 0, &[plain(0), plain(1)]);
    let three = batch(2, Attributes(0), -1, &[value(b"a"); 3]);
    segment(home.path(), "t-0", 2, &[three, plain(5)]);
    let of = |options: &[&str]| offsets(&export(home.path(), &[&["t-0"], options].concat()).exits(0));
    assert_eq!(of(&["--from-offset", "1", "--to-offset", "4"]), [1, 2, 3]);
    assert_eq!(of(&["--from-offset", "4"]), [4, 5]);
    assert_eq!(of(&["--from-offset", "6"]), [0; 0]);
    let times = ["--from-time", "1970-01-01T00:00:01Z", "--to-time", "1970-01-01T00:00:05Z"];
    assert_eq!(of(&times), [1, 2, 3, 4]);
    export(home.path(), &["t-0", "--from-offset", "4", "--to-offset", "4"]).exits(2);
}

#[test]
fn the_checkpoints_hide_deleted_records_and_count_unreplicated_ones() {
    let home = tempfile::tempdir().unwrap();
    segment(home.path(), "t-0", 0, &[0, 1, 2, 3, 4].map(plain));
    let checkpoint = |name: &str, text: &str| fs::write(home.path().join("data").join(name), text).unwrap();
    checkpoint("log-start-offset-checkpoint", "0\n1\nt 0 2\n");
    checkpoint("replication-offset-checkpoint", "0\n1\nt 0 4\n");
    let ran = export(home.path(), &["t-0"]).exits(0);
    assert_eq!(offsets(&ran), [2, 3, 4]);
    let counts = report(&ran, "exported").remove(0);
    assert_eq!(counts["below_log_start"], 2);
    assert_eq!(counts["above_high_watermark"], 1);
    assert_eq!(offsets(&export(home.path(), &["t-0", "--below-log-start"])).len(), 5);

    checkpoint("log-start-offset-checkpoint", "garbage");
    let warnings = report(&export(home.path(), &["t-0"]), "warning");
    assert!(warnings[0]["text"].as_str().unwrap().contains("log-start-offset-checkpoint"));
}

#[test]
fn a_closed_pipe_stops_the_export_and_a_full_disk_fails_it() {
    let home = tempfile::tempdir().unwrap();
    let large = vec![b'x'; 100_000];
    let batches: Vec<_> = (0..30).map(|offset| batch(offset, Attributes(0), -1, &[value(&large)])).collect();
    segment(home.path(), "t-0", 0, &batches);
    let mut command = program(home.path());
    command.args(["export", "data/t-0"]).stderr(Stdio::piped());

    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    child.stdout.take().unwrap().read_exact(&mut [0; 10]).unwrap();
    assert_eq!(run_output(child.wait_with_output().unwrap()).exits(5).err, "");

    let full = fs::File::options().write(true).open("/dev/full").unwrap();
    let failed = run_output(command.stdout(full).output().unwrap()).exits(1);
    assert!(failed.err.contains("file_unwritable"), "{failed:?}");
}
