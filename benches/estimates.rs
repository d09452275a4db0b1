//! How close krescue's time estimates come to what real brokers then do.
//!
//! `cargo bench --features real-kafka --bench estimates [-- startup|catch-up]` needs a quiet machine, what the broker tests
//! need, and 4 GiB below the target folder.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    clippy::cast_precision_loss,
    reason = "a bench prints shares in percent, and fails by panicking"
)]

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::Value;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::{Kafka, target};
use test_support::real_kafka::krescue::watch_command;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::startup_load::{Shape, sample, write_logs};
use test_support::real_kafka::trio::{RunOutput, Trio, end_of_files};

const FEW_LARGE: Shape = Shape { bytes: 320 << 20, ..Shape::USUAL };
const MANY_SMALL: Shape = Shape { logs: 1600, every: 1, bytes: 2 << 20 };

/// The records of 1,000 bytes that the follower lacks. Each takes 1,010 bytes in a segment.
const MISSING_RECORDS: i64 = 12_000;

/// The same, in seconds of the follower's quota. A burst brings 9.5 to 11 seconds' worth, so the fourth burst is never
/// nearly empty or nearly full. There a few records would decide whether a fifth is needed, which no estimate can know.
const CATCH_UP_S: i64 = 35;

fn main() {
    let names: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    let is_wanted = |name: &str| names.is_empty() || names.iter().any(|word| word == name);
    if is_wanted("startup") {
        for (version, threads) in [("3.9.1", 1), ("4.0.2", 1), ("4.4.0", 2)] {
            for shape in [FEW_LARGE, MANY_SMALL] {
                startup(version, threads, shape);
            }
        }
    }
    if is_wanted("catch-up") {
        for version in ["3.9.1", "4.4.0"] {
            catch_up(version);
        }
    }
}

fn empty_folder() -> PathBuf {
    let folder = target().join("kafka/bench-estimates");
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    folder
}

fn progress_lines(process: &Process) -> Vec<Value> {
    let mut lines = RunOutput::read(&process.output()).lines;
    lines.retain(|line| line["kind"] == "progress");
    lines
}

/// Compares the end times that `watch` predicts in the second half of a log recovery with its real end.
fn startup(version: &str, threads: u32, shape: Shape) {
    let folder = empty_folder();
    let node = folder.join("node");
    let setting = format!("num.recovery.threads.per.data.dir={threads}");
    let mut broker = Broker::create(Kafka::resolve(version), &node, &[&setting]);
    write_logs(&node, shape);
    // Otherwise each fsync of the broker waits for the data that was just written.
    rustix::fs::syncfs(fs::File::open(&node).unwrap()).unwrap();
    let recording = folder.join("startup.jsonl");
    let options = ["--record", recording.to_str().unwrap()];
    let mut watch = Process::spawn(&mut watch_command(&node, &options), &folder.join("watch"));
    let launched = Instant::now();
    broker.launch();
    let samples = sample(&broker);
    // A process that has ended keeps its counters until it is waited for.
    let [watch_ms, broker_ms] = [watch.id(), broker.process_id().unwrap()].map(cpu_ms);
    let core_share = watch_ms / launched.elapsed().as_secs_f64() / 10.0;
    watch.wait(STARTUP_TIMEOUT);
    broker.kill();

    let begin = samples[0].begin;
    let end = samples.last().unwrap().end;
    let time = |line: &Value, name: &str| {
        let time: jiff::Timestamp = line[name].as_str()?.parse().ok()?;
        Some(time.as_millisecond())
    };
    let errors: Vec<i64> = progress_lines(&watch)
        .iter()
        .filter(|line| line["phase"] == "loading" && time(line, "at") >= Some(begin.midpoint(end)))
        .filter_map(|line| Some((time(line, "end_time")? - end).abs()))
        .collect();
    let worst = errors
        .iter()
        .max()
        .map_or("unknown".to_owned(), |worst| format!("{:.0} %", *worst as f64 * 100.0 / (end - begin) as f64));
    println!(
        "startup, Kafka {version}, {} partitions: recovery took {} ms; the worst of {} end times is off by {worst} (goal 20 %); \
         watch used {core_share:.1} % of a core (goal 2 %), {:.1} % of the broker's CPU time",
        shape.logs,
        end - begin,
        errors.len(),
        watch_ms * 100.0 / broker_ms,
    );
    fs::remove_dir_all(&folder).unwrap();
}

/// Returns the CPU time that a process has used, in ms.
fn cpu_ms(id: u32) -> f64 {
    let stat = fs::read_to_string(format!("/proc/{id}/stat")).unwrap();
    let fields = stat.rsplit_once(") ").unwrap().1.split(' ');
    // User and system time, in hundredths of a second.
    let ticks = fields.skip(11).take(2).map(str::parse::<f64>);
    ticks.map(Result::unwrap).sum::<f64>() * 10.0
}

/// Compares the times that `replicas --wait-in-sync` predicts in the second half of a throttled catch-up with its real end.
fn catch_up(version: &str) {
    let folder = empty_folder();
    let mut trio = Trio::start(version, &folder);
    trio.admin.run("create orders 1,2,3");
    trio.admin.run("produce orders 0 1 1000");
    trio.broker(3).kill();
    let throttle = "set broker - follower.replication.throttled.rate";
    for command in [
        &format!("produce orders 0 {MISSING_RECORDS} 1000"),
        "set topic orders follower.replication.throttled.replicas 0:3",
        &format!("{throttle} 1"),
    ] {
        trio.admin.run(command);
    }
    trio.broker(3).start();
    let words = ["replicas", "--wait-in-sync", "3m", "--broker=3", "--json"];
    let mut command = trio.command_by(trio.way, &words);
    let mut wait = Process::spawn(&mut command, &folder.join("wait"));
    wait.wait_for("in_sync_in_s", STARTUP_TIMEOUT);
    let rate = MISSING_RECORDS * 1010 / CATCH_UP_S;
    trio.admin.run(&format!("{throttle} {rate}"));

    let begin = Instant::now();
    let mut seen = Vec::new();
    while end_of_files(trio.broker(3).folder()) <= MISSING_RECORDS {
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "the follower does not catch up");
        let new = progress_lines(&wait).split_off(seen.len());
        seen.extend(new.into_iter().map(|line| (Instant::now(), line)));
        std::thread::sleep(Duration::from_millis(50));
    }
    let end = Instant::now();
    let is_late = |lag: i64| lag <= MISSING_RECORDS / 2;
    seen.retain(|(_, line)| line["lag_records"].as_i64().is_some_and(is_late));
    let close = seen.iter().filter(|(at, line)| {
        let real = end.duration_since(*at).as_secs_f64();
        let predicted = line["in_sync_in_s"].as_f64();
        predicted.is_some_and(|predicted| (predicted - real).abs() <= (0.3 * real).max(2.0))
    });
    println!(
        "catch-up, Kafka {version}: {} of {} estimates are within 2 s or 30 % of the real time (goal: more than half)",
        close.count(),
        seen.len()
    );
    drop((wait, trio));
    fs::remove_dir_all(&folder).unwrap();
}
