//! Compares the lag that krescue reports with the follower's files and with Kafka's own clients.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Instant;

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::trio::{RunOutput, SECURITY_MODES, Trio};

use super::security::all_let_in;

on_each_release!(all_in_sync, a_dead_follower_is_followed_until_it_is_back, one_is_frozen, one_answers_garbage,);

/// A follower dies, starts again under a throttle, and catches up.
fn a_dead_follower_is_followed_until_it_is_back(trio: &mut Trio) {
    super::create_orders(trio);
    trio.broker(3).kill();
    trio.admin.run("produce orders 0 12000 1000");
    // The queried broker learns of the failure from the controller, with a delay.
    let asked = Instant::now();
    let mut line = trio.replica("orders", 0, 3);
    while line["offline"] != true {
        assert!(asked.elapsed() < STARTUP_TIMEOUT, "{line}");
        line = trio.replica("orders", 0, 3);
    }
    assert!(line["log_end_offset"].is_null(), "{line}");
    assert!(line["lag_records"].is_null(), "{line}");
    assert_eq!(line["in_sync"], false, "{line}");
    super::cluster_changes::becomes(trio, "state orders 0", "1 1,2");
    offline_plans_query_the_running_brokers(trio);

    trio.admin.run("set topic orders follower.replication.throttled.replicas 0:3");
    trio.admin.run("set broker - follower.replication.throttled.rate 1");
    // `watch` starts before the broker does, and follows it until it is in sync.
    let config = trio.broker(3).properties();
    let words = ["--config", config.to_str().unwrap(), "watch", "--until-in-sync", "--json"];
    let log = trio.broker(3).folder().join("watch");
    let mut watch = Process::spawn(&mut trio.command(&words), &log);
    trio.broker(3).start();
    // The broker is up, but one partition is not in sync yet.
    watch.wait_for("\"fenced\":false,\"partitions\":2,\"partitions_not_in_sync\":1", STARTUP_TIMEOUT);
    all_let_in(trio);
    let (lines, files) = assert_lag_matches_files(trio);
    for line in &lines {
        assert_eq!(line["in_sync"], false, "{line}");
        let causes = line["causes"].to_string();
        assert!(causes.contains("throttle of 1 B/s"), "{line}");
    }

    // Without `--broker`, the command waits for the broker of `--config`.
    let config = trio.broker(3).properties();
    let config = config.to_str().unwrap();
    let words = ["--config", config, "replicas", "--wait-in-sync", "3m", "--json"];
    let log = trio.broker(3).folder().join("wait");
    let mut wait = Process::spawn(&mut trio.command(&words), &log);
    wait.wait_for("in_sync_in_s", STARTUP_TIMEOUT);
    let rate = lines[0]["lag_records"].as_u64().unwrap() * RECORD_BYTES / CATCH_UP_S;
    trio.admin.run(&format!("set broker - follower.replication.throttled.rate {rate}"));
    assert_lag_matches_files(trio);
    assert_eq!(wait.wait(STARTUP_TIMEOUT).code(), Some(0), "{}", wait.output());
    let caught_up = RunOutput::read(&wait.output());
    assert_eq!(caught_up.replica(0, 3)["log_end_offset"], 15_000);
    trio.admin.run("set broker - follower.replication.throttled.rate");
    trio.admin.run("set topic orders follower.replication.throttled.replicas");
    super::cluster_changes::becomes(trio, "state orders 0", "1 1,2,3");
    let status = watch.wait(STARTUP_TIMEOUT);
    assert_eq!(status.code(), Some(0), "{}", watch.output());
    assert_rejoined(&watch.output());
    eprintln!(
        "{}: a held back follower said it ends at {:?} (plain, SCRAM, mTLS), its files by Kafka's own tool at {files:?}",
        trio.kafka.version,
        lines.map(|line| line["log_end_offset"].to_string())
    );
}

/// An offline plan finds the other brokers in the metadata log and reports their log end offsets.
fn offline_plans_query_the_running_brokers(trio: &mut Trio) {
    let end = trio.admin.run("offset orders 0 latest");
    let config = trio.broker(3).properties();
    let words = ["--config", config.to_str().unwrap()];
    let cut = ["truncate", "orders-0", "--to-offset", "100"];
    let ran = RunOutput::of(trio.command(&[&words[..], &cut].concat()).output().unwrap());
    let ran = format!("{}{}", ran.out, ran.err);
    assert!(ran.contains("according to the running cluster"), "{ran}");
    for broker in [1, 2] {
        let words = format!("{broker} (log end offset {end})");
        assert!(ran.contains(&words), "{words}: {ran}");
    }
}

