//! What a retention change frees on each broker, and the turns and the throttle of `balance`.

use std::fs;
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::trio::{RunOutput, Trio};

use super::cluster_changes::becomes;

const THROTTLE: &str = "broker 1 replica.alter.log.dirs.io.max.bytes.per.second";

macro_rules! on_4_4_0 {
    ($($scenario:ident),+ $(,)?) => {$(
        mod $scenario {
            #[test]
            fn kafka_4_4_0() {
                crate::live::with_cluster("4.4.0", stringify!($scenario), super::$scenario);
            }
        }
    )+};
}

on_4_4_0!(
    freed_is_what_has_left_the_disk,
    a_balance_moves_in_turns_and_puts_the_old_throttle_back,
    the_throttle_of_a_killed_balance_is_removed,
);

#[track_caller]
fn wait_until(mut holds: impl FnMut() -> bool) {
    let begin = Instant::now();
    while !holds() {
        assert!(begin.elapsed() < STARTUP_TIMEOUT);
        std::thread::sleep(Duration::from_millis(200));
    }
}

/// Returns the bytes of the files of `clicks-0` whose names end with `suffix`.
fn bytes_on_disk(folder: &Path, suffix: &str) -> u64 {
    let dirs = ["data1", "data2"].map(|dir| fs::read_dir(folder.join(dir).join("clicks-0")));
    let files = dirs.into_iter().flatten().flatten().flatten();
    let files = files.filter(|file| file.file_name().to_str().unwrap().ends_with(suffix));
    files.map(|file| file.metadata().map_or(0, |stat| stat.len())).sum()
}

fn freed_lines(ran: &RunOutput, broker: i64) -> Vec<&Value> {
    let lines = ran.lines.iter();
    lines.filter(|line| line["kind"] == "freed" && line["broker"] == broker).collect()
}

fn freed_is_what_has_left_the_disk(trio: &mut Trio) {
    trio.admin.run("create clicks 1,2 file.delete.delay.ms=40000");
    trio.admin.run("produce clicks 0 5000 1000");
    trio.broker(2).stop();
    becomes(trio, "state clicks 0", "1 1");
    let folder = trio.broker(1).folder().to_owned();
    let before = bytes_on_disk(&folder, ".log");
    let set = "retention clicks --set retention.bytes=2MiB --apply --yes-to-all";
    trio.krescue(&set.split(' ').collect::<Vec<_>>()).exits(0);

    let mut ran = trio.krescue(&["retention", "clicks", "--json"]);
    wait_until(|| {
        ran = trio.krescue(&["retention", "clicks", "--json"]);
        freed_lines(&ran, 1)[0]["bytes"] != before
    });
    // Kafka has renamed the segments. Until it removes them, nothing may be called freed.
    if bytes_on_disk(&folder, ".log.deleted") > 0 {
        let line = freed_lines(&ran, 1)[0];
        assert_eq!(line["freed_bytes"], 0, "{line}");
        assert!(line["pending_bytes"].as_u64() > Some(0), "{line}");
        assert!(line["pending_until"].is_string(), "{line}");
    }

    let ran = trio.krescue(&["retention", "clicks", "--wait-freed", "5m", "--json"]);
    assert_eq!(bytes_on_disk(&folder, ".log.deleted"), 0, "{}", ran.out);
    let gone = before - bytes_on_disk(&folder, ".log");
    assert!(gone > 1 << 20, "{gone}");
    let result = |broker| {
        let line = *freed_lines(&ran, broker).last().unwrap();
        json!([line["freed_bytes"], line["pending_bytes"], line["reason"]])
    };
    assert_eq!(result(1), json!([gone, 0, null]));
    assert_eq!(result(2), json!([0, 0, "broker_down"]));
    assert_eq!(result(3), json!([0, 0, "no_replica"]));

    let start = trio.admin.run("offset clicks 0 earliest");
    let restored = trio.krescue(&["retention", "clicks", "--restore", "--apply", "--yes-to-all"]);
    assert!(restored.exits(0).out.contains("do not come back"));
    becomes(trio, "config topic clicks retention.bytes", "DEFAULT_CONFIG -1");
    assert_eq!(trio.admin.run("offset clicks 0 earliest"), start);
}

/// Returns the entries of broker 1 for `orders`, such as `3=/data1`, or `3+=/data2` for a copy.
fn places(trio: &mut Trio) -> Vec<String> {
    let answer = trio.admin.run("dirs 1 orders");
    let entries = answer.trim_matches(['{', '}']).split(", ");
    entries.map(str::to_owned).collect()
}

