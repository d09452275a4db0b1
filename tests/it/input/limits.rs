//! Input beyond a size limit is refused for that reason.

use std::fs;
use std::io::Write as _;
use std::path::Path;

use flate2::write::GzEncoder;
use krescue::terms::{Offset, Timestamp};
use krescue::testing::format::legacy_message::NewMessage;
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::{Attributes, BatchHeader, encode_batch};
use test_support::fixture::segment;
use test_support::program::run;
use test_support::volumes::fast_tempdir;
use test_support::{BINARY, test_host};

#[test]
fn a_refusal_names_the_limit() {
    let home = fast_tempdir();
    fs::create_dir(home.path().join("data")).unwrap();
    for (command, limit, named) in [
        ("--config big preflight", 16, "limit of 16 MiB"),
        ("--log-dirs data --topic-config big segments", 256, "limit of 256 MiB"),
        ("status --merge big", 512, "limit of 512 MiB"),
        ("--log-dirs data mirror lint --mm2 big", 16, "limit of 16 MiB"),
        ("--log-dirs data mirror flows --facts big", 1024, "limit of 1 GiB"),
        ("rescue-pod big", 16, "limit of 16 MiB"),
        ("replay big", 64, "limit of 64 MiB"),
    ] {
        let file = fs::File::create(home.path().join("big")).unwrap();
        file.set_len((limit << 20) + 1).unwrap();
        let ran = run(home.path(), &command.split(' ').collect::<Vec<_>>());
        assert!(matches!(ran.exit, 1 | 2) && ran.err.contains(named), "{command}: {ran:?}");
    }
}

/// Returns gzip data that expands to `start`, `count` times `piece`, and `end`. Each is a member of its own.
fn expanding(start: &[u8], piece: &[u8], count: usize, end: &[u8]) -> Vec<u8> {
    let member = |bytes: &[u8]| {
        let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    };
    [member(start), member(piece).repeat(count), member(end)].concat()
}

fn varint(value: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut rest = value << 1;
    while rest > 127 {
        bytes.push(u8::try_from(rest & 127).unwrap() | 128);
        rest >>= 7;
    }
    bytes.push(u8::try_from(rest).unwrap());
    bytes
}

fn batch_of_one(attributes: Attributes, payload: &[u8]) -> Vec<u8> {
    let header =
        BatchHeader { attributes, records_count: 1, last_offset_delta: 0, ..BatchHeader::decode(&segment(0)).unwrap() };
    encode_batch(&header, payload)
}

/// Returns a gzip batch of one record without a key. Its other fields are `start`, `count` times `piece`, and `end`.
fn expanding_batch(start: &[u8], piece: &[u8], count: usize, end: &[u8]) -> Vec<u8> {
    let len = 4 + start.len() + piece.len() * count + end.len();
    let start = [&varint(len), &[0, 0, 0, 1][..], start].concat();
    batch_of_one(Attributes(1), &expanding(&start, piece, count, end))
}

const SEGMENT: &str = "data/t-0/00000000000000000000.log";

fn write_segment(home: &Path, bytes: &[u8]) {
    fs::create_dir_all(home.join("data/t-0")).unwrap();
    fs::write(home.join(SEGMENT), bytes).unwrap();
}

#[test]
#[ignore = "slow"]
fn memory_does_not_grow_with_the_text_of_a_batch() {
    let message = |attributes, value| NewMessage {
        offset: Offset(0),
        magic: 0,
        attributes,
        timestamp: Timestamp::NONE,
        key: None,
        value,
    };
    let inner = message(0, None).encode().repeat(1 << 10);
    let wrapped = expanding(&inner, &inner, 510, &inner);
    let headers = [vec![1], varint(2 << 20)].concat();
    // Each expands to at most 13 MiB. Its text, or a list of its parts, takes more than 50 MiB.
    for (name, batch, least) in [
        ("zeros", expanding_batch(&varint(12 << 20), &vec![0; 1 << 20], 12, &[0]), 24 << 20),
        ("headers", expanding_batch(&headers, &[0, 1].repeat(1 << 19), 4, &[]), 14 << 20),
        ("messages", message(1, Some(&wrapped)).encode(), 20 << 20),
    ] {
        let home = fast_tempdir();
        write_segment(home.path(), &batch);
        let dump = format!("dump --records {SEGMENT}");
        for command in ["--log-dirs data --state-dir state export t-0", &dump] {
            let out = home.path().join("out");
            let ran = test_host::command("sh", home.path())
                .args(["-c", &format!("ulimit -c 0; ulimit -d 48000; exec \"$0\" {command}")])
                .arg(BINARY)
                // The limit counts each thread's whole stack, and the number of threads depends on timing.
                .env("RUST_MIN_STACK", "1048576")
                .stdout(fs::File::create(&out).unwrap())
                .output()
                .unwrap();
            assert_eq!(ran.status.code(), Some(0), "{command} of {name}: {ran:?}");
            assert!(fs::metadata(out).unwrap().len() > least, "{command} of {name}");
        }
    }
}

#[test]
fn a_field_that_is_written_in_pieces_keeps_its_content() {
    use base64::Engine as _;

    let text = "a\u{e9}\u{65e5}\u{1f600}\"\\".repeat(20_001);
    let binary: Vec<u8> = (0..=255).cycle().take(200_000).collect();
    let mut payload = Vec::new();
    let record = NewRecord { key: Some(&binary), value: Some(text.as_bytes()), ..NewRecord::default() };
    record.encode_into(&mut payload);
    let home = fast_tempdir();
    write_segment(home.path(), &batch_of_one(Attributes(0), &payload));

    let exported = run(home.path(), &["--log-dirs", "data", "export", "t-0"]).exits(0);
    let line = exported.lines().remove(0);
    assert_eq!(line["payload"], text);
    assert_eq!(line["key"], base64::engine::general_purpose::STANDARD.encode(&binary));

    let dumped = run(home.path(), &["dump", "--records", "--json", SEGMENT]).exits(0);
    let row = dumped.kind("record").remove(0);
    assert_eq!(row["value"], text);
    let digits: Vec<String> = binary.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(row["key_hex"], digits.concat());
    let dumped = run(home.path(), &["dump", "--records", SEGMENT]).exits(0);
    assert!(dumped.out.contains(&format!("  value {text:?}  headers []\n")));
}

#[test]
fn a_batch_that_expands_beyond_the_limit_is_skipped_for_that_reason() {
    let home = fast_tempdir();
    let len = 256 << 20;
    let batch = expanding_batch(&varint(len), &vec![0; 1 << 20], len >> 20, &[0]);
    write_segment(home.path(), &batch);
    let dumped = run(home.path(), &["dump", "--records", "--json", SEGMENT]).exits(3);
    assert_eq!(dumped.codes(), ["batch_too_long"]);
    let exported = run(home.path(), &["--log-dirs", "data", "export", "t-0"]).exits(3);
    for text in [dumped.out, exported.err] {
        assert!(text.contains("limit of 256 MiB"), "{text}");
    }
}