/// The time in seconds that the follower should take to catch up under its throttle.
const CATCH_UP_S: u64 = 15;

/// The size on disk of a record with a value of 1,000 bytes.
const RECORD_BYTES: u64 = 1010;

/// Checks that the watched broker was unregistered, then fenced, then unfenced, and finally in sync.
fn assert_rejoined(output: &str) {
    let lines = output.lines().filter_map(|line| serde_json::from_str(line).ok());
    let lines: Vec<Value> = lines.filter(|line: &Value| line["kind"] == "progress").collect();
    let fenced: Vec<_> = lines.iter().map(|line| line["fenced"].as_bool()).collect();
    let mut order = fenced.clone();
    order.sort_by_key(|fenced| match fenced {
        None => 0,
        Some(true) => 1,
        Some(false) => 2,
    });
    assert_eq!(fenced, order, "the state of the previous run must not be shown:\n{output}");
    for line in &lines {
        let is_known = !line["partitions_not_in_sync"].is_null();
        assert_eq!(is_known, !line["fenced"].is_null(), "{line}");
    }
    let last = lines.last().unwrap();
    assert_eq!(last["fenced"], false, "{last}");
    assert_eq!(last["partitions"], 2, "{last}");
    assert_eq!(last["partitions_not_in_sync"], 0, "{last}");
}

fn all_in_sync(trio: &mut Trio) {
    super::create_orders(trio);
    let ran = trio.krescue(&["replicas", "orders", "--json"]).exits(0);
    let quorum = ran.lines.iter().find(|line| line["kind"] == "quorum");
    let quorum = quorum.unwrap_or_else(|| panic!("{ran:?}"));
    assert_eq!(quorum["voters"], serde_json::json!([1, 2, 3]), "{quorum}");
    let current = quorum["current"].as_array().unwrap();
    assert!(current.contains(&quorum["leader"]), "{quorum}");
    let volumes = trio.krescue(&["volumes", "--json"]);
    let dirs = volumes.lines.iter().filter(|line| line["kind"] == "broker_volume");
    let held: i64 = dirs.clone().map(|line| line["replicas"].as_i64().unwrap()).sum();
    assert_eq!((dirs.count(), held), (6, 6), "{}", volumes.out);
    for (partition, end) in [(0, 3000), (1, 500)] {
        let question = format!("offset orders {partition} latest");
        // A newly elected leader has to learn the high watermark again.
        super::cluster_changes::becomes(trio, &question, &end.to_string());
        for broker in 1..=3 {
            let line = ran.replica(partition, broker);
            // Its first leader may have been fenced meanwhile, on a busy machine.
            assert_eq!(line["leader"], line["leader_id"] == broker, "{line}");
            assert_eq!(line["in_sync"], true, "{line}");
            assert_eq!(line["log_end_offset"], end, "{line}");
            assert_eq!(line["lag_records"], 0, "{line}");
            assert_eq!(line["min_isr"], 2, "{line}");
            assert!(line["bytes"].as_i64().unwrap() > end * 1000, "{line}");
        }
    }
}

fn one_is_frozen(trio: &mut Trio) {
    super::create_orders(trio);
    all_let_in(trio);
    trio.signal(2, Signal::SIGSTOP);
    for ran in measured(trio) {
        let ran = ran.exits(3);
        let line = ran.replica(0, 2);
        assert!(line["log_end_offset"].is_null(), "{line}");
        assert!(line["lag_records"].is_null(), "{line}");
        assert!(!line["causes"].as_array().unwrap().is_empty(), "{line}");
        assert_eq!(ran.replica(0, 3)["lag_records"], 0);
    }
    trio.signal(2, Signal::SIGCONT);
    let words = ["replicas", "--wait-in-sync", "2m", "--broker", "2", "--json"];
    trio.krescue(&words).exits(0);
}