fn copies(trio: &mut Trio) -> usize {
    places(trio).iter().filter(|place| place.contains("+=")).count()
}

/// Puts 1 MB into each of the eight partitions in the first log dir of broker 1, so that four must move.
fn make_uneven(trio: &mut Trio) -> Vec<String> {
    trio.admin.run(&format!("create orders {}", ["1"; 16].join("/")));
    wait_until(|| places(trio).len() == 16);
    let placed = places(trio);
    let first: Vec<_> = placed.iter().filter(|place| place.ends_with("data1")).collect();
    assert_eq!(first.len(), 8, "{placed:?}");
    for entry in first {
        let partition = entry.split_once('=').unwrap().0;
        trio.admin.run(&format!("produce orders {partition} 1000 1000"));
    }
    placed
}

fn moved_since(trio: &mut Trio, before: &[String]) -> usize {
    places(trio).iter().filter(|place| !before.contains(place)).count()
}

fn start_balance(trio: &Trio, options: &str) -> Child {
    let line = format!("balance --broker 1 --apply --yes-to-all {options}");
    let mut command = trio.command_by(trio.way, &line.split(' ').collect::<Vec<_>>());
    command.stdout(Stdio::piped()).stderr(Stdio::null());
    command.spawn().unwrap()
}

fn a_balance_moves_in_turns_and_puts_the_old_throttle_back(trio: &mut Trio) {
    let before = make_uneven(trio);
    let config = format!("config {THROTTLE}");
    trio.admin.run(&format!("set {THROTTLE} 999000000"));
    // The broker does not list this setting until it has a value.
    wait_until(|| trio.admin.try_run(&config).is_ok());
    let mut balance = start_balance(trio, "--throttle 150KiB/s");
    let mut most = 0;
    let mut was_throttled = false;
    wait_until(|| {
        most = most.max(copies(trio));
        was_throttled |= trio.admin.run(&config) == "DYNAMIC_BROKER_CONFIG 153600";
        balance.try_wait().unwrap().is_some()
    });
    RunOutput::of(balance.wait_with_output().unwrap()).exits(0);
    assert_eq!((most, was_throttled), (2, true));
    assert_eq!(trio.admin.run(&config), "DYNAMIC_BROKER_CONFIG 999000000");
    assert_eq!(moved_since(trio, &before), 4);
    trio.admin.run("read-all orders 8000");
}

/// Returns the ids of the processes that `parent` has started.
fn children(parent: &Child) -> Vec<i32> {
    let id = parent.id();
    let listed = fs::read_to_string(format!("/proc/{id}/task/{id}/children")).unwrap();
    listed.split_whitespace().map(|pid| pid.parse().unwrap()).collect()
}

fn the_throttle_of_a_killed_balance_is_removed(trio: &mut Trio) {
    let before = make_uneven(trio);
    let config = format!("config {THROTTLE}");
    let is_set = |trio: &mut Trio| trio.admin.try_run(&config).is_ok_and(|answer| answer.starts_with("DYNAMIC"));
    let reminders = |trio: &mut Trio| super::cluster_changes::in_force(trio).len();
    let remove = ["balance", "--broker", "1", "--remove-throttle"];

    let mut balance = start_balance(trio, "--at-once 1 --throttle 1KiB/s");
    wait_until(|| copies(trio) == 1);
    assert!(is_set(trio));
    trio.krescue(&remove).exits(4);
    balance.kill().unwrap();
    balance.wait().unwrap();
    wait_until(|| !is_set(trio) && copies(trio) == 0 && reminders(trio) == 0);
    assert_eq!(moved_since(trio, &before), 1);

    // If the host goes down, the guard dies too.
    let mut balance = start_balance(trio, "--at-once 1 --throttle 1KiB/s");
    wait_until(|| copies(trio) == 1);
    let [guard] = children(&balance)[..] else { panic!("no guard") };
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(guard), nix::sys::signal::SIGKILL).unwrap();
    balance.kill().unwrap();
    balance.wait().unwrap();
    assert_eq!((is_set(trio), reminders(trio)), (true, 1));
    trio.krescue(&remove).exits(0);
    assert_eq!((is_set(trio), reminders(trio)), (false, 0));

    wait_until(|| copies(trio) == 0);
    let finish = ["balance", "--broker", "1", "--apply", "--yes-to-all"];
    trio.krescue(&finish).exits(0);
    assert_eq!(moved_since(trio, &before), 4);
    trio.admin.run("read-all orders 8000");
}
