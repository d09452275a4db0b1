//! Measures how long the real binary takes to show the record at an offset of a 1 GiB segment.

use std::fs::{self, File};
use std::io::{BufWriter, Write as _};
use std::path::Path;
use std::time::{Duration, Instant};

use krescue::testing::present::text;
use rustix::fs::{Advice, fadvise};
use test_support::fixture::{BATCH, BatchSpec, TOPIC_ID, file_name};
use test_support::terminal::Terminal;

use crate::{against, percentile};

const BATCHES: usize = (1 << 30) / BATCH;
const JUMPS: u64 = 50;
const TARGET: Duration = Duration::from_millis(100);

pub(crate) fn run(folder: &Path) {
    let dir = folder.join("data");
    write(&dir);
    let state = folder.join("state");
    let dirs = dir.to_str().unwrap();
    let state = state.to_str().unwrap();
    let arguments = ["--log-dirs", dirs, "--state-dir", state, "--kafka-version", "4.4.0"];
    let mut terminal = Terminal::krescue(&arguments, folder, (160, 45));
    terminal.wait_for("verdict", |screen| screen.contains(" START") && !screen.contains("Next: wait"));
    terminal.type_keys(":records t-0 0\r");
    terminal.see("├ Offset 0 ─");
    let records = BATCHES as u64 * 10;
    for cache in ["warm", "cold"] {
        let jump = |number: u64| {
            if cache == "cold" {
                for entry in fs::read_dir(dir.join("t-0")).unwrap() {
                    fadvise(File::open(entry.unwrap().path()).unwrap(), 0, None, Advice::DontNeed).unwrap();
                }
            }
            // The offsets are spread over the segment, and begin with its last one.
            let offset = records - 1 - number * 6_700_417 % records;
            terminal.type_keys(&format!("g{offset}"));
            terminal.see(&format!("Go to {offset}"));
            let pressed = Instant::now();
            terminal.type_keys("\r");
            terminal.see(&format!("├ Offset {} ─", text::count(offset)));
            pressed.elapsed()
        };
        let times: Vec<Duration> = (0..JUMPS).map(jump).collect();
        println!(
            "records, {JUMPS} offsets of a 1 GiB segment, {cache}, Enter to screen: median {:.1?}, max {}",
            percentile(&times, 50),
            against(percentile(&times, 100), TARGET)
        );
    }
    terminal.type_keys(":quit\r");
    assert!(terminal.end());
}

/// Writes a cleanly stopped log dir with one segment. Its indexes have an entry every 4 KiB, as Kafka's do.
fn write(dir: &Path) {
    let partition = dir.join("t-0");
    fs::create_dir_all(&partition).unwrap();
    let file = |suffix| partition.join(file_name(0, suffix));
    let mut log = BufWriter::new(File::create(file("log")).unwrap());
    let mut offsets = Vec::new();
    let mut times = Vec::new();
    for number in 0..BATCHES {
        let last = i32::try_from(number * 10 + 9).unwrap();
        let batch = BatchSpec::new(i64::from(last - 9));
        log.write_all(&batch.encode()).unwrap();
        if number > 0 && number % 4 == 0 {
            offsets.extend([last, i32::try_from(number * BATCH).unwrap()].map(i32::to_be_bytes).concat());
            times.extend([&(batch.timestamp + 9).to_be_bytes()[..], &last.to_be_bytes()].concat());
        }
    }
    log.into_inner().unwrap().sync_all().unwrap();
    let checkpoint = format!("0\n1\nt 0 {}\n", BATCHES * 10).into_bytes();
    let identity = "version=1\nnode.id=3\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\ndirectory.id=AAAAAAAAAAAAAAAAAAA11A\n";
    for (path, bytes) in [
        (file("index"), offsets),
        (file("timeindex"), times),
        (partition.join("partition.metadata"), format!("version: 0\ntopic_id: {TOPIC_ID}").into()),
        (dir.join("meta.properties"), identity.into()),
        (dir.join("recovery-point-offset-checkpoint"), checkpoint.clone()),
        (dir.join("replication-offset-checkpoint"), checkpoint),
        (dir.join(".kafka_cleanshutdown"), br#"{"version":0,"brokerEpoch":1}"#.into()),
    ] {
        fs::write(&path, bytes).unwrap();
        File::open(path).unwrap().sync_all().unwrap();
    }
}
