//! Measures the idle dashboard beside a busy broker, and how soon a change shows.
//!
//! The broker is this program in a second process, with Kafka's command line, lock and port. It answers no request.
//!
//! The broker appends to each partition twice a second, rolls it and deletes its oldest segment every five minutes. The
//! benchmark measures two minutes of CPU time on the overview at 200x50. It then times how soon growth, a roll and a
//! deletion show. Use a quiet volume with much free space: under DISK FILLING the dashboard is not idle, because it
//! keeps renewing the next step.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::os::unix::fs::FileExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use krescue::testing::present::text::bytes;
use test_support::fixture::{BatchSpec, file_name};
use test_support::terminal::Terminal;

use crate::binary::{open, peak_memory_mib, print_idle_load, read_for};
use crate::host::{self, RECORDS, SEGMENTS};
use crate::{against, percentile};

/// This variable makes the program the broker of the folder that it names.
pub(crate) const BROKER_VARIABLE: &str = "BENCH_BROKER_FOLDER";
const PARTITIONS: i32 = 1_000;
/// Each partition gets one batch in each round.
const ROUND: Duration = Duration::from_millis(500);
/// A partition rolls and loses its oldest segment every five minutes.
const ROUNDS_PER_ROLL: i64 = 600;
const ROUNDS_PER_CHECKPOINT: i64 = 10;
const BATCHES_PER_ENTRY: u64 = 30;
const INDEX_BYTES: [(&str, u64); 2] = [("index", 10_485_760), ("timeindex", 10_485_756)];
const CHANGE_TARGET: Duration = Duration::from_secs(5);
const CHANGE_TIMEOUT: Duration = Duration::from_secs(15);
const CHANGES: i64 = 4;

pub(crate) fn run(folder: &Path) {
    let probe = host::write_partitions(folder, PARTITIONS)[0].join("probe-0");
    // Only this process changes the probe. It is the largest topic, so the overview lists it.
    fs::create_dir(&probe).unwrap();
    let grow = |segment: i64, offset: i64| {
        append(&probe, segment, BatchSpec { value_len: 2 << 20, ..BatchSpec::new(offset) });
    };
    (0..CHANGES).for_each(|step| grow(step * RECORDS, step * RECORDS));
    let config = folder.join("server.properties");
    let mut broker = Command::new(std::env::current_exe().unwrap());
    broker.arg0("java").args(["-cp", "libs/kafka_2.13-4.4.0.jar", "kafka.Kafka"]).arg(&config);
    let mut broker = broker.env(BROKER_VARIABLE, folder).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    broker.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    println!("{PARTITIONS} busy partitions of {SEGMENTS} segments on a running broker");

    let mut terminal = open(folder, ["--config", config.to_str().unwrap()]);
    terminal.see("RUNNING");
    terminal.type_keys("1");
    // The first reads include a measurement of the write rate.
    read_for(&mut terminal, Duration::from_secs(15));
    print_idle_load(&mut terminal);
    println!("verdict: {}", terminal.text().lines().nth(1).unwrap().trim());
    let changes: [(&str, &dyn Fn(i64)); 3] = [
        ("growth", &|step| grow((CHANGES - 1) * RECORDS, (CHANGES + step) * RECORDS)),
        ("a roll", &|step| grow((2 * CHANGES + step) * RECORDS, (2 * CHANGES + step) * RECORDS)),
        ("a deletion", &|step| fs::remove_file(probe.join(file_name(step * RECORDS, "log"))).unwrap()),
    ];
    for (name, change) in changes {
        // Each change follows the sample that showed the last one, which is the worst moment.
        let times = (0..CHANGES).map(|number| {
            change(number);
            time_until_shown(&mut terminal, &probe)
        });
        match times.collect::<Option<Vec<_>>>() {
            Some(times) => println!("{name} shows within {}", against(percentile(&times, 100), CHANGE_TARGET)),
            None => println!("{name} does not show within {CHANGE_TIMEOUT:?}"),
        }
    }
    println!("peak memory: {:.0} MiB", peak_memory_mib(terminal.child.process_id().unwrap()));
    terminal.quit_with("q");
    broker.wait().unwrap();
}

