//! A compacted topic fills the volume of a running broker.

use std::fs::{self, File};
use std::time::UNIX_EPOCH;

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use serde_json::Value;
use test_support::real_kafka::admin::Admin;

use super::small_broker::{SmallBroker, with_host};
use crate::broker_operations::{eventually, lines};

const MIB: u64 = 1 << 20;
const HOUR_MS: u128 = 3_600_000;
const CLEANUP: &str = "cleanup --free 4MiB --on data1 --quarantine none";
const COMPACTED: &str = "cleanup.policy=compact segment.bytes=1048576";

#[test]
fn one_setting_frees_what_tombstones_have_deleted_3_9_1() {
    with_host("tombstones", "3.9.1", tombstones);
}

#[test]
fn one_setting_frees_what_tombstones_have_deleted_4_4_0() {
    with_host("tombstones", "4.4.0", tombstones);
}

#[test]
fn the_broker_survives_the_setting_and_the_next_write_3_9_1() {
    with_host("two-runs", "3.9.1", two_runs);
}

#[test]
fn the_broker_survives_the_setting_and_the_next_write_4_4_0() {
    with_host("two-runs", "4.4.0", two_runs);
}

#[test]
fn the_restore_waits_for_the_cleaner_4_4_0() {
    with_host("early-restore", "4.4.0", early_restore);
}

#[test]
fn only_new_keys_raise_the_alarm_3_9_1() {
    with_host("new-keys", "3.9.1", new_keys);
}

#[test]
fn only_new_keys_raise_the_alarm_4_4_0() {
    with_host("new-keys", "4.4.0", new_keys);
}

#[test]
fn a_minimum_lag_is_named_as_the_obstacle_4_4_0() {
    with_host("minimum-lag", "4.4.0", minimum_lag);
}

#[test]
fn overwritten_keys_in_one_large_segment_never_fill_the_volume_4_4_0() {
    with_host("large-segment", "4.4.0", large_segment);
}

#[test]
fn overwritten_keys_after_an_initial_load_never_fill_the_volume_3_9_1() {
    with_host("initial-load", "3.9.1", initial_load);
}

#[test]
fn a_restart_frees_the_deleted_segments_that_the_broker_holds_4_4_0() {
    with_host("held", "4.4.0", held_segments);
}

impl SmallBroker {
    fn outlook(&self) -> Value {
        lines(&self.krescue("volumes --json"), "volume")[0]["projection"]["outlook"].clone()
    }

