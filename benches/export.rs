//! Measures `export` on uncompressed segments, beside `kafka-dump-log.sh --print-data-log` on the same file.
//!
//! `cargo bench --features real-kafka --bench export [-- MIB]`. Each segment has `MIB` MiB, 512 by default. The variable
//! `KRESCUE_BINARY` names another binary to measure. The page cache is warm, and the output goes to `/dev/null`.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use krescue::terms::Timestamp;
use krescue::testing::format::record::NewRecord;
use krescue::testing::format::record_batch::encode_batch;
use test_support::batch::plain_header;
use test_support::real_kafka::kafka::{JvmExtras, Kafka, run, target};

const GOAL_MB_PER_S: u32 = 200;
const ROUNDS: usize = 3;
const BATCH_BYTES: usize = 16 << 10;

fn main() {
    let mib = std::env::args().find_map(|word| word.parse::<u32>().ok()).unwrap_or(512);
    let binary = std::env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let kafka = Kafka::resolve("4.4.0");
    // The tests' JVMs run without the optimizing compiler, which Kafka's script does use.
    let optimizing = JvmExtras { options: vec!["-XX:TieredStopAtLevel=4".to_owned()], ..JvmExtras::default() };
    let folder = tempfile::tempdir_in(target()).unwrap();
    let dir = folder.path().join("orders-0");
    std::fs::create_dir(&dir).unwrap();
    let segment = dir.join("00000000000000000000.log");
    let json = br#"{"order":1048576,"customer":"c-20481","state":"paid","note":"leave it at the door","total":1299.5}"#;
    let binary_value: Vec<u8> = (0..=u8::MAX).cycle().take(1024).collect();
    let megabytes = f64::from(mib) * 1.048_576;
    for (name, value) in [
        ("JSON values of 1 KB", json.repeat(10)),
        ("JSON values of 100 B", json.to_vec()),
        ("binary values of 1 KiB", binary_value),
    ] {
        let records = write_segment(&segment, u64::from(mib) << 20, &value);
        let mut export = Command::new(&binary);
        export.arg("export").arg(&dir).arg("--json");
        let mut times: Vec<f64> =
            (0..ROUNDS).map(|_| seconds(&mut export, &format!("\"records\":{records},"))).collect();
        times.sort_by(f64::total_cmp);
        let ours = times[ROUNDS / 2];
        let mut dump = kafka.java_with("512m", "org.apache.kafka.tools.DumpLogSegments", &optimizing);
        let theirs = seconds(dump.args(["--print-data-log", "--files"]).arg(&segment), "");
        println!(
            "{name}: export {:.0} MB/s (goal {GOAL_MB_PER_S}), kafka-dump-log {:.0} MB/s, {:.1} x faster",
            megabytes / ours,
            megabytes / theirs,
            theirs / ours
        );
    }
}

/// Returns the duration of a command, whose standard error must contain `expected`.
fn seconds(command: &mut Command, expected: &str) -> f64 {
    let begin = Instant::now();
    let output = run(command.stdout(Stdio::null()), "the measured command");
    let elapsed = begin.elapsed().as_secs_f64();
    let report = String::from_utf8_lossy(&output.stderr);
    assert!(report.contains(expected), "{report}");
    elapsed
}

/// Writes about `len` bytes of records with a key, a header and `value`. Returns their number.
fn write_segment(path: &Path, len: u64, value: &[u8]) -> i64 {
    let mut payload = Vec::new();
    let mut count = 0;
    while payload.len() < BATCH_BYTES {
        let record = NewRecord {
            offset_delta: count,
            key: Some(b"customer-20481"),
            value: Some(value),
            headers: &[(b"trace", Some(b"4bf92f3577b34da6"))],
            ..NewRecord::default()
        };
        record.encode_into(&mut payload);
        count += 1;
    }
    let mut file = BufWriter::new(File::create(path).unwrap());
    let mut written = 0;
    let mut offset = 0;
    while written < len {
        let time = Timestamp(1_700_000_000_000 + offset);
        let header = plain_header(offset, time, count);
        let batch = encode_batch(&header, &payload);
        file.write_all(&batch).unwrap();
        written += batch.len() as u64;
        offset += i64::from(count);
    }
    file.flush().unwrap();
    offset
}