/// A fake server takes a dead broker's port and is first in the bootstrap list. It sends frames of 2^31 bytes,
/// incomplete frames and HTTP. krescue reports it and still measures the other brokers.
fn one_answers_garbage(trio: &mut Trio) {
    super::create_orders(trio);
    trio.broker(2).kill();
    let address = trio.broker(2).bootstrap();
    let listener = TcpListener::bind(&address).unwrap();
    let asked = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&asked);
    let is_over = Arc::new(AtomicBool::new(false));
    let ends = Arc::clone(&is_over);
    let garbage = std::thread::spawn(move || {
        for (number, stream) in listener.incoming().enumerate() {
            if ends.load(Ordering::Relaxed) {
                return;
            }
            let mut stream = stream.unwrap();
            counted.fetch_add(1, Ordering::Relaxed);
            let mut request = [0; 512];
            let _ = stream.read(&mut request);
            let answer: &[u8] = match number % 3 {
                0 => &[0x7f, 0xff, 0xff, 0xff, 1, 2, 3],
                1 => &[0, 0, 1, 0, 9, 9],
                _ => b"HTTP/1.1 400 Bad Request\r\n\r\n",
            };
            let _ = stream.write_all(answer);
        }
    });
    let list = format!("{address},{}", trio.bootstrap());
    let words = ["--bootstrap", &list, "replicas", "orders", "--json"];
    for _ in 0..3 {
        let ran = RunOutput::of(trio.command(&words).output().unwrap()).exits(3);
        assert!(!ran.err.contains("panicked"), "{}", ran.err);
        let line = ran.replica(0, 2);
        assert!(line["log_end_offset"].is_null(), "{line}");
        assert!(!line["causes"].as_array().unwrap().is_empty(), "{line}");
        assert_eq!(ran.replica(0, 1)["log_end_offset"], 3000, "{}", ran.out);
        assert_eq!(ran.replica(0, 3)["lag_records"], 0, "{}", ran.out);
    }
    assert!(asked.load(Ordering::Relaxed) >= 3);
    is_over.store(true, Ordering::Relaxed);
    drop(TcpStream::connect(&address).unwrap());
    garbage.join().unwrap();
    trio.broker(2).start();
    let words = ["replicas", "--wait-in-sync", "2m", "--broker", "2", "--json"];
    trio.krescue(&words).exits(0);
}

/// Checks the throttled follower's log end offset and lag against its files, through each listener.
///
/// Returns the reported lines and the log end offsets on disk before and after.
fn assert_lag_matches_files(trio: &mut Trio) -> ([Value; 3], RangeInclusive<i64>) {
    let before = end_on_disk(trio, "orders-0");
    let lines = measured(trio).map(|ran| ran.replica(0, 3));
    let files = before..=end_on_disk(trio, "orders-0");
    for line in &lines {
        let end = line["log_end_offset"].as_i64().unwrap();
        assert!(files.contains(&end), "{files:?}: {line}");
        assert_eq!(line["lag_records"], 15_000 - end, "{line}");
    }
    (lines, files)
}

/// Runs `replicas` through each listener at the same time.
fn measured(trio: &Trio) -> [RunOutput; 3] {
    let looks = SECURITY_MODES.map(|way| {
        let mut look = trio.command_by(way, &["replicas", "orders", "--json"]);
        std::thread::spawn(move || RunOutput::of(look.output().unwrap()))
    });
    looks.map(|look| look.join().unwrap())
}

/// Returns the end of broker 3's log `name` by Kafka's `DumpLogSegments`.
pub(super) fn end_on_disk(trio: &mut Trio, name: &str) -> i64 {
    let folder = trio.broker(3).folder().to_owned();
    let mut segments: Vec<PathBuf> = ["data1", "data2"]
        .iter()
        .filter_map(|dir| std::fs::read_dir(folder.join(dir).join(name)).ok())
        .flatten()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|suffix| suffix == "log"))
        .collect();
    segments.sort();
    let class = match trio.kafka.version.as_str() {
        "4.4.0" => "org.apache.kafka.tools.DumpLogSegments",
        _ => "kafka.tools.DumpLogSegments",
    };
    let mut dump = trio.kafka.program(class);
    dump.arg("--files").arg(segments.last().unwrap());
    let text = dump.run("dumping a segment");
    let last = text.lines().filter_map(|line| line.split("lastOffset: ").nth(1)).next_back();
    last.unwrap().split(' ').next().unwrap().parse::<i64>().unwrap() + 1
}