fn time_until_shown(terminal: &mut Terminal, probe: &Path) -> Option<Duration> {
    let size = bytes(fs::read_dir(probe).unwrap().map(|entry| entry.unwrap().metadata().unwrap().len()).sum());
    let begin = Instant::now();
    // Recovery lists the partition, with a warning about its indexes, and Segments lists its topic.
    let rows = ["probe-0( +data1 +Warning)?", "probe"]
        .map(|name| regex::Regex::new(&format!("(?m)^│[ ·✓]+{name} +{size}")).unwrap());
    while begin.elapsed() < CHANGE_TIMEOUT {
        read_for(terminal, Duration::from_millis(50));
        if rows.iter().all(|row| row.is_match(&terminal.text())) {
            return Some(begin.elapsed());
        }
    }
    None
}

/// Returns the position of the new batch.
fn append(dir: &Path, segment: i64, batch: BatchSpec) -> u64 {
    let mut file = File::options().create(true).append(true).open(dir.join(file_name(segment, "log"))).unwrap();
    let position = file.metadata().unwrap().len();
    file.write_all(&batch.encode()).unwrap();
    position
}

/// Writes to every partition, until stdin is closed.
pub(crate) fn be_broker(folder: &Path) {
    let dirs = ["data1", "data2"].map(|name| folder.join(name));
    let _locks = dirs.each_ref().map(|dir| test_support::lock::hold_lock(dir));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let [first, second] = dirs.each_ref().map(|dir| dir.display());
    let config =
        format!("node.id=3\nprocess.roles=broker\nlisteners=PLAINTEXT://{address}\nlog.dirs={first},{second}\n");
    fs::write(folder.join("server.properties"), config).unwrap();
    std::thread::spawn(move || listener.incoming().for_each(drop));
    let stdin = std::thread::spawn(|| std::io::stdin().read_to_end(&mut Vec::new()));
    let mut logs: Vec<Vec<i64>> =
        (0..PARTITIONS).map(|_| (0..i64::from(SEGMENTS)).map(|segment| segment * RECORDS).collect()).collect();
    for round in (0..i64::MAX).take_while(|_| !stdin.is_finished()) {
        let begin = Instant::now();
        let offset = (i64::from(SEGMENTS) + round) * RECORDS;
        let mut checkpoints = [0; 2].map(|_| format!("0\n{}\n", PARTITIONS / 2));
        for (number, segments) in (0..PARTITIONS).zip(&mut logs) {
            let partition = host::partition(number);
            let place = usize::from(number % 2 == 1);
            let dir = dirs[place].join(partition.to_string());
            if round == 0 || (round + i64::from(number)) % ROUNDS_PER_ROLL == 0 {
                roll(&dir, segments, offset);
            }
            write_batch(&dir, *segments.last().unwrap(), offset);
            writeln!(checkpoints[place], "{} {} {offset}", partition.topic, partition.partition).unwrap();
        }
        for (dir, text) in dirs.iter().zip(checkpoints).filter(|_| round % ROUNDS_PER_CHECKPOINT == 0) {
            let path = dir.join("replication-offset-checkpoint");
            fs::write(path.with_extension("tmp"), text).unwrap();
            fs::rename(path.with_extension("tmp"), path).unwrap();
        }
        if round == 0 {
            println!();
        }
        std::thread::sleep(ROUND.saturating_sub(begin.elapsed()));
    }
}

fn roll(dir: &Path, segments: &mut Vec<i64>, offset: i64) {
    let oldest = segments.remove(0);
    fs::remove_file(dir.join(file_name(oldest, "log"))).unwrap();
    for (suffix, len) in INDEX_BYTES {
        fs::remove_file(dir.join(file_name(oldest, suffix))).unwrap();
        File::create(dir.join(file_name(offset, suffix))).unwrap().set_len(len).unwrap();
    }
    segments.push(offset);
}

/// Appends a small batch, so that the volume does not fill, and an index entry for each 4 KiB as Kafka does.
fn write_batch(dir: &Path, segment: i64, offset: i64) {
    let position = append(dir, segment, BatchSpec { value_len: 1, ..BatchSpec::new(offset) });
    let number = u64::try_from((offset - segment) / RECORDS).unwrap();
    if number > 0 && number % BATCHES_PER_ENTRY == 0 {
        let entry = u64::try_from(offset - segment + RECORDS - 1).unwrap() << 32 | position;
        let index = File::options().write(true).open(dir.join(file_name(segment, "index"))).unwrap();
        index.write_all_at(&entry.to_be_bytes(), (number / BATCHES_PER_ENTRY - 1) * 8).unwrap();
    }
}