    /// Returns the text of a cleanup, without its line breaks.
    fn list(&self) -> String {
        self.krescue(CLEANUP).out.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Returns the rows of a cleanup that change `topic`.
    fn ways(&self, topic: &str) -> Vec<Value> {
        let ran = self.krescue(&format!("{CLEANUP} --json"));
        lines(&ran, "live_way").into_iter().filter(|way| way["topic"] == topic).cloned().collect()
    }

    /// Returns the bytes of the files of partition 0 whose names contain `part`.
    fn bytes(&self, topic: &str, part: &str) -> u64 {
        let files = fs::read_dir(self.dir.join(format!("{topic}-0"))).unwrap().flatten();
        let files = files.filter(|file| file.file_name().to_str().unwrap().contains(part));
        files.map(|file| file.metadata().map_or(0, |stat| stat.len())).sum()
    }

    /// Waits until the cleaner has compacted every closed segment, and the old files are gone.
    fn await_cleaner(&self, topic: &str) {
        let is_done = || {
            let files = fs::read_dir(self.dir.join(format!("{topic}-0"))).unwrap().flatten();
            let bases = files.filter_map(|file| file.file_name().to_str()?.strip_suffix(".log")?.parse::<u64>().ok());
            let entry = format!("{topic} 0 {}", bases.max().unwrap());
            let checkpoint = fs::read_to_string(self.dir.join("cleaner-offset-checkpoint")).unwrap();
            checkpoint.lines().any(|line| line == entry) && self.bytes(topic, ".log.") == 0
        };
        eventually(is_done, |is_done| *is_done);
    }

    /// Overwrites the `keys` of `table` at 1 MB/s, and follows each next step until the topic has `records` offsets.
    fn follow_while_overwriting(&mut self, keys: u64, records: u64) {
        let written = |admin: &mut Admin| admin.run("offset table 0 latest").parse::<u64>().unwrap();
        let loaded = written(&mut self.admin);
        self.admin.run(&format!("overwrite table {keys} 1000"));
        // A rate counts once it has held for ten seconds.
        eventually(|| written(&mut self.admin), |offset| *offset >= loaded + 12_000);
        let mut applied = Vec::new();
        let follow = || {
            let status = self.status();
            assert!(!status.to_string().contains("keys are new"), "{status}");
            let command = &status["next_command"];
            eprintln!("{} {}", status["health_text"], status["next_text"]);
            let code = status["next_code"].as_str().unwrap_or_default();
            if ["keep_compacted", "no_space", "slow_producers", "lift_quota"].contains(&code) && command.is_array() {
                self.apply(command);
                applied.push(command.to_string());
            }
            written(&mut self.admin)
        };
        eventually(follow, |offset| *offset >= records);

        let status = self.status();
        assert_eq!(status["health"], "running", "{status}");
        assert_eq!(status["next_command"], Value::Null, "{status}");
        assert_ne!(self.outlook(), "full");
        assert!(self.ways("table").iter().all(|way| way["what"] != "keep_compacted"));
        assert!(applied.iter().any(|command| command.contains("file.delete.delay.ms=0")), "{applied:?}");
        assert_eq!(self.admin.run("end-overwrite table"), format!("{keys} 0"));
        assert!(!self.broker.output().contains("No space left"));
    }

    /// Applies `command`, and returns what Kafka frees in percent of the `promised` bytes.
    fn freed_percent(&self, command: &Value, promised: &Value) -> u64 {
        let before = self.bytes("table", ".log");
        self.apply(command);
        self.await_cleaner("table");
        let after = self.bytes("table", ".log");
        let promised = promised.as_u64().unwrap();
        eprintln!("{}: {before} bytes became {after}, and krescue expected to free {promised}", self.kafka.version);
        (before - after) * 100 / promised
    }
}

fn now_ms() -> u128 {
    UNIX_EPOCH.elapsed().unwrap().as_millis()
}

/// 150,000 keys are deleted, and 10 stay. The tombstones are too small to make the partition due.
fn tombstones(host: &mut SmallBroker) {
    let at = now_ms() - HOUR_MS;
    host.admin.run("create audit 1 retention.ms=-1");
    host.admin.run("produce audit 0 1200 100000");
    host.admin.run("create table 1 segment.bytes=1048576 delete.retention.ms=1");
    host.admin.run(&format!("produce-keys table {at} 0 150010 150010 200"));
    host.admin.run("set topic table cleanup.policy compact");
    host.await_cleaner("table");
    host.admin.run(&format!("produce-keys table {at} 10 150000 150000 -1"));

    // Not even the copies of two segments fit.
    host.leave_free(2 * MIB);
    assert!(host.list().contains("free space for its copy"), "{}", host.list());
    assert_eq!(host.ways("table"), [] as [Value; 0]);

    host.leave_free(15 * MIB);
    assert!(host.ways("table").iter().any(|way| way["what"] == "compaction_lag"), "{}", host.list());
    // While the writes above count as a lasting rate, there is a row for that too.
    let ways = eventually(|| host.ways("table"), |ways| ways.iter().all(|way| way["what"] != "keep_compacted"));
    let [way] = &ways[..] else { panic!("{ways:?}") };
    assert_eq!([&way["what"], &way["class"]], ["compaction_lag", "B"], "{way}");
    assert_eq!(way["best"], true);
    // A quota comes first while the writes above count as the current rate.
    let status = eventually(|| host.status(), |status| status["next_command"] == way["command"]);
    assert!((75..125).contains(&host.freed_percent(&status["next_command"], &way["allocated"])));
    assert_eq!(host.admin.run("table table"), "10");

    // The tombstones have expired, but stay while too little is dirty.
    host.admin.run("set topic table max.compaction.lag.ms");
    host.admin.wait_for("config topic table max.compaction.lag.ms", &format!("DEFAULT_CONFIG {}", i64::MAX));
    host.admin.run(&format!("produce-keys table {at} 0 8000 10 200"));
    let ways = eventually(|| host.ways("table"), |ways| !ways.is_empty());
    // The last tombstones free more than the average cleaned record, which is now mostly a tombstone itself.
    assert!((75..200).contains(&host.freed_percent(&ways[0]["command"], &ways[0]["allocated"])));
    assert_eq!(host.admin.run("table table"), "10");
}

/// The tombstones delete nothing, so the cleaner copies all 40 MB. The next write makes it copy them again.
fn two_runs(host: &mut SmallBroker) {
    let at = now_ms() - HOUR_MS;
    host.admin.run("create table 1 segment.bytes=1048576");
    host.admin.run(&format!("produce-keys table {at} 0 40000 40000 1000"));
    host.admin.run("set topic table cleanup.policy compact");
    host.await_cleaner("table");
    host.admin.run(&format!("produce-keys table {at} 100000 150000 150000 -1"));
    host.admin.run("set topic table file.delete.delay.ms 60000");
    host.admin.wait_for("config topic table file.delete.delay.ms", "DYNAMIC_TOPIC_CONFIG 60000");

    let command_with = |host: &SmallBroker, free: u64| {
        host.leave_free(free);
        eventually(|| host.ways("table"), |ways| !ways.is_empty())[0]["command"].clone()
    };
    for (free, skips_delay) in [(150 * MIB, false), (65 * MIB, true), (4 * MIB, true)] {
        let command = command_with(host, free).to_string();
        assert_eq!(command.contains("file.delete.delay.ms=0"), skips_delay, "{free}: {command}");
    }
    host.apply(&command_with(host, 4 * MIB));
    host.await_cleaner("table");
    host.admin.run(&format!("produce-keys table {} 0 1 1 1000", now_ms()));
    host.await_cleaner("table");
    assert_eq!(host.admin.run("table table"), "40000");
}

/// The cleaner is slowed down, so that the restore arrives during a run whose whole copy does not fit.
fn early_restore(host: &mut SmallBroker) {
    const RATE: &str = "log.cleaner.io.max.bytes.per.second";
    const RESTORE: &str = "retention table --restore --apply --yes-to-all";
    let at = now_ms() - HOUR_MS;
    host.admin.run("create table 1 segment.bytes=1048576 file.delete.delay.ms=60000");
    host.admin.run(&format!("produce-keys table {at} 0 40000 40000 1000"));
    host.admin.run(&format!("set broker 1 {RATE} 100000"));
    host.admin.wait_for(&format!("config broker 1 {RATE}"), "DYNAMIC_BROKER_CONFIG 100000.0");
    host.leave_free(10 * MIB);
    host.krescue("retention table --set file.delete.delay.ms=0 --apply --yes-to-all").exits(0);
    host.admin.run("set topic table cleanup.policy compact");

    let refused = host.krescue(RESTORE).exits(4);
    assert!(refused.err.contains("has not finished topic table"), "{}", refused.err);
    assert_eq!(host.admin.run("config topic table file.delete.delay.ms"), "DYNAMIC_TOPIC_CONFIG 0");

    host.admin.run(&format!("set broker 1 {RATE} 1000000000"));
    host.await_cleaner("table");
    host.krescue(RESTORE).exits(0);
    host.admin.wait_for("config topic table file.delete.delay.ms", "DYNAMIC_TOPIC_CONFIG 60000");
    assert_eq!(host.admin.run("table table"), "40000");
}

/// Two topics get the same writes, one after the other. The first has 100 keys, and the second only new ones.
fn new_keys(host: &mut SmallBroker) {
    host.leave_free(24 * MIB);
    host.admin.run(&format!("create prices 1 {COMPACTED}"));
    for _ in 0..15 {
        host.admin.run(&format!("produce-keys prices {} 0 2000 100 1000", now_ms()));
        let status = host.status();
        assert_ne!(status["health"], "disk_filling", "{status}");
    }
    host.admin.run("delete prices");

    host.admin.run(&format!("create orders 1 {COMPACTED}"));
    let mut first_keys = (0..11_000).step_by(250);
    // A check takes seconds, and a longer pause would end the rate. So each check follows a write.
    let mut write = |host: &mut SmallBroker| {
        let first = first_keys.next().expect("no alarm before the cleaner's copy fills the volume");
        host.admin.run(&format!("produce-keys orders {} {first} 250 250 1000", now_ms()));
    };
    let status = loop {
        write(host);
        let status = host.status();
        eprintln!("{} {}", status["health_text"], status["next_text"]);
        // Without the delay of its old files, the cleaner needs less room, and the volume lasts longer.
        if status["next_code"] == "keep_compacted" {
            host.apply(&status["next_command"]);
        }
        // In its first ten seconds, the route takes any rate for a burst.
        if status["health"] == "disk_filling" && status["route"].to_string().contains("Enlarge the volume") {
            break status;
        }
    };
    eprintln!("{}: {} bytes raised the alarm: {status}", host.kafka.version, host.bytes("orders", ".log"));
    assert!(status["health_text"].as_str().unwrap().contains("orders"), "{status}");
    write(host);
    assert_eq!(host.outlook(), "full");
    write(host);
    assert_eq!(host.ways("orders"), [] as [Value; 0]);
    write(host);
    assert!(host.list().contains("cleanup.policy=compact,delete"), "{}", host.list());
}

/// All but 100 records are overwritten, but the topic keeps every value for a day.
fn minimum_lag(host: &mut SmallBroker) {
    host.admin.run(&format!("create recent 1 {COMPACTED} min.compaction.lag.ms=86400000"));
    host.admin.run(&format!("produce-keys recent {} 0 10000 100 1000", now_ms()));
    host.leave_free(3 * MIB);
    assert_eq!(host.ways("recent"), [] as [Value; 0]);
    assert!(host.list().contains("lower its min.compaction.lag.ms"), "{}", host.list());
}

/// With the default `segment.bytes`, the volume is full before the cleaner's first run.
fn large_segment(host: &mut SmallBroker) {
    host.leave_free(80 * MIB);
    host.admin.run("create table 1 cleanup.policy=compact file.delete.delay.ms=60000");
    host.admin.run(&format!("produce-keys table {} 0 1 1 1000", now_ms()));
    host.follow_while_overwriting(3_000, 130_000);
}

/// The cleaner has kept every record so far. Its next run comes at 84 MB, and copies 42 MB.
fn initial_load(host: &mut SmallBroker) {
    host.admin.run("create table 1 segment.bytes=8388608");
    host.admin.run(&format!("produce-keys table {} 0 40000 40000 1000", now_ms() - HOUR_MS));
    host.admin.run("set topic table cleanup.policy compact");
    host.await_cleaner("table");
    host.admin.run("set topic table file.delete.delay.ms 60000");
    host.leave_free(75 * MIB);
    host.follow_while_overwriting(40_000, 170_000);
}

/// The broker inherits an open segment, as if a plug-in had read it and never closed it.
fn held_segments(host: &mut SmallBroker) {
    host.admin.run("create clicks 1");
    host.admin.run("produce clicks 0 200 100000");
    host.broker.kill();
    let path = host.dir.join("held/00000000000000000000.log.deleted");
    fs::create_dir(host.dir.join("held")).unwrap();
    fs::write(&path, vec![7; 60 << 20]).unwrap();
    let segment = File::open(&path).unwrap();
    fs::remove_dir_all(host.dir.join("held")).unwrap();
    fcntl(&segment, FcntlArg::F_SETFD(FdFlag::empty())).unwrap();
    host.broker.start();
    drop(segment);
    host.leave_free(4 * MIB);

    let status = eventually(|| host.status(), |status| status["health"] == "disk_filling");
    assert_eq!(status["next_code"], "held_files", "{status}");
    assert_eq!(lines(&host.krescue("volumes --json"), "volume")[0]["filled_by"], "held_files");

    host.broker.kill();
    host.broker.start();
    eventually(|| host.status(), |status| status["health"] == "running");
    assert_eq!(host.admin.run("offset clicks 0 earliest"), "0");
}
